//! Queries of alarms: the roll call, and whom an alarm is pushed to (docs/adr/0079).

use chat_state::alarm::{Alarm, AnswerCounts};
use chat_state::features::blocks::Contact;
use chat_state::message::Message;
use chat_state::state::{Lookup as _, Person};
use wire::replication::command::AlarmRefusal;
use wire::v2::alarm::{AlarmMode, AnswerRecord};
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::tables::alarms::{self, roll_call_clauses};
use crate::tables::rows::{self, Prepared as _, capped, person_at, sql, u64_at};

/// A part of the roll call of a room's latest alarm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollCallPage {
    /// Number of the alarm's message.
    pub number: u64,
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
    /// The person's answer, if there is one.
    pub answer: Option<AnswerRecord>,
    /// Id of the moderator who has given the answer for the person; 0 for none.
    pub answered_by: u64,
    /// Whether one of the person's devices has a push subscription.
    pub has_subscription: bool,
    /// Whether the reader may learn that the person is offline. It is set only for a person without an answer, and
    /// only while the alarm is open, because who is offline afterwards says nothing about the alarm.
    pub shows_presence: bool,
}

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
    /// The message of a ringing alarm; `None` after the end.
    pub message: Option<Message>,
    /// Who has raised a ringing alarm, or has ended it; `None` if no user has ended it.
    pub actor: Option<Person>,
}

impl StateReader {
    /// Returns up to `count` people of a room's roll call whose ids are above `after`, for `user`.
    ///
    /// The inner error says why the user may not read it.
    pub fn roll_call(
        &self,
        user: u64,
        room: u64,
        after: u64,
        count: usize,
    ) -> Result<Result<RollCallPage, AlarmRefusal>, QueryError> {
        let Some(joined) = self.joined(user, room)? else { return Ok(Err(AlarmRefusal::NoAlarm)) };
        let Some(alarm) = joined.room.alarms.visible_above(joined.own.floor) else {
            return Ok(Err(AlarmRefusal::NoAlarm));
        };
        if !alarm.is_managed_by(user, joined.own.role) {
            return Ok(Err(AlarmRefusal::NotInCharge));
        }

        let query = format!(
            "SELECT id, users.name, nickname, 1, bot, coalesce(answer.value, 0),
                coalesce((SELECT value FROM records WHERE owner = id AND name = '{by_table}' AND key = ?1), 0),
                EXISTS (SELECT 1 FROM push_subscriptions WHERE push_subscriptions.user = id),
                creator, picture, '' AS status
             {clauses} AND user > ?4 ORDER BY user LIMIT ?5",
            by_table = AnswerRecord::BY_TABLE,
            clauses = roll_call_clauses(),
        );
        let params = (sql(room), sql(alarm.number), sql(alarm.id), capped(after), sql(count as u64 + 1));
        let mut entries = self.connection.find_all(&query, params, |row| {
            let answer = AnswerRecord::for_alarm(u64_at(row, 5)?, alarm.number);
            Ok(RollCallEntry {
                person: person_at(row, 0)?,
                answer,
                answered_by: if answer.is_some() { u64_at(row, 6)? } else { 0 },
                has_subscription: row.get(7)?,
                shows_presence: false,
            })
        })?;
        let more = entries.len() > count;
        entries.truncate(count);
        for entry in entries.iter_mut().filter(|entry| entry.answer.is_none() && alarm.end.is_none()) {
            entry.shows_presence = self.may_reach(entry.person.user, user, Contact::Presence)?;
        }
        let counts = alarms::answer_counts(&self.connection, room, &alarm)?;
        Ok(Ok(RollCallPage { number: alarm.number, counts, entries, more }))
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
    /// also returns `None` once the user has answered or the alarm has stopped ringing.
    pub fn alarm_announcement(
        &self,
        user: u64,
        conversation: u64,
        now_ms: u64,
    ) -> Result<Option<AlarmAnnouncement>, QueryError> {
        let Some(Joined { room, own, .. }) = self.joined(user, conversation)? else { return Ok(None) };
        let Some(alarm) = room.alarms.visible_above(own.floor) else { return Ok(None) };
        let actor = alarm.end.map_or(alarm.sender, |end| end.by);
        if actor == user || self.is_off_duty(user, conversation, &alarm, now_ms)? {
            return Ok(None);
        }

        let mut message = None;
        if alarm.end.is_none() {
            let answer = AnswerRecord::for_alarm(self.record(user, AnswerRecord::TABLE, conversation)?, alarm.number);
            if answer.is_some() || !alarm.is_ringing(now_ms) {
                return Ok(None);
            }
            message = Some(self.message(user, conversation, alarm.number)?);
        }
        let actor = rows::person(&self.connection, actor)?;
        Ok(Some(AlarmAnnouncement { conversation, room: room.name, alarm, message, actor }))
    }

    /// Whether `user` has muted a room whose alarm needs only one answer.
    fn is_off_duty(&self, user: u64, room: u64, alarm: &Alarm, now_ms: u64) -> Result<bool, QueryError> {
        let choice = Notify::from_record(room, self.record(user, Notify::TABLE, room)?);
        Ok(alarm.settings.mode == AlarmMode::FirstAnswer && choice.level(now_ms) == NotifyLevel::Nothing)
    }

    /// Whether `user` can see the alarm with this `number` in a room.
    pub fn sees_alarm(&self, user: u64, room: u64, number: u64) -> Result<bool, QueryError> {
        Ok(self.joined(user, room)?.is_some_and(|joined| joined.own.floor < number))
    }
}
