//! Answers multicast DNS queries (RFC 6762) for the cluster's `.local` name, and for its service (DNS-SD, RFC 6763).
//!
//! Every node answers for all members that it reaches, so the name outlives any of them. For the same reason there is
//! no probing and no goodbye. The responder keeps nothing that it receives, so a flood costs it no memory.

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

use futures_util::future::join_all;
use lan_discovery::SERVICE;
use node_base::env::Clock;
use node_consensus::raft::election::leader::Leadership;
use simple_dns::rdata::{NSEC, NsecTypeBitMap, RData, SRV, TXT};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, Question, ResourceRecord, TYPE};
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use tokio::time::sleep;

const PORT: u16 = 5353;
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xfb);

/// Lifetime of an answer in seconds (section 10), and the same for a one-shot query (section 6.7).
const TTL_S: u32 = 120;
const ONE_SHOT_TTL_S: u32 = 10;

/// Minimum interval between multicast answers (section 6).
const MULTICAST_INTERVAL: Duration = Duration::from_secs(1);

/// A pause follows this many datagrams, which bounds the share of the main thread that a flood can take.
const BURST_DATAGRAMS: u32 = 16;
const BURST_PAUSE: Duration = Duration::from_millis(1);

/// Longer datagrams are truncated, and so ignored.
const DATAGRAM_BYTES_MAX: usize = 1500;

/// Delay before a socket that has failed is opened again.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Interval between queries while a member is unreachable.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

/// The name that all nodes of a cluster share.
pub(super) fn local_name(cluster_id: &str) -> String {
    format!("samira-{cluster_id:.4}.local")
}

/// Looks for the other servers while one is unreachable, as after a new router has changed
/// all addresses. A link tells both sides the other's address.
pub(super) async fn find_members(Announcement { name, own, port, .. }: Announcement, leadership: Leadership) {
    loop {
        sleep(SEARCH_INTERVAL).await;
        if leadership.members().iter().any(|(member, _)| !leadership.reaches(member.id)) {
            let name = name.clone();
            let peers = leadership.peers();
            let found = tokio::task::spawn_blocking(move || lan_discovery::find(&name)).await.unwrap_or_default();
            join_all(
                found
                    .iter()
                    .filter(|&&address| address != (own, port).into())
                    .map(|address| async move { peers.visit(&address.to_string()).await }),
            )
            .await;
        }
    }
}

/// What a node answers, and where.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Announcement {
    pub(super) name: String,
    /// Addresses of the reachable members. Avahi passes only one on to programs, so none may be dead.
    pub(super) addresses: Vec<IpAddr>,
    /// Address of this node, on whose interface it listens.
    pub(super) own: IpAddr,
    pub(super) port: u16,
    /// `KEY=VALUE` of the service's TXT record (docs/wire.md); empty if this node announces no service.
    pub(super) attributes: Vec<String>,
}

impl Announcement {
    /// Answers queries until the future is dropped.
    pub(super) async fn serve(self, clock: Clock) {
        let Err(error) = self.answer_queries(clock).await;
        tracing::warn!(%error, name = self.name, "cannot answer mDNS queries; browsers need an address or --web-name");
        loop {
            sleep(RETRY_INTERVAL).await;
            let Err(error) = self.answer_queries(clock).await;
            tracing::debug!(%error, "cannot answer mDNS queries");
        }
    }

