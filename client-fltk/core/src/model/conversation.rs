//! State of one conversation.
//!
//! # Unread
//!
//! As on the node, a message is unread if another member sent it, it is above the user's read receipt, and it is not
//! deleted. Local messages are counted individually, so receipts, deletions and duplicates need no bookkeeping.
//! `unheld` is the number of additional unread messages in the node's last summary, and decreases as they arrive.
//! [`super::room`] has the differences for rooms.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wire::limits::ROOM_UNREAD_MAX;

use super::{Message, MessageSource, Receipts, Revisions, Room, Spans, Summary, is_orphaned};
use crate::limits::{MEMORY_MESSAGES_MAX, TAIL_MESSAGES};

/// Delivery status of a sent message. Messages in rooms do not get beyond `Stored`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Delivery {
    /// The message is on this device alone.
    Queued,
    /// The cluster has stored the message.
    Stored,
    /// All recipients have the message on a device.
    Delivered,
    /// All recipients have read the message.
    Read,
}

/// Conversation as far as this device knows it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Conversation {
    /// Id that the cluster gave to the conversation.
    pub id: u64,
    /// Members by user id, with their receipts. The user is one of them, and in a room the only one listed.
    pub members: BTreeMap<u64, Receipts>,
    /// Number of the newest message.
    pub last_number: u64,
    /// Number up to which the user has cleared the conversation from view, or its messages have expired. In a room, the
    /// user's floor. It may be above the read receipt.
    pub cleared: u64,
    /// The conversation has a backlog: the node holds new messages back until this device requests them.
    pub backlog: bool,
    /// Number up to which messages were received in order.
    pub received: u64,
    /// Number up to which the user has read on this device. The node may not know it yet.
    pub read_here: u64,
    /// Newest message in the last summary, shortened by the node.
    pub preview: Option<Message>,
    /// Messages in memory, by number.
    pub messages: BTreeMap<u64, Message>,
    /// Message numbers that are fully known locally, as a message or as a deletion.
    pub spans: Spans,
    /// Number of unread messages that the node counted and this device does not hold. An upper bound if the node has
    /// capped the count of a room.
    pub unheld: u64,
    /// Number of the newest message that `unheld` takes into account. A pushed message normally has the number after
    /// it.
    pub announced: u64,
    /// Settings and role, if the conversation is a room.
    pub room: Option<Room>,
    /// How current the cached messages are.
    pub revisions: Revisions,
    /// Numbers of messages that mention the user, cached or not. It has the unread ones, and perhaps some others.
    pub mentions: BTreeSet<u64>,
}

impl Conversation {
    /// Creates a conversation of which nothing is known yet.
    #[must_use]
    pub fn new(id: u64) -> Self {
        Self { id, ..Self::default() }
    }

    /// Number up to which `user` has read, as far as the node knows.
    #[must_use]
    pub fn read_by(&self, user: u64) -> u64 {
        self.members.get(&user).map_or(0, |receipts| receipts.read)
    }

    /// Number up to which `me` has read, on this device or another.
    #[must_use]
    pub fn read(&self, me: u64) -> u64 {
        self.read_by(me).max(self.read_here)
    }

    /// Number of messages that `me` has not read. A room counts up to [`ROOM_UNREAD_MAX`], and 0 once it is left.
    #[must_use]
    pub fn unread(&self, me: u64) -> u64 {
        self.unread_among(me, |_| true)
    }

    /// Like [`Self::unread`], but a message in memory is counted only if `counts` holds for it.
    pub(super) fn unread_among(&self, me: u64, counts: impl Fn(&Message) -> bool) -> u64 {
        let read = self.read(me);
        let held = self.unread_above(read, me).filter(|message| counts(message)).count() as u64;
        let count = held.saturating_add(if read >= self.last_number { 0 } else { self.unheld });
        match &self.room {
            None => count,
            Some(room) if room.role.is_member() => count.min(ROOM_UNREAD_MAX),
            Some(_) => 0,
        }
    }

    /// Whether the node has unread messages that this device has yet to request. Never true for a room.
    #[must_use]
    pub fn has_backlog(&self) -> bool {
        self.room.is_none() && (self.backlog || self.unheld > 0)
    }

