//! Decode errors, each with its offset, and encode errors.
//!
//! A splitter that needs more bytes returns `None`, which is no error. A decoder receives a whole frame; if the frame
//! ends too early, the error is [`DecodeErrorKind::Truncated`].

use core::fmt;

use serde::de::{Expected, Unexpected};

use crate::limits::DEPTH_MAX;

/// Reason why a frame could not be decoded, and the offset of the byte that showed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{kind} at byte {at}")]
pub struct DecodeError {
    /// Offset from the start of the decoded slice, in bytes.
    pub at: usize,
    /// Kind of error at that offset.
    pub kind: DecodeErrorKind,
}

/// Decoding errors: malformed input, an exceeded bound, or a version that is newer than this build.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeErrorKind {
    /// The frame ends inside a value.
    #[error("the frame ends inside a value")]
    Truncated,
    /// Bytes are left over after the value.
    #[error("trailing bytes after the value")]
    TrailingBytes,
    /// The bytes break the grammar of the format. The text names the part, such as `tag` or `escape`.
    #[error("malformed {0}")]
    Malformed(&'static str),
    /// A text is not valid UTF-8.
    #[error("text is not UTF-8")]
    Utf8,
    /// A well-formed value has the wrong type. The text names the expected type.
    #[error("expected {0}")]
    WrongType(&'static str),
    /// A well-formed value has the wrong type. The text names the type that was found.
    #[error("unexpected {0}")]
    Unexpected(&'static str),
    /// A required key is missing. The text names the key.
    #[error("missing key {0}")]
    MissingKey(&'static str),
    /// A key or a message appears twice where one is allowed. The text names it.
    #[error("more than one {0}")]
    Repeated(&'static str),
    /// The target type refused the value for a reason of its own.
    #[error("invalid value")]
    Invalid,
    /// A number is outside the range of the target type.
    #[error("number out of range")]
    NumberOutOfRange,
    /// A bound of [`crate::limits`] was exceeded.
    #[error("{what} exceeds its limit of {max}")]
    LimitExceeded {
        /// Name of the bounded quantity, such as `nesting depth`.
        what: &'static str,
        /// The bound, in the unit of its definition.
        max: usize,
    },
    /// The frame has a format version that this build does not know.
    #[error("format version {got} is not supported")]
    Version {
        /// The version byte that was read.
        got: u8,
    },
}

impl DecodeErrorKind {
    /// Too many containers inside each other.
    pub(crate) const TOO_DEEP: Self = Self::LimitExceeded { what: "nesting depth", max: DEPTH_MAX };
}

/// Placeholder offset of an error from a visitor, which does not see the bytes. The deserializers replace the
/// placeholder before the error leaves this crate.
const AT_UNKNOWN: usize = usize::MAX;

impl DecodeError {
    /// Makes an error without an offset. The deserializer around the visitor adds the offset.
    const fn unplaced(kind: DecodeErrorKind) -> Self {
        Self { at: AT_UNKNOWN, kind }
    }

    /// Sets the offset to `at`, unless the error has one already.
    pub(crate) const fn or_at(self, at: usize) -> Self {
        if self.at == AT_UNKNOWN { Self { at, kind: self.kind } } else { self }
    }
}

impl serde::de::Error for DecodeError {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self::unplaced(DecodeErrorKind::Invalid)
    }

    fn invalid_type(unexpected: Unexpected<'_>, _: &dyn Expected) -> Self {
        Self::unplaced(DecodeErrorKind::Unexpected(describe(&unexpected)))
    }

    fn invalid_value(unexpected: Unexpected<'_>, _: &dyn Expected) -> Self {
        Self::unplaced(match unexpected {
            Unexpected::Unsigned(_) | Unexpected::Signed(_) | Unexpected::Float(_) => DecodeErrorKind::NumberOutOfRange,
            _ => DecodeErrorKind::Invalid,
        })
    }

    fn duplicate_field(field: &'static str) -> Self {
        Self::unplaced(DecodeErrorKind::Repeated(field))
    }

    fn missing_field(field: &'static str) -> Self {
        Self::unplaced(DecodeErrorKind::MissingKey(field))
    }
}

/// Name of a value's type, in the words that JSON and SAMIRA use.
const fn describe(unexpected: &Unexpected<'_>) -> &'static str {
    match unexpected {
        Unexpected::Bool(_) => "boolean",
        Unexpected::Unsigned(_) | Unexpected::Signed(_) => "integer",
        Unexpected::Float(_) => "float",
        Unexpected::Char(_) | Unexpected::Str(_) => "text",
        Unexpected::Unit | Unexpected::Option => "null",
        Unexpected::Bytes(_) => "bytes",
        Unexpected::Seq => "array",
        Unexpected::Map => "dictionary",
        _ => "value",
    }
}

/// Reason why a value could not be encoded. Bytes written before the error are no message, and the caller discards
/// them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The caller's buffer is too small.
    #[error("the buffer is full")]
    BufferFull,
    /// The integer does not fit. SAMIRA/1 has 32 bits for it, SAMIRA/2 and JSON have 64.
    #[error("integer out of the format's range")]
    IntegerRange,
    /// The key is too long for SAMIRA/1, which counts the bytes of a key in 16 bits.
    #[error("key is longer than 65535 bytes")]
    KeyTooLong,
    /// The text or list is too long for SAMIRA/1, which counts bytes and items in 32 bits.
    #[error("text or list is longer than 2^32 - 1")]
    TooLong,
    /// The key of a map is not text.
    #[error("keys must be text")]
    KeyNotText,
    /// The format has no form for this type. The text names the type.
    #[error("the format has no {0}")]
    Unsupported(&'static str),
    /// The value's own `Serialize` failed.
    #[error("the value cannot be written")]
    Invalid,
}

impl serde::ser::Error for EncodeError {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self::Invalid
    }
}
