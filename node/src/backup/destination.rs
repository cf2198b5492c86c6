//! The directory that receives a backup. It may be on a removable disk or a network share, which can be unmounted, have
//! no Unix permissions, and support no locks.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_base::env::Entropy;
use node_storage::free_space::is_on_data_disk;
use node_storage::no_follow;

use super::BackupError;
use crate::os::mounts::{self, deepest, mount_point, top_of_device};

/// File in the data directory that lists the mount points of the disks that have received backups, one on each line.
const MOUNTS: &str = "backup-mounts";

/// Checks that `directory` exists, is outside of the data directory, and is not below an unmounted disk.
///
/// An unmounted disk leaves a directory that takes files like any other. It is recognised by the system's configuration,
/// or because an earlier backup was written there ([`remember_mount`]).
pub(super) fn check(directory: &Path, data: &Path) -> Result<(), BackupError> {
    let directory = directory.canonicalize().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => BackupError::unusable(
            directory,
            "there is no such directory. Mount its disk, or create it for the user that runs the server",
        ),
        _ => BackupError::file(directory)(error),
    })?;
    if data.canonicalize().is_ok_and(|data| directory.starts_with(data)) {
        let why = "a backup would be in the server's own data directory, and be lost with it";
        return Err(BackupError::unusable(&directory, why));
    }
    let Some(actual) = mount_point(&directory) else { return Ok(()) };
    let unmounted = |point: &Path, list: &Path| {
        let point = point.display();
        let list = list.display();
        let why =
            format!("the disk at {point} is not mounted. Mount it. If it is permanently lost, remove it from {list}");
        Err(BackupError::unusable(&directory, &why))
    };
    if let Some(missing) = mounts::missing_above(&directory) {
        return unmounted(&missing.point, &missing.listed_in);
    }
    let list = data.join(MOUNTS);
    let remembered = deepest(fs::read_to_string(&list).unwrap_or_default().lines().map(PathBuf::from), &directory);
    // systemd bind-mounts a service's directories, which are then mount points with or without their disk.
    match remembered.filter(|point| !actual.starts_with(point) || is_on_data_disk(&directory, data)) {
        Some(point) => unmounted(&point, &list),
        None => Ok(()),
    }
}

/// Records the mount point of `directory` for [`check`], if it is on a disk of its own.
pub(super) fn remember_mount(directory: &Path, data: &Path) -> io::Result<()> {
    let Some(point) = mount_point(&directory.canonicalize()?) else { return Ok(()) };
    // Under systemd the directory itself is a bind mount, which a command in a shell does not see.
    let point = top_of_device(&point);
    let list = data.join(MOUNTS);
    let is_known = fs::read_to_string(&list).is_ok_and(|text| text.lines().any(|line| Path::new(line) == point));
    if is_known || point.parent().is_none() || is_on_data_disk(directory, data) {
        return Ok(());
    }
    // Root may run this in a directory of the server's user, who must be able to read the file, and not to redirect it.
    let mut file = no_follow::open_to_append(&list)?;
    file.write_all(format!("{}\n", point.display()).as_bytes())?;
    let owner = fs::metadata(data)?;
    fchown(&file, Some(owner.uid()), Some(owner.gid()))?;
    file.sync_all()
}

/// Whether no bind mount, such as a container's volume, prevents hard links between two directories of one file system.
pub(super) fn is_same_mount(a: &Path, b: &Path) -> bool {
    // rename(2) has the same restriction, and checks it before it refuses to move `..`.
    !fs::rename(a.join(".."), b.join("..")).is_err_and(|error| error.kind() == io::ErrorKind::CrossesDevices)
}

/// Makes a rename in `directory` durable. Some network and FUSE file systems have no fsync for directories.
pub(super) fn sync_directory(directory: &Path) -> io::Result<()> {
    match File::open(directory)?.sync_all() {
        Err(error) if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}

/// A temporary file with a unique name, which is removed when this value is dropped.
#[derive(Debug)]
pub(super) struct Temporary {
    pub(super) path: PathBuf,
    pub(super) file: File,
    /// Shared lock on the data directory, see [`Temporary::for_backup`].
    _in_progress: Option<File>,
}

impl Temporary {
    /// Creates an empty file in `directory` that only this user may read. Its name begins with `prefix`.
    pub(super) fn new(directory: &Path, prefix: &str) -> io::Result<Temporary> {
        let path = directory.join(format!("{prefix}{}.part", HEXLOWER.encode(&Entropy::system().bytes::<8>()?)));
        // `create_new` refuses a link that somebody else has put there.
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        Ok(Temporary { path, file, _in_progress: None })
    }

    /// Creates a file to find out whether `directory` takes files.
    pub(super) fn probe(directory: &Path) -> Result<Temporary, BackupError> {
        Temporary::new(directory, ".samira-probe-").map_err(BackupError::write(directory))
    }

    /// Creates the file for a backup of `node`.
    ///
    /// Each backup holds a shared lock on the data directory, because locks at the destination may not work. No backup waits
    /// for another one, which may hang on a network share.
    pub(super) fn for_backup(directory: &Path, data: &Path, node: u64) -> Result<Temporary, BackupError> {
        let lock = File::open(data).map_err(BackupError::file(data))?;
        lock.lock_shared().map_err(BackupError::file(data))?;
        let mut temporary = Temporary::new(directory, &prefix(node)).map_err(BackupError::write(directory))?;
        temporary._in_progress = Some(lock);
        Ok(temporary)
    }
}

const TEMPORARY_PREFIX: &str = ".samira-backup-";

fn prefix(node: u64) -> String {
    format!("{TEMPORARY_PREFIX}{node:016x}-")
}

/// Whether this is the name of a file from [`Temporary::for_backup`].
pub(super) fn is_temporary(name: &str) -> bool {
    name.starts_with(TEMPORARY_PREFIX)
}

/// Removes the temporary files that killed backups of `node` have left in these directories.
pub(super) fn remove_leftovers(directories: &[&Path], data: &Path, node: u64) {
    let mut leftovers: Vec<_> = directories.iter().flat_map(fs::read_dir).flatten().flatten().collect();
    leftovers.retain(|entry| entry.file_name().to_string_lossy().starts_with(&prefix(node)));
    // Files that were listed before an exclusive lock succeeds belong to no running backup.
    if File::open(data).is_ok_and(|lock| lock.try_lock().is_ok()) {
        leftovers.iter().for_each(|entry| drop(fs::remove_file(entry.path())));
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // It is not there any more if it has become the backup.
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_temporary_file_of_a_running_backup() {
        let (place, data) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let begin = || Temporary::for_backup(place.path(), data.path(), 7).unwrap();
        let (first, second) = (begin(), begin());
        remove_leftovers(&[place.path(); 2], data.path(), 7);
        assert!(first.path != second.path && first.path.exists() && second.path.exists());
    }
}
