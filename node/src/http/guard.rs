//! The checks that every request passes before it is routed, and the security headers of every response.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::any;
use http::header::{
    CACHE_CONTROL, CONNECTION, CONTENT_SECURITY_POLICY, HOST, ORIGIN, REFERRER_POLICY, RETRY_AFTER,
    X_CONTENT_TYPE_OPTIONS,
};
use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Request, StatusCode};
use hyper::body::Incoming;
use ipnet::IpNet;
use node_base::host::is_loopback;
use tokio::sync::watch;
use tower::Service as _;

use super::client::{Client, Connection, Rejection, host};
use crate::config::args::Plaintext;
use crate::connection::bridge::Security;
use crate::web_identity::Site;

/// Builds the Content Security Policy, which protects the device token from injected scripts. `connect-src` names
/// schemes and not hosts, because a cached page must reach nodes that joined later.
macro_rules! policy {
    ($schemes:literal, $media:literal) => {
        concat!(
            "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; ",
            "img-src 'self' blob:; manifest-src 'self'; connect-src 'self' ",
            $schemes,
            "; media-src blob: ",
            $media,
            "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
        )
    };
}

const POLICY_TLS: &str = policy!("wss: https:", "https:");
const POLICY_PLAINTEXT: &str = policy!("wss: https: ws: http:", "https: http:");

#[derive(Debug)]
pub(super) struct Guard {
    /// All routes.
    everything: Router,
    /// Routes for plaintext clients that `--plaintext` does not admit.
    trust_only: Router,
    site: watch::Receiver<Arc<Site>>,
    plaintext: Plaintext,
    proxies: Vec<IpNet>,
}

impl Guard {
    /// Guards `pages`, and the routes of the `trust` page, which are exempt from the `plaintext` policy.
    pub(super) fn new(
        pages: Router,
        trust: Router,
        site: watch::Receiver<Arc<Site>>,
        plaintext: Plaintext,
        proxies: Vec<IpNet>,
    ) -> Guard {
        let everything = pages.merge(trust.clone());
        let trust_only = trust.fallback_service(any(require_https).with_state(site.clone()));
        Guard { everything, trust_only, site, plaintext, proxies }
    }

    /// Answers a request. Its handler finds the [`Client`] and the connection's slots in the extensions.
    pub(super) async fn answer(&self, mut request: Request<Incoming>, connection: &Connection) -> Result<Response, !> {
        // Otherwise a connection is served for as long as it has pipelined requests.
        tokio::task::yield_now().await;
        if connection.refused {
            let text = "This server has too many connections. Try again, or open another server.";
            let busy = (StatusCode::SERVICE_UNAVAILABLE, [(RETRY_AFTER, "5"), (CONNECTION, "close")], text);
            return Ok(with_security_headers(busy.into_response(), connection.secure));
        }
        let client = match self.check(request.headers(), connection) {
            Ok(client) => client,
            Err(rejection) => return Ok(with_security_headers(rejection.into_response(), connection.secure)),
        };
        request.extensions_mut().insert(client);
        request.extensions_mut().insert(connection.slots.clone());
        let mut routes = match (client.secure, self.plaintext) {
            (Security::Tls, _) | (_, Plaintext::Any) | (Security::Loopback, Plaintext::Loopback) => &self.everything,
            (_, Plaintext::Off) | (Security::Plain, Plaintext::Loopback) => &self.trust_only,
        }
        .clone();
        Ok(with_security_headers(routes.call(request).await?, client.secure))
    }

    fn check(&self, headers: &HeaderMap, connection: &Connection) -> Result<Client, Rejection> {
        let client = Client { address: connection.peer, secure: connection.secure }.behind(headers, &self.proxies)?;
        check_names(headers, &self.site.borrow().hosts, client.is_local())?;
        Ok(client)
    }
}

/// Redirects to HTTPS if browsers trust the certificate, and else from the start page to the trust page. It rejects other
/// requests, so that a program does not go on sending its secrets in plain text.
async fn require_https(State(site): State<watch::Receiver<Arc<Site>>>, request: Parts) -> Response {
    let site = site.borrow();
    let path = request.uri.path_and_query().map_or("/", |path| path.as_str());
    // Without HTTPS the trust page would redirect back here.
    let may_redirect = request.method.is_safe() && site.url.starts_with("https:") && path.starts_with('/');
    if may_redirect && site.public_for(host(&request.headers)).is_some() {
        Redirect::temporary(&format!("{}{path}", site.url)).into_response()
    } else if may_redirect && request.uri.path() == "/" {
        Redirect::temporary("/trust").into_response()
    } else {
        (StatusCode::FORBIDDEN, "This server requires HTTPS; see its option --plaintext.").into_response()
    }
}

