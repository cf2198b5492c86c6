//! QEMU's lm3s6965evb: a Cortex-M3 at 12.5 MHz, with a PL011. Interrupts only wake the core, and have no handlers.

use core::arch::asm;

use crate::register::Register;

const UART_DATA: Register = Register(0x4000_c000);
const UART_FLAGS: Register = Register(0x4000_c018);
const UART_LINE: Register = Register(0x4000_c02c);
const UART_CONTROL: Register = Register(0x4000_c030);
const UART_INTERRUPTS: Register = Register(0x4000_c038);
const TICK_CONTROL: Register = Register(0xe000_e010);
const TICK_RELOAD: Register = Register(0xe000_e014);
const ENABLE_INTERRUPTS: Register = Register(0xe000_e100);
const CLEAR_INTERRUPTS: Register = Register(0xe000_e280);
const CLEAR_EXCEPTIONS: Register = Register(0xe000_ed04);

const UART_INTERRUPT: u32 = 1 << 5;
const TICK_EXCEPTION: u32 = 1 << 25;

/// The first UART, at 115 200 baud.
pub struct Uart(());

impl embedded_io::ErrorType for Uart {
    type Error = !;
}

impl embedded_io::ReadReady for Uart {
    fn read_ready(&mut self) -> Result<bool, !> {
        Ok(has_byte())
    }
}

impl embedded_io::Read for Uart {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        let Some(first) = buffer.first_mut() else { return Ok(0) };
        while !has_byte() {}
        *first = UART_DATA.get() as u8;
        Ok(1)
    }
}

impl embedded_io::Write for Uart {
    fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        for byte in bytes {
            while !can_transmit() {}
            UART_DATA.set((*byte).into());
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<(), !> {
        Ok(())
    }
}

/// Starts the clock and the UART.
pub fn start() -> Uart {
    // SAFETY: nothing here relies on a handler.
    unsafe { asm!("cpsid i") }
    // Eight bits with queues, in both directions, and an interrupt for received bytes.
    UART_LINE.set(0x70);
    UART_CONTROL.set(0x301);
    UART_INTERRUPTS.set(0x50);
    ENABLE_INTERRUPTS.set(UART_INTERRUPT);
    TICK_RELOAD.set(125_000 - 1);
    TICK_CONTROL.set(0b111);
    Uart(())
}

fn has_byte() -> bool {
    UART_FLAGS.get() & 0x10 == 0
}

fn can_transmit() -> bool {
    UART_FLAGS.get() & 0x20 == 0
}

/// Milliseconds since the start, by the host's clock. A busy host drops ticks, so that their count would crawl.
pub fn now_ms() -> u64 {
    semihosting::sys::arm_compat::sys_elapsed().unwrap_or(0) / 1_000_000
}

/// Sleeps until a byte arrives, for at most ten milliseconds.
pub fn idle() {
    CLEAR_INTERRUPTS.set(UART_INTERRUPT);
    CLEAR_EXCEPTIONS.set(TICK_EXCEPTION);
    // SAFETY: the instruction only waits.
    unsafe { asm!("wfi") }
}
