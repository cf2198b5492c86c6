//! Writer of SAMIRA/1 values.

use core::fmt::Display;

use serde::Serialize;

use super::tag;
use crate::bytes::Sink;
use crate::encode::{self, Format, Integer, Kind, Serde, pieces};
use crate::error::EncodeError;

/// Writes one value; see the table in [`crate::samira1`].
#[derive(Debug)]
pub(super) struct Serializer<'s, S>(pub(super) &'s mut S);

fn key<S: Sink>(sink: &mut S, key: &str) -> Result<(), EncodeError> {
    let len = u16::try_from(key.len()).map_err(|_| EncodeError::KeyTooLong)?;
    sink.write_both(len.to_be_bytes(), key.as_bytes())
}

/// An array or dictionary that is being written.
#[derive(Debug)]
pub(super) struct Container<'s, S> {
    sink: &'s mut S,
    count_at: usize,
    count: u32,
}

impl<S: Sink> encode::Container for Container<'_, S> {
    fn another(&mut self) -> Result<(), EncodeError> {
        self.count = self.count.checked_add(1).ok_or(EncodeError::TooLong)?;
        Ok(())
    }

    fn key(&mut self, key: &str) -> Result<(), EncodeError> {
        self::key(self.sink, key)
    }

    fn value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), EncodeError> {
        value.serialize(Serde(Serializer(self.sink)))
    }

    fn finish(self) -> Result<(), EncodeError> {
        self.sink.patch(self.count_at, &self.count.to_be_bytes());
        Ok(())
    }
}

impl<'s, S: Sink> Format for Serializer<'s, S> {
    type Container = Container<'s, S>;

    fn integer(self, value: impl Integer) -> Result<(), EncodeError> {
        let value: i32 = value.try_into().map_err(|_| EncodeError::IntegerRange)?;
        self.0.write_both([tag::INTEGER], &value.to_be_bytes())
    }

    fn boolean(self, value: bool) -> Result<(), EncodeError> {
        // Tag 04 is wrong here: the original system never writes it, and this codec has to match that system byte for
        // byte.
        self.integer(i32::from(value))
    }

    fn float(self, value: f64) -> Result<(), EncodeError> {
        self.0.write_both([tag::FLOAT], &value.to_be_bytes())
    }

    fn text(self, text: &str) -> Result<(), EncodeError> {
        let len = u32::try_from(text.len()).map_err(|_| EncodeError::TooLong)?;
        self.0.write_both([tag::TEXT], &len.to_be_bytes())?;
        self.0.write(text.as_bytes())
    }

    fn displayed(self, value: impl Display) -> Result<(), EncodeError> {
        self.0.write(&[tag::TEXT, 0, 0, 0, 0])?;
        let start = self.0.position();
        pieces(value, |piece| self.0.write(piece.as_bytes()))?;
        let len = u32::try_from(self.0.position() - start).map_err(|_| EncodeError::TooLong)?;
        self.0.patch(start - 4, &len.to_be_bytes());
        Ok(())
    }

    fn null(self) -> Result<(), EncodeError> {
        self.0.write(&[tag::NULL])
    }

    /// Writes the tag and a placeholder for the count, which [`Container`] fills in.
    fn open(self, kind: Kind, _: usize) -> Result<Self::Container, EncodeError> {
        let tag = if kind == Kind::Array { tag::ARRAY } else { tag::DICTIONARY };
        self.0.write(&[tag, 0, 0, 0, 0])?;
        Ok(Container { count_at: self.0.position() - 4, sink: self.0, count: 0 })
    }

    fn open_variant(self, variant: &str, kind: Kind, len: usize) -> Result<Self::Container, EncodeError> {
        self.0.write(&[tag::DICTIONARY, 0, 0, 0, 1])?;
        key(self.0, variant)?;
        self.open(kind, len)
    }
}
