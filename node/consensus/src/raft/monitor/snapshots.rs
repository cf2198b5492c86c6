//! Replaces a leader that cannot create a snapshot, for which it needs space for a copy of its database.

use std::sync::Arc;
use std::time::Duration;

use crate::raft::adapter::Raft;
use crate::raft::adapter::transfers::Transfers;
use crate::raft::election::failover::transfer_leadership;
use crate::raft::election::leader::Leadership;

/// Least time between two transfers by one node. Writes wait during each, and no voter may have the space.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(60);

/// Transfers the leadership whenever this node fails to create a snapshot, so that another voter sends it.
pub(in crate::raft) async fn hand_over_on_failure(raft: Raft, leadership: Leadership, transfers: Arc<Transfers>) {
    loop {
        transfers.failed_creation().await;
        let is_successor = |&voter: &u64| voter != leadership.node() && leadership.reaches(voter);
        if leadership.leader() == Some(leadership.node()) && leadership.voters().iter().any(is_successor) {
            tracing::info!("transferring the leadership, because this server cannot create a snapshot");
            transfer_leadership(&raft, &leadership).await;
            tokio::time::sleep(TRANSFER_INTERVAL).await;
        }
    }
}
