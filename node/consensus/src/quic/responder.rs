//! The temporary QUIC endpoint of a node that is not a member yet. It answers a single protocol, on the UDP port that
//! the node will later use as a member.

use std::io;
use std::net::UdpSocket;
use std::sync::Arc;

use node_base::host::is_link_local;
use node_base::limits::{PROBE_BACK_TIMEOUT, PROBE_TIMEOUT};
use node_base::task;
use quinn::{Connection, EndpointConfig, VarInt};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::task::AbortHandle;
use tokio::time::timeout;
use wire::limits::JOIN_FRAME_BYTES_MAX;

use super::connection::transport;
use super::handshakes::Handshakes;
use crate::trust::setup;

/// Most incoming connection attempts that may wait to be accepted.
const INCOMING_MAX: usize = 64;

/// A self-signed certificate and its private key, for a node that has no certificate from a cluster yet.
pub type SelfSigned = (CertificateDer<'static>, PrivateKeyDer<'static>);

/// A QUIC endpoint that answers requests in the background until it is stopped.
#[derive(Debug)]
pub struct Responder {
    endpoint: quinn::Endpoint,
    task: AbortHandle,
}

impl Responder {
    pub(super) fn start<F: Future<Output = io::Result<()>> + Send>(
        socket: &UdpSocket,
        (certificate, key): SelfSigned,
        protocol: &[u8],
        answer: impl FnOnce(Connection) -> F + Clone + Send + 'static,
    ) -> io::Result<Self> {
        let tls = setup::joiner_server(protocol, certificate, key).map_err(io::Error::other)?;
        let mut server = quinn::ServerConfig::with_crypto(Arc::new(tls));
        let mut transport = transport();
        transport
            .max_concurrent_bidi_streams(VarInt::from_u32(1))
            .receive_window(VarInt::from_u32(JOIN_FRAME_BYTES_MAX as u32));
        server.transport_config(Arc::new(transport)).max_incoming(INCOMING_MAX);
        socket.set_nonblocking(true)?;
        let runtime = Arc::new(quinn::TokioRuntime);
        let endpoint = quinn::Endpoint::new(EndpointConfig::default(), Some(server), socket.try_clone()?, runtime)?;
        let accepting = endpoint.clone();
        let handshakes = Arc::new(Handshakes::default());
        let task = task::spawn(async move {
            while let Some(incoming) = accepting.accept().await {
                // The sender must first prove its address with a Retry packet (RFC 9000, section 8.1), so that a forged
                // address costs neither a signature nor a handshake slot. `endpoint::accept` explains why link-local
                // addresses are exempt.
                let source = incoming.remote_address().ip().to_canonical();
                if !incoming.remote_address_validated() && !is_link_local(source) {
                    let _ = incoming.retry();
                    continue;
                }
                let Some((slot, _)) = handshakes.take(source, false) else { continue };
                let answer = answer.clone();
                task::spawn(async move {
                    let answered = timeout(2 * PROBE_TIMEOUT, async move { answer(incoming.await?).await });
                    if let Ok(Err(error)) = answered.await {
                        tracing::debug!(%error, "a request was not answered");
                    }
                    drop(slot);
                });
            }
        });
        Ok(Responder { endpoint, task: task.abort_handle() })
    }

    /// Stops answering and closes the connections, so that another endpoint can use the UDP port.
    pub async fn stop(self) {
        self.endpoint.close(VarInt::from_u32(0), b"starting");
        self.task.abort();
        // Connections that are still open after this timeout are dropped together with the endpoint.
        let _ = timeout(PROBE_BACK_TIMEOUT, self.endpoint.wait_idle()).await;
    }
}
