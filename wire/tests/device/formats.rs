//! Tests of records in a format that this firmware does not know.

use wire::device::{Buffers, Device, Journal, JournalError, Refusal, Stored};

use crate::flash::Flash;
use crate::node::KEY;

const PAGE: usize = 512;

fn newer_record() -> [u8; 2 * Stored::BYTES] {
    let mut record = [0; _];
    record[..4].copy_from_slice(b"SMD2");
    record
}

#[test]
fn journal_of_newer_firmware_is_refused_untouched() {
    let flash = Flash::<PAGE>::new();
    let open = || Journal::open(flash.clone(), 0..2 * PAGE as u32, &mut [0; 256]);
    open().unwrap().store(&newer_record()).unwrap();
    // Any write would now fail with another error.
    flash.0.borrow_mut().power = Some(0);
    assert_eq!(open().err(), Some(JournalError::NewerFormat));
}

#[test]
fn device_does_not_start_with_a_newer_record() {
    let mut record = newer_record();
    let buffers = Buffers { receive: &mut [0; 512], transmit: &mut [0; 256], record: &mut record };
    assert_eq!(Device::new(&KEY, buffers, 0).err(), Some(Refusal::LimitExceeded));
    assert_eq!(record, newer_record());
}
