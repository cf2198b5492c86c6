//! Tests that a profile is the same after it is reopened, also after crashes, failed commits and migrations.

use client_core::link::Pin;
use client_core::model::{
    Account, MessageSource, Notice, Outgoing, Person, Receipts, Record, Refusal, Role, RoomChange, RoomSettings,
    Summary, Target, Text, Write, WriteState,
};
use proptest::prelude::*;
use tempfile::TempDir;

use super::*;
use wire::v2::item::Token;
use wire::v2::{Code, Request, request};

const ME: u64 = 1;

const FILE: &str = "p.db";

/// Database in a temporary directory, with its model.
struct Db {
    store: Store,
    model: Model,
    directory: TempDir,
}

impl Db {
    fn new() -> Self {
        Self::open(tempfile::tempdir().unwrap())
    }

    fn open(directory: TempDir) -> Self {
        let (store, model) = Store::open(&directory.path().join(FILE)).unwrap();
        Self { store, model, directory }
    }

    /// Applies a batch of deltas and commits it, as the driver does.
    fn commit(&mut self, deltas: &[Delta]) {
        self.model.apply_all(deltas);
        self.store.commit(deltas, &self.model).unwrap();
    }

    fn reopen(self) -> Self {
        drop(self.store);
        Self::open(self.directory)
    }

    /// Reopens the database, and checks that the model is the same.
    fn reopen_unchanged(self) -> Self {
        let (before, db) = (self.model.clone(), self.reopen());
        assert_eq!((db.model.hash(), &db.model), (before.hash(), &before));
        db
    }
}

fn account() -> Delta {
    Delta::Account(Account { user: ME, username: "al".into(), nickname: "Al".into(), view_limit: 6 })
}

fn message(conversation: u64, number: u64, sender: u64, seq: u64) -> Delta {
    let (id, text) = (10 * number + conversation, format!("m{number}").into());
    let message = Message { number, id, sender, time_ms: 5, text, seq, ..Message::default() };
    Delta::Message { conversation, message, source: MessageSource::Stream }
}

fn room(conversation: u64, role: Role, last_number: u64, unread: u64) -> Summary {
    let (name, topic) = ("Lab".into(), "a topic".into());
    let settings =
        RoomSettings { name, topic, public: true, announce: true, size: 3, changed: 4, ..Default::default() };
    let members = vec![(Person { user: ME, ..Person::default() }, Receipts::default())];
    Summary { conversation, members, last_number, unread, room: Some(settings), role: Some(role), ..Summary::default() }
}

fn notice(conversation: u64, number: u64, user: u64) -> Delta {
    let notice = Some(Notice { act: 2, by: 2, user, count: 3 });
    let message = Message { number, id: 10 * number + conversation, notice, length: number % 2, ..Message::default() };
    Delta::Message { conversation, message, source: MessageSource::Stream }
}

fn record(table: &str, key: u64, value: u64) -> Record {
    Record { table: table.to_owned(), key, value }
}

#[test]
fn identity_and_token_survive_reopen() {
    let identity = Identity {
        cluster: "c1".into(),
        pin: Some(Pin([7; 16])),
        former_pins: vec![Pin([6; 16])],
        device: u64::MAX >> 1,
        token: Some(Token([9; 24])),
    };
    let mut db = Db::new();
    assert_eq!((db.store.identity(), &db.model), (&Identity::default(), &Model::default()));
    assert_eq!(db.store.link().unwrap(), None);
    db.store.set_identity(identity.clone()).unwrap();
    db.store.set_addresses(["a:1", "[::1]:2"]).unwrap();
    db.store.set_setting("theme", "dark").unwrap();
    db = db.reopen();
    assert_eq!(db.store.identity(), &identity);
    assert_eq!(db.store.link().unwrap().unwrap().to_string(), format!("samira://a:1,[::1]:2#{}", Pin([7; 16])));
    assert_eq!(db.store.setting("theme").unwrap().as_deref(), Some("dark"));
    assert_eq!(db.store.setting("size").unwrap(), None);
    // Another account may log in immediately, so the identity is changed by itself.
    db.commit(&[account(), Delta::Record(record("t", 3, 1))]);
    db.commit(&[message(3, 1, 2, 0), Delta::Wipe]);
    db = db.reopen();
    assert_eq!((db.store.identity(), &db.model), (&identity, &Model::default()));
    // A logout deletes the token, but keeps the addresses of the cluster.
    db.store.set_identity(Identity { device: 0, token: None, ..identity }).unwrap();
    db = db.reopen();
    assert_eq!(db.model, Model::default());
    assert_eq!((db.store.identity().device, &db.store.identity().token), (0, &None));
    assert!(db.store.link().unwrap().is_some());
}

