//! A device that connects over an encrypted serial link.

use core::ops::{Deref, DerefMut};

use super::endpoint::Endpoint;
use super::event::{Event, Loss, Refusal};
use super::key::Key;
use super::machine::{Buffers, Device};
use crate::limits::{SERIAL_ATTEMPTS_MAX, SERIAL_RETRANSMIT_MS};
use crate::serial::{Caller, LinkKey, Packet};
use crate::time::Millis;

/// Time in which the port must take a whole packet. It equals the time in which the node must acknowledge one.
const WRITE_TIMEOUT_MS: u64 = SERIAL_ATTEMPTS_MAX as u64 * SERIAL_RETRANSMIT_MS;

/// A [`Device`] whose bytes travel in the packets of [`crate::serial`], over a UART or plain TCP.
pub struct Sealed<'b> {
    /// Incremented for each handshake. With the stored start count it forms a counter that never repeats. It starts at
    /// a random value, because a rolled-back record repeats the start count.
    calls: u32,
    /// The segment in `incoming`.
    segment: Segment,
    key: LinkKey,
    caller: Option<Caller>,
    device: Device<'b>,
    incoming: Packet,
    outgoing: Packet,
    /// Bytes at the end of `outgoing` that the port has not taken yet.
    unwritten: usize,
    /// Time by which the port must have taken them.
    write_deadline: Millis,
}

/// Size of a received segment in bytes, and how many of them the device has not taken yet.
#[derive(Clone, Copy, Default)]
struct Segment {
    len: usize,
    unread: usize,
}

impl<'b> Sealed<'b> {
    /// Starts a device as [`Device::new`] does.
    ///
    /// # Errors
    /// [`Refusal::LimitExceeded`] if a buffer is too small.
    #[inline(always)]
    pub fn new(key: &Key, buffers: Buffers<'b>, random: u32) -> Result<Self, Refusal> {
        Ok(Self {
            device: Device::new(key, buffers, random)?,
            calls: random >> 1,
            segment: Segment::default(),
            key: LinkKey(key.link),
            caller: None,
            incoming: Packet::default(),
            outgoing: Packet::default(),
            unwritten: 0,
            write_deadline: Millis::from_ms(0),
        })
    }

    /// Whether the device is idle, and the link has nothing to retransmit or acknowledge.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.device.is_idle() && self.link_deadline().is_none()
    }

    fn link_deadline(&self) -> Option<Millis> {
        // Retransmissions wait for the packet that is being written.
        if self.unwritten > 0 { Some(self.write_deadline) } else { self.caller.as_ref()?.poll_timeout() }
    }

    fn replace_caller(&mut self, caller: Option<Caller>) {
        self.caller = caller;
        self.unwritten = 0;
    }
}

impl<'b> Endpoint<'b> for Sealed<'b> {
    fn device(&mut self) -> &mut Device<'b> {
        &mut self.device
    }

    fn handle_bytes(&mut self, bytes: &[u8], now: Millis) -> usize {
        for (taken, byte) in bytes.iter().enumerate() {
            if self.segment.unread > 0 {
                return taken;
            }
            if let (Some(content), Some(caller)) = (self.incoming.handle_byte(*byte), &mut self.caller) {
                let len = caller.handle_packet(content, now).len();
                self.segment = Segment { len, unread: len };
                if caller.is_refused() {
                    self.device.lose(Loss::KeyRefused);
                }
            }
        }
        bytes.len()
    }

    fn poll(&mut self, now: Millis) -> Option<Event> {
        let is_port_stuck = self.unwritten > 0 && now >= self.write_deadline;
        if is_port_stuck || self.caller.as_ref().is_some_and(|caller| caller.is_lost(now)) {
            self.device.lose(Loss::Timeout);
        }
        loop {
            let Segment { len, unread } = self.segment;
            self.segment.unread -= self.device.receive(self.incoming.rest_of_segment(len, unread), now);
            let event = self.device.next_event(now);
            if let Some(Event::Connect { .. }) = event {
                // The start count is stored before the first such event. `calls` lasts for years of nonstop handshakes.
                let stored = self.device.state();
                self.calls = self.calls.saturating_add(1);
                let counter = u64::from(stored.starts) << 32 | u64::from(self.calls);
                let caller = (self.calls < u32::MAX).then(|| Caller::new(stored.device, self.key, counter));
                self.replace_caller(caller);
            } else if !self.device.is_connected() {
                self.replace_caller(None);
            }
            if event.is_some() || self.segment.unread == 0 {
                return event;
            }
        }
    }

    fn poll_transmit(&mut self, now: Millis) -> &[u8] {
        let count = self.peek_transmit(now).len();
        self.consume(count);
        self.outgoing.tail(count)
    }

    fn peek_transmit(&mut self, now: Millis) -> &[u8] {
        if let (Some(caller), 0) = (&mut self.caller, self.unwritten) {
            self.device.transmit(|bytes| caller.offer(bytes));
            self.unwritten = caller.poll_transmit(now, &mut self.outgoing).len();
            self.write_deadline = now.after(WRITE_TIMEOUT_MS);
        }
        self.outgoing.tail(self.unwritten)
    }

    fn consume(&mut self, count: usize) {
        self.unwritten = self.unwritten.saturating_sub(count);
    }

    fn poll_timeout(&self) -> Option<Millis> {
        Millis::earlier(self.device.deadline(), self.link_deadline())
    }
}

impl<'b> Deref for Sealed<'b> {
    type Target = Device<'b>;

    fn deref(&self) -> &Device<'b> {
        &self.device
    }
}

impl DerefMut for Sealed<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.device
    }
}
