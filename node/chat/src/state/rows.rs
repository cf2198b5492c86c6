//! The rows that the rules read.

use serde::{Deserialize, Serialize};
use wire::replication::command::{CaStage, Outcome};

use crate::admin::Flags;

/// The parts of an account that the rules need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// Name of the account. A deleted account keeps it.
    pub name: String,
    /// Whether the account exists. False once it was deleted.
    pub live: bool,
    /// Number of unread messages that one request of a legacy client returns.
    pub view_limit: u32,
    /// What administrators have decided about the account.
    pub flags: Flags,
}

/// Somebody who has, or had, an account, as others see them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// Id of the account.
    pub user: u64,
    /// User name. A deleted account keeps it, unless it was deleted with its messages.
    pub username: String,
    /// Nickname that the person has chosen.
    pub nickname: String,
    /// Whether the account exists.
    pub live: bool,
    /// Whether the account is a bot.
    pub bot: bool,
    /// Id of the user who has added this webhook; 0 for other accounts.
    pub creator: u64,
    /// Id of the picture; 0 for none.
    pub picture: u64,
    /// Status line; empty for none.
    pub status: String,
}

/// Keys that the state stores beside a user name. The proposing node computes them, because the Unicode tables differ
/// between builds. Each has at most [`wire::limits::NAME_KEY_BYTES_MAX`] bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameKeys<'a> {
    /// Lookup key of the name.
    pub fold: &'a str,
    /// Confusable skeleton of the name, which is the same for names that look alike.
    pub skeleton: &'a str,
    /// Text that searches compare.
    pub search: &'a str,
}

/// The parts of a conversation that the rules need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversation {
    /// Text id of the conversation for legacy clients.
    pub legacy_id: String,
    /// User ids of the members, ascending. A notebook has one, a direct conversation two.
    pub members: Vec<u64>,
}

/// Location and time of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MessageLocation {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message in the conversation.
    pub number: u64,
    /// User id of the sender.
    pub sender: u64,
    /// Time at which it was stored, in milliseconds since 1970, in cluster time.
    pub time_ms: u64,
}

/// A member's delivery and read receipts in a conversation, and how far their view is cleared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MemberReceipts {
    /// Messages up to this number are on a device of the member.
    pub delivered: u64,
    /// Messages up to this number were read.
    pub read: u64,
    /// Messages up to this number are gone from the member's own view.
    pub cleared: u64,
}

/// A device on which somebody is, or was, logged in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Device {
    /// User id of the owner.
    pub user: u64,
    /// Whether somebody is logged in on the device. False for good after the logout.
    pub live: bool,
    /// Whether the device represents the legacy clients at one address. Such a device has no tokens.
    pub legacy: bool,
    /// Whether the device is a [board](crate::features::admin::boards).
    pub board: bool,
    /// Time of the last recorded use, in milliseconds since 1970.
    pub seen_ms: u64,
    /// When the password was last entered on it, in milliseconds since 1970.
    pub password_ms: u64,
}

/// Reason for the logout of a device. A connected device receives it; the state does not store it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Revocation {
    /// The user requested it, on this device or another one.
    Asked,
    /// The password was changed.
    PasswordChanged,
    /// The account was deleted.
    AccountDeleted,
    /// The user had too many devices, and this one was the least recently used.
    Evicted,
    /// A retired token of the device was reused.
    TokenReused,
    /// Nobody had used the device for a long time.
    Unused,
    /// An operator logged out all devices.
    Operator,
    /// The account was suspended.
    Suspended,
    /// The password was set with a reset link.
    PasswordReset,
    /// The token of a bot was replaced or revoked.
    BotTokenChanged,
    /// The account was linked to a directory or provider, or unlinked.
    MethodChanged,
    /// A second factor was enrolled on another device.
    FactorEnrolled,
    /// An administrator or operator removed the second factor.
    FactorReset,
    /// The last login at the provider is too long ago.
    Expired,
}

impl Revocation {
    /// Whether a person has withdrawn the device's access, so that it should erase its copy of the history.
    ///
    /// The other reasons also arise by accident, and the device may hold the only copy: after a restore, a valid token
    /// looks reused.
    #[must_use]
    pub fn is_deliberate(self) -> bool {
        match self {
            Self::Asked
            | Self::PasswordChanged
            | Self::AccountDeleted
            | Self::Operator
            | Self::Suspended
            | Self::PasswordReset
            | Self::MethodChanged
            | Self::FactorEnrolled
            | Self::FactorReset
            | Self::BotTokenChanged => true,
            Self::Expired | Self::Evicted | Self::TokenReused | Self::Unused => false,
        }
    }
}

/// Role of a device's token. The documentation of [`crate::features::devices`] explains the roles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum TokenRole {
    /// The newest token that was used.
    Current,
    /// An unused successor of the current token. The reply with it may be under way, or lost.
    Pending,
    /// A token that is no longer valid. Its reuse means that two parties hold the device's tokens.
    Retired,
    /// Not a token, but the incarnation of the client process that received the newest token.
    Incarnation,
    /// Not a token, but the digest of the prefix that the device's tokens share.
    Family,
    /// The family after a restore, until the device resumes. Its token may be a successor that was lost from the state.
    RestoredFamily,
}

/// A token of a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Token {
    /// SHA-256 of the token.
    pub hash: [u8; 32],
    /// Role of the token.
    pub role: TokenRole,
    /// Order among the device's tokens. Each token that takes a role gets a higher rank than all before.
    pub rank: u64,
}

/// Position of a writer in its sequence of commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    /// Newest epoch of the writer.
    pub epoch: u64,
    /// Last sequence number of that epoch that was applied, 0 before the first.
    pub last_seq: u64,
}

/// Outcomes of consecutive sequence numbers, cached to answer retries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptRun {
    /// Sequence number of the first outcome.
    pub first_seq: u64,
    /// Outcomes from `first_seq` on, one per sequence number.
    pub outcomes: Vec<Outcome>,
}

/// A one-time join code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JoinCode {
    /// End of validity in milliseconds since 1970, UTC.
    pub expires_ms: u64,
    /// Id of the node that has used the code, if any.
    pub used_by: Option<u64>,
}

/// A certificate authority of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownCa {
    /// Certificate of the CA, DER.
    pub certificate: Vec<u8>,
    /// Stage of the CA in a rotation.
    pub stage: CaStage,
}

/// A node that was removed from the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemovedNode {
    /// Name of the node.
    pub name: String,
    /// Name of the server on which an operator requested the removal.
    pub by: String,
    /// Time of the removal in milliseconds since 1970, UTC.
    pub time_ms: u64,
}

/// Ids of the next new rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct NextIds {
    /// Id of the next account.
    pub user: u64,
    /// Id of the next conversation.
    pub conversation: u64,
    /// Id of the next message, counted over the whole cluster. Every other change that a user may see takes its number
    /// from here, too.
    pub message: u64,
}
