//! Invariants of the verified date: a jump of all clocks makes nothing expire early (docs/adr/0071).
//!
//! The oracle measures ages in true time. A confirmation makes a wrong date official, so it allows an error of that size
//! for the rest of the run. So does every timestamp before the first checkpoint, because the clocks have nothing to be compared with.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use super::messages::Position;
use super::rows::Commands;

/// A wrong time zone counts as no jump. Clocks can be off by one in each direction, one after the other.
const TOLERANCE_MS: u64 = 6 * 60 * 60 * 1000;

/// What is known about dates, as of the newest applied entry. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default)]
pub(crate) struct Dates {
    has_checkpoint: bool,
    /// Largest amount by which an accepted date was later than the true time.
    ahead_ms: u64,
    /// Largest amount by which an accepted date was earlier than the true time.
    behind_ms: u64,
    /// True time at which each message was stored. Imported messages are not listed: their own date is true.
    sent_ms: BTreeMap<Position, u64>,
    /// True time at which each device was added. It cannot have been idle for longer.
    added_ms: BTreeMap<u64, u64>,
}

impl Dates {
    /// Checks the timestamp of an entry. A backdated message would expire as soon as the clocks are corrected.
    pub(crate) fn check_timestamp(&mut self, commands: &Commands<'_>) -> Result<()> {
        let &Commands { time_ms, true_ms, .. } = commands;
        if commands.all.is_empty() {
            return Ok(());
        }
        if !self.has_checkpoint {
            self.accept(time_ms, true_ms);
        }
        ensure!(
            time_ms + self.behind_ms + TOLERANCE_MS >= true_ms,
            "a jump of the clocks backdates nothing: {time_ms} at {true_ms}"
        );
        Ok(())
    }

    /// Checks a new verified date. [`Dates::accept`] must have been called if it is a confirmed one.
    pub(crate) fn checkpoint(&mut self, time_ms: u64, true_ms: u64) -> Result<()> {
        if !self.has_checkpoint {
            self.has_checkpoint = true;
            self.accept(time_ms, true_ms);
        }
        let accepted = true_ms.saturating_sub(self.behind_ms + TOLERANCE_MS)..=true_ms + self.ahead_ms + TOLERANCE_MS;
        ensure!(accepted.contains(&time_ms), "only a confirmation verifies a wrong date: {time_ms} at {true_ms}");
        Ok(())
    }

    /// Records that `time_ms` has become the cluster's date at the true time `true_ms`.
    pub(crate) fn accept(&mut self, time_ms: u64, true_ms: u64) {
        self.ahead_ms = self.ahead_ms.max(time_ms.saturating_sub(true_ms));
        self.behind_ms = self.behind_ms.max(true_ms.saturating_sub(time_ms));
    }

    pub(crate) fn message_sent(&mut self, position: Position, true_ms: u64) {
        self.sent_ms.insert(position, true_ms);
    }

    pub(crate) fn device_added(&mut self, device: u64, true_ms: u64) {
        self.added_ms.insert(device, true_ms);
    }

    /// Checks that a message, which is dated `time_ms`, has outlived its retention period at `true_ms`.
    pub(crate) fn check_expiry(&self, position: Position, time_ms: u64, period_ms: u64, true_ms: u64) -> Result<()> {
        let sent_ms = self.sent_ms.get(&position).copied().unwrap_or(time_ms);
        ensure!(
            self.has_passed(period_ms, sent_ms, true_ms),
            "no message expires early by true time: {position:?} from {sent_ms} at {true_ms}, after {period_ms} ms"
        );
        Ok(())
    }

    /// Checks that a device may have been idle for `period_ms` at `true_ms`.
    pub(crate) fn check_idle_logout(&self, device: u64, period_ms: u64, true_ms: u64) -> Result<()> {
        let added_ms = self.added_ms[&device];
        ensure!(
            self.has_passed(period_ms, added_ms, true_ms),
            "no device expires early by true time: {device} from {added_ms} at {true_ms}, after {period_ms} ms"
        );
        Ok(())
    }

    fn has_passed(&self, period_ms: u64, since_ms: u64, true_ms: u64) -> bool {
        since_ms + period_ms <= true_ms + self.ahead_ms + self.behind_ms + TOLERANCE_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 24 * 60 * 60 * 1000;
    const NOW_MS: u64 = 1000 * DAY_MS;

    #[test]
    fn only_a_confirmed_jump_ages_messages_and_devices() {
        let mut dates = Dates::default();
        dates.checkpoint(NOW_MS, NOW_MS).unwrap();
        dates.message_sent((9, 1), NOW_MS);
        dates.device_added(1, NOW_MS);
        let results = |dates: &mut Dates, days: u64| {
            [
                dates.check_expiry((9, 1), 0, days * DAY_MS, NOW_MS).is_ok(),
                dates.check_idle_logout(1, days * DAY_MS, NOW_MS).is_ok(),
                dates.checkpoint(NOW_MS + days * DAY_MS, NOW_MS).is_ok(),
            ]
        };
        assert_eq!(results(&mut dates, 365), [false; 3]);

        dates.accept(NOW_MS + 400 * DAY_MS, NOW_MS);
        assert_eq!(results(&mut dates, 365), [true; 3]);
        assert_eq!(results(&mut dates, 401), [false; 3]);
    }
}
