//! Commands that log entries apply to the replicated state machine, and their outcomes.
//!
//! Applying a command is deterministic. The leader assigns the timestamp, and password hashes and secrets are generated
//! before the command is proposed.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Newest cluster version that this build can apply. An entry with a higher version stops the node, which could
/// otherwise diverge.
///
/// * Version 2 added [`Command::RemoveNode`].
/// * Version 3 added devices, delivery receipts, cleared views and nicknames. It assigns a change number to every
///   user-visible change.
/// * Version 4 added [`Command::BindAddress`].
/// * Version 5 prunes the devices that were logged out longest ago.
/// * Version 6 added name keys ([`Command::Register`]), and temporarily reserves the name of a deleted account. It
///   added messages addressed to an account ([`Command::SendToAccount`]), and detects delayed resume requests
///   ([`Command::ResumeWithIncarnation`]).
/// * Version 7 records node keys ([`Command::SetNodeKey`]).
/// * Version 8 refuses a session's writes once its device is logged out ([`Command::AsDevice`]), and writes authorized
///   by a password once that has changed ([`Command::WithPassword`]). It gives legacy clients a device
///   ([`Command::LoginLegacy`]), and expires unused devices ([`Command::ExpireDevices`]).
/// * Version 9 skips numbers that a lost history may have used ([`Command::SkipNumbers`]), and added CA rotation
///   ([`Command::SetCaStage`]).
/// * Version 10 added message retention ([`Command::ExpireMessages`]).
/// * Version 11 lets [`Command::BindAddress`] revoke a binding.
/// * Version 12 refuses a different write under a sequence number that its device has used ([`Refusal::NumberTaken`]).
/// * Version 13 finds an account by any name that collides with its own ([`Addressee::Typed`]), and changes which names
///   collide. It detects the reuse of a token of any age ([`Command::ResumeInFamily`]), and can log out all devices
///   ([`Command::LogOutAll`]). The end of a CA rotation deletes every join code, and the keys that belong to no member.
pub const CLUSTER_VERSION: u16 = 13;

/// First cluster version at which a name finds the account with which it collides.
pub const VERSION_NAME_COLLISIONS: u16 = 13;

/// First cluster version with token families, and with the commands that lock out an attacker who stole a node's disk.
pub const VERSION_TOKEN_FAMILIES: u16 = 13;

/// First cluster version at which a device's retried write is compared with the one that was applied.
pub const VERSION_RETRY_CHECK: u16 = 12;

/// First cluster version at which an address binding can be revoked before it expires.
pub const VERSION_UNBIND_ADDRESS: u16 = 11;

/// First cluster version with message retention.
pub const VERSION_RETENTION: u16 = 10;

/// First cluster version at which a restored state skips numbers.
pub const VERSION_SKIP_NUMBERS: u16 = 9;

/// First cluster version at which every session has a device, and its writes fail once that device is logged out.
pub const VERSION_SESSION_DEVICES: u16 = 8;

/// First cluster version with CA rotation.
pub const VERSION_CA_ROTATION: u16 = 9;

/// First cluster version at which the state records each node's key.
pub const VERSION_NODE_KEYS: u16 = 7;

/// First cluster version at which names carry their keys, and messages can be sent to an account.
pub const VERSION_NAME_KEYS: u16 = 6;

/// First cluster version at which logged-out devices are eventually pruned from the state.
pub const VERSION_DEVICE_PRUNING: u16 = 5;

/// First cluster version with change numbers. Entries of lower versions keep their old rules, so replaying an old log
/// produces the same state as applying it at the time.
pub const VERSION_CHANGE_NUMBERS: u16 = 3;

/// Content of one log entry: the runs of several writers, applied in order under one timestamp.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch<'a> {
    /// Cluster version under which the batch is applied, see [`CLUSTER_VERSION`].
    pub cluster_version: u16,
    /// Time at which the leader proposed the batch, in milliseconds since 1970, UTC. It is for display and expiry only.
    pub time_ms: u64,
    /// Runs in the order in which they are applied.
    #[serde(borrow)]
    pub runs: Vec<Run<'a>>,
}

