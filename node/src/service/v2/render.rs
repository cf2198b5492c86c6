//! Conversion of rows into messages of the protocol, which borrow their texts from the rows.

use chat_state::features::import::IMPORTER;
use chat_state::file;
use chat_state::message::{Details, Message, References};
use chat_state::room::RoomState;
use node_storage::query::admin::{ListedAccount, ListedAuditRow, ListedInvitation, ListedReport};
use node_storage::query::conversations::Summary;
use node_storage::query::devices::DeviceInfo;
use node_storage::query::people::{self, Profile};
use node_storage::query::revisions;
use node_storage::query::rooms::{ListedRoom, MemberPage};
use node_storage::query::sync::{ChangedReceipts, Deletion, SyncChunk, client_cursor};
use node_storage::query::timeline::HistoryPage;
use node_storage::search;
use wire::v2::admin::{AccountInfo, AuditEntry, Invitation, Report};
use wire::v2::file::{Attachment, Blob, Playback};
use wire::v2::item::{self, Conversation, Deleted, Device, Mark, Member, Person, Reaction, Record, Revised};
use wire::v2::reply::{Account, Changes, Conversations, Devices, Found, Members, Messages, Revisions, Users};
use wire::v2::room::{Notice, Role, Room};

/// Converts a conversation. `has_backlog` is set if it has unread messages that were not sent yet.
pub(super) fn summary(summary: &Summary, has_backlog: bool, device: u64) -> Conversation<'_> {
    Conversation {
        conversation: summary.conversation,
        members: summary
            .members
            .iter()
            .map(|member| Member {
                person: person(&member.person),
                delivered: member.delivered,
                read: member.read,
                role: 0,
            })
            .collect(),
        last_number: summary.last_number,
        unread: summary.unread,
        cleared: summary.cleared,
        behind: has_backlog,
        newest: summary.newest.as_ref().map(|newest| message(newest, device)),
        // The whole reply has its own `stale` flag.
        stale: false,
        room: summary.room.as_ref().map(room),
        role: summary.role.map_or(0, Role::number),
        revised: summary.revised,
        mentions: summary.mentions.clone(),
    }
}

pub(crate) fn room(room: &chat_state::room::Room) -> Room<'_> {
    if room.state == RoomState::Gone {
        return Room { gone: true, ..Room::default() };
    }
    Room {
        name: &room.name,
        topic: &room.topic,
        public: room.public,
        history: room.history_from.is_some(),
        announce: room.announce,
        archived: room.state == RoomState::Archived,
        gone: false,
        size: room.size,
        changed: room.changed,
        days: room.retention.days,
        picture: room.picture,
        alarm_mode: room.alarms.settings.map_or(0, |settings| settings.mode.number()),
        silent: room.alarms.settings.is_some_and(|settings| settings.is_silent),
        alarm: room.alarms.wire(),
    }
}

pub(super) fn directory(rooms: &[ListedRoom], more: bool, stale: bool) -> Conversations<'_> {
    let conversations = rooms.iter().map(|listed| Conversation {
        conversation: listed.id,
        room: Some(room(&listed.room)),
        role: listed.role.number(),
        ..Conversation::default()
    });
    Conversations { conversations: conversations.collect(), more, stale }
}

pub(super) fn members(page: &MemberPage, stale: bool) -> Members<'_> {
    let members =
        page.members.iter().map(|(one, role)| Member { person: person(one), role: role.number(), ..Member::default() });
    Members { members: members.collect(), total: page.total, more: page.more, stale }
}

pub(super) fn revisions(found: &revisions::Revisions, device: u64, stale: bool) -> Revisions<'_> {
    let deleted = found.deleted.iter().map(deleted).collect();
    let messages = messages(&found.messages, device);
    let &revisions::Revisions { cursor, more, cleared, is_gone: gone, .. } = found;
    Revisions { deleted, messages, cursor, more, stale, edited: found.edited.clone(), cleared, gone }
}

pub(super) fn found(found: &search::Found, device: u64, stale: bool) -> Found<'_> {
    Found {
        messages: messages(&found.messages, device),
        before: found.before.unwrap_or(0),
        indexing: found.indexing,
        stale,
    }
}

fn deleted(&Deletion { id, conversation, number }: &Deletion) -> Deleted {
    Deleted { id, conversation, number }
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
        messages: messages(&chunk.messages, device),
        deleted: chunk.deleted.iter().map(deleted).collect(),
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
        revisions: chunk.revised.iter().map(|&(conversation, id)| Revised { id, conversation }).collect(),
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
        admin: profile.admin,
    }
}

pub(in crate::service) fn person(person: &people::Person) -> Person<'_> {
    Person {
        user: person.user,
        username: &person.username,
        nickname: if person.nickname == person.username { "" } else { &person.nickname },
        gone: !person.live,
        bot: person.bot,
        creator: person.creator,
        picture: person.picture,
        status: &person.status,
    }
}

pub(super) fn people(people: &[people::Person], total: u64, stale: bool) -> Users<'_> {
    Users { people: people.iter().map(person).collect(), total, stale }
}

