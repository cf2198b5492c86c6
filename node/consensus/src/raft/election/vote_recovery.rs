//! Vote recovery for a node that was started from a copy of its data directory.
//!
//! Such a node may have forgotten an election. It could then follow the deposed leader, or win the same term again and
//! give other entries the same log ids. The peer handshake does not show this if the election left no entry in the log
//! of another voter.
//!
//! But another voter took part in that election, and still holds its vote or a later one. So the node asks every voter
//! and adopts the latest vote, like a replica in the recovery protocol of Viewstamped Replication (Liskov and Cowling,
//! section 4.3). The rollback guard decides what the node may do until then.

use node_base::limits::{CALL_TIMEOUT, LEADER_RETRY_INTERVAL};
use node_base::trace_hooks::{self, EdgeCase};
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::timer::Candidate;
use crate::quic::peer::Lane;
use crate::raft::incoming;

/// Collects the votes of the other voters and adopts the latest. Returns at once unless the data directory is a copy.
pub(in crate::raft) async fn recover(candidate: Candidate) {
    let Candidate { raft, log, leadership, .. } = &candidate;
    let guard = leadership.rollback_guard();
    while guard.is_recovering() {
        for voter in leadership.voters().into_iter().filter(|&voter| guard.needs_vote_of(voter)) {
            let Some(peer) = leadership.peers().find(voter).filter(|peer| peer.is_connected()) else { continue };
            match peer.call(Lane::Control, &PeerRequest::CurrentVote, CALL_TIMEOUT).await {
                Ok(PeerReply::CurrentVote(vote)) => guard.record_vote(voter, vote),
                other => tracing::debug!(error = ?other.err(), "a voter has not reported its vote"),
            }
        }
        if let Some(vote) = guard.missing_vote() {
            if vote.node == leadership.node() {
                trace_hooks::reached(EdgeCase::OwnElectionForgotten);
            }
            incoming::vote(raft, log, vote, candidate.log_end()).await;
        }
        leadership.changed_within(LEADER_RETRY_INTERVAL).await;
    }
}
