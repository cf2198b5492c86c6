//! [`Calls`], through which every input enters.

use wire::limits::CALL_PARTICIPANTS_MAX;
use wire::time::Millis;
use wire::v2::call::{CallOutcome, EndCause, OwnedRelay, OwnedSignal, SignalKind};

use super::connection::{Connection, Participant, Remote};
use super::direct::{self, Direct, DirectStage};
use super::local::Local;
use super::media::{MediaCommand, MediaEvent, Source};
use super::output::{EndReason, Output, Outputs};
use super::presence::{JoinOrder, Presence};
use super::ringing::{Incoming, Ringing};
use super::room::Room;
use super::tracks::{CAMERAS_PARTICIPANTS_MAX, TrackNotice, TrackState, Tracks};

/// Milliseconds by which the cluster's time may differ between two honest devices.
const CLOCK_SKEW_MS_MAX: u64 = 15_000;

/// Milliseconds after which a shared screen no longer yields to that of somebody else.
const SCREEN_CONTESTED_MS: u64 = 5_000;

/// The calls of one browser tab or window: the one that the user is in, those that ring, and those of the rooms in view.
#[derive(Debug, Default)]
pub struct Calls {
    current: Option<Call>,
    ringing: Ringing,
    presence: Presence,
    /// The endpoint of the latest call in a direct conversation that was announced.
    announced_endpoint: Option<u64>,
    out: Outputs,
}

/// The call that the user is in.
#[derive(Debug)]
pub struct Call {
    local: Local,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Direct(Direct),
    Room(Room),
}

/// A node's final refusal of a signal, with its explanation. A failure that may pass is not reported, because the signal is
/// repeated anyway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignalRefusal(pub String);

impl Call {
    /// Id of the conversation.
    pub fn conversation(&self) -> u64 {
        self.local.conversation
    }

    /// The user's microphone, camera and screen.
    pub fn tracks(&self) -> &Tracks {
        &self.local.tracks
    }

    /// Whether the browser is still asking for the microphone, so that nobody else knows of the user yet.
    pub fn is_waiting_for_microphone(&self) -> bool {
        self.local.ready_at.is_none()
    }

    /// How far the call has come; `None` in a room.
    pub fn direct_stage(&self) -> Option<DirectStage> {
        match &self.kind {
            Kind::Direct(direct) => Some(direct.stage()),
            Kind::Room(_) => None,
        }
    }

    /// When the conversation began: at the connection of a direct call, or at joining a room's call.
    pub fn started_at(&self) -> Option<Millis> {
        match &self.kind {
            Kind::Direct(direct) => direct.connection.as_ref()?.connected_at,
            Kind::Room(room) => room.admitted_at(),
        }
    }

    /// The other people in the call, by ascending user id.
    pub fn participants(&self, now: Millis) -> Vec<Participant> {
        match &self.kind {
            Kind::Direct(Direct { remote: None, .. }) => Vec::new(),
            Kind::Direct(Direct { remote: Some(remote), connection: Some(connection), .. }) => {
                vec![connection.participant(remote.user)]
            }
            Kind::Direct(Direct { remote: Some(remote), connection: None, .. }) => {
                vec![Participant::connecting(remote.user)]
            }
            Kind::Room(room) => room.participants(now),
        }
    }

    fn connections(&self) -> Vec<(Remote, &Connection)> {
        match &self.kind {
            Kind::Direct(direct) => direct.remote.zip(direct.connection.as_ref()).into_iter().collect(),
            Kind::Room(room) => room.connections().collect(),
        }
    }

    /// The lowest endpoint among the others who share a screen.
    fn presenter(&self) -> Option<u64> {
        let sharing = self.connections().into_iter().filter(|(_, connection)| connection.peer_sharing.screen);
        sharing.map(|(remote, _)| remote.endpoint).min()
    }

    /// Why the user cannot turn a source on now, if there is a reason.
    pub fn obstacle(&self, source: Source) -> Option<TrackNotice> {
        // Somebody who only claims to be present costs no bandwidth, and must not be able to turn the cameras off.
        let connected = self.connections().iter().filter(|(_, connection)| connection.connected_at.is_some()).count();
        match source {
            Source::Camera if connected >= CAMERAS_PARTICIPANTS_MAX => Some(TrackNotice::TooManyForCameras),
            Source::Screen if self.presenter().is_some() => Some(TrackNotice::ScreenIsTaken),
            Source::Microphone | Source::Camera | Source::Screen => None,
        }
    }

    /// Whether somebody else has begun to share a screen before the user. If both began at once, the lower endpoint wins.
    fn must_yield_screen(&self, now: Millis) -> bool {
        let Some(presenter) = self.presenter() else { return false };
        let is_still_choosing = self.local.tracks.screen == TrackState::Starting;
        let has_just_begun = self.local.screen_at.is_some_and(|screen_at| now.since(screen_at) < SCREEN_CONTESTED_MS);
        is_still_choosing || (has_just_begun && presenter < self.local.endpoint)
    }

