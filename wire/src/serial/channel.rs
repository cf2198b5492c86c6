//! One side of an established connection. It is stop-and-wait: one segment is in flight, and is retransmitted until it
//! is acknowledged.
//!
//! The counts of the two sides differ by one at most, so a packet carries only their lowest bits. The full counts are
//! in its nonce, so a replayed older packet fails authentication.

use heapless::Vec;

use super::packet::Packet;
use super::seal::{COUNT_BITS, Head, Seal};
use crate::limits::{
    SERIAL_ACK_DELAY_MS, SERIAL_ATTEMPTS_MAX, SERIAL_RETRANSMIT_MS, SERIAL_RETRANSMIT_NODE_MS, SERIAL_SEGMENT_BYTES_MAX,
};
use crate::time::Millis;

/// Kind of a device's packet, without its three lowest bits.
pub(super) const FROM_DEVICE: u8 = 0x10;
/// Kind of a node's packet, without its three lowest bits.
pub(super) const FROM_NODE: u8 = 0x18;
/// Bit of the kind that announces a segment.
const HAS_SEGMENT: u8 = 0x04;
/// Count at which a connection ends, before a nonce could repeat.
const COUNT_MAX: u32 = (1 << COUNT_BITS) - 1;

/// Reliable and encrypted stream in both directions.
pub struct Channel {
    pub(super) seal: Seal,
    /// [`FROM_DEVICE`] or [`FROM_NODE`], for the packets of this side.
    side: u8,
    /// Number of this side's segments that were acknowledged.
    sent: u32,
    received: u32,
    /// Segment in flight. It must not change before it is acknowledged, or its nonce would be reused.
    segment: Vec<u8, SERIAL_SEGMENT_BYTES_MAX>,
    attempts: u8,
    pub(super) retransmit_at: Millis,
    acknowledge_at: Option<Millis>,
}

impl Channel {
    pub(super) const fn new(seal: Seal, side: u8) -> Self {
        let retransmit_at = Millis::from_ms(0);
        Self { seal, side, sent: 0, received: 0, segment: Vec::new(), attempts: 0, retransmit_at, acknowledge_at: None }
    }

    /// Whether all bytes that were offered are acknowledged, so that more may be offered.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.segment.is_empty()
    }

    /// Whether the peer has stopped responding, or the counts are exhausted.
    #[must_use]
    pub fn is_lost(&self, now: Millis) -> bool {
        (self.attempts >= SERIAL_ATTEMPTS_MAX && now >= self.retransmit_at) || self.sent.max(self.received) >= COUNT_MAX
    }

    /// Queues a prefix of `bytes` for sending, and returns its length. It is 0 while a segment is in flight.
    pub fn offer(&mut self, bytes: &[u8]) -> usize {
        if !self.is_drained() {
            return 0;
        }
        bytes.iter().take_while(|byte| self.segment.push(**byte).is_ok()).count()
    }

    /// Decrypts a packet from the peer in place. Returns the number of new bytes after its kind, or `None` if the
    /// packet does not belong to this connection.
    pub(super) fn handle_packet(&mut self, content: &mut [u8], now: Millis) -> Option<usize> {
        let (&mut kind, rest) = content.split_first_mut()?;
        let (segment, tag) = rest.split_last_chunk_mut()?;
        let sent = self.received.checked_sub((u32::from(kind >> 1) ^ self.received) & 1)?;
        let received = self.sent + ((u32::from(kind) ^ self.sent) & 1);
        let is_theirs = kind & !7 == self.side ^ FROM_DEVICE ^ FROM_NODE;
        let is_formed = (kind & HAS_SEGMENT == 0) == segment.is_empty() && segment.len() <= SERIAL_SEGMENT_BYTES_MAX;
        if !(is_theirs
            && is_formed
            && self.received < COUNT_MAX
            && self.seal.open(Head { kind, sent, received }, segment, tag))
        {
            return None;
        }
        if received > self.sent && self.attempts > 0 {
            self.segment.clear();
            self.sent = received;
            self.attempts = 0;
            self.retransmit_at = now;
        }
        if segment.is_empty() {
            return Some(0);
        }
        let is_new = sent == self.received;
        self.received += u32::from(is_new);
        // A short segment ends the peer's data. A reply may follow, and the acknowledgement can piggyback on it.
        let may_wait = is_new && segment.len() < SERIAL_SEGMENT_BYTES_MAX;
        self.acknowledge_at = Some(if may_wait { now.after(SERIAL_ACK_DELAY_MS) } else { now });
        Some(if is_new { segment.len() } else { 0 })
    }

    /// Counts another attempt if one is due, and returns whether it is.
    pub(super) fn attempt(&mut self, now: Millis) -> bool {
        let is_due = now >= self.retransmit_at && !self.is_lost(now);
        if is_due {
            self.attempts += 1;
            self.retransmit_at =
                now.after(if self.side == FROM_NODE { SERIAL_RETRANSMIT_NODE_MS } else { SERIAL_RETRANSMIT_MS });
        }
        is_due
    }

    /// Returns the packet to write to the link now, or no bytes.
    pub fn poll_transmit<'p>(&mut self, now: Millis, out: &'p mut Packet) -> &'p [u8] {
        let has_segment = !self.is_drained() && self.attempt(now);
        if !has_segment && self.acknowledge_at.is_none_or(|at| now < at) {
            return &[];
        }
        self.acknowledge_at = None;
        let (bit, segment) = if has_segment { (HAS_SEGMENT, self.segment.as_slice()) } else { (0, &[][..]) };
        let kind = self.side | bit | (self.sent as u8 & 1) << 1 | self.received as u8 & 1;
        self.seal.packet(Head { kind, sent: self.sent, received: self.received }, &[], segment, self.attempts > 1, out)
    }

    /// Time for the next calls of [`Channel::is_lost`] and [`Channel::poll_transmit`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Millis> {
        Millis::earlier((!self.is_drained()).then_some(self.retransmit_at), self.acknowledge_at)
    }
}
