//! People, messages, receipts and records, as the model holds them.

use std::fmt;
use std::ops::Deref;

use serde::{Deserialize, Serialize};
use wire::limits::{ATTACHMENTS_MAX, REACTIONS_MAX};
pub use wire::v2::item::{OwnedNode as Node, OwnedPerson as Person, OwnedReaction as Reaction, OwnedRecord as Record};
pub use wire::v2::room::OwnedNotice as Notice;
use wire::v2::{item, reply};

use super::Attachment;

/// User-written text. Debug output shows only its length, to keep it out of logs and test reports.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Text(pub String);

impl Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Text({} bytes)", self.0.len())
    }
}

/// Account that is logged in on this device.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Account {
    /// User id of the account.
    pub user: u64,
    /// User name, unique in the cluster.
    pub username: String,
    /// Name that others see; never empty.
    pub nickname: String,
    /// Number of unread messages that one request delivers at most.
    pub view_limit: u64,
    /// True for an administrator.
    pub admin: bool,
    /// True from the revocation of this device until the next login; see [`Model::is_revoked`](super::Model::is_revoked).
    pub revoked: bool,
}

impl From<&reply::Account<'_>> for Account {
    fn from(account: &reply::Account<'_>) -> Self {
        Self {
            user: account.user,
            username: account.username.to_owned(),
            nickname: nickname(account.nickname, account.username),
            view_limit: account.view_limit,
            admin: account.admin,
            revoked: false,
        }
    }
}

impl From<&reply::Session<'_>> for Account {
    fn from(session: &reply::Session<'_>) -> Self {
        Self {
            user: session.user,
            username: session.username.to_owned(),
            nickname: nickname(session.nickname, session.username),
            view_limit: session.view_limit,
            admin: session.admin,
            revoked: false,
        }
    }
}

fn nickname(nickname: &str, username: &str) -> String {
    if nickname.is_empty() { username.to_owned() } else { nickname.to_owned() }
}

/// Message of a conversation.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Message {
    /// Number of the message, by which a conversation is ordered.
    pub number: u64,
    /// Change number, unique in the cluster.
    pub id: u64,
    /// User id of the sender; 0 for a notice.
    pub sender: u64,
    /// Time at which the cluster stored the message, in Unix milliseconds.
    pub time_ms: u64,
    /// Text of the message; empty once it is deleted.
    pub text: Text,
    /// True for a tombstone: the message was deleted, its number stays taken, and nothing is shown.
    pub deleted: bool,
    /// Sequence number of the write, on the echo of a message from this device. It is 0 for messages from other
    /// devices, and once the message is in the model.
    pub seq: u64,
    /// The event that this message reports, if it is a notice in a room.
    pub notice: Option<Notice>,
    /// Bytes of the whole text if `text` is only its beginning, and otherwise 0.
    pub length: u64,
    /// Reply, mentions, edit and reactions, which most messages do not have. [`Message::details`] reads them.
    pub details: Option<Box<Details>>,
}

/// What a message refers to beside its text.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct References {
    /// Number of the message that it replies to; 0 for none.
    pub reply_to: u64,
    /// Ids of the users whom it mentions, and [`item::MENTION_ALL`].
    pub mentions: Vec<u64>,
    /// Attachments.
    pub files: Vec<Attachment>,
    /// Whether it is a copy of another message.
    #[serde(default)]
    pub forwarded: bool,
    /// The part that a message in the outbox plays in a forward.
    #[serde(default)]
    pub forwarding: Option<Forwarding>,
}

/// A message in the outbox that belongs to a forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Forwarding {
    /// The cluster copies a message. The text in the outbox is only shown until then.
    Copy {
        /// Id of the conversation that has the original.
        source: u64,
        /// Number of the original.
        number: u64,
    },
    /// A comment, which makes no sense alone. It is sent once the copies are stored, and refused if one of them is.
    Comment {
        /// Number of copies that were queued directly before it.
        copies: u64,
    },
}

/// See [`Message::details`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Details {
    /// Reply, mentions and attachments.
    pub references: References,
    /// Change number of the latest revision; 0 if there was none.
    pub changed: u64,
    /// Time of the latest edit, in Unix milliseconds; 0 if there was none.
    pub edited_ms: u64,
    /// Reactions, in the order in which each emoji was first used.
    pub reactions: Vec<Reaction>,
    /// Whether it is pinned in its conversation.
    #[serde(default)]
    pub pinned: bool,
    /// Number of replies to it that are not deleted. The first message of a thread counts all of them.
    #[serde(default)]
    pub replies: u64,
    /// Whether an import has added it.
    #[serde(default)]
    pub imported: bool,
    /// Number of the first message of its thread, if it replies to a reply. A copy that release 0.2.0 has stored lacks it.
    #[serde(default)]
    pub thread: u64,
}

