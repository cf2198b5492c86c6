//! The bar below the header of a room that says who is in its call, with a button to join them.

use accesskit::Role;
use client_core::app::{App, Msg, strings};
use client_core::icon::Icon;
use fltk::prelude::*;
use fltk::widget::Widget;

use crate::look::paint::{self, PLAIN, Rect};
use crate::look::sizes;
use crate::view::accessibility::AccessibleText;
use crate::view::button::{Button, Style};
use crate::view::{Ui, show};

const HEIGHT: i32 = 46;
const BUTTON_HEIGHT: i32 = 32;

/// Space at the sides of the content, and between the text and what is beside it.
const MARGIN: i32 = 20;
const SPACING: i32 = 12;

/// Diameter of an avatar, and the distance from one to the next.
const AVATAR: i32 = 24;
const AVATAR_STEP: i32 = AVATAR + 3;

pub(super) struct CallBar {
    bar: Widget,
    join: Button,
}

impl CallBar {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut bar = Widget::new(0, 0, 0, 0, None);
        AccessibleText::add(ui, &bar, Role::Status, true, text);
        let join = Button::with_state(ui, Style::Primary, strings::JOIN_IN_BROWSER.tr(), |app| {
            app.room_call_bar()?.join.map(Msg::Calls)
        });
        {
            let ui = ui.clone();
            let join = join.clone();
            bar.draw(move |bar| draw(Rect::of(bar), join.visible().then(|| join.x()), &ui));
        }
        Self { bar, join }
    }

    /// Places the bar at `top` if the room has a call, and returns its bottom edge.
    pub(super) fn sync(&mut self, app: &App, x: i32, top: i32, w: i32) -> i32 {
        let call = app.room_call_bar();
        show(&mut self.bar, call.is_some());
        show(&mut *self.join, call.as_ref().is_some_and(|call| call.join.is_some()));
        if call.is_none() {
            return top;
        }
        let join_width = (self.join.text_width() - SPACING).min(w * 2 / 5);
        self.bar.resize(x, top, w, HEIGHT);
        self.join.resize(
            x + w - sizes::PAD - join_width,
            top + (HEIGHT - BUTTON_HEIGHT) / 2,
            join_width,
            BUTTON_HEIGHT,
        );
        top + HEIGHT
    }
}

fn text(app: &App) -> Option<String> {
    let call = app.room_call_bar()?;
    Some(strings::dotted([call.text.as_str(), if call.is_full { strings::CALL_IS_FULL.tr() } else { "" }]))
}

/// Draws the bar. `button_left` is the left edge of the button, if that is shown.
fn draw(bar: Rect, button_left: Option<i32>, ui: &Ui) {
    let app = ui.app();
    let Some((call, text)) = app.room_call_bar().zip(text(&app)) else { return };
    let palette = ui.palette();
    paint::fill(bar, palette.panel);
    paint::horizontal(bar.x, bar.y + bar.h - 1, bar.w, palette.line);
    paint::icon(Icon::Phone, Rect { x: bar.x + MARGIN, w: sizes::AVATAR, ..bar }, sizes::ICON, palette.good_text);

    let left = bar.x + MARGIN + sizes::AVATAR + SPACING;
    let right = button_left.unwrap_or(bar.x + bar.w) - SPACING;
    paint::label(&text, Rect { x: left, w: right - left, ..bar }, PLAIN, palette.text);
    let text_width = PLAIN.width(&text).ceil() as i32;
    let avatars_left = left + text_width + SPACING;
    if avatars_left + call.avatars.len() as i32 * AVATAR_STEP <= right {
        for (avatar, index) in call.avatars.iter().zip(0..) {
            paint::portrait(
                avatar,
                (avatars_left + index * AVATAR_STEP, bar.y + (bar.h - AVATAR) / 2),
                AVATAR,
                palette,
            );
        }
    }
}
