//! Starts and ends alarms.

use wire::replication::command::AlarmRefusal;
use wire::v2::admin::AdminAct;

use super::duty;
use super::row::{AlarmMessage, update};
use crate::admin::Subject;
use crate::alarm::{Alarm, AlarmEnd, AlarmSettings, Incident};
use crate::features::audit;
use crate::room::Room;
use crate::rule::{Context, Rejection, require};
use crate::state::{Change, Rows, State};

/// Refuses an alarm of `sender` that nobody could receive.
pub(crate) fn require_recipient<S: State>(state: &S, room: u64, sender: u64) -> Result<(), Rejection<S::Error>> {
    require(state.has_recipient(room, sender)?, AlarmRefusal::Nobody)
}

/// Refuses a write that would take an open alarm away from the members. They would take that for the all-clear.
pub(crate) fn require_none_open<E>(room: &Room, at: Context) -> Result<(), Rejection<E>> {
    require(!at.has_0_3_rules() || room.alarms.open().is_none(), AlarmRefusal::StillOpen)
}

/// Makes a message of `at.user` the room's latest alarm. It joins a real alarm that is open, and replaces a drill.
pub(crate) fn start<S: State>(
    state: &mut S,
    at: Context,
    AlarmMessage { room, number, id }: AlarmMessage,
    mut settings: AlarmSettings,
    is_drill: bool,
) -> Result<(), S::Error> {
    let before = state.room(room)?.unwrap_or_default().alarms;
    let previous = before.open();
    let mut incident = Incident::default();
    if let Some(drill) = previous.filter(|previous| previous.is_drill) {
        let end = AlarmEnd { time_ms: at.time_ms, by: 0, is_answer: false };
        state.write(&Change::AlarmSet { room, alarm: Alarm { end: Some(end), ..drill } })?;
    } else if let Some(joined) = previous {
        // If the room's mode was changed meanwhile, a first answer would end a roll call.
        settings.mode = joined.settings.mode;
        incident.earlier = before.incident.earlier + 1;
        incident.first = if before.incident.earlier == 0 { joined.number } else { before.incident.first };
        incident.in_charge = if before.incident.in_charge == 0 { joined.sender } else { before.incident.in_charge };
    }

    let alarm = Alarm { number, id, sender: at.user, time_ms: at.time_ms, settings, is_drill, end: None };
    let continues = previous.filter(|previous| previous.settings.mode == settings.mode).map(|previous| previous.number);
    state.write(&Change::AlarmSet { room, alarm })?;
    state.write(&Change::RollCallBegun { room, number, continues })?;
    if continues.is_some() {
        incident.help_ms = before.incident.help_ms;
    }
    incident.rings_everybody = duty::is_unattended(state, at, room, &alarm)?;
    update(state, room, |alarms| {
        alarms.latest = Some(alarm);
        alarms.incident = incident;
    })?;
    audit::record(state, at, AdminAct::RaiseAlarm, Subject { room, value: is_drill.into(), ..Subject::default() })
}

/// Ends those open alarms of a room that `is_covered` selects. The newest of the others becomes the latest.
pub(crate) fn end<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    end: AlarmEnd,
    is_covered: impl Fn(&Alarm) -> bool,
) -> Result<(), S::Error> {
    let (mut ended, open): (Vec<Alarm>, Vec<Alarm>) = state.open_alarms(room)?.into_iter().partition(is_covered);
    for alarm in &mut ended {
        alarm.end = Some(end);
        state.write(&Change::AlarmSet { room, alarm: *alarm })?;
    }

    let (latest, earlier) = match open.split_last() {
        Some((&newest, earlier)) => (Some(newest), earlier),
        None => (ended.pop(), &[][..]),
    };
    update(state, room, |alarms| {
        alarms.latest = latest.or(alarms.latest);
        alarms.incident.earlier = earlier.len() as u64;
        alarms.incident.first = earlier.first().map_or(0, |oldest| oldest.number);
    })?;
    duty::review(state, at, room)
}
