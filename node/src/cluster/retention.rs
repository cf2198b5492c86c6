//! The retention that an operator has confirmed on this node, in the file `retention` of the data directory.
//!
//! A flag or a configuration file can change without anybody seeing what the new value deletes. So `message-days` takes
//! effect only after the operator has confirmed that loss in `node reload`, or if it was set at bootstrap.

use std::fs;

use super::identity::{DataDir, IdentityError};

/// File with the confirmed number of days, in decimal.
const RETENTION: &str = "retention";

impl DataDir {
    /// Records that `message-days` is now `days`, and returns the confirmed number of days, 0 if there is none.
    ///
    /// Without a new confirmation that number only grows, so a return to an earlier, shorter value is confirmed again.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record_retention(&self, days: u32, is_confirmed: bool) -> Result<u32, IdentityError> {
        // A file that cannot be read confirms nothing.
        let before: u32 = fs::read_to_string(self.file(RETENTION)).map_or(0, |text| text.trim().parse().unwrap_or(0));
        let confirmed = match (is_confirmed, before, days) {
            (true, ..) => days,
            (false, 0, _) | (false, _, 0) => 0,
            (false, ..) => before.max(days),
        };
        if confirmed != before {
            self.write(RETENTION, 0o600, format!("{confirmed}\n").as_bytes())?;
        }
        Ok(confirmed)
    }
}

#[cfg(test)]
mod tests {
    use crate::cluster::identity::tests::bootstrapped;

    #[test]
    fn only_a_confirmation_shortens_the_retention() {
        let (_directory, data, _) = bootstrapped();
        let steps = [(30, false, 0), (30, true, 30), (3, false, 30), (90, false, 90), (30, false, 90), (0, false, 0)];
        for (days, is_confirmed, expected) in steps.into_iter().chain([(90, false, 0)]) {
            assert_eq!(data.record_retention(days, is_confirmed).unwrap(), expected, "{days} {is_confirmed}");
        }
    }
}
