//! Pop-up menu, which is a bottom sheet on a phone. It is a modal `dialog`, so the browser closes it with Escape or the
//! Back button, and returns focus afterwards.

use std::any::Any;
use std::cell::{Cell, RefCell};

use client_core::app::{Menu, MenuItem, Msg};
use wasm_bindgen::JsCast;
use web_sys::{Element, Event, HtmlDialogElement, HtmlElement, KeyboardEvent, MouseEvent};

use super::{Icon, block, icon, text};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;

/// Least distance between a menu and the edge of the window, in CSS pixels.
const MARGIN: f64 = 8.0;

/// CSS selector of the items on the page that is shown.
const SHOWN_ITEMS: &str = ".menu-page:not([hidden]) [role=menuitem]";

thread_local! {
    /// Keeps the last menu mounted, until the next one replaces it.
    static MOUNTED: RefCell<Option<Box<dyn Any>>> = const { RefCell::new(None) };
}

/// Point below the element whose listener handles `event`, for a menu that a button opens.
pub(crate) fn below(event: &MouseEvent) -> (f64, f64) {
    event.current_target().map_or((0.0, 0.0), |target| below_element(target.unchecked_ref()))
}

/// The lower corner of an element on the side where lines begin.
pub(crate) fn below_element(element: &Element) -> (f64, f64) {
    let rect = element.get_bounding_client_rect();
    (if i18n::is_rtl() { rect.right() } else { rect.left() }, rect.bottom())
}

/// Opens a menu at a point of the viewport, or as near to it as fits. An empty menu is not opened.
pub(crate) fn open<I>(ui: Ui, at: (f64, f64), menu: Menu<I>)
where
    Msg: From<I>,
{
    if !menu.is_empty() {
        mount(ui, at, menu.convert());
    }
}

fn mount(ui: Ui, at: (f64, f64), menu: Menu<Msg>) {
    MOUNTED.set(Some(crate::leptos::mount(move || view(ui, at, menu))));
    if let Some(dialog) = dialog() {
        _ = dialog.show_modal();
        place(&dialog, at);
    }
}

/// Removes the menu, if one is open.
pub(crate) fn close() {
    MOUNTED.set(None);
}

fn dialog() -> Option<HtmlDialogElement> {
    document().query_selector("dialog.menu").ok()??.dyn_into().ok()
}

fn place(dialog: &HtmlElement, (x, y): (f64, f64)) {
    let Some(body) = document().body() else { return };
    let fit = |at: f64, size: i32, space: i32| format!("{}px", at.min(f64::from(space - size) - MARGIN).max(MARGIN));
    // A menu extends from its point in the direction of writing.
    let x = if i18n::is_rtl() { x - f64::from(dialog.offset_width()) } else { x };
    let style = HtmlElement::style(dialog);
    _ = style.set_property("--x", &fit(x, dialog.offset_width(), body.client_width()));
    _ = style.set_property("--y", &fit(y, dialog.offset_height(), body.client_height()));
}

/// Swaps the two pages of the menu, and focuses the first item of the new one, or on the way back the line "More".
fn turn_page(at: (f64, f64)) {
    let Some(dialog) = dialog() else { return };
    let Ok(pages) = dialog.query_selector_all(".menu-page") else { return };
    for page in (0..pages.length()).filter_map(|index| pages.get(index)) {
        _ = page.unchecked_into::<Element>().toggle_attribute("hidden");
    }
    place(&dialog, at);
    if !super::focus(&format!("{SHOWN_ITEMS}.more")) {
        super::focus(&format!("{SHOWN_ITEMS}:not(.back)"));
    }
}

fn view(ui: Ui, at: (f64, f64), menu: Menu<Msg>) -> AnyView {
    let Menu { subject, reactions, other_reaction, groups, more, destructive } = menu;
    let group = |items: Vec<MenuItem<Msg>>| block("items", items.into_iter().map(|one| item(ui, one)).collect());

    let mut first_page = Vec::from_iter(groups.into_iter().map(group));
    let mut second_page = Vec::from_iter(more.into_iter().map(group));
    if !second_page.is_empty() {
        let to_second = vec![icon(Icon::More), text("", strings::MORE_ITEMS.tr()), icon(Icon::Forward)];
        first_page.push(block("items", vec![page_button("more", at, to_second)]));
        let to_first = vec![icon(Icon::Back), text("", strings::BACK.tr())];
        second_page.insert(0, block("items", vec![page_button("back", at, to_first)]));
    }
    if !destructive.is_empty() {
        first_page.push(group(destructive));
    }
    if !reactions.is_empty() {
        let emoji = reactions.into_iter().map(|(emoji, msg)| button(ui, "", None, msg, vec![text("", emoji)]));
        let other = other_reaction.map(|it| button(ui, "", Some(it.label.into()), it.input, vec![icon(it.icon)]));
        first_page.push(block("quick", emoji.chain(other).collect()));
    }

    let page = |is_hidden: bool, content| html::div().class("menu-page").attr("hidden", is_hidden).child(content);
    html::dialog()
        .class("menu")
        .attr("aria-label", strings::MENU.tr())
        // Close the dialog in the capture phase, so that the browser has restored the focus before the chosen item's
        // input moves it.
        .on(ev::capture(ev::click), close_unless_turning_page)
        .on(ev::keydown, move |event| handle_key(&event, at))
        .on(ev::close, forget_subject)
        .child(subject.map(|subject| html::p().class("subject").attr("dir", "auto").child(subject)))
        .child(html::div().attr("role", "menu").child(page(false, first_page)).child(page(true, second_page)))
        .into_any()
}

/// Empties the line that quotes a message. A closed menu stays in the page, but the message may be deleted meanwhile.
fn forget_subject(event: Event) {
    let dialog = event.target().and_then(|target| target.dyn_into::<Element>().ok());
    if let Some(Ok(Some(subject))) = dialog.map(|dialog| dialog.query_selector(".subject")) {
        subject.set_text_content(None);
    }
}

fn close_unless_turning_page(event: MouseEvent) {
    let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
    let turns_page = target.is_some_and(|target| super::closest(&target, ".more, .back").is_some());
    if !turns_page && let Some(dialog) = dialog() {
        dialog.close();
    }
}

fn handle_key(event: &KeyboardEvent, at: (f64, f64)) {
    match super::mirrored_key(event).as_str() {
        "ArrowRight" if super::is_focus_on(".more") => turn_page(at),
        "ArrowLeft" if super::is_focus_on(".menu-page + .menu-page *") => turn_page(at),
        _ => step_focus(event, SHOWN_ITEMS),
    }
}

fn item(ui: Ui, item: MenuItem<Msg>) -> AnyView {
    let class = if item.is_destructive { "destructive" } else { "" };
    button(ui, class, None, item.input, vec![icon(item.icon), text("", item.label)])
}

/// A line that posts `msg`. It needs a `label` if its `content` has no text.
fn button(ui: Ui, class: &'static str, label: Option<String>, msg: Msg, content: Vec<AnyView>) -> AnyView {
    let msg = Cell::new(Some(msg));
    html::button()
        .class(class)
        .attr("type", "button")
        .attr("role", "menuitem")
        .attr("aria-label", label)
        .on(ev::click, move |_| msg.take().into_iter().for_each(|msg| ui.post(msg)))
        .child(content)
        .into_any()
}

fn page_button(class: &'static str, at: (f64, f64), content: Vec<AnyView>) -> AnyView {
    let button = html::button().class(class).attr("type", "button").attr("role", "menuitem");
    button.on(ev::click, move |_| turn_page(at)).child(content).into_any()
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
