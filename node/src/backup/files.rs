//! The attachments of a backup, in a directory beside it that all backups of the same server share.
//!
//! So each file is copied once, or linked if the directory is on the data disk. It is deleted with the last backup that
//! lists it.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read as _};
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::Path;

use chat_state::file::File;
use data_encoding::HEXLOWER;
use node_consensus::cluster::export;
use node_storage::files::{Directory, WriteError, Writer};
use node_storage::free_space::DataDisk;
use node_storage::inspect::Inspector;
use node_storage::no_follow;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::encryption::{Key, spellings};
use super::{BackupError, destination};
use crate::os::progress::ProgressBar;

/// Format version of the directory. A release that raises it writes the number to a file `format` there.
const FORMAT: u32 = 1;

/// What a backup holds of the files that its state lists.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Contents {
    /// Number of files that were copied.
    pub files: u64,
    /// Bytes of these files.
    pub file_bytes: u64,
    /// Files that the server lacked. The backup is incomplete unless this is 0.
    pub files_missing: u64,
    /// Files that were left out, on request or because the backup was piped.
    pub files_omitted: u64,
}

impl Contents {
    /// Whether the state lists no files, so that the manifest says nothing about them.
    pub fn is_empty(&self) -> bool {
        *self == Contents::default()
    }

    fn add(&mut self, file: &File) {
        self.files += 1;
        self.file_bytes += file.size;
    }
}

/// The directory with the files of the backups that the server `node` has written into `directory`, under this key or none.
pub(super) fn beside(directory: &Path, node: u64, key: Option<u32>) -> Directory {
    let key = key.map(|key| format!("-{key:08x}")).unwrap_or_default();
    Directory::at(directory.join(format!("samira-files-{node:016x}{key}")))
}

/// Whether a backup's directory has an intact copy of a file, which is encrypted if there is a `key`.
pub(super) fn verify(directory: &Directory, key: Option<&Key>, file: &File) -> bool {
    let Some(key) = key else { return directory.verify(file) };
    let mut hash = Sha256::new();
    directory.uncache(file.id);
    decrypt(key, file, directory.path(), |chunk| hash.update(chunk)) && hash.finalize()[..] == file.sha256
}

/// Passes the content of the encrypted copy in `directory` to `take`. Returns whether that was all of it.
fn decrypt(key: &Key, file: &File, directory: &Path, mut take: impl FnMut(&[u8])) -> bool {
    let mut take = |chunk: &[u8]| {
        take(chunk);
        Ok(())
    };
    let copy = no_follow::open(&directory.join(file.id.to_string()));
    copy.and_then(|mut copy| key.decrypt(&mut copy, &file.sha256, &mut take)).is_ok()
}

/// Writes an encrypted copy, if `from` has the file. One that a crash leaves incomplete fails [`verify`].
fn encrypt(key: &Key, file: &File, from: &Directory, to: &Directory) -> io::Result<()> {
    let Ok(plain) = no_follow::open(&from.path_of(file.id)) else { return Ok(()) };
    let mut copy = fs::File::create_new(to.path_of(file.id))?;
    key.encrypt(&mut plain.take(file.size), &file.sha256, &mut copy)?;
    copy.sync_all()?;
    destination::sync_directory(to.path())
}

/// The files of the node in the directory `data`, and its own copies.
fn of_node(data: &Path) -> Result<(Vec<File>, Directory), BackupError> {
    let directory = Directory::of_node(data, &export::identity(data)?.cluster_id);
    Ok((Inspector::of_state(&data.join("state.db"))?.files()?, directory))
}

/// A directory of files while a backup is written. It is locked, and dropping it removes what the backup has added.
pub(super) struct Transaction {
    directory: Directory,
    added: Vec<u64>,
    _lock: fs::File,
}

impl Transaction {
    pub(super) fn begin(directory: Directory) -> Result<Transaction, BackupError> {
        Ok(Transaction { _lock: lock(&directory)?, directory, added: Vec::new() })
    }

    pub(super) fn commit(mut self) {
        self.added.clear();
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        let mut writer = Writer::beside(self.directory.clone());
        // The next backup reuses a file that stays.
        self.added.iter().for_each(|&id| drop(writer.remove(id)));
    }
}

