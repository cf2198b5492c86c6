//! The byte stream of a connection: a TCP socket, or the tunnel of a WebSocket.
//!
//! Both are non-blocking and edge-triggered. A socket reports readiness through the poller, and a tunnel through
//! [`Replies::note_ready`].

use std::convert::Infallible;
use std::io::{self, IoSlice, Read, Write};
use std::net::{IpAddr, Shutdown};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::oneshot;

use crate::connection::bridge::{ConnId, Replies, Security};

#[derive(Debug)]
pub(super) enum Socket {
    Tcp(TcpStream),
    Tunnel(Box<Pipe>),
}

/// The poll thread's end of a [`Tunnel`](crate::connection::bridge::Tunnel).
#[derive(Debug)]
pub(super) struct Pipe {
    stream: DuplexStream,
    _open: oneshot::Sender<Infallible>,
    secure: Security,
    waker: Waker,
}

impl Pipe {
    /// Polls the stream once. If it is not ready, returns `WouldBlock` and schedules the connection when it is.
    fn attempt<T>(
        &mut self,
        poll: impl FnOnce(Pin<&mut DuplexStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> io::Result<T> {
        match poll(Pin::new(&mut self.stream), &mut Context::from_waker(&self.waker)) {
            Poll::Ready(result) => result,
            Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
        }
    }
}

struct PipeWaker {
    conn: ConnId,
    replies: Replies,
}

impl Wake for PipeWaker {
    fn wake(self: Arc<Self>) {
        self.replies.note_ready(self.conn);
    }
}

impl Socket {
    /// Wraps the pipe of the tunnel `conn`, whose readiness is reported to `replies`.
    pub(super) fn tunnel(
        stream: DuplexStream,
        open: oneshot::Sender<Infallible>,
        secure: Security,
        conn: ConnId,
        replies: Replies,
    ) -> Socket {
        let waker = Arc::new(PipeWaker { conn, replies }).into();
        Socket::Tunnel(Box::new(Pipe { stream, _open: open, secure, waker }))
    }

    pub(super) fn register(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        let Socket::Tcp(socket) = self else { return Ok(()) };
        // Each reply is a whole message in one write, so waiting for more data would only delay it.
        socket.set_nodelay(true)?;
        registry.register(socket, token, Interest::READABLE | Interest::WRITABLE)
    }

    pub(super) fn deregister(&mut self, registry: &Registry) {
        if let Socket::Tcp(socket) = self {
            // Closing the socket also deregisters it, so an error here changes nothing.
            let _ = registry.deregister(socket);
        }
    }

    /// Ends the sending side. The client reads the end after all earlier bytes.
    pub(super) fn shutdown_write(&mut self) -> io::Result<()> {
        match self {
            Socket::Tcp(socket) => socket.shutdown(Shutdown::Write),
            Socket::Tunnel(pipe) => pipe.attempt(AsyncWrite::poll_shutdown),
        }
    }

    /// Protection that the stream has without the poll thread's TLS.
    ///
    /// The client is on this machine if its address is a loopback address, or the same that it has dialled. No system
    /// lets another machine connect from its own address.
    pub(super) fn security(&self, peer: IpAddr) -> Security {
        let from = peer.to_canonical();
        let is_local = |socket: &TcpStream| socket.local_addr().is_ok_and(|at| at.ip().to_canonical() == from);
        match self {
            Socket::Tcp(socket) if from.is_loopback() || is_local(socket) => Security::Loopback,
            Socket::Tcp(_) => Security::Plain,
            Socket::Tunnel(pipe) => pipe.secure,
        }
    }
}

impl Read for Socket {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        match self {
            Socket::Tcp(socket) => socket.read(bytes),
            Socket::Tunnel(pipe) => {
                let mut buffer = ReadBuf::new(bytes);
                pipe.attempt(|stream, cx| stream.poll_read(cx, &mut buffer))?;
                Ok(buffer.filled().len())
            }
        }
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Socket::Tcp(socket) => socket.write(bytes),
            Socket::Tunnel(pipe) => pipe.attempt(|stream, cx| stream.poll_write(cx, bytes)),
        }
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        match self {
            Socket::Tcp(socket) => socket.write_vectored(slices),
            Socket::Tunnel(pipe) => pipe.attempt(|stream, cx| stream.poll_write_vectored(cx, slices)),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
