//! Latency and outcome of every request of the control clients.

use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use harness::now;
use hdrhistogram::Histogram;

use super::bounds::{LOGIN_MAX, READ_MAX, SEND_MAX};

/// Interval at which each control client sends and reads. A slower request also counts for those that it delayed, which
/// corrects for coordinated omission.
pub const SEND_INTERVAL: Duration = Duration::from_millis(100);

/// Interval between two logins.
pub const LOGIN_INTERVAL: Duration = Duration::from_millis(400);

/// Time without errors or slow requests after which the control clients count as served again.
const RECOVERED_AFTER: Duration = Duration::from_secs(1);

/// Actions of control clients, by source address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Sends a message, from an address without attackers.
    Send,
    /// Reads history, from an address without attackers.
    Read,
    /// Connects and logs in, from an address without attackers.
    LogIn,
    /// Sends a message, from the attacker's address.
    SendBeside,
    /// Reads history, from the attacker's address.
    ReadBeside,
}

impl Action {
    /// All actions, each with its name in the results.
    pub(super) const ALL: [(Self, &str); 5] = [
        (Self::Send, "send"),
        (Self::Read, "read"),
        (Self::LogIn, "login"),
        (Self::SendBeside, "send_beside"),
        (Self::ReadBeside, "read_beside"),
    ];

    /// Maximum p99 latency of the action.
    pub(super) const fn bound(self) -> Duration {
        match self {
            Self::Send | Self::SendBeside => SEND_MAX,
            Self::Read | Self::ReadBeside => READ_MAX,
            Self::LogIn => LOGIN_MAX,
        }
    }

    const fn interval(self) -> Duration {
        match self {
            Self::LogIn => LOGIN_INTERVAL,
            _ => SEND_INTERVAL,
        }
    }
}

/// Outcome of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// The action succeeded.
    Done,
    /// The node refused the request with this error code.
    Refused(String),
    /// The connection failed with this error.
    CutOff(String),
}

struct Seen {
    action: Action,
    began: Instant,
    took: Duration,
    end: End,
}

impl Seen {
    fn is_good(&self) -> bool {
        self.end == End::Done && self.took <= self.action.bound()
    }
}

/// All actions of all control clients, in order of completion.
#[derive(Default)]
pub struct Record(Mutex<Vec<Seen>>);

impl Record {
    /// Records an action that began at `began` and ends now.
    pub fn note(&self, action: Action, began: Instant, end: End) {
        let seen = Seen { action, began, took: began.elapsed(), end };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(seen);
    }

    /// Median and 99th percentile of the successful actions that began within a time; `None` if there were none.
    pub fn times(&self, action: Action, within: &Range<Instant>) -> Option<[Duration; 2]> {
        // The range is from a microsecond to two minutes, with three significant digits.
        let mut histogram = Histogram::<u64>::new_with_bounds(1, 120_000_000, 3).expect("fitting bounds");
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX).clamp(1, 120_000_000);
        for seen in self.0.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            if seen.action == action && seen.end == End::Done && within.contains(&seen.began) {
                histogram.record_correct(micros(seen.took), micros(action.interval())).expect("clamped to the bounds");
            }
        }
        let quantile = |q| Duration::from_micros(histogram.value_at_quantile(q));
        (!histogram.is_empty()).then(|| [0.5, 0.99].map(quantile))
    }

    /// Descriptions of all failures since `from`: first refusals, then failed connections.
    pub fn failures(&self, from: Instant) -> (Vec<String>, Vec<String>) {
        let (mut refused, mut cut) = (Vec::new(), Vec::new());
        for seen in self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().filter(|seen| seen.began >= from) {
            match &seen.end {
                End::Done => {}
                End::Refused(why) => refused.push(format!("{:?}: {why}", seen.action)),
                End::CutOff(why) => cut.push(format!("{:?}: {why}", seen.action)),
            }
        }
        (refused, cut)
    }

    /// Instant since which all actions have succeeded in time, but not before `from`. `None` if that is less than
    /// [`RECOVERED_AFTER`] ago.
    pub fn healthy_since(&self, from: Instant) -> Option<Instant> {
        let seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let late = seen.iter().rev().take_while(|seen| seen.began + seen.took >= from);
        let calm = late.filter(|seen| !seen.is_good()).map(|seen| seen.began + seen.took).max().unwrap_or(from);
        let has_done =
            |(action, _)| seen.iter().any(|seen| seen.action == action && seen.began >= calm && seen.is_good());
        (now() - calm >= RECOVERED_AFTER && Action::ALL.into_iter().all(has_done)).then_some(calm)
    }
}
