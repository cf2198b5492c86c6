//! The column `rooms.alarms`, the tables `alarms` and `alerts`, and the members who matter for an alarm.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chat_state::alarm::{Alarm, Alarms, Incident};
use chat_state::alert::AlertKey;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row, params};

use super::rows::{Prepared as _, capped, damaged, postcard_at, sql, u64_at};

/// Reads the column `rooms.alarms`. The incident comes last, and is left out if it is the default.
pub(crate) fn alarms_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Alarms> {
    let ValueRef::Blob(bytes) = row.get_ref(at)? else { return Ok(Alarms::default()) };
    let ((settings, latest), rest) = postcard::take_from_bytes(bytes).map_err(|error| damaged(at, error))?;
    let incident = match rest {
        [] => Incident::default(),
        rest => postcard::from_bytes(rest).map_err(|error| damaged(at, error))?,
    };
    Ok(Alarms { settings, latest, incident })
}

/// The alarms of all rooms that are or were alarm rooms, by room id.
pub(crate) fn by_room(connection: &Connection) -> rusqlite::Result<BTreeMap<u64, Alarms>> {
    let query = "SELECT id, alarms FROM rooms WHERE alarms IS NOT NULL";
    let rows = connection.find_all(query, [], |row| Ok((u64_at(row, 0)?, alarms_at(row, 1)?)))?;
    Ok(rows.into_iter().collect())
}

/// See [`chat_state::state::Rows::alarm`].
pub(crate) fn alarm(connection: &Connection, room: u64, number: u64) -> rusqlite::Result<Option<Alarm>> {
    let query = "SELECT alarm FROM alarms WHERE room = ?1 AND number = ?2";
    connection.find_one(query, [room, number].map(sql), |row| postcard_at(row, 0))
}

/// See [`chat_state::state::Rows::open_alarms`].
pub(crate) fn open_alarms(connection: &Connection, room: u64) -> rusqlite::Result<Vec<Alarm>> {
    let query = "SELECT alarm FROM alarms INDEXED BY open_alarms WHERE room = ?1 AND is_open ORDER BY number";
    connection.find_all(query, [sql(room)], |row| postcard_at(row, 0))
}

/// Number of the oldest open alarm of a conversation.
pub(crate) fn oldest_open(connection: &Connection, conversation: u64) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT number FROM alarms INDEXED BY open_alarms WHERE room = ?1 AND is_open ORDER BY number LIMIT 1";
    connection.find_one(query, [sql(conversation)], |row| u64_at(row, 0))
}

pub(crate) fn set_alarm(connection: &Connection, room: u64, alarm: &Alarm) -> rusqlite::Result<()> {
    let bytes = postcard::to_vec(alarm).expect("an alarm always encodes");
    let values = params![sql(room), sql(alarm.number), alarm.end.is_none(), bytes];
    connection.write("INSERT OR REPLACE INTO alarms VALUES (?, ?, ?, ?)", values)
}

/// Removes the alarms of a room that have these numbers, with their roll calls and keys.
pub(crate) fn remove(connection: &Connection, room: u64, numbers: RangeInclusive<u64>) -> rusqlite::Result<()> {
    let range = [sql(room), capped(*numbers.start()), capped(*numbers.end())];
    connection.write("DELETE FROM alarms WHERE room = ?1 AND number BETWEEN ?2 AND ?3", range)?;
    connection.write("DELETE FROM attendance WHERE room = ?1 AND number BETWEEN ?2 AND ?3", range)?;
    remove_alerts(connection, room, numbers)
}

/// See [`chat_state::state::Rows::alarm_of_alert`].
pub(crate) fn alarm_of_alert(
    connection: &Connection,
    room: u64,
    sender: u64,
    key: AlertKey,
) -> rusqlite::Result<Option<Alarm>> {
    let query = "SELECT alarm FROM alerts CROSS JOIN alarms USING (room, number)
                 WHERE room = ?1 AND sender = ?2 AND key = ?3";
    connection.find_one(query, params![sql(room), sql(sender), key.0], |row| postcard_at(row, 0))
}

