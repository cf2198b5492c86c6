//! Size probe of the device layer with a serial link, a journal and the blocking loop. It is linked, but not run.
#![no_std]
#![no_main]

use core::hint::black_box;

use board::Flash;
use wire::device::{Journal, Sealed, blocking};

firmware::probe!(|_, buffers| {
    let Some(Ok(journal)) = Flash::open().map(|flash| Journal::open(flash, 0..Flash::BYTES, buffers.record)) else {
        return false;
    };
    let Ok(device) = Sealed::new(black_box(&firmware::KEY), buffers, black_box(0)) else { return false };
    let (device, journal) = firmware::keep!((Sealed<'static>, Journal<Flash>)).write((device, journal));
    let mut uart = board::start();
    while let Ok(event) = blocking::poll(device, &mut uart, journal, firmware::now()) {
        event.into_iter().for_each(|event| firmware::react(device, event));
    }
    false
});
