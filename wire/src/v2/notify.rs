//! A user's choice of when a conversation notifies, and its form as a record.

use super::content::numbered;
use super::request::Notify;

numbered! {
    /// Which messages of a conversation raise a notification. Clients decide that; nodes only store the choice.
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

    /// The request that gives a conversation the record with this value.
    #[must_use]
    pub const fn from_record(conversation: u64, value: u64) -> Self {
        Self { conversation, notify: value & 3, until_ms: value >> 2, seq: 0 }
    }
}
