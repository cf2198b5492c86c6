//! Short attacks that would make a node useless for others. `cargo xtask siege` runs longer ones and measures them.
//!
//! These tests do not check times, because the machine runs other tests as well.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::time::Duration;

use tests::cluster::Cluster;
use tests::siege::attacks::handshakes::Stranger;
use tests::siege::attacks::joins::{Door, wrong_request};
use tests::siege::{self, attacks};
use tests::{PATIENCE, now, wait_until};

/// Length of each attack.
const LENGTH: Duration = Duration::from_secs(3);

/// Runs an attack. It must not cut off or refuse anybody else, use much memory, or end a node.
fn withstand(name: &str) {
    let attack = attacks::ALL.iter().find(|attack| attack.name == name).expect("it is in the list");
    let row = siege::run(attack, LENGTH).unwrap();
    println!("{row}\n{}", row.did);
    let harm: Vec<_> =
        row.broken.iter().filter(|bound| ["memory", "cut off", "refused", "nodes"].contains(bound)).collect();
    assert!(harm.is_empty(), "{harm:?}: {:#?}", row.trouble());
}

#[test]
fn replies_that_nobody_reads_take_no_memory() {
    withstand("unread-replies");
}

#[test]
fn calls_with_a_closed_window_take_no_memory() {
    withstand("closed-window");
}

#[test]
fn requests_that_never_arrive_keep_no_caller_out() {
    withstand("half-calls");
}

#[test]
fn events_that_nobody_reads_take_no_memory() {
    withstand("unread-events");
}

#[test]
fn connections_that_never_call_take_no_memory() {
    withstand("half-headers");
}

#[test]
fn changes_of_a_password_keep_nobody_out() {
    withstand("password-changes");
}

#[test]
fn guesses_keep_their_victim_in() {
    withstand("one-account");
}

#[test]
fn somebody_who_types_without_end_cuts_nobody_off() {
    withstand("typing");
}

#[test]
fn a_client_hello_flood_is_rate_limited_and_locks_nobody_out() {
    withstand("client-hellos");
}

#[test]
fn handshakes_without_end_keep_no_server_out() {
    withstand("handshakes");
}

#[test]
fn newcomers_that_say_nothing_keep_no_server_out() {
    withstand("idle-joins");
}

#[test]
fn a_stranger_is_sent_no_more_than_three_times_what_it_has_said() {
    let cluster = Cluster::start(1);
    let mut stranger = Stranger::new(cluster.nodes[0].address()).unwrap();
    let sent = stranger.begin();
    let began = now();
    let mut received = 0;
    // Within this time the node repeats all datagrams that were not acknowledged.
    wait_until("the node to say all", || {
        received += stranger.hear().map_or(0, |datagram| datagram.len());
        began.elapsed() > Duration::from_secs(1)
    });
    assert!(received > 0 && received <= 3 * sent, "{sent} bytes were answered with {received}");
    cluster.stop();
}

#[test]
fn a_wrong_join_code_is_written_down_nowhere() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    cluster.settle();
    let before = node.status().unwrap();
    let door = Door::of(&cluster).unwrap();
    let runtime = tests::runtime();
    let began = now();
    let request = wrong_request().unwrap();
    let tried = runtime
        .block_on(door.crowd(&[node.address()], Some(&request), |begun| begun > 100 || began.elapsed() > PATIENCE));
    assert!(tried > 100, "the node answers");
    let after = node.status().unwrap();
    assert_eq!((after.last_log, after.state_hash), (before.last_log, before.state_hash));
    cluster.stop();
}