/// Makes sure that the directory of `transaction` has a verified copy of each of `listed`, from the node on `disk`.
///
/// Copies from earlier backups are read again, because a backup that says "checked" must be restorable.
pub(super) fn copy(
    listed: &[File],
    disk: &DataDisk,
    transaction: &mut Transaction,
    key: Option<&Key>,
) -> Result<Contents, BackupError> {
    let data = disk.data();
    let Transaction { directory: to, added, .. } = transaction;
    let from = Directory::of_node(data, &export::identity(data)?.cluster_id);
    let mut writer = Writer::beside(to.clone());
    let mut uncopied = Vec::new();
    for file in listed.iter().filter(|file| !verify(to, key, file)) {
        added.extend((!to.has(file.id)).then_some(file.id));
        writer.mark_damaged(file.id).map_err(BackupError::write(to.path()))?;
        if key.is_some() || !writer.link(file, &from) {
            uncopied.push(file);
        }
    }
    disk.check(to.path(), uncopied.iter().filter(|file| from.has(file.id)).map(|file| file.size).sum())?;
    let mut missing = BTreeSet::new();
    for file in uncopied {
        // Uploads go on meanwhile.
        disk.check(to.path(), file.size)?;
        match key {
            Some(key) => encrypt(key, file, &from, to).map_err(BackupError::write(to.path()))?,
            None => _ = writer.copy(file, &from.path_of(file.id)).map_err(BackupError::write(to.path()))?,
        }
        missing.extend((!verify(to, key, file)).then_some(file.id));
    }
    let mut contents = Contents::default();
    listed.iter().filter(|file| !missing.contains(&file.id)).for_each(|file| contents.add(file));
    if !missing.is_empty() {
        // A file that was deleted since the snapshot is no loss.
        contents.files_missing = of_node(data)?.0.iter().filter(|file| missing.contains(&file.id)).count() as u64;
    }
    Ok(contents)
}

/// Locks the files in `directory` against other backups of the same server, until the result is dropped. A directory of
/// a newer release is refused.
pub(super) fn lock(directory: &Directory) -> Result<fs::File, BackupError> {
    if format_of(directory).is_some_and(|found| found > FORMAT) {
        return Err(BackupError::unusable(
            directory.path(),
            "a newer release has written it. Use that release, or another directory",
        ));
    }
    no_follow::make_private_directory(directory.path()).map_err(BackupError::write(directory.path()))?;
    let lock =
        no_follow::open_to_append(&directory.path().join("lock")).map_err(BackupError::write(directory.path()))?;
    // Some network file systems have no locks.
    let _ = lock.lock();
    Ok(lock)
}

fn format_of(directory: &Directory) -> Option<u32> {
    /// Longer than any version.
    const BYTES_MAX: u64 = 16;
    let file = no_follow::open(&directory.path().join("format")).ok()?;
    io::read_to_string(file.take(BYTES_MAX)).ok()?.trim().parse().ok()
}

/// Runs `node files import`: gives the node on `disk` the files that it lacks, from the directory `from`.
///
/// # Errors
/// There is no node, or its disk cannot be written.
pub fn import(disk: &DataDisk, from: &Path, passphrase: Option<&str>) -> Result<Contents, BackupError> {
    let data = disk.data();
    fs::read_dir(from).map_err(BackupError::file(from))?;
    let (mut listed, directory) = of_node(data)?;
    listed.retain(|file| !directory.has(file.id));
    // A data directory may be given instead of its directory of files.
    let inner = directory.path().strip_prefix(data).map(|inner| from.join(inner)).ok().filter(|inner| inner.is_dir());
    if let Some(inner) = &inner
        && let Some(link) = inner.ancestors().take(2).find(|folder| folder.is_symlink())
    {
        return Err(BackupError::unusable(link, "it is a symbolic link. Name the directory with the files itself"));
    }
    let cluster_id = export::identity(data)?.cluster_id;
    let passphrases = passphrase.into_iter().flat_map(spellings);
    let keys: Vec<Key> = passphrases.map(|passphrase| Key::derive(&passphrase, &cluster_id)).collect();
    let contents = copy_missing(&listed, (inner.as_deref().unwrap_or(from), &keys), &directory, disk);
    chown_to_owner_of(data, &directory)?;
    contents
}

