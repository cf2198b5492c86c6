//! A thermometer with a button. It reports to a room, posts at each press, and answers `ping`.
//!
//! [`run`] is the same on every chip. `esp32c3/` starts it on Wi-Fi, and `host/` on a TAP device of Linux. docs/embedded.md is
//! the guide.
#![no_std]

mod settings;

use embassy_futures::select::{Either3, select3};
use embassy_sync::blocking_mutex::raw::CriticalSectionRawMutex;
use embassy_sync::channel::Channel;
use embassy_time::{Instant, Timer};
use embedded_storage::nor_flash::NorFlash;
use log::{error, info, warn};
use wire::device::embassy::Client;
use wire::device::{Device, Event, Loss, Refusal, To};
use wire::v2::Code;

pub use self::settings::{Settings, SettingsError};

/// Sockets that the network stack needs: for DHCP, DNS and the client.
pub const SOCKETS: usize = 3;

/// Number of queued messages at which readings stop, which leaves space for presses and answers.
const QUEUED_READINGS_MAX: u32 = 40;

/// Presses of the button. They wait here, so that none is missed while [`run`] writes to flash.
pub type Button = Channel<CriticalSectionRawMutex, (), 4>;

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
            Either3::First(Ok(Event::Message)) => answer(client),
            Either3::First(Ok(event)) => log_event(client, room, event),
            Either3::First(Err(failure)) => error!("{failure}; nothing is sent until it works again"),
            Either3::Second(()) => {
                info!("the button was pressed");
                warn_if_not_queued("a press", client.send(To::Conversation(room), "The button was pressed."));
            }
            Either3::Third(()) => {
                next_reading = Instant::now() + settings.interval;
                warn_if_not_queued("a reading", report(client, room, thermometer()));
            }
        }
    }
}

/// Queues a reading. Its number is stored atomically with it, and so neither repeats nor skips after a reset.
fn report(device: &mut Device<'_>, room: u64, celsius: f32) -> Result<(), Refusal> {
    if device.state().unanswered >= QUEUED_READINGS_MAX {
        return Err(Refusal::Full);
    }
    let number = device.state().note + 1;
    let text = heapless::format!(64; "Reading {number}: {celsius:.1} °C").map_err(|_| Refusal::LimitExceeded)?;
    device.send(To::Conversation(room), &text)?;
    device.set_note(number);
    Ok(())
}

fn answer(device: &mut Device<'_>) {
    let message = device.message();
    let conversation = message.conversation;
    let number = message.number;
    let is_ping = message.text.trim().eq_ignore_ascii_case("ping");
    if is_ping && device.send(To::Conversation(conversation), "pong").is_err() {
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

fn log_event(device: &Device<'_>, room: u64, event: Event) {
    match event {
        Event::Connect { .. } => {
            if let Some(server) = device.server() {
                info!("connecting to {server}");
            }
        }
        Event::Online => info!("online"),
        Event::Sent { number: 0, .. } => {}
        Event::Sent { number, .. } => info!("stored as message {number}"),
        Event::Refused(code) => match Code::from_number(code) {
            Code::NoSuchConversation | Code::NotAllowed => {
                warn!(
                    "a message was refused and dropped; check that this account may post in the room with the id {room}"
                );
            }
            Code::NumberTaken => warn!("a message was refused and dropped, because another board uses the same key"),
            _ => warn!("a message was refused with code {code}, and dropped"),
        },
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
