//! Whole upgrades under writes, and the way back.

use std::fs;
use std::time::Duration;

use client_core::command::Command;
use client_core::model::Target;
use harness::cluster::{Cluster, Node, program_at, run_to_end};
use harness::device::Device;
use harness::legacy_client::Client;
use harness::load::Load;
use harness::oracle::stored_texts;
use harness::{now, wait_until};
use wire::codec::Codec;

use super::{Previous, install_this_release, is_ready, upgrade};

/// Upgrades each server as soon as the upgraded ones are ready. The leader is the one that tips the majority, as the manual
/// advises.
///
/// Returns the time from the start of that server until the cluster has acknowledged a write again. The writers at an older
/// server wait longer, because it holds a write for ten seconds before it gives up.
fn upgrade_in_turn(previous: Previous, count: usize) -> Duration {
    let mut cluster = previous.start_cluster(count);
    let mut devices =
        Vec::from_iter(cluster.nodes.iter().map(|node| Device::new_user(node, &format!("at-{}", node.name))));
    let load = Load::start(&cluster, 2 * count);
    load.wait_for_more(20);

    let began = now();
    let mut pause = None;
    let mut older = Vec::from_iter(0..count);
    for upgraded in 1..=count {
        let tips_majority = upgraded == count / 2 + 1;
        let leader = cluster.leader();
        let next = older.iter().position(|&index| (index == leader) == tips_majority).unwrap();
        let node = &mut cluster.nodes[older.remove(next)];
        node.stop();
        install_this_release(node);
        let started = now();
        node.start(None);
        if tips_majority {
            Client::signed_up(node.address(), Codec::Json, "first").unwrap();
            pause = Some(started.elapsed());
        }
        let are_ready = || (0..count).all(|index| older.contains(&index) || is_ready(&cluster.nodes[index]));
        wait_until("the upgraded servers to be ready", are_ready);

        load.wait_for_more(20);
        // A device that was logged out would be refused.
        for (device, node) in devices.iter_mut().zip(&cluster.nodes) {
            let to = Target::Username(format!("at-{}", node.name));
            device.ask_retrying(&Command::Send { to, text: format!("after step {upgraded}").into() });
        }
    }
    devices.iter_mut().for_each(Device::wait_written);
    cluster.wait_voters(count);
    for node in &cluster.nodes {
        assert_eq!(node.warnings(), "[]");
    }

    println!("all writers waited for {:.1?}", load.ledger.interruption(began));
    load.end(&cluster);
    let steps = Vec::from_iter((1..=count).map(|step| format!("after step {step}")));
    for node in &cluster.nodes {
        assert_eq!(stored_texts(&cluster.nodes[0], &format!("at-{0}_at-{0}", node.name)), steps);
    }
    pause.unwrap()
}

fn check_real_upgrade(count: usize) {
    let pause = upgrade_in_turn(Previous::Real, count);
    println!("writes resumed {pause:.1?} after the start");
    assert!(pause <= Duration::from_secs(5), "writes paused for {pause:?}");
}

#[test]
fn three_servers_are_upgraded_under_writes() {
    upgrade_in_turn(Previous::Emulated, 3);
}

#[test]
fn two_servers_are_upgraded_although_neither_release_has_a_majority_in_between() {
    let mut cluster = Previous::Emulated.start_cluster(2);
    upgrade(&mut cluster.nodes[1]);
    wait_until("the upgraded server to be ready", || is_ready(&cluster.nodes[1]));
    assert!(cluster.nodes[1].warnings().contains("Nobody can send until a majority runs one release. Upgrade it now"));

    upgrade(&mut cluster.nodes[0]);
    Client::with_conversation(cluster.nodes[1].address(), Codec::Json, ["ann", "bob"]).unwrap();
    cluster.finish();
}

#[test]
#[ignore = "compatibility"]
fn three_servers_of_the_previous_release_are_upgraded_under_writes() {
    check_real_upgrade(3);
}

#[test]
#[ignore = "compatibility"]
fn five_servers_of_the_previous_release_are_upgraded_under_writes() {
    check_real_upgrade(5);
}

/// Reinstalls the previous release on a stopped server, with an empty data directory.
fn downgrade(node: &mut Node) {
    fs::rename(&node.dir, node.dir.with_extension("upgraded")).unwrap();
    Previous::Real.install(node);
}

/// Runs a command of the release that is installed on `node`, which is the previous one.
fn run_previous(node: &Node, words: &[&str]) {
    let output = run_to_end(program_at(node.program.as_ref().unwrap()).args(words).arg("--data-dir").arg(&node.dir));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Signs up `text`, who writes it as a note. Returns the id of that conversation.
fn write(cluster: &Cluster, text: &str) -> String {
    let address = cluster.nodes[cluster.leader()].address();
    let (mut client, chat) = Client::with_notes(address, Codec::Json, text).unwrap();
    client.send(&chat, text, text).unwrap();
    chat
}

#[test]
#[ignore = "compatibility"]
fn first_upgraded_server_goes_back_without_a_loss() {
    let mut cluster = Previous::Real.start_cluster(3);
    upgrade(&mut cluster.nodes[2]);
    let chat = write(&cluster, "meanwhile");

    let node = &mut cluster.nodes[2];
    node.stop();
    Previous::Real.install(node);
    let refusal = node.fails(None, 1);
    assert!(refusal.contains("start it with a newer release"), "{refusal}");
    downgrade(node);
    cluster.nodes[2].start(Some(&cluster.nodes[0].invite()));
    cluster.wait_voters(3);
    cluster.finish();
    assert_eq!(stored_texts(&cluster.nodes[2], &chat), ["meanwhile"]);
}

#[test]
#[ignore = "compatibility"]
fn one_of_two_servers_goes_back_through_a_recovery_of_the_other() {
    let mut cluster = Previous::Real.start_cluster(2);
    let chat = write(&cluster, "before");
    upgrade(&mut cluster.nodes[1]);

    cluster.nodes.iter().for_each(Node::stop);
    downgrade(&mut cluster.nodes[1]);
    run_previous(&cluster.nodes[0], &["recover", "--yes"]);
    cluster.nodes[0].start(None);
    cluster.nodes[1].start(Some(&cluster.nodes[0].invite()));
    cluster.wait_voters(2);
    cluster.finish();
    assert_eq!(stored_texts(&cluster.nodes[1], &chat), ["before"]);
}

#[test]
#[ignore = "compatibility"]
fn upgraded_cluster_goes_back_through_its_backup() {
    let mut cluster = Previous::Real.start_cluster(3);
    let chat = write(&cluster, "before");
    let backup = cluster.profile("before-upgrade.backup");
    let backup = backup.to_str().unwrap();
    run_previous(&cluster.nodes[0], &["backup", backup]);
    cluster.nodes.iter_mut().for_each(upgrade);
    write(&cluster, "after");

    cluster.stop();
    cluster.nodes.iter_mut().for_each(downgrade);
    let [first, others @ ..] = &cluster.nodes[..] else { unreachable!() };
    run_previous(first, &["restore", backup, "--yes"]);
    first.start(None);
    for node in others {
        node.start(Some(&first.invite()));
    }
    cluster.wait_voters(3);
    cluster.finish();
    assert_eq!(stored_texts(&cluster.nodes[2], &chat), ["before"]);
}
