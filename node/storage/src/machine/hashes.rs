//! Recent state hashes, which replicas compare in the divergence check.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

/// Hashes that a replica keeps. Replicas that lag by some thousands of entries still find one in common.
pub const STATE_HASHES_KEPT: usize = 16;

/// Every replica records its state hash once per this many entries.
const STATE_COMPARED_ENTRIES: u64 = 256;

/// Index of an applied entry, and the hash of the state after it.
pub type StateHash = (u64, [u8; 32]);

/// The newest hashes of this replica. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Hashes(Arc<Mutex<RecentHashes>>);

#[derive(Debug, Default)]
struct RecentHashes {
    history: VecDeque<StateHash>,
    last: Option<StateHash>,
}

impl Hashes {
    /// Whether every replica keeps the hash after this entry.
    pub(crate) fn is_kept(index: u64) -> bool {
        index.is_multiple_of(STATE_COMPARED_ENTRIES)
    }

    /// Adds the hashes of applied entries. `kept` holds those that [`Hashes::is_kept`] selects, and `last` that of the
    /// last entry.
    pub(crate) fn applied(&self, kept: Vec<StateHash>, last: Option<StateHash>) {
        let mut state = self.lock();
        state.history.extend(kept);
        while state.history.len() > STATE_HASHES_KEPT {
            state.history.pop_front();
        }
        state.last = last;
    }

    /// Drops all kept hashes, because a snapshot has replaced the state. `last` belongs to the new state.
    pub(crate) fn replaced(&self, last: Option<StateHash>) {
        let mut state = self.lock();
        state.history.clear();
        state.last = last;
    }

    /// The hashes that can be compared, oldest first.
    pub fn recent(&self) -> Vec<StateHash> {
        let state = self.lock();
        let last = state.last.filter(|last| state.history.back() != Some(last));
        state.history.iter().copied().chain(last).collect()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, RecentHashes> {
        self.0.lock().expect("nobody panics while holding this lock")
    }
}
