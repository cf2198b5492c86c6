//! The follower's side of Raft: hands the three Raft requests to openraft and returns its answers.

use std::sync::Arc;

use node_base::trace_hooks::{self, EdgeCase, Step};
use node_storage::machine::snapshot::{ReceiveError, SnapshotFile, SnapshotMetadata, StateFiles};
use node_storage::raft_log::entry::LogEntry;
use openraft::raft::{AppendEntriesRequest, AppendError, VoteRequest};
use tokio::sync::{Mutex, MutexGuard, watch};
use wire::limits::SNAPSHOT_CHUNK_BYTES;
use wire::replication::entry::{Entry, LogId};
use wire::replication::rpc::{AppendOutcome, PeerReply, SnapshotHeader, Vote as WireVote};

use super::adapter::Raft;
use super::adapter::log_storage::RaftLog;
use super::adapter::snapshot::{Snapshot, SnapshotContent, meta};
use super::adapter::types::{entry_in, log_id_in, log_id_out, vote_in, vote_out};
use super::monitor::rollback_guard::RollbackGuard;
use crate::quic::endpoint::Content;

/// Decides on a vote, regardless of openraft's leader lease; see [`super::election::timer`].
pub(super) async fn vote(raft: &Raft, log: &RaftLog, vote: WireVote, last_log_id: Option<LogId>) -> PeerReply {
    let vote = vote_in(vote);
    let last_log_id = last_log_id.map(log_id_in);
    match raft.vote(VoteRequest { vote, last_log_id, leadership_transfer_from: log.vote().map(vote_in) }).await {
        Ok(reply) => PeerReply::Vote {
            vote: vote_out(&reply.vote),
            granted: reply.vote_granted,
            last_log_id: reply.last_log_id.as_ref().map(log_id_out),
        },
        Err(error) => PeerReply::Failed { reason: error.to_string() },
    }
}

/// Appends entries. openraft answers once the log is on disk up to the last of them.
pub(super) async fn append(
    raft: &Raft,
    vote: WireVote,
    prev_log_id: Option<LogId>,
    leader_commit: Option<LogId>,
    entries: Vec<Entry<'_>>,
) -> PeerReply {
    let request = AppendEntriesRequest {
        vote: vote_in(vote),
        prev_log_id: prev_log_id.map(log_id_in),
        leader_commit: leader_commit.map(log_id_in),
        entries: entries.into_iter().map(|entry| entry_in(LogEntry::from_wire(entry))).collect(),
    };
    match raft.append_entries(request).await {
        Ok(Ok(_)) => PeerReply::Append(AppendOutcome::Success),
        Ok(Err(AppendError::Conflict { .. })) => PeerReply::Append(AppendOutcome::Conflict),
        Ok(Err(AppendError::HigherVote(vote))) => PeerReply::Append(AppendOutcome::HigherVote(vote_out(&vote))),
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
    // openraft would panic.
    if header.last_log_id.is_some_and(|last| (last.term, last.node) > (vote.term, vote.node))
        || rollback_guard.is_contradicted(vote, None, header.last_log_id)
    {
        content.abandon();
        return PeerReply::Failed { reason: "the snapshot contradicts its leader, or what is committed here".into() };
    }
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
    let meta = meta(header.last_log_id, (header.membership_log_id, header.membership));
    let snapshot = Snapshot { meta, snapshot: SnapshotContent::File(file) };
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
            read = content.read_exact(part) => read.inspect_err(|_| trace_hooks::reached(EdgeCase::SnapshotTruncated))?,
            _ = displaced.changed() => {
                trace_hooks::reached(EdgeCase::SnapshotDisplaced);
                return Err(ReceiveError::Busy);
            }
        }
        file.write(part)?;
        left -= part.len() as u64;
    }
    // Verification reads the whole snapshot. On another thread it does not delay heartbeats.
    tokio::task::spawn_blocking(move || file.finish()).await.map_err(std::io::Error::other)?
}
