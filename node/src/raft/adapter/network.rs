//! openraft's network over [`crate::quic`], for leaders and candidates.
//!
//! A [`Link`] applies its own timeouts ([`super::runtime`] explains why), adapted to the connection. Empty appends get
//! a few round trips. Appends with entries and snapshots continue as long as they make progress.
//!
//! While a call takes longer than a heartbeat, the follower receives heartbeats as datagrams ahead of the data. So it
//! does not mistake a busy leader for a failed one. docs/adr/0018 has the reasons.

use std::fmt;
use std::future::Future;
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::metrics::RaftServerMetrics;
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::{AnyError, Entry, OptionalSend, RPCTypes, ServerState, Snapshot};
use tokio::sync::watch;
use tokio::time::Instant;
use wire::limits::SNAPSHOT_CHUNK_BYTES;
use wire::replication::entry::LogId as WireLogId;
use wire::replication::rpc::{AppendOutcome, Datagram, PeerReply, PeerRequest};

use super::commit_notification::CommitNotifications;
use super::fsync::FsyncTracker;
use super::snapshot::header_out;
use super::types::{Peer as Node, Raft, TypeConfig, Vote, entry_out, log_id_in, log_id_out, vote_in, vote_out};
use crate::env::Clock;
use crate::limits::{
    CALL_BACKSTOP, ELECTION_TIMEOUT_MIN, HEARTBEAT, LEADER_FSYNC_TIMEOUT, RAFT_CORE_TIMEOUT, ROUND_TRIP_MAX,
    VOTE_TIMEOUT,
};
use crate::quic::endpoint::Peers;
use crate::quic::link_stats::LastVote;
use crate::quic::peer::{CallError, Lane, Peer};
use crate::storage::raft_log::entry::LogEntry;
use crate::storage::raft_log::latency::FsyncLatency;
use crate::storage::raft_log::peer_acks::PeerAcks;
use crate::trace_hooks::{self, Step};

/// Time without progress, plus three round trips, after which an append is abandoned and resent in smaller pieces.
const APPEND_STALL: Duration = Duration::from_secs(3);

/// Round trip above which a leader does not wait for the answer to a heartbeat, if the last one was answered. Otherwise
/// the next entry would wait for a second round trip, a multiple of what a disk takes.
const LONG_ROUND_TRIP: Duration = Duration::from_millis(25);

/// How long a commit notification waits to piggyback on an entry. This is tokio's timer resolution, and enough for a
/// writer on a LAN to receive its reply and send the next message.
const COMMIT_NOTIFICATION_DELAY: Duration = Duration::from_millis(1);

/// Backoff of openraft after a peer was unreachable. The peer is redialled in the background meanwhile.
const RAFT_BACKOFF: Duration = Duration::from_millis(100);

/// Backoff before another snapshot is built for a follower that rejected the last one. It doubles up to
/// [`SNAPSHOT_BACKOFF_MAX`] while the follower reports that it cannot accept one.
const SNAPSHOT_BACKOFF_MIN: Duration = Duration::from_secs(1);

/// Maximum snapshot backoff. A snapshot costs a pass over the whole state, and only an operator can free disk space.
const SNAPSHOT_BACKOFF_MAX: Duration = Duration::from_secs(16);

/// Time without progress after which a snapshot transfer is abandoned. The receiver is silent while it verifies and
/// installs the snapshot, which takes seconds per gigabyte.
const SNAPSHOT_STALL: Duration = Duration::from_secs(60);

/// Maximum duration of a snapshot transfer: ten gigabytes at 1 Mbit/s.
const SNAPSHOT_TIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

type RpcError<E = openraft::error::Infallible> = RPCError<u64, Node, RaftError<u64, E>>;

/// openraft, once it has been started.
struct Core {
    raft: Raft,
    /// openraft's metrics, which show whether this node leads and under which vote.
    metrics: watch::Receiver<RaftServerMetrics<u64, Node>>,
}

impl fmt::Debug for Core {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Core(..)")
    }
}

/// Makes a [`Link`] for each member that openraft asks for.
#[derive(Debug, Clone)]
pub struct Network {
    clock: Clock,
    peers: Arc<Peers>,
    node: u64,
    fsyncs: FsyncTracker,
    latency: FsyncLatency,
    peer_acks: PeerAcks,
    core: Arc<OnceLock<Core>>,
    links: Arc<AtomicU64>,
}

