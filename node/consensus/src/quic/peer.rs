//! The outgoing link to one peer, and calls over it.
//!
//! Dialling has a task of its own, so that a cancelled call never ends a connection attempt. Streams are long-lived: a
//! call takes one out of its lane, and puts it back when the answer has come. A cancelled call drops its stream, which
//! resets it, and the lane opens a new one.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, mem};

use node_base::env::Clock;
use node_base::host::unmapped;
use node_base::limits::DIAL_TIMEOUT;
use node_base::task;
use node_base::trace_hooks::{self, EdgeCase};
use quinn::{Connection, ConnectionError, RecvStream, SendStream, VarInt};
use tokio::sync::{Notify, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use wire::limits::{PEER_FRAME_BYTES_MAX, SNAPSHOT_CHUNK_BYTES};
use wire::replication::rpc::{Heartbeat, Hello, PeerReply, PeerRequest};
use wire::replication::{decode, encode};

use super::address_book::AddressBook;
use super::connection::{CLOSED, NOT_A_MEMBER_YET, close_when_silent, is_starting, key_of};
use super::dial;
use super::dialler::Dialler;
use super::frame::{encode_frame, expect_message, read_frame, write_frame};
use super::incarnations::{KeyCheck, Registration, answers_now, close_as_dead};
use super::link_stats::LinkStats;
use super::release::{self, OtherRelease};
use crate::trust::WRONG_SERVER;
use crate::trust::fingerprint::Fingerprint;

/// Delay before another attempt starts alongside an unanswered one. An attempt retransmits with growing backoff, which
/// a peer that has come back should not have to wait for.
const DIAL_AGAIN: Duration = Duration::from_secs(2);

/// Attempts to connect to one peer at the same time: one for each [`DIAL_AGAIN`] of a [`DIAL_TIMEOUT`].
const DIALS_MAX: usize = 4;

/// Backoff after the first failed attempt. It doubles with each failure, up to [`DIAL_BACKOFF_MAX`].
const DIAL_BACKOFF_MIN: Duration = Duration::from_millis(50);

/// Maximum backoff between attempts. A peer that has returned is found within this time.
const DIAL_BACKOFF_MAX: Duration = Duration::from_millis(500);

/// Purpose of a stream. A call in one lane never waits for one in another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Lane {
    /// Votes and pre-votes: rare and urgent.
    Vote,
    /// Heartbeats, which are also the leader's quorum check before a read.
    Heartbeat,
    /// Entries and commit notifications.
    Append,
    /// Snapshot transfer: long, never urgent.
    Snapshot,
    /// Writes on their way to the leader.
    Forward,
    /// Read indexes, which followers ask the leader for.
    Read,
    /// Everything else: members, keys, addresses, clocks.
    Control,
    /// Presence and typing: frequent, never urgent.
    Gossip,
    /// The signals of calls. Users can send many, so they yield to consensus.
    Signal,
    /// The bytes of attachments, which yield to everything else.
    File,
}

impl Lane {
    /// Priority of the lane's data. The larger number is sent first.
    pub(super) fn priority(self) -> i32 {
        match self {
            Lane::Vote | Lane::Heartbeat => 3,
            Lane::Append => 2,
            Lane::Forward | Lane::Read | Lane::Control => 1,
            Lane::Snapshot | Lane::Gossip | Lane::Signal => 0,
            Lane::File => -1,
        }
    }
}

/// Reasons why a call has no answer.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// There was no connection, and nothing was sent.
    #[error("not connected")]
    Unreachable,
    /// The answer did not come in time. The request may have been carried out.
    #[error("no answer in time")]
    TimedOut,
    /// The connection broke, or the answer is malformed. The request may have been carried out.
    #[error("connection lost: {0}")]
    Lost(#[from] io::Error),
}

/// A peer that is dialled for as long as this handle lives.
#[derive(Debug)]
pub struct Peer {
    clock: Clock,
    id: u64,
    shared: Arc<Shared>,
    connection: watch::Receiver<Option<Connection>>,
    streams: Mutex<HashMap<Lane, Stream>>,
    dialling: AbortHandle,
}

/// State that a [`Peer`] shares with its dialling task.
#[derive(Debug)]
struct Shared {
    addresses: watch::Sender<AddressBook>,
    stats: LinkStats,
    /// End of the last link, or the time at which dialling began.
    lost: Mutex<Instant>,
    /// The peer's release, if that has failed the last attempt to connect.
    other_release: Mutex<Option<OtherRelease>>,
    /// Notified when the peer has dialled this node.
    arrived: Notify,
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.dialling.abort();
    }
}

