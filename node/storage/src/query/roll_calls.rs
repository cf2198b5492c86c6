//! Queries of roll calls (docs/adr/0079).

use chat_state::alarm::{Alarm, AnswerCounts, Attendance};
use chat_state::features::blocks::Contact;
use chat_state::state::Person;
use node_base::tunables::cluster_version;
use wire::limits::ALARM_TEXT_BYTES_MAX;
use wire::replication::command::AlarmRefusal;
use wire::v2::alarm::{ALARM_PREFIX, AlarmAnswer, AlarmMode};
use wire::v2::request::ReadRollCall;
use wire::v2::room::Role;

use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::machine::progress::Progress;
use crate::tables::alarms;
use crate::tables::attendance::{self, ATTENDANCE, attendance_at};
use crate::tables::rows::{Prepared as _, capped, person_at, postcard_at, sql, u64_at};

/// Bytes of an alarm's message in a list of roll calls, which is all of one that a person has raised.
const TEXT_BYTES_MAX: usize = ALARM_PREFIX.len() + ALARM_TEXT_BYTES_MAX;

/// Whether the user of a row has a device with a push subscription.
const HAS_SUBSCRIPTION: &str =
    "EXISTS (SELECT 1 FROM push_subscriptions WHERE push_subscriptions.user = attendance.user)";

/// A part of a roll call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollCallPage {
    /// Number of the alarm's message.
    pub number: u64,
    /// Whether the roll call still takes answers. Otherwise who is offline now says nothing about it.
    pub is_live: bool,
    /// The figures of all pages together.
    pub counts: AnswerCounts,
    /// People by ascending id.
    pub entries: Vec<RollCallEntry>,
    /// Whether there are further pages.
    pub more: bool,
}

/// One person in a roll call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollCallEntry {
    /// The person, without a status line.
    pub person: Person,
    /// The person's answer.
    pub attendance: Attendance,
    /// Whether one of the person's devices has a push subscription.
    pub has_subscription: bool,
    /// Whether the reader may learn that the person is or was unreachable.
    pub shows_presence: bool,
}

/// An alarm in the list of a room's roll calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedRollCall {
    /// The alarm.
    pub alarm: Alarm,
    /// The beginning of its message; empty if that is gone, or hidden from the reader.
    pub text: String,
    /// The figures of its roll call.
    pub counts: AnswerCounts,
}

/// Somebody in a roll call who has not answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Missing {
    /// Id of the user.
    pub user: u64,
    /// Whether one of the user's devices has a push subscription.
    pub has_subscription: bool,
    /// See [`Attendance::is_unreachable`].
    pub is_unreachable: bool,
}

