//! TLS clients that know only the client link of a cluster: an address and a CA pin.

use std::io::{self, Read};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use harness::cluster::{Cluster, Node};
use harness::impostor::{Verifier, provider, trusting};
use harness::legacy_client::{Call, CallError, Client, password};
use harness::netns::Lan;
use harness::usage::resident_bytes;
use harness::{WAIT_TIMEOUT, wait_until};
use proto::v2::chat_client::ChatClient;
use proto::v2::{GetAccountRequest, SignUpRequest};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ClientConnection, StreamOwned};
use sha2::{Digest, Sha256};
use tonic::transport::{Channel, Endpoint};
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};
use wire::codec::Codec;

/// The pin of a CA: the first half of the SHA-256 hash of its public key, in base32.
fn pin_of(certificate: &CertificateDer<'_>) -> String {
    let anchor = anchor_from_trusted_cert(certificate).unwrap();
    let key = anchor.subject_public_key_info.as_ref();
    // webpki returns the content of the key without its header. The header has two bytes, because the keys are short.
    assert!(key.len() < 0x80);
    let hash = Sha256::digest([&[0x30, key.len() as u8], key].concat());
    data_encoding::BASE32_NOPAD.encode(&hash[..16]).to_lowercase()
}

/// Accepts a server whose certificate was issued by the CA with this pin.
fn is_pinned(
    pin: &str,
    certificate: &CertificateDer<'_>,
    chain: &[CertificateDer<'_>],
    now: UnixTime,
) -> Result<(), rustls::Error> {
    let refused = || rustls::Error::General("not the pinned cluster".into());
    let ca = chain.iter().find(|ca| pin_of(ca) == pin).ok_or_else(refused)?;
    let anchors = [anchor_from_trusted_cert(ca).map_err(|_| refused())?];
    let certificate = EndEntityCert::try_from(certificate).map_err(|_| refused())?;
    let algorithms = provider().signature_verification_algorithms.all;
    let verified = certificate.verify_for_usage(algorithms, &anchors, &[], now, KeyUsage::server_auth(), None, None);
    verified.map(drop).map_err(|_| refused())
}

/// TLS settings of a client that knows a pin.
fn pinning(pin: &str) -> Arc<ClientConfig> {
    Arc::new(trusting(Verifier { pin: pin.into(), accepts: is_pinned }).with_no_client_auth())
}

/// Opens a gRPC channel within TLS, which offers these protocols.
async fn grpc(address: SocketAddr, pin: &str, alpn: &[&[u8]]) -> Result<Channel, tonic::transport::Error> {
    let mut config = (*pinning(pin)).clone();
    config.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let connect = tower::service_fn(move |_| {
        let connector = connector.clone();
        async move {
            let socket = tokio::net::TcpStream::connect(address).await?;
            let name = ServerName::try_from("the-pin-decides").unwrap();
            Ok::<_, io::Error>(hyper_util::rt::TokioIo::new(connector.connect(name, socket).await?))
        }
    });
    Endpoint::from_shared(format!("http://{address}"))?.connect_with_connector(connect).await
}

#[test]
fn grpc_over_tls_requires_alpn_and_accepts_tokens() {
    // This node accepts no connection without TLS.
    let cluster = Cluster::start_with_args(1, &["--plaintext", "off"]);
    let node = &cluster.nodes[0];
    let (address, pin) = (node.address(), pin(node));
    harness::runtime().block_on(async {
        let mut calls = ChatClient::new(grpc(address, &pin, &[b"h2"]).await.unwrap());
        let request = SignUpRequest { username: "alice".into(), password: password("alice"), ..Default::default() };
        let session = calls.sign_up(request).await.unwrap().into_inner();
        let request = harness::grpc::with(&session.token, GetAccountRequest {});
        assert_eq!(calls.get_account(request).await.unwrap().into_inner().username, "alice");

        // Without the ALPN name the node expects another protocol. With a wrong pin there is no connection.
        for (pin, alpn) in [(pin.as_str(), &[][..]), (&"a".repeat(26), &[b"h2".as_slice()][..])] {
            let refused = match grpc(address, pin, alpn).await {
                Ok(channel) => ChatClient::new(channel).get_account(GetAccountRequest {}).await.is_err(),
                Err(_) => true,
            };
            assert!(refused, "{alpn:?}");
        }
    });
    cluster.stop();
}

/// A legacy client in JSON within TLS.
type Tls = Client<StreamOwned<ClientConnection, TcpStream>>;

/// Connects with TLS, and exchanges the greeting.
fn connect(address: SocketAddr, config: &Arc<ClientConfig>) -> Call<Tls> {
    let socket = TcpStream::connect(address)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(WAIT_TIMEOUT))?;
    socket.set_write_timeout(Some(WAIT_TIMEOUT))?;
    let session = ClientConnection::new(config.clone(), ServerName::try_from("localhost").unwrap()).unwrap();
    Client::over(StreamOwned::new(session, socket), Codec::Json).greeted()
}

fn sign_up(client: &mut Tls, name: &str) {
    client.signup(name).unwrap();
    client.login(name).unwrap();
}

/// Pin in the client link of a node.
fn pin(node: &Node) -> String {
    harness::device::link(node).pin.unwrap().to_string()
}

