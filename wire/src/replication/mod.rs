//! Messages between the nodes of a cluster, and the entries of their logs.
//!
//! Every value is one version byte ([`VERSION`]) followed by postcard. The version lets a node tell a newer peer or
//! file from corruption. Postcard is not self-describing, so variants and fields are only ever appended, and any other
//! change needs a new version. No type here belongs to openraft; the node converts them, so upgrading openraft changes
//! no byte on disk or on the network.
//!
//! * [`entry`]: log entries.
//! * [`command`]: the commands in an entry, and their outcomes.
//! * [`op`]: the writes of users inside a command, and the cluster version.
//! * [`rpc`]: requests and replies between members.
//! * [`join`]: the join protocol for new nodes.

pub mod command;
pub mod entry;
pub mod join;
pub mod op;
pub mod rpc;

use alloc::vec::Vec;

use postcard::DeserializerError;
use serde::{Deserialize, Serialize};

use crate::error::{DecodeError, DecodeErrorKind};

/// Format version before every replication value, stored or sent.
pub const VERSION: u8 = 1;

/// Implements `Debug` for an enum so that it prints only the listed fields of each variant.
///
/// A field that is added later stays hidden until it is listed, and a variant that is not listed is a build error.
macro_rules! debug_only {
    ($name:ident $(<$lt:lifetime>)? { $($variant:ident $({ $($field:ident),+ })? $(($value:ident))?,)+ }) => {
        impl $(<$lt>)? core::fmt::Debug for $name $(<$lt>)? {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                // A tuple variant is matched as `Variant { 0: value, .. }`, so one pattern fits all kinds of variant.
                match self {
                    $(Self::$variant { $($($field,)+)? $(0: $value,)? .. } => f
                        .debug_struct(stringify!($variant))
                        $($(.field(stringify!($field), $field))+)?
                        $(.field(stringify!($value), $value))?
                        .finish(),)+
                }
            }
        }
    };
}
use debug_only;

/// Appends the version byte and the encoded `value` to `out`, and returns `out`.
pub fn encode_into<T: Serialize + ?Sized>(value: &T, mut out: Vec<u8>) -> Vec<u8> {
    out.push(VERSION);
    postcard::to_extend(value, &mut out).expect("postcard writes every type of this module into a growing buffer");
    out
}

/// Encodes `value` after the version byte.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    encode_into(value, Vec::new())
}

/// Writes bytes with one copy. serde would write a slice byte by byte, to the same result in postcard.
fn serialize_as_bytes<S: serde::Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

/// Reads what [`serialize_as_bytes`] has written, also with one copy.
fn deserialize_bytes<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    <&[u8]>::deserialize(deserializer).map(Vec::from)
}

/// Decodes one value that fills `bytes`.
///
/// # Errors
/// Fails if the version is unknown, if the content is malformed, or if bytes are left over.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, DecodeError> {
    let (value, rest) = decode_prefix(bytes)?;
    if rest.is_empty() {
        Ok(value)
    } else {
        Err(DecodeError { at: bytes.len() - rest.len(), kind: DecodeErrorKind::TrailingBytes })
    }
}

/// Decodes one value from the front of `bytes`, and returns it with the bytes after it.
///
/// # Errors
/// Fails if the version is unknown, or if the content is malformed.
pub fn decode_prefix<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<(T, &'a [u8]), DecodeError> {
    match bytes.split_first() {
        None => Err(DecodeError { at: 0, kind: DecodeErrorKind::Truncated }),
        Some((&VERSION, rest)) => postcard::take_from_bytes(rest).map_err(|error| DecodeError {
            // Postcard does not report where it stopped, so the error points to the value's first byte.
            at: 1,
            kind: match error {
                DeserializerError::Decode(postcard::DecodeError::Pop(_)) => DecodeErrorKind::Truncated,
                DeserializerError::Decode(postcard::DecodeError::BadUtf8) => DecodeErrorKind::Utf8,
                _ => DecodeErrorKind::Malformed("replication message"),
            },
        }),
        Some((&got, _)) => Err(DecodeError { at: 0, kind: DecodeErrorKind::Version { got } }),
    }
}
