//! Database of a profile: one SQLite file, written by one thread.
//!
//! The store has no business logic. It writes the rows that a batch of [`Delta`]s changed, reading them from the model
//! that applied the batch, and writes the cursor in the same transaction. A crash therefore leaves the model as of some
//! batch. Every commit is fsynced (`synchronous=FULL`), because delivery receipts and sequence numbers tell others that
//! the data is durable.
//!
//! `schema` has the tables. [`Touched`] finds the rows that a delta changes, and `rows` writes and reads them.

mod rows;
mod schema;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;

use client_core::limits::TAIL_MESSAGES;
use client_core::link::{Address, Link};
use client_core::model::{Delta, Message, Model};
use client_core::store::{Batch, Identity, Storage, Touched};
use rusqlite::{Connection, OptionalExtension, params};

use crate::limits::BUSY_MS;

/// Why a profile's database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A newer version of the program has written the database.
    #[error("this profile was written by a newer version of this program (schema version {found}, supported: {known})")]
    Newer {
        /// Version of the tables in the file.
        found: u32,
        /// Newest version that this program knows.
        known: u32,
    },
    /// The database holds a value that no program writes. The text names it.
    #[error("the profile's database is damaged: {0}; move it away and log in again, nothing that was sent is lost")]
    Damaged(&'static str),
    /// SQLite has returned an error.
    #[error("profile database error: {0}")]
    Sqlite(#[from] rusqlite::Error),
}

/// Open database of one profile.
#[derive(Debug)]
pub struct Store {
    connection: Connection,
    identity: Identity,
}

impl Store {
    /// Opens or creates a database, and reads the model from it. Of each conversation only the newest messages are
    /// read.
    ///
    /// # Errors
    /// [`StoreError`] if the file cannot be used, is damaged, or was written by a newer program.
    pub fn open(path: &Path) -> Result<(Self, Model), StoreError> {
        Self::begin(Connection::open(path)?)
    }

    /// Opens a database in memory, for programs that keep nothing.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if there is no memory for it.
    pub fn in_memory() -> Result<(Self, Model), StoreError> {
        Self::begin(Connection::open_in_memory()?)
    }

    fn begin(mut connection: Connection) -> Result<(Self, Model), StoreError> {
        connection.busy_timeout(Duration::from_millis(BUSY_MS))?;
        // A database in memory keeps the journal mode `memory`, which is as good.
        connection.pragma_update_and_check(None, "journal_mode", "wal", |_| Ok(()))?;
        connection.pragma_update(None, "synchronous", "full")?;
        // On macOS a plain fsync leaves data in the drive's cache.
        connection.pragma_update(None, "fullfsync", 1)?;
        connection.pragma_update(None, "foreign_keys", true)?;
        connection.pragma_update(None, "secure_delete", true)?;
        // In KiB. History is read once into the model, so the default of 2 MB would only hold it twice.
        connection.pragma_update(None, "cache_size", -256)?;
        let found = schema::migrate(&mut connection)?;
        if found > schema::VERSION {
            return Err(StoreError::Newer { found, known: schema::VERSION });
        }
        let identity = rows::identity(&connection)?;
        let model = rows::model(&connection)?;
        Ok((Self { connection, identity }, model))
    }

    /// Identity of this device, as it is on disk.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Stores the identity durably. A new token invalidates the previous one, so it must not be lost.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. The old identity stays.
    pub fn set_identity(&mut self, identity: Identity) -> Result<(), StoreError> {
        let transaction = self.connection.transaction()?;
        transaction.execute(
            "UPDATE identity SET cluster = ?1, pin = ?2, device = ?3, token = ?4",
            params![
                identity.cluster,
                identity.pin.map(|pin| pin.to_string()),
                rows::integer(identity.device),
                identity.token.map(|token| token.0),
            ],
        )?;
        for pin in &identity.former_pins {
            transaction.execute("INSERT OR IGNORE INTO former_pins VALUES (?1)", [pin.to_string()])?;
        }
        transaction.commit()?;
        self.identity = identity;
        Ok(())
    }

    /// Known addresses of the cluster, the one that worked last first.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn addresses(&self) -> Result<Vec<Address>, StoreError> {
        Ok(rows::parsed(&self.connection, "SELECT address FROM addresses ORDER BY place")?)
    }

    /// Client link of this profile's cluster; `None` before the first contact.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn link(&self) -> Result<Option<Link>, StoreError> {
        let addresses = self.addresses()?;
        Ok((!addresses.is_empty()).then_some(Link { addresses, pin: self.identity.pin, code: None }))
    }

    /// Replaces the known addresses of the cluster.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. The old addresses stay.
    pub fn set_addresses<'a>(&mut self, addresses: impl IntoIterator<Item = &'a str>) -> Result<(), StoreError> {
        let transaction = self.connection.transaction()?;
        transaction.execute("DELETE FROM addresses", [])?;
        for (place, address) in (0_i64..).zip(addresses) {
            transaction.execute("INSERT INTO addresses VALUES (?1, ?2)", params![place, address])?;
        }
        Ok(transaction.commit()?)
    }

    /// Writes everything that `deltas` have changed, with its value in `model`, which must have applied them. It is on
    /// disk when this returns.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. Then nothing was written, and the model is ahead of the disk.
    pub fn commit(&mut self, deltas: &[Delta], model: &Model) -> Result<(), StoreError> {
        let touched = Touched::by(deltas);
        if touched == Touched::default() {
            return Ok(());
        }
        let transaction = self.connection.transaction()?;
        rows::write(&transaction, &touched, model)?;
        transaction.commit()?;
        if touched.wipe {
            // Until a checkpoint, both the database and its write-ahead log still hold the deleted text.
            self.connection.pragma_update_and_check(None, "wal_checkpoint", "truncate", |_| Ok(()))?;
        }
        Ok(())
    }

    /// Reads up to `limit` messages of a conversation below the number `before`, newest first. 0 reads from the newest
    /// on. Deleted messages are included.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn messages_before(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, StoreError> {
        Ok(rows::messages_before(&self.connection, conversation, before, limit)?)
    }

    /// Reads a setting; `None` if it was never stored.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the database cannot be read.
    pub fn setting(&self, name: &str) -> Result<Option<String>, StoreError> {
        let mut query = self.connection.prepare_cached("SELECT value FROM settings WHERE name = ?1")?;
        Ok(query.query_row([name], |row| row.get(0)).optional()?)
    }

    /// Stores a setting under its name.
    ///
    /// # Errors
    /// [`StoreError::Sqlite`] if the disk fails. The old value stays.
    pub fn set_setting(&mut self, name: &str, value: &str) -> Result<(), StoreError> {
        self.connection.execute("INSERT OR REPLACE INTO settings VALUES (?1, ?2)", [name, value])?;
        Ok(())
    }

    /// Makes every later write to the outbox fail, also after the profile is opened again.
    #[cfg(test)]
    pub(crate) fn break_outbox(&self) {
        let trigger = "CREATE TRIGGER fault BEFORE INSERT ON outbox BEGIN SELECT RAISE(ABORT, 'injected'); END";
        self.connection.execute_batch(trigger).unwrap();
    }
}

impl Storage for Store {
    type Error = StoreError;

    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), StoreError> {
        // A revoked device keeps its token until the history is erased, so that it is told again after a crash.
        let (early, late) = if batch.model.is_revoked() { (batch.deltas, &[][..]) } else { (&[][..], batch.deltas) };
        self.commit(early, batch.model)?;
        // In a transaction of its own, so that a new token is kept even if the rest does not fit on the disk.
        if let Some(identity) = batch.identity {
            self.set_identity(identity.clone())?;
        }
        if let Some(addresses) = batch.addresses {
            self.set_addresses(addresses.iter().map(String::as_str))?;
        }
        self.commit(late, batch.model)
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, StoreError> {
        self.messages_before(conversation, before, limit)
    }
}

const _: () = assert!(TAIL_MESSAGES > 0, "a conversation opens with something in it");
