//! Types that the table reads and writes, and the functions for whole messages.

use super::input::Input;
use super::output::{Output, SliceOutput};
use crate::error::{DecodeError, EncodeError};
use crate::samira2::{keys, tag};

/// Type of a field. [`fields!`](crate::fields) implements this for structs.
pub trait Value<'a>: Default {
    /// Reads the next value into `self`, which holds its default.
    fn read(&mut self, input: &mut Input<'a>);

    /// Writes the value with its tag.
    fn write(&self, out: &mut impl Output);

    /// Whether a dictionary leaves this value out.
    fn is_left_out(&self) -> bool;

    /// Writes the value under a key, unless it is left out.
    #[cfg_attr(any(unix, windows), inline(always))]
    fn write_pair(&self, key: u16, out: &mut impl Output) {
        if !self.is_left_out() {
            out.key(key);
            self.write(out);
        }
    }
}

/// Type of a whole message: pairs without a head.
pub trait Whole<'a> {
    /// Reads all pairs of the input.
    fn read_pairs(input: &mut Input<'a>) -> Self;

    /// Writes the pairs.
    fn write_pairs(&self, out: &mut impl Output);
}

/// Implements [`Value`] and [`Whole`] for a struct whose fields are named like keys of [`keys::KEYS`]. The struct is
/// left out of a dictionary if all its fields are. A field marked `always` is written even then.
#[macro_export]
macro_rules! fields {
    ($name:ident $(<$lt:lifetime>)? { $($field:ident $($always:ident)?,)* }) => {
        // A struct without fields uses none of the variables.
        #[allow(unused_variables, unused_mut, unused_imports)]
        const _: () = {
            use $crate::samira2::table::{Input, Output, Pairs, Value, Whole};
            use $crate::samira2::{keys, tag};

            const KEYS: &[u16] = &[$(keys::of(stringify!($field)),)*];
            assert!(KEYS.len() <= u64::BITS as usize, "`Pairs` has one bit for each field");

            impl $(<$lt>)? $name $(<$lt>)? {
                #[inline(always)]
                fn read_fields(&mut self, mut pairs: Pairs, input: &mut $crate::fields!(@input $($lt)?)) {
                    while let Some(place) = input.field(&mut pairs, KEYS) {
                        let mut places = 0..;
                        $(if places.next() == Some(place) {
                            self.$field.read(input);
                            continue;
                        })*
                    }
                }
            }

            impl<'a> Value<'a> for $name $(<$lt>)? {
                #[cfg_attr(any(unix, windows), inline(always))]
                fn read(&mut self, input: &mut Input<'a>) {
                    self.read_fields(input.dictionary(), input);
                }

                #[inline]
                fn write(&self, out: &mut impl Output) {
                    let count = 0 $(+ $crate::fields!(@count $($always)?; self.$field))*;
                    out.head(tag::SHORT_DICTIONARY, tag::DICTIONARY, tag::COUNT_BASE, count);
                    self.write_pairs(out);
                }

                fn is_left_out(&self) -> bool {
                    true $(&& self.$field.is_left_out())*
                }
            }

            impl<'a> Whole<'a> for $name $(<$lt>)? {
                #[inline]
                fn read_pairs(input: &mut Input<'a>) -> Self {
                    let mut whole = Self::default();
                    whole.read_fields(input.message(), input);
                    whole
                }

                #[inline]
                fn write_pairs(&self, out: &mut impl Output) {
                    $($crate::fields!(@pair $($always)?; self.$field, const { keys::of(stringify!($field)) }, out);)*
                }
            }
        };
    };
    (@input) => { Input<'_> };
    (@input $lt:lifetime) => { Input<$lt> };
    (@count; $value:expr) => { usize::from(!$value.is_left_out()) };
    (@count always; $value:expr) => { 1 };
    (@pair; $value:expr, $key:expr, $out:ident) => { $value.write_pair($key, $out) };
    (@pair always; $value:expr, $key:expr, $out:ident) => { Some($value).write_pair($key, $out) };
}

/// Reads the message that fills `bytes`, the body of a frame. Texts are borrowed.
///
/// # Errors
/// The same as those of [`crate::samira2::from_slice`], at the same offsets.
#[inline]
pub fn read<'a, T: Whole<'a>>(bytes: &'a [u8]) -> Result<T, DecodeError> {
    let mut input = Input::new(bytes, keys::index);
    let message = T::read_pairs(&mut input);
    input.error(bytes.len()).map_or(Ok(message), Err)
}

/// Reads a node's message without the names of keys and errors, which then stay out of flash. Keys that come as text
/// are skipped: a node has an index for every key that it sends. Returns `None` for a malformed message.
#[must_use]
pub fn read_indexed<'a, T: Whole<'a>>(bytes: &'a [u8]) -> Option<T> {
    let mut input = Input::indexed(bytes);
    let message = T::read_pairs(&mut input);
    input.is_ok().then_some(message)
}

/// Writes the frame of `message` to the front of `dest`, and returns the number of its bytes.
///
/// # Errors
/// [`EncodeError::BufferFull`] if `dest` is too small.
pub fn write_frame<'a>(message: &impl Whole<'a>, dest: &mut [u8]) -> Result<usize, EncodeError> {
    let mut out = SliceOutput::new(dest, 0);
    out.frame(&|out| message.write_pairs(out));
    out.end().ok_or(EncodeError::BufferFull)
}

