//! The model of one room's alarms, roll calls and records.

use std::collections::BTreeMap;

use chat_state::alarm::{AlarmEnd, Attendance};
use wire::v2::alarm::AnswerRecord;

use super::alarm::TrueAlarm;
use super::snapshots::Snapshots;

/// A fault that a sensor reports. Two senders never report the same one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::checks) struct Fault {
    pub(in crate::checks) sender: u64,
    /// The key that the sender has chosen, or else the text.
    pub(in crate::checks) name: String,
}

/// A change of the model that has passed its checks.
pub(in crate::checks) enum Update {
    Raised(TrueAlarm),
    Ended { number: u64, end: AlarmEnd },
    Attendance { number: u64, user: u64, attendance: Attendance },
    Erased { number: u64 },
    FaultRang { fault: Fault, number: u64 },
    FaultOver(Fault),
}

#[derive(Debug, Clone, Default)]
pub(crate) struct AlarmHistory {
    /// All alarms by number, including erased ones. It is empty under the rules of release 0.2.0.
    pub(crate) all: BTreeMap<u64, TrueAlarm>,
    /// Every state that a reader may have been shown.
    pub(crate) snapshots: Snapshots,
    /// Number of the alarm that has ended last.
    last_ended: Option<u64>,
    /// The faults that are not over, each with the number of the alarm with which it has last rung.
    faults: BTreeMap<Fault, u64>,
    /// All values that a record has had, the oldest first, by table and user.
    records: BTreeMap<(&'static str, u64), Vec<u64>>,
}

impl AlarmHistory {
    pub(in crate::checks) fn update(&mut self, update: Update) {
        match update {
            Update::Raised(raised) => {
                if raised.alarm.end.is_some() {
                    self.last_ended = Some(raised.alarm.number);
                }
                self.all.insert(raised.alarm.number, raised);
            }
            Update::Ended { number, end } => {
                self.checked(number).alarm.end = Some(end);
                self.last_ended = Some(number);
            }
            Update::Attendance { number, user, attendance } => _ = self.checked(number).people.insert(user, attendance),
            Update::Erased { number } => self.checked(number).is_erased = true,
            Update::FaultRang { fault, number } => _ = self.faults.insert(fault, number),
            Update::FaultOver(fault) => _ = self.faults.remove(&fault),
        }
    }

    fn checked(&mut self, number: u64) -> &mut TrueAlarm {
        self.all.get_mut(&number).expect("the check of the update has found the alarm")
    }

    /// The alarms that have not ended, the oldest first.
    pub(crate) fn open(&self) -> impl DoubleEndedIterator<Item = &TrueAlarm> {
        self.all.values().filter(|known| known.alarm.end.is_none())
    }

    pub(crate) fn newest_open(&self) -> Option<&TrueAlarm> {
        self.open().next_back()
    }

    pub(crate) fn is_open(&self, number: u64) -> bool {
        self.all.get(&number).is_some_and(|known| known.alarm.end.is_none())
    }

    /// The newest alarm that is open, or else the one that has ended last.
    pub(in crate::checks) fn latest(&self) -> Option<&TrueAlarm> {
        self.newest_open().or_else(|| self.all.get(&self.last_ended?))
    }

    /// The alarm with which a fault has last rung, unless the fault is over.
    pub(in crate::checks) fn alarm_of(&self, fault: &Fault) -> Option<&TrueAlarm> {
        self.all.get(self.faults.get(fault)?)
    }

    pub(in crate::checks) fn set_record(&mut self, table: &'static str, user: u64, value: u64) {
        self.records.entry((table, user)).or_default().push(value);
    }

    /// All values that a user's record has had, the oldest first.
    pub(crate) fn values(&self, table: &'static str, user: u64) -> &[u64] {
        self.records.get(&(table, user)).map_or(&[], Vec::as_slice)
    }

    /// The current value of a user's record; 0 for none.
    pub(crate) fn record(&self, table: &'static str, user: u64) -> u64 {
        self.values(table, user).last().copied().unwrap_or(0)
    }

    /// The current answer record of `user`, if it names the alarm with this `number`.
    pub(crate) fn answer_record(&self, user: u64, number: u64) -> Option<AnswerRecord> {
        AnswerRecord::for_alarm(self.record(AnswerRecord::TABLE, user), number)
    }

    /// Ids of the users who have answered any alarm.
    pub(crate) fn respondents(&self) -> impl Iterator<Item = u64> {
        self.records.keys().filter(|(table, _)| *table == AnswerRecord::TABLE).map(|&(_, user)| user)
    }
}
