//! How the message of a call is shown in the history.

use wire::v2::call::{CALL_TEXT, MISSED_CALL_TEXT};

use crate::app::strings;
use crate::model::Model;

/// A message that stands for a call. Views show it with an icon and this description, in place of its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallEntry {
    /// The description, such as `Missed call`.
    pub text: &'static str,
    /// Whether the user has missed the call.
    pub is_missed: bool,
}

/// The call that a message of `sender` with this text stands for; `None` for any other message.
pub fn entry(model: &Model, conversation: u64, sender: u64, text: &str) -> Option<CallEntry> {
    let is_own = sender == model.me();
    let is_room = model.room(conversation).is_some();
    let description = match text {
        CALL_TEXT if is_room => strings::STARTED_A_CALL,
        CALL_TEXT if is_own => strings::OUTGOING_CALL,
        CALL_TEXT => strings::INCOMING_CALL,
        MISSED_CALL_TEXT if is_room => return None,
        MISSED_CALL_TEXT if is_own => strings::UNANSWERED_CALL,
        MISSED_CALL_TEXT => strings::MISSED_CALL,
        _ => return None,
    };
    Some(CallEntry { text: description, is_missed: text == MISSED_CALL_TEXT && !is_own })
}
