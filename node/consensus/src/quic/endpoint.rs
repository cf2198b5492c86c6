//! The QUIC endpoint: accepts and authenticates connections, and dispatches their requests.

use std::collections::{BTreeMap, HashMap};
use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use node_base::env::Clock;
use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, TokenBuckets};
use node_base::host::{is_link_local, unmapped};
use node_base::limits::{
    DIAL_TIMEOUT, FATAL_EXIT_DELAY, HANDSHAKES_MAX, JOIN_CONNECTIONS_MAX, JOIN_TIMEOUT, PEER_STREAMS_MAX,
};
use node_base::task;
use node_base::trace_hooks::{self, EdgeCase, Step};
use quinn::{Connection, EndpointConfig, Incoming, RecvStream, VarInt};
use quinn_proto::HashedConnectionIdGenerator;
use rustls::pki_types::CertificateDer;
use sha2::{Digest, Sha256};
use tokio::sync::{Semaphore, watch};
use wire::limits::{JOIN_FRAME_BYTES_MAX, PEER_FRAME_BYTES_MAX};
use wire::replication::decode;
use wire::replication::join::{CaCertificates, ClusterView, JoinReply, JoinRequest, KnownPeers, PeerState};
use wire::replication::rpc::{CrossSignatures, Heartbeat, Hello, KnownAddress, PeerReply};

use super::address_book::Arrivals;
use super::connection::{STARTING, certificate_of, client_config, close, protocol_of, transport};
use super::dial;
use super::dialler::Dialler;
use super::discovery;
use super::fork_probe::{self, ForkProbe, Received};
use super::frame::{encode_frame, expect_message, read_frame, read_message, write_frame};
use super::handshakes::{HandshakeSlot, unless_displaced};
use super::incarnations::{HelloRejection, PeerRegistry};
use super::peer::{self, Lane, Peer};
use super::release;
use crate::trust::certificate;
use crate::trust::chains::{Chains, Credentials, TlsError};
use crate::trust::cross_signature::CrossSigner;
use crate::trust::setup;
use crate::trust::setup::{ALPN_DISCOVERY, ALPN_FORK, ALPN_PEER};

/// How long a stopping server keeps retransmitting the close of its links. QUIC would take up to nine round trips, and
/// a process stall counts as a round trip.
const LINKS_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Flow-control window of an unauthenticated peer: two join requests.
const UNAUTHENTICATED_WINDOW_BYTES: u32 = 32 << 10;

const _: () = assert!(UNAUTHENTICATED_WINDOW_BYTES as usize >= 2 * JOIN_FRAME_BYTES_MAX, "two join requests must fit");

/// How long to wait for the cross-signatures that follow the hello of an unknown node. They normally arrive at once,
/// but can take a few round trips on a lossy link. This is shorter than [`DIAL_TIMEOUT`], after which the other side
/// gives up.
const CROSS_SIGNATURES_TIMEOUT: Duration = Duration::from_secs(4);

/// Rate limit for QUIC handshakes from a network that contains no member. Handshakes run on the Raft thread, and the
/// limit on concurrent handshakes does not stop an attacker who completes each one quickly. A joining node needs only a
/// few.
const PEER_HANDSHAKE_RATE: Rate = Rate::per_second(200, 100);

/// Decision about a node that has proven the key of its certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Admission {
    /// The node gets a link.
    Admitted {
        /// Members whose cross-signatures vouch for a node that is not known here; empty for a known one.
        cross_signers: Vec<CrossSigner>,
    },
    /// This node is still starting and cannot decide yet.
    Starting,
    /// The node was removed from the cluster. The name is that of the server on which an operator asked for it.
    Removed(String),
    /// `node recover` or `node restore` on this node has removed it.
    Superseded,
    /// The key is not that of a member.
    Unknown,
}

