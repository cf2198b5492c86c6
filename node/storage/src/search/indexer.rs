//! The thread that keeps `search.db` up to date. It reads only committed state, and never delays a write.

use std::cell::Cell;
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use node_base::env::Clock;
use node_base::tunables::tunables;

use super::index::{self, Index, Progress};
use crate::free_space::SMALL_BYTES;
use crate::lower_thread_priority;
use crate::query::StateReader;
use crate::schema::OpenError;
use crate::tables::rows::{Prepared as _, sql, u64_at};

/// Niceness of the thread, the same as for queries. It is usually preempted with a snapshot open, so the WAL of the state
/// cannot restart until it has finished its work. At 19 that takes minutes on a busy machine.
const INDEXER_NICE: i32 = 7;

/// Changes since the previous poll above which indexing waits. That is 2,000 a second, which only imports and
/// benchmarks reach, and not for long.
const BURST_CHANGES: u64 = 10_000;

/// Bytes of text in one transaction.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Time until the tokens of deleted messages are first erased, and between later rounds. Like the rounds of the Raft
/// log, they keep the bound of a day (docs/adr/0049). Each may rewrite the whole index.
const FIRST_PURGE: Duration = Duration::from_secs(30 * 60);
const PURGE_INTERVAL: Duration = Duration::from_secs(12 * 60 * 60);

/// Removed texts at which a round begins early. Each costs a search a lookup that does not count as its work.
const REMOVED_MAX: u64 = if cfg!(test) { 4 } else { 16_384 };

/// Least time before such a round, so that a long erasure causes few.
const EARLY_PURGE_INTERVAL: Duration = Duration::from_secs(60);

/// Polls that are skipped after a failure.
const BACKOFF_POLLS: u32 = 60;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Updates the index of one state.
#[derive(Debug)]
pub struct Indexer {
    state: StateReader,
    /// As last saved. To open the file at every poll would write 32 KiB of shared memory each time.
    progress: Cell<Progress>,
}

/// Starts the thread for the state at `path`. It ends when the result is dropped, and asks `has_free_space` for the bytes
/// that it is about to write.
/// `removed_texts` is [`crate::machine::state::StateDb::removed_texts`], which the thread resets.
///
/// # Errors
/// [`OpenError`] if the state cannot be opened, or the thread cannot be started.
pub fn start_indexer(
    path: &Path,
    clock: Clock,
    removed_texts: Arc<AtomicU64>,
    has_free_space: impl Fn(u64) -> bool + Send + 'static,
) -> std::result::Result<Sender<()>, OpenError> {
    let indexer = Indexer::new(StateReader::open(path)?);
    let (keep_running, stop) = mpsc::channel();
    let sleep = move |polls| {
        stop.recv_timeout(polls * Duration::from_millis(tunables().maintenance_poll_ms))
            == Err(RecvTimeoutError::Timeout)
    };
    let run = move || {
        lower_thread_priority(INDEXER_NICE);
        let mut schedule = Schedule::new(clock.unix_ms(), removed_texts);
        let mut polls = 1;
        while sleep(polls) {
            polls = 1;
            if let Err(error) = schedule.poll(&indexer, clock.unix_ms(), &has_free_space) {
                tracing::warn!(%error, "cannot update search.db; searches are slow until it is rebuilt");
                index::discard(&index::path(&indexer.state));
                polls = BACKOFF_POLLS;
            }
        }
    };
    let spawned = thread::Builder::new().name("search-index".into()).spawn(run);
    spawned.map(|_| keep_running).map_err(|source| OpenError::Io { path: path.to_owned(), source })
}

/// Decides when the indexer works.
#[derive(Default)]
pub(super) struct Schedule {
    purged_ms: u64,
    purge_after: Duration,
    /// Last change number at the previous poll, and when the index last caught up.
    polled: u64,
    indexed: u64,
    removed_texts: Arc<AtomicU64>,
}

impl Schedule {
    pub(super) fn new(now_ms: u64, removed_texts: Arc<AtomicU64>) -> Self {
        Self { purged_ms: now_ms, purge_after: FIRST_PURGE, removed_texts, ..Self::default() }
    }

    pub(super) fn poll(&mut self, indexer: &Indexer, now_ms: u64, has_free_space: impl Fn(u64) -> bool) -> Result<()> {
        let last = indexer.state.last_change()?;
        let path = index::path(&indexer.state);
        let has_many_removed = self.removed_texts.load(Relaxed) >= REMOVED_MAX;
        let interval = if has_many_removed { EARLY_PURGE_INTERVAL } else { self.purge_after };
        if u128::from(now_ms.abs_diff(self.purged_ms)) >= interval.as_millis() {
            self.removed_texts.store(0, Relaxed);
            self.purged_ms = now_ms;
            self.purge_after = PURGE_INTERVAL;
            // A purge rewrites the index, through its WAL.
            let bytes = 2 * path.metadata().map_or(0, |index| index.len()) + SMALL_BYTES;
            if has_free_space(bytes) { indexer.purge()? } else { index::discard(&path) }
        }
        let before = std::mem::replace(&mut self.polled, last);
        // The index also becomes invalid when its last message expires or is purged with its room.
        if !path.exists() || (last != before && !indexer.progress.get().is_valid(&indexer.state)?) {
            self.indexed = 0;
        }
        if last.abs_diff(self.indexed) >= tunables().search_batch {
            let is_quiet = || indexer.state.last_change().is_ok_and(|now| now.abs_diff(before) <= BURST_CHANGES);
            if indexer.catch_up(|| has_free_space(SMALL_BYTES) && is_quiet())? {
                self.indexed = last;
            }
        }
        Ok(())
    }
}

