//! The storage interface of the state machine: lookups, and the changes that rules may make.
//!
//! Every change of a row is a [`Change`], passed to storage in order. So the chained hash covers everything that
//! happens to the state. Storage may buffer changes, such as the counters of a conversation, until its transaction
//! ends. Its own lookups must already see them.

mod rows;

use std::ops::Deref;
use std::sync::Arc;

use serde::Serialize;
use wire::replication::command::{CaStage, Writer};
use wire::v2::admin::Setting;

pub use self::rows::*;
use crate::admin::{AuditRow, Flags, ImportProgress, Invitation, InvitationFilter, Report};
use crate::file::File;
use crate::message::{Details, References};
use crate::room::{Membership, Notice, Room, Webhook, WebhookFilter};

/// Lookups that both the rules and queries need. They return an error only if storage fails.
pub trait Lookup {
    /// Error of a lookup when storage fails.
    type Error;

    /// The account with this id, deleted or not.
    fn user(&self, id: u64) -> Result<Option<Arc<User>>, Self::Error>;

    /// Id of the live account with this name.
    fn user_named(&self, name: &str) -> Result<Option<u64>, Self::Error>;

    /// Id of the live account with this folded name; `None` if there are several.
    fn user_folded(&self, fold: &str) -> Result<Option<u64>, Self::Error>;

    /// Ids of the accounts whose names collide with `name` (see [`wire::names::collide`]), given its fold and skeleton
    /// keys, in ascending order. Accounts deleted after `since_ms` count too; `u64::MAX` selects live ones only.
    fn users_colliding(&self, name: &str, keys: (&str, &str), since_ms: u64) -> Result<Vec<u64>, Self::Error>;

    /// Id of the live account with exactly this name, or else of the only one with its fold key, or else of the only one
    /// whose name collides with it.
    fn user_typed(&self, name: &str, keys: (&str, &str)) -> Result<Option<u64>, Self::Error> {
        if let Some(id) = self.user_named(name)?.map_or_else(|| self.user_folded(keys.0), |id| Ok(Some(id)))? {
            return Ok(Some(id));
        }
        let colliding = self.users_colliding(name, keys, u64::MAX)?;
        Ok(colliding.first().copied().filter(|_| colliding.len() == 1))
    }

    /// The direct conversation with this id.
    fn conversation(&self, id: u64) -> Result<Option<Arc<Conversation>>, Self::Error>;

    /// Id of the direct conversation of two users, in either order. Twice the same user means the notebook.
    fn direct(&self, one: u64, other: u64) -> Result<Option<u64>, Self::Error>;

    /// Id of the conversation with this text id.
    fn conversation_by_legacy_id(&self, legacy_id: &str) -> Result<Option<u64>, Self::Error>;

    /// Value of a setting of the cluster; `None` until it is first set.
    fn policy(&self, setting: Setting) -> Result<Option<u64>, Self::Error>;

    /// Value of a setting of the cluster, or its default.
    fn setting(&self, setting: Setting) -> Result<u64, Self::Error> {
        Ok(self.policy(setting)?.unwrap_or(setting.default_value()))
    }

    /// The invitation or reset link with this digest. It may have expired.
    fn invitation(&self, digest: &[u8; 32]) -> Result<Option<Invitation>, Self::Error>;

    /// Ids of the live administrators who are not suspended, in ascending order.
    fn admins(&self) -> Result<Vec<u64>, Self::Error>;

    /// The webhook with this digest.
    fn webhook(&self, digest: &[u8; 32]) -> Result<Option<Webhook>, Self::Error>;
}

/// The rows of the state as one transaction sees them. All methods return an error only if storage fails.
pub trait Rows: Lookup + Sized {
    /// Ids of the next new rows.
    fn next_ids(&self) -> NextIds;

    /// Number of the newest message that a conversation or room ever had. 0 if there was none, or if there is no such
    /// conversation.
    fn last_number(&self, conversation: u64) -> Result<u64, Self::Error>;

    /// User id of the sender of a message, or `None` if the message was deleted or never sent.
    fn sender(&self, conversation: u64, number: u64) -> Result<Option<u64>, Self::Error>;

    /// The message with this id, unless it is deleted.
    fn locate_message(&self, id: u64) -> Result<Option<MessageLocation>, Self::Error>;

