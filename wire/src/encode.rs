//! Encoding shared by all formats. Serde has thirty methods for a value and seven kinds of
//! containers. A [`Format`] has one method for each form that it writes, and [`Serde`] translates.

use core::fmt::{self, Display, Write as _};

use serde::Serialize;
use serde::ser;

use crate::error::EncodeError;

/// Writer of one value.
pub(crate) trait Format: Sized {
    type Container: Container;

    /// Error for a type without a form, which every method returns that a format does not define.
    const REFUSED: EncodeError = EncodeError::Unsupported("raw bytes");

    /// Serde's flag by which a type may choose its form. It is the same for JSON and SAMIRA/1, because types must look
    /// the same in both.
    const HUMAN_READABLE: bool = true;

    fn integer(self, _: impl Integer) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn boolean(self, _: bool) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn float(self, _: f64) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn text(self, _: &str) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    /// Writes a text whose length is not known beforehand.
    fn displayed(self, _: impl Display) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn bytes(self, _: &[u8]) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn null(self) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    /// Writes the content of an `Option`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), EncodeError> {
        value.serialize(Serde(self))
    }

    /// Begins an array or dictionary of `len` items, or of 0 if serde does not know their number.
    fn open(self, kind: Kind, len: usize) -> Result<Self::Container, EncodeError>;

    /// Begins an array or dictionary that is the content of an enum variant. It is wrapped in a one-pair dictionary.
    fn open_variant(self, variant: &str, kind: Kind, len: usize) -> Result<Self::Container, EncodeError>;
}

/// Array or dictionary that is being written.
pub(crate) trait Container: Sized {
    /// Begins another item or pair.
    fn another(&mut self) -> Result<(), EncodeError>;

    fn key(&mut self, key: &str) -> Result<(), EncodeError>;

    /// Writes an item after [`Container::another`], or the value of a pair after its key.
    fn value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError>;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn item<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError> {
        self.another()?;
        self.value(value)
    }

    fn pair<T: Serialize + ?Sized>(&mut self, key: &str, value: &T) -> Result<(), EncodeError> {
        self.another()?;
        self.key(key)?;
        self.value(value)
    }

    fn finish(self) -> Result<(), EncodeError>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Array,
    Dictionary,
}

/// Integer of any width.
pub(crate) trait Integer: Copy + Display + TryInto<i32> + TryInto<i64> + TryInto<u64> {}

impl<T: Copy + Display + TryInto<i32> + TryInto<i64> + TryInto<u64>> Integer for T {}

/// Makes a [`Format`] serde's serializer, and a [`Container`] the serializer of serde's containers.
///
/// The methods for the common types are always inlined. A key is a literal in the caller, so that the compiler finds
/// its index in SAMIRA/2.
#[derive(Debug)]
pub(crate) struct Serde<T>(pub(crate) T);

/// Implements methods that differ only in the type they take.
macro_rules! integers {
    ($($method:ident($kind:ty))*) => {
        $(#[cfg_attr(not(debug_assertions), inline(always))]
        fn $method(self, value: $kind) -> Result<(), EncodeError> {
            self.0.integer(value)
        })*
    };
}

impl<F: Format> ser::Serializer for Serde<F> {
    type Ok = ();
    type Error = EncodeError;
    type SerializeSeq = Serde<F::Container>;
    type SerializeTuple = Serde<F::Container>;
    type SerializeTupleStruct = Serde<F::Container>;
    type SerializeTupleVariant = Serde<F::Container>;
    type SerializeMap = Serde<F::Container>;
    type SerializeStruct = Serde<F::Container>;
    type SerializeStructVariant = Serde<F::Container>;

    integers! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_bool(self, value: bool) -> Result<(), EncodeError> {
        self.0.boolean(value)
    }

    fn serialize_f32(self, value: f32) -> Result<(), EncodeError> {
        self.0.float(f64::from(value))
    }

    fn serialize_f64(self, value: f64) -> Result<(), EncodeError> {
        self.0.float(value)
    }

