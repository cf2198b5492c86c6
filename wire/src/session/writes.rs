//! The device's side of idempotent writes: which one to send next, and what each reply means. Every write has a
//! sequence number, and takes effect exactly once.
//!
//! The caller persists the content of each write under its number before it is first sent. This module tracks only the
//! progress of each number:
//!
//! ```text
//!   1 ........ first ........ sent ........ next ........          first <= sent <= next
//!     answered        sent on         not sent on    not given
//!                     this connection this connection to a write
//!                     (or answered)   (or answered)
//!
//!            handle_session             refused, to be tried again            all in flight answered
//!    Held ───────────────────▶ Sending ────────────────────────────▶ Draining ──────────────────────▶ Waiting
//!     ▲                           ▲                                                                      │
//!     │                           └──────────────────────── until its time, then from `first` on ────────┘
//!     └── handle_lost, or an answer that says to log in, in any state
//! ```
//!
//! A node accepts only the next number. When it refuses that one with a retryable error, it also refuses those after
//! it. So nothing more is sent until all writes in flight are answered. Then they are retried, from the first
//! unanswered one on. No number is in flight twice on one connection, so a reply belongs to one attempt.
//!
//! A write whose reply was lost is retried on the next connection, to any node. If the write was applied before, the
//! node repeats the reply. That includes numbers up to the session's `last_seq`, because only the reply shows the
//! outcome.
//!
//! A node may refuse a write permanently before it looks at the number, because it cannot decode or does not know the
//! request. The number is then still unused, and would block every later write. So the device sends a [`blank`] in its
//! place: a no-op that every node supports, and that only consumes its number.

use crate::limits::{PIPELINE_MAX, RETRY_MS_MAX, WRITE_BACKOFF_MS_MAX, WRITE_BACKOFF_MS_MIN};
use crate::time::Millis;
use crate::v2::code::Remedy;
use crate::v2::reply::{Error, Session};
use crate::v2::{Code, Request, request};

/// Idempotent writes of one device, of which up to `WINDOW` are in flight at once.
#[derive(Debug, Clone)]
pub struct Writes<const WINDOW: usize> {
    phase: Phase,
    /// First number without an answer.
    first: u64,
    /// Next number to consider for sending; `first <= sent <= next` and `sent <= first + WINDOW`.
    sent: u64,
    /// Next number to give to a write; 0 until a session has reported one.
    next: u64,
    /// States of the `WINDOW` writes from `first` on, each at its number modulo `WINDOW`.
    slots: [Slot; WINDOW],
    /// Number of writes in flight.
    in_flight: usize,
    /// Longest `retry_ms` among the refusals of this drain.
    retry_ms_max: u64,
    /// Backoff after the next drain unless a node asks for a longer one, in milliseconds.
    backoff_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Held,
    Sending,
    Draining,
    Waiting { until: Millis },
}

/// State of one write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Slot {
    /// The write was not sent on this connection.
    Unsent,
    InFlight,
    /// The write was refused before the node looked at its number, which still has to be used up.
    Blank,
    BlankInFlight,
    Answered,
}

/// A write to send now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Due {
    /// Sequence number of the write.
    pub seq: u64,
    /// Whether to send [`blank`] in place of the write, which was refused itself.
    pub blank: bool,
}

/// What to do with a write after its reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disposition {
    /// The write was done, or refused permanently. The caller forgets it.
    Final,
    /// The write will be retried.
    Again,
    /// The caller has nothing to do. Either no such write is in flight, or it was a blank.
    Nothing,
}

/// The sequence numbers of the device and the cluster belong to different histories. A data directory or the cluster
/// was rolled back.
///
/// The client logs in as a new device, and renumbers its unanswered writes. It asks the user first, because some of
/// them may have been applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("writes {first} to {last} are unanswered here, and {last_seq} was the last that was applied")]
pub struct Mismatch {
    /// First unanswered number of the device.
    pub first: u64,
    /// Last number that the device has given to a write.
    pub last: u64,
    /// Last number that the cluster has applied.
    pub last_seq: u64,
}

impl<const WINDOW: usize> Default for Writes<WINDOW> {
    fn default() -> Self {
        Self::new()
    }
}

impl<const WINDOW: usize> Writes<WINDOW> {
    /// Makes the state of a device without unanswered writes. Its first session reports the next number.
    #[must_use]
    pub const fn new() -> Self {
        const { assert!(WINDOW > 0 && WINDOW <= PIPELINE_MAX, "a window of writes fits the open requests") };
        Self {
            phase: Phase::Held,
            first: 0,
            sent: 0,
            next: 0,
            slots: [Slot::Unsent; WINDOW],
            in_flight: 0,
            retry_ms_max: 0,
            backoff_ms: WRITE_BACKOFF_MS_MIN,
        }
    }

