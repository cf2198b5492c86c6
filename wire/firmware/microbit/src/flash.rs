//! The last 33 KiB of the flash: the journal, then one page of settings. The HAL has no flash driver for the nRF51.

use core::ops::Range;

use embedded_storage::nor_flash::{self, ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash};
use microbit::pac::NVMC;
use microbit::pac::nvmc::config::WEN_A as Mode;
use wire::device::Key;

/// Address of offset 0. `rig::firmware::microbit_hex` writes the settings, and checks that the program ends before this.
const BASE: u32 = 0x3_7c00;

/// More pages would last longer, but half of them are erased at once, and each stalls the CPU for 22 ms. Sixteen take
/// less than the node's retransmission timeout, so an erase costs at most one retransmission.
pub const JOURNAL: Range<u32> = 0..32 * 1024;

/// Ids of the rooms that the buttons post to.
#[derive(Clone, Copy)]
pub struct Rooms {
    pub ordinary: u64,
    /// The room in which button A raises an alarm. Nothing else is posted there: any message of a moderator board rings.
    pub alarm: Option<u64>,
}

pub struct Flash(pub NVMC);

impl Flash {
    /// The board's rooms and its key.
    pub fn settings(&mut self) -> Option<(Rooms, Key)> {
        let mut bytes = [0; 2 * size_of::<u64>() + Key::TEXT_BYTES];
        self.read(JOURNAL.end, &mut bytes).ok()?;
        let (ordinary, rest) = bytes.split_first_chunk()?;
        let (alarm, key) = rest.split_first_chunk()?;
        let alarm = Some(u64::from_le_bytes(*alarm)).filter(|&id| id != 0);
        Some((Rooms { ordinary: u64::from_le_bytes(*ordinary), alarm }, Key::parse(key)?))
    }

    fn unlocked(&self, mode: Mode, operation: impl FnOnce()) {
        let wait = || while self.0.ready.read().ready().is_busy() {};
        self.0.config.write(|w| w.wen().variant(mode));
        wait();
        operation();
        wait();
        self.0.config.write(|w| w.wen().ren());
        wait();
    }
}

impl ErrorType for Flash {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for Flash {
    const READ_SIZE: usize = 1;

    fn read(&mut self, offset: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
        nor_flash::check_read(self, offset, bytes.len())?;
        for (byte, address) in bytes.iter_mut().zip(BASE + offset..) {
            // SAFETY: the address is in the flash.
            *byte = unsafe { (address as *const u8).read_volatile() };
        }
        Ok(())
    }

    fn capacity(&self) -> usize {
        JOURNAL.len() + Self::ERASE_SIZE
    }
}

impl NorFlash for Flash {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = 1024;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), Self::Error> {
        nor_flash::check_erase(self, from, to)?;
        for page in (BASE + from..BASE + to).step_by(Self::ERASE_SIZE) {
            // SAFETY: the page is not part of the program.
            self.unlocked(Mode::EEN, || self.0.erasepage().write(|w| unsafe { w.bits(page) }));
        }
        Ok(())
    }

    fn write(&mut self, offset: u32, bytes: &[u8]) -> Result<(), Self::Error> {
        nor_flash::check_write(self, offset, bytes.len())?;
        for (word, address) in bytes.as_chunks().0.iter().zip((BASE + offset..).step_by(Self::WRITE_SIZE)) {
            // SAFETY: the word is aligned, in the flash, and not part of the program.
            self.unlocked(Mode::WEN, || unsafe { (address as *mut u32).write_volatile(u32::from_le_bytes(*word)) });
        }
        Ok(())
    }
}
