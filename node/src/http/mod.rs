//! The HTTP/1.1 server for browsers: the page, `/node.json`, the trust page, WebSockets, files and webhooks (ADR 50).
//!
//! It serves the connections that the poll thread hands over, on the same thread as gRPC.
//!
//! Reading order:
//!
//! * this file: connections, their TLS handshake and their bounds.
//! * `client`: the address and protection of a request's client, also behind a reverse proxy.
//! * `guard`: the checks that every request passes, and the headers of every response.
//! * `assets`, `node_json`, `trust`: the pages.
//! * `files`: uploads and downloads of attachments, also for native clients.
//! * `backup`: the download of a backup.
//! * `webhooks`: messages from other programs.
//! * `websocket`: hands a WebSocket back to the poll thread, which serves it like any other client.

mod assets;
mod backup;
mod client;
mod files;
mod guard;
mod node_json;
mod trust;
mod webhooks;
mod websocket;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use ipnet::IpNet;
use node_base::env::Clock;
use node_base::limits::{HANDSHAKE_TIMEOUT, HANDSHAKES_PER_PASS, HTTP_CONNECTIONS_MAX, REFUSED_WAITING_MAX};
use node_base::task;
use node_consensus::files::Files;
use node_consensus::raft::election::leader::Leadership;
use node_consensus::raft::io::read::Reads;
use node_consensus::trust::chains::{Chains, TlsError};
use node_consensus::trust::setup;
use node_storage::query_pool::Queries;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use socket2::SockRef;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_rustls::TlsAcceptor;

pub use self::backup::Downloads;
use self::client::Connection;
use self::guard::Guard;
use crate::config::args::Plaintext;
use crate::connection::TLS_TIMEOUT_FACTOR;
use crate::connection::bridge::{HandedOver, Replies, Security};
use crate::connection::replayed::{Replayed, Stream};
use crate::service::NodeNames;
use crate::service::webhooks::Webhooks;
use crate::web_identity::Site;

/// Bytes of a request line with its headers. A browser sends less than a kilobyte. More gets status 431.
const REQUEST_HEAD_BYTES_MAX: usize = 8 << 10;

/// Bytes that may wait for one socket, in TLS and again in the kernel. The rest of a response stays in the memory that all clients share.
const SEND_BYTES_MAX: usize = 16 << 10;

/// Dependencies and settings of the server, for [`serve`].
#[derive(Debug)]
pub struct Parts {
    /// Connections that the poll thread hands over.
    pub handed_over: mpsc::Receiver<HandedOver>,
    /// Queue to the poll thread, which serves the WebSockets.
    pub transport: Replies,
    /// The settings from [`tls`].
    pub tls: Arc<rustls::ServerConfig>,
    /// Names, URLs and certificate of the cluster for browsers.
    pub site: watch::Receiver<Arc<Site>>,
    /// Current leader of the cluster.
    pub leadership: Leadership,
    /// Names of this node and its cluster.
    pub node_names: NodeNames,
    /// Clients that may use more than the trust page without TLS.
    pub plaintext: Plaintext,
    /// Directory of the page (`--web-files`). `None` serves the files that are embedded in the binary.
    pub files: Option<PathBuf>,
    /// Networks of trusted reverse proxies (`--web-proxy`).
    pub proxies: Vec<IpNet>,
    /// The bytes of attachments.
    pub attachments: Arc<Files>,
    /// Readers of the state, which authorize transfers.
    pub queries: Queries,
    /// Read barrier, for transfers with another node's ticket.
    pub reads: Reads,
    /// Clock for the intervals of transfers.
    pub clock: Clock,
    /// Posts the messages of incoming webhooks.
    pub webhooks: Webhooks,
    /// Serves backups to administrators; `None` unless the operator allows that.
    pub downloads: Option<Arc<Downloads>>,
}

