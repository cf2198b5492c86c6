//! An alarm that is open during the upgrade from release 0.2.0 notifies like a new one.

use wire::replication::op::{CLUSTER_VERSION, VERSION_0_2};

use super::*;

fn alarm_room_in_0_2(mode: AlarmMode) -> Fixture {
    let (mut f, _) = Fixture::at_version(VERSION_0_2, ["head", "ann", "ben", "eve"]);
    f.operate(op(Administer::SetAdmin { user: HEAD, admin: true }));
    f.create_room(HEAD, PRIVATE, &[ANN, BEN]);
    f.accept(HEAD, set_alarms(Some(mode)));
    f
}

/// Applies the first entry of this release, which has nothing to do with the room.
fn upgrade(f: &mut Fixture) {
    f.cluster_version = CLUSTER_VERSION;
    f.operate(op(Administer::SetAdmin { user: EVE, admin: true }));
}

#[test]
fn adopted_alarm_rings_everybody_if_all_have_muted_the_room() {
    let mut f = alarm_room_in_0_2(FirstAnswer);
    f.accept(ANN, mute());
    f.accept(BEN, mute());
    f.raise(HEAD);
    upgrade(&mut f);
    assert_eq!(f.pushed_to(), [ANN, BEN]);
}

#[test]
fn adopted_call_for_help_is_pushed() {
    let mut f = alarm_room_in_0_2(RollCall);
    let number = f.raise(HEAD);
    f.accept(ANN, answer(number, NeedsHelp));
    upgrade(&mut f);
    assert_ne!(f.db.alarm_rooms().borrow()[&ROOM].incident.help_ms, 0);
}
