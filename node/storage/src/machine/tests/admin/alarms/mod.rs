//! Alarms: who may raise, answer and end one, the roll call, and whom an alarm is pushed to.

mod alerts;
mod duty;
mod powers;
mod roll_calls;
mod upgrade;

use chat_state::alarm::{Alarm, AnswerCounts};
use chat_state::features::{AnswerAlarm, PostWebhook, RaiseAlarm};
use chat_state::op::Prepare as _;
use chat_state::resolve::Chat;
use wire::limits::{ALARM_RINGING_MS, RECENT_PASSWORD_MS};
use wire::replication::command::{AlarmRefusal, Command, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::alarm::AlarmAnswer::{self, NeedsHelp, OnIt, Safe};
use wire::v2::alarm::AlarmMode::{self, FirstAnswer, RollCall};
use wire::v2::item::MENTION_ALL;
use wire::v2::request;
use wire::v2::room::{Role, Room};

use super::super::rooms::{PRIVATE, PUBLIC};
use super::*;
use crate::query::roll_calls::RollCallPage;

/// An administrator who owns the room.
const HEAD: u64 = 1;
/// Members of the room.
const ANN: u64 = 2;
const BEN: u64 = 3;
/// Somebody who is not in the room.
const EVE: u64 = 4;

/// The first conversation of a cluster.
const ROOM: u64 = 1;

const MINUTE_MS: u64 = 60_000;
const WEBHOOK_DIGEST: [u8; 32] = [0xab; 32];

fn alarm_room(settings: Room<'_>, mode: AlarmMode) -> Fixture {
    let (mut f, _) = Fixture::administered(["head", "ann", "ben", "eve"]);
    assert_eq!(f.create_room(HEAD, settings, &[ANN, BEN]), ROOM);
    f.accept(HEAD, set_alarms(Some(mode)));
    f
}

fn set_alarms(mode: Option<AlarmMode>) -> EncodedOp {
    let mode = mode.map_or(0, AlarmMode::number);
    request::SetAlarms { conversation: ROOM, mode, silent: false, seq: 0 }.prepare().unwrap()
}

fn raise(text: &str) -> EncodedOp {
    request::RaiseAlarm { conversation: ROOM, text, drill: false, key: "", seq: 0 }.prepare().unwrap()
}

fn drill() -> EncodedOp {
    request::RaiseAlarm { conversation: ROOM, text: "", drill: true, key: "", seq: 0 }.prepare().unwrap()
}

fn answer(number: u64, answer: AlarmAnswer) -> EncodedOp {
    answer_for(0, number, answer)
}

fn answer_for(user: u64, number: u64, answer: AlarmAnswer) -> EncodedOp {
    let answer = answer.number();
    request::AnswerAlarm { conversation: ROOM, number, answer, user, helped: false, seq: 0 }.prepare().unwrap()
}

fn end(number: u64) -> EncodedOp {
    request::EndAlarm { conversation: ROOM, number, seq: 0 }.prepare().unwrap()
}

fn not(why: AlarmRefusal) -> Outcome {
    refused(why.into())
}

fn mute() -> EncodedOp {
    request::Notify { conversation: ROOM, notify: 2, until_ms: 0, seq: 0 }.prepare().unwrap()
}

impl Fixture {
    fn wait(&mut self, ms: u64) {
        let until_ms = self.time_ms() + ms;
        self.later_than(until_ms);
    }

    fn latest_alarm(&self) -> Option<Alarm> {
        self.db.alarm_rooms().borrow().get(&ROOM).and_then(|alarms| alarms.latest)
    }

    /// Number of the open alarm.
    fn open_alarm(&self) -> Option<u64> {
        self.latest_alarm().filter(|alarm| alarm.end.is_none()).map(|alarm| alarm.number)
    }

    /// Raises an alarm, and returns its number.
    fn raise(&mut self, user: u64) -> u64 {
        self.accept(user, raise("Fire"));
        self.open_alarm().unwrap()
    }

    fn roll_call(&self, user: u64) -> Result<RollCallPage, AlarmRefusal> {
        self.past_roll_call(user, 0)
    }

    fn past_roll_call(&self, user: u64, number: u64) -> Result<RollCallPage, AlarmRefusal> {
        let wanted = request::ReadRollCall { conversation: ROOM, number, ..Default::default() };
        self.reader().roll_call(user, &wanted, 10).unwrap()
    }

    /// The people of the roll call, each with their answer.
    fn answers(&self) -> Vec<(u64, Option<AlarmAnswer>)> {
        let entries = self.roll_call(HEAD).unwrap().entries;
        entries.iter().map(|entry| (entry.person.user, entry.attendance.answer)).collect()
    }

    /// The users who would get a push about the latest alarm now.
    fn pushed_to(&self) -> Vec<u64> {
        let is_told = |user: &u64| self.reader().alarm_announcement(*user, ROOM, self.time_ms()).unwrap().is_some();
        [HEAD, ANN, BEN, EVE].into_iter().filter(is_told).collect()
    }

    fn add_webhook(&mut self) {
        self.add_webhook_with(WEBHOOK_DIGEST);
    }

    fn add_webhook_with(&mut self, digest: [u8; 32]) {
        let digest = &String::from_iter(digest.map(|byte| format!("{byte:02x}")));
        self.accept(
            HEAD,
            request::Webhook { conversation: ROOM, nickname: "Freezer", digest, seq: 0 }.prepare().unwrap(),
        );
    }

    /// Posts as the webhook, and returns whether that rings.
    fn post_webhook(&mut self, text: &str) -> bool {
        self.post_webhook_with(WEBHOOK_DIGEST, text)
    }

    fn post_webhook_with(&mut self, digest: [u8; 32], text: &str) -> bool {
        let outcome = self.apply(anonymous(op(PostWebhook { digest, key: None, text, mentions_all: false })));
        self.rings(outcome)
    }

    /// Whether the message with this outcome is the room's open alarm.
    fn rings(&self, outcome: Outcome) -> bool {
        let Outcome::Posted { number, .. } = outcome else { panic!("the post was refused: {outcome:?}") };
        self.open_alarm() == Some(number)
    }

    /// Adds a board to the room as a moderator.
    fn add_board(&mut self) -> Board {
        let device = 70;
        let digest = &format!("{device:064x}");
        self.accept(HEAD, request::Board { user: 0, username: "button", device, digest, seq: 0 }.prepare().unwrap());
        let user = self.number("SELECT id FROM users WHERE name = 'button'");
        self.accept(HEAD, ops::set_role(ROOM, &[user], Role::Member));
        self.accept(HEAD, ops::set_role(ROOM, &[user], Role::Moderator));
        Board { device, last_seq: 0 }
    }
}

struct Board {
    device: u64,
    last_seq: u64,
}

impl Board {
    fn write(&mut self, f: &mut Fixture, op: EncodedOp) -> Outcome {
        self.last_seq += 1;
        f.apply(op.command(Auth::Sequenced { device: self.device, seq: self.last_seq }))
    }
}

#[test]
fn only_an_administrator_with_a_recent_password_sets_up_alarms() {
    let (mut f, _) = Fixture::administered(["head", "ann"]);
    f.create_room(ANN, PRIVATE, &[]);
    assert_eq!(f.write(ANN, raise("")), not(AlarmRefusal::NotAlarmRoom));
    assert_eq!(f.write(ANN, set_alarms(Some(RollCall))), no(AdminRefusal::NeedsAdmin));
    f.accept(HEAD, set_alarms(Some(RollCall)));
    assert_eq!(f.last_audited(), (AdminAct::SetAlarms, HEAD, 0));
    f.wait(RECENT_PASSWORD_MS);
    assert_eq!(f.write(HEAD, set_alarms(None)), no(AdminRefusal::NeedsPassword));
}

#[test]
fn roll_call_lists_each_answer_and_needs_no_password() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.wait(RECENT_PASSWORD_MS);
    let number = f.raise(HEAD);
    let message = f.reader().message(ANN, ROOM, number).unwrap();
    assert_eq!((&*message.text, &message.details.references.mentions[..]), ("🚨 Fire", &[MENTION_ALL][..]));
    assert_eq!(f.pushed_to(), [ANN, BEN]);

    f.accept(ANN, answer(number, Safe));
    f.accept(ANN, answer(number, NeedsHelp));
    assert_eq!(f.write(BEN, answer(number, OnIt)), not(AlarmRefusal::WrongAnswer));
    assert_eq!(f.answers(), [(HEAD, None), (ANN, Some(NeedsHelp)), (BEN, None)]);
    assert_eq!(f.roll_call(HEAD).unwrap().counts, AnswerCounts { total: 3, answered: 1, needs_help: 1 });
    assert_eq!(f.pushed_to(), [BEN]);

    f.accept(HEAD, end(number));
    assert_eq!(f.write(BEN, answer(number, Safe)), not(AlarmRefusal::Ended));
    assert_eq!(f.pushed_to(), [ANN, BEN], "everybody else learns of the end");
    let notice = f.reader().message(ANN, ROOM, number + 1).unwrap();
    assert_eq!((notice.notice.unwrap().count, &*notice.text), (1, "3"));
}

