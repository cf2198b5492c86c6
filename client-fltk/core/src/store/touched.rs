//! Tracks which rows a batch of deltas makes dirty.

use std::collections::BTreeSet;

use crate::model::{Delta, Model, Revision, WriteState};

/// Rows to write again from the model. The default writes nothing.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Touched {
    /// Deletes everything of the account before the rest is written.
    pub(crate) wipe: bool,
    /// Orphans all replicated data before the rest is written.
    pub(crate) orphan_history: bool,
    /// Messages that came or were deleted in the same batch before `orphan_history`.
    pub(crate) messages_before: BTreeSet<(u64, u64)>,
    /// Conversations that were cleared in the same batch before `orphan_history`, with the last number that was
    /// cleared.
    pub(crate) cleared_before: Vec<(u64, u64)>,
    cleared: Vec<(u64, u64)>,
    /// Whether the account has changed.
    pub(crate) account: bool,
    /// Whether the cursor has changed.
    pub(crate) cursor: bool,
    /// Whether a write has been given a sequence number.
    pub(crate) last_assigned_seq: bool,
    /// User ids of people.
    pub(crate) people: BTreeSet<u64>,
    /// Ids of conversations, whose rows include members, spans and the room.
    pub(crate) conversations: BTreeSet<u64>,
    /// Rooms that were deleted or removed. Their rows are removed before the conversations are written.
    pub(crate) gone: BTreeSet<u64>,
    /// Messages that came or were deleted.
    messages: BTreeSet<(u64, u64)>,
    /// Messages whose rows are deleted without a tombstone, before the others are written.
    pub(crate) replaced: BTreeSet<(u64, u64)>,
    /// Messages that were edited or reacted to, if they are in memory.
    revised: BTreeSet<(u64, u64)>,
    /// Table and key of each record.
    pub(crate) records: BTreeSet<(String, u64)>,
    outbox: BTreeSet<u64>,
    /// Messages have come, or are known to be gone, so outgoing ones may have left the model's outbox.
    pub(crate) prune_outbox: bool,
    /// Conversations whose drafts have changed.
    pub(crate) drafts: BTreeSet<u64>,
}

impl Touched {
    /// Finds the rows that `deltas` change.
    pub(crate) fn by(deltas: &[Delta]) -> Self {
        let mut touched = Self::default();
        for delta in deltas {
            touched.add(delta);
        }
        touched
    }

    /// Conversation and number of each message to write. One that the model lacks was deleted.
    pub(crate) fn messages<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = (u64, u64)> {
        let is_held = |(id, number): &&(u64, u64)| {
            model.conversations.get(id).is_some_and(|found| found.messages.contains_key(number))
        };
        self.messages.iter().chain(self.revised.difference(&self.messages).filter(is_held)).copied()
    }

    /// Keys of the outbox entries to replace or delete. A history change gives all messages to rooms new recipients.
    pub(crate) fn outbox_keys<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = u64> {
        self.outbox.iter().chain(model.outbox.keys().filter(|_| self.orphan_history)).copied()
    }