impl Network {
    /// Starts for this node, with the links to its peers.
    pub fn new(
        clock: Clock,
        peers: Arc<Peers>,
        node: u64,
        fsyncs: FsyncTracker,
        latency: FsyncLatency,
        peer_acks: PeerAcks,
    ) -> Self {
        Network { clock, peers, node, fsyncs, latency, peer_acks, core: Arc::default(), links: Arc::default() }
    }

    /// Sets the openraft that uses this network. openraft needs the network first.
    pub fn know(&self, raft: &Raft) {
        // A second call changes nothing: there is one openraft.
        let _ = self.core.set(Core { raft: raft.clone(), metrics: raft.server_metrics() });
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, node: &Node) -> Link {
        Link {
            clock: self.clock,
            peer: self.peers.get(target, &node.address),
            node: self.node,
            fsyncs: self.fsyncs.clone(),
            latency: self.latency.clone(),
            peer_acks: self.peer_acks.clone(),
            core: self.core.clone(),
            number: self.links.fetch_add(1, Relaxed) + 1,
            used: false,
            notifications: CommitNotifications::default(),
            snapshot_backoff: SNAPSHOT_BACKOFF_MIN,
        }
    }
}

/// openraft's connection to one member.
#[derive(Debug)]
pub struct Link {
    clock: Clock,
    peer: Arc<Peer>,
    node: u64,
    fsyncs: FsyncTracker,
    latency: FsyncLatency,
    peer_acks: PeerAcks,
    core: Arc<OnceLock<Core>>,
    /// Number of this link. Later links have higher numbers.
    number: u64,
    /// Whether an append has been answered over this link. openraft sends several appends only over a link for
    /// replication. For the question before a read it makes a new link.
    used: bool,
    notifications: CommitNotifications,
    /// Backoff before the next snapshot, if this one is rejected.
    snapshot_backoff: Duration,
}

/// Reasons for which a wait ended without an answer.
enum Ended {
    /// The call itself failed.
    Call(CallError),
    /// No data moved for too long, or the answer came too late.
    TimedOut,
    /// This node does not lead under this vote any more, the peer is no member any more, or a newer link sends entries.
    Replaced,
    /// The peer holds a newer vote.
    HigherVote(Vote),
}

/// Time that a call may take.
enum CallTimeout {
    /// The call ends at this moment.
    Until(Instant),
    /// The call goes on as long as data moves, with idle periods of at most this length.
    WhileMoving(Duration),
}

impl Link {
    /// Converts to openraft's errors: unreachable (openraft backs off before the next attempt), timed out, or anything
    /// else.
    fn error(&self, ended: Ended, action: RPCTypes, option: &RPCOption) -> RpcError {
        match ended {
            Ended::Call(CallError::Unreachable) => RPCError::Unreachable(Unreachable::new(&CallError::Unreachable)),
            Ended::Call(CallError::TimedOut) | Ended::TimedOut => {
                RPCError::Timeout(Timeout { action, id: self.node, target: self.peer.id(), timeout: option.hard_ttl() })
            }
            Ended::Call(CallError::Lost(error)) => RPCError::Network(NetworkError::new(&error)),
            Ended::Replaced | Ended::HigherVote(_) => RPCError::Network(NetworkError::new(&replaced())),
        }
    }

    /// Whether this node still leads under this vote, and the peer is a member.
    fn has_leader_role(&self, vote: &Vote) -> bool {
        self.core.get().is_none_or(|core| {
            let metrics = core.metrics.borrow();
            let is_member = metrics.membership_config.nodes().any(|(id, _)| *id == self.peer.id());
            metrics.state == ServerState::Leader && metrics.vote == *vote && is_member
        })
    }

    /// Waits for a link to the peer. The peer is dialled all the time, so one heartbeat is enough.
    async fn connected(&self) -> Result<(), Ended> {
        tokio::time::timeout(HEARTBEAT, self.peer.wait_connected())
            .await
            .map_err(|_| Ended::Call(CallError::Unreachable))
    }

    /// The newer vote that the peer has reported in a datagram, if there is one.
    fn higher_vote(&self, vote: &Vote) -> Option<Vote> {
        let seen = vote_in(self.peer.stats().last_vote()?.vote);
        (seen > *vote).then_some(seen)
    }

