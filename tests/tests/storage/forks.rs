//! Misuse of the recovery tools: beside a live cluster, twice, or without confirmation.

use std::fs;
use std::io::Write;

use harness::cluster::{Cluster, Node, bare_command, copy_files, run_to_end};
use harness::faults::proxy;
use harness::legacy_client::Client;
use harness::oracle::stored_texts;
use harness::{terminal, wait_until};
use wire::codec::Codec;

#[track_caller]
fn succeeds(words: &[&str], node: &Node) {
    let output = node.cli(words);
    assert!(output.status.success(), "{output:?}");
}

/// Runs a command that must fail, and returns its standard error.
#[track_caller]
fn refused(words: &[&str], node: &Node) -> String {
    let output = node.cli(words);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

/// Makes a backup with keys beside the node's directory. Returns the paths of the backup and of its passphrase.
fn back_up(node: &Node) -> [String; 2] {
    let [file, secret] = ["backup", "secret"].map(|end| node.dir.with_extension(end).to_str().unwrap().to_owned());
    fs::write(&secret, "correct horse").unwrap();
    succeeds(&["backup", &file, "--passphrase-file", &secret], node);
    [file, secret]
}

/// Waits until each node reports a fork in `status`, `doctor` and its log. None of them may stop or lose its CA key.
fn wait_for_fork_reports(nodes: &[&Node]) {
    wait_until("every server to report the fork", || {
        nodes.iter().for_each(|node| assert!(node.is_running(), "{} has stopped", node.name));
        nodes.iter().all(|node| node.status().is_some_and(|status| !status.forks.is_empty()))
    });
    for node in nodes {
        for command in ["status", "doctor"] {
            let output = node.cli(&[command]);
            assert!(String::from_utf8_lossy(&output.stdout).contains("FORK: "), "{output:?}");
            assert_eq!(output.status.code(), Some(if command == "status" { 4 } else { 1 }), "{output:?}");
        }
        node.wait_printed("FORK: ");
        assert!(node.dir.join("ca.key").exists());
    }
}

/// Waits until a load balancer would send everybody to the larger side of a fork.
fn wait_for_readiness(larger: &[&Node], smaller: &Node) {
    wait_until("only the larger side to be ready", || {
        larger.iter().all(|node| node.cli(&["ready"]).status.success())
            && smaller.cli_stdout(&["ready"]).contains("FORK")
    });
}

#[test]
fn recover_and_restore_are_refused_while_a_majority_answers() {
    let cluster = Cluster::start(3);
    cluster.settle();
    let [file, secret] = back_up(&cluster.nodes[0]);
    let stopped = &cluster.nodes[2];
    stopped.stop();
    assert!(refused(&["recover", "--yes"], stopped).contains("still has a majority"));
    let elsewhere = cluster.new_node("elsewhere");
    for keys in [&[][..], &["--new-ca"]] {
        let error =
            refused(&[&["restore", &file, "--yes", "--passphrase-file", &secret][..], keys].concat(), &elsewhere);
        assert!(error.contains("still has a majority") && error.contains("--drill"), "{error}");
    }
    stopped.start(None);
    cluster.wait_voters(3);
    cluster.settle();
}

#[test]
fn majority_keeps_serving_after_recover_on_a_partitioned_server() {
    let (cluster, network) = proxy::start(3);
    let [a, b, c] = &cluster.nodes[..] else { unreachable!() };
    let chat = Client::signed_up(a.address(), Codec::Json, "ann").unwrap().start_chat("ann", "ann").unwrap();
    cluster.settle();
    c.stop();
    let send = |text| Client::logged_in(a.address(), Codec::Json, "ann").unwrap().send(&chat, "ann", text).unwrap();
    send("without c");
    [a, b].iter().for_each(|node| network.close(node.address()));
    succeeds(&["recover", "--yes"], c);
    [a, b].iter().for_each(|node| network.open(node.address()));
    c.start(None);
    wait_for_fork_reports(&[a, b, c]);
    wait_for_readiness(&[a, b], c);
    b.kill();
    b.start(None);
    send("after a restart");
    wait_until("both messages", || stored_texts(b, &chat) == ["without c", "after a restart"]);
}

#[test]
fn majority_survives_a_restore_at_a_member_address() {
    let cluster = Cluster::start(3);
    cluster.settle();
    let [a, b, c] = &cluster.nodes[..] else { unreachable!() };
    let [file, secret] = back_up(a);
    cluster.kill_together(&[0, 1, 2]);
    let mut restored = cluster.new_node("restored");
    succeeds(&["restore", &file, "--passphrase-file", &secret, "--yes"], &restored);
    cluster.restart(&[1, 2]);
    restored.set_address(a.address());
    restored.start(None);
    wait_for_fork_reports(&[b, c, &restored]);
    wait_for_readiness(&[b, c], &restored);
    restored.stop();
    a.start(None);
    cluster.wait_voters(3);
    cluster.settle();
}

#[test]
fn restore_drill_at_a_member_address_is_a_separate_cluster() {
    let cluster = Cluster::start(3);
    let [a, b, _] = &cluster.nodes[..] else { unreachable!() };
    Client::signed_up(a.address(), Codec::Json, "ann").unwrap();
    let [file, secret] = back_up(a);
    let mut drill = cluster.new_node("drill");
    succeeds(&["restore", &file, "--passphrase-file", &secret, "--drill"], &drill);
    a.stop();
    drill.set_address(a.address());
    drill.start(None);
    Client::logged_in(drill.address(), Codec::Json, "ann").unwrap();
    let [drilled, real] = [&drill, b].map(|node| node.admin("status").unwrap());
    assert_ne!(drilled["cluster_id"], real["cluster_id"]);
    assert_ne!(fs::read(drill.dir.join("ca.crt")).unwrap(), fs::read(b.dir.join("ca.crt")).unwrap());
    b.wait_printed("another server answers there");
    drill.stop();
    a.start(None);
    cluster.wait_voters(3);
    assert!(b.status().unwrap().forks.is_empty());
}

#[test]
fn two_recovered_survivors_and_their_new_members_report_the_fork() {
    let mut cluster = Cluster::start_with_args(3, &["--admin-http", "127.0.0.1:0"]);
    cluster.settle();
    cluster.kill_together(&[0, 1, 2]);
    cluster.nodes.truncate(2);
    cluster.nodes.iter().for_each(|node| succeeds(&["recover", "--yes"], node));
    cluster.start_together(&[0, 1]);
    let invitation = cluster.nodes[0].invite();
    cluster.join("new", &invitation);
    let [a, b, new] = &cluster.nodes[..] else { unreachable!() };
    wait_until("the new member to get the CA key", || new.dir.join("ca.key").exists());
    wait_for_fork_reports(&[a, b, new]);
    let (_, metrics) = a.http_get("/metrics");
    assert!(metrics.lines().any(|line| line == "samira_forks 1.0"), "{metrics}");
    assert_eq!(a.status().unwrap().forks[0]["name"], b.name.as_str());
}

#[test]
fn two_recoveries_of_the_same_files_have_different_state_hashes() {
    let cluster = Cluster::start(1);
    cluster.finish();
    let copy = cluster.new_node("copy");
    copy_files(&cluster.nodes[0].dir, &copy.dir);
    let [one, other] = [&cluster.nodes[0], &copy].map(|node| {
        succeeds(&["recover", "--yes"], node);
        serde_json::from_slice::<serde_json::Value>(&node.cli(&["recover", "--plan", "--json"]).stdout).unwrap()
    });
    assert_eq!(one["applied"], other["applied"]);
    assert_ne!(one["state_hash"], other["state_hash"]);
}

#[test]
fn destructive_commands_show_their_consequences_and_need_confirmation() {
    let cluster = Cluster::start(2);
    let [a, b] = &cluster.nodes[..] else { unreachable!() };
    Client::signed_up(a.address(), Codec::Json, "ann").unwrap();
    let [file, secret] = back_up(a);
    let asks = |words: &[&str], node: &Node, consequence: &str| {
        let error = refused(words, node);
        assert!(error.contains(consequence) && error.contains("Add --yes"), "{error}");
        let (mut keyboard, stdin) = terminal::open();
        keyboard.write_all(b"\n").unwrap();
        let output = run_to_end(bare_command().args(words).arg("--data-dir").arg(&node.dir).stdin(stdin));
        assert!(String::from_utf8_lossy(&output.stderr).contains("not confirmed"), "{output:?}");
    };
    asks(&["members", "remove", &b.name], a, "Voters left: n1.");
    asks(&["account", "delete", "ann"], a, "unread messages");
    cluster.kill_together(&[0, 1]);
    asks(&["recover"], a, "No answer from: n2");
    asks(&["restore", &file, "--passphrase-file", &secret], &cluster.new_node("empty"), "messages after");
    cluster.start_together(&[0, 1]);
    cluster.wait_voters(2);
    Client::logged_in(b.address(), Codec::Json, "ann").unwrap();
    succeeds(&["ca", "rotate"], a);
    asks(&["ca", "rotate", "--finish"], a, "new client link");
    succeeds(&["ca", "rotate", "--finish", "--yes"], a);
}