    fn handle_timeout(&mut self, presence: &Presence, now: Millis, out: &mut Outputs) -> Result<(), EndReason> {
        self.local.handle_timeout(now, out)?;
        if self.must_yield_screen(now) {
            self.local.tracks.force_off(Source::Screen, TrackNotice::ScreenIsTaken, out);
        }
        if let Some(notice) = self.obstacle(Source::Camera) {
            self.local.tracks.force_off(Source::Camera, notice, out);
        }
        match &mut self.kind {
            Kind::Direct(direct) => direct.handle_timeout(&mut self.local, now, out),
            Kind::Room(room) => room.handle_timeout(&mut self.local, presence, now, out),
        }
    }
}

impl Calls {
    /// The call that the user is in.
    pub fn current(&self) -> Option<&Call> {
        self.current.as_ref()
    }

    /// The calls that are ringing, the oldest first.
    pub fn incoming(&self) -> &[Incoming] {
        self.ringing.incoming()
    }

    /// Ids of the users in the call of a room that is in view, in the order of joining. In a direct conversation it lists
    /// only the user, if they are in its call elsewhere.
    pub fn in_room(&self, room: u64) -> Vec<u64> {
        self.presence.in_room(room).iter().map(|present| present.remote.user).collect()
    }

    /// When this device learned of the call in a room that is in view; `None` if it has no call.
    pub fn room_call_seen_at(&self, room: u64) -> Option<Millis> {
        self.presence.in_room(room).iter().map(|present| present.seen_at).min()
    }

    /// Whether no timer is running. Otherwise [`Calls::handle_timeout`] has to be called a few times a second.
    pub fn is_idle(&self) -> bool {
        self.current.is_none() && self.incoming().is_empty() && self.presence.is_empty()
    }

