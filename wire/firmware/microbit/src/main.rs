//! Chat firmware for the BBC micro:bit v1 (docs/user/microbit.md). It posts to a room when a button is pressed, scrolls
//! the messages that it receives, and answers `ping`. If it has an alarm room, button A raises an alarm there.
//!
//! The main loop blocks while it encrypts, transmits and stores. Work with a deadline is therefore done in interrupt
//! handlers: [`serial`] has the highest priority, then [`panel`].
#![no_std]
#![no_main]

mod flash;
mod font;
mod panel;
mod serial;

use cortex_m::asm::wfi;
use cortex_m::peripheral::SCB;
use heapless::LinearMap;
use microbit::Board;
use microbit::hal::{Clocks, Rng, Timer};
use wire::device::{Buffers, Event, Journal, Refusal, Sealed, Stored, To, blocking};
use wire::time::Millis;
use wire::v2::item::Message;

use crate::flash::{Flash, Rooms};
use crate::panel::Button;
use crate::serial::Serial;

/// Value of the record's note once the cursor is past the messages that were read before the flash was erased.
const PAST_HISTORY: u64 = 1;

/// Number of queued messages at which a board with an alarm room queues only alarms. The record holds about 40.
const QUEUED_BEFORE_ALARM_MAX: u32 = 30;

/// The board's last post in each conversation, to be marked as read. A `pong` is retried after a lost connection, but the
/// receipt for its `ping` is not, so this is a second receipt. Eight of them fit the transmit buffer.
type Posts = LinearMap<u64, u64, 8>;

#[cortex_m_rt::entry]
fn main() -> ! {
    let mut board = Board::take().expect("it is taken once");
    // The internal oscillator is too inaccurate for a UART.
    Clocks::new(board.CLOCK).enable_ext_hfosc();
    panel::start(board.TIMER1, board.display_pins, board.buttons, &mut board.NVIC);
    let mut serial = Serial::new(board.UART0, board.uart.into());
    // A free-running counter, because counting interrupts would lose time during an erase.
    let mut timer = Timer::periodic(board.TIMER0);
    timer.start(u32::MAX);

    let mut flash = Flash(board.NVMC);
    let Some((rooms, key)) = flash.settings() else { halt("NO KEY") };
    let mut receive = [0; 512];
    let mut transmit = [0; 512];
    let mut record = [0; 1024];
    let Ok(mut journal) = Journal::open(flash, flash::JOURNAL, &mut record) else { halt("FLASH ERROR") };
    restart_initial_sync(&mut record);
    let buffers = Buffers { receive: &mut receive, transmit: &mut transmit, record: &mut record };
    // Copying a .hex file erases the start count. The random number keeps nonces from repeating after that.
    let Ok(device) = &mut Sealed::new(&key, buffers, Rng::new(board.RNG).random_u32()) else { halt("ERROR") };

    let mut now_us = 0_u64;
    let mut posts = Posts::new();
    loop {
        now_us += u64::from(timer.read().wrapping_sub(now_us as u32));
        match blocking::poll(device, &mut serial, &mut journal, Millis::from_ms(now_us / 1000)) {
            Ok(Some(event)) => handle_event(device, rooms, event, &mut posts),
            // No earlier: an initial sync would skip the undelivered messages before these posts.
            Ok(None) if device.is_idle() && !posts.is_empty() => {
                for (conversation, number) in core::mem::take(&mut posts) {
                    let _ = device.mark(conversation, number);
                }
            }
            Ok(None) => {
                panel::set_ready(device.is_idle());
                match panel::poll_press() {
                    Some(button) => handle_press(device, rooms, button),
                    // The panel's timer ends this within 6 ms.
                    None => wfi(),
                }
            }
            Err(_) => halt("FLASH ERROR"),
        }
    }
}

fn handle_press(device: &mut Sealed<'_>, rooms: Rooms, button: Button) {
    if let (Button::A, Some(alarm_room)) = (button, rooms.alarm) {
        let is_queued = device.raise_alarm(alarm_room, "The alarm button was pressed").is_ok();
        return panel::scroll_now(if is_queued { "!" } else { "FULL" });
    }
    let (label, text) = match button {
        Button::A => ("A", "Button A pressed"),
        Button::B => ("B", "Button B pressed"),
    };
    panel::scroll(if send_ordinary(device, rooms, rooms.ordinary, text).is_ok() { label } else { "FULL" });
}

/// Queues a message that is no alarm, unless it would take the space of one.
fn send_ordinary(device: &mut Sealed<'_>, rooms: Rooms, conversation: u64, text: &str) -> Result<(), Refusal> {
    if rooms.alarm.is_some() && device.state().unanswered >= QUEUED_BEFORE_ALARM_MAX {
        return Err(Refusal::Full);
    }
    device.send(To::Conversation(conversation), text)
}

fn handle_message(device: &mut Sealed<'_>, rooms: Rooms) {
    let Message { conversation, number, text, .. } = device.message();
    // If the board is a moderator of the alarm room, an answer there would raise an alarm.
    let needs_answer = text.trim_ascii().eq_ignore_ascii_case("ping") && rooms.alarm != Some(conversation);
    if needs_answer && send_ordinary(device, rooms, conversation, "pong").is_err() {
        return device.postpone();
    }
    panel::scroll(device.message().text);
    // After an erase, the board continues from its read receipts. If this one fails, the next one covers it.
    let _ = device.mark(conversation, number);
}

fn handle_event(device: &mut Sealed<'_>, rooms: Rooms, event: Event, posts: &mut Posts) {
    if matches!(event, Event::Message | Event::Online) && device.state().note != PAST_HISTORY {
        device.set_note(PAST_HISTORY);
    }
    match event {
        Event::Message => handle_message(device, rooms),
        Event::Sent { conversation: conversation @ 1.., number } => {
            if rooms.alarm == Some(conversation) {
                // The board sends only alarms there, and one that cannot ring is refused.
                // "SENT" would be the end of "NOT SENT".
                panel::scroll_now("OK");
            }
            let _ = posts.insert(conversation, number);
        }
        Event::Refused(_) => panel::scroll_now("NOT SENT"),
        Event::OutcomeUnknown(_) => panel::scroll_now("MAYBE NOT SENT"),
        Event::Revoked => halt("NO KEY"),
        // See `restart_initial_sync`.
        Event::Lost(_) if device.state().note != PAST_HISTORY && device.state().cursor != 0 => SCB::sys_reset(),
        Event::Lost(_) | Event::Connect { .. } | Event::Online | Event::Sent { .. } | Event::Fetched | Event::Store => {
        }
    }
}

/// Resets the cursor of an interrupted initial sync. Continuing from it would deliver read messages too (docs/wire.md,
/// section 17), and every old `ping` would be answered again.
fn restart_initial_sync(record: &mut [u8]) {
    if let Some(stored) = Stored::from_bytes(record).filter(|stored| stored.note != PAST_HISTORY)
        && let Some(front) = record.first_chunk_mut()
    {
        Stored { cursor: 0, ..stored }.to_bytes(front);
    }
}

/// Scrolls `reason` forever. Restarting in a loop would wear out the flash.
fn halt(reason: &str) -> ! {
    panel::set_ready(false);
    loop {
        if panel::is_drained() {
            panel::scroll(reason);
        }
        wfi();
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    halt("ERROR")
}
