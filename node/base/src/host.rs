//! Validation and normalisation of host addresses and server names.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use wire::limits::ADDRESS_BYTES_MAX;

/// Whether `value` is `HOST:PORT` with a port that can be dialled, in at most [`ADDRESS_BYTES_MAX`] bytes.
///
/// The address is displayed to other users, so only letters, digits and a few punctuation marks are allowed, which
/// rules out terminal escape sequences. Clients accept no other addresses.
pub fn is_host_port(value: &str) -> bool {
    let fits = |c: char| c.is_alphanumeric() || matches!(c, '-' | '.' | '_' | ':' | '%' | '[' | ']');
    value.len() <= ADDRESS_BYTES_MAX
        && value.chars().all(fits)
        && value
            .rsplit_once(':')
            .is_some_and(|(host, port)| is_host(host) && port.parse::<u16>().is_ok_and(|port| port != 0))
}

/// Whether `host` is a name, an IPv4 address or an IPv6 address in brackets. Without brackets the end of an IPv6
/// address is ambiguous.
fn is_host(host: &str) -> bool {
    match host.strip_prefix('[') {
        Some(rest) => rest
            .strip_suffix(']')
            .is_some_and(|ip| ip.split('%').next().is_some_and(|ip| ip.parse::<Ipv6Addr>().is_ok())),
        None => !host.is_empty() && !host.contains([':', '%', ']']),
    }
}

/// The host of `HOST:PORT`, without brackets.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// The host of a base URL, without brackets. `None` unless `url` is `http://` or `https://`, an ASCII host, and
/// perhaps a port.
pub fn url_host(url: &str) -> Option<&str> {
    let authority = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")).filter(|it| it.is_ascii())?;
    if is_host_port(authority) {
        return Some(host_of(authority));
    }
    is_host_port(&format!("{authority}:443")).then(|| authority.trim_matches(['[', ']']))
}

/// Checks a host name (RFC 1123, section 2.1), and returns it in lower case and without a final dot.
///
/// # Errors
/// It is malformed, an IP address, or a single label: a CA that permits `org` could vouch for every site under it.
pub fn dns_name(text: &str) -> Result<String, &'static str> {
    let name = text.trim_end_matches('.').to_ascii_lowercase();
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.trim_matches('-') == label
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    let has_domain = name.rsplit_once('.').is_some_and(|(_, last)| !last.bytes().all(|byte| byte.is_ascii_digit()));
    let is_valid = name.len() <= 253 && has_domain && name.split('.').all(is_label);
    is_valid.then_some(name).ok_or("expected a DNS name like chat.example.org, without a scheme or a port")
}

/// Whether a host name or an IP address without brackets means this machine.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

/// Whether `name` can be the name of a server or a cluster: 1 to 64 ASCII letters, digits, dots, hyphens and
/// underscores, and not dots alone. Status lines of `key=value` show such names, so they have no spaces, and directories are
/// named after them.
pub fn valid_name(name: &str) -> bool {
    (1..=64).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
        && name.bytes().any(|byte| byte != b'.')
}

/// Whether an address is valid on one network link only, so that a machine on another link cannot use it.
pub fn is_link_local(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

/// The address in `address`, if it is an IP address with a port. A host name gives `None`.
pub fn literal(address: &str) -> Option<SocketAddr> {
    address.parse().ok().map(unmapped)
}

/// Converts an IPv4-mapped IPv6 address, as dual-stack sockets report them, to plain IPv4. Others are unchanged.
pub fn unmapped(address: SocketAddr) -> SocketAddr {
    match address {
        SocketAddr::V6(v6) => v6.ip().to_ipv4_mapped().map_or(address, |ip| (ip, v6.port()).into()),
        SocketAddr::V4(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unmaps_only_ipv4_mapped_addresses() {
        for (shown, meant) in [
            ("[::ffff:10.0.0.1]:3", "10.0.0.1:3"),
            ("10.0.0.1:3", "10.0.0.1:3"),
            ("[::1]:3", "[::1]:3"),
            ("[fe80::1%7]:3", "[fe80::1%7]:3"),
        ] {
            assert_eq!(unmapped(shown.parse().unwrap()), meant.parse().unwrap(), "{shown}");
        }
    }
}
