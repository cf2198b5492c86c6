//! Generates random values of any type that derives `Deserialize`, through a deserializer that makes up each part. A
//! key that is added to a message is thus tested automatically.

use std::cell::Cell;

use serde::Deserialize;
use serde::de::value::{BorrowedStrDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{self, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;
use wire::DecodeError;

/// Deserializer that generates every value it is asked for.
#[derive(Debug)]
pub(crate) struct Generator<'de> {
    /// Random numbers, used one after another. After the last one the first comes again.
    entropy: &'de [u64],
    used: Cell<usize>,
    texts: &'de [String],
    /// Whether every key is present, and no value is the default.
    full: bool,
}

impl<'de> Generator<'de> {
    /// Makes values in which anything may be missing or empty. `entropy` and `texts` must not be empty.
    pub(crate) const fn any(entropy: &'de [u64], texts: &'de [String]) -> Self {
        Self { entropy, used: Cell::new(0), texts, full: false }
    }

    /// Makes values in which nothing is missing. No text in `texts` may be empty.
    pub(crate) const fn full(texts: &'de [String]) -> Self {
        Self { entropy: &[1], used: Cell::new(0), texts, full: true }
    }

    /// Makes a frame with a message under the key `body`, and with an id under the key `id` if there is one.
    pub(crate) fn frame<T: Deserialize<'de>>(self, id: Option<&'static str>, body: &'static str) -> T {
        let pairs = id.into_iter().chain([body]).map(|key| (BorrowedStrDeserializer::new(key), &self));
        T::deserialize(MapDeserializer::new(pairs)).expect("every type takes what it asks for")
    }

    fn number(&self) -> u64 {
        self.entropy[self.used.replace(self.used.get() + 1) % self.entropy.len()]
    }

    fn below(&self, bound: usize) -> usize {
        usize::try_from(self.number() % bound as u64).expect("below a usize")
    }
}

impl<'de> IntoDeserializer<'de, DecodeError> for &Generator<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> de::Deserializer<'de> for &Generator<'de> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, DecodeError> {
        unreachable!("all our types know what they are")
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_u64(self.number())
    }

    fn deserialize_u16<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_u64(self.number() & 0xffff)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_bool(self.full || self.number() & 1 == 1)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let index = self.below(self.texts.len());
        visitor.visit_borrowed_str(&self.texts[index])
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let mut bytes = [0; wire::limits::TOKEN_BYTES];
        bytes.iter_mut().for_each(|byte| *byte = self.number().to_le_bytes()[0]);
        visitor.visit_bytes(&bytes)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        if self.full || self.number() & 1 == 1 { visitor.visit_some(self) } else { visitor.visit_none() }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        // Some lists have more items than one byte can count.
        let left = match self.below(8) {
            few if self.full => few.max(1),
            7 => 20,
            few => few.min(3),
        };
        visitor.visit_seq(SeqDeserializer::new(std::iter::repeat_n(self, left)))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let present = fields.iter().filter(|_| self.full || !self.number().is_multiple_of(4));
        visitor.visit_map(MapDeserializer::new(present.map(|key| (BorrowedStrDeserializer::new(key), self))))
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 u8 u32 u128 f32 f64 char string byte_buf unit unit_struct newtype_struct tuple tuple_struct map
        enum identifier ignored_any
    }
}
