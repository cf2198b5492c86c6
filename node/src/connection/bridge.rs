//! Channels between the poll thread (mio) and the async threads (tokio), which communicate nowhere else.
//!
//! An [`InputBatch`] passes all input from one iteration of the poll loop to the service, in one allocation.
//! Batches of replies and events go back to the transport, with one wake-up per batch.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use node_base::fairness::fair_queue;
use node_base::fairness::network::Network;
use node_base::fairness::quota::QuotaCounts;
use node_base::fairness::reservation::{Reservations, Reserved};
use node_base::limits::{
    ANSWERS_BYTES_MAX, ANSWERS_PER_CONNECTION_MAX, ANSWERS_WAITING_MAX, OUTBOX_PUSH_BYTES_MAX, PUSHED_BYTES_MAX,
};
use rustls::ServerConnection;
use tokio::sync::{mpsc, oneshot};
use wire::session::server::Identity;
use wire::v2::Code;
use wire::{DecodeError, codec::Codec};

use crate::connection::payload::CountedFrame;
use crate::connection::slot_pool::HeldSlots;

pub use crate::connection::origin::{ConnId, ConnKey, Origin};
pub use crate::connection::payload::Payload;

/// Bytes of events that wait for all streams together, shared by networks. A stream whose event does not fit ends, and
/// its caller continues from the cursor.
const GRPC_EVENTS_WAITING_BYTES_MAX: usize = 8 << 20;

/// Frames and other events that one pass of the poll loop has collected.
#[derive(Debug, Default)]
pub struct InputBatch {
    /// Bytes of all frames of this batch.
    pub bytes: Vec<u8>,
    /// Events of this batch, in the order in which they happened.
    pub events: Vec<Event>,
    /// Memory reserved for replies that closed connections never read. It is released after the events; otherwise it
    /// could be granted to a request of another closed connection.
    pub untaken: Vec<AnswerMemory>,
}

/// Memory budget for read replies, shared by all clients of all dialects.
pub type Answers = Reservations<Network, ConnKey>;

/// Reservation for one reply, held until the reply is written to the client.
pub type AnswerMemory = Box<Reserved<Network, ConnKey>>;

/// Creates the memory budget for read replies.
pub fn answers() -> Answers {
    Answers::new(node_base::fairness::reservation::Bounds {
        bytes_max: ANSWERS_BYTES_MAX,
        queue: fair_queue::Bounds {
            waiting_max: ANSWERS_WAITING_MAX,
            waiting_per_key_max: ANSWERS_WAITING_MAX,
            in_flight_per_key_max: ANSWERS_PER_CONNECTION_MAX,
        },
    })
}

/// How a connection is protected against eavesdropping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Security {
    /// TLS, whatever the address of the client.
    Tls,
    /// No encryption, and none is needed: the connection does not leave this machine.
    Loopback,
    /// No encryption, because the operator has permitted that. Passwords and tokens should not be sent here.
    Plain,
}

/// One event on a client connection or gRPC call.
#[derive(Debug)]
pub enum Event {
    /// A client has connected, and its first bytes have shown its codec.
    Opened {
        /// Id of the connection.
        conn: ConnId,
        /// Codec of the client.
        codec: Codec,
        /// Address of the client.
        peer: SocketAddr,
        /// Protection of the connection.
        secure: Security,
        /// Whether the client has requested the v2 dialect in its TLS handshake (ALPN). If so, the client may not speak
        /// the legacy dialect.
        asks_for_v2: bool,
    },
    /// A v2 call over gRPC has begun. Its frames are SAMIRA/2, without preface and greeting.
    Called {
        /// Id of the call.
        conn: ConnId,
        /// Network and HTTP/2 connection of the call.
        origin: Origin,
        /// Protection of the HTTP/2 connection.
        secure: Security,
        /// Account and device that the token of the call has proved; `None` without a token.
        who: Option<Identity>,
        /// What the call receives.
        options: CallOptions,
    },
    /// A device has authenticated on a serial link. Its frames are SAMIRA/2, and its replies are routed like those of a
    /// call.
    SerialOpened {
        /// Id of the connection.
        conn: ConnId,
        /// Network of the serial link.
        origin: Origin,
        /// Id of the only device that may log in.
        device: u64,
    },
    /// A whole frame has arrived.
    Frame {
        /// Id of the connection or call.
        conn: ConnId,
        /// Range of the frame in [`InputBatch::bytes`].
        range: Range<usize>,
    },
    /// The received bytes are not a valid frame. Reading stops; the service replies and closes the connection.
    Malformed {
        /// Id of the connection.
        conn: ConnId,
        /// Error of the decoder, with its position.
        error: DecodeError,
    },
    /// The client has ended its sending side, but may still read the replies to its earlier frames.
    Ended {
        /// Id of the connection.
        conn: ConnId,
    },
    /// The connection or call is closed. Replies to it are dropped.
    Closed {
        /// Id of the connection or call.
        conn: ConnId,
    },
}

