//! Simulated power loss, which discards all writes that were not fsynced.
//!
//! Before each write, the bytes it overwrites are saved until the next fsync of that file. Power loss restores them,
//! newest first, and kills the process. With a seed it restores only some sectors, because a disk may already have
//! stored any of them.

use std::collections::HashMap;
use std::ffi::c_int;

use libc::off_t;

use crate::sys::{self, Watched};

/// Number of bytes that a disk writes completely or not at all.
const SECTOR: usize = 512;

/// Bytes that a write has replaced.
#[derive(Debug)]
struct Replaced {
    offset: off_t,
    /// The old bytes. Zeros stand for those beyond the old end of the file.
    bytes: Vec<u8>,
}

/// A file with writes that have not been fsynced.
#[derive(Debug)]
struct Unsynced {
    path: Vec<u8>,
    inode: libc::ino_t,
    /// Length of the file at its last fsync, or when first seen.
    length: off_t,
    writes: Vec<Replaced>,
}

/// All files with writes that a power failure would undo, by name.
#[derive(Debug)]
pub(crate) struct Power {
    files: Option<HashMap<Vec<u8>, Unsynced>>,
}

impl Power {
    pub(crate) const fn new() -> Self {
        Power { files: None }
    }

    /// Keeps the `count` bytes at `offset`, which a write is about to replace.
    pub(crate) fn before_write(&mut self, fd: c_int, file: &Watched, offset: off_t, count: usize) {
        let Some(mut bytes) = sys::content(fd, offset, count) else { return };
        bytes.resize(count, 0);
        let files = self.files.get_or_insert_with(HashMap::new);
        let fresh = || Unsynced { path: file.path.clone(), inode: file.inode, length: file.length, writes: Vec::new() };
        let unsynced = files.entry(file.name.clone()).or_insert_with(fresh);
        if unsynced.inode != file.inode {
            // This is a new file of the same name, so the old one is gone from the directory.
            *unsynced = fresh();
        }
        unsynced.writes.push(Replaced { offset, bytes });
    }

    /// Forgets the old bytes of a file, because its writes are now durable.
    pub(crate) fn synced(&mut self, file: &Watched) {
        if let Some(files) = &mut self.files {
            files.remove(&file.name);
        }
    }

    /// Undoes the unsynced writes and kills the process. With a non-zero `seed` it undoes only some of them.
    pub(crate) fn cut(&mut self, seed: u64) -> ! {
        // SQLite rebuilds its WAL index at startup. Truncating that mapped file would end another thread with SIGBUS.
        for file in self.files.iter().flat_map(HashMap::values).filter(|file| !file.path.ends_with(b"-shm")) {
            for (number, write) in file.writes.iter().enumerate().rev() {
                let mut offset = write.offset;
                let lost: Vec<(off_t, &[u8])> = write
                    .bytes
                    .chunks(SECTOR)
                    .map(|sector| {
                        let at = offset;
                        offset += off_t::try_from(sector.len()).unwrap_or(0);
                        (at, sector)
                    })
                    .filter(|(at, _)| seed == 0 || is_lost(seed, number, *at))
                    .collect();
                sys::restore(&file.path, file.inode, &lost, None);
            }
            if seed == 0 {
                sys::restore(&file.path, file.inode, &[], Some(file.length));
            }
        }
        sys::die()
    }
}

/// Decides whether a sector is lost. The answer is true for half of the sectors.
fn is_lost(seed: u64, number: usize, at: off_t) -> bool {
    fastrand::Rng::with_seed(seed.wrapping_add((number as u64) << 32).wrapping_add(at.cast_unsigned())).bool()
}
