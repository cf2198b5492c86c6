//! Opens a backup for a restore or a check.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read, Write as _};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use node_storage::files::Directory;
use node_storage::free_space::DataDisk;
use zeroize::Zeroizing;

use super::archive::{self, Envelope, Manifest};
use super::destination::{Temporary, remove_leftovers};
use super::encryption::Key;
use super::{BackupError, CHANGED};

/// A backup to be read. One that is piped or encrypted is copied to a temporary file, because SQLite needs a plain one.
pub struct Input {
    /// Path of the plain backup.
    pub(super) path: PathBuf,
    pub(super) temporary: Option<Temporary>,
    pub(super) manifest: Manifest,
    pub(super) passphrase: Option<Zeroizing<String>>,
    /// The directory of its attachments, and their key if they are encrypted.
    pub(super) files: (Directory, Option<Key>),
}

impl Input {
    /// Opens the backup at `given`, or on standard input for `-`. Asks at the terminal if it needs a passphrase and has none.
    ///
    /// # Errors
    /// It is no backup or was changed, the passphrase is missing or wrong, or the directory for temporary files (`TMPDIR`)
    /// cannot be written.
    pub fn open(given: &Path, mut passphrase: Option<Zeroizing<String>>) -> Result<Input, BackupError> {
        if given.is_dir() {
            let why = newest_in(given)
                .map_or("it contains no backup".into(), |it| format!("its newest backup is {}", it.display()));
            return Err(BackupError::unusable(given, &format!("this is a directory, and {why}")));
        }
        let mut temporary = spool(given)?;
        let path = |temporary: &Option<Temporary>| temporary.as_ref().map_or(given, |it| &it.path).to_owned();
        node_storage::refuse_pre_release(&path(&temporary))?;
        let manifest = archive::manifest(&path(&temporary))?;
        let mut files_key = None;
        if let Some(envelope) = &manifest.envelope {
            let typed = passphrase.map_or_else(ask, Ok)?;
            let key = Key::derive(&typed, &manifest.cluster_id);
            temporary = Some(decrypt(&path(&temporary), &manifest, envelope, &key)?);
            passphrase = Some(typed);
            files_key = manifest.files_key.map(|_| key);
        }
        let files = (manifest.files_beside(given), files_key);
        Ok(Input { path: path(&temporary), temporary, manifest, passphrase, files })
    }

    /// Whether the backup has the cluster's keys.
    pub fn has_keys(&self) -> bool {
        self.manifest.keys.is_some()
    }
}

/// The most recent backup in `directory`, or in the subdirectory of any server there.
fn newest_in(directory: &Path) -> Option<PathBuf> {
    let list = |directory: PathBuf| fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let paths = list(directory.to_owned()).flat_map(|path| list(path.clone()).chain([path]));
    let backups = paths.filter(|path| path.extension().is_some_and(|it| it == "backup") && path.is_file());
    backups.filter_map(|path| Some((archive::manifest(&path).ok()?.time_ms, path))).max().map(|(_, path)| path)
}

fn ask() -> Result<Zeroizing<String>, BackupError> {
    let typed = io::stdin().is_terminal().then(|| rpassword::prompt_password("Recovery passphrase: ").ok()).flatten();
    let missing = "this backup is encrypted: put its passphrase into a file, and give that with --passphrase-file";
    typed.map(Zeroizing::new).ok_or(BackupError::Passphrase(missing))
}

fn decrypt(file: &Path, manifest: &Manifest, envelope: &Envelope, key: &Key) -> Result<Temporary, BackupError> {
    if key.id() != envelope.key {
        return Err(BackupError::Passphrase("the passphrase does not open this backup, or its cluster id was changed"));
    }
    // This tells damage from the errors of the temporary file.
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

/// Copies a piped backup, whose manifest is at the end.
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

/// Creates a temporary file for at least `bytes`, and fills it.
fn temporary(bytes: u64, fill: impl FnOnce(&mut File) -> io::Result<()>) -> Result<Temporary, BackupError> {
    let directory = std::env::temp_dir();
    // A killed command leaves decrypted messages there.
    remove_leftovers(&[&directory], &directory, 0);
    let write = || {
        DataDisk::new(&directory, None).check_temporary(bytes).map_err(io::Error::other)?;
        let mut temporary = Temporary::for_backup(&directory, &directory, 0).map_err(io::Error::other)?;
        fill(&mut temporary.file).map(|()| temporary)
    };
    write().map_err(|source| BackupError::Unpack { directory, source })
}
