//! Schema of `state.db`: its application id, its version, and its migrations.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};

use super::fault::{DAMAGED, Damage, is_invalid_value, is_schema_mismatch};
use super::sqlite::pages::Pages;

/// Size of `state.db` up to which its whole structure is checked at each start, which takes a tenth of a second.
const STATE_CHECK_BYTES_MAX: u64 = 64 << 20;

/// Identity of the file (`PRAGMA application_id`): "Smra".
const APPLICATION_ID: i32 = 0x536d_7261;

/// Format version (`PRAGMA user_version`) of the baseline schema. Lower ones belong to pre-release builds. The numbers
/// continue theirs, so that such a build refuses a newer file instead of treating it as damaged.
pub(super) const BASELINE_VERSION: u32 = 27;

/// The baseline schema, followed by one migration per later format version. Only the last step may change, and only
/// until its release.
pub(super) const MIGRATIONS: &[&str] =
    &[include_str!("schema.sql"), include_str!("schema_0_2.sql"), include_str!("schema_0_3.sql")];

/// Newest format that this build knows.
pub(super) const VERSION: u32 = BASELINE_VERSION + MIGRATIONS.len() as u32 - 1;

/// Bytes in a page of a new database.
///
/// A transaction writes every changed page to the write-ahead log in full. A single message changes six pages, by some
/// 20 bytes each. Small pages cut the bytes to write, checksum and fsync to a quarter.
pub(super) const PAGE_BYTES: u32 = 1024;

/// Cache of the writing connection in KiB: a batch of a megabyte with its index pages.
const WRITER_CACHE_KIB: u32 = 4096;

/// Cache of a reading connection in KiB. The operating system caches the file once for all of them.
const READER_CACHE_KIB: u32 = 1024;

/// Bytes to which the write-ahead log shrinks when it starts over.
const WAL_BYTES_KEPT: u32 = 16 << 20;

/// Reasons that a state database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The file does not exist, or may not be read or written.
    #[error("cannot open {path}")]
    Io {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// SQLite cannot use the file.
    #[error("cannot open the state database {path}")]
    Sqlite {
        /// Path of the file.
        path: PathBuf,
        /// Error of SQLite.
        source: rusqlite::Error,
    },
    /// The content of the file is damaged.
    #[error("the state database {path} is damaged: {detail}; {DAMAGED}")]
    Damaged {
        /// Path of the file.
        path: PathBuf,
        /// Fault that was found.
        detail: String,
    },
    /// The file is a database of another program.
    #[error("{path} is not a Samira state database; {DAMAGED}")]
    Foreign {
        /// Path of the file.
        path: PathBuf,
    },
    /// The state has a cluster version that this release does not support.
    #[error(
        "{path} requires cluster version {found}, but this release supports only up to {known}: start this server with the \
         release that the others run. Its data is complete; nothing has to be removed"
    )]
    ClusterVersion {
        /// Path of the file.
        path: PathBuf,
        /// Cluster version of the state.
        found: u16,
        /// Highest cluster version that this process supports.
        known: u16,
    },
    /// A build from before release 0.1.0 wrote the file.
    #[error(
        "{path} was written by a pre-release build (format {found}), and this release cannot read it. Nothing was \
         changed. Use the build that wrote it"
    )]
    PreRelease {
        /// Path of the file.
        path: PathBuf,
        /// Format version of the file.
        found: u32,
    },
    /// A newer release wrote the file.
    #[error("{path} has format {found}, this release knows up to {VERSION}: start it with a newer release")]
    Newer {
        /// Path of the file.
        path: PathBuf,
        /// Format version of the file.
        found: u32,
    },
}

impl OpenError {
    /// What is wrong with the content of the file, without advice. `None` if the error is not about its content.
    pub fn damage(&self) -> Option<Damage> {
        match self {
            OpenError::Damaged { path, detail } => Some(Damage::new(path, detail)),
            OpenError::Foreign { path } => Some(Damage::new(path, "it is not a Samira state database")),
            OpenError::Io { .. }
            | OpenError::Sqlite { .. }
            | OpenError::ClusterVersion { .. }
            | OpenError::PreRelease { .. }
            | OpenError::Newer { .. } => None,
        }
    }

