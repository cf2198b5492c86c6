//! One client connection: its socket, TLS, input and output. The code here moves bytes without interpreting messages.
//!
//! [`Phase`] shows the lifecycle of a connection. The data path is the same in every phase:
//!
//! * Input: [`Connection::read`] takes bytes from the socket, `decrypt` opens TLS records, `unframe` removes WebSocket
//!   framing, and `handle_plaintext` gives the result to the phase. The first bytes are sniffed, and later ones are split
//!   into frames for the service.
//! * Output: [`Connection::send`] queues a message, and `flush` passes the queue through the [`Layers`] to the socket.
//!
//! Invariants:
//!
//! * An idle connection holds no buffer.
//! * `receiving` and `writable` remember unconsumed readiness, because the poller is edge-triggered.

use std::borrow::Cow;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr};
use std::time::{Duration, Instant};

use mio::event::Event as Readiness;
use mio::net::TcpStream;
use node_base::limits::{
    BYE_TIMEOUT, FRAME_TIMEOUT, OUTBOX_EPHEMERAL_BYTES_MAX, OUTBOX_PUSH_BYTES_MAX, READ_BYTES_PER_PASS,
    TLS_RECORD_BYTES_MAX,
};
use rustls::ServerConnection;
use wire::codec::Codec;
use wire::samira2::PREFACE;

use super::Config;
use super::close_reason::CloseReason;
use super::handshake_queue::{HandshakeQueue, Ticket};
use super::layers::Layers;
use super::listener::{Admission, ConnectionKind, Incoming};
use super::outbox::Outbox;
use super::phase::{InputBuffer, Phase};
use super::refusal::{Refusal, encode_close};
use super::sniff::{Handler, Layer, Sniffed, sniff};
use super::tls::{Buffered, Route, Unbuffered, route};
use super::websocket::WebSocket;
use crate::connection::bridge::{
    AnswerMemory, ConnId, Event, HandedOver, InputBatch, Outgoing, OutgoingKind, Payload, Security,
};
use crate::connection::slot_pool::HeldSlots;

/// Time for which bytes of a client are discarded after the server has shut its side of the connection. Closing with
/// unread bytes would reset the connection, and could destroy the last reply on its way.
const LINGER: Duration = Duration::from_secs(1);

/// Bytes encoded for one write. Encoding copies a shared frame, so it waits until the socket takes more.
const ENCODE_AHEAD_BYTES: usize = 16 << 10;

/// Waiting bytes from which no message is delayed. They nearly fill a packet, and are far from filling the outbox.
pub(super) const DELAYED_BYTES_MAX: usize = 1 << 10;

/// Resources of the poll loop that a connection uses while it is served.
pub(super) struct Io<'a> {
    /// Time at the beginning of this pass of the loop.
    pub(super) now: Instant,
    /// Collects frames and events for the service.
    pub(super) batch: &'a mut InputBatch,
    pub(super) admission: &'a mut Admission,
    pub(super) config: &'a Config,
    /// Number of TLS handshakes that may still continue in this pass of the loop.
    pub(super) handshakes_left: &'a mut usize,
    pub(super) handshakes: &'a mut HandshakeQueue,
}

/// State of an open connection after it was served.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Pumped {
    /// The connection waits for the next event.
    Idle,
    /// The connection has used up its byte budget and needs another pass.
    More,
    /// The connection must be handed over, see [`Connection::into_handed_over`].
    HandedOver(Handler),
}

/// Receiving side of a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Receiving {
    /// Nothing has arrived since the last read.
    Waiting,
    /// Bytes may have arrived.
    Ready,
    /// The client has ended its sending side, on the socket or in TLS.
    Ended,
    /// The connection is broken in both directions.
    Reset,
}

/// Permission to begin a TLS handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Permit {
    /// No whole ClientHello has arrived.
    NotRequested,
    /// The ClientHello waits in the queue. Nothing more is read meanwhile.
    Queued(Ticket),
    /// The ClientHello is answered in the next pass.
    Granted,
    /// The handshake has begun.
    Used,
}

