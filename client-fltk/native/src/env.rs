//! Time, randomness and core dumps. No other module reads a clock or asks the system for random numbers.

use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use client_core::engine::Now;
use client_core::secret::Secret;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::{ClockId, clock_gettime};
use wire::time::Millis;

/// Monotonic time since [`Clock::start`], and the time of day.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    start: Duration,
}

/// Clock that keeps running during system suspend, so a laptop detects a dead connection as soon as it resumes.
#[cfg(target_os = "linux")]
const MONOTONIC_CLOCK: ClockId = ClockId::Boottime;
/// Clock that never goes back.
#[cfg(not(target_os = "linux"))]
const MONOTONIC_CLOCK: ClockId = ClockId::Monotonic;

impl Clock {
    /// Starts a clock whose monotonic time begins now.
    #[must_use]
    pub fn start() -> Self {
        Self { start: steady() }
    }

    /// Milliseconds since the start, for deadlines. They never go back.
    #[must_use]
    pub fn monotonic(self) -> Millis {
        Millis::from_ms(u64::try_from(self.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    /// Both times, for an input to the engine.
    pub(crate) fn now(self) -> Now {
        Now { monotonic: self.monotonic(), unix_ms: self.unix_ms() }
    }

    /// Time since the start, for measurements.
    #[must_use]
    pub fn elapsed(self) -> Duration {
        steady().saturating_sub(self.start)
    }

    /// Milliseconds since 1970, UTC. They are for display, and nothing is ordered by them.
    #[expect(clippy::disallowed_methods, reason = "the only call site")]
    #[must_use]
    pub fn unix_ms(self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }
}

fn steady() -> Duration {
    let now = clock_gettime(MONOTONIC_CLOCK);
    Duration::new(now.tv_sec.unsigned_abs(), u32::try_from(now.tv_nsec).unwrap_or_default())
}

/// Prevents core dumps, because the memory may hold a password. Every program calls this first.
pub fn disable_core_dumps() {
    let maximum = getrlimit(Resource::Core).maximum;
    // A limit of 0 prevents core files, but the kernel still pipes the dump to a handler. A limit of 1 prevents both.
    let current = Some(maximum.map_or(1, |maximum| maximum.min(1)));
    // A process may always lower its own limit.
    let _ = setrlimit(Resource::Core, Rlimit { current, maximum });
}

/// Random number from the OS, or 0 if that fails, which only removes the backoff jitter.
#[expect(clippy::disallowed_methods, reason = "the only call site")]
#[must_use]
pub fn random() -> u64 {
    getrandom::u64().unwrap_or_default()
}

/// Generates the code of an invitation or reset link, or the token of a bot.
///
/// # Errors
/// If the OS has no random numbers.
#[expect(clippy::disallowed_methods, reason = "the only call site")]
pub fn secret() -> io::Result<Secret> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(format!("no random numbers: {error}")))?;
    Ok(Secret::from_random(bytes))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// `unshare --time --monotonic 1000` runs the test as on a machine that has slept: there the two clocks differ.
    #[test]
    fn clock_includes_suspend_time() {
        let now = clock_gettime(ClockId::Boottime);
        let now = Duration::new(now.tv_sec.unsigned_abs(), 0);
        assert!(steady().abs_diff(now) < Duration::from_secs(60));
    }
}
