//! A client in Python that is written from docs/wire.md alone, and reads the tables of that page when it runs. It is
//! tested with the golden files and with a real cluster.

use harness::cluster::Cluster;
use harness::python;

/// Runs a program in tests/python, which must succeed.
fn run(program: &str, args: &[&str]) {
    python::run(program, &mut python::program("python3", program, args));
}

#[test]
#[ignore = "third-party"]
fn codec_built_from_the_wire_spec_round_trips_every_golden() {
    run("goldens.py", &["docs/wire.md", "snapshots/wire"]);
}

#[test]
#[ignore = "third-party"]
fn client_built_from_the_wire_spec_chats_across_two_nodes() {
    let cluster = Cluster::start(3);
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.address().to_string()).collect();
    let leader = cluster.leader();
    let other = (leader + 1) % addresses.len();
    run("check.py", &[&addresses[leader], &addresses[other], "docs/wire.md"]);
    // check.py has created this account.
    assert!(cluster.nodes[leader].cli(&["account", "promote", "alice"]).status.success());
    run("bot.py", &[&addresses[other], "docs/wire.md", "alice", "alice's password"]);
    cluster.finish();
}
