//! Member removal: a removed node learns of it, stops permanently, and does not disturb the others.

use harness::cluster::{Cluster, Node};
use harness::legacy_client::Client;
use harness::load::Load;
use harness::wait_until;
use wire::codec::Codec;

/// Exit code of a node that was removed.
const REMOVED: i32 = 3;

/// Asks the node `on` to remove the member `who`. Returns the new number of voters, or the reason of the refusal.
fn remove(on: &Node, who: &str) -> Result<u64, String> {
    on.remove_member(who).map(|answer| answer["voters"].as_u64().expect("a number")).map_err(|error| error.to_string())
}

/// Checks the final output of a removed node, and that it has deleted its copy of the CA key.
fn check_removal_notice(printed: &str, node: &Node) {
    let directory = node.dir.to_str().expect("a plain path");
    for part in
        ["was removed from cluster", "deleted its copy of the CA key", "move it away", "node join-code", directory]
    {
        assert!(printed.contains(part), "`{part}` is missing in: {printed}");
    }
    assert!(!node.dir.join("ca.key").exists(), "it keeps the cluster's key");
}

#[test]
fn removed_node_exits_and_cannot_restart() {
    let mut cluster = Cluster::start(3);
    let load = Load::start(&cluster, 4);
    load.wait_for_more(50);
    let gone = cluster.follower();
    let by = (0..3).find(|&i| i != gone && i != cluster.leader()).unwrap();
    let name = cluster.nodes[gone].name.clone();
    let id = cluster.nodes[gone].id();
    let term = cluster.nodes[by].status().unwrap().term;

    // The request goes to a follower, which forwards it to the leader.
    assert_eq!(remove(&cluster.nodes[by], &name), Ok(2));
    assert_eq!(cluster.nodes[gone].wait_end(), REMOVED);
    check_removal_notice(&cluster.nodes[gone].printed(), &cluster.nodes[gone]);
    let called = format!("({name}, id {id})");
    assert!(cluster.nodes[gone].printed().contains(&called), "names may repeat: {}", cluster.nodes[gone].printed());
    let removed = cluster.nodes.remove(gone);
    cluster.wait_voters(2);
    load.wait_for_more(50);

    // The removal is repeated, and then requested for a name that does not exist.
    let error = remove(&cluster.nodes[0], &name).unwrap_err();
    assert!(error.contains("was removed already"), "{error}");
    let error = remove(&cluster.nodes[0], "nobody").unwrap_err();
    assert!(
        error.contains("no server is called") && cluster.nodes.iter().all(|node| error.contains(&node.name)),
        "{error}"
    );

    // The removed node remembers its removal.
    check_removal_notice(&removed.fails(None, REMOVED), &removed);
    // A join code for a new server does not help it either.
    removed.fails(Some(&cluster.nodes[0].invite()), REMOVED);

    let list = cluster.nodes[0].admin("members").unwrap();
    assert_eq!(list["members"].as_array().unwrap().len(), 2);
    assert_eq!(list["removed"][0]["name"], name.as_str());
    // The term is the same, so the others were not disturbed.
    assert_eq!(cluster.nodes[0].status().unwrap().term, term);
    load.end(&cluster);
}

#[test]
fn node_removed_while_down_exits_even_after_a_cluster_restart() {
    let mut cluster = Cluster::start(4);
    let leader = cluster.leader();
    let away = cluster.follower();
    cluster.nodes[away].kill();
    let name = cluster.nodes[away].name.clone();
    assert_eq!(remove(&cluster.nodes[leader], &name), Ok(3));
    let absent = cluster.nodes.remove(away);
    cluster.wait_voters(3);

    // After this restart the nodes know only what is on disk.
    cluster.stop();
    cluster.restart(&[0, 1, 2]);
    cluster.settle();
    let term = cluster.nodes[0].status().unwrap().term;

    check_removal_notice(&absent.fails(None, REMOVED), &absent);
    assert_eq!(cluster.nodes[0].status().unwrap().term, term, "it disturbed the others");

    // The machine joins as a new server with its old name.
    std::fs::remove_dir_all(&absent.dir).unwrap();
    cluster.start_node(absent, Some(&cluster.nodes[0].invite()));
    cluster.wait_voters(4);
    cluster.finish();
}

#[test]
fn leader_can_be_removed_via_itself_or_a_follower() {
    let mut cluster = Cluster::start(4);
    let load = Load::start(&cluster, 4);
    for voters in [3, 2, 1] {
        load.wait_for_more(50);
        let leader = cluster.leader();
        let ask = if voters == 3 { leader } else { (leader + 1) % cluster.nodes.len() };
        assert_eq!(remove(&cluster.nodes[ask], &cluster.nodes[leader].name), Ok(voters));
        assert_eq!(cluster.nodes[leader].wait_end(), REMOVED);
        check_removal_notice(&cluster.nodes[leader].printed(), &cluster.nodes[leader]);
        cluster.nodes.remove(leader);
        cluster.wait_voters(usize::try_from(voters).unwrap());
    }
    load.wait_for_more(50);
    load.end(&cluster);
}

#[test]
fn concurrent_removals_cannot_remove_every_voter() {
    let mut cluster = Cluster::start(2);
    wait_until("both to have the key", || cluster.nodes.iter().all(|node| node.dir.join("ca.key").exists()));
    let answers = std::thread::scope(|scope| {
        let asking: Vec<_> = cluster.nodes.iter().map(|node| scope.spawn(|| remove(node, &node.name))).collect();
        asking.into_iter().map(|asked| asked.join().unwrap()).collect::<Vec<_>>()
    });
    let gone = answers.iter().position(|answer| *answer == Ok(1)).unwrap_or_else(|| panic!("{answers:?}"));
    assert!(answers[1 - gone].as_ref().is_err_and(|error| error.contains("the only voter")), "{answers:?}");
    assert_eq!(cluster.nodes.remove(gone).wait_end(), REMOVED);
    cluster.wait_voters(1);
    cluster.stop();
}

#[test]
fn removal_that_would_lose_quorum_is_refused() {
    let mut cluster = Cluster::start(3);
    let leader = cluster.leader();
    let dead = cluster.follower();
    let alive = (0..3).find(|&i| i != leader && i != dead).unwrap();
    cluster.nodes[dead].kill();
    let (dead_name, alive_name) = (cluster.nodes[dead].name.clone(), cluster.nodes[alive].name.clone());
    wait_until("the leader to miss the dead one", || {
        let members = cluster.nodes[leader].members();
        members.iter().any(|member| member["name"] == dead_name.as_str() && member["connected"] == false)
    });
    let error = remove(&cluster.nodes[leader], &alive_name).unwrap_err();
    assert!(error.contains("would have no majority") && error.contains(&dead_name), "{error}");
    // The dead node can be removed, and then the other one, until a single node is left.
    assert_eq!(remove(&cluster.nodes[leader], &dead_name), Ok(2));
    assert_eq!(remove(&cluster.nodes[leader], &alive_name), Ok(1));
    assert_eq!(cluster.nodes[alive].wait_end(), REMOVED);
    let last = cluster.nodes.swap_remove(leader);
    let error = remove(&last, &last.name).unwrap_err();
    assert!(error.contains("the only voter"), "{error}");
    cluster.nodes = vec![last];
    cluster.wait_voters(1);
    let mut client = Client::connect(cluster.nodes[0].address(), Codec::Json).unwrap();
    client.signup("ann").unwrap();
    cluster.stop();
}
