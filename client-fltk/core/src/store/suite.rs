//! Tests that every [`Storage`] must pass: a profile is the same after it is reopened, whenever that happens.
//!
//! They are not behind `cfg(test)`, because other crates run them, one of them in a browser. All of them are generic, so
//! a program that does not call [`run`] contains none of this.

use std::fmt::Debug;

use fastrand::Rng;
use wire::limits::ROOM_UNREAD_MAX;
use wire::v2::event::{OwnedEdited, OwnedReacted};
use wire::v2::item::Token;
use wire::v2::{Code, Request, request};

use super::kv::Damaged;
use super::migration::{Formats, Migration};
use super::{Batch, Contents, Identity, Storage};
use crate::limits::{MEMORY_MESSAGES_MAX, TAIL_MESSAGES};
use crate::link::Pin;
use crate::model::{
    Account, Delta, Message, MessageSource, Model, Notice, Outgoing, Person, Receipts, Record, Refusal, Revision, Role,
    RoomSettings, Summary, Target, Write, WriteState,
};

const ME: u64 = 1;

/// Store under test.
#[expect(async_fn_in_trait, reason = "a store stays on one thread, so its futures need not be Send")]
pub trait Subject: Storage<Error: Debug> + Sized {
    /// Opens a new, empty profile.
    async fn create() -> Self;

    /// Closes the profile and opens it again.
    async fn reopen(self) -> (Self, Contents);
}

/// Store under test that outlives a build, and so has a format.
#[expect(async_fn_in_trait, reason = "a store stays on one thread, so its futures need not be Send")]
pub trait Versioned: Subject {
    /// Opens a new, empty profile, as a build with these formats would.
    async fn create_with(formats: Formats) -> Self;

    /// Opens the profile a second time, as a build with these formats would, and returns its model. `None` if that fails.
    async fn model_with(&self, formats: Formats) -> Option<Model>;
}

