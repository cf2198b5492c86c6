//! Compaction: servers return the space of deleted messages to the file system, one at a time, while the cluster
//! serves.

use std::fs;

use tests::cluster::Node;
use tests::faults::clock::{cluster_with_clocks, true_time};
use tests::v2_client::Client;
use tests::wait_until;
use wire::codec::Codec;
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::Request;
use wire::v2::request::Delete;

/// Number of long messages, 24 MB in all.
const MESSAGES: u64 = 400;

const HOUR: i64 = 60 * 60;

fn megabytes(node: &Node) -> u64 {
    fs::metadata(node.dir.join("state.db")).unwrap().len() / 1_000_000
}

#[test]
fn each_node_compacts_its_database_in_its_own_hour() {
    let (cluster, clocks) = cluster_with_clocks(3);
    let mut ann = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();
    let conversation = ann.open("ann").unwrap();
    let text = "x".repeat(60_000);
    for _ in 0..MESSAGES {
        ann.send_text(conversation, &text).unwrap();
    }
    let all: Vec<u64> = (1..=MESSAGES).collect();
    for numbers in all.chunks(ITEMS_PER_REQUEST_MAX) {
        let delete = Delete { conversation, numbers: numbers.to_vec(), seq: ann.take_seq() };
        ann.ask(Request::Delete(delete), |_| Ok(())).unwrap();
    }
    cluster.settle();
    wait_until("the messages to be in the files", || cluster.nodes.iter().all(|node| megabytes(node) > 20));

    // Each server has the first half of one of the day's first three hours. The clocks are moved into each in turn.
    let today = i64::try_from(true_time().as_secs()).unwrap() % (24 * HOUR);
    for hour in 0..3 {
        clocks.iter().for_each(|clock| clock.move_by((24 + hour) * HOUR + HOUR / 4 - today));
        let given_back = || cluster.nodes.iter().filter(|node| megabytes(node) < 10).count();
        wait_until("one more server to give its space back", || given_back() == usize::try_from(hour).unwrap() + 1);
        cluster.wait_voters(3);
    }
    // The processes and their stored state are unchanged.
    assert!(cluster.nodes.iter().all(|node| node.is_running() && node.printed().contains("starting again")));
    cluster.finish();
}
