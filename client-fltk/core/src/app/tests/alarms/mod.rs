//! Alarms: ringing, answering, raising, and the roll call.

mod alerts;
mod ends;
mod help;

use std::assert_matches;

use wire::limits::ALARM_RINGING_MS;
use wire::v2::Code;
use wire::v2::alarm::{AnswerRecord, OwnedAlarm};
use wire::v2::request::{Block, Notify};

use super::window::*;
use crate::app::alarms::{AlarmBanner, Tone};
use crate::app::base::CONFIRM_DELAY_MS;
use crate::app::panel::Field;
use crate::app::{Action, Cmd, Destination, Msg, Preferences, Screen, strings};
use crate::command::{Answer, Command};
use crate::model::alarm::{AlarmAnswer, AlarmMode, RollCall, RollCallEntry};
use crate::model::tests::{BO, CHAT, ME, model, person, streamed};
use crate::model::{
    Delta, Link, LinkState, Message, Outgoing, Record, Refusal, Role, RoomChange, RoomSettings, WriteState,
};

const NUMBER: u64 = 5;

fn alarm() -> OwnedAlarm {
    OwnedAlarm {
        number: NUMBER,
        sender: BO,
        time_ms: START_MS,
        mode: AlarmMode::RollCall.number(),
        ..OwnedAlarm::default()
    }
}

fn settings(alarm: Option<OwnedAlarm>) -> RoomSettings {
    RoomSettings { alarm_mode: AlarmMode::RollCall.number(), alarm, ..lab() }
}

fn changed(alarm: OwnedAlarm) -> Delta {
    Delta::Room { conversation: CHAT, change: RoomChange::Settings(settings(Some(alarm))) }
}

fn record(table: &str, key: u64, value: u64) -> Delta {
    Delta::Record(Record { table: table.into(), key, value })
}

fn alarm_room(role: Role) -> Window {
    let mut window = Window::logged_in();
    window.receive([room(role, settings(None)), Delta::Person(person(BO))]);
    window
}

/// A window in which Bo has just raised this alarm.
fn raised(role: Role, alarm: OwnedAlarm) -> Window {
    let mut window = alarm_room(role);
    let message =
        Message { number: NUMBER, id: NUMBER, sender: BO, text: "🚨 **Fire**".into(), ..Message::default() };
    window.receive([pushed(message), changed(alarm)]);
    window
}

fn is_roll_call(command: &Command) -> bool {
    matches!(command.as_read(), Some(wire::v2::Request::RollCall(wanted)) if !wanted.needs_help)
}

fn page_of(people: &[(u64, u64)], more: bool) -> crate::app::Outcome {
    let entry = |&(user, answer)| RollCallEntry { person: person(user), answer, ..RollCallEntry::default() };
    let people = people.iter().map(entry).collect();
    Ok(Answer::RollCall(Box::new(RollCall {
        number: NUMBER,
        total: 3,
        count: 2,
        needs_help: 1,
        people,
        more,
        stale: false,
    })))
}

impl Window {
    fn banner(&self) -> AlarmBanner {
        let [banner] = self.app.alarm_banners().try_into().unwrap();
        banner
    }

    fn has_notified_of_alarm(&self) -> bool {
        self.cmds.iter().any(|cmd| matches!(cmd, Cmd::NotifyAlarm(_)))
    }

    /// Puts the last write into the model's outbox, as the driver does.
    fn queue_write(&mut self) -> &mut Self {
        let Some(Command::Write(write)) = self.writes().pop().cloned() else { panic!("nothing was written") };
        let created_ms = self.now_ms;
        self.receive([Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms, state: WriteState::Queued })])
    }
}

#[test]
fn alarm_rings_through_do_not_disturb_muting_and_a_block_until_it_is_answered() {
    let mut window = alarm_room(Role::Member);
    window.input(Action::SetNotifications(Preferences { do_not_disturb: true, is_silent: true, hides_text: false }));
    window.receive([record(Block::TABLE, BO, 1), record(Notify::TABLE, CHAT, 2), changed(alarm())]);
    assert!(window.has_notified_of_alarm() && window.app.is_alarm_sounding());
    assert!(!window.wait(9_000).has_notified_of_alarm());
    assert!(window.wait(1_000).has_notified_of_alarm());

    let safe = window.banner().answers[0].input;
    window.input(safe);
    assert_eq!(window.writes(), [&Command::answer_alarm(CHAT, NUMBER, AlarmAnswer::Safe)]);
    window.queue_write();
    assert!(window.cmds.contains(&Cmd::WithdrawAlarm(CHAT)) && !window.app.is_alarm_sounding());
    assert_eq!(window.banner().status, strings::SENDING_ANSWER.tr());
    assert_eq!(window.wait(5_000).banner().status, strings::ANSWER_NOT_SENT.tr());
}