#[test]
fn only_moderators_and_the_sender_see_the_roll_call_and_end_the_alarm() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(ANN);
    assert!(f.roll_call(HEAD).is_ok() && f.roll_call(ANN).is_ok());
    assert_eq!(f.roll_call(BEN), Err(AlarmRefusal::NotInCharge));
    assert_eq!(f.roll_call(EVE), Err(AlarmRefusal::NoAlarm));
    assert_eq!(f.write(BEN, end(number)), not(AlarmRefusal::NotInCharge));
    f.accept(ANN, end(number));
    f.accept(HEAD, end(number));
    assert_eq!(f.latest_alarm().unwrap().end.unwrap().by, ANN);
}

#[test]
fn moderator_answers_for_a_member_until_the_member_answers() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(ANN);
    assert_eq!(f.write(ANN, answer_for(BEN, number, Safe)), refused(RoomRefusal::NeedsModerator.into()));
    assert_eq!(f.write(HEAD, answer_for(EVE, number, Safe)), not(AlarmRefusal::NotListed));
    f.accept(HEAD, answer_for(BEN, number, Safe));
    assert_eq!(f.roll_call(HEAD).unwrap().entries[2].attendance.by, HEAD);
    f.accept(BEN, answer(number, NeedsHelp));
    assert_eq!(f.roll_call(HEAD).unwrap().entries[2].attendance.by, 0);
}

