//! Numbers under which a message is proposed although there is no room for it.
//!
//! Such a message goes to the log as a command without content, which only uses up its number. If the number was used
//! before, that yields the first write's outcome, and nothing shows whether it was this message. So the client is asked
//! to send it again, and then it goes to the log whole. The rules compare it, and store nothing either way.

use std::collections::BTreeMap;

use crate::limits::REPEATING_DEVICES_MAX;

/// Highest number that has turned out to be used, by device.
#[derive(Debug, Default)]
pub(super) struct UsedNumbers(BTreeMap<u64, u64>);

impl UsedNumbers {
    pub(super) fn note(&mut self, device: u64, seq: u64) {
        if self.0.len() >= REPEATING_DEVICES_MAX {
            self.0.clear();
        }
        self.0.entry(device).and_modify(|used| *used = seq.max(*used)).or_insert(seq);
    }

    pub(super) fn contains(&self, device: u64, seq: u64) -> bool {
        self.0.get(&device).is_some_and(|&used| seq <= used)
    }
}