#[derive(Debug)]
struct Stream {
    requests: Requests,
    replies: Replies,
    connection: usize,
}

/// The sending half of a stream.
#[derive(Debug)]
pub struct Requests(SendStream);

impl Requests {
    /// Sends a request. Waits while the stream's window is full.
    ///
    /// # Errors
    /// The stream or its connection has ended.
    pub async fn send(&mut self, request: &PeerRequest<'_>) -> io::Result<()> {
        write_frame(&mut self.0, &encode_frame(request)).await
    }
}

/// The receiving half of a stream. Replies come in the order of the requests.
#[derive(Debug)]
pub struct Replies {
    stream: RecvStream,
    buffer: Vec<u8>,
}

impl Replies {
    /// Reads a reply. After a cancelled call the stream is useless.
    ///
    /// # Errors
    /// The stream or its connection has ended, or the reply is malformed.
    pub async fn next(&mut self) -> io::Result<PeerReply> {
        let frame = read_frame(&mut self.stream, &mut self.buffer, PEER_FRAME_BYTES_MAX).await?;
        decode(frame.ok_or(io::ErrorKind::UnexpectedEof)?).map_err(io::Error::other)
    }
}

impl Peer {
    /// Starts dialling the peer. `reached` is its last working address from before this process started.
    pub(super) fn new(dialler: Arc<Dialler>, id: u64, address: &str, reached: Option<SocketAddr>) -> Self {
        let mut addresses = AddressBook::listed(address);
        addresses.reached = reached;
        let (connected, connection) = watch::channel(None);
        let clock = dialler.clock;
        let addresses = watch::Sender::new(addresses);
        let lost = Mutex::new(clock.now());
        let shared = Arc::new(Shared {
            addresses,
            stats: LinkStats::default(),
            lost,
            other_release: Mutex::default(),
            arrived: Notify::new(),
        });
        let dialling = task::spawn(keep_connected(dialler, id, shared.clone(), connected)).abort_handle();
        Peer { clock, id, shared, connection, streams: Mutex::default(), dialling }
    }

    /// Node id of the peer.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Whether a link to the peer is open.
    pub fn is_connected(&self) -> bool {
        self.connection.borrow().is_some()
    }

    /// The release of a peer that answers, but has no link because it runs another release than this node.
    pub fn other_release(&self) -> Option<OtherRelease> {
        *self.shared.other_release.lock().expect("nobody panics while holding this lock")
    }

    /// Measurements of the link to the peer.
    pub fn stats(&self) -> &LinkStats {
        &self.shared.stats
    }

    /// Round trip to the peer, as last measured.
    pub fn round_trip(&self) -> Duration {
        if let Some(connection) = &*self.connection.borrow() {
            self.shared.stats.measured(connection.rtt());
        }
        self.shared.stats.round_trip()
    }

    /// Bytes of UDP payload that this node has sent on the open link; zero without one.
    pub(super) fn bytes_sent(&self) -> u64 {
        self.connection.borrow().as_ref().map_or(0, |connection| connection.stats().udp_tx.bytes)
    }

    /// Sends a datagram ahead of all stream data. A lost one is not repeated.
    pub fn send_datagram(&self, datagram: &Heartbeat) {
        if let Some(connection) = &*self.connection.borrow() {
            // Fails only on a connection that is ending.
            let _ = connection.send_datagram(encode(datagram).into());
        }
    }

    /// Time since the last link ended, or since dialling began; `None` while a link is open.
    pub fn unreached_for(&self) -> Option<Duration> {
        let lost = *self.shared.lost.lock().expect("nobody panics while holding this lock");
        (!self.is_connected()).then(|| self.clock.now() - lost)
    }

