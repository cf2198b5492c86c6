//! What push notifications announce, and to whom (docs/adr/0066).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chat_state::message::Message;
use chat_state::push::Subscription;
use chat_state::state::Person;
use rusqlite::Row;
use wire::v2::item::is_mentioned;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::{Block, Notify, QuietHours};

use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, sql, u64_at};
use crate::tables::{details, records};

/// Messages in one batch of [`StateReader::activity`].
const BATCH_MESSAGES_MAX: u64 = 16_384;

/// Messages that are searched for one that is neither the user's own nor blocked.
const LOOK_BACK_MAX: usize = 256;

/// The new messages and mentions of one conversation.
#[derive(Debug, Default)]
pub struct Activity {
    /// Numbers of the first and the last new message; `None` if there are only edits.
    pub numbers: Option<RangeInclusive<u64>>,
    /// The mentions of each user id, and of [`wire::v2::item::MENTION_ALL`].
    pub mentions: BTreeMap<u64, Vec<Mention>>,
}

/// A message with a new mention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mention {
    /// Number of the message.
    pub number: u64,
    /// Whether an edit has added the mention, which is then news even if the message was read.
    pub is_edit: bool,
}

/// A subscribed device of a conversation's member.
#[derive(Debug, Clone, Copy)]
pub struct Subscriber {
    /// Id of the device.
    pub device: u64,
    /// Id of its user.
    pub user: u64,
    /// The user sees no message up to this number.
    floor: u64,
    /// Number of the last message that the user has read.
    pub read: u64,
    /// The level in effect, after mute and quiet hours.
    pub level: NotifyLevel,
}

/// The content of a push.
#[derive(Debug)]
pub struct Announcement {
    /// Id of its receiver.
    pub user: u64,
    /// The message.
    pub message: Message,
    /// Its sender.
    pub sender: Person,
    /// Name of its room; `None` in a direct conversation.
    pub room: Option<String>,
}

impl StateReader {
    /// The subscription of a device.
    pub fn subscription(&self, device: u64) -> Result<Option<Subscription>, QueryError> {
        let query = "SELECT endpoint, keys, paused, silent, hide_text FROM push_subscriptions WHERE device = ?1";
        let found = self.connection.find_one(query, [sql(device)], |row| row.try_into())?;
        Ok(found.map(|(endpoint, keys, is_paused, is_silent, hides_text)| Subscription {
            endpoint,
            keys,
            is_paused,
            is_silent,
            hides_text,
        }))
    }

    /// Number of subscriptions.
    pub fn subscription_count(&self) -> Result<u64, QueryError> {
        Ok(self.connection.count("SELECT count(*) FROM push_subscriptions", [])?)
    }

