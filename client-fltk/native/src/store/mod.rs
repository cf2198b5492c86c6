//! Database of a profile: one SQLite file, written by one thread.
//!
//! The database has one key-value table, whose rows are defined by [`kv`]. Every commit is fsynced
//! (`synchronous=FULL`), because delivery receipts and sequence numbers tell others that the data is durable.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client_core::link::{Address, Link};
use client_core::model::{Delta, Message, Model};
use client_core::store::kv::{self, Damaged, Transaction};
use client_core::store::migration::{self, FORMATS, Formats, Migration, Unsupported};
use client_core::store::{Batch, Contents, Identity, Storage, block_on};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OptionalExtension};

use crate::limits::BUSY_MS;

const SCHEMA: &str = "CREATE TABLE rows (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID";

/// Why a profile's database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A newer version of the program has written the database.
    #[error("{0} was written by a newer version of Samira. Upgrade this program")]
    Newer(PathBuf),
    /// A pre-release build has written the database.
    #[error(
        "{0} was written by a pre-release build, and was not changed. Let that build send what is queued, then move the \
         directory away and log in again. Your messages stay on the servers"
    )]
    PreRelease(PathBuf),
    /// The file is not a valid SQLite database, or holds a value that cannot be decoded.
    #[error("the profile's database is damaged. Move it away and log in again. Your messages stay on the servers")]
    Damaged(#[from] Damaged),
    /// SQLite has returned an error.
    #[error("profile database error: {0}")]
    Sqlite(rusqlite::Error),
}

impl From<rusqlite::Error> for StoreError {
    fn from(error: rusqlite::Error) -> Self {
        match error.sqlite_error_code() {
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => StoreError::Damaged(Damaged),
            _ => StoreError::Sqlite(error),
        }
    }
}

/// Open database of one profile.
#[derive(Debug)]
pub struct Store {
    connection: Connection,
    identity: Identity,
}

impl Store {
    /// Opens or creates a database, migrates it from an earlier release, and reads the model from it. Of each
    /// conversation only the newest messages are read.
    ///
    /// # Errors
    /// [`StoreError`] if the file cannot be used, is damaged, or was written by a newer or a pre-release build.
    pub fn open(path: &Path) -> Result<(Self, Model), StoreError> {
        Self::open_with(path, FORMATS)
    }

    fn open_with(path: &Path, formats: Formats) -> Result<(Self, Model), StoreError> {
        let has_wal = path.with_extension("db-wal").exists();
        let connection = Connection::open(path)?;
        connection.busy_timeout(Duration::from_millis(BUSY_MS))?;
        let found = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
        let error = match formats.pending(found) {
            Ok(pending) => return Self::begin(connection, found, pending, formats.current()),
            Err(Unsupported::PreRelease) => StoreError::PreRelease,
            Err(Unsupported::Newer) => StoreError::Newer,
        };
        // Leave a database of another version untouched. Closing it would otherwise checkpoint its write-ahead log.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, has_wal)?;
        Err(error(path.parent().unwrap_or(path).to_owned()))
    }

    /// Opens a database in memory, for programs that keep nothing.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if there is no memory for it.
    pub fn in_memory() -> Result<(Self, Model), StoreError> {
        Self::begin(Connection::open_in_memory()?, 0, &[], FORMATS.current())
    }

    /// Brings a database from the format `found`, which is 0 for a new one, to the `current` one, and reads it.
    fn begin(
        connection: Connection,
        found: u32,
        pending: &[Migration],
        current: u32,
    ) -> Result<(Self, Model), StoreError> {
        // An in-memory database ignores this and keeps the journal mode `memory`, so the result is not checked.
        connection.pragma_update_and_check(None, "journal_mode", "wal", |_| Ok(()))?;
        connection.pragma_update(None, "synchronous", "full")?;
        // On macOS a plain fsync leaves data in the drive's cache.
        connection.pragma_update(None, "fullfsync", 1)?;
        connection.pragma_update(None, "secure_delete", true)?;
        // Limit the page cache to 256 KiB. History is read only once, into the model, so the default of 2 MB would just
        // hold a second copy.
        connection.pragma_update(None, "cache_size", -256)?;

        let transaction = connection.unchecked_transaction()?;
        if found == 0 {
            transaction.execute_batch(SCHEMA)?;
        }
        if found != current {
            block_on(migration::apply(pending, &Rows(&transaction)))?;
            transaction.pragma_update(None, "user_version", current)?;
        }
        // Load before the commit, so that the earlier release can still open a profile whose migration went wrong.
        let Contents { identity, model, .. } = block_on(kv::load(&Rows(&transaction)))?;
        transaction.commit()?;
        // The last program may have been killed between a deletion and its checkpoint.
        erase_log(&connection)?;
        Ok((Self { connection, identity }, model))
    }

