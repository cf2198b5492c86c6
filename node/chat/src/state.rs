//! The storage interface of the state machine: lookups, and the changes that rules may make.
//!
//! Every change of a row is a [`Change`], passed to storage in order. So the chained hash covers everything that
//! happens to the state. Storage may buffer changes, such as the counters of a conversation, until its transaction
//! ends. Its own lookups must already see them.

mod change;
mod rows;

use std::ops::Deref;
use std::sync::Arc;

use wire::replication::command::AdminRefusal;
use wire::v2::admin::Setting;
use wire::v2::request::Method;

pub use self::change::Change;
pub use self::rows::*;
use crate::account_names::AccountNames;
use crate::admin::{ImportKey, ImportProgress, Invitation, Report};
use crate::alarm::{Alarm, AnswerCounts, Attendance};
use crate::alert::AlertKey;
use crate::credential::StoredCredential;
use crate::file::File;
use crate::message::Details;
use crate::room::{Membership, Notice, Room, Webhook, WebhookFilter};
use crate::sign_in::{FailedLogin, RepeatedFailures, SecondFactor, SourceNames, Target};
use crate::time::{Cutoff, VerifiedDate};

/// Lookups that both the rules and queries need. They return an error only if storage fails.
pub trait Lookup {
    /// Error of a lookup when storage fails.
    type Error;

    /// The account with this id, deleted or not.
    fn user(&self, id: u64) -> Result<Option<Arc<User>>, Self::Error>;

    /// Id of the live account with this name.
    fn user_named(&self, name: &str) -> Result<Option<u64>, Self::Error>;

    /// The stored credential of an account; `None` if the account is deleted or unknown.
    fn password_hash(&self, user: u64) -> Result<Option<StoredCredential>, Self::Error>;

    /// Id of the account that is linked to this external identity. A local credential matches no account.
    fn user_linked(&self, identity: StoredCredential<&str>) -> Result<Option<u64>, Self::Error>;

    /// The second factor of an account.
    fn second_factor(&self, user: u64) -> Result<Option<SecondFactor>, Self::Error>;

    /// The names that the directory or provider last gave for the owner of an account.
    fn source_names(&self, user: u64) -> Result<Option<SourceNames>, Self::Error>;

    /// Id of the imported account that is reserved for the person whom the directory knows by `key`.
    fn user_reserved(&self, key: &str) -> Result<Option<u64>, Self::Error>;

    /// The failed directory logins that count against `target` at `now_ms`, oldest first.
    fn failed_logins(&self, target: Target<'_>, now_ms: u64) -> Result<Vec<FailedLogin>, Self::Error>;

    /// The repeated failures from `network` that count at `now_ms`.
    fn repeated_failures(&self, network: &str, now_ms: u64) -> Result<RepeatedFailures, Self::Error>;

    /// Whether the policy requires a second factor of an account. A provider has its own, and a bot cannot type one.
    fn must_have_factor(&self, user: u64) -> Result<bool, Self::Error> {
        let level = self.setting(Setting::TwoFactor)?;
        Ok(self.user(user)?.is_some_and(|it| !it.flags.bot && (level == 2 || (level == 1 && it.flags.admin)))
            && self.password_hash(user)?.is_some_and(|credential| credential.method() != Method::Provider))
    }

    /// Why a password alone does not log an account in, if it does not.
    fn factor_needed(&self, user: u64) -> Result<Option<AdminRefusal>, Self::Error> {
        Ok(self
            .second_factor(user)?
            .map(|_| AdminRefusal::NeedsOtp)
            .or(self.must_have_factor(user)?.then_some(AdminRefusal::NeedsEnrolment)))
    }

    /// Id of the live account with this folded name; `None` if there are several.
    fn user_folded(&self, fold: &str) -> Result<Option<u64>, Self::Error>;

    /// Ids of the accounts whose names collide with `name` (see [`wire::names::collide`]), given its fold and skeleton
    /// keys, in ascending order. So do names that were deleted or changed after `since_ms`, unless it is `u64::MAX`.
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

    /// Value of a user's key in the small table `name`, or 0 if it has none. Rules use [`crate::records::Table`].
    fn record(&self, owner: u64, name: &str, key: u64) -> Result<u64, Self::Error>;

    /// Number of the change that has given a user's key in the small table `name` its value; `None` if it has none.
    fn record_change(&self, owner: u64, name: &str, key: u64) -> Result<Option<u64>, Self::Error>;

    /// Id of the user who has added the webhook with this account, even if it is revoked; `None` for other accounts.
    fn webhook_creator(&self, user: u64) -> Result<Option<u64>, Self::Error>;

    /// The webhook with this digest.
    fn webhook(&self, digest: &[u8; 32]) -> Result<Option<Webhook>, Self::Error>;
}

/// The rows of the state as one transaction sees them. All methods return an error only if storage fails.
pub trait Rows: Lookup + Sized {
    /// Ids of the next new rows.
    fn next_ids(&self) -> NextIds;

