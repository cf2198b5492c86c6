//! One transaction of `state.db`, as the chat rules see it.
//!
//! Rows that it reads stay in a [`RowCache`], and it writes counters once at its end. So a batch of five hundred
//! messages into one conversation updates that conversation once, and usually reads nothing.

mod changes;
mod cluster;
mod devices;
mod imported;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat_state::account_names::AccountNames;
use chat_state::admin::{ImportKey, ImportProgress, Invitation, Report};
use chat_state::alarm::{Alarm, AnswerCounts, Attendance};
use chat_state::alert::AlertKey;
use chat_state::credential::StoredCredential;
use chat_state::features::revisions::REACTION_QUOTA_BYTES;
use chat_state::file::File;
use chat_state::message::Details;
use chat_state::room::{self, Room, Webhook, WebhookFilter};
use chat_state::sign_in::{FailedLogin, RepeatedFailures, SecondFactor, SourceNames, Target};
use chat_state::state::{
    Change, Conversation, Device, JoinCode, KeptRun, KnownCa, Lookup, MemberReceipts, MessageLocation, NextIds, Person,
    Position, Rows, Token, User,
};
use chat_state::time::{Cutoff, VerifiedDate};
use rusqlite::{Connection, params};
use wire::v2::admin::Setting;

use super::progress::Progress;
use super::room_cache::RoomCache;
use crate::tables::new_messages::NewMessages;
use crate::tables::push;
use crate::tables::rows::{Prepared as _, capped, sql};
use crate::tables::usage::Changes;
use crate::tables::writers::{KeptOutcomes, Writers};
use crate::tables::{
    admin, alarms, attendance, details, device_rows, expiry, files, imports, name_erasure, name_keys, records, rooms,
    roster, rows, sign_in, webhooks,
};
use node_base::tunables::tunables;

/// Rows in a [`RowCache`] above which it is emptied. A user who writes to another takes seven, of about 100 bytes each.
const CACHED_ROWS_MAX: usize = 16 << 10;

/// A conversation in the cache.
struct CachedConversation {
    rules: Arc<Conversation>,
    last_number: u64,
}

type RecordValues = BTreeMap<(u64, u64), u64>;

/// Which clients a row of the table `devices` stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DeviceKind {
    /// One installation of a v2 client.
    V2,
    /// All legacy clients of a user at one IP address.
    Legacy,
}

/// Cache of the rows that every message needs. It agrees with the database at each commit, and the next transaction
/// takes it over.
#[derive(Default)]
pub(crate) struct RowCache {
    users: RefCell<BTreeMap<u64, Arc<User>>>,
    labels: RefCell<BTreeMap<String, u64>>,
    conversations: RefCell<BTreeMap<u64, CachedConversation>>,
    rooms: RefCell<RoomCache>,
    devices: RefCell<BTreeMap<u64, Device>>,
    /// Values of records by table, owner and key. Every direct message looks up two blocks.
    records: RefCell<BTreeMap<String, RecordValues>>,
    /// Every direct message reads a setting.
    policy: RefCell<BTreeMap<Setting, Option<u64>>>,
    writers: Writers,
}

impl RowCache {
    fn rows(&self) -> usize {
        self.users.borrow().len()
            + self.labels.borrow().len()
            + self.conversations.borrow().len()
            + self.rooms.borrow().rows()
            + self.devices.borrow().len()
            + self.records.borrow().values().map(BTreeMap::len).sum::<usize>()
            + self.writers.rows()
    }
}

/// A transaction under way.
pub(crate) struct Tx<'c> {
    connection: &'c Connection,
    pub(crate) progress: Progress,
    /// Whether the roster has changed: anything in it but the members.
    pub(crate) roster_changed: bool,
    /// Whether the alarms of some room have changed.
    pub(crate) alarms_changed: bool,
    /// Whether a text was deleted.
    pub(crate) deleted: bool,
    /// Number of messages that were deleted, edited or have expired.
    pub(crate) removed_texts: u64,
    /// Bytes of text that were added and deleted, by sender.
    pub(crate) texts: Changes,
    /// Ids of the files that were begun, stored or removed.
    pub(crate) files: Vec<u64>,
    cache: RowCache,
    /// Conversations whose last number in the cache is ahead of their row.
    grown: BTreeSet<u64>,
    new_messages: RefCell<NewMessages>,
}

