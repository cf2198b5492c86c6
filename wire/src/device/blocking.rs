//! Blocking driver: one iteration of a main loop on an `embedded-io` port.

use embedded_io::{Read, ReadReady, Write};
use embedded_storage::nor_flash::NorFlash;

use super::endpoint::{Endpoint, IoError};
use super::event::Event;
use super::journal::Journal;
use crate::limits::DEVICE_POLL_BYTES_MAX;
use crate::time::Millis;

/// Stores, writes and reads until there is an event, or nothing more to read. It waits for writes, but never for bytes.
/// [`Event::Store`] is never returned.
///
/// # Errors
/// [`IoError`] if the port or the flash fails.
pub fn poll<'b, P: Read + ReadReady + Write>(
    endpoint: &mut impl Endpoint<'b>,
    port: &mut P,
    journal: &mut Journal<impl NorFlash>,
    now: Millis,
) -> Result<Option<Event>, IoError<P::Error>> {
    for _ in 0..DEVICE_POLL_BYTES_MAX {
        if let Some(event) = endpoint.poll_storing(journal, now)? {
            return Ok(Some(event));
        }
        let bytes = endpoint.poll_transmit(now);
        let mut byte = [0];
        if !bytes.is_empty() {
            port.write_all(bytes).and_then(|()| port.flush()).map_err(IoError::Port)?;
        } else if !endpoint.device().is_connected() || !port.read_ready().map_err(IoError::Port)? {
            break;
        } else if port.read(&mut byte).map_err(IoError::Port)? == 0 {
            endpoint.device().handle_closed();
        } else {
            // A single byte is always taken, so this loop needs no buffer.
            endpoint.handle_bytes(&byte, now);
        }
    }
    Ok(None)
}
