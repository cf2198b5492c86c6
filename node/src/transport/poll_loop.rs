//! Loop of the poll thread: readiness, scheduling and deadlines of all client sockets.
//!
//! Each pass of [`PollLoop::run_once`] does this, in order:
//!
//! 1. wait for readiness, replies or a deadline; between two ticks of a large site ([`Coalescing`]), only for replies;
//! 2. queue the replies that have arrived;
//! 3. accept new connections, and the WebSockets that the HTTP server has handed back;
//! 4. serve each connection that has work, within a byte budget. Unauthenticated connections and the receivers of a
//!    broadcast come last, and only a limited number of each, so that neither a flood nor a large room delays anybody else;
//! 5. begin a few of the TLS handshakes that wait in the [`HandshakeQueue`];
//! 6. close connections whose deadline has passed;
//! 7. send the input to the service.
//!
//! Connections with unfinished work stay in their queue, and the next pass then does not wait. Sending blocks while the
//! service is too slow. Nothing is read meanwhile, so TCP applies backpressure to the clients.
//!
//! Deadlines are an ordered set with at most one entry for each connection, and the earliest is the poller's timeout.
//! An idle legacy connection has no deadline, so a process with only such clients sleeps without a timeout.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token, Waker};
use node_base::fairness::network::Network;
use node_base::host::unmapped;
use node_base::limits::{
    BUFFERED_BYTES_MAX, BUFFERED_BYTES_RESUME, BUFFERED_BYTES_TIGHT, HANDSHAKES_PER_PASS, READ_BYTES_PER_PASS,
    STALL_TIMEOUT_TIGHT, TLS_RECORD_BYTES_MAX, UNAUTHENTICATED_PER_PASS,
};
use tokio::sync::mpsc;

use super::close_reason::CloseReason;
use super::coalescing::Coalescing;
use super::connection::{Connection, Io, Pumped};
use super::handshake_queue::HandshakeQueue;
use super::listener::{Admission, AfterError, Incoming, after_accept_error};
use super::sniff::Handler;
use super::table::Table;
use super::{Config, PollShared, StartError};
use crate::connection::TLS_TIMEOUT_FACTOR;
use crate::connection::bridge::{ConnId, Event, InputBatch, Outgoing, Queue, Replies, Upgraded};

/// Backoff before accepting again after the process or the system ran out of file descriptors or memory.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(500);

/// Events at which a batch is sent to the service although more connections are ready. All other requests wait while
/// the service handles one batch, which takes a millisecond.
const BATCH_EVENTS_MAX: usize = 256;

/// Bytes of frames at which a batch is sent to the service although more connections are ready.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Connections to which a broadcast is written in one pass. That takes about half a millisecond, which is all that a
/// message to thousands adds to another client's request.
pub(super) const BROADCAST_WRITES_PER_PASS: usize = 64;

/// Time after which a broadcast is written regardless of that limit. Otherwise a flood, which makes passes long, would
/// starve it.
pub(super) const BROADCAST_DELAY_MAX: Duration = Duration::from_millis(100);

/// Connections accepted per pass, before the open ones are served.
const ACCEPTS_PER_PASS: usize = 256;

/// Interval between scans for clients that read nothing, under memory pressure.
const MEMORY_PRESSURE_CHECK_INTERVAL: Duration = Duration::from_millis(500);

const LISTENER: Token = Token(usize::MAX);
const WAKER: Token = Token(usize::MAX - 1);

/// Maximum readiness events per poll: one for each connection at the default limit, so that a user's event does not
/// wait behind those of a flood.
const EVENTS_PER_POLL: usize = 16_384;

/// State of the poll thread.
pub(super) struct PollLoop {
    config: Config,
    pub(super) shared: Arc<PollShared>,
    poll: Poll,
    events: Events,
    /// Listening socket; empty once the server stops.
    listeners: Vec<TcpListener>,
    /// Whether connections may wait to be accepted.
    accept_ready: bool,
    /// Earliest time of the next `accept`, after the system ran out of descriptors or memory.
    accept_after: Option<Instant>,
    /// Whether that shortage has already been logged.
    starved: bool,
    admission: Admission,
    table: Table,
    /// Slots of connections with work on which somebody is logged in. A slot is at most once in both queues together.
    ready: VecDeque<u32>,
    /// Slots of all other connections with work.
    unauthenticated: VecDeque<u32>,
    /// Slots of connections with a broadcast to write, and when it was queued. One that gets other work is in two queues,
    /// and writes it earlier.
    broadcast: VecDeque<(u32, Instant)>,
    pub(super) coalescing: Coalescing,
    deadlines: BTreeSet<(Instant, u32)>,
    scratch: Box<[u8]>,
    /// Number of TLS handshakes that may still continue in this pass.
    handshakes_left: usize,
    handshakes: HandshakeQueue,
    /// Heap bytes that all connections hold, without shared frames.
    buffered_bytes: usize,
    /// Time of the next search for clients that do not read; `None` while little memory is held.
    stall_check_at: Option<Instant>,
    batch: InputBatch,
    to_service: mpsc::Sender<InputBatch>,
    pub(super) replies: Replies,
    stop_at: Option<Instant>,
}

