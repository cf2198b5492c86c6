//! A server that is killed, stopped or runs out of disk space while it installs a snapshot. It must restart and catch
//! up, whatever the moment.

use std::fs;

use harness::cluster::{Cluster, Node};
use harness::faults::disk::BadDisk;
use harness::history::{fill, purge_log, short_log, writer_client};
use harness::legacy_client::Client;
use harness::oracle::Ledger;
use harness::ports::free_address;
use harness::wait_until;
use wire::codec::Codec;

/// Log length of the servers: entries between two snapshots, and entries kept.
const LOG_ENTRIES: &str = "32,32";

/// Rules that end a joining server. Earlier writes belong to its own empty databases.
const KILLS: [&str; 5] = [
    // These apply while the snapshot arrives, and when it is complete.
    "received.part write 3 kill-before",
    "received.part fsync 1 cut-after",
    // These apply while it is written into the database, and during its fsync.
    "state.db-wal write 400 cut-after:7",
    "state.db-wal write 2000 tear",
    "state.db write 300 cut-before:3",
];

/// Writes 3.6 MB of messages, so that a snapshot offers many moments to hit, and purges them from the running servers'
/// logs.
fn outgrow_the_log(cluster: &Cluster, writer: &mut Client) {
    fill(writer, 60, 60_000);
    purge_log(&Vec::from_iter(cluster.running()), writer, "scribe");
}

/// A single server with a history that is longer than its log.
fn long_history() -> Cluster {
    let cluster = Cluster::start_prepared(1, |node| node.env.push(short_log(LOG_ENTRIES)));
    outgrow_the_log(&cluster, &mut writer_client(&cluster));
    cluster
}

/// Checks that the cluster takes a write, and that all databases are then intact and hold the same messages.
fn finish(cluster: &Cluster) {
    Client::signed_up(cluster.nodes[cluster.leader()].address(), Codec::Json, "last").unwrap();
    cluster.finish();
    Ledger::default().check(&cluster.nodes);
}

/// A new server that has a join code and has not started.
fn joiner(cluster: &mut Cluster) -> (&Cluster, &Node, BadDisk, harness::cluster::Join) {
    let mut node = cluster.new_node(&format!("n{}", cluster.nodes.len() + 1));
    let disk = BadDisk::under(&mut node);
    // The address is fixed in advance, because the node may die before it can report one.
    node.set_address(free_address());
    let invitation = cluster.nodes[cluster.leader()].invite();
    cluster.nodes.push(node);
    (cluster, cluster.nodes.last().unwrap(), disk, invitation)
}

/// Files of snapshots that are left in a data directory.
fn leftovers(node: &Node) -> Vec<String> {
    let names = fs::read_dir(&node.dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.starts_with("received") || name.starts_with("snapshot")).collect()
}

#[test]
fn node_restarts_after_a_crash_during_snapshot_install() {
    let mut cluster = long_history();
    for (number, point) in KILLS.iter().enumerate() {
        let (cluster, node, disk, invitation) = joiner(&mut cluster);
        disk.set(point);
        drop(node.spawn(Some(&invitation)));
        node.wait_exit();
        assert_eq!(disk.fired().len(), 1, "{point} was not reached: {}", node.printed());
        disk.clear_faults();
        node.start(None);
        cluster.wait_voters(number + 2);
        assert_eq!(leftovers(node), [""; 0], "after {point}");
    }
    finish(&cluster);
}

#[test]
fn node_restarts_after_a_signal_during_snapshot_install() {
    let mut cluster = long_history();
    let (cluster, node, disk, invitation) = joiner(&mut cluster);
    disk.set("state.db-wal write 400 slow:2000");
    drop(node.spawn(Some(&invitation)));
    wait_until("the snapshot install to be under way", || !disk.fired().is_empty());
    node.interrupt();
    disk.clear_faults();
    node.start(None);
    cluster.wait_voters(2);
    assert_eq!(leftovers(node), [""; 0]);
    finish(cluster);
}

#[test]
fn lagging_follower_survives_crashes_during_snapshot_catch_up() {
    let mut disks = Vec::new();
    let cluster = Cluster::start_prepared(3, |node| {
        node.env.push(short_log(LOG_ENTRIES));
        disks.push(BadDisk::under(node));
    });
    let mut writer_client = writer_client(&cluster);
    let index = cluster.follower();
    let node = &cluster.nodes[index];
    // The follower has entries that are not durable in its state database yet.
    cluster.settle();
    node.kill();
    outgrow_the_log(&cluster, &mut writer_client);
    for point in
        ["received.part write 3 kill-before", "state.db-wal write 400 cut-before", "state.db write 300 cut-before:3"]
    {
        disks[index].set(point);
        drop(node.spawn(None));
        node.wait_exit();
        assert_eq!(disks[index].fired().len(), 1, "{point} was not reached: {}", node.printed());
        disks[index].clear_faults();
    }
    node.start(None);
    // A former voter is ready before it has caught up, and may still be installing a snapshot.
    wait_until("the last snapshot to be installed", || leftovers(node).is_empty());
    finish(&cluster);
}

