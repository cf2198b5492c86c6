//! Transport of client connections: one thread with one poller owns every client socket.
//!
//! Reading order:
//!
//! * [`poll_loop`](self): waits for readiness and schedules the connections.
//! * `coalescing`: makes the requests of a large site share wake-ups and log entries.
//! * `connection`: moves the bytes of one socket.
//! * `phase`: the connection state machine, with the deadlines of each phase.
//! * `layers`, `tls`, `websocket`: encryption and WebSocket framing, for the clients that use them.
//! * `sniff`: recognises the protocol by the first bytes.
//! * `listener`: accepts connections and decides which are served.
//! * `handshake_queue`: a fair queue for TLS handshakes.
//! * `refusal`: error frames for connections that are refused or closed.
//! * `outbox`: bounded queue of bytes to one client.
//! * `close_reason`: reasons for which a connection is closed.
//! * `table`: finds a connection by slot and generation.
//!
//! Each pass of the loop sends its input to the service as one [`bridge::InputBatch`], and replies return through
//! [`bridge::Replies`]. The transport knows frames, but never decodes the messages in them.
//!
//! Every bound is a named constant, in [`node_base::limits`] or beside its only user.

mod close_reason;
mod coalescing;
mod connection;
mod handshake_queue;
mod layers;
mod listener;
mod outbox;
mod phase;
mod poll_loop;
mod refusal;
mod sniff;
mod table;
#[cfg(test)]
mod tests;
mod tls;
mod websocket;

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{fmt, io};

use node_base::env::Clock;
use node_base::limits::{HANDSHAKE_TIMEOUT, MAX_CLIENTS_DEFAULT, STALL_TIMEOUT};
use tokio::sync::{mpsc, watch};

use self::sniff::Handler;
use crate::config::args::Plaintext;
use crate::connection::bridge::{self, Handover, Replies};
use crate::web_identity::Site;

/// Settings of the transport.
#[derive(Debug, Clone)]
pub struct Config {
    /// Most client connections that are served at once; further ones are refused.
    pub max_clients: usize,
    /// Rule by which unencrypted connections are served or refused.
    pub plaintext: Plaintext,
    /// Time from the start of a connection to its first whole frame or `ClientHello`. After the latter, the first
    /// frame may take three times as long.
    pub handshake_timeout: Duration,
    /// Time that a client may leave its replies unread.
    pub stall_timeout: Duration,
    /// Clock of all deadlines.
    pub clock: Clock,
    /// Certificate, key and application protocols (ALPN) for clients with TLS.
    pub tls: Arc<rustls::ServerConfig>,
    /// Channel for connections that speak HTTP/2; without it they are refused.
    pub http2: Option<Handover>,
    /// Channel for connections that speak HTTP/1.1; without it they are refused.
    pub http1: Option<Handover>,
    /// Channel for the links of boards; without it they are refused.
    pub boards: Option<Handover>,
    /// Host names under which browsers are served, which identify HTTPS clients that offer no ALPN.
    pub site: watch::Receiver<Arc<Site>>,
    /// Recognises addresses of cluster members, whose watchers have priority for connection slots.
    pub members: Members,
}

impl Config {
    /// Creates the default settings.
    pub fn new(clock: Clock, tls: Arc<rustls::ServerConfig>) -> Self {
        Self {
            max_clients: MAX_CLIENTS_DEFAULT,
            plaintext: Plaintext::Loopback,
            handshake_timeout: HANDSHAKE_TIMEOUT,
            stall_timeout: STALL_TIMEOUT,
            clock,
            tls,
            http2: None,
            http1: None,
            boards: None,
            site: watch::Sender::default().subscribe(),
            members: Members::default(),
        }
    }

    fn handover(&self, handler: Handler) -> Option<&Handover> {
        match handler {
            Handler::Http1 => self.http1.as_ref(),
            Handler::Http2 => self.http2.as_ref(),
            Handler::Boards => self.boards.as_ref(),
        }
    }
}

/// Test whether an address belongs to another node of the cluster. By default no address does.
#[derive(Clone)]
pub struct Members(Arc<dyn Fn(IpAddr) -> bool + Send + Sync>);

impl Members {
    /// Creates the test from a function. The poll thread calls this function, so it must not block.
    pub fn new(includes: impl Fn(IpAddr) -> bool + Send + Sync + 'static) -> Members {
        Members(Arc::new(includes))
    }

    fn include(&self, address: IpAddr) -> bool {
        (self.0)(address)
    }
}

impl Default for Members {
    fn default() -> Self {
        Members::new(|_| false)
    }
}

impl fmt::Debug for Members {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Members").finish_non_exhaustive()
    }
}