/// Handles all requests from other nodes.
pub trait Handler: Send + Sync + 'static {
    /// Decides whether to admit `node`, which has proven the key of this certificate. `cross_signatures` is awaited
    /// only if the node is not known here.
    fn admits(
        &self,
        node: u64,
        certificate: CertificateDer<'static>,
        cross_signatures: impl Future<Output = CrossSignatures> + Send,
    ) -> impl Future<Output = Admission> + Send;

    /// Resolves with the new decision once a node admitted with this certificate and these cross-signers no longer
    /// qualifies.
    fn revoked(
        &self,
        node: u64,
        certificate: CertificateDer<'static>,
        cross_signers: Vec<CrossSigner>,
    ) -> impl Future<Output = Admission> + Send;

    /// Called when an admitted node has connected.
    fn arrived(&self, node: u64);

    /// Answers one request of an admitted node; `None` ends the stream.
    fn handle(&self, from: u64, request: &[u8], content: Content<'_>)
    -> impl Future<Output = Option<PeerReply>> + Send;

    /// Handles a datagram of an admitted node.
    fn heartbeat(&self, from: u64, heartbeat: Heartbeat);

    /// Answers a probe for a fork; `None` while this node has no leader.
    fn fork_probe(&self, received: Received) -> Option<ForkProbe>;

    /// The file with the cluster secret, if there is one.
    fn secret_file(&self) -> Option<&Path>;

    /// The members and the leader, for a node that has the cluster secret; `None` while this node is starting.
    fn cluster_view(&self) -> Option<ClusterView>;

    /// Reason why no join code was issued. Its text is sent to the node that asked.
    type JoinCodeError: std::error::Error;

    /// Issues a join code to the node at `to`, which has proven that it knows the cluster secret.
    fn join_code(&self, to: SocketAddr) -> impl Future<Output = Result<String, Self::JoinCodeError>> + Send;

    /// Answers a joining node that asks to be admitted.
    fn join(&self, from: SocketAddr, request: JoinRequest) -> impl Future<Output = JoinReply> + Send;

    /// Keys of the members and a cross-signature, for a joining node that was admitted. `request` is its certificate
    /// request.
    fn known_peers(&self, joiner: u64, request: &[u8]) -> KnownPeers;

    /// Certificates of the active CAs, one of which has signed the joining node's certificate.
    fn ca_certificates(&self) -> CaCertificates;
}

/// Bytes that follow a request on its stream: the content of a snapshot.
#[derive(Debug)]
pub struct Content<'a> {
    stream: &'a mut RecvStream,
    abandoned: &'a mut bool,
}

impl Content<'_> {
    /// Reads exactly `buffer.len()` bytes.
    ///
    /// # Errors
    /// The stream or its connection has ended.
    pub async fn read_exact(&mut self, buffer: &mut [u8]) -> io::Result<()> {
        self.stream.read_exact(buffer).await.map_err(io::Error::other)
    }

    /// Leaves the rest unread. The stream ends after the answer, which has the reason.
    pub fn abandon(&mut self) {
        *self.abandoned = true;
    }
}

/// Reasons why the endpoint could not be started.
#[derive(Debug, thiserror::Error)]
pub enum EndpointError {
    /// TLS could not be set up.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The UDP socket does not work.
    #[error("cannot use the UDP socket: {0}")]
    Socket(#[from] io::Error),
}

/// The other members as this node dials them, and its end of all links.
#[derive(Debug)]
pub struct Peers {
    pub(super) dialler: Arc<Dialler>,
    peers: Mutex<HashMap<u64, Arc<Peer>>>,
    /// Last working addresses from before this process started, by node id.
    reached_before: OnceLock<BTreeMap<u64, SocketAddr>>,
}

impl Peers {
    /// Sets the last working addresses of an earlier process. Only the first call counts, and only for peers that are
    /// not dialled yet.
    pub fn set_reached_before(&self, reached: BTreeMap<u64, SocketAddr>) {
        self.reached_before.get_or_init(|| reached);
    }

    /// The peer with this id. Dialling begins with the first call; later ones update the address.
    pub fn get(&self, id: u64, address: &str) -> Arc<Peer> {
        let mut peers = self.lock();
        let peer = peers.entry(id).or_insert_with(|| {
            let reached = self.reached_before.get().and_then(|reached| reached.get(&id)).copied();
            Arc::new(Peer::new(self.dialler.clone(), id, address, reached))
        });
        peer.set_address(address);
        peer.clone()
    }

    /// The peer with this id, if it is dialled.
    pub fn find(&self, id: u64) -> Option<Arc<Peer>> {
        self.lock().get(&id).cloned()
    }

    /// Whether a member is reached at this IP address, or connects from there.
    fn is_of_member(&self, address: IpAddr) -> bool {
        let arrivals = &self.dialler.arrivals;
        let peers: Vec<Arc<Peer>> = self.lock().values().cloned().collect();
        let mut addresses =
            peers.iter().flat_map(|peer| peer.known_addresses().into_iter().chain(arrivals.from(peer.id())));
        addresses.any(|at| unmapped(at).ip() == address)
    }

