//! Rollback guard: detects that the data directory was replaced by an older one.
//!
//! [`EndMarker`] is a small file next to the log that holds the last durable log id. It is written after each fsync of
//! the log, and is never fsynced itself. So it survives a process crash, and after a power loss it can only lag. A log
//! that ends before its marker has lost its write-ahead log, or was replaced by an older file.
//!
//! [`FileId`] identifies the file `log.db`. A copy has a different id, and a node that starts from a copy may lack
//! entries that it has acknowledged.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};
use wire::replication::entry::LogId;
use wire::replication::{decode, encode};

/// Size of the marker: a checksum, a length, and a log id in its longest encoding.
const BYTES: usize = 48;

/// The end of the log, in a file of its own.
#[derive(Debug)]
pub(crate) struct EndMarker {
    /// `None` if the file cannot be written. Then a replaced log is not noticed, and nothing else fails.
    file: Option<File>,
}

impl EndMarker {
    /// Opens and reads the marker of the log at `log`. The log id is `None` if the marker is missing or corrupt.
    pub(crate) fn open(log: &Path) -> (Self, Option<LogId>) {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path(log));
        let Ok(file) = file else { return (EndMarker { file: None }, None) };
        let mut bytes = [0; BYTES];
        let read = file.read_exact_at(&mut bytes, 0).ok().and_then(|()| parse(&bytes));
        (EndMarker { file: Some(file) }, read)
    }

    /// Records that the log is durable up to `end`.
    pub(crate) fn set(&mut self, end: LogId) {
        let content = encode(&end);
        let mut bytes = [0; BYTES];
        bytes[4] = u8::try_from(content.len()).expect("three numbers are short");
        bytes[5..5 + content.len()].copy_from_slice(&content);
        let crc = crc32fast::hash(&bytes[4..]);
        bytes[..4].copy_from_slice(&crc.to_le_bytes());
        // The error is ignored, because a full or failing disk also fails the log itself.
        if self.file.as_ref().is_some_and(|file| file.write_all_at(&bytes, 0).is_err()) {
            self.file = None;
        }
    }
}

fn parse(bytes: &[u8; BYTES]) -> Option<LogId> {
    let crc = u32::from_le_bytes(bytes[..4].try_into().expect("four bytes"));
    let content = bytes[5..].get(..usize::from(bytes[4]))?;
    (crc == crc32fast::hash(&bytes[4..])).then(|| decode(content).ok()).flatten()
}

fn path(log: &Path) -> PathBuf {
    log.with_extension("mark")
}

/// Identity of a file, as far as the system knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileId {
    inode: u64,
    /// Time of creation in seconds and nanoseconds since 1970, if the file system keeps it.
    created_at: Option<(u64, u32)>,
}

impl FileId {
    pub(crate) fn of(path: &Path) -> io::Result<FileId> {
        let metadata = std::fs::metadata(path)?;
        let created_at = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Ok(FileId {
            inode: metadata.ino(),
            created_at: created_at.map(|since| (since.as_secs(), since.subsec_nanos())),
        })
    }

    /// Whether both identify the same file. The time of creation decides if both have one, because no program can set
    /// it.
    ///
    /// The inode alone is weaker, because some file systems renumber their files at each mount. The device number may
    /// change at each boot, and is left out.
    pub(crate) fn is_same(&self, other: &FileId) -> bool {
        match (self.created_at, other.created_at) {
            (Some(one), Some(two)) => one == two,
            _ => self.inode == other.inode,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marker_round_trips_and_a_torn_one_is_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let log = directory.path().join("log.db");
        let end = LogId { term: u64::MAX, node: u64::MAX, index: u64::MAX };
        let (mut mark, read) = EndMarker::open(&log);
        assert_eq!(read, None);
        mark.set(end);
        assert_eq!(EndMarker::open(&log).1, Some(end));
        let mut bytes = std::fs::read(path(&log)).unwrap();
        bytes[9] ^= 1;
        std::fs::write(path(&log), bytes).unwrap();
        assert_eq!(EndMarker::open(&log).1, None);
        std::fs::write(path(&log), "").unwrap();
        assert_eq!(EndMarker::open(&log).1, None);
    }

    #[test]
    fn file_id_survives_a_rename_but_not_a_copy() {
        let directory = tempfile::tempdir().unwrap();
        let [one, two] = ["1", "2"].map(|name| directory.path().join(name));
        std::fs::write(&one, "x").unwrap();
        let id = FileId::of(&one).unwrap();
        std::fs::rename(&one, &two).unwrap();
        assert!(id.is_same(&FileId::of(&two).unwrap()));
        let known = |inode, created_at| FileId { inode, created_at };
        let created_at = Some((1_700_000_000, 5));
        assert!(!known(7, created_at).is_same(&known(7, Some((1_700_000_000, 6)))), "a copy that reuses a freed inode");
        assert!(known(7, created_at).is_same(&known(8, created_at)), "renumbered by a remount");
        assert!(known(7, None).is_same(&known(7, created_at)));
        assert!(!known(7, None).is_same(&known(8, None)));
    }
}
