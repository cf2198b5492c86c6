//! The ESP32-C3, with UART 0 as its boot ROM leaves it. The debug probe has stopped the watchdogs.

pub use core::hint::spin_loop as idle;

use crate::register::Register;

pub(crate) const UART_DATA: Register = Register(0x6000_0000);
const UART_STATUS: Register = Register(0x6000_001c);
const TIMER_SETTINGS: Register = Register(0x6002_3000);
const TIMER_UPDATE: Register = Register(0x6002_3004);
const TIME_HIGH: Register = Register(0x6002_3040);
const TIME_LOW: Register = Register(0x6002_3044);

pub(crate) fn start() {
    TIMER_SETTINGS.set(TIMER_SETTINGS.get() | 1 << 30);
}

pub(crate) fn has_byte() -> bool {
    UART_STATUS.get() & 0x3ff > 0
}

pub(crate) fn can_transmit() -> bool {
    UART_STATUS.get() >> 16 & 0x3ff < 127
}

/// Milliseconds since the start.
pub fn now_ms() -> u64 {
    TIMER_UPDATE.set(1 << 30);
    while TIMER_UPDATE.get() & 1 << 29 == 0 {}
    (u64::from(TIME_HIGH.get()) << 32 | u64::from(TIME_LOW.get())) / 16_000
}
