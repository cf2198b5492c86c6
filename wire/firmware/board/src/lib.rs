//! Minimal board support for the firmware: a UART, a clock and flash. A real project takes them from its HAL.
//!
//! Flash and console are provided by the host over semihosting. Tests run only QEMU's lm3s6965evb; the code for the
//! RP2040 and the ESP32-C3 is built and measured, but has never run on hardware.
#![no_std]

#[cfg_attr(chip = "lm3s6965", path = "lm3s6965.rs")]
#[cfg_attr(chip = "rp2040", path = "rp2040.rs")]
#[cfg_attr(chip = "esp32c3", path = "esp32c3.rs")]
mod chip;
mod flash;
mod register;

use core::convert::Infallible;
use core::ffi::CStr;

pub use chip::{idle, now_ms};
#[cfg(target_arch = "arm")]
use cortex_m_rt as _;
pub use flash::Flash;
#[cfg(target_arch = "riscv32")]
use riscv_rt as _;
use semihosting::io::Read as _;
pub use semihosting::println;
pub use semihosting::process::exit;

/// Makes a function that never returns the program.
#[macro_export]
macro_rules! entry {
    ($main:path) => {
        #[unsafe(export_name = "main")]
        extern "C" fn board_entry() -> ! {
            $main()
        }
    };
}

/// The first UART, at 115 200 baud.
pub struct Uart(());

/// Starts the clock and the UART.
pub fn start() -> Uart {
    chip::start();
    Uart(())
}

impl embedded_io::ErrorType for Uart {
    type Error = Infallible;
}

impl embedded_io::ReadReady for Uart {
    fn read_ready(&mut self) -> Result<bool, Infallible> {
        Ok(chip::has_byte())
    }
}

impl embedded_io::Read for Uart {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, Infallible> {
        let Some(first) = buffer.first_mut() else { return Ok(0) };
        while !chip::has_byte() {}
        *first = chip::UART_DATA.get() as u8;
        Ok(1)
    }
}

impl embedded_io::Write for Uart {
    fn write(&mut self, bytes: &[u8]) -> Result<usize, Infallible> {
        for byte in bytes {
            while !chip::can_transmit() {}
            chip::UART_DATA.set((*byte).into());
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// Reads the beginning of a file of the host. A missing file has no bytes.
pub fn read_file<'b>(name: &CStr, buffer: &'b mut [u8]) -> &'b [u8] {
    let len = semihosting::fs::File::open(name).and_then(|mut file| file.read(buffer));
    buffer.get(..len.unwrap_or(0)).unwrap_or_default()
}

/// A random number from the host, in place of a hardware RNG.
pub fn random() -> Option<u32> {
    read_file(c"/dev/urandom", &mut [0; 4]).try_into().ok().map(u32::from_le_bytes)
}

/// Most bytes of stack that were in use so far; `None` on RISC-V, whose runtime does not paint the stack.
pub fn stack_bytes() -> Option<usize> {
    #[cfg(target_arch = "arm")]
    {
        unsafe extern "C" {
            static _stack_end: u32;
            static _stack_start: u32;
        }
        let mut word = &raw const _stack_end;
        let top = &raw const _stack_start;
        // SAFETY: the linker puts the stack between these symbols, and the runtime has filled it.
        while word < top && unsafe { word.read_volatile() } == cortex_m_rt::STACK_PAINT_VALUE {
            word = word.wrapping_add(1);
        }
        Some(top.addr() - word.addr())
    }
    #[cfg(not(target_arch = "arm"))]
    None
}

/// Ends with Rust's usual code. The message is kept alive, so that a program that can panic has `panic_fmt` among its symbols.
#[panic_handler]
fn halt(info: &core::panic::PanicInfo<'_>) -> ! {
    core::hint::black_box(info);
    exit(101)
}
