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

impl QuietHours {
    /// Table of the [`Record`](super::item::Record) that has [`QuietHours::value`] for the key 0.
    pub const TABLE: &'static str = "quiet";

    /// Minutes of a day. Every field is below this.
    pub const DAY: u64 = 24 * 60;

    /// Value of the record: `start`, `end` and `offset` as digits of base 1440, or 0 for no quiet hours.
    #[must_use]
    pub const fn value(&self) -> u64 {
        if self.start == self.end { 0 } else { (self.start * Self::DAY + self.end) * Self::DAY + self.offset }
    }

    /// The request that gives the record this value.
    #[must_use]
    pub const fn from_record(value: u64) -> Self {
        Self {
            start: value / Self::DAY / Self::DAY % Self::DAY,
            end: value / Self::DAY % Self::DAY,
            offset: value % Self::DAY,
            seq: 0,
        }
    }

    /// Whether they include `now_ms` since 1970.
    #[must_use]
    pub fn contain(&self, now_ms: u64) -> bool {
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
        let night =
            QuietHours::from_record(QuietHours { start: 22 * 60, end: 7 * 60, offset: 19 * 60, seq: 0 }.value());
        assert_eq!([179, 180, 719, 720].map(|minute| night.contain(minute * 60_000)), [false, true, true, false]);
        assert!(!QuietHours::from_record(0).contain(0));
    }
}
