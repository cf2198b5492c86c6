//! Opens a backup for a restore or a check.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read, Write as _};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use node_storage::files::Directory;
use node_storage::free_space::DataDisk;
use node_storage::no_follow;
use zeroize::Zeroizing;

use super::archive::{self, Envelope, Manifest};
use super::destination::{Temporary, remove_leftovers};
use super::encryption::{Key, spellings};
use super::{BackupError, CHANGED, weak_passphrase};

/// A backup that is open for reading. A piped or encrypted backup is first copied to a temporary file, because SQLite
/// needs an unencrypted, regular file.
pub struct Input {
    /// Path of the unencrypted backup, which is the given file or its temporary copy.
    pub(super) path: PathBuf,
    /// The temporary copy at `path`, if one was needed. Dropping it deletes the file.
    pub(super) temporary: Option<Temporary>,
    pub(super) manifest: Manifest,
    pub(super) passphrase: Option<Zeroizing<String>>,
    /// The directory beside the backup that holds its attached files, unless the operator wants them left out.
    pub(super) files_directory: Option<Directory>,
    /// The key of the attached files, if they are encrypted.
    pub(super) files_key: Option<Key>,
}

impl Input {
    /// Opens the backup at the path `given`, or reads it from standard input if the path is `-`. If the backup is
    /// encrypted and no `passphrase` is given, this prompts for one at the terminal.
    ///
    /// # Errors
    /// [`BackupError`] if the file is not a backup, was modified, or is from a pre-release build; if the passphrase is
    /// missing or wrong; if the directory for temporary files (`TMPDIR`) cannot be written; or, `with_files`, if the
    /// directory of the attached files is a symbolic link.
    pub fn open(
        given: &Path,
        mut passphrase: Option<Zeroizing<String>>,
        with_files: bool,
    ) -> Result<Input, BackupError> {
        if given.is_dir() {
            let why = match newest_in(given) {
                Some(newest) => format!("this is a directory, and its newest backup is {}", newest.display()),
                None => "this is a directory, and it contains no backup".to_owned(),
            };
            return Err(BackupError::unusable(given, &why));
        }

        let mut temporary = spool(given)?;
        let mut path = temporary.as_ref().map_or(given, |copy| &copy.path).to_owned();
        node_storage::refuse_unknown_format(&path)?;
        let manifest = archive::manifest(&path)?;

        let mut files_key = None;
        if let Some(envelope) = &manifest.envelope {
            let typed = passphrase.map_or_else(ask_for_passphrase, Ok)?;
            let (phrase, key) = find_key(&typed, &manifest, envelope)?;
            let decrypted = decrypt(&path, &manifest, envelope, &key)?;
            path.clone_from(&decrypted.path);
            temporary = Some(decrypted);
            passphrase = Some(phrase);
            if manifest.files_key.is_some() {
                files_key = Some(key);
            }
        }

        let files_directory = with_files.then(|| manifest.files_beside(&no_follow::resolve_named(given)));
        if let Some(directory) = &files_directory {
            no_follow::refuse_link(directory.path()).map_err(BackupError::file(given))?;
        }
        Ok(Input { path, temporary, manifest, passphrase, files_directory, files_key })
    }

    /// Whether the backup contains the private key of the cluster's CA.
    pub fn has_keys(&self) -> bool {
        self.manifest.keys.is_some()
    }

    /// Whether the backup has a passphrase that would be refused as a new one.
    pub fn has_weak_passphrase(&self) -> bool {
        self.has_keys() && self.passphrase.as_ref().is_some_and(|passphrase| weak_passphrase::is_weak(passphrase))
    }
}

/// The most recent backup in `directory` or in its direct subdirectories.
fn newest_in(directory: &Path) -> Option<PathBuf> {
    let backups = archive::backups_in(directory).into_iter();
    backups.map(|(path, manifest)| (manifest.time_ms, path)).max().map(|(_, path)| path)
}

fn ask_for_passphrase() -> Result<Zeroizing<String>, BackupError> {
    if io::stdin().is_terminal()
        && let Ok(typed) = rpassword::prompt_password("Recovery passphrase: ")
    {
        return Ok(Zeroizing::new(typed));
    }
    Err(BackupError::Passphrase(
        "this backup is encrypted: put its passphrase into a file, and give that with --passphrase-file",
    ))
}

/// The spelling of the `typed` passphrase with which the backup was encrypted, and its key.
fn find_key(typed: &str, manifest: &Manifest, envelope: &Envelope) -> Result<(Zeroizing<String>, Key), BackupError> {
    for passphrase in spellings(typed) {
        let key = Key::derive(&passphrase, &manifest.cluster_id);
        if key.id() == envelope.key {
            return Ok((passphrase, key));
        }
    }
    Err(BackupError::Passphrase(
        "the passphrase does not open this backup, or its cluster id was changed. Check it for typing errors: if Samira \
         has printed it, it has six groups of four characters",
    ))
}

/// Decrypts the backup `file` into a temporary file, and checks that the manifest inside matches the unencrypted `manifest`.
fn decrypt(file: &Path, manifest: &Manifest, envelope: &Envelope, key: &Key) -> Result<Temporary, BackupError> {
    // The checksum is verified first, so that a damaged backup is not reported as a problem with the temporary file.
    archive::verify(file)?;
    let mut stream = File::open(file).map_err(BackupError::file(file))?.take(envelope.stream_bytes);
    let context = archive::context(&archive::file_ids(file, manifest)?);
    let plain =
        temporary(manifest.bytes, |plain| key.decrypt(&mut stream, &context, &mut |chunk| plain.write_all(chunk)))?;
    if archive::manifest(&plain.path)? != (Manifest { envelope: None, ..manifest.clone() }) {
        return Err(BackupError::unusable(file, CHANGED));
    }
    Ok(plain)
}

/// Copies a backup from standard input or a named pipe to a temporary file, because its manifest is at the end and a
/// pipe cannot seek. Returns `None` if `path` is not a pipe.
fn spool(path: &Path) -> Result<Option<Temporary>, BackupError> {
    let mut pipe: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else if fs::metadata(path).is_ok_and(|found| found.file_type().is_fifo()) {
        Box::new(File::open(path).map_err(BackupError::file(path))?)
    } else {
        return Ok(None);
    };
    temporary(0, |file| io::copy(&mut pipe, file).map(drop)).map(Some)
}

/// Checks that the temporary directory has space for `bytes`, creates a file there, and lets `fill` write it.
fn temporary(bytes: u64, fill: impl FnOnce(&mut File) -> io::Result<()>) -> Result<Temporary, BackupError> {
    let directory = std::env::temp_dir();
    // An earlier command that was killed may have left a decrypted backup in this directory.
    remove_leftovers(&[&directory], &directory, 0);
    let write = || {
        DataDisk::new(&directory, None).check_temporary(bytes).map_err(io::Error::other)?;
        let mut temporary = Temporary::for_backup(&directory, &directory, 0).map_err(io::Error::other)?;
        fill(&mut temporary.file).map(|()| temporary)
    };
    write().map_err(|source| BackupError::Unpack { directory, source })
}
