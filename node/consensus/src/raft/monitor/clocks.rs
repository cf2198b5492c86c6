//! Cluster time: the median of the voters' clocks (docs/adr/0061).
//!
//! The order of writes never depends on clocks, but timestamps, expiry and certificates do. Each node regularly asks
//! the others for their time, and advances their answers by its own monotonic clock in between.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use chat_state::time::JUMP_MS_MIN;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use node_base::env::{LogTime, WRITTEN_MS};
use node_base::limits::CALL_TIMEOUT;
use node_base::task;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::expected_time::{Expected, ExpectedTime};
use crate::quic::peer::{Lane, Peer};
use crate::raft::election::leader::Leadership;

/// Two clocks count as equal if they differ by at most this much. The operator is warned about a larger difference.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(2);

/// Interval at which the other nodes are asked for their time.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Lower and upper bound of the true time, in milliseconds since 1970, assuming that a majority of the voters' clocks
/// is right. If the number of voters is odd and all have answered, both bounds are the median.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The latest time that a majority of the clocks has reached. The expiry of messages and devices uses this bound,
    /// so that nothing expires early.
    pub earliest_ms: u64,
    /// The earliest time that a majority of the clocks has not passed. Log entries are stamped with this bound, so that
    /// nothing appears older than it is.
    pub latest_ms: u64,
}

impl Bounds {
    /// Computes the bounds from pairs of a clock reading in milliseconds and the id of its node. Returns `None` if
    /// these nodes are not a majority.
    fn of(mut times: Vec<(u64, u64)>, is_majority: impl Fn(&BTreeSet<u64>) -> bool) -> Option<Bounds> {
        let completing_majority = |times: &[(u64, u64)]| {
            let mut nodes = BTreeSet::new();
            times.iter().find(|(_, node)| nodes.insert(*node) && is_majority(&nodes)).map(|(ms, _)| *ms)
        };
        times.sort_unstable();
        let latest_ms = completing_majority(&times)?;
        times.reverse();
        // A time before this program was written is certainly wrong. A majority can show such a time if its boards have
        // no battery-backed clock, and the most advanced clock is then used.
        let latest_ms = if latest_ms < WRITTEN_MS { times[0].0 } else { latest_ms };
        Some(Bounds { earliest_ms: completing_majority(&times)?, latest_ms })
    }
}

/// The latest readings of the other members' clocks. All clones share the readings.
#[derive(Debug, Clone)]
pub struct Clocks {
    leadership: Leadership,
    log_time: LogTime,
    expected_time: ExpectedTime,
    samples: Arc<Mutex<BTreeMap<u64, Sample>>>,
}

/// Readings of another node's wall clock and of this node's wall clock, taken at the same instant.
#[derive(Debug, Clone, Copy)]
struct Sample {
    at: Instant,
    theirs_ms: u64,
    ours_ms: u64,
}

impl Sample {
    /// The sample as it would be at `now`, if neither clock was set meanwhile.
    fn extrapolated(self, now: Instant) -> Sample {
        let passed_ms = (now - self.at).as_millis() as u64;
        Sample { at: now, theirs_ms: self.theirs_ms.saturating_add(passed_ms), ours_ms: self.ours_ms + passed_ms }
    }
}

impl Clocks {
    pub(in crate::raft) fn new(leadership: Leadership, log_time: LogTime, expected_time: ExpectedTime) -> Self {
        Clocks { leadership, log_time, expected_time, samples: Arc::default() }
    }

    /// The best available estimate of the time: [`Bounds::latest_ms`], or this machine's clock if no majority has
    /// answered. The estimate may be wrong, so it must not be used to decide that data has expired and can be deleted.
    pub fn now_ms(&self) -> u64 {
        self.estimate().0.map_or_else(|| self.leadership.clock().unix_ms(), |bounds| bounds.latest_ms)
    }

