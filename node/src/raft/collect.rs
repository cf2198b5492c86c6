//! The collector: on the leader it puts the runs of all nodes into log entries, with one entry in flight at a time.
//!
//! If the answer to an entry does not come (see [`super::office`]), the collector gives it up and proposes the next.
//! Its runs may still be applied. A writer that repeats them uses the same numbers, so they are applied once.

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};
use wire::replication::command::{Batch, Command, Outcome, RULE_LEVEL, Run, Writer};
use wire::replication::encode;

use super::gaps::Gaps;
use super::leader::Leadership;
use super::office::{Unanswered, in_office};
use super::types::{Proposal, Raft};
use crate::env::{ClusterTime, Entropy};
use crate::limits::{COLLECTED_RUNS_MAX, PROPOSAL_PATIENCE};
use crate::scale::scale;
use crate::storage::disk_trouble::Alarm;

/// Owned counterpart of [`Run`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OwnedRun {
    pub(super) writer: Writer,
    pub(super) first_seq: u64,
    pub(super) count: u32,
    pub(super) commands: Vec<u8>,
}

impl OwnedRun {
    pub(super) fn as_wire(&self) -> Run<'_> {
        Run { writer: self.writer, first_seq: self.first_seq, count: self.count, commands: &self.commands }
    }

    /// Lowest rule level at which an entry can hold all commands of this run.
    fn rule_level(&self) -> u16 {
        let (mut rest, mut level) = (&self.commands[..], 0);
        while let Ok((command, behind)) = postcard::take_from_bytes::<Command<'_>>(rest) {
            level = level.max(command.rule_level());
            if let Command::ByDevice { command, .. }
            | Command::AsDevice { command, .. }
            | Command::WithPassword { command, .. } = command
                && let Ok(inner) = postcard::from_bytes::<Command<'_>>(command)
            {
                level = level.max(inner.rule_level());
            }
            rest = behind;
        }
        level
    }
}

/// Reasons why a run has no outcomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NotCollected {
    /// The run was never proposed, so it is certainly not stored.
    Refused,
    /// The run was proposed, and may become committed.
    Unknown,
}

struct Collected {
    run: Arc<OwnedRun>,
    done: oneshot::Sender<Result<Vec<Outcome>, NotCollected>>,
}

/// Handle to the collecting task.
#[derive(Debug, Clone)]
pub(super) struct Collector {
    runs: mpsc::Sender<Collected>,
}

impl Collector {
    pub(super) fn start(
        raft: Raft,
        time: ClusterTime,
        entropy: Entropy,
        leadership: Leadership,
        alarm: &Alarm,
    ) -> Self {
        let (runs, queue) = mpsc::channel(COLLECTED_RUNS_MAX);
        alarm.guard("collecting writes", collect(raft, time, entropy, leadership, queue));
        Collector { runs }
    }

    /// Proposes a run and waits for its outcomes.
    pub(super) async fn collect(&self, run: Arc<OwnedRun>) -> Result<Vec<Outcome>, NotCollected> {
        let (done, outcome) = oneshot::channel();
        // The queue fills only while openraft does not answer. Then a refusal is better than a wait.
        self.runs.try_send(Collected { run, done }).map_err(|_| NotCollected::Refused)?;
        outcome.await.unwrap_or(Err(NotCollected::Unknown))
    }
}

async fn collect(
    raft: Raft,
    time: ClusterTime,
    entropy: Entropy,
    leadership: Leadership,
    mut queue: mpsc::Receiver<Collected>,
) {
    let (mut held, mut gaps, metrics) = (None, Gaps::new(leadership.clock(), entropy), raft.server_metrics());
    loop {
        let next = match held.take() {
            Some(collected) => Some(collected),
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
            if bytes + next.run.commands.len() > scale().batch_bytes_max {
                held = Some(next);
                break;
            }
            bytes += next.run.commands.len();
            batch.push(next);
        }
        // The newest rules that all voters know: a voter stops at an entry whose rules it does not know.
        let rule_level = leadership.rule_level();
        if rule_level < RULE_LEVEL {
            // During an upgrade a follower may learn before the leader that every voter has the new release. Apply would
            // refuse its new commands for good, so it has to send them again.
            for early in batch.extract_if(.., |collected| collected.run.rule_level() > rule_level) {
                // The caller may have given up.
                let _ = early.done.send(Err(NotCollected::Refused));
            }
            if batch.is_empty() {
                continue;
            }
        }
        let term = metrics.borrow().vote.leader_id.term;
        let Ok(gap) = gaps.due(term, rule_level) else {
            tracing::error!("writes were not proposed, because the system gives no random bytes");
            continue;
        };
        let gap = gap.map(|(writer, commands)| OwnedRun { writer, first_seq: 1, count: 1, commands });
        let runs = gap.iter().chain(batch.iter().map(|collected| &*collected.run)).map(OwnedRun::as_wire).collect();
        let encoded = encode(&Batch { rule_level, time_ms: time.now_ms(), runs });
        let write = raft.client_write(Proposal(encoded.into()));
        let answers = match in_office(&raft, PROPOSAL_PATIENCE, write).await {
            Ok(Ok(response)) => Ok(response.data.0),
            // A leader that lost its office answers so before it has logged the entry, and also after.
            Ok(Err(error)) if error.forward_to_leader().is_some() => Err(NotCollected::Unknown),
            Ok(Err(error)) => {
                tracing::warn!(%error, "a write was not proposed");
                Err(NotCollected::Unknown)
            }
            Err(Unanswered::NotLeading) => Err(NotCollected::Refused),
            Err(reason) => {
                tracing::warn!(%reason, runs = batch.len(), "it is not known what becomes of writes");
                Err(NotCollected::Unknown)
            }
        };
        match answers {
            Ok(outcomes) => {
                if gap.is_some() {
                    gaps.applied(term);
                }
                let outcomes = outcomes.into_iter().skip(usize::from(gap.is_some()));
                for (collected, outcomes) in batch.into_iter().zip(outcomes) {
                    // The caller may have given up.
                    let _ = collected.done.send(Ok(outcomes));
                }
            }
            Err(reason) => {
                for collected in batch {
                    let _ = collected.done.send(Err(reason));
                }
            }
        }
    }
}
