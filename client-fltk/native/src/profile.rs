//! Directory of a profile, private to its owner and used by one process at a time.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use crate::platform;

/// File name of the database in a profile's directory.
pub const DATABASE: &str = "profile.db";

/// File name of the socket of [`crate::net::sharing`].
pub(crate) const SOCKET: &str = "driver.sock";

/// Name of the profile if none is chosen.
pub const DEFAULT: &str = "default";

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// The user has no data directory.
    #[error("this user has no home directory: specify a directory with --data-dir")]
    NoHome,
    /// The profile's name is not usable as the name of a directory.
    #[error("`{0}` cannot be a profile: use letters, digits, `-`, `_` and `.`, and do not begin with `.`")]
    Name(String),
    /// Another process uses the profile.
    #[error("another program uses this profile already ({0}): close it, or choose another with --profile")]
    InUse(PathBuf),
    /// A file operation failed.
    #[error("cannot use {path}: {source}")]
    Io {
        /// File or directory that could not be created or opened.
        path: PathBuf,
        /// Error that the system returned.
        source: io::Error,
    },
}

/// Finds the directory of a profile below the user's data directory.
///
/// # Errors
/// [`ProfileError::Name`] if the name is invalid, [`ProfileError::NoHome`] if the user has no data directory.
pub fn directory(profile: &str) -> Result<PathBuf, ProfileError> {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if profile.is_empty() || profile.len() > 64 || profile.starts_with('.') || !profile.chars().all(fits) {
        return Err(ProfileError::Name(profile.chars().take(64).collect()));
    }
    // Not the roaming directory of Windows: a device on two machines would look like a stolen token.
    Ok(dirs::data_local_dir().ok_or(ProfileError::NoHome)?.join("samira").join(profile))
}

/// Directory of a profile, locked against other processes until this value is dropped or the process ends in any way.
#[derive(Debug)]
pub struct Profile {
    directory: PathBuf,
    lock: File,
}

impl Profile {
    /// Locks a profile's directory. A missing one is created, accessible to its owner alone.
    ///
    /// # Errors
    /// [`ProfileError::InUse`] if another process has locked it, [`ProfileError::Io`] if it cannot be created or
    /// locked.
    pub fn open(directory: &Path) -> Result<Self, ProfileError> {
        let failed = |path: &Path| {
            let path = path.to_owned();
            |source| ProfileError::Io { path, source }
        };
        create_directory(directory).map_err(failed(directory))?;
        let lock_path = directory.join("lock");
        let lock = open_private(&lock_path).map_err(failed(&lock_path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(ProfileError::InUse(directory.to_owned())),
            Err(TryLockError::Error(error)) => return Err(failed(&lock_path)(error)),
        }
        // One that a killed process has left names a port on Windows, which anybody may have taken since.
        _ = fs::remove_file(directory.join(SOCKET));
        Ok(Self { directory: directory.to_owned(), lock })
    }

    /// Path of the database, which only its owner may read and write. A missing file is created.
    ///
    /// # Errors
    /// [`ProfileError::Io`] if the file cannot be created or its permissions cannot be set.
    pub fn database(&self) -> Result<PathBuf, ProfileError> {
        let path = self.directory.join(DATABASE);
        let failed = |source| ProfileError::Io { path: path.clone(), source };
        open_private(&path).map_err(failed)?;
        // SQLite gives its write-ahead log the same permissions as this file.
        platform::make_private(&path).map_err(failed)?;
        Ok(path)
    }
}

impl Drop for Profile {
    fn drop(&mut self) {
        // A forked child shares all open files until it calls `exec`. Merely closing this one would leave the directory
        // locked until then.
        let _ = self.lock.unlock();
    }
}

/// Opens a file for writing. A missing one is created, accessible to its owner alone.
fn open_private(path: &Path) -> io::Result<File> {
    platform::private_file().create(true).truncate(false).write(true).open(path)
}

/// Creates the directory of a profile, or makes an existing one private if it is empty or holds a profile. Any other
/// directory may be shared, and the profile's files are private anyway.
///
/// # Errors
/// It cannot be created.
pub fn create_directory(directory: &Path) -> io::Result<()> {
    directory.parent().map_or(Ok(()), fs::create_dir_all)?;
    platform::create_private_directory(directory)?;
    let is_ours =
        directory.join(DATABASE).exists() || fs::read_dir(directory).is_ok_and(|mut held| held.next().is_none());
    if is_ours {
        // A failure is harmless, since the profile's files are private in any case.
        _ = platform::make_private(directory);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn profile_name_is_one_path_component() {
        assert!(directory("work-2").unwrap().ends_with("samira/work-2"));
        for name in ["", ".", "..", ".x", "a/b", "é", &"x".repeat(65)] {
            assert_matches!(directory(name), Err(ProfileError::Name(_)), "{name}");
        }
    }

    #[test]
    fn profile_is_locked_and_private() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("deep/er");
        let profile = Profile::open(&directory).unwrap();
        let database = profile.database().unwrap();
        assert_matches!(Profile::open(&directory), Err(ProfileError::InUse(path)) if path == directory);
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(&directory), mode(&database), mode(&directory.join("lock"))), (0o700, 0o600, 0o600));
        // A process that is being started has a copy of the lock for a moment.
        let copy = profile.lock.try_clone().unwrap();
        drop(profile);
        assert!(Profile::open(&directory).is_ok());
        drop(copy);
        // An existing directory has the permissions that `mkdir` gives.
        let open = |directory: &Path| fs::set_permissions(directory, fs::Permissions::from_mode(0o755)).unwrap();
        open(&directory);
        assert!(Profile::open(&directory).is_ok());
        assert_eq!(mode(&directory), 0o700);
        // A directory with other content stays open, since others may need it.
        open(root.path());
        assert!(Profile::open(root.path()).is_ok());
        assert_eq!((mode(root.path()), mode(&root.path().join("lock"))), (0o755, 0o600));
    }
}