impl Event {
    /// Returns the connection if no frame of it can follow this event.
    pub fn end_of(&self) -> Option<ConnId> {
        match self {
            Event::Ended { conn } | Event::Closed { conn } => Some(*conn),
            _ => None,
        }
    }
}

/// Connection that the poll thread hands over: HTTP to the gRPC thread, or a board to the serial thread.
#[derive(Debug)]
pub struct HandedOver {
    /// Socket in non-blocking mode.
    pub socket: TcpStream,
    /// Address of the client.
    pub peer: SocketAddr,
    /// Bytes that the poll thread has already read from the socket.
    pub read: Vec<u8>,
    /// Protection of the connection. With TLS the gRPC thread still has to make the handshake.
    pub secure: Security,
    /// Code and text of a refusal; `None` if the connection is served.
    pub refused: Option<(Code, &'static str)>,
    /// Connection slots, released when this value is dropped.
    pub slots: HeldSlots,
}

/// Channel on which the poll thread hands over connections of one protocol.
pub type Handover = mpsc::Sender<HandedOver>;

/// HTTP connection that has become a WebSocket, and returns to the poll thread as a new connection (ADR 75).
#[derive(Debug)]
pub struct Upgraded {
    /// Socket in non-blocking mode.
    pub socket: TcpStream,
    /// The established TLS session, unless the socket carries plaintext.
    pub tls: Option<ServerConnection>,
    /// Plaintext that the HTTP server has read beyond the request.
    pub read: Vec<u8>,
    /// Address of the client, not that of its proxy.
    pub peer: SocketAddr,
    /// Protection of the client's connection, not that of its proxy.
    pub secure: Security,
    /// Slots of the HTTP connection. They bound the number of waiting WebSockets, and are released before this one gets
    /// its own slot.
    pub slots: Arc<HeldSlots>,
}

/// Relation of an outgoing message to the frames that came in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutgoingKind {
    /// Reply to one frame.
    Reply,
    /// Event that no frame has requested. A client that leaves too many of them unread is closed.
    Push,
    /// Ephemeral event, such as typing. It is dropped for a client that lags.
    Ephemeral,
}

/// One message to a client, with changes of its connection.
#[derive(Debug)]
pub struct Outgoing {
    /// Connection or call that receives the message.
    pub conn: ConnId,
    /// Encoded frame, written in one piece.
    pub bytes: Payload,
    /// Relation to the frames that came in.
    pub kind: OutgoingKind,
    /// Whether the connection is closed once the bytes are written.
    pub close: bool,
    /// New idle timeout: the connection is closed when nothing arrives for this long. `None` changes nothing.
    pub silence_max: Option<Duration>,
    /// Codec of a v2 client, which from now on receives the reason when its connection is closed. `None` changes
    /// nothing.
    pub dialect: Option<Codec>,
    /// Memory that was reserved for the bytes, released when they are written or dropped.
    pub held: Option<AnswerMemory>,
    /// Whether an account is logged in on the connection from now on. `None` changes nothing.
    pub logged_in: Option<bool>,
    /// Whether to throttle reads from the connection, see [`Outgoing::slowing`].
    pub slows: bool,
    /// How long the transport may wait for a later message with which to share a write. The order is kept.
    pub delay_ms: u16,
    /// Whether many connections get this message at once. The transport then serves other clients in between.
    pub is_broadcast: bool,
}

impl Outgoing {
    /// Creates the reply to one frame.
    pub fn reply(conn: ConnId, bytes: Vec<u8>) -> Self {
        Self {
            conn,
            bytes: bytes.into(),
            kind: OutgoingKind::Reply,
            close: false,
            silence_max: None,
            dialect: None,
            logged_in: None,
            held: None,
            slows: false,
            delay_ms: 0,
            is_broadcast: false,
        }
    }

