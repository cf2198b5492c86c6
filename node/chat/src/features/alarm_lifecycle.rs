//! Starts and ends alarms, for [`super::alarms`] and for the other features that cause that. These functions do not check
//! permissions; their callers do.

use wire::v2::room::Role;

use super::alarm_limits::RateLimit;
use crate::alarm::{Alarm, AlarmEnd, AlarmSettings, Alarms};
use crate::records::Table;
use crate::room::Room;
use crate::rule::{Context, change_number};
use crate::state::{Change, Lookup, Rows, State};

/// For a bot, the time at which its last alarm in each room has ended, in milliseconds since 1970.
const LAST_END: Table = Table::new("alarm_ended");

/// Milliseconds after the end of a bot's alarm in which its messages raise no other. A sensor that keeps reporting a
/// fault would otherwise ring again as soon as somebody has answered.
const BOT_COOLDOWN_MS: u64 = 10 * 60 * 1000;

/// The stored message with which an alarm starts.
#[derive(Clone, Copy)]
pub(crate) struct AlarmMessage {
    pub(crate) room: u64,
    pub(crate) number: u64,
    pub(crate) id: u64,
}

/// Makes a message of `at.user` the room's alarm, in place of the current one.
pub(crate) fn start<S: State>(
    state: &mut S,
    at: Context,
    AlarmMessage { room, number, id }: AlarmMessage,
    settings: AlarmSettings,
    is_drill: bool,
) -> Result<(), S::Error> {
    if let Some(replaced) = open_alarm(state, room)? {
        start_cooldown(state, at, room, &replaced)?;
    }
    let alarm = Alarm { number, id, sender: at.user, time_ms: at.time_ms, settings, is_drill, end: None };
    update(state, room, |alarms| alarms.latest = Some(alarm))
}

/// Ends the open alarm of a room in the name of `at.user`, if there is one.
pub(crate) fn end<S: State>(state: &mut S, at: Context, room: u64) -> Result<(), S::Error> {
    store_end(state, at, room, AlarmEnd { time_ms: at.time_ms, by: at.user, is_answer: false })
}

/// Ends the open alarm of a room, because `at.user` has given the first answer.
pub(super) fn end_by_answer<S: State>(state: &mut S, at: Context, room: u64) -> Result<(), S::Error> {
    store_end(state, at, room, AlarmEnd { time_ms: at.time_ms, by: at.user, is_answer: true })
}

/// Ends the open alarm of a conversation if its message is among those that were deleted or have expired.
pub(crate) fn end_if_removed<S: State>(
    state: &mut S,
    at: Context,
    conversation: u64,
    removed: std::ops::RangeInclusive<u64>,
) -> Result<(), S::Error> {
    if open_alarm(state, conversation)?.is_some_and(|alarm| removed.contains(&alarm.number)) {
        end(state, at, conversation)?;
    }
    Ok(())
}

/// Decides whether a message of `at.user` raises an alarm in a room, and if so charges the rate limit. Returns the settings of
/// that alarm; `None` if it is only a message.
///
/// Any message of a bot that is a moderator raises one, so that webhooks and firmware need to know nothing about alarms.
pub(crate) fn raised_by_message<S: State>(
    state: &mut S,
    at: Context,
    room_id: u64,
    reply_to: u64,
) -> Result<Option<AlarmSettings>, S::Error> {
    let Some(room) = state.room(room_id)? else { return Ok(None) };
    let Some(settings) = room.alarms.settings else { return Ok(None) };
    if reply_to != 0 || real_alarm_ringing(&room, at).is_some() {
        return Ok(None);
    }
    let is_moderator = state.membership(room_id, at.user)?.is_some_and(|own| own.role >= Role::Moderator);
    if !is_moderator || !is_live_bot(state, at.user)? {
        return Ok(None);
    }
    let last_end_ms = LAST_END.get(state, at.user, room_id)?;
    if last_end_ms != 0 && at.time_ms.abs_diff(last_end_ms) < BOT_COOLDOWN_MS {
        return Ok(None);
    }
    let is_within_limit = match state.webhook_creator(at.user)? {
        Some(creator) => RateLimit::Webhooks { room: room_id }.take(state, at, creator)?,
        None => true,
    };
    Ok(is_within_limit.then_some(settings))
}

/// The alarm that is ringing in a room. A drill does not count, because it must never suppress a real alarm.
pub(super) fn real_alarm_ringing(room: &Room, at: Context) -> Option<Alarm> {
    room.alarms.latest.filter(|alarm| !alarm.is_drill && alarm.is_ringing(at.time_ms))
}

pub(super) fn is_live_bot<S: State>(state: &S, user: u64) -> Result<bool, S::Error> {
    Ok(state.user(user)?.is_some_and(|account| account.live && account.flags.bot))
}

/// Changes the alarms of a room, and notifies its members. [`Room::changed`] stays, so that an alarm does not outdate the
/// settings that an owner is editing.
pub(crate) fn update<S: State>(state: &mut S, room_id: u64, change: impl FnOnce(&mut Alarms)) -> Result<(), S::Error> {
    let Some(stored) = state.room(room_id)? else { return Ok(()) };
    let mut room = Room::clone(&stored);
    change(&mut room.alarms);
    let touched = Some(change_number(state));
    state.write(&Change::RoomSet { id: room_id, room: &room, touched })
}

fn open_alarm<S: State>(state: &S, room: u64) -> Result<Option<Alarm>, S::Error> {
    Ok(state.room(room)?.and_then(|room| room.alarms.open()))
}

fn store_end<S: State>(state: &mut S, at: Context, room: u64, end: AlarmEnd) -> Result<(), S::Error> {
    let Some(alarm) = open_alarm(state, room)? else { return Ok(()) };
    start_cooldown(state, at, room, &alarm)?;
    update(state, room, |alarms| alarms.latest = Some(Alarm { end: Some(end), ..alarm }))
}

/// Starts the cooldown of the bot that has raised an alarm which ends now.
fn start_cooldown<S: State>(state: &mut S, at: Context, room: u64, alarm: &Alarm) -> Result<(), S::Error> {
    if !alarm.is_drill && is_live_bot(state, alarm.sender)? {
        LAST_END.put(state, alarm.sender, room, at.time_ms)?;
    }
    Ok(())
}
