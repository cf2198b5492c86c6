//! Tracks peer connections by incarnation, and detects clones.
//!
//! A second process with the same node identity is either a restart or a clone started from a copied data directory.
//! The earlier incarnation is probed before the later one is accepted.

use std::collections::HashMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_base::host::unmapped;
use quinn::{Connection, VarInt};
use rustls::pki_types::CertificateDer;
use tokio::task::JoinSet;
use wire::replication::rpc::{CrossSignatures, Hello, Incarnation};

/// Time for the previous incarnation of a server to show that it is still running when another process connects with
/// the same identity. On slow links it is three round trips, if that is longer.
const CLONE_PROBE_TIMEOUT: Duration = Duration::from_millis(300);

/// Polling interval while waiting for the previous incarnation to answer.
const CLONE_PROBE_INTERVAL: Duration = Duration::from_millis(5);

/// Result of checking a node's hello against its recorded incarnation and acknowledged index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HelloCheck {
    /// The incarnation is already recorded.
    Known,
    /// The incarnation is new, and its log contains everything that the node has acknowledged.
    New,
    /// One of the two nodes lacks entries that it has acknowledged. It learns so from the other's hello, and no request
    /// is answered.
    RolledBack,
}

/// Result of comparing a node's proven key with the key that is known for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyCheck {
    /// The key is that of the node. A member whose key is not known yet is accepted by its certificate.
    Known,
    /// The node is known by another key, or its certificate is not from the cluster's CA.
    Impostor,
    /// No such node is known here.
    Unknown,
}

/// Persistent record of the other members' keys, incarnations and acknowledged indexes.
pub trait PeerRegistry: Debug + Send + Sync + 'static {
    /// Checks `node` by the certificate whose key it has proven.
    fn check_key(&self, node: u64, certificate: &CertificateDer<'_>) -> KeyCheck;

    /// Other members' cross-signatures of this node's key, for a member that does not know it.
    fn cross_signatures(&self) -> CrossSignatures;

    /// Time at which this node was restored from a backup, in milliseconds since 1970; `None` if it never was.
    fn restored_ms(&self) -> Option<u64>;

    /// The first frame to the member `to`.
    fn hello(&self, to: u64) -> Hello;

    /// Checks the hello of an authenticated member against the record.
    fn check_hello(&self, hello: &Hello, address: SocketAddr) -> HelloCheck;

    /// Durably records the incarnation of a member. Returns false on failure.
    fn note<'a>(&'a self, hello: &'a Hello) -> Pin<Box<dyn Future<Output = bool> + Send + 'a>>;

    /// Reports a second process of a member whose first process still answers.
    fn cloned(&self, hello: &Hello, first: SocketAddr, second: SocketAddr);

    /// Reports that, according to the member `reporter`, another process of this node still answers at `first`.
    fn is_clone(&self, reporter: u64, first: SocketAddr);
}

/// Reasons why a connection cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HelloRejection {
    /// One of the two nodes lacks entries ([`HelloCheck::RolledBack`]), or the process could not be recorded.
    RolledBack,
    /// Another process of the same node still answers, at this address.
    Clone(SocketAddr),
}

/// Connections of each member, with the incarnation at the other end.
#[derive(Debug, Default)]
pub(super) struct Incarnations {
    /// Serializes registrations, so that two incarnations of one node cannot race.
    registering: tokio::sync::Mutex<()>,
    links: Mutex<HashMap<u64, Vec<(Incarnation, Connection)>>>,
}

/// Guard that removes a connection from [`Incarnations`] when it is dropped. The entry holds a handle to the
/// connection, and would otherwise keep it open forever.
#[derive(Debug)]
pub(super) struct Registration {
    incarnations: Arc<Incarnations>,
    node: u64,
    connection: usize,
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut links = self.incarnations.lock();
        if let Some(of_member) = links.get_mut(&self.node) {
            of_member.retain(|(_, connection)| connection.stable_id() != self.connection);
            if of_member.is_empty() {
                links.remove(&self.node);
            }
        }
    }
}

impl Incarnations {
    /// Records a member's connection and incarnation, or returns why it is rejected.
    pub(super) async fn register(
        self: &Arc<Self>,
        registry: &dyn PeerRegistry,
        hello: &Hello,
        connection: &Connection,
    ) -> Result<Registration, HelloRejection> {
        let _registering = self.registering.lock().await;
        let address = unmapped(connection.remote_address());
        let check = registry.check_hello(hello, address);
        if check != HelloCheck::Known {
            // An earlier incarnation at the same address must have exited, because two processes cannot share a port.
            // It is not probed, because its delayed packets could be mistaken for an answer.
            let (ended, elsewhere): (Vec<_>, Vec<_>) = self
                .of_other_incarnations(hello)
                .into_iter()
                .partition(|earlier| unmapped(earlier.remote_address()) == address);
            let mut answers = JoinSet::new();
            for earlier in elsewhere {
                answers.spawn(async move { answers_now(&earlier).await.then(|| unmapped(earlier.remote_address())) });
            }
            while let Some(answered) = answers.join_next().await {
                if let Ok(Some(first)) = answered {
                    registry.cloned(hello, first, address);
                    return Err(HelloRejection::Clone(first));
                }
            }
            if check == HelloCheck::RolledBack || !registry.note(hello).await {
                return Err(HelloRejection::RolledBack);
            }
            ended.iter().for_each(close_as_dead);
        }
        self.lock().entry(hello.node).or_default().push((hello.incarnation, connection.clone()));
        Ok(Registration { incarnations: self.clone(), node: hello.node, connection: connection.stable_id() })
    }

    fn of_other_incarnations(&self, hello: &Hello) -> Vec<Connection> {
        let links = self.lock();
        let of_member = links.get(&hello.node).map(Vec::as_slice).unwrap_or_default();
        of_member
            .iter()
            .filter(|(incarnation, _)| *incarnation != hello.incarnation)
            .map(|(_, connection)| connection.clone())
            .collect()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<u64, Vec<(Incarnation, Connection)>>> {
        self.links.lock().expect("nobody panics while holding this lock")
    }
}

/// Closes the connection to a process that has ended, without waiting for the idle timeout.
pub(super) fn close_as_dead(connection: &Connection) {
    connection.close(VarInt::from_u32(0), b"this process is gone");
}

/// Datagram that is sent to elicit an acknowledgement. It must be long enough to trigger a stateless reset, which has
/// to be shorter than the packet that it answers.
const PROBE: [u8; 64] = [0; 64];

/// Probes whether the process at the other end of the connection is still running.
///
/// If that process has exited and a new one uses its port, the new one answers at once with a stateless reset.
pub(super) async fn answers_now(connection: &Connection) -> bool {
    let before = connection.stats().udp_rx.datagrams;
    // Any datagram is acknowledged, and no message begins with zeros.
    if connection.send_datagram((&PROBE[..]).into()).is_err() {
        return false;
    }
    let answer = async {
        while connection.close_reason().is_none() {
            let answered = connection.stats().udp_rx.datagrams > before;
            // Packets that a dead process had sent may still arrive. The reset follows them.
            tokio::time::sleep(CLONE_PROBE_INTERVAL).await;
            if answered {
                return connection.close_reason().is_none();
            }
        }
        false
    };
    let timeout = CLONE_PROBE_TIMEOUT.max(3 * connection.rtt()) + CLONE_PROBE_INTERVAL;
    tokio::time::timeout(timeout, answer).await.unwrap_or(false)
}
