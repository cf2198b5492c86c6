//! Message search (docs/adr/0054). [`wire::search`] defines what matches.
//!
//! `search.db` is an FTS5 index that each node derives from its `state.db`, off the write path ([`Indexer`]). It may be
//! deleted at any time.
//!
//! # Invariants
//!
//! * The index only yields candidates. Each is checked in `state.db`, so a stale index never reveals a message.
//! * Messages that the index lacks are scanned, so a missing, outdated or damaged index never hides one.
//! * A hidden candidate never ends a reply. Otherwise `before` would tell whether hidden messages have a word.
//!   Their number is bounded in other ways: the filter skips other conversations, and the indexer purges removed messages.

mod index;
mod indexer;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BinaryHeap};
use std::ops::{ControlFlow, Range};

use chat_state::features::blocks::Contact;
use chat_state::message::Message;
use rusqlite::Row;
use wire::limits::REPLY_CONTENT_BYTES_MAX;
use wire::search::{Query, fold};
use wire::v2::item::is_mentioned;

use self::index::{Index, Stop};
pub use self::indexer::{Indexer, start_indexer};
use crate::query::{QueryError, StateReader};
use crate::tables::rows::{Prepared as _, capped, sql, u64_at};

/// Work of one request, in messages that are looked at. It takes some tens of milliseconds.
const CANDIDATES_MAX: usize = if cfg!(test) { 7 } else { 8192 };

/// Hidden candidates after which the query for the index is reconsidered.
const HIDDEN_PER_FILTER: usize = if cfg!(test) { 2 } else { 32 };

/// Bytes of folded text that count as one more candidate. ASCII is folded much faster than other text.
const ASCII_CANDIDATE_BYTES: usize = 128;
const CANDIDATE_BYTES: usize = 16;

/// Columns that [`Hits::check`] reads.
const COLUMNS: &str = "id, conversation, number, sender, time_ms, text";

/// A search for messages. A message must pass all filters.
#[derive(Clone)]
pub struct MessageSearch {
    /// What the text must contain.
    pub query: Query,
    /// The only conversation to search.
    pub conversation: Option<u64>,
    /// The only sender to find.
    pub sender: Option<u64>,
    /// Times of the messages, in milliseconds since 1970.
    pub times_ms: Range<u64>,
    /// Only messages with lower ids are found.
    pub before: u64,
    /// Most messages that are returned, at least 1.
    pub count: usize,
    /// What the details must have.
    pub details: DetailFilter,
    /// Whether `conversation` may be a room that the user could join.
    pub unjoined: bool,
}

/// Filters on the details of a message. The default admits every message.
#[derive(Debug, Clone, Copy, Default)]
pub struct DetailFilter {
    /// Only pinned messages.
    pub pinned: bool,
    /// Only messages with an attachment.
    pub has_file: bool,
    /// Only messages of others that mention the user, except those that a block keeps from the user.
    pub mentioned: bool,
    /// Only replies to the message with this number.
    pub reply_to: Option<u64>,
    /// Only replies in the thread that begins with the message with this number.
    pub thread: Option<u64>,
}

impl DetailFilter {
    fn admits(self, Message { sender, details, .. }: &Message, user: u64) -> bool {
        (!self.pinned || details.pinned)
            && (!self.has_file || !details.references.files.is_empty())
            && (!self.mentioned || (*sender != user && is_mentioned(&details.references.mentions, user)))
            && self.reply_to.is_none_or(|number| details.references.reply_to == number)
            && self.thread.is_none_or(|number| details.first_of_thread() == Some(number))
    }

    /// The smallest partial index that has all candidates, and its condition.
    fn index(self) -> Option<(&'static str, &'static str)> {
        Some(match self {
            Self { reply_to: Some(_), .. } => ("details_by_reply", "reply_to > 0 AND reply_to = ?1"),
            Self { thread: Some(_), .. } => {
                ("details_by_thread", "reply_to > 0 AND coalesce(nullif(thread, 0), reply_to) = ?1")
            }
            Self { pinned: true, .. } => ("details_pinned", "pinned"),
            Self { has_file: true, .. } => ("details_with_files", "files IS NOT NULL"),
            Self { mentioned: true, .. } => ("details_with_mentions", "mentions IS NOT NULL"),
            Self { .. } => return None,
        })
    }
}

/// Leaves out the query, which may repeat the text of a message.
impl std::fmt::Debug for MessageSearch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MessageSearch").field("before", &self.before).finish_non_exhaustive()
    }
}

/// A part of the result of a search.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Found {
    /// Messages by descending id.
    pub messages: Vec<Message>,
    /// [`MessageSearch::before`] for the next part; `None` if this is the last.
    pub before: Option<u64>,
    /// If the search has stopped among unindexed messages, the percentage that the index lacks. Otherwise 0.
    pub indexing: u64,
}