/// The poll loop's bookkeeping for one connection.
#[derive(Debug, Default)]
pub(super) struct LoopState {
    /// Whether the connection is in the loop's ready queue.
    pub(super) scheduled: bool,
    /// Whether the loop counts it as logged in.
    pub(super) is_logged_in: bool,
    /// Whether it is in the loop's queue for broadcasts.
    pub(super) awaits_broadcast: bool,
    /// Deadline of the connection in the loop's set.
    pub(super) deadline: Option<Instant>,
    /// Heap bytes of the connection in the loop's sum.
    pub(super) bytes: usize,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) id: ConnId,
    pub(super) peer: SocketAddr,
    pub(super) kind: ConnectionKind,
    phase: Phase,
    pub(super) socket: TcpStream,
    receiving: Receiving,
    writable: bool,
    /// Whether the poller has reported the end of the client's input, which may not be read yet.
    read_closed: bool,
    permit: Permit,
    layers: Layers,
    outbox: Outbox,
    /// Whether the outbox has only delayed messages ([`Outgoing::delay_ms`]), which wait for [`Connection::deadline`].
    pub(super) is_flush_delayed: bool,
    /// Whether the service knows the connection, and must be notified when it is closed.
    pub(super) announced: bool,
    pub(super) noted: LoopState,
}

impl Connection {
    /// Creates the state of a connection that was just accepted. It has until `deadline` for its first whole frame.
    pub(super) fn new(
        id: ConnId,
        socket: TcpStream,
        peer: SocketAddr,
        kind: ConnectionKind,
        deadline: Instant,
    ) -> Self {
        Self {
            id,
            peer,
            kind,
            phase: Phase::Sniffing { first: InputBuffer::default(), deadline },
            socket,
            receiving: Receiving::Waiting,
            writable: true,
            read_closed: false,
            permit: Permit::NotRequested,
            layers: Layers::default(),
            outbox: Outbox::default(),
            is_flush_delayed: false,
            announced: false,
            noted: LoopState::default(),
        }
    }

    /// Makes a new connection a WebSocket, whose opening handshake the HTTP server has answered. `read` holds the plaintext
    /// that has followed the client's request.
    ///
    /// # Errors
    /// The reason for which the connection must be removed.
    pub(super) fn begin_websocket(
        &mut self,
        tls: Option<ServerConnection>,
        secure: Security,
        read: &[u8],
        io: &mut Io<'_>,
    ) -> Result<(), CloseReason> {
        self.layers.websocket = Some(WebSocket::new(secure, io.now));
        if let Some(tls) = tls {
            self.layers.tls = Some(Buffered::new(tls));
        }
        self.unframe(read, io)
    }

    /// Converts the connection for its [`Handler`], which serves it or reports the `refusal`. Returns `None` unless it
    /// has just shown a protocol that is handed over.
    pub(super) fn into_handed_over(self, slots: HeldSlots, refusal: Option<Refusal>) -> Option<HandedOver> {
        let Phase::HandedOver { read, secure, .. } = self.phase else { return None };
        let refused = refusal.map(|refusal| (refusal.code(), refusal.text()));
        Some(HandedOver { socket: self.socket.into(), peer: self.peer, read, secure, refused, slots })
    }

    pub(super) fn incoming(&self) -> Incoming {
        Incoming { conn: self.id, address: self.peer.ip() }
    }

    /// Heap bytes that the connection holds, without shared frames.
    pub(super) fn buffered_bytes(&self) -> usize {
        let records = self.layers.tls.as_ref().map_or(0, |tls| tls.buffered_bytes());
        records + self.phase.buffered_bytes() + self.outbox.own_bytes()
    }

    /// Estimated part of this connection in the memory of shared frames, in bytes.
    pub(super) fn share_of_frames(&self) -> usize {
        self.outbox.share_of_frames()
    }

