//! The cluster record with the recovery passphrase.

use serde::{Deserialize, Serialize};

use super::file::Digest;
use crate::cluster_records::{Record, RecordId};

/// Number of former passphrases that are recognised.
const FORMER_MAX: usize = 16;

/// Where the cluster's passphrase comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Origin {
    /// A server has generated it, because there was none.
    Generated,
    /// It was in the file of a server when that first compared its file with the record.
    Found,
    /// An operator has changed it.
    Changed,
}

/// The public part of the record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Provenance {
    pub(super) origin: Origin,
    /// Whether a person has chosen it, or was shown it.
    pub(super) is_known: bool,
}

/// The encrypted part of the record.
#[derive(Serialize, Deserialize)]
pub(super) struct Shared {
    pub(super) passphrase: String,
    /// The passphrases that it has replaced, the newest last. An outdated file must not bring a stolen one back.
    pub(super) former: Vec<Digest>,
}

impl Record for Provenance {
    const ID: RecordId = RecordId::Passphrase;
    type Secret = Shared;
}

impl Shared {
    pub(super) fn replacing(old: Option<&Shared>, passphrase: &str) -> Shared {
        let mut former = Vec::new();
        if let Some(old) = old {
            former.extend_from_slice(&old.former[old.former.len().saturating_sub(FORMER_MAX - 1)..]);
            former.push(Digest::of(&old.passphrase));
        }
        Shared { passphrase: passphrase.to_owned(), former }
    }
}
