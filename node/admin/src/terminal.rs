//! Formats the output of command-line programs, and reads a user's answer to a question.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use chrono::{DateTime, Local};
use serde_json::Value;
use wire::text::{is_direction, is_separator};

use crate::qr;

/// Maximum number of bytes that are read from the terminal as the answer to a question.
const ANSWER_BYTES_MAX: u64 = 1024;

/// What a command prints, both as text and as JSON. The type does not implement `Debug`, because it may contain a secret.
#[derive(Default)]
pub struct Output {
    /// The text for standard output. Untrusted names in it have already been passed through [`escaped`].
    pub text: String,
    /// A remark that is printed to standard error before `text`. It is empty if there is no remark.
    pub note: String,
    /// The objects that `--json` prints in place of `text` and `note`.
    pub objects: Vec<Value>,
    /// The name of the list, such as `accounts`, if the command prints a list. `None` means that `objects` has exactly one
    /// element.
    pub list: Option<&'static str>,
}

impl Output {
    /// Builds output that is one `line` of text, or one `object` with `--json`. The line is escaped for the terminal.
    pub fn line(object: Value, line: &str) -> Output {
        Output { text: escaped(line), objects: vec![object], ..Output::default() }
    }

    /// Builds output that is a table with the column `titles`, or a list called `name` with `--json`. Each row is given both
    /// as a JSON object and as cells.
    pub fn list<const N: usize>(
        name: &'static str,
        titles: [&str; N],
        rows: impl Iterator<Item = (Value, [String; N])>,
    ) -> Output {
        let (objects, rows): (Vec<_>, Vec<_>) = rows.unzip();
        let list = Output { objects, list: Some(name), ..Output::default() };
        if rows.is_empty() {
            return Output { note: format!("No {name}."), ..list };
        }
        Output { text: table([titles.map(str::to_uppercase)].into_iter().chain(rows)), ..list }
    }

    /// Builds output that shows a new `secret`. The `note` goes to standard error, so that a script can capture the secret
    /// from standard output. In a terminal, a link is followed by its QR code.
    pub fn secret(object: Value, secret: &str, note: &str) -> Output {
        let has_qr_code = object["type"] == "link" && io::stdout().is_terminal();
        let secret = escaped(secret);
        let text = if has_qr_code { qr::with_link(&secret) } else { secret };
        Output { text, note: format!("{} It is shown only now.", escaped(note)), objects: vec![object], list: None }
    }
}

/// Replaces control characters, line separators and bidirectional controls with escapes like `\u{1b}`, so that an untrusted
/// name cannot forge output or control the terminal.
pub fn escaped(text: &str) -> String {
    let is_unsafe = |c: char| c.is_control() || is_direction(c) || is_separator(c);
    text.chars().map(|c| if is_unsafe(c) { c.escape_unicode().to_string() } else { c.into() }).collect()
}

/// Formats `rows` as lines with aligned columns. Each cell is passed through [`escaped`].
pub fn table<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> String {
    let rows: Vec<_> = rows.into_iter().map(|row| row.map(|cell| escaped(&cell))).collect();
    let widths: [usize; N] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));

    let mut text = String::new();
    for row in &rows {
        let padded_cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        text += padded_cells.join("  ").trim_end();
        text.push('\n');
    }
    text
}

/// Formats a number with a noun, such as "1 device" or "3 devices". The noun's plural must be formed by appending "s".
pub fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Formats a time in milliseconds since 1970 as a date in the local time zone, such as `2025-03-31`.
pub fn date(time_ms: u64) -> String {
    local(time_ms, "%F")
}

/// Formats a time in milliseconds since 1970 as a local date and time with its UTC offset: `2025-03-31 14:05:00 +0200`.
pub fn moment(time_ms: u64) -> String {
    local(time_ms, "%F %T %z")
}

fn local(time_ms: u64, format: &str) -> String {
    let time = i64::try_from(time_ms).ok().and_then(DateTime::from_timestamp_millis);
    time.map_or_else(String::new, |time| time.with_timezone(&Local).format(format).to_string())
}

/// Calls `prompt` to print a question, and returns the line that the user types, without surrounding whitespace. The answer
/// is empty if reading fails.
///
/// Returns `None` without asking if standard input is not a terminal. Piped input is never taken as an answer, because it
/// may be a backup or a password.
pub fn read_answer(prompt: impl FnOnce()) -> Option<String> {
    if !io::stdin().is_terminal() {
        return None;
    }
    prompt();

    let first_line = io::stdin().lock().take(ANSWER_BYTES_MAX).lines().next();
    let answer = first_line.and_then(Result::ok).unwrap_or_default();
    Some(answer.trim().to_owned())
}
