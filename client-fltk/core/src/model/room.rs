//! Rooms: settings, the user's role, and unread counts in a cache with gaps (docs/adr/0048).
//!
//! # Unread
//!
//! The count is exact while all messages above the read position are known and in the tail. Otherwise `unheld` supplies
//! the rest, and a deletion or a new read position makes the summary [`Room::outdated`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wire::limits::ROOM_UNREAD_MAX;
use wire::v2::request::MarkUnread;
pub use wire::v2::room::OwnedRoom as RoomSettings;
use wire::v2::room::Role;

use super::{Conversation, Exposure, Message, Model, Summary, is_orphaned};

/// Version of the [`RoomSettings`] in a profile. Raise it when they get a new field.
///
/// A release stores only the fields that it knows, and a sync does not repeat an unchanged room. So after an upgrade,
/// the engine has to fetch the settings of each room again.
///
/// Version 0 is that of release 0.1.0, which has no alarms.
const SETTINGS_VERSION: u32 = 1;

/// The part of a conversation that only rooms have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Room {
    /// Settings, as they were last reported while the user was a member.
    pub settings: RoomSettings,
    /// The user's role. Without membership the cached messages stay, until they are deleted or edited.
    pub role: Role,
    /// Whether the unread count or the preview may be wrong until the summary is fetched again.
    pub outdated: bool,
    /// The [`SETTINGS_VERSION`] of the release that has received the settings.
    #[serde(default)]
    settings_version: u32,
    /// What was erased from the copy since the user has left.
    #[serde(default)]
    pub erasures: Erasures,
}

/// How the copy of a room that the user has left differs from the room as it was then.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasures {
    /// Change number up to which all deletions and edits were erased from the copy.
    pub upto: u64,
    /// Numbers of the messages that were erased because of an edit. They become gaps if the user joins again.
    pub(super) replaced: BTreeSet<u64>,
}

impl Room {
    /// Creates a room whose summary is current.
    #[must_use]
    pub fn new(settings: RoomSettings, role: Role) -> Self {
        Self { settings, role, outdated: false, settings_version: SETTINGS_VERSION, erasures: Erasures::default() }
    }

    /// Whether the user is a member, and the settings lack fields because an older release has stored them.
    #[must_use]
    pub fn needs_settings_refetch(&self) -> bool {
        self.role.is_member() && self.settings_version < SETTINGS_VERSION
    }

    fn set_settings(&mut self, settings: &RoomSettings) {
        self.settings.clone_from(settings);
        self.settings_version = SETTINGS_VERSION;
    }

    /// Whether the user may pin messages and mention everybody.
    #[must_use]
    pub fn may_address_all(&self) -> bool {
        self.settings.size <= wire::limits::SMALL_ROOM_MEMBERS_MAX || self.role >= Role::Moderator
    }

    /// Placeholder for a deleted room, which has only its name. No server reports such settings, because a room has
    /// members and a change number.
    fn deleted(name: String) -> Self {
        Self::new(RoomSettings { name, ..RoomSettings::default() }, Role::Out)
    }

    /// Whether the room was deleted, and is only kept so that the user can read the unsent messages to it.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        !self.role.is_member() && self.settings.size == 0 && self.settings.changed == 0
    }
}

/// Change that only applies to rooms. Other conversations ignore it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum RoomChange {
    /// Replaces the settings.
    Settings(RoomSettings),
    /// Takes the unread count and the preview from a summary that was fetched. A push may have overtaken it, so its
    /// role is ignored. Its settings are taken only while [`Room::needs_settings_refetch`] holds. They cannot replace
    /// newer ones, because a push or sync with settings ends that state.
    Recounted(Box<Summary>),
}

/// Why the user cannot post in a conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReadOnly {
    /// The cluster's history has changed.
    #[error("the servers no longer have this conversation")]
    Orphaned,
    /// The room was deleted.
    #[error("this room was deleted")]
    Deleted,
    /// The user has left the room or was removed.
    #[error("you are no longer a member of this room")]
    NotMember,
    /// The user was banned.
    #[error("you are banned from this room")]
    Banned,
    /// The room is archived.
    #[error("this room is archived")]
    Archived,
    /// The room is for announcements, and the user is an ordinary member.
    #[error("only moderators and owners can post in this room")]
    AnnouncementsOnly,
    /// The user has blocked the other member of a direct conversation.
    #[error("you have blocked this person")]
    Blocked,
}

impl Conversation {
    /// Ranges of numbers above the floor that this device neither holds nor knows to be deleted, in rising order and
    /// with both ends included.
    pub fn gaps(&self) -> impl Iterator<Item = (u64, u64)> {
        self.spans.missing(self.cleared.saturating_add(1), self.last_number)
    }

    /// Whether this is a room that the user is no longer in.
    #[must_use]
    pub fn is_left(&self) -> bool {
        self.room.as_ref().is_some_and(|room| !room.role.is_member())
    }

