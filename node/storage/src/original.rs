//! Reads a database of the original system, for `node import --from original`.
//!
//! Its table `messages` holds user names in INTEGER columns, so SQLite has stored a name such as `007` as the number 7.
//! A *key* here is a name in that stored form.

use std::path::Path;

use rusqlite::{Connection, OpenFlags, Row};

use crate::tables::rows::Prepared as _;

/// Bytes of a value that are read. It is several times the longest message, so that the import can tell that it cuts one.
const VALUE_BYTES_MAX: usize = 4 * wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Longest default value of a column, in characters of SQL. Those of the original have one.
const DEFAULT_CHARS_MAX: u32 = 64;

/// Reason why a file cannot be read as a database of the original.
#[derive(Debug, thiserror::Error)]
pub enum OriginalError {
    /// SQLite has refused the file or a query.
    #[error("it is damaged, or not a database of the original system: {0}")]
    Sqlite(String),
    /// A table is missing.
    #[error("it is not a database of the original system: it has no table {0}")]
    NoTable(&'static str),
    /// A table has a generated column or a long default value.
    #[error("it is not a database of the original system: its table {0} has computed values")]
    Computed(&'static str),
}

impl From<rusqlite::Error> for OriginalError {
    fn from(error: rusqlite::Error) -> OriginalError {
        OriginalError::Sqlite(error.to_string())
    }
}

/// A row of `users`.
pub struct User {
    /// User name.
    pub name: String,
    /// Key of the name.
    pub key: String,
    /// Nickname.
    pub nickname: String,
    /// What the client sent as its password, normally a SHA-256 in hexadecimal form.
    pub password: String,
    /// View limit. The original stores any value; this is empty if there is none.
    pub view_limit: String,
}

/// A row of `messages`.
pub struct Message {
    /// Id of the row.
    pub id: i64,
    /// Keys of the sender and the receiver.
    pub people: [String; 2],
    /// Text, or the beginning of a very long one. Bytes that are not UTF-8 are replaced.
    pub text: String,
    /// Local time of the server, in ISO 8601 without a zone.
    pub timestamp: String,
    /// Whether the receiver has read it.
    pub is_read: bool,
}

/// A database of the original, open for reading. Every method fails with [`OriginalError`].
#[derive(Debug)]
pub struct OriginalDb(Connection);

impl OriginalDb {
    /// Opens the file, and checks all its pages.
    pub fn open(path: &Path) -> Result<OriginalDb, OriginalError> {
        let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        // Sorting must not leave message texts in temporary files.
        connection.execute_batch("PRAGMA trusted_schema = OFF; PRAGMA temp_store = MEMORY; BEGIN")?;
        for table in ["users", "userconfig", "messages"] {
            // A view could yield rows without end.
            if connection.count("SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = ?1", [table])? == 0
            {
                return Err(OriginalError::NoTable(table));
            }
            // Such values take no space in the file, so a small one could fill the memory.
            let computed = "SELECT count(*) FROM pragma_table_xinfo(?1) WHERE hidden OR length(dflt_value) > ?2";
            if connection.count(computed, (table, DEFAULT_CHARS_MAX))? > 0 {
                return Err(OriginalError::Computed(table));
            }
        }
        let finding: String = connection.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
        if finding != "ok" {
            return Err(OriginalError::Sqlite(finding));
        }
        connection.execute_batch(
            "CREATE TEMP TABLE name_keys (id INTEGER PRIMARY KEY, key INTEGER);
             INSERT INTO name_keys SELECT id, username FROM users",
        )?;
        Ok(OriginalDb(connection))
    }

    /// All accounts, oldest first.
    pub fn users(&self) -> Result<Vec<User>, OriginalError> {
        let query = "SELECT CAST(username AS BLOB), CAST(key AS BLOB), CAST(nickname AS BLOB), CAST(password AS BLOB),
                            (SELECT CAST(msg_view_limit AS BLOB) FROM userconfig WHERE username = users.username)
                     FROM users JOIN name_keys USING (id) ORDER BY id";
        Ok(self.0.find_all(query, [], |row| {
            let name = text_at(row, 0)?;
            let key = text_at(row, 1)?;
            let nickname = text_at(row, 2)?;
            Ok(User { name, key, nickname, password: text_at(row, 3)?, view_limit: text_at(row, 4)? })
        })?)
    }

    /// Passes all messages to `visit`, in the order of their timestamps, until it fails.
    pub fn messages<E: From<OriginalError>>(&self, mut visit: impl FnMut(Message) -> Result<(), E>) -> Result<(), E> {
        // The text is cut here already, or the sorter would hold a second copy of it.
        let query = &format!(
            "SELECT id, CAST(sender_id AS BLOB), CAST(receiver_id AS BLOB),
                 substr(CAST(content AS BLOB), 1, {VALUE_BYTES_MAX}), CAST(timestamp AS BLOB), read IS TRUE
             FROM messages ORDER BY timestamp, id"
        );
        let read = |row: &Row<'_>| {
            let people = [text_at(row, 1)?, text_at(row, 2)?];
            let text = text_at(row, 3)?;
            let timestamp = text_at(row, 4)?;
            Ok(Message { id: row.get(0)?, people, text, timestamp, is_read: row.get(5)? })
        };
        let mut statement = self.0.prepare(query).map_err(OriginalError::from)?;
        let mut messages = statement.query_map([], read).map_err(OriginalError::from)?;
        messages.try_for_each(|message| visit(message.map_err(OriginalError::from)?))
    }
}

/// Reads a column that was cast to a blob, because any column may hold any type. NULL is the empty text.
fn text_at(row: &Row<'_>, column: usize) -> rusqlite::Result<String> {
    let bytes = row.get_ref(column)?.as_blob_or_null()?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&bytes[..bytes.len().min(VALUE_BYTES_MAX)]).into_owned())
}
