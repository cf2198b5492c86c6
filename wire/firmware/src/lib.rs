//! Harness for the size probes of `cargo xtask size`. Flash and RAM of `probe-empty` are subtracted from the others.
//!
//! The frames of a node come from the host's file `script.bin`, so the optimiser knows nothing about them.
#![no_std]

use core::hint::black_box;

use wire::device::{Buffers, Device, Event, Key, To};
use wire::time::Millis;

/// Key of no real cluster. The script's welcome has the same id.
pub const KEY: Key = Key::parse(&[b'1'; Key::TEXT_BYTES]).expect("hexadecimal digits");

/// Bytes of stack that one step of the exit code stands for.
const STACK_STEP_BYTES: usize = 64;
/// Exit code of a probe that has not understood the script.
const FAILED: usize = 255;

/// Declares the program of a probe, whose function returns whether it has understood the script.
#[macro_export]
macro_rules! probe {
    ($probe:expr) => {
        board::entry!(main);

        fn main() -> ! {
            $crate::run($crate::keep!([[u8; 2048]; 4]), $probe)
        }
    };
}

/// Static memory for one value, so that it counts as RAM. Each place in the code may be passed only once.
#[macro_export]
macro_rules! keep {
    ($type:ty) => {{
        static mut KEPT: core::mem::MaybeUninit<$type> = core::mem::MaybeUninit::zeroed();
        let kept = &raw mut KEPT;
        // SAFETY: probes pass here once, so this is the only reference.
        core::hint::black_box(unsafe { &mut *kept })
    }};
}

/// Runs a probe on zeroed memory, and ends with its stack as the exit code. Printing would link code that can panic.
pub fn run(
    memory: &'static mut core::mem::MaybeUninit<[[u8; 2048]; 4]>,
    probe: fn(&[u8], Buffers<'static>) -> bool,
) -> ! {
    // SAFETY: `keep!` has filled the memory with zeros.
    let [script, receive, transmit, record] = unsafe { memory.assume_init_mut() };
    let understood = black_box(probe)(board::read_file(c"script.bin", script), Buffers { receive, transmit, record });
    let steps = board::stack_bytes().filter(|_| understood).map_or(FAILED, |bytes| bytes.div_ceil(STACK_STEP_BYTES));
    board::exit(steps.min(FAILED) as i32)
}

/// A moment that the optimiser cannot know.
pub fn now() -> Millis {
    black_box(Millis::from_ms(0))
}

/// Passes the body of each frame in the script to `each`, and counts those for which it returns true.
pub fn frames(script: &[u8], mut each: impl FnMut(&[u8]) -> bool) -> usize {
    let mut rest = wire::samira2::strip_preface(script).ok().flatten().unwrap_or_default();
    let mut count = 0;
    while let Ok(Some((body, after))) = wire::samira2::split_frame(rest, 2048) {
        count += usize::from(each(body));
        rest = after;
    }
    count
}

/// Uses every command of a device.
pub fn react(device: &mut Device<'_>, event: Event) {
    match black_box(event) {
        Event::Store => {
            black_box(device.record());
            device.stored();
        }
        Event::Online => _ = black_box(device.send(black_box(To::Name("alice")), black_box("hello"))),
        Event::Message => {
            let message = device.message();
            let conversation = message.conversation;
            let number = message.number;
            let offset = message.length;
            let _ = black_box((device.mark(conversation, number), device.fetch(conversation, number, offset, now())));
            device.set_note(number);
            if black_box(false) {
                device.postpone();
            }
        }
        Event::Fetched if device.is_idle() => device.sleep(),
        #[cfg(feature = "rooms")]
        Event::OutcomeUnknown(_) => _ = black_box(device.join(black_box(1))),
        #[cfg(feature = "rooms")]
        Event::Lost(_) => _ = black_box(device.raise_alarm(black_box(1), black_box("help"))),
        Event::Revoked => device.wake(),
        Event::Refused(_) => device.handle_closed(),
        _ => {}
    }
}
