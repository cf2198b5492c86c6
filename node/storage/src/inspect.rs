//! Read-only queries over a whole state database, for backups. They use their own connection,
//! and may scan a whole table.

use std::path::{Path, PathBuf};

use chat_state::file::File;
use chat_state::state::KnownCa;
use rusqlite::{Connection, OptionalExtension as _};
use serde::{Deserialize, Serialize};

use super::machine::progress::Progress;
use super::machine::state_snapshot;
use super::schema::{self, OpenError};
use super::tables::{files, roster};

/// Identifies a message across histories. After a restore or a rollback, its id may belong to a message of another time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageStamp {
    /// Id of the message's row. The row stays when the message is deleted, but not when its room is.
    pub id: i64,
    /// Time of the message, in milliseconds since 1970, UTC.
    pub time_ms: i64,
}

/// A state database that is open for reading. Every method fails with [`OpenError`] if it is unreadable or damaged.
#[derive(Debug)]
pub struct Inspector {
    connection: Connection,
    path: PathBuf,
}

impl Inspector {
    /// Opens `state.db`, whose node may be running.
    pub fn of_state(path: &Path) -> Result<Inspector, OpenError> {
        Ok(Inspector { connection: schema::open_reader(path)?, path: path.to_owned() })
    }

    /// Opens an immutable backup or snapshot. This takes no locks and writes nothing, so it works on read-only media
    /// and on network file systems without locking.
    pub fn of_snapshot(path: &Path) -> Result<Inspector, OpenError> {
        let connection = schema::open_reader_as(path, Path::new(&schema::uri(path, "immutable=1")))?;
        Ok(Inspector { connection, path: path.to_owned() })
    }

    /// Last applied entry, members and state hash.
    pub fn progress(&self) -> Result<Progress, OpenError> {
        state_snapshot::read_progress(&self.path, &self.connection)
    }

    /// Checks every page, and returns the progress.
    pub fn check(&self) -> Result<Progress, OpenError> {
        state_snapshot::check_open(&self.path, &self.connection)
    }

    /// Number of messages that are not deleted.
    pub fn messages(&self) -> Result<u64, OpenError> {
        let count = self.connection.query_row("SELECT count(*) FROM messages WHERE deleted = 0", [], |row| row.get(0));
        self.result(count.map(i64::unsigned_abs))
    }

    /// The message that was stored last, deleted or not.
    pub fn last_message(&self) -> Result<Option<MessageStamp>, OpenError> {
        let query = "SELECT id, time_ms FROM messages ORDER BY id DESC LIMIT 1";
        let found =
            self.connection.query_row(query, [], |row| Ok(MessageStamp { id: row.get(0)?, time_ms: row.get(1)? }));
        self.result(found.optional())
    }

    /// Whether this message was ever stored here. The messages of a deleted room leave no rows, so a missing one counts
    /// if its id is of this history, and a room was deleted after it.
    pub fn has_message(&self, stamp: MessageStamp) -> Result<bool, OpenError> {
        let query = "SELECT time_ms FROM messages WHERE id = ?1";
        let stored = self.connection.query_row(query, [stamp.id], |row| row.get::<_, i64>(0)).optional();
        if let Some(time_ms) = self.result(stored)? {
            return Ok(time_ms == stamp.time_ms);
        }
        let query = "SELECT EXISTS (SELECT 1 FROM rooms WHERE state = 2 AND changed > ?1)
                     AND NOT EXISTS (SELECT 1 FROM skipped_numbers WHERE after < ?1 AND next > ?1)";
        self.result(self.connection.query_row(query, [stamp.id], |row| row.get(0)))
    }

    /// All stored or sent files, by ascending id.
    pub fn files(&self) -> Result<Vec<File>, OpenError> {
        self.result(files::stored(&self.connection))
    }

    /// The CAs recorded in the log, oldest first. Empty before the first CA rotation.
    pub fn known_cas(&self) -> Result<Vec<KnownCa>, OpenError> {
        self.result(roster::known_cas(&self.connection))
    }

    fn result<T>(&self, result: rusqlite::Result<T>) -> Result<T, OpenError> {
        result.map_err(|error| OpenError::from_sqlite(&self.path, error))
    }
}