/// Failure to start the transport, with the step that failed.
#[derive(Debug, thiserror::Error)]
#[error("client transport: {step}")]
pub struct StartError {
    step: &'static str,
    source: io::Error,
}

impl StartError {
    fn at(step: &'static str) -> impl FnOnce(io::Error) -> StartError {
        move |source| StartError { step, source }
    }
}

/// State that the poll thread shares with its handle.
#[derive(Debug, Default)]
struct PollShared {
    clients: AtomicUsize,
    /// Number of clients that the gRPC thread serves.
    grpc_clients: Arc<AtomicUsize>,
    /// Connections refused, and connections evicted, since the start.
    refused: AtomicU64,
    displaced: AtomicU64,
    buffered_bytes: AtomicUsize,
    passes: AtomicUsize,
    /// Set once to stop the thread. The value is the time that this may take.
    stop: OnceLock<Duration>,
}

/// Numbers of a running transport, cheap to read on any thread.
#[derive(Debug, Clone)]
pub struct Stats {
    shared: Arc<PollShared>,
}

impl Stats {
    /// Number of client connections that are open now, including those of HTTP, gRPC and boards.
    pub fn clients(&self) -> usize {
        self.shared.clients.load(Relaxed) + self.shared.grpc_clients.load(Relaxed)
    }

    /// Number of connections that were refused since the start.
    pub fn refused(&self) -> u64 {
        self.shared.refused.load(Relaxed)
    }

    /// Number of connections evicted since the start.
    pub fn displaced(&self) -> u64 {
        self.shared.displaced.load(Relaxed)
    }

    /// Heap bytes for incomplete requests and waiting replies. Zero while every client is idle.
    pub fn buffered_bytes(&self) -> usize {
        self.shared.buffered_bytes.load(Relaxed)
    }

    /// Number of passes of the poll loop since the start, which does not change while every client is idle.
    pub fn passes(&self) -> usize {
        self.shared.passes.load(Relaxed)
    }
}

/// Handle to the running poll thread. If it is dropped without [`TransportHandle::shutdown`], the thread runs until the
/// process ends.
#[derive(Debug)]
pub struct TransportHandle {
    address: SocketAddr,
    shared: Arc<PollShared>,
    replies: Replies,
    thread: JoinHandle<()>,
}

/// Starts the poll thread on one or more listening sockets.
///
/// Input goes to `to_service`. While this channel is full the thread blocks, which applies backpressure to all clients.
/// The thread ends when the receiver is dropped.
///
/// # Errors
/// [`StartError`] when the operating system refuses a poller, a waker or a thread, or when the socket cannot be used.
pub fn start(
    config: Config,
    listeners: Vec<std::net::TcpListener>,
    to_service: mpsc::Sender<bridge::InputBatch>,
) -> Result<(TransportHandle, Replies), StartError> {
    let max_clients = listener::clients_within(listener::raise_file_limit(), config.max_clients);
    if max_clients < config.max_clients {
        tracing::warn!(
            max_clients,
            configured = config.max_clients,
            "the open-file limit (ulimit -n) allows fewer clients than configured"
        );
    }
    let config = Config { max_clients, ..config };
    if let Err(error) = listeners.iter().try_for_each(listener::set_options) {
        tracing::warn!(%error, "cannot set the listen backlog, TCP keep-alive or the send buffer size");
    }
    let address = listeners[0].local_addr().map_err(StartError::at("local address"))?;
    let poll_loop = poll_loop::PollLoop::new(config, listeners, to_service)?;
    let shared = poll_loop.shared.clone();
    let replies = poll_loop.replies.clone();
    let thread = thread::Builder::new()
        .name("transport".into())
        .spawn(move || {
            if let Err(error) = poll_loop.run() {
                tracing::error!(%error, "the poll thread ends");
            }
        })
        .map_err(StartError::at("thread"))?;
    Ok((TransportHandle { address, shared, replies: replies.clone(), thread }, replies))
}

impl TransportHandle {
    /// Address for clients, with the port that the system has chosen.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Numbers for status reports.
    pub fn stats(&self) -> Stats {
        Stats { shared: self.shared.clone() }
    }

    /// Stops the thread, which accepts and reads nothing more. The thread still waits for the replies to earlier
    /// requests, writes them, and closes all connections.
    ///
    /// Returns when all connections are closed, or after `timeout`. The service must keep running meanwhile.
    pub fn shutdown(self, timeout: Duration) {
        // Only this call sets the value, and it consumes the handle.
        let _ = self.shared.stop.set(timeout);
        self.replies.wake();
        if self.thread.join().is_err() {
            tracing::error!("the poll thread panicked");
        }
    }
}
