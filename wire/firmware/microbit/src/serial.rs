//! The UART behind the USB port, at 115,200 baud.
//!
//! Its 6-byte FIFO overflows in 0.5 ms and there is no flow control, so an interrupt handler drains it. The HAL only
//! configures the port: it has no receive interrupt, and its `write` waits for an event that QEMU does not raise.

use core::cell::RefCell;

use cortex_m::interrupt::{Mutex, free};
use embedded_io::{ErrorType, Read, ReadReady, Write};
use heapless::Deque;
use microbit::hal::uart::{Baudrate, Parity, Pins, Uart};
use microbit::pac::{self, NVIC, interrupt};

/// Holds three full packets. The node has one in flight, and retransmits it if bytes are dropped.
static RECEIVED: Mutex<RefCell<Deque<u8, 512>>> = Mutex::new(RefCell::new(Deque::new()));

pub struct Serial(());

impl Serial {
    pub fn new(uart: pac::UART0, pins: Pins) -> Self {
        Uart::new(uart, pins, Parity::EXCLUDED, Baudrate::BAUD115200);
        registers().intenset.write(|w| w.rxdrdy().set());
        // SAFETY: no critical section relies on this mask.
        unsafe { NVIC::unmask(interrupt::UART0) };
        Self(())
    }
}

fn registers() -> &'static pac::uart0::RegisterBlock {
    // SAFETY: `Serial::new` has consumed the peripheral. The handler only receives, and `Serial` only transmits.
    unsafe { &*pac::UART0::ptr() }
}

#[interrupt]
fn UART0() {
    while registers().events_rxdrdy.read().bits() != 0 {
        // Reading raises the event for the next byte, so it is cleared first.
        registers().events_rxdrdy.reset();
        let byte = registers().rxd.read().rxd().bits();
        let _ = free(|cs| RECEIVED.borrow(cs).borrow_mut().push_back(byte));
    }
}

impl ErrorType for Serial {
    type Error = !;
}

impl ReadReady for Serial {
    fn read_ready(&mut self) -> Result<bool, !> {
        Ok(free(|cs| !RECEIVED.borrow(cs).borrow().is_empty()))
    }
}

impl Read for Serial {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        let Some(first) = buffer.first_mut() else { return Ok(0) };
        loop {
            if let Some(byte) = free(|cs| RECEIVED.borrow(cs).borrow_mut().pop_front()) {
                *first = byte;
                return Ok(1);
            }
        }
    }
}

impl Write for Serial {
    fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        for byte in bytes {
            registers().events_txdrdy.reset();
            // SAFETY: the register accepts every byte.
            registers().txd.write(|w| unsafe { w.txd().bits(*byte) });
            while registers().events_txdrdy.read().bits() == 0 {}
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<(), !> {
        Ok(())
    }
}
