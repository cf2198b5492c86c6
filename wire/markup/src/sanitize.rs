//! Sanitizes untrusted text for a terminal, a GUI or the clipboard.
//!
//! Servers reject control characters in new messages, but old messages may contain some, so all text is sanitized
//! before display. Unsafe characters are replaced by U+FFFD rather than dropped, which could join two words.

use std::borrow::Cow;

use unicode_bidi::{BidiClass, Direction, bidi_class, get_base_direction};
use wire::text::{is_control, json_for_terminal};
pub use wire::text::{is_direction, is_separator};

/// Replacement for unsafe characters.
pub const REPLACEMENT: char = '\u{fffd}';

/// First strong isolate: the text up to [`PDI`] has a direction of its own, and none for its neighbours (UAX 9, 2.4).
pub const FSI: char = '\u{2068}';

/// Pop directional isolate.
pub const PDI: char = '\u{2069}';

/// Left-to-right mark, an invisible letter.
pub const LRM: char = '\u{200e}';

/// Combining marks that are shown on one letter. The tallest stacks of Tibetan have as many.
const ACCENTS_MAX: usize = 8;

/// Sanitizes text for the clipboard or a GUI toolkit: replaces control characters and converts CRLF to LF. The result
/// has no NUL, which would truncate a C string.
#[must_use]
pub fn plain(text: &str) -> Cow<'_, str> {
    if !text.contains(is_control) {
        return Cow::Borrowed(text);
    }
    let text = text.replace("\r\n", "\n");
    Cow::Owned(text.chars().map(|c| if is_control(c) { REPLACEMENT } else { c }).collect())
}

/// Removes what would deceive or disturb a reader: bidirectional controls other than [`LRM`], with which a text could read
/// differently from its copy, and the accents that [`with_few_accents`] removes.
#[must_use]
pub fn legible(text: &str) -> Cow<'_, str> {
    let reorders = |c| is_direction(c) && c != LRM;
    if text.contains(reorders) {
        with_few_accents(&text.replace(reorders, "")).into_owned().into()
    } else {
        with_few_accents(text)
    }
}

/// Keeps at most [`ACCENTS_MAX`] combining marks on a letter. More paint over other lines, and take seconds to lay out.
#[must_use]
pub fn with_few_accents(text: &str) -> Cow<'_, str> {
    let mut count = 0;
    let kept = text.chars().filter(move |&c| {
        match bidi_class(c) {
            BidiClass::NSM => count += 1,
            // Joiners and other invisible characters start no new letter.
            BidiClass::BN => return true,
            _ => count = 0,
        }
        count <= ACCENTS_MAX
    });
    if text.is_ascii() || kept.clone().eq(text.chars()) { text.into() } else { kept.collect() }
}

/// Whether a text has a letter that is written from right to left.
#[must_use]
pub fn has_rtl(text: &str) -> bool {
    !text.is_ascii() && text.contains(|c| matches!(bidi_class(c), BidiClass::R | BidiClass::AL))
}

/// Whether a line is read from right to left: its first letter outside of isolates is (UAX 9, P2).
#[must_use]
pub fn is_rtl(line: &str) -> bool {
    !line.is_ascii() && get_base_direction(line) == Direction::Rtl
}

/// Keeps the `@` of `Name (@user)` to the left of the user name, if the name is read from right to left.
#[must_use]
pub fn with_ltr_username(name: &str) -> String {
    match name.rsplit_once(" (@") {
        Some((shown, user)) if has_rtl(shown) && !has_rtl(user) => format!("{shown} ({LRM}@{user}"),
        _ => name.to_owned(),
    }
}

/// Prepares a name or an excerpt for the inside of a sentence, so that its direction does not reorder its neighbours.
#[must_use]
pub fn isolated(text: &str) -> String {
    let text = with_ltr_username(&legible(text));
    if has_rtl(&text) { format!("{FSI}{text}{PDI}") } else { text }
}

/// Like [`plain`], but also converts tabs to spaces and replaces bidirectional controls and line separators. The
/// controls of [`isolated`] are dropped, because few terminals know them.
#[must_use]
pub fn for_terminal(text: &str) -> String {
    let shown = |c: char| match c {
        '\t' => ' ',
        c if is_direction(c) || is_separator(c) => REPLACEMENT,
        c => c,
    };
    plain(text).chars().filter(|&c| !matches!(c, FSI | PDI | LRM)).map(shown).collect()
}

/// Like [`for_terminal`], but also replaces line feeds. For names and titles.
#[must_use]
pub fn for_line(text: &str) -> String {
    for_terminal(text).replace('\n', "\u{fffd}")
}

/// Formats JSON on one line, and escapes every character that would affect a terminal.
#[must_use]
pub fn json(value: &serde_json::Value) -> String {
    json_for_terminal(&value.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_replaces_control_characters() {
        let cases = [
            ("a\0b", "a\u{fffd}b"),
            ("\u{1b}[31mred\u{7f}\u{9b}", "\u{fffd}[31mred\u{fffd}\u{fffd}"),
            ("one\r\ntwo\n\tthree\r", "one\ntwo\n\tthree\u{fffd}"),
            ("שלום \u{200f}\u{202e}x", "שלום \u{200f}\u{202e}x"),
        ];
        for (text, expected) in cases {
            assert_eq!(plain(text), expected, "{text:?}");
        }
    }

    #[test]
    fn terminal_text_has_no_escapes_or_bidi_controls() {
        let turned = "a\u{61c}b\u{200f}c\u{2028}d\u{2029}e\u{202e}f\u{2066}g\u{85}h\u{9b}i\u{0}";
        assert_eq!(
            for_terminal(turned),
            "a\u{fffd}b\u{fffd}c\u{fffd}d\u{fffd}e\u{fffd}f\u{fffd}g\u{fffd}h\u{fffd}i\u{fffd}"
        );
        assert_eq!(for_terminal("a\tb\r\nc"), "a b\nc");
        assert_eq!(for_line(&isolated("דן (@dan)")), "דן (@dan)");
        assert_eq!(for_line("a\nb"), "a\u{fffd}b");
    }

    #[test]
    fn json_escapes_unsafe_characters_losslessly() {
        let text = "a\u{61c}\u{2028}\u{2029}\u{85}\u{9b}\u{7f}\u{202e}\0\né\u{1f600}";
        let line = json(&serde_json::json!({ "text": text }));
        assert!(!line.contains(|c: char| c.is_control() || is_direction(c) || is_separator(c)), "{line}");
        assert!(line.contains("é\u{1f600}"), "what is text stays: {line}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&line).unwrap()["text"], text);
    }
}
