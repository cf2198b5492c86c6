//! The changes that the rules of the state machine can make to the replicated state.

use serde::Serialize;
use wire::replication::command::{CaStage, Writer};
use wire::v2::admin::Setting;

use super::rows::{NameKeys, NextIds, Revocation, TokenRole};
use crate::admin::{AuditRow, Flags, ImportKey, ImportProgress, Invitation, InvitationFilter, Report, ReportContext};
use crate::alarm::{Alarm, Attendance};
use crate::alert::AlertKey;
use crate::credential::StoredCredential;
use crate::file::Attachment;
use crate::message::References;
use crate::push::Subscription;
use crate::room::{Membership, Notice, Room, Webhook};
use crate::sign_in::{FailedLogin, FailureFilter, SecondFactor, SourceNames, Target};
use crate::time::VerifiedDate;

/// One change to the replicated state. Its fields hold the new values of the changed row.
///
/// Every change is serialized into the state hash that replicas compare. Variants and fields may therefore only be
/// appended, and altering an existing one needs a new cluster version.
///
/// A field named `changed` is the change number, which orders all user-visible changes for sync. It is taken from
/// [`NextIds::message`], which is then incremented.
///
/// This type does not implement `Debug`, because changes hold the texts of messages.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Change<'a> {
    /// An account is created.
    UserAdded {
        /// Id of the account, taken from [`NextIds::user`].
        id: u64,
        /// Name of the account.
        name: &'a str,
        /// The normalised forms of the user name, for lookup, look-alike detection and search.
        keys: NameKeys<'a>,
        /// Nickname of the account.
        nickname: &'a str,
        /// The normalised form of the nickname that user search matches against.
        nickname_search: &'a str,
        /// The new credential of the account.
        password_hash: StoredCredential<&'a str>,
        /// Maximum number of unread messages that one request delivers to this user.
        view_limit: u32,
        /// Time of the sign-up in milliseconds since 1970.
        time_ms: u64,
    },
    /// An account is deleted. Its password hash, records and webhook are removed, and its name stays reserved for a while.
    UserDeleted {
        /// Id of the account.
        id: u64,
        /// Time of the deletion in milliseconds since 1970.
        time_ms: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The view limit of an account changes.
    ViewLimitSet {
        /// Id of the account.
        id: u64,
        /// The new maximum number of unread messages that one request delivers.
        limit: u32,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A direct conversation is created. The read and delivery receipts of its members start at 0.
    ConversationAdded {
        /// Id of the conversation, taken from [`NextIds::conversation`].
        id: u64,
        /// The text by which legacy clients identify the conversation.
        legacy_id: &'a str,
        /// User ids of the members, ascending.
        members: &'a [u64],
        /// Time of the creation in milliseconds since 1970.
        time_ms: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A user's message is appended to a conversation or room.
    MessageAdded {
        /// Id of the message, taken from [`NextIds::message`]. The id is also the change number.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation: one more than the number of the previous message.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// Text of the message.
        text: &'a str,
        /// The device or node that wrote the message. It is kept permanently, so that a late retry is recognised.
        writer: Writer,
        /// Sequence number of the write.
        seq: u64,
        /// The reply target, the mentions and the attachments of the message. The attached files are marked as sent.
        references: &'a References,
    },
    /// A message is deleted. Its row stays as a tombstone, without the text, the details and the files.
    MessageDeleted {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A join code is issued, with which a new node can join the cluster.
    CodeAdded {
        /// SHA-256 of the code's secret.
        hash: &'a [u8; 32],
        /// Time at which the join code expires, in milliseconds since 1970.
        expires_ms: u64,
    },
    /// A node has used a join code.
    CodeUsed {
        /// SHA-256 of the code's secret.
        hash: &'a [u8; 32],
        /// Id of the node.
        node: u64,
    },
    /// Expired join codes are deleted.
    CodesForgotten {
        /// Join codes that expired before this time, in milliseconds since 1970, are deleted.
        expired_before_ms: u64,
    },
    /// The last applied sequence number of a writer (a device or a node) advances. If the writer's epoch has increased,
    /// the outcomes that were kept for answering its retries are deleted.
    WriterMoved {
        /// The device or node whose writes were applied, with its current epoch.
        writer: Writer,
        /// Last sequence number that was applied.
        last_seq: u64,
        /// The postcard-encoded outcomes of `kept_count` writes, starting at the sequence number `kept_first`. They are
        /// kept for answering retries. Empty if there are none.
        kept: &'a [u8],
        /// Sequence number of the first kept outcome.
        kept_first: u64,
        /// Number of kept outcomes.
        kept_count: u32,
    },
    /// A node is removed from the cluster.
    NodeRemoved {
        /// Id of the node.
        node: u64,
        /// Name of the node.
        name: &'a str,
        /// Name of the server on which an operator requested the removal.
        by: &'a str,
        /// Time of the removal in milliseconds since 1970.
        time_ms: u64,
    },
    /// The delivery and read receipts of a member of a direct conversation advance.
    ReceiptsAdvanced {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Messages up to this number were delivered to a device of the member. This is never less than `read`.
        delivered: u64,
        /// Messages up to this number were read.
        read: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A member has cleared their own view of a conversation.
    ViewCleared {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Messages up to this number are no longer shown to the member.
        upto: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The nickname of an account changes.
    NicknameSet {
        /// Id of the account.
        id: u64,
        /// The new nickname.
        nickname: &'a str,
        /// The normalised form of the nickname that user search matches against.
        search: &'a str,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The stored credential of an account is replaced.
    PasswordSet {
        /// Id of the account.
        id: u64,
        /// The new credential of the account.
        password_hash: StoredCredential<&'a str>,
    },
    /// A user logs in on a new device.
    DeviceAdded {
        /// Id of the device.
        id: u64,
        /// Id of the user who owns the device.
        user: u64,
        /// Name that the client gave to the device.
        name: &'a str,
        /// Time of the login in milliseconds since 1970.
        time_ms: u64,
    },
    /// The time at which a device was last used is updated, for example when it logs in again.
    DeviceSeen {
        /// Id of the device.
        id: u64,
        /// New name of the device, if the client sent one.
        name: Option<&'a str>,
        /// Time of the use in milliseconds since 1970.
        time_ms: u64,
    },
    /// A device is logged out permanently, and its sequence number and kept outcomes are deleted.
    ///
    /// Its tokens are deleted too, unless the logout [is deliberate](Revocation::is_deliberate). In that case the
    /// tokens stay, so that the cluster can recognise the client and tell it about the logout.
    DeviceRevoked {
        /// Id of the device.
        id: u64,
        /// Id of the user who owns the device.
        user: u64,
        /// Time of the logout in milliseconds since 1970.
        time_ms: u64,
        /// Reason for the logout, which is sent to a client that is connected as the device. The reason is not stored,
        /// so it is left out of the state hash.
        #[serde(skip_serializing)]
        why: Revocation,
    },
    /// A device token is added, or an existing token gets a new role.
    TokenSet {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token.
        hash: &'a [u8; 32],
        /// New role of the token.
        role: TokenRole,
        /// Orders the tokens of a device: a token that received its role later has a higher rank.
        rank: u64,
    },
    /// A device token is deleted.
    TokenDropped {
        /// SHA-256 of the token.
        hash: &'a [u8; 32],
    },
    /// Legacy clients at an IP address are allowed to act for a user without a password.
    AddressBound {
        /// The IP address of the clients, as IPv6. An IPv4 address is stored in its IPv4-mapped form.
        address: &'a [u8; 16],
        /// Id of the user.
        user: u64,
        /// Time at which the login of the address expires, in milliseconds since 1970.
        until_ms: u64,
        /// The node that accepted the login, with the epoch that identifies its process.
        by: Writer,
    },
    /// Legacy clients at an IP address are no longer allowed to act for a user without a password.
    AddressFreed {
        /// The IP address of the clients, as IPv6. An IPv4 address is stored in its IPv4-mapped form.
        address: &'a [u8; 16],
        /// Id of the user.
        user: u64,
    },
    /// Expired logins of legacy clients, which are bound to IP addresses, are deleted.
    AddressesExpired {
        /// Logins that expired before this time, in milliseconds since 1970, are deleted.
        before_ms: u64,
    },
    /// The tombstone of a logged-out device is pruned.
    DeviceForgotten {
        /// Id of the device.
        id: u64,
        /// Id of the user who owns the device.
        user: u64,
    },
    /// The public key of a node is pinned.
    NodeKeySet {
        /// Id of the node.
        node: u64,
        /// SHA-256 of the node's public key.
        key: &'a [u8; 32],
    },
    /// A device is created that represents all legacy clients of a user at one IP address.
    LegacyDeviceAdded {
        /// Id of the device.
        id: u64,
        /// Id of the user who owns the device.
        user: u64,
        /// Name of the device, which holds the address of the clients.
        name: &'a str,
        /// Time of the login in milliseconds since 1970.
        time_ms: u64,
    },
    /// A range of ids and change numbers is skipped, because log entries that were lost may have used them.
    NumbersSkipped {
        /// Random id of the skipped range, which ensures that each range is skipped only once.
        gap_id: &'a [u8; 16],
        /// Last change number before the gap.
        after: u64,
        /// First ids after the gap.
        next: NextIds,
    },
    /// A certificate authority (CA) reaches a stage of CA rotation. A newly offered CA replaces any earlier offer, and
    /// a CA that becomes the only trusted one replaces all others.
    CaSet {
        /// Certificate of the CA, DER.
        certificate: &'a [u8],
        /// Stage that the CA has reached.
        stage: CaStage,
    },
    /// All join codes are deleted, including those that have not expired.
    JoinCodesCleared,
    /// The pinned keys of nodes that are neither current nor removed members of the cluster are deleted.
    OrphanKeysDropped,
    /// A row is set in one of the small tables that are synced between a user's devices; see [`crate::records`].
    RecordSet {
        /// Id of the user whose devices receive the row.
        owner: u64,
        /// Name of the table.
        name: &'a str,
        /// Key of the row.
        key: u64,
        /// The new value. The value 0 deletes the row and leaves a tombstone.
        value: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A room is created, or its settings or its member count change.
    RoomSet {
        /// Id of the room. The id of a new room is taken from [`NextIds::conversation`].
        id: u64,
        /// The new row of the room.
        room: &'a Room,
        /// The change number, or `None` if the members are not notified of this change.
        touched: Option<u64>,
    },
    /// A user's role in a room changes, or the message number up to which the room's history is hidden from the user.
    MembershipSet {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        user: u64,
        /// The new row of the user's membership.
        membership: Membership,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A member's read position in a room has advanced.
    RoomRead {
        /// Id of the room.
        room: u64,
        /// User id of the member.
        user: u64,
        /// Messages up to this number were read.
        read: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A notice is appended to a room. A notice reports an event such as a join, and is stored as a message with sender
    /// 0.
    NoticeAdded {
        /// Id of the message, taken from [`NextIds::message`]. The id is also the change number.
        id: u64,
        /// Id of the room.
        room: u64,
        /// Number of the notice in its room: one more than the number of the previous message.
        number: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// The event that the notice reports.
        notice: Notice,
        /// The room name or topic to which the event refers; empty for other events.
        text: &'a str,
    },
    /// A batch of the oldest messages and tombstones of a deleted room is removed.
    RoomPurged {
        /// Id of the room.
        room: u64,
        /// Maximum number of messages to remove. The same maximum applies separately to tombstones.
        count_max: u32,
    },
    /// The flags of an account change, for example when it is suspended or made an administrator.
    FlagsSet {
        /// Id of the account.
        id: u64,
        /// The new flags of the account.
        flags: Flags,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A cluster-wide setting changes.
    PolicySet {
        /// The setting that changes.
        setting: Setting,
        /// The new value of the setting.
        value: u64,
    },
    /// An invitation, a password reset link or a login link is created.
    InvitationSet {
        /// SHA-256 of the secret code in the link.
        digest: &'a [u8; 32],
        /// The new row of the invitation or link.
        invitation: &'a Invitation,
    },
    /// The invitations and links that match the filter become invalid. The row of an invitation is kept only if
    /// somebody has used it.
    InvitationsDropped(InvitationFilter<'a>),
    /// An abuse report is stored. It gets a higher id than all earlier reports.
    ReportAdded(&'a Report),
    /// The abuse report with this id is removed.
    ReportDropped(u64),
    /// A row is appended to the audit log. If its class then has more than [`wire::limits::AUDIT_ROWS_MAX`] rows, the
    /// oldest row of that class is removed.
    Audited(AuditRow<'a>),
    /// A batch of the oldest messages and tombstones of a conversation or room is removed, because their retention
    /// period has ended.
    MessagesExpired {
        /// Id of the conversation or room.
        conversation: u64,
        /// Only rows up to this number are removed.
        upto: u64,
        /// Maximum number of messages to remove. The same maximum applies separately to tombstones.
        count_max: u32,
    },
    /// The oldest messages of a room are hidden from all members, because their retention period has ended.
    RoomFloorRaised {
        /// Id of the room.
        room: u64,
        /// New value of [`Retention::floor`](crate::room::Retention::floor).
        floor: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// An import begins or makes progress. [`NextIds`] is raised above the ids that the import has reserved.
    ImportAdvanced {
        /// SHA-256 of the imported file.
        digest: &'a [u8; 32],
        /// The new progress of the import.
        progress: ImportProgress,
    },
    /// A cluster record is replaced. Cluster records hold settings and keys that all nodes share (docs/adr/0064).
    ClusterRecordSet {
        /// Id of the cluster record.
        id: u8,
        /// Number of times that the cluster record has been set, including this time.
        revision: u64,
        /// The encoded record.
        value: &'a [u8],
    },
    /// The text or the mentions of a message are edited.
    MessageEdited {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// The new text.
        text: &'a str,
        /// Ids of all users whom the edited message mentions.
        mentions: &'a [u64],
        /// Ids of the users whom the message did not mention before this edit.
        added: &'a [u64],
        /// Time of the edit in milliseconds since 1970.
        time_ms: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A user has added or removed a reaction.
    ReactionSet {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// Id of the user.
        user: u64,
        /// The emoji of the reaction.
        emoji: &'a str,
        /// True if the reaction is added, and false if it is removed.
        on: bool,
        /// Number of users who have reacted with this emoji, after this change.
        count: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The upload of a file begins.
    FileBegun {
        /// Id of the file, taken from [`NextIds::message`].
        id: u64,
        /// Id of the user who uploads the file.
        owner: u64,
        /// The number that the client has chosen to identify the upload, so that it can retry or resume it.
        key: u64,
        /// Size of the file in bytes.
        size: u64,
        /// SHA-256 of the file.
        sha256: &'a [u8; 32],
        /// Time at which the upload began, in milliseconds since 1970.
        time_ms: u64,
    },
    /// A majority of the voting nodes has stored the file with this id.
    FileStored(u64),
    /// The file with this id is removed. Files that are removed because their message is deleted do not use this
    /// change.
    FileDropped(u64),
    /// An incoming webhook is created.
    WebhookAdded {
        /// SHA-256 of the secret code in the link.
        digest: &'a [u8; 32],
        /// The account, the room and the creator of the webhook.
        webhook: Webhook,
    },
    /// A webhook has posted a message with an idempotency key.
    WebhookKeyUsed {
        /// User id of the webhook.
        user: u64,
        /// SHA-256 of the idempotency key.
        key: &'a [u8; 32],
        /// Id of the message.
        message: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// Idempotency keys from before this time have expired. This change also removes some of them.
        since_ms: u64,
    },
    /// The password was entered again on a device.
    PasswordEntered {
        /// Id of the device.
        device: u64,
        /// Time of this change in milliseconds since 1970.
        time_ms: u64,
    },
    /// A member leaves a room.
    MembershipEnded {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        user: u64,
        /// The user could see the room's messages above this number.
        floor: u64,
        /// Number of the room's newest message at the time when the user left.
        last: u64,
    },
    /// A user uses an invitation, which reduces its remaining uses by one.
    InvitationUsed {
        /// SHA-256 of the secret code in the link.
        digest: &'a [u8; 32],
        /// Id of the user.
        user: u64,
    },
    /// The organisation is renamed.
    OrganisationNamed(&'a str),
    /// The user name of an account changes. The former name stays reserved for [`wire::limits::NAME_RESERVATION_MS`].
    UserRenamed {
        /// Id of the account.
        id: u64,
        /// The new user name.
        name: &'a str,
        /// The normalised forms of the user name, for lookup, look-alike detection and search.
        keys: NameKeys<'a>,
        /// Time of this change in milliseconds since 1970.
        time_ms: u64,
    },
    /// A message is pinned or unpinned, or its reply count changes.
    MessageAnnotated {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// Whether the message is pinned after this change.
        pinned: bool,
        /// Number of replies to the message after this change.
        replies: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The picture of a user or a room is replaced. A [`Change::ProfileSet`] or [`Change::RoomSet`] follows, which
    /// stores the id of the new picture.
    PictureSet {
        /// Id of the user who owns the picture, or 0 for the picture of a room.
        user: u64,
        /// Id of the room that owns the picture, or 0 for the picture of a user.
        room: u64,
        /// Id of the new picture, which equals the change number of the following change; 0 if the picture is removed.
        id: u64,
        /// The JPEG bytes of the picture; empty if the picture is removed.
        jpeg: &'a [u8],
    },
    /// The picture or the status line of an account changes.
    ProfileSet {
        /// Id of the account.
        id: u64,
        /// Id of the account's picture; 0 if it has none.
        picture: u64,
        /// The status line of the account; empty if it has none.
        status: &'a str,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The push subscription of a device is set or removed. If another device has the same endpoint, its subscription
    /// is removed.
    PushSet {
        /// Id of the device.
        device: u64,
        /// Id of the user who owns the device.
        user: u64,
        /// The new subscription, or `None` to remove the subscription.
        subscription: Option<&'a Subscription>,
    },
    /// The push subscription with the same endpoint is removed, if there is one.
    PushExpired(&'a Subscription),
    /// The second factor of the user with this id is set or removed.
    SecondFactorSet(u64, Option<&'a SecondFactor>),
    /// An import stores a value that later imports of the same source need, such as the id that it gave to a person.
    ImportKeySet {
        /// The key, which determines the meaning of `value`.
        key: ImportKey,
        /// The id, message number or flag that is stored under `key`.
        value: u64,
    },
    /// The creator of an imported webhook account is recorded, although that account is already deleted.
    CreatorSet {
        /// User id of the webhook.
        user: u64,
        /// Id of the user who created the webhook.
        by: u64,
    },
    /// An attempt at a directory password is counted. This change also removes some expired attempts.
    LoginFailed {
        /// Whose password is tried.
        target: Target<'a>,
        /// The attempt.
        failure: &'a FailedLogin,
        /// Whether earlier attempts still count against the target.
        is_repeat: bool,
        /// Whether no attempt is left for unknown clients after this one.
        pauses: bool,
    },
    /// The selected failed directory logins are forgotten.
    FailedLoginsCleared(FailureFilter<'a>),
    /// A person has logged in from a network. Only their newest [`crate::sign_in::KNOWN_NETWORKS_MAX`] networks are kept.
    NetworkUsed {
        /// The person in the directory.
        identity: StoredCredential<&'a str>,
        /// The client's IPv4 address or IPv6 prefix.
        network: &'a str,
        /// Time of the login in milliseconds since 1970.
        time_ms: u64,
    },
    /// The names of an account's owner at the directory or provider are stored. They are removed when the account is
    /// deleted or gets another credential, and so are its known networks and its reservation.
    SourceNamesSet {
        /// Id of the account.
        user: u64,
        /// The names.
        names: &'a SourceNames,
    },
    /// An imported account is reserved for a person in the directory, in place of any other account with this key.
    ReservedForDirectory {
        /// Id of the account.
        user: u64,
        /// The person's id or login name in the directory, in lower case.
        key: &'a str,
    },
    /// The report of the preceding [`Change::ReportAdded`] gets the rest of its copy. Only the rules of release 0.2.0
    /// make this change.
    ReportContextAdded(&'a ReportContext),
    /// A user who has given a room a picture becomes the one who is responsible in reports about the room. Only the
    /// rules of release 0.2.0 make this change.
    RoomAttributed {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        by: u64,
    },
    /// The verified date has a new checkpoint.
    DateSet(VerifiedDate),
    /// Links, join codes and the last use and login of devices that are dated in the future get the present date. A link keeps
    /// its length of validity.
    CredentialsRedated {
        /// Time after which a date counts as future, in milliseconds since 1970.
        after_ms: u64,
        /// The present time, in milliseconds since 1970.
        time_ms: u64,
    },
    /// The number of backups that administrators have asked for is incremented.
    BackupRequested,
    /// A device becomes a board, for as long as it has a row.
    BoardDeclared {
        /// Id of the device.
        device: u64,
    },
    /// The meeting URL is set, or with `None` removed.
    MeetingUrlSet(Option<&'a str>),
    /// An alarm is raised, or ends.
    AlarmSet {
        /// Id of the room.
        room: u64,
        /// The alarm.
        alarm: Alarm,
    },
    /// The roll call of a new alarm gets its people: the room's members, except bots and suspended accounts.
    RollCallBegun {
        /// Id of the room.
        room: u64,
        /// [`Alarm::number`] of the alarm.
        number: u64,
        /// Number of the open alarm that it follows. The people of that roll call are added too, and whoever needs help
        /// there needs it here.
        continues: Option<u64>,
    },
    /// An alarm from release 0.2.0 gets the roll call that follows from the room's members and their records.
    RollCallAdopted {
        /// Id of the room.
        room: u64,
        /// The alarm.
        alarm: Alarm,
    },
    /// A person's line in a roll call changes.
    AttendanceSet {
        /// Id of the room.
        room: u64,
        /// [`Alarm::number`] of the alarm.
        number: u64,
        /// Id of the person.
        user: u64,
        /// The new line.
        attendance: Attendance,
    },
    /// An alarm is removed with its roll call.
    RollCallErased {
        /// Id of the room.
        room: u64,
        /// [`Alarm::number`] of the alarm.
        number: u64,
    },
    /// A sender's fault has rung, or is over. The row goes with the alarm's message, because its key may reveal the text.
    AlertSet {
        /// Id of the room.
        room: u64,
        /// Id of the sender.
        sender: u64,
        /// Key of the fault.
        key: AlertKey,
        /// [`Alarm::number`] of the alarm with which it has rung; `None` once it is over.
        number: Option<u64>,
    },
    /// All faults of a sender in a room count as over.
    AlertsDropped {
        /// Id of the room.
        room: u64,
        /// Id of the sender.
        sender: u64,
    },
    /// A deleted account gets its [erased name](crate::account_names::erased_name). Its names are also taken out of its
    /// devices, the audit log, invitations and kept outcomes. Only digests of its user names stay, while those are reserved.
    NamesErased {
        /// Id of the account.
        id: u64,
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// A direct conversation gets another text id, because the former one holds an erased name.
    LegacyIdSet {
        /// Id of the conversation.
        id: u64,
        /// The text by which legacy clients identify the conversation.
        legacy_id: &'a str,
    },
    /// An imported message gets files that its first import lacked. Unlike an edit, this leaves no mark on it.
    FilesAttached {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// The new text, which names the files.
        text: &'a str,
        /// All attachments that the message has afterwards.
        files: &'a [Attachment],
        /// The change number, which orders this change for sync.
        changed: u64,
    },
    /// The imported report of the preceding [`Change::ReportContextAdded`] gets its copy of a picture.
    ReportPictureSet {
        /// Id of the picture, which is a change number.
        id: u64,
        /// The JPEG bytes of the picture.
        jpeg: &'a [u8],
    },
    /// The tokens of a device are set aside, before a logout that is not [deliberate](Revocation::is_deliberate).
    TokensLapsed {
        /// Id of the device.
        device: u64,
    },
    /// Devices whose tokens have lapsed count as logged out deliberately.
    LapsedDevicesRevoked {
        /// Id of their user; `None` for all users.
        user: Option<u64>,
    },
    /// A reply to a reply joins the thread of that one, or the tombstone of a reply keeps its thread.
    ThreadJoined {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// Number of the first message of the thread.
        thread: u64,
    },
}
