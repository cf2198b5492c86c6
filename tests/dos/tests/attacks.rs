//! Short DoS tests. `cargo xtask dos` runs longer ones and measures them.
//!
//! These tests do not check times, because the machine runs other tests as well.

use std::time::Duration;

use dos::attacks;
use dos::attacks::handshakes::HandshakeFlooder;
use dos::attacks::joins::{JoinFlooder, wrong_request};
use harness::cluster::Cluster;
use harness::{WAIT_TIMEOUT, now, wait_until};

/// Length of each attack.
const LENGTH: Duration = Duration::from_secs(3);

/// Runs an attack. It must not cut off or refuse anybody else, use much memory, or end a node.
fn withstand(name: &str) {
    let attack = attacks::ALL.iter().find(|attack| attack.name == name).expect("it is in the list");
    let row = dos::run(attack, LENGTH).unwrap();
    println!("{row}\n{}", row.did);
    let harm: Vec<_> =
        row.broken.iter().filter(|bound| ["memory", "cut off", "refused", "nodes"].contains(bound)).collect();
    assert!(harm.is_empty(), "{harm:?}: {:#?}", row.failures());
}

#[test]
fn unread_replies_use_bounded_memory() {
    withstand("unread-replies");
}

#[test]
fn closed_http2_window_uses_bounded_memory() {
    withstand("closed-window");
}

#[test]
fn incomplete_grpc_requests_do_not_block_other_callers() {
    withstand("half-calls");
}

#[test]
fn unread_events_use_bounded_memory() {
    withstand("unread-events");
}

#[test]
fn incomplete_http2_headers_use_bounded_memory() {
    withstand("half-headers");
}

#[test]
fn incomplete_http_requests_use_bounded_memory() {
    withstand("half-requests");
}

#[test]
fn abusive_websockets_use_bounded_memory_and_lock_nobody_out() {
    withstand("websockets");
}

#[test]
fn slow_and_abandoned_transfers_use_bounded_memory() {
    withstand("slow-transfers");
}

#[test]
fn password_change_flood_does_not_block_logins() {
    withstand("password-changes");
}

#[test]
fn password_guessing_does_not_lock_out_the_owner() {
    withstand("one-account");
}

#[test]
fn typing_flood_does_not_disconnect_other_clients() {
    withstand("typing");
}

#[test]
fn signal_flood_does_not_disconnect_other_clients() {
    withstand("signals");
}

#[test]
fn floods_in_the_largest_room_do_not_disconnect_other_clients() {
    withstand("largest-room");
}

#[test]
fn a_client_hello_flood_is_rate_limited_and_locks_nobody_out() {
    withstand("client-hellos");
}

#[test]
fn quic_handshake_flood_does_not_block_peers() {
    withstand("handshakes");
}

#[test]
fn idle_join_connections_do_not_block_peers() {
    withstand("idle-joins");
}

#[test]
fn quic_amplification_is_at_most_threefold() {
    let cluster = Cluster::start(1);
    let mut attacker = HandshakeFlooder::new(cluster.nodes[0].address()).unwrap();
    let sent = attacker.begin();
    let began = now();
    let mut received = 0;
    // Within this time the node retransmits all unacknowledged datagrams.
    wait_until("the node to say all", || {
        received += attacker.receive().map_or(0, |datagram| datagram.len());
        began.elapsed() > Duration::from_secs(1)
    });
    assert!(received > 0 && received <= 3 * sent, "{sent} bytes were answered with {received}");
    cluster.stop();
}

#[test]
fn wrong_join_code_writes_no_log_entry() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    cluster.settle();
    let before = node.status().unwrap();
    let flooder = JoinFlooder::of(&cluster).unwrap();
    let runtime = harness::runtime();
    let began = now();
    let request = wrong_request().unwrap();
    let tried = runtime.block_on(
        flooder.flood(&[node.address()], Some(&request), |begun| begun > 40 || began.elapsed() > WAIT_TIMEOUT),
    );
    assert!(tried > 40, "the node answers");
    let after = node.status().unwrap();
    assert_eq!((after.last_log, after.state_hash), (before.last_log, before.state_hash));
    cluster.stop();
}

#[test]
fn mutated_input_closes_only_its_own_connection() {
    dos::http_fuzz::run(0, |round| round < 2_000).unwrap();
}
