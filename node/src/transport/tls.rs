//! TLS of one connection: converts records to plaintext and back, without a socket.
//!
//! A session that begins here is [`Unbuffered`], after the interface of rustls that it uses. The buffered one keeps a read
//! buffer of 4 KiB for the lifetime of a connection, but most connections are idle. Here records are decrypted in the poll
//! thread's shared read buffer. At most the beginning of the next record is kept for the connection.
//!
//! The session of a WebSocket began in the HTTP server, and rustls cannot convert it. It stays [`Buffered`].
//!
//! Invariants of an unbuffered session:
//!
//! * `pending` holds the bytes that rustls has not released yet, in order, because rustls remembers offsets into them.
//! * Between two calls `pending` holds less than one whole record, and on an idle connection nothing.

use std::fmt;
use std::io::{BufRead as _, Write as _};
use std::sync::Arc;

use node_base::limits::TLS_RECORD_BYTES_MAX;
use node_consensus::trust::setup::{ALPN_CLIENT, ALPN_GRPC, ALPN_WEB};
use rustls::server::{Acceptor, ServerConnectionData, UnbufferedServerConnection};
use rustls::unbuffered::{
    ConnectionState, EncodeError, EncodeTlsData, EncryptError, InsufficientSizeError, UnbufferedStatus, WriteTraffic,
};
use rustls::{CipherSuite, ServerConfig, ServerConnection};
use tokio::sync::watch;

use super::sniff::Handler;
use crate::web_identity::Site;

/// Bytes that a record adds to its content: header, content type and tag.
const RECORD_OVERHEAD: usize = 5 + 1 + 16;

/// Most bytes of content in one record.
const RECORD_CONTENT_MAX: usize = 16 << 10;

/// The TLS session of one connection. Its owner boxes it, so that a connection without TLS pays only for a pointer.
pub(super) trait Tls: fmt::Debug + Send {
    /// Length of the partial record that is kept outside of rustls. The next read must leave this much space before its
    /// bytes.
    fn pending_len(&self) -> usize;

    /// Heap bytes that hold this partial record.
    fn buffered_bytes(&self) -> usize;

    /// Whether the handshake is complete.
    fn is_established(&self) -> bool;

    /// Whether an application protocol was agreed on. The poll thread accepts only one, that of the v2 dialect.
    fn has_alpn(&self) -> bool;

    /// Decrypts the bytes, which it may overwrite. The first [`Tls::pending_len`] of them are space for the partial record.
    fn receive(&mut self, bytes: &mut [u8]) -> Received;

    /// Encrypts `plain` into records. Returns nothing before the handshake is complete, and after the end.
    fn encrypt(&mut self, plain: &[u8]) -> Vec<u8>;

    /// Returns `close_notify` once. Returns nothing before the handshake is complete.
    fn close(&mut self) -> Vec<u8>;
}

/// A session whose handshake the poll thread makes.
pub(super) struct Unbuffered {
    connection: UnbufferedServerConnection,
    /// Beginning of a record. An empty vector owns no memory.
    pending: Vec<u8>,
    /// Whether an alert or `close_notify` was sent, after which nothing may follow.
    over: bool,
}

/// Result of decrypting some bytes of the client.
#[derive(Debug, Default)]
pub(super) struct Received {
    /// Plaintext from the client.
    pub(super) plain: Vec<u8>,
    /// Records to send unchanged: those of the handshake, or an alert.
    pub(super) answer: Vec<u8>,
    /// Whether the client has sent `close_notify`, and so sends nothing more.
    pub(super) closed: bool,
    /// Error that ends the connection. If rustls has an alert for it, `answer` holds this alert.
    pub(super) failed: Option<rustls::Error>,
}

/// Server that answers a TLS handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// The poll thread itself, with the cluster certificate.
    Here,
    /// The gRPC server with the cluster certificate, or the HTTP/1.1 server with the web certificate.
    HandOver(Handler),
}

/// Chooses the server by the ClientHello at the beginning of `bytes`. `None` means that more bytes are needed. Bytes
/// that are no handshake give [`Route::Here`], which answers with an alert.
pub(super) fn route(bytes: &[u8], site: &watch::Receiver<Arc<Site>>) -> Option<Route> {
    let mut acceptor = Acceptor::default();
    let mut rest = bytes;
    while !rest.is_empty() && acceptor.read_tls(&mut rest).is_ok_and(|count| count > 0) {}
    let Ok(accepted) = acceptor.accept() else { return Some(Route::Here) };
    let accepted = accepted?;
    let hello = accepted.client_hello();
    let protocols = Vec::from_iter(hello.alpn().into_iter().flatten());
    if protocols.is_empty() && !hello.cipher_suites().iter().any(is_for_tls13) {
        // Only HTTP is served with TLS 1.2. MicroPython has neither TLS 1.3 nor ALPN.
        return Some(Route::HandOver(Handler::Http1));
    }
    Some(choose(&protocols, hello.server_name(), &site.borrow()))
}

