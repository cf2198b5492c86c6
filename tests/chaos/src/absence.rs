//! Faults that keep a node away until the others have purged the log entries it lacks.
//!
//! Such a node receives a snapshot when it returns. A restarted process installs it with nothing else in flight. A
//! process that was frozen or partitioned still has writes in flight whose entries the snapshot covers. So a node that
//! continues in the same process is made leader afterwards, and must accept writes.

use std::path::Path;
use std::time::Duration;

use harness::cluster::Node;
use harness::faults::proxy::Direction;
use harness::oracle::log_ends;
use harness::{now, wait_until};

use super::campaign::{Campaign, RECOVERY_ACKS};
use super::pass;
use super::schedule::{Away, FaultStep};

/// Longest absence of a node, even if the others have not purged enough.
const ABSENCE_MAX: Duration = Duration::from_secs(90);

/// Longest wait for a snapshot to arrive at a node that is to be killed while it installs one.
const ARRIVAL_MAX: Duration = Duration::from_secs(5);

/// Time for which clients keep using a node that is cut off.
const CLIENTS_STAY: Duration = Duration::from_secs(3);

/// Most leaders to kill until a given node is elected. The victim has a fair chance in each election, so with five
/// nodes this many attempts all fail about once in a thousand runs.
const LEADERS_MAX: usize = 24;

impl Campaign<'_> {
    /// Takes a node away until the others have purged the entries it lacks, and brings it back.
    pub(super) fn absence(&mut self, away: Away, victim: usize, step: &FaultStep) {
        self.event(&format_args!("{}: {}", step.fault, self.names(&[victim])));
        let node = &self.cluster.nodes[victim];
        let has = newest(&node.dir);
        match away {
            Away::Dead => self.end(&[node], Node::kill),
            Away::Frozen => node.freeze(),
            Away::Cut => self.network.isolate(&self.cluster, victim, Direction::Both),
        }
        if away == Away::Cut {
            pass(CLIENTS_STAY);
        }
        // Clients that are connected to the victim now wait for answers. No others may follow, or all would wait there
        // and nobody would write.
        let addresses = |all: bool| {
            let nodes = self.cluster.nodes.iter().enumerate();
            nodes.filter(|&(index, _)| all || index != victim).map(|(_, node)| node.address()).collect()
        };
        self.workload.set_addresses(addresses(false));
        let purged = self.until_purged(Some(victim), has);
        match away {
            Away::Dead => {
                if purged {
                    self.kill_installing(node);
                }
                self.start(&[node]);
                pass(step.then);
                self.end(&[node], Node::kill);
                self.start(&[node]);
            }
            Away::Frozen => node.thaw(),
            Away::Cut => self.network.heal(),
        }
        self.workload.set_addresses(addresses(true));
        let missed = self.newest_of_others(victim).saturating_sub(has);
        let words = if purged { "purged since" } else { "not all of them purged" };
        self.event(&format_args!("  it had missed {missed} entries, {words}"));
        if away != Away::Dead {
            self.make_lead(victim);
        }
    }

    /// Starts a node that needs a snapshot, and kills it as soon as the snapshot has arrived in full.
    fn kill_installing(&self, node: &Node) {
        self.watch.note_start_or_stop(node);
        self.network.open(node.address());
        let (received, deadline) = (node.dir.join("received.db"), now() + ARRIVAL_MAX);
        let _ready = node.spawn(None);
        // A small snapshot is installed within milliseconds, and its file is gone then.
        while !received.exists() && now() < deadline {
            pass(Duration::from_millis(1));
        }
        self.end(&[node], Node::kill);
        self.event(&if received.exists() { "  killed while installing" } else { "  killed, but not while installing" });
    }

    /// Unthrottles the writers until all nodes but `victim` have purged the entry after `has`. Returns false if that
    /// takes longer than [`ABSENCE_MAX`].
    pub(super) fn until_purged(&self, victim: Option<usize>, has: u64) -> bool {
        let others = || self.cluster.nodes.iter().enumerate().filter(|&(index, _)| Some(index) != victim);
        let purged = || others().all(|(_, node)| oldest(&node.dir).is_some_and(|oldest| oldest > has + 1));
        let deadline = now() + ABSENCE_MAX;
        self.workload.unthrottle(true);
        let mut done = purged();
        while !done && now() < deadline && self.found.is_empty() {
            pass(Duration::from_millis(100));
            done = purged();
        }
        self.workload.unthrottle(false);
        done
    }

    fn newest_of_others(&self, victim: usize) -> u64 {
        let nodes = self.cluster.nodes.iter().enumerate().filter(|&(index, _)| index != victim);
        nodes.map(|(_, node)| newest(&node.dir)).max().unwrap_or(0)
    }

    /// Kills leaders until the victim is elected, and waits until it has accepted writes.
    fn make_lead(&self, victim: usize) {
        let node = &self.cluster.nodes[victim];
        for _ in 0..LEADERS_MAX {
            self.wait_caught_up(victim);
            let leader = self.cluster.leader();
            if leader == victim {
                break;
            }
            let leader = &self.cluster.nodes[leader];
            self.end(&[leader], Node::kill);
            self.start(&[leader]);
        }
        if self.cluster.leader() != victim {
            self.event(&format_args!("  it was not elected in {LEADERS_MAX} elections"));
            return;
        }
        let acks = &self.workload.shared.acks;
        let goal = acks.total() + RECOVERY_ACKS * self.settings.clients;
        wait_until(&format!("writes to be taken while {} leads", node.name), || acks.total() >= goal);
        self.event(&format_args!("  {} leads and takes writes", node.name));
    }

    /// Waits until a node has applied all entries that the others have now, and knows a leader.
    fn wait_caught_up(&self, victim: usize) {
        let goal = self.newest_of_others(victim);
        wait_until(&format!("{} to catch up", self.cluster.nodes[victim].name), || {
            self.cluster.nodes[victim]
                .status()
                .is_some_and(|status| status.applied.is_some_and(|applied| applied >= goal) && status.leader.is_some())
        });
    }
}

/// Index of the newest entry in a node's log; 0 if the log cannot be read.
fn newest(dir: &Path) -> u64 {
    log_ends(dir).map_or(0, |(_, newest)| newest)
}

/// Index of the oldest entry that a node has kept.
fn oldest(dir: &Path) -> Option<u64> {
    log_ends(dir).map(|(oldest, _)| oldest)
}
