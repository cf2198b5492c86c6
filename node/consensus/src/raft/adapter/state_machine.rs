//! openraft's state machine, which hands entries and snapshots to the apply thread.

use std::io;
use std::sync::Arc;

use futures_util::{Stream, TryStreamExt as _};
use node_base::env::LogTime;
use node_base::tunables::tunables;
use node_storage::machine::apply::ApplyThread;
use node_storage::raft_log::entry::{LogEntry, LogPayload};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder as _, RaftStateMachine};
use tokio::sync::watch;
use wire::replication::decode_prefix;

use super::job::ask;
use super::log_storage::RaftLog;
use super::snapshot::{Meta, Snapshot, SnapshotBuilder, SnapshotContent};
use super::transfers::Transfers;
use super::types::{Applied, LogId, StoredMembership, TypeConfig, log_id_in, log_id_out, stored_membership_in};

/// The chat state as openraft sees it.
#[derive(Debug)]
pub struct ChatStateMachine {
    pub(in crate::raft) apply: ApplyThread,
    pub(in crate::raft) builder: SnapshotBuilder,
    /// Receives the index of each applied entry, for readers that wait.
    pub(in crate::raft) applied: Arc<watch::Sender<Option<u64>>>,
    /// See [`RaftLog::durable_end`].
    pub(in crate::raft) durable_end: watch::Receiver<u64>,
    pub(in crate::raft) log: RaftLog,
    /// Receives the times in the entries.
    pub(in crate::raft) time: LogTime,
    pub(in crate::raft) transfers: Arc<Transfers>,
}

impl ChatStateMachine {
    /// Applies consecutive entries in one job.
    async fn apply_part(&mut self, entries: Vec<LogEntry>) -> io::Result<impl Iterator<Item = Applied> + use<>> {
        let last = entries.last().map(|entry| entry.log_id.index);
        // A quorum need not include this node, and its state must not get ahead of its log on disk.
        self.durable_end.wait_for(|&end| Some(end) > last).await.map_err(io::Error::other)?;
        // A batch begins with its cluster version and its time.
        let stamps = entries.iter().filter_map(|entry| match &entry.payload {
            LogPayload::Batch(batch) => decode_prefix::<(u16, u64)>(batch).ok(),
            LogPayload::Blank | LogPayload::Membership(_) => None,
        });
        stamps.for_each(|((_, time_ms), _)| self.time.observe(time_ms));
        let outcomes = ask(|done| self.apply.apply(entries, done)).await?.map_err(io::Error::other)?;
        self.applied.send_replace(last);
        Ok(outcomes.into_iter().map(Applied))
    }
}

impl RaftStateMachine<TypeConfig> for ChatStateMachine {
    type SnapshotData = SnapshotContent;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let (applied, membership) = ask(|done| self.apply.position(done)).await?.map_err(io::Error::other)?;
        self.applied.send_replace(applied.map(|id| id.index));
        Ok((applied.map(log_id_in), stored_membership_in(membership)))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + Send,
    {
        loop {
            let mut part = Vec::new();
            let mut responders = Vec::new();
            let mut bytes = 0;
            while bytes < tunables().apply_bytes_max
                && let Some((entry, responder)) = entries.try_next().await?
            {
                let entry = self.log.with_content(&entry).await?;
                bytes += entry.weight();
                part.push(entry);
                responders.push(responder);
            }
            if part.is_empty() {
                return Ok(());
            }
            for (responder, applied) in responders.into_iter().zip(self.apply_part(part).await?) {
                if let Some(responder) = responder {
                    responder.send(applied);
                }
            }
        }
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Self::SnapshotBuilder> {
        if force || !self.transfers.defers_compaction() { Some(self.get_snapshot_builder().await) } else { None }
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        // A snapshot describes what is published. If this fails, it is only older than openraft has asked for.
        self.apply.publish().await;
        self.builder.clone()
    }

    async fn install_snapshot(&mut self, meta: &Meta, snapshot: SnapshotContent) -> io::Result<()> {
        let file = tokio::task::spawn_blocking(move || snapshot.into_file()).await?.map_err(io::Error::other)?;
        let kept = file.kept();
        ask(|done| self.apply.install(file, done)).await?.map_err(io::Error::other)?;
        self.builder.build_snapshot().await?;
        // The state holds the content durably now.
        self.builder.files().release(kept);
        self.log.set_committed(meta.last_log_id.as_ref().map(log_id_out));
        self.applied.send_replace(meta.last_log_id.map(|id| id.index));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.builder.current())
    }
}
