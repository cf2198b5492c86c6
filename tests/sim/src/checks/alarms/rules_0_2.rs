//! The invariants of the entries that release 0.2.0 has written. A room then has only its latest alarm, and the roll call
//! follows from the members and their records.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use chat_state::alarm::{Alarm, Attendance};
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;

use super::{Scope, snapshot_of};
use crate::checks::alarm_model::alarm::TrueAlarm;
use crate::checks::alarm_model::history::Update;
use crate::checks::alarm_model::people::People;
use crate::checks::alarm_model::snapshots::Snapshot;
use crate::checks::rooms::{RoomHistory, Rooms};
use crate::checks::rows::Row;
use crate::run_outcome::count;

/// Fixes the roll call of each room's latest alarm, as the first entry of release 0.3.0 has to.
pub(super) fn adopt_latest_alarms(rooms: &mut Rooms) {
    rooms.has_0_3_rules = true;
    for room in rooms.all.values_mut() {
        if let Some(adopted) = latest_alarm(room, &rooms.people) {
            count("alarms adopted while open", usize::from(adopted.alarm.end.is_none()));
            room.alarms.update(Update::Raised(adopted));
        }
    }
}

fn latest_alarm(room: &RoomHistory, accounts: &People) -> Option<TrueAlarm> {
    let alarm = room.row.alarms.latest?;
    let mut people = BTreeMap::new();
    for (user, _) in room.members() {
        if accounts.is_active_person(user) && room.membership(user).joined < alarm.id {
            people.insert(user, Attendance::default());
        }
    }
    // An answer stays listed after its member has left, unless the account is deleted.
    for user in room.alarms.respondents().filter(|&user| !accounts.is_deleted(user) && !accounts.flags(user).bot) {
        let Some(AnswerRecord { answer, delay_s, .. }) = room.alarms.answer_record(user, alarm.number) else {
            continue;
        };
        let line = Attendance {
            answer: Some(answer),
            delay_s,
            by: room.alarms.record(AnswerRecord::BY_TABLE, user),
            has_called_for_help: answer == AlarmAnswer::NeedsHelp,
            is_unreachable: false,
        };
        people.insert(user, line);
    }
    Some(TrueAlarm { alarm, in_charge: alarm.sender, people, is_erased: false })
}

impl Scope<'_> {
    /// Checks a row that the room does not have yet. None changes the model.
    pub(super) fn check_in_0_2(self, row: &Row) -> Result<Option<Update>> {
        let is_new_kind = matches!(row, Row::Alarm { .. } | Row::Attendance { .. } | Row::RollCallErased { .. });
        ensure!(!is_new_kind, "a stored entry applies as it did: one of release 0.2.0 writes {row:?}");
        match *row {
            Row::Room { ref room, .. } => self.check_latest_in_0_2(room.alarms.latest)?,
            Row::AlarmRecord { table: AnswerRecord::TABLE, user, value, .. } => {
                let open = self.room.row.alarms.open();
                let record = open.and_then(|alarm| AnswerRecord::for_alarm(value, alarm.number));
                let record =
                    record.with_context(|| format!("only an open alarm is answered: {value:#x} for {open:?}"))?;
                self.check_record_was_given(user, record)?;
            }
            _ => {}
        }
        Ok(None)
    }

    /// Checks the room after a group of rows, and returns the roll call against which answers are acknowledged.
    pub(super) fn snapshot_in_0_2(self) -> Result<Snapshot> {
        let row = &self.room.row;
        if let Some(alarm) = row.alarms.open() {
            let is_deleted = self.room.message(alarm.number).is_none_or(|posted| posted.deleted.is_some());
            ensure!(
                !is_deleted && alarm.number > row.retention.floor && row.alarms.settings.is_some(),
                "an alarm ends with its message, and when alarms are turned off: room {} has {:?}",
                self.id,
                row.alarms
            );
        }
        Ok(snapshot_of(self.room).with_derived(latest_alarm(self.room, self.people)))
    }

    fn check_latest_in_0_2(self, after: Option<Alarm>) -> Result<()> {
        let before = self.room.row.alarms.latest;
        let Some(alarm) = after.filter(|_| after != before) else { return Ok(()) };
        if let Some(before) = before.filter(|before| before.number >= alarm.number) {
            ensure!(before == Alarm { end: None, ..alarm }, "an alarm changes only by ending: {before:?} is {alarm:?}");
            return Ok(());
        }

        let has_message = self.room.messages.last().is_some_and(|message| {
            (message.id, message.number, message.sender) == (alarm.id, alarm.number, alarm.sender)
                && message.references.mentions.contains(&MENTION_ALL)
        });
        ensure!(has_message, "an alarm is a message that mentions everybody: {alarm:?}");

        let is_from_sensor = self.is_sensor(alarm.sender);
        ensure!(
            is_from_sensor || self.is_requested(alarm),
            "an alarm is raised only by those who may: {alarm:?} in room {}",
            self.id
        );
        let open = self.room.row.alarms.open().filter(|open| !open.is_drill);
        if let Some(ringing) = open.filter(|open| open.wire().is_recent(alarm.time_ms)) {
            let may_end = self.room.membership(alarm.sender).role >= Role::Moderator || ringing.sender == alarm.sender;
            ensure!(
                may_end && !is_from_sensor,
                "only a person who may end an alarm replaces it: {alarm:?} follows {ringing:?}"
            );
        }
        ensure!(!alarm.is_drill || open.is_none(), "a drill replaces no real alarm: {alarm:?} follows {open:?}");
        count("alarms raised by release 0.2.0", 1);
        Ok(())
    }
}
