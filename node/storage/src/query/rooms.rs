//! Queries of rooms: summaries, the directory and members (docs/adr/0048).
//!
//! Every query about the content of a room begins with [`StateReader::joined`], and reads only above the user's floor.

use chat_state::features::blocks::{Contact, room_seen_by};
use chat_state::room::{Membership, Room, RoomState};
use rusqlite::params;
use wire::limits::ROOM_UNREAD_MAX;
use wire::names::Pattern;
use wire::v2::room::Role;

use super::people::{Person, fits};
use super::{QueryError, StateReader};
use crate::tables::rooms::{self, Counters, ROOM, role_at, room_at};
use crate::tables::rows::{Prepared as _, person_at, sql, u64_at};

/// Newest messages of a room among which previews and unread messages are looked for. Notices and own messages are
/// skipped, so without a bound one member could make everybody's syncs slow. So many take about a millisecond.
pub(super) const SCANNED_MAX: u64 = 10_000;

/// Rooms that one search examines, in about a tenth of a second. That is ten for each person of the largest site.
const ROOMS_SCANNED_MAX: u32 = 100_000;

/// A room of which a user is a member.
#[derive(Debug, Clone)]
pub(super) struct Joined {
    pub(super) room: Room,
    pub(super) counters: Counters,
    pub(super) own: Membership,
}

/// An entry of the directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedRoom {
    /// Id of the room.
    pub id: u64,
    /// Settings of the room.
    pub room: Room,
    /// Role of the user who has asked.
    pub role: Role,
}

/// Selects members of a room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberFilter {
    /// Pattern for the user name or nickname.
    pub pattern: Pattern,
    /// The only role to list; `None` for all members.
    pub role: Option<Role>,
    /// Number of a message that the members must have read.
    pub read: Option<u64>,
    /// Number of a message, and an emoji with which the members must have reacted to it.
    pub reaction: Option<(u64, String)>,
    /// The page begins above this user id.
    pub after: u64,
    /// Most members on the page.
    pub count: usize,
}

/// A part of a room's members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemberPage {
    /// Members by ascending id.
    pub members: Vec<(Person, Role)>,
    /// Number of members who pass the filter, on all pages.
    pub total: u64,
    /// Whether there are further pages.
    pub more: bool,
}

/// Reason why the members of a room are not listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotListed {
    /// The user is not in the room.
    NoSuchRoom,
    /// Only moderators may list banned users.
    NeedsModerator,
    /// Only its sender may ask who has read a message.
    NotOwnMessage,
}

impl StateReader {
    /// The room with this id, if `user` is a member and it is not deleted.
    pub(super) fn joined(&self, user: u64, id: u64) -> Result<Option<Joined>, QueryError> {
        let Some(own) = rooms::membership(&self.connection, id, user)?.filter(|own| own.role.is_member()) else {
            return Ok(None);
        };
        let room = rooms::room(&self.connection, id)?.filter(|(room, _)| room.state != RoomState::Gone);
        Ok(room.map(|(room, counters)| Joined { room, counters, own }))
    }

    /// Whether `user` is a member of the room with this id.
    pub fn is_in_room(&self, user: u64, id: u64) -> Result<bool, QueryError> {
        Ok(self.joined(user, id)?.is_some())
    }

    /// The role of `user` in a room, member or not; `None` if the room does not exist or is deleted.
    pub fn role_in_room(&self, user: u64, id: u64) -> Result<Option<Role>, QueryError> {
        if rooms::room(&self.connection, id)?.is_none_or(|(room, _)| room.state == RoomState::Gone) {
            return Ok(None);
        }
        Ok(Some(rooms::membership(&self.connection, id, user)?.unwrap_or(Membership::NONE).role))
    }

