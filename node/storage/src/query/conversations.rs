//! Queries of a user's conversations.

use chat_state::features::blocks::room_seen_by;
use chat_state::message::Message;
use chat_state::room::Room;
use rusqlite::params;
use wire::limits::PREVIEW_BYTES_MAX;
use wire::v2::room::Role;

use super::people::Person;
use super::rooms::{Joined, SCANNED_MAX};
use super::timeline::COLUMNS;
use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, person_at, sql, u64_at};

/// A conversation, as one of its members sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// Id of the conversation.
    pub conversation: u64,
    /// Members by ascending id, including the requester. For a room, only the requester.
    pub members: Vec<Participant>,
    /// Number of the newest message, deleted or not. 0 if there was none yet.
    pub last_number: u64,
    /// Messages of others above the read receipt. Deleted ones do not count.
    pub unread: u64,
    /// Messages up to this number are gone from this member's view.
    pub cleared: u64,
    /// The newest message in this view that is not deleted. Its text is cut to [`PREVIEW_BYTES_MAX`].
    pub newest: Option<Message>,
    /// Role of the requester, if the conversation is a room.
    pub role: Option<Role>,
    /// Settings of a room without what a block hides, unless the requester has left it.
    pub room: Option<Room>,
    /// Change number of the latest revision.
    pub revised: u64,
    /// Numbers of the first unread messages that mention the requester.
    pub mentions: Vec<u64>,
}

/// A member of a conversation, with delivery and read receipts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Participant {
    /// Account of the member.
    pub person: Person,
    /// Messages up to this number are on a device of the member.
    pub delivered: u64,
    /// Messages up to this number were read by the member.
    pub read: u64,
}

impl StateReader {
    /// A conversation as `user` sees it, or `None` if the user is not in it.
    pub fn summary(&self, user: u64, conversation: u64) -> Result<Option<Summary>, QueryError> {
        let Some(own) = rows::member_receipts(&self.connection, conversation, user)? else {
            return self.room_summary(user, conversation);
        };
        let last_number = self.last_number(conversation)?;
        Ok(Some(Summary {
            conversation,
            members: self.participants(conversation)?,
            last_number,
            unread: self.unread_above(user, conversation, own.read)?,
            cleared: own.cleared,
            newest: self.preview(user, conversation, own.cleared)?,
            revised: self.last_revision(conversation)?,
            mentions: self.mentions(user, conversation, own.read.max(own.cleared), last_number)?,
            ..Summary::default()
        }))
    }

    fn room_summary(&self, user: u64, conversation: u64) -> Result<Option<Summary>, QueryError> {
        let Some(Joined { mut room, counters, own }) = self.joined(user, conversation)? else { return Ok(None) };
        room.alarms.latest = room.alarms.visible_above(own.floor);
        let member = self.person(user)?.map(|person| Participant { person, delivered: 0, read: own.read });
        Ok(Some(Summary {
            conversation,
            members: member.into_iter().collect(),
            last_number: counters.last_number,
            unread: self.unread_in_room(user, conversation, own.read)?,
            cleared: own.floor,
            newest: self.preview(
                user,
                conversation,
                own.floor.max(counters.last_number.saturating_sub(SCANNED_MAX)),
            )?,
            role: Some(own.role),
            room: Some(room_seen_by(self, user, Some(own.joined), conversation, room)?),
            revised: counters.revised,
            mentions: self.mentions(user, conversation, own.read, counters.last_number)?,
        }))
    }

    /// The newest message above `floor` that is no notice, with its text cut to [`PREVIEW_BYTES_MAX`] and no details.
    fn preview(&self, user: u64, conversation: u64, floor: u64) -> Result<Option<Message>, QueryError> {
        let mut newest = self.find_one(
            &format!(
                "SELECT {COLUMNS} FROM messages WHERE conversation = ?1 AND number > ?2 AND deleted = 0 AND sender <> 0
                 ORDER BY number DESC LIMIT 1"
            ),
            params![sql(conversation), sql(floor)],
            |row| self.message_at(row, user),
        )?;
        if let Some(newest) = &mut newest {
            newest.text.truncate(newest.text.floor_char_boundary(PREVIEW_BYTES_MAX));
            newest.details = Default::default();
        }
        Ok(newest)
    }

    /// A user's conversations after the first `skip`, at most `count`, and whether there are more. The newest message
    /// in the user's view comes first, and conversations without any come last.
    pub fn summaries(
        &self,
        user: u64,
        skip: u64,
        count: u32,
        with_rooms: bool,
    ) -> Result<(Vec<Summary>, bool), QueryError> {
        let mut statement = self.connection.prepare_cached(
            "SELECT conversation,
                    (SELECT id FROM messages
                     WHERE messages.conversation = own.conversation AND number > cleared AND deleted = 0 AND sender <> 0
                     ORDER BY number DESC LIMIT 1) AS newest
             FROM (SELECT conversation, cleared FROM members WHERE user = ?1
                   UNION ALL SELECT room, max(floor, last_number - ?5) FROM room_members JOIN rooms ON id = room
                   WHERE ?4 AND user = ?1 AND role >= 3 AND state <> 2) AS own
             ORDER BY newest IS NULL, newest DESC, conversation DESC LIMIT ?2 OFFSET ?3",
        )?;
        let skip = sql(skip.min(i64::MAX as u64));
        let found = statement
            .query_map(params![sql(user), i64::from(count) + 1, skip, with_rooms, sql(SCANNED_MAX)], |row| {
                u64_at(row, 0)
            })?;
        let mut found = found.collect::<Result<Vec<u64>, _>>()?;
        let more = found.len() > count as usize;
        found.truncate(count as usize);
        let mut summaries = Vec::with_capacity(found.len());
        for conversation in found {
            summaries.extend(self.summary(user, conversation)?);
        }
        Ok((summaries, more))
    }

    /// Number of a user's unread messages in all direct conversations.
    pub fn unread_total(&self, user: u64) -> Result<u64, QueryError> {
        let query = "SELECT conversation, read_mark FROM members WHERE user = ?1";
        let marks = self.connection.find_all(query, [sql(user)], |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)))?;
        marks.into_iter().map(|(conversation, read)| self.unread_above(user, conversation, read)).sum()
    }

    /// Number of messages of others above `number`. Deleted ones do not count.
    pub(super) fn unread_above(&self, user: u64, conversation: u64, number: u64) -> Result<u64, QueryError> {
        Ok(self.unread.count(&self.connection, user, conversation, number, self.last_number(conversation)?)?)
    }

    pub(super) fn last_number(&self, conversation: u64) -> Result<u64, QueryError> {
        Ok(self
            .connection
            .prepare_cached("SELECT last_number FROM conversations WHERE id = ?1")?
            .query_row([sql(conversation)], |row| u64_at(row, 0))?)
    }

    fn participants(&self, conversation: u64) -> Result<Vec<Participant>, QueryError> {
        Ok(self.find_all(
            "SELECT id, name, nickname, deleted_ms IS NULL, bot, delivered_mark, read_mark, creator, picture, status
             FROM members JOIN users ON users.id = user WHERE conversation = ?1 ORDER BY user",
            [sql(conversation)],
            |row| Ok(Participant { person: person_at(row, 0)?, delivered: u64_at(row, 5)?, read: u64_at(row, 6)? }),
        )?)
    }
}