#[test]
fn writes_for_an_earlier_alarm_never_affect_a_newer_one() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let first = f.raise(BEN);
    f.accept(ANN, answer(first, Safe));
    let second = f.raise(BEN);
    assert_eq!(f.write(BEN, answer(first, Safe)), not(AlarmRefusal::Replaced));
    assert_eq!(f.write(HEAD, end(first)), not(AlarmRefusal::Replaced));
    assert_eq!(f.answers(), [(HEAD, None), (ANN, None), (BEN, None)]);
    assert_eq!((f.open_alarm(), f.pushed_to()), (Some(second), vec![HEAD, ANN]));
}

#[test]
fn first_answer_ends_the_alarm_and_muted_members_are_off_duty() {
    let block = || request::Block { user: HEAD, on: true, seq: 0 }.prepare().unwrap();
    let mut f = alarm_room(PRIVATE, RollCall);
    f.accept(BEN, mute());
    f.accept(ANN, block());
    f.raise(HEAD);
    assert_eq!(f.pushed_to(), [ANN, BEN]);

    f.accept(HEAD, end(f.open_alarm().unwrap()));
    f.accept(HEAD, set_alarms(Some(FirstAnswer)));
    let number = f.raise(HEAD);
    assert_eq!(f.pushed_to(), [ANN]);
    f.accept(ANN, answer(number, OnIt));
    assert_eq!((f.open_alarm(), f.pushed_to()), (None, vec![HEAD]));
    assert_eq!(f.write(BEN, answer(number, OnIt)), not(AlarmRefusal::AlreadyAnswered));
}

#[test]
fn in_a_public_room_only_moderators_raise_alarms_and_the_directory_hides_them() {
    let mut f = alarm_room(PUBLIC, RollCall);
    assert_eq!(f.write(ANN, raise("")), not(AlarmRefusal::PublicRoom));
    f.raise(HEAD);
    let (listed, _) = f.reader().directory(EVE, &wire::names::Pattern::parse(""), 0, 10).unwrap();
    assert!(listed[0].room.alarms.settings.is_some() && listed[0].room.alarms.latest.is_none());
}

