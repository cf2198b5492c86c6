//! Choice of a connection's codec, and the functions that encode and decode in any codec.
//!
//! # Example
//!
//! The same typed message can be encoded in either codec of its dialect.
//!
//! ```
//! use wire::codec::Codec;
//! use wire::v2::{FromClient, Request, request};
//!
//! let typing = request::Typing { conversation: 3, on: true };
//! let message = FromClient { id: 7, request: Some(Request::Typing(typing)) };
//!
//! let mut json = Vec::new();
//! Codec::Json2.encode_v2(&message, &mut json)?;
//! assert_eq!(json, b"{\"id\":7,\"typing\":{\"conversation\":3,\"on\":true}}\n");
//!
//! // Firmware encodes into a buffer of its own, without allocating.
//! let mut buffer = [0; 16];
//! let binary_len = Codec::Samira2.encode_frame(&message, &mut buffer)?;
//! assert!(binary_len < json.len() / 4);
//!
//! // Decoding takes a mutable slice, because JSON escapes are resolved in place.
//! assert_eq!(Codec::Json2.decode_v2::<FromClient<'_>>(&mut json)?, message);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[cfg(feature = "alloc")]
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

#[cfg(feature = "alloc")]
use crate::bytes::VecSink;
use crate::bytes::{CountSink, Sink, SliceSink};
use crate::error::{DecodeError, EncodeError};
use crate::json::Style;
use crate::legacy::{Hello, Request};
use crate::limits::SAMIRA2_PREFACE;
use crate::samira1::tag;
use crate::samira2::table::{self, Whole};
use crate::{json, samira1, samira2};

/// Encoding of the messages on a connection. The first bytes of the connection decide it, once.
///
/// A frame is a message with its ending. SAMIRA/2 puts the length before the message. JSON/2 adds a line feed, so that
/// a client may read line by line. In the legacy dialect the message is the whole frame. [`Codec::encode_frame`] makes
/// a frame, and [`crate::frame`] finds the message in one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Codec {
    /// JSON objects of the legacy dialect, one after another.
    Json,
    /// SAMIRA/1 dictionaries of the legacy dialect, one after another.
    Samira1,
    /// JSON objects of the v2 dialect, one per line. Decoding is the same as for [`Codec::Json`].
    Json2,
    /// SAMIRA/2 dictionaries of the v2 dialect, each after its length.
    Samira2,
}

impl Codec {
    /// Codecs of the legacy dialect.
    pub const LEGACY: [Self; 2] = [Self::Json, Self::Samira1];

    /// Codecs of the v2 dialect.
    pub const V2: [Self; 2] = [Self::Json2, Self::Samira2];

    /// Codecs of both dialects.
    pub const ALL: [Self; 4] = [Self::Json, Self::Samira1, Self::Json2, Self::Samira2];

    /// Finds the codec of a stream by its first byte. Returns `None` if no codec begins with that byte.
    ///
    /// JSON begins alike in both dialects and is reported as [`Codec::Json`]. A first message with a `hello` belongs to
    /// the v2 dialect. In SAMIRA/2 a [`samira2::PREFACE`] comes before the first frame.
    #[must_use]
    pub const fn sniff(first: u8) -> Option<Self> {
        match first {
            b'{' => Some(Self::Json),
            tag::DICTIONARY => Some(Self::Samira1),
            SAMIRA2_PREFACE => Some(Self::Samira2),
            _ if json::is_spacing(first) => Some(Self::Json),
            _ => None,
        }
    }

    /// Decodes one whole message. Text is borrowed from `message`. JSON is unescaped in place, so that `message` cannot
    /// be decoded a second time.
    ///
    /// # Errors
    /// Fails if the bytes are malformed, if some are left over, if a bound is exceeded, or if a value does not fit `T`.
    pub fn decode<'a, T: Deserialize<'a>>(self, message: &'a mut [u8]) -> Result<T, DecodeError> {
        match self {
            Self::Json | Self::Json2 => json::from_slice(message),
            Self::Samira1 => samira1::from_slice(message),
            Self::Samira2 => samira2::from_slice(message),
        }
    }

