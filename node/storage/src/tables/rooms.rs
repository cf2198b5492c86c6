//! The tables `rooms` and `room_members`.

use chat_state::room::{Membership, Retention, Room, RoomState};
use rusqlite::{Connection, Row, params};
use wire::v2::room::Role;

use super::alarms::alarms_at;
use super::rows::{Prepared as _, optional_blob, sql, u64_at};

/// Columns that [`room_at`] reads.
pub(crate) const ROOM: &str = "state, name, search, topic, public, history_from, announce, size, rooms.changed, days, \
    expired, picture, alarms, authors";

/// Columns of `room_members` joined with `rooms` that [`membership_at`] reads. Retention raises the floor of all members
/// without writing their rows.
pub(crate) const MEMBERSHIP: &str = "role, max(floor, expired), max(read_mark, expired), joined";

/// Values of the column `state`, by their numbers.
const STATES: [RoomState; 3] = [RoomState::Live, RoomState::Archived, RoomState::Gone];

/// The columns of a room that change with its messages.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counters {
    pub(crate) last_number: u64,
    /// Number of the last change that members see.
    pub(crate) touched: u64,
    /// Number of the last edit, reaction or deletion.
    pub(crate) revised: u64,
}

/// Reads the columns [`ROOM`], from column `at` on.
pub(crate) fn room_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Room> {
    let state: u8 = row.get(at)?;
    Ok(Room {
        state: *STATES.get(usize::from(state)).ok_or(rusqlite::Error::IntegralValueOutOfRange(at, state.into()))?,
        name: row.get(at + 1)?,
        search: row.get(at + 2)?,
        topic: row.get(at + 3)?,
        public: row.get(at + 4)?,
        history_from: row.get::<_, Option<i64>>(at + 5)?.map(i64::cast_unsigned),
        announce: row.get(at + 6)?,
        size: u64_at(row, at + 7)?,
        changed: u64_at(row, at + 8)?,
        retention: Retention { days: u64_at(row, at + 9)?, floor: u64_at(row, at + 10)? },
        picture: u64_at(row, at + 11)?,
        alarms: alarms_at(row, at + 12)?,
        authors: optional_blob(row, at + 13)?.unwrap_or_default(),
    })
}

pub(crate) fn role_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Role> {
    let number = u64_at(row, at)?;
    Role::from_number(number).ok_or(rusqlite::Error::IntegralValueOutOfRange(at, sql(number)))
}

/// Reads the columns [`MEMBERSHIP`], from column `at` on.
pub(crate) fn membership_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Membership> {
    let role = role_at(row, at)?;
    Ok(Membership { role, floor: u64_at(row, at + 1)?, read: u64_at(row, at + 2)?, joined: u64_at(row, at + 3)? })
}

pub(crate) fn room(connection: &Connection, id: u64) -> rusqlite::Result<Option<(Room, Counters)>> {
    connection.find_one(
        &format!("SELECT last_number, touched, revised, {ROOM} FROM rooms WHERE id = ?1"),
        [sql(id)],
        |row| {
            let counters =
                Counters { last_number: u64_at(row, 0)?, touched: u64_at(row, 1)?, revised: u64_at(row, 2)? };
            Ok((room_at(row, 3)?, counters))
        },
    )
}

pub(crate) fn membership(connection: &Connection, room: u64, user: u64) -> rusqlite::Result<Option<Membership>> {
    let query = format!("SELECT {MEMBERSHIP} FROM room_members JOIN rooms ON id = room WHERE user = ?1 AND room = ?2");
    connection.find_one(&query, [sql(user), sql(room)], |row| membership_at(row, 0))
}

/// See [`chat_state::state::Rows::rooms_of`].
pub(crate) fn rooms_of(connection: &Connection, user: u64) -> rusqlite::Result<Vec<u64>> {
    connection.find_all(
        "SELECT room FROM room_members JOIN rooms ON id = room WHERE user = ?1 AND role >= 3 AND state <> 2 ORDER BY room",
        [sql(user)],
        |row| u64_at(row, 0),
    )
}

/// See [`chat_state::state::Rows::rooms_ever_of`].
pub(crate) fn rooms_ever_of(connection: &Connection, user: u64) -> rusqlite::Result<Vec<u64>> {
    connection
        .find_all("SELECT room FROM room_members WHERE user = ?1 ORDER BY room", [sql(user)], |row| u64_at(row, 0))
}

