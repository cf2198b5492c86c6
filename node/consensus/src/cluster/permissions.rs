//! Permissions of the data directory.
//!
//! Its files are readable only by their owner, but a user with write access to the directory could replace them.
//! `mkdir` and service managers create world-readable directories, usually by accident, so such a directory is
//! restricted rather than rejected. A shared one is rejected: `--data-dir /tmp` must not lock out the whole machine.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Permission bits of the group and of all other users.
const OTHERS: u32 = 0o077;

/// Permission bit of a shared directory in which each user may delete only their own files.
const STICKY: u32 = 0o1000;

/// Files that only a node's data directory has.
const OURS: [&str; 2] = ["node.json", "joining.json"];

/// Reasons why a directory that others can access is rejected.
#[derive(Debug, thiserror::Error)]
pub enum PermissionsError {
    /// The directory appears to be shared.
    #[error(
        "{path} is readable by other users (mode {mode:o}). It holds other files too, so its mode was not changed: \
         choose a dedicated --data-dir, like {path}/samira-data"
    )]
    Shared {
        /// The data directory.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// This user may not change the permissions.
    #[error(
        "{path} is readable by other users (mode {mode:o}), and its mode cannot be changed: {source}; make the \
         server's user its owner, with mode 700, or choose another --data-dir"
    )]
    Refused {
        /// The data directory.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
        /// Error of the system.
        source: io::Error,
    },
}

/// Takes all permissions on a data directory from everybody but its owner.
///
/// # Errors
/// Others may need the directory, or this user may not change its permissions.
pub fn restrict_to_owner(path: &Path) -> Result<(), PermissionsError> {
    // A directory that cannot be examined cannot be opened either, and the caller reports that.
    let Ok(found) = fs::metadata(path) else { return Ok(()) };
    let mode = found.mode() & 0o7777;
    if !found.is_dir() || mode & OTHERS == 0 {
        return Ok(());
    }
    let is_ours = OURS.iter().any(|name| path.join(name).exists());
    if mode & STICKY != 0 || (!is_ours && holds_directories(path)) {
        return Err(PermissionsError::Shared { path: path.to_owned(), mode });
    }
    match fs::set_permissions(path, fs::Permissions::from_mode(mode & !OTHERS)) {
        // Root has given the directory to a group of the server, as Kubernetes does with `fsGroup`.
        Err(_) if found.uid() == 0 && mode & 0o2022 == 0o2020 => return Ok(()),
        result => result.map_err(|source| PermissionsError::Refused { path: path.to_owned(), mode, source })?,
    }
    tracing::info!(path = %path.display(), was = format_args!("{mode:o}"), "restricted the data directory to its owner");
    Ok(())
}

/// Whether the directory contains directories, of which a node makes none. The `lost+found` of a fresh file system does
/// not count.
fn holds_directories(path: &Path) -> bool {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_name() != "lost+found")
        .any(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Restricts a directory with this mode and content. Returns the result and the new mode.
    fn close(mode: u32, holds: &[&str], file: Option<&str>) -> (Result<(), PermissionsError>, u32) {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("data");
        fs::create_dir(&path).unwrap();
        for name in holds {
            fs::create_dir(path.join(name)).unwrap();
        }
        if let Some(name) = file {
            fs::write(path.join(name), "").unwrap();
        }
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        let closed = restrict_to_owner(&path);
        (closed, fs::metadata(&path).unwrap().mode() & 0o7777)
    }

    #[test]
    fn dedicated_directory_is_restricted_to_its_owner() {
        for (mode, holds, file) in [
            (0o755, &[][..], None),
            (0o777, &["lost+found"], Some("node.log")),
            (0o750, &["copies"], Some("node.json")),
            (0o700, &["anything"], None),
        ] {
            let (closed, mode) = close(mode, holds, file);
            assert!(closed.is_ok() && mode == 0o700, "{closed:?} {mode:o}");
        }
    }

    #[test]
    fn shared_directory_is_rejected_and_left_unchanged() {
        for (mode, holds) in [(0o1777, &[][..]), (0o755, &["home"])] {
            let (closed, after) = close(mode, holds, None);
            let error = closed.unwrap_err().to_string();
            assert!(error.contains("/samira-data") && !error.contains("chmod "), "{error}");
            assert_eq!(after, mode);
        }
    }
}
