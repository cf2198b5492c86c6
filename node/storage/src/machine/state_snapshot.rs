//! Durable checkpoints of `state.db`, and the creation, verification and installation of snapshots.
//!
//! At `synchronous=NORMAL` a commit is written but not fsynced. A checkpoint fsyncs the write-ahead log, copies its
//! pages into the database, and fsyncs the database. But a `PASSIVE` checkpoint stops, without any fsync, at the first
//! page whose old version a reader still needs.
//!
//! So [`checkpoint`] checks how far SQLite got, and fsyncs the write-ahead log itself if necessary. Everything in that
//! log then survives a power loss, whether it was copied or not.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, OpenFlags};

use super::progress::Progress;
use crate::free_space::{DataDisk, DiskFull, NoSpace};
use crate::schema::{self, OpenError};
use crate::sqlite::wal::{passive_checkpoint, wal_path};
use node_base::env::Clock;

/// Time that an operation on its own connection waits for the apply thread's lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a throttled snapshot is written before it sleeps.
const THROTTLE_SLICE: Duration = Duration::from_millis(5);

/// How long it sleeps, as a multiple of the time that it has worked.
const THROTTLE_SLEEP_FACTOR: u32 = 9;

/// SQLite VM instructions between two clock checks. They take some microseconds.
const THROTTLE_STEPS: i32 = 1000;

