//! Texts about push notifications and quiet hours.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr};

pub const LOCKED_PHONE: Text = text!("Locked phone");
pub const QUIET_HOURS: Text = text!("Quiet hours");
pub const QUIET_FROM: Text = text!(context: "time", "From");
pub const QUIET_UNTIL: Text = text!(context: "time", "Until");
pub const TURN_ON: Text = text!("Turn on");
pub const TURN_OFF: Text = text!("Turn off");
pub const QUIET_HOURS_ABOUT: Text = text!("None of your devices notifies you between these times, on any day.");
pub const ENTER_TWO_TIMES: Text = text!("Enter a start and an end, such as 22:00 and 07:00.");
pub const PUSH_ON: Text = text!("This device is notified even while it is locked or Samira is closed.");
pub const PUSH_NOT_YET: Text = text!("This device is notified only while Samira is open.");
pub const PUSH_BY_NTFY: Text =
    text!("Notifications go to ntfy while you are logged in here. Do not disturb here pauses them too.");
pub const PUSH_ONLY_NTFY: Text = text!("In this chat, a locked phone is notified through the ntfy app.");
pub const PUSH_NOT_SET_UP: Text =
    text!("You are notified only while Samira is open. Ask whoever runs the chat to turn on push notifications.");
pub const PUSH_ON_THE_PHONE: Text = text!("Open Samira in the browser of your phone, and turn on notifications there.");
pub const PUSH_PAUSED: Text = text!("Do not disturb or quiet hours are on, so only tests arrive.");
pub const SEND_TEST: Text = text!("Send a test notification");
pub const PUSH_TESTING: Text = text!("Sending…");
pub const PUSH_TESTED: Text = text!("Sent. It should appear in a moment.");
pub const USE_NTFY: Text = text!("Use the ntfy app");
pub const USE_NTFY_ABOUT: Text = text!("For Android. It works without the internet.");
pub const NTFY_STEPS: Text = text!(
    "Install ntfy from F-Droid or Google Play, and let it run in the background. Then open the link on your phone, or scan the code."
);
pub const NTFY_CODE: Text = text!("QR code for ntfy");
pub const OPEN_IN_NTFY: Text = text!("Open in ntfy on this phone");
pub const COPY_TOPIC: Text = text!("Copy topic");

pub fn ntfy_by_hand(server: &dyn Display) -> String {
    tr!("Or add this topic in the app, with the server {server}. Keep it secret.", server)
}

pub fn time_range(start: &dyn Display, end: &dyn Display) -> String {
    tr!("{start} to {end}", start, end)
}
