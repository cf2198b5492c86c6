//! Calls in a room.

use super::world::{ROOM, World, on_bad_networks};
use crate::call::ParticipantStatus::{Connected, Unreachable};
use crate::call::{EndReason, Source, TrackNotice};

/// Lets the first `count` devices join at the same moment, and waits until they hear each other.
fn meet(world: &mut World, count: usize) {
    let devices = Vec::from_iter(0..count);
    devices.iter().for_each(|&device| world.join(device, false));
    world.run_until(|world| world.all_hear_each_other(&devices));
}

#[test]
fn six_people_who_start_at_once_all_hear_each_other() {
    on_bad_networks(&[1, 2, 3, 4, 5, 6], |world| meet(world, 6));
}

#[test]
fn only_the_first_participant_posts_the_message() {
    let world = &mut World::new(&[1, 2, 3, 4], 0);
    meet(world, 3);
    world.run_for(10_000);
    world.join(3, false);
    world.run_for(10_000);
    (0..3).for_each(|device| world.hang_up(device));
    world.run_for(10_000);
    assert_eq!(world.devices.iter().map(|device| device.announced).sum::<usize>(), 1);
}

#[test]
fn member_with_the_room_in_view_sees_who_is_in_the_call() {
    let world = &mut World::new(&[1, 2, 3], 0);
    world.join(1, false);
    world.run_for(1_000);
    world.join(0, false);
    world.run_for(1_000);
    assert_eq!(world.devices[2].calls.in_room(ROOM), [2, 1]);
    assert!(!world.is_ringing(2));

    world.hang_up(1);
    world.crash(0);
    world.run_for(200);
    assert_eq!(world.devices[2].calls.in_room(ROOM), [1]);
    world.run_for(6_000);
    assert!(world.devices[2].calls.is_idle());
}

#[test]
fn reloaded_tab_replaces_its_former_self() {
    on_bad_networks(&[1, 2, 3], |world| {
        meet(world, 3);
        world.crash(2);
        world.join(2, false);
        world.run_for(100);
        world.run_until(|world| world.all_hear_each_other(&[0, 1, 2]));
    });
}

#[test]
fn participant_can_leave_and_join_again() {
    on_bad_networks(&[1, 2, 3], |world| {
        meet(world, 3);
        world.hang_up(2);
        world.run_for(100);
        assert!(world.all_hear_each_other(&[0, 1]));
        world.join(2, false);
        world.run_until(|world| world.all_hear_each_other(&[0, 1, 2]));
    });
}

#[test]
fn joining_on_another_device_moves_the_user_there() {
    on_bad_networks(&[1, 2, 2], |world| {
        meet(world, 2);
        world.join(2, false);
        world.run_until(|world| world.all_hear_each_other(&[0, 2]) && !world.is_in_call(1));
        assert_eq!(world.devices[1].ended, [EndReason::OnAnotherDevice]);
    });
}

#[test]
fn latest_of_too_many_leave() {
    on_bad_networks(&[1, 2, 3, 4, 5, 6, 7, 8], |world| {
        for device in 0..8 {
            world.join(device, false);
            world.run_for(50);
        }
        world.run_until(|world| {
            world.all_hear_each_other(&[0, 1, 2, 3, 4, 5]) && !world.is_in_call(6) && !world.is_in_call(7)
        });
        assert!(world.devices[6..].iter().all(|device| device.ended == [EndReason::Full]));
    });
}

#[test]
fn fifth_participant_turns_the_cameras_off_and_nothing_turns_them_on_again() {
    let world = &mut World::new(&[1, 2, 3, 4, 5], 0);
    meet(world, 4);
    world.toggle(0, Source::Camera);
    world.run_for(100);
    assert!(world.devices[0].captured.contains(&Source::Camera));

    world.join(4, true);
    world.run_for(3_000);
    world.hang_up(3);
    world.run_for(3_000);
    for device in [0, 4] {
        assert!(!world.devices[device].captured.contains(&Source::Camera));
        let notice = world.devices[device].calls.current().unwrap().tracks().notice;
        assert_eq!(notice, Some(TrackNotice::TooManyForCameras));
    }
}

