//! The state of the alarms part: which alarms have a banner, and which writes have failed.

use std::collections::BTreeMap;

use wire::v2::Request;

use super::alerts::Alerts;
use super::help::Help;
use super::ringing::Ringing;
use crate::app::base::{CONFIRM_DELAY_MS, NewAlarm, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::strings;
use crate::command::Command;
use crate::limits::ALARM_WARNING_MS;
use crate::model::alarm::{Alarm, AlarmAnswer, AlarmMode};
use crate::model::{Delta, Model, WriteState};

/// Milliseconds between two refreshes of the banners, which show their age.
const REFRESH_MS: u64 = 15_000;

/// Milliseconds after the end of an alarm in which a window that starts still shows it. Somebody who hides may have closed
/// the app.
const END_SHOWN_MS: u64 = 60 * 60 * 1000;

/// A press in a banner. It names its alarm, so it cannot hit one that has replaced it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Input {
    /// The user answers an alarm.
    Answer {
        /// Id of the room.
        room: u64,
        /// Number of the alarm.
        number: u64,
        /// The answer.
        answer: AlarmAnswer,
    },
    /// The user closes the banner that says that the alarm in the room with this id has ended.
    DismissEnd(u64),
    /// The user closes the banner that says that their alarm or call for help in the room with this id was not sent.
    DismissFailure(u64),
}

#[derive(Debug, Default)]
pub(in crate::app) struct Alarms {
    /// For each room id, the latest alarm while it has a banner. That stays after its end, until it is dismissed.
    pub(super) seen: BTreeMap<u64, Seen>,
    /// The keys of `seen`, in the order of their banners.
    pub(super) order: Vec<u64>,
    /// The user's alarms and calls for help that were refused or given up, by room id.
    pub(super) failures: BTreeMap<u64, Failed>,
    /// For each room id, the number of the alarm whose end was dismissed here. The model learns that a moment later, and
    /// never if storage fails.
    dismissed: BTreeMap<u64, u64>,
    raises: Requests<Attempt>,
}

#[derive(Debug, Default)]
pub(super) struct Seen {
    number: u64,
    /// When its banner appeared or last moved, in Unix milliseconds.
    shown_ms: u64,
    /// Whether the user has answered it, which puts its banner below those of other alarms.
    is_answered: bool,
    /// Since when the user's answer has been waiting in the outbox, in Unix milliseconds.
    pub(super) answer_pending_ms: Option<u64>,
    pub(super) alerts: Alerts,
    /// `None` unless the user is in charge of a roll call.
    pub(super) help: Option<Help>,
    ringing: Ringing,
}

/// A write of the user whose failure gets a banner.
#[derive(Debug, Clone, Copy)]
pub(super) struct Attempt {
    pub(super) room: u64,
    pub(super) kind: AttemptKind,
    /// Number of the room's latest alarm at the time.
    previous: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AttemptKind {
    Alarm,
    Drill,
    CallForHelp,
}

impl AttemptKind {
    pub(super) fn of_alarm(is_drill: bool) -> Self {
        if is_drill { Self::Drill } else { Self::Alarm }
    }
}

impl Attempt {
    fn new(room: u64, kind: AttemptKind, model: &Model) -> Self {
        Self { room, kind, previous: model.alarm(room).map(|alarm| alarm.number) }
    }

    /// Whether the room has since got an alarm of the user. It may be the one that was given up, and was stored after all.
    fn is_superseded(self, model: &Model) -> bool {
        let own = model.alarm(self.room).filter(|alarm| alarm.sender == model.me());
        own.is_some_and(|alarm| self.previous.is_none_or(|previous| alarm.number > previous))
    }

