//! Runs the tests that all stores share, and those of failed commits and other formats.

use std::assert_matches;

use client_core::model::{MessageSource, Outgoing, Record, Revision, Target, Write, WriteState};
use client_core::store::suite::{self, Subject, Versioned};
use client_core::store::{Contents, block_on};
use tempfile::TempDir;
use wire::v2::event::OwnedEdited;
use wire::v2::{Request, request};

use super::*;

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
}

impl Storage for Db {
    type Error = StoreError;

    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), StoreError> {
        self.store.persist(batch).await
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, StoreError> {
        self.store.read_page(conversation, before, limit).await
    }
}

impl Subject for Db {
    async fn create() -> Self {
        Self::new()
    }

    async fn reopen(self) -> (Self, Contents) {
        let db = Db::reopen(self);
        let (identity, addresses) = (db.store.identity().clone(), db.store.addresses().unwrap());
        let contents = Contents { identity, addresses, model: db.model.clone() };
        (db, contents)
    }
}

impl Versioned for Db {
    async fn create_with(formats: Formats) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let (store, model) = Store::open_with(&directory.path().join(FILE), formats).unwrap();
        Self { store, model, directory }
    }

    async fn model_with(&self, formats: Formats) -> Option<Model> {
        let (_, model) = Store::open_with(&self.directory.path().join(FILE), formats).ok()?;
        Some(model)
    }
}

fn message(number: u64) -> Delta {
    let message = Message { number, id: number, sender: 2, text: "x".into(), ..Message::default() };
    Delta::Message { conversation: 3, message, source: MessageSource::Stream }
}

#[test]
fn passes_the_store_suite() {
    block_on(suite::run::<Db>(48));
}

#[test]
fn migrates_from_every_earlier_format() {
    block_on(suite::run_migrations::<Db>());
}

#[test]
fn settings_survive_reopen() {
    let mut db = Db::new();
    db.store.set_setting("theme", "dark").unwrap();
    db = db.reopen();
    assert_eq!(db.store.setting("theme").unwrap().as_deref(), Some("dark"));
    assert_eq!(db.store.setting("size").unwrap(), None);
}

/// Whether any file of the open database has these bytes.
fn has_on_disk(db: &Db, text: &str) -> bool {
    let mut files = std::fs::read_dir(db.directory.path()).unwrap().map(|file| std::fs::read(file.unwrap().path()));
    files.any(|bytes| String::from_utf8_lossy(&bytes.unwrap_or_default()).contains(text))
}

fn message_with(number: u64, text: String) -> Delta {
    let message = Message { number, id: number, sender: 2, text: text.into(), ..Message::default() };
    Delta::Message { conversation: 3, message, source: MessageSource::Stream }
}

#[test]
fn deleted_and_edited_text_leaves_the_files_of_an_open_database() {
    let edited = OwnedEdited { id: 9, conversation: 3, number: 1, text: "new".into(), ..OwnedEdited::default() };
    for change in [
        Delta::Deleted { conversation: 3, number: 1 },
        Delta::Revised { conversation: 3, revision: Revision::Edited(edited) },
        Delta::Revised { conversation: 3, revision: Revision::Replaced(1) },
        Delta::Cleared { conversation: 3, upto: 1 },
        Delta::RoomRemoved { conversation: 3 },
    ] {
        // The long text takes pages of its own.
        for repeats in [1, 5_000] {
            let mut db = Db::new();
            db.commit(&[message_with(1, "secret ".repeat(repeats))]);
            assert!(has_on_disk(&db, "secret"));
            db.commit(std::slice::from_ref(&change));
            assert!(!has_on_disk(&db, "secret"), "{change:?}");
        }
    }
}

