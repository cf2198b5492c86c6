//! Rules for the text of a message. They are the same in every dialect, and clients apply them before they send.
//!
//! A text holds no control characters except line feed and tab. CR LF is a line end like LF, and is stored as LF. A CR
//! without an LF after it is a control character like any other. White space alone is no message.

#[cfg(feature = "alloc")]
use alloc::borrow::Cow;
#[cfg(feature = "alloc")]
use alloc::string::String;
use core::fmt;
#[cfg(feature = "alloc")]
use core::fmt::Write;

use crate::limits::MESSAGE_TEXT_BYTES_MAX;

/// Reason why a text is invalid, worded as a sentence for its author.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// The text is empty, or white space alone.
    #[error("the message is empty")]
    Blank,
    /// The text has more than [`MESSAGE_TEXT_BYTES_MAX`] bytes.
    #[error("a message has at most {MESSAGE_TEXT_BYTES_MAX} bytes")]
    TooLong,
    /// The text has a character of Unicode's category Cc (C0, delete, C1) that is neither line feed nor tab.
    #[error("a message has no control characters but line feed and tab; this one has {0}")]
    Control(CharAt),
}

/// A character and its position in a text, for errors about characters that the user cannot see. It is displayed like
/// `U+200D (zero width joiner) at position 4`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CharAt {
    /// The offending character.
    pub character: char,
    /// Position in code points, counted from 1.
    pub position: usize,
}

impl CharAt {
    /// Finds the first character of `text` that satisfies `predicate`.
    pub fn find(text: &str, predicate: impl Fn(char) -> bool) -> Option<Self> {
        text.chars().zip(1..).find(|&(c, _)| predicate(c)).map(|(character, position)| Self { character, position })
    }
}

impl fmt::Display for CharAt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "U+{:04X}", u32::from(self.character))?;
        if let Some(name) = common_name(self.character) {
            write!(f, " ({name})")?;
        }
        write!(f, " at position {}", self.position)
    }
}

/// Names of the invisible characters that keyboards, terminals and web pages produce. The table of all Unicode names
/// would add hundreds of kilobytes, so the others are identified by code point only.
fn common_name(c: char) -> Option<&'static str> {
    Some(match c {
        '\0' => "null",
        '\u{7}' => "bell",
        '\u{8}' => "backspace",
        '\t' => "tab",
        '\n' => "line feed",
        '\u{c}' => "form feed",
        '\r' => "carriage return",
        '\u{1b}' => "escape",
        ' ' => "space",
        '\u{7f}' => "delete",
        '\u{a0}' => "no-break space",
        '\u{ad}' => "soft hyphen",
        '\u{200b}' => "zero width space",
        '\u{200c}' => "zero width non-joiner",
        '\u{200d}' => "zero width joiner",
        '\u{200e}' => "left-to-right mark",
        '\u{200f}' => "right-to-left mark",
        '\u{2028}' => "line separator",
        '\u{2029}' => "paragraph separator",
        '\u{2060}' => "word joiner",
        '\u{3000}' => "ideographic space",
        '\u{feff}' => "byte order mark",
        '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}' => "variation selector",
        c if is_direction(c) => "bidirectional control",
        _ => return None,
    })
}

/// Whether `c` is a control character that no text may hold. Line feed and tab are allowed; the rest of C0, delete and
/// C1 are not.
#[must_use]
pub fn is_control(c: char) -> bool {
    c.is_control() && !matches!(c, '\n' | '\t')
}

/// Whether `c` is an invisible character that changes the order in which its neighbours are shown.
#[must_use]
pub fn is_direction(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Whether `c` is Unicode's line or paragraph separator, which few programs show as a line end.
#[must_use]
pub fn is_separator(c: char) -> bool {
    matches!(c, '\u{2028}' | '\u{2029}')
}

/// Makes JSON on one line safe for a terminal. Controls, direction marks and separators are escaped; the values stay
/// the same.
#[cfg(feature = "alloc")]
#[must_use]
pub fn json_for_terminal(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        // JSON on one line has such characters in strings only. Four hexadecimal digits are enough for each of them.
        if c.is_control() || is_direction(c) || is_separator(c) {
            // Writing to a `String` cannot fail.
            let _ = write!(escaped, "\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Checks a text whose line ends are LF already; see [`with_line_feeds`].
///
/// # Errors
/// Returns the first error, in the order length, control characters, white space.
pub fn check(text: &str) -> Result<(), TextError> {
    if text.len() > MESSAGE_TEXT_BYTES_MAX {
        Err(TextError::TooLong)
    } else if let Some(found) = CharAt::find(text, is_control) {
        Err(TextError::Control(found))
    } else if text.chars().all(char::is_whitespace) {
        Err(TextError::Blank)
    } else {
        Ok(())
    }
}

/// Replaces every CR LF by LF. A client that does so before it sends finds its text stored as it was sent.
#[cfg(feature = "alloc")]
#[must_use]
pub fn with_line_feeds(text: &str) -> Cow<'_, str> {
    if text.contains("\r\n") { Cow::Owned(text.replace("\r\n", "\n")) } else { Cow::Borrowed(text) }
}

/// Checks a text and returns the form to store: `text` itself, or a copy in `spare` if line ends had to change.
///
/// # Errors
/// The text is too long, contains a control character, or has nothing but white space.
#[cfg(feature = "alloc")]
pub fn accept<'t>(text: &'t str, spare: &'t mut String) -> Result<&'t str, TextError> {
    let text = match with_line_feeds(text) {
        Cow::Borrowed(text) => text,
        Cow::Owned(changed) => {
            *spare = changed;
            spare
        }
    };
    check(text).map(|()| text)
}

#[cfg(all(test, feature = "std"))]
mod tests {
    use super::*;

    #[test]
    fn validates_message_texts() {
        let full = "x".repeat(MESSAGE_TEXT_BYTES_MAX);
        let too_long = "x".repeat(MESSAGE_TEXT_BYTES_MAX + 1);
        let control = |character, position| Err(TextError::Control(CharAt { character, position }));
        let table: &[(&str, Result<&str, TextError>)] = &[
            ("hello", Ok("hello")),
            ("a\n\tb\n", Ok("a\n\tb\n")),
            ("a\r\nb\r\n", Ok("a\nb\n")),
            ("\u{200f}שלום \u{2028}", Ok("\u{200f}שלום \u{2028}")),
            (&full, Ok(&full)),
            (&too_long, Err(TextError::TooLong)),
            ("", Err(TextError::Blank)),
            (" \t\n\u{a0}\u{2003}\u{3000}", Err(TextError::Blank)),
            ("\r\n\r\n", Err(TextError::Blank)),
            ("a\0b", control('\0', 2)),
            ("a\x1b[31m", control('\x1b', 2)),
            ("a\x7f", control('\x7f', 2)),
            ("a\u{85}b", control('\u{85}', 2)),
            ("a\u{9b}31m", control('\u{9b}', 2)),
            ("a\rb", control('\r', 2)),
            ("a\r\r\nb", control('\r', 2)),
            ("a\n\r", control('\r', 3)),
        ];
        for (text, expected) in table {
            assert_eq!(accept(text, &mut String::new()), *expected, "{text:?}");
        }
    }

    #[test]
    fn rejects_control_characters_except_lf_and_tab() {
        for c in (0..=0xff).filter_map(char::from_u32) {
            let text = std::format!("a{c}b");
            let refused = matches!(u32::from(c), 0..=8 | 11..=31 | 127..=159);
            assert_eq!(matches!(check(&text), Err(TextError::Control(_))), refused, "{text:?}");
        }
    }
}
