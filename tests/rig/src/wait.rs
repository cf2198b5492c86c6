//! Polling with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// Interval between two attempts.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Reads the monotonic clock.
#[expect(clippy::disallowed_methods, reason = "real processes live in real time")]
pub fn now() -> Instant {
    Instant::now()
}

/// Calls `ask` every few milliseconds until it returns a value. Returns `None` after `timeout`.
pub fn wait_for<T>(timeout: Duration, mut ask: impl FnMut() -> Option<T>) -> Option<T> {
    let deadline = now() + timeout;
    loop {
        let answer = ask();
        if answer.is_some() || now() >= deadline {
            return answer;
        }
        thread::park_timeout(POLL_INTERVAL);
    }
}
