//! Async driver: waits for the next event on an `embedded-io-async` port, with any executor.

use core::future::poll_fn;
use core::pin::pin;
use core::task::Poll;

use embedded_io_async::{Read, Write};
use embedded_storage::nor_flash::NorFlash;

use super::endpoint::{Endpoint, IoError};
use super::event::Event;
use super::journal::Journal;
use crate::time::Millis;

/// Clock and timer of the executor.
pub trait Timer {
    /// The current time.
    fn now(&self) -> Millis;

    /// Completes at `moment`, or immediately if that has passed.
    fn at(&mut self, moment: Millis) -> impl Future<Output = ()>;
}

/// Stores, writes and reads until there is an event; returns `None` at `until`. [`Event::Store`] is never returned.
///
/// The port's read must be cancel-safe, as with buffered UARTs and sockets. This future is not: await it to completion,
/// because it may be in the middle of a write.
///
/// # Errors
/// [`IoError`] if the port or the flash fails.
pub async fn next<'b, P: Read + Write>(
    endpoint: &mut impl Endpoint<'b>,
    port: &mut P,
    journal: &mut Journal<impl NorFlash>,
    timer: &mut impl Timer,
    until: Millis,
) -> Result<Option<Event>, IoError<P::Error>> {
    loop {
        let now = timer.now();
        if let Some(event) = endpoint.poll_storing(journal, now)? {
            return Ok(Some(event));
        }
        let bytes = endpoint.poll_transmit(now);
        let mut byte = [0];
        if !bytes.is_empty() {
            port.write_all(bytes).await.map_err(IoError::Port)?;
            port.flush().await.map_err(IoError::Port)?;
            continue;
        }
        if now >= until {
            return Ok(None);
        }
        let timeout = timer.at(endpoint.poll_timeout().map_or(until, |at| at.min(until)));
        if !endpoint.device().is_connected() {
            timeout.await;
            continue;
        }
        match before(port.read(&mut byte), timeout).await.transpose().map_err(IoError::Port)? {
            Some(0) => endpoint.device().handle_closed(),
            // A single byte is always taken, so this loop needs no buffer.
            Some(_) => _ = endpoint.handle_bytes(&byte, timer.now()),
            None => {}
        }
    }
}

/// Result of `work`, unless `timeout` completes first.
async fn before<T>(work: impl Future<Output = T>, timeout: impl Future<Output = ()>) -> Option<T> {
    let mut work = pin!(work);
    let mut timeout = pin!(timeout);
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Some(done)),
        Poll::Pending => timeout.as_mut().poll(context).map(|()| None),
    })
    .await
}
