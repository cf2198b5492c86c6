//! The bytes of attachments, each in a plain file whose name is its id (docs/adr/0055).
//!
//! | name | content |
//! |---|---|
//! | `ID` | the bytes, followed by the CRC-32 of each chunk, little-endian. It matched its SHA-256 and is fsynced |
//! | `ID.part` | the bytes that have arrived. Only the process that wrote them trusts them |
//! | `ID.copy` | the same, while a command of the operator copies it |
//! | `ID.damaged` | a former `ID` with a bad chunk. Its other chunks are still served, until it is repaired |
//!
//! The directory is the only index. [`Directory`] reads it from any thread or process, and one [`Writer`] changes it.
//! Neither follows a symbolic link in it, because root uses them in directories that somebody else can write. A link counts
//! as a missing copy.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::{Path, PathBuf};

use chat_state::file::File;
// Without SHA instructions, ring's assembly is twice as fast as the crate `sha2`.
use ring::digest::{Context, SHA256};

use crate::{fault, no_follow};

/// Bytes that one CRC-32 covers, and so the least that a read takes from the disk.
pub const CHUNK_BYTES: usize = 32 << 10;

/// Bytes after which a partial file is fsynced. With more dirty pages, an fsync of the Raft log may wait so long that an
/// election begins.
const FSYNC_BYTES: u64 = 1 << 20;

/// Bytes that are read at a time when a whole file is copied or verified.
const COPY_BYTES: usize = 32 * CHUNK_BYTES;

const CRC_BYTES: usize = 4;
const COMPLETE: &str = "";
const PARTIAL: &str = ".part";
const DAMAGED: &str = ".damaged";
const COPYING: &str = ".copy";

/// Errors of writing a file. The partial file is discarded.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// All bytes have arrived, and they do not have the file's SHA-256.
    #[error("its content does not match its SHA-256")]
    WrongHash,
    /// The disk has no space for the file.
    #[error("the disk has no space for it")]
    Full,
    /// The disk has failed.
    #[error(transparent)]
    Io(io::Error),
}

impl From<io::Error> for WriteError {
    fn from(error: io::Error) -> WriteError {
        if fault::is_full(&error) { WriteError::Full } else { WriteError::Io(error) }
    }
}

/// Bytes from a copy of a file.
#[derive(Default)]
pub struct Range {
    /// The bytes. They end early at the end of the file or at a bad chunk, and there are none without a copy.
    pub bytes: Vec<u8>,
    /// Whether the complete copy has a bad chunk in the range, so that [`Writer::mark_damaged`] is due.
    pub is_damaged: bool,
}

/// Leaves out the content of the file, which must not be logged.
impl std::fmt::Debug for Range {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Range")
            .field("len", &self.bytes.len())
            .field("is_damaged", &self.is_damaged)
            .finish_non_exhaustive()
    }
}

/// A directory of files, which need not exist yet.
#[derive(Debug, Clone)]
pub struct Directory(PathBuf);

impl Directory {
    /// The directory at `path`.
    pub fn at(path: PathBuf) -> Directory {
        Directory(path)
    }

    /// The directory of a node. Ids are unique only within a cluster, and a data directory may serve another one later.
    pub fn of_node(data: &Path, cluster_id: &str) -> Directory {
        Directory(data.join("files").join(cluster_id))
    }

    /// Path of the directory.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Path of the complete copy of the file with this id.
    pub fn path_of(&self, id: u64) -> PathBuf {
        self.named(id, COMPLETE)
    }

    fn named(&self, id: u64, suffix: &str) -> PathBuf {
        self.0.join(format!("{id}{suffix}"))
    }

    /// Whether there is a complete copy that is not known to be damaged.
    pub fn has(&self, id: u64) -> bool {
        no_follow::is_file(&self.path_of(id))
    }

