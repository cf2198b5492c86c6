//! The driver's API: the commands that an application sends, and the events that it receives.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::v2::Request;
use wire::v2::call::{OwnedRelay, OwnedSignal};
pub use wire::v2::item::OwnedDevice as ListedDevice;
pub use wire::v2::reply::OwnedLost as Lost;
use wire::v2::request::Method;
pub use wire::v2::request::OwnedSearch as MessageSearch;
use zeroize::Zeroizing;

use crate::admin::{About, AccountInfo, AuditEntry, Health, Invitation, Page, Policy, Report};
use crate::files::Location;
use crate::model::Draft;
use crate::model::{
    Delta, EncodedRequest, Message, Model, Person, Refusal, Role, RoomSettings, SecurityWarning, SetupFlag, Target,
    Text, Write,
};
use crate::secret::{Secret, hex_sha256};

/// Lowercase hex SHA-256 of a password, as sent on the wire. Redacted in debug output and zeroized on drop.
#[derive(Clone, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde-secrets", derive(Serialize, Deserialize))]
pub struct Password(Zeroizing<String>);

impl Password {
    /// Hashes a password as somebody typed it, after conversion to Unicode normal form C.
    #[must_use]
    pub fn of(typed: &str) -> Self {
        // Keyboards of different systems produce different code points for the same letter.
        let typed = Zeroizing::new(wire::names::nfc(typed));
        Self(Zeroizing::new(hex_sha256(&typed)))
    }

    /// Hashes only a password of the cluster. A directory needs the text itself, and the other methods have codes.
    #[must_use]
    pub fn for_method(method: Method, typed: &str) -> Self {
        if method == Method::Password { Self::of(typed) } else { Self(typed.to_owned().into()) }
    }

    /// The digest as it is sent to a node.
    pub fn wire(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(..)")
    }
}

/// Content of [`Command::SignIn`]. Redacted in debug output.
#[derive(Clone, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde-secrets", derive(Serialize, Deserialize))]
#[expect(missing_docs, reason = "the fields are those of the request `sign_in`")]
pub struct Credentials {
    pub method: Method,
    pub username: String,
    pub password: Password,
    pub verifier: String,
    pub url: String,
    pub name: String,
    pub invitation: String,
    pub otp: String,
    pub secret: String,
    pub remove: bool,
}

impl Credentials {
    /// The first step of a login.
    #[must_use]
    pub fn new(method: Method, username: &str, typed: &str) -> Box<Self> {
        Box::new(Self {
            method,
            username: username.to_owned(),
            password: Password::for_method(method, typed),
            ..Self::default()
        })
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials(..)")
    }
}

/// Request id that accompanies a command and is repeated in the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ticket(pub u64);