impl<'c> Tx<'c> {
    /// `connection` must be inside a transaction, and `cache` must agree with the database.
    pub(crate) fn new(connection: &'c Connection, progress: Progress, cache: RowCache) -> Tx<'c> {
        Tx {
            connection,
            progress,
            roster_changed: false,
            alarms_changed: false,
            deleted: false,
            removed_texts: 0,
            texts: Changes::new(),
            files: Vec::new(),
            cache,
            grown: BTreeSet::new(),
            new_messages: RefCell::default(),
        }
    }

    /// Writes buffered rows ahead of [`Tx::finish`], while no request is waiting.
    pub(crate) fn write_pending_rows(&mut self) -> rusqlite::Result<()> {
        self.new_messages.get_mut().write_groups(self.connection)
    }

    /// The connection, for statements about the table `messages`. The new messages are written first.
    fn messages(&self) -> rusqlite::Result<&'c Connection> {
        self.new_messages.borrow_mut().write_all(self.connection)?;
        Ok(self.connection)
    }

    /// Writes the buffered messages and counters. The caller commits, and the result is valid only if that succeeds.
    pub(crate) fn finish(mut self) -> rusqlite::Result<(Progress, RowCache)> {
        self.messages()?;
        for id in &self.grown {
            self.connection.write(
                "UPDATE conversations SET last_number = ?2 WHERE id = ?1",
                params![sql(*id), sql(self.cache.conversations.get_mut()[id].last_number)],
            )?;
        }
        self.cache.rooms.get_mut().flush(self.connection)?;
        self.cache.writers.flush(self.connection)?;
        self.progress.store(self.connection)?;
        Ok((self.progress, if self.cache.rows() > CACHED_ROWS_MAX { RowCache::default() } else { self.cache }))
    }

    /// Records that a change has used the number `changed`.
    fn number(&mut self, changed: u64) {
        self.progress.next.message = self.progress.next.message.max(changed + 1);
    }

    /// Passes a conversation to `look`, from the cache if possible.
    fn with_conversation<T>(
        &self,
        id: u64,
        look: impl FnOnce(&mut CachedConversation) -> T,
    ) -> rusqlite::Result<Option<T>> {
        let mut cache = self.cache.conversations.borrow_mut();
        if let Some(found) = cache.get_mut(&id) {
            return Ok(Some(look(found)));
        }
        if self.cache.rooms.borrow().contains(id) {
            return Ok(None);
        }
        let Some((rules, last_number)) = rows::conversation(self.connection, id)? else { return Ok(None) };
        let conversation = CachedConversation { rules: Arc::new(rules), last_number };
        Ok(Some(look(cache.entry(id).or_insert(conversation))))
    }
}

impl Lookup for Tx<'_> {
    type Error = rusqlite::Error;

    fn user(&self, id: u64) -> rusqlite::Result<Option<Arc<User>>> {
        if let Some(user) = self.cache.users.borrow().get(&id) {
            return Ok(Some(Arc::clone(user)));
        }
        let Some(user) = rows::user(self.connection, id)?.map(Arc::new) else { return Ok(None) };
        self.cache.users.borrow_mut().insert(id, Arc::clone(&user));
        Ok(Some(user))
    }

    fn user_named(&self, name: &str) -> rusqlite::Result<Option<u64>> {
        rows::user_named(self.connection, name)
    }

    fn user_folded(&self, fold: &str) -> rusqlite::Result<Option<u64>> {
        rows::user_folded(self.connection, fold)
    }

    fn users_colliding(&self, name: &str, keys: (&str, &str), since_ms: u64) -> rusqlite::Result<Vec<u64>> {
        name_keys::colliding(self.connection, name, keys, since_ms)
    }

    fn conversation(&self, id: u64) -> rusqlite::Result<Option<Arc<Conversation>>> {
        self.with_conversation(id, |found| Arc::clone(&found.rules))
    }

    fn direct(&self, one: u64, other: u64) -> rusqlite::Result<Option<u64>> {
        rows::direct(self.connection, one, other)
    }

    fn conversation_by_legacy_id(&self, legacy_id: &str) -> rusqlite::Result<Option<u64>> {
        if let Some(&id) = self.cache.labels.borrow().get(legacy_id) {
            return Ok(Some(id));
        }
        let found = rows::conversation_by_legacy_id(self.connection, legacy_id)?;
        if let Some(id) = found {
            self.cache.labels.borrow_mut().insert(legacy_id.to_owned(), id);
        }
        Ok(found)
    }

    fn policy(&self, setting: Setting) -> rusqlite::Result<Option<u64>> {
        if let Some(&value) = self.cache.policy.borrow().get(&setting) {
            return Ok(value);
        }
        let value = admin::policy(self.connection, setting)?;
        self.cache.policy.borrow_mut().insert(setting, value);
        Ok(value)
    }

    fn invitation(&self, digest: &[u8; 32]) -> rusqlite::Result<Option<Invitation>> {
        admin::invitation(self.connection, digest)
    }

    fn record(&self, owner: u64, name: &str, key: u64) -> rusqlite::Result<u64> {
        if let Some(&value) = self.cache.records.borrow().get(name).and_then(|table| table.get(&(owner, key))) {
            return Ok(value);
        }
        let value = records::value(self.connection, owner, name, key)?;
        self.cache.records.borrow_mut().entry(name.to_owned()).or_default().insert((owner, key), value);
        Ok(value)
    }

    fn record_change(&self, owner: u64, name: &str, key: u64) -> rusqlite::Result<Option<u64>> {
        records::change(self.connection, owner, name, key)
    }

    fn webhook_creator(&self, user: u64) -> rusqlite::Result<Option<u64>> {
        webhooks::creator(self.connection, user)
    }

    fn webhook(&self, digest: &[u8; 32]) -> rusqlite::Result<Option<Webhook>> {
        webhooks::webhook(self.connection, digest)
    }

    fn admins(&self) -> rusqlite::Result<Vec<u64>> {
        admin::admins(self.connection)
    }

    fn password_hash(&self, user: u64) -> rusqlite::Result<Option<StoredCredential>> {
        device_rows::password_hash(self.connection, user)
    }

    fn user_linked(&self, identity: StoredCredential<&str>) -> rusqlite::Result<Option<u64>> {
        device_rows::user_linked(self.connection, identity)
    }

    fn second_factor(&self, user: u64) -> rusqlite::Result<Option<SecondFactor>> {
        device_rows::second_factor(self.connection, user)
    }

    fn source_names(&self, user: u64) -> rusqlite::Result<Option<SourceNames>> {
        sign_in::source_names(self.connection, user)
    }

    fn user_reserved(&self, key: &str) -> rusqlite::Result<Option<u64>> {
        sign_in::user_reserved(self.connection, key)
    }

    fn failed_logins(&self, target: Target<'_>, now_ms: u64) -> rusqlite::Result<Vec<FailedLogin>> {
        sign_in::failed_logins(self.connection, target, now_ms)
    }

    fn repeated_failures(&self, network: &str, now_ms: u64) -> rusqlite::Result<RepeatedFailures> {
        sign_in::repeated_failures(self.connection, network, now_ms)
    }
}

