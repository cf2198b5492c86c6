//! Elections with pre-vote and backoff.
//!
//! A partitioned node hears nothing from the leader. If it started an election after each timeout, it would return with
//! a much higher term and depose a healthy leader.
//!
//! So a node raises its term only after a successful pre-vote (Ongaro's thesis, 9.6). A voter refuses if it has
//! recently heard from a leader, and a leader refuses if a majority has recently answered it. openraft 0.9 has no
//! pre-vote, so its election timer is disabled.
//!
//! A vote is fsynced before it is sent, which can take longer than any fixed timeout. So a node also refuses while it
//! is persisting a vote, and an election that only waits for a disk is not restarted. If elections fail for another
//! reason, the election timeout backs off exponentially.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::task::JoinSet;
use wire::replication::entry::LogId;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::contact::LeaderContact;
use super::leader::Leadership;
use crate::env::Entropy;
use crate::limits::{ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN, LEADER_RETRY_INTERVAL, RAFT_CORE_TIMEOUT};
use crate::quic::peer::Lane;
use crate::raft::adapter::types::{Raft, log_id_out};

/// Time after voting during which a voter neither campaigns nor supports another candidate, because its own may win.
const VOTE_GRACE_PERIOD: Duration = Duration::from_millis(100);

/// Most times that the election timeout doubles after failed elections, to between 3.2 and 4.8 s.
const BACKOFF_DOUBLINGS_MAX: u32 = 3;

/// Maximum delay of a pre-vote due to a slow disk. It is enough for a node with a fast disk to stand first.
const SLOW_DISK_DELAY_MAX: Duration = ELECTION_TIMEOUT_MAX;

/// This node as a voter that may stand for election. Clones share everything.
#[derive(Clone)]
pub(in crate::raft) struct Candidate {
    pub(in crate::raft) raft: Raft,
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) contact: LeaderContact,
    pub(in crate::raft) entropy: Entropy,
}

impl Candidate {
    /// Log id of the last entry in this node's log.
    fn log_end(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow().last_log.as_ref().map(log_id_out)
    }

    /// Whether this node would vote for a candidate whose log ends at `last_log_id`. The leader's silence must have
    /// lasted, unless its process is known to be `dead`.
    pub(in crate::raft) fn would_vote(&self, last_log_id: Option<LogId>, dead: Option<u64>) -> bool {
        let free = match dead {
            Some(dead) => self.leadership.leader().is_none_or(|leader| leader == dead),
            None => {
                !self.leadership.is_followed_within(ELECTION_TIMEOUT_MAX)
                    && !self.contact.leader_within(ELECTION_TIMEOUT_MAX)
            }
        };
        free && !self.has_just_voted() && self.leadership.may_vote(last_log_id) && last_log_id >= self.log_end()
    }

    /// Whether this node is persisting a vote, or has voted a moment ago. That candidate may be about to win.
    pub(in crate::raft) fn has_just_voted(&self) -> bool {
        self.contact.voted_within(VOTE_GRACE_PERIOD + self.leadership.round_trip())
    }

    /// Whether this node has taken no part in electing a successor of `leader` yet. Waits for a vote that is being
    /// decided, because it may be refused.
    pub(in crate::raft) async fn still_follows(&self, leader: u64) -> bool {
        if !self.has_just_voted() {
            return true;
        }
        let is_decided = self.raft.with_raft_state(|_| ()).await.is_ok();
        is_decided && self.leadership.leader() == Some(leader) && !self.has_just_voted()
    }

    /// Whether a majority of the voters would vote for this node; see [`Candidate::would_vote`].
    pub(in crate::raft) async fn would_win(&self, dead: Option<u64>) -> bool {
        let last_log_id = self.log_end();
        if !self.would_vote(last_log_id, dead) {
            return false;
        }
        let voted_at = self.contact.voted_at();
        let mut answers = JoinSet::new();
        for voter in self.leadership.voters() {
            let peer = self.leadership.peers().find(voter).filter(|peer| peer.is_connected());
            let Some(peer) = peer.filter(|_| voter != self.leadership.node()) else { continue };
            answers.spawn(async move {
                let request = PeerRequest::PreVote { last_log_id, dead };
                let timeout = ELECTION_TIMEOUT_MIN + 2 * peer.round_trip();
                let answer = peer.call(Lane::Vote, &request, timeout).await;
                matches!(answer, Ok(PeerReply::PreVote { granted: true })).then_some(voter)
            });
        }
        let mut granted = BTreeSet::from([self.leadership.node()]);
        while !self.leadership.is_majority(&granted) {
            match answers.join_next().await {
                Some(answer) => granted.extend(answer.ok().flatten()),
                None => return false,
            }
        }
        // A candidate that got this node's vote meanwhile may have won, and another election would depose it.
        self.contact.voted_at() == voted_at
    }

