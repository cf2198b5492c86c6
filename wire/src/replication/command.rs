//! Commands of a log entry to the replicated state, and their outcomes.
//!
//! No command leaves a decision to apply that could differ between replicas. The leader stamps the time, and password
//! hashes and secrets are made before the command is proposed.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Newest rule level that this build can apply. An entry of a higher level stops the node, because a replica without
/// the rules must not guess.
///
/// * Level 2 added [`Command::RemoveNode`].
/// * Level 3 added devices, marks of delivery, cleared views and nicknames. It numbers every change that a user may
///   come to see.
/// * Level 4 added [`Command::BindAddress`].
/// * Level 5 forgets the devices that were logged out longest ago.
/// * Level 6 gives names their keys ([`Command::Register`]), and reserves the name of a deleted account for a while. It
///   added messages to an account ([`Command::SendToAccount`]), and recognises late requests of a device
///   ([`Command::ResumeInLife`]).
/// * Level 7 notes the keys of nodes ([`Command::SetNodeKey`]).
/// * Level 8 ends the rights of a session with its device ([`Command::AsDevice`]), and those of a password with the
///   password ([`Command::WithPassword`]). It gives legacy clients a device ([`Command::EnterLegacy`]), and logs out
///   unused devices ([`Command::EndUnused`]).
/// * Level 9 skips numbers that a lost history may have used ([`Command::SkipNumbers`]), and replaces the authority
///   ([`Command::SetAuthority`]).
/// * Level 10 deletes messages for their age ([`Command::DeleteOld`]).
/// * Level 11 lets [`Command::BindAddress`] take a right back.
/// * Level 12 refuses another write under a number that its device has used ([`Refusal::NumberTaken`]).
/// * Level 13 finds an account by any name that collides with its own ([`Addressee::Typed`]), and changes which names
///   collide. It detects the reuse of a token of any age ([`Command::ResumeInFamily`]), and logs out all devices
///   ([`Command::LogOutAll`]). The end of a CA rotation deletes every join code, and the keys that belong to no member.
pub const RULE_LEVEL: u16 = 13;

/// First rule level at which a name finds the account with which it collides.
pub const RULE_LEVEL_COLLISIONS: u16 = 13;

/// First rule level with token families, and with the commands that evict the thief of a server's disk.
pub const RULE_LEVEL_EVICTION: u16 = 13;

/// First rule level at which a repeated write of a device is compared with the one that was applied.
pub const RULE_LEVEL_COMPARES: u16 = 12;

/// First rule level at which an address can lose the right to act for a user before its time.
pub const RULE_LEVEL_UNBINDS: u16 = 11;

/// First rule level at which messages are deleted for their age.
pub const RULE_LEVEL_AGES: u16 = 10;

/// First rule level at which a restored state skips numbers.
pub const RULE_LEVEL_SKIPS: u16 = 9;

/// First rule level at which every session has a device, and its writes end with that device.
pub const RULE_LEVEL_ENDS: u16 = 8;

/// First rule level at which the authority can be replaced.
pub const RULE_LEVEL_AUTHORITIES: u16 = 9;

/// First rule level at which the state knows the key of each node.
pub const RULE_LEVEL_NODE_KEYS: u16 = 7;

/// First rule level at which names carry their keys, and messages can be sent to an account.
pub const RULE_LEVEL_KEYED: u16 = 6;

/// First rule level at which the state forgets devices some time after they were logged out.
pub const RULE_LEVEL_FORGETS: u16 = 5;

/// First rule level at which changes are numbered. Entries of lower levels keep their old rules. So a replica that
/// applies an old log late has the same state as one that applied it at the time.
pub const RULE_LEVEL_NUMBERED: u16 = 3;

/// Content of one log entry: the runs of several writers, applied in order under one timestamp.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch<'a> {
    /// Level of the rules that apply, see [`RULE_LEVEL`].
    pub rule_level: u16,
    /// Time at which the leader proposed the batch, in milliseconds since 1970, UTC. It is for display and expiry only.
    pub time_ms: u64,
    /// Runs in the order in which they are applied.
    #[serde(borrow)]
    pub runs: Vec<Run<'a>>,
}