#[test]
fn crash_discards_uncommitted_changes() {
    let mut db = Db::new();
    db.commit(&[account(), message(3, 1, 2, 0), Delta::Cursor { cursor: 13, synced: true }]);
    // The process is killed after the model took changes in and before they were on disk.
    db.model.apply_all(&[message(3, 2, 2, 0), Delta::Cursor { cursor: 23, synced: true }]);
    db = db.reopen();
    assert_eq!((db.model.cursor, db.model.unread(3)), (13, 1));
    // The node sends the message again, and now it is stored.
    db.commit(&[message(3, 2, 2, 0), Delta::Cursor { cursor: 23, synced: true }]);
    db = db.reopen();
    assert_eq!((db.model.cursor, db.model.unread(3)), (23, 2));
}

#[test]
fn failed_commit_rolls_back() {
    let mut db = Db::new();
    db.commit(&[account(), message(3, 1, 2, 0)]);
    // The disk fails in the middle, when the cursor is written and the message is not.
    let trigger = "CREATE TRIGGER full BEFORE INSERT ON messages BEGIN SELECT RAISE(ABORT, 'full'); END";
    db.store.connection.execute_batch(trigger).unwrap();
    let deltas = [Delta::Cursor { cursor: 50, synced: true }, Delta::Record(record("t", 3, 1)), message(3, 2, 2, 0)];
    db.model.apply_all(&deltas);
    assert!(db.store.commit(&deltas, &db.model).is_err());
    db.store.connection.execute_batch("DROP TRIGGER full").unwrap();
    db = db.reopen();
    assert_eq!((db.model.cursor, db.model.unread(3), db.model.record("t", 3)), (0, 1, 0));
}

/// Outbox with each kind of write and each state that schema version 2 had.
fn outbox_of_version_2() -> Vec<Outgoing> {
    let writes = [
        Write::Send { to: Target::Conversation(3), text: "m9".into() },
        Write::Send { to: Target::Username("bo".into()), text: "m2".into() },
        Write::Send { to: Target::Account { user: 9, username: "bo".into() }, text: "a\nb".into() },
        Write::new(Request::Delete(request::Delete { conversation: 3, numbers: vec![4, 5, 7], seq: 0 }), None),
        Write::new(Request::Clear(request::Clear { conversation: 3, upto: 9, seq: 0 }), None),
        Write::new(Request::Nickname(request::Nickname { nickname: "Bö", seq: 0 }), None),
        Write::new(Request::ViewLimit(request::ViewLimit { view_limit: 12, seq: 0 }), None),
    ];
    let states = [
        WriteState::Queued,
        WriteState::Sent,
        WriteState::Refused(Refusal { code: Code::NotYours, text: "no".into() }),
        WriteState::Stored { conversation: 3, number: 8 },
        WriteState::Queued,
        WriteState::Sent,
        WriteState::Queued,
    ];
    let entries = (1..).zip(writes.into_iter().zip(states));
    entries.map(|(key, (write, state))| Outgoing { key, seq: 40 + key, write, created_ms: 7, state }).collect()
}

#[test]
fn migration_keeps_queued_writes() {
    let directory = tempfile::tempdir().unwrap();
    let old = Connection::open(directory.path().join(FILE)).unwrap();
    old.execute_batch(schema::BASELINE).unwrap();
    let refused = Code::NotYours.number();
    old.execute_batch(&format!(
        "INSERT INTO outbox VALUES
            (1, 41, 'send', 3, '', 'm9', 0, 7, 'queued', 0, 0, 0, ''),
            (2, 42, 'send_to', 0, 'bo', 'm2', 0, 7, 'sent', 0, 0, 0, ''),
            (3, 43, 'send_to_account', 9, 'bo', 'a\nb', 0, 7, 'refused', 0, 0, {refused}, 'no'),
            (4, 44, 'delete', 3, '', '', 0, 7, 'stored', 3, 8, 0, ''),
            (5, 45, 'clear', 3, '', '', 9, 7, 'queued', 0, 0, 0, ''),
            (6, 46, 'nickname', 0, '', 'Bö', 0, 7, 'sent', 0, 0, 0, ''),
            (7, 47, 'view_limit', 0, '', '', 12, 7, 'queued', 0, 0, 0, '');
         INSERT INTO deletions VALUES (4, 4), (4, 7), (4, 5);
         PRAGMA user_version = 1;"
    ))
    .unwrap();
    drop(old);
    assert_eq!(Db::open(directory).model.outbox.into_values().collect::<Vec<_>>(), outbox_of_version_2());
}