    /// Decodes a message of the v2 dialect like [`Codec::decode`], in SAMIRA/2 with the faster reader of [`table`].
    /// A legacy codec stands for its successor, so that no v2 message is compiled for it.
    ///
    /// # Errors
    /// As for [`Codec::decode`].
    #[inline(always)]
    pub fn decode_v2<'a, T: Deserialize<'a> + Whole<'a>>(self, message: &'a mut [u8]) -> Result<T, DecodeError> {
        match self {
            Self::Json | Self::Json2 => json::from_slice(message),
            Self::Samira1 | Self::Samira2 => table::read(message),
        }
    }

    /// Appends a frame of the v2 dialect like [`Codec::encode_frame_to_vec`], in SAMIRA/2 with the writer of [`table`].
    /// A legacy codec stands for its successor.
    ///
    /// # Errors
    /// Fails if the codec has no form for the value.
    #[cfg(feature = "alloc")]
    #[inline(always)]
    pub fn encode_v2<'a, T: Serialize + Whole<'a>>(self, value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        if let Self::Json | Self::Json2 = self {
            return append(out, |sink| json::write(value, sink, Style::Compact).and_then(|()| sink.write(b"\n")));
        }
        table::append_frame(value, out);
        Ok(())
    }

    /// Decodes the first message of a connection in the legacy dialect.
    ///
    /// # Errors
    /// As for [`Codec::decode`]. A message without a usable `client_id` is no error here; see [`Hello::client_id`].
    pub fn decode_hello(self, frame: &mut [u8]) -> Result<Hello<'_>, DecodeError> {
        self.decode(frame)
    }

    /// Decodes any later message of a client in the legacy dialect.
    ///
    /// # Errors
    /// As for [`Codec::decode`]. Keys of the wrong type are no error here; see [`Request::wrong_key`].
    pub fn decode_request(self, frame: &mut [u8]) -> Result<Request<'_>, DecodeError> {
        self.decode(frame)
    }

    fn write<T: Serialize + ?Sized>(self, value: &T, sink: &mut impl Sink) -> Result<(), EncodeError> {
        match self {
            Self::Json => json::write(value, sink, Style::Original),
            Self::Samira1 => samira1::write(value, sink),
            Self::Json2 => json::write(value, sink, Style::Compact),
            Self::Samira2 => samira2::write(value, sink),
        }
    }

    fn write_frame<T: Serialize + ?Sized>(self, value: &T, sink: &mut impl Sink) -> Result<(), EncodeError> {
        match self {
            Self::Json | Self::Samira1 => self.write(value, sink),
            Self::Json2 => self.write(value, sink).and_then(|()| sink.write(b"\n")),
            Self::Samira2 => samira2::write_frame(value, sink),
        }
    }

    /// Writes `value` to the front of `out` and returns the number of bytes written. The rest of `out` stays as it was.
    ///
    /// # Errors
    /// Fails if `out` is too small, or if the codec has no form for the value. In SAMIRA/2 only a dictionary can be a
    /// message.
    pub fn encode<T: Serialize + ?Sized>(self, value: &T, out: &mut [u8]) -> Result<usize, EncodeError> {
        let mut sink = SliceSink::new(out);
        self.write(value, &mut sink).map(|()| sink.position())
    }

    /// Writes the frame of `value` to the front of `out` and returns the number of bytes written.
    ///
    /// # Errors
    /// As for [`Codec::encode`].
    pub fn encode_frame<T: Serialize + ?Sized>(self, value: &T, out: &mut [u8]) -> Result<usize, EncodeError> {
        let mut sink = SliceSink::new(out);
        self.write_frame(value, &mut sink).map(|()| sink.position())
    }

    /// Appends the frame of `value` to `out`. On an error `out` is as long as it was before.
    ///
    /// # Errors
    /// Fails if the codec has no form for the value.
    #[cfg(feature = "alloc")]
    pub fn encode_frame_to_vec<T: Serialize + ?Sized>(self, value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        append(out, |sink| self.write_frame(value, sink))
    }

    /// Appends `value` to `out`. On an error `out` is as long as it was before.
    ///
    /// # Errors
    /// Fails if the codec has no form for the value.
    #[cfg(feature = "alloc")]
    pub fn encode_to_vec<T: Serialize + ?Sized>(self, value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        append(out, |sink| self.write(value, sink))
    }

    /// Counts the bytes that `value` takes.
    ///
    /// Parts of a message can be added up, except in SAMIRA/2. A list takes the bytes of an empty list, those of its
    /// items, and [`Codec::separator_len`] between two items.
    ///
    /// # Errors
    /// Fails if the codec has no form for the value.
    pub fn encoded_len<T: Serialize + ?Sized>(self, value: &T) -> Result<usize, EncodeError> {
        let mut sink = CountSink::default();
        self.write(value, &mut sink).map(|()| sink.position())
    }

    /// Number of bytes between two items of a list.
    #[must_use]
    pub const fn separator_len(self) -> usize {
        match self {
            Self::Json => Style::Original.item_separator().len(),
            Self::Json2 => Style::Compact.item_separator().len(),
            Self::Samira1 | Self::Samira2 => 0,
        }
    }
}

/// [`Codec::encode_frame_to_vec`] for SAMIRA/2, which does not compile `T` for the other codecs.
///
/// # Errors
/// Fails if the value is not a dictionary, or has no form in SAMIRA/2.
#[cfg(feature = "alloc")]
pub fn append_samira2_frame<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    append(out, |sink| samira2::write_frame(value, sink))
}

#[cfg(feature = "alloc")]
fn append(
    out: &mut Vec<u8>,
    write: impl FnOnce(&mut VecSink<'_>) -> Result<(), EncodeError>,
) -> Result<(), EncodeError> {
    let start = out.len();
    write(&mut VecSink::new(out)).inspect_err(|_| out.truncate(start))
}

#[cfg(all(test, feature = "std"))]
mod tests {
    use super::*;
    use crate::legacy::reply::Chat;

    #[test]
    fn codec_is_detected_from_the_first_byte() {
        for first in 0..=u8::MAX {
            let expected = match first {
                b'{' | b' ' | b'\t' | b'\r' | b'\n' => Some(Codec::Json),
                7 => Some(Codec::Samira1),
                0xa2 => Some(Codec::Samira2),
                _ => None,
            };
            assert_eq!(Codec::sniff(first), expected, "{first:#04x}");
        }
    }

    #[test]
    fn list_length_is_the_sum_of_its_parts() {
        let chat = Chat { chat_id: "a_b", other_user: "bé", unread_count: 12 };
        for codec in [Codec::Json, Codec::Samira1, Codec::Json2] {
            let empty = codec.encoded_len(&[(); 0]).expect("a form");
            let item = codec.encoded_len(&chat).expect("a form");
            for count in 1..4 {
                let whole = codec.encoded_len(&[chat; 4][..count]).expect("a form");
                assert_eq!(whole, empty + count * item + (count - 1) * codec.separator_len());
            }
        }
    }
}
