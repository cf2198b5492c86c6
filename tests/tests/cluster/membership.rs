//! Tests of accepted and refused joins.

use harness::cluster::{Cluster, Join};
use harness::legacy_client::Client;
use harness::load::Load;
use harness::ports::free_address;
use wire::codec::Codec;

#[test]
fn unknown_and_used_join_codes_are_refused_with_a_remedy() {
    let (mut cluster, other_cluster) = (Cluster::start(1), Cluster::start(1));
    let good = cluster.nodes[0].invite();
    let (pin, secret) = good.code.split_once('-').unwrap();

    // The cluster is right and the secret is wrong, as with a code that expired and was removed.
    let other: String = secret.chars().map(|c| if c == 'a' { 'b' } else { 'a' }).collect();
    let unknown = Join { peer: good.peer.clone(), code: format!("{pin}-{other}") };
    let printed = cluster.new_node("x1").refused(&unknown);
    assert!(printed.contains("unknown join code") && printed.contains("node join-code"), "{printed}");

    // This code belongs to another cluster. Its pin does not match, so the secret is not sent.
    let foreign = Join { peer: good.peer.clone(), code: other_cluster.nodes[0].invite().code };
    cluster.new_node("x2").refused(&foreign);

    // Without a code the node does not start.
    let mut node = cluster.new_node("x3");
    node.args = ["--peers".into(), good.peer.clone()].into();
    let output = node.run_to_end(None);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && printed.contains("--join-code"), "{printed}");

    // The first code is still valid, but only once.
    cluster.join("n2", &good);
    cluster.wait_voters(2);
    let printed = cluster.new_node("n3").refused(&good);
    assert!(printed.contains("used by another server") && printed.contains("join-code"), "{printed}");
    cluster.stop();
    other_cluster.stop();
}

#[test]
fn joining_through_a_non_member_is_explained() {
    let mut cluster = Cluster::start(1);
    let join = cluster.nodes[0].invite();
    let member = cluster.nodes[0].address();
    cluster.nodes[0].stop();
    let mut joiner = cluster.new_node("n2");
    // The joining node contacts the member, whose port is now closed, and itself.
    joiner.set_address(free_address());
    let peer = format!("{member},{}", joiner.address());
    let ready = joiner.spawn(Some(&Join { peer, code: join.code }));
    cluster.nodes.push(joiner);
    cluster.nodes[1].wait_printed("that server has not joined a cluster yet");
    cluster.nodes[1]
        .wait_printed("no answer over UDP; check that the server is running and that no firewall blocks UDP");
    let printed = cluster.nodes[1].printed();
    assert!(
        printed.contains("waiting for a server to join through") && printed.contains(&member.to_string()),
        "{printed}"
    );
    cluster.nodes[0].start(None);
    cluster.nodes[1].wait_ready(&ready);
    cluster.wait_voters(2);
    cluster.stop();
}

#[test]
fn cluster_grows_to_five_via_any_member_and_tolerates_two_crashes() {
    let mut cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(50);

    let follower = cluster.follower();
    cluster.join("n4", &cluster.nodes[follower].invite());
    cluster.wait_voters(4);

    cluster.nodes[0].kill();
    load.wait_for_more(50);
    cluster.join("n5", &cluster.nodes[1].invite());
    cluster.wait_voters(5);
    cluster.restart(&[0]);

    // Five voters tolerate that two die at the same instant.
    let pair = [cluster.leader(), cluster.follower()];
    cluster.kill_together(&pair);
    load.wait_for_more(50);
    cluster.restart(&pair);
    Client::signed_up(cluster.nodes[4].address(), Codec::Samira1, "late").unwrap();
    load.end(&cluster);
}
