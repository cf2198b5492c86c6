//! Polls the status of all nodes during faults, and checks that these invariants always hold:
//!
//! * A node's term never decreases, even across a crash. A vote is durable before another node receives it.
//! * A node's applied index never decreases, even across a crash. It is reported only after the transaction.
//! * The committed index of a process never decreases.
//! * Replicas with the same applied index have the same hash.
//! * A term has one leader at a time. openraft allows a second one with a greater id, because votes for (term, id) only
//!   rise. So after a node has led a term, no node with a smaller id *becomes* leader of that term.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc::RecvTimeoutError::Timeout;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde::Deserialize;

use super::Violations;
use crate::cluster::{Node, ask};
use crate::now;

/// Interval between two requests to the same node.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

/// Number of entries whose hashes are remembered. Replicas are never that far apart.
const HASHES_KEPT: usize = 200_000;

/// Fields of a status report that are compared.
#[derive(Debug, Clone, Deserialize)]
struct Status {
    node_id: String,
    role: String,
    term: u64,
    committed: Option<u64>,
    applied: Option<u64>,
    state_hash: String,
}

/// A status report with the time of its request.
#[derive(Debug, Clone)]
struct Poll {
    node: String,
    /// Incarnation of the process that answered.
    incarnation: u64,
    began: Instant,
    ended: Instant,
    status: Status,
}

/// Newest report of each node, all leaders, and the hashes of the newest entries.
#[derive(Debug, Default)]
struct Record {
    last: BTreeMap<String, Poll>,
    /// Instant at which a node was first reported as leader of a term. The key is the term and the node id in fixed
    /// width.
    leaders: BTreeMap<(u64, String), Instant>,
    hashes: BTreeMap<u64, (String, String)>,
}

impl Record {
    /// Compares a report with all earlier ones and records it. Returns the violated rule, if any.
    fn take(&mut self, poll: Poll) -> Result<(), String> {
        let Poll { node, status, .. } = &poll;
        if let Some(last) = self.last.get(node) {
            let before = &last.status;
            if status.term < before.term {
                return Err(format!("the term of {node} went back from {} to {}", before.term, status.term));
            }
            if status.applied < before.applied {
                let (then, now) = (before.applied, status.applied);
                return Err(format!("{node} had applied {then:?}, and later only {now:?}"));
            }
            if last.incarnation == poll.incarnation && status.committed < before.committed {
                let (then, now) = (before.committed, status.committed);
                return Err(format!("{node} knew {then:?} to be committed, and later only {now:?}"));
            }
        }
        if let Some(index) = status.applied {
            let known = self.hashes.entry(index).or_insert_with(|| (status.state_hash.clone(), node.clone()));
            if known.0 != status.state_hash {
                let (hash, other) = known;
                return Err(format!("{node} and {other} differ at entry {index}: {} and {hash}", status.state_hash));
            }
            while self.hashes.len() > HASHES_KEPT {
                self.hashes.pop_first();
            }
        }
        if status.role == "leader" {
            self.leads(&poll)?;
        }
        self.last.insert(poll.node.clone(), poll);
        Ok(())
    }

    fn leads(&mut self, poll: &Poll) -> Result<(), String> {
        let (term, id) = (poll.status.term, &poll.status.node_id);
        if self.leaders.contains_key(&(term, id.clone())) {
            return Ok(());
        }
        // These nodes have greater ids and led before the last report in which this node did not lead. So this node
        // became leader after them.
        let not_yet = self.last.get(&poll.node).map(|last| last.began);
        let greater = self.leaders.range((term, id.clone())..).take_while(|((other, _), _)| *other == term);
        for ((_, other), since) in greater {
            if not_yet.is_some_and(|not_yet| *since < not_yet) {
                return Err(format!("{id} became leader of term {term}, which {other} already led"));
            }
        }
        self.leaders.insert((term, id.clone()), poll.ended);
        Ok(())
    }
}

/// Leaders and terms of a campaign.
#[derive(Debug, Clone, Copy, Default)]
pub struct Elections {
    /// Number of leaders. A node counts once for each term that it led.
    pub leaders: usize,
    /// Number of terms with two leaders, which openraft allows.
    pub shared_terms: usize,
    /// The highest term.
    pub term: u64,
}

