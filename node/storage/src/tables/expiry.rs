//! Removal of the oldest rows of `messages`, for retention and for deleted rooms.

use rusqlite::{Connection, params};

use super::rows::{Prepared as _, capped, sql, u64_at};
use super::usage::{CHARGE, charge_at};

/// See [`chat_state::state::Rows::expired_upto`].
///
/// Times need not rise with numbers, after an import or a clock that was set back. The first younger message ends the
/// range, so a floor never hides a message that has not expired.
pub(crate) fn expired_upto(
    connection: &Connection,
    conversation: u64,
    before_ms: u64,
    count_max: u32,
) -> rusqlite::Result<Option<u64>> {
    let mut oldest_first = connection.prepare_cached(
        "SELECT number, time_ms FROM messages WHERE conversation = ?1 AND deleted = 0 ORDER BY number",
    )?;
    let mut rows = oldest_first.query([sql(conversation)])?;
    let mut last_expired = None;
    let mut first_kept = u64::MAX;
    let mut count = 0;
    while let Some(row) = rows.next()? {
        let number = u64_at(row, 0)?;
        if count == count_max || u64_at(row, 1)? >= before_ms {
            first_kept = number;
            break;
        }
        last_expired = Some(number);
        count += 1;
    }
    let tombstones = connection.find_all(
        "SELECT number FROM messages WHERE conversation = ?1 AND deleted = 1 AND number < ?2 AND time_ms < ?3
         ORDER BY changed LIMIT ?4",
        params![sql(conversation), capped(first_kept), capped(before_ms), count_max],
        |row| u64_at(row, 0),
    )?;
    Ok(tombstones.into_iter().chain(last_expired).max())
}

/// Removes the oldest `count_max` messages up to number `upto`, and as many tombstones. Returns [`charge_at`] of each
/// removed row, with its number unless it was a tombstone.
pub(crate) fn remove(
    connection: &Connection,
    conversation: u64,
    upto: u64,
    count_max: u32,
) -> rusqlite::Result<Vec<(u64, i64, Option<u64>)>> {
    connection.find_all(
        &format!(
            "DELETE FROM messages WHERE id IN (
            SELECT * FROM (SELECT id FROM messages WHERE conversation = ?1 AND deleted = 0 AND number <= ?2
                           ORDER BY number LIMIT ?3)
            UNION ALL
            SELECT * FROM (SELECT id FROM messages WHERE conversation = ?1 AND deleted = 1 AND number <= ?2
                           ORDER BY changed LIMIT ?3))
         RETURNING {CHARGE}, iif(deleted, NULL, number)"
        ),
        params![sql(conversation), capped(upto), count_max],
        |row| {
            let (user, bytes) = charge_at(row)?;
            Ok((user, bytes, row.get::<_, Option<i64>>(3)?.map(i64::cast_unsigned)))
        },
    )
}
