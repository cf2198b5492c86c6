//! Fills a cluster's log until its first entries are purged, so that a node without them needs a snapshot.

use wire::codec::Codec;

use crate::cluster::{Cluster, Node};
use crate::legacy_client::Client;

/// Number of entries after which a node with a [`short_log`] has purged its first ones: the snapshot interval, the
/// entries kept, and two purge steps.
pub const ENTRIES_PURGED: u64 = 256 + 1024 + 512;

/// Requests sent before the first of their replies is read.
const WINDOW: usize = 512;

/// Makes a node take a snapshot every 256 entries and keep 1,024 before it, an eighth of the usual log.
pub fn short_log(node: &mut Node) {
    node.env.push(("SAMIRA_TEST_LOG_ENTRIES".into(), "256,1024".into()));
}

/// Connects to the leader and creates the accounts `scribe` and `reader`.
///
/// # Panics
/// When the leader does not serve.
pub fn writer_client(cluster: &Cluster) -> Client {
    let leader = cluster.nodes[cluster.leader()].address();
    let mut client = Client::connect(leader, Codec::Samira1).expect("a leader serves");
    for name in ["scribe", "reader"] {
        client.signup(name).expect("a leader makes accounts");
    }
    client
}

/// Sends `messages` messages to the conversation of `scribe` and `reader`, as fast as one connection allows.
///
/// # Panics
/// When a message is not stored.
pub fn fill(client: &mut Client, messages: usize) {
    let chat = client.start_chat("scribe", "reader").expect("both have accounts");
    let request = client.encode_send(&chat, "scribe", &"x".repeat(100));
    let mut left = messages;
    while left > 0 {
        let window = left.min(WINDOW);
        client.send_bytes(&request.repeat(window)).expect("the node serves");
        for _ in 0..window {
            client.receive_outcome().expect("the message is stored");
        }
        left -= window;
    }
}

/// Adds entries until the log has `entries` of them. Each write waits for the one before, so no two share an entry.
///
/// # Panics
/// When a write fails.
pub fn lengthen_log(cluster: &Cluster, client: &mut Client, entries: u64) {
    let leader = &cluster.nodes[cluster.leader()];
    while leader.status().and_then(|status| status.last_log).unwrap_or(0) < entries {
        for limit in 1..=250 {
            client.set_limit("scribe", &limit.to_string()).expect("a limit is stored");
        }
    }
}
