//! `state.db`: the chat state, together with the index of the last entry that it contains.
//!
//! One connection writes, and the apply thread owns it. The changes of an entry, the applied index and the chained hash
//! are in one transaction. So after any crash the state is exactly that of some applied index.
//!
//! Only a [checkpoint](super::state_snapshot::Checkpointer) shows which index is on disk for certain. The log is purged up
//! to such an index and no further.

use std::collections::BTreeMap;
use std::io;
use std::mem;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use chat_state::alarm::Alarms;
use chat_state::apply::{self, EntryError};
use chat_state::effect::{Applied, Effects, Listener};
use rusqlite::Connection;
use tokio::sync::watch;
use wire::replication::entry::{Entry, LogId, Membership, Payload};

use super::changed_files::ChangedFiles;
use super::hashes::{Hashes, StateHash};
use super::progress::Progress;
use super::state_snapshot;
use super::state_tx::{RowCache, Tx};
use crate::fault::FaultLatch;
use crate::schema;
use crate::sqlite::checkpoints::Checkpoints;
use crate::sqlite::secure_erase::SecureErase;
use crate::sqlite::transaction::Transaction;
use crate::sqlite::wal;
use crate::tables::alarms;
use crate::tables::roster::Roster;
use crate::tables::rows::{Prepared as _, u64_at};
use crate::tables::usage::{Quota, Usage};
use node_base::trace_hooks::{self, Step};
use node_base::tunables::cluster_version;

pub use super::state_snapshot::{Checkpointer, StateFileError, check, write_snapshot, write_snapshot_throttled};
pub use crate::schema::OpenError;
pub use chat_state::apply::AppliedEntry;

/// Errors of applying entries. The state is then as it was before the transaction, and the node must stop.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// SQLite failed during the transaction.
    #[error("the state database failed")]
    Sqlite(#[from] rusqlite::Error),
    /// An entry must not be applied.
    #[error("log entry {index} cannot be applied: {reason}")]
    Entry {
        /// Index of the entry.
        index: u64,
        /// Fault of the entry.
        reason: EntryError<!>,
    },
    /// An entry is not newer than the last applied one.
    #[error("log entry {got} follows applied entry {applied:?}")]
    OutOfOrder {
        /// Index of the last applied entry.
        applied: Option<u64>,
        /// Index of the entry that came.
        got: u64,
    },
}

/// Receives the roster after every change.
type Observer = Box<dyn Fn(&Roster) + Send>;

/// The alarms of all rooms that are or were alarm rooms, by room id. The value is updated as entries are applied, which is
/// before queries can see them.
pub type AlarmRooms = watch::Receiver<BTreeMap<u64, Alarms>>;

/// The chat state, with the connection that writes it.
pub struct StateDb {
    connection: Connection,
    path: PathBuf,
    progress: Progress,
    cache: RowCache,
    watchers: Watchers,
    checkpoints: Option<Checkpoints>,
    erase: SecureErase,
    removed_texts: Arc<AtomicU64>,
}

impl StateDb {
    /// Opens the database. Creates it if necessary, and upgrades an older format.
    ///
    /// # Errors
    /// [`OpenError`] if the database is damaged, newer or foreign, or cannot be accessed.
    pub fn open(path: &Path) -> Result<StateDb, OpenError> {
        let connection = schema::open_writer(path)?;
        wal::reset(&connection).map_err(|error| OpenError::from_sqlite(path, error))?;
        schema::check_structure(path, &connection)?;
        schema::vacuum_if_mostly_free(path, &connection);
        let state =
            StateDb::around(connection, path.to_owned()).map_err(|error| OpenError::from_sqlite(path, error))?;
        state.progress.check_cluster_version(path)?;
        Ok(state)
    }

    fn around(connection: Connection, path: PathBuf) -> rusqlite::Result<StateDb> {
        let progress = Progress::load_or_begin(&connection)?;
        let roster = Roster::load(&connection, &progress.membership, progress.membership_log_id)?;
        let hashes = Hashes::default();
        hashes.replaced(applied_hash(&progress));
        let (usage, files, cache, removed_texts) = Default::default();
        let alarms = watch::Sender::new(alarms::by_room(&connection)?);
        let watchers = Watchers { roster, observer: None, listener: None, hashes, usage, files, alarms };
        Ok(StateDb {
            connection,
            path,
            progress,
            cache,
            watchers,
            checkpoints: None,
            erase: SecureErase::new(),
            removed_texts,
        })
    }

