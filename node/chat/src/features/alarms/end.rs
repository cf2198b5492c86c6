//! Ending an alarm.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AlarmRefusal, Outcome, Reach};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::alarm::AlarmMode;
use wire::v2::request;
use wire::v2::room::Act;

use crate::admin::Subject;
use crate::alarm::{Alarm, AlarmEnd, AnswerCounts};
use crate::features::alarm_lifecycle::row::is_live_bot;
use crate::features::alarm_lifecycle::{incident, rules_0_2};
use crate::features::audit;
use crate::features::rooms::timeline::{add_notice, append_notice, enter};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::Notice;
use crate::rule::{Context, RuleResult, refuse, require};
use crate::state::{Rows, State};

/// Ends an alarm with all of its alerts, and adds a notice. Ending one that has ended already does nothing.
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
        let Some(alarm) = room.alarms.visible_above(own.floor) else { return refuse(AlarmRefusal::NoAlarm) };
        // The user has not seen a later alert, and must not end it.
        require(alarm.number == self.number, AlarmRefusal::Replaced)?;
        let is_in_charge = if at.has_0_3_rules() {
            room.is_in_charge(at.user, own.role)
        } else {
            rules_0_2::is_in_charge(&alarm, at.user, own.role)
        };
        require(is_in_charge, AlarmRefusal::NotInCharge)?;
        if alarm.end.is_some() {
            return Ok(Outcome::RoomChanged(Reach { notified: 0, added: 0 }));
        }

        let counts = if at.has_0_3_rules() {
            // A sensor that is back to normal knows nothing about the other alerts.
            require(room.alarms.incident.earlier == 0 || !is_live_bot(state, at.user)?, AlarmRefusal::SeveralAlerts)?;
            let end = AlarmEnd { time_ms: at.time_ms, by: at.user, is_answer: false };
            incident::end(state, at, self.room, end, |_| true)?;
            let subject = Subject { room: self.room, value: alarm.is_drill.into(), ..Subject::default() };
            audit::record(state, at, AdminAct::EndAlarm, subject)?;
            state.answer_counts(self.room, alarm.number)?
        } else {
            rules_0_2::end(state, at, self.room, false)?;
            state.answer_counts_in_0_2(self.room, &alarm)?
        };
        announce(state, at, self.room, &alarm, counts)?;
        Ok(Outcome::RoomChanged(Reach { notified: room.size, added: 0 }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}

fn announce<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    alarm: &Alarm,
    counts: AnswerCounts,
) -> Result<(), S::Error> {
    let act = if alarm.is_drill { Act::EndedDrill } else { Act::EndedAlarm };
    match alarm.settings.mode {
        // All members see the notice, so it leaves out how many needed help.
        AlarmMode::RollCall => {
            let notice = Notice { act, by: at.user, user: 0, count: counts.answered };
            append_notice(state, at, room, notice, &counts.total.to_string())?
        }
        AlarmMode::FirstAnswer => add_notice(state, at, room, (act, &[], ""))?,
    };
    Ok(())
}
