//! Removal of the oldest rows of `messages`, for retention and for deleted rooms.

use chat_state::time::Cutoff;
use rusqlite::{Connection, params};

use super::alarms;
use super::rows::{Prepared as _, capped, sql, u64_at};
use super::usage::{CHARGE, charge_at};

/// See [`chat_state::state::Rows::expired_upto`].
///
/// Times need not rise with numbers, after an import or a clock that was set back. The first younger message ends the
/// range, so a floor never hides a message that has not expired. A message from the future does not end it. An open alarm
/// does, because nobody could see or answer it below the floor.
pub(crate) fn expired_upto(
    connection: &Connection,
    conversation: u64,
    Cutoff { before_ms, future_ms }: Cutoff,
    count_max: u32,
) -> rusqlite::Result<Option<u64>> {
    let open_alarm = alarms::oldest_open(connection, conversation)?.unwrap_or(u64::MAX);
    let mut oldest_first = connection.prepare_cached(
        "SELECT number, time_ms FROM messages WHERE conversation = ?1 AND deleted = 0 AND number < ?2 ORDER BY number",
    )?;
    let mut rows = oldest_first.query([sql(conversation), capped(open_alarm)])?;
    let count_max_rows = count_max as usize;
    // The numbers of the first rows: as many as fit into a batch, and the one after them.
    let mut numbers = Vec::new();
    // Of the `scanned` rows, the first `expired` end with an expired message, and the rest are from the future.
    let mut scanned = 0;
    let mut expired = 0;
    while expired <= count_max_rows
        && let Some(row) = rows.next()?
    {
        if scanned <= count_max_rows {
            numbers.push(u64_at(row, 0)?);
        }
        scanned += 1;
        let time_ms = u64_at(row, 1)?;
        if time_ms < before_ms {
            expired = scanned;
        } else if time_ms <= future_ms {
            break;
        }
    }
    let (batch, kept) = numbers.split_at(expired.min(count_max_rows));
    let last_expired = batch.last().copied();
    let first_kept = kept.first().copied().unwrap_or(open_alarm);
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
