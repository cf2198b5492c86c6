//! Data types shared by requests, replies and events.

use core::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::List;
use super::content::{is_default, messages};
use super::file::Attachment;
use super::redact::SafeToLog;
use super::room::{Notice, Room};
use crate::limits::TOKEN_BYTES;
use crate::samira2::table::{Input, Output, Value};
use crate::samira2::tag;

/// Stands for everybody in the conversation (`@all`) among the user ids that a message mentions.
pub const MENTION_ALL: u64 = 0;

/// Whether the `mentions` of a message include `user`, by id or with everybody.
#[must_use]
pub fn is_mentioned(mentions: &[u64], user: u64) -> bool {
    mentions.contains(&user) || mentions.contains(&MENTION_ALL)
}

messages! {
    /// A message in a conversation.
    #[derive(Eq)]
    Message<'a> {
        /// Change number of the message.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation, from 1.
        number: u64,
        /// User id of the sender; 0 for a notice.
        sender: u64,
        /// Time at which the message was stored, in milliseconds since 1970, UTC. `number` gives the order.
        time_ms: u64,
        /// Text of the message; empty after its deletion.
        text: &'a str => private,
        /// Sequence number of the write. Only the device that sent the message receives it.
        seq: u64,
        /// Bytes of the whole text if `text` is only a part of it, and otherwise 0.
        length: u64,
        /// The event that this message reports, if it is a notice in a room. Notices are never unread, and their text
        /// may be empty.
        notice: Option<Notice>,
        /// Number of the message that this one replies to; 0 for none. That message may be deleted or hidden.
        reply_to: u64,
        /// Ids of the users whom the message mentions, ascending, and [`MENTION_ALL`].
        mentions: List<'a, u64>,
        /// Change number of the latest revision; 0 if there was none.
        changed: u64,
        /// Time of the latest edit, in milliseconds since 1970, UTC; 0 if there was none.
        edited_ms: u64,
        /// Reactions, in the order in which each emoji was first used.
        reactions: List<'a, Reaction<'a>>,
        /// Attachments. `text` begins with a [line](super::file::FallbackLine) for each.
        files: List<'a, Attachment<'a>>,
        /// Whether the sender has copied it from another message.
        forwarded: bool,
        /// Whether it is pinned in its conversation.
        pinned: bool,
        /// Number of replies to it that are not deleted. The first message of a thread counts the replies to those too.
        replies: u64,
        /// Whether an import has added it. Bots do not act on such messages.
        imported: bool,
        /// Number of the first message of its thread, if it replies to a reply; otherwise 0.
        thread: u64,
    }

    /// The reactions to a message that have the same emoji.
    #[derive(Copy, Eq)]
    Reaction<'a> as OwnedReaction {
        /// The emoji in its fully qualified form (Unicode Technical Standard #51).
        emoji: &'a str => public,
        /// Number of users who have reacted with it.
        count: u64,
        /// Whether the asking user is one of them.
        own: bool,
    }

    /// A conversation as one of its members sees it.
    Conversation<'a> {
        /// Id of the conversation.
        conversation: u64,
        /// Members of the conversation, the asking user included. A user's notes have one. For a room, only
        /// the asking user is listed.
        members: List<'a, Member<'a>>,
        /// Number of the newest message, deleted or not; 0 if there was none yet.
        last_number: u64,
        /// Number of unread messages. They are from others, above the user's read receipt, and not deleted.
        /// In a room, counting stops at [`crate::limits::ROOM_UNREAD_MAX`].
        unread: u64,
        /// Messages up to this number are gone from the user's own view. In a room this is the user's floor: it also
        /// hides the messages from before the user joined. It never decreases.
        cleared: u64,
        /// Whether there is a backlog: this session got only some unread messages. [`super::Request::Next`] fetches the
        /// rest.
        behind: bool,
        /// Newest message in the user's view that is not deleted, its text cut to a preview. It is missing while the
        /// conversation has a backlog, because an undelivered message is not shown. It is never a notice.
        newest: Option<Message<'a>>,
        /// Whether no majority confirmed the summary. Only the reply `opened` sets it; a list has its own flag.
        stale: bool,
        /// Settings, if the conversation is a room. Missing once the user is out of it.
        room: Option<Room<'a>>,
        /// Number of the user's [`Role`](super::room::Role) in a room, and 0 in a direct conversation.
        role: u64,
        /// Change number of the latest revision; see [`super::Request::Revisions`].
        revised: u64,
        /// Numbers of the unread messages that mention the user, ascending: the first
        /// [`crate::limits::UNREAD_MENTIONS_MAX`] that are not from blocked users.
        mentions: List<'a, u64>,
    }

    /// A user who has an account, or had one.
    #[derive(Copy, Eq)]
    Person<'a> as OwnedPerson then with_nickname {
        /// Id of the user.
        user: u64,
        /// User name, unique among those who have an account.
        username: &'a str => public,
        /// Name that the user chose for display; left out if it is the user name.
        nickname: &'a str => public,
        /// The account was deleted.
        gone: bool,
        /// Whether the account is a bot.
        bot: bool,
        /// Id of the user who has added this webhook; 0 for other accounts. A block of that user applies to it too.
        creator: u64,
        /// Id of the picture; 0 for none.
        picture: u64,
        /// Status line; empty for none.
        status: &'a str => private,
    }

    /// Delivery and read receipts of one member in a conversation.
    #[derive(Copy, Eq)]
    Mark {
        /// Id of the conversation.
        conversation: u64,
        /// Id of the member; 0 in a request, because users can only set their own receipts.
        user: u64,
        /// Messages up to this number are stored on a device; 0 if unspecified.
        delivered: u64,
        /// Messages up to this number were read, and so delivered; 0 if unspecified.
        read: u64,
    }

    /// Deletion of a message.
    #[derive(Copy, Eq)]
    Deleted {
        /// Change number of the deletion.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the deleted message.
        number: u64,
    }

    /// Note that a direct conversation has revisions to fetch with [`super::Request::Revisions`].
    #[derive(Copy, Eq)]
    Revised {
        /// Change number of the latest revision.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
    }

    /// Row of a small table that is synced between the devices of one user (docs/adr/0047).
    #[derive(Copy, Eq)]
    Record<'a> as OwnedRecord {
        /// Name of the table. A client stores the rows of unknown tables too, so that it has them after an upgrade.
        table: &'a str => public,
        /// Key of the row. The table defines its meaning.
        key: u64,
        /// Value of the row; 0 if the row was deleted.
        value: u64,
    }

    /// A device on which a user is logged in.
    #[derive(Copy, Eq)]
    Device<'a> as OwnedDevice {
        /// Id of the device.
        device: u64,
        /// Name that the device gave itself.
        device_name: &'a str => public,
        /// Time of the first login, in milliseconds since 1970, UTC.
        created_ms: u64,
        /// Time of the last use, in milliseconds since 1970, UTC: a login, a resumption, or (to the day) anything else.
        seen_ms: u64,
        /// Whether this device asked for the list.
        own: bool,
    }

    /// A member of the cluster, as another address to connect to.
    #[derive(Copy, Eq)]
    Node<'a> as OwnedNode {
        /// Name that the operator gave the node.
        name: &'a str => public,
        /// Address of the node as it was advertised, `HOST:PORT`.
        address: &'a str => public,
        /// Whether the node is the leader.
        leader: bool,
    }
}

