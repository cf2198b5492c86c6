//! A simulated disk that tracks which content is durable, and hence what power loss can leave.
//!
//! Content is durable after an fsync of its file, and a name after an fsync of the directory. Of the rest, any sector
//! may be missing. Changes of names reach the disk in order, and so do changes of one file's length.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use fastrand::Rng;

use super::journal::{Change, DiskCall, is_persistent};

/// Bytes that a disk writes completely or not at all.
const SECTOR_BYTES: usize = 512;

/// Content of a directory, by the names of its files.
pub(super) type Image = BTreeMap<String, Vec<u8>>;

/// Reads the files of a real directory.
pub(super) fn read_image(directory: &Path) -> Image {
    let files = fs::read_dir(directory).expect("a node has a directory").flatten();
    let names = files.map(|file| file.file_name().to_string_lossy().into_owned()).filter(|name| is_persistent(name));
    names.map(|name| (name.clone(), fs::read(directory.join(name)).expect("it is a file"))).collect()
}

/// How much of the unsynced changes a power loss destroys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    All,
    /// A random part, chosen by this seed.
    Part(u64),
    /// Nothing is lost, as when only the process dies.
    Nothing,
}

#[derive(Debug, Default)]
struct Inode {
    synced: Vec<u8>,
    changes: Vec<Change>,
}

/// The files of one directory.
#[derive(Debug)]
pub(super) struct SimulatedDisk {
    inodes: Vec<Inode>,
    /// Index in `inodes` for each name.
    names: BTreeMap<String, usize>,
    /// Earlier values of `names` since the last fsync of the directory.
    former_names: Vec<BTreeMap<String, usize>>,
}

impl SimulatedDisk {
    /// A disk on which all these files are durable.
    pub(super) fn new(image: &Image) -> Self {
        let inodes = image.values().map(|bytes| Inode { synced: bytes.clone(), changes: Vec::new() }).collect();
        Self { inodes, names: image.keys().cloned().zip(0..).collect(), former_names: Vec::new() }
    }

    pub(super) fn apply(&mut self, call: &DiskCall) {
        match call {
            DiskCall::Change(name, change) => self.open(name).changes.push(change.clone()),
            DiskCall::Fsync(name) => {
                let inode = self.open(name);
                *inode = Inode { synced: inode.content(inode.changes.len(), || false), changes: Vec::new() };
            }
            DiskCall::Rename(old, new) => {
                self.former_names.push(self.names.clone());
                let inode = self.names.remove(old).expect("a renamed file was written before");
                self.names.insert(new.clone(), inode);
            }
            DiskCall::Remove(name) => {
                self.former_names.push(self.names.clone());
                self.names.remove(name);
            }
            DiskCall::FsyncDirectory(names) => {
                for name in names {
                    self.open(name);
                }
                self.former_names.clear();
            }
        }
    }

    /// The files after a power failure at this moment.
    pub(super) fn image(&self, loss: Loss) -> Image {
        let mut rng = Rng::with_seed(if let Loss::Part(seed) = loss { seed } else { 0 });
        let arrived = |count: usize, rng: &mut Rng| match loss {
            Loss::All => 0,
            Loss::Part(_) if rng.bool() => rng.usize(..=count),
            _ => count,
        };
        let names = self.former_names.get(arrived(self.former_names.len(), &mut rng)).unwrap_or(&self.names);
        let file = |(name, &inode): (&String, &usize)| {
            let inode = &self.inodes[inode];
            let changes = arrived(inode.changes.len(), &mut rng);
            // The chance varies, so that there are files with a single hole and files with many.
            let rarity = 2 << rng.usize(..6);
            (name.clone(), inode.content(changes, || loss != Loss::Nothing && rng.usize(..rarity) == 0))
        };
        names.iter().map(file).collect()
    }

    /// The file of this name, which is created if it is missing.
    fn open(&mut self, name: &str) -> &mut Inode {
        if !self.names.contains_key(name) {
            self.former_names.push(self.names.clone());
            self.names.insert(name.to_owned(), self.inodes.len());
            self.inodes.push(Inode::default());
        }
        &mut self.inodes[self.names[name]]
    }
}

impl Inode {
    /// The content after the first `count` changes. A sector that `misses` a write also misses all later ones.
    fn content(&self, count: usize, mut misses: impl FnMut() -> bool) -> Vec<u8> {
        let (mut content, mut stuck) = (self.synced.clone(), BTreeSet::new());
        for change in &self.changes[..count] {
            match change {
                Change::Truncate { length } => content.resize(*length, 0),
                Change::Write { offset, bytes } => {
                    let end = offset + bytes.len();
                    content.extend(vec![0; end.saturating_sub(content.len())]);
                    for sector in offset / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES) {
                        let (from, to) = ((sector * SECTOR_BYTES).max(*offset), ((sector + 1) * SECTOR_BYTES).min(end));
                        if misses() {
                            stuck.insert(sector);
                        } else if !stuck.contains(&sector) {
                            content[from..to].copy_from_slice(&bytes[from - offset..to - offset]);
                        }
                    }
                }
            }
        }
        content
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rename_is_durable_after_file_and_directory_fsync() {
        let mut disk = SimulatedDisk::new(&[("a".into(), b"old".to_vec())].into());
        let mut possible_after = |call| {
            disk.apply(&call);
            let losses = (0..200).map(Loss::Part).chain([Loss::All, Loss::Nothing]);
            let contents = losses.map(|loss| String::from_utf8(disk.image(loss)["a"].clone()).unwrap());
            Vec::from_iter(contents.collect::<BTreeSet<_>>())
        };
        let write = Change::Write { offset: 0, bytes: b"new".to_vec() };
        assert_eq!(possible_after(DiskCall::Change("b".into(), write)), ["old"]);
        assert_eq!(possible_after(DiskCall::Rename("b".into(), "a".into())), ["", "\0\0\0", "new", "old"]);
        assert_eq!(possible_after(DiskCall::Fsync("a".into())), ["new", "old"]);
        assert_eq!(possible_after(DiskCall::FsyncDirectory(vec!["a".into()])), ["new"]);
    }
}
