//! Checks acknowledgements and replies against the states that the model of a room has had since the request was sent.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use client_core::model::alarm::{RollCall, RollCallEntry};
use wire::limits::{ALERTS_PER_REPLY_MAX, ROLL_CALLS_PER_REPLY_MAX};
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::request::ReadRollCall;
use wire::v2::roll_call::OwnedRollCalls;
use wire::v2::room::Role;

use super::alarm::TrueAlarm;

/// The alarms of a room at one moment, and what decides who may read them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Snapshot {
    /// The alarms that are not erased, by number.
    pub(in crate::checks) alarms: BTreeMap<u64, TrueAlarm>,
    /// Number of the latest alarm; 0 for none.
    pub(in crate::checks) latest: u64,
    /// Numbers of the open alarms whose message is not deleted.
    pub(in crate::checks) with_message: BTreeSet<u64>,
    pub(in crate::checks) members: BTreeMap<u64, Access>,
    pub(in crate::checks) members_may_raise: bool,
    /// See [`Snapshot::with_derived`].
    pub(in crate::checks) derived: Option<TrueAlarm>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::checks) struct Access {
    pub(in crate::checks) role: Role,
    pub(in crate::checks) floor: u64,
}

impl Snapshot {
    /// This state with the roll call that release 0.2.0 derives. It only serves to check acknowledgements, because this
    /// build has no query for such a roll call.
    pub(in crate::checks) fn with_derived(self, derived: Option<TrueAlarm>) -> Snapshot {
        Snapshot { derived, ..self }
    }

    /// Whether `user` may read the roll call of the alarm with this `number`, or with 0 that of the latest.
    pub(crate) fn may_read(&self, user: u64, number: u64) -> bool {
        let (Some(own), Some(known)) = (self.members.get(&user), self.alarm(number)) else { return false };
        let sees_as_latest = known.alarm.number == self.latest && own.floor < self.latest;
        let is_in_charge = sees_as_latest && known.is_managed_by(user, own.role, self.members_may_raise);
        let awaits_first_answer =
            known.alarm.sender == user && known.alarm.settings.mode == AlarmMode::FirstAnswer && self.members_may_raise;
        (number != 0 || sees_as_latest) && (own.role >= Role::Moderator || is_in_charge || awaits_first_answer)
    }

    fn alarm(&self, number: u64) -> Option<&TrueAlarm> {
        self.alarms.get(if number == 0 { &self.latest } else { &number })
    }

    fn has_answer(&self, number: u64, user: u64, answer: AlarmAnswer) -> bool {
        if let Some(derived) = &self.derived {
            return derived.alarm.number == number && derived.answer_of(user) == Some(answer);
        }
        let Some(named) = self.alarms.get(&number) else { return false };
        let is_carried_on = answer == AlarmAnswer::NeedsHelp && named.alarm.end.is_none();
        let counted = if is_carried_on { self.alarms.get(&self.latest) } else { Some(named) };
        counted.is_some_and(|counted| counted.answer_of(user) == Some(answer))
    }

    /// Whether `page` is the reply to `wanted`. The rooms of a simulation fit on one page.
    fn has_roll_call(&self, wanted: &ReadRollCall, page: &RollCall) -> bool {
        let Some(known) = self.alarm(wanted.number) else { return false };
        let is_live = known.alarm.number == self.latest && known.alarm.end.is_none();
        let is_wanted = |user: &u64| !wanted.needs_help || known.answer_of(*user) == Some(AlarmAnswer::NeedsHelp);
        let is_right = |entry: &RollCallEntry| {
            let line = known.people[&entry.person.user];
            // While the roll call is live, a node decides by presence. A block hides the mark.
            let may_be_unreachable = line.is_unreachable || (is_live && line.answer.is_none());
            AlarmAnswer::from_number(entry.answer) == line.answer
                && (entry.delay_s, entry.by) == (line.delay_s, line.by)
                && entry.helped == (line.has_called_for_help && line.answer == Some(AlarmAnswer::Safe))
                && (may_be_unreachable || !entry.unreachable)
        };
        page.number == known.alarm.number
            && has_counts(known, page.total, page.count, page.needs_help)
            && known.people.keys().copied().filter(is_wanted).eq(page.people.iter().map(|entry| entry.person.user))
            && page.people.iter().all(is_right)
    }

    /// Whether `page` lists the roll calls below the number `before`.
    fn has_list(&self, before: u64, page: &OwnedRollCalls) -> bool {
        let older =
            Vec::from_iter(self.alarms.values().rev().filter(|known| before == 0 || known.alarm.number < before));
        page.roll_calls.len() == older.len().min(ROLL_CALLS_PER_REPLY_MAX)
            && page.more == (older.len() > ROLL_CALLS_PER_REPLY_MAX)
            && older.iter().zip(&page.roll_calls).all(|(known, listed)| {
                listed.alarm.wire() == known.alarm.wire()
                    && has_counts(known, listed.total, listed.count, listed.needs_help)
            })
    }

    /// Numbers of the open alerts that `user` is shown, the newest first; `None` unless the user is a member.
    fn open_alerts(&self, user: u64) -> Option<Vec<u64>> {
        let floor = self.members.get(&user)?.floor;
        let open = self.alarms.values().rev().filter(|known| known.alarm.end.is_none()).map(|known| known.alarm.number);
        let newest = open.filter(|&number| number > floor).take(ALERTS_PER_REPLY_MAX);
        Some(newest.filter(|number| self.with_message.contains(number)).collect())
    }
}