    /// Records readiness from the poller. Returns `true` if the connection has work.
    pub(super) fn handle_readiness(&mut self, event: &Readiness) -> bool {
        let readable = event.is_readable() || event.is_read_closed();
        self.writable |= event.is_writable();
        self.read_closed |= event.is_read_closed();
        if event.is_error() || event.is_write_closed() {
            self.receiving = Receiving::Reset;
        } else if readable && self.receiving == Receiving::Waiting {
            self.receiving = Receiving::Ready;
        }
        readable || self.receiving == Receiving::Reset || !self.outbox.is_empty()
    }

    /// Position in the queue of TLS handshakes, while the connection waits there.
    pub(super) fn handshake_ticket(&self) -> Option<Ticket> {
        if let Permit::Queued(ticket) = self.permit { Some(ticket) } else { None }
    }

    /// Lets the queued TLS handshake begin in the next pass. The client has until `until` for its first whole frame,
    /// because the wait was not its fault.
    pub(super) fn grant_handshake(&mut self, until: Instant) {
        self.permit = Permit::Granted;
        if let Phase::Sniffing { deadline, .. } = &mut self.phase {
            *deadline = until;
        }
    }

    /// Records whether an account is logged in on the connection. Returns `true` if this has changed.
    pub(super) fn note_login(&mut self, logged_in: bool) -> bool {
        self.phase.exchange().is_some_and(|exchange| exchange.note_login(logged_in))
    }

    /// Whether an account is logged in on the connection.
    pub(super) fn is_logged_in(&mut self) -> bool {
        self.phase.exchange().is_some_and(|exchange| exchange.logged_in)
    }

    /// Queues a message of the service. Messages for a connection that is already ending are dropped.
    ///
    /// # Errors
    /// [`CloseReason::OutboxFull`] when too many bytes wait for the client. The caller must remove the connection then.
    pub(super) fn handle_outgoing(&mut self, outgoing: Outgoing, now: Instant) -> Result<(), CloseReason> {
        let Some(exchange) = self.phase.exchange() else { return Ok(()) };
        let waiting = self.outbox.bytes() + outgoing.bytes.len();
        match outgoing.kind {
            OutgoingKind::Reply => exchange.unanswered = exchange.unanswered.saturating_sub(1),
            OutgoingKind::Push if waiting > OUTBOX_PUSH_BYTES_MAX => return Err(CloseReason::OutboxFull),
            OutgoingKind::Ephemeral if waiting > OUTBOX_EPHEMERAL_BYTES_MAX => return Ok(()),
            OutgoingKind::Push | OutgoingKind::Ephemeral => {}
        }
        exchange.handle_outgoing(&outgoing, now);
        let may_delay = (self.outbox.is_empty() || self.is_flush_delayed) && waiting < DELAYED_BYTES_MAX;
        let delay_ms = if may_delay { outgoing.delay_ms } else { 0 };
        self.is_flush_delayed = delay_ms > 0;
        self.send(outgoing.bytes, outgoing.held, now + Duration::from_millis(delay_ms.into()))?;
        if outgoing.close {
            self.drain(now);
        }
        Ok(())
    }

    /// Whether so little waits for the client that it can wait for its turn in a broadcast. Otherwise a busy room could
    /// fill the outbox of a client that reads fast enough.
    pub(super) fn may_wait_for_broadcast(&self) -> bool {
        self.outbox.bytes() < ENCODE_AHEAD_BYTES
    }

    /// Stops reading because the server stops. Earlier requests are still answered. Returns `false` if nothing is owed
    /// to the client.
    pub(super) fn handle_stop(&mut self) -> bool {
        match &self.phase {
            Phase::Sniffing { .. } => false,
            Phase::Open(open) if open.exchange.unanswered == 0 && self.outbox.is_empty() => false,
            // Failure detector connections stay open until the process exits, because this node leads until its last
            // client is gone.
            _ => {
                self.phase.end_input();
                true
            }
        }
    }