impl Rows for Tx<'_> {
    fn next_ids(&self) -> NextIds {
        self.progress.next
    }

    fn last_number(&self, conversation: u64) -> rusqlite::Result<u64> {
        match self.with_conversation(conversation, |found| found.last_number)? {
            Some(number) => Ok(number),
            None => Ok(self
                .cache
                .rooms
                .borrow_mut()
                .room(self.connection, conversation)?
                .map_or(0, |room| room.counters.last_number)),
        }
    }

    fn sender(&self, conversation: u64, number: u64) -> rusqlite::Result<Option<u64>> {
        self.messages()?.find_one(
            "SELECT sender FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0",
            params![sql(conversation), sql(number)],
            |row| rows::u64_at(row, 0),
        )
    }

    fn locate_message(&self, id: u64) -> rusqlite::Result<Option<MessageLocation>> {
        self.messages()?.find_one(
            "SELECT conversation, number, time_ms, sender FROM messages WHERE id = ?1 AND deleted = 0",
            [sql(id)],
            |row| {
                Ok(MessageLocation {
                    conversation: rows::u64_at(row, 0)?,
                    number: rows::u64_at(row, 1)?,
                    time_ms: rows::u64_at(row, 2)?,
                    sender: rows::u64_at(row, 3)?,
                })
            },
        )
    }

    fn has_other_text(&self, id: u64, text: &str) -> rusqlite::Result<bool> {
        let query = "SELECT 1 FROM messages LEFT JOIN details USING (conversation, number)
                     WHERE id = ?1 AND deleted = 0 AND text != ?2 AND ifnull(edited, 0) = 0";
        Ok(self.messages()?.find_one(query, params![sql(id), text], |_| Ok(()))?.is_some())
    }

    fn details(&self, conversation: u64, number: u64, user: u64) -> rusqlite::Result<Details> {
        details::read(self.connection, (conversation, number), user)
    }

    fn member_receipts(&self, conversation: u64, user: u64) -> rusqlite::Result<MemberReceipts> {
        Ok(rows::member_receipts(self.connection, conversation, user)?.unwrap_or_default())
    }

    fn contacts(&self, user: u64) -> rusqlite::Result<Vec<u64>> {
        rows::contacts(self.connection, user)
    }

    fn person(&self, user: u64) -> rusqlite::Result<Option<Person>> {
        rows::person(self.connection, user)
    }

    fn room(&self, id: u64) -> rusqlite::Result<Option<Arc<Room>>> {
        Ok(self.cache.rooms.borrow_mut().room(self.connection, id)?.map(|cached| Arc::clone(&cached.room)))
    }

    fn membership(&self, room: u64, user: u64) -> rusqlite::Result<Option<room::Membership>> {
        self.cache.rooms.borrow_mut().membership(self.connection, (room, user))
    }

    fn rooms_of(&self, user: u64) -> rusqlite::Result<Vec<u64>> {
        rooms::rooms_of(self.connection, user)
    }

    fn successor(&self, room: u64, user: u64) -> rusqlite::Result<Option<(u64, room::Membership)>> {
        rooms::successor(self.connection, room, user)
    }

    fn cluster_version(&self) -> u16 {
        self.progress.cluster_version
    }

    fn alarm_room_successor(&self, room: u64) -> rusqlite::Result<Option<(u64, room::Membership)>> {
        rooms::alarm_room_successor(self.connection, room)
    }

    fn latest_alarms(&self) -> rusqlite::Result<Vec<(u64, Alarm)>> {
        let rooms = alarms::by_room(self.connection)?;
        Ok(rooms.into_iter().filter_map(|(room, alarms)| Some((room, alarms.latest?))).collect())
    }

    fn alarm(&self, room: u64, number: u64) -> rusqlite::Result<Option<Alarm>> {
        alarms::alarm(self.connection, room, number)
    }

    fn open_alarms(&self, room: u64) -> rusqlite::Result<Vec<Alarm>> {
        alarms::open_alarms(self.connection, room)
    }

    fn alarm_of_alert(&self, room: u64, sender: u64, key: AlertKey) -> rusqlite::Result<Option<Alarm>> {
        alarms::alarm_of_alert(self.connection, room, sender, key)
    }

    fn attendance(&self, room: u64, number: u64, user: u64) -> rusqlite::Result<Option<Attendance>> {
        attendance::get(self.connection, room, number, user)
    }

    fn alerted(&self, room: u64, number: u64) -> rusqlite::Result<Vec<u64>> {
        attendance::alerted(self.connection, room, number)
    }

    fn answer_counts(&self, room: u64, number: u64) -> rusqlite::Result<AnswerCounts> {
        attendance::counts(self.connection, room, number)
    }

    fn answer_counts_in_0_2(&self, room: u64, alarm: &Alarm) -> rusqlite::Result<AnswerCounts> {
        attendance::counts_in_0_2(self.connection, room, alarm)
    }

    fn holders_of_answers(&self, room: u64, number: u64) -> rusqlite::Result<Vec<u64>> {
        attendance::holders_of_answers(self.connection, room, number)
    }

    fn moderators(&self, room: u64) -> rusqlite::Result<Vec<u64>> {
        alarms::moderators(self.connection, room)
    }

    fn has_recipient(&self, room: u64, sender: u64) -> rusqlite::Result<bool> {
        alarms::has_recipient(self.connection, room, sender)
    }

    fn has_moderator_bot(&self, room: u64) -> rusqlite::Result<bool> {
        alarms::has_moderator_bot(self.connection, room)
    }

    fn device(&self, id: u64) -> rusqlite::Result<Option<Device>> {
        if let Some(device) = self.cache.devices.borrow().get(&id) {
            return Ok(Some(*device));
        }
        let Some(device) = device_rows::device(self.connection, id)? else { return Ok(None) };
        self.cache.devices.borrow_mut().insert(id, device);
        Ok(Some(device))
    }

    fn live_devices(&self, user: u64) -> rusqlite::Result<Vec<u64>> {
        device_rows::live_devices(self.connection, user)
    }

    fn live_users(&self) -> rusqlite::Result<Vec<u64>> {
        self.connection
            .find_all("SELECT id FROM users WHERE deleted_ms IS NULL ORDER BY id", [], |row| rows::u64_at(row, 0))
    }

    fn logged_in_users(&self) -> rusqlite::Result<Vec<u64>> {
        device_rows::logged_in_users(self.connection)
    }

    fn legacy_device(&self, user: u64, name: &str) -> rusqlite::Result<Option<u64>> {
        device_rows::legacy_device(self.connection, user, name)
    }

    fn long_revoked_devices(&self, user: u64, kept: usize, at_once: usize) -> rusqlite::Result<Vec<u64>> {
        device_rows::long_revoked_devices(self.connection, user, kept, at_once)
    }

    fn tokens(&self, device: u64) -> rusqlite::Result<Vec<Token>> {
        device_rows::tokens(self.connection, device)
    }

    fn is_token(&self, hash: &[u8; 32]) -> rusqlite::Result<bool> {
        device_rows::is_token(self.connection, hash)
    }

    fn position(&self, device: u64) -> rusqlite::Result<Option<Position>> {
        self.cache.writers.position(self.connection, device)
    }

    fn kept_run(&self, device: u64, seq: u64) -> rusqlite::Result<Option<KeptRun>> {
        self.cache.writers.kept_run(self.connection, device, seq)
    }

    fn outcomes_kept(&self) -> usize {
        tunables().outcomes_kept
    }

    fn addresses(&self, user: u64) -> rusqlite::Result<Vec<[u8; 16]>> {
        self.connection.find_all(
            "SELECT address FROM bound_addresses WHERE user = ?1 ORDER BY until_ms, address",
            [sql(user)],
            |row| row.get(0),
        )
    }

    fn join_code(&self, hash: &[u8; 32]) -> rusqlite::Result<Option<JoinCode>> {
        rows::join_code(self.connection, hash)
    }

    fn is_removed(&self, node: u64) -> rusqlite::Result<bool> {
        self.connection.prepare_cached("SELECT 1 FROM removed_nodes WHERE node = ?1")?.exists([sql(node)])
    }

    fn node_key(&self, node: u64) -> rusqlite::Result<Option<[u8; 32]>> {
        self.connection.find_one("SELECT key FROM node_keys WHERE node = ?1", [sql(node)], |row| row.get(0))
    }

    fn has_skipped(&self, gap_id: &[u8; 16]) -> rusqlite::Result<bool> {
        self.connection.prepare_cached("SELECT 1 FROM skipped_numbers WHERE life = ?1")?.exists([gap_id])
    }

    fn known_cas(&self) -> rusqlite::Result<Vec<KnownCa>> {
        roster::known_cas(self.connection)
    }

    fn cluster_record_revision(&self, id: u8) -> rusqlite::Result<u64> {
        Ok(roster::cluster_records(self.connection)?.get(&id).map_or(0, |record| record.0))
    }

    fn record_count(&self, owner: u64, name: &str) -> rusqlite::Result<u64> {
        records::count(self.connection, owner, name)
    }

    fn has_accounts(&self) -> rusqlite::Result<bool> {
        self.connection.prepare_cached("SELECT 1 FROM users")?.exists([])
    }

    fn invitation_count(&self, time_ms: u64) -> rusqlite::Result<u64> {
        admin::invitation_count(self.connection, time_ms)
    }

    fn text(&self, conversation: u64, number: u64) -> rusqlite::Result<Option<String>> {
        let query = "SELECT text FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
        self.messages()?.find_one(query, [conversation, number].map(sql), |row| row.get(0))
    }

    fn report(&self, id: u64) -> rusqlite::Result<Option<Report>> {
        admin::report(self.connection, id)
    }

    fn was_visible(&self, room: u64, user: u64, number: u64) -> rusqlite::Result<bool> {
        let query = "SELECT count(*) FROM past_memberships WHERE room = ?1 AND user = ?2 AND floor < ?3 AND last >= ?3";
        Ok(self.connection.count(query, [room, user, number].map(sql))? > 0)
    }

    fn deleted_sender(&self, conversation: u64, number: u64) -> rusqlite::Result<Option<u64>> {
        let query = "SELECT sender FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 1";
        self.messages()?.find_one(query, [conversation, number].map(sql), |row| rows::u64_at(row, 0))
    }

    fn reported(&self) -> rusqlite::Result<Vec<(u64, u64, u64)>> {
        admin::reported(self.connection)
    }

    fn has_report_of_same_text(&self, report: &Report) -> rusqlite::Result<bool> {
        admin::has_report_of_same_text(self.connection, report)
    }

    fn notice(&self, room: u64, number: u64) -> rusqlite::Result<Option<room::Notice>> {
        let query = "SELECT notice FROM messages
                     WHERE conversation = ?1 AND number = ?2 AND deleted = 0 AND notice IS NOT NULL";
        self.messages()?.find_one(query, [room, number].map(sql), |row| rows::postcard_at(row, 0))
    }

    fn expired_upto(&self, conversation: u64, cutoff: Cutoff, count_max: u32) -> rusqlite::Result<Option<u64>> {
        expiry::expired_upto(self.messages()?, conversation, cutoff, count_max)
    }

    fn verified_date(&self) -> rusqlite::Result<Option<VerifiedDate>> {
        roster::verified_date(self.connection)
    }

    fn imported(&self, key: ImportKey) -> rusqlite::Result<Option<u64>> {
        imports::key(self.connection, key)
    }

    fn import(&self, digest: &[u8; 32]) -> rusqlite::Result<Option<ImportProgress>> {
        imports::progress(self.connection, digest)
    }

    fn file(&self, id: u64) -> rusqlite::Result<Option<File>> {
        files::file(self.connection, id)
    }

    fn upload(&self, owner: u64, key: u64) -> rusqlite::Result<Option<File>> {
        files::upload(self.connection, owner, key)
    }

    fn unsent_files(&self, owner: u64) -> rusqlite::Result<Vec<File>> {
        files::unsent(self.connection, owner)
    }

    fn abandoned_files(&self, before_ms: u64, count_max: u32) -> rusqlite::Result<Vec<File>> {
        files::abandoned(self.connection, before_ms, count_max)
    }

    fn file_bytes(&self, owner: u64) -> rusqlite::Result<u64> {
        files::bytes_of(self.connection, owner)
    }

    fn remaining_voters(&self) -> rusqlite::Result<Vec<Vec<u64>>> {
        roster::remaining_voters(self.connection, &self.progress.membership)
    }

    fn webhooks(&self, which: WebhookFilter) -> rusqlite::Result<Vec<u64>> {
        webhooks::users(self.connection, which)
    }

    fn rooms_ever_of(&self, user: u64) -> rusqlite::Result<Vec<u64>> {
        rooms::rooms_ever_of(self.connection, user)
    }

    fn notices_with_text(&self, room: u64) -> rusqlite::Result<Vec<u64>> {
        rooms::notices_with_text(self.messages()?, room)
    }

    fn account_names(&self, user: u64) -> rusqlite::Result<AccountNames> {
        name_erasure::account_names(self.connection, user)
    }

    fn erased_accounts(&self) -> rusqlite::Result<Vec<u64>> {
        name_erasure::erased_accounts(self.connection)
    }

    fn nested_replies(&self) -> rusqlite::Result<Vec<[u64; 3]>> {
        details::nested_replies(self.connection)
    }

    fn blockers(&self, user: u64) -> rusqlite::Result<Vec<u64>> {
        records::blockers(self.connection, user)
    }

    fn named_by(&self, room: u64) -> rusqlite::Result<u64> {
        self.connection.count("SELECT ifnull(max(named_by), 0) FROM rooms WHERE id = ?1", [sql(room)])
    }

    fn has_used(&self, digest: &[u8; 32], user: u64) -> rusqlite::Result<bool> {
        self.connection
            .prepare_cached("SELECT 1 FROM invitation_uses WHERE (digest, user) = (?1, ?2)")?
            .exists(params![digest, sql(user)])
    }

    fn webhook_message(&self, user: u64, key: &[u8; 32], since_ms: u64) -> rusqlite::Result<Option<u64>> {
        webhooks::message(self.connection, (user, key), since_ms)
    }

    fn store(&mut self, change: &Change<'_>) -> rusqlite::Result<()> {
        super::change_hook::emit(change);
        let db = self.connection;
        match *change {
            Change::UserAdded { id, name, keys, nickname, nickname_search, password_hash, view_limit, time_ms } => {
                self.add_user(id, (name, keys), (nickname, nickname_search), password_hash, view_limit, time_ms)?
            }
            Change::UserDeleted { id, time_ms, changed } => self.delete_user(id, time_ms, changed)?,
            Change::NamesErased { id, changed } => self.erase_names(id, changed)?,
            Change::LegacyIdSet { id, legacy_id } => self.set_legacy_id(id, legacy_id)?,
            Change::ViewLimitSet { id, limit, changed } => self.set_view_limit(id, limit, changed)?,
            Change::NicknameSet { id, nickname, search, changed } => {
                self.set_nickname(id, nickname, search, changed)?
            }
            Change::PasswordSet { id, password_hash } => {
                sign_in::forget_source(db, id)?;
                db.write("UPDATE users SET password_hash = ?2 WHERE id = ?1", params![sql(id), password_hash.encode()])?
            }
            Change::ConversationAdded { id, legacy_id, members, time_ms, changed } => {
                self.add_conversation(id, legacy_id, members, time_ms, changed)?
            }
            Change::MessageAdded { id, conversation, number, sender, time_ms, text, writer, seq, references } => {
                let numbers = [id, conversation, number, sender, time_ms, writer.device, writer.epoch, seq];
                self.new_messages.get_mut().push(db, numbers.map(sql), text)?;
                *self.texts.entry(sender).or_default() += text.len() as i64;
                self.message_added(id, conversation, number)?;
                if !references.is_empty() {
                    details::add(db, (conversation, number), sender, references)?;
                }
            }
            Change::MessageEdited { conversation, number, sender, text, mentions, time_ms, changed, added } => {
                self.edit_message((conversation, number), sender, text, mentions, time_ms, changed)?;
                details::add_mentions(db, (conversation, number), added)?
            }
            Change::ReactionSet { conversation, number, user, emoji, on, count, changed } => {
                details::set_reaction(db, (conversation, number), (emoji, user, on), count, changed)?;
                *self.texts.entry(user).or_default() += REACTION_QUOTA_BYTES as i64 * if on { 1 } else { -1 };
                self.revised(conversation, changed)?;
            }
            Change::FileBegun { id, owner, key, size, sha256, time_ms } => {
                self.begin_file(id, owner, key, size, sha256, time_ms)?
            }
            Change::FileStored(id) => {
                db.write("UPDATE files SET stored = 1 WHERE id = ?1", [sql(id)])?;
                self.files.push(id);
            }
            Change::FileDropped(id) => {
                db.write("DELETE FROM files WHERE id = ?1", [sql(id)])?;
                files::detach(db, "file = ?1", [sql(id)])?;
                self.files.push(id);
            }
            Change::WebhookAdded { digest, webhook } => webhooks::add(db, digest, webhook)?,
            Change::CreatorSet { user, by } => webhooks::set_creator(db, user, by)?,
            Change::WebhookKeyUsed { user, key, message, time_ms, since_ms } => {
                webhooks::use_key(db, (user, key), [message, time_ms, since_ms])?
            }
            Change::NoticeAdded { id, room, number, time_ms, notice, text } => {
                self.add_notice([id, room, number, time_ms], notice, text)?
            }
            Change::RoomSet { id, room, touched } => self.set_room(id, room, touched)?,
            Change::MembershipSet { room, user, membership, changed } => {
                self.set_membership(room, user, membership, changed)?
            }
            Change::MembershipEnded { room, user, floor, last } => db.write(
                "INSERT OR REPLACE INTO past_memberships VALUES (?, ?, ?, ?)",
                [room, user, floor, last].map(sql),
            )?,
            Change::RoomRead { room, user, read, changed } => self.mark_room_read(room, user, read, changed)?,
            Change::RoomPurged { room, count_max } => self.purge_room(room, count_max)?,
            Change::MessagesExpired { conversation, upto, count_max } => {
                self.remove_messages(conversation, upto, count_max)?;
            }
            Change::RoomFloorRaised { room, floor, changed } => {
                self.number(changed);
                self.cache.rooms.get_mut().raise_floor(db, room, floor, changed)?;
            }
            Change::FlagsSet { id, flags, changed } => self.set_flags(id, flags, changed)?,
            Change::PolicySet { setting, value } => {
                self.cache.policy.get_mut().remove(&setting);
                admin::set_policy(db, setting, value)?
            }
            Change::InvitationSet { digest, invitation } => admin::set_invitation(db, digest, invitation)?,
            Change::InvitationsDropped(which) => admin::drop_invitations(db, which)?,
            Change::ReportAdded(report) => admin::add_report(db, report)?,
            Change::ReportContextAdded(context) => admin::add_report_context(db, context)?,
            Change::RoomAttributed { room, by } => {
                db.write("UPDATE rooms SET named_by = ?2 WHERE id = ?1", [room, by].map(sql))?
            }
            Change::ReportDropped(id) => {
                db.write("DELETE FROM reports WHERE id = ?1", [sql(id)])?;
                db.write("DELETE FROM report_contexts WHERE report = ?1", [sql(id)])?;
                self.files.extend(files::detach(db, "conversation = 0 AND number = 0 AND report = ?1", [sql(id)])?);
                self.deleted = true;
            }
            Change::InvitationUsed { digest, user } => admin::use_invitation(db, digest, user)?,
            Change::OrganisationNamed(name) => {
                db.write("INSERT OR REPLACE INTO organisation VALUES (0, ?1)", [name])?
            }
            Change::UserRenamed { id, name, keys, time_ms } => self.rename_user(id, name, keys, time_ms)?,
            Change::MessageAnnotated { conversation, number, pinned, replies, changed } => {
                details::annotate(db, (conversation, number), pinned, replies, changed)?;
                self.revised(conversation, changed)?;
            }
            Change::ThreadJoined { conversation, number, thread } => {
                details::set_thread(db, (conversation, number), thread)?
            }
            Change::PictureSet { user, room, id, jpeg } => self.set_picture([user, room], id, jpeg)?,
            Change::ProfileSet { id, picture, status, changed } => self.set_profile(id, picture, status, changed)?,
            Change::PushSet { device, user, subscription: Some(new) } => push::set(db, device, user, new)?,
            Change::PushSet { device, subscription: None, .. } => push::remove(db, device)?,
            Change::PushExpired(subscription) => push::expire(db, &subscription.endpoint)?,
            Change::SecondFactorSet(user, new) => device_rows::set_second_factor(db, user, new)?,
            Change::LoginFailed { target, failure, is_repeat, pauses } => {
                sign_in::add_failure(db, target, failure, is_repeat, pauses)?
            }
            Change::FailedLoginsCleared(which) => sign_in::clear_failures(db, which)?,
            Change::NetworkUsed { identity, network, time_ms } => {
                sign_in::use_network(db, &identity.encode(), network, time_ms)?
            }
            Change::SourceNamesSet { user, names } => sign_in::set_source_names(db, user, names)?,
            Change::ReservedForDirectory { user, key } => sign_in::reserve(db, user, key)?,
            Change::FilesAttached { conversation, number, sender, text, files, changed } => {
                self.attach_files((conversation, number), sender, text, files, changed)?
            }
            Change::ReportPictureSet { id, jpeg } => self.set_report_picture(id, jpeg)?,
            Change::ImportKeySet { key, value } => imports::set_key(db, key, value)?,
            Change::Audited(row) => admin::add_audit_row(db, row)?,
            Change::ImportAdvanced { digest, progress } => self.advance_import(digest, progress)?,
            Change::MessageDeleted { conversation, number, changed } => {
                self.delete_message(conversation, number, changed)?
            }
            Change::ReceiptsAdvanced { conversation, user, delivered, read, changed } => {
                self.advance_receipts(conversation, user, delivered, read, changed)?
            }
            Change::ViewCleared { conversation, user, upto, changed } => {
                self.clear_view(conversation, user, upto, changed)?
            }
            Change::RecordSet { owner, name, key, value, changed } => {
                self.set_record(owner, name, key, value, changed)?
            }
            Change::CodeAdded { hash, expires_ms } => self.add_join_code(hash, expires_ms)?,
            Change::CodeUsed { hash, node } => self.use_join_code(hash, node)?,
            Change::CodesForgotten { expired_before_ms } => self.expire_join_codes(expired_before_ms)?,
            Change::WriterMoved { writer, last_seq, kept, kept_first, kept_count } => {
                let kept = KeptOutcomes { first: kept_first, count: kept_count, outcomes: kept };
                self.cache.writers.moved(db, writer, last_seq, kept)?;
            }
            Change::DeviceAdded { id, user, name, time_ms } => {
                self.add_device(id, user, name, time_ms, DeviceKind::V2)?
            }
            Change::LegacyDeviceAdded { id, user, name, time_ms } => {
                self.add_device(id, user, name, time_ms, DeviceKind::Legacy)?
            }
            Change::DeviceSeen { id, name, time_ms } => self.touch_device(id, name, time_ms)?,
            Change::PasswordEntered { device, time_ms } => self.set_password_time(device, time_ms)?,
            Change::DeviceRevoked { id, time_ms, why, .. } => self.revoke_device(id, time_ms, why)?,
            Change::TokensLapsed { device } => self.set_tokens_aside(device)?,
            Change::LapsedDevicesRevoked { user } => self.revoke_lapsed_devices(user)?,
            Change::DeviceForgotten { id, .. } => self.forget_device(id)?,
            Change::TokenSet { device, hash, role, rank } => device_rows::set_token(db, device, hash, role, rank)?,
            Change::TokenDropped { hash } => db.write("DELETE FROM device_tokens WHERE hash = ?1", [hash])?,
            Change::AddressBound { address, user, until_ms, by } => self.bind_address(address, user, until_ms, by)?,
            Change::AddressFreed { address, user } => {
                db.write("DELETE FROM bound_addresses WHERE user = ?2 AND address = ?1", params![address, sql(user)])?
            }
            Change::AddressesExpired { before_ms } => {
                db.write("DELETE FROM bound_addresses WHERE until_ms < ?1", [capped(before_ms)])?
            }
            Change::NodeRemoved { node, name, by, time_ms } => self.remove_node(node, name, by, time_ms)?,
            Change::NumbersSkipped { gap_id, after, next } => self.skip_numbers(gap_id, after, next)?,
            Change::CaSet { certificate, stage } => self.set_ca(certificate, stage)?,
            Change::ClusterRecordSet { id, revision, value } => self.set_cluster_record(id, revision, value)?,
            Change::DateSet(date) => self.set_date(date)?,
            Change::CredentialsRedated { after_ms, time_ms } => self.redate_credentials(after_ms, time_ms)?,
            Change::BoardDeclared { device } => self.declare_board(device)?,
            Change::MeetingUrlSet(url) => admin::set_meeting_url(db, url)?,
            Change::AlarmSet { room, ref alarm } => alarms::set_alarm(db, room, alarm)?,
            Change::RollCallBegun { room, number, continues } => attendance::begin(db, room, number, continues)?,
            Change::RollCallAdopted { room, ref alarm } => attendance::adopt(db, room, alarm)?,
            Change::AttendanceSet { room, number, user, attendance } => {
                attendance::set(db, room, number, user, attendance)?
            }
            Change::RollCallErased { room, number } => self.erase_roll_call(room, number)?,
            Change::AlertSet { room, sender, key, number } => alarms::set_alert(db, room, sender, key, number)?,
            Change::AlertsDropped { room, sender } => alarms::drop_alerts(db, room, sender)?,
            Change::BackupRequested => self.count_backup_request()?,
            Change::JoinCodesCleared => db.write("DELETE FROM join_codes", [])?,
            Change::OrphanKeysDropped => {
                roster::drop_orphan_keys(db, &self.progress.membership)?;
                self.roster_changed = true;
            }
            Change::NodeKeySet { node, key } => self.set_node_key(node, key)?,
        }
        Ok(())
    }
}
