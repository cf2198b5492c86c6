//! Transactions with statements that are prepared once.
//!
//! Parsing `BEGIN` and `COMMIT` takes as long as writing a row. An unbatched message pays for both, in two databases.

use std::ops::Deref;

use rusqlite::Connection;

/// A transaction under way. It is rolled back if it is dropped before the commit.
#[derive(Debug)]
pub(crate) struct Transaction<'c> {
    connection: &'c Connection,
    is_open: bool,
}

impl<'c> Transaction<'c> {
    /// Begins a transaction that writes.
    ///
    /// # Errors
    /// The error of SQLite.
    pub(crate) fn begin(connection: &'c mut Connection) -> rusqlite::Result<Self> {
        connection.prepare_cached("BEGIN IMMEDIATE")?.execute([])?;
        Ok(Self { connection, is_open: true })
    }

    /// Begins a transaction that only reads, with the same errors.
    pub(crate) fn begin_read(connection: &'c Connection) -> rusqlite::Result<Self> {
        connection.prepare_cached("BEGIN")?.execute([])?;
        Ok(Self { connection, is_open: true })
    }

    /// Commits the transaction.
    ///
    /// # Errors
    /// The error of SQLite. Nothing is stored then.
    pub(crate) fn commit(mut self) -> rusqlite::Result<()> {
        self.connection.prepare_cached("COMMIT")?.execute([])?;
        self.is_open = false;
        Ok(())
    }
}

impl Deref for Transaction<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.connection
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        if self.is_open {
            // After most failures SQLite has already done this.
            let _ = self.connection.execute_batch("ROLLBACK");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uncommitted_transaction_is_rolled_back() {
        let mut connection = Connection::open_in_memory().unwrap();
        connection.execute_batch("CREATE TABLE t (x)").unwrap();
        for (text, kept) in [("one", true), ("two", false), ("three", true)] {
            let transaction = Transaction::begin(&mut connection).unwrap();
            transaction.execute("INSERT INTO t VALUES (?1)", [text]).unwrap();
            if kept {
                transaction.commit().unwrap();
            }
        }
        let texts: String = connection.query_row("SELECT group_concat(x) FROM t", [], |row| row.get(0)).unwrap();
        assert_eq!(texts, "one,three");
    }
}
