//! One side of a connection after the handshake. It has one piece under way, and repeats it until it is acknowledged.
//!
//! The counts of the two sides differ by one at most, so a packet carries only their lowest bits. The whole counts are in
//! its nonce, and an older packet therefore has a wrong tag.

use heapless::Vec;

use super::packet::Packet;
use super::seal::{COUNT_BITS, Head, Seal};
use crate::limits::{
    LINE_ACKNOWLEDGE_MS, LINE_ATTEMPTS_MAX, LINE_PIECE_BYTES_MAX, LINE_REPEAT_MS, LINE_REPEAT_NODE_MS,
};
use crate::time::Millis;

/// Kind of a device's packet, without its three lowest bits.
pub(super) const FROM_DEVICE: u8 = 0x10;
/// Kind of a node's packet, without its three lowest bits.
pub(super) const FROM_NODE: u8 = 0x18;
/// Bit of the kind that announces a piece.
const HAS_PIECE: u8 = 0x04;
/// Count at which a connection ends, before a nonce could repeat.
const COUNT_MAX: u32 = (1 << COUNT_BITS) - 1;

/// Reliable and encrypted stream in both directions.
pub struct Channel {
    pub(super) seal: Seal,
    /// [`FROM_DEVICE`] or [`FROM_NODE`], for the packets of this side.
    side: u8,
    /// Number of own pieces that were acknowledged.
    sent: u32,
    received: u32,
    /// Piece under way. It never changes before it is acknowledged, because its nonce would be used twice.
    piece: Vec<u8, LINE_PIECE_BYTES_MAX>,
    attempts: u8,
    pub(super) repeat_at: Millis,
    acknowledge_at: Option<Millis>,
}

impl Channel {
    pub(super) const fn new(seal: Seal, side: u8) -> Self {
        let repeat_at = Millis::from_ms(0);
        Self { seal, side, sent: 0, received: 0, piece: Vec::new(), attempts: 0, repeat_at, acknowledge_at: None }
    }

    /// Whether all bytes that were offered are acknowledged, so that more may be offered.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.piece.is_empty()
    }

    /// Whether the other side has stopped answering, or the counts are used up.
    #[must_use]
    pub fn is_lost(&self, now: Millis) -> bool {
        (self.attempts >= LINE_ATTEMPTS_MAX && now >= self.repeat_at) || self.sent.max(self.received) >= COUNT_MAX
    }

    /// Takes the beginning of `bytes` to send, and returns its length. It is 0 while a piece is under way.
    pub fn offer(&mut self, bytes: &[u8]) -> usize {
        if !self.is_drained() {
            return 0;
        }
        bytes.iter().take_while(|byte| self.piece.push(**byte).is_ok()).count()
    }

    /// Opens a packet of the other side in place. Returns the number of new bytes after its kind, or `None` if the
    /// packet is not of this connection.
    pub(super) fn handle_packet(&mut self, content: &mut [u8], now: Millis) -> Option<usize> {
        let (&mut kind, rest) = content.split_first_mut()?;
        let (piece, tag) = rest.split_last_chunk_mut()?;
        let sent = self.received.checked_sub((u32::from(kind >> 1) ^ self.received) & 1)?;
        let received = self.sent + ((u32::from(kind) ^ self.sent) & 1);
        let is_theirs = kind & !7 == self.side ^ FROM_DEVICE ^ FROM_NODE;
        let is_formed = (kind & HAS_PIECE == 0) == piece.is_empty() && piece.len() <= LINE_PIECE_BYTES_MAX;
        if !(is_theirs
            && is_formed
            && self.received < COUNT_MAX
            && self.seal.open(Head { kind, sent, received }, piece, tag))
        {
            return None;
        }
        if received > self.sent && self.attempts > 0 {
            self.piece.clear();
            (self.sent, self.attempts, self.repeat_at) = (received, 0, now);
        }
        if piece.is_empty() {
            return Some(0);
        }
        let is_new = sent == self.received;
        self.received += u32::from(is_new);
        // A short piece ends what the other side had to say. An answer may follow, and carry the acknowledgement.
        let may_wait = is_new && piece.len() < LINE_PIECE_BYTES_MAX;
        self.acknowledge_at = Some(if may_wait { now.after(LINE_ACKNOWLEDGE_MS) } else { now });
        Some(if is_new { piece.len() } else { 0 })
    }

    /// Counts another attempt if one is due, and returns whether it is.
    pub(super) fn attempt(&mut self, now: Millis) -> bool {
        let is_due = now >= self.repeat_at && !self.is_lost(now);
        if is_due {
            self.attempts += 1;
            self.repeat_at = now.after(if self.side == FROM_NODE { LINE_REPEAT_NODE_MS } else { LINE_REPEAT_MS });
        }
        is_due
    }

    /// Returns the packet to write to the line now, or no bytes.
    pub fn poll_transmit<'p>(&mut self, now: Millis, out: &'p mut Packet) -> &'p [u8] {
        let has_piece = !self.is_drained() && self.attempt(now);
        if !has_piece && self.acknowledge_at.is_none_or(|at| now < at) {
            return &[];
        }
        self.acknowledge_at = None;
        let (bit, piece) = if has_piece { (HAS_PIECE, self.piece.as_slice()) } else { (0, &[][..]) };
        let kind = self.side | bit | (self.sent as u8 & 1) << 1 | self.received as u8 & 1;
        self.seal.packet(Head { kind, sent: self.sent, received: self.received }, &[], piece, self.attempts > 1, out)
    }

    /// Time for the next calls of [`Channel::is_lost`] and [`Channel::poll_transmit`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Millis> {
        Millis::earlier((!self.is_drained()).then_some(self.repeat_at), self.acknowledge_at)
    }
}
