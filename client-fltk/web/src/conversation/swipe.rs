//! Swipe to reply: the row follows the finger, and an arrow beside it fills when letting go would reply.

use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};

use crate::leptos::html;
use crate::leptos::prelude::*;
use crate::widgets::{Icon, closest, icon};

/// Distance from which letting go replies, in CSS pixels. The row moves no further.
pub(super) const REPLY_PX: f64 = 56.0;

/// The arrow, which is invisible except during a swipe.
pub(super) fn arrow() -> AnyView {
    html::div().class("swipe-arrow").child(icon(Icon::Reply)).into_any()
}

/// Moves the row that contains `target` in the direction of writing by `distance` CSS pixels. At 0 it slides back.
pub(super) fn move_row(target: &Element, distance: f64) -> Option<()> {
    let line: HtmlElement = closest(target, ".line")?.unchecked_into();
    let timeline = closest(&line, ".timeline")?;
    let arrow: HtmlElement = timeline.query_selector(".swipe-arrow").ok()??.unchecked_into();
    let progress = (distance / REPLY_PX).min(1.0);

    line.toggle_attribute_with_force("data-is-swiped", distance > 0.0).ok()?;
    let offset = progress * if i18n::is_rtl() { -REPLY_PX } else { REPLY_PX };
    HtmlElement::style(&line).set_property("translate", &format!("{offset}px")).ok()?;

    let rect = line.get_bounding_client_rect();
    let middle = rect.top() + rect.height() / 2.0 - timeline.get_bounding_client_rect().top();
    arrow.toggle_attribute_with_force("data-is-ready", progress == 1.0).ok()?;
    HtmlElement::style(&arrow).set_property("top", &format!("{middle}px")).ok()?;
    HtmlElement::style(&arrow).set_property("opacity", &progress.to_string()).ok()
}
