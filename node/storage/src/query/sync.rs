//! Incremental sync: the changes after a cursor, including tombstones of deleted messages (docs/adr/0012).
//!
//! Each row stores the number of its last change, so the changes that a device lacks are read from the rows. A chunk
//! holds changes in order, and never splits one. Its cursor is the number of its last change. The last chunk's cursor
//! is the last change number of this state.
//!
//! Rows are sent with their current content, which may be newer than the end of the chunk. Receipts, names and views
//! only move forward, and a record is simply replaced, so receiving one twice is harmless.
//!
//! An initial sync, from cursor 0, sends conversation summaries and the unread messages, not the whole history.
//! [`SyncFrom::since`] is the last change number at the first chunk. The summaries already contain all changes up to
//! that number.
//!
//! All chunks together deliver a limited number of unread messages. A conversation with more has a *backlog* (`behind`
//! in the protocol), and this sync delivers none of its further messages. The client's cursor stays before them, see
//! [`client_cursor`].
//!
//! A room is one item, at its latest change, and never has a backlog; see [`RoomSync`].

use std::collections::{BTreeMap, BTreeSet};

use chat_state::message::Message;
use chat_state::room::{Membership, Room};
use rusqlite::params;
use wire::limits::{MESSAGES_PER_REPLY_MAX, REPLY_CONTENT_BYTES_MAX, ROOM_SYNC_MESSAGES_MAX};
use wire::v2::room::Role;

use super::conversations::Summary;
use super::people::{Person, Profile};
pub use super::revisions::Deletion;
use super::{QueryError, StateReader};
use crate::tables::records::{self, Record};
use crate::tables::rooms::{MEMBERSHIP, membership_at};
use crate::tables::rows::{Prepared as _, sql, u64_at};

/// Position of a sync, which a session keeps from one chunk to the next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncFrom {
    /// Number of the last change that the device has. 0 means none, and is also the last number before the first change
    /// of the cluster.
    pub cursor: u64,
    /// Whether the device has no data yet. At cursor 0 a device may also have everything, if nothing has changed in the
    /// cluster so far.
    pub first: bool,
    /// Last change number when this sync began, if it began at cursor 0. Otherwise 0.
    pub since: u64,
    /// Number of unread messages that may still be delivered.
    pub unread_left: u32,
    /// Conversations with a backlog; see the module documentation.
    pub backlogs: BTreeSet<u64>,
    /// Id of the first withheld message, for each conversation with a backlog that the client did not report itself.
    pub withheld: BTreeMap<u64, u64>,
    /// Highest change number that the device has seen above its cursor, until a chunk has checked it. Otherwise 0.
    pub seen: u64,
    /// What the sync contains of rooms.
    pub rooms: RoomSync,
    /// Whether the sync reports edits and reactions in direct conversations.
    pub revisions: bool,
}

/// What a sync contains of the user's rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoomSync {
    /// Nothing, because the client does not support rooms.
    Off,
    /// The summary of each changed room, and its new messages if there are few.
    ///
    /// It has no deletions: the item is ordered at the room's latest change, so an earlier chunk may have moved the
    /// cursor past some of them. The client fetches them with [`StateReader::revisions`].
    Summaries,
    /// The summaries, and every message and deletion as an item of its own.
    All,
}

/// Cursor that is safe to store for a client that has received the changes up to `position`, except the `withheld`
/// messages. A sync from there returns those messages, and repeats later changes.
pub fn client_cursor(position: u64, withheld: &BTreeMap<u64, u64>) -> u64 {
    withheld.values().map(|id| id - 1).fold(position, u64::min)
}

impl SyncFrom {
    /// Begins a sync after `cursor`. `view_limit` bounds the unread messages in all chunks together.
    pub fn cursor(cursor: u64, view_limit: u32) -> SyncFrom {
        let (backlogs, withheld) = Default::default();
        SyncFrom {
            cursor,
            first: cursor == 0,
            since: 0,
            unread_left: view_limit,
            backlogs,
            withheld,
            seen: 0,
            rooms: RoomSync::Off,
            revisions: false,
        }
    }
}

