//! Contents of the requests for push notifications and quiet hours (docs/wire.md, section 30).

#[cfg(doc)]
use super::Request;
use crate::v2::content::messages;

messages! {
    /// Content of [`Request::Push`].
    Push {
        /// Whether to send a test notification first.
        test: bool,
    }

    /// Content of [`Request::SetPush`].
    SetPush<'a> {
        /// The URL of a Web Push subscription; empty for none.
        endpoint: &'a str => private,
        /// Its public key, in base64url.
        p256dh: &'a str => private,
        /// Its authentication secret, in base64url.
        auth: &'a str => private,
        /// Whether to use an ntfy topic instead. The device keeps the one that it has.
        ntfy: bool,
        /// Whether the device gets no pushes for now.
        paused: bool,
        /// Whether they make no sound.
        silent: bool,
        /// Whether they leave out the text.
        hide_text: bool,
    }

    /// Content of [`Request::QuietHours`].
    QuietHours {
        /// Minute of the local day at which it begins, below 1440.
        start: u64,
        /// Minute at which it ends. The same as `start` for none.
        end: u64,
        /// Minutes by which local time is ahead of UTC, modulo 1440.
        offset: u64,
        /// Sequence number of the write.
        seq: u64,
    }
}