    /// Converts an error of SQLite about `path`. Damage has a variant of its own.
    pub(super) fn from_sqlite(path: &Path, source: rusqlite::Error) -> OpenError {
        let path = path.to_owned();
        if is_invalid_value(&source) || is_schema_mismatch(&source) {
            return OpenError::Damaged { path, detail: source.to_string() };
        }
        match source.sqlite_error_code() {
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => {
                OpenError::Damaged { path, detail: source.to_string() }
            }
            _ => OpenError::Sqlite { path, source },
        }
    }
}

/// Opens `path` for the one connection that writes. Creates the file if necessary, and upgrades it to [`VERSION`].
///
/// # Errors
/// [`OpenError`] if the file is damaged, newer or foreign, or cannot be accessed.
pub(super) fn open_writer(path: &Path) -> Result<Connection, OpenError> {
    let io = |source| OpenError::Io { path: path.to_owned(), source };
    make_private(path).map_err(io)?;
    let mut connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | no_mutex())
        .map_err(|error| OpenError::from_sqlite(path, error))?;
    prepare_writer(path, &mut connection)?;
    // The directory entry of the write-ahead log must survive a loss of power, like the content that is synced later.
    sync_directory(path).map_err(io)?;
    Ok(connection)
}

/// Applies the settings and migrations of a writing connection.
pub(super) fn prepare_writer(path: &Path, connection: &mut Connection) -> Result<(), OpenError> {
    let sqlite = |error| OpenError::from_sqlite(path, error);
    check_version(path, connection)?;
    // Checkpoints are made explicitly. Inside a commit they would delay the slowest requests.
    //
    // On macOS a plain fsync leaves data in the drive's cache. Elsewhere `fullfsync` has no effect.
    //
    // Foreign keys only document the tables. The rules never break them, and a check would double the lookups.
    connection
        .execute_batch(&format!(
            "PRAGMA page_size = {PAGE_BYTES};
             PRAGMA journal_mode = WAL;
             PRAGMA synchronous = NORMAL;
             PRAGMA fullfsync = 1;
             PRAGMA checkpoint_fullfsync = 1;
             PRAGMA wal_autocheckpoint = 0;
             PRAGMA journal_size_limit = {WAL_BYTES_KEPT};
             PRAGMA foreign_keys = OFF;
             PRAGMA secure_delete = ON;
             PRAGMA temp_store = MEMORY;
             PRAGMA mmap_size = 0;
             PRAGMA cache_size = -{WRITER_CACHE_KIB};"
        ))
        .map_err(sqlite)?;
    // No checkpoint on close either, because the last fsync may have failed. The next start-up checkpoints everything.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(sqlite)?;
    cache_statements(connection).map_err(sqlite)?;
    migrate(connection, MIGRATIONS).map_err(sqlite)
}

/// Opens `path` for reading beside the writer.
///
/// # Errors
/// [`OpenError`] if the file is damaged, newer or foreign, or cannot be accessed.
pub(super) fn open_reader(path: &Path) -> Result<Connection, OpenError> {
    open_reader_as(path, path)
}

/// As [`open_reader`], but SQLite opens the file under `name`, which may be a [`uri`]. Errors show `path`.
pub(super) fn open_reader_as(path: &Path, name: &Path) -> Result<Connection, OpenError> {
    let sqlite = |error| OpenError::from_sqlite(path, error);
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI | no_mutex();
    let connection = Connection::open_with_flags(name, flags).map_err(sqlite)?;
    connection
        .execute_batch(&format!(
            "PRAGMA temp_store = MEMORY;
             PRAGMA mmap_size = 0;
             PRAGMA cache_size = -{READER_CACHE_KIB};"
        ))
        .map_err(sqlite)?;
    cache_statements(&connection).map_err(sqlite)?;
    check_version(path, &connection)?;
    Ok(connection)
}

