//! One-way and two-way network partitions between nodes, while all processes and their clients keep running.

use client_core::command::Command;
use harness::device::Device;
use harness::faults::proxy::{self, Direction};
use harness::legacy_client::{CallError, Client};
use harness::load::Load;
use harness::wait_until;
use wire::codec::Codec;

#[test]
fn partitioned_leader_is_replaced_and_its_clients_fail_over() {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    for direction in [Direction::Both, Direction::Outbound, Direction::Inbound] {
        let old = cluster.leader();
        let stranded = (direction == Direction::Both).then(|| Device::new_user(&cluster.nodes[old], "cyd"));
        load.wait_for_more(50);
        network.isolate(&cluster, old, direction);
        cluster.wait_new_leader(old);
        if let Some(mut device) = stranded {
            device.ask(Command::view_limit(3)).unwrap();
        }
        load.wait_for_more(50);
        network.heal();
        cluster.wait_voters(3);
    }
    load.wait_for_more(50);
    load.end(&cluster);
}

/// The follower goes on receiving that leader's heartbeats.
#[test]
fn client_leaves_a_follower_that_is_partitioned_together_with_the_leader() {
    let (cluster, network) = proxy::start(5);
    let minority = [cluster.leader(), cluster.follower()];
    let mut device = Device::new_user(&cluster.nodes[minority[1]], "cyd");
    let inside = minority.map(|index| cluster.nodes[index].address());
    for outside in cluster.addresses().into_iter().filter(|address| !inside.contains(address)) {
        for node in inside {
            network.cut(node, outside);
            network.cut(outside, node);
        }
    }
    device.ask(Command::view_limit(3)).unwrap();

    network.heal();
    cluster.wait_voters(5);
    cluster.finish();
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
    wait_until("the leader to miss the others", || {
        cluster.nodes[old].members().iter().filter(|member| member["connected"] == true).count() == 1
    });
    // A leader that knows that it is alone appends nothing, so the outcome is certain.
    match client.send(&chat, "ann", "into the void") {
        Err(CallError::Refused(text)) => assert!(text.contains("1 of 3") && !text.contains("may or may not"), "{text}"),
        other => panic!("{other:?}"),
    }
    let other = &cluster.nodes[(old + 1) % 3];
    cluster.wait_new_leader(old);
    let mut there = Client::logged_in(other.address(), Codec::Samira1, "ann").unwrap();
    there.send(&chat, "ann", "meanwhile").unwrap();
    let term = other.status().unwrap().term;
    network.heal();
    cluster.wait_voters(3);
    assert_eq!(cluster.term(), term, "the returning leader disturbed the others");
    let shown = bob.messages(&chat, "bob").unwrap();
    let texts: Vec<_> = shown.iter().map(|message| message.content.as_str()).collect();
    assert_eq!(texts, ["before", "meanwhile"]);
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
