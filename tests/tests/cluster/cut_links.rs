//! Links between nodes that are cut in one or both directions, while all processes and their clients continue.

use tests::cluster::Cluster;
use tests::legacy_client::Client;
use tests::load::Load;
use tests::proxy::{self, Network};
use wire::codec::Codec;

/// Cuts the directions to one node (`deaf`) and from it (`mute`).
fn cut(cluster: &Cluster, network: &Network, node: usize, deaf: bool, mute: bool) {
    let address = |node: usize| cluster.nodes[node].address();
    for other in (0..cluster.nodes.len()).filter(|other| *other != node) {
        if deaf {
            network.cut(address(other), address(node));
        }
        if mute {
            network.cut(address(node), address(other));
        }
    }
}

/// Cuts the leader's links under load. Another node must take over, and all nodes must agree after the links are back.
fn replaced(deaf: bool, mute: bool) {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(100);
    let old = cluster.leader();
    cut(&cluster, &network, old, deaf, mute);
    cluster.wait_successor(old);
    load.wait_for_more(100);
    network.heal();
    cluster.wait_voters(3);
    load.wait_for_more(100);
    load.end(&cluster);
}

#[test]
fn a_leader_that_is_cut_off_is_replaced() {
    replaced(true, true);
}

#[test]
fn a_leader_that_is_not_heard_is_replaced() {
    replaced(false, true);
}

#[test]
fn a_leader_that_hears_nobody_is_replaced() {
    replaced(true, false);
}

#[test]
fn a_leader_that_is_cut_off_acknowledges_nothing_and_marks_what_it_shows() {
    let (cluster, network) = proxy::start(3);
    let old = cluster.leader();
    let (mut client, chat) = Client::acquainted(cluster.nodes[old].address(), Codec::Json, ["ann", "bob"]).unwrap();
    client.send(&chat, "ann", "before").unwrap();
    let mut bob = Client::logged_in(cluster.nodes[old].address(), Codec::Samira1, "bob").unwrap();
    cut(&cluster, &network, old, true, true);
    let reply = bob.chats_reply("bob").unwrap();
    assert!(reply.stale && reply.chats[0].unread_count == 1, "{reply:?}");
    client.send(&chat, "ann", "into the void").expect_err("nobody else can have stored it");
    let other = &cluster.nodes[(old + 1) % 3];
    cluster.wait_successor(old);
    let mut there = Client::logged_in(other.address(), Codec::Samira1, "ann").unwrap();
    there.send(&chat, "ann", "meanwhile").unwrap();
    network.heal();
    cluster.wait_voters(3);
    let shown = bob.messages(&chat, "bob").unwrap();
    let texts: Vec<_> = shown.iter().map(|message| message.content.as_str()).collect();
    assert!(texts.starts_with(&["before", "meanwhile"]), "{texts:?}");
    cluster.settle();
    cluster.stop();
}

#[test]
fn a_follower_that_hears_nobody_comes_back_without_an_election() {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(50);
    let (leader, follower) = (cluster.leader(), cluster.follower());
    let term = || cluster.nodes[leader].status().map(|status| status.term);
    let before = term();
    let mut client = Client::logged_in(cluster.nodes[follower].address(), Codec::Json, "client0").unwrap();
    cut(&cluster, &network, follower, true, false);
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
