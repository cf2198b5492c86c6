//! Reads a database of the original system, for `node import --from original`.
//!
//! Its table `messages` holds user names in INTEGER columns, so SQLite has stored a name such as `007` as the number 7.
//! A *key* here is a name in that stored form.

use std::path::Path;

use rusqlite::{Connection, OpenFlags, Row};

use crate::tables::rows::Prepared as _;

/// Reason why a file cannot be read as a database of the original.
#[derive(Debug, thiserror::Error)]
pub enum OriginalError {
    /// SQLite has refused the file or a query.
    #[error("it is damaged, or not a database of the original system: {0}")]
    Sqlite(String),
    /// A table is missing.
    #[error("it is not a database of the original system: it has no table {0}")]
    NoTable(&'static str),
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
    /// Text. Bytes that are not UTF-8 are replaced.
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
        let finding: String = connection.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
        if finding != "ok" {
            return Err(OriginalError::Sqlite(finding));
        }
        for table in ["users", "userconfig", "messages"] {
            // A view could yield rows without end.
            if connection.count("SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = ?1", [table])? == 0
            {
                return Err(OriginalError::NoTable(table));
            }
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
        let query = "SELECT id, CAST(sender_id AS BLOB), CAST(receiver_id AS BLOB), CAST(content AS BLOB),
                            CAST(timestamp AS BLOB), read IS TRUE
                     FROM messages ORDER BY timestamp, id";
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
    Ok(String::from_utf8_lossy(row.get_ref(column)?.as_blob_or_null()?.unwrap_or_default()).into_owned())
}
