//! The state of the calls part.

use wire::limits::SIGNAL_TTL_MS;
use wire::time::Millis;
use wire::v2::Request;
use wire::v2::call::{CALL_TEXT, CallOutcome, DECLINED_CALL_TEXT, EndCause, OwnedRelay, OwnedSignal, SignalKind};
use wire::v2::code::Remedy;

use super::handoff::{Goal, Handoff};
use super::rules;
use crate::app::base::{CONFIRM_DELAY_MS, CallNotification, Cmd, Outcome, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::describe::rooms;
use crate::app::strings;
use crate::call::{self, Calls, EndReason, Incoming, MediaEvent, SignalRefusal, Source};
use crate::command::{Answer, Command, Failure};
use crate::model::{Conversation, Delta, LinkState, Model, Renumbered, is_provisional};

/// Milliseconds between two runs of the timers while a call rings or lasts.
const TICK_MS: u64 = 500;

/// Milliseconds for which the card of a call that has ended normally is shown. The card of a failure stays.
const ENDED_SHOWN_MS: u64 = 3_000;

/// Milliseconds after answering or declining in which the message of that call is marked as read. On a slow link it arrives
/// well after the ring.
const MESSAGE_EXPECTED_MS: u64 = 10_000;

/// Milliseconds between two inputs from which the device counts as having slept. A browser runs the timers of a hidden tab
/// at least once a minute.
const SLEEP_MS_MIN: u64 = 2 * 60 * 1000;

/// Milliseconds for which an incoming call takes no answer if it has appeared in the place of another. The user may have
/// decided to answer that one, and needs time to see the change.
const REPLACED_DELAY_MS: u64 = 1_000;

/// Most calls whose messages are remembered. Without a majority, calls work while their messages wait in the outbox.
const CALL_MESSAGES_MAX: usize = 32;

/// Random bits of an endpoint. It has one more, and JSON parsers that read numbers as doubles keep 53.
const ENDPOINT_RANDOM_BITS: u32 = 52;

/// An action of the user, or an event of the browser.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// The user calls the other person in a direct conversation, or joins the call of a room.
    Start {
        /// Id of the conversation.
        conversation: u64,
        /// Whether to turn the camera on.
        video: bool,
    },
    /// The user presses the button in the bar of the room with this id, which joins without the camera.
    Join(u64),
    /// The user presses the button on the card of a call that has failed.
    Retry,
    /// The user answers. The input names its call, so it cannot hit one that has replaced it.
    Answer {
        /// Id of the conversation.
        conversation: u64,
        /// Id of the call.
        call: u64,
        /// Whether to turn the camera on.
        video: bool,
    },
    /// The user declines.
    Decline {
        /// Id of the conversation.
        conversation: u64,
        /// Id of the call.
        call: u64,
    },
    /// The user hangs up, or leaves the page.
    HangUp,
    /// The user presses the button of the microphone, the camera or the screen.
    Toggle(Source),
    /// The user closes the card of a call that has ended, or the instructions for the browser.
    Dismiss,
    /// The program could not carry out the [`Cmd::OpenUrl`] with this URL.
    NotOpened(String),
    /// An event of the browser's WebRTC.
    Media(MediaEvent),
}

#[derive(Debug, Default)]
pub(in crate::app) struct CallsPart {
    pub(super) machine: Calls,
    pub(super) clock: SteadyClock,
    pub(super) ended: Option<Ended>,
    /// Whether the user began or answered the latest call with the camera.
    began_with_video: bool,
    pub(super) handoff: Option<Handoff>,
    requests: Requests<Purpose>,
    /// The messages of the user's latest calls, the oldest first.
    messages: Vec<CallMessage>,
    /// The incoming call that has a notification.
    notified: Option<Incoming>,
    card: Option<Card>,
    /// When the previous card disappeared.
    card_removed_at: Option<Millis>,
    /// The latest call that the user has answered or declined, on any device.
    handled: Option<Handled>,
}

/// A monotonic clock that is derived from the wall clock of the inputs. It ignores a step back, and a long step forward
/// counts as a short one. So setting the time of day neither ends a call nor keeps one ringing.
#[derive(Debug, Default)]
pub(super) struct SteadyClock {
    pub(super) now: Millis,
    wall_ms: u64,
}

