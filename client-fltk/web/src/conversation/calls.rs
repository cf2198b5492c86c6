//! What a conversation shows of calls: the buttons in its header, the bar of a room's call, and a call in the history.

use client_core::app::App;
use client_core::app::calls::{CallButtons, Input};
use client_core::app::describe::calls::CallEntry;

use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, action, block, button, icon, icon_button, show, show_some, text};

/// The `data-action` value of the button beside a missed call.
pub(super) const CALL_BACK: &str = "call-back";

pub(super) fn buttons(ui: Ui) -> AnyView {
    show_some(ui.memo(App::call_buttons), move |CallButtons { voice, video }| {
        let start = |symbol, label, input: Input| icon_button(symbol, label, move |_| ui.post(input.clone()));
        let video = start(Icon::Video, strings::VIDEO_CALL.tr(), video);
        let voice = start(Icon::Phone, strings::VOICE_CALL.tr(), voice);
        block("call-buttons", vec![video, voice])
    })
}

/// The bar that says who is in the room's call. Its button stays in place while people come and go.
pub(super) fn room_bar(ui: Ui) -> AnyView {
    let bar = ui.memo(App::room_call_bar);
    let has_call = move || bar.read().is_some();
    widgets::mounted_while(has_call, move || {
        let people = show_some(bar, |bar| {
            let avatars = block("faces", bar.avatars.iter().map(widgets::avatar).collect());
            let full = bar.is_full.then(|| text("detail", strings::CALL_IS_FULL.tr()));
            vec![avatars, block("lines", vec![text("", bar.text), full.into_any()])].into_any()
        });
        let join = show_some(Memo::new(move |_| bar.read().as_ref()?.join.clone()), move |input| {
            button(Style::Primary, strings::JOIN_CALL.tr(), move || ui.post(input.clone()))
        });
        let offers_meeting =
            ui.memo(move |app| bar.read().as_ref().is_some_and(|bar| bar.is_full) && app.meeting_button().is_some());
        let start_meeting = move || ui.post_from(App::meeting_button);
        let meeting = show(move || {
            offers_meeting.get().then(|| button(Style::Plain, strings::START_MEETING.tr(), start_meeting))
        });
        block("room-call", vec![people, join, meeting])
    })
}

/// A call in the history.
#[derive(Clone, PartialEq)]
pub(super) struct Entry {
    call: CallEntry,
    may_call_back: bool,
}

impl Entry {
    pub(super) fn new(app: &App, call: CallEntry) -> Self {
        Self { may_call_back: call.is_missed && app.call_buttons().is_some(), call }
    }

    /// What its bubble shows in place of the text.
    pub(super) fn view(&self) -> AnyView {
        let (class, symbol) =
            if self.call.is_missed { ("call-entry missed", Icon::PhoneMissed) } else { ("call-entry", Icon::Phone) };
        let call_back =
            self.may_call_back.then(|| action(CALL_BACK, "call-back", vec![text("", strings::CALL_BACK.tr())]));
        block(class, vec![icon(symbol), text("", &self.call.text), call_back.into_any()])
    }
}
