//! Calls in a direct conversation.

use wire::limits::CALL_RINGING_MS;
use wire::v2::call::{CallOutcome, EndCause};

use super::world::{DIRECT, OTHER_DIRECT, World, on_bad_networks};
use crate::call::{CaptureError, EndReason, MediaEvent, ParticipantStatus, Sharing, Source, TrackNotice};

const HUNG_UP: EndReason = EndReason::Remote(EndCause::HungUp);

fn sharing_of_peer(world: &World, device: usize) -> Sharing {
    world.devices[device].calls.current().unwrap().participants(world.now)[0].sharing
}

#[test]
fn call_connects_once_and_hanging_up_ends_it_for_both() {
    on_bad_networks(&[1, 2], |world| {
        world.connect();
        world.run_for(40_000);
        assert!(world.all_hear_each_other(&[0, 1]));
        world.hang_up(1);
        world.run_for(10_000);
        let [caller, callee] = &world.devices[..] else { unreachable!() };
        assert_eq!(caller.ended, [HUNG_UP]);
        assert_eq!((caller.announced, callee.announced), (1, 0));
        assert!(matches!(caller.outcomes[..], [CallOutcome::Lasted(_)]), "{:?}", caller.outcomes);
        assert_eq!((caller.connections_created, callee.connections_created), (1, 1));
        assert!(caller.calls.is_idle() && callee.calls.is_idle());
    });
}

#[test]
fn call_outlives_the_servers() {
    on_bad_networks(&[1, 2], |world| {
        world.connect();
        world.are_servers_up = false;
        world.run_for(120_000);
        world.toggle(0, Source::Screen);
        world.toggle(0, Source::Microphone);
        world.run_for(100);
        assert_eq!(sharing_of_peer(world, 1), Sharing { muted: true, camera: false, screen: true });

        // The path fails for a while, and no ICE restart is possible.
        world.blocked_paths.insert((0, 1));
        world.run_for(20_000);
        assert_eq!(world.statuses(0), [(2, ParticipantStatus::Reconnecting)]);
        world.blocked_paths.clear();
        world.run_for(60_000);
        assert!(world.all_hear_each_other(&[0, 1]));

        world.hang_up(0);
        world.run_for(100);
        assert_eq!(world.devices[1].ended, [HUNG_UP]);
    });
}

#[test]
fn call_connects_after_an_outage_at_any_step() {
    on_bad_networks(&[1, 2], |world| {
        world.start(0, DIRECT, false);
        world.answer(1);
        let before_outage_ms = world.rng.u64(0..3_000);
        world.run_for(before_outage_ms);
        world.are_servers_up = false;
        world.run_for(10_000);
        world.are_servers_up = true;
        world.run_until(|world| world.all_hear_each_other(&[0, 1]));
    });
}

#[test]
fn ringing_stops_without_rings_and_returns_with_them() {
    let world = &mut World::new(&[1, 2], 0);
    world.start(0, DIRECT, false);
    world.run_until(|world| world.is_ringing(1));
    world.are_servers_up = false;
    assert!(world.run_until(|world| !world.is_ringing(1)) <= 6_000);
    world.are_servers_up = true;
    assert!(world.run_until(|world| world.is_ringing(1)) <= 2_100);
}

#[test]
fn answer_stops_the_other_devices_and_a_late_decline_does_nothing() {
    on_bad_networks(&[1, 2, 2, 2], |world| {
        world.start(0, DIRECT, false);
        world.run_until(|world| (1..4).all(|device| world.is_ringing(device)));
        let incoming = world.devices[2].calls.incoming()[0];
        world.answer(1);
        world.run_until(|world| !world.statuses(0).is_empty());
        world.devices[2].calls.decline(DIRECT, incoming.call, world.now);
        world.run_for(30_000);
        assert!(world.all_hear_each_other(&[0, 1]));
        assert!(!world.is_ringing(2) && !world.is_ringing(3));
    });
}

#[test]
fn only_one_of_two_devices_that_answer_gets_the_call() {
    on_bad_networks(&[1, 2, 2], |world| {
        world.start(0, DIRECT, false);
        world.run_until(|world| world.is_ringing(1) && world.is_ringing(2));
        world.answer(1);
        world.answer(2);
        world.run_for(30_000);
        let (winner, loser) = if world.is_in_call(1) { (1, 2) } else { (2, 1) };
        assert!(world.all_hear_each_other(&[0, winner]));
        assert_eq!(world.devices[loser].ended, [EndReason::OnAnotherDevice]);
        assert_eq!(world.devices[loser].connections_created, 0);
    });
}

