//! The record that survives a reset: a [`Stored`] of fixed size, and then the unanswered messages.
//!
//! Both are written together, so no reset can separate a message from its number, or an answer from the cursor.
//!
//! With the feature `network`, the addresses of the servers follow. Other builds ignore them.

use core::cell::Cell;

use super::event::Refusal;
use super::key::Key;
#[cfg(feature = "network")]
use super::servers::Servers;
use crate::limits::TOKEN_BYTES;
use crate::samira2::table::{Output, SliceOutput, Value};
use crate::v2::item::Token;

/// First bytes of a record. The last one is the version of its format. It has not changed for [`UNSENT`]: firmware from
/// release 0.1.0 would ignore a record of another version, and so repeat its start count, which is a part of the nonces.
const FORMAT: [u8; 4] = *b"SMD1";

/// Persistent state of a device. It is encoded as `SMD1` followed by these fields, with numbers in little-endian.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stored {
    /// Count of starts, which keeps the counters of a serial link from repeating.
    pub starts: u32,
    /// Number of unanswered messages.
    pub unanswered: u32,
    /// Bytes of these messages.
    pub outbox_bytes: u32,
    /// Id of the device.
    pub device: u64,
    /// Change number up to which everything was handed to the program.
    pub cursor: u64,
    /// Sequence number of the first unanswered message; 0 before the first session.
    pub first: u64,
    /// Application-defined value. It survives a change of the key.
    pub note: u64,
    /// Id of the cluster.
    pub cluster: [u8; 16],
    /// Token for the next session.
    pub token: Token,
}

impl Stored {
    /// Bytes at the front of every record.
    pub const BYTES: usize = 4 * 4 + 4 * 8 + 16 + TOKEN_BYTES;

    /// Reads the front of a record. Returns `None` for other bytes, such as zeros or erased flash.
    #[must_use]
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        #[inline(always)]
        fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
            let (taken, rest) = bytes.split_first_chunk()?;
            *bytes = rest;
            Some(*taken)
        }
        if bytes.len() < Self::BYTES || take(&mut bytes)? != FORMAT {
            return None;
        }
        Some(Self {
            starts: u32::from_le_bytes(take(&mut bytes)?),
            unanswered: u32::from_le_bytes(take(&mut bytes)?),
            outbox_bytes: u32::from_le_bytes(take(&mut bytes)?),
            device: u64::from_le_bytes(take(&mut bytes)?),
            cursor: u64::from_le_bytes(take(&mut bytes)?),
            first: u64::from_le_bytes(take(&mut bytes)?),
            note: u64::from_le_bytes(take(&mut bytes)?),
            cluster: take(&mut bytes)?,
            token: Token(take(&mut bytes)?),
        })
    }

    /// Whether newer firmware has written this record. A device refuses to start with it, because it would lose the
    /// queued messages and repeat its start count.
    #[must_use]
    pub const fn is_newer(bytes: &[u8]) -> bool {
        matches!(bytes, [b'S', b'M', b'D', version @ b'0'..=b'9', ..] if *version > FORMAT[3])
    }

    /// Writes the front of a record.
    pub fn to_bytes(&self, bytes: &mut [u8; Self::BYTES]) {
        let mut out = SliceOutput::new(bytes, 0);
        out.bytes(
            [FORMAT, self.starts.to_le_bytes(), self.unanswered.to_le_bytes(), self.outbox_bytes.to_le_bytes()]
                .as_flattened(),
        );
        out.bytes(
            [self.device.to_le_bytes(), self.cursor.to_le_bytes(), self.first.to_le_bytes(), self.note.to_le_bytes()]
                .as_flattened(),
        );
        out.bytes(&self.cluster);
        out.bytes(&self.token.0);
    }
}

/// Bytes of the length before each unanswered message.
const LENGTH_BYTES: usize = size_of::<u16>();

/// Bit of that length which marks a message that was queued offline, and has seen no session since. Such a message was
/// certainly not sent, so it may be sent under another key.
const UNSENT: u16 = 1 << 15;

/// A record in the caller's buffer. Each message is its length, and the dictionary of its `send` without the number.
/// A join is stored in the same way, with the dictionary of its `set_role`.
pub(super) struct Record<'b> {
    pub(super) stored: Stored,
    /// Number of messages that were dropped, and that the program has not been told about.
    pub(super) dropped: u32,
    #[cfg(feature = "network")]
    pub(super) servers: Servers<'b>,
    buffer: &'b mut [u8],
}

