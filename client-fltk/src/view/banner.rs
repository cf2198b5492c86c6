//! The banner at the top of the window, which says what is wrong with the connection or the servers.

use accesskit::Role;
use client_core::app::App;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, show};
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::sizes;

const BUTTON_WIDTH_MIN: i32 = 80;

pub(super) struct Banner {
    text: Widget,
    button: Button,
}

impl Banner {
    pub(super) fn new(ui: &Ui) -> Self {
        let text = canvas(ui, draw);
        AccessibleText::add(ui, &text, Role::Status, true, |app| Some(app.banner()?.text));
        let button = Button::with_state(ui, Style::Link, "", |app| app.banner()?.button.map(|(_, msg)| msg));
        Self { text, button }
    }

    /// Updates the banner at the top of `area`. Returns the banner's height, which is 0 if it is hidden.
    pub(super) fn sync(&mut self, app: &App, Rect { y, w, .. }: Rect, is_allowed: bool) -> i32 {
        let banner = app.banner().filter(|_| is_allowed);
        let label = banner.as_ref().and_then(|banner| banner.button.as_ref()).map(|&(label, _)| label);
        show(&mut self.text, banner.is_some());
        show(&mut *self.button, label.is_some());
        let Some(banner) = banner else { return 0 };
        let height = paint::height_of_lines(&banner.text, text_width(w, label), SMALL) + 2 * sizes::BANNER_EDGE;
        self.text.resize(0, y, w, height);
        self.button.set_text(label.unwrap_or_default());
        let button_width = button_width(w, label);
        self.button.resize(w - sizes::PAD - button_width, y, button_width, height);
        height
    }
}

/// Width of the button with this label, in a banner of width `w`.
fn button_width(w: i32, label: Option<&str>) -> i32 {
    (BOLD.width(label.unwrap_or_default()).ceil() as i32).min(w / 3).max(BUTTON_WIDTH_MIN)
}

/// Width of the banner's text, leaving space for the button.
fn text_width(w: i32, label: Option<&str>) -> i32 {
    (w - 50 - button_width(w, label)).max(1)
}

fn draw(banner: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(banner);
    paint::fill(rect, palette.warning);
    if let Some(banner) = app.banner() {
        let at = (rect.x + 20, rect.y + sizes::BANNER_EDGE);
        let label = banner.button.as_ref().map(|&(label, _)| label);
        paint::lines(&banner.text, at, text_width(rect.w, label), SMALL, palette.warning_text);
    }
}
