//! The later life of a cluster whose servers share one configuration: the rows of membership.md and disaster-recovery.md.
//!
//! The first server in the list creates the cluster, so a procedure for one machine is run on each of them in turn.

mod disks;
mod recovery;
mod resizing;

use std::fs;

use harness::cluster::{Cluster, Node};
use harness::legacy_client::Client;
use harness::oracle::stored_texts;
use harness::wait_until;
use wire::codec::Codec;

/// Exit code of a server that was removed from its cluster.
const REMOVED: i32 = 3;

const ALL: [usize; 3] = [0, 1, 2];

/// A conversation, and the messages that the cluster has acknowledged in it.
struct Notes {
    chat: String,
    texts: Vec<String>,
}

impl Notes {
    fn begin(node: &Node) -> Notes {
        let (_, chat) = Client::with_notes(node.address(), Codec::Json, "ann").unwrap();
        let mut notes = Notes { chat, texts: Vec::new() };
        notes.add(node);
        notes
    }

    fn add(&mut self, node: &Node) {
        wait_until(&format!("{} to be ready", node.name), || is_ready(node));
        let text = format!("note {}", self.texts.len());
        Client::logged_in(node.address(), Codec::Json, "ann").unwrap().send(&self.chat, "ann", &text).unwrap();
        self.texts.push(text);
    }

    /// Waits for `voters` voters, writes through the node `through`, and checks that all have exactly these notes.
    fn check(&mut self, cluster: &Cluster, voters: usize, through: usize) {
        cluster.wait_voters(voters);
        self.add(&cluster.nodes[through]);
        cluster.settle();
        for node in cluster.running() {
            assert_eq!(stored_texts(node, &self.chat), self.texts, "on {}", node.name);
        }
    }
}

fn is_ready(node: &Node) -> bool {
    node.cli(&["ready"]).status.success()
}

/// Waits until `node status` fails with a reason that contains `text`, as it does for a server that does not serve yet.
fn wait_for_reason(node: &Node, text: &str) {
    wait_until(&format!("{} to wait because {text:?}", node.name), || {
        assert!(node.is_running() && !is_ready(node), "{}", node.printed());
        String::from_utf8_lossy(&node.cli(&["status"]).stderr).contains(text)
    });
}

#[track_caller]
fn run(node: &Node, words: &[&str]) {
    let output = node.cli(words);
    assert!(output.status.success(), "{output:?}");
}

fn others(index: usize) -> [usize; 2] {
    [(index + 1) % 3, (index + 2) % 3]
}

fn lose_disk(node: &Node) {
    node.kill();
    fs::remove_dir_all(&node.dir).unwrap();
}