impl StateReader {
    /// Returns up to `count` people of a roll call, for `user`. The inner error says why the user may not read it.
    pub fn roll_call(
        &self,
        user: u64,
        wanted: &ReadRollCall,
        count: usize,
    ) -> Result<Result<RollCallPage, AlarmRefusal>, QueryError> {
        let room = wanted.conversation;
        let Some(joined) = self.joined(user, room)? else { return Ok(Err(AlarmRefusal::NoAlarm)) };
        let number = match self.readable_alarm(user, room, &joined, wanted.number)? {
            Ok(alarm) => alarm.number,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let is_live = joined.room.alarms.open().is_some_and(|open| open.number == number);

        let query = format!(
            "SELECT id, name, nickname, deleted_ms IS NULL, bot, {HAS_SUBSCRIPTION}, {ATTENDANCE},
                creator, picture, '' AS status
             FROM attendance CROSS JOIN users ON id = user
             WHERE room = ?1 AND number = ?2 AND user > ?3 AND (NOT ?4 OR answer = {needs_help})
             ORDER BY user LIMIT ?5",
            needs_help = AlarmAnswer::NeedsHelp.number(),
        );
        let params = (sql(room), sql(number), capped(wanted.after), wanted.needs_help, sql(count as u64 + 1));
        let mut entries = self.connection.find_all(&query, params, |row| {
            Ok(RollCallEntry {
                person: person_at(row, 0)?,
                has_subscription: row.get(5)?,
                attendance: attendance_at(row, 6)?,
                shows_presence: false,
            })
        })?;
        let more = entries.len() > count;
        entries.truncate(count);
        for entry in &mut entries {
            if entry.attendance.is_unreachable || (is_live && entry.attendance.answer.is_none()) {
                entry.shows_presence = self.may_reach(entry.person.user, user, Contact::Presence)?;
            }
        }
        let counts = attendance::counts(&self.connection, room, number)?;
        Ok(Ok(RollCallPage { number, is_live, counts, entries, more }))
    }

    /// The alarm with this `number`, or with 0 the latest, if `user` may read its roll call.
    fn readable_alarm(
        &self,
        user: u64,
        id: u64,
        Joined { room, own, .. }: &Joined,
        number: u64,
    ) -> Result<Result<Alarm, AlarmRefusal>, QueryError> {
        let latest = room.alarms.visible_above(own.floor).map(|alarm| alarm.number);
        let Some(number) = (number != 0).then_some(number).or(latest) else { return Ok(Err(AlarmRefusal::NoAlarm)) };
        let alarm = alarms::alarm(&self.connection, id, number)?;
        // A sender who waits for the first answer has to learn of it, even if a later alert has joined.
        let is_own_first_answer = alarm.is_some_and(|alarm| {
            alarm.sender == user && alarm.settings.mode == AlarmMode::FirstAnswer && room.lets_members_raise()
        });
        let is_in_charge = latest == Some(number) && room.is_in_charge(user, own.role);
        if own.role < Role::Moderator && !is_in_charge && !is_own_first_answer {
            return Ok(Err(AlarmRefusal::NotInCharge));
        }
        Ok(alarm.ok_or(AlarmRefusal::NoRollCall))
    }

    /// Returns up to `count` roll calls of a room whose numbers are below `before`, the newest first, and whether there are
    /// more. Returns `None` unless `user` is a moderator of the room.
    pub fn roll_calls(
        &self,
        user: u64,
        room: u64,
        before: u64,
        count: usize,
    ) -> Result<Option<(Vec<ListedRollCall>, bool)>, QueryError> {
        let Some(own) = self.joined(user, room)?.map(|joined| joined.own).filter(|own| own.role >= Role::Moderator)
        else {
            return Ok(None);
        };
        let query = "SELECT alarm, coalesce((SELECT substr(text, 1, ?5) FROM messages
                        WHERE conversation = room AND messages.number = alarms.number AND deleted = 0
                            AND messages.number > ?4), '')
                     FROM alarms WHERE room = ?1 AND number < ?2 ORDER BY number DESC LIMIT ?3";
        let params = [sql(room), capped(before), sql(count as u64 + 1), sql(own.floor), sql(TEXT_BYTES_MAX as u64)];
        let mut listed = self.connection.find_all(query, params, |row| {
            let alarm: Alarm = postcard_at(row, 0)?;
            let mut text: String = row.get(1)?;
            text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
            Ok(ListedRollCall { alarm, text, counts: attendance::counts(&self.connection, room, alarm.number)? })
        })?;
        let more = listed.len() > count;
        listed.truncate(count);
        Ok(Some((listed, more)))
    }

    /// Whether the latest entry was written by an earlier release than this one. Its alarms then have no roll calls yet.
    pub fn awaits_upgrade(&self) -> Result<bool, QueryError> {
        Ok(Progress::load(&self.connection)?.is_some_and(|progress| progress.cluster_version < cluster_version()))
    }

    /// The people in a roll call who have not answered.
    pub fn missing(&self, room: u64, number: u64) -> Result<Vec<Missing>, QueryError> {
        let query = format!(
            "SELECT user, {HAS_SUBSCRIPTION}, unreachable FROM attendance WHERE room = ?1 AND number = ?2 AND answer = 0"
        );
        Ok(self.connection.find_all(&query, [room, number].map(sql), |row| {
            Ok(Missing { user: u64_at(row, 0)?, has_subscription: row.get(1)?, is_unreachable: row.get(2)? })
        })?)
    }
}
