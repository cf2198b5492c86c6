//! What a follower knows of its leader's liveness.

use std::sync::{Arc, Mutex};

use node_base::env::Clock;
use node_base::limits::{ELECTION_TIMEOUT, LEADER_SILENCE};
use tokio::sync::Notify;
use tokio::time::Instant;
use wire::replication::rpc::Vote;

/// The last known status of a leader. Clones share it.
#[derive(Debug, Clone)]
pub(in crate::raft) struct LeaderContact {
    clock: Clock,
    last: Arc<Mutex<Option<(Vote, LeaderStatus)>>>,
    changed: Arc<Notify>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum LeaderStatus {
    /// A message of the leader has arrived.
    Heard(Instant),
    /// The leader has resigned, or its process has died.
    Gone(Instant),
}

impl LeaderContact {
    pub(in crate::raft) fn new(clock: Clock) -> Self {
        LeaderContact { clock, last: Arc::default(), changed: Arc::default() }
    }

    /// Clock that the times come from.
    pub(in crate::raft) fn clock(&self) -> Clock {
        self.clock
    }

    /// Records a message of a leader. For a moment, those of a leader that is gone are taken for late packets.
    pub(in crate::raft) fn heard(&self, leader: Vote) {
        let now = self.clock.now();
        let mut last = self.lock();
        match *last {
            Some((gone, LeaderStatus::Gone(at))) if gone == leader && now - at < ELECTION_TIMEOUT => return,
            Some((_, LeaderStatus::Heard(at))) if now - at < LEADER_SILENCE => {}
            _ => self.changed.notify_one(),
        }
        *last = Some((leader, LeaderStatus::Heard(now)));
    }

    /// Records that a node does not lead any more. Returns whether it was the leader.
    pub(in crate::raft) fn mark_gone(&self, node: u64) -> bool {
        let mut last = self.lock();
        let Some((_, status)) = last.as_mut().filter(|(leader, _)| leader.node == node) else { return false };
        *status = LeaderStatus::Gone(self.clock.now());
        self.changed.notify_one();
        true
    }

    pub(super) fn last(&self) -> Option<LeaderStatus> {
        self.lock().map(|(_, status)| status)
    }

    /// Returns when a leader is gone, or has ended a silence of [`LEADER_SILENCE`]. Only one task may wait here.
    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<(Vote, LeaderStatus)>> {
        self.last.lock().expect("nobody panics while holding this lock")
    }
}
