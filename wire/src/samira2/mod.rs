//! SAMIRA/2, the binary codec of the v2 dialect. It is self-describing, yet as compact as a schema-based format.
//!
//! A message is one dictionary, written as its pairs alone. The pairs end where the frame ends, so the message needs
//! neither a tag nor a count. [`tag`] lists the forms of values, and [`keys`] those of keys. As a serde format it
//! writes these types:
//!
//! | serde | SAMIRA/2 |
//! |---|---|
//! | integers | 64 bits, signed or unsigned; a value outside is an [`EncodeError::IntegerRange`] |
//! | floats | doubles |
//! | text, characters, unit variants | text |
//! | bytes | bytes |
//! | `None`, units | null |
//! | sequences, tuples | array |
//! | structs, maps | dictionary; keys must be text |
//! | other enum variants | a dictionary of one pair, variant name to content |
//!
//! Every value has exactly one form, and any other form is refused with its offset. The one exception is an indexed
//! key, which may also come as text. Text is borrowed from the frame or the key table. The reader trusts counts and
//! lengths only as far as bytes follow.
//!
//! *Counts* precede their items. Serde mostly knows them beforehand. If a count is missing or wrong, the items are
//! written first, and moved once the right count is known. Each container moves a byte at most once.
//!
//! The messages of the v2 dialect have a reader and a writer without serde as well, in [`table`].
//!
//! *Frames.* On a connection each side first sends [`PREFACE`], and then frames. A frame is the length of the message
//! as a varint, and the message ([`crate::frame`]).

mod de;
pub mod keys;
mod ser;
pub mod table;
pub mod tag;

use serde::{Deserialize, Serialize};

use self::de::Deserializer;
use self::ser::MessageFormat;
use crate::bytes::Sink;
use crate::encode::Serde;
use crate::error::{DecodeError, DecodeErrorKind, EncodeError};
use crate::limits::SAMIRA2_PREFACE;
use crate::varint;

/// Bytes that each side sends before its first frame.
pub const PREFACE: [u8; 4] = [SAMIRA2_PREFACE, b'S', b'M', b'2'];

/// Removes the [`PREFACE`] from the front of all that a peer has sent. Returns `None` while the preface is incomplete.
///
/// # Errors
/// Fails if the bytes begin otherwise. The peer then uses another protocol, or a version that this build does not know.
pub fn strip_preface(received: &[u8]) -> Result<Option<&[u8]>, DecodeError> {
    match PREFACE.iter().zip(received).position(|(expected, byte)| expected != byte) {
        Some(at) => Err(DecodeError { at, kind: DecodeErrorKind::Malformed("preface") }),
        None => Ok(received.get(PREFACE.len()..)),
    }
}

/// Body of a frame, and the bytes after it.
pub type Split<'a> = (&'a [u8], &'a [u8]);

/// Finds the first frame like [`crate::frame::Splitter`], without the code for the other codecs. Returns `None` while the
/// frame is incomplete.
///
/// # Errors
/// Fails if the length is malformed, or if the frame would have more than `bytes_max` bytes.
pub fn split_frame(received: &[u8], bytes_max: usize) -> Result<Option<Split<'_>>, DecodeError> {
    let mut rest = received;
    let mut length = varint::Varint::new();
    while let Some(byte) = rest.split_off_first() {
        let digits = received.len() - rest.len();
        let kind = match length.push(*byte) {
            Ok(None) => continue,
            Ok(Some(len)) if len.saturating_add(digits as u64) <= bytes_max as u64 => {
                return Ok(rest.split_at_checked(len as usize));
            }
            Ok(Some(_)) => DecodeErrorKind::LimitExceeded { what: "message size", max: bytes_max },
            Err(_) => DecodeErrorKind::Malformed("frame length"),
        };
        return Err(DecodeError { at: digits - 1, kind });
    }
    Ok(None)
}

pub(crate) fn write<T: Serialize + ?Sized>(value: &T, sink: &mut impl Sink) -> Result<(), EncodeError> {
    value.serialize(Serde(MessageFormat(sink)))
}

/// Writes a frame with a length of one byte, because most frames are shorter than 128 bytes. A longer message is moved
/// once its length is known, which costs less than counting it beforehand.
pub(crate) fn write_frame<T: Serialize + ?Sized>(value: &T, sink: &mut impl Sink) -> Result<(), EncodeError> {
    let start = sink.position();
    sink.write(&[0])?;
    write(value, sink)?;
    let mut length = [0; varint::BYTES_MAX];
    let digits = varint::write((sink.position() - start - 1) as u64, &mut length);
    sink.replace(start, 1, &length[..digits])
}

/// Decodes the message that fills `bytes`, the body of a frame. Text is borrowed.
///
/// # Errors
/// Fails if the bytes are malformed, if a value is not in its one form, or if a value does not fit `T`. Nesting deeper
/// than [`crate::limits::DEPTH_MAX`] is an error, too.
pub fn from_slice<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> Result<T, DecodeError> {
    let mut deserializer = Deserializer::new(bytes);
    let value =
        T::deserialize(de::MessageDeserializer(&mut deserializer)).map_err(|error| error.or_at(deserializer.at()))?;
    deserializer.end()?;
    Ok(value)
}

#[cfg(all(test, feature = "std"))]
mod tests;