impl PollLoop {
    /// Creates the poller, and registers the `listeners` with it.
    pub(super) fn new(
        config: Config,
        listeners: Vec<std::net::TcpListener>,
        to_service: mpsc::Sender<InputBatch>,
    ) -> Result<Self, StartError> {
        let poll = Poll::new().map_err(StartError::at("poller"))?;
        let register = |listener: std::net::TcpListener| {
            listener.set_nonblocking(true)?;
            let mut listener = TcpListener::from_std(listener);
            poll.registry().register(&mut listener, LISTENER, Interest::READABLE).map(|()| listener)
        };
        let listeners = listeners
            .into_iter()
            .map(register)
            .collect::<io::Result<_>>()
            .map_err(StartError::at("registering the listening socket"))?;
        let replies = Replies::new(Waker::new(poll.registry(), WAKER).map_err(StartError::at("waker"))?);
        let shared = Arc::new(PollShared::default());
        Ok(Self {
            admission: Admission::new(&config, shared.grpc_clients.clone()),
            config,
            shared,
            poll,
            events: Events::with_capacity(EVENTS_PER_POLL),
            listeners,
            accept_ready: false,
            accept_after: None,
            starved: false,
            table: Table::default(),
            ready: VecDeque::new(),
            unauthenticated: VecDeque::new(),
            broadcast: VecDeque::new(),
            coalescing: Coalescing::default(),
            deadlines: BTreeSet::new(),
            scratch: vec![0; READ_BYTES_PER_PASS + TLS_RECORD_BYTES_MAX].into_boxed_slice(),
            handshakes_left: 0,
            handshakes: HandshakeQueue::new(),
            buffered_bytes: 0,
            stall_check_at: None,
            batch: InputBatch::default(),
            to_service,
            replies,
            stop_at: None,
        })
    }

    /// Runs until the handle stops the thread or the service is gone.
    pub(super) fn run(mut self) -> io::Result<()> {
        while self.run_once()? {}
        Ok(())
    }

