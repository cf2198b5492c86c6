//! Output sinks for the encoder. Individual writes return no error.

use crate::samira2::{keys, tag};

/// Destination of bytes.
pub trait Output {
    /// Appends one byte.
    fn byte(&mut self, byte: u8);

    /// Appends several bytes.
    fn bytes(&mut self, bytes: &[u8]);

    /// Appends a key, given its index in [`keys::KEYS`].
    #[cfg_attr(any(unix, windows), inline(always))]
    fn key(&mut self, index: u16) {
        let (first, second) = keys::split(index);
        self.byte(first);
        if let Some(second) = second {
            self.byte(second);
        }
    }

    /// Appends a number as a varint.
    fn varint(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.byte(number as u8 | 0x80);
            number >>= 7;
        }
        self.byte(number as u8);
    }

    /// Appends the head of a text, an array or a dictionary. Counts below `base` stand in the tag `short`.
    #[inline]
    fn head(&mut self, short: u8, long: u8, base: u64, count: usize) {
        match count.checked_sub(base as usize) {
            None => self.byte(short | count as u8),
            Some(beyond) => {
                self.byte(long);
                self.varint(beyond as u64);
            }
        }
    }

    /// Appends an integer in its one form.
    #[inline]
    fn unsigned(&mut self, number: u64) {
        if number < tag::INTEGER_12_BASE { self.byte(number as u8) } else { large_unsigned(self, number) }
    }
}

fn large_unsigned(out: &mut (impl Output + ?Sized), number: u64) {
    let (tag, mut bits, base) = match number {
        ..tag::INTEGER_20_BASE => (tag::INTEGER_12, 8, tag::INTEGER_12_BASE),
        tag::INTEGER_20_BASE..tag::INTEGER_28_BASE => (tag::INTEGER_20, 16, tag::INTEGER_20_BASE),
        tag::INTEGER_28_BASE..tag::INTEGER_BASE => (tag::INTEGER_28, 24, tag::INTEGER_28_BASE),
        _ => {
            out.byte(tag::INTEGER);
            return out.varint(number - tag::INTEGER_BASE);
        }
    };
    let beyond = (number - base) as u32;
    out.byte(tag | (beyond >> bits) as u8);
    while bits > 0 {
        bits -= 8;
        out.byte((beyond >> bits) as u8);
    }
}

/// Writes into a slice. Bytes after its end are only counted, so an empty slice measures a value.
#[derive(Debug)]
pub struct SliceOutput<'a> {
    dest: &'a mut [u8],
    position: usize,
}

impl<'a> SliceOutput<'a> {
    /// Begins to write at `position`.
    pub const fn new(dest: &'a mut [u8], position: usize) -> Self {
        Self { dest, position }
    }

    /// Place of the next byte.
    #[must_use]
    pub const fn position(&self) -> usize {
        self.position
    }

    /// Overwrites the byte at a position, if the slice is that long.
    pub fn set(&mut self, at: usize, byte: u8) {
        if let Some(place) = self.dest.get_mut(at) {
            *place = byte;
        }
    }

    /// Position after the last byte; `None` if some bytes did not fit.
    #[must_use]
    pub const fn end(&self) -> Option<usize> {
        if self.position <= self.dest.len() { Some(self.position) } else { None }
    }

    /// Appends a frame. `pairs` writes the message twice, first to measure it: moving it would need `memmove`.
    pub(crate) fn frame(&mut self, pairs: &dyn Fn(&mut SliceOutput<'_>)) {
        let mut measure = SliceOutput::new(&mut [], 0);
        pairs(&mut measure);
        self.varint(measure.position as u64);
        pairs(self);
    }
}

impl Output for SliceOutput<'_> {
    fn byte(&mut self, byte: u8) {
        self.set(self.position, byte);
        self.position += 1;
    }

    fn bytes(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.byte(*byte));
    }
}

#[cfg(feature = "alloc")]
impl Output for alloc::vec::Vec<u8> {
    #[inline]
    fn byte(&mut self, byte: u8) {
        self.push(byte);
    }

    #[inline(always)]
    fn bytes(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}
