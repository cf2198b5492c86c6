//! Fills a cluster with many or long messages, or until its log is purged and a lagging node needs a snapshot.

use std::ffi::OsString;

use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::Delete;

use crate::cluster::{Cluster, Node};
use crate::legacy_client::Client;
use crate::oracle::log_ends;
use crate::{expect_reply, v2_client, wait_until};

/// Requests sent before the first of their replies is read.
const WINDOW: usize = 512;

/// Environment variable that shortens a node's log. With `"256,1024"` the node takes a snapshot every 256 entries and
/// keeps 1,024 before it.
pub fn short_log(entries: &str) -> (String, OsString) {
    ("SAMIRA_TEST_LOG_ENTRIES".into(), entries.into())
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

/// Sends `messages` messages of `bytes` bytes from `scribe` to `reader`, as fast as one connection allows.
///
/// # Panics
/// When a message is not stored.
pub fn fill(client: &mut Client, messages: usize, bytes: usize) {
    let chat = client.start_chat("scribe", "reader").expect("both have accounts");
    let request = client.encode_send(&chat, "scribe", &"x".repeat(bytes));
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

/// Writes as `user` until these nodes, which have a [`short_log`], have purged every entry that one of them has now.
///
/// # Panics
/// When a write fails, or the entries are not purged in time.
pub fn purge_log(nodes: &[&Node], client: &mut Client, user: &str) {
    let newest = nodes.iter().filter_map(|node| node.status()?.last_log).max().expect("a serving node has a log");
    wait_until("the log to be purged", || {
        // Each write waits for the one before, so no two share an entry.
        (1..=16).for_each(|limit| client.set_limit(user, &limit.to_string()).expect("a limit is stored"));
        nodes.iter().all(|node| log_ends(&node.dir).is_some_and(|(oldest, _)| oldest > newest + 1))
    });
}

/// Deletes the first `count` messages of a conversation.
///
/// # Panics
/// When a deletion fails.
pub fn delete_first(client: &mut v2_client::Client, conversation: u64, count: u64) {
    // Few at a time keep each transaction small, even if the messages are long.
    for numbers in Vec::from_iter(1..=count).chunks(16) {
        let delete = Delete { conversation, numbers: numbers.to_vec(), seq: client.take_seq() };
        client.ask(Request::Delete(delete), expect_reply!(Removed(_) => ())).expect("the messages are deleted");
    }
}
