//! Reachability check for a joining node, before its join code is consumed.
//!
//! A joining node can reach the cluster, but a firewall, a router or a wrong `--advertise` may block the other
//! direction. So the leader dials the advertised address. The joining node answers there ([`respond`]), on the
//! port that it will serve, and proves the key of its certificate request.
//!
//! The joining node also dials the leader's listed address, which may differ from the one that it first used.

use std::io;
use std::net::UdpSocket;

use node_base::limits::{PROBE_BACK_TIMEOUT, PROBE_TIMEOUT};
use quinn::{Connection, VarInt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wire::limits::JOIN_FRAME_BYTES_MAX;
use wire::replication::join::{Probe, ProbeReply};

use super::dial;
use super::endpoint::Peers;
use super::frame::{encode_frame, expect_message, write_frame};
use super::join_client::reach;
use super::responder::{Responder, SelfSigned};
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

/// Answers probes for a joining node, which dials only servers certified by the CA with `ca_pin`.
///
/// # Errors
/// The socket or the key does not work.
pub fn respond(socket: &UdpSocket, credentials: SelfSigned, ca_pin: Pin) -> io::Result<Responder> {
    Responder::start(socket, credentials, setup::ALPN_PROBE, move |connection| answer(connection, ca_pin))
}

async fn answer(connection: Connection, ca_pin: Pin) -> io::Result<()> {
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
