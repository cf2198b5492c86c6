//! A client in Python that is written from docs/wire.md alone, and reads the tables of that page when it runs. It is
//! tested with the golden files and with a real cluster.

use std::process::Command;

use tests::cluster::Cluster;
use tests::{not_run, python};

/// Runs a program of tests/python to its end, which must be a success. If Python is missing, prints that the test is
/// left out.
fn run(test: &str, program: &str, args: &[&str]) {
    if !Command::new("python3").arg("--version").output().is_ok_and(|output| output.status.success()) {
        return not_run(test, "the program `python3` is missing");
    }
    python::run(program, &mut python::program("python3", program, args));
}

#[test]
fn a_codec_made_of_the_page_reads_and_writes_every_golden() {
    run("a_codec_made_of_the_page_reads_and_writes_every_golden", "goldens.py", &["docs/wire.md", "snapshots/wire"]);
}

#[test]
fn a_client_made_of_the_page_chats_over_two_nodes() {
    let cluster = Cluster::start(3);
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.address().to_string()).collect();
    let leader = cluster.leader();
    let other = (leader + 1) % addresses.len();
    run(
        "a_client_made_of_the_page_chats_over_two_nodes",
        "check.py",
        &[&addresses[leader], &addresses[other], "docs/wire.md"],
    );
    cluster.settle();
    cluster.stop();
}