    /// Fsync latency of the peer if its disk is slow, and zero otherwise.
    fn peer_fsync(&self) -> Duration {
        self.peer.stats().slow_fsync(self.clock.now()).unwrap_or_default()
    }

    /// Sends a heartbeat in place of data to a peer whose disk is nearly full ([`crate::raft::monitor::disk_space`]). Returns the peer's
    /// newer vote, if it has one.
    ///
    /// # Errors
    /// [`Unreachable`] otherwise. openraft then retries after [`RAFT_BACKOFF`], and purges its log as for a dead peer.
    async fn heartbeat_while_paused(&self, vote: &Vote, leader_commit: Option<WireLogId>) -> Result<Vote, Unreachable> {
        if let Some(higher) = self.higher_vote(vote) {
            self.settle().await;
            return Ok(higher);
        }
        self.peer.send_datagram(&Datagram::Heartbeat { vote: vote_out(vote), leader_commit });
        Err(Unreachable::new(&io::Error::other("replication is paused, because the peer's disk is nearly full")))
    }

    /// Waits for the answer to a leader's call. After each [`HEARTBEAT`] without an answer, the peer is sent a
    /// heartbeat as a datagram.
    async fn await_with_heartbeats<T>(
        &self,
        call: impl Future<Output = Result<T, CallError>>,
        vote: &Vote,
        leader_commit: Option<WireLogId>,
        timeout: CallTimeout,
    ) -> Result<T, Ended> {
        let mut call = pin!(call);
        let (mut moved, mut moved_at) = (self.peer.moved(), self.clock.now());
        let mut next = moved_at + HEARTBEAT;
        loop {
            if let Ok(answer) = tokio::time::timeout_at(next, call.as_mut()).await {
                return answer.map_err(Ended::Call);
            }
            let now = self.clock.now();
            next = (next + HEARTBEAT).max(now);
            if !self.has_leader_role(vote) {
                return Err(Ended::Replaced);
            }
            if let Some(higher) = self.higher_vote(vote) {
                return Err(Ended::HigherVote(higher));
            }
            match timeout {
                CallTimeout::Until(end) if now >= end => return Err(Ended::TimedOut),
                CallTimeout::Until(_) => {}
                CallTimeout::WhileMoving(idle_timeout) => {
                    if self.peer.stats().has_newer_sender(self.number) {
                        return Err(Ended::Replaced);
                    }
                    if self.peer.moved() != moved {
                        (moved, moved_at) = (self.peer.moved(), now);
                    } else if now - moved_at >= idle_timeout {
                        // A connection can live on while its streams are stuck. Each further call would wait for
                        // nothing too.
                        self.peer.redial();
                        return Err(Ended::TimedOut);
                    }
                }
            }
            self.peer.send_datagram(&Datagram::Heartbeat { vote: vote_out(vote), leader_commit });
        }
    }

    /// Waits, with a timeout, until openraft's core has processed the earlier answers of this link.
    ///
    /// After an answer with a newer vote, openraft ends its task for the peer. The core may still want to send a
    /// snapshot through that task, because of an earlier answer. openraft 0.9.25 takes the missing task for a failed
    /// disk and stops permanently ("replication channel closed"). So an answer with a newer vote waits here. It waits
    /// for two questions to the core, because a single one may overtake the reports of openraft's tasks.
    async fn settle(&self) {
        let Some(Core { raft, .. }) = self.core.get() else { return };
        let settled = async {
            for _ in 0..2 {
                if raft.with_raft_state(|_| ()).await.is_err() {
                    return;
                }
            }
        };
        // A leader that was deposed has no reason to hurry.
        let _ = tokio::time::timeout(RAFT_CORE_TIMEOUT, settled).await;
    }

    /// Whether an append without entries is sent as a datagram, and taken for answered at once.
    ///
    /// That is so on a high-latency link, if the peer has followed this leader a moment ago. Otherwise each entry would
    /// wait for the answer to the heartbeat before it, which is a second round trip. openraft takes the answer for a
    /// match at the previous entry. That is correct, because a heartbeat names the last entry that has matched.
    fn sends_as_datagram(&self, vote: &Vote) -> bool {
        self.is_followed(vote, HEARTBEAT * 3) && self.peer.round_trip() > LONG_ROUND_TRIP
    }

