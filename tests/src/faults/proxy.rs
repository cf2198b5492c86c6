//! A userspace proxy between nodes on loopback that injects network partitions, per direction and without privileges.
//!
//! Each node advertises a *proxy port* instead of its own address, so all other nodes reach it through the proxy. A
//! node dials from the port it listens on, so the proxy identifies each sender by its source port. It forwards UDP
//! datagrams in both directions unless that direction is cut.
//!
//! The idle TCP connections of the failure detector are always forwarded, because a network that drops everything
//! closes no connection. A dead process refuses connections, so a test closes the proxy port before it kills a node,
//! and reopens it before the next start.
//!
//! Clients use the nodes' own addresses.
//!
//! With [`Network::on_machines`] every node has its own network namespace, and the proxy runs in another.

use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};
use std::time::Duration;
use std::{io, thread};

use crate::cluster::{Cluster, Join, Node};
use crate::faults::shaping::{Shape, Switch};
use crate::netns::Machine;
use crate::ports::{self, free_address};
use crate::wait_for;

/// Interval at which a thread that waits for datagrams checks whether the network still exists.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Interval between two attempts to accept a connection.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(10);

/// Size of the largest datagram in bytes.
const DATAGRAM_BYTES: usize = 64 << 10;

/// Traffic of an isolated node that is dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The node receives nothing.
    Inbound,
    /// The others receive nothing from the node.
    Outbound,
    /// The partition is symmetric.
    Both,
}

/// The network. Its threads end when it is dropped.
#[derive(Debug, Default)]
pub struct Network {
    /// Further environment variables of each node that starts in this network.
    pub node_env: Vec<(String, OsString)>,
    routes: Arc<Routes>,
    /// Proxy ports, keyed by the node's own listen address.
    ports: HashMap<SocketAddr, ProxyPort>,
    /// The proxy's machine, followed by those for nodes. Empty on loopback.
    machines: Vec<Machine>,
}

#[derive(Debug)]
struct Routes {
    /// Directions that are cut, as (from, to) with the addresses on which the nodes listen.
    cut: RwLock<HashSet<(SocketAddr, SocketAddr)>>,
    switch: Arc<Switch>,
    /// The node at another site, and the switch that carries all of its datagrams.
    distant: OnceLock<(SocketAddr, Arc<Switch>)>,
    ended: AtomicBool,
}

impl Default for Routes {
    fn default() -> Self {
        Self { cut: RwLock::default(), switch: Switch::start(), distant: OnceLock::new(), ended: AtomicBool::default() }
    }
}

#[derive(Debug)]
struct ProxyPort {
    address: SocketAddr,
    /// `None` while the port is closed.
    listener: Arc<Mutex<Option<TcpListener>>>,
}

impl Network {
    /// A network with the proxy on the first machine and the nodes on the others. The caller runs on the first.
    pub fn on_machines(machines: Vec<Machine>) -> Self {
        Network { node_env: Vec::new(), routes: Arc::default(), ports: HashMap::new(), machines }
    }

    /// Opens a proxy port for the node that listens on `node`, and returns the address that the node must advertise.
    ///
    /// # Panics
    /// When no port is free.
    pub fn add_port(&mut self, node: SocketAddr) -> SocketAddr {
        let host = self.machines.first().map_or(Ipv4Addr::LOCALHOST, Machine::ip);
        let socket = ports::bind_free(host);
        socket.set_read_timeout(Some(POLL_INTERVAL)).expect("the timeout is not zero");
        let address = socket.local_addr().expect("it is bound");
        let listener = listen(address).expect("the port is reserved");
        let listener = Arc::new(Mutex::new(Some(listener)));
        self.ports.insert(node, ProxyPort { address, listener: listener.clone() });
        let routes = self.routes.clone();
        thread::spawn(move || forward_datagrams(&socket, node, &routes));
        let routes = self.routes.clone();
        thread::spawn(move || forward_connections(&listener, node, &routes));
        address
    }

    /// Drops all datagrams from one node to the other, until [`Network::heal`].
    pub fn cut(&self, from: SocketAddr, to: SocketAddr) {
        self.routes.cut.write().unwrap_or_else(PoisonError::into_inner).insert((from, to));
    }

    /// Partitions one node from all others, but not from its clients, until [`Network::heal`].
    pub fn isolate(&self, cluster: &Cluster, node: usize, direction: Direction) {
        let node = cluster.nodes[node].address();
        for other in cluster.addresses().into_iter().filter(|&other| other != node) {
            if direction != Direction::Outbound {
                self.cut(other, node);
            }
            if direction != Direction::Inbound {
                self.cut(node, other);
            }
        }
    }

