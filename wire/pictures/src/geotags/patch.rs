//! Changes that keep the size of a file.

use std::io::{self, Read};
use std::ops::Range;

/// Overwrites a part of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Patch {
    /// Offsets of the bytes that are overwritten.
    pub range: Range<u64>,
    /// What they become. It is repeated until the range is full.
    pattern: [u8; 4],
}

impl Patch {
    pub(super) fn new(range: Range<u64>, pattern: [u8; 4]) -> Self {
        Self { range, pattern }
    }

    /// The new bytes.
    pub fn bytes(&self) -> impl Iterator<Item = u8> {
        self.range.clone().map(|at| self.byte_at(at))
    }

    fn byte_at(&self, at: u64) -> u8 {
        self.pattern[((at - self.range.start) % 4) as usize]
    }
}

/// Sorts patches. Where two overlap, the one that begins first wins.
pub(super) fn normalize(patches: &mut Vec<Patch>) {
    patches.sort_by_key(|patch| patch.range.start);
    let mut end = 0;
    patches.retain_mut(|patch| {
        let overlap = u64::saturating_sub(end, patch.range.start);
        patch.range.start += overlap;
        patch.pattern.rotate_left((overlap % 4) as usize);
        end = patch.range.end.max(end);
        !patch.range.is_empty()
    });
}

/// The normalized `patches` that concern `range`.
pub(super) fn within(patches: &[Patch], range: Range<u64>) -> &[Patch] {
    let later = &patches[patches.partition_point(|patch| patch.range.end <= range.start)..];
    &later[..later.partition_point(|patch| patch.range.start < range.end)]
}

/// Applies normalized `patches` to the `bytes` that a file has at the offset `start`.
pub(super) fn apply(patches: &[Patch], start: u64, bytes: &mut [u8]) {
    let end = start + bytes.len() as u64;
    for patch in within(patches, start..end) {
        for at in patch.range.start.max(start)..patch.range.end.min(end) {
            bytes[(at - start) as usize] = patch.byte_at(at);
        }
    }
}

/// Reads a file with its patches applied.
#[derive(Debug)]
pub struct Patched<R> {
    file: R,
    patches: Vec<Patch>,
    at: u64,
}

impl<R> Patched<R> {
    /// `file` must be at its start, and `patches` must be those that were found for it.
    pub fn new(file: R, patches: Vec<Patch>) -> Self {
        Self { file, patches, at: 0 }
    }
}

impl<R: Read> Read for Patched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read(buffer)?;
        apply(&self.patches, self.at, &mut buffer[..count]);
        self.at += count as u64;
        Ok(count)
    }
}