    /// Starts the thread that keeps the write-ahead log short. The thread reports failures to `fault_latch`.
    ///
    /// # Errors
    /// The error of the system when the thread cannot be started, or that of SQLite.
    pub fn start_checkpoint_thread(&mut self, fault_latch: FaultLatch) -> io::Result<()> {
        let checkpointer = state_snapshot::open_for_checkpoints(&self.path).map_err(io::Error::other)?;
        self.checkpoints =
            Some(Checkpoints::start("state-checkpoint", "state.db", &mut self.connection, checkpointer, fault_latch)?);
        Ok(())
    }

    /// Creates a state in memory, which is gone when it is dropped.
    #[expect(clippy::unwrap_used, reason = "only tests call this")]
    pub(crate) fn in_memory() -> StateDb {
        let path = PathBuf::from(":memory:");
        let mut connection = Connection::open_in_memory().unwrap();
        schema::prepare_writer(&path, &mut connection).unwrap();
        StateDb::around(connection, path).unwrap()
    }

    /// Empties the row cache, as a restart does.
    #[cfg(test)]
    pub(crate) fn clear_cache(&mut self) {
        self.cache = RowCache::default();
    }

    /// Time of the newest message in milliseconds since 1970, by the clock of the then leader.
    ///
    /// # Errors
    /// [`OpenError`] if SQLite fails.
    pub fn newest_message_ms(&self) -> Result<Option<u64>, OpenError> {
        self.connection
            .find_one("SELECT time_ms FROM messages ORDER BY id DESC LIMIT 1", [], |row| u64_at(row, 0))
            .map_err(|error| OpenError::from_sqlite(&self.path, error))
    }

    /// The last applied entry.
    pub fn applied(&self) -> Option<LogId> {
        self.progress.applied
    }

    /// The last applied members, and the entry that named them.
    pub fn membership(&self) -> (Option<LogId>, Membership) {
        (self.progress.membership_log_id, self.progress.membership.clone())
    }

    /// The chained hash of everything applied. It is the same on every replica at the same index.
    pub fn state_hash(&self) -> [u8; 32] {
        self.progress.state_hash
    }

    /// Hashes for the divergence check. The returned value is updated by later entries.
    pub fn hashes(&self) -> &Hashes {
        &self.watchers.hashes
    }

    /// The set to which the ids of changed files are added.
    pub fn changed_files(&self) -> &ChangedFiles {
        &self.watchers.files
    }

    /// The alarm rooms, which later entries and snapshots update.
    pub fn alarm_rooms(&self) -> AlarmRooms {
        self.watchers.alarms.subscribe()
    }

    /// Counter to which each commit adds the messages that it has deleted, edited or expired. Snapshots do not count.
    pub fn removed_texts(&self) -> Arc<AtomicU64> {
        self.removed_texts.clone()
    }

    /// Members of the cluster, and the nodes that were removed.
    pub fn roster(&self) -> &Roster {
        &self.watchers.roster
    }

    /// Calls `observer` with the roster now, and after every change. The calls come from the thread that applies, so
    /// they must be quick.
    pub fn observe_roster(&mut self, observer: impl Fn(&Roster) + Send + 'static) {
        observer(&self.watchers.roster);
        self.watchers.observer = Some(Box::new(observer));
    }

    /// Sets the receiver of the reports about applied entries and installed snapshots.
    pub fn set_listener(&mut self, listener: Listener) {
        self.watchers.listener = Some(listener);
    }

    /// Sets the quota that is updated whenever an account stores or deletes text.
    ///
    /// # Errors
    /// [`OpenError`] if SQLite fails.
    pub fn set_quota(&mut self, quota: Quota) -> Result<(), OpenError> {
        self.watchers.usage.watch(&self.connection, quota).map_err(|error| OpenError::from_sqlite(&self.path, error))
    }