/// A member's new delivery and read receipts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangedReceipts {
    /// Id of the conversation.
    pub conversation: u64,
    /// User id of the member.
    pub user: u64,
    /// Messages up to this number are on a device of the member.
    pub delivered: u64,
    /// Messages up to this number were read.
    pub read: u64,
}

/// One chunk of changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncChunk {
    /// Conversations that are new to the device, whose view was cleared, or that have a new backlog. Also
    /// the rooms that have changed, including those that the user has left.
    ///
    /// The newest message of a direct conversation is left out if there are unread ones. It is then delivered
    /// separately, or must not be shown yet.
    pub conversations: Vec<Summary>,
    /// Messages by ascending id.
    pub messages: Vec<Message>,
    /// Tombstones by ascending change number, including those of messages that the device never received.
    pub deleted: Vec<Deletion>,
    /// Direct conversations with new edits or reactions, each with the change number of the latest.
    pub revised: Vec<(u64, u64)>,
    /// Receipts that have advanced.
    pub receipts: Vec<ChangedReceipts>,
    /// Other people with a new nickname or a deleted account.
    pub people: Vec<Person>,
    /// The user's own account, if it may have changed.
    pub account: Option<Profile>,
    /// The user's records that have changed, tombstones included, by ascending change number.
    pub records: Vec<Record>,
    /// Conversations whose backlog starts in this chunk. Each is also in `conversations`.
    pub new_backlogs: Vec<u64>,
    /// Id and floor of each of the user's rooms, by ascending id.
    pub floors: Vec<(u64, u64)>,
    /// Position at which the next chunk begins.
    pub next: SyncFrom,
    /// Whether there are more changes.
    pub more: bool,
    /// Whether this is the beginning of a first sync, because the cursor belonged to another history.
    pub resync: bool,
    /// Whether the chunk is empty because a stale state does not know the cursor.
    pub is_undecided: bool,
}

/// A row that has changed.
#[derive(Debug)]
enum Item {
    Conversation(u64),
    /// A room of the user. Its messages with ids above `after` come with it, if they are few.
    Room {
        id: u64,
        floor: u64,
        after: u64,
    },
    /// A room that the user is no longer in.
    FormerRoom {
        id: u64,
        role: Role,
        is_gone: bool,
    },
    Message {
        conversation: u64,
        number: u64,
        unread: bool,
    },
    Deleted {
        conversation: u64,
        number: u64,
    },
    /// The latest edit or reaction in a direct conversation.
    Revised(u64),
    Receipts(ChangedReceipts),
    Person(u64),
    Account,
    Record(Record),
}

/// A user's own row in a conversation.
struct Own {
    conversation: u64,
    made: u64,
    read: u64,
    cleared: u64,
    cleared_changed: u64,
}

impl StateReader {
    /// Changes for `user` after `from`. There are at most `limit`, and no more content than one reply holds.
    ///
    /// A cursor that this state has not given out belongs to another history, and a first sync begins. If the state may
    /// be old (`stale`), the chunk is empty instead, and the cursor stays.
    pub fn sync(&self, user: u64, from: &SyncFrom, limit: usize, stale: bool) -> Result<SyncChunk, QueryError> {
        let last = self.last_change()?;
        let limit = limit.clamp(1, MESSAGES_PER_REPLY_MAX);
        let mut resync = false;
        for number in [from.cursor, from.since, from.seen] {
            resync = resync || number > last || self.is_skipped(number)?;
        }
        if resync && stale {
            return Ok(SyncChunk { is_undecided: true, ..SyncChunk::new(from.clone(), false) });
        }
        let mut next = if resync {
            SyncFrom { rooms: from.rooms, revisions: from.revisions, ..SyncFrom::cursor(0, from.unread_left) }
        } else {
            SyncFrom { seen: 0, ..from.clone() }
        };
        let first = std::mem::take(&mut next.first);
        if first {
            next.since = last;
        }
        let enough = limit as i64 + 1;
        let mut items = self.changed_items(user, &next, enough)?;
        let floors = self.changed_rooms(user, &next, enough, &mut items)?;
        items.sort_by_key(|(change, _)| *change);

        let mut chunk = Chunk {
            user,
            limit,
            content: 0,
            items: 0,
            summarised: BTreeSet::new(),
            out: SyncChunk { floors, ..SyncChunk::new(next, resync) },
        };
        if first {
            chunk.out.account = self.profile(user)?;
        }
        // Items with the same change number stay together, because no cursor lies between them.
        for same in items.chunk_by(|(one, _), (other, _)| one == other) {
            if chunk.items >= limit || chunk.content >= REPLY_CONTENT_BYTES_MAX {
                chunk.out.more = true;
                break;
            }
            for &(change, ref item) in same {
                chunk.take(self, change, item)?;
                chunk.out.next.cursor = change;
            }
        }
        if !chunk.out.more {
            chunk.out.next.cursor = last;
        }
        chunk.out.messages.sort_by_key(|message| message.id);
        Ok(chunk.out)
    }

