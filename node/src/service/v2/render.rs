//! Conversion of rows into messages of the protocol, which borrow their texts from the rows.

use wire::v2::item::{Conversation, Deleted, Device, Mark, Member, Message, Person, Record};
use wire::v2::reply::{Account, Changes, Conversations, Devices, Messages, Users};

use crate::storage::query::conversations::Summary;
use crate::storage::query::devices::DeviceInfo;
use crate::storage::query::people::{self, Profile};
use crate::storage::query::sync::{ChangedReceipts, Deletion, SyncChunk, client_cursor};
use crate::storage::query::timeline::{HistoryPage, StoredMessage};

/// Converts a conversation. `has_backlog` is set if it has unread messages that were not sent yet.
pub(super) fn summary(summary: &Summary, has_backlog: bool, device: u64) -> Conversation<'_> {
    Conversation {
        conversation: summary.conversation,
        members: summary
            .members
            .iter()
            .map(|member| Member { person: person(&member.person), delivered: member.delivered, read: member.read })
            .collect(),
        last_number: summary.last_number,
        unread: summary.unread,
        cleared: summary.cleared,
        behind: has_backlog,
        newest: summary.newest.as_ref().map(|newest| message(newest, device)),
        // The whole reply has its own `stale` flag.
        stale: false,
    }
}

pub(super) fn conversations(summaries: &[Summary], device: u64, more: bool, stale: bool) -> Conversations<'_> {
    // This list hands over no unread messages, so no conversation is marked `behind`. Its newest message is only a
    // preview.
    let conversations = summaries.iter().map(|one| summary(one, false, device)).collect();
    Conversations { conversations, more, stale }
}

/// Converts one part of the changes after a cursor.
pub(super) fn changes(chunk: &SyncChunk, device: u64, stale: bool) -> Changes<'_> {
    let backlog = |conversation| chunk.next.backlogs.contains(&conversation);
    Changes {
        conversations: chunk.conversations.iter().map(|one| summary(one, backlog(one.conversation), device)).collect(),
        messages: chunk.messages.iter().map(|one| message(one, device)).collect(),
        deleted: chunk
            .deleted
            .iter()
            .map(|&Deletion { id, conversation, number }| Deleted { id, conversation, number })
            .collect(),
        marks: chunk
            .receipts
            .iter()
            .map(|&ChangedReceipts { conversation, user, delivered, read }| Mark {
                conversation,
                user,
                delivered,
                read,
            })
            .collect(),
        people: chunk.people.iter().map(person).collect(),
        // The whole reply has its own `stale` flag.
        account: chunk.account.as_ref().map(|profile| account(profile, false)),
        records: chunk.records.iter().map(|one| Record { table: &one.table, key: one.key, value: one.value }).collect(),
        cursor: client_cursor(chunk.next.cursor, &chunk.next.withheld),
        more: chunk.more,
        resync: chunk.resync,
        stale,
    }
}

pub(super) fn account(profile: &Profile, stale: bool) -> Account<'_> {
    Account {
        user: profile.user,
        username: &profile.username,
        nickname: &profile.nickname,
        view_limit: u64::from(profile.view_limit),
        stale,
    }
}

fn person(person: &people::Person) -> Person<'_> {
    Person {
        user: person.user,
        username: &person.username,
        nickname: if person.nickname == person.username { "" } else { &person.nickname },
        gone: !person.live,
    }
}

pub(super) fn people(people: &[people::Person], total: u64, stale: bool) -> Users<'_> {
    Users { people: people.iter().map(person).collect(), total, stale }
}

pub(super) fn devices(devices: &[DeviceInfo], own: u64, stale: bool) -> Devices<'_> {
    let devices = devices.iter().map(|known| Device {
        device: known.device,
        device_name: &known.name,
        created_ms: known.created_ms,
        seen_ms: known.seen_ms,
        own: known.device == own,
    });
    Devices { devices: devices.collect(), more: false, stale }
}

fn message(message: &StoredMessage, device: u64) -> Message<'_> {
    Message {
        id: message.id,
        conversation: message.conversation,
        number: message.number,
        sender: message.sender,
        time_ms: message.time_ms,
        text: &message.text,
        seq: message.seq_for(device),
        length: 0,
    }
}

/// Converts a page of messages. The first text begins at the character that holds the byte `offset`.
pub(super) fn page(page: &HistoryPage, offset: u64, device: u64, stale: bool) -> Messages<'_> {
    let mut messages: Vec<_> = page.messages.iter().map(|one| message(one, device)).collect();
    if let Some(first) = messages.first_mut().filter(|_| offset > 0) {
        first.length = first.text.len() as u64;
        first.text = &first.text[first.text.floor_char_boundary(offset.min(first.length) as usize)..];
    }
    Messages { messages, more: page.more, unread: page.unread, stale }
}

/// Messages for the reply to `next`.
#[derive(Debug)]
pub(super) struct MessageRows {
    pub(super) messages: Vec<StoredMessage>,
    /// Device that receives the reply. Only messages that it wrote show their sequence number.
    pub(super) device: u64,
    pub(super) stale: bool,
}

impl MessageRows {
    pub(super) fn reply(&self, more: bool, unread: u64) -> Messages<'_> {
        let messages = self.messages.iter().map(|one| message(one, self.device)).collect();
        Messages { messages, more, unread, stale: self.stale }
    }
}
