//! Packet framing: the content and its CRC-32, COBS-encoded and terminated by a zero byte.
//!
//! A packet is shorter than 254 bytes, so COBS adds exactly one byte and works in place.

use crate::checksum::CRC_32;
use crate::limits::SERIAL_SEGMENT_BYTES_MAX;

/// Bytes of an authentication tag.
pub(super) const TAG_BYTES: usize = 16;

/// Bytes of the longest packet: a zero, the byte of COBS, the kind, a segment, its tag, the checksum, and a zero.
pub const PACKET_BYTES_MAX: usize = 3 + SERIAL_SEGMENT_BYTES_MAX + TAG_BYTES + size_of::<u32>() + 1;

const _: () = assert!(PACKET_BYTES_MAX < 254, "one byte of COBS is enough");

/// Buffer for one packet, which is either being received or being sent.
pub struct Packet {
    bytes: [u8; PACKET_BYTES_MAX],
    /// Number of bytes that were added. It exceeds the buffer if noise destroyed a packet's terminator.
    len: usize,
}

impl Default for Packet {
    fn default() -> Self {
        Self { bytes: [0; PACKET_BYTES_MAX], len: 0 }
    }
}

impl Packet {
    /// Takes a byte from the link. Returns the content of a packet that this byte ends, if its checksum is right.
    pub fn handle_byte(&mut self, byte: u8) -> Option<&mut [u8]> {
        if byte != 0 {
            self.extend(&[byte]);
            return None;
        }
        let (first, rest) = self.bytes.get_mut(..core::mem::take(&mut self.len))?.split_first_mut()?;
        // No byte here is zero, so no distance is.
        let mut distance = *first;
        for byte in &mut *rest {
            distance -= 1;
            if distance == 0 {
                distance = core::mem::take(byte);
            }
        }
        let (content, checksum) = rest.split_last_chunk_mut()?;
        (distance == 1 && CRC_32.checksum(content) == u32::from_be_bytes(*checksum)).then_some(content)
    }

    /// Encodes a packet with these parts as its content, after applying `change` to it. `after_noise` prepends a zero,
    /// which terminates any partial packet at the receiver. Returns no bytes if the content is too long.
    pub fn encode(&mut self, after_noise: bool, parts: &[&[u8]], change: impl FnOnce(&mut [u8])) -> &[u8] {
        let start = usize::from(after_noise);
        self.len = 0;
        (0..=start).for_each(|_| self.extend(&[0]));
        parts.iter().for_each(|part| self.extend(part));
        let content = self.bytes.get_mut(start + 1..self.len).unwrap_or_default();
        change(content);
        let checksum = CRC_32.checksum(content);
        self.extend(&checksum.to_be_bytes());
        let mut distance = 0;
        for byte in self.bytes.get_mut(start..self.len).unwrap_or_default().iter_mut().rev() {
            distance += 1;
            if *byte == 0 {
                *byte = core::mem::take(&mut distance);
            }
        }
        self.extend(&[0]);
        self.bytes.get(..self.len).unwrap_or_default()
    }

    /// The last `count` bytes of the packet that was just encoded.
    pub(crate) fn tail(&self, count: usize) -> &[u8] {
        self.bytes.get(self.len.saturating_sub(count)..self.len).unwrap_or_default()
    }

    /// The last `left` bytes of the segment in a packet that was just received and opened. `len` is the segment's
    /// length.
    pub(crate) fn rest_of_segment(&self, len: usize, left: usize) -> &[u8] {
        // The byte of COBS and the kind come first.
        self.bytes.get(2 + len - left..2 + len).unwrap_or_default()
    }

    fn extend(&mut self, bytes: &[u8]) {
        for byte in bytes {
            if let Some(place) = self.bytes.get_mut(self.len) {
                *place = *byte;
            }
            self.len = self.len.saturating_add(1);
        }
    }
}
