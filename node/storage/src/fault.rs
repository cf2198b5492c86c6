//! Storage faults: their classification, the advice for the operator, and the latch that stops the process (fail-stop).
//!
//! A node that cannot write, or that finds corrupt data, must not vote, reply or acknowledge any more. The thread that
//! detects the fault raises it on the [`FaultLatch`]. After that nothing is acknowledged, and the node exits with
//! the reason.

use std::error::Error;
use std::fmt;
use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rusqlite::ErrorCode;
use rusqlite::ffi::{SQLITE_ERROR, SQLITE_IOERR_SHMSIZE};
use tokio::sync::watch;

use node_base::task;

/// Advice for corrupt data.
pub const DAMAGED: &str = "restart this server. It rejoins its cluster automatically if the other servers have a majority, and \
     a server without others names the backup to restore. If neither happens, move this data directory away, and run the \
     command that `join-code` prints on another server, or restore a backup if none is left";

/// Advice for a full disk.
pub const FULL: &str = "the disk is full: free some space, then restart this server; it catches up automatically";

/// Advice for a failing disk.
const FAILING: &str = "the disk has failed: check the system log, and restart this server once the disk is healthy; \
                       if in doubt, use another --data-dir and join as a new server";

/// Kinds of storage fault. Each has its own advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FaultKind {
    Full,
    Failing,
    Damaged,
}

impl FaultKind {
    fn of(error: &(dyn Error + 'static)) -> Option<FaultKind> {
        if let Some(error) = error.downcast_ref::<rusqlite::Error>() {
            if is_invalid_value(error) {
                return Some(FaultKind::Damaged);
            }
            let extended = error.sqlite_error().map(|error| error.extended_code.get());
            return match error.sqlite_error_code() {
                Some(ErrorCode::DiskFull) => Some(FaultKind::Full),
                // The WAL index (shared memory file) could not grow.
                Some(_) if extended == Some(SQLITE_IOERR_SHMSIZE) => Some(FaultKind::Full),
                Some(ErrorCode::SystemIoFailure | ErrorCode::CannotOpen | ErrorCode::ReadOnly) => {
                    Some(FaultKind::Failing)
                }
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => Some(FaultKind::Damaged),
                _ => None,
            };
        }
        if error.is::<Damage>() {
            return Some(FaultKind::Damaged);
        }
        let error = error.downcast_ref::<io::Error>()?;
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
                Some(FaultKind::Full)
            }
            io::ErrorKind::InvalidData => Some(FaultKind::Damaged),
            // EIO has no error kind of its own.
            _ if error.raw_os_error() == Some(5) => Some(FaultKind::Failing),
            _ => error.get_ref().and_then(|inner| FaultKind::of(inner)),
        }
    }

    fn in_chain(error: &(dyn Error + 'static)) -> Option<FaultKind> {
        let mut next = Some(error);
        while let Some(error) = next {
            if let Some(kind) = FaultKind::of(error) {
                return Some(kind);
            }
            next = error.source();
        }
        None
    }

    fn remedy(self) -> &'static str {
        match self {
            FaultKind::Full => FULL,
            FaultKind::Failing => FAILING,
            FaultKind::Damaged => DAMAGED,
        }
    }
}

/// Whether SQLite read a value that this program never writes: of the wrong type, or out of range.
pub(super) fn is_invalid_value(error: &rusqlite::Error) -> bool {
    use rusqlite::Error::{FromSqlConversionFailure, IntegralValueOutOfRange, InvalidColumnType, Utf8Error};
    matches!(error, FromSqlConversionFailure(..) | IntegralValueOutOfRange(..) | InvalidColumnType(..) | Utf8Error(..))
}

/// Whether a table or column is missing. Every statement matches the schema that this program creates, so the file is
/// at fault.
pub(super) fn is_schema_mismatch(error: &rusqlite::Error) -> bool {
    let message = match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        rusqlite::Error::SqliteFailure(error, Some(message)) if error.extended_code.get() == SQLITE_ERROR => message,
        _ => return false,
    };
    message.contains("no such ") || message.contains(" has no column ")
}

/// Whether a full disk is the cause of an error.
pub(super) fn is_full(error: &(dyn Error + 'static)) -> bool {
    FaultKind::in_chain(error) == Some(FaultKind::Full)
}

/// Advice for the operator, if a disk or damaged data is the cause of an error.
pub fn remedy(error: &(dyn Error + 'static)) -> Option<&'static str> {
    FaultKind::in_chain(error).map(FaultKind::remedy)
}

/// Error for a corrupt file. Its text has no advice, because a server may repair the damage automatically. [`remedy`]
/// returns the advice for an operator.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path} is damaged: {detail}")]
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

/// Latches the first fatal error, either of the storage or of a critical task. Clones share the latch.
#[derive(Debug, Clone)]
pub struct FaultLatch {
    first: Arc<watch::Sender<Option<Fault>>>,
    /// Whether the disk is nearly full.
    disk_low: Arc<AtomicBool>,
    /// Whether fsync is slow.
    disk_slow: Arc<AtomicBool>,
}

/// A fatal error, after which the node must stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The operation that failed, followed by the error and its causes.
    pub problem: Arc<str>,
    /// What the operator should do about the problem, if that is known.
    pub advice: Option<&'static str>,
    /// Cause of the failure.
    pub cause: Cause,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.advice {
            Some(advice) => write!(f, "{}; {advice}", self.problem),
            None => f.write_str(&self.problem),
        }
    }
}

/// Cause of a fault, which decides what the node does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// Local data is corrupt. The other servers still have it.
    Damage,
    /// The storage failed in another way.
    Storage,
    /// A part of the program panicked.
    Defect,
}

