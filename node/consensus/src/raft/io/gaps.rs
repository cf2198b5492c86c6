//! Rollback detection: proposes gaps in the change numbers, which tie a cursor to one history (docs/adr/0045).
//!
//! No server can tell that all data directories were rolled back to one snapshot. So every leader assumes it: its first
//! batch begins with [`Command::SkipNumbers`], of a random length. Two histories that diverge then assign different
//! numbers, even under the same terms, and each answers the other's cursors with `resync`.

use std::time::Instant;

use node_base::env::{Clock, Entropy};
use wire::replication::command::{Command, Writer};

/// Term in which a cluster is bootstrapped. Every restart has a higher one, so no lost history can follow in this term.
const FIRST_TERM: u64 = 1;

/// Smallest step of the wall clock that may be a virtual machine resuming from a snapshot with its memory. The leader
/// keeps its term then. A needless gap costs one row.
const CLOCK_STEP_MS_MIN: u64 = 5000;

/// Decides which batches of this process begin with a gap.
#[derive(Debug)]
pub(in crate::raft) struct Gaps {
    clock: Clock,
    entropy: Entropy,
    /// Term that needs no further gap.
    settled: Option<u64>,
    /// Monotonic time and wall clock in milliseconds since 1970, at the last batch.
    last_batch: (Instant, u64),
}

impl Gaps {
    pub(in crate::raft) fn new(clock: Clock, entropy: Entropy) -> Gaps {
        Gaps { clock, entropy, settled: Some(FIRST_TERM), last_batch: (clock.monotonic(), clock.unix_ms()) }
    }

    /// Returns the writer and the encoded command with which the next batch of `term` must begin, if there is one.
    ///
    /// # Errors
    /// The random source of the system failed.
    pub(in crate::raft) fn due(&mut self, term: u64) -> Result<Option<(Writer, Vec<u8>)>, getrandom::Error> {
        let now = (self.clock.monotonic(), self.clock.unix_ms());
        let (before, before_ms) = std::mem::replace(&mut self.last_batch, now);
        let expected_ms = u128::from(before_ms) + (now.0 - before).as_millis();
        if expected_ms.abs_diff(now.1.into()) >= u128::from(CLOCK_STEP_MS_MIN) {
            self.settled = None;
        }
        if self.settled == Some(term) {
            return Ok(None);
        }
        let commands = postcard::to_vec(&Command::SkipNumbers { gap_id: self.entropy.bytes()? })
            .expect("postcard writes every command into a growing buffer");
        // The node's own writer numbers its commands elsewhere. No other writer has this id, because it is random.
        let writer = Writer { device: u64::from_be_bytes(self.entropy.bytes()?) >> 1, epoch: 1 };
        Ok(Some((writer, commands)))
    }

    /// Records that a gap of `term` is applied.
    pub(in crate::raft) fn applied(&mut self, term: u64) {
        self.settled = Some(term);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn gaps() -> Gaps {
        Gaps::new(Clock::manual(1 << 40), Entropy::seeded(1))
    }

    #[test]
    fn each_term_after_the_first_proposes_a_gap_until_one_is_applied() {
        let mut gaps = gaps();
        assert_eq!(gaps.due(FIRST_TERM).unwrap(), None);
        let [first, second] = [(); 2].map(|()| gaps.due(2).unwrap().unwrap());
        assert_ne!(first.1, second.1);
        gaps.applied(2);
        gaps.clock.advance(Duration::from_hours(24));
        assert_eq!(gaps.due(2).unwrap(), None);
        assert!(gaps.due(3).unwrap().is_some());
    }

    #[test]
    fn step_of_the_wall_clock_causes_a_gap_within_a_term() {
        for (step_ms, is_due) in [(CLOCK_STEP_MS_MIN - 1, false), (CLOCK_STEP_MS_MIN, true)] {
            let mut gaps = gaps();
            gaps.last_batch.1 -= step_ms;
            assert_eq!(gaps.due(FIRST_TERM).unwrap().is_some(), is_due);
        }
    }
}
