//! Timestamps for the election timer: the last message from a leader, and the last votes.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

use crate::env::Clock;
use crate::limits::LEADER_SILENCE;

/// Times that decide when an election is due. Clones share them.
#[derive(Debug, Clone)]
pub(in crate::raft) struct LeaderContact {
    clock: Clock,
    times: Arc<Mutex<Times>>,
    /// Notified when a leader's message ends a silence.
    revived: Arc<Notify>,
}

#[derive(Debug, Clone, Copy)]
struct Times {
    began: Instant,
    leader: Option<Instant>,
    voted: Option<Instant>,
    stood: Option<Instant>,
    /// Number of live [`Voting`] guards.
    voting: usize,
}

/// Guard that is held while a vote of this node waits for the disk.
pub(in crate::raft) struct Voting<'a>(&'a LeaderContact);

impl Drop for Voting<'_> {
    fn drop(&mut self) {
        self.0.lock().voting -= 1;
    }
}

impl LeaderContact {
    pub(in crate::raft) fn new(clock: Clock) -> Self {
        let times = Times { began: clock.now(), leader: None, voted: None, stood: None, voting: 0 };
        LeaderContact { clock, times: Arc::new(Mutex::new(times)), revived: Arc::default() }
    }

    /// Clock that these times come from.
    pub(in crate::raft) fn clock(&self) -> Clock {
        self.clock
    }

    /// Records a message of a leader.
    pub(in crate::raft) fn leader(&self) {
        let now = self.clock.now();
        let before = self.lock().leader.replace(now);
        if before.is_none_or(|before| now - before >= LEADER_SILENCE) {
            self.revived.notify_one();
        }
    }

    /// Returns once a leader's message has ended a silence of [`LEADER_SILENCE`]. Only one task may wait here.
    pub(in crate::raft) async fn revived(&self) {
        self.revived.notified().await;
    }

    /// Arrival of the last message of a leader.
    pub(in crate::raft) fn leader_at(&self) -> Option<Instant> {
        self.lock().leader
    }

    /// Records that this node is deciding and persisting a vote, for itself or for another.
    pub(in crate::raft) fn voting(&self) -> Voting<'_> {
        self.lock().voting += 1;
        Voting(self)
    }

    /// Records that this node has voted for another.
    pub(in crate::raft) fn voted(&self) {
        self.lock().voted = Some(self.clock.now());
    }

    /// Time of this node's last vote for another.
    pub(in crate::raft) fn voted_at(&self) -> Option<Instant> {
        self.lock().voted
    }

    /// Records that this node stands for election.
    pub(in crate::raft) fn record_campaign(&self) {
        self.lock().stood = Some(self.clock.now());
    }

    /// Start of the present silence. After a vote it is two round trips later, because votes travel there and back
    /// before a candidate can win.
    pub(in crate::raft) fn quiet_since(&self, round_trip: Duration) -> Instant {
        let times = *self.lock();
        let later = |time: Option<Instant>| time.map(|time| time + 2 * round_trip);
        [times.leader, later(times.voted), later(times.stood)].into_iter().flatten().fold(times.began, Instant::max)
    }

    /// Whether a leader has sent a message within the last `time`.
    pub(in crate::raft) fn leader_within(&self, time: Duration) -> bool {
        self.lock().leader.is_some_and(|contact| self.clock.now() - contact < time)
    }

    /// Whether this node is persisting a vote, or has voted for another within the last `time`.
    pub(in crate::raft) fn voted_within(&self, time: Duration) -> bool {
        let times = *self.lock();
        times.voting > 0 || times.voted.is_some_and(|voted| self.clock.now() - voted < time)
    }

    /// Whether this node has stood for election since the last message of a leader.
    pub(in crate::raft) fn has_failed_election(&self) -> bool {
        let times = *self.lock();
        times.stood > times.leader
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Times> {
        self.times.lock().expect("nobody panics while holding this lock")
    }
}
