//! openraft's network over [`crate::quic`], for leaders and candidates.
//!
//! openraft leaves all timeouts to a [`Link`], which adapts them to the round trip and the peer's disk. Appends are
//! pipelined on one stream. Heartbeats have a stream of their own, which overtakes it. docs/adr/0058 has the reasons.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures_util::future::ready;
use futures_util::{FutureExt as _, Stream, StreamExt as _, stream};
use node_base::env::Clock;
use node_base::limits::{ELECTION_TIMEOUT, HEARTBEAT, LEADER_FSYNC_TIMEOUT, ROUND_TRIP_MAX};
use node_base::trace_hooks::{self, EdgeCase, Step};
use node_storage::raft_log::entry::LogEntry;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest, VoteResponse};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use wire::replication::entry::LogId as WireLogId;
use wire::replication::rpc::{AppendOutcome, Heartbeat, PeerReply, PeerRequest};

use super::commit_notification::CommitNotifications;
use super::log_storage::RaftLog;
use super::snapshot::{Snapshot, SnapshotContent, header_of};
use super::transfers::Transfers;
use super::types::{LogId, Peer as Node, TypeConfig, Vote, entry_out, log_id_in, log_id_out, vote_in, vote_out};
use crate::quic::endpoint::Peers;
use crate::quic::peer::{Lane, Peer, Replies, Requests};

/// Appends that may be unanswered at a time on a long link: the entries of one round trip, and their commits.
const APPENDS_IN_FLIGHT_MAX: u32 = 8;

/// Round trip from which a link counts as long.
const LONG_ROUND_TRIP: Duration = Duration::from_millis(20);

/// Time for the answer to an append, besides round trips, fsyncs and the transfer.
const APPEND_TIMEOUT: Duration = Duration::from_secs(3);

/// Rate for which the timeout of an append allows at first, in bytes per millisecond: 64 kbit/s.
const BYTES_PER_MS_START: u64 = 8;

/// Time for the answer to a heartbeat or a pre-vote, besides round trips. Either is repeated soon.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);

/// Time that a candidate waits for a vote, which the voter has to fsync first. A late answer does no harm and nothing
/// else waits for it, so this only frees the stream.
const VOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a commit notification waits to piggyback on an entry. This is tokio's timer resolution, and enough for a
/// writer on a LAN to receive its reply and send the next message.
const COMMIT_NOTIFICATION_DELAY: Duration = Duration::from_millis(1);

/// Backoff before another snapshot is built for a follower that rejected the last one. It doubles up to
/// [`SNAPSHOT_BACKOFF_MAX`] while the follower reports that it cannot accept one.
const SNAPSHOT_BACKOFF_MIN: Duration = Duration::from_secs(1);

/// Maximum snapshot backoff. A snapshot costs a pass over the whole state, and only an operator can free disk space.
const SNAPSHOT_BACKOFF_MAX: Duration = Duration::from_secs(16);

/// Time without progress after which a snapshot transfer is abandoned.
const SNAPSHOT_STALL: Duration = Duration::from_secs(60);

/// Slowest rate at which a receiver verifies and installs a snapshot, in bytes per second. It is silent meanwhile.
const INSTALL_BYTES_PER_S_MIN: u64 = 1 << 20;

type Append = AppendEntriesRequest<TypeConfig>;
type Answer = Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>;

/// After this error openraft backs off. Nothing that fails here would succeed if it were repeated at once.
fn failed(reason: impl ToString) -> Unreachable<TypeConfig> {
    Unreachable::from_string(reason)
}

fn unexpected(reply: PeerReply) -> Unreachable<TypeConfig> {
    match reply {
        PeerReply::Failed { reason } => failed(reason),
        _ => failed("unexpected reply from the peer"),
    }
}

/// Makes a [`Link`] for each member that openraft asks for.
#[derive(Debug)]
pub(in crate::raft) struct Network {
    pub(in crate::raft) clock: Clock,
    pub(in crate::raft) peers: Arc<Peers>,
    pub(in crate::raft) log: RaftLog,
    pub(in crate::raft) transfers: Arc<Transfers>,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, node: &Node) -> Link {
        let peer = self.peers.get(target, &node.address);
        let log = self.log.clone();
        Link {
            clock: self.clock,
            peer,
            log,
            transfers: self.transfers.clone(),
            is_for_heartbeats: false,
            bytes_per_ms: BYTES_PER_MS_START.into(),
            snapshot_backoff: SNAPSHOT_BACKOFF_MIN,
        }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Node) -> Link {
        Link { is_for_heartbeats: true, ..self.new_client(target, node).await }
    }
}

