//! Answers multicast DNS queries (RFC 6762) for the cluster's `.local` name, and for its service (DNS-SD, RFC 6763).
//!
//! Every node answers with the addresses of all members that it can reach, so the name keeps working when any node fails.
//! Because the name is shared on purpose, a node neither probes for name conflicts at its start nor sends a goodbye packet
//! when it stops. The responder stores nothing that it receives, so a flood of queries costs no memory.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

use futures_util::future::join_all;
use lan_discovery::SERVICE;
use node_base::env::Clock;
use node_consensus::raft::election::leader::Leadership;
use simple_dns::rdata::{NSEC, NsecTypeBitMap, RData, SRV, TXT};
use simple_dns::{
    CLASS, Name, Packet, PacketFlag, ParsingOptions, QTYPE, Question, ResourceRecord, TYPE, WritingOptions,
};
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use tokio::time::sleep;

const PORT: u16 = 5353;
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xfb);

/// Time to live of the records in an answer, in seconds (RFC 6762, section 10).
const TTL_S: u32 = 120;

/// Time to live of the records in an answer to a [`QueryKind::OneShot`], in seconds (RFC 6762, section 6.7).
const ONE_SHOT_TTL_S: u32 = 10;

/// Shortest interval between two multicast answers (RFC 6762, section 6).
const MULTICAST_INTERVAL: Duration = Duration::from_secs(1);

/// The responder sleeps for [`BURST_PAUSE`] after this many datagrams, so that a flood of queries cannot occupy the node's
/// main thread.
const BURST_DATAGRAMS: u32 = 16;
const BURST_PAUSE: Duration = Duration::from_millis(1);

/// Size of the receive buffer. A longer datagram is truncated, and is ignored if it then fails to parse.
const DATAGRAM_BYTES_MAX: usize = 1500;

/// Delay before the responder opens a new socket after an error.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Interval at which a node searches the local network for other members while one of them is unreachable.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

/// The mDNS host name that all nodes of a cluster share. It contains the first four characters of the cluster's id.
pub(crate) fn local_name(cluster_id: &str) -> String {
    format!("samira-{cluster_id:.4}.local")
}

/// Searches for the other members by mDNS whenever one is unreachable, and connects to every address that answers.
///
/// This reunites a cluster whose addresses have all changed, for example because the network has a new router. Once two
/// nodes are connected, each learns the other's new address.
pub(super) async fn find_members(Announcement { name, own, port, .. }: Announcement, leadership: Leadership) {
    let own_address = SocketAddr::new(own, port);
    loop {
        sleep(SEARCH_INTERVAL).await;
        if leadership.members().iter().all(|(member, _)| leadership.reaches(member.id)) {
            continue;
        }
        let name = name.clone();
        let found = tokio::task::spawn_blocking(move || lan_discovery::find(&name)).await.unwrap_or_default();
        let peers = leadership.peers();
        let others = found.iter().filter(|&&address| address != own_address);
        join_all(others.map(|address| async move { peers.visit(&address.to_string()).await })).await;
    }
}

/// The two ways in which an mDNS query can be sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum QueryKind {
    /// A full mDNS resolver has sent the query from port 5353. The answer goes to the multicast group.
    Multicast,
    /// A simple resolver has sent the query from another port (RFC 6762, section 6.7). The answer goes only to that
    /// resolver, and repeats the query's id and question like an ordinary DNS response.
    OneShot,
}

/// The data with which a node answers mDNS queries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Announcement {
    /// The host name to answer for, from [`local_name`].
    pub(super) name: String,
    /// The IP addresses of the reachable members. Avahi, the resolver on Linux, passes only one of them on to programs, so
    /// the list must not include a node that is down.
    pub(super) addresses: Vec<IpAddr>,
    /// The IP address of this node. The responder listens on the network interface that has this address.
    pub(super) own: IpAddr,
    /// The port of this node, for the service's SRV record.
    pub(super) port: u16,
    /// The `KEY=VALUE` strings of the service's TXT record (docs/wire.md). If there are none, this node answers only for the
    /// host name, and not for the service.
    pub(super) attributes: Vec<String>,
}

impl Announcement {
    /// Answers queries until the future is dropped. After a socket error it tries again, and warns only the first time.
    pub(super) async fn serve(self, clock: Clock) {
        let Err(error) = self.answer_queries(clock).await;
        tracing::warn!(%error, name = self.name, "cannot answer mDNS queries; browsers need an address or --web-name");
        loop {
            sleep(RETRY_INTERVAL).await;
            let Err(error) = self.answer_queries(clock).await;
            tracing::debug!(%error, "cannot answer mDNS queries");
        }
    }

