//! Compaction: servers return the space of deleted messages to the file system, one at a time, while the cluster
//! serves.

use std::fs;

use harness::cluster::Node;
use harness::faults::clock::{cluster_with_clocks, true_time};
use harness::history::delete_first;
use harness::v2_client::Client;
use harness::wait_until;
use wire::codec::Codec;

/// Number of long messages, 18 MB in all. A server compacts once 16 MiB are free.
const MESSAGES: u64 = 300;

const HOUR: i64 = 60 * 60;

fn megabytes(node: &Node) -> u64 {
    fs::metadata(node.dir.join("state.db")).unwrap().len() / 1_000_000
}

#[test]
fn each_node_compacts_its_database_in_its_own_maintenance_window() {
    let (cluster, clocks) = cluster_with_clocks(3);
    let mut ann = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();
    let conversation = ann.open("ann").unwrap();
    let text = "x".repeat(60_000);
    for _ in 0..MESSAGES {
        ann.send_text(conversation, &text).unwrap();
    }
    delete_first(&mut ann, conversation, MESSAGES);
    cluster.settle();
    wait_until("the messages to be in the files", || cluster.nodes.iter().all(|node| megabytes(node) > 12));

    // Each server has the first half of one of the day's first three hours. The clocks are moved into two of them.
    let today = i64::try_from(true_time().as_secs()).unwrap() % (24 * HOUR);
    for hour in 0..2 {
        clocks.iter().for_each(|clock| clock.move_by((24 + hour) * HOUR + HOUR / 4 - today));
        let given_back = || cluster.nodes.iter().filter(|node| megabytes(node) < 10).count();
        wait_until("one more server to give its space back", || given_back() == usize::try_from(hour).unwrap() + 1);
        cluster.wait_voters(3);
    }
    // The processes and their stored state are unchanged.
    assert_eq!(cluster.running().count(), 3);
    assert_eq!(cluster.running().filter(|node| node.printed().contains("restarting to reclaim")).count(), 2);
    cluster.finish();
}
