//! The client side of the QUIC endpoint, shared by all peers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use node_base::env::Clock;
use node_base::host::{unmapped, valid_name};
use node_base::program::NODE;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{Connection, ConnectionError, VarInt};
use tokio::sync::watch;
use wire::replication::rpc::Hello;

use super::address_book::Arrivals;
use super::connection::{
    CLOSED, NOT_A_MEMBER_YET, certificate_of, client_config, close, explain_connect_error, is_alpn_mismatch, is_closed,
};
use super::dial;
use super::handshakes::Handshakes;
use super::incarnations::{HelloRejection, Incarnations, KeyCheck, PeerRegistry, Registration};
use crate::trust::{self, certificate};

/// Dials other nodes and checks their identity.
#[derive(Debug)]
pub(super) struct Dialler {
    pub(super) clock: Clock,
    pub(super) endpoint: quinn::Endpoint,
    pub(super) client: quinn::ClientConfig,
    pub(super) fork_client: quinn::ClientConfig,
    pub(super) node: u64,
    pub(super) cluster_id: String,
    pub(super) removed: watch::Sender<Option<String>>,
    /// Id and address of the recovered or restored node that has last refused this one.
    pub(super) superseded: watch::Sender<Option<(u64, SocketAddr)>>,
    pub(super) registry: Arc<dyn PeerRegistry>,
    pub(super) incarnations: Arc<Incarnations>,
    pub(super) arrivals: Arc<Arrivals>,
    pub(super) handshakes: Arc<Handshakes>,
    /// Notified whenever a link begins or ends, in either direction.
    pub(super) changed: Arc<watch::Sender<()>>,
}

impl Dialler {
    pub(super) async fn connect_joiner(&self, address: &str, config: QuicClientConfig) -> io::Result<Connection> {
        let client = client_config(config);
        let endpoint = self.endpoint.clone();
        let attempt = move |remote| {
            let connecting = endpoint.connect_with(client.clone(), remote, certificate::JOINING_NODE_NAME);
            async move {
                connecting.map_err(explain_connect_error)?.await.map_err(|error| {
                    // A member accepts no probes, and another joining node has another key. Either way the wrong server
                    // answers.
                    let another = is_alpn_mismatch(&error)
                        || matches!(&error, ConnectionError::TransportError(error) if error.reason.contains(trust::WRONG_SERVER));
                    if another { io::Error::other(trust::WRONG_SERVER) } else { io::Error::other(error) }
                })
            }
        };
        let (connection, at) = dial::first(&[address.to_owned()], attempt).await?;
        // The joining node is about to dial back, and this node is waiting for that. Its address has just answered, so
        // it can skip address validation (QUIC Retry).
        self.handshakes.answered(unmapped(at).ip());
        Ok(connection)
    }

    /// Connects to the member `id`. The caller authenticates it with [`Dialler::check_key`].
    pub(super) async fn connect_peer(&self, id: u64, remote: SocketAddr) -> io::Result<Connection> {
        self.connect(&certificate::node_name(id, &self.cluster_id), remote).await
    }

    /// Connects to any member. [`Dialler::member_at`] returns its id.
    pub(super) async fn connect_any(&self, remote: SocketAddr) -> io::Result<Connection> {
        self.connect(&certificate::cluster_name(&self.cluster_id), remote).await
    }

    async fn connect(&self, name: &str, remote: SocketAddr) -> io::Result<Connection> {
        let connecting =
            self.endpoint.connect_with(self.client.clone(), remote, name).map_err(explain_connect_error)?;
        connecting.await.map_err(|error| match error {
            _ if is_alpn_mismatch(&error) => io::Error::other(NOT_A_MEMBER_YET),
            _ if is_closed(&error) => io::Error::other(CLOSED),
            _ => io::Error::other(error),
        })
    }

    /// Node id in the peer's certificate. It is authenticated only by [`Dialler::check_key`].
    pub(super) fn member_at(&self, connection: &Connection) -> Option<u64> {
        certificate::node_in(&certificate_of(connection)?, &self.cluster_id)
    }

    /// Checks whether the other end of a connection is `node`, by the certificate whose key it has proven.
    pub(super) fn check_key(&self, node: u64, connection: &Connection) -> KeyCheck {
        let certificate = certificate_of(connection).filter(|it| certificate::is_node(it, node, &self.cluster_id));
        certificate.map_or(KeyCheck::Impostor, |certificate| self.registry.check_key(node, &certificate))
    }

    /// Whether the other end has proven the key of this node. It is then this process, a copy, or a restored server.
    pub(super) fn has_own_key(&self, connection: &Connection) -> bool {
        self.check_key(self.node, connection) == KeyCheck::Known
    }

    /// Evaluates the reason for which a server with this node's own key has closed a connection. A server that was
    /// restored later than this one has taken its place.
    pub(super) fn ended_by_own_key(&self, at: SocketAddr, reason: &ConnectionError) {
        let ConnectionError::ApplicationClosed(closed) = reason else { return };
        let restored_ms = closed.reason[..].try_into().ok().map(u64::from_be_bytes);
        if closed.error_code == VarInt::from_u32(close::RESTORED) && restored_ms > self.registry.restored_ms() {
            self.superseded.send_replace(Some((self.node, unmapped(at))));
        }
    }

    /// Checks the peer's hello against its acknowledged index, and records its incarnation.
    pub(super) async fn register(&self, hello: &Hello, connection: &Connection) -> io::Result<Registration> {
        let registration = self.incarnations.register(&*self.registry, hello, connection).await;
        registration.map_err(|rejection| {
            rejection.close(connection);
            io::Error::other(match rejection {
                HelloRejection::RolledBack => {
                    format!("this server or that one lacks entries that it has acknowledged: `{NODE} status` says what to do")
                }
                HelloRejection::Clone(first) => {
                    format!("another process with the same identity still answers at {first}: stop the copy")
                }
            })
        })
    }

    /// Evaluates the reason for which a connection to the member `id` has ended.
    ///
    /// The member may have closed it because this node was removed, or because another process of this node answers it.
    pub(super) fn ended(&self, id: u64, at: SocketAddr, reason: &ConnectionError) {
        let ConnectionError::ApplicationClosed(closed) = reason else { return };
        if closed.error_code == VarInt::from_u32(close::CLONE) {
            let first = std::str::from_utf8(&closed.reason).ok().and_then(|address| address.parse().ok());
            if let Some(first) = first {
                self.registry.is_clone(id, first);
            }
        } else if closed.error_code == VarInt::from_u32(close::REMOVED) {
            let by = std::str::from_utf8(&closed.reason).ok().filter(|by| valid_name(by)).unwrap_or("another server");
            self.removed.send_replace(Some(by.to_owned()));
        } else if closed.error_code == VarInt::from_u32(close::SUPERSEDED) {
            self.superseded.send_replace(Some((id, unmapped(at))));
        }
    }
}