/// Files that are not in a directory.
pub(crate) trait FileSource {
    /// Opens the file with this hash, if there is one, and returns its name too.
    fn read(&mut self, sha256: &[u8; 32]) -> Option<(String, io::Result<Box<dyn io::Read + '_>>)>;
}

/// Like [`import`], for the files of `source`. Returns a warning for each that cannot be read.
pub(crate) fn import_from(disk: &DataDisk, mut source: impl FileSource) -> Result<Vec<String>, BackupError> {
    let (listed, directory) = of_node(disk.data())?;
    let mut writer = Writer::beside(directory.clone());
    let mut warnings = Vec::new();
    let bar = ProgressBar::new("Copying files", listed.len() as u64);
    let copied: Result<(), BackupError> =
        (0..).zip(&listed).filter(|(_, file)| !directory.has(file.id)).try_for_each(|(done, file)| {
            let Some((name, input)) = source.read(&file.sha256) else { return Ok(()) };
            disk.check_temporary(file.size)?;
            bar.set(done);
            let read = writer.copy_from(file, input).map_err(|error| full_or_failed(&directory, error))?;
            warnings.extend(read.err().map(|error| format!("cannot read {name}: {error}")));
            Ok(())
        });
    chown_to_owner_of(disk.data(), &directory)?;
    copied.map(|()| warnings)
}

/// Copies each file that `from` has under its id, as nodes and backups do, or under its SHA-256, as exports do.
/// A file may be encrypted with any of the `keys`.
pub(super) fn copy_missing(
    listed: &[File],
    (from, keys): (&Path, &[Key]),
    to: &Directory,
    disk: &DataDisk,
) -> Result<Contents, BackupError> {
    let mut writer = Writer::beside(to.clone());
    let mut contents = Contents::default();
    for file in listed {
        disk.check_temporary(file.size - writer.progress(file))?;
        for key in keys {
            let mut written = Ok(0);
            decrypt(key, file, from, |chunk| {
                if let Ok(offset) = written {
                    written = writer.append(file, offset, chunk);
                }
            });
            writer.discard(file.id);
            if let Err(error @ (WriteError::Full | WriteError::Io(_))) = written {
                return Err(full_or_failed(to, error));
            }
        }
        for name in [file.id.to_string(), format!("{}.damaged", file.id), HEXLOWER.encode(&file.sha256)] {
            writer.copy(file, &from.join(name)).map_err(|error| full_or_failed(to, error))?;
        }
        if writer.progress(file) == file.size {
            contents.add(file);
        } else {
            contents.files_missing += 1;
        }
    }
    Ok(contents)
}

fn full_or_failed(directory: &Directory, error: WriteError) -> BackupError {
    let source = match error {
        WriteError::Io(error) => error,
        WriteError::Full | WriteError::WrongHash => io::ErrorKind::StorageFull.into(),
    };
    BackupError::file(directory.path())(source)
}

/// As [`super::chown_to_directory_owner`], for the files of the node in the directory `data`.
pub(super) fn chown_to_owner_of(data: &Path, directory: &Directory) -> Result<(), BackupError> {
    let owner = fs::metadata(data).map_err(BackupError::file(data))?;
    // The server's user could otherwise have root give it any directory, by planting a link to it.
    no_follow::refuse_link(directory.path()).map_err(BackupError::file(data))?;
    if directory.path().is_dir() {
        for path in directory.path().ancestors().take(2) {
            lchown(path, Some(owner.uid()), Some(owner.gid())).map_err(BackupError::file(path))?;
        }
        super::chown_to_directory_owner(directory.path())?;
    }
    Ok(())
}

/// Result of `node files check`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checked {
    /// Number of files that match their hashes.
    pub intact: u64,
    /// Ids of the files that did not. They count as missing now.
    pub damaged: Vec<u64>,
    /// Ids of the files of which this server has no copy.
    pub missing: Vec<u64>,
}

/// Runs `node files check`: reads every file of the node in the directory `data`. `progress` receives the bytes that
/// were read, and those of all files.
///
/// # Errors
/// There is no node, or a damaged file cannot be renamed.
pub fn check(data: &Path, mut progress: impl FnMut(u64, u64)) -> Result<Checked, BackupError> {
    let (listed, directory) = of_node(data)?;
    let mut checked = Checked::default();
    let mut done = 0;
    let total = listed.iter().map(|file| file.size).sum();
    for file in listed {
        if directory.verify(&file) {
            checked.intact += 1;
        } else if directory.has(file.id) {
            Writer::beside(directory.clone()).mark_damaged(file.id).map_err(BackupError::file(directory.path()))?;
            checked.damaged.push(file.id);
        } else {
            checked.missing.push(file.id);
        }
        done += file.size;
        progress(done, total);
    }
    Ok(checked)
}

/// Number of files that the state in the directory `data` lists, and of which that node has no copy.
pub(super) fn count_missing(data: &Path) -> Result<u64, BackupError> {
    let (listed, directory) = of_node(data)?;
    Ok(listed.iter().filter(|file| !directory.has(file.id)).count() as u64)
}
