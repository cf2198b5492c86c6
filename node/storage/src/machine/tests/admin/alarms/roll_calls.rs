//! A roll call is a record: nobody drops out of it, and no call for help is erased.

use chat_state::features::{EraseRollCall, NoteUnreachable};
use chat_state::state::Lookup as _;
use wire::replication::op::VERSION_0_2;
use wire::v2::alarm::{AnswerRecord, HELP_TABLE};

use super::*;

impl Fixture {
    /// The users whose devices, and whose push subscriptions, would learn that somebody needs help.
    fn told_of_help(&self) -> [Vec<u64>; 2] {
        let reader = self.reader();
        let users = || [HEAD, ANN, BEN, EVE].into_iter();
        [
            users().filter(|&user| reader.record(user, HELP_TABLE, ROOM).unwrap() != 0).collect(),
            users().filter(|&user| reader.help_announcement(user, ROOM).unwrap().is_some()).collect(),
        ]
    }
}

#[test]
fn nobody_drops_out_of_a_roll_call() {
    let leave = ops::set_role(ROOM, &[BEN], Role::Out);
    let suspend = op(Administer::SetSuspended { user: BEN, suspended: true });
    let delete = op(Administer::Delete { user: BEN, with_messages: false });
    for (user, write) in [(BEN, leave), (HEAD, suspend), (HEAD, delete)] {
        let mut f = alarm_room(PRIVATE, RollCall);
        f.raise(HEAD);
        f.accept(user, write);
        assert_eq!(f.answers(), [(HEAD, None), (ANN, None), (BEN, None)]);

        let number = f.raise(HEAD);
        f.accept(HEAD, answer_for(BEN, number, Safe));
        f.accept(HEAD, end(number));
        assert_eq!(f.answers(), [(HEAD, None), (ANN, None), (BEN, Some(Safe))]);
    }
}

#[test]
fn call_for_help_carries_over_to_every_kind_of_later_alarm() {
    let repeat = |f: &mut Fixture| {
        f.wait(ALARM_RINGING_MS);
        assert!(f.post_webhook("Smoke"));
    };
    let second_alarm = |f: &mut Fixture| _ = f.raise(HEAD);
    for later_alarm in [repeat, second_alarm] {
        let mut f = alarm_room(PRIVATE, RollCall);
        f.add_webhook();
        assert!(f.post_webhook("Smoke"));
        let first = f.open_alarm().unwrap();
        f.accept(ANN, answer(first, NeedsHelp));
        f.accept(BEN, answer(first, Safe));
        later_alarm(&mut f);
        assert_eq!(f.answers(), [(HEAD, None), (ANN, Some(NeedsHelp)), (BEN, None)]);

        f.accept(BEN, answer(first, NeedsHelp));
        assert_eq!(f.roll_call(HEAD).unwrap().counts.needs_help, 2, "a call that was on its way counts too");
    }
}

#[test]
fn drill_of_a_member_does_not_replace_an_open_one() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.accept(HEAD, drill());
    f.accept(ANN, answer(f.open_alarm().unwrap(), NeedsHelp));
    assert_eq!(f.write(BEN, drill()), not(AlarmRefusal::StillOpen));
    f.raise(BEN);
    assert_eq!(f.roll_call(HEAD).unwrap().counts.needs_help, 1);
}

#[test]
fn nothing_but_ending_it_gives_the_all_clear() {
    let configure = |f: &Fixture, room| {
        let changed = f.number("SELECT changed FROM rooms");
        ops::configure(ROOM, Room { changed, ..room })
    };
    let mut f = alarm_room(PRIVATE, RollCall);
    let first = f.raise(ANN);
    let second = f.raise(ANN);
    let writes = [
        ops::delete(Chat::Id(ROOM), vec![first]),
        ops::delete(Chat::Id(ROOM), vec![second]),
        ops::clear(ROOM, first),
        set_alarms(None),
        configure(&f, Room { archived: true, ..PRIVATE }),
        configure(&f, Room { gone: true, ..PRIVATE }),
    ];
    for write in writes {
        assert_eq!(f.write(HEAD, write), not(AlarmRefusal::StillOpen));
    }
    assert_eq!(f.write(ANN, ops::edit(ROOM, first, "False alarm", &[])), not(AlarmRefusal::StillOpen));

    f.accept(HEAD, op(SetPolicy { setting: Setting::MessageDays, value: 1, room: 0 }));
    f.wait(2 * 24 * 60 * MINUTE_MS);
    let expire = Command::Expire { conversation: ROOM, now_ms: u64::MAX };
    while f.apply(expire.clone()) == Outcome::Done {}
    assert_eq!(f.open_alarm(), Some(second));
    assert_eq!(&*f.reader().message(BEN, ROOM, first).unwrap().text, "🚨 Fire");

    f.accept(HEAD, end(second));
    assert_eq!(f.apply(expire), Outcome::Done);
}

#[test]
fn call_for_help_reaches_those_in_charge_and_no_other_member() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.accept(HEAD, ops::set_role(ROOM, &[EVE], Role::Member));
    let number = f.raise(ANN);
    let touched = f.number("SELECT touched FROM rooms");
    f.accept(BEN, answer(number, NeedsHelp));
    assert_eq!(f.told_of_help(), [[HEAD, ANN], [HEAD, ANN]]);
    assert_eq!(f.number("SELECT touched FROM rooms"), touched);

    f.accept(BEN, answer(number, Safe));
    assert_eq!(f.db.alarm_rooms().borrow()[&ROOM].incident.help_ms, 0);
    assert!(f.roll_call(HEAD).unwrap().entries[2].attendance.has_called_for_help, "the record keeps the call");
}

