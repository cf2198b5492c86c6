//! Implements `samira.h`, which documents each function and its preconditions.
#![cfg_attr(target_os = "none", no_std)]

mod journal;

use core::ffi::{CStr, c_char};
use core::mem::MaybeUninit;
use core::slice;

use wire::device::{Address, Buffers, Endpoint, Event, Key, Loss, Refusal, Sealed, To};
use wire::time::Millis;
use wire::v2::item::Message;

type Device = Sealed<'static>;

/// Length of the array in `samira_device`.
const DEVICE_WORDS: usize = if size_of::<usize>() == 4 { 176 } else { 196 };

const _: () = assert!(size_of::<Device>() <= size_of::<[u64; DEVICE_WORDS]>() && align_of::<Device>() <= 8);

// Results of commands.
const OK: u32 = 0;
const LIMIT_EXCEEDED: u32 = 1;
const FULL: u32 = 2;
const OFFLINE: u32 = 3;
const BAD_TEXT: u32 = 4;
const FLASH_FAILED: u32 = 5;
const NEWER_FORMAT: u32 = 6;

#[repr(C)]
struct Buffer(*mut u8, usize);

/// Kinds of events, in the order of `samira.h`.
#[repr(u32)]
enum Kind {
    Store,
    Connect,
    Online,
    Message,
    Fetched,
    Sent,
    Refused,
    Unsure,
    Lost,
    Revoked,
    KeyRefused,
}

#[repr(C)]
struct CEvent {
    kind: Kind,
    detail: u32,
    conversation: u64,
    number: u64,
    sender: u64,
    time_ms: u64,
    bytes: *const u8,
    len: usize,
}

