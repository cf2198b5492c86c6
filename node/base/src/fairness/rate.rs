//! Token buckets for rate limiting: a burst, then a steady rate.

use std::collections::HashMap;
use std::fmt;
use std::hash::Hash;
use std::str::FromStr;
use std::time::{Duration, Instant};

/// A rate limit, made of a burst size and a steady rate. The text `2000,100/s` allows 2000 units at once, and 100 units
/// per second from then on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Number of units in a full token bucket; at least 1.
    pub burst: u32,
    /// Time to refill one unit; zero for no limit.
    pub every: Duration,
}

impl Rate {
    /// No limit, written as `off`.
    pub const UNBOUNDED: Rate = Rate { burst: u32::MAX, every: Duration::ZERO };

    /// Allows `burst` units at once, and `per_second` units a second from then on.
    pub const fn per_second(burst: u32, per_second: u32) -> Rate {
        Rate::over(burst, per_second, 1)
    }

    /// Allows `burst` units at once, and `count` units in `seconds` seconds from then on.
    pub const fn over(burst: u32, count: u32, seconds: u64) -> Rate {
        Rate { burst, every: Duration::from_nanos(seconds * 1_000_000_000 / count as u64) }
    }
}

/// Kinds of action that are rate limited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RateKind {
    /// Sign-ups, counted for each subnet.
    Signups,
    /// New conversations, counted for each account.
    Conversations,
    /// Writes, counted for each account.
    Writes,
    /// Other requests, counted for each account.
    Requests,
}

/// Error: a rate limit is exceeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("rate limit exceeded: {kind:?}")]
pub struct RateLimited {
    /// The kind of action whose limit is exceeded.
    pub kind: RateKind,
    /// Time to wait before a retry.
    pub after: Duration,
}

/// Rate limits that an operator can configure, for requests that use shared resources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rates {
    /// Limit on sign-ups from one subnet.
    pub signups: Rate,
    /// New conversations, counted for each account.
    pub conversations: Rate,
    /// Limit on the writes of one account. A write with a long text counts as several writes.
    pub writes: Rate,
    /// Limit on the other requests of one account that cause work on every node.
    pub requests: Rate,
}

impl Rates {
    /// Turns all rate limits off.
    pub const OFF: Rates = Rates {
        signups: Rate::UNBOUNDED,
        conversations: Rate::UNBOUNDED,
        writes: Rate::UNBOUNDED,
        requests: Rate::UNBOUNDED,
    };
}

/// The time units that may follow the slash in a rate such as `300,10/m`, each with its length in seconds.
const PERIODS: [(&str, u64); 3] = [("s", 1), ("m", 60), ("h", 3600)];

/// Largest count that may precede the slash in a rate such as `300,10/m`.
const PER_SECOND_MAX: u32 = 1_000_000;

/// Error: the text is not a valid rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a burst and a steady rate, like 2000,100/s or 300,10/m, or off")]
pub struct ParseRateError;

impl FromStr for Rate {
    type Err = ParseRateError;

    fn from_str(text: &str) -> Result<Rate, ParseRateError> {
        if text == "off" {
            return Ok(Rate::UNBOUNDED);
        }
        let number = |text: &str| text.parse().ok().filter(|number| *number > 0).ok_or(ParseRateError);
        let (burst, steady) = text.split_once(',').ok_or(ParseRateError)?;
        let (count, unit) = steady.split_once('/').ok_or(ParseRateError)?;
        let burst: u32 = number(burst)?;
        let count: u32 = number(count)?;
        let (_, seconds) = PERIODS.iter().find(|(name, _)| *name == unit).ok_or(ParseRateError)?;
        if count > PER_SECOND_MAX {
            return Err(ParseRateError);
        }
        Ok(Rate::over(burst, count, *seconds))
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.every.is_zero() {
            return f.write_str("off");
        }
        let count = |seconds: u64| {
            let period = u128::from(seconds) * 1_000_000_000;
            let every = self.every.as_nanos();
            u32::try_from((period + every / 2) / every).unwrap_or(u32::MAX).max(1)
        };
        let is_exact = |seconds: u64| Rate::over(self.burst, count(seconds), seconds) == *self;
        let (unit, seconds) = PERIODS.iter().find(|(_, seconds)| is_exact(*seconds)).unwrap_or(&PERIODS[2]);
        write!(f, "{},{}/{unit}", self.burst, count(*seconds))
    }
}

/// One token bucket for each key. A key without an entry has a full bucket, so only recently active keys take memory.
#[derive(Debug)]
pub struct TokenBuckets<K> {
    rate: Rate,
    /// Time at which each bucket is full again.
    full_at: HashMap<K, Instant>,
    /// Number of entries at which the entries of full buckets are next removed.
    prune_at: usize,
}

/// The entries of full buckets are never removed while there are fewer entries than this.
const PRUNE_MIN: usize = 256;

impl<K: Eq + Hash> TokenBuckets<K> {
    /// Creates full buckets for all keys.
    pub fn new(rate: Rate) -> TokenBuckets<K> {
        TokenBuckets { rate, full_at: HashMap::new(), prune_at: PRUNE_MIN }
    }

