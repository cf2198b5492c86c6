//! Divergence check: replicas must have the same state at the same log index.
//!
//! Every node sends the others its state hashes, taken at fixed intervals of the log (`STATE_COMPARED_ENTRIES`) and at
//! its last applied entry. A node stops if a majority of the voters agrees on a different hash. If no majority agrees
//! on any hash, it is unknown which state is right. In that case a follower that differs from its leader stops, and all
//! nodes report the difference.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_base::limits::CALL_TIMEOUT;
use node_base::program::NODE;
use node_base::task;
use node_storage::fault::{Damage, FaultLatch};
use node_storage::machine::hashes::STATE_HASHES_KEPT;
use node_storage::machine::hashes::{Hashes, StateHash};
use tokio::time::Instant;
use wire::replication::rpc::PeerRequest;

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// Interval between divergence checks, in which replicas exchange less than a kilobyte.
const DIVERGENCE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval at which a replica resends unchanged hashes, for members that have started since.
const DIVERGENCE_RESEND_INTERVAL: Duration = Duration::from_secs(5);

/// Time for all members to send their hashes when two replicas differ and no majority shows which one is right.
const DIVERGENCE_TIMEOUT: Duration = Duration::from_secs(7);

/// Hashes that the other nodes have sent last.
#[derive(Debug, Clone, Default)]
pub(in crate::raft) struct ReceivedHashes(Arc<Mutex<BTreeMap<u64, Vec<StateHash>>>>);

impl ReceivedHashes {
    /// Replaces the hashes of the node `from`.
    pub(in crate::raft) fn note(&self, from: u64, mut hashes: Vec<StateHash>) {
        hashes.truncate(STATE_HASHES_KEPT + 1);
        self.lock().insert(from, hashes);
    }

    /// Index of the last entry that `node` has reported as applied.
    pub(in crate::raft) fn applied_by(&self, node: u64) -> Option<u64> {
        self.lock().get(&node)?.last().map(|&(index, _)| index)
    }