impl SteadyClock {
    fn advance(&mut self, wall_ms: u64) -> Millis {
        self.now = self.now.after(wall_ms.saturating_sub(self.wall_ms).min(SIGNAL_TTL_MS));
        self.wall_ms = wall_ms;
        self.now
    }
}

#[derive(Debug)]
pub(super) struct Ended {
    pub(super) conversation: u64,
    pub(super) reason: EndReason,
    at: Millis,
}

impl Ended {
    /// Whether the user has something to read or to do.
    pub(super) fn is_failure(&self) -> bool {
        !matches!(
            self.reason,
            EndReason::Remote(EndCause::HungUp | EndCause::Declined | EndCause::Unanswered)
                | EndReason::OnAnotherDevice
        )
    }
}

/// An incoming call on the screen.
#[derive(Debug, Clone, Copy)]
struct Card {
    conversation: u64,
    call: u64,
    takes_answers_from: Millis,
}

/// A call that the user has reacted to. Its message is no news to them.
#[derive(Debug)]
struct Handled {
    conversation: u64,
    at: Millis,
}

#[derive(Debug)]
enum Purpose {
    Signal(Box<OwnedSignal>),
    Relay,
    /// Creates the direct conversation for a call in the provisional conversation with this id.
    Open(u64),
    /// Posts the message of the call from this endpoint.
    Announce(u64),
    MarkRead,
}

/// The message of a call. It is edited once it is stored and the call has ended, which may happen in either order.
#[derive(Debug, Default)]
struct CallMessage {
    endpoint: u64,
    /// Id of the conversation, and number of the message.
    stored: Option<(u64, u64)>,
    outcome: Option<CallOutcome>,
}

