//! The state of the alarms part, and when an alarm rings.

use std::collections::BTreeMap;

use wire::v2::Request;
use wire::v2::alarm::without_prefix;
use wire::v2::notify::NotifyLevel;

use crate::app::base::{AlarmNotification, CONFIRM_DELAY_MS, Cmd, NewAlarm, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::describe::{alarms, messages, notifications};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::format::Formatted;
use crate::limits::ALARM_WARNING_MS;
use crate::model::alarm::{Alarm, AlarmAnswer, AlarmMode};
use crate::model::{Delta, Message, Model, Text, WriteState};

/// Milliseconds between two notifications of an alarm that is ringing.
pub const NOTIFICATION_REPEAT_MS: u64 = 10_000;

/// Milliseconds between two refreshes of the banners, which show their age.
const REFRESH_MS: u64 = 15_000;

/// Longest text of a banner, in bytes. A bot's alarm may be as long as any message, and the room has all of it.
const TEXT_BYTES_MAX: usize = 600;

/// Most lines of a banner's text, so that a few bytes cannot fill the screen.
const TEXT_LINES_MAX: usize = 4;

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
    /// For each room id, the latest alarm that this window has seen open. It stays after its end, until it is dismissed.
    pub(super) seen: BTreeMap<u64, Seen>,
    /// The user's alarms and calls for help that were refused or given up, by room id.
    pub(super) failures: BTreeMap<u64, Failed>,
    raises: Requests<Attempt>,
    /// Requests for the message of an alarm, each with the id of its room.
    text_requests: Requests<u64>,
}

#[derive(Debug)]
pub(super) struct Seen {
    pub(super) number: u64,
    /// When its banner appeared, in Unix milliseconds.
    shown_ms: u64,
    /// Its text. A busy room drops the message from memory, so it is kept here. `None` until it has arrived.
    pub(super) text: Option<Text>,
    has_asked_for_text: bool,
    /// When its notification was last shown, in Unix milliseconds; `None` while it has none.
    notified_ms: Option<u64>,
    /// Since when the user's answer has been waiting in the outbox, in Unix milliseconds.
    pub(super) answer_pending_ms: Option<u64>,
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
    fn new(number: u64, now_ms: u64) -> Self {
        Self {
            number,
            shown_ms: now_ms,
            text: None,
            has_asked_for_text: false,
            notified_ms: None,
            answer_pending_ms: None,
        }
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
                if cx.model.alarm(room).is_none_or(|alarm| !alarm.is_open()) {
                    self.seen.remove(&room);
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

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply) {
        if let Some((attempt, Err(failure))) = self.raises.claim(reply) {
            self.failures.insert(attempt.room, Failed { attempt, reason: strings::failure(&failure) });
        }
        if let Some((room, Ok(Answer::Messages { messages, .. }))) = self.text_requests.claim(reply)
            && let Some(seen) = self.seen.get_mut(&room)
            && let Some(message) = messages.iter().find(|message| message.number == seen.number)
        {
            seen.text = Some(text_of(message));
        }
    }

    /// Asks again for the texts that could not be fetched without a connection.
    pub(in crate::app) fn handle_connected(&mut self) {
        for seen in self.seen.values_mut() {
            seen.has_asked_for_text = false;
        }
    }

    /// Follows the alarms in the model, and shows and withdraws their notifications. It runs at the end of every input.
    pub(in crate::app) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        self.forget_outdated(cx.model, out);
        for (room, alarm) in cx.model.open_alarms() {
            let seen = self.seen.entry(room).or_insert_with(|| Seen::new(alarm.number, cx.now_ms));
            if let Some(message) = messages::find(cx.model, room, alarm.number) {
                seen.text = Some(text_of(message));
            } else if seen.text.is_none() && !seen.has_asked_for_text {
                seen.has_asked_for_text = true;
                self.text_requests.add(Command::message(room, alarm.number), room, out);
            }
            let is_pending = cx.model.own_answer(room, alarm.number).is_some_and(|own| !own.is_stored);
            seen.answer_pending_ms = is_pending.then(|| seen.answer_pending_ms.unwrap_or(cx.now_ms));
        }
        for (&room, seen) in &mut self.seen {
            seen.update_notification(room, cx, out);
        }
    }

