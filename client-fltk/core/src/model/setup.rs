//! What the first administrator has told this device about setting up the cluster.

use serde::{Deserialize, Serialize};

use super::{Model, Record};

/// Table with a row for each [`SetupFlag`] that is set. It is stored like the synced tables, but never leaves the device.
pub(super) const FLAGS: &str = "local_setup_flags";

/// A fact about the setup that the cluster does not know. The numbers are keys on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetupFlag {
    /// The user is reminded of the checklist. It is set when the first administrator signs up.
    Reminder = 1,
    /// The user wants no further servers.
    EnoughServers = 2,
    /// The user has confirmed that the recovery passphrase is in a safe place.
    PassphraseKept = 3,
}

impl SetupFlag {
    /// The local record that sets or clears the flag.
    #[must_use]
    pub fn record(self, is_set: bool) -> Record {
        Record { table: FLAGS.to_owned(), key: self as u64, value: is_set.into() }
    }
}

impl Model {
    /// Whether a flag is set on this device.
    #[must_use]
    pub fn has_setup_flag(&self, flag: SetupFlag) -> bool {
        self.records.get(FLAGS, flag as u64) != 0
    }
}
