//! Links between nodes with high latency, low bandwidth or loss. Writes succeed, the link causes no election, and a
//! node that was down catches up.

use std::time::{Duration, Instant};

use harness::cluster::Cluster;
use harness::faults::proxy::{self, Network};
use harness::faults::shaping::Shape;
use harness::v2_client::Client;
use harness::{now, wait_until};
use wire::codec::Codec;
use wire::v2::request::Send;
use wire::v2::{Reply, Request};

/// Length of the longest message that is allowed.
const LONG: usize = wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Connects to the leader and opens a conversation.
fn at_the_leader(cluster: &Cluster) -> (Client, u64) {
    let address = cluster.nodes[cluster.leader()].address();
    let mut client = Client::logged_in(address, Codec::Samira2, "ann").expect("the leader serves");
    Client::logged_in(address, Codec::Samira2, "bob").expect("the leader makes accounts");
    let conversation = client.open("bob").expect("the leader stores");
    (client, conversation)
}

/// Sends `count` messages of `bytes` bytes at once, and returns the time until all are stored.
fn send(client: &mut Client, conversation: u64, count: usize, bytes: usize) -> Duration {
    let text = "x".repeat(bytes);
    let begin = now();
    let asked: Vec<u64> = (0..count)
        .map(|_| {
            let seq = client.take_seq();
            let send = Send { conversation, text: &text, seq, ..Send::default() };
            client.send(Request::Send(send)).expect("the node takes it")
        })
        .collect();
    for id in asked {
        let stored = client.answer(id, |reply| Ok(matches!(reply, Reply::Sent(_)).ok_or(format!("{reply:?}"))));
        stored.expect("the node answers").expect("it is stored");
    }
    now() - begin
}

fn terms(cluster: &Cluster) -> Vec<u64> {
    cluster.running().filter_map(|node| node.status()).map(|status| status.term).collect()
}

/// Closes a node's proxy port, then kills the node.
fn kill(cluster: &Cluster, network: &Network, node: usize) {
    network.close(cluster.nodes[node].address());
    cluster.nodes[node].kill();
}

fn restart(cluster: &Cluster, network: &Network, node: usize) {
    network.open(cluster.nodes[node].address());
    cluster.nodes[node].start(None);
}

fn applied(cluster: &Cluster, node: usize) -> Option<u64> {
    cluster.nodes[node].status().and_then(|status| status.applied)
}

/// Waits until one node has applied everything that another has applied now, and returns the time that took.
fn catches_up(cluster: &Cluster, behind: usize, ahead: usize) -> Duration {
    let begin: Instant = now();
    let goal = applied(cluster, ahead);
    wait_until("the follower to catch up", || applied(cluster, behind) >= goal);
    now() - begin
}

#[test]
fn writes_and_elections_work_at_a_round_trip_of_a_second() {
    let round_trip = Duration::from_secs(1);
    let (cluster, network) = proxy::start(3);
    let (mut client, conversation) = at_the_leader(&cluster);
    network.shape(Shape::round_trip(round_trip));
    let before = terms(&cluster);
    for _ in 0..3 {
        let took = send(&mut client, conversation, 1, 100);
        assert!(took <= 4 * round_trip + Duration::from_millis(500), "a write took {took:?} at {round_trip:?}");
    }
    assert_eq!(terms(&cluster), before, "link latency caused an election");
    let leader = cluster.leader();
    kill(&cluster, &network, leader);
    let (mut client, conversation) = at_the_leader(&cluster);
    send(&mut client, conversation, 1, 100);
    restart(&cluster, &network, leader);
    cluster.wait_voters(3);
    send(&mut client, conversation, 1, 100);
    cluster.settle();
    network.shape(Shape::default());
    cluster.stop();
}

#[test]
#[ignore = "load"]
fn long_messages_do_not_stop_replication_at_20_megabits() {
    let (cluster, network) = proxy::start(3);
    let (mut client, conversation) = at_the_leader(&cluster);
    network.shape(Shape::round_trip(Duration::from_millis(2)).with_rate(20));
    let before = terms(&cluster);
    let took = send(&mut client, conversation, 16, LONG);
    // Two copies of a megabyte take 0.84 s over one 20 Mbit/s link.
    assert!(took < Duration::from_secs(5), "{took:?}");
    cluster.settle();
    assert_eq!(terms(&cluster), before, "low bandwidth caused an election");
    cluster.stop();
}

