//! The tables `imports` and `import_keys`.

use chat_state::admin::{ImportKey, ImportProgress};
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, sql, u64_at};

const COLUMNS: &str = "first_user, people, first_conversation, conversations, had_accounts, items, position";

pub(crate) fn progress(connection: &Connection, digest: &[u8; 32]) -> rusqlite::Result<Option<ImportProgress>> {
    connection.find_one(&format!("SELECT {COLUMNS} FROM imports WHERE digest = ?1"), [digest], |row| {
        Ok(ImportProgress {
            first_user: u64_at(row, 0)?,
            people: u64_at(row, 1)?,
            first_conversation: u64_at(row, 2)?,
            conversations: u64_at(row, 3)?,
            had_accounts: row.get(4)?,
            items: u64_at(row, 5)?,
            position: u64_at(row, 6)?,
        })
    })
}

pub(crate) fn set_progress(connection: &Connection, digest: &[u8; 32], new: ImportProgress) -> rusqlite::Result<()> {
    let ImportProgress { first_user, people, first_conversation, conversations, had_accounts, items, position } = new;
    connection.write(
        &format!("INSERT OR REPLACE INTO imports (digest, {COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"),
        params![
            digest,
            sql(first_user),
            sql(people),
            sql(first_conversation),
            sql(conversations),
            had_accounts,
            sql(items),
            sql(position)
        ],
    )
}

/// The columns `kind`, `conversation` and `key`.
fn columns(key: ImportKey) -> [u64; 3] {
    match key {
        ImportKey::Message { conversation, key } => [0, conversation, key],
        ImportKey::Tombstone { conversation, key } => [1, conversation, key],
        ImportKey::Person(key) => [2, 0, key],
        ImportKey::Room(key) => [3, 0, key],
        ImportKey::UserAlias(user) => [4, 0, user],
        ImportKey::Activated(user) => [5, 0, user],
        ImportKey::ConversationAlias(id) => [6, id, 0],
        ImportKey::Published(id) => [7, id, 0],
        ImportKey::AppendedAfter(id) => [8, id, 0],
        ImportKey::AppendedUpto(id) => [9, id, 0],
        ImportKey::LacksPicture(user) => [10, 0, user],
        ImportKey::Reaction { conversation, key } => [11, conversation, key],
    }
}

pub(crate) fn key(connection: &Connection, key: ImportKey) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT value FROM import_keys WHERE kind = ?1 AND conversation = ?2 AND key = ?3";
    connection.find_one(query, columns(key).map(sql), |row| u64_at(row, 0))
}

pub(crate) fn set_key(connection: &Connection, key: ImportKey, value: u64) -> rusqlite::Result<()> {
    let [kind, conversation, key] = columns(key);
    connection
        .write("INSERT OR REPLACE INTO import_keys VALUES (?, ?, ?, ?)", [kind, conversation, key, value].map(sql))
}
