//! How the message of a call is shown in the history, and where a meeting can be started.

use wire::v2::call::{CALL_TEXT, CallOutcome};
use wire::v2::meeting;

use super::rooms;
use crate::admin::Policy;
use crate::app::strings;
use crate::model::{Message, Model};

/// A message that stands for a call. Views show it with an icon and this description, in place of its text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallEntry {
    /// The description, such as `Missed call`.
    pub text: String,
    /// Whether the user has missed the call.
    pub is_missed: bool,
}

/// The call that a message of `sender` with this text stands for; `None` for any other message.
pub fn entry(model: &Model, conversation: u64, sender: u64, text: &str) -> Option<CallEntry> {
    let is_own = sender == model.me();
    let is_room = model.room(conversation).is_some();
    let direction = if is_own { strings::OUTGOING_CALL.tr() } else { strings::INCOMING_CALL.tr() };
    let outcome = CallOutcome::parse(text).filter(|_| !is_room);
    let description = match outcome {
        None if text != CALL_TEXT => return None,
        None if is_room => strings::STARTED_A_CALL.to_string(),
        None => direction.to_owned(),
        Some(CallOutcome::Missed) if is_own => strings::UNANSWERED_CALL.to_string(),
        Some(CallOutcome::Missed) => strings::MISSED_CALL.to_string(),
        Some(CallOutcome::Declined) => strings::DECLINED_CALL.to_string(),
        Some(CallOutcome::Lasted(seconds)) => {
            strings::dotted([direction, &strings::duration(u64::from(seconds) * 1000)])
        }
    };
    Some(CallEntry { text: description, is_missed: outcome == Some(CallOutcome::Missed) && !is_own })
}

/// The meeting URL, if there is one and the user may post it in the conversation. Calls need not be turned on.
pub(in crate::app) fn meeting_url<'a>(model: &Model, policy: Option<&'a Policy>, conversation: u64) -> Option<&'a str> {
    let url = policy?.meeting_url.as_str();
    // Nodes check this too, but a program that opens a URL must not rely on that.
    meeting::check_url(url).ok()?;

    let is_confirmed = model.unconfirmed_name(conversation).is_none();
    (is_confirmed && rooms::may_write(model, conversation)).then_some(url)
}

/// The [`entry`] of a stored message. A forwarded one is no call in this conversation.
pub fn entry_of(model: &Model, conversation: u64, message: &Message) -> Option<CallEntry> {
    let references = &message.details().references;
    let is_plain = !references.forwarded && references.files.is_empty();
    entry(model, conversation, message.sender, &message.text).filter(|_| is_plain)
}

/// Replaces the `excerpt` of a call's message with the description that the history has. Any other is returned as it is.
pub fn describe_excerpt(model: &Model, conversation: u64, sender: u64, excerpt: String) -> String {
    entry(model, conversation, sender, &excerpt).map_or(excerpt, |entry| strings::call_excerpt(&entry.text))
}
