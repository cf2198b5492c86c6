//! Small views that several pages use. Their classes are in `style.css`.

pub(crate) mod field;
mod icon;
pub(crate) mod menu;

use std::fmt::Write;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use client_core::app::describe::Avatar;
use client_core::app::strings as shared;
use client_core::qr::QrCode;
use tachys::reactive_graph::OwnedView;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, KeyboardEvent, MouseEvent};

use crate::leptos::prelude::*;
use crate::leptos::svg;
use crate::leptos::{ev, html};

pub(crate) use icon::{Icon, icon};

/// Look of a [`button`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    /// The main action of a page.
    Primary,
    /// Any other action.
    Plain,
    /// Action that destroys something.
    Danger,
    /// Text without a background.
    Link,
}

impl Style {
    /// Value of the `class` attribute.
    pub(crate) fn class(self) -> &'static str {
        match self {
            Self::Primary => "button primary",
            Self::Plain => "button",
            Self::Danger => "button danger",
            Self::Link => "button link",
        }
    }
}

/// Button with a text.
pub(crate) fn button(style: Style, label: impl Into<String>, pressed: impl Fn() + 'static) -> AnyView {
    let button = html::button().attr("type", "button").class(style.class());
    button.on(ev::click, move |_| pressed()).child(label.into()).into_any()
}

/// The icon at the beginning of a row.
pub(crate) fn leading(symbol: Icon) -> AnyView {
    block("leading", vec![icon(symbol)])
}

/// Round button with an icon. `label` is its tooltip and its accessible name.
pub(crate) fn icon_button(symbol: Icon, label: &'static str, pressed: impl Fn(MouseEvent) + 'static) -> AnyView {
    let class = if symbol == Icon::Back { "icon-button back" } else { "icon-button" };
    let button = html::button().attr("type", "button").class(class).attr("aria-label", label).attr("title", label);
    button.on(ev::click, pressed).child(icon(symbol)).into_any()
}

/// A button inside a message, which the log handles by its `data-action`. Tab skips it, because keyboard users open the
/// row's menu instead.
pub(crate) fn action(name: &'static str, class: &'static str, content: Vec<AnyView>) -> AnyView {
    html::button()
        .class(class)
        .attr("type", "button")
        .attr("tabindex", "-1")
        .attr("data-action", name)
        .child(content)
        .into_any()
}

/// Text in a `span` of this class.
pub(crate) fn text(class: &'static str, text: impl Into<String>) -> AnyView {
    html::span().class(class).child(text.into()).into_any()
}

/// Name of a person or room, which keeps its own writing direction, and the tag of a bot.
pub(crate) fn name(name: &str, is_bot: bool) -> AnyView {
    let (name, tag) = shared::name_and_tag(name, is_bot);
    html::span()
        .class("name")
        .child(html::bdi().child(client_core::sanitize::with_ltr_username(name)))
        .child(tag.map(|tag| text("tag", tag)))
        .into_any()
}

/// Picture of a person or room, `--avatar-size` wide. Screen readers skip it.
pub(crate) fn avatar(avatar: &Avatar) -> AnyView {
    let (shape, content) = match avatar {
        Avatar::Person { is_online, .. } => {
            (if *is_online { "person online" } else { "person" }, avatar.letters().into_any())
        }
        Avatar::Room { .. } => ("room", avatar.letters().into_any()),
    };
    let picture = avatar.picture().map(|id| html::custom("samira-avatar").attr("data-id", id.to_string()).into_any());
    let lock = matches!(avatar, Avatar::Room { is_public: false, .. }).then(|| icon(Icon::Lock));
    let content = Vec::from_iter([content].into_iter().chain(picture).chain(lock));
    let colour = avatar.colour().map_or_else(|| "gone".to_owned(), |colour| format!("colour-{colour}"));
    html::span().class(format!("avatar {shape} {colour}")).attr("aria-hidden", "true").child(content).into_any()
}

/// `div` of this class.
pub(crate) fn block(class: &'static str, content: Vec<AnyView>) -> AnyView {
    html::div().class(class).child(content).into_any()
}

/// Paragraph of this class.
pub(crate) fn paragraph(class: &'static str, text: impl Into<String>) -> AnyView {
    html::p().class(class).child(text.into()).into_any()
}