/// Keeps statements compiled. Without the query planner stability guarantee, SQLite compiles one with `LIMIT ?` again
/// whenever that is bound (<https://sqlite.org/queryplanner-ng.html#qpstab>).
pub(crate) fn cache_statements(connection: &Connection) -> rusqlite::Result<()> {
    connection.set_prepared_statement_cache_capacity(128);
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true).map(drop)
}

/// SQLite's URI for a file, with a parameter such as `nolock=1` (<https://sqlite.org/uri.html>).
pub(super) fn uri(path: &Path, parameter: &str) -> String {
    let bytes = path.as_os_str().as_encoded_bytes().iter();
    let escaped: Vec<String> = bytes.map(|byte| format!("%{byte:02X}")).collect();
    format!("file:{}?{parameter}", escaped.concat())
}

/// Flag for connections without a lock. Each of them stays on one thread at a time.
pub(super) fn no_mutex() -> OpenFlags {
    OpenFlags::SQLITE_OPEN_NO_MUTEX
}

/// Returns the version of a file, and refuses one that this build cannot read. An empty file has version 0.
pub(super) fn check_version(path: &Path, connection: &Connection) -> Result<u32, OpenError> {
    let sqlite = |error| OpenError::from_sqlite(path, error);
    let pragma = |name: &str| connection.pragma_query_value(None, name, |row| row.get::<_, i32>(0)).map_err(sqlite);
    let application = pragma("application_id")?;
    let version = pragma("user_version")?;
    let tables: i64 =
        connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0)).map_err(sqlite)?;
    if application != APPLICATION_ID && (application != 0 || tables != 0) {
        return Err(OpenError::Foreign { path: path.to_owned() });
    }
    match u32::try_from(version) {
        Ok(found @ 1..BASELINE_VERSION) => Err(OpenError::PreRelease { path: path.to_owned(), found }),
        Ok(version) if version <= VERSION => Ok(version),
        Ok(found) => Err(OpenError::Newer { path: path.to_owned(), found }),
        Err(_) => Err(OpenError::Damaged { path: path.to_owned(), detail: format!("its format version is {version}") }),
    }
}

/// Format version in the header of a state database (<https://sqlite.org/fileformat.html#the_database_header>), or
/// `None` for any other or unreadable file. It ignores the write-ahead log, and so may lag behind a migration.
///
/// SQLite is not involved, because even a reader writes files beside the database. The calling process must not have
/// the database open: closing the file would drop its locks.
fn version_in_header(path: &Path) -> Option<u32> {
    let file = File::open(path).ok()?;
    let field = |offset| {
        let mut bytes = [0; 4];
        file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
    };
    field(60).map(u32::from_be_bytes).filter(|_| field(68) == Some(APPLICATION_ID.to_be_bytes()))
}

/// Refuses the `state.db` or the unencrypted backup of a pre-release build or a newer release, without writing anything.
/// Call this before the data directory is opened, which already changes files, and never while this process has the
/// database open.
///
/// # Errors
/// [`OpenError::PreRelease`] or [`OpenError::Newer`]. Any other problem is left to the code that opens the database.
pub fn refuse_unknown_format(path: &Path) -> Result<(), OpenError> {
    match version_in_header(path) {
        Some(found @ 1..BASELINE_VERSION) => Err(OpenError::PreRelease { path: path.to_owned(), found }),
        Some(found) if found > VERSION => Err(OpenError::Newer { path: path.to_owned(), found }),
        _ => Ok(()),
    }
}

/// Checks the structure of a database that is small enough to be read at every start. Damage in a larger one is found
/// when a query reads it.
pub(super) fn check_structure(path: &Path, connection: &Connection) -> Result<(), OpenError> {
    if std::fs::metadata(path).is_ok_and(|file| file.len() > STATE_CHECK_BYTES_MAX) {
        return Ok(());
    }
    quick_check(path, connection)
}

