//! The table `records`, which holds the rows of all small synced tables (`chat_state::records`).

use rusqlite::{Connection, params};
use wire::v2::request::Block;

use super::rows::{Prepared as _, sql, u64_at};

/// A row of a small synced table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Name of the table.
    pub table: String,
    /// Key of the row.
    pub key: u64,
    /// Value of the row; 0 for a tombstone.
    pub value: u64,
}

/// The value of a record, or 0 if there is none.
pub(crate) fn value(connection: &Connection, owner: u64, name: &str, key: u64) -> rusqlite::Result<u64> {
    let query = "SELECT value FROM records WHERE owner = ?1 AND name = ?2 AND key = ?3";
    Ok(connection.find_one(query, params![sql(owner), name, sql(key)], |row| u64_at(row, 0))?.unwrap_or(0))
}

/// See [`chat_state::state::Lookup::record_change`].
pub(crate) fn change(connection: &Connection, owner: u64, name: &str, key: u64) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT changed FROM records WHERE owner = ?1 AND name = ?2 AND key = ?3 AND value <> 0";
    connection.find_one(query, params![sql(owner), name, sql(key)], |row| u64_at(row, 0))
}

/// See [`chat_state::state::Rows::blockers`].
pub(crate) fn blockers(connection: &Connection, user: u64) -> rusqlite::Result<Vec<u64>> {
    let query = format!(
        "SELECT owner FROM records INDEXED BY records_blocks WHERE name = '{}' AND key = ?1 AND value <> 0 ORDER BY owner",
        Block::TABLE
    );
    connection.find_all(&query, [sql(user)], |row| u64_at(row, 0))
}

/// Number of a user's records in one table, without tombstones.
pub(crate) fn count(connection: &Connection, owner: u64, name: &str) -> rusqlite::Result<u64> {
    connection
        .count("SELECT count(*) FROM records WHERE owner = ?1 AND name = ?2 AND value <> 0", params![sql(owner), name])
}

pub(crate) fn set(
    connection: &Connection,
    (owner, name, key): (u64, &str, u64),
    value: u64,
    changed: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT OR REPLACE INTO records (owner, name, key, value, changed) VALUES (?1, ?2, ?3, ?4, ?5)",
        params![sql(owner), name, sql(key), sql(value), sql(changed)],
    )
}

/// Deletes all records of a user, including the tombstones.
pub(crate) fn delete_all(connection: &Connection, owner: u64) -> rusqlite::Result<()> {
    connection.write("DELETE FROM records WHERE owner = ?1", [sql(owner)])
}

/// The first `count` records of a user that have changed after change number `above`, each with its change number.
pub(crate) fn changed(
    connection: &Connection,
    owner: u64,
    above: u64,
    count: i64,
) -> rusqlite::Result<Vec<(u64, Record)>> {
    connection.find_all(
        "SELECT changed, name, key, value FROM records INDEXED BY records_by_change
         WHERE owner = ?1 AND changed > ?2 ORDER BY changed LIMIT ?3",
        params![sql(owner), sql(above), count],
        |row| Ok((u64_at(row, 0)?, Record { table: row.get(1)?, key: u64_at(row, 2)?, value: u64_at(row, 3)? })),
    )
}
