//! Refusal counts by key, so that a periodic log line can name the top offenders.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Instant;

use crate::limits::REFUSALS_LOG_INTERVAL;

/// Maximum number of keys whose refusals are counted separately between two log lines. Further keys count only towards
/// the total.
const NOTED_MAX: usize = 256;
/// Maximum number of keys that one log line names.
const NAMED_MAX: usize = 5;

/// Counts the requests that were refused since the last log line, in total and for each key, such as a subnet.
#[derive(Debug)]
pub struct RefusalCounts<K> {
    count: u64,
    by: BTreeMap<K, u64>,
}

impl<K> Default for RefusalCounts<K> {
    fn default() -> RefusalCounts<K> {
        RefusalCounts { count: 0, by: BTreeMap::new() }
    }
}

impl<K: Ord> RefusalCounts<K> {
    /// Number of all refusals since the last log line.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Counts one refusal of `key`.
    pub fn note(&mut self, key: K) {
        self.count += 1;
        if self.by.len() < NOTED_MAX || self.by.contains_key(&key) {
            *self.by.entry(key).or_default() += 1;
        }
    }

    /// Returns the keys with the most refusals, at most [`NAMED_MAX`], and resets all counts.
    pub fn take(&mut self) -> Vec<K> {
        self.count = 0;
        let mut by: Vec<(K, u64)> = std::mem::take(&mut self.by).into_iter().collect();
        by.sort_by_key(|(_, count)| Reverse(*count));
        by.into_iter().take(NAMED_MAX).map(|(key, _)| key).collect()
    }
}

/// Limits a log line about refusals to one per [`REFUSALS_LOG_INTERVAL`].
#[derive(Debug, Default)]
pub struct ReportTimer {
    reported: Option<Instant>,
}

impl ReportTimer {
    /// Returns whether a line about `count` refusals is due, and restarts the interval if so.
    pub fn poll(&mut self, count: u64, now: Instant) -> bool {
        let is_due = count > 0 && self.reported.is_none_or(|at| now >= at + REFUSALS_LOG_INTERVAL);
        if is_due {
            self.reported = Some(now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Clock;

    #[test]
    fn refusals_are_reported_at_most_once_per_interval() {
        let (mut timer, now) = (ReportTimer::default(), Clock::system().monotonic());
        assert!(!timer.poll(0, now));
        assert!(timer.poll(1, now));
        assert!(!timer.poll(1, now + REFUSALS_LOG_INTERVAL / 2));
        assert!(timer.poll(1, now + REFUSALS_LOG_INTERVAL));
    }

    #[test]
    fn reports_top_offenders_and_the_total_count() {
        let mut refused = RefusalCounts::default();
        (0..1000).for_each(|key| refused.note(key));
        refused.note(7);
        assert_eq!(refused.count(), 1001);
        assert_eq!(refused.take(), [7, 0, 1, 2, 3]);
        assert_eq!((refused.count(), refused.take()), (0, vec![]));
    }
}
