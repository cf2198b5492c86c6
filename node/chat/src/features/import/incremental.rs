//! Incremental imports: importing a newer export of the same source adds only what is new (docs/adr/0068).
//!
//! Each person, room and message has a key that is derived from its id in the source system. The state maps each key to
//! the id that it received in Samira. The mapping outlives a deletion, so a later import does not restore what users
//! have deleted.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use wire::limits::{REACTIONS_MAX, ROOM_MEMBERS_MAX};

use super::{Importer, Positions, Step, is_valid_message};
use crate::admin::ImportKey;
use crate::features::revisions::React;
use crate::features::rooms::timeline::mark_read;
use crate::message::Message;
use crate::op::Op as _;
use crate::state::{Change, Lookup as _, Rows as _, State};

/// Maximum number of reactions to one [`Post`], summed over all emoji.
pub const POST_REACTIONS_MAX: usize = ROOM_MEMBERS_MAX as usize;

/// An imported message that later imports can recognise by its key. If an earlier import has added the message, only
/// its new reactions are added.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Post<'a> {
    /// Identifies the message within its conversation. The key is the same in every export of the source.
    pub key: u64,
    /// Key of the message that this message replies to. If that message was never imported, the reply refers to a
    /// tombstone instead.
    pub thread: Option<u64>,
    /// The message, as in [`Item::Message`](super::Item::Message). It must have a sender, and `thread` replaces its
    /// `reply_to`.
    pub message: Message,
    /// The SHA-256 of each file that is attached to the message.
    pub hashes: Vec<[u8; 32]>,
    /// The reactions: each fully qualified emoji, with the people who used it. People are numbered as in the import
    /// file.
    #[serde(borrow)]
    pub reactions: Vec<(&'a str, Vec<u64>)>,
}

impl Post<'_> {
    pub(super) fn validate(&self) -> bool {
        let reaction_count: usize = self.reactions.iter().map(|(_, people)| people.len()).sum();
        let is_valid_emoji = |emoji| React { conversation: 1, number: 1, emoji, on: true }.validate();
        is_valid_message(&self.message, self.hashes.len())
            && self.message.sender != 0
            && self.reactions.len() <= REACTIONS_MAX
            && reaction_count <= POST_REACTIONS_MAX
            && self.reactions.iter().all(|&(emoji, _)| is_valid_emoji(emoji))
    }
}

/// Identifies a reaction within its conversation. Clusters store it, so the way in which it is derived must never change.
fn reaction_key(number: u64, user: u64, emoji: &str) -> u64 {
    let digest = Sha256::new().chain_update(number.to_be_bytes()).chain_update(user.to_be_bytes()).chain_update(emoji);
    u64::from_be_bytes(*digest.finalize().first_chunk().expect("a digest has 32 bytes"))
}

