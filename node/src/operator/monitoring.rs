//! Monitoring over HTTP: `/livez`, `/readyz` and `/metrics`.
//!
//! The probes answer anybody, because orchestrators and load balancers send no token. Metrics and the reasons for a failed
//! probe need the bearer token. Without one they need a client on loopback, whose Host header is checked against DNS
//! rebinding.

use std::fmt::Write as _;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use http::header::{ALLOW, AUTHORIZATION, CONTENT_TYPE, HOST, WWW_AUTHENTICATE};
use http::uri::Authority;
use http::{HeaderValue, Method, Request, Response, StatusCode};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use node_base::task;
use sha2::{Digest as _, Sha256};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::config::resolved::Token;

/// Connections for monitoring. A further one evicts the oldest of its address, so that a flood fails no probe.
const MONITORING_CONNECTIONS_MAX: usize = 64;

/// Timeout for the request on a monitoring connection. Programs send it at once, and a silent connection must not
/// block others.
const MONITORING_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for a whole connection for monitoring. Each carries one request, and an answer takes milliseconds.
const MONITORING_TIMEOUT: Duration = Duration::from_secs(10);

/// Backoff after accepting a monitoring connection has failed.
const MONITORING_ACCEPT_BACKOFF: Duration = Duration::from_secs(1);

/// Content type of `/metrics`.
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

const PLAIN: &str = "text/plain; charset=utf-8";

/// A condition for a server to be ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// Name of the condition.
    pub name: &'static str,
    /// Reason why it does not hold, if so.
    pub failure: Option<String>,
    /// Whether the server counts as ready despite the failure, because a rolling upgrade must go on. Load balancers
    /// ask for `/readyz?strict`, which waives nothing.
    pub is_waived: bool,
}

impl Condition {
    /// A condition that is not waived.
    pub fn new(name: &'static str, failure: Option<String>) -> Self {
        Self { name, failure, is_waived: false }
    }
}

/// Facts that monitoring asks a node for.
pub trait Monitored: Send + Sync + 'static {
    /// Why the node has no metrics. Its text is the body of the error response.
    type Error: std::error::Error;

    /// All conditions for the node to be ready.
    fn readiness(&self) -> impl Future<Output = Vec<Condition>> + Send;
    /// Measurements in the text format of OpenMetrics.
    ///
    /// # Errors
    /// The node has not joined its cluster yet, or cannot read its own state.
    fn metrics(&self) -> impl Future<Output = Result<String, Self::Error>> + Send;
}

/// Opens the socket for monitoring.
///
/// # Errors
/// The address cannot be used.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

/// A node that is not a member yet. It is alive, however long it waits for the others.
#[derive(Debug)]
pub struct Joining;

/// The reason why a [`Joining`] node is not ready and has no metrics.
#[derive(Debug, thiserror::Error)]
#[error("this server has not joined its cluster yet")]
pub struct NotJoined;

impl Monitored for Joining {
    type Error = NotJoined;

    async fn readiness(&self) -> Vec<Condition> {
        vec![Condition::new("vote", Some(NotJoined.to_string()))]
    }

    async fn metrics(&self) -> Result<String, Self::Error> {
        Err(NotJoined)
    }
}

/// Serves monitoring until the future is dropped. Without a `listener` it only waits.
pub async fn serve(listener: Option<&TcpListener>, token: Option<&Token>, node: Arc<impl Monitored>) -> ! {
    let Some(listener) = listener else { std::future::pending().await };
    let mut open = Vec::<(IpAddr, JoinHandle<_>)>::new();
    let token = token.map(|token| token.sha256);
    loop {
        let Ok((socket, peer)) = listener.accept().await else {
            // Out of file descriptors; retrying at once would fail again.
            tokio::time::sleep(MONITORING_ACCEPT_BACKOFF).await;
            continue;
        };
        open.retain(|(_, task)| !task.is_finished());
        if open.len() >= MONITORING_CONNECTIONS_MAX {
            open.remove(open.iter().position(|(ip, _)| *ip == peer.ip()).unwrap_or(0)).1.abort();
        }
        open.push((
            peer.ip(),
            task::spawn(tokio::time::timeout(MONITORING_TIMEOUT, converse(socket, token, node.clone()))),
        ));
    }
}

