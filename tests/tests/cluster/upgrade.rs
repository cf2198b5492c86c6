//! Upgrades: mixed-version clusters.
//!
//! `SAMIRA_TEST_CLUSTER_VERSION` simulates an earlier release by lowering the highest cluster version that a node
//! supports.

use harness::cluster::{Cluster, Node};
use harness::legacy_client::Client;
use harness::load::Load;
use harness::{v2_client, wait_until};
use wire::codec::Codec;
use wire::replication::command::CLUSTER_VERSION;
use wire::v2::admin::AdminAct;
use wire::v2::request::{Administer, Send};
use wire::v2::{Code, Reply, Request};

/// Environment variable that makes a node act as an earlier release.
const KNOWN: &str = "SAMIRA_TEST_CLUSTER_VERSION";

fn version(node: &Node) -> Option<u64> {
    node.admin("status").ok()?["rule_level"].as_u64()
}

/// Restarts a node as a release that supports cluster versions up to `known`.
fn restart_with_version(cluster: &mut Cluster, index: usize, known: u16) {
    cluster.nodes[index].stop();
    cluster.nodes[index].env = vec![(KNOWN.into(), known.to_string().into())];
    cluster.nodes[index].start(None);
    cluster.wait_voters(3);
}

/// Sends a write of the newest cluster version that added one, and returns the code of its refusal. The next write must succeed.
fn send_newest_write(node: &Node) -> Option<Code> {
    let mut client = v2_client::Client::logged_in(node.address(), Codec::Samira2, "pat").expect("the node serves");
    let (conversation, seq) = (client.open("pat").expect("notes are opened"), client.take_seq());
    let code = |reply: Reply<'_>| Ok(if let Reply::Error(error) = reply { Some(error.code) } else { None });
    let refusal = client
        .ask(
            Request::Administer(Administer { act: AdminAct::ResumeLogins.number(), seq, ..Administer::default() }),
            code,
        )
        .expect("the node answers");
    let next = Send { conversation, text: "next", seq: client.take_seq(), ..Send::default() };
    let next = client.ask(Request::Send(next), code).expect("the node answers");
    assert_eq!(next, None, "the first write has consumed its sequence number");
    refusal
}

#[test]
fn rolling_upgrade_under_load() {
    let before = CLUSTER_VERSION - 1;
    let mut cluster = Cluster::start_prepared(3, |node| {
        node.env.push((KNOWN.into(), before.to_string().into()));
    });
    let load = Load::start(&cluster, 4);
    // The leader is upgraded first, then downgraded once. A downgrade works until all nodes run the new release.
    let first = cluster.leader();
    for known in [CLUSTER_VERSION, before] {
        restart_with_version(&mut cluster, first, known);
        load.wait_for_more(50);
        assert_eq!(version(&cluster.nodes[first]), Some(before.into()));
        let warnings = cluster.nodes[first].admin("status").unwrap()["warnings"].to_string();
        assert_eq!(warnings.contains("run an older release"), known == CLUSTER_VERSION, "{warnings}");
        assert_eq!(send_newest_write(&cluster.nodes[first]), Some(Code::NotYet));
    }
    // The old node restarts last, so a node of the new release leads. It keeps the version that all voters support.
    for (index, known) in [(0, CLUSTER_VERSION), (1, CLUSTER_VERSION), (2, before)] {
        restart_with_version(&mut cluster, index, known);
        load.wait_for_more(50);
    }
    assert_eq!(version(&cluster.nodes[cluster.leader()]), Some(before.into()));
    restart_with_version(&mut cluster, 2, CLUSTER_VERSION);
    wait_until("the cluster version to rise", || {
        cluster.nodes.iter().all(|node| version(node) == Some(CLUSTER_VERSION.into()))
    });
    // Now the write is applied, and refused by its own rule.
    assert_eq!(send_newest_write(&cluster.nodes[first]), Some(Code::NotAllowed));
    load.wait_for_more(50);
    load.end(&cluster);
}

#[test]
fn release_below_the_cluster_version_exits_without_changes() {
    let mut cluster = Cluster::start(3);
    let old = vec![(KNOWN.to_owned(), (CLUSTER_VERSION - 1).to_string().into())];
    Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    cluster.settle();
    let index = cluster.follower();
    cluster.nodes[index].stop();
    cluster.nodes[index].env = old.clone();
    let printed = cluster.nodes[index].fails(None, 1);
    assert!(printed.contains("start this server with the release that the others run"), "{printed}");
    // Nor does it hold up the others.
    let other = &cluster.nodes[cluster.leader()];
    assert_eq!(version(other), Some(CLUSTER_VERSION.into()));
    let mut joiner = cluster.new_node("n4");
    joiner.env = old;
    let printed = joiner.fails(Some(&other.invite()), 1);
    assert!(printed.contains("start this server with the release that the others run"), "{printed}");
    for node in [&mut joiner, &mut cluster.nodes[index]] {
        node.env.clear();
        node.start(None);
    }
    cluster.nodes.push(joiner);
    cluster.wait_voters(4);
    cluster.settle();
}
