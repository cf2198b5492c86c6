//! Token buckets, which allow a burst at once and then a steady rate.

use std::collections::HashMap;
use std::fmt;
use std::hash::Hash;
use std::str::FromStr;
use std::time::{Duration, Instant};

/// A burst and a steady rate. As text, `2000,100/s` means two thousand at once, and a hundred a second from then on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Units in a full bucket, at least one.
    pub burst: u32,
    /// Time in which one unit comes back, zero for no limit.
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

/// Actions that have a rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rated {
    /// New accounts of one network.
    Signups,
    /// New conversations of one account.
    Conversations,
    /// Writes of one account.
    Writes,
    /// Other requests of one account.
    Requests,
}

/// Refusal because a bucket is empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the bucket for {rated:?} is empty")]
pub struct UsedUp {
    /// Action whose bucket is empty.
    pub rated: Rated,
    /// Time after which a new attempt makes sense.
    pub after: Duration,
}

/// Rates that an operator may set, for requests that cost other people something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rates {
    /// New accounts from one network.
    pub signups: Rate,
    /// New conversations of one account.
    pub conversations: Rate,
    /// Writes of one account. A long text counts as several.
    pub writes: Rate,
    /// Other requests of one account that every node carries out.
    pub requests: Rate,
}

impl Rates {
    /// No limits at all.
    pub const OFF: Rates = Rates {
        signups: Rate::UNBOUNDED,
        conversations: Rate::UNBOUNDED,
        writes: Rate::UNBOUNDED,
        requests: Rate::UNBOUNDED,
    };
}

/// Units of time in a written rate, with their seconds.
const PERIODS: [(&str, u64); 3] = [("s", 1), ("m", 60), ("h", 3600)];

/// Largest number of units in one period of a written rate.
const PER_SECOND_MAX: u32 = 1_000_000;

/// Error for a text that is no rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write how many at once and how many from then on, like 2000,100/s or 300,10/m, or off")]
pub struct NoRate;

impl FromStr for Rate {
    type Err = NoRate;

    fn from_str(text: &str) -> Result<Rate, NoRate> {
        if text == "off" {
            return Ok(Rate::UNBOUNDED);
        }
        let number = |text: &str| text.parse().ok().filter(|number| *number > 0).ok_or(NoRate);
        let (burst, steady) = text.split_once(',').ok_or(NoRate)?;
        let (count, unit) = steady.split_once('/').ok_or(NoRate)?;
        let (burst, count): (u32, u32) = (number(burst)?, number(count)?);
        let (_, seconds) = PERIODS.iter().find(|(name, _)| *name == unit).ok_or(NoRate)?;
        if count > PER_SECOND_MAX {
            return Err(NoRate);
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
            let (period, every) = (u128::from(seconds) * 1_000_000_000, self.every.as_nanos());
            u32::try_from((period + every / 2) / every).unwrap_or(u32::MAX).max(1)
        };
        let is_exact = |seconds: u64| Rate::over(self.burst, count(seconds), seconds) == *self;
        let (unit, seconds) = PERIODS.iter().find(|(_, seconds)| is_exact(*seconds)).unwrap_or(&PERIODS[2]);
        write!(f, "{},{}/{unit}", self.burst, count(*seconds))
    }
}

/// One bucket per key. A full bucket is the same as none, so the table only holds keys that were active lately.
#[derive(Debug)]
pub struct Buckets<K> {
    rate: Rate,
    /// Time at which each bucket is full again.
    full_at: HashMap<K, Instant>,
    /// Size of the table at which full buckets are dropped.
    sweep_at: usize,
}

/// Size of the table below which full buckets are never dropped.
const SWEEP_MIN: usize = 256;

impl<K: Eq + Hash> Buckets<K> {
    /// Creates full buckets for all keys.
    pub fn new(rate: Rate) -> Buckets<K> {
        Buckets { rate, full_at: HashMap::new(), sweep_at: SWEEP_MIN }
    }

    /// Takes `units` out of the bucket of `key`. A request for more than a burst passes once the bucket is full, and
    /// then owes the rest.
    ///
    /// # Errors
    /// The time until the bucket has enough units. Nothing is taken then.
    pub fn take(&mut self, key: K, units: u32, now: Instant) -> Result<(), Duration> {
        let room = self.rate.every * self.rate.burst.saturating_sub(units);
        let missing = self.full_in(&key, now).saturating_sub(room);
        if !missing.is_zero() {
            return Err(missing);
        }
        self.owe(key, units, now);
        Ok(())
    }

