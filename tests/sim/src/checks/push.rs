//! Checks that no push carries a message that its receiver may not see when it is sent, and that no alarm is pushed
//! after its answer or its end.
//!
//! A leader sends shortly after a read barrier. So everything counts that any node had applied when that barrier began.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use chat_state::alarm::Alarm;
use chat_state::state::Change;
use sim_os::Machine;

use super::messages::Position;
use super::rooms::Rooms;
use super::visibility::Viewer;
use crate::run_outcome::count;

#[derive(Clone, Default)]
struct Facts {
    logged_out: BTreeSet<u64>,
    deleted: BTreeSet<Position>,
    /// Number of the last change to who sees what of each room.
    rooms: BTreeMap<u64, u64>,
    /// The latest alarm of each room that has had one.
    alarms: BTreeMap<u64, AnsweredAlarm>,
}

#[derive(Clone)]
struct AnsweredAlarm {
    alarm: Alarm,
    /// Ids of the members who have answered it.
    answered: BTreeSet<u64>,
}

#[derive(Clone, Default)]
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
        self.now.alarms.clear();
        for (&id, room) in &rooms.all {
            let Some(alarm) = room.row.alarms.latest else { continue };
            let members = room.members().map(|(user, _)| user);
            let answered = members.filter(|&user| room.alarms.has_answered(user, alarm.number)).collect();
            self.now.alarms.insert(id, AnsweredAlarm { alarm, answered });
        }
        self.at_barrier.insert(machine, self.now.clone());
    }

    /// Checks that an alarm was still ringing for `user`. [`Pushes::check`] judges whether the user may see its message.
    pub(crate) fn check_ringing(&self, machine: Machine, user: u64, (room, number): Position) -> Result<()> {
        let facts = self.at_barrier.get(&machine).context("there was no read barrier")?;
        // An alarm that was raised after the barrier has had no answer or end before it.
        let known = facts.alarms.get(&room).filter(|known| known.alarm.number >= number);
        let Some(AnsweredAlarm { alarm, answered }) = known else { return Ok(()) };
        ensure!(alarm.number == number && alarm.end.is_none(), "alarm {number} of {room} is pushed after {alarm:?}");
        ensure!(!answered.contains(&user), "user {user} has answered alarm {number} of {room}");
        ensure!(user != alarm.sender, "user {user} has raised alarm {number} of {room}");
        count("alarm pushes after somebody else has answered", usize::from(!answered.is_empty()));
        Ok(())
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