    /// Whether this is a link for replication, and the peer has followed this leader within this time.
    fn is_followed(&self, vote: &Vote, within: Duration) -> bool {
        let follows = |last: LastVote| vote_in(last.vote) == *vote && self.clock.now() - last.at < within;
        self.used && self.peer.stats().last_vote().is_some_and(follows)
    }

    /// Delays an append that only reports a commit, if that is likely to help ([`super::commit_notification`]). Returns whether an
    /// entry arrived meanwhile. The append is then dropped and treated as answered, as in [`Link::sends_as_datagram`].
    async fn is_overtaken(&mut self, rpc: &AppendEntriesRequest<TypeConfig>) -> bool {
        // On a high-latency link no entry waits for a commit notification.
        let Some(matched) = rpc.prev_log_id.filter(|_| !self.sends_as_datagram(&rpc.vote)) else { return false };
        // A peer that has been silent for longer needs the append as a heartbeat.
        if !self.is_followed(&rpc.vote, HEARTBEAT / 2) || !self.notifications.is_worth_holding() {
            return false;
        }
        let is_overtaken =
            tokio::time::timeout(COMMIT_NOTIFICATION_DELAY, self.fsyncs.begun_after(matched.index)).await.is_ok();
        self.notifications.held(is_overtaken);
        is_overtaken
    }

    /// Takes as many of the entries as the link carries in a moment, and at least one. The second value is their weight
    /// in bytes.
    fn portion(&self, entries: &[Entry<TypeConfig>]) -> (Vec<LogEntry>, usize) {
        let most = self.peer.stats().append_bytes();
        let (mut portion, mut bytes) = (Vec::with_capacity(entries.len()), 0);
        for entry in entries.iter().map(entry_out) {
            if bytes + entry.weight() > most && !portion.is_empty() {
                break;
            }
            bytes += entry.weight();
            portion.push(entry);
        }
        (portion, bytes)
    }

    async fn append(&self, rpc: &AppendEntriesRequest<TypeConfig>) -> Result<AppendEntriesResponse<u64>, Ended> {
        trace_hooks::emit(Step::Led(vote_out(&rpc.vote)));
        let stats = self.peer.stats();
        let leader_commit = rpc.leader_commit.as_ref().map(log_id_out);
        let (entries, bytes) = self.portion(&rpc.entries);
        let request = PeerRequest::Append {
            vote: vote_out(&rpc.vote),
            prev_log_id: rpc.prev_log_id.as_ref().map(log_id_out),
            leader_commit,
            entries: entries.iter().map(LogEntry::as_wire).collect(),
        };
        let round_trip = self.peer.round_trip();
        if stats.is_slow_for_the_first_time(round_trip > ROUND_TRIP_MAX) {
            let peer = format_args!("{:016x}", self.peer.id());
            tracing::warn!(peer, ?round_trip, "the round trip to a peer is too long; writes may time out");
        }
        let begin = self.clock.now();
        let (lane, timeout) = if entries.is_empty() {
            (Lane::Heartbeat, CallTimeout::Until(begin + ELECTION_TIMEOUT_MIN + 3 * round_trip))
        } else {
            stats.send_as(self.number);
            (Lane::Append, CallTimeout::WhileMoving(APPEND_STALL + 3 * round_trip + 2 * self.peer_fsync()))
        };
        if bytes * 2 > stats.append_bytes() {
            // This append will take a while. A heartbeat that is sent later would not arrive sooner.
            self.peer.send_datagram(&Datagram::Heartbeat { vote: vote_out(&rpc.vote), leader_commit });
        }
        let call = self.peer.call(lane, &request, CALL_BACKSTOP);
        let answer = self.await_with_heartbeats(call, &rpc.vote, leader_commit, timeout).await;
        if let (Err(Ended::TimedOut), Lane::Append) = (&answer, lane) {
            stats.took_too_long();
            tracing::info!(
                peer = format_args!("{:016x}", self.peer.id()),
                bytes,
                ?round_trip,
                "an append has stalled; reducing the append size"
            );
        }
        let outcome = match answer? {
            PeerReply::Append(outcome) => outcome,
            other => return Err(Ended::Call(CallError::Lost(unexpected(&other)))),
        };
        if !entries.is_empty() {
            // Smaller appends do not make a disk faster. An append may wait for an earlier fsync and for its own.
            stats.took(bytes, (self.clock.now() - begin).saturating_sub(2 * self.peer_fsync()));
        }
        let vote = match outcome {
            AppendOutcome::HigherVote(vote) => vote,
            _ => vote_out(&rpc.vote),
        };
        stats.note_vote(vote, self.clock.now());
        if let AppendOutcome::Success = outcome {
            // The entries are on the follower's disk. An answer that does not wait for the disk must not be recorded
            // here.
            let sent = entries.last().map(|entry| entry.log_id);
            if let Some(upto) = sent.or(rpc.prev_log_id.as_ref().map(log_id_out)) {
                self.peer_acks.record_ack(self.peer.id(), upto);
            }
        }
        Ok(match outcome {
            AppendOutcome::Success if entries.len() < rpc.entries.len() => {
                AppendEntriesResponse::PartialSuccess(entries.last().map(|entry| log_id_in(entry.log_id)))
            }
            AppendOutcome::Success => AppendEntriesResponse::Success,
            AppendOutcome::Partial(upto) => AppendEntriesResponse::PartialSuccess(upto.map(log_id_in)),
            AppendOutcome::Conflict => AppendEntriesResponse::Conflict,
            AppendOutcome::HigherVote(vote) => AppendEntriesResponse::HigherVote(vote_in(vote)),
        })
    }
}

