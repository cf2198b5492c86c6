//! Lets a later export of the same source add only what is new (docs/adr/0068).
//!
//! People, rooms and messages have keys that derive from their ids in the source. The state remembers what each key has
//! become, even after a deletion here, so none of them comes back.

use serde::{Deserialize, Serialize};
use wire::limits::{REACTIONS_MAX, ROOM_MEMBERS_MAX};

use super::{Importer, Step, is_valid_message};
use crate::admin::ImportKey;
use crate::features::revisions::React;
use crate::features::rooms::timeline::mark_read;
use crate::message::Message;
use crate::op::Op as _;
use crate::state::{Change, Lookup as _, Rows as _, State};

/// Most reactions to one [`Post`], over all emoji.
pub const POST_REACTIONS_MAX: usize = ROOM_MEMBERS_MAX as usize;

/// A message with a key. If the key is known, only the reactions are added.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Post<'a> {
    /// Identifies the message in its conversation, in every export.
    pub key: u64,
    /// Key of the message to which it replies. If that is unknown, a tombstone stands in for it.
    pub thread: Option<u64>,
    /// As in [`Item::Message`](super::Item::Message), with a sender and without `reply_to`.
    pub message: Message,
    /// SHA-256 of each blob of the attachments.
    pub hashes: Vec<[u8; 32]>,
    /// Fully qualified emoji, each with the numbers of the people who have reacted with it.
    #[serde(borrow)]
    pub reactions: Vec<(&'a str, Vec<u64>)>,
}

impl Post<'_> {
    pub(super) fn validate(&self) -> bool {
        is_valid_message(&self.message, self.hashes.len())
            && self.message.sender != 0
            && self.reactions.len() <= REACTIONS_MAX
            && self.reactions.iter().map(|(_, people)| people.len()).sum::<usize>() <= POST_REACTIONS_MAX
            && self.reactions.iter().all(|(emoji, _)| React { conversation: 1, number: 1, emoji, on: true }.validate())
    }
}

impl<S: State> Importer<'_, S> {
    pub(super) fn remember(&mut self, key: ImportKey, value: u64) -> Step<S> {
        self.write(&Change::ImportKeySet { key, value })
    }

    /// Gives a new key the `reserved` id, or makes that id an `alias` for the one that the key has.
    pub(super) fn identify(&mut self, key: ImportKey, reserved: u64, alias: fn(u64) -> ImportKey) -> Step<S> {
        match self.state.imported(key)? {
            Some(known) => self.remember(alias(reserved), known),
            None => self.remember(key, reserved),
        }
    }

    /// Whether no import has taken this step before. A later one must not undo what an administrator has done since.
    pub(super) fn is_first(&mut self, step: ImportKey, value: u64) -> Step<S, bool> {
        if self.state.imported(step)?.is_some() {
            return Ok(false);
        }
        self.remember(step, value).map(|()| true)
    }

    pub(super) fn add_post(&mut self, post: &Post<'_>) -> Step<S> {
        let mut message = self.resolve(&post.message)?;
        let mut reactions = Vec::new();
        for (emoji, people) in &post.reactions {
            for &person in people {
                reactions.push((*emoji, self.user(person)?));
            }
        }
        let conversation = message.conversation;
        let key = post.key;
        let number = match self.state.imported(ImportKey::Message { conversation, key })? {
            Some(number) => number,
            // The account may have been deleted with its messages.
            None if !self.progress.has_user(message.sender) && !self.is_live(message.sender)? => return Ok(()),
            None => {
                let before = self.state.last_number(conversation)?;
                message.details.references.reply_to = post.thread.map_or(Ok(0), |key| self.thread(&message, key))?;
                let number = self.append(message, &post.hashes)?;
                self.remember(ImportKey::Message { conversation, key }, number)?;
                if !self.progress.has_conversation(conversation) {
                    self.extend_appended(conversation, before, number)?;
                }
                number
            }
        };
        for (emoji, user) in reactions {
            if self.is_live(user)? {
                self.add_reaction(conversation, number, user, emoji)?;
            }
        }
        Ok(())
    }

    /// Number of the message with which the thread of `reply` begins.
    fn thread(&mut self, reply: &Message, key: u64) -> Step<S, u64> {
        // The tombstone has a key of its own, so that an older export can still add the message.
        let conversation = reply.conversation;
        let tombstone = ImportKey::Tombstone { conversation: reply.conversation, key };
        for known in [ImportKey::Message { conversation, key }, tombstone] {
            if let Some(number) = self.state.imported(known)? {
                return Ok(number);
            }
        }
        let number = self.append(Message::new(conversation, 0, reply.time_ms, ""), &[])?;
        self.remember(tombstone, number).map(|()| number)
    }

    /// Tracks the latest range of imported messages between which nobody has written here.
    fn extend_appended(&mut self, conversation: u64, after: u64, upto: u64) -> Step<S> {
        if self.state.imported(ImportKey::AppendedUpto(conversation))? != Some(after) {
            self.remember(ImportKey::AppendedAfter(conversation), after)?;
        }
        self.remember(ImportKey::AppendedUpto(conversation), upto)
    }

    /// Marks that range as read, because it was read in the source, unless `user` has unread messages before it.
    pub(super) fn read_appended(&mut self, conversation: u64, user: u64) -> Step<S> {
        let after = self.state.imported(ImportKey::AppendedAfter(conversation))?.unwrap_or(0);
        let upto = self.state.imported(ImportKey::AppendedUpto(conversation))?.unwrap_or(0);
        if let Some(membership) = self.state.membership(conversation, user)? {
            if membership.read >= after {
                mark_read(self.state, conversation, user, upto)?;
            }
        } else if self.state.conversation(conversation)?.is_some_and(|direct| direct.members.contains(&user))
            && self.state.member_receipts(conversation, user)?.read >= after
        {
            self.set_receipts(conversation, user, [0, upto, upto])?;
        }
        Ok(())
    }
}
