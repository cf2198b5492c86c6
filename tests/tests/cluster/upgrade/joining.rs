//! A server joins only a cluster of its own release.

use harness::cluster::Cluster;

use super::{Previous, install_this_release, upgrade};

const ADVICE: &str = "install the same release on both. The join code is still valid";

fn check_newer_server_waits(previous: Previous) {
    let mut cluster = previous.start_cluster(1);
    let joiner = cluster.new_node("n2");
    let ready = joiner.spawn(Some(&cluster.nodes[0].invite()));
    joiner.wait_printed(ADVICE);
    assert_eq!(cluster.nodes[0].members().len(), 1);

    upgrade(&mut cluster.nodes[0]);
    joiner.wait_ready(&ready);
    cluster.nodes.push(joiner);
    cluster.wait_voters(2);
    cluster.finish();
}

fn check_older_server_keeps_its_code(previous: Previous, advice: &str) {
    let mut cluster = Cluster::start(1);
    let join = cluster.nodes[0].invite();
    let mut joiner = cluster.new_node("n2");
    previous.install(&mut joiner);
    let _ready = joiner.spawn(Some(&join));
    joiner.wait_printed(advice);
    assert_eq!(cluster.nodes[0].members().len(), 1);

    joiner.stop();
    install_this_release(&mut joiner);
    cluster.start_node(joiner, Some(&join));
    cluster.wait_voters(2);
    cluster.finish();
}

#[test]
fn server_of_another_release_waits_with_its_join_code() {
    check_newer_server_waits(Previous::Emulated);
    check_older_server_keeps_its_code(Previous::Emulated, ADVICE);
}

#[test]
#[ignore = "compatibility"]
fn previous_release_neither_admits_nor_joins_this_one() {
    check_newer_server_waits(Previous::Real);
    check_older_server_keeps_its_code(Previous::Real, "compare the versions");
}
