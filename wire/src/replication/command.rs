//! Commands that log entries apply to the replicated state machine, and their outcomes.
//!
//! Applying a command is deterministic. The leader assigns the timestamp, and password hashes and secrets are generated
//! before the command is proposed.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

pub use super::op::CLUSTER_VERSION;
use super::op::{Auth, RawOp};
use crate::v2::admin::Setting;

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
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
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

/// Leaves out the commands, which may hold password hashes and the texts of messages.
impl core::fmt::Debug for Run<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Run")
            .field("writer", &self.writer)
            .field("first_seq", &self.first_seq)
            .field("count", &self.count)
            .finish_non_exhaustive()
    }
}

/// One change to the replicated state: the write of a user, or a command of the cluster itself.
///
/// A feature adds an op ([`super::op`]), not a variant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command<'a> {
    /// The write of a user.
    Write {
        /// Credential of the write.
        auth: Auth,
        /// Content of the write.
        #[serde(borrow)]
        op: RawOp<'a>,
    },
    /// A no-op that is refused as malformed. It tests the write path, and replaces a command that its sender may not
    /// give.
    Void,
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
    /// Pins the key that identifies a node from then on. A different key for the same node is refused.
    SetNodeKey {
        /// Id of the node.
        node: u64,
        /// SHA-256 of the node's public key (SubjectPublicKeyInfo, DER).
        key: [u8; 32],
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
    /// Logs out every device of every account, and ends all logins that are bound to an address.
    LogOutAll,
    /// Removes a batch of the messages of a deleted room. It does nothing to any other room.
    PurgeRoom {
        /// Id of the room.
        room: u64,
    },
    /// Retention: removes a batch of the oldest messages of a conversation or room, and raises its floor.
    Expire {
        /// Id of the conversation or room.
        conversation: u64,
        /// Time that a majority of the voters' clocks has reached, in milliseconds since 1970, UTC.
        now_ms: u64,
    },
    /// Deletes messages of an account that was deleted together with them. Other messages are skipped.
    EraseMessages {
        /// Id of the account.
        user: u64,
        /// Ids of the messages, at most [`crate::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX`].
        messages: Vec<u64>,
        /// Whether the account has no other messages left.
        is_last: bool,
    },
    /// Compare-and-set of a cluster record, such as the certificate for browsers (ADR 64).
    SetClusterRecord {
        /// Which record.
        id: u8,
        /// Revision from which `value` was derived, 0 for none. If the state has another, the command is refused as
        /// [`Refusal::Superseded`].
        replaces: u64,
        /// The record, which apply does not interpret. At most [`crate::limits::CLUSTER_RECORD_BYTES_MAX`] bytes.
        value: &'a [u8],
    },
    /// Records that a file is durable. It is refused unless the holders are a majority of the voters at this entry.
    FileStored {
        /// Id of the file.
        file: u64,
        /// Ids of the nodes that have reported a complete, verified and fsynced copy.
        holders: Vec<u64>,
    },
    /// Revokes every credential in the state, after a server was stolen.
    RevokeAll {
        /// Whether the passwords of people stay valid.
        keep_passwords: bool,
    },
    /// Adapts the credentials to a restore or a recovery, which has lost the entries after this state.
    Restored,
    /// Gives settings of the policy their first values. Those that have one are skipped.
    SeedPolicy(Vec<(Setting, u64)>),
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

/// Outcome of one command. The state keeps recent ones, so variants are only ever appended, as are those of
/// [`Refusal`].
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
    /// The message is stored in a room, or the room was created with this notice.
    Posted {
        /// Id of the room.
        conversation: u64,
        /// Number of the message in the room, from 1.
        number: u64,
        /// Change number of the message, unique in the cluster.
        id: u64,
        /// What the write has cost.
        reach: Reach,
    },
    /// The settings or the members of a room are changed.
    RoomChanged(Reach),
}