    /// Creates an event that no frame has requested.
    pub fn push(conn: ConnId, bytes: Vec<u8>) -> Self {
        Self { kind: OutgoingKind::Push, ..Self::reply(conn, bytes) }
    }

    /// Creates an event whose `frame` other connections receive too. The frame is not copied, and counts once against
    /// the node's memory limits, but in full against the limit of each connection.
    pub fn push_shared(conn: ConnId, frame: Arc<[u8]>) -> Self {
        Self { bytes: Payload::Shared(frame), ..Self::push(conn, Vec::new()) }
    }

    /// Adds the memory that was reserved for the bytes, after reducing it to their real length.
    #[must_use]
    pub fn holding(mut self, mut held: Option<AnswerMemory>) -> Self {
        if let Some(held) = &mut held {
            held.resize(self.bytes.len());
        }
        self.held = held;
        self
    }

    /// Creates an ephemeral event.
    pub fn ephemeral(conn: ConnId, bytes: Vec<u8>) -> Self {
        Self { kind: OutgoingKind::Ephemeral, ..Self::reply(conn, bytes) }
    }

    /// Closes the connection after this message if `close` is true.
    #[must_use]
    pub fn closing(self, close: bool) -> Self {
        Self { close, ..self }
    }

    /// Sets the connection's idle timeout to `silence_max`, starting with this message.
    #[must_use]
    pub fn with_idle_timeout(self, silence_max: Duration) -> Self {
        Self { silence_max: Some(silence_max), ..self }
    }

    /// Makes the transport send the reason in this codec of v2 when it closes the connection later.
    #[must_use]
    pub fn in_dialect(self, codec: Codec) -> Self {
        Self { dialect: Some(codec), ..self }
    }

    /// Records whether an account is logged in on the connection. A logged-in connection keeps its slot when others
    /// need one.
    #[must_use]
    pub fn noting_login(self, logged_in: bool) -> Self {
        Self { logged_in: Some(logged_in), ..self }
    }

    /// Makes the transport read nothing from the connection for [`REFUSED_BACKOFF`](node_base::limits::REFUSED_BACKOFF) if
    /// `too_often` is true. A program that repeats refused requests at once would otherwise keep the node busy.
    #[must_use]
    pub fn slowing(self, too_often: bool) -> Self {
        Self { slows: too_often, ..self }
    }
}

/// Queue of replies and events to the poll thread. Clones share it.
///
/// Replies need no bound here: each answers a frame, and the transport stops reading from a connection at
/// [`node_base::limits::PIPELINE_FRAMES_MAX`] unanswered frames.
///
/// All pushes together may take [`PUSHED_BYTES_MAX`], in which a shared frame counts once. A connection whose push does
/// not fit is closed, and its client requests the missed changes after reconnecting. Messages of
/// [`OutgoingKind::Ephemeral`] may fill half of that and are dropped beyond it.
#[derive(Clone)]
pub struct Replies {
    shared: Arc<Shared>,
}

struct Shared {
    queue: Mutex<Queue>,
    waker: mio::Waker,
    /// Replaces the waker during [`Replies::wait`].
    filled: Condvar,
    /// Bytes of the shared frames in the queue and in all outboxes.
    frame_bytes: Arc<AtomicUsize>,
}

/// Messages that wait for the poll thread.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// Messages in the order in which they were sent.
    pub(crate) outgoing: Vec<Outgoing>,
    /// Connections that have lost a push and must be closed.
    pub(crate) lost: HashSet<ConnId>,
    /// New WebSockets.
    pub(crate) upgraded: Vec<Upgraded>,
    /// Whether the poll thread is in [`Replies::wait`].
    is_awaited: bool,
    /// Memory that the pushes in `outgoing` take.
    pushed_bytes: usize,
    /// Shared frames in `outgoing`, by address.
    frames: HashMap<usize, Arc<CountedFrame>>,
}

impl Queue {
    fn add(&mut self, mut batch: Vec<Outgoing>, frame_bytes: &Arc<AtomicUsize>) {
        batch.retain_mut(|outgoing| outgoing.kind == OutgoingKind::Reply || self.try_reserve(outgoing, frame_bytes));
        if self.outgoing.is_empty() {
            self.outgoing = batch;
        } else {
            self.outgoing.append(&mut batch);
        }
    }

