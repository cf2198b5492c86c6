//! Client links: the addresses of a cluster, and the pin by which a client recognises it.
//!
//! A server prints `samira://HOST:PORT#PIN`. `HOST:PORT`, `HOST` and lists with commas are accepted too. An IPv6
//! address needs brackets when a port follows. An invitation or reset link ends in `#PIN/CODE`, or in `#/CODE`.
//!
//! `https://HOST:PORT/#PIN/CODE` is the same link for a browser, and every client accepts it. A browser sends no
//! fragment to the server, so the code reaches no proxy's log. If the host is a shared name or a proxy, the query
//! `?nodes=HOST:PORT,HOST:PORT` lists the addresses for the other clients. Where browsers need the cluster's root
//! certificate, the link begins with `http://HOST:PORT/trust`, the page that installs it.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use data_encoding::{BASE32_NOPAD, BASE32_NOPAD_NOCASE};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::limits::{ADDRESSES_MAX, HOST_BYTES_MAX};
use crate::secret::{Secret, SecretError};

/// TCP port of an address that names none.
pub const PORT_DEFAULT: u16 = 5555;

const SCHEME: &str = "samira";

/// Path of the page from which a browser installs the cluster's root certificate.
pub const TRUST_PATH: &str = "/trust";

pub(crate) const NODES_QUERY: &str = "?nodes=";

/// Characters that are ignored after the pin or the code.
const PUNCTUATION: &[char] = &['.', ',', ';', ':', '!', '?', ')', ']', '>', '"', '\'', '”', '’', '»', '…'];

/// First 16 bytes of the SHA-256 of the public key (SubjectPublicKeyInfo, DER) of the cluster's CA. Nodes derive the
/// same pin, which is written as 26 letters and digits of base32.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin(pub [u8; 16]);

impl Pin {
    /// Computes the pin of a public key, given as SubjectPublicKeyInfo in DER.
    #[must_use]
    pub fn of_key(spki: &[u8]) -> Self {
        let mut pin = [0; 16];
        pin.copy_from_slice(&Sha256::digest(spki)[..16]);
        Self(pin)
    }
}

impl fmt::Display for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&BASE32_NOPAD.encode(&self.0).to_lowercase())
    }
}

impl FromStr for Pin {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Self, LinkError> {
        let bytes = BASE32_NOPAD_NOCASE.decode(text.as_bytes()).map_err(|_| LinkError::Pin)?;
        bytes.try_into().map(Self).map_err(|_| LinkError::Pin)
    }
}

/// Host and port of one server.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Address {
    /// Name or IP address, without brackets; parsing accepts at most [`HOST_BYTES_MAX`] bytes.
    pub host: String,
    /// TCP port; parsing refuses 0.
    pub port: u16,
}