#[test]
fn alarm_has_one_notification_and_a_banner_with_its_text() {
    let window = raised(Role::Member, alarm());
    assert!(window.has_notified_of_alarm() && !window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Notify(_))));
    let banner = window.banner();
    assert_eq!((banner.tone, &*banner.text, &*banner.detail), (Tone::Alarm, "Fire", "U2 · just now"));
}

#[test]
fn text_of_an_alarm_that_the_device_lacks_is_fetched() {
    let mut window = alarm_room(Role::Member);
    window.receive([changed(alarm())]);
    let messages = vec![Message { number: NUMBER, text: "Flood".into(), ..Message::default() }];
    let is_for_text = |command: &Command| matches!(command, Command::History { before: 6, limit: 1, .. });
    window.answer(is_for_text, Ok(Answer::Messages { conversation: CHAT, messages, more: false, stale: false }));
    assert_eq!(&*window.banner().text, "Flood");
}

#[test]
fn tap_that_was_aimed_at_something_else_answers_nothing() {
    let mut window = raised(Role::Member, alarm());
    let safe = window.banner().answers[0].input;
    assert!(window.input(safe).writes().is_empty());
    window.wait(CONFIRM_DELAY_MS).receive([changed(OwnedAlarm { number: NUMBER + 1, ..alarm() })]);
    assert!(window.wait(CONFIRM_DELAY_MS).input(safe).writes().is_empty());
}

#[test]
fn answer_from_another_device_silences_only_its_own_alarm() {
    let mut window = raised(Role::Member, alarm());
    let value = AnswerRecord { number: NUMBER, answer: AlarmAnswer::Safe, delay_s: 3 }.value();
    window.receive([record(AnswerRecord::TABLE, CHAT, value)]);
    assert!(!window.app.is_alarm_sounding() && window.banner().answers[0].is_chosen);
    window.receive([changed(OwnedAlarm { number: NUMBER + 1, ..alarm() })]);
    assert!(window.app.is_alarm_sounding() && !window.banner().answers[0].is_chosen);
}

#[test]
fn ringing_stops_at_the_end_after_half_an_hour_and_on_removal() {
    let mut window = raised(Role::Member, alarm());
    window.receive([changed(OwnedAlarm { ended_ms: START_MS, by: BO, ..alarm() })]);
    assert!(!window.app.is_alarm_sounding());
    let banner = window.banner();
    assert_eq!(banner.tone, Tone::Ended);
    assert!(window.input(banner.links[0].clone()).app.alarm_banners().is_empty());

    let mut window = raised(Role::Member, alarm());
    assert!(!window.wait(ALARM_RINGING_MS).app.is_alarm_sounding());
    assert_eq!(window.banner().tone, Tone::Alarm);

    let mut window = raised(Role::Member, alarm());
    window.receive([room(Role::Out, settings(Some(alarm())))]);
    assert!(window.cmds.contains(&Cmd::WithdrawAlarm(CHAT)) && window.app.alarm_banners().is_empty());
}

#[test]
fn device_rings_only_after_it_has_synced_and_by_the_clusters_clock() {
    let mut stored = model();
    let day_ms = crate::limits::DAY_MS;
    stored.apply(&room(Role::Member, settings(Some(OwnedAlarm { time_ms: START_MS + day_ms, ..alarm() }))));
    let mut window = Window::started(stored);
    window.receive([Delta::Link(Link { state: LinkState::Online, clock_offset_ms: day_ms as i64, ..Link::default() })]);
    assert!(!window.app.is_alarm_sounding());
    assert!(window.receive([Delta::Cursor { cursor: 1, synced: true }]).app.is_alarm_sounding());
}

