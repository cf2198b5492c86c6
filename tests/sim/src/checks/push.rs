//! Checks that no push carries a message that its receiver may not see when it is sent, and that no alarm is pushed
//! after its answer or its end.
//!
//! A leader sends shortly after a read barrier. So everything counts that any node had applied when that barrier began.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use chat_state::state::Change;
use sim_os::Machine;
use wire::v2::alarm::AnswerRecord;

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
    /// The alarms of each room that has had one.
    alarms: BTreeMap<u64, KnownAlarms>,
}

#[derive(Clone)]
struct KnownAlarms {
    /// Highest number of any alarm.
    number_max: u64,
    /// Numbers of the open alarms.
    open: BTreeSet<u64>,
    /// For each user who has ever answered, the number of values that their answer record has had.
    answer_counts: BTreeMap<u64, usize>,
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
            let Some(&number_max) = room.alarms.all.keys().next_back() else { continue };
            let open = room.alarms.open().map(|open| open.alarm.number).collect();
            let count_of = |user| (user, room.alarms.values(AnswerRecord::TABLE, user).len());
            let answer_counts = room.alarms.respondents().map(count_of).collect();
            self.now.alarms.insert(id, KnownAlarms { number_max, open, answer_counts });
        }
        self.at_barrier.insert(machine, self.now.clone());
    }

    /// Checks that an alarm was still ringing for `user`. [`Pushes::check`] judges whether the user may see its message.
    pub(crate) fn check_ringing(
        &self,
        machine: Machine,
        rooms: &Rooms,
        user: u64,
        (room, number): Position,
    ) -> Result<()> {
        let facts = self.at_barrier.get(&machine).context("there was no read barrier")?;
        let alarms = &rooms.all[&room].alarms;
        let pushed = alarms.all.get(&number).with_context(|| format!("message {number} of {room} is no alarm"))?;
        ensure!(user != pushed.alarm.sender, "user {user} has raised alarm {number} of {room}");
        ensure!(pushed.people.contains_key(&user), "user {user} cannot answer alarm {number} of {room}");

        // An alarm that was raised after the barrier has had no answer or end before it.
        let Some(known) = facts.alarms.get(&room).filter(|known| known.number_max >= number) else { return Ok(()) };
        ensure!(known.open.contains(&number), "alarm {number} of {room} has ended");
        let later = known.open.range(number + 1..).find(|&&later| alarms.is_open(later));
        ensure!(later.is_none(), "alarm {number} of {room} is pushed in place of {later:?}");

        // A late call for help may name an earlier alert, and the newest then rings again.
        let has_answered = |user| {
            let Some(&at_barrier) = known.answer_counts.get(&user) else { return false };
            let since_barrier = &alarms.values(AnswerRecord::TABLE, user)[at_barrier - 1..];
            since_barrier.iter().all(|&value| AnswerRecord::for_alarm(value, number).is_some())
        };
        ensure!(!has_answered(user), "user {user} has answered alarm {number} of {room}");
        count("alarm pushes after somebody else has answered", usize::from(alarms.respondents().any(has_answered)));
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
