//! The toast, which confirms for a moment that something was copied. Clicks go through it.

use accesskit::Role;
use client_core::app::App;
use client_core::icon::Icon;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::{Ui, canvas};
use crate::look::paint::{self, BOLD, Rect};

const HEIGHT: i32 = 36;

/// Space before the text, which holds a check mark, and after it.
const BEFORE_TEXT: i32 = 38;
const AFTER_TEXT: i32 = 18;

/// Distance from the bottom of the window, which keeps the toast above the composer and the button for the newest
/// message.
const ABOVE_BOTTOM: i32 = 144;

pub(super) struct Toast(Widget);

impl Toast {
    pub(super) fn new(ui: &Ui) -> Self {
        let widget = canvas(ui, draw);
        // The widget is never hidden, because screen readers announce only a change of something that they know.
        AccessibleText::add(ui, &widget, Role::Status, true, |app| app.toast().map(str::to_owned));
        Self(widget)
    }

    /// Places the toast near the bottom of `area`.
    pub(super) fn sync(&mut self, app: &App, area: Rect) {
        let w = app.toast().map_or(0, |text| BEFORE_TEXT + BOLD.width(text).ceil() as i32 + AFTER_TEXT);
        self.0.resize(area.x + (area.w - w) / 2, area.y + area.h - ABOVE_BOTTOM - HEIGHT, w, HEIGHT);
    }
}

fn draw(widget: &Widget, ui: &Ui) {
    let Some(text) = ui.app().toast() else { return };
    let palette = ui.palette();
    let rect = Rect::of(widget);
    // The colours are inverted, so that the toast cannot be mistaken for a message.
    paint::rounded(rect, HEIGHT / 2, palette.text);
    paint::icon(Icon::Check, Rect { x: rect.x + 6, w: BEFORE_TEXT - 6, ..rect }, 18, palette.surface);
    paint::line(text, Rect { x: rect.x + BEFORE_TEXT, w: rect.w - BEFORE_TEXT, ..rect }, BOLD, palette.surface);
}
