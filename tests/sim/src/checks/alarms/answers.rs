//! What may change a line of a roll call, and the record that silences a person's devices.

use anyhow::{Context, Result, ensure};
use chat_state::alarm::{Alarm, Attendance};
use chat_state::features::{AnswerAlarm, NoteUnreachable};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::alarm::{AlarmAnswer, AnswerRecord};
use wire::v2::room::Role;

use super::Scope;
use crate::checks::alarm_model::history::Update;
use crate::checks::rows::Row;
use crate::run_outcome::count;

impl Scope<'_> {
    /// Checks the `new` line of `user` in the roll call of the alarm with this `number`.
    pub(super) fn check_attendance(self, number: u64, user: u64, new: Attendance) -> Result<Update> {
        let id = self.id;
        let open = self.room.alarms.open().find(|open| open.alarm.number == number);
        let open =
            open.with_context(|| format!("only an open alarm is answered: {new:?} for {number} of room {id}"))?;
        let old = open.people.get(&user).copied();
        let old =
            old.with_context(|| format!("a roll call has the members of its start: {user} is not in {open:?}"))?;

        match new.answer {
            Some(answer) => {
                let expected = self.line_after(answer, open.alarm, user, old)?;
                ensure!(new == expected, "a roll call has exactly the stored answers: {new:?} is not {expected:?}");
                if answer == AlarmAnswer::NeedsHelp {
                    self.check_help_is_announced(open.alarm, user)?;
                }
            }
            None => self.check_unreachable(number, user, old, new)?,
        }
        Ok(Update::Attendance { number, user, attendance: new })
    }

    /// Checks that somebody who may has given `answer` for `user`. Returns the line that follows from it.
    fn line_after(self, answer: AlarmAnswer, alarm: Alarm, user: u64, old: Attendance) -> Result<Attendance> {
        let is_newest = self.room.alarms.newest_open().is_some_and(|newest| newest.alarm == alarm);
        let counts_here = |op: &AnswerAlarm| match answer {
            // A call for help also holds for the alerts that have joined while it was on its way.
            AlarmAnswer::NeedsHelp => is_newest && self.room.alarms.is_open(op.number),
            AlarmAnswer::Safe => is_newest && op.number == alarm.number,
            AlarmAnswer::OnIt => op.number == alarm.number,
        };
        let requests = Vec::from_iter(self.answers_for(user).filter(|op| op.answer == answer).filter(counts_here));
        ensure!(
            !requests.is_empty() && alarm.settings.mode.answers().contains(&answer),
            "an answer counts only for its own alarm: nobody gave {answer:?} for user {user} to {alarm:?}"
        );
        count("alarm answers to an earlier alert", usize::from(!is_newest || requests[0].number != alarm.number));

        let author = self.check_respondent(user)?;
        let is_own = author == user;
        if !is_own {
            ensure!(
                self.is_audited(AdminAct::AnswerFor, author),
                "an answer for another is audited: {author} for {user}"
            );
            ensure!(
                old.answer != Some(AlarmAnswer::NeedsHelp) || requests.iter().any(|op| op.was_helped),
                "no call for help is erased unseen: user {author} has marked {user} as safe in {alarm:?}"
            );
        }
        Ok(Attendance {
            answer: Some(answer),
            delay_s: self.commands.time_ms.saturating_sub(alarm.time_ms) / 1000,
            by: if is_own { 0 } else { author },
            has_called_for_help: old.has_called_for_help || answer == AlarmAnswer::NeedsHelp,
            is_unreachable: old.is_unreachable && !is_own,
        })
    }

    /// Checks a line without an answer. Only a node may change it, and only in whether the person is unreachable.
    fn check_unreachable(self, number: u64, user: u64, old: Attendance, new: Attendance) -> Result<()> {
        ensure!(
            new == Attendance { is_unreachable: new.is_unreachable, ..old },
            "no acknowledged answer is lost: the line {old:?} of user {user} becomes {new:?}"
        );
        let is_noted = self.commands.writes::<NoteUnreachable>().any(|(auth, op)| {
            auth == Auth::Operator
                && op.room == self.id
                && op.number == number
                && op.people.contains(&(user, new.is_unreachable))
        });
        ensure!(is_noted, "only a node notes who is unreachable: user {user} in {number} of room {}", self.id);
        count("alarm roll call lines marked as unreachable", usize::from(new.is_unreachable));
        Ok(())
    }

    /// Checks a new `value` of the answer record of `user`.
    pub(super) fn check_answer_record(self, user: u64, value: u64) -> Result<()> {
        if value == 0 {
            let erases_it = |row: &Row| {
                matches!(*row, Row::RollCallErased { room, number }
                    if room == self.id && self.room.alarms.answer_record(user, number).is_some())
            };
            ensure!(self.rows.iter().any(erases_it), "no acknowledged answer is lost: user {user} in room {}", self.id);
            return Ok(());
        }
        let record = self.room.alarms.open().find_map(|open| AnswerRecord::for_alarm(value, open.alarm.number));
        let record =
            record.with_context(|| format!("only an open alarm is answered: {value:#x} in room {}", self.id))?;
        self.check_record_was_given(user, record)
    }

    pub(super) fn check_record_was_given(self, user: u64, record: AnswerRecord) -> Result<()> {
        ensure!(
            self.answers_for(user).any(|op| op.number == record.number && op.answer == record.answer),
            "an answer counts only for its own alarm: nobody gave {record:?} for {user}"
        );
        self.check_respondent(user).map(drop)
    }

    /// The answers that the author of the group has sent in the name of `user`.
    fn answers_for(self, user: u64) -> impl Iterator<Item = AnswerAlarm> {
        self.requests::<AnswerAlarm>().filter(move |op| op.room == self.id && op.member.or(self.author()) == Some(user))
    }

    /// Checks that the author of the group may answer for `user`, and returns the author's id.
    fn check_respondent(self, user: u64) -> Result<u64> {
        let author = self.author().context("an answer counts only for its own alarm: this one has no author")?;
        let role_min = if author == user { Role::Member } else { Role::Moderator };
        ensure!(
            self.room.membership(author).role >= role_min,
            "only moderators answer for others: user {author} has for {user} in room {}",
            self.id
        );
        Ok(author)
    }
}
