//! Standard output and standard error.
//!
//! Output is collected and written once the command has released the profile. Otherwise `chat users | xargs chat send`
//! or `chat history ann | less` would hold the profile while the pipe is full.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;

use client_core::sanitize;
use client_native::platform;
use serde_json::Value;

use crate::{CliError, json};

/// Buffered standard output.
#[derive(Debug, Default)]
pub(crate) struct Output {
    /// Whether `--json` was given.
    pub(crate) json: bool,
    pending: String,
}

impl Output {
    pub(crate) fn new(json: bool) -> Self {
        Self { json, pending: String::new() }
    }

    /// Appends a line.
    pub(crate) fn line(&mut self, line: &str) {
        self.pending.push_str(line);
        self.pending.push('\n');
    }

    /// Appends an object on one line.
    pub(crate) fn object(&mut self, value: &Value) {
        self.line(&sanitize::json(value));
    }

    /// Appends `value` with `--json`, and `text` without.
    pub(crate) fn either(&mut self, value: &Value, text: &str) {
        if self.json { self.object(value) } else { self.line(text) }
    }

    /// Appends the result of a command that `node` has too.
    pub(crate) fn show(&mut self, admin_cli::Output { text, note, objects, list: _ }: admin_cli::Output) {
        if self.json {
            return objects.iter().for_each(|object| self.object(object));
        }
        note.lines().for_each(to_stderr);
        text.lines().for_each(|line| self.line(line));
    }

    /// Appends the confirmation of a command that has no other result.
    pub(crate) fn done(&mut self, text: &str) {
        self.either(&json::done(), text);
    }

    /// Bytes that were appended and not written yet.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.pending.len()
    }

    /// Takes everything that was appended, so that another thread can write it.
    pub(crate) fn take(&mut self) -> Self {
        Self { json: self.json, pending: std::mem::take(&mut self.pending) }
    }

    /// Writes everything that was appended. A closed pipe is [`CliError::OutputClosed`], any other error
    /// [`CliError::OutputFailed`].
    pub(crate) fn flush(&mut self) -> Result<(), CliError> {
        let pending = std::mem::take(&mut self.pending);
        if pending.is_empty() {
            return Ok(());
        }
        platform::write_stdout(&pending).map_err(|error| match error.kind() {
            io::ErrorKind::BrokenPipe => CliError::OutputClosed,
            _ => CliError::OutputFailed(format!("cannot write to standard output: {error}")),
        })
    }

    /// Prints the reason for the exit code on standard error.
    pub(crate) fn error(&self, error: &CliError) {
        match error {
            CliError::OutputClosed => {}
            _ if self.json => to_stderr(&sanitize::json(&json::error(error))),
            _ => warn(error.text()),
        }
    }
}

/// Prints a diagnostic on standard error.
pub(crate) fn warn(text: impl Display) {
    to_stderr(&format!("{CHAT}: {}", sanitize::for_terminal(&text.to_string())));
}

/// The name of this program, for messages that quote a command.
pub(crate) const CHAT: Program = Program;

/// Displays as `chat`, or as `samira-chat` if it was started so. Packages use that name, because ppp has taken `chat`.
pub(crate) struct Program;

impl Display for Program {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let started_as = PathBuf::from(std::env::args_os().next().unwrap_or_default());
        f.write_str(if started_as.ends_with("samira-chat") { "samira-chat" } else { "chat" })
    }
}

fn to_stderr(line: &str) {
    // `eprintln!` would panic on a full or closed standard error, and so replace the exit code.
    let _ = io::stderr().write_all(format!("{line}\n").as_bytes());
}