    /// Takes `units` from the bucket of `key`. A request for more than a burst passes once the bucket is full, and
    /// leaves the bucket in debt for the rest.
    ///
    /// # Errors
    /// Returns the time until the bucket has enough units. Nothing is taken in that case.
    pub fn take(&mut self, key: K, units: u32, now: Instant) -> Result<(), Duration> {
        let slack = self.rate.every * self.rate.burst.saturating_sub(units);
        let missing = self.full_in(&key, now).saturating_sub(slack);
        if !missing.is_zero() {
            return Err(missing);
        }
        self.force_take(key, units, now);
        Ok(())
    }

    /// Checks whether the bucket of `key` has at least one unit, without taking it.
    ///
    /// # Errors
    /// Returns the time until the bucket has one unit.
    pub fn check(&self, key: &K, now: Instant) -> Result<(), Duration> {
        let missing = self.full_in(key, now).saturating_sub(self.rate.every * (self.rate.burst - 1));
        if missing.is_zero() { Ok(()) } else { Err(missing) }
    }

    /// Takes `units` even if the bucket does not have them, for costs that are known only afterwards.
    pub fn force_take(&mut self, key: K, units: u32, now: Instant) {
        if self.rate.every.is_zero() {
            return;
        }
        if self.full_at.len() >= self.prune_at {
            self.full_at.retain(|_, full_at| *full_at > now);
            self.prune_at = PRUNE_MIN.max(2 * self.full_at.len());
        }
        let full_at = now + self.full_in(&key, now) + self.rate.every * units;
        self.full_at.insert(key, full_at);
    }

    /// Puts `units` back into the bucket of `key`, because the action for which they were taken did not happen.
    pub fn refund(&mut self, key: &K, units: u32) {
        if let Some(full_at) = self.full_at.get_mut(key) {
            *full_at = full_at.checked_sub(self.rate.every * units).unwrap_or(*full_at);
        }
    }

    /// Fills the bucket of `key`.
    pub fn refill(&mut self, key: &K) {
        self.full_at.remove(key);
    }

    /// Time until the bucket of `key` is full.
    fn full_in(&self, key: &K, now: Instant) -> Duration {
        self.full_at.get(key).map_or(Duration::ZERO, |full_at| full_at.saturating_duration_since(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Clock;

    #[test]
    fn allows_a_burst_then_a_steady_rate() {
        let mut buckets = TokenBuckets::new(Rate::per_second(3, 10));
        let start = Clock::system().monotonic();
        for _ in 0..3 {
            assert_eq!(buckets.take("ann", 1, start), Ok(()));
        }
        assert_eq!(buckets.take("ann", 1, start), Err(Duration::from_millis(100)));
        assert_eq!(buckets.take("bob", 1, start), Ok(()), "each key has its own bucket");
        let later = start + Duration::from_millis(100);
        assert_eq!(buckets.take("ann", 1, later), Ok(()));
        assert_eq!(buckets.take("ann", 1, later), Err(Duration::from_millis(100)));
        assert_eq!(buckets.take("ann", 3, start + Duration::from_secs(60)), Ok(()), "no more than a burst is saved up");
        assert!(buckets.take("ann", 1, start + Duration::from_secs(60)).is_err());
    }

    #[test]
    fn rates_round_trip_through_text() {
        for text in ["2000,100/s", "1,1/s", "300,10/m", "300,90/m", "5,1/h", "7,1000000/s", "off"] {
            assert_eq!(text.parse::<Rate>().unwrap().to_string(), text);
        }
        assert_eq!("300,60/m".parse::<Rate>().unwrap().to_string(), "300,1/s");
        for wrong in ["", "100", "100/s", "0,1/s", "1,0/s", "1,1", "1,1/d", "1,1000001/s", "-1,1/s", "1,1/s "] {
            assert_eq!(wrong.parse::<Rate>(), Err(ParseRateError), "{wrong}");
        }
    }

    #[test]
    fn force_take_puts_the_bucket_in_debt() {
        let mut buckets = TokenBuckets::new(Rate::per_second(2, 1));
        let start = Clock::system().monotonic();
        buckets.force_take("ann", 4, start);
        assert_eq!(buckets.check(&"ann", start), Err(Duration::from_secs(3)));
        assert_eq!(buckets.check(&"ann", start + Duration::from_secs(3)), Ok(()));
        let mut unbounded = TokenBuckets::new(Rate::UNBOUNDED);
        for _ in 0..1000 {
            assert_eq!(unbounded.take("ann", u32::MAX, start), Ok(()));
        }
        assert!(unbounded.full_at.is_empty());
    }

    #[test]
    fn request_above_the_burst_puts_the_bucket_in_debt() {
        let mut buckets = TokenBuckets::new(Rate::per_second(2, 1));
        let start = Clock::system().monotonic();
        assert_eq!(buckets.take(1, 5, start), Ok(()));
        assert_eq!(buckets.take(1, 1, start), Err(Duration::from_secs(4)));
    }

    #[test]
    fn full_buckets_are_pruned() {
        let mut buckets = TokenBuckets::new(Rate::per_second(1, 1));
        let start = Clock::system().monotonic();
        for key in 0..10_000u64 {
            buckets.take(key, 1, start + Duration::from_secs(key)).unwrap();
        }
        assert!(buckets.full_at.len() <= PRUNE_MIN, "{}", buckets.full_at.len());
    }
}
