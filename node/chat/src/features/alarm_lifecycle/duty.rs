//! Keeps track of whom an open alarm rings, as members come, go and mute the room.

use wire::v2::alarm::{AlarmMode, LATECOMER_TABLE};
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use super::row::{open_alarm, update};
use crate::alarm::Alarm;
use crate::records::Table;
use crate::rule::Context;
use crate::state::{Lookup, Rows, State};

const LATECOMERS: Table = Table::new(LATECOMER_TABLE);

/// Whether everybody whom a first-answer alarm could ring has muted the room.
pub(super) fn is_unattended<S: State>(state: &S, at: Context, room: u64, alarm: &Alarm) -> Result<bool, S::Error> {
    if alarm.settings.mode != AlarmMode::FirstAnswer {
        return Ok(false);
    }
    for user in state.alerted(room, alarm.number)? {
        let choice = Notify::from_record(room, state.record(user, Notify::TABLE, room)?);
        if user != alarm.sender && choice.level(at.time_ms) != NotifyLevel::Nothing {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Lets the open alarm of a conversation ring everybody, if nobody is on duty any more.
pub(crate) fn review<S: State>(state: &mut S, at: Context, conversation: u64) -> Result<(), S::Error> {
    let Some(alarms) = state.room(conversation)?.map(|room| room.alarms) else { return Ok(()) };
    if let Some(alarm) = alarms.open().filter(|_| at.has_0_3_rules() && !alarms.incident.rings_everybody)
        && is_unattended(state, at, conversation, &alarm)?
    {
        update(state, conversation, |alarms| alarms.incident.rings_everybody = true)?;
    }
    Ok(())
}

/// Tells the devices of a member who is new, or no longer suspended, if they cannot answer the room's open alarm, so that
/// they do not ring for it.
pub(crate) fn note_new_member<S: State>(state: &mut S, room: u64, user: u64) -> Result<(), S::Error> {
    let Some(Alarm { number, .. }) = open_alarm(state, room)? else { return Ok(()) };
    // Under the rules of release 0.2.0, an alarm has no row of its own.
    if state.alarm(room, number)?.is_some() && state.attendance(room, number, user)?.is_none() {
        LATECOMERS.put(state, user, room, number)?;
    }
    Ok(())
}