    /// Whether a backlog holds back a message that may be newer than [`Self::newest`].
    #[must_use]
    pub fn lacks_newest(&self) -> bool {
        let after = || self.newest().map_or(self.cleared, |newest| newest.number);
        self.has_backlog() && !is_orphaned(self.id) && !self.spans.covers(after().saturating_add(1), self.last_number)
    }

    /// Number after which the next unread messages begin, for the request `next`.
    #[must_use]
    pub fn next_after(&self, me: u64) -> u64 {
        self.received.max(self.read_by(me)).max(self.cleared)
    }

    /// Number of the newest message that can be marked as read without skipping a backlog.
    #[must_use]
    pub fn readable(&self) -> u64 {
        if self.has_backlog() { self.received } else { self.last_number }
    }

    /// Newest known message that is neither deleted nor a notice.
    #[must_use]
    pub fn newest(&self) -> Option<&Message> {
        let held = self.messages.values().rev().find(|message| message.is_written());
        match (held, &self.preview) {
            (Some(held), Some(preview)) if preview.number > held.number => Some(preview),
            (None, preview) => preview.as_ref(),
            (held, _) => held,
        }
    }

    /// Delivery status of a sent message. In a notebook there are no recipients, so it counts as read. People with a
    /// deleted account are not waited for, unless there is nobody else.
    pub(super) fn delivery(&self, number: u64, me: u64, is_gone: impl Fn(u64) -> bool) -> Delivery {
        if self.room.is_some() {
            return Delivery::Stored;
        }
        let others = || self.members.iter().filter(|&(&user, _)| user != me);
        let awaited = others().filter(|&(&user, _)| !is_gone(user)).map(|(_, receipts)| match receipts {
            _ if receipts.read >= number => Delivery::Read,
            _ if receipts.delivered >= number => Delivery::Delivered,
            _ => Delivery::Stored,
        });
        let is_read_by_all = others().all(|(_, receipts)| receipts.read >= number);
        awaited.min().unwrap_or(if is_read_by_all { Delivery::Read } else { Delivery::Stored })
    }

    /// Receipts of `me` that the node does not know yet. In them, 0 stands for no change.
    pub(super) fn receipts_due(&self, me: u64) -> Option<Receipts> {
        let known = self.members.get(&me)?;
        if let Some(room) = &self.room {
            let is_due = room.role.is_member() && self.read_here > known.read;
            return is_due.then_some(Receipts { delivered: 0, read: self.read_here });
        }
        // The receipts of a notebook concern no other member.
        if self.members.len() == 1 {
            return None;
        }
        let mut received = self.messages.range(..=self.received).rev();
        let newest = received.find(|(_, message)| message.sender != me && !message.deleted);
        let delivered = newest.map_or(0, |(&number, _)| number);
        let due = Receipts {
            delivered: if delivered > known.delivered { delivered } else { 0 },
            read: if self.read_here > known.read { self.read_here } else { 0 },
        };
        (due != Receipts::default()).then_some(due)
    }

    pub(super) fn message(&mut self, message: Message, source: MessageSource, me: u64) {
        let number = message.number;
        let id = message.id;
        if number == 0 || number <= self.cleared {
            return;
        }
        let new = !self.messages.contains_key(&number);
        let unread = message.sender != me && message.is_written() && number > self.read_by(me);
        if new && unread && number <= self.announced {
            self.unheld = self.unheld.saturating_sub(1);
        }
        if source == MessageSource::Stream {
            self.revisions.read_at(id.max(message.details().changed));
        }
        if !self.has_better(&message) {
            self.messages.insert(number, message);
        }
        self.last_number = self.last_number.max(number);
        match (source, &self.room) {
            // In a room, a skipped number is a gap and not a deletion.
            (MessageSource::Stream, Some(_)) => self.spans.add(number, number),
            (MessageSource::Stream, None) => {
                let before = if (1..number).contains(&self.announced) { self.announced } else { number - 1 };
                self.announced = self.announced.max(number);
                // In a first sync the summary comes before the messages that it counts, which come in order too.
                if self.backlog {
                    self.spans.add(number, number);
                } else {
                    self.received = self.received.max(number);
                    self.spans.add(before + 1, number);
                }
            }
            (MessageSource::Next { after }, _) => {
                self.received = self.received.max(number);
                self.spans.add(after + 1, number);
            }
            (MessageSource::History, _) => self.spans.add(number, number),
            (MessageSource::Outbox, _) => {}
        }
        self.settle_unread(me);
    }