impl Indexer {
    /// Creates the indexer for the `search.db` beside a state.
    pub fn new(state: StateReader) -> Indexer {
        Indexer { state, progress: Cell::default() }
    }

    /// Indexes new messages and edits while `may_continue`, and returns whether none is left. An index that is not
    /// valid is replaced.
    ///
    /// # Errors
    /// If a database cannot be read or written.
    pub fn catch_up(&self, mut may_continue: impl FnMut() -> bool) -> Result<bool> {
        if !may_continue() {
            return Ok(false);
        }
        let mut index = match Index::open_if_valid(&self.state)? {
            Some(index) => index,
            None => Index::create(&self.state)?,
        };
        while self.add_batch(&mut index)? {
            if !may_continue() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether there may be more.
    fn add_batch(&self, index: &mut Index) -> Result<bool> {
        let state = self.state.connection();
        let batch = tunables().search_batch;
        let _snapshot = state.unchecked_transaction()?;
        index.connection.execute_batch("BEGIN IMMEDIATE")?;
        let mut statement = state.prepare_cached(
            "SELECT * FROM (SELECT id, conversation, sender, text, time_ms, edited
                FROM details INDEXED BY details_by_edit CROSS JOIN messages USING (conversation, number)
                WHERE edited > 0 AND edited > ?1 AND deleted = 0 AND id <= ?2 ORDER BY edited)
             UNION ALL SELECT * FROM (SELECT id, conversation, sender, text, time_ms, 0 FROM messages WHERE id > ?2 ORDER BY id)",
        )?;
        let mut rows = statement.query([index.progress.edit, index.progress.message].map(sql))?;
        let mut count = 0;
        let mut bytes = 0;
        let last_change = self.state.last_change()?;
        let has_more = loop {
            let Some(row) = rows.next()? else {
                index.progress.edit = last_change;
                break false;
            };
            if count == batch || bytes >= BATCH_BYTES_MAX {
                break true;
            }
            let id = u64_at(row, 0)?;
            let sender = u64_at(row, 2)?;
            let text = row.get_ref(3)?.as_str()?;
            if sender != 0 && !text.is_empty() {
                index.insert(id, u64_at(row, 1)?, sender, text)?;
            }
            count += 1;
            bytes += text.len();
            let progress = &mut index.progress;
            match u64_at(row, 5)? {
                0 => {
                    progress.time_ms = u64_at(row, 4)?;
                    progress.message = id;
                    progress.edit = last_change;
                }
                edit => {
                    progress.edit = edit;
                    progress.has_garbage = true;
                }
            }
        };
        index.save_progress()?;
        index.connection.execute_batch("COMMIT")?;
        self.progress.set(index.progress);
        Ok(has_more)
    }

    /// Erases the tokens of messages that were deleted, have expired or were edited. FTS5 only marks them as removed
    /// until it merges its segments.
    ///
    /// # Errors
    /// If a database cannot be read or written.
    pub fn purge(&self) -> Result<()> {
        let Some(mut index) = Index::open_if_valid(&self.state)? else {
            index::discard(&index::path(&self.state));
            return Ok(());
        };
        while self.add_batch(&mut index)? {}
        // Messages disappear in many ways, so the ids are compared instead of following each.
        let mut after = 0;
        loop {
            let query = "SELECT id FROM messages_docsize WHERE id > ?1 ORDER BY id LIMIT 16384";
            let indexed = index.connection.find_all(query, [sql(after)], |row| u64_at(row, 0))?;
            let Some(&last) = indexed.last() else { break };
            let query = "SELECT id FROM messages WHERE id > ?1 AND id <= ?2 AND deleted = 0 ORDER BY id";
            let live = self.state.find_all(query, [after, last].map(sql), |row| u64_at(row, 0))?;
            index.connection.execute_batch("BEGIN IMMEDIATE")?;
            for &id in indexed.iter().filter(|id| live.binary_search(id).is_err()) {
                index.connection.write("DELETE FROM messages WHERE rowid = ?1", [sql(id)])?;
                index.progress.has_garbage = true;
            }
            index.save_progress()?;
            index.connection.execute_batch("COMMIT")?;
            after = last;
        }
        if std::mem::take(&mut index.progress.has_garbage) {
            index.connection.execute_batch("INSERT INTO messages (messages) VALUES ('optimize')")?;
            index.save_progress()?;
            index.connection.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")?;
        }
        Ok(())
    }
}