impl Address {
    /// Whether the address is certainly on this machine, as a loopback IP address or `localhost`. No name is looked up.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        match self.host.parse::<IpAddr>() {
            Ok(ip) => ip.to_canonical().is_loopback(),
            Err(_) => self.host.eq_ignore_ascii_case("localhost"),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl FromStr for Address {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Self, LinkError> {
        Self::parse(text, PORT_DEFAULT)
    }
}

impl Address {
    fn parse(text: &str, default_port: u16) -> Result<Self, LinkError> {
        let refuse = || LinkError::Address(text.chars().take(HOST_BYTES_MAX).collect());
        let (host, port) = if let Some(inner) = text.strip_prefix('[') {
            let (host, rest) = inner.split_once(']').ok_or_else(refuse)?;
            if !is_ipv6(host) {
                return Err(refuse());
            }
            match rest {
                "" => (host, None),
                _ => (host, Some(rest.strip_prefix(':').ok_or_else(refuse)?)),
            }
        } else if is_ipv6(text) {
            (text, None)
        } else {
            text.split_once(':').map_or((text, None), |(host, port)| (host, Some(port)))
        };
        let port = match port {
            None => default_port,
            Some(digits) => match digits.parse() {
                // `parse` also accepts a plus sign.
                Ok(port @ 1..) if !digits.starts_with('+') => port,
                _ => return Err(LinkError::Port(digits.chars().take(8).collect())),
            },
        };
        let fits = |c: char| c.is_alphanumeric() || matches!(c, '-' | '.' | '_' | ':' | '%');
        if host.is_empty() || host.len() > HOST_BYTES_MAX || !host.chars().all(fits) {
            return Err(refuse());
        }
        Ok(Self { host: host.to_owned(), port })
    }
}

/// Whether `host` is an IPv6 address, possibly with an interface (`fe80::1%eth0`).
fn is_ipv6(host: &str) -> bool {
    let address = host.split_once('%').map_or(host, |(address, _)| address);
    address.parse::<std::net::Ipv6Addr>().is_ok()
}

/// Addresses of a cluster and, where it is known, the pin of its CA.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// Addresses to try, none of them twice. Parsing ensures at least one and at most [`ADDRESSES_MAX`].
    pub addresses: Vec<Address>,
    /// Pin that the CA of the servers must have; `None` if the link names none.
    pub pin: Option<Pin>,
    /// Code of an invitation or reset link. `Display` prints it, and `Debug` does not.
    pub code: Option<Secret>,
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let addresses = list(&self.addresses);
        let pin = self.pin.map(|pin| pin.to_string()).unwrap_or_default();
        match &self.code {
            Some(code) => write!(f, "{SCHEME}://{addresses}#{pin}/{}", code.as_str()),
            None if pin.is_empty() => f.write_str(&addresses),
            None => write!(f, "{SCHEME}://{addresses}#{pin}"),
        }
    }
}

fn list(addresses: &[Address]) -> String {
    addresses.iter().map(Address::to_string).collect::<Vec<_>>().join(",")
}

impl FromStr for Link {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Self, LinkError> {
        let text = text.trim();
        let (origin, rest) = match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case(SCHEME) => (None, rest),
            Some((_, rest)) => (Some(text.parse::<Origin>()?), rest),
            None => (None, text),
        };
        // A link that is copied from a sentence often brings punctuation along.
        let parts = rest.split_once('#').map(|(hosts, fragment)| (hosts, fragment.trim_end_matches(PUNCTUATION)));
        let (hosts, pin, code) = match parts {
            Some((hosts, fragment)) => match fragment.split_once('/') {
                Some(("", code)) => (hosts, None, Some(code.parse()?)),
                Some((pin, code)) => (hosts, Some(pin.parse()?), Some(code.parse()?)),
                None => (hosts, Some(fragment.parse()?), None),
            },
            None => (rest, None, None),
        };
        let hosts = match (origin, hosts.split_once(NODES_QUERY)) {
            (None, _) => hosts,
            // Without a code the link could announce a new pin, and its host would hide who gets the token.
            (Some(_), Some((_, nodes))) if code.is_some() => nodes,
            (Some(origin), _) => return Ok(Self { addresses: vec![origin.address], pin, code }),
        };
        let mut addresses: Vec<Address> = Vec::new();
        for host in hosts.trim_end_matches('/').split(',').map(str::trim).filter(|host| !host.is_empty()) {
            let address = host.parse()?;
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        match addresses.len() {
            0 => Err(LinkError::Empty),
            1..=ADDRESSES_MAX => Ok(Self { addresses, pin, code }),
            _ => Err(LinkError::TooMany),
        }
    }
}

/// Origin at which a cluster serves its page, written as `https://HOST:PORT` without the scheme's default port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// False for `http`.
    pub is_https: bool,
    /// Host and port.
    pub address: Address,
}

impl Origin {
    fn scheme_and_port(is_https: bool) -> (&'static str, u16) {
        if is_https { ("https", 443) } else { ("http", 80) }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scheme, port) = Self::scheme_and_port(self.is_https);
        let address = self.address.to_string();
        write!(f, "{scheme}://{}", address.strip_suffix(&format!(":{port}")).unwrap_or(&address))
    }
}

impl FromStr for Origin {
    type Err = LinkError;

