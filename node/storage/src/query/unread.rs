//! Counts the unread messages of a direct conversation exactly, with a cache for large counts.
//!
//! A bot can leave millions of messages unread, and counting them takes about 50 ms per million. A counter in the state
//! would add a write to every message. Instead, each reader caches its large counts, and the next query counts only the
//! messages by which its range differs from the cached range.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::BTreeMap;

use rusqlite::Connection;

use crate::tables::rows::{Prepared as _, sql};

/// A count is cached only if its range spans at least this many message numbers. Shorter ranges are counted directly.
const CACHED_RANGE_MIN: u64 = 256;

/// Maximum number of counts that one reader caches. A full cache is emptied.
const COUNTS_MAX: usize = 4096;

/// One reader's cache of unread counts, keyed by user id and conversation id.
#[derive(Debug, Default)]
pub(crate) struct UnreadCounts(RefCell<BTreeMap<(u64, u64), CachedCount>>);

/// The number of unread messages whose message numbers are above `above` and at most `upto`.
#[derive(Debug, Clone, Copy)]
struct CachedCount {
    above: u64,
    upto: u64,
    messages: u64,
    fingerprint: Fingerprint,
}

/// Summarises a conversation up to some message number. A cached count is valid while its fingerprint is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Fingerprint {
    /// Change number of the latest deletion, which changes when a message is deleted.
    last_deletion: Option<i64>,
    /// Number of the oldest message, which changes when messages expire.
    oldest_number: Option<i64>,
    /// Id of the newest message in the range, which changes when a snapshot installs a different history.
    newest_id: Option<i64>,
}

impl Fingerprint {
    fn read(db: &Connection, conversation: u64, upto: u64) -> rusqlite::Result<Fingerprint> {
        let query = "SELECT (SELECT max(changed) FROM messages WHERE conversation = ?1 AND deleted = 1),
            (SELECT min(number) FROM messages WHERE conversation = ?1 AND deleted = 0),
            (SELECT id FROM messages WHERE conversation = ?1 AND deleted = 0 AND number <= ?2
             ORDER BY number DESC LIMIT 1)";
        db.prepare_cached(query)?.query_row([conversation, upto].map(sql), |row| {
            Ok(Fingerprint { last_deletion: row.get(0)?, oldest_number: row.get(1)?, newest_id: row.get(2)? })
        })
    }
}

impl UnreadCounts {
    /// Counts the messages of `conversation` with a number above `above`, except deleted messages and those that `user`
    /// has sent. `last` must be the number of the conversation's newest message.
    pub(super) fn count(
        &self,
        db: &Connection,
        user: u64,
        conversation: u64,
        above: u64,
        last: u64,
    ) -> rusqlite::Result<u64> {
        let count_between = |above, upto| {
            let query = "SELECT count(*) FROM messages
                         WHERE conversation = ?1 AND number > ?2 AND number <= ?3 AND sender <> ?4 AND deleted = 0";
            if above < upto { db.count(query, [conversation, above, upto, user].map(sql)) } else { Ok(0) }
        };
        if last.saturating_sub(above) < CACHED_RANGE_MIN {
            return count_between(above, last);
        }

        let fingerprint = Fingerprint::read(db, conversation, last)?;
        let is_valid = |cached: &CachedCount| match cached.upto.cmp(&last) {
            Ordering::Less => Fingerprint::read(db, conversation, cached.upto).map(|now| now == cached.fingerprint),
            Ordering::Equal => Ok(fingerprint == cached.fingerprint),
            Ordering::Greater => Ok(false),
        };

        let mut cache = self.0.borrow_mut();
        let messages = match cache.get(&(user, conversation)) {
            Some(cached) if is_valid(cached)? => {
                let added_at_end = count_between(cached.upto, last)?;
                let added_at_start = count_between(above, cached.above)?;
                let removed_at_start = count_between(cached.above, above)?;
                cached.messages + added_at_end + added_at_start - removed_at_start
            }
            _ => count_between(above, last)?,
        };

        if cache.len() == COUNTS_MAX {
            cache.clear();
        }
        cache.insert((user, conversation), CachedCount { above, upto: last, messages, fingerprint });
        Ok(messages)
    }
}

#[cfg(test)]
mod tests {
    use chat_state::resolve::Chat;

    use crate::testing::{Machine, ops};

    #[test]
    fn long_count_follows_messages_reading_and_deletion() {
        let (_directory, mut m, reader) = Machine::on_disk();
        let [ann, bob] = ["ann", "bob"].map(|name| m.signup(name));
        let counts = || [0, 20, 10].map(|above| reader.unread_above(bob, 1, above).unwrap());
        (0..300).for_each(|_| drop(m.write(ann, ops::send_to("bob", "x"))));
        assert_eq!(counts(), [300, 280, 290]);
        m.write(bob, ops::send_to("ann", "x"));
        m.write(ann, ops::send_to("bob", "x"));
        assert_eq!(counts(), [301, 281, 291]);
        m.write(ann, ops::delete(Chat::Id(1), vec![100]));
        assert_eq!(counts(), [300, 280, 290]);
    }
}