/// Source of writes: a device or a node, in one of its epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Writer {
    /// Id of the device. For clients without sequence numbers, it is the id of the node that writes for them.
    pub device: u64,
    /// Incremented whenever the writer loses track of its sequence numbers. A node does so at each start, and after it
    /// abandons a write. A higher epoch restarts at sequence number 1, and a lower one is refused.
    pub epoch: u64,
}

/// Consecutive writes of one writer. Sequence numbers have no gaps, and the first of an epoch is 1.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run<'a> {
    /// Writer of all commands in the run.
    pub writer: Writer,
    /// Sequence number of the first command.
    pub first_seq: u64,
    /// Number of commands, at most [`crate::limits::RUN_COMMANDS_MAX`].
    pub count: u32,
    /// Commands in postcard, one after another. Forwarding and batching never decode them.
    #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
    pub commands: &'a [u8],
}

/// One write to the replicated state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command<'a> {
    /// Creates an account, at cluster versions without name keys.
    Signup {
        /// User name, unique with exact case. It is checked before the command is proposed.
        username: &'a str,
        /// Name that others see.
        nickname: &'a str,
        /// Password hash: Argon2id in PHC text form.
        password_hash: &'a str,
    },
    /// Deletes an account. Its messages stay, and its name is reserved for [`crate::limits::NAME_RESERVATION_MS`].
    DeleteAccount {
        /// Id of the account.
        user: u64,
    },
    /// Sets how many unread messages one request delivers.
    SetViewLimit {
        /// Id of the user.
        user: u64,
        /// New limit, from 1.
        limit: u32,
    },
    /// Creates the direct conversation of two people, unless it exists.
    OpenConversation {
        /// Id of the asking user.
        user: u64,
        /// User name of the other member. The user's own name selects their notes.
        other: &'a str,
    },
    /// Stores a message in a conversation.
    Send {
        /// Id of the sender.
        user: u64,
        /// Conversation of the message.
        chat: Chat<'a>,
        /// Text, at most [`crate::limits::MESSAGE_TEXT_BYTES_MAX`] bytes. It is checked before the command is proposed.
        text: &'a str,
    },
    /// Deletes messages of the user, either all of them or none.
    DeleteMessages {
        /// Id of the user, who must be the sender of each message.
        user: u64,
        /// Conversation of the messages.
        chat: Chat<'a>,
        /// Numbers of the messages in the conversation.
        numbers: Vec<u64>,
    },
    /// Advances the read receipt. A value below the stored one changes nothing.
    MarkRead {
        /// Id of the user.
        user: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message read.
        upto: u64,
    },
    /// Registers a one-time join code.
    AddJoinCode {
        /// SHA-256 of the code's secret.
        hash: [u8; 32],
        /// End of validity, in milliseconds since 1970, UTC. It is compared with the time of the entry that consumes
        /// the code.
        expires_ms: u64,
    },
    /// Consumes a one-time join code.
    ConsumeJoinCode {
        /// SHA-256 of the code's secret.
        hash: [u8; 32],
        /// Id of the node that joins with the code. The same node may consume the code again after a lost answer.
        node: u64,
    },
    /// Permanently bans a node from the cluster. It takes effect once the leader has removed the node from the
    /// membership; until then the node's votes are still needed.
    RemoveNode {
        /// Id of the node, which is never used again.
        node: u64,
        /// Name of the node, at most [`crate::limits::SERVER_NAME_BYTES_MAX`] bytes.
        name: &'a str,
        /// Name of the server on which an operator asked for the removal, with the same bound.
        by: &'a str,
    },
    /// Wraps an idempotent write with its device's sequence number. It is applied once, however often it is retried and
    /// through whichever nodes.
    ByDevice {
        /// Id of the device.
        device: u64,
        /// Sequence number of the write. The first one of a device is 1.
        seq: u64,
        /// The write in postcard, for the device's user: [`Command::Void`], [`Command::Send`], [`Command::SendTo`],
        /// [`Command::DeleteMessages`], [`Command::ClearView`], [`Command::SetNickname`], [`Command::SetViewLimit`] or
        /// their keyed forms.
        #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
        command: &'a [u8],
    },
    /// A no-op that is refused as malformed. The service uses it to consume the sequence number of a write that it
    /// cannot propose.
    Void,
    /// Stores a message for a user. The direct conversation is created if there is none.
    SendTo {
        /// Id of the sender.
        user: u64,
        /// User name of the receiver. The sender's own name selects their notes.
        username: &'a str,
        /// Text, as in [`Command::Send`].
        text: &'a str,
    },
    /// Logs a device in. If the user has [`crate::limits::DEVICES_PER_USER_MAX`] already, the least recently used one
    /// is logged out.
    AddDevice {
        /// Id of the user.
        user: u64,
        /// Id of the device. It is random, and never used again.
        device: u64,
        /// Name that the device gives itself, at most [`crate::limits::DEVICE_NAME_BYTES_MAX`] bytes.
        name: &'a str,
        /// SHA-256 of the first token; `None` where a token would travel in plaintext.
        token_hash: Option<[u8; 32]>,
    },
    /// Logs in with a password as a device that exists already. The former tokens of the device are dropped.
    LoginDevice {
        /// Id of the user, to whom the device must belong.
        user: u64,
        /// Id of the device.
        device: u64,
        /// SHA-256 of the new token, as in [`Command::AddDevice`].
        token_hash: Option<[u8; 32]>,
        /// Name that the device gives itself now.
        name: &'a str,
    },
    /// Logs in with a token. The token stays valid until its successor is used, because only that proves that the reply
    /// with the successor has arrived.
    ResumeDevice {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token that the client sent.
        old_hash: [u8; 32],
        /// SHA-256 of the token's successor.
        new_hash: [u8; 32],
    },
    /// Permanently logs out a device.
    RevokeDevice {
        /// Id of the user, to whom the device must belong.
        user: u64,
        /// Id of the device.
        device: u64,
    },
    /// Sets the password, and logs out the user's devices.
    SetPassword {
        /// Id of the user.
        user: u64,
        /// Password hash: Argon2id in PHC text form.
        password_hash: &'a str,
        /// Id of a device that stays logged in, or 0. Only earlier releases name one.
        keep_device: u64,
    },
    /// Sets the nickname, at cluster versions where names have no keys.
    SetNickname {
        /// Id of the user.
        user: u64,
        /// Name that others see. It is checked before the command is proposed.
        nickname: &'a str,
    },
    /// Advances delivery and read receipts. Updates that would not advance a receipt are ignored, as are those for a
    /// conversation that the user is not in.
    Mark {
        /// Id of the user.
        user: u64,
        /// New receipts, at most [`crate::limits::ITEMS_PER_REQUEST_MAX`].
        marks: Vec<ReceiptUpdate>,
    },
    /// Empties the user's own view of a conversation. Messages that disappear count as read.
    ClearView {
        /// Id of the user.
        user: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that disappears.
        upto: u64,
    },
    /// Temporarily authorizes every client at an IP address to act as a user, because legacy gRPC calls carry no other
    /// credential. Deleting the account or changing its password revokes the binding.
    BindAddress {
        /// Id of the user.
        user: u64,
        /// IPv6 address; an IPv4 one is mapped into this form.
        address: [u8; 16],
        /// Duration in milliseconds, from the entry's timestamp. Zero revokes the binding immediately.
        for_ms: u64,
    },
    /// Creates an account. It is refused if another account has the same name, the same key, or a confusable name.
    /// Recently deleted accounts count as well.
    Register {
        /// User name. It is checked before the command is proposed.
        username: &'a str,
        /// Name that others see. It is checked before the command is proposed.
        nickname: &'a str,
        /// Password hash: Argon2id in PHC text form.
        password_hash: &'a str,
        /// Keys of the user name.
        #[serde(borrow)]
        keys: NameKeys<'a>,
        /// Search key of the nickname, at most [`crate::limits::NAME_KEY_BYTES_MAX`] bytes.
        nickname_search: &'a str,
    },
    /// Sets the nickname, with its search key.
    SetNicknameKeyed {
        /// Id of the user.
        user: u64,
        /// Name that others see. It is checked before the command is proposed.
        nickname: &'a str,
        /// Search key of the nickname, at most [`crate::limits::NAME_KEY_BYTES_MAX`] bytes.
        search: &'a str,
    },
    /// Stores a message for an account. The direct conversation is created if there is none.
    SendToAccount {
        /// Id of the sender.
        user: u64,
        /// Account of the receiver. The sender's own account selects their notes.
        #[serde(borrow)]
        to: Addressee<'a>,
        /// Text, as in [`Command::Send`].
        text: &'a str,
    },
    /// Logs in with a token like [`Command::ResumeDevice`], for a client that also sends the incarnation id of its
    /// process (`life` on the wire).
    ResumeWithIncarnation {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token that the client sent.
        old_hash: [u8; 32],
        /// SHA-256 of the token's successor.
        new_hash: [u8; 32],
        /// Digest of the device id and the incarnation id.
        incarnation_hash: [u8; 32],
    },
    /// Pins the key that identifies a node from then on. A different key for the same node is refused.
    SetNodeKey {
        /// Id of the node.
        node: u64,
        /// SHA-256 of the node's public key (SubjectPublicKeyInfo, DER).
        key: [u8; 32],
    },
    /// Wraps a session's write that has no sequence number. It is refused once the session's device is logged out.
    AsDevice {
        /// Id of the session's device.
        device: u64,
        /// The write in postcard. Any write for one user is allowed, if the device belongs to that user.
        #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
        command: &'a [u8],
    },
    /// Wraps a write that a password authorized. It is refused if the password has changed since, because verification
    /// is slow and precedes the proposal.
    WithPassword {
        /// Id of the account.
        user: u64,
        /// SHA-256 of the stored hash against which the password was checked.
        password: [u8; 32],
        /// The write in postcard. Any write for this account is allowed.
        #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
        command: &'a [u8],
    },
    /// Logs a legacy client in. All legacy clients with the same name are one device of the user.
    LoginLegacy {
        /// Id of the account.
        user: u64,
        /// Random id for the device, used if there is no device of that name yet.
        device: u64,
        /// Address of the client, for the list of devices, at most [`crate::limits::DEVICE_NAME_BYTES_MAX`] bytes.
        name: &'a str,
    },
    /// Records that devices are in use. Devices seen less than [`crate::limits::DEVICE_SEEN_MS`] ago are skipped, and
    /// so are those that are logged out.
    DevicesSeen {
        /// Ids of the devices, at most [`crate::limits::DEVICES_PER_COMMAND_MAX`].
        devices: Vec<u64>,
    },
    /// Device expiry: logs out devices that have been unused for too long. Devices that were used since are skipped.
    ExpireDevices {
        /// Ids of the devices, at most [`crate::limits::DEVICES_PER_COMMAND_MAX`].
        devices: Vec<u64>,
        /// Milliseconds before the entry's time in which a device must not have been used.
        unused_ms: u64,
    },
    /// Skips the next ids and change numbers. A history that is now lost may have used them, so every leader begins
    /// with this command.
    SkipNumbers {
        /// Random id of the gap, which also decides its length. Each id skips once.
        gap_id: [u8; 16],
    },
    /// Advances a CA to its next rotation stage. It is refused while another CA has to advance first.
    SetCaStage {
        /// Certificate of the CA, DER, at most [`crate::limits::CA_CERTIFICATE_BYTES_MAX`] bytes.
        certificate: &'a [u8],
        /// Stage that the CA reaches.
        stage: CaStage,
    },
    /// Retention: deletes messages older than the retention period. Newer or already deleted messages are skipped.
    ExpireMessages {
        /// Ids of the messages, at most [`crate::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX`].
        messages: Vec<u64>,
        /// Milliseconds before the entry's time at which a message must have been sent.
        age_ms: u64,
    },
    /// Logs in with a token like [`Command::ResumeWithIncarnation`], and records the token's family. Any other token of that
    /// family counts as reused, however long ago it was replaced.
    ResumeInFamily {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token that the client sent.
        old_hash: [u8; 32],
        /// SHA-256 of the token's successor.
        new_hash: [u8; 32],
        /// Digest of the device id and the incarnation id; `None` if the client sent none.
        incarnation_hash: Option<[u8; 32]>,
        /// Digest of the device id and the prefix that the token shares with its successors.
        family_hash: [u8; 32],
    },
    /// Logs out every device of every account, and ends all logins that are bound to an address.
    LogOutAll,
}