/// openraft's connection to one member.
#[derive(Debug)]
pub(in crate::raft) struct Link {
    clock: Clock,
    peer: Arc<Peer>,
    log: RaftLog,
    transfers: Arc<Transfers>,
    is_for_heartbeats: bool,
    /// Rate for which the timeout of an append allows. Each timeout halves it, so that a slower link makes progress too.
    bytes_per_ms: AtomicU64,
    /// Backoff before the next snapshot, if this one is rejected.
    snapshot_backoff: Duration,
}

/// An append that waits for its answer.
struct InFlight {
    prev: Option<LogId>,
    last: Option<LogId>,
    bytes: usize,
}

impl InFlight {
    fn new(append: &Append, entries: &[LogEntry]) -> Self {
        let bytes = entries.iter().map(LogEntry::weight).sum();
        InFlight { prev: append.prev_log_id, last: append.last_log_id(), bytes }
    }
}

impl Link {
    /// Fsync latency of the peer if its disk is slow, and zero otherwise.
    fn peer_fsync(&self) -> Duration {
        self.peer.stats().slow_fsync(self.clock.now()).unwrap_or_default()
    }

    /// Appends that may be unanswered now; a divisor of [`APPENDS_IN_FLIGHT_MAX`]. A follower fsyncs one after the
    /// other, so each adds to its lag, whereas entries that wait here share an append.
    fn window(&self) -> u32 {
        if !self.peer_fsync().is_zero() {
            1
        } else if self.peer.round_trip() < LONG_ROUND_TRIP {
            // A commit notification, and the next entry.
            2
        } else {
            APPENDS_IN_FLIGHT_MAX
        }
    }

    /// Fails if this node's disk hangs. The leader then becomes silent, and another node takes over.
    fn check_own_disk(&self) -> Result<(), Unreachable<TypeConfig>> {
        let hangs = self.log.store().latency().busy_for() > LEADER_FSYNC_TIMEOUT + 2 * self.peer_fsync();
        if hangs { Err(failed("the leader's disk hangs")) } else { Ok(()) }
    }

    /// Fails while the peer is to get no data ([`crate::raft::monitor::disk_space`]). openraft then purges its log as
    /// for a dead peer, and heartbeats go on.
    fn check_peer_disk(&self) -> Result<(), Unreachable<TypeConfig>> {
        if self.peer.stats().is_paused() { Err(failed("the peer's disk is nearly full")) } else { Ok(()) }
    }

