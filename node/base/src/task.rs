//! Starts tokio tasks.

use std::pin::Pin;

use tokio::task::JoinHandle;

/// [`tokio::spawn`] for a boxed future.
///
/// tokio's task code is compiled four times for each type of future. Erasing the type leaves one set of copies for
/// each type of output, and costs one allocation per task.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let erased: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
    tokio::spawn(erased)
}
