//! The certificate chains that a node presents, and their key.

use std::sync::{Arc, RwLock};

use node_base::env::Clock;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::{SECP256R1, X25519};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::sync::watch;
use tokio::time::Instant;

use super::fingerprint::{Fingerprint, Pin};

/// A node's certificate and key under one CA.
#[derive(Debug)]
pub struct Credentials {
    /// Id of the cluster, which every name in the certificate contains.
    pub cluster_id: String,
    /// Certificate of the CA.
    pub ca: CertificateDer<'static>,
    /// This node's certificate, issued by `ca`.
    pub certificate: CertificateDer<'static>,
    /// Private key of `certificate`. Never logged: the `Debug` of rustls' type hides it.
    pub key: PrivateKeyDer<'static>,
}

impl Credentials {
    /// Hash of this node's public key, by which the other nodes know it.
    ///
    /// # Errors
    /// The certificate cannot be parsed.
    pub fn fingerprint(&self) -> Result<Fingerprint, TlsError> {
        Fingerprint::of_certificate(&self.certificate).ok_or_else(TlsError::unreadable)
    }
}

/// Failure to set up TLS.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// rustls does not accept the key or a certificate.
    #[error("invalid certificates in the data directory: {0}")]
    Rustls(#[from] rustls::Error),
    /// The cipher suites that QUIC needs are missing.
    #[error("this build lacks the cipher suites that QUIC needs: {0}")]
    Quic(#[from] quinn::crypto::rustls::NoInitialCipherSuite),
}

impl TlsError {
    fn unreadable() -> Self {
        TlsError::Rustls(rustls::Error::InvalidCertificate(rustls::CertificateError::BadEncoding))
    }
}

/// Cryptography (ring) between nodes, with X25519 as the only key exchange. A rustls server ranks the groups itself,
/// and would spend a round trip on asking for another one that both sides know.
#[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider { kx_groups: vec![X25519], ..rustls::crypto::ring::default_provider() })
}

/// Cryptography towards clients. It adds P-256, the only group that some gRPC and embedded TLS libraries offer. P-384
/// is left out, because an attacker would choose it for its cost.
pub(super) fn provider_for_clients() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider { kx_groups: vec![X25519, SECP256R1], ..Arc::unwrap_or_clone(provider()) })
}

/// Certificates that this node presents, one for each active CA, the oldest first.
///
/// A client that knows a later CA asks for its pin in the first part of the server name (SNI). Without a known pin
/// there, the oldest certificate is shown.
#[derive(Debug)]
pub struct Chains {
    shown: RwLock<Vec<(Pin, Arc<CertifiedKey>)>>,
    /// The pin that clients are sent; empty where they are sent none.
    announced_pin: watch::Sender<String>,
    cluster_id: String,
    dialled_as: watch::Sender<Option<OtherCluster>>,
}

/// A handshake that has asked for a member of another cluster. Anybody can send one.
#[derive(Debug, Clone)]
pub struct OtherCluster {
    /// Id of that cluster.
    pub cluster_id: String,
    /// Time of the handshake.
    pub at: Instant,
}

impl Chains {
    /// Shows these credentials, in this order, and sends clients no pin yet.
    ///
    /// # Errors
    /// The credentials do not work.
    pub fn new(all: &[Credentials]) -> Result<Arc<Self>, TlsError> {
        let chains = Chains {
            shown: RwLock::default(),
            announced_pin: watch::Sender::default(),
            cluster_id: all.first().map(|first| first.cluster_id.clone()).unwrap_or_default(),
            dialled_as: watch::Sender::default(),
        };
        chains.set(all, false)?;
        Ok(Arc::new(chains))
    }

    /// Replaces the certificates, from the next handshake on. With `announce`, clients are sent the pin of the newest
    /// CA.
    ///
    /// # Errors
    /// The credentials do not work; nothing is changed.
    pub fn set(&self, all: &[Credentials], announce: bool) -> Result<(), TlsError> {
        let chain = |credentials: &Credentials| -> Result<(Pin, Arc<CertifiedKey>), TlsError> {
            let key = provider().key_provider.load_private_key(credentials.key.clone_key())?;
            let chain = vec![credentials.certificate.clone(), credentials.ca.clone()];
            let pin = Pin::of_certificate(&credentials.ca).ok_or_else(TlsError::unreadable)?;
            Ok((pin, Arc::new(CertifiedKey::new(chain, key))))
        };
        let chains = all.iter().map(chain).collect::<Result<Vec<_>, TlsError>>()?;
        let newest = chains.last().filter(|_| announce).map(|(pin, _)| pin.to_string()).unwrap_or_default();
        *self.shown.write().expect("nobody panics while holding this lock") = chains;
        self.announced_pin.send_if_modified(|announced| std::mem::replace(announced, newest.clone()) != newest);
        Ok(())
    }

    /// Pin of the newest CA that this node has a certificate of. A client that checks by it is served here.
    pub fn pin(&self) -> Option<Pin> {
        self.shown.read().expect("nobody panics while holding this lock").last().map(|(pin, _)| *pin)
    }

    /// The pin that clients are sent, and its changes. It is empty until the cluster has replaced its first CA.
    pub fn announced_pin(&self) -> watch::Receiver<String> {
        self.announced_pin.subscribe()
    }

    /// The last handshake that has taken this node for a member of another cluster, and the later ones.
    pub fn dialled_as(&self) -> watch::Receiver<Option<OtherCluster>> {
        self.dialled_as.subscribe()
    }
}

/// The cluster in the name by which nodes dial each other, `n<node id>.<cluster id>.samira`.
fn cluster_of_node(name: &str) -> Option<&str> {
    let (node, cluster_id) = name.strip_prefix('n')?.strip_suffix(".samira")?.split_once('.')?;
    let is_id = |text: &str| text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_id(node) && is_id(cluster_id)).then_some(cluster_id)
}

impl ResolvesServerCert for Chains {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if let Some(other) = hello.server_name().and_then(cluster_of_node).filter(|id| *id != self.cluster_id) {
            self.dialled_as
                .send_replace(Some(OtherCluster { cluster_id: other.to_owned(), at: Clock::system().now() }));
        }
        let wanted = hello.server_name().and_then(|name| name.split('.').next()?.parse::<Pin>().ok());
        let chains = self.shown.read().expect("nobody panics while holding this lock");
        let chosen = chains.iter().find(|(pin, _)| Some(*pin) == wanted).or(chains.first())?;
        Some(chosen.1.clone())
    }
}