    /// Stands for election, unless this node may not vote yet, and returns once its vote is on disk and requested from
    /// the others. Returns false when openraft has ended.
    pub(in crate::raft) async fn elect(&self) -> bool {
        if !self.leadership.may_vote(self.log_end()) {
            return true;
        }
        let _voting = self.contact.voting();
        tracing::info!("standing for election");
        let elected = match self.raft.trigger().elect().await {
            // openraft's core works in order, so this is answered after the vote is fsynced.
            Ok(()) => self.raft.with_raft_state(|_| ()).await,
            Err(error) => Err(error),
        };
        self.contact.record_campaign();
        match elected {
            Ok(()) => true,
            Err(error) => {
                tracing::debug!(%error, "consensus has ended");
                false
            }
        }
    }

    /// Stands for election whenever the leader has been silent for long enough and a majority would vote for this node.
    pub(in crate::raft) async fn run_election_timer(self) {
        let mut leadership = self.leadership.clone();
        let mut election_timeout = random_timeout(self.entropy);
        // Elections that this task has begun since there was a leader.
        let mut attempts = 0;
        loop {
            if leadership.has_leader_role() || !self.contact.has_failed_election() {
                attempts = 0;
            }
            // A node that is only among the new voters stands too: it may have the longest log.
            let voters = leadership.voters();
            let is_alone = voters.len() == 1;
            if !voters.contains(&leadership.node()) || leadership.has_leader_role() {
                leadership.changed().await;
                continue;
            }
            let delay = leadership.fsync_latency().slow().unwrap_or_default().min(SLOW_DISK_DELAY_MAX);
            let timeout = backed_off(election_timeout, attempts) + delay;
            // Read once: the pre-vote itself changes the estimate, and a higher one would pass for a leader's message.
            let round_trip = leadership.round_trip();
            let due = |contact: &LeaderContact| contact.quiet_since(round_trip) + timeout;
            let due_at = due(&self.contact);
            // A single voter has no leader to wait for.
            if !is_alone && leadership.clock().now() < due_at {
                // A new leader ends the backoff.
                let _ = tokio::time::timeout_at(due_at, leadership.changed()).await;
                continue;
            }
            let would_win = self.would_win(None).await;
            if !is_alone && due(&self.contact) > due_at {
                // While the answers were on their way, a leader's message has arrived, or this node has voted.
                continue;
            }
            if would_win {
                (election_timeout, attempts) = (random_timeout(self.entropy), attempts + 1);
                if !self.elect().await {
                    return;
                }
                if is_alone {
                    // Another election before it has counted its own vote would discard that vote.
                    let _ = tokio::time::timeout(RAFT_CORE_TIMEOUT, leadership.elected()).await;
                }
            } else {
                let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, leadership.changed()).await;
            }
        }
    }
}

/// Randomized election timeout. It is drawn for each election, to avoid repeated split votes.
fn random_timeout(entropy: Entropy) -> Duration {
    let span = (ELECTION_TIMEOUT_MAX - ELECTION_TIMEOUT_MIN).as_millis();
    // Without randomness two nodes may stand at the same time, and try again.
    let random = entropy.bytes().unwrap_or_default();
    let part = u64::try_from(span * u128::from(u16::from_be_bytes(random)) / u128::from(u16::MAX)).unwrap_or_default();
    ELECTION_TIMEOUT_MAX + Duration::from_millis(part)
}

/// Election timeout after so many `attempts` in a row. The first retry is not delayed, because a split vote is common.
fn backed_off(timeout: Duration, attempts: u32) -> Duration {
    timeout * (1 << attempts.saturating_sub(1).min(BACKOFF_DOUBLINGS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::VOTE_TIMEOUT;

    #[test]
    fn the_election_timeout_doubles_after_the_second_failure_and_is_bounded() {
        let timeouts = [0, 1, 2, 3, 4, u32::MAX].map(|attempts| backed_off(Duration::from_millis(500), attempts));
        assert_eq!(timeouts.map(|timeout| timeout.as_millis()), [500, 500, 1000, 2000, 4000, 4000]);
        assert!(
            backed_off(2 * ELECTION_TIMEOUT_MAX, u32::MAX) < VOTE_TIMEOUT,
            "a vote counts while its election lasts"
        );
    }
}
