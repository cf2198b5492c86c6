//! Raft snapshot files: copies of the state database sent between nodes, and the checkpoint that serves as the local
//! snapshot.
//!
//! An incoming snapshot is written to `received.part`, verified in full, fsynced, and renamed to `received.db`. Only
//! then is openraft notified. It purges its log after the installation.
//!
//! After the rename a crash at any point loses nothing, because the next start-up installs the snapshot
//! ([`finish_received`]). The file is deleted once its content is durable in the state. See
//! `docs/adr/0020-crash-safe-snapshot-install.md`.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use sha2::{Digest, Sha256};
use wire::limits::SNAPSHOT_CHUNK_BYTES;
use wire::replication::entry::{LogId, Membership};

use super::progress::Progress;
use super::state::{Checkpointer, OpenError, StateDb, write_snapshot};
use super::state_snapshot::{self, RemoveOnDrop};
use crate::fault::{self, FaultLatch};
use crate::free_space::{self, DataDisk, DiskFull, SMALL_BYTES};
use crate::raft_log::entry::Position;
use crate::raft_log::log_store::LogStore;
use crate::schema;

pub use super::state::StateFileError;

/// File name prefix of outgoing snapshots, by which start-up finds those left by a crash.
const PREFIX: &str = "snapshot-";

/// File of a snapshot that is being received.
const PART: &str = "received.part";

/// File of a fully received snapshot, which may not be installed yet.
const KEPT: &str = "received.db";

const CANNOT_KEEP: &str = "cannot write an incoming snapshot";

/// The state database as a source and a target of snapshots, beside the apply thread.
#[derive(Debug)]
pub struct StateFiles {
    state: PathBuf,
    directory: PathBuf,
    disk: DataDisk,
    checkpointer: Mutex<Checkpointer>,
    counter: AtomicU64,
    arrivals: Arc<Mutex<ReceiveState>>,
    fault_latch: FaultLatch,
}

/// Tracks incoming snapshots. Only one is received at a time and only one is kept, which bounds their disk space.
#[derive(Debug, Default)]
struct ReceiveState {
    /// Whether a snapshot is being received.
    arriving: bool,
    /// The snapshot in [`KEPT`], if there is one.
    kept: Option<ReceivedSnapshot>,
    /// Id of the last snapshot that was kept.
    last_id: u64,
}

#[derive(Debug)]
struct ReceivedSnapshot {
    id: u64,
    applied: Option<LogId>,
    /// Whether somebody may still read the file.
    in_use: bool,
}

