//! The session machines of both sides against each other, over both v2 codecs, in simulated time.

mod world;

use proptest::prelude::*;
use wire::codec::Codec;
use wire::limits::REPLY_TIMEOUT_MS;
use wire::session::client::{DisconnectReason, State};
use wire::v2::{Code, FromClient, FromNode};

use world::{Faults, IDLE_TIMEOUT_MS, Mode, World};

/// Runs a scenario over both codecs, and checks that the same happens.
fn check(seed: u64, scenario: impl Fn(&mut World)) -> World {
    let [json, samira] = Codec::V2.map(|codec| {
        let mut world = World::new(seed, codec);
        scenario(&mut world);
        world
    });
    for (line, other) in json.trace.iter().zip(&samira.trace) {
        assert_eq!(line, other);
    }
    assert_eq!(json.trace.len(), samira.trace.len());
    samira
}

fn count(world: &World, ending: &str) -> usize {
    world.trace.iter().filter(|line| line.ends_with(ending)).count()
}

/// Checks that every write was applied once and in order, and was answered with its number.
fn assert_done(world: &World) {
    assert_eq!(world.answers.len() as u64, world.wanted);
    assert!(world.applied.iter().eq((1..=world.wanted).map(|seq| format!("text {seq}")).collect::<Vec<_>>().iter()));
    for (seq, answer) in &world.answers {
        assert_eq!(*answer, Ok(*seq));
    }
}

#[test]
fn hello_login_and_writes() {
    for seed in 0..20 {
        let world = check(seed, |world| {
            world.wanted = 30;
            world.run_until("all answered", |world| world.answers.len() == 30);
        });
        assert_done(&world);
        assert_eq!(count(&world, "dial 0 Up"), 1);
    }
}

#[test]
fn idle_connection_is_kept_alive_with_minimal_pings() {
    let hour_ms = 3_600_000;
    let world = check(1, |world| {
        world.run_until("an hour", |world| world.now.as_ms() > hour_ms);
        assert!(world.is_ready());
    });
    assert_eq!(count(&world, "dial 0 Up"), 1);
    let pings = count(&world, "client ping") as u64;
    assert!(pings.abs_diff(hour_ms / (IDLE_TIMEOUT_MS / 2)) <= 1, "{pings} pings");
}

#[test]
fn client_fails_over_from_a_frozen_node() {
    let world = check(2, |world| {
        world.wanted = 1;
        world.run_until("one answered", |world| world.answers.len() == 1);
        world.run_until("time", |world| world.now.as_ms() > 20_000);
        world.set_mode(0, Mode::Frozen);
        world.wanted = 2;
        let since = world.now;
        world.run_until("lost", |world| world.connected_to() != Some(0));
        let (waited, why) = (world.now.since(since), world.client.state());
        match why {
            State::Lost(DisconnectReason::ReplyTimeout) => assert_eq!(waited, REPLY_TIMEOUT_MS),
            State::Lost(DisconnectReason::IdleTimeout) => assert!(waited <= IDLE_TIMEOUT_MS, "{waited}"),
            other => panic!("{other:?}"),
        }
        world.run_until("two answered", |world| world.answers.len() == 2);
        assert!(world.connected_to().is_some_and(|node| node != 0));
    });
    assert_done(&world);
}

#[test]
fn stopping_node_answers_outstanding_requests_first() {
    let world = check(3, |world| {
        world.wanted = 40;
        world.run_until("some in flight", |world| world.answers.len() > 4 && world.writes.in_flight() > 2);
        world.stop(0);
        world.run_until("elsewhere", |world| world.connected_to() != Some(0));
        assert_eq!(world.client.state(), State::Lost(DisconnectReason::Bye(Code::Stopping)));
        world.run_until("all answered", |world| world.answers.len() == 40);
    });
    assert_done(&world);
}

#[test]
fn plaintext_login_is_refused_but_the_connection_stays_open() {
    let world = check(4, |world| {
        world.secure = false;
        world.run_until("ten minutes", |world| world.now.as_ms() > 600_000);
        assert_eq!(world.client.state(), State::Greeted);
    });
    assert_eq!(count(&world, "received Refused { code: PlaintextRefused }"), 1);
    assert!(count(&world, "client ping") > 30);
}

#[test]
fn protocol_error_only_ends_the_connection() {
    let frame_without_request = |codec: Codec| {
        let mut bytes = Vec::new();
        codec.encode_frame_to_vec(&FromClient { id: 1 << 40, request: None }, &mut bytes).expect("a form");
        bytes
    };
    let unknown_reply = |codec: Codec| {
        let mut bytes = Vec::new();
        codec.encode_frame_to_vec(&FromNode::Reply { re: 1 << 40, reply: None }, &mut bytes).expect("a form");
        bytes
    };
    for codec in Codec::V2 {
        for (from_client, why) in
            [(true, DisconnectReason::Bye(Code::Malformed)), (false, DisconnectReason::ProtocolError)]
        {
            let mut world = World::new(5, codec);
            world.wanted = 10;
            world.run_until("ready", World::is_ready);
            // A request or reply that is merely unknown does no harm.
            world.inject(true, &frame_without_request(codec));
            world.inject(false, &unknown_reply(codec));
            world.run_until("two answered", |world| world.answers.len() > 1);
            assert_eq!(world.connected_to(), Some(0));
            world.inject(from_client, b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff");
            world.run_until("lost", |world| world.connected_to().is_none());
            assert_eq!(world.client.state(), State::Lost(why), "{codec:?}");
            world.run_until("all answered", |world| world.answers.len() == 10);
            assert_done(&world);
        }
    }
}

#[test]
fn reconnects_back_off_while_all_nodes_are_down() {
    let world = check(6, |world| {
        world.run_until("ready", World::is_ready);
        (0..3).for_each(|node| world.set_mode(node, Mode::Down));
        let now = world.now;
        world.run_until("five minutes", |world| world.now.since(now) > 300_000);
        (0..3).for_each(|node| world.set_mode(node, Mode::Up));
        world.run_until("ready", World::is_ready);
    });
    let rounds = count(&world, "dial 1 Down");
    assert!((60..240).contains(&rounds), "{rounds} rounds of up to 5 s in five minutes");
}

/// Injects faults for a while, then lets the cluster recover.
fn inject_faults(world: &mut World) {
    world.wanted = 60;
    world.faults = Faults { refusals: 12, nodes: 60 };
    let mut steps = 0;
    world.run_until("the end of the faults", |world| {
        steps += 1;
        steps > 3_000 || world.answers.len() == 60
    });
    world.faults = Faults::default();
    (0..3).for_each(|node| world.set_mode(node, Mode::Up));
    world.run_until("all answered", |world| world.answers.len() == 60);
    world.run_until("ready", World::is_ready);
}

#[test]
fn writes_are_applied_once_and_in_order_under_faults() {
    let mut losses = 0;
    for seed in 0..60 {
        let world = check(seed, inject_faults);
        assert_done(&world);
        losses += world.trace.iter().filter(|line| line.contains(" lost ")).count();
    }
    assert!(losses > 60, "only {losses} connections were lost: too fair a weather");
}

#[test]
fn simulation_is_deterministic() {
    let [once, again] = [(), ()].map(|()| check(77, inject_faults));
    assert_eq!(once.trace, again.trace);
    assert_ne!(once.trace, check(78, inject_faults).trace);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 20, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn writes_are_applied_once_and_in_order_for_any_seed(seed in any::<u64>()) {
        assert_done(&check(seed, inject_faults));
    }
}