/// Errors of a checkpoint, or of creating or installing a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum StateFileError {
    /// SQLite failed during the operation.
    #[error("the state database failed")]
    Sqlite(#[source] rusqlite::Error),
    /// The disk failed during the operation.
    #[error("cannot write {path}")]
    Io {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The file to be installed cannot be used. The state is unchanged.
    #[error("the snapshot cannot be installed")]
    Unusable(#[source] OpenError),
    /// The disk is too full for the snapshot.
    #[error(transparent)]
    DiskFull(DiskFull),
    /// An outgoing snapshot or a backup would take the disk reserve.
    #[error(transparent)]
    NoSpace(#[from] NoSpace),
    /// Another connection kept the live database locked.
    #[error("the state database is locked by another connection")]
    Busy,
}

/// A file that is removed when this value is dropped.
#[derive(Debug)]
pub(crate) struct RemoveOnDrop(pub(crate) PathBuf);

impl Drop for RemoveOnDrop {
    fn drop(&mut self) {
        // The next start removes a file that stays.
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Makes the state durable from its own thread, beside the apply thread.
#[derive(Debug)]
pub struct Checkpointer {
    connection: Connection,
    path: PathBuf,
}

impl Checkpointer {
    /// Opens another connection to an existing database.
    ///
    /// # Errors
    /// [`OpenError`] if the database is damaged, has another format, or cannot be accessed.
    pub fn open(path: &Path) -> Result<Checkpointer, OpenError> {
        Ok(Checkpointer { connection: open_for_checkpoints(path)?, path: path.to_owned() })
    }

    /// Makes everything committed before the call durable, and returns how far that is. The log may be purged up to
    /// there.
    ///
    /// # Errors
    /// [`StateFileError`] if SQLite or the disk fails.
    pub fn checkpoint(&mut self) -> Result<Progress, StateFileError> {
        // The progress is read first, because later commits may miss the sync.
        let progress = Progress::load(&self.connection).map_err(StateFileError::Sqlite)?;
        checkpoint(&self.connection, &self.path)?;
        progress.ok_or(StateFileError::Sqlite(rusqlite::Error::QueryReturnedNoRows))
    }
}

/// Opens a second read-write connection, for checkpoints.
pub(crate) fn open_for_checkpoints(path: &Path) -> Result<Connection, OpenError> {
    let sqlite = |error| OpenError::from_sqlite(path, error);
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | schema::no_mutex();
    let mut connection = Connection::open_with_flags(path, flags).map_err(sqlite)?;
    schema::prepare_writer(path, &mut connection)?;
    connection.busy_timeout(LOCK_TIMEOUT).map_err(sqlite)?;
    Ok(connection)
}

/// Makes everything committed so far durable.
pub(crate) fn checkpoint(connection: &Connection, path: &Path) -> Result<(), StateFileError> {
    if passive_checkpoint(connection).map_err(StateFileError::Sqlite)?.is_complete {
        return Ok(());
    }
    let path = wal_path(path);
    // SQLite holds no locks on this file, so closing this handle drops none of them.
    File::open(&path).and_then(|wal| wal.sync_data()).map_err(|source| StateFileError::Io { path, source })
}

/// Writes a snapshot of the database at `path` to the new file `snapshot`, and returns its progress.
///
/// This runs concurrently with the apply thread, over another connection. The snapshot is compact and durable, and has
/// no deleted content.
///
/// # Errors
/// [`StateFileError`] if the database cannot be read, or the snapshot cannot be written. The file at `snapshot` must
/// not be used then.
pub fn write_snapshot(path: &Path, snapshot: &Path) -> Result<Progress, StateFileError> {
    vacuum_into(&schema::open_reader(path).map_err(StateFileError::Unusable)?, snapshot)
}

/// Like [`write_snapshot`], but throttled to a tenth of the disk's time, so that it hardly slows a server on the same
/// disk. It takes no locks on `snapshot`, which may be on a network share, and leaves the last fsync to the caller.
///
/// # Errors
/// As [`write_snapshot`], or if `disk` fills up meanwhile.
pub fn write_snapshot_throttled(path: &Path, snapshot: &Path, disk: &DataDisk) -> Result<(), StateFileError> {
    let io = |source| StateFileError::Io { path: snapshot.to_owned(), source };
    let mut source = schema::open_reader(path).map_err(StateFileError::Unusable)?;
    schema::make_private(snapshot).map_err(io)?;
    let clock = Clock::system();
    let written = File::open(snapshot).map_err(io)?;
    let mut began = clock.monotonic();
    let check_space = disk.watch();
    let (stop, stopped) = mpsc::sync_channel(1);
    let throttle = move || {
        if clock.monotonic() - began >= THROTTLE_SLICE {
            // Fsync incrementally. One large fsync at the end would stall every other one.
            let _ = written.sync_data();
            thread::park_timeout((clock.monotonic() - began) * THROTTLE_SLEEP_FACTOR);
            began = clock.monotonic();
            return check_space().map_err(|error| stop.try_send(error)).is_err();
        }
        false
    };
    source.progress_handler(THROTTLE_STEPS, Some(throttle)).map_err(StateFileError::Sqlite)?;
    source.busy_timeout(LOCK_TIMEOUT).map_err(StateFileError::Sqlite)?;
    source
        .execute("VACUUM INTO ?1", [schema::uri(snapshot, "nolock=1")])
        .map(drop)
        .map_err(|error| stopped.try_recv().map_or(StateFileError::Sqlite(error), Into::into))
}

fn vacuum_into(source: &Connection, snapshot: &Path) -> Result<Progress, StateFileError> {
    let io = |source| StateFileError::Io { path: snapshot.to_owned(), source };
    source.busy_timeout(LOCK_TIMEOUT).map_err(StateFileError::Sqlite)?;
    // `VACUUM INTO` accepts an empty file and keeps its mode, so the snapshot stays private.
    schema::make_private(snapshot).map_err(io)?;
    source.execute("VACUUM INTO ?1", [snapshot.to_string_lossy()]).map_err(StateFileError::Sqlite)?;
    File::open(snapshot).and_then(|file| file.sync_all()).map_err(io)?;
    schema::sync_directory(snapshot).map_err(io)?;
    let (_, progress) = open_snapshot(snapshot).map_err(StateFileError::Unusable)?;
    Ok(progress)
}

/// Opens a snapshot and reads its progress, without checking for corruption.
fn open_snapshot(snapshot: &Path) -> Result<(Connection, Progress), OpenError> {
    let connection = schema::open_reader(snapshot)?;
    let progress = read_progress(snapshot, &connection)?;
    Ok((connection, progress))
}

/// Reads the progress of the database at `path` over an open connection.
pub(crate) fn read_progress(path: &Path, connection: &Connection) -> Result<Progress, OpenError> {
    let damaged = |detail: &str| OpenError::Damaged { path: path.to_owned(), detail: detail.to_owned() };
    let progress = Progress::load(connection).map_err(|error| OpenError::from_sqlite(path, error))?;
    progress.ok_or_else(|| damaged("its progress row is missing"))
}

/// Verifies a whole snapshot, and returns its progress.
///
/// # Errors
/// [`OpenError`] if the snapshot is incomplete, has a format that this build does not know, or cannot be read.
pub fn check(snapshot: &Path) -> Result<Progress, OpenError> {
    check_open(snapshot, &schema::open_reader(snapshot)?)
}

/// As [`check`], over an open connection.
pub(crate) fn check_open(snapshot: &Path, source: &Connection) -> Result<Progress, OpenError> {
    let progress = read_progress(snapshot, source)?;
    progress.check_cluster_version(snapshot)?;
    // The state hash does not cover triggers and views, and they would run with every write.
    let foreign = "SELECT count(*) FROM sqlite_schema WHERE type IN ('trigger', 'view')";
    let foreign: u32 =
        source.query_row(foreign, [], |row| row.get(0)).map_err(|error| OpenError::from_sqlite(snapshot, error))?;
    if foreign > 0 {
        let detail = "it contains an unexpected trigger or view".to_owned();
        return Err(OpenError::Damaged { path: snapshot.to_owned(), detail });
    }
    let report: String = source
        .query_row("PRAGMA quick_check(1)", [], |row| row.get(0))
        .map_err(|error| OpenError::from_sqlite(snapshot, error))?;
    match report.as_str() {
        "ok" => Ok(progress),
        _ => Err(OpenError::Damaged { path: snapshot.to_owned(), detail: report }),
    }
}

/// Replaces the content of `live` by that of `snapshot`, which must have been checked.
pub(crate) fn install(live: &mut Connection, path: &Path, snapshot: &Path) -> Result<(), StateFileError> {
    let (source, _) = open_snapshot(snapshot).map_err(StateFileError::Unusable)?;
    live.busy_timeout(LOCK_TIMEOUT).map_err(StateFileError::Sqlite)?;
    {
        let backup = Backup::new(&source, live).map_err(StateFileError::Sqlite)?;
        // All pages in one step are one transaction of the live database.
        match backup.step(-1).map_err(StateFileError::Sqlite)? {
            StepResult::Done => {}
            _ => return Err(StateFileError::Busy),
        }
    }
    // Migrate a snapshot from an older release.
    schema::prepare_writer(path, live).map_err(StateFileError::Unusable)
}