/// Polls the status of all nodes continuously, with one thread per node.
pub struct Watch {
    record: Arc<Mutex<Record>>,
    violations: Violations,
    pollers: BTreeMap<String, Poller>,
    /// Number of nodes added so far.
    added: usize,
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
        Self { record: Arc::default(), violations, pollers: BTreeMap::new(), added: 0 }
    }

    /// Watches a node from now on, over all its restarts. A blank node with the name of an earlier one counts as a new
    /// node.
    pub fn add(&mut self, node: &Node) {
        self.added += 1;
        let label = format!("{} ({})", node.name, self.added);
        let (name, dir, incarnation) = (node.name.clone(), node.dir.clone(), Arc::new(AtomicU64::new(0)));
        let (record, violations) = (self.record.clone(), self.violations.clone());
        let (stop, stopped) = channel::<()>();
        self.pollers.insert(name, Poller { incarnation: incarnation.clone(), _stop: stop });
        thread::spawn(move || {
            while stopped.recv_timeout(POLL_INTERVAL) == Err(Timeout) {
                let Some(poll) = poll(&label, &dir, &incarnation) else { continue };
                let taken = record.lock().unwrap_or_else(PoisonError::into_inner).take(poll);
                if let Err(what) = taken {
                    violations.report(what);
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

    /// Leaders and terms reported so far.
    pub fn elections(&self) -> Elections {
        let record = self.record.lock().unwrap_or_else(PoisonError::into_inner);
        let mut per_term: BTreeMap<u64, usize> = BTreeMap::new();
        for (term, _) in record.leaders.keys() {
            *per_term.entry(*term).or_default() += 1;
        }
        Elections {
            leaders: record.leaders.len(),
            shared_terms: per_term.values().filter(|leaders| **leaders > 1).count(),
            term: record.last.values().map(|poll| poll.status.term).max().unwrap_or(0),
        }
    }
}

fn poll(label: &str, dir: &Path, incarnation: &AtomicU64) -> Option<Poll> {
    let (before, began) = (incarnation.load(SeqCst), now());
    let answer = ask(dir, &serde_json::json!({ "command": "status" })).ok()?;
    let ended = now();
    // An answer from around the end of a process cannot be assigned to a process for certain.
    if incarnation.load(SeqCst) != before || !before.is_multiple_of(2) {
        return None;
    }
    let status = serde_json::from_value(answer).ok()?;
    Some(Poll { node: label.into(), incarnation: before, began, ended, status })
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Fixture {
        record: Record,
        clock: Instant,
    }

    impl Fixture {
        fn new() -> Self {
            Self { record: Record::default(), clock: now() }
        }

        fn reports(&mut self, node: &str, role: &str, term: u64, applied: u64, hash: &str) -> bool {
            self.incarnation(0, node, role, term, applied, hash)
        }

        fn incarnation(
            &mut self,
            incarnation: u64,
            node: &str,
            role: &str,
            term: u64,
            applied: u64,
            hash: &str,
        ) -> bool {
            let began = self.clock + Duration::from_millis(1);
            let status = Status {
                node_id: node.into(),
                role: role.into(),
                term,
                committed: Some(applied),
                applied: Some(applied),
                state_hash: hash.into(),
            };
            self.clock = began + Duration::from_millis(1);
            self.record.take(Poll { node: node.into(), incarnation, began, ended: self.clock, status }).is_ok()
        }
    }

    #[test]
    fn term_and_applied_index_are_monotonic() {
        let mut fixture = Fixture::new();
        assert!(fixture.reports("a", "follower", 2, 10, "x"));
        assert!(fixture.reports("a", "follower", 3, 11, "y"));
        assert!(!fixture.reports("a", "follower", 2, 12, "z"), "term");
        assert!(!fixture.reports("a", "follower", 3, 10, "x"), "applied");
        assert!(!fixture.incarnation(1, "a", "follower", 3, 10, "x"), "applied, after a restart");
        assert!(fixture.incarnation(1, "a", "follower", 3, 11, "y"));
        assert!(fixture.reports("b", "follower", 1, 1, "w"), "another node may be behind");
    }

    #[test]
    fn replicas_at_the_same_entry_are_equal() {
        let mut fixture = Fixture::new();
        assert!(fixture.reports("a", "leader", 1, 10, "x"));
        assert!(fixture.reports("b", "follower", 1, 10, "x"));
        assert!(!fixture.reports("c", "follower", 1, 10, "y"));
    }

    #[test]
    fn smaller_id_cannot_become_leader_of_the_same_term() {
        let mut fixture = Fixture::new();
        assert!(fixture.reports("a", "follower", 4, 1, "x"));
        assert!(fixture.reports("b", "leader", 5, 1, "x"));
        // Node a may have led before b, and not know about b yet.
        assert!(fixture.reports("a", "leader", 5, 1, "x"));
        assert!(fixture.reports("c", "leader", 5, 1, "x"), "a greater one may follow");

        let mut fixture = Fixture::new();
        assert!(fixture.reports("b", "leader", 5, 1, "x"));
        assert!(fixture.reports("a", "follower", 4, 1, "x"));
        assert!(!fixture.reports("a", "leader", 5, 1, "x"), "it became leader after b");
        assert!(fixture.reports("a", "leader", 6, 1, "x"));
    }
}
