//! A power-loss-safe journal in NOR flash. The newest complete record is the current one.
//!
//! The flash has two halves. Records are appended to one of them. When it is full, the other half is erased and takes
//! the next record. The newest complete record is thus never erased, and power may fail at any byte.
//!
//! A record has a one-block header: its generation, its length, a zero word, and the CRC-32 of these and of its blocks.

use core::ops::Range;

use embedded_storage::nor_flash::NorFlash;

use super::stored::Stored;
use crate::checksum::CRC_32;

/// Bytes that are read or written at once. Most chips write words of 4, 8 or 16 bytes.
const BLOCK_BYTES: usize = 16;
const BLOCK: u32 = BLOCK_BYTES as u32;

/// Value of an erased byte.
const ERASED: u8 = 0xff;

/// One block, aligned for drivers that move whole words.
#[repr(align(4))]
struct Block([[u8; 4]; 4]);

/// Reason why a record was not loaded or stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum JournalError {
    /// The flash has reported an error, or does not hold what was written.
    #[error("the flash has failed")]
    Flash,
    /// The range is not an even number of pages, half of it cannot hold the buffer, or the buffer cannot hold the
    /// record.
    #[error("the sizes of the record, its buffer and the flash range do not match")]
    LimitExceeded,
    /// The record has a format that this firmware does not know. The flash was not changed.
    #[error("newer firmware has written the record: install it again, or erase the flash and use a new key")]
    NewerFormat,
}

/// Stores a device's record in a range of flash.
pub struct Journal<F> {
    flash: F,
    half_bytes: u32,
    /// Offsets of the half with the newest record, and of the other one.
    halves: [u32; 2],
    /// Bytes of the first of them that cannot be written any more.
    used: u32,
    generation: u32,
}

impl<F: NorFlash> Journal<F> {
    /// Opens the journal in `range`, and copies its newest record to the front of `record`, if it has one.
    ///
    /// # Errors
    /// See [`JournalError`]. A device must not start without the record that it has.
    pub fn open(flash: F, range: Range<u32>, record: &mut [u8]) -> Result<Self, JournalError> {
        const { assert!(BLOCK_BYTES.is_multiple_of(F::WRITE_SIZE) && BLOCK_BYTES.is_multiple_of(F::READ_SIZE)) };
        let half_bytes = range.end.saturating_sub(range.start) / 2;
        let page = F::ERASE_SIZE as u32;
        if !range.start.is_multiple_of(page) || !half_bytes.is_multiple_of(page) || size(record.len()) > half_bytes {
            return Err(JournalError::LimitExceeded);
        }
        let low = range.start;
        let high = range.start + half_bytes;
        let mut journal = Self { flash, half_bytes, halves: [high, low], used: half_bytes, generation: 0 };
        let mut newest = (0, 0);
        for halves @ [half, _] in [[low, high], [high, low]] {
            let mut used = 0;
            while let Some((generation, len)) = journal.check(half + used, half_bytes - used)? {
                if generation > journal.generation {
                    journal.generation = generation;
                    journal.halves = halves;
                    journal.used = used + size(len);
                    newest = (half + used, len);
                }
                used += size(len);
            }
        }
        let (mut at, len) = newest;
        for part in record.get_mut(..len).ok_or(JournalError::LimitExceeded)?.chunks_mut(BLOCK_BYTES) {
            at += BLOCK;
            part.iter_mut().zip(journal.read(at)?.0.as_flattened()).for_each(|(to, from)| *to = *from);
        }
        if Stored::is_newer(record) {
            return Err(JournalError::NewerFormat);
        }
        // A torn write makes the rest of its half unusable.
        for block in journal.used / BLOCK..half_bytes / BLOCK {
            if journal.read(journal.halves[0] + block * BLOCK)?.0 != [[ERASED; 4]; 4] {
                journal.used = half_bytes;
            }
        }
        Ok(journal)
    }

    /// Appends a record, and reads it back.
    ///
    /// # Errors
    /// See [`JournalError`]. After a reset either this record or the one before it is found.
    pub fn store(&mut self, record: &[u8]) -> Result<(), JournalError> {
        let size = size(record.len());
        if size > self.half_bytes {
            return Err(JournalError::LimitExceeded);
        }
        // The half counts as full until the record is whole, so that no byte is written twice after a failure.
        let mut halves = self.halves;
        let mut used = core::mem::replace(&mut self.used, self.half_bytes);
        if used + size > self.half_bytes {
            halves = [halves[1], halves[0]];
            used = 0;
            self.flash.erase(halves[0], halves[0] + self.half_bytes).map_err(|_| JournalError::Flash)?;
        }
        // The flash wears out before this counter saturates.
        self.generation = self.generation.saturating_add(1);
        let mut head = Block([self.generation.to_le_bytes(), (record.len() as u32).to_le_bytes(), [0; 4], [0; 4]]);
        let start = halves[0] + used;
        let mut checksum = CRC_32.digest();
        checksum.update(head.0[..3].as_flattened());
        let mut at = start;
        for part in record.chunks(BLOCK_BYTES) {
            let mut block = Block([[0; 4]; 4]);
            block.0.as_flattened_mut().iter_mut().zip(part).for_each(|(to, from)| *to = *from);
            checksum.update(block.0.as_flattened());
            at += BLOCK;
            self.write(at, &block)?;
        }
        head.0[3] = checksum.finalize().to_le_bytes();
        self.write(start, &head)?;
        if self.check(start, size)? != Some((self.generation, record.len())) {
            return Err(JournalError::Flash);
        }
        self.halves = halves;
        self.used = used + size;
        Ok(())
    }

    /// Generation and length of the record at `start`, if a complete one lies within `available` bytes.
    fn check(&mut self, start: u32, available: u32) -> Result<Option<(u32, usize)>, JournalError> {
        if available < BLOCK {
            return Ok(None);
        }
        let Block(head) = self.read(start)?;
        let len = u32::from_le_bytes(head[1]);
        if len > available - BLOCK {
            return Ok(None);
        }
        let mut checksum = CRC_32.digest();
        checksum.update(head[..3].as_flattened());
        for block in 1..size(len as usize) / BLOCK {
            checksum.update(self.read(start + block * BLOCK)?.0.as_flattened());
        }
        Ok((checksum.finalize().to_le_bytes() == head[3]).then_some((u32::from_le_bytes(head[0]), len as usize)))
    }

    fn read(&mut self, at: u32) -> Result<Block, JournalError> {
        let mut block = Block([[0; 4]; 4]);
        self.flash.read(at, block.0.as_flattened_mut()).map_err(|_| JournalError::Flash)?;
        Ok(block)
    }

    fn write(&mut self, at: u32, block: &Block) -> Result<(), JournalError> {
        self.flash.write(at, block.0.as_flattened()).map_err(|_| JournalError::Flash)
    }
}

/// Bytes of flash that a record of `len` bytes takes.
fn size(len: usize) -> u32 {
    u32::try_from(BLOCK_BYTES + len.div_ceil(BLOCK_BYTES) * BLOCK_BYTES).unwrap_or(u32::MAX)
}
