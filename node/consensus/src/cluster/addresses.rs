//! This node's advertised address, and a cache of the other members' last working addresses.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, UdpSocket};

use node_base::host::is_link_local;

use super::identity::{DataDir, IdentityError};

/// File with the last working IP address of each member that is listed by host name.
pub const REACHED: &str = "reached.json";

impl DataDir {
    /// Last working IP addresses by node id. They are only hints, so a missing or damaged file counts as empty.
    pub fn reached(&self) -> BTreeMap<u64, SocketAddr> {
        self.read_json(REACHED).ok().flatten().unwrap_or_default()
    }

    /// Replaces the last working IP addresses.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save_reached(&self, reached: &BTreeMap<u64, SocketAddr>) -> Result<(), IdentityError> {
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

/// Default advertised address (`HOST:PORT`), used without `--advertise`.
///
/// It is the listening address or, for a wildcard listener, the source address of the default route. The first
/// interface address is the last resort, because it may belong to a container bridge.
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

/// Source addresses of the default routes, IPv4 and IPv6. Any destination works, so documentation networks are used.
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

/// Address that a joining node advertises when its connection to the cluster comes from `local`.
///
/// It is `local`, unless the node listens on a single address. A link-local address is replaced by another address of
/// this machine; `None` if there is none.
pub fn joiner_address(listen: SocketAddr, local: IpAddr) -> Option<String> {
    if !listen.ip().is_unspecified() {
        return Some(listen.to_string());
    }
    let ip = if is_link_local(local) { own_ip(listen)? } else { local };
    Some(SocketAddr::new(ip, listen.port()).to_string())
}

/// Current address of this node, which the others know as `before`.
///
/// `before` is kept while this machine still has it. Otherwise it is replaced by the source address `towards` the
/// others, or that of the default route. It is also kept while the network is not up yet.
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
    fn joining_node_advertises_its_source_address_unless_link_local() {
        let anywhere = SocketAddr::from(([0, 0, 0, 0], 7));
        let towards = |local: &str| joiner_address(anywhere, local.parse().unwrap());
        assert_eq!(towards("10.0.0.9").as_deref(), Some("10.0.0.9:7"));
        assert_ne!(towards("fe80::1").as_deref(), Some("[fe80::1]:7"));
        let one = SocketAddr::from(([10, 0, 0, 1], 7));
        assert_eq!(joiner_address(one, "10.0.0.9".parse().unwrap()).as_deref(), Some("10.0.0.1:7"));
    }
}
