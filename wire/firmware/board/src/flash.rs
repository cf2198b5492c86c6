//! NOR flash in the host's file `flash.bin`. Killing the emulator cuts the power, even in the middle of a record.

use embedded_storage::nor_flash::{ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash};
use semihosting::fs::File;
use semihosting::io::{self, Read, Seek, SeekFrom, Write};

/// Two pages of 4 KiB.
pub struct Flash(File);

impl Flash {
    /// Bytes of both pages.
    pub const BYTES: u32 = 8192;

    /// Opens the file, or makes an erased one. Returns `None` if the host refuses.
    pub fn open() -> Option<Self> {
        let open = |fresh| File::options().read(true).write(true).create(fresh).truncate(fresh).open(c"flash.bin");
        let mut flash = Self(open(false).or_else(|_| open(true)).ok()?);
        if flash.0.metadata().ok()?.len() < Self::BYTES.into() {
            flash.erase(0, Self::BYTES).ok()?;
        }
        Some(flash)
    }

    fn at(
        &mut self,
        offset: u32,
        len: usize,
        work: impl FnOnce(&mut File) -> io::Result<usize>,
    ) -> Result<(), NorFlashErrorKind> {
        match self.0.seek(SeekFrom::Start(offset.into())).and_then(|_| work(&mut self.0)) {
            Ok(done) if done == len => Ok(()),
            _ => Err(NorFlashErrorKind::Other),
        }
    }
}

impl ErrorType for Flash {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for Flash {
    const READ_SIZE: usize = 1;

    fn read(&mut self, offset: u32, bytes: &mut [u8]) -> Result<(), NorFlashErrorKind> {
        self.at(offset, bytes.len(), |file| file.read(bytes))
    }

    fn capacity(&self) -> usize {
        Self::BYTES as usize
    }
}

impl NorFlash for Flash {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = 4096;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), NorFlashErrorKind> {
        (from / 64..to / 64).try_for_each(|part| self.write(part * 64, &[0xff; 64]))
    }

    fn write(&mut self, offset: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        self.at(offset, bytes.len(), |file| file.write(bytes))
    }
}