/// Checks that each migration runs once, in order and on all its rows, and that a failed one changes nothing.
///
/// # Panics
/// If the test fails.
pub async fn run_migrations<S: Versioned>() {
    /// More rows than a migration reads at once.
    const RECORDS: u64 = 2500;
    const ADD_ONE: Migration = Migration {
        tables: &["data/record"],
        rewrite: |_, value| {
            Ok(Some(value.replace(r#""value":2"#, r#""value":3"#).replace(r#""value":1"#, r#""value":2"#)))
        },
    };
    const DROP_OBSOLETE: Migration = Migration {
        tables: &["data/record", "data/head"],
        rewrite: |key, value| Ok((!key.ends_with("/obsolete")).then(|| value.replace(r#""value":2"#, r#""value":20"#))),
    };
    const FAIL: Migration = Migration { tables: &["data/head"], rewrite: |_, _| Err(Damaged) };

    // The made-up migrations follow the first released format, whatever this build has added since.
    let first = Formats { migrations: &[] };
    let second = Formats { migrations: &[ADD_ONE] };
    let third = Formats { migrations: &[ADD_ONE, DROP_OBSOLETE] };
    let failing = Formats { migrations: &[ADD_ONE, DROP_OBSOLETE, FAIL] };
    let record = |table: &str, key| Delta::Record(Record { table: table.into(), key, value: 1 });
    let mut deltas = Vec::from_iter((1..=RECORDS).map(|key| record("kept", key)));
    deltas.extend([record("obsolete", 1), account()]);
    let expect = async |store: &S, formats, kept, obsolete| {
        let model = store.model_with(formats).await.expect("the profile opens");
        assert!((1..=RECORDS).all(|key| model.record("kept", key) == kept));
        assert_eq!((model.record("obsolete", 1), model.me()), (obsolete, ME));
    };

    for skips_a_release in [false, true] {
        let mut db = Db { store: S::create_with(first).await, model: Model::default() };
        db.commit(&deltas).await;
        assert_eq!(db.store.model_with(failing).await, None);
        expect(&db.store, first, 1, 1).await;
        if !skips_a_release {
            expect(&db.store, second, 2, 2).await;
            expect(&db.store, second, 2, 2).await;
        }
        expect(&db.store, third, 20, 0).await;
        assert_eq!(db.store.model_with(second).await, None);
        expect(&db.store, third, 20, 0).await;
    }
}

/// Runs all other tests, including `seeds` random sequences of changes and crashes.
///
/// # Panics
/// If a test fails.
pub async fn run<S: Subject>(seeds: u64) {
    identity_and_token_survive_reopen::<S>().await;
    crash_discards_uncommitted_changes::<S>().await;
    room_keeps_its_unread_count_and_preview_when_old_messages_leave_memory::<S>().await;
    refused_message_stays_with_its_orphaned_room_after_a_restart::<S>().await;
    deleted_room_leaves_nothing_on_disk::<S>().await;
    deleted_room_keeps_its_unsent_message_until_it_is_removed::<S>().await;
    records_and_pending_records_round_trip_losslessly::<S>().await;
    every_kind_of_queued_write_survives_reopen::<S>().await;
    previous_devices_sequence_number_matches_no_write::<S>().await;
    acked_message_leaves_the_stored_outbox_once_its_range_is_fetched::<S>().await;
    evicted_messages_stay_on_disk::<S>().await;
    deleted_tail_keeps_the_preview_and_the_history::<S>().await;
    orphaned_history_includes_evicted_messages::<S>().await;
    for seed in 0..seeds {
        crash_between_commits_recovers_the_same_model::<S>(seed).await;
    }
}

/// Store with its model.
struct Db<S> {
    store: S,
    model: Model,
}

impl<S: Subject> Db<S> {
    async fn new() -> Self {
        Self { store: S::create().await, model: Model::default() }
    }

    /// Applies a batch of deltas and commits it, as a driver does.
    async fn commit(&mut self, deltas: &[Delta]) {
        self.model.apply_all(deltas);
        let batch = Batch { identity: None, addresses: None, deltas, model: &self.model };
        self.store.persist(batch).await.expect("the store can be written");
    }

    async fn page(&self, conversation: u64, before: u64, limit: usize) -> Vec<Message> {
        self.store.read_page(conversation, before, limit).await.expect("the store can be read")
    }

    async fn reopen(self) -> Self {
        let (store, Contents { model, .. }) = self.store.reopen().await;
        Self { store, model }
    }

    /// Reopens the store, and checks that the model is the same. Messages before the tail must still be on disk.
    async fn reopen_unchanged(self) -> Self {
        let mut before = self.model.clone();
        let db = self.reopen().await;
        for (&id, found) in &mut before.conversations {
            let tail = found.messages.split_off(&found.tail_from(ME));
            for (number, message) in std::mem::replace(&mut found.messages, tail) {
                assert_eq!(db.page(id, number + 1, 1).await, [message]);
            }
        }
        assert_eq!((db.model.hash(), &db.model), (before.hash(), &before));
        db
    }
}

fn account() -> Delta {
    Delta::Account(Account {
        user: ME,
        username: "al".into(),
        nickname: "Al".into(),
        view_limit: 6,
        admin: true,
        revoked: true,
    })
}

fn message(conversation: u64, number: u64, sender: u64, seq: u64) -> Delta {
    let id = 10 * number + conversation;
    let text = format!("m{number}").into();
    let message = Message { number, id, sender, time_ms: 5, text, seq, ..Message::default() };
    Delta::Message { conversation, message, source: MessageSource::Stream }
}

fn room(conversation: u64, role: Role, last_number: u64, unread: u64) -> Summary {
    let name = "Lab".into();
    let topic = "a topic".into();
    let settings =
        RoomSettings { name, topic, public: true, announce: true, size: 3, changed: 4, days: 5, ..Default::default() };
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

/// Outbox with many kinds of writes and states.
#[must_use]
fn sample_outbox() -> Vec<Outgoing> {
    let writes = [
        Write::send(Target::Conversation(3), "m9".into()),
        Write::send(Target::Username("bo".into()), "m2".into()),
        Write::send(Target::Account { user: 9, username: "bo".into() }, "a\nb".into()),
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
        WriteState::Overtaken,
    ];
    let entries = (1..).zip(writes.into_iter().zip(states));
    entries.map(|(key, (write, state))| Outgoing { key, seq: 40 + key, write, created_ms: 7, state }).collect()
}

async fn identity_and_token_survive_reopen<S: Subject>() {
    let (store, contents) = S::create().await.reopen().await;
    assert_eq!(contents, Contents::default());
    let mut db = Db { store, model: contents.model };
    let pin = Some(Pin([7; 16]));
    let former_pins = vec![Pin([6; 16])];
    let token = Some(Token([9; 24]));
    let identity = Identity {
        known_reset_ms: 3,
        cluster: "c1".into(),
        pin,
        former_pins,
        device: u64::MAX >> 1,
        token,
        former_device: 3,
        logout_reason: "it was lost".into(),
    };
    let texts = ["b:1".to_owned(), "[::1]:2".to_owned()];
    let batch = Batch { identity: Some(&identity), addresses: Some(&texts), deltas: &[], model: &db.model };
    db.store.persist(batch).await.expect("the store can be written");
    // Another account may log in immediately, so a wipe keeps the identity.
    db.commit(&[account(), Delta::Record(record("t", 3, 1))]).await;
    db.commit(&[message(3, 1, 2, 0), Delta::Wipe]).await;
    let (mut store, contents) = db.store.reopen().await;
    let addresses = texts.iter().map(|text| text.parse().expect("it is an address")).collect();
    let mut expected = Contents { identity, addresses, model: Model::default() };
    assert_eq!(contents, expected);
    // A logout deletes the token, but keeps the addresses of the cluster.
    expected.identity.device = 0;
    expected.identity.token = None;
    let batch = Batch { identity: Some(&expected.identity), addresses: None, deltas: &[], model: &expected.model };
    store.persist(batch).await.expect("the store can be written");
    assert_eq!(store.reopen().await.1, expected);
}

async fn crash_discards_uncommitted_changes<S: Subject>() {
    let mut db = Db::<S>::new().await;
    db.commit(&[account(), message(3, 1, 2, 0), Delta::Cursor { cursor: 13, synced: true }]).await;
    // The process is killed after the model took changes in and before they were on disk.
    db.model.apply_all(&[message(3, 2, 2, 0), Delta::Cursor { cursor: 23, synced: true }]);
    db = db.reopen().await;
    assert_eq!((db.model.cursor, db.model.unread(3)), (13, 1));
    // The node sends the message again, and now it is stored.
    db.commit(&[message(3, 2, 2, 0), Delta::Cursor { cursor: 23, synced: true }]).await;
    db = db.reopen().await;
    assert_eq!((db.model.cursor, db.model.unread(3)), (23, 2));
}

async fn room_keeps_its_unread_count_and_preview_when_old_messages_leave_memory<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let last = MEMORY_MESSAGES_MAX as u64 + 10;
    let mut deltas = vec![account(), Delta::Conversation(room(3, Role::Member, 0, 0))];
    deltas.extend((1..=last).map(|number| if number <= 7 { message(3, number, 2, 0) } else { notice(3, number, 2) }));
    db.commit(&deltas).await;
    db.model.trim(None);
    db = db.reopen_unchanged().await;
    let found = &db.model.conversations[&3];
    assert_eq!(
        (found.messages.len(), found.unread(ME), found.newest().expect("it exists").number),
        (ROOM_UNREAD_MAX as usize, 7, 7)
    );
    // Reading one of them from disk does not count it twice.
    let message = db.page(3, 8, 1).await.remove(0);
    db.commit(&[Delta::Message { conversation: 3, message, source: MessageSource::History }]).await;
    assert_eq!(db.model.unread(3), 7);
    db = db.reopen().await;
    assert_eq!(db.model.unread(3), 7);
    // Once it is read, the tail is shorter, and the preview is still there.
    db.commit(&[self::message(3, last + 1, 2, 0)]).await;
    db.commit(&Vec::from_iter((last + 2..last + 50).map(|number| notice(3, number, 2)))).await;
    db.commit(&[Delta::Receipts { conversation: 3, user: ME, receipts: Receipts { delivered: 0, read: last + 49 } }])
        .await;
    let found = &db.reopen().await.model.conversations[&3];
    assert_eq!(
        (found.messages.len(), found.unread(ME), found.newest().map(|it| it.number)),
        (TAIL_MESSAGES, 0, Some(last + 1))
    );
}

async fn refused_message_stays_with_its_orphaned_room_after_a_restart<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let write = Write::send(Target::Conversation(3), "x".into());
    let state = WriteState::Refused(Refusal { code: Code::NotAllowed, text: "archived".into() });
    let refused = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 5, state });
    db.commit(&[account(), Delta::Conversation(room(3, Role::Member, 0, 0)), refused]).await;
    db.commit(&[Delta::OrphanHistory]).await;
    let model = db.reopen_unchanged().await.model;
    let kept = model.orphaned().next().expect("it exists").id;
    assert_eq!((model.outgoing(kept).count(), model.outgoing(3).count()), (1, 0));
}

async fn deleted_room_leaves_nothing_on_disk<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let draft = Delta::Draft { conversation: 3, draft: "begun".into() };
    db.commit(&[account(), Delta::Conversation(room(3, Role::Owner, 0, 0)), message(3, 1, 2, 0), draft]).await;
    db.commit(&[Delta::Conversation(Summary { gone: true, ..room(3, Role::Out, 0, 0) })]).await;
    assert_eq!(db.page(3, 0, 9).await, []);
    assert!(db.reopen_unchanged().await.model.is_empty());
}

async fn deleted_room_keeps_its_unsent_message_until_it_is_removed<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let write = Write::send(Target::Conversation(3), "x".into());
    let queued = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 5, state: WriteState::Queued });
    let draft = Delta::Draft { conversation: 3, draft: "begun".into() };
    db.commit(&[account(), Delta::Conversation(room(3, Role::Owner, 0, 0)), message(3, 1, 2, 0), queued, draft]).await;
    db.commit(&[Delta::Conversation(Summary { gone: true, ..room(3, Role::Out, 0, 0) })]).await;
    db = db.reopen_unchanged().await;
    assert!(db.model.room(3).expect("it exists").is_deleted());
    assert_eq!((db.model.outgoing(3).count(), db.page(3, 0, 9).await), (1, vec![]));
    db.commit(&[Delta::Dropped { key: 1 }, Delta::RoomRemoved { conversation: 3 }]).await;
    assert!(db.reopen_unchanged().await.model.is_empty());
}

