//! Alarms as this device knows them (docs/adr/0079).
//!
//! The permissions here only decide what is offered. The cluster enforces them.

use wire::v2::Request;
use wire::v2::alarm::AnswerRecord;
pub use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
pub use wire::v2::roll_call::{OwnedRollCall as RollCall, OwnedRollCallEntry as RollCallEntry};
use wire::v2::room::Role;

use super::{Model, WriteState, is_orphaned};

/// The user's answer to an alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OwnAnswer {
    /// The answer.
    pub answer: AlarmAnswer,
    /// False while the answer is only in the outbox, so that nobody else knows it.
    pub is_stored: bool,
    /// Id of the moderator who has given it for the user.
    pub by: Option<u64>,
}

/// An alarm in the outbox that the cluster has not confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnsentAlarm {
    /// Id of the room.
    pub room: u64,
    /// Whether it is a drill.
    pub is_drill: bool,
    /// When the user raised it, in Unix milliseconds on this device's clock.
    pub created_ms: u64,
}

impl Model {
    /// The cluster's time when this device's clock shows `now_ms`. Both are Unix milliseconds.
    #[must_use]
    pub fn cluster_time_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_add_signed(self.link.clock_offset_ms)
    }

    /// The latest alarm of one of the user's rooms, open or ended.
    #[must_use]
    pub fn alarm(&self, room: u64) -> Option<Alarm> {
        let found = self.conversations.get(&room).filter(|found| !found.is_left() && !is_orphaned(room))?;
        let alarm = found.room.as_ref()?.settings.alarm?.wire();
        (alarm.number > found.cleared).then_some(alarm)
    }

    /// The alarms that have not ended, each with the id of its room.
    pub fn open_alarms(&self) -> impl Iterator<Item = (u64, Alarm)> {
        let with_alarm = self.rooms().filter(|(_, room)| room.settings.alarm.is_some());
        with_alarm.filter_map(|(id, _)| Some((id, self.alarm(id).filter(Alarm::is_open)?)))
    }

    /// Whether a silent alarm is open. The device must then make no sound for any message.
    #[must_use]
    pub fn has_silent_alarm(&self) -> bool {
        self.open_alarms().any(|(_, alarm)| alarm.silent)
    }

    /// Whether `alarm` must make no sound, because it or another open alarm is silent.
    #[must_use]
    pub fn is_silenced(&self, alarm: &Alarm) -> bool {
        self.open_alarms().any(|(_, open)| open.silences(alarm))
    }

    /// The user's answer to the alarm with this `number`, from any of their devices.
    #[must_use]
    pub fn own_answer(&self, room: u64, number: u64) -> Option<OwnAnswer> {
        let answer = AnswerRecord::for_alarm(self.record(AnswerRecord::TABLE, room), number)?.answer;
        let mut pending = self.outbox.values().filter(|outgoing| {
            let is_answer = |record: &super::Record| record.table == AnswerRecord::TABLE && record.key == room;
            outgoing.write.record().is_some_and(is_answer) && !matches!(outgoing.state, WriteState::Refused(_))
        });
        if let Some(newest) = pending.next_back() {
            return Some(OwnAnswer { answer, is_stored: newest.state == WriteState::Applied, by: None });
        }
        let moderator = self.records.get(AnswerRecord::BY_TABLE, room);
        Some(OwnAnswer { answer, is_stored: true, by: (moderator != 0).then_some(moderator) })
    }

    /// The user's alarms that wait in the outbox, the oldest first.
    pub fn unsent_alarms(&self) -> impl Iterator<Item = UnsentAlarm> {
        self.outbox.values().filter(|outgoing| outgoing.is_unanswered() && !outgoing.write.is_send()).filter_map(
            |outgoing| {
                let Request::Alarm(alarm) = outgoing.write.request(0)? else { return None };
                Some(UnsentAlarm { room: alarm.conversation, is_drill: alarm.drill, created_ms: outgoing.created_ms })
            },
        )
    }

    /// Whether the user may raise an alarm in a room.
    #[must_use]
    pub fn may_raise_alarm(&self, room: u64) -> bool {
        let is_permitted = self.room(room).is_some_and(|found| {
            found.settings.alarm_mode != 0 && (!found.settings.public || found.role >= Role::Moderator)
        });
        is_permitted && self.may_post(room).is_ok()
    }

    /// Whether the user may end the latest alarm of a room, and read its roll call.
    #[must_use]
    pub fn may_manage_alarm(&self, room: u64) -> bool {
        let is_moderator = self.room(room).is_some_and(|found| found.role >= Role::Moderator);
        self.alarm(room).is_some_and(|alarm| is_moderator || alarm.sender == self.me())
    }
}