#[test]
fn both_calling_at_once_gives_one_call_with_the_media_that_each_chose() {
    on_bad_networks(&[1, 2], |world| {
        world.start(0, DIRECT, true);
        let offset_ms = world.rng.u64(0..500);
        world.run_for(offset_ms);
        world.start(1, DIRECT, false);
        world.run_until(|world| world.all_hear_each_other(&[0, 1]));
        world.run_for(10_000);
        assert!(world.all_hear_each_other(&[0, 1]) && !world.is_ringing(0) && !world.is_ringing(1));
        assert!(sharing_of_peer(world, 1).camera && !sharing_of_peer(world, 0).camera);
        assert!(world.devices.iter().all(|device| device.outcomes.is_empty() && device.connections_created == 1));
    });
}

#[test]
fn decline_reaches_the_caller_and_is_no_missed_call() {
    on_bad_networks(&[1, 2], |world| {
        world.start(0, DIRECT, false);
        world.decline(1);
        world.run_until(|world| {
            assert!(!world.is_ringing(1));
            !world.is_in_call(0)
        });
        assert_eq!(world.devices[0].ended, [EndReason::Remote(EndCause::Declined)]);
        assert_eq!(world.devices[0].outcomes, [CallOutcome::Declined]);
    });
}

#[test]
fn unanswered_and_cancelled_calls_are_missed() {
    on_bad_networks(&[1, 2], |world| {
        world.start(0, DIRECT, false);
        assert!(world.run_until(|world| !world.is_in_call(0)).abs_diff(CALL_RINGING_MS) < 200);
        assert_eq!(world.devices[0].ended, [EndReason::Unanswered]);

        world.start(0, DIRECT, false);
        world.run_for(5_000);
        world.hang_up(0);
        world.run_for(8_000);
        assert!(!world.is_ringing(1));
        assert_eq!(world.devices[0].announced, 2);
        assert_eq!(world.devices[0].outcomes, [CallOutcome::Missed; 2]);
    });
}

#[test]
fn answer_to_a_cancelled_call_ends_at_once() {
    let world = &mut World::new(&[1, 2], 0);
    world.start(0, DIRECT, false);
    world.run_until(|world| world.is_ringing(1));
    world.are_servers_up = false;
    world.hang_up(0);
    world.run_for(2_000);
    world.are_servers_up = true;
    world.answer(1);
    assert!(world.run_until(|world| !world.is_in_call(1)) < 500);
}

#[test]
fn third_person_finds_the_callee_busy() {
    on_bad_networks(&[1, 2, 3], |world| {
        world.connect();
        world.start(2, OTHER_DIRECT, false);
        world.run_until(|world| !world.is_in_call(2));
        assert_eq!(world.devices[2].ended, [EndReason::Remote(EndCause::Busy)]);
        assert_eq!(world.devices[2].outcomes, [CallOutcome::Missed]);
        assert!(world.all_hear_each_other(&[0, 1]) && !world.is_ringing(1));
    });
}

#[test]
fn microphone_failure_is_explained_to_both() {
    for (error, cause) in [
        (CaptureError::Denied, EndCause::MicrophoneDenied),
        (CaptureError::Missing, EndCause::MicrophoneMissing),
        (CaptureError::InsecurePage, EndCause::InsecurePage),
    ] {
        on_bad_networks(&[1, 2], |world| {
            world.devices[1].microphone_error = Some(error);
            world.start(0, DIRECT, false);
            world.answer(1);
            world.run_until(|world| !world.is_in_call(0));
            assert_eq!(world.devices[0].ended, [EndReason::Remote(cause)]);
            assert_eq!(world.devices[1].ended, [EndReason::Microphone(error)]);
        });
    }
}

#[test]
fn caller_without_a_microphone_rings_nobody() {
    let world = &mut World::new(&[1, 2], 0);
    world.devices[0].microphone_error = Some(CaptureError::Denied);
    world.start(0, DIRECT, true);
    world.run_for(1_000);
    assert_eq!(world.devices[0].ended, [EndReason::Microphone(CaptureError::Denied)]);
    assert!(!world.is_ringing(1) && world.devices[0].announced == 0 && world.devices[0].outcomes.is_empty());
}

#[test]
fn blocked_network_is_explained_to_both_within_20_seconds() {
    let world = &mut World::new(&[1, 2], 0);
    world.blocked_paths.insert((0, 1));
    world.start(0, DIRECT, false);
    world.answer(1);
    assert!(world.run_until(|world| !world.is_in_call(0) && !world.is_in_call(1)) < 20_000);
    assert_eq!(world.devices[0].ended, [EndReason::NetworkBlocked]);
    assert_eq!(world.devices[1].ended, [EndReason::Remote(EndCause::NetworkBlocked)]);
}

