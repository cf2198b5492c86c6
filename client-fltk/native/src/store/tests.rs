//! Runs the tests that all stores share, and those of failed commits and other formats.

use std::assert_matches;

use client_core::model::{MessageSource, Record, WriteState};
use client_core::store::suite::{self, Subject, Versioned};
use client_core::store::{Contents, block_on};
use tempfile::TempDir;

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