    /// Converts an append. It reports only a commit that is on this node's disk: the follower records that as
    /// acknowledged ([`crate::raft::monitor::rollback_guard`]), and a quorum need not include the leader.
    fn request<'a>(&self, append: &Append, entries: &'a [LogEntry]) -> PeerRequest<'a> {
        trace_hooks::emit(Step::Led(vote_out(&append.vote)));
        let is_durable = |commit: &WireLogId| *self.log.durable_end().borrow() > commit.index;
        PeerRequest::Append {
            vote: vote_out(&append.vote),
            prev_log_id: append.prev_log_id.as_ref().map(log_id_out),
            leader_commit: append.leader_commit.as_ref().map(log_id_out).filter(is_durable),
            entries: entries.iter().map(LogEntry::as_wire).collect(),
        }
    }

    fn answer(&self, sent: &InFlight, reply: PeerReply) -> Answer {
        match (reply, sent.prev) {
            (PeerReply::Append(AppendOutcome::Success), _) => {
                let acks = self.log.store().peer_acks();
                sent.last.iter().for_each(|last| acks.record_ack(self.peer.id(), log_id_out(last)));
                Ok(Ok(sent.last))
            }
            (PeerReply::Append(AppendOutcome::Conflict), Some(log_id)) => {
                Ok(Err(AppendError::Conflict { log_id, hint: None }))
            }
            (PeerReply::Append(AppendOutcome::HigherVote(vote)), _) => Ok(Err(AppendError::HigherVote(vote_in(vote)))),
            (other, _) => Err(unexpected(other).into()),
        }
    }

    /// Writes appends to a stream until `appends` ends.
    async fn send_appends(
        &self,
        appends: impl Stream<Item = Append> + Unpin,
        mut requests: Requests,
        in_flight: mpsc::Sender<(InFlight, OwnedSemaphorePermit)>,
    ) -> Result<(), Unreachable<TypeConfig>> {
        let mut notifications = CommitNotifications::default();
        let mut appends = appends.fuse();
        let window = Arc::new(Semaphore::new(APPENDS_IN_FLIGHT_MAX as usize));
        while let Ok(permit) = window.clone().acquire_many_owned(APPENDS_IN_FLIGHT_MAX / self.window()).await
            && let Some(mut append) = appends.next().await
        {
            if append.entries.is_empty() && notifications.is_worth_holding() {
                let next = timeout(COMMIT_NOTIFICATION_DELAY, appends.next()).await.ok().flatten();
                notifications.held(next.is_some());
                append = next.unwrap_or(append);
            }
            if let (Some(commit), []) = (append.leader_commit, &*append.entries) {
                // The commit is all that this append says. If it stays late, a heartbeat reports it.
                let _ = timeout(HEARTBEAT, self.log.durable_end().wait_for(|end| *end > commit.index)).await;
            }
            self.check_own_disk().and(self.check_peer_disk())?;
            let entries = Vec::from_iter(append.entries.iter().map(entry_out));
            in_flight.send((InFlight::new(&append, &entries), permit)).await.map_err(failed)?;
            requests.send(&self.request(&append, &entries)).await.map_err(failed)?;
        }
        Ok(())
    }

    /// Reads the answer to the oldest append in flight.
    async fn receive_answer(&self, sent: InFlight, replies: &mut Replies) -> Answer {
        let bytes_per_ms = self.bytes_per_ms.load(Relaxed);
        let transfer = Duration::from_millis(sent.bytes as u64 / bytes_per_ms);
        let time = APPEND_TIMEOUT + 3 * self.peer.round_trip() + 2 * self.peer_fsync() + transfer;
        let Ok(reply) = timeout(time, replies.next()).await else {
            // Commit notifications go on during a transfer, and wait for the installation. A redial would abort it.
            if self.transfers.is_sending_to(self.peer.id()) {
                return Err(failed("the peer is installing a snapshot").into());
            }
            tracing::info!(peer = format_args!("{:016x}", self.peer.id()), sent.bytes, "an append has stalled");
            self.bytes_per_ms.store(bytes_per_ms.div_ceil(2), Relaxed);
            // A connection can live on while its streams are stuck.
            self.peer.redial();
            return Err(failed("the append has stalled").into());
        };
        self.answer(&sent, reply.map_err(failed)?)
    }

    async fn replicate(
        &self,
        appends: impl Stream<Item = Append> + Send + Unpin + 'static,
    ) -> Result<BoxStream<'_, Answer>, RPCError<TypeConfig>> {
        self.check_peer_disk()?;
        // The peer is dialled all the time, so one heartbeat is enough.
        let (requests, replies) =
            timeout(HEARTBEAT, self.peer.open(Lane::Append)).await.map_err(failed)?.map_err(failed)?;
        let (in_flight, unanswered) = mpsc::channel(APPENDS_IN_FLIGHT_MAX as usize);
        let sending = self.send_appends(appends, requests, in_flight).into_stream();
        let answers = stream::unfold((unanswered, replies), move |(mut unanswered, mut replies)| async move {
            let (sent, _permit) = unanswered.recv().await?;
            let answer = self.receive_answer(sent, &mut replies).await;
            Some((answer, (unanswered, replies)))
        });
        Ok(stream::select(sending.filter_map(|sent| ready(sent.err().map(|error| Err(error.into())))), answers).boxed())
    }

    async fn send_snapshot(&self, vote: Vote, content: SnapshotContent) -> Result<PeerReply, Unreachable<TypeConfig>> {
        let _transfer = self.transfers.begin(self.peer.id());
        let created = tokio::task::spawn_blocking(move || content.into_file()).await.map_err(failed)?;
        let file = created.inspect_err(|_| self.transfers.note_failed_creation()).map_err(failed)?;
        tracing::info!(peer = format_args!("{:016x}", self.peer.id()), bytes = file.bytes(), "sending a snapshot");
        // The file may be newer than the snapshot that openraft asked for, so it has its own header.
        let request = PeerRequest::Snapshot { vote: vote_out(&vote), header: header_of(&file) };
        let install = Duration::from_secs(file.bytes() / INSTALL_BYTES_PER_S_MIN);
        self.peer
            .call_with_content(&request, file.open().map_err(failed)?, SNAPSHOT_STALL, install)
            .await
            .map_err(failed)
    }
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = SnapshotContent;

    /// Sends a heartbeat. openraft sends the next one only after the answer, which takes too long on a slow or lossy
    /// link. So datagrams keep the follower's failure detector quiet meanwhile.
    async fn append_entries(&mut self, heartbeat: Append, _: RPCOption) -> Answer {
        self.check_own_disk()?;
        let request = self.request(&heartbeat, &[]);
        let round_trip = self.peer.round_trip();
        if self.peer.stats().is_slow_for_the_first_time(round_trip > ROUND_TRIP_MAX) {
            let peer = format_args!("{:016x}", self.peer.id());
            tracing::warn!(peer, ?round_trip, "the round trip to a peer is too long; writes may time out");
        }
        let mut call = pin!(self.peer.call(Lane::Heartbeat, &request, PROBE_TIMEOUT + 3 * round_trip));
        let sent_at = self.clock.now();
        loop {
            match timeout(HEARTBEAT, &mut call).await {
                Ok(reply) => return self.answer(&InFlight::new(&heartbeat, &[]), reply.map_err(failed)?),
                Err(_) => self.peer.send_datagram(&Heartbeat { vote: vote_out(&heartbeat.vote) }),
            }
            if self.clock.now() - sent_at > ELECTION_TIMEOUT {
                trace_hooks::reached(EdgeCase::HeartbeatOutlastsElectionTimeout);
            }
        }
    }

    fn stream_append<'s, S>(
        &'s mut self,
        appends: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Answer>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = Append> + Send + Unpin + 'static,
    {
        match self.is_for_heartbeats {
            true => openraft::network::stream_append_sequential(self, appends, option),
            false => self.replicate(appends).boxed(),
        }
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let pre_vote = PeerRequest::PreVote { last_log_id: request.last_log_id.as_ref().map(log_id_out) };
        match self.peer.call(Lane::Vote, &pre_vote, PROBE_TIMEOUT + 2 * self.peer.round_trip()).await.map_err(failed)? {
            PeerReply::PreVote { granted: true } => Ok(VoteResponse::new(request.vote, None, true)),
            // A refusal would have to name the voter's vote, which the reply lacks.
            other => Err(unexpected(other).into()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let vote = vote_out(&request.vote);
        let last_log_id = request.last_log_id.as_ref().map(log_id_out);
        trace_hooks::emit(Step::Voted(vote));
        // Without a link the request is dropped soon. Otherwise it would reach a node that returns much later.
        timeout(PROBE_TIMEOUT + 2 * self.peer.round_trip(), self.peer.wait_connected()).await.map_err(failed)?;
        match self
            .peer
            .call(Lane::Vote, &PeerRequest::Vote { vote, last_log_id }, VOTE_TIMEOUT)
            .await
            .map_err(failed)?
        {
            PeerReply::Vote { vote, granted, last_log_id } => {
                Ok(VoteResponse::new(vote_in(vote), last_log_id.map(log_id_in), granted))
            }
            other => Err(unexpected(other).into()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        self.check_peer_disk()?;
        // Each attempt reads the whole state, which is wasted without a link.
        timeout(HEARTBEAT, self.peer.wait_connected()).await.map_err(failed)?;
        let transfer = async {
            let (error, next_backoff) = match self.send_snapshot(vote, snapshot.snapshot).await {
                Ok(PeerReply::Snapshot { vote }) => return Ok(SnapshotResponse::new(vote_in(vote))),
                Ok(other) => {
                    let reason = unexpected(other);
                    tracing::warn!(peer = format_args!("{:016x}", self.peer.id()), %reason, "a snapshot was not taken");
                    (reason, (2 * self.snapshot_backoff).min(SNAPSHOT_BACKOFF_MAX))
                }
                Err(error) => (error, SNAPSHOT_BACKOFF_MIN),
            };
            tokio::time::sleep(std::mem::replace(&mut self.snapshot_backoff, next_backoff)).await;
            Err(error.into())
        };
        tokio::select! {
            result = transfer => result,
            closed = cancel => Err(StreamingError::Closed(closed)),
        }
    }
}