#[test]
fn call_recovers_when_either_side_changes_its_address() {
    on_bad_networks(&[1, 2], |world| {
        world.connect();
        for device in [0, 1, 1] {
            world.change_address(device);
            world.run_for(100);
            assert!(!world.all_hear_each_other(&[0, 1]));
            world.run_until(|world| world.all_hear_each_other(&[0, 1]));
        }
    });
}

#[test]
fn call_ends_after_30_seconds_without_contact() {
    let world = &mut World::new(&[1, 2], 0);
    world.connect();
    world.crash(1);
    assert!(world.run_until(|world| !world.is_in_call(0)).abs_diff(30_000) < 200);
    assert_eq!(world.devices[0].ended, [EndReason::ConnectionLost]);
}

#[test]
fn person_whose_browser_has_crashed_can_call_again_at_once() {
    on_bad_networks(&[1, 2], |world| {
        world.connect();
        // No ring of the first call may be in flight, or the new tab would take its own call for the answer to that.
        world.run_for(world.delay_ms_max);
        world.crash(1);
        world.start(1, DIRECT, false);
        world.answer(0);
        world.run_until(|world| world.all_hear_each_other(&[0, 1]));
    });
}

#[test]
fn exclusion_ends_the_call_although_the_other_client_ignores_it() {
    let world = &mut World::new(&[1, 2], 0);
    world.connect();
    world.excluded.insert(2);
    assert!(world.run_until(|world| !world.is_in_call(0)) <= 2_100);
    assert_eq!(world.devices[0].ended, [EndReason::NotAllowed]);
}

#[test]
fn only_one_screen_is_shared() {
    let world = &mut World::new(&[1, 2], 0);
    world.connect();
    world.toggle(0, Source::Screen);
    world.toggle(1, Source::Screen);
    world.run_for(200);
    let sharing = [0, 1].map(|device| world.devices[device].captured.contains(&Source::Screen));
    assert_ne!(sharing[0], sharing[1]);

    let other = usize::from(sharing[0]);
    world.toggle(other, Source::Screen);
    world.run_for(200);
    assert!(!world.devices[other].captured.contains(&Source::Screen));
    assert_eq!(world.devices[other].calls.current().unwrap().tracks().notice, Some(TrackNotice::ScreenIsTaken));
}

#[test]
fn ignored_permission_prompt_times_out_and_makes_nobody_busy() {
    let world = &mut World::new(&[1, 2, 3], 0);
    world.devices[1].ignores_prompts = true;
    world.start(1, DIRECT, false);
    world.start(2, OTHER_DIRECT, false);
    world.run_until(|world| world.is_ringing(1));
    world.run_until(|world| !world.is_in_call(1));
    assert_eq!(world.devices[1].ended, [EndReason::Microphone(CaptureError::Denied)]);
}

#[test]
fn call_that_no_node_has_taken_is_not_called_unanswered() {
    let world = &mut World::new(&[1, 2], 0);
    world.are_servers_up = false;
    world.start(0, DIRECT, false);
    world.run_until(|world| !world.is_in_call(0));
    assert_eq!(world.devices[0].ended, [EndReason::NotConnected]);
}

#[test]
fn both_are_told_that_the_connection_was_lost() {
    on_bad_networks(&[1, 2], |world| {
        world.connect();
        world.blocked_paths.insert((0, 1));
        world.run_until(|world| !world.is_in_call(0) && !world.is_in_call(1));
        assert!(world.devices.iter().all(|device| device.ended == [EndReason::ConnectionLost]));
    });
}

#[test]
fn call_that_was_ringing_when_the_device_fell_asleep_does_not_ring_again() {
    let world = &mut World::new(&[1, 2], 0);
    world.start(0, DIRECT, false);
    world.run_for(5_000);
    world.devices[0].calls.handle_wake_up(world.now);
    world.run_for(100);
    assert_eq!(world.devices[0].ended, [EndReason::NotConnected]);
}

#[test]
fn screen_that_is_chosen_after_the_other_side_has_begun_to_share_is_not_sent() {
    // Who yields must not depend on the endpoints, so each side is the late one once.
    for (late, early) in [(0, 1), (1, 0)] {
        let world = &mut World::new(&[1, 2], 0);
        world.connect();
        world.devices[late].ignores_prompts = true;
        world.toggle(late, Source::Screen);
        world.toggle(early, Source::Screen);
        world.run_for(10_000);
        world.devices[late].calls.handle_media(MediaEvent::Captured { source: Source::Screen }, world.now);
        world.run_for(100);
        assert!(sharing_of_peer(world, late).screen && !sharing_of_peer(world, early).screen);
    }
}

#[test]
fn setting_the_clock_does_not_end_a_connected_call() {
    let world = &mut World::new(&[1, 2], 0);
    world.connect();
    world.devices[0].calls.handle_wake_up(world.now);
    world.run_for(60_000);
    assert!(world.all_hear_each_other(&[0, 1]));
}
