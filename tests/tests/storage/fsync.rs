//! Crashes and power loss just before or after an fsync, on one node or on all. Every acknowledged write must be on
//! disk.
//!
//! A killed process loses nothing that it has written, so half of the crashes here are power failures, which lose all
//! unsynced writes (see the `diskfaults` crate).

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;

use harness::cluster::{Cluster, Node, preload};
use harness::faults::disk::{BadDisk, cluster_on_bad_disks};
use harness::load::Load;
use harness::wait_until;

/// Rules that crash the node at an fsync or a write of its log.
const CRASH_RULES: [&str; 4] = [
    "log.db-wal fsync 1 kill-after",
    "log.db-wal fsync 2 cut-before",
    "log.db-wal fsync 2 cut-after",
    "log.db-wal write 2 tear",
];

/// Number of fsyncs at which a starting node is killed. It exceeds the number of fsyncs at startup.
const START_FSYNCS_MAX: usize = 20;

/// Sets a rule that ends the node, and waits until that has happened.
fn die(cluster: &Cluster, disk: &BadDisk, index: usize, rule: &str) {
    disk.set(rule);
    let status = cluster.nodes[index].wait_exit();
    assert_eq!(status.signal(), Some(9), "{status}");
    assert_eq!(disk.fired().len(), 1, "{rule}");
    disk.clear_faults();
}

fn finish(cluster: &Cluster, load: Load) {
    load.wait_for_more(50);
    load.end(cluster);
}

#[test]
#[ignore = "exhaustive"]
fn crash_at_any_fsync_keeps_acked_entries() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    for rule in CRASH_RULES {
        for of_leader in [true, false] {
            load.wait_for_more(20);
            let index = if of_leader { cluster.leader() } else { cluster.follower() };
            die(&cluster, &disks[index], index, rule);
            load.wait_for_more(20);
            cluster.restart(&[index]);
        }
    }
    finish(&cluster, load);
}

#[test]
#[ignore = "exhaustive"]
fn crash_at_any_startup_fsync_is_recoverable() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(100);
    let index = cluster.follower();
    let node = &cluster.nodes[index];
    node.kill();
    let mut crashes = 0;
    for number in 1..=START_FSYNCS_MAX {
        let cut = ["cut-before", "cut-after:7"][number % 2];
        disks[index].set(&format!("* fsync {number} {cut}"));
        let ready = node.spawn(None);
        // Under load the node fsyncs constantly, so it always dies. With the first numbers it dies during startup.
        wait_until("it to crash", || !node.is_running());
        drop(ready);
        crashes += disks[index].fired().len();
    }
    assert_eq!(crashes, START_FSYNCS_MAX, "it died of something else");
    disks[index].clear_faults();
    node.start(None);
    cluster.wait_voters(3);
    finish(&cluster, load);
}

#[test]
fn whole_cluster_power_loss_keeps_acked_writes() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 6);
    for cut in ["fsync 3 cut-before", "write 4 cut-after:2"] {
        load.wait_for_more(100);
        // Each node dies at one of its own calls. The second dies at the latest when it becomes a candidate, because it
        // fsyncs its vote.
        for disk in &disks {
            disk.set(&format!("* {cut}"));
        }
        wait_until("a majority to lose its power", || cluster.running().count() <= 1);
        // The last node cannot commit alone, and so may have nothing to write.
        cluster.running().for_each(Node::kill);
        assert!(disks.iter().map(|disk| disk.fired().len()).sum::<usize>() >= 2);
        disks.iter().for_each(BadDisk::clear_faults);
        cluster.restart(&[0, 1, 2]);
    }
    finish(&cluster, load);
}

/// Checks the simulated disk itself, on which the tests above depend.
#[test]
fn fault_injector_loses_exactly_the_unsynced_writes() {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().canonicalize().unwrap();
    fs::create_dir(dir.join("data")).unwrap();
    let run = |rules: &str| {
        fs::write(dir.join("data/file"), "old content").unwrap();
        fs::write(dir.join("rules"), rules).unwrap();
        // In a shell, `<>` opens a file for reading and writing, and each `printf` makes one write.
        Command::new("/bin/sh")
            .args(["-c", "exec 3<>data/file; printf new >&3; printf ' and longer than before' >&3; exit 0"])
            .current_dir(&dir)
            .envs(preload("diskfaults"))
            .env("DISKFAULTS_DIR", dir.join("data"))
            .env("DISKFAULTS_RULES", dir.join("rules"))
            .status()
            .unwrap()
    };
    let content = || fs::read_to_string(dir.join("data/file")).unwrap();
    assert!(run("* fsync 1 cut-before\n").success());
    assert_eq!(content(), "new and longer than before");
    assert_eq!(run("file write 2 kill-before\n").signal(), Some(9));
    assert_eq!(content(), "new content");
    assert_eq!(run("file write 2 tear\n").signal(), Some(9));
    assert_eq!(content(), "new and longer");
    for at in ["write 2 cut-before", "write 2 cut-after"] {
        assert_eq!(run(&format!("file {at}\n")).signal(), Some(9));
        assert_eq!(content(), "old content", "{at}");
    }
    assert!(run("other write 1 cut-after\n").success());
}
