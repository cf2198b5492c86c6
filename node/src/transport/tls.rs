//! TLS of one connection: converts records to plaintext and back, without a socket.
//!
//! This uses the unbuffered interface of rustls. The buffered one keeps a read buffer of 4 KiB for the lifetime of a
//! connection, but most connections are idle. Here records are decrypted in the poll thread's shared read buffer. At
//! most the beginning of the next record is kept for the connection.
//!
//! Invariants:
//!
//! * `pending` holds the bytes that rustls has not released yet, in order, because rustls remembers offsets into them.
//! * Between two calls `pending` holds less than one whole record, and on an idle connection nothing.

use std::fmt;
use std::sync::Arc;

use node_base::limits::TLS_RECORD_BYTES_MAX;
use node_consensus::trust::setup::{ALPN_CLIENT, ALPN_GRPC, ALPN_WEB};
use rustls::ServerConfig;
use rustls::server::{Acceptor, ServerConnectionData, UnbufferedServerConnection};
use rustls::unbuffered::{
    ConnectionState, EncodeError, EncodeTlsData, EncryptError, InsufficientSizeError, UnbufferedStatus, WriteTraffic,
};
use tokio::sync::watch;

use super::sniff::Http;
use crate::web_identity::Site;

/// Bytes that a record adds to its content: header, content type and tag.
const RECORD_OVERHEAD: usize = 5 + 1 + 16;

/// Most bytes of content in one record.
const RECORD_CONTENT_MAX: usize = 16 << 10;

/// TLS of one connection. Its owner boxes it, so that a connection without TLS pays only for a pointer.
pub(super) struct Tls {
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
    HandOver(Http),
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
    Some(choose(&Vec::from_iter(hello.alpn().into_iter().flatten()), hello.server_name(), &site.borrow()))
}

/// Chooses the server by the offered protocols (ALPN) and the server name (SNI), see ADR 50.
fn choose(protocols: &[&[u8]], name: Option<&str>, site: &Site) -> Route {
    let is_grpc = protocols.contains(&ALPN_GRPC) && name.is_some_and(|name| name.ends_with(".samira"));
    let names_site = site.names.iter().any(|host| Some(host.as_str()) == name && site.certificate_for(host).is_some());
    if protocols.contains(&ALPN_CLIENT) {
        Route::Here
    } else if (protocols.contains(&ALPN_WEB) && !is_grpc) || (protocols.is_empty() && names_site) {
        Route::HandOver(Http::V1)
    } else if protocols.contains(&ALPN_GRPC) {
        Route::HandOver(Http::V2)
    } else {
        Route::Here
    }
}

impl Tls {
    /// Creates the server side for a connection whose first byte announces TLS.
    ///
    /// # Errors
    /// [`rustls::Error`] when the server's configuration does not work. No client can cause this.
    pub(super) fn new(config: Arc<ServerConfig>) -> Result<Box<Self>, rustls::Error> {
        let connection = UnbufferedServerConnection::new(config)?;
        Ok(Box::new(Self { connection, pending: Vec::new(), over: false }))
    }

    /// Length of the buffered partial record. The next read must leave this much space before its bytes.
    pub(super) fn pending_len(&self) -> usize {
        self.pending.len()
    }

    /// Heap bytes that hold input of the client.
    pub(super) fn buffered_bytes(&self) -> usize {
        self.pending.capacity()
    }

    /// Whether the handshake is complete.
    pub(super) fn is_established(&self) -> bool {
        !self.connection.is_handshaking()
    }

    /// Whether an application protocol was agreed on. The server accepts only one here, that of the v2 dialect.
    pub(super) fn has_alpn(&self) -> bool {
        self.connection.alpn_protocol().is_some()
    }

    /// Decrypts the bytes in place. The buffered partial record is first copied into the leading [`Tls::pending_len`]
    /// bytes.
    pub(super) fn receive(&mut self, bytes: &mut [u8]) -> Received {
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

    /// Encrypts `plain` into records. Returns nothing before the handshake is complete, and after the end.
    pub(super) fn encrypt(&mut self, plain: &[u8]) -> Vec<u8> {
        let records = plain.len().div_ceil(RECORD_CONTENT_MAX);
        self.send(plain.len() + records * RECORD_OVERHEAD, |traffic, out| traffic.encrypt(plain, out))
    }

    /// Returns `close_notify` once. Returns nothing before the handshake is complete.
    pub(super) fn close(&mut self) -> Vec<u8> {
        let notify = self.send(2 + RECORD_OVERHEAD, |traffic, out| traffic.queue_close_notify(out));
        self.over = true;
        notify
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

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("established", &self.is_established()).finish_non_exhaustive()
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