    /// Heals all partitions.
    pub fn heal(&self) {
        self.routes.cut.write().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Applies this latency, bandwidth and loss to all datagrams between nodes. The TCP connections carry no data and
    /// are not affected.
    pub fn shape(&self, shape: Shape) {
        self.routes.switch.set(shape);
    }

    /// Like [`Network::shape`], for the links of one node only.
    ///
    /// # Panics
    /// When another node is distant already.
    pub fn move_away(&self, node: SocketAddr, shape: Shape) {
        let switch = Switch::start();
        switch.set(shape);
        self.routes.distant.set((node, switch)).expect("only one node is distant");
    }

    /// Refuses new connections to this node, as a dead process does.
    pub fn close(&self, node: SocketAddr) {
        if let Some(port) = self.ports.get(&node) {
            port.listener.lock().unwrap_or_else(PoisonError::into_inner).take();
        }
    }

    /// Accepts connections again after [`Network::close`].
    ///
    /// # Panics
    /// When another program has taken the port.
    pub fn open(&self, node: SocketAddr) {
        if let Some(port) = self.ports.get(&node) {
            let listener = wait_for("the proxy port", || listen(port.address).ok());
            *port.listener.lock().unwrap_or_else(PoisonError::into_inner) = Some(listener);
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.routes.ended.store(true, Relaxed);
        self.routes.switch.end();
        if let Some((_, switch)) = self.routes.distant.get() {
            switch.end();
        }
    }
}

impl Routes {
    fn is_open(&self, from: SocketAddr, to: SocketAddr) -> bool {
        !self.cut.read().unwrap_or_else(PoisonError::into_inner).contains(&(from, to))
    }

    fn switch_between(&self, a: SocketAddr, b: SocketAddr) -> &Switch {
        self.distant.get().filter(|(node, _)| [a, b].contains(node)).map_or(&self.switch, |(_, switch)| switch)
    }

    fn ended(&self) -> bool {
        self.ended.load(Relaxed)
    }
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Starts `count` nodes with such a network between them, and waits until all are voters.
///
/// # Panics
/// When a node does not start, or does not become a voter in time.
pub fn start(count: usize) -> (Cluster, Network) {
    start_in(Network::default(), count)
}

/// Starts nodes like [`start`], in a network that has no nodes yet.
///
/// # Panics
/// As [`start`].
pub fn start_in(mut network: Network, count: usize) -> (Cluster, Network) {
    let mut cluster = Cluster::empty();
    for number in 1..=count {
        add_node(&mut cluster, &mut network, &format!("n{number}"));
    }
    cluster.wait_voters(count);
    (cluster, network)
}

/// Starts one more node behind a proxy port. The first one bootstraps the cluster, the others join it.
///
/// # Panics
/// When the node does not serve in time.
pub fn add_node<'a>(cluster: &'a mut Cluster, network: &mut Network, name: &str) -> &'a Node {
    let node = new_node(cluster, network, name);
    let join = cluster.running().next().map(|member| {
        // The node keeps using this address to find the others, so it must be a proxy port.
        let peer = network.ports.get(&member.address()).map(|port| port.address.to_string());
        let invited = member.invite();
        Join { peer: peer.unwrap_or(invited.peer), ..invited }
    });
    cluster.start_node(node, join.as_ref())
}

/// A node with a proxy port, neither started nor listed in the cluster.
///
/// # Panics
/// When no port is free.
pub fn new_node(cluster: &Cluster, network: &mut Network, name: &str) -> Node {
    let mut node = cluster.new_node(name);
    let mut address = free_address();
    node.env.clone_from(&network.node_env);
    if let Some((_, machines)) = network.machines.split_first() {
        let is_free = |machine: &&Machine| cluster.nodes.iter().all(|node| node.address().ip() != machine.ip());
        let machine = machines.iter().find(is_free).expect("there is a machine for each node");
        address.set_ip(machine.ip().into());
        node.machine = Some(machine.clone());
        node = crate::machines::open(node);
    }
    node.set_address(address);
    node.args = vec!["--advertise".into(), network.add_port(address).to_string()];
    node
}

/// Receives a datagram and ignores errors. UDP reports those of earlier datagrams (a port without a process), which
/// count as lost.
fn receive(socket: &UdpSocket, datagram: &mut [u8]) -> Option<(usize, SocketAddr)> {
    socket.recv_from(datagram).ok()
}

fn forward_datagrams(port: &UdpSocket, node: SocketAddr, routes: &Arc<Routes>) {
    let Ok(port) = port.try_clone().map(Arc::new) else { return };
    // Each peer has a socket of its own towards the node. So the node can tell peers apart, and its answers find their
    // way back.
    let mut towards: HashMap<SocketAddr, Arc<UdpSocket>> = HashMap::new();
    let mut datagram = vec![0; DATAGRAM_BYTES];
    while !routes.ended() {
        let Some((bytes, peer)) = receive(&port, &mut datagram) else { continue };
        let socket = match towards.get(&peer) {
            Some(socket) => socket,
            None => {
                let Ok(socket) = port.local_addr().and_then(|at| socket_towards(at.ip(), node)) else { continue };
                let (back, port, routes) = (socket.clone(), port.clone(), routes.clone());
                thread::spawn(move || forward_replies(&back, &port, node, peer, &routes));
                towards.entry(peer).or_insert(socket)
            }
        };
        if routes.is_open(peer, node) {
            routes.switch_between(node, peer).carry(peer, socket, None, &datagram[..bytes]);
        }
    }
}

fn socket_towards(host: IpAddr, node: SocketAddr) -> io::Result<Arc<UdpSocket>> {
    let socket = UdpSocket::bind((host, 0))?;
    socket.connect(node)?;
    socket.set_read_timeout(Some(POLL_INTERVAL))?;
    Ok(Arc::new(socket))
}

fn forward_replies(back: &UdpSocket, port: &Arc<UdpSocket>, node: SocketAddr, peer: SocketAddr, routes: &Routes) {
    let mut datagram = vec![0; DATAGRAM_BYTES];
    while !routes.ended() {
        let Some((bytes, _)) = receive(back, &mut datagram) else { continue };
        if routes.is_open(node, peer) {
            routes.switch_between(node, peer).carry(node, port, Some(peer), &datagram[..bytes]);
        }
    }
}

fn forward_connections(listener: &Mutex<Option<TcpListener>>, node: SocketAddr, routes: &Routes) {
    while !routes.ended() {
        let accepted = match &*listener.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(listener) => listener.accept().ok(),
            None => None,
        };
        let Some((outer, _)) = accepted else {
            thread::park_timeout(ACCEPT_INTERVAL);
            continue;
        };
        // If the node does not answer, the outer connection ends as well.
        if let Ok(inner) = TcpStream::connect(node) {
            let _ = join(&outer, &inner);
        }
    }
}