    /// Peers to which a link is open now.
    pub fn linked(&self) -> Vec<Linked> {
        let peers: Vec<Arc<Peer>> = self.lock().values().cloned().collect();
        peers.into_iter().filter_map(|peer| peer.link().map(|(at, link)| Linked { peer, at, link })).collect()
    }

    /// Bytes of UDP payload that this node has sent on the open links that it has dialled. They carry its entries and
    /// snapshots. The sum falls when a link ends.
    pub fn bytes_sent(&self) -> u64 {
        self.linked().iter().map(|linked| linked.peer.bytes_sent()).sum()
    }

    /// Notified whenever a link begins or ends, in either direction.
    pub fn links(&self) -> watch::Receiver<()> {
        self.dialler.changed.subscribe()
    }

    /// Whether this member has a link to this node. The link in the other direction does not count.
    pub fn is_here(&self, id: u64) -> bool {
        self.dialler.arrivals.is_here(id)
    }

    /// Records the addresses at which the member `reporter` reaches others now. They replace those that it sent before.
    pub fn note_addresses(&self, reporter: u64, known: &[KnownAddress]) {
        let peers: Vec<Arc<Peer>> = self.lock().values().cloned().collect();
        for peer in peers {
            let says = known.iter().find(|known| known.node == peer.id()).map(|known| known.address.as_str());
            peer.note_address(reporter, says);
        }
    }

    /// Dials an address at which any member may answer, and returns the id of that member. Both sides then know each
    /// other's address. `None` if a link leads to that address already.
    ///
    /// # Errors
    /// No member answers at the address.
    pub async fn visit(&self, address: &str) -> io::Result<Option<u64>> {
        let linked: Vec<SocketAddr> = self.linked().into_iter().map(|link| link.at).collect();
        if dial::resolve(address).await?.iter().any(|at| linked.contains(at)) {
            return Ok(None);
        }
        let dialler = self.dialler.clone();
        let (id, at) = dial::first(&[address.to_owned()], move |remote| peer::visit(dialler.clone(), remote)).await?;
        if let Some(peer) = self.find(id) {
            peer.note_address(self.dialler.node, Some(&at.to_string()));
        }
        Ok(Some(id))
    }

    /// Changes each time a member refuses this node as removed. The text is the name of the server on which an operator
    /// asked for the removal.
    pub fn removals(&self) -> watch::Receiver<Option<String>> {
        self.dialler.removed.subscribe()
    }

    /// Changes each time a recovered or restored node refuses this one, to the id and the address of that node.
    pub fn supersessions(&self) -> watch::Receiver<Option<(u64, SocketAddr)>> {
        self.dialler.superseded.subscribe()
    }

    /// Probes `address` (`HOST:PORT`) for a fork, for at most [`DIAL_TIMEOUT`].
    ///
    /// # Errors
    /// No server of this cluster that has a leader answers there.
    pub async fn probe_for_fork(&self, address: &str, probe: ForkProbe) -> io::Result<Received> {
        let dialler = self.dialler.clone();
        let attempt = move |remote| {
            let dialler = dialler.clone();
            let probe = probe.clone();
            async move { fork_probe::ask(&dialler, remote, &probe).await }
        };
        let (received, _) = tokio::time::timeout(DIAL_TIMEOUT, dial::first(&[address.to_owned()], attempt)).await??;
        Ok(received)
    }

