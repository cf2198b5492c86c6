//! Queries for push notifications: which messages are new, which devices are notified, and what a notification shows
//! (docs/adr/0066).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chat_state::features::blocks::Contact;
use chat_state::message::Message;
use chat_state::push::Subscription;
use chat_state::state::Person;
use rusqlite::{Connection, Row};
use wire::v2::item::is_mentioned;
use wire::v2::notify::{NotifyLevel, QuietPeriod};
use wire::v2::request::Notify;

use super::{QueryError, StateReader};
use crate::tables::details;
use crate::tables::rows::{self, Prepared as _, sql, u64_at};
use crate::time_zones::is_quiet;

/// Number of messages after which one call of [`StateReader::activity`] stops, so that each call takes a bounded time.
const BATCH_MESSAGES_MAX: u64 = 16_384;

/// Maximum number of new messages that are examined to find one to show in a notification. The newest messages may be
/// unsuitable because they come from the user or from a blocked sender.
const LOOK_BACK_MAX: usize = 256;

/// The new messages and mentions of one conversation.
#[derive(Debug, Default)]
pub struct Activity {
    /// The range from the first to the last new message number; `None` if the conversation only has edits.
    pub numbers: Option<RangeInclusive<u64>>,
    /// The new mentions, keyed by the id of the mentioned user. Mentions of `@all` are under
    /// [`wire::v2::item::MENTION_ALL`].
    pub mentions: BTreeMap<u64, Vec<Mention>>,
}

/// A message with a new mention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mention {
    /// Number of the message in its conversation.
    pub number: u64,
    /// Whether an edit has added the mention. Such a mention notifies the user even if they have already read the
    /// message.
    pub is_edit: bool,
}

/// A device that has a push subscription, and whose user is a member of a given conversation.
#[derive(Debug, Clone, Copy)]
pub struct Subscriber {
    /// Id of the device.
    pub device: u64,
    /// Id of the user who owns the device.
    pub user: u64,
    /// Messages up to this number are hidden from the user.
    floor: u64,
    /// Number of the last message that the user has read.
    pub read: u64,
    /// Which messages currently notify the user, taking muting and quiet hours into account.
    pub level: NotifyLevel,
}

/// The content of one push notification.
#[derive(Debug)]
pub struct Announcement {
    /// Id of the user who receives the notification.
    pub user: u64,
    /// The message that the notification shows.
    pub message: Message,
    /// The sender of the message.
    pub sender: Person,
    /// Name of the room that contains the message; `None` in a direct conversation.
    pub room: Option<String>,
}

impl StateReader {
    /// Returns the push subscription of a device, or `None` if the device has none.
    pub fn subscription(&self, device: u64) -> Result<Option<Subscription>, QueryError> {
        let query = "SELECT endpoint, keys, paused, silent, hide_text FROM push_subscriptions WHERE device = ?1";
        Ok(self.connection.find_one(query, [sql(device)], |row| {
            Ok(Subscription {
                endpoint: row.get(0)?,
                keys: row.get(1)?,
                is_paused: row.get(2)?,
                is_silent: row.get(3)?,
                hides_text: row.get(4)?,
            })
        })?)
    }

    /// Returns the number of push subscriptions in the cluster, including paused ones.
    pub fn subscription_count(&self) -> Result<u64, QueryError> {
        Ok(self.connection.count("SELECT count(*) FROM push_subscriptions", [])?)
    }

    /// Returns the new messages and mentions, by conversation id, whose change numbers are above `after` and at most
    /// `upto`. Notices are left out, and so are messages and edits from before `since_ms` (milliseconds since 1970).
    ///
    /// The second value is the last change number that was covered. It is less than `upto` if the range holds more
    /// messages than one batch ([`BATCH_MESSAGES_MAX`]), and the caller then continues from there.
    pub fn activity(&self, after: u64, upto: u64, since_ms: u64) -> Result<(BTreeMap<u64, Activity>, u64), QueryError> {
        let db = &self.connection;
        let batch = Batch::starting_after(db, after, upto, since_ms)?;
        let new_messages = batch.new_messages(db)?;

        let mut mention_rows = batch.mentions_added_by_edits(db)?;
        let mut activities = BTreeMap::<u64, Activity>::new();
        for (conversation, numbers) in new_messages {
            mention_rows.extend(mentions_in_messages(db, conversation, &numbers)?);
            activities.entry(conversation).or_default().numbers = Some(numbers);
        }

        for MentionRow { conversation, mention, users } in mention_rows {
            for user in users {
                let activity = activities.entry(conversation).or_default();
                activity.mentions.entry(user).or_default().push(mention);
            }
        }
        Ok((activities, batch.upto))
    }

