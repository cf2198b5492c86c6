//! Sockets that the poll thread has handed over, as the HTTP and gRPC servers read them.

use std::io::{self, Read as _};
use std::pin::Pin;
use std::task::{Context, Poll};

use rustls::ServerConnection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

/// A connection with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {
    /// Takes the connection apart, so that the poll thread can go on with it.
    fn into_parts(self: Box<Self>) -> StreamParts;
}

/// What a [`Stream`] consists of.
pub(crate) struct StreamParts {
    pub(crate) socket: TcpStream,
    pub(crate) tls: Option<ServerConnection>,
    /// Plaintext that has left the socket, but was not read from the stream.
    pub(crate) unread: Vec<u8>,
}

impl Stream for Replayed {
    fn into_parts(self: Box<Self>) -> StreamParts {
        StreamParts { socket: self.socket, tls: None, unread: self.read[self.at..].to_vec() }
    }
}

impl Stream for TlsStream<Replayed> {
    fn into_parts(self: Box<Self>) -> StreamParts {
        // No replayed byte is left, because they all precede the server's part of the handshake.
        let (replayed, mut tls) = self.into_inner();
        let mut unread = Vec::new();
        // This ends with `WouldBlock` when rustls has no more.
        let _ = tls.reader().read_to_end(&mut unread);
        StreamParts { socket: replayed.socket, tls: Some(tls), unread }
    }
}

/// Socket whose first bytes were already read by the poll thread.
#[derive(Debug)]
pub(crate) struct Replayed {
    socket: TcpStream,
    read: Vec<u8>,
    at: usize,
}

impl Replayed {
    /// Wraps a socket so that reading it begins with the bytes in `read`.
    pub(crate) fn new(socket: TcpStream, read: Vec<u8>) -> Replayed {
        Replayed { socket, read, at: 0 }
    }
}

impl AsyncRead for Replayed {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.read.is_empty() {
            return Pin::new(&mut this.socket).poll_read(cx, buf);
        }
        let rest = &this.read[this.at..];
        let count = rest.len().min(buf.remaining());
        buf.put_slice(&rest[..count]);
        this.at += count;
        if this.at == this.read.len() {
            this.read = Vec::new();
            this.at = 0;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Replayed {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().socket).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().socket).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().socket).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn replays_buffered_bytes_first() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (socket, _) = listener.accept().await.unwrap();
        client.write_all(b" world").await.unwrap();
        client.shutdown().await.unwrap();
        let mut replayed = Replayed::new(socket, b"hello".to_vec());
        let mut two = [0; 2];
        replayed.read_exact(&mut two).await.unwrap();
        let mut rest = String::new();
        replayed.read_to_string(&mut rest).await.unwrap();
        assert_eq!((&two, rest.as_str()), (b"he", "llo world"));
    }
}
