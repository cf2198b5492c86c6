//! Polling with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// The interval between two attempts grows with the wait, because each may cost the nodes milliseconds of CPU time.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(5);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(40);

/// Reads the monotonic clock.
#[expect(clippy::disallowed_methods, reason = "real processes live in real time")]
pub fn now() -> Instant {
    Instant::now()
}

/// Calls `ask` every few milliseconds until it returns a value. Returns `None` after `timeout`.
pub fn wait_for<T>(timeout: Duration, mut ask: impl FnMut() -> Option<T>) -> Option<T> {
    let started = now();
    loop {
        let answer = ask();
        if answer.is_some() || started.elapsed() >= timeout {
            return answer;
        }
        thread::park_timeout((started.elapsed() / 16).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX));
    }
}
