//! Waiting for openraft, cancelled by a timeout or by the end of the leadership term.
//!
//! openraft answers a write when it applies or truncates the entry at that index. If a snapshot replaces the entry it
//! does neither, and the answer never comes. This happens to a leader that was partitioned, deposed and caught up by
//! snapshot.
//!
//! So a task waits only while this node leads under the vote in which it asked. The request may still be carried out:
//! its outcome is unknown, not failed.
//!
//! openraft leaks a small sender for each answer that never came, at most one per waiting task and lost leadership.

use std::future::Future;
use std::time::Duration;

use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;

use crate::raft::adapter::types::{Peer, Raft, Vote};

/// Reasons why there is no answer of openraft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(in crate::raft) enum Unanswered {
    /// This node did not lead, and nothing was asked.
    #[error("this server does not lead")]
    NotLeading,
    /// This node lost its leadership before the answer came.
    #[error("this server does not lead any more")]
    Deposed,
    /// The caller's timeout expired.
    #[error("no majority has confirmed it in time")]
    TooLate,
}

/// Waits for an answer that openraft gives to a leader, for at most `timeout`. `ask` is polled only if this node leads.
///
/// # Errors
/// See [`Unanswered`].
pub(in crate::raft) async fn while_leader<T>(
    raft: &Raft,
    timeout: Duration,
    ask: impl Future<Output = T>,
) -> Result<T, Unanswered> {
    let mut metrics = raft.server_metrics();
    let Some(vote) = leader_vote(&metrics.borrow_and_update()) else { return Err(Unanswered::NotLeading) };
    tokio::select! {
        biased;
        answer = ask => Ok(answer),
        // An error means that openraft has ended.
        _ = metrics.wait_for(|metrics| leader_vote(metrics) != Some(vote)) => Err(Unanswered::Deposed),
        () = tokio::time::sleep(timeout) => Err(Unanswered::TooLate),
    }
}

/// Vote under which this node leads. Every election makes a new one.
fn leader_vote(metrics: &RaftServerMetrics<u64, Peer>) -> Option<Vote> {
    (metrics.state == ServerState::Leader).then_some(metrics.vote)
}
