//! Batching of read and delivery receipts. Receipts are frequent, and each supersedes an earlier one.
//!
//! A session has at most one write of receipts in flight, and begins one at most every [`RECEIPTS_INTERVAL`]. Requests
//! are answered once their receipts are stored.

use std::collections::BTreeMap;
use std::mem;
use std::time::{Duration, Instant};

use chat_state::features::receipts::ReceiptUpdate;
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::item::Mark;

/// Minimum interval between writes of one session's receipts. Nobody notices a check mark that is 250 ms late.
const RECEIPTS_INTERVAL: Duration = Duration::from_millis(250);

/// How long receipts wait for a message with which to share a log entry.
const LINGER: Duration = Duration::from_millis(100);

/// The same in rooms with at least [`CROWD_MIN`] sessions on this node. Only the reader's own devices see those receipts.
/// It is less than the delay of a push notification, which a receipt cancels.
const CROWD_LINGER: Duration = Duration::from_secs(2);
const CROWD_MIN: usize = 8;

/// Receipts of one session that are not stored yet.
#[derive(Debug, Default)]
pub(super) struct ReceiptBatch {
    /// Numbers of the last delivered and the last read message, by conversation.
    receipts: BTreeMap<u64, (u64, u64)>,
    /// Requests whose receipts wait for the next write.
    waiting: Vec<u64>,
    /// Requests whose receipts are in the write in flight.
    in_flight: Option<Vec<u64>>,
    /// Earliest time at which the next write may begin.
    not_before: Option<Instant>,
}

/// Content of the next write.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Due {
    pub(super) receipts: Vec<ReceiptUpdate>,
}

impl Due {
    /// How long the write may wait. `sessions_in` counts the sessions that follow a room.
    pub(super) fn linger(&self, sessions_in: impl Fn(u64) -> usize) -> Duration {
        if self.receipts.iter().all(|one| sessions_in(one.conversation) >= CROWD_MIN) { CROWD_LINGER } else { LINGER }
    }
}

impl ReceiptBatch {
    /// Adds the receipts of request `id`. Returns `false` if the batch would exceed [`ITEMS_PER_REQUEST_MAX`].
    pub(super) fn add(&mut self, id: u64, receipts: &[Mark]) -> bool {
        let new = receipts.iter().filter(|mark| !self.receipts.contains_key(&mark.conversation)).count();
        if self.receipts.len() + new > ITEMS_PER_REQUEST_MAX {
            return false;
        }
        for mark in receipts {
            let (delivered, read) = self.receipts.entry(mark.conversation).or_default();
            *delivered = mark.delivered.max(*delivered);
            *read = mark.read.max(*read);
        }
        self.waiting.push(id);
        true
    }

    /// Time at which [`ReceiptBatch::take_due`] returns a write; `None` if nothing waits or a write is in flight.
    pub(super) fn due_at(&self, now: Instant) -> Option<Instant> {
        let may_begin = self.in_flight.is_none() && !self.waiting.is_empty();
        may_begin.then(|| self.not_before.unwrap_or(now))
    }

    /// Takes the receipts for a write that may begin now.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<Due> {
        if self.due_at(now).is_none_or(|at| at > now) {
            return None;
        }
        self.not_before = Some(now + RECEIPTS_INTERVAL);
        self.in_flight = Some(mem::take(&mut self.waiting));
        let receipts = mem::take(&mut self.receipts);
        let receipts = receipts.into_iter().map(|(conversation, (delivered, read))| ReceiptUpdate {
            conversation,
            delivered,
            read,
        });
        Some(Due { receipts: receipts.collect() })
    }

    /// Abandons the batch. Returns the requests that still need a reply.
    pub(super) fn abandon(&mut self) -> Vec<u64> {
        let mut ids = self.written();
        ids.append(&mut self.waiting);
        ids
    }

    /// Ends the write in flight. Returns the requests to answer.
    pub(super) fn written(&mut self) -> Vec<u64> {
        self.in_flight.take().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

    fn mark(conversation: u64, delivered: u64, read: u64) -> Mark {
        Mark { conversation, user: 0, delivered, read }
    }

    fn due(of: &[(u64, u64, u64)]) -> Due {
        Due {
            receipts: of
                .iter()
                .map(|&(conversation, delivered, read)| ReceiptUpdate { conversation, delivered, read })
                .collect(),
        }
    }

    #[test]
    fn receipts_are_batched_during_a_write_and_the_interval_after_it() {
        let now = Clock::system().monotonic();
        let mut batch = ReceiptBatch::default();
        assert_eq!((batch.due_at(now), batch.take_due(now)), (None, None));

        assert!(batch.add(1, &[mark(5, 3, 0)]));
        assert_eq!(batch.take_due(now), Some(due(&[(5, 3, 0)])));
        assert!(batch.add(2, &[mark(5, 4, 0), mark(6, 0, 9)]));
        assert!(batch.add(3, &[mark(5, 0, 2)]));
        assert_eq!(batch.take_due(now + RECEIPTS_INTERVAL), None, "a write is in flight");
        assert_eq!(batch.written(), [1]);
        assert_eq!(batch.due_at(now), Some(now + RECEIPTS_INTERVAL));
        assert_eq!(batch.take_due(now), None, "too early");
        assert_eq!(batch.take_due(now + RECEIPTS_INTERVAL), Some(due(&[(5, 4, 2), (6, 0, 9)])));
        assert_eq!(batch.written(), [2, 3]);
        assert_eq!(batch.due_at(now), None);
    }

    #[test]
    fn batch_is_bounded() {
        let mut batch = ReceiptBatch::default();
        let many: Vec<Mark> = (0..ITEMS_PER_REQUEST_MAX as u64).map(|conversation| mark(conversation, 1, 1)).collect();
        assert!(batch.add(1, &many));
        assert!(batch.add(2, &[mark(0, 2, 2)]));
        assert!(!batch.add(3, &[mark(1 << 40, 1, 1)]));
    }
}
