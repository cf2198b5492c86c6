//! Threads for blocking file I/O.

use std::{io, thread};

use node_storage::lower_thread_priority;
use tokio::sync::{mpsc, oneshot};

/// Nice value of the disk threads. They run at a low priority, so that hashing a large file does not delay messages.
const FILES_NICE: i32 = 7;

/// Capacity of a thread's job queue. When it is full, callers wait in FIFO order. Each transfer submits one job at a
/// time, so transfers share the thread fairly.
const JOBS_MAX: usize = 16;

type Job<S> = Box<dyn FnOnce(&mut S) + Send>;

/// Handle of a thread that owns an `S` and runs jobs on it. The thread exits when the handle is dropped.
pub(super) struct DiskThread<S>(mpsc::Sender<Job<S>>);

impl<S: Send + 'static> DiskThread<S> {
    pub(super) fn start(name: &str, mut state: S) -> io::Result<DiskThread<S>> {
        let (jobs, mut queue) = mpsc::channel::<Job<S>>(JOBS_MAX);
        thread::Builder::new().name(name.to_owned()).spawn(move || {
            lower_thread_priority(FILES_NICE);
            while let Some(job) = queue.blocking_recv() {
                job(&mut state);
            }
        })?;
        Ok(DiskThread(jobs))
    }

    /// Runs `job` after all earlier ones.
    pub(super) async fn run<T: Send + 'static>(&self, job: impl FnOnce(&mut S) -> T + Send + 'static) -> T {
        let (done, result) = oneshot::channel();
        let _ = self.0.send(Box::new(move |state| drop(done.send(job(state))))).await;
        match result.await {
            Ok(result) => result,
            // The thread has panicked, which ends the process.
            Err(_) => std::future::pending().await,
        }
    }
}
