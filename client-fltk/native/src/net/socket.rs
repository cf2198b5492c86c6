//! One TCP connection, with or without TLS. No call blocks.

use std::io::{self, Read, Write};

use client_core::dial::ErrorKind;
use client_core::link::{Address, Pin};
use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use rustls::{CertificateError, ClientConnection};

use super::tls::{self, CertClusterId};
use crate::limits::READ_BYTES;

/// Why a connection cannot be used any more.
#[derive(Debug, thiserror::Error)]
pub(super) enum SocketError {
    /// The other side has closed the connection.
    #[error("the connection was closed by the peer")]
    Closed,
    /// The network has returned an error.
    #[error("{}", explain(.0).map_or_else(|| .0.to_string(), str::to_owned))]
    Io(#[from] io::Error),
    /// TLS has failed, for example because of the certificate.
    #[error("{}", tls::explain(.0).map_or_else(|| format!("TLS failed ({error})", error = .0), str::to_owned))]
    Tls(#[from] rustls::Error),
}

impl SocketError {
    pub(super) fn kind(&self) -> ErrorKind {
        match self {
            Self::Closed | Self::Io(_) => ErrorKind::Network,
            Self::Tls(rustls::Error::InvalidCertificate(CertificateError::NotValidForName)) => ErrorKind::OtherCluster,
            Self::Tls(_) => ErrorKind::Tls,
        }
    }
}

/// Explains common network errors, without the system's error number.
fn explain(error: &io::Error) -> Option<&'static str> {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => Some("no server is listening (connection refused)"),
        io::ErrorKind::HostUnreachable => Some("host unreachable"),
        io::ErrorKind::NetworkUnreachable => Some("network unreachable"),
        io::ErrorKind::TimedOut => Some("no answer"),
        io::ErrorKind::ConnectionReset | io::ErrorKind::ConnectionAborted => Some("the connection was reset"),
        _ => None,
    }
}

/// One connection, possibly still being established.
#[derive(Debug)]
pub(super) struct Socket {
    stream: TcpStream,
    tls: Option<Box<(ClientConnection, CertClusterId)>>,
    connected: bool,
    /// The kernel may have more bytes to read.
    readable: bool,
    /// Bytes to send, of which the first `sent` are gone.
    out: Vec<u8>,
    sent: usize,
}

impl Socket {
    /// Starts a non-blocking connect to an IP address, with TLS if there is a `pin` (see [`tls::connect`]).
    pub(super) fn dial(
        to: &Address,
        pin: Option<Pin>,
        cluster: Option<&str>,
        registry: &Registry,
        token: Token,
    ) -> io::Result<Self> {
        let tls = pin.map(|pin| tls::connect(pin, cluster)).transpose().map_err(io::Error::other)?;
        let mut stream = TcpStream::connect(to.to_string().parse().map_err(io::Error::other)?)?;
        registry.register(&mut stream, token, Interest::READABLE | Interest::WRITABLE)?;
        Ok(Self { stream, tls: tls.map(Box::new), connected: false, readable: false, out: Vec::new(), sent: 0 })
    }

    /// Whether the TCP and TLS handshakes are complete.
    fn is_established(&self) -> bool {
        self.connected && self.tls.as_ref().is_none_or(|tls| !tls.0.is_handshaking())
    }

    /// Advances the handshakes. Returns true once, when they complete.
    pub(super) fn poll_handshake(&mut self) -> Result<bool, SocketError> {
        if self.is_established() {
            return Ok(false);
        }
        if !self.connected {
            if let Some(error) = self.stream.take_error()? {
                return Err(error.into());
            }
            // Windows names the peer while it is still connecting.
            let probe = |_| if cfg!(windows) { nonblocking(|| self.stream.peek(&mut [0])).map(drop) } else { Ok(()) };
            match self.stream.peer_addr().and_then(probe) {
                Ok(_) => self.connected = true,
                Err(error) if error.kind() == io::ErrorKind::NotConnected => return Ok(false),
                Err(error) => return Err(error.into()),
            }
            // Messages are small, and somebody waits for them. Without this option they are slower, but still arrive.
            let _ = self.stream.set_nodelay(true);
        }
        self.flush()?;
        if let Some(tls) = &mut self.tls {
            read_tls(&mut self.stream, &mut tls.0, &mut self.readable)?;
            write_tls(&mut self.stream, &mut tls.0)?;
            // Bytes may have come with the end of the handshake, so the first read does not wait for the poller.
            self.readable |= !tls.0.is_handshaking();
        }
        Ok(self.is_established())
    }

