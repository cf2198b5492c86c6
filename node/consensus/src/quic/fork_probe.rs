//! The fork probe: one frame in each direction, on a dedicated connection.
//!
//! A normal link cannot be used: its hello would be compared with acknowledged indexes from a different history, and
//! could fence either side.

use std::io;
use std::net::SocketAddr;

use node_base::host::unmapped;
use quinn::{Connection, VarInt};
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use wire::limits::JOIN_FRAME_BYTES_MAX;
use wire::replication::rpc::Incarnation;

use super::connection::{certificate_of, explain_connect_error};
use super::dialler::Dialler;
use super::frame::{encode_frame, expect_message, write_frame};
use crate::trust::certificate;

/// Request and reply. A node sends either only while it has a leader, that is, while it accepts writes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ForkProbe {
    /// Incarnation of the sender.
    pub incarnation: Incarnation,
    /// Addresses that the sender probes, so that the other members of its cluster do too. Empty in a reply.
    pub former_members: Vec<String>,
}

/// A received [`ForkProbe`] and its sender.
#[derive(Debug)]
pub struct Received {
    /// Node id in the sender's certificate.
    pub node: u64,
    /// Certificate whose key the sender has proven. It names this cluster; its issuer is not checked yet.
    pub certificate: CertificateDer<'static>,
    /// Address of the sender.
    pub address: SocketAddr,
    /// Content of the frame.
    pub probe: ForkProbe,
}

/// Sends a probe, and returns the reply.
pub(super) async fn ask(us: &Dialler, remote: SocketAddr, probe: &ForkProbe) -> io::Result<Received> {
    let name = certificate::cluster_name(&us.cluster_id);
    let connection =
        us.endpoint.connect_with(us.fork_client.clone(), remote, &name).map_err(explain_connect_error)?.await?;
    let (mut send, mut recv) = connection.open_bi().await?;
    write_frame(&mut send, &encode_frame(probe)).await?;
    let reply = receive(us, &connection, &mut recv).await;
    connection.close(VarInt::from_u32(0), b"probed");
    reply
}

/// Reads a probe, and sends the `reply` to it if there is one.
pub(super) async fn answer(
    us: &Dialler,
    connection: &Connection,
    reply: impl FnOnce(Received) -> Option<ForkProbe>,
) -> io::Result<()> {
    let (mut send, mut recv) = connection.accept_bi().await?;
    if let Some(reply) = reply(receive(us, connection, &mut recv).await?) {
        write_frame(&mut send, &encode_frame(&reply)).await?;
        connection.closed().await;
    }
    Ok(())
}

async fn receive(us: &Dialler, connection: &Connection, stream: &mut quinn::RecvStream) -> io::Result<Received> {
    let (Some(node), Some(certificate)) = (us.member_at(connection), certificate_of(connection)) else {
        return Err(io::Error::other("not a server of this cluster"));
    };
    let probe = expect_message(stream, JOIN_FRAME_BYTES_MAX).await?;
    Ok(Received { node, certificate, address: unmapped(connection.remote_address()), probe })
}
