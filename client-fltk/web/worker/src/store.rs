//! The profile in IndexedDB: one object store with the rows of [`kv`], and two additional rows, `epoch` and `format`.
//!
//! `epoch` is a fencing token. Each engine increments it at startup, and each of its later transactions fails if the
//! stored number has changed. Two engines could otherwise assign the same sequence numbers, and present each other's
//! old tokens.
//!
//! `format` says which [`migration`]s the rows need, and prevents an older build from using those of a newer build. It
//! also covers the database `samira-files` and `localStorage`. IndexedDB's own version is not used for this, because an
//! upgrade waits for every other connection, including that of a frozen tab.
//!
//! iOS closes the connections of a page in the background, so a transaction that fails is repeated on a new connection.

use std::cell::{Cell, RefCell};
use std::cmp::Reverse;
use std::ops::Range;

use client_core::model::{Delta, Message};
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
    /// A profile that can no longer be written, and perhaps not read. Changes go to `unsaved`, and no error of IndexedDB
    /// is reported.
    ReadOnly {
        profile: IndexedDb,
        unsaved: MemoryStore,
    },
}

/// The profile as an engine had it in memory when it stopped.
pub(crate) struct Salvaged {
    pub(crate) epoch: u32,
    pub(crate) contents: Contents,
}

/// Open profile, which belongs to this engine until another one opens it.
pub(crate) struct IndexedDb {
    name: String,
    /// The connection; `None` until the next transaction opens one.
    database: RefCell<Option<Database>>,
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
        let mut profile = IndexedDb::new(name);
        let database = profile.connect().await?;
        // No fsync is needed: after a power loss no other engine is left, and the next commit makes the format durable.
        let rows = Rows::begin_with(&database, TransactionMode::Readwrite, TransactionDurability::Relaxed)?;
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

    /// Opens the database `name` without writing to it. If it cannot be read, the `salvaged` contents take its place.
    /// Returns `None` if there is no token, without which an engine could not log in.
    pub(crate) async fn open_read_only(name: &str, salvaged: Option<Salvaged>) -> Option<(Self, Contents)> {
        let mut profile = IndexedDb::new(name);
        let stored = profile.read_unchanged().await.ok();
        // Keep the previous epoch, so that an engine that has taken over meanwhile is noticed.
        profile.epoch = salvaged.as_ref().or(stored.as_ref())?.epoch;
        let found = [stored, salvaged].into_iter().flatten().find(|it| it.contents.identity.token.is_some())?;
        Some((Self::ReadOnly { profile, unsaved: MemoryStore::default() }, found.contents))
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
            Self::IndexedDb(profile) => profile.check_epoch().await,
            Self::Memory(_) => Ok(()),
            Self::ReadOnly { profile, .. } => match profile.check_epoch().await {
                Err(Stop::OpenElsewhere) => Err(Stop::OpenElsewhere),
                Ok(()) | Err(_) => Ok(()),
            },
        }
    }

    /// The epoch of this engine; `None` if it has no profile.
    pub(crate) fn epoch(&self) -> Option<u32> {
        match self {
            Self::IndexedDb(profile) | Self::ReadOnly { profile, .. } => Some(profile.epoch),
            Self::Memory(_) => None,
        }
    }

    pub(crate) fn is_read_only(&self) -> bool {
        matches!(self, Self::ReadOnly { .. })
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
            Self::Memory(store) | Self::ReadOnly { unsaved: store, .. } => Ok(store.persist(batch).await?),
        }
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, Stop> {
        match self {
            Self::IndexedDb(profile) => profile.read_page(conversation, before, limit).await,
            Self::Memory(store) => Ok(store.read_page(conversation, before, limit).await?),
            Self::ReadOnly { profile, unsaved } => {
                let mut page = unsaved.read_page(conversation, before, limit).await?;
                for stored in profile.read_page(conversation, before, limit).await.unwrap_or_default() {
                    if let Err(at) = page.binary_search_by_key(&Reverse(stored.number), |it| Reverse(it.number)) {
                        page.insert(at, stored);
                    }
                }
                page.truncate(limit);
                Ok(page)
            }
        }
    }
}

impl IndexedDb {
    fn new(name: &str) -> Self {
        Self { name: name.to_owned(), database: RefCell::new(None), epoch: 0 }
    }

    /// Returns the connection, and opens one if there is none.
    async fn connect(&self) -> Result<Database, Stop> {
        let open = self.database.borrow().clone();
        let database = match open {
            Some(database) => database,
            None => open_database(&self.name).await?,
        };
        self.database.replace(Some(database.clone()));
        Ok(database)
    }

    fn disconnect(&self) {
        if let Some(database) = self.database.take() {
            database.close();
        }
    }

    /// Runs `work` in a transaction that has checked the epoch. If that fails, it is repeated once on a new connection.
    async fn transact<T>(
        &self,
        mode: TransactionMode,
        work: impl AsyncFn(Rows<'_>) -> Result<T, Stop>,
    ) -> Result<T, Stop> {
        let attempt = async || {
            let database = self.connect().await.map_err(|_| Stop::StorageFull)?;
            let rows = Rows::begin(&database, mode)?;
            match rows.number(EPOCH).await? {
                epoch if epoch == self.epoch => work(rows).await,
                // The browser has deleted the database, which is why it closed the connection.
                0 => Err(Stop::StorageFull),
                _ => Err(Stop::OpenElsewhere),
            }
        };
        match attempt().await {
            Err(Stop::StorageFull) => {
                self.disconnect();
                attempt().await
            }
            result => result,
        }
    }

    async fn check_epoch(&self) -> Result<(), Stop> {
        self.transact(TransactionMode::Readonly, async |_| Ok(())).await
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, Stop> {
        self.transact(TransactionMode::Readonly, async |rows| kv::read_page(&rows, conversation, before, limit).await)
            .await
    }

    /// Reads the profile without taking it over. Fails if its rows need a migration.
    async fn read_unchanged(&self) -> Result<Salvaged, Stop> {
        let database = self.connect().await?;
        let rows = Rows::begin(&database, TransactionMode::Readonly)?;
        if rows.number(FORMAT).await? != FORMATS.current() {
            return Err(Stop::Outdated);
        }
        Ok(Salvaged { epoch: rows.number(EPOCH).await?, contents: kv::load(&rows).await? })
    }

    async fn persist(&self, batch: Batch<'_>) -> Result<(), Stop> {
        // A commit that has lost its connection may have succeeded. Writing the same rows again is harmless, but orphaning
        // a history moves whatever it finds.
        let is_idempotent = !batch.deltas.iter().any(|delta| matches!(delta, Delta::OrphanHistory));
        for part in kv::parts(batch) {
            let may_have_committed = Cell::new(false);
            let write = async |rows: Rows<'_>| {
                if may_have_committed.get() && !is_idempotent {
                    return Err(Stop::StorageFull);
                }
                part.write(&rows).await?;
                may_have_committed.set(true);
                rows.commit().await
            };
            self.transact(TransactionMode::Readwrite, write).await?;
        }
        Ok(())
    }
}

impl Drop for IndexedDb {
    fn drop(&mut self) {
        self.disconnect();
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