#[cfg(feature = "alloc")]
impl OwnedPerson {
    /// Fills in the nickname, so that of a twin is never empty.
    fn with_nickname(mut self) -> Self {
        if self.nickname.is_empty() {
            self.nickname.clone_from(&self.username);
        }
        self
    }

    /// Whether this is the account of a webhook (wire.md, section 28).
    #[cfg(feature = "names")]
    #[must_use]
    pub fn is_webhook(&self) -> bool {
        self.bot && self.username.starts_with(crate::names::WEBHOOK_PREFIX)
    }

    /// Name to show. It ends in "(deleted)" for a deleted account, and otherwise in "(bot)" for a bot.
    #[must_use]
    pub fn shown(&self) -> alloc::string::String {
        alloc::format!("{}{}", self.nickname, self.suffix())
    }

    /// What follows the name wherever it is shown: " (deleted)", " (bot)" or nothing.
    #[must_use]
    pub fn suffix(&self) -> &'static str {
        match self {
            Self { gone: true, .. } => " (deleted)",
            Self { bot: true, .. } => " (bot)",
            Self { .. } => "",
        }
    }
}

/// Member of a conversation, with delivery and read receipts.
#[derive(Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(feature = "alloc", derive(Deserialize))]
#[serde(default)]
pub struct Member<'a> {
    /// Names and user id of the member.
    #[serde(borrow)]
    pub person: Person<'a>,
    /// Messages up to this number are on a device of the member.
    #[serde(skip_serializing_if = "is_default")]
    pub delivered: u64,
    /// The member has read the messages up to this number.
    #[serde(skip_serializing_if = "is_default")]
    pub read: u64,
    /// Number of the member's [`Role`](super::room::Role), in the reply to `members`.
    #[serde(skip_serializing_if = "is_default")]
    pub role: u64,
}

