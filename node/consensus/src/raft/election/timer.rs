//! The election timer, and the conditions under which this node supports an election.
//!
//! openraft runs the pre-vote and the election. Its own timer is off, because that is tied to its leader lease, which
//! has to outlast the slowest link ([`node_base::limits::QUORUM_LEASE`]). Here an election begins after
//! [`ELECTION_TIMEOUT`], or at once if the leader is known to be gone.
//!
//! Timers are staggered by node id, not randomized. Of the candidates of one term the greatest id wins, so votes do not
//! split, and the one that campaigns first is not overtaken.
//!
//! A vote is fsynced before it is sent, which can take longer than any fixed timeout. So a node neither campaigns nor
//! grants a pre-vote while it is persisting a vote. If elections fail for another reason, the timeout backs off
//! exponentially.

use std::time::Duration;

use node_base::limits::{ELECTION_TIMEOUT, LEADER_RETRY_INTERVAL};
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;
use openraft::raft::TransferLeaderRequest;
use tokio::time::Instant;
use wire::replication::entry::LogId;

use super::contact::{LeaderContact, LeaderStatus};
use super::leader::Leadership;
use crate::raft::adapter::Raft;
use crate::raft::adapter::log_storage::RaftLog;
use crate::raft::adapter::types::{TypeConfig, log_id_out, vote_in};

/// Time after voting during which a voter supports no other candidate, because its own may win.
const VOTE_GRACE_PERIOD: Duration = Duration::from_millis(100);

/// Delay of a node's timer for each voter with a greater id. On a LAN a pre-vote takes less.
const STAGGER: Duration = Duration::from_millis(2);

/// Most times that the election timeout doubles after failed elections, to 3.2 s.
const BACKOFF_DOUBLINGS_MAX: u64 = 3;

/// This node as a voter that may campaign. Clones share everything.
#[derive(Clone)]
pub(in crate::raft) struct Candidate {
    pub(in crate::raft) raft: Raft,
    pub(in crate::raft) log: RaftLog,
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) contact: LeaderContact,
}

impl Candidate {
    /// Log id of the last entry in this node's log.
    pub(super) fn log_end(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow_watched().last_log.as_ref().map(log_id_out)
    }

    /// Whether this node leads, or has heard from a leader within the election timeout.
    pub(in crate::raft) fn has_leader(&self) -> bool {
        let now = self.leadership.clock().now();
        matches!(self.contact.last(), Some(LeaderStatus::Heard(at)) if now - at < ELECTION_TIMEOUT)
            || self.leadership.leader() == Some(self.leadership.node())
    }

    /// Whether this node grants a pre-vote to a candidate whose log ends at `last_log_id`, which may be itself.
    pub(in crate::raft) fn would_vote(&self, last_log_id: Option<LogId>) -> bool {
        let now = self.leadership.clock().now();
        let grace = VOTE_GRACE_PERIOD + self.leadership.round_trip();
        let has_just_voted = self.log.voted_at().is_some_and(|at| now - at < grace);
        !self.has_leader() && !has_just_voted && self.leadership.may_vote(last_log_id) && last_log_id >= self.log_end()
    }

    /// Begins a pre-vote whenever the leader has been silent for long enough. Returns when openraft has ended.
    pub(in crate::raft) async fn run_election_timer(self) {
        let mut leadership = self.leadership.clone();
        let began = leadership.clock().now();
        let mut led_term = leadership.term();
        loop {
            let term = leadership.term();
            if leadership.leader().is_some() {
                led_term = term;
            }
            // A node that is only among the new voters campaigns too: it may have the longest log.
            if !leadership.voters().contains(&leadership.node()) || leadership.has_leader_role() {
                leadership.changed().await;
                continue;
            }
            let now = leadership.clock().now();
            let mut next = self.due(began, term.saturating_sub(led_term));
            if next <= now {
                if self.would_vote(self.log_end()) && self.pre_vote().await.is_err() {
                    return;
                }
                // The first attempts follow closely, because the other voters may notice a failure a moment later.
                next = now + ((now - next) / 4).clamp(STAGGER, LEADER_RETRY_INTERVAL) + 2 * leadership.round_trip();
            }
            let _ = tokio::time::timeout_at(next, leadership.changed()).await;
        }
    }

    /// Time for the next pre-vote, after so many `elections` without a winner.
    fn due(&self, began: Instant, elections: u64) -> Instant {
        let me = self.leadership.node();
        let voters = self.leadership.voters();
        if voters == [me] {
            return began;
        }
        let after_silence = match self.contact.last() {
            Some(LeaderStatus::Gone(at)) => at,
            Some(LeaderStatus::Heard(at)) => at + ELECTION_TIMEOUT,
            None => began + ELECTION_TIMEOUT,
        };
        // Votes travel there and back before a candidate can win.
        let election = 2 * self.leadership.round_trip() + backed_off(elections);
        let after_vote = self.log.voted_at().filter(|_| elections > 0).map_or(began, |at| at + election);
        // A node with a fast disk is the better leader.
        let slow_disk = self.leadership.fsync_latency().slow().unwrap_or_default().min(ELECTION_TIMEOUT);
        let stagger: Duration = voters.iter().filter(|&&voter| voter > me).map(|_| STAGGER).sum();
        after_silence.max(after_vote) + slow_disk + stagger
    }

    async fn pre_vote(&self) -> Result<(), Fatal<TypeConfig>> {
        if let Some(vote) = self.log.vote().filter(|vote| vote.committed) {
            // openraft begins no pre-vote during its lease. A transfer ends that, also one to nobody: no node has id 0.
            let _ = self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote_in(vote), 0, None)).await?;
        }
        self.raft.trigger().elect(true).await?;
        // Requests must not pile up while openraft's core waits for the disk.
        self.raft.with_raft_state(|_| ()).await
    }
}

/// Election timeout after so many `elections` in a row.
fn backed_off(elections: u64) -> Duration {
    ELECTION_TIMEOUT * (1 << elections.saturating_sub(1).min(BACKOFF_DOUBLINGS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn election_timeout_doubles_after_the_second_failure_and_is_bounded() {
        let timeouts = [0, 1, 2, 3, 4, u64::MAX].map(|elections| backed_off(elections).as_millis());
        assert_eq!(timeouts, [400, 400, 800, 1600, 3200, 3200]);
    }
}
