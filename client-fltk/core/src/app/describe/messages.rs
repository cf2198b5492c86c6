//! Messages on one line, for quotes, previews and notifications.

use wire::limits::{PEOPLE_PER_REPLY_MAX, UNREAD_MENTIONS_MAX};

use super::calls;
use crate::app::strings;
use crate::command::Command;
use crate::format::Formatted;
use crate::mentions;
use crate::model::{BLOCKED_MESSAGE, Exposure, Message, Model};
use crate::sanitize::isolated;

/// Bytes of a message that are parsed for a quote or a preview.
const EXCERPT_BYTES: usize = 2048;

/// The message that a reply refers to. It is looked up each time, so it follows an edit or a deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quote {
    /// Number of the message.
    pub number: u64,
    /// Name of its sender; `None` if the message cannot be shown.
    pub sender: Option<String>,
    /// Its beginning on one line, or why it cannot be shown.
    pub text: String,
}

impl Quote {
    /// Quotes a message, or says why the user may not see it. `None` if it is merely not in memory.
    pub fn of(model: &Model, conversation: u64, number: u64) -> Option<Self> {
        let found = model.conversations.get(&conversation)?;
        if number <= found.cleared {
            return Some(Self::unavailable(number, strings::QUOTE_HIDDEN.tr()));
        }
        let message = found.messages.get(&number)?;
        if message.deleted {
            return Some(Self::unavailable(number, strings::QUOTE_DELETED.tr()));
        }
        if model.is_collapsed(conversation, message) {
            return Some(Self::unavailable(number, BLOCKED_MESSAGE.tr()));
        }
        Some(match model.notice_text(message).filter(|_| message.notice.is_some()) {
            Some(text) => Self { number, sender: None, text },
            None => {
                let text = calls::describe_excerpt(model, conversation, message.sender, excerpt_of(model, message));
                Self { number, sender: Some(model.name(message.sender)), text }
            }
        })
    }

    pub(in crate::app) fn unavailable(number: u64, why: &str) -> Self {
        Self { number, sender: None, text: why.to_owned() }
    }
}

/// A message that is in memory and not deleted.
pub fn find(model: &Model, conversation: u64, number: u64) -> Option<&Message> {
    model.conversations.get(&conversation)?.messages.get(&number).filter(|message| !message.deleted)
}

/// Command that adds the user's reaction to a message, or removes it if they have it.
pub fn toggle_reaction(model: &Model, conversation: u64, number: u64, emoji: &str) -> Option<Command> {
    let reactions = model.reactions(conversation, find(model, conversation, number)?);
    let has_it = reactions.iter().any(|reaction| reaction.own && reaction.emoji == emoji);
    Some(Command::react(conversation, number, emoji, !has_it))
}

/// The beginning of a message on one line, without markup.
pub fn excerpt(text: &str) -> String {
    on_one_line(&Formatted::parse(&beginning(text)))
}

fn beginning(text: &str) -> String {
    strings::with_files_described(&text[..text.floor_char_boundary(EXCERPT_BYTES)])
}

/// Joins the lines with spaces, and the items of a list with a separator, which shows where one ends.
fn on_one_line(formatted: &Formatted) -> String {
    strings::one_line(&formatted.to_plain_text_with("; "))
}

/// The [`excerpt`] of a stored message, with the display names of those it mentions. It also says whether it was forwarded.
pub fn excerpt_of(model: &Model, message: &Message) -> String {
    let formatted = mentions::formatted(model, &beginning(&message.text), &message.details().references.mentions);
    with_origin(message, on_one_line(&formatted))
}

/// Marks what is shown of a message as forwarded, if it was. It would otherwise read as the sender's own words.
pub fn with_origin(message: &Message, shown: String) -> String {
    if message.details().references.forwarded { strings::forwarded_excerpt(&shown) } else { shown }
}

/// The `excerpt` of a message as the list shows it. In a room it begins with the name of the `sender`.
pub fn preview(model: &Model, conversation: u64, sender: u64, excerpt: String) -> String {
    let excerpt = calls::describe_excerpt(model, conversation, sender, excerpt);
    if sender == model.me() || model.room(conversation).is_none() {
        excerpt
    } else if model.may_reach(sender, Exposure::Message(conversation)) {
        format!("{}: {excerpt}", isolated(&model.name(sender)))
    } else {
        BLOCKED_MESSAGE.to_string()
    }
}

/// Name above a message. The user name is added if the display name could be mistaken for another member's. In a large
/// room, this device does not fetch the members and cannot tell, so it assumes that it could.
pub fn sender_name(model: &Model, conversation: u64, user: u64) -> String {
    let is_large = model.room(conversation).is_some_and(|room| room.settings.size > PEOPLE_PER_REPLY_MAX as u64);
    let is_bot = model.people.get(&user).is_some_and(|person| person.bot);
    if is_large && !is_bot { model.sender_name(conversation, user) } else { model.name(user) }
}

/// Text of the badge for the unread mentions in a conversation, such as `@2`.
pub fn mention_badge(model: &Model, conversation: u64) -> Option<String> {
    match model.mention_count(conversation) {
        0 => None,
        UNREAD_MENTIONS_MAX => Some("@99+".to_owned()),
        count => Some(format!("@{count}")),
    }
}
