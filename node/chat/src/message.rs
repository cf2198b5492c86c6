//! The record of a message, as effects, queries, export and import pass it on.
//!
//! The conversions to the wire and to an export name every field, so a new one does not compile until both have it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::file::Attachment;
use crate::room::Notice;

/// A message that is not deleted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Id of the message, which is also its change number.
    pub id: u64,
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message in its conversation.
    pub number: u64,
    /// User id of the sender.
    pub sender: u64,
    /// Time of the message in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// Text of the message.
    pub text: String,
    /// Id of the device or node that wrote the message.
    pub device: u64,
    /// Sequence number of the write.
    pub seq: u64,
    /// What the message reports, if it is a notice. Its sender is then 0.
    pub notice: Option<Notice>,
    /// Reply, mentions, edit and reactions, as the user who has asked sees them.
    pub details: Details,
}

impl Message {
    /// A message that has only a text, and no id or number yet.
    pub fn new(conversation: u64, sender: u64, time_ms: u64, text: &str) -> Message {
        Message { conversation, sender, time_ms, text: text.to_owned(), ..Message::default() }
    }

    /// Upper bound of the bytes that the text, the mentions, the reactions and the attachments take in a reply.
    pub fn content_bytes(&self) -> usize {
        let Details { references, reactions, .. } = &self.details;
        self.text.len() + 21 * references.mentions.len() + 96 * reactions.len() + 1024 * references.files.len()
    }
}

/// Leaves out the text, which must not be logged.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("id", &self.id)
            .field("conversation", &self.conversation)
            .field("number", &self.number)
            .field("sender", &self.sender)
            .field("bytes", &self.text.len())
            .finish_non_exhaustive()
    }
}

/// What a message refers to beside its text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct References {
    /// Number of the message that it replies to; 0 for none.
    pub reply_to: u64,
    /// Ids of the users whom it mentions, ascending, and [`wire::v2::item::MENTION_ALL`].
    pub mentions: Vec<u64>,
    /// Attachments.
    pub files: Vec<Attachment>,
    /// Whether it is a copy of another message.
    pub forwarded: bool,
}

impl References {
    /// Whether the message has none of these.
    pub fn is_empty(&self) -> bool {
        *self == References::default()
    }
}

/// What few messages have: references, an edit or reactions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// Reply, mentions and attachments.
    pub references: References,
    /// Change number of the latest revision; 0 if there was none.
    pub changed: u64,
    /// Time of the latest edit in milliseconds since 1970; 0 if there was none.
    pub edited_ms: u64,
    /// Reactions, in the order in which each emoji was first used.
    pub reactions: Vec<Reaction>,
    /// Whether it is pinned in its conversation.
    pub pinned: bool,
    /// Number of replies to it that are not deleted.
    pub replies: u64,
}

/// The reactions to a message that have the same emoji.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reaction {
    /// The emoji in its fully qualified form.
    pub emoji: String,
    /// Number of users who have reacted with it, at least 1.
    pub count: u64,
    /// Whether the user for whom the message was read is one of them.
    pub own: bool,
}
