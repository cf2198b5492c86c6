//! Exact numbers of unread direct messages. A bot can leave millions, which take 50 ms each to count.
//!
//! A counter in the state would cost every message a write. Instead each reader remembers its long counts, and then
//! counts only the messages by which a range differs from the remembered one.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rusqlite::Connection;

use crate::tables::rows::{Prepared as _, sql};

/// Message numbers in a range from which its count is remembered.
const RANGE_MIN: u64 = 256;

/// Counts that one reader remembers.
const COUNTS_MAX: usize = 4096;

/// By user and conversation.
#[derive(Debug, Default)]
pub(crate) struct UnreadCounts(RefCell<BTreeMap<(u64, u64), Count>>);

#[derive(Debug, Clone, Copy)]
struct Count {
    above: u64,
    upto: u64,
    version: [Option<i64>; 3],
    messages: u64,
}

impl UnreadCounts {
    /// Number of the undeleted messages of others above a number. `last` is the conversation's last number.
    pub(super) fn count(
        &self,
        db: &Connection,
        key @ (user, conversation): (u64, u64),
        above: u64,
        last: u64,
    ) -> rusqlite::Result<u64> {
        let between = |above, upto| {
            let query = "SELECT count(*) FROM messages
                         WHERE conversation = ?1 AND number > ?2 AND number <= ?3 AND sender <> ?4 AND deleted = 0";
            if above < upto { db.count(query, [conversation, above, upto, user].map(sql)) } else { Ok(0) }
        };
        if last.saturating_sub(above) < RANGE_MIN {
            return between(above, last);
        }
        let mut counts = self.0.borrow_mut();
        let now = version(db, conversation, last)?;
        let messages = match counts.get(&key) {
            Some(old)
                if old.upto <= last
                    && old.version == if old.upto == last { now } else { version(db, conversation, old.upto)? } =>
            {
                old.messages + between(old.upto, last)? + between(above, old.above)? - between(old.above, above)?
            }
            _ => between(above, last)?,
        };
        if counts.len() == COUNTS_MAX {
            counts.clear();
        }
        counts.insert(key, Count { above, upto: last, version: now, messages });
        Ok(messages)
    }
}

/// Changes when a message is deleted, when the oldest expire, and when a snapshot brings another history.
fn version(db: &Connection, conversation: u64, upto: u64) -> rusqlite::Result<[Option<i64>; 3]> {
    let query = "SELECT (SELECT max(changed) FROM messages WHERE conversation = ?1 AND deleted = 1),
        (SELECT min(number) FROM messages WHERE conversation = ?1 AND deleted = 0),
        (SELECT id FROM messages WHERE conversation = ?1 AND deleted = 0 AND number <= ?2 ORDER BY number DESC LIMIT 1)";
    db.prepare_cached(query)?
        .query_row([conversation, upto].map(sql), |row| Ok([row.get(0)?, row.get(1)?, row.get(2)?]))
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
