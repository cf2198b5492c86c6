//! Writer of JSON text.

use core::fmt::Display;

use serde::Serialize;

use crate::bytes::Sink;
use crate::encode::{self, Format, Integer, Kind, Serde, pieces};
use crate::error::EncodeError;
use crate::float::Repr;

/// Styles of JSON text; see [`crate::json`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    /// The style of Python's `json.dumps`, which the legacy dialect needs.
    Original,
    /// The shortest style, for JSON/2.
    Compact,
}

impl Style {
    /// Bytes between two items or pairs.
    pub(crate) const fn item_separator(self) -> &'static [u8] {
        match self {
            Self::Original => b", ",
            Self::Compact => b",",
        }
    }

    /// Bytes after a key.
    const fn key_separator(self) -> &'static [u8] {
        match self {
            Self::Original => b": ",
            Self::Compact => b":",
        }
    }

    /// Escape of each byte of a text: the letter after the backslash, `u` for the number of the character, or 0 for
    /// none. Python escapes everything that is not printable ASCII, 0x7f included.
    const fn escapes(self) -> &'static [u8; 256] {
        const COMPACT: [u8; 256] = {
            let mut letters = [0; 256];
            letters.split_at_mut(0x20).0.copy_from_slice(b"uuuuuuuubtnufruuuuuuuuuuuuuuuuuu");
            letters[b'"' as usize] = b'"';
            letters[b'\\' as usize] = b'\\';
            letters
        };
        const ORIGINAL: [u8; 256] = {
            let mut letters = COMPACT;
            letters.split_at_mut(0x7f).1.copy_from_slice(&[b'u'; 0x81]);
            letters
        };
        match self {
            Self::Original => &ORIGINAL,
            Self::Compact => &COMPACT,
        }
    }
}

/// Writes one value in either style.
#[derive(Debug)]
pub(super) struct Serializer<'a, S> {
    sink: &'a mut S,
    style: Style,
}

impl<'a, S: Sink> Serializer<'a, S> {
    pub(super) const fn new(sink: &'a mut S, style: Style) -> Self {
        Self { sink, style }
    }

    fn display(&mut self, value: impl Display) -> Result<(), EncodeError> {
        pieces(value, |piece| self.sink.write(piece.as_bytes()))
    }

    fn key(&mut self, key: &str) -> Result<(), EncodeError> {
        self.text(key)?;
        self.sink.write(self.style.key_separator())
    }

    /// Writes the inside of a text, with its escapes.
    fn escaped(&mut self, text: &str) -> Result<(), EncodeError> {
        let escapes = self.style.escapes();
        let mut rest = text;
        // A run without escapes is written in one piece.
        while let Some(at) = rest.bytes().position(|byte| escapes[usize::from(byte)] != 0) {
            if at > 0 {
                self.sink.write(&rest.as_bytes()[..at])?;
            }
            let letter = escapes[usize::from(rest.as_bytes()[at])];
            let mut characters = rest[at..].chars();
            let character = characters.next().unwrap_or_default();
            match letter {
                b'u' => character.encode_utf16(&mut [0; 2]).iter().try_for_each(|unit| self.escape_unit(*unit))?,
                letter => self.sink.write_both([b'\\', letter], &[])?,
            }
            rest = characters.as_str();
        }
        self.sink.write(rest.as_bytes())
    }

    fn escape_unit(&mut self, unit: u16) -> Result<(), EncodeError> {
        let digit = |shift: u32| b"0123456789abcdef"[usize::from(unit >> shift) & 15];
        self.sink.write_both([b'\\', b'u', digit(12), digit(8), digit(4), digit(0)], &[])
    }
}

/// An array or object that is being written.
#[derive(Debug)]
pub(super) struct Container<'s, 'a, S> {
    serializer: &'s mut Serializer<'a, S>,
    first: bool,
    /// Closing bracket of the container; for an enum variant also that of the object around it.
    close: &'static [u8],
}

impl<S: Sink> encode::Container for Container<'_, '_, S> {
    fn another(&mut self) -> Result<(), EncodeError> {
        if self.first {
            self.first = false;
            Ok(())
        } else {
            self.serializer.sink.write(self.serializer.style.item_separator())
        }
    }

    fn key(&mut self, key: &str) -> Result<(), EncodeError> {
        self.serializer.key(key)
    }

    fn value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError> {
        value.serialize(Serde(&mut *self.serializer))
    }

    fn finish(self) -> Result<(), EncodeError> {
        self.serializer.sink.write(self.close)
    }
}

impl<'s, 'a, S: Sink> Format for &'s mut Serializer<'a, S> {
    type Container = Container<'s, 'a, S>;

    fn integer(self, value: impl Integer) -> Result<(), EncodeError> {
        self.display(value)
    }

    fn boolean(self, value: bool) -> Result<(), EncodeError> {
        self.sink.write(if value { b"true" } else { b"false" })
    }

    fn float(self, value: f64) -> Result<(), EncodeError> {
        if value.is_finite() {
            self.display(Repr(value))
        } else if self.style == Style::Compact {
            Err(EncodeError::Unsupported("number that is not finite"))
        } else if value.is_nan() {
            self.sink.write(b"NaN")
        } else {
            self.sink.write(if value > 0.0 { b"Infinity" } else { b"-Infinity" })
        }
    }

    fn text(self, text: &str) -> Result<(), EncodeError> {
        self.sink.write(b"\"")?;
        self.escaped(text)?;
        self.sink.write(b"\"")
    }

    fn displayed(self, value: impl Display) -> Result<(), EncodeError> {
        self.sink.write(b"\"")?;
        pieces(value, |piece| self.escaped(piece))?;
        self.sink.write(b"\"")
    }

    fn null(self) -> Result<(), EncodeError> {
        self.sink.write(b"null")
    }

    fn open(self, kind: Kind, _: usize) -> Result<Self::Container, EncodeError> {
        let (open, close) = match kind {
            Kind::Array => (b"[", b"]"),
            Kind::Dictionary => (b"{", b"}"),
        };
        self.sink.write(open)?;
        Ok(Container { serializer: self, first: true, close })
    }

    fn open_variant(self, variant: &str, kind: Kind, len: usize) -> Result<Self::Container, EncodeError> {
        self.sink.write(b"{")?;
        self.key(variant)?;
        let close = if kind == Kind::Array { b"]}" } else { b"}}" };
        Ok(Container { close, ..self.open(kind, len)? })
    }
}
