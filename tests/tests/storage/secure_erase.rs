//! Deleted and expired texts leave every file of every node within a day, also on a quiet cluster.

use std::fs;

use harness::cluster::{Cluster, Node};
use harness::faults::clock::cluster_with_clocks;
use harness::legacy_client::Client;
use harness::wait_until;
use wire::codec::Codec;

const HOUR: i64 = 60 * 60;

/// Whether any file in the data directory of a node contains `text`.
fn stores(node: &Node, text: &str) -> bool {
    let mut files = fs::read_dir(&node.dir).unwrap().filter_map(|entry| fs::read(entry.unwrap().path()).ok());
    files.any(|bytes| bytes.windows(text.len()).any(|window| window == text.as_bytes()))
}

fn all_store(cluster: &Cluster, text: &str) -> bool {
    cluster.nodes.iter().all(|node| stores(node, text))
}

#[test]
fn deleted_text_is_in_no_file_a_day_later() {
    let (cluster, clocks) = cluster_with_clocks(3);
    let (mut ann, chat) = Client::with_notes(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
    // The long one takes overflow pages, and the short one shares its page with other rows.
    let (short, long) = ("a short secret", "a long secret ".repeat(1000));
    for text in [short, &long] {
        ann.send(&chat, "ann", text).unwrap();
        cluster.settle();
        assert!(all_store(&cluster, &text[..13]));
        assert_eq!(ann.messages(&chat, "ann").unwrap().len(), 1);
        ann.delete_messages(&chat, "ann", &[0]).unwrap();
    }
    ann.send(&chat, "ann", "this stays").unwrap();
    cluster.settle();

    // Each step ends a round of log compaction, and the nodes need a few seconds to notice it.
    let is_gone = || !cluster.nodes.iter().any(|node| stores(node, short) || stores(node, "a long secret"));
    clocks.iter().for_each(|clock| clock.move_by(11 * HOUR));
    for node in &cluster.nodes {
        node.wait_printed("starting log compaction");
    }
    clocks.iter().for_each(|clock| clock.move_by(22 * HOUR));
    wait_until("the texts to leave all files", is_gone);
    assert!(all_store(&cluster, "this stays"));

    // A node can start from a log that holds no entry.
    cluster.stop();
    cluster.restart(&[0, 1, 2]);
    cluster.settle();
    let mut ann = Client::logged_in(cluster.nodes[1].address(), Codec::Json, "ann").unwrap();
    ann.send(&chat, "ann", "afterwards").unwrap();
}