#[test]
fn silent_alarm_silences_all_messages() {
    let mut window = raised(Role::Member, OwnedAlarm { silent: true, ..alarm() });
    assert!(window.has_notified_of_alarm() && !window.app.is_alarm_sounding());
    window.input(Msg::Focus(false)).receive([streamed(NUMBER + 1, BO)]);
    let sounds =
        window.cmds.iter().filter_map(|cmd| if let Cmd::Notify(shown) = cmd { Some(shown.has_sound) } else { None });
    assert_eq!(Vec::from_iter(sounds), [false]);
}

#[test]
fn silent_alarm_withdraws_a_notification_whose_sound_may_be_still_to_come() {
    let mut window = alarm_room(Role::Member);
    window.input(Msg::Focus(false)).receive([streamed(NUMBER - 1, BO)]);
    assert!(window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Notify(shown) if shown.has_sound)));
    window.receive([changed(OwnedAlarm { silent: true, ..alarm() })]);
    assert!(window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Withdraw(CHAT))));
}

#[test]
fn muted_first_answer_room_shows_its_alarm_only_while_it_is_open() {
    let mut window = alarm_room(Role::Member);
    window.receive([
        record(Notify::TABLE, CHAT, 2),
        changed(OwnedAlarm { mode: AlarmMode::FirstAnswer.number(), ..alarm() }),
    ]);
    assert!(!window.app.is_alarm_sounding() && window.app.alarm_banners().is_empty());
    assert_eq!(window.input(Destination::Conversation(CHAT)).banner().answers[0].label, strings::I_AM_ON_IT.tr());
}

#[test]
fn silent_alarm_is_shown_to_somebody_off_duty_because_it_silences_their_device() {
    let mut window = alarm_room(Role::Member);
    let silent = OwnedAlarm { mode: AlarmMode::FirstAnswer.number(), silent: true, ..alarm() };
    window.receive([record(Notify::TABLE, CHAT, 2), changed(silent)]);
    assert_eq!(window.banner().tone, Tone::Alarm);
}

#[test]
fn raiser_is_asked_once_and_warned_after_five_seconds() {
    let mut window = alarm_room(Role::Member);
    window.open(CHAT).choose_in_menu(strings::RAISE_ALARM_ITEM.tr()).wait(CONFIRM_DELAY_MS);
    assert!(window.submit(Field::Reason).writes().is_empty(), "Enter alone raises nothing");
    window.choose(strings::RAISE_ALARM.tr());
    assert_eq!(window.writes(), [&Command::raise_alarm(CHAT, "", false)]);
    assert_eq!(&*window.queue_write().banner().text, strings::SENDING_ALARM.tr());
    assert_eq!(window.app.changes_in_ms(), 5_000);
    assert_eq!(&*window.wait(5_000).banner().text, strings::ALARM_NOT_SENT.tr());

    window.receive([Delta::Dropped { key: 1 }]).answer_write(refused(Code::AlarmTooLate, "too late"));
    assert_eq!((&*window.banner().text, &*window.banner().status), (strings::ALARM_NOT_SENT.tr(), "Too late."));
    window.receive([changed(OwnedAlarm { sender: ME, ..alarm() })]);
    assert_eq!(window.banner().tone, Tone::Alarm, "it was stored after all");
    assert!(!window.app.is_alarm_sounding(), "the raiser's own devices stay quiet");
}

/// A window in which the user has raised an alarm with a text, which waits in the outbox.
fn with_unsent_alarm() -> Window {
    let mut window = alarm_room(Role::Member);
    window.open(CHAT).input(Screen::RaiseAlarm).wait(CONFIRM_DELAY_MS);
    window.fill(Field::Reason, "Engine room fire").submit(Field::Reason).queue_write().wait(5_000);
    window
}

impl Window {
    /// Opens a page, presses its button without typing, and checks the text of the alarm or drill.
    #[track_caller]
    fn raises_with(&mut self, screen: Screen, text: &str) {
        let is_drill = screen == Screen::StartDrill;
        self.input(screen).wait(CONFIRM_DELAY_MS);
        assert!(self.submit(Field::Reason).writes().is_empty(), "Enter alone raises nothing");
        self.choose(if is_drill { strings::START_DRILL.tr() } else { strings::RAISE_ALARM.tr() });
        assert_eq!(self.writes(), [&Command::raise_alarm(CHAT, text, is_drill)]);
    }
}