    /// Whether only a lost history can have given this cursor. The last number of a gap is a valid cursor until the
    /// next change.
    fn is_skipped(&self, cursor: u64) -> Result<bool, QueryError> {
        let query = "SELECT 1 FROM skipped_numbers WHERE after < ?1 AND next - 1 > ?1";
        Ok(cursor != 0 && self.connection.prepare_cached(query)?.exists([sql(cursor)])?)
    }

    /// The rows that have changed after `from`, each with its change number. Of each kind and conversation there are
    /// the first `enough`.
    fn changed_items(&self, user: u64, from: &SyncFrom, enough: i64) -> Result<Vec<(u64, Item)>, QueryError> {
        // The summaries of a first sync contain all changes up to this number.
        let known = from.cursor.max(from.since);
        let mut items = Vec::new();
        for own in self.own_rows(user)? {
            let conversation = own.conversation;
            if own.made > from.cursor {
                items.push((own.made, Item::Conversation(conversation)));
            }
            if own.cleared_changed > known {
                items.push((own.cleared_changed, Item::Conversation(conversation)));
            }
            let deleted = self.deletions(conversation, known, 0, enough)?;
            items.extend(deleted.iter().map(|one| (one.id, Item::Deleted { conversation, number: one.number })));
            let revised = if from.revisions { self.last_edit_or_reaction(conversation)? } else { 0 };
            if revised > known {
                items.push((revised, Item::Revised(conversation)));
            }
            if from.backlogs.contains(&conversation) {
                // Its messages are withheld, but the device gets a new summary when their number or mentions change.
                let change = self.last_change_of(user, &own)?.max(revised);
                if change > from.cursor {
                    items.push((change, Item::Conversation(conversation)));
                }
            } else {
                items.extend(self.new_messages(user, &own, (from.cursor, from.since), enough)?);
            }
        }
        items.extend(self.changed_receipts(user, known)?);
        items.extend(self.changed_people(user, known, from.rooms, enough)?);
        // No summary contains the records, so a first sync needs those up to `since` too.
        let records = records::changed(&self.connection, user, from.cursor, enough)?;
        items.extend(records.into_iter().map(|(change, record)| (change, Item::Record(record))));
        Ok(items)
    }

