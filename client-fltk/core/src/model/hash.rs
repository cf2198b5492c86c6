//! Digest of the replicated data, to compare two devices of a user.

use sha2::{Digest, Sha256};
use wire::limits::ROOM_PUSH_TEXT_BYTES_MAX;

use super::{Details, Model, Notice, RoomSettings, is_orphaned};
use crate::limits::TAIL_MESSAGES;

/// Bytes of a text in a room that every device has. A push ends at a character boundary, up to 3 bytes before its limit.
const ROOM_TEXT_BYTES: usize = ROOM_PUSH_TEXT_BYTES_MAX - 3;

impl Model {
    /// Computes a SHA-256 digest, which is equal on two devices that hold the same messages and have the same cursor.
    ///
    /// It covers the account and its records. Of each conversation it covers the members with their names and receipts,
    /// the newest and the cleared number, and the number of unread messages. Of the last [`TAIL_MESSAGES`] numbers it
    /// also covers the messages that this device holds. The outbox, drafts, presence, the connection and conversations
    /// that were orphaned are no part of it.
    ///
    /// Of a room it also covers the role and the settings, except the size, which is not always pushed. For the same
    /// reason it covers only the length and the beginning of its texts. Rooms that the user has left are no part of it.
    ///
    /// A read receipt that the node does not know yet changes the number of unread messages here, and so the digest.
    #[must_use]
    pub fn hash(&self) -> [u8; 32] {
        let mut hash = Canonical(Sha256::new());
        if let Some(account) = &self.account {
            hash.number(account.user);
            hash.text(&account.username);
            hash.text(&account.nickname);
            hash.number(account.view_limit);
            hash.number(u64::from(account.admin));
        }
        for conversation in self.conversations.values().filter(|one| !is_orphaned(one.id) && !one.is_left()) {
            hash.number(conversation.id);
            hash.number(conversation.last_number);
            hash.number(conversation.cleared);
            hash.number(conversation.unread(self.me()));
            if let Some(room) = &conversation.room {
                let RoomSettings {
                    name,
                    topic,
                    public,
                    history,
                    announce,
                    archived,
                    size: _,
                    gone: _,
                    changed,
                    days,
                    picture,
                    alarm_mode,
                    silent,
                    alarm: _,
                } = &room.settings;
                hash.number(room.role.number());
                hash.text(name);
                hash.text(topic);
                [public, history, announce, archived].into_iter().for_each(|&flag| hash.number(u64::from(flag)));
                hash.number(*changed);
                hash.number(*days);
                hash.number(*picture);
                if *alarm_mode != 0 {
                    hash.number(*alarm_mode);
                    hash.number(u64::from(*silent));
                }
                if let Some(alarm) = self.alarm(conversation.id) {
                    hash.number(alarm.number);
                    hash.number(alarm.ended_ms);
                }
            }
            hash.number(conversation.members.len() as u64);
            for (&user, receipts) in &conversation.members {
                hash.number(user);
                hash.number(receipts.delivered);
                hash.number(receipts.read);
                // The user's own names are part of the account.
                if user != self.me()
                    && let Some(person) = self.people.get(&user)
                {
                    hash.text(&person.username);
                    hash.text(&person.nickname);
                    hash.text(&person.status);
                    hash.number(person.picture);
                    hash.number(u64::from(person.gone));
                    hash.number(u64::from(person.bot));
                }
            }
            let tail = conversation.last_number.saturating_sub(TAIL_MESSAGES as u64) + 1;
            let held: Vec<_> = conversation.messages.range(tail..).filter(|(_, message)| !message.deleted).collect();
            hash.number(held.len() as u64);
            for (&number, message) in held {
                hash.number(number);
                hash.number(message.id);
                hash.number(message.sender);
                hash.number(message.time_ms);
                let Details { references, changed, edited_ms, reactions, pinned, replies, imported: _, thread: _ } =
                    message.details();
                let counts = [references.mentions.len(), reactions.len()].map(|count| count as u64);
                let numbers =
                    [references.reply_to, *changed, *edited_ms, *replies, u64::from(*pinned)].into_iter().chain(counts);
                numbers.chain(references.mentions.iter().copied()).for_each(|number| hash.number(number));
                for reaction in reactions {
                    hash.text(&reaction.emoji);
                    hash.number(reaction.count);
                    hash.number(reaction.own.into());
                }
                if conversation.room.is_some() {
                    let Notice { act, by, user, count } = message.notice.unwrap_or_default();
                    let length = message.length.max(message.text.len() as u64);
                    [act, by, user, count, length].into_iter().for_each(|number| hash.number(number));
                    hash.0.update(&message.text.as_bytes()[..message.text.len().min(ROOM_TEXT_BYTES)]);
                } else {
                    hash.text(&message.text);
                }
            }
        }
        let local_tables =
            [super::security::DISMISSED, super::setup::FLAGS, super::sections::FOLDED, super::alarm::DISMISSED_ENDS];
        for (table, key, value) in self.records.iter().filter(|(table, ..)| !local_tables.contains(table)) {
            hash.text(table);
            hash.number(key);
            hash.number(value);
        }
        hash.0.finalize().into()
    }
}

/// Encoder for the digest. Numbers take eight bytes, and texts stand after their length, so different sequences never
/// give the same bytes.
struct Canonical(Sha256);

impl Canonical {
    fn number(&mut self, number: u64) {
        self.0.update(number.to_be_bytes());
    }

    fn text(&mut self, text: &str) {
        self.number(text.len() as u64);
        self.0.update(text);
    }
}