impl<'b> Record<'b> {
    /// Counts a start, and continues the record in `buffer` as far as it suits this key. `None` if the buffer is too small,
    /// or holds a record of a newer format.
    pub(super) fn start(key: &Key, buffer: &'b mut [u8], random: u32) -> Option<Self> {
        if Stored::is_newer(buffer) {
            return None;
        }
        let &Key { cluster, device, token, .. } = key;
        let mut stored = Stored {
            starts: random,
            unanswered: 0,
            outbox_bytes: 0,
            device,
            cursor: 0,
            first: 0,
            note: 0,
            cluster,
            token,
        };
        let mut dropped = 0;
        #[cfg(feature = "network")]
        let mut servers = Servers::default();
        let mut has_new_key = false;
        if let Some(found) = Stored::from_bytes(buffer) {
            has_new_key = found.device != device;
            if !has_new_key {
                stored = found;
            }
            // The count continues under a different key, because the previous key may be installed again.
            stored.starts = found.starts.wrapping_add(1);
            stored.note = found.note;
            if found.cluster == cluster {
                stored.unanswered = found.unanswered;
                stored.outbox_bytes = found.outbox_bytes;
                #[cfg(feature = "network")]
                servers.read(buffer.get(Stored::BYTES..)?.get(found.outbox_bytes as usize..)?);
            } else {
                dropped = found.unanswered;
            }
        }
        if buffer.len().checked_sub(Stored::BYTES)? < stored.outbox_bytes as usize {
            return None;
        }
        let mut record = Self {
            stored,
            dropped,
            #[cfg(feature = "network")]
            servers,
            buffer,
        };
        if has_new_key {
            record.drop_possibly_sent();
        }
        Some(record)
    }

    /// Drops the messages that the previous key may have sent. The cluster could not recognise them under the new one, and
    /// would store them twice.
    fn drop_possibly_sent(&mut self) {
        while self.length_at(Stored::BYTES).is_some_and(|length| length & UNSENT == 0) {
            self.pop();
            self.dropped += 1;
        }
        self.stored.first = 0;
    }

    /// End of the messages in the buffer.
    const fn len(&self) -> usize {
        Stored::BYTES + self.stored.outbox_bytes as usize
    }

    /// Bytes of the buffer that messages may take.
    pub(super) const fn outbox_capacity(&self) -> usize {
        let capacity = self.buffer.len() - Stored::BYTES;
        #[cfg(feature = "network")]
        let capacity = capacity.saturating_sub(self.servers.reserved_bytes());
        capacity
    }

    pub(super) fn bytes(&mut self) -> &[u8] {
        if let Some(front) = self.buffer.first_chunk_mut() {
            self.stored.to_bytes(front);
        }
        let len = self.len();
        #[cfg(feature = "network")]
        let len = self.servers.write(SliceOutput::new(self.buffer, len)).unwrap_or(len);
        self.buffer.get(..len).unwrap_or_default()
    }

    /// Appends a message of at most `bytes_max` bytes.
    pub(super) fn push<'a>(
        &mut self,
        content: &impl Value<'a>,
        bytes_max: usize,
        is_offline: bool,
    ) -> Result<(), Refusal> {
        let start = self.len();
        let capacity = self.outbox_capacity();
        let usable = self.buffer.get_mut(..Stored::BYTES + capacity).unwrap_or_default();
        let mut out = SliceOutput::new(usable, start + LENGTH_BYTES);
        content.write(&mut out);
        let len = out.position() - start - LENGTH_BYTES;
        if len > bytes_max || len >= UNSENT.into() || LENGTH_BYTES + len > capacity {
            return Err(Refusal::LimitExceeded);
        }
        let end = out.end().ok_or(Refusal::Full)?;
        self.set_length(start, len as u16 | if is_offline { UNSENT } else { 0 });
        self.stored.outbox_bytes = (end - Stored::BYTES) as u32;
        self.stored.unanswered += 1;
        Ok(())
    }

    /// Notes that a session may send all messages. Returns whether that has changed the record.
    pub(super) fn clear_unsent_marks(&mut self) -> bool {
        let mut has_changed = false;
        let mut start = Stored::BYTES;
        while let Some(length) = self.length_at(start) {
            has_changed |= length & UNSENT != 0;
            self.set_length(start, length & !UNSENT);
            start += LENGTH_BYTES + usize::from(length & !UNSENT);
        }
        has_changed
    }

    /// Length of the message that begins at `start`, with its mark; `None` after the last message.
    fn length_at(&self, start: usize) -> Option<u16> {
        self.buffer.get(start..self.len())?.first_chunk().copied().map(u16::from_le_bytes)
    }

    fn set_length(&mut self, start: usize, length: u16) {
        if let Some(bytes) = self.buffer.get_mut(start..).and_then(<[u8]>::first_chunk_mut) {
            *bytes = length.to_le_bytes();
        }
    }

    /// Dictionary of the oldest message.
    pub(super) fn oldest(&self) -> &[u8] {
        let len = self.length_at(Stored::BYTES).map_or(0, |length| length & !UNSENT);
        let rest = self.buffer.get(Stored::BYTES + LENGTH_BYTES..self.len()).unwrap_or_default();
        rest.get(..len.into()).unwrap_or_default()
    }

    /// Removes the oldest message, whose number is used up.
    pub(super) fn pop(&mut self) {
        let gone = LENGTH_BYTES + self.oldest().len();
        let end = self.len();
        let outbox = Cell::from_mut(self.buffer.get_mut(Stored::BYTES..end).unwrap_or_default()).as_slice_of_cells();
        // Taking each byte keeps the compiler from linking `memmove`, which has more than a kilobyte.
        for (to, from) in outbox.iter().zip(outbox.get(gone..).unwrap_or_default()) {
            to.set(from.take());
        }
        self.stored.outbox_bytes = self.stored.outbox_bytes.saturating_sub(gone as u32);
        self.stored.unanswered = self.stored.unanswered.saturating_sub(1);
        self.stored.first += 1;
    }
}
