//! JSON, the text codec of both dialects. They share the decoder and differ in output style.
//!
//! *Writer of the legacy dialect.* It matches the original system byte for byte. The separators are `", "` and `": "`.
//! Text is ASCII alone, with `\uXXXX` in lowercase and surrogate pairs beyond the BMP. Floats look like Python's `repr`;
//! `NaN` and `Infinity` have no quotes.
//!
//! *Writer of JSON/2, for the v2 dialect.* Its text is as short as JSON can be, and valid for every parser. It uses no
//! spacing, leaves UTF-8 as it is, and escapes only `"`, `\` and control characters. It refuses numbers that are not
//! finite.
//!
//! *Reader.* It accepts all that the original system accepts: any spacing, any escapes, `NaN`, `Infinity` and
//! `-Infinity`. Integers beyond 64 bits become floats. Duplicate keys are passed on. A lone surrogate is an error.
//!
//! Text is unescaped in place, which is why decoding takes `&mut [u8]`. Text never gets longer by that. So nothing is
//! allocated, and every text can be borrowed.

mod de;
mod ser;

use serde::{Deserialize, Serialize};

use self::de::Deserializer;
pub(crate) use self::de::is_spacing;
use self::ser::Serializer;
pub(crate) use self::ser::Style;
use crate::bytes::Sink;
use crate::encode::Serde;
use crate::error::{DecodeError, EncodeError};

pub(crate) fn write<T: Serialize + ?Sized>(value: &T, sink: &mut impl Sink, style: Style) -> Result<(), EncodeError> {
    value.serialize(Serde(&mut Serializer::new(sink, style)))
}

/// Decodes the one value in `bytes`, which may have spacing around it. Text is unescaped in place and borrowed, so that
/// `bytes` holds no JSON afterwards, not even after an error.
///
/// # Errors
/// Fails if the bytes are malformed, if some are left over, if they nest deeper than [`crate::limits::DEPTH_MAX`], or
/// if a value does not fit `T`.
pub fn from_slice<'de, T: Deserialize<'de>>(bytes: &'de mut [u8]) -> Result<T, DecodeError> {
    let mut deserializer = Deserializer::new(bytes);
    let value = T::deserialize(&mut deserializer).map_err(|error| error.or_at(deserializer.at()))?;
    deserializer.end()?;
    Ok(value)
}

#[cfg(all(test, feature = "std"))]
mod tests;
