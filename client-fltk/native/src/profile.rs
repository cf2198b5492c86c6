//! Directory of a profile, private to its owner and used by one process at a time.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// File name of the database in a profile's directory.
pub const DATABASE: &str = "profile.db";

/// Name of the profile if none is chosen.
pub const DEFAULT: &str = "default";

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// Neither `XDG_DATA_HOME` nor `HOME` is set, so the user has no data directory.
    #[error("neither HOME nor XDG_DATA_HOME is set: specify a directory with --data-dir")]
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
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    below(profile, variable("XDG_DATA_HOME"), variable("HOME"))
}

fn below(profile: &str, data: Option<PathBuf>, home: Option<PathBuf>) -> Result<PathBuf, ProfileError> {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if profile.is_empty() || profile.len() > 64 || profile.starts_with('.') || !profile.chars().all(fits) {
        return Err(ProfileError::Name(profile.chars().take(64).collect()));
    }
    // The XDG specification requires that relative paths are ignored.
    let data = data.filter(|path| path.is_absolute()).or_else(|| home.map(|home| home.join(".local/share")));
    Ok(data.ok_or(ProfileError::NoHome)?.join("samira").join(profile))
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
        if let Some(parent) = directory.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            fs::create_dir_all(parent).map_err(failed(parent))?;
        }
        match DirBuilder::new().mode(0o700).create(directory) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(failed(directory)(error)),
            _ => {}
        }
        restrict_permissions(directory);
        let lock_path = directory.join("lock");
        let lock = open_private(&lock_path).map_err(failed(&lock_path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(ProfileError::InUse(directory.to_owned())),
            Err(TryLockError::Error(error)) => return Err(failed(&lock_path)(error)),
        }
        Ok(Self { directory: directory.to_owned(), lock })
    }

    /// Path of the database, which only its owner may read and write. A missing file is created.
    ///
    /// # Errors
    /// [`ProfileError::Io`] if the file cannot be created or its permissions cannot be set.
    pub fn database(&self) -> Result<PathBuf, ProfileError> {
        let path = self.directory.join(DATABASE);
        let failed = |source| ProfileError::Io { path: path.clone(), source };
        let file = open_private(&path).map_err(failed)?;
        // SQLite gives its write-ahead log the same permissions as this file.
        file.set_permissions(fs::Permissions::from_mode(0o600)).map_err(failed)?;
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
    OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(path)
}

/// Removes group and other permissions from an existing directory if it is empty or holds a profile. Any other
/// directory may be shared, and the profile's files are private anyway.
fn restrict_permissions(directory: &Path) {
    let is_ours =
        directory.join(DATABASE).exists() || fs::read_dir(directory).is_ok_and(|mut held| held.next().is_none());
    if let Ok(found) = fs::metadata(directory)
        && is_ours
    {
        // A failure is harmless, since the profile's files are private in any case.
        let _ = fs::set_permissions(directory, fs::Permissions::from_mode(found.permissions().mode() & 0o7700));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profile_directory_follows_xdg() {
        let path = |text: &str| Some(PathBuf::from(text));
        let check = |profile, data, home, expected: &str| {
            assert_eq!(below(profile, data, home).map_err(|error| error.to_string()), Ok(expected.into()));
        };
        check("default", None, path("/home/al"), "/home/al/.local/share/samira/default");
        check("work-2", path("/data"), path("/home/al"), "/data/samira/work-2");
        check("x", path("relative"), path("/h"), "/h/.local/share/samira/x");
        assert!(matches!(below("x", None, None), Err(ProfileError::NoHome)));
        for name in ["", ".", "..", ".x", "a/b", "é", &"x".repeat(65)] {
            assert!(matches!(below(name, None, path("/h")), Err(ProfileError::Name(_))), "{name}");
        }
    }

    #[test]
    fn profile_is_locked_and_private() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("deep/er");
        let profile = Profile::open(&directory).unwrap();
        let database = profile.database().unwrap();
        assert!(matches!(Profile::open(&directory), Err(ProfileError::InUse(path)) if path == directory));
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
