//! Reachability check for a joining node, before its join code is consumed.
//!
//! A joining node can reach the cluster, but a firewall, a router or a wrong `--advertise` may block the other
//! direction. So the leader dials the advertised address. The joining node answers there ([`ProbeResponder`]), on the
//! port that it will serve, and proves the key of its certificate request.
//!
//! The joining node also dials the leader's listed address, which may differ from the one that it first used.

use std::io;
use std::net::UdpSocket;
use std::sync::Arc;

use node_base::limits::{JOIN_CONNECTIONS_MAX, PROBE_BACK_TIMEOUT, PROBE_TIMEOUT};
use node_base::task;
use quinn::{Connection, EndpointConfig, VarInt};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use wire::limits::JOIN_FRAME_BYTES_MAX;
use wire::replication::join::{Probe, ProbeReply};

use super::connection::transport;
use super::dial;
use super::endpoint::{EndpointError, Peers};
use super::frame::{encode_frame, expect_message, write_frame};
use super::join_client::reach;
use crate::trust::fingerprint::Pin;
use crate::trust::setup;

/// Reasons why the reachability check of a joining node failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbeError {
    /// The leader does not reach the joining node. The text names the protocol and the error.
    Unreached(String),
    /// The joining node does not reach the leader. The text is the joining node's error.
    OneWay(String),
}

impl Peers {
    /// Dials a joining node at `address`, where it has to prove `key`, and lets it dial `leader`, the address of this
    /// node.
    ///
    /// # Errors
    /// One of the two does not reach the other.
    pub async fn probe(&self, address: &str, key: Pin, leader: &str) -> Result<(), ProbeError> {
        let (udp, tcp) =
            tokio::join!(self.probe_over_udp(address, key, leader), timeout(PROBE_TIMEOUT, accepts_tcp(address)));
        let failed = udp?;
        match tcp {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return Err(ProbeError::Unreached(format!("over TCP: {error}"))),
            Err(_) => return Err(ProbeError::Unreached("over TCP: no answer".into())),
        }
        failed.map_or(Ok(()), |error| Err(ProbeError::OneWay(error)))
    }

    async fn probe_over_udp(&self, address: &str, key: Pin, leader: &str) -> Result<Option<String>, ProbeError> {
        let unreached = |error: &dyn std::fmt::Display| ProbeError::Unreached(format!("over UDP: {error}"));
        let config = setup::probe_client(key).map_err(|error| unreached(&error))?;
        let dialled = timeout(PROBE_TIMEOUT, self.dialler.connect_joiner(address, config)).await;
        let connection = dialled.map_err(|_| unreached(&"no answer"))?.map_err(|error| unreached(&error))?;
        // The joining node's attempt to reach the leader takes part of this time.
        let answer = timeout(PROBE_TIMEOUT, ask(&connection, leader)).await;
        connection.close(VarInt::from_u32(0), b"asked");
        answer.map_err(|_| unreached(&"no answer to a question"))?.map_err(|error| unreached(&error))
    }
}

async fn ask(connection: &Connection, leader: &str) -> io::Result<Option<String>> {
    let (mut send, mut recv) = connection.open_bi().await?;
    write_frame(&mut send, &encode_frame(&Probe { leader: leader.to_owned() })).await?;
    let reply: ProbeReply = expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?;
    Ok(reply.failed.map(|text| text.chars().filter(|c| !c.is_control()).take(200).collect()))
}

/// Connects to the port over TCP. Over UDP the joining node proves its key on the same port.
async fn accepts_tcp(address: &str) -> io::Result<()> {
    dial::first(&[address.to_owned()], TcpStream::connect).await.map(drop)
}

/// A joining node that answers probes on the port that it will serve.
#[derive(Debug)]
pub struct ProbeResponder {
    endpoint: quinn::Endpoint,
    task: AbortHandle,
}

impl ProbeResponder {
    /// Starts answering. The joining node dials only servers certified by the CA with `ca_pin`.
    ///
    /// # Errors
    /// The socket or the key does not work.
    pub fn start(
        socket: UdpSocket,
        certificate: CertificateDer<'static>,
        key: PrivateKeyDer<'static>,
        ca_pin: Pin,
    ) -> Result<Self, EndpointError> {
        let mut server = quinn::ServerConfig::with_crypto(Arc::new(setup::probe_server(certificate, key)?));
        let mut transport = transport();
        transport.max_concurrent_bidi_streams(VarInt::from_u32(1));
        server.transport_config(Arc::new(transport)).max_incoming(JOIN_CONNECTIONS_MAX);
        socket.set_nonblocking(true)?;
        let runtime = Arc::new(quinn::TokioRuntime);
        let endpoint = quinn::Endpoint::new(EndpointConfig::default(), Some(server), socket, runtime)?;
        let task = task::spawn(answer_all(endpoint.clone(), ca_pin)).abort_handle();
        Ok(ProbeResponder { endpoint, task })
    }

    /// Stops answering, so that the port can be served.
    pub async fn stop(self) {
        self.endpoint.close(VarInt::from_u32(0), b"joined");
        self.task.abort();
        // Connections that have not ended by then end with the endpoint.
        let _ = timeout(PROBE_BACK_TIMEOUT, self.endpoint.wait_idle()).await;
    }
}

async fn answer_all(endpoint: quinn::Endpoint, ca_pin: Pin) {
    // One connection at a time is enough, because only the leader asks a joining node.
    while let Some(incoming) = endpoint.accept().await {
        if let Err(error) = timeout(2 * PROBE_TIMEOUT, answer(incoming, ca_pin)).await.unwrap_or(Ok(())) {
            tracing::debug!(%error, "a probe was not answered");
        }
    }
}

async fn answer(incoming: quinn::Incoming, ca_pin: Pin) -> io::Result<()> {
    let connection = incoming.await?;
    let (mut send, mut recv) = connection.accept_bi().await?;
    let probe: Probe = expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?;
    let failed = match timeout(PROBE_BACK_TIMEOUT, reach(&probe.leader, ca_pin)).await {
        Ok(Ok(_)) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some("no answer".into()),
    };
    write_frame(&mut send, &encode_frame(&ProbeReply { failed })).await?;
    send.finish().map_err(io::Error::other)?;
    connection.closed().await;
    Ok(())
}
