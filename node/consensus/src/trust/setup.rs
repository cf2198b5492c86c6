//! rustls configuration for links between nodes, for joining, for clients and for gRPC.

use std::sync::Arc;

use node_base::tunables::cluster_version;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use rustls::client::WantsClientCert;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ResolvesServerCert;
use rustls::time_provider::TimeProvider;
use rustls::{ConfigBuilder, SupportedProtocolVersion};

use super::certificate::VALIDATION_TIME;
use super::chains::{Chains, Credentials, TlsError, provider, provider_for_clients};
use super::fingerprint::Pin;
use super::verifier::Expected;

/// ALPN of links between admitted nodes. It is the same in every release; the hello then tells releases apart.
pub const ALPN_PEER: &[u8] = b"samira-peer/6";
/// ALPN of the leader's reachability check of a joining node; see [`crate::quic::probe`].
pub const ALPN_PROBE: &[u8] = b"samira-probe/1";
/// ALPN of a request with the cluster secret; see [`crate::quic::discovery`].
pub const ALPN_DISCOVERY: &[u8] = b"samira-discovery/1";
/// ALPN of the probe for a fork; see [`crate::quic::fork_probe`].
pub const ALPN_FORK: &[u8] = b"samira-fork/1";
/// ALPN of clients that speak the v2 dialect, over TCP.
pub const ALPN_CLIENT: &[u8] = b"samira/2";

/// ALPN of clients that speak gRPC: HTTP/2.
pub const ALPN_GRPC: &[u8] = b"h2";
/// ALPN of browsers. They also offer HTTP/2, which a node speaks only for gRPC.
pub const ALPN_WEB: &[u8] = b"http/1.1";

/// ALPN of a join request. It has the cluster version, so a server of another release never gets to use its join code.
pub fn alpn_join() -> Vec<u8> {
    format!("samira-join/v{}", cluster_version()).into_bytes()
}

/// Clock for rustls that always shows [`VALIDATION_TIME`].
#[derive(Debug)]
struct NoClock;

impl TimeProvider for NoClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(VALIDATION_TIME)
    }
}

/// Settings of the accepting side of QUIC.
///
/// Whoever shows a certificate has to prove its key, and is checked by that key after the handshake. A joining node
/// ([`alpn_join`]) shows none.
///
/// # Errors
/// The cryptography of this build cannot do QUIC.
pub fn server(chains: Arc<Chains>) -> Result<QuicServerConfig, TlsError> {
    let mut config = rustls::ServerConfig::builder_with_details(provider(), Arc::new(NoClock))
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_client_cert_verifier(Arc::new(Expected::Anybody))
        .with_cert_resolver(chains);
    // A joining node offers the first two, and the order here decides.
    config.alpn_protocols = vec![alpn_join(), ALPN_PEER.to_vec(), ALPN_DISCOVERY.to_vec(), ALPN_FORK.to_vec()];
    Ok(config.try_into()?)
}

/// Settings of the accepting side for clients, over TCP.
///
/// Clients show no certificate. They check the node's certificate by the pin of its CA, under the name of the cluster:
/// addresses may change.
///
/// Sessions are not resumed (ADR 77). TLS 1.2 is off: legacy clients use no TLS at all, and all others know 1.3.
///
/// # Errors
/// The cryptography of this build cannot do TLS 1.3.
pub fn client_server(chains: Arc<Chains>) -> Result<Arc<rustls::ServerConfig>, TlsError> {
    tcp_server(&[&rustls::version::TLS13], chains, ALPN_CLIENT)
}