    fn add(&mut self, delta: &Delta) {
        match delta {
            // Changes before this one are deleted with everything else.
            Delta::Wipe => *self = Self { wipe: true, account: true, cursor: true, ..Self::default() },
            Delta::OrphanHistory => {
                self.orphan_history = true;
                self.cursor = true;
                self.people.clear();
                self.conversations.clear();
                self.gone.clear();
                self.revised.clear();
                self.replaced.clear();
                self.messages_before.append(&mut self.messages);
                self.cleared_before.append(&mut self.cleared);
            }
            Delta::Account(_) => self.account = true,
            Delta::Person(person) => _ = self.people.insert(person.user),
            Delta::Conversation(summary) | Delta::Opened(summary) => {
                self.people.extend(summary.members.iter().map(|(person, _)| person.user));
                self.conversations.insert(summary.conversation);
                self.cleared.push((summary.conversation, if summary.gone { u64::MAX } else { summary.cleared }));
                if summary.gone {
                    self.gone.insert(summary.conversation);
                    self.drafts.insert(summary.conversation);
                }
                self.prune_outbox = true;
            }
            Delta::RoomRemoved { conversation } => {
                self.cleared.push((*conversation, u64::MAX));
                self.gone.insert(*conversation);
                self.drafts.insert(*conversation);
            }
            Delta::Message { conversation, message, .. } => {
                self.conversations.insert(*conversation);
                self.messages.insert((*conversation, message.number));
                self.prune_outbox |= message.seq != 0;
            }
            Delta::Deleted { conversation, number } => {
                self.conversations.insert(*conversation);
                self.messages.insert((*conversation, *number));
                self.prune_outbox = true;
            }
            &Delta::Revised { conversation, revision: Revision::Replaced(number) } => {
                self.conversations.insert(conversation);
                self.messages.insert((conversation, number));
                self.replaced.insert((conversation, number));
            }
            Delta::Revised { conversation, revision } => {
                self.conversations.insert(*conversation);
                self.revised.extend(revision.number().map(|number| (*conversation, number)));
            }
            Delta::Cleared { conversation, upto } => {
                self.conversations.insert(*conversation);
                self.cleared.push((*conversation, *upto));
                self.prune_outbox = true;
            }
            Delta::Covered { conversation, .. } => {
                self.conversations.insert(*conversation);
                self.prune_outbox = true;
            }
            Delta::Receipts { conversation, .. }
            | Delta::Room { conversation, .. }
            | Delta::Next { conversation, .. }
            | Delta::ReadHere { conversation, .. } => _ = self.conversations.insert(*conversation),
            Delta::Record(record) => _ = self.records.insert((record.table.clone(), record.key)),
            Delta::Cursor { .. } => self.cursor = true,
            Delta::Queued(outgoing) => _ = self.outbox.insert(outgoing.key),
            Delta::WriteState { key, state, .. } => {
                self.outbox.insert(*key);
                self.last_assigned_seq |= *state == WriteState::Sent;
            }
            Delta::Dropped { key } => _ = self.outbox.insert(*key),
            Delta::Draft { conversation, .. } => _ = self.drafts.insert(*conversation),
            // Every connection reports these again, so they are not stored.
            Delta::Link(_)
            | Delta::Upload(_)
            | Delta::FailedLogins(_)
            | Delta::PasswordReset(_)
            | Delta::FirstLogin
            | Delta::Nodes(_)
            | Delta::Typing { .. }
            | Delta::Presence { .. }
            | Delta::Signal(_) => {}
        }
    }
}

/// Whether a change may delete or replace the text of a message outside the outbox.
pub(super) fn erases_text(delta: &Delta) -> bool {
    match delta {
        Delta::Wipe
        | Delta::OrphanHistory
        | Delta::Deleted { .. }
        | Delta::Cleared { .. }
        | Delta::RoomRemoved { .. }
        | Delta::Revised { revision: Revision::Edited(_) | Revision::Current(_) | Revision::Replaced(_), .. } => true,
        Delta::Message { message, .. } => message.deleted || message.details().edited_ms != 0,
        // After a revision, the summary replaces the copy of the newest message.
        Delta::Conversation(summary) | Delta::Opened(summary) => {
            summary.gone || summary.cleared != 0 || summary.revised != 0
        }
        Delta::Revised { .. }
        | Delta::Account(_)
        | Delta::Person(_)
        | Delta::Covered { .. }
        | Delta::Receipts { .. }
        | Delta::Room { .. }
        | Delta::Next { .. }
        | Delta::ReadHere { .. }
        | Delta::Record(_)
        | Delta::Cursor { .. }
        | Delta::Queued(_)
        | Delta::WriteState { .. }
        | Delta::Dropped { .. }
        | Delta::Draft { .. }
        | Delta::Link(_)
        | Delta::Upload(_)
        | Delta::FailedLogins(_)
        | Delta::PasswordReset(_)
        | Delta::FirstLogin
        | Delta::Nodes(_)
        | Delta::Typing { .. }
        | Delta::Presence { .. }
        | Delta::Signal(_) => false,
    }
}
