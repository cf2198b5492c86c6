//! Replies of the legacy dialect, each with its keys in the original order.
//!
//! Texts and lists are generic. A server writes from slices, from iterators ([`Items`]) and from anything that can be
//! displayed ([`Shown`]). A client reads `&str`, and a list type of its choice such as `Vec` or `heapless::Vec`.
//!
//! A refusal is an [`Outcome`], whatever the action. It also decodes as the reply to that action, with `success` false
//! and an `error_message`. So a client can always decode the type that belongs to its request. A repeated key is an
//! error in replies, unlike in requests.

use core::fmt::{self, Display};

use serde::{Deserialize, Serialize, Serializer};

/// Writes the items of an iterator as a list, without collecting them first.
#[derive(Debug, Clone, Copy)]
pub struct Items<I>(pub I);

impl<I: Iterator<Item: Serialize> + Clone> Serialize for Items<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.clone())
    }
}

/// Writes the displayed form of a value as text, without making a string first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Shown<T>(pub T);

impl<T: Display> Serialize for Shown<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

/// Result of a handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// The client may send requests.
    Connected,
    /// The connection is closed after this reply.
    Error,
}

/// Answers the handshake. A connection beyond the server's connection limit gets this reply immediately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HelloReply<T> {
    /// Result of the handshake.
    pub status: Status,
    /// The text [`Welcome`](super::text::Welcome), or the reason for a refusal.
    pub message: T,
}

/// Answers requests that ask for no data, and every request that is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome<T> {
    /// Whether the request was executed.
    pub success: bool,
    /// Reason for a refusal; empty after a success.
    pub error_message: T,
}

impl Outcome<&'static str> {
    /// Makes the reply for a request that was executed.
    #[must_use]
    pub const fn done() -> Self {
        Self { success: true, error_message: "" }
    }
}

impl<T> Outcome<T> {
    /// Makes the reply for a request that was refused.
    #[must_use]
    pub const fn refused(error_message: T) -> Self {
        Self { success: false, error_message }
    }
}

/// Answers `login` with the data of the account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginReply<T> {
    /// Whether the name and the password are right.
    pub success: bool,
    /// Reason for a refusal; empty after a success.
    pub error_message: T,
    /// Id of the account. SAMIRA/1 carries 32 bits of it at most.
    #[serde(default)]
    pub user_id: i64,
    /// Name that others see.
    #[serde(default)]
    pub nickname: T,
    /// Maximum number of unread messages that one request delivers.
    #[serde(default)]
    pub view_limit: i64,
    /// Whether no quorum answered, so that the session can only read.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stale: bool,
}

/// Answers `get_chats`. `L` is a list of [`Chat`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChatsReply<L, T> {
    /// Whether the reply has a list.
    pub success: bool,
    /// Conversations, the one with the newest message first.
    #[serde(default)]
    pub chats: L,
    /// Reason why there is no list; empty if there is one.
    pub error_message: T,
    /// Whether no quorum answered, so that the list may be old.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stale: bool,
}

/// One conversation in the list of a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chat<T> {
    /// Text id of the conversation. It looks like two names, but clients must not take it apart.
    pub chat_id: T,
    /// User name of the other member.
    pub other_user: T,
    /// Messages of the other member above the user's read receipt.
    pub unread_count: i64,
}

/// Answers `get_all_users` and `get_users_to_display`. `L` is a list of texts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsersReply<L, T> {
    /// Whether the reply has a list.
    pub success: bool,
    /// User names of the people found.
    #[serde(default)]
    pub users: L,
    /// Reason why there is no list; empty if there is one.
    pub error_message: T,
    /// Whether no quorum answered, so that the list may be old.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stale: bool,
}

/// Answers `get_user_message_limit`. The original system never puts a `success` key into this reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitReply<M, T> {
    /// View limit as text, because clients put it into a text field.
    #[serde(default)]
    pub message_limit: M,
    /// Reason why there is no limit; empty if there is one.
    pub error_message: T,
    /// Whether no quorum answered, so that the limit may be old.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stale: bool,
}

/// Answers `start_chat` with the id of the conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartChatReply<T> {
    /// Whether the conversation exists now.
    pub success: bool,
    /// Text id of the conversation.
    #[serde(default)]
    pub chat_id: T,
    /// Reason for a refusal; empty after a success.
    pub error_message: T,
}

/// Answers `get_messages`. `L` is a list of [`ListedMessage`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessagesReply<L, T> {
    /// Whether the reply has a list. Only [`MessagesReply::invalid_payload`] leaves the key out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub success: Option<bool>,
    /// Messages, the oldest first.
    #[serde(default)]
    pub messages: L,
    /// Reason why there is no list; empty if there is one.
    pub error_message: T,
    /// Whether no quorum answered. The list may then be old, and nothing was marked as read.
    #[serde(default, skip_serializing_if = "is_false")]
    pub stale: bool,
}

impl<M> MessagesReply<[M; 0], &'static str> {
    /// Answers a request that lacks a key.
    #[must_use]
    pub const fn invalid_payload() -> Self {
        Self { success: None, messages: [], error_message: super::text::INVALID_PAYLOAD, stale: false }
    }
}

/// One message of a list. A [`Placeholder`] reads as one too, with only a sender and a text. The `Debug` form leaves
/// the text out.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedMessage<T> {
    /// Change number of the message; 0 for a placeholder. SAMIRA/1 carries 32 bits of it at most.
    #[serde(default)]
    pub id: i64,
    /// User name of the sender.
    pub sender: T,
    /// User name of the receiver.
    #[serde(default)]
    pub receiver: T,
    /// Text of the message.
    pub content: T,
    /// Time at which the message was stored, in ISO 8601 with microseconds and without a zone.
    #[serde(default)]
    pub timestamp: T,
    /// 1 if the receiver had read the message before this reply, otherwise 0.
    #[serde(default)]
    pub read: u8,
}

/// Keeps the place of a message in a list. The original client looks at these two keys alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placeholder<T> {
    /// Empty text, because nobody has sent this.
    pub sender: T,
    /// Reason why there is no message in this place.
    pub content: T,
}

impl Placeholder<&'static str> {
    /// The message was sent in an earlier reply, and does not fit into this one.
    pub const ELSEWHERE: Self = Self { sender: "", content: "..." };

    /// The message was sent in an earlier reply, and its sender has deleted it since.
    pub const DELETED: Self = Self { sender: "", content: "(deleted)" };

    /// Precedes the last message for which an open page is known to have a place.
    pub const PAGE_FULL: Self = Self {
        sender: "",
        content: "This page is almost full. If nothing new appears after the next message, leave this chat and open it again.",
    };
}

impl<T: fmt::Debug> fmt::Debug for ListedMessage<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("ListedMessage")
            .field("id", &self.id)
            .field("sender", &self.sender)
            .field("receiver", &self.receiver)
            .finish_non_exhaustive()
    }
}

fn is_false(value: &bool) -> bool {
    !value
}
