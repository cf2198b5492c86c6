//! Wrappers that sanitize text before passing it to FLTK.
//!
//! FLTK takes C strings, and some of its calls also take a length. For those (`copy`, `copy2`, `rtl_draw`) the crate
//! `fltk` cuts the text at its first NUL, but passes the length of the whole. So FLTK reads whatever follows in memory:
//! a message with a NUL once put 20 000 such bytes on the clipboard. Here every text loses its control characters
//! first. clippy.toml forbids these calls everywhere else.
#![expect(clippy::disallowed_methods, reason = "the only call site, and its texts have no NUL")]

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::BuildHasher as _;

use client_core::sanitize::{self, FSI, LRM, PDI};
use fltk::app;
use fltk::draw;
use fltk::prelude::*;

use crate::platform;

/// Mark that makes FLTK read a text from right to left.
const RTL_MARK: char = '\u{200f}';

/// Spaces that are drawn for a tab.
const TAB: &str = "    ";

/// Widths that are cached. With its table that is 120 KB.
const WIDTHS_MAX: usize = 7_000;

/// Puts text on the clipboard.
pub(crate) fn copy(text: &str) {
    let text = sanitize::plain(text);
    app::copy(&text);
    COPIED.set(text.into_owned());
}

/// Whether this is the text that [`copy`] has last put on the clipboard.
pub(crate) fn has_copied(text: &str) -> bool {
    COPIED.with_borrow(|copied| copied == text)
}

thread_local! {
    static COPIED: std::cell::RefCell<String> = const { std::cell::RefCell::new(String::new()) };
}

/// Sets the primary selection, which the middle mouse button pastes.
pub(crate) fn select(text: &str) {
    app::copy2(&sanitize::plain(text));
}

/// Text as it is drawn, without control characters, and without bidirectional controls other than those of
/// [`sanitize::isolated`].
pub(crate) fn drawn(text: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c >= ' ' && !c.is_control() && !sanitize::is_direction(c) && !sanitize::is_separator(c);
    if text.chars().all(is_plain) {
        return sanitize::with_few_accents(text);
    }
    let mut drawn = String::with_capacity(text.len());
    for c in sanitize::plain(text).chars() {
        match c {
            '\t' => drawn.push_str(TAB),
            '\n' => drawn.push(' '),
            c if sanitize::is_separator(c) => drawn.push(' '),
            c if sanitize::is_direction(c) && !matches!(c, FSI | PDI | LRM) => {}
            c => drawn.push(c),
        }
    }
    sanitize::with_few_accents(&drawn).into_owned().into()
}

/// Draws text on `baseline`, in the present font and colour, and in this direction whatever its first letter is.
pub(crate) fn draw(text: &str, is_rtl: bool, x: i32, baseline: i32) {
    let mark = if is_rtl { Some(RTL_MARK) } else { sanitize::has_rtl(text).then_some(LRM) };
    platform::draw_text(&(String::from_iter(mark) + &drawn(text)), x, baseline);
}

/// Width in pixels that [`draw()`] needs for a text, in the present font.
pub(crate) fn width(text: &str) -> f64 {
    // Pango shapes a text again for each call, which took half of every frame.
    thread_local!(static WIDTHS: RefCell<HashMap<u64, f64>> = RefCell::default());
    WIDTHS.with_borrow_mut(|widths| {
        if widths.len() >= WIDTHS_MAX {
            widths.clear();
        }
        let key = widths.hasher().hash_one((draw::font().bits(), draw::size(), platform::scale().to_bits(), text));
        *widths.entry(key).or_insert_with(|| platform::text_width(&drawn(text)))
    })
}

/// Sets the text of a widget, or the title of a window.
pub(crate) fn label<W: WidgetExt>(widget: &mut W, text: &str) {
    widget.set_label(&sanitize::for_line(text));
}

/// Sets a widget's tooltip.
pub(crate) fn tooltip<W: WidgetExt>(widget: &mut W, text: &str) {
    widget.set_tooltip(&sanitize::plain(text));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drawn_text_has_no_nul_or_bidi_controls() {
        assert_eq!(drawn("plain, שלום, 🎉"), "plain, שלום, 🎉");
        assert_eq!(drawn("a\0b\u{1b}c\u{9b}"), "a\u{fffd}b\u{fffd}c\u{fffd}");
        assert_eq!(drawn("a\tb\u{2028}c\nd"), "a    b c d");
        assert_eq!(drawn("exe.\u{202e}gpj\u{2066}\u{61c}"), "exe.gpj");
    }
}