    fn of(&self, keep: impl Fn(u64) -> bool) -> BTreeMap<u64, Vec<StateHash>> {
        let mut received = self.lock();
        received.retain(|&node, _| keep(node));
        received.clone()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<u64, Vec<StateHash>>> {
        self.0.lock().expect("nobody panics while holding this lock")
    }
}

/// A difference between this replica and others.
#[derive(Debug, PartialEq, Eq)]
struct Difference {
    /// Newest entry at which the states differ.
    index: u64,
    /// Members with another hash than this node's.
    others: BTreeSet<u64>,
    /// Hash on which a majority of the voters agrees; `None` if there is no such majority.
    majority: Option<Majority>,
}

#[derive(Debug, PartialEq, Eq)]
enum Majority {
    /// The majority agrees with this node.
    Ours,
    /// The majority agrees on another hash.
    Theirs,
}

fn compare(
    me: u64,
    mine: &[StateHash],
    received: &BTreeMap<u64, Vec<StateHash>>,
    voters: &[u64],
) -> Option<Difference> {
    mine.iter().rev().find_map(|&(index, hash)| {
        let of = |node: u64| -> Option<[u8; 32]> {
            if node == me {
                return Some(hash);
            }
            let hashes = received.get(&node)?;
            hashes.iter().find(|(other, _)| *other == index).map(|(_, hash)| *hash)
        };
        let others: BTreeSet<u64> =
            received.keys().copied().filter(|&node| of(node).is_some_and(|other| other != hash)).collect();
        if others.is_empty() {
            return None;
        }
        let mut counts = BTreeMap::<[u8; 32], usize>::new();
        for hash in voters.iter().filter_map(|&voter| of(voter)) {
            *counts.entry(hash).or_default() += 1;
        }
        let agreed = counts.into_iter().find(|(_, count)| *count > voters.len() / 2).map(|(hash, _)| hash);
        let majority = agreed.map(|agreed| if agreed == hash { Majority::Ours } else { Majority::Theirs });
        Some(Difference { index, others, majority })
    })
}

/// Sends this node's hashes and compares the others', until consensus ends.
///
/// If a majority disagrees with the database at `state`, a storage fault is raised.
pub(in crate::raft) async fn run_divergence_check(
    leadership: Leadership,
    hashes: Hashes,
    received: ReceivedHashes,
    state: &Path,
    fault_latch: FaultLatch,
) {
    let me = leadership.node();
    let clock = leadership.clock();
    let rollback_guard = leadership.rollback_guard().clone();
    let mut last_sent = Vec::new();
    let mut last_time = clock.now();
    let mut since: Option<Instant> = None;
    let mut flagged = BTreeSet::new();
    loop {
        tokio::time::sleep(DIVERGENCE_CHECK_INTERVAL).await;
        let mine = hashes.recent();
        let members = leadership.members();
        if mine != last_sent || clock.now() - last_time >= DIVERGENCE_RESEND_INTERVAL {
            last_sent = mine.clone();
            last_time = clock.now();
            for (member, _) in members.iter().filter(|(member, _)| member.id != me) {
                let Some(peer) = leadership.peers().find(member.id).filter(|peer| peer.is_connected()) else {
                    continue;
                };
                let hashes = mine.clone();
                task::spawn(async move {
                    // If the request is lost, the next one contains the same hashes and newer ones.
                    let _ = peer.call(Lane::Control, &PeerRequest::StateHashes { hashes }, CALL_TIMEOUT).await;
                });
            }
        }
        let others = received.of(|node| members.iter().any(|(member, _)| member.id == node));
        let voters: Vec<u64> = members.iter().filter(|(_, voter)| *voter).map(|(member, _)| member.id).collect();
        let found = compare(me, &mine, &others, &voters);
        let differing = found.as_ref().map(|found| found.others.clone()).unwrap_or_default();
        for resolved in flagged.difference(&differing) {
            rollback_guard.set_fault(*resolved, None);
        }
        flagged.retain(|member| differing.contains(member));
        let Some(Difference { index, majority, .. }) = found else {
            since = None;
            continue;
        };
        let first = *since.get_or_insert_with(|| clock.now());
        if majority == Some(Majority::Theirs) {
            let detail = format!(
                "its state at entry {index} differs from that of the other servers, which agree with each other"
            );
            return fault_latch.raise("the divergence check ran", &Damage::new(state, detail));
        }
        // Further voters may not have sent their hashes yet.
        if majority.is_none() && clock.now() - first < DIVERGENCE_TIMEOUT {
            continue;
        }
        for &member in differing.difference(&flagged.clone()) {
            let name = members.iter().find(|(other, _)| other.id == member).map_or("?", |(other, _)| &other.name);
            let fault = format!("its state differs from that of this server at entry {index}");
            tracing::error!(peer = format_args!("{member:016x}"), server = name, fault, "replicas differ");
            rollback_guard.set_fault(member, Some(fault));
            flagged.insert(member);
        }
        let leader = leadership.leader().filter(|&leader| leader != me);
        if majority.is_none() && leader.is_some_and(|leader| differing.contains(&leader)) {
            rollback_guard.self_fence().trip(format!(
                "its state at entry {index} differs from that of the leader, and no majority says which of them is \
                 right. Keep the data directories of both. If what the leader shows is right, move this one away, let \
                 this server join as a new one with the command that `{NODE} join-code` prints there, and remove the \
                 old one with `{NODE} members remove`"
            ));
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOTERS: [u64; 3] = [1, 2, 3];

    fn received(rows: &[(u64, u64, u8)]) -> BTreeMap<u64, Vec<StateHash>> {
        let mut received = BTreeMap::<u64, Vec<StateHash>>::new();
        for &(node, index, hash) in rows {
            received.entry(node).or_default().push((index, [hash; 32]));
        }
        received
    }

    fn check(others: &[(u64, u64, u8)], expected: Option<(u64, &[u64], Option<Majority>)>) {
        let found = compare(1, &[(256, [5; 32]), (300, [6; 32])], &received(others), &VOTERS);
        let expected = expected.map(|(index, nodes, majority)| Difference {
            index,
            others: nodes.iter().copied().collect(),
            majority,
        });
        assert_eq!(found, expected, "{others:?}");
    }

    #[test]
    fn hashes_are_compared_at_the_same_index_and_the_majority_wins() {
        check(&[], None);
        check(&[(2, 256, 5), (3, 256, 5)], None);
        check(&[(2, 257, 9), (3, 512, 9)], None);
        check(&[(2, 256, 9)], Some((256, &[2], None)));
        check(&[(2, 256, 9), (3, 256, 8)], Some((256, &[2, 3], None)));
        check(&[(2, 256, 9), (3, 256, 9)], Some((256, &[2, 3], Some(Majority::Theirs))));
        check(&[(2, 256, 9), (3, 256, 5)], Some((256, &[2], Some(Majority::Ours))));
        check(&[(2, 256, 5), (2, 300, 9), (3, 300, 9)], Some((300, &[2, 3], Some(Majority::Theirs))));
        // A learner does not count for the majority, but its difference is reported.
        check(&[(2, 256, 5), (7, 256, 9)], Some((256, &[7], Some(Majority::Ours))));
    }
}
