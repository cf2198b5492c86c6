//! Serde deserializer for SAMIRA/2.

use serde::de::value::{BorrowedStrDeserializer, MapAccessDeserializer};
use serde::de::{self, DeserializeSeed, MapAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::{keys, tag};
use crate::decode::{ReadKey, Reader};
use crate::error::{DecodeError, DecodeErrorKind};
use crate::varint::Varint;

pub(super) type Deserializer<'de> = Reader<'de, 2>;

impl<'de> Deserializer<'de> {
    fn varint(&mut self) -> Result<u64, DecodeError> {
        let start = self.at();
        let mut varint = Varint::new();
        loop {
            let read = varint.push(self.byte()?);
            match read.map_err(|_| DecodeError { at: start, kind: DecodeErrorKind::Malformed("varint") })? {
                Some(value) => return Ok(value),
                None => continue,
            }
        }
    }

    /// Reads a length or count of `base` plus a varint. Every counted byte, item or pair takes at least one byte, so a
    /// number beyond the rest of the input is refused at once.
    fn length(&mut self, base: u64) -> Result<usize, DecodeError> {
        let length = self.varint()?.checked_add(base).and_then(|length| usize::try_from(length).ok());
        length.filter(|length| *length <= self.rest.len()).ok_or_else(|| self.truncated())
    }

    /// Reads a text with its tag. Returns `None` and reads nothing if another type comes next.
    #[inline(always)]
    fn tagged_text(&mut self) -> Result<Option<&'de str>, DecodeError> {
        let tag = self.peek()?;
        if let tag::SHORT_TEXT..=0x7f = tag {
            self.rest = &self.rest[1..];
            self.text(usize::from(tag - tag::SHORT_TEXT)).map(Some)
        } else {
            self.long_text(tag)
        }
    }

    #[inline(never)]
    fn long_text(&mut self, tag: u8) -> Result<Option<&'de str>, DecodeError> {
        if tag != tag::TEXT {
            return Ok(None);
        }
        self.rest = &self.rest[1..];
        let len = self.length(tag::TEXT_BASE)?;
        self.text(len).map(Some)
    }

    /// Reads a number that is not negative, with its tag. Returns `None` and reads nothing if another type comes next.
    #[inline(always)]
    fn tagged_unsigned(&mut self) -> Result<Option<u64>, DecodeError> {
        let tag = self.peek()?;
        if tag <= tag::SMALL_INTEGER_MAX {
            self.rest = &self.rest[1..];
            return Ok(Some(u64::from(tag)));
        }
        self.large_unsigned(tag)
    }

    #[inline(never)]
    fn large_unsigned(&mut self, tag: u8) -> Result<Option<u64>, DecodeError> {
        let high = u32::from(tag & 0x0f);
        Ok(Some(match tag {
            tag::INTEGER_12..=0xbf => {
                let [_, low] = self.array()?;
                tag::INTEGER_12_BASE + u64::from(high << 8 | u32::from(low))
            }
            tag::INTEGER_20..=0xcf => {
                let [_, low @ ..] = self.array::<3>()?;
                tag::INTEGER_20_BASE + u64::from(high << 16 | u32::from(u16::from_be_bytes(low)))
            }
            tag::INTEGER_28..=0xdf => {
                let [_, a, b, c] = self.array()?;
                tag::INTEGER_28_BASE + u64::from(high << 24 | u32::from_be_bytes([0, a, b, c]))
            }
            tag::INTEGER => {
                let start = self.at();
                self.rest = &self.rest[1..];
                let number = self.varint()?.checked_add(tag::INTEGER_BASE);
                number.ok_or(DecodeError { at: start, kind: DecodeErrorKind::Malformed("integer") })?
            }
            _ => return Ok(None),
        }))
    }

    /// Reads a negative number whose tag was taken already.
    fn negative(&mut self) -> Result<i64, DecodeError> {
        let start = self.at() - 1;
        let below = i64::try_from(self.varint()?);
        below
            .map(|below| -1 - below)
            .map_err(|_| DecodeError { at: start, kind: DecodeErrorKind::Malformed("integer") })
    }

    /// Makes the error for a next value whose type is not accepted here.
    #[cold]
    fn mismatch(&self) -> DecodeError {
        match self.peek() {
            Ok(tag) => self.error(match tag::describe(tag) {
                Some(kind) => DecodeErrorKind::Unexpected(kind),
                None => DecodeErrorKind::Malformed("tag"),
            }),
            Err(truncated) => truncated,
        }
    }

    /// Reads the count of an array or dictionary, with its tag. Returns `None` and reads nothing if another type comes
    /// next.
    #[inline]
    fn count(&mut self, short: u8, long: u8) -> Result<Option<usize>, DecodeError> {
        let tag = self.peek()?;
        if tag & 0xf0 == short {
            self.rest = &self.rest[1..];
            Ok(Some(usize::from(tag & 0x0f)))
        } else if tag == long {
            self.rest = &self.rest[1..];
            self.length(tag::COUNT_BASE).map(Some)
        } else {
            Ok(None)
        }
    }

    #[inline(never)]
    fn key_in_full(&mut self, first: u8) -> Result<&'de str, DecodeError> {
        let len = match first {
            keys::LONG => self.length(keys::LONG_BASE)?,
            len => usize::from(len - keys::INLINE),
        };
        self.text(len)
    }

    #[inline(always)]
    fn sequence<V: Visitor<'de>>(&mut self, visitor: V) -> Result<Option<V::Value>, DecodeError> {
        let start = self.at();
        let Some(count) = self.count(tag::SHORT_ARRAY, tag::ARRAY)? else { return Ok(None) };
        self.enter(start)?;
        self.items(start, count, |items| visitor.visit_seq(items)).map(Some)
    }

    #[inline(always)]
    fn dictionary<V: Visitor<'de>>(&mut self, visitor: V) -> Result<Option<V::Value>, DecodeError> {
        let start = self.at();
        let Some(count) = self.count(tag::SHORT_DICTIONARY, tag::DICTIONARY)? else { return Ok(None) };
        self.enter(start)?;
        self.items(start, count, |pairs| visitor.visit_map(pairs)).map(Some)
    }
}

