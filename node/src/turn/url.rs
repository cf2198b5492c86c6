//! The URLs of a TURN relay (RFC 7065).

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use node_base::host::{dns_name, is_dns_label};
use serde::{Deserialize, Serialize};

/// Longest URL of a relay, in bytes. With [`URLS_MAX`](super::URLS_MAX), it keeps the reply to `relay` under 1 KiB.
const URL_BYTES_MAX: usize = 128;

/// The only ports below 1024 on which Chromium contacts a relay.
const PERMITTED_SYSTEM_PORTS: [u16; 3] = [53, 80, 443];

/// How a client connects to the relay. The relay always forwards media over UDP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Transport {
    Udp,
    Tcp,
    Tls,
}

/// A `turn:` or `turns:` URL, in lower case. It is serialized as its text.
///
/// The syntax is stricter than RFC 7065, because a browser that rejects one URL creates no peer connection at all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct TurnUrl {
    text: String,
    /// A name or an IP address, without brackets.
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) transport: Transport,
}

/// Why a text is not a [`TurnUrl`]. clap prints the message after the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// The text exceeds the bound on its length.
    #[error("it is longer than {URL_BYTES_MAX} bytes: use a shorter name")]
    TooLong,
    /// The scheme is neither `turn` nor `turns`, or slashes follow it.
    #[error("expected turn: or turns: without slashes, like turn:relay.example.org:3478")]
    Scheme,
    /// The host is missing or malformed, or comes with a user name or a path.
    #[error("expected a host name or an IP address, like turn:192.168.1.9 or turn:[2001:db8::9]")]
    Host,
    /// The port is malformed, or is one that browsers block.
    #[error("browsers use only the ports 53, 80, 443 and 1024 to 65535 for a relay")]
    Port,
    /// The query is not a transport that browsers support with this scheme.
    #[error("a turn: URL may end with ?transport=udp or ?transport=tcp, and a turns: URL with ?transport=tcp")]
    Transport,
}

impl TurnUrl {
    /// The URL as browsers get it.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl FromStr for TurnUrl {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<TurnUrl, UrlError> {
        if text.len() > URL_BYTES_MAX {
            return Err(UrlError::TooLong);
        }
        let text = text.to_ascii_lowercase();
        let (scheme, rest) = text.split_once(':').filter(|(_, rest)| !rest.starts_with('/')).ok_or(UrlError::Scheme)?;
        let (authority, query) = rest.split_at(rest.find('?').unwrap_or(rest.len()));

        let (transport, default_port) = match (scheme, query) {
            ("turn", "" | "?transport=udp") => (Transport::Udp, 3478),
            ("turn", "?transport=tcp") => (Transport::Tcp, 3478),
            ("turns", "" | "?transport=tcp") => (Transport::Tls, 5349),
            ("turn" | "turns", _) => return Err(UrlError::Transport),
            _ => return Err(UrlError::Scheme),
        };
        let (host, port) = match authority.rsplit_once(':') {
            Some((host, port)) if !port.ends_with(']') => (parse_host(host)?, parse_port(port)?),
            _ => (parse_host(authority)?, default_port),
        };
        Ok(TurnUrl { text, host, port, transport })
    }
}

fn parse_host(text: &str) -> Result<String, UrlError> {
    if let Some(address) = text.strip_circumfix('[', ']') {
        return address.parse::<Ipv6Addr>().map(|_| address.to_owned()).map_err(|_| UrlError::Host);
    }
    // Browsers take a number for an IPv4 address.
    let is_single_label = is_dns_label(text) && !text.starts_with(|first: char| first.is_ascii_digit());
    if text.parse::<Ipv4Addr>().is_ok() || is_single_label {
        return Ok(text.to_owned());
    }
    dns_name(text).map_err(|_| UrlError::Host)
}

fn parse_port(text: &str) -> Result<u16, UrlError> {
    match text.parse() {
        // `parse` accepts a plus sign, and browsers do not.
        Ok(port) if !text.starts_with('+') && (port >= 1024 || PERMITTED_SYSTEM_PORTS.contains(&port)) => Ok(port),
        _ => Err(UrlError::Port),
    }
}

impl TryFrom<String> for TurnUrl {
    type Error = UrlError;

    fn try_from(text: String) -> Result<TurnUrl, UrlError> {
        text.parse()
    }
}

impl From<TurnUrl> for String {
    fn from(url: TurnUrl) -> String {
        url.text
    }
}

impl fmt::Display for TurnUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_gives_host_port_and_transport() {
        for (text, host, port, transport) in [
            ("turn:relay.example.org", "relay.example.org", 3478, Transport::Udp),
            ("TURN:Relay:1024?transport=UDP", "relay", 1024, Transport::Udp),
            ("turn:192.168.1.9:80?transport=tcp", "192.168.1.9", 80, Transport::Tcp),
            ("turn:[2001:db8::9]", "2001:db8::9", 3478, Transport::Udp),
            ("turns:relay.example.org", "relay.example.org", 5349, Transport::Tls),
            ("turns:[::1]:443?transport=tcp", "::1", 443, Transport::Tls),
        ] {
            let expected = TurnUrl { text: text.to_ascii_lowercase(), host: host.into(), port, transport };
            assert_eq!(text.parse(), Ok(expected));
        }
    }

    #[test]
    fn rejects_what_a_browser_would_not_use() {
        let check = |error, texts: &[&str]| {
            for text in texts {
                assert_eq!(text.parse::<TurnUrl>(), Err(error), "{text}");
            }
        };
        check(UrlError::Scheme, &["", "relay", "relay:3478", "stun:relay", "turn://relay", "https://relay"]);
        check(UrlError::Host, &["turn:", "turn:ann@relay", "turn:relay/", "turn:::1", "turn:[relay]", "turn:[::1"]);
        check(UrlError::Host, &["turn:1.2.3", "turn:2130706433", "turn:a b", "turn:\u{1b}c", "turn:zürich"]);
        check(UrlError::Port, &["turn:relay:", "turn:relay:0", "turn:relay:1023", "turn:relay:65536", "turn:a:+3478"]);
        check(UrlError::Transport, &["turn:relay?", "turn:relay?transport=sctp", "turns:relay?transport=udp"]);
    }

    #[test]
    fn length_is_bounded() {
        let of_length = |bytes: usize| format!("turn:{0}.{0}.{1}", "a".repeat(50), "b".repeat(bytes - 107));
        assert_eq!(of_length(URL_BYTES_MAX).parse::<TurnUrl>().unwrap().as_str().len(), URL_BYTES_MAX);
        assert_eq!(of_length(URL_BYTES_MAX + 1).parse::<TurnUrl>(), Err(UrlError::TooLong));
    }
}
