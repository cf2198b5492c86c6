//! Automatic rejoin: a server that has lost its databases rejoins under a new id, and no other node can do so in its
//! name.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use harness::cluster::{Cluster, copy_files};
use harness::legacy_client::Client;
use harness::load::Load;
use harness::{WAIT_TIMEOUT, wait_until};
use rusqlite::Connection;
use wire::codec::Codec;

const DATABASES: [&str; 2] = ["log.db", "state.db"];

fn lose(directory: &Path) {
    for database in DATABASES {
        for ending in ["", "-wal", "-shm"] {
            let _ = fs::remove_file(directory.join(format!("{database}{ending}")));
        }
    }
}

/// Directories with the files of lost identities.
fn lost_directories(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with("lost-")).collect()
}

#[test]
fn node_with_lost_databases_rejoins_automatically_under_load() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(300);
    let harms: [&dyn Fn(&Path); 2] = [&lose, &|directory| {
        let log = File::options().write(true).open(directory.join("log.db"));
        log.unwrap().set_len(100).unwrap();
    }];
    for (index, harm) in [cluster.leader(), cluster.follower()].into_iter().zip(harms) {
        let node = &cluster.nodes[index];
        let (before, losses) = (node.id(), lost_directories(&node.dir).len());
        node.kill();
        harm(&node.dir);
        node.start(None);
        cluster.wait_voters(3);
        assert_ne!(node.id(), before, "it has lost acknowledged entries, so it needs a new id");
        assert!(node.printed().contains("THE DATA OF THIS SERVER IS LOST"));
        wait_until("its banner", || {
            node.printed().rsplit("REJOINED").take(1).any(|end| end.contains("To add a server"))
        });
        assert!(!node.printed().contains("needs 3 of 4"), "it does not count its former self");
        let moved = lost_directories(&node.dir);
        assert_eq!(moved.len(), losses + 1);
        assert!(moved.iter().any(|lost| lost.ends_with(format!("lost-{before}")) && lost.join("node.json").exists()));
        load.wait_for_more(100);
    }
    load.end(&cluster);
}

#[test]
fn messages_that_a_rejoin_has_set_aside_are_erased_within_a_day() {
    let cluster = Cluster::start(3);
    let node = &cluster.nodes[cluster.follower()];
    node.kill();
    fs::remove_file(node.dir.join("log.db")).unwrap();
    node.start(None);
    cluster.wait_voters(3);
    let lost = lost_directories(&node.dir).remove(0);
    assert!(lost.join("state.db").exists(), "the operator has no time to look at it");

    node.stop();
    fs::write(lost.join("minutes-kept"), (12 * 60).to_string()).unwrap();
    node.start(None);
    let is_database = |entry: fs::DirEntry| entry.file_name().to_string_lossy().contains(".db");
    wait_until("the databases to be erased", || !fs::read_dir(&lost).unwrap().flatten().any(is_database));
    assert!(lost.join("node.json").exists(), "the loss no longer counts");
}

#[test]
fn node_that_missed_a_ca_rotation_rejoins_automatically() {
    let cluster = Cluster::start(3);
    let [away, other, _] = &cluster.nodes[..] else { unreachable!() };
    wait_until("the others' signatures", || away.dir.join("endorsements").exists());
    away.stop();
    cluster.leader();
    for words in [&["ca", "rotate"][..], &["ca", "rotate", "--finish", "--yes"]] {
        assert!(other.cli(words).status.success());
    }
    lose(&away.dir);
    away.start(None);
    cluster.wait_voters(3);
    cluster.finish();
}