/// Reads the whole state database at `path`, and returns the first fault in its structure. A server may be using it.
/// `None` also if the check could not run.
pub fn find_damage(path: &Path) -> Option<Damage> {
    match open_reader(path).and_then(|connection| quick_check(path, &connection)) {
        Err(OpenError::Damaged { detail, .. }) => Some(Damage::new(path, detail)),
        Ok(()) | Err(_) => None,
    }
}

fn quick_check(path: &Path, connection: &Connection) -> Result<(), OpenError> {
    let report: String = connection
        .query_row("PRAGMA quick_check(1)", [], |row| row.get(0))
        .map_err(|error| OpenError::from_sqlite(path, error))?;
    if report == "ok" {
        return Ok(());
    }
    // The text has several lines, and the first only names the database.
    Err(OpenError::Damaged { path: path.to_owned(), detail: report.lines().last().unwrap_or_default().to_owned() })
}

/// Vacuums a database if more than half of it is free, as it is after mass deletion.
///
/// Incremental vacuum would need an index of all pages, which slows every write a little
/// (`docs/adr/0020-crash-safe-snapshot-install.md`).
pub(super) fn vacuum_if_mostly_free(path: &Path, connection: &Connection) {
    let Some(pages) = Pages::within(connection).filter(|pages| pages.are_mostly_free()) else { return };
    let written = vacuum(path, connection).and_then(|()| super::sqlite::wal::reset(connection));
    match written {
        Ok(()) => tracing::info!(bytes = pages.free_bytes(), "vacuumed state.db"),
        // The vacuum may run out of space or time, and nothing depends on it.
        Err(error) => tracing::warn!(%error, "cannot vacuum state.db"),
    }
}

/// Runs `VACUUM` with its temporary file next to the database, because a small machine has too little memory for it,
/// and perhaps no free space elsewhere.
fn vacuum(path: &Path, connection: &Connection) -> rusqlite::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("")).to_string_lossy();
    connection.pragma_update(None, "temp_store", "FILE")?;
    connection.pragma_update(None, "temp_store_directory", &*directory)?;
    let written = connection.execute_batch("VACUUM");
    connection.pragma_update(None, "temp_store_directory", "")?;
    connection.pragma_update(None, "temp_store", "MEMORY")?;
    written
}

/// Applies all pending `steps` atomically. The first step is the baseline.
pub(super) fn migrate(connection: &mut Connection, steps: &[&str]) -> rusqlite::Result<()> {
    let transaction = connection.transaction_with_behavior(rusqlite::TransactionBehavior::Immediate)?;
    let stored: u32 = transaction.pragma_query_value(None, "user_version", |row| row.get(0))?;
    for (version, step) in (BASELINE_VERSION..).zip(steps).filter(|(version, _)| *version > stored) {
        transaction.execute_batch(step)?;
        transaction.pragma_update(None, "application_id", APPLICATION_ID)?;
        transaction.pragma_update(None, "user_version", version)?;
    }
    transaction.commit()
}

/// Creates an empty file that only its owner may read, unless the file exists. SQLite gives the files beside it the
/// same mode. The database holds password hashes.
pub(super) fn make_private(path: &Path) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path).map(drop)
}

/// Makes the directory entries beside `path` durable.
pub(super) fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(directory_of(path))?.sync_all()
}

