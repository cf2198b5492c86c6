//! Attachments on the local disk: the copies that wait in the outbox, and downloads.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use client_core::files::{Location, name_to_save};
use client_core::model::Blob;
use data_encoding::HEXLOWER;
// Without SHA instructions, ring's assembly is twice as fast as the crate `sha2`.
use ring::digest::{Context, SHA256};
use tempfile::NamedTempFile;

use super::http::{BUFFER_BYTES, Request, Response};
use crate::env::random;
use crate::platform;

/// The bytes of a profile's unsent attachments, each in a file whose name is its key.
///
/// They are copies, so a message is sent as it was attached, even days later. The driver deletes each when its message
/// leaves the outbox, and at its start all that belong to no message.
#[derive(Debug, Clone)]
pub struct Outbox(PathBuf);

impl Outbox {
    /// The outbox of the profile in this directory.
    #[must_use]
    pub fn of_profile(directory: &Path) -> Outbox {
        Outbox(directory.join("outbox"))
    }

    /// Copies `source` durably, and returns the blob for its attachment. The profile's driver must be running. `progress`
    /// receives the bytes so far.
    ///
    /// # Errors
    /// The source is empty or cannot be read, or the copy cannot be written. Nothing is left of it then.
    pub fn add(&self, source: impl Read, progress: impl FnMut(u64)) -> io::Result<Blob> {
        platform::create_private_directory(&self.0)?;
        let key = random().max(1);
        let write = || {
            let mut copy = Hashed::new(platform::private_file().write(true).create_new(true).open(self.path(key))?);
            copy.append(source, progress).map_err(|(CopyError::Read(error) | CopyError::Write(error))| error)?;
            if copy.bytes == 0 {
                return Err(io::Error::other("it is empty"));
            }
            copy.writer.sync_all()?;
            self.0.ancestors().take(2).try_for_each(platform::sync_directory)?;
            Ok(Blob { file: 0, key, size: copy.bytes, digest: copy.digest() })
        };
        write().inspect_err(|_| self.remove(key))
    }

    /// The bytes with this key.
    ///
    /// # Errors
    /// There are none, or the disk has failed.
    pub fn read(&self, key: u64) -> io::Result<Vec<u8>> {
        fs::read(self.path(key))
    }

    /// Opens the bytes with this key, for a file that is too large to [read](Outbox::read).
    ///
    /// # Errors
    /// There are none, or the disk has failed.
    pub fn open(&self, key: u64) -> io::Result<File> {
        File::open(self.path(key))
    }

    /// Deletes the bytes with this key, if there are any.
    pub fn remove(&self, key: u64) {
        // What stays is deleted at the next start.
        let _ = fs::remove_file(self.path(key));
    }

    pub(crate) fn path(&self, key: u64) -> PathBuf {
        self.0.join(key.to_string())
    }

    pub(crate) fn keys(&self) -> BTreeSet<u64> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
    }
}

/// A writer, with the count and the hash of what it has taken.
struct Hashed<W> {
    writer: W,
    bytes: u64,
    sha256: Context,
}

enum CopyError {
    Read(io::Error),
    Write(io::Error),
}

impl<W: Write> Hashed<W> {
    fn new(writer: W) -> Self {
        Hashed { writer, bytes: 0, sha256: Context::new(&SHA256) }
    }

    fn append(&mut self, mut source: impl Read, mut progress: impl FnMut(u64)) -> Result<(), CopyError> {
        let mut buffer = vec![0; BUFFER_BYTES];
        loop {
            let bytes = match source.read(&mut buffer) {
                Ok(0) => return Ok(()),
                Ok(count) => &buffer[..count],
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(CopyError::Read(error)),
            };
            self.writer.write_all(bytes).map_err(CopyError::Write)?;
            self.sha256.update(bytes);
            self.bytes += bytes.len() as u64;
            progress(self.bytes);
        }
    }

    fn digest(&self) -> String {
        HEXLOWER.encode(self.sha256.clone().finish().as_ref())
    }
}

/// Why a download is not complete.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// The node failed or refused, for this reason. The download can be resumed from a new location.
    #[error("{0}")]
    Interrupted(String),
    /// The bytes are not those that the sender has uploaded.
    #[error("the downloaded bytes do not match the file's SHA-256")]
    WrongHash,
    /// The destination cannot be written.
    #[error(transparent)]
    Write(io::Error),
}

/// A download into a writer, which can be resumed on another node.
pub struct Download<W>(Hashed<W>);

impl<W: Write> Download<W> {
    /// Begins a download.
    pub fn new(writer: W) -> Self {
        Download(Hashed::new(writer))
    }

    /// Bytes that were written so far.
    pub fn bytes(&self) -> u64 {
        self.0.bytes
    }

    /// Downloads the rest of the file and verifies all of it. It blocks, and `progress` receives the bytes so far.
    ///
    /// # Errors
    /// See [`DownloadError`].
    pub fn resume(&mut self, from: &Location, progress: impl FnMut(u64)) -> Result<(), DownloadError> {
        let interrupted = |error: io::Error| DownloadError::Interrupted(format!("{}: {error}", from.address));
        if let left @ 1.. = from.size.saturating_sub(self.0.bytes) {
            let Response { status, body, .. } =
                Request::get(from, self.0.bytes).and_then(Request::response).map_err(interrupted)?;
            if status != 206 {
                return Err(DownloadError::Interrupted(match status {
                    503 => "no reachable server has this file now".to_owned(),
                    status => format!("{address} answered with HTTP status {status}", address = from.address),
                }));
            }
            self.0.append(body.take(left), progress).map_err(|error| match error {
                CopyError::Read(error) => interrupted(error),
                CopyError::Write(error) => DownloadError::Write(error),
            })?;
        }
        if self.0.bytes < from.size {
            return Err(interrupted(ErrorKind::UnexpectedEof.into()));
        }
        if self.0.digest() == from.digest { Ok(()) } else { Err(DownloadError::WrongHash) }
    }

    /// The writer.
    pub fn into_inner(self) -> W {
        self.0.writer
    }
}

/// Creates a file in `directory` for a download. It is deleted unless it is passed to [`save`].
///
/// # Errors
/// The directory cannot be written.
pub fn temporary_in(directory: &Path) -> io::Result<NamedTempFile> {
    tempfile::Builder::new().prefix("samira-").suffix(".part").make_in(directory, |path| File::create_new(path))
}

/// Gives a download a safe form of the `name` that its sender chose, and returns its path. No file is replaced.
///
/// # Errors
/// The file cannot be fsynced or renamed.
pub fn save(mut download: NamedTempFile, name: &str) -> io::Result<PathBuf> {
    download.as_file().sync_all()?;
    for attempt in 1..=u32::MAX {
        let path = download.path().with_file_name(name_to_save(name, attempt));
        download = match download.persist_noclobber(&path) {
            Ok(_) => {
                platform::mark_as_download(&path);
                return Ok(path);
            }
            Err(failed) if failed.error.kind() == ErrorKind::AlreadyExists => failed.file,
            Err(failed) => return Err(failed.error),
        };
    }
    Err(ErrorKind::AlreadyExists.into())
}