/// Stages of a CA rotation. At most two CAs exist: the current one and its successor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum CaStage {
    /// A node has the key of this CA and offers it to the voters. Another offer may replace it.
    Offered,
    /// Clients and joining nodes receive the pin of this CA. The previous CA is still valid.
    Adopted,
    /// This CA is the only one.
    Sole,
}

/// Keys that the state stores beside a user name. The proposing node computes them, because the Unicode tables differ
/// between builds. Each has at most [`crate::limits::NAME_KEY_BYTES_MAX`] bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameKeys<'a> {
    /// Lookup key of the name.
    pub fold: &'a str,
    /// Confusable skeleton of the name.
    pub skeleton: &'a str,
    /// Search key.
    pub search: &'a str,
}

/// Recipient of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Addressee<'a> {
    /// The account with this id, even if another account has since taken its name.
    Account(u64),
    /// The account with this name, or else the only one whose name has this key.
    Named {
        /// Exact user name.
        name: &'a str,
        /// Lookup key of the name.
        fold: &'a str,
    },
    /// As [`Addressee::Named`], or else the only account whose name collides with this one.
    Typed {
        /// User name as it was typed.
        name: &'a str,
        /// Lookup key of the name.
        fold: &'a str,
        /// Confusable skeleton of the name.
        skeleton: &'a str,
    },
}

