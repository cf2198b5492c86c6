//! The push subscription of a device (docs/adr/0066).

use std::fmt;

use serde::{Deserialize, Serialize};

/// Maximum length of a push endpoint in bytes. Microsoft's push service has the longest URLs, with about 500 bytes.
pub const ENDPOINT_BYTES_MAX: usize = 2048;

/// Length of [`Subscription::keys`]: an uncompressed P-256 public key of 65 bytes, and an authentication secret of 16
/// bytes (RFC 8291, section 3).
pub const KEYS_BYTES: usize = 65 + 16;

/// The address to which the push notifications of a device are sent, and the device's preferences for them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// The URL of a Web Push subscription, or an ntfy topic. No two devices have the same endpoint.
    pub endpoint: String,
    /// The browser's public key, followed by its authentication secret; `None` for ntfy.
    pub keys: Option<Vec<u8>>,
    /// Whether the user has paused notifications on this device ("do not disturb").
    pub is_paused: bool,
    /// Whether notifications arrive without a sound.
    pub is_silent: bool,
    /// Whether notifications name only the conversation, and leave out the text of the message.
    pub hides_text: bool,
}

impl Subscription {
    /// Whether the endpoint and the keys have lengths that may be stored.
    pub(crate) fn is_bounded(&self) -> bool {
        (1..=ENDPOINT_BYTES_MAX).contains(&self.endpoint.len())
            && self.keys.as_ref().is_none_or(|keys| keys.len() == KEYS_BYTES)
    }
}

/// Leaves out the endpoint and the keys, which must not be logged.
impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").finish_non_exhaustive()
    }
}