/// Collects the hits among candidates that come by descending id.
struct Hits<'a> {
    state: &'a StateReader,
    user: u64,
    search: &'a MessageSearch,
    /// Floor of each conversation that may have further hits.
    floors: BTreeMap<u64, u64>,
    found: Found,
    work: usize,
    /// Candidates that are deleted, or that the user may not see.
    hidden: usize,
    bytes: usize,
}

impl Hits<'_> {
    /// Adds a message to the hits if it is one. Returns whether the user may see it.
    fn check(&mut self, row: &Row<'_>) -> Result<bool, QueryError> {
        let conversation = u64_at(row, 1)?;
        let number = u64_at(row, 2)?;
        let sender = u64_at(row, 3)?;
        if self.floors.get(&conversation).is_none_or(|&floor| number <= floor) {
            self.floors.remove(&conversation);
            return Ok(false);
        }
        if self.search.sender.is_none_or(|wanted| wanted == sender) && self.search.times_ms.contains(&u64_at(row, 4)?) {
            let text = row.get_ref(5)?.as_str().map_err(rusqlite::Error::from)?;
            // Folding can make a text eleven times as long, or empty.
            let folded = fold(text);
            self.work +=
                folded.len().max(text.len()) / if text.is_ascii() { ASCII_CANDIDATE_BYTES } else { CANDIDATE_BYTES };
            if self.search.query.matches_folded(&folded)
                && let message = self.state.message(self.user, conversation, number)?
                && self.search.details.admits(&message, self.user)
                && (!self.search.details.mentioned || self.state.may_reach(sender, self.user, Contact::Alert)?)
            {
                self.bytes += message.content_bytes();
                self.found.messages.push(message);
            }
        }
        Ok(true)
    }

    /// Counts the candidate `id`, and returns whether the reply ends with it.
    fn ends_at(&mut self, id: u64) -> bool {
        self.work += 1;
        let is_full = self.found.messages.len() >= self.search.count || self.bytes >= REPLY_CONTENT_BYTES_MAX;
        self.found.before = (is_full || self.work >= CANDIDATES_MAX).then_some(id);
        self.found.before.is_some()
    }

    /// Checks all messages with these ids.
    fn scan(&mut self, ids: Range<u64>) -> Result<(), QueryError> {
        let query = format!(
            "SELECT {COLUMNS}, deleted OR sender = 0 FROM messages WHERE id >= ?1 AND id < ?2 ORDER BY id DESC"
        );
        let mut statement = self.state.connection().prepare_cached(&query)?;
        let mut rows = statement.query([ids.start, ids.end].map(capped))?;
        while let Some(row) = rows.next()? {
            if !row.get::<_, bool>(6)? {
                self.check(row)?;
            }
            if self.ends_at(u64_at(row, 0)?) {
                break;
            }
        }
        Ok(())
    }

    /// Checks the message `id`, and returns whether the reply ends with it.
    fn look_up(&mut self, id: u64) -> Result<bool, QueryError> {
        let query = format!("SELECT {COLUMNS} FROM messages WHERE id = ?1 AND deleted = 0 AND sender <> 0");
        let is_visible = match self.state.connection().prepare_cached(&query)?.query([sql(id)])?.next()? {
            Some(row) => self.check(row)?,
            None => false,
        };
        self.hidden += usize::from(!is_visible);
        Ok(is_visible && self.ends_at(id))
    }

    /// Checks the candidates below `before` that the index yields, and the messages that were edited since it has read
    /// them. If the index fails, the reply ends, and the next request scans.
    fn look_up_all(&mut self, index: &Index, mut before: u64) -> Result<(), QueryError> {
        let mut edited = self.state.find_all(
            "SELECT id FROM details INDEXED BY details_by_edit JOIN messages USING (conversation, number)
             WHERE edited > 0 AND edited > ?1 AND deleted = 0 AND id < ?2 ORDER BY id",
            [index.progress.edit, before].map(sql),
            |row| u64_at(row, 0),
        )?;
        while !self.floors.is_empty() {
            let filter = self.filter();
            let mut reconsider_at = self.hidden + HIDDEN_PER_FILTER;
            let stop = index.visit_candidates(&filter, before, |id| {
                before = id;
                // An edited message may be a candidate as well, and must not be found twice.
                if let Err(position) = edited.binary_search(&id) {
                    edited.insert(position, id);
                }
                if self.look_up_down_to(&mut edited, id)? {
                    return Ok(ControlFlow::Break(()));
                }
                if self.hidden < reconsider_at {
                    return Ok(ControlFlow::Continue(()));
                }
                reconsider_at += HIDDEN_PER_FILTER;
                let is_outdated = self.floors.is_empty() || self.filter() != filter;
                Ok(if is_outdated { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            })?;
            match stop {
                // The page has not ended, so the visit has stopped only to go on with a narrower filter.
                Stop::Break if self.found.before.is_none() => continue,
                Stop::Break => {}
                Stop::Exhausted => _ = self.look_up_down_to(&mut edited, 0)?,
                Stop::Unreadable => self.found.before = Some(before),
            }
            break;
        }
        Ok(())
    }

    /// Removes and checks those of the ascending `ids` that are at least `lowest`, the newest first. Returns whether the
    /// reply has ended.
    fn look_up_down_to(&mut self, ids: &mut Vec<u64>, lowest: u64) -> Result<bool, QueryError> {
        while let Some(id) = ids.pop_if(|id| *id >= lowest) {
            if self.look_up(id)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks the candidates in an index of `details`, by merging the conversations from their newest ones on.
    fn merge(&mut self, (index, condition): (&str, &str)) -> Result<(), QueryError> {
        let query = format!(
            "SELECT id, number FROM details INDEXED BY {index} CROSS JOIN messages USING (conversation, number)
             WHERE {condition} AND conversation = ?2 AND number > ?3 AND number < ?4 AND deleted = 0 AND id < ?5
             ORDER BY number DESC LIMIT 1"
        );
        let state = self.state;
        let search = self.search;
        let original = search.details.reply_to.or(search.details.thread).unwrap_or(0);
        let next = |conversation, floor, below| {
            let bounds = [original, conversation, floor, below, search.before].map(capped);
            state.find_one(&query, bounds, |row| Ok((u64_at(row, 0)?, conversation, floor, u64_at(row, 1)?)))
        };
        let mut newest = BinaryHeap::new();
        for (&conversation, &floor) in &self.floors {
            newest.extend(next(conversation, floor, u64::MAX)?);
        }
        while let Some((id, conversation, floor, number)) = newest.pop()
            && !self.look_up(id)?
        {
            newest.extend(next(conversation, floor, number)?);
        }
        Ok(())
    }

    /// The query for the next candidates. Selecting several conversations costs more than all words together, so it
    /// waits until most candidates are hidden.
    fn filter(&self) -> String {
        let filter = |conversations: &[u64]| index::filter(&self.search.query, self.search.sender, conversations);
        let anywhere = (self.floors.len() > 1 && self.hidden <= self.work).then(|| filter(&[]));
        anywhere
            .filter(|filter| !filter.is_empty())
            .unwrap_or_else(|| filter(&Vec::from_iter(self.floors.keys().copied())))
    }
}

impl StateReader {
    /// The newest messages that match a search and that `user` may see. Notices are never found.
    pub fn search_messages(&self, user: u64, search: &MessageSearch) -> Result<Found, QueryError> {
        let mut floors = self.find_all(
            "SELECT * FROM (SELECT conversation AS id, cleared FROM members WHERE user = ?1
                UNION ALL SELECT room, max(floor, expired) FROM room_members JOIN rooms ON id = room
                WHERE user = ?1 AND role >= 3 AND state <> 2) WHERE ?2 IS NULL OR id = ?2",
            [Some(sql(user)), search.conversation.map(sql)],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)),
        )?;
        if let Some(room) = search.conversation.filter(|_| search.unjoined && floors.is_empty()) {
            floors = self.find_all(
                "SELECT max(history_from, expired, ifnull(floor, 0)) FROM rooms
                 LEFT JOIN room_members ON room = id AND user = ?1
                 WHERE id = ?2 AND public AND state = 0 AND history_from IS NOT NULL AND role IS NOT 1",
                [user, room].map(sql),
                |row| Ok((room, u64_at(row, 0)?)),
            )?;
        }
        if floors.is_empty() {
            return Ok(Found::default());
        }
        let floors = floors.into_iter().collect();
        let mut hits =
            Hits { state: self, user, search, floors, found: Found::default(), work: 0, hidden: 0, bytes: 0 };
        if let Some(index) = search.details.index() {
            return hits.merge(index).map(|()| hits.found);
        }
        let index = Index::open_if_valid(self)?;
        let unindexed = index.as_ref().map_or(0, |index| index.progress.message + 1);
        hits.scan(unindexed..search.before)?;
        match index {
            _ if hits.work >= CANDIDATES_MAX => {
                hits.found.indexing = (100 - 100 * unindexed / (self.last_change()? + 1)).max(1)
            }
            Some(index) if hits.found.before.is_none() => hits.look_up_all(&index, search.before.min(unindexed))?,
            _ => {}
        }
        Ok(hits.found)
    }
}