    /// Cluster id in the server's certificate; `None` without TLS.
    pub(super) fn cluster(&self) -> Option<&str> {
        self.tls.as_ref().and_then(|tls| tls.1.get()).map(String::as_str)
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// Records readiness from the poller.
    pub(super) fn set_readable(&mut self) {
        self.readable = true;
    }

    /// Whether there may be more to read although the poller reports nothing.
    pub(super) fn may_have_more(&self) -> bool {
        self.readable && self.is_established()
    }

    /// Number of bytes that the kernel has not taken yet.
    pub(super) fn unsent(&self) -> usize {
        self.out.len() - self.sent
    }

    /// Appends received bytes to `into`, up to about [`READ_BYTES`].
    pub(super) fn read(&mut self, into: &mut Vec<u8>) -> Result<(), SocketError> {
        if !self.may_have_more() {
            return Ok(());
        }
        let before = into.len();
        match &mut self.tls {
            None => {
                into.resize(before + READ_BYTES, 0);
                let got = nonblocking(|| self.stream.read(&mut into[before..]));
                into.truncate(before + got.as_ref().map_or(0, |got| got.unwrap_or(0)));
                match got? {
                    Some(0) => return Err(SocketError::Closed),
                    got => self.readable = got.is_some(),
                }
            }
            Some(tls) => {
                let outcome = read_tls(&mut self.stream, &mut tls.0, &mut self.readable);
                // Bytes that came before an error are returned first.
                let mut reader = tls.0.reader();
                let mut chunk = [0; 4096];
                loop {
                    match reader.read(&mut chunk) {
                        Ok(got @ 1..) => into.extend_from_slice(&chunk[..got]),
                        Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                        _ if into.len() == before => return Err(outcome.err().unwrap_or(SocketError::Closed)),
                        _ => break,
                    }
                }
                if into.len() == before {
                    outcome?;
                }
                write_tls(&mut self.stream, &mut tls.0)?;
            }
        }
        Ok(())
    }

    /// Queues bytes. [`Socket::flush`] sends them.
    pub(super) fn send(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    /// Sends as many bytes as the network takes now.
    pub(super) fn flush(&mut self) -> Result<(), SocketError> {
        if !self.connected {
            return Ok(());
        }
        loop {
            if let Some(tls) = &mut self.tls
                && !write_tls(&mut self.stream, &mut tls.0)?
            {
                return Ok(());
            }
            let rest = &self.out[self.sent..];
            if rest.is_empty() || self.tls.as_ref().is_some_and(|tls| tls.0.is_handshaking()) {
                break;
            }
            let taken = match &mut self.tls {
                // rustls takes as many bytes as fit into its buffer.
                Some(tls) => Some(tls.0.writer().write(rest)?),
                None => nonblocking(|| self.stream.write(rest))?,
            };
            let Some(taken) = taken else { break };
            self.sent += taken;
        }
        if self.sent == self.out.len() {
            self.out.clear();
            self.sent = 0;
            // The memory for a long message is freed again.
            self.out.shrink_to(READ_BYTES);
        }
        Ok(())
    }

    /// Sends TLS `close_notify`, so that the peer knows that nothing was truncated.
    pub(super) fn close(mut self) {
        if self.is_established()
            && let Some(tls) = &mut self.tls
        {
            tls.0.send_close_notify();
        }
        // The connection ends in any case.
        let _ = self.flush();
    }
}

/// Sends the records that rustls has ready. Returns false if the kernel takes no more for now.
fn write_tls(stream: &mut TcpStream, tls: &mut ClientConnection) -> Result<bool, SocketError> {
    while tls.wants_write() {
        if nonblocking(|| tls.write_tls(stream))?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Reads until the kernel has no more bytes, or [`READ_BYTES`] of plain text wait.
fn read_tls(stream: &mut TcpStream, tls: &mut ClientConnection, readable: &mut bool) -> Result<(), SocketError> {
    let mut plain = 0;
    while *readable && plain < READ_BYTES {
        match nonblocking(|| tls.read_tls(stream)) {
            // `readable` stays true, so that the end is found again after the bytes before it were taken.
            Ok(Some(0)) => return Err(SocketError::Closed),
            Ok(Some(_)) => match tls.process_new_packets() {
                Ok(state) => plain = state.plaintext_bytes_to_read(),
                Err(error) => {
                    // The TLS alert gives the other side the reason.
                    let _ = write_tls(stream, tls);
                    return Err(error.into());
                }
            },
            Ok(None) => *readable = false,
            // The buffer of rustls is full until some plain text is taken.
            Err(error) if error.kind() == io::ErrorKind::Other => break,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Runs a non-blocking system call, again if a signal interrupts it. `None`: it would block.
pub(super) fn nonblocking<T>(mut call: impl FnMut() -> io::Result<T>) -> io::Result<Option<T>> {
    loop {
        match call() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(None),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            outcome => return outcome.map(Some),
        }
    }
}
