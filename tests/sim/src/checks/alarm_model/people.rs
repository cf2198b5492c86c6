//! What alarms depend on in accounts and devices.
//!
//! [`crate::checks::admin`] has some of this too, but only as of the end of a group of rows. An operator's suspension and a
//! webhook's alarm can be in one group, and their order decides who is in the roll call.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::admin::Flags;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use crate::checks::rows::{Login, Row};

#[derive(Debug, Clone, Default)]
pub(crate) struct People {
    flags: BTreeMap<u64, Flags>,
    deleted: BTreeSet<u64>,
    webhooks: BTreeSet<u64>,
    /// Owner of each device.
    devices: BTreeMap<u64, u64>,
    /// Ids of the devices that are or were boards.
    boards: BTreeSet<u64>,
    /// The record in [`Notify::TABLE`], by user and conversation.
    choices: BTreeMap<(u64, u64), u64>,
    /// Highest cluster time of any entry, in milliseconds since 1970.
    time_ms_max: u64,
}

impl People {
    pub(in crate::checks) fn record(&mut self, row: &Row) {
        match *row {
            Row::Flags { id, flags } => _ = self.flags.insert(id, flags),
            Row::UserDeleted { id } => _ = self.deleted.insert(id),
            Row::Webhook { user } => _ = self.webhooks.insert(user),
            Row::Login { user, login: Login::Device(device), .. } => _ = self.devices.insert(device, user),
            Row::Board { device } => _ = self.boards.insert(device),
            Row::Notify { user, conversation, value } => _ = self.choices.insert((user, conversation), value),
            _ => {}
        }
    }

    pub(in crate::checks) fn note_time(&mut self, time_ms: u64) {
        self.time_ms_max = self.time_ms_max.max(time_ms);
    }

    pub(in crate::checks) fn time_ms_max(&self) -> u64 {
        self.time_ms_max
    }

    pub(crate) fn flags(&self, user: u64) -> Flags {
        self.flags.get(&user).copied().unwrap_or_default()
    }

    pub(in crate::checks) fn is_deleted(&self, user: u64) -> bool {
        self.deleted.contains(&user)
    }

    pub(in crate::checks) fn is_webhook(&self, user: u64) -> bool {
        self.webhooks.contains(&user)
    }

    /// Whether the account is neither a bot nor suspended.
    pub(in crate::checks) fn is_active_person(&self, user: u64) -> bool {
        let flags = self.flags(user);
        !flags.bot && !flags.suspended
    }

    pub(in crate::checks) fn owner_of(&self, device: u64) -> Option<u64> {
        self.devices.get(&device).copied()
    }

    pub(in crate::checks) fn is_board(&self, device: u64) -> bool {
        self.boards.contains(&device)
    }

    pub(in crate::checks) fn has_muted(&self, user: u64, room: u64, time_ms: u64) -> bool {
        let value = self.choices.get(&(user, room)).copied().unwrap_or(0);
        Notify::from_record(room, value).level(time_ms) == NotifyLevel::Nothing
    }
}