    /// Applies all entries in one transaction, or none of them.
    ///
    /// # Errors
    /// [`ApplyError`] if an entry is out of order, needs an unsupported cluster version or does not decode, or if
    /// SQLite fails.
    pub fn apply<'e>(&mut self, entries: impl IntoIterator<Item = Entry<'e>>) -> Result<Vec<AppliedEntry>, ApplyError> {
        self.in_transaction(|open| open.apply(entries))
    }

    /// Lets `work` apply entries, and commits all of them when it returns. Other connections see them from then on.
    ///
    /// # Errors
    /// The error of `work` or of the commit. All of these entries are then missing from the state again.
    pub(crate) fn in_transaction<T>(
        &mut self,
        work: impl FnOnce(&mut OpenState<'_, '_>) -> Result<T, ApplyError>,
    ) -> Result<T, ApplyError> {
        let transaction = Transaction::begin(&mut self.connection)?;
        // After an error the cache is lost, together with the changes in it.
        let mut tx = Tx::new(&transaction, self.progress.clone(), mem::take(&mut self.cache));
        let result = work(&mut OpenState { connection: &transaction, tx: &mut tx, watchers: &mut self.watchers })?;
        if tx.deleted {
            self.erase.schedule();
        }
        let removed_texts = tx.removed_texts;
        let finished = tx.finish()?;
        transaction.commit()?;
        self.removed_texts.fetch_add(removed_texts, Relaxed);
        (self.progress, self.cache) = finished;
        self.erase.worked();
        Ok(result)
    }

    /// Runs a WAL checkpoint if one is due. Must be called between transactions.
    ///
    /// # Errors
    /// [`ApplyError`] if SQLite fails.
    pub fn checkpoint_if_due(&self) -> Result<(), ApplyError> {
        if let Some(checkpoints) = &self.checkpoints {
            checkpoints.checkpoint_if_due(&self.connection)?;
        }
        Ok(())
    }

    /// Time until [`StateDb::secure_erase`] is due, if the thread is idle. `None` if there is nothing to erase.
    pub fn next_erase_in(&mut self, now: Instant) -> Option<Duration> {
        self.erase.wait(now)
    }

    /// Runs one secure erase step, which removes deleted texts from the write-ahead log. Does nothing after a storage
    /// fault.
    ///
    /// # Errors
    /// [`ApplyError`] if SQLite fails.
    pub fn secure_erase(&mut self, fault_latch: &FaultLatch) -> Result<(), ApplyError> {
        if fault_latch.reason().is_some() {
            self.erase = SecureErase::idle();
            return Ok(());
        }
        let transaction = Transaction::begin(&mut self.connection)?;
        self.watchers.usage.write_all(&transaction)?;
        transaction.commit()?;
        Ok(self.erase.step(&self.connection, fault_latch)?)
    }

    /// Makes everything applied durable, and returns the last applied entry.
    ///
    /// A [`Checkpointer`] on another thread should do most of the work before. Only this call, between two applies, can
    /// finish the rest.
    ///
    /// # Errors
    /// [`StateFileError`] if SQLite or the disk fails.
    pub fn checkpoint(&mut self) -> Result<Option<LogId>, StateFileError> {
        state_snapshot::checkpoint(&self.connection, &self.path)?;
        Ok(self.progress.applied)
    }

    /// Replaces the whole state with a snapshot made by [`write_snapshot`].
    ///
    /// The snapshot is verified first, installed in one transaction, and durable when this returns. Readers on other
    /// connections keep running, and see the old content until then.
    ///
    /// # Errors
    /// [`StateFileError`] if the disk fails, or if the snapshot is corrupt, newer or unreadable. An unusable snapshot
    /// changes nothing.
    pub fn install(&mut self, snapshot: &Path) -> Result<(), StateFileError> {
        state_snapshot::check(snapshot).map_err(StateFileError::Unusable)?;
        self.install_checked(snapshot)
    }

    /// Installs a snapshot like [`StateDb::install`], but without verifying it.
    ///
    /// # Errors
    /// [`StateFileError`], as for [`StateDb::install`].
    pub fn install_checked(&mut self, snapshot: &Path) -> Result<(), StateFileError> {
        self.cache = RowCache::default();
        state_snapshot::install(&mut self.connection, &self.path, snapshot)?;
        self.progress = Progress::load_or_begin(&self.connection).map_err(StateFileError::Sqlite)?;
        trace_hooks::emit(Step::Installed(self.progress.applied, self.progress.state_hash));
        self.watchers.hashes.replaced(applied_hash(&self.progress));
        self.watchers.reload_roster(&self.connection, &self.progress).map_err(StateFileError::Sqlite)?;
        self.watchers.usage.reload(&self.connection).map_err(StateFileError::Sqlite)?;
        self.watchers.files.note_all();
        self.watchers.reload_alarms(&self.connection).map_err(StateFileError::Sqlite)?;
        self.erase.schedule();
        if let Some(listener) = &self.watchers.listener {
            (listener.notify)(Applied::Replaced);
        }
        state_snapshot::checkpoint(&self.connection, &self.path)
    }
}

/// The state inside a transaction, which may take the entries of many calls.
pub(crate) struct OpenState<'s, 'c> {
    connection: &'s Connection,
    tx: &'s mut Tx<'c>,
    watchers: &'s mut Watchers,
}