/// Command to the driver. Each is answered with one [`Answer`] or one [`Failure`].
///
/// Commands that change the login cannot be serialized, because only the owner of a profile may send them. In a
/// browser every tab may, which the feature `serde-secrets` allows.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// Creates an account and logs in. Answered with [`Answer::Done`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    SignUp {
        /// User name, unique in the cluster.
        username: String,
        /// Name that others see; if it is empty, they see the user name.
        nickname: String,
        /// Password of the new account.
        password: Password,
        /// Code of an invitation, which sign-up may need.
        invitation: Option<Secret>,
    },
    /// Looks up an invitation or a reset link without using it. It needs no login. Answered with [`Answer::Invitation`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    Invitation(Secret),
    /// Asks what the first page shows. It needs no login. Answered with [`Answer::About`].
    About,
    /// Sets a new password with a reset link, which logs all devices out, and logs in. Answered with [`Answer::Done`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    Reset {
        /// Code of the reset link.
        code: Secret,
        /// User name from [`Invitation::person`], for a login if the reply is lost.
        username: String,
        /// New password.
        password: Password,
    },
    /// Logs in with a password. Answered with [`Answer::Done`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    LogIn {
        /// User name of the account.
        username: String,
        /// Password of the account.
        password: Password,
    },
    /// Logs in by any method, or again if this device is logged in. Answered with [`Answer::Done`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    SignIn(Box<Credentials>),
    /// Begins a login at the provider or the enrolment of a second factor. Answered with [`Answer::Challenge`].
    Challenge {
        /// The redirect URI; empty for a second factor.
        url: String,
        /// Whether the provider should ask for the credentials again.
        reauthenticate: bool,
    },
    /// Creates a link that logs another device in. Answered with [`Answer::Challenge`].
    LoginLink,
    /// Logs this device out and deletes everything it holds of the account, the outbox included. Answered with
    /// [`Answer::Done`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    LogOut,
    /// Sends a message. Answered with [`Answer::Stored`] once the cluster has stored it, however long that takes.
    Send {
        /// Recipient of the message.
        to: Target,
        /// Text of the message, at most [`wire::limits::MESSAGE_TEXT_BYTES_MAX`] bytes.
        text: Text,
    },
    /// Cancels a queued or refused message. Answered with [`Answer::Done`], or with [`Failure::TooLate`] if it may have
    /// been sent. An alarm is not sent again in either case.
    Discard {
        /// Key of the message ([`Outgoing::key`](crate::model::Outgoing::key)).
        key: u64,
    },
    /// Takes one file out of a queued or refused message, and discards the message if that was its last. Answered with
    /// [`Answer::Count`] of the remaining files, or like [`Command::Discard`] if that is too late.
    Detach {
        /// Key of the message.
        key: u64,
        /// Key of the file's content.
        content: u64,
    },
    /// Queues a message like [`Command::Write`], and discards the refused or queued one that it repeats. If the new one is
    /// not taken, the old one stays, with the bytes of its attachments. Fails with [`Failure::TooLate`] if the old one has
    /// been sent or discarded.
    Resend {
        /// Key of the refused or queued message.
        key: u64,
        /// The new message.
        write: Write,
    },
    /// Puts another message in the place of a queued one, whose command stays open. Answered with [`Answer::Done`], or with
    /// [`Failure::TooLate`] if the old one is no longer queued.
    Replace {
        /// Key of the queued message.
        key: u64,
        /// The new message.
        write: Write,
    },
    /// Deletes all that this device holds of a room which the user is no longer in, including the draft and unsent
    /// messages. Answered with [`Answer::Done`], or with [`Failure::NotNow`] while a message to it is in flight.
    RemoveRoom {
        /// Id of the room.
        conversation: u64,
    },
    /// Queues any idempotent write in the outbox. Answered once the cluster has applied it: with [`Answer::Count`] if
    /// the reply is `removed`, with [`Answer::Stored`] for a new room, and otherwise with [`Answer::Done`]. The answer to
    /// a write that changes a room waits until the model shows the result.
    Write(Write),
    /// Marks messages as read. The model changes immediately, and the read receipt is sent soon after. Answered with
    /// [`Answer::Done`] immediately.
    MarkRead {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that was read.
        upto: u64,
    },
    /// Sends a typing notification, or drops it while disconnected. Answered with [`Answer::Done`] immediately.
    Typing {
        /// Id of the conversation.
        conversation: u64,
        /// False once the user has stopped typing.
        on: bool,
    },
    /// Sets the users whose presence the nodes report, by id, on this connection and later ones. Ids beyond
    /// [`wire::limits::WATCHED_MAX`] are ignored. Answered with [`Answer::Done`] immediately.
    Watch(Vec<u64>),
    /// Sets the conversation in view, on this connection and later ones. If it is a room, the node reports who types in
    /// it, and its cut texts are fetched. A change also sends the read receipts
    /// of rooms without delay. Answered with [`Answer::Done`] immediately.
    View(Option<u64>),
    /// Saves a draft; an empty text deletes it. Answered with [`Answer::Done`] once it is on disk.
    Draft {
        /// Id of the conversation.
        conversation: u64,
        /// The draft.
        draft: Draft,
    },
    /// Ends the warning about a [`SecurityEvent`](wire::v2::request::SecurityEvent) on this device alone. Answered with
    /// [`Answer::Done`] once that is on disk.
    DismissWarning {
        /// Number of the event.
        event: u64,
        /// Time of the event that the user has seen, in Unix milliseconds. A later one is warned of again.
        time_ms: u64,
    },
    /// Closes the banner about the end of an alarm on this device alone. Answered with [`Answer::Done`] once that is on disk.
    DismissAlarmEnd {
        /// Id of the room.
        room: u64,
        /// Number of the alarm.
        number: u64,
    },
    /// Sets (true) or clears a flag on this device alone. Answered with [`Answer::Done`] once that is on disk.
    SetSetupFlag(SetupFlag, bool),
    /// Folds (true) or unfolds a section of the list on this device alone. Answered with [`Answer::Done`].
    Fold(crate::model::Section, bool),
    /// Fetches the next unread messages from the backlog. Answered with [`Answer::Messages`].
    Next {
        /// Id of the conversation.
        conversation: u64,
    },
    /// Fetches messages below a number, newest first. They come from disk if it holds them without a gap, otherwise
    /// from the node. Answered with [`Answer::Messages`].
    History {
        /// Id of the conversation.
        conversation: u64,
        /// Exclusive upper bound on message numbers; 0 starts at the newest message, even if there is a backlog.
        before: u64,
        /// Maximum number of messages.
        limit: u64,
    },
    /// Fetches the messages of a room above a number from the node, oldest first. Answered with [`Answer::After`].
    After {
        /// Id of the room.
        conversation: u64,
        /// Exclusive lower bound on message numbers.
        after: u64,
    },
    /// Finds or creates the direct conversation with a person. Answered with [`Answer::Opened`].
    OpenConversation {
        /// User name of the person; the user's own name opens the notebook.
        username: String,
    },
    /// Logs another device out. Answered with [`Answer::Done`].
    Revoke {
        /// Id of the device ([`ListedDevice::device`]).
        device: u64,
    },
    /// Changes the password, which logs all devices out. This one then logs in again with the new password, as a new
    /// device. Answered with [`Answer::Done`] after that.
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    ChangePassword {
        /// Current password.
        old: Password,
        /// New password.
        new: Password,
    },
    /// Proves the password again, after a request was refused for lack of a recent one. It holds [`Password::wire`], because
    /// programs that are attached to a profile need it too.
    Reauthenticate(Text),
    /// Deletes the account, or only asks what that would lose. Answered with [`Answer::Lost`].
    #[cfg_attr(not(feature = "serde-secrets"), serde(skip))]
    DeleteAccount {
        /// Password of the account.
        password: Password,
        /// True deletes the account; false only counts.
        confirm: bool,
    },
    /// Skips the reconnect backoff, or syncs if connected. Answered with [`Answer::Done`] immediately.
    ConnectNow,
    /// Sends any read whose result the model does not keep; see [`Command::read`].
    Read(EncodedRequest),
    /// Finds the first message that is not older than a time. It is answered with [`Answer::Messages`], which has none if
    /// all are older.
    Locate {
        /// Id of the conversation.
        conversation: u64,
        /// Time in Unix milliseconds.
        time_ms: u64,
    },
    /// Asks where a file can be downloaded. Answered with [`Answer::Location`].
    Fetch {
        /// Id of the file.
        file: u64,
    },
    /// Sends the signal of a call, or fails at once while disconnected. It is never queued or repeated. Answered with
    /// [`Answer::Excluded`].
    Signal(Box<OwnedSignal>),
}

