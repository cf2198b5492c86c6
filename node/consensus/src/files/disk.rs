//! Threads for blocking file I/O.

use std::{io, thread};

use node_storage::lower_thread_priority;
use tokio::sync::{mpsc, oneshot};

/// Niceness of the threads. Hashing a large file must not delay text.
const FILES_NICE: i32 = 7;

/// Queued jobs of a thread. Further callers wait in order, and each transfer has one job at a time, so they take turns.
const JOBS_MAX: usize = 16;

type Job<S> = Box<dyn FnOnce(&mut S) + Send>;

/// A thread that owns an `S`, and ends with this handle.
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
