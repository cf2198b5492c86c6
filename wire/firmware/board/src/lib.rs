//! Minimal board support for the firmware: a UART, a clock and flash. A real project takes them from its HAL.
//!
//! The board is QEMU's lm3s6965evb, whose host provides flash and console over semihosting. For RISC-V there is only the
//! runtime, which the size probes need.
#![no_std]

mod flash;
#[cfg(target_arch = "arm")]
mod lm3s6965;
#[cfg(target_arch = "arm")]
mod register;

use core::ffi::CStr;

#[cfg(target_arch = "arm")]
use cortex_m_rt as _;
pub use flash::Flash;
#[cfg(target_arch = "arm")]
pub use lm3s6965::{Uart, idle, now_ms, start};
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