    /// Adds the rooms that have changed after `from` to `items`, and returns [`SyncChunk::floors`].
    fn changed_rooms(
        &self,
        user: u64,
        from: &SyncFrom,
        enough: i64,
        items: &mut Vec<(u64, Item)>,
    ) -> Result<Vec<(u64, u64)>, QueryError> {
        if from.rooms == RoomSync::Off {
            return Ok(Vec::new());
        }
        let rooms: Vec<(u64, u64, u64, bool, Membership)> = self.find_all(
            &format!(
                "SELECT id, touched, room_members.changed, state = 2, {MEMBERSHIP}
                 FROM room_members JOIN rooms ON id = room WHERE user = ?1 ORDER BY room"
            ),
            [sql(user)],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?, u64_at(row, 2)?, row.get(3)?, membership_at(row, 4)?)),
        )?;
        let known = from.cursor.max(from.since);
        let mut floors = Vec::new();
        for (id, touched, changed, is_gone, Membership { role, floor, read, joined }) in rooms {
            // A former member learns nothing of the room's later changes.
            let change = if role.is_member() { touched.max(changed) } else { changed };
            if is_gone || !role.is_member() {
                if change > known {
                    let is_gone = is_gone && role.is_member();
                    let role = role.min(Role::Out);
                    items.push((change, Item::FormerRoom { id, role, is_gone }));
                }
                continue;
            }
            floors.push((id, floor));
            if change <= from.cursor {
                continue;
            }
            let after = if from.rooms == RoomSync::All { u64::MAX } else { known.max(joined) };
            items.push((change, Item::Room { id, floor, after }));
            if from.rooms == RoomSync::All {
                let own = Own { conversation: id, made: joined, read, cleared: floor, cleared_changed: changed };
                items.extend(self.new_messages(user, &own, (from.cursor.max(joined), from.since), enough)?);
                let deleted = self.deletions(id, known.max(joined), floor, enough)?;
                items
                    .extend(deleted.iter().map(|one| (one.id, Item::Deleted { conversation: id, number: one.number })));
            }
        }
        Ok(floors)
    }

    /// The first `enough` messages of a conversation to deliver, given [`SyncFrom::cursor`] and [`SyncFrom::since`].
    fn new_messages(
        &self,
        user: u64,
        own: &Own,
        from: (u64, u64),
        enough: i64,
    ) -> Result<Vec<(u64, Item)>, QueryError> {
        let Some(start) = self.first_to_deliver(user, own, from)? else { return Ok(Vec::new()) };
        Ok(self.find_all(
            "SELECT id, number, sender FROM messages WHERE conversation = ?1 AND number >= ?2 AND deleted = 0
             ORDER BY number LIMIT ?3",
            params![sql(own.conversation), sql(start), enough],
            |row| {
                let number = u64_at(row, 1)?;
                let sender = u64_at(row, 2)?;
                let unread = sender != user && number > own.read;
                Ok((u64_at(row, 0)?, Item::Message { conversation: own.conversation, number, unread }))
            },
        )?)
    }

    /// Number of the last message, deletion or read receipt of `user` in a conversation.
    fn last_change_of(&self, user: u64, own: &Own) -> Result<u64, QueryError> {
        Ok(self
            .connection
            .prepare_cached(
                "SELECT max(
                    ifnull((SELECT id FROM messages WHERE conversation = ?1 AND deleted = 0
                            ORDER BY number DESC LIMIT 1), 0),
                    ifnull((SELECT max(changed) FROM messages WHERE conversation = ?1 AND deleted = 1), 0),
                    ifnull((SELECT changed FROM members WHERE conversation = ?1 AND user = ?2), 0))",
            )?
            .query_row(params![sql(own.conversation), sql(user)], |row| u64_at(row, 0))?)
    }

    fn own_rows(&self, user: u64) -> Result<Vec<Own>, QueryError> {
        Ok(self.find_all(
            "SELECT id, conversations.changed, read_mark, cleared, cleared_changed
             FROM members JOIN conversations ON id = conversation WHERE user = ?1",
            [sql(user)],
            |row| {
                Ok(Own {
                    conversation: u64_at(row, 0)?,
                    made: u64_at(row, 1)?,
                    read: u64_at(row, 2)?,
                    cleared: u64_at(row, 3)?,
                    cleared_changed: u64_at(row, 4)?,
                })
            },
        )?)
    }

    fn changed_receipts(&self, user: u64, above: u64) -> rusqlite::Result<Vec<(u64, Item)>> {
        self.find_all(
            "SELECT others.changed, others.conversation, others.user, others.delivered_mark, others.read_mark
             FROM members AS own JOIN members AS others ON others.conversation = own.conversation
             WHERE own.user = ?1 AND others.changed > ?2",
            params![sql(user), sql(above)],
            |row| {
                let conversation = u64_at(row, 1)?;
                let user = u64_at(row, 2)?;
                let receipts =
                    ChangedReceipts { conversation, user, delivered: u64_at(row, 3)?, read: u64_at(row, 4)? };
                Ok((u64_at(row, 0)?, Item::Receipts(receipts)))
            },
        )
    }

    fn changed_people(
        &self,
        user: u64,
        above: u64,
        rooms: RoomSync,
        enough: i64,
    ) -> rusqlite::Result<Vec<(u64, Item)>> {
        let item = |row: &rusqlite::Row<'_>| {
            let id = u64_at(row, 1)?;
            Ok((u64_at(row, 0)?, if id == user { Item::Account } else { Item::Person(id) }))
        };
        if rooms != RoomSync::Off {
            // Names are public, and finding everybody who shares a room would read all their members.
            let query = "SELECT changed, id FROM users WHERE id = ?1 AND changed > ?2 UNION ALL SELECT * FROM (
                SELECT shown, id FROM users WHERE shown > 0 AND shown > ?2 AND id <> ?1 ORDER BY shown LIMIT ?3)";
            return self.find_all(query, [sql(user), sql(above), enough], item);
        }
        self.find_all(
            "SELECT iif(id = ?1, changed, shown), id FROM users
             WHERE iif(id = ?1, changed, shown) > ?2 AND id IN (SELECT others.user
                 FROM members AS own JOIN members AS others ON others.conversation = own.conversation
                 WHERE own.user = ?1 UNION SELECT ?1)",
            params![sql(user), sql(above)],
            item,
        )
    }

    /// Number of the first message of a conversation to deliver, or `None` if there is none.
    fn first_to_deliver(&self, user: u64, own: &Own, (cursor, since): (u64, u64)) -> Result<Option<u64>, QueryError> {
        let newest = self.find_one(
            "SELECT id, number FROM messages WHERE conversation = ?1 AND number > ?2 AND deleted = 0
             ORDER BY number DESC LIMIT 1",
            params![sql(own.conversation), sql(own.cleared)],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)),
        )?;
        let Some((newest_id, newest)) = newest.filter(|(id, _)| *id > cursor) else { return Ok(None) };
        let after_cursor = self.first_above(own, newest, cursor)?;
        if since <= cursor {
            return Ok(Some(after_cursor));
        }
        // Of the messages from before this initial sync, only the unread ones are delivered, along with the user's own
        // messages between them.
        let unread = self.find_one(
            "SELECT number FROM messages WHERE conversation = ?1 AND number > ?2 AND sender <> ?3 AND deleted = 0
             ORDER BY number LIMIT 1",
            params![sql(own.conversation), sql(own.read), sql(user)],
            |row| u64_at(row, 0),
        )?;
        let later = if newest_id > since { Some(self.first_above(own, newest, since)?) } else { None };
        Ok(unread.into_iter().chain(later).min().map(|number| number.max(after_cursor)))
    }

    /// The lowest number from which all messages of the view have ids above `id`. The message with number `newest` has
    /// such an id. Ids increase with numbers, so this is a binary search.
    fn first_above(&self, own: &Own, newest: u64, id: u64) -> Result<u64, QueryError> {
        let mut at_or_above = self.connection.prepare_cached(
            "SELECT id, number FROM messages WHERE conversation = ?1 AND number >= ?2 AND deleted = 0
             ORDER BY number LIMIT 1",
        )?;
        let mut low = own.cleared + 1;
        let mut high = newest;
        while low < high {
            let middle = low + (high - low) / 2;
            let (found, number) = at_or_above
                .query_row(params![sql(own.conversation), sql(middle)], |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)))?;
            if found > id {
                high = middle;
            } else {
                low = number + 1;
            }
        }
        Ok(low)
    }
}

