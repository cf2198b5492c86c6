//! Serde deserializer for SAMIRA/1.

use serde::de::value::{BorrowedStrDeserializer, MapAccessDeserializer};
use serde::de::{self, DeserializeSeed, Visitor};
use serde::forward_to_deserialize_any;

use super::tag;
use crate::decode::{Items, Key, ReadKey, Reader};
use crate::error::{DecodeError, DecodeErrorKind};

pub(super) type Deserializer<'de> = Reader<'de, 1>;

impl<'de> Deserializer<'de> {
    fn length(&mut self) -> Result<usize, DecodeError> {
        Ok(u32::from_be_bytes(self.array()?) as usize)
    }

    /// Reads a text whose tag was taken already.
    fn long_text(&mut self) -> Result<&'de str, DecodeError> {
        let len = self.length()?;
        self.text(len)
    }
}

impl<'de> ReadKey<'de> for Deserializer<'de> {
    /// Reads a key, which is text without a tag.
    fn key<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<K::Value, DecodeError> {
        let at = self.at();
        let len = u16::from_be_bytes(self.array()?);
        seed.deserialize(Key { text: self.text(usize::from(len))?, at })
    }
}

impl<'de> de::Deserializer<'de> for &mut Deserializer<'de> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let start = self.at();
        match self.byte()? {
            tag::TEXT => visitor.visit_borrowed_str(self.long_text()?),
            tag::INTEGER => visitor.visit_i32(i32::from_be_bytes(self.array()?)),
            tag::FLOAT => visitor.visit_f64(f64::from_be_bytes(self.array()?)),
            tag::BOOLEAN => visitor.visit_bool(self.byte()? != 0),
            tag::NULL => visitor.visit_unit(),
            tag @ (tag::ARRAY | tag::DICTIONARY) => {
                self.enter(start)?;
                let left = self.length()?;
                self.items(start, left, |items| match tag {
                    tag::ARRAY => visitor.visit_seq(items),
                    _ => visitor.visit_map(items),
                })
            }
            _ => Err(DecodeError { at: start, kind: DecodeErrorKind::Malformed("tag") }),
        }
        .map_err(|error| error.or_at(start))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        // The original system sends its booleans as integers.
        if self.peek()? == tag::INTEGER {
            self.byte()?;
            visitor.visit_bool(self.array()? != [0; 4])
        } else {
            self.deserialize_any(visitor)
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        if self.peek()? == tag::NULL {
            self.byte()?;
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
        match self.peek()? {
            tag::TEXT => {
                self.byte()?;
                visitor.visit_enum(BorrowedStrDeserializer::<DecodeError>::new(self.long_text()?))
            }
            tag::DICTIONARY => {
                self.byte()?;
                self.enter(start)?;
                if self.length()? != 1 {
                    return Err(self.error(DecodeErrorKind::WrongType("a dictionary of one pair")));
                }
                let value = visitor.visit_enum(MapAccessDeserializer::new(Items { reader: &mut *self, left: 1 }))?;
                self.leave();
                Ok(value)
            }
            _ => Err(self.error(DecodeErrorKind::WrongType("text or a dictionary of one pair"))),
        }
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple
        tuple_struct map struct identifier ignored_any
    }
}
