//! What Ctrl-C, SIGTERM and SIGHUP do to `chat alarm raise`.

use std::process;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use crate::CliError;
use crate::output::{Output, warn};

/// Why an alarm is withdrawn after a signal.
pub(super) const REASON: &str = "interrupted before a server had confirmed it";

/// The exit code that a shell reports for a program that Ctrl-C has ended.
const INTERRUPTED_EXIT_CODE: i32 = 130;

/// How far the command has come.
#[derive(Clone, Copy)]
pub(super) enum Phase {
    /// It waits for the profile or a connection. Nothing is stored, so the process can end at once.
    Preparing,
    /// The alarm is in the outbox. The process must withdraw it first, because the next command would send it.
    Sending,
    /// The alarm is raised or withdrawn.
    Decided,
}

/// The handler holds this lock while it exits, so that no alarm is queued meanwhile.
static PHASE: Mutex<Phase> = Mutex::new(Phase::Preparing);

static HAS_ARRIVED: AtomicBool = AtomicBool::new(false);

/// Handles signals from now on. With `json`, the error that a signal causes is an object.
pub(super) fn catch(json: bool) {
    let handler = move || match *PHASE.lock().unwrap_or_else(PoisonError::into_inner) {
        Phase::Preparing => {
            let error = withdrawn(REASON);
            Output::new(json).error(&error);
            process::exit(error.code().into());
        }
        Phase::Sending => HAS_ARRIVED.store(true, Ordering::Relaxed),
        Phase::Decided => process::exit(INTERRUPTED_EXIT_CODE),
    };
    // Raising the alarm matters more than being able to withdraw it.
    if let Err(error) = ctrlc::set_handler(handler) {
        warn(format_args!("Ctrl-C will not withdraw the alarm: {error}"));
    }
}

pub(super) fn enter(phase: Phase) {
    *PHASE.lock().unwrap_or_else(PoisonError::into_inner) = phase;
}

/// Whether a signal has arrived while the alarm was in the outbox.
pub(super) fn has_arrived() -> bool {
    HAS_ARRIVED.load(Ordering::Relaxed)
}

/// The error for an alarm that no server has seen.
pub(super) fn withdrawn(why: &str) -> CliError {
    CliError::Unreachable(format!("the alarm was withdrawn, and will not be sent later: {why}"))
}
