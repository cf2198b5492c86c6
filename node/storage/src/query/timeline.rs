//! Messages for v2 clients: the next unread ones, and history. A request returns a bounded number of unread messages,
//! see [`wire::v2`].

use chat_state::message::Message;
use chat_state::state::MemberReceipts;
use rusqlite::{Row, params};
use wire::limits::{MESSAGES_PER_REPLY_MAX, REPLY_CONTENT_BYTES_MAX};

use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::tables::details;
use crate::tables::rows::{self, Prepared as _, capped, sql, u64_at};

/// A part of a conversation's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Span {
    /// Messages above this number, oldest first.
    After(u64),
    /// Messages below this number, newest first.
    Before(u64),
}

/// Messages that one request returns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HistoryPage {
    /// Messages in the order of the request.
    pub messages: Vec<Message>,
    /// Whether there are more messages in that direction.
    pub more: bool,
    /// Number of unread messages that are not returned. [`StateReader::next`] counts those above the last returned
    /// message, and [`StateReader::history`] counts all.
    pub unread: u64,
    /// Number of the conversation's newest message, deleted or not.
    pub last_number: u64,
    /// Last change number of this state. Later changes of the conversation are not in this answer.
    pub change: u64,
    /// Whether the conversation is a room.
    pub is_room: bool,
}

impl StateReader {
    /// Up to `count` messages above number `after`, oldest first, with at most `view_limit` unread ones. Own messages
    /// between and after them are included. `None` if the user is not in the conversation.
    pub fn next(
        &self,
        user: u64,
        conversation: u64,
        after: u64,
        count: usize,
        view_limit: u32,
    ) -> Result<Option<HistoryPage>, QueryError> {
        let Some(page) = self.history(user, conversation, Span::After(after), count, view_limit)? else {
            return Ok(None);
        };
        let last = page.messages.last().map_or(after, |message| message.number);
        let unread = match self.joined(user, conversation)? {
            Some(Joined { own, .. }) => {
                self.unread_in_room(user, conversation, own.read.max(last.min(page.last_number)))?
            }
            None => {
                let read = rows::member_receipts(&self.connection, conversation, user)?.unwrap_or_default().read;
                self.unread_above(user, conversation, read.max(last))?
            }
        };
        Ok(Some(HistoryPage { unread, ..page }))
    }

    /// A part of a conversation's history in the view of `user`, or `None` if the user is not in the conversation.
    ///
    /// There are at most `count` messages, and `unread_max` unread ones among them unless it is a room. Once the
    /// texts reach [`REPLY_CONTENT_BYTES_MAX`], no further message is added.
    pub fn history(
        &self,
        user: u64,
        conversation: u64,
        span: Span,
        count: usize,
        unread_max: u32,
    ) -> Result<Option<HistoryPage>, QueryError> {
        let (own, room) = match rows::member_receipts(&self.connection, conversation, user)? {
            Some(own) => (own, None),
            None => {
                let Some(Joined { own, counters, .. }) = self.joined(user, conversation)? else { return Ok(None) };
                (MemberReceipts { delivered: 0, read: own.read, cleared: own.floor }, Some(counters))
            }
        };
        let (above, below, order) = match span {
            Span::After(number) => (number.max(own.cleared), i64::MAX as u64, "ASC"),
            Span::Before(number) => (own.cleared, number, "DESC"),
        };
        let mut statement = self.connection.prepare_cached(&format!(
            "SELECT {COLUMNS} FROM messages WHERE conversation = ?1 AND number > ?2 AND number < ?3 AND deleted = 0
             ORDER BY number {order}"
        ))?;
        let bound = |number: u64| sql(number.min(i64::MAX as u64));
        let mut rows = statement.query(params![sql(conversation), bound(above), bound(below)])?;
        let mut messages = Vec::new();
        let mut more = false;
        let mut bytes = 0;
        let mut unread = 0;
        while let Some(row) = rows.next()? {
            let number = u64_at(row, 2)?;
            let sender = u64_at(row, 3)?;
            let is_unread = sender != user && sender != 0 && number > own.read;
            if messages.len() >= count.min(MESSAGES_PER_REPLY_MAX)
                || bytes >= REPLY_CONTENT_BYTES_MAX
                || is_unread && unread >= unread_max && room.is_none()
            {
                more = true;
                break;
            }
            unread += u32::from(is_unread);
            let message = self.message_at(row, user)?;
            bytes += message.content_bytes();
            messages.push(message);
        }
        let (all_unread, last_number) = match room {
            Some(room) => (self.unread_in_room(user, conversation, own.read)?, room.last_number),
            None => (self.unread_above(user, conversation, own.read)?, self.last_number(conversation)?),
        };
        let unread = all_unread.saturating_sub(u64::from(unread));
        Ok(Some(HistoryPage {
            messages,
            more,
            unread,
            last_number,
            change: self.last_change()?,
            is_room: room.is_some(),
        }))
    }

    /// Number of the last message before the first one whose time is at least `time_ms`, for [`Span::After`]. Times are
    /// taken to rise with numbers. Messages that are hidden from `user` make no difference.
    pub fn number_before(&self, user: u64, conversation: u64, time_ms: u64) -> Result<u64, QueryError> {
        let Some(summary) = self.summary(user, conversation)? else { return Ok(0) };
        let query = "SELECT number, time_ms < ?3 FROM messages WHERE conversation = ?1 AND number > ?2 AND deleted = 0
                     ORDER BY number LIMIT 1";
        let mut low = summary.cleared;
        let mut high = summary.last_number;
        while low < high {
            let middle = low.midpoint(high);
            let bounds = [sql(conversation), sql(middle), capped(time_ms)];
            match self.find_one(query, bounds, |row| Ok((u64_at(row, 0)?, row.get(1)?)))? {
                Some((number, true)) => low = number,
                Some((_, false)) | None => high = middle,
            }
        }
        Ok(low)
    }

    /// The message with this number, which must exist and not be deleted.
    pub(crate) fn message(&self, user: u64, conversation: u64, number: u64) -> Result<Message, QueryError> {
        let query = format!("SELECT {COLUMNS} FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0");
        let mut statement = self.connection.prepare_cached(&query)?;
        Ok(statement.query_row([conversation, number].map(sql), |row| self.message_at(row, user))?)
    }

    /// Reads the columns [`COLUMNS`], and the details as `user` sees them.
    pub(super) fn message_at(&self, row: &Row<'_>, user: u64) -> rusqlite::Result<Message> {
        let conversation = u64_at(row, 1)?;
        let number = u64_at(row, 2)?;
        let sender = u64_at(row, 3)?;
        Ok(Message {
            id: u64_at(row, 0)?,
            conversation,
            number,
            sender,
            time_ms: u64_at(row, 4)?,
            text: row.get(5)?,
            device: u64_at(row, 6)?,
            seq: u64_at(row, 7)?,
            notice: (sender == 0).then(|| rows::postcard_at(row, 8)).transpose()?,
            details: details::read(&self.connection, (conversation, number), user)?,
        })
    }

    /// The last change number of this state.
    pub fn last_change(&self) -> Result<u64, QueryError> {
        let next =
            self.connection.prepare_cached("SELECT next_message FROM progress")?.query_row([], |row| u64_at(row, 0))?;
        Ok(next - 1)
    }
}

/// Columns that [`StateReader::message_at`] reads.
pub(super) const COLUMNS: &str = "id, conversation, number, sender, time_ms, text, device, seq, notice";