impl SyncChunk {
    fn new(next: SyncFrom, resync: bool) -> SyncChunk {
        SyncChunk {
            conversations: Vec::new(),
            messages: Vec::new(),
            deleted: Vec::new(),
            revised: Vec::new(),
            receipts: Vec::new(),
            people: Vec::new(),
            account: None,
            records: Vec::new(),
            new_backlogs: Vec::new(),
            floors: Vec::new(),
            next,
            more: false,
            resync,
            is_undecided: false,
        }
    }
}

/// A chunk while it is being filled.
struct Chunk {
    user: u64,
    /// Most items in the chunk.
    limit: usize,
    /// Approximate number of bytes of the texts and names in the chunk.
    content: usize,
    items: usize,
    /// Conversations whose summaries are in the chunk.
    summarised: BTreeSet<u64>,
    out: SyncChunk,
}

/// Approximate number of bytes of an item's numbers and keys.
const ITEM_BYTES: usize = 64;

impl Chunk {
    fn take(&mut self, reader: &StateReader, change: u64, item: &Item) -> Result<(), QueryError> {
        match *item {
            Item::Conversation(conversation) => return self.take_conversation(reader, conversation),
            Item::Room { id, floor, after } => {
                self.take_conversation(reader, id)?;
                return self.take_few_messages(reader, id, floor, after);
            }
            Item::FormerRoom { id, role, is_gone } => {
                let room = is_gone.then(Room::default);
                self.out.conversations.push(Summary { conversation: id, role: Some(role), room, ..Summary::default() });
            }
            Item::Message { conversation, number, unread } => {
                if self.out.next.backlogs.contains(&conversation) {
                    return Ok(());
                }
                if unread && self.out.next.unread_left == 0 {
                    self.out.next.backlogs.insert(conversation);
                    self.out.next.withheld.insert(conversation, change);
                    self.out.new_backlogs.push(conversation);
                    return self.take_conversation(reader, conversation);
                }
                self.out.next.unread_left -= u32::from(unread);
                return self.take_message(reader, conversation, number);
            }
            Item::Deleted { conversation, number } => {
                self.out.deleted.push(Deletion { id: change, conversation, number });
            }
            Item::Revised(conversation) => self.out.revised.push((conversation, change)),
            Item::Receipts(receipts) => self.out.receipts.push(receipts),
            Item::Person(user) => {
                if let Some(person) = reader.person(user)? {
                    self.content += person.username.len() + person.nickname.len() + person.status.len();
                    self.out.people.push(person);
                }
            }
            Item::Account => {
                self.out.account = reader.profile(self.user)?;
                // The account lacks the picture and the status.
                self.out.people.extend(reader.person(self.user)?.filter(|_| self.out.next.rooms != RoomSync::Off));
            }
            Item::Record(ref record) => {
                self.content += record.table.len();
                self.out.records.push(record.clone());
            }
        }
        self.items += 1;
        self.content += ITEM_BYTES;
        Ok(())
    }

