//! How those in charge learn of a call for help.

use wire::v2::alarm::HELP_TABLE;

use super::*;

fn asks_who_needs_help(command: &Command) -> bool {
    *command == Command::calls_for_help(CHAT)
}

/// A moderator who has answered, and knows that nobody needs help.
fn calm_moderator(alarm: OwnedAlarm) -> Window {
    let mut window = raised(Role::Moderator, alarm);
    let figures = RollCall { number: NUMBER, total: 3, count: 1, ..RollCall::default() };
    window.answer(asks_who_needs_help, Ok(Answer::RollCall(Box::new(figures))));
    let value = AnswerRecord { number: NUMBER, answer: AlarmAnswer::Safe, delay_s: 3 }.value();
    window.receive([record(AnswerRecord::TABLE, CHAT, value)]);
    window
}

impl Window {
    fn hear_call_for_help(&mut self) -> &mut Self {
        self.receive([record(HELP_TABLE, CHAT, 77)]).answer(asks_who_needs_help, page_of(&[(5, 2)], false))
    }
}

#[test]
fn call_for_help_rings_until_the_roll_call_is_opened() {
    let mut window = calm_moderator(alarm());
    assert_eq!(window.banner().detail, "U2 · just now · 1 of 3 answered");
    assert!(!window.app.is_alarm_sounding());

    window.hear_call_for_help();
    let notified =
        window.cmds.iter().find_map(|cmd| if let Cmd::NotifyAlarm(shown) = cmd { Some(shown) } else { None });
    assert_eq!(notified.map(|shown| (&*shown.title, &*shown.body)), Some(("Help needed in Lab", "U5")));
    assert!(window.app.is_alarm_sounding());
    assert_eq!(window.banner().help, "1 needs help: U5");

    window.input(Screen::RollCall(CHAT));
    assert!(!window.app.is_alarm_sounding());
    assert_eq!(window.banner().help, "1 needs help: U5");
}

#[test]
fn second_call_of_the_same_person_is_news() {
    let mut window = calm_moderator(alarm());
    window.hear_call_for_help();
    let call = RollCallEntry { person: person(5), answer: 2, delay_s: 90, ..RollCallEntry::default() };
    let figures = RollCall { number: NUMBER, needs_help: 1, people: vec![call], ..RollCall::default() };
    window.receive([record(HELP_TABLE, CHAT, 78)]).answer(asks_who_needs_help, Ok(Answer::RollCall(Box::new(figures))));
    assert!(window.has_notified_of_alarm());
}

#[test]
fn call_that_crosses_the_end_reaches_whoever_has_ended_the_alarm() {
    let silent = OwnedAlarm { silent: true, ..alarm() };
    let mut window = calm_moderator(silent);
    window.receive([changed(OwnedAlarm { ended_ms: START_MS, by: ME, ..silent })]);
    window.answer(asks_who_needs_help, page_of(&[(5, 2)], false));
    assert!(window.has_notified_of_alarm() && !window.app.is_alarm_sounding());
    assert_eq!(window.banner().help, "1 needs help: U5");
}

#[test]
fn demoted_moderator_no_longer_sees_who_needs_help() {
    let mut window = calm_moderator(alarm());
    window.hear_call_for_help().receive([room(Role::Member, settings(Some(alarm())))]);
    assert!(window.banner().help.is_empty() && !window.app.is_alarm_sounding());
    assert!(!window.wait(60_000).asked().into_iter().any(asks_who_needs_help));
}