/// A user's delivery and read receipts in one conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptUpdate {
    /// Id of the conversation.
    pub conversation: u64,
    /// Messages up to this number are on a device of the user.
    pub delivered: u64,
    /// Messages up to this number were read, and so delivered.
    pub read: u64,
}

impl Command<'_> {
    /// First cluster version that supports this command. In an entry of a lower version the command is refused.
    pub const fn cluster_version(&self) -> u16 {
        match self {
            Command::Signup { .. }
            | Command::DeleteAccount { .. }
            | Command::SetViewLimit { .. }
            | Command::OpenConversation { .. }
            | Command::Send { .. }
            | Command::DeleteMessages { .. }
            | Command::MarkRead { .. }
            | Command::AddJoinCode { .. }
            | Command::ConsumeJoinCode { .. } => 1,
            Command::RemoveNode { .. } => 2,
            Command::BindAddress { .. } => 4,
            Command::SendToAccount { to: Addressee::Typed { .. }, .. } => VERSION_NAME_COLLISIONS,
            Command::Register { .. }
            | Command::SetNicknameKeyed { .. }
            | Command::SendToAccount { .. }
            | Command::ResumeWithIncarnation { .. } => VERSION_NAME_KEYS,
            Command::SetNodeKey { .. } => VERSION_NODE_KEYS,
            Command::AsDevice { .. }
            | Command::WithPassword { .. }
            | Command::LoginLegacy { .. }
            | Command::DevicesSeen { .. }
            | Command::ExpireDevices { .. } => VERSION_SESSION_DEVICES,
            Command::SkipNumbers { .. } => VERSION_SKIP_NUMBERS,
            Command::SetCaStage { .. } => VERSION_CA_ROTATION,
            Command::ExpireMessages { .. } => VERSION_RETENTION,
            Command::ResumeInFamily { .. } | Command::LogOutAll => VERSION_TOKEN_FAMILIES,
            _ => 3,
        }
    }

    /// Id of the account that the command acts for. `None` for commands of nodes and devices, and for new accounts.
    pub const fn user(&self) -> Option<u64> {
        match *self {
            Command::DeleteAccount { user }
            | Command::SetViewLimit { user, .. }
            | Command::OpenConversation { user, .. }
            | Command::Send { user, .. }
            | Command::DeleteMessages { user, .. }
            | Command::MarkRead { user, .. }
            | Command::SendTo { user, .. }
            | Command::AddDevice { user, .. }
            | Command::LoginDevice { user, .. }
            | Command::RevokeDevice { user, .. }
            | Command::SetPassword { user, .. }
            | Command::SetNickname { user, .. }
            | Command::Mark { user, .. }
            | Command::ClearView { user, .. }
            | Command::BindAddress { user, .. }
            | Command::SetNicknameKeyed { user, .. }
            | Command::SendToAccount { user, .. }
            | Command::LoginLegacy { user, .. } => Some(user),
            Command::Signup { .. }
            | Command::AddJoinCode { .. }
            | Command::ConsumeJoinCode { .. }
            | Command::RemoveNode { .. }
            | Command::SetNodeKey { .. }
            | Command::SetCaStage { .. }
            | Command::ByDevice { .. }
            | Command::Void
            | Command::ResumeDevice { .. }
            | Command::Register { .. }
            | Command::ResumeWithIncarnation { .. }
            | Command::ResumeInFamily { .. }
            | Command::LogOutAll
            | Command::AsDevice { .. }
            | Command::WithPassword { .. }
            | Command::DevicesSeen { .. }
            | Command::ExpireDevices { .. }
            | Command::SkipNumbers { .. }
            | Command::ExpireMessages { .. } => None,
        }
    }
}