/// Source of writes: a device or a node, in one of its epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Writer {
    /// Id of the device. For clients that do not number their writes, it is the id of the node that writes for them.
    pub device: u64,
    /// Number that the writer raises whenever it has lost count. A node does so at each start, and after it gave a
    /// write up. A higher epoch begins again at sequence number 1, and a lower one is refused.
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
    #[serde(borrow, serialize_with = "super::in_one_piece")]
    pub commands: &'a [u8],
}

/// One write to the replicated state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command<'a> {
    /// Creates an account, at rule levels where names have no keys.
    Signup {
        /// User name, unique with exact case. It is checked before the command is proposed.
        username: &'a str,
        /// Name that others see.
        nickname: &'a str,
        /// Password hash: Argon2id in PHC text form.
        password_hash: &'a str,
    },
    /// Deletes an account. Its messages stay. Nobody can take its name for [`crate::limits::NAME_REST_MS`].
    DeleteAccount {
        /// Id of the account.
        user: u64,
    },
    /// Sets how many unread messages one request hands over.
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
        /// User name of the other member. The user's own name stands for a notebook.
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
    /// Raises the read mark. A mark below the stored one changes nothing.
    MarkRead {
        /// Id of the user.
        user: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message read.
        upto: u64,
    },
    /// Makes a one-time join code valid.
    AddJoinCode {
        /// SHA-256 of the code's secret.
        hash: [u8; 32],
        /// End of validity, in milliseconds since 1970, UTC. It is compared with the time of the entry that consumes
        /// the code.
        expires_ms: u64,
    },
    /// Uses up a one-time join code.
    ConsumeJoinCode {
        /// SHA-256 of the code's secret.
        hash: [u8; 32],
        /// Id of the node that joins with the code. The same node may consume the code again after a lost answer.
        node: u64,
    },
    /// Excludes a node from the cluster for good. It takes effect when the node is no longer a member, which the leader
    /// arranges. Until then the votes of the node are still needed.
    RemoveNode {
        /// Id of the node, which is never used again.
        node: u64,
        /// Name of the node, at most [`crate::limits::SERVER_NAME_BYTES_MAX`] bytes.
        name: &'a str,
        /// Name of the server on which an operator asked for the removal, with the same bound.
        by: &'a str,
    },
    /// Carries a write of a client's device under the device's own number. It is applied once, however often it arrives
    /// and through whichever nodes.
    ByDevice {
        /// Id of the device.
        device: u64,
        /// Sequence number of the write. The first one of a device is 1.
        seq: u64,
        /// The write in postcard, for the device's user: [`Command::Void`], [`Command::Send`], [`Command::SendTo`],
        /// [`Command::DeleteMessages`], [`Command::ClearView`], [`Command::SetNickname`], [`Command::SetViewLimit`] or
        /// their keyed forms.
        #[serde(borrow, serialize_with = "super::in_one_piece")]
        command: &'a [u8],
    },
    /// Does nothing, and is refused as malformed. With it a service uses up the number of a write that it cannot hand
    /// over.
    Void,
    /// Stores a message for a user. The direct conversation is created if there is none.
    SendTo {
        /// Id of the sender.
        user: u64,
        /// User name of the receiver. The sender's own name stands for a notebook.
        username: &'a str,
        /// Text, as in [`Command::Send`].
        text: &'a str,
    },
    /// Logs a device in. If the user has [`crate::limits::DEVICES_PER_USER_MAX`] already, the one that has been silent
    /// longest is logged out.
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
    /// Logs a device out for good.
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
    /// Sets the nickname, at rule levels where names have no keys.
    SetNickname {
        /// Id of the user.
        user: u64,
        /// Name that others see. It is checked before the command is proposed.
        nickname: &'a str,
    },
    /// Raises marks. A mark that would not rise is ignored, and so is one in a conversation that the user is not in.
    Mark {
        /// Id of the user.
        user: u64,
        /// New marks, at most [`crate::limits::ITEMS_PER_REQUEST_MAX`].
        marks: Vec<Marks>,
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
    /// Lets everybody at an address act for a user, for a while. Legacy gRPC clients carry nothing else from call to
    /// call. Deleting the account or changing its password ends it.
    BindAddress {
        /// Id of the user.
        user: u64,
        /// IPv6 address; an IPv4 one is mapped into this form.
        address: [u8; 16],
        /// Duration in milliseconds, from the entry's time on. Zero ends the right at once.
        for_ms: u64,
    },
    /// Creates an account. It is refused if another account has the name, one with the same key, or one that looks the
    /// same. An account that was deleted a short time ago counts as well.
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
        /// Account of the receiver. The sender's own account stands for a notebook.
        #[serde(borrow)]
        to: Addressee<'a>,
        /// Text, as in [`Command::Send`].
        text: &'a str,
    },
    /// Logs in with a token like [`Command::ResumeDevice`], for a client that also sends the `life` of its program.
    ResumeInLife {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token that the client sent.
        old_hash: [u8; 32],
        /// SHA-256 of the token's successor.
        new_hash: [u8; 32],
        /// Digest of the device id and the life.
        life_hash: [u8; 32],
    },
    /// Notes the key by which a node is recognised from then on. Only the first one counts; another key for the same
    /// node is refused.
    SetNodeKey {
        /// Id of the node.
        node: u64,
        /// SHA-256 of the node's public key (SubjectPublicKeyInfo, DER).
        key: [u8; 32],
    },
    /// Carries a write without a number from a session. It is refused once the session's device is logged out.
    AsDevice {
        /// Id of the session's device.
        device: u64,
        /// The write in postcard. Any write for one user is allowed, if the device belongs to that user.
        #[serde(borrow, serialize_with = "super::in_one_piece")]
        command: &'a [u8],
    },
    /// Carries a write that a password allows. It is refused if the account has another password by now, because the
    /// check comes before the proposal and takes time.
    WithPassword {
        /// Id of the account.
        user: u64,
        /// SHA-256 of the stored hash against which the password was checked.
        password: [u8; 32],
        /// The write in postcard. Any write for this account is allowed.
        #[serde(borrow, serialize_with = "super::in_one_piece")]
        command: &'a [u8],
    },
    /// Logs a legacy client in. All legacy clients with the same name are one device of the user.
    EnterLegacy {
        /// Id of the account.
        user: u64,
        /// Random id for the device, used if there is no device of that name yet.
        device: u64,
        /// Address of the client, for the list of devices, at most [`crate::limits::DEVICE_NAME_BYTES_MAX`] bytes.
        name: &'a str,
    },
    /// Notes that devices are in use. Devices seen less than [`crate::limits::DEVICE_SEEN_MS`] ago are skipped, and so
    /// are those that are logged out.
    DevicesSeen {
        /// Ids of the devices, at most [`crate::limits::DEVICES_PER_COMMAND_MAX`].
        devices: Vec<u64>,
    },
    /// Logs out devices that nobody has used for long. Devices that were used since are skipped.
    EndUnused {
        /// Ids of the devices, at most [`crate::limits::DEVICES_PER_COMMAND_MAX`].
        devices: Vec<u64>,
        /// Milliseconds before the entry's time in which a device must not have been used.
        unused_ms: u64,
    },
    /// Skips the next ids and change numbers. A history that is now lost may have used them, so every leader begins
    /// with this command.
    SkipNumbers {
        /// Random id of the gap, which also decides its length. Each id skips once.
        life: [u8; 16],
    },
    /// Moves an authority to its next stage. It is refused while another authority has to move first.
    SetAuthority {
        /// Certificate of the authority, DER, at most [`crate::limits::AUTHORITY_BYTES_MAX`] bytes.
        certificate: &'a [u8],
        /// Stage that the authority reaches.
        stage: AuthorityStage,
    },
    /// Deletes messages that are older than operators want to keep any. Younger ones are skipped, and so are those that
    /// are deleted already.
    DeleteOld {
        /// Ids of the messages, at most [`crate::limits::OLD_MESSAGES_PER_COMMAND_MAX`].
        messages: Vec<u64>,
        /// Milliseconds before the entry's time at which a message must have been sent.
        age_ms: u64,
    },
    /// Logs in with a token like [`Command::ResumeInLife`], and records the token's family. Any other token of that
    /// family counts as reused, however long ago it was replaced.
    ResumeInFamily {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token that the client sent.
        old_hash: [u8; 32],
        /// SHA-256 of the token's successor.
        new_hash: [u8; 32],
        /// Digest of the device id and the life; `None` if the client sent no life.
        life_hash: Option<[u8; 32]>,
        /// Digest of the device id and the prefix that the token shares with its successors.
        family_hash: [u8; 32],
    },
    /// Logs out every device of every account, and ends all logins that are bound to an address.
    LogOutAll,
}

