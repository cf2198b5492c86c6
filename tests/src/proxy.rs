//! A network between nodes on loopback that can be cut, one direction at a time, without any privilege.
//!
//! Each node advertises a *door* instead of its own address, so that all other nodes reach it through the door. A node
//! dials from the port it listens on, so the door knows each sender by its port. It passes UDP datagrams in both
//! directions unless that direction is cut.
//!
//! The silent TCP connections, by which nodes notice each other's death, always pass, because a network that loses
//! everything closes no connection. A dead process refuses connections, so a test closes the door before it kills the
//! node, and opens the door before the next start.
//!
//! Clients use the nodes' own addresses.
//!
//! With [`Network::on_machines`] every node has a network namespace to itself, and the doors are in one more.

use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::thread;
use std::time::Duration;

use crate::cluster::{Cluster, Join, Node};
use crate::netns::Machine;
use crate::switch::{Shape, Switch};
use crate::wait_for;

/// Interval at which a thread that waits for datagrams checks whether the network still exists.
const LOOK: Duration = Duration::from_millis(200);

/// Pause between two attempts to accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(10);

/// Size of the largest datagram in bytes.
const DATAGRAM_BYTES: usize = 64 << 10;

/// The network. Its threads end when it is dropped.
#[derive(Debug, Default)]
pub struct Network {
    /// Further environment variables of each node that starts in this network.
    pub node_env: Vec<(String, OsString)>,
    ways: Arc<Ways>,
    /// Doors by the address on which the node itself listens.
    doors: HashMap<SocketAddr, Door>,
    /// The machine of the doors, and then those for nodes. Empty on loopback.
    machines: Vec<Machine>,
}

#[derive(Debug)]
struct Ways {
    /// Directions that are cut, as (from, to) with the addresses on which the nodes listen.
    cut: RwLock<HashSet<(SocketAddr, SocketAddr)>>,
    switch: Arc<Switch>,
    ended: AtomicBool,
}

impl Default for Ways {
    fn default() -> Self {
        Self { cut: RwLock::default(), switch: Switch::start(), ended: AtomicBool::default() }
    }
}

#[derive(Debug)]
struct Door {
    address: SocketAddr,
    /// Absent while the door is closed.
    listener: Arc<Mutex<Option<TcpListener>>>,
}

impl Network {
    /// A network whose doors are on the first machine, and whose nodes take the others. The caller runs on the first.
    pub fn on_machines(machines: Vec<Machine>) -> Self {
        Network { node_env: Vec::new(), ways: Arc::default(), doors: HashMap::new(), machines }
    }

    /// Makes a door to the node that listens on `node`, and returns the address that the node must advertise.
    ///
    /// # Panics
    /// When no port is free.
    pub fn add_door(&mut self, node: SocketAddr) -> SocketAddr {
        let host = self.machines.first().map_or(Ipv4Addr::LOCALHOST, Machine::ip);
        let (listener, socket) = wait_for("a port that is free for TCP and UDP", || both_ports(host).ok());
        let address = listener.local_addr().expect("it is bound");
        let listener = Arc::new(Mutex::new(Some(listener)));
        self.doors.insert(node, Door { address, listener: listener.clone() });
        let ways = self.ways.clone();
        thread::spawn(move || pass_datagrams(&socket, node, &ways));
        let ways = self.ways.clone();
        thread::spawn(move || pass_connections(&listener, node, &ways));
        address
    }

    /// Drops all datagrams from one node to the other, until [`Network::heal`].
    pub fn cut(&self, from: SocketAddr, to: SocketAddr) {
        self.ways.cut.write().unwrap_or_else(PoisonError::into_inner).insert((from, to));
    }