    /// Whether the message with this id was sent with another text. A deleted or edited one has none to compare.
    fn has_other_text(&self, id: u64, text: &str) -> Result<bool, Self::Error>;

    /// Details of a message as `user` sees them. They are empty for one that was deleted or never sent.
    fn details(&self, conversation: u64, number: u64, user: u64) -> Result<Details, Self::Error>;

    /// Receipts of a member. All are 0 for a user who is not a member.
    fn member_receipts(&self, conversation: u64, user: u64) -> Result<MemberReceipts, Self::Error>;

    /// Ids of all users who share a direct conversation with `user`, including `user`, in ascending order.
    fn contacts(&self, user: u64) -> Result<Vec<u64>, Self::Error>;

    /// The person with this id, deleted or not.
    fn person(&self, user: u64) -> Result<Option<Person>, Self::Error>;

    /// The room with this id, deleted or not.
    fn room(&self, id: u64) -> Result<Option<Arc<Room>>, Self::Error>;

    /// Relation of a user to a room, or `None` if there never was one.
    fn membership(&self, room: u64, user: u64) -> Result<Option<Membership>, Self::Error>;

    /// Ids of the rooms of which a user is a member, in ascending order, without deleted rooms.
    fn rooms_of(&self, user: u64) -> Result<Vec<u64>, Self::Error>;

    /// The member other than `user` who is first in line to own a room: active people, then suspended ones, then bots;
    /// among those the highest role, then the longest-standing. Never a webhook.
    fn successor(&self, room: u64, user: u64) -> Result<Option<(u64, Membership)>, Self::Error>;

    /// The device with this id, logged out or not.
    fn device(&self, id: u64) -> Result<Option<Device>, Self::Error>;

    /// Ids of the devices on which a user is logged in, least recently used first.
    fn live_devices(&self, user: u64) -> Result<Vec<u64>, Self::Error>;

    /// Ids of all accounts that are not deleted, in ascending order.
    fn live_users(&self) -> Result<Vec<u64>, Self::Error>;

    /// Ids of the users with a logged-in device or an address-bound login, in ascending order.
    fn logged_in_users(&self) -> Result<Vec<u64>, Self::Error>;

    /// Id of the user's legacy-client device with this name, if it is not logged out.
    fn legacy_device(&self, user: u64, name: &str) -> Result<Option<u64>, Self::Error>;

    /// Password hash of a live account.
    fn password_hash(&self, user: u64) -> Result<Option<String>, Self::Error>;

    /// Ids of a user's devices that are logged out, except the newest `kept`. The oldest logout comes first, and there
    /// are `at_once` at most.
    fn long_revoked_devices(&self, user: u64, kept: usize, at_once: usize) -> Result<Vec<u64>, Self::Error>;

    /// Tokens of a device by ascending rank.
    fn tokens(&self, device: u64) -> Result<Vec<Token>, Self::Error>;

    /// Whether any device has the token with this hash.
    fn is_token(&self, hash: &[u8; 32]) -> Result<bool, Self::Error>;

    /// Position of a writer, or `None` if it never wrote.
    fn position(&self, device: u64) -> Result<Option<Position>, Self::Error>;

    /// The kept run of a device's newest epoch that holds `seq`.
    fn kept_run(&self, device: u64, seq: u64) -> Result<Option<KeptRun>, Self::Error>;

    /// How many of the newest outcomes of each writer are kept. All replicas must return the same number.
    fn outcomes_kept(&self) -> usize;

    /// Addresses to which a login of the user is bound, earliest expiry first.
    fn addresses(&self, user: u64) -> Result<Vec<[u8; 16]>, Self::Error>;

    /// The join code with this hash.
    fn join_code(&self, hash: &[u8; 32]) -> Result<Option<JoinCode>, Self::Error>;

    /// Whether a node was removed from the cluster.
    fn is_removed(&self, node: u64) -> Result<bool, Self::Error>;

    /// SHA-256 of the public key recorded for a node.
    fn node_key(&self, node: u64) -> Result<Option<[u8; 32]>, Self::Error>;

    /// Whether the gap with this id was already skipped.
    fn has_skipped(&self, gap_id: &[u8; 16]) -> Result<bool, Self::Error>;

    /// The active CA and its successor, in this order. Empty until the first CA rotation starts.
    fn known_cas(&self) -> Result<Vec<KnownCa>, Self::Error>;

