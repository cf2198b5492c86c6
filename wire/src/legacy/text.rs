//! Every status and error text that a legacy client may receive.
//!
//! The texts of the original system are kept verbatim. Clients show them, and the original desktop client returns to
//! its first page when it reads [`PeerGone::MARK`]. The others are for cases in which the original closed the
//! connection or failed, and for rules that it did not have.

use core::fmt::{self, Display};

use crate::error::DecodeError;

/// Declares constants, and [`ALL`] of them, so that the goldens cover each.
macro_rules! texts {
    ($($(#[$doc:meta])* $name:ident = $text:literal;)*) => {
        $($(#[$doc])* pub const $name: &str = $text;)*

        /// Every fixed text with the name of its constant.
        pub const ALL: &[(&str, &str)] = &[$((stringify!($name), $name)),*];
    };
}

texts! {
    // ---- sentences of the original system ----

    /// Answers a `signup` with an empty value.
    ALL_FIELDS_REQUIRED = "All fields are required.";

    /// Answers a `signup` with a name that is taken.
    USERNAME_TAKEN = "Username already taken.";

    /// Answers a `login` without a name or without a password.
    CREDENTIALS_REQUIRED = "Username and password are required.";

    /// Answers a `login` with an unknown name or a wrong password. It does not reveal which of the two is wrong.
    CREDENTIALS_INVALID = "Invalid username or password.";

    /// Answers a `get_messages` that lacks a key.
    INVALID_PAYLOAD = "Invalid payload.";

    /// Answers a `send_chat_message` that lacks a value.
    MISSING_FIELDS = "Missing required fields.";

    /// Answers a message without a known action.
    INVALID_ACTION = "Invalid action";

    /// Answers a connection beyond the server's connection limit.
    AT_CAPACITY = "Server at maximum capacity";

    // ---- sentences that the original system does not have ----

    /// Answers a handshake without a usable `client_id`.
    CLIENT_ID_REQUIRED = "A client_id is required.";

    /// Answers every action but `signup` and `login` while nobody is logged in on the connection.
    LOG_IN_FIRST = "Please log in first.";

    /// Answers a legacy gRPC call for one user from a client that is logged in as another. It does not name that other
    /// user, because several people may share the client's address.
    NOT_ONESELF = "This can only be done for oneself: log in under this name first.";

    /// Answers `DeleteUser` over gRPC if the client has not logged in during the last minutes.
    DELETE_AFTER_LOGIN = "To delete your account, please log in again first.";

    /// Answers every action of an account that another connection has deleted.
    ACCOUNT_GONE = "This account has been deleted.";

    /// Answers the next action after a session was ended, by a new password or in the list of devices.
    LOGGED_OUT = "You were logged out, from another device or by a new password. Please log in again.";

    /// Answers a `signup` where the operator allows none.
    SIGNUP_CLOSED = "This server takes no new accounts.";

    /// Answers a `signup` whose password is not the hash that clients send.
    PASSWORD_NOT_HASHED = "A password is sent as 64 lowercase hexadecimal digits, its SHA-256, and never in clear.";

    /// Answers a `signup` or `login` with a password over its bound.
    PASSWORD_TOO_LONG = "The password is too long.";

    /// Answers a request about a conversation that the user is not in.
    NO_SUCH_CHAT = "You are not part of such a chat.";

    /// Answers a `delete_messages` that includes a message of somebody else. Nothing was deleted.
    NOT_YOUR_MESSAGE = "You can only delete messages that you have sent.";

    /// Answers a `delete_messages` with an index that could mean two messages. Such an index is below a message deleted
    /// a moment ago, or on a page that has been full once. Nothing was deleted.
    PLACE_AMBIGUOUS = "Nothing was deleted, for it is not certain which message is meant. Please try again in a moment; if that does not help, leave this chat and open it again.";

    /// Answers a `delete_messages` with a negative index.
    INDEX_NEGATIVE = "Message indices count from 0.";

    /// Answers every `delete_chats`, because a conversation cannot be deleted.
    DELETE_CHATS = "A chat belongs to both sides and cannot be deleted. Delete your own messages in it instead.";

    /// Answers a `save_settings` or `update_view_limit` with a number outside of the bounds.
    LIMIT_OUT_OF_RANGE = "The message limit must be a whole number from 1 to 100000.";

    /// Answers a message whose text is over its bound.
    MESSAGE_TOO_LONG = "The message is longer than 65536 bytes.";

    /// Answers a message with a control character in its text. White space alone is answered with [`MISSING_FIELDS`].
    MESSAGE_CONTROL = "The message contains a control character; only line breaks and tabs are allowed.";

    /// Answers a search pattern over its bound.
    PATTERN_TOO_LONG = "The search pattern is too long.";

    /// Answers a request while the server is overloaded. The request had no effect.
    BUSY = "The server is busy and has done nothing. Please try again in a moment.";

    /// Answers a write that needs disk space while a server's disk is nearly full.
    DISK_FULL = "Nothing was stored: the servers' disk is nearly full. Please ask who runs them.";

    /// Answers a message from a user who has reached the storage quota.
    QUOTA_REACHED = "Nothing was stored: your messages take all the room of one account. Please delete some of them first.";

    /// Answers a write in a session that began without a quorum, while there still is none.
    READ_ONLY = "Nothing was stored: too few servers of the cluster can be reached. Until they can, you can only read.";

    /// Answers a request about a name or conversation that the server does not know. Without a quorum the server may
    /// have missed it.
    UNCONFIRMED = "Too few servers of the cluster can be reached to know this. Please try again in a moment.";

    /// Answers a write that a stopping server does not accept any more.
    STOPPING = "The server is stopping. Please connect again.";

    /// Answers a read when the server's own database fails.
    READ_FAILED = "The server cannot read its data.";

    /// Answers a write that the rules refuse for a reason that no legacy client can cause.
    REFUSED = "The server refuses this request.";

    /// Refuses an unencrypted connection from another machine.
    PLAINTEXT_REMOTE = "Unencrypted connections from other machines are refused; connect with TLS, or start the node with --plaintext any";

    /// Refuses any unencrypted connection.
    PLAINTEXT_OFF = "Unencrypted connections are refused; connect with TLS, or start the node with --plaintext any";
}

/// Answers a successful handshake, in the words of the original system.
#[derive(Debug, Clone, Copy)]
pub struct Welcome<'a>(
    /// Name that the client gave itself.
    pub &'a str,
);

impl Display for Welcome<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Successfully connected as {}", self.0)
    }
}

/// Answers a message to a deleted account, in the words of the original system.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Cannot send message. User '{}' {}.", .0, Self::MARK)]
pub struct PeerGone<'a>(
    /// User name of the receiver.
    pub &'a str,
);

