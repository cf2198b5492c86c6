//! Table of the poll thread's connections, by slot. An empty slot is reused under a new generation, so that a late
//! reply never reaches the wrong client.

use super::connection::Connection;
use crate::connection::bridge::ConnId;

/// The connection is boxed, so that an empty slot costs only 16 bytes after a burst of clients.
#[derive(Debug, Default)]
struct Slot {
    generation: u32,
    connection: Option<Box<Connection>>,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    slots: Vec<Slot>,
    free: Vec<u32>,
}

impl Table {
    /// Id that the next [`Table::insert`] uses.
    pub(super) fn next_id(&self) -> ConnId {
        let end = || u32::try_from(self.slots.len()).expect("fewer descriptors than 2^32");
        let slot = self.free.last().copied().unwrap_or_else(end);
        ConnId { slot, generation: self.slots.get(slot as usize).map_or(0, |slot| slot.generation) }
    }

    /// Adds a connection under its own id. Panics unless this is [`Table::next_id`].
    pub(super) fn insert(&mut self, connection: Connection) {
        let id = connection.id;
        assert_eq!(id, self.next_id(), "a connection is entered under the id it was made for");
        if self.free.pop().is_none() {
            self.slots.push(Slot::default());
        }
        self.slots[id.slot as usize].connection = Some(Box::new(connection));
    }

    /// Returns the connection in a slot, of any generation.
    pub(super) fn at(&mut self, slot: u32) -> Option<&mut Connection> {
        self.slots.get_mut(slot as usize)?.connection.as_deref_mut()
    }

    /// Returns the connection with this id, if it is still open.
    pub(super) fn get(&mut self, id: ConnId) -> Option<&mut Connection> {
        self.at(id.slot).filter(|connection| connection.id == id)
    }

    /// Removes a connection and frees its slot.
    pub(super) fn remove(&mut self, slot: u32) -> Option<Box<Connection>> {
        let place = self.slots.get_mut(slot as usize)?;
        let connection = place.connection.take()?;
        place.generation = place.generation.wrapping_add(1);
        self.free.push(slot);
        Some(connection)
    }

    /// Returns the slots that are in use.
    pub(super) fn slots(&self) -> Vec<u32> {
        (0u32..).zip(&self.slots).filter(|(_, slot)| slot.connection.is_some()).map(|(index, _)| index).collect()
    }
}