impl Command {
    /// Sends a read. It is answered with the variant of [`Answer`] for its reply, and repeated after a lost connection.
    #[must_use]
    pub fn read(request: Request<'_>) -> Self {
        Self::Read(EncodedRequest::new(request))
    }

    /// Lists the devices of this account.
    #[must_use]
    pub fn devices() -> Self {
        Self::read(Request::Devices(Default::default()))
    }

    /// Ends a warning on this device.
    #[must_use]
    pub fn dismiss(warning: SecurityWarning) -> Self {
        Self::DismissWarning { event: warning.event.number(), time_ms: warning.time_ms }
    }

    /// The request, if the command is a read.
    #[must_use]
    pub fn as_read(&self) -> Option<Request<'_>> {
        if let Self::Read(request) = self { request.decode() } else { None }
    }

    /// Whether the command logs in when it succeeds.
    #[must_use]
    pub fn is_login(&self) -> bool {
        matches!(self, Self::SignIn(_) | Self::LogIn { .. } | Self::SignUp { .. } | Self::Reset { .. })
    }
}

/// Member of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedMember {
    /// Id and names of the member.
    pub person: Person,
    /// Role of the member.
    pub role: Role,
}

/// Room in the public directory, or in the list for administrators.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedRoom {
    /// Id of the room.
    pub conversation: u64,
    /// Settings and size of the room.
    pub settings: RoomSettings,
    /// The user's own role; [`Role::Out`] if the user may join.
    pub role: Role,
}