/// How many people a write in a room has affected. Only apply knows that, so the rate limits charge for it afterwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach {
    /// Members who are notified.
    pub notified: u64,
    /// Users who have become members, other than the creator of the room.
    pub added: u64,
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
    /// A resume request arrived after a later one of the same device, or a compare-and-set after another.
    Superseded,
    /// The state has a different key for the node.
    OtherKey,
    /// The password has changed since it was verified.
    PasswordChanged,
    /// Another CA has to reach its next stage first.
    CaStageConflict,
    /// The device has used this sequence number for a different write.
    NumberTaken,
    /// A recipient's name belongs to no account, or to several.
    UnknownName {
        /// The name as it was typed.
        name: String,
    },
    /// A rule of rooms forbids the write.
    Room(RoomRefusal),
    /// A rule of administration forbids the write.
    Admin(AdminRefusal),
    /// A reply, mention, edit or reaction is not possible.
    Message(MessageRefusal),
    /// A rule of files forbids the write.
    File(FileRefusal),
    /// A rule of alarms refuses the write.
    Alarm(AlarmRefusal),
}

impl From<RoomRefusal> for Refusal {
    fn from(refusal: RoomRefusal) -> Refusal {
        Refusal::Room(refusal)
    }
}

impl From<MessageRefusal> for Refusal {
    fn from(refusal: MessageRefusal) -> Refusal {
        Refusal::Message(refusal)
    }
}

impl From<FileRefusal> for Refusal {
    fn from(refusal: FileRefusal) -> Refusal {
        Refusal::File(refusal)
    }
}

impl From<AlarmRefusal> for Refusal {
    fn from(refusal: AlarmRefusal) -> Refusal {
        Refusal::Alarm(refusal)
    }
}

impl From<AdminRefusal> for Refusal {
    fn from(refusal: AdminRefusal) -> Refusal {
        Refusal::Admin(refusal)
    }
}

/// Reason why the policy, a suspension, a block or a rule for administrators refuses a write. Variants are only ever
/// appended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdminRefusal {
    /// The write needs an administrator.
    NeedsAdmin,
    /// The write affects another administrator, which needs an operator.
    NeedsOperator,
    /// The cluster would have no administrator left.
    LastAdmin,
    /// The account is suspended.
    Suspended,
    /// The policy permits no sign-up.
    SignupClosed,
    /// The policy permits sign-up only with an invitation.
    NeedsInvitation,
    /// The invitation or reset link is unknown, used up or expired.
    BadInvitation,
    /// No live account has this id.
    UnknownUser(u64),
    /// The write is for people, and the account is a bot.
    IsBot,
    /// The write is for bots, and the account is not one.
    NotBot,
    /// The user has blocked the user with this name.
    Blocking(String),
    /// The user with this name has blocked the user.
    BlockedBy(String),
    /// The message is deleted, hidden from the user, a notice, or the user's own.
    NoSuchMessage,
    /// The report does not exist any more.
    NoSuchReport,
    /// There are [`crate::limits::INVITATIONS_MAX`] invitations.
    TooManyInvitations,
    /// The user has blocked [`crate::limits::BLOCKS_PER_USER_MAX`] users.
    TooManyBlocks,
    /// There are [`crate::limits::REPORTS_MAX`] open reports, or [`crate::limits::REPORTS_PER_USER_MAX`] of the user.
    TooManyReports,
    /// The default room must be public.
    DefaultRoomPrivate,
    /// The policy lets only administrators create rooms.
    RoomCreation,
    /// The policy lets only administrators add webhooks.
    Webhooks,
    /// The policy allows direct messages only with an administrator.
    DirectMessages,
    /// The password was not entered recently on this device.
    NeedsPassword,
    /// The user has reported themselves.
    OwnAccount,
    /// The account has a second factor, and no code was given.
    NeedsOtp,
    /// The code is wrong or was used.
    WrongOtp,
    /// Too many codes were wrong.
    OtpLocked,
    /// The policy requires a second factor, and the account has none.
    NeedsEnrolment,
    /// The account belongs to a directory or provider.
    IsExternal,
    /// Another account is linked to this identity.
    IdentityTaken,
    /// No administrator could log in while the source is down.
    LastLocalAdmin,
    /// A reset link would bypass the second factor.
    HasFactor,
    /// Too many directory passwords were wrong for this name, so this one was not checked.
    LoginPaused {
        /// Milliseconds until the pause ends.
        retry_ms: u64,
    },
    /// Too many directory passwords from the client's network were wrong, so this one was not checked.
    NetworkThrottled {
        /// Milliseconds until the network may repeat an attempt.
        retry_ms: u64,
    },
    /// The device is a board, which may not make this write.
    IsBoard,
    /// An administrator has recently corrected the nickname, so its owner may not change it yet.
    NicknameCorrected,
}