fn result(result: Result<(), Refusal>) -> u32 {
    match result {
        Ok(()) => OK,
        Err(Refusal::LimitExceeded) => LIMIT_EXCEEDED,
        Err(Refusal::Full) => FULL,
        Err(Refusal::Offline) => OFFLINE,
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_start(
    device: &mut MaybeUninit<Device>,
    key: *const c_char,
    buffers: &[Buffer; 3],
    random: u32,
) -> u32 {
    // SAFETY: the key ends with a zero.
    let Some(key) = Key::parse(unsafe { CStr::from_ptr(key) }.to_bytes()) else { return BAD_TEXT };
    // SAFETY: the buffers are separate, and belong to the device from now on.
    let [receive, transmit, record] = buffers.each_ref().map(|one| unsafe { slice::from_raw_parts_mut(one.0, one.1) });
    result(Sealed::new(&key, Buffers { receive, transmit, record }, random).map(|started| _ = device.write(started)))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_set_servers(device: &mut Device, addresses: *const c_char) -> u32 {
    // SAFETY: the text ends with a zero, and stays valid.
    let Ok(addresses) = unsafe { CStr::from_ptr(addresses) }.to_str() else { return BAD_TEXT };
    device.set_servers(addresses).map_or(BAD_TEXT, |()| OK)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_receive(device: &mut Device, bytes: *const u8, len: usize, now: u64) -> usize {
    // SAFETY: the caller has so many bytes there.
    device.handle_bytes(unsafe { slice::from_raw_parts(bytes, len) }, Millis::from_ms(now))
}

#[unsafe(no_mangle)]
extern "C" fn samira_poll(device: &mut Device, now: u64, out: &mut MaybeUninit<CEvent>) -> bool {
    let Some(event) = device.poll(Millis::from_ms(now)) else { return false };
    let Message { mut conversation, mut number, sender, time_ms, text, length, .. } = device.message();
    let (kind, detail) = match event {
        Event::Store => (Kind::Store, 0),
        Event::Connect { attempt } => (Kind::Connect, attempt),
        Event::Online => (Kind::Online, 0),
        Event::Message => (Kind::Message, length as u32),
        Event::Fetched => (Kind::Fetched, length as u32),
        Event::Sent { conversation: into, number: under } => {
            conversation = into;
            number = under;
            (Kind::Sent, 0)
        }
        Event::Refused(code) => (Kind::Refused, code.into()),
        Event::OutcomeUnknown(count) => (Kind::Unsure, count),
        Event::Lost(Loss::Refused(code)) => (Kind::Lost, code.into()),
        Event::Lost(Loss::KeyRefused) => (Kind::KeyRefused, 0),
        Event::Lost(_) => (Kind::Lost, 0),
        Event::Revoked => (Kind::Revoked, 0),
    };
    let bytes = match event {
        Event::Store => device.record(),
        Event::Connect { .. } => {
            let server = device.server().unwrap_or(Address { host: "", port: 0 });
            number = server.port.into();
            server.host.as_bytes()
        }
        _ => text.as_bytes(),
    };
    out.write(CEvent { kind, detail, conversation, number, sender, time_ms, bytes: bytes.as_ptr(), len: bytes.len() });
    true
}

#[unsafe(no_mangle)]
extern "C" fn samira_transmit(device: &mut Device, now: u64, out: &mut MaybeUninit<*const u8>) -> usize {
    let bytes = device.poll_transmit(Millis::from_ms(now));
    out.write(bytes.as_ptr());
    bytes.len()
}

#[unsafe(no_mangle)]
extern "C" fn samira_deadline(device: &Device) -> u64 {
    device.poll_timeout().map_or(u64::MAX, Millis::as_ms)
}

#[unsafe(no_mangle)]
extern "C" fn samira_stored(device: &mut Device) {
    device.stored();
}

#[unsafe(no_mangle)]
extern "C" fn samira_closed(device: &mut Device) {
    device.handle_closed();
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_send(
    device: &mut Device,
    conversation: u64,
    name: *const c_char,
    text: *const c_char,
) -> u32 {
    // SAFETY: both texts end with a zero.
    let [Ok(name), Ok(text)] = [name, text].map(|one| unsafe { CStr::from_ptr(one) }.to_str()) else { return BAD_TEXT };
    result(device.send(if conversation == 0 { To::Name(name) } else { To::Conversation(conversation) }, text))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn samira_raise_alarm(device: &mut Device, room: u64, text: *const c_char) -> u32 {
    // SAFETY: the text ends with a zero.
    let Ok(text) = unsafe { CStr::from_ptr(text) }.to_str() else { return BAD_TEXT };
    result(device.raise_alarm(room, text))
}

#[unsafe(no_mangle)]
extern "C" fn samira_join(device: &mut Device, room: u64) -> u32 {
    result(device.join(room))
}

#[unsafe(no_mangle)]
extern "C" fn samira_postpone(device: &mut Device) {
    device.postpone();
}

#[unsafe(no_mangle)]
extern "C" fn samira_mark(device: &mut Device, conversation: u64, number: u64) -> u32 {
    result(device.mark(conversation, number))
}

#[unsafe(no_mangle)]
extern "C" fn samira_fetch(device: &mut Device, conversation: u64, number: u64, offset: u64, now: u64) -> u32 {
    result(device.fetch(conversation, number, offset, Millis::from_ms(now)))
}

#[unsafe(no_mangle)]
extern "C" fn samira_note(device: &Device) -> u64 {
    device.state().note
}

#[unsafe(no_mangle)]
extern "C" fn samira_set_note(device: &mut Device, note: u64) {
    device.set_note(note);
}

#[unsafe(no_mangle)]
extern "C" fn samira_is_idle(device: &Device) -> bool {
    device.is_idle()
}

#[unsafe(no_mangle)]
extern "C" fn samira_sleep(device: &mut Device) {
    device.sleep();
}

#[unsafe(no_mangle)]
extern "C" fn samira_wake(device: &mut Device) {
    device.wake();
}

/// Leaves a defect to the watchdog. No bytes of a peer lead here.
#[cfg(target_os = "none")]
#[panic_handler]
fn halt(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {
        core::hint::spin_loop();
    }
}
