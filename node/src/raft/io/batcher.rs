//! Group commit on the leader: the batcher packs the runs of all nodes into log entries, with one entry in flight.

use std::sync::Arc;

use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::{mpsc, oneshot};
use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Outcome, Run, Writer};
use wire::replication::encode;

use super::gaps::Gaps;
use crate::env::{ClusterTime, Entropy};
use crate::raft::adapter::Raft;
use crate::raft::adapter::types::Proposal;
use crate::raft::election::leader::Leadership;
use crate::storage::fault::FaultLatch;
use crate::tunables::tunables;

/// Maximum runs queued in the leader's batcher. Each node has at most one in flight; the others were abandoned.
const BATCHER_RUNS_MAX: usize = 64;

/// Owned counterpart of [`Run`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::raft) struct OwnedRun {
    pub(in crate::raft) writer: Writer,
    pub(in crate::raft) first_seq: u64,
    pub(in crate::raft) count: u32,
    pub(in crate::raft) commands: Vec<u8>,
}

impl OwnedRun {
    pub(in crate::raft) fn as_wire(&self) -> Run<'_> {
        Run { writer: self.writer, first_seq: self.first_seq, count: self.count, commands: &self.commands }
    }

    /// Lowest cluster version at which an entry can hold all commands of this run.
    pub(super) fn cluster_version(&self) -> u16 {
        let (mut rest, mut version) = (&self.commands[..], 0);
        while let Ok((command, behind)) = postcard::take_from_bytes::<Command<'_>>(rest) {
            version = version.max(command.since());
            rest = behind;
        }
        version
    }
}

/// Reasons why a run has no outcomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::raft) enum BatchError {
    /// The run was never proposed, so it is certainly not stored.
    Refused,
    /// The run was proposed, and may become committed.
    Unknown,
}

struct QueuedRun {
    run: Arc<OwnedRun>,
    done: oneshot::Sender<Result<Vec<Outcome>, BatchError>>,
}

/// Handle to the batcher task.
#[derive(Debug, Clone)]
pub(in crate::raft) struct Batcher {
    runs: mpsc::Sender<QueuedRun>,
}

impl Batcher {
    pub(in crate::raft) fn start(
        raft: Raft,
        time: ClusterTime,
        entropy: Entropy,
        leadership: Leadership,
        fault_latch: &FaultLatch,
    ) -> Self {
        let (runs, queue) = mpsc::channel(BATCHER_RUNS_MAX);
        fault_latch.guard("batching writes", run_batcher(raft, time, entropy, leadership, queue));
        Batcher { runs }
    }

    /// Proposes a run and waits for its outcomes.
    pub(in crate::raft) async fn submit(&self, run: Arc<OwnedRun>) -> Result<Vec<Outcome>, BatchError> {
        let (done, outcome) = oneshot::channel();
        // The queue fills only while openraft does not answer. Rejecting is then better than waiting.
        self.runs.try_send(QueuedRun { run, done }).map_err(|_| BatchError::Refused)?;
        outcome.await.unwrap_or(Err(BatchError::Unknown))
    }
}

async fn run_batcher(
    raft: Raft,
    time: ClusterTime,
    entropy: Entropy,
    leadership: Leadership,
    mut queue: mpsc::Receiver<QueuedRun>,
) {
    let (mut held, mut gaps) = (None, Gaps::new(leadership.clock(), entropy));
    loop {
        let next = match held.take() {
            Some(queued) => Some(queued),
            None => queue.recv().await,
        };
        let Some(first) = next else { return };
        if first.done.is_closed() {
            // The run was given up while it waited here. Its writer has been answered that the outcome is unknown, and
            // now it is not stored.
            continue;
        }
        let mut bytes = first.run.commands.len();
        let mut batch = vec![first];
        while let Ok(next) = queue.try_recv() {
            if bytes + next.run.commands.len() > tunables().batch_bytes_max {
                held = Some(next);
                break;
            }
            bytes += next.run.commands.len();
            batch.push(next);
        }
        // Use the newest cluster version that all voters support: a voter stops at an entry with an unknown version.
        let cluster_version = leadership.cluster_version();
        if cluster_version < CLUSTER_VERSION {
            // During an upgrade a follower may learn before the leader that every voter has the new release. Apply
            // would refuse its new commands permanently, so it has to send them again.
            for early in batch.extract_if(.., |queued| queued.run.cluster_version() > cluster_version) {
                // The caller may have given up.
                let _ = early.done.send(Err(BatchError::Refused));
            }
            if batch.is_empty() {
                continue;
            }
        }
        let term = leadership.term();
        let Ok(gap) = gaps.due(term) else {
            tracing::error!("writes were not proposed, because the system's random source failed");
            continue;
        };
        let gap = gap.map(|(writer, commands)| OwnedRun { writer, first_seq: 1, count: 1, commands });
        let runs = gap.iter().chain(batch.iter().map(|queued| &*queued.run)).map(OwnedRun::as_wire).collect();
        let encoded = encode(&Batch { cluster_version, time_ms: time.now_ms(), runs });
        let answers = match raft.client_write(Proposal(encoded.into())).await {
            Ok(response) => Ok(response.data.0),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => Err(BatchError::Refused),
            Err(reason) => {
                tracing::warn!(%reason, runs = batch.len(), "the outcome of proposed writes is unknown");
                Err(BatchError::Unknown)
            }
        };
        match answers {
            Ok(outcomes) => {
                if gap.is_some() {
                    gaps.applied(term);
                }
                let outcomes = outcomes.into_iter().skip(usize::from(gap.is_some()));
                for (queued, outcomes) in batch.into_iter().zip(outcomes) {
                    // The caller may have given up.
                    let _ = queued.done.send(Ok(outcomes));
                }
            }
            Err(reason) => {
                for queued in batch {
                    let _ = queued.done.send(Err(reason));
                }
            }
        }
    }
}