    /// The cluster time, if a majority has answered since this machine's clock was last set.
    pub fn known(&self) -> Option<Bounds> {
        let (bounds, is_confirmed) = self.estimate();
        bounds.filter(|_| is_confirmed)
    }

    /// Like [`Clocks::known`], but asks the other nodes if necessary.
    pub async fn now(&self) -> Option<Bounds> {
        let mut answers = None;
        loop {
            if let Some(bounds) = self.known() {
                return Some(bounds);
            }
            answers.get_or_insert_with(|| self.ask_all()).next().await?;
        }
    }

    /// Like [`Clocks::known`], but as the clocks show it, even if they have jumped back.
    pub(super) fn readings(&self) -> Option<Bounds> {
        let (bounds, is_confirmed) = self.read_clocks();
        bounds.filter(|_| is_confirmed)
    }

    /// The time that the clocks should show; `None` before the cluster's first checkpoint.
    pub(super) fn expected(&self) -> Option<Expected> {
        self.expected_time.now()
    }

    /// Like [`Clocks::read_clocks`], but the later bound does not follow the clocks into the past. Messages would be
    /// backdated otherwise, and would expire as soon as the clocks are corrected.
    fn estimate(&self) -> (Option<Bounds>, bool) {
        let (bounds, is_confirmed) = self.read_clocks();
        let expected_ms = self.expected().map_or(0, |expected| expected.time_ms);
        let corrected = |bounds: Bounds| {
            let latest_ms = self.log_time.correct(bounds.latest_ms);
            // `correct` replaces an unset clock with the newest time in the log. If the clocks have jumped back and the
            // result is still far off, the expected time is used.
            let has_jumped_back = expected_ms > bounds.latest_ms.saturating_add(JUMP_MS_MIN);
            let is_far_off = has_jumped_back && latest_ms.abs_diff(expected_ms) > JUMP_MS_MIN;
            Bounds { latest_ms: if is_far_off { expected_ms } else { latest_ms }, ..bounds }
        };
        (bounds.map(corrected), is_confirmed)
    }

    /// Returns the bounds of the voters' clocks, and whether a majority has answered since this machine's clock last
    /// jumped.
    ///
    /// Samples from before a jump of the local clock do not count as confirmation. The jump may mean that the machine
    /// was suspended, and then all extrapolated samples are behind.
    fn read_clocks(&self) -> (Option<Bounds>, bool) {
        let clock = self.leadership.clock();
        let node = self.leadership.node();
        let now = clock.monotonic();
        let own_ms = clock.unix_ms();
        let agrees_with_own = |ms| !is_skewed(difference(ms, own_ms));
        let mut times = vec![(own_ms, node)];
        let mut confirmed = BTreeSet::from([node]);
        for (&member, sample) in self.lock().iter() {
            let Sample { theirs_ms, ours_ms, .. } = sample.extrapolated(now);
            // A clock that nearly agrees with the local clock counts as exactly equal. Measurement noise would
            // otherwise move the cluster time back and forth.
            times.push((if agrees_with_own(theirs_ms) { own_ms } else { theirs_ms }, member));
            if agrees_with_own(ours_ms) {
                confirmed.insert(member);
            }
        }
        let bounds = Bounds::of(times, |nodes| self.leadership.is_majority(nodes));
        (bounds, self.leadership.is_majority(&confirmed))
    }

    /// Milliseconds by which a member's clock is ahead of this node's.
    pub fn ahead_ms(&self, member: u64) -> Option<i64> {
        let sample = *self.lock().get(&member)?;
        let clock = self.leadership.clock();
        Some(difference(sample.extrapolated(clock.monotonic()).theirs_ms, clock.unix_ms()))
    }

    /// Asks all linked members for their time, and waits for their answers.
    pub async fn measure(&self) {
        self.ask_all().count().await;
    }

