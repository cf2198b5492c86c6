//! Annotated hexdumps of messages, with the columns offset, bytes, field and value (feature `dump`).
//!
//! Dumps are for goldens, for tools, and for people who read traffic. They show everything in a message, even passwords
//! and texts, so they do not belong in a log.
//!
//! ```
//! # use wire::{codec::Codec, dump};
//! let hex = dump::message(Codec::Samira1, b"\x07\0\0\0\x01\0\x07success\x02\0\0\0\x01");
//! assert_eq!(hex, "\
//! 000000  07 00 00 00 01                                            dictionary of 1
//! 000005  00 07 73 75 63 63 65 73 73                       success  key
//! 00000e  02 00 00 00 01                                   success  integer 1
//! ");
//! ```

mod json;
mod postcard;
mod samira1;
mod samira2;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt::{Display, Write as _};

use serde::Serialize;

use crate::codec::Codec;
use crate::error::{DecodeError, DecodeErrorKind};
use crate::limits::DEPTH_MAX;

/// Bytes shown in one line.
const LINE_BYTES: usize = 16;

/// Dumps one frame. From the first malformed byte on, the rest is one piece, with the error beside it.
#[must_use]
pub fn message(codec: Codec, bytes: &[u8]) -> String {
    let mut rows = Rows::new(bytes);
    let walked = match codec {
        Codec::Json | Codec::Json2 => json::value(&mut rows, 0),
        Codec::Samira1 => samira1::value(&mut rows, 0),
        Codec::Samira2 => samira2::frame(&mut rows),
    };
    rows.finish(walked)
}

/// Dumps the bytes that [`crate::replication::encode`] makes of `value`.
#[must_use]
pub fn replication<T: Serialize + ?Sized>(value: &T) -> String {
    let bytes = crate::replication::encode(value);
    let mut rows = Rows::new(&bytes);
    rows.take(1, "format version");
    let walked = value.serialize(&mut rows);
    rows.finish(walked)
}

/// One annotated piece of a message.
struct DumpRow {
    start: usize,
    len: usize,
    field: String,
    value: String,
}

/// The pieces of one message, in order and without gaps.
struct Rows<'a> {
    bytes: &'a [u8],
    /// End of the last piece; `at <= bytes.len()`.
    at: usize,
    /// Path of the current field in the message, such as `messages[0].id`.
    field: String,
    rows: Vec<DumpRow>,
}

impl<'a> Rows<'a> {
    const fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0, field: String::new(), rows: Vec::new() }
    }

    /// Bytes that are not annotated yet.
    fn rest(&self) -> &'a [u8] {
        &self.bytes[self.at..]
    }

    /// Makes the error for a fault of the next byte.
    const fn error(&self, kind: DecodeErrorKind) -> DecodeError {
        DecodeError { at: self.at, kind }
    }

    /// Makes the error for a message that ends inside a value.
    const fn truncated(&self) -> DecodeError {
        DecodeError { at: self.bytes.len(), kind: DecodeErrorKind::Truncated }
    }

    /// Checks that another container may begin inside of `depth` others.
    fn enter(&self, depth: usize) -> Walked {
        if depth == DEPTH_MAX { Err(self.error(DecodeErrorKind::TOO_DEEP)) } else { Ok(()) }
    }

    /// Reads `N` bytes after the next `offset` ones.
    fn array<const N: usize>(&self, offset: usize) -> Walked<[u8; N]> {
        self.rest().get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or(self.truncated())
    }

    /// Reads a text of `len` bytes after the next `offset` ones.
    fn text(&self, offset: usize, len: usize) -> Walked<String> {
        let bytes = self.rest().get(offset..).and_then(|rest| rest.get(..len)).ok_or(self.truncated())?;
        core::str::from_utf8(bytes)
            .map(str::to_string)
            .map_err(|error| DecodeError { at: self.at + offset + error.valid_up_to(), kind: DecodeErrorKind::Utf8 })
    }

    /// Annotates the next `len` bytes; `len <= rest().len()`.
    fn take(&mut self, len: usize, value: impl Display) {
        let row = DumpRow { start: self.at, len, field: printable(&self.field), value: printable(&value.to_string()) };
        self.rows.push(row);
        self.at += len;
    }

    /// Runs `walk` with `key` added to the path.
    fn under<T>(&mut self, key: impl Display, walk: impl FnOnce(&mut Self) -> T) -> T {
        let len = self.field.len();
        let dot = if self.field.is_empty() { "" } else { "." };
        write!(self.field, "{dot}{key}").expect("a string takes everything");
        let result = walk(self);
        self.field.truncate(len);
        result
    }

    /// Runs `walk` with a place in a list added to the path.
    fn item<T>(&mut self, index: usize, walk: impl FnOnce(&mut Self) -> T) -> T {
        let len = self.field.len();
        write!(self.field, "[{index}]").expect("a string takes everything");
        let result = walk(self);
        self.field.truncate(len);
        result
    }

    /// Annotates the bytes that the walk has not reached with the reason, and returns the dump.
    fn finish<E: Display>(mut self, walked: Result<(), E>) -> String {
        let left = self.rest().len();
        match walked {
            Err(error) => self.take(left, error),
            Ok(()) if left > 0 => self.take(left, "left over"),
            Ok(()) => {}
        }
        self.render()
    }

    fn render(&self) -> String {
        let width = self.rows.iter().map(|row| row.field.chars().count()).max().unwrap_or(0);
        let hex_width = LINE_BYTES * 3 - 1;
        let mut out = String::new();
        for row in &self.rows {
            let mut lines = self.bytes[row.start..row.start + row.len].chunks(LINE_BYTES);
            let hex = lines.next().map(hex).unwrap_or_default();
            let line = format!("{:06x}  {hex:hex_width$}  {:width$}  {}", row.start, row.field, row.value);
            out.push_str(line.trim_end());
            out.push('\n');
            for (line, start) in lines.zip((row.start + LINE_BYTES..).step_by(LINE_BYTES)) {
                out.push_str(&format!("{start:06x}  {}\n", self::hex(line)));
            }
        }
        out
    }
}

/// Replaces control characters, so that a text from a peer stays on one line.
fn printable(text: &str) -> String {
    text.chars().map(|character| if character.is_control() { '.' } else { character }).collect()
}

fn hex(bytes: &[u8]) -> String {
    let pairs: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    pairs.join(" ")
}

/// Result of a walk. An error has the offset at which the walk stopped.
type Walked<T = ()> = Result<T, DecodeError>;

#[cfg(all(test, feature = "std"))]
mod tests;