impl Default for FaultLatch {
    fn default() -> Self {
        FaultLatch { first: Arc::new(watch::Sender::new(None)), disk_low: Arc::default(), disk_slow: Arc::default() }
    }
}

impl FaultLatch {
    /// Raises a fault: `what` failed with `error`. Only the first call counts, because later failures follow from the
    /// first.
    pub fn raise(&self, what: &str, error: &(dyn Error + 'static)) {
        let is_damage = FaultKind::in_chain(error) == Some(FaultKind::Damaged);
        self.raise_as(if is_damage { Cause::Damage } else { Cause::Storage }, what, error);
    }

    fn raise_as(&self, cause: Cause, what: &str, error: &(dyn Error + 'static)) {
        let problem = format!("{what}: {}", node_base::causes::causes(error));
        // The errors for a database that cannot be opened give the advice themselves.
        let advice = remedy(error).filter(|advice| !problem.contains(advice));
        let fault = Fault { problem: problem.into(), advice, cause };
        self.first.send_if_modified(|first| {
            let is_first = first.is_none();
            if is_first {
                tracing::error!(reason = fault.to_string(), "fatal error; shutting down");
                *first = Some(fault);
            }
            is_first
        });
    }

    /// Raises a fault only if the disk caused `error`. A query, for example, can also fail for other reasons.
    pub fn raise_if_disk(&self, what: &str, error: &(dyn Error + 'static)) {
        if FaultKind::in_chain(error).is_some() {
            self.raise(what, error);
        }
    }

    /// Spawns a critical task. A panic raises a fault, because other tasks would otherwise wait for it forever.
    pub fn guard(&self, what: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let fault_latch = self.clone();
        let task = task::spawn(task);
        task::spawn(async move {
            if let Err(error) = task.await
                && error.is_panic()
            {
                fault_latch.raise_as(Cause::Defect, what, &error);
            }
        });
    }

    /// Sets whether the disk is nearly full. The node keeps running, but releases free pages faster.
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

    /// The problem and the advice of the latched fault as one text, if a fault was raised.
    pub fn reason(&self) -> Option<Arc<str>> {
        self.first.borrow().as_ref().map(|raised| raised.to_string().into())
    }

    /// The latched fault, if any.
    pub fn first(&self) -> Option<Fault> {
        self.first.borrow().clone()
    }

    /// Waits until a fault is raised, and returns it.
    pub async fn raised(&self) -> Fault {
        let mut first = self.first.subscribe();
        let raised = first.wait_for(Option::is_some).await.expect("the sender is in self");
        raised.clone().expect("wait_for saw a fault")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sqlite(code: i32) -> rusqlite::Error {
        rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(code), None)
    }

    #[test]
    fn advice_depends_on_the_root_cause() {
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
        check(&crate::machine::state::ApplyError::Sqlite(sqlite(rusqlite::ffi::SQLITE_FULL)), Some(FULL));
        check(&io::Error::from_raw_os_error(28), Some(FULL));
        check(&io::Error::from_raw_os_error(5), Some(FAILING));
        check(&io::Error::from(io::ErrorKind::TimedOut), None);
    }

    #[tokio::test]
    async fn only_the_first_fault_is_latched() {
        let fault_latch = FaultLatch::default();
        assert_eq!(fault_latch.reason(), None);
        fault_latch.raise_if_disk("a query failed", &sqlite(rusqlite::ffi::SQLITE_BUSY));
        assert_eq!(fault_latch.reason(), None);
        fault_latch.raise("cannot write log.db", &sqlite(rusqlite::ffi::SQLITE_FULL));
        fault_latch.raise("cannot write state.db", &sqlite(rusqlite::ffi::SQLITE_IOERR));
        let reason = fault_latch.reason().unwrap();
        assert!(reason.starts_with("cannot write log.db: ") && reason.ends_with(FULL), "{reason}");
        assert_eq!(fault_latch.raised().await.cause, Cause::Storage);
    }

    #[test]
    fn fault_keeps_the_problem_and_the_advice_apart() {
        let fault_latch = FaultLatch::default();
        fault_latch.raise("cannot read", &io::Error::other(Damage::new(Path::new("log.db"), "bad checksum")));
        let problem = "cannot read: log.db is damaged: bad checksum".into();
        assert_eq!(fault_latch.first(), Some(Fault { problem, advice: Some(DAMAGED), cause: Cause::Damage }));
    }
}