impl CallsPart {
    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        let now = self.advance_clock(cx.now_ms);
        if !self.is_deliberate(&input, cx) {
            return;
        }
        if let Input::Answer { conversation, .. } | Input::Decline { conversation, .. } = input {
            self.handled = Some(Handled { conversation, at: now });
        }
        match input {
            Input::Start { conversation, video } => self.start(conversation, video, cx, out),
            Input::Join(room) => self.start(room, false, cx, out),
            Input::Retry => {
                if let Some(Ended { conversation, .. }) = self.ended {
                    self.start(conversation, self.began_with_video, cx, out);
                }
            }
            Input::Answer { conversation, call, .. } if !cx.device.has_webrtc => {
                self.machine.silence(conversation, call);
                self.handoff = Some(Handoff::open(conversation, Goal::Answer, cx, out));
            }
            Input::Answer { conversation, call, video } => {
                self.machine.answer(conversation, call, new_endpoint(out), video, now);
                self.ended = None;
                self.began_with_video = video;
            }
            Input::Decline { conversation, call } => self.machine.decline(conversation, call, now),
            Input::HangUp => self.machine.end(EndReason::HungUp, now),
            Input::Toggle(source) => self.machine.toggle(source),
            Input::Dismiss => {
                self.ended = None;
                self.handoff = None;
            }
            Input::NotOpened(url) => {
                if !self.handoff.as_mut().is_some_and(|handoff| handoff.handle_failure(&url)) {
                    out.notice(strings::LINK_NOT_OPENED.tr());
                }
            }
            Input::Media(event) => self.machine.handle_media(event, now),
        }
    }

    /// Whether the button of an input has been on the screen for long enough that the user can have aimed at it.
    ///
    /// Other people decide when some buttons appear. A tap that was meant for whatever was there before must not turn the
    /// microphone on.
    fn is_deliberate(&self, input: &Input, cx: Context<'_>) -> bool {
        let now = self.clock.now;
        let is_old_enough = |appeared_at| now.since(appeared_at) >= CONFIRM_DELAY_MS;
        match *input {
            Input::Answer { conversation, call, .. } | Input::Decline { conversation, call } => {
                self.card.is_some_and(|card| {
                    card.conversation == conversation && card.call == call && card.takes_answers_from <= now
                })
            }
            // This only opens the browser.
            Input::Join(_) if !cx.device.has_webrtc => true,
            Input::Join(room) => self.machine.room_call_seen_at(room).is_some_and(is_old_enough),
            Input::Retry => self.ended.as_ref().is_some_and(|ended| is_old_enough(ended.at)),
            Input::Start { .. }
            | Input::HangUp
            | Input::Toggle(_)
            | Input::Dismiss
            | Input::NotOpened(_)
            | Input::Media(_) => true,
        }
    }

    fn advance_clock(&mut self, wall_ms: u64) -> Millis {
        let has_slept = wall_ms.saturating_sub(self.clock.wall_ms) >= SLEEP_MS_MIN;
        let now = self.clock.advance(wall_ms);
        if has_slept {
            self.machine.handle_wake_up(now);
        }
        now
    }

    /// The incoming call to show: the oldest, unless a later one may interrupt the user and it may not.
    pub(super) fn shown_incoming(&self, cx: Context<'_>) -> Option<&Incoming> {
        let incoming = self.machine.incoming();
        incoming.iter().find(|call| rules::may_interrupt(call.conversation, cx)).or(incoming.first())
    }

    /// Records which incoming call is shown after this input.
    fn update_card(&mut self, cx: Context<'_>) {
        let now = self.clock.now;
        let shown = self.shown_incoming(cx).map(|incoming| (incoming.conversation, incoming.call));
        if shown == self.card.map(|card| (card.conversation, card.call)) {
            return;
        }
        if self.card.take().is_some() {
            self.card_removed_at = Some(now);
        }
        if let Some((conversation, call)) = shown {
            let is_replacement =
                self.card_removed_at.is_some_and(|removed_at| now.since(removed_at) < REPLACED_DELAY_MS);
            let delay_ms = if is_replacement { REPLACED_DELAY_MS } else { CONFIRM_DELAY_MS };
            self.card = Some(Card { conversation, call, takes_answers_from: now.after(delay_ms) });
        }
    }

    fn start(&mut self, conversation: u64, video: bool, cx: Context<'_>, out: &mut Output) {
        let model = cx.model;
        if !rules::may_call(conversation, cx) {
            return;
        }
        if !cx.device.has_webrtc {
            let goal = if self.has_room_call(conversation, model) { Goal::Join } else { Goal::Start };
            self.handoff = Some(Handoff::open(conversation, goal, cx, out));
            return;
        }
        match self.machine.current() {
            Some(call) if call.conversation() == conversation => return,
            Some(_) => return out.notice(strings::ALREADY_IN_CALL.tr()),
            None if model.link.why().is_some() => return out.notice(strings::CALL_NEEDS_CONNECTION.tr()),
            None => {}
        }

        self.ended = None;
        self.began_with_video = video;
        let endpoint = new_endpoint(out);
        if model.room(conversation).is_some() {
            let cluster_ms = cx.now_ms.saturating_add_signed(model.link.clock_offset_ms);
            return self.machine.join(conversation, model.me(), endpoint, video, cluster_ms, self.clock.now);
        }
        self.machine.start(conversation, endpoint, video, self.clock.now);
        if let Some(person) = model.peer(conversation).filter(|_| is_provisional(conversation)) {
            let open = Command::OpenConversation { username: person.username.clone() };
            self.requests.add(open, Purpose::Open(conversation), out);
        }
    }

    /// Handles the signals among `deltas`, after the model has applied them.
    pub(in crate::app) fn handle_changes(&mut self, deltas: &[Delta], cx: Context<'_>) {
        for delta in deltas {
            // A signal in a conversation that has not arrived yet is repeated.
            if let Delta::Signal(signal) = delta
                && let Some(conversation) = cx.model.conversations.get(&signal.conversation)
            {
                let now = self.advance_clock(cx.now_ms);
                let is_own = signal.sender == cx.model.me();
                let is_reaction =
                    signal.kind == SignalKind::Accept.number() || signal.cause == EndCause::Declined.number();
                if is_own && is_reaction {
                    self.handled = Some(Handled { conversation: signal.conversation, at: now });
                }
                self.machine.handle_signal(signal, cx.model.me(), conversation.room.is_some(), now);
            }
        }
    }

    pub(in crate::app) fn renumber(&mut self, renumbered: Renumbered) {
        self.machine.renumber(renumbered.from, renumbered.to, self.clock.now);
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>) {
        let Some((purpose, outcome)) = self.requests.claim(reply) else { return };
        let now = self.advance_clock(cx.now_ms);
        let refusal = final_refusal(&outcome);
        match (purpose, outcome, refusal) {
            (Purpose::Signal(sent), Ok(Answer::Excluded(users)), _) => self.machine.handle_reply(&sent, Ok(users), now),
            (Purpose::Signal(sent), _, Some(refusal)) => self.machine.handle_reply(&sent, Err(refusal), now),
            (Purpose::Relay, Ok(Answer::Relay(relay)), _) => self.machine.handle_relay(Some(*relay), now),
            // Most calls need no relay, so one that the node cannot provide must not prevent them.
            (Purpose::Relay, _, Some(_)) => self.machine.handle_relay(Some(OwnedRelay::default()), now),
            (Purpose::Relay, _, None) => self.machine.handle_relay(None, now),
            (Purpose::Open(conversation), Err(failure), _) if self.conversation() == Some(conversation) => {
                self.machine.end(EndReason::Refused(strings::notice(&failure)), now);
            }
            (Purpose::Announce(endpoint), Ok(Answer::Stored { conversation, number }), _) if number != 0 => {
                self.message_of(endpoint).stored = Some((conversation, number));
            }
            (Purpose::Signal(_) | Purpose::Open(_) | Purpose::Announce(_) | Purpose::MarkRead, _, _) => {}
        }
    }

    fn message_of(&mut self, endpoint: u64) -> &mut CallMessage {
        if let Some(index) = self.messages.iter().position(|message| message.endpoint == endpoint) {
            return &mut self.messages[index];
        }
        if self.messages.len() == CALL_MESSAGES_MAX {
            self.messages.remove(0);
        }
        self.messages.push_mut(CallMessage { endpoint, ..CallMessage::default() })
    }

    /// Edits the messages of calls that have ended as soon as they are stored.
    fn record_outcomes(&mut self, out: &mut Output) {
        self.messages.retain(|message| {
            let Some(((conversation, number), outcome)) = message.stored.zip(message.outcome) else { return true };
            out.send_quietly(Command::edit(conversation, number, &outcome.to_string(), Vec::new()));
            false
        });
    }

    /// Id of the conversation in whose call the user is.
    pub(in crate::app) fn conversation(&self) -> Option<u64> {
        self.machine.current().map(call::Call::conversation)
    }

    /// Ids of the conversations whose messages must not notify yet, because a call is ringing or was just answered.
    pub(in crate::app) fn quiet_conversations(&self) -> Vec<u64> {
        let ringing = self.machine.incoming().iter().map(|incoming| incoming.conversation);
        ringing.chain(self.handled.as_ref().map(|handled| handled.conversation)).collect()
    }

    /// Runs at the end of every input.
    pub(in crate::app) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        let now = self.advance_clock(cx.now_ms);
        let is_logged_out = matches!(cx.model.link.state, LinkState::LogInNeeded { .. });
        if self.conversation().is_some_and(|conversation| is_logged_out || !rooms::may_write(cx.model, conversation)) {
            self.machine.end(EndReason::NotAllowed, now);
        }
        self.machine.handle_timeout(now);
        while let Some(output) = self.machine.poll_output() {
            self.perform(output, cx, out);
        }

        self.record_outcomes(out);
        self.ended.take_if(|ended| !ended.is_failure() && now.since(ended.at) >= ENDED_SHOWN_MS);
        self.mark_handled_call_as_read(cx.model, out);
        self.handoff.take_if(|handoff| handoff.has_expired(cx.now_ms));
        self.update_card(cx);
        self.update_notification(cx, out);
    }

    /// Marks the message of a call as read once the user has answered or declined, unless other messages are unread too.
    fn mark_handled_call_as_read(&mut self, model: &Model, out: &mut Output) {
        let now = self.clock.now;
        self.handled.take_if(|handled| now.since(handled.at) >= MESSAGE_EXPECTED_MS);
        if let Some(Handled { conversation, .. }) = self.handled
            && model.unread(conversation) == 1
            && let Some(newest) = model.conversations.get(&conversation).and_then(Conversation::newest)
            && matches!(&*newest.text, CALL_TEXT | DECLINED_CALL_TEXT)
            && !self.requests.purposes().any(|purpose| matches!(purpose, Purpose::MarkRead))
        {
            self.requests.add(Command::MarkRead { conversation, upto: newest.number }, Purpose::MarkRead, out);
        }
    }

    fn perform(&mut self, output: call::Output, cx: Context<'_>, out: &mut Output) {
        match output {
            call::Output::Signal(signal) => {
                // The reply is matched without the description, which is large.
                let sent = OwnedSignal { data: String::new(), ..signal.clone() };
                self.requests.add(Command::Signal(Box::new(signal)), Purpose::Signal(Box::new(sent)), out);
            }
            call::Output::FetchRelay => {
                self.requests.add(Command::read(Request::Relay(Default::default())), Purpose::Relay, out);
            }
            call::Output::Media(command) => out.push(Cmd::Media(command)),
            call::Output::Announce { conversation, endpoint } => {
                let send = Command::Send { to: cx.model.target(conversation), text: CALL_TEXT.into() };
                self.requests.add(send, Purpose::Announce(endpoint), out);
            }
            call::Output::Outcome { endpoint, outcome } => self.message_of(endpoint).outcome = Some(outcome),
            call::Output::Ended { reason: EndReason::HungUp, .. } => self.ended = None,
            call::Output::Ended { conversation, reason } => {
                self.ended = Some(Ended { conversation, reason, at: self.clock.now });
            }
        }
    }

    /// Keeps a notification for the call that is ringing. A tab that was never clicked may not play the ringtone.
    fn update_notification(&mut self, cx: Context<'_>, out: &mut Output) {
        let wanted =
            self.shown_incoming(cx).copied().filter(|incoming| rules::may_interrupt(incoming.conversation, cx));
        let identity = |incoming: &Incoming| (incoming.conversation, incoming.call);
        if wanted.as_ref().map(identity) == self.notified.as_ref().map(identity) {
            return;
        }
        if let Some(previous) = self.notified.take() {
            out.push(Cmd::WithdrawCall(previous.conversation));
        }
        if let Some(incoming) = wanted {
            self.notified = Some(incoming);
            out.push(Cmd::NotifyCall(CallNotification {
                conversation: incoming.conversation,
                call: incoming.call,
                title: cx.model.title(incoming.conversation),
                body: strings::incoming_call(incoming.video),
                has_sound: rules::may_sound(cx),
            }));
        }
    }

    /// When [`CallsPart::poll`] has to run next, in Unix milliseconds.
    pub(in crate::app) fn poll_timeout(&self, now_ms: u64) -> Option<u64> {
        let has_fading_card = self.ended.as_ref().is_some_and(|ended| !ended.is_failure());
        if has_fading_card || self.handled.is_some() || !self.machine.is_idle() {
            return Some(now_ms + TICK_MS);
        }
        self.handoff.as_ref()?.poll_timeout()
    }

    /// Ends the call and withdraws the notification, because the login has ended.
    pub(in crate::app) fn close(mut self, out: &mut Output) {
        self.machine.end(EndReason::HungUp, self.clock.now);
        while let Some(output) = self.machine.poll_output() {
            if let call::Output::Media(command) = output {
                out.push(Cmd::Media(command));
            }
        }
        if let Some(incoming) = self.notified {
            out.push(Cmd::WithdrawCall(incoming.conversation));
        }
    }
}

fn final_refusal(outcome: &Outcome) -> Option<SignalRefusal> {
    match outcome {
        Err(failure @ Failure::Refused(refusal)) if refusal.code.remedy() == Remedy::GiveUp => {
            Some(SignalRefusal(strings::notice(failure)))
        }
        Ok(_) | Err(_) => None,
    }
}

/// Chooses an endpoint. It has to be unique, but is no secret, so a counter does if there is no randomness.
fn new_endpoint(out: &mut Output) -> u64 {
    let digest = out.new_secret().map(|secret| secret.digest()).unwrap_or_default();
    let random = digest.get(..16).and_then(|hex| u64::from_str_radix(hex, 16).ok()).unwrap_or_default();
    // The top bit keeps the endpoint above the reserved values 0 and 1.
    let top_bit = 1 << ENDPOINT_RANDOM_BITS;
    top_bit | ((random ^ out.new_id()) % top_bit)
}
