//! Time and randomness. No other module reads a clock or asks the system for random numbers.

use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use client_core::engine::Now;
use client_core::secret::Secret;
use wire::time::Millis;

use crate::platform::steady;

/// Monotonic time since [`Clock::start`], and the time of day.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    start: Duration,
}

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