    /// Closes the connection of a stopping server after the last reply, once the service owes nothing.
    pub(super) fn drain_if_answered(&mut self, now: Instant) {
        let answered = matches!(&self.phase, Phase::Answering(exchange) if exchange.unanswered == 0);
        if answered && !self.send_close_reason(CloseReason::Stopping, now) {
            self.drain(now);
        }
    }

    /// Queues the reason for the end after all waiting replies, and gives the client [`BYE_TIMEOUT`] to read it.
    /// Returns `false` if the reason cannot be sent; the caller must remove the connection then.
    pub(super) fn send_close_reason(&mut self, reason: CloseReason, now: Instant) -> bool {
        let codec = self.phase.exchange().and_then(|exchange| exchange.dialect);
        let Some(message) = codec.and_then(|codec| encode_close(codec, reason)) else { return false };
        if self.send(message.into(), None, now).is_err() {
            return false;
        }
        self.drain(now);
        self.phase = Phase::Draining { deadline: Some(now + BYE_TIMEOUT) };
        true
    }

    /// Whether the client has read none of its pending replies for `timeout`.
    pub(super) fn is_stalled(&self, now: Instant, timeout: Duration) -> bool {
        self.outbox.untaken_since().is_some_and(|since| since + timeout <= now)
    }

    /// Returns the earliest deadline. The client may leave its replies unread for `stall_timeout`.
    pub(super) fn deadline(&self, stall_timeout: Duration) -> Option<Instant> {
        let flush_at = self.outbox.untaken_since().filter(|_| self.is_flush_delayed);
        self.deadlines(stall_timeout).into_iter().filter_map(|(deadline, _)| deadline).chain(flush_at).min()
    }

    /// Handles a deadline that may have passed. Returns the reason if the connection must be removed.
    pub(super) fn handle_deadline(&mut self, now: Instant, stall_timeout: Duration) -> Option<CloseReason> {
        self.is_flush_delayed = false;
        let mut deadlines = self.deadlines(stall_timeout).into_iter();
        let (_, reason) = deadlines.find(|(deadline, _)| deadline.is_some_and(|at| at <= now))?;
        match self.phase.exchange() {
            Some(exchange) => exchange.handle_deadline(reason, now),
            None => Some(reason),
        }
    }

    fn deadlines(&self, stall_timeout: Duration) -> [(Option<Instant>, CloseReason); 4] {
        self.phase.deadlines(self.outbox.untaken_since().map(|since| since + stall_timeout))
    }

    /// Ends the connection and returns the memory of the answers that the client has not taken.
    pub(super) fn into_memory(self) -> impl Iterator<Item = AnswerMemory> {
        self.outbox.into_memory()
    }

    /// Ends the layers before the socket is closed, if that is possible without waiting.
    pub(super) fn close_layers(&mut self) {
        if !self.layers.is_empty() && self.outbox.is_empty() {
            // An error changes nothing, because the socket is closed next.
            let _ = self.socket.write(&self.layers.close());
        }
    }