    /// Identity of this device, as it is on disk.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Stores the identity durably, and with it the addresses if they are given.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. Then nothing was written.
    pub fn set_identity(&mut self, identity: &Identity, addresses: Option<&[String]>) -> Result<(), StoreError> {
        block_on(self.persist(Batch { identity: Some(identity), addresses, deltas: &[], model: &Model::default() }))
    }

    /// Known addresses of the cluster, the one that worked last first.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn addresses(&self) -> Result<Vec<Address>, StoreError> {
        block_on(kv::load_addresses(&Rows(&self.connection)))
    }

    /// Client link of this profile's cluster; `None` before the first contact.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn link(&self) -> Result<Option<Link>, StoreError> {
        let addresses = self.addresses()?;
        Ok((!addresses.is_empty()).then_some(Link { addresses, pin: self.identity.pin, code: None }))
    }

    /// Writes the rows that `deltas` have changed, taking their values from `model`, to which the deltas must already
    /// be applied. The data is durable when this returns.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. Then nothing was written, and the model is ahead of the disk.
    pub fn commit(&mut self, deltas: &[Delta], model: &Model) -> Result<(), StoreError> {
        block_on(self.persist(Batch { identity: None, addresses: None, deltas, model }))
    }

    /// Reads a setting; `None` if it was never stored.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn setting(&self, name: &str) -> Result<Option<String>, StoreError> {
        let mut query = self.connection.prepare_cached("SELECT value FROM rows WHERE key = 'setting/' || ?1")?;
        Ok(query.query_row([name], |row| row.get(0)).optional()?)
    }

    /// Stores a setting under its name.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. The old value stays.
    pub fn set_setting(&mut self, name: &str, value: &str) -> Result<(), StoreError> {
        Rows(&self.connection).put(format!("setting/{name}"), value.to_owned())
    }

    /// Makes every later write to the outbox fail, also after the profile is opened again.
    #[cfg(test)]
    pub(crate) fn break_outbox(&self) {
        let trigger = "CREATE TRIGGER fault BEFORE INSERT ON rows WHEN new.key LIKE 'data/outbox/%'
            BEGIN SELECT RAISE(ABORT, 'injected'); END";
        self.connection.execute_batch(trigger).unwrap();
    }
}

impl Storage for Store {
    type Error = StoreError;

    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), StoreError> {
        for part in kv::parts(batch) {
            let transaction = self.connection.transaction()?;
            let erases_text = part.erases_text(&Rows(&transaction)).await?;
            part.write(&Rows(&transaction)).await?;
            transaction.commit()?;
            if erases_text {
                erase_log(&self.connection)?;
            }
        }
        if let Some(identity) = batch.identity {
            self.identity.clone_from(identity);
        }
        Ok(())
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, StoreError> {
        kv::read_page(&Rows(&self.connection), conversation, before, limit).await
    }
}

/// Checkpoints and truncates the write-ahead log. `secure_delete` overwrites deleted text only in the new version of a
/// page, and until then the database file and the log still have the earlier ones.
fn erase_log(connection: &Connection) -> rusqlite::Result<()> {
    connection.pragma_update_and_check(None, "wal_checkpoint", "truncate", |_| Ok(()))
}

struct Rows<'c>(&'c Connection);

impl Rows<'_> {
    fn select(&self, sql: &str, keys: Range<String>, limit: u32) -> Result<Vec<String>, StoreError> {
        let mut query = self.0.prepare_cached(sql)?;
        Ok(query.query_map([keys.start, keys.end], |row| row.get(0))?.take(limit as usize).collect::<Result<_, _>>()?)
    }
}

impl Transaction for Rows<'_> {
    type Error = StoreError;

    async fn scan(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, StoreError> {
        self.select("SELECT value FROM rows WHERE key >= ?1 AND key < ?2 ORDER BY key", keys, limit)
    }

    async fn keys(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, StoreError> {
        self.select("SELECT key FROM rows WHERE key >= ?1 AND key < ?2 ORDER BY key", keys, limit)
    }

    fn put(&self, key: String, value: String) -> Result<(), StoreError> {
        self.0.prepare_cached("INSERT OR REPLACE INTO rows VALUES (?1, ?2)")?.execute([key, value])?;
        Ok(())
    }

    fn delete(&self, keys: Range<String>) -> Result<(), StoreError> {
        self.0.prepare_cached("DELETE FROM rows WHERE key >= ?1 AND key < ?2")?.execute([keys.start, keys.end])?;
        Ok(())
    }
}
