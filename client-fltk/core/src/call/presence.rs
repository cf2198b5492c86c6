//! Who is in the calls of rooms, according to their `present` signals.

use std::collections::BTreeMap;

use wire::limits::SIGNAL_TTL_MS;
use wire::time::Millis;
use wire::v2::call::{OwnedSignal, SignalKind};

use super::connection::Remote;

/// Most entries for one room. Honest clients need only a few more than a call has places.
const PER_ROOM_MAX: usize = 32;

/// The order of joining. All participants compare the same two numbers, so they agree on it although their clocks differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct JoinOrder {
    pub(super) joined_ms: u64,
    pub(super) endpoint: u64,
}

/// A user in a room's call.
#[derive(Debug, Clone, Copy)]
pub(super) struct Present {
    pub(super) remote: Remote,
    pub(super) order: JoinOrder,
    /// When the first `present` of this endpoint arrived.
    pub(super) seen_at: Millis,
    expires: Millis,
    /// A tombstone, so that a `present` which was overtaken by the `end` does not bring the user back.
    has_left: bool,
}

/// The newest endpoint of each user, by the ids of the room and the user. So a reloaded tab replaces its former self.
#[derive(Debug, Default)]
pub(super) struct Presence(BTreeMap<(u64, u64), Present>);

impl Presence {
    pub(super) fn handle_signal(&mut self, kind: SignalKind, signal: &OwnedSignal, now: Millis) {
        if kind == SignalKind::Present {
            self.handle_present(signal, now);
        } else if kind == SignalKind::End {
            self.handle_left(signal.conversation, signal.sender, signal.from_endpoint, now);
        }
    }

    fn handle_present(&mut self, signal: &OwnedSignal, now: Millis) {
        let order = JoinOrder { joined_ms: signal.joined_ms, endpoint: signal.from_endpoint };
        let key = (signal.conversation, signal.sender);
        let is_ignored = match self.0.get(&key) {
            Some(known) if known.has_left => known.remote.has_sent(signal),
            Some(known) => order < known.order,
            None => self.entries(signal.conversation).count() >= PER_ROOM_MAX,
        };
        if is_ignored {
            return;
        }
        let remote = Remote::sender_of(signal);
        let seen_at = self.0.get(&key).filter(|known| known.remote == remote).map_or(now, |known| known.seen_at);
        self.0.insert(key, Present { remote, order, seen_at, expires: now.after(SIGNAL_TTL_MS), has_left: false });
    }

    pub(super) fn handle_left(&mut self, room: u64, user: u64, endpoint: u64, now: Millis) {
        let known = self.0.get_mut(&(room, user));
        if let Some(known) = known.filter(|known| known.remote.endpoint == endpoint && !known.has_left) {
            known.has_left = true;
            known.expires = now.after(SIGNAL_TTL_MS);
        }
    }

    pub(super) fn handle_timeout(&mut self, now: Millis) {
        self.0.retain(|_, present| now < present.expires);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The people in the call of a room, in the order of joining.
    pub(super) fn in_room(&self, room: u64) -> Vec<Present> {
        let mut present: Vec<_> = self.entries(room).filter(|present| !present.has_left).copied().collect();
        present.sort_by_key(|present| present.order);
        present
    }

    fn entries(&self, room: u64) -> impl Iterator<Item = &Present> {
        self.0.range((room, 0)..=(room, u64::MAX)).map(|(_, present)| present)
    }
}