    pub(super) fn deleted(&mut self, number: u64, me: u64) {
        self.last_number = self.last_number.max(number);
        if self.room.is_some() {
            return self.room_deleted(number, me);
        }
        if !self.messages.contains_key(&number) && number > self.cleared && number >= self.tail_from(me) {
            // Keep a tombstone, so that a late reply cannot resurrect the message.
            self.spans.add(number, number);
            self.messages.insert(number, Message { number, deleted: true, ..Message::default() });
        }
        self.erase(number);
    }

    /// Removes the text of a deleted message from memory.
    pub(super) fn erase(&mut self, number: u64) {
        self.mentions.remove(&number);
        if let Some(message) = self.messages.get_mut(&number) {
            *message = message.tombstone();
        }
        if self.preview.as_ref().is_some_and(|preview| preview.number == number) {
            self.preview = None;
        }
    }

    pub(super) fn receipts(&mut self, user: u64, receipts: Receipts, me: u64) {
        if self.room.is_none() {
            self.raise_receipts(user, receipts);
        } else if user == me && receipts.read > self.read_by(me) {
            self.raise_receipts(me, receipts);
            self.settle_unread(me);
            self.invalidate_unread(me);
        }
    }

    pub(super) fn raise_receipts(&mut self, user: u64, receipts: Receipts) {
        let known = self.members.entry(user).or_default();
        *known = known.max(receipts);
    }

    pub(super) fn summary(&mut self, summary: &Summary, me: u64) {
        let members = summary.members.iter().map(|(person, receipts)| {
            (person.user, self.members.get(&person.user).map_or(*receipts, |known| known.max(*receipts)))
        });
        self.members = members.collect();
        self.clear(summary.cleared);
        self.last_number = self.last_number.max(summary.last_number);
        self.announced = self.announced.max(summary.last_number);
        self.summarize_revisions(summary);
        self.backlog = summary.backlog;
        self.preview.clone_from(&summary.newest);
        self.unheld = summary.unread.saturating_sub(self.held_unread(self.read_by(me), me));
        if !self.has_backlog() {
            self.received = self.received.max(summary.last_number);
        }
    }

    pub(super) fn next_done(&mut self, last: u64, more: bool) {
        self.received = self.received.max(last);
        if !more {
            self.backlog = false;
            self.unheld = 0;
        }
    }

    pub(super) fn clear(&mut self, upto: u64) {
        self.cleared = self.cleared.max(upto);
        self.messages = self.messages.split_off(&self.cleared.saturating_add(1));
        self.spans.cut(self.cleared);
        if self.preview.as_ref().is_some_and(|preview| preview.number <= self.cleared) {
            self.preview = None;
        }
    }

    /// Drops the oldest messages from memory once there are many. Those from [`Self::tail_from`] on stay.
    pub(super) fn trim(&mut self, me: u64) {
        if self.messages.len() > MEMORY_MESSAGES_MAX {
            let (unheld, announced, preview) = self.without_old_messages(me);
            self.preview = preview.cloned();
            self.unheld = unheld;
            self.announced = announced;
            let first = self.tail_from(me);
            self.messages = self.messages.split_off(&first);
        }
    }

    /// Number from which on messages always stay in memory: the newest [`TAIL_MESSAGES`], and the unread ones. A room
    /// may have any number of those, and keeps as many as it counts.
    #[must_use]
    pub fn tail_from(&self, me: u64) -> u64 {
        let tail = self.last_number.saturating_sub(TAIL_MESSAGES as u64).min(self.read_by(me).max(self.cleared));
        let floor = if self.room.is_some() { self.last_number.saturating_sub(ROOM_UNREAD_MAX) } else { 0 };
        tail.max(floor) + 1
    }

    fn held_unread(&self, read: u64, me: u64) -> u64 {
        self.unread_above(read, me).count() as u64
    }

    /// Messages in memory that are unread if the read position is `read`.
    pub(super) fn unread_above(&self, read: u64, me: u64) -> impl Iterator<Item = &Message> {
        let above = self.messages.range(read.saturating_add(1)..).map(|(_, message)| message);
        above.filter(move |message| message.sender != me && message.is_written())
    }
}