    /// Drops the alarms that were replaced, that the user can no longer see or has ended, and failures that turn out to be
    /// none.
    fn forget_outdated(&mut self, model: &Model, out: &mut Output) {
        let is_outdated = |&room: &u64, seen: &mut Seen| {
            model.alarm(room).is_none_or(|alarm| alarm.number != seen.number || alarm.by == model.me())
        };
        for (room, seen) in self.seen.extract_if(.., is_outdated) {
            if seen.notified_ms.is_some() {
                out.push(Cmd::WithdrawAlarm(room));
            }
        }
        self.failures.retain(|_, failed| !failed.attempt.is_superseded(model));
    }

    /// When a banner changes or a notification is due, in Unix milliseconds.
    pub(in crate::app) fn poll_timeout(&self, cx: Context<'_>) -> Option<u64> {
        let mut deadlines = Vec::from_iter(cx.model.unsent_alarms().map(|unsent| unsent.created_ms + ALARM_WARNING_MS));
        for seen in self.seen.values() {
            deadlines.extend([seen.shown_ms + CONFIRM_DELAY_MS, cx.now_ms + REFRESH_MS]);
            deadlines.extend(seen.notified_ms.map(|time_ms| time_ms + NOTIFICATION_REPEAT_MS));
            deadlines.extend(seen.answer_pending_ms.map(|time_ms| time_ms + ALARM_WARNING_MS));
        }
        deadlines.into_iter().filter(|&time_ms| time_ms > cx.now_ms).min()
    }

    /// Whether an alarm is ringing that may make a sound.
    pub(in crate::app) fn is_sounding(&self, model: &Model) -> bool {
        let ringing = self.seen.iter().filter(|(_, seen)| seen.notified_ms.is_some());
        ringing.filter_map(|(&room, _)| model.alarm(room)).any(|alarm| !model.is_silenced(&alarm))
    }

    /// Withdraws all notifications, because the login has ended.
    pub(in crate::app) fn close(self, out: &mut Output) {
        for (room, seen) in self.seen {
            if seen.notified_ms.is_some() {
                out.push(Cmd::WithdrawAlarm(room));
            }
        }
    }
}

impl Seen {
    fn update_notification(&mut self, room: u64, cx: Context<'_>, out: &mut Output) {
        let Some(alarm) = cx.model.alarm(room).filter(|alarm| rings_for_user(room, alarm, cx)) else {
            if self.notified_ms.take().is_some() {
                out.push(Cmd::WithdrawAlarm(room));
            }
            return;
        };
        if self.notified_ms.is_some_and(|time_ms| cx.now_ms.abs_diff(time_ms) < NOTIFICATION_REPEAT_MS) {
            return;
        }
        let body = match &self.text {
            Some(text) if !cx.device.notifications.hides_text => {
                let text = strings::one_line(without_prefix(text, alarm.drill));
                messages::preview(cx.model, room, alarm.sender, text)
            }
            Some(_) | None => strings::OPEN_TO_ANSWER.to_string(),
        };
        out.push(Cmd::NotifyAlarm(AlarmNotification {
            room,
            number: alarm.number,
            title: alarms::heading(&cx.model.title(room), alarm.drill, alarm.silent),
            body: body.into(),
            has_sound: !cx.model.is_silenced(&alarm),
            is_repeat: self.notified_ms.replace(cx.now_ms).is_some(),
        }));
    }
}

/// Whether an alarm notifies the user now. Quiet hours, do not disturb and blocks play no part in that.
fn rings_for_user(room: u64, alarm: &Alarm, cx: Context<'_>) -> bool {
    let model = cx.model;
    // What a device has stored from before it went offline may have ended long ago.
    model.synced
        && alarm.is_ringing(model.cluster_time_ms(cx.now_ms))
        && alarm.sender != model.me()
        && model.own_answer(room, alarm.number).is_none()
        && !is_off_duty(room, alarm, cx)
}

/// Whether the user has muted a room whose alarm needs only one answer.
pub(super) fn is_off_duty(room: u64, alarm: &Alarm, cx: Context<'_>) -> bool {
    alarm.mode == AlarmMode::FirstAnswer.number()
        && notifications::level(cx.model, room, cx.now_ms) == NotifyLevel::Nothing
}

/// The beginning of a message, without markup.
fn text_of(message: &Message) -> Text {
    let beginning = &message.text[..message.text.floor_char_boundary(TEXT_BYTES_MAX)];
    let plain = Formatted::parse(beginning).to_plain_text();
    let mut lines = plain.lines().filter(|line| !line.trim().is_empty());
    let shown = Vec::from_iter(lines.by_ref().take(TEXT_LINES_MAX)).join("\n");
    let is_cut = lines.next().is_some() || beginning.len() < message.text.len();
    (shown + if is_cut { "…" } else { "" }).into()
}
