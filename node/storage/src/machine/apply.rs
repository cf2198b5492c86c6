//! The apply thread: the only writer of `state.db`.
//!
//! An entry is acknowledged as soon as it is applied, because it is already durable in the Raft log. Its transaction
//! stays open for the entries of the next [`APPLY_COMMIT_DELAY`], which mostly change the same pages (group commit).
//! The commit *publishes* them to other connections. A reader that must see every acknowledged write calls
//! [`ApplyThread::publish`] first (ADR 39).

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use wire::replication::command::Outcome;

use super::commit_wait::CommitWait;
use super::snapshot::SnapshotFile;
use super::state::{ApplyError, OpenState, StateDb, StateFileError};
use crate::fault::FaultLatch;
use crate::lower_thread_priority;
use crate::raft_log::entry::LogEntry;
use crate::raft_log::entry::Position;
use node_base::env::Clock;

/// Maximum queued jobs of the apply thread. openraft has one in flight at a time.
const APPLY_JOBS_MAX: usize = 16;

/// How long applied entries share one SQLite transaction, unless a read needs them. The rows of a device and of a
/// conversation are written once in this time, however many messages they have.
const APPLY_COMMIT_DELAY: Duration = Duration::from_millis(200);

/// Writes after which a transaction is committed early. They dirty half of the writer's page cache or more, and the next
/// entry waits for the commit.
const APPLY_COMMIT_WRITES: usize = 4096;

/// Niceness of the apply thread. It is low: clients wait for this thread too, and on a machine with other work it must
/// go on.
const APPLY_NICE: i32 = 2;

const CANNOT_APPLY: &str = "cannot apply to state.db";

/// Callback that receives the result of a job. It is dropped if the thread fails before that.
pub type Done<T> = Box<dyn FnOnce(Result<T, ApplyFailed>) + Send>;

/// Errors of a job. The state is left as of the last commit. The node must stop, because a replica whose state is in
/// doubt must not vote.
#[derive(Debug, thiserror::Error)]
pub enum ApplyFailed {
    /// The snapshot could not be installed.
    #[error(transparent)]
    Install(#[from] StateFileError),
    /// The apply thread has exited after raising a storage fault.
    #[error("the apply thread has exited")]
    Gone,
}

/// Entries to apply, and the receiver of their outcomes.
struct Entries {
    entries: Vec<LogEntry>,
    done: Done<Vec<Vec<Vec<Outcome>>>>,
}

enum ApplyJob {
    Position(Done<Position>),
    Apply(Entries),
    Install(SnapshotFile, Done<()>),
    /// A reader waits for the open transaction.
    Publish,
}

/// Handle to the apply thread, which ends with the last handle.
#[derive(Debug, Clone)]
pub struct ApplyThread {
    jobs: SyncSender<ApplyJob>,
    commit_wait: Arc<CommitWait>,
}

impl ApplyThread {
    /// Starts the thread with an open database. The thread reports failures to `fault_latch`.
    ///
    /// # Errors
    /// The error of the system when a thread cannot be started, or that of SQLite.
    pub fn start(state: StateDb, fault_latch: FaultLatch, clock: Clock) -> io::Result<Self> {
        Self::with_commit_interval(APPLY_COMMIT_DELAY, state, fault_latch, clock)
    }

    fn with_commit_interval(
        commit_interval: Duration,
        mut state: StateDb,
        fault_latch: FaultLatch,
        clock: Clock,
    ) -> io::Result<Self> {
        state.start_checkpoint_thread(fault_latch.clone())?;
        let (jobs, queue) = sync_channel(APPLY_JOBS_MAX);
        let commit_wait = Arc::<CommitWait>::default();
        let worker = Applier { queue, commit_wait: commit_wait.clone(), commit_interval, fault_latch, clock };
        std::thread::Builder::new().name("apply".into()).spawn(move || worker.run(state))?;
        Ok(ApplyThread { jobs, commit_wait })
    }

    /// Waits until other connections see every entry acknowledged before the call. Returns `false` if the disk has
    /// failed, or stalls for longer than the commit wait timeout.
    pub async fn publish(&self) -> bool {
        // If the queue is full, the transaction still commits when its interval expires.
        self.commit_wait.wait(|| drop(self.jobs.try_send(ApplyJob::Publish))).await
    }

    /// Passes the last applied entry and the members to `done`, once they are published.
    pub fn position(&self, done: Done<Position>) {
        self.send(ApplyJob::Position(done));
    }

    /// Applies entries. For each entry `done` receives one list of outcomes per run.
    pub fn apply(&self, entries: Vec<LogEntry>, done: Done<Vec<Vec<Vec<Outcome>>>>) {
        self.send(ApplyJob::Apply(Entries { entries, done }));
    }

    /// Replaces the state by a snapshot.
    pub fn install(&self, file: SnapshotFile, done: Done<()>) {
        self.send(ApplyJob::Install(file, done));
    }

