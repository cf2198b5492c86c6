//! The part of the crate `unicode-normalization` that the rules for names use, on `String.prototype.normalize`.
//!
//! The tables of that crate would be a tenth of the download, and every browser has its own. Both give the same result
//! for all characters that both know (Unicode's normalization stability policy).

use std::vec::IntoIter;

fn normalize(text: impl Iterator<Item = char>, form: &str) -> IntoIter<char> {
    let text: String = text.collect();
    let normal = if text.is_ascii() { text } else { js_sys::JsString::from(text).normalize(form).into() };
    Vec::from_iter(normal.chars()).into_iter()
}

/// The four normalization forms of Unicode Standard Annex 15.
pub trait UnicodeNormalization<I: Iterator<Item = char>>: Sized {
    #[doc(hidden)]
    fn into_chars(self) -> I;

    /// Canonical decomposition.
    fn nfd(self) -> IntoIter<char> {
        normalize(self.into_chars(), "NFD")
    }

    /// Compatibility decomposition.
    fn nfkd(self) -> IntoIter<char> {
        normalize(self.into_chars(), "NFKD")
    }

    /// Canonical decomposition, and then canonical composition.
    fn nfc(self) -> IntoIter<char> {
        normalize(self.into_chars(), "NFC")
    }

    /// Compatibility decomposition, and then canonical composition.
    fn nfkc(self) -> IntoIter<char> {
        normalize(self.into_chars(), "NFKC")
    }
}

impl<'a> UnicodeNormalization<std::str::Chars<'a>> for &'a str {
    fn into_chars(self) -> std::str::Chars<'a> {
        self.chars()
    }
}

impl<I: Iterator<Item = char>> UnicodeNormalization<I> for I {
    fn into_chars(self) -> I {
        self
    }
}

/// Whether a text is in normalization form C.
pub fn is_nfc(text: &str) -> bool {
    text.nfc().eq(text.chars())
}

/// Properties of single characters.
pub mod char {
    /// The canonical combining class, which is 0 for a base character.
    pub fn canonical_combining_class(c: char) -> u8 {
        unicode_ccc::get_canonical_combining_class(c) as u8
    }
}