#[test]
fn call_of_the_only_moderator_rings_everybody() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(HEAD);
    f.accept(ANN, answer(number, Safe));
    f.accept(HEAD, answer(number, NeedsHelp));
    assert_eq!(f.pushed_to(), [ANN, BEN]);
    assert_eq!(&*f.reader().message(ANN, ROOM, f.open_alarm().unwrap()).unwrap().text, "🚨 🆘");
}

#[test]
fn everybody_is_rung_once_all_in_charge_need_help() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.accept(HEAD, ops::set_role(ROOM, &[ANN], Role::Moderator));
    let number = f.raise(HEAD);
    f.accept(HEAD, answer(number, NeedsHelp));
    assert_eq!(f.open_alarm(), Some(number));
    f.accept(ANN, answer(number, NeedsHelp));
    let call = f.open_alarm().unwrap();
    assert!(call > number);
    f.accept(BEN, answer(call, NeedsHelp));
    assert_eq!(f.open_alarm(), Some(call));
}

#[test]
fn last_person_in_charge_cannot_leave_an_open_roll_call() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.raise(HEAD);
    let leave = ops::set_role(ROOM, &[HEAD], Role::Out);
    assert_eq!(f.write(HEAD, leave.clone()), not(AlarmRefusal::StillOpen));
    f.accept(HEAD, ops::set_role(ROOM, &[ANN], Role::Moderator));
    f.accept(HEAD, leave);
}

#[test]
fn call_of_the_only_moderator_rings_even_after_several_alarms() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let [.., number] = [f.raise(HEAD), f.raise(HEAD), f.raise(HEAD)];
    f.accept(HEAD, answer(number, NeedsHelp));
    assert!(f.open_alarm().unwrap() > number);
}

#[test]
fn past_roll_call_keeps_its_answers_and_who_was_unreachable_until_an_owner_erases_it() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(ANN);
    f.operate(op(NoteUnreachable { room: ROOM, number, people: vec![(ANN, true), (BEN, true)] }));
    f.accept(ANN, answer(number, NeedsHelp));
    let erase = op(EraseRollCall { room: ROOM, number });
    assert_eq!(f.write(HEAD, erase.clone()), not(AlarmRefusal::StillOpen));
    f.accept(HEAD, end(number));
    f.accept(BEN, drill());
    f.accept(HEAD, ops::delete(Chat::Id(ROOM), vec![number]));

    let lines = f.past_roll_call(HEAD, number).unwrap().entries.into_iter().map(|entry| entry.attendance);
    let lines = Vec::from_iter(lines.map(|line| (line.answer, line.is_unreachable)));
    assert_eq!(lines, [(None, false), (Some(NeedsHelp), false), (None, true)]);
    assert_eq!(f.past_roll_call(BEN, number), Err(AlarmRefusal::NotInCharge));
    let (listed, more) = f.reader().roll_calls(HEAD, ROOM, u64::MAX, 10).unwrap().unwrap();
    let listed = Vec::from_iter(listed.iter().map(|one| (&*one.text, one.counts.needs_help)));
    assert_eq!((listed, more), (vec![("[Drill] team", 0), ("", 1)], false));
    assert_eq!(f.reader().roll_calls(BEN, ROOM, u64::MAX, 10).unwrap(), None);

    f.accept(HEAD, ops::set_role(ROOM, &[BEN], Role::Moderator));
    assert_eq!(f.write(BEN, erase.clone()), refused(RoomRefusal::NeedsOwner.into()));
    f.accept(HEAD, erase);
    assert_eq!(f.past_roll_call(HEAD, number), Err(AlarmRefusal::NoRollCall));
    assert_eq!(f.reader().record(ANN, AnswerRecord::TABLE, ROOM).unwrap(), 0);
}

#[test]
fn alarm_of_release_0_2_keeps_its_answers_across_the_upgrade() {
    let (mut f, _) = Fixture::at_version(VERSION_0_2, ["head", "ann", "ben", "eve"]);
    f.operate(op(Administer::SetAdmin { user: HEAD, admin: true }));
    f.create_room(HEAD, PRIVATE, &[ANN, BEN]);
    f.accept(HEAD, set_alarms(Some(RollCall)));
    let number = f.raise(ANN);
    assert_eq!(f.write(BEN, raise("")), not(AlarmRefusal::AlreadyRinging), "a stored entry applies as it did");
    f.accept(HEAD, answer_for(ANN, number, NeedsHelp));
    assert_eq!(f.number("SELECT count(*) FROM alarms"), 0);

    f.cluster_version = wire::replication::op::CLUSTER_VERSION;
    f.accept(BEN, ops::set_role(ROOM, &[BEN], Role::Out));
    assert_eq!(f.answers(), [(HEAD, None), (ANN, Some(NeedsHelp)), (BEN, None)]);
    assert_eq!(f.roll_call(HEAD).unwrap().entries[1].attendance.by, HEAD);
    f.accept(ANN, end(number));
    assert_eq!(f.open_alarm(), None);
}
