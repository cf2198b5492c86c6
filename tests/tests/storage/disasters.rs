//! One test for each row of the failure table in `docs/operations/troubleshooting.md`. Each applies the documented
//! remedy under load and prints how long writes were unavailable.

use std::fs;
use std::path::Path;
use std::time::Instant;

use client_core::command::Command;
use serde_json::json;
use tests::cluster::{Cluster, Node, bare_command, run_to_end};
use tests::device::{Device, link};
use tests::faults::clock::cluster_with_clocks;
use tests::faults::disk::cluster_on_bad_disks;
use tests::faults::proxy;
use tests::faults::proxy::Direction;
use tests::legacy_client::Client;
use tests::load::Load;
use tests::{now, wait_until};
use wire::codec::Codec;

const MANUAL: &str = include_str!("../../../docs/operations/troubleshooting.md");

/// Events of the table, each with its test.
const EVENTS: [&str; 11] = [
    "a server dies",
    "the disk of a server is wiped or lost",
    "the databases of a server are lost or damaged",
    "a disk is full",
    "a disk is slow",
    "two of three servers are permanently lost",
    "all servers are gone",
    "all servers change address",
    "a clock is wrong",
    "the network is partitioned",
    "a machine is stolen",
];

/// Checks that the manual has the event, and prints the time since `began`.
fn report(event: &str, began: Instant) {
    assert!(EVENTS.contains(&event));
    println!("{event}: people can write again after {:?}", began.elapsed());
}