    async fn answer_queries(&self, clock: Clock) -> io::Result<Infallible> {
        let (socket, group) = join(self.own)?;
        let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
        let mut next_multicast = clock.now();
        let mut burst = 0;
        loop {
            let (len, from) = socket.recv_from(&mut datagram).await?;
            let is_one_shot = from.port() != PORT;
            if let Some(answer) = self.answer(&datagram[..len], is_one_shot) {
                if is_one_shot {
                    // The source may be forged, so an error says nothing about the socket.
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

    /// The response to a datagram; `None` unless it is a query for the addresses of the name, or for the service.
    fn answer(&self, datagram: &[u8], is_one_shot: bool) -> Option<Vec<u8>> {
        let query = Packet::parse(datagram).ok().filter(|packet| !packet.has_flags(PacketFlag::RESPONSE))?;
        let is_ours = |question: &Question<'_>| {
            let is_named = |name| question.qname.to_string().eq_ignore_ascii_case(name);
            match question.qtype {
                QTYPE::ANY | QTYPE::TYPE(TYPE::A | TYPE::AAAA) => is_named(&self.name),
                QTYPE::TYPE(TYPE::PTR) => is_named(SERVICE) && !self.attributes.is_empty(),
                _ => false,
            }
        };
        let instance = format!("{}-{}.{SERVICE}", self.name.trim_end_matches(".local"), self.port);
        let mut response = Packet::new_reply(if is_one_shot { query.id() } else { 0 });
        let question = query.questions.into_iter().find(is_ours)?;
        response.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);
        let name = Name::new_unchecked(&self.name);
        let ttl = if is_one_shot { ONE_SHOT_TTL_S } else { TTL_S };
        let record = |data| ResourceRecord::new(name.clone(), CLASS::IN, ttl, data).with_cache_flush(!is_one_shot);
        if question.qtype == TYPE::PTR.into() {
            let shared = |name, data| ResourceRecord::new(Name::new_unchecked(name), CLASS::IN, ttl, data);
            let text = self.attributes.iter().try_fold(TXT::new(), |text, one| text.with_string(one)).ok()?;
            let server = SRV { priority: 0, weight: 0, port: self.port, target: name.clone() };
            response.answers.push(shared(SERVICE, RData::PTR(Name::new_unchecked(&instance).into())));
            response
                .additional_records
                .extend([RData::SRV(server), RData::TXT(text)].map(|data| shared(&instance, data)));
        }
        // The NSEC record says which types exist, so that no resolver waits for the other family (section 6.1).
        let mut types = [0; 4];
        for &address in &self.addresses {
            let data = match address {
                IpAddr::V4(address) => RData::A(address.into()),
                IpAddr::V6(address) => RData::AAAA(address.into()),
            };
            let code = u16::from(data.type_code());
            types[usize::from(code / 8)] |= 0x80 >> (code % 8);
            let data = record(data);
            let is_asked = data.match_qtype(question.qtype);
            if is_asked { &mut response.answers } else { &mut response.additional_records }.push(data);
        }
        let len = types.iter().rposition(|byte| *byte != 0)? + 1;
        let type_bit_maps = vec![NsecTypeBitMap { window_block: 0, bitmap: types[..len].to_vec().into() }];
        response.additional_records.push(record(RData::NSEC(NSEC { next_name: name.clone(), type_bit_maps })));
        response.questions.extend(is_one_shot.then_some(question));
        response.build_bytes_vec().ok()
    }
}

/// Joins the mDNS group on the interface with the address `own`. Returns the socket and the group.
///
/// The socket is bound to the group, so it gets no unicast queries, with which other networks could misuse it.
fn join(own: IpAddr) -> io::Result<(UdpSocket, SocketAddr)> {
    let socket = Socket::new(Domain::for_address((own, PORT).into()), Type::DGRAM, None)?;
    // Avahi and other nodes on this machine use the port too.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    let group = match own {
        IpAddr::V4(own) => {
            // Only Linux also delivers the groups that other sockets have joined.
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
        for (is_one_shot, expected) in [(true, (7, 1, 10, false)), (false, (0, 0, 120, true))] {
            let answer = announcement().answer(&query("Samira-0123.LOCAL", TYPE::A), is_one_shot).unwrap();
            let answer = Packet::parse(&answer).unwrap();
            let [first, _] = &answer.answers[..] else { panic!("{answer:?}") };
            assert_eq!((answer.id(), answer.questions.len(), first.ttl, first.cache_flush), expected);
        }
    }

    #[test]
    fn missing_family_is_denied() {
        let answer = announcement().answer(&query(NAME, TYPE::AAAA), false).unwrap();
        let answer = Packet::parse(&answer).unwrap();
        let RData::NSEC(types) = &answer.additional_records.last().unwrap().rdata else { panic!("{answer:?}") };
        assert_eq!((answer.answers.len(), &types.type_bit_maps[0].bitmap[..]), (0, &[0x40][..]));
    }

    #[test]
    fn other_datagrams_get_no_answer() {
        let (announcement, valid) = (announcement(), query(NAME, TYPE::A));
        let response = announcement.answer(&valid, true).unwrap();
        for datagram in [query("printer.local", TYPE::A), query(NAME, TYPE::TXT), response.clone()] {
            assert_eq!(announcement.answer(&datagram, true), None);
        }
        for len in 0..valid.len() {
            assert_eq!(announcement.answer(&valid[..len], true), None);
        }
        // No changed byte causes a panic.
        for (at, byte) in (0..response.len()).flat_map(|at| (0..=255).map(move |byte| (at, byte))) {
            let mut changed = response.clone();
            changed[at] = byte;
            announcement.answer(&changed, false);
        }
    }
}
