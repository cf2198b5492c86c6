//! Copies of the state database on their way between nodes, and the checkpoint that serves as a local snapshot.
//!
//! A copy that arrives is written into `received.part`, checked in full, flushed, and renamed to `received.db`. Only
//! then is openraft notified. openraft drops its log as soon as it has passed a snapshot on, and acknowledges later
//! entries while the copy is still being installed.
//!
//! After the renaming a crash at any point loses nothing, because the next start installs the copy
//! ([`finish_received`]). The file is deleted when the state holds its content durably. See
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

use super::disk_trouble::{self, Alarm};
use super::entry::Position;
use super::log::LogStore;
use super::room::{self, NoRoom};
use super::schema;
use super::state::{Checkpointer, OpenError, StateDb, copy_to};
use super::state_copy::{self, Removed};
use super::state_tx::Progress;

pub use super::state::CopyError;

/// Prefix of the copies made here, by which a start finds those that a crash has left.
const PREFIX: &str = "snapshot-";

/// File of a copy that is arriving.
const PART: &str = "received.part";

/// File of a copy that has arrived in full, and may not be in the state yet.
const KEPT: &str = "received.db";

const CANNOT_KEEP: &str = "cannot write a snapshot that arrives";

/// The state database as a source and a target of snapshots, beside the apply thread.
#[derive(Debug)]
pub struct StateFiles {
    state: PathBuf,
    directory: PathBuf,
    checkpointer: Mutex<Checkpointer>,
    counter: AtomicU64,
    arrivals: Arc<Mutex<Arrivals>>,
    alarm: Alarm,
}

/// Bookkeeping of received copies. Only one copy arrives at a time and only one is kept, which bounds their space.
#[derive(Debug, Default)]
struct Arrivals {
    /// Whether a copy is being received.
    arriving: bool,
    /// The copy in [`KEPT`], if there is one.
    kept: Option<KeptCopy>,
    /// Number of the last copy that was kept.
    last_id: u64,
}

#[derive(Debug)]
struct KeptCopy {
    id: u64,
    applied: Option<LogId>,
    /// Whether somebody may still read the file.
    in_use: bool,
}

