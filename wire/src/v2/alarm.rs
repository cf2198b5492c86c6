//! Alarms: messages that notify until they are answered (docs/wire.md, "Alarms", and docs/adr/0079).

#[cfg(doc)]
use super::Request;
use super::content::{messages, numbered};
use crate::limits::ALARM_RINGING_MS;

/// What the message of an alarm begins with, so that it stands out in the history and in clients that know no alarms.
pub const ALARM_PREFIX: &str = "🚨 ";

/// What the message of a drill begins with.
pub const DRILL_PREFIX: &str = "[Drill] ";

/// Table of the records that tell those in charge of a call for help. The key is the room, and the value changes with
/// every call.
pub const HELP_TABLE: &str = "alarm_help";

/// Table of the records of members who have joined a room while an alarm was open, and cannot answer it. The key is the
/// room, and the value is the [`Alarm::number`].
pub const LATECOMER_TABLE: &str = "alarm_late";

/// The text of an alarm's message without its prefix, for a place that already says what kind of alarm it is.
#[must_use]
pub fn without_prefix(text: &str, is_drill: bool) -> &str {
    text.trim_prefix(if is_drill { DRILL_PREFIX } else { ALARM_PREFIX })
}

numbered! {
    /// How the alarms of a room are answered.
    AlarmMode {
        /// Everybody says whether they are safe. The alarm lasts until somebody who is in charge ends it.
        RollCall = 1,
        /// The first answer ends the alarm. Members who have muted the room are off duty, and are notified only
        /// if nobody else would be.
        FirstAnswer = 2,
    }
}

numbered! {
    /// An answer to an alarm.
    AlarmAnswer {
        /// "I'm safe", in a roll call.
        Safe = 1,
        /// "I need help", in a roll call.
        NeedsHelp = 2,
        /// "I'm on it", which ends a first-answer alarm.
        OnIt = 3,
    }
}

impl AlarmMode {
    /// The answers that an alarm of this mode accepts.
    #[must_use]
    pub const fn answers(self) -> &'static [AlarmAnswer] {
        match self {
            Self::RollCall => &[AlarmAnswer::Safe, AlarmAnswer::NeedsHelp],
            Self::FirstAnswer => &[AlarmAnswer::OnIt],
        }
    }
}

messages! {
    /// An alarm of a room. Its text is that of its message. If an alarm was open when it was raised, it carries on the
    /// alerts of that one.
    #[derive(Copy, Eq)]
    Alarm as OwnedAlarm {
        /// Number of the alarm's message, which also identifies the alarm.
        number: u64,
        /// Id of the user who has raised it.
        sender: u64,
        /// Time at which it was raised, in milliseconds since 1970, UTC.
        time_ms: u64,
        /// Number of the [`AlarmMode`] that the room had at that time.
        mode: u64,
        /// Whether the members' devices must make no sound until it ends.
        silent: bool,
        /// Whether it is a drill.
        drill: bool,
        /// Time at which it has ended; 0 while it is open.
        ended_ms: u64,
        /// Id of the user who has ended it; 0 while it is open, or if no user has ended it.
        by: u64,
        /// Whether an answer of the user `by` has ended it.
        answered: bool,
        /// Number of earlier alerts that are open with it.
        earlier: u64,
        /// Number of the message of the oldest of those; 0 if there is none.
        first: u64,
        /// Id of the user who has raised the first alert, unless that is `sender`.
        in_charge: u64,
        /// Whether it also rings for those who have muted the room, because nobody is on duty.
        everybody: bool,
    }

    /// Content of [`Request::SetAlarms`].
    SetAlarms {
        /// Id of the room.
        conversation: u64,
        /// Number of an [`AlarmMode`]; 0 turns alarms off.
        mode: u64,
        /// Whether the room's alarms make no sound.
        silent: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Alarm`].
    RaiseAlarm<'a> {
        /// Id of the room.
        conversation: u64,
        /// What has happened, in at most [`crate::limits::ALARM_TEXT_BYTES_MAX`] bytes; empty for the room's name.
        text: &'a str => private,
        /// Whether it is a drill.
        drill: bool,
        /// The sender's name for what has happened. A repeat of an alert with this name does not ring again.
        key: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Answer`].
    AnswerAlarm {
        /// Id of the room.
        conversation: u64,
        /// [`Alarm::number`] of the alarm that the user has seen. The answer covers no later alert.
        number: u64,
        /// Number of an [`AlarmAnswer`].
        answer: u64,
        /// Id of the member for whom a moderator answers a roll call; 0 for the user's own answer.
        user: u64,
        /// Whether the moderator knows that `user` has asked for help. Otherwise "safe" does not replace that answer.
        helped: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::EndAlarm`].
    EndAlarm {
        /// Id of the room.
        conversation: u64,
        /// [`Alarm::number`] of the alarm.
        number: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::OpenAlerts`].
    ReadAlerts {
        /// Id of the room.
        conversation: u64,
    }
}

#[cfg(feature = "alloc")]
impl Copy for OwnedAlarm {}

