//! A thermometer with a button. It reports to a room, posts at each press, and answers `ping`. If it has an
//! alarm room, the button raises an alarm there.
//!
//! [`run`] is the same on every chip. `esp32c3/` starts it on Wi-Fi, and `host/` on a TAP device of Linux. docs/embedded.md is
//! the guide.
#![no_std]

mod button;
mod settings;

use embassy_futures::select::{Either3, select3};
use embassy_time::{Instant, Timer};
use embedded_storage::nor_flash::NorFlash;
use log::{error, info, warn};
use wire::device::embassy::Client;
use wire::device::{Device, Event, Loss, Refusal, To};
use wire::v2::Code;

pub use self::button::{Button, watch_button};
pub use self::settings::{Settings, SettingsError};

/// Sockets that the network stack needs: for DHCP, DNS and the client.
pub const SOCKETS: usize = 3;

/// Number of queued messages at which readings and answers stop, which leaves space for presses.
const QUEUED_BEFORE_PRESS_MAX: u32 = 40;

/// Runs the sensor. `thermometer` returns degrees Celsius.
pub async fn run(
    client: &mut Client<'_, impl NorFlash>,
    settings: &Settings<'_>,
    button: &Button,
    mut thermometer: impl FnMut() -> f32,
) -> ! {
    let room = settings.room;
    info!("starting with {} queued messages", client.state().unanswered);
    // This changes nothing for a member, and lets a board move to another room by its settings alone.
    warn_if_not_queued("the request to join", client.join(room));

    let mut next_reading = Instant::now();
    loop {
        match select3(client.next(), button.receive(), Timer::at(next_reading)).await {
            Either3::First(Ok(Event::Message)) => answer(client, settings),
            Either3::First(Ok(event)) => log_event(client, settings, event),
            Either3::First(Err(failure)) => error!("{failure}; nothing is sent until it works again"),
            Either3::Second(()) => {
                info!("the button was pressed");
                warn_if_not_queued("a press", queue_press(client, settings));
            }
            Either3::Third(()) => {
                next_reading = Instant::now() + settings.interval;
                warn_if_not_queued("a reading", report(client, room, thermometer()));
            }
        }
    }
}

fn queue_press(device: &mut Device<'_>, settings: &Settings<'_>) -> Result<(), Refusal> {
    const TEXT: &str = "The button was pressed.";
    match settings.alarm_room {
        Some(alarm_room) => device.raise_alarm(alarm_room, TEXT),
        None => device.send(To::Conversation(settings.room), TEXT),
    }
}

/// Queues a reading. Its number is stored atomically with it, and so neither repeats nor skips after a reset.
fn report(device: &mut Device<'_>, room: u64, celsius: f32) -> Result<(), Refusal> {
    let number = device.state().note + 1;
    let text = heapless::format!(64; "Reading {number}: {celsius:.1} °C").map_err(|_| Refusal::LimitExceeded)?;
    send_ordinary(device, room, &text)?;
    device.set_note(number);
    Ok(())
}

/// Queues a message, unless it would take the space of a press.
fn send_ordinary(device: &mut Device<'_>, conversation: u64, text: &str) -> Result<(), Refusal> {
    if device.state().unanswered >= QUEUED_BEFORE_PRESS_MAX {
        return Err(Refusal::Full);
    }
    device.send(To::Conversation(conversation), text)
}

fn answer(device: &mut Device<'_>, settings: &Settings<'_>) {
    let message = device.message();
    let conversation = message.conversation;
    let number = message.number;
    let is_ping = message.text.trim().eq_ignore_ascii_case("ping");
    // If the board is a moderator of the alarm room, an answer there would raise an alarm.
    let needs_answer = is_ping && settings.alarm_room != Some(conversation);
    if needs_answer && send_ordinary(device, conversation, "pong").is_err() {
        // The message is delivered again once the queue has drained.
        return device.postpone();
    }
    // If this read receipt fails, the next one covers it.
    let _ = device.mark(conversation, number);
}

fn warn_if_not_queued(what: &str, result: Result<(), Refusal>) {
    if let Err(refusal) = result {
        warn!("{what} was not queued: {refusal}");
    }
}

fn log_refusal(settings: &Settings<'_>, code: u16) {
    match Code::from_number(code) {
        Code::NoSuchConversation | Code::NotAllowed => {
            warn!("a message was refused and dropped; check that this account may post in `room` and `alarm_room`");
        }
        Code::NumberTaken => warn!("a message was refused and dropped, because another board uses the same key"),
        _ => warn!("a message was refused with code {code}, and dropped"),
    }
    // The event does not say what was refused, and the queue may be older than this start.
    if settings.alarm_room.is_some() {
        error!("if that was a press, it has raised no alarm");
    }
}

fn log_event(device: &Device<'_>, settings: &Settings<'_>, event: Event) {
    match event {
        Event::Connect { .. } => {
            if let Some(server) = device.server() {
                info!("connecting to {server}");
            }
        }
        Event::Online => info!("online"),
        Event::Sent { number: 0, .. } => {}
        Event::Sent { conversation, number } if settings.alarm_room == Some(conversation) => {
            info!("the alarm is ringing, as message {number}");
        }
        Event::Sent { number, .. } => info!("stored as message {number}"),
        Event::Refused(code) => log_refusal(settings, code),
        Event::OutcomeUnknown(count) => warn!("dropped {count} messages that may have been stored already"),
        Event::Lost(Loss::NoNetwork) => warn!("no network: there is no link or no IP address"),
        Event::Lost(Loss::Unreachable) => warn!("the server is unreachable, or its name was not found"),
        Event::Lost(Loss::KeyRefused) => warn!("the server does not know this key; if none does, replace the key"),
        Event::Lost(Loss::OtherCluster) => warn!("the key is for another cluster, or mistyped"),
        Event::Lost(loss) => warn!("connection lost: {loss:?}"),
        Event::Revoked => {
            error!("the key was revoked or is mistyped, or the account is gone; messages wait for a new key")
        }
        Event::Store | Event::Message | Event::Fetched => {}
    }
}