    /// Returns the devices of a conversation's members that have a push subscription that is not paused. If `device` is
    /// given, the result is limited to that device.
    pub fn subscribers(
        &self,
        conversation: u64,
        device: Option<u64>,
        now_ms: u64,
    ) -> Result<Vec<Subscriber>, QueryError> {
        // In `room_members`, the roles from 3 up are member, moderator and owner.
        let members = match self.room_name_and_size(conversation)? {
            Some(_) => "(SELECT user, floor, read_mark FROM room_members WHERE room = ?1 AND role >= 3)",
            None => "(SELECT user, cleared AS floor, read_mark FROM members WHERE conversation = ?1)",
        };
        // SQLite never reorders a CROSS JOIN, so the side with fewer candidate rows is written first.
        let join = match device {
            Some(_) => format!("push_subscriptions CROSS JOIN {members} USING (user) WHERE device = ?2"),
            None => format!("{members} CROSS JOIN push_subscriptions USING (user) WHERE ?2 IS NULL"),
        };
        // Builds the subquery for one of the member's synced records, whose value is 0 if the member has not set it.
        let record = |table, key| {
            format!("coalesce((SELECT value FROM records WHERE owner = user AND name = '{table}' AND key = {key}), 0)")
        };
        let notify = record(Notify::TABLE, "?1");
        let quiet = record(QuietPeriod::TABLE, "0");
        let query = format!("SELECT device, user, floor, read_mark, {notify}, {quiet} FROM {join} AND paused = 0");

        Ok(self.connection.find_all(&query, (sql(conversation), device.map(sql)), |row| {
            let notify = Notify::from_record(conversation, u64_at(row, 4)?);
            let quiet_hours = QuietPeriod::from_record(u64_at(row, 5)?);
            let level = if is_quiet(quiet_hours, now_ms) { NotifyLevel::Nothing } else { notify.level(now_ms) };
            Ok(Subscriber {
                device: u64_at(row, 0)?,
                user: u64_at(row, 1)?,
                floor: u64_at(row, 2)?,
                read: u64_at(row, 3)?,
                level,
            })
        })?)
    }

    /// Returns the name and the member count of a room; `None` for a direct conversation or a deleted room.
    pub fn room_name_and_size(&self, id: u64) -> Result<Option<(String, u64)>, QueryError> {
        let query = "SELECT name, size FROM rooms WHERE id = ?1 AND state <> 2";
        Ok(self.connection.find_one(query, [sql(id)], |row| Ok((row.get(0)?, u64_at(row, 1)?)))?)
    }

    /// Whether the message with this number announces a call.
    pub fn is_call(&self, conversation: u64, number: u64) -> Result<bool, QueryError> {
        let query = "SELECT 1 FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0 AND text = ?3";
        let params = (sql(conversation), sql(number), wire::v2::call::CALL_TEXT);
        Ok(self.connection.find_one(query, params, |_| Ok(()))?.is_some())
    }

    /// Chooses the message that a push notification about `conversation` shows on `device`.
    ///
    /// `mentions` are tried first, from last to first, and then the new messages in `numbers`, from newest to oldest.
    /// A message qualifies if the user may see it, has not read it, and wants notifications for it. Returns `None` if
    /// no message qualifies, or if the device has no active subscription in this conversation.
    pub fn announcement(
        &self,
        (device, conversation): (u64, u64),
        numbers: Option<&RangeInclusive<u64>>,
        mentions: &[Mention],
        now_ms: u64,
    ) -> Result<Option<Announcement>, QueryError> {
        let Some(subscriber) = self.subscribers(conversation, Some(device), now_ms)?.pop() else { return Ok(None) };
        let Subscriber { user, read, level, .. } = subscriber;
        // The floor of a joined room also hides expired messages, which are deleted only some seconds after they expire.
        let joined = self.joined(user, conversation)?;
        let floor = joined.as_ref().map_or(subscriber.floor, |joined| joined.own.floor);

        let mentioning = mentions
            .iter()
            .rev()
            .filter(|mention| mention.is_edit || mention.number > read)
            .map(|mention| Candidate { number: mention.number, is_mention: true });
        let newest_first = numbers.cloned().into_iter().flatten().rev();
        let unread = newest_first
            .take(LOOK_BACK_MAX)
            .filter(|&number| number > read)
            .map(|number| Candidate { number, is_mention: false });

        for Candidate { number, is_mention } in mentioning.chain(unread) {
            if number <= floor || !level.admits(is_mention) {
                continue;
            }
            // An alarm has pushes of its own.
            if crate::tables::alarms::alarm(&self.connection, conversation, number)?.is_some() {
                continue;
            }
            let Some(sender) = self.notifying_sender(user, conversation, number)? else { continue };
            let message = self.message(user, conversation, number)?;
            // A later edit may have removed the mention.
            if is_mention && !is_mentioned(&message.details.references.mentions, user) {
                continue;
            }
            let room = match self.joined(user, conversation)? {
                Some(joined) => Some(self.seen_by(user, conversation, joined.room)?.name),
                None => None,
            };
            return Ok(Some(Announcement { user, message, sender, room }));
        }
        Ok(None)
    }

