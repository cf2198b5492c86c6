//! Tells those in charge of an alarm that somebody needs help.

use wire::replication::command::AlarmRefusal;
use wire::v2::alarm::{AlarmAnswer, AlarmMode, HELP_TABLE};

use super::raise;
use crate::alarm::Alarm;
use crate::features::alarm_lifecycle::limits::RateLimit;
use crate::features::alarm_lifecycle::row::update;
use crate::records::Table;
use crate::room::Room;
use crate::rule::{Context, Rejection, change_number, require};
use crate::state::{Lookup, Rows, State};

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

/// Refuses that `at.user` steps down as the last person in charge of an open roll call. Its calls for help would go unseen.
pub(crate) fn require_successor<S: State>(
    state: &S,
    at: Context,
    id: u64,
    room: &Room,
) -> Result<(), Rejection<S::Error>> {
    let roll_call = room.alarms.open().filter(|alarm| alarm.settings.mode == AlarmMode::RollCall && !alarm.is_drill);
    match roll_call.filter(|_| at.has_0_3_rules() && room.size > 1) {
        Some(alarm) => require(people_in_charge(state, id, &alarm)? != [at.user], AlarmRefusal::StillOpen),
        None => Ok(()),
    }
}

/// Ids of the people who can see the latest `alarm` of a room and read its roll call.
fn people_in_charge<S: State>(state: &S, id: u64, alarm: &Alarm) -> Result<Vec<u64>, S::Error> {
    let room = state.room(id)?.unwrap_or_default();
    let mut candidates = state.moderators(id)?;
    candidates.extend([alarm.sender, room.alarms.incident.in_charge]);
    candidates.sort_unstable();
    candidates.dedup();

    let mut people = Vec::new();
    for user in candidates {
        let is_active_person = state.user(user)?.is_some_and(|account| !account.flags.bot && !account.flags.suspended);
        let own = state.membership(id, user)?.filter(|own| own.floor < alarm.number);
        if is_active_person && own.is_some_and(|own| room.is_in_charge(user, own.role)) {
            people.push(user);
        }
    }
    Ok(people)
}
