//! Connections that the poll thread hands over to the gRPC thread. The bytes that it has already read are replayed
//! first, then the TLS handshake runs if there is one. This module also closes evicted connections and those that make
//! no call.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::{GRPC_CONNECTIONS_MAX, HANDSHAKE_TIMEOUT, LOGIN_TIMEOUT, REFUSED_WAITING_MAX};
use node_base::task;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio_rustls::TlsAcceptor;
use tonic::transport::server::Connected;
use wire::v2::Code;

use super::answers::Flow;
use crate::connection::bridge::{ConnKey, HandedOver, Origin, Security};
use crate::connection::replayed::{Replayed, Stream};
use crate::connection::slot_pool::HeldSlots;
use crate::os::socket_owner::Endpoints;
use crate::service::legacy::calls::Connection;

/// Time for a gRPC connection to make its first call, the beginning of HTTP/2 included. A client that needs a
/// connection later opens another one.
const GRPC_FIRST_CALL_TIMEOUT: Duration = LOGIN_TIMEOUT;

/// Properties of a connection, which each of its calls can read.
#[derive(Debug, Clone)]
pub(super) struct Peer {
    pub(super) address: SocketAddr,
    /// Both addresses, if the connection is over loopback.
    pub(super) loopback: Option<Endpoints>,
    pub(super) secure: Security,
    pub(super) connection: Arc<Connection>,
    pub(super) flow: Arc<Flow>,
    /// Code and text of the refusal for all calls; `None` if the connection is served.
    pub(super) refused: Option<(Code, &'static str)>,
    lease: Arc<Lease>,
}

impl Peer {
    /// Subnet and connection, the keys of its calls in fair queues.
    pub(super) fn origin(&self) -> Origin {
        Origin { network: self.address.ip().into(), connection: ConnKey::Channel(self.connection.id()) }
    }

    /// Records that a call has begun, which cancels the first-call timeout.
    pub(super) fn note_call(&self) {
        self.lease.called.store(true, Ordering::Relaxed);
    }

    /// Records a login or a valid token. The connection slot then counts as authenticated, and is evicted last.
    pub(super) fn note_login(&self) {
        self.lease.slots.note_login(true);
    }
}

/// Resources that a connection holds, and the state that decides when it must close.
#[derive(Debug)]
struct Lease {
    slots: HeldSlots,
    _permit: OwnedSemaphorePermit,
    called: AtomicBool,
}

impl Lease {
    /// Returns when the connection must close, because it was evicted from its slot or has made no call within
    /// [`GRPC_FIRST_CALL_TIMEOUT`].
    async fn expired(self: Arc<Self>) {
        let early = tokio::time::timeout(GRPC_FIRST_CALL_TIMEOUT, self.slots.displaced()).await;
        if early.is_err() && self.called.load(Ordering::Relaxed) {
            self.slots.displaced().await;
        }
    }
}

/// Accepts connections until the poll thread closes the channel. Each goes to `ready`, with TLS after its handshake.
///
/// An evicted connection keeps its memory until its task has run. During a connection flood that takes long, so each
/// connection also needs a semaphore permit, which is released only with the memory.
pub(super) async fn accept(
    clock: Clock,
    stopping: watch::Receiver<bool>,
    mut handed_over: mpsc::Receiver<HandedOver>,
    tls: Arc<rustls::ServerConfig>,
    ready: mpsc::Sender<io::Result<Socket>>,
) {
    let acceptor = TlsAcceptor::from(tls);
    let numbers = AtomicU64::new(0);
    let permits = Arc::new(Semaphore::new(GRPC_CONNECTIONS_MAX + REFUSED_WAITING_MAX));
    while let Some(HandedOver { socket, peer, read, secure, refused, slots }) = handed_over.recv().await {
        // The semaphore is never closed.
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        let Ok(socket) = TcpStream::from_std(socket) else { continue };
        let is_loopback = peer.ip().to_canonical().is_loopback();
        let server = if is_loopback { socket.local_addr().ok() } else { None };
        let loopback = server.map(|server| Endpoints { client: peer, server });
        let connection = Arc::new(Connection::new(numbers.fetch_add(1, Ordering::Relaxed), stopping.clone()));
        let lease = Arc::new(Lease { slots, _permit: permit, called: AtomicBool::new(false) });
        let peer = Peer { address: peer, loopback, secure, connection, flow: Flow::new(clock), refused, lease };
        let socket = Replayed::new(socket, read);
        let ready = ready.clone();
        if secure != Security::Tls {
            if ready.send(Ok(Socket::new(socket, peer))).await.is_err() {
                return;
            }
            continue;
        }
        let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(socket));
        task::spawn(async move {
            let result = tokio::select! {
                result = handshake => result,
                () = peer.lease.slots.displaced() => return,
            };
            match result {
                Ok(Ok(stream)) => {
                    // Sending fails only when the server stops.
                    let _ = ready.send(Ok(Socket::new(stream, peer))).await;
                }
                Ok(Err(error)) => tracing::debug!(peer = %peer.address, %error, "TLS failed"),
                Err(_) => tracing::debug!(peer = %peer.address, "no TLS handshake in time"),
            }
        });
    }
}

/// Connection as HTTP/2 uses it.
pub(super) struct Socket {
    stream: Box<dyn Stream>,
    peer: Peer,
    /// Completes when the connection must end; `None` from then on.
    expired: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

impl Socket {
    fn new(stream: impl Stream + 'static, peer: Peer) -> Socket {
        let expired = peer.lease.clone().expired();
        Socket { stream: Box::new(stream), peer, expired: Some(Box::pin(expired)) }
    }

    /// Fails when the connection must end. HTTP/2 reads constantly, except while it waits to write, so both check this.
    fn check_lease(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        if self.expired.as_mut().is_some_and(|expired| expired.as_mut().poll(cx).is_pending()) {
            return Ok(());
        }
        self.expired = None;
        Err(io::ErrorKind::TimedOut.into())
    }
}

impl Connected for Socket {
    type ConnectInfo = Peer;

    fn connect_info(&self) -> Peer {
        self.peer.clone()
    }
}

impl AsyncRead for Socket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.check_lease(cx)?;
        Pin::new(&mut this.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.check_lease(cx)?;
        let written = Pin::new(&mut this.stream).poll_write(cx, buf);
        this.peer.flow.wrote(cx, written)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.check_lease(cx)?;
        let written = Pin::new(&mut this.stream).poll_write_vectored(cx, bufs);
        this.peer.flow.wrote(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}
