//! Helpers for all QUIC connections: transport settings, the peer's key, and close codes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use node_base::limits::{LINK_IDLE_TIMEOUT, PEER_STREAMS_MAX};
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig};
use quinn::{ClientConfig, ConnectError, Connection, ConnectionError, TransportConfig, VarInt};
use rustls::pki_types::CertificateDer;

use super::congestion::Bounded;
use super::incarnations::HelloRejection;
use crate::trust::fingerprint::Fingerprint;

/// Bytes of datagrams that may wait on a link in each direction: dozens of heartbeats. The oldest are dropped first.
const DATAGRAMS_BYTES_MAX: usize = 4 << 10;

/// Keep-alive interval of an idle link, so that [`LINK_IDLE_TIMEOUT`] means that the peer is gone.
const LINK_KEEP_ALIVE: Duration = Duration::from_secs(1);

/// Codes with which a connection is closed. The other side receives the code and a reason in text.
pub(super) mod close {
    pub(in crate::quic) const STOPPING: u32 = 0;
    pub(in crate::quic) const REFUSED: u32 = 1;
    /// The other node was removed from the cluster. The reason is the name of the server on which an operator asked for
    /// it.
    pub(in crate::quic) const REMOVED: u32 = 2;
    /// Another process of the other node answers. The reason is the address of that process.
    pub(in crate::quic) const CLONE: u32 = 3;
    /// One of the two nodes lacks entries that it has acknowledged.
    pub(in crate::quic) const ROLLED_BACK: u32 = 4;
    /// Both ends have one key, and this end was restored from a backup. The reason is the time of the restoration:
    /// milliseconds since 1970, in eight bytes, big-endian. Code 5 is unused.
    pub(in crate::quic) const RESTORED: u32 = 6;
    /// `node recover` or `node restore` at this end has removed the other node. Unlike [`REMOVED`], no majority of the
    /// old cluster has agreed to that.
    pub(in crate::quic) const SUPERSEDED: u32 = 7;
    /// The two nodes run different releases. The reason is the cluster version of this end, in two bytes, big-endian.
    pub(in crate::quic) const OTHER_RELEASE: u32 = 8;
}

impl HelloRejection {
    /// Closes the connection with the code and the reason for the other side.
    pub(super) fn close(self, connection: &Connection) {
        let (code, reason) = match self {
            HelloRejection::RolledBack => {
                (close::ROLLED_BACK, "one side lacks entries that it has acknowledged".into())
            }
            HelloRejection::Clone(first) => (close::CLONE, first.to_string()),
        };
        connection.close(VarInt::from_u32(code), reason.as_bytes());
    }
}

pub(super) fn certificate_of(connection: &Connection) -> Option<CertificateDer<'static>> {
    let identity = connection.peer_identity()?;
    identity.downcast::<Vec<CertificateDer<'static>>>().ok()?.into_iter().next()
}

/// The protocol (ALPN) that the handshake has chosen.
pub(super) fn protocol_of(connection: &Connection) -> Vec<u8> {
    let handshake = connection.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    handshake.and_then(|data| data.protocol).unwrap_or_default()
}

/// Public key that the other end of a connection has proven.
pub(super) fn key_of(connection: &Connection) -> Option<Fingerprint> {
    Fingerprint::of_certificate(&certificate_of(connection)?)
}

/// Adds the settings of [`transport`] to those of TLS.
pub(super) fn client_config(tls: QuicClientConfig) -> ClientConfig {
    let mut config = ClientConfig::new(Arc::new(tls));
    config.transport_config(Arc::new(transport()));
    config
}

pub(super) fn transport() -> TransportConfig {
    let mut transport = TransportConfig::default();
    transport
        .max_idle_timeout(Some(LINK_IDLE_TIMEOUT.try_into().expect("a few seconds fit QUIC's varint")))
        .keep_alive_interval(Some(LINK_KEEP_ALIVE))
        // Nodes share a LAN. Without this first estimate of its round trip, a lost first packet costs a second.
        .initial_rtt(Duration::from_millis(20))
        .congestion_controller_factory(Arc::new(Bounded))
        .datagram_receive_buffer_size(Some(DATAGRAMS_BYTES_MAX))
        .datagram_send_buffer_size(DATAGRAMS_BYTES_MAX)
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .max_concurrent_bidi_streams(VarInt::from_u32(PEER_STREAMS_MAX));
    transport
}

/// Closes a connection that has received nothing for longer than [`LINK_IDLE_TIMEOUT`] plus `grace`.
///
/// QUIC extends its idle timeout by the latest round trip. After a process stall that includes the stall, so the link
/// to a dead member would last three times as long as the stall.
pub(super) async fn close_when_silent(connection: &Connection, grace: Duration) {
    let mut received = 0;
    let mut silence = Duration::ZERO;
    while silence <= LINK_IDLE_TIMEOUT + grace {
        tokio::time::sleep(LINK_KEEP_ALIVE).await;
        let before = std::mem::replace(&mut received, connection.stats().udp_rx.datagrams);
        silence = if received == before { silence + LINK_KEEP_ALIVE } else { Duration::ZERO };
    }
    connection.close(VarInt::from_u32(0), b"idle timeout");
}

/// TLS alert of a server that speaks none of the offered protocols.
const NO_APPLICATION_PROTOCOL: u8 = 120;

/// Close reason for a member that dials before this node can authenticate it.
pub(super) const STARTING: &[u8] = b"starting";

/// Whether a connection was closed because the other side is not ready yet.
pub(super) fn is_starting(reason: &ConnectionError) -> bool {
    let refused = VarInt::from_u32(close::REFUSED);
    matches!(reason, ConnectionError::ApplicationClosed(it) if it.error_code == refused && *it.reason == *STARTING)
}

/// Error for a server that does not speak the peer protocol. A joining node answers only probes until it is admitted.
pub(super) const NOT_A_MEMBER_YET: &str = "that server has not joined a cluster yet";

/// Whether ALPN negotiation failed. The other side then has a different role (joining node or member) than expected.
pub(super) fn is_alpn_mismatch(error: &ConnectionError) -> bool {
    let refused = quinn::TransportErrorCode::crypto(NO_APPLICATION_PROTOCOL);
    matches!(error, ConnectionError::ConnectionClosed(close) if close.error_code == refused)
}

/// Error for a server that accepts no connections right now, such as a joining node that is handing over its port.
pub(super) const CLOSED: &str = "that server is starting, stopping or overloaded";

/// Whether the other side refused before any handshake.
pub(super) fn is_closed(error: &ConnectionError) -> bool {
    let refused = quinn::TransportErrorCode::CONNECTION_REFUSED;
    matches!(error, ConnectionError::ConnectionClosed(close) if close.error_code == refused)
}

/// Explains why an address cannot be dialled, and which one to give instead.
pub(super) fn explain_connect_error(error: ConnectError) -> io::Error {
    match error {
        ConnectError::InvalidRemoteAddress(_) => io::Error::new(
            io::ErrorKind::InvalidInput,
            "invalid remote address: use the address of that server's machine",
        ),
        error => io::Error::other(error),
    }
}
