//! An attacker that impersonates a node, with a certificate from an untrusted or stolen CA.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use quinn::Endpoint;
use quinn::crypto::rustls::QuicClientConfig;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use rustls::client::WantsClientCert;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, ConfigBuilder, DigitallySignedStruct, SignatureScheme};
use wire::replication::command::{CLUSTER_VERSION, Command, Outcome, Run, Writer};
use wire::replication::join::CrossSignature;
use wire::replication::rpc::{CrossSignatures, Heartbeat, Hello, Incarnation, PeerReply, PeerRequest, Vote};
use wire::replication::{decode, encode};

use crate::cluster::Node;
use crate::{WAIT_TIMEOUT, runtime};

/// A certificate that the cluster did not issue, with its key.
pub struct Impostor {
    /// Certificate of the CA that signed it.
    pub ca: CertificateDer<'static>,
    /// Certificate of the attacker.
    pub certificate: CertificateDer<'static>,
    /// Private key of the certificate.
    pub key: PrivateKeyDer<'static>,
}

impl Impostor {
    /// Creates a certificate under a new CA that no node trusts.
    ///
    /// # Panics
    /// When `names` are no valid DNS names.
    pub fn new(names: &[String]) -> Self {
        let ca_key = KeyPair::generate().expect("randomness");
        let mut params = CertificateParams::new(vec!["impostor.samira".to_owned()]).expect("a name");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let ca = params.self_signed(&ca_key).expect("a certificate").der().clone();
        Self::signed(ca, &ca_key, names)
    }

    /// Creates a certificate signed by the given CA.
    ///
    /// # Panics
    /// As [`Impostor::new`].
    pub fn signed(ca: CertificateDer<'static>, ca_key: &KeyPair, names: &[String]) -> Self {
        let issuer = Issuer::from_ca_cert_der(&ca, ca_key).expect("a CA");
        let key = KeyPair::generate().expect("randomness");
        let params = CertificateParams::new(names.to_vec()).expect("names");
        let certificate = params.signed_by(&key, &issuer).expect("a certificate").der().clone();
        let key = PrivateKeyDer::from_pem_slice(key.serialize_pem().as_bytes()).expect("a key");
        Impostor { ca, certificate, key }
    }

    /// Certificate chain: the server's certificate, then the CA's.
    #[must_use]
    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        vec![self.certificate.clone(), self.ca.clone()]
    }
}

/// Cryptography provider of these tests.
#[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
pub fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    let mut usual = rustls::crypto::ring::default_provider();
    // Browsers offer this suite first, and its handshake is cheaper than that of rustls's first choice, which has SHA-384.
    usual.cipher_suites.sort_by_key(|suite| suite.suite() != rustls::CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(rustls::crypto::CryptoProvider { kx_groups: vec![rustls::crypto::ring::kx_group::X25519], ..usual })
}

/// Decides about the certificates of a server at a given time. The text is the `pin` of the [`Verifier`].
pub type Accepts = fn(&str, &CertificateDer<'_>, &[CertificateDer<'_>], UnixTime) -> Result<(), rustls::Error>;

/// Verifier of servers that leaves the decision to a function.
#[derive(Debug)]
pub struct Verifier {
    /// Pin of the expected CA, if `accepts` needs one.
    pub pin: String,
    /// Decision about a server.
    pub accepts: Accepts,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        (self.accepts)(&self.pin, end_entity, intermediates, now).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("TLS 1.2 is not supported".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = provider().signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}

/// Begins the configuration of a client that trusts the servers that `verifier` accepts.
///
/// # Panics
/// When this build has no TLS 1.3.
pub fn trusting(verifier: Verifier) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    let builder = ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[&rustls::version::TLS13]);
    builder.expect("TLS 1.3").dangerous().with_custom_certificate_verifier(Arc::new(verifier))
}

/// Configuration of a server that shows these certificates.
///
/// # Panics
/// When the key does not fit the first certificate.
pub fn server_config(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    alpn: &[&[u8]],
) -> rustls::ServerConfig {
    let builder =
        rustls::ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&rustls::version::TLS13]);
    let config = builder.expect("TLS 1.3").with_no_client_auth().with_single_cert(chain, key);
    let mut config = config.expect("the key fits");
    config.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
    config
}

/// Configuration for QUIC to any node. `impostor` is shown to the node, if there is one.
fn quic(alpn: &[u8], impostor: Option<&Impostor>) -> quinn::ClientConfig {
    // An attacker needs no proof, and accepts every certificate.
    let config = trusting(Verifier { pin: String::new(), accepts: |_, _, _, _| Ok(()) });
    let mut config = match impostor {
        None => config.with_no_client_auth(),
        Some(impostor) => {
            config.with_client_auth_cert(impostor.chain(), impostor.key.clone_key()).expect("the key fits")
        }
    };
    config.alpn_protocols = vec![alpn.to_vec()];
    quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(config).expect("QUIC")))
}

