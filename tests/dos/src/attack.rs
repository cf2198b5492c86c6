//! State shared by the threads of a running attack.

use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use harness::cluster::Cluster;
use harness::now;

use super::bounds::POLL_INTERVAL;

/// A running attack, with its targets and the harm it has observed.
pub struct AttackContext<'c> {
    /// Addresses of all nodes, the attacked one first.
    pub nodes: Vec<SocketAddr>,
    /// The cluster, for attacks that also need its processes or files.
    pub cluster: &'c Cluster,
    pub(super) ends: OnceLock<Instant>,
    pub(super) aborted: AtomicBool,
    pub(super) harm: Mutex<Vec<String>>,
}

impl<'c> AttackContext<'c> {
    pub(super) fn new(cluster: &'c Cluster) -> Self {
        let leader = cluster.leader();
        let mut nodes = cluster.addresses();
        nodes.swap(0, leader);
        Self { nodes, cluster, ends: OnceLock::new(), aborted: AtomicBool::new(false), harm: Mutex::default() }
    }

    /// Address of the node that all clients use. It is the leader, which has the most to do.
    pub fn target(&self) -> SocketAddr {
        self.nodes[0]
    }

    /// Whether the attack has to end now.
    pub fn is_over(&self) -> bool {
        self.aborted.load(Relaxed) || self.ends.get().is_some_and(|ends| now() >= *ends)
    }

    /// Records harm that the attack itself has observed. It counts like a dropped connection of a control client.
    pub fn harm(&self, what: &str) {
        self.harm.lock().unwrap_or_else(PoisonError::into_inner).push(what.into());
    }

    /// Waits for `length`, or until the attack is over.
    pub fn sleep(&self, length: Duration) {
        let until = now() + length;
        while !self.is_over() && now() < until {
            thread::park_timeout(POLL_INTERVAL.min(length));
        }
    }

    /// Waits until the attack is over.
    pub fn wait(&self) {
        while !self.is_over() {
            thread::park_timeout(POLL_INTERVAL);
        }
    }
}
