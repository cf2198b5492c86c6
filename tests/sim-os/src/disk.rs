//! The simulated file system of one machine, including the effects of power loss.
//!
//! After a power loss, each block written since its file's last fsync is independently either old or new. The fsync
//! of a directory makes its entries durable, and the path to it, as on ext4, XFS and Btrfs. Of the other directory
//! operations, a random number of the oldest survive.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fastrand::Rng;
use libc::{EEXIST, EIO, ENOENT, ENOSPC, ENOTEMPTY, S_IFDIR, S_IFMT};

use crate::event_queue::Outcome;

/// Unit of atomic writes.
pub(crate) const BLOCK_BYTES: usize = 4096;

/// Condition of a machine's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskHealth {
    /// Minimum duration of an fsync.
    pub fsync_min: Duration,
    /// Maximum duration of an fsync. Each duration is random.
    pub fsync_max: Duration,
    /// Bytes by which the files can still grow.
    pub free_bytes: u64,
    /// Whether every write and fsync fails with `EIO`.
    pub fails: bool,
}

impl DiskHealth {
    /// A fast disk with plenty of free space.
    pub const HEALTHY: DiskHealth = DiskHealth {
        fsync_min: Duration::ZERO,
        fsync_max: Duration::from_millis(3),
        free_bytes: 64 << 30,
        fails: false,
    };
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Inode {
    /// Kind and permissions, as in `st_mode`.
    pub(crate) mode: u32,
    pub(crate) created: Duration,
    pub(crate) bytes: Vec<u8>,
    synced_length: usize,
    /// Last synced content of the blocks that were overwritten since, by offset.
    overwritten: BTreeMap<usize, Vec<u8>>,
}

impl Inode {
    pub(crate) fn is_directory(&self) -> bool {
        self.mode & S_IFMT == S_IFDIR
    }

    fn fsync(&mut self) {
        self.overwritten.clear();
        self.synced_length = self.bytes.len();
    }

    /// Keeps each unsynced block with a probability of `quarters` / 4.
    fn lose_power(&mut self, rng: &mut Rng, quarters: u32) {
        for (&offset, old) in self.overwritten.iter().filter(|_| rng.u32(..4) >= quarters) {
            self.bytes.iter_mut().skip(offset).zip(old).for_each(|(byte, old)| *byte = *old);
        }
        for offset in (self.synced_length / BLOCK_BYTES * BLOCK_BYTES..self.bytes.len()).step_by(BLOCK_BYTES) {
            if rng.u32(..4) >= quarters {
                let end = self.bytes.len().min(offset + BLOCK_BYTES);
                self.bytes[offset.max(self.synced_length)..end].fill(0);
            }
        }
        if rng.u32(..4) >= quarters {
            self.bytes.truncate(self.synced_length);
        }
        self.fsync();
    }
}

/// One atomic change of the directory tree.
#[derive(Debug, Clone)]
struct NameChange {
    removed: Option<PathBuf>,
    added: Option<(PathBuf, usize)>,
    is_synced: bool,
}

impl NameChange {
    fn apply(&self, names: &mut BTreeMap<PathBuf, usize>) {
        if let Some(path) = &self.removed {
            names.remove(path);
        }
        names.extend(self.added.clone());
    }

    fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.removed.iter().chain(self.added.iter().map(|(path, _)| path))
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Disk {
    pub(crate) health: DiskHealth,
    pub(crate) inodes: Vec<Inode>,
    pub(crate) names: BTreeMap<PathBuf, usize>,
    /// The directory tree before the oldest unsynced change, and all changes since.
    synced_names: BTreeMap<PathBuf, usize>,
    name_changes: Vec<NameChange>,
}

impl Disk {
    /// A disk with nothing but an empty `/tmp`.
    pub(crate) fn new() -> Self {
        let inodes = vec![Inode { mode: S_IFDIR | 0o755, ..Inode::default() }; 2];
        let names = BTreeMap::from([("/".into(), 0), ("/tmp".into(), 1)]);
        Disk { health: DiskHealth::HEALTHY, inodes, synced_names: names.clone(), names, name_changes: Vec::new() }
    }

    pub(crate) fn find(&self, path: &Path) -> Outcome<usize> {
        self.names.get(path).copied().ok_or(ENOENT)
    }

    pub(crate) fn children<'a>(&'a self, directory: &'a Path) -> impl Iterator<Item = (&'a PathBuf, &'a usize)> {
        self.names.iter().filter(move |(path, _)| path.parent() == Some(directory))
    }

    pub(crate) fn create(&mut self, path: &Path, mode: u32, created: Duration) -> Outcome<usize> {
        if self.find(path).is_ok() {
            return Err(EEXIST);
        }
        self.find(path.parent().ok_or(ENOENT)?)?;
        let inode = self.inodes.len();
        self.change_names(None, Some((path, inode)))?;
        self.inodes.push(Inode { mode, created, ..Inode::default() });
        Ok(inode)
    }

    /// Removes a file or an empty directory. Its space is free at once, even if it is still open.
    pub(crate) fn remove(&mut self, path: &Path) -> Outcome<()> {
        let inode = self.find_childless(path)?;
        self.change_names(Some(path), None)?;
        self.health.free_bytes += self.inodes[inode].bytes.len() as u64;
        Ok(())
    }

