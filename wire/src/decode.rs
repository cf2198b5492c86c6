//! Decoding shared by several formats: keys, and the reader of both SAMIRA formats.

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde::forward_to_deserialize_any;

use crate::error::{DecodeError, DecodeErrorKind};
use crate::limits::DEPTH_MAX;

/// Deserializer of a key, which is always text.
pub(crate) struct Key<'de> {
    pub(crate) text: &'de str,
    /// Offset of the key.
    pub(crate) at: usize,
}

impl<'de> de::Deserializer<'de> for Key<'de> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_borrowed_str(self.text).map_err(|error: DecodeError| error.or_at(self.at))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

/// Reads values from a slice, one after another, in SAMIRA/1 or SAMIRA/2.
#[derive(Debug)]
pub(crate) struct Reader<'de, const VERSION: u8> {
    /// Bytes that are not read yet.
    pub(crate) rest: &'de [u8],
    /// Number of bytes in the whole input.
    len: usize,
    /// Number of containers around the next byte; `depth <= DEPTH_MAX`.
    depth: usize,
}

impl<'de, const VERSION: u8> Reader<'de, VERSION> {
    pub(crate) const fn new(bytes: &'de [u8]) -> Self {
        Self { rest: bytes, len: bytes.len(), depth: 0 }
    }

    /// Offset of the next byte.
    pub(crate) const fn at(&self) -> usize {
        self.len - self.rest.len()
    }

    /// Checks that nothing is left.
    pub(crate) fn end(&self) -> Result<(), DecodeError> {
        if self.rest.is_empty() { Ok(()) } else { Err(self.error(DecodeErrorKind::TrailingBytes)) }
    }

    #[cold]
    pub(crate) const fn error(&self, kind: DecodeErrorKind) -> DecodeError {
        DecodeError { at: self.at(), kind }
    }

    #[cold]
    pub(crate) const fn truncated(&self) -> DecodeError {
        DecodeError { at: self.len, kind: DecodeErrorKind::Truncated }
    }

    #[inline]
    pub(crate) fn peek(&self) -> Result<u8, DecodeError> {
        self.rest.first().copied().ok_or_else(|| self.truncated())
    }

    #[inline]
    pub(crate) fn byte(&mut self) -> Result<u8, DecodeError> {
        let Some((&byte, rest)) = self.rest.split_first() else { return Err(self.truncated()) };
        self.rest = rest;
        Ok(byte)
    }

    #[inline]
    pub(crate) fn take(&mut self, len: usize) -> Result<&'de [u8], DecodeError> {
        let Some((taken, rest)) = self.rest.split_at_checked(len) else { return Err(self.truncated()) };
        self.rest = rest;
        Ok(taken)
    }

    #[inline]
    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let Some((taken, rest)) = self.rest.split_first_chunk() else { return Err(self.truncated()) };
        self.rest = rest;
        Ok(*taken)
    }

    #[inline(always)]
    pub(crate) fn text(&mut self, len: usize) -> Result<&'de str, DecodeError> {
        let start = self.at();
        core::str::from_utf8(self.take(len)?)
            .map_err(|error| DecodeError { at: start + error.valid_up_to(), kind: DecodeErrorKind::Utf8 })
    }

    /// Begins a container whose tag is at `start`.
    #[inline]
    pub(crate) fn enter(&mut self, start: usize) -> Result<(), DecodeError> {
        if self.depth == DEPTH_MAX {
            return Err(DecodeError { at: start, kind: DecodeErrorKind::TOO_DEEP });
        }
        self.depth += 1;
        Ok(())
    }

    #[inline]
    pub(crate) const fn leave(&mut self) {
        self.depth -= 1;
    }

    /// Passes the `left` items or pairs of a container to `visit`, and leaves the container. If the visitor expected a
    /// shorter array, the unread items are an error.
    #[inline(always)]
    pub(crate) fn items<T>(
        &mut self,
        start: usize,
        left: usize,
        visit: impl FnOnce(&mut Items<'_, 'de, VERSION>) -> Result<T, DecodeError>,
    ) -> Result<T, DecodeError> {
        let mut items = Items { reader: self, left };
        let value = visit(&mut items).map_err(|error| error.or_at(start))?;
        let left = items.left;
        self.leave();
        if left == 0 { Ok(value) } else { Err(self.error(DecodeErrorKind::Malformed("array length"))) }
    }
}

/// Reader of keys, which have a form of their own.
pub(crate) trait ReadKey<'de> {
    fn key<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<K::Value, DecodeError>;
}

/// The rest of an array or dictionary.
pub(crate) struct Items<'a, 'de, const VERSION: u8> {
    pub(crate) reader: &'a mut Reader<'de, VERSION>,
    /// Number of items or pairs to come, as the sender claims. Nothing is allocated for them, and each has to follow in
    /// the bytes.
    pub(crate) left: usize,
}

impl<'de, const VERSION: u8> SeqAccess<'de> for Items<'_, 'de, VERSION>
where
    for<'r> &'r mut Reader<'de, VERSION>: de::Deserializer<'de, Error = DecodeError>,
{
    type Error = DecodeError;

    #[inline(always)]
    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, DecodeError> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    /// Number of items that the sender claims, but no more than there are bytes left. In SAMIRA/1 the count is not
    /// trusted at all.
    fn size_hint(&self) -> Option<usize> {
        (VERSION > 1).then(|| self.left.min(self.reader.rest.len()))
    }
}

impl<'de, const VERSION: u8> MapAccess<'de> for Items<'_, 'de, VERSION>
where
    Reader<'de, VERSION>: ReadKey<'de>,
    for<'r> &'r mut Reader<'de, VERSION>: de::Deserializer<'de, Error = DecodeError>,
{
    type Error = DecodeError;

    #[inline(always)]
    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        self.reader.key(seed).map(Some)
    }

    #[inline(always)]
    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        seed.deserialize(&mut *self.reader)
    }
}
