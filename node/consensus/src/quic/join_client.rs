//! Client side of the join protocol. The joining node has no certificate, knows the CA's pin, and asks one member to
//! admit it.

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_base::limits::{FATAL_EXIT_DELAY, JOIN_TIMEOUT, ROUND_TRIP_MAX};
use node_base::program::NODE;
use node_base::trace_hooks::{self, EdgeCase};
use quinn::{Connection, ConnectionError, VarInt};
use rustls::pki_types::CertificateDer;
use wire::limits::PEER_FRAME_BYTES_MAX;
use wire::replication::join::{CaCertificates, JoinReply, JoinRequest, KnownPeers};

use super::connection::{
    NOT_A_MEMBER_YET, client_config, close_when_silent, explain_connect_error, is_alpn_mismatch, protocol_of,
};
use super::dial;
use super::frame::{encode_frame, read_message, write_frame};
use crate::trust::certificate;
use crate::trust::chains::TlsError;
use crate::trust::fingerprint::{Fingerprint, Pin};
use crate::trust::setup;

/// Handshake timeout of a joining node: four times [`ROUND_TRIP_MAX`]. QUIC's own timeout grows with every late answer.
const JOIN_DIAL_TIMEOUT: Duration = Duration::from_secs(6);

/// Error for a member that admits no server of this release.
const OTHER_RELEASE: &str = concat!(
    "it runs another release than this server (",
    env!("CARGO_PKG_VERSION"),
    "); install the same release on both. The join code is still valid"
);

/// A connection from a node without a certificate.
#[derive(Debug)]
pub(super) struct Reached {
    endpoint: quinn::Endpoint,
    pub(super) connection: Connection,
    /// Address of this machine from which the connection leaves.
    local: IpAddr,
}

/// Connects to a member at the first of its addresses that answers. Nothing is sent yet.
///
/// # Errors
/// The node cannot be reached, or its CA is not the pinned one.
pub(super) async fn reach(address: &str, pin: Pin) -> Result<Reached, JoinError> {
    connect(address, certificate::pinned_name(pin, "join"), client_config(setup::join_client(pin)?)).await
}

/// Returns the pin of the CA that the node at `address` presents, if that node proves one of `keys`. The node presents
/// the CA `preferred` as long as that CA is active.
pub async fn ca_of_member(address: &str, preferred: Pin, keys: &[Fingerprint]) -> Option<Pin> {
    let client = client_config(setup::unverified_join_client(&setup::alpn_join()).ok()?);
    let reached = connect(address, certificate::pinned_name(preferred, "join"), client).await.ok()?;
    let chain = reached.connection.peer_identity()?.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    let [own, ca] = &chain[..] else { return None };
    keys.contains(&Fingerprint::of_certificate(own)?).then(|| Pin::of_certificate(ca))?
}

pub(super) async fn connect(
    address: &str,
    server_name: String,
    client: quinn::ClientConfig,
) -> Result<Reached, JoinError> {
    // A name may resolve to several servers. If one of them belongs to another cluster, only that attempt fails, and
    // the others continue.
    let wrong = Arc::new(Mutex::new(None));
    let seen = wrong.clone();
    let attempt = move |remote| reach_at(client.clone(), remote, server_name.clone(), seen.clone());
    match dial::first(&[address.to_owned()], attempt).await {
        Ok((reached, _)) => Ok(reached),
        Err(error) => {
            let wrong = wrong.lock().expect("nobody panics while holding this lock").take();
            Err(wrong.map_or(JoinError::Unreachable(error), JoinError::WrongCluster))
        }
    }
}

