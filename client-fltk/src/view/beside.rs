//! The conversation beside its thread, in a wide window.

use accesskit::Role;
use client_core::app::chat::Pane;
use client_core::app::describe::Avatar;
use client_core::app::{App, Msg};
use fltk::enums::FrameType;
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::timeline::Timeline;
use super::{Ui, canvas, show};
use crate::frames::Frames;
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::sizes;

/// Height of the area below the messages, which is level with the thread's composer.
const FOOT: i32 = 72;

pub(super) struct Beside {
    pub(super) group: Group,
    /// The header, the ground of the button, and the line towards the thread.
    frame: Widget,
    pub(super) timeline: Timeline,
    /// There is one composer. This button brings it back from the thread.
    leave_thread: Button,
}

impl Beside {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::NoBox);
        let frame = canvas(ui, draw_frame);
        AccessibleText::add(ui, &frame, Role::Heading, false, |app| Some(app.chat_in(Pane::Beside)?.title()));
        let timeline = Timeline::new(ui, Pane::Beside, Frames::default());
        let destination = |app: &App| Some(app.chat_in(Pane::Beside)?.leave_thread().1);
        let leave_thread = Button::with_state(ui, Style::Plain, "", destination);
        super::end_group(&group);
        Self { group, frame, timeline, leave_thread }
    }

    /// Shows the conversation in `area`, or hides it for `None`.
    pub(super) fn place(&mut self, app: &App, area: Option<Rect>) {
        let was_hidden = !self.group.visible();
        show(&mut self.group, area.is_some());
        let (Some(Rect { x, y, w, h }), Some(chat)) = (area, app.chat_in(Pane::Beside)) else { return };
        self.group.widget_resize(x, y, w, h);
        self.frame.resize(x, y, w, h);
        self.timeline.place(x, y + sizes::HEADER, w - 1, (h - sizes::HEADER - FOOT).max(0));
        let top = y + h - (FOOT + sizes::FIELD) / 2;
        self.leave_thread.resize(x + sizes::PAD, top, w - 2 * sizes::PAD, sizes::FIELD);
        self.leave_thread.set_text(&chat.leave_thread().0);
        // The conversation stays where the user was when the thread opened.
        match chat.chat.position.get() {
            Some(position) if was_hidden => self.timeline.show_at(position),
            None if was_hidden => self.timeline.show_newest(),
            _ => {}
        }
    }

    /// Lays out the messages. Returns requests for what is missing, and a report of what was seen.
    pub(super) fn sync(&mut self, ui: &Ui) -> Vec<Msg> {
        let app = ui.app();
        let chat = app.chat_in(Pane::Beside).filter(|_| self.group.visible());
        chat.map(|chat| self.timeline.sync(ui, chat)).unwrap_or_default()
    }
}

fn draw_frame(frame: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let Rect { x, y, w, h } = Rect::of(frame);
    paint::fill(Rect::of(frame), palette.surface);
    paint::horizontal(x, y + sizes::HEADER - 1, w, palette.line);
    paint::vertical(x + w - 1, y, h, palette.line);
    let Some(chat) = app.chat_in(Pane::Beside) else { return };

    let avatar = Avatar::of_conversation(&app.model, chat.id());
    paint::picture(&avatar, (x + sizes::PAD, y + (sizes::HEADER - sizes::AVATAR) / 2), None, palette);
    let indent = sizes::PAD + sizes::AVATAR + 12;
    let line = Rect::new(x + indent, y + 10, w - indent - sizes::PAD, sizes::LINE);
    paint::name(&chat.title(), avatar.is_bot(), line, BOLD, palette.text);
    paint::line(&chat.subtitle(), line.moved(0, line.h), SMALL, palette.text_dim);
}
