//! Runs the client and server session state machines against each other in a simulation, over both v2 codecs.

mod sim;

use proptest::prelude::*;
use wire::codec::Codec;
use wire::limits::REPLY_TIMEOUT_MS;
use wire::session::client::{DisconnectReason, State};
use wire::v2::{Code, FromClient, FromNode};

use sim::{Faults, IDLE_TIMEOUT_MS, Mode, Sim, encode};

/// Runs a scenario over both codecs, and checks that the same happens.
fn check(seed: u64, scenario: impl Fn(&mut Sim)) -> Sim {
    let [json, samira] = Codec::V2.map(|codec| {
        let mut sim = Sim::new(seed, codec);
        scenario(&mut sim);
        sim
    });
    for (line, other) in json.trace.iter().zip(&samira.trace) {
        assert_eq!(line, other);
    }
    assert_eq!(json.trace.len(), samira.trace.len());
    samira
}

fn count(sim: &Sim, ending: &str) -> usize {
    sim.trace.iter().filter(|line| line.ends_with(ending)).count()
}

/// Checks that every write was applied once and in order, and was answered with its number.
fn assert_done(sim: &Sim) {
    assert_eq!(sim.answers.len() as u64, sim.wanted);
    assert!(sim.applied.iter().eq((1..=sim.wanted).map(|seq| format!("text {seq}")).collect::<Vec<_>>().iter()));
    for (seq, answer) in &sim.answers {
        assert_eq!(*answer, Ok(*seq));
    }
}

#[test]
fn client_logs_in_and_completes_its_writes_on_one_connection() {
    for seed in 0..20 {
        let sim = check(seed, |sim| {
            sim.wanted = 30;
            sim.run_until("all answered", |sim| sim.answers.len() == 30);
        });
        assert_done(&sim);
        assert_eq!(count(&sim, "dial 0 Up"), 1);
    }
}

#[test]
fn idle_connection_is_kept_alive_with_minimal_pings() {
    let hour_ms = 3_600_000;
    let sim = check(1, |sim| {
        sim.run_until("an hour", |sim| sim.now.as_ms() > hour_ms);
        assert!(sim.is_ready());
    });
    assert_eq!(count(&sim, "dial 0 Up"), 1);
    let pings = count(&sim, "client ping") as u64;
    assert!(pings.abs_diff(hour_ms / (IDLE_TIMEOUT_MS / 2)) <= 1, "{pings} pings");
}

#[test]
fn client_fails_over_from_a_frozen_node() {
    let sim = check(2, |sim| {
        sim.wanted = 1;
        sim.run_until("one answered", |sim| sim.answers.len() == 1);
        sim.run_until("time", |sim| sim.now.as_ms() > 20_000);
        sim.set_mode(0, Mode::Frozen);
        sim.wanted = 2;
        let since = sim.now;
        sim.run_until("lost", |sim| sim.connected_to() != Some(0));
        let (waited, why) = (sim.now.since(since), sim.client.state());
        match why {
            State::Lost(DisconnectReason::ReplyTimeout) => assert_eq!(waited, REPLY_TIMEOUT_MS),
            State::Lost(DisconnectReason::IdleTimeout) => assert!(waited <= IDLE_TIMEOUT_MS, "{waited}"),
            other => panic!("{other:?}"),
        }
        sim.run_until("two answered", |sim| sim.answers.len() == 2);
        assert!(sim.connected_to().is_some_and(|node| node != 0));
    });
    assert_done(&sim);
}

#[test]
fn stopping_node_answers_outstanding_requests_first() {
    let sim = check(3, |sim| {
        sim.wanted = 40;
        sim.run_until("some in flight", |sim| sim.answers.len() > 4 && sim.writes.in_flight() > 2);
        sim.stop(0);
        sim.run_until("elsewhere", |sim| sim.connected_to() != Some(0));
        assert_eq!(sim.client.state(), State::Lost(DisconnectReason::Bye(Code::Stopping)));
        sim.run_until("all answered", |sim| sim.answers.len() == 40);
    });
    assert_done(&sim);
}