    /// Whether every number from `first` on is known, and its message is sure to be in memory.
    fn is_complete_from(&self, first: u64, me: u64) -> bool {
        first >= self.tail_from(me) && self.spans.covers(first, self.last_number)
    }

    fn has_exact_unread(&self, me: u64) -> bool {
        self.is_complete_from(self.read(me).max(self.cleared).saturating_add(1), me)
    }

    /// Drops the node's unread count of a room once the local one is exact.
    pub(super) fn settle_unread(&mut self, me: u64) {
        if self.room.is_some() && self.unheld > 0 && self.has_exact_unread(me) {
            self.unheld = 0;
        }
    }

    /// Handles a change that may have affected unread messages of a room which this device does not hold.
    pub(super) fn invalidate_unread(&mut self, me: u64) {
        if self.room.is_some() && !self.has_exact_unread(me) {
            self.invalidate_summary();
        }
    }

    fn invalidate_summary(&mut self) {
        if let Some(room) = &mut self.room {
            room.outdated = true;
        }
    }

    /// Deletes a message of a room. One that is not cached gets no tombstone, because rule 3 corrects a late reply.
    pub(super) fn room_deleted(&mut self, number: u64, me: u64) {
        let was_newest = self.newest().is_some_and(|newest| newest.number == number);
        self.erase(number);
        let newest = self.newest().map_or(self.cleared, |newest| newest.number);
        if was_newest && !self.is_complete_from(newest.saturating_add(1), me) {
            self.invalidate_summary();
        }
        if number > self.read_by(me) {
            self.invalidate_unread(me);
        }
    }

    /// Takes everything but the role and the settings from the summary of a room.
    fn recount(&mut self, summary: &Summary, me: u64) {
        let own = summary.members.iter().find(|(person, _)| person.user == me);
        let receipts = own.map(|&(_, receipts)| receipts).unwrap_or_default();
        self.raise_receipts(me, receipts);
        self.clear(summary.cleared);
        self.last_number = self.last_number.max(summary.last_number);
        self.announced = self.announced.max(summary.last_number);
        self.preview = summary.newest.clone().filter(|newest| newest.number > self.cleared);
        let counted = self.unread_above(receipts.read, me).filter(|message| message.number <= summary.last_number);
        // A capped count would be used up by the first page that is fetched, so an upper bound takes its place.
        let unread = match summary.unread {
            ROOM_UNREAD_MAX.. => {
                summary.last_number.saturating_sub(receipts.read.max(self.cleared)).max(ROOM_UNREAD_MAX)
            }
            exact => exact,
        };
        self.unheld = unread.saturating_sub(counted.count() as u64);
        self.summarize_revisions(summary);
        if let Some(room) = &mut self.room {
            room.outdated = false;
        }
        self.settle_unread(me);
        if receipts.read < self.read_by(me) {
            self.invalidate_unread(me);
        }
    }

    /// Takes the role and the settings from a summary, which makes this conversation a room if it was none.
    fn set_role(&mut self, role: Role, settings: Option<&RoomSettings>) {
        let unnamed = || RoomSettings { name: format!("#{}", self.id), ..RoomSettings::default() };
        let room = self.room.get_or_insert_with(|| Room::new(unnamed(), role));
        if room.role.is_member() != role.is_member() {
            for number in std::mem::take(&mut room.erasures).replaced {
                self.spans.remove(number);
            }
            room.erasures.upto = self.revisions.known;
        }
        room.role = role;
        if let Some(settings) = settings {
            room.set_settings(settings);
        }
    }

    /// The fields `unheld`, `announced` and `preview` as they must be once only the tail is in memory. A store writes
    /// these, because it loads only the tail.
    #[must_use]
    pub fn without_old_messages(&self, me: u64) -> (u64, u64, Option<&Message>) {
        let first = self.tail_from(me);
        let preview = self.newest().filter(|newest| newest.number < first).or(self.preview.as_ref());
        if self.room.is_none() {
            return (self.unheld, self.announced, preview);
        }
        let dropped = self.unread_above(self.read(me), me).take_while(|message| message.number < first).count();
        (self.unheld.saturating_add(dropped as u64), self.announced.max(first - 1), preview)
    }
}

impl Model {
    /// The room with this id; `None` for a direct or unknown conversation.
    #[must_use]
    pub fn room(&self, conversation: u64) -> Option<&Room> {
        self.conversations.get(&conversation)?.room.as_ref()
    }

    /// All rooms by id, including orphaned ones and those that the user has left.
    pub fn rooms(&self) -> impl Iterator<Item = (u64, &Room)> {
        self.conversations.values().filter_map(|found| Some((found.id, found.room.as_ref()?)))
    }

