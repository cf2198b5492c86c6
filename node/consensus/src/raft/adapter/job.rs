//! Lets async code wait for the result of a job on one of the storage threads.

use std::io;

use tokio::sync::oneshot;

/// Runs a job on the log thread or the apply thread, and waits for its result. `start` must queue the job, and is given
/// the callback that delivers the result.
pub(super) async fn ask<T: Send + 'static>(start: impl FnOnce(Box<dyn FnOnce(T) + Send>)) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    start(Box::new(move |value| drop(done.send(value))));
    result.await.map_err(|_| io::Error::other("a storage thread has exited"))
}