#[test]
fn migration_keeps_messages_and_records_that_the_cursor_has_skipped_rooms() {
    let directory = tempfile::tempdir().unwrap();
    let old = Connection::open(directory.path().join(FILE)).unwrap();
    old.execute_batch(schema::BASELINE).unwrap();
    old.execute_batch(
        "UPDATE identity SET cursor = 13;
         INSERT INTO conversations VALUES (3, 1, 0, 0, 1, 0, 0, 1, NULL, NULL, NULL, NULL, NULL);
         INSERT INTO messages VALUES (3, 1, 13, 2, 5, 'm1', 0, 0);
         PRAGMA user_version = 1;",
    )
    .unwrap();
    drop(old);
    let mut db = Db::open(directory);
    let kept = Message { number: 1, id: 13, sender: 2, time_ms: 5, text: "m1".into(), ..Message::default() };
    assert_eq!((db.model.conversations[&3].newest(), db.model.rooms_skipped), (Some(&kept), true));
    db.commit(&[Delta::RoomsListed]);
    assert!(!db.reopen().model.rooms_skipped);
}

#[test]
fn room_keeps_its_unread_count_and_preview_when_old_messages_leave_memory() {
    let mut db = Db::new();
    let last = client_core::limits::MEMORY_MESSAGES_MAX as u64 + 10;
    let mut deltas = vec![account(), Delta::Conversation(room(3, Role::Member, 0, 0))];
    deltas.extend((1..=last).map(|number| if number <= 7 { message(3, number, 2, 0) } else { notice(3, number, 2) }));
    db.commit(&deltas);
    db.model.trim(None);
    db = db.reopen_unchanged();
    let found = &db.model.conversations[&3];
    assert_eq!((found.messages.len(), found.unread(ME), found.newest().unwrap().number), (TAIL_MESSAGES, 7, 7));
    // Reading one of them from disk does not count it twice.
    let message = db.store.messages_before(3, 8, 1).unwrap().remove(0);
    db.commit(&[Delta::Message { conversation: 3, message, source: MessageSource::History }]);
    assert_eq!((db.model.unread(3), db.reopen().model.unread(3)), (7, 7));
}

#[test]
fn refused_message_stays_with_its_orphaned_room_after_a_restart() {
    let mut db = Db::new();
    let write = Write::Send { to: Target::Conversation(3), text: "x".into() };
    let state = WriteState::Refused(Refusal { code: wire::v2::Code::NotAllowed, text: "archived".into() });
    let refused = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 5, state });
    db.commit(&[account(), Delta::Conversation(room(3, Role::Member, 0, 0)), refused]);
    db.commit(&[Delta::OrphanHistory]);
    let model = db.reopen_unchanged().model;
    let kept = model.orphaned().next().unwrap().id;
    assert_eq!((model.outgoing(kept).count(), model.outgoing(3).count()), (1, 0));
}

#[test]
fn deleted_room_leaves_nothing_on_disk() {
    let mut db = Db::new();
    let draft = Delta::Draft { conversation: 3, text: "begun".into() };
    db.commit(&[account(), Delta::Conversation(room(3, Role::Owner, 0, 0)), message(3, 1, 2, 0), draft]);
    db.commit(&[Delta::Conversation(Summary { gone: true, ..room(3, Role::Out, 0, 0) })]);
    assert_eq!(db.store.messages_before(3, 0, 9).unwrap(), []);
    assert!(db.reopen_unchanged().model.is_empty());
}

#[test]
fn deleted_room_keeps_its_unsent_message_until_it_is_removed() {
    let mut db = Db::new();
    let write = Write::Send { to: Target::Conversation(3), text: "x".into() };
    let queued = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 5, state: WriteState::Queued });
    let draft = Delta::Draft { conversation: 3, text: "begun".into() };
    db.commit(&[account(), Delta::Conversation(room(3, Role::Owner, 0, 0)), message(3, 1, 2, 0), queued, draft]);
    db.commit(&[Delta::Conversation(Summary { gone: true, ..room(3, Role::Out, 0, 0) })]);
    db = db.reopen_unchanged();
    assert!(db.model.room(3).unwrap().is_deleted());
    assert_eq!((db.model.outgoing(3).count(), db.store.messages_before(3, 0, 9).unwrap()), (1, vec![]));
    db.commit(&[Delta::Dropped { key: 1 }, Delta::RoomRemoved { conversation: 3 }]);
    assert!(db.reopen_unchanged().model.is_empty());
}