impl<'de> ReadKey<'de> for Deserializer<'de> {
    #[inline(always)]
    fn key<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<K::Value, DecodeError> {
        let start = self.at();
        let key = match self.byte()? {
            index @ ..keys::WIDE => keys::name(index.into()),
            first @ keys::WIDE..keys::INLINE => keys::name(keys::join(first, self.byte()?)),
            first => self.key_in_full(first)?,
        };
        seed.deserialize(BorrowedStrDeserializer::<DecodeError>::new(key)).map_err(|error| error.or_at(start))
    }
}

/// Implements the methods for integers of any width. The visitor checks the range.
macro_rules! integers {
    ($($method:ident)*) => {
        $(#[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
            let start = self.at();
            match self.tagged_unsigned()? {
                Some(number) => visitor.visit_u64(number),
                None if self.peek()? == tag::NEGATIVE_INTEGER => {
                    self.rest = &self.rest[1..];
                    visitor.visit_i64(self.negative()?)
                }
                None => Err(self.mismatch()),
            }
            .map_err(|error: DecodeError| error.or_at(start))
        })*
    };
}

/// Implements methods that differ only in their name and arguments.
macro_rules! same {
    ($read:ident: $($method:ident($($kind:ty),*))*) => {
        $(#[inline(always)]
        fn $method<V: Visitor<'de>>(self, $(_: $kind,)* visitor: V) -> Result<V::Value, DecodeError> {
            match self.$read(visitor)? {
                Some(value) => Ok(value),
                None => Err(self.mismatch()),
            }
        })*
    };
}