impl<S: State> Importer<'_, S> {
    /// Stores `value` under `key`, where this import and later imports can look it up.
    pub(super) fn remember(&mut self, key: ImportKey, value: u64) -> Step<S> {
        self.write(&Change::ImportKeySet { key, value })
    }

    /// Maps the source key of a person or room to an id.
    ///
    /// A new key gets the id that this import has `reserved` for it. If an earlier import has mapped the key, the
    /// reserved id becomes an alias of the earlier id, stored under `alias(reserved)`.
    pub(super) fn identify(&mut self, key: ImportKey, reserved: u64, alias: fn(u64) -> ImportKey) -> Step<S> {
        match self.state.imported(key)? {
            Some(known) => self.remember(alias(reserved), known),
            None => self.remember(key, reserved),
        }
    }

    /// Returns whether this is the first import to perform `step`, and if so records the step with `value`. Repeating a
    /// step could undo what an administrator has changed since the first import.
    pub(super) fn is_first(&mut self, step: ImportKey, value: u64) -> Step<S, bool> {
        if self.state.imported(step)?.is_some() {
            return Ok(false);
        }
        self.remember(step, value)?;
        Ok(true)
    }

    /// Imports a message unless an earlier import has done so, and then adds its reactions.
    pub(super) fn add_post(&mut self, post: &Post<'_>) -> Step<S> {
        let message = self.resolve(&post.message)?;
        let conversation = message.conversation;
        // An unknown person refuses the item, so all people are resolved before the first change is written.
        let mut reactions = Vec::new();
        for (emoji, people) in &post.reactions {
            for &person in people {
                reactions.push((*emoji, self.user(person)?));
            }
        }

        let number = match self.state.imported(ImportKey::Message { conversation, key: post.key })? {
            Some(number) => number,
            // The sender's account was deleted after an earlier import, perhaps together with its messages.
            None if !self.progress.has_user(message.sender) && !self.is_live(message.sender)? => return Ok(()),
            None => self.append_post(post, message)?,
        };

        for (emoji, user) in reactions {
            // The person may have removed a reaction that an earlier import has added.
            let key = ImportKey::Reaction { conversation, key: reaction_key(number, user, emoji) };
            if self.is_live(user)? && (!self.at.has_0_3_rules() || self.is_first(key, 1)?) {
                self.add_reaction(conversation, number, user, emoji)?;
            }
        }
        Ok(())
    }

    /// Appends the resolved `message` of a new post to its conversation, and returns the number of the message.
    fn append_post(&mut self, post: &Post<'_>, mut message: Message) -> Step<S, u64> {
        let conversation = message.conversation;
        let previous_last = self.state.last_number(conversation)?;
        message.details.references.reply_to = match post.thread {
            Some(root_key) => self.thread_root(&message, root_key)?,
            None => 0,
        };

        let number = self.append(message, &post.hashes)?;
        self.remember(ImportKey::Message { conversation, key: post.key }, number)?;
        if !self.progress.has_conversation(conversation) {
            self.extend_appended(conversation, previous_last, number)?;
        }
        Ok(number)
    }

    /// Returns the number of the message with the source key `key`, which `reply` answers. If no import has contained
    /// that message, a tombstone is appended in its place.
    fn thread_root(&mut self, reply: &Message, key: u64) -> Step<S, u64> {
        let conversation = reply.conversation;
        // The tombstone is stored under a separate key, so that importing an older export can still add the message.
        let tombstone = ImportKey::Tombstone { conversation, key };
        for known in [ImportKey::Message { conversation, key }, tombstone] {
            if let Some(number) = self.state.imported(known)? {
                return Ok(number);
            }
        }

        let number = self.append(Message::new(conversation, 0, reply.time_ms, ""), &[])?;
        self.remember(tombstone, number)?;
        Ok(number)
    }

    /// Records that an import has appended the messages above `after`, up to `upto`, to an existing conversation. The
    /// recorded range grows while imported messages are consecutive, and restarts if a user has written in between.
    fn extend_appended(&mut self, conversation: u64, after: u64, upto: u64) -> Step<S> {
        if self.state.imported(ImportKey::AppendedUpto(conversation))? != Some(after) {
            self.remember(ImportKey::AppendedAfter(conversation), after)?;
        }
        self.remember(ImportKey::AppendedUpto(conversation), upto)
    }

    /// Marks the latest range of imported messages as read by `user`, who has already seen them in the source system.
    /// Does nothing if the user has unread messages before the range, because those would become read too.
    pub(super) fn read_appended(&mut self, conversation: u64, user: u64) -> Step<S> {
        let after = self.state.imported(ImportKey::AppendedAfter(conversation))?.unwrap_or(0);
        let upto = self.state.imported(ImportKey::AppendedUpto(conversation))?.unwrap_or(0);

        if let Some(membership) = self.state.membership(conversation, user)? {
            if membership.read >= after {
                mark_read(self.state, conversation, user, upto)?;
            }
            return Ok(());
        }

        let is_direct_member =
            self.state.conversation(conversation)?.is_some_and(|direct| direct.members.contains(&user));
        if is_direct_member && self.state.member_receipts(conversation, user)?.read >= after {
            self.set_receipts(conversation, user, Positions { cleared: 0, read: upto, delivered: upto })?;
        }
        Ok(())
    }
}
