//! Invariants of alarms (docs/adr/0079).
//!
//! Three checks together show that no acknowledged answer is lost, and that none counts for another alarm:
//!
//! * [`check_rows`]: an answer is stored only by a command that names the open alarm.
//! * [`AlarmHistory::check_acknowledged`]: an acknowledged answer was in the roll call of its alarm.
//! * [`AlarmHistory::check_roll_call`]: a node reports the roll call that follows from the stored answers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use chat_state::alarm::Alarm;
use chat_state::features::{AnswerAlarm, RaiseAlarm};
use client_core::model::alarm::RollCall;
use wire::replication::op::Auth;
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;

use super::admin::Administration;
use super::rooms::{RoomHistory, Rooms};
use super::rows::{Commands, Row};

/// An answer as the roll call shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ListedAnswer {
    answer: AlarmAnswer,
    delay_s: u64,
    /// Id of the moderator who has given it; 0 for the person's own answer.
    by: u64,
}

/// The roll call of a room's latest alarm at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
struct TrueRollCall {
    number: u64,
    /// The people in it, by user id.
    people: BTreeMap<u64, Option<ListedAnswer>>,
    /// Ids of the users who may read it.
    readers: BTreeSet<u64>,
}

impl TrueRollCall {
    /// The current roll call of a room; `None` if the room has had no alarm, or is deleted.
    fn of(room: &RoomHistory, administration: &Administration) -> Option<TrueRollCall> {
        let alarm = room.row.alarms.latest.filter(|_| !room.is_gone())?;
        let mut people = BTreeMap::new();
        let mut readers = BTreeSet::new();
        for (user, role) in room.members() {
            let membership = room.membership(user);
            let flags = administration.accounts[&user].flags;
            let answer = room.alarms.answer(user, alarm.number);
            let is_expected = membership.joined < alarm.id && !flags.suspended;
            if !flags.bot && (is_expected || answer.is_some()) {
                people.insert(user, answer);
            }
            if membership.floor < alarm.number && (role >= Role::Moderator || user == alarm.sender) {
                readers.insert(user);
            }
        }
        Some(TrueRollCall { number: alarm.number, people, readers })
    }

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

    fn answer(&self, user: u64, number: u64) -> Option<ListedAnswer> {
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

/// Checks the alarms after a group of rows was recorded, and records the roll calls that have changed.
pub(crate) fn record_roll_calls(rooms: &mut Rooms, administration: &Administration, true_ms: u64) -> Result<()> {
    for (id, room) in rooms.all.iter_mut().filter(|(_, room)| room.row.alarms.latest.is_some()) {
        if let Some(alarm) = room.row.alarms.open().filter(|_| !room.is_gone()) {
            let has_message = administration.messages.contains_key(&(*id, alarm.number));
            ensure!(
                has_message && room.row.alarms.settings.is_some(),
                "an alarm ends with its message, and when alarms are turned off: room {id} has {:?}",
                room.row.alarms
            );
        }
        let current = TrueRollCall::of(room, administration);
        if room.alarms.roll_calls.last().is_none_or(|(_, last)| *last != current) {
            room.alarms.roll_calls.push((true_ms, current));
        }
    }
    Ok(())
}

/// Checks the alarms and answers in one group of rows ([`super::rows::groups`]). `rooms` must not have them yet.
pub(crate) fn check_rows(
    rows: &[Row],
    commands: &Commands<'_>,
    rooms: &Rooms,
    administration: &Administration,
) -> Result<()> {
    let group = Group { rows, commands, administration };
    // A webhook's post has no sequence number, so an alarm and its answer can be in the same group.
    let mut changed = BTreeMap::new();
    for row in rows {
        let (&Row::Room { id, .. } | &Row::Answer { room: id, .. }) = row else { continue };
        let Some(room) = rooms.all.get(&id) else { continue };
        let latest = changed.entry(id).or_insert(room.row.alarms.latest);
        if let Row::Room { room: new, .. } = row {
            group.check_alarm(id, room, *latest, new.alarms.latest)?;
            *latest = new.alarms.latest;
        } else if let Row::Answer { user, value, .. } = *row {
            group.check_answer(id, room, *latest, user, value)?;
        }
    }
    Ok(())
}

struct Group<'a> {
    rows: &'a [Row],
    /// All commands of the entry.
    commands: &'a Commands<'a>,
    administration: &'a Administration,
}

impl Group<'_> {
    /// The user who has made a write, if it is from the device whose idempotent write ends this group.
    fn author(&self, auth: Auth) -> Option<u64> {
        match (auth, self.rows.last()) {
            (Auth::Sequenced { device, .. }, Some(&Row::End { writer })) if device == writer => {
                self.administration.owner_of(device)
            }
            _ => None,
        }
    }

    /// Checks a change of the latest alarm of the room `id`.
    fn check_alarm(&self, id: u64, room: &RoomHistory, before: Option<Alarm>, after: Option<Alarm>) -> Result<()> {
        let Some(alarm) = after.filter(|_| after != before) else { return Ok(()) };
        if let Some(before) = before.filter(|before| before.number >= alarm.number) {
            ensure!(before == Alarm { end: None, ..alarm }, "an alarm changes only by ending: {before:?} is {alarm:?}");
            return Ok(());
        }

        let is_its_message = |row: &Row| {
            matches!(row, Row::Message { conversation, message } if *conversation == id
                && (message.id, message.number, message.sender) == (alarm.id, alarm.number, alarm.sender)
                && message.references.mentions.contains(&MENTION_ALL))
        };
        ensure!(self.rows.iter().any(is_its_message), "an alarm is a message that mentions everybody: {alarm:?}");

        let is_moderator = room.membership(alarm.sender).role >= Role::Moderator;
        let is_from_sensor = is_moderator && self.administration.accounts[&alarm.sender].flags.bot;
        let is_requested = self.commands.writes::<RaiseAlarm<'_>>().any(|(auth, op)| {
            self.author(auth) == Some(alarm.sender) && op.room == id && op.is_drill == alarm.is_drill
        });
        ensure!(
            is_from_sensor || (is_requested && (is_moderator || !room.row.public)),
            "an alarm is raised only by those who may: {alarm:?} in room {id}"
        );
        ensure!(
            !alarm.is_drill || before.is_none_or(|before| before.is_drill || before.end.is_some()),
            "a drill replaces no real alarm: {alarm:?} follows {before:?}"
        );
        Ok(())
    }

    /// Checks a new `value` of the answer record of `user` for the room `id`.
    fn check_answer(&self, id: u64, room: &RoomHistory, latest: Option<Alarm>, user: u64, value: u64) -> Result<()> {
        let open = latest.filter(|alarm| alarm.end.is_none());
        let record = open.and_then(|alarm| AnswerRecord::for_alarm(value, alarm.number));
        let record = record.with_context(|| format!("only an open alarm is answered: {value:#x} for {latest:?}"))?;

        let author = self.commands.writes::<AnswerAlarm>().find_map(|(auth, op)| {
            let author = self.author(auth)?;
            let is_same = op.room == id && op.number == record.number && op.answer == record.answer;
            (is_same && op.member.unwrap_or(author) == user).then_some(author)
        });
        let author = author
            .with_context(|| format!("an answer counts only for its own alarm: nobody gave {record:?} for {user}"))?;
        ensure!(
            author == user || room.membership(author).role >= Role::Moderator,
            "only moderators answer for others: user {author} has for {user} in room {id}"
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