pub(crate) fn account_info(row: &ListedAccount) -> AccountInfo<'_> {
    let &ListedAccount { admin, suspended, created_ms, seen_ms, devices, .. } = row;
    AccountInfo {
        person: person(&row.person),
        admin,
        suspended,
        created_ms,
        seen_ms,
        devices,
        webhooks: row.webhooks.iter().map(String::as_str).collect(),
        alarm_rooms: row.alarm_rooms.iter().map(String::as_str).collect(),
        method: row.login.method.number(),
        source_name: &row.login.source_name,
        second_factor: row.login.has_second_factor,
        paused: row.login.is_paused,
        board: row.board_heard_ms.is_some(),
        heard_ms: row.board_heard_ms.unwrap_or(0),
    }
}

pub(crate) fn invitation(row: &ListedInvitation) -> Invitation<'_> {
    Invitation {
        digest: &row.digest,
        by: row.by.as_ref().map(person),
        person: row.person.as_ref().map(person),
        admin: row.invitation.admin,
        login_link: row.invitation.login_ms != 0,
        uses: row.invitation.uses,
        expires_ms: row.invitation.expires_ms,
        conversations: row.invitation.rooms.clone(),
        label: &row.invitation.label,
        room_names: row.room_names.iter().map(String::as_str).collect(),
        count: row.used,
        usernames: row.used_by.iter().map(String::as_str).collect(),
    }
}

pub(crate) fn report(row: &ListedReport) -> Report<'_> {
    Report {
        id: row.id,
        time_ms: row.report.time_ms,
        by: person(&row.by),
        person: row.sender.as_ref().map(person).unwrap_or_default(),
        conversation: row.report.conversation,
        name: &row.room_name,
        number: row.report.number,
        text: &row.report.text,
        reason: &row.report.reason,
        edited: row.report.edited,
        deleted: row.is_deleted,
        webhook: &row.report.webhook,
        files: attachments(&row.report.files),
        screenshots: attachments(&row.report.screenshots),
        forwarded: row.context.forwarded,
        picture: row.context.picture,
        act: row.context.act.map_or(0, wire::v2::room::Act::number),
    }
}

pub(crate) fn audit_entry(row: &ListedAuditRow) -> AuditEntry<'_> {
    AuditEntry {
        id: row.id,
        time_ms: row.time_ms,
        act: row.act,
        by: row.by.as_ref().map(person),
        person: row.person.as_ref().map(person),
        conversation: row.room,
        name: &row.room_name,
        key: row.setting,
        value: row.value,
    }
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

fn messages(messages: &[Message], device: u64) -> Vec<item::Message<'_>> {
    messages.iter().map(|one| message(one, device)).collect()
}

/// Converts a message, for a reply or a push. It has its sequence number only if `receiver` is the device that wrote it.
pub(super) fn message(message: &Message, receiver: u64) -> item::Message<'_> {
    let Message { id, conversation, number, sender, time_ms, ref text, device, seq, notice, ref details } = *message;
    let Details {
        references: References { reply_to, ref mentions, ref files, forwarded },
        pinned,
        replies,
        thread,
        changed,
        edited_ms,
        ref reactions,
    } = *details;
    item::Message {
        id,
        conversation,
        number,
        sender,
        time_ms,
        text,
        seq: if device == receiver { seq } else { 0 },
        length: 0,
        notice: notice.map(|chat_state::room::Notice { act, by, user, count }| Notice {
            act: act.number(),
            by,
            user,
            count,
        }),
        reply_to,
        mentions: mentions.clone(),
        changed,
        edited_ms,
        reactions: reactions.iter().map(|one| Reaction { emoji: &one.emoji, count: one.count, own: one.own }).collect(),
        files: attachments(files),
        forwarded,
        pinned,
        replies,
        imported: device == IMPORTER.device,
        thread,
    }
}

fn attachments(files: &[file::Attachment]) -> Vec<Attachment<'_>> {
    let blob = |file::Blob { file, size }| Blob { file, size, ..Blob::default() };
    let attachments =
        files.iter().map(|one| Attachment {
            name: &one.name,
            media_type: &one.media_type,
            content: blob(one.content),
            preview: one.preview.map(blob),
            width: one.width,
            height: one.height,
            description: &one.description,
            playback: one.playback.as_ref().map(|&file::Playback { duration_ms, width, height, ref waveform }| {
                Playback { duration_ms, width, height, waveform }
            }),
        });
    attachments.collect()
}

/// Converts a page of messages. The first text begins at the character that holds the byte `offset`.
pub(super) fn page(page: &HistoryPage, offset: u64, device: u64, cursor: u64, stale: bool) -> Messages<'_> {
    let mut messages = messages(&page.messages, device);
    if let Some(first) = messages.first_mut().filter(|_| offset > 0) {
        first.length = first.text.len() as u64;
        first.text = &first.text[first.text.floor_char_boundary(offset.min(first.length) as usize)..];
    }
    Messages { messages, more: page.more, unread: page.unread, stale, cursor }
}

/// Messages for the reply to `next`.
#[derive(Debug)]
pub(super) struct MessageRows {
    pub(super) messages: Vec<Message>,
    /// See [`Messages::cursor`].
    pub(super) cursor: u64,
    /// Device that receives the reply. Only messages that it wrote show their sequence number.
    pub(super) device: u64,
    pub(super) stale: bool,
}

impl MessageRows {
    pub(super) fn reply(&self, more: bool, unread: u64) -> Messages<'_> {
        let messages = messages(&self.messages, self.device);
        Messages { messages, more, unread, stale: self.stale, cursor: self.cursor }
    }
}
