//! The file `search.db`. It holds tokens and message ids, and no text.

use std::fs;
use std::ops::ControlFlow;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::{Connection, ErrorCode, OpenFlags, params};
use wire::search::{Query, fold, tokens};

use crate::query::{QueryError, StateReader};
use crate::schema::{cache_statements, no_mutex};
use crate::tables::rows::{Prepared as _, sql, u64_at};

/// Version of the schema and the tokens. A file with another one is rebuilt, and so is one of another Unicode version.
const VERSION: u32 = 3 << 16 | (char::UNICODE_VERSION.0 as u32) << 8 | char::UNICODE_VERSION.1 as u32;

/// Without positions (`detail=none`) the index is a third of the size. Candidates are compared with their texts anyway.
const SCHEMA: &str = "
    CREATE VIRTUAL TABLE messages USING fts5(tokens, content='', contentless_delete=1, detail=none, tokenize=ascii);
    CREATE TABLE progress (message INTEGER NOT NULL, time_ms INTEGER NOT NULL, edit INTEGER NOT NULL, has_garbage INTEGER NOT NULL);
    INSERT INTO progress VALUES (0, 0, 0, 0);";

/// Tokens of a query that are looked up. Further ones would cost more than the candidates that they rule out.
const QUERY_TOKENS_MAX: usize = 12;

/// How far the index has followed the state.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Progress {
    /// Id and time of the last message that was read. They also identify the history of the state.
    pub(super) message: u64,
    pub(super) time_ms: u64,
    /// Change number up to which edits were read.
    pub(super) edit: u64,
    /// Whether the file still holds tokens of replaced or removed messages.
    pub(super) has_garbage: bool,
}

impl Progress {
    /// Whether the state has this history, and still has the last message that was read.
    pub(super) fn is_valid(self, state: &StateReader) -> Result<bool, QueryError> {
        let query = "SELECT count(*) FROM messages WHERE id = ?1 AND time_ms = ?2";
        Ok(state.count(query, [self.message, self.time_ms].map(sql))? == 1 && self.edit <= state.last_change()?)
    }
}

/// An open index. It is opened for each use, so that an idle node holds no memory for it.
pub(super) struct Index {
    pub(super) connection: Connection,
    pub(super) progress: Progress,
    path: PathBuf,
}

/// Path of the index that belongs to a state.
pub(super) fn path(state: &StateReader) -> PathBuf {
    Path::new(state.connection().path().unwrap_or_default()).with_file_name("search.db")
}

