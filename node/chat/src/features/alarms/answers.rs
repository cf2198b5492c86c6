//! Answering an alarm.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AlarmRefusal, Outcome, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::alarm::{AlarmAnswer, AlarmMode, AnswerRecord};
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};

use super::help;
use crate::admin::Subject;
use crate::alarm::{Alarm, AlarmEnd, Attendance};
use crate::features::alarm_lifecycle::row::is_live_bot;
use crate::features::alarm_lifecycle::{incident, rules_0_2};
use crate::features::audit;
use crate::features::rooms::timeline::{add_notice, enter};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::room::Membership;
use crate::rule::{Context, Rejection, RuleResult, refuse, require};
use crate::state::{Change, Lookup, Rows, State};

// Records reach only their owner's devices. So an answer silences those, and causes no work for the other members.
pub(crate) const ANSWERS: Table = Table::new(AnswerRecord::TABLE);
pub(crate) const ANSWERED_BY: Table = Table::new(AnswerRecord::BY_TABLE);

/// Answers an open alarm of a room. In a roll call, a later answer replaces an earlier one.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerAlarm {
    /// Id of the room.
    pub room: u64,
    /// [`Alarm::number`] of the newest alert that the user has seen.
    pub number: u64,
    /// The answer.
    pub answer: AlarmAnswer,
    /// Id of the member for whom a moderator answers; `None` for the user's own answer.
    pub member: Option<u64>,
    /// Whether the moderator knows that `member` has asked for help.
    pub was_helped: bool,
}

impl Prepare for request::AnswerAlarm {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let Some(answer) = AlarmAnswer::from_number(self.answer) else {
            return Err(Invalid::new(Code::Malformed, "answer must be 1, 2 or 3"));
        };
        let member = (self.user != 0).then_some(self.user);
        Ok(EncodedOp::new(&AnswerAlarm {
            room: self.conversation,
            number: self.number,
            answer,
            member,
            was_helped: self.helped,
        }))
    }
}

