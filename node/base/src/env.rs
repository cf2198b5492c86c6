//! Injectable clock and random source.
//!
//! A process creates one [`Clock`] and one [`Entropy`] at start-up and passes them to every module. Nothing else reads
//! the time or draws random bytes, so a test can control both. Keys, TLS and QUIC are the exception: their crates use
//! the system directly.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use chrono::{DateTime, Utc};

/// Milliseconds from 1970 to the beginning of 2026, when this program was written. A clock that shows less is wrong.
pub const WRITTEN_MS: u64 = 1_767_225_600_000;

/// Handle to the system clocks, or to a manual clock for tests.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    manual: Option<&'static ManualClock>,
}

#[derive(Debug)]
struct ManualClock {
    start: Instant,
    start_unix_ms: u64,
    passed_ms: AtomicU64,
}

impl ManualClock {
    fn passed_ms(&self) -> u64 {
        self.passed_ms.load(Relaxed)
    }
}

impl Clock {
    /// The clocks of this machine.
    pub const fn system() -> Self {
        Clock { manual: None }
    }

    /// A manual clock for tests, which moves only on [`Clock::advance`]. Copies share it across threads. Its few bytes
    /// are leaked so that the handle can be `Copy`.
    pub fn manual(unix_ms: u64) -> Self {
        let start = Clock::system().now().into_std();
        let manual = ManualClock { start, start_unix_ms: unix_ms, passed_ms: AtomicU64::new(0) };
        Clock { manual: Some(Box::leak(Box::new(manual))) }
    }

    /// Advances a manual clock. Has no effect on the system clock.
    pub fn advance(self, time: Duration) {
        if let Some(manual) = self.manual {
            manual.passed_ms.fetch_add(u64::try_from(time.as_millis()).unwrap_or(u64::MAX), Relaxed);
        }
    }

    /// Monotonic time, for deadlines of threads and of code that polls the time.
    #[expect(clippy::disallowed_methods, reason = "this is the one place")]
    pub fn monotonic(self) -> Instant {
        self.manual.map_or_else(Instant::now, |manual| manual.start + Duration::from_millis(manual.passed_ms()))
    }

    /// Time of tokio's timers, for code that waits on them. It stops with a paused runtime, even for a manual clock.
    #[expect(clippy::disallowed_methods, reason = "this is the one place")]
    pub fn now(self) -> tokio::time::Instant {
        tokio::time::Instant::now()
    }

    /// Milliseconds since 1970, UTC. For timestamps and expiry only; nothing is ordered by this time.
    #[expect(clippy::disallowed_methods, reason = "this is the one place")]
    pub fn unix_ms(self) -> u64 {
        if let Some(manual) = self.manual {
            return manual.start_unix_ms + manual.passed_ms();
        }
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }

    /// Time until the wall clock next shows a multiple of `period`, at most `period`. Nodes whose clocks agree can use it to
    /// act at the same moment.
    ///
    /// ```
    /// # use std::time::Duration;
    /// let clock = node_base::env::Clock::manual(10_700);
    /// assert_eq!(clock.until_multiple_of(Duration::from_secs(2)), Duration::from_millis(1300));
    /// assert_eq!(clock.until_multiple_of(Duration::ZERO), Duration::ZERO);
    /// ```
    pub fn until_multiple_of(self, period: Duration) -> Duration {
        let elapsed_ms = self.unix_ms().checked_rem(period.as_millis() as u64).unwrap_or(0);
        period - Duration::from_millis(elapsed_ms)
    }

    /// A warning for the operator if this machine's clock is certainly wrong, `None` if it may be right.
    pub fn warning(self) -> Option<String> {
        let now = self.unix_ms();
        (now < WRITTEN_MS).then(|| {
            format!(
                "the system clock is wrong ({}), so messages get wrong timestamps. Set it with `date -s` or \
                 `timedatectl set-ntp true`",
                day(now)
            )
        })
    }
}