/// Checks `Host` against DNS rebinding, and `Origin` against other sites' scripts. `hosts` are the cluster's own.
fn check_names(headers: &HeaderMap, hosts: &[String], is_local: bool) -> Result<(), Rejection> {
    let mut values = headers.get_all(HOST).iter();
    let host = values.next().filter(|_| values.next().is_none()).and_then(|host| parse_authority(host.as_bytes()));
    let host = host.ok_or((StatusCode::BAD_REQUEST, "The request needs one valid Host header."))?;
    // An IP address cannot be rebound, and may be that of a second interface or of a port forwarding.
    let name = name_of(&host);
    if !hosts.contains(&name) && !is_loopback(&name) && name.parse::<IpAddr>().is_err() {
        let text = "This server does not have that name. Use its IP address, or ask its operator to set --web-name.";
        return Err((StatusCode::MISDIRECTED_REQUEST, text));
    }
    let is_own = |origin: &HeaderValue| {
        let origin = origin.as_bytes();
        let authority = origin.strip_prefix(b"https://").or_else(|| origin.strip_prefix(b"http://"));
        authority.and_then(parse_authority).is_some_and(|origin| {
            let name = name_of(&origin);
            origin == host || if is_loopback(&name) { is_local } else { hosts.contains(&name) }
        })
    };
    if !headers.get_all(ORIGIN).iter().all(is_own) {
        return Err((StatusCode::FORBIDDEN, "Only pages of this cluster may use this server."));
    }
    Ok(())
}

/// Parses `HOST` or `HOST:PORT`.
fn parse_authority(bytes: &[u8]) -> Option<Authority> {
    Authority::try_from(bytes).ok().filter(|_| !bytes.contains(&b'@'))
}

/// The host of an authority in the form of [`Site::hosts`].
fn name_of(authority: &Authority) -> String {
    authority.host().trim_matches(['[', ']']).to_ascii_lowercase()
}

/// Adds the headers of every response. HSTS is left out, because it would forbid accepting a certificate warning.
fn with_security_headers(mut response: Response, secure: Security) -> Response {
    let policy = if secure == Security::Tls { POLICY_TLS } else { POLICY_PLAINTEXT };
    let headers = response.headers_mut();
    headers.entry(CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(policy));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.insert("cross-origin-resource-policy", HeaderValue::from_static("same-origin"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Status for a request to a cluster with two names.
    fn status(host: &[&str], origin: Option<&str>, is_local: bool) -> u16 {
        let mut headers = HeaderMap::new();
        headers.extend(host.iter().map(|host| (HOST, host.parse().unwrap())));
        headers.extend(origin.map(|origin| (ORIGIN, origin.parse().unwrap())));
        let hosts = ["chat.example", "fd00::2"].map(String::from);
        check_names(&headers, &hosts, is_local).map_or_else(|(status, _)| status.as_u16(), |()| 200)
    }

    #[test]
    fn host_must_be_own_or_impossible_to_rebind() {
        for host in ["chat.example", "Chat.Example:5555", "localhost:80", "192.0.2.9", "[fd00::9]:5555"] {
            assert_eq!(status(&[host], None, false), 200, "{host}");
        }
        for host in ["evil.example", "chat.example.evil.example", "localhost.evil.example"] {
            assert_eq!(status(&[host], None, true), 421, "{host}");
        }
        for host in [&[][..], &[""], &["a b"], &["evil.example@chat.example"], &["chat.example", "chat.example"]] {
            assert_eq!(status(host, None, true), 400, "{host:?}");
        }
    }

    #[test]
    fn origin_must_be_of_the_cluster() {
        let check = |origin, expected: [u16; 2]| {
            let found = [false, true].map(|is_local| status(&["192.0.2.9:5555"], Some(origin), is_local));
            assert_eq!(found, expected, "{origin}");
        };
        check("https://chat.example:5555", [200, 200]);
        check("https://[fd00::2]:5556", [200, 200]);
        check("https://192.0.2.9:5555", [200, 200]);
        check("http://127.0.0.1:5556", [403, 200]);
        check("http://localhost:5556", [403, 200]);
        for foreign in ["https://192.0.2.10:5555", "https://evil.example", "https://chat.example/", "null", "file://"] {
            check(foreign, [403, 403]);
        }
    }
}