/// Runs a command as the manual has it, with the data directory of a server.
fn run(words: &[&str], directory: &Path) {
    let output = run_to_end(bare_command().args(words).arg("--data-dir").arg(directory));
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Waits until somebody can write through this server.
fn wait_writable(node: &Node, name: &str) {
    wait_until("a write", || {
        let mut client = Client::connect(node.address(), Codec::Json);
        client.as_mut().is_ok_and(|client| client.signup(name).is_ok())
    });
}

/// An address that lets the system choose the port.
fn anywhere() -> std::net::SocketAddr {
    ([127, 0, 0, 1], 0).into()
}

#[test]
fn failure_table_matches_the_tested_events() {
    let (_, table) = MANUAL.split_once("| Event | What happens | What to do |\n|---|---|---|\n").unwrap();
    let rows = table.lines().take_while(|line| line.starts_with("| "));
    let events: Vec<&str> = rows.map(|row| row.split(" | ").next().unwrap().trim_start_matches("| ")).collect();
    assert_eq!(events, EVENTS);
}

#[test]
fn writes_resume_after_a_server_crash() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(100);
    let leader = cluster.leader();
    cluster.nodes[leader].kill();
    let began = now();
    wait_writable(&cluster.nodes[(leader + 1) % 3], "ann");
    report("a server dies", began);
    cluster.restart(&[leader]);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_disk_is_wiped() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    let (lost, other) = (&cluster.nodes[cluster.follower()], &cluster.nodes[cluster.leader()]);
    lost.kill();
    fs::remove_dir_all(&lost.dir).unwrap();
    let began = now();
    // The old member can be replaced once it has been unreachable for some seconds.
    lost.start(Some(&other.invite()));
    cluster.wait_voters(3);
    report("the disk of a server is wiped or lost", began);
    load.wait_for_more(100);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_server_loses_its_databases() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    let lost = &cluster.nodes[cluster.follower()];
    lost.kill();
    fs::remove_file(lost.dir.join("state.db")).unwrap();
    let began = now();
    lost.start(None);
    cluster.wait_voters(3);
    report("the databases of a server are lost or damaged", began);
    load.wait_for_more(100);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_full_disk() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    let full = cluster.leader();
    disks[full].set("* grow 1+ enospc");
    let began = now();
    assert_eq!(cluster.nodes[full].wait_end(), 1);
    assert!(cluster.nodes[full].printed().contains("free some space, then restart this server"));
    wait_writable(&cluster.nodes[(full + 1) % 3], "ann");
    report("a disk is full", began);
    disks[full].clear_faults();
    cluster.restart(&[full]);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_slow_disk() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    let slow = cluster.leader();
    disks[slow].set("* flush 1+ slow:300");
    let began = now();
    load.wait_for_more(20);
    report("a disk is slow", began);
    // The manual's remedy: let another node lead while the disk is investigated.
    cluster.nodes[slow].stop();
    load.wait_for_more(100);
    disks[slow].clear_faults();
    cluster.restart(&[slow]);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_permanent_loss_of_two_of_three_servers() {
    let mut cluster = Cluster::start(3);
    Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    cluster.settle();
    cluster.kill_together(&[0, 1, 2]);
    let began = now();
    cluster.nodes.drain(1..).for_each(|lost| fs::remove_dir_all(lost.dir).unwrap());
    run(&["recover", "--plan"], &cluster.nodes[0].dir);
    run(&["recover", "--yes"], &cluster.nodes[0].dir);
    cluster.nodes[0].start(None);
    wait_writable(&cluster.nodes[0], "carol");
    report("two of three servers are permanently lost", began);
    cluster.add_node();
    cluster.add_node();
    cluster.wait_voters(3);
    cluster.finish();
}

#[test]
fn writes_resume_after_loss_of_all_servers() {
    let mut cluster = Cluster::start(1);
    Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    let file = cluster.nodes[0].dir.with_extension("backup");
    let file = file.to_str().unwrap();
    run(&["backup", file], &cluster.nodes[0].dir);
    let lost = cluster.nodes.remove(0);
    lost.kill();
    fs::remove_dir_all(&lost.dir).unwrap();
    let began = now();
    run(&["restore", file, "--yes"], &lost.dir);
    cluster.start_node(lost, None);
    assert!(Client::logged_in(cluster.nodes[0].address(), Codec::Json, "ann").is_ok(), "she is in the backup");
    wait_writable(&cluster.nodes[0], "carol");
    report("all servers are gone", began);
    cluster.stop();
}

#[test]
fn writes_resume_after_all_addresses_change() {
    let mut cluster = Cluster::start(3);
    cluster.stop();
    let began = now();
    cluster.nodes.iter_mut().for_each(|node| node.set_address(anywhere()));
    cluster.nodes[0].start(None);
    let first = cluster.nodes[0].address().to_string();
    cluster.nodes[1..].iter_mut().for_each(|node| node.args.extend(["--peers".into(), first.clone()]));
    cluster.restart(&[1, 2]);
    wait_writable(&cluster.nodes[0], "ann");
    report("all servers change address", began);
    cluster.finish();
}

#[test]
fn writes_continue_with_a_wrong_clock() {
    let (cluster, clocks) = cluster_with_clocks(3);
    let load = Load::start(&cluster, 4);
    let (wrong, other) = (cluster.follower(), cluster.leader());
    clocks[wrong].move_by(3600);
    let began = now();
    load.wait_for_more(100);
    report("a clock is wrong", began);
    let name = &cluster.nodes[wrong].name;
    let note = || {
        let status = cluster.nodes[other].admin("status").unwrap();
        let members = status["members"].as_array().unwrap().clone();
        members.into_iter().find(|member| member["name"] == **name).unwrap()["note"].to_string()
    };
    wait_until("the others to say so", || note().contains("ahead of this server's: set them right"));
    clocks[wrong].move_by(0);
    wait_until("the note to go", || note() == "null");
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_network_partition() {
    let (cluster, network) = proxy::start(3);
    let load = Load::start(&cluster, 6);
    let alone = cluster.leader();
    let mut stranded = Device::new_user(&cluster.nodes[alone], "cyd");
    network.isolate(&cluster, alone, Direction::Both);
    let began = now();
    wait_writable(&cluster.nodes[(alone + 1) % 3], "ann");
    report("the network is partitioned", began);
    // A client of the isolated server can still reach the others, and fails over to them.
    stranded.ask(Command::view_limit(3)).unwrap();
    println!("a client of the server that was cut off can write after {:?}", began.elapsed());
    drop(stranded);
    network.heal();
    cluster.wait_voters(3);
    load.end(&cluster);
}

#[test]
fn writes_resume_after_a_machine_is_stolen() {
    let mut cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    let pin = |node: &Node| link(node).pin.unwrap().to_string();
    let (stolen, old) = (cluster.nodes.remove(cluster.follower()), pin(&cluster.nodes[0]));
    stolen.kill();
    let began = now();
    run(&["members", "remove", &stolen.name, "--yes"], &cluster.nodes[0].dir);
    cluster.wait_voters(2);
    run(&["ca", "rotate"], &cluster.nodes[0].dir);
    run(&["ca", "rotate", "--finish", "--yes"], &cluster.nodes[0].dir);
    assert_ne!(pin(&cluster.nodes[0]), old);
    let status = cluster.nodes[0].ask(&json!({ "command": "members" })).unwrap();
    assert_eq!(status["removed"].as_array().unwrap().len(), 1);
    report("a machine is stolen", began);
    load.wait_for_more(100);
    load.end(&cluster);
}
