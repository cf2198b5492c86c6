//! The open conversation: header, messages and composer. Its styles are in `conversation.css` and `messages.css`.
//!
//! [`header`], [`footer`] and the viewer in [`files`] are ordinary reactive views. The messages are not, because the
//! scroll position has to be measured right before the DOM changes and restored right after. For them, [`row`]
//! describes and builds one row, [`list`] keeps rows in the DOM, [`scroller`] chooses the rows and the scroll position,
//! and [`log`] handles the mouse, touch and keys.

mod beside;
mod calls;
mod composer;
mod emoji;
mod file_actions;
pub(crate) mod files;
mod footer;
mod formatting;
mod header;
mod list;
mod log;
mod player;
mod row;
mod scroller;
mod swipe;
mod voice;

use client_core::app::App;
use client_core::app::chat::Pane;

use crate::leptos::html;
use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets;
use composer::Composer;
pub(crate) use composer::focus;
use log::Log;
pub(crate) use player::now_playing;

/// View of whichever conversation is open. It stays mounted, and may be hidden with `display: none`.
pub(crate) fn view(ui: Ui) -> AnyView {
    let log = Log::new(ui, Pane::Top);
    let parts = [
        header::view(ui),
        calls::room_bar(ui),
        header::pin_bar(ui),
        crate::welcome::card(ui),
        log.view(),
        footer::view(ui, Composer::new(ui, log)),
        announcer(ui),
    ];
    let top = html::section().class("conversation").attr("aria-label", strings::OPEN_CONVERSATION.tr()).child(parts);
    [beside::view(ui), top.into_any()].into_any()
}

/// Whether notices are shown above the composer. That is so if a conversation is open, and neither the panel nor the
/// settings can cover it.
pub(crate) fn shows_notice(app: &App) -> bool {
    app.chat().is_some() && !app.panel().is_open() && app.settings().is_none()
}

/// Whether the messages are in selection mode.
fn is_selecting(app: &App) -> bool {
    app.chat().is_some_and(|open| open.chat.selecting)
}

/// A live region that reads out each new message to screen readers. The log itself is not live, or loading history
/// would be read out too.
fn announcer(ui: Ui) -> AnyView {
    let newest = ui.memo(|app| {
        let id = app.conversation()?;
        Some((id, app.model.conversations.get(&id)?.newest().map_or(0, |message| message.number)))
    });
    let (announcement, announce) = signal(None);
    Effect::new(move |before: Option<Option<(u64, u64)>>| {
        let now = newest.get();
        let has_arrived = before.flatten().zip(now).is_some_and(|(before, now)| before.0 == now.0 && before.1 < now.1);
        announce.set(ui.with(|app| app.chat()?.newest_message().filter(|_| has_arrived)));
        now
    });
    html::div().class("sr-only").attr("aria-live", "polite").child(widgets::show(move || announcement.get())).into_any()
}
