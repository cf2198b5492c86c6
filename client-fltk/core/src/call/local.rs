//! The user's own side of a call.

use wire::limits::{RELAY_CREDENTIALS_MS, SIGNAL_REPEAT_MS};
use wire::time::Millis;
use wire::v2::call::{OwnedRelay, OwnedSignal, SignalKind};

use super::media::{CaptureError, MediaEvent, Source};
use super::output::{EndReason, Output, Outputs};
use super::tracks::{TrackState, Tracks};

/// Milliseconds for which the browser may ask for the microphone before the call is given up.
const PERMISSION_TIMEOUT_MS: u64 = 60_000;

/// The state that calls in direct conversations and in rooms have in common.
#[derive(Debug)]
pub(super) struct Local {
    pub(super) conversation: u64,
    /// Id of the call; 0 in a room.
    pub(super) call: u64,
    pub(super) endpoint: u64,
    pub(super) tracks: Tracks,
    entered_at: Millis,
    /// When the microphone first started. Only an `end` is sent before that, because a browser without the permission
    /// offers only mDNS candidates, which do not cross routers.
    pub(super) ready_at: Option<Millis>,
    /// When the user last began to share the screen.
    pub(super) screen_at: Option<Millis>,
    /// `None` until a node has answered. No peer connection is created before that.
    pub(super) relay: Option<OwnedRelay>,
    /// When the relay is fetched next; `None` while a request is in flight.
    relay_due: Option<Millis>,
    heartbeat_due: Millis,
}

impl Local {
    /// Enters a call, and starts the microphone. Only an action of the user may lead here.
    pub(super) fn enter(
        conversation: u64,
        call: u64,
        endpoint: u64,
        video: bool,
        now: Millis,
        out: &mut Outputs,
    ) -> Self {
        let mut tracks = Tracks::default();
        tracks.capture(Source::Microphone, out);
        if video {
            tracks.capture(Source::Camera, out);
        }
        Self {
            conversation,
            call,
            endpoint,
            tracks,
            entered_at: now,
            ready_at: None,
            screen_at: None,
            relay: None,
            relay_due: Some(now),
            heartbeat_due: now,
        }
    }

    /// A signal of this call for all endpoints.
    pub(super) fn signal(&self, kind: SignalKind) -> OwnedSignal {
        OwnedSignal {
            conversation: self.conversation,
            call: self.call,
            kind: kind.number(),
            from_endpoint: self.endpoint,
            ..OwnedSignal::default()
        }
    }

    /// Handles an event about a source.
    ///
    /// # Errors
    /// The call cannot begin without a microphone. Once it has begun, the user can go on listening.
    pub(super) fn handle_event(&mut self, event: &MediaEvent, now: Millis, out: &mut Outputs) -> Result<(), EndReason> {
        if let MediaEvent::CaptureFailed { source: Source::Microphone, error } = *event
            && self.ready_at.is_none()
        {
            return Err(EndReason::Microphone(error));
        }
        self.tracks.handle_event(event, out);
        if *event == (MediaEvent::Captured { source: Source::Screen }) {
            self.screen_at = Some(now);
        }
        if self.tracks.microphone == TrackState::On {
            self.ready_at.get_or_insert(now);
        }
        Ok(())
    }

    /// Handles the outcome of [`Output::FetchRelay`], which is `None` if the request should be repeated.
    pub(super) fn handle_relay(&mut self, relay: Option<OwnedRelay>, now: Millis) {
        let wait_ms = if relay.is_some() { RELAY_CREDENTIALS_MS / 2 } else { SIGNAL_REPEAT_MS };
        self.relay_due = Some(now.after(wait_ms));
        self.relay = relay.or(self.relay.take());
    }

    /// Fetches the relay if that is due.
    ///
    /// # Errors
    /// The user has not reacted to the browser's question about the microphone.
    pub(super) fn handle_timeout(&mut self, now: Millis, out: &mut Outputs) -> Result<(), EndReason> {
        if self.ready_at.is_none() && now.since(self.entered_at) >= PERMISSION_TIMEOUT_MS {
            return Err(EndReason::Microphone(CaptureError::Denied));
        }
        if self.relay_due.take_if(|due| *due <= now).is_some() {
            out.push(Output::FetchRelay);
        }
        Ok(())
    }

    /// Whether the signal that this side repeats has to be sent now. If so, the next one is scheduled.
    pub(super) fn take_heartbeat(&mut self, now: Millis) -> bool {
        let is_due = self.ready_at.is_some() && self.heartbeat_due <= now;
        if is_due {
            self.heartbeat_due = now.after(SIGNAL_REPEAT_MS);
        }
        is_due
    }

    /// Sends the next heartbeat without delay, because its content has changed.
    pub(super) fn hasten_heartbeat(&mut self, now: Millis) {
        self.heartbeat_due = now;
    }
}
