//! Texts in and around the composer. [`super::sending`] handles its input.

use super::sending::long_draft;
use super::{App, strings};
use crate::model::is_orphaned;

/// Why the composer of a conversation is disabled: nobody could receive a message. See also
/// [`rooms::why_read_only`](super::rooms::why_read_only), which hides it.
pub fn why_disabled(app: &App, conversation: u64) -> Option<&'static str> {
    if is_orphaned(conversation) {
        return Some(strings::PLACEHOLDER_ORPHANED);
    }
    app.peer(conversation).filter(|person| person.gone).map(|_| strings::PLACEHOLDER_GONE)
}

/// Text in the empty composer of a conversation.
pub fn placeholder(app: &App, conversation: u64) -> String {
    match (why_disabled(app, conversation), app.model.title(conversation).as_str()) {
        (Some(why), _) => why.to_owned(),
        (None, "Notes") => strings::PLACEHOLDER_NOTES.to_owned(),
        (None, title) => strings::placeholder_for(&title),
    }
}

/// Error of the last action, or else a hint about the text in the composer, or why a message was refused.
pub fn notice(app: &App) -> Option<String> {
    let draft = || long_draft(app.drafts.of(app.chat.as_ref()?.id));
    // A refused message may stay for days, and must not hide who is typing.
    let refusal = || app.refusal().filter(|_| app.chat.as_ref().and_then(|chat| app.typing(chat.id)).is_none());
    app.notice.clone().or_else(draft).or_else(refusal)
}