async fn converse(socket: TcpStream, token: Option<[u8; 32]>, node: Arc<impl Monitored>) -> hyper::Result<()> {
    let is_local = socket.peer_addr().is_ok_and(|peer| peer.ip().to_canonical().is_loopback());
    let service = service_fn(move |request| {
        let node = node.clone();
        async move { Ok::<_, !>(answer(&request, token, is_local, &*node).await) }
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(MONITORING_REQUEST_TIMEOUT).keep_alive(false);
    builder.serve_connection(TokioIo::new(socket), service).await
}

async fn answer(
    request: &Request<Incoming>,
    token: Option<[u8; 32]>,
    is_local: bool,
    node: &impl Monitored,
) -> Response<Full<Bytes>> {
    let shown = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.split_once(' '));
    let shown = shown.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("Bearer")).map(|(_, token)| token);
    let is_authorized = token.map_or(is_local, |token| shown.is_some_and(|shown| Sha256::digest(shown) == token));
    if !is_authorized && !matches!(request.uri().path(), "/livez" | "/readyz") {
        let mut refusal = page(StatusCode::UNAUTHORIZED, PLAIN, "send the token of --admin-http-token-file\n".into());
        refusal.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        return refusal;
    }
    if is_authorized && token.is_none() && !names_this_machine(request.headers().get(HOST)) {
        return page(StatusCode::MISDIRECTED_REQUEST, PLAIN, "ask for 127.0.0.1 or localhost\n".into());
    }
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        let mut refusal = page(StatusCode::METHOD_NOT_ALLOWED, PLAIN, "only GET and HEAD are allowed\n".into());
        refusal.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        return refusal;
    }
    match request.uri().path() {
        "/livez" => page(StatusCode::OK, PLAIN, "ok\n".into()),
        "/readyz" => {
            let has_flag = |flag| request.uri().query().is_some_and(|query| query.split('&').any(|part| part == flag));
            let mut conditions = node.readiness().await;
            if has_flag("strict") {
                conditions.iter_mut().for_each(|condition| condition.is_waived = false);
            }
            let (ready, text) = readiness(&conditions, has_flag("verbose"));
            let text = if ready || is_authorized { text } else { "not ready\n".into() };
            page(if ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, PLAIN, text)
        }
        "/metrics" => match node.metrics().await {
            Ok(text) => page(StatusCode::OK, OPEN_METRICS, text),
            Err(error) => page(StatusCode::INTERNAL_SERVER_ERROR, PLAIN, format!("{error}\n")),
        },
        "/" => page(StatusCode::OK, PLAIN, "/livez\n/readyz?verbose\n/metrics\n".into()),
        _ => page(StatusCode::NOT_FOUND, PLAIN, "not found; see /livez, /readyz and /metrics\n".into()),
    }
}

/// Whether a request is addressed to this machine. A DNS rebinding attack sends the attacker's host name.
fn names_this_machine(host: Option<&HeaderValue>) -> bool {
    // HTTP/1.0 has no such header, and no browser speaks it.
    let Some(host) = host else { return true };
    let host = host.to_str().ok().and_then(|host| host.parse::<Authority>().ok());
    host.is_some_and(|host| {
        let name = host.host().trim_matches(['[', ']']);
        name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok()
    })
}

/// Whether all conditions hold, and the text of `/readyz`: one line for each condition if `is_verbose`, else only those
/// that fail.
fn readiness(conditions: &[Condition], is_verbose: bool) -> (bool, String) {
    let mut text = String::new();
    for Condition { name, failure, is_waived } in conditions {
        match failure {
            Some(why) if *is_waived => writeln!(text, "{name} waived: {why}"),
            Some(why) => writeln!(text, "{name} failed: {why}"),
            None if is_verbose => writeln!(text, "{name} ok"),
            None => Ok(()),
        }
        .expect("text grows");
    }
    let ready = conditions.iter().all(|condition| condition.failure.is_none() || condition.is_waived);
    if ready && !is_verbose {
        text.push_str("ok\n");
    }
    (ready, text)
}

fn page(status: StatusCode, kind: &'static str, text: String) -> Response<Full<Bytes>> {
    let mut page = Response::new(Full::new(text.into()));
    *page.status_mut() = status;
    page.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    page
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn incomplete_request_times_out_early() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        task::spawn(async move { serve(Some(&listener), None, Arc::new(Joining)).await });
        let mut socket = TcpStream::connect(address).await.unwrap();
        socket.write_all(b"GET /livez HTTP/1.1\r\n").await.unwrap();
        let mut answer = Vec::new();
        let ended = tokio::time::timeout(MONITORING_TIMEOUT / 2, socket.read_to_end(&mut answer)).await;
        assert!(ended.is_ok(), "it is still connected");
    }

    #[test]
    fn rejects_foreign_host_headers() {
        let named = |host: &'static str| names_this_machine(Some(&HeaderValue::from_static(host)));
        for host in ["localhost", "LocalHost:9555", "127.0.0.1:9555", "127.0.0.1", "[::1]:9555"] {
            assert!(named(host), "{host}");
        }
        for host in ["samira.example.org:9555", "localhost.example.org", "", "a b"] {
            assert!(!named(host), "{host}");
        }
        assert!(names_this_machine(None));
    }

    #[test]
    fn readiness_lists_failed_conditions() {
        let condition = |name, failure: Option<&str>| Condition::new(name, failure.map(str::to_owned));
        let fine = [condition("leader", None), condition("disk", None)];
        assert_eq!(readiness(&fine, false), (true, "ok\n".into()));
        assert_eq!(readiness(&fine, true), (true, "leader ok\ndisk ok\n".into()));
        let full = [condition("leader", None), condition("disk", Some("it is full"))];
        assert_eq!(readiness(&full, false), (false, "disk failed: it is full\n".into()));
        assert_eq!(readiness(&full, true), (false, "leader ok\ndisk failed: it is full\n".into()));
        let upgraded = [Condition { is_waived: true, ..condition("leader", Some("there is none")) }];
        assert_eq!(readiness(&upgraded, false), (true, "leader waived: there is none\nok\n".into()));
    }
}
