//! Free disk space: the reserve that all other writers leave to the databases, and what an incoming snapshot needs.
//!
//! A snapshot occupies up to three times its size during installation: the received file, the write-ahead log of
//! `state.db`, and the growth of `state.db` itself.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use rusqlite::{Connection, OpenFlags};

use super::schema::no_mutex;
use super::sqlite::pages::Pages;
use super::sqlite::wal::wal_path;

/// Disk space that must stay free after receiving a snapshot, because the log grows meanwhile.
const SNAPSHOT_RESERVE_BYTES: u64 = 16 << 20;

/// Default disk reserve of the data directory. It holds writes that were already accepted, both WALs, and hours of
/// receipts, logins and deletions.
const DISK_RESERVE_BYTES: u64 = 256 << 20;

/// Bytes that a temporary file may take even from the reserve.
pub(crate) const SMALL_BYTES: u64 = 4 << 20;

/// Error when the disk is too full for a snapshot. The node retries automatically.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the disk of {} is too full to receive a snapshot: free {} more; the transfer is retried automatically",
    directory.display(), bytes(*missing)
)]
pub struct DiskFull {
    directory: PathBuf,
    missing: u64,
}

impl DiskFull {
    /// Reports that `directory` lacks `needed` free bytes. The reported shortfall is at least the safety margin, even
    /// if the disk seems to have enough.
    pub(super) fn new(directory: &Path, needed: u64) -> Self {
        let missing = needed.saturating_sub(free(directory).unwrap_or(0)).max(SNAPSHOT_RESERVE_BYTES);
        DiskFull { directory: directory.to_owned(), missing }
    }
}

/// Bytes needed to receive a snapshot of `snapshot` bytes, and to install it into the database at `state`.
pub(super) fn to_receive(snapshot: u64, state: &Path) -> u64 {
    to_install(snapshot, state).saturating_add(snapshot)
}

/// Bytes needed to install a received snapshot of `snapshot` bytes into the database at `state`.
pub(super) fn to_install(snapshot: u64, state: &Path) -> u64 {
    let length = |path: &Path| std::fs::metadata(path).map_or(0, |file| file.len());
    // Each page has a small header in the write-ahead log.
    let wal = (snapshot + snapshot / 32).saturating_sub(length(&wal_path(state)));
    let growth = snapshot.saturating_sub(length(state));
    wal + growth + SNAPSHOT_RESERVE_BYTES
}

/// Pages of the database at `path`.
///
/// Asks SQLite, and never reads the file itself. When a process closes a file, it loses all its locks on that file, also
/// those of its other handles. Another program could then delete the write-ahead log of a running server.
fn pages(path: &Path) -> Option<Pages> {
    Pages::within(&Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY | no_mutex()).ok()?)
}

/// Bytes that the database at `state` can take before it grows, in pages that deletions have freed.
pub fn within(state: &Path) -> u64 {
    pages(state).map_or(0, Pages::free_bytes)
}

/// Bytes of a compact copy of the database at `state`.
pub fn of_copy(state: &Path) -> u64 {
    pages(state).map_or(0, Pages::used_bytes)
}

/// Whether the next start-up will vacuum the database at `state`, and has the free space for that.
pub fn is_worth_vacuuming(state: &Path) -> bool {
    pages(state).filter(|pages| pages.are_mostly_free()).is_some_and(|pages| {
        let used = pages.used_bytes();
        // The new content goes into a file of its own first, and then into the write-ahead log.
        state.parent().and_then(free).is_some_and(|free| free > 2 * used + SNAPSHOT_RESERVE_BYTES)
    })
}

/// Checks that `directory` has `needed` bytes free.
///
/// # Errors
/// [`DiskFull`] if it has less.
pub(super) fn check(directory: &Path, needed: u64) -> Result<(), DiskFull> {
    match free(directory) {
        Some(free) if free < needed => Err(DiskFull::new(directory, needed)),
        // If the free space is unknown, writing will show whether there is enough.
        _ => Ok(()),
    }
}

/// Space of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Disk {
    /// Bytes that this program may still write.
    pub free: u64,
    /// Size of the file system in bytes.
    pub bytes: u64,
}

impl Disk {
    /// Bytes that stay free, unless the operator chooses another number.
    ///
    /// They have to hold everything that is still written while the disk is low, which does not depend on the size of the
    /// databases. On a small disk they are an eighth of it.
    pub fn default_reserve(self) -> u64 {
        DISK_RESERVE_BYTES.min(self.bytes / 8)
    }

    /// Bytes that attachments may still take, given the `reserve` for text (`None` for the default).
    ///
    /// They leave up to four times that reserve, so text goes on long after files have stopped.
    pub fn free_for_files(self, reserve: Option<u64>) -> u64 {
        self.free.saturating_sub(self.kept_from_files(reserve))
    }

    fn kept_from_files(self, reserve: Option<u64>) -> u64 {
        let reserve = reserve.unwrap_or_else(|| self.default_reserve());
        reserve.saturating_add(reserve.saturating_mul(3).min(self.bytes / 8))
    }
}

/// A copy of data does not fit, or would leave too little space for messages.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} has too little free space: free {} more there, or use another disk", directory.display(), bytes(*missing))]
pub struct NoSpace {
    directory: PathBuf,
    missing: u64,
}

/// The disk of a data directory, with its reserve. Whatever copies data asks here first. Clones share the reserve.
#[derive(Debug, Clone)]
pub struct DataDisk {
    data: PathBuf,
    reserve: Arc<Mutex<Option<u64>>>,
}