    fn send(&self, job: ApplyJob) {
        if let Err(gone) = self.jobs.send(job) {
            match gone.0 {
                ApplyJob::Position(done) => done(Err(ApplyFailed::Gone)),
                ApplyJob::Apply(Entries { done, .. }) => done(Err(ApplyFailed::Gone)),
                ApplyJob::Install(_, done) => done(Err(ApplyFailed::Gone)),
                ApplyJob::Publish => {}
            }
        }
    }
}

/// State of the apply thread.
struct Applier {
    queue: Receiver<ApplyJob>,
    commit_wait: Arc<CommitWait>,
    commit_interval: Duration,
    fault_latch: FaultLatch,
    clock: Clock,
}

impl Applier {
    fn run(self, mut state: StateDb) {
        lower_thread_priority(APPLY_NICE);
        let mut next = None;
        while let Some(job) = next.take().or_else(|| self.wait(&mut state)) {
            match job {
                ApplyJob::Position(done) => done(Ok((state.applied(), state.membership()))),
                ApplyJob::Apply(first) => {
                    self.commit_wait.begin();
                    let ended = state.in_transaction(|open| self.apply_from(first, open));
                    let ended = ended.inspect_err(|error| self.fault_latch.raise(CANNOT_APPLY, error));
                    self.commit_wait.end(ended.is_ok());
                    // After a failure the state lacks acknowledged entries, so no later entry may be applied.
                    let Ok(other) = ended else { return };
                    next = other;
                    self.report(state.checkpoint_if_due());
                }
                ApplyJob::Install(file, done) => {
                    let installed = state.install_checked(file.path()).map_err(ApplyFailed::from);
                    done(
                        installed.inspect_err(|error| {
                            self.fault_latch.raise("cannot install a snapshot into state.db", error)
                        }),
                    );
                }
                ApplyJob::Publish => {}
            }
        }
    }

    /// Runs secure erase steps until a job arrives. Returns `None` when the last handle is dropped.
    fn wait(&self, state: &mut StateDb) -> Option<ApplyJob> {
        while let Some(delay) = state.next_erase_in(self.clock.monotonic()) {
            match self.queue.recv_timeout(delay) {
                Err(RecvTimeoutError::Timeout) => self.report(state.secure_erase(&self.fault_latch)),
                job => return job.ok(),
            }
        }
        self.queue.recv().ok()
    }

    /// Applies entries until their transaction is due. Any other job ends it early, and is returned.
    fn apply_from(&self, first: Entries, open: &mut OpenState<'_, '_>) -> Result<Option<ApplyJob>, ApplyError> {
        let until = self.clock.monotonic() + self.commit_interval;
        let mut next = Some(ApplyJob::Apply(first));
        let mut writes = 0;
        while let Some(ApplyJob::Apply(Entries { entries, done })) = next {
            let applied = open.apply(entries.iter().map(LogEntry::as_wire));
            // Raise the fault before `done` is dropped, so that the node exits with the root cause.
            let applied = applied.inspect_err(|error| self.fault_latch.raise(CANNOT_APPLY, error))?;
            writes += applied.iter().flat_map(|entry| &entry.outcomes).map(Vec::len).sum::<usize>();
            done(Ok(applied.into_iter().map(|entry| entry.outcomes).collect()));
            open.write_pending_rows()?;
            let left = until.checked_duration_since(self.clock.monotonic()).filter(|_| writes < APPLY_COMMIT_WRITES);
            next = left.and_then(|left| self.queue.recv_timeout(left).ok());
        }
        Ok(next)
    }

    fn report(&self, written: Result<(), ApplyError>) {
        if let Err(error) = written {
            self.fault_latch.raise("cannot write state.db", &error);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use tempfile::TempDir;

    use super::*;
    use crate::query::StateReader;
    use crate::raft_log::entry::LogPayload;
    use crate::testing::log_id;

    struct Fixture {
        thread: ApplyThread,
        reader: StateReader,
        fault_latch: FaultLatch,
        _directory: TempDir,
    }

    impl Fixture {
        fn with_commit_interval(time: Duration) -> Fixture {
            let (directory, fault_latch) = (tempfile::tempdir().unwrap(), FaultLatch::default());
            let path = directory.path().join("state.db");
            let state = StateDb::open(&path).unwrap();
            let thread = ApplyThread::with_commit_interval(time, state, fault_latch.clone(), Clock::system()).unwrap();
            Fixture { thread, reader: StateReader::open(&path).unwrap(), fault_latch, _directory: directory }
        }

        /// Applies an entry, and returns whether it was acknowledged.
        fn apply(&self, index: u64) -> bool {
            let (done, answer) = channel();
            let entry = LogEntry { log_id: log_id(index), payload: LogPayload::Blank };
            self.thread.apply(vec![entry], Box::new(move |result| done.send(result.is_ok()).unwrap()));
            answer.recv().unwrap_or(false)
        }

        fn visible(&self) -> Option<u64> {
            self.reader.state_hash().unwrap().0.map(|applied| applied.index)
        }
    }

    const NEVER: Duration = Duration::from_hours(1);

    #[tokio::test]
    async fn entries_are_acked_before_commit_and_visible_after_publish() {
        let fixture = Fixture::with_commit_interval(NEVER);
        assert!(fixture.thread.publish().await, "with nothing to publish");
        for (first, before) in [(1, None), (3, Some(2))] {
            assert!(fixture.apply(first) && fixture.apply(first + 1));
            assert_eq!(fixture.visible(), before);
            assert!(fixture.thread.publish().await);
            assert_eq!(fixture.visible(), Some(first + 1));
        }
    }

    #[test]
    fn transaction_commits_after_its_interval_under_constant_load() {
        let fixture = Fixture::with_commit_interval(Duration::from_millis(1));
        assert!((1..100_000).any(|index| fixture.apply(index) && fixture.visible().is_some()));
    }

    #[tokio::test]
    async fn readers_fail_after_acked_entries_are_rolled_back() {
        let fixture = Fixture::with_commit_interval(NEVER);
        assert!(fixture.apply(1));
        assert!(!fixture.apply(1), "it is out of order");
        assert!(fixture.fault_latch.reason().is_some());
        assert!(!fixture.thread.publish().await);
        assert!(!fixture.apply(2), "it would follow an entry that was rolled back");
        assert_eq!(fixture.visible(), None);
    }
}