    /// Returns once a link is open.
    pub async fn wait_connected(&self) {
        if self.connected().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Records that the peer has dialled this node, so that the next attempt to reach it begins at once.
    pub fn arrived(&self) {
        self.shared.arrived.notify_one();
    }

    /// Replaces the address in the list of members.
    pub fn set_address(&self, address: &str) {
        self.shared.addresses.send_if_modified(|addresses| {
            let changed = addresses.listed != address;
            if changed {
                address.clone_into(&mut addresses.listed);
            }
            changed
        });
    }

    /// Replaces the address at which the member `reporter` reaches this peer; `None` if it does not reach it.
    pub fn note_address(&self, reporter: u64, address: Option<&str>) {
        self.shared.addresses.send_if_modified(|addresses| addresses.report(reporter, address));
    }

    /// Public key that the peer has proven over the present link.
    pub fn key(&self) -> Option<Fingerprint> {
        key_of(self.connection.borrow().as_ref()?)
    }

    /// Closes the link if its other end has proven another key than `key`, which the log has recorded for this peer.
    pub fn require_key(&self, key: &Fingerprint) {
        if let Some(connection) = &*self.connection.borrow()
            && key_of(connection) != Some(*key)
        {
            connection.close(VarInt::from_u32(0), b"another key is known");
        }
    }

    /// Closes the present link, so that a new one is dialled.
    pub fn redial(&self) {
        if let Some(connection) = &*self.connection.borrow() {
            connection.close(VarInt::from_u32(0), b"no data moves");
        }
    }

    /// Address of the present link and its number.
    pub fn link(&self) -> Option<(SocketAddr, usize)> {
        let connection = self.connection.borrow().clone()?;
        Some((unmapped(connection.remote_address()), connection.stable_id()))
    }

    /// Closes the link with this number, unless its process still answers.
    ///
    /// The caller has found the peer's TCP port closed. That alone does not prove that the process has exited, because
    /// a server that is shutting down closes the port before it has sent its last replies.
    pub async fn end_unless_answered(&self, link: usize) {
        let Some(connection) = self.connection.borrow().clone().filter(|it| it.stable_id() == link) else { return };
        // Probe twice, because a delayed packet from a dead process can be mistaken for the answer to the first probe.
        if !answers_now(&connection).await || !answers_now(&connection).await {
            close_as_dead(&connection);
        }
    }

    /// Address of the present or the last link, and the one in the list of members. Names are not looked up.
    pub fn known_addresses(&self) -> Vec<SocketAddr> {
        let addresses = self.shared.addresses.borrow();
        let listed = node_base::host::literal(&addresses.listed).filter(|listed| addresses.reached != Some(*listed));
        addresses.reached.into_iter().chain(listed).collect()
    }

    /// Sends a request and waits for the reply. `timeout` covers the whole call, including the wait for a link.
    ///
    /// # Errors
    /// See [`CallError`]. Only [`CallError::Unreachable`] guarantees that nothing was sent.
    pub async fn call(&self, lane: Lane, request: &PeerRequest<'_>, timeout: Duration) -> Result<PeerReply, CallError> {
        let mut sent = false;
        let outcome = tokio::time::timeout(timeout, async {
            let mut stream = self.take(lane).await?;
            sent = true;
            stream.requests.send(request).await?;
            let reply = stream.replies.next().await?;
            self.streams.lock().expect("nobody panics while holding this lock").insert(lane, stream);
            Ok(reply)
        })
        .await;
        outcome.unwrap_or(Err(if sent { CallError::TimedOut } else { CallError::Unreachable }))
    }

    /// Sends a request followed by `content`, and waits for the reply. Opening the stream and each write time out after
    /// `stall`. The wait for the reply times out after `stall + processing`.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn call_with_content(
        &self,
        request: &PeerRequest<'_>,
        mut content: impl std::io::Read,
        stall: Duration,
        processing: Duration,
    ) -> Result<PeerReply, CallError> {
        let opened = tokio::time::timeout(stall, self.open(Lane::Snapshot)).await;
        let (Requests(mut send), mut replies) = opened.map_err(|_| CallError::Unreachable)??;
        let mut chunk = encode_frame(request);
        // A write error only ends the loop. A peer that stops reading has already sent a reply with the reason, which
        // is read below.
        while !chunk.is_empty()
            && tokio::time::timeout(stall, send.write_all(&chunk)).await.map_err(|_| CallError::TimedOut)?.is_ok()
        {
            chunk.resize(SNAPSHOT_CHUNK_BYTES, 0);
            // The file was written a moment ago, so its pages are in memory and the reads are short.
            let read = content.read(&mut chunk)?;
            chunk.truncate(read);
        }
        Ok(tokio::time::timeout(stall + processing, replies.next()).await.map_err(|_| CallError::TimedOut)??)
    }

    /// Waits for a link, and returns a stream that belongs to the caller alone.
    ///
    /// # Errors
    /// [`CallError::Unreachable`] if the link has ended.
    pub async fn open(&self, lane: Lane) -> Result<(Requests, Replies), CallError> {
        self.take(lane).await.map(|stream| (stream.requests, stream.replies))
    }

    async fn connected(&self) -> Result<Connection, CallError> {
        let mut connection = self.connection.clone();
        let current = connection.wait_for(Option::is_some).await.map_err(|_| CallError::Unreachable)?;
        current.clone().ok_or(CallError::Unreachable)
    }