fn tcp_server(
    versions: &[&'static SupportedProtocolVersion],
    certificates: Arc<dyn ResolvesServerCert>,
    protocol: &[u8],
) -> Result<Arc<rustls::ServerConfig>, TlsError> {
    let mut config = rustls::ServerConfig::builder_with_details(provider_for_clients(), Arc::new(NoClock))
        .with_protocol_versions(versions)?
        .with_no_client_auth()
        .with_cert_resolver(certificates);
    config.alpn_protocols = vec![protocol.to_vec()];
    config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

/// Settings as [`client_server`], for clients that ask for HTTP/2.
///
/// # Errors
/// The cryptography of this build cannot do TLS 1.3.
pub fn grpc_server(chains: Arc<Chains>) -> Result<Arc<rustls::ServerConfig>, TlsError> {
    tcp_server(&[&rustls::version::TLS13], chains, ALPN_GRPC)
}

/// Settings as [`client_server`], for HTTP/1.1 with the certificates of `resolver`.
///
/// They also allow TLS 1.2, the only version of MicroPython and of Arduino on the ESP32. rustls has it only with ECDHE and
/// AEAD ciphers, and prevents a downgrade between peers that know 1.3.
///
/// # Errors
/// The cryptography of this build cannot do these versions.
pub fn web_server(resolver: Arc<dyn ResolvesServerCert>) -> Result<Arc<rustls::ServerConfig>, TlsError> {
    tcp_server(&[&rustls::version::TLS13, &rustls::version::TLS12], resolver, ALPN_WEB)
}

/// Settings to dial other nodes as a member, with [`ALPN_PEER`] or [`ALPN_FORK`]. The key of the other side is checked
/// after the handshake.
///
/// # Errors
/// The credentials do not work.
pub fn node_client(credentials: &Credentials, protocol: &[u8]) -> Result<QuicClientConfig, TlsError> {
    let chain = vec![credentials.certificate.clone(), credentials.ca.clone()];
    let mut config = client_builder(Expected::Anybody)?.with_client_auth_cert(chain, credentials.key.clone_key())?;
    config.alpn_protocols = vec![protocol.to_vec()];
    Ok(config.try_into()?)
}

/// Settings to dial a member as a joining node, which knows nothing but the pin of the CA.
///
/// A member of another release chooses [`ALPN_PEER`]. That tells it apart from a server that is no member, which fails the
/// handshake.
///
/// # Errors
/// The cryptography of this build cannot do QUIC.
pub fn join_client(pin: Pin) -> Result<QuicClientConfig, TlsError> {
    pinned_client(Expected::IssuedBy(pin), &[&alpn_join(), ALPN_PEER])
}

/// Settings as [`join_client`], for a caller that authenticates the server after the handshake.
///
/// # Errors
/// The cryptography of this build cannot do QUIC.
pub fn unverified_join_client(protocol: &[u8]) -> Result<QuicClientConfig, TlsError> {
    pinned_client(Expected::Anybody, &[protocol])
}

/// Settings to dial a joining node, which must prove the key of its certificate request.
///
/// # Errors
/// The cryptography of this build cannot do QUIC.
pub fn probe_client(key: Pin) -> Result<QuicClientConfig, TlsError> {
    pinned_client(Expected::Key(key), &[ALPN_PROBE])
}

/// Settings of a TCP client that fetches public information and does not verify the server.
///
/// # Errors
/// The cryptography of this build cannot do TLS 1.3.
pub fn unverified_client() -> Result<Arc<rustls::ClientConfig>, TlsError> {
    Ok(Arc::new(client(Expected::Anybody, &[ALPN_CLIENT])?))
}

fn pinned_client(expected: Expected, protocols: &[&[u8]]) -> Result<QuicClientConfig, TlsError> {
    Ok(client(expected, protocols)?.try_into()?)
}

fn client_builder(expected: Expected) -> Result<ConfigBuilder<rustls::ClientConfig, WantsClientCert>, TlsError> {
    let builder = rustls::ClientConfig::builder_with_details(provider(), Arc::new(NoClock));
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13])?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(expected)))
}

fn client(expected: Expected, protocols: &[&[u8]]) -> Result<rustls::ClientConfig, TlsError> {
    let mut config = client_builder(expected)?.with_no_client_auth();
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
    Ok(config)
}

/// Settings of a joining node that answers `protocol`, under a certificate that it has signed itself.
///
/// # Errors
/// The key or the certificate does not work.
pub fn joiner_server(
    protocol: &[u8],
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
) -> Result<QuicServerConfig, TlsError> {
    let mut config = rustls::ServerConfig::builder_with_details(provider(), Arc::new(NoClock))
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)?;
    config.alpn_protocols = vec![protocol.to_vec()];
    Ok(config.try_into()?)
}
