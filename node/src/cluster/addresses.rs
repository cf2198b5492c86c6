//! This node's own address, as the other nodes are given it, and the last working addresses of the others.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, UdpSocket};

use super::identity::{DataDir, IdentityError};
use crate::host::is_link_local;

/// File with the last working IP address of each member that is listed by host name.
pub(super) const REACHED: &str = "reached.json";

impl DataDir {
    /// Last working IP addresses by node id. They are only hints, so a missing or damaged file counts as empty.
    pub fn reached(&self) -> BTreeMap<u64, SocketAddr> {
        self.read_json(REACHED).ok().flatten().unwrap_or_default()
    }

    /// Replaces the last working IP addresses.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn keep_reached(&self, reached: &BTreeMap<u64, SocketAddr>) -> Result<(), IdentityError> {
        self.write_json(REACHED, reached)
    }
}

/// Addresses of this machine that other machines may reach, IPv4 first. Loopback and link-local addresses are left out.
pub fn interfaces() -> Vec<IpAddr> {
    let mut found: Vec<_> = if_addrs::get_if_addrs()
        .unwrap_or_default()
        .into_iter()
        .filter(|interface| !interface.is_loopback() && !interface.is_link_local())
        .map(|interface| interface.ip())
        .collect();
    found.sort_by_key(|ip| (ip.is_ipv6(), *ip));
    found
}

/// Address (`HOST:PORT`) of a node whose operator has named none.
///
/// It is the address that the node listens on. Where that is every address, it is the one that the default route leaves
/// from. The first address in order is the last resort: it may belong to a bridge of containers.
pub fn own_address(listen: SocketAddr) -> String {
    if !listen.ip().is_unspecified() {
        return listen.to_string();
    }
    SocketAddr::new(own_ip(listen).unwrap_or_else(|| [127, 0, 0, 1].into()), listen.port()).to_string()
}

fn own_ip(listen: SocketAddr) -> Option<IpAddr> {
    let mut found = interfaces();
    // 0.0.0.0 takes no connections over IPv6.
    found.retain(|ip| listen.is_ipv6() || ip.is_ipv4());
    let routed = default_sources().into_iter().flatten().find(|ip| found.contains(ip));
    routed.or_else(|| found.first().copied())
}

/// Addresses of this machine, IPv4 and IPv6, from which packets to the rest of the world leave. Any destination serves
/// to find them, so documentation networks do.
fn default_sources() -> [Option<IpAddr>; 2] {
    [source_towards(([192, 0, 2, 1], 9).into()), source_towards(([0x2001, 0xdb8, 0, 0, 0, 0, 0, 1], 9).into())]
}

/// Address of this machine from which packets to `other` leave. Nothing is sent: connecting a UDP socket only chooses a
/// route.
pub fn source_towards(other: SocketAddr) -> Option<IpAddr> {
    let any: SocketAddr = if other.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0_u16; 8], 0).into() };
    let probe = UdpSocket::bind(any).ok()?;
    probe.connect(other).ok()?;
    Some(probe.local_addr().ok()?.ip())
}

/// Address under which the others reach a newcomer that reaches them from `local`.
///
/// It is `local`, unless the node listens on one address only. A link-local address is replaced by another one of this
/// machine; `None` if there is no other.
pub fn address_of_newcomer(listen: SocketAddr, local: IpAddr) -> Option<String> {
    if !listen.ip().is_unspecified() {
        return Some(listen.to_string());
    }
    let ip = if is_link_local(local) { own_ip(listen)? } else { local };
    Some(SocketAddr::new(ip, listen.port()).to_string())
}

/// Address of this node now, when the others know it as `before`.
///
/// It stays while this machine has it. Otherwise the address from which packets leave `towards` the others takes its
/// place, or that of the default route. Before the network is up there is no better one, and `before` stays.
pub fn address_now(listen: SocketAddr, before: &str, towards: &[SocketAddr]) -> String {
    if !listen.ip().is_unspecified() {
        return listen.to_string();
    }
    let Ok(known) = before.parse::<SocketAddr>() else { return own_address(listen) };
    let again = SocketAddr::new(known.ip(), listen.port()).to_string();
    let found = interfaces();
    if known.ip().is_loopback() || found.contains(&known.ip()) {
        return again;
    }
    let linked = towards.iter().find_map(|&other| source_towards(other).filter(|ip| found.contains(ip)));
    linked.or_else(|| own_ip(listen)).map_or(again, |ip| SocketAddr::new(ip, listen.port()).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restarted_node_keeps_its_address_while_the_machine_has_it() {
        let anywhere = SocketAddr::from(([0, 0, 0, 0], 7));
        assert_eq!(address_now(anywhere, "127.0.0.1:5", &[]), "127.0.0.1:7", "same address, new port");
        assert_eq!(address_now(([127, 0, 0, 1], 7).into(), "192.0.2.1:5", &[]), "127.0.0.1:7");
        // An address of a documentation network, which no machine has.
        let now = address_now(anywhere, "192.0.2.1:5", &[]);
        match own_ip(anywhere) {
            Some(ip) => assert_eq!(now, SocketAddr::new(ip, 7).to_string()),
            None => assert_eq!(now, "192.0.2.1:7", "without a network it waits for the one it had"),
        }
    }

    #[test]
    fn a_newcomer_is_reached_where_it_comes_from_unless_only_its_neighbours_could() {
        let anywhere = SocketAddr::from(([0, 0, 0, 0], 7));
        let towards = |local: &str| address_of_newcomer(anywhere, local.parse().unwrap());
        assert_eq!(towards("10.0.0.9").as_deref(), Some("10.0.0.9:7"));
        assert_ne!(towards("fe80::1").as_deref(), Some("[fe80::1]:7"));
        let one = SocketAddr::from(([10, 0, 0, 1], 7));
        assert_eq!(address_of_newcomer(one, "10.0.0.9".parse().unwrap()).as_deref(), Some("10.0.0.1:7"));
    }
}
