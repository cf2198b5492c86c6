//! Value decoder with a sticky error: the first error empties the input, so callers need no error paths.
//!
//! The short paths are always inlined on machines with an operating system. In firmware and browsers, size matters more.

use crate::error::{DecodeError, DecodeErrorKind};
use crate::limits::DEPTH_MAX;
use crate::samira2::{keys, tag};
use crate::varint::Varint;

/// Lookup of the index of a key that came as text.
pub(super) type Spelling = fn(&str) -> Option<u16>;

/// Index that stands for every key outside the table.
const NO_INDEX: u16 = u16::MAX;

/// Compact decoding error, without the texts that a [`DecodeError`] would bring into flash.
#[derive(Debug, Clone, Copy)]
enum Fault {
    Truncated,
    Varint,
    Integer,
    Utf8,
    Range,
    Invalid,
    TooDeep,
    Tag(u8),
    Repeated(u16),
    SecondId,
    SecondMessage,
}

/// Unread bytes of a message. After an error every read returns a default, and every loop ends.
#[derive(Debug, Clone)]
pub struct Input<'a> {
    pub(super) rest: &'a [u8],
    pub(super) spelling: Spelling,
    /// Number of containers around the next byte, the message included.
    depth: usize,
    /// First error, with the number of bytes from its place to the end of the message.
    fault: Option<(usize, Fault)>,
}

/// Progress within one dictionary.
#[derive(Debug)]
pub struct Pairs {
    /// Number of pairs to come; `None` in a message, which ends with its bytes.
    left: Option<usize>,
    /// Number of bytes from the dictionary's tag to the end of the message.
    start: usize,
    /// One bit for each field that was read.
    seen: u64,
}

impl<'a> Input<'a> {
    pub(super) const fn new(rest: &'a [u8], spelling: Spelling) -> Self {
        Self { rest, spelling, depth: 1, fault: None }
    }

    /// Makes a reader that skips keys which come as text.
    pub(crate) const fn indexed(rest: &'a [u8]) -> Self {
        Self::new(rest, |_| None)
    }

    #[inline]
    pub(crate) const fn is_ok(&self) -> bool {
        self.fault.is_none()
    }

    /// Number of bytes up to the end of the message.
    #[must_use]
    pub const fn unread(&self) -> usize {
        self.rest.len()
    }

    /// The first error as a `DecodeError` for a message of `len` bytes.
    #[inline]
    pub(super) fn error(&self, len: usize) -> Option<DecodeError> {
        let (from_end, fault) = self.fault?;
        let kind = match fault {
            Fault::Truncated => DecodeErrorKind::Truncated,
            Fault::Varint => DecodeErrorKind::Malformed("varint"),
            Fault::Integer => DecodeErrorKind::Malformed("integer"),
            Fault::Utf8 => DecodeErrorKind::Utf8,
            Fault::Range => DecodeErrorKind::NumberOutOfRange,
            Fault::Invalid => DecodeErrorKind::Invalid,
            Fault::TooDeep => DecodeErrorKind::TOO_DEEP,
            Fault::Tag(tag) => {
                tag::describe(tag).map_or(DecodeErrorKind::Malformed("tag"), DecodeErrorKind::Unexpected)
            }
            Fault::Repeated(key) => DecodeErrorKind::Repeated(keys::name(key)),
            Fault::SecondId => DecodeErrorKind::Repeated("id"),
            Fault::SecondMessage => DecodeErrorKind::Repeated("message in a frame"),
        };
        Some(DecodeError { at: len - from_end, kind })
    }

    #[cold]
    #[inline(never)]
    fn fail(&mut self, from_end: usize, fault: Fault) {
        self.fault.get_or_insert((from_end, fault));
        self.rest = &[];
    }

