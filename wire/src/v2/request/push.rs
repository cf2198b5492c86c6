//! The fields of the requests for push notifications and quiet hours (docs/wire.md, section 30).

#[cfg(doc)]
use super::Request;
use crate::v2::content::messages;

messages! {
    /// Content of [`Request::Push`].
    Push {
        /// Whether the node sends a test notification to this device before it replies.
        test: bool,
    }

    /// Content of [`Request::SetPush`].
    SetPush<'a> {
        /// The endpoint URL of the browser's Web Push subscription; empty if the device does not use Web Push.
        endpoint: &'a str => private,
        /// The P-256 public key of the Web Push subscription, in base64url (RFC 8291).
        p256dh: &'a str => private,
        /// The authentication secret of the Web Push subscription, in base64url (RFC 8291).
        auth: &'a str => private,
        /// Whether the device is notified through an ntfy topic instead of Web Push. A device that already has a topic
        /// keeps it.
        ntfy: bool,
        /// Whether push notifications to this device are paused.
        paused: bool,
        /// Whether push notifications arrive without a sound.
        silent: bool,
        /// Whether push notifications leave out the text of the message.
        hide_text: bool,
    }

    /// Content of [`Request::QuietHours`].
    QuietHours<'a> {
        /// Start of the quiet hours, in minutes after local midnight; less than 1440.
        start: u64,
        /// End of the quiet hours, in minutes after local midnight. If `end` equals `start`, quiet hours are turned
        /// off.
        end: u64,
        /// The minutes by which local time is now ahead of UTC, modulo 1440. UTC-5 is 1140.
        offset: u64,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
        /// IANA name of the user's time zone, such as `Europe/Oslo`. If it is empty or unknown, `offset` counts all year.
        zone: &'a str => public,
    }
}
