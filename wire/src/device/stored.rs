//! The record that survives a reset: a [`Stored`] of fixed size, and then the unanswered messages.
//!
//! Both are written together, so no reset can separate a message from its number, or an answer from the cursor.

use core::cell::Cell;

use super::event::Refusal;
use super::key::Key;
use crate::limits::TOKEN_BYTES;
use crate::samira2::table::{Output, SliceOutput, Value};
use crate::v2::item::Token;

/// First bytes of a record. The last one is the version of its format.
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

/// A record in the caller's buffer. Each message is its length, and the dictionary of its `send` without the number.
/// A join is stored in the same way, with the dictionary of its `set_role`.
pub(super) struct Record<'b> {
    pub(super) stored: Stored,
    buffer: &'b mut [u8],
}

impl<'b> Record<'b> {
    /// Counts a start, and continues the record in `buffer` if it belongs to this key. `None` if the buffer is too small.
    pub(super) fn start(key: &Key, buffer: &'b mut [u8], random: u32) -> Option<Self> {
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
        if let Some(found) = Stored::from_bytes(buffer) {
            if found.device == device {
                stored = found;
            }
            // The count continues under a different key, because the previous key may be installed again.
            stored.starts = found.starts.wrapping_add(1);
            stored.note = found.note;
        }
        (buffer.len().checked_sub(Stored::BYTES)? >= stored.outbox_bytes as usize).then_some(Self { stored, buffer })
    }

    const fn len(&self) -> usize {
        Stored::BYTES + self.stored.outbox_bytes as usize
    }

    pub(super) fn bytes(&mut self) -> &[u8] {
        if let Some(front) = self.buffer.first_chunk_mut() {
            self.stored.to_bytes(front);
        }
        self.buffer.get(..self.len()).unwrap_or_default()
    }

    /// Appends a message of at most `bytes_max` bytes.
    pub(super) fn push<'a>(&mut self, content: &impl Value<'a>, bytes_max: usize) -> Result<(), Refusal> {
        let start = self.len();
        let available = self.buffer.len() - Stored::BYTES;
        let mut out = SliceOutput::new(self.buffer, start + LENGTH_BYTES);
        content.write(&mut out);
        let len = out.position() - start - LENGTH_BYTES;
        if len > bytes_max.min(u16::MAX.into()) || LENGTH_BYTES + len > available {
            return Err(Refusal::LimitExceeded);
        }
        out.set(start, len as u8);
        out.set(start + 1, (len >> 8) as u8);
        self.stored.outbox_bytes = (out.end().ok_or(Refusal::Full)? - Stored::BYTES) as u32;
        self.stored.unanswered += 1;
        Ok(())
    }

    /// Dictionary of the oldest message.
    pub(super) fn oldest(&self) -> &[u8] {
        let Some([low, high, rest @ ..]) = self.buffer.get(Stored::BYTES..self.len()) else { return &[] };
        rest.get(..u16::from_le_bytes([*low, *high]).into()).unwrap_or_default()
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
