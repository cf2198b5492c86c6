//! The column `rooms.alarms`, and the roll call, which joins the members of a room with their answers in `records`.

use std::collections::BTreeMap;

use chat_state::alarm::{Alarm, Alarms, AnswerCounts};
use rusqlite::Connection;
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};

use super::rows::{Prepared as _, postcard_at, sql, u64_at};

/// The alarms of all rooms that are or were alarm rooms, by room id.
pub(crate) fn by_room(connection: &Connection) -> rusqlite::Result<BTreeMap<u64, Alarms>> {
    let query = "SELECT id, alarms FROM rooms WHERE alarms IS NOT NULL";
    let rows = connection.find_all(query, [], |row| Ok((u64_at(row, 0)?, postcard_at(row, 1)?)))?;
    Ok(rows.into_iter().collect())
}

/// The `FROM` and `WHERE` clauses that select the people in a roll call. The column `answer.value` is NULL for those who have
/// not answered. The parameters are the room's id, [`Alarm::number`] and [`Alarm::id`].
pub(crate) fn roll_call_clauses() -> String {
    // In `room_members`, the roles from 3 up are member, moderator and owner. An answer stays listed after its
    // member has left, so that no call for help disappears.
    format!(
        "FROM room_members CROSS JOIN users ON id = user
         LEFT JOIN records AS answer ON answer.owner = user AND answer.name = '{table}' AND answer.key = ?1
            AND answer.value >> {number_shift} = ?2
         WHERE room = ?1 AND NOT bot AND (answer.value IS NOT NULL OR (role >= 3 AND joined < ?3 AND NOT suspended))",
        table = AnswerRecord::TABLE,
        number_shift = AnswerRecord::NUMBER_SHIFT,
    )
}

/// See [`chat_state::state::Rows::answer_counts`].
pub(crate) fn answer_counts(connection: &Connection, room: u64, alarm: &Alarm) -> rusqlite::Result<AnswerCounts> {
    let query = format!(
        "SELECT count(*), count(answer.value), count(*) FILTER (WHERE answer.value & {mask} = {needs_help}) {clauses}",
        mask = AnswerRecord::ANSWER_MASK,
        needs_help = AlarmAnswer::NeedsHelp.number(),
        clauses = roll_call_clauses(),
    );
    let counts = connection.find_one(&query, [room, alarm.number, alarm.id].map(sql), |row| {
        Ok(AnswerCounts { total: u64_at(row, 0)?, answered: u64_at(row, 1)?, needs_help: u64_at(row, 2)? })
    })?;
    Ok(counts.unwrap_or_default())
}

/// See [`chat_state::state::Rows::has_moderator_bot`].
pub(crate) fn has_moderator_bot(connection: &Connection, room: u64) -> rusqlite::Result<bool> {
    let query =
        "SELECT 1 FROM room_members CROSS JOIN users ON id = user WHERE room = ?1 AND role >= 4 AND bot LIMIT 1";
    Ok(connection.find_one(query, [sql(room)], |_| Ok(()))?.is_some())
}
