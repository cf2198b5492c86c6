//! The text of `chat send`, from the arguments or from standard input.

use std::fmt::Display;
use std::io::{self, IsTerminal, Read};

use client_core::terminal::stripped;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::text::{CharAt, is_control, with_line_feeds};

use crate::CliError;

/// Bytes that are read from standard input. Colour codes can make up most of a text that fits once they are removed.
const INPUT_BYTES_MAX: usize = 16 * MESSAGE_TEXT_BYTES_MAX;

/// Returns the message that the arguments `words` stand for.
pub(crate) fn message(words: &[String], strip_controls: bool) -> Result<String, CliError> {
    if words.is_empty() && io::stdin().is_terminal() {
        return Err(CliError::Usage("the message is missing: give it after the name, or - to type it".to_owned()));
    }
    let text = if words.is_empty() || words == ["-"] { read(io::stdin())? } else { words.join(" ") };
    checked(&text, strip_controls)
}

fn read(from: impl Read) -> Result<String, CliError> {
    let failed = |why: &dyn Display| CliError::Usage(format!("cannot read the message from standard input: {why}"));
    let mut bytes = Vec::new();
    from.take(INPUT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).map_err(|error| failed(&error))?;
    // The length is checked first, because the last character may be incomplete.
    if bytes.len() > INPUT_BYTES_MAX {
        return Err(too_long());
    }
    let text = str::from_utf8(&bytes).map_err(|error| failed(&format!("it is not UTF-8 ({error})")))?;
    Ok(text.trim_suffix('\n').trim_suffix('\r').to_owned())
}

fn checked(text: &str, strip_controls: bool) -> Result<String, CliError> {
    let text = if strip_controls { stripped(text) } else { with_line_feeds(text).into_owned() };
    if text.len() > MESSAGE_TEXT_BYTES_MAX {
        return Err(too_long());
    }
    match CharAt::find(&text, is_control) {
        Some(found) => Err(CliError::Refused(format!(
            "the message contains a control character, {found}; use --strip-controls to remove such characters"
        ))),
        None => Ok(text),
    }
}

fn too_long() -> CliError {
    CliError::Refused(format!("the message is too long: at most {MESSAGE_TEXT_BYTES_MAX} bytes; send it in parts"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn piped(input: impl AsRef<[u8]>, strip_controls: bool) -> Result<String, CliError> {
        checked(&read(input.as_ref())?, strip_controls)
    }

    #[test]
    fn oversized_message_is_reported_as_too_long() {
        let longest = "é".repeat(MESSAGE_TEXT_BYTES_MAX / 2);
        for end in ["", "\n", "\r\n"] {
            assert_eq!(piped(format!("{longest}{end}"), false).unwrap(), longest);
        }
        assert_eq!(piped(format!("\x1b[1m{longest}\x1b[0m"), true).unwrap(), longest);
        // The last letter may be cut at any of its bytes.
        for text in [format!("x{longest}"), longest.repeat(17), format!("x{}", longest.repeat(17))] {
            assert!(piped(text, false).unwrap_err().text().contains("too long"));
        }
        assert!(piped(b"\xff", false).unwrap_err().text().contains("UTF-8"));
    }

    #[test]
    fn control_characters_are_stripped_on_request() {
        for (input, expected) in [
            ("\x1b[1;31mfailed\x1b[0m:\tZoë\n\x1b[0m", "failed:\tZoë"),
            ("\r10%\r\x1b[K100%\r\r\ndone", "10%\n100%\ndone"),
            ("\x1b]8;;https://example.org\x1b\\link\x1b]8;;\x07", "link"),
            ("\x1b]0;unterminated\nnext", "\nnext"),
            ("a\0\x07\x7f\u{85}b", "ab"),
        ] {
            assert_eq!(piped(input, true).unwrap(), expected, "{input:?}");
            assert!(piped(input, false).unwrap_err().text().contains("--strip-controls"), "{input:?}");
        }
    }
}
