//! The wait for the next event, over a port of `embedded-io-async` and with any executor.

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
    /// The present moment.
    fn now(&self) -> Millis;

    /// Ends at `moment`, or at once if that has passed.
    fn at(&mut self, moment: Millis) -> impl Future<Output = ()>;
}

/// Stores, writes and reads until there is an event, or `None` at the moment `until`. [`Event::Store`] is never returned.
///
/// A read that is dropped must lose no byte, as with buffered UARTs and sockets. This future itself is awaited to its
/// end, because it may be in the middle of a write.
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
        let (bytes, mut byte) = (endpoint.poll_transmit(now), [0]);
        if !bytes.is_empty() {
            port.write_all(bytes).await.map_err(IoError::Port)?;
            port.flush().await.map_err(IoError::Port)?;
            continue;
        }
        if now >= until {
            return Ok(None);
        }
        let alarm = timer.at(endpoint.poll_timeout().map_or(until, |at| at.min(until)));
        if !endpoint.device().is_connected() {
            alarm.await;
            continue;
        }
        match before(port.read(&mut byte), alarm).await.transpose().map_err(IoError::Port)? {
            Some(0) => endpoint.device().handle_closed(),
            // A single byte is always taken, so this loop needs no buffer.
            Some(_) => _ = endpoint.handle_bytes(&byte, timer.now()),
            None => {}
        }
    }
}

/// Result of `work`, unless `alarm` ends first.
async fn before<T>(work: impl Future<Output = T>, alarm: impl Future<Output = ()>) -> Option<T> {
    let (mut work, mut alarm) = (pin!(work), pin!(alarm));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Some(done)),
        Poll::Pending => alarm.as_mut().poll(context).map(|()| None),
    })
    .await
}
