//! Invariants of alarms (docs/adr/0079): an alarm is never swallowed.
//!
//! The oracle keeps its own model of every alarm and roll call, and calls no rule. It is advanced one row at a time,
//! because a webhook's post has no sequence number, so several alarms and an answer can be in one group of rows.
//!
//! * [`alerts`]: which messages must ring.
//! * [`lifecycle`]: who may start, end and erase an alarm, and what must not happen to its room meanwhile.
//! * [`answers`]: what may change a roll call.
//! * [`help`]: who is told of a call for help.
//! * [`duty`]: whom an open alarm rings.
//! * [`rules_0_2`]: the entries of release 0.2.0.

mod alerts;
mod answers;
mod duty;
mod help;
mod lifecycle;
mod rules_0_2;

use anyhow::Result;
use chat_state::op::Tagged;
use chat_state::room::Membership;
use serde::Deserialize;
use wire::replication::op::{Auth, VERSION_0_3};
use wire::v2::admin::AdminAct;
use wire::v2::alarm::{AnswerRecord, HELP_TABLE, LATECOMER_TABLE};

use super::alarm_model::history::Update;
use super::alarm_model::people::People;
use super::alarm_model::snapshots::{Access, Snapshot};
use super::messages::Messages;
use super::rooms::{RoomHistory, Rooms};
use super::rows::{Commands, Row, audits};

/// One room as it is just before or after a row, and the origin of that row.
#[derive(Clone, Copy)]
struct Scope<'a> {
    /// Id of the room.
    id: u64,
    room: &'a RoomHistory,
    people: &'a People,
    /// The group of the row ([`super::rows::groups`]).
    rows: &'a [Row],
    /// All commands of the entry.
    commands: &'a Commands<'a>,
}

/// Checks and records one group of rows, in the rooms and in their alarms.
pub(crate) fn apply(rooms: &mut Rooms, rows: &[Row], commands: &Commands<'_>, messages: &Messages) -> Result<()> {
    if commands.cluster_version >= VERSION_0_3 && !rooms.has_0_3_rules {
        rules_0_2::adopt_latest_alarms(rooms);
    }
    rooms.people.note_time(commands.time_ms);

    for row in rows {
        if let Some(id) = row.conversation()
            && let Some(room) = rooms.all.get_mut(&id)
        {
            let scope = Scope { id, room, people: &rooms.people, rows, commands };
            let update = if rooms.has_0_3_rules { scope.check(row, messages) } else { scope.check_in_0_2(row) };
            if let Some(update) = update? {
                room.alarms.update(update);
            }
        }
        rooms.record(row, rows)?;
    }
    rooms.check_members()?;

    for (&id, room) in &mut rooms.all {
        let scope = Scope { id, room, people: &rooms.people, rows, commands };
        let snapshot = if room.is_gone() {
            Snapshot::default()
        } else if rooms.has_0_3_rules {
            scope.check_after_group()?;
            snapshot_of(room)
        } else {
            scope.snapshot_in_0_2()?
        };
        room.alarms.snapshots.push(snapshot, commands.true_ms);
    }
    Ok(())
}

/// What readers can be shown of the present state of a room.
fn snapshot_of(room: &RoomHistory) -> Snapshot {
    let kept = room.alarms.all.iter().filter(|(_, known)| !known.is_erased);
    let open = room.alarms.open().map(|open| open.alarm.number);
    let has_message = |&number: &u64| room.message(number).is_some_and(|posted| posted.deleted.is_none());
    let access = |Membership { role, floor, .. }| Access { role, floor };
    Snapshot {
        alarms: kept.map(|(&number, known)| (number, known.clone())).collect(),
        latest: room.alarms.latest().map_or(0, |latest| latest.alarm.number),
        with_message: open.filter(has_message).collect(),
        members: room.members().map(|(user, _)| (user, access(room.membership(user)))).collect(),
        members_may_raise: !room.row.public && !room.row.announce,
        derived: None,
    }
}

impl<'a> Scope<'a> {
    /// Checks a row that the room does not have yet, and returns what it changes in the model.
    fn check(self, row: &Row, messages: &Messages) -> Result<Option<Update>> {
        match *row {
            Row::Message { ref message, .. } => return self.check_alert(message, messages),
            Row::Alarm { alarm, .. } => return self.check_alarm(alarm),
            Row::Attendance { number, user, attendance, .. } => {
                return self.check_attendance(number, user, attendance).map(Some);
            }
            Row::RollCallErased { number, .. } => return self.check_erasure(number).map(Some),
            Row::AlarmRecord { table: AnswerRecord::TABLE, user, value, .. } => {
                self.check_answer_record(user, value)?
            }
            Row::AlarmRecord { table: HELP_TABLE, user, .. } => self.check_help_record(user)?,
            Row::AlarmRecord { table: LATECOMER_TABLE, user, value, .. } => self.check_latecomer_record(user, value)?,
            Row::Room { ref room, .. } => {
                self.check_settings(room)?;
                self.check_off_duty_stay_quiet(room)?;
            }
            Row::Membership { user, membership, .. } => {
                self.check_heir(user, membership.role)?;
                self.check_newcomer(user, membership.role)?;
            }
            Row::Deletion { number, .. } => self.check_deletion(number)?,
            Row::Edit { position: (_, number), .. } => self.check_edit(number)?,
            _ => {}
        }
        Ok(None)
    }

    /// Checks what must hold between any two commands.
    fn check_after_group(self) -> Result<()> {
        self.check_room_row()?;
        self.check_somebody_is_rung()?;
        self.check_help_reminders()
    }

    /// The device whose idempotent write ends the group.
    fn device(self) -> Option<u64> {
        let Some(&Row::End { writer }) = self.rows.last() else { return None };
        Some(writer)
    }

    /// The user whose idempotent write ends the group.
    fn author(self) -> Option<u64> {
        self.people.owner_of(self.device()?)
    }

    /// Whether the write of [`Scope::author`] was made with the key of a board.
    fn is_from_board(self) -> bool {
        self.device().is_some_and(|device| self.people.is_board(device))
    }

    /// The writes of one kind that the device of [`Scope::author`] has in the entry.
    fn requests<O: Tagged + Deserialize<'a>>(self) -> impl Iterator<Item = O> {
        let is_own = move |auth| matches!(auth, Auth::Sequenced { device, .. } if Some(device) == self.device());
        self.commands.writes::<O>().filter(move |(auth, _)| is_own(*auth)).map(|(_, op)| op)
    }

    /// Whether the group records an act of `user` in this room in the audit log.
    fn is_audited(self, act: AdminAct, user: u64) -> bool {
        audits(self.rows).any(|audit| audit.act == act && audit.by == user && audit.subject.room == self.id)
    }

    /// Ids of the users whose record for this room in `table` the group writes.
    fn written_records(self, table: &'static str) -> impl Iterator<Item = u64> {
        self.rows.iter().filter_map(move |row| match *row {
            Row::AlarmRecord { table: written, room, user, .. } if written == table && room == self.id => Some(user),
            _ => None,
        })
    }
}
