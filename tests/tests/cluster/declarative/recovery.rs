//! Recovery from the loss of a majority, restores, forks and theft.

use harness::declarative::{self, SECRET, set_secret};

use super::*;

/// An encrypted backup, which holds the cluster's keys.
struct Backup {
    file: String,
    passphrase_file: String,
}

impl Backup {
    /// Backs up the second server, so that most restores are on another machine.
    fn of(cluster: &Cluster) -> Backup {
        let file = cluster.profile("samira.backup").display().to_string();
        let passphrase_file = cluster.profile("passphrase").display().to_string();
        fs::write(&passphrase_file, "correct horse").unwrap();
        run(&cluster.nodes[1], &["backup", &file, "--force", "--passphrase-file", &passphrase_file]);
        Backup { file, passphrase_file }
    }

    fn restore(&self, node: &Node) {
        run(node, &["restore", &self.file, "--yes", "--passphrase-file", &self.passphrase_file]);
    }
}

#[test]
#[ignore = "exhaustive"]
fn empty_majority_waits_until_the_survivor_is_recovered() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, survivor) in cluster.nodes.iter().enumerate() {
        cluster.settle();
        let lost = others(index).map(|index| &cluster.nodes[index]);
        lost.iter().for_each(|node| lose_disk(node));
        let starting = lost.map(|node| (node, node.spawn(None)));
        lost.iter().for_each(|node| wait_for_reason(node, "recover"));

        survivor.stop();
        run(survivor, &["recover", "--yes"]);
        survivor.start(None);
        starting.iter().for_each(|(node, ready)| drop(node.wait_ready(ready)));
        notes.check(&cluster, 3, index);
    }
}

#[test]
fn restored_server_takes_no_write_while_a_peer_has_the_old_history() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, restored) in cluster.nodes.iter().enumerate() {
        let backup = Backup::of(&cluster);
        cluster.kill_together(&ALL);
        fs::remove_dir_all(&restored.dir).unwrap();
        backup.restore(restored);

        let ready = restored.spawn(None);
        wait_for_reason(restored, "No answer from");
        cluster.start_together(&others(index));
        wait_for_reason(restored, "the old cluster's data is still at");
        let old = &cluster.nodes[others(index)[0]];
        wait_until("the old majority to serve", || is_ready(old));
        assert!(!is_ready(restored) && old.status().unwrap().forks.is_empty());

        cluster.kill_together(&others(index));
        others(index).iter().for_each(|&other| fs::remove_dir_all(&cluster.nodes[other].dir).unwrap());
        cluster.start_together(&others(index));
        restored.wait_ready(&ready);
        notes.check(&cluster, 3, index);
        let mut names = Vec::from_iter(restored.status().unwrap().members.into_iter().map(|member| member.name));
        names.sort();
        assert_eq!(names, ["n1", "n2", "n3"]);
    }
}

#[test]
fn mistaken_restore_is_undone_by_emptying_its_directory() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    let backup = cluster.profile("samira.backup").display().to_string();
    for (index, mistaken) in cluster.nodes.iter().enumerate() {
        run(mistaken, &["backup", &backup, "--force"]);
        notes.check(&cluster, 3, 0);
        cluster.kill_together(&ALL);
        fs::remove_dir_all(&mistaken.dir).unwrap();
        run(mistaken, &["restore", &backup, "--yes"]);

        mistaken.spawn(None);
        cluster.start_together(&others(index));
        wait_for_reason(mistaken, "the old cluster's data is still at");
        lose_disk(mistaken);
        mistaken.start(None);
        notes.check(&cluster, 3, index);
    }
}

#[test]
fn stolen_server_stays_out_once_it_is_removed_and_the_secret_is_rotated() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, stolen) in cluster.nodes.iter().enumerate() {
        let new_secret = format!("{SECRET}{index}");
        stolen.kill();
        let kept = others(index).map(|index| &cluster.nodes[index]);
        wait_until("the removal", || {
            kept[0].cli(&["members", "remove", &stolen.name, "--now", "--yes"]).status.success()
        });
        stolen.fails(None, REMOVED);
        kept.iter().for_each(|node| set_secret(node, &new_secret));
        stolen.fails(None, REMOVED);
        run(kept[0], &["ca", "rotate"]);
        run(kept[0], &["ca", "rotate", "--finish", "--yes"]);
        run(kept[1], &["account", "revoke-all", "--keep-passwords", "--yes"]);

        fs::remove_dir_all(&stolen.dir).unwrap();
        let ready = stolen.spawn(None);
        wait_for_reason(stolen, "its cluster secret differs");
        set_secret(stolen, &new_secret);
        stolen.wait_ready(&ready);
        notes.check(&cluster, 3, index);
    }
}

#[test]
#[ignore = "exhaustive"]
fn empty_servers_that_expect_their_cluster_wait_for_a_restore_on_any_of_them() {
    let mut cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    let cluster_id = cluster.nodes[0].admin("status").unwrap()["cluster_id"].as_str().unwrap().to_owned();
    for node in &mut cluster.nodes {
        node.args.extend(["--expect-cluster".into(), cluster_id.clone()]);
    }
    for (index, restored) in cluster.nodes.iter().enumerate() {
        let backup = Backup::of(&cluster);
        cluster.nodes.iter().for_each(lose_disk);
        let starting = ALL.map(|index| cluster.nodes[index].spawn(None));
        wait_for_reason(restored, "restore");

        restored.kill();
        // The harness keeps the output in the data directory. The waiting server itself must have left nothing in the way.
        fs::remove_file(restored.dir.join("node.log")).unwrap();
        backup.restore(restored);
        restored.start(None);
        for other in others(index) {
            cluster.nodes[other].wait_ready(&starting[other]);
        }
        notes.check(&cluster, 3, index);
    }
}

#[test]
#[ignore = "exhaustive"]
fn recovered_server_waits_until_the_other_survivor_is_emptied() {
    let cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for (index, recovered) in cluster.nodes.iter().enumerate() {
        cluster.settle();
        cluster.kill_together(&ALL);
        let [survivor, lost] = others(index).map(|index| &cluster.nodes[index]);
        fs::remove_dir_all(&lost.dir).unwrap();
        run(recovered, &["recover", "--yes"]);

        survivor.start(None);
        let ready = recovered.spawn(None);
        wait_for_reason(recovered, "the old cluster's data is still at");
        lose_disk(survivor);
        cluster.start_together(&others(index));
        recovered.wait_ready(&ready);
        notes.check(&cluster, 3, index);
    }
}

#[test]
#[ignore = "exhaustive"]
fn fork_after_a_start_without_bootstrap_expect_ends_when_the_smaller_side_is_emptied() {
    let mut cluster = declarative::start(3, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for index in ALL {
        let backup = Backup::of(&cluster);
        cluster.kill_together(&ALL);
        let restored = &mut cluster.nodes[index];
        fs::remove_dir_all(&restored.dir).unwrap();
        backup.restore(restored);
        declarative::omit_bootstrap_expect(restored);
        restored.start(None);
        wait_until("the restored server to serve alone", || is_ready(restored));

        // The machines that the operator took for gone come back, and elect a leader before they meet the restored one.
        restored.freeze();
        cluster.start_together(&others(index));
        declarative::list(&mut cluster, 3);
        let restored = &cluster.nodes[index];
        for other in others(index) {
            notes.add(&cluster.nodes[other]);
        }
        restored.thaw();
        wait_until("the smaller side to be unready", || restored.cli_stdout(&["ready"]).contains("FORK"));

        lose_disk(restored);
        restored.start(None);
        notes.check(&cluster, 3, index);
    }
}
