//! Takes over the latest alarm of a room from release 0.2.0.

use crate::alarm::Alarm;
use crate::features::alarm_lifecycle::duty;
use crate::features::alarm_lifecycle::row::update;
use crate::rule::Context;
use crate::state::{Change, Rows, State};

/// Stores `alarm` with its roll call. If it is open, it then notifies like one that this release has raised.
pub(crate) fn adopt<S: State>(state: &mut S, at: Context, room: u64, alarm: Alarm) -> Result<(), S::Error> {
    state.write(&Change::AlarmSet { room, alarm })?;
    state.write(&Change::RollCallAdopted { room, alarm })?;
    if alarm.end.is_none() && state.answer_counts(room, alarm.number)?.needs_help > 0 {
        update(state, room, |alarms| alarms.incident.help_ms = at.time_ms)?;
    }
    duty::review(state, at, room)
}
