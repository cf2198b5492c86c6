//! The answers to the alarms of one room, against which acknowledgements and roll calls are checked ([`super::alarms`]).

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use client_core::model::alarm::RollCall;
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};

/// An answer as the roll call shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ListedAnswer {
    answer: AlarmAnswer,
    delay_s: u64,
    /// Id of the moderator who has given it; 0 for the person's own answer.
    by: u64,
}

/// The roll call of a room's latest alarm at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TrueRollCall {
    pub(super) number: u64,
    /// The people in it, by user id.
    pub(super) people: BTreeMap<u64, Option<ListedAnswer>>,
    /// Ids of the users who may read it.
    pub(super) readers: BTreeSet<u64>,
}

impl TrueRollCall {
    /// Whether `page` is this roll call. The rooms of a simulation fit on one page.
    fn is_shown_by(&self, page: &RollCall) -> bool {
        let shown = page.people.iter().map(|entry| {
            let answer = AlarmAnswer::from_number(entry.answer);
            (entry.person.user, answer.map(|answer| ListedAnswer { answer, delay_s: entry.delay_s, by: entry.by }))
        });
        let answers = || self.people.values().flatten();
        let needs_help = answers().filter(|listed| listed.answer == AlarmAnswer::NeedsHelp).count();
        page.number == self.number
            && shown.eq(self.people.iter().map(|(&user, &answer)| (user, answer)))
            && page.total == self.people.len() as u64
            && page.count == answers().count() as u64
            && page.needs_help == needs_help as u64
    }
}

/// The answers in one room, and the roll calls that have followed from them.
#[derive(Debug, Clone, Default)]
pub(crate) struct AlarmHistory {
    /// For each user, all values that their record in [`AnswerRecord::TABLE`] has had, the oldest first.
    records: BTreeMap<u64, Vec<u64>>,
    /// For each user, the value of their record in [`AnswerRecord::BY_TABLE`].
    answered_by: BTreeMap<u64, u64>,
    /// Every state of the roll call, with the true time in milliseconds from which it held.
    roll_calls: Vec<(u64, Option<TrueRollCall>)>,
}

impl AlarmHistory {
    pub(super) fn set_record(&mut self, user: u64, value: u64) {
        self.records.entry(user).or_default().push(value);
    }

    pub(super) fn set_answered_by(&mut self, user: u64, moderator: u64) {
        self.answered_by.insert(user, moderator);
    }

    /// The current value of a user's answer record; 0 for none.
    pub(crate) fn record(&self, user: u64) -> u64 {
        self.records.get(&user).and_then(|values| values.last().copied()).unwrap_or(0)
    }

    /// Whether the answer record of `user` has ever had this value.
    pub(super) fn had_record(&self, user: u64, value: u64) -> bool {
        self.records.get(&user).is_some_and(|values| values.contains(&value))
    }

    /// Whether the current answer of `user` is one to the alarm with this `number`.
    pub(crate) fn has_answered(&self, user: u64, number: u64) -> bool {
        self.answer(user, number).is_some()
    }

    /// Ids of the users who have answered any alarm.
    pub(super) fn respondents(&self) -> impl Iterator<Item = u64> {
        self.records.keys().copied()
    }

    /// Records the roll call as it is at the true time `true_ms`.
    pub(super) fn set_roll_call(&mut self, current: Option<TrueRollCall>, true_ms: u64) {
        if self.roll_calls.last().is_none_or(|(_, last)| *last != current) {
            self.roll_calls.push((true_ms, current));
        }
    }

    pub(super) fn answer(&self, user: u64, number: u64) -> Option<ListedAnswer> {
        let AnswerRecord { answer, delay_s, .. } = AnswerRecord::for_alarm(self.record(user), number)?;
        Some(ListedAnswer { answer, delay_s, by: self.answered_by.get(&user).copied().unwrap_or(0) })
    }

    /// The states that the roll call has had from the true time `from_ms` on.
    fn roll_calls_from(&self, from_ms: u64) -> impl Iterator<Item = &TrueRollCall> {
        let older = self.roll_calls.partition_point(|(since_ms, _)| *since_ms < from_ms);
        // The last of the older states still held at that time.
        self.roll_calls[older.saturating_sub(1)..].iter().filter_map(|(_, roll_call)| roll_call.as_ref())
    }

    /// Checks the acknowledgement of an answer for `member` to the alarm `number`, which was sent at `sent_ms` or later.
    pub(crate) fn check_acknowledged(&self, number: u64, member: u64, answer: AlarmAnswer, sent_ms: u64) -> Result<()> {
        let has_answer = |roll_call: &TrueRollCall| {
            let listed = roll_call.people.get(&member).copied().flatten();
            roll_call.number == number && listed.is_some_and(|listed| listed.answer == answer)
        };
        ensure!(
            self.roll_calls_from(sent_ms).any(has_answer),
            "no acknowledged answer is lost: {answer:?} of user {member} to alarm {number} is not in {:?}",
            self.roll_calls.last()
        );
        Ok(())
    }

    /// Checks a roll call that `reader` has asked for at the true time `asked_ms`.
    pub(crate) fn check_roll_call(&self, reader: u64, page: &RollCall, asked_ms: u64) -> Result<()> {
        // A node without a majority may be in any earlier state.
        let from_ms = if page.stale { 0 } else { asked_ms };
        let matching = Vec::from_iter(self.roll_calls_from(from_ms).filter(|roll_call| roll_call.is_shown_by(page)));
        ensure!(
            !matching.is_empty(),
            "a roll call has exactly the stored answers: {page:?} is not {:?}",
            self.roll_calls.last()
        );
        ensure!(
            matching.iter().any(|roll_call| roll_call.readers.contains(&reader)),
            "only moderators and the sender learn who needs help: user {reader} has {page:?}"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_an_answer_that_is_missing_older_than_its_write_or_for_another_alarm() {
        let state = |answer| {
            let people = BTreeMap::from([(2, Some(ListedAnswer { answer, delay_s: 0, by: 0 }))]);
            Some(TrueRollCall { number: 5, people, readers: BTreeSet::new() })
        };
        let roll_calls = vec![(10, state(AlarmAnswer::Safe)), (20, state(AlarmAnswer::NeedsHelp))];
        let history = AlarmHistory { roll_calls, ..AlarmHistory::default() };

        history.check_acknowledged(5, 2, AlarmAnswer::Safe, 15).unwrap();
        history.check_acknowledged(5, 2, AlarmAnswer::NeedsHelp, 25).unwrap();
        history.check_acknowledged(5, 2, AlarmAnswer::Safe, 25).unwrap_err();
        history.check_acknowledged(4, 2, AlarmAnswer::Safe, 15).unwrap_err();
        history.check_acknowledged(5, 3, AlarmAnswer::Safe, 15).unwrap_err();
    }
}