#[test]
fn client_link_is_enough_to_connect_over_tls() {
    let cluster = Cluster::start(2);
    let pin = pin(&cluster.nodes[0]);
    assert_eq!(pin, self::pin(&cluster.nodes[1]), "one pin for the whole cluster");
    let config = pinning(&pin);
    let mut clients: Vec<Tls> = cluster.nodes.iter().map(|node| connect(node.address(), &config).unwrap()).collect();
    sign_up(&mut clients[0], "ann");
    sign_up(&mut clients[1], "bob");
    let chat = clients[0].start_chat("ann", "bob").unwrap();
    clients[0].send(&chat, "ann", &"x".repeat(wire::limits::MESSAGE_TEXT_BYTES_MAX)).unwrap();
    let shown = clients[1].messages(&chat, "bob").unwrap();
    assert!(shown[0].content.starts_with("xxxx"), "{shown:?}");

    // The same port still serves clients without TLS.
    let mut plain = Client::connect(cluster.nodes[0].address(), Codec::Samira1).unwrap();
    plain.login("bob").unwrap();
    cluster.stop();
    for client in clients {
        let mut rest = Vec::new();
        client.into_stream().read_to_end(&mut rest).expect("a stopping node says goodbye");
        assert_eq!(rest, b"");
    }
}

#[test]
fn keys_are_p256_and_our_client_gets_x25519() {
    /// Length of a P-256 SubjectPublicKeyInfo without its header. P-384 has 118 bytes.
    const P256_KEY_BYTES: usize = 89;
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let (mut client, _) = client_native::net::tls::connect(pin(node).parse().unwrap(), None).unwrap();
    client.complete_io(&mut TcpStream::connect(node.address()).unwrap()).unwrap();
    for certificate in client.peer_certificates().unwrap() {
        assert_eq!(anchor_from_trusted_cert(certificate).unwrap().subject_public_key_info.len(), P256_KEY_BYTES);
    }
    assert_eq!(client.negotiated_key_exchange_group().unwrap().name(), rustls::NamedGroup::X25519);
    node.stop();
}

#[test]
#[ignore = "namespaces"]
fn remote_tls_is_accepted_under_every_plaintext_policy() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut cluster = Cluster::empty();
    for (number, policy) in ["loopback", "off"].into_iter().enumerate() {
        let mut node = cluster.new_node(&format!("n{number}"));
        let port = 5555 + u16::try_from(number).unwrap();
        let at = SocketAddr::from((lan.machines[0].ip(), port));
        node.machine = Some(lan.machines[0].clone());
        node.typed = Some(vec!["--listen".into(), format!("0.0.0.0:{port}"), "--plaintext".into(), policy.into()]);
        cluster.nodes.push(node);
        let node = &cluster.nodes[number];
        node.start(None);
        let config = pinning(&pin(node));
        let mut remote = lan.machines[1].run(|| connect(at, &config)).unwrap();
        sign_up(&mut remote, "ann");
        let refused = lan.machines[1].run(|| Client::connect(at, Codec::Json));
        assert!(matches!(refused, Err(CallError::Refused(_))), "{policy}: plaintext from another machine");
        // This is the address that other machines use.
        for local in [SocketAddr::from(([127, 0, 0, 1], port)), at] {
            let plain = lan.machines[0].run(|| Client::connect(local, Codec::Json));
            assert_eq!(plain.is_ok(), policy == "loopback", "{policy}: plaintext from this machine to {local}");
        }
        assert_eq!(remote.limit("ann").unwrap(), "6");
        node.stop();
    }
}

/// Number of connections of each kind whose memory is compared.
const CONNECTIONS: usize = 1_000;

/// Resident bytes of the node for an idle connection within TLS. They cover its keys, the tables of both ciphers and
/// the connection.
const BYTES_PER_TLS_CONNECTION_MAX: u64 = 8192;

#[test]
fn idle_tls_connections_use_little_memory() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let config = pinning(&pin(node));
    // The first connection of each kind allocates memory that all others share.
    drop((connect(node.address(), &config), Client::connect(node.address(), Codec::Json)));
    let empty = resident_bytes(node.pid());
    let plain: Vec<_> = (0..CONNECTIONS).map(|_| Client::connect(node.address(), Codec::Json).unwrap()).collect();
    let with_plain = resident_bytes(node.pid());
    let mut inside: Vec<_> = (0..CONNECTIONS).map(|_| connect(node.address(), &config).unwrap()).collect();
    let with_both = resident_bytes(node.pid());
    let each = |more: u64, less: u64| more.saturating_sub(less) / CONNECTIONS as u64;
    let (plain_bytes, tls_bytes) = (each(with_plain, empty), each(with_both, with_plain));
    println!("an idle connection takes {plain_bytes} bytes without TLS, {tls_bytes} within");
    assert!(tls_bytes < BYTES_PER_TLS_CONNECTION_MAX, "{tls_bytes} bytes for each");
    sign_up(&mut inside[CONNECTIONS / 2], "ann");
    assert_eq!(node.status().unwrap().clients, 2 * CONNECTIONS as u64);
    drop((plain, inside));
    wait_until("they have left", || node.status().is_some_and(|status| status.clients == 0));
    assert!(!node.printed().contains("panicked at"));
    node.stop();
}
