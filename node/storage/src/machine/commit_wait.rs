//! Commit wait: lets readers wait until the apply thread commits its open transaction.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::oneshot;

/// How long a reader waits for the apply thread to commit. A commit fsyncs at most once, when the WAL restarts.
const COMMIT_WAIT_TIMEOUT: Duration = Duration::from_secs(2);

/// State shared by the apply thread and the waiting readers.
#[derive(Debug, Default)]
pub(crate) struct CommitWait(Mutex<Phase>);

#[derive(Debug, Default)]
enum Phase {
    /// Other connections see every entry that was applied.
    #[default]
    Published,
    /// A transaction is open, and these readers wait for it, oldest first.
    Open(VecDeque<oneshot::Sender<()>>),
    /// A transaction was rolled back, so the state lacks acknowledged entries.
    Failed,
}

impl CommitWait {
    /// Marks a transaction as open. Must be called before any of its outcomes or effects is reported.
    pub(crate) fn begin(&self) {
        *self.phase() = Phase::Open(VecDeque::new());
    }

    /// Marks the transaction as ended, and wakes the readers in order, or fails them.
    pub(crate) fn end(&self, is_committed: bool) {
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
    pub(crate) async fn wait(&self, ask: impl FnOnce()) -> bool {
        let committed = match &mut *self.phase() {
            Phase::Published => return true,
            Phase::Failed => return false,
            Phase::Open(readers) => {
                if readers.is_empty() {
                    ask();
                }
                // Readers that timed out must not pile up behind a stalled disk.
                while readers.pop_front_if(|reader| reader.is_closed()).is_some() {}
                let (reader, committed) = oneshot::channel();
                readers.push_back(reader);
                committed
            }
        };
        matches!(tokio::time::timeout(COMMIT_WAIT_TIMEOUT, committed).await, Ok(Ok(())))
    }

    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.0.lock().expect("nobody panics while holding this lock")
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn readers_time_out_concurrently_on_a_stalled_disk_and_request_one_commit() {
        let (commit_wait, asked) = (CommitWait::default(), Cell::new(0));
        let wait = || commit_wait.wait(|| asked.set(asked.get() + 1));
        commit_wait.begin();
        assert_eq!(tokio::join!(wait(), wait(), wait()), (false, false, false));
        let commit = async {
            assert_matches!(&*commit_wait.phase(), Phase::Open(readers) if readers.len() == 1);
            commit_wait.end(true);
        };
        assert_eq!(tokio::join!(biased; wait(), commit), (true, ()));
        assert_eq!(asked.get(), 1);
    }
}
