//! Simulated NOR flash with injectable power loss. It panics if a byte is written twice.

use std::cell::RefCell;
use std::rc::Rc;

use embedded_storage::nor_flash::{ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash};

#[derive(Default)]
pub(crate) struct Chip {
    bytes: Vec<u8>,
    /// Number of words that can still be changed; `None` while the power is safe.
    pub(crate) power: Option<usize>,
    pub(crate) erased_pages: usize,
}

/// Two pages of `PAGE` bytes. Clones share them.
#[derive(Clone)]
pub(crate) struct Flash<const PAGE: usize>(pub(crate) Rc<RefCell<Chip>>);

impl<const PAGE: usize> Flash<PAGE> {
    pub(crate) fn new() -> Self {
        Self(Rc::new(RefCell::new(Chip { bytes: vec![0xff; 2 * PAGE], ..Chip::default() })))
    }

    fn change(&mut self, at: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        let chip = &mut *self.0.borrow_mut();
        for (word, new) in chip.bytes[at as usize..][..bytes.len()].chunks_mut(4).zip(bytes.chunks(4)) {
            if chip.power.take_if(|left| *left == 0).is_some() {
                word[0] = new[0];
                return Err(NorFlashErrorKind::Other);
            }
            chip.power = chip.power.map(|left| left - 1);
            word.copy_from_slice(new);
        }
        Ok(())
    }
}

impl<const PAGE: usize> ErrorType for Flash<PAGE> {
    type Error = NorFlashErrorKind;
}

impl<const PAGE: usize> ReadNorFlash for Flash<PAGE> {
    const READ_SIZE: usize = 4;

    fn read(&mut self, at: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
        bytes.copy_from_slice(&self.0.borrow().bytes[at as usize..][..bytes.len()]);
        Ok(())
    }

    fn capacity(&self) -> usize {
        2 * PAGE
    }
}

impl<const PAGE: usize> NorFlash for Flash<PAGE> {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = PAGE;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), Self::Error> {
        self.0.borrow_mut().erased_pages += (to - from) as usize / PAGE;
        self.change(from, &vec![0xff; (to - from) as usize])
    }

    fn write(&mut self, at: u32, bytes: &[u8]) -> Result<(), Self::Error> {
        assert!(self.0.borrow().bytes[at as usize..][..bytes.len()].iter().all(|byte| *byte == 0xff), "written twice");
        self.change(at, bytes)
    }
}