/// Result of a command that succeeded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Answer {
    /// The command succeeded and has no result.
    Done,
    /// The cluster has stored the message, or created the room with its first notice.
    Stored {
        /// Id of the conversation; 0 if this device does not know it.
        conversation: u64,
        /// Number of the message in the conversation; 0 if the cluster no longer remembers it.
        number: u64,
    },
    /// Number of messages that were deleted.
    Count(u64),
    /// What is lost with the account.
    Lost(Lost),
    /// Id of the conversation that was found or created.
    Opened(u64),
    /// Messages that were fetched, in the order that the command names. The model holds them too.
    Messages {
        /// Id of the conversation.
        conversation: u64,
        /// Messages of one page, without deleted ones.
        messages: Vec<Message>,
        /// True if more messages follow in the same direction.
        more: bool,
        /// True if no majority of the nodes confirmed the answer, which may be outdated then.
        stale: bool,
    },
    /// Messages of a room that follow a number. The model holds them too.
    After {
        /// All messages up to `upto` that are not deleted, oldest first and with their whole texts.
        messages: Vec<Message>,
        /// Number up to which the answer is complete, and the `after` of the next command.
        upto: u64,
    },
    /// Rooms that a search found.
    Rooms(Page<ListedRoom>),
    /// Members of a room.
    Members {
        /// One page of members, by ascending user id.
        members: Vec<ListedMember>,
        /// Number of all members who pass the filter.
        total: u64,
        /// True if more members follow.
        more: bool,
        /// True if no majority of the nodes confirmed the answer, which may be outdated then.
        stale: bool,
    },
    /// A page of a roll call.
    RollCall(Box<wire::v2::roll_call::OwnedRollCall>),
    /// A page of the list of a room's roll calls.
    RollCalls(wire::v2::roll_call::OwnedRollCalls),
    /// People that a search found.
    People {
        /// One page of matches, in the order of their user names.
        people: Vec<Person>,
        /// Number of all matches; the node counts at most 1000 beyond this page.
        total: u64,
        /// True if no majority of the nodes confirmed the answer, which may be outdated then.
        stale: bool,
    },
    /// Devices of the account, oldest first.
    Devices(Vec<ListedDevice>),
    /// Invitation or reset link that a code belongs to.
    Invitation(Box<Invitation>),
    /// Name of the organisation, and its rules for new accounts.
    About(About),
    /// Bytes of the picture of a person or a room; empty if it was replaced.
    Image(Vec<u8>),
    /// The state of push notifications for this device.
    Push(wire::v2::reply::OwnedPush),
    /// Random values from a node.
    Challenge(Box<wire::v2::reply::OwnedChallenge>),
    /// How the user logs in.
    Security(wire::v2::reply::OwnedSecurity),
    /// Settings of the cluster.
    Policy(Policy),
    /// Accounts that a search found.
    Accounts(Page<AccountInfo>),
    /// Invitations and reset links that can still be used.
    Invitations(Page<Invitation>),
    /// Open reports.
    Reports(Page<Report>),
    /// Rows of the audit log.
    Audit(Page<AuditEntry>),
    /// State of the servers.
    Health(Health),
    /// Where a file can be downloaded.
    Location(Box<Location>),
    /// A part of the result of a search. The messages are not added to the model.
    Found {
        /// Messages with the ids of their conversations, the newest first.
        hits: Vec<(u64, Message)>,
        /// [`MessageSearch::before`] for the next part; 0 if this is the last.
        before: u64,
        /// While the node builds its index, the percentage that is missing; otherwise 0.
        indexing: u64,
        /// True if only the messages on this device were searched, because no node is reachable.
        is_local: bool,
        /// True if no majority confirmed the answer.
        stale: bool,
    },
    /// Ids of the participants in a signal with whom the user must have no connection.
    Excluded(Vec<u64>),
    /// The TURN relay for calls.
    Relay(Box<OwnedRelay>),
}

