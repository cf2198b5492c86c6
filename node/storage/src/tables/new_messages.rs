//! Insert buffer for applied messages.
//!
//! Senders are acknowledged before the apply thread writes the rows. One statement then inserts many rows, so SQLite
//! opens the table and its index once for all of them.

use std::ops::Range;
use std::sync::LazyLock;

use rusqlite::Connection;

/// Rows per `INSERT` statement. Larger groups hardly lower the cost per row.
const GROUP: usize = 32;

/// Bytes of text above which the rows are written at once, because each text is a copy.
const TEXTS_BYTES_MAX: usize = 256 << 10;

/// Columns of a message that are numbers, in the order of [`insert`].
pub(crate) type Numbers = [i64; 8];

static INSERT_ONE: LazyLock<String> = LazyLock::new(|| insert(1));
static INSERT_GROUP: LazyLock<String> = LazyLock::new(|| insert(GROUP));

/// An `INSERT` statement for `rows` rows. With `OR FAIL` SQLite keeps no statement journal; an error aborts the whole
/// transaction anyway.
fn insert(rows: usize) -> String {
    let values = vec!["(?,?,?,?,?,?,?,?,?)"; rows].join(",");
    format!(
        "INSERT OR FAIL INTO messages (id, conversation, number, sender, time_ms, device, epoch, seq, text) VALUES {values}"
    )
}

/// The messages, oldest first.
#[derive(Default)]
pub(crate) struct NewMessages {
    rows: Vec<(Numbers, Range<usize>)>,
    /// All their texts, one after the other.
    texts: String,
}

/// Leaves out the texts, which must not be logged.
impl std::fmt::Debug for NewMessages {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewMessages").field("count", &self.rows.len()).finish_non_exhaustive()
    }
}

impl NewMessages {
    /// Adds a message.
    pub(crate) fn push(&mut self, connection: &Connection, numbers: Numbers, text: &str) -> rusqlite::Result<()> {
        let start = self.texts.len();
        self.texts.push_str(text);
        self.rows.push((numbers, start..self.texts.len()));
        if self.texts.len() > TEXTS_BYTES_MAX { self.write_all(connection) } else { Ok(()) }
    }

    /// Writes all full groups. The remaining rows stay buffered.
    pub(crate) fn write_groups(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        self.write(connection, &INSERT_GROUP, GROUP)
    }

    /// Writes all rows. The table is then complete.
    pub(crate) fn write_all(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        self.write_groups(connection)?;
        self.write(connection, &INSERT_ONE, 1)?;
        self.texts.clear();
        Ok(())
    }

    fn write(&mut self, connection: &Connection, insert: &str, at_once: usize) -> rusqlite::Result<()> {
        if self.rows.len() < at_once {
            return Ok(());
        }
        let mut statement = connection.prepare_cached(insert)?;
        for group in self.rows.chunks_exact(at_once) {
            let mut places = 1..;
            for (numbers, text) in group {
                for (number, place) in numbers.iter().zip(&mut places) {
                    statement.raw_bind_parameter(place, number)?;
                }
                statement.raw_bind_parameter(places.start, &self.texts[text.clone()])?;
                places.start += 1;
            }
            statement.raw_execute()?;
        }
        self.rows.drain(..self.rows.len() / at_once * at_once);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema;

    /// Adds messages with these texts, doing `between` after each, and returns the texts in the table.
    fn stored(texts: &[String], between: fn(&mut NewMessages, &Connection) -> rusqlite::Result<()>) -> Vec<String> {
        let mut connection = Connection::open_in_memory().unwrap();
        schema::prepare_writer(":memory:".as_ref(), &mut connection).unwrap();
        let mut messages = NewMessages::default();
        for (id, text) in (1..).zip(texts) {
            messages.push(&connection, [id, 2, id, 4, 5, 6, 7, 8], text).unwrap();
            between(&mut messages, &connection).unwrap();
            assert!(messages.texts.len() <= TEXTS_BYTES_MAX);
        }
        messages.write_all(&connection).unwrap();
        let query = "SELECT text FROM messages WHERE (conversation, number, sender, time_ms, device, epoch, seq)
                     = (2, id, 4, 5, 6, 7, 8) ORDER BY id";
        connection.prepare(query).unwrap().query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
    }

    #[test]
    fn every_buffered_message_is_inserted() {
        for (count, bytes) in [(1, 1), (GROUP, 1), (3 * GROUP + 1, 1), (GROUP + 1, TEXTS_BYTES_MAX / 10)] {
            let texts: Vec<String> = (0..count).map(|number| format!("{number}{}", "é".repeat(bytes / 2))).collect();
            assert_eq!(stored(&texts, |_, _| Ok(())), texts);
            assert_eq!(stored(&texts, NewMessages::write_groups), texts);
            assert_eq!(stored(&texts, NewMessages::write_all), texts);
        }
    }
}
