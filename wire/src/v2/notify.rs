//! A user's choices of when to be notified, and their form as records. Clients and push notifications follow the same rule.

use super::content::numbered;
use super::request::{Notify, QuietHours};

numbered! {
    /// Which messages of a conversation raise a notification.
    #[derive(Default)]
    NotifyLevel {
        /// Every message.
        #[default]
        All = 0,
        /// Only messages that mention the user.
        Mentions = 1,
        /// None.
        Nothing = 2,
    }
}

impl NotifyLevel {
    /// Whether a message notifies at this level.
    #[must_use]
    pub fn admits(self, is_mention: bool) -> bool {
        self == Self::All || (self == Self::Mentions && is_mention)
    }
}

impl Notify {
    /// Table of the [`Record`](super::item::Record)s that have [`Notify::value`] for the id of a conversation.
    pub const TABLE: &'static str = "notify";

    /// Latest `until_ms`, in the year 10889. With it a value still is exact in a JSON number.
    pub const UNTIL_MS_MAX: u64 = 1 << 48;

    /// Value of the record: `4 * until_ms + notify`.
    #[must_use]
    pub const fn value(&self) -> u64 {
        self.until_ms << 2 | self.notify
    }

    /// The level in effect at `now_ms` since 1970.
    #[must_use]
    pub fn level(&self, now_ms: u64) -> NotifyLevel {
        if now_ms < self.until_ms {
            NotifyLevel::Nothing
        } else {
            NotifyLevel::from_number(self.notify).unwrap_or_default()
        }
    }

    /// The request that gives a conversation the record with this value.
    #[must_use]
    pub const fn from_record(conversation: u64, value: u64) -> Self {
        Self { conversation, notify: value & 3, until_ms: value >> 2, seq: 0 }
    }
}

/// The numbers of time zones are below this. With it, the value of a [`QuietPeriod`] still is exact in a JSON number.
const ZONE_NUMBERS: u32 = 3_000_000;

/// The number under which a record stores the time zone with this IANA name; 0 for an empty name.
///
/// A record holds only an integer. The number is derived from the name's 32-bit FNV-1a hash, and not from its place in a
/// list, so that programs with different versions of the time zone database agree on it.
#[must_use]
pub fn zone_number(name: &str) -> u64 {
    const FNV_OFFSET_BASIS: u32 = 0x811c_9dc5;
    const FNV_PRIME: u32 = 0x0100_0193;
    if name.is_empty() {
        return 0;
    }
    let hash = name.bytes().fold(FNV_OFFSET_BASIS, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(FNV_PRIME));
    u64::from(1 + hash % (ZONE_NUMBERS - 1))
}

/// A user's quiet hours, as their record holds them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuietPeriod {
    /// Start, in minutes after local midnight.
    pub start: u64,
    /// End, in minutes after local midnight.
    pub end: u64,
    /// Minutes by which local time was ahead of UTC when the record was written, modulo [`QuietPeriod::DAY`].
    pub offset: u64,
    /// The [`zone_number`] of the user's time zone; 0 if the client has not named one.
    pub zone: u64,
}

impl From<&QuietHours<'_>> for QuietPeriod {
    fn from(request: &QuietHours<'_>) -> Self {
        Self { start: request.start, end: request.end, offset: request.offset, zone: zone_number(request.zone) }
    }
}

impl QuietPeriod {
    /// Table of the [`Record`](super::item::Record) that has [`QuietPeriod::value`] for the key 0.
    pub const TABLE: &'static str = "quiet";

    /// Minutes of a day. `start`, `end` and `offset` are below this.
    pub const DAY: u64 = 24 * 60;

    /// Value of the record: `zone`, `start`, `end` and `offset` as digits of base 1440, or 0 for no quiet hours. Release
    /// 0.1.0 reads only the last three digits.
    #[must_use]
    pub const fn value(self) -> u64 {
        if self.start == self.end {
            return 0;
        }
        ((self.zone * Self::DAY + self.start) * Self::DAY + self.end) * Self::DAY + self.offset
    }

    /// The inverse of [`QuietPeriod::value`].
    #[must_use]
    pub const fn from_record(value: u64) -> Self {
        Self {
            zone: value / Self::DAY.pow(3),
            start: value / Self::DAY.pow(2) % Self::DAY,
            end: value / Self::DAY % Self::DAY,
            offset: value % Self::DAY,
        }
    }

    /// The same local times in a place that is `seconds` ahead of UTC.
    #[must_use]
    pub const fn with_offset(self, seconds: i32) -> Self {
        Self { offset: (seconds / 60).rem_euclid(Self::DAY as i32) as u64, ..self }
    }

    /// Whether the period includes `now_ms` since 1970, by its `offset`.
    #[must_use]
    pub fn contains(self, now_ms: u64) -> bool {
        let since_start = |minute: u64| (minute + Self::DAY - self.start) % Self::DAY;
        since_start(now_ms / 60_000 + self.offset) < since_start(self.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_hours_span_midnight_in_local_time() {
        // From 22:00 to 07:00 in New York, which is from 03:00 to 12:00 UTC.
        let night = QuietPeriod { start: 22 * 60, end: 7 * 60, offset: 0, zone: 0 }.with_offset(-5 * 3600);
        assert_eq!([179, 180, 719, 720].map(|minute| night.contains(minute * 60_000)), [false, true, true, false]);
        assert!(!QuietPeriod::from_record(0).contains(0));
    }

    #[test]
    fn largest_record_is_exact_in_json() {
        let largest = QuietPeriod { start: 1439, end: 1438, offset: 1439, zone: u64::from(ZONE_NUMBERS - 1) };
        assert!(largest.value() < 1 << 53);
        assert_eq!(QuietPeriod::from_record(largest.value()), largest);
    }
}