async fn records_and_pending_records_round_trip_losslessly<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let write = Write::new(Request::ViewLimit(Default::default()), Some(record("pending", u64::MAX, 1 << 63)));
    let applied = Outgoing { key: 1, seq: 1, write, created_ms: 7, state: WriteState::Applied };
    db.commit(&[Delta::Queued(applied), Delta::Record(record("t", 1 << 63, u64::MAX))]).await;
    db.reopen_unchanged().await;
}

async fn every_kind_of_queued_write_survives_reopen<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let mut deltas = vec![account(), Delta::Draft { conversation: 3, draft: "begun".into() }];
    deltas.extend(sample_outbox().into_iter().map(Delta::Queued));
    db.commit(&deltas).await;
    db = db.reopen_unchanged().await;
    // A message that comes removes its write, and an empty draft removes the one before.
    db.commit(&[message(3, 2, ME, 42), message(3, 8, ME, 0), Delta::Dropped { key: 3 }]).await;
    db.commit(&[Delta::Draft { conversation: 3, draft: "".into() }, message(3, 9, ME, 41)]).await;
    assert_eq!(db.reopen_unchanged().await.model.outbox.keys().copied().collect::<Vec<_>>(), [4, 5, 6, 7]);
}

async fn previous_devices_sequence_number_matches_no_write<S: Subject>() {
    let mut db = Db::<S>::new().await;
    db.commit(&[account(), message(3, 1, ME, 1)]).await;
    // The next device of this profile counts from 1 again.
    db = db.reopen().await;
    let write = Write::send(Target::Conversation(3), "new".into());
    let sent = Outgoing { key: 1, seq: 1, write, created_ms: 7, state: WriteState::Sent };
    db.commit(&[Delta::Queued(sent)]).await;
    for held in db.page(3, 0, 9).await {
        db.commit(&[Delta::Message { conversation: 3, message: held, source: MessageSource::History }]).await;
    }
    assert_eq!(db.model.outbox.len(), 1);
}