    /// Moves bytes in both directions until nothing moves any more or the budget is used up. `scratch` is the buffer
    /// for reads, shared by all connections.
    ///
    /// # Errors
    /// The reason for which the connection must be removed.
    pub(super) fn pump(&mut self, scratch: &mut [u8], io: &mut Io<'_>) -> Result<Pumped, CloseReason> {
        if self.receiving == Receiving::Reset {
            return Err(CloseReason::Reset);
        }
        let had_ended = self.receiving == Receiving::Ended;
        self.is_flush_delayed = false;
        self.flush(io.now)?;
        if self.permit == Permit::Granted {
            self.handle_plaintext(&[], io)?;
        }
        let more = self.read(scratch, io)?;
        self.flush(io.now)?;
        let has_ended = self.receiving == Receiving::Ended;
        match &self.phase {
            Phase::HandedOver { handler, .. } => return Ok(Pumped::HandedOver(*handler)),
            Phase::Draining { .. } if self.outbox.is_empty() => {
                if has_ended || self.socket.shutdown(Shutdown::Write).is_err() {
                    return Err(CloseReason::Finished);
                }
                self.phase = Phase::Lingering { deadline: io.now + LINGER };
                self.layers = Layers::default();
                return Ok(Pumped::More);
            }
            Phase::Lingering { .. } if has_ended => return Err(CloseReason::Finished),
            Phase::Sniffing { .. } | Phase::Watching if has_ended => return Err(CloseReason::EndOfInput),
            // This client cannot finish its handshake, so it must not use up the rate of its network.
            Phase::Sniffing { .. } if self.read_closed && self.handshake_ticket().is_some() => {
                return Err(CloseReason::EndOfInput);
            }
            // A client that has ended its sending side still receives its replies.
            Phase::Open(open) if has_ended && open.exchange.unanswered == 0 && self.outbox.is_empty() => {
                return Err(CloseReason::EndOfInput);
            }
            Phase::Open(_) | Phase::Answering(_) if has_ended && !had_ended => {
                io.batch.events.push(Event::Ended { conn: self.id });
            }
            _ => {}
        }
        Ok(if more { Pumped::More } else { Pumped::Idle })
    }