    /// Highest cluster version of the entries before this one.
    fn cluster_version(&self) -> u16;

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

    /// Ids of the rooms in which a user has or had a role, in ascending order, including deleted rooms.
    fn rooms_ever_of(&self, user: u64) -> Result<Vec<u64>, Self::Error>;

    /// Numbers of a room's notices that have a text, in ascending order. It reads an index entry for each of its messages.
    fn notices_with_text(&self, room: u64) -> Result<Vec<u64>, Self::Error>;

    /// All that an account is or was called.
    fn account_names(&self, user: u64) -> Result<AccountNames, Self::Error>;

    /// Ids of the accounts that were deleted with their messages according to the audit log, in ascending order.
    fn erased_accounts(&self) -> Result<Vec<u64>, Self::Error>;

    /// The conversation, number and `reply_to` of each reply to a reply that is not deleted, in ascending order.
    fn nested_replies(&self) -> Result<Vec<[u64; 3]>, Self::Error>;

    /// Ids of the users who have blocked `user`, in ascending order.
    fn blockers(&self, user: u64) -> Result<Vec<u64>, Self::Error>;

    /// The member other than `user` who is first in line to own a room: active people, then suspended ones, then bots;
    /// among those the highest role, then the longest-standing. Never a webhook.
    fn successor(&self, room: u64, user: u64) -> Result<Option<(u64, Membership)>, Self::Error>;

    /// The member who is first in line to own an alarm room: as for [`Rows::successor`], but only a person who is a
    /// moderator, an owner or an administrator.
    fn alarm_room_successor(&self, room: u64) -> Result<Option<(u64, Membership)>, Self::Error>;

    /// The latest alarm of every room that has had one, by ascending room id.
    fn latest_alarms(&self) -> Result<Vec<(u64, Alarm)>, Self::Error>;

    /// The alarm with this number, unless it was erased.
    fn alarm(&self, room: u64, number: u64) -> Result<Option<Alarm>, Self::Error>;

    /// The open alarms of a room, the oldest first.
    fn open_alarms(&self, room: u64) -> Result<Vec<Alarm>, Self::Error>;

    /// The alarm with which a fault of `sender` has last rung, unless the fault is over.
    fn alarm_of_alert(&self, room: u64, sender: u64, key: AlertKey) -> Result<Option<Alarm>, Self::Error>;

    /// A person's line in the roll call of an alarm; `None` if they are not in it.
    fn attendance(&self, room: u64, number: u64, user: u64) -> Result<Option<Attendance>, Self::Error>;

    /// Ids of the people in a roll call who can still see its alarm and are not suspended, in ascending order.
    fn alerted(&self, room: u64, number: u64) -> Result<Vec<u64>, Self::Error>;

    /// The figures of a roll call. It reads all of its people.
    fn answer_counts(&self, room: u64, number: u64) -> Result<AnswerCounts, Self::Error>;

    /// The same as release 0.2.0 has derived them for the latest alarm, from the room's members and their records.
    fn answer_counts_in_0_2(&self, room: u64, alarm: &Alarm) -> Result<AnswerCounts, Self::Error>;

    /// Ids of the users whose answer record for a room names the alarm with this number, in ascending order.
    fn holders_of_answers(&self, room: u64, number: u64) -> Result<Vec<u64>, Self::Error>;