    /// Takes the idle stream of this lane, or opens a new one.
    async fn take(&self, lane: Lane) -> Result<Stream, CallError> {
        let connection = self.connected().await?;
        let idle = self.streams.lock().expect("nobody panics while holding this lock").remove(&lane);
        if let Some(stream) = idle
            && stream.connection == connection.stable_id()
        {
            return Ok(stream);
        }
        let (send, recv) = connection.open_bi().await.map_err(|_| CallError::Unreachable)?;
        // Fails only on a closed stream, and then the next write fails too.
        let _ = send.set_priority(lane.priority());
        let replies = Replies { stream: recv, buffer: Vec::new() };
        Ok(Stream { requests: Requests(send), replies, connection: connection.stable_id() })
    }
}

/// How a member has answered this node's hello.
enum Answer {
    Link(Connection, Registration),
    /// The member runs, but the connection was closed because of its release.
    OtherRelease(OtherRelease),
}

async fn keep_connected(
    dialler: Arc<Dialler>,
    id: u64,
    shared: Arc<Shared>,
    connected: watch::Sender<Option<Connection>>,
) {
    let Shared { addresses, stats, lost, other_release, arrived } = &*shared;
    let mut known = addresses.subscribe();
    let mut backoff = DIAL_BACKOFF_MIN;
    let mut last_error = String::new();
    let mut new = true;
    loop {
        let dialled = dial_concurrently(&dialler, id, &mut known, arrived).await;
        let release = if let Ok((Answer::OtherRelease(release), _)) = dialled { Some(release) } else { None };
        let former_release =
            mem::replace(&mut *other_release.lock().expect("nobody panics while holding this lock"), release);
        match dialled {
            Ok((Answer::OtherRelease(release), address)) => {
                if former_release != Some(release) {
                    tracing::warn!(peer = format_args!("{id:016x}"), %address, "no link, because that server runs {release}: finish the upgrade");
                }
                last_error = String::new();
            }
            Ok((Answer::Link(connection, registration), address)) => {
                stats.measured(connection.rtt());
                tracing::info!(peer = format_args!("{id:016x}"), %address, "connected");
                backoff = DIAL_BACKOFF_MIN;
                last_error = String::new();
                new = false;
                // No notification: a new address of the present link is no reason to dial.
                addresses.send_if_modified(|addresses| {
                    addresses.reached = Some(address);
                    false
                });
                connected.send_replace(Some(connection.clone()));
                dialler.changed.send_replace(());
                let reason = tokio::select! {
                    reason = connection.closed() => reason,
                    // On a high-latency link, lost packets take some round trips to be repeated.
                    () = close_when_silent(&connection, 6 * connection.rtt()) => {
                        trace_hooks::reached(EdgeCase::SilentLinkClosed);
                        ConnectionError::TimedOut
                    }
                };
                drop(registration);
                dialler.ended(id, address, &reason);
                *lost.lock().expect("nobody panics while holding this lock") = dialler.clock.now();
                connected.send_replace(None);
                dialler.changed.send_replace(());
                tracing::info!(peer = format_args!("{id:016x}"), %address, %reason, "disconnected");
            }
            Err(error) => {
                let error = error.to_string();
                if error != last_error {
                    // The leader dials a joining node before that node knows that it was admitted.
                    if new && (error.contains(NOT_A_MEMBER_YET) || error.contains(CLOSED)) {
                        tracing::debug!(peer = format_args!("{id:016x}"), error, "cannot connect yet");
                    } else {
                        tracing::info!(peer = format_args!("{id:016x}"), error, "cannot connect, retrying");
                    }
                    last_error = error;
                }
            }
        }
        tokio::select! {
            () = tokio::time::sleep(backoff) => backoff = (backoff * 2).min(DIAL_BACKOFF_MAX),
            () = arrived.notified() => backoff = DIAL_BACKOFF_MIN,
            _ = known.changed() => {}
        }
    }
}