async fn acked_message_leaves_the_stored_outbox_once_its_range_is_fetched<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let write = Write::send(Target::Conversation(2), "x".into());
    let queued = Outgoing { key: 2, seq: 0, write, created_ms: 7, state: WriteState::Queued };
    let state = WriteState::Stored { conversation: 2, number: 11 };
    db.commit(&[account(), Delta::Queued(queued), Delta::WriteState { key: 2, seq: 2, state }]).await;
    db.commit(&[Delta::Covered { conversation: 2, first: 5, last: 11 }]).await;
    assert!(db.model.outbox.is_empty());
    db.reopen_unchanged().await;
}

async fn evicted_messages_stay_on_disk<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let last = MEMORY_MESSAGES_MAX as u64 + 10;
    let mut deltas = vec![account()];
    deltas.extend((1..=last).map(|number| message(3, number, 2, 0)));
    deltas.push(Delta::Receipts { conversation: 3, user: ME, receipts: Receipts { delivered: 0, read: last } });
    db.commit(&deltas).await;
    db.model.trim(None);
    assert!(db.model.conversations[&3].messages.len() <= TAIL_MESSAGES);
    let numbers = |messages: Vec<Message>| messages.iter().map(|message| message.number).collect::<Vec<_>>();
    assert_eq!(numbers(db.page(3, 6, 3).await), [5, 4, 3]);
    assert_eq!(numbers(db.page(3, 0, 2).await), [last, last - 1]);
    // A deletion also reaches messages that are not in memory.
    db.commit(&[Delta::Deleted { conversation: 3, number: 4 }]).await;
    let gone = &db.page(3, 5, 1).await[0];
    assert_eq!((gone.number, gone.deleted, &*gone.text), (4, true, ""));
    let found = &db.reopen_unchanged().await.model.conversations[&3];
    assert!(
        found.spans.covers(1, *found.messages.keys().next().expect("it exists")),
        "no gap before the messages in memory"
    );
}

