//! A sensor that chats. It joins the public room whose id is in `room.txt`, and posts a reading there every second.
//! It prints what it receives, and answers `!status` in any conversation.
#![no_std]
#![no_main]

use core::fmt::Write;

use board::{Flash, println};
use heapless::String;
use wire::device::{Buffers, Event, Journal, Key, Sealed, To, blocking};
use wire::time::Millis;
use wire::v2::item::Message;

/// Milliseconds from one reading to the next.
const READING_MS: u64 = 1000;

/// Readings stop at this many unacknowledged messages, which leaves space for an answer to a user.
const UNANSWERED_MAX: u32 = 20;

board::entry!(main);

fn main() -> ! {
    let mut uart = board::start();
    let mut receive = [0; 2048];
    let mut transmit = [0; 2048];
    let mut record = [0; 2048];
    let Some(key) = Key::parse(board::read_file(c"key.txt", &mut receive)) else { stop("key.txt holds no key") };
    let room = str::from_utf8(board::read_file(c"room.txt", &mut receive)).map(|text| text.trim_ascii().parse());
    let Ok(Ok(room)) = room else { stop("room.txt holds no room id") };
    let Some(flash) = Flash::open() else { stop("flash.bin cannot be opened") };
    let Ok(mut journal) = Journal::open(flash, 0..Flash::BYTES, &mut record) else { stop("the flash has failed") };
    let buffers = Buffers { receive: &mut receive, transmit: &mut transmit, record: &mut record };
    let Some(random) = board::random() else { stop("there is no random number") };
    let Ok(device) = &mut Sealed::new(&key, buffers, random) else { stop("a buffer is too small") };
    println!("start after {} readings, {} unanswered", device.state().note, device.state().unanswered);
    // Joining at every start would undo a removal from the room.
    if device.state().note == 0 && device.state().unanswered == 0 && device.join(room).is_err() {
        stop("a buffer is too small");
    }

    let mut next_reading = Millis::from_ms(READING_MS);
    let mut how = "missed";
    loop {
        let now = Millis::from_ms(board::now_ms());
        match blocking::poll(device, &mut uart, &mut journal, now) {
            Ok(Some(Event::Message)) => handle_message(device, how),
            Ok(Some(event)) => {
                match event {
                    Event::Online => how = "received",
                    Event::Lost(_) => how = "missed",
                    _ => {}
                }
                println!("{event:?}");
            }
            Ok(None) if now >= next_reading => {
                next_reading = now.after(READING_MS);
                send_reading(device, room, now);
            }
            Ok(None) => board::idle(),
            Err(_) => stop("the flash has failed"),
        }
    }
}

fn send_reading(device: &mut Sealed<'_>, room: u64, now: Millis) {
    let count = device.state().note + 1;
    let mut text = String::<64>::new();
    // The clock is the one thing that an emulated board can measure.
    if device.state().unanswered < UNANSWERED_MAX
        && write!(text, "reading {count}: up for {} ms", now.as_ms()).is_ok()
        && device.send(To::Conversation(room), &text).is_ok()
    {
        device.set_note(count);
    }
}

fn handle_message(device: &mut Sealed<'_>, how: &str) {
    let Message { conversation, number, sender, text, length, .. } = device.message();
    println!("{how} from user {sender}, {} bytes: {text:.40}", length.max(text.len() as u64));
    if text == "!status" {
        let mut answer = String::<64>::new();
        let stack = board::stack_bytes().unwrap_or(0);
        if write!(answer, "status: {} readings, stack {stack}", device.state().note).is_err()
            || device.send(To::Conversation(conversation), &answer).is_err()
        {
            return device.postpone();
        }
    }
    // A read receipt that does not fit is covered by the next one.
    let _ = device.mark(conversation, number);
}

fn stop(why: &str) -> ! {
    println!("{why}");
    board::exit(1)
}
