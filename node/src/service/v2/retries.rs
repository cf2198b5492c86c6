//! Idempotent retries while the disk or the quota is full.
//!
//! A message that cannot be stored goes to the log as a no-op, which only consumes its sequence number. If the number
//! was used before, that yields the first write's outcome, and nothing shows whether it was the same message. So the
//! client is asked to send it again, and then it goes to the log in full. The state machine compares it, and stores
//! nothing either way.

use std::collections::BTreeMap;

/// Devices remembered for having retried a message while the disk was full. A forgotten one only sends it once more.
const RETRYING_DEVICES_MAX: usize = 4096;

/// Highest sequence number that is known to be used, by device.
#[derive(Debug, Default)]
pub(super) struct UsedNumbers(BTreeMap<u64, u64>);

impl UsedNumbers {
    pub(super) fn note(&mut self, device: u64, seq: u64) {
        if self.0.len() >= RETRYING_DEVICES_MAX {
            self.0.clear();
        }
        self.0.entry(device).and_modify(|used| *used = seq.max(*used)).or_insert(seq);
    }

    pub(super) fn contains(&self, device: u64, seq: u64) -> bool {
        self.0.get(&device).is_some_and(|&used| seq <= used)
    }
}
