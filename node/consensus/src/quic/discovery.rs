//! The discovery protocol, with which servers that share a cluster secret ask each other for their state and for join
//! codes (ADR 63).
//!
//! Neither side can verify the other's certificate, because one of them may not belong to a cluster yet. Instead each
//! side proves that it knows the secret, with an HMAC of keying material exported from the TLS connection (RFC 8446,
//! section 7.5). The secret is never sent, and a proof is useless on any other connection.

use std::io;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};

use node_base::limits::{JOIN_TIMEOUT, ROUND_TRIP_MAX};
use quinn::Connection;
use ring::hmac;
use wire::limits::JOIN_FRAME_BYTES_MAX;
use wire::replication::join::{ClusterView, DiscoveryReply, DiscoveryRequest, PeerState};

use super::connection::{client_config, close_when_silent};
use super::frame::{encode_frame, expect_message, read_message, write_frame};
use super::join_client::connect;
use super::responder::{Responder, SelfSigned};
use crate::trust::cluster_secret;
use crate::trust::setup::{self, ALPN_DISCOVERY};

/// TLS exporter labels for the proof in the request and the proof in the reply. They differ, so that a server without
/// the secret cannot send back the proof that it has received.
const REQUEST: &[u8] = b"EXPORTER-samira-discovery-request";
const REPLY: &[u8] = b"EXPORTER-samira-discovery-reply";

/// What a server has answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// State of the server.
    pub state: PeerState,
    /// Its cluster, if it is a member of one. A member that is starting sends none.
    pub view: Option<ClusterView>,
}

impl From<PeerState> for Answer {
    fn from(state: PeerState) -> Answer {
        Answer { state, view: None }
    }
}

fn binding(connection: &Connection, label: &[u8]) -> [u8; 32] {
    let mut material = [0; 32];
    connection.export_keying_material(&mut material, label, b"").expect("32 bytes are not too many");
    material
}

