//! Output and questions of command-line programs.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use chrono::{DateTime, Local};
use serde_json::Value;
use wire::text::{is_direction, is_separator};

use crate::qr;

/// Longest answer that is read, in bytes.
const ANSWER_BYTES_MAX: u64 = 1024;

/// The result of a command. It may hold a secret, and so has no debug output.
#[derive(Default)]
pub struct Output {
    /// Lines for standard output, with [`escaped`] names.
    pub text: String,
    /// A remark for standard error, which goes before `text`; empty for none.
    pub note: String,
    /// What `--json` prints in place of both. Each object has a `type`.
    pub objects: Vec<Value>,
    /// Name of the list that `objects` is; `None` if the command always has exactly one.
    pub list: Option<&'static str>,
}

impl Output {
    /// One object, or one line of text.
    pub fn line(object: Value, line: &str) -> Output {
        Output { text: escaped(line), objects: vec![object], ..Output::default() }
    }

    /// A list, or a table with these titles.
    pub(crate) fn list<const N: usize>(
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

    /// A secret. It is alone on standard output, so that a script can capture it, except for a QR code in a terminal.
    pub fn secret(object: Value, secret: &str, note: &str) -> Output {
        let has_qr_code = object["type"] == "link" && io::stdout().is_terminal();
        let secret = escaped(secret);
        let text = if has_qr_code { qr::with_link(&secret) } else { secret };
        Output { text, note: format!("{} It is shown only now.", escaped(note)), objects: vec![object], list: None }
    }
}

/// Escapes line feeds and terminal controls, like `\u{1b}`, so that a name cannot forge output.
pub fn escaped(text: &str) -> String {
    let is_unsafe = |c: char| c.is_control() || is_direction(c) || is_separator(c);
    text.chars().map(|c| if is_unsafe(c) { c.escape_unicode().to_string() } else { c.into() }).collect()
}

/// Escapes the cells, and aligns them in columns.
pub fn table<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> String {
    let rows: Vec<_> = rows.into_iter().map(|row| row.map(|cell| escaped(&cell))).collect();
    let widths: [usize; N] = std::array::from_fn(|i| rows.iter().map(|row| row[i].chars().count()).max().unwrap_or(0));
    let line = |row: &[String; N]| {
        let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        format!("{}\n", cells.join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}

/// A number with a noun whose plural ends in s.
pub fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Milliseconds since 1970 as a local date, YYYY-MM-DD.
pub fn date(time_ms: u64) -> String {
    local(time_ms, "%F")
}

/// As [`date`], with the time and its offset from UTC.
pub fn moment(time_ms: u64) -> String {
    local(time_ms, "%F %T %z")
}

fn local(time_ms: u64, format: &str) -> String {
    let time = i64::try_from(time_ms).ok().and_then(DateTime::from_timestamp_millis);
    time.map_or_else(String::new, |time| time.with_timezone(&Local).format(format).to_string())
}

/// Calls `prompt` and reads a line, which is empty after an error. `None` if standard input is not a terminal: piped input
/// is never taken for an answer, because it may be a backup or a password.
pub fn read_answer(prompt: impl FnOnce()) -> Option<String> {
    io::stdin().is_terminal().then(prompt)?;
    Some(
        io::stdin()
            .lock()
            .take(ANSWER_BYTES_MAX)
            .lines()
            .next()
            .and_then(Result::ok)
            .unwrap_or_default()
            .trim()
            .to_owned(),
    )
}