    /// Whether a conversation is marked as unread, by the user or because somebody who is not blocked has added them to it.
    #[must_use]
    pub fn is_marked_unread(&self, conversation: u64) -> bool {
        let marked_by = self.record(MarkUnread::TABLE, conversation);
        marked_by != 0
            && self.may_reach(marked_by, Exposure::Notice)
            && self.room(conversation).is_none_or(|room| room.role.is_member())
    }

    /// Who has added the user to a room that they have not opened since.
    #[must_use]
    pub fn added_by(&self, conversation: u64) -> Option<u64> {
        Some(self.record(MarkUnread::TABLE, conversation))
            .filter(|&user| user != self.me() && self.is_marked_unread(conversation))
    }

    /// Like [`Model::added_by`], but `None` once somebody has written in the room since.
    #[must_use]
    pub fn just_added_by(&self, conversation: u64) -> Option<u64> {
        let found = self.conversations.get(&conversation)?;
        // A new member's read position starts at the room's last message.
        self.added_by(conversation)
            .filter(|_| found.newest().is_none_or(|newest| newest.number <= found.read(self.me())))
    }

    /// Unread count for display. It is "99+" where a room has stopped counting.
    #[must_use]
    pub fn unread_label(&self, conversation: u64) -> String {
        match self.unread(conversation) {
            ROOM_UNREAD_MAX if self.room(conversation).is_some() => format!("{}+", ROOM_UNREAD_MAX - 1),
            count => count.to_string(),
        }
    }

    /// Checks whether the user may post, as far as this device knows. The cluster has the last word.
    ///
    /// # Errors
    /// The reason why the conversation is read-only.
    pub fn may_post(&self, conversation: u64) -> Result<(), ReadOnly> {
        let found = self.conversations.get(&conversation);
        let is_blocked = found.is_some_and(|found| found.members.keys().any(|&user| self.is_blocked(user)));
        match self.room(conversation) {
            _ if is_orphaned(conversation) => Err(ReadOnly::Orphaned),
            Some(room) if room.is_deleted() => Err(ReadOnly::Deleted),
            Some(room) if room.role == Role::Banned => Err(ReadOnly::Banned),
            Some(room) if room.role == Role::Out => Err(ReadOnly::NotMember),
            Some(room) if room.settings.archived => Err(ReadOnly::Archived),
            Some(room) if room.settings.announce && room.role < Role::Moderator => Err(ReadOnly::AnnouncementsOnly),
            None if is_blocked => Err(ReadOnly::Blocked),
            Some(_) | None => Ok(()),
        }
    }

    /// False while the engine has yet to pull the revisions of a conversation, or to fetch its summary or preview.
    #[must_use]
    pub fn is_settled(&self, conversation: u64) -> bool {
        let is_outdated = self.room(conversation).is_some_and(|room| room.role.is_member() && room.outdated);
        !is_outdated
            && self.added_by(conversation).is_none_or(|user| self.people.contains_key(&user))
            && !self
                .conversations
                .get(&conversation)
                .is_some_and(|found| found.lacks_newest() || found.lacks_revisions())
    }

    pub(super) fn room_summary(&mut self, summary: &Summary, role: Role) {
        let id = summary.conversation;
        let me = self.me();
        if summary.gone {
            self.remove_confirmed(|(conversation, _)| conversation == id);
            match self.room(id).filter(|_| self.outgoing(id).next().is_some()) {
                Some(room) => {
                    let room = Some(Room::deleted(room.settings.name.clone()));
                    self.conversations.insert(id, Conversation { room, ..Conversation::new(id) });
                }
                None => self.remove_room(id),
            }
        } else if role.is_member() {
            let found = self.conversation(id);
            found.set_role(role, summary.room.as_ref());
            found.recount(summary, me);
        } else if let Some(found) = self.conversations.get_mut(&id) {
            found.set_role(role, None);
        }
    }

    /// Whether [`Command::RemoveRoom`](crate::command::Command::RemoveRoom) applies. An orphaned room is exempt, because
    /// this device may have the only copy.
    #[must_use]
    pub fn is_removable(&self, conversation: u64) -> bool {
        !is_orphaned(conversation) && self.conversations.get(&conversation).is_some_and(Conversation::is_left)
    }

    pub(super) fn remove_room(&mut self, conversation: u64) {
        self.conversations.remove(&conversation);
        self.drafts.remove(&conversation);
    }

    pub(super) fn room_change(&mut self, conversation: u64, change: &RoomChange) {
        let me = self.me();
        let Some(found) = self.conversations.get_mut(&conversation) else { return };
        let Some(room) = &mut found.room else { return };
        match change {
            RoomChange::Settings(settings) => room.set_settings(settings),
            RoomChange::Recounted(summary) => {
                if room.needs_settings_refetch()
                    && let Some(settings) = &summary.room
                {
                    room.set_settings(settings);
                }
                found.recount(summary, me);
            }
        }
    }
}