fn replaced() -> io::Error {
    io::Error::other("this node does not lead any more, or sends over a newer link")
}

fn unexpected(reply: &PeerReply) -> io::Error {
    match reply {
        PeerReply::Failed { reason } => io::Error::other(reason.clone()),
        _ => io::Error::other("unexpected reply from the peer"),
    }
}

impl RaftNetwork<TypeConfig> for Link {
    async fn append_entries(
        &mut self,
        mut rpc: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RpcError> {
        if let Some(commit) = rpc.leader_commit {
            // openraft counts this node's copy as soon as the log thread has received it. The peer applies an entry
            // when it learns that it is committed, so this copy has to be on disk first. It nearly always is, because
            // the followers' fsyncs came later.
            match tokio::time::timeout(HEARTBEAT, self.fsyncs.upto(commit.index)).await {
                Ok(synced) => synced.map_err(|error| RPCError::Network(NetworkError::new(&error)))?,
                // A leader with a hanging disk becomes silent here, and another node takes over.
                Err(_) if self.latency.busy_for() > LEADER_FSYNC_TIMEOUT + 2 * self.peer_fsync() => {
                    return Err(self.error(Ended::TimedOut, RPCTypes::AppendEntries, &option));
                }
                // The append still serves as a heartbeat, and a later one reports the commit.
                Err(_) => rpc.leader_commit = None,
            }
        }
        if !rpc.entries.is_empty() && self.peer.stats().is_paused() {
            let higher = self.heartbeat_while_paused(&rpc.vote, rpc.leader_commit.as_ref().map(log_id_out)).await;
            return higher.map(AppendEntriesResponse::HigherVote).map_err(RPCError::Unreachable);
        }
        let is_new_commit = self.notifications.is_new_commit(rpc.leader_commit.as_ref().map(log_id_out));
        if is_new_commit && rpc.entries.is_empty() && self.is_overtaken(&rpc).await {
            return Ok(AppendEntriesResponse::Success);
        }
        let failed = |ended| self.error(ended, RPCTypes::AppendEntries, &option);
        self.connected().await.map_err(failed)?;
        if rpc.entries.is_empty() && self.sends_as_datagram(&rpc.vote) {
            let leader_commit = rpc.leader_commit.as_ref().map(log_id_out);
            self.peer.send_datagram(&Datagram::Heartbeat { vote: vote_out(&rpc.vote), leader_commit });
            return Ok(AppendEntriesResponse::Success);
        }
        let answer = match self.append(&rpc).await {
            Ok(answer) => Ok(answer),
            Err(Ended::HigherVote(vote)) => Ok(AppendEntriesResponse::HigherVote(vote)),
            Err(ended) => Err(failed(ended)),
        };
        if let Ok(AppendEntriesResponse::HigherVote(_)) = answer {
            self.settle().await;
        }
        self.used = true;
        answer
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, option: RPCOption) -> Result<VoteResponse<u64>, RpcError> {
        let request =
            PeerRequest::Vote { vote: vote_out(&rpc.vote), last_log_id: rpc.last_log_id.as_ref().map(log_id_out) };
        trace_hooks::emit(Step::Voted(vote_out(&rpc.vote)));
        // Without a link the request is dropped soon. Otherwise it would reach a node that returns much later.
        let link = tokio::time::timeout(ELECTION_TIMEOUT_MIN + 2 * self.peer.round_trip(), self.peer.wait_connected());
        link.await.map_err(|_| self.error(Ended::Call(CallError::Unreachable), RPCTypes::Vote, &option))?;
        match self.peer.call(Lane::Vote, &request, VOTE_TIMEOUT).await {
            Ok(PeerReply::Vote { vote, granted, last_log_id }) => {
                Ok(VoteResponse::new(vote_in(vote), last_log_id.map(log_id_in), granted))
            }
            Ok(other) => Err(RPCError::Network(NetworkError::new(&unexpected(&other)))),
            Err(error) => Err(self.error(Ended::Call(error), RPCTypes::Vote, &option)),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<TypeConfig>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<TypeConfig, Fatal<u64>>> {
        let failed = |error: &(dyn std::error::Error + 'static)| {
            StreamingError::Network(NetworkError::from(AnyError::error(error.to_string())))
        };
        if self.peer.stats().is_paused() {
            let higher = self.heartbeat_while_paused(&vote, None).await;
            return higher.map(SnapshotResponse::new).map_err(StreamingError::Unreachable);
        }
        let (backoff, refused) = (self.snapshot_backoff, AtomicBool::new(false));
        let transfer = async {
            let file = tokio::task::spawn_blocking(move || snapshot.snapshot.into_file())
                .await
                .map_err(|error| failed(&error))?
                .map_err(|error| failed(&error))?;
            // The file may be newer than the snapshot that openraft asked for, so it has its own header.
            let meta = super::snapshot::meta(
                file.applied().map(log_id_in),
                super::types::stored_membership_in(file.membership()),
            );
            let header = header_out(&meta, file.bytes(), file.sha256());
            let content = file.open().map_err(|error| failed(&error))?;
            tracing::info!(peer = format_args!("{:016x}", self.peer.id()), bytes = file.bytes(), "sending a snapshot");
            let request = PeerRequest::Snapshot { vote: vote_out(&vote), header };
            let call = self.peer.call_with_content(&request, content, SNAPSHOT_CHUNK_BYTES, SNAPSHOT_TIME_MAX);
            match self.await_with_heartbeats(call, &vote, None, CallTimeout::WhileMoving(SNAPSHOT_STALL)).await {
                Ok(PeerReply::Snapshot { vote }) => Ok(SnapshotResponse::new(vote_in(vote))),
                Ok(other) => {
                    refused.store(true, Relaxed);
                    let reason = unexpected(&other);
                    tracing::warn!(peer = format_args!("{:016x}", self.peer.id()), %reason, "a snapshot was not taken");
                    Err(failed(&reason))
                }
                Err(Ended::HigherVote(vote)) => Ok(SnapshotResponse::new(vote)),
                Err(Ended::Call(CallError::Unreachable)) => {
                    Err(StreamingError::Unreachable(Unreachable::new(&CallError::Unreachable)))
                }
                Err(Ended::Call(error)) => Err(failed(&error)),
                Err(Ended::TimedOut) => Err(failed(&CallError::TimedOut)),
                Err(Ended::Replaced) => Err(failed(&replaced())),
            }
        };
        let paced = async {
            let result = transfer.await;
            if result.is_err() {
                // openraft tries again at once, and each attempt reads the whole state.
                tokio::time::sleep(backoff).await;
            }
            result
        };
        let result = tokio::select! {
            result = paced => result,
            closed = cancel => Err(StreamingError::Closed(closed)),
        };
        if result.as_ref().is_ok_and(|response| response.vote > vote) {
            self.settle().await;
        }
        self.snapshot_backoff =
            if refused.load(Relaxed) { (backoff * 2).min(SNAPSHOT_BACKOFF_MAX) } else { SNAPSHOT_BACKOFF_MIN };
        result
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(RAFT_BACKOFF))
    }
}
