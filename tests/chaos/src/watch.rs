//! Polls the status of all nodes during faults, and checks that terms and indexes are monotonic:
//!
//! * A node's term never decreases, even across a crash. A vote is durable before another node receives it.
//! * A node's applied index never decreases, even across a crash. It is reported only after the transaction.
//! * The committed index of a process never decreases.
//!
//! Invariants that compare nodes with each other are left to the simulator, which checks them at every step.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc::RecvTimeoutError::Timeout;
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::Duration;

use harness::cluster::{Node, Status, ask};

use super::Violations;

/// Interval between two requests to the same node.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

/// Position of a node, as one status report shows it.
#[derive(Debug, Clone, Copy)]
struct Position {
    /// Incarnation of the process that answered.
    incarnation: u64,
    term: u64,
    committed: Option<u64>,
    applied: Option<u64>,
}

impl Position {
    fn may_follow(self, before: Self) -> bool {
        let restarted = self.incarnation != before.incarnation;
        self.term >= before.term && self.applied >= before.applied && (restarted || self.committed >= before.committed)
    }
}

/// Polls the status of all nodes continuously, with one thread per node.
pub struct Watch {
    violations: Violations,
    pollers: BTreeMap<String, Poller>,
}

struct Poller {
    /// Number of starts and ends of the process: even while the process lives.
    incarnation: Arc<AtomicU64>,
    /// The thread ends when this sender is dropped. It is not joined, because a request to a frozen node lasts until
    /// the node continues or is killed.
    _stop: Sender<()>,
}

impl Watch {
    /// A watch without nodes, which adds what it finds to `violations`.
    pub fn new(violations: Violations) -> Self {
        Self { violations, pollers: BTreeMap::new() }
    }

    /// Watches a node from now on, over all its restarts. A blank node with the name of an earlier one counts as a new
    /// node.
    pub fn add(&mut self, node: &Node) {
        let (name, dir, incarnation) = (node.name.clone(), node.dir.clone(), Arc::new(AtomicU64::new(0)));
        let (violations, (stop, stopped)) = (self.violations.clone(), channel::<()>());
        self.pollers.insert(name.clone(), Poller { incarnation: incarnation.clone(), _stop: stop });
        thread::spawn(move || {
            let mut last = None;
            while stopped.recv_timeout(POLL_INTERVAL) == Err(Timeout) {
                let Some(position) = poll(&dir, &incarnation) else { continue };
                if let Some(before) = last.replace(position).filter(|&before| !position.may_follow(before)) {
                    violations.report(format!("{name} went back from {before:?} to {position:?}"));
                }
            }
        });
    }

    /// Records that the process of `node` is about to end, or to begin. The two calls must alternate.
    pub fn note_start_or_stop(&self, node: &Node) {
        if let Some(poller) = self.pollers.get(&node.name) {
            poller.incarnation.fetch_add(1, SeqCst);
        }
    }

    /// Stops watching a node.
    pub fn remove(&mut self, node: &Node) {
        self.pollers.remove(&node.name);
    }
}

fn poll(dir: &Path, incarnation: &AtomicU64) -> Option<Position> {
    let before = incarnation.load(SeqCst);
    let answer = ask(dir, &serde_json::json!({ "command": "status" })).ok()?;
    // An answer from around the end of a process cannot be assigned to a process for certain.
    if incarnation.load(SeqCst) != before || !before.is_multiple_of(2) {
        return None;
    }
    let Status { term, committed, applied, .. } = serde_json::from_value(answer).ok()?;
    Some(Position { incarnation: before, term, committed, applied })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_committed_index_may_decrease_at_a_restart() {
        let before = Position { incarnation: 0, term: 3, committed: Some(12), applied: Some(11) };
        for (incarnation, restarted) in [(0, false), (2, true)] {
            let same = Position { incarnation, ..before };
            assert!(same.may_follow(before));
            assert!(!Position { term: 2, ..same }.may_follow(before));
            assert!(!Position { applied: Some(10), ..same }.may_follow(before));
            assert_eq!(Position { committed: Some(11), ..same }.may_follow(before), restarted);
        }
    }
}
