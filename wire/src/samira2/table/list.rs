//! Lists, either owned in a vector or borrowed from the received frame.

use core::fmt;

use serde::{Serialize, Serializer};

use super::input::{Input, Spelling};
use super::output::Output;
use super::value::Value;
use crate::samira2::tag;

/// List of any length that owns nothing. One that was read keeps the bytes of its items, and decodes them as they are
/// iterated. One that is to be written borrows a slice.
///
/// All items are checked when the message is read, so iteration cannot fail.
#[derive(Clone, Copy)]
pub struct InFrame<'a, T>(Source<'a, T>);

#[derive(Clone, Copy)]
enum Source<'a, T> {
    Slice(&'a [T]),
    Frame { bytes: &'a [u8], count: usize, spelling: Spelling },
}

impl<'a, T: Value<'a> + Clone> InFrame<'a, T> {
    /// Number of items in the list.
    #[must_use]
    pub const fn len(&self) -> usize {
        match self.0 {
            Source::Slice(items) => items.len(),
            Source::Frame { count, .. } => count,
        }
    }

    /// Whether the list has no items.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes from the first item to the end of its frame, and the number of items there.
    #[cfg(feature = "device")]
    pub(crate) const fn place(&self) -> (usize, usize) {
        match self.0 {
            Source::Slice(_) => (0, 0),
            Source::Frame { bytes, count, .. } => (bytes.len(), count),
        }
    }

    /// Returns the items in their order, by value.
    #[must_use]
    pub fn iter(&self) -> Items<'a, T> {
        Items(self.0.clone())
    }
}

/// Iterator over an [`InFrame`] list.
#[derive(Clone)]
pub struct Items<'a, T>(Source<'a, T>);

impl<'a, T: Value<'a> + Clone> Iterator for Items<'a, T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        match &mut self.0 {
            Source::Slice(items) => items.split_off_first().cloned(),
            Source::Frame { bytes, count, spelling } => {
                *count = count.checked_sub(1)?;
                let mut input = Input::new(bytes, *spelling);
                let mut item = T::default();
                item.read(&mut input);
                *bytes = input.rest;
                Some(item)
            }
        }
    }
}

impl<'a, T> From<&'a [T]> for InFrame<'a, T> {
    fn from(items: &'a [T]) -> Self {
        Self(Source::Slice(items))
    }
}

impl<T> Default for InFrame<'_, T> {
    fn default() -> Self {
        Self(Source::Slice(&[]))
    }
}

impl<'a, T: Value<'a> + Clone + PartialEq> PartialEq for InFrame<'a, T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<'a, T: Value<'a> + Clone + Eq> Eq for InFrame<'a, T> {}

impl<'a, T: Value<'a> + Clone + fmt::Debug> fmt::Debug for InFrame<'a, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<'a, T: Value<'a> + Clone + Serialize> Serialize for InFrame<'a, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'a, T: Value<'a> + Clone> Value<'a> for InFrame<'a, T> {
    fn read(&mut self, input: &mut Input<'a>) {
        let mut left = input.array();
        self.0 = Source::Frame { bytes: input.rest, count: left, spelling: input.spelling };
        while input.another(&mut left) {
            T::default().read(input);
        }
    }

    fn write(&self, out: &mut impl Output) {
        out.head(tag::SHORT_ARRAY, tag::ARRAY, tag::COUNT_BASE, self.len());
        self.iter().for_each(|item| item.write(out));
    }

    fn is_left_out(&self) -> bool {
        self.is_empty()
    }
}

#[cfg(feature = "alloc")]
impl<'a, T: Value<'a>> Value<'a> for alloc::vec::Vec<T> {
    #[inline]
    fn read(&mut self, input: &mut Input<'a>) {
        let mut left = input.array();
        // The count is only a claim, and no node sends a longer list than this.
        *self = Self::with_capacity(left.min(crate::limits::MESSAGES_PER_REPLY_MAX));
        while input.another(&mut left) {
            let mut item = T::default();
            item.read(input);
            self.push(item);
        }
    }

    fn write(&self, out: &mut impl Output) {
        out.head(tag::SHORT_ARRAY, tag::ARRAY, tag::COUNT_BASE, self.len());
        self.iter().for_each(|item| item.write(out));
    }

    fn is_left_out(&self) -> bool {
        self.is_empty()
    }
}
