//! Deduplication state of writers: their positions and cached outcomes, buffered during a transaction. So a device with
//! five hundred writes in one entry costs one row for its position, and one for its outcomes.

use std::collections::BTreeMap;

use chat_state::state::{KeptRun, Position};
use rusqlite::{Connection, params};
use wire::replication::command::{Outcome, Writer};

use super::rows::{self, Prepared as _, sql, u64_at};
use node_base::tunables::tunables;

/// Number of commands after which outcomes that nobody may need any more are deleted.
const PRUNE_EVERY: u64 = 64;

/// Writers that have written recently.
#[derive(Debug, Default)]
pub(crate) struct Writers {
    /// Those with a new position in this transaction.
    moved: BTreeMap<u64, Moved>,
    /// Positions that earlier transactions have written.
    stored: BTreeMap<u64, Position>,
}

/// Position of a writer, and its buffered outcomes, which belong to `count` sequence numbers from `first` on.
#[derive(Debug)]
struct Moved {
    position: Position,
    first: u64,
    count: u32,
    /// Outcomes in postcard, one after the other.
    outcomes: Vec<u8>,
}

/// Outcomes to keep, as a change carries them: a postcard list for `count` numbers from `first` on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeptOutcomes<'a> {
    pub(crate) first: u64,
    pub(crate) count: u32,
    pub(crate) outcomes: &'a [u8],
}

impl Writers {
    pub(crate) fn position(&self, connection: &Connection, device: u64) -> rusqlite::Result<Option<Position>> {
        match self.moved.get(&device).map(|moved| &moved.position).or_else(|| self.stored.get(&device)) {
            Some(&cached) => Ok(Some(cached)),
            None => position(connection, device),
        }
    }

    /// Number of cached positions, between transactions.
    pub(crate) fn rows(&self) -> usize {
        self.stored.len()
    }

    pub(crate) fn kept_run(&self, connection: &Connection, device: u64, seq: u64) -> rusqlite::Result<Option<KeptRun>> {
        if let Some(moved) = self.moved.get(&device)
            && moved.count > 0
            && seq >= moved.first
        {
            return moved.kept_run().map(Some);
        }
        connection.find_one(
            "SELECT first_seq, outcomes FROM kept_runs WHERE device = ?1 AND first_seq <= ?2
             ORDER BY first_seq DESC LIMIT 1",
            params![sql(device), sql(seq)],
            |row| Ok(KeptRun { first_seq: u64_at(row, 0)?, outcomes: rows::postcard_at(row, 1)? }),
        )
    }

    /// Advances a writer to `last_seq` of its epoch, and buffers the outcomes in `kept`.
    pub(crate) fn moved(
        &mut self,
        connection: &Connection,
        writer: Writer,
        last_seq: u64,
        kept: KeptOutcomes<'_>,
    ) -> rusqlite::Result<()> {
        let position = Position { epoch: writer.epoch, last_seq };
        if self.position(connection, writer.device)?.is_some_and(|was| was.epoch != writer.epoch) {
            self.forget(connection, writer.device)?;
        }
        let moved = self.moved.entry(writer.device).or_insert_with(|| Moved::to(position));
        moved.position = position;
        if kept.count == 0 {
            return Ok(());
        }
        // Numbers have no gaps, so new outcomes continue the gathered ones.
        if moved.count as usize >= tunables().outcomes_kept {
            moved.write_row(connection, writer.device)?;
        }
        if moved.count == 0 {
            moved.first = kept.first;
        }
        let (_, outcomes) = postcard::take_from_bytes::<u64>(kept.outcomes).unwrap_or_default();
        moved.outcomes.extend_from_slice(outcomes);
        moved.count += kept.count;
        Ok(())
    }

    /// Removes a device that never writes again.
    pub(crate) fn drop(&mut self, connection: &Connection, device: u64) -> rusqlite::Result<()> {
        self.forget(connection, device)?;
        self.stored.remove(&device);
        connection.write("DELETE FROM writers WHERE device = ?1", [sql(device)])
    }

    /// Forgets all outcomes of a writer, including the gathered ones.
    fn forget(&mut self, connection: &Connection, device: u64) -> rusqlite::Result<()> {
        self.moved.remove(&device);
        connection.write("DELETE FROM kept_runs WHERE device = ?1", [sql(device)])
    }

    /// Writes the gathered positions and outcomes.
    pub(crate) fn flush(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        for (device, mut moved) in std::mem::take(&mut self.moved) {
            self.stored.insert(device, moved.position);
            let Position { epoch, last_seq } = moved.position;
            connection.write(
                "INSERT INTO writers (device, epoch, last_seq) VALUES (?1, ?2, ?3)
                 ON CONFLICT (device) DO UPDATE SET epoch = ?2, last_seq = ?3",
                params![sql(device), sql(epoch), sql(last_seq)],
            )?;
            let first = if moved.count == 0 { last_seq } else { moved.first };
            moved.write_row(connection, device)?;
            // Rows are deleted some time after their last number, many at once, because the oldest are on other pages
            // than the new one.
            if first.saturating_sub(1) / PRUNE_EVERY == last_seq / PRUNE_EVERY {
                continue;
            }
            let forgotten = sql(last_seq.saturating_sub(tunables().outcomes_kept as u64));
            connection.write(
                "DELETE FROM kept_runs WHERE device = ?1 AND first_seq <= ?2 AND first_seq + count - 1 <= ?2",
                params![sql(device), forgotten],
            )?;
        }
        Ok(())
    }
}

impl Moved {
    fn to(position: Position) -> Moved {
        Moved { position, first: 0, count: 0, outcomes: Vec::new() }
    }

    /// The gathered outcomes as a postcard list.
    fn list(&self) -> Vec<u8> {
        let mut list = postcard::to_vec(&u64::from(self.count)).expect("a number always encodes");
        list.extend_from_slice(&self.outcomes);
        list
    }

    fn kept_run(&self) -> rusqlite::Result<KeptRun> {
        let outcomes: Vec<Outcome> = postcard::from_bytes(&self.list()).map_err(|error| rows::damaged(0, error))?;
        Ok(KeptRun { first_seq: self.first, outcomes })
    }

    fn write_row(&mut self, connection: &Connection, device: u64) -> rusqlite::Result<()> {
        if self.count > 0 {
            connection.write(
                "INSERT INTO kept_runs (device, first_seq, count, outcomes) VALUES (?1, ?2, ?3, ?4)",
                params![sql(device), sql(self.first), self.count, self.list()],
            )?;
            self.count = 0;
            self.outcomes.clear();
        }
        Ok(())
    }
}

/// Position of a writer, or `None` if it never wrote.
pub(crate) fn position(connection: &Connection, device: u64) -> rusqlite::Result<Option<Position>> {
    connection.find_one("SELECT epoch, last_seq FROM writers WHERE device = ?1", [sql(device)], |row| {
        Ok(Position { epoch: u64_at(row, 0)?, last_seq: u64_at(row, 1)? })
    })
}
