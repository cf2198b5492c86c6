//! Failures of a disk: the advice for the operator, and the alarm that ends the process.
//!
//! A node that cannot write, or that finds its data damaged, must not vote, answer or acknowledge any more. The thread
//! that notices this raises the [`Alarm`]. After that nothing is answered, and [`crate::run`] ends the process with the
//! reason.

use std::error::Error;
use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rusqlite::ErrorCode;
use rusqlite::ffi::{SQLITE_ERROR, SQLITE_IOERR_SHMSIZE};
use tokio::sync::watch;

/// Advice for damaged data.
pub const DAMAGED: &str = "start this server again: it joins its cluster anew by itself if the other servers have a majority. \
                           If it does not, move this data directory away, and start with the line that `node join-code` prints \
                           on another server, or with a backup (`node restore`) if there is none";

/// Advice for a full disk.
pub const FULL: &str = "the disk is full: free some space, then start this server again; it catches up by itself";

/// Advice for a disk that fails.
const FAILING: &str = "the disk has failed: look into the system's log, and start this server again once the disk is sound; \
                       if it stays doubtful, use another --data-dir and join as a new server";

/// Kinds of trouble, as far as the advice depends on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trouble {
    Full,
    Failing,
    Damaged,
}

impl Trouble {
    fn of(error: &(dyn Error + 'static)) -> Option<Trouble> {
        if let Some(error) = error.downcast_ref::<rusqlite::Error>() {
            if is_foreign_content(error) {
                return Some(Trouble::Damaged);
            }
            let extended = error.sqlite_error().map(|error| error.extended_code.get());
            return match error.sqlite_error_code() {
                Some(ErrorCode::DiskFull) => Some(Trouble::Full),
                // The index of a write-ahead log could not grow.
                Some(_) if extended == Some(SQLITE_IOERR_SHMSIZE) => Some(Trouble::Full),
                Some(ErrorCode::SystemIoFailure | ErrorCode::CannotOpen | ErrorCode::ReadOnly) => {
                    Some(Trouble::Failing)
                }
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => Some(Trouble::Damaged),
                _ => None,
            };
        }
        if error.is::<Damage>() {
            return Some(Trouble::Damaged);
        }
        let error = error.downcast_ref::<io::Error>()?;
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
                Some(Trouble::Full)
            }
            io::ErrorKind::InvalidData => Some(Trouble::Damaged),
            // EIO has no error kind of its own.
            _ if error.raw_os_error() == Some(5) => Some(Trouble::Failing),
            _ => error.get_ref().and_then(|inner| Trouble::of(inner)),
        }
    }

    fn in_chain(error: &(dyn Error + 'static)) -> Option<Trouble> {
        let mut next = Some(error);
        while let Some(error) = next {
            if let Some(trouble) = Trouble::of(error) {
                return Some(trouble);
            }
            next = error.source();
        }
        None
    }

    fn remedy(self) -> &'static str {
        match self {
            Trouble::Full => FULL,
            Trouble::Failing => FAILING,
            Trouble::Damaged => DAMAGED,
        }
    }
}

/// Whether SQLite has read a value that this program never writes, with another type or out of its range.
pub(super) fn is_foreign_content(error: &rusqlite::Error) -> bool {
    use rusqlite::Error::{FromSqlConversionFailure, IntegralValueOutOfRange, InvalidColumnType, Utf8Error};
    matches!(error, FromSqlConversionFailure(..) | IntegralValueOutOfRange(..) | InvalidColumnType(..) | Utf8Error(..))
}

/// Whether a database lacks a table or a column when it is opened. Every statement here fits the tables that this
/// program creates.
pub(super) fn is_other_shape(error: &rusqlite::Error) -> bool {
    let message = match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        rusqlite::Error::SqliteFailure(error, Some(message)) if error.extended_code.get() == SQLITE_ERROR => message,
        _ => return false,
    };
    message.contains("no such ") || message.contains(" has no column ")
}

