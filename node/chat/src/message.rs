//! The type of a chat message that effects, queries, export and import all share.
//!
//! The conversions to the wire format and to the export format name every field. A new field therefore does not compile
//! until both formats handle it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::file::Attachment;
use crate::room::Notice;

// Upper bounds on the size of one mention, reaction and attachment in an encoded reply.
const MENTION_BYTES_MAX: usize = 21;
const REACTION_BYTES_MAX: usize = 96;
const ATTACHMENT_BYTES_MAX: usize = 1280;

/// A message that is not deleted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Cluster-wide id of the message. It is also the change number of the message, which orders it for sync.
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
    /// Sequence number that `device` gave to the write that sent the message.
    pub seq: u64,
    /// The room event that this message reports, if the message is a notice. The sender of a notice is 0.
    pub notice: Option<Notice>,
    /// The optional parts of the message, such as reactions, as seen by the user for whom the message was read.
    pub details: Details,
}

impl Message {
    /// Makes a plain text message. Its id and number are 0 until it is stored.
    pub fn new(conversation: u64, sender: u64, time_ms: u64, text: &str) -> Message {
        Message { conversation, sender, time_ms, text: text.to_owned(), ..Message::default() }
    }

    /// Returns an upper bound on the bytes that the text, mentions, reactions and attachments take in an encoded reply.
    pub fn content_bytes(&self) -> usize {
        let Details { references, reactions, .. } = &self.details;
        self.text.len()
            + MENTION_BYTES_MAX * references.mentions.len()
            + REACTION_BYTES_MAX * reactions.len()
            + references.files.iter().map(|file| ATTACHMENT_BYTES_MAX + file.description.len()).sum::<usize>()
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

/// The messages, users and files to which a message refers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct References {
    /// Number of the message that this message replies to; 0 if it is not a reply.
    pub reply_to: u64,
    /// Ids of the mentioned users, in ascending order. [`wire::v2::item::MENTION_ALL`] stands for `@all`.
    pub mentions: Vec<u64>,
    /// The files that are attached to the message.
    pub files: Vec<Attachment>,
    /// Whether the message is a forwarded copy of another message.
    pub forwarded: bool,
}

impl References {
    /// Whether the message is neither a reply nor forwarded, and has no mentions and no attachments.
    pub fn is_empty(&self) -> bool {
        *self == References::default()
    }
}

/// The parts of a message that most messages lack, such as references, edits and reactions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The message that this message replies to, its mentions and its attachments.
    pub references: References,
    /// Change number of the latest revision of the message, such as an edit or a reaction; 0 if there was none.
    pub changed: u64,
    /// Time of the latest edit in milliseconds since 1970; 0 if there was none.
    pub edited_ms: u64,
    /// Reactions, in the order in which each emoji was first used.
    pub reactions: Vec<Reaction>,
    /// Whether the message is pinned in its conversation.
    pub pinned: bool,
    /// Number of replies to the message, not counting deleted replies. The first message of a thread counts all of them.
    pub replies: u64,
    /// Number of the first message of its thread, if it replies to a reply; otherwise 0. Apply derives it, so an import
    /// does not carry it.
    #[serde(skip)]
    pub thread: u64,
}

impl Details {
    /// Number of the first message of the thread in which this is a reply; `None` if it is no reply.
    pub fn first_of_thread(&self) -> Option<u64> {
        [self.thread, self.references.reply_to].into_iter().find(|&number| number != 0)
    }
}

/// The reactions to a message that have the same emoji.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reaction {
    /// The emoji in its fully qualified form (Unicode Technical Standard #51).
    pub emoji: String,
    /// Number of users who have reacted with this emoji, at least 1.
    pub count: u64,
    /// Whether the user for whom the message was read has reacted with this emoji.
    pub own: bool,
}
