//! Validation and normalisation of host addresses and server names.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use wire::limits::ADDRESS_BYTES_MAX;

/// Whether `value` is `HOST:PORT` with a port that can be dialled, in at most [`ADDRESS_BYTES_MAX`] bytes.
///
/// The address is displayed to other users, so only letters, digits and a few punctuation marks are allowed, which
/// rules out terminal escape sequences. Clients accept no other addresses.
pub fn is_host_port(value: &str) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || matches!(c, '-' | '.' | '_' | ':' | '%' | '[' | ']');
    if value.len() > ADDRESS_BYTES_MAX || !value.chars().all(is_allowed) {
        return false;
    }
    let Some((host, port)) = value.rsplit_once(':') else { return false };
    is_host(host) && port.parse::<u16>().is_ok_and(|port| port != 0)
}

/// Whether `host` is a name, an IPv4 address or an IPv6 address in brackets. Without brackets the end of an IPv6
/// address is ambiguous.
fn is_host(host: &str) -> bool {
    let Some(bracketed) = host.strip_prefix('[') else {
        return !host.is_empty() && !host.contains([':', '%', ']']);
    };
    let Some(scoped_ip) = bracketed.strip_suffix(']') else { return false };
    let ip = scoped_ip.split_once('%').map_or(scoped_ip, |(ip, _zone)| ip);
    ip.parse::<Ipv6Addr>().is_ok()
}

/// Returns the host part of `HOST:PORT`, without the brackets of an IPv6 address.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// Returns the host of a base URL, without the brackets of an IPv6 address. Returns `None` unless `url` consists of
/// `http://` or `https://`, an ASCII host, and an optional port.
pub fn url_host(url: &str) -> Option<&str> {
    let authority = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?;
    if !authority.is_ascii() {
        return None;
    }
    if is_host_port(authority) {
        return Some(host_of(authority));
    }
    // The URL has no port, so any valid port is appended in order to check the host.
    is_host_port(&format!("{authority}:443")).then(|| authority.trim_matches(['[', ']']))
}

/// Error of [`dns_name`]: the text is not a fully qualified host name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a DNS name like chat.example.org, without a scheme or a port")]
pub struct InvalidDnsName;

/// Validates a host name (RFC 1123, section 2.1), and returns it in lower case and without a trailing dot.
///
/// # Errors
/// [`InvalidDnsName`] if the text is malformed, is an IP address, or has only one label. A single label is refused
/// because a CA that is name-constrained to `org` could issue certificates for every site under that domain.
pub fn dns_name(text: &str) -> Result<String, InvalidDnsName> {
    let name = text.trim_end_matches('.').to_ascii_lowercase();
    let (_, top_level) = name.rsplit_once('.').ok_or(InvalidDnsName)?;
    let looks_like_ip = top_level.bytes().all(|byte| byte.is_ascii_digit());
    if name.len() > 253 || looks_like_ip || !name.split('.').all(is_dns_label) {
        return Err(InvalidDnsName);
    }
    Ok(name)
}

/// Whether `label` consists of 1 to 63 ASCII letters, digits and hyphens, with no hyphen at either end.
pub fn is_dns_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && !label.starts_with('-')
        && !label.ends_with('-')
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

/// Whether `host` is `localhost` or a loopback IP address. An IPv6 address must be given without brackets.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

/// Whether `name` is a valid name for a server or a cluster: 1 to 64 ASCII letters, digits, dots, hyphens and
/// underscores, but not only dots.
///
/// Spaces are excluded because names appear in `key=value` status lines. Names such as `..` are excluded because names
/// are also used for directories.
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

/// Parses `address` as an IP address with a port. Returns `None` if its host is a name.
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
