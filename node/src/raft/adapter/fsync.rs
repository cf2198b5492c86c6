//! Tracks how much of the log is fsynced, and lets tasks wait for it.
//!
//! openraft counts entries as appended once the log thread has received them, so that the leader's fsync runs in
//! parallel with those of its followers. An entry that could still be lost must have no effect, so these wait for its
//! fsync:
//!
//! * the reply to a leader's append ([`FsyncTracker::all`]), because the leader counts it as a replica;
//! * apply, and therefore every reply to a client ([`FsyncTracker::upto`]);
//! * an append that announces committed entries ([`FsyncTracker::upto`]), because followers then apply them.
//!
//! A vote is fsynced after all earlier entries, because the log thread works in order. After a restart a leader does
//! not resume leading in the same term (`RaftLog::read_vote`). `docs/adr/0008-parallel-leader-fsync.md` shows why that
//! is enough.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use tokio::sync::watch;

/// Bytes of entries received by the log thread but not yet fsynced at which Raft gets backpressure. A single append of
/// maximum size is never blocked.
const LOG_QUEUE_BYTES_MAX: usize = 8 << 20;

/// Fsync progress of the log. Clones share it.
#[derive(Debug, Clone)]
pub struct FsyncTracker {
    state: Arc<watch::Sender<FsyncState>>,
    /// Bytes of entries that the log thread has received and not yet fsynced.
    queued: Arc<AtomicUsize>,
    /// First index of the newest append. It has a channel of its own, because other tasks wait for it than for fsyncs.
    newest: Arc<watch::Sender<u64>>,
    /// Reason for which nothing will be fsynced any more. It has a channel of its own, so that a task that waits for it
    /// does not wake at each fsync.
    failed: Arc<watch::Sender<Option<String>>>,
}

#[derive(Debug, Default)]
struct FsyncState {
    /// Appends that the log thread has received since the start.
    begun: u64,
    /// Number of the last append that is on disk. The log thread works in order.
    done: u64,
    /// Index after the last entry that is on disk.
    end: u64,
    /// Whether the log has failed: nothing will be fsynced any more.
    failed: bool,
}

impl FsyncTracker {
    /// Starts with all entries below `end` on disk.
    pub fn new(end: u64) -> Self {
        let state = Arc::new(watch::Sender::new(FsyncState { end, ..FsyncState::default() }));
        FsyncTracker { state, queued: Arc::default(), newest: Arc::default(), failed: Arc::default() }
    }

    /// Records that the log thread receives an append of entries from `first` on. Returns the number of the append.
    pub(in crate::raft) fn begin(&self, first: u64) -> u64 {
        let mut number = 0;
        self.newest.send_replace(first);
        self.state.send_if_modified(|state| {
            state.begun += 1;
            // Older entries from `first` on were truncated, or are replaced now.
            state.end = state.end.min(first);
            number = state.begun;
            false
        });
        number
    }

    /// Returns once the log thread has received an append that begins after `index`.
    pub(in crate::raft) async fn begun_after(&self, index: u64) {
        self.newest.subscribe().wait_for(|&first| first > index).await.expect("we hold the sender");
    }

    /// Counts bytes of entries that the log thread receives.
    pub(in crate::raft) fn queue(&self, bytes: usize) {
        self.queued.fetch_add(bytes, Relaxed);
    }

    /// Subtracts the bytes once they are fsynced or have failed. Called before [`FsyncTracker::finish`], which wakes
    /// the tasks that wait for capacity.
    pub(in crate::raft) fn unqueue(&self, bytes: usize) {
        self.queued.fetch_sub(bytes, Relaxed);
    }

    /// Backpressure: returns when at most [`LOG_QUEUE_BYTES_MAX`] bytes are queued for the log thread, or when it has
    /// failed. The next append then reports the failure.
    pub(in crate::raft) async fn wait_for_capacity(&self) {
        let _ = self.wait(|_| self.queued.load(Relaxed) <= LOG_QUEUE_BYTES_MAX).await;
    }

    /// Records the result of append `number`. If it succeeded, the entries below the returned index are on disk.
    pub(in crate::raft) fn finish(&self, number: u64, result: io::Result<u64>) {
        if let Err(error) = &result {
            self.failed.send_replace(Some(error.to_string()));
        }
        self.state.send_modify(|state| match result {
            Ok(end) => (state.done, state.end) = (number, end),
            Err(_) => state.failed = true,
        });
    }

    /// Returns once the entries up to `index` are on disk. The caller asks only for entries that will not be truncated.
    ///
    /// # Errors
    /// The log has failed, and the entries will never be on disk.
    pub async fn upto(&self, index: u64) -> io::Result<()> {
        self.wait(|state| state.end > index).await
    }