/// Why a command failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum Failure {
    /// The cluster refused the command.
    #[error("{}", .0.text)]
    Refused(Refusal),
    /// No node can be reached; the text gives the reason.
    #[error("{0}")]
    Offline(String),
    /// Nobody is logged in; the text gives the reason.
    #[error("{0}")]
    LogInNeeded(String),
    /// The connection was lost before the reply, so the outcome is unknown.
    #[error("the connection was lost before the reply; the outcome is unknown")]
    Unknown,
    /// The message may have been sent already, so it cannot be cancelled.
    #[error("it may have been sent and cannot be cancelled; delete it once it is stored")]
    TooLate,
    /// The user cancelled the write while it was in the outbox.
    #[error("it was cancelled")]
    Cancelled,
    /// This device refused the command; the text gives the reason.
    #[error("{0}")]
    NotNow(String),
    /// Backpressure: a queue is full, and the command was dropped. It may be retried later.
    #[error("{0}")]
    Busy(String),
}

/// Event from the driver to the application.
#[derive(Debug, Serialize, Deserialize)]
pub enum Event {
    /// The full model. Sent exactly once, as the first event.
    Model(Box<Model>),
    /// Changes for [`Model::apply_all`], in order. Persistent ones are already on disk.
    Changed(Vec<Delta>),
    /// A write is in the outbox on disk. Its [`Event::Answer`] comes later.
    Queued {
        /// Ticket of the command.
        ticket: Ticket,
        /// Key of the write in [`Model::outbox`], as [`Command::Discard`] takes it.
        key: u64,
    },
    /// Outcome of a command.
    Answer {
        /// Ticket of the command.
        ticket: Ticket,
        /// Result of the command, or the reason why it failed.
        outcome: Result<Answer, Failure>,
    },
    /// The driver has stopped after a storage error, which the text describes.
    Broken(String),
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    fn password_is_zeroized_on_drop() {
        let password = Password::of("secret");
        let (at, digest) = (password.0.as_ptr().addr() as u64, password.0.as_bytes().to_vec());
        let memory = std::fs::File::open("/proc/self/mem").unwrap();
        let mut found = [0; 64];
        memory.read_exact_at(&mut found, at).unwrap();
        assert_eq!(found[..], digest);
        drop(password);
        memory.read_exact_at(&mut found, at).unwrap();
        // The allocator stores its own data in the first bytes of freed memory.
        assert_ne!(found[16..], digest[16..]);
    }

    #[test]
    fn password_is_hashed_and_redacted() {
        let password = Password::of("pässword");
        assert_eq!(password.wire(), "3478267b5612791b40988906b3a7897eb6ab501e04b95ed32f99d0afdf669d9c");
        assert_eq!(format!("{password:?}"), "Password(..)");
        assert_eq!(Password::of("pa\u{308}ssword"), password, "however the letter was typed");
    }
}
