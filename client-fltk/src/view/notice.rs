//! The notice, as a box at the bottom of whatever covers the conversation.

use accesskit::Role;
use client_core::app::{App, Msg, Top, strings};
use client_core::icon::Icon;
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, show};
use crate::look::paint::{self, PLAIN, Rect};
use crate::look::sizes;

/// Width of the box at most.
const WIDTH: i32 = 520;

/// Space above and below the text.
const EDGE: i32 = 14;

pub(super) struct Notice {
    text: Widget,
    dismiss: Button,
}

impl Notice {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut text = canvas(ui, draw);
        // A click must not reach a row that the box hides.
        text.handle(|_, event| matches!(event, Event::Push | Event::Enter | Event::Move));
        AccessibleText::add(ui, &text, Role::Alert, true, |app| app.notice().map(str::to_owned));
        let dismiss = Button::new(ui, Style::Icon(Icon::Close), strings::DISMISS.tr(), || Msg::Back);
        Self { text, dismiss }
    }

    /// Shows the notice at the bottom of `area`, if there is one and it `is_needed` there.
    pub(super) fn sync(&mut self, app: &App, is_needed: bool, area: Rect) {
        let notice = app.notice().filter(|_| is_needed);
        show(&mut self.text, notice.is_some());
        show(&mut *self.dismiss, notice.is_some() && app.on_top() == Some(Top::Notice));
        let Some(notice) = notice else { return };
        let w = WIDTH.min(area.w - 2 * sizes::PAD);
        let h = paint::height_of_lines(notice, text_width(w), PLAIN) + 2 * EDGE;
        let x = area.x + (area.w - w) / 2;
        let y = area.y + area.h - sizes::PAD - h;
        self.text.resize(x, y, w, h);
        let side = sizes::ICON_BUTTON;
        self.dismiss.resize(x + w - side - 6, y + (h - side) / 2, side, side);
    }
}

/// Width of the text in a box of this width, leaving space for the button.
fn text_width(w: i32) -> i32 {
    w - sizes::PAD - sizes::ICON_BUTTON - 12
}

fn draw(widget: &Widget, ui: &Ui) {
    let app = ui.app();
    let Some(notice) = app.notice() else { return };
    let palette = ui.palette();
    let rect = Rect::of(widget);
    paint::boxed(rect, sizes::CARD_RADIUS, palette.raised, palette.danger);
    paint::lines(notice, (rect.x + sizes::PAD, rect.y + EDGE), text_width(rect.w), PLAIN, palette.text);
}
