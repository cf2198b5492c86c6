//! Checkpoints, which keep a write-ahead log short without delaying its writer.
//!
//! A second thread moves the log into the database while commits go on, so it never reaches the end by itself. When it
//! has moved nearly everything, the writer moves the small rest between two transactions.
//!
//! Then SQLite starts over at the beginning of the file, and the file keeps its length. From then on a flush changes no
//! metadata of the file system, and reads search few pages.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use rusqlite::Connection;

use super::disk_trouble::Alarm;
use super::make_way;
use super::state_copy::passive_checkpoint;
use crate::limits::CHECKPOINT_NICE;
use crate::scale::scale;

/// The writer's side of the checkpoints.
#[derive(Debug)]
pub(super) struct Checkpoints {
    /// Pages in the write-ahead log after the last commit.
    pages: Arc<AtomicU32>,
    /// Number of pages at which a checkpoint begins.
    enough: u32,
    /// Whether the other thread has just moved nearly everything.
    moved: Arc<AtomicBool>,
    move_it: SyncSender<()>,
}

impl Checkpoints {
    /// Counts the pages that `writer` commits, and starts a thread called `name` for the checkpoints.
    ///
    /// The thread uses `mover`, another connection to the same database, and ends with this handle. It reports a
    /// failure of `database` to `alarm`.
    ///
    /// # Errors
    /// The error of the system when the thread cannot be started, or that of SQLite.
    pub(super) fn start(
        name: &str,
        database: &'static str,
        writer: &mut Connection,
        mover: Connection,
        alarm: Alarm,
    ) -> io::Result<Self> {
        let page_bytes = writer.pragma_query_value(None, "page_size", |row| row.get::<_, u32>(0));
        let enough = scale().checkpoint_bytes / page_bytes.map_err(io::Error::other)?;
        let pages = Arc::new(AtomicU32::new(0));
        let seen = pages.clone();
        writer
            .wal_hook(Some(move |_: &mut rusqlite::hooks::Wal, pages| {
                seen.store(u32::try_from(pages).unwrap_or(0), Relaxed);
                Ok(())
            }))
            .map_err(io::Error::other)?;
        let (move_it, orders) = sync_channel(1);
        let moved = Arc::new(AtomicBool::new(false));
        let done = moved.clone();
        let on_failure = move |error: &rusqlite::Error| alarm.raise(&format!("cannot write {database}"), error);
        std::thread::Builder::new().name(name.into()).spawn(move || run(&mover, &orders, &done, on_failure))?;
        Ok(Self { pages, enough, moved, move_it })
    }

    /// Begins or completes a checkpoint if one is due. The writer must call this between two transactions.
    ///
    /// # Errors
    /// The error of SQLite when the rest cannot be moved.
    pub(super) fn tend(&self, writer: &Connection) -> rusqlite::Result<()> {
        if self.moved.swap(false, AcqRel) {
            passive_checkpoint(writer)?;
        } else if self.pages.load(Relaxed) >= self.enough {
            // A full channel means that the thread is at work. A closed one means that it has failed, and has raised
            // the alarm.
            let _ = self.move_it.try_send(());
        }
        Ok(())
    }

    /// Pages in the write-ahead log after the last commit.
    #[cfg(test)]
    pub(super) fn pages(&self) -> u32 {
        self.pages.load(Relaxed)
    }
}

fn run(mover: &Connection, orders: &Receiver<()>, moved: &AtomicBool, on_failure: impl Fn(&rusqlite::Error)) {
    make_way(CHECKPOINT_NICE);
    while orders.recv().is_ok() {
        if moved.load(Acquire) {
            // This order arrived while the last checkpoint was under way. The writer has yet to move the rest.
            continue;
        }
        match passive_checkpoint(mover) {
            Ok(_) => moved.store(true, Release),
            Err(error) => return on_failure(&error),
        }
    }
}