    /// Makes the state of a device that has unanswered writes on disk. `unanswered` has their numbers in rising order.
    /// Numbers missing between them were answered.
    ///
    /// # Errors
    /// Returns the first number that does not fit. Numbers are neither 0 nor `u64::MAX`, and they rise. After a gap a
    /// number is at most `WINDOW` above the first, because only writes in flight are answered out of order.
    pub fn restored(unanswered: impl IntoIterator<Item = u64>) -> Result<Self, u64> {
        let mut writes = Self::new();
        for seq in unanswered {
            if seq == 0 || seq == u64::MAX || seq < writes.next {
                return Err(seq);
            }
            if writes.next == 0 {
                writes.first = seq;
                writes.sent = seq;
                writes.next = seq;
            }
            if seq > writes.next && seq > writes.window_end() {
                return Err(seq);
            }
            (writes.next..seq).for_each(|answered| writes.set(answered, Slot::Answered));
            writes.next = seq + 1;
        }
        Ok(writes)
    }

    /// Makes the state within a session, with `count` unanswered writes from the number `first` on.
    #[cfg(feature = "device")]
    pub(crate) const fn sending(first: u64, count: u32) -> Self {
        Self { phase: Phase::Sending, first, sent: first, next: first.saturating_add(count as u64), ..Self::new() }
    }

    // ---- getters -------------------------------------------------------------------------------------------

    /// Returns how many numbers were given out, from the first unanswered one on.
    #[must_use]
    pub const fn unanswered(&self) -> u64 {
        self.next - self.first
    }

    /// Returns the first number without an answer, or the next one to give out if there is none. It is 0 before the
    /// first session.
    #[must_use]
    pub const fn first_unanswered(&self) -> u64 {
        self.first
    }

    /// Returns the number of writes in flight, at most `WINDOW`.
    #[must_use]
    pub const fn in_flight(&self) -> usize {
        self.in_flight
    }

    // ---- inputs --------------------------------------------------------------------------------------------

    /// Reports that the device is logged in on a new connection. A session without a majority changes nothing, because
    /// it accepts no writes and its `last_seq` may be old.
    ///
    /// # Errors
    /// Fails if the cluster's numbers do not fit those given out here. Then nothing is sent.
    pub fn handle_session(&mut self, session: &Session<'_>) -> Result<(), Mismatch> {
        self.handle_lost();
        if session.stale {
            return Ok(());
        }
        let last_seq = session.last_seq;
        if self.first == self.next && last_seq < u64::MAX {
            // No write waits for an answer, so the number of the cluster counts.
            self.first = last_seq + 1;
            self.sent = last_seq + 1;
            self.next = last_seq + 1;
        } else if last_seq >= self.next || last_seq < self.first - 1 {
            return Err(Mismatch { first: self.first, last: self.next.saturating_sub(1), last_seq });
        }
        self.phase = Phase::Sending;
        Ok(())
    }

    /// Reports that the connection was lost, or that nobody is logged in on it any more. Writes in flight will be sent
    /// again.
    pub fn handle_lost(&mut self) {
        self.rewind();
        self.phase = Phase::Held;
        self.retry_ms_max = 0;
    }

    /// Takes the answer to a write that was sent on this connection: success, or the error.
    pub fn handle_answer(&mut self, seq: u64, outcome: Result<(), &Error<'_>>, now: Millis) -> Disposition {
        let blank = match self.slot(seq) {
            Some(Slot::InFlight) => false,
            Some(Slot::BlankInFlight) => true,
            _ => return Disposition::Nothing,
        };
        self.in_flight -= 1;
        let unsent = if blank { Slot::Blank } else { Slot::Unsent };
        let (slot, disposition) = match outcome.map_err(|error| (error.code, error.code.remedy())) {
            Err((_, Remedy::Retry | Remedy::LogIn)) => (unsent, Disposition::Again),
            // A blank is well formed. A `Malformed` reply is therefore the stored reply to the write that it replaces,
            // which has consumed the number.
            Err((Code::Malformed, _)) if blank => (Slot::Answered, Disposition::Final),
            // The number is still unused. If this node refuses even a blank, another one may accept it.
            Err((code, Remedy::GiveUp)) if !uses_number(code) => (Slot::Blank, Disposition::Final),
            Err((_, Remedy::GiveUp)) | Ok(()) => (Slot::Answered, Disposition::Final),
        };
        self.set(seq, slot);
        if slot == Slot::Answered {
            self.backoff_ms = WRITE_BACKOFF_MS_MIN;
            self.advance();
        } else if self.phase == Phase::Sending {
            self.phase = Phase::Draining;
        }
        if let Err(error) = outcome {
            if error.code.remedy() == Remedy::LogIn {
                self.handle_lost();
            }
            self.retry_ms_max = self.retry_ms_max.max(error.retry_ms.min(RETRY_MS_MAX));
        }
        if self.phase == Phase::Draining && self.in_flight == 0 {
            let until = now.after(self.retry_ms_max.max(self.backoff_ms));
            self.backoff_ms = (self.backoff_ms * 2).min(WRITE_BACKOFF_MS_MAX);
            self.retry_ms_max = 0;
            self.rewind();
            self.phase = Phase::Waiting { until };
        }
        // The caller received the outcome when the write itself was refused.
        if blank { Disposition::Nothing } else { disposition }
    }