#[test]
#[ignore = "load"]
fn follower_catches_up_4_mb_at_100_megabits_and_survives_leader_loss() {
    let (cluster, network) = proxy::start(3);
    let (mut client, conversation) = at_the_leader(&cluster);
    let (leader, away) = (cluster.leader(), cluster.follower());
    kill(&cluster, &network, away);
    for _ in 0..4 {
        send(&mut client, conversation, 16, LONG);
    }
    network.shape(Shape::round_trip(Duration::from_millis(2)).with_rate(100));
    restart(&cluster, &network, away);
    let took = catches_up(&cluster, away, leader);
    assert!(took < Duration::from_secs(5), "{took:?}");
    kill(&cluster, &network, leader);
    let (mut client, conversation) = at_the_leader(&cluster);
    send(&mut client, conversation, 1, 100);
    restart(&cluster, &network, leader);
    cluster.settle();
    cluster.stop();
}

#[test]
fn writes_and_catch_up_at_1_megabit_and_300_ms_cause_no_election() {
    let (cluster, network) = proxy::start(3);
    let (mut client, conversation) = at_the_leader(&cluster);
    let (leader, away) = (cluster.leader(), cluster.follower());
    let before = terms(&cluster)[0];
    kill(&cluster, &network, away);
    send(&mut client, conversation, 8, LONG);
    network.shape(Shape::round_trip(Duration::from_millis(300)).with_rate(1));
    restart(&cluster, &network, away);
    // The write competes with half a megabyte for the other node.
    let took = send(&mut client, conversation, 1, 100);
    assert!(took < Duration::from_secs(5), "{took:?}");
    let took = catches_up(&cluster, away, leader);
    // Half a megabyte takes 4.2 s.
    assert!(took < Duration::from_secs(20), "{took:?}");
    let took = send(&mut client, conversation, 2, LONG);
    assert!(took < Duration::from_secs(10), "{took:?}");
    cluster.settle();
    assert!(terms(&cluster).into_iter().all(|term| term == before), "nobody was elected: {:?}", terms(&cluster));
    cluster.stop();
}

/// A new leader would begin the transfer again, and would then seem just as distant. A long one would never end.
#[test]
#[ignore = "load"]
fn leader_that_fills_its_link_is_not_taken_for_distant() {
    let (cluster, network) = proxy::start(3);
    let (mut client, conversation) = at_the_leader(&cluster);
    let leader = cluster.leader();
    let away = cluster.follower();
    let before = cluster.term();
    kill(&cluster, &network, away);
    // These 4 MiB take 34 s, in which the leader checks its distance six times.
    for _ in 0..4 {
        send(&mut client, conversation, 16, LONG);
    }
    network.shape(Shape::round_trip(Duration::from_millis(10)).with_rate(1));
    restart(&cluster, &network, away);
    catches_up(&cluster, away, leader);
    assert_eq!(cluster.term(), before, "the leader has changed");
    cluster.stop();
}

#[test]
fn distant_leader_hands_back_to_the_majority_and_its_cost_is_reported() {
    let (cluster, network) = proxy::start(3);
    let ashore = cluster.leader();
    let aboard = &cluster.nodes[cluster.follower()];
    // A shorter round trip than the election timeout, so that only a deliberate transfer can change the leader.
    network.move_away(cluster.nodes[ashore].address(), Shape::round_trip(Duration::from_millis(120)));
    cluster.nodes[ashore].wait_printed("nearer to the majority");
    cluster.wait_new_leader(ashore);

    let expected = format!("far from {} (", cluster.nodes[ashore].name);
    wait_until("doctor to name the distant server", || {
        let report = aboard.cli_stdout(&["doctor"]);
        report.lines().any(|line| line.starts_with("LOOK AT") && line.contains(&expected) && line.contains("MB a day"))
    });
}
