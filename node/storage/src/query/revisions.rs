//! Queries of revisions and mentions, in rooms and direct conversations (docs/adr/0053).

use chat_state::features::blocks::Contact;
use chat_state::message::Message;
use rusqlite::params;
use wire::limits::{REPLY_CONTENT_BYTES_MAX, UNREAD_MENTIONS_MAX};
use wire::v2::item::is_mentioned;

use super::rooms::SCANNED_MAX;
use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, capped, sql, u64_at};
use crate::tables::{details, rooms};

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

/// Changes to the earlier messages of a conversation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Revisions {
    /// Tombstones by ascending change number.
    pub deleted: Vec<Deletion>,
    /// Messages that were edited or reacted to, by the ascending change number of their latest revision.
    pub messages: Vec<Message>,
    /// Change number up to which the lists are complete.
    pub cursor: u64,
    /// Whether there may be more.
    pub more: bool,
    /// For a former member: numbers of messages whose text was replaced.
    pub edited: Vec<u64>,
    /// For a former member: the number up to which its messages have expired or are hidden.
    pub cleared: u64,
    /// For a former member: whether the room was deleted.
    pub is_gone: bool,
}

impl StateReader {
    /// The visible ones among the next `count` revisions of a conversation above change number `after`; `None` if `user`
    /// is not a member.
    pub fn revisions(&self, user: u64, id: u64, after: u64, count: usize) -> Result<Option<Revisions>, QueryError> {
        let floor = match rows::member_receipts(&self.connection, id, user)? {
            Some(own) => own.cleared,
            None => match self.joined(user, id)? {
                Some(joined) => joined.own.floor,
                None => return Ok(None),
            },
        };
        // The floor is applied afterwards, so that hidden revisions cannot make the query long.
        let revised: Vec<(u64, u64, bool)> = self.find_all(
            "SELECT changed, number, 1 FROM messages WHERE conversation = ?1 AND deleted = 1 AND changed > ?2
             UNION ALL SELECT changed, number, 0 FROM details WHERE conversation = ?1 AND changed > 0 AND changed > ?2
             ORDER BY changed LIMIT ?3",
            [sql(id), capped(after), count as i64 + 1],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?, row.get(2)?)),
        )?;
        let mut found = Revisions::default();
        let mut bytes = 0;
        for (index, (changed, number, is_deleted)) in revised.into_iter().enumerate() {
            if index == count || bytes >= REPLY_CONTENT_BYTES_MAX {
                return Ok(Some(Revisions { more: true, ..found }));
            }
            found.cursor = changed;
            if number > floor && is_deleted {
                found.deleted.push(Deletion { id: changed, conversation: id, number });
            } else if number > floor {
                let message = self.message(user, id, number)?;
                bytes += message.content_bytes();
                found.messages.push(message);
            }
        }
        Ok(Some(Revisions { cursor: self.last_change()?, ..found }))
    }

    /// What the devices of a former member must erase from their copy of a room, among the next `count` deletions and edits
    /// above change number `after`. It reveals no text, and nothing of later messages. `None` unless `user` has left the room.
    pub fn erasures(&self, user: u64, room: u64, after: u64, count: usize) -> Result<Option<Revisions>, QueryError> {
        let Some(own) = rooms::membership(&self.connection, room, user)?.filter(|own| !own.role.is_member()) else {
            return Ok(None);
        };
        let mut found = Revisions { cursor: self.last_change()?, ..Revisions::default() };
        if self.role_in_room(user, room)?.is_none() {
            return Ok(Some(Revisions { is_gone: true, ..found }));
        }
        let query = "SELECT ifnull(max(last), 0) FROM past_memberships WHERE room = ?1 AND user = ?2";
        let last @ 1.. = self.count(query, [room, user].map(sql))? else { return Ok(None) };

        found.cleared = own.floor.min(last);
        let mut erased: Vec<(u64, u64, bool)> = self.find_all(
            "SELECT changed, number, 1 FROM messages
             WHERE conversation = ?1 AND deleted = 1 AND changed > ?2 AND +number BETWEEN ?3 AND ?4
             UNION ALL SELECT edited, number, 0 FROM details
             WHERE conversation = ?1 AND changed > 0 AND changed > ?2 AND +edited > ?2 AND edited_ms <> 0
                 AND +number BETWEEN ?3 AND ?4
             ORDER BY 1 LIMIT ?5",
            [sql(room), capped(after), sql(own.floor + 1), sql(last), count as i64 + 1],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?, row.get(2)?)),
        )?;
        if erased.len() > count {
            erased.truncate(count);
            found.cursor = erased.last().map_or(after, |&(changed, ..)| changed);
            found.more = true;
        }
        for (id, number, is_deleted) in erased {
            if is_deleted {
                found.deleted.push(Deletion { id, conversation: room, number });
            } else {
                found.edited.push(number);
            }
        }
        Ok(Some(found))
    }

    /// The first `count` tombstones of a conversation or room above change number `after` and message number `floor`.
    pub(super) fn deletions(
        &self,
        conversation: u64,
        after: u64,
        floor: u64,
        count: i64,
    ) -> Result<Vec<Deletion>, QueryError> {
        Ok(self.find_all(
            "SELECT changed, number FROM messages WHERE conversation = ?1 AND deleted = 1 AND changed > ?2
             AND number > ?4 ORDER BY changed LIMIT ?3",
            params![sql(conversation), sql(after), count, sql(floor)],
            |row| Ok(Deletion { id: u64_at(row, 0)?, conversation, number: u64_at(row, 1)? }),
        )?)
    }

    /// Change number of the latest edit or reaction among the messages that a conversation still has; 0 for none.
    pub(super) fn last_edit_or_reaction(&self, conversation: u64) -> Result<u64, QueryError> {
        let query = "SELECT ifnull(max(changed), 0) FROM details WHERE conversation = ?1 AND changed > 0";
        Ok(self.count(query, [sql(conversation)])?)
    }

    /// Change number of the latest revision of a direct conversation; 0 for none.
    pub(super) fn last_revision(&self, conversation: u64) -> Result<u64, QueryError> {
        let query = "SELECT ifnull(max(changed), 0) FROM messages WHERE conversation = ?1 AND deleted = 1";
        Ok(self.count(query, [sql(conversation)])?.max(self.last_edit_or_reaction(conversation)?))
    }

    /// Numbers of the first messages above `read` that mention `user`, and are neither from that user nor from one
    /// whom they block. Only the newest [`SCANNED_MAX`] up to `last_number` are looked at.
    pub(super) fn mentions(
        &self,
        user: u64,
        conversation: u64,
        read: u64,
        last_number: u64,
    ) -> Result<Vec<u64>, QueryError> {
        let mut statement = self.connection.prepare_cached(
            "SELECT number, mentions FROM details WHERE conversation = ?1 AND number > ?2 AND mentions IS NOT NULL
             ORDER BY number",
        )?;
        let mut rows = statement.query([conversation, read.max(last_number.saturating_sub(SCANNED_MAX))].map(sql))?;
        let mut numbers = Vec::new();
        while numbers.len() < UNREAD_MENTIONS_MAX
            && let Some(row) = rows.next()?
        {
            if !is_mentioned(&details::list_at(row, 1)?, user) {
                continue;
            }
            let number = u64_at(row, 0)?;
            let query = "SELECT sender FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
            let sender = self.count(query, [conversation, number].map(sql))?;
            if sender != user && self.may_reach(sender, user, Contact::Alert)? {
                numbers.push(number);
            }
        }
        Ok(numbers)
    }
}
