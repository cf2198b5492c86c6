//! Background WAL checkpoints, which keep the write-ahead log short without blocking its writer.
//!
//! A second thread copies the WAL into the database while commits continue, so it never catches up completely. Once it
//! has copied nearly everything, the writer checkpoints the remainder between two transactions.
//!
//! SQLite then restarts the WAL at the beginning of the file, which keeps its length. From then on an fsync changes no
//! file system metadata, and reads search few pages.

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
    /// Whether the checkpoint thread has just finished a pass.
    moved: Arc<AtomicBool>,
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
        let moved = Arc::new(AtomicBool::new(false));
        let done = moved.clone();
        let on_failure = move |error: &rusqlite::Error| fault_latch.raise(&format!("cannot write {database}"), error);
        std::thread::Builder::new()
            .name(name.into())
            .spawn(move || run(&checkpointer, &triggers, &done, on_failure))?;
        Ok(Self { pages, threshold_pages, moved, trigger })
    }

    /// Begins or completes a checkpoint if one is due. The writer must call this between two transactions.
    ///
    /// # Errors
    /// The SQLite error if the remainder cannot be checkpointed.
    pub(crate) fn checkpoint_if_due(&self, writer: &Connection) -> rusqlite::Result<()> {
        if self.moved.swap(false, AcqRel) {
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

fn run(checkpointer: &Connection, triggers: &Receiver<()>, moved: &AtomicBool, on_failure: impl Fn(&rusqlite::Error)) {
    lower_thread_priority(CHECKPOINT_NICE);
    while triggers.recv().is_ok() {
        if moved.load(Acquire) {
            // This trigger arrived during the last checkpoint. The writer has yet to checkpoint the remainder.
            continue;
        }
        match passive_checkpoint(checkpointer) {
            Ok(_) => moved.store(true, Release),
            Err(error) => return on_failure(&error),
        }
    }
}