    /// Opens every direction that was cut.
    pub fn heal(&self) {
        self.ways.cut.write().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Sends all datagrams between nodes over lines of this shape. The TCP connections carry no data and are not
    /// affected.
    pub fn shape(&self, shape: Shape) {
        self.ways.switch.set(shape);
    }

    /// Refuses new connections to this node, as a dead process does.
    pub fn close(&self, node: SocketAddr) {
        if let Some(door) = self.doors.get(&node) {
            door.listener.lock().unwrap_or_else(PoisonError::into_inner).take();
        }
    }

    /// Accepts connections again after [`Network::close`].
    ///
    /// # Panics
    /// When another program has taken the port.
    pub fn open(&self, node: SocketAddr) {
        if let Some(door) = self.doors.get(&node) {
            let listener = wait_for("the door's port", || listen(door.address).ok());
            *door.listener.lock().unwrap_or_else(PoisonError::into_inner) = Some(listener);
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.ways.ended.store(true, Relaxed);
        self.ways.switch.end();
    }
}

impl Ways {
    fn is_open(&self, from: SocketAddr, to: SocketAddr) -> bool {
        !self.cut.read().unwrap_or_else(PoisonError::into_inner).contains(&(from, to))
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

fn both_ports(host: Ipv4Addr) -> io::Result<(TcpListener, UdpSocket)> {
    let listener = listen((host, 0).into())?;
    let socket = UdpSocket::bind(listener.local_addr()?)?;
    socket.set_read_timeout(Some(LOOK))?;
    Ok((listener, socket))
}

/// An address whose port is free for TCP and UDP.
///
/// # Panics
/// When no port is free.
pub fn free_address() -> SocketAddr {
    let (listener, _socket) = wait_for("a port that is free for TCP and UDP", || both_ports(Ipv4Addr::LOCALHOST).ok());
    listener.local_addr().expect("it is bound")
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

/// Starts one more node behind a door. The first one founds the cluster, the others join it.
///
/// # Panics
/// When the node does not serve in time.
pub fn add_node<'a>(cluster: &'a mut Cluster, network: &mut Network, name: &str) -> &'a Node {
    let node = new_node(cluster, network, name);
    let join = cluster.running().next().map(|member| {
        // The node keeps using this address to find the others, so it must be that of a door.
        let peer = network.doors.get(&member.address()).map(|door| door.address.to_string());
        let invited = member.invite();
        Join { peer: peer.unwrap_or(invited.peer), ..invited }
    });
    // The node is listed before its start, so that its log is shown if the start fails.
    cluster.nodes.push(node);
    let node = cluster.nodes.last().expect("just pushed");
    node.start(join.as_ref());
    node
}

/// A node with a door, neither started nor listed in the cluster.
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
    node.args = vec!["--advertise".into(), network.add_door(address).to_string()];
    node
}

/// Receives a datagram and ignores errors. UDP reports those of earlier datagrams (a port without a process), which
/// count as lost.
fn receive(socket: &UdpSocket, datagram: &mut [u8]) -> Option<(usize, SocketAddr)> {
    socket.recv_from(datagram).ok()
}

fn pass_datagrams(door: &UdpSocket, node: SocketAddr, ways: &Arc<Ways>) {
    let Ok(door) = door.try_clone().map(Arc::new) else { return };
    // Each peer has a socket of its own towards the node. So the node can tell peers apart, and its answers find their
    // way back.
    let mut towards: HashMap<SocketAddr, Arc<UdpSocket>> = HashMap::new();
    let mut datagram = vec![0; DATAGRAM_BYTES];
    while !ways.ended() {
        let Some((bytes, peer)) = receive(&door, &mut datagram) else { continue };
        let socket = match towards.get(&peer) {
            Some(socket) => socket,
            None => {
                let Ok(socket) = door.local_addr().and_then(|at| socket_towards(at.ip(), node)) else { continue };
                let (back, door, ways) = (socket.clone(), door.clone(), ways.clone());
                thread::spawn(move || pass_answers(&back, &door, node, peer, &ways));
                towards.entry(peer).or_insert(socket)
            }
        };
        if ways.is_open(peer, node) {
            ways.switch.carry(peer, socket, None, &datagram[..bytes]);
        }
    }
}

fn socket_towards(host: IpAddr, node: SocketAddr) -> io::Result<Arc<UdpSocket>> {
    let socket = UdpSocket::bind((host, 0))?;
    socket.connect(node)?;
    socket.set_read_timeout(Some(LOOK))?;
    Ok(Arc::new(socket))
}

fn pass_answers(back: &UdpSocket, door: &Arc<UdpSocket>, node: SocketAddr, peer: SocketAddr, ways: &Ways) {
    let mut datagram = vec![0; DATAGRAM_BYTES];
    while !ways.ended() {
        let Some((bytes, _)) = receive(back, &mut datagram) else { continue };
        if ways.is_open(node, peer) {
            ways.switch.carry(node, door, Some(peer), &datagram[..bytes]);
        }
    }
}

fn pass_connections(listener: &Mutex<Option<TcpListener>>, node: SocketAddr, ways: &Ways) {
    while !ways.ended() {
        let accepted = match &*listener.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(listener) => listener.accept().ok(),
            None => None,
        };
        let Some((outer, _)) = accepted else {
            thread::park_timeout(ACCEPT_PAUSE);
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
    fn each_direction_is_cut_by_itself_and_healed() {
        let (node, peer) = (socket(), socket());
        let (node_at, peer_at) = (node.local_addr().unwrap(), peer.local_addr().unwrap());
        let mut network = Network::default();
        let door = network.add_door(node_at);
        let seen_as = arrives(&peer, door, &node, 100).expect("the way is open");
        assert_eq!(arrives(&node, seen_as, &peer, 100), Some(door), "answers come from the door");

        network.cut(peer_at, node_at);
        assert_eq!(arrives(&peer, door, &node, 3), None);
        assert!(arrives(&node, seen_as, &peer, 100).is_some(), "only one direction is cut");
        network.heal();
        network.cut(node_at, peer_at);
        assert!(arrives(&peer, door, &node, 100).is_some());
        assert_eq!(arrives(&node, seen_as, &peer, 3), None);
        network.heal();
        assert!(arrives(&node, seen_as, &peer, 100).is_some());
    }

    #[test]
    fn connections_pass_and_end_together_and_a_closed_door_refuses_them() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let node = listener.local_addr().unwrap();
        let mut network = Network::default();
        let door = network.add_door(node);
        let mut outer = TcpStream::connect(door).unwrap();
        outer.write_all(b"x").unwrap();
        let (mut inner, _) = listener.accept().unwrap();
        let mut byte = [0];
        inner.read_exact(&mut byte).unwrap();
        assert_eq!(&byte, b"x");
        network.close(node);
        drop(inner);
        assert_eq!(outer.read(&mut byte).unwrap(), 0, "the end of one side is the end of the other");
        let refused = TcpStream::connect(door).expect_err("the door is closed").kind();
        assert_eq!(refused, io::ErrorKind::ConnectionRefused);
        network.open(node);
        wait_until("the door to be open", || TcpStream::connect(door).is_ok());
    }
}
