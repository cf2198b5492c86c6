//! Checks that no push carries a message that its receiver may not see when it is sent.
//!
//! A leader sends shortly after a read barrier. So everything counts that any node had applied when that barrier began.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use chat_state::state::Change;
use sim_os::Machine;

use super::messages::Position;
use super::rooms::Rooms;
use super::visibility::Viewer;

#[derive(Clone, Default)]
struct Facts {
    logged_out: BTreeSet<u64>,
    deleted: BTreeSet<Position>,
    /// Number of the last change to who sees what of each room.
    rooms: BTreeMap<u64, u64>,
}

#[derive(Default)]
pub(crate) struct Pushes {
    now: Facts,
    at_barrier: BTreeMap<Machine, Facts>,
    /// The two users of each direct conversation.
    pairs: BTreeMap<u64, Vec<u64>>,
}

impl Pushes {
    pub(crate) fn record(&mut self, change: &Change<'_>) {
        match *change {
            Change::DeviceRevoked { id, .. } => _ = self.now.logged_out.insert(id),
            Change::MessageDeleted { conversation, number, .. } => _ = self.now.deleted.insert((conversation, number)),
            Change::ConversationAdded { id, members, .. } => _ = self.pairs.insert(id, members.to_vec()),
            _ => {}
        }
    }

    pub(crate) fn barrier(&mut self, machine: Machine, rooms: &Rooms) {
        self.now.rooms = rooms.all.iter().map(|(&id, room)| (id, room.last_access_change())).collect();
        self.at_barrier.insert(machine, self.now.clone());
    }

    pub(crate) fn check(
        &self,
        machine: Machine,
        rooms: &Rooms,
        (device, user): (u64, u64),
        message: Position,
    ) -> Result<()> {
        let facts = self.at_barrier.get(&machine).context("there was no read barrier")?;
        ensure!(!facts.logged_out.contains(&device), "device {device} was logged out");
        ensure!(!facts.deleted.contains(&message), "{message:?} was deleted");
        ensure!(self.pairs.get(&message.0).is_none_or(|pair| pair.contains(&user)), "{message:?} is not for {user}");
        Viewer { rooms, user, has_rooms: true }.text(message, "", facts.rooms.get(&message.0).copied().unwrap_or(0))
    }
}
