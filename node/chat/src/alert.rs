//! The identity of alerts, by which a repeat is told from another emergency (docs/adr/0079).

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// Keys in one [`Alert`]. Tied to the cluster version.
pub const ALERT_KEYS_MAX: usize = 1024;

/// Identifies a fault among those that one sender reports in one room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertKey(pub [u8; 16]);

impl AlertKey {
    /// The key for a name, which may be a monitor's id, a word that the sender has chosen, or a whole text.
    pub fn of(name: &str) -> AlertKey {
        let digest: [u8; 32] = Sha256::digest(name).into();
        AlertKey(std::array::from_fn(|index| digest[index]))
    }
}

/// What a message in an alarm room reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Alert {
    /// Somebody has pressed a button, which is never a repeat.
    Press,
    /// The state of faults that have a key. Alertmanager reports a whole group at once.
    Report {
        /// The faults that are present.
        firing: Vec<AlertKey>,
        /// The faults that are over.
        recovered: Vec<AlertKey>,
    },
    /// Some fault is over, and the sender does not say which.
    Recovery,
}

impl Alert {
    /// The report of one fault with this name.
    pub fn firing(name: &str) -> Alert {
        Alert::Report { firing: vec![AlertKey::of(name)], recovered: Vec::new() }
    }

    /// The report that the fault with this name is over.
    pub fn recovered(name: &str) -> Alert {
        Alert::Report { firing: Vec::new(), recovered: vec![AlertKey::of(name)] }
    }

    /// Whether it has at most [`ALERT_KEYS_MAX`] keys.
    pub fn is_bounded(&self) -> bool {
        match self {
            Alert::Press | Alert::Recovery => true,
            Alert::Report { firing, recovered } => firing.len() + recovered.len() <= ALERT_KEYS_MAX,
        }
    }
}
