//! The readers that wait for the open transaction of the apply thread.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

use tokio::sync::oneshot;

use crate::limits::PUBLISH_PATIENCE;

/// Meeting point of the apply thread and the readers.
#[derive(Debug, Default)]
pub(super) struct Publishing(Mutex<Phase>);

#[derive(Debug, Default)]
enum Phase {
    /// Other connections see every entry that was applied.
    #[default]
    Published,
    /// A transaction is open, and these readers wait for it, oldest first.
    Open(VecDeque<oneshot::Sender<()>>),
    /// A transaction was rolled back, so the state lacks entries that were answered.
    Failed,
}

impl Publishing {
    /// Notes a transaction, before any outcome or effect of it leaves.
    pub(super) fn begin(&self) {
        *self.phase() = Phase::Open(VecDeque::new());
    }

    /// Notes the end of that transaction, and lets the readers go on in their order, or refuses them.
    pub(super) fn end(&self, is_committed: bool) {
        let next = if is_committed { Phase::Published } else { Phase::Failed };
        let ended = std::mem::replace(&mut *self.phase(), next);
        if let (Phase::Open(readers), true) = (ended, is_committed) {
            for reader in readers {
                // The reader may have left.
                let _ = reader.send(());
            }
        }
    }

    /// Waits for the open transaction, and returns whether it is committed. The first reader of each calls `ask`.
    pub(super) async fn wait(&self, ask: impl FnOnce()) -> bool {
        let committed = match &mut *self.phase() {
            Phase::Published => return true,
            Phase::Failed => return false,
            Phase::Open(readers) => {
                if readers.is_empty() {
                    ask();
                }
                // Readers that have given up must not pile up behind a disk that hangs.
                while readers.pop_front_if(|reader| reader.is_closed()).is_some() {}
                let (reader, committed) = oneshot::channel();
                readers.push_back(reader);
                committed
            }
        };
        matches!(tokio::time::timeout(PUBLISH_PATIENCE, committed).await, Ok(Ok(())))
    }

    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.0.lock().expect("nobody panics while holding this lock")
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn behind_a_disk_that_hangs_readers_give_up_side_by_side_and_ask_once() {
        let (publishing, asked) = (Publishing::default(), Cell::new(0));
        let wait = || publishing.wait(|| asked.set(asked.get() + 1));
        publishing.begin();
        assert_eq!(tokio::join!(wait(), wait(), wait()), (false, false, false));
        let commit = async {
            assert!(matches!(&*publishing.phase(), Phase::Open(readers) if readers.len() == 1));
            publishing.end(true);
        };
        assert_eq!(tokio::join!(biased; wait(), commit), (true, ()));
        assert_eq!(asked.get(), 1);
    }
}