#[test]
fn mesh_fails_and_recovers_pair_by_pair() {
    on_bad_networks(&[1, 2, 3], |world| {
        world.blocked_paths.insert((0, 2));
        (0..3).for_each(|device| world.join(device, false));
        world.run_until(|world| world.statuses(0) == [(2, Connected), (3, Unreachable)]);
        world.run_until(|world| world.statuses(1) == [(1, Connected), (3, Connected)]);
        world.blocked_paths.clear();
        world.run_until(|world| world.all_hear_each_other(&[0, 1, 2]));
    });
}

#[test]
fn participants_stay_without_servers_and_see_who_leaves() {
    on_bad_networks(&[1, 2, 3], |world| {
        meet(world, 3);
        world.are_servers_up = false;
        world.run_for(60_000);
        assert!(world.all_hear_each_other(&[0, 1, 2]));
        world.hang_up(2);
        world.run_for(100);
        assert!(world.all_hear_each_other(&[0, 1]));
    });
}

#[test]
fn removed_member_is_cut_off_although_their_client_ignores_it() {
    on_bad_networks(&[1, 2, 3], |world| {
        meet(world, 3);
        world.excluded.insert(3);
        world.run_for(2_200);
        assert!(world.statuses(2).iter().all(|&(_, status)| status != Connected));
        world.run_for(8_000);
        assert!(world.all_hear_each_other(&[0, 1]));
    });
}

#[test]
fn participant_who_stays_behind_alone_leaves_after_five_minutes() {
    let world = &mut World::new(&[1, 2], 0);
    meet(world, 2);
    world.run_for(600_000);
    world.hang_up(1);
    world.run_for(290_000);
    assert!(world.is_in_call(0));
    world.run_for(20_000);
    assert_eq!(world.devices[0].ended, [EndReason::Alone]);
}

#[test]
fn device_that_wakes_from_sleep_does_not_join_again() {
    let world = &mut World::new(&[1, 2], 0);
    meet(world, 2);
    // A clock that was set looks the same, and must not end the call.
    world.devices[0].calls.handle_wake_up(world.now);
    world.run_for(60_000);
    assert!(world.all_hear_each_other(&[0, 1]));

    world.devices[0].calls.handle_wake_up(world.now);
    world.change_address(0);
    world.run_for(200);
    assert_eq!(world.devices[0].ended, [EndReason::Alone]);
}

#[test]
fn member_who_never_connects_does_not_turn_the_cameras_off() {
    let world = &mut World::new(&[1, 2, 3, 4, 5], 0);
    meet(world, 4);
    world.toggle(0, Source::Camera);
    world.blocked_paths.extend((0..4).map(|device| (device, 4)));
    world.join(4, false);
    world.run_for(20_000);
    assert!(world.devices[0].captured.contains(&Source::Camera));
}

#[test]
fn new_connection_does_not_keep_a_device_in_the_call_after_sleep() {
    let world = &mut World::new(&[1, 2, 3], 0);
    meet(world, 2);
    world.devices[0].calls.handle_wake_up(world.now);
    world.join(2, false);
    world.run_until(|world| world.all_hear_each_other(&[0, 1, 2]));
    // Only now does the browser notice that its connection from before the sleep is gone.
    world.blocked_paths.insert((0, 1));
    world.run_for(200);
    assert_eq!(world.devices[0].ended, [EndReason::Alone]);
}

#[test]
fn network_is_not_blamed_while_the_browser_asks_for_the_microphone() {
    let world = &mut World::new(&[1, 2, 3], 0);
    meet(world, 2);
    world.devices[2].ignores_prompts = true;
    world.join(2, false);
    world.run_for(30_000);
    assert!(world.statuses(2).iter().all(|&(_, status)| status != Unreachable));
}
