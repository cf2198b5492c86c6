//! The apply thread: the only writer of `state.db`.
//!
//! An entry is answered as soon as it is applied, because the log has it on disk. Its transaction stays open for the
//! entries of the next [`UNPUBLISHED_FOR`], which mostly change the same pages. The commit *publishes* them to other
//! connections. A reader that must see everything that anybody was answered calls [`ApplyThread::publish`] first (ADR 39).

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use wire::replication::command::Outcome;

use super::disk_trouble::Alarm;
use super::entry::LogEntry;
use super::entry::Position;
use super::make_way;
use super::publishing::Publishing;
use super::snapshot::SnapshotFile;
use super::state::{ApplyError, CopyError, OpenState, StateDb};
use crate::env::Clock;
use crate::limits::{APPLY_JOBS_MAX, APPLY_NICE, UNPUBLISHED_FOR};

const CANNOT_APPLY: &str = "cannot apply to state.db";

/// Callback that receives the result of a job. It is dropped if the thread fails before that.
pub type Done<T> = Box<dyn FnOnce(Result<T, ApplyFailed>) + Send>;

/// Errors of a job. The state is then as it was last published. The node must stop, because a replica that is unsure of
/// its state must not vote.
#[derive(Debug, thiserror::Error)]
pub enum ApplyFailed {
    /// The snapshot could not be installed.
    #[error(transparent)]
    Install(#[from] CopyError),
    /// The apply thread has ended, and has raised the alarm.
    #[error("the apply thread is gone")]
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
    publishing: Arc<Publishing>,
}

impl ApplyThread {
    /// Starts the thread with an open database. The thread reports failures to `alarm`.
    ///
    /// # Errors
    /// The error of the system when a thread cannot be started, or that of SQLite.
    pub fn start(state: StateDb, alarm: Alarm, clock: Clock) -> io::Result<Self> {
        Self::publishing_after(UNPUBLISHED_FOR, state, alarm, clock)
    }

    fn publishing_after(unpublished_for: Duration, mut state: StateDb, alarm: Alarm, clock: Clock) -> io::Result<Self> {
        state.keep_log_short(alarm.clone())?;
        let (jobs, queue) = sync_channel(APPLY_JOBS_MAX);
        let publishing = Arc::<Publishing>::default();
        let worker = Applier { queue, publishing: publishing.clone(), unpublished_for, alarm, clock };
        std::thread::Builder::new().name("apply".into()).spawn(move || worker.run(state))?;
        Ok(ApplyThread { jobs, publishing })
    }

