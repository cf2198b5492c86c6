//! The times by which data expires (docs/adr/0071).

use serde::{Deserialize, Serialize};

/// Smallest difference from the expected time that counts as a jump, in milliseconds. It is longer than the interval of
/// the checkpoints plus a change to summer time. Tied to the cluster version.
pub const JUMP_MS_MIN: u64 = 3 * 60 * 60 * 1000;

/// The latest checkpoint of the cluster's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedDate {
    /// A time that the cluster has reached without a jump, or that an administrator has confirmed, in milliseconds since
    /// 1970, UTC.
    pub time_ms: u64,
    /// Whether the clocks showed another time then. No message, device or backup expires while this is set.
    pub has_jumped: bool,
}

/// The times that decide which messages of a conversation have expired, in milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cutoff {
    /// Messages that are dated before this time have expired.
    pub before_ms: u64,
    /// Messages that are dated after this time were sent while the clocks were wrong. Their age is unknown, but they are
    /// older than the messages that follow them, so they expire with the first of those.
    pub future_ms: u64,
}
