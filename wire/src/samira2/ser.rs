//! Writers of SAMIRA/2 messages and values.

use core::fmt::Display;

use serde::Serialize;

use super::{keys, tag};
use crate::bytes::Sink;
use crate::encode::{self, Format, Integer, Kind, Serde, pieces};
use crate::error::EncodeError;
use crate::varint;

/// Bytes directly after a tag: the digits of a varint, or none.
struct Digits {
    bytes: [u8; varint::BYTES_MAX],
    len: usize,
}

impl Digits {
    fn new(number: u64) -> Self {
        let mut bytes = [0; varint::BYTES_MAX];
        let len = varint::write(number, &mut bytes);
        Self { bytes, len }
    }

    fn as_slice(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

/// Tag and digits for `number` bytes, items or pairs. If there are fewer than `base`, the tag `short` holds their
/// number.
fn counted(short: u8, long: u8, base: u64, number: usize) -> (u8, Digits) {
    match (number as u64).checked_sub(base) {
        None => (short | number as u8, Digits { bytes: [0; varint::BYTES_MAX], len: 0 }),
        Some(beyond) => (long, Digits::new(beyond)),
    }
}

/// Replaces the head of a value whose length or count is not the announced one.
fn replace_head<S: Sink>(sink: &mut S, at: usize, len: usize, (tag, digits): (u8, Digits)) -> Result<(), EncodeError> {
    let mut head = [tag; 1 + varint::BYTES_MAX];
    head[1..].copy_from_slice(&digits.bytes);
    sink.replace(at, len, &head[..1 + digits.len])
}

/// Writes one value; see the table in [`crate::samira2`].
#[derive(Debug)]
pub(super) struct Serializer<'s, S, B> {
    sink: &'s mut S,
    before: B,
}

/// Bytes that still have to be written before a value. They are written together with the value's tag, which saves half
/// of the work for the many short values of a message.
pub(super) trait Before: Copy {
    /// Number of bytes before the tag.
    const LEN: usize;

    /// Writes these bytes, then `tag`, then `tail`.
    fn write<S: Sink>(self, sink: &mut S, tag: u8, tail: &[u8]) -> Result<(), EncodeError>;
}

/// No bytes before the value, because it stands alone or its key has been written.
#[derive(Debug, Clone, Copy)]
pub(super) struct Nothing;

impl Before for Nothing {
    const LEN: usize = 0;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn write<S: Sink>(self, sink: &mut S, tag: u8, tail: &[u8]) -> Result<(), EncodeError> {
        sink.write_both([tag], tail)
    }
}

/// Key of the value, as its index.
#[derive(Debug, Clone, Copy)]
pub(super) struct Index(u8);

impl Before for Index {
    const LEN: usize = 1;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn write<S: Sink>(self, sink: &mut S, tag: u8, tail: &[u8]) -> Result<(), EncodeError> {
        sink.write_both([self.0, tag], tail)
    }
}

impl<'s, S: Sink, B: Before> Serializer<'s, S, B> {
    /// Writes a tag and the bytes after it.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn tagged(self, tag: u8, tail: &[u8]) -> Result<&'s mut S, EncodeError> {
        self.before.write(self.sink, tag, tail)?;
        Ok(self.sink)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn unsigned(self, value: u64) -> Result<(), EncodeError> {
        if value <= u64::from(tag::SMALL_INTEGER_MAX) {
            self.tagged(value as u8, &[]).map(drop)
        } else {
            self.large_unsigned(value)
        }
    }

    #[inline(never)]
    fn large_unsigned(self, value: u64) -> Result<(), EncodeError> {
        if value < tag::INTEGER_20_BASE {
            let [.., high, low] = (value - tag::INTEGER_12_BASE).to_be_bytes();
            self.tagged(tag::INTEGER_12 | high, &[low])
        } else if value < tag::INTEGER_28_BASE {
            let [.., high, middle, low] = (value - tag::INTEGER_20_BASE).to_be_bytes();
            self.tagged(tag::INTEGER_20 | high, &[middle, low])
        } else if value < tag::INTEGER_BASE {
            let [.., high, a, b, low] = (value - tag::INTEGER_28_BASE).to_be_bytes();
            self.tagged(tag::INTEGER_28 | high, &[a, b, low])
        } else {
            self.tagged(tag::INTEGER, Digits::new(value - tag::INTEGER_BASE).as_slice())
        }
        .map(drop)
    }

    #[inline(never)]
    fn negative(self, value: i64) -> Result<(), EncodeError> {
        self.tagged(tag::NEGATIVE_INTEGER, Digits::new(!value as u64).as_slice()).map(drop)
    }

    #[inline(never)]
    fn long_text(self, text: &str) -> Result<(), EncodeError> {
        let digits = Digits::new(text.len() as u64 - tag::TEXT_BASE);
        self.tagged(tag::TEXT, digits.as_slice())?.write(text.as_bytes())
    }
}

#[cfg_attr(not(debug_assertions), inline(always))]
fn key<S: Sink>(sink: &mut S, name: &str) -> Result<(), EncodeError> {
    match keys::index(name).map(keys::split) {
        Some((first, second)) => sink.write_both([first], second.as_slice()),
        None => key_in_full(sink, name),
    }
}

#[inline(never)]
fn key_in_full<S: Sink>(sink: &mut S, name: &str) -> Result<(), EncodeError> {
    match (name.len() as u64).checked_sub(keys::LONG_BASE) {
        None => sink.write_both([keys::INLINE + name.len() as u8], name.as_bytes()),
        Some(beyond) => {
            sink.write_both([keys::LONG], Digits::new(beyond).as_slice())?;
            sink.write(name.as_bytes())
        }
    }
}

/// An array or dictionary that is being written.
#[derive(Debug)]
pub(super) struct Container<'s, S> {
    sink: &'s mut S,
    /// The head, unless this is a message, which ends with the frame and so needs none.
    head: Option<Head>,
    /// Number of items or pairs written so far.
    count: usize,
}

