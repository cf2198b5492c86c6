//! The Raspberry Pi Pico, on its crystal of 12 MHz, with UART 0 at the pins 0 and 1.

pub use core::hint::spin_loop as idle;

use crate::register::Register;

pub(crate) const UART_DATA: Register = Register(0x4003_4000);
const UART_FLAGS: Register = Register(0x4003_4018);
const CRYSTAL_CONTROL: Register = Register(0x4002_4000);
const CRYSTAL_STATUS: Register = Register(0x4002_4004);
const REFERENCE_CLOCK: Register = Register(0x4000_8030);
const PERIPHERAL_CLOCK: Register = Register(0x4000_8048);
const RESET_CLEAR: Register = Register(0x4000_f000);
const RESET_DONE: Register = Register(0x4000_c008);
const MICROSECOND_TICK: Register = Register(0x4005_802c);
const PIN_FUNCTIONS: [Register; 2] = [Register(0x4001_4004), Register(0x4001_400c)];
const TIME_HIGH: Register = Register(0x4005_4008);
const TIME_LOW: Register = Register(0x4005_400c);

/// Reset bits of the pins, their pads, the timer and the UART.
const PARTS: u32 = 1 << 5 | 1 << 8 | 1 << 21 | 1 << 22;

pub(crate) fn start() {
    CRYSTAL_CONTROL.set(0x00fa_baa0);
    while CRYSTAL_STATUS.get() >> 31 == 0 {}
    REFERENCE_CLOCK.set(2);
    PERIPHERAL_CLOCK.set(1 << 11);
    MICROSECOND_TICK.set(1 << 9 | 12);
    RESET_CLEAR.set(PARTS);
    while RESET_DONE.get() & PARTS != PARTS {}
    // The divisor 6 + 33/64, and then eight bits with queues, in both directions.
    for (offset, value) in [(0x24, 6), (0x28, 33), (0x2c, 0x70), (0x30, 0x301)] {
        Register(UART_DATA.0 + offset).set(value);
    }
    PIN_FUNCTIONS.iter().for_each(|pin| pin.set(2));
}

pub(crate) fn has_byte() -> bool {
    UART_FLAGS.get() & 0x10 == 0
}

pub(crate) fn can_transmit() -> bool {
    UART_FLAGS.get() & 0x20 == 0
}

/// Milliseconds since the start.
pub fn now_ms() -> u64 {
    // Reading the lower half holds the upper one.
    let low = TIME_LOW.get();
    (u64::from(TIME_HIGH.get()) << 32 | u64::from(low)) / 1000
}
