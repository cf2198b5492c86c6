//! Finds servers on the local IPv4 networks with a one-shot DNS-SD query (RFC 6762 section 5.1, RFC 6763).
//!
//! Any machine on the network can answer, so an answer is only a hint. The caller must still verify the server's key.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, Question, TYPE};
use socket2::SockRef;

/// The DNS-SD service type under which Samira servers announce themselves.
pub const SERVICE: &str = "_samira._tcp.local";

/// The IPv4 multicast address and the port of multicast DNS (RFC 6762, section 3).
const MDNS_GROUP: (Ipv4Addr, u16) = (Ipv4Addr::new(224, 0, 0, 251), 5353);

/// How long [`browse`] waits for answers.
const TIMEOUT: Duration = Duration::from_millis(400);

/// Maximum number of servers that [`browse`] returns.
const SERVERS_MAX: usize = 64;

/// Maximum number of answers that are kept from one IP address, so that one machine cannot crowd out the others. A
/// machine answers once for each cluster that it serves.
const CLUSTERS_PER_MACHINE_MAX: usize = 4;

/// A server that has answered a discovery query.
#[derive(Debug)]
pub struct Server {
    /// The IP address from which the answer came, with the port from its SRV record.
    pub address: SocketAddr,
    /// The `.local` host name of the server's cluster.
    pub host: String,
    /// The keys and values of the server's TXT record, as specified in docs/wire.md.
    pub attributes: HashMap<String, Option<String>>,
}

/// Sends a discovery query on every IPv4 interface, and returns the servers that answer. Blocks for about [`TIMEOUT`].
///
/// # Errors
/// Fails if the UDP socket cannot be set up, or if the network interfaces cannot be listed.
#[expect(clippy::disallowed_methods, reason = "it times a blocking socket")]
pub fn browse() -> io::Result<Vec<Server>> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    send_query(&socket)?;

    // The read timeout is a fraction of the total, so that the last read cannot overrun the deadline by much.
    socket.set_read_timeout(Some(TIMEOUT / 4))?;
    let mut servers = Vec::new();
    let mut datagram = [0; 1500];
    let started = Instant::now();
    while started.elapsed() < TIMEOUT && servers.len() < SERVERS_MAX {
        if let Ok((len, source)) = socket.recv_from(&mut datagram)
            && let Some(server) = parse(&datagram[..len], source.ip())
            && should_keep(&server, &servers)
        {
            servers.push(server);
        }
    }
    Ok(servers)
}

/// Returns the addresses of the servers that claim the `.local` name `host`. Blocks like [`browse`], and returns no
/// addresses if that fails.
#[must_use]
pub fn find(host: &str) -> Vec<SocketAddr> {
    let servers = browse().unwrap_or_default();
    servers.into_iter().filter(|server| server.host == host).map(|server| server.address).collect()
}

/// Multicasts a query for [`SERVICE`] on every IPv4 interface.
fn send_query(socket: &UdpSocket) -> io::Result<()> {
    let mut query = Packet::new_query(0);
    query.questions.push(Question::new(Name::new_unchecked(SERVICE), TYPE::PTR.into(), CLASS::IN.into(), false));
    let query = query.build_bytes_vec().map_err(io::Error::other)?;

    for interface in if_addrs::get_if_addrs()? {
        if let IpAddr::V4(address) = interface.ip() {
            // An error on one interface must not prevent the query on the other interfaces.
            _ = SockRef::from(socket).set_multicast_if_v4(&address).and_then(|()| socket.send_to(&query, MDNS_GROUP));
        }
    }
    Ok(())
}

/// Whether an answer names a new cluster for its IP address, and that address is still below its limit of answers.
fn should_keep(answer: &Server, known: &[Server]) -> bool {
    let same_machine: Vec<_> = known.iter().filter(|server| server.address.ip() == answer.address.ip()).collect();
    same_machine.len() < CLUSTERS_PER_MACHINE_MAX && same_machine.iter().all(|server| server.host != answer.host)
}

/// Parses a DNS response from the address `source`. Returns `None` if it is malformed or has no SRV record.
fn parse(datagram: &[u8], source: IpAddr) -> Option<Server> {
    let mut service = None;
    let mut attributes = HashMap::new();
    for record in Packet::parse(datagram).ok()?.additional_records {
        match record.rdata {
            RData::SRV(found) => service = Some(found),
            RData::TXT(text) => attributes = text.attributes(),
            _ => {}
        }
    }
    let service = service?;
    Some(Server { address: SocketAddr::new(source, service.port), host: service.target.to_string(), attributes })
}
