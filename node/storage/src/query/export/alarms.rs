//! The lines of an export that hold alarms and their roll calls.

use chat_state::alarm::{Alarm, AlarmSettings, Attendance};
use wire::v2::alarm::AlarmAnswer;

use super::lines::{AlarmLine, AttendanceLine, Line};
use super::{Emit, Export, ExportError, number_in};
use crate::tables::alarms;
use crate::tables::attendance::{ATTENDANCE, attendance_at};
use crate::tables::rows::{postcard_at, u64_at};

impl Export<'_> {
    pub(super) fn alarms(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let by_room = alarms::by_room(self.connection)?;
        self.each(emit, "SELECT room, alarm FROM alarms ORDER BY room, number", |row| {
            let room = u64_at(row, 0)?;
            let Alarm { number, sender, time_ms, settings, is_drill, end, id: _ } = postcard_at(row, 1)?;
            let AlarmSettings { mode, is_silent } = settings;
            let latest = by_room.get(&room).and_then(|alarms| alarms.latest);
            let line = AlarmLine {
                conversation: number_in(&self.conversations, room),
                message: self.position(room, number),
                person: number_in(&self.users, sender),
                time_ms,
                mode: mode.number(),
                silent: is_silent,
                drill: is_drill,
                latest: latest.is_some_and(|latest| latest.number == number),
                ended_ms: end.map(|end| end.time_ms),
                ended_by: end.map_or(0, |end| number_in(&self.users, end.by)),
                answered: end.is_some_and(|end| end.is_answer),
            };
            Ok((line.conversation != 0).then_some(Line::Alarm(line)))
        })?;

        // An import that is under way has stored its roll calls, but not yet their alarms.
        let query = format!(
            "SELECT room, number, user, {ATTENDANCE} FROM attendance JOIN alarms USING (room, number) ORDER BY 1, 2, 3"
        );
        self.each(emit, &query, |row| {
            let room = u64_at(row, 0)?;
            let Attendance { answer, delay_s, by, has_called_for_help, is_unreachable } = attendance_at(row, 3)?;
            let line = AttendanceLine {
                conversation: number_in(&self.conversations, room),
                message: self.position(room, u64_at(row, 1)?),
                person: self.person_at(row, 2)?,
                answer: answer.map_or(0, AlarmAnswer::number),
                delay_s,
                by: number_in(&self.users, by),
                called_for_help: has_called_for_help,
                unreachable: is_unreachable,
            };
            Ok((line.conversation != 0).then_some(Line::Attendance(line)))
        })
    }
}
