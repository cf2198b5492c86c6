//! Several alerts in one room, several alarms on one screen, and whom they ring.

use wire::limits::ALARM_REMINDER_MS;
use wire::v2::alarm::LATECOMER_TABLE;

use super::*;
use crate::icon::Icon;

fn alert(number: u64, text: &str) -> Message {
    Message { number, id: number, sender: BO, text: text.into(), ..Message::default() }
}

fn first_answer() -> OwnedAlarm {
    OwnedAlarm { mode: AlarmMode::FirstAnswer.number(), ..alarm() }
}

#[test]
fn later_alert_rings_again_and_is_shown_with_the_earlier_one() {
    let mut window = raised(Role::Member, alarm());
    let value = AnswerRecord { number: NUMBER, answer: AlarmAnswer::NeedsHelp, delay_s: 3 }.value();
    window.receive([record(AnswerRecord::TABLE, CHAT, value)]);
    let joined = OwnedAlarm { number: NUMBER + 1, earlier: 1, first: NUMBER, ..alarm() };
    window.receive([pushed(alert(NUMBER + 1, "Flood\nin the cellar")), changed(joined)]);

    assert!(window.has_notified_of_alarm() && window.app.is_alarm_sounding());
    let banner = window.banner();
    assert_eq!((&*banner.text, &*banner.detail), ("U2: Flood · in the cellar\nU2: Fire", "2 alerts · just now"));
    assert_eq!(banner.status, strings::STILL_NEEDS_HELP.tr());
}

#[test]
fn answered_alarm_still_shows_all_of_its_alerts() {
    let mut window = raised(Role::Member, first_answer());
    let joined = OwnedAlarm { number: NUMBER + 1, earlier: 1, first: NUMBER, ..first_answer() };
    window.receive([pushed(alert(NUMBER + 1, "Flood")), changed(joined)]);
    window.receive([changed(OwnedAlarm {
        earlier: 0,
        first: 0,
        ended_ms: START_MS,
        by: ME,
        answered: true,
        ..joined
    })]);
    assert_eq!(&*window.banner().text, "U2: Flood\nU2: Fire");
}

#[test]
fn alerts_that_the_device_lacks_are_fetched_and_counted() {
    let mut window = alarm_room(Role::Member);
    window.receive([changed(OwnedAlarm { number: 40, earlier: 11, first: NUMBER, ..alarm() })]);
    let messages = (31..=40).map(|number| alert(number, &format!("Freezer {number}"))).collect();
    let fetched = Answer::Messages { conversation: CHAT, messages, more: false, stale: false };
    window.answer(|command| *command == Command::alerts(CHAT), Ok(fetched));
    let text = window.banner().text;
    assert!(
        text.starts_with("U2: Freezer 40\n") && text.ends_with("U2: Freezer 31\nand 2 more in the room"),
        "{text:?}"
    );
}

#[test]
fn member_can_add_an_alert_but_no_drill() {
    let mut window = raised(Role::Member, alarm());
    window.open(CHAT).choose_in_menu(strings::RAISE_ALARM_ITEM.tr());
    assert!(window.has(strings::JOINS_ALARM.tr()) && window.has(strings::RAISE_ALARM.tr()));
    assert!(!window.app.model.may_start_drill(CHAT));
}

#[test]
fn muted_member_is_rung_if_nobody_is_on_duty() {
    let mut window = alarm_room(Role::Member);
    window.receive([record(Notify::TABLE, CHAT, 2), changed(OwnedAlarm { everybody: true, ..first_answer() })]);
    assert!(window.app.is_alarm_sounding());
    assert_eq!(window.banner().status, strings::NOBODY_ON_DUTY.tr());
}

#[test]
fn mute_ends_by_the_clusters_clock() {
    let day_ms = crate::limits::DAY_MS;
    let mut window = alarm_room(Role::Member);
    let muted = Notify { until_ms: START_MS + day_ms / 2, ..Notify::default() };
    window.receive([
        Delta::Link(Link { state: LinkState::Online, clock_offset_ms: day_ms as i64, ..Link::default() }),
        record(Notify::TABLE, CHAT, muted.value()),
        changed(OwnedAlarm { time_ms: START_MS + day_ms, ..first_answer() }),
    ]);
    assert!(window.app.is_alarm_sounding());
}

#[test]
fn first_answer_alarm_reminds_until_it_is_answered() {
    let mut window = raised(Role::Member, first_answer());
    window.wait(ALARM_RINGING_MS);
    for _ in 0..20 {
        assert!(!window.wait(ALARM_REMINDER_MS - 1).has_notified_of_alarm() && !window.app.is_alarm_sounding());
        assert!(window.wait(1).has_notified_of_alarm() && window.app.is_alarm_sounding());
    }
}

#[test]
fn latecomer_sees_the_alarm_but_is_neither_rung_nor_asked() {
    let mut window = alarm_room(Role::Member);
    window.receive([record(LATECOMER_TABLE, CHAT, NUMBER), changed(alarm())]);
    assert!(!window.app.is_alarm_sounding() && window.banner().answers.is_empty());
    window.receive([changed(OwnedAlarm { number: NUMBER + 1, ..alarm() })]);
    assert!(window.app.is_alarm_sounding() && !window.banner().answers.is_empty());
}

#[test]
fn call_for_help_never_has_a_tick() {
    let mut window = raised(Role::Member, alarm());
    let [safe, help] = window.wait(CONFIRM_DELAY_MS).banner().answers.try_into().unwrap();
    assert!(help.is_call_for_help && !safe.is_call_for_help);
    assert_eq!(window.input(help.input).queue_write().banner().answers[1].icon, Some(Icon::Clock));

    let value = AnswerRecord { number: NUMBER, answer: AlarmAnswer::NeedsHelp, delay_s: 3 }.value();
    window.receive([record(AnswerRecord::TABLE, CHAT, value), Delta::Dropped { key: 1 }]);
    assert_eq!(window.banner().answers[1].icon, Some(Icon::Warning));
}

#[test]
fn unanswered_alarm_moves_to_the_top_and_ignores_a_double_tap() {
    let mut window = raised(Role::Member, alarm());
    let mut older = [room(Role::Member, settings(Some(OwnedAlarm { time_ms: START_MS - 1, ..alarm() })))];
    let [Delta::Conversation(summary)] = &mut older else { panic!("a room begins with its summary") };
    summary.conversation = CHAT + 1;
    window.receive(older).wait(CONFIRM_DELAY_MS);
    let [first, second] = [0, 1].map(|place| window.app.alarm_banners()[place].answers[0].input);

    window.input(first).queue_write();
    assert_eq!(window.app.alarm_banners()[0].answers[0].input, second);
    assert!(window.input(second).writes().is_empty());
    assert_eq!(window.wait(CONFIRM_DELAY_MS).input(second).writes().len(), 1);
}
