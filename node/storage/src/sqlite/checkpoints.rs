//! Background WAL checkpoints, which keep the write-ahead log short without blocking its writer.
//!
//! A second thread copies the WAL into the database while commits continue, so it never catches up completely. Once it
//! has copied nearly everything, the writer checkpoints the remainder between two transactions.
//!
//! SQLite then restarts the WAL at the beginning of the file, which keeps its length. From then on an fsync changes no
//! file system metadata, and reads search few pages.
//!
//! The WAL grows during a long read, such as a backup. That backlog is left to the thread, because writes would stall
//! while the writer copied it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use rusqlite::Connection;

use super::wal::passive_checkpoint;
use crate::fault::FaultLatch;
use crate::lower_thread_priority;
use node_base::tunables::tunables;

/// Niceness of the WAL checkpoint threads. Nobody waits for them.
const CHECKPOINT_NICE: i32 = 10;

/// The writer's side of the checkpoints.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    /// Pages in the write-ahead log after the last commit.
    pages: Arc<AtomicU32>,
    /// Number of pages at which a checkpoint begins.
    threshold_pages: u32,
    /// Whether the checkpoint thread has left the remainder to the writer.
    handed_over: Arc<AtomicBool>,
    trigger: SyncSender<()>,
}

impl Checkpoints {
    /// Counts the pages that `writer` commits, and starts a thread called `name` for the checkpoints.
    ///
    /// The thread uses `checkpointer`, a second connection to the same database, and exits when this handle is dropped.
    /// It reports a failure of `database` to `fault_latch`.
    ///
    /// # Errors
    /// The error of the system when the thread cannot be started, or that of SQLite.
    pub(crate) fn start(
        name: &str,
        database: &'static str,
        writer: &mut Connection,
        checkpointer: Connection,
        fault_latch: FaultLatch,
    ) -> io::Result<Self> {
        let page_bytes = writer.pragma_query_value(None, "page_size", |row| row.get::<_, u32>(0));
        let threshold_pages = tunables().checkpoint_bytes / page_bytes.map_err(io::Error::other)?;
        let pages = Arc::new(AtomicU32::new(0));
        let seen = pages.clone();
        writer
            .wal_hook(Some(move |_: &mut rusqlite::hooks::Wal, pages| {
                seen.store(u32::try_from(pages).unwrap_or(0), Relaxed);
                Ok(())
            }))
            .map_err(io::Error::other)?;
        let (trigger, triggers) = sync_channel(1);
        let handed_over = Arc::new(AtomicBool::new(false));
        let done = handed_over.clone();
        let passes = Passes { connection: checkpointer, pages: pages.clone(), threshold_pages, backfilled: 0 };
        let on_failure = move |error: &rusqlite::Error| fault_latch.raise(&format!("cannot write {database}"), error);
        std::thread::Builder::new().name(name.into()).spawn(move || run(passes, &triggers, &done, on_failure))?;
        Ok(Self { pages, threshold_pages, handed_over, trigger })
    }

    /// Begins or completes a checkpoint if one is due. The writer must call this between two transactions.
    ///
    /// # Errors
    /// The SQLite error if the remainder cannot be checkpointed.
    pub(crate) fn checkpoint_if_due(&self, writer: &Connection) -> rusqlite::Result<()> {
        if self.handed_over.swap(false, AcqRel) {
            passive_checkpoint(writer)?;
        } else if self.pages.load(Relaxed) >= self.threshold_pages {
            // A full channel means that the thread is busy. A closed one means that it has failed and raised a fault.
            let _ = self.trigger.try_send(());
        }
        Ok(())
    }

    /// Pages in the write-ahead log after the last commit.
    #[cfg(test)]
    pub(crate) fn pages(&self) -> u32 {
        self.pages.load(Relaxed)
    }
}

/// The thread's side of the checkpoints.
struct Passes {
    connection: Connection,
    pages: Arc<AtomicU32>,
    threshold_pages: u32,
    /// Position in the WAL up to which the last pass has copied.
    backfilled: u32,
}

impl Passes {
    /// Copies what the WAL has now, and returns whether the writer should copy the remainder.
    fn pass(&mut self) -> rusqlite::Result<bool> {
        let backfilled = passive_checkpoint(&self.connection)?.pages;
        // After a restart of the WAL this is too low, which costs at most one more pass.
        let copied = backfilled.saturating_sub(std::mem::replace(&mut self.backfilled, backfilled));
        let remainder = self.pages.load(Relaxed).saturating_sub(backfilled);
        // If the WAL grows faster than this thread copies, only backpressure on the writer bounds it.
        let is_falling_behind = copied >= self.threshold_pages && remainder >= copied;
        Ok(remainder <= self.threshold_pages || is_falling_behind)
    }
}

fn run(mut passes: Passes, triggers: &Receiver<()>, handed_over: &AtomicBool, on_failure: impl Fn(&rusqlite::Error)) {
    lower_thread_priority(CHECKPOINT_NICE);
    while triggers.recv().is_ok() {
        if handed_over.load(Acquire) {
            // This trigger arrived during the last checkpoint. The writer has yet to checkpoint the remainder.
            continue;
        }
        match passes.pass() {
            Ok(hands_over) => handed_over.store(hands_over, Release),
            Err(error) => return on_failure(&error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THRESHOLD_PAGES: u32 = 10;

    /// A writer, and the checkpoints of its database, which has 100 pages in the WAL that no reader has seen.
    fn with_backlog(path: &std::path::Path, reader: &Connection) -> (Connection, Passes) {
        let writer = Connection::open(path).unwrap();
        writer.execute_batch("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE t (x)").unwrap();
        reader.execute_batch("BEGIN; SELECT * FROM t").unwrap();
        writer.execute_batch("INSERT INTO t VALUES (zeroblob(100 * 4096))").unwrap();
        let connection = Connection::open(path).unwrap();
        connection.execute_batch("SELECT * FROM t").unwrap();
        (writer, Passes { connection, pages: Arc::new(100.into()), threshold_pages: THRESHOLD_PAGES, backfilled: 0 })
    }

    #[test]
    fn backlog_of_a_long_read_is_not_left_to_the_writer() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("test.db");
        let reader = Connection::open(&path).unwrap();
        let (_writer, mut passes) = with_backlog(&path, &reader);
        assert!(!passes.pass().unwrap(), "the read may end before the writer's checkpoint");
        reader.execute_batch("COMMIT").unwrap();
        assert!(passes.pass().unwrap());
    }

    #[test]
    fn writer_takes_a_large_remainder_only_if_the_thread_falls_behind() {
        for (written_meanwhile, hands_over) in [(50, false), (200, true)] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("test.db");
            let (_writer, mut passes) = with_backlog(&path, &Connection::open(&path).unwrap());
            passes.pages.fetch_add(written_meanwhile, Relaxed);
            assert_eq!(passes.pass().unwrap(), hands_over, "{written_meanwhile} pages");
        }
    }
}