    /// Ids of the moderators and owners of a room who are neither bots nor suspended, in ascending order.
    fn moderators(&self, room: u64) -> Result<Vec<u64>, Self::Error>;

    /// Whether a room has a member besides `sender` who could receive an alarm: not a webhook, a board's bot or a
    /// suspended account.
    fn has_recipient(&self, room: u64, sender: u64) -> Result<bool, Self::Error>;

    /// Whether a bot or a webhook is a moderator or an owner of a room.
    fn has_moderator_bot(&self, room: u64) -> Result<bool, Self::Error>;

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

    /// Revision of a cluster record, 0 if there is none.
    fn cluster_record_revision(&self, id: u8) -> Result<u64, Self::Error>;

    /// Number of a user's keys in the small table `name` that have a value.
    fn record_count(&self, owner: u64, name: &str) -> Result<u64, Self::Error>;

    /// Whether an account was ever created.
    fn has_accounts(&self) -> Result<bool, Self::Error>;

    /// Number of invitations to sign up that are still valid at `time_ms`.
    fn invitation_count(&self, time_ms: u64) -> Result<u64, Self::Error>;

    /// Text of a message, or `None` if it was deleted or never sent.
    fn text(&self, conversation: u64, number: u64) -> Result<Option<String>, Self::Error>;

    /// Whether `user` has used the invitation with this digest.
    fn has_used(&self, digest: &[u8; 32], user: u64) -> Result<bool, Self::Error>;

    /// Id of the user who has last set the name, the topic or the picture of a room; 0 if that is not known.
    fn named_by(&self, room: u64) -> Result<u64, Self::Error>;

    /// The open report with this id.
    fn report(&self, id: u64) -> Result<Option<Report>, Self::Error>;

    /// Reporter, conversation and message number of each open report.
    fn reported(&self) -> Result<Vec<(u64, u64, u64)>, Self::Error>;

    /// Whether an open report has the same reporter, message and text as `report`.
    fn has_report_of_same_text(&self, report: &Report) -> Result<bool, Self::Error>;

    /// The notice with this number; `None` if it was deleted or never sent, or is an ordinary message.
    fn notice(&self, room: u64, number: u64) -> Result<Option<Notice>, Self::Error>;

    /// Whether a message of a room was visible to `user` during a membership that has ended.
    fn was_visible(&self, room: u64, user: u64, number: u64) -> Result<bool, Self::Error>;

    /// Sender of a deleted message, as long as its tombstone exists.
    fn deleted_sender(&self, conversation: u64, number: u64) -> Result<Option<u64>, Self::Error>;

    /// The highest number up to which a conversation's messages have expired, with at most `count_max` undeleted ones.
    /// `None` if no row, message or tombstone, has expired.
    fn expired_upto(&self, conversation: u64, cutoff: Cutoff, count_max: u32) -> Result<Option<u64>, Self::Error>;

    /// The latest checkpoint of the cluster's time; `None` before the first.
    fn verified_date(&self) -> Result<Option<VerifiedDate>, Self::Error>;

    /// The import of the file with this digest, if it has begun.
    fn import(&self, digest: &[u8; 32]) -> Result<Option<ImportProgress>, Self::Error>;

    /// The number that imports have stored under this key.
    fn imported(&self, key: ImportKey) -> Result<Option<u64>, Self::Error>;

    /// The file with this id.
    fn file(&self, id: u64) -> Result<Option<File>, Self::Error>;

    /// The file that `owner` has begun to upload under this key, at any stage.
    fn upload(&self, owner: u64, key: u64) -> Result<Option<File>, Self::Error>;

    /// The files of `owner` that belong to no message, oldest first.
    fn unsent_files(&self, owner: u64) -> Result<Vec<File>, Self::Error>;

    /// The oldest `count_max` files that belong to no message and were begun before `before_ms`.
    fn abandoned_files(&self, before_ms: u64, count_max: u32) -> Result<Vec<File>, Self::Error>;

    /// Bytes of the files that `owner` has uploaded or forwarded, each once and as at least
    /// [`wire::limits::FILE_QUOTA_BYTES_MIN`].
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