    fn take_message(&mut self, reader: &StateReader, conversation: u64, number: u64) -> Result<(), QueryError> {
        let message = reader.message(self.user, conversation, number)?;
        self.items += 1;
        self.content += ITEM_BYTES + message.content_bytes();
        self.out.messages.push(message);
        Ok(())
    }

    /// Takes all messages of a room above `floor` whose ids are above `after`, or none if they are many or do not fit.
    fn take_few_messages(&mut self, reader: &StateReader, room: u64, floor: u64, after: u64) -> Result<(), QueryError> {
        let count_max = ROOM_SYNC_MESSAGES_MAX.min(self.limit.saturating_sub(self.items));
        let mut statement = reader.connection.prepare_cached(
            "SELECT id, number, octet_length(text) FROM messages
             WHERE conversation = ?1 AND number > ?2 AND deleted = 0 ORDER BY number DESC",
        )?;
        let mut rows = statement.query([room, floor].map(sql))?;
        let mut numbers = Vec::new();
        let mut content = self.content;
        while let Some(row) = rows.next()?
            && u64_at(row, 0)? > after
        {
            numbers.push(u64_at(row, 1)?);
            content += ITEM_BYTES + u64_at(row, 2)? as usize;
            if numbers.len() > count_max || content > REPLY_CONTENT_BYTES_MAX {
                return Ok(());
            }
        }
        numbers.into_iter().try_for_each(|number| self.take_message(reader, room, number))
    }

    fn take_conversation(&mut self, reader: &StateReader, conversation: u64) -> Result<(), QueryError> {
        if !self.summarised.insert(conversation) {
            return Ok(());
        }
        if let Some(mut summary) = reader.summary(self.user, conversation)? {
            if summary.unread > 0 && summary.role.is_none() {
                summary.newest = None;
            } else {
                // The user has read all of it, perhaps on another device, so the backlog is gone.
                self.out.next.backlogs.remove(&conversation);
                self.out.next.withheld.remove(&conversation);
            }
            let names = summary
                .members
                .iter()
                .map(|member| ITEM_BYTES + member.person.username.len() + member.person.nickname.len());
            let preview = summary.newest.as_ref().map_or(0, |newest| newest.text.len());
            let settings = summary.room.as_ref().map_or(0, |room| ITEM_BYTES + room.name.len() + room.topic.len());
            self.content += ITEM_BYTES + preview + settings + 21 * summary.mentions.len() + names.sum::<usize>();
            self.items += 1;
            self.out.conversations.push(summary);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