/// TLS 1.3 has cipher suites of its own, whose numbers begin with this byte (RFC 8446, appendix B.4).
fn is_for_tls13(suite: &CipherSuite) -> bool {
    u16::from(*suite) >> 8 == 0x13
}

/// Chooses the server by the offered protocols (ALPN) and the server name (SNI), see ADR 50.
fn choose(protocols: &[&[u8]], name: Option<&str>, site: &Site) -> Route {
    let is_grpc = protocols.contains(&ALPN_GRPC) && name.is_some_and(|name| name.ends_with(".samira"));
    let names_site = site.names.iter().any(|host| Some(host.as_str()) == name && site.certificate_for(host).is_some());
    if protocols.contains(&ALPN_CLIENT) {
        Route::Here
    } else if (protocols.contains(&ALPN_WEB) && !is_grpc) || (protocols.is_empty() && names_site) {
        Route::HandOver(Handler::Http1)
    } else if protocols.contains(&ALPN_GRPC) {
        Route::HandOver(Handler::Http2)
    } else {
        Route::Here
    }
}

impl Unbuffered {
    /// Creates the server side for a connection whose first byte announces TLS.
    ///
    /// # Errors
    /// [`rustls::Error`] when the server's configuration does not work. No client can cause this.
    pub(super) fn new(config: Arc<ServerConfig>) -> Result<Box<Self>, rustls::Error> {
        let connection = UnbufferedServerConnection::new(config)?;
        Ok(Box::new(Self { connection, pending: Vec::new(), over: false }))
    }

    fn send(
        &mut self,
        expected: usize,
        write: impl Fn(&mut WriteTraffic<'_, ServerConnectionData>, &mut [u8]) -> Result<usize, EncryptError>,
    ) -> Vec<u8> {
        let mut out = Vec::new();
        let mut used = 0;
        while !self.over {
            let UnbufferedStatus { discard, state } = self.connection.process_tls_records(&mut self.pending[used..]);
            used += discard;
            match state {
                Ok(ConnectionState::EncodeTlsData(mut data)) => encode(&mut data, &mut out),
                Ok(ConnectionState::TransmitTlsData(data)) => data.done(),
                Ok(ConnectionState::WriteTraffic(mut traffic)) => {
                    let start = out.len();
                    out.resize(start + expected, 0);
                    let mut written = write(&mut traffic, &mut out[start..]);
                    // The expected size does not include a change of keys, which may precede the record.
                    if let Err(EncryptError::InsufficientSize(InsufficientSizeError { required_size })) = written {
                        out.resize(start + required_size, 0);
                        written = write(&mut traffic, &mut out[start..]);
                    }
                    out.truncate(start + written.unwrap_or(0));
                    break;
                }
                Ok(_) | Err(_) => break,
            }
        }
        if used > 0 {
            self.pending.drain(..used);
            self.pending.shrink_to_fit();
        }
        out
    }
}

impl Tls for Unbuffered {
    fn pending_len(&self) -> usize {
        self.pending.len()
    }

    fn buffered_bytes(&self) -> usize {
        self.pending.capacity()
    }

    fn is_established(&self) -> bool {
        !self.connection.is_handshaking()
    }

    fn has_alpn(&self) -> bool {
        self.connection.alpn_protocol().is_some()
    }

    fn receive(&mut self, bytes: &mut [u8]) -> Received {
        let mut received = Received::default();
        bytes[..self.pending.len()].copy_from_slice(&self.pending);
        self.pending = Vec::new();
        let mut used = 0;
        while received.failed.is_none() {
            let UnbufferedStatus { mut discard, state } = self.connection.process_tls_records(&mut bytes[used..]);
            let mut more = true;
            match state {
                Ok(ConnectionState::ReadTraffic(mut traffic)) => {
                    while let Some(record) = traffic.next_record() {
                        match record {
                            Ok(record) => {
                                discard += record.discard;
                                received.plain.extend_from_slice(record.payload);
                            }
                            Err(error) => received.failed = Some(error),
                        }
                    }
                }
                Ok(ConnectionState::EncodeTlsData(mut data)) => encode(&mut data, &mut received.answer),
                Ok(ConnectionState::TransmitTlsData(data)) => data.done(),
                Ok(ConnectionState::PeerClosed) => received.closed = true,
                Ok(ConnectionState::BlockedHandshake | ConnectionState::WriteTraffic(_) | ConnectionState::Closed) => {
                    more = false;
                }
                // The configuration permits no early data. Other states may exist in later versions of rustls.
                Ok(_) => received.failed = Some(rustls::Error::General("unexpected state".into())),
                Err(error) => received.failed = Some(error),
            }
            used += discard;
            if !more {
                break;
            }
        }
        let rest = &mut bytes[used..];
        if received.failed.is_some() {
            self.over = true;
            // rustls is called only while it has something to write, because it would process the same bad bytes again.
            while self.connection.wants_write()
                && let Ok(ConnectionState::EncodeTlsData(mut data)) = self.connection.process_tls_records(rest).state
            {
                encode(&mut data, &mut received.answer);
            }
        } else if rest.len() > TLS_RECORD_BYTES_MAX {
            // rustls keeps a handshake message of several records as a whole. No message that this server accepts is
            // larger than one record.
            self.over = true;
            received.failed = Some(rustls::Error::General("a handshake message is too large".into()));
        } else if !received.closed {
            self.pending = rest.to_vec();
        }
        received
    }

