//! The changes that rules may make.

use serde::Serialize;
use wire::replication::command::{CaStage, Writer};
use wire::v2::admin::Setting;

use super::rows::{NameKeys, NextIds, Revocation, TokenRole};
use crate::admin::{AuditRow, Flags, ImportKey, ImportProgress, Invitation, InvitationFilter, Report};
use crate::credential::StoredCredential;
use crate::message::References;
use crate::push::Subscription;
use crate::room::{Membership, Notice, Room, Webhook};
use crate::sign_in::SecondFactor;

/// One change of the state, with the row as it is afterwards.
///
/// Changes are encoded into the chained hash. So variants and fields are only ever appended, and changing an existing
/// one needs a new cluster version.
///
/// `changed` is the change number. It is taken from [`NextIds::message`], which is then incremented.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Change<'a> {
    /// A new account.
    UserAdded {
        /// Id of the account, taken from [`NextIds::user`].
        id: u64,
        /// Name of the account.
        name: &'a str,
        /// Keys of the name.
        keys: NameKeys<'a>,
        /// Nickname of the account.
        nickname: &'a str,
        /// Search key of the nickname.
        nickname_search: &'a str,
        /// The new credential of the account.
        password_hash: StoredCredential<&'a str>,
        /// View limit of the account.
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
        /// Number of this change.
        changed: u64,
    },
    /// An account has another view limit.
    ViewLimitSet {
        /// Id of the account.
        id: u64,
        /// The new limit.
        limit: u32,
        /// Number of this change.
        changed: u64,
    },
    /// A new conversation, with all receipts at 0.
    ConversationAdded {
        /// Id of the conversation, taken from [`NextIds::conversation`].
        id: u64,
        /// Text id of the conversation.
        legacy_id: &'a str,
        /// User ids of the members, ascending.
        members: &'a [u64],
        /// Time of the creation in milliseconds since 1970.
        time_ms: u64,
        /// Number of this change.
        changed: u64,
    },
    /// A new message.
    MessageAdded {
        /// Id of the message, taken from [`NextIds::message`]. Also the number of this change.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation, one above the last.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// Text of the message.
        text: &'a str,
        /// Writer of the message. It is kept permanently, so that a late retry is recognised.
        writer: Writer,
        /// Sequence number of the write.
        seq: u64,
        /// Reply, mentions and attachments, whose files become sent.
        references: &'a References,
    },
    /// A message is deleted. Its row stays as a tombstone, without the text, the details and the files.
    MessageDeleted {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// Number of this change.
        changed: u64,
    },
    /// A new join code.
    CodeAdded {
        /// SHA-256 of the code's secret.
        hash: &'a [u8; 32],
        /// End of validity in milliseconds since 1970.
        expires_ms: u64,
    },
    /// A node has used a join code.
    CodeUsed {
        /// SHA-256 of the code's secret.
        hash: &'a [u8; 32],
        /// Id of the node.
        node: u64,
    },
    /// Old join codes are forgotten.
    CodesForgotten {
        /// Time in milliseconds since 1970. Codes that expired before it are forgotten.
        expired_before_ms: u64,
    },
    /// A writer has a new position. With a higher epoch, all outcomes kept for the device are forgotten.
    WriterMoved {
        /// Writer with its epoch.
        writer: Writer,
        /// Last sequence number that was applied.
        last_seq: u64,
        /// Outcomes to keep, in postcard: `kept_count` of them, from `kept_first` on. Empty if there are none.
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
    /// A member's receipts have advanced.
    ReceiptsAdvanced {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Messages up to this number are on a device. Never below `read`.
        delivered: u64,
        /// Messages up to this number were read.
        read: u64,
        /// Number of this change.
        changed: u64,
    },
    /// A member has cleared their own view of a conversation.
    ViewCleared {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Number of the last message that is gone from the view.
        upto: u64,
        /// Number of this change.
        changed: u64,
    },
    /// An account has another nickname.
    NicknameSet {
        /// Id of the account.
        id: u64,
        /// The new nickname.
        nickname: &'a str,
        /// Search key of the nickname.
        search: &'a str,
        /// Number of this change.
        changed: u64,
    },
    /// An account has another password.
    PasswordSet {
        /// Id of the account.
        id: u64,
        /// The new credential of the account.
        password_hash: StoredCredential<&'a str>,
    },
    /// A new device.
    DeviceAdded {
        /// Id of the device.
        id: u64,
        /// User id of the owner.
        user: u64,
        /// Name that the client gave to the device.
        name: &'a str,
        /// Time of the login in milliseconds since 1970.
        time_ms: u64,
    },
    /// A device is in use, or has logged in again.
    DeviceSeen {
        /// Id of the device.
        id: u64,
        /// New name of the device, if the client sent one.
        name: Option<&'a str>,
        /// Time of the use in milliseconds since 1970.
        time_ms: u64,
    },
    /// A device is logged out for good. Its position as a writer and its kept outcomes are removed. So are its tokens,
    /// unless the logout [is deliberate](Revocation::is_deliberate): then they identify the client that must be told.
    DeviceRevoked {
        /// Id of the device.
        id: u64,
        /// User id of the owner.
        user: u64,
        /// Time of the logout in milliseconds since 1970.
        time_ms: u64,
        /// Reason for the logout, for a client that is connected as the device. It is not stored, and so no part of the
        /// hash.
        #[serde(skip_serializing)]
        why: Revocation,
    },
    /// A new or known token takes a role.
    TokenSet {
        /// Id of the device.
        device: u64,
        /// SHA-256 of the token.
        hash: &'a [u8; 32],
        /// New role of the token.
        role: TokenRole,
        /// New rank of the token.
        rank: u64,
    },
    /// A token is forgotten.
    TokenDropped {
        /// SHA-256 of the token.
        hash: &'a [u8; 32],
    },
    /// Clients at an address may act for a user.
    AddressBound {
        /// The address as IPv6. An IPv4 address is mapped.
        address: &'a [u8; 16],
        /// Id of the user.
        user: u64,
        /// End of the permission in milliseconds since 1970.
        until_ms: u64,
        /// The process that accepted the login, as a writer.
        by: Writer,
    },
    /// Clients at an address may no longer act for a user.
    AddressFreed {
        /// The address as IPv6. An IPv4 address is mapped.
        address: &'a [u8; 16],
        /// Id of the user.
        user: u64,
    },
    /// Permissions of addresses have ended with time.
    AddressesExpired {
        /// Time in milliseconds since 1970. Permissions that ended before it are removed.
        before_ms: u64,
    },
    /// The tombstone of a logged-out device is pruned.
    DeviceForgotten {
        /// Id of the device.
        id: u64,
        /// User id of the owner.
        user: u64,
    },
    /// The key of a node is recorded.
    NodeKeySet {
        /// Id of the node.
        node: u64,
        /// SHA-256 of the node's public key.
        key: &'a [u8; 32],
    },
    /// A new device that represents the legacy clients at one address.
    LegacyDeviceAdded {
        /// Id of the device.
        id: u64,
        /// User id of the owner.
        user: u64,
        /// Name of the device, which holds the address of the clients.
        name: &'a str,
        /// Time of the login in milliseconds since 1970.
        time_ms: u64,
    },
    /// Ids and change numbers are skipped, because lost entries may have used them.
    NumbersSkipped {
        /// Id of the process that started from an older data directory.
        gap_id: &'a [u8; 16],
        /// Last change number before the gap.
        after: u64,
        /// First ids after the gap.
        next: NextIds,
    },
    /// A CA has reached a rotation stage. An offered CA replaces an earlier offer, and a sole CA replaces all others.
    CaSet {
        /// Certificate of the CA, DER.
        certificate: &'a [u8],
        /// Stage that the CA has reached.
        stage: CaStage,
    },
    /// All join codes are deleted, whenever they expire.
    JoinCodesCleared,
    /// The keys of nodes that are neither members nor removed are deleted.
    OrphanKeysDropped,
    /// A row of a small synced table is set, see [`crate::records`].
    RecordSet {
        /// Id of the user whose devices receive the row.
        owner: u64,
        /// Name of the table.
        name: &'a str,
        /// Key of the row.
        key: u64,
        /// New value; 0 leaves a tombstone.
        value: u64,
        /// Number of this change.
        changed: u64,
    },
    /// A room is new, or has other settings or another size.
    RoomSet {
        /// Id of the room. That of a new one is taken from [`NextIds::conversation`].
        id: u64,
        /// The room as it is afterwards.
        room: &'a Room,
        /// Number of this change; `None` if the members are not notified.
        touched: Option<u64>,
    },
    /// A user has another role or floor in a room.
    MembershipSet {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        user: u64,
        /// The membership as it is afterwards.
        membership: Membership,
        /// Number of this change.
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
        /// Number of this change.
        changed: u64,
    },
    /// A new notice, which is a message with sender 0.
    NoticeAdded {
        /// Id of the message, taken from [`NextIds::message`]. Also the number of this change.
        id: u64,
        /// Id of the room.
        room: u64,
        /// Number of the message in its room, one above the last.
        number: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// What the notice reports.
        notice: Notice,
        /// Name or topic, where the notice has one.
        text: &'a str,
    },
    /// The oldest rows of a deleted room, messages and tombstones, are removed.
    RoomPurged {
        /// Id of the room.
        room: u64,
        /// Most messages, and most tombstones, that are removed.
        count_max: u32,
    },
    /// An account has other flags.
    FlagsSet {
        /// Id of the account.
        id: u64,
        /// The flags as they are afterwards.
        flags: Flags,
        /// Number of this change.
        changed: u64,
    },
    /// A setting of the cluster is set.
    PolicySet {
        /// The setting.
        setting: Setting,
        /// Its new value.
        value: u64,
    },
    /// An invitation or reset link is new.
    InvitationSet {
        /// SHA-256 of its code.
        digest: &'a [u8; 32],
        /// The invitation as it is afterwards.
        invitation: &'a Invitation,
    },
    /// Invitations and reset links end, if there are any. Those that nobody has used are removed.
    InvitationsDropped(InvitationFilter<'a>),
    /// A new report, under an id above all earlier ones.
    ReportAdded(&'a Report),
    /// The report with this id is removed.
    ReportDropped(u64),
    /// A new row of the audit log. The oldest of its class is removed beyond [`wire::limits::AUDIT_ROWS_MAX`].
    Audited(AuditRow<'a>),
    /// The oldest rows of a conversation or room, messages and tombstones, are removed.
    MessagesExpired {
        /// Id of the conversation or room.
        conversation: u64,
        /// Only rows up to this number are removed.
        upto: u64,
        /// Most messages, and most tombstones, that are removed.
        count_max: u32,
    },
    /// The floor of a room has risen, because its messages have expired.
    RoomFloorRaised {
        /// Id of the room.
        room: u64,
        /// New value of [`Retention::floor`](crate::room::Retention::floor).
        floor: u64,
        /// Number of this change.
        changed: u64,
    },
    /// An import has begun or advanced. [`NextIds`] rise above the ids that it has reserved.
    ImportAdvanced {
        /// SHA-256 of its file.
        digest: &'a [u8; 32],
        /// The import as it is afterwards.
        progress: ImportProgress,
    },
    /// A cluster record is replaced.
    ClusterRecordSet {
        /// Which record.
        id: u8,
        /// Number of such changes so far, this one included.
        revision: u64,
        /// The encoded record.
        value: &'a [u8],
    },
    /// A message has another text or other mentions.
    MessageEdited {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// The new text.
        text: &'a str,
        /// The new mentions.
        mentions: &'a [u64],
        /// Those of `mentions` that the message did not have before.
        added: &'a [u64],
        /// Time of the edit in milliseconds since 1970.
        time_ms: u64,
        /// Number of this change.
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
        /// The emoji.
        emoji: &'a str,
        /// Whether the user has the reaction afterwards.
        on: bool,
        /// Number of users who have it afterwards.
        count: u64,
        /// Number of this change.
        changed: u64,
    },
    /// An upload has begun.
    FileBegun {
        /// Id of the file, taken from [`NextIds::message`].
        id: u64,
        /// Id of the user who uploads it.
        owner: u64,
        /// Number by which that user names the upload.
        key: u64,
        /// Size of the file in bytes.
        size: u64,
        /// SHA-256 of the file.
        sha256: &'a [u8; 32],
        /// Time of the beginning in milliseconds since 1970.
        time_ms: u64,
    },
    /// A majority of the voters has the file with this id.
    FileStored(u64),
    /// The file with this id is removed, other than with its message.
    FileDropped(u64),
    /// A new webhook.
    WebhookAdded {
        /// SHA-256 of its code.
        digest: &'a [u8; 32],
        /// The webhook.
        webhook: Webhook,
    },
    /// A webhook has posted a message with an idempotency key.
    WebhookKeyUsed {
        /// User id of the webhook.
        user: u64,
        /// SHA-256 of the key.
        key: &'a [u8; 32],
        /// Id of the message.
        message: u64,
        /// Time of the message in milliseconds since 1970.
        time_ms: u64,
        /// Some of the keys from before this time are removed.
        since_ms: u64,
    },
    /// The password was entered again on a device.
    PasswordEntered {
        /// Id of the device.
        device: u64,
        /// Time in milliseconds since 1970.
        time_ms: u64,
    },
    /// A member leaves a room.
    MembershipEnded {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        user: u64,
        /// Number above which the user could see the messages.
        floor: u64,
        /// Number of the newest message.
        last: u64,
    },
    /// Somebody has taken one use of an invitation.
    InvitationUsed {
        /// SHA-256 of its code.
        digest: &'a [u8; 32],
        /// Id of the user.
        user: u64,
    },
    /// The organisation has another name.
    OrganisationNamed(&'a str),
    /// An account has another user name. The former one stays reserved for a while.
    UserRenamed {
        /// Id of the account.
        id: u64,
        /// The new name.
        name: &'a str,
        /// Keys of the name.
        keys: NameKeys<'a>,
        /// Time in milliseconds since 1970.
        time_ms: u64,
    },
    /// A message is pinned or unpinned, or has another number of replies.
    MessageAnnotated {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// Whether it is pinned.
        pinned: bool,
        /// Number of its replies.
        replies: u64,
        /// Number of this change.
        changed: u64,
    },
    /// The picture of a room, or else of a user, is replaced. A [`Change::ProfileSet`] or [`Change::RoomSet`] follows.
    PictureSet {
        /// Id of the user, or 0.
        user: u64,
        /// Id of the room, or 0.
        room: u64,
        /// Id of the new picture, which is the number of the change that follows.
        id: u64,
        /// Its bytes; empty for none.
        jpeg: &'a [u8],
    },
    /// An account has another picture or status line.
    ProfileSet {
        /// Id of the account.
        id: u64,
        /// Id of its picture; 0 for none.
        picture: u64,
        /// Its status line.
        status: &'a str,
        /// Number of this change.
        changed: u64,
    },
    /// The push subscription of a device is set or removed. Another device with its endpoint loses that.
    PushSet {
        /// Id of the device.
        device: u64,
        /// Id of its user.
        user: u64,
        /// The new one.
        subscription: Option<&'a Subscription>,
    },
    /// The subscription with this endpoint is removed, if there is one.
    PushExpired(&'a Subscription),
    /// The second factor of the user with this id is set or removed.
    SecondFactorSet(u64, Option<&'a SecondFactor>),
    /// An import remembers a number.
    ImportKeySet {
        /// What the number is.
        key: ImportKey,
        /// The number.
        value: u64,
    },
    /// An imported account was a webhook before it was deleted.
    CreatorSet {
        /// User id of the webhook.
        user: u64,
        /// User id of its creator.
        by: u64,
    },
}