/// Stages of an authority. At most two authorities exist: the one in force and its successor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AuthorityStage {
    /// A node has the key of this authority and offers it to the voters. Another offer may replace it.
    Offered,
    /// Clients and newcomers receive the pin of this authority. The previous authority is still valid.
    Adopted,
    /// This authority is the only one.
    Sole,
}

/// Keys that the state stores beside a user name. The proposing node computes them, because the Unicode tables differ
/// between builds. Each has at most [`crate::limits::NAME_KEY_BYTES_MAX`] bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameKeys<'a> {
    /// Key that finds the name.
    pub fold: &'a str,
    /// Key of the name's looks.
    pub skeleton: &'a str,
    /// Key that searches compare.
    pub search: &'a str,
}

/// Receiver of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Addressee<'a> {
    /// The account with this id. It stays right even if somebody else has taken over its name.
    Account(u64),
    /// The account with this name, or else the only one whose name has this key.
    Named {
        /// User name, to the letter.
        name: &'a str,
        /// Key that finds the name.
        fold: &'a str,
    },
    /// As [`Addressee::Named`], or else the only account whose name collides with this one.
    Typed {
        /// User name as it was typed.
        name: &'a str,
        /// Key that finds the name.
        fold: &'a str,
        /// Key of the name's looks.
        skeleton: &'a str,
    },
}

