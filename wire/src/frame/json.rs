//! Finds the end of a JSON object. It follows brackets and quotes, and validates the bytes between them.

use super::{Progress, too_long};
use crate::error::{DecodeError, DecodeErrorKind};
use crate::json::is_spacing;
use crate::limits::DEPTH_MAX;

/// Kinds of bytes that may come next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    /// The opening bracket of the message, or spacing before it.
    Message,
    /// A key, or the end of an object that has just begun.
    FirstKey,
    /// A key after a comma.
    Key,
    /// The colon after a key.
    Colon,
    /// A value after a colon or comma.
    Value,
    /// A value, or the end of an array that has just begun.
    FirstItem,
    /// A comma, or the end of the array or object.
    Separator,
    /// More of a number or word, or a byte that may follow one.
    Word,
    /// More of a text.
    Text {
        /// Whether the text is a key, so that a colon must follow.
        key: bool,
    },
    /// The character after a backslash.
    Escaped {
        /// Whether the text is a key, as in `Text`.
        key: bool,
    },
}

#[derive(Debug, Clone)]
pub(super) struct Scan {
    next: Next,
    /// Offset of the message in the buffer, after all spacing seen so far.
    start: usize,
    depth: usize,
    /// One bit per open container, the innermost lowest: 1 for an object, 0 for an array.
    objects: u32,
}

const _: () = assert!(DEPTH_MAX <= u32::BITS as usize, "one bit per open container");

impl Scan {
    pub(super) const fn new() -> Self {
        Self { next: Next::Message, start: 0, depth: 0, objects: 0 }
    }

    pub(super) const fn is_idle(&self) -> bool {
        matches!(self.next, Next::Message)
    }

    /// Scans `buffer[from..]`. The message has at most `bytes_max` bytes from its opening bracket on. Spacing before it
    /// does not count, because the way the stream was cut decides how much of it is still in the buffer.
    pub(super) fn run(&mut self, buffer: &[u8], from: usize, bytes_max: usize) -> Result<Progress, DecodeError> {
        let mut at = from;
        if self.is_idle() {
            at += buffer[at..].iter().take_while(|byte| is_spacing(**byte)).count();
            self.start = at;
        }
        let limit = self.start + bytes_max;
        let buffer = &buffer[..buffer.len().min(limit)];
        while at < buffer.len() {
            if let Next::Text { key: false } = self.next {
                // Most bytes of a long message are text. One tight loop passes them.
                at += buffer[at..].iter().take_while(|byte| !matches!(**byte, b'"' | b'\\' | 0..0x20)).count();
            }
            let Some(&byte) = buffer.get(at) else { break };
            self.step(byte).map_err(|kind| DecodeError { at, kind })?;
            at += 1;
            if self.depth == 0 && self.next == Next::Separator {
                return Ok(Progress::End(at));
            }
        }
        // Every byte up to the bound has been seen, and the message needs at least one more.
        if at == limit { Err(DecodeError { at, kind: too_long(bytes_max) }) } else { Ok(Progress::More(at)) }
    }

    fn step(&mut self, byte: u8) -> Result<(), DecodeErrorKind> {
        self.next = match (self.next, byte) {
            (Next::Text { key }, b'\\') => Next::Escaped { key },
            (Next::Text { key: true }, b'"') => Next::Colon,
            (Next::Text { key: false }, b'"') => Next::Separator,
            (Next::Text { .. }, 0..0x20) => return Err(DecodeErrorKind::Malformed("character in text")),
            (Next::Text { key }, _) => Next::Text { key },
            (Next::Escaped { key }, b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' | b'u') => {
                Next::Text { key }
            }
            (Next::Escaped { .. }, _) => return Err(DecodeErrorKind::Malformed("escape")),
            (Next::Word, byte) if is_spacing(byte) => Next::Separator,
            (next, byte) if is_spacing(byte) => next,
            (Next::Message, b'{') | (Next::Value | Next::FirstItem, b'{') => self.open(true)?,
            (Next::Value | Next::FirstItem, b'[') => self.open(false)?,
            (Next::FirstKey | Next::Key, b'"') => Next::Text { key: true },
            (Next::Colon, b':') => Next::Value,
            (Next::Value | Next::FirstItem, b'"') => Next::Text { key: false },
            (Next::Value | Next::FirstItem, b'-' | b'0'..=b'9' | b't' | b'f' | b'n' | b'N' | b'I') => Next::Word,
            (Next::Word, b'+' | b'-' | b'.' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z') => Next::Word,
            (Next::Separator | Next::Word, b',') if self.in_object() => Next::Key,
            (Next::Separator | Next::Word, b',') => Next::Value,
            (Next::FirstKey | Next::Separator | Next::Word, b'}') if self.in_object() => self.close(),
            (Next::FirstItem | Next::Separator | Next::Word, b']') if !self.in_object() => self.close(),
            (Next::Message, _) => return Err(DecodeErrorKind::WrongType("an object")),
            (Next::FirstKey | Next::Key, _) => return Err(DecodeErrorKind::Malformed("key")),
            (Next::Colon, _) => return Err(DecodeErrorKind::Malformed("separator behind a key")),
            (Next::Value | Next::FirstItem, _) => return Err(DecodeErrorKind::Malformed("value")),
            (Next::Separator | Next::Word, _) => return Err(DecodeErrorKind::Malformed("separator")),
        };
        Ok(())
    }

    const fn in_object(&self) -> bool {
        self.objects & 1 == 1
    }

    fn open(&mut self, object: bool) -> Result<Next, DecodeErrorKind> {
        if self.depth == DEPTH_MAX {
            return Err(DecodeErrorKind::TOO_DEEP);
        }
        self.depth += 1;
        self.objects = self.objects << 1 | u32::from(object);
        Ok(if object { Next::FirstKey } else { Next::FirstItem })
    }

    const fn close(&mut self) -> Next {
        self.depth -= 1;
        self.objects >>= 1;
        Next::Separator
    }
}
