//! One-way and two-way network partitions between nodes, while all processes and their clients keep running.

use tests::faults::proxy::{self, Direction};
use tests::legacy_client::Client;
use tests::load::Load;
use wire::codec::Codec;

/// Partitions the leader under load. Another node must take over, and all nodes must agree once the partition ends.
fn replaced(direction: Direction) {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(100);
    let old = cluster.leader();
    network.isolate(&cluster, old, direction);
    cluster.wait_new_leader(old);
    load.wait_for_more(100);
    network.heal();
    cluster.wait_voters(3);
    load.wait_for_more(100);
    load.end(&cluster);
}

#[test]
fn isolated_leader_is_replaced() {
    replaced(Direction::Both);
}

#[test]
fn leader_with_outbound_partition_is_replaced() {
    replaced(Direction::Outbound);
}

#[test]
fn leader_with_inbound_partition_is_replaced() {
    replaced(Direction::Inbound);
}

#[test]
fn isolated_leader_acks_no_writes_and_marks_reads_stale() {
    let (cluster, network) = proxy::start(3);
    let old = cluster.leader();
    let (mut client, chat) =
        Client::with_conversation(cluster.nodes[old].address(), Codec::Json, ["ann", "bob"]).unwrap();
    client.send(&chat, "ann", "before").unwrap();
    let mut bob = Client::logged_in(cluster.nodes[old].address(), Codec::Samira1, "bob").unwrap();
    network.isolate(&cluster, old, Direction::Both);
    let reply = bob.chats_reply("bob").unwrap();
    assert!(reply.stale && reply.chats[0].unread_count == 1, "{reply:?}");
    client.send(&chat, "ann", "into the void").expect_err("nobody else can have stored it");
    let other = &cluster.nodes[(old + 1) % 3];
    cluster.wait_new_leader(old);
    let mut there = Client::logged_in(other.address(), Codec::Samira1, "ann").unwrap();
    there.send(&chat, "ann", "meanwhile").unwrap();
    network.heal();
    cluster.wait_voters(3);
    let shown = bob.messages(&chat, "bob").unwrap();
    let texts: Vec<_> = shown.iter().map(|message| message.content.as_str()).collect();
    assert!(texts.starts_with(&["before", "meanwhile"]), "{texts:?}");
    cluster.finish();
}

#[test]
fn follower_with_inbound_partition_returns_without_an_election() {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(50);
    let (leader, follower) = (cluster.leader(), cluster.follower());
    let term = || cluster.nodes[leader].status().map(|status| status.term);
    let before = term();
    let mut client = Client::logged_in(cluster.nodes[follower].address(), Codec::Json, "client0").unwrap();
    network.isolate(&cluster, follower, Direction::Inbound);
    // The node reports stale data only after some seconds without a quorum, much later than an election would begin.
    let reply = client.chats_reply("client0").unwrap();
    assert!(reply.stale, "{reply:?}");
    load.wait_for_more(100);
    network.heal();
    cluster.wait_voters(3);
    load.wait_for_more(50);
    assert_eq!((cluster.leader(), term()), (leader, before), "nobody was deposed");
    load.end(&cluster);
}
