//! Edits, reactions and deletions of cached messages, and unread mentions (docs/adr/0053).
//!
//! `sync` carries no edits or reactions, and no deletions of rooms. The device pulls them while [`Revisions::known`] is
//! below [`Revisions::latest`]. Replies and events overtake each other, which the four numbered rules allow for.
//!
//! A pull yields whole messages. So a store never changes a part of a message: if an event concerns one that is on disk
//! but not in memory, it counts as missed, and the message is pulled.

use serde::{Deserialize, Serialize};
use wire::limits::{REACTIONS_MAX, UNREAD_MENTIONS_MAX};
use wire::v2::Request;
use wire::v2::event::{OwnedAnnotated, OwnedEdited, OwnedReacted};
use wire::v2::item::is_mentioned;

use super::{Conversation, Message, MessageSource, Model, Reaction, Write, WriteState, is_orphaned};

/// How current the cached messages of a conversation are, in change numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Revisions {
    /// The latest revision that this device has heard of.
    pub latest: u64,
    /// Point up to which all cached messages are current.
    pub known: u64,
}

impl Revisions {
    /// Handles the `revised` of a summary.
    pub(super) fn summarized(&mut self, revised: u64, is_cache_empty: bool) {
        // Rule 1: an empty cache lacks no revision.
        self.latest = self.latest.max(revised);
        if is_cache_empty {
            self.known = self.latest;
        }
    }

    /// Handles a pushed revision.
    fn pushed(&mut self, id: u64) {
        // Rule 2: pushes come in order, so a cache that was current stays current.
        if self.known >= self.latest {
            self.known = self.known.max(id);
        }
        self.latest = self.latest.max(id);
    }

    /// Handles messages that the node read at the change number `cursor`.
    pub(super) fn read_at(&mut self, cursor: u64) {
        if cursor < self.latest {
            // Rule 3: they may lack a revision that was skipped while they were not cached.
            self.known = self.known.min(cursor);
        }
    }

    /// Handles a reply with the revisions from `after` to `cursor`.
    fn pulled(&mut self, after: u64, cursor: u64) {
        // Rule 4: if rule 3 has lowered `known` since the request, the reply does not reach back far enough.
        if after <= self.known {
            self.known = self.known.max(cursor);
            self.latest = self.latest.max(cursor);
        }
    }
}

/// News about the revisions of a conversation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Revision {
    /// There is a revision with this change number, and perhaps earlier ones, which have to be pulled.
    Missed(u64),
    /// A deletion with this change number was pushed.
    Deleted(u64),
    /// An edit was pushed.
    Edited(OwnedEdited),
    /// A reaction was pushed.
    Reacted(OwnedReacted),
    /// A pin or a number of replies was pushed.
    Annotated(OwnedAnnotated),
    /// A revised message was pulled. It replaces a cached one, and is not stored otherwise.
    Current(Message),
    /// The messages before this change were read at this change number.
    ReadAt(u64),
    /// The changes before this one are all revisions above `after` and up to `cursor`.
    #[expect(missing_docs)]
    Pulled { after: u64, cursor: u64 },
    /// The message with this number has a new text, which a former member may not see. It leaves no tombstone, because
    /// the user may join again.
    Replaced(u64),
    /// The changes before this one are all that a former member must erase, up to this change number.
    Erased(u64),
}

impl Revision {
    /// Number of the message whose content may change.
    #[must_use]
    pub fn number(&self) -> Option<u64> {
        match *self {
            Self::Edited(OwnedEdited { number, .. })
            | Self::Reacted(OwnedReacted { number, .. })
            | Self::Annotated(OwnedAnnotated { number, .. })
            | Self::Current(Message { number, .. }) => Some(number),
            Self::Missed(_)
            | Self::Deleted(_)
            | Self::ReadAt(_)
            | Self::Pulled { .. }
            | Self::Replaced(_)
            | Self::Erased(_) => None,
        }
    }
}

