//! Phases of a connection. Each phase has only the state that it needs.
//!
//! ```text
//!           ┌──another node──▶ Watching
//!           ├──HTTP, a board─▶ HandedOver
//! Sniffing ─┴──JSON, SAMIRA──▶ Open ──bad bytes, or the server stops──▶ Answering
//!    │ refused, or TLS fails     │ last message, or TLS fails               │ last message
//!    ▼                           ▼                                          ▼
//! Draining ◀─────────────────────┴──────────────────────────────────────────┘
//!    │ everything is written, and the sending side is shut
//!    ▼
//! Lingering ──end of input, or one second──▶ closed
//! ```
//!
//! A reset or a passed deadline closes the connection in any phase, and so does a client that disconnects with no reply
//! pending.
//!
//! TLS and WebSocket framing lie below these phases. A connection with TLS stays in Sniffing until its handshake is
//! complete and the first bytes inside have shown the protocol.

use std::borrow::Cow;
use std::time::{Duration, Instant};

use node_base::limits::{
    FRAMES_PER_PASS, HANDSHAKE_TIMEOUT, LOGIN_TIMEOUT, OUTBOX_BACKPRESSURE_BYTES, PIPELINE_FRAMES_MAX,
    PIPELINE_FRAMES_RESUME, REFUSED_BACKOFF, REFUSED_BACKOFF_MAX,
};
use wire::DecodeError;
use wire::codec::Codec;
use wire::frame::Splitter;

use super::close_reason::CloseReason;
use super::sniff::Handler;
use crate::connection::bridge::{ConnId, Event, InputBatch, Outgoing, Security};

/// Phase of a connection, with its state.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most connections are open, and a box would cost each of them more")]
pub(super) enum Phase {
    /// The first bytes have not shown the protocol yet.
    Sniffing { first: InputBuffer, deadline: Instant },
    /// The service receives the client's frames.
    Open(Open),
    /// Nothing more is read. The service reports the error, or answers earlier requests, and closes the connection.
    Answering(Exchange),
    /// Nothing more is read, and the connection is closed once the outbox is empty.
    Draining { deadline: Option<Instant> },
    /// The sending side is shut. Late input is read and discarded, because a reset would destroy the last reply.
    Lingering { deadline: Instant },
    /// Another node's failure detector waits for this connection to break. Its input is discarded.
    Watching,
    /// Another thread serves the connection from now on, and begins with the bytes that were read here.
    HandedOver { read: Vec<u8>, secure: Security, handler: Handler },
}

impl Phase {
    /// Returns the exchange of a connection that the service still serves.
    pub(super) fn exchange(&mut self) -> Option<&mut Exchange> {
        match self {
            Phase::Open(Open { exchange, .. }) | Phase::Answering(exchange) => Some(exchange),
            _ => None,
        }
    }

    /// Whether input is read now, while so many bytes wait for the client.
    pub(super) fn reads(&mut self, waiting_bytes: usize) -> bool {
        if let Some(exchange) = self.exchange() {
            exchange.update_backpressure(waiting_bytes);
        }
        match self {
            Phase::Sniffing { .. } => waiting_bytes < OUTBOX_BACKPRESSURE_BYTES,
            Phase::Open(open) => !open.exchange.paused && open.frames_left > 0,
            Phase::Lingering { .. } | Phase::Watching => true,
            Phase::Answering(_) | Phase::Draining { .. } | Phase::HandedOver { .. } => false,
        }
    }

    /// Begins a pass, in which the service may get [`FRAMES_PER_PASS`] frames of this connection.
    pub(super) fn begin_pass(&mut self) {
        if let Phase::Open(open) = self {
            open.frames_left = FRAMES_PER_PASS;
        }
    }

    /// Heap bytes of input that is not used yet.
    pub(super) fn buffered_bytes(&self) -> usize {
        match self {
            Phase::Sniffing { first: unused, .. } | Phase::Open(Open { unused, .. }) => unused.0.capacity(),
            _ => 0,
        }
    }

    /// Returns all deadlines, each with the reason for which the connection ends then. The first one that has passed
    /// gives the reason. `stalled` is the deadline of the outbox, which applies in every phase.
    pub(super) fn deadlines(&self, stalled: Option<Instant>) -> [(Option<Instant>, CloseReason); 4] {
        let (login, frame, last) = match self {
            Phase::Sniffing { deadline, .. } => (Some(*deadline), None, (None, CloseReason::Finished)),
            Phase::Open(open) => {
                // Without reading there is no deadline for a frame, so both have the same place.
                let frame = open.exchange.slowed_until.or(open.frame_deadline);
                (open.exchange.login_deadline, frame, open.exchange.silence_deadline())
            }
            Phase::Answering(exchange) => (exchange.login_deadline, None, exchange.silence_deadline()),
            Phase::Draining { deadline } => (None, None, (*deadline, CloseReason::Finished)),
            Phase::Lingering { deadline } => (None, None, (Some(*deadline), CloseReason::Finished)),
            Phase::Watching | Phase::HandedOver { .. } => (None, None, (None, CloseReason::Finished)),
        };
        [
            (login, CloseReason::HandshakeTimeout),
            (frame, CloseReason::FrameTimeout),
            (stalled, CloseReason::Stalled),
            last,
        ]
    }

