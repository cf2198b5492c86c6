//! Tracks the write gap: the longest time between two acknowledged writes of any client.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::{now, wait_until};

/// Number of acknowledged writes, and the longest time without one.
#[derive(Debug, Default)]
pub struct AckTracker(Mutex<AckStats>);

#[derive(Debug, Default)]
struct AckStats {
    total: usize,
    last: Option<Instant>,
    longest_gap: Duration,
}

impl AckTracker {
    fn stats(&self) -> MutexGuard<'_, AckStats> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that a write was acknowledged now.
    pub fn record_ack(&self) {
        self.end_gap();
        self.stats().total += 1;
    }

    /// Records an acknowledgement that does not count towards [`AckTracker::total`].
    pub fn end_gap(&self) {
        let (mut stats, time) = (self.stats(), now());
        if let Some(last) = stats.last.replace(time) {
            stats.longest_gap = stats.longest_gap.max(time - last);
        }
    }

    /// Number of acknowledged writes so far.
    pub fn total(&self) -> usize {
        self.stats().total
    }

    /// Starts a new measurement. Its first gap begins now, whenever the last write was acknowledged.
    pub fn measure(&self) {
        let mut stats = self.stats();
        (stats.last, stats.longest_gap) = (Some(now()), Duration::ZERO);
    }

    /// Returns the longest gap that has ended since the last call or [`AckTracker::measure`].
    pub fn take_longest_gap(&self) -> Duration {
        std::mem::take(&mut self.stats().longest_gap)
    }

    /// Waits for `time`, and until a write is acknowledged after that. Panics if none is in time.
    pub fn run_for(&self, time: Duration) {
        let end = now() + time;
        wait_until("writes to be acknowledged", || self.stats().last > Some(end));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn write_gap_is_recorded_at_the_next_ack() {
        let (acks, gap) = (AckTracker::default(), Duration::from_millis(5));
        acks.measure();
        crate::pass(gap);
        assert_eq!(acks.take_longest_gap(), Duration::ZERO);
        acks.record_ack();
        assert!(acks.take_longest_gap() >= gap);
        assert_eq!((acks.take_longest_gap(), acks.total()), (Duration::ZERO, 1));
    }
}
