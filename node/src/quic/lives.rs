//! Connections of the other members by process, and the check whether an earlier process still answers.
//!
//! A server is one process. A second one under the same identity is either its successor, or a clone: somebody copied a
//! data directory and started both. The earlier process is asked before the later one is accepted.

use std::collections::HashMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use quinn::{Connection, VarInt};
use rustls::pki_types::CertificateDer;
use tokio::task::JoinSet;
use wire::replication::rpc::{Endorsements, Hello, Life};

use crate::host::unmapped;
use crate::limits::{PROBE_PATIENCE, PROBE_PAUSE};

/// Result of comparing a node's hello with the promises that are remembered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The process is the one that is already recorded.
    Known,
    /// The process is new, and its log contains everything that the node has promised.
    New,
    /// One of the two nodes lacks entries that it has promised to have. It learns so from the other's hello, and no
    /// request is answered.
    Fallen,
}

/// Result of comparing a node's proven key with the key that is known for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recognition {
    /// The key is that of the node. A member whose key is not known yet is accepted by its certificate.
    Known,
    /// The node is known by another key, or its certificate is not from the cluster's authority.
    Impostor,
    /// No such node is known here.
    Stranger,
}

/// Memory of the other members' keys and promises, which outlives processes on both sides.
pub trait Acquaintance: Debug + Send + Sync + 'static {
    /// Judges `node` by the certificate whose key it has proven.
    fn recognise(&self, node: u64, certificate: &CertificateDer<'_>) -> Recognition;

    /// Other members' endorsements of this node's key, for a member that does not know it.
    fn endorsements(&self) -> Endorsements;

    /// Time at which this node was restored from a backup, in milliseconds since 1970; `None` if it never was.
    fn restored_ms(&self) -> Option<u64>;

    /// The first frame to the member `to`.
    fn hello(&self, to: u64) -> Hello;

    /// Compares the hello of a member that has proven its key with the promises that are remembered.
    fn judge(&self, hello: &Hello, address: SocketAddr) -> Standing;

    /// Records the process of a member, on disk when this returns. False if that is not possible.
    fn note<'a>(&'a self, hello: &'a Hello) -> Pin<Box<dyn Future<Output = bool> + Send + 'a>>;

    /// Reports a second process of a member whose first process still answers.
    fn cloned(&self, hello: &Hello, first: SocketAddr, second: SocketAddr);

    /// Reports that, according to the member `reporter`, another process of this node still answers at `first`.
    fn is_clone(&self, reporter: u64, first: SocketAddr);
}

/// Reasons why a connection cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unwelcome {
    /// One of the two nodes lacks entries ([`Standing::Fallen`]), or the process could not be recorded.
    Fallen,
    /// Another process of the same node still answers, at this address.
    Clone(SocketAddr),
}

/// Connections of each member, with the process at the other end.
#[derive(Debug, Default)]
pub(super) struct Lives {
    /// Held during an introduction, so that one of two processes of the same node comes first.
    turn: tokio::sync::Mutex<()>,
    links: Mutex<HashMap<u64, Vec<(Life, Connection)>>>,
}

/// Keeps a connection in [`Lives`] until it is dropped. The entry has to go with it, or the connection would never be
/// closed.
#[derive(Debug)]
pub(super) struct Introduced {
    lives: Arc<Lives>,
    node: u64,
    connection: usize,
}

impl Drop for Introduced {
    fn drop(&mut self) {
        let mut links = self.lives.lock();
        if let Some(of_member) = links.get_mut(&self.node) {
            of_member.retain(|(_, connection)| connection.stable_id() != self.connection);
            if of_member.is_empty() {
                links.remove(&self.node);
            }
        }
    }
}

impl Lives {
    /// Records a member's connection and its process, or returns why it cannot be used.
    pub(super) async fn introduce(
        self: &Arc<Self>,
        book: &dyn Acquaintance,
        hello: &Hello,
        connection: &Connection,
    ) -> Result<Introduced, Unwelcome> {
        let _turn = self.turn.lock().await;
        let address = unmapped(connection.remote_address());
        let standing = book.judge(hello, address);
        if standing != Standing::Known {
            // Two processes cannot have one port. Late packets of the earlier one would pass for its answer.
            let (ended, elsewhere): (Vec<_>, Vec<_>) = self
                .of_other_lives(hello)
                .into_iter()
                .partition(|earlier| unmapped(earlier.remote_address()) == address);
            let mut answers = JoinSet::new();
            for earlier in elsewhere {
                answers.spawn(async move { answers_now(&earlier).await.then(|| unmapped(earlier.remote_address())) });
            }
            while let Some(answered) = answers.join_next().await {
                if let Ok(Some(first)) = answered {
                    book.cloned(hello, first, address);
                    return Err(Unwelcome::Clone(first));
                }
            }
            if standing == Standing::Fallen || !book.note(hello).await {
                return Err(Unwelcome::Fallen);
            }
            ended.iter().for_each(close_as_dead);
        }
        self.lock().entry(hello.node).or_default().push((hello.life, connection.clone()));
        Ok(Introduced { lives: self.clone(), node: hello.node, connection: connection.stable_id() })
    }

    fn of_other_lives(&self, hello: &Hello) -> Vec<Connection> {
        let links = self.lock();
        let of_member = links.get(&hello.node).map(Vec::as_slice).unwrap_or_default();
        of_member.iter().filter(|(life, _)| *life != hello.life).map(|(_, connection)| connection.clone()).collect()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<u64, Vec<(Life, Connection)>>> {
        self.links.lock().expect("nobody panics while holding this lock")
    }
}

/// Closes the connection to a process that has ended, without waiting for the idle timeout.
pub(super) fn close_as_dead(connection: &Connection) {
    connection.close(VarInt::from_u32(0), b"this process is gone");
}

/// Datagram that calls for an acknowledgement. It has to be long, because a stateless reset is shorter than the packet
/// that it answers.
const PROBE: [u8; 64] = [0; 64];

/// Whether a process still holds the other end.
///
/// If it has died and another one has its port, that one answers at once with a stateless reset.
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
            tokio::time::sleep(PROBE_PAUSE).await;
            if answered {
                return connection.close_reason().is_none();
            }
        }
        false
    };
    let patience = PROBE_PATIENCE.max(3 * connection.rtt()) + PROBE_PAUSE;
    tokio::time::timeout(patience, answer).await.unwrap_or(false)
}
