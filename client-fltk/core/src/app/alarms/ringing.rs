//! When an alarm notifies, and when it sounds.

use wire::limits::ALARM_REMINDER_MS;
use wire::v2::notify::NotifyLevel;

use super::alerts::Alerts;
use super::help::Help;
use crate::app::base::{AlarmNotification, Cmd, Output};
use crate::app::context::Context;
use crate::app::describe::{alarms, messages, notifications};
use crate::app::strings;
use crate::model::alarm::{Alarm, AlarmMode};

/// Milliseconds between two notifications of an alarm that is ringing.
pub const NOTIFICATION_REPEAT_MS: u64 = 10_000;

/// Milliseconds for which each reminder of an old alarm sounds.
const REMINDER_SOUND_MS: u64 = 30_000;

/// The notification of one room's alarm.
#[derive(Debug, Default)]
pub(super) struct Ringing(Option<Shown>);

#[derive(Debug, Clone, Copy)]
struct Shown {
    number: u64,
    cause: Cause,
    /// When it was last shown, in Unix milliseconds.
    time_ms: u64,
}

/// Why an alarm notifies the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The user has to answer.
    Unanswered,
    /// The same, for an alarm that has rung for half an hour.
    Reminder,
    /// The user is in charge, and has not seen a call for help.
    CallForHelp,
}

impl Shown {
    fn repeat_ms(self) -> u64 {
        if self.cause == Cause::Reminder { ALARM_REMINDER_MS } else { NOTIFICATION_REPEAT_MS }
    }
}

impl Ringing {
    /// Shows, repeats or withdraws the notification.
    pub(super) fn poll(
        &mut self,
        (room, alarm): (u64, &Alarm),
        alerts: &Alerts,
        help: Option<&mut Help>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        let help = help.filter(|help| help.has_unseen_call());
        let Some(cause) = help.is_some().then_some(Cause::CallForHelp).or_else(|| own_cause(room, alarm, cx)) else {
            return self.withdraw(room, out);
        };
        let callers = help.as_ref().and_then(|help| help.callers());
        let has_new_call = help.is_some_and(Help::take_news);
        let previous = self.0.filter(|shown| shown.number == alarm.number && shown.cause == cause && !has_new_call);
        if previous.is_some_and(|shown| cx.now_ms.abs_diff(shown.time_ms) < shown.repeat_ms()) {
            return;
        }

        let room_title = cx.model.title(room);
        let shows_text = !cx.device.notifications.hides_text;
        let (title, body) = match (callers, alerts.newest(alarm).filter(|_| shows_text)) {
            (Some((_, names)), _) => {
                let body = if shows_text { names } else { strings::SOMEBODY_NEEDS_HELP.to_string() };
                (strings::help_needed_in(&room_title), body)
            }
            (None, text) => {
                let preview = text.map(|text| messages::preview(cx.model, room, alarm.sender, strings::one_line(text)));
                let body = preview.unwrap_or_else(|| strings::OPEN_TO_ANSWER.to_string());
                (alarms::heading(&room_title, alarm.drill, alarm.silent), body)
            }
        };
        self.0 = Some(Shown { number: alarm.number, cause, time_ms: cx.now_ms });
        out.push(Cmd::NotifyAlarm(AlarmNotification {
            room,
            number: alarm.number,
            title,
            body: body.into(),
            has_sound: !alarm.silent && !cx.model.is_silenced(alarm),
            is_repeat: previous.is_some(),
        }));
    }

    pub(super) fn withdraw(&mut self, room: u64, out: &mut Output) {
        if self.0.take().is_some() {
            out.push(Cmd::WithdrawAlarm(room));
        }
    }

    /// Whether the siren of `alarm` has to sound now.
    pub(super) fn is_sounding(&self, alarm: &Alarm, cx: Context<'_>) -> bool {
        let is_due =
            |shown: Shown| shown.cause != Cause::Reminder || cx.now_ms.abs_diff(shown.time_ms) < REMINDER_SOUND_MS;
        // People may still be hiding when a call for help crosses the end of a silent alarm.
        self.0.is_some_and(is_due) && !alarm.silent && !cx.model.is_silenced(alarm)
    }

    /// The times at which the notification is repeated, and at which the sound of a reminder stops, in Unix milliseconds.
    pub(super) fn deadlines(&self) -> impl Iterator<Item = u64> {
        self.0.into_iter().flat_map(|shown| [shown.time_ms + shown.repeat_ms(), shown.time_ms + REMINDER_SOUND_MS])
    }
}

/// Why the user has to answer an alarm now, if they have. Quiet hours, do not disturb and blocks play no part in that.
fn own_cause(room: u64, alarm: &Alarm, cx: Context<'_>) -> Option<Cause> {
    let model = cx.model;
    let now_ms = model.cluster_time_ms(cx.now_ms);
    // What a device has stored from before it went offline may have ended long ago.
    let rings = model.synced
        && alarm.is_ringing(now_ms)
        && alarm.sender != model.me()
        && model.own_answer(room, alarm.number).is_none()
        && !model.is_latecomer(room, alarm)
        && !is_off_duty(room, alarm, cx);
    rings.then_some(if alarm.is_recent(now_ms) { Cause::Unanswered } else { Cause::Reminder })
}

/// Whether the user has muted a room whose alarm needs only one answer, and somebody else is on duty.
pub(super) fn is_off_duty(room: u64, alarm: &Alarm, cx: Context<'_>) -> bool {
    alarm.mode == AlarmMode::FirstAnswer.number()
        && !alarm.everybody
        && notifications::level(cx.model, room, cx.now_ms) == NotifyLevel::Nothing
}