#[test]
fn alarms_are_rate_limited_and_drills_do_not_count() {
    let mut f = alarm_room(PRIVATE, RollCall);
    (0..3).for_each(|_| f.accept(ANN, drill()));
    assert_eq!(f.write(ANN, drill()), not(AlarmRefusal::TooMany));
    (0..3).for_each(|_| f.accept(ANN, raise("")));
    assert_eq!(f.write(ANN, raise("")), not(AlarmRefusal::TooMany));
    f.accept(HEAD, raise(""));
    f.accept(HEAD, end(f.open_alarm().unwrap()));
    f.wait(MINUTE_MS);
    f.accept(ANN, raise(""));
    assert_eq!(f.write(ANN, raise("")), not(AlarmRefusal::TooMany));
}

#[test]
fn alarm_that_reaches_the_leader_late_is_refused() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let late = op(RaiseAlarm { room: ROOM, text: "", is_drill: false, deadline_ms: f.time_ms() + MINUTE_MS });
    f.wait(MINUTE_MS);
    assert_eq!((f.write(ANN, late), f.latest_alarm()), (not(AlarmRefusal::TooLate), None));
}

#[test]
fn drill_never_hides_a_real_alarm() {
    let mut f = alarm_room(PRIVATE, RollCall);
    f.add_webhook();
    f.accept(HEAD, drill());
    assert_eq!(f.reader().message(ANN, ROOM, f.open_alarm().unwrap()).unwrap().text, "[Drill] team");
    assert!(f.post_webhook("-60 °C"));
    assert_eq!(f.write(HEAD, drill()), not(AlarmRefusal::StillOpen));
}

#[test]
fn neither_new_settings_nor_clearing_the_view_hide_an_alarm() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let changed = f.number("SELECT changed FROM rooms");
    let number = f.raise(ANN);
    f.accept(HEAD, ops::configure(ROOM, Room { topic: "from release 0.1.0", changed, ..PRIVATE }));
    assert_eq!(f.write(BEN, ops::clear(ROOM, number)), not(AlarmRefusal::StillOpen));
    assert_eq!((f.open_alarm(), f.pushed_to()), (Some(number), vec![HEAD, BEN]));
}

#[test]
fn call_for_help_survives_a_moderator_who_has_not_seen_it_and_leaving_the_room() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(HEAD);
    f.accept(ANN, answer(number, NeedsHelp));
    f.accept(BEN, answer(number, NeedsHelp));
    assert_eq!(f.write(HEAD, answer_for(ANN, number, Safe)), not(AlarmRefusal::NeedsHelp));
    f.accept(HEAD, op(AnswerAlarm { room: ROOM, number, answer: Safe, member: Some(ANN), was_helped: true }));
    f.accept(BEN, ops::set_role(ROOM, &[BEN], Role::Out));
    assert_eq!(f.answers(), [(HEAD, None), (ANN, Some(Safe)), (BEN, Some(NeedsHelp))]);
    f.accept(HEAD, op(AnswerAlarm { room: ROOM, number, answer: Safe, member: Some(BEN), was_helped: true }));
}

#[test]
fn turning_on_alarms_never_arms_a_webhook_that_only_posts_announcements() {
    let (mut f, _) = Fixture::administered(["head"]);
    f.create_room(HEAD, Room { announce: true, ..PRIVATE }, &[]);
    f.add_webhook();
    assert_eq!(f.write(HEAD, set_alarms(Some(RollCall))), not(AlarmRefusal::BotIsModerator));
    f.accept(HEAD, ops::demote(ROOM, &[f.number("SELECT id FROM users WHERE bot")]));
    f.accept(HEAD, set_alarms(Some(RollCall)));
}

#[test]
fn roll_call_of_an_ended_alarm_does_not_say_who_is_offline() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let number = f.raise(HEAD);
    assert!(f.roll_call(HEAD).unwrap().entries[1].shows_presence);
    f.accept(HEAD, end(number));
    assert!(!f.roll_call(HEAD).unwrap().entries[1].shows_presence);
}