/// Errors of receiving a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// Another snapshot is being received, or is not installed yet.
    #[error("another snapshot is being received or installed")]
    Busy,
    /// The disk is too full for the snapshot.
    #[error(transparent)]
    DiskFull(#[from] DiskFull),
    /// The snapshot does not match its header.
    #[error("the snapshot does not match its header: {0}")]
    Differs(&'static str),
    /// The snapshot is not a state database that this release can use.
    #[error("the snapshot cannot be used: {}", node_base::causes::causes(.0))]
    Unusable(#[source] OpenError),
    /// The file system or the link failed.
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Metadata of a snapshot, sent in the header before its content.
#[derive(Debug, Clone)]
pub struct SnapshotMetadata {
    /// Size of the snapshot in bytes.
    pub bytes: u64,
    /// SHA-256 of the content.
    pub sha256: [u8; 32],
    /// Last entry included in the snapshot.
    pub applied: Option<LogId>,
    /// Membership in the snapshot, with its log id.
    pub membership: (Option<LogId>, Membership),
}

impl StateFiles {
    /// Opens the snapshot files of the open database at `state`, and removes leftovers of a crash, so
    /// [`finish_received`] must run first. Disk errors raise a fault on `fault_latch`.
    ///
    /// # Errors
    /// [`OpenError`] if the database cannot be opened a second time.
    pub fn open(state: &Path, fault_latch: FaultLatch) -> Result<Self, OpenError> {
        let directory = schema::directory_of(state).to_owned();
        for leftover in fs::read_dir(&directory).into_iter().flatten().flatten() {
            let name = leftover.file_name();
            let name = name.to_string_lossy();
            if [PREFIX, PART, KEPT].iter().any(|prefix| name.starts_with(prefix)) {
                // A file that cannot be removed only takes space.
                let _ = fs::remove_file(leftover.path());
            }
        }
        let checkpointer = Mutex::new(Checkpointer::open(state)?);
        let counter = AtomicU64::new(0);
        let arrivals = Arc::default();
        Ok(StateFiles {
            state: state.to_owned(),
            disk: DataDisk::new(&directory, None),
            directory,
            checkpointer,
            counter,
            arrivals,
            fault_latch,
        })
    }

    /// Makes outgoing snapshots leave the reserve of this disk free, instead of the default one.
    #[must_use]
    pub fn on(self, disk: DataDisk) -> Self {
        StateFiles { disk, ..self }
    }

    /// Makes everything published so far durable, and returns the last such entry and the members. Blocks on the disk.
    ///
    /// # Errors
    /// [`StateFileError`] if SQLite or the disk fails, which also raises a storage fault.
    pub fn checkpoint(&self) -> Result<Position, StateFileError> {
        let checkpoint = self.checkpointer.lock().expect("nobody panics while holding this lock").checkpoint();
        let progress = checkpoint.inspect_err(|error| self.fault_latch.raise("cannot write state.db", error))?;
        Ok((progress.applied, (progress.membership_log_id, progress.membership)))
    }

    /// Creates a snapshot file. Blocks while it is written.
    ///
    /// A failure does not stop the node, even if the disk is full. The follower that needs the snapshot waits longer.
    ///
    /// # Errors
    /// [`StateFileError`] if the database cannot be read, or the snapshot cannot be written.
    pub fn create(&self) -> Result<SnapshotFile, StateFileError> {
        self.try_create().inspect_err(|error| {
            let error = node_base::causes::causes(error);
            tracing::error!(
                error,
                "cannot create a snapshot of state.db for a follower. If space is short, lower disk-reserve"
            );
        })
    }

    fn try_create(&self) -> Result<SnapshotFile, StateFileError> {
        self.disk.check_temporary(free_space::of_copy(&self.state).saturating_sub(SMALL_BYTES))?;
        let path = self.directory.join(format!("{PREFIX}{}.tmp", self.counter.fetch_add(1, Ordering::Relaxed)));
        let removed = RemoveOnDrop(path.clone());
        let progress = write_snapshot(&self.state, &path)?.into();
        let io = |source| StateFileError::Io { path: path.clone(), source };
        let (bytes, sha256) = digest(&path).map_err(io)?;
        Ok(SnapshotFile { path, held: SnapshotOwner::Made { _file: removed }, progress, bytes, sha256 })
    }

    /// Prepares to receive a snapshot.
    ///
    /// # Errors
    /// [`ReceiveError`] if another snapshot is being received, if the disk is too full, or if the file cannot be
    /// created.
    pub fn receive(&self, announced: SnapshotMetadata) -> Result<Receiving, ReceiveError> {
        let arriving = ReceivePermit::begin(&self.arrivals)?;
        let needed = free_space::to_receive(announced.bytes, &self.state);
        free_space::check(&self.directory, needed)?;
        let path = RemoveOnDrop(self.directory.join(PART));
        let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path.0);
        let file = file.map_err(|error| write_failed(&self.fault_latch, &self.directory, needed, error))?;
        let kept = self.directory.join(KEPT);
        let fault_latch = self.fault_latch.clone();
        Ok(Receiving { file, path, hash: Sha256::new(), received: 0, needed, announced, arriving, kept, fault_latch })
    }

    /// Deletes the received snapshot with this id, if it still exists. Its content is then durable in the state, or
    /// openraft has not used it.
    pub fn release(&self, kept: Option<u64>) {
        let mut arrivals = self.arrivals.lock().expect("nobody panics while holding this lock");
        if kept.is_some() && arrivals.kept.as_ref().map(|kept| kept.id) == kept {
            // If the file stays, the next start finds it older than the state, and removes it.
            let _ = fs::remove_file(self.directory.join(KEPT));
            arrivals.kept = None;
        }
    }
}

/// Converts an error of writing a snapshot. A full disk does not stop the node, which has not acknowledged the snapshot
/// yet. Any other error raises a storage fault.
fn write_failed(fault_latch: &FaultLatch, directory: &Path, needed: u64, error: io::Error) -> ReceiveError {
    if fault::is_full(&error) {
        return DiskFull::new(directory, needed).into();
    }
    fault_latch.raise(CANNOT_KEEP, &error);
    error.into()
}

/// Owner of a snapshot's file.
#[derive(Debug)]
enum SnapshotOwner {
    /// An outgoing snapshot, whose file is removed on drop.
    Made { _file: RemoveOnDrop },
    /// A received snapshot. Its file stays until it is released, even across a restart.
    Kept { id: u64, arrivals: Arc<Mutex<ReceiveState>> },
}

impl Drop for SnapshotOwner {
    fn drop(&mut self) {
        if let SnapshotOwner::Kept { id, arrivals } = self {
            let mut arrivals = arrivals.lock().expect("nobody panics while holding this lock");
            if let Some(kept) = arrivals.kept.as_mut().filter(|kept| kept.id == *id) {
                kept.in_use = false;
            }
        }
    }
}

/// A complete snapshot file.
#[derive(Debug)]
pub struct SnapshotFile {
    path: PathBuf,
    held: SnapshotOwner,
    progress: Box<Progress>,
    bytes: u64,
    sha256: [u8; 32],
}

impl SnapshotFile {
    /// Id of a received snapshot for [`StateFiles::release`], and `None` for an outgoing one.
    pub fn kept(&self) -> Option<u64> {
        match &self.held {
            SnapshotOwner::Made { .. } => None,
            SnapshotOwner::Kept { id, .. } => Some(*id),
        }
    }

    /// Path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Last entry included in the snapshot.
    pub fn applied(&self) -> Option<LogId> {
        self.progress.applied
    }

    /// Membership in the snapshot, with its log id.
    pub fn membership(&self) -> (Option<LogId>, Membership) {
        (self.progress.membership_log_id, self.progress.membership.clone())
    }

    /// Size of the snapshot in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// SHA-256 of the content.
    pub fn sha256(&self) -> [u8; 32] {
        self.sha256
    }

    /// Opens the snapshot for reading.
    ///
    /// # Errors
    /// The error of the system.
    pub fn open(&self) -> io::Result<File> {
        File::open(self.path())
    }
}

/// Exclusive permit to receive a snapshot, released on drop.
#[derive(Debug)]
struct ReceivePermit(Arc<Mutex<ReceiveState>>);

impl ReceivePermit {
    fn begin(arrivals: &Arc<Mutex<ReceiveState>>) -> Result<Self, ReceiveError> {
        let mut now = arrivals.lock().expect("nobody panics while holding this lock");
        if now.arriving || now.kept.as_ref().is_some_and(|kept| kept.in_use) {
            return Err(ReceiveError::Busy);
        }
        now.arriving = true;
        Ok(ReceivePermit(arrivals.clone()))
    }
}

impl Drop for ReceivePermit {
    fn drop(&mut self) {
        self.0.lock().expect("nobody panics while holding this lock").arriving = false;
    }
}

/// A snapshot that is being received. Its file is removed if this value is dropped before [`Receiving::finish`].
#[derive(Debug)]
pub struct Receiving {
    file: File,
    path: RemoveOnDrop,
    hash: Sha256,
    received: u64,
    needed: u64,
    announced: SnapshotMetadata,
    arriving: ReceivePermit,
    kept: PathBuf,
    fault_latch: FaultLatch,
}

impl Receiving {
    /// Writes the next chunk of the snapshot.
    ///
    /// # Errors
    /// [`ReceiveError`] if the disk is full or fails.
    pub fn write(&mut self, part: &[u8]) -> Result<(), ReceiveError> {
        self.hash.update(part);
        self.received += part.len() as u64;
        self.file.write_all(part).map_err(|error| self.failed(error))
    }

    fn failed(&self, error: io::Error) -> ReceiveError {
        write_failed(&self.fault_latch, schema::directory_of(&self.kept), self.needed, error)
    }

    /// Verifies the whole snapshot, and stores it durably under the name that start-up looks for. Blocks on the disk.
    ///
    /// # Errors
    /// [`ReceiveError`] if the snapshot does not match its header or cannot be used, or if the disk fails.
    pub fn finish(mut self) -> Result<SnapshotFile, ReceiveError> {
        let sha256: [u8; 32] = std::mem::take(&mut self.hash).finalize().into();
        if self.received != self.announced.bytes || sha256 != self.announced.sha256 {
            return Err(ReceiveError::Differs("its size or checksum differs"));
        }
        self.file.sync_all().map_err(|error| self.failed(error))?;
        let progress = state_snapshot::check(&self.path.0).map_err(ReceiveError::Unusable)?;
        if progress.applied != self.announced.applied {
            return Err(ReceiveError::Differs("its last applied entry differs"));
        }
        if (progress.membership_log_id, &progress.membership)
            != (self.announced.membership.0, &self.announced.membership.1)
        {
            return Err(ReceiveError::Differs("its membership differs"));
        }
        let mut arrivals = self.arriving.0.lock().expect("nobody panics while holding this lock");
        // The kept snapshot may be needed at the next start-up, if this process is about to exit.
        if arrivals.kept.as_ref().is_some_and(|kept| kept.applied > progress.applied) {
            return Err(ReceiveError::Differs("it is older than a snapshot received earlier"));
        }
        fs::rename(&self.path.0, &self.kept).map_err(|error| self.failed(error))?;
        arrivals.last_id += 1;
        let id = arrivals.last_id;
        arrivals.kept = Some(ReceivedSnapshot { id, applied: progress.applied, in_use: true });
        drop(arrivals);
        let held = SnapshotOwner::Kept { id, arrivals: self.arriving.0.clone() };
        schema::sync_directory(&self.kept).map_err(|error| self.failed(error))?;
        Ok(SnapshotFile {
            path: self.kept.clone(),
            held,
            progress: progress.into(),
            bytes: self.announced.bytes,
            sha256,
        })
    }
}

/// Completes an interrupted snapshot installation. A fully received snapshot that is newer than the state is installed,
/// and the log is adjusted to it. Any other snapshot is removed.
///
/// # Errors
/// [`StateFileError`] if the snapshot is from a newer release, or cannot be installed.
pub fn finish_received(state: &mut StateDb, path: &Path, log: &LogStore) -> Result<(), StateFileError> {
    let directory = schema::directory_of(path);
    let kept = directory.join(KEPT);
    if !kept.exists() {
        return Ok(());
    }
    let removed = RemoveOnDrop(kept.clone());
    let bytes = fs::metadata(&kept).map_or(0, |file| file.len());
    match state_snapshot::check(&kept) {
        Ok(snapshot) if snapshot.applied.map(|id| id.index) > state.applied().map(|id| id.index) => {
            let installed = state.install_checked(&kept);
            if let Err(error) = installed {
                // The next start needs the file again.
                std::mem::forget(removed);
                return Err(match fault::is_full(&error) {
                    true => StateFileError::DiskFull(DiskFull::new(directory, free_space::to_install(bytes, path))),
                    false => error,
                });
            }
            tracing::info!(
                index = snapshot.applied.map(|id| id.index),
                "installed a snapshot received before the restart"
            );
        }
        Ok(_) => {}
        Err(error @ (OpenError::Newer { .. } | OpenError::Io { .. } | OpenError::Sqlite { .. })) => {
            std::mem::forget(removed);
            return Err(StateFileError::Unusable(error));
        }
        // The snapshot is corrupt although it was fsynced. The cluster can send another one.
        Err(error) => tracing::warn!(error = node_base::causes::causes(&error), "discarded a corrupt snapshot"),
    }
    if let Err(source) = log.reset_if_conflicting(state.applied()) {
        std::mem::forget(removed);
        return Err(StateFileError::Io { path: directory.join("log.db"), source });
    }
    Ok(())
}

fn digest(path: &Path) -> io::Result<(u64, [u8; 32])> {
    let mut file = File::open(path)?;
    let mut hash = Sha256::new();
    let mut chunk = vec![0; SNAPSHOT_CHUNK_BYTES];
    let mut bytes = 0;
    loop {
        let read = file.read(&mut chunk)?;
        if read == 0 {
            return Ok((bytes, hash.finalize().into()));
        }
        hash.update(&chunk[..read]);
        bytes += read as u64;
    }
}