    /// Takes the next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop()
    }

    // ---- actions of the user ----

    /// Calls the other person in a direct conversation, or answers if they are calling. Any other call ends.
    ///
    /// `endpoint` must be a new random number above 1. It also becomes the id of the call.
    pub fn start(&mut self, conversation: u64, endpoint: u64, video: bool, now: Millis) {
        self.end(EndReason::HungUp, now);
        let (call, direct) = match self.ringing.take(conversation) {
            Some(incoming) => (incoming.call, Direct::as_callee(incoming.caller, now)),
            None => (endpoint, Direct::as_caller(now)),
        };
        let local = Local::enter(conversation, call, endpoint, video, now, &mut self.out);
        self.current = Some(Call { local, kind: Kind::Direct(direct) });
    }

    /// Like [`Calls::start`], but does nothing unless this very call is still ringing.
    pub fn answer(&mut self, conversation: u64, call: u64, endpoint: u64, video: bool, now: Millis) {
        if self.is_ringing(conversation, call) {
            self.start(conversation, endpoint, video, now);
        }
    }

    /// Declines a call that is ringing.
    pub fn decline(&mut self, conversation: u64, call: u64, now: Millis) {
        if self.is_ringing(conversation, call) {
            self.ringing.decline(conversation, call, EndCause::Declined, now, &mut self.out);
        }
    }

    /// Stops a call from ringing on this device alone, so that the user can answer it on another.
    pub fn silence(&mut self, conversation: u64, call: u64) {
        if self.is_ringing(conversation, call) {
            self.ringing.finish(conversation, call);
        }
    }

    fn is_ringing(&self, conversation: u64, call: u64) -> bool {
        self.incoming().iter().any(|incoming| incoming.conversation == conversation && incoming.call == call)
    }

    /// Joins the call of a room as the user `me`, or starts it. Any other call ends.
    ///
    /// `endpoint` is as in [`Calls::start`]. `cluster_ms` is the cluster's time, in Unix milliseconds.
    pub fn join(&mut self, room: u64, me: u64, endpoint: u64, video: bool, cluster_ms: u64, now: Millis) {
        self.end(EndReason::HungUp, now);
        let others = self.in_room(room).into_iter().filter(|&user| user != me).count();
        if others >= CALL_PARTICIPANTS_MAX {
            return self.out.push(Output::Ended { conversation: room, reason: EndReason::Full });
        }
        // The time is raised above those of the others, because this device's idea of it may be a few seconds behind.
        let latest_ms = self.presence.in_room(room).last().map_or(0, |present| present.order.joined_ms);
        let joined_ms = latest_ms.saturating_add(1).clamp(cluster_ms, cluster_ms.saturating_add(CLOCK_SKEW_MS_MAX));
        let local = Local::enter(room, 0, endpoint, video, now, &mut self.out);
        self.current = Some(Call { local, kind: Kind::Room(Room::new(me, JoinOrder { joined_ms, endpoint }, now)) });
    }

    /// Mutes or unmutes the microphone, or turns the camera or the screen on or off.
    pub fn toggle(&mut self, source: Source) {
        if let Some(call) = &mut self.current {
            let obstacle = call.obstacle(source);
            call.local.tracks.toggle(source, obstacle, &mut self.out);
        }
    }

    /// Ends the user's call, if there is one. It is the only way in which a call ends.
    pub fn end(&mut self, reason: EndReason, now: Millis) {
        let Some(call) = self.current.take() else { return };
        for (_, connection) in call.connections() {
            connection.say_bye(&mut self.out);
        }
        self.out.media(MediaCommand::Stop);

        let seconds = call.started_at().map(|at| u32::try_from(now.since(at) / 1000).unwrap_or(u32::MAX));
        let Call { local, kind } = call;
        let mut end = local.signal(SignalKind::End);
        end.cause = reason.cause().number();
        match kind {
            // Nobody has been rung yet.
            Kind::Direct(direct) if direct.remote.is_none() && local.ready_at.is_none() => {}
            // The call goes on with the other device.
            Kind::Direct(_) if reason == EndReason::OnAnotherDevice => {
                self.ringing.finish(local.conversation, local.call);
            }
            Kind::Direct(direct) => {
                let has_callee_reacted = matches!(reason, EndReason::Remote(cause) if cause != EndCause::Busy);
                let outcome = match seconds {
                    Some(seconds) => Some(CallOutcome::Lasted(seconds)),
                    None if reason == EndReason::Remote(EndCause::Declined) => Some(CallOutcome::Declined),
                    None => (direct.remote.is_none() && !has_callee_reacted).then_some(CallOutcome::Missed),
                };
                if let Some(outcome) = outcome {
                    self.out.push(Output::Outcome { endpoint: local.endpoint, outcome });
                }
                self.ringing.finish_with(end, now, &mut self.out);
            }
            Kind::Room(room) => {
                self.presence.handle_left(local.conversation, room.me, local.endpoint, now);
                self.out.signal(end);
            }
        }
        self.out.push(Output::Ended { conversation: local.conversation, reason });
    }

    /// Moves the user's call from a provisional conversation to the one that the cluster has created for it.
    pub fn renumber(&mut self, from: u64, to: u64, now: Millis) {
        if let Some(call) = self.current.as_mut().filter(|call| call.local.conversation == from) {
            call.local.conversation = to;
            call.local.hasten_heartbeat(now);
        }
    }

    // ---- the nodes ----

    /// Handles a signal that a node has delivered to the user `me`. `is_room` is the kind of its conversation.
    pub fn handle_signal(&mut self, signal: &OwnedSignal, me: u64, is_room: bool, now: Millis) {
        let Some(kind) = SignalKind::from_number(signal.kind) else { return };
        let is_own = signal.sender == me;
        if is_room {
            self.handle_room_signal(kind, signal, is_own, now);
        } else if let Err(reason) = self.handle_direct_signal(kind, signal, is_own, now) {
            self.end(reason, now);
        }
    }

    fn handle_room_signal(&mut self, kind: SignalKind, signal: &OwnedSignal, is_own: bool, now: Millis) {
        self.presence.handle_signal(kind, signal, now);
        if let Some(Call { local, kind: Kind::Room(room) }) = &mut self.current
            && local.conversation == signal.conversation
            && !is_own
        {
            room.handle_signal(local, kind, signal, now, &mut self.out);
        }
    }

    fn handle_direct_signal(
        &mut self,
        kind: SignalKind,
        signal: &OwnedSignal,
        is_own: bool,
        now: Millis,
    ) -> Result<(), EndReason> {
        if let Some(Call { local, kind: Kind::Direct(direct) }) = &mut self.current
            && local.conversation == signal.conversation
            && local.call == signal.call
        {
            return if is_own { Ok(()) } else { direct.handle_signal(local, kind, signal, now, &mut self.out) };
        }
        // This lets the user's other tabs and devices say that the user is in this call.
        if is_own {
            self.presence.handle_signal(kind, signal, now);
        }
        if self.ringing.handle_late(signal, is_own, now, &mut self.out) {
            return Ok(());
        }
        match kind {
            SignalKind::Ring if is_own => {}
            SignalKind::Ring => self.handle_ring(signal, now),
            // Any other signal shows that the call was answered, declined or cancelled.
            _ => self.ringing.finish(signal.conversation, signal.call),
        }
        Ok(())
    }

    fn handle_ring(&mut self, ring: &OwnedSignal, now: Millis) {
        match &mut self.current {
            // Until the microphone is on, the user may have walked away from the browser's question.
            Some(call) if call.local.conversation != ring.conversation && call.is_waiting_for_microphone() => {
                self.ringing.handle_ring(ring, now);
            }
            Some(call) if call.local.conversation != ring.conversation => {
                self.ringing.refuse_as_busy(ring, now, &mut self.out);
            }
            // Both are calling each other. The user has already chosen to talk to this person, so the call with the lower id
            // is answered without asking, with the media that the user chose.
            Some(Call { local, kind: Kind::Direct(direct) }) if direct.remote.is_none() => {
                let has_rung = local.ready_at.is_some();
                if has_rung && local.call < ring.call {
                    return;
                }
                if has_rung {
                    let mut end = local.signal(SignalKind::End);
                    end.cause = EndCause::HungUp.number();
                    self.ringing.finish_with(end, now, &mut self.out);
                }
                local.call = ring.call;
                local.hasten_heartbeat(now);
                *direct = Direct::as_callee(Remote::sender_of(ring), now);
            }
            // A new call from the person whom the user is talking to rings, because their browser may have crashed.
            Some(_) | None => self.ringing.handle_ring(ring, now),
        }
    }

    /// Handles a node's reply to the signal `sent`. It has the ids of the excluded participants.
    pub fn handle_reply(&mut self, sent: &OwnedSignal, reply: Result<Vec<u64>, SignalRefusal>, now: Millis) {
        let Some(kind) = SignalKind::from_number(sent.kind) else { return };
        // This is also done for a call that was cancelled meanwhile, because it may have rung.
        if kind == SignalKind::Ring && reply.is_ok() && self.announced_endpoint != Some(sent.from_endpoint) {
            self.announced_endpoint = Some(sent.from_endpoint);
            self.out.push(Output::Announce { conversation: sent.conversation, endpoint: sent.from_endpoint });
        }

        let Some(call) = &mut self.current else { return };
        let is_heartbeat = matches!(kind, SignalKind::Ring | SignalKind::Accept | SignalKind::Present);
        let is_of_call = call.local.endpoint == sent.from_endpoint && call.local.call == sent.call;
        if !is_heartbeat || !is_of_call {
            return;
        }
        match (reply, &mut call.kind) {
            (Ok(excluded), Kind::Room(room)) => room.handle_admitted(&excluded, now, &mut self.out),
            (Ok(excluded), Kind::Direct(direct)) if excluded.is_empty() => direct.has_rung = true,
            (Ok(_), Kind::Direct(_)) => self.end(EndReason::NotAllowed, now),
            (Err(SignalRefusal(text)), _) => self.end(EndReason::Refused(text), now),
        }
    }

    /// Handles the outcome of [`Output::FetchRelay`]. With `None`, the request is repeated.
    pub fn handle_relay(&mut self, relay: Option<OwnedRelay>, now: Millis) {
        if let Some(call) = &mut self.current {
            call.local.handle_relay(relay, now);
        }
    }

    // ---- the browser and the clock ----

    /// Handles an event of the browser.
    pub fn handle_media(&mut self, event: MediaEvent, now: Millis) {
        let Some(Call { local, kind }) = &mut self.current else {
            // The permission may have been granted after the call has ended.
            if let MediaEvent::Captured { source } = event {
                self.out.media(MediaCommand::Release { source });
            }
            return;
        };
        let outcome = match (event.connection(), kind) {
            (None, _) => local.handle_event(&event, now, &mut self.out),
            (Some(id), Kind::Direct(direct)) => match &mut direct.connection {
                Some(connection) if connection.id == id => {
                    connection.handle_event(event, now).map_err(direct::end_reason)
                }
                Some(_) | None => Ok(()),
            },
            (Some(_), Kind::Room(room)) => {
                if let Some(left) = room.handle_event(event, now, &mut self.out) {
                    self.presence.handle_left(local.conversation, left.user, left.endpoint, now);
                }
                Ok(())
            }
        };
        if let Err(reason) = outcome {
            self.end(reason, now);
        }
    }

    /// Handles a long step of the wall clock, which means that the device has slept or that the clock was set.
    pub fn handle_wake_up(&mut self, now: Millis) {
        let Some(call) = &mut self.current else { return };
        let has_started = call.started_at().is_some();
        match &mut call.kind {
            Kind::Room(room) => room.handle_wake_up(now),
            // The user may have forgotten the call hours ago, so it must not ring or connect now.
            Kind::Direct(_) if !has_started => self.end(EndReason::NotConnected, now),
            // Its connection times out by itself.
            Kind::Direct(_) => {}
        }
    }

    /// Runs the timers, and sends what the latest inputs have made due.
    pub fn handle_timeout(&mut self, now: Millis) {
        self.ringing.handle_timeout(now);
        self.presence.handle_timeout(now);
        if let Some(call) = &mut self.current
            && let Err(reason) = call.handle_timeout(&self.presence, now, &mut self.out)
        {
            self.end(reason, now);
        }
    }
}
