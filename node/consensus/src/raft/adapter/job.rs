//! Waiting for the storage threads.

use std::io;

use tokio::sync::oneshot;

/// Hands a job to the log or apply thread, and waits for its result.
pub(super) async fn ask<T: Send + 'static>(start: impl FnOnce(Box<dyn FnOnce(T) + Send>)) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    start(Box::new(move |value| drop(done.send(value))));
    result.await.map_err(|_| io::Error::other("a storage thread has exited"))
}
