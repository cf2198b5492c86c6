//! The follower's side of Raft: hands the three Raft requests to openraft and returns its answers.

use std::sync::Arc;

use openraft::Snapshot;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest};
use tokio::sync::{Mutex, MutexGuard, watch};
use wire::limits::SNAPSHOT_CHUNK_BYTES;
use wire::replication::entry::{Entry, LogId};
use wire::replication::rpc::{AppendOutcome, Datagram, PeerReply, SnapshotHeader, Vote as WireVote};

use super::adapter::fsync::FsyncTracker;
use super::adapter::log_storage::RaftLog;
use super::adapter::snapshot::meta_in;
use super::adapter::snapshot_content::SnapshotContent;
use super::adapter::types::{Raft, entry_in, log_id_in, log_id_out, vote_in, vote_out};
use super::monitor::rollback_guard::RollbackGuard;
use crate::limits::HEARTBEAT;
use crate::quic::endpoint::Content;
use crate::storage::machine::snapshot::{ReceiveError, SnapshotFile, SnapshotMetadata, StateFiles};
use crate::storage::raft_log::entry::LogEntry;
use crate::trace_hooks::{self, Step};

pub(super) async fn vote(raft: &Raft, vote: WireVote, last_log_id: Option<LogId>) -> PeerReply {
    match raft.vote(VoteRequest::new(vote_in(vote), last_log_id.map(log_id_in))).await {
        Ok(reply) => PeerReply::Vote {
            vote: vote_out(&reply.vote),
            granted: reply.vote_granted,
            last_log_id: reply.last_log_id.as_ref().map(log_id_out),
        },
        Err(error) => PeerReply::Failed { reason: error.to_string() },
    }
}

/// Passes a datagram heartbeat to openraft. The reply acknowledges no entries, so it does not wait for an fsync.
///
/// The request names no previous entry. That is safe, because openraft commits only entries that it has matched with
/// this leader's log.
///
/// openraft's core waits for the disk when it stores a vote or truncates the log. The heartbeat is then acknowledged
/// without it, unless `log` has a later vote. Otherwise both sides would take a slow fsync for a lost link.
pub(super) async fn heartbeat(
    raft: &Raft,
    log: &RaftLog,
    vote: WireVote,
    leader_commit: Option<LogId>,
) -> Option<Datagram> {
    let request = AppendEntriesRequest {
        vote: vote_in(vote),
        prev_log_id: None,
        leader_commit: leader_commit.map(log_id_in),
        entries: Vec::new(),
    };
    let Ok(answer) = tokio::time::timeout(HEARTBEAT / 4, raft.append_entries(request)).await else {
        return (!log.knows_later_than(vote)).then_some(Datagram::Acknowledged { vote });
    };
    match answer {
        Ok(AppendEntriesResponse::HigherVote(newer)) => Some(Datagram::Acknowledged { vote: vote_out(&newer) }),
        Ok(_) => Some(Datagram::Acknowledged { vote }),
        // openraft has ended, and this process is about to.
        Err(_) => None,
    }
}

/// Appends entries. The answer waits until they are on disk; see [`super::adapter::fsync`].
pub(super) async fn append(
    raft: &Raft,
    fsyncs: &FsyncTracker,
    vote: WireVote,
    prev_log_id: Option<LogId>,
    leader_commit: Option<LogId>,
    entries: Vec<Entry<'_>>,
) -> PeerReply {
    let is_empty = entries.is_empty();
    let request = AppendEntriesRequest {
        vote: vote_in(vote),
        prev_log_id: prev_log_id.map(log_id_in),
        leader_commit: leader_commit.map(log_id_in),
        entries: entries.into_iter().map(|entry| entry_in(LogEntry::from_wire(entry))).collect(),
    };
    let answer = raft.append_entries(request).await;
    // An empty append acknowledges nothing after `prev_log_id`. Reads depend on it, and must not wait for later writes.
    let synced = match is_empty {
        true => fsyncs.all_upto(prev_log_id.map(|prev| prev.index)).await,
        false => fsyncs.all().await,
    };
    if let Err(error) = synced {
        return PeerReply::Failed { reason: error.to_string() };
    }
    match answer {
        Ok(reply) => PeerReply::Append(match reply {
            AppendEntriesResponse::Success => AppendOutcome::Success,
            AppendEntriesResponse::PartialSuccess(upto) => AppendOutcome::Partial(upto.as_ref().map(log_id_out)),
            AppendEntriesResponse::Conflict => AppendOutcome::Conflict,
            AppendEntriesResponse::HigherVote(vote) => AppendOutcome::HigherVote(vote_out(&vote)),
        }),
        Err(error) => PeerReply::Failed { reason: error.to_string() },
    }
}

