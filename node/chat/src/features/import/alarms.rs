//! Imports the alarms and roll calls of another cluster. An open alarm stays open, because members would take its end
//! for the all-clear.

use wire::replication::command::Refusal;
use wire::v2::alarm::AnswerRecord;

use super::{Importer, Step};
use crate::alarm::{Alarm, Attendance, Incident};
use crate::features::alarm_lifecycle::{duty, row};
use crate::features::alarms::answers::{ANSWERED_BY, ANSWERS};
use crate::rule::{change_number, require};
use crate::state::{Change, Rows as _, State};

impl<S: State> Importer<'_, S> {
    pub(super) fn add_attendance(&mut self, conversation: u64, number: u64, person: u64, line: Attendance) -> Step<S> {
        let room = self.own_room(conversation)?;
        let user = self.user(person)?;
        let attendance = Attendance { by: self.user_or_nobody(line.by)?, ..line };
        self.write(&Change::AttendanceSet { room, number, user, attendance })
    }

    pub(super) fn add_alarm(&mut self, conversation: u64, mut alarm: Alarm, is_latest: bool) -> Step<S> {
        let room = self.own_room(conversation)?;
        require((1..=self.state.last_number(room)?).contains(&alarm.number), Refusal::Malformed)?;
        alarm.sender = self.user(alarm.sender)?;
        if let Some(end) = &mut alarm.end {
            end.by = self.user_or_nobody(end.by)?;
        }
        // The imported members count as having joined before it.
        alarm.id = change_number(self.state);
        self.write(&Change::AlarmSet { room, alarm })?;
        if is_latest { self.make_latest(room, alarm) } else { Ok(()) }
    }

    /// Id of a room that this import has created.
    fn own_room(&self, conversation: u64) -> Step<S, u64> {
        let id = self.conversation_id(conversation)?;
        self.room(id)?;
        require(self.progress.has_conversation(id), Refusal::Malformed).map(|()| id)
    }

    /// Shows an alarm to the members of its room, unless somebody has raised one here during the import.
    fn make_latest(&mut self, room: u64, alarm: Alarm) -> Step<S> {
        if self.room(room)?.alarms.latest.is_some() {
            return Ok(());
        }
        let mut incident = Incident::default();
        let open = self.state.open_alarms(room)?;
        if let [oldest, .., _] = open[..] {
            incident.earlier = open.len() as u64 - 1;
            incident.first = oldest.number;
            incident.in_charge = oldest.sender;
        }
        if alarm.end.is_none() && self.state.answer_counts(room, alarm.number)?.needs_help > 0 {
            incident.help_ms = self.at.time_ms;
        }
        row::update(self.state, room, |alarms| {
            alarms.latest = Some(alarm);
            alarms.incident = incident;
        })?;

        // These records keep the alarm from ringing for those who have answered it.
        let number = alarm.number;
        for user in self.state.alerted(room, number)? {
            let line = self.state.attendance(room, number, user)?.unwrap_or_default();
            if let Some(answer) = line.answer {
                ANSWERED_BY.put(self.state, user, room, line.by)?;
                ANSWERS.put(self.state, user, room, AnswerRecord { number, answer, delay_s: line.delay_s }.value())?;
            }
        }
        Ok(duty::review(self.state, self.at, room)?)
    }
}
