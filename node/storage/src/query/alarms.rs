//! Queries of alarms: their open alerts, and whom they are pushed to (docs/adr/0079).

use chat_state::alarm::Alarm;
use chat_state::message::Message;
use chat_state::state::{Lookup as _, Person};
use wire::v2::alarm::{AlarmMode, AnswerRecord};
use wire::v2::notify::NotifyLevel;
use wire::v2::request::{Notify, ReadRollCall};

use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::tables::attendance;
use crate::tables::rows::{self, Prepared as _, sql, u64_at};

/// People whom a push about calls for help names.
const NAMED_CALLERS_MAX: usize = 3;

/// A device that has a push subscription, and its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Recipient {
    /// Id of the device.
    pub device: u64,
    /// Id of the user who owns it.
    pub user: u64,
}

/// The content of a push about an alarm, which is either ringing or has ended.
#[derive(Debug)]
pub struct AlarmAnnouncement {
    /// Id of the room.
    pub conversation: u64,
    /// Name of the room.
    pub room: String,
    /// The alarm.
    pub alarm: Alarm,
    /// The message of a ringing alarm; `None` after the end, or if it was deleted.
    pub message: Option<Message>,
    /// Who has raised a ringing alarm, or has ended it; `None` if no user has ended it.
    pub actor: Option<Person>,
}

/// The content of a push about the calls for help in a roll call.
#[derive(Debug)]
pub struct HelpAnnouncement {
    /// Id of the room.
    pub conversation: u64,
    /// Name of the room.
    pub room: String,
    /// The alarm.
    pub alarm: Alarm,
    /// Some of those who need help.
    pub people: Vec<Person>,
    /// Whether further people need help.
    pub more: bool,
}

impl StateReader {
    /// Returns the messages of the newest `count` open alerts of a room that `user` can see, the newest first. Returns
    /// `None` unless the user is a member.
    pub fn alerts(&self, user: u64, room: u64, count: usize) -> Result<Option<Vec<Message>>, QueryError> {
        let Some(joined) = self.joined(user, room)? else { return Ok(None) };
        let query = "SELECT number FROM alarms INDEXED BY open_alarms WHERE room = ?1 AND is_open AND number > ?2
                     ORDER BY number DESC LIMIT ?3";
        let numbers = self.find_all(query, [room, joined.own.floor, count as u64].map(sql), |row| u64_at(row, 0))?;
        let messages = numbers.into_iter().filter_map(|number| self.alarm_message(user, room, number).transpose());
        messages.collect::<Result<_, _>>().map(Some)
    }

    /// The message of an alarm, unless it was deleted with its sender's account or after a report.
    fn alarm_message(&self, user: u64, room: u64, number: u64) -> Result<Option<Message>, QueryError> {
        let query = "SELECT 1 FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
        let exists = self.find_one(query, [room, number].map(sql), |_| Ok(()))?.is_some();
        exists.then(|| self.message(user, room, number)).transpose()
    }

    /// Returns the subscribed devices of a room's members. Paused subscriptions are included, because an alarm overrides do
    /// not disturb. [`StateReader::alarm_announcement`] decides which of them get a push.
    pub fn alarm_recipients(&self, room: u64) -> Result<Vec<Recipient>, QueryError> {
        let query = "SELECT device, user FROM room_members CROSS JOIN push_subscriptions USING (user)
                     WHERE room = ?1 AND role >= 3";
        let recipient = |row: &rusqlite::Row<'_>| Ok(Recipient { device: u64_at(row, 0)?, user: u64_at(row, 1)? });
        Ok(self.connection.find_all(query, [sql(room)], recipient)?)
    }

    /// Returns what `user` is told at `now_ms` about the latest alarm of a room: that it is ringing, or that it has ended.
    ///
    /// Returns `None` if the user cannot see the alarm, is off duty, or has caused the news. While the alarm is open, it
    /// also returns `None` if the user has answered or cannot answer, and once the alarm has stopped ringing.
    pub fn alarm_announcement(
        &self,
        user: u64,
        conversation: u64,
        now_ms: u64,
    ) -> Result<Option<AlarmAnnouncement>, QueryError> {
        let Some(Joined { room, own, .. }) = self.joined(user, conversation)? else { return Ok(None) };
        let Some(alarm) = room.alarms.visible_above(own.floor) else { return Ok(None) };
        let actor = alarm.end.map_or(alarm.sender, |end| end.by);
        let is_off_duty =
            !room.alarms.incident.rings_everybody && self.has_muted(user, conversation, &alarm, now_ms)?;
        if actor == user || is_off_duty {
            return Ok(None);
        }

        let mut message = None;
        if alarm.end.is_none() {
            let answer = AnswerRecord::for_alarm(self.record(user, AnswerRecord::TABLE, conversation)?, alarm.number);
            let is_listed = attendance::get(&self.connection, conversation, alarm.number, user)?.is_some();
            if answer.is_some() || !is_listed || !alarm.is_ringing(now_ms) {
                return Ok(None);
            }
            message = self.alarm_message(user, conversation, alarm.number)?;
        }
        let actor = rows::person(&self.connection, actor)?;
        Ok(Some(AlarmAnnouncement { conversation, room: room.name, alarm, message, actor }))
    }

    /// Returns who needs help in the latest roll call of a room. Returns `None` if `user` may not learn that, or if nobody
    /// else does.
    pub fn help_announcement(&self, user: u64, conversation: u64) -> Result<Option<HelpAnnouncement>, QueryError> {
        let Some(Joined { room, .. }) = self.joined(user, conversation)? else { return Ok(None) };
        let wanted = ReadRollCall { conversation, needs_help: true, ..ReadRollCall::default() };
        let (Some(alarm), Ok(page)) = (room.alarms.latest, self.roll_call(user, &wanted, NAMED_CALLERS_MAX)?) else {
            return Ok(None);
        };
        let others = page.entries.into_iter().map(|entry| entry.person).filter(|person| person.user != user);
        let people = Vec::from_iter(others);
        let more = page.more;
        Ok((!people.is_empty()).then_some(HelpAnnouncement { conversation, room: room.name, alarm, people, more }))
    }

    /// Whether `user` has muted a room whose alarm needs only one answer.
    fn has_muted(&self, user: u64, room: u64, alarm: &Alarm, now_ms: u64) -> Result<bool, QueryError> {
        let choice = Notify::from_record(room, self.record(user, Notify::TABLE, room)?);
        Ok(alarm.settings.mode == AlarmMode::FirstAnswer && choice.level(now_ms) == NotifyLevel::Nothing)
    }

    /// Whether `user` can see the alarm with this `number` in a room.
    pub fn sees_alarm(&self, user: u64, room: u64, number: u64) -> Result<bool, QueryError> {
        Ok(self.joined(user, room)?.is_some_and(|joined| joined.own.floor < number))
    }
}