impl Details {
    /// Number of the first message of the thread in which this is a reply; `None` if it is no reply.
    #[must_use]
    pub fn first_of_thread(&self) -> Option<u64> {
        [self.thread, self.references.reply_to].into_iter().find(|&number| number != 0)
    }

    /// The details as a [`Message`] holds them.
    #[must_use]
    pub fn boxed(self) -> Option<Box<Self>> {
        (self != Self::default()).then(|| Box::new(self))
    }
}

impl Message {
    /// Id of the user who has written the text: the sender, or whoever chose the name or the topic in a notice. Other
    /// notices have none.
    #[must_use]
    pub fn author(&self) -> Option<u64> {
        let Some(notice) = self.notice else { return Some(self.sender) };
        let has_free_text = wire::v2::room::Act::from_number(notice.act)?.has_free_text() && !self.text.is_empty();
        has_free_text.then_some(notice.by)
    }

    /// The local copy of a stored message whose echo will not arrive. It only names its files, whose ids are not known.
    pub(crate) fn from_outbox(number: u64, sender: u64, time_ms: u64, text: &str, references: &References) -> Message {
        let text = Text(references.text_with(text));
        let references = References { files: Vec::new(), forwarding: None, ..references.clone() };
        let details = Details { references, ..Details::default() }.boxed();
        Message { number, sender, time_ms, text, details, ..Message::default() }
    }

    /// Reply, mentions, edit and reactions, as the cluster has reported them.
    #[must_use]
    pub fn details(&self) -> &Details {
        const REFERENCES: References =
            References { reply_to: 0, mentions: Vec::new(), files: Vec::new(), forwarded: false, forwarding: None };
        static NONE: Details = Details {
            references: REFERENCES,
            changed: 0,
            edited_ms: 0,
            reactions: Vec::new(),
            pinned: false,
            replies: 0,
            imported: false,
            thread: 0,
        };
        self.details.as_deref().unwrap_or(&NONE)
    }

    /// Whether the rest of the text has yet to be fetched.
    #[must_use]
    pub fn is_cut(&self) -> bool {
        self.length != 0
    }

    /// Ids of the users whose names are shown with this message.
    pub fn users(&self) -> impl Iterator<Item = u64> {
        let (by, user) = self.notice.map_or((0, 0), |notice| (notice.by, notice.user));
        let mentions = self.details().references.mentions.iter().copied();
        [self.sender, by, user].into_iter().chain(mentions).filter(|&user| user != 0)
    }

    /// What is left of the message once it is deleted.
    pub(crate) fn tombstone(&self) -> Self {
        Self { text: Text::default(), deleted: true, notice: None, length: 0, details: None, ..*self }
    }

    /// Whether this is something that a person wrote, and so neither a tombstone nor a notice.
    pub(super) fn is_written(&self) -> bool {
        !self.deleted && self.notice.is_none()
    }
}

impl From<&item::Message<'_>> for Message {
    fn from(message: &item::Message<'_>) -> Self {
        let files = message.files.iter().take(ATTACHMENTS_MAX).map(Attachment::from).collect();
        let details = Details {
            references: References {
                reply_to: message.reply_to,
                mentions: message.mentions.clone(),
                files,
                forwarded: message.forwarded,
                forwarding: None,
            },
            pinned: message.pinned,
            replies: message.replies,
            imported: message.imported,
            thread: message.thread,
            changed: message.changed,
            edited_ms: message.edited_ms,
            reactions: message.reactions.iter().take(REACTIONS_MAX).map(Reaction::from).collect(),
        };
        Self {
            number: message.number,
            id: message.id,
            sender: message.sender,
            time_ms: message.time_ms,
            text: message.text.into(),
            // Servers refuse empty texts, so an empty one means that the message was deleted.
            deleted: message.text.is_empty() && message.notice.is_none(),
            seq: message.seq,
            notice: message.notice.as_ref().map(Notice::from),
            length: message.length,
            details: details.boxed(),
        }
    }
}

/// One member's delivery and read receipts in a conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Receipts {
    /// Number up to which the member has the messages on a device.
    pub delivered: u64,
    /// Number up to which the member has read the messages.
    pub read: u64,
}

impl Receipts {
    /// Returns the field-wise maximum. A read message also counts as delivered.
    #[must_use]
    pub fn max(self, other: Self) -> Self {
        let read = self.read.max(other.read);
        Self { delivered: self.delivered.max(other.delivered).max(read), read }
    }
}
