//! Disks that are lost, mounted late, moved or damaged.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::Command;

use harness::declarative::{self, SECRET, secret_file, set_secret};
use harness::faults::disk::on_small_disks;
use harness::machines::{self, PORT};
use harness::netns::Lan;
use harness::{administrator, succeeds, wait_for};

use super::*;

fn real_disk(node: &Node) -> PathBuf {
    node.dir.with_extension("disk")
}

/// Reboots a machine with an empty directory in place of its disk, and waits until it has replaced itself.
fn boot_without_disk(cluster: &Cluster, index: usize) {
    let node = &cluster.nodes[index];
    node.kill();
    fs::rename(&node.dir, real_disk(node)).unwrap();
    node.start(None);
    cluster.wait_voters(3);
    cluster.settle();
}

/// Mounts the real disk of a stopped machine over what it has written meanwhile.
fn mount_disk(node: &Node) {
    fs::remove_dir_all(&node.dir).unwrap();
    fs::rename(real_disk(node), &node.dir).unwrap();
}

#[test]
fn server_without_its_disk_replaces_itself_and_administrators_are_told() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, node) in cluster.nodes.iter().enumerate() {
        lose_disk(node);
        node.start(None);
        notes.check(&cluster, 3, index);

        let told = format!("Server {} has started without its data", node.name);
        administrator::wait_for_problem(&mut administrator::log_in(node), &told);
        assert!(node.cli_stdout(&["doctor"]).contains(&told));
    }
    assert_eq!(cluster.nodes[0].cli_stdout(&["audit"]).matches("was replaced").count(), 3);
}

#[test]
fn disk_that_was_mounted_late_is_set_aside_and_its_server_rejoins() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, node) in cluster.nodes.iter().enumerate() {
        boot_without_disk(&cluster, index);
        notes.check(&cluster, 3, index);
        node.kill();
        mount_disk(node);
        node.spawn(None);
        wait_for_rejoin(node);
        notes.check(&cluster, 3, index);
    }
}

/// Waits until a server with an outdated directory is a voter again, and checks that it has kept the old files.
fn wait_for_rejoin(node: &Node) {
    wait_until(&format!("{} to rejoin", node.name), || {
        assert!(node.is_running(), "{}", node.printed());
        node.printed().contains("The old files are in") && is_ready(node)
    });
    let is_old = |entry: fs::DirEntry| entry.path().join("state.db").exists();
    assert!(fs::read_dir(&node.dir).unwrap().map(Result::unwrap).any(is_old));
}

#[test]
#[ignore = "exhaustive"]
fn two_late_disks_wait_for_the_operator_to_recover_the_third_server() {
    for index in ALL {
        let cluster = declarative::start(3, 3);
        let mut notes = Notes::begin(&cluster.nodes[0]);
        let survivor = &cluster.nodes[index];
        let late = others(index).map(|index| &cluster.nodes[index]);
        others(index).iter().for_each(|&other| boot_without_disk(&cluster, other));
        notes.check(&cluster, 3, 0);

        cluster.kill_together(&ALL);
        late.into_iter().for_each(mount_disk);
        survivor.start(None);
        late.iter().for_each(|node| drop(node.spawn(None)));
        for node in late {
            wait_for_reason(node, "recover` there");
            assert!(node.dir.join("state.db").exists());
        }

        survivor.stop();
        run(survivor, &["recover", "--yes"]);
        survivor.start(None);
        late.into_iter().for_each(wait_for_rejoin);
        notes.check(&cluster, 3, index);
    }
}