    fn serialize_char(self, value: char) -> Result<(), EncodeError> {
        self.0.text(value.encode_utf8(&mut [0; 4]))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_str(self, value: &str) -> Result<(), EncodeError> {
        self.0.text(value)
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Result<(), EncodeError> {
        self.0.displayed(value)
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<(), EncodeError> {
        self.0.bytes(value)
    }

    fn serialize_none(self) -> Result<(), EncodeError> {
        self.0.null()
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), EncodeError> {
        self.0.some(value)
    }

    fn serialize_unit(self) -> Result<(), EncodeError> {
        self.0.null()
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), EncodeError> {
        self.0.null()
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<(), EncodeError> {
        self.0.text(variant)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<(), EncodeError> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), EncodeError> {
        let mut around = self.0.open(Kind::Dictionary, 1)?;
        around.pair(variant, value)?;
        around.finish()
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_seq(self, len: Option<usize>) -> Result<Self::SerializeSeq, EncodeError> {
        self.0.open(Kind::Array, len.unwrap_or(0)).map(Serde)
    }

    #[inline]
    fn serialize_tuple(self, len: usize) -> Result<Self::SerializeTuple, EncodeError> {
        self.0.open(Kind::Array, len).map(Serde)
    }

    fn serialize_tuple_struct(self, _: &'static str, len: usize) -> Result<Self::SerializeTupleStruct, EncodeError> {
        self.0.open(Kind::Array, len).map(Serde)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        len: usize,
    ) -> Result<Self::SerializeTupleVariant, EncodeError> {
        self.0.open_variant(variant, Kind::Array, len).map(Serde)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_map(self, len: Option<usize>) -> Result<Self::SerializeMap, EncodeError> {
        self.0.open(Kind::Dictionary, len.unwrap_or(0)).map(Serde)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn serialize_struct(self, _: &'static str, len: usize) -> Result<Self::SerializeStruct, EncodeError> {
        self.0.open(Kind::Dictionary, len).map(Serde)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        len: usize,
    ) -> Result<Self::SerializeStructVariant, EncodeError> {
        self.0.open_variant(variant, Kind::Dictionary, len).map(Serde)
    }

    fn is_human_readable(&self) -> bool {
        F::HUMAN_READABLE
    }
}

/// Implements serde's containers, except maps, which write their keys apart.
macro_rules! containers {
    ($($container:ident::$method:ident($($key:ident)?) = $write:ident;)*) => {
        $(impl<C: Container> ser::$container for Serde<C> {
            type Ok = ();
            type Error = EncodeError;

            #[cfg_attr(not(debug_assertions), inline(always))]
            fn $method<T: Serialize + ?Sized>(
                &mut self,
                $($key: &'static str,)?
                value: &T,
            ) -> Result<(), EncodeError> {
                self.0.$write($($key,)? value)
            }

            #[cfg_attr(not(debug_assertions), inline(always))]
            fn end(self) -> Result<(), EncodeError> {
                self.0.finish()
            }
        })*
    };
}

containers! {
    SerializeSeq::serialize_element() = item;
    SerializeTuple::serialize_element() = item;
    SerializeTupleStruct::serialize_field() = item;
    SerializeTupleVariant::serialize_field() = item;
    SerializeStruct::serialize_field(key) = pair;
    SerializeStructVariant::serialize_field(key) = pair;
}

impl<C: Container> ser::SerializeMap for Serde<C> {
    type Ok = ();
    type Error = EncodeError;

    #[inline]
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), EncodeError> {
        self.0.another()?;
        key.serialize(Serde(Key(&mut self.0)))
    }

    #[inline]
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError> {
        self.0.value(value)
    }

    #[inline]
    fn end(self) -> Result<(), EncodeError> {
        self.0.finish()
    }
}

/// Writer of a key in a container. It refuses a key that is not text. A displayed text is refused as well, because its
/// length would have to stand before it; no message has such a key.
struct Key<'a, C>(&'a mut C);

impl<C: Container> Format for Key<'_, C> {
    type Container = C;
    const REFUSED: EncodeError = EncodeError::KeyNotText;

    fn integer(self, key: impl Integer) -> Result<(), EncodeError> {
        // Serde's own error for 128 bits is a different one.
        Err(if size_of_val(&key) > size_of::<u64>() { EncodeError::Invalid } else { Self::REFUSED })
    }

    #[inline]
    fn text(self, key: &str) -> Result<(), EncodeError> {
        self.0.key(key)
    }

    fn some<T: Serialize + ?Sized>(self, _: &T) -> Result<(), EncodeError> {
        Err(Self::REFUSED)
    }

    fn open(self, _: Kind, _: usize) -> Result<C, EncodeError> {
        Err(Self::REFUSED)
    }

    fn open_variant(self, _: &str, _: Kind, _: usize) -> Result<C, EncodeError> {
        Err(Self::REFUSED)
    }
}

/// Passes the pieces of a displayed text to `write`. Returns the error of `write`, if there was one.
pub(crate) fn pieces(
    value: impl Display,
    write: impl FnMut(&str) -> Result<(), EncodeError>,
) -> Result<(), EncodeError> {
    struct Pieces<F> {
        write: F,
        error: Option<EncodeError>,
    }

    impl<F: FnMut(&str) -> Result<(), EncodeError>> fmt::Write for Pieces<F> {
        fn write_str(&mut self, piece: &str) -> fmt::Result {
            (self.write)(piece).map_err(|error| {
                self.error = Some(error);
                fmt::Error
            })
        }
    }

    let mut pieces = Pieces { write, error: None };
    write!(pieces, "{value}").map_err(|fmt::Error| pieces.error.unwrap_or(EncodeError::Invalid))
}