    fn try_reserve(&mut self, push: &mut Outgoing, frame_bytes: &Arc<AtomicUsize>) -> bool {
        let address = push.bytes.as_ptr().addr();
        let is_counted = matches!(push.bytes, Payload::Shared(_)) && self.frames.contains_key(&address);
        let pushed_bytes = self.pushed_bytes + size_of::<Outgoing>() + if is_counted { 0 } else { push.bytes.len() };
        if push.kind == OutgoingKind::Ephemeral && pushed_bytes > PUSHED_BYTES_MAX / 2 {
            return false;
        }
        // After a lost push no later one may arrive, because the client would not notice the gap.
        if pushed_bytes > PUSHED_BYTES_MAX || self.lost.contains(&push.conn) {
            self.lost.insert(push.conn);
            return false;
        }
        self.pushed_bytes = pushed_bytes;
        if let Payload::Shared(frame) = &push.bytes {
            let count = || Arc::new(CountedFrame::new(frame.clone(), frame_bytes.clone()));
            push.bytes = Payload::Counted(self.frames.entry(address).or_insert_with(count).clone());
        }
        true
    }

    fn is_empty(&self) -> bool {
        self.outgoing.is_empty() && self.lost.is_empty() && self.upgraded.is_empty()
    }
}

impl Replies {
    /// Creates a queue whose reader is woken through `waker`.
    pub(crate) fn new(waker: mio::Waker) -> Self {
        let shared = Shared { queue: Mutex::default(), waker, filled: Condvar::new(), frame_bytes: Arc::default() };
        Self { shared: Arc::new(shared) }
    }

    /// Sends a batch to the poll thread and never blocks. Several batches may share one wake-up. Messages to one
    /// connection arrive in the order in which they were sent.
    pub fn send(&self, batch: Vec<Outgoing>) {
        if !batch.is_empty() {
            self.enqueue(|queue| queue.add(batch, &self.shared.frame_bytes));
        }
    }

    /// Passes a new WebSocket to the poll thread.
    pub fn hand_back(&self, websocket: Upgraded) {
        self.enqueue(|queue| queue.upgraded.push(websocket));
    }

    fn enqueue(&self, add: impl FnOnce(&mut Queue)) {
        let mut queue = self.queue();
        let was_empty = queue.is_empty();
        let is_awaited = queue.is_awaited;
        add(&mut queue);
        drop(queue);
        if !was_empty {
            // A wake-up is already on its way.
            return;
        }
        if is_awaited {
            self.shared.filled.notify_one();
        } else {
            self.wake();
        }
    }

    /// Blocks until something is queued, without waking up for sockets. Returns `false` if the timeout has passed instead.
    pub(crate) fn wait(&self, timeout: Duration) -> bool {
        let mut queue = self.queue();
        queue.is_awaited = true;
        let waited = self.shared.filled.wait_timeout_while(queue, timeout, |queue| queue.is_empty());
        let (mut queue, _) = waited.unwrap_or_else(PoisonError::into_inner);
        queue.is_awaited = false;
        !queue.is_empty()
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.shared.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the poll thread. A failure is logged.
    pub(crate) fn wake(&self) {
        if let Err(error) = self.shared.waker.wake() {
            tracing::error!(%error, "cannot wake the poll thread");
        }
    }

    /// Bytes of the shared frames that some connection has not written yet, each counted once.
    pub(crate) fn shared_frame_bytes(&self) -> usize {
        self.shared.frame_bytes.load(Relaxed)
    }

    /// Takes everything that was sent so far.
    pub(crate) fn take(&self) -> Queue {
        std::mem::take(&mut *self.queue())
    }
}

/// What a gRPC call receives. A connection chooses this in its hello, which a call does not have.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CallOptions {
    /// Whether the call stays open and receives events.
    pub listens: bool,
    /// As [`wire::v2::request::Hello::rooms`].
    pub rooms: bool,
    /// As [`wire::v2::request::Hello::all`].
    pub all: bool,
    /// As [`wire::v2::request::Hello::revisions`].
    pub revisions: bool,
}

/// Queues of replies and events to gRPC calls, one for each call. Clones share them.
#[derive(Debug, Clone)]
pub struct CallReplies {
    calls: Arc<Mutex<Calls>>,
}

