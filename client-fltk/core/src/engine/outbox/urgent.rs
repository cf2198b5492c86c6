//! Urgent writes, which raise, answer or end an alarm. No backlog may delay them (docs/adr/0079).
//!
//! An urgent write gets its sequence number before all queued writes. That is not enough if a write that already has a
//! lower number is waiting for a rate limit, because the cluster applies a device's writes in order. The urgent write then
//! *overtakes* the numbered ones: the outbox uses up their numbers with blanks, which the rate limit lets through, and
//! queues the writes again (docs/wire.md, section 17).

use std::collections::{BTreeMap, BTreeSet};

use wire::limits::ALARM_DELAY_MS_MAX;
use wire::session::Writes;
use wire::v2::{Code, Request};

use crate::engine::local::Local;
use crate::limits::WRITES_MAX;
use crate::model::{Delta, Model, Outgoing, Write, WriteState};

/// The urgent writes in the outbox, and the ordinary ones that they overtake. All sets hold outbox keys.
#[derive(Debug, Default)]
pub(super) struct Urgent {
    /// Urgent writes without a final outcome.
    keys: BTreeSet<u64>,
    /// Ordinary writes that a node has told to wait. Each is tracked by itself, because the success of an earlier write
    /// arrives only after its commit, and so usually later than these refusals.
    blocked: BTreeSet<u64>,
    /// Ordinary writes in whose place a blank is sent. Unlike [`WriteState::Overtaken`], this lasts until the blank is
    /// answered, even if the write is refused or leaves the outbox before.
    overtaken: BTreeSet<u64>,
}

/// An alarm that is not stored yet.
pub(super) struct WaitingAlarm {
    pub(super) key: u64,
    /// Milliseconds until it is given up.
    pub(super) left_ms: u64,
}

impl Urgent {
    pub(super) fn note_queued(&mut self, key: u64, write: &Write) {
        if write.is_urgent() {
            self.keys.insert(key);
        }
    }

    /// Records the reply to a write, which is a success or has an error `code`.
    pub(super) fn note_reply(&mut self, key: u64, code: Option<Code>) {
        match code {
            // If the node also tells the blanks to wait, it is overloaded, and the usual backoff applies.
            Some(Code::Busy) if self.keys.contains(&key) || self.overtaken.contains(&key) => {}
            Some(Code::Busy) => _ = self.blocked.insert(key),
            Some(_) | None => _ = self.blocked.remove(&key),
        }
    }

    pub(super) fn forget_answered(&mut self, model: &Model) {
        self.keys.retain(|key| model.outbox.get(key).is_some_and(Outgoing::is_unanswered));
    }

    /// The urgent writes, the oldest first.
    pub(super) fn keys(&self) -> impl Iterator<Item = u64> {
        self.keys.iter().copied()
    }

    /// The alarms among the urgent writes. Their age is measured by the wall clock, which also advances while the program
    /// is not running.
    pub(super) fn alarms(&self, local: &Local) -> impl Iterator<Item = WaitingAlarm> {
        self.keys().filter_map(|key| {
            let outgoing = local.model.outbox.get(&key).filter(|outgoing| outgoing.is_unanswered())?;
            let left_ms = ALARM_DELAY_MS_MAX.saturating_sub(local.time.unix_ms.abs_diff(outgoing.created_ms));
            matches!(outgoing.write.request(0), Some(Request::Alarm(_))).then_some(WaitingAlarm { key, left_ms })
        })
    }

    /// Begins to overtake the ordinary writes among `numbered`, which has outbox keys by sequence number, if an urgent
    /// write is waiting behind them.
    ///
    /// The new state is stored before any blank is sent. After a restart, a write could otherwise get the refusal of its
    /// blank, or be stored before an earlier one that has returned to the queue.
    pub(super) fn overtake_if_blocked(
        &mut self,
        local: &mut Local,
        numbered: &BTreeMap<u64, u64>,
        writes: &mut Writes<WRITES_MAX>,
    ) {
        if self.blocked.is_empty() || self.keys.is_empty() || writes.in_flight() > 0 {
            return;
        }
        for (&seq, &key) in numbered {
            let is_sent = local.model.outbox.get(&key).is_some_and(|outgoing| outgoing.state == WriteState::Sent);
            if is_sent && !self.keys.contains(&key) {
                local.change(Delta::WriteState { key, seq, state: WriteState::Overtaken });
                self.note_overtaken(key);
            }
        }
        self.blocked.clear();
        writes.retry_now();
    }

    pub(super) fn note_overtaken(&mut self, key: u64) {
        self.overtaken.insert(key);
    }

    pub(super) fn is_overtaking(&self) -> bool {
        !self.overtaken.is_empty()
    }

    /// Records that the number of a write is used up. Returns whether the write was being overtaken.
    pub(super) fn finish_overtaking(&mut self, key: u64) -> bool {
        self.overtaken.remove(&key)
    }

    /// Forgets the blocked and the overtaken writes, because their sequence numbers are no longer valid.
    pub(super) fn stop_overtaking(&mut self) {
        self.blocked.clear();
        self.overtaken.clear();
    }
}
