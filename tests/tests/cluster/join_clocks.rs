//! Clock skew between servers: its effect on join codes, and how it is reported to the operator.

use std::time::Duration;

use harness::cluster::{Join, Node};
use harness::faults::clock::cluster_with_clocks;
use harness::wait_until;
use serde_json::json;

const HOUR: i64 = 60 * 60;

/// A join code that is valid for this many seconds.
fn code(on: &Node, valid_s: u64) -> Join {
    let answer = on.ask(&json!({ "command": "join-code", "valid_s": valid_s })).unwrap();
    Join { peer: on.address().to_string(), code: answer["code"].as_str().unwrap().into() }
}

#[test]
fn join_code_expiry_ignores_clock_skew() {
    let (mut cluster, clocks) = cluster_with_clocks(3);
    let follower = cluster.follower();
    for (i, ahead) in [HOUR, -HOUR].into_iter().enumerate() {
        clocks[follower].move_by(ahead);
        // Both codes come from the server with the wrong clock. One is used in time, the other too late.
        let good = code(&cluster.nodes[follower], 60);
        let short = code(&cluster.nodes[follower], 1);
        let made = harness::now();
        cluster.join(&format!("fresh{i}"), &good);
        cluster.wait_voters(4 + i);
        wait_until("the short code's time to be over", || made.elapsed() > Duration::from_millis(1500));
        let printed = cluster.new_node(&format!("late{i}")).refused(&short);
        assert!(printed.contains("has expired"), "{printed}");
    }
    cluster.stop();
}

#[test]
fn clock_skew_is_shown_in_status_and_logged_once() {
    let (cluster, clocks) = cluster_with_clocks(2);
    let (leader, follower) = (cluster.leader(), cluster.follower());
    clocks[follower].move_by(-HOUR);
    let status = || cluster.nodes[leader].cli_stdout(&["status"]);
    wait_until("the status to name the clock", || {
        let text = status();
        let seconds = text.split_once("its clock is ").and_then(|(_, rest)| rest.split_once(" s behind"));
        // The value is exact to the second, apart from delays of the machine.
        seconds.is_some_and(|(seconds, _)| (3590..3610).contains(&seconds.parse::<i64>().unwrap()))
    });
    wait_until("it to be looked at again", || status().contains("s behind"));
    let warnings = cluster.nodes[leader].printed().matches("clock skew with a peer").count();
    assert_eq!(warnings, 1, "{}", cluster.nodes[leader].printed());
    clocks[follower].move_by(HOUR);
    wait_until("the clock to be ahead", || status().contains("ahead of this server's: synchronize them"));
    clocks[follower].move_by(0);
    wait_until("the clock to be right again", || !status().contains("its clock is"));
    cluster.stop();
}
