//! The tables `files` and `attachments`. [`chat_state::state::Rows`] describes the lookups.

use chat_state::file::{Attachment, File, Stage};
use rusqlite::{Connection, Params, Row, params};
use wire::limits::FILE_QUOTA_BYTES_MIN;

use super::rows::{Prepared as _, capped, sql, u64_at};

/// The files that an SQL `condition` selects.
pub(crate) fn select(connection: &Connection, condition: &str, params: impl Params) -> rusqlite::Result<Vec<File>> {
    let query = format!("SELECT id, owner, size, sha256, stored, sent FROM files WHERE {condition}");
    connection.find_all(&query, params, file_at)
}

/// The files that a majority of the voters has stored, by ascending id. Each has [`Stage::Stored`], even if it was
/// sent.
pub(crate) fn stored(connection: &Connection) -> rusqlite::Result<Vec<File>> {
    connection.find_all("SELECT id, owner, size, sha256, 1, 0 FROM files WHERE stored ORDER BY id", [], file_at)
}

fn file_at(row: &Row<'_>) -> rusqlite::Result<File> {
    let stage = match (row.get(4)?, row.get(5)?) {
        (false, _) => Stage::Open,
        (true, false) => Stage::Stored,
        (true, true) => Stage::Sent,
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
    // The plus sign selects `files_unsent`, because few files are unsent.
    select(connection, "NOT sent AND +owner = ?1 ORDER BY id", [sql(owner)])
}

pub(crate) fn abandoned(connection: &Connection, before_ms: u64, count_max: u32) -> rusqlite::Result<Vec<File>> {
    let condition = "NOT sent AND begun_ms < ?1 ORDER BY id LIMIT ?2";
    select(connection, condition, params![capped(before_ms), count_max])
}

pub(crate) fn bytes_of(connection: &Connection, owner: u64) -> rusqlite::Result<u64> {
    // Unlike `sum`, `total` cannot overflow, which would stop every replica.
    let query = "SELECT CAST(total(max(size, ?2)) AS INTEGER) FROM (
                     SELECT size FROM files WHERE owner = ?1 UNION ALL
                     SELECT size FROM files WHERE owner <> ?1 AND id IN (SELECT file FROM attachments WHERE forwarder = ?1))";
    connection.count(query, [owner, FILE_QUOTA_BYTES_MIN].map(sql))
}

/// Ties the files of `attachments` to a message of `sender`, or else to a report.
pub(crate) fn attach<'a>(
    connection: &Connection,
    [conversation, number, report, sender]: [u64; 4],
    attachments: impl IntoIterator<Item = &'a Attachment>,
) -> rusqlite::Result<()> {
    // An operator may have given a file up, which its message still names.
    let statement =
        "INSERT OR IGNORE INTO attachments SELECT id, ?2, ?3, ?4, nullif(?5, owner) FROM files WHERE id = ?1";
    attachments.into_iter().flat_map(Attachment::blobs).try_for_each(|blob| {
        connection.write(statement, [blob.file, conversation, number, report, sender].map(sql))?;
        connection.write("UPDATE files SET sent = 1 WHERE id = ?1", [sql(blob.file)])
    })
}

/// Removes the attachments that an SQL `condition` selects. Deletes the files that have no other, and returns their ids.
/// A file that only the messages of others have now passes to one of them.
pub(crate) fn detach(connection: &Connection, condition: &str, params: impl Params) -> rusqlite::Result<Vec<u64>> {
    let statement = format!("DELETE FROM attachments WHERE {condition} RETURNING file");
    let mut deleted = Vec::new();
    for file in connection.find_all(&statement, params, |row| u64_at(row, 0))? {
        let unused =
            "DELETE FROM files WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM attachments WHERE file = ?1) RETURNING id";
        deleted.extend(connection.find_all(unused, [sql(file)], |row| u64_at(row, 0))?);
        // Otherwise a forward would hold on to the quota of the uploader, who cannot delete it.
        connection.write(
            "UPDATE files SET owner = sender, key = files.id
             FROM (SELECT sender FROM attachments JOIN messages USING (conversation, number) WHERE file = ?1 AND deleted = 0
                   ORDER BY sender <> (SELECT owner FROM files WHERE id = ?1), conversation, number LIMIT 1)
             WHERE files.id = ?1 AND owner <> sender",
            [sql(file)],
        )?;
    }
    Ok(deleted)
}
