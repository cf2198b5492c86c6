//! Waits in virtual time, where a sleep costs nothing.

use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;

use crate::verdict::fail;

/// Pause between two looks at a condition.
pub(crate) const LOOK: Duration = ms(100);

/// Time after the last fault by which everything works again. Each other stage has as long.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

pub(crate) const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Repeats an attempt until it succeeds. If that is not so by this time of the run, `promise` is broken.
pub(crate) fn by<T>(deadline: Duration, promise: &str, mut attempt: impl FnMut() -> Result<T>) -> T {
    loop {
        match (attempt(), world::now() > deadline) {
            (Ok(done), false) => return done,
            (Err(_), false) => sleep(LOOK),
            (Ok(_), true) => fail(format_args!("{promise}: it came {:.1?} late", world::now() - deadline)),
            (Err(error), true) => fail(format_args!("{promise}: {error:#}")),
        }
    }
}