    /// Returns once everything is on disk that was appended before this call.
    ///
    /// # Errors
    /// The log has failed, and some of it will never be on disk.
    pub async fn all(&self) -> io::Result<()> {
        let begun = self.state.borrow().begun;
        self.wait(|state| state.done >= begun).await
    }

    /// Like [`FsyncTracker::all`], but does not wait for entries after `index`. Unlike [`FsyncTracker::upto`] it also
    /// returns if the log does not reach `index`.
    ///
    /// # Errors
    /// The log has failed, and the entries will never be on disk.
    pub async fn all_upto(&self, index: Option<u64>) -> io::Result<()> {
        let begun = self.state.borrow().begun;
        self.wait(|state| state.done >= begun || index.is_none_or(|index| state.end > index)).await
    }

    async fn wait(&self, enough: impl Fn(&FsyncState) -> bool) -> io::Result<()> {
        let mut changes = self.state.subscribe();
        let state = changes.wait_for(|state| state.failed || enough(state)).await.expect("we hold the sender");
        match enough(&state) {
            true => Ok(()),
            false => Err(io::Error::other(self.failed.borrow().clone().unwrap_or_default())),
        }
    }

    /// Returns the reason once nothing will be fsynced any more.
    pub async fn failed(&self) -> String {
        let mut failed = self.failed.subscribe();
        let failed = failed.wait_for(Option::is_some).await.expect("we hold the sender");
        failed.clone().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn now<F: Future>(future: F) -> Option<F::Output> {
        match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => None,
        }
    }

    #[test]
    fn waiters_block_until_the_fsync() {
        let fsyncs = FsyncTracker::new(5);
        assert!(now(fsyncs.upto(4)).is_some_and(|it| it.is_ok()));
        assert!(now(fsyncs.upto(5)).is_none());
        assert!(now(fsyncs.all()).is_some_and(|it| it.is_ok()), "nothing is pending");
        let (first, second) = (fsyncs.begin(5), fsyncs.begin(6));
        assert!(now(fsyncs.all()).is_none());
        fsyncs.finish(first, Ok(6));
        assert!(now(fsyncs.upto(5)).is_some_and(|it| it.is_ok()));
        assert!(now(fsyncs.all()).is_none(), "the second is pending");
        assert!(now(fsyncs.all_upto(Some(5))).is_some() && now(fsyncs.all_upto(Some(6))).is_none());
        fsyncs.finish(second, Ok(8));
        assert!(now(fsyncs.all()).is_some_and(|it| it.is_ok()));
    }

    #[test]
    fn overwritten_index_is_durable_only_after_the_new_entry_is_fsynced() {
        let fsyncs = FsyncTracker::new(9);
        let append = fsyncs.begin(5);
        assert!(now(fsyncs.upto(4)).is_some());
        assert!(now(fsyncs.upto(5)).is_none());
        fsyncs.finish(append, Ok(6));
        assert!(now(fsyncs.upto(5)).is_some());
        assert!(now(fsyncs.upto(6)).is_none(), "cut off, although it was there once");
    }

    #[test]
    fn full_queue_applies_backpressure_until_the_fsync() {
        let fsyncs = FsyncTracker::new(0);
        assert!(now(fsyncs.wait_for_capacity()).is_some());
        let append = fsyncs.begin(0);
        fsyncs.queue(LOG_QUEUE_BYTES_MAX + 1);
        let mut waits = pin!(fsyncs.wait_for_capacity());
        let mut context = Context::from_waker(Waker::noop());
        assert!(waits.as_mut().poll(&mut context).is_pending());
        fsyncs.unqueue(LOG_QUEUE_BYTES_MAX + 1);
        fsyncs.finish(append, Ok(1));
        assert!(waits.as_mut().poll(&mut context).is_ready());
    }

    #[test]
    fn log_failure_wakes_all_waiters() {
        let fsyncs = FsyncTracker::new(5);
        let append = fsyncs.begin(5);
        assert!(now(fsyncs.failed()).is_none());
        fsyncs.finish(append, Err(io::Error::other("no space left")));
        assert!(now(fsyncs.upto(5)).is_some_and(|it| it.is_err()));
        assert!(now(fsyncs.all()).is_some_and(|it| it.is_err()));
        assert!(now(fsyncs.upto(4)).is_some_and(|it| it.is_ok()), "what is on disk stays there");
        assert_eq!(now(fsyncs.failed()).as_deref(), Some("no space left"));
    }
}