    /// Measures the members' clocks every [`CLOCK_CHECK_INTERVAL`], and whenever the set of links changes.
    pub(in crate::raft) async fn monitor(self) {
        let mut links = self.leadership.peers().links();
        loop {
            let clocks = self.clone();
            task::spawn(async move { clocks.measure().await });
            if let Ok(Err(_)) = tokio::time::timeout(CLOCK_CHECK_INTERVAL, links.changed()).await {
                return;
            }
        }
    }

    fn ask_all(&self) -> FuturesUnordered<impl Future<Output = ()>> {
        self.leadership.peers().linked().into_iter().map(|linked| self.ask(linked.peer)).collect()
    }

    async fn ask(&self, peer: Arc<Peer>) {
        let clock = self.leadership.clock();
        let member = peer.id();
        let sent_before = self.leadership.peers().bytes_sent();
        let asked = clock.monotonic();
        let Ok(PeerReply::Clock { time_ms }) = peer.call(Lane::Control, &PeerRequest::Clock, CALL_TIMEOUT).await else {
            return;
        };
        let at = clock.monotonic();
        let ours_ms = clock.unix_ms();
        let bytes_sent = self.leadership.peers().bytes_sent().saturating_sub(sent_before);
        peer.stats().note_probe(at - asked, bytes_sent, clock.now());
        // The peer read its clock at an unknown moment during the round trip, which can be long if a process stalled.
        // Of the times that its clock can show by now, the one closest to the local clock is assumed.
        let theirs_ms = ours_ms.clamp(time_ms, time_ms.saturating_add((at - asked).as_millis() as u64));
        let before = self.lock().insert(member, Sample { at, theirs_ms, ours_ms });
        let ahead_ms = difference(theirs_ms, ours_ms);
        if is_skewed(ahead_ms) && !before.is_some_and(|before| is_skewed(difference(before.theirs_ms, before.ours_ms)))
        {
            let name = self
                .leadership
                .members()
                .into_iter()
                .find(|(other, _)| other.id == member)
                .map(|(other, _)| other.name);
            tracing::warn!(
                peer = format_args!("{member:016x}"),
                name,
                ahead_ms,
                "clock skew with a peer; synchronize the clocks, for example with NTP"
            );
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Sample>> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether a difference between two clocks, in milliseconds, is large enough to warn the operator.
pub fn is_skewed(ahead_ms: i64) -> bool {
    u128::from(ahead_ms.unsigned_abs()) > CLOCK_SKEW_MAX.as_millis()
}

fn difference(theirs: u64, ours: u64) -> i64 {
    let bounded = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
    bounded(theirs).saturating_sub(bounded(ours))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_enclose_the_time_of_the_majority() {
        let check = |voters: usize, times: &[u64], expected: Option<[u64; 2]>| {
            let times = times.iter().map(|time| WRITTEN_MS + time).zip(1..).collect();
            let bounds = Bounds::of(times, |nodes| nodes.len() > voters / 2);
            assert_eq!(bounds.map(|it| [it.earliest_ms, it.latest_ms].map(|ms| ms - WRITTEN_MS)), expected);
        };
        check(1, &[5], Some([5, 5]));
        check(2, &[9, 5], Some([5, 9]));
        check(3, &[9, 5, 1], Some([5, 5]));
        check(3, &[1, 5], Some([1, 5]));
        check(3, &[5], None);
        check(4, &[5, 5, 9, 5], Some([5, 5]));
        check(5, &[1, 5, 1], Some([1, 5]));
    }

    #[test]
    fn skew_above_two_seconds_is_reported_in_both_directions() {
        for (ahead_ms, skewed) in
            [(0, false), (2000, false), (-2000, false), (2001, true), (-2001, true), (i64::MIN, true)]
        {
            assert_eq!(is_skewed(ahead_ms), skewed, "{ahead_ms}");
        }
        assert_eq!(difference(5, 7), -2);
        assert_eq!(difference(u64::MAX, 0), i64::MAX);
    }
}
