//! Permissions of the data directory.
//!
//! Its files can be read by their owner alone, but a user who may write in the directory could replace them. `mkdir`
//! and service managers make directories that everybody may read, usually unintended. So such a directory is closed
//! rather than refused. It is refused where others may need it: `--data-dir /tmp` must not lock out the whole machine.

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

/// Reasons why a directory stays open to others, and is not used.
#[derive(Debug, thiserror::Error)]
pub enum RightsError {
    /// The directory seems to serve others too.
    #[error(
        "other users of this machine can get at {path} (mode {mode:o}), and it holds more than this server's data, so it was not \
         closed to them: choose a --data-dir of its own, like {path}/samira-data"
    )]
    Shared {
        /// The data directory.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The system does not let this user close the directory.
    #[error(
        "other users of this machine can get at {path} (mode {mode:o}), and it cannot be closed to them: {source}; give it to the \
         user that runs the server, with mode 700, or choose another --data-dir"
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
pub fn close_to_others(path: &Path) -> Result<(), RightsError> {
    // A directory that cannot be examined cannot be opened either, and the caller reports that.
    let Ok(found) = fs::metadata(path) else { return Ok(()) };
    let mode = found.mode() & 0o7777;
    if !found.is_dir() || mode & OTHERS == 0 {
        return Ok(());
    }
    let is_ours = OURS.iter().any(|name| path.join(name).exists());
    if mode & STICKY != 0 || (!is_ours && holds_directories(path)) {
        return Err(RightsError::Shared { path: path.to_owned(), mode });
    }
    fs::set_permissions(path, fs::Permissions::from_mode(mode & !OTHERS)).map_err(|source| RightsError::Refused {
        path: path.to_owned(),
        mode,
        source,
    })?;
    tracing::info!(path = %path.display(), was = format_args!("{mode:o}"), "the data directory was closed to other users");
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

    /// Closes a directory with this mode and this content. Returns the result and the mode after it.
    fn close(mode: u32, holds: &[&str], file: Option<&str>) -> (Result<(), RightsError>, u32) {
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
        let closed = close_to_others(&path);
        (closed, fs::metadata(&path).unwrap().mode() & 0o7777)
    }

    #[test]
    fn a_directory_of_its_own_is_closed_to_others() {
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
    fn a_directory_that_others_need_is_left_alone_and_not_used() {
        for (mode, holds) in [(0o1777, &[][..]), (0o755, &["home"])] {
            let (closed, after) = close(mode, holds, None);
            let error = closed.unwrap_err().to_string();
            assert!(error.contains("/samira-data") && !error.contains("chmod "), "{error}");
            assert_eq!(after, mode);
        }
    }
}
