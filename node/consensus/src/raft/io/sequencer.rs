//! The leader's side of a write: each run becomes one log entry, stamped with the time and the cluster version.
//!
//! Runs of different nodes do not wait for each other. openraft and the log thread let them share appends and fsyncs.

use std::sync::{Arc, Mutex, MutexGuard};

use node_base::env::Entropy;
use node_base::limits::CALL_TIMEOUT;
use node_base::task;
use node_base::tunables::cluster_version;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::Semaphore;
use wire::replication::command::{Batch, Outcome, Run, Writer};
use wire::replication::encode;

use super::gaps::Gaps;
use crate::raft::adapter::Raft;
use crate::raft::adapter::types::Proposal;
use crate::raft::election::leader::Leadership;
use crate::raft::monitor::clocks::Clocks;

/// Most entries that are proposed and not yet applied.
const ENTRIES_IN_FLIGHT_MAX: usize = 32;

/// Most bytes of commands in those entries: thousands of small messages, which replicate within a heartbeat at 100 Mbit/s.
const BYTES_IN_FLIGHT_MAX: usize = 1 << 20;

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
}

/// Reasons why a run has no outcomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::raft) enum SequencerError {
    /// The run was never proposed, so it is certainly not stored.
    Refused,
    /// The run was proposed, and may become committed.
    Unknown,
}

/// Appends runs to the log while this node leads. Clones share it.
#[derive(Clone)]
pub(in crate::raft) struct Sequencer {
    raft: Raft,
    clocks: Clocks,
    leadership: Leadership,
    gaps: Arc<Mutex<Gaps>>,
    /// Backpressure: one permit for each byte that may be in flight.
    window: Arc<Semaphore>,
}

impl Sequencer {
    pub(in crate::raft) fn new(raft: Raft, clocks: Clocks, entropy: Entropy, leadership: Leadership) -> Self {
        let gaps = Arc::new(Mutex::new(Gaps::new(leadership.clock(), entropy)));
        Sequencer { raft, clocks, leadership, gaps, window: Arc::new(Semaphore::new(BYTES_IN_FLIGHT_MAX)) }
    }

    fn gaps(&self) -> MutexGuard<'_, Gaps> {
        self.gaps.lock().expect("nobody panics while holding this lock")
    }

    /// Proposes a run and waits for its outcomes.
    pub(in crate::raft) async fn submit(&self, run: Arc<OwnedRun>) -> Result<Vec<Outcome>, SequencerError> {
        let bytes = run.commands.len().clamp(BYTES_IN_FLIGHT_MAX / ENTRIES_IN_FLIGHT_MAX, BYTES_IN_FLIGHT_MAX);
        let space = self.window.clone().acquire_many_owned(bytes as u32);
        let Ok(Ok(permit)) = tokio::time::timeout(CALL_TIMEOUT, space).await else {
            return Err(SequencerError::Refused);
        };
        // The entry stays in the log if the caller gives up, so a task keeps the permit until it is applied.
        let sequencer = self.clone();
        let proposal = task::spawn(async move {
            let _permit = permit;
            sequencer.propose(&run).await
        });
        proposal.await.unwrap_or(Err(SequencerError::Unknown))
    }

    async fn propose(&self, run: &OwnedRun) -> Result<Vec<Outcome>, SequencerError> {
        let time_ms = self.clocks.now().await.ok_or(SequencerError::Refused)?.latest_ms;
        let term = self.leadership.term();
        let Ok(gap) = self.gaps().due(term) else {
            tracing::error!("writes were not proposed, because the system's random source failed");
            return Err(SequencerError::Refused);
        };
        let gap = gap.map(|(writer, commands)| OwnedRun { writer, first_seq: 1, count: 1, commands });
        let runs = gap.iter().chain([run]).map(OwnedRun::as_wire).collect();
        let entry = Proposal(encode(&Batch { cluster_version: cluster_version(), time_ms, runs }).into());
        match self.raft.client_write(entry).await {
            Ok(mut response) => {
                if gap.is_some() {
                    self.gaps().applied(term);
                }
                response.data.0.pop().ok_or(SequencerError::Unknown)
            }
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => Err(SequencerError::Refused),
            Err(reason) => {
                // Usual after a change of leader. The writer retries.
                tracing::debug!(%reason, "the outcome of proposed writes is unknown");
                Err(SequencerError::Unknown)
            }
        }
    }
}