fn prove(secret: &hmac::Key, connection: &Connection, label: &[u8]) -> [u8; 32] {
    hmac::sign(secret, &binding(connection, label)).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

fn is_proof(proof: &[u8], secret: &hmac::Key, connection: &Connection, label: &[u8]) -> bool {
    hmac::verify(secret, &binding(connection, label), proof).is_ok()
}

async fn read_secret(file: &Path) -> io::Result<hmac::Key> {
    let file = file.to_owned();
    tokio::task::spawn_blocking(move || cluster_secret::read(&file)).await?
}

/// Asks the server at `address` whether it is a member of a cluster. With `wants_code`, a member replies with a new
/// join code instead.
///
/// # Errors
/// Fails if the secret cannot be read, if the server is unreachable, or if it does not prove that it knows the same
/// secret. The last of these errors has the kind [`io::ErrorKind::PermissionDenied`]. The text is meant for the operator.
pub async fn ask(address: &str, secret_file: &Path, wants_code: bool) -> io::Result<Answer> {
    let secret = read_secret(secret_file).await?;
    let client = client_config(setup::unverified_join_client(ALPN_DISCOVERY).map_err(io::Error::other)?);
    let reached = connect(address, "discovery".into(), client).await.map_err(io::Error::other)?;
    let connection = &reached.connection;
    let exchange = async {
        let (mut send, mut recv) = connection.open_bi().await?;
        let request = DiscoveryRequest { proof: prove(&secret, connection, REQUEST), wants_code };
        write_frame(&mut send, &encode_frame(&request)).await?;
        let reply = expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?;
        let view = read_message(&mut recv, JOIN_FRAME_BYTES_MAX).await.ok().flatten();
        io::Result::Ok((reply, view))
    };
    let (reply, view) = tokio::select! {
        reply = tokio::time::timeout(JOIN_TIMEOUT, exchange) => reply??,
        () = close_when_silent(connection, ROUND_TRIP_MAX) => return Err(io::ErrorKind::TimedOut.into()),
    };
    let refusal = match reply {
        DiscoveryReply::Accepted { proof, state } if is_proof(&proof, &secret, connection, REPLY) => {
            return Ok(Answer { state, view });
        }
        DiscoveryReply::NoSecret => "it has no usable --cluster-secret-file",
        _ => "its cluster secret differs; copy the same --cluster-secret-file to every server",
    };
    Err(io::Error::new(io::ErrorKind::PermissionDenied, refusal))
}

/// Answers one discovery request. `state` is called with [`DiscoveryRequest::wants_code`], and only if the sender has
/// proven that it knows the cluster secret.
pub(super) async fn answer<F: Future<Output = Answer>>(
    connection: &Connection,
    secret_file: Option<&Path>,
    state: impl FnOnce(bool) -> F,
) -> io::Result<()> {
    let (mut send, mut recv) = connection.accept_bi().await?;
    let request: DiscoveryRequest = expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?;
    let secret = match secret_file {
        Some(file) => read_secret(file).await.ok(),
        None => None,
    };
    let mut view = None;
    let reply = match secret {
        Some(secret) if is_proof(&request.proof, &secret, connection, REQUEST) => {
            let answer = state(request.wants_code).await;
            view = answer.view;
            DiscoveryReply::Accepted { proof: prove(&secret, connection, REPLY), state: answer.state }
        }
        Some(_) => DiscoveryReply::WrongSecret,
        None => DiscoveryReply::NoSecret,
    };
    write_frame(&mut send, &encode_frame(&reply)).await?;
    if let Some(view) = view {
        write_frame(&mut send, &encode_frame(&view)).await?;
    }
    send.finish().map_err(io::Error::other)?;
    connection.closed().await;
    Ok(())
}

/// Starts an endpoint that answers discovery requests with `state`, for a node that is not a member yet.
///
/// # Errors
/// Fails if the socket cannot be used for QUIC, or the credentials cannot be used for TLS.
pub fn respond(
    socket: &UdpSocket,
    credentials: SelfSigned,
    secret_file: PathBuf,
    state: PeerState,
) -> io::Result<Responder> {
    Responder::start(socket, credentials, ALPN_DISCOVERY, |connection| async move {
        answer(&connection, Some(&secret_file), |_| async { state.into() }).await
    })
}

#[cfg(test)]
mod tests {
    use tempfile::NamedTempFile;

    use super::*;
    use crate::trust::ca;

    const MEMBER: PeerState = PeerState::Member { cluster_id: String::new() };

    fn secret(name: &str) -> NamedTempFile {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("5f1c0e9a7b3d48a2c6e1f0b9d7a35c84{name}")).unwrap();
        file
    }

    /// Starts a responder, and returns its address.
    fn serve(start: impl FnOnce(&UdpSocket, SelfSigned) -> io::Result<Responder>) -> String {
        let (socket, key) = (UdpSocket::bind("127.0.0.1:0").unwrap(), ca::new_key().unwrap());
        start(&socket, (ca::self_signed(&key).unwrap(), key.into())).unwrap();
        socket.local_addr().unwrap().to_string()
    }

    #[tokio::test]
    async fn rotation_takes_effect_at_the_next_request() {
        let (served, old, new) = (secret("old"), secret("old"), secret("new"));
        let address = serve(|socket, credentials| respond(socket, credentials, served.path().into(), MEMBER));
        assert_eq!(ask(&address, old.path(), false).await.unwrap().state, MEMBER);
        std::fs::copy(&new, &served).unwrap();
        assert!(ask(&address, old.path(), false).await.unwrap_err().to_string().contains("secret differs"));
        assert_eq!(ask(&address, new.path(), false).await.unwrap().state, MEMBER);
        drop(served);
        assert!(ask(&address, new.path(), false).await.unwrap_err().to_string().contains("no usable"));
    }

    #[tokio::test]
    async fn proof_can_be_neither_relayed_nor_reflected() {
        let (secret, (relayed, replies)) = (secret(""), std::sync::mpsc::channel::<DiscoveryReply>());
        let honest = serve(|socket, credentials| respond(socket, credentials, secret.path().into(), MEMBER));
        let attack = |victim: Connection| async move {
            let (mut to_victim, mut from_victim) = victim.accept_bi().await?;
            let request: DiscoveryRequest = expect_message(&mut from_victim, JOIN_FRAME_BYTES_MAX).await?;
            let client = client_config(setup::unverified_join_client(ALPN_DISCOVERY).unwrap());
            let reached = connect(&honest, "discovery".into(), client).await.unwrap();
            let (mut send, mut recv) = reached.connection.open_bi().await?;
            write_frame(&mut send, &encode_frame(&request)).await?;
            relayed.send(expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?).unwrap();
            let reflected = DiscoveryReply::Accepted { proof: request.proof, state: MEMBER };
            write_frame(&mut to_victim, &encode_frame(&reflected)).await?;
            victim.closed().await;
            Ok(())
        };
        let attacker = serve(|socket, credentials| Responder::start(socket, credentials, ALPN_DISCOVERY, attack));
        assert!(ask(&attacker, secret.path(), true).await.unwrap_err().to_string().contains("secret differs"));
        assert_eq!(replies.try_recv(), Ok(DiscoveryReply::WrongSecret));
    }
}
