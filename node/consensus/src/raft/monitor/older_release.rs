//! Lets a server of the previous release catch up during a rolling upgrade.
//!
//! A snapshot has the database format of its sender, so an older server cannot install that of an upgraded leader. It
//! needs a snapshot after a rollback, and after an outage of some hours. A leader whose snapshot such a server refuses
//! therefore transfers the leadership to another older server, if there is one (docs/adr/0033).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use node_base::tunables::cluster_version;
use openraft::async_runtime::WatchReceiver as _;

use crate::raft::adapter::Raft;
use crate::raft::adapter::transfers::Transfers;
use crate::raft::election::failover::transfer_leadership;
use crate::raft::election::leader::Leadership;

/// Least time between two attempts to transfer the leadership. Writes wait during each.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(10);

/// Most transfers that this process makes for one receiver. An older voter may be unable to win, for example with a full disk.
const TRANSFERS_MAX: u32 = 3;

/// Transfers the leadership whenever an older member refuses a snapshot, and another older voter could send one.
pub(in crate::raft) async fn let_older_voter_send_snapshots(
    raft: Raft,
    leadership: Leadership,
    transfers: Arc<Transfers>,
) {
    let is_older = |member| leadership.rollback_guard().cluster_version([member]) < cluster_version();
    let can_take_over = |voter| is_older(voter) && leadership.reaches(voter) && follows_the_log(&raft, voter);
    let mut attempts = BTreeMap::<u64, u32>::new();
    let mut refusals = transfers.refusals();
    while refusals.changed().await.is_ok() {
        let Some(receiver) = *refusals.borrow_and_update() else { continue };
        let is_leader = leadership.leader() == Some(leadership.node());
        if !is_leader || !is_older(receiver) || !leadership.voters().into_iter().any(can_take_over) {
            continue;
        }
        let attempts = attempts.entry(receiver).or_default();
        if *attempts == TRANSFERS_MAX {
            continue;
        }
        *attempts += 1;

        tracing::info!("transferring the leadership, because a server of an older release needs a snapshot");
        // Another upgraded server may win instead. It then gets here too, until only the older ones campaign on time.
        leadership.prefer_older_leader();
        transfer_leadership(&raft, &leadership).await;
        tokio::time::sleep(TRANSFER_INTERVAL).await;
    }
}

/// Whether this leader still has the entries that `member` lacks. A member that needs a snapshot cannot win an election.
fn follows_the_log(raft: &Raft, member: u64) -> bool {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let matched = metrics.replication.as_ref().and_then(|replication| *replication.get(&member)?);
    matched.is_some() && matched >= metrics.purged
}