    /// Refuses the tag that was just read.
    #[cold]
    fn mismatch(&mut self, tag: u8) {
        self.fail(self.rest.len() + 1, Fault::Tag(tag));
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    fn byte(&mut self) -> u8 {
        let Some((&byte, rest)) = self.rest.split_first() else {
            self.fail(0, Fault::Truncated);
            return 0;
        };
        self.rest = rest;
        byte
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    fn take(&mut self, len: usize) -> &'a [u8] {
        let Some((taken, rest)) = self.rest.split_at_checked(len) else {
            self.fail(0, Fault::Truncated);
            return &[];
        };
        self.rest = rest;
        taken
    }

    fn varint(&mut self) -> u64 {
        let start = self.rest.len();
        let mut varint = Varint::new();
        loop {
            match varint.push(self.byte()) {
                Ok(Some(value)) => return value,
                Ok(None) => {}
                Err(_) => {
                    self.fail(start, Fault::Varint);
                    return 0;
                }
            }
        }
    }

    /// Reads a length or count of `base` plus a varint. Each counted thing takes a byte at least.
    fn length(&mut self, base: u64) -> usize {
        let length = usize::try_from(self.varint()).unwrap_or(usize::MAX).saturating_add(base as usize);
        if length > self.rest.len() {
            self.fail(0, Fault::Truncated);
            return 0;
        }
        length
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    fn utf8(&mut self, len: usize) -> &'a str {
        let start = self.rest.len();
        let bytes = self.take(len);
        // Names and times are shorter than the two words that `from_utf8` prepares to look at.
        if cfg!(not(target_os = "none"))
            && len < 2 * size_of::<usize>()
            && let Some(chunk) = bytes.utf8_chunks().next()
            && chunk.invalid().is_empty()
        {
            return chunk.valid();
        }
        core::str::from_utf8(bytes).unwrap_or_else(|error| {
            self.fail(start - error.valid_up_to(), Fault::Utf8);
            ""
        })
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    pub(super) fn text(&mut self) -> &'a str {
        let len = match self.byte() {
            tag @ tag::SHORT_TEXT..=0x7f => usize::from(tag - tag::SHORT_TEXT),
            tag::TEXT => self.length(tag::TEXT_BASE),
            tag => {
                self.mismatch(tag);
                0
            }
        };
        self.utf8(len)
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    pub(super) fn unsigned(&mut self) -> u64 {
        match self.byte() {
            tag @ ..=tag::SMALL_INTEGER_MAX => u64::from(tag),
            tag => self.large_unsigned(tag),
        }
    }

    fn large_unsigned(&mut self, tag: u8) -> u64 {
        let start = self.rest.len() + 1;
        let (len, base) = match tag {
            tag::INTEGER_12..=0xbf => (1, tag::INTEGER_12_BASE as u32),
            tag::INTEGER_20..=0xcf => (2, tag::INTEGER_20_BASE as u32),
            tag::INTEGER_28..=0xdf => (3, tag::INTEGER_28_BASE as u32),
            tag::INTEGER => {
                let (number, overflows) = self.varint().overflowing_add(tag::INTEGER_BASE);
                if overflows {
                    self.fail(start, Fault::Integer);
                }
                return number;
            }
            tag::NEGATIVE_INTEGER => {
                self.skip_negative(start);
                self.fail(start, Fault::Range);
                return 0;
            }
            _ => {
                self.mismatch(tag);
                return 0;
            }
        };
        u64::from(base + self.take(len).iter().fold(u32::from(tag & 0x0f), |high, low| high << 8 | u32::from(*low)))
    }

    fn skip_negative(&mut self, start: usize) {
        if i64::try_from(self.varint()).is_err() {
            self.fail(start, Fault::Integer);
        }
    }

    pub(crate) fn unsigned_16(&mut self) -> u16 {
        let start = self.rest.len();
        u16::try_from(self.unsigned()).unwrap_or_else(|_| {
            self.fail(start, Fault::Range);
            0
        })
    }

    pub(super) fn boolean(&mut self) -> bool {
        let start = self.rest.len();
        let (tag, _) = self.skip_head();
        if !matches!(tag, tag::FALSE | tag::TRUE) {
            self.fail(start, Fault::Tag(tag));
        }
        tag == tag::TRUE
    }

    /// Reads raw bytes, of which there must be exactly `N`.
    pub(crate) fn bytes<const N: usize>(&mut self) -> Option<&'a [u8; N]> {
        let start = self.rest.len();
        let tag = self.byte();
        if tag != tag::BYTES {
            self.mismatch(tag);
        }
        let len = self.length(0);
        self.take(len).try_into().inspect_err(|_| self.fail(start, Fault::Invalid)).ok()
    }

    /// Reads a null if one comes next.
    pub(crate) fn null(&mut self) -> bool {
        let [tag::NULL, rest @ ..] = self.rest else { return false };
        self.rest = rest;
        true
    }

    /// Enters a container with one of these tags, and returns its count.
    #[cfg_attr(any(unix, windows), inline(always))]
    fn enter(&mut self, short: u8, long: u8) -> usize {
        let start = self.rest.len();
        let tag = self.byte();
        let mut count = usize::from(tag & 0x0f);
        if tag == long {
            count = self.length(tag::COUNT_BASE);
        } else if tag & 0xf0 != short {
            self.mismatch(tag);
        }
        if self.depth >= DEPTH_MAX {
            self.fail(start, Fault::TooDeep);
        }
        self.depth += 1;
        count
    }

    #[inline]
    pub(super) fn array(&mut self) -> usize {
        self.enter(tag::SHORT_ARRAY, tag::ARRAY)
    }

    /// Counts off one item or pair. After the last one it leaves the container and returns false.
    #[cfg_attr(any(unix, windows), inline(always))]
    pub(super) fn another(&mut self, left: &mut usize) -> bool {
        if *left == 0 || !self.is_ok() {
            self.depth -= 1;
            return false;
        }
        *left -= 1;
        true
    }

    /// Enters a dictionary, whose pairs [`Input::field`] then finds.
    #[cfg_attr(any(unix, windows), inline(always))]
    pub fn dictionary(&mut self) -> Pairs {
        Pairs { start: self.rest.len(), left: Some(self.enter(tag::SHORT_DICTIONARY, tag::DICTIONARY)), seen: 0 }
    }

    /// Begins the pairs of a message, which have no head.
    #[inline]
    pub fn message(&self) -> Pairs {
        Pairs { start: self.rest.len(), left: None, seen: 0 }
    }

    #[cfg_attr(any(unix, windows), inline(always))]
    fn key(&mut self) -> u16 {
        match self.byte() {
            index @ ..keys::WIDE => index.into(),
            first => self.long_key(first),
        }
    }

    #[cold]
    fn long_key(&mut self, first: u8) -> u16 {
        if first < keys::INLINE {
            return keys::join(first, self.byte());
        }
        let len = if first == keys::LONG { self.length(keys::LONG_BASE) } else { usize::from(first - keys::INLINE) };
        (self.spelling)(self.utf8(len)).unwrap_or(NO_INDEX)
    }

    /// Finds the next pair with one of `keys`, and returns the place of its key there. The caller then reads the value.
    /// Other pairs are skipped. Returns `None` at the end of the dictionary.
    #[cfg_attr(any(unix, windows), inline(always))]
    pub fn field(&mut self, pairs: &mut Pairs, keys: &[u16]) -> Option<usize> {
        loop {
            let goes_on = match &mut pairs.left {
                Some(left) => self.another(left),
                None => !self.rest.is_empty(),
            };
            if !goes_on {
                return None;
            }
            let key = self.key();
            if let Some(place) = keys.iter().position(|known| *known == key) {
                if pairs.seen & 1 << place != 0 {
                    self.fail(pairs.start, Fault::Repeated(key));
                }
                pairs.seen |= 1 << place;
                return Some(place);
            }
            self.skip();
        }
    }

    /// Reads an envelope, and returns the number under `id_key`. `body` reads the value of any other key that it knows,
    /// and returns whether it did.
    pub(crate) fn envelope(&mut self, id_key: u16, mut body: impl FnMut(u16, &mut Self) -> bool) -> Option<u64> {
        let start = self.rest.len();
        let mut id = None;
        let mut has_body = false;
        while !self.rest.is_empty() {
            let key = self.key();
            if key == id_key {
                if id.is_some() {
                    self.fail(start, Fault::SecondId);
                }
                id = Some(self.unsigned());
            } else if !body(key, self) {
                self.skip();
            } else if core::mem::replace(&mut has_body, true) {
                self.fail(start, Fault::SecondMessage);
            }
        }
        id
    }

    /// Checks and passes one value. [`DEPTH_MAX`] bounds the recursion.
    fn skip(&mut self) {
        let (tag, Some(mut left)) = self.skip_head() else { return };
        while self.another(&mut left) {
            if matches!(tag, tag::SHORT_DICTIONARY..=0x9f | tag::DICTIONARY) {
                self.key();
            }
            self.skip();
        }
    }

    /// Passes a plain value, or enters a container. Returns the tag, and the count of a container.
    fn skip_head(&mut self) -> (u8, Option<usize>) {
        let start = self.rest.len();
        let tag = self.rest.first().copied().unwrap_or(0);
        match tag {
            tag::SHORT_ARRAY..=0x8f | tag::ARRAY => return (tag, Some(self.array())),
            tag::SHORT_DICTIONARY..=0x9f | tag::DICTIONARY => return (tag, self.dictionary().left),
            tag::SHORT_TEXT..=0x7f | tag::TEXT => _ = self.text(),
            tag::FALSE | tag::TRUE | tag::NULL => _ = self.byte(),
            tag::FLOAT => _ = self.take(1 + size_of::<f64>()),
            tag::BYTES => {
                self.byte();
                let len = self.length(0);
                self.take(len);
            }
            tag::NEGATIVE_INTEGER => {
                self.byte();
                self.skip_negative(start);
            }
            _ => _ = self.unsigned(),
        }
        (tag, None)
    }
}
