//! Trimming a text for sending, and splitting a long text into several messages.

use wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Most bytes that the input field holds, which is the size of 16 messages. Longer texts have to be sent as files.
pub const FIELD_BYTES_MAX: usize = 16 * MESSAGE_TEXT_BYTES_MAX;

/// Removes leading blank lines and trailing whitespace. The indentation of the first line is kept.
pub fn trimmed(text: &str) -> &str {
    let blank = &text[..text.len() - text.trim_start().len()];
    text[blank.rfind('\n').map_or(0, |at| at + 1)..].trim_end()
}

/// Whether a text is short enough for one message.
pub fn fits_one_message(text: &str) -> bool {
    trimmed(text).len() <= MESSAGE_TEXT_BYTES_MAX
}

/// Joins the texts that are not empty, each on its own line.
pub(super) fn join_lines<'t>(texts: impl IntoIterator<Item = &'t str>) -> String {
    Vec::from_iter(texts.into_iter().filter(|text| !text.is_empty())).join("\n")
}

/// Splits a text into messages at line breaks, or else between words, and never within a character.
pub(super) fn split_into_messages(text: &str) -> Vec<&str> {
    let mut rest = trimmed(text);
    let mut parts = Vec::new();
    while rest.len() > MESSAGE_TEXT_BYTES_MAX {
        let most = &rest[..rest.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX)];
        // Splitting in the first half of the limit would produce more messages than necessary.
        let half = MESSAGE_TEXT_BYTES_MAX / 2;
        let end = [most.rfind('\n'), most.rfind(char::is_whitespace)].into_iter().flatten().find(|&end| end > half);
        let (part, after) = rest.split_at(end.unwrap_or(most.len()));
        parts.push(trimmed(part));
        rest = trimmed(after.trim_prefix(char::is_whitespace));
    }
    parts.push(rest);
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_at_lines_then_words_then_characters() {
        let max = MESSAGE_TEXT_BYTES_MAX;
        assert_eq!(split_into_messages(&"x".repeat(max)).len(), 1);
        let solid = "x".repeat(max - 1) + "é";
        assert_eq!(split_into_messages(&solid), [&solid[..max - 1], "é"]);
        let words = "word ".repeat(max / 4);
        assert!(split_into_messages(&words).iter().all(|part| part.starts_with("word") && part.ends_with("word")));
        let late = format!("{}\n{}", "x".repeat(10), "y".repeat(max));
        assert_eq!(split_into_messages(&late).len(), 2, "the end of a line far before the bound is none");
        assert_eq!(split_into_messages(&format!("{}{}", " ".repeat(max), "x")), ["x"]);
        assert_eq!(split_into_messages(" \n  a: 1\n  b: 2\n"), ["  a: 1\n  b: 2"]);
    }
}
