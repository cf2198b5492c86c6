//! Converts the HTML on the clipboard to markup, so that a paste keeps what its plain text lacks: link targets, styles,
//! list markers, tables, quotes, superscripts and the descriptions of pictures.
//!
//! The plain text is the fallback. It is pasted if the HTML adds nothing to it, is code from an editor, exceeds a limit
//! or lacks some of its letters.
//!
//! * `css`: the few properties of CSS that carry meaning.
//! * `reader`: from HTML to lines of styled letters.
//! * `inline`: links, superscripts and list markers.
//! * `writer`: from those lines to markup.

mod css;
mod inline;
mod reader;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::BTreeMap;
use std::ops::Range;

use super::formatting::is_in_code;
use crate::format::{BlockKind, Formatted};

/// Most bytes of HTML that are converted, which bounds the time of a paste. Browsers repeat the computed style on each
/// element, so a page needs some fifty times the bytes of its text.
const HTML_BYTES_MAX: usize = 4 << 20;

/// The HTML is too long, too deeply nested or too wide to convert.
#[derive(Debug)]
struct TooLarge;

/// The two forms in which a program has put something on the clipboard.
#[derive(Debug, Clone, Copy)]
pub struct Clipboard<'c> {
    /// The content of the type `text/html`.
    pub html: &'c str,
    /// The content of the type `text/plain`.
    pub plain: &'c str,
}

impl Clipboard<'_> {
    /// Returns the markup that replaces the byte range `selection` of the field's `text`, or `None` if the plain text
    /// should be pasted.
    pub fn markup(self, text: &str, selection: Range<usize>) -> Option<String> {
        let before = text.get(..selection.start)?;
        let after = text.get(selection.end..)?;
        if self.html.len() > HTML_BYTES_MAX || self.plain.trim().is_empty() || is_in_code(text, selection.start) {
            return None;
        }
        let document = reader::read(self.html).ok()?;
        if !document.adds_to_plain_text() || !has_all_letters(&document.raw_text, self.plain) {
            return None;
        }
        let markup = writer::write(&document.lines).ok().filter(|markup| !markup.is_empty())?;

        // A list, quote, table or code block works only on lines of its own.
        let blocks = Formatted::parse(&markup).blocks;
        let begins_with_block = blocks.first()?.kind != BlockKind::Text;
        let ends_with_block = blocks.last()?.kind != BlockKind::Text;
        let is_at_line_start = before.is_empty() || before.ends_with('\n');
        let is_at_line_end = after.is_empty() || after.starts_with('\n');
        let lead = match begins_with_block {
            true if !is_at_line_start => "\n",
            false if !is_at_line_start && self.plain.starts_with(' ') => " ",
            true | false => "",
        };
        let tail = match ends_with_block {
            true if !is_at_line_end => "\n",
            false if self.plain.ends_with(' ') => " ",
            true | false => "",
        };
        Some([lead, &markup, tail].concat())
    }
}

/// Whether `text` has each letter at least as often as `plain` has. Case is ignored, because CSS can change it. Digits
/// are ignored, because the numbers of a list may be only in the plain text.
fn has_all_letters(text: &str, plain: &str) -> bool {
    let mut surplus = BTreeMap::<char, isize>::new();
    for (source, step) in [(text, 1), (plain, -1)] {
        for letter in source.chars().filter(|letter| letter.is_alphabetic()).flat_map(char::to_lowercase) {
            *surplus.entry(letter).or_default() += step;
        }
    }
    surplus.values().all(|&count| count >= 0)
}
