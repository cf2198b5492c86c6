//! Starts and ends alarms for the entries that release 0.2.0 has written. These rules are frozen, because a stored entry
//! always applies as it did.

use wire::v2::room::Role;

use super::limits::RateLimit;
use super::row::{AlarmMessage, is_live_bot, open_alarm, update};
use crate::alarm::{Alarm, AlarmEnd, AlarmSettings};
use crate::records::Table;
use crate::room::Room;
use crate::rule::Context;
use crate::state::{Lookup, State};

/// For a bot, the time at which its last alarm in each room has ended, in milliseconds since 1970.
const LAST_END: Table = Table::new("alarm_ended");

/// Milliseconds after the end of a bot's alarm in which its messages raise no other.
const BOT_COOLDOWN_MS: u64 = 10 * 60 * 1000;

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

/// Ends the open alarm of a room in the name of `at.user`. Does nothing for an entry of a later release.
pub(crate) fn end<S: State>(state: &mut S, at: Context, room: u64, is_answer: bool) -> Result<(), S::Error> {
    let Some(alarm) = open_alarm(state, room)?.filter(|_| !at.has_0_3_rules()) else { return Ok(()) };
    start_cooldown(state, at, room, &alarm)?;
    let end = AlarmEnd { time_ms: at.time_ms, by: at.user, is_answer };
    update(state, room, |alarms| alarms.latest = Some(Alarm { end: Some(end), ..alarm }))
}

/// Like [`end`], if the alarm's message is among those that were deleted or have expired.
pub(crate) fn end_if_removed<S: State>(
    state: &mut S,
    at: Context,
    conversation: u64,
    removed: std::ops::RangeInclusive<u64>,
) -> Result<(), S::Error> {
    if open_alarm(state, conversation)?.is_some_and(|alarm| removed.contains(&alarm.number)) {
        end(state, at, conversation, false)?;
    }
    Ok(())
}

/// Decides whether a message of the bot `at.user` raises an alarm, and if so charges the rate limit.
pub(super) fn admit_message<S: State>(state: &mut S, at: Context, id: u64, room: &Room) -> Result<bool, S::Error> {
    let last_end_ms = LAST_END.get(state, at.user, id)?;
    let is_cooling_down = last_end_ms != 0 && at.time_ms.abs_diff(last_end_ms) < BOT_COOLDOWN_MS;
    if is_cooling_down || real_alarm_ringing(room, at).is_some() {
        return Ok(false);
    }
    match state.webhook_creator(at.user)? {
        Some(creator) => RateLimit::Webhooks { room: id }.take(state, at, creator),
        None => Ok(true),
    }
}

/// Whether a real alarm is ringing that `at.user` may not replace.
pub(crate) fn must_not_replace<S: State>(state: &S, at: Context, room: &Room, role: Role) -> Result<bool, S::Error> {
    let Some(ringing) = real_alarm_ringing(room, at) else { return Ok(false) };
    Ok(!is_in_charge(&ringing, at.user, role) || is_live_bot(state, at.user)?)
}

pub(crate) fn is_in_charge(alarm: &Alarm, user: u64, role: Role) -> bool {
    role >= Role::Moderator || user == alarm.sender
}

fn real_alarm_ringing(room: &Room, at: Context) -> Option<Alarm> {
    room.alarms.open().filter(|alarm| !alarm.is_drill && alarm.wire().is_recent(at.time_ms))
}

/// Starts the cooldown of the bot that has raised an alarm which ends now.
fn start_cooldown<S: State>(state: &mut S, at: Context, room: u64, alarm: &Alarm) -> Result<(), S::Error> {
    if !alarm.is_drill && is_live_bot(state, alarm.sender)? {
        LAST_END.put(state, alarm.sender, room, at.time_ms)?;
    }
    Ok(())
}