/// Passes bytes in both directions until one side ends, and then closes both.
fn join(outer: &TcpStream, inner: &TcpStream) -> io::Result<()> {
    outer.set_nonblocking(false)?;
    for (mut from, mut to) in [(outer.try_clone()?, inner.try_clone()?), (inner.try_clone()?, outer.try_clone()?)] {
        thread::spawn(move || {
            let _ = io::copy(&mut from, &mut to);
            for end in [from, to] {
                let _ = end.shutdown(Shutdown::Both);
            }
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use super::*;
    use crate::wait_until;

    fn socket() -> UdpSocket {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_read_timeout(Some(Duration::from_millis(50))).unwrap();
        socket
    }

    /// Address from which a datagram arrives. It is sent again until it arrives, at most `tries` times.
    fn arrives(from: &UdpSocket, at: SocketAddr, to: &UdpSocket, tries: usize) -> Option<SocketAddr> {
        let mut word = [0; 8];
        (0..tries).find_map(|_| {
            from.send_to(b"word", at).unwrap();
            to.recv_from(&mut word).ok().map(|(_, sender)| sender)
        })
    }

    #[test]
    fn partitions_and_heals_each_direction_independently() {
        let (node, peer) = (socket(), socket());
        let (node_at, peer_at) = (node.local_addr().unwrap(), peer.local_addr().unwrap());
        let mut network = Network::default();
        let port = network.add_port(node_at);
        let seen_as = arrives(&peer, port, &node, 100).expect("the way is open");
        assert_eq!(arrives(&node, seen_as, &peer, 100), Some(port), "answers come from the proxy port");

        network.cut(peer_at, node_at);
        assert_eq!(arrives(&peer, port, &node, 3), None);
        assert!(arrives(&node, seen_as, &peer, 100).is_some(), "only one direction is cut");
        network.heal();
        network.cut(node_at, peer_at);
        assert!(arrives(&peer, port, &node, 100).is_some());
        assert_eq!(arrives(&node, seen_as, &peer, 3), None);
        network.heal();
        assert!(arrives(&node, seen_as, &peer, 100).is_some());
    }

    #[test]
    fn forwards_tcp_until_the_proxy_port_is_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let node = listener.local_addr().unwrap();
        let mut network = Network::default();
        let port = network.add_port(node);
        let mut outer = TcpStream::connect(port).unwrap();
        outer.write_all(b"x").unwrap();
        let (mut inner, _) = listener.accept().unwrap();
        let mut byte = [0];
        inner.read_exact(&mut byte).unwrap();
        assert_eq!(&byte, b"x");
        network.close(node);
        drop(inner);
        assert_eq!(outer.read(&mut byte).unwrap(), 0, "the end of one side is the end of the other");
        let refused = TcpStream::connect(port).expect_err("the proxy port is closed").kind();
        assert_eq!(refused, io::ErrorKind::ConnectionRefused);
        network.open(node);
        wait_until("the proxy port to be open", || TcpStream::connect(port).is_ok());
    }
}
