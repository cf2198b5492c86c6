//! Finds servers on the local IPv4 networks with a one-shot DNS-SD query (RFC 6762 section 5.1, RFC 6763).
//!
//! Anybody can answer, so an answer is only a hint where to look for a server with the right key.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, Question, TYPE};
use socket2::SockRef;

/// The DNS-SD service type.
pub const SERVICE: &str = "_samira._tcp.local";

const GROUP: (Ipv4Addr, u16) = (Ipv4Addr::new(224, 0, 0, 251), 5353);

/// Time for the answers.
const TIMEOUT: Duration = Duration::from_millis(400);

/// Answers that are kept. One machine has one for each cluster, and cannot crowd the others out.
const SERVERS_MAX: usize = 64;
const CLUSTERS_PER_MACHINE_MAX: usize = 4;

/// The answer of one server.
#[derive(Debug)]
pub struct Server {
    /// The source of the answer, with the port of the service.
    pub address: SocketAddr,
    /// The `.local` name of its cluster.
    pub host: String,
    /// Its TXT record (docs/wire.md).
    pub attributes: HashMap<String, Option<String>>,
}

/// Asks on every interface, and blocks for [`TIMEOUT`].
///
/// # Errors
/// The system refuses a socket, or the list of interfaces.
#[expect(clippy::disallowed_methods, reason = "it times a blocking socket")]
pub fn browse() -> io::Result<Vec<Server>> {
    let interfaces = if_addrs::get_if_addrs()?;
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    let mut query = Packet::new_query(0);
    query.questions.push(Question::new(Name::new_unchecked(SERVICE), TYPE::PTR.into(), CLASS::IN.into(), false));
    let query = query.build_bytes_vec().map_err(io::Error::other)?;
    for interface in interfaces {
        if let IpAddr::V4(own) = interface.ip() {
            _ = SockRef::from(&socket).set_multicast_if_v4(&own).and_then(|()| socket.send_to(&query, GROUP));
        }
    }
    socket.set_read_timeout(Some(TIMEOUT / 4))?;
    let mut found = Vec::<Server>::new();
    let mut datagram = [0; 1500];
    let begun = Instant::now();
    while begun.elapsed() < TIMEOUT && found.len() < SERVERS_MAX {
        let server = socket.recv_from(&mut datagram).ok().and_then(|(len, from)| parse(&datagram[..len], from.ip()));
        let same_machine = |new: &Server| {
            Vec::from_iter(found.iter().filter(|it| it.address.ip() == new.address.ip()).map(|it| &it.host))
        };
        found.extend(server.filter(|new| {
            same_machine(new).len() < CLUSTERS_PER_MACHINE_MAX && !same_machine(new).contains(&&new.host)
        }));
    }
    Ok(found)
}

/// The addresses of the servers that claim this `.local` name. It blocks like [`browse`].
#[must_use]
pub fn find(host: &str) -> Vec<SocketAddr> {
    browse().into_iter().flatten().filter(|server| server.host == host).map(|server| server.address).collect()
}

fn parse(datagram: &[u8], from: IpAddr) -> Option<Server> {
    let mut service = None;
    let mut attributes = HashMap::new();
    for record in Packet::parse(datagram).ok()?.additional_records {
        match record.rdata {
            RData::SRV(found) => service = Some(found),
            RData::TXT(text) => attributes = text.attributes(),
            _ => {}
        }
    }
    service.map(|it| Server { address: SocketAddr::new(from, it.port), host: it.target.to_string(), attributes })
}
