//! A device that connects over an encrypted serial link.

use core::ops::{Deref, DerefMut};

use super::endpoint::Endpoint;
use super::event::{Event, Loss, Refusal};
use super::key::Key;
use super::machine::{Buffers, Device};
use crate::serial::{Caller, LinkKey, Packet};
use crate::time::Millis;

/// A [`Device`] whose bytes travel in the packets of [`crate::serial`], over a UART or plain TCP.
pub struct Sealed<'b> {
    /// Incremented for each handshake. With the stored start count it forms a counter that never repeats. It starts at
    /// a random value, because a rolled-back record repeats the start count.
    calls: u32,
    /// Bytes of the segment in `incoming`, and how many of them the device has not taken yet.
    segment: (usize, usize),
    key: LinkKey,
    caller: Option<Caller>,
    device: Device<'b>,
    incoming: Packet,
    outgoing: Packet,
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
            segment: (0, 0),
            key: LinkKey(key.link),
            caller: None,
            incoming: Packet::default(),
            outgoing: Packet::default(),
        })
    }

    /// Whether the device is idle, and the link has nothing to retransmit or acknowledge.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.device.is_idle() && self.caller.as_ref().and_then(Caller::poll_timeout).is_none()
    }
}

impl<'b> Endpoint<'b> for Sealed<'b> {
    fn device(&mut self) -> &mut Device<'b> {
        &mut self.device
    }

    fn handle_bytes(&mut self, bytes: &[u8], now: Millis) -> usize {
        for (taken, byte) in bytes.iter().enumerate() {
            if self.segment.1 > 0 {
                return taken;
            }
            if let (Some(content), Some(caller)) = (self.incoming.handle_byte(*byte), &mut self.caller) {
                let len = caller.handle_packet(content, now).len();
                self.segment = (len, len);
            }
        }
        bytes.len()
    }

    fn poll(&mut self, now: Millis) -> Option<Event> {
        if self.caller.as_ref().is_some_and(|caller| caller.is_lost(now)) {
            self.device.lose(Loss::Timeout);
        }
        loop {
            self.segment.1 -= self.device.receive(self.incoming.rest_of_segment(self.segment.0, self.segment.1), now);
            let event = self.device.next_event(now);
            if let Some(Event::Connect { .. }) = event {
                // The start count is stored before the first such event. `calls` lasts for years of nonstop handshakes.
                let stored = self.device.state();
                self.calls = self.calls.saturating_add(1);
                let counter = u64::from(stored.starts) << 32 | u64::from(self.calls);
                self.caller = (self.calls < u32::MAX).then(|| Caller::new(stored.device, self.key, counter));
            } else if !self.device.is_connected() {
                self.caller = None;
            }
            if event.is_some() || self.segment.1 == 0 {
                return event;
            }
        }
    }

    fn poll_transmit(&mut self, now: Millis) -> &[u8] {
        let Some(caller) = &mut self.caller else { return &[] };
        self.device.transmit(|bytes| caller.offer(bytes));
        caller.poll_transmit(now, &mut self.outgoing)
    }

    fn poll_timeout(&self) -> Option<Millis> {
        Millis::earlier(self.device.deadline(), self.caller.as_ref().and_then(Caller::poll_timeout))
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