#[derive(Debug)]
struct Calls {
    by_conn: HashMap<ConnId, Waiting>,
    /// Bytes of events that wait for all calls together, shared by networks.
    bytes: QuotaCounts<Network>,
}

#[derive(Debug)]
struct Waiting {
    frames: mpsc::Sender<Outgoing>,
    /// Dropped with this value, which ends the call even if nobody reads its frames.
    _open: oneshot::Sender<!>,
    network: Network,
    listens: bool,
    /// Bytes of events that the call has not taken yet.
    bytes: usize,
}

impl Waiting {
    fn lags(&self) -> bool {
        self.frames.capacity() <= self.frames.max_capacity() / 2
    }

    /// Counts the bytes of an event against this call and against `all` calls. Returns false if they do not fit.
    fn reserve(&mut self, length: usize, all: &mut QuotaCounts<Network>) -> bool {
        let bytes = self.bytes + length;
        let fits = bytes <= OUTBOX_PUSH_BYTES_MAX && all.change(self.network, self.bytes, bytes);
        if fits {
            self.bytes = bytes;
        }
        fits
    }
}

/// Receiving end of a call's queue.
#[derive(Debug)]
pub struct CallFrames {
    /// Replies and events.
    pub frames: mpsc::Receiver<Outgoing>,
    /// Fails when the queue is closed. Frames may be left in it.
    pub closed: oneshot::Receiver<!>,
}

impl Calls {
    fn remove(&mut self, conn: ConnId) {
        if let Some(Waiting { network, bytes, .. }) = self.by_conn.remove(&conn) {
            self.bytes.change(network, bytes, 0);
        }
    }
}

impl Default for CallReplies {
    fn default() -> Self {
        let calls = Calls { by_conn: HashMap::new(), bytes: QuotaCounts::new(GRPC_EVENTS_WAITING_BYTES_MAX) };
        CallReplies { calls: Arc::new(Mutex::new(calls)) }
    }
}

impl CallReplies {
    /// Opens the queue of a call from `network`, which receives events only if it `listens`. Both channels close when
    /// the call must end: the service has closed it, it has left more than `capacity` frames or
    /// [`OUTBOX_PUSH_BYTES_MAX`] unread, or its network has left too much unread.
    pub fn expect(&self, conn: ConnId, network: Network, listens: bool, capacity: usize) -> CallFrames {
        let (frames, receiver) = mpsc::channel(capacity);
        let (open, closed) = oneshot::channel();
        self.table().by_conn.insert(conn, Waiting { frames, _open: open, network, listens, bytes: 0 });
        CallFrames { frames: receiver, closed }
    }

    /// Removes the queue of a call that has ended.
    pub fn forget(&self, conn: ConnId) {
        self.table().remove(conn);
    }

    /// Sends a message to its call. A message to a call that has ended is dropped.
    pub fn send(&self, outgoing: Outgoing) {
        let conn = outgoing.conn;
        let close = outgoing.close;
        let mut calls = self.table();
        let Calls { by_conn, bytes: all } = &mut *calls;
        let Some(waiting) = by_conn.get_mut(&conn) else { return };
        let length = outgoing.bytes.len();
        let fits = match outgoing.kind {
            // The memory of replies was reserved before.
            OutgoingKind::Reply => true,
            _ if !waiting.listens => return,
            OutgoingKind::Push => waiting.reserve(length, all),
            OutgoingKind::Ephemeral if waiting.lags() || !waiting.reserve(length, all) => return,
            OutgoingKind::Ephemeral => true,
        };
        if !fits || waiting.frames.try_send(outgoing).is_err() || close {
            calls.remove(conn);
        }
    }

    /// Records that the call has taken events of so many bytes.
    pub fn taken(&self, conn: ConnId, bytes: usize) {
        let mut calls = self.table();
        let Calls { by_conn, bytes: all } = &mut *calls;
        // The bytes of an ended call were already subtracted at its end.
        if let Some(waiting) = by_conn.get_mut(&conn) {
            all.change(waiting.network, waiting.bytes, waiting.bytes - bytes);
            waiting.bytes -= bytes;
        }
    }

    fn table(&self) -> MutexGuard<'_, Calls> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Replies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replies").finish_non_exhaustive()
    }
}
