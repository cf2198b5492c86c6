//! Text that was copied or piped from a terminal.

use wire::text::is_control;

/// The character with which a colour code begins.
pub const ESCAPE: char = '\u{1b}';

/// Removes escape sequences and control characters. A lone carriage return becomes a line feed: dropping it would join
/// two lines, and dropping the line that it overwrites could lose text.
#[must_use]
pub fn stripped(text: &str) -> String {
    // Line by line, so that an unterminated escape sequence cannot swallow the rest of the text.
    let lines = text.split('\n').map(|line| {
        let line = anstream::adapter::strip_str(line).to_string();
        line.trim_matches('\r').replace('\r', "\n").replace(is_control, "")
    });
    lines.collect::<Vec<_>>().join("\n").trim_end_matches('\n').to_owned()
}
