//! The time that the clocks should show: the verified date, advanced by this machine's monotonic clock (docs/adr/0071).

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use chat_state::time::VerifiedDate;
use node_base::env::Clock;
use node_storage::tables::roster::Roster;
use tokio::sync::watch;

/// Computes the expected time. All clones share the moment at which the latest checkpoint was seen.
#[derive(Debug, Clone)]
pub(in crate::raft) struct ExpectedTime {
    clock: Clock,
    roster: watch::Receiver<Roster>,
    last: Arc<Mutex<Option<Reading>>>,
}

/// The expected time at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Expected {
    /// The checkpoint on which the expectation rests.
    pub(super) date: VerifiedDate,
    /// The expected time in milliseconds since 1970. It lacks the time for which this process has not been running.
    pub(super) time_ms: u64,
}

#[derive(Debug, Clone, Copy)]
struct Reading {
    expected: Expected,
    at: Instant,
}

impl Reading {
    fn advanced_to(self, now: Instant) -> Expected {
        let passed_ms = now.saturating_duration_since(self.at).as_millis() as u64;
        Expected { time_ms: self.expected.time_ms.saturating_add(passed_ms), ..self.expected }
    }
}

impl ExpectedTime {
    pub(in crate::raft) fn new(clock: Clock, roster: watch::Receiver<Roster>) -> Self {
        ExpectedTime { clock, roster, last: Arc::default() }
    }

    /// The expected time now; `None` before the cluster's first checkpoint.
    pub(super) fn now(&self) -> Option<Expected> {
        let date = self.roster.borrow().date?;
        let now = self.clock.monotonic();
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let so_far = last.map(|reading| reading.advanced_to(now));
        let time_ms = match so_far {
            Some(expected) if expected.date == date => return Some(expected),
            // A node that has restarted may record a jump with an expected time that excludes its downtime. So this
            // node keeps its own estimate if that is later.
            Some(expected) if date.has_jumped => expected.time_ms.max(date.time_ms),
            Some(_) | None => date.time_ms,
        };
        let expected = Expected { date, time_ms };
        *last = Some(Reading { expected, at: now });
        Some(expected)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn advances_from_each_checkpoint_and_ignores_the_downtime_of_others() {
        let clock = Clock::manual(0);
        let (roster, receiver) = watch::channel(Roster::default());
        let expected = ExpectedTime::new(clock, receiver);
        let after_checkpoint = |time_ms, has_jumped| {
            roster.send_modify(|roster| roster.date = Some(VerifiedDate { time_ms, has_jumped }));
            expected.now().unwrap().time_ms
        };
        assert_eq!(expected.now(), None);
        assert_eq!(after_checkpoint(5000, false), 5000);
        clock.advance(Duration::from_secs(10));
        assert_eq!(expected.now().unwrap().time_ms, 15_000);
        assert_eq!(after_checkpoint(6000, true), 15_000);
        assert_eq!(after_checkpoint(2000, false), 2000, "an administrator may confirm an earlier date");
    }
}