impl PeerGone<'_> {
    /// Part of the sentence by which clients recognise it.
    pub const MARK: &'static str = "has deleted their account";
}

/// Answers a request in the name of another user. The original system does not have this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("You are logged in as '{0}'; this can only be done for oneself.")]
pub struct NotYou<'a>(
    /// Name of the user who is logged in.
    pub &'a str,
);

/// Answers a `signup` or `start_chat` with a name that breaks the rules. The original system does not have this
/// sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("This {which} {reason}.")]
pub struct NameRefused<R> {
    /// Kind of the name, `user name` or `nickname`.
    pub which: &'static str,
    /// What is wrong with the name, worded as the end of a sentence.
    pub reason: R,
}

/// Answers a `login` with the right password and another spelling of the user name. The original system does not have
/// this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Your user name is spelled {0}. Please log in with exactly this spelling.")]
pub struct ExactSpelling<'a>(
    /// User name of the account.
    pub &'a str,
);

/// Answers a `login` after too many wrong passwords, without checking this one. The original system does not have this
/// sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Too many wrong passwords. Please try again in {} second{}.", .0, if *.0 == 1 { "" } else { "s" })]
pub struct TooManyFailedLogins(
    /// Seconds until a password is checked again.
    pub u64,
);

/// Answers a write that is certainly not stored. The original system does not have this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Nothing was stored: {0}.")]
pub struct NotStored<'a>(
    /// Reason, such as a missing quorum.
    pub &'a str,
);

/// Answers a write that may or may not be stored. The original system does not have this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("This may or may not have been stored, look before you try again: {0}.")]
pub struct OutcomeUnknown<'a>(
    /// Reason, such as a missing quorum.
    pub &'a str,
);

/// Answers a request with a value of the wrong type; see [`Request::wrong_key`](super::Request::wrong_key). The
/// original system does not have this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Invalid value for '{0}'.")]
pub struct WrongKey<'a>(
    /// Name of the key.
    pub &'a str,
);

/// Answers bytes that are no message. The connection is then closed. The original system does not have this sentence.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("Malformed message: {0}.")]
pub struct Malformed(
    /// The decoding error.
    pub DecodeError,
);

#[cfg(all(test, feature = "std"))]
mod tests {
    use std::string::ToString as _;

    use super::*;
    use crate::limits::{LEGACY_REPLY_BYTES_MAX, MESSAGE_TEXT_BYTES_MAX, VIEW_LIMIT_MAX};

    #[test]
    fn texts_quote_the_actual_limits() {
        assert!(LIMIT_OUT_OF_RANGE.contains(&VIEW_LIMIT_MAX.to_string()));
        assert!(MESSAGE_TOO_LONG.contains(&MESSAGE_TEXT_BYTES_MAX.to_string()));
    }

    #[test]
    fn reply_texts_are_single_line_and_unique() {
        for (index, (name, text)) in ALL.iter().enumerate() {
            assert!(!text.is_empty() && text.len() < LEGACY_REPLY_BYTES_MAX / 8, "{name}");
            assert!(!text.contains(char::is_control), "{name}");
            assert!(ALL[..index].iter().all(|(_, other)| other != text), "{name} says the same as another");
        }
    }
}
