//! Runs the tests that all stores share, and those of failed commits and migrations.

use client_core::model::{MessageSource, Record};
use client_core::store::suite::{self, Subject, sample_outbox};
use client_core::store::{Contents, block_on};
use tempfile::TempDir;
use wire::v2::Code;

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

fn message(number: u64) -> Delta {
    let message = Message { number, id: number, sender: 2, text: "x".into(), ..Message::default() };
    Delta::Message { conversation: 3, message, source: MessageSource::Stream }
}

#[test]
fn passes_the_store_suite() {
    block_on(suite::run::<Db>(48));
}

#[test]
fn link_and_settings_survive_reopen() {
    let mut db = Db::new();
    assert_eq!(db.store.link().unwrap(), None);
    db.store.set_addresses(["a:1", "[::1]:2"]).unwrap();
    db.store.set_setting("theme", "dark").unwrap();
    db = db.reopen();
    assert_eq!(db.store.link().unwrap().unwrap().to_string(), "a:1,[::1]:2");
    assert_eq!(db.store.setting("theme").unwrap().as_deref(), Some("dark"));
    assert_eq!(db.store.setting("size").unwrap(), None);
}

#[test]
fn failed_commit_rolls_back() {
    let mut db = Db::new();
    db.commit(&[message(1)]);
    // The disk fails in the middle, when the cursor is written and the message is not.
    let trigger = "CREATE TRIGGER full BEFORE INSERT ON messages BEGIN SELECT RAISE(ABORT, 'full'); END";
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
    assert_eq!(Db::open(directory).model.outbox.into_values().collect::<Vec<_>>(), sample_outbox());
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