/// Bytes in front of an array or dictionary.
#[derive(Debug, Clone, Copy)]
struct Head {
    kind: Kind,
    /// Position in the sink.
    at: usize,
    /// Number of items or pairs that the head announces.
    announced: usize,
}

const fn short(kind: Kind) -> u8 {
    if let Kind::Array = kind { tag::SHORT_ARRAY } else { tag::SHORT_DICTIONARY }
}

fn head(kind: Kind, count: usize) -> (u8, Digits) {
    let long = if kind == Kind::Array { tag::ARRAY } else { tag::DICTIONARY };
    counted(short(kind), long, tag::COUNT_BASE, count)
}

impl<S: Sink> encode::Container for Container<'_, S> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn another(&mut self) -> Result<(), EncodeError> {
        self.count += 1;
        Ok(())
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn key(&mut self, name: &str) -> Result<(), EncodeError> {
        key(self.sink, name)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError> {
        value.serialize(Serde(Serializer { sink: self.sink, before: Nothing }))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn pair<T: Serialize + ?Sized>(&mut self, name: &str, value: &T) -> Result<(), EncodeError> {
        self.count += 1;
        match keys::index(name).map(keys::split) {
            Some((index, None)) => value.serialize(Serde(Serializer { sink: self.sink, before: Index(index) })),
            _ => {
                key(self.sink, name)?;
                self.value(value)
            }
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn finish(self) -> Result<(), EncodeError> {
        match self.head {
            Some(head) if head.announced != self.count => fix_head(self.sink, head, self.count),
            _ => Ok(()),
        }
    }
}

/// Corrects the head of a container that has more or fewer items than announced.
#[cold]
#[inline(never)]
fn fix_head<S: Sink>(sink: &mut S, Head { kind, at, announced }: Head, count: usize) -> Result<(), EncodeError> {
    replace_head(sink, at, 1 + head(kind, announced).1.len, head(kind, count))
}

impl<'s, S: Sink, B: Before> Format for Serializer<'s, S, B> {
    type Container = Container<'s, S>;
    const HUMAN_READABLE: bool = false;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn integer(self, value: impl Integer) -> Result<(), EncodeError> {
        match value.try_into() {
            Ok(value) => self.unsigned(value),
            Err(_) => self.negative(value.try_into().map_err(|_| EncodeError::IntegerRange)?),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn boolean(self, value: bool) -> Result<(), EncodeError> {
        self.tagged(if value { tag::TRUE } else { tag::FALSE }, &[]).map(drop)
    }

    fn float(self, value: f64) -> Result<(), EncodeError> {
        self.tagged(tag::FLOAT, &value.to_be_bytes()).map(drop)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn text(self, text: &str) -> Result<(), EncodeError> {
        if text.len() < tag::TEXT_BASE as usize {
            self.tagged(tag::SHORT_TEXT | text.len() as u8, text.as_bytes()).map(drop)
        } else {
            self.long_text(text)
        }
    }

    fn displayed(self, value: impl Display) -> Result<(), EncodeError> {
        // The length is known only afterwards. For most texts the head stays one byte.
        let sink = self.tagged(tag::SHORT_TEXT, &[])?;
        let start = sink.position();
        pieces(value, |piece| sink.write(piece.as_bytes()))?;
        let len = sink.position() - start;
        replace_head(sink, start - 1, 1, counted(tag::SHORT_TEXT, tag::TEXT, tag::TEXT_BASE, len))
    }

    fn bytes(self, value: &[u8]) -> Result<(), EncodeError> {
        self.tagged(tag::BYTES, Digits::new(value.len() as u64).as_slice())?.write(value)
    }

    fn null(self) -> Result<(), EncodeError> {
        self.tagged(tag::NULL, &[]).map(drop)
    }

    /// Writes a head for `len` items. [`Container`] corrects it if there are more or fewer in the end.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn open(self, kind: Kind, len: usize) -> Result<Self::Container, EncodeError> {
        let at = self.sink.position() + B::LEN;
        let sink = if len < tag::COUNT_BASE as usize {
            self.tagged(short(kind) | len as u8, &[])?
        } else {
            let (tag, digits) = head(kind, len);
            self.tagged(tag, digits.as_slice())?
        };
        Ok(Container { sink, head: Some(Head { kind, at, announced: len }), count: 0 })
    }

    fn open_variant(self, variant: &str, kind: Kind, len: usize) -> Result<Self::Container, EncodeError> {
        let sink = self.tagged(tag::SHORT_DICTIONARY | 1, &[])?;
        MessageFormat(sink).open_variant(variant, kind, len)
    }
}

/// Writes a whole message: a dictionary without a head.
#[derive(Debug)]
pub(super) struct MessageFormat<'s, S>(pub(super) &'s mut S);

impl<'s, S: Sink> Format for MessageFormat<'s, S> {
    type Container = Container<'s, S>;
    const REFUSED: EncodeError = EncodeError::Unsupported("message that is not a dictionary");
    const HUMAN_READABLE: bool = false;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn open(self, kind: Kind, _: usize) -> Result<Self::Container, EncodeError> {
        match kind {
            Kind::Array => Err(Self::REFUSED),
            Kind::Dictionary => Ok(Container { sink: self.0, head: None, count: 0 }),
        }
    }

    fn open_variant(self, variant: &str, kind: Kind, len: usize) -> Result<Self::Container, EncodeError> {
        key(self.0, variant)?;
        Serializer { sink: self.0, before: Nothing }.open(kind, len)
    }
}