#[test]
fn records_and_pending_records_round_trip_losslessly() {
    let mut db = Db::new();
    let write = Write::new(Request::ViewLimit(Default::default()), Some(record("pending", u64::MAX, 1 << 63)));
    let applied = Outgoing { key: 1, seq: 1, write, created_ms: 7, state: WriteState::Applied };
    db.commit(&[Delta::Queued(applied), Delta::Record(record("t", 1 << 63, u64::MAX))]);
    db.reopen_unchanged();
}

#[test]
fn every_kind_of_queued_write_survives_reopen() {
    let mut db = Db::new();
    let mut deltas = vec![account(), Delta::Draft { conversation: 3, text: "begun".into() }];
    deltas.extend(outbox_of_version_2().into_iter().map(Delta::Queued));
    db.commit(&deltas);
    db = db.reopen_unchanged();
    // A message that comes removes its write, and an empty draft removes the one before.
    db.commit(&[message(3, 2, ME, 42), message(3, 8, ME, 0), Delta::Dropped { key: 3 }]);
    db.commit(&[Delta::Draft { conversation: 3, text: Text::default() }, message(3, 9, ME, 41)]);
    assert_eq!(db.reopen_unchanged().model.outbox.keys().copied().collect::<Vec<_>>(), [4, 5, 6, 7]);
}

#[test]
fn previous_devices_sequence_number_matches_no_write() {
    let mut db = Db::new();
    db.commit(&[account(), message(3, 1, ME, 1)]);
    // The next device of this profile counts from 1 again.
    db = db.reopen();
    let write = Write::Send { to: Target::Conversation(3), text: "new".into() };
    let sent = Outgoing { key: 1, seq: 1, write, created_ms: 7, state: WriteState::Sent };
    db.commit(&[Delta::Queued(sent)]);
    for held in db.store.messages_before(3, 0, 9).unwrap() {
        db.commit(&[Delta::Message { conversation: 3, message: held, source: MessageSource::History }]);
    }
    assert_eq!(db.model.outbox.len(), 1);
}

#[test]
fn acked_message_leaves_the_stored_outbox_once_its_range_is_fetched() {
    let mut db = Db::new();
    let write = Write::Send { to: Target::Conversation(2), text: "x".into() };
    let queued = Outgoing { key: 2, seq: 0, write, created_ms: 7, state: WriteState::Queued };
    let state = WriteState::Stored { conversation: 2, number: 11 };
    db.commit(&[account(), Delta::Queued(queued), Delta::WriteState { key: 2, seq: 2, state }]);
    db.commit(&[Delta::Covered { conversation: 2, first: 5, last: 11 }]);
    assert!(db.model.outbox.is_empty());
    db.reopen_unchanged();
}

#[test]
fn evicted_messages_stay_on_disk() {
    let mut db = Db::new();
    let last = client_core::limits::MEMORY_MESSAGES_MAX as u64 + 10;
    let mut deltas = vec![account()];
    deltas.extend((1..=last).map(|number| message(3, number, 2, 0)));
    deltas.push(Delta::Receipts { conversation: 3, user: ME, receipts: Receipts { delivered: 0, read: last } });
    db.commit(&deltas);
    db.model.trim(None);
    assert!(db.model.conversations[&3].messages.len() <= TAIL_MESSAGES);
    let numbers = |messages: Vec<Message>| messages.iter().map(|message| message.number).collect::<Vec<_>>();
    assert_eq!(numbers(db.store.messages_before(3, 6, 3).unwrap()), [5, 4, 3]);
    assert_eq!(numbers(db.store.messages_before(3, 0, 2).unwrap()), [last, last - 1]);
    // A deletion also reaches messages that are not in memory.
    db.commit(&[Delta::Deleted { conversation: 3, number: 4 }]);
    let gone = &db.store.messages_before(3, 5, 1).unwrap()[0];
    assert_eq!((gone.number, gone.deleted, &*gone.text), (4, true, ""));
    let found = &db.reopen_unchanged().model.conversations[&3];
    assert!(found.spans.covers(1, *found.messages.keys().next().unwrap()), "no gap before the messages in memory");
}

#[test]
fn rejects_newer_damaged_or_invalid_database() {
    let error_after = |sql: &str| {
        let Db { store, directory, .. } = Db::new();
        store.connection.execute_batch(sql).unwrap();
        drop(store);
        Store::open(&directory.path().join(FILE)).unwrap_err()
    };
    assert!(matches!(error_after(&format!("PRAGMA user_version = {}", schema::VERSION + 1)), StoreError::Newer { .. }));
    assert!(matches!(error_after("UPDATE identity SET token = x'00'"), StoreError::Damaged(_)));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "this is no database, but it is long enough to look at").unwrap();
    assert!(matches!(Store::open(file.path()), Err(StoreError::Sqlite(_))));
}

