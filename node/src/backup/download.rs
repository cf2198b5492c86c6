//! A backup for an administrator to download: a ZIP archive of an encrypted backup and its encrypted attachments.
//!
//! The attachments are encrypted while they are sent, so a download needs disk space only for the messages. Hard links
//! keep an attachment that is deleted meanwhile.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use node_base::env::utc;
use node_storage::free_space::DataDisk;
use node_storage::no_follow;
use zeroize::Zeroizing;
use zip::CompressionMethod;
use zip::write::{SimpleFileOptions, ZipWriter};

use super::archive::{self, FileEncryption, Options, Written};
use super::passphrase::file::PassphraseFile;
use super::{BackupError, sealed, weak_passphrase};

/// Subdirectory of the data directory that holds a download until it is sent.
const STAGED: &str = "download";

/// A backup that is ready to be sent. Dropping it frees its disk space.
pub struct Download {
    written: Written,
    staged: Staged,
}

/// The directory [`STAGED`], which is removed when this is dropped.
struct Staged(PathBuf);

impl Drop for Staged {
    fn drop(&mut self) {
        // The next download or start removes what is left.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Removes what a killed server has left of a download in the data directory `data`.
pub fn remove_leftovers(data: &Path) {
    drop(Staged(data.join(STAGED)));
}

/// Reads the passphrase for a download. It blocks.
///
/// # Errors
/// The passphrase is unreadable or easy to guess.
pub fn strong_passphrase(file: &PassphraseFile) -> Result<Zeroizing<String>, BackupError> {
    let passphrase = sealed::passphrase(&file.in_use().ok_or(BackupError::NoPassphrase)?)?;
    if weak_passphrase::is_weak(&passphrase) {
        return Err(BackupError::Passphrase(
            "the recovery passphrase is too easy to guess for a backup that leaves the server. Ask the operator to change it",
        ));
    }
    Ok(passphrase)
}

impl Download {
    /// Makes a backup of the node on `disk`. It blocks, and only one may exist at a time.
    ///
    /// # Errors
    /// The passphrase is unreadable or easy to guess, the disk is too full, an attachment is missing, or the state cannot be read.
    pub fn prepare(disk: &DataDisk, passphrase_file: &PassphraseFile) -> Result<Download, BackupError> {
        let passphrase = strong_passphrase(passphrase_file)?;
        remove_leftovers(disk.data());
        let staged = Staged(disk.data().join(STAGED));
        no_follow::make_private_directory(&staged.0).map_err(BackupError::write(&staged.0))?;
        let options =
            Options { passphrase: Some(&passphrase), file_encryption: FileEncryption::Deferred, ..Options::default() };
        let written = archive::write(disk, &staged.0, options)?;
        match written.manifest.contents.files_missing {
            0 => Ok(Download { written, staged }),
            count => Err(BackupError::Incomplete { files_missing: count }),
        }
    }

    /// The name of the backup without an extension, such as `samira-2027-01-03-0930`.
    pub fn name(&self) -> String {
        format!("samira-{}", utc(self.written.manifest.time_ms).format("%F-%H%M"))
    }

    /// Writes the archive to `output`. Unpacked, it has the layout that `node restore` expects.
    ///
    /// # Errors
    /// A file cannot be read, or `output` fails. What was written is then incomplete.
    pub fn send(self, output: impl Write) -> io::Result<()> {
        let Written { part, manifest, listed, key, .. } = &self.written;
        let key = key.as_ref().expect("a download has a passphrase");
        // Encrypted data does not compress.
        let stored = SimpleFileOptions::default().compression_method(CompressionMethod::Stored).large_file(true);
        let mut zip = ZipWriter::new_stream(output);

        zip.start_file(format!("{}.backup", self.name()), stored)?;
        io::copy(&mut File::open(&part.path)?, &mut zip)?;

        let directory = manifest.files_beside(&part.path);
        let directory_name = directory.path().strip_prefix(&self.staged.0).map_err(io::Error::other)?;
        for file in listed.iter().filter(|file| directory.has(file.id)) {
            zip.start_file(format!("{}/{}", directory_name.display(), file.id), stored)?;
            let mut content = io::Read::take(no_follow::open(&directory.path_of(file.id))?, file.size);
            key.encrypt_chunks(&mut content, &file.sha256, |_, bytes| zip.write_all(bytes))?;
        }
        zip.finish()?.flush()
    }
}