    /// Checks whether one unit could be taken.
    ///
    /// # Errors
    /// The time until the bucket has one.
    pub fn look(&self, key: &K, now: Instant) -> Result<(), Duration> {
        let missing = self.full_in(key, now).saturating_sub(self.rate.every * (self.rate.burst - 1));
        if missing.is_zero() { Ok(()) } else { Err(missing) }
    }

    /// Takes `units` even if the bucket does not have them, for costs that are known only afterwards.
    pub fn owe(&mut self, key: K, units: u32, now: Instant) {
        if self.rate.every.is_zero() {
            return;
        }
        if self.full_at.len() >= self.sweep_at {
            self.full_at.retain(|_, full_at| *full_at > now);
            self.sweep_at = SWEEP_MIN.max(2 * self.full_at.len());
        }
        let full_at = now + self.full_in(&key, now) + self.rate.every * units;
        self.full_at.insert(key, full_at);
    }

    /// Returns `units` that were taken for something that did not happen.
    pub fn refund(&mut self, key: &K, units: u32) {
        if let Some(full_at) = self.full_at.get_mut(key) {
            *full_at = full_at.checked_sub(self.rate.every * units).unwrap_or(*full_at);
        }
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
    fn a_burst_then_a_steady_rate() {
        let mut buckets = Buckets::new(Rate::per_second(3, 10));
        let start = Clock::system().monotonic();
        for _ in 0..3 {
            assert_eq!(buckets.take("ann", 1, start), Ok(()));
        }
        assert_eq!(buckets.take("ann", 1, start), Err(Duration::from_millis(100)));
        assert_eq!(buckets.take("bob", 1, start), Ok(()), "everybody has a bucket of their own");
        let later = start + Duration::from_millis(100);
        assert_eq!(buckets.take("ann", 1, later), Ok(()));
        assert_eq!(buckets.take("ann", 1, later), Err(Duration::from_millis(100)));
        assert_eq!(buckets.take("ann", 3, start + Duration::from_secs(60)), Ok(()), "no more than a burst is saved up");
        assert!(buckets.take("ann", 1, start + Duration::from_secs(60)).is_err());
    }

    #[test]
    fn rates_are_read_as_they_are_written() {
        for text in ["2000,100/s", "1,1/s", "300,10/m", "300,90/m", "5,1/h", "7,1000000/s", "off"] {
            assert_eq!(text.parse::<Rate>().unwrap().to_string(), text);
        }
        assert_eq!("300,60/m".parse::<Rate>().unwrap().to_string(), "300,1/s");
        for wrong in ["", "100", "100/s", "0,1/s", "1,0/s", "1,1", "1,1/d", "1,1000001/s", "-1,1/s", "1,1/s "] {
            assert_eq!(wrong.parse::<Rate>(), Err(NoRate), "{wrong}");
        }
    }

    #[test]
    fn what_is_done_already_is_owed() {
        let mut buckets = Buckets::new(Rate::per_second(2, 1));
        let start = Clock::system().monotonic();
        buckets.owe("ann", 4, start);
        assert_eq!(buckets.look(&"ann", start), Err(Duration::from_secs(3)));
        assert_eq!(buckets.look(&"ann", start + Duration::from_secs(3)), Ok(()));
        let mut unbounded = Buckets::new(Rate::UNBOUNDED);
        for _ in 0..1000 {
            assert_eq!(unbounded.take("ann", u32::MAX, start), Ok(()));
        }
        assert!(unbounded.full_at.is_empty());
    }

    #[test]
    fn more_than_a_burst_is_owed() {
        let mut buckets = Buckets::new(Rate::per_second(2, 1));
        let start = Clock::system().monotonic();
        assert_eq!(buckets.take(1, 5, start), Ok(()));
        assert_eq!(buckets.take(1, 1, start), Err(Duration::from_secs(4)));
    }

    #[test]
    fn buckets_that_are_full_are_forgotten() {
        let mut buckets = Buckets::new(Rate::per_second(1, 1));
        let start = Clock::system().monotonic();
        for key in 0..10_000u64 {
            buckets.take(key, 1, start + Duration::from_secs(key)).unwrap();
        }
        assert!(buckets.full_at.len() <= SWEEP_MIN, "{}", buckets.full_at.len());
    }
}