crate::fields! { Member<'a> { person always, delivered, read, role, } }
crate::redacted_debug! { Member<'a> { person, delivered, read, role, } }

/// Secret with which a device resumes without a password. Not even the debug output shows it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Token(pub [u8; TOKEN_BYTES]);

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}

impl SafeToLog for Token {}

/// A token has no default, so only one that may be missing is a field.
impl Value<'_> for Option<Token> {
    fn read(&mut self, input: &mut Input<'_>) {
        if !input.null() {
            *self = input.bytes().copied().map(Token);
        }
    }

    fn write(&self, out: &mut impl Output) {
        let Some(Token(bytes)) = self else { return out.byte(tag::NULL) };
        out.byte(tag::BYTES);
        out.varint(TOKEN_BYTES as u64);
        out.bytes(bytes);
    }

    fn is_left_out(&self) -> bool {
        self.is_none()
    }
}

/// Writes bytes in SAMIRA/2, and lowercase hexadecimal text in JSON/2.
impl Serialize for Token {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_bytes(&self.0);
        }
        let mut hex = [0; 2 * TOKEN_BYTES];
        for (digits, byte) in hex.as_chunks_mut::<2>().0.iter_mut().zip(self.0) {
            digits[0] = HEX[usize::from(byte >> 4)];
            digits[1] = HEX[usize::from(byte & 15)];
        }
        serializer.serialize_str(core::str::from_utf8(&hex).map_err(serde::ser::Error::custom)?)
    }
}

const HEX: &[u8; 16] = b"0123456789abcdef";

impl<'de> Deserialize<'de> for Token {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            deserializer.deserialize_str(TokenVisitor)
        } else {
            deserializer.deserialize_bytes(TokenVisitor)
        }
    }
}

struct TokenVisitor;

impl Visitor<'_> for TokenVisitor {
    type Value = Token;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a token of {TOKEN_BYTES} bytes")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Token, E> {
        bytes.try_into().map(Token).map_err(|_| E::invalid_length(bytes.len(), &self))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Token, E> {
        let digits = text.as_bytes();
        if digits.len() != 2 * TOKEN_BYTES {
            return Err(E::invalid_length(digits.len(), &self));
        }
        let mut token = [0; TOKEN_BYTES];
        for (byte, pair) in token.iter_mut().zip(digits.as_chunks::<2>().0) {
            let value = |digit: u8| HEX.iter().position(|&known| known == digit).map(|value| value as u8);
            let (Some(high), Some(low)) = (value(pair[0]), value(pair[1])) else {
                return Err(E::invalid_value(de::Unexpected::Str(text), &self));
            };
            *byte = high << 4 | low;
        }
        Ok(Token(token))
    }
}
