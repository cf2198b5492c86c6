//! Wrong wall clocks: a board without a battery starts in 1970, and a clock jumps while the node runs.

use harness::cluster::{Cluster, Node, json_answer};
use harness::faults::clock::{WrongClock, cluster_with_clocks, true_time};
use harness::legacy_client::Client;
use harness::wait_until;
use serde_json::Value;
use wire::codec::Codec;

/// Seconds of a day.
const DAY: i64 = 24 * 60 * 60;

fn client(node: &Node, name: &str) -> Client {
    let mut client = Client::connect(node.address(), Codec::Json).unwrap();
    wait_until(&format!("an account by way of {}", node.name), || client.signup(name).is_ok());
    client.login(name).unwrap();
    client
}

/// Checks that each node accepts a write, and reports no damage that would make an operator delete its data.
fn all_serve(cluster: &Cluster, name: &str) {
    for node in &cluster.nodes {
        client(node, &format!("{name}{}", node.name));
        let printed = node.printed();
        assert!(!printed.contains("damaged") && !printed.contains("do not start"), "{printed}");
    }
    cluster.settle();
}

#[test]
fn cluster_restarts_with_all_clocks_in_1970_and_warns() {
    let (cluster, clocks) = cluster_with_clocks(3);
    all_serve(&cluster, "before");
    let mut ann = client(&cluster.nodes[0], "ann");
    let chat = ann.start_chat("ann", "ann").unwrap();
    ann.send(&chat, "ann", "in its time").unwrap();
    cluster.stop();
    clocks.iter().for_each(WrongClock::begin_in_1970);
    cluster.restart(&[0, 1, 2]);
    all_serve(&cluster, "since");
    // The new leader's clock is in 1970, so it continues from the newest time in the log.
    let mut ann = Client::logged_in(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
    ann.send(&chat, "ann", "in 1970").unwrap();
    let shown = ann.messages(&chat, "ann").unwrap();
    let times: Vec<&str> = shown.iter().map(|message| message.timestamp.as_str()).collect();
    assert!(times.len() == 2 && times.is_sorted() && times[1] > "2000", "{times:?}");
    for node in &cluster.nodes {
        assert!(node.printed().contains("clock is wrong (1970-01-01"), "{}", node.printed());
        let status = node.admin("status").unwrap();
        assert!(status["warnings"].to_string().contains("clock is wrong (1970-01-01"), "{status}");
    }
    // The clocks are corrected while the nodes run.
    clocks.iter().for_each(|clock| clock.move_by(0));
    all_serve(&cluster, "after");
    assert!(!cluster.nodes[0].warnings().contains("clock is wrong"));
    cluster.stop();
}

#[test]
fn cluster_bootstraps_and_grows_in_1970() {
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(2, |node| {
        let clock = WrongClock::under(node);
        clock.begin_in_1970();
        clocks.push(clock);
    });
    all_serve(&cluster, "then");
    clocks.iter().for_each(|clock| clock.move_by(0));
    cluster.stop();
    cluster.start_together(&[0, 1]);
    all_serve(&cluster, "now");
    cluster.stop();
}

#[test]
fn clock_jumps_cause_no_outage_or_election() {
    let (cluster, clocks) = cluster_with_clocks(3);
    all_serve(&cluster, "first");
    let term = cluster.nodes[0].status().unwrap().term;
    let century = 36_525 * DAY;
    for (i, jump) in [century, -i64::try_from(true_time().as_secs()).unwrap()].into_iter().enumerate() {
        for j in [cluster.leader(), cluster.follower()] {
            clocks[j].move_by(jump);
            all_serve(&cluster, &format!("jump{i}by{j}on"));
        }
        clocks.iter().for_each(|clock| clock.move_by(0));
    }
    cluster.settle();
    assert_eq!(cluster.nodes[0].status().unwrap().term, term, "a wall clock jump caused an election");
    // New links between nodes work with any clock as well.
    clocks[0].move_by(century);
    clocks[1].begin_in_1970();
    cluster.stop();
    cluster.start_together(&[0, 1, 2]);
    all_serve(&cluster, "last");
    cluster.stop();
}

#[test]
fn leader_with_a_wrong_clock_is_outvoted() {
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(3, |node| {
        clocks.push(WrongClock::under(node));
        node.args.extend(harness::http::WEB_CA.map(String::from));
    });
    let leader = cluster.leader();
    let node = &cluster.nodes[leader];
    let run = |words: &[&str]| json_answer(&node.cli(&[words, &["--json"]].concat())).unwrap();
    let is_near = |ms: &Value, expected_ms: u64| ms.as_u64().unwrap().abs_diff(expected_ms) < 3_600_000;
    let expires_ms = run(&["web", "show"])["expires_ms"].as_u64().unwrap();
    for (name, days) in [("behind", -40), ("ahead", 2 * 365)] {
        clocks[leader].move_by(days * DAY);
        client(node, name);
        let account = run(&["account", "show", name]);
        assert!(is_near(&account["created_ms"], true_time().as_millis() as u64), "{account}");
        let web = run(&["web", "rotate", "--yes"]);
        assert!(is_near(&web["expires_ms"], expires_ms), "{web}");
    }
}
