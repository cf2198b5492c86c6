//! The journal, on flash that the C program provides through callbacks.

use core::ffi::c_void;
use core::mem::MaybeUninit;
use core::slice;

use embedded_storage::nor_flash::{ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash};
use wire::device::JournalError;

use crate::{Device, FLASH_FAILED, LIMIT_EXCEEDED, NEWER_FORMAT, OK};

type Journal = wire::device::Journal<Flash>;

const _: () = assert!(size_of::<Journal>() <= size_of::<[usize; 12]>(), "`samira_journal` holds a journal");

/// `samira_flash`.
#[derive(Clone, Copy)]
#[repr(C)]
struct Flash {
    context: *mut c_void,
    read: extern "C" fn(*mut c_void, u32, *mut u8, usize) -> bool,
    write: extern "C" fn(*mut c_void, u32, *const u8, usize) -> bool,
    erase: extern "C" fn(*mut c_void, u32, usize) -> bool,
    bytes: u32,
}

fn checked(has_succeeded: bool) -> Result<(), NorFlashErrorKind> {
    if has_succeeded { Ok(()) } else { Err(NorFlashErrorKind::Other) }
}

impl ErrorType for Flash {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for Flash {
    const READ_SIZE: usize = 16;

    fn read(&mut self, offset: u32, bytes: &mut [u8]) -> Result<(), NorFlashErrorKind> {
        checked((self.read)(self.context, offset, bytes.as_mut_ptr(), bytes.len()))
    }

    fn capacity(&self) -> usize {
        self.bytes as usize
    }
}

impl NorFlash for Flash {
    const WRITE_SIZE: usize = 16;
    // Only the program knows the real size of a page. The journal always erases a whole half.
    const ERASE_SIZE: usize = 16;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), NorFlashErrorKind> {
        checked((self.erase)(self.context, from, (to - from) as usize))
    }

    fn write(&mut self, offset: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        checked((self.write)(self.context, offset, bytes.as_ptr(), bytes.len()))
    }
}

fn result(result: Result<(), JournalError>) -> u32 {
    match result {
        Ok(()) => OK,
        Err(JournalError::LimitExceeded) => LIMIT_EXCEEDED,
        Err(JournalError::Flash) => FLASH_FAILED,
        Err(JournalError::NewerFormat) => NEWER_FORMAT,
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_journal_open(
    journal: &mut MaybeUninit<Journal>,
    flash: &Flash,
    record: *mut u8,
    record_bytes: usize,
) -> u32 {
    // SAFETY: the caller has so many bytes there, and they are initialized before they are borrowed.
    let record = unsafe {
        record.write_bytes(0, record_bytes);
        slice::from_raw_parts_mut(record, record_bytes)
    };
    result(Journal::open(*flash, 0..flash.bytes, record).map(|opened| _ = journal.write(opened)))
}

#[unsafe(no_mangle)]
extern "C" fn samira_journal_store(journal: &mut Journal, device: &mut Device) -> u32 {
    result(journal.store(device.record()).map(|()| device.stored()))
}
