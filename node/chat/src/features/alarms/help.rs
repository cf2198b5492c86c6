//! Tells those in charge of an alarm that somebody needs help.

use wire::v2::alarm::{AlarmAnswer, HELP_TABLE};

use super::raise;
use crate::alarm::Alarm;
use crate::features::alarm_lifecycle::in_charge::people_in_charge;
use crate::features::alarm_lifecycle::limits::RateLimit;
use crate::features::alarm_lifecycle::row::update;
use crate::records::Table;
use crate::rule::{Context, change_number};
use crate::state::{Rows, State};

const CALLS_FOR_HELP: Table = Table::new(HELP_TABLE);

/// Text of the alert with which a call for help reaches all members. It needs no translation.
const CALL_TO_EVERYBODY: &str = "🆘";

/// Announces that `member` needs help, which `at.user` has just stored in the roll call of the room's latest `alarm`.
pub(super) fn announce<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    alarm: &Alarm,
    member: u64,
) -> Result<(), S::Error> {
    update(state, room, |alarms| alarms.incident.help_ms = at.time_ms.max(alarms.incident.help_ms + 1))?;
    let call = change_number(state);
    let in_charge = people_in_charge(state, room, alarm)?;
    let mut is_heard = false;
    for &user in &in_charge {
        CALLS_FOR_HELP.put(state, user, room, call)?;
        let answer = state.attendance(room, alarm.number, user)?.and_then(|line| line.answer);
        // If all who are in charge need help, the last of them has rung everybody. Further calls do not repeat that.
        is_heard |= answer != Some(AlarmAnswer::NeedsHelp) || !in_charge.contains(&member);
    }

    if !is_heard && member == at.user && !alarm.is_drill && RateLimit::CallsForHelp.take(state, at, member)? {
        raise::post(state, at, room, CALL_TO_EVERYBODY, alarm.settings, false)?;
    }
    Ok(())
}

/// Stops the reminders if the person who no longer needs help was the last.
pub(super) fn withdraw<S: State>(state: &mut S, room: u64, alarm: &Alarm) -> Result<(), S::Error> {
    if state.answer_counts(room, alarm.number)?.needs_help == 0 {
        update(state, room, |alarms| alarms.incident.help_ms = 0)?;
    }
    Ok(())
}