#[test]
#[ignore = "namespaces"]
fn server_waits_for_a_disk_that_fstab_lists() {
    on_small_disks(|| {
        let cluster = Cluster::empty();
        let [point, fstab] = ["disk", "fstab"].map(|name| cluster.profile(name));
        fs::create_dir(&point).unwrap();
        fs::write(&fstab, format!("/dev/sdb1 {} ext4 nofail 0 2\n", point.display())).unwrap();
        assert!(succeeds(Command::new("mount").arg("--bind").arg(&fstab).arg("/etc/fstab")));

        let mut node = cluster.new_node("n1");
        node.typed = Some(
            ["--listen", "127.0.0.1:0", "--data-dir", &format!("{}/samira", point.display())].map(String::from).into(),
        );
        let ready = node.spawn(None);
        node.wait_printed("is not mounted");
        assert_eq!(fs::read_dir(&point).unwrap().count(), 0);

        assert!(succeeds(Command::new("mount").args(["-t", "tmpfs", "none"]).arg(&point)));
        node.wait_ready(&ready);
        node.stop();
        assert!(point.join("samira/node.json").exists());
        assert!(succeeds(Command::new("umount").arg(&point)));
    });
}

#[test]
#[ignore = "namespaces"]
fn lost_volume_rejoins_after_a_new_router_has_changed_all_addresses() {
    let Some(lan) = Lan::for_test(3) else { return };
    let peers = Vec::from_iter(lan.machines.iter().map(|machine| machines::at(machine).to_string())).join(",");
    let mut cluster = Cluster::empty();
    for (index, machine) in lan.machines.iter().enumerate() {
        let words = ["--peers", &peers, "--bootstrap-expect", "3", "--cluster-secret-file"];
        let mut node = machines::on(&cluster, machine, &format!("m{index}"), &words);
        // All machines have the same name then, as if they were installed from one image.
        node.name.clear();
        node.args = vec![secret_file(&node).display().to_string()];
        set_secret(&node, SECRET);
        cluster.nodes.push(node);
    }
    cluster.restart(&ALL);
    let connect = |index: usize| {
        lan.machines[index].run(|| Client::connect(SocketAddr::from((Ipv4Addr::LOCALHOST, PORT)), Codec::Json).unwrap())
    };
    connect(0).signup("ann").unwrap();

    cluster.kill_together(&ALL);
    for (machine, host) in lan.machines.iter().zip(101..) {
        machine.renumber(machine.ip(), Ipv4Addr::new(10, 77, 0, host));
    }
    cluster.restart(&ALL);
    for (index, node) in cluster.nodes.iter().enumerate() {
        let old = node.id();
        lose_disk(node);
        node.start(None);
        let members = wait_for("the old member to be replaced", || {
            Some(node.members()).filter(|members| members.iter().all(|member| member["id"] != old.as_str()))
        });
        assert_eq!(members.len(), 3);
        cluster.wait_voters(3);
        cluster.settle();
        connect(index).login("ann").unwrap();
    }

    // A disk is lost together with the router, so only its name tells which member the server was.
    cluster.kill_together(&ALL);
    for (machine, host) in lan.machines.iter().zip(101..) {
        machine.renumber(Ipv4Addr::new(10, 77, 0, host), Ipv4Addr::new(10, 77, 0, host + 10));
    }
    fs::remove_dir_all(&cluster.nodes[0].dir).unwrap();
    cluster.restart(&ALL);
    cluster.settle();
    assert_eq!(cluster.nodes[0].members().len(), 3);
    connect(0).login("ann").unwrap();
}

#[test]
fn outdated_directory_stays_without_auto_rejoin_and_after_three_losses() {
    let mut cluster = declarative::start(3, 3);
    boot_without_disk(&cluster, 0);
    let node = &mut cluster.nodes[0];
    node.kill();
    mount_disk(node);

    node.env.push(("SAMIRA_AUTO_REJOIN".into(), "false".into()));
    node.fails(None, REMOVED);
    node.env.pop();

    for earlier in ["lost-1", "lost-2", "lost-3"] {
        fs::create_dir(node.dir.join(earlier)).unwrap();
    }
    assert!(node.fails(None, 1).contains("lost-*"));
    assert!(node.dir.join("state.db").exists());
}

#[test]
fn moved_directory_keeps_its_member() {
    let mut cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for index in ALL {
        let node = &mut cluster.nodes[index];
        let id = node.id();
        node.stop();
        let moved = node.dir.with_extension("moved");
        fs::rename(&node.dir, &moved).unwrap();
        node.dir = moved;
        node.start(None);
        assert_eq!(node.id(), id);
        notes.check(&cluster, 3, index);
    }
}
