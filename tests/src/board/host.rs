//! The device layer of a board, run on the host over any port.

use std::io::{ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::time::Instant;

use wire::device::{Buffers, Endpoint, Event, Key, Sealed};
use wire::time::Millis;

use crate::{now, wait_for};

/// A device attached to a port, with byte counters. Its methods panic when the port fails.
pub struct Plugged<E, P> {
    /// The device.
    pub endpoint: E,
    /// The port, which does not block.
    pub port: P,
    began: Instant,
    /// Length of each write.
    pub written: Vec<usize>,
    /// Bytes that were read.
    pub read: Vec<u8>,
}

/// Buffers of 512 bytes, which are leaked.
pub fn buffers() -> Buffers<'static> {
    let [receive, transmit, record] = [512; 3].map(|len| vec![0; len].leak());
    Buffers { receive, transmit, record }
}

/// A device for a serial link.
pub fn sealed(key: &Key) -> Sealed<'static> {
    Sealed::new(key, buffers(), 0).expect("large buffers")
}

impl<E: Endpoint<'static>, P: Read + Write + AsFd> Plugged<E, P> {
    /// Attaches a device to a port.
    pub fn new(endpoint: E, port: P) -> Self {
        rustix::io::ioctl_fionbio(&port, true).expect("an open file");
        Self { endpoint, port, began: now(), written: Vec::new(), read: Vec::new() }
    }

    /// Time on the device's clock.
    pub fn now(&self) -> Millis {
        Millis::from_ms(self.began.elapsed().as_millis() as u64)
    }

    /// Runs the device until it has an event.
    pub fn next_event(&mut self) -> Event {
        wait_for("an event", || self.poll())
    }

    /// Runs the device until it has an event, or would wait for the port.
    pub fn poll(&mut self) -> Option<Event> {
        loop {
            let (now, mut byte) = (self.now(), [0]);
            match self.endpoint.poll(now) {
                Some(Event::Store) => self.endpoint.device().stored(),
                Some(Event::Connect { .. }) => {}
                Some(event) => return Some(event),
                None => {
                    let bytes = self.endpoint.poll_transmit(now);
                    self.port.write_all(bytes).expect("the node reads");
                    self.written.extend(Some(bytes.len()).filter(|len| *len > 0));
                    match self.port.read(&mut byte) {
                        Ok(1) => self.read.extend(&byte[..self.endpoint.handle_bytes(&byte, now)]),
                        Err(error) if error.kind() == ErrorKind::WouldBlock => return None,
                        ended => panic!("{ended:?}"),
                    }
                }
            }
        }
    }
}
