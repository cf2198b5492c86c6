//! A flood of unfinished QUIC handshakes, while a node restarts and needs handshakes of its own.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use anyhow::Result;
use harness::impostor::provider;
use harness::now;
use quinn_proto::crypto::rustls::QuicClientConfig;
use quinn_proto::{ClientConfig, Connection, ConnectionHandle, DatagramEvent, Endpoint, EndpointConfig};
use wire::codec::Codec;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;
use crate::clients::{NEIGHBOUR, greet};
use crate::control_client::LOGIN_USER;

pub(super) const ATTACK: Attack = Attack {
    name: "handshakes",
    about: "600 QUIC handshakes a second from one address, while a node restarts",
    accounts: 0,
    prepare,
};

/// Source address of the handshakes. No node has it.
const SOURCE_IP: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);

/// Interval between two handshakes with the same node.
const INTERVAL: Duration = Duration::from_micros(1_667);

/// Longest time from a node's start until it serves clients.
const RETURN_MAX: Duration = Duration::from_secs(5);

/// Size of the largest datagram, in bytes.
const DATAGRAM_BYTES: usize = 2_048;

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let flooders = ctx.nodes.iter().map(|&node| HandshakeFlooder::new(node)).collect::<io::Result<Vec<_>>>()?;
    Ok(Box::new(|ctx| {
        thread::scope(|scope| {
            let floods: Vec<_> = flooders.into_iter().map(|flooder| scope.spawn(move || flooder.flood(ctx))).collect();
            restart(ctx);
            let each = floods.into_iter().map(|flood| flood.join().expect("a flood does not panic"));
            let (begun, proven) = each.fold((0, 0), |sum, each| (sum.0 + each.0, sum.1 + each.1));
            format!("{begun} handshakes begun with all nodes together, the address proven in {proven}")
        })
    }))
}

/// Kills a follower, starts it again, and waits until a client can log in there. A login needs a link to the leader.
fn restart(ctx: &AttackContext<'_>) {
    let node = &ctx.cluster.nodes[ctx.cluster.follower()];
    node.kill();
    let began = now();
    // The logins below show whether the node is ready.
    drop(node.spawn(None));
    let is_served = || greet(NEIGHBOUR, node.address(), Codec::Samira2)?.log_in(LOGIN_USER);
    while is_served().is_err() {
        if ctx.is_over() {
            return ctx.harm(&format!("{} serves nobody after its restart", node.name));
        }
        thread::park_timeout(POLL_INTERVAL);
    }
    if began.elapsed() > RETURN_MAX {
        ctx.harm(&format!("{} serves again only after {:.1?}", node.name, began.elapsed()));
    }
}

/// A client that starts handshakes and answers address validation, but never finishes one.
pub struct HandshakeFlooder {
    socket: UdpSocket,
    node: SocketAddr,
    config: ClientConfig,
    endpoint: Endpoint,
    /// Newest handshakes, for which the node may still ask for a proof.
    open: VecDeque<(ConnectionHandle, Connection)>,
    /// Number of handshakes in which the address was proven.
    proven: u32,
}

/// Number of handshakes that are remembered.
const OPEN_MAX: usize = 64;

impl HandshakeFlooder {
    /// A client for this node.
    ///
    /// # Errors
    /// When no port is free.
    ///
    /// # Panics
    /// When this build does not support QUIC.
    pub fn new(node: SocketAddr) -> io::Result<Self> {
        let socket = UdpSocket::bind((SOURCE_IP, 0))?;
        socket.connect(node)?;
        socket.set_nonblocking(true)?;
        let mut tls = rustls::ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .expect("TLS 1.3")
            // No handshake comes as far as the server's certificate.
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth();
        tls.alpn_protocols = vec![b"samira-peer/6".to_vec()];
        let config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).expect("TLS 1.3 fits QUIC")));
        let endpoint = Endpoint::new(Arc::new(EndpointConfig::default()), None, false, None);
        Ok(Self { socket, node, config, endpoint, open: VecDeque::new(), proven: 0 })
    }

    /// Begins handshakes until the attack is over. Returns their number, and in how many of them the address was
    /// proven.
    fn flood(mut self, ctx: &AttackContext<'_>) -> (u32, u32) {
        let (began, mut begun) = (now(), 0);
        while !ctx.is_over() {
            // A machine that is too slow for the pace never catches up with it.
            while INTERVAL * begun <= began.elapsed() && !ctx.is_over() {
                self.begin();
                begun += 1;
            }
            while let Some(datagram) = self.receive() {
                self.prove(&datagram);
            }
            thread::park_timeout(INTERVAL);
        }
        (begun, self.proven)
    }

    /// Begins a handshake, and returns the number of bytes sent.
    ///
    /// # Panics
    /// When the node's address cannot be dialled.
    pub fn begin(&mut self) -> usize {
        let connected = self.endpoint.connect(now(), self.config.clone(), self.node, "peer.samira");
        let (handle, mut connection) = connected.expect("a node has an address");
        let sent = self.transmit(&mut connection);
        if self.open.len() >= OPEN_MAX {
            self.open.pop_front();
        }
        self.open.push_back((handle, connection));
        sent
    }

    /// Next datagram from the node, if one has arrived.
    pub fn receive(&mut self) -> Option<Vec<u8>> {
        let mut datagram = vec![0; DATAGRAM_BYTES];
        let count = self.socket.recv(&mut datagram).ok()?;
        datagram.truncate(count);
        Some(datagram)
    }

    /// Answers a Retry packet by restarting the handshake with the node's token.
    fn prove(&mut self, datagram: &[u8]) {
        // A long header of the type Retry, see RFC 9000, section 17.2.5.
        if datagram.first().is_none_or(|first| first & 0xf0 != 0xf0) {
            return;
        }
        let event = self.endpoint.handle(now(), self.node, None, None, datagram.into(), &mut Vec::new());
        if let Some(DatagramEvent::ConnectionEvent(handle, event)) = event
            && let Some(index) = self.open.iter().position(|(open, _)| *open == handle)
            && let Some((_, mut connection)) = self.open.remove(index)
        {
            connection.handle_event(event);
            self.proven += u32::from(self.transmit(&mut connection) > 0);
        }
    }

    fn transmit(&self, connection: &mut Connection) -> usize {
        let mut datagram = Vec::new();
        if connection.poll_transmit(now(), 1, &mut datagram).is_none() {
            return 0;
        }
        // A datagram that finds the buffer full is lost, as in a network.
        self.socket.send(&datagram).unwrap_or(0)
    }
}