/// Sets the number of users who have a reaction. `own` is `None` if the user's part in it stays.
fn set_reaction(reactions: &mut Vec<Reaction>, emoji: &str, count: u64, own: Option<bool>) {
    match reactions.iter().position(|one| one.emoji == emoji) {
        Some(at) if count == 0 => _ = reactions.remove(at),
        Some(at) => {
            reactions[at].count = count;
            reactions[at].own = own.unwrap_or(reactions[at].own);
        }
        None if count == 0 || reactions.len() >= REACTIONS_MAX => {}
        None => reactions.push(Reaction { emoji: emoji.to_owned(), count, own: own.unwrap_or(false) }),
    }
}

impl Conversation {
    /// Whether revisions have to be pulled.
    #[must_use]
    pub fn lacks_revisions(&self) -> bool {
        self.revisions.known < self.revisions.latest && !self.is_left() && !is_orphaned(self.id)
    }

    /// The change number after which to ask what to erase, if this is the copy of a room that the user has left. No node
    /// tells of its revisions unasked.
    #[must_use]
    pub fn erased_upto(&self) -> Option<u64> {
        let has_text = !self.spans.is_empty() || !self.messages.is_empty() || self.preview.is_some();
        let room = self.room.as_ref().filter(|_| has_text && self.is_left() && !is_orphaned(self.id))?;
        Some(room.erasures.upto.max(self.revisions.known))
    }

    /// Numbers of the unread messages that mention `me`, ascending. Only the first [`UNREAD_MENTIONS_MAX`] are sure.
    pub fn unread_mentions(&self, me: u64) -> impl DoubleEndedIterator<Item = u64> {
        let read = if self.is_left() { u64::MAX } else { self.read(me).max(self.cleared) };
        self.mentions.iter().copied().filter(move |&number| number > read)
    }

    /// Takes the mentions up to `last_number` from a summary. Later ones were pushed since it was read.
    pub(super) fn summarize_revisions(&mut self, summary: &super::Summary) {
        self.mentions.retain(|&number| number > summary.last_number);
        self.mentions.extend(summary.mentions.iter().take(UNREAD_MENTIONS_MAX));
        let is_cache_empty = self.messages.is_empty() && self.spans.is_empty();
        self.revisions.summarized(summary.revised, is_cache_empty);
    }

    /// Whether a copy of a message is older than the one in memory, or has less of its text.
    pub(super) fn has_better(&self, message: &Message) -> bool {
        let rank = |one: &Message| (one.deleted, one.details().changed, !one.is_cut());
        self.messages.get(&message.number).is_some_and(|held| held.deleted || rank(held) > rank(message))
    }

    /// Handles the event `id` about a message, and returns the message if it is in memory and lacks that change.
    fn revise(&mut self, id: u64, number: u64) -> Option<&mut Message> {
        let is_on_disk = !self.messages.contains_key(&number) && self.spans.covers(number, number);
        if is_on_disk {
            self.revisions.summarized(id, false)
        } else {
            self.revisions.pushed(id)
        }
        let message = self.messages.get_mut(&number).filter(|held| !held.deleted && held.details().changed < id)?;
        message.details.get_or_insert_default().changed = id;
        Some(message)
    }

    fn drop_replaced(&mut self, number: u64) {
        self.erase(number);
        self.messages.remove(&number);
        match &mut self.room {
            // Nothing could fill a gap, and a view would stop paging at it.
            Some(room) if !room.role.is_member() => _ = room.erasures.replaced.insert(number),
            Some(_) | None => self.spans.remove(number),
        }
    }

    fn set_preview(&mut self, number: u64, text: &str) {
        if let Some(preview) = self.preview.as_mut().filter(|preview| preview.number == number) {
            preview.text = text[..text.floor_char_boundary(wire::limits::PREVIEW_BYTES_MAX)].into();
        }
    }
}