/// Marks of a user in one conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    /// Id of the conversation.
    pub conversation: u64,
    /// Messages up to this number are on a device of the user.
    pub delivered: u64,
    /// Messages up to this number were read, and so delivered.
    pub read: u64,
}

impl Command<'_> {
    /// First rule level that knows this command. In an entry of a lower level the command is refused.
    pub const fn rule_level(&self) -> u16 {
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
            Command::SendToAccount { to: Addressee::Typed { .. }, .. } => RULE_LEVEL_COLLISIONS,
            Command::Register { .. }
            | Command::SetNicknameKeyed { .. }
            | Command::SendToAccount { .. }
            | Command::ResumeInLife { .. } => RULE_LEVEL_KEYED,
            Command::SetNodeKey { .. } => RULE_LEVEL_NODE_KEYS,
            Command::AsDevice { .. }
            | Command::WithPassword { .. }
            | Command::EnterLegacy { .. }
            | Command::DevicesSeen { .. }
            | Command::EndUnused { .. } => RULE_LEVEL_ENDS,
            Command::SkipNumbers { .. } => RULE_LEVEL_SKIPS,
            Command::SetAuthority { .. } => RULE_LEVEL_AUTHORITIES,
            Command::DeleteOld { .. } => RULE_LEVEL_AGES,
            Command::ResumeInFamily { .. } | Command::LogOutAll => RULE_LEVEL_EVICTION,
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
            | Command::EnterLegacy { user, .. } => Some(user),
            Command::Signup { .. }
            | Command::AddJoinCode { .. }
            | Command::ConsumeJoinCode { .. }
            | Command::RemoveNode { .. }
            | Command::SetNodeKey { .. }
            | Command::SetAuthority { .. }
            | Command::ByDevice { .. }
            | Command::Void
            | Command::ResumeDevice { .. }
            | Command::Register { .. }
            | Command::ResumeInLife { .. }
            | Command::ResumeInFamily { .. }
            | Command::LogOutAll
            | Command::AsDevice { .. }
            | Command::WithPassword { .. }
            | Command::DevicesSeen { .. }
            | Command::EndUnused { .. }
            | Command::SkipNumbers { .. }
            | Command::DeleteOld { .. } => None,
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
    /// The command was carried out, and there is nothing more to report.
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
    /// The number of a device's write is neither the next one nor among the last ones. It differs from
    /// [`Refusal::SequenceGap`], after which a node discards its own numbers.
    DeviceSequenceGap,
    /// The request to resume arrived after a later one of the same run of the same program.
    Overtaken,
    /// The state knows the node by another key.
    OtherKey,
    /// The account has another password than the one that was checked.
    PasswordChanged,
    /// Another authority has to reach its next stage first.
    OutOfTurn,
    /// The device has used this number for another write.
    NumberTaken,
}
