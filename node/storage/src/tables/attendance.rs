//! The table `attendance`: the people in each roll call, and their answers.

use chat_state::alarm::{Alarm, AnswerCounts, Attendance};
use rusqlite::{Connection, Row};
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};

use super::rows::{Prepared as _, sql, u64_at};

/// Columns that [`attendance_at`] reads.
pub(crate) const ATTENDANCE: &str = "answer, delay_s, by, called_for_help, unreachable";

const NEEDS_HELP: u64 = AlarmAnswer::NeedsHelp.number();

/// Reads the columns [`ATTENDANCE`], from column `at` on.
pub(crate) fn attendance_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Attendance> {
    Ok(Attendance {
        answer: AlarmAnswer::from_number(u64_at(row, at)?),
        delay_s: u64_at(row, at + 1)?,
        by: u64_at(row, at + 2)?,
        has_called_for_help: row.get(at + 3)?,
        is_unreachable: row.get(at + 4)?,
    })
}

/// See [`chat_state::state::Rows::attendance`].
pub(crate) fn get(connection: &Connection, room: u64, number: u64, user: u64) -> rusqlite::Result<Option<Attendance>> {
    let query = format!("SELECT {ATTENDANCE} FROM attendance WHERE room = ?1 AND number = ?2 AND user = ?3");
    connection.find_one(&query, [room, number, user].map(sql), |row| attendance_at(row, 0))
}

pub(crate) fn set(
    connection: &Connection,
    room: u64,
    number: u64,
    user: u64,
    attendance: Attendance,
) -> rusqlite::Result<()> {
    let Attendance { answer, delay_s, by, has_called_for_help, is_unreachable } = attendance;
    let answer = answer.map_or(0, AlarmAnswer::number);
    let values = [room, number, user, answer, delay_s, by, has_called_for_help.into(), is_unreachable.into()];
    connection.write("INSERT OR REPLACE INTO attendance VALUES (?, ?, ?, ?, ?, ?, ?, ?)", values.map(sql))
}

/// See [`chat_state::state::Change::RollCallBegun`].
pub(crate) fn begin(connection: &Connection, room: u64, number: u64, continues: Option<u64>) -> rusqlite::Result<()> {
    if let Some(previous) = continues {
        let carry_on = format!(
            "INSERT INTO attendance (room, number, user, answer, by, called_for_help)
             SELECT room, ?2, user, iif(answer = {NEEDS_HELP}, answer, 0), iif(answer = {NEEDS_HELP}, by, 0),
                answer = {NEEDS_HELP}
             FROM attendance WHERE room = ?1 AND number = ?3"
        );
        connection.write(&carry_on, [room, number, previous].map(sql))?;
    }
    let add_members = "INSERT OR IGNORE INTO attendance (room, number, user)
                       SELECT room, ?2, user FROM room_members CROSS JOIN users ON id = user
                       WHERE room = ?1 AND role >= 3 AND NOT bot AND NOT suspended";
    connection.write(add_members, [room, number].map(sql))
}

/// See [`chat_state::state::Rows::answer_counts`].
pub(crate) fn counts(connection: &Connection, room: u64, number: u64) -> rusqlite::Result<AnswerCounts> {
    let query = counts_of("(SELECT answer FROM attendance WHERE room = ?1 AND number = ?2)");
    Ok(connection.find_one(&query, [room, number].map(sql), counts_at)?.unwrap_or_default())
}

/// See [`chat_state::state::Rows::alerted`].
pub(crate) fn alerted(connection: &Connection, room: u64, number: u64) -> rusqlite::Result<Vec<u64>> {
    let query = "SELECT user FROM attendance CROSS JOIN room_members USING (user, room) CROSS JOIN users ON id = user
                 WHERE room = ?1 AND number = ?2 AND role >= 3 AND floor < number AND NOT suspended ORDER BY user";
    connection.find_all(query, [room, number].map(sql), |row| u64_at(row, 0))
}

/// See [`chat_state::state::Rows::holders_of_answers`].
pub(crate) fn holders_of_answers(connection: &Connection, room: u64, number: u64) -> rusqlite::Result<Vec<u64>> {
    let query = format!(
        "SELECT user FROM room_members CROSS JOIN records ON owner = user AND name = '{table}' AND key = room
         WHERE room = ?1 AND value >> {shift} = ?2 ORDER BY user",
        table = AnswerRecord::TABLE,
        shift = AnswerRecord::NUMBER_SHIFT,
    );
    connection.find_all(&query, [room, number].map(sql), |row| u64_at(row, 0))
}

/// See [`chat_state::state::Change::RollCallAdopted`].
pub(crate) fn adopt(connection: &Connection, room: u64, alarm: &Alarm) -> rusqlite::Result<()> {
    let people = connection.find_all(&roll_call_in_0_2(), [room, alarm.number, alarm.id].map(sql), |row| {
        Ok((u64_at(row, 0)?, AnswerRecord::for_alarm(u64_at(row, 1)?, alarm.number), u64_at(row, 2)?))
    })?;
    for (user, record, by) in people {
        let attendance = record.map_or_default(|AnswerRecord { answer, delay_s, .. }| Attendance {
            answer: Some(answer),
            delay_s,
            by,
            has_called_for_help: answer == AlarmAnswer::NeedsHelp,
            is_unreachable: false,
        });
        set(connection, room, alarm.number, user, attendance)?;
    }
    Ok(())
}

/// See [`chat_state::state::Rows::answer_counts_in_0_2`].
pub(crate) fn counts_in_0_2(connection: &Connection, room: u64, alarm: &Alarm) -> rusqlite::Result<AnswerCounts> {
    let answers = format!("(SELECT value & {} AS answer FROM ({}))", AnswerRecord::ANSWER_MASK, roll_call_in_0_2());
    let params = [room, alarm.number, alarm.id].map(sql);
    Ok(connection.find_one(&counts_of(&answers), params, counts_at)?.unwrap_or_default())
}

/// The query for the roll call of release 0.2.0: each user id, the value of their answer record or 0, and the moderator who
/// has given the answer. The parameters are the room's id, [`Alarm::number`] and [`Alarm::id`].
fn roll_call_in_0_2() -> String {
    format!(
        "SELECT user, coalesce(answer.value, 0) AS value,
            coalesce((SELECT value FROM records WHERE owner = user AND name = '{by_table}' AND key = ?1), 0)
         FROM room_members CROSS JOIN users ON id = user
         LEFT JOIN records AS answer ON answer.owner = user AND answer.name = '{table}' AND answer.key = ?1
            AND answer.value >> {shift} = ?2
         WHERE room = ?1 AND NOT bot AND (answer.value IS NOT NULL OR (role >= 3 AND joined < ?3 AND NOT suspended))",
        table = AnswerRecord::TABLE,
        by_table = AnswerRecord::BY_TABLE,
        shift = AnswerRecord::NUMBER_SHIFT,
    )
}

/// The query for [`counts_at`], over a subquery with the column `answer`.
fn counts_of(answers: &str) -> String {
    format!(
        "SELECT count(*), count(*) FILTER (WHERE answer <> 0), count(*) FILTER (WHERE answer = {NEEDS_HELP})
         FROM {answers}"
    )
}

fn counts_at(row: &Row<'_>) -> rusqlite::Result<AnswerCounts> {
    Ok(AnswerCounts { total: u64_at(row, 0)?, answered: u64_at(row, 1)?, needs_help: u64_at(row, 2)? })
}
