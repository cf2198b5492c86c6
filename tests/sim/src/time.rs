//! Waiting in virtual time, where sleeping is free.

use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;

use crate::run_outcome::fail;

/// Interval between two checks of a condition.
pub(crate) const POLL_INTERVAL: Duration = ms(100);

/// Time after the last fault by which the cluster must have recovered. Every other stage has the same timeout.
pub(crate) const STAGE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// The true time in milliseconds since 1970, whatever the clocks show.
pub(crate) fn true_ms() -> u64 {
    (sim_os::START_TIME + sim_os::now()).as_millis() as u64
}

/// Retries `attempt` until it succeeds. Fails the run with `invariant` if that takes beyond `deadline`.
pub(crate) fn retry_until<T>(deadline: Duration, invariant: &str, mut attempt: impl FnMut() -> Result<T>) -> T {
    loop {
        match (attempt(), sim_os::now() > deadline) {
            (Ok(done), false) => return done,
            (Err(_), false) => sleep(POLL_INTERVAL),
            (Ok(_), true) => fail(format_args!("{invariant}: it came {:.1?} late", sim_os::now() - deadline)),
            (Err(error), true) => fail(format_args!("{invariant}: {error:#}")),
        }
    }
}
