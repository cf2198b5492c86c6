//! The profile in IndexedDB: one object store with the rows of [`kv`], and two additional rows, `epoch` and `format`.
//!
//! `epoch` is a fencing token. Each engine increments it at startup, and each of its later transactions fails if the
//! stored number has changed. Two engines could otherwise assign the same sequence numbers, and present each other's
//! old tokens.
//!
//! `format` says which [`migration`]s the rows need, and prevents an older build from using those of a newer build. It
//! also covers the database `samira-files` and `localStorage`. IndexedDB's own version is not used for this, because an
//! upgrade waits for every other connection, including that of a frozen tab.

use std::ops::Range;

use client_core::model::Message;
use client_core::store::kv::{self, Damaged};
use client_core::store::migration::{self, FORMATS, Formats, Unsupported};
use client_core::store::{Batch, Contents, MemoryStore, Storage};
use indexed_db_futures::database::Database;
use indexed_db_futures::error::Error;
use indexed_db_futures::prelude::*;
use indexed_db_futures::transaction::{Transaction, TransactionDurability, TransactionMode, TransactionOptions};

use crate::protocol::Stop;

const ROWS: &str = "rows";
const EPOCH: &str = "epoch";
const FORMAT: &str = "format";

/// Storage of the worker's engine.
pub(crate) enum Store {
    IndexedDb(IndexedDb),
    Memory(MemoryStore),
}

/// Open profile, which belongs to this engine until another one opens it.
pub(crate) struct IndexedDb {
    database: Database,
    epoch: u32,
}

impl From<Damaged> for Stop {
    fn from(_: Damaged) -> Self {
        Self::StorageDamaged
    }
}

impl From<Unsupported> for Stop {
    fn from(format: Unsupported) -> Self {
        match format {
            Unsupported::PreRelease => Self::PreRelease,
            Unsupported::Newer => Self::Outdated,
        }
    }
}

impl From<Error> for Stop {
    /// Maps every error except a decoding error to `StorageFull`. A transaction that exceeds the quota is reported only
    /// as aborted, so it cannot be told from other failures.
    fn from(error: Error) -> Self {
        if matches!(error, Error::Serialisation(_)) { Self::StorageDamaged } else { Self::StorageFull }
    }
}

impl Store {
    /// Opens or creates the database `name`, takes it over from any other engine, migrates it, and reads it.
    pub(crate) async fn open(name: &str) -> Result<(Self, Contents), Stop> {
        Self::open_with(name, FORMATS).await
    }

    /// Like [`Store::open`], for a build with these formats.
    pub(crate) async fn open_with(name: &str, formats: Formats) -> Result<(Self, Contents), Stop> {
        // Dropping this closes the connection, also if the profile is refused.
        let mut profile = IndexedDb { database: open_database(name).await?, epoch: 0 };
        // No fsync is needed: after a power loss no other engine is left, and the next commit makes the format durable.
        let rows = Rows::begin_with(&profile.database, TransactionMode::Readwrite, TransactionDurability::Relaxed)?;
        let pending = formats.pending(rows.number(FORMAT).await?)?;
        migration::apply(pending, &rows).await?;
        let epoch = rows.number(EPOCH).await?.wrapping_add(1);
        rows.set_number(FORMAT, formats.current())?;
        rows.set_number(EPOCH, epoch)?;
        let contents = kv::load(&rows).await?;
        rows.commit().await?;
        profile.epoch = epoch;
        Ok((Self::IndexedDb(profile), contents))
    }

    /// Creates a store in memory. It starts with the addresses in the database `name`, so that a login can fail over.
    pub(crate) async fn in_memory(name: &str) -> (Self, Contents) {
        let addresses = async {
            let database = open_database(name).await?;
            let addresses = kv::load_addresses(&Rows::begin(&database, TransactionMode::Readonly)?).await;
            database.close();
            addresses
        };
        let addresses = addresses.await.unwrap_or_default();
        (Self::Memory(MemoryStore::default()), Contents { addresses, ..Contents::default() })
    }

    /// Checks that no other engine has taken over the profile. Call this before sending anything, because a turn that
    /// wrote nothing has not checked the epoch.
    pub(crate) async fn check_epoch(&self) -> Result<(), Stop> {
        match self {
            Self::IndexedDb(profile) => profile.begin(TransactionMode::Readonly).await.map(drop),
            Self::Memory(_) => Ok(()),
        }
    }
}

