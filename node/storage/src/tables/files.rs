//! The table `files`. [`chat_state::state::Rows`] describes the lookups.

use std::ops::RangeInclusive;

use chat_state::file::{Attachment, File, Stage};
use rusqlite::{Connection, Params, Row, params};
use wire::limits::FILE_QUOTA_BYTES_MIN;

use super::rows::{Prepared as _, capped, sql, u64_at};

/// The files that an SQL `condition` selects.
pub(crate) fn select(connection: &Connection, condition: &str, params: impl Params) -> rusqlite::Result<Vec<File>> {
    let query = format!("SELECT id, owner, size, sha256, stored, conversation, number FROM files WHERE {condition}");
    connection.find_all(&query, params, file_at)
}

fn file_at(row: &Row<'_>) -> rusqlite::Result<File> {
    let stage = match (row.get(4)?, u64_at(row, 5)?) {
        (false, _) => Stage::Open,
        (true, 0) => Stage::Stored,
        (true, conversation) => Stage::Sent { conversation, number: u64_at(row, 6)? },
    };
    Ok(File { id: u64_at(row, 0)?, owner: u64_at(row, 1)?, size: u64_at(row, 2)?, sha256: row.get(3)?, stage })
}

pub(crate) fn file(connection: &Connection, id: u64) -> rusqlite::Result<Option<File>> {
    Ok(select(connection, "id = ?1", [sql(id)])?.pop())
}

pub(crate) fn upload(connection: &Connection, owner: u64, key: u64) -> rusqlite::Result<Option<File>> {
    Ok(select(connection, "owner = ?1 AND key = ?2", [owner, key].map(sql))?.pop())
}

pub(crate) fn unsent(connection: &Connection, owner: u64) -> rusqlite::Result<Vec<File>> {
    // The plus sign selects `files_by_message`, because few files are unsent.
    select(connection, "conversation = 0 AND number = 0 AND +owner = ?1 ORDER BY id", [sql(owner)])
}

pub(crate) fn abandoned(connection: &Connection, before_ms: u64, count_max: u32) -> rusqlite::Result<Vec<File>> {
    let condition = "conversation = 0 AND number = 0 AND begun_ms < ?1 ORDER BY id LIMIT ?2";
    select(connection, condition, params![capped(before_ms), count_max])
}

pub(crate) fn bytes_of(connection: &Connection, owner: u64) -> rusqlite::Result<u64> {
    // Unlike `sum`, `total` cannot overflow, which would stop every replica.
    let query = "SELECT CAST(total(max(size, ?2)) AS INTEGER) FROM files WHERE owner = ?1";
    connection.count(query, [owner, FILE_QUOTA_BYTES_MIN].map(sql))
}

/// Ties the files of `attachments` to their message.
pub(crate) fn attach(
    connection: &Connection,
    (conversation, number): (u64, u64),
    attachments: &[Attachment],
) -> rusqlite::Result<()> {
    let statement = "UPDATE files SET conversation = ?2, number = ?3 WHERE id = ?1";
    let mut blobs = attachments.iter().flat_map(Attachment::blobs);
    blobs.try_for_each(|blob| connection.write(statement, [blob.file, conversation, number].map(sql)))
}

/// Removes the files of messages, and returns their ids.
pub(crate) fn remove(
    connection: &Connection,
    conversation: u64,
    numbers: &RangeInclusive<u64>,
) -> rusqlite::Result<Vec<u64>> {
    let statement = "DELETE FROM files WHERE conversation = ?1 AND number BETWEEN ?2 AND ?3 RETURNING id";
    connection.find_all(statement, [conversation, *numbers.start(), *numbers.end()].map(sql), |row| u64_at(row, 0))
}
