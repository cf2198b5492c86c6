//! The user's call in a direct conversation.
//!
//! The caller repeats `ring` until an `accept` arrives, and then offers to that endpoint. The callee repeats `accept` until
//! the offer arrives. From then on both repeat `present`, which lets the node check that the call is still allowed.

use wire::limits::CALL_RINGING_MS;
use wire::time::Millis;
use wire::v2::call::{EndCause, OwnedSignal, SignalKind};

use super::connection::{CONTACT_TIMEOUT_MS, Connection, Description, Loss, Remote};
use super::local::Local;
use super::output::{EndReason, Outputs};
use super::tracks::TrackState;

/// How far a call in a direct conversation has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DirectStage {
    /// No node has taken a `ring` yet.
    Dialling,
    /// The caller waits for an answer.
    Ringing,
    /// The callee has answered.
    Answered,
}

#[derive(Debug)]
pub(super) struct Direct {
    is_caller: bool,
    /// Whether a node has taken a `ring`.
    pub(super) has_rung: bool,
    /// The other side; `None` while the caller waits for an answer.
    pub(super) remote: Option<Remote>,
    /// When `remote` became known.
    answered_at: Millis,
    pub(super) connection: Option<Connection>,
}

impl Direct {
    pub(super) fn as_caller(now: Millis) -> Self {
        Self { is_caller: true, has_rung: false, remote: None, answered_at: now, connection: None }
    }

    pub(super) fn as_callee(caller: Remote, now: Millis) -> Self {
        Self { is_caller: false, has_rung: false, remote: Some(caller), answered_at: now, connection: None }
    }

    pub(super) fn stage(&self) -> DirectStage {
        match self.remote {
            Some(_) => DirectStage::Answered,
            None if self.has_rung => DirectStage::Ringing,
            None => DirectStage::Dialling,
        }
    }

    /// Handles a signal of the other user in this call.
    ///
    /// # Errors
    /// The signal ends the call.
    pub(super) fn handle_signal(
        &mut self,
        local: &mut Local,
        kind: SignalKind,
        signal: &OwnedSignal,
        now: Millis,
        out: &mut Outputs,
    ) -> Result<(), EndReason> {
        // Once a device has answered, the callee's other devices have no say. One of them may still decline.
        if self.remote.is_some_and(|remote| !remote.has_sent(signal)) {
            return Ok(());
        }
        let is_for_this_endpoint = signal.to_endpoint == local.endpoint;
        match kind {
            SignalKind::End => {
                let has_been_connected = self.connection.as_ref().is_some_and(|known| known.connected_at.is_some());
                return Err(match EndCause::from_number(signal.cause) {
                    Some(EndCause::Failed) if has_been_connected => EndReason::ConnectionLost,
                    cause => EndReason::Remote(cause.unwrap_or(EndCause::HungUp)),
                });
            }
            SignalKind::Accept if self.remote.is_none() && is_for_this_endpoint && local.ready_at.is_some() => {
                self.remote = Some(Remote::sender_of(signal));
                self.answered_at = now;
                local.hasten_heartbeat(now);
            }
            SignalKind::Present if !self.is_caller && !is_for_this_endpoint => return Err(EndReason::OnAnotherDevice),
            SignalKind::Present => {
                if let Some(connection) = &mut self.connection {
                    connection.handle_present(now, out);
                }
            }
            SignalKind::Offer | SignalKind::Answer if is_for_this_endpoint => {
                let Some(description) = Description::of(signal) else { return Ok(()) };
                if let Some(connection) = &mut self.connection {
                    connection.handle_description(kind, description, now, out);
                } else if !self.is_caller && kind == SignalKind::Offer {
                    self.connection = Connection::answer(description, local, now, out);
                }
            }
            SignalKind::Ring | SignalKind::Accept | SignalKind::Offer | SignalKind::Answer => {}
        }
        Ok(())
    }

    /// Sends what is due.
    ///
    /// # Errors
    /// The call has timed out.
    pub(super) fn handle_timeout(
        &mut self,
        local: &mut Local,
        now: Millis,
        out: &mut Outputs,
    ) -> Result<(), EndReason> {
        let Some(ready_at) = local.ready_at else { return Ok(()) };
        let Some(remote) = self.remote else {
            if now.since(ready_at) >= CALL_RINGING_MS {
                return Err(if self.has_rung { EndReason::Unanswered } else { EndReason::NotConnected });
            }
            if local.take_heartbeat(now) {
                let mut ring = local.signal(SignalKind::Ring);
                ring.video = local.tracks.camera != TrackState::Off;
                out.signal(ring);
            }
            return Ok(());
        };

        if self.is_caller && self.connection.is_none() {
            self.connection = Connection::offer(local, now, out);
        }
        if let Some(connection) = &mut self.connection {
            connection.handle_timeout(local, remote, now, out).map_err(end_reason)?;
        } else if now.since(ready_at.max(self.answered_at)) >= CONTACT_TIMEOUT_MS {
            return Err(EndReason::NotConnected);
        }
        if local.take_heartbeat(now) {
            let is_accepting = !self.is_caller && self.connection.is_none();
            let mut heartbeat = local.signal(if is_accepting { SignalKind::Accept } else { SignalKind::Present });
            heartbeat.to_endpoint = remote.endpoint;
            heartbeat.participants = vec![remote.listed()];
            out.signal(heartbeat);
        }
        Ok(())
    }
}

/// Why the loss of its only connection ends a call.
pub(super) fn end_reason(loss: Loss) -> EndReason {
    match loss {
        Loss::Left | Loss::Closed => EndReason::Remote(EndCause::HungUp),
        Loss::NoPath => EndReason::NetworkBlocked,
        Loss::NotConnected => EndReason::NotConnected,
        Loss::TimedOut => EndReason::ConnectionLost,
    }
}
