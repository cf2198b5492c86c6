//! Reads the lines that hold alarms and their roll calls.

use chat_state::alarm::{Alarm, AlarmEnd, AlarmSettings, Attendance};
use chat_state::features::import::Item;
use node_storage::query::export::{AlarmLine, AttendanceLine};
use wire::v2::alarm::{AlarmAnswer, AlarmMode};

use super::{Reader, require};
use crate::import_export::dataset::Conversation;
use crate::import_export::malformed::LineError;

impl Reader {
    pub(super) fn add_alarm(&mut self, line: AlarmLine) -> Result<(), LineError> {
        let AlarmLine {
            conversation,
            message,
            person,
            time_ms,
            mode,
            silent,
            drill,
            latest,
            ended_ms,
            ended_by,
            answered,
        } = line;
        let Some(Conversation::Room(room)) = self.data.conversation(conversation) else {
            return Err(LineError::Unknown { kind: "room" });
        };
        let room_name = room.name.clone();
        require(self.has_message(conversation, message), LineError::Unknown { kind: "message" })?;
        self.require_people([person])?;
        self.require_people_or_nobody([ended_by])?;
        let mode = AlarmMode::from_number(mode).ok_or(LineError::OutOfRange { field: "mode" })?;
        require(self.alarms.insert((conversation, message)), LineError::Duplicate { kind: "alarm" })?;

        let alarm = Alarm {
            number: message,
            id: 0,
            sender: person,
            time_ms,
            settings: AlarmSettings { mode, is_silent: silent },
            is_drill: drill,
            end: ended_ms.map(|time_ms| AlarmEnd { time_ms, by: ended_by, is_answer: answered }),
        };
        let item = Item::Alarm { conversation, alarm, is_latest: latest };
        require(item.validate(), LineError::OutOfRange { field: "a time" })?;
        if latest && ended_ms.is_none() {
            self.data.changes.note("Rooms whose alarm is open, and stays so here until somebody ends it", room_name);
        }
        self.data.alarms.push(item);
        Ok(())
    }

    pub(super) fn add_attendance(&mut self, line: AttendanceLine) -> Result<(), LineError> {
        let AttendanceLine { conversation, message, person, answer, delay_s, by, called_for_help, unreachable } = line;
        require(self.alarms.contains(&(conversation, message)), LineError::Unknown { kind: "alarm" })?;
        self.require_people([person])?;
        self.require_people_or_nobody([by])?;
        let known_answer = AlarmAnswer::from_number(answer);
        require(answer == 0 || known_answer.is_some(), LineError::OutOfRange { field: "answer" })?;

        let attendance = Attendance {
            answer: known_answer,
            delay_s,
            by,
            has_called_for_help: called_for_help,
            is_unreachable: unreachable,
        };
        self.data.push(&Item::Attendance { conversation, number: message, person, attendance });
        Ok(())
    }
}