    fn of(request: &Request<'_>, model: &Model) -> Option<Self> {
        match request {
            Request::Alarm(alarm) => Some(Self::new(alarm.conversation, AttemptKind::of_alarm(alarm.drill), model)),
            Request::Answer(answer) if answer.user == 0 && answer.answer == AlarmAnswer::NeedsHelp.number() => {
                Some(Self::new(answer.conversation, AttemptKind::CallForHelp, model))
            }
            _ => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct Failed {
    pub(super) attempt: Attempt,
    pub(super) reason: String,
}

impl Seen {
    /// Follows the room's latest alarm.
    fn poll(&mut self, room: u64, alarm: &Alarm, is_roll_call_in_view: bool, cx: Context<'_>, out: &mut Output) {
        if std::mem::replace(&mut self.number, alarm.number) != alarm.number {
            self.shown_ms = cx.now_ms;
        }
        let own = cx.model.own_answer(room, alarm.number);
        self.is_answered = own.is_some();
        let is_pending = own.is_some_and(|own| !own.is_stored);
        self.answer_pending_ms = is_pending.then(|| self.answer_pending_ms.unwrap_or(cx.now_ms));
        self.alerts.poll(room, alarm, cx.model, out);

        if alarm.mode == AlarmMode::RollCall.number() && cx.model.may_manage_alarm(room) {
            self.help.get_or_insert_default().poll(room, alarm, is_roll_call_in_view, cx, out);
        } else {
            self.help = None;
        }
        self.ringing.poll((room, alarm), &self.alerts, self.help.as_mut(), cx, out);
    }

    /// Whether the banner has been shown for long enough. A tap that was aimed at whatever it has pushed aside must not
    /// answer it.
    pub(super) fn takes_answers(&self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.shown_ms) >= CONFIRM_DELAY_MS
    }
}

impl Alarms {
    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        match input {
            Input::Answer { room, number, answer } => {
                let is_shown =
                    self.seen.get(&room).is_some_and(|seen| seen.number == number && seen.takes_answers(cx.now_ms));
                let is_repeat = cx.model.own_answer(room, number).is_some_and(|own| own.answer == answer);
                if is_shown && !is_repeat {
                    self.failures.remove(&room);
                    out.send(Command::answer_alarm(room, number, answer));
                }
            }
            Input::DismissEnd(room) => {
                if let Some(Alarm { number, .. }) = cx.model.alarm(room).filter(|alarm| !alarm.is_open()) {
                    self.dismissed.insert(room, number);
                    out.send_quietly(Command::DismissAlarmEnd { room, number });
                }
            }
            Input::DismissFailure(room) => _ = self.failures.remove(&room),
        }
    }

    pub(in crate::app) fn raise(
        &mut self,
        NewAlarm { room, text, is_drill }: NewAlarm,
        model: &Model,
        out: &mut Output,
    ) {
        self.failures.remove(&room);
        let attempt = Attempt::new(room, AttemptKind::of_alarm(is_drill), model);
        self.raises.add(Command::raise_alarm(room, &text, is_drill), attempt, out);
        // The client may be waiting out a long backoff.
        if !model.link.has_majority() {
            out.send_quietly(Command::ConnectNow);
        }
    }

    /// Records the alarms and calls for help that `deltas` refuse. One from before a restart, or from another tab, gets no reply
    /// here.
    ///
    /// Call this before the model applies the deltas, because the outbox then drops them.
    pub(in crate::app) fn note_refusals(&mut self, deltas: &[Delta], model: &Model) {
        for delta in deltas {
            if let Delta::WriteState { key, state: WriteState::Refused(refusal), .. } = delta
                && let Some(outgoing) = model.outbox.get(key).filter(|outgoing| outgoing.is_unanswered())
                && let Some(attempt) = outgoing.write.request(0).and_then(|request| Attempt::of(&request, model))
            {
                self.failures.insert(attempt.room, Failed { attempt, reason: strings::error(&refusal.text) });
            }
        }
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, me: u64) {
        if let Some((attempt, Err(failure))) = self.raises.claim(reply) {
            self.failures.insert(attempt.room, Failed { attempt, reason: strings::failure(&failure) });
        }
        for seen in self.seen.values_mut() {
            seen.alerts.handle_reply(reply);
            if let Some(help) = &mut seen.help {
                help.handle_reply(reply, me);
            }
        }
    }

    /// Asks again for what could not be fetched without a connection.
    pub(in crate::app) fn handle_connected(&mut self) {
        for seen in self.seen.values_mut() {
            seen.alerts.handle_connected();
            if let Some(help) = &mut seen.help {
                help.handle_connected();
            }
        }
    }

    /// Follows the alarms in the model, and shows and withdraws their notifications. It runs at the end of every input.
    ///
    /// `roll_call_in_view` is the room whose roll call the user is looking at.
    pub(in crate::app) fn poll(&mut self, roll_call_in_view: Option<u64>, cx: Context<'_>, out: &mut Output) {
        let shown = BTreeMap::from_iter(cx.model.alarms().filter(|(room, alarm)| self.has_banner(*room, alarm, cx)));
        for (room, mut seen) in self.seen.extract_if(.., |room, _| !shown.contains_key(room)) {
            seen.ringing.withdraw(room, out);
        }
        for (&room, alarm) in &shown {
            let seen = self.seen.entry(room).or_default();
            // An alarm that does not continue the previous one must not show its calls for help.
            if seen.number < alarm.oldest_alert() {
                seen.help = None;
            }
            seen.poll(room, alarm, roll_call_in_view == Some(room), cx, out);
        }
        self.failures.retain(|_, failed| !failed.attempt.is_superseded(cx.model));

        // A banner that has moved up is now under the finger that has answered another.
        let order = self.sorted_rooms(cx.model);
        for (place, &room) in order.iter().enumerate() {
            if self.order.iter().skip(place + 1).any(|&was_lower| was_lower == room) {
                self.seen.entry(room).or_default().shown_ms = cx.now_ms;
            }
        }
        self.order = order;
    }

    fn has_banner(&self, room: u64, alarm: &Alarm, cx: Context<'_>) -> bool {
        let is_dismissed = self.dismissed.get(&room) == Some(&alarm.number) || cx.model.has_dismissed_end(room, alarm);
        let has_just_ended = cx.model.cluster_time_ms(cx.now_ms).abs_diff(alarm.ended_ms) < END_SHOWN_MS;
        // Whoever has ended an alarm usually has nothing to dismiss.
        let awaits_dismissal = self.seen.contains_key(&room) && (alarm.answered || alarm.by != cx.model.me());
        alarm.is_open() || (!is_dismissed && (has_just_ended || awaits_dismissal))
    }

    /// The new value of `order`. The buttons that the user still has to press come first, because a small screen shows only
    /// one banner whole.
    fn sorted_rooms(&self, model: &Model) -> Vec<u64> {
        let mut rooms = Vec::from_iter(self.seen.keys().copied());
        rooms.sort_by_key(|room| {
            let seen = &self.seen[room];
            let alarm = model.alarm(*room).unwrap_or_default();
            let has_callers = seen.help.as_ref().is_some_and(Help::has_unseen_call);
            (!alarm.is_open(), seen.is_answered && !has_callers, alarm.drill, std::cmp::Reverse(alarm.time_ms))
        });
        rooms
    }

    /// When a banner changes or a notification is due, in Unix milliseconds.
    pub(in crate::app) fn poll_timeout(&self, cx: Context<'_>) -> Option<u64> {
        let mut deadlines = Vec::from_iter(cx.model.unsent_alarms().map(|unsent| unsent.created_ms + ALARM_WARNING_MS));
        for seen in self.seen.values() {
            deadlines.extend([seen.shown_ms + CONFIRM_DELAY_MS, cx.now_ms + REFRESH_MS]);
            deadlines.extend(seen.ringing.deadlines());
            deadlines.extend(seen.help.as_ref().and_then(Help::poll_timeout));
            deadlines.extend(seen.answer_pending_ms.map(|time_ms| time_ms + ALARM_WARNING_MS));
        }
        deadlines.into_iter().filter(|&time_ms| time_ms > cx.now_ms).min()
    }

    /// Whether an alarm is ringing that may make a sound.
    pub(in crate::app) fn is_sounding(&self, cx: Context<'_>) -> bool {
        self.seen
            .iter()
            .any(|(&room, seen)| cx.model.alarm(room).is_some_and(|alarm| seen.ringing.is_sounding(&alarm, cx)))
    }

    /// Withdraws all notifications, because the login has ended.
    pub(in crate::app) fn close(self, out: &mut Output) {
        for (room, mut seen) in self.seen {
            seen.ringing.withdraw(room, out);
        }
    }
}
