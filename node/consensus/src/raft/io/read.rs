//! Reads on any node, linearizable unless no quorum answers.
//!
//! A read first asks the leader for a *read index*. A replica that has applied the log up to there shows everything
//! that was acknowledged before. The leader answers after a quorum has confirmed that it still leads. The read waits
//! until this node has applied that far, and then uses the local state.
//!
//! One read-index request is in flight at a time, and readers that arrive meanwhile share the next. There are no lease
//! reads: after a failover the new leader would have to wait for the old lease to expire.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::{CALL_TIMEOUT, LEADER_RETRY_INTERVAL, STALE_AFTER};
use node_base::task;
use node_storage::fault::FaultLatch;
use openraft::ReadPolicy;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::quic::peer::Lane;
use crate::raft::adapter::Raft;
use crate::raft::election::leader::Leadership;

/// Replaces [`STALE_AFTER`] while the last quorum check went unanswered, so that clients that poll a minority once a
/// second do not wait two seconds each time.
const STALE_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// Guarantee of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness {
    /// The state contains everything that was acknowledged before the read began.
    Linearizable,
    /// No quorum answered in time ([`STALE_AFTER`]), so newer writes may be missing. The answer is marked as stale.
    Stale,
}

/// A caller that waits for the next read index.
#[derive(Debug)]
struct Reader {
    done: oneshot::Sender<Freshness>,
    arrived: Instant,
    goal: Goal,
}

type Readers = Vec<Reader>;

/// What a [`Reader`] waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Goal {
    /// A quorum has confirmed the leader.
    Confirmed,
    /// This node has also applied the log up to the read index.
    Applied,
}

/// Handle to the read barrier.
#[derive(Debug, Clone)]
pub struct Reads {
    clock: Clock,
    waiting: Arc<Mutex<Readers>>,
    arrived: Arc<Notify>,
}

impl Reads {
    /// Returns once this node's state contains everything that was acknowledged before the call, or when no quorum has
    /// answered in time.
    pub async fn barrier(&self) -> Freshness {
        self.wait_for(Goal::Applied).await
    }

    /// Whether a quorum confirms the leader in time. Unlike [`Reads::barrier`], it does not wait for this node's state.
    pub async fn confirm_leader(&self) -> bool {
        self.wait_for(Goal::Confirmed).await == Freshness::Linearizable
    }

    async fn wait_for(&self, goal: Goal) -> Freshness {
        let (done, freshness) = oneshot::channel();
        let reader = Reader { done, arrived: self.clock.now(), goal };
        self.waiting.lock().expect("nobody panics while holding this lock").push(reader);
        self.arrived.notify_one();
        freshness.await.unwrap_or(Freshness::Stale)
    }

    pub(in crate::raft) fn start(
        raft: Raft,
        leadership: Leadership,
        applied: watch::Receiver<Option<u64>>,
        fault_latch: &FaultLatch,
    ) -> Self {
        let reads = Reads { clock: leadership.clock(), waiting: Arc::default(), arrived: Arc::default() };
        fault_latch.guard("requesting read indexes", serve(reads.clone(), raft, leadership, applied));
        reads
    }
}

async fn serve(reads: Reads, raft: Raft, leadership: Leadership, applied: watch::Receiver<Option<u64>>) {
    // Time that readers wait for an answer. It is shorter after a question without an answer.
    let mut timeout = STALE_AFTER;
    loop {
        reads.arrived.notified().await;
        let readers = std::mem::take(&mut *reads.waiting.lock().expect("nobody panics while holding this lock"));
        if leadership.is_paused() {
            // Even if the state is current now, the reader would miss all later changes. The delay is that of a node
            // without a majority, and keeps callers that retry from spinning.
            tokio::time::sleep(STALE_AGAIN_AFTER).await;
            release(readers, Freshness::Stale);
            continue;
        }
        // All of them arrived before the question is asked, so one answer serves all, and the longest deadline counts.
        // The question takes up to three round trips: to the leader, the heartbeat in flight, and the next one.
        let travel = 4 * leadership.round_trip();
        let Some(deadline) = readers.iter().map(|reader| reader.arrived + timeout + travel).max() else { continue };
        let index = tokio::time::timeout_at(deadline, ask_until_answered(&raft, leadership.clone())).await;
        timeout = if index.is_ok() { STALE_AFTER } else { STALE_AGAIN_AFTER };
        match index {
            Err(_) => release(readers, Freshness::Stale),
            Ok(index) if reached(*applied.borrow(), index) => release(readers, Freshness::Linearizable),
            Ok(index) => {
                let (confirmed, readers) = readers.into_iter().partition(|reader| reader.goal == Goal::Confirmed);
                release(confirmed, Freshness::Linearizable);
                // A task of its own waits for apply, so that the next readers can ask meanwhile.
                let mut applied = applied.clone();
                task::spawn(async move {
                    let wait = applied.wait_for(|applied| reached(*applied, index));
                    let freshness = match tokio::time::timeout_at(deadline, wait).await {
                        Ok(Ok(_)) => Freshness::Linearizable,
                        _ => Freshness::Stale,
                    };
                    release(readers, freshness);
                });
            }
        }
    }
}

fn reached(applied: Option<u64>, index: u64) -> bool {
    applied.is_some_and(|applied| applied >= index)
}

fn release(readers: Readers, freshness: Freshness) {
    for reader in readers {
        // The reader may have left.
        let _ = reader.done.send(freshness);
    }
}

async fn ask_until_answered(raft: &Raft, mut leadership: Leadership) -> u64 {
    loop {
        match leadership.leader() {
            Some(leader) if leader == leadership.node() => {
                if let Some(index) = read_index(raft).await {
                    return index;
                }
            }
            Some(leader) => {
                if let Some(peer) = leadership.peers().find(leader) {
                    let answer = tokio::select! {
                        answer = peer.call(Lane::Read, &PeerRequest::ReadIndex, STALE_AFTER + 4 * peer.round_trip()) => answer,
                        () = leadership.not_any_more(leader) => continue,
                    };
                    if let Ok(PeerReply::ReadIndex { index }) = answer {
                        return index;
                    }
                }
            }
            None => {}
        }
        let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, leadership.changed()).await;
    }
}

/// On the leader, returns the read index after a quorum has confirmed that this node leads. `None` without that
/// confirmation.
pub(in crate::raft) async fn read_index(raft: &Raft) -> Option<u64> {
    // openraft limits the wait for the others. This limit is for a core that waits for a slow disk.
    let answer = tokio::time::timeout(CALL_TIMEOUT, raft.get_read_linearizer(ReadPolicy::ReadIndex));
    Some(answer.await.ok()?.ok()?.read_log_id().index())
}