    /// Ignores a path, a query and a fragment.
    fn from_str(text: &str) -> Result<Self, LinkError> {
        let (scheme, rest) = text.split_once("://").ok_or(LinkError::Empty)?;
        let is_https = scheme.eq_ignore_ascii_case("https");
        let (expected, port) = Self::scheme_and_port(is_https);
        if !scheme.eq_ignore_ascii_case(expected) {
            return Err(LinkError::Scheme(scheme.chars().take(16).collect()));
        }
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        Ok(Self { is_https, address: Address::parse(authority, port)? })
    }
}

/// Invitation or reset link in the form that a browser opens. It also parses as a [`Link`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebLink {
    /// Where the page is served; `None` if no node has answered yet.
    pub origin: Option<Origin>,
    /// Whether a browser needs the cluster's root certificate for `origin`.
    pub needs_root: bool,
    /// Addresses for the other clients, if that of `origin` is none of a node.
    pub nodes: Vec<Address>,
    /// Pin for the other clients. A browser ignores it.
    pub pin: Option<Pin>,
    /// Code of the invitation or the reset. `Display` prints it, and `Debug` does not.
    pub code: Secret,
}

/// URL of the trust page for `origin`. It has to open on any device, so it uses no TLS, and the first of the `nodes` in
/// place of an mDNS name.
pub(crate) fn trust_page(origin: &Origin, nodes: &[Address]) -> String {
    let node = nodes.first().filter(|_| origin.address.host.ends_with(".local"));
    format!("http://{}{TRUST_PATH}", node.unwrap_or(&origin.address))
}

impl WebLink {
    /// URL of the first page.
    fn page(&self) -> String {
        match &self.origin {
            Some(origin) if self.needs_root => trust_page(origin, &self.nodes),
            Some(origin) => format!("{origin}/"),
            None => "/".to_owned(),
        }
    }

    /// Warning for whoever passes the link on, if it has a loopback address.
    #[must_use]
    pub fn loopback_warning(&self) -> Option<&'static str> {
        self.origin.as_ref().is_none_or(|origin| origin.address.is_loopback()).then(|| i18n::text!("This link works only on this computer, because it has a loopback address. Ask whoever runs the server to \
             set --listen and --advertise to an address that others can reach, then create a new link.").tr())
    }
}

impl fmt::Display for WebLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let page = self.page();
        let pin = self.pin.map(|pin| pin.to_string()).unwrap_or_default();
        let query = if self.nodes.is_empty() { "" } else { NODES_QUERY };
        write!(f, "{page}{query}{}#{pin}/{}", list(&self.nodes), self.code.as_str())
    }
}

/// Why a text is no client link.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    /// The text names no address.
    #[error("the link has no address: paste the client link that the server printed (samira://HOST:PORT#PIN)")]
    Empty,
    /// The scheme is not `samira://`, `https://` or `http://`.
    #[error("unsupported scheme {0}://: a client link begins with samira:// or https://")]
    Scheme(String),
    /// The host is malformed or too long.
    #[error("invalid address `{0}`: expected HOST:PORT, HOST or [IPV6]:PORT")]
    Address(String),
    /// The port is no number from 1 to 65535.
    #[error("invalid port `{0}`: expected a number from 1 to 65535")]
    Port(String),
    /// The pin is not 26 letters and digits of base32.
    #[error("invalid pin after #: expected 26 letters and digits (a-z, 2-7); copy the whole link")]
    Pin,
    /// The code is not 26 letters and digits of base32.
    #[error("invalid code after /: {why}; copy the whole link", why = SecretError)]
    Code,
    /// The text names more than [`ADDRESSES_MAX`] addresses.
    #[error("too many addresses: one is enough, the others are discovered (at most {ADDRESSES_MAX})")]
    TooMany,
}

impl From<SecretError> for LinkError {
    fn from(_: SecretError) -> Self {
        Self::Code
    }
}

