//! Upgrades: servers of different releases in one cluster, and directories that earlier builds have left.
//!
//! An earlier release is one that knows fewer rules, which `SAMIRA_TEST_RULE_LEVEL` makes of the present one.

use std::fs;
use std::path::Path;

use tests::cluster::{Cluster, Node, copy_files};
use tests::legacy_client::Client;
use tests::load::Load;
use tests::wait_until;
use wire::codec::Codec;
use wire::replication::command::RULE_LEVEL;

/// SHA-256 of `secret`, the password of both people in the old directories.
const PASSWORD: &str = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

/// Variable that makes an earlier release of a node.
const KNOWN: &str = "SAMIRA_TEST_RULE_LEVEL";

fn level(node: &Node) -> Option<u64> {
    node.admin("status").ok()?["rule_level"].as_u64()
}

/// Stops a node, and starts it again as a release that knows these rules.
fn exchange(cluster: &mut Cluster, place: usize, known: u16) {
    cluster.nodes[place].stop();
    cluster.nodes[place].env = vec![(KNOWN.into(), known.to_string().into())];
    cluster.nodes[place].start(None);
    cluster.wait_voters(3);
}

#[test]
fn servers_are_upgraded_one_by_one_while_people_write() {
    let before = RULE_LEVEL - 1;
    let mut cluster = Cluster::start_prepared(3, |node| node.env.push((KNOWN.into(), before.to_string().into())));
    let load = Load::start(&cluster, 4);
    // The leader goes first, and once back to the old release. That works until all have the new one.
    let first = cluster.leader();
    for known in [RULE_LEVEL, before] {
        exchange(&mut cluster, first, known);
        load.wait_for_more(100);
        assert_eq!(level(&cluster.nodes[first]), Some(before.into()));
        let warnings = cluster.nodes[first].admin("status").unwrap()["warnings"].to_string();
        assert_eq!(warnings.contains("run an older release"), known == RULE_LEVEL, "{warnings}");
    }
    for place in 0..3 {
        exchange(&mut cluster, place, RULE_LEVEL);
        load.wait_for_more(100);
    }
    wait_until("the new rules to be in force", || {
        cluster.nodes.iter().all(|node| level(node) == Some(RULE_LEVEL.into()))
    });
    load.wait_for_more(100);
    load.end(&cluster);
}

#[test]
fn a_release_that_knows_too_little_stops_and_changes_nothing() {
    let mut cluster = Cluster::start(3);
    let old = vec![(KNOWN.to_owned(), (RULE_LEVEL - 1).to_string().into())];
    Client::acquainted(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    cluster.settle();
    let place = cluster.follower();
    cluster.nodes[place].stop();
    cluster.nodes[place].env = old.clone();
    let printed = cluster.nodes[place].fails(None, 1);
    assert!(printed.contains("start this server with the release that the others run"), "{printed}");
    // Nor does it hold up the others.
    let other = &cluster.nodes[cluster.leader()];
    assert_eq!(level(other), Some(RULE_LEVEL.into()));
    let mut newcomer = cluster.new_node("n4");
    newcomer.env = old;
    let printed = newcomer.fails(Some(&other.invite()), 1);
    assert!(printed.contains("start this server with the release that the others run"), "{printed}");
    for node in [&mut newcomer, &mut cluster.nodes[place]] {
        node.env.clear();
        node.start(None);
    }
    cluster.nodes.push(newcomer);
    cluster.wait_voters(4);
    cluster.settle();
}

#[test]
fn directories_of_earlier_builds_go_on() {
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