/// Appends the frame of `message`. A message of 128 bytes or more is moved once, to make space for its length.
#[cfg(feature = "alloc")]
pub fn append_frame<'a>(message: &impl Whole<'a>, out: &mut alloc::vec::Vec<u8>) {
    let start = out.len();
    out.push(0);
    message.write_pairs(out);
    let mut length = [0; crate::varint::BYTES_MAX];
    let digits = crate::varint::write((out.len() - start - 1) as u64, &mut length);
    out.splice(start..=start, length.into_iter().take(digits));
}

impl Value<'_> for u64 {
    #[cfg_attr(any(unix, windows), inline(always))]
    fn read(&mut self, input: &mut Input<'_>) {
        *self = input.unsigned();
    }

    #[inline]
    fn write(&self, out: &mut impl Output) {
        out.unsigned(*self);
    }

    fn is_left_out(&self) -> bool {
        *self == 0
    }

    /// Writes key and tag at once, which is faster and takes more code.
    #[cfg(not(target_os = "none"))]
    #[inline(always)]
    fn write_pair(&self, key: u16, out: &mut impl Output) {
        match (*self, keys::split(key)) {
            (0, _) => {}
            (small @ ..tag::INTEGER_12_BASE, (key, None)) => out.bytes(&[key, small as u8]),
            _ => {
                out.key(key);
                self.write(out);
            }
        }
    }
}

impl Value<'_> for bool {
    fn read(&mut self, input: &mut Input<'_>) {
        *self = input.boolean();
    }

    fn write(&self, out: &mut impl Output) {
        out.byte(if *self { tag::TRUE } else { tag::FALSE });
    }

    fn is_left_out(&self) -> bool {
        !*self
    }
}

impl<'a> Value<'a> for &'a str {
    #[cfg_attr(any(unix, windows), inline(always))]
    fn read(&mut self, input: &mut Input<'a>) {
        *self = input.text();
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    fn write(&self, out: &mut impl Output) {
        out.head(tag::SHORT_TEXT, tag::TEXT, tag::TEXT_BASE, self.len());
        out.bytes(self.as_bytes());
    }

    fn is_left_out(&self) -> bool {
        self.is_empty()
    }

    /// Writes key and tag at once, as for numbers.
    #[cfg(not(target_os = "none"))]
    #[inline(always)]
    fn write_pair(&self, key: u16, out: &mut impl Output) {
        match (self.len() as u64, keys::split(key)) {
            (0, _) => {}
            (short @ ..tag::TEXT_BASE, (key, None)) => {
                out.bytes(&[key, tag::SHORT_TEXT | short as u8]);
                out.bytes(self.as_bytes());
            }
            _ => {
                out.key(key);
                self.write(out);
            }
        }
    }
}

impl<'a, T: Value<'a>> Value<'a> for Option<T> {
    fn read(&mut self, input: &mut Input<'a>) {
        if !input.null() {
            self.insert(T::default()).read(input);
        }
    }

    fn write(&self, out: &mut impl Output) {
        match self {
            Some(value) => value.write(out),
            None => out.byte(tag::NULL),
        }
    }

    fn is_left_out(&self) -> bool {
        self.is_none()
    }
}
