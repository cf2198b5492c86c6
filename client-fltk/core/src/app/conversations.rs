//! Order of the conversation list, and the actions on a conversation. Every client takes both from here.

use std::cmp::Reverse;

use super::{App, Msg, Tab};
use crate::model::Model;

/// Ids of all conversations in the order of the list: newest message first, and those without a message last.
pub fn in_order(model: &Model) -> Vec<u64> {
    let mut all: Vec<_> = model.conversations.values().collect();
    all.sort_by_cached_key(|found| Reverse((found.newest().map_or(0, |message| message.id), found.id)));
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
    if app.chat.is_none() || app.tab == Tab::Settings {
        return Vec::new();
    }
    vec![
        Action { label: "Jump to newest", shortcut: None, msg: Msg::Newest },
        Action { label: "Select messages", shortcut: None, msg: Msg::StartSelection(None) },
        Action { label: "Clear conversation…", shortcut: None, msg: Msg::Clear },
    ]
}
