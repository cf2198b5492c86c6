//! Upgrades: mixed-version clusters, and data directories from earlier builds.
//!
//! `SAMIRA_TEST_RULE_LEVEL` simulates an earlier release by lowering the highest cluster version that a node supports.

use std::fs;
use std::path::Path;

use tests::cluster::{Cluster, Node, copy_files};
use tests::legacy_client::Client;
use tests::load::Load;
use tests::wait_until;
use wire::codec::Codec;
use wire::replication::command::CLUSTER_VERSION;

/// SHA-256 of `secret`, the password of both people in the old directories.
const PASSWORD: &str = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

/// Environment variable that makes a node act as an earlier release.
const KNOWN: &str = "SAMIRA_TEST_RULE_LEVEL";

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

#[test]
fn rolling_upgrade_under_load() {
    let before = CLUSTER_VERSION - 1;
    let mut cluster = Cluster::start_prepared(3, |node| node.env.push((KNOWN.into(), before.to_string().into())));
    let load = Load::start(&cluster, 4);
    // The leader is upgraded first, then downgraded once. A downgrade works until all nodes run the new release.
    let first = cluster.leader();
    for known in [CLUSTER_VERSION, before] {
        restart_with_version(&mut cluster, first, known);
        load.wait_for_more(100);
        assert_eq!(version(&cluster.nodes[first]), Some(before.into()));
        let warnings = cluster.nodes[first].admin("status").unwrap()["warnings"].to_string();
        assert_eq!(warnings.contains("run an older release"), known == CLUSTER_VERSION, "{warnings}");
    }
    for index in 0..3 {
        restart_with_version(&mut cluster, index, CLUSTER_VERSION);
        load.wait_for_more(100);
    }
    wait_until("the cluster version to rise", || {
        cluster.nodes.iter().all(|node| version(node) == Some(CLUSTER_VERSION.into()))
    });
    load.wait_for_more(100);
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

#[test]
fn data_directories_of_earlier_builds_still_work() {
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("old");
    let mut builds = 0;
    for build in fs::read_dir(old).unwrap() {
        let mut cluster = Cluster::empty();
        let node = cluster.new_node("n1");
        copy_files(&build.unwrap().path(), &node.dir);
        let node = cluster.start_node(node, None);
        let mut ann = Client::connect(node.address(), Codec::Json).unwrap();
        ann.login_with("ann", PASSWORD).unwrap();
        let chat = ann.start_chat("ann", "bob").unwrap();
        let texts = |client: &mut Client| -> Vec<String> {
            client.messages(&chat, "ann").unwrap().into_iter().map(|message| message.content).collect()
        };
        assert_eq!(texts(&mut ann), ["written before the upgrade", "I have read it", "https://example.org/ ✓"]);
        ann.send(&chat, "ann", "written after it").unwrap();
        assert_eq!(texts(&mut ann).len(), 4);
        cluster.stop();
        builds += 1;
    }
    assert!(builds > 0);
}
