//! Order of the conversation list, and the actions on a conversation. Every client takes both from here.

use std::cmp::Reverse;

use wire::v2::Request;
use wire::v2::request::Pin;

use super::{App, Msg, Tab};
use crate::command::Command;
use crate::model::{Model, Record, is_orphaned};

/// Whether the user has pinned a conversation, on any device. A pin that is still in the outbox counts.
pub fn is_pinned(model: &Model, conversation: u64) -> bool {
    model.record(Pin::TABLE, conversation) != 0
}

/// Command that pins or unpins a conversation.
pub fn pin(conversation: u64, pinned: bool) -> Command {
    let record = Record { table: Pin::TABLE.into(), key: conversation, value: pinned.into() };
    Command::write(Request::Pin(Pin { conversation, pinned, seq: 0 }), Some(record))
}

/// Ids of all conversations in the order of the list. Pinned ones come before the others. In each group the one with
/// the newest message is first, and those without a message are last.
pub fn in_order(model: &Model) -> Vec<u64> {
    let mut all: Vec<_> = model.conversations.values().collect();
    all.sort_by_cached_key(|found| {
        Reverse((is_pinned(model, found.id), found.newest().map_or(0, |message| message.id), found.id))
    });
    all.into_iter().map(|found| found.id).collect()
}

/// Item in the menu of the open conversation.
#[derive(Debug)]
pub struct Action {
    /// Text of the item.
    pub label: &'static str,
    /// Lowercase letter that chooses the item together with Ctrl, anywhere in the window.
    pub shortcut: Option<char>,
    /// Input to [`super::update()`] when the item is chosen.
    pub msg: Msg,
}

/// Actions on the open conversation, in the order of its menu. Empty if none is shown.
pub fn actions(app: &App) -> Vec<Action> {
    let Some(chat) = app.chat.as_ref().filter(|_| app.tab != Tab::Settings) else { return Vec::new() };
    let mut actions = vec![
        Action { label: "Jump to newest", shortcut: None, msg: Msg::Newest },
        Action { label: "Select messages", shortcut: None, msg: Msg::StartSelection(None) },
        Action { label: "Clear conversation…", shortcut: None, msg: Msg::Clear },
    ];
    // The cluster does not know an orphaned conversation, so it cannot store a pin for it.
    if !is_orphaned(chat.id) {
        let pinned = is_pinned(&app.model, chat.id);
        let label = if pinned { "Unpin conversation" } else { "Pin conversation" };
        actions.insert(2, Action { label, shortcut: Some('p'), msg: Msg::Command(pin(chat.id, !pinned)) });
    }
    actions
}
