//! Disks that are full, fail, or return corrupt data. The node stops and reports a remedy, and the
//! others continue.

use std::fs;
use std::path::Path;

use harness::cluster::{Cluster, Node};
use harness::faults::disk::cluster_on_bad_disks;
use harness::load::Load;
use harness::oracle::checkpoint;
use harness::wait_until;

/// Waits until a node has stopped because of its disk, while the others still accept writes. Returns its last log line.
fn wait_disk_failure(node: &Node, load: &Load) -> String {
    assert_eq!(node.wait_end(), 1, "{}", node.printed());
    load.wait_for_more(50);
    node.printed().lines().last().unwrap_or_default().to_owned()
}

/// Starts a node that must refuse to start, and returns its last log line.
fn refuses(node: &Node) -> String {
    node.fails(None, 1).lines().last().unwrap_or_default().to_owned()
}

#[test]
fn a_full_disk_stops_that_node_until_there_is_space() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(50);
    let index = cluster.leader();
    let node = &cluster.nodes[index];
    disks[index].set("* grow 1+ enospc");
    let printed = wait_disk_failure(node, &load);
    assert!(printed.contains("the disk is full: free some space, then restart this server"), "{printed}");
    assert_ne!(cluster.leader(), index);

    // A start before there is space again ends with the same message.
    let printed = refuses(node);
    assert!(printed.contains("the disk is full"), "{printed}");

    disks[index].clear_faults();
    cluster.restart(&[index]);
    load.end(&cluster);
}

#[test]
fn node_stops_when_its_data_directory_is_moved() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(50);
    let index = cluster.leader();
    let node = &cluster.nodes[index];
    let moved = node.dir.with_extension("moved");
    fs::rename(&node.dir, &moved).unwrap();
    let status = node.wait_exit();
    let printed = fs::read_to_string(moved.join("node.log")).unwrap();
    assert_eq!(status.code(), Some(5), "{printed}");
    assert!(printed.contains("deleted or moved away while it ran") && printed.contains("put it back"), "{printed}");
    load.wait_for_more(50);
    fs::rename(&moved, &node.dir).unwrap();
    cluster.restart(&[index]);
    load.end(&cluster);
}

#[test]
#[ignore = "exhaustive"]
fn failed_fsync_is_never_retried() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 6);
    // These are the fsyncs of the log and of its checkpoint. A retry would count as a second fault.
    for (rule, of_leader) in [("log.db-wal fsync 3+ eio", true), ("log.db fsync 1+ eio", false)] {
        load.wait_for_more(50);
        let index = if of_leader { cluster.leader() } else { cluster.follower() };
        let node = &cluster.nodes[index];
        disks[index].set(rule);
        let printed = wait_disk_failure(node, &load);
        assert!(printed.contains("cannot write log.db") && printed.contains("the disk has failed"), "{printed}");
        let fired = disks[index].fired();
        assert_eq!(fired.len(), 1, "it was tried again: {fired:?}");

        // The kernel may have dropped data after the failed fsync, so the next start fsyncs everything again, and
        // refuses to run if that fails.
        for database in ["log.db", "state.db"] {
            disks[index].set(&format!("{database} fsync 1+ eio"));
            let printed = refuses(node);
            assert!(printed.contains(database) && printed.contains("the disk has failed"), "{printed}");
            assert_eq!(disks[index].fired().len(), 1);
        }
        disks[index].clear_faults();
        cluster.restart(&[index]);
    }
    load.end(&cluster);
}

#[test]
fn a_write_that_fails_is_not_acknowledged() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 6);
    for (rule, of_leader) in [("log.db-wal write 3 eio", false), ("state.db-wal write 3 eio", true)] {
        load.wait_for_more(50);
        let index = if of_leader { cluster.leader() } else { cluster.follower() };
        disks[index].set(rule);
        let printed = wait_disk_failure(&cluster.nodes[index], &load);
        assert!(printed.contains("the disk has failed"), "{printed}");
        disks[index].clear_faults();
        cluster.restart(&[index]);
    }
    load.end(&cluster);
}

#[test]
fn slow_fsyncs_are_reported_and_do_not_prevent_an_election() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 3);
    load.wait_for_more(10);
    let (leader, slow) = (cluster.leader(), cluster.follower());
    let other = 3 - leader - slow;
    disks[slow].set("* fsync 1+ slow:300");
    cluster.nodes[leader].kill();
    cluster.wait_new_leader(leader);
    load.wait_for_more(5);
    let warning = format!("the disk of {} is slow: fsync takes", cluster.nodes[slow].name);
    wait_until("the other server to name the slow disk", || cluster.nodes[other].warnings().contains(&warning));
    disks[slow].clear_faults();
    cluster.nodes[leader].start(None);
    load.end(&cluster);
}