#[test]
fn second_attempt_keeps_the_text_of_an_alarm_that_was_not_sent() {
    with_unsent_alarm().raises_with(Screen::RaiseAlarm, "Engine room fire");

    let mut window = with_unsent_alarm();
    window.receive([Delta::Dropped { key: 1 }]).answer_write(refused(Code::AlarmTooLate, "too late"));
    let dismiss = window.banner().links[0].clone();
    window.input(dismiss).raises_with(Screen::RaiseAlarm, "Engine room fire");
}

#[test]
fn second_attempt_keeps_the_text_of_an_alarm_from_before_a_restart() {
    let mut window = alarm_room(Role::Member);
    let Command::Write(write) = Command::raise_alarm(CHAT, "Fire", false) else { panic!("an alarm is a write") };
    let outgoing = Outgoing { key: 1, seq: 0, write, created_ms: START_MS, state: WriteState::Queued };
    window.receive([Delta::Queued(outgoing)]).receive([Delta::Dropped { key: 1 }]);
    window.open(CHAT).raises_with(Screen::RaiseAlarm, "Fire");
}

#[test]
fn unsent_text_is_not_offered_for_a_drill_after_its_alarm_or_much_later() {
    with_unsent_alarm().raises_with(Screen::StartDrill, "");

    let mut window = with_unsent_alarm();
    window.receive([changed(OwnedAlarm { sender: ME, ..alarm() })]).receive([Delta::Dropped { key: 1 }]);
    window.raises_with(Screen::RaiseAlarm, "");

    let mut window = with_unsent_alarm();
    window.receive([Delta::Dropped { key: 1 }]).wait(ALARM_RINGING_MS).raises_with(Screen::RaiseAlarm, "");
}

#[test]
fn drill_has_its_own_page_on_which_enter_cannot_raise_a_real_alarm() {
    let mut window = alarm_room(Role::Member);
    window.open(CHAT).choose_in_menu("Start drill…").wait(CONFIRM_DELAY_MS);
    assert!(!window.has(strings::RAISE_ALARM.tr()));
    window.fill(Field::Reason, "Fire").submit(Field::Reason);
    assert_eq!(window.writes(), [&Command::raise_alarm(CHAT, "Fire", true)]);
}

#[test]
fn roll_call_joins_its_pages_polls_and_says_when_it_is_stale() {
    let mut window = raised(Role::Moderator, alarm());
    window.input(Screen::RollCall(CHAT));
    window.answer(is_roll_call, page_of(&[(3, 1), (4, 0)], true)).answer(is_roll_call, page_of(&[(5, 2)], false));
    assert_eq!(window.labels()[..7], ["Needs help (1)", "U5", "No answer (1)", "U4", "End alarm…", "Safe (1)", "U3"]);

    window.choose(strings::SAVE_CSV.tr());
    let Some(Cmd::SaveText { text, .. }) = window.cmds.first() else { panic!("nothing was saved") };
    assert!(text.lines().nth(1).unwrap().ends_with(",U5,u5,needs_help,0,,,**Fire**,yes,"));

    assert!(window.wait(2_000).asked().into_iter().any(is_roll_call));
    assert!(window.wait(6_000).labels()[0].starts_with("No connection."));

    window.choose("U4").choose(strings::MARK_SAFE.tr());
    assert_eq!(window.writes(), [&Command::answer_alarm_for(CHAT, NUMBER, 4, AlarmAnswer::Safe)]);
}

/// A window in which "Save as CSV" was chosen for an alarm whose message is not loaded.
fn saving_an_old_roll_call() -> Window {
    let mut window = alarm_room(Role::Moderator);
    window.receive([changed(OwnedAlarm { ended_ms: START_MS, by: ME, ..alarm() })]).input(Screen::RollCall(CHAT));
    window.answer(is_roll_call, page_of(&[(3, 1)], false)).choose(strings::SAVE_CSV.tr());
    window
}

#[test]
fn csv_is_saved_with_a_notice_when_the_text_cannot_be_loaded() {
    let mut window = saving_an_old_roll_call();
    window.answer(|command| *command == Command::message(CHAT, NUMBER), offline());
    assert_matches!(window.cmds.first(), Some(Cmd::SaveText { .. }));
    assert_eq!(window.app.notice(), Some(strings::CSV_WITHOUT_TEXT.tr()));
}