    fn encrypt(&mut self, plain: &[u8]) -> Vec<u8> {
        let records = plain.len().div_ceil(RECORD_CONTENT_MAX);
        self.send(plain.len() + records * RECORD_OVERHEAD, |traffic, out| traffic.encrypt(plain, out))
    }

    fn close(&mut self) -> Vec<u8> {
        let notify = self.send(2 + RECORD_OVERHEAD, |traffic, out| traffic.queue_close_notify(out));
        self.over = true;
        notify
    }
}

impl fmt::Debug for Unbuffered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Unbuffered").field("established", &self.is_established()).finish_non_exhaustive()
    }
}

fn encode(data: &mut EncodeTlsData<'_, ServerConnectionData>, out: &mut Vec<u8>) {
    let start = out.len();
    let size = match data.encode(&mut []) {
        Err(EncodeError::InsufficientSize(InsufficientSizeError { required_size })) => required_size,
        // There is no empty record, and this one is encoded only once.
        Ok(_) | Err(EncodeError::AlreadyEncoded) => return,
    };
    out.resize(start + size, 0);
    data.encode(&mut out[start..]).expect("it fits the size it asked for");
}

/// An established session that the HTTP server has handed back.
#[derive(Debug)]
pub(super) struct Buffered {
    connection: ServerConnection,
    /// Whether an alert or `close_notify` was sent, after which nothing may follow.
    over: bool,
    /// Bytes that rustls has taken since it last returned plaintext.
    undecrypted_bytes: usize,
}

impl Buffered {
    pub(super) fn new(mut connection: ServerConnection) -> Box<Self> {
        // Records are taken out as soon as they are made, and the outbox bounds them.
        connection.set_buffer_limit(None);
        Box::new(Self { connection, over: false, undecrypted_bytes: 0 })
    }

    /// Passes as many of the `bytes` to rustls as it takes at a time, and collects their plaintext.
    fn receive_some(&mut self, bytes: &mut &[u8], received: &mut Received) -> Result<(), rustls::Error> {
        let taken = self.connection.read_tls(bytes).map_err(|error| rustls::Error::General(error.to_string()))?;
        self.undecrypted_bytes += taken;
        received.closed = self.connection.process_new_packets()?.peer_has_closed();
        let mut reader = self.connection.reader();
        while let Ok(plain @ [_, ..]) = reader.fill_buf() {
            received.plain.extend_from_slice(plain);
            let count = plain.len();
            reader.consume(count);
            self.undecrypted_bytes = 0;
        }
        if self.undecrypted_bytes > TLS_RECORD_BYTES_MAX {
            // rustls would collect up to 64 KiB of a handshake message. A client has no reason to send a long one now.
            return Err(rustls::Error::General("too many bytes without application data".into()));
        }
        Ok(())
    }

    fn take_records(&mut self) -> Vec<u8> {
        let mut records = Vec::new();
        while self.connection.wants_write() {
            self.connection.write_tls(&mut records).expect("a vector takes any bytes");
        }
        records
    }
}

impl Tls for Buffered {
    fn pending_len(&self) -> usize {
        0
    }

    /// rustls does not report the size of its buffer. docs/security.md gives the bound.
    fn buffered_bytes(&self) -> usize {
        0
    }

    fn is_established(&self) -> bool {
        true
    }

    fn has_alpn(&self) -> bool {
        self.connection.alpn_protocol().is_some()
    }

    fn receive(&mut self, bytes: &mut [u8]) -> Received {
        let mut received = Received::default();
        let mut rest: &[u8] = bytes;
        while !rest.is_empty() && !received.closed && received.failed.is_none() {
            received.failed = self.receive_some(&mut rest, &mut received).err();
        }
        if !self.over {
            received.answer = self.take_records();
        }
        self.over |= received.failed.is_some();
        received
    }

    fn encrypt(&mut self, plain: &[u8]) -> Vec<u8> {
        if self.over || self.connection.writer().write_all(plain).is_err() {
            return Vec::new();
        }
        self.take_records()
    }

    fn close(&mut self) -> Vec<u8> {
        if std::mem::replace(&mut self.over, true) {
            return Vec::new();
        }
        self.connection.send_close_notify();
        self.take_records()
    }
}
