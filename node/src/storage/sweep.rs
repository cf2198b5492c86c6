//! Removal of deleted content from the files, so that nobody can read it there and its space is free again.
//!
//! SQLite leaves the content of free pages as it is, and keeps the pages for later use. A write-ahead log keeps old
//! pages after its end. So a writing thread sweeps after a deletion.
//!
//! The sweep goes in steps of bounded size. A step comes after a second in which the thread had no other work, or else
//! once in some minutes. It cuts free pages off the end of the file. When none is left, the write-ahead log is moved
//! into the database and truncated.
//!
//! That does not happen more often, because a log that keeps its length is flushed faster than one that grows. Under
//! load both files are written over anyway.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::disk_trouble::Alarm;
use crate::limits::{SWEEP_PAGES, SWEEP_PAUSE, SWEEP_PAUSE_LOW, SWEEP_SKIPS_MAX};

/// State of the sweep of one writing thread.
#[derive(Debug)]
pub(super) struct Sweep {
    /// Pause before the next step, or `None` if there is nothing to sweep.
    pause: Option<Duration>,
    /// End of that pause, once the thread has asked for it.
    next: Option<Instant>,
    /// Whether the thread has had other work since the last step.
    busy: bool,
    /// Number of steps in a row that were left out for other work.
    skipped: u32,
}

impl Sweep {
    /// Creates a sweep that begins soon, because an earlier process may have ended in the middle of one.
    pub(super) fn new() -> Self {
        Sweep { pause: Some(SWEEP_PAUSE), next: None, busy: false, skipped: 0 }
    }

    /// Creates a sweep with nothing to do.
    pub(super) fn idle() -> Self {
        Sweep { pause: None, next: None, busy: false, skipped: 0 }
    }

    /// Notes that the thread has had other work.
    pub(super) fn worked(&mut self) {
        self.busy = true;
    }

    /// Notes that something was deleted.
    pub(super) fn stir(&mut self) {
        self.pause.get_or_insert(SWEEP_PAUSE);
    }

    /// Time until the next step, or `None` if there is nothing to sweep. The pause before it begins with the first call.
    pub(super) fn wait(&mut self, now: Instant) -> Option<Duration> {
        let pause = self.pause?;
        Some(self.next.get_or_insert(now + pause).saturating_duration_since(now))
    }

    /// Does the next step over the writing connection, outside a transaction. While the disk is nearly full, no step is
    /// left out, and the next one follows soon.
    ///
    /// # Errors
    /// The error of SQLite.
    pub(super) fn step(&mut self, connection: &Connection, alarm: &Alarm) -> rusqlite::Result<()> {
        let hurries = alarm.is_disk_low();
        (self.pause, self.next) = (Some(if hurries { SWEEP_PAUSE_LOW } else { SWEEP_PAUSE }), None);
        // On a slow disk a second without work is only the wait for the next entry, and a step takes three fsyncs.
        let is_busy = std::mem::take(&mut self.busy) || alarm.is_disk_slow();
        if is_busy && self.skipped < SWEEP_SKIPS_MAX && !hurries {
            self.skipped += 1;
            return Ok(());
        }
        self.skipped = 0;
        let free =
            |connection: &Connection| connection.pragma_query_value(None, "freelist_count", |row| row.get::<_, u32>(0));
        let before = free(connection)?;
        if before > 0 {
            // The statement returns one row for each page. If not all rows are read, it gives only one page back.
            let mut statement = connection.prepare_cached(&format!("PRAGMA incremental_vacuum({SWEEP_PAGES})"))?;
            let mut pages = statement.query([])?;
            while pages.next()?.is_some() {}
        }
        let after = free(connection)?;
        // A database of an earlier release gives no pages back.
        if (after == 0 || after == before) && truncate(connection)? {
            self.pause = None;
        }
        Ok(())
    }
}

/// Moves the write-ahead log into the database and truncates it. Returns `false` if a reader or a checkpoint is under
/// way, without waiting for it.
fn truncate(connection: &Connection) -> rusqlite::Result<bool> {
    let patience: i64 = connection.pragma_query_value(None, "busy_timeout", |row| row.get(0))?;
    connection.busy_timeout(Duration::ZERO)?;
    let cut = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, i64>(0));
    connection.busy_timeout(Duration::from_millis(u64::try_from(patience).unwrap_or(0)))?;
    match cut {
        Ok(busy) => Ok(busy == 0),
        Err(error) if error.sqlite_error_code() == Some(rusqlite::ErrorCode::DatabaseBusy) => Ok(false),
        Err(error) => Err(error),
    }
}