#[test]
fn node_that_detects_divergence_rejoins_automatically() {
    let cluster = Cluster::start(3);
    Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    cluster.settle();
    let node = &cluster.nodes[cluster.follower()];
    let before = node.id();
    node.stop();
    let state = Connection::open(node.dir.join("state.db")).unwrap();
    state.execute("UPDATE progress SET state_hash = ?1", [[7_u8; 32]]).unwrap();
    drop(state);
    let _ = node.spawn(None);
    wait_until("it to rejoin", || node.admin("status").is_ok_and(|status| status["node_id"] != *before));
    let printed = node.printed();
    assert!(printed.contains("differs from that of the other servers"), "{printed}");
    cluster.wait_voters(3);
    cluster.settle();
    assert_eq!(lost_directories(&node.dir).len(), 1);
    assert!(!node.dir.join("damage").exists());

    // Its new state is modified while in use, so the next sign-up finds its name taken here.
    let (before, process) = (node.id(), node.pid());
    let state = Connection::open(node.dir.join("state.db")).unwrap();
    state.busy_timeout(WAIT_TIMEOUT).unwrap();
    state.execute("UPDATE users SET name = 'cat', fold = 'cat' WHERE name = 'bob'", []).unwrap();
    drop(state);
    Client::connect(cluster.nodes[cluster.leader()].address(), Codec::Json).unwrap().signup("cat").unwrap();
    wait_until("it to rejoin again", || node.admin("status").is_ok_and(|status| status["node_id"] != *before));
    assert_eq!((node.pid(), lost_directories(&node.dir).len()), (process, 2));
    cluster.wait_voters(3);
    cluster.settle();
}

#[test]
fn rejoin_waits_for_a_quorum_and_reports_it() {
    let cluster = Cluster::start(3);
    cluster.kill_together(&[0, 1, 2]);
    let node = &cluster.nodes[0];
    lose(&node.dir);
    let ready = node.spawn(None);
    wait_until("its state to be told", || {
        String::from_utf8_lossy(&node.cli(&["status"]).stderr).contains("is waiting to join its cluster")
    });
    cluster.start_together(&[1, 2]);
    node.wait_ready(&ready);
    cluster.wait_voters(3);
}

#[test]
fn rejoin_that_was_interrupted_after_admission_completes_without_a_valid_code() {
    let cluster = Cluster::start(3);
    let node = &cluster.nodes[cluster.follower()];
    node.kill();
    lose(&node.dir);
    // The cluster admits the new identity and removes the old one, but the node cannot save its certificate.
    let obstacle = node.dir.join("new/node.crt");
    DirBuilder::new().recursive(true).mode(0o700).create(&obstacle).unwrap();
    let printed = node.fails(None, 1);
    assert!(printed.contains("node.crt"), "{printed}");

    // The node discards a cross-signature that has expired. Its next one is signed by a removed member.
    fs::remove_file(node.dir.join("new/shown-endorsement")).unwrap();
    fs::remove_dir(&obstacle).unwrap();
    node.start(None);
    cluster.wait_voters(3);
    cluster.finish();
}

#[test]
fn rejoin_replaces_only_its_own_id_when_names_collide() {
    let cluster = Cluster::start_prepared(3, |node| {
        // The name is then that of the machine.
        node.typed = Some(vec!["--listen".into(), "127.0.0.1:0".into()]);
        node.name.clear();
    });
    let names: BTreeSet<_> = cluster.nodes[0].status().unwrap().members.into_iter().map(|member| member.name).collect();
    assert_eq!(names.len(), 1);
    let node = &cluster.nodes[cluster.follower()];
    node.kill();
    lose(&node.dir);
    node.start(None);
    cluster.wait_voters(3);
    cluster.settle();
}

#[test]
fn single_node_keeps_its_remaining_files() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.stop();
    fs::remove_file(node.dir.join("log.db")).unwrap();
    let printed = node.fails(None, 1);
    assert!(printed.contains("log.db is damaged: it is missing"), "{printed}");
    assert!(node.dir.join("state.db").exists() && lost_directories(&node.dir).is_empty());
}

#[test]
fn rejoin_is_refused_for_a_live_or_removed_identity() {
    let mut cluster = Cluster::start(3);
    let copy = cluster.new_node("copy");
    copy_files(&cluster.nodes[2].dir, &copy.dir);
    lose(&copy.dir);
    let printed = copy.fails(None, 1);
    assert!(printed.contains("automatic rejoin failed"), "{printed}");
    assert!(copy.dir.join("node.json").exists() && lost_directories(&copy.dir).is_empty());

    let gone = cluster.nodes.pop().unwrap();
    let id = gone.id();
    gone.stop();
    cluster.nodes[0].remove_member(&id).unwrap();
    lose(&gone.dir);
    let printed = gone.fails(None, 3);
    assert!(printed.contains("does not know this server any more"), "{printed}");
    cluster.wait_voters(2);
    cluster.stop();
}
