//! Orphaned history: local messages that the servers have lost, for example after a restore from a backup.
//!
//! Each orphaned conversation and its members move to local ids from [`ORPHANED_ID_MIN`] up, which no server assigns.
//! Such a conversation is read-only: nothing is fetched or sent for it, including receipts.
//!
//! Servers may lose their history more than once, and reuse the same ids and numbers each time, so each orphaned
//! history gets its own id range.

use std::collections::BTreeSet;

use super::{Conversation, Message, Model, Notice, Person, Receipts, Records, Role, Room, Target, Write, WriteState};
use crate::limits::TAIL_MESSAGES;

/// Lowest id of orphaned conversations and people. A cluster counts from 1 and would need thousands of years to reach
/// it. Such ids survive any JSON parser without rounding, and fit in the window's lists.
pub const ORPHANED_ID_MIN: u64 = 1 << 47;

/// Number of bits below the number of a history in an id.
const HISTORY_SHIFT: u32 = 48;

/// Histories with ids of their own. Later ones share the last range, because larger ids would be rounded by JSON readers.
const HISTORIES_MAX: u64 = 32;

/// Whether a conversation or a person was orphaned.
#[must_use]
pub const fn is_orphaned(id: u64) -> bool {
    id >= ORPHANED_ID_MIN
}

/// First id of the range for the next orphaned history, given the `last` orphaned id.
pub fn next_range(last: Option<u64>) -> u64 {
    let history = last.filter(|&id| is_orphaned(id)).map_or(0, |id| (id >> HISTORY_SHIFT) + 1);
    ORPHANED_ID_MIN | history.min(HISTORIES_MAX - 1) << HISTORY_SHIFT
}

/// Maps an id into the orphaned range that starts at `range`.
fn orphan(id: u64, range: u64) -> u64 {
    if is_orphaned(id) { id } else { id | range }
}

/// Maps a user's id in the same way, except for `me` and for 0, which stands for nobody.
fn orphan_user(user: u64, me: u64, range: u64) -> u64 {
    if user == me || user == 0 { user } else { orphan(user, range) }
}

impl Message {
    /// The copy of this message for the orphaned range that starts at `range`.
    pub(crate) fn orphan(self, me: u64, range: u64) -> Self {
        let user = |user| orphan_user(user, me, range);
        let notice = self.notice.map(|notice| Notice { by: user(notice.by), user: user(notice.user), ..notice });
        Self { sender: user(self.sender), notice, ..self }
    }
}

impl Model {
    /// Orphans all conversations and people. Those that are already orphaned are unchanged. Records are deleted.
    pub(super) fn orphan_history(&mut self) {
        let me = self.me();
        let last = self.conversations.keys().next_back().max(self.people.keys().next_back());
        let range = next_range(last.copied());
        self.adopt_stored_messages();
        let with_pending = self.orphan_room_messages(range);
        let mut held = std::mem::take(&mut self.conversations);
        self.conversations = held.split_off(&ORPHANED_ID_MIN);
        let people = std::mem::take(&mut self.people);
        self.people.extend(people.into_values().map(|person| {
            let user = orphan(person.user, range);
            (user, Person { user, ..person })
        }));
        let orphans = held.into_values().map(|conversation| conversation.orphan(me, range));
        for kept in orphans.filter(|kept| kept.has_messages() || with_pending.contains(&kept.id)) {
            let joined = self.conversations.entry(kept.id).or_insert_with(|| Conversation::new(kept.id));
            joined.join(kept);
        }
        self.forget_provisional_users();
        self.records = Records::default();
        self.cursor = 0;
        self.synced = false;
    }

    /// Addresses pending messages to the orphaned copies of their rooms, because the old ids may be reused. Returns the
    /// ids of those copies.
    fn orphan_room_messages(&mut self, range: u64) -> BTreeSet<u64> {
        let mut rooms = BTreeSet::new();
        for outgoing in self.outbox.values_mut() {
            if let Write::Send { to: Target::Conversation(id), .. } = &mut outgoing.write
                && self.conversations.get(id).is_some_and(|found| found.room.is_some())
            {
                *id = orphan(*id, range);
                rooms.insert(*id);
            }
        }
        rooms
    }

    /// Moves stored messages whose echo has not arrived from the outbox into their conversations. This may be the only
    /// copy.
    fn adopt_stored_messages(&mut self) {
        let me = self.me();
        let mut stored = Vec::new();
        self.outbox.retain(|_, outgoing| {
            let (&WriteState::Stored { conversation, number }, Write::Send { to, text, references }) =
                (&outgoing.state, &outgoing.write)
            else {
                return true;
            };
            let message = Message::from_outbox(number, me, outgoing.created_ms, text, references);
            // The conversation itself may not have come either.
            let other = if let Target::Account { user, .. } = to { Some(*user) } else { None };
            stored.push((conversation, other, message));
            false
        });
        for (id, other, message) in stored {
            let conversation = self.conversation(id);
            for user in other.into_iter().chain([me]) {
                conversation.members.entry(user).or_default();
            }
            conversation.last_number = conversation.last_number.max(message.number);
            conversation.spans.add(message.number, message.number);
            conversation.messages.entry(message.number).or_insert(message);
        }
    }
}

impl Conversation {
    /// The orphaned copy of this conversation.
    fn orphan(self, me: u64, range: u64) -> Self {
        let user = |user| orphan_user(user, me, range);
        let messages = self.messages.into_iter().filter(|(_, message)| !message.deleted);
        let messages = messages.map(|(number, message)| (number, message.orphan(me, range)));
        let last = self.last_number;
        let all_read = Receipts { delivered: last, read: last };
        let members =
            self.members.into_iter().map(|(id, receipts)| (user(id), if id == me { all_read } else { receipts }));
        Self {
            id: orphan(self.id, range),
            members: members.collect(),
            last_number: last,
            cleared: self.cleared,
            received: last,
            read_here: last,
            announced: last,
            messages: messages.collect(),
            spans: self.spans,
            room: self.room.map(|room| Room::new(room.settings, Role::Out)),
            ..Self::default()
        }
    }

    fn has_messages(&self) -> bool {
        // If the tail was deleted, or that of a room is a gap, the messages are only on disk.
        let is_on_disk =
            |(first, _)| self.room.is_some() || self.last_number.saturating_sub(first) >= TAIL_MESSAGES as u64;
        !self.messages.is_empty() || self.spans.iter().any(is_on_disk)
    }

    /// Merges a conversation that was orphaned later. Existing messages win.
    fn join(&mut self, later: Self) {
        let is_new = self.messages.is_empty();
        self.room = self.room.take().or(later.room);
        self.cleared = if is_new { later.cleared } else { self.cleared.min(later.cleared) };
        for number in [&mut self.last_number, &mut self.received, &mut self.read_here, &mut self.announced] {
            *number = (*number).max(later.last_number);
        }
        for (user, receipts) in later.members {
            self.raise_receipts(user, receipts);
        }
        for (number, message) in later.messages {
            self.messages.entry(number).or_insert(message);
        }
        for (first, last) in later.spans.iter() {
            self.spans.add(first, last);
        }
    }
}