    // ---- commands ------------------------------------------------------------------------------------------

    /// Skips the wait after a retryable refusal, so that the writes are sent again at once.
    pub fn retry_now(&mut self) {
        if matches!(self.phase, Phase::Waiting { .. }) {
            self.phase = Phase::Sending;
        }
    }

    /// Gives the next number to a write. Returns `None` before the first session with a majority, because that session
    /// reports the number.
    pub fn assign(&mut self) -> Option<u64> {
        if self.next == 0 || self.next == u64::MAX {
            return None;
        }
        let seq = self.next;
        self.next += 1;
        Some(seq)
    }

    // ---- outputs -------------------------------------------------------------------------------------------

    /// Returns the next write to send, which then counts as sent. The caller asks only while
    /// [`super::client::Client::available_requests`] is not 0.
    pub fn poll_send(&mut self, now: Millis) -> Option<Due> {
        if let Phase::Waiting { until } = self.phase
            && now >= until
        {
            self.phase = Phase::Sending;
        }
        if self.phase != Phase::Sending {
            return None;
        }
        while self.sent < self.next && self.sent < self.window_end() {
            let seq = self.sent;
            self.sent += 1;
            let (slot, blank) = match self.slot(seq) {
                Some(Slot::Unsent) => (Slot::InFlight, false),
                Some(Slot::Blank) => (Slot::BlankInFlight, true),
                _ => continue,
            };
            self.set(seq, slot);
            self.in_flight += 1;
            return Some(Due { seq, blank });
        }
        None
    }

    /// Time at which [`Writes::poll_send`] will have a write again, if nothing else happens before. `None` if no time
    /// has to pass.
    #[must_use]
    pub const fn poll_timeout(&self) -> Option<Millis> {
        match self.phase {
            Phase::Waiting { until } if self.first < self.next => Some(until),
            _ => None,
        }
    }

    // ---- inside --------------------------------------------------------------------------------------------

    /// Moves on to the first number that is not answered.
    fn advance(&mut self) {
        while self.slot(self.first) == Some(Slot::Answered) {
            // From now on the slot belongs to a later number.
            self.set(self.first, Slot::Unsent);
            self.first += 1;
        }
        self.sent = self.sent.max(self.first);
    }

    /// Begins again at the first unanswered write.
    fn rewind(&mut self) {
        for slot in &mut self.slots {
            *slot = match *slot {
                Slot::InFlight => Slot::Unsent,
                Slot::BlankInFlight => Slot::Blank,
                other => other,
            };
        }
        self.in_flight = 0;
        self.sent = self.first;
    }

    const fn window_end(&self) -> u64 {
        self.first.saturating_add(WINDOW as u64)
    }

    /// State of a write in the window; `None` for other numbers.
    fn slot(&self, seq: u64) -> Option<Slot> {
        (self.first <= seq && seq < self.next && seq < self.window_end()).then(|| self.slots[Self::place(seq)])
    }

    fn set(&mut self, seq: u64, slot: Slot) {
        self.slots[Self::place(seq)] = slot;
    }

    const fn place(seq: u64) -> usize {
        (seq % WINDOW as u64) as usize
    }
}

/// Returns a no-op write that only consumes its sequence number: a `clear` of no conversation.
#[must_use]
pub fn blank(seq: u64) -> Request<'static> {
    Request::Clear(request::Clear { conversation: 0, upto: 0, seq })
}

/// Whether a final refusal with this code has consumed the sequence number. The state machine checks the number first,
/// but some validation precedes it.
#[must_use]
pub const fn uses_number(code: Code) -> bool {
    !matches!(code, Code::Malformed | Code::UnknownRequest | Code::Version | Code::PlaintextRefused | Code::OutOfPlace)
}

#[cfg(all(test, feature = "std"))]
mod tests;
