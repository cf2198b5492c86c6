//! Compaction: servers return the space of deleted messages to the file system, one at a time, while the cluster
//! serves.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::fs;

use tests::cluster::{Cluster, Node};
use tests::faults::clock::{WrongClock, true_time};
use tests::v2_client::Client;
use tests::wait_until;
use wire::codec::Codec;
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::Request;
use wire::v2::request::{Delete, Send};

/// Number of long messages, 24 MB in all.
const MESSAGES: u64 = 400;

const HOUR: i64 = 60 * 60;

fn megabytes(node: &Node) -> u64 {
    fs::metadata(node.dir.join("state.db")).unwrap().len() / 1_000_000
}

#[test]
fn each_node_compacts_its_database_in_its_own_hour() {
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(3, |node| clocks.push(WrongClock::under(node)));
    let mut ann = Client::connect(cluster.nodes[0].address(), Codec::Samira2).unwrap();
    ann.sign_up("ann").unwrap();
    let conversation = ann.open("ann").unwrap();
    let text = "x".repeat(60_000);
    for _ in 0..MESSAGES {
        let send = Send { conversation, text: &text, seq: ann.take_seq(), ..Send::default() };
        ann.ask(Request::Send(send), |_| Ok(())).unwrap();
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
    cluster.settle();
    cluster.stop();
}