    /// Number of messages of others above `number`, without notices, and at most [`ROOM_UNREAD_MAX`].
    pub(super) fn unread_in_room(&self, user: u64, id: u64, number: u64) -> Result<u64, QueryError> {
        let query = "SELECT count(*) FROM (SELECT 1 FROM messages
                     WHERE conversation = ?1 AND number > max(?2, (SELECT last_number - ?5 FROM rooms WHERE id = ?1))
                        AND sender NOT IN (0, ?3) AND deleted = 0 LIMIT ?4)";
        let count =
            self.find_one(query, [id, number, user, ROOM_UNREAD_MAX, SCANNED_MAX].map(sql), |row| u64_at(row, 0))?;
        Ok(count.unwrap_or(0))
    }

    /// The public rooms that are not archived and match `pattern`, by name: at most `count` after the first `skip`, and
    /// whether there are more.
    pub fn directory(
        &self,
        user: u64,
        pattern: &Pattern,
        skip: u64,
        count: usize,
    ) -> Result<(Vec<ListedRoom>, bool), QueryError> {
        let filter = "INDEXED BY rooms_listed WHERE public AND state = 0";
        let (mut rooms, more) = self.list_rooms(filter, user, pattern, skip, count)?;
        for listed in &mut rooms {
            listed.room = self.seen_by(user, listed.id, std::mem::take(&mut listed.room))?;
        }
        Ok((rooms, more))
    }

    /// The room `id` without what a block hides from `user`, who need not be a member.
    pub(super) fn seen_by(&self, user: u64, id: u64, room: Room) -> Result<Room, QueryError> {
        let own = rooms::membership(&self.connection, id, user)?.filter(|own| own.role.is_member());
        room_seen_by(self, user, own.map(|own| own.joined), id, room)
    }

    /// As [`StateReader::directory`], with private and archived rooms too. It is for administrators, who must see
    /// what they moderate, so blocks hide nothing.
    pub fn all_rooms(
        &self,
        user: u64,
        pattern: &Pattern,
        skip: u64,
        count: usize,
    ) -> Result<(Vec<ListedRoom>, bool), QueryError> {
        self.list_rooms("WHERE state <> 2", user, pattern, skip, count)
    }

    fn list_rooms(
        &self,
        filter: &str,
        user: u64,
        pattern: &Pattern,
        skip: u64,
        count: usize,
    ) -> Result<(Vec<ListedRoom>, bool), QueryError> {
        let query =
            format!("SELECT search, id, {ROOM} FROM rooms {filter} ORDER BY search, id LIMIT {ROOMS_SCANNED_MAX}");
        let mut statement = self.connection.prepare_cached(&query)?;
        let mut rows = statement.query([])?;
        let mut listed = Vec::new();
        let mut skipped = 0;
        while let Some(row) = rows.next()? {
            if !pattern.matches_key(row.get_ref(0)?.as_str().map_err(rusqlite::Error::from)?) {
                continue;
            }
            if skipped < skip {
                skipped += 1;
            } else if listed.len() == count {
                return Ok((listed, true));
            } else {
                let id = u64_at(row, 1)?;
                let role = rooms::membership(&self.connection, id, user)?.unwrap_or(Membership::NONE).role;
                let mut room = room_at(row, 2)?;
                // People who are not members see that a room has alarms, but not its latest one.
                room.alarms.latest = None;
                listed.push(ListedRoom { id, room, role });
            }
        }
        Ok((listed, false))
    }

    /// The members of a room who pass a filter, for `user`. Among readers the user is left out, and so is
    /// anybody whose presence a block hides.
    pub fn room_members(
        &self,
        user: u64,
        id: u64,
        filter: &MemberFilter,
    ) -> Result<Result<MemberPage, NotListed>, QueryError> {
        let Some(Joined { own, .. }) = self.joined(user, id)? else { return Ok(Err(NotListed::NoSuchRoom)) };
        if filter.role.is_some_and(|role| !role.is_member()) && own.role < Role::Moderator {
            return Ok(Err(NotListed::NeedsModerator));
        }
        // Read positions start at the newest message, so only those who joined before a message can have read it.
        let mut sent = i64::MAX;
        if let Some(number) = filter.read {
            let query =
                "SELECT id FROM messages WHERE conversation = ?1 AND number = ?2 AND sender = ?3 AND deleted = 0";
            match self.find_one(query, [id, number, user].map(sql), |row| row.get(0))? {
                Some(message) => sent = message,
                None => return Ok(Err(NotListed::NotOwnMessage)),
            }
        }
        let mut statement = self.connection.prepare_cached(
            "SELECT id, name, nickname, 1, bot, search, nickname_search, role, creator, picture, status
             FROM room_members JOIN users ON id = user
             WHERE room = ?1 AND role BETWEEN ?2 AND ?3 AND read_mark >= ?4 AND joined < ?5 AND user <> ?6
                AND deleted_ms IS NULL AND (?7 IS NULL OR user IN
                    (SELECT user FROM reactions WHERE conversation = ?1 AND number = ?7 AND emoji = ?8 AND number > ?9))
             ORDER BY user",
        )?;
        let [lowest, highest] = [Role::Member, Role::Owner].map(|any| sql(filter.role.unwrap_or(any).number()));
        let (read, left_out) = filter.read.map_or((0, 0), |number| (number, user));
        let (number, emoji) = filter.reaction.as_ref().map(|(number, emoji)| (sql(*number), emoji)).unzip();
        let mut rows = statement.query(params![
            sql(id),
            lowest,
            highest,
            sql(read),
            sent,
            sql(left_out),
            number,
            emoji,
            sql(own.floor)
        ])?;
        let mut page = MemberPage::default();
        while let Some(row) = rows.next()? {
            if !fits(&filter.pattern, row)? {
                continue;
            }
            let member = u64_at(row, 0)?;
            if filter.read.is_some() && !self.may_reach(member, user, Contact::Presence)? {
                continue;
            }
            page.total += 1;
            if member > filter.after {
                page.more = page.members.len() == filter.count;
                if !page.more {
                    page.members.push((person_at(row, 0)?, role_at(row, 7)?));
                }
            }
        }
        Ok(Ok(page))
    }

    /// Whether two users are members of the same room. It takes one lookup for each room of `other`.
    pub fn shares_room(&self, user: u64, other: u64) -> Result<bool, QueryError> {
        let shared = self.find_one(
            "SELECT 1 FROM room_members AS theirs
             CROSS JOIN room_members AS own ON own.user = ?1 AND own.room = theirs.room
             CROSS JOIN rooms ON id = own.room
             WHERE theirs.user = ?2 AND theirs.role >= 3 AND own.role >= 3 AND state <> 2 LIMIT 1",
            [sql(user), sql(other)],
            |_| Ok(()),
        )?;
        Ok(shared.is_some())
    }
}
