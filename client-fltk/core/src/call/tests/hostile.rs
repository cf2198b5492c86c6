//! Signals and messages from a client that does not follow the protocol.

use wire::v2::call::{OwnedSignal, SignalKind};

use super::world::{DIRECT, ROOM, World, on_bad_networks};
use crate::call::{MediaEvent, Source};

/// A signal whose ids come from small sets, so that they often match each other and those in `known`.
fn random_signal(rng: &mut fastrand::Rng, senders: &[u64], known: &[u64]) -> OwnedSignal {
    let ids = [known, &[0, 1, 2, u64::MAX]].concat();
    let mut id = || *rng.choice(&ids).unwrap();
    let call = id();
    let from_endpoint = id();
    let to_endpoint = id();
    let joined_ms = id();
    let description = format!(r#"{{"attempt":{},"round":{},"revision":{},"sdp":"9 9"}}"#, id(), id() % 3, id() % 3);
    OwnedSignal {
        conversation: rng.choice([DIRECT, ROOM]).unwrap(),
        call,
        kind: rng.u64(0..8),
        from_endpoint,
        to_endpoint,
        data: rng.choice([&description, "", "[", "{}"]).unwrap().to_owned(),
        video: rng.bool(),
        cause: rng.u64(0..12),
        joined_ms,
        sender: rng.choice(senders.iter().copied()).unwrap(),
        ..OwnedSignal::default()
    }
}

/// Delivers random signals to device 0 for a while, and checks a condition after each.
fn bombard(world: &mut World, senders: &[u64], known: &[u64], check: impl Fn(&World)) {
    for _ in 0..200 {
        let signal = random_signal(&mut world.rng, senders, known);
        world.deliver(0, &signal);
        let pause_ms = world.rng.u64(0..200);
        world.run_for(pause_ms);
        check(world);
    }
}

/// CVE-2019-17191 was a call that could be answered by the caller.
#[test]
fn no_sequence_of_signals_starts_a_source_or_a_connection() {
    on_bad_networks(&[1], |world| {
        bombard(world, &[1, 2, 3], &[], |world| {
            let device = &world.devices[0];
            assert!(device.captured.is_empty() && device.connections_created == 0 && !world.is_in_call(0));
        });
    });
}

#[test]
fn other_side_of_a_call_cannot_start_the_camera_or_the_screen() {
    const ENDPOINT: u64 = 5;
    on_bad_networks(&[1], |world| {
        if world.rng.bool() {
            world.devices[0].calls.start(DIRECT, ENDPOINT, false, world.now);
        } else {
            world.devices[0].calls.join(ROOM, 1, ENDPOINT, false, 0, world.now);
        }
        bombard(world, &[2], &[ENDPOINT], |world| {
            assert!(world.devices[0].captured.iter().all(|&source| source == Source::Microphone));
        });
        // One for every two seconds at most.
        assert!(world.devices[0].connections_created <= 11);
    });
}

/// CVE-2026-45266 let a third user act on a call whose id they knew.
#[test]
fn member_cannot_act_in_the_name_of_a_participant() {
    on_bad_networks(&[1, 2], |world| {
        world.devices[0].calls.join(ROOM, 1, 5, false, 7, world.now);
        world.devices[1].calls.join(ROOM, 2, 6, false, 8, world.now);
        world.run_until(|world| world.all_hear_each_other(&[0, 1]));
        bombard(world, &[3], &[5, 6], |world| {
            assert_eq!(world.statuses(0)[0], (2, crate::call::ParticipantStatus::Connected));
        });
    });
}

#[test]
fn endless_ring_stops_after_a_minute() {
    let world = &mut World::new(&[1], 0);
    let kind = SignalKind::Ring.number();
    let ring = OwnedSignal { conversation: DIRECT, call: 5, kind, from_endpoint: 5, sender: 2, ..Default::default() };
    for second in 0..200 {
        world.deliver(0, &ring);
        assert_eq!(world.is_ringing(0), second < 66, "after {second} s");
        world.run_for(1_000);
    }
}

#[test]
fn unknown_malformed_and_long_messages_on_the_data_channel_are_skipped() {
    let world = &mut World::new(&[1, 2], 0);
    world.connect();
    let connection = world.devices[0].calls.current().unwrap().participants(world.now)[0].connection.unwrap();
    let long_bye = format!(r#"{{"type":"bye","padding":"{}"}}"#, "x".repeat(1024));
    let nested = "[".repeat(1024);
    let newer_sharing = r#"{"type":"sharing","muted":true,"hand":true}"#;
    for text in [r#"{"type":"unmute"}"#, r#"{"type":"sharing","camera":7}"#, "", &nested, &long_bye, newer_sharing] {
        world.devices[0].calls.handle_media(MediaEvent::Message { connection, text: text.into() }, world.now);
    }
    world.run_for(100);
    assert!(world.all_hear_each_other(&[0, 1]));
    assert!(world.devices[0].calls.current().unwrap().participants(world.now)[0].sharing.muted);
}

#[test]
fn permission_that_is_granted_after_the_end_is_released() {
    let world = &mut World::new(&[1], 0);
    world.devices[0].captured.insert(Source::Microphone);
    world.devices[0].calls.handle_media(MediaEvent::Captured { source: Source::Microphone }, world.now);
    world.run_for(50);
    assert!(world.devices[0].captured.is_empty());
}

#[test]
fn participant_cannot_stop_a_screen_that_is_being_shared() {
    let world = &mut World::new(&[1, 2], 0);
    world.devices[0].calls.join(ROOM, 1, 6, false, 7, world.now);
    world.devices[1].calls.join(ROOM, 2, 5, false, 8, world.now);
    world.run_until(|world| world.all_hear_each_other(&[0, 1]));
    world.toggle(0, Source::Screen);
    world.run_for(10_000);
    let connection = world.devices[0].calls.current().unwrap().participants(world.now)[0].connection.unwrap();
    let text = r#"{"type":"sharing","screen":true}"#.into();
    world.devices[0].calls.handle_media(MediaEvent::Message { connection, text }, world.now);
    world.run_for(100);
    assert!(world.devices[0].captured.contains(&Source::Screen));
}

#[test]
fn late_signals_cannot_use_up_the_rate_limit_of_their_receiver() {
    let world = &mut World::new(&[1], 0);
    world.join(0, false);
    world.run_for(100);
    let kind = SignalKind::Ring.number();
    for _ in 0..20 {
        // These are more calls than a device remembers.
        for call in 2..100 {
            world.deliver(0, &OwnedSignal { conversation: DIRECT, call, kind, sender: 2, ..Default::default() });
        }
        world.run_for(1_000);
    }
    assert!(world.devices[0].signals_sent < 20 * 5, "{}", world.devices[0].signals_sent);
}

#[test]
fn second_device_cannot_vouch_for_the_connection_of_the_first() {
    let world = &mut World::new(&[1, 2], 0);
    world.devices[0].calls.join(ROOM, 1, 5, false, 7, world.now);
    world.devices[1].calls.join(ROOM, 2, 6, false, 8, world.now);
    world.run_until(|world| world.all_hear_each_other(&[0, 1]));
    let kind = SignalKind::Present.number();
    let joined_ms = u64::MAX;
    let present = OwnedSignal {
        conversation: ROOM,
        kind,
        from_endpoint: 6,
        joined_ms,
        sender: 2,
        device: 9,
        ..Default::default()
    };
    world.deliver(0, &present);
    assert_ne!(world.statuses(0), [(2, crate::call::ParticipantStatus::Connected)]);
}

#[test]
fn caller_who_alternates_between_calls_cannot_dodge_a_decline() {
    let world = &mut World::new(&[1], 0);
    let kind = SignalKind::Ring.number();
    for call in [5, 6, 7, 5, 6, 7] {
        world.deliver(0, &OwnedSignal { conversation: DIRECT, call, kind, sender: 2, ..Default::default() });
        assert_eq!(world.devices[0].calls.incoming()[0].call, 5);
        world.run_for(200);
    }
}

#[test]
fn declined_call_is_remembered_through_a_flood_of_other_calls() {
    let world = &mut World::new(&[1], 0);
    let signal = |kind: SignalKind, call| OwnedSignal {
        conversation: DIRECT,
        call,
        kind: kind.number(),
        sender: 2,
        ..Default::default()
    };
    world.deliver(0, &signal(SignalKind::Ring, 5));
    world.decline(0);
    for call in 6..100 {
        world.deliver(0, &signal(SignalKind::End, call));
    }
    world.deliver(0, &signal(SignalKind::Ring, 5));
    assert!(!world.is_ringing(0));
}