/// Reason why a write in a room is refused. Variants are only ever appended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RoomRefusal {
    /// The user has left the room, was removed, or has not joined it.
    NotMember,
    /// The room was deleted.
    Deleted,
    /// The room is archived.
    Archived,
    /// Only moderators and owners may post in the room.
    AnnouncementsOnly,
    /// The write needs a moderator or an owner.
    NeedsModerator,
    /// The write needs an owner.
    NeedsOwner,
    /// The write affects somebody whose role is not lower than the user's.
    NeedsHigherRole,
    /// The only owner must appoint another one first.
    LastOwner,
    /// The settings have changed since they were read.
    Outdated,
    /// The room would have more than [`crate::limits::ROOM_MEMBERS_MAX`] members.
    Full,
    /// No live account has this id.
    UnknownUser(u64),
    /// The user with this name is banned from the room.
    Banned(String),
    /// The user with this name must be a member first.
    NotAdded(String),
    /// The user with this name is in too many rooms; see [`crate::limits::ROOMS_PER_USER_MAX`].
    TooManyRooms(String),
    /// The user with this name is a webhook, which stays in its one room and has no token.
    IsWebhook(String),
    /// The user has created [`crate::limits::WEBHOOKS_PER_USER_MAX`] webhooks that are not revoked.
    TooManyWebhooks,
    /// New accounts join the room, so it must stay public and open.
    IsDefault,
}

/// Reason why a reply, mention, edit or reaction is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageRefusal {
    /// The message is deleted, hidden from the user or a notice, or was never sent.
    NoSuchMessage,
    /// Only its sender may edit a message.
    NotSender,
    /// In a room above [`crate::limits::SMALL_ROOM_MEMBERS_MAX`] members, only moderators may mention everybody.
    MentionsAll,
    /// The message has [`crate::limits::REACTIONS_MAX`] distinct reactions.
    TooManyReactions,
    /// The user has [`crate::limits::REACTIONS_PER_USER_MAX`] reactions to the message.
    TooManyOwnReactions,
    /// A forwarded message cannot be edited, because readers take it for somebody else's words.
    Forwarded,
}

/// Reason why an upload or an attachment is refused. Variants are only ever appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileRefusal {
    /// The user has no such upload, or it is not stored.
    NoSuchFile,
    /// The file belongs to a message already.
    AlreadySent,
    /// The user has an upload with this key and another size or hash.
    KeyTaken,
    /// The file is larger than this many MiB; 0 if files are turned off.
    TooLarge(u64),
    /// The user's files would exceed this many MiB.
    OverQuota(u64),
    /// The holders are not a majority of the voters.
    NoMajority,
}

/// Reasons for [`Refusal::Alarm`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlarmRefusal {
    /// The room is not an alarm room.
    NotAlarmRoom,
    /// The room is public, and the user is no moderator.
    PublicRoom,
    /// The user has exceeded the rate limit on alarms.
    TooMany,
    /// The write has reached the leader after its deadline.
    TooLate,
    /// The same alert is ringing already.
    AlreadyRinging,
    /// The write would hide, erase or end an open alarm.
    StillOpen,
    /// The room has no alarm that the user can see.
    NoAlarm,
    /// The write names another alarm than the room's latest.
    Replaced,
    /// The alarm has ended.
    Ended,
    /// The first answer has already ended the alarm.
    AlreadyAnswered,
    /// The alarm's mode does not accept this answer, or one for somebody else.
    WrongAnswer,
    /// The user is not in charge of the alarm.
    NotInCharge,
    /// The person for whom a moderator answers is not in the roll call.
    NotListed,
    /// A moderator would mark somebody as safe without knowing that they have asked for help.
    NeedsHelp,
    /// Turning on alarms would make the messages of a bot raise them, because it is a moderator.
    BotIsModerator,
    /// No other member could receive the alarm.
    Nobody,
    /// The same alert was answered or ended a short time ago.
    JustAnswered,
    /// The room has [`crate::limits::OPEN_ALERTS_MAX`] open alerts.
    TooManyAlerts,
    /// A bot would end an alarm that has more than one alert.
    SeveralAlerts,
    /// The user was not a member when the alarm was raised.
    JoinedLater,
    /// The room has no roll call with this number.
    NoRollCall,
}