async fn open_database(name: &str) -> Result<Database, Stop> {
    let request = Database::open(name)
        .with_version(1_u32)
        .with_on_upgrade_needed(|_, database| database.create_object_store(ROWS).build().map(drop));
    request.await.map_err(|_| Stop::StorageDenied)
}

impl Storage for Store {
    type Error = Stop;

    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), Stop> {
        match self {
            Self::IndexedDb(profile) => profile.persist(batch).await,
            Self::Memory(store) => Ok(store.persist(batch).await?),
        }
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, Stop> {
        match self {
            Self::IndexedDb(profile) => {
                kv::read_page(&profile.begin(TransactionMode::Readonly).await?, conversation, before, limit).await
            }
            Self::Memory(store) => Ok(store.read_page(conversation, before, limit).await?),
        }
    }
}

impl IndexedDb {
    async fn begin(&self, mode: TransactionMode) -> Result<Rows<'_>, Stop> {
        let rows = Rows::begin(&self.database, mode)?;
        if rows.number(EPOCH).await? == self.epoch { Ok(rows) } else { Err(Stop::OpenElsewhere) }
    }

    async fn persist(&self, batch: Batch<'_>) -> Result<(), Stop> {
        for part in kv::parts(batch) {
            let rows = self.begin(TransactionMode::Readwrite).await?;
            part.write(&rows).await?;
            rows.commit().await?;
        }
        Ok(())
    }
}

impl Drop for IndexedDb {
    fn drop(&mut self) {
        self.database.clone().close();
    }
}

/// A transaction on the object store, which is aborted when it is dropped. While it is open, the caller must await
/// nothing but its requests, or the browser commits it early.
struct Rows<'a>(Transaction<'a>);

impl<'a> Rows<'a> {
    fn begin(database: &'a Database, mode: TransactionMode) -> Result<Self, Stop> {
        // Ask for strict durability, because browsers by default report a commit before the fsync.
        Self::begin_with(database, mode, TransactionDurability::Strict)
    }

    fn begin_with(
        database: &'a Database,
        mode: TransactionMode,
        durability: TransactionDurability,
    ) -> Result<Self, Stop> {
        let options = TransactionOptions::new().with_durability(durability);
        Ok(Self(database.transaction(ROWS).with_mode(mode).with_options(options).build()?))
    }

    async fn commit(self) -> Result<(), Stop> {
        Ok(self.0.commit().await?)
    }

    /// Reads a row that holds a number; 0 if there is none.
    async fn number(&self, key: &str) -> Result<u32, Stop> {
        let request = self.0.object_store(ROWS)?.get::<u32, &str, _>(key).primitive()?;
        Ok(request.await?.unwrap_or_default())
    }

    fn set_number(&self, key: &str, value: u32) -> Result<(), Stop> {
        self.0.object_store(ROWS)?.put(value).with_key(key).without_key_type().primitive()?;
        Ok(())
    }
}

/// Writes are not awaited individually. If any write fails, the commit fails.
impl kv::Transaction for Rows<'_> {
    type Error = Stop;

    fn scan(&self, keys: Range<String>, limit: u32) -> impl Future<Output = Result<Vec<String>, Stop>> {
        let store = self.0.object_store(ROWS);
        let request = store
            .and_then(|store| store.get_all::<String>().with_query::<String, _>(keys).with_limit(limit).primitive());
        async { Ok(request?.await?.collect::<Result<_, _>>()?) }
    }

    async fn keys(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, Stop> {
        let store = self.0.object_store(ROWS)?;
        let request = store.get_all_keys::<String>().with_query::<String, _>(keys).with_limit(limit).primitive()?;
        Ok(request.await?.collect::<Result<_, _>>()?)
    }

    fn put(&self, key: String, value: String) -> Result<(), Stop> {
        self.0.object_store(ROWS)?.put(value).with_key(key).without_key_type().primitive()?;
        Ok(())
    }

    fn delete(&self, keys: Range<String>) -> Result<(), Stop> {
        self.0.object_store(ROWS)?.delete::<String, _>(keys).primitive()?;
        Ok(())
    }
}