impl DataDisk {
    /// The disk of the directory `data`, on which `reserve` bytes stay free; `None` for the default.
    pub fn new(data: &Path, reserve: Option<u64>) -> DataDisk {
        DataDisk { data: data.to_owned(), reserve: Arc::new(Mutex::new(reserve)) }
    }

    /// Path of the data directory.
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// Bytes that the operator wants to stay free; `None` for the default.
    pub fn reserve(&self) -> Option<u64> {
        *self.reserve.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes [`DataDisk::reserve`].
    pub fn set_reserve(&self, reserve: Option<u64>) {
        *self.reserve.lock().unwrap_or_else(PoisonError::into_inner) = reserve;
    }

    /// Checks that `bytes` may be stored in `directory`. On this disk they leave as much free as attachments do.
    ///
    /// # Errors
    /// See [`NoSpace`].
    pub fn check(&self, directory: &Path, bytes: u64) -> Result<(), NoSpace> {
        let is_here = is_on_data_disk(directory, &self.data);
        require(directory, bytes, |disk| if is_here { disk.kept_from_files(self.reserve()) } else { 0 })
    }

    /// Like [`DataDisk::check`], if standard output is redirected to this disk.
    ///
    /// # Errors
    /// See [`NoSpace`].
    pub fn check_stdout(&self, bytes: u64) -> Result<(), NoSpace> {
        if is_on_data_disk(Path::new("/dev/stdout"), &self.data) { self.check(&self.data, bytes) } else { Ok(()) }
    }

    /// Checks that `bytes` may be in the data directory for a while. They leave a quarter more than the reserve free.
    ///
    /// # Errors
    /// See [`NoSpace`].
    pub fn check_temporary(&self, bytes: u64) -> Result<(), NoSpace> {
        require(&self.data, bytes, |disk| (self.reserve().unwrap_or(disk.default_reserve()) / 4).saturating_mul(5))
    }

    /// Returns a check for a long read of the state, during which its WAL grows. It fails when the disk has filled up to
    /// near the reserve. A disk that was as full before may still be backed up.
    pub fn watch(&self) -> impl Fn() -> Result<(), NoSpace> + Send + use<> {
        let disk = self.clone();
        let before = free(&self.data).unwrap_or(0);
        move || match free(&disk.data) {
            Some(now) if now + SMALL_BYTES < before => disk.check_temporary(1),
            _ => Ok(()),
        }
    }
}

fn require(directory: &Path, bytes: u64, kept: impl FnOnce(Disk) -> u64) -> Result<(), NoSpace> {
    // Some network file systems report no size. Writing will show whether there is enough space.
    let Some(disk) = disk(directory).filter(|disk| disk.bytes > 0 && bytes > 0) else { return Ok(()) };
    match bytes.saturating_add(kept(disk)).saturating_sub(disk.free) {
        0 => Ok(()),
        missing => Err(NoSpace { directory: directory.to_owned(), missing }),
    }
}

/// Whether `path` is on the file system of the data directory, so that both are lost together.
pub fn is_on_data_disk(path: &Path, data: &Path) -> bool {
    matches!((path.metadata(), data.metadata()), (Ok(place), Ok(data)) if place.dev() == data.dev())
}

/// Space of the file system that holds `directory`, if the system reports it.
pub fn disk(directory: &Path) -> Option<Disk> {
    let disk = rustix::fs::statvfs(directory).ok()?;
    let bytes = |blocks: u64| blocks.checked_mul(disk.f_frsize);
    Some(Disk { free: bytes(disk.f_bavail)?, bytes: bytes(disk.f_blocks)? })
}

/// Bytes that may still be written in `directory`.
fn free(directory: &Path) -> Option<u64> {
    disk(directory).map(|disk| disk.free)
}

/// Formats a size in whole mebibytes, rounded up.
fn bytes(count: u64) -> String {
    format!("{} MiB", count.div_ceil(1 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortfall_is_reported_in_mebibytes() {
        let directory = tempfile::tempdir().unwrap();
        let state = directory.path().join("state.db");
        check(directory.path(), to_receive(1000, &state)).unwrap();
        let error = check(directory.path(), to_receive(1 << 50, &state)).unwrap_err().to_string();
        assert!(error.contains("MiB more") && error.contains(&directory.path().display().to_string()), "{error}");
        assert_eq!(bytes(1), "1 MiB");
        assert_eq!(bytes(3 << 20), "3 MiB");
    }

    #[test]
    fn snapshot_needs_space_for_its_file_the_wal_and_the_database() {
        let directory = tempfile::tempdir().unwrap();
        let state = directory.path().join("state.db");
        assert_eq!(to_receive(32 << 20, &state), (97 << 20) + SNAPSHOT_RESERVE_BYTES);
        // Bytes that the database already has are written over.
        assert_eq!(within(&state), 0);
        std::fs::File::create(&state).unwrap().set_len(1 << 20).unwrap();
        assert_eq!(to_install(32 << 20, &state), (64 << 20) + SNAPSHOT_RESERVE_BYTES);
    }

    #[test]
    fn deleted_rows_leave_free_pages() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let connection = rusqlite::Connection::open(&path).unwrap();
        connection.execute_batch("CREATE TABLE t (text); INSERT INTO t VALUES (zeroblob(1 << 20))").unwrap();
        assert_eq!(within(&path), 0);
        connection.execute_batch("DELETE FROM t").unwrap();
        assert!(within(&path) >= 1 << 20);
        assert!(!is_worth_vacuuming(&path));
        connection.execute_batch("INSERT INTO t VALUES (zeroblob(20 << 20)); DELETE FROM t").unwrap();
        assert!(is_worth_vacuuming(&path));
    }
}
