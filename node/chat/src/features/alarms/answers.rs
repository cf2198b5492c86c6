//! Answering an alarm, and ending it.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AlarmRefusal, Outcome, Reach, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::alarm::{AlarmAnswer, AlarmMode, AnswerRecord};
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};

use crate::alarm::Alarm;
use crate::features::alarm_lifecycle;
use crate::features::rooms::timeline::{add_notice, append_notice, enter};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::room::{Membership, Notice, Room};
use crate::rule::{Context, Rejection, RuleResult, refuse, require};
use crate::state::{Rows, State};

// Answers are records, which reach only their owner's devices. So an answer causes no work for the other members.
const ANSWERS: Table = Table::new(AnswerRecord::TABLE);
const ANSWERED_BY: Table = Table::new(AnswerRecord::BY_TABLE);

/// Answers the open alarm of a room. In a roll call, a later answer replaces an earlier one.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerAlarm {
    /// Id of the room.
    pub room: u64,
    /// [`Alarm::number`] of the alarm.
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
        let alarm = latest_alarm(&room, own, self.number)?;
        if let Some(end) = alarm.end {
            return refuse(if end.is_answer { AlarmRefusal::AlreadyAnswered } else { AlarmRefusal::Ended });
        }
        let mode = alarm.settings.mode;
        require(mode.answers().contains(&self.answer), AlarmRefusal::WrongAnswer)?;
        let member = self.member.unwrap_or(at.user);
        if member != at.user {
            require(own.role >= Role::Moderator, RoomRefusal::NeedsModerator)?;
            require(mode == AlarmMode::RollCall, AlarmRefusal::WrongAnswer)?;
            let theirs = state.membership(self.room, member)?.unwrap_or(Membership::NONE);
            let previous = AnswerRecord::for_alarm(ANSWERS.get(state, member, self.room)?, alarm.number);
            let sees_alarm = theirs.role.is_member() && theirs.floor < alarm.number;
            require(sees_alarm || previous.is_some(), AlarmRefusal::NotListed)?;
            // The moderator may have decided before the call for help, and must not erase it unseen.
            let needs_help = previous.is_some_and(|previous| previous.answer == AlarmAnswer::NeedsHelp);
            require(self.answer != AlarmAnswer::Safe || !needs_help || self.was_helped, AlarmRefusal::NeedsHelp)?;
        }

        self.store(state, at, &alarm, member)?;
        if mode == AlarmMode::FirstAnswer {
            alarm_lifecycle::end_by_answer(state, at, self.room)?;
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
    /// Stores the answer of `member`. Repeating an answer keeps its delay.
    fn store<S: State>(&self, state: &mut S, at: Context, alarm: &Alarm, member: u64) -> Result<(), S::Error> {
        let previous = AnswerRecord::for_alarm(ANSWERS.get(state, member, self.room)?, alarm.number);
        if previous.is_some_and(|previous| previous.answer == self.answer) {
            return Ok(());
        }
        let moderator = if member == at.user { 0 } else { at.user };
        ANSWERED_BY.put(state, member, self.room, moderator)?;
        let delay_s = at.time_ms.saturating_sub(alarm.time_ms) / 1000;
        let record = AnswerRecord { number: alarm.number, answer: self.answer, delay_s };
        ANSWERS.put(state, member, self.room, record.value())
    }
}

/// Ends an alarm, and adds a notice. Ending one that has ended already does nothing.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndAlarm {
    /// Id of the room.
    pub room: u64,
    /// [`Alarm::number`] of the alarm.
    pub number: u64,
}

impl Prepare for request::EndAlarm {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&EndAlarm { room: self.conversation, number: self.number }))
    }
}

impl Op for EndAlarm {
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
        let alarm = latest_alarm(&room, own, self.number)?;
        require(alarm.is_managed_by(at.user, own.role), AlarmRefusal::NotInCharge)?;
        if alarm.end.is_some() {
            return Ok(Outcome::RoomChanged(Reach { notified: 0, added: 0 }));
        }

        alarm_lifecycle::end(state, at, self.room)?;
        let act = if alarm.is_drill { Act::EndedDrill } else { Act::EndedAlarm };
        match alarm.settings.mode {
            // All members see the notice, so it leaves out how many needed help.
            AlarmMode::RollCall => {
                let counts = state.answer_counts(self.room, &alarm)?;
                let notice = Notice { act, by: at.user, user: 0, count: counts.answered };
                append_notice(state, at, self.room, notice, &counts.total.to_string())?
            }
            AlarmMode::FirstAnswer => add_notice(state, at, self.room, (act, &[], ""))?,
        };
        Ok(Outcome::RoomChanged(Reach { notified: room.size, added: 0 }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}

/// The room's latest alarm, which must be the one with this `number`. So a late write cannot affect a newer alarm.
fn latest_alarm<E>(room: &Room, own: Membership, number: u64) -> Result<Alarm, Rejection<E>> {
    let Some(alarm) = room.alarms.visible_above(own.floor) else { return refuse(AlarmRefusal::NoAlarm) };
    require(alarm.number == number, AlarmRefusal::Replaced)?;
    Ok(alarm)
}
