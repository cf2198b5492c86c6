//! An alarm reaches somebody, or is refused.

use super::*;

#[test]
fn alarm_rings_everybody_if_all_have_muted_the_room() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.accept(ANN, mute());
    f.accept(BEN, mute());
    f.raise(HEAD);
    assert_eq!(f.pushed_to(), [ANN, BEN]);
}

#[test]
fn alarm_rings_everybody_once_the_last_person_on_duty_is_gone() {
    let suspend = op(Administer::SetSuspended { user: ANN, suspended: true });
    let leave = ops::set_role(ROOM, &[ANN], Role::Out);
    let delete = op(Administer::Delete { user: ANN, with_messages: false });
    for (user, write) in [(ANN, mute()), (ANN, leave), (HEAD, suspend), (HEAD, delete)] {
        let mut f = alarm_room(PRIVATE, FirstAnswer);
        f.accept(BEN, mute());
        f.raise(HEAD);
        assert_eq!(f.pushed_to(), [ANN]);
        f.accept(user, write);
        assert!(f.pushed_to().contains(&BEN));
    }
}

#[test]
fn first_answer_alarm_rings_until_it_is_answered() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.raise(HEAD);
    f.wait(100 * ALARM_RINGING_MS);
    assert_eq!(f.pushed_to(), [ANN, BEN]);
}

#[test]
fn alarm_that_could_reach_nobody_is_refused() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    f.add_board();
    f.accept(HEAD, ops::set_role(ROOM, &[ANN, BEN], Role::Out));
    assert_eq!(f.write(HEAD, raise("")), not(AlarmRefusal::Nobody));
    assert!(f.post_webhook("-60 °C"));
}

#[test]
fn repeat_rings_a_new_crew_once_the_old_one_has_left() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    let mut sensor = f.add_board();
    let report = request::RaiseAlarm { conversation: ROOM, text: "-60 °C", key: "freezer", ..Default::default() };
    let report = report.prepare().unwrap();
    sensor.write(&mut f, report.clone());
    f.accept(HEAD, ops::set_role(ROOM, &[EVE], Role::Member));
    f.accept(HEAD, ops::set_role(ROOM, &[EVE], Role::Owner));
    assert_eq!(sensor.write(&mut f, report.clone()), not(AlarmRefusal::AlreadyRinging));

    for user in [ANN, BEN, HEAD] {
        f.accept(user, ops::set_role(ROOM, &[user], Role::Out));
    }
    sensor.write(&mut f, report);
    assert_eq!(f.pushed_to(), [EVE]);
}