impl Model {
    pub(super) fn revision(&mut self, conversation: u64, revision: &Revision) {
        let me = self.me();
        let Some(found) = self.conversations.get_mut(&conversation) else { return };
        match *revision {
            Revision::Missed(id) => found.revisions.summarized(id, false),
            Revision::Deleted(id) => found.revisions.pushed(id),
            Revision::ReadAt(cursor) => found.revisions.read_at(cursor),
            Revision::Pulled { after, cursor } => found.revisions.pulled(after, cursor),
            Revision::Reacted(OwnedReacted { id, number, user, ref emoji, on, count, .. }) => {
                if let Some(details) = found.revise(id, number).and_then(|message| message.details.as_mut()) {
                    set_reaction(&mut details.reactions, emoji, count, (user == me).then_some(on));
                }
            }
            Revision::Annotated(OwnedAnnotated { id, number, pinned, replies, .. }) => {
                if let Some(details) = found.revise(id, number).and_then(|message| message.details.as_mut()) {
                    details.pinned = pinned;
                    details.replies = replies;
                }
            }
            Revision::Edited(OwnedEdited { id, number, sender, ref text, length, ref mentions, edited_ms, .. }) => {
                if let Some(message) = found.revise(id, number) {
                    message.text = text.as_str().into();
                    message.length = length;
                    let details = message.details.get_or_insert_default();
                    details.references.mentions = mentions.clone();
                    details.edited_ms = edited_ms;
                } else if found.messages.contains_key(&number) {
                    return;
                }
                found.set_preview(number, text);
                self.note_mention(conversation, number, sender, mentions);
            }
            Revision::Current(ref message) if !found.has_better(message) => {
                found.set_preview(message.number, &message.text);
                if found.messages.contains_key(&message.number) || found.spans.covers(message.number, message.number) {
                    found.message(Message { seq: 0, ..message.clone() }, MessageSource::History, me);
                }
                self.note_mention(conversation, message.number, message.sender, &message.details().references.mentions);
            }
            Revision::Replaced(number) => found.drop_replaced(number),
            Revision::Erased(cursor) => {
                if let Some(room) = &mut found.room {
                    room.erasures.upto = room.erasures.upto.max(cursor);
                }
            }
            Revision::Current(_) => {}
        }
    }

    /// Records whether a message counts as an unread mention, by the same rule as on the node.
    pub(super) fn note_mention(&mut self, conversation: u64, number: u64, sender: u64, mentions: &[u64]) {
        let me = self.me();
        let counts = is_mentioned(mentions, me)
            && sender != me
            && self.may_reach(sender, super::Exposure::Message(conversation));
        let Some(found) = self.conversations.get_mut(&conversation) else { return };
        if !counts {
            found.mentions.remove(&number);
            return;
        }
        let read = found.read(me).max(found.cleared);
        found.mentions.insert(number);
        found.mentions.retain(|&number| number > read);
        // A later one is found again when its message is fetched.
        if found.mentions.len() > 2 * UNREAD_MENTIONS_MAX {
            found.mentions.pop_last();
        }
    }

    /// Number of unread messages that mention the user, at most [`UNREAD_MENTIONS_MAX`].
    #[must_use]
    pub fn mention_count(&self, conversation: u64) -> usize {
        let found = self.conversations.get(&conversation);
        found.map_or(0, |found| self.unread_mentions(found).take(UNREAD_MENTIONS_MAX).count())
    }

    /// Requests in the outbox, other than messages, that were not refused.
    fn pending_requests(&self) -> impl Iterator<Item = Request<'_>> {
        self.outbox.values().filter_map(|outgoing| match (&outgoing.write, &outgoing.state) {
            (Write::Send { .. }, _) | (_, WriteState::Refused(_)) => None,
            (Write::Request { request, .. }, _) => request.decode(),
        })
    }

    /// Text and mentions of the newest edit of a message that is still in the outbox.
    #[must_use]
    pub fn pending_edit(&self, conversation: u64, number: u64) -> Option<(&str, Vec<u64>)> {
        let edits = self.pending_requests().filter_map(|request| match request {
            Request::Edit(edit) if (edit.conversation, edit.number) == (conversation, number) => {
                Some((edit.text, edit.mentions))
            }
            _ => None,
        });
        edits.last()
    }

    /// Reactions to a message as the user should see them, with those that are still in the outbox.
    #[must_use]
    pub fn reactions(&self, conversation: u64, message: &Message) -> Vec<Reaction> {
        let mut reactions = message.details().reactions.clone();
        for request in self.pending_requests() {
            if let Request::React(react) = request
                && (react.conversation, react.number) == (conversation, message.number)
            {
                let others = reactions
                    .iter()
                    .find(|one| one.emoji == react.emoji)
                    .map_or(0, |one| one.count.saturating_sub(one.own.into()));
                set_reaction(&mut reactions, react.emoji, others.saturating_add(react.on.into()), Some(react.on));
            }
        }
        reactions
    }
}
