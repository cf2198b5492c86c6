//! An empty node joins by snapshot after the first log entries were purged, while clients write.

use harness::cluster::Cluster;
use harness::history::{fill, purge_log, short_log, writer_client};
use harness::legacy_client::Client;
use harness::load::Load;
use harness::usage::resident_bytes;
use wire::codec::Codec;

/// Number of messages in the history, unless `SAMIRA_HISTORY` is set.
const HISTORY: usize = 4_000;

/// Maximum resident memory of a node: far more than a node needs, and far less than the size of the history.
const RESIDENT_MAX: u64 = 96 << 20;

#[test]
#[ignore = "load"]
fn empty_node_joins_by_snapshot_under_load() {
    let history = std::env::var("SAMIRA_HISTORY").ok().and_then(|count| count.parse().ok()).unwrap_or(HISTORY);
    let mut cluster = Cluster::start_prepared(3, |node| node.env.push(short_log("128,512")));
    let mut writer_client = writer_client(&cluster);
    fill(&mut writer_client, history, 100);
    purge_log(&Vec::from_iter(&cluster.nodes), &mut writer_client, "scribe");

    let mut load = Load::start(&cluster, 6);
    load.wait_for_more(100);
    let leader = cluster.leader();
    let before = cluster.nodes[leader].status().unwrap();
    cluster.add_node();
    cluster.wait_voters(4);
    load.wait_for_more(100);

    let after = cluster.nodes[leader].status().unwrap();
    assert_eq!((after.role.as_str(), after.term), ("leader", before.term), "sending a snapshot caused an election");
    assert!(
        cluster.nodes.iter().any(|node| node.printed().contains("sending a snapshot")),
        "the new node caught up from the log instead"
    );
    for node in &cluster.nodes {
        let resident = resident_bytes(node.pid());
        assert!(resident < RESIDENT_MAX, "{} has {resident} bytes resident", node.name);
    }
    load.stop();
    cluster.settle();

    // The new member's vote counts. With one of the old nodes dead, three of four still form a majority.
    let old = (0..3).find(|&index| index != leader).unwrap();
    cluster.nodes[old].kill();
    let joiner = cluster.nodes[3].address();
    let mut reader = Client::logged_in(joiner, Codec::Json, "reader").unwrap();
    let unread = reader.chats("reader").unwrap();
    assert_eq!(unread.len(), 1);
    assert_eq!(usize::try_from(unread[0].unread_count).unwrap(), history);
    cluster.restart(&[old]);
    cluster.finish();
    load.ledger.check(&cluster.nodes);
}

#[test]
fn leader_without_space_for_a_snapshot_hands_over() {
    let mut cluster = Cluster::start_prepared(3, |node| {
        node.env.push(short_log("128,512"));
        if node.name == "n1" {
            // The disk is not low yet, but a temporary file must leave a quarter more than the reserve.
            let disk = rustix::fs::statvfs(node.dir.parent().unwrap()).unwrap();
            let free_mib = (disk.f_bavail * disk.f_frsize) >> 20;
            node.args.extend(["--disk-reserve".into(), format!("{}M", free_mib * 82 / 100)]);
        }
    });
    let mut writer_client = writer_client(&cluster);
    fill(&mut writer_client, 100, 60_000);
    purge_log(&Vec::from_iter(&cluster.nodes), &mut writer_client, "scribe");

    // A busy machine causes elections.
    cluster.elect(0);
    cluster.add_node();
    cluster.nodes[0].wait_printed("cannot create a snapshot of state.db");
    cluster.nodes[0].wait_printed("transferring the leadership, because this server cannot create a snapshot");
    cluster.wait_voters(4);
    cluster.finish();
}
