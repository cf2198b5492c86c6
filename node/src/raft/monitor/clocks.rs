//! Measures clock skew between this node and the others.
//!
//! Ordering never depends on clocks, but users see timestamps and join codes expire. So a node asks a peer for its time
//! when the peer connects, and again when an operator reads the status. An idle cluster sends nothing. A reply is
//! assumed to date from the middle of its round trip.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::env::ClusterTime;
use crate::limits::{CALL_TIMEOUT, LEADER_RETRY_INTERVAL, WRITE_HOLD};
use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;
use crate::task;

/// Difference between the clocks of two servers above which an operator is warned.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(2);

/// Interval between clock skew checks while an operator is watching the status.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Last known differences of the members' clocks. Clones share them.
#[derive(Debug, Clone)]
pub struct Clocks {
    leadership: Leadership,
    time: ClusterTime,
    known: Arc<Mutex<ClockOffsets>>,
}

#[derive(Debug, Default)]
struct ClockOffsets {
    /// Milliseconds by which the clock of each member is ahead of this node's.
    ahead_ms: BTreeMap<u64, i64>,
    looked: Option<Instant>,
}

/// Answer of another node: its clock, and the time that it would stamp on an entry.
#[derive(Debug, Clone, Copy)]
struct Times {
    time_ms: u64,
    stamp_ms: u64,
}

impl Clocks {
    pub(in crate::raft) fn new(leadership: Leadership, time: ClusterTime) -> Self {
        Clocks { leadership, time, known: Arc::default() }
    }

    /// Time that this node would stamp on an entry now, in milliseconds since 1970.
    pub(in crate::raft) fn stamp_ms(&self) -> u64 {
        self.time.now_ms()
    }

    /// Milliseconds by which a member's clock was ahead of this node's when it was last asked.
    pub fn ahead_ms(&self, member: u64) -> Option<i64> {
        self.lock().ahead_ms.get(&member).copied()
    }

    /// Asks all linked members for their time, in the background. Does nothing within [`CLOCK_CHECK_INTERVAL`] of the
    /// last time.
    pub fn look_again(&self) {
        {
            let (mut known, now) = (self.lock(), self.leadership.clock().now());
            if known.looked.is_some_and(|looked| now - looked < CLOCK_CHECK_INTERVAL) {
                return;
            }
            known.looked = Some(now);
        }
        for (member, _) in self.leadership.members() {
            if member.id != self.leadership.node() && self.leadership.reaches(member.id) {
                self.measure(member.id);
            }
        }
    }

    /// Asks one member for its time, in the background.
    pub(in crate::raft) fn measure(&self, member: u64) {
        let clocks = self.clone();
        task::spawn(async move {
            let Some(answer) = clocks.ask(member).await else { return };
            let ahead_ms = difference(answer.time_ms, clocks.leadership.clock().unix_ms());
            let before = clocks.lock().ahead_ms.insert(member, ahead_ms);
            if is_skewed(ahead_ms) && !before.is_some_and(is_skewed) {
                let members = clocks.leadership.members();
                let name = members.into_iter().find(|(other, _)| other.id == member).map(|(other, _)| other.name);
                tracing::warn!(
                    peer = format_args!("{member:016x}"),
                    name,
                    ahead_ms,
                    "the clocks of this server and of a peer differ; set them right, for example with NTP"
                );
            }
        });
    }

    /// Time that the leader would stamp on an entry now, in milliseconds since 1970.
    ///
    /// Waits for a leader as long as a write does; `None` if none answers.
    pub async fn leader_ms(&self) -> Option<u64> {
        let mut leadership = self.leadership.clone();
        let asked = async {
            loop {
                match leadership.leader() {
                    Some(leader) if leader == leadership.node() => return self.stamp_ms(),
                    Some(leader) => {
                        if let Some(answer) = self.ask(leader).await {
                            return answer.stamp_ms;
                        }
                    }
                    None => {}
                }
                let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, leadership.changed()).await;
            }
        };
        tokio::time::timeout(WRITE_HOLD, asked).await.ok()
    }

    /// Asks a member for its time, and adds half the round trip.
    async fn ask(&self, member: u64) -> Option<Times> {
        let peer = self.leadership.peers().find(member)?;
        let clock = self.leadership.clock();
        let asked = clock.now();
        match peer.call(Lane::Control, &PeerRequest::Clock, CALL_TIMEOUT).await {
            Ok(PeerReply::Clock { time_ms, stamp_ms }) => {
                let half = u64::try_from((clock.now() - asked).as_millis() / 2).unwrap_or_default();
                Some(Times { time_ms: time_ms.saturating_add(half), stamp_ms: stamp_ms.saturating_add(half) })
            }
            _ => None,
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, ClockOffsets> {
        self.known.lock().expect("nobody panics while holding this lock")
    }
}

/// Whether a difference is so large that an operator has to know it.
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
