//! Texts about push notifications and quiet hours.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const LOCKED_PHONE: &str = "Locked phone";
pub const QUIET_HOURS: &str = "Quiet hours";
pub const QUIET_FROM: &str = "From";
pub const QUIET_UNTIL: &str = "Until";
pub const TURN_ON: &str = "Turn on";
pub const TURN_OFF: &str = "Turn off";
pub const QUIET_HOURS_ABOUT: &str = "None of your devices notifies you between these times, on any day.";
pub const ENTER_TWO_TIMES: &str = "Enter a start and an end, such as 22:00 and 07:00.";
pub const PUSH_ON: &str = "This device is notified even while it is locked or Samira is closed.";
pub const PUSH_NOT_YET: &str = "This device is notified only while Samira is open.";
pub const PUSH_BY_NTFY: &str =
    "Notifications go to ntfy while you are logged in here. Do not disturb here pauses them too.";
pub const PUSH_ONLY_NTFY: &str = "In this chat, a locked phone is notified through the ntfy app.";
pub const PUSH_NOT_SET_UP: &str =
    "You are notified only while Samira is open. Ask whoever runs the chat to turn on push notifications.";
pub const PUSH_ON_THE_PHONE: &str = "Open Samira in the browser of your phone, and turn on notifications there.";
pub const PUSH_PAUSED: &str = "Do not disturb or quiet hours are on, so only tests arrive.";
pub const SEND_TEST: &str = "Send a test notification";
pub const PUSH_TESTING: &str = "Sending…";
pub const PUSH_TESTED: &str = "Sent. It should appear in a moment.";
pub const USE_NTFY: &str = "Use the ntfy app";
pub const USE_NTFY_ABOUT: &str = "For Android. It works without the internet.";
pub const NTFY_STEPS: &str = "Install ntfy from F-Droid or Google Play, and let it run in the background. Then open the link on your phone, or scan the code.";
pub const NTFY_CODE: &str = "QR code for ntfy";
pub const OPEN_IN_NTFY: &str = "Open in ntfy on this phone";
pub const COPY_TOPIC: &str = "Copy topic";

pub fn ntfy_by_hand(server: &dyn Display) -> String {
    format!("Or add this topic in the app, with the server {server}. Keep it secret.")
}
