//! Finds clusters on the local network with a one-shot DNS-SD query (RFC 6762 section 5.1, RFC 6763).
//!
//! Anybody can answer, so the user has to compare the pin.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use client_core::link::{Address, Pin};
use client_core::sanitize;
use client_native::env::Clock;
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, Question, TYPE};
use socket2::SockRef;

const SERVICE: &str = "_samira._tcp.local";
const GROUP: (Ipv4Addr, u16) = (Ipv4Addr::new(224, 0, 0, 251), 5353);

/// Time for the answers.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Clusters that are offered.
pub(crate) const CLUSTERS_MAX: usize = 4;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Cluster {
    pub(crate) name: String,
    pub(crate) pin: Pin,
    /// The server that has answered first. It tells the others.
    pub(crate) address: Address,
}

/// Asks on every IPv4 interface, and blocks for [`TIMEOUT`].
pub(crate) fn browse() -> io::Result<Vec<Cluster>> {
    let (socket, mut query) = (UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?, Packet::new_query(0));
    query.questions.push(Question::new(Name::new_unchecked(SERVICE), TYPE::PTR.into(), CLASS::IN.into(), false));
    let query = query.build_bytes_vec().map_err(io::Error::other)?;
    for interface in if_addrs::get_if_addrs()? {
        if let IpAddr::V4(own) = interface.ip() {
            _ = SockRef::from(&socket).set_multicast_if_v4(&own).and_then(|()| socket.send_to(&query, GROUP));
        }
    }
    socket.set_read_timeout(Some(TIMEOUT / 5))?;
    let (mut found, mut datagram, begun) = (Vec::<Cluster>::new(), [0; 1500], Clock::start());
    while begun.elapsed() < TIMEOUT && found.len() < CLUSTERS_MAX {
        let cluster = socket.recv_from(&mut datagram).ok().and_then(|(len, from)| parse(&datagram[..len], from.ip()));
        found.extend(
            cluster.filter(|new| found.iter().all(|known| known.pin != new.pin && known.address != new.address)),
        );
    }
    found.sort_by_key(|cluster| cluster.pin.0);
    Ok(found)
}

fn parse(datagram: &[u8], from: IpAddr) -> Option<Cluster> {
    let (mut port, mut attributes) = (None, None);
    for record in Packet::parse(datagram).ok()?.additional_records {
        match record.rdata {
            RData::SRV(server) => port = Some(server.port),
            RData::TXT(text) => attributes = Some(text.attributes()),
            _ => {}
        }
    }
    let mut value = |key| attributes.as_mut()?.remove(key)?;
    let address = SocketAddr::new(from, port?).to_string().parse().ok()?;
    Some(Cluster {
        name: sanitize::for_line(&value("name")?).chars().take(20).collect(),
        pin: value("pin")?.parse().ok()?,
        address,
    })
}
