//! Import of a backup that a pre-release build has made. Only restore and the verification of backups use it.
//!
//! The state is copied row by row into a new database, so the result has exactly the baseline schema and page size.

use std::fs::File;
use std::path::Path;

use rusqlite::{Connection, params};
use wire::names::{Keys, search_key};

use super::schema::{self, BASELINE_VERSION, OpenError};
use super::tables::rows::Prepared as _;

/// The only format that can be imported: the last one before the baseline, which commit 63a25c1 writes.
pub(super) const IMPORTED_VERSION: u32 = BASELINE_VERSION - 1;

/// Whether the state in the backup at `path` must be imported before it can be opened.
pub fn is_needed(path: &Path) -> bool {
    schema::version_in_header(path) == Some(IMPORTED_VERSION)
}

/// Lets a read-only connection to a state that [`is_needed`] read `progress` as it will be after the import. So a
/// backup can be verified without space for a copy.
pub(super) fn preview(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch("CREATE TEMP VIEW progress AS SELECT *, 1 AS cluster_version FROM main.progress")
}

/// Writes the state of the verified `backup` to the new file `state`, durably.
///
/// # Errors
/// [`OpenError`] if the backup cannot be read, or `state` cannot be written. It must not be used then.
pub fn import(backup: &Path, state: &Path) -> Result<(), OpenError> {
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
    transaction.execute_batch(include_str!("schema/import.sql"))?;
    add_name_keys(&transaction)?;
    transaction.commit()
}

/// Computes the keys of names that were stored while a voter did not support keys yet.
fn add_name_keys(connection: &Connection) -> rusqlite::Result<()> {
    let query = "SELECT id, name, nickname FROM main.users WHERE fold IS NULL OR nickname_search IS NULL";
    let users: Vec<(i64, String, String)> =
        connection.find_all(query, [], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
    for (id, name, nickname) in users {
        let keys = Keys::of(&name);
        connection.write(
            "UPDATE main.users SET fold = ?2, skeleton = ?3, search = ?4, nickname_search = ?5 WHERE id = ?1",
            params![id, keys.fold, keys.skeleton, keys.search, search_key(&nickname)],
        )?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use tempfile::TempDir;
    use wire::names::Pattern;
    use wire::replication::command::{Outcome, Refusal};

    use super::*;
    use crate::inspect::Inspector;
    use crate::machine::state::StateDb;
    use crate::query::StateReader;
    use crate::query::people::Search;
    use crate::query::sync::SyncFrom;
    use crate::tables::rows::postcard_at;

    /// Described in `tests/tests/storage/pre_release.rs`. Its last change has number 12.
    const BACKUP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/old/63a25c1.backup");

    /// Imports the backup after `statements` have changed it.
    fn imported(statements: &str) -> (TempDir, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let (backup, state) = (directory.path().join("backup"), directory.path().join("state.db"));
        std::fs::write(&backup, std::fs::read(BACKUP).unwrap()).unwrap();
        Connection::open(&backup).unwrap().execute_batch(statements).unwrap();
        assert!(is_needed(&backup));
        import(&backup, &state).unwrap();
        assert!(!is_needed(&state));
        (directory, state)
    }

    #[test]
    fn import_keeps_every_row_and_resets_the_cluster_version() {
        let (_directory, state) = imported("");
        let previewed = Inspector::of_snapshot(Path::new(BACKUP)).unwrap().check().unwrap();
        assert_eq!(Inspector::of_snapshot(&state).unwrap().check().unwrap(), previewed);
        assert_eq!(previewed.cluster_version, 1);

        let connection = Connection::open(&state).unwrap();
        connection.execute("ATTACH ?1 AS old", [schema::uri(Path::new(BACKUP), "immutable=1")]).unwrap();
        let tables = "SELECT name FROM old.sqlite_schema WHERE type = 'table' AND name != 'progress'";
        for table in connection.find_all(tables, [], |row| row.get::<_, String>(0)).unwrap() {
            let query = format!("SELECT name FROM pragma_table_info('{table}', 'old')");
            let columns = connection.find_all(&query, [], |row| row.get::<_, String>(0)).unwrap().join(", ");
            let missing = format!("SELECT {columns} FROM old.{table} EXCEPT SELECT {columns} FROM main.{table}");
            assert!(!connection.prepare(&missing).unwrap().exists([]).unwrap(), "{table}");
        }
    }

    /// A device may retry a write from before the backup, and is answered from these bytes.
    #[test]
    fn imported_outcomes_keep_their_meaning() {
        let (_directory, state) = imported("");
        let query = "SELECT outcomes FROM kept_runs WHERE device = (SELECT id FROM devices WHERE user = 1)
                     ORDER BY first_seq";
        let connection = Connection::open(state).unwrap();
        let runs: Vec<Vec<Outcome>> = connection.find_all(query, [], |row| postcard_at(row, 0)).unwrap();
        let sent = |number, id| Outcome::Sent { conversation: 1, number, id };
        let expected = [sent(1, 3), sent(2, 4), Outcome::Deleted { count: 1 }, Outcome::Refused(Refusal::NotYours)];
        assert_eq!(runs.concat(), expected);
    }

    #[test]
    fn import_adds_missing_name_keys() {
        let (_directory, state) = imported(
            "UPDATE users SET fold = NULL, skeleton = NULL, search = NULL WHERE name = 'Zoë';
             UPDATE users SET nickname_search = NULL WHERE name = 'bob';",
        );
        let _writer = StateDb::open(&state).unwrap();
        let reader = StateReader::open(&state).unwrap();
        assert_eq!(reader.found("ZOË").unwrap(), Some((3, "Zoë".into())));
        let (people, total) = reader.search(&Search::new(Pattern::parse("muller"), 0, 9)).unwrap();
        assert_eq!((people[0].user, total), (2, 1));
    }

    #[test]
    fn import_numbers_an_empty_conversation_after_a_gap() {
        let (_directory, state) = imported(
            "INSERT INTO conversations VALUES (3, 'ann_ann', 1, 1, 0, 0, 0);
             INSERT INTO members (conversation, user, read_mark) VALUES (3, 1, 0);
             UPDATE progress SET next_conversation = 4;",
        );
        let _writer = StateDb::open(&state).unwrap();
        let reader = StateReader::open(&state).unwrap();
        let sync = |cursor| reader.sync(1, &SyncFrom::cursor(cursor, 9), 100, false).unwrap();
        let chunk = sync(12);
        assert_eq!(chunk.conversations.iter().map(|summary| summary.conversation).collect::<Vec<_>>(), [3]);
        assert!(!chunk.resync && !sync(chunk.next.cursor).resync);
        assert!(sync(13).resync, "only a lost history has this number");
    }
}
