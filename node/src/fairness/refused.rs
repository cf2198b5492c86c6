//! Counts of refusals by key, from which a log line names the most frequent ones.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Instant;

use crate::limits::REFUSALS_REPORT_PAUSE;

/// Keys whose refusals are counted separately between two log lines.
const NOTED_MAX: usize = 256;
/// Keys that one log line names at most.
const NAMED_MAX: usize = 5;

/// Refusals since the last log line.
#[derive(Debug)]
pub struct Refused<K> {
    count: u64,
    by: BTreeMap<K, u64>,
}

impl<K> Default for Refused<K> {
    fn default() -> Refused<K> {
        Refused { count: 0, by: BTreeMap::new() }
    }
}

impl<K: Ord> Refused<K> {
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

/// Limits a log line about refusals to one per [`REFUSALS_REPORT_PAUSE`].
#[derive(Debug, Default)]
pub struct ReportTimer {
    reported: Option<Instant>,
}

impl ReportTimer {
    /// Returns whether a line about `count` refusals is due, and restarts the interval if so.
    pub fn poll(&mut self, count: u64, now: Instant) -> bool {
        let is_due = count > 0 && self.reported.is_none_or(|at| now >= at + REFUSALS_REPORT_PAUSE);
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
    fn only_a_report_restarts_the_interval() {
        let (mut timer, now) = (ReportTimer::default(), Clock::system().monotonic());
        assert!(!timer.poll(0, now));
        assert!(timer.poll(1, now));
        assert!(!timer.poll(1, now + REFUSALS_REPORT_PAUSE / 2));
        assert!(timer.poll(1, now + REFUSALS_REPORT_PAUSE));
    }

    #[test]
    fn the_most_refused_are_named_and_the_others_counted() {
        let mut refused = Refused::default();
        (0..1000).for_each(|key| refused.note(key));
        refused.note(7);
        assert_eq!(refused.count(), 1001);
        assert_eq!(refused.take(), [7, 0, 1, 2, 3]);
        assert_eq!((refused.count(), refused.take()), (0, vec![]));
    }
}