/// Sends one join request to the node at `address`.
///
/// `request` receives the local address of the connection, and returns the request or `None` if this machine has no
/// address to advertise.
/// If `expected` names a cluster, nothing is sent to a server of another one.
///
/// Returns the reply, the certificate of the CA, and the keys of the members if the joining node was admitted. The CA
/// is the one that has signed the joining node's certificate.
///
/// # Errors
/// The node cannot be reached, belongs to another cluster, or breaks off.
pub async fn ask_to_join(
    address: &str,
    pin: Pin,
    expected: Option<&str>,
    request: impl FnOnce(IpAddr) -> Option<JoinRequest>,
) -> Result<(JoinReply, CertificateDer<'static>, KnownPeers), JoinError> {
    let Reached { endpoint, connection, local } = reach(address, pin).await?;
    if protocol_of(&connection) != setup::alpn_join() {
        // This is worth retrying: the other servers of a rolling upgrade are about to get this release.
        return Err(JoinError::Unreachable(io::Error::other(OTHER_RELEASE)));
    }
    let ca = connection
        .peer_identity()
        .and_then(|identity| identity.downcast::<Vec<CertificateDer<'static>>>().ok())
        .ok_or_else(|| JoinError::WrongCluster("it shows no certificate".into()))?;
    if let Some(expected) = expected
        && let found = ca.first().and_then(certificate::cluster_of).unwrap_or_default()
        && found != expected
    {
        return Err(JoinError::Unexpected { expected: expected.to_owned(), found });
    }
    let ca = ca
        .into_iter()
        .find(|certificate| Pin::of_certificate(certificate) == Some(pin))
        .ok_or_else(|| JoinError::WrongCluster("the pinned key is not in its chain".into()))?;
    let request = request(local).ok_or(JoinError::NoAddress)?;
    let exchange = async {
        let (mut send, mut recv) = connection.open_bi().await?;
        write_frame(&mut send, &encode_frame(&request)).await?;
        let reply = read_message(&mut recv, PEER_FRAME_BYTES_MAX).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
        // After a refusal the stream ends here, and the next two messages default to empty.
        let known_peers = read_message(&mut recv, PEER_FRAME_BYTES_MAX).await?.unwrap_or_default();
        let cas: CaCertificates = read_message(&mut recv, PEER_FRAME_BYTES_MAX).await?.unwrap_or_default();
        Ok((reply, known_peers, cas))
    };
    let reply = tokio::select! {
        reply = exchange => reply,
        () = close_when_silent(&connection, ROUND_TRIP_MAX) => Err(io::ErrorKind::TimedOut.into()),
        // A server may keep the connection alive and never answer.
        () = tokio::time::sleep(JOIN_TIMEOUT) => Err(io::ErrorKind::TimedOut.into()),
    };
    let (reply, known_peers, cas) = reply.map_err(JoinError::Unreachable)?;
    connection.close(VarInt::from_u32(0), b"joined");
    // Limit the wait for the connection to drain. QUIC would wait for nine round trips, and a stall of the server's
    // process inflates the measured round trip.
    if tokio::time::timeout(FATAL_EXIT_DELAY, endpoint.wait_idle()).await.is_err() {
        trace_hooks::reached(EdgeCase::JoinDrainTimesOut);
    }
    let ca = match &reply {
        JoinReply::Admitted { certificate, .. } => {
            let certificate = CertificateDer::from(certificate.as_slice());
            let mut cas = cas.certificates.into_iter().map(CertificateDer::from);
            // These certificates came over a connection that was checked by the pin of the code.
            cas.find(|ca| certificate::is_issued_by(&certificate, ca)).unwrap_or(ca)
        }
        JoinReply::Refused(_) => ca,
    };
    Ok((reply, ca, known_peers))
}

async fn reach_at(
    client: quinn::ClientConfig,
    remote: SocketAddr,
    server_name: String,
    wrong: Arc<Mutex<Option<String>>>,
) -> io::Result<Reached> {
    // The local address of a connected socket is the one from which packets leave for `remote`.
    let any: SocketAddr = if remote.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0u16; 8], 0).into() };
    let probe = UdpSocket::bind(any)?;
    probe.connect(remote).map_err(unsent)?;
    let local = probe.local_addr()?.ip();
    let endpoint = quinn::Endpoint::client(any)?;
    let connecting = endpoint.connect_with(client, remote, &server_name).map_err(explain_connect_error)?;
    let connected = tokio::time::timeout(JOIN_DIAL_TIMEOUT, connecting).await.unwrap_or_else(|_| {
        trace_hooks::reached(EdgeCase::JoinHandshakeTimesOut);
        Err(ConnectionError::TimedOut)
    });
    match connected {
        Ok(connection) => Ok(Reached { endpoint, connection, local }),
        Err(error) => {
            if let ConnectionError::TransportError(error) = &error
                && u64::from(error.code) & !0xff == 0x100
            {
                *wrong.lock().expect("nobody panics while holding this lock") = Some(plain(&error.reason).to_owned());
            }
            Err(io::Error::other(unreached(error)))
        }
    }
}

/// The error of our own verifier, without the words that rustls puts in front of it.
fn plain(reason: &str) -> &str {
    reason.trim_prefix("unexpected error: ")
}

/// Explains an error of the system when it sends nothing to an address, and where to look for the cause.
fn unsent(error: io::Error) -> io::Error {
    let text = format!("cannot send UDP to it ({error}); check this machine's routes and firewall");
    io::Error::new(error.kind(), text)
}

/// Explains to the operator of a joining node why a member cannot be reached.
fn unreached(error: ConnectionError) -> String {
    match error {
        ConnectionError::TimedOut => {
            "no answer over UDP; check that the server is running and that no firewall blocks UDP".to_owned()
        }
        error if is_alpn_mismatch(&error) => NOT_A_MEMBER_YET.to_owned(),
        error => error.to_string(),
    }
}

/// Reasons why asking to join gave no reply.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The server was not reached. It is worth trying again.
    #[error("{0}")]
    Unreachable(io::Error),
    /// The server there is not of the cluster that the code is for. Nothing was sent to it.
    #[error(
        "that server does not belong to the cluster this join code is for ({0}). If the CA was rotated since, get a \
         new code with `{NODE} join-code`"
    )]
    WrongCluster(String),
    /// The server there is of another cluster than `--expect-cluster` names. Nothing was sent to it.
    #[error(
        "that server belongs to cluster {found}, but --expect-cluster is {expected}: use the address and join code of \
         a server of cluster {expected}, or remove --expect-cluster; the join code is still valid"
    )]
    Unexpected {
        /// Id of the cluster that the operator expects.
        expected: String,
        /// Id of the cluster that the server there belongs to.
        found: String,
    },
    /// This machine has no address that the cluster could use. Nothing was sent.
    #[error(
        "this machine has only link-local addresses, which other servers may not reach; add another address, or set \
         --advertise HOST:PORT. The join code is still valid"
    )]
    NoAddress,
    /// TLS could not be set up.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

#[cfg(test)]
mod tests {
    use quinn::ConnectError;

    use super::*;

    #[test]
    fn join_errors_are_explained_to_the_operator() {
        assert_eq!(plain("unexpected error: this server does not belong"), "this server does not belong");
        // Error of a route of the type blackhole.
        let text = unsent(io::Error::from_raw_os_error(22)).to_string();
        assert!(text.starts_with("cannot send UDP to it (Invalid argument"), "{text}");
        let text = explain_connect_error(ConnectError::InvalidRemoteAddress(([0, 0, 0, 0], 5555).into())).to_string();
        assert!(text.contains("invalid remote address") && !text.contains("0.0.0.0"), "{text}");
    }
}