#[test]
fn csv_is_saved_with_a_notice_when_the_message_is_gone() {
    let mut window = saving_an_old_roll_call();
    let nothing = Answer::Messages { conversation: CHAT, messages: Vec::new(), more: false, stale: false };
    window.answer(|command| *command == Command::message(CHAT, NUMBER), Ok(nothing));
    assert_matches!(window.cmds.first(), Some(Cmd::SaveText { .. }));
    assert_eq!(window.app.notice(), Some(strings::CSV_WITHOUT_TEXT.tr()));
}

#[test]
fn csv_of_an_old_alarm_has_its_text() {
    let mut window = saving_an_old_roll_call();
    let messages = vec![Message { number: NUMBER, text: "🚨 Flood".into(), ..Message::default() }];
    let fetched = Answer::Messages { conversation: CHAT, messages, more: false, stale: false };
    window.answer(|command| *command == Command::message(CHAT, NUMBER), Ok(fetched));
    let Some(Cmd::SaveText { text, .. }) = window.cmds.first() else { panic!("nothing was saved") };
    assert!(text.contains(",Flood,"));
}

#[test]
fn roll_call_of_an_earlier_alarm_is_not_shown_for_a_newer_one() {
    let mut window = raised(Role::Moderator, alarm());
    window.input(Screen::RollCall(CHAT)).answer(is_roll_call, page_of(&[(3, 1)], false));
    window.receive([changed(OwnedAlarm { number: NUMBER + 1, ..alarm() })]);
    assert_eq!(window.labels(), [strings::LOADING.tr()]);
}

#[test]
fn silent_drill_does_not_silence_a_real_alarm_in_another_room() {
    for (is_drill, sounds) in [(true, true), (false, false)] {
        let mut window = raised(Role::Member, alarm());
        let mut lockdown =
            [room(Role::Member, settings(Some(OwnedAlarm { silent: true, drill: is_drill, ..alarm() })))];
        let [Delta::Conversation(summary)] = &mut lockdown else { panic!("a room begins with its summary") };
        summary.conversation = CHAT + 1;
        window.receive(lockdown);
        assert_eq!((window.app.alarm_banners().len(), window.app.is_alarm_sounding()), (2, sounds));
    }
}

#[test]
fn line_breaks_cannot_make_a_banner_fill_the_screen() {
    let mut window = alarm_room(Role::Member);
    let text = format!("a{}b\nc\nd\ne", "\n".repeat(200)).into();
    window.receive([pushed(Message { number: NUMBER, id: NUMBER, text, ..Message::default() }), changed(alarm())]);
    assert_eq!(&*window.banner().text, "a\nb\nc\nd…");
}

#[test]
fn alarm_from_before_a_restart_says_when_it_is_given_up() {
    let mut window = alarm_room(Role::Member);
    let Command::Write(write) = Command::raise_alarm(CHAT, "", false) else { panic!("an alarm is a write") };
    window.receive([Delta::Queued(Outgoing {
        key: 1,
        seq: 0,
        write,
        created_ms: START_MS,
        state: WriteState::Queued,
    })]);
    let state = WriteState::Refused(Refusal { code: Code::AlarmTooLate, text: "too late".to_owned() });
    window.receive([Delta::WriteState { key: 1, seq: 0, state }, Delta::Dropped { key: 1 }]);
    assert_eq!((&*window.banner().text, &*window.banner().status), (strings::ALARM_NOT_SENT.tr(), "Too late."));
}

#[test]
fn moderator_is_reminded_of_a_call_for_help_before_marking_somebody_as_safe() {
    let mut window = raised(Role::Moderator, alarm());
    window.input(Screen::RollCall(CHAT)).answer(is_roll_call, page_of(&[(5, 2)], false)).choose("U5");
    assert_eq!(window.labels()[1], strings::HAS_ASKED_FOR_HELP.tr());
    assert_eq!(window.choose(strings::MARK_SAFE.tr()).writes(), [&Command::mark_as_helped(CHAT, NUMBER, 5)]);
}

#[test]
fn call_for_help_that_arrives_after_the_end_says_so() {
    let mut window = raised(Role::Member, alarm());
    let needs_help = window.wait(CONFIRM_DELAY_MS).banner().answers[1].input;
    window.input(needs_help).queue_write();
    let state = WriteState::Refused(Refusal { code: Code::Outdated, text: "this alarm has ended".to_owned() });
    window.receive([Delta::WriteState { key: 1, seq: 0, state }, Delta::Dropped { key: 1 }]);
    assert_eq!(&*window.app.alarm_banners()[0].text, strings::HELP_NOT_SENT.tr());
}