    /// The activity by conversation in the changes above `after`, without notices and whatever is older than
    /// `since_ms`. Also returns the last change that was read, which is `upto` unless the batch is full.
    pub fn activity(&self, after: u64, upto: u64, since_ms: u64) -> Result<(BTreeMap<u64, Activity>, u64), QueryError> {
        let db = &self.connection;
        let mut found = BTreeMap::<u64, Activity>::new();
        let end = "SELECT id FROM messages WHERE id > ?1 AND id <= ?2 ORDER BY id LIMIT 1 OFFSET ?3";
        let upto = db.find_one(end, [after, upto, BATCH_MESSAGES_MAX].map(sql), |row| u64_at(row, 0))?.unwrap_or(upto);
        let bounds = [after, upto, since_ms].map(sql);
        let messages = "SELECT conversation, number FROM messages
            WHERE id > ?1 AND id <= ?2 AND time_ms >= ?3 AND sender <> 0 ORDER BY id";
        for (conversation, number) in db.find_all(messages, bounds, |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)))? {
            let numbers = &mut found.entry(conversation).or_default().numbers;
            *numbers = Some(numbers.as_ref().map_or(number, |known| *known.start())..=number);
        }
        let mention = |row: &Row<'_>| {
            Ok((
                u64_at(row, 0)?,
                Mention { number: u64_at(row, 1)?, is_edit: row.get(3)? },
                details::list_at::<u64>(row, 2)?,
            ))
        };
        let mut mentions = db.find_all(
            "SELECT conversation, number, new_mentions, true FROM details INDEXED BY details_by_edit
             WHERE edited > 0 AND edited > ?1 AND mentioned > ?1 AND mentioned <= ?2 AND edited_ms >= ?3",
            bounds,
            mention,
        )?;
        for (&conversation, numbers) in found.iter().filter_map(|(id, activity)| Some((id, activity.numbers.as_ref()?)))
        {
            mentions.extend(db.find_all(
                "SELECT conversation, number, mentions, false FROM details
                 WHERE conversation = ?1 AND number BETWEEN ?2 AND ?3 AND mentions IS NOT NULL",
                [conversation, *numbers.start(), *numbers.end()].map(sql),
                mention,
            )?);
        }
        for (conversation, mention, users) in mentions {
            for user in users {
                found.entry(conversation).or_default().mentions.entry(user).or_default().push(mention);
            }
        }
        Ok((found, upto))
    }

    /// The subscribers in a conversation that are not paused, or only one `device` among them.
    pub fn subscribers(
        &self,
        conversation: u64,
        device: Option<u64>,
        now_ms: u64,
    ) -> Result<Vec<Subscriber>, QueryError> {
        let members = match self.room_name_and_size(conversation)? {
            Some(_) => "(SELECT user, floor, read_mark FROM room_members WHERE room = ?1 AND role >= 3)",
            None => "(SELECT user, cleared AS floor, read_mark FROM members WHERE conversation = ?1)",
        };
        let join = match device {
            Some(_) => format!("push_subscriptions CROSS JOIN {members} USING (user) WHERE device = ?2"),
            None => format!("{members} CROSS JOIN push_subscriptions USING (user) WHERE ?2 IS NULL"),
        };
        let record = |table, key| {
            format!("coalesce((SELECT value FROM records WHERE owner = user AND name = '{table}' AND key = {key}), 0)")
        };
        let notify = record(Notify::TABLE, "?1");
        let quiet = record(QuietHours::TABLE, "0");
        let query = format!("SELECT device, user, floor, read_mark, {notify}, {quiet} FROM {join} AND paused = 0");
        Ok(self.connection.find_all(&query, (sql(conversation), device.map(sql)), |row| {
            let level = match QuietHours::from_record(u64_at(row, 5)?).contain(now_ms) {
                true => NotifyLevel::Nothing,
                false => Notify::from_record(conversation, u64_at(row, 4)?).level(now_ms),
            };
            Ok(Subscriber {
                device: u64_at(row, 0)?,
                user: u64_at(row, 1)?,
                floor: u64_at(row, 2)?,
                read: u64_at(row, 3)?,
                level,
            })
        })?)
    }

    /// Name and number of members of a room; `None` for a direct conversation or a deleted room.
    pub fn room_name_and_size(&self, id: u64) -> Result<Option<(String, u64)>, QueryError> {
        let query = "SELECT name, size FROM rooms WHERE id = ?1 AND state <> 2";
        Ok(self.connection.find_one(query, [sql(id)], |row| Ok((row.get(0)?, u64_at(row, 1)?)))?)
    }

    /// What a device is to be told now: the last of the `mentions`, or else the newest of the `numbers`, that its user
    /// may see, has not read, and wants to hear of.
    pub fn announcement(
        &self,
        (device, conversation): (u64, u64),
        numbers: Option<&RangeInclusive<u64>>,
        mentions: &[Mention],
        now_ms: u64,
    ) -> Result<Option<Announcement>, QueryError> {
        let Some(Subscriber { user, floor, read, level, .. }) =
            self.subscribers(conversation, Some(device), now_ms)?.pop()
        else {
            return Ok(None);
        };
        // Messages that have expired are deleted only some seconds later.
        let floor = self.joined(user, conversation)?.map_or(floor, |joined| joined.own.floor);
        let mentions = mentions.iter().rev().filter(|it| it.is_edit || it.number > read).map(|it| (it.number, true));
        let others = numbers.cloned().into_iter().flatten().rev().take(LOOK_BACK_MAX).filter(|&number| number > read);
        let candidates = mentions.chain(others.map(|number| (number, false)));
        for (number, is_mention) in
            candidates.filter(|&(number, is_mention)| number > floor && level.admits(is_mention))
        {
            let query = "SELECT sender FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
            let sender = self.connection.find_one(query, [conversation, number].map(sql), |row| u64_at(row, 0))?;
            if let Some(sender) = sender.filter(|&sender| sender != 0 && sender != user)
                && records::value(&self.connection, user, Block::TABLE, sender)? == 0
                && let Some(sender) = rows::person(&self.connection, sender)?
                && let message = self.message(user, conversation, number)?
                && (!is_mention || is_mentioned(&message.details.references.mentions, user))
            {
                let room = self.room_name_and_size(conversation)?.map(|(name, _)| name);
                return Ok(Some(Announcement { user, message, sender, room }));
            }
        }
        Ok(None)
    }
}