async fn deleted_tail_keeps_the_preview_and_the_history<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let last = TAIL_MESSAGES as u64 + 1;
    let mut deltas = vec![account()];
    deltas.extend((1..=last).map(|number| message(3, number, 2, 0)));
    deltas.push(Delta::Receipts { conversation: 3, user: ME, receipts: Receipts { delivered: 0, read: last } });
    db.commit(&deltas).await;
    db.commit(&Vec::from_iter((2..=last).map(|number| Delta::Deleted { conversation: 3, number }))).await;
    db = db.reopen().await;
    assert_eq!(db.model.conversations[&3].newest().map(|newest| newest.number), Some(1));
    db.commit(&[Delta::OrphanHistory]).await;
    let kept = db.model.orphaned().next().expect("the conversation is kept").id;
    assert_eq!(db.page(kept, 2, 9).await.len(), 1);
}

async fn orphaned_history_includes_evicted_messages<S: Subject>() {
    let mut db = Db::<S>::new().await;
    let mut deltas = vec![account(), Delta::Conversation(room(3, Role::Member, 0, 0))];
    deltas.extend((1..=ROOM_UNREAD_MAX + 4).map(|number| message(3, number, 2, 0)));
    db.commit(&deltas).await;
    db = db.reopen().await;
    assert_eq!(db.model.conversations[&3].messages.len(), ROOM_UNREAD_MAX as usize, "only the tail is loaded");
    db.commit(&[Delta::Deleted { conversation: 3, number: 2 }]).await;
    db.commit(&[Delta::Deleted { conversation: 3, number: 3 }, Delta::OrphanHistory]).await;
    db = db.reopen_unchanged().await;
    let kept = db.model.orphaned().next().expect("the room is kept");
    let sender = kept.newest().expect("it has messages").sender;
    let oldest = db.page(kept.id, 5, 9).await;
    assert_eq!(Vec::from_iter(oldest.iter().map(|it| (it.number, it.sender))), [(4, sender), (1, sender)]);
    assert_eq!(db.page(3, 0, 9).await, []);
}