impl<'de> de::Deserializer<'de> for &mut Deserializer<'de> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let start = self.at();
        match self.peek()? {
            tag::SHORT_TEXT..=0x7f | tag::TEXT => match self.tagged_text()? {
                Some(text) => visitor.visit_borrowed_str(text),
                None => Err(self.mismatch()),
            },
            tag::SHORT_ARRAY..=0x8f | tag::ARRAY => return self.deserialize_seq(visitor),
            tag::SHORT_DICTIONARY..=0x9f | tag::DICTIONARY => return self.deserialize_map(visitor),
            tag::BYTES => return self.deserialize_bytes(visitor),
            tag @ (tag::FALSE | tag::TRUE) => {
                self.rest = &self.rest[1..];
                visitor.visit_bool(tag == tag::TRUE)
            }
            tag::NULL => {
                self.rest = &self.rest[1..];
                visitor.visit_unit()
            }
            tag::FLOAT => {
                self.rest = &self.rest[1..];
                visitor.visit_f64(f64::from_be_bytes(self.array()?))
            }
            _ => return self.deserialize_u64(visitor),
        }
        .map_err(|error| error.or_at(start))
    }

    integers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
    }

    same! { borrowed_text: deserialize_str() deserialize_string() deserialize_char() deserialize_identifier() }

    same! { raw_bytes: deserialize_bytes() deserialize_byte_buf() }

    same! {
        sequence: deserialize_seq() deserialize_tuple(usize) deserialize_tuple_struct(&'static str, usize)
    }

    same! { dictionary: deserialize_map() deserialize_struct(&'static str, &'static [&'static str]) }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        if self.peek()? == tag::NULL {
            self.rest = &self.rest[1..];
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let start = self.at();
        if let Some(variant) = self.tagged_text()? {
            let variant = BorrowedStrDeserializer::<DecodeError>::new(variant);
            return visitor.visit_enum(variant).map_err(|error| error.or_at(start));
        }
        match self.count(tag::SHORT_DICTIONARY, tag::DICTIONARY)? {
            Some(1) => {}
            Some(_) => {
                let kind = DecodeErrorKind::WrongType("a dictionary of one pair");
                return Err(DecodeError { at: start, kind });
            }
            None => return Err(self.error(DecodeErrorKind::WrongType("text or a dictionary of one pair"))),
        }
        self.enter(start)?;
        self.items(start, 1, |pair| visitor.visit_enum(MapAccessDeserializer::new(pair)))
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    forward_to_deserialize_any! { bool f32 f64 unit unit_struct ignored_any }
}

/// Methods that pass one type of value to a visitor. They return `None` and read nothing if another type comes next.
impl<'de> Deserializer<'de> {
    #[inline(always)]
    fn borrowed_text<V: Visitor<'de>>(&mut self, visitor: V) -> Result<Option<V::Value>, DecodeError> {
        let start = self.at();
        match self.tagged_text()? {
            Some(text) => visitor.visit_borrowed_str(text).map(Some).map_err(|error: DecodeError| error.or_at(start)),
            None => Ok(None),
        }
    }

    fn raw_bytes<V: Visitor<'de>>(&mut self, visitor: V) -> Result<Option<V::Value>, DecodeError> {
        let start = self.at();
        if self.peek()? != tag::BYTES {
            return Ok(None);
        }
        self.rest = &self.rest[1..];
        let len = self.length(0)?;
        let bytes = self.take(len)?;
        visitor.visit_borrowed_bytes(bytes).map(Some).map_err(|error: DecodeError| error.or_at(start))
    }
}

/// Deserializer of a whole message, which is a dictionary whose pairs fill the frame.
pub(super) struct MessageDeserializer<'a, 'de>(pub(super) &'a mut Deserializer<'de>);

impl<'de> MessageDeserializer<'_, 'de> {
    #[inline]
    fn visit<T>(mut self, visit: impl FnOnce(&mut Self) -> Result<T, DecodeError>) -> Result<T, DecodeError> {
        self.0.enter(0)?;
        let value = visit(&mut self);
        self.0.leave();
        value.map_err(|error| error.or_at(0))
    }
}

impl<'de> de::Deserializer<'de> for MessageDeserializer<'_, 'de> {
    type Error = DecodeError;

    #[inline]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        self.visit(|pairs| visitor.visit_map(pairs))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.0.peek()?;
        self.visit(|pair| visitor.visit_enum(MapAccessDeserializer::new(pair)))
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple
        tuple_struct map struct identifier ignored_any
    }
}

impl<'de> MapAccess<'de> for MessageDeserializer<'_, 'de> {
    type Error = DecodeError;

    #[inline(always)]
    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        if self.0.rest.is_empty() { Ok(None) } else { self.0.key(seed).map(Some) }
    }

    #[inline(always)]
    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        seed.deserialize(&mut *self.0)
    }
}
