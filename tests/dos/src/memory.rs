//! Resident memory of the nodes during an attack.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use harness::cluster::{Cluster, Node};
use harness::now;
use harness::usage::resident_bytes;

use super::bounds::{POLL_INTERVAL, RSS_BYTES_MAX};

/// Resident bytes at which a node is killed, so that a successful attack does not use up the machine.
const NODE_BYTES_MAX: u64 = 1 << 30;

/// Resident memory of all nodes.
pub struct Memory<'c> {
    nodes: &'c [Node],
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    /// Bytes of each node before the attack.
    idle: Vec<u64>,
    /// Present growth, in bytes, of the node that has grown most.
    above: u64,
    /// Highest value of `above` so far.
    peak: u64,
    /// Latest instant at which `above` exceeded its bound.
    late: Option<Instant>,
}

impl<'c> Memory<'c> {
    /// Observes a cluster whose nodes all run.
    pub fn new(cluster: &'c Cluster) -> Self {
        Self { nodes: &cluster.nodes, seen: Mutex::default() }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the present memory of the nodes as that of idle ones.
    pub fn note_idle(&self) {
        self.seen().idle = self.nodes.iter().map(|node| resident_bytes(node.pid())).collect();
    }

    /// Measures until `left` is set. Kills a node that uses too much memory, and then calls `on_kill`.
    pub fn watch(&self, left: &AtomicBool, on_kill: impl Fn()) {
        while !left.load(Relaxed) {
            let resident: Vec<_> = self.nodes.iter().map(|node| node.running_pid().map_or(0, resident_bytes)).collect();
            let mut seen = self.seen();
            let above = resident.iter().zip(&seen.idle).map(|(bytes, idle)| bytes.saturating_sub(*idle));
            seen.above = above.max().unwrap_or(0);
            seen.peak = seen.peak.max(seen.above);
            if seen.above > RSS_BYTES_MAX {
                seen.late = Some(now());
            }
            drop(seen);
            for (node, _) in self.nodes.iter().zip(resident).filter(|(_, bytes)| *bytes > NODE_BYTES_MAX) {
                node.kill();
                on_kill();
            }
            thread::park_timeout(POLL_INTERVAL);
        }
    }

    /// Highest growth of a node above its idle memory, in bytes.
    pub fn peak(&self) -> u64 {
        self.seen().peak
    }

    /// Instant since which all nodes are within the bound, if they are, but not before `from`.
    pub fn healthy_since(&self, from: Instant) -> Option<Instant> {
        let seen = self.seen();
        (seen.above <= RSS_BYTES_MAX).then(|| seen.late.unwrap_or(from).max(from))
    }

    /// Names of the nodes that have ended.
    pub fn victims(&self) -> Vec<&'c str> {
        self.nodes.iter().filter(|node| !node.is_running()).map(|node| node.name.as_str()).collect()
    }
}
