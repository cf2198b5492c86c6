//! Every stored post of a sensor is an alarm, unless it is a repeat or a recovery.
//!
//! A sensor is a bot or webhook that is a moderator of an alarm room. What a post reports comes from the client that has
//! written it, and not from its op in the log, so a mistake in the translation of a request is found too.

use anyhow::{Result, ensure};
use chat_state::alarm::Alarm;
use wire::limits::ALARM_RINGING_MS;
use wire::v2::alarm::{ALARM_PREFIX, AlarmMode};
use wire::v2::room::Role;

use super::Scope;
use crate::checks::alarm_model::history::{Fault, Update};
use crate::checks::messages::{Messages, Report};
use crate::checks::rows::{Posted, Row, has_import};
use crate::run_outcome::count;

/// Milliseconds after the end of an alarm in which its fault does not ring again (docs/user/alarms.md).
const QUIET_MS: u64 = 10 * 60 * 1000;

impl Scope<'_> {
    /// Checks that a new message rings if and only if it should.
    pub(super) fn check_alert(self, message: &Posted, messages: &Messages) -> Result<Option<Update>> {
        if message.is_from_alarm_request() {
            return self.check_requested_alert(message, messages);
        }
        let rings = self.has_alarm(message.number);
        let is_imported = has_import(self.rows) && message.time_ms != self.commands.time_ms;
        if !self.is_sensor(message.sender) || is_imported {
            ensure!(!rings, "an alarm is raised only by those who may: {message:?} rings in room {}", self.id);
            return Ok(None);
        }

        let fault = |name: &str| Fault { sender: message.sender, name: name.into() };
        let is_from_board = self.is_from_board() && self.author() == Some(message.sender);
        let fault = match messages.report_of(&message.text) {
            Some(Report::Resolved(key)) => {
                ensure!(!rings, "a recovery does not ring: {message:?} in room {}", self.id);
                count("alerts that are recoveries", 1);
                return Ok(Some(Update::FaultOver(fault(key))));
            }
            Some(Report::Firing(key)) => Some(fault(key)),
            Some(Report::Pressed) => None,
            None if is_from_board => None,
            None if message.references.reply_to != 0 => return Ok(None),
            None => Some(fault(&message.text)),
        };

        if let Some(earlier) = fault.as_ref().and_then(|fault| self.alarm_that_covers(fault)) {
            ensure!(!rings, "a repeat does not ring: {message:?} repeats {earlier:?} in room {}", self.id);
            count("alerts that are repeats", 1);
            return Ok(None);
        }
        ensure!(rings, "every alert rings unless it is a repeat: {message:?} is only a message in room {}", self.id);
        count("alerts that are presses", usize::from(fault.is_none()));
        Ok(fault.map(|fault| Update::FaultRang { fault, number: message.number }))
    }

    /// Checks the message of an `alarm` request. A repeat is refused, so it has no message.
    fn check_requested_alert(self, message: &Posted, messages: &Messages) -> Result<Option<Update>> {
        ensure!(
            self.has_alarm(message.number),
            "every alert rings unless it is a repeat: {message:?} is only a message in room {}",
            self.id
        );
        let Some(text) = message.text.strip_prefix(ALARM_PREFIX) else { return Ok(None) };
        let is_from_program = self.people.flags(message.sender).bot && !self.is_from_board();
        let (name, has_key) = match messages.report_of(&message.text) {
            Some(Report::Firing(key)) => (key, true),
            None if is_from_program => (text, false),
            Some(Report::Resolved(_) | Report::Pressed) | None => return Ok(None),
        };

        let fault = Fault { sender: message.sender, name: name.into() };
        // Without a key, the same text after an answer may be the second press of a button.
        let earlier = self.alarm_that_covers(&fault).filter(|earlier| has_key || earlier.end.is_none());
        ensure!(earlier.is_none(), "a repeat does not ring: {message:?} repeats {earlier:?} in room {}", self.id);
        Ok(Some(Update::FaultRang { fault, number: message.number }))
    }

    pub(super) fn is_sensor(self, user: u64) -> bool {
        self.room.row.alarms.settings.is_some()
            && self.people.flags(user).bot
            && self.room.membership(user).role >= Role::Moderator
    }

    /// Whether the group makes the message with this number an alarm.
    fn has_alarm(self, number: u64) -> bool {
        self.rows
            .iter()
            .any(|row| matches!(row, Row::Alarm { room, alarm } if *room == self.id && alarm.number == number))
    }

    /// The alarm that makes a report of `fault` a repeat. A fault is forgotten with the message and with the roll call.
    fn alarm_that_covers(self, fault: &Fault) -> Option<Alarm> {
        let known = self.room.alarms.alarm_of(fault).filter(|known| !known.is_erased)?;
        let alarm = known.alarm;
        let is_expired = alarm.number <= self.room.row.retention.floor;
        let has_message = !is_expired && self.room.message(alarm.number).is_some_and(|posted| posted.deleted.is_none());
        let now_ms = self.commands.time_ms;
        let is_recent = match alarm.end {
            Some(end) => now_ms.abs_diff(end.time_ms) < QUIET_MS,
            None if self.candidates(known).next().is_none() => false,
            None => alarm.settings.mode == AlarmMode::FirstAnswer || now_ms.abs_diff(alarm.time_ms) < ALARM_RINGING_MS,
        };
        (has_message && is_recent).then_some(alarm)
    }
}
