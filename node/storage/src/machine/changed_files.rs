//! The ids of the files whose rows have changed, on their way from the apply thread to file storage.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

/// Ids that are remembered. Beyond that, all files count as changed, so the apply thread never waits.
const IDS_MAX: usize = 1 << 16;

/// A set of file ids that wakes its one consumer. At first all files count as changed. Clones share the set.
#[derive(Debug, Clone, Default)]
pub struct ChangedFiles(Arc<(Mutex<Option<BTreeSet<u64>>>, Notify)>);

impl ChangedFiles {
    /// Adds ids.
    pub fn note(&self, ids: impl IntoIterator<Item = u64>) {
        let mut changed = self.0.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = &mut *changed {
            known.extend(ids);
        }
        changed.take_if(|known| known.len() > IDS_MAX);
        self.0.1.notify_one();
    }

    /// Marks all files as changed.
    pub fn note_all(&self) {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.0.1.notify_one();
    }

    /// Empties the set, and returns what it held. `None` stands for all files.
    pub fn take(&self) -> Option<BTreeSet<u64>> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner).replace(BTreeSet::new())
    }

    /// Returns once something was noted since the last call returned.
    pub async fn noted(&self) {
        self.0.1.notified().await;
    }
}
