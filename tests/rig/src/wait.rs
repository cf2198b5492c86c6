//! Polling with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// The pause between two attempts grows with the wait, within these bounds.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(5);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(40);

/// A slow attempt, such as a command or a status request to each node, costs CPU time that the nodes need for what the
/// caller is waiting for. So the pause after it is this many times as long as the attempt, up to [`SLOW_POLL_PAUSE_MAX`].
const SLOW_POLL_PAUSE_FACTOR: u32 = 6;
const SLOW_POLL_PAUSE_MAX: Duration = Duration::from_millis(200);

/// Reads the monotonic clock.
#[expect(clippy::disallowed_methods, reason = "real processes live in real time")]
pub fn now() -> Instant {
    Instant::now()
}

/// Calls `ask` every few milliseconds until it returns a value. Returns `None` after `timeout`.
pub fn wait_for<T>(timeout: Duration, mut ask: impl FnMut() -> Option<T>) -> Option<T> {
    let started = now();
    loop {
        let asked = now();
        let answer = ask();
        if answer.is_some() || started.elapsed() >= timeout {
            return answer;
        }
        let interval = (started.elapsed() / 16).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
        let pause_after_slow_attempt = (asked.elapsed() * SLOW_POLL_PAUSE_FACTOR).min(SLOW_POLL_PAUSE_MAX);
        thread::park_timeout(interval.max(pause_after_slow_attempt));
    }
}