    /// Returns once other connections see every entry that was answered before the call. Returns `false` if the disk has
    /// failed, or hangs for [`crate::limits::PUBLISH_PATIENCE`].
    pub async fn publish(&self) -> bool {
        // If the queue is full, the transaction ends by its age.
        self.publishing.wait(|| drop(self.jobs.try_send(ApplyJob::Publish))).await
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

/// The thread's own side.
struct Applier {
    queue: Receiver<ApplyJob>,
    publishing: Arc<Publishing>,
    unpublished_for: Duration,
    alarm: Alarm,
    clock: Clock,
}

impl Applier {
    fn run(self, mut state: StateDb) {
        make_way(APPLY_NICE);
        let mut next = None;
        while let Some(job) = next.take().or_else(|| self.wait(&mut state)) {
            match job {
                ApplyJob::Position(done) => done(Ok((state.applied(), state.membership()))),
                ApplyJob::Apply(first) => {
                    self.publishing.begin();
                    let ended = state.in_transaction(|open| self.apply_from(first, open));
                    let ended = ended.inspect_err(|error| self.alarm.raise(CANNOT_APPLY, error));
                    self.publishing.end(ended.is_ok());
                    // After a failure the state lacks entries that were answered, so no later one may follow them.
                    let Ok(other) = ended else { return };
                    next = other;
                    self.report(state.tend());
                }
                ApplyJob::Install(file, done) => {
                    let installed = state.install_checked(file.path()).map_err(ApplyFailed::from);
                    done(
                        installed
                            .inspect_err(|error| self.alarm.raise("cannot install a snapshot into state.db", error)),
                    );
                }
                ApplyJob::Publish => {}
            }
        }
    }

    /// Sweeps until a job comes. Returns `None` when the last handle is gone.
    fn wait(&self, state: &mut StateDb) -> Option<ApplyJob> {
        while let Some(pause) = state.sweep_due(self.clock.monotonic()) {
            match self.queue.recv_timeout(pause) {
                Err(RecvTimeoutError::Timeout) => self.report(state.sweep(&self.alarm)),
                job => return job.ok(),
            }
        }
        self.queue.recv().ok()
    }

    /// Applies entries for the time of one transaction. Another job ends that time, and is returned.
    fn apply_from(&self, first: Entries, open: &mut OpenState<'_, '_>) -> Result<Option<ApplyJob>, ApplyError> {
        let until = self.clock.monotonic() + self.unpublished_for;
        let mut next = Some(ApplyJob::Apply(first));
        while let Some(ApplyJob::Apply(Entries { entries, done })) = next {
            let applied = open.apply(entries.iter().map(LogEntry::as_wire));
            // The alarm comes before `done` is dropped, so that the node ends with the true reason.
            let applied = applied.inspect_err(|error| self.alarm.raise(CANNOT_APPLY, error))?;
            done(Ok(applied.into_iter().map(|entry| entry.outcomes).collect()));
            open.work_ahead()?;
            let left = until.checked_duration_since(self.clock.monotonic());
            next = left.and_then(|left| self.queue.recv_timeout(left).ok());
        }
        Ok(next)
    }

    fn report(&self, written: Result<(), ApplyError>) {
        if let Err(error) = written {
            self.alarm.raise("cannot write state.db", &error);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use tempfile::TempDir;

    use super::*;
    use crate::chat::tests::log_id;
    use crate::storage::entry::LogPayload;
    use crate::storage::query::StateReader;

    struct Scene {
        thread: ApplyThread,
        reader: StateReader,
        alarm: Alarm,
        _directory: TempDir,
    }

    impl Scene {
        fn publishing_after(time: Duration) -> Scene {
            let (directory, alarm) = (tempfile::tempdir().unwrap(), Alarm::default());
            let path = directory.path().join("state.db");
            let state = StateDb::open(&path).unwrap();
            let thread = ApplyThread::publishing_after(time, state, alarm.clone(), Clock::system()).unwrap();
            Scene { thread, reader: StateReader::open(&path).unwrap(), alarm, _directory: directory }
        }

        /// Applies an entry, and returns whether that was answered with success.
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
    async fn entries_are_answered_before_the_commit_and_visible_to_a_reader_that_asks() {
        let scene = Scene::publishing_after(NEVER);
        assert!(scene.thread.publish().await, "with nothing to publish");
        for (first, before) in [(1, None), (3, Some(2))] {
            assert!(scene.apply(first) && scene.apply(first + 1));
            assert_eq!(scene.visible(), before);
            assert!(scene.thread.publish().await);
            assert_eq!(scene.visible(), Some(first + 1));
        }
    }

    #[test]
    fn a_transaction_ends_by_its_age_although_entries_keep_coming() {
        let scene = Scene::publishing_after(Duration::from_millis(1));
        assert!((1..100_000).any(|index| scene.apply(index) && scene.visible().is_some()));
    }

    #[tokio::test]
    async fn after_a_failure_no_reader_is_shown_a_state_without_the_answered_entries() {
        let scene = Scene::publishing_after(NEVER);
        assert!(scene.apply(1));
        assert!(!scene.apply(1), "it is out of order");
        assert!(scene.alarm.reason().is_some());
        assert!(!scene.thread.publish().await);
        assert!(!scene.apply(2), "it would follow an entry that was rolled back");
        assert_eq!(scene.visible(), None);
    }
}