/// Conversation, as a command names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Chat<'a> {
    /// Id of the conversation.
    Id(u64),
    /// Text id that legacy clients use. It is resolved at apply, so that a write needs no read before it.
    Legacy(&'a str),
}

/// Outcome of one command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The command was executed, and there is nothing more to report.
    Done,
    /// The account was created.
    UserCreated {
        /// Id of the account.
        user: u64,
    },
    /// The conversation exists now.
    Conversation {
        /// Id of the conversation.
        id: u64,
        /// Text id for legacy clients.
        legacy_id: String,
    },
    /// The message is stored.
    Sent {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in the conversation, from 1.
        number: u64,
        /// Change number of the message, unique in the cluster.
        id: u64,
    },
    /// The messages are deleted.
    Deleted {
        /// Number of messages that were deleted.
        count: u32,
    },
    /// Nothing was changed, with the exception in [`Refusal::TokenReused`].
    Refused(Refusal),
    /// The device is logged in.
    DeviceAdded {
        /// Id of the device.
        device: u64,
    },
    /// The token was valid, and the device is logged in.
    Resumed {
        /// Id of the device's user.
        user: u64,
    },
}

/// Reason why a command changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// Another account has the name.
    NameTaken,
    /// The account does not exist, or not any more.
    NoSuchUser,
    /// The conversation does not exist, or the user is not in it.
    NoSuchConversation,
    /// The other member has no account any more.
    PeerGone {
        /// User name of the other member.
        name: String,
    },
    /// Somebody else sent one of the messages.
    NotYours,
    /// The join code does not exist.
    CodeUnknown,
    /// The join code has expired.
    CodeExpired,
    /// Another node has used the join code.
    CodeUsed,
    /// The command cannot be decoded, or breaks a bound.
    Malformed,
    /// The sequence number is neither the next one nor among the last ones.
    SequenceGap,
    /// The writer has begun a newer epoch.
    StaleEpoch,
    /// The write was applied so long ago that its outcome is no longer kept.
    AlreadyApplied,
    /// The node was removed from the cluster. Its id can never be used again.
    NodeRemoved,
    /// The device does not exist any more, or belongs to somebody else.
    DeviceGone,
    /// Another device has the id.
    DeviceExists,
    /// The token does not belong to the device.
    TokenUnknown,
    /// An old token was used although its successor had been used. Two programs hold tokens of the device, so it was
    /// logged out.
    TokenReused,
    /// The sequence number of a device's write is neither the next one nor a recent one. It differs from
    /// [`Refusal::SequenceGap`], after which a node discards its own numbers.
    DeviceSequenceGap,
    /// The resume request arrived after a later one from the same client incarnation.
    Superseded,
    /// The state has a different key for the node.
    OtherKey,
    /// The password has changed since it was verified.
    PasswordChanged,
    /// Another CA has to reach its next stage first.
    CaStageConflict,
    /// The device has used this sequence number for a different write.
    NumberTaken,
}
