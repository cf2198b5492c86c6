//! Who has power over an alarm.

use super::*;

fn role_of(f: &Fixture, user: u64) -> Role {
    Role::from_number(f.number(&format!("SELECT role FROM room_members WHERE user = {user}"))).unwrap()
}

#[test]
fn key_of_a_board_can_ring_and_nothing_more() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let mut board = f.add_board();
    let outcome = board.write(&mut f, ops::send(Chat::Id(ROOM), "The button was pressed"));
    assert!(f.rings(outcome));
    let number = f.open_alarm().unwrap();
    let writes = [
        end(number),
        answer_for(ANN, number, Safe),
        ops::set_role(ROOM, &[EVE], Role::Member),
        ops::set_role(ROOM, &[ANN], Role::Out),
        ops::edit(ROOM, number, "All clear", &[]),
        ops::create(PRIVATE, &[ANN]),
        ops::nickname("Head"),
    ];
    for write in writes {
        assert_eq!(board.write(&mut f, write), no(AdminRefusal::IsBoard));
    }
    let reply = board.write(&mut f, ops::post(ROOM, "All clear", number, &[]));
    assert!(f.rings(reply), "a board cannot post there without ringing");
}

#[test]
fn only_a_moderator_or_an_administrator_inherits_an_alarm_room() {
    for is_deleted in [false, true] {
        for heir in [None, Some(BEN), Some(HEAD)] {
            let (mut f, _) = Fixture::administered(["head", "ann", "ben", "eve"]);
            f.create_room(EVE, PRIVATE, &[ANN, BEN]);
            f.accept(HEAD, set_alarms(Some(RollCall)));
            match heir {
                Some(HEAD) => f.accept(EVE, ops::set_role(ROOM, &[HEAD], Role::Member)),
                Some(user) => f.accept(EVE, ops::set_role(ROOM, &[user], Role::Moderator)),
                None => {}
            }
            if is_deleted {
                f.accept(HEAD, op(Administer::Delete { user: EVE, with_messages: false }));
            } else {
                f.accept(EVE, ops::set_role(ROOM, &[EVE], Role::Out));
            }
            assert_eq!(role_of(&f, ANN), Role::Member);
            assert_eq!(f.number("SELECT coalesce(max(user), 0) FROM room_members WHERE role = 5"), heir.unwrap_or(0));
        }
    }
}

#[test]
fn demoted_moderator_loses_the_power_over_their_alarm() {
    let mut f = alarm_room(PUBLIC, RollCall);
    f.accept(HEAD, ops::set_role(ROOM, &[ANN], Role::Moderator));
    let number = f.raise(ANN);
    f.accept(HEAD, ops::demote(ROOM, &[ANN]));
    assert_eq!(f.roll_call(ANN), Err(AlarmRefusal::NotInCharge));
    assert_eq!(f.write(ANN, end(number)), not(AlarmRefusal::NotInCharge));
}

#[test]
fn somebody_who_joins_later_cannot_answer() {
    for (mode, given) in [(RollCall, Safe), (FirstAnswer, OnIt)] {
        let mut f = alarm_room(Room { history: true, ..PUBLIC }, mode);
        let number = f.raise(HEAD);
        f.accept(EVE, ops::set_role(ROOM, &[EVE], Role::Member));
        assert_eq!(f.write(EVE, answer(number, given)), not(AlarmRefusal::JoinedLater));
        assert_eq!(f.pushed_to(), [ANN, BEN]);
        let later = f.raise(HEAD);
        f.accept(EVE, answer(later, given));
    }
}

#[test]
fn raising_marking_and_ending_are_audited() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(ANN);
    assert_eq!(f.last_audited(), (AdminAct::RaiseAlarm, ANN, 0));
    f.accept(HEAD, answer_for(BEN, number, Safe));
    assert_eq!(f.last_audited(), (AdminAct::AnswerFor, HEAD, BEN));
    f.accept(ANN, end(number));
    assert_eq!(f.last_audited(), (AdminAct::EndAlarm, ANN, 0));

    let mut f = alarm_room(PRIVATE, FirstAnswer);
    let number = f.raise(ANN);
    f.accept(BEN, answer(number, OnIt));
    assert_eq!(f.last_audited(), (AdminAct::EndAlarm, BEN, 0));
}

#[test]
fn account_lists_the_alarm_rooms_that_only_it_owns() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.create_room(HEAD, Room { name: "ordinary", ..PRIVATE }, &[]);
    let solely_owned = |f: &Fixture| f.reader().listed_account(HEAD, 0).unwrap().unwrap().alarm_rooms;
    assert_eq!(solely_owned(&f), ["team"]);
    f.accept(HEAD, ops::set_role(ROOM, &[ANN], Role::Owner));
    assert!(solely_owned(&f).is_empty());
}

#[test]
fn devices_of_somebody_who_cannot_answer_are_told_not_to_ring() {
    use chat_state::state::Lookup as _;

    let mut f = alarm_room(Room { history: true, ..PRIVATE }, RollCall);
    f.accept(HEAD, op(Administer::SetSuspended { user: BEN, suspended: true }));
    let number = f.raise(HEAD);
    f.accept(HEAD, op(Administer::SetSuspended { user: BEN, suspended: false }));
    f.accept(HEAD, ops::set_role(ROOM, &[ANN], Role::Out));
    f.accept(HEAD, ops::set_role(ROOM, &[ANN, EVE], Role::Member));
    let late = [ANN, BEN, EVE].map(|user| f.reader().record(user, wire::v2::alarm::LATECOMER_TABLE, ROOM).unwrap());
    assert_eq!(late, [0, number, number]);
}