    /// Keeps the first bytes while they do not show the protocol yet.
    pub(super) fn keep_first(&mut self, bytes: Cow<'_, [u8]>) {
        if let Phase::Sniffing { first, .. } = self {
            first.keep(bytes, 0);
        }
    }

    /// Begins to serve a client whose first bytes have shown its codec.
    pub(super) fn open(&mut self, codec: Codec, now: Instant) {
        if let Phase::Sniffing { deadline, .. } = self {
            *self = Phase::Open(Open::new(codec, now, *deadline));
        }
    }

    /// Hands the whole frames of an open connection to the service. Bytes that are no frame end its input.
    pub(super) fn split(&mut self, fresh: &[u8], conn: ConnId, batch: &mut InputBatch) {
        let Phase::Open(open) = self else { return };
        if let Err(error) = open.split(fresh, conn, batch) {
            batch.events.push(Event::Malformed { conn, error });
            open.exchange.unanswered += 1;
            self.end_input();
        }
    }

    /// Ends the input of an open connection. Its earlier requests are still answered.
    pub(super) fn end_input(&mut self) {
        if let Phase::Open(open) = self {
            *self = Phase::Answering(Exchange { login_deadline: None, ..open.exchange });
        }
    }
}

/// Buffered input that is not consumed yet. Allocates nothing when empty.
#[derive(Debug, Default)]
pub(super) struct InputBuffer(Vec<u8>);

impl InputBuffer {
    /// Takes the unused bytes, followed by the `fresh` ones. This copies nothing unless there are both.
    pub(super) fn take<'a>(&mut self, fresh: &'a [u8]) -> Cow<'a, [u8]> {
        if self.0.is_empty() {
            return fresh.into();
        }
        self.0.extend_from_slice(fresh);
        std::mem::take(&mut self.0).into()
    }

    /// Keeps what follows the first `used` bytes.
    pub(super) fn keep(&mut self, bytes: Cow<'_, [u8]>, used: usize) {
        self.0 = match bytes {
            Cow::Borrowed(bytes) => bytes[used..].to_vec(),
            Cow::Owned(bytes) if used == 0 => bytes,
            Cow::Owned(mut bytes) => {
                bytes.drain(..used);
                bytes.shrink_to_fit();
                bytes
            }
        };
    }
}

/// State of a connection whose frames go to the service.
#[derive(Debug)]
pub(super) struct Open {
    pub(super) exchange: Exchange,
    splitter: Splitter,
    /// At most one incomplete frame, or the bytes after those that have filled the pipeline.
    unused: InputBuffer,
    /// End of the time for the rest of an incomplete frame or record.
    frame_deadline: Option<Instant>,
    /// Number of frames that the service may still get in this pass.
    frames_left: usize,
}

impl Open {
    /// Creates the state of a client that has until `deadline` for its first frame.
    fn new(codec: Codec, now: Instant, deadline: Instant) -> Open {
        let exchange = Exchange {
            unanswered: 0,
            paused: false,
            dialect: None,
            logged_in: false,
            login_deadline: Some(deadline),
            last_received: now,
            silence: None,
            slowed_until: None,
        };
        Open {
            exchange,
            splitter: Splitter::new(codec),
            unused: InputBuffer::default(),
            frame_deadline: None,
            frames_left: FRAMES_PER_PASS,
        }
    }

    /// Adds complete frames to the batch, up to the limits of the pass and the pipeline, and buffers the rest.
    fn split(&mut self, fresh: &[u8], conn: ConnId, batch: &mut InputBatch) -> Result<(), DecodeError> {
        let bytes = self.unused.take(fresh);
        let mut used = 0;
        while used < bytes.len() && self.exchange.unanswered < PIPELINE_FRAMES_MAX && self.frames_left > 0 {
            let rest = &bytes[used..];
            let Some(end) = self.splitter.push(rest)? else {
                if self.splitter.is_idle() {
                    // A line feed after a message does not begin the next one, so nothing is kept and no deadline
                    // begins.
                    self.splitter.reset();
                    used = bytes.len();
                }
                break;
            };
            let start = batch.bytes.len();
            batch.bytes.extend_from_slice(&rest[..end]);
            batch.events.push(Event::Frame { conn, range: start..batch.bytes.len() });
            self.exchange.handle_frame();
            self.frame_deadline = None;
            self.frames_left -= 1;
            used += end;
        }
        self.unused.keep(bytes, used);
        Ok(())
    }