fn delta() -> impl Strategy<Value = Delta> {
    let (conversation, number, user) = (1_u64..4, 1_u64..30, 1_u64..4);
    let place = (conversation, number);
    prop_oneof![
        8 => (place.clone(), user.clone(), 0_u64..5).prop_map(|((c, n), user, seq)| message(c, n, user, if user == ME { seq } else { 0 })),
        2 => place.clone().prop_map(|(conversation, number)| Delta::Deleted { conversation, number }),
        3 => (place.clone(), user, any::<bool>()).prop_map(|((conversation, upto), user, read)| Delta::Receipts {
            conversation,
            user,
            receipts: Receipts { delivered: upto, read: if read { upto } else { 0 } },
        }),
        2 => (3_u64..5, 1_u64..30, 0_u64..9, 1_u64..6).prop_map(|(conversation, last, unread, role)| {
            let summary = room(conversation, Role::from_number(role).unwrap(), last, unread);
            Delta::Conversation(Summary { revised: 10 * last, gone: role == 2 && unread < 4, ..summary })
        }),
        2 => (3_u64..5, 1_u64..30, 0_u64..4).prop_map(|(conversation, number, user)| notice(conversation, number, user)),
        1 => (3_u64..5, 0_u64..300, any::<bool>()).prop_map(|(conversation, id, is_push)| {
            Delta::Room { conversation, change: if is_push { RoomChange::Revised(id) } else { RoomChange::ReadAt(id) } }
        }),
        1 => place.clone().prop_map(|(conversation, upto)| Delta::Cleared { conversation, upto }),
        2 => place.clone().prop_map(|(conversation, upto)| Delta::ReadHere { conversation, upto }),
        1 => (place.clone(), 0_u64..9, any::<bool>()).prop_map(|((conversation, last_number), unread, backlog)| {
            let person = |user| Person { user, username: format!("u{user}"), nickname: format!("n{unread}"), gone: backlog };
            let members = vec![(person(1), Receipts::default()), (person(2), Receipts { delivered: 3, read: 2 })];
            Delta::Conversation(Summary { conversation, members, last_number, unread, backlog, ..Summary::default() })
        }),
        1 => (place.clone(), any::<bool>()).prop_map(|((conversation, last), more)| Delta::Next { conversation, last, more }),
        1 => place.clone().prop_map(|(conversation, last)| Delta::Covered { conversation, first: last / 2, last }),
        2 => (1_u64..6, place.clone()).prop_map(|(key, (conversation, _))| Delta::Queued(Outgoing {
            key,
            seq: 0,
            write: Write::Send { to: Target::Conversation(conversation), text: "x".into() },
            created_ms: key,
            state: WriteState::Queued,
        })),
        2 => (1_u64..6, place.clone()).prop_map(|(key, (conversation, number))| Delta::WriteState {
            key,
            seq: key,
            state: WriteState::Stored { conversation, number },
        }),
        1 => (1_u64..6).prop_map(|key| Delta::WriteState { key, seq: key, state: WriteState::Sent }),
        1 => (1_u64..6).prop_map(|key| Delta::Dropped { key }),
        1 => place.prop_map(|(conversation, cursor)| Delta::Draft { conversation, text: if cursor > 15 { "d".into() } else { Text::default() } }),
        2 => (1_u64..99).prop_map(|cursor| Delta::Cursor { cursor, synced: false }),
        3 => (0_u64..2, 0_u64..3, 0_u64..3)
            .prop_map(|(table, key, value)| Delta::Record(record(&table.to_string(), key, value))),
        1 => Just(Delta::OrphanHistory),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// A process that is killed between any two commits, and started again, goes on as if nothing had happened.
    #[test]
    fn crash_between_commits_recovers_the_same_model(
        runs in proptest::collection::vec((proptest::collection::vec(delta(), 1..8), any::<bool>()), 1..20)
    ) {
        let mut never_killed = Model::default();
        never_killed.apply(&account());
        let mut db = Db::new();
        db.commit(&[account()]);
        for (deltas, killed) in runs {
            never_killed.apply_all(&deltas);
            db.commit(&deltas);
            if killed {
                db = db.reopen();
            }
            prop_assert_eq!(&db.model, &never_killed);
            prop_assert_eq!(db.model.hash(), never_killed.hash());
        }
    }
}
