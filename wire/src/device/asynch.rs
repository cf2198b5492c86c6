//! Async driver: waits for the next event on an `embedded-io-async` port, with any executor.

use core::future::{pending, poll_fn, ready};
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
/// Every wait for the port ends at a timeout of the connection, which then ends in [`Event::Lost`].
///
/// # Cancel safety
/// The future may be dropped at any time, as in a `select` with a button and a timer. That requires the same of the port's
/// `read`, `write` and `flush`, as with Embassy's buffered UARTs and TCP sockets.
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
        let has_output = !endpoint.peek_transmit(now).is_empty();
        if now >= until && !has_output {
            return Ok(None);
        }
        let deadline = endpoint.poll_timeout().map_or(until, |at| at.min(until));
        let Some(progress) = before(transfer(endpoint, port, now), timer.at(deadline)).await else {
            if deadline == until {
                return Ok(None);
            }
            continue;
        };
        match progress.map_err(IoError::Port)? {
            Progress::Written(count) => endpoint.consume(count),
            // A single byte is always taken, so this loop needs no buffer.
            Progress::Read(byte) => _ = endpoint.handle_bytes(&[byte], timer.now()),
            Progress::Closed => endpoint.device().handle_closed(),
        }
    }
}

/// Result of one operation on the port.
enum Progress {
    Written(usize),
    Read(u8),
    Closed,
}

/// Reads a byte, or writes some of the endpoint's output. It never completes while there is no connection.
async fn transfer<'b, P: Read + Write>(
    endpoint: &mut impl Endpoint<'b>,
    port: &mut P,
    now: Millis,
) -> Result<Progress, P::Error> {
    if !endpoint.device().is_connected() {
        return pending().await;
    }
    // What has arrived comes first. On a slow link, retransmissions can keep a socket's flush from ever completing.
    if let Some(progress) = before(read(port), ready(())).await {
        return progress;
    }
    let output = endpoint.peek_transmit(now);
    if !output.is_empty() {
        let count = port.write(output).await?;
        return Ok(if count == 0 { Progress::Closed } else { Progress::Written(count) });
    }
    // An earlier flush may have been cancelled, and one that has nothing to do returns at once.
    port.flush().await?;
    read(port).await
}

async fn read<P: Read>(port: &mut P) -> Result<Progress, P::Error> {
    let mut byte = [0];
    let count = port.read(&mut byte).await?;
    Ok(if count == 0 { Progress::Closed } else { Progress::Read(byte[0]) })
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