#[test]
fn full_disk_only_delays_a_snapshot_install() {
    let mut cluster = long_history();
    {
        let (cluster, node, disk, invitation) = joiner(&mut cluster);
        // The disk is full while the snapshot arrives. The server continues, reports the missing space, and gets the
        // snapshot again later.
        disk.set("received.part grow 2+ enospc");
        let ready = node.spawn(Some(&invitation));
        wait_until("it to say what is missing", || {
            let printed = node.printed();
            printed.contains("too full to receive a snapshot: free") && printed.contains("MiB more")
        });
        wait_until("it to say what it waits for", || {
            node.printed().lines().any(|line| line.starts_with("waiting: ") && line.contains("too full to receive"))
        });
        wait_until("the rest to be removed", || leftovers(node).is_empty());
        let attempts = || cluster.nodes[0].printed().matches("a snapshot was not taken").count();
        wait_until("it to be tried again", || attempts() >= 2);
        assert!(attempts() <= 4, "it is retried without backoff");
        assert!(node.is_running());
        Client::signed_up(cluster.nodes[0].address(), Codec::Json, "meanwhile").unwrap();
        disk.clear_faults();
        node.wait_ready(&ready);
        cluster.wait_voters(2);
    }
    {
        let (cluster, node, disk, invitation) = joiner(&mut cluster);
        // The disk is full during the installation. The server ends with a message, and needs no second snapshot when
        // there is space.
        disk.set("state.db-wal grow 800+ enospc");
        drop(node.spawn(Some(&invitation)));
        assert_eq!(node.wait_end(), 1);
        let printed = node.printed();
        assert!(printed.contains("the disk is full: free some space, then restart this server"), "{printed}");
        let output = node.run_to_end(None);
        let printed = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success() && printed.contains("MiB more"), "{printed}");
        assert_eq!(leftovers(node), ["received.db"]);
        disk.clear_faults();
        node.start(None);
        cluster.wait_voters(3);
        assert!(node.printed().contains("installed a snapshot received before the restart"));
        assert_eq!(leftovers(node), [""; 0]);
    }
    finish(&cluster);
}

/// The installation outlasts both the timeout of an append and the leader's log.
#[test]
fn slow_install_under_load_needs_only_one_snapshot() {
    let mut cluster = long_history();
    let mut writer = Client::logged_in(cluster.nodes[0].address(), Codec::Json, "scribe").unwrap();
    let chat = writer.start_chat("scribe", "reader").unwrap();
    let (cluster, node, disk, invitation) = joiner(&mut cluster);
    let snapshots = || cluster.nodes[0].printed().matches("sending a snapshot").count();
    disk.set("state.db write 300 slow:7000");
    let ready = node.spawn(Some(&invitation));
    wait_until("a snapshot", || snapshots() > 0);
    wait_until("it to vote", || {
        for _ in 0..4 {
            writer.send(&chat, "scribe", "meanwhile").unwrap();
        }
        cluster.nodes[0].members().iter().all(|member| member["voter"] == true)
    });
    assert_eq!(snapshots(), 1);
    node.wait_ready(&ready);
    finish(cluster);
}

#[test]
fn deleted_text_is_erased_from_all_files_after_log_purge() {
    let cluster = Cluster::start_prepared(1, |node| node.env.push(short_log(LOG_ENTRIES)));
    let mut writer_client = writer_client(&cluster);
    let chat = writer_client.start_chat("scribe", "reader").unwrap();
    let secret = "a text that shall be gone";
    let places = |cluster: &Cluster| -> Vec<String> {
        let files = fs::read_dir(&cluster.nodes[0].dir).unwrap().map(|file| file.unwrap().path());
        let holds = |path: &std::path::PathBuf| {
            fs::read(path).is_ok_and(|bytes| bytes.windows(secret.len()).any(|window| window == secret.as_bytes()))
        };
        files.filter(holds).map(|path| path.file_name().unwrap().to_string_lossy().into_owned()).collect()
    };
    // The second text is too long for one page of the database.
    for text in [secret.to_owned(), secret.repeat(60)] {
        let mut client = Client::logged_in(cluster.nodes[0].address(), Codec::Json, "scribe").unwrap();
        client.send(&chat, "scribe", &text).unwrap();
        let shown = client.messages(&chat, "scribe").unwrap();
        assert_eq!(shown.last().unwrap().content, text);
        assert!(!places(&cluster).is_empty());
        client.delete_messages(&chat, "scribe", &[i64::try_from(shown.len()).unwrap() - 1]).unwrap();
    }
    wait_until("it to be gone from the state", || !places(&cluster).iter().any(|name| name.starts_with("state.db")));
    purge_log(&[&cluster.nodes[0]], &mut writer_client, "scribe");
    wait_until("it to be gone from everywhere", || places(&cluster).is_empty());
    cluster.stop();
    assert_eq!(places(&cluster), [""; 0]);
}