    /// Revision of the record for browsers, 0 if there is none.
    fn web_revision(&self) -> Result<u64, Self::Error>;

    /// Value of a user's key in the small table `name`, or 0 if it has none. Rules use [`crate::records::Table`].
    fn record(&self, owner: u64, name: &str, key: u64) -> Result<u64, Self::Error>;

    /// Number of a user's keys in the small table `name` that have a value.
    fn record_count(&self, owner: u64, name: &str) -> Result<u64, Self::Error>;

    /// Whether an account was ever created.
    fn has_accounts(&self) -> Result<bool, Self::Error>;

    /// Number of invitations to sign up that are still valid at `time_ms`.
    fn invitation_count(&self, time_ms: u64) -> Result<u64, Self::Error>;

    /// Text of a message, or `None` if it was deleted or never sent.
    fn text(&self, conversation: u64, number: u64) -> Result<Option<String>, Self::Error>;

    /// The open report with this id.
    fn report(&self, id: u64) -> Result<Option<Report>, Self::Error>;

    /// Reporter, conversation and message number of each open report.
    fn reported(&self) -> Result<Vec<(u64, u64, u64)>, Self::Error>;

    /// Whether a message of a room was visible to `user` during a membership that has ended.
    fn was_visible(&self, room: u64, user: u64, number: u64) -> Result<bool, Self::Error>;

    /// Sender of a deleted message, as long as its tombstone exists.
    fn deleted_sender(&self, conversation: u64, number: u64) -> Result<Option<u64>, Self::Error>;

    /// The highest number up to which a conversation's messages were stored before `before_ms`, with at most `count_max`
    /// undeleted ones. `None` if no row, message or tombstone, is that old.
    fn expired_upto(&self, conversation: u64, before_ms: u64, count_max: u32) -> Result<Option<u64>, Self::Error>;

    /// The import of the file with this digest, if it has begun.
    fn import(&self, digest: &[u8; 32]) -> Result<Option<ImportProgress>, Self::Error>;

    /// The file with this id.
    fn file(&self, id: u64) -> Result<Option<File>, Self::Error>;

    /// The file that `owner` has begun to upload under this key, at any stage.
    fn upload(&self, owner: u64, key: u64) -> Result<Option<File>, Self::Error>;

    /// The files of `owner` that belong to no message, oldest first.
    fn unsent_files(&self, owner: u64) -> Result<Vec<File>, Self::Error>;

    /// The oldest `count_max` files that belong to no message and were begun before `before_ms`.
    fn abandoned_files(&self, before_ms: u64, count_max: u32) -> Result<Vec<File>, Self::Error>;

    /// Bytes of all files of `owner`, each counted as at least [`wire::limits::FILE_QUOTA_BYTES_MIN`].
    fn file_bytes(&self, owner: u64) -> Result<u64, Self::Error>;

    /// The sets of voters at this entry, without the nodes whose removal is recorded.
    fn remaining_voters(&self) -> Result<Vec<Vec<u64>>, Self::Error>;

    /// User ids of the selected webhooks, in ascending order.
    fn webhooks(&self, which: WebhookFilter) -> Result<Vec<u64>, Self::Error>;

    /// Id of the message that the webhook `user` has posted with this idempotency key, at `since_ms` or later.
    fn webhook_message(&self, user: u64, key: &[u8; 32], since_ms: u64) -> Result<Option<u64>, Self::Error>;

    /// Stores one change.
    fn store(&mut self, change: &Change<'_>) -> Result<(), Self::Error>;
}

/// The state as the rules see it: its rows, and the only way to change them.
pub trait State: Deref<Target: Rows<Error = <Self as State>::Error>> {
    /// Error when storage fails.
    type Error;

    /// Makes one change.
    fn write(&mut self, change: &Change<'_>) -> Result<(), Self::Error>;
}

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
        /// Password hash, Argon2id in PHC text form.
        password_hash: &'a str,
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
        /// Password hash, Argon2id in PHC text form.
        password_hash: &'a str,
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
    /// An invitation or reset link is new, or has fewer uses left.
    InvitationSet {
        /// SHA-256 of its code.
        digest: &'a [u8; 32],
        /// The invitation as it is afterwards.
        invitation: &'a Invitation,
    },
    /// Invitations and reset links are removed, if there are any.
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
    /// The certificates and URLs for browsers are replaced.
    WebSet {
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
}