/// See [`chat_state::state::Rows::notices_with_text`].
pub(crate) fn notices_with_text(connection: &Connection, room: u64) -> rusqlite::Result<Vec<u64>> {
    connection.find_all(
        "SELECT number FROM messages INDEXED BY notices_with_text
         WHERE conversation = ?1 AND deleted = 0 AND sender = 0 AND text <> '' ORDER BY number",
        [sql(room)],
        |row| u64_at(row, 0),
    )
}

/// See [`chat_state::state::Rows::successor`].
pub(crate) fn successor(connection: &Connection, room: u64, of: u64) -> rusqlite::Result<Option<(u64, Membership)>> {
    connection.find_one(
        &format!(
            "SELECT user, {MEMBERSHIP} FROM room_members JOIN rooms ON id = room
             WHERE room = ?1 AND role >= 3 AND user <> ?2 AND user NOT IN (SELECT user FROM webhooks)
             ORDER BY (SELECT 2 * bot + suspended FROM users WHERE users.id = user), role DESC, joined LIMIT 1"
        ),
        [sql(room), sql(of)],
        |row| Ok((u64_at(row, 0)?, membership_at(row, 1)?)),
    )
}

/// See [`chat_state::state::Rows::alarm_room_successor`].
pub(crate) fn alarm_room_successor(connection: &Connection, room: u64) -> rusqlite::Result<Option<(u64, Membership)>> {
    connection.find_one(
        &format!(
            "SELECT user, {MEMBERSHIP} FROM room_members JOIN rooms ON rooms.id = room JOIN users ON users.id = user
             WHERE room = ?1 AND role >= 3 AND NOT bot AND (role >= 4 OR admin)
             ORDER BY suspended, role DESC, joined LIMIT 1"
        ),
        [sql(room)],
        |row| Ok((u64_at(row, 0)?, membership_at(row, 1)?)),
    )
}

/// Inserts a room or replaces its settings. Its [`Counters`] stay.
pub(crate) fn set_room(connection: &Connection, id: u64, room: &Room) -> rusqlite::Result<()> {
    let Room {
        state,
        name,
        search,
        topic,
        public,
        history_from,
        announce,
        size,
        changed,
        retention,
        picture,
        alarms,
        authors,
    } = room;
    let alarms = (!alarms.is_unused()).then(|| postcard::to_vec(alarms).expect("alarms always encode"));
    let authors = (!authors.is_unknown()).then(|| wire::replication::encode(authors));
    let state = STATES.iter().position(|known| known == state).map(|number| number as u8);
    connection.write(
        "INSERT INTO rooms (id, state, name, search, topic, public, history_from, announce, size, changed, touched,
                            days, expired, picture, alarms, authors)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?10, ?11, ?12, ?13, ?14, ?15)
         ON CONFLICT (id) DO UPDATE SET state = ?2, name = ?3, search = ?4, topic = ?5, public = ?6, history_from = ?7,
            announce = ?8, size = ?9, changed = ?10, days = ?11, expired = ?12, picture = ?13, alarms = ?14,
            authors = ?15",
        params![
            sql(id),
            state,
            name,
            search,
            topic,
            public,
            history_from.map(sql),
            announce,
            sql(*size),
            sql(*changed),
            sql(retention.days),
            sql(retention.floor),
            sql(*picture),
            alarms,
            authors
        ],
    )
}

pub(crate) fn set_counters(connection: &Connection, id: u64, counters: Counters) -> rusqlite::Result<()> {
    let Counters { last_number, touched, revised } = counters;
    let statement = "UPDATE rooms SET last_number = ?2, touched = ?3, revised = ?4 WHERE id = ?1";
    connection.write(statement, [id, last_number, touched, revised].map(sql))
}

pub(crate) fn set_membership(
    connection: &Connection,
    (room, user): (u64, u64),
    Membership { role, floor, read, joined }: Membership,
    changed: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT OR REPLACE INTO room_members (user, room, role, floor, read_mark, joined, changed)
         VALUES (?, ?, ?, ?, ?, ?, ?)",
        [user, room, role.number(), floor, read, joined, changed].map(sql),
    )
}