    /// Whether the pass has ended before the input, of which the socket may have `more`.
    pub(super) fn is_cut_short(&self, more: bool) -> bool {
        self.frames_left == 0 && (more || self.has_unused())
    }

    /// Whether bytes were received that the service has not got yet.
    pub(super) fn has_unused(&self) -> bool {
        !self.unused.0.is_empty()
    }

    /// Sets a deadline for a frame or record that has begun and may still end, unless reading is paused.
    pub(super) fn update_frame_deadline(&mut self, may_end: bool, deadline: Instant) {
        let owed = may_end && !self.exchange.paused;
        self.frame_deadline = owed.then(|| self.frame_deadline.unwrap_or(deadline));
    }
}

/// Requests and replies between a client and the service, with the bounds on both.
#[derive(Debug, Clone, Copy)]
pub(super) struct Exchange {
    /// Number of frames that the service has not answered yet.
    pub(super) unanswered: usize,
    /// Whether reading is paused (backpressure), because too many frames or replies are pending.
    paused: bool,
    /// Codec for the message that ends the connection; `None` in the legacy dialect, which has no such message.
    pub(super) dialect: Option<Codec>,
    /// Whether an account is logged in on the connection.
    pub(super) logged_in: bool,
    /// End of the time for the first whole frame. Afterwards, in v2, the end of the time for a login.
    login_deadline: Option<Instant>,
    /// Time of the last read with bytes.
    pub(super) last_received: Instant,
    silence: Option<Silence>,
    /// Time until which nothing is read, because the client repeats refused requests too fast.
    slowed_until: Option<Instant>,
}

/// Idle timeout of a client.
#[derive(Debug, Clone, Copy)]
struct Silence {
    max: Duration,
    /// Time of the next check, see [`Exchange::handle_deadline`].
    deadline: Instant,
}

impl Exchange {
    fn handle_frame(&mut self) {
        self.unanswered += 1;
        if self.dialect.is_none() {
            self.login_deadline = None;
        }
    }

    /// Records whether an account is logged in on the connection. Returns `true` if this has changed.
    pub(super) fn note_login(&mut self, logged_in: bool) -> bool {
        std::mem::replace(&mut self.logged_in, logged_in) != logged_in
    }

    /// Applies the changes that come with a message of the service.
    ///
    /// Only v2 connections have a deadline for the login. Legacy clients connect when they start, and then wait for
    /// their user.
    pub(super) fn handle_outgoing(&mut self, outgoing: &Outgoing, now: Instant) {
        if let Some(max) = outgoing.silence_max {
            self.silence = Some(Silence { max, deadline: now + max });
        }
        if outgoing.slows {
            let until = self.slowed_until.map_or(now, |until| until.max(now)) + REFUSED_BACKOFF;
            self.slowed_until = Some(until.min(now + REFUSED_BACKOFF_MAX));
        }
        self.dialect = outgoing.dialect.or(self.dialect);
        if self.logged_in {
            self.login_deadline = None;
        } else if self.dialect.is_some() {
            self.login_deadline.get_or_insert(now + LOGIN_TIMEOUT);
        }
    }

    fn update_backpressure(&mut self, waiting_bytes: usize) {
        let limit = if self.paused { PIPELINE_FRAMES_RESUME + 1 } else { PIPELINE_FRAMES_MAX };
        self.paused =
            self.unanswered >= limit || waiting_bytes >= OUTBOX_BACKPRESSURE_BYTES || self.slowed_until.is_some();
    }

    fn silence_deadline(&self) -> (Option<Instant>, CloseReason) {
        (self.silence.map(|silence| silence.deadline), CloseReason::Silent)
    }

    /// Handles a deadline that has passed. Returns the reason if the connection must be removed.
    ///
    /// Arriving bytes do not move the deadline for silence, because each move would change the loop's set twice. Once
    /// this deadline has passed, it is compared with the time of the last byte and set again.
    pub(super) fn handle_deadline(&mut self, reason: CloseReason, now: Instant) -> Option<CloseReason> {
        match (reason, &mut self.silence) {
            (CloseReason::FrameTimeout, _) if self.slowed_until.take().is_some() => None,
            (CloseReason::HandshakeTimeout, _) if self.dialect.is_some() => {
                if self.unanswered == 0 {
                    return Some(CloseReason::NoLogin);
                }
                // The delay may be this node's own, while it checks the password.
                self.login_deadline = Some(now + HANDSHAKE_TIMEOUT);
                None
            }
            (CloseReason::Silent, Some(silence)) => {
                // While reading is paused, the client is not to blame for the silence.
                let last = if self.paused { now } else { self.last_received };
                silence.deadline = last + silence.max;
                (silence.deadline <= now).then_some(reason)
            }
            _ => Some(reason),
        }
    }
}