/// Serves connections until the poll thread has ended. Then closes them, and returns when all are closed.
pub async fn serve(parts: Parts) {
    let Parts {
        mut handed_over,
        transport,
        tls,
        site,
        leadership,
        node_names,
        plaintext,
        files,
        proxies,
        attachments,
        queries,
        reads,
        clock,
        webhooks,
        downloads,
    } = parts;
    // Every task holds a receiver, so the channel closes when the last task ends.
    let stop = watch::Sender::new(());
    let pages = Router::new()
        .merge(assets::routes(files))
        .merge(backup::routes(downloads))
        .merge(files::routes(attachments, queries, reads, clock))
        .merge(node_json::routes(site.clone(), leadership, node_names))
        .merge(webhooks::routes(webhooks))
        .merge(websocket::routes(transport));
    let server = Arc::new(Server {
        tls: tls.into(),
        guard: Guard::new(pages, trust::routes(site.clone()), site, plaintext, proxies),
    });
    // An evicted connection loses its slot at once, but keeps its memory and this permit until its task has run.
    let permits = Arc::new(Semaphore::new(HTTP_CONNECTIONS_MAX + REFUSED_WAITING_MAX));
    let mut accepted = 0;
    while let Some(HandedOver { socket, peer, read, secure, refused, slots }) = handed_over.recv().await {
        // The semaphore is never closed.
        let Ok(permit) = permits.clone().acquire_owned().await else { break };
        let Ok(socket) = TcpStream::from_std(socket) else { continue };
        // Without this the kernel would queue a whole file for a client that does not read.
        let _ = cfg_select! {
            target_os = "linux" => SockRef::from(&socket).set_tcp_notsent_lowat(SEND_BYTES_MAX as u32),
            _ => SockRef::from(&socket).set_send_buffer_size(SEND_BYTES_MAX),
        };
        let connection = Connection { peer, secure, refused: refused.is_some(), slots: Arc::new(slots) };
        let server = server.clone();
        let mut stopped = stop.subscribe();
        task::spawn(async move {
            tokio::select! {
                biased;
                () = connection.slots.displaced() => {}
                _ = stopped.changed() => {}
                result = server.serve_connection(Replayed::new(socket, read), &connection) => log_end(peer, result),
            }
            drop(permit);
        });
        // After a failover thousands of handshakes wait. Connected clients would take the delay for a failure, and add theirs.
        accepted += 1;
        if accepted % HANDSHAKES_PER_PASS == 0 {
            tokio::task::yield_now().await;
        }
    }
    stop.send_replace(());
    stop.closed().await;
}

struct Server {
    tls: TlsAcceptor,
    guard: Guard,
}

impl Server {
    /// Answers requests until the connection ends or becomes a WebSocket.
    ///
    /// A client that stops reading is closed by the kernel, see [`node_base::limits::CLIENT_DEAD_AFTER`].
    async fn serve_connection(&self, socket: Replayed, connection: &Connection) -> io::Result<()> {
        let stream: Box<dyn Stream> = if connection.secure == Security::Tls {
            let handshake = self.tls.accept_with(socket, |tls| tls.set_buffer_limit(Some(SEND_BYTES_MAX)));
            Box::new(tokio::time::timeout(TLS_TIMEOUT_FACTOR * HANDSHAKE_TIMEOUT, handshake).await??)
        } else {
            Box::new(socket)
        };
        let served = http1::Builder::new()
            .timer(TokioTimer::new())
            // The timeout runs between requests too, and so limits keep-alive.
            .header_read_timeout(HANDSHAKE_TIMEOUT)
            .max_buf_size(REQUEST_HEAD_BYTES_MAX)
            .half_close(true)
            // Otherwise hyper may copy each body into a buffer of the connection.
            .writev(true)
            .serve_connection(TokioIo::new(stream), service_fn(|request| self.guard.answer(request, connection)))
            .with_upgrades();
        served.await.map_err(io::Error::other)
    }
}

fn log_end(peer: SocketAddr, result: io::Result<()>) {
    if let Err(error) = result {
        tracing::debug!(%peer, %error, "HTTP connection closed");
    }
}

/// Creates the TLS settings for [`Parts::tls`].
///
/// # Errors
/// The cryptography of this build is incomplete.
pub fn tls(site: watch::Receiver<Arc<Site>>, cluster: Arc<Chains>) -> Result<Arc<rustls::ServerConfig>, TlsError> {
    setup::web_server(Arc::new(Certificates { site, cluster }))
}

/// Presents the current web certificate. Without one the handshake fails: a browser never sees the cluster CA.
#[derive(Debug)]
struct Certificates {
    site: watch::Receiver<Arc<Site>>,
    /// For native clients that transfer a file, and for boards that post to a webhook. They ask for a name that no browser can resolve.
    cluster: Arc<dyn ResolvesServerCert>,
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if hello.server_name().is_some_and(|name| name.ends_with(".samira")) {
            return self.cluster.resolve(hello);
        }
        self.site.borrow().certificate_for(hello.server_name().unwrap_or_default()).cloned()
    }
}