    async fn answer_queries(&self, clock: Clock) -> io::Result<!> {
        let (socket, group) = join(self.own)?;
        let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
        let mut next_multicast = clock.now();
        let mut burst = 0;
        loop {
            let (len, from) = socket.recv_from(&mut datagram).await?;
            let kind = if from.port() == PORT { QueryKind::Multicast } else { QueryKind::OneShot };
            if let Some(answer) = self.answer(&datagram[..len], kind) {
                if kind == QueryKind::OneShot {
                    // A failure to send is ignored, because the source address may be forged and unreachable.
                    let _ = socket.send_to(&answer, from).await;
                } else if clock.now() >= next_multicast {
                    next_multicast = clock.now() + MULTICAST_INTERVAL;
                    socket.send_to(&answer, group).await?;
                }
            }
            burst = (burst + 1) % BURST_DATAGRAMS;
            if burst == 0 {
                sleep(BURST_PAUSE).await;
            }
        }
    }

    /// Builds the response to a datagram. Returns `None` unless the datagram is a query for the addresses of the cluster's
    /// host name, or for its DNS-SD service.
    fn answer(&self, datagram: &[u8], kind: QueryKind) -> Option<Vec<u8>> {
        let query = parse(datagram).filter(|packet| !packet.has_flags(PacketFlag::RESPONSE))?;
        let is_one_shot = kind == QueryKind::OneShot;
        let id = if is_one_shot { query.id() } else { 0 };
        let ttl = if is_one_shot { ONE_SHOT_TTL_S } else { TTL_S };
        let question = query.questions.into_iter().find(|question| self.can_answer(question))?;

        let instance = format!("{}-{}.{SERVICE}", self.name.trim_end_matches(".local"), self.port);
        let host = Name::new_unchecked(&self.name);
        let mut response = Packet::new_reply(id);
        response.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);

        if question.qtype == TYPE::PTR.into() {
            let service_record = |name, data| ResourceRecord::new(Name::new_unchecked(name), CLASS::IN, ttl, data);
            let text =
                self.attributes.iter().try_fold(TXT::new(), |text, attribute| text.with_string(attribute)).ok()?;
            let server = SRV { priority: 0, weight: 0, port: self.port, target: host.clone() };
            response.answers.push(service_record(SERVICE, RData::PTR(Name::new_unchecked(&instance).into())));
            response.additional_records.push(service_record(&instance, RData::SRV(server)));
            response.additional_records.push(service_record(&instance, RData::TXT(text)));
        }

        let host_record = |data| ResourceRecord::new(host.clone(), CLASS::IN, ttl, data).with_cache_flush(!is_one_shot);
        for &address in &self.addresses {
            let record = host_record(address_data(address));
            if record.match_qtype(question.qtype) {
                response.answers.push(record);
            } else {
                response.additional_records.push(record);
            }
        }

        // The NSEC record lists the record types that the host name has. Without it, a resolver would wait for an IPv6 or
        // IPv4 address that does not exist (RFC 6762, section 6.1).
        let type_bit_maps = vec![NsecTypeBitMap { window_block: 0, bitmap: self.address_type_bitmap()?.into() }];
        response.additional_records.push(host_record(RData::NSEC(NSEC { next_name: host.clone(), type_bit_maps })));

        if is_one_shot {
            response.questions.push(question);
        }
        response.build_bytes_vec_with(WritingOptions::new().mdns(true)).ok()
    }

    fn can_answer(&self, question: &Question<'_>) -> bool {
        let asks_for = |name| question.qname.to_string().eq_ignore_ascii_case(name);
        match question.qtype {
            QTYPE::ANY | QTYPE::TYPE(TYPE::A | TYPE::AAAA) => asks_for(&self.name),
            QTYPE::TYPE(TYPE::PTR) => asks_for(SERVICE) && !self.attributes.is_empty(),
            _ => false,
        }
    }

    /// The NSEC type bitmap (RFC 4034, section 4.1.2) that has the bits for A and AAAA records set if there are addresses of
    /// those types. Returns `None` if there are no addresses.
    fn address_type_bitmap(&self) -> Option<Vec<u8>> {
        let mut bitmap = [0_u8; 4];
        for &address in &self.addresses {
            let type_code = u16::from(address_data(address).type_code());
            bitmap[usize::from(type_code / 8)] |= 0x80 >> (type_code % 8);
        }
        let last_used = bitmap.iter().rposition(|&byte| byte != 0)?;
        Some(bitmap[..=last_used].to_vec())
    }
}

/// Parses a datagram by the rules of multicast DNS, which allow several questions and use the top bit of a class as a flag.
fn parse(datagram: &[u8]) -> Option<Packet<'_>> {
    Packet::parse_with(datagram, ParsingOptions::new().mdns(true).with_derived_budget(datagram.len())).ok()
}

fn address_data<'a>(address: IpAddr) -> RData<'a> {
    match address {
        IpAddr::V4(address) => RData::A(address.into()),
        IpAddr::V6(address) => RData::AAAA(address.into()),
    }
}

