//! Storage quota: the bytes of text stored by each account, and the accounts that have reached the limit.
//!
//! The apply thread keeps the totals, and persists one only after it has changed by some kilobytes. Persisting it with
//! each message would dirty one more page. A crash loses at most those kilobytes, which is negligible against a quota.
//!
//! The totals are not replicated state: they only decide what is proposed.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use chat_state::room::Notice;
use rusqlite::{Connection, Row, params};

use super::rows::{Prepared as _, sql, u64_at};

/// Bytes of text of one account that are counted in memory before their sum is written to the database.
const STORED_TEXT_UNWRITTEN_MAX: i64 = 64 << 10;

/// Accounts whose sums are kept in memory, at some 50 bytes each.
const STORED_TEXT_USERS_KNOWN_MAX: usize = 4096;

/// The accounts that have reached the quota. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Quota(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// Bytes of text that one account may store, or `None` for no limit.
    bytes_max: Option<u64>,
    reached: Mutex<BTreeSet<u64>>,
}

impl Quota {
    /// Creates a quota of `bytes_max` bytes of text for each account, or none.
    pub fn new(bytes_max: Option<u64>) -> Quota {
        Quota(Arc::new(Inner { bytes_max, reached: Mutex::default() }))
    }

    /// Whether an account has reached the quota.
    pub fn is_reached(&self, user: u64) -> bool {
        self.0.bytes_max.is_some() && self.reached().contains(&user)
    }

    fn reached(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.0.reached.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, user: u64, bytes: i64) {
        let is_reached = self.0.bytes_max.is_some_and(|max| u64::try_from(bytes).is_ok_and(|bytes| bytes >= max));
        match is_reached {
            true => self.reached().insert(user),
            false => self.reached().remove(&user),
        };
    }
}

/// Bytes of text that entries have added, by sender. Deletions make the number negative.
pub(crate) type Changes = BTreeMap<u64, i64>;

/// The apply thread's cache of the totals of recently active accounts.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    quota: Quota,
    known: BTreeMap<u64, Sum>,
}

#[derive(Debug, Clone, Copy)]
struct Sum {
    /// The account that is charged: the creator of a webhook, and otherwise this account.
    payer: u64,
    written: i64,
    since: i64,
}

impl Usage {
    /// Sets the quota to update, and fills it from the database.
    pub(crate) fn watch(&mut self, connection: &Connection, quota: Quota) -> rusqlite::Result<()> {
        self.quota = quota;
        self.reload(connection)
    }

    /// Forgets all sums in memory, and reads the quota from the database again.
    pub(crate) fn reload(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        self.known.clear();
        let Some(max) = self.quota.0.bytes_max else { return Ok(()) };
        let max = i64::try_from(max).unwrap_or(i64::MAX);
        let mut statement = connection.prepare("SELECT user FROM stored_text WHERE bytes >= ?1")?;
        let reached = statement.query_map([max], |row| u64_at(row, 0))?.collect::<Result<_, _>>()?;
        *self.quota.reached() = reached;
        Ok(())
    }

    /// Adds the changes of entries. Must be called inside their transaction.
    pub(crate) fn count(&mut self, connection: &Connection, changes: &Changes) -> rusqlite::Result<()> {
        for (&sender, &change) in changes {
            let user = self.sum(connection, sender)?.payer;
            let sum = self.sum(connection, user)?;
            sum.since += change;
            if sum.since.abs() >= STORED_TEXT_UNWRITTEN_MAX {
                write(connection, user, sum)?;
            }
            let bytes = sum.written + sum.since;
            self.quota.note(user, bytes);
        }
        if self.known.len() > STORED_TEXT_USERS_KNOWN_MAX {
            self.write_all(connection)?;
            self.known.clear();
        }
        Ok(())
    }

    fn sum(&mut self, connection: &Connection, user: u64) -> rusqlite::Result<&mut Sum> {
        Ok(match self.known.entry(user) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => {
                let query = "SELECT ifnull(payer, user), bytes FROM stored_text WHERE user = ?1";
                let found = connection.find_one(query, [sql(user)], |row| Ok((u64_at(row, 0)?, row.get(1)?)))?;
                let (payer, written) = found.unwrap_or((user, 0));
                unknown.insert(Sum { payer, written, since: 0 })
            }
        })
    }

    /// Writes all sums that have changed since they were last written.
    pub(crate) fn write_all(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        for (&user, sum) in self.known.iter_mut().filter(|(_, sum)| sum.since != 0) {
            write(connection, user, sum)?;
        }
        Ok(())
    }
}

/// Columns of `messages` for [`charge_at`].
pub(crate) const CHARGE: &str = "sender, notice, octet_length(text)";

/// The account whose quota a message counts towards, and its bytes. For a notice that is the user who acted.
pub(crate) fn charge_at(row: &Row<'_>) -> rusqlite::Result<(u64, i64)> {
    let notice = row.get_ref(1)?.as_blob_or_null()?.and_then(|bytes| postcard::from_bytes::<Notice>(bytes).ok());
    Ok((notice.map_or(u64_at(row, 0)?, |notice| notice.by), row.get(2)?))
}

/// Charges the text of the new account `user` to `payer`.
pub(crate) fn set_payer(connection: &Connection, user: u64, payer: u64) -> rusqlite::Result<()> {
    connection
        .write("INSERT OR REPLACE INTO stored_text (user, bytes, payer) VALUES (?1, 0, ?2)", [user, payer].map(sql))
}

fn write(connection: &Connection, user: u64, sum: &mut Sum) -> rusqlite::Result<()> {
    *sum = Sum { written: sum.written + sum.since, since: 0, ..*sum };
    connection.write(
        "INSERT INTO stored_text (user, bytes) VALUES (?1, ?2) ON CONFLICT (user) DO UPDATE SET bytes = ?2",
        params![sql(user), sum.written],
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema;

    fn stored(connection: &Connection, user: u64) -> Option<i64> {
        let query = "SELECT bytes FROM stored_text WHERE user = ?1";
        connection.find_one(query, [sql(user)], |row| row.get(0)).unwrap()
    }

    #[test]
    fn totals_are_persisted_lazily_and_reloaded() {
        let directory = tempfile::tempdir().unwrap();
        let connection = schema::open_writer(&directory.path().join("state.db")).unwrap();
        let quota = Quota::new(Some(100_000));
        let mut usage = Usage::default();
        usage.watch(&connection, quota.clone()).unwrap();
        let mut count = |user, bytes| usage.count(&connection, &Changes::from([(user, bytes)])).unwrap();
        count(1, 1000);
        assert_eq!((stored(&connection, 1), quota.is_reached(1)), (None, false));
        count(1, 99_000);
        assert_eq!((stored(&connection, 1), quota.is_reached(1)), (Some(100_000), true));
        count(2, 1000);
        count(1, -1);
        assert!(!quota.is_reached(1));
        count(1, 1);
        usage.write_all(&connection).unwrap();
        assert_eq!((stored(&connection, 1), stored(&connection, 2)), (Some(100_000), Some(1000)));

        let after_a_restart = Quota::new(Some(100_000));
        Usage::default().watch(&connection, after_a_restart.clone()).unwrap();
        assert!(after_a_restart.is_reached(1) && !after_a_restart.is_reached(2));
        let unbounded = Quota::new(None);
        Usage::default().watch(&connection, unbounded.clone()).unwrap();
        assert!(!unbounded.is_reached(1));
    }
}
