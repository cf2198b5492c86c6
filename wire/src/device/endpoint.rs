//! The I/O interface of a device.

use embedded_storage::nor_flash::NorFlash;

use super::event::Event;
use super::journal::{Journal, JournalError};
use super::machine::Device;
use crate::time::Millis;

/// A [`Device`] on a stream that is already reliable and encrypted, such as TLS, or one wrapped in a serial link.
pub trait Endpoint<'b> {
    /// The device, for its commands.
    fn device(&mut self) -> &mut Device<'b>;

    /// Takes bytes from the port, and returns how many. After a poll that returned `None` it takes at least one.
    fn handle_bytes(&mut self, bytes: &[u8], now: Millis) -> usize;

    /// Returns the next event.
    fn poll(&mut self, now: Millis) -> Option<Event>;

    /// Returns bytes that the caller must write to the port in full. If there were any, it polls again.
    fn poll_transmit(&mut self, now: Millis) -> &[u8];

    /// Like [`Endpoint::poll_transmit`], for a port that may take only a part. It returns the same bytes again until they
    /// are [consumed](Endpoint::consume).
    fn peek_transmit(&mut self, now: Millis) -> &[u8];

    /// Reports that the port has taken the first `count` bytes of [`Endpoint::peek_transmit`].
    fn consume(&mut self, count: usize);

    /// Time for the next poll if no byte comes before; `None` during sleep.
    fn poll_timeout(&self) -> Option<Millis>;

    /// Returns the next event like [`Endpoint::poll`], and executes each [`Event::Store`] itself.
    ///
    /// # Errors
    /// Those of [`Journal::store`]. The next call tries again.
    fn poll_storing<F: NorFlash>(
        &mut self,
        journal: &mut Journal<F>,
        now: Millis,
    ) -> Result<Option<Event>, JournalError> {
        loop {
            match self.poll(now) {
                Some(Event::Store) => journal.store(self.device().record())?,
                event => return Ok(event),
            }
            self.device().stored();
        }
    }
}

impl<'b> Endpoint<'b> for Device<'b> {
    fn device(&mut self) -> &mut Self {
        self
    }

    fn handle_bytes(&mut self, bytes: &[u8], now: Millis) -> usize {
        self.receive(bytes, now)
    }

    fn poll(&mut self, now: Millis) -> Option<Event> {
        self.next_event(now)
    }

    fn poll_transmit(&mut self, _: Millis) -> &[u8] {
        self.transmit(<[u8]>::len)
    }

    fn peek_transmit(&mut self, _: Millis) -> &[u8] {
        self.sendable()
    }

    fn consume(&mut self, count: usize) {
        self.transmit(|_| count);
    }

    fn poll_timeout(&self) -> Option<Millis> {
        self.deadline()
    }
}

/// Failure of the port or the flash. The device stays usable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum IoError<E> {
    /// The port failed. A serial link recovers by itself; after a socket error call [`Device::handle_closed`].
    #[error("port I/O failed")]
    Port(E),
    /// The record was not stored.
    #[error(transparent)]
    Journal(#[from] JournalError),
}