/// Handle to the system's random source, or to a seeded generator for tests.
#[derive(Debug, Clone, Copy)]
pub struct Entropy(Option<&'static Mutex<fastrand::Rng>>);

impl Entropy {
    /// The system's random source, the only one used in production.
    pub const fn system() -> Self {
        Entropy(None)
    }

    /// Predictable bytes for tests. Copies draw from one sequence, whose state is leaked.
    pub fn seeded(seed: u64) -> Self {
        Entropy(Some(Box::leak(Box::new(Mutex::new(fastrand::Rng::with_seed(seed))))))
    }

    /// Draws random bytes.
    ///
    /// # Errors
    /// The random source of the system failed.
    #[expect(clippy::disallowed_methods, reason = "this is the one place")]
    pub fn bytes<const N: usize>(self) -> Result<[u8; N], getrandom::Error> {
        let mut bytes = [0; N];
        match self.0 {
            None => getrandom::fill(&mut bytes)?,
            Some(rng) => rng.lock().unwrap_or_else(PoisonError::into_inner).fill(&mut bytes),
        }
        Ok(bytes)
    }
}

/// The newest time in the log, from which a cluster continues if all its clocks are certainly wrong.
#[derive(Debug, Clone)]
pub struct LogTime {
    clock: Clock,
    /// The newest time that was seen, and when.
    newest: Arc<Mutex<Option<(u64, Instant)>>>,
}

impl LogTime {
    /// Begins without a time from the cluster.
    pub fn new(clock: Clock) -> Self {
        LogTime { clock, newest: Arc::default() }
    }

    /// Records a time seen in the cluster, in milliseconds since 1970. Older times are ignored.
    pub fn observe(&self, ms: u64) {
        let mut newest = self.newest.lock().unwrap_or_else(PoisonError::into_inner);
        if newest.is_none_or(|(newest, _)| ms > newest) {
            *newest = Some((ms, self.clock.monotonic()));
        }
    }

    /// Returns `unix_ms`, unless that is before [`WRITTEN_MS`].
    pub fn correct(&self, unix_ms: u64) -> u64 {
        self.at(unix_ms, self.clock.monotonic())
    }

    fn at(&self, unix_ms: u64, now: Instant) -> u64 {
        let newest = *self.newest.lock().unwrap_or_else(PoisonError::into_inner);
        match newest {
            Some((newest, observed)) if unix_ms < WRITTEN_MS => {
                let since = u64::try_from(now.saturating_duration_since(observed).as_millis()).unwrap_or(u64::MAX);
                unix_ms.max(newest.saturating_add(since))
            }
            _ => unix_ms,
        }
    }
}

/// Formats milliseconds since 1970, like `2026-01-01 00:01 UTC`.
pub fn day(ms: u64) -> String {
    utc(ms).format("%F %R UTC").to_string()
}

/// Formats the difference between two clocks in a unit that suits its size, like `90 s` or `400 days`.
pub fn rough_duration(ms: u64) -> String {
    let seconds = ms.saturating_add(500) / 1000;
    let units = [(24 * 60 * 60, "days"), (60 * 60, "hours"), (60, "min")];
    let (length, unit) = units.into_iter().find(|(length, _)| seconds >= 3 * length).unwrap_or((1, "s"));
    format!("{} {unit}", (seconds + length / 2) / length)
}

/// Converts milliseconds since 1970. Times after the year 9999 become its last moment, so a year has four digits.
pub fn utc(ms: u64) -> DateTime<Utc> {
    const LAST_MS: u64 = 253_402_300_799_999;
    DateTime::UNIX_EPOCH + Duration::from_millis(ms.min(LAST_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manual_clock_is_shared_by_its_clones() {
        let clock = Clock::manual(7);
        let (copy, start) = (clock, clock.monotonic());
        assert_eq!((copy.monotonic(), copy.unix_ms()), (start, 7));
        clock.advance(Duration::from_secs(2));
        assert_eq!((copy.monotonic(), copy.unix_ms()), (start + Duration::from_secs(2), 2007));
    }

    #[test]
    fn seeded_entropy_is_deterministic() {
        let draw = |entropy: Entropy| (entropy.bytes::<12>().unwrap(), entropy.bytes::<8>().unwrap());
        assert_eq!(draw(Entropy::seeded(0)), draw(Entropy::seeded(0)));
        assert_ne!(draw(Entropy::seeded(0)), draw(Entropy::seeded(1)));
    }

    #[test]
    fn wrong_clock_does_not_move_cluster_time_backwards() {
        let clock = Clock::manual(0);
        let (time, now) = (LogTime::new(clock), clock.monotonic());
        assert_eq!(time.at(5, now), 5, "nothing better is known");
        let stamped = WRITTEN_MS + 1000;
        time.observe(stamped);
        time.observe(stamped - 500);
        let later = now + Duration::from_secs(3600);
        assert!((stamped + 3_599_000..=stamped + 3_601_000).contains(&time.at(5, later)));
        assert_eq!(time.at(WRITTEN_MS, later), WRITTEN_MS, "a clock that may be right is believed");
    }

    #[test]
    fn formats_durations_in_a_fitting_unit() {
        let texts = [89_600, 600_000, 5 * 3_600_000, 400 * 86_400_000 - 1].map(rough_duration);
        assert_eq!(texts, ["90 s", "10 min", "5 hours", "400 days"]);
    }

    #[test]
    fn formats_timestamps_as_dates() {
        assert_eq!(day(0), "1970-01-01 00:00 UTC");
        assert_eq!(day(WRITTEN_MS + 83_000), "2026-01-01 00:01 UTC");
    }
}
