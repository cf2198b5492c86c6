//! Reads and writes the alarms in the row of a room.

use crate::alarm::{Alarm, Alarms};
use crate::room::Room;
use crate::rule::change_number;
use crate::state::{Change, Lookup, Rows, State};

/// The stored message with which an alarm starts.
#[derive(Clone, Copy)]
pub(crate) struct AlarmMessage {
    pub(crate) room: u64,
    pub(crate) number: u64,
    pub(crate) id: u64,
}

/// Changes the alarms of a room, and notifies its members if they can see the change. [`Room::changed`] stays, so that an
/// alarm does not outdate the settings that an owner is editing.
pub(crate) fn update<S: State>(state: &mut S, room_id: u64, change: impl FnOnce(&mut Alarms)) -> Result<(), S::Error> {
    let Some(stored) = state.room(room_id)? else { return Ok(()) };
    let mut room = Room::clone(&stored);
    change(&mut room.alarms);
    // An event would tell every member at which moment somebody has called for help.
    let is_about_help = room.alarms.incident.help_ms != stored.alarms.incident.help_ms;
    let is_hidden = is_about_help && room.alarms.wire() == stored.alarms.wire();
    let touched = (!is_hidden).then(|| change_number(state));
    state.write(&Change::RoomSet { id: room_id, room: &room, touched })
}

pub(crate) fn open_alarm<S: State>(state: &S, room: u64) -> Result<Option<Alarm>, S::Error> {
    Ok(state.room(room)?.and_then(|room| room.alarms.open()))
}

pub(crate) fn is_live_bot<S: State>(state: &S, user: u64) -> Result<bool, S::Error> {
    Ok(state.user(user)?.is_some_and(|account| account.live && account.flags.bot))
}