pub(super) fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|directory| *directory != Path::new("")).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn statement_with_a_limit_is_compiled_once() {
        let connection = Connection::open_in_memory().unwrap();
        let recompilations = || {
            let mut statement = connection.prepare("SELECT name FROM sqlite_schema LIMIT ?1").unwrap();
            assert_eq!([1, 2].map(|limit| statement.exists([limit]).unwrap()), [false; 2]);
            statement.get_status(rusqlite::StatementStatus::RePrepare)
        };
        assert_eq!(recompilations(), 2);
        cache_statements(&connection).unwrap();
        assert_eq!(recompilations(), 0);
    }

    #[test]
    fn vacuum_uses_a_temporary_file_next_to_the_database() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("o'state.db");
        let connection = Connection::open(&path).unwrap();
        connection
            .execute_batch("CREATE TABLE t (text); INSERT INTO t VALUES (zeroblob(1 << 20)); DELETE FROM t")
            .unwrap();
        vacuum(&path, &connection).unwrap();
        assert!(std::fs::metadata(&path).unwrap().len() < 1 << 20);
        let place = |connection: &Connection| -> String {
            connection.pragma_query_value(None, "temp_store_directory", |row| row.get(0)).unwrap_or_default()
        };
        assert_eq!(place(&connection), "");
        // SQLite may be built without this setting, and would ignore it.
        connection.pragma_update(None, "temp_store_directory", directory.path().to_str()).unwrap();
        assert_eq!(place(&connection), directory.path().to_str().unwrap());
        connection.pragma_update(None, "temp_store_directory", "").unwrap();
    }

    #[test]
    fn a_new_file_has_the_newest_version_and_is_private() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let connection = open_writer(&path).unwrap();
        assert_eq!(check_version(&path, &connection).unwrap(), VERSION);
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            for entry in std::fs::read_dir(directory.path()).unwrap() {
                let entry = entry.unwrap();
                assert_eq!(entry.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{:?}", entry.path());
            }
        }
    }

    #[test]
    fn migration_resumes_from_the_stored_version() {
        let mut connection = Connection::open_in_memory().unwrap();
        migrate(&mut connection, MIGRATIONS).unwrap();
        connection.execute_batch("INSERT INTO writers VALUES (7, 1, 3)").unwrap();
        let mut steps = MIGRATIONS.to_vec();
        steps.push("ALTER TABLE writers ADD COLUMN note TEXT NOT NULL DEFAULT 'old'");
        migrate(&mut connection, &steps).unwrap();
        migrate(&mut connection, &steps).unwrap();
        let note: String =
            connection.query_row("SELECT note FROM writers WHERE device = 7", [], |row| row.get(0)).unwrap();
        assert_eq!(note, "old");
        let version: u32 = connection.pragma_query_value(None, "user_version", |row| row.get(0)).unwrap();
        assert_eq!(version, VERSION + 1);
    }

    #[test]
    fn failed_migration_is_rolled_back() {
        let mut connection = Connection::open_in_memory().unwrap();
        migrate(&mut connection, MIGRATIONS).unwrap();
        let steps = [MIGRATIONS, &["CREATE TABLE fresh (x); SELECT nonsense"]].concat();
        migrate(&mut connection, &steps).unwrap_err();
        let version: u32 = connection.pragma_query_value(None, "user_version", |row| row.get(0)).unwrap();
        assert_eq!(version, VERSION);
        let fresh: u32 = connection
            .query_row("SELECT count(*) FROM sqlite_schema WHERE name = 'fresh'", [], |row| row.get(0))
            .unwrap();
        assert_eq!(fresh, 0);
    }

    #[test]
    fn foreign_pre_release_newer_and_damaged_files_are_told_apart() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);

        Connection::open(path("foreign")).unwrap().execute_batch("CREATE TABLE t (x)").unwrap();
        assert_matches!(open_writer(&path("foreign")), Err(OpenError::Foreign { .. }));

        drop(open_writer(&path("older")).unwrap());
        Connection::open(path("older")).unwrap().pragma_update(None, "user_version", 13).unwrap();
        assert_matches!(open_writer(&path("older")), Err(OpenError::PreRelease { found: 13, .. }));
        assert_matches!(open_reader(&path("older")), Err(OpenError::PreRelease { found: 13, .. }));

        drop(open_writer(&path("newer")).unwrap());
        Connection::open(path("newer")).unwrap().pragma_update(None, "user_version", VERSION + 1).unwrap();
        assert_matches!(open_writer(&path("newer")), Err(OpenError::Newer { found, .. }) if found == VERSION + 1);

        std::fs::write(path("damaged"), vec![0x5a; 8192]).unwrap();
        assert_matches!(open_writer(&path("damaged")), Err(OpenError::Damaged { .. }));

        assert_matches!(open_reader(&path("missing")), Err(OpenError::Sqlite { .. }));
    }
}