impl Op for AnswerAlarm {
    fn cost(&self) -> Cost {
        Cost::URGENT
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (room, own) = enter(state, self.room, at.user)?;
        let Some(latest) = room.alarms.visible_above(own.floor) else { return refuse(AlarmRefusal::NoAlarm) };
        let alarm = self.answered_alarm(state, at, latest, own)?;
        if let Some(end) = alarm.end {
            return refuse(if end.is_answer { AlarmRefusal::AlreadyAnswered } else { AlarmRefusal::Ended });
        }
        let mode = alarm.settings.mode;
        require(mode.answers().contains(&self.answer), AlarmRefusal::WrongAnswer)?;
        let member = self.member.unwrap_or(at.user);
        if member != at.user {
            require(own.role >= Role::Moderator, RoomRefusal::NeedsModerator)?;
            require(mode == AlarmMode::RollCall, AlarmRefusal::WrongAnswer)?;
        }

        if at.has_0_3_rules() {
            self.answer(state, at, &alarm, own, member)?;
        } else {
            self.answer_in_0_2(state, at, &alarm, member)?;
        }
        if mode == AlarmMode::FirstAnswer {
            let act = if alarm.is_drill { Act::AnsweredDrill } else { Act::AnsweredAlarm };
            add_notice(state, at, self.room, (act, &[], ""))?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

impl AnswerAlarm {
    /// The alarm in whose roll call the answer belongs. A later alert may have joined while the answer was on its way.
    fn answered_alarm<S: State>(
        &self,
        state: &S,
        at: Context,
        latest: Alarm,
        own: Membership,
    ) -> Result<Alarm, Rejection<S::Error>> {
        if self.number == latest.number {
            return Ok(latest);
        }
        let named = state.alarm(self.room, self.number)?.filter(|_| at.has_0_3_rules() && self.number > own.floor);
        match (named, self.answer) {
            (Some(named), AlarmAnswer::OnIt) => Ok(named),
            (Some(named), AlarmAnswer::NeedsHelp) if named.end.is_none() => Ok(latest),
            // To be safe from one danger says nothing about the next.
            (Some(_), AlarmAnswer::Safe | AlarmAnswer::NeedsHelp) | (None, _) => refuse(AlarmRefusal::Replaced),
        }
    }

    fn answer<S: State>(
        &self,
        state: &mut S,
        at: Context,
        alarm: &Alarm,
        own: Membership,
        member: u64,
    ) -> Result<(), Rejection<S::Error>> {
        let previous = state.attendance(self.room, alarm.number, member)?;
        if member == at.user {
            // No bot is in a roll call.
            let was_member = previous.is_some() || (own.joined < alarm.id && is_live_bot(state, member)?);
            require(was_member, AlarmRefusal::JoinedLater)?;
        } else {
            let Some(previous) = previous else { return refuse(AlarmRefusal::NotListed) };
            self.refuse_unseen_call(previous.answer)?;
        }

        self.store_record(state, at, alarm, member)?;
        if let Some(previous) = previous.filter(|previous| previous.answer != Some(self.answer)) {
            self.store_attendance(state, at, alarm, member, previous)?;
        }
        if alarm.settings.mode == AlarmMode::FirstAnswer {
            let end = AlarmEnd { time_ms: at.time_ms, by: at.user, is_answer: true };
            let was_shown = |open: &Alarm| own.floor < open.number && open.number <= alarm.number;
            incident::end(state, at, self.room, end, was_shown)?;
            let subject = Subject { room: self.room, value: alarm.is_drill.into(), ..Subject::default() };
            audit::record(state, at, AdminAct::EndAlarm, subject)?;
        }
        Ok(())
    }

    /// Changes the line of `member` in the roll call.
    fn store_attendance<S: State>(
        &self,
        state: &mut S,
        at: Context,
        alarm: &Alarm,
        member: u64,
        previous: Attendance,
    ) -> Result<(), S::Error> {
        let is_own = member == at.user;
        let needs_help = self.answer == AlarmAnswer::NeedsHelp;
        let attendance = Attendance {
            answer: Some(self.answer),
            delay_s: delay_s(alarm, at),
            by: if is_own { 0 } else { at.user },
            has_called_for_help: previous.has_called_for_help || needs_help,
            is_unreachable: previous.is_unreachable && !is_own,
        };
        state.write(&Change::AttendanceSet { room: self.room, number: alarm.number, user: member, attendance })?;
        if !is_own {
            let subject = Subject { user: member, room: self.room, value: self.answer.number(), setting: None };
            audit::record(state, at, AdminAct::AnswerFor, subject)?;
        }
        if needs_help {
            help::announce(state, at, self.room, alarm, member)?;
        } else if previous.answer == Some(AlarmAnswer::NeedsHelp) {
            help::withdraw(state, self.room, alarm)?;
        }
        Ok(())
    }

    /// Tells the devices of `member` about the answer. Repeating an answer keeps its delay.
    fn store_record<S: State>(&self, state: &mut S, at: Context, alarm: &Alarm, member: u64) -> Result<(), S::Error> {
        let previous = AnswerRecord::for_alarm(ANSWERS.get(state, member, self.room)?, self.number);
        // A deleted account has no records.
        let is_live = state.user(member)?.is_some_and(|account| account.live);
        if !is_live || previous.is_some_and(|previous| previous.answer == self.answer) {
            return Ok(());
        }
        let moderator = if member == at.user { 0 } else { at.user };
        ANSWERED_BY.put(state, member, self.room, moderator)?;
        let record = AnswerRecord { number: self.number, answer: self.answer, delay_s: delay_s(alarm, at) };
        ANSWERS.put(state, member, self.room, record.value())
    }

    /// A moderator may have decided before a call for help, and must not erase it unseen.
    fn refuse_unseen_call<E>(&self, previous: Option<AlarmAnswer>) -> Result<(), Rejection<E>> {
        let needs_help = previous == Some(AlarmAnswer::NeedsHelp);
        require(self.answer != AlarmAnswer::Safe || !needs_help || self.was_helped, AlarmRefusal::NeedsHelp)
    }

    /// Applies an entry of release 0.2.0, in which the records were the roll call.
    fn answer_in_0_2<S: State>(
        &self,
        state: &mut S,
        at: Context,
        alarm: &Alarm,
        member: u64,
    ) -> Result<(), Rejection<S::Error>> {
        if member != at.user {
            let theirs = state.membership(self.room, member)?.unwrap_or(Membership::NONE);
            let previous = AnswerRecord::for_alarm(ANSWERS.get(state, member, self.room)?, alarm.number);
            let sees_alarm = theirs.role.is_member() && theirs.floor < alarm.number;
            require(sees_alarm || previous.is_some(), AlarmRefusal::NotListed)?;
            self.refuse_unseen_call(previous.map(|previous| previous.answer))?;
        }
        self.store_record(state, at, alarm, member)?;
        if alarm.settings.mode == AlarmMode::FirstAnswer {
            rules_0_2::end(state, at, self.room, true)?;
        }
        Ok(())
    }
}

fn delay_s(alarm: &Alarm, at: Context) -> u64 {
    at.time_ms.saturating_sub(alarm.time_ms) / 1000
}