#[test]
fn plaintext_login_is_refused_but_the_connection_stays_open() {
    let sim = check(4, |sim| {
        sim.secure = false;
        sim.run_until("ten minutes", |sim| sim.now.as_ms() > 600_000);
        assert_eq!(sim.client.state(), State::Greeted);
    });
    assert_eq!(count(&sim, "received Refused { code: PlaintextRefused }"), 1);
    assert!(count(&sim, "client ping") > 30);
}

#[test]
fn protocol_error_only_ends_the_connection() {
    for codec in Codec::V2 {
        for (from_client, why) in
            [(true, DisconnectReason::Bye(Code::Malformed)), (false, DisconnectReason::ProtocolError)]
        {
            let mut sim = Sim::new(5, codec);
            sim.wanted = 10;
            sim.run_until("ready", Sim::is_ready);
            // A request or reply that is merely unknown does no harm.
            sim.inject(true, &encode(codec, &FromClient { id: 1 << 40, request: None }));
            sim.inject(false, &encode(codec, &FromNode::Reply { re: 1 << 40, reply: None }));
            sim.run_until("two answered", |sim| sim.answers.len() > 1);
            assert_eq!(sim.connected_to(), Some(0));
            sim.inject(from_client, b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff");
            sim.run_until("lost", |sim| sim.connected_to().is_none());
            assert_eq!(sim.client.state(), State::Lost(why), "{codec:?}");
            sim.run_until("all answered", |sim| sim.answers.len() == 10);
            assert_done(&sim);
        }
    }
}

#[test]
fn reconnects_back_off_while_all_nodes_are_down() {
    let sim = check(6, |sim| {
        sim.run_until("ready", Sim::is_ready);
        (0..3).for_each(|node| sim.set_mode(node, Mode::Down));
        let now = sim.now;
        sim.run_until("five minutes", |sim| sim.now.since(now) > 300_000);
        (0..3).for_each(|node| sim.set_mode(node, Mode::Up));
        sim.run_until("ready", Sim::is_ready);
    });
    let rounds = count(&sim, "dial 1 Down");
    assert!((60..240).contains(&rounds), "{rounds} rounds of up to 5 s in five minutes");
}

/// Injects faults for a while, then lets the cluster recover.
fn inject_faults(sim: &mut Sim) {
    sim.wanted = 60;
    sim.faults = Faults { refusals: 12, nodes: 60 };
    let mut steps = 0;
    sim.run_until("the end of the faults", |sim| {
        steps += 1;
        steps > 3_000 || sim.answers.len() == 60
    });
    sim.faults = Faults::default();
    (0..3).for_each(|node| sim.set_mode(node, Mode::Up));
    sim.run_until("all answered", |sim| sim.answers.len() == 60);
    sim.run_until("ready", Sim::is_ready);
}

#[test]
fn writes_are_applied_once_and_in_order_under_faults() {
    let mut losses = 0;
    for seed in 0..60 {
        let sim = check(seed, inject_faults);
        assert_done(&sim);
        losses += sim.trace.iter().filter(|line| line.contains(" lost ")).count();
    }
    assert!(losses > 60, "only {losses} connections were lost: the faults are too rare");
}

#[test]
fn simulation_is_deterministic() {
    let [once, again] = [(), ()].map(|()| check(77, inject_faults));
    assert_eq!(once.trace, again.trace);
    assert_ne!(once.trace, check(78, inject_faults).trace);
}

/// With this seed a connection breaks in the middle of a request, and the client sends another before it notices.
#[test]
fn broken_connection_delivers_no_later_bytes() {
    assert_done(&check(11_691_264_037_736_591_786, inject_faults));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 20, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn writes_are_applied_once_and_in_order_for_any_seed(seed in any::<u64>()) {
        assert_done(&check(seed, inject_faults));
    }
}