    /// Makes one pass of the loop. Returns `false` once the server has stopped or the service is gone.
    ///
    /// # Errors
    /// The error of a poller that fails. No client can cause this.
    pub(super) fn run_once(&mut self) -> io::Result<bool> {
        match self.wait() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(true),
            result => result?,
        }
        self.shared.passes.fetch_add(1, Relaxed);
        let now = self.config.clock.monotonic();
        self.note_readiness();
        self.note_stop(now);
        let Queue { outgoing, lost, upgraded, .. } = self.replies.take();
        for outgoing in outgoing {
            self.deliver(outgoing, now);
        }
        for conn in lost {
            if self.table.get(conn).is_some() {
                self.close_gracefully(conn.slot, CloseReason::OutboxFull, now);
            }
        }
        for websocket in upgraded {
            self.accept_websocket(websocket, now);
        }
        self.accept(now);
        self.handshakes_left = HANDSHAKES_PER_PASS;
        let known = self.ready.len();
        let unauthenticated = self.unauthenticated.len().min(UNAUTHENTICATED_PER_PASS);
        for position in 0..known + unauthenticated {
            let queue = if position < known { &mut self.ready } else { &mut self.unauthenticated };
            let Some(slot) = queue.pop_front() else { continue };
            self.serve(slot, now);
            let is_full = self.batch.bytes.len() >= BATCH_BYTES_MAX || self.batch.events.len() >= BATCH_EVENTS_MAX;
            if is_full && !self.send_batch() {
                return Ok(false);
            }
        }
        // Requests that were just read must not wait for broadcasts and handshakes.
        if !self.send_batch() {
            return Ok(false);
        }
        self.write_broadcasts(now);
        self.begin_handshakes(now);
        self.expire(now);
        self.close_stalled(now);
        if self.stop_at.is_some_and(|at| at <= now) {
            self.close_at_shutdown_timeout(now);
        }
        let has_service = self.send_batch();
        let done = self.stop_at.is_some_and(|at| at <= now || self.admission.has_only_watchers());
        Ok(has_service && !done)
    }

    /// Sleeps until there is work, and collects the readiness events.
    fn wait(&mut self) -> io::Result<()> {
        let clock = self.config.clock;
        if let Some(delay) = self.coalescing.delay(clock)
            && !self.has_work()
            && self.replies.wait(delay)
        {
            self.events.clear();
            return Ok(());
        }
        let timeout = self.timeout();
        self.poll.poll(&mut self.events, timeout)?;
        self.coalescing.note_poll(clock);
        Ok(())
    }

    /// Whether the last pass has left work unfinished.
    pub(super) fn has_work(&self) -> bool {
        let may_serve = !self.ready.is_empty() || !self.unauthenticated.is_empty() || !self.broadcast.is_empty();
        let may_accept = self.accept_ready && self.accept_after.is_none();
        let may_begin_handshake = self.handshakes.delay(self.config.clock.monotonic()) == Some(Duration::ZERO);
        may_serve || may_accept || may_begin_handshake
    }

    /// Returns how long the poller may sleep; `None` means until the next event.
    pub(super) fn timeout(&self) -> Option<Duration> {
        if self.has_work() {
            return Some(Duration::ZERO);
        }
        let deadlines = self.deadlines.first().map(|&(at, _)| at);
        let now = self.config.clock.monotonic();
        let handshake = self.handshakes.delay(now).map(|delay| now + delay);
        let next = [deadlines, handshake, self.accept_after, self.stop_at, self.stall_check_at];
        Some(next.into_iter().flatten().min()?.saturating_duration_since(now))
    }

    fn write_broadcasts(&mut self, now: Instant) {
        let overdue = self.broadcast.partition_point(|&(_, queued)| queued + BROADCAST_DELAY_MAX <= now);
        for _ in 0..overdue.max(BROADCAST_WRITES_PER_PASS) {
            let Some((slot, _)) = self.broadcast.pop_front() else { return };
            let Some(connection) = self.table.at(slot) else { continue };
            if std::mem::take(&mut connection.noted.awaits_broadcast) {
                self.pump(slot, now);
            }
        }
    }

    fn begin_handshakes(&mut self, now: Instant) {
        for _ in 0..self.handshakes_left {
            let Some(slot) = self.handshakes.pop(now) else { return };
            let Some(connection) = self.table.at(slot) else { continue };
            connection.grant_handshake(now + TLS_TIMEOUT_FACTOR * self.config.handshake_timeout);
            self.pump(slot, now);
        }
    }

    fn note_readiness(&mut self) {
        for event in &self.events {
            match event.token() {
                LISTENER => self.accept_ready = true,
                WAKER => {}
                Token(slot) => {
                    let slot = u32::try_from(slot).expect("tokens of connections are slots");
                    if let Some(connection) = self.table.at(slot)
                        && connection.handle_readiness(event)
                    {
                        enqueue(connection, &mut self.ready, &mut self.unauthenticated);
                    }
                }
            }
        }
    }

    fn schedule(&mut self, slot: u32) {
        if let Some(connection) = self.table.at(slot) {
            enqueue(connection, &mut self.ready, &mut self.unauthenticated);
        }
    }

    fn deliver(&mut self, outgoing: Outgoing, now: Instant) {
        let stopping = self.stop_at.is_some();
        let slot = outgoing.conn.slot;
        let Some(connection) = self.table.get(outgoing.conn) else { return };
        if let Some(logged_in) = outgoing.logged_in
            && connection.note_login(logged_in)
        {
            connection.noted.is_logged_in = logged_in;
            self.admission.note_login(connection.kind, logged_in);
            if logged_in {
                self.coalescing.add_client();
            } else {
                self.coalescing.remove_client();
            }
        }
        let is_broadcast = outgoing.is_broadcast;
        match connection.handle_outgoing(outgoing, now) {
            Ok(()) if connection.is_flush_delayed && !stopping => self.after_change(slot),
            Ok(()) if is_broadcast && !stopping && connection.may_wait_for_broadcast() => {
                self.queue_broadcast(slot, now)
            }
            Ok(()) => {
                if stopping {
                    connection.drain_if_answered(now);
                }
                self.schedule(slot);
            }
            Err(reason) => self.close_gracefully(slot, reason, now),
        }
    }

    fn queue_broadcast(&mut self, slot: u32, now: Instant) {
        let Some(connection) = self.table.at(slot) else { return };
        if connection.noted.awaits_broadcast {
            // Messages are piling up, so their memory has to be counted before they are written.
            self.after_change(slot);
        } else {
            // The shared frame is already counted, and the write updates the other records soon.
            connection.noted.awaits_broadcast = true;
            self.broadcast.push_back((slot, now));
        }
    }

    fn accept(&mut self, now: Instant) {
        if self.accept_after.is_some_and(|at| at <= now) {
            self.accept_after = None;
        }
        if !self.accept_ready || self.accept_after.is_some() {
            return;
        }
        // The listeners take turns, so that a flood at one port does not starve the others.
        let mut ready = VecDeque::from_iter(0..self.listeners.len());
        for _ in 0..ACCEPTS_PER_PASS {
            let Some(at) = ready.pop_front() else {
                self.accept_ready = false;
                self.starved = false;
                return;
            };
            ready.push_back(at);
            match self.listeners[at].accept() {
                // An IPv4 address arrives mapped into IPv6 if the socket serves both.
                Ok((socket, peer)) => _ = self.admit(socket, unmapped(peer), now),
                Err(error) => match after_accept_error(&error) {
                    AfterError::Drained => _ = ready.pop_back(),
                    AfterError::Next => {}
                    AfterError::Backoff => {
                        if !std::mem::replace(&mut self.starved, true) {
                            tracing::warn!(%error, "cannot accept connections: out of file descriptors or memory");
                        }
                        self.accept_after = Some(now + ACCEPT_BACKOFF);
                        return;
                    }
                },
            }
        }
    }

    fn accept_websocket(&mut self, Upgraded { socket, tls, read, peer, secure, slots }: Upgraded, now: Instant) {
        // Otherwise the WebSocket could evict another connection for the slot that it is about to release.
        drop(slots);
        if self.stop_at.is_some() {
            return;
        }
        if let Some(conn) = self.admit(TcpStream::from_std(socket), peer, now) {
            self.advance(conn.slot, now, |connection, _, io| {
                connection.begin_websocket(tls, secure, &read, io).map(|()| Pumped::More)
            });
        }
    }

    /// Adds a new connection and returns its id, unless it must be closed without an answer.
    fn admit(&mut self, mut socket: TcpStream, peer: SocketAddr, now: Instant) -> Option<ConnId> {
        let id = self.table.next_id();
        let Some(kind) = self.admission.enter(Incoming { conn: id, address: peer.ip() }) else {
            tracing::debug!(%peer, "closed without a reply: too many refused connections are pending");
            return None;
        };
        if let Err(error) = self.register(&mut socket, id) {
            tracing::warn!(%peer, %error, "connection could not be registered");
            self.admission.leave(kind);
            return None;
        }
        self.table.insert(Connection::new(id, socket, peer, kind, now + self.config.handshake_timeout));
        self.coalescing.note_new_connection();
        self.after_change(id.slot);
        self.close_evicted(now);
        Some(id)
    }

    fn register(&self, socket: &mut TcpStream, conn: ConnId) -> io::Result<()> {
        // Each reply is a whole message in one write, so waiting for more data would only delay it.
        socket.set_nodelay(true)?;
        self.poll.registry().register(socket, Token(conn.slot as usize), Interest::READABLE | Interest::WRITABLE)
    }

    fn serve(&mut self, slot: u32, now: Instant) {
        let Some(connection) = self.table.at(slot) else { return };
        connection.noted.scheduled = false;
        self.pump(slot, now);
    }

    fn pump(&mut self, slot: u32, now: Instant) {
        self.advance(slot, now, Connection::pump);
    }

    /// Lets a connection take a `step` with the shared read buffer and the loop's resources, and acts on the result.
    fn advance(
        &mut self,
        slot: u32,
        now: Instant,
        step: impl FnOnce(&mut Connection, &mut [u8], &mut Io<'_>) -> Result<Pumped, CloseReason>,
    ) {
        let Some(connection) = self.table.at(slot) else { return };
        let mut io = Io {
            now,
            batch: &mut self.batch,
            admission: &mut self.admission,
            config: &self.config,
            handshakes_left: &mut self.handshakes_left,
            handshakes: &mut self.handshakes,
        };
        match step(connection, &mut self.scratch, &mut io) {
            Ok(Pumped::Idle) => self.after_change(slot),
            Ok(Pumped::More) => {
                self.after_change(slot);
                self.schedule(slot);
            }
            Ok(Pumped::HandedOver(handler)) => self.hand_over(slot, handler),
            Err(reason) => self.remove(slot, reason),
        }
        self.close_evicted(now);
    }

    /// Closes evicted connections. Their last message gets no extra time, because many such connections would use up
    /// descriptors.
    fn close_evicted(&mut self, now: Instant) {
        while let Some(conn) = self.admission.displaced.to_close.pop() {
            if self.table.get(conn).is_some_and(|it| it.send_close_reason(CloseReason::Displaced, now)) {
                self.serve(conn.slot, now);
            }
            if self.table.get(conn).is_some() {
                self.remove(conn.slot, CloseReason::Displaced);
            }
        }
    }

    /// Updates the loop's records of a connection: its deadline, its bytes, and the shared numbers.
    fn after_change(&mut self, slot: u32) {
        let Some(connection) = self.table.at(slot) else { return };
        let deadline = connection.deadline(self.config.stall_timeout);
        let noted = std::mem::replace(&mut connection.noted.deadline, deadline);
        if noted != deadline {
            if let Some(at) = noted {
                self.deadlines.remove(&(at, slot));
            }
            if let Some(at) = deadline {
                self.deadlines.insert((at, slot));
            }
        }
        let bytes = connection.buffered_bytes();
        self.buffered_bytes -= std::mem::replace(&mut connection.noted.bytes, bytes);
        self.buffered_bytes += bytes;
        self.publish();
        if bytes > 0 && self.held_bytes() > BUFFERED_BYTES_MAX {
            self.shed_memory();
        }
    }

    /// Heap bytes that all connections hold, with each shared frame counted once.
    fn held_bytes(&self) -> usize {
        self.buffered_bytes + self.replies.shared_frame_bytes()
    }

    /// Closes connections until enough memory is free again. The network that holds most loses connections first,
    /// beginning with the largest.
    fn shed_memory(&mut self) {
        while self.held_bytes() > BUFFERED_BYTES_RESUME {
            let mut networks: HashMap<Network, (usize, Vec<(usize, u32)>)> = HashMap::new();
            for slot in self.table.slots() {
                let Some(connection) = self.table.at(slot).filter(|connection| connection.noted.bytes > 0) else {
                    continue;
                };
                let (all, connections) = networks.entry(connection.peer.ip().into()).or_default();
                let bytes = connection.noted.bytes + connection.share_of_frames();
                *all += bytes;
                connections.push((bytes, slot));
            }
            let Some((network, (_, mut connections))) = networks.into_iter().max_by_key(|(_, (all, _))| *all) else {
                return;
            };
            connections.sort_unstable();
            tracing::warn!(%network, held = self.held_bytes(), "client buffers exceed the memory limit; closing the largest");
            while self.held_bytes() > BUFFERED_BYTES_RESUME
                && let Some((_, slot)) = connections.pop()
            {
                self.remove(slot, CloseReason::MemoryFull);
            }
        }
    }

    /// Under memory pressure, closes clients that do not read after a shorter timeout than usual.
    pub(super) fn close_stalled(&mut self, now: Instant) {
        if self.held_bytes() < BUFFERED_BYTES_TIGHT {
            self.stall_check_at = None;
            return;
        }
        if *self.stall_check_at.get_or_insert(now + STALL_TIMEOUT_TIGHT) > now {
            return;
        }
        self.stall_check_at = Some(now + MEMORY_PRESSURE_CHECK_INTERVAL);
        for slot in self.table.slots() {
            if self.table.at(slot).is_some_and(|it| it.is_stalled(now, STALL_TIMEOUT_TIGHT)) {
                self.remove(slot, CloseReason::Stalled);
            }
        }
    }

    /// Hands a connection over to the thread of its `handler`.
    fn hand_over(&mut self, slot: u32, handler: Handler) {
        let Some(connection) = self.detach(slot) else { return };
        let (slots, refusal) = self.admission.hand_over(connection.incoming(), connection.kind, handler);
        let peer = connection.peer;
        let handed_over = connection.into_handed_over(slots, refusal);
        let handover = self.config.handover(handler).zip(handed_over);
        let is_taken = handover.is_some_and(|(handover, connection)| handover.try_send(connection).is_ok());
        if !is_taken {
            tracing::debug!(%peer, "closed: too many connections wait for their thread");
        }
        self.publish();
    }

    /// Updates the numbers that other threads can read.
    fn publish(&self) {
        self.shared.clients.store(self.admission.client_count, Relaxed);
        self.shared.refused.store(self.admission.refusals, Relaxed);
        self.shared.displaced.store(self.admission.displaced.count, Relaxed);
        self.shared.buffered_bytes.store(self.held_bytes(), Relaxed);
    }

    /// Removes a connection from the poller and from the loop's records.
    fn detach(&mut self, slot: u32) -> Option<Box<Connection>> {
        let mut connection = self.table.remove(slot)?;
        // Closing the socket also deregisters it, so an error here changes nothing.
        let _ = self.poll.registry().deregister(&mut connection.socket);
        if let Some(at) = connection.noted.deadline {
            self.deadlines.remove(&(at, slot));
        }
        if let Some(ticket) = connection.handshake_ticket() {
            self.handshakes.remove(connection.peer.ip().into(), ticket);
        }
        if connection.noted.is_logged_in {
            self.coalescing.remove_client();
        }
        self.buffered_bytes -= connection.noted.bytes;
        Some(connection)
    }

    /// Closes a connection: after its last message if there is one, and otherwise at once.
    fn close_gracefully(&mut self, slot: u32, reason: CloseReason, now: Instant) {
        if self.table.at(slot).is_some_and(|connection| connection.send_close_reason(reason, now)) {
            self.after_change(slot);
            self.schedule(slot);
        } else {
            self.remove(slot, reason);
        }
    }

    fn remove(&mut self, slot: u32, reason: CloseReason) {
        let Some(mut connection) = self.detach(slot) else { return };
        tracing::debug!(peer = %connection.peer, ?reason, "connection closed");
        connection.close_layers();
        self.admission.leave(connection.kind);
        if connection.announced {
            self.batch.events.push(Event::Closed { conn: connection.id });
            self.batch.untaken.extend(connection.into_memory());
        }
        self.publish();
        // A descriptor is free again, so the next `accept` need not wait.
        self.accept_after = None;
    }

    /// Closes the connections whose deadline has passed.
    pub(super) fn expire(&mut self, now: Instant) {
        while let Some(&(at, slot)) = self.deadlines.first()
            && at <= now
        {
            match self.table.at(slot).map(|connection| connection.handle_deadline(now, self.config.stall_timeout)) {
                Some(Some(reason)) => self.close_gracefully(slot, reason, now),
                // The connection has a later deadline now, or may be read again.
                Some(None) => {
                    self.after_change(slot);
                    self.schedule(slot);
                }
                // A deadline without a connection cannot occur while the records are right. Dropping the entry keeps
                // the loop finite in any case.
                None => drop(self.deadlines.pop_first()),
            }
        }
    }

    /// Sends the input to the service, blocking while the channel is full. Returns `false` if the service is gone.
    fn send_batch(&mut self) -> bool {
        if self.batch.events.is_empty() {
            return true;
        }
        self.to_service.blocking_send(std::mem::take(&mut self.batch)).is_ok()
    }

    fn note_stop(&mut self, now: Instant) {
        if self.stop_at.is_some() {
            return;
        }
        let Some(&timeout) = self.shared.stop.get() else { return };
        self.stop_at = Some(now + timeout);
        self.listeners.clear();
        self.accept_ready = false;
        self.accept_after = None;
        for slot in self.table.slots() {
            let Some(connection) = self.table.at(slot) else { continue };
            if connection.handle_stop() {
                connection.drain_if_answered(now);
                self.schedule(slot);
            } else {
                self.close_gracefully(slot, CloseReason::Stopping, now);
            }
        }
    }

    /// Sends the close reason to clients that still wait for replies when the shutdown timeout has expired.
    fn close_at_shutdown_timeout(&mut self, now: Instant) {
        for slot in self.table.slots() {
            if self.table.at(slot).is_some_and(|it| it.send_close_reason(CloseReason::Stopping, now)) {
                self.serve(slot, now);
            }
        }
    }
}

/// Adds a connection to its ready queue, unless it is there already.
fn enqueue(connection: &mut Connection, ready: &mut VecDeque<u32>, unauthenticated: &mut VecDeque<u32>) {
    if !std::mem::replace(&mut connection.noted.scheduled, true) {
        let queue = if connection.is_logged_in() { ready } else { unauthenticated };
        queue.push_back(connection.id.slot);
    }
}