    /// Returns the sender of a message if the message may notify `user`. Returns `None` for a deleted message, a notice,
    /// the user's own message, and a message that a block keeps from the user.
    fn notifying_sender(&self, user: u64, conversation: u64, number: u64) -> Result<Option<Person>, QueryError> {
        let db = &self.connection;
        let query = "SELECT sender FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
        let Some(sender) = db.find_one(query, [conversation, number].map(sql), |row| u64_at(row, 0))? else {
            return Ok(None);
        };
        if sender == 0 || sender == user || !self.may_reach(sender, user, Contact::Alert)? {
            return Ok(None);
        }
        Ok(rows::person(db, sender)?)
    }
}

/// A message that [`StateReader::announcement`] considers for a notification.
struct Candidate {
    number: u64,
    is_mention: bool,
}

/// The changes that one call of [`StateReader::activity`] covers.
struct Batch {
    after: u64,
    upto: u64,
    since_ms: u64,
}

impl Batch {
    /// Makes a batch that ends at the change number `upto`, or earlier if it would hold too many messages.
    fn starting_after(db: &Connection, after: u64, upto: u64, since_ms: u64) -> rusqlite::Result<Batch> {
        let query = "SELECT id FROM messages WHERE id > ?1 AND id <= ?2 ORDER BY id LIMIT 1 OFFSET ?3";
        let early_end = db.find_one(query, [after, upto, BATCH_MESSAGES_MAX].map(sql), |row| u64_at(row, 0))?;
        Ok(Batch { after, upto: early_end.unwrap_or(upto), since_ms })
    }

    fn params(&self) -> [i64; 3] {
        [self.after, self.upto, self.since_ms].map(sql)
    }

    /// Returns the range of the new message numbers in each conversation that has new messages.
    fn new_messages(&self, db: &Connection) -> rusqlite::Result<BTreeMap<u64, RangeInclusive<u64>>> {
        let query = "SELECT conversation, number FROM messages
            WHERE id > ?1 AND id <= ?2 AND time_ms >= ?3 AND sender <> 0 ORDER BY id";
        let messages = db.find_all(query, self.params(), |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)))?;

        let mut ranges = BTreeMap::new();
        for (conversation, number) in messages {
            let range = ranges.entry(conversation).or_insert(number..=number);
            *range = *range.start()..=number;
        }
        Ok(ranges)
    }

    fn mentions_added_by_edits(&self, db: &Connection) -> rusqlite::Result<Vec<MentionRow>> {
        let query = "SELECT conversation, number, new_mentions, true FROM details INDEXED BY details_by_edit
             WHERE edited > 0 AND edited > ?1 AND mentioned > ?1 AND mentioned <= ?2 AND edited_ms >= ?3";
        db.find_all(query, self.params(), MentionRow::read)
    }
}

fn mentions_in_messages(
    db: &Connection,
    conversation: u64,
    numbers: &RangeInclusive<u64>,
) -> rusqlite::Result<Vec<MentionRow>> {
    let query = "SELECT conversation, number, mentions, false FROM details
                 WHERE conversation = ?1 AND number BETWEEN ?2 AND ?3 AND mentions IS NOT NULL";
    db.find_all(query, [conversation, *numbers.start(), *numbers.end()].map(sql), MentionRow::read)
}

/// A message together with the ids of the users whom it newly mentions.
struct MentionRow {
    conversation: u64,
    mention: Mention,
    users: Vec<u64>,
}

impl MentionRow {
    fn read(row: &Row<'_>) -> rusqlite::Result<MentionRow> {
        Ok(MentionRow {
            conversation: u64_at(row, 0)?,
            mention: Mention { number: u64_at(row, 1)?, is_edit: row.get(3)? },
            users: details::list_at(row, 2)?,
        })
    }
}
