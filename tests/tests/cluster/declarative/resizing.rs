//! Clusters that shrink and grow.

use harness::{administrator, declarative};

use super::*;

#[test]
fn shorter_list_names_the_voters_to_remove_and_halts_a_rolling_restart() {
    let mut cluster = declarative::start(5, 5);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    cluster.settle();
    let surplus = [3, 4].map(|index| cluster.nodes[index].id());
    cluster.kill_together(&[3, 4]);
    declarative::list(&mut cluster, 3);

    let first = &cluster.nodes[2];
    first.stop();
    first.start(None);
    wait_until("the rolling restart to be halted", || {
        first.cli_stdout(&["ready"]).contains("restarting another server")
    });
    let warnings = first.warnings();
    assert!(surplus.iter().all(|id| warnings.contains(&format!("members remove {id}"))), "{warnings}");
    administrator::wait_for_problem(
        &mut administrator::log_in(&cluster.nodes[0]),
        "more servers than its configuration",
    );

    surplus.iter().for_each(|id| run(first, &["members", "remove", id, "--yes"]));
    for index in [1, 0] {
        cluster.nodes[index].stop();
        notes.add(&cluster.nodes[2]);
        cluster.nodes[index].start(None);
        notes.check(&cluster, 3, index);
    }

    // The volumes that were kept hold removed members. They say so, and join once they are emptied.
    declarative::list(&mut cluster, 5);
    for node in &cluster.nodes[3..] {
        assert!(node.fails(None, REMOVED).contains("was removed"));
        fs::remove_dir_all(&node.dir).unwrap();
    }
    cluster.start_together(&[3, 4]);
    notes.check(&cluster, 5, 4);
}

#[test]
fn added_server_needs_only_the_secret_and_is_named_until_it_is_listed() {
    let mut cluster = declarative::start(4, 3);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    let added = &mut cluster.nodes[3];
    declarative::omit_bootstrap_expect(added);
    added.start(None);
    notes.check(&cluster, 4, 3);
    assert!(cluster.nodes[0].warnings().contains("--peers does not name n4"));

    declarative::list(&mut cluster, 4);
    restart_in_turn(&cluster, 4, &mut notes);
    assert!(!cluster.nodes[0].warnings().contains("--peers"));
}

#[test]
#[ignore = "exhaustive"]
fn running_server_that_is_removed_exits_and_joins_again_once_it_is_emptied() {
    let mut cluster = declarative::start(4, 4);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    for _ in 0..4 {
        // The shorter list leaves out the last server.
        cluster.nodes.rotate_left(1);
        let leaving = &cluster.nodes[3];
        run(&cluster.nodes[0], &["members", "remove", &leaving.name, "--wait", "--yes"]);
        assert_eq!(leaving.wait_end(), REMOVED);
        fs::remove_dir_all(&leaving.dir).unwrap();

        declarative::list(&mut cluster, 3);
        restart_in_turn(&cluster, 3, &mut notes);
        assert!(!cluster.nodes[0].warnings().contains("--peers"));

        declarative::list(&mut cluster, 4);
        cluster.nodes[3].start(None);
        notes.check(&cluster, 4, 3);
        assert!(cluster.nodes[0].warnings().contains("--peers does not name"));
    }
}

/// Restarts the first `voters` servers one at a time, and writes through each.
fn restart_in_turn(cluster: &Cluster, voters: usize, notes: &mut Notes) {
    for (index, node) in cluster.nodes[..voters].iter().enumerate() {
        node.stop();
        node.start(None);
        notes.check(cluster, voters, index);
    }
}

#[test]
fn only_the_leader_is_ready_once_all_have_the_shorter_list() {
    let mut cluster = declarative::start(5, 5);
    let mut notes = Notes::begin(&cluster.nodes[0]);
    cluster.kill_together(&[0, 1, 2, 3, 4]);
    declarative::list(&mut cluster, 3);
    cluster.start_together(&ALL);
    wait_until("only the leader to be ready", || {
        cluster.running().any(Node::leads) && cluster.running().all(|node| is_ready(node) == node.leads())
    });

    // If the operator goes on and loses the quorum, the stopped servers bring it back.
    cluster.nodes[0].kill();
    wait_until("nobody to be ready", || !cluster.running().any(is_ready));
    declarative::list(&mut cluster, 5);
    cluster.start_together(&[3, 4]);
    notes.check(&cluster, 5, 3);
}

#[test]
fn new_server_with_a_copied_name_exits_instead_of_waiting_to_replace_that_member() {
    let mut cluster = declarative::start(4, 3);
    declarative::list(&mut cluster, 4);
    cluster.nodes[3].name = "n2".into();
    assert!(cluster.nodes[3].fails(None, 1).contains("choose another --name"));
}
