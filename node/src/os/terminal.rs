//! Standard output and standard error. Either may be full, closed or blocked without stopping the server.
//!
//! Names, addresses and reasons come from other machines and may contain terminal control characters, so all text goes
//! through [`sanitize`] here, even if it was validated before.

use std::borrow::Cow;
use std::fmt::Display;
use std::io::{self, Write};
use std::sync::{Mutex, OnceLock, PoisonError, mpsc};
use std::time::Duration;

use admin_cli::terminal::escaped;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder, WorkerGuard};
use wire::text::{is_control, is_direction, is_separator, json_for_terminal};

use node_base::program::NODE;

/// Lines that may wait for each stream, about 1 MB. Further lines are dropped.
const QUEUED_LINES_MAX: usize = 4096;

/// Longest wait for queued lines when the process exits.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Non-blocking writers of a server. Commands have none, because they must not lose output.
static QUEUES: OnceLock<Queues> = OnceLock::new();

struct Queues {
    stdout: NonBlocking,
    stderr: NonBlocking,
    workers: Mutex<Vec<WorkerGuard>>,
}

/// Makes [`say`] and [`print_error`] non-blocking, and returns the writer for standard error.
///
/// Without this, Ctrl-S in the terminal or an unread pipe would block the thread that runs Raft. Call [`flush`] before
/// the process exits.
pub fn make_non_blocking() -> NonBlocking {
    let queues = QUEUES.get_or_init(|| {
        let builder = |name| NonBlockingBuilder::default().buffered_lines_limit(QUEUED_LINES_MAX).thread_name(name);
        let (stdout, stdout_worker) = builder("stdout").finish(io::stdout());
        let (stderr, stderr_worker) = builder("stderr").finish(io::stderr());
        Queues { stdout, stderr, workers: Mutex::new(vec![stderr_worker, stdout_worker]) }
    });
    queues.stderr.clone()
}

/// Number of lines that were dropped since the start, because their stream was blocked.
pub fn lines_dropped() -> u64 {
    let dropped = |writer: &NonBlocking| writer.error_counter().dropped_lines() as u64;
    QUEUES.get().map_or(0, |queues| dropped(&queues.stdout) + dropped(&queues.stderr))
}

/// Waits until the queued lines are written, at most [`FLUSH_TIMEOUT`]. Later lines are dropped.
pub fn flush() {
    let Some(queues) = QUEUES.get() else { return };
    let workers = std::mem::take(&mut *queues.workers.lock().unwrap_or_else(PoisonError::into_inner));
    let (done, all_done) = mpsc::channel::<()>();
    for worker in workers {
        // Dropping a guard flushes its queue. If the queue is full it prints to standard output, which may block too.
        let done = done.clone();
        let _ = std::thread::Builder::new().spawn(move || drop((worker, done)));
    }
    drop(done);
    let _ = all_done.recv_timeout(FLUSH_TIMEOUT);
}

/// Whether a character controls the terminal instead of being displayed. Line feeds and tabs do not count.
fn is_unsafe(c: char) -> bool {
    is_control(c) || is_direction(c) || is_separator(c)
}

/// Escapes terminal control characters, like `\u{1b}`.
pub fn sanitize(text: &str) -> Cow<'_, str> {
    let shown = |c: char| if is_unsafe(c) { c.escape_unicode().to_string() } else { c.into() };
    if text.contains(is_unsafe) { text.chars().map(shown).collect() } else { Cow::Borrowed(text) }
}

/// Escapes line feeds and control characters in every string of `answer`, so that a name cannot forge a line of a list.
pub fn sanitize_fields<T: Serialize + DeserializeOwned>(answer: &T) -> T {
    let mut value = serde_json::to_value(answer).expect("plain structs have a JSON form");
    sanitize_value(&mut value);
    serde_json::from_value(value).expect("texts stay texts")
}

fn sanitize_value(answer: &mut Value) {
    match answer {
        Value::String(text) => *text = escaped(text),
        Value::Array(values) => values.iter_mut().for_each(sanitize_value),
        Value::Object(fields) => fields.values_mut().for_each(sanitize_value),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Serializes to one line of JSON. Terminal control characters are escaped, which does not change the parsed values.
pub fn json<T: Serialize>(object: &T) -> String {
    json_for_terminal(&serde_json::to_string(object).expect("plain structs have a JSON form"))
}

/// Prints the answer to a command on standard output.
///
/// # Errors
/// The system's error when the text cannot be written. A reader that has closed its end (`| head -1`) causes none.
pub fn answer(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match writeln!(out, "{}", sanitize(text)).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Prints a message of a running server on standard output.
pub fn say(text: impl Display) {
    write_line(QUEUES.get().map(|queues| &queues.stdout), io::stdout(), text);
}

/// Prints the reason of a failure on standard error. Errors are ignored, because the exit code reports the failure too.
pub fn print_error(text: impl Display) {
    write_line(QUEUES.get().map(|queues| &queues.stderr), io::stderr(), text);
}

/// Prints a warning or an error on standard error, after the name of this program.
pub fn complain(text: impl Display) {
    print_error(format_args!("{NODE}: {text}"));
}

/// Writes to `queue` if there is one, and otherwise to `stream`. A closed or full stream is ignored.
fn write_line(queue: Option<&NonBlocking>, mut stream: impl Write, text: impl Display) {
    let line = format!("{}\n", sanitize(&text.to_string()));
    let _ = match queue {
        Some(queue) => queue.clone().write_all(line.as_bytes()),
        None => stream.write_all(line.as_bytes()),
    };
}

/// Quotes `word` unless a shell reads it as one word anyway.
pub(crate) fn shell_word(word: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/._-+:@".contains(&byte);
    if !word.is_empty() && word.bytes().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn escapes_terminal_control_characters() {
        assert_eq!(sanitize("a\u{1b}[31m\u{9b}b\u{7f}\u{202e}c\r"), r"a\u{1b}[31m\u{9b}b\u{7f}\u{202e}c\u{d}");
        assert_matches!(sanitize("two\n\tlines, é, שלום"), Cow::Borrowed(_));
    }

    #[test]
    fn escapes_line_feeds_in_text_and_json() {
        let answer = serde_json::json!({ "members": [{ "name": "a\nb\u{85}", "voter": true }] });
        assert_eq!(json(&answer), r#"{"members":[{"name":"a\nb\u0085","voter":true}]}"#);
        assert_eq!(sanitize_fields(&answer)["members"][0]["name"], r"a\u{a}b\u{85}");
    }
}