/// A process that is killed between any two commits, and started again, goes on as if nothing had happened.
async fn crash_between_commits_recovers_the_same_model<S: Subject>(seed: u64) {
    let mut rng = Rng::with_seed(seed);
    let mut db = Db::<S>::new().await;
    db.commit(&[account()]).await;
    let mut never_killed = db.model.clone();
    for _ in 0..rng.u8(1..20) {
        let deltas: Vec<_> = (0..rng.u8(1..8)).map(|_| random_delta(&mut rng)).collect();
        never_killed.apply_all(&deltas);
        db.commit(&deltas).await;
        if rng.bool() {
            db = db.reopen().await;
        }
        assert_eq!((db.model.hash(), &db.model), (never_killed.hash(), &never_killed), "seed {seed}: {deltas:?}");
    }
}

fn random_delta(rng: &mut Rng) -> Delta {
    let conversation = rng.u64(1..4);
    let in_room = rng.u64(3..5);
    let number = rng.u64(1..30);
    let user = rng.u64(1..4);
    let key = rng.u64(1..6);
    let unread = rng.u64(0..9);
    let flag = rng.bool();
    match rng.u8(..38) {
        0..8 => message(conversation, number, user, if user == ME { key - 1 } else { 0 }),
        8..10 => Delta::Deleted { conversation, number },
        10..13 => {
            let receipts = Receipts { delivered: number, read: if flag { number } else { 0 } };
            Delta::Receipts { conversation, user, receipts }
        }
        13..15 => {
            let summary = room(in_room, Role::from_number(key).expect("roles count from 1 to 5"), number, unread);
            Delta::Conversation(Summary { revised: 10 * number, gone: key == 2 && unread < 4, ..summary })
        }
        15..17 => notice(in_room, number, rng.u64(0..4)),
        17 => {
            let id = rng.u64(0..300);
            let mentions = vec![user];
            let text = format!("edit {unread}");
            let revision = match rng.u64(0..4) {
                0 => Revision::Missed(id),
                1 => Revision::ReadAt(id),
                2 => Revision::Reacted(OwnedReacted {
                    id,
                    conversation,
                    number,
                    user,
                    emoji: "👍".into(),
                    on: flag,
                    count: unread % 3,
                }),
                _ => Revision::Edited(OwnedEdited {
                    id,
                    number,
                    sender: user,
                    text,
                    length: 0,
                    new_mentions: Vec::new(),
                    conversation,
                    mentions,
                    edited_ms: 7,
                }),
            };
            Delta::Revised { conversation: if flag { in_room } else { conversation }, revision }
        }
        18 => Delta::Cleared { conversation, upto: number },
        19..21 => Delta::ReadHere { conversation, upto: number },
        21 => {
            let nickname = format!("n{unread}");
            let bot = unread % 2 == 1;
            let person = |user| Person {
                user,
                username: format!("u{user}"),
                nickname: nickname.clone(),
                gone: flag,
                bot,
                creator: 0,
                picture: 0,
                status: Default::default(),
            };
            let members = vec![(person(1), Receipts::default()), (person(2), Receipts { delivered: 3, read: 2 })];
            let last_number = number;
            let backlog = flag;
            Delta::Conversation(Summary { conversation, members, last_number, unread, backlog, ..Summary::default() })
        }
        22 => Delta::Next { conversation, last: number, more: flag },
        23 => Delta::Covered { conversation, first: number / 2, last: number },
        24..26 => {
            let write = Write::send(Target::Conversation(conversation), "x".into());
            Delta::Queued(Outgoing { key, seq: 0, write, created_ms: key, state: WriteState::Queued })
        }
        26..28 => Delta::WriteState { key, seq: key, state: WriteState::Stored { conversation, number } },
        28 => Delta::WriteState { key, seq: key, state: WriteState::Sent },
        29 => Delta::Dropped { key },
        30 => Delta::Draft { conversation, draft: if flag { "d".into() } else { "".into() } },
        31..33 => Delta::Cursor { cursor: rng.u64(1..99), synced: false },
        33..37 => Delta::Record(record(if flag { "t" } else { "u" }, rng.u64(0..3), rng.u64(0..3))),
        _ => Delta::OrphanHistory,
    }
}