/// See [`chat_state::state::Change::AlertSet`].
pub(crate) fn set_alert(
    connection: &Connection,
    room: u64,
    sender: u64,
    key: AlertKey,
    number: Option<u64>,
) -> rusqlite::Result<()> {
    match number {
        Some(number) => connection.write(
            "INSERT OR REPLACE INTO alerts VALUES (?, ?, ?, ?)",
            params![sql(room), sql(sender), key.0, sql(number)],
        ),
        None => connection.write(
            "DELETE FROM alerts WHERE room = ?1 AND sender = ?2 AND key = ?3",
            params![sql(room), sql(sender), key.0],
        ),
    }
}

pub(crate) fn drop_alerts(connection: &Connection, room: u64, sender: u64) -> rusqlite::Result<()> {
    connection.write("DELETE FROM alerts WHERE room = ?1 AND sender = ?2", [room, sender].map(sql))
}

/// Removes the keys that the messages with these numbers have reported.
pub(crate) fn remove_alerts(connection: &Connection, room: u64, numbers: RangeInclusive<u64>) -> rusqlite::Result<()> {
    let range = [sql(room), capped(*numbers.start()), capped(*numbers.end())];
    connection.write("DELETE FROM alerts WHERE room = ?1 AND number BETWEEN ?2 AND ?3", range)
}

// In `room_members`, the roles from 3 up are member, moderator and owner.

/// See [`chat_state::state::Rows::has_moderator_bot`].
pub(crate) fn has_moderator_bot(connection: &Connection, room: u64) -> rusqlite::Result<bool> {
    let query =
        "SELECT 1 FROM room_members CROSS JOIN users ON id = user WHERE room = ?1 AND role >= 4 AND bot LIMIT 1";
    Ok(connection.find_one(query, [sql(room)], |_| Ok(()))?.is_some())
}

/// See [`chat_state::state::Rows::moderators`].
pub(crate) fn moderators(connection: &Connection, room: u64) -> rusqlite::Result<Vec<u64>> {
    let query = "SELECT user FROM room_members CROSS JOIN users ON id = user
                 WHERE room = ?1 AND role >= 4 AND NOT bot AND NOT suspended ORDER BY user";
    connection.find_all(query, [sql(room)], |row| u64_at(row, 0))
}

/// See [`chat_state::state::Rows::has_recipient`].
pub(crate) fn has_recipient(connection: &Connection, room: u64, sender: u64) -> rusqlite::Result<bool> {
    let query = "SELECT 1 FROM room_members CROSS JOIN users ON id = user
                 WHERE room = ?1 AND role >= 3 AND user <> ?2 AND NOT suspended AND NOT (bot AND (
                    EXISTS (SELECT 1 FROM webhooks WHERE webhooks.user = users.id)
                    OR users.id IN (SELECT devices.user FROM boards CROSS JOIN devices ON devices.id = device)))
                 LIMIT 1";
    Ok(connection.find_one(query, [room, sender].map(sql), |_| Ok(()))?.is_some())
}

/// Names of the alarm rooms of which `user` is the only owner.
pub(crate) fn solely_owned_rooms(connection: &Connection, user: u64) -> rusqlite::Result<Vec<String>> {
    let query = "SELECT name, alarms FROM room_members AS own CROSS JOIN rooms ON id = room
                 WHERE user = ?1 AND role = 5 AND alarms IS NOT NULL
                    AND NOT EXISTS (SELECT 1 FROM room_members WHERE room = own.room AND role = 5 AND user <> ?1)
                 ORDER BY room";
    let rooms = connection.find_all(query, [sql(user)], |row| Ok((row.get(0)?, alarms_at(row, 1)?)))?;
    Ok(rooms.into_iter().filter(|(_, alarms)| alarms.settings.is_some()).map(|(name, _)| name).collect())
}