fn has_counts(known: &TrueAlarm, total: u64, answered: u64, needs_help: u64) -> bool {
    total == known.people.len() as u64 && answered == known.answered_count() && needs_help == known.needs_help_count()
}

/// Every state of a room's alarms, with the true time in milliseconds from which it held.
#[derive(Debug, Clone, Default)]
pub(crate) struct Snapshots(Vec<(u64, Snapshot)>);

impl Snapshots {
    pub(in crate::checks) fn push(&mut self, current: Snapshot, true_ms: u64) {
        if self.current() != Some(&current) {
            self.0.push((true_ms, current));
        }
    }

    pub(crate) fn current(&self) -> Option<&Snapshot> {
        self.0.last().map(|(_, current)| current)
    }

    /// The states that a reply may show if it was asked for at the true time `asked_ms`. A node without a majority may be
    /// in any earlier state.
    fn since(&self, asked_ms: u64, is_stale: bool) -> impl Iterator<Item = &Snapshot> {
        let older = self.0.partition_point(|(since_ms, _)| !is_stale && *since_ms < asked_ms);
        // The last of the older states still held at that time.
        self.0[older.saturating_sub(1)..].iter().map(|(_, snapshot)| snapshot)
    }

    /// Checks the acknowledgement of an answer for `member` to the alarm `number`, which was sent at `sent_ms` or later.
    pub(crate) fn check_acknowledged(&self, number: u64, member: u64, answer: AlarmAnswer, sent_ms: u64) -> Result<()> {
        ensure!(
            self.since(sent_ms, false).any(|snapshot| snapshot.has_answer(number, member, answer)),
            "no acknowledged answer is lost: {answer:?} of user {member} to alarm {number} is not in {:?}",
            self.current().and_then(|current| current.alarm(number))
        );
        Ok(())
    }

    /// Checks the reply to `roll_call`.
    pub(crate) fn check_roll_call(
        &self,
        reader: u64,
        wanted: &ReadRollCall,
        page: &RollCall,
        asked_ms: u64,
    ) -> Result<()> {
        let matching = self.since(asked_ms, page.stale).filter(|snapshot| snapshot.has_roll_call(wanted, page));
        let mut matching = matching.peekable();
        ensure!(
            matching.peek().is_some(),
            "a roll call has its people and exactly their answers: {page:?} is not {:?}",
            self.current().and_then(|current| current.alarm(wanted.number))
        );
        ensure!(
            matching.any(|snapshot| snapshot.may_read(reader, wanted.number)),
            "only those in charge learn who needs help: user {reader} has {page:?}"
        );
        Ok(())
    }

    /// Checks the reply to `roll_calls`.
    pub(crate) fn check_list(&self, reader: u64, before: u64, page: &OwnedRollCalls, asked_ms: u64) -> Result<()> {
        let mut matching =
            self.since(asked_ms, page.stale).filter(|snapshot| snapshot.has_list(before, page)).peekable();
        ensure!(
            matching.peek().is_some(),
            "a roll call is kept until it is erased: {page:?} below {before} is not {:?}",
            self.current()
        );
        ensure!(
            matching.any(|snapshot| snapshot.members.get(&reader).is_some_and(|own| own.role >= Role::Moderator)),
            "only those in charge learn who needs help: user {reader} has {page:?}"
        );
        Ok(())
    }

    /// Checks the numbers of the messages in the reply to `open_alerts`.
    pub(crate) fn check_alerts(&self, reader: u64, numbers: &[u64], asked_ms: u64, is_stale: bool) -> Result<()> {
        ensure!(
            self.since(asked_ms, is_stale).any(|snapshot| snapshot.open_alerts(reader).as_deref() == Some(numbers)),
            "a member is shown the open alerts: user {reader} has {numbers:?}, not {:?}",
            self.current().and_then(|current| current.open_alerts(reader))
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use chat_state::alarm::{Alarm, AlarmSettings, Attendance};

    use super::*;

    #[test]
    fn detects_an_answer_that_is_missing_older_than_its_write_or_for_another_alarm() {
        let mut snapshots = Snapshots::default();
        for (true_ms, answer) in [(10, AlarmAnswer::Safe), (20, AlarmAnswer::NeedsHelp)] {
            let settings = AlarmSettings { mode: AlarmMode::RollCall, is_silent: false };
            let alarm = Alarm { number: 5, id: 9, sender: 1, time_ms: 0, settings, is_drill: false, end: None };
            let people = BTreeMap::from([(2, Attendance { answer: Some(answer), ..Attendance::default() })]);
            let latest = TrueAlarm { alarm, in_charge: 1, people, is_erased: false };
            let snapshot = Snapshot { alarms: BTreeMap::from([(5, latest)]), latest: 5, ..Snapshot::default() };
            snapshots.push(snapshot, true_ms);
        }

        snapshots.check_acknowledged(5, 2, AlarmAnswer::Safe, 15).unwrap();
        snapshots.check_acknowledged(5, 2, AlarmAnswer::NeedsHelp, 25).unwrap();
        snapshots.check_acknowledged(5, 2, AlarmAnswer::Safe, 25).unwrap_err();
        snapshots.check_acknowledged(4, 2, AlarmAnswer::Safe, 15).unwrap_err();
        snapshots.check_acknowledged(5, 3, AlarmAnswer::Safe, 15).unwrap_err();
    }
}