#[test]
fn deleted_text_leaves_no_copy_in_pages_that_it_has_moved_through() {
    const MESSAGES: u64 = 600;
    let mut db = Db::new();
    // Multiples of a prime visit every number once, in an order that makes SQLite move rows between pages.
    let shuffled = |prime: u64| Vec::from_iter((0..MESSAGES).map(|index| 1 + index * prime % MESSAGES));
    let text = |number: u64| format!("secret{number}. ").repeat(1 + (number * 7 % 40) as usize);
    for numbers in shuffled(211).chunks(20) {
        db.commit(&Vec::from_iter(numbers.iter().map(|&number| message_with(number, text(number)))));
    }
    for numbers in shuffled(97).chunks(20) {
        db.commit(&Vec::from_iter(numbers.iter().map(|&number| Delta::Deleted { conversation: 3, number })));
        for number in numbers {
            assert!(!has_on_disk(&db, &format!("secret{number}.")), "{number}");
        }
    }
}

#[test]
fn only_a_dropped_write_with_text_truncates_the_log() {
    let pin = Request::Pin(request::Pin { conversation: 3, pinned: true, seq: 0 });
    for write in [Write::send(Target::Conversation(3), "secret".into()), Write::new(pin, None)] {
        let mut db = Db::new();
        let has_text = matches!(write, Write::Send { .. });
        db.commit(&[Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 0, state: WriteState::Queued })]);
        db.commit(&[Delta::Dropped { key: 1 }]);
        let log = std::fs::metadata(db.directory.path().join(format!("{FILE}-wal"))).unwrap();
        assert_eq!(log.len() == 0, has_text);
        assert!(!has_on_disk(&db, "secret"));
    }
}

#[test]
fn signal_of_a_call_writes_nothing() {
    let mut db = Db::new();
    db.commit(&[message(1)]);
    let changes = db.store.connection.total_changes();
    db.commit(&[Delta::Signal(Box::default())]);
    assert_eq!(db.store.connection.total_changes(), changes);
}

#[test]
fn last_assigned_sequence_number_outlasts_its_write() {
    let mut db = Db::new();
    db.commit(&[Delta::WriteState { key: 1, seq: 9, state: WriteState::Sent }]);
    db.commit(&[Delta::Dropped { key: 1 }]);
    assert_eq!(db.reopen().model.last_assigned_seq, 9);
}

#[test]
fn failed_commit_rolls_back() {
    let mut db = Db::new();
    db.commit(&[message(1)]);
    // The disk fails in the middle, when the cursor is written and the message is not.
    let trigger = "CREATE TRIGGER full BEFORE INSERT ON rows WHEN new.key LIKE 'data/message/%'
        BEGIN SELECT RAISE(ABORT, 'full'); END";
    db.store.connection.execute_batch(trigger).unwrap();
    let record = Record { table: "t".into(), key: 3, value: 1 };
    let deltas = [Delta::Cursor { cursor: 50, synced: true }, Delta::Record(record), message(2)];
    db.model.apply_all(&deltas);
    assert!(db.store.commit(&deltas, &db.model).is_err());
    db.store.connection.execute_batch("DROP TRIGGER full").unwrap();
    db = db.reopen();
    assert_eq!((db.model.cursor, db.model.unread(3), db.model.record("t", 3)), (0, 1, 0));
}

#[test]
fn rejects_newer_damaged_or_invalid_database() {
    let error_after = |sql: &str| {
        let Db { store, directory, .. } = Db::new();
        store.connection.execute_batch(sql).unwrap();
        drop(store);
        Store::open(&directory.path().join(FILE)).unwrap_err()
    };
    assert_matches!(error_after(&format!("PRAGMA user_version = {}", FORMATS.current() + 1)), StoreError::Newer(_));
    assert_matches!(error_after("INSERT INTO rows VALUES ('identity', '{')"), StoreError::Damaged(_));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "this is no database, but it is long enough to look at").unwrap();
    assert_matches!(Store::open(file.path()), Err(StoreError::Damaged(_)));
}

#[test]
fn profile_of_a_pre_release_build_is_refused_untouched() {
    for has_crashed in [false, true] {
        let Db { store, directory, .. } = Db::new();
        store.connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, has_crashed).unwrap();
        store.connection.pragma_update(None, "user_version", 6).unwrap();
        drop(store);
        let files = || [FILE, "p.db-wal"].map(|name| std::fs::read(directory.path().join(name)).ok());
        let before = files();
        assert_matches!(Store::open(&directory.path().join(FILE)), Err(StoreError::PreRelease(_)));
        assert!(files() == before);
    }
}