/// Whether a full disk is the cause of an error.
pub(super) fn is_full(error: &(dyn Error + 'static)) -> bool {
    Trouble::in_chain(error) == Some(Trouble::Full)
}

/// Advice for the operator, if a disk or damaged data is the cause of an error.
pub fn remedy(error: &(dyn Error + 'static)) -> Option<&'static str> {
    Trouble::in_chain(error).map(Trouble::remedy)
}

/// Error for a file whose content this node cannot have written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path} is damaged: {detail}; {DAMAGED}")]
pub struct Damage {
    /// Path of the file.
    pub path: String,
    /// Fault that was found.
    pub detail: String,
}

impl Damage {
    /// Reports a fault in the file at `path`.
    pub fn new(path: &Path, detail: impl Into<String>) -> Self {
        Damage { path: path.display().to_string(), detail: detail.into() }
    }
}

/// The first failure after which this node must not go on. The failure is one of the storage, or of a task that others
/// wait for. Clones share the alarm.
#[derive(Debug, Clone)]
pub struct Alarm {
    first: Arc<watch::Sender<Option<Raised>>>,
    /// Whether the disk is nearly full.
    disk_low: Arc<AtomicBool>,
    /// Whether fsync is slow.
    disk_slow: Arc<AtomicBool>,
}

/// A failure after which a node must not go on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Raised {
    /// Description for an operator, with the next step.
    pub reason: Arc<str>,
    /// Cause of the failure.
    pub cause: Cause,
}

/// Causes of a failure, as far as the next step of this node depends on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The data is damaged, and the other servers have it.
    Damage,
    /// The storage failed in another way.
    Storage,
    /// A part of the program panicked.
    Defect,
}

impl Default for Alarm {
    fn default() -> Self {
        Alarm { first: Arc::new(watch::Sender::new(None)), disk_low: Arc::default(), disk_slow: Arc::default() }
    }
}

impl Alarm {
    /// Raises the alarm because `what` has failed with `error`. Only the first call counts, because later failures
    /// follow from the first.
    pub fn raise(&self, what: &str, error: &(dyn Error + 'static)) {
        let is_damage = Trouble::in_chain(error) == Some(Trouble::Damaged);
        self.raise_as(if is_damage { Cause::Damage } else { Cause::Storage }, what, error);
    }

    fn raise_as(&self, cause: Cause, what: &str, error: &(dyn Error + 'static)) {
        let mut reason = format!("{what}: {}", crate::causes::causes(error));
        if let Some(remedy) = remedy(error).filter(|remedy| !reason.contains(remedy)) {
            reason.push_str("; ");
            reason.push_str(remedy);
        }
        self.first.send_if_modified(|first| {
            let is_first = first.is_none();
            if is_first {
                tracing::error!(reason, "this server stops");
                *first = Some(Raised { reason: reason.as_str().into(), cause });
            }
            is_first
        });
    }

    /// Raises the alarm if a disk is the cause of `error`. A query, for example, can also fail for other reasons.
    pub fn raise_if_disk(&self, what: &str, error: &(dyn Error + 'static)) {
        if Trouble::in_chain(error).is_some() {
            self.raise(what, error);
        }
    }

    /// Runs a task that others wait for. If the task panics they would wait for ever, so the alarm is raised.
    pub fn guard(&self, what: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let (alarm, task) = (self.clone(), tokio::spawn(task));
        tokio::spawn(async move {
            if let Err(error) = task.await
                && error.is_panic()
            {
                alarm.raise_as(Cause::Defect, what, &error);
            }
        });
    }

    /// Sets whether the disk is nearly full. The node goes on then, but gives free pages back faster.
    pub fn set_disk_low(&self, low: bool) {
        self.disk_low.store(low, Ordering::Relaxed);
    }

    /// Sets whether fsync is slow. Secure erase is then postponed, because its fsyncs block writes.
    pub(super) fn set_disk_slow(&self, slow: bool) {
        self.disk_slow.store(slow, Ordering::Relaxed);
    }

    /// Whether fsync was slow at the last write to the log.
    pub(super) fn is_disk_slow(&self) -> bool {
        self.disk_slow.load(Ordering::Relaxed)
    }

    /// Whether the disk is nearly full.
    pub fn is_disk_low(&self) -> bool {
        self.disk_low.load(Ordering::Relaxed)
    }

    /// Reason that this node must not go on, if there is one.
    pub fn reason(&self) -> Option<Arc<str>> {
        self.first.borrow().as_ref().map(|raised| raised.reason.clone())
    }

    /// The failure after which this node must not go on, if there is one.
    pub fn first(&self) -> Option<Raised> {
        self.first.borrow().clone()
    }

    /// Waits until this node must not go on, and returns the failure.
    pub async fn raised(&self) -> Raised {
        let mut first = self.first.subscribe();
        let raised = first.wait_for(Option::is_some).await.expect("the sender is in self");
        raised.clone().expect("that was waited for")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sqlite(code: i32) -> rusqlite::Error {
        rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(code), None)
    }

    #[test]
    fn what_helps_depends_on_what_is_behind_it() {
        let check =
            |error: &(dyn Error + 'static), expected: Option<&str>| assert_eq!(remedy(error), expected, "{error}");
        check(&sqlite(rusqlite::ffi::SQLITE_FULL), Some(FULL));
        check(&sqlite(SQLITE_IOERR_SHMSIZE), Some(FULL));
        check(&sqlite(rusqlite::ffi::SQLITE_IOERR_FSYNC), Some(FAILING));
        check(&sqlite(rusqlite::ffi::SQLITE_CORRUPT), Some(DAMAGED));
        check(&sqlite(rusqlite::ffi::SQLITE_BUSY), None);
        check(&rusqlite::Error::IntegralValueOutOfRange(1, -1), Some(DAMAGED));
        check(&rusqlite::Error::InvalidColumnType(1, "crc".into(), rusqlite::types::Type::Text), Some(DAMAGED));
        // Layers above wrap the error of the disk in their own.
        check(&io::Error::other(sqlite(rusqlite::ffi::SQLITE_FULL)), Some(FULL));
        check(&super::super::state::ApplyError::Sqlite(sqlite(rusqlite::ffi::SQLITE_FULL)), Some(FULL));
        check(&io::Error::from_raw_os_error(28), Some(FULL));
        check(&io::Error::from_raw_os_error(5), Some(FAILING));
        check(&io::Error::from(io::ErrorKind::TimedOut), None);
    }

    #[test]
    fn the_first_alarm_stays() {
        let alarm = Alarm::default();
        assert_eq!(alarm.reason(), None);
        alarm.raise_if_disk("a query failed", &sqlite(rusqlite::ffi::SQLITE_BUSY));
        assert_eq!(alarm.reason(), None);
        alarm.raise("cannot write log.db", &sqlite(rusqlite::ffi::SQLITE_FULL));
        alarm.raise("cannot write state.db", &sqlite(rusqlite::ffi::SQLITE_IOERR));
        let reason = alarm.reason().unwrap();
        assert!(reason.starts_with("cannot write log.db: ") && reason.ends_with(FULL), "{reason}");
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        assert_eq!(runtime.block_on(alarm.raised()), Raised { reason, cause: Cause::Storage });
    }
}
