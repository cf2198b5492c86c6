//! Decides which messages ring. Only a repeat of the same fault and a recovery do not.

use wire::limits::OPEN_ALERTS_MAX;
use wire::replication::command::AlarmRefusal;
use wire::v2::room::Role;

use super::incident;
use super::row::{AlarmMessage, is_live_bot};
use super::rules_0_2;
use crate::alarm::{Alarm, AlarmSettings};
use crate::alert::{Alert, AlertKey};
use crate::rule::{Context, Rejection, require};
use crate::state::{Change, Rows, State};

/// Milliseconds after the end of an alarm in which the same fault does not ring again. A sensor that keeps reporting it
/// would otherwise ring as soon as somebody has answered. Tied to the cluster version.
const QUIET_MS: u64 = 10 * 60 * 1000;

/// A message in a room, before it is stored.
#[derive(Clone, Copy)]
pub(crate) struct Post<'a> {
    pub(crate) room: u64,
    pub(crate) text: &'a str,
    pub(crate) is_reply: bool,
    /// What its sender says that it reports. Without that, its text identifies it.
    pub(crate) alert: Option<&'a Alert>,
}

/// What a message means for the alarms of its room.
#[derive(Default)]
pub(crate) struct Verdict {
    /// Settings of the alarm that it raises; `None` if it does not ring.
    raises: Option<AlarmSettings>,
    alert: Option<Alert>,
}

impl Verdict {
    /// Judges a message of `at.user`. Any message of a bot that is a moderator is an alert, so that webhooks and firmware
    /// need to know nothing about alarms.
    ///
    /// # Errors
    /// A refusal if the message should ring and cannot. It is never stored as an ordinary message instead.
    pub(crate) fn of<S: State>(state: &mut S, at: Context, post: Post<'_>) -> Result<Verdict, Rejection<S::Error>> {
        let Some(room) = state.room(post.room)? else { return Ok(Verdict::default()) };
        let Some(settings) = room.alarms.settings else { return Ok(Verdict::default()) };
        let is_moderator = state.membership(post.room, at.user)?.is_some_and(|own| own.role >= Role::Moderator);
        if !is_moderator || !is_live_bot(state, at.user)? {
            return Ok(Verdict::default());
        }
        if !at.has_0_3_rules() {
            let rings = !post.is_reply && rules_0_2::admit_message(state, at, post.room, &room)?;
            return Ok(Verdict { raises: rings.then_some(settings), alert: None });
        }

        let alert = match post.alert {
            Some(alert) => alert.clone(),
            // That includes a reply, with which a stolen key could otherwise announce a false all-clear.
            None if is_from_board(state, at)? => Alert::Press,
            None if post.is_reply => return Ok(Verdict::default()),
            None => Alert::firing(post.text),
        };
        let rings = rings(state, at, post.room, &alert)?;
        if rings {
            incident::require_recipient(state, post.room, at.user)?;
            require(room.alarms.incident.earlier + 1 < OPEN_ALERTS_MAX, AlarmRefusal::TooManyAlerts)?;
        }
        Ok(Verdict { raises: rings.then_some(settings), alert: Some(alert) })
    }

    pub(crate) fn rings(&self) -> bool {
        self.raises.is_some()
    }

    /// Carries the verdict out, once its message is stored.
    pub(crate) fn apply<S: State>(&self, state: &mut S, at: Context, message: AlarmMessage) -> Result<(), S::Error> {
        match self.raises {
            Some(settings) if at.has_0_3_rules() => incident::start(state, at, message, settings, false)?,
            Some(settings) => rules_0_2::start(state, at, message, settings, false)?,
            None => {}
        }
        let room = message.room;
        match &self.alert {
            Some(Alert::Report { firing, recovered }) => {
                set_keys(state, at, room, recovered, None)?;
                if self.rings() {
                    set_keys(state, at, room, firing, Some(message.number))?;
                }
                Ok(())
            }
            // It may be any of the sender's faults, so each rings again at its next report.
            Some(Alert::Recovery) => state.write(&Change::AlertsDropped { room, sender: at.user }),
            Some(Alert::Press) | None => Ok(()),
        }
    }
}

fn rings<S: State>(state: &S, at: Context, room: u64, alert: &Alert) -> Result<bool, S::Error> {
    let Alert::Report { firing, recovered } = alert else { return Ok(*alert == Alert::Press) };
    for &key in firing {
        let is_news = match state.alarm_of_alert(room, at.user, key)? {
            // A monitor that reports the end of one fault lists those that go on. They are not its news.
            Some(alarm) => recovered.is_empty() && !covers_repeat(state, at, room, &alarm)?,
            None => true,
        };
        if is_news {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the fault that has raised `alarm` stays quiet if it is reported again. An alarm that was left open does not keep it
/// quiet once it has stopped ringing, or has nobody left to ring.
pub(crate) fn covers_repeat<S: State>(state: &S, at: Context, room: u64, alarm: &Alarm) -> Result<bool, S::Error> {
    Ok(match alarm.end {
        Some(end) => at.time_ms.abs_diff(end.time_ms) < QUIET_MS,
        None => {
            alarm.is_ringing(at.time_ms) && state.alerted(room, alarm.number)?.iter().any(|&user| user != alarm.sender)
        }
    })
}

/// Records that faults of `at.user` have rung with the alarm `number`, or with `None` that they are over.
pub(crate) fn set_keys<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    keys: &[AlertKey],
    number: Option<u64>,
) -> Result<(), S::Error> {
    keys.iter().try_for_each(|&key| state.write(&Change::AlertSet { room, sender: at.user, key, number }))
}

pub(crate) fn is_from_board<S: State>(state: &S, at: Context) -> Result<bool, S::Error> {
    Ok(state.device(at.writer.device)?.is_some_and(|device| device.board))
}