/// Dials until one attempt succeeds or fails, for at most [`DIAL_TIMEOUT`].
///
/// On a high-latency link an attempt takes seconds. QUIC backs off its retransmissions to a dead port, whereas a new
/// attempt gets through at once. So a concurrent attempt starts at a fixed interval, when the peer dials this node, and
/// when its addresses change. Earlier attempts are not cancelled: two distant nodes that dial each other would
/// livelock.
async fn dial_concurrently(
    dialler: &Arc<Dialler>,
    id: u64,
    known: &mut watch::Receiver<AddressBook>,
    arrived: &Notify,
) -> io::Result<(Answer, SocketAddr)> {
    let mut attempts = JoinSet::new();
    let many = async {
        loop {
            let candidates = known.borrow_and_update().candidates(dialler.arrivals.from(id));
            if attempts.len() < DIALS_MAX {
                let dialler = dialler.clone();
                attempts.spawn(async move {
                    let attempt = |remote| with_dial_timeout(dial(dialler.clone(), id, remote));
                    dial::first(&candidates, attempt).await
                });
            }
            tokio::select! {
                Some(outcome) = attempts.join_next() => return outcome.map_err(io::Error::other)?,
                () = tokio::time::sleep(DIAL_AGAIN) => {}
                () = arrived.notified() => {}
                Ok(()) = known.changed() => {}
            }
        }
    };
    with_dial_timeout(many).await
}

async fn dial(dialler: Arc<Dialler>, id: u64, remote: SocketAddr) -> io::Result<Answer> {
    let connection = dialler.connect_peer(id, remote).await?;
    authenticate(&dialler, id, &connection).await
}

/// Returns the id of the member that answers at an address.
pub(super) async fn visit(dialler: Arc<Dialler>, remote: SocketAddr) -> io::Result<u64> {
    let attempt = async {
        let connection = dialler.connect_any(remote).await?;
        let id = dialler.member_at(&connection).ok_or_else(|| io::Error::other("its certificate has no node id"))?;
        let _answer = authenticate(&dialler, id, &connection).await?;
        Ok(id)
    };
    with_dial_timeout(attempt).await
}

async fn with_dial_timeout<T>(attempt: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let no_answer = |_| io::Error::new(io::ErrorKind::TimedOut, "no answer (UDP)");
    tokio::time::timeout(DIAL_TIMEOUT, attempt).await.map_err(no_answer)?
}

/// Checks the peer's key and exchanges hellos. If the connection is closed instead, the reason may concern this node.
async fn authenticate(dialler: &Dialler, id: u64, connection: &Connection) -> io::Result<Answer> {
    if dialler.has_own_key(connection) {
        // The other end never answers a hello with its own node id. The hello is sent only to learn the close reason.
        let _ = exchange_hellos(dialler, dialler.node, connection, KeyCheck::Unknown).await;
        if let Some(reason) = connection.close_reason() {
            dialler.ended_by_own_key(connection.remote_address(), &reason);
        }
        return Err(io::Error::other("this address leads to this server"));
    }
    let key_check = dialler.check_key(id, connection);
    if key_check == KeyCheck::Impostor {
        // Nothing from an impostor is believed, not even its reason for closing.
        return Err(io::Error::other(WRONG_SERVER));
    }
    let answer = exchange_hellos(dialler, id, connection, key_check).await;
    if key_check == KeyCheck::Unknown {
        return answer;
    }
    if let (Err(_), Some(reason)) = (&answer, connection.close_reason()) {
        dialler.ended(id, connection.remote_address(), &reason);
        if is_starting(&reason) {
            return Err(io::Error::other(NOT_A_MEMBER_YET));
        }
        if let Some(release) = OtherRelease::of_close(&reason) {
            return Ok(Answer::OtherRelease(release));
        }
    }
    answer
}

/// Sends this node's hello and checks the answer.
///
/// An unknown node may be a member that this node has not learnt of yet. It learns this node's address from the
/// connection, and its hello is ignored.
async fn exchange_hellos(
    dialler: &Dialler,
    id: u64,
    connection: &Connection,
    key_check: KeyCheck,
) -> io::Result<Answer> {
    let (mut send, mut recv) = connection.open_bi().await?;
    write_frame(&mut send, &encode_frame(&dialler.registry.hello(id))).await?;
    // A member that knows this node stops reading after the hello.
    let _ = write_frame(&mut send, &encode_frame(&dialler.registry.cross_signatures())).await;
    let answer: Hello = expect_message(&mut recv, wire::limits::JOIN_FRAME_BYTES_MAX).await?;
    if answer.node != id {
        return Err(io::Error::other(format!("node {:016x} answered", answer.node)));
    }
    if key_check == KeyCheck::Unknown {
        return Err(io::Error::other(format!("unknown node {id:016x} answered")));
    }
    let registration = dialler.register(&answer, connection).await?;
    Ok(match release::refuse_other(&answer, connection) {
        Some(release) => Answer::OtherRelease(release),
        None => Answer::Link(connection.clone(), registration),
    })
}
