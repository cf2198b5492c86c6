//! Alarms as this device knows them (docs/adr/0079).
//!
//! The permissions here only decide what is offered. The cluster enforces them.

use wire::v2::Request;
pub use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
use wire::v2::alarm::{AnswerRecord, LATECOMER_TABLE};
pub use wire::v2::roll_call::{
    OwnedRollCall as RollCall, OwnedRollCallEntry as RollCallEntry, OwnedRollCallSummary as RollCallSummary,
};
use wire::v2::room::Role;

use super::{Model, Record, WriteState, is_orphaned};

/// Table with the number of the last alarm of each room whose end the user has dismissed. It is stored like the synced
/// tables, but never leaves the device.
pub(super) const DISMISSED_ENDS: &str = "local_alarm_end";

/// The local record that dismisses the end of the alarm with this `number`.
#[must_use]
pub fn end_dismissal(room: u64, number: u64) -> Record {
    Record { table: DISMISSED_ENDS.to_owned(), key: room, value: number }
}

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

    /// The latest alarm of each room that has had one, with the id of its room.
    pub fn alarms(&self) -> impl Iterator<Item = (u64, Alarm)> {
        let with_alarm = self.rooms().filter(|(_, room)| room.settings.alarm.is_some());
        with_alarm.filter_map(|(id, _)| Some((id, self.alarm(id)?)))
    }

    /// The alarms that have not ended, each with the id of its room.
    pub fn open_alarms(&self) -> impl Iterator<Item = (u64, Alarm)> {
        self.alarms().filter(|(_, alarm)| alarm.is_open())
    }

    /// Whether the user has joined the room after `alarm` was raised, and so cannot answer it.
    #[must_use]
    pub fn is_latecomer(&self, room: u64, alarm: &Alarm) -> bool {
        self.records.get(LATECOMER_TABLE, room) >= alarm.number
    }

    /// Whether the user has called for help at an earlier alert of `alarm`. That call counts until it is changed.
    #[must_use]
    pub fn still_needs_help(&self, room: u64, alarm: &Alarm) -> bool {
        let value = self.records.get(AnswerRecord::TABLE, room);
        let number = value >> AnswerRecord::NUMBER_SHIFT;
        (alarm.oldest_alert()..alarm.number).contains(&number)
            && AnswerRecord::for_alarm(value, number).is_some_and(|record| record.answer == AlarmAnswer::NeedsHelp)
    }

    /// Whether the user has closed the banner about the end of `alarm` on this device.
    #[must_use]
    pub fn has_dismissed_end(&self, room: u64, alarm: &Alarm) -> bool {
        self.records.get(DISMISSED_ENDS, room) == alarm.number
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
            let is_answer = |record: &Record| record.table == AnswerRecord::TABLE && record.key == room;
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

    /// Whether the user may start a drill in a room. It replaces no alarm but a drill that the user could end.
    #[must_use]
    pub fn may_start_drill(&self, room: u64) -> bool {
        let open = self.alarm(room).filter(Alarm::is_open);
        self.may_raise_alarm(room) && open.is_none_or(|alarm| alarm.drill && self.may_manage_alarm(room))
    }

    /// Whether the user may end the latest alarm of a room, and read its roll call.
    #[must_use]
    pub fn may_manage_alarm(&self, room: u64) -> bool {
        self.room(room).zip(self.alarm(room)).is_some_and(|(found, alarm)| {
            alarm.is_managed_by(self.me(), found.role, !found.settings.public && !found.settings.announce)
        })
    }

    /// Whether the user may list the roll calls of a room that has or had alarms.
    #[must_use]
    pub fn may_list_roll_calls(&self, room: u64) -> bool {
        self.room(room).is_some_and(|found| {
            found.role >= Role::Moderator && (found.settings.alarm_mode != 0 || found.settings.alarm.is_some())
        })
    }
}
