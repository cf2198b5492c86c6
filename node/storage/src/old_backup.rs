//! Conversion of a backup that a pre-release build has made, from commit de20b69f on.
//!
//! Its rows are copied by column name into a new database, so the result has exactly the baseline schema.

use std::fs::File;
use std::ops::Range;
use std::path::Path;

use rusqlite::Connection;
use wire::replication::encode;

use super::schema::{self, BASELINE_VERSION, OpenError};
use super::tables::rows::Prepared as _;

/// The formats that can be converted. Commit de20b69f writes the first.
pub(super) const FORMATS: Range<u32> = 20..BASELINE_VERSION;

/// What the copied rows lack.
const UPDATES: &str = "
    UPDATE progress SET cluster_version = 1;
UPDATE users SET creator = by FROM webhooks WHERE webhooks.user = users.id;
    INSERT INTO attachments (file, conversation, number) SELECT id, conversation, number FROM old.files WHERE conversation;
    UPDATE main.files SET sent = id IN (SELECT file FROM attachments);
    INSERT INTO details (conversation, number, replies)
        SELECT conversation, reply_to, count(*) FROM old.details JOIN messages USING (conversation)
        WHERE messages.number = reply_to AND deleted = 0 AND sender <> 0 GROUP BY 1, 2
        ON CONFLICT DO UPDATE SET replies = excluded.replies;
    -- The text of a webhook counts towards the quota of its creator.
    INSERT INTO stored_text (user, bytes) SELECT by, sum(bytes) FROM webhooks JOIN stored_text USING (user) GROUP BY by
        ON CONFLICT (user) DO UPDATE SET bytes = bytes + excluded.bytes;
    INSERT OR REPLACE INTO stored_text (user, bytes, payer) SELECT user, 0, by FROM webhooks;
";

/// Whether the state in the backup at `path` must be converted before it can be opened.
pub fn is_old(path: &Path) -> bool {
    schema::version_in_header(path).is_some_and(|format| FORMATS.contains(&format))
}

/// Writes the state of the verified `backup` to the new file `state`, durably.
///
/// # Errors
/// [`OpenError`] if the backup cannot be read, or `state` cannot be written. It must not be used then.
pub fn convert(backup: &Path, state: &Path) -> Result<(), OpenError> {
    let io = |source| OpenError::Io { path: state.to_owned(), source };
    schema::make_private(state).map_err(io)?;
    // An interrupted restore may have left the file.
    let file = File::create(state).map_err(io)?;
    copy(backup, state).map_err(|error| OpenError::from_sqlite(state, error))?;
    file.sync_all().map_err(io)
}

fn copy(backup: &Path, state: &Path) -> rusqlite::Result<()> {
    let mut connection = Connection::open(state)?;
    connection.pragma_update(None, "page_size", schema::PAGE_BYTES)?;
    // The file is discarded after a failure, so it needs no journal.
    connection.execute_batch("PRAGMA journal_mode = OFF; PRAGMA foreign_keys = OFF")?;
    schema::migrate(&mut connection, &schema::MIGRATIONS[..1])?;
    connection.execute("ATTACH ?1 AS old", [schema::uri(backup, "immutable=1")])?;
    let transaction = connection.transaction()?;
    let names = |query: &str| transaction.find_all(query, [], |row| row.get::<_, String>(0));
    // SQLite's own table of AUTOINCREMENT counters comes first, so that inserts find their rows in it.
    for table in names("SELECT name FROM main.sqlite_schema WHERE type = 'table' ORDER BY name != 'sqlite_sequence'")? {
        let [new, old] =
            ["main", "old"].map(|schema| format!("SELECT name FROM pragma_table_info('{table}', '{schema}')"));
        let columns = names(&format!("{new} INTERSECT {old}"))?.join(", ");
        if !columns.is_empty() {
            transaction
                .execute(&format!("INSERT INTO main.{table} ({columns}) SELECT {columns} FROM old.{table}"), [])?;
        }
    }
    transaction.execute_batch(UPDATES)?;
    if let Some(record) = transaction.find_one("SELECT value FROM old.web", [], |row| row.get(0))?.and_then(web_ca) {
        transaction.execute("INSERT INTO cluster_records (id, revision, value) VALUES (0, 1, ?1)", [record])?;
    }
    transaction.commit()
}

/// Takes the web CA out of the former record for browsers, as a cluster record. The members write their URLs again.
pub fn web_ca(old: Vec<u8>) -> Option<Vec<u8>> {
    // These have the layout of the server's types: an IPv4 or IPv6 network, constraints, and three certificates.
    type Network = Result<[u8; 5], [u8; 17]>;
    type Public = (Vec<String>, Vec<Network>, [Vec<u8>; 3]);
    let (public, sealed): (Public, ([u8; 16], Vec<u8>)) = postcard::from_bytes::<(u8, Option<_>)>(&old).ok()?.1?;
    Some(encode(&(encode(&public), Some(sealed))))
}

#[cfg(test)]
mod tests {
    use wire::replication::command::Outcome;

    use super::*;
    use crate::tables::rows::postcard_at;

    #[test]
    fn conversion_keeps_every_row() {
        // Described in `tests/tests/storage/pre_release.rs`.
        let backup = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/old/de20b69f.backup"));
        let state = tempfile::NamedTempFile::new().unwrap();
        convert(backup, state.path()).unwrap();
        assert!(is_old(backup) && !is_old(state.path()));
        let connection = Connection::open(&state).unwrap();
        connection.execute("ATTACH ?1 AS old", [schema::uri(backup, "immutable=1")]).unwrap();
        let names = |query: &str| connection.find_all(query, [], |row| row.get::<_, String>(0)).unwrap();
        for table in
            names("SELECT name FROM old.sqlite_schema WHERE type = 'table' AND name NOT IN ('progress', 'web')")
        {
            let columns = names(&format!("SELECT name FROM pragma_table_info('{table}', 'old')")).join(", ");
            let join = if table == "files" { "LEFT JOIN attachments ON file = id" } else { "" };
            let missing = format!("SELECT {columns} FROM old.{table} EXCEPT SELECT {columns} FROM main.{table} {join}");
            assert!(!connection.prepare(&missing).unwrap().exists([]).unwrap(), "{table}");
        }
        assert_eq!(names("SELECT name FROM users JOIN stored_text ON id = payer"), ["ann"]);

        // A device may retry a write from before the backup, and is answered from these bytes.
        let query = "SELECT outcomes FROM kept_runs JOIN devices ON device = id WHERE user = 1 ORDER BY first_seq";
        let runs: Vec<Vec<Outcome>> = connection.find_all(query, [], |row| postcard_at(row, 0)).unwrap();
        assert!(matches!(
            runs.concat()[..],
            [_, Outcome::Sent { number: 2, .. }, Outcome::Deleted { count: 1 }, Outcome::Posted { .. }, ..]
        ));
    }
}
