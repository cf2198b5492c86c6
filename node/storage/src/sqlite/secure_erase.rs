//! Secure erase: removes deleted content from the database files, and reclaims its space.
//!
//! SQLite leaves the content of free pages intact, and keeps the pages for reuse. A write-ahead log keeps old pages
//! beyond its end. So each writer thread erases them after a deletion.
//!
//! The work is done in bounded steps. A step runs after one idle second, or else once every few minutes. It truncates
//! free pages off the end of the file. When none is left, the write-ahead log is checkpointed and truncated.
//!
//! Steps are infrequent because fsync is faster on a log of constant length than on a growing one. Under load
//! both files are overwritten anyway.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use crate::fault::FaultLatch;

/// Free pages released by one incremental vacuum step. For `log.db` that is a megabyte, which takes a few milliseconds.
const VACUUM_PAGES: u32 = 256;

/// Interval between vacuum steps. A step is skipped if the thread had other work during the interval.
const VACUUM_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between vacuum steps while the disk is nearly full.
const VACUUM_INTERVAL_DISK_LOW: Duration = Duration::from_millis(20);

/// Maximum consecutive skipped vacuum steps, so that at least one runs every four minutes.
const VACUUM_SKIPS_MAX: u32 = 240;

/// Secure erase state of one writer thread.
#[derive(Debug)]
pub(crate) struct SecureErase {
    /// Delay before the next step, or `None` if there is nothing to erase.
    delay: Option<Duration>,
    /// Deadline of the next step, once the thread has asked for it.
    next: Option<Instant>,
    /// Whether the thread has had other work since the last step.
    busy: bool,
    /// Number of consecutive steps skipped because of other work.
    skipped: u32,
}

impl SecureErase {
    /// Schedules a first step, because an earlier process may have exited in the middle of an erase.
    pub(crate) fn new() -> Self {
        SecureErase { delay: Some(VACUUM_INTERVAL), next: None, busy: false, skipped: 0 }
    }

    /// Creates an instance with nothing to erase.
    pub(crate) fn idle() -> Self {
        SecureErase { delay: None, next: None, busy: false, skipped: 0 }
    }

    /// Records that the thread has had other work.
    pub(crate) fn worked(&mut self) {
        self.busy = true;
    }

    /// Schedules an erase after a deletion.
    pub(crate) fn schedule(&mut self) {
        self.delay.get_or_insert(VACUUM_INTERVAL);
    }

    /// Time until the next step, or `None` if there is nothing to erase. The delay starts with the first call.
    pub(crate) fn wait(&mut self, now: Instant) -> Option<Duration> {
        let delay = self.delay?;
        Some(self.next.get_or_insert(now + delay).saturating_duration_since(now))
    }

    /// Runs the next step on the writer connection, outside a transaction. While the disk is nearly full, no step is
    /// skipped, and the next one follows soon.
    ///
    /// # Errors
    /// The error of SQLite.
    pub(crate) fn step(&mut self, connection: &Connection, fault_latch: &FaultLatch) -> rusqlite::Result<()> {
        let is_urgent = fault_latch.is_disk_low();
        self.delay = Some(if is_urgent { VACUUM_INTERVAL_DISK_LOW } else { VACUUM_INTERVAL });
        self.next = None;
        // On a slow disk a second without work is only the wait for the next entry, and a step takes three fsyncs.
        let is_busy = std::mem::take(&mut self.busy) || fault_latch.is_disk_slow();
        if is_busy && self.skipped < VACUUM_SKIPS_MAX && !is_urgent {
            self.skipped += 1;
            return Ok(());
        }
        self.skipped = 0;
        let free =
            |connection: &Connection| connection.pragma_query_value(None, "freelist_count", |row| row.get::<_, u32>(0));
        let before = free(connection)?;
        if before > 0 {
            // The statement returns one row per page. Unless all rows are read, it releases only one page.
            let mut statement = connection.prepare_cached(&format!("PRAGMA incremental_vacuum({VACUUM_PAGES})"))?;
            let mut pages = statement.query([])?;
            while pages.next()?.is_some() {}
        }
        let after = free(connection)?;
        // `state.db` has no incremental vacuum, and releases no pages.
        if (after == 0 || after == before) && truncate(connection)? {
            self.delay = None;
        }
        Ok(())
    }
}

/// Moves the write-ahead log into the database and truncates it. Returns `false` if a reader or a checkpoint is under
/// way, without waiting for it.
fn truncate(connection: &Connection) -> rusqlite::Result<bool> {
    let timeout_ms: i64 = connection.pragma_query_value(None, "busy_timeout", |row| row.get(0))?;
    connection.busy_timeout(Duration::ZERO)?;
    let cut = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, i64>(0));
    connection.busy_timeout(Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0)))?;
    match cut {
        Ok(busy) => Ok(busy == 0),
        Err(error) if error.sqlite_error_code() == Some(rusqlite::ErrorCode::DatabaseBusy) => Ok(false),
        Err(error) => Err(error),
    }
}