/// Reasons that a copy was not received.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// Another copy is arriving, or is not in the state yet.
    #[error("another copy of the state is being taken in")]
    Busy,
    /// The disk has no room for the copy.
    #[error(transparent)]
    NoRoom(#[from] NoRoom),
    /// The copy differs from its announcement.
    #[error("the copy is not what was announced: {0}")]
    Differs(&'static str),
    /// The copy is no state database that this release can use.
    #[error("the copy cannot be used: {}", crate::causes::causes(.0))]
    Unusable(#[source] OpenError),
    /// The file system or the link failed.
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Facts about a copy, sent in the header before its content.
#[derive(Debug, Clone)]
pub struct Announced {
    /// Size of the copy in bytes.
    pub bytes: u64,
    /// SHA-256 of the content.
    pub sha256: [u8; 32],
    /// Last entry applied to the copy.
    pub applied: Option<LogId>,
    /// Members in the copy, and the entry that named them.
    pub membership: (Option<LogId>, Membership),
}

impl StateFiles {
    /// Opens the files beside an open database at `state`, and removes what a crash has left there. So
    /// [`finish_received`] must run before. Failures of the disk raise `alarm`.
    ///
    /// # Errors
    /// [`OpenError`] if the database cannot be opened a second time.
    pub fn open(state: &Path, alarm: Alarm) -> Result<Self, OpenError> {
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
        let (counter, arrivals) = (AtomicU64::new(0), Arc::default());
        Ok(StateFiles { state: state.to_owned(), directory, checkpointer, counter, arrivals, alarm })
    }

    /// Makes everything published so far durable, and returns the last such entry and the members. Blocks on the disk.
    ///
    /// # Errors
    /// [`CopyError`] if SQLite or the disk fails, which also raises the alarm.
    pub fn checkpoint(&self) -> Result<Position, CopyError> {
        let checkpoint = self.checkpointer.lock().expect("nobody panics while holding this lock").checkpoint();
        let progress = checkpoint.inspect_err(|error| self.alarm.raise("cannot write state.db", error))?;
        Ok((progress.applied, (progress.membership_log_id, progress.membership)))
    }

    /// Makes a consistent copy of the state. Blocks while the copy is written.
    ///
    /// A failure does not stop the node, even if the disk is full. The follower that needs the copy waits longer.
    ///
    /// # Errors
    /// [`CopyError`] if the database cannot be read, or the copy cannot be written.
    pub fn copy(&self) -> Result<SnapshotFile, CopyError> {
        self.try_copy().inspect_err(|error| {
            let error = crate::causes::causes(error);
            tracing::error!(error, "cannot make a copy of state.db for a server that lacks it");
        })
    }

    fn try_copy(&self) -> Result<SnapshotFile, CopyError> {
        let path = self.directory.join(format!("{PREFIX}{}.tmp", self.counter.fetch_add(1, Ordering::Relaxed)));
        let removed = Removed(path.clone());
        let progress = copy_to(&self.state, &path)?.into();
        let io = |source| CopyError::Io { path: path.clone(), source };
        let (bytes, sha256) = digest(&path).map_err(io)?;
        Ok(SnapshotFile { path, held: CopyOwner::Made { _file: removed }, progress, bytes, sha256 })
    }

    /// Prepares to receive the announced copy.
    ///
    /// # Errors
    /// [`ReceiveError`] if another copy is arriving, if there is no room, or if the file cannot be created.
    pub fn receive(&self, announced: Announced) -> Result<Receiving, ReceiveError> {
        let arriving = Arriving::begin(&self.arrivals)?;
        let room = room::to_receive(announced.bytes, &self.state);
        room::check(&self.directory, room)?;
        let path = Removed(self.directory.join(PART));
        let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path.0);
        let file = file.map_err(|error| write_failed(&self.alarm, &self.directory, room, error))?;
        let (kept, alarm) = (self.directory.join(KEPT), self.alarm.clone());
        Ok(Receiving { file, path, hash: Sha256::new(), received: 0, room, announced, arriving, kept, alarm })
    }

    /// Deletes the kept copy with this number, if it still exists. Its content is then durable in the state, or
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

/// Converts an error of writing a copy. A full disk does not stop the node, which has promised nothing about the copy
/// yet. Any other error raises the alarm.
fn write_failed(alarm: &Alarm, directory: &Path, room: u64, error: io::Error) -> ReceiveError {
    if disk_trouble::is_full(&error) {
        return NoRoom::new(directory, room).into();
    }
    alarm.raise(CANNOT_KEEP, &error);
    error.into()
}

/// Owner of a copy's file.
#[derive(Debug)]
enum CopyOwner {
    /// A copy made here, whose file is removed with this value.
    Made { _file: Removed },
    /// A received copy. Its file stays until it is released, even if the process ends before.
    Kept { id: u64, arrivals: Arc<Mutex<Arrivals>> },
}

impl Drop for CopyOwner {
    fn drop(&mut self) {
        if let CopyOwner::Kept { id, arrivals } = self {
            let mut arrivals = arrivals.lock().expect("nobody panics while holding this lock");
            if let Some(kept) = arrivals.kept.as_mut().filter(|kept| kept.id == *id) {
                kept.in_use = false;
            }
        }
    }
}

/// A complete copy in its own file.
#[derive(Debug)]
pub struct SnapshotFile {
    path: PathBuf,
    held: CopyOwner,
    progress: Box<Progress>,
    bytes: u64,
    sha256: [u8; 32],
}

impl SnapshotFile {
    /// Number of a received copy for [`StateFiles::release`], and `None` for one made here.
    pub fn kept(&self) -> Option<u64> {
        match &self.held {
            CopyOwner::Made { .. } => None,
            CopyOwner::Kept { id, .. } => Some(*id),
        }
    }

    /// Path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Last entry applied to the copy.
    pub fn applied(&self) -> Option<LogId> {
        self.progress.applied
    }

    /// Members in the copy, and the entry that named them.
    pub fn membership(&self) -> (Option<LogId>, Membership) {
        (self.progress.membership_log_id, self.progress.membership.clone())
    }

    /// Size of the copy in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// SHA-256 of the content.
    pub fn sha256(&self) -> [u8; 32] {
        self.sha256
    }

    /// Opens the copy for reading.
    ///
    /// # Errors
    /// The error of the system.
    pub fn open(&self) -> io::Result<File> {
        File::open(self.path())
    }
}

/// The right to receive a copy. Dropping it lets the next copy arrive.
#[derive(Debug)]
struct Arriving(Arc<Mutex<Arrivals>>);

impl Arriving {
    fn begin(arrivals: &Arc<Mutex<Arrivals>>) -> Result<Self, ReceiveError> {
        let mut now = arrivals.lock().expect("nobody panics while holding this lock");
        if now.arriving || now.kept.as_ref().is_some_and(|kept| kept.in_use) {
            return Err(ReceiveError::Busy);
        }
        now.arriving = true;
        Ok(Arriving(arrivals.clone()))
    }
}

impl Drop for Arriving {
    fn drop(&mut self) {
        self.0.lock().expect("nobody panics while holding this lock").arriving = false;
    }
}

/// A copy that is arriving. Its file is removed if this value is dropped before [`Receiving::finish`].
#[derive(Debug)]
pub struct Receiving {
    file: File,
    path: Removed,
    hash: Sha256,
    received: u64,
    room: u64,
    announced: Announced,
    arriving: Arriving,
    kept: PathBuf,
    alarm: Alarm,
}

impl Receiving {
    /// Writes the next part of the copy.
    ///
    /// # Errors
    /// [`ReceiveError`] if the disk is full or fails.
    pub fn write(&mut self, part: &[u8]) -> Result<(), ReceiveError> {
        self.hash.update(part);
        self.received += part.len() as u64;
        self.file.write_all(part).map_err(|error| self.failed(error))
    }

    fn failed(&self, error: io::Error) -> ReceiveError {
        write_failed(&self.alarm, schema::directory_of(&self.kept), self.room, error)
    }

    /// Checks the whole copy, and keeps it durably under the name that the next start looks for. Blocks on the disk.
    ///
    /// # Errors
    /// [`ReceiveError`] if the copy differs from its announcement or cannot be used, or if the disk fails.
    pub fn finish(mut self) -> Result<SnapshotFile, ReceiveError> {
        let sha256: [u8; 32] = std::mem::take(&mut self.hash).finalize().into();
        if self.received != self.announced.bytes || sha256 != self.announced.sha256 {
            return Err(ReceiveError::Differs("it was damaged on its way"));
        }
        self.file.sync_all().map_err(|error| self.failed(error))?;
        let progress = state_copy::check(&self.path.0).map_err(ReceiveError::Unusable)?;
        if progress.applied != self.announced.applied {
            return Err(ReceiveError::Differs("it stands at another entry"));
        }
        if (progress.membership_log_id, &progress.membership)
            != (self.announced.membership.0, &self.announced.membership.1)
        {
            return Err(ReceiveError::Differs("it names other members"));
        }
        let mut arrivals = self.arriving.0.lock().expect("nobody panics while holding this lock");
        // The kept copy may be needed at the next start, if this process is about to end.
        if arrivals.kept.as_ref().is_some_and(|kept| kept.applied > progress.applied) {
            return Err(ReceiveError::Differs("it is older than one that came before"));
        }
        fs::rename(&self.path.0, &self.kept).map_err(|error| self.failed(error))?;
        arrivals.last_id += 1;
        let id = arrivals.last_id;
        arrivals.kept = Some(KeptCopy { id, applied: progress.applied, in_use: true });
        drop(arrivals);
        let held = CopyOwner::Kept { id, arrivals: self.arriving.0.clone() };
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

/// Finishes what an earlier process began. A complete copy that is newer than the state is installed, and the log is
/// adapted to it. Any other copy is removed.
///
/// # Errors
/// [`CopyError`] if the copy is of a newer release, or cannot be installed.
pub fn finish_received(state: &mut StateDb, path: &Path, log: &LogStore) -> Result<(), CopyError> {
    let directory = schema::directory_of(path);
    let kept = directory.join(KEPT);
    if !kept.exists() {
        return Ok(());
    }
    let removed = Removed(kept.clone());
    let bytes = fs::metadata(&kept).map_or(0, |file| file.len());
    match state_copy::check(&kept) {
        Ok(copy) if copy.applied.map(|id| id.index) > state.applied().map(|id| id.index) => {
            let installed = state.install_checked(&kept);
            if let Err(error) = installed {
                // The next start needs the file again.
                std::mem::forget(removed);
                return Err(match disk_trouble::is_full(&error) {
                    true => CopyError::NoRoom(NoRoom::new(directory, room::to_install(bytes, path))),
                    false => error,
                });
            }
            tracing::info!(index = copy.applied.map(|id| id.index), "a copy of the state that had arrived is taken in");
        }
        Ok(_) => {}
        Err(error @ (OpenError::Newer { .. } | OpenError::Io { .. } | OpenError::Sqlite { .. })) => {
            std::mem::forget(removed);
            return Err(CopyError::Unusable(error));
        }
        // The copy is damaged, although it was flushed. The cluster has another one.
        Err(error) => tracing::warn!(error = crate::causes::causes(&error), "a copy that had arrived is thrown away"),
    }
    if let Err(source) = log.agree_with(state.applied()) {
        std::mem::forget(removed);
        return Err(CopyError::Io { path: directory.join("log.db"), source });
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