/// Admits one incoming snapshot at a time.
///
/// A snapshot displaces an earlier one that is still arriving, unless that is from a later term. The earlier sender has
/// given up or died, and its connection can take many seconds to show it.
pub(super) struct SnapshotGate {
    files: Arc<StateFiles>,
    /// Latest term in which a snapshot was sent. Every snapshot of that term notifies.
    newest: watch::Sender<u64>,
    receiving: Mutex<()>,
}

impl SnapshotGate {
    pub(super) fn new(files: Arc<StateFiles>) -> Self {
        SnapshotGate { files, newest: watch::Sender::new(0), receiving: Mutex::new(()) }
    }

    /// Waits until this snapshot may be received. The receiver is notified when another one displaces it.
    async fn enter(&self, term: u64) -> (MutexGuard<'_, ()>, watch::Receiver<u64>) {
        self.newest.send_if_modified(|newest| {
            *newest = term.max(*newest);
            *newest == term
        });
        let displaced = self.newest.subscribe();
        (self.receiving.lock().await, displaced)
    }
}

/// Installs a snapshot. The reply is sent once `state.db` holds it durably, or gives the reason for rejecting it.
pub(super) async fn snapshot(
    raft: &Raft,
    gate: &SnapshotGate,
    rollback_guard: &RollbackGuard,
    vote: WireVote,
    header: SnapshotHeader,
    mut content: Content<'_>,
) -> PeerReply {
    trace_hooks::emit(Step::SnapshotSent);
    let (_receiving, displaced) = gate.enter(vote.term).await;
    let received = receive(&gate.files, &header, &mut content, displaced).await;
    // If the disk is full, this text appears in the status, so that an operator frees space.
    let full =
        received.as_ref().err().filter(|error| matches!(error, ReceiveError::DiskFull(_))).map(ToString::to_string);
    rollback_guard.set_fault(rollback_guard.node(), full);
    let file = match received {
        Ok(file) => file,
        Err(error) => {
            let reason = error.to_string();
            tracing::error!(reason, "cannot receive a snapshot");
            content.abandon();
            return PeerReply::Failed { reason };
        }
    };
    trace_hooks::emit(Step::SnapshotReceived);
    let kept = file.kept();
    let snapshot = Snapshot { meta: meta_in(header), snapshot: Box::new(SnapshotContent::File(file)) };
    match raft.install_full_snapshot(vote_in(vote), snapshot).await {
        Ok(reply) => {
            // By now the snapshot is installed, or openraft did not need it.
            gate.files.release(kept);
            PeerReply::Snapshot { vote: vote_out(&reply.vote) }
        }
        Err(error) => PeerReply::Failed { reason: error.to_string() },
    }
}

/// Writes a snapshot from its stream to the disk and verifies it.
async fn receive(
    files: &StateFiles,
    header: &SnapshotHeader,
    content: &mut Content<'_>,
    mut displaced: watch::Receiver<u64>,
) -> Result<SnapshotFile, ReceiveError> {
    let mut file = files.receive(SnapshotMetadata {
        bytes: header.bytes,
        sha256: header.sha256,
        applied: header.last_log_id,
        membership: (header.membership_log_id, header.membership.clone()),
    })?;
    let mut chunk = vec![0; SNAPSHOT_CHUNK_BYTES];
    let mut left = header.bytes;
    while left > 0 {
        let part = &mut chunk[..usize::try_from(left).unwrap_or(usize::MAX).min(SNAPSHOT_CHUNK_BYTES)];
        tokio::select! {
            read = content.read_exact(part) => read?,
            _ = displaced.changed() => return Err(ReceiveError::Busy),
        }
        file.write(part)?;
        left -= part.len() as u64;
    }
    // Verification reads the whole snapshot. On another thread it does not delay heartbeats.
    tokio::task::spawn_blocking(move || file.finish()).await.map_err(std::io::Error::other)?
}
