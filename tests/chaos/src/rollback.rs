//! Rollback faults: a data directory is restored from an old copy, or a clone is started beside the original.
//!
//! The copy lacks the votes and entries that its member has acknowledged since, so running on it would break Raft's
//! guarantees. The node must log the reason and fence itself, and a blank node then replaces it.

use std::fs;
use std::path::{Path, PathBuf};

use harness::cluster::{Node, copy_files};
use harness::wait_until;

use super::campaign::Campaign;
use super::pass;
use super::schedule::FaultStep;

/// Size of a data directory, in bytes, above which it is not copied.
const COPY_BYTES_MAX: u64 = 1 << 30;

/// Entries that a node acknowledges after it was copied and before the copy is used.
const ACKED_SINCE_COPY: u64 = 30;

/// Fragments of the log messages with which a node fences itself on an old copy, or beside its original.
const FENCING_MESSAGES: [&str; 2] =
    ["older than what this server has acknowledged", "another server uses this identity"];

impl Campaign<'_> {
    /// Puts an old copy in place of a data directory, waits until the member stops, and replaces it.
    pub(super) fn restore(&mut self, victim: usize, step: &FaultStep) {
        let Some(copy) = self.copied(victim, step) else { return };
        let node = &self.cluster.nodes[victim];
        self.watch.remove(node);
        self.end(&[node], if step.choice.is_multiple_of(2) { Node::kill } else { Node::stop });
        pass(step.then);
        fs::remove_dir_all(&node.dir).expect("the test's directory can be written");
        fs::rename(&copy, &node.dir).expect("the test's directory can be written");
        self.network.open(node.address());
        let from = node.printed().len();
        let _ready = node.spawn(None);
        wait_until(&format!("{} to stop on an older copy of its directory", node.name), || !node.is_running());
        assert_fenced(node, from);
        self.network.close(node.address());
        self.replace_ended(victim);
    }

    /// Starts a copy beside the original, waits until one of them stops, and replaces the original if it is that one.
    pub(super) fn clone_member(&mut self, victim: usize, step: &FaultStep) {
        let Some(copy) = self.copied(victim, step) else { return };
        let node = &self.cluster.nodes[victim];
        let mut clone = Node::new(copy.parent().expect("it lies in the cluster's directory"), &node.name);
        clone.dir = copy;
        clone.env.clone_from(&node.env);
        clone.machine.clone_from(&node.machine);
        clone.set_address((node.address().ip(), 0).into());
        let (from, of_clone) = (node.printed().len(), clone.printed().len());
        let _ready = clone.spawn(None);
        wait_until(&format!("{} or a copy of it to stop", node.name), || !clone.is_running() || !node.is_running());
        if clone.is_running() {
            clone.kill();
        } else {
            assert_fenced(&clone, of_clone);
        }
        if !node.is_running() {
            assert_fenced(node, from);
            self.watch.remove(node);
            self.network.close(node.address());
            self.replace_ended(victim);
        }
    }

    /// Copies the directory of a frozen node, and waits until the node has acknowledged more entries. `None` if it is
    /// too large.
    fn copied(&self, victim: usize, step: &FaultStep) -> Option<PathBuf> {
        let node = &self.cluster.nodes[victim];
        let bytes = bytes_below(&node.dir);
        self.event(&format_args!("{}: {}, {} MB", step.fault, node.name, bytes >> 20));
        if bytes > COPY_BYTES_MAX {
            self.event(&"  not tried: the directory is too large");
            return None;
        }
        let copy = node.dir.with_extension("copy");
        node.freeze();
        copy_files(&node.dir, &copy);
        node.thaw();
        let newest = || node.status().and_then(|status| status.last_log).unwrap_or(0);
        let at_copy = newest();
        wait_until(&format!("{} to acknowledge more entries", node.name), || newest() > at_copy + ACKED_SINCE_COPY);
        pass(step.hold);
        Some(copy)
    }
}

fn assert_fenced(node: &Node, from: usize) {
    let printed = node.printed();
    let logged = printed.get(from..).unwrap_or_default();
    let names_it = FENCING_MESSAGES.iter().any(|words| logged.contains(words));
    assert!(names_it, "{} stopped, but with none of {FENCING_MESSAGES:?}:\n{logged}", node.name);
}

fn bytes_below(dir: &Path) -> u64 {
    let files = fs::read_dir(dir).into_iter().flatten().filter_map(Result::ok);
    files.filter_map(|file| file.metadata().ok()).map(|found| found.len()).sum()
}