/// Path and query of the link to a conversation, or to a message in it.
#[must_use]
pub fn path_of((conversation, number): (u64, Option<u64>)) -> String {
    number.map_or_else(|| format!("/?c={conversation}"), |number| format!("/?c={conversation}&m={number}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PIN: &str = "abcdefghijklmnopqrstuvwxya";
    const CODE: &str = "234567abcdefghijklmnopqrsa";

    #[test]
    fn valid_links_round_trip() {
        let check = |text: &str, expected: &str| {
            let link: Link = text.parse().unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(link.to_string(), expected, "{text}");
            assert_eq!(expected.parse(), Ok(link), "what is printed is read back");
        };
        check("samira://10.0.0.1:5556#abcdefghijklmnopqrstuvwxya", &format!("samira://10.0.0.1:5556#{PIN}"));
        check("SAMIRA://Ship.lan#ABCDEFGHIJKLMNOPQRSTUVWXYA", &format!("samira://Ship.lan:5555#{PIN}"));
        check("samira://a,b:6/", "a:5555,b:6");
        check("  host:1 ", "host:1");
        check("host", "host:5555");
        check("a:1, b:2,a:1,", "a:1,b:2");
        check("::1", "[::1]:5555");
        check("[::1]", "[::1]:5555");
        check("[fe80::1%eth0]:7,127.0.0.1:8", "[fe80::1%eth0]:7,127.0.0.1:8");
        check(&format!("a,b#{PIN}"), &format!("samira://a:5555,b:5555#{PIN}"));
        check(&format!("a:1#{PIN}/{}", CODE.to_uppercase()), &format!("samira://a:1#{PIN}/{CODE}"));
        check(&format!("a:1#{PIN}/{CODE})."), &format!("samira://a:1#{PIN}/{CODE}"));
        check(&format!("a:1#/{CODE}"), &format!("samira://a:1#/{CODE}"));
        check(&format!("https://a:1/#{PIN}/{CODE}."), &format!("samira://a:1#{PIN}/{CODE}"));
        check(&format!("HTTP://[::1]/trust?x#/{CODE}"), &format!("samira://[::1]:80#/{CODE}"));
        check("https://a", "a:443");
    }

    #[test]
    fn debug_output_hides_the_code() {
        let link: Link = format!("a#/{CODE}").parse().unwrap();
        assert!(!format!("{link:?}").contains(CODE));
    }

    #[test]
    fn invalid_links_give_specific_errors() {
        let check = |text: &str, expected: LinkError| assert_eq!(text.parse::<Link>(), Err(expected), "{text}");
        check("", LinkError::Empty);
        check("samira://", LinkError::Empty);
        check(",", LinkError::Empty);
        check("ftp://a:1", LinkError::Scheme("ftp".into()));
        check("https://a,b/", LinkError::Address("a,b".into()));
        check("a:0", LinkError::Port("0".into()));
        check("a:65536", LinkError::Port("65536".into()));
        check("a:+5", LinkError::Port("+5".into()));
        check("a:b:c", LinkError::Port("b:c".into()));
        check("a:", LinkError::Port(String::new()));
        check("[a]:5", LinkError::Address("[a]:5".into()));
        check("[::1", LinkError::Address("[::1".into()));
        check("[::1]5", LinkError::Address("[::1]5".into()));
        check(":5", LinkError::Address(":5".into()));
        check("a b", LinkError::Address("a b".into()));
        check("a#short", LinkError::Pin);
        check("a#", LinkError::Pin);
        check(&format!("a#short/{CODE}"), LinkError::Pin);
        check(&format!("a#{PIN}/short"), LinkError::Code);
        let many: Vec<_> = (0..=ADDRESSES_MAX).map(|host| format!("h{host}")).collect();
        check(&many.join(","), LinkError::TooMany);
        check(&"x".repeat(HOST_BYTES_MAX + 1), LinkError::Address("x".repeat(HOST_BYTES_MAX)));
    }

    #[test]
    fn detects_loopback_without_dns() {
        let check = |text: &str, expected| {
            assert_eq!(text.parse::<Address>().map(|address| address.is_loopback()), Ok(expected), "{text}");
        };
        check("localhost", true);
        check("127.3.2.1:9", true);
        check("::1", true);
        check("::ffff:127.0.0.1", true);
        check("10.0.0.1", false);
        check("localhost.example", false);
    }
}