    /// Reads until the socket is empty, this side reads no more, or the budget is used up. Returns `true` in the last
    /// case.
    fn read(&mut self, scratch: &mut [u8], io: &mut Io<'_>) -> Result<bool, CloseReason> {
        self.phase.begin_pass();
        if self.phase.reads(self.outbox.bytes()) {
            // Whole frames may be left from the last pass, or from a time when the pipeline was full.
            self.phase.split(&[], self.id, io.batch);
        }
        let mut budget = READ_BYTES_PER_PASS;
        let mut more = loop {
            let is_queued = self.handshake_ticket().is_some();
            if is_queued || !self.phase.reads(self.outbox.bytes()) || self.receiving != Receiving::Ready {
                break false;
            }
            // After a HelloRetryRequest the second ClientHello is the expensive one, and it does not pass the queue.
            let must_wait = *io.handshakes_left == 0 && matches!(self.phase, Phase::Sniffing { .. });
            if budget == 0 || must_wait {
                break true;
            }
            // Leave space for the partial record, so that it becomes contiguous with the new bytes.
            let held = self.layers.pending_len();
            match self.socket.read(&mut scratch[held..]) {
                Ok(0) => self.receiving = Receiving::Ended,
                Ok(count) => {
                    budget = budget.saturating_sub(count);
                    let result = self.decrypt(&mut scratch[..held + count], io);
                    // The input may have held a password.
                    scratch[..held + count].fill(0);
                    result?;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.receiving = Receiving::Waiting,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => return Err(CloseReason::Reset),
            }
        };
        if let Phase::Open(open) = &mut self.phase {
            let has_begun = open.has_unused() || self.layers.pending_len() > 0;
            let may_end = has_begun && self.receiving != Receiving::Ended;
            open.update_frame_deadline(may_end, io.now + FRAME_TIMEOUT);
            more |= open.is_cut_short(self.receiving == Receiving::Ready);
        }
        Ok(more)
    }

    /// Decrypts bytes from the socket if the client uses TLS. They follow the space left for a partial record.
    fn decrypt(&mut self, bytes: &mut [u8], io: &mut Io<'_>) -> Result<(), CloseReason> {
        let Some(tls) = &mut self.layers.tls else { return self.unframe(bytes, io) };
        let was_established = tls.is_established();
        let received = tls.receive(bytes);
        if !received.answer.is_empty() {
            if !was_established {
                *io.handshakes_left = io.handshakes_left.saturating_sub(1);
            }
            self.outbox.push(received.answer.into(), None, io.now)?;
        }
        if received.closed {
            self.receiving = Receiving::Ended;
        }
        self.unframe(&received.plain, io)?;
        if let Some(error) = received.failed {
            tracing::debug!(peer = %self.peer, %error, "TLS failed");
            self.drain(io.now);
        }
        Ok(())
    }

    /// Takes the payload out of the frames if the connection is a WebSocket, and answers its control frames.
    fn unframe(&mut self, plain: &[u8], io: &mut Io<'_>) -> Result<(), CloseReason> {
        let Some(websocket) = &mut self.layers.websocket else { return self.handle_plaintext(plain, io) };
        let received = websocket.receive(plain, io.now);
        let has_ended = websocket.has_input_ended();
        if let Some(pong) = received.pong {
            // The pong overtakes our waiting frames. They are not encoded yet, so it lands between two WebSocket frames.
            self.outbox.push(self.layers.encrypt(pong).into(), None, io.now)?;
        }
        // A ping does not count as activity, because a proxy may send it for a client that is gone.
        if !received.payload.is_empty() {
            self.handle_plaintext(&received.payload, io)?;
        }
        if has_ended {
            self.drain(io.now);
        }
        Ok(())
    }

    /// Gives plaintext to the phase that it belongs to. Phases that expect none discard it.
    fn handle_plaintext(&mut self, plain: &[u8], io: &mut Io<'_>) -> Result<(), CloseReason> {
        if let Phase::Sniffing { first, .. } = &mut self.phase {
            let first = first.take(plain);
            return self.sniff(first, io);
        }
        if let Some(exchange) = self.phase.exchange() {
            exchange.last_received = io.now;
        }
        self.phase.split(plain, self.id, io.batch);
        Ok(())
    }

    /// Recognises the protocol by all bytes so far, and begins the phase that follows.
    fn sniff(&mut self, first: Cow<'_, [u8]>, io: &mut Io<'_>) -> Result<(), CloseReason> {
        let layer = match (&self.layers.websocket, &self.layers.tls) {
            (Some(_), _) => Layer::Inside { asks_for_v2: true },
            (None, Some(tls)) => Layer::Inside { asks_for_v2: tls.has_alpn() },
            (None, None) => Layer::Outside,
        };
        let config = io.config;
        match sniff(&first, layer) {
            Sniffed::NeedMore => self.phase.keep_first(first),
            // The first message of the handshake shows whether the client wants HTTP.
            Sniffed::Tls => match route(&first, &config.site) {
                None if first.len() <= TLS_RECORD_BYTES_MAX => self.phase.keep_first(first),
                // Handshakes for HTTP run on another thread, but wait here like all others.
                _ if self.permit != Permit::Granted => self.queue_handshake(first, io),
                Some(Route::HandOver(handler)) if config.handover(handler).is_some() => {
                    self.begin_handover(first, handler, Security::Tls, io)?;
                }
                _ => {
                    self.permit = Permit::Used;
                    self.layers.tls = Some(Unbuffered::new(config.tls.clone()).map_err(|error| {
                        tracing::error!(%error, "cannot start a TLS session");
                        CloseReason::Tls
                    })?);
                    // The plaintext inside comes back here, and shows the protocol.
                    self.decrypt(&mut first.into_owned(), io)?;
                }
            },
            // A board's handshake costs a query, and can be replayed like that of TLS.
            Sniffed::HandOver(Handler::Boards) if self.permit != Permit::Granted => self.queue_handshake(first, io),
            Sniffed::HandOver(handler) if config.handover(handler).is_some() => {
                self.begin_handover(first, handler, self.security(), io)?;
            }
            Sniffed::HandOver(_) | Sniffed::Refused => return Err(CloseReason::Unrecognised),
            Sniffed::Watcher => {
                self.kind = io.admission.watch(self.incoming(), self.kind).ok_or(CloseReason::Unrecognised)?;
                self.phase = Phase::Watching;
            }
            Sniffed::Codec(codec) => self.open(codec, &first, layer, io)?,
        }
        Ok(())
    }

    fn queue_handshake(&mut self, first: Cow<'_, [u8]>, io: &mut Io<'_>) {
        self.permit = Permit::Queued(io.handshakes.push(self.peer.ip().into(), self.id.slot));
        self.phase.keep_first(first);
    }

    /// Marks the connection for another thread, unless it must be closed without an answer.
    fn begin_handover(
        &mut self,
        first: Cow<'_, [u8]>,
        handler: Handler,
        secure: Security,
        io: &mut Io<'_>,
    ) -> Result<(), CloseReason> {
        let decided = match handler {
            // The plaintext policy applies per request: the trust page is exempt, and a proxy may have used TLS.
            Handler::Http1 => Some(io.admission.readmit(self.incoming(), self.kind)),
            // The link has its own encryption.
            Handler::Boards => Some(io.admission.readmit(self.incoming(), self.kind)),
            Handler::Http2 => io.admission.decide(self.incoming(), self.kind, secure),
        };
        self.kind = decided.ok_or(CloseReason::Unrecognised)?;
        self.phase = Phase::HandedOver { read: first.into_owned(), secure, handler };
        Ok(())
    }

    /// Announces the connection to the service, or sends the reason if it is refused.
    fn open(&mut self, codec: Codec, first: &[u8], layer: Layer, io: &mut Io<'_>) -> Result<(), CloseReason> {
        let secure = self.security();
        self.kind = io.admission.decide(self.incoming(), self.kind, secure).ok_or(CloseReason::Unrecognised)?;
        let mut frames = first;
        if codec == Codec::Samira2 {
            frames = &first[PREFACE.len()..];
            self.send(PREFACE.to_vec().into(), None, io.now)?;
        }
        let asks_for_v2 = layer == Layer::Inside { asks_for_v2: true };
        if let ConnectionKind::Refused(refusal, _) = self.kind {
            let codec = if asks_for_v2 && codec == Codec::Json { Codec::Json2 } else { codec };
            self.send(refusal.encode(codec).into(), None, io.now)?;
            self.drain(io.now);
            return Ok(());
        }
        io.batch.events.push(Event::Opened { conn: self.id, codec, peer: self.peer, secure, asks_for_v2 });
        self.announced = true;
        self.phase.open(codec, io.now);
        self.phase.split(frames, self.id, io.batch);
        Ok(())
    }

    /// Protection of the connection.
    fn security(&self) -> Security {
        match (&self.layers.websocket, &self.layers.tls) {
            (Some(websocket), _) => websocket.security,
            (None, Some(_)) => Security::Tls,
            (None, None) if self.is_local() => Security::Loopback,
            (None, None) => Security::Plain,
        }
    }

    /// Whether the client is on this machine: its address is a loopback address, or the same that it has dialled. No system
    /// lets another machine connect from its own address.
    fn is_local(&self) -> bool {
        let from = self.peer.ip().to_canonical();
        from.is_loopback() || self.socket.local_addr().is_ok_and(|at| at.ip().to_canonical() == from)
    }

    /// Queues a message for the client, with the memory that is reserved for it.
    fn send(&mut self, message: Payload, held: Option<AnswerMemory>, now: Instant) -> Result<(), CloseReason> {
        if self.layers.is_empty() {
            self.outbox.push(message, held, now)
        } else {
            self.outbox.push_unencoded(message, held, now)
        }
    }

    fn flush(&mut self, now: Instant) -> Result<(), CloseReason> {
        while self.writable && !self.outbox.is_empty() {
            self.outbox.encode(ENCODE_AHEAD_BYTES, |frames| self.layers.encode(frames));
            self.writable = self.outbox.flush(&mut self.socket, now).map_err(|_| CloseReason::Reset)?;
        }
        Ok(())
    }

    fn drain(&mut self, now: Instant) {
        // Nothing can be encoded after the layers have ended.
        self.outbox.encode(usize::MAX, |frames| self.layers.encode(frames));
        // If this does not fit, the client has stopped reading and will not miss it.
        let _ = self.outbox.push(self.layers.close().into(), None, now);
        self.phase = Phase::Draining { deadline: None };
    }
}
