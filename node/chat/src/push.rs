//! The push subscription of a device (docs/adr/0066).

use std::fmt;

use serde::{Deserialize, Serialize};

/// Bytes of an endpoint. Those of Microsoft, the longest, have about 500.
pub const ENDPOINT_BYTES_MAX: usize = 2048;

/// Bytes of an uncompressed P-256 point and of an authentication secret (RFC 8291, section 3).
pub const KEYS_BYTES: usize = 65 + 16;

/// Where a device gets its notifications, and how.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// The URL for Web Push, or else an ntfy topic. No other device has the same.
    pub endpoint: String,
    /// The browser's public key, followed by its authentication secret; `None` for ntfy.
    pub keys: Option<Vec<u8>>,
    /// Do not disturb.
    pub is_paused: bool,
    /// Notifications make no sound.
    pub is_silent: bool,
    /// Notifications name only the conversation.
    pub hides_text: bool,
}

/// Leaves out the endpoint and the keys, which must not be logged.
impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").finish_non_exhaustive()
    }
}