/// Joins the mDNS multicast group on the network interface that has the address `own`. Returns the socket and the group's
/// address.
///
/// The socket is bound to the group's address, so it receives no unicast queries. Hosts in other networks could otherwise
/// use those for reflection attacks.
fn join(own: IpAddr) -> io::Result<(UdpSocket, SocketAddr)> {
    let socket = Socket::new(Domain::for_address((own, PORT).into()), Type::DGRAM, None)?;
    // The port is shared with Avahi, and with any other nodes on this machine.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    let group = match own {
        IpAddr::V4(own) => {
            // By default, Linux also delivers datagrams for group memberships of other sockets.
            #[cfg(target_os = "linux")]
            socket.set_multicast_all_v4(false)?;
            socket.join_multicast_v4(&GROUP_V4, &own)?;
            socket.set_multicast_if_v4(&own)?;
            socket.set_multicast_ttl_v4(255)?;
            SocketAddr::from((GROUP_V4, PORT))
        }
        IpAddr::V6(_) => {
            let interface = if_addrs::get_if_addrs()?.into_iter().find(|interface| interface.ip() == own);
            let index = interface.and_then(|interface| interface.index).ok_or(io::ErrorKind::AddrNotAvailable)?;
            socket.join_multicast_v6(&GROUP_V6, index)?;
            socket.set_multicast_hops_v6(255)?;
            SocketAddrV6::new(GROUP_V6, PORT, 0, index).into()
        }
    };
    socket.bind(&group.into())?;
    Ok((UdpSocket::from_std(socket.into())?, group))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "samira-0123.local";

    fn announcement() -> Announcement {
        let addresses = vec![IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2])];
        Announcement {
            name: NAME.into(),
            own: addresses[0],
            addresses,
            port: 5555,
            attributes: vec!["name=lab".into()],
        }
    }

    fn query(name: &str, kind: TYPE) -> Vec<u8> {
        let mut query = Packet::new_query(7);
        query.questions.push(Question::new(Name::new_unchecked(name), kind.into(), CLASS::IN.into(), false));
        query.build_bytes_vec().unwrap()
    }

    #[test]
    fn only_a_one_shot_answer_repeats_the_query_and_is_short_lived() {
        for (kind, expected) in [(QueryKind::OneShot, (7, 1, 10, false)), (QueryKind::Multicast, (0, 0, 120, true))] {
            let answer = announcement().answer(&query("Samira-0123.LOCAL", TYPE::A), kind).unwrap();
            let answer = parse(&answer).unwrap();
            let [first, _] = &answer.answers[..] else { panic!("{answer:?}") };
            assert_eq!((answer.id(), answer.questions.len(), first.ttl, first.cache_flush), expected);
        }
    }

    #[test]
    fn query_with_several_questions_is_answered() {
        // Plain DNS allows only one question, but Apple's devices ask for several record types at once.
        let mut query = Packet::new_query(0);
        for kind in [TYPE::HTTPS, TYPE::A, TYPE::AAAA] {
            query.questions.push(Question::new(Name::new_unchecked(NAME), kind.into(), CLASS::IN.into(), true));
        }
        let query = query.build_bytes_vec_with(WritingOptions::new().mdns(true)).unwrap();
        let answer = announcement().answer(&query, QueryKind::Multicast).unwrap();
        assert_eq!(parse(&answer).unwrap().answers.len(), 2);
    }

    #[test]
    fn missing_family_is_denied() {
        let answer = announcement().answer(&query(NAME, TYPE::AAAA), QueryKind::Multicast).unwrap();
        let answer = parse(&answer).unwrap();
        let RData::NSEC(types) = &answer.additional_records.last().unwrap().rdata else { panic!("{answer:?}") };
        assert_eq!((answer.answers.len(), &types.type_bit_maps[0].bitmap[..]), (0, &[0x40][..]));
    }

    #[test]
    fn other_datagrams_get_no_answer() {
        let (announcement, valid) = (announcement(), query(NAME, TYPE::A));
        let response = announcement.answer(&valid, QueryKind::OneShot).unwrap();
        for datagram in [query("printer.local", TYPE::A), query(NAME, TYPE::TXT), response.clone()] {
            assert_eq!(announcement.answer(&datagram, QueryKind::OneShot), None);
        }
        for len in 0..valid.len() {
            assert_eq!(announcement.answer(&valid[..len], QueryKind::OneShot), None);
        }
        // The responder must not panic, whatever value any single byte of a packet has.
        for (at, byte) in (0..response.len()).flat_map(|at| (0..=255).map(move |byte| (at, byte))) {
            let mut changed = response.clone();
            changed[at] = byte;
            announcement.answer(&changed, QueryKind::Multicast);
        }
    }
}
