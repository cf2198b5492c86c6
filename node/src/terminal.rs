//! Standard output and standard error. Either may be full, closed or blocked, and a server goes on without them.
//!
//! Names, addresses and reasons come from other machines, and a terminal obeys control characters in them. So all text
//! goes through [`harmless`] here, even if it was checked before.

use std::borrow::Cow;
use std::fmt::{Display, Write as _};
use std::io::{self, Write};
use std::sync::{Mutex, OnceLock, PoisonError, mpsc};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder, WorkerGuard};
use wire::text::{is_control, is_direction, is_separator, json_for_terminal};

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

/// Makes [`say`] and [`complain`] non-blocking, and returns the writer for standard error.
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

/// Whether a character does more to a terminal than appear on it. Line feeds and tabs do not count.
fn steers(c: char) -> bool {
    is_control(c) || is_direction(c) || is_separator(c)
}

/// The text with each character that steers a terminal replaced by its number, like `\u{1b}`.
pub fn harmless(text: &str) -> Cow<'_, str> {
    if text.contains(steers) { Cow::Owned(numbered(text, steers)) } else { Cow::Borrowed(text) }
}

fn numbered(text: &str, hidden: impl Fn(char) -> bool) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        if hidden(c) {
            write!(shown, "{}", c.escape_unicode()).expect("text grows");
        } else {
            shown.push(c);
        }
    }
    shown
}

/// The answer with each text in it on one line. A name with a line feed would otherwise look like two lines of a list.
pub fn kept_to_lines<T: Serialize + DeserializeOwned>(answer: &T) -> T {
    let mut value = serde_json::to_value(answer).expect("plain structs have a JSON form");
    keep_to_lines(&mut value);
    serde_json::from_value(value).expect("texts stay texts")
}

fn keep_to_lines(answer: &mut Value) {
    match answer {
        Value::String(text) => *text = numbered(text, |c| c == '\n' || steers(c)),
        Value::Array(values) => values.iter_mut().for_each(keep_to_lines),
        Value::Object(fields) => fields.values_mut().for_each(keep_to_lines),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// The object as JSON on one line. Characters that steer a terminal are escaped, and a program reads the same values.
pub fn json<T: Serialize>(object: &T) -> String {
    json_for_terminal(&serde_json::to_string(object).expect("plain structs have a JSON form"))
}

/// Prints the answer to a command on standard output.
///
/// # Errors
/// The system's error when the text cannot be written. A reader that has closed its end (`| head -1`) causes none.
pub fn answer(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match writeln!(out, "{}", harmless(text)).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Prints a message of a running server on standard output.
pub fn say(text: impl Display) {
    write_line(QUEUES.get().map(|queues| &queues.stdout), io::stdout(), text);
}

/// Prints the reason of a failure on standard error. Errors are ignored, because the exit code reports the failure too.
pub fn complain(text: impl Display) {
    write_line(QUEUES.get().map(|queues| &queues.stderr), io::stderr(), text);
}

/// Writes to `queue` if there is one, and otherwise to `stream`. A closed or full stream is ignored.
fn write_line(queue: Option<&NonBlocking>, mut stream: impl Write, text: impl Display) {
    let line = format!("{}\n", harmless(&text.to_string()));
    let _ = match queue {
        Some(queue) => queue.clone().write_all(line.as_bytes()),
        None => stream.write_all(line.as_bytes()),
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_steers_a_terminal_is_shown_by_its_number() {
        assert_eq!(harmless("a\u{1b}[31m\u{9b}b\u{7f}\u{202e}c\r"), r"a\u{1b}[31m\u{9b}b\u{7f}\u{202e}c\u{d}");
        assert!(matches!(harmless("two\n\tlines, é, שלום"), Cow::Borrowed(_)));
    }

    #[test]
    fn an_answer_keeps_to_its_lines_and_is_the_same_as_json() {
        let answer = serde_json::json!({ "members": [{ "name": "a\nb\u{85}", "voter": true }] });
        assert_eq!(json(&answer), r#"{"members":[{"name":"a\nb\u0085","voter":true}]}"#);
        assert_eq!(kept_to_lines(&answer)["members"][0]["name"], r"a\u{a}b\u{85}");
    }
}
