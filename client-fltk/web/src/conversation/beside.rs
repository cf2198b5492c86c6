//! The conversation beside its thread, in a wide window.

use client_core::app::chat::Pane;
use client_core::app::describe::Avatar;

use super::header::titles;
use super::log::Log;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::ui::Ui;
use crate::widgets::{avatar, block, show, show_some};

pub(super) fn view(ui: Ui) -> AnyView {
    let identity = ui.memo(|app| {
        let chat = app.chat_in(Pane::Beside)?;
        Some((Avatar::of_conversation(&app.model, chat.id()), chat.title(), chat.subtitle()))
    });
    let header = show_some(identity, |(picture, title, subtitle)| {
        block("header", vec![avatar(&picture), titles(&title, picture.is_bot(), subtitle)])
    });

    // There is one composer. This button looks like a second one, and brings it back from the thread.
    let label = ui.memo(|app| app.chat_in(Pane::Beside).map(|chat| chat.leave_thread().0));
    let leave = html::button()
        .class("leave-thread")
        .on(ev::click, move |_| ui.post_from(|app| app.chat_in(Pane::Beside).map(|chat| chat.leave_thread().1)))
        .child(show(move || label.get()));

    html::section()
        .class("beside")
        .attr("hidden", move || identity.read().is_none())
        .attr("aria-label", move || identity.read().as_ref().map(|(_, title, _)| title.clone()))
        .child([header, Log::new(ui, Pane::Beside).view(), leave.into_any()])
        .into_any()
}