impl Alarm {
    /// Whether the alarm has not ended.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        self.ended_ms == 0
    }

    /// Whether the alarm still notifies those who have not answered. `now_ms` is the cluster's time.
    #[must_use]
    pub const fn is_ringing(&self, now_ms: u64) -> bool {
        self.is_open() && (self.is_recent(now_ms) || self.mode == AlarmMode::FirstAnswer.number())
    }

    /// Whether the alarm is young enough to ring at full rate. After that, a first-answer alarm only reminds, every
    /// [`crate::limits::ALARM_REMINDER_MS`].
    #[must_use]
    pub const fn is_recent(&self, now_ms: u64) -> bool {
        // An alarm that is dated in the future, because the clocks were set back, must not ring until that date.
        now_ms.abs_diff(self.time_ms) < ALARM_RINGING_MS
    }

    /// Number of the message of the oldest alert that is open with this alarm, which may be its own.
    #[must_use]
    pub const fn oldest_alert(&self) -> u64 {
        if self.first == 0 { self.number } else { self.first }
    }

    /// Whether this alarm keeps an `other` one, or itself, from making a sound. A drill never silences a real alarm.
    #[must_use]
    pub const fn silences(&self, other: &Alarm) -> bool {
        self.is_open() && self.silent && (other.drill || !self.drill)
    }
}

/// A user's answer to an alarm, as a [`Record`](super::item::Record) holds it. The key of the record is the room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnswerRecord {
    /// [`Alarm::number`] of the alarm. The record says nothing about any other alarm.
    pub number: u64,
    /// The answer.
    pub answer: AlarmAnswer,
    /// Seconds from the alarm to the answer. The record holds at most three days.
    pub delay_s: u64,
}

impl AnswerRecord {
    /// Table of the records that have [`AnswerRecord::value`].
    pub const TABLE: &'static str = "answer";

    /// Table of the records with the id of the moderator who has given the answer for the user.
    pub const BY_TABLE: &'static str = "answer_by";

    /// Position of `number` in the value. The bits below hold the delay and the answer.
    pub const NUMBER_SHIFT: u32 = 20;

    /// The bits of the value that hold the answer.
    pub const ANSWER_MASK: u64 = 3;

    const DELAY_SHIFT: u32 = Self::ANSWER_MASK.count_ones();
    const DELAY_S_MAX: u64 = (1 << (Self::NUMBER_SHIFT - Self::DELAY_SHIFT)) - 1;

    /// Value of the record: `number * 2^20 + delay_s * 4 + answer`.
    #[must_use]
    pub fn value(self) -> u64 {
        let delay_s = self.delay_s.min(Self::DELAY_S_MAX);
        self.number << Self::NUMBER_SHIFT | delay_s << Self::DELAY_SHIFT | self.answer.number()
    }

    /// The answer in a record's value, if it is one to the alarm with this `number`.
    #[must_use]
    pub fn for_alarm(value: u64, number: u64) -> Option<Self> {
        if value >> Self::NUMBER_SHIFT != number {
            return None;
        }
        let answer = AlarmAnswer::from_number(value & Self::ANSWER_MASK)?;
        Some(Self { number, answer, delay_s: value >> Self::DELAY_SHIFT & Self::DELAY_S_MAX })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answer_counts_only_for_its_own_alarm() {
        let record = AnswerRecord { number: 7, answer: AlarmAnswer::NeedsHelp, delay_s: 42 };
        assert_eq!(AnswerRecord::for_alarm(record.value(), 7), Some(record));
        assert_eq!(AnswerRecord::for_alarm(record.value(), 8), None);
        assert_eq!(AnswerRecord::for_alarm(0, 0), None);
    }

    #[test]
    fn long_delay_is_capped_and_leaves_the_number_intact() {
        let late = AnswerRecord { number: 7, answer: AlarmAnswer::Safe, delay_s: u64::MAX };
        let read = AnswerRecord::for_alarm(late.value(), 7).unwrap();
        assert_eq!(read.delay_s, AnswerRecord::DELAY_S_MAX);
    }

    #[test]
    fn first_answer_alarm_rings_until_it_ends() {
        let alarm = Alarm { mode: AlarmMode::FirstAnswer.number(), ..Alarm::default() };
        assert!(alarm.is_ringing(100 * ALARM_RINGING_MS));
        assert!(!Alarm { ended_ms: 1, ..alarm }.is_ringing(1));
    }

    #[test]
    fn roll_call_rings_for_a_limited_time_or_until_it_ends() {
        let alarm = Alarm { time_ms: 5 * ALARM_RINGING_MS, ..Alarm::default() };
        assert!(alarm.is_ringing(6 * ALARM_RINGING_MS - 1));
        assert!(!alarm.is_ringing(6 * ALARM_RINGING_MS));
        assert!(!alarm.is_ringing(ALARM_RINGING_MS));
        assert!(!Alarm { ended_ms: alarm.time_ms, ..alarm }.is_ringing(alarm.time_ms));
    }
}
