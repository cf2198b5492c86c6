//! openraft's state machine, which hands entries and snapshots to the apply thread.

use std::collections::VecDeque;
use std::sync::Arc;

use openraft::storage::{RaftSnapshotBuilder as _, RaftStateMachine};
use openraft::{Entry, ErrorSubject, ErrorVerb, OptionalSend, Snapshot, StorageError};
use tokio::sync::{oneshot, watch};
use wire::replication::decode_prefix;

use super::fsync::FsyncTracker;
use super::log_storage::RaftLog;
use super::snapshot::{Meta, SnapshotBuilder};
use super::snapshot_content::SnapshotContent;
use super::types::{
    Applied, LogId, StoredMembership, TypeConfig, entry_out, failed, is_left_in_log, log_id_in, stored_membership_in,
};
use crate::env::ClusterTime;
use crate::storage::machine::apply::ApplyThread;
use crate::storage::raft_log::entry::{LogEntry, LogPayload};

/// The chat state as openraft sees it.
#[derive(Debug)]
pub struct ChatStateMachine {
    apply: ApplyThread,
    builder: SnapshotBuilder,
    applied: Arc<watch::Sender<Option<u64>>>,
    fsyncs: FsyncTracker,
    log: RaftLog,
    time: ClusterTime,
    /// Whether entries were left out, because the snapshot that is installed next contains them.
    awaits_snapshot: bool,
}

impl ChatStateMachine {
    /// Starts with a running apply thread.
    ///
    /// `log` has the content of entries that came without it. `applied` receives the index of each applied entry, for
    /// readers that wait. `fsyncs` shows when entries are on disk. `time` receives the times in the entries.
    pub fn new(
        apply: ApplyThread,
        builder: SnapshotBuilder,
        applied: Arc<watch::Sender<Option<u64>>>,
        fsyncs: FsyncTracker,
        log: RaftLog,
        time: ClusterTime,
    ) -> Self {
        ChatStateMachine { apply, builder, applied, fsyncs, log, time, awaits_snapshot: false }
    }

    /// Takes the next entries, which are applied in one job. They are those with their content, up to the first
    /// without it. If the first has none, the content is read from the log.
    ///
    /// Takes none if the content is purged. openraft purges the log as soon as it has queued a snapshot, although older
    /// entries may still wait in the same queue.
    async fn next(&self, entries: &mut VecDeque<Entry<TypeConfig>>) -> Result<Vec<LogEntry>, StorageError<u64>> {
        let mut here = Vec::new();
        while let Some(entry) = entries.pop_front_if(|entry| !is_left_in_log(entry)) {
            here.push(entry_out(&entry));
        }
        let (true, Some(first)) = (here.is_empty(), entries.front()) else { return Ok(here) };
        let start = first.log_id.index;
        let left = entries.iter().take_while(|entry| is_left_in_log(entry)).count();
        let read = self.log.content_of(start, start + left as u64).await;
        if self.log.purged_index() >= Some(start) {
            return Ok(Vec::new());
        }
        let read = read.map_err(failed(ErrorVerb::Read, ErrorSubject::Logs))?;
        entries.drain(..read.len().min(left));
        Ok(read.iter().map(entry_out).collect())
    }
}

impl RaftStateMachine<TypeConfig> for ChatStateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError<u64>> {
        let (applied, membership) = ask(|done| self.apply.position(done)).await?;
        self.applied.send_replace(applied.map(|id| id.index));
        Ok((applied.map(log_id_in), stored_membership_in(membership)))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Applied>, StorageError<u64>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut entries: VecDeque<Entry<TypeConfig>> = entries.into_iter().collect();
        let last = entries.back().map(|entry| entry.log_id.index);
        if let Some(last) = last {
            // The state must not be ahead of the log on disk, and a client is answered only after this node's copy is
            // on disk.
            self.fsyncs.upto(last).await.map_err(failed(ErrorVerb::Write, ErrorSubject::Logs))?;
        }
        let mut outcomes = Vec::with_capacity(entries.len());
        while !entries.is_empty() && !self.awaits_snapshot {
            let part = self.next(&mut entries).await?;
            let Some(upto) = part.last().map(|entry| entry.log_id.index) else {
                self.awaits_snapshot = true;
                break;
            };
            // A batch begins with its cluster version and its time.
            let stamps = part.iter().filter_map(|entry| match &entry.payload {
                LogPayload::Batch(batch) => decode_prefix::<(u16, u64)>(batch).ok(),
                LogPayload::Blank | LogPayload::Membership(_) => None,
            });
            stamps.for_each(|((_, time_ms), _)| self.time.observe(time_ms));
            outcomes.extend(ask(|done| self.apply.apply(part, done)).await?);
            self.log.applied(upto);
            self.applied.send_replace(Some(upto));
        }
        // Entries that were left out have no outcomes here. Their writers ask the new leader.
        outcomes.resize(outcomes.len() + entries.len(), Vec::new());
        Ok(outcomes.into_iter().map(Applied).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        // A snapshot describes what is published. If this fails, it is only older than openraft has asked for.
        self.apply.publish().await;
        self.builder.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotContent>, StorageError<u64>> {
        // Only openraft's own transfer in chunks would write here. The network of this project delivers complete files.
        Ok(Box::new(SnapshotContent::Live(self.builder.files().clone())))
    }

    async fn install_snapshot(&mut self, meta: &Meta, snapshot: Box<SnapshotContent>) -> Result<(), StorageError<u64>> {
        let file = tokio::task::spawn_blocking(move || snapshot.into_file())
            .await
            .map_err(failed(ErrorVerb::Read, ErrorSubject::Snapshot(None)))?
            .map_err(failed(ErrorVerb::Read, ErrorSubject::Snapshot(None)))?;
        let kept = file.kept();
        ask(|done| self.apply.install(file, done)).await?;
        self.awaits_snapshot = false;
        self.builder.build_snapshot().await?;
        // The state holds the content durably now.
        self.builder.files().release(kept);
        self.applied.send_replace(meta.last_log_id.map(|id| id.index));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>, StorageError<u64>> {
        Ok(self.builder.current())
    }
}

/// Hands a job to the apply thread and waits for its answer.
async fn ask<T, E>(start: impl FnOnce(Box<dyn FnOnce(Result<T, E>) + Send>)) -> Result<T, StorageError<u64>>
where
    T: Send + 'static,
    E: std::error::Error + Send + 'static,
{
    let (done, answer) = oneshot::channel();
    start(Box::new(move |result| {
        let _ = done.send(result);
    }));
    let result = answer.await.map_err(failed(ErrorVerb::Write, ErrorSubject::StateMachine))?;
    result.map_err(failed(ErrorVerb::Write, ErrorSubject::StateMachine))
}