/// Connects to a node, sends `frame` on a stream, and returns all bytes that come back until the node closes.
///
/// # Panics
/// When the certificate does not belong to its key.
pub fn say(to: SocketAddr, alpn: &[u8], impostor: Option<&Impostor>, frame: &[u8]) -> Vec<u8> {
    let config = quic(alpn, impostor);
    runtime().block_on(async {
        let endpoint = Endpoint::client((Ipv4Addr::LOCALHOST, 0).into()).expect("a port");
        let Ok(connecting) = endpoint.connect_with(config, to, "join.samira") else { return Vec::new() };
        // The node may refuse at any of these steps. Only the bytes that come back count.
        let Ok(connection) = connecting.await else { return Vec::new() };
        let Ok((mut send, mut recv)) = connection.open_bi().await else { return Vec::new() };
        let mut received = Vec::new();
        if send.write_all(frame).await.is_ok() {
            while let Ok(Some(chunk)) = recv.read_chunk(64 << 10, true).await {
                received.extend_from_slice(&chunk.bytes);
            }
        }
        received
    })
}

/// Sends a hello as a node does, then each request on a stream of its own, then a datagram. Returns the names of those
/// that were answered.
///
/// # Panics
/// When the node neither answers nor closes the connection in time.
pub fn ask_as_node(to: SocketAddr, impostor: &Impostor, hello: &[u8], requests: &[PeerRequest<'_>]) -> Vec<String> {
    let config = quic(b"samira-peer/6", Some(impostor));
    runtime().block_on(async {
        let endpoint = Endpoint::client((Ipv4Addr::LOCALHOST, 0).into()).expect("a port");
        let connecting = endpoint.connect_with(config, to, "join.samira").expect("an address");
        let Ok(connection) = connecting.await else { return Vec::new() };
        let frames = requests.iter().map(|request| (format!("{request:?}"), frame(&encode(request))));
        let mut answered = Vec::new();
        for (what, frame) in [("hello".to_owned(), hello.to_vec())].into_iter().chain(frames) {
            let answer = async {
                let (mut send, mut recv) = connection.open_bi().await.ok()?;
                send.write_all(&frame).await.ok()?;
                recv.read_chunk(64 << 10, true).await.ok()?
            };
            // A node that accepts the connection answers in a moment; otherwise it has closed the connection.
            if tokio::time::timeout(WAIT_TIMEOUT, answer).await.expect("an answer or an end").is_some() {
                answered.push(what);
            }
        }
        let heartbeat = Heartbeat { vote: Vote { term: u64::MAX / 2, node: 7, committed: true } };
        if connection.send_datagram(encode(&heartbeat).into()).is_ok() && connection.read_datagram().await.is_ok() {
            answered.push("heartbeat".into());
        }
        answered
    })
}

/// Puts the length in front of a message, as nodes do on their streams.
///
/// # Panics
/// When the length does not fit 32 bits.
pub fn frame(content: &[u8]) -> Vec<u8> {
    let length = u32::try_from(content.len()).expect("short");
    [&length.to_be_bytes(), content].concat()
}

/// A link that a node has accepted from an attacker, and that stays open until it is dropped.
pub struct PeerLink {
    connection: quinn::Connection,
    runtime: tokio::runtime::Runtime,
}

impl PeerLink {
    /// Connects as node `id`, and presents the certificate as a cross-signature by its issuer. `None` if that is
    /// refused.
    ///
    /// # Panics
    /// When the node neither answers nor closes the connection in time.
    pub fn open(to: SocketAddr, impostor: &Impostor, id: u64) -> Option<Self> {
        let runtime = runtime();
        let connection = runtime.block_on(async {
            let endpoint = Endpoint::client((Ipv4Addr::LOCALHOST, 0).into()).expect("a port");
            let config = quic(b"samira-peer/6", Some(impostor));
            endpoint.connect_with(config, to, "join.samira").expect("an address").await.ok()
        })?;
        let incarnation = Incarnation { number: 999, id: [9; 16] };
        let hello = Hello {
            node: id,
            cluster_version: CLUSTER_VERSION,
            incarnation,
            end: None,
            last_known: None,
            trusted: true,
        };
        let cross_signature = CrossSignature { by: impostor.ca.to_vec(), certificate: impostor.certificate.to_vec() };
        let greeting =
            [frame(&encode(&hello)), frame(&encode(&CrossSignatures { all: vec![cross_signature] }))].concat();
        let link = PeerLink { connection, runtime };
        link.exchange(&greeting).map(|_| link)
    }

    /// Sends a request. `None` if the node has closed the link.
    ///
    /// # Panics
    /// As [`PeerLink::open`].
    pub fn ask(&self, request: &PeerRequest<'_>) -> Option<PeerReply> {
        decode(&self.exchange(&frame(&encode(request)))?).ok()
    }

    /// Forwards a command as the first one of `writer`. `None` if the node does not propose it.
    ///
    /// # Panics
    /// As [`PeerLink::open`].
    pub fn forward(&self, writer: Writer, command: &Command<'_>) -> Option<Outcome> {
        let commands = postcard::to_vec(command).expect("commands have a form");
        let run = Run { writer, first_seq: 1, count: 1, commands: &commands };
        match self.ask(&PeerRequest::Forward(run))? {
            PeerReply::Forwarded(mut outcomes) => outcomes.pop(),
            _ => None,
        }
    }

    /// Sends bytes on a new stream, and returns the content of the first frame that comes back.
    fn exchange(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        let answer = async {
            let (mut send, mut recv) = self.connection.open_bi().await.ok()?;
            send.write_all(bytes).await.ok()?;
            let mut length = [0; 4];
            recv.read_exact(&mut length).await.ok()?;
            let mut content = vec![0; u32::from_be_bytes(length) as usize];
            recv.read_exact(&mut content).await.ok().map(|()| content)
        };
        self.runtime.block_on(async { tokio::time::timeout(WAIT_TIMEOUT, answer).await }).expect("an answer or an end")
    }
}

/// The private keys of a voter and of the cluster's CA, as an attacker with a copy of that voter's disk has them.
pub struct StolenKeys {
    /// Certificate of the CA.
    pub ca: CertificateDer<'static>,
    key: KeyPair,
    node_certificate: CertificateDer<'static>,
    node_key: KeyPair,
    cluster_id: String,
}

impl StolenKeys {
    /// Copies the keys from the data directory of a running voter.
    ///
    /// # Panics
    /// When the directory holds no key.
    pub fn copying(node: &Node) -> Self {
        let file = |name: &str| std::fs::read_to_string(node.dir.join(name)).expect("a voter has it");
        let status = node.admin("status").expect("it runs");
        StolenKeys {
            ca: CertificateDer::from_pem_slice(file("ca.crt").as_bytes()).expect("a certificate"),
            key: KeyPair::from_pem(&file("ca.key")).expect("a key"),
            node_certificate: CertificateDer::from_pem_slice(file("node.crt").as_bytes()).expect("a certificate"),
            node_key: KeyPair::from_pem(&file("node.key")).expect("a key"),
            cluster_id: status["cluster_id"].as_str().expect("an id").to_owned(),
        }
    }

    /// A certificate for node `id`, signed by the stolen CA. It is also valid towards clients.
    pub fn as_node(&self, id: u64) -> Impostor {
        Impostor::signed(self.ca.clone(), &self.key, &self.names(id))
    }

    /// A certificate for node `id`, signed by the stolen node's key. It also serves as a cross-signature, which says
    /// that the membership entry at the log index `listed_at` lists the node. Those of 0.2.0 name no entry.
    pub fn cross_sign(&self, id: u64, listed_at: Option<u64>) -> Impostor {
        let mut names = self.names(id).to_vec();
        names.extend(listed_at.map(|index| format!("{index}.listed")));
        Impostor::signed(self.node_certificate.clone(), &self.node_key, &names)
    }

    /// Like [`StolenKeys::cross_sign`], but it says that node `id` is to take the stolen node's place.
    pub fn sign_successor(&self, id: u64) -> Impostor {
        let names = [&self.names(id)[..], &[format!("successor.{}.samira", self.cluster_id)]].concat();
        Impostor::signed(self.node_certificate.clone(), &self.node_key, &names)
    }

    /// The certificate and key of the stolen node itself.
    ///
    /// # Panics
    /// When the key is damaged.
    pub fn as_stolen_node(&self) -> Impostor {
        let key = PrivateKeyDer::from_pem_slice(self.node_key.serialize_pem().as_bytes()).expect("a key");
        Impostor { ca: self.ca.clone(), certificate: self.node_certificate.clone(), key }
    }

    fn names(&self, id: u64) -> [String; 2] {
        [format!("{}.samira", self.cluster_id), format!("n{id:016x}.{}.samira", self.cluster_id)]
    }

    /// Sends `victim` every request that members may make, as the node `claimed`. Returns the names of those that were
    /// answered.
    pub fn ask(&self, victim: SocketAddr, claimed: u64) -> Vec<String> {
        let incarnation = Incarnation { number: 9, id: [9; 16] };
        let command = Command::AddJoinCode { hash: [7; 32], expires_ms: u64::MAX };
        let commands = postcard::to_vec(&command).expect("commands have a form");
        let run = Run { writer: Writer { device: 7, epoch: 1 }, first_seq: 1, count: 1, commands: &commands };
        let requests = [
            PeerRequest::Forward(run),
            PeerRequest::ReadIndex,
            PeerRequest::CaKey { pin: None },
            PeerRequest::PreVote { last_log_id: None },
            PeerRequest::Reaches { node: 7 },
            PeerRequest::Remove { node: claimed, by: "thief", now: false },
        ];
        let hello = Hello {
            node: claimed,
            cluster_version: CLUSTER_VERSION,
            incarnation,
            end: None,
            last_known: None,
            trusted: true,
        };
        ask_as_node(victim, &self.as_node(claimed), &frame(&encode(&hello)), &requests)
    }
}

/// ALPN of a join request to this release.
#[must_use]
pub fn alpn_join() -> Vec<u8> {
    format!("samira-join/v{CLUSTER_VERSION}").into_bytes()
}