impl Index {
    fn connect(path: &Path) -> rusqlite::Result<Connection> {
        let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | no_mutex())?;
        connection.busy_timeout(Duration::from_secs(1))?;
        connection.execute_batch(
            "PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -512;",
        )?;
        cache_statements(&connection)?;
        Ok(connection)
    }

    /// Opens the index of a state. `None` if there is none, or if it is unreadable, of another version or history.
    pub(super) fn open_if_valid(state: &StateReader) -> Result<Option<Index>, QueryError> {
        let path = path(state);
        let open = || {
            let connection = Index::connect(&path)?;
            let query =
                "SELECT message, time_ms, edit, has_garbage FROM progress, pragma_user_version WHERE user_version = ?1";
            let progress = connection.query_row(query, [VERSION], |row| {
                Ok(Progress {
                    message: u64_at(row, 0)?,
                    time_ms: u64_at(row, 1)?,
                    edit: u64_at(row, 2)?,
                    has_garbage: row.get(3)?,
                })
            })?;
            Ok(Index { connection, progress, path: path.clone() })
        };
        let Ok(index) = open().inspect_err(|error| discard_if_damaged(&path, error)) else { return Ok(None) };
        Ok(index.progress.is_valid(state)?.then_some(index))
    }

    /// Replaces the file with an empty index.
    pub(super) fn create(state: &StateReader) -> Result<Index, Box<dyn std::error::Error>> {
        let path = path(state);
        discard(&path);
        fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        let connection = Index::connect(&path)?;
        connection.execute_batch(&format!(
            "PRAGMA journal_mode = WAL; BEGIN; {SCHEMA} PRAGMA user_version = {VERSION}; COMMIT;"
        ))?;
        // Every message is read after this moment, and so has all earlier edits.
        Ok(Index { connection, progress: Progress { edit: state.last_change()?, ..Progress::default() }, path })
    }

    /// Adds a message, or replaces its tokens.
    pub(super) fn insert(&self, id: u64, conversation: u64, sender: u64, text: &str) -> rusqlite::Result<()> {
        // These two are longer than any token of a text.
        let mut all = format!("conv{conversation} user{sender}");
        tokens(&fold(text)).for_each(|token| all.extend([" ", token]));
        self.connection.write("INSERT OR REPLACE INTO messages (rowid, tokens) VALUES (?1, ?2)", params![sql(id), all])
    }

    pub(super) fn save_progress(&self) -> rusqlite::Result<()> {
        let Progress { message, time_ms, edit, has_garbage } = self.progress;
        let statement = "UPDATE progress SET message = ?1, time_ms = ?2, edit = ?3, has_garbage = ?4";
        self.connection.write(statement, [message, time_ms, edit, has_garbage.into()].map(sql))
    }

    /// Calls `visit` with each id below `before` that passes a [`filter`], in descending order.
    ///
    /// The index is read only as far as `visit` continues. That matters, because the time grows with the number of messages
    /// that are passed over, whoever may see them.
    ///
    /// # Errors
    /// Those of `visit`.
    pub(super) fn visit_candidates(
        &self,
        filter: &str,
        before: u64,
        mut visit: impl FnMut(u64) -> Result<ControlFlow<()>, QueryError>,
    ) -> Result<Stop, QueryError> {
        let query = "SELECT rowid FROM messages WHERE messages MATCH ?1 AND rowid < ?2 ORDER BY rowid DESC";
        let mut read = || {
            let mut statement = self.connection.prepare_cached(query)?;
            for id in statement.query_map(params![filter, sql(before)], |row| u64_at(row, 0))? {
                match visit(id?) {
                    Ok(ControlFlow::Continue(())) => {}
                    ended => return Ok(ended.map(|_| Stop::Break)),
                }
            }
            Ok(Ok(Stop::Exhausted))
        };
        read().unwrap_or_else(|error| {
            discard_if_damaged(&self.path, &error);
            Ok(Stop::Unreadable)
        })
    }
}

/// Why [`Index::visit_candidates`] has returned.
pub(super) enum Stop {
    /// `visit` has returned [`ControlFlow::Break`]. There may be further candidates.
    Break,
    /// There are no further candidates.
    Exhausted,
    /// The index cannot be read.
    Unreadable,
}

/// The FTS5 query that every hit matches; empty if it would rule out nothing. Without `conversations` it selects all.
pub(super) fn filter(query: &Query, sender: Option<u64>, conversations: &[u64]) -> String {
    let mut tokens: Vec<&str> = query.tokens().collect();
    tokens.sort_unstable();
    tokens.dedup();
    // A token has no quote, and in quotes nothing else is syntax.
    let mut parts: Vec<_> = tokens.iter().take(QUERY_TOKENS_MAX).map(|token| format!("\"{token}\"")).collect();
    parts.extend(sender.map(|sender| format!("user{sender}")));
    let any: Vec<_> = conversations.iter().map(|id| format!("conv{id}")).collect();
    parts.extend((!any.is_empty()).then(|| format!("({})", any.join(" OR "))));
    parts.join(" AND ")
}

/// Deletes the file, which the indexer then rebuilds.
pub(super) fn discard(path: &Path) {
    for extension in ["db", "db-wal", "db-shm"] {
        // A file that stays is found invalid again.
        let _ = fs::remove_file(path.with_extension(extension));
    }
}

fn discard_if_damaged(path: &Path, error: &rusqlite::Error) {
    use ErrorCode::{DatabaseCorrupt, NotADatabase, SystemIoFailure};
    if matches!(error.sqlite_error_code(), Some(DatabaseCorrupt | NotADatabase | SystemIoFailure)) {
        tracing::warn!(%error, "search.db is damaged, and will be rebuilt");
        discard(path);
    }
}