impl OpenState<'_, '_> {
    /// Applies entries, and reports their effects at once.
    ///
    /// # Errors
    /// As [`StateDb::apply`]. The transaction must not be committed then.
    pub(crate) fn apply<'e>(
        &mut self,
        entries: impl IntoIterator<Item = Entry<'e>>,
    ) -> Result<Vec<AppliedEntry>, ApplyError> {
        let OpenState { connection, tx, watchers } = self;
        let present = watchers.listener.as_ref().map(|listener| listener.audience.present()).unwrap_or_default();
        let mut effects = Effects::new(present.clone());
        let before = tx.progress.membership_log_id;
        let mut applied = Vec::new();
        let mut kept = Vec::new();
        for entry in entries {
            applied.push(apply_one(tx, &entry, &mut effects)?);
            kept.extend(applied_hash(&tx.progress).filter(|(index, _)| Hashes::is_kept(*index)));
        }
        watchers.usage.count(connection, &mem::take(&mut tx.texts))?;
        if !tx.files.is_empty() {
            watchers.files.note(tx.files.drain(..));
        }
        watchers.hashes.applied(kept, applied_hash(&tx.progress));
        if mem::take(&mut tx.roster_changed) || before != tx.progress.membership_log_id {
            watchers.reload_roster(connection, &tx.progress)?;
        }
        if mem::take(&mut tx.alarms_changed) {
            watchers.reload_alarms(connection)?;
        }
        if let Some(Listener { audience, notify }) = &watchers.listener {
            // A session that begins after this check reads the changes that are applied by now. The report comes first,
            // because the effect of a room would move a session's cursor past the effects that it has missed.
            let missed = audience.present().since(&present);
            if !missed.is_empty() {
                notify(Applied::Missed(missed));
            }
            let effects = effects.into_vec();
            if !effects.is_empty() {
                notify(Applied::Effects(effects));
            }
        }
        Ok(applied)
    }

    /// Writes buffered rows ahead of the commit. Called once the outcomes are reported.
    ///
    /// # Errors
    /// [`ApplyError`] if SQLite fails. The transaction must not be committed then.
    pub(crate) fn write_pending_rows(&mut self) -> Result<(), ApplyError> {
        Ok(self.tx.write_pending_rows()?)
    }
}

/// In-memory state that tracks the applied entries.
struct Watchers {
    roster: Roster,
    observer: Option<Observer>,
    listener: Option<Listener>,
    hashes: Hashes,
    usage: Usage,
    files: ChangedFiles,
    alarms: watch::Sender<BTreeMap<u64, Alarms>>,
}

impl Watchers {
    fn reload_alarms(&self, connection: &Connection) -> rusqlite::Result<()> {
        self.alarms.send_replace(alarms::by_room(connection)?);
        Ok(())
    }

    fn reload_roster(&mut self, connection: &Connection, progress: &Progress) -> rusqlite::Result<()> {
        self.roster = Roster::load(connection, &progress.membership, progress.membership_log_id)?;
        if let Some(observer) = &self.observer {
            observer(&self.roster);
        }
        Ok(())
    }
}

fn applied_hash(progress: &Progress) -> Option<StateHash> {
    progress.applied.map(|applied| (applied.index, progress.state_hash))
}

fn apply_one(tx: &mut Tx<'_>, entry: &Entry<'_>, effects: &mut Effects) -> Result<AppliedEntry, ApplyError> {
    let index = entry.log_id.index;
    let last = tx.progress.applied.map(|last| last.index);
    // The index need not be the next one, because openraft's conformance suite leaves gaps. The reader of the log
    // asserts that there are none.
    if last.is_some_and(|last| index <= last) {
        return Err(ApplyError::OutOfOrder { applied: last, got: index });
    }
    let mut hash = tx.progress.state_hash;
    let applied =
        apply::apply_entry(tx, &mut hash, entry, cluster_version(), effects).map_err(|error| match error {
            EntryError::Storage(error) => ApplyError::Sqlite(error),
            EntryError::ClusterVersion { got, supported } => {
                ApplyError::Entry { index, reason: EntryError::ClusterVersion { got, supported } }
            }
            EntryError::Batch(error) => ApplyError::Entry { index, reason: EntryError::Batch(error) },
        })?;
    trace_hooks::emit(Step::Applied(entry.log_id, hash));
    tx.progress.state_hash = hash;
    tx.progress.applied = Some(entry.log_id);
    tx.progress.cluster_version = tx.progress.cluster_version.max(applied.cluster_version);
    if let Payload::Membership(membership) = &entry.payload {
        tx.progress.membership_log_id = Some(entry.log_id);
        tx.progress.membership = membership.clone();
    }
    Ok(applied)
}

#[cfg(test)]
mod record_tests;
#[cfg(test)]
mod tests;
