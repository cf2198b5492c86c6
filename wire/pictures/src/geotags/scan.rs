//! The state of one search: bounded access to the file, and the patches so far.

use std::io;
use std::ops::Range;

use super::patch::{self, Patch};

/// Most bytes that are read at a time, apart from a few that overlap.
pub(super) const WINDOW_BYTES: usize = 1 << 20;

/// Most reads and patches for one file. A stack of 100,000 TIFF pages takes a fifth of them.
const STEPS_MAX: u64 = 1 << 20;

/// How often each byte may be read on average. Offsets that all lead to the same data would otherwise take quadratic
/// time.
const PASSES_MAX: u64 = 4;

/// Bytes that may be read in addition, because in a small file the metadata is read many times.
const EXTRA_BYTES_MAX: u64 = 16 << 20;

/// Random access to a file. It is asynchronous for the browser.
#[expect(async_fn_in_trait, reason = "a search stays on one thread, so its futures need not be Send")]
pub trait Source {
    /// Reads exactly `length` bytes from the offset `at`. They are all inside the file.
    ///
    /// # Errors
    /// If they cannot be read.
    async fn read(&mut self, at: u64, length: usize) -> io::Result<Vec<u8>>;
}

pub(super) struct Scan<S> {
    source: S,
    size: u64,
    steps: u64,
    bytes_read: u64,
    patches: Vec<Patch>,
    /// The first error. After it every read is empty, which ends each parser as a truncated file would.
    error: Option<io::Error>,
}

impl<S: Source> Scan<S> {
    pub(super) fn new(source: S, size: u64) -> Self {
        Self { source, size, steps: 0, bytes_read: 0, patches: Vec::new(), error: None }
    }

    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Reads `length` bytes of the original file, or fewer at its end.
    pub(super) async fn read(&mut self, at: u64, length: usize) -> Vec<u8> {
        let length = self.size.saturating_sub(at).min(length as u64);
        self.bytes_read += length;
        if !self.step() || length == 0 {
            return Vec::new();
        }
        self.source.read(at, length as usize).await.unwrap_or_else(|error| {
            self.error = Some(error);
            Vec::new()
        })
    }

    /// Reads the `length` bytes before `end`, or fewer at the start of the file.
    pub(super) async fn read_before(&mut self, end: u64, length: u64) -> Vec<u8> {
        let length = length.min(end);
        self.read(end - length, length as usize).await
    }

    /// Reads a range, up to [`WINDOW_BYTES`].
    pub(super) async fn read_range(&mut self, range: &Range<u64>) -> Vec<u8> {
        self.read(range.start, range.end.saturating_sub(range.start).min(WINDOW_BYTES as u64) as usize).await
    }

    /// Overwrites a range with one byte, unless it reaches beyond the file.
    pub(super) fn fill(&mut self, range: Range<u64>, byte: u8) {
        self.add(Patch::new(range, [byte; 4]));
    }

    pub(super) fn write(&mut self, at: u64, bytes: [u8; 4]) {
        self.add(Patch::new(at..at + 4, bytes));
    }

    /// The patches so far, normalized.
    pub(super) fn patches(&mut self) -> Vec<Patch> {
        patch::normalize(&mut self.patches);
        self.patches.clone()
    }

    pub(super) fn finish(mut self) -> io::Result<Vec<Patch>> {
        patch::normalize(&mut self.patches);
        self.error.map_or(Ok(self.patches), Err)
    }

    fn add(&mut self, patch: Patch) {
        if self.step() && patch.range.end <= self.size {
            self.patches.push(patch);
        }
    }

    /// Counts a read or a patch, and returns whether the search goes on.
    fn step(&mut self) -> bool {
        self.steps += 1;
        let is_exhausted = self.steps > STEPS_MAX || self.bytes_read > PASSES_MAX * self.size + EXTRA_BYTES_MAX;
        if is_exhausted && self.error.is_none() {
            let why = "its metadata is damaged, so its location cannot be removed";
            self.error = Some(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        self.error.is_none()
    }
}

/// Reads a big-endian number of at most 8 bytes.
pub(super) fn big_endian(bytes: &[u8], at: usize, length: usize) -> Option<u64> {
    Some(bytes.get(at..)?.get(..length)?.iter().fold(0, |number, &byte| number << 8 | u64::from(byte)))
}

/// Whether `bytes` contain one of the `words`, in upper or lower case.
pub(super) fn mentions(bytes: &[u8], words: &[&[u8]]) -> bool {
    words.iter().any(|word| bytes.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word)))
}

/// Whether a name that a camera or an editor has given to a value says that it is a position.
pub(super) fn names_position(name: &[u8]) -> bool {
    mentions(name, &[b"location", b"gps", b"xyz"])
}
