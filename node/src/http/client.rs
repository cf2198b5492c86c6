//! The client of a request: the peer of its connection, or the client that a trusted reverse proxy names.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use http::{HeaderMap, StatusCode};
use ipnet::IpNet;

use crate::connection::bridge::Security;
use crate::connection::slot_pool::HeldSlots;

/// Headers that show that a request has passed a proxy. Only the first two are interpreted.
const PROXY_HEADERS: [&str; 5] = ["x-forwarded-for", "x-forwarded-proto", "x-forwarded-host", "x-real-ip", "forwarded"];

/// Status and text for a request that is not served.
pub(super) type Rejection = (StatusCode, &'static str);

/// Properties of the connection that carries a request.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) peer: SocketAddr,
    pub(super) secure: Security,
    /// Whether the connection limit is reached, so that every request is rejected.
    pub(super) refused: bool,
    pub(super) slots: Arc<HeldSlots>,
}

/// The client to which limits and the plaintext policy apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Client {
    /// Its address. The port is 0 behind a proxy.
    pub(super) address: SocketAddr,
    pub(super) secure: Security,
}

impl Client {
    /// Returns the client of a request with these `headers` that this peer has sent.
    ///
    /// # Errors
    /// 403 if a peer that is not among the `proxies` forwards a request: all its users would share one address, and
    /// count as local if it runs on this machine. 400 if a proxy omits the address or the scheme.
    pub(super) fn behind(self, headers: &HeaderMap, proxies: &[IpNet]) -> Result<Client, Rejection> {
        if !PROXY_HEADERS.iter().any(|&name| headers.contains_key(name)) {
            return Ok(self);
        }
        let is_proxy = |address: IpAddr| proxies.iter().any(|proxy| proxy.contains(&address));
        if !is_proxy(self.address.ip()) {
            let text = "This request came through a proxy. Start the server with --web-proxy and the proxy's address.";
            return Err((StatusCode::FORBIDDEN, text));
        }
        // Each proxy appends the address of its peer. Entries before those of trusted proxies can be forged.
        let mut address = None;
        for entry in last_first(headers, "x-forwarded-for") {
            address = parse_address(entry);
            if !address.is_some_and(is_proxy) {
                break;
            }
        }
        let secure = match last_first(headers, "x-forwarded-proto").next() {
            Some("https" | "wss") => Some(Security::Tls),
            Some("http" | "ws") => Some(Security::Plain),
            _ => None,
        };
        let client = address.zip(secure).map(|(address, secure)| Client { address: (address, 0).into(), secure });
        client.ok_or((StatusCode::BAD_REQUEST, "The proxy must set X-Forwarded-For and X-Forwarded-Proto."))
    }

    /// Whether the client is behind a proxy.
    pub(super) fn is_forwarded(self) -> bool {
        self.address.port() == 0
    }

    /// Whether the client is on this machine.
    pub(super) fn is_local(self) -> bool {
        self.secure == Security::Loopback || self.address.ip().is_loopback()
    }
}

/// Entries of a comma-separated header, from the last to the first. An entry that is not UTF-8 is empty.
fn last_first<'a>(headers: &'a HeaderMap, name: &'static str) -> impl Iterator<Item = &'a str> {
    let entries = headers.get_all(name).into_iter().rev().flat_map(|line| line.as_bytes().rsplit(|&byte| byte == b','));
    entries.map(|entry| str::from_utf8(entry).unwrap_or_default().trim())
}

/// The host that a request is addressed to, without its port.
pub(super) fn host(headers: &HeaderMap) -> &str {
    headers.get(http::header::HOST).and_then(|host| host.to_str().ok()).map_or("", node_base::host::host_of)
}

/// Parses an IP address. Some proxies add the port.
fn parse_address(text: &str) -> Option<IpAddr> {
    let address = text.parse().or_else(|_| text.parse().map(|address: SocketAddr| address.ip()));
    address.ok().map(|address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_entries_of_trusted_proxies_count() {
        let proxies = ["10.0.0.0/30".parse().unwrap()];
        let check = |lines: &[&str], expected: Result<&str, u16>| {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-proto", "https".parse().unwrap());
            for line in lines {
                headers.append("x-forwarded-for", line.parse().unwrap());
            }
            let peer = Client { address: "10.0.0.1:4000".parse().unwrap(), secure: Security::Plain };
            let found = peer.behind(&headers, &proxies).map(|client| client.address.ip().to_string());
            assert_eq!(found.as_deref().map_err(|(status, _)| status.as_u16()), expected, "{lines:?}");
        };
        check(&["192.0.2.7"], Ok("192.0.2.7"));
        check(&["127.0.0.1, 192.0.2.7"], Ok("192.0.2.7"));
        check(&["127.0.0.1", "forged, 192.0.2.7, 10.0.0.2"], Ok("192.0.2.7"));
        check(&["10.0.0.2"], Ok("10.0.0.2"));
        check(&["::ffff:192.0.2.7"], Ok("192.0.2.7"));
        check(&["[2001:db8::1]:4711"], Ok("2001:db8::1"));
        check(&["192.0.2.7, unknown"], Err(400));
        check(&[], Err(400));
    }
}