#[test]
fn a_leader_whose_fsync_hangs_is_replaced() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 3);
    load.wait_for_more(10);
    let leader = cluster.leader();
    disks[leader].set("log.db-wal fsync 1 slow:600000");
    wait_until("another leader", || (0..3).any(|index| index != leader && cluster.nodes[index].leads()));
    cluster.nodes[leader].kill();
    disks[leader].clear_faults();
    cluster.nodes[leader].start(None);
    load.wait_for_more(10);
    load.end(&cluster);
}

/// Changes one bit of a file.
fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 0x10;
    fs::write(path, bytes).unwrap();
}

/// Changes a bit at this distance after each occurrence of `mark`. All copies are changed, because some may be unused.
fn flip_behind(path: &Path, mark: &str, distance: usize) {
    let mut bytes = fs::read(path).unwrap();
    let last = bytes.len() - mark.len() - distance;
    let places: Vec<_> = (0..last).filter(|&at| bytes[at..].starts_with(mark.as_bytes())).collect();
    assert!(!places.is_empty(), "{mark} is nowhere in {}", path.display());
    for at in places {
        bytes[at + distance] ^= 0x10;
    }
    fs::write(path, bytes).unwrap();
}

/// Content of a node's database files, so that they can be restored.
fn keep(dir: &Path) -> Vec<(std::path::PathBuf, Option<Vec<u8>>)> {
    ["log.db", "log.db-wal", "log.db-shm", "state.db", "state.db-wal", "state.db-shm"]
        .map(|name| (dir.join(name), fs::read(dir.join(name)).ok()))
        .into()
}

fn put_back(kept: &[(std::path::PathBuf, Option<Vec<u8>>)]) {
    for (path, content) in kept {
        match content {
            Some(content) => fs::write(path, content).unwrap(),
            None => drop(fs::remove_file(path)),
        }
    }
}

#[test]
fn corruption_is_detected_before_use() {
    let (mut cluster, _disks) = cluster_on_bad_disks(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(300);
    let index = cluster.follower();
    // With automatic rejoin the first fault would end the test.
    cluster.nodes[index].args.extend(["--auto-rejoin".into(), "false".into()]);
    let node = &cluster.nodes[index];
    node.kill();
    let (log, state) = (node.dir.join("log.db"), node.dir.join("state.db"));
    let log_wal = node.dir.join("log.db-wal");
    // Some faults need the data in the write-ahead logs, others need it in the databases.
    let killed = keep(&node.dir);
    checkpoint(&log);
    checkpoint(&state);
    let folded = keep(&node.dir);

    let middle = |path: &Path| usize::try_from(fs::metadata(path).unwrap().len()).unwrap() / 2;
    type Harm<'a> = Box<dyn Fn() + 'a>;
    let harms: [(&str, &Vec<_>, Harm<'_>); 9] = [
        ("a bit in the write-ahead log", &killed, Box::new(|| flip(&log_wal, middle(&log_wal)))),
        ("a bit in the header of the write-ahead log", &killed, Box::new(|| flip(&log_wal, 17))),
        ("a bit of a stored message in the log", &folded, Box::new(|| flip_behind(&log, " says ", 1))),
        ("a bit of the vote", &folded, Box::new(|| flip_behind(&log, "vote", 6))),
        ("a bit in the header of the log", &folded, Box::new(|| flip(&log, 3))),
        (
            "half of the log",
            &folded,
            Box::new(|| {
                let bytes = fs::read(&log).unwrap();
                fs::write(&log, &bytes[..bytes.len() / 2 / 4096 * 4096]).unwrap();
            }),
        ),
        (
            "no log",
            &killed,
            Box::new(|| {
                fs::remove_file(&log).unwrap();
                fs::remove_file(&log_wal).unwrap();
            }),
        ),
        ("a bit in the tree of the state", &folded, Box::new(|| flip(&state, 3 * 4096))),
        ("a bit in the header of the state", &folded, Box::new(|| flip(&state, 5))),
    ];
    for (what, from, harm) in &harms {
        eprintln!("{what}");
        put_back(from);
        harm();
        let printed = refuses(node);
        assert!(printed.contains("is damaged") && printed.contains("rejoin automatically"), "{what}: {printed}");
    }
    drop(harms);

    // The log line recommends to move the directory away and to join again, which works.
    let again = cluster.new_node("again");
    again.start(Some(&cluster.nodes[cluster.leader()].invite()));
    cluster.nodes[index] = again;
    cluster.wait_voters(4);
    load.wait_for_more(100);
    load.end(&cluster);
}