    /// The id of every copy, and whether it is complete. Other names are ignored.
    ///
    /// # Errors
    /// The directory exists, and cannot be read.
    pub fn list(&self) -> io::Result<Vec<(u64, bool)>> {
        let mut found = Vec::new();
        for entry in unless_missing(fs::read_dir(&self.0))?.into_iter().flatten() {
            let entry = entry?;
            let name = entry.file_name().into_string().unwrap_or_default();
            let id =
                [PARTIAL, DAMAGED, COPYING].into_iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(&name);
            let is_complete = id == name && entry.file_type().is_ok_and(|kind| kind.is_file());
            found.extend(id.parse().ok().map(|number: u64| (number, is_complete)));
        }
        Ok(found)
    }

    /// Reads up to `count` bytes that match their checksums, from the complete or the damaged copy.
    pub fn read(&self, file: &File, offset: u64, count: usize) -> Range {
        let wanted = file.size.saturating_sub(offset).min(count as u64) as usize;
        let read = |copy: fs::File| read_verified(&copy, file.size, offset, wanted).unwrap_or_default();
        match no_follow::open(&self.path_of(file.id)).map(read) {
            Ok(bytes) => Range { is_damaged: bytes.len() < wanted, bytes },
            Err(_) => {
                let bytes = no_follow::open(&self.named(file.id, DAMAGED)).map(read).unwrap_or_default();
                Range { bytes, is_damaged: false }
            }
        }
    }

    /// Reads up to `count` bytes of a partial file. Nothing has verified them.
    ///
    /// # Errors
    /// There is no partial file, or the disk has failed.
    pub fn read_partial(&self, file: &File, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; file.size.saturating_sub(offset).min(count as u64) as usize];
        let count = no_follow::open(&self.named(file.id, PARTIAL))?.read_at(&mut bytes, offset)?;
        bytes.truncate(count);
        Ok(bytes)
    }

    /// Asks the kernel to drop a copy from the page cache, so that the next read tests the disk.
    pub fn uncache(&self, id: u64) {
        if let Ok(copy) = no_follow::open(&self.path_of(id)) {
            crate::uncache(&copy);
        }
    }

    /// Whether the complete copy on the disk matches its checksums and the file's SHA-256.
    pub fn verify(&self, file: &File) -> bool {
        self.uncache(file.id);
        let mut hash = Context::new(&SHA256);
        for offset in (0..file.size).step_by(COPY_BYTES) {
            hash.update(&self.read(file, offset, COPY_BYTES).bytes);
        }
        self.has(file.id) && hash.finish().as_ref() == file.sha256
    }

    /// Creates and removes a file, as an upload would.
    ///
    /// # Errors
    /// The error of the system.
    pub fn probe(&self) -> io::Result<()> {
        let path = self.0.join("probe");
        self.create()?;
        no_follow::create(&path)?.write_all(b"x")?;
        fs::remove_file(path)
    }

    /// Creates the directory, and its parent, durably.
    fn create(&self) -> io::Result<()> {
        if !self.0.is_dir() {
            DirBuilder::new().recursive(true).mode(0o700).create(&self.0)?;
            self.0.ancestors().take(2).try_for_each(crate::schema::sync_directory)?;
        }
        Ok(())
    }
}

