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

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::params;
use wire::limits::{MESSAGES_PER_REPLY_MAX, REPLY_CONTENT_BYTES_MAX};

use super::conversations::Summary;
use super::people::{Person, Profile};
use super::timeline::{COLUMNS, StoredMessage, message_at};
use super::{QueryError, StateReader};
use crate::tables::records::{self, Record};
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
        SyncFrom { cursor, first: cursor == 0, since: 0, unread_left: view_limit, backlogs, withheld, seen: 0 }
    }
}

/// Tombstone of a deleted message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Deletion {
    /// Number of the change.
    pub id: u64,
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message in its conversation.
    pub number: u64,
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
    /// Conversations that are new to the device, whose view was cleared, or that have a new backlog.
    ///
    /// The newest message is left out if there are unread ones. It is then delivered separately, or must not be shown
    /// yet.
    pub conversations: Vec<Summary>,
    /// Messages by ascending id.
    pub messages: Vec<StoredMessage>,
    /// Tombstones by ascending change number, including those of messages that the device never received.
    pub deleted: Vec<Deletion>,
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
    Message { conversation: u64, number: u64, unread: bool },
    Deleted { conversation: u64, number: u64 },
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
        let mut next =
            if resync { SyncFrom::cursor(0, from.unread_left) } else { SyncFrom { seen: 0, ..from.clone() } };
        let first = std::mem::take(&mut next.first);
        if first {
            next.since = last;
        }
        let mut items = self.changed_items(user, &next, limit)?;
        items.sort_by_key(|(change, _)| *change);

        let mut chunk =
            Chunk { user, content: 0, items: 0, summarised: BTreeSet::new(), out: SyncChunk::new(next, resync) };
        if first {
            chunk.out.account = self.profile(user)?;
        }
        // A conversation from a pre-release backup may share its number with its first message.
        for same in items.chunk_by(|(one, _), (other, _)| one == other) {
            if chunk.items >= limit || chunk.content >= REPLY_CONTENT_BYTES_MAX {
                chunk.out.more = true;
                return Ok(chunk.out);
            }
            for &(change, ref item) in same {
                chunk.take(self, change, item)?;
                chunk.out.next.cursor = change;
            }
        }
        chunk.out.next.cursor = last;
        Ok(chunk.out)
    }

    /// Whether only a lost history can have given this cursor. The last number of a gap is a valid cursor until the
    /// next change.
    fn is_skipped(&self, cursor: u64) -> Result<bool, QueryError> {
        let query = "SELECT 1 FROM skipped_numbers WHERE after < ?1 AND next - 1 > ?1";
        Ok(cursor != 0 && self.connection.prepare_cached(query)?.exists([sql(cursor)])?)
    }

    /// The rows that have changed after `from`, each with its change number. Of each kind and conversation there are
    /// the first ones, enough for a chunk of `limit`.
    fn changed_items(&self, user: u64, from: &SyncFrom, limit: usize) -> Result<Vec<(u64, Item)>, QueryError> {
        let enough = i64::try_from(limit).unwrap_or(i64::MAX - 1) + 1;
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
            items.extend(self.find_all(
                "SELECT changed, number FROM messages WHERE conversation = ?1 AND deleted = 1 AND changed > ?2
                 ORDER BY changed LIMIT ?3",
                params![sql(conversation), sql(known), enough],
                |row| Ok((u64_at(row, 0)?, Item::Deleted { conversation, number: u64_at(row, 1)? })),
            )?);
            if from.backlogs.contains(&conversation) {
                // Its messages are withheld, but the device gets a new summary when their number changes.
                if let Some(change) = self.last_change_of(user, &own, from.cursor)? {
                    items.push((change, Item::Conversation(conversation)));
                }
            } else if let Some(start) = self.first_to_deliver(user, &own, from)? {
                items.extend(self.find_all(
                    "SELECT id, number, sender FROM messages WHERE conversation = ?1 AND number >= ?2 AND deleted = 0
                     ORDER BY number LIMIT ?3",
                    params![sql(conversation), sql(start), enough],
                    |row| {
                        let (number, sender) = (u64_at(row, 1)?, u64_at(row, 2)?);
                        let unread = sender != user && number > own.read;
                        Ok((u64_at(row, 0)?, Item::Message { conversation, number, unread }))
                    },
                )?);
            }
        }
        items.extend(self.changed_receipts(user, known)?);
        items.extend(self.changed_people(user, known)?);
        // No summary contains the records, so a first sync needs those up to `since` too.
        let records = records::changed(&self.connection, user, from.cursor, enough)?;
        items.extend(records.into_iter().map(|(change, record)| (change, Item::Record(record))));
        Ok(items)
    }

    /// Number of the last change above `cursor` that the summary of a conversation shows: a message, a deletion, or the
    /// read receipt of `user`.
    fn last_change_of(&self, user: u64, own: &Own, cursor: u64) -> Result<Option<u64>, QueryError> {
        let last = self
            .connection
            .prepare_cached(
                "SELECT max(
                    ifnull((SELECT id FROM messages WHERE conversation = ?1 AND deleted = 0
                            ORDER BY number DESC LIMIT 1), 0),
                    ifnull((SELECT max(changed) FROM messages WHERE conversation = ?1 AND deleted = 1), 0),
                    ifnull((SELECT changed FROM members WHERE conversation = ?1 AND user = ?2), 0))",
            )?
            .query_row(params![sql(own.conversation), sql(user)], |row| u64_at(row, 0))?;
        Ok(Some(last).filter(|last| *last > cursor))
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
                let (conversation, user) = (u64_at(row, 1)?, u64_at(row, 2)?);
                let receipts =
                    ChangedReceipts { conversation, user, delivered: u64_at(row, 3)?, read: u64_at(row, 4)? };
                Ok((u64_at(row, 0)?, Item::Receipts(receipts)))
            },
        )
    }

    fn changed_people(&self, user: u64, above: u64) -> rusqlite::Result<Vec<(u64, Item)>> {
        self.find_all(
            "SELECT iif(id = ?1, changed, shown), id FROM users
             WHERE iif(id = ?1, changed, shown) > ?2 AND id IN (SELECT others.user
                 FROM members AS own JOIN members AS others ON others.conversation = own.conversation
                 WHERE own.user = ?1 UNION SELECT ?1)",
            params![sql(user), sql(above)],
            |row| {
                let id = u64_at(row, 1)?;
                Ok((u64_at(row, 0)?, if id == user { Item::Account } else { Item::Person(id) }))
            },
        )
    }

    /// Number of the first message of a conversation to deliver, or `None` if there is none.
    fn first_to_deliver(&self, user: u64, own: &Own, from: &SyncFrom) -> Result<Option<u64>, QueryError> {
        let newest = self.find_one(
            "SELECT id, number FROM messages WHERE conversation = ?1 AND number > ?2 AND deleted = 0
             ORDER BY number DESC LIMIT 1",
            params![sql(own.conversation), sql(own.cleared)],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)),
        )?;
        let Some((newest_id, newest)) = newest.filter(|(id, _)| *id > from.cursor) else { return Ok(None) };
        let after_cursor = self.first_above(own, newest, from.cursor)?;
        if from.since <= from.cursor {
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
        let later = if newest_id > from.since { Some(self.first_above(own, newest, from.since)?) } else { None };
        Ok(unread.into_iter().chain(later).min().map(|number| number.max(after_cursor)))
    }

    /// The lowest number from which all messages of the view have ids above `id`. The message with number `newest` has
    /// such an id. Ids increase with numbers, so this is a binary search.
    fn first_above(&self, own: &Own, newest: u64, id: u64) -> Result<u64, QueryError> {
        let mut at_or_above = self.connection.prepare_cached(
            "SELECT id, number FROM messages WHERE conversation = ?1 AND number >= ?2 AND deleted = 0
             ORDER BY number LIMIT 1",
        )?;
        let (mut low, mut high) = (own.cleared + 1, newest);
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
            receipts: Vec::new(),
            people: Vec::new(),
            account: None,
            records: Vec::new(),
            new_backlogs: Vec::new(),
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
                let message = reader
                    .connection
                    .prepare_cached(&format!(
                        "SELECT {COLUMNS} FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0"
                    ))?
                    .query_row(params![sql(conversation), sql(number)], message_at)?;
                self.content += message.text.len();
                self.out.messages.push(message);
            }
            Item::Deleted { conversation, number } => {
                self.out.deleted.push(Deletion { id: change, conversation, number });
            }
            Item::Receipts(receipts) => self.out.receipts.push(receipts),
            Item::Person(user) => {
                if let Some(person) = reader.person(user)? {
                    self.content += person.username.len() + person.nickname.len();
                    self.out.people.push(person);
                }
            }
            Item::Account => self.out.account = reader.profile(self.user)?,
            Item::Record(ref record) => {
                self.content += record.table.len();
                self.out.records.push(record.clone());
            }
        }
        self.items += 1;
        self.content += ITEM_BYTES;
        Ok(())
    }

    fn take_conversation(&mut self, reader: &StateReader, conversation: u64) -> Result<(), QueryError> {
        if !self.summarised.insert(conversation) {
            return Ok(());
        }
        if let Some(mut summary) = reader.summary(self.user, conversation)? {
            if summary.unread > 0 {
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
            self.content += ITEM_BYTES + preview + names.sum::<usize>();
            self.items += 1;
            self.out.conversations.push(summary);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
