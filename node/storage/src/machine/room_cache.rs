//! The rooms and memberships in the row cache. With them a batch of messages into one room only updates one row.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use chat_state::room::{Membership, Room};
use rusqlite::Connection;

use crate::tables::rooms::{self, Counters};

#[derive(Default)]
pub(super) struct RoomCache {
    rooms: BTreeMap<u64, CachedRoom>,
    /// Keys are the room and the user.
    memberships: BTreeMap<(u64, u64), Membership>,
}

pub(super) struct CachedRoom {
    pub(super) room: Arc<Room>,
    pub(super) counters: Counters,
    /// Whether `counters` are ahead of the row.
    unwritten: bool,
}

impl RoomCache {
    pub(super) fn rows(&self) -> usize {
        self.rooms.len() + self.memberships.len()
    }

    /// Whether `id` is known to be a room, without a query.
    pub(super) fn contains(&self, id: u64) -> bool {
        self.rooms.contains_key(&id)
    }

    pub(super) fn room(&mut self, connection: &Connection, id: u64) -> rusqlite::Result<Option<&mut CachedRoom>> {
        Ok(match self.rooms.entry(id) {
            Entry::Occupied(cached) => Some(cached.into_mut()),
            Entry::Vacant(free) => rooms::room(connection, id)?
                .map(|(room, counters)| free.insert(CachedRoom { room: Arc::new(room), counters, unwritten: false })),
        })
    }

    pub(super) fn set_room(&mut self, connection: &Connection, id: u64, room: &Room) -> rusqlite::Result<()> {
        // The floor of a member includes that of the room.
        self.memberships.extract_if((id, 0)..=(id, u64::MAX), |_, _| true).for_each(drop);
        if let Some(cached) = self.rooms.get_mut(&id) {
            cached.room = Arc::new(room.clone());
        }
        rooms::set_room(connection, id, room)
    }

    /// Raises the floor of a room, and with it that of each member.
    pub(super) fn raise_floor(
        &mut self,
        connection: &Connection,
        id: u64,
        floor: u64,
        changed: u64,
    ) -> rusqlite::Result<()> {
        let Some(mut room) = self.room(connection, id)?.map(|cached| Room::clone(&cached.room)) else { return Ok(()) };
        room.retention.floor = floor;
        self.set_room(connection, id, &room)?;
        self.count(connection, id, |counters| counters.touched = changed)
    }

    /// Changes the counters of a room. Does nothing if there is no such room.
    pub(super) fn count(
        &mut self,
        connection: &Connection,
        id: u64,
        change: impl FnOnce(&mut Counters),
    ) -> rusqlite::Result<()> {
        if let Some(cached) = self.room(connection, id)? {
            change(&mut cached.counters);
            cached.unwritten = true;
        }
        Ok(())
    }

    pub(super) fn membership(
        &mut self,
        connection: &Connection,
        key: (u64, u64),
    ) -> rusqlite::Result<Option<Membership>> {
        Ok(match self.memberships.entry(key) {
            Entry::Occupied(cached) => Some(*cached.get()),
            Entry::Vacant(free) => rooms::membership(connection, key.0, key.1)?.map(|found| *free.insert(found)),
        })
    }

    /// Drops a membership whose row is about to change.
    pub(super) fn invalidate(&mut self, key: (u64, u64)) {
        self.memberships.remove(&key);
    }

    /// Writes the counters that have changed.
    pub(super) fn flush(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        for (&id, cached) in self.rooms.iter_mut().filter(|(_, cached)| cached.unwritten) {
            cached.unwritten = false;
            rooms::set_counters(connection, id, cached.counters)?;
        }
        Ok(())
    }
}