/// Reads `count` bytes of a copy of a file of `size` bytes, up to the first bad chunk.
fn read_verified(copy: &fs::File, size: u64, offset: u64, count: usize) -> io::Result<Vec<u8>> {
    let first = offset / CHUNK_BYTES as u64;
    let skipped = offset as usize % CHUNK_BYTES;
    let start = offset - skipped as u64;
    let chunks = (skipped + count).div_ceil(CHUNK_BYTES);
    let mut bytes = vec![0; size.saturating_sub(start).min((chunks * CHUNK_BYTES) as u64) as usize];
    let mut crcs = vec![0; chunks * CRC_BYTES];
    copy.read_exact_at(&mut bytes, start)?;
    copy.read_exact_at(&mut crcs, size + first * CRC_BYTES as u64)?;
    let pairs = bytes.chunks(CHUNK_BYTES).zip(crcs.chunks(CRC_BYTES));
    let good = pairs.take_while(|(chunk, crc)| crc32fast::hash(chunk).to_le_bytes() == *crc).count();
    bytes.truncate((good * CHUNK_BYTES).min(skipped + count));
    bytes.drain(..skipped.min(bytes.len()));
    Ok(bytes)
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// The only writer of a directory.
///
/// A partial file from an earlier process is overwritten and not resumed, because a power loss may have torn it. The
/// other nodes still have their parts.
pub struct Writer {
    directory: Directory,
    /// End of the names of partial files.
    suffix: &'static str,
    partial: BTreeMap<u64, Partial>,
}

/// The checksums of a partial file.
struct Partial {
    bytes: u64,
    sha256: Context,
    /// CRC-32 of each chunk. The last may cover only a part of its chunk so far.
    crcs: Vec<u32>,
}

impl Writer {
    /// Begins to write a directory. An earlier process may have died between a rename and its fsync, so this fsyncs.
    ///
    /// # Errors
    /// The directory exists, and the disk has failed.
    pub fn open(directory: Directory) -> io::Result<Writer> {
        if let Some(opened) = unless_missing(fs::File::open(&directory.0))? {
            opened.sync_all()?;
        }
        Ok(Writer { directory, suffix: PARTIAL, partial: BTreeMap::new() })
    }

    /// A second writer for another process, whose partial files have other names.
    pub fn beside(directory: Directory) -> Writer {
        Writer { directory, suffix: COPYING, partial: BTreeMap::new() }
    }

    /// Bytes of a file that are here. If that is its size, the copy is verified and durable.
    pub fn progress(&self, file: &File) -> u64 {
        match self.partial.get(&file.id) {
            Some(partial) => partial.bytes,
            None if self.directory.has(file.id) => file.size,
            None => 0,
        }
    }

    /// Appends those of `bytes` that continue the file, and returns the new [`Writer::progress`]. `offset` is their
    /// position in the file.
    ///
    /// # Errors
    /// See [`WriteError`].
    pub fn append(&mut self, file: &File, offset: u64, bytes: &[u8]) -> Result<u64, WriteError> {
        let progress = self.progress(file);
        let known = progress.checked_sub(offset).and_then(|known| usize::try_from(known).ok());
        let new = known.and_then(|known| bytes.get(known..)).unwrap_or_default();
        let new = &new[..(file.size - progress).min(new.len() as u64) as usize];
        if new.is_empty() {
            return Ok(progress);
        }
        self.write(file, new).inspect_err(|_| self.discard(file.id))
    }

    fn write(&mut self, file: &File, bytes: &[u8]) -> Result<u64, WriteError> {
        let directory = &self.directory;
        let path = self.directory.named(file.id, self.suffix);
        let new = || Partial { bytes: 0, sha256: Context::new(&SHA256), crcs: Vec::new() };
        let mut partial = self.partial.remove(&file.id).unwrap_or_else(new);
        let before = partial.bytes;
        if before == 0 {
            directory.create()?;
        }
        // No descriptor is kept, because an upload may pause for hours.
        let copy = if before == 0 { no_follow::create(&path)? } else { no_follow::open_to_write(&path)? };
        copy.write_all_at(bytes, before)?;
        partial.extend(bytes);
        let after = partial.bytes;
        if after < file.size {
            if after / FSYNC_BYTES != before / FSYNC_BYTES {
                copy.sync_data()?;
            }
            self.partial.insert(file.id, partial);
            return Ok(after);
        }
        if partial.sha256.finish().as_ref() != file.sha256 {
            return Err(WriteError::WrongHash);
        }
        let trailer: Vec<u8> = partial.crcs.into_iter().flat_map(u32::to_le_bytes).collect();
        copy.write_all_at(&trailer, file.size)?;
        copy.sync_data()?;
        fs::rename(&path, directory.path_of(file.id))?;
        // Not `WriteError::Full`, which is harmless: the copy has its name now, and would pass for a durable one.
        crate::schema::sync_directory(&path).map_err(WriteError::Io)?;
        unless_missing(fs::remove_file(directory.named(file.id, DAMAGED)))?;
        Ok(after)
    }

    /// Deletes the partial file with this id, if there is one.
    pub fn discard(&mut self, id: u64) {
        self.partial.remove(&id);
        // One that stays is overwritten by the next attempt, or deleted with its file.
        let _ = fs::remove_file(self.directory.named(id, self.suffix));
    }

    /// Copies a file from the beginning of the file at `source`, unless it is here. Returns false if the source is
    /// missing, unreadable, a symbolic link, or has other bytes.
    ///
    /// # Errors
    /// The copy cannot be written.
    pub fn copy(&mut self, file: &File, source: &Path) -> Result<bool, WriteError> {
        Ok(self.progress(file) == file.size || self.copy_from(file, no_follow::open(source))?.is_ok())
    }

    /// Copies a file from the beginning of `source`. The inner error says why the source is of no use.
    ///
    /// # Errors
    /// The copy cannot be written.
    pub fn copy_from(
        &mut self,
        file: &File,
        mut source: io::Result<impl io::Read>,
    ) -> Result<io::Result<()>, WriteError> {
        let Ok(input) = &mut source else { return Ok(source.map(drop)) };
        let mut bytes = Vec::new();
        for offset in (0..file.size).step_by(COPY_BYTES) {
            bytes.resize((file.size - offset).min(COPY_BYTES as u64) as usize, 0);
            if let Err(error) = input.read_exact(&mut bytes) {
                self.discard(file.id);
                return Ok(Err(error));
            }
            match self.append(file, offset, &bytes) {
                Err(error @ WriteError::WrongHash) => return Ok(Err(io::Error::other(error))),
                progress => progress?,
            };
        }
        Ok(Ok(()))
    }

    /// Adds a file as a hard link to its copy in `from`, which takes no space. Returns false if the file system cannot do
    /// that, or if that copy is missing, damaged or a symbolic link.
    pub fn link(&mut self, file: &File, from: &Directory) -> bool {
        let path = self.directory.path_of(file.id);
        if self.directory.create().and_then(|()| fs::hard_link(from.path_of(file.id), &path)).is_err() {
            return false;
        }
        let is_linked = self.directory.verify(file) && crate::schema::sync_directory(&path).is_ok();
        if !is_linked {
            let _ = fs::remove_file(path);
        }
        is_linked
    }

    /// Makes the complete copy with this id count as missing.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn mark_damaged(&mut self, id: u64) -> io::Result<()> {
        unless_missing(fs::rename(self.directory.path_of(id), self.directory.named(id, DAMAGED))).map(drop)
    }

    /// Deletes every copy with this id. The blocks are not overwritten.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn remove(&mut self, id: u64) -> io::Result<()> {
        self.discard(id);
        let remove = |suffix| unless_missing(fs::remove_file(self.directory.named(id, suffix))).map(drop);
        [COMPLETE, DAMAGED, COPYING].into_iter().try_for_each(remove)
    }
}

impl Partial {
    fn extend(&mut self, mut bytes: &[u8]) {
        self.sha256.update(bytes);
        while !bytes.is_empty() {
            let filled = self.bytes as usize % CHUNK_BYTES;
            let (part, rest) = bytes.split_at(bytes.len().min(CHUNK_BYTES - filled));
            let mut crc = crc32fast::Hasher::new_with_initial(self.crcs.pop_if(|_| filled != 0).unwrap_or(0));
            crc.update(part);
            self.crcs.push(crc.finalize());
            self.bytes += part.len() as u64;
            bytes = rest;
        }
    }
}
