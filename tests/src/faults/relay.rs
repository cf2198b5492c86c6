//! A slow link between clients and a node: a TCP relay that delays both directions, keeps the order of the bytes, and
//! can be cut.
//!
//! A client dials the addresses that `welcome` lists, so the node must advertise the relay, as it does after
//! [`start`]. A client that should be fast connects to [`crate::cluster::Node::address`] and must not reconnect by
//! itself, as [`crate::v2_client`] does not.
//!
//! The relay carries no UDP, so it serves a cluster of one node. The TCP handshake is not delayed.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::cluster::Cluster;
use crate::{now, pass};

/// Most bytes of one read.
const CHUNK_BYTES_MAX: usize = 64 << 10;

/// Most chunks that are under way in one direction of a connection. Beyond that the sender gets backpressure.
const CHUNKS_MAX: usize = 1024;

/// Starts a cluster of one node that advertises a relay. The link has no delay yet.
///
/// # Panics
/// When no port is free, or the node does not start.
pub fn start() -> (Cluster, Relay) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
    let advertised = listener.local_addr().expect("it is bound").to_string();
    let cluster = Cluster::start_with_args(1, &["--advertise", &advertised]);
    let relay = Relay::new(listener, cluster.nodes[0].address());
    (cluster, relay)
}

/// The relay. Its port and its connections close when it is dropped.
#[derive(Debug)]
pub struct Relay {
    address: SocketAddr,
    link: Arc<Link>,
}

#[derive(Debug, Default)]
struct Link(Mutex<LinkState>);

#[derive(Debug, Default)]
struct LinkState {
    delay: Duration,
    is_cut: bool,
    has_ended: bool,
    /// Both sockets of each connection since the last cut.
    sockets: Vec<Arc<TcpStream>>,
}

/// The result of one read. A chunk without bytes is the end of the stream.
struct Chunk {
    due: Instant,
    bytes: Vec<u8>,
}

impl Relay {
    fn new(listener: TcpListener, node: SocketAddr) -> Self {
        let address = listener.local_addr().expect("it is bound");
        let link = Arc::new(Link::default());
        let relay = Self { address, link: link.clone() };
        thread::spawn(move || {
            for client in listener.incoming().flatten().take_while(|_| !link.state().has_ended) {
                // If the node does not answer, the client's connection ends as well.
                let _ = connect(client, node, &link);
            }
        });
        relay
    }

    /// Sets the one-way delay of both directions, also for open connections. A round trip takes twice as long.
    pub fn set_delay(&self, delay: Duration) {
        self.link.state().delay = delay;
    }

    /// Closes all connections, and each new one until [`Relay::restore`]. Bytes that are under way are lost.
    pub fn cut(&self) {
        let mut state = self.link.state();
        state.is_cut = true;
        for socket in state.sockets.drain(..) {
            // An error means that the connection has ended already.
            let _ = socket.shutdown(Shutdown::Both);
        }
    }

    /// Lets new connections pass again after [`Relay::cut`].
    pub fn restore(&self) {
        self.link.state().is_cut = false;
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.cut();
        self.link.state().has_ended = true;
        // This wakes the thread that accepts connections.
        let _ = TcpStream::connect(self.address);
    }
}

impl Link {
    fn state(&self) -> MutexGuard<'_, LinkState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Connects a client with the node, unless the link is cut.
fn connect(client: TcpStream, node: SocketAddr, link: &Arc<Link>) -> io::Result<()> {
    // The lock is held to the end, so that a cut cannot miss this connection.
    let mut state = link.state();
    if state.is_cut {
        return Ok(());
    }
    let client = Arc::new(client);
    let node = Arc::new(TcpStream::connect(node)?);
    for (from, to) in [(client.clone(), node.clone()), (node, client)] {
        to.set_nodelay(true)?;
        state.sockets.push(to.clone());
        let link = link.clone();
        let (sender, receiver) = sync_channel(CHUNKS_MAX);
        thread::spawn(move || read_chunks(&from, &sender, &link));
        thread::spawn(move || write_chunks(&receiver, &to));
    }
    Ok(())
}

fn read_chunks(mut from: &TcpStream, chunks: &SyncSender<Chunk>, link: &Link) {
    let mut buffer = vec![0; CHUNK_BYTES_MAX];
    loop {
        // A reset is passed on as the end of the stream.
        let count = from.read(&mut buffer).unwrap_or(0);
        let chunk = Chunk { due: now() + link.state().delay, bytes: buffer[..count].to_vec() };
        if chunks.send(chunk).is_err() || count == 0 {
            return;
        }
    }
}

fn write_chunks(chunks: &Receiver<Chunk>, mut to: &TcpStream) {
    for Chunk { due, bytes } in chunks {
        pass(due.saturating_duration_since(now()));
        if to.write_all(&bytes).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Write);
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: Duration = Duration::from_millis(100);

    fn relay_to_a_listener() -> (Relay, TcpListener) {
        let node = TcpListener::bind("127.0.0.1:0").unwrap();
        let relay = Relay::new(TcpListener::bind("127.0.0.1:0").unwrap(), node.local_addr().unwrap());
        (relay, node)
    }

    fn read_to_end(stream: &TcpStream) -> String {
        io::read_to_string(stream).unwrap()
    }

    #[test]
    fn delays_both_directions_and_keeps_the_order_when_the_delay_shrinks() {
        let (relay, listener) = relay_to_a_listener();
        relay.set_delay(DELAY);
        let mut client = TcpStream::connect(relay.address).unwrap();
        let (mut node, _) = listener.accept().unwrap();
        let started = now();
        client.write_all(b"?").unwrap();
        node.read_exact(&mut [0]).unwrap();
        node.write_all(b"!").unwrap();
        client.read_exact(&mut [0]).unwrap();
        assert!(started.elapsed() >= 2 * DELAY);

        client.write_all(b"slow, ").unwrap();
        pass(DELAY / 4);
        relay.set_delay(Duration::ZERO);
        client.write_all(b"fast").unwrap();
        drop(client);
        assert_eq!(read_to_end(&node), "slow, fast");
    }

    #[test]
    fn cut_loses_bytes_under_way_and_closes_connections_until_it_is_restored() {
        let (relay, listener) = relay_to_a_listener();
        relay.set_delay(crate::WAIT_TIMEOUT);
        let mut client = TcpStream::connect(relay.address).unwrap();
        let (node, _) = listener.accept().unwrap();
        client.write_all(b"lost").unwrap();
        relay.cut();
        assert_eq!(read_to_end(&node), "");
        assert_eq!(read_to_end(&TcpStream::connect(relay.address).unwrap()), "");

        relay.set_delay(Duration::ZERO);
        relay.restore();
        TcpStream::connect(relay.address).unwrap().write_all(b"again").unwrap();
        assert_eq!(read_to_end(&listener.accept().unwrap().0), "again");
    }
}