    /// Stops dialling all peers but those to `keep`.
    pub fn retain(&self, keep: impl Fn(u64) -> bool) {
        self.lock().retain(|&id, _| keep(id));
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<u64, Arc<Peer>>> {
        self.peers.lock().expect("nobody panics while holding this lock")
    }

    /// Closes every connection and notifies the other sides.
    pub async fn close(&self) {
        self.retain(|_| false);
        self.dialler.endpoint.close(VarInt::from_u32(close::STOPPING), b"stopping");
        if tokio::time::timeout(LINKS_CLOSE_TIMEOUT, self.dialler.endpoint.wait_idle()).await.is_err() {
            trace_hooks::reached(EdgeCase::ShutdownDrainTimesOut);
        }
    }
}

/// A peer to which a link is open.
#[derive(Debug)]
pub struct Linked {
    /// Handle of the peer.
    pub peer: Arc<Peer>,
    /// Address at which the peer is reached.
    pub at: SocketAddr,
    /// Number of the link, which tells it from later ones to the same peer.
    pub link: usize,
}

fn endpoint(socket: UdpSocket, secret: &[u8], server: Option<quinn::ServerConfig>) -> io::Result<quinn::Endpoint> {
    // Both are derived from a secret that survives restarts. A peer with a connection to an earlier process of this
    // node then learns at its first packet that the connection is gone. Otherwise it would wait for the idle timeout.
    let key = |purpose: &[u8]| Sha256::new().chain_update(purpose).chain_update(secret).finalize();
    let reset = Arc::new(ring::hmac::Key::new(ring::hmac::HMAC_SHA256, &key(b"stateless reset")));
    let ids = u64::from_be_bytes(key(b"connection ids")[..8].try_into().expect("eight bytes"));
    let mut config = EndpointConfig::new(reset);
    config.cid_generator(move || Box::new(HashedConnectionIdGenerator::from_key(ids)));
    quinn::Endpoint::new(config, server, socket, Arc::new(quinn::TokioRuntime))
}

/// Starts to accept and to dial, as an admitted node. `chains` are the certificates for those who connect.
///
/// # Errors
/// The socket or the credentials do not work.
pub fn start<H: Handler>(
    clock: Clock,
    socket: UdpSocket,
    (credentials, chains): (&Credentials, Arc<Chains>),
    node: u64,
    handler: Arc<H>,
    registry: Arc<dyn PeerRegistry>,
) -> Result<Arc<Peers>, EndpointError> {
    let mut server = quinn::ServerConfig::with_crypto(Arc::new(setup::server(chains)?));
    let mut unauthenticated = transport();
    // An unauthenticated connection gets one stream and a small receive window.
    unauthenticated
        .max_concurrent_bidi_streams(VarInt::from_u32(1))
        .receive_window(VarInt::from_u32(UNAUTHENTICATED_WINDOW_BYTES));
    server.transport_config(Arc::new(unauthenticated)).max_incoming(HANDSHAKES_MAX);
    let client = client_config(setup::node_client(credentials, ALPN_PEER)?);
    let fork_client = client_config(setup::node_client(credentials, ALPN_FORK)?);
    socket.set_nonblocking(true)?;
    let changed = Arc::new(watch::Sender::new(()));
    let dialler = Dialler {
        clock,
        endpoint: endpoint(socket, credentials.key.secret_der(), Some(server))?,
        client,
        fork_client,
        node,
        cluster_id: credentials.cluster_id.clone(),
        removed: watch::Sender::new(None),
        superseded: watch::Sender::new(None),
        registry,
        incarnations: Arc::default(),
        arrivals: Arc::new(Arrivals::new(changed.clone())),
        handshakes: Arc::default(),
        changed,
    };
    let peers =
        Arc::new(Peers { dialler: Arc::new(dialler), peers: Mutex::default(), reached_before: OnceLock::new() });
    task::spawn(accept(peers.clone(), handler));
    Ok(peers)
}

async fn accept<H: Handler>(peers: Arc<Peers>, handler: Arc<H>) {
    let join_permits = Arc::new(Semaphore::new(JOIN_CONNECTIONS_MAX));
    let handshakes = &peers.dialler.handshakes;
    let mut rates = TokenBuckets::new(PEER_HANDSHAKE_RATE);
    while let Some(incoming) = peers.dialler.endpoint.accept().await {
        let remote = unmapped(incoming.remote_address());
        let is_member = peers.is_of_member(remote.ip());
        // A link-local address cannot be used from outside the local link. Also, quinn's retry token omits the
        // interface that such an address needs, so it would never match.
        let is_known = is_member || handshakes.has_answered(remote.ip()) || is_link_local(remote.ip());
        if !incoming.remote_address_validated() && !is_known {
            // An unknown source must validate its address first (QUIC Retry). Until then it costs no handshake and is
            // sent no more bytes than it sent. An error means that it is validated already.
            let _ = incoming.retry();
            continue;
        }
        let now = peers.dialler.clock.monotonic();
        let mut is_within_rate = || is_member || rates.take(Network::from(remote.ip()), 1, now).is_ok();
        let Some((slot, displaced)) = handshakes.take(remote.ip(), is_member).filter(|_| is_within_rate()) else {
            incoming.refuse();
            continue;
        };
        let handler = handler.clone();
        let us = peers.dialler.clone();
        let join_permits = join_permits.clone();
        task::spawn(async move {
            let ended = unless_displaced(displaced, serve(incoming, slot, &us, handler, &join_permits)).await;
            let ended = ended.unwrap_or_else(|| Err(io::Error::other("evicted to free a handshake slot")));
            if let Err(reason) = ended {
                tracing::debug!(%remote, %reason, "link ended");
            }
        });
    }
}

/// Serves one connection until it ends. `slot` is held until the peer is authenticated.
async fn serve<H: Handler>(
    incoming: Incoming,
    slot: HandshakeSlot,
    us: &Dialler,
    handler: Arc<H>,
    join_permits: &Semaphore,
) -> io::Result<()> {
    let connection = tokio::time::timeout(DIAL_TIMEOUT, incoming).await??;
    let protocol = protocol_of(&connection);
    if protocol == setup::alpn_join() {
        if certificate_of(&connection).is_some() {
            // Joining nodes have no certificate.
            reject(&connection, &Admission::Unknown);
            return Ok(());
        }
        // A joining node keeps its slot, unless a member needs it. It takes a join permit only after a complete
        // request.
        let visit = serve_joiner(&connection, join_permits, &*handler);
        return tokio::time::timeout(JOIN_TIMEOUT, visit).await?;
    }
    if protocol == ALPN_DISCOVERY {
        let code = handler.join_code(unmapped(connection.remote_address()));
        let view = handler.cluster_view();
        let state = |wants_code| async move {
            if wants_code {
                PeerState::Code(code.await.map_err(|error| error.to_string())).into()
            } else {
                discovery::Answer { state: PeerState::Member { cluster_id: us.cluster_id.clone() }, view }
            }
        };
        return tokio::time::timeout(JOIN_TIMEOUT, discovery::answer(&connection, handler.secret_file(), state))
            .await?;
    }
    if protocol == ALPN_FORK {
        let answer = fork_probe::answer(us, &connection, |received| handler.fork_probe(received));
        return tokio::time::timeout(DIAL_TIMEOUT, answer).await?;
    }
    // The TLS handshake refuses unknown protocols, so this one is `ALPN_PEER`.
    let Some(certificate) = certificate_of(&connection) else {
        reject(&connection, &Admission::Unknown);
        return Ok(());
    };
    let (mut send, hello, mut more) = tokio::time::timeout(DIAL_TIMEOUT, accept_hello(&connection)).await??;
    if let Some(restored_ms) = us.registry.restored_ms().filter(|_| us.has_own_key(&connection)) {
        connection.close(VarInt::from_u32(close::RESTORED), &restored_ms.to_be_bytes());
        return Ok(());
    }
    if !certificate::is_node(&certificate, hello.node, &us.cluster_id) || hello.node == us.node {
        reject(&connection, &Admission::Unknown);
        return Ok(());
    }
    let cross_signatures = async {
        let read = tokio::time::timeout(CROSS_SIGNATURES_TIMEOUT, read_message(&mut more, JOIN_FRAME_BYTES_MAX)).await;
        read.ok().and_then(Result::ok).flatten().unwrap_or_default()
    };
    let admission = handler.admits(hello.node, certificate.clone(), cross_signatures).await;
    drop(more);
    let Admission::Admitted { cross_signers } = admission else {
        let node = format_args!("{:016x}", hello.node);
        let remote = unmapped(connection.remote_address());
        tracing::debug!(node, %remote, ?admission, "rejected a peer");
        reject(&connection, &admission);
        return Ok(());
    };
    drop(slot);
    connection.set_max_concurrent_bi_streams(VarInt::from_u32(PEER_STREAMS_MAX));
    connection.set_receive_window(VarInt::MAX);
    // Built before the peer's incarnation is recorded, so that it reports the previous record.
    let answer = encode_frame(&us.registry.hello(hello.node));
    let _registration = match us.incarnations.register(&*us.registry, &hello, &connection).await {
        Ok(registration) => registration,
        Err(rejection) => {
            if rejection == HelloRejection::RolledBack {
                // The other node may be the one that has to stop, and learns it from this answer.
                write_frame(&mut send, &answer).await?;
                let _ = tokio::time::timeout(FATAL_EXIT_DELAY, connection.closed()).await;
            }
            rejection.close(&connection);
            return Ok(());
        }
    };
    if release::refuse_other(&hello, &connection).is_some() {
        return Ok(());
    }
    write_frame(&mut send, &answer).await?;
    trace_hooks::emit(Step::Linked(hello.cluster_version));
    let _arrived = us.arrivals.arrive(hello.node, &connection);
    handler.arrived(hello.node);
    task::spawn(answer_datagrams(handler.clone(), connection.clone(), hello.node));
    let mut revoked = std::pin::pin!(handler.revoked(hello.node, certificate, cross_signers));
    loop {
        let (send, recv) = tokio::select! {
            biased;
            reason = &mut revoked => {
                // Closing ends its streams too: none of its requests is answered from here on.
                reject(&connection, &reason);
                return Ok(());
            }
            stream = connection.accept_bi() => stream?,
        };
        let handler = handler.clone();
        task::spawn(async move {
            // An error here is a cancelled call or a lost connection, which the other side knows of.
            let _ = serve_stream(send, recv, hello.node, &*handler).await;
        });
    }
}

/// Closes the connection of a node that is not admitted, with the reason.
fn reject(connection: &Connection, admission: &Admission) {
    match admission {
        Admission::Removed(by) => connection.close(VarInt::from_u32(close::REMOVED), by.as_bytes()),
        Admission::Superseded => connection.close(VarInt::from_u32(close::SUPERSEDED), b"superseded by a recovery"),
        Admission::Starting => connection.close(VarInt::from_u32(close::REFUSED), STARTING),
        _ => connection.close(VarInt::from_u32(close::REFUSED), b"not a member of this cluster"),
    }
}

/// Answers datagrams one after the other until the connection ends. Where they come too fast, the oldest are dropped.
async fn answer_datagrams<H: Handler>(handler: Arc<H>, connection: Connection, from: u64) {
    while let Ok(bytes) = connection.read_datagram().await {
        if let Ok(heartbeat) = decode(&bytes) {
            handler.heartbeat(from, heartbeat);
        }
    }
}

/// Accepts the first stream of a connection and reads the hello, which is its first frame.
async fn accept_hello(connection: &Connection) -> io::Result<(quinn::SendStream, Hello, RecvStream)> {
    let (send, mut recv) = connection.accept_bi().await?;
    Ok((send, expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?, recv))
}

async fn serve_stream<H: Handler>(
    mut send: quinn::SendStream,
    mut recv: RecvStream,
    from: u64,
    handler: &H,
) -> io::Result<()> {
    let mut buffer = Vec::new();
    loop {
        let Some(request) = read_frame(&mut recv, &mut buffer, PEER_FRAME_BYTES_MAX).await? else { return Ok(()) };
        let mut abandoned = false;
        let content = Content { stream: &mut recv, abandoned: &mut abandoned };
        let Some(reply) = handler.handle(from, request, content).await else { return Ok(()) };
        if let PeerReply::FileRange(_) = reply {
            // The caller's priority applies only to its own direction. A failure shows in the next write.
            let _ = send.set_priority(Lane::File.priority());
        }
        write_frame(&mut send, &encode_frame(&reply)).await?;
        if abandoned {
            return Ok(());
        }
        if buffer.capacity() > 1 << 20 {
            buffer = Vec::new();
        }
    }
}

async fn serve_joiner<H: Handler>(connection: &Connection, permits: &Semaphore, handler: &H) -> io::Result<()> {
    let (mut send, mut recv) = connection.accept_bi().await?;
    let request: JoinRequest = expect_message(&mut recv, JOIN_FRAME_BYTES_MAX).await?;
    let joiner = request.member.id;
    let csr = request.csr.clone();
    let permit = permits.acquire().await.map_err(io::Error::other)?;
    let reply = handler.join(unmapped(connection.remote_address()), request).await;
    drop(permit);
    write_frame(&mut send, &encode_frame(&reply)).await?;
    if matches!(reply, JoinReply::Admitted { .. }) {
        write_frame(&mut send, &encode_frame(&handler.known_peers(joiner, &csr))).await?;
        write_frame(&mut send, &encode_frame(&handler.ca_certificates())).await?;
    }
    send.finish().map_err(io::Error::other)?;
    connection.closed().await;
    Ok(())
}
