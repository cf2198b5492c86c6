//! What is shown after an alarm, and the list of past ones.

use wire::v2::roll_call::OwnedRollCalls;

use super::*;
use crate::model::alarm::{RollCallSummary, end_dismissal};

fn ended() -> OwnedAlarm {
    OwnedAlarm { ended_ms: START_MS, by: BO, ..alarm() }
}

#[test]
fn all_clear_survives_a_restart_until_it_is_dismissed() {
    let mut window = alarm_room(Role::Member);
    let banner = window.receive([changed(ended())]).banner();
    assert_eq!(banner.tone, Tone::Ended);
    assert!(window.input(banner.links[0].clone()).app.alarm_banners().is_empty());
    assert!(window.asked().contains(&&Command::DismissAlarmEnd { room: CHAT, number: NUMBER }));

    let mut restarted = alarm_room(Role::Member);
    restarted.receive([Delta::Record(end_dismissal(CHAT, NUMBER)), changed(ended())]);
    assert!(restarted.app.alarm_banners().is_empty());

    let mut next_day = alarm_room(Role::Member);
    assert!(next_day.wait(crate::limits::DAY_MS).receive([changed(ended())]).app.alarm_banners().is_empty());
}

#[test]
fn first_answer_is_confirmed_and_does_not_look_like_the_all_clear() {
    for (by, heading) in [(ME, "You are on it."), (BO, "U2 is on it.")] {
        let open = OwnedAlarm { mode: AlarmMode::FirstAnswer.number(), ..alarm() };
        let mut window = raised(Role::Member, open);
        let banner = window.receive([changed(OwnedAlarm { ended_ms: START_MS, by, answered: true, ..open })]).banner();
        assert_eq!((banner.tone, &*banner.heading, &*banner.text), (Tone::Taken, heading, "Fire"));
    }
}

#[test]
fn message_of_an_open_alarm_is_not_offered_for_deletion() {
    let mut window = raised(Role::Moderator, alarm());
    let message = Message { number: NUMBER, sender: BO, ..Message::default() };
    assert!(!crate::app::describe::rooms::may_delete(&window.app.model, CHAT, &message));
    assert!(!crate::app::describe::rooms::may_edit(
        &window.app.model,
        CHAT,
        &Message { sender: ME, ..message.clone() }
    ));
    window.receive([changed(ended())]);
    assert!(crate::app::describe::rooms::may_delete(&window.app.model, CHAT, &message));
}

#[test]
fn owner_opens_a_past_roll_call_and_erases_it() {
    let mut window = alarm_room(Role::Owner);
    window.receive([changed(OwnedAlarm { number: NUMBER + 9, ..alarm() })]);
    window.open(CHAT).choose_in_menu(strings::PAST_ALARMS.tr());
    let listed = RollCallSummary { alarm: ended(), text: "🚨 Fire".into(), total: 3, count: 2, needs_help: 1 };
    let list = OwnedRollCalls { roll_calls: vec![listed], more: false, stale: false };
    window.answer(|command| *command == Command::roll_calls(CHAT, 0), Ok(Answer::RollCalls(list)));

    let label = window.labels().remove(0);
    assert!(label.ends_with(" · Fire"), "{label}");
    window.choose(&label).answer(|command| *command == Command::roll_call(CHAT, NUMBER, 0), page_of(&[(5, 2)], false));
    assert!(window.has("U5") && !window.has(strings::END_ALARM_ITEM.tr()));
    window.choose(strings::ERASE_ROLL_CALL_ITEM.tr()).wait(CONFIRM_DELAY_MS).choose(strings::ERASE_ROLL_CALL.tr());
    assert_eq!(window.writes(), [&Command::erase_roll_call(CHAT, NUMBER)]);
}
