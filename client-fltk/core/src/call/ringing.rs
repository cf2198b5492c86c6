//! Calls in direct conversations that the user is not in: those that ring, and those that are over.

use std::collections::VecDeque;

use wire::limits::{CALL_RINGING_MS, SIGNAL_TTL_MS};
use wire::time::Millis;
use wire::v2::call::{EndCause, OwnedSignal, SignalKind};

use super::connection::Remote;
use super::output::Outputs;

/// Most calls that ring at once. Further ones begin to ring when there is space.
const INCOMING_MAX: usize = 8;

/// Number of finished calls that are remembered.
const FINISHED_MAX: usize = 32;

/// Shortest time between two automatic `end` signals, over all calls, in milliseconds. Other people decide when one is
/// sent, and must not be able to use up the user's rate limit.
const AUTOMATIC_END_INTERVAL_MS_MIN: u64 = 500;

/// The endpoint from which a call is declined. The user has not entered that call, and so has no endpoint in it.
const DECLINING_ENDPOINT: u64 = 1;

/// A call that is ringing on this device.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Incoming {
    /// Id of the conversation.
    pub conversation: u64,
    /// Id of the call.
    pub call: u64,
    /// Whether the caller has the camera on.
    pub video: bool,
    pub(super) caller: Remote,
    /// When it began to ring.
    since: Millis,
    last_ring: Millis,
}

/// A call whose late signals must not ring again.
#[derive(Debug)]
struct Finished {
    conversation: u64,
    call: u64,
    /// The `end` that this device has sent, if any. It is repeated when a signal shows that it was lost.
    end: Option<OwnedSignal>,
}

#[derive(Debug, Default)]
pub(super) struct Ringing {
    /// The oldest first, and one for each conversation at most.
    incoming: Vec<Incoming>,
    /// The newest first.
    finished: VecDeque<Finished>,
    /// The earliest time at which an automatic `end` is sent.
    automatic_end_due: Millis,
}

impl Ringing {
    pub(super) fn incoming(&self) -> &[Incoming] {
        &self.incoming
    }

    /// Stops the ringing in a conversation, because the user answers.
    pub(super) fn take(&mut self, conversation: u64) -> Option<Incoming> {
        let index = self.incoming.iter().position(|incoming| incoming.conversation == conversation)?;
        Some(self.incoming.remove(index))
    }

    /// Handles a signal of a finished call. Returns false if the signal belongs to no such call.
    pub(super) fn handle_late(&mut self, signal: &OwnedSignal, is_own: bool, now: Millis, out: &mut Outputs) -> bool {
        let is_same =
            |finished: &&Finished| finished.conversation == signal.conversation && finished.call == signal.call;
        let Some(finished) = self.finished.iter().find(is_same) else { return false };
        let is_still_in_call = !is_own && signal.kind != SignalKind::End.number();
        if let Some(end) = finished.end.as_ref().filter(|_| is_still_in_call && self.automatic_end_due <= now) {
            out.signal(end.clone());
            self.automatic_end_due = now.after(AUTOMATIC_END_INTERVAL_MS_MIN);
        }
        true
    }

    pub(super) fn handle_ring(&mut self, ring: &OwnedSignal, now: Millis) {
        let new = Incoming {
            conversation: ring.conversation,
            call: ring.call,
            video: ring.video,
            since: now,
            caller: Remote::sender_of(ring),
            last_ring: now,
        };
        let has_space = self.incoming.len() < INCOMING_MAX;
        match self.incoming.iter_mut().find(|known| known.conversation == ring.conversation) {
            Some(known) if known.call == ring.call => known.last_ring = now,
            // Another call of the same person waits until this one has ended or timed out. If it replaced this one, a caller
            // could change the call so often that the user could never decline it.
            Some(_) => {}
            None if has_space => self.incoming.push(new),
            None => {}
        }
    }

    /// Answers a ring with "busy", unless an `end` was sent a moment ago. The caller repeats the ring anyway.
    pub(super) fn refuse_as_busy(&mut self, ring: &OwnedSignal, now: Millis, out: &mut Outputs) {
        if self.automatic_end_due <= now {
            self.decline(ring.conversation, ring.call, EndCause::Busy, now, out);
        }
    }

    pub(super) fn decline(&mut self, conversation: u64, call: u64, cause: EndCause, now: Millis, out: &mut Outputs) {
        let end = OwnedSignal {
            conversation,
            call,
            kind: SignalKind::End.number(),
            from_endpoint: DECLINING_ENDPOINT,
            cause: cause.number(),
            ..OwnedSignal::default()
        };
        self.finish_with(end, now, out);
    }

    /// Sends an `end`, and remembers its call as finished.
    pub(super) fn finish_with(&mut self, end: OwnedSignal, now: Millis, out: &mut Outputs) {
        self.finish(end.conversation, end.call);
        self.finished[0].end = Some(end.clone());
        self.automatic_end_due = now.after(AUTOMATIC_END_INTERVAL_MS_MIN);
        out.signal(end);
    }

    /// Remembers a call as finished on this device, without telling anybody.
    pub(super) fn finish(&mut self, conversation: u64, call: u64) {
        self.incoming.retain(|incoming| incoming.conversation != conversation || incoming.call != call);
        if self.finished.len() == FINISHED_MAX {
            // Anybody can add calls without an `end` from here. They must not displace one that the user has declined.
            let oldest = self.finished.iter().rposition(|finished| finished.end.is_none());
            self.finished.remove(oldest.unwrap_or(FINISHED_MAX - 1));
        }
        self.finished.push_front(Finished { conversation, call, end: None });
    }

    pub(super) fn handle_timeout(&mut self, now: Millis) {
        // A call whose rings have stopped is not finished. They return if this device or the caller was failing over.
        self.incoming.retain(|incoming| now.since(incoming.last_ring) < SIGNAL_TTL_MS);
        let is_too_long = |incoming: &&Incoming| now.since(incoming.since) >= CALL_RINGING_MS + SIGNAL_TTL_MS;
        while let Some(&Incoming { conversation, call, .. }) = self.incoming.iter().find(is_too_long) {
            self.finish(conversation, call);
        }
    }
}
