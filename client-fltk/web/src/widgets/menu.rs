//! Pop-up menu, which is a bottom sheet on a phone. It is a modal `dialog`, so the browser closes it with Escape or the
//! Back button, and returns focus afterwards.

use std::any::Any;
use std::cell::{Cell, RefCell};

use client_core::app::{Action, Msg};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlDialogElement, HtmlElement, KeyboardEvent, MouseEvent};

use super::block;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;

/// Least distance between a menu and the edge of the window, in CSS pixels.
const MARGIN: f64 = 8.0;

thread_local! {
    /// Keeps the last menu mounted, until the next one replaces it.
    static MOUNTED: RefCell<Option<Box<dyn Any>>> = const { RefCell::new(None) };
}

/// Point below the element whose listener handles `event`, for a menu that a button opens.
pub(crate) fn below(event: &MouseEvent) -> (f64, f64) {
    let rect = event.current_target().map(|target| target.unchecked_into::<Element>().get_bounding_client_rect());
    rect.map_or((0.0, 0.0), |rect| (rect.left(), rect.bottom()))
}

/// Opens a menu of labels and actions at a point of the viewport, or as near to it as fits.
pub(crate) fn open(ui: Ui, at: (f64, f64), items: Vec<(&str, Action)>) {
    open_groups(
        ui,
        at,
        None,
        vec![items.into_iter().map(|(label, action)| (label.to_owned(), action.into())).collect()],
    );
}

/// Like [`open`], but with the items in groups. A message's menu also passes `emoji`, its row of quick reactions, which
/// is rendered even if it is empty.
pub(crate) fn open_groups(
    ui: Ui,
    (x, y): (f64, f64),
    emoji: Option<Vec<(String, Msg)>>,
    groups: Vec<Vec<(String, Msg)>>,
) {
    let Some(body) = document().body().filter(|_| !groups.iter().all(Vec::is_empty)) else { return };
    MOUNTED.set(Some(crate::leptos::mount(move || view(ui, emoji, groups))));
    let Some(dialog) = body.last_element_child().and_then(|last| last.dyn_into::<HtmlDialogElement>().ok()) else {
        return;
    };
    _ = dialog.show_modal();
    let fit = |at: f64, size: i32, space: i32| format!("{}px", at.min(f64::from(space - size) - MARGIN).max(MARGIN));
    let style = HtmlElement::style(&dialog);
    _ = style.set_property("--x", &fit(x, dialog.offset_width(), body.client_width()));
    _ = style.set_property("--y", &fit(y, dialog.offset_height(), body.client_height()));
}

/// Removes the menu, if one is open.
pub(crate) fn close() {
    MOUNTED.set(None);
}

fn view(ui: Ui, emoji: Option<Vec<(String, Msg)>>, groups: Vec<Vec<(String, Msg)>>) -> AnyView {
    let item = |(label, msg): (String, Msg)| {
        let msg = Cell::new(Some(msg));
        let button = html::button().attr("type", "button").attr("role", "menuitem");
        button.on(ev::click, move |_| msg.take().into_iter().for_each(|msg| ui.post(msg))).child(label).into_any()
    };
    let buttons = |items: Vec<_>| Vec::from_iter(items.into_iter().map(item));
    let mut items = Vec::from_iter(groups.into_iter().map(|group| block("items", buttons(group))));
    items.extend(emoji.map(|emoji| block("quick", buttons(emoji))));
    let close = |event: MouseEvent| {
        event.current_target().into_iter().for_each(|dialog| dialog.unchecked_into::<HtmlDialogElement>().close());
    };
    html::dialog()
        .class("menu")
        .attr("aria-label", strings::MENU)
        // Close the dialog in the capture phase, so that the browser has restored the focus before the chosen item's
        // input moves it.
        .on(ev::capture(ev::click), close)
        .on(ev::keydown, move |event| step_focus(&event, "[role=menuitem]"))
        .child(html::div().attr("role", "menu").child(items))
        .into_any()
}

/// Handles the arrow keys, Home and End for a container, by moving focus among its descendants that match `selector`.
pub(crate) fn step_focus(event: &KeyboardEvent, selector: &str) {
    let container = event.current_target().map(JsCast::unchecked_into::<Element>);
    let Some(found) = container.and_then(|container| container.query_selector_all(selector).ok()) else { return };
    let all: Vec<HtmlElement> = (0..found.length()).filter_map(|at| found.get(at)?.dyn_into().ok()).collect();
    let focused = document().active_element();
    let at = all.iter().position(|one| Some(&**one) == focused.as_ref());
    let is_text = focused.is_some_and(|focused| focused.tag_name() == "INPUT");
    let next = match event.key().as_str() {
        _ if event.alt_key() || event.is_composing() => None,
        "ArrowDown" => all.get(at.map_or(0, |at| at + 1)),
        "ArrowUp" => at.and_then(|at| all.get(at.checked_sub(1)?)),
        "Home" if !is_text => all.first(),
        "End" if !is_text => all.last(),
        _ => None,
    };
    if let Some(next) = next {
        event.prevent_default();
        _ = next.focus();
    }
}
