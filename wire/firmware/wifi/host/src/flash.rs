//! NOR flash in a file. Killing the program cuts the power, even in the middle of a record.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};

use embedded_storage::nor_flash::{
    ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash, check_erase, check_read, check_write,
};

const ERASED: u8 = 0xff;

pub(crate) struct FileFlash(File);

impl FileFlash {
    /// Four pages, as on the ESP32-C3.
    pub(crate) const BYTES: u32 = 4 * Self::ERASE_SIZE as u32;

    /// Opens the file, or creates an erased one. Only its owner may read it, because it holds the board's token.
    pub(crate) fn open(path: &str) -> io::Result<Self> {
        let file = File::options().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)?;
        match file.metadata()?.len() {
            0 => file.write_all_at(&[ERASED; Self::BYTES as usize], 0)?,
            len if len == Self::BYTES.into() => {}
            _ => return Err(io::Error::other("it has the wrong size for a flash; delete it, or name another file")),
        }
        Ok(Self(file))
    }

    fn overwrite(&self, offset: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        self.0.write_all_at(bytes, offset.into()).map_err(|_| NorFlashErrorKind::Other)
    }
}

impl ErrorType for FileFlash {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for FileFlash {
    const READ_SIZE: usize = 4;

    fn read(&mut self, offset: u32, bytes: &mut [u8]) -> Result<(), NorFlashErrorKind> {
        check_read(self, offset, bytes.len())?;
        self.0.read_exact_at(bytes, offset.into()).map_err(|_| NorFlashErrorKind::Other)
    }

    fn capacity(&self) -> usize {
        Self::BYTES as usize
    }
}

impl NorFlash for FileFlash {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = 4096;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), NorFlashErrorKind> {
        check_erase(self, from, to)?;
        self.overwrite(from, &vec![ERASED; (to - from) as usize])
    }

    /// Like real NOR flash, this can only clear bits.
    fn write(&mut self, offset: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        check_write(self, offset, bytes.len())?;
        let mut old = vec![0; bytes.len()];
        self.read(offset, &mut old)?;
        self.overwrite(offset, &Vec::from_iter(old.iter().zip(bytes).map(|(old, new)| old & new)))
    }
}