/// View that is built again whenever a signal that it reads has changed.
pub(crate) fn show<V: IntoAny>(view: impl Fn() -> V + Send + 'static) -> AnyView {
    // Behind a box, Leptos's generic code is compiled once instead of once per caller.
    let view: Box<dyn Fn() -> AnyView + Send> = Box::new(move || view().into_any());
    view.into_any()
}

/// Runs `run` after this turn, and again whenever a signal that it reads has changed. It is boxed like [`show`].
pub(crate) fn effect(run: impl FnMut() + 'static) {
    let run: Box<dyn FnMut()> = Box::new(run);
    Effect::new(run);
}

/// Like [`show`], for a value that may be absent.
pub(crate) fn show_some<T>(value: Memo<Option<T>>, view: impl Fn(T) -> AnyView + Send + 'static) -> AnyView
where
    T: Clone + Send + Sync + 'static,
{
    show(move || value.get().map_or_else(|| ().into_any(), &view))
}

/// One view for each key. A view keeps its elements, and so its focus and scroll position, while its key is listed.
pub(crate) fn keyed(keys: Memo<Vec<u64>>, view: impl Fn(u64) -> AnyView + Send + Sync + 'static) -> AnyView {
    fn erased(keys: Memo<Vec<u64>>, view: Arc<dyn Fn(u64) -> AnyView + Send + Sync>) -> AnyView {
        // Give the rows their own reactive owner. The effect that renders the list would otherwise dispose of them each
        // time it runs.
        let list = Owner::new();
        let row = move |_, key: u64| {
            let owner = list.child();
            (drop, OwnedView::new_with_owner(owner.with(|| untrack(|| view(key))), owner))
        };
        (move || tachys::view::keyed::keyed(keys.get(), |key| *key, row.clone())).into_any()
    }
    erased(keys, Arc::new(view))
}

/// A view that is built when `is_shown` becomes true, and keeps its elements until that becomes false.
pub(crate) fn mounted_while(
    is_shown: impl Fn() -> bool + Send + Sync + 'static,
    view: impl Fn() -> AnyView + Send + Sync + 'static,
) -> AnyView {
    let keys = Memo::new(move |_| if is_shown() { vec![0] } else { Vec::new() });
    keyed(keys, move |_| view())
}

/// Combines a row's kind and number into a key for [`keyed`], for lists in which rows of different kinds may have the
/// same number.
pub(crate) fn key_of(kind: &str, number: u64) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one((kind, number))
}

/// Value of an ARIA attribute that is true or false.
pub(crate) fn aria(is_true: bool) -> &'static str {
    if is_true { "true" } else { "false" }
}

/// Focuses the first element that matches a CSS selector. Returns whether there is one.
pub(crate) fn focus(selector: &str) -> bool {
    let found = document().query_selector(selector).ok().flatten();
    found.is_some_and(|found| found.unchecked_into::<HtmlElement>().focus().is_ok())
}

/// The element itself or its nearest ancestor that matches a CSS selector.
pub(crate) fn closest(element: &Element, selector: &str) -> Option<Element> {
    element.closest(selector).ok().flatten()
}

/// Whether the element that has focus matches a CSS selector.
pub(crate) fn is_focus_on(selector: &str) -> bool {
    document().active_element().is_some_and(|focused| focused.matches(selector).unwrap_or(false))
}

/// Draws a QR code as one path, with a unit square for each dark module.
pub(crate) fn qr_code(QrCode(rows): &QrCode, label: String) -> AnyView {
    let mut path = String::new();
    for (y, row) in rows.iter().enumerate() {
        for (x, _) in row.iter().enumerate().filter(|(_, is_dark)| **is_dark) {
            _ = write!(path, "M{x} {y}h1v1h-1z");
        }
    }
    let picture = svg::svg().attr("class", "qr").attr("viewBox", format!("0 0 {0} {0}", rows.len()));
    picture.attr("role", "img").attr("aria-label", label).child(svg::path().attr("d", path)).into_any()
}

/// The key of an event, with the left and right arrows swapped in a language that is written from right to left.
pub(crate) fn mirrored_key(event: &KeyboardEvent) -> String {
    let key = event.key();
    match key.as_str() {
        "ArrowLeft" if i18n::is_rtl() => "ArrowRight".to_owned(),
        "ArrowRight" if i18n::is_rtl() => "ArrowLeft".to_owned(),
        _ => key,
    }
}
