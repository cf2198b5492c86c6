//! The pushes that the [cursor](super::sender::Cursor) has passed although they were not delivered: retries, follow-ups
//! that wait to be merged, and those for a service that is down. A new leader scans the same changes again for them alone.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::cluster_records::{Record, RecordId};

/// Most pushes that the record names. It is written every few seconds, so it has to stay small.
const NAMED_MAX: usize = 512;

/// The replicated list of deferred pushes.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Backlog {
    /// The change number after which their messages are found; `None` if there are no such pushes.
    pub(super) after: Option<u64>,
    /// The device and the conversation of each. `None` stands for all, because a repeated push is better than a lost one.
    named: Option<BTreeSet<(u64, u64)>>,
}

impl Record for Backlog {
    const ID: RecordId = RecordId::PushBacklog;
    type Secret = ();
}

impl Backlog {
    /// Lists pushes, each by its device and conversation, and the change number after which it was found.
    pub(super) fn of(pushes: impl Iterator<Item = ((u64, u64), u64)>) -> Backlog {
        let (named, cursors): (BTreeSet<_>, Vec<_>) = pushes.unzip();
        let named = (1..=NAMED_MAX).contains(&named.len()).then_some(named);
        Backlog { after: cursors.into_iter().min(), named }
    }

    pub(super) fn includes(&self, device: u64, conversation: u64) -> bool {
        self.named.as_ref().is_none_or(|named| named.contains(&(device, conversation)))
    }
}
