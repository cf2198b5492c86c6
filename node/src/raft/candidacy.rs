//! Elections: a node stands only after a majority has answered that it would vote for it.
//!
//! A node that is cut off receives nothing from the leader. If it stood for election after each timeout, its term would
//! have risen far when it is back. Its first message would then depose a leader that everybody else follows.
//!
//! So a node raises its term only after a pre-vote (Ongaro's thesis, 9.6). A voter refuses if a leader's message has
//! reached it a moment ago. A leader refuses if a majority has answered it a moment ago. openraft 0.9 has no pre-vote,
//! and its own election timer is switched off.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::task::JoinSet;
use wire::replication::entry::LogId;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::contact::LeaderContact;
use super::leader::Leadership;
use super::types::{Raft, log_id_out};
use crate::env::Entropy;
use crate::limits::{CORE_PATIENCE, ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN, RETRY_PAUSE, VOTE_PATIENCE};
use crate::quic::peer::Lane;

/// This node as a voter that may stand for election. Clones share everything.
#[derive(Clone)]
pub(super) struct Candidate {
    pub(super) raft: Raft,
    pub(super) leadership: Leadership,
    pub(super) contact: LeaderContact,
    pub(super) entropy: Entropy,
}

impl Candidate {
    /// Log id of the last entry in this node's log.
    fn log_end(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow().last_log.as_ref().map(log_id_out)
    }

    /// Whether this node would vote for a candidate whose log ends at `last_log_id`. The leader's silence must have
    /// lasted, unless its process is known to be `dead`.
    pub(super) fn would_vote(&self, last_log_id: Option<LogId>, dead: Option<u64>) -> bool {
        let free = match dead {
            Some(dead) => self.leadership.leader().is_none_or(|leader| leader == dead) && !self.has_just_voted(),
            None => {
                !self.leadership.is_followed_within(ELECTION_TIMEOUT_MAX)
                    && !self.contact.leader_within(ELECTION_TIMEOUT_MAX)
            }
        };
        free && self.leadership.may_vote(last_log_id) && last_log_id >= self.log_end()
    }

    /// Whether this node has voted a moment ago for a candidate that may be about to win.
    pub(super) fn has_just_voted(&self) -> bool {
        self.contact.voted_within(VOTE_PATIENCE + self.leadership.round_trip())
    }

    /// Whether a majority of the voters would vote for this node; see [`Candidate::would_vote`].
    pub(super) async fn would_win(&self, dead: Option<u64>) -> bool {
        let last_log_id = self.log_end();
        if !self.would_vote(last_log_id, dead) {
            return false;
        }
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
        true
    }

    /// Stands for election, unless this node may not vote yet. Returns false when openraft has ended.
    pub(super) async fn elect(&self) -> bool {
        if !self.leadership.may_vote(self.log_end()) {
            return true;
        }
        self.contact.standing();
        tracing::info!("standing for election");
        match self.raft.trigger().elect().await {
            Ok(()) => true,
            Err(error) => {
                tracing::debug!(%error, "consensus has ended");
                false
            }
        }
    }

    /// Stands for election whenever the leader has been silent for long enough and a majority would vote for this node.
    pub(super) async fn stand_when_due(self) {
        let mut leadership = self.leadership.clone();
        let mut patience = patience(self.entropy);
        loop {
            // A node that is only among the new voters stands too: it may have the longest log.
            let voters = leadership.voters();
            let is_alone = voters.len() == 1;
            if !voters.contains(&leadership.node()) || leadership.holds_office() {
                leadership.changed().await;
                continue;
            }
            let due = |contact: &LeaderContact| contact.quiet_since(leadership.round_trip()) + patience;
            let due_at = due(&self.contact);
            // A single voter has no leader to wait for.
            if !is_alone && leadership.clock().now() < due_at {
                tokio::time::sleep_until(due_at).await;
                continue;
            }
            let would_win = self.would_win(None).await;
            if !is_alone && due(&self.contact) > due_at {
                // While the answers were on their way, a leader's message has arrived, or this node has voted.
                continue;
            }
            if would_win {
                patience = self::patience(self.entropy);
                if !self.elect().await {
                    return;
                }
                if is_alone {
                    // It wins once its vote is on disk. Another election before that would discard the vote.
                    let _ = tokio::time::timeout(CORE_PATIENCE, leadership.elected()).await;
                }
            } else {
                let _ = tokio::time::timeout(RETRY_PAUSE, leadership.changed()).await;
            }
        }
    }
}

/// Silence after which an election is due. Drawn anew for each election, so that two nodes do not keep standing at the
/// same time.
fn patience(entropy: Entropy) -> Duration {
    let span = (ELECTION_TIMEOUT_MAX - ELECTION_TIMEOUT_MIN).as_millis();
    // Without randomness two nodes may stand at the same time, and try again.
    let random = entropy.bytes().unwrap_or_default();
    let part = u64::try_from(span * u128::from(u16::from_be_bytes(random)) / u128::from(u16::MAX)).unwrap_or_default();
    ELECTION_TIMEOUT_MAX + Duration::from_millis(part)
}
