//! Reflection for messages: finds their keys and value types with a deserializer that records what is requested.

use std::{fmt, iter};

use serde::Deserialize;
use serde::de::value::{BorrowedStrDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{self, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;
use wire::DecodeError;
use wire::limits::TOKEN_BYTES;

/// Type of a value, with its parts.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum Shape {
    /// No type has asked for this value.
    #[default]
    Unknown,
    Integer,
    Text,
    Boolean,
    Bytes,
    List(Box<Shape>),
    Optional(Box<Shape>),
    Struct(&'static str, Vec<(&'static str, Shape)>),
}

/// Writes a type as the tables of docs/wire.md do.
impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("?"),
            Self::Integer => f.write_str("I"),
            Self::Text => f.write_str("S"),
            Self::Boolean => f.write_str("B"),
            Self::Bytes => f.write_str("T"),
            Self::List(item) => write!(f, "[{item}]"),
            Self::Optional(value) => write!(f, "{value}?"),
            Self::Struct(name, _) => f.write_str(&name.to_lowercase()),
        }
    }
}

/// Returns the shape of a type.
pub(crate) fn of<'a, T: Deserialize<'a>>() -> Shape {
    let mut shape = Shape::default();
    T::deserialize(Probe(&mut shape)).expect("every message can be read from defaults");
    shape
}

/// Returns the shape of the message `name` in a frame of type `T`.
pub(crate) fn of_message<'a, T: Deserialize<'a>>(name: &'static str) -> Shape {
    let mut shape = Shape::default();
    let frame = MapDeserializer::new(iter::once((BorrowedStrDeserializer::new(name), Probe(&mut shape))));
    T::deserialize(frame).expect("every message can be read from defaults");
    shape
}

/// Deserializer that notes which type it is asked for, and returns the smallest value of that type.
struct Probe<'s>(&'s mut Shape);

impl IntoDeserializer<'_, DecodeError> for Probe<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

macro_rules! integers {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
            *self.0 = Shape::Integer;
            visitor.visit_u64(0)
        })*
    };
}

impl<'de> de::Deserializer<'de> for Probe<'_> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, DecodeError> {
        Err(de::Error::custom("the v2 messages say what they expect"))
    }

    integers! { deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_i32 }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        *self.0 = Shape::Text;
        visitor.visit_borrowed_str("")
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        *self.0 = Shape::Boolean;
        visitor.visit_bool(false)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        *self.0 = Shape::Bytes;
        visitor.visit_bytes(&[0; TOKEN_BYTES])
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let mut item = Shape::default();
        let value = visitor.visit_seq(SeqDeserializer::new(iter::once(Probe(&mut item))))?;
        *self.0 = Shape::List(Box::new(item));
        Ok(value)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let mut inner = Shape::default();
        let value = visitor.visit_some(Probe(&mut inner))?;
        *self.0 = Shape::Optional(Box::new(inner));
        Ok(value)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let mut shapes = vec![Shape::default(); fields.len()];
        let keys = fields.iter().map(|key| BorrowedStrDeserializer::new(key));
        let value = visitor.visit_map(MapDeserializer::new(keys.zip(shapes.iter_mut().map(Probe))))?;
        *self.0 = Shape::Struct(name, fields.iter().copied().zip(shapes).collect());
        Ok(value)
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    forward_to_deserialize_any! {
        i8 i16 i64 i128 u128 f32 f64 char byte_buf unit unit_struct newtype_struct tuple tuple_struct map enum
        identifier ignored_any
    }
}