    /// Renames a file or an empty directory, in one step.
    pub(crate) fn rename(&mut self, from: &Path, to: &Path) -> Outcome<()> {
        self.find(to.parent().ok_or(ENOENT)?)?;
        let inode = self.find_childless(from)?;
        let replaced = self.find(to).ok().filter(|&replaced| replaced != inode);
        self.change_names(Some(from), Some((to, inode)))?;
        self.health.free_bytes += replaced.map_or(0, |replaced| self.inodes[replaced].bytes.len() as u64);
        Ok(())
    }

    fn find_childless(&self, path: &Path) -> Outcome<usize> {
        if self.children(path).next().is_some() { Err(ENOTEMPTY) } else { self.find(path) }
    }

    fn change_names(&mut self, removed: Option<&Path>, added: Option<(&Path, usize)>) -> Outcome<()> {
        self.work()?;
        let added = added.map(|(path, inode)| (path.to_owned(), inode));
        let change = NameChange { removed: removed.map(Path::to_owned), added, is_synced: false };
        change.apply(&mut self.names);
        self.name_changes.push(change);
        Ok(())
    }

    pub(crate) fn read(&self, inode: usize, offset: usize, buffer: &mut [u8]) -> usize {
        let rest = self.inodes[inode].bytes.get(offset..).unwrap_or_default();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        count
    }

    pub(crate) fn write(&mut self, inode: usize, offset: usize, bytes: &[u8]) -> Outcome<usize> {
        let end = offset + bytes.len();
        self.resize(inode, end.max(self.inodes[inode].bytes.len()))?;
        let Inode { bytes: content, synced_length, overwritten, .. } = &mut self.inodes[inode];
        for block in (offset / BLOCK_BYTES * BLOCK_BYTES..end.min(*synced_length)).step_by(BLOCK_BYTES) {
            overwritten
                .entry(block)
                .or_insert_with(|| content[block..(block + BLOCK_BYTES).min(*synced_length)].to_vec());
        }
        content[offset..end].copy_from_slice(bytes);
        Ok(bytes.len())
    }

    /// Sets the length of a file. Truncation is durable immediately.
    pub(crate) fn resize(&mut self, inode: usize, length: usize) -> Outcome<()> {
        self.work()?;
        let file = &mut self.inodes[inode];
        let capacity = self.health.free_bytes + file.bytes.len() as u64;
        self.health.free_bytes = capacity.checked_sub(length as u64).ok_or(ENOSPC)?;
        file.bytes.resize(length, 0);
        if length < file.synced_length {
            file.synced_length = length;
            file.overwritten.iter_mut().for_each(|(&offset, old)| old.truncate(length.saturating_sub(offset)));
            file.overwritten.retain(|_, old| !old.is_empty());
        }
        Ok(())
    }

    /// Syncs the file or directory that was opened at `path`.
    pub(crate) fn fsync(&mut self, inode: usize, path: &Path) -> Outcome<()> {
        self.work()?;
        if self.inodes[inode].is_directory() {
            self.sync_names(path);
        } else {
            self.inodes[inode].fsync();
        }
        Ok(())
    }

    fn sync_names(&mut self, directory: &Path) {
        // A change cannot survive without the earlier ones at, above or below its paths.
        let mut later: Vec<PathBuf> = Vec::new();
        for change in self.name_changes.iter_mut().rev() {
            let is_needed = change.paths().any(|path| {
                let is_related = |other: &PathBuf| other.starts_with(path) || path.starts_with(other);
                path.parent() == Some(directory) || directory.starts_with(path) || later.iter().any(is_related)
            });
            if is_needed {
                change.is_synced = true;
                later.extend(change.paths().cloned());
            }
        }
        let synced = self.name_changes.iter().take_while(|change| change.is_synced).count();
        self.name_changes.drain(..synced).for_each(|change| change.apply(&mut self.synced_names));
    }

    /// Whether the file at `path` would survive a power loss as it is.
    pub(crate) fn is_durable(&self, path: &Path) -> bool {
        let Ok(inode) = self.find(path) else { return false };
        let Inode { bytes, synced_length, overwritten, .. } = &self.inodes[inode];
        let mut unsynced = self.name_changes.iter().filter(|change| !change.is_synced);
        *synced_length == bytes.len()
            && overwritten.is_empty()
            && !unsynced.any(|change| change.paths().any(|changed| path.starts_with(changed)))
    }

    fn work(&self) -> Outcome<()> {
        if self.health.fails { Err(EIO) } else { Ok(()) }
    }

    pub(crate) fn lose_power(&mut self, rng: &mut Rng) {
        let mut kept = 0..rng.usize(..=self.name_changes.iter().filter(|change| !change.is_synced).count());
        for change in self.name_changes.drain(..).filter(|change| change.is_synced || kept.next().is_some()) {
            change.apply(&mut self.synced_names);
        }
        self.names = self.synced_names.clone();
        for inode in &mut self.inodes {
            let quarters = rng.u32(..=4);
            inode.lose_power(rng, quarters);
        }
    }

    /// Returns a synced copy of all files, with the creation time `created`. `None` keeps their creation times.
    pub(crate) fn copy(&self, created: Option<Duration>) -> Disk {
        let mut copy = Disk { synced_names: self.names.clone(), name_changes: Vec::new(), ..self.clone() };
        for inode in &mut copy.inodes {
            inode.fsync();
            inode.created = created.unwrap_or(inode.created);
        }
        copy
    }
}
