//! The user-visible state as plain data, and the only rules that update it.
//!
//! Every change is a [`Delta`], which [`Model::apply`] applies without a clock, socket or disk. The driver forwards the
//! same deltas to the application, which applies them to its own copy of the model. The store is written from the
//! driver's copy, so there is only one set of rules.
//!
//! Reading order:
//!
//! * [`item`]: people, messages, receipts and records.
//! * [`conversation`]: state of one conversation, with its [`spans`].
//! * [`room`]: what rooms add to that, and `notice` for the wording of their notices.
//! * [`revisions`]: edits, reactions and mentions.
//! * [`orphaned`]: orphaned conversations, which the servers have lost.
//! * [`provisional`]: direct conversations for which the cluster has no id yet.
//! * [`outgoing`]: outbox entries, this device's pending writes.
//! * [`records`]: small synced tables, with the pending writes to them. `admin` reads the blocks from them.
//! * `reach`: what a block hides.
//! * `security`: warnings about the second factor, which are records too.
//! * `setup`: the flags of the first administrator's checklist, also records.
//! * [`alarm`]: open alarms, and the user's answers.
//! * [`link`]: state of the connection.
//! * [`delta`]: changes, and how they come from the node's frames.
//! * This file: the model, its queries, and how it applies a change.
//! * [`hash`]: digest to compare two devices.
//!
//! # Invariants
//!
//! * A conversation holds no message up to `cleared`, and `received <= last_number`.
//! * `read_here` may be above the user's read receipt until the node has confirmed it.
//! * Receipts and numbers only increase, so applying a change is idempotent.

mod admin;
pub mod alarm;
pub mod conversation;
pub mod delta;
pub mod draft;
mod file;
pub mod hash;
pub mod item;
pub mod link;
mod name_collisions;
mod notice;
pub mod orphaned;
pub mod outgoing;
mod pending;
pub mod provisional;
mod reach;
pub mod records;
pub mod revisions;
pub mod room;
mod sections;
pub(crate) mod security;
mod setup;
pub mod spans;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub use self::draft::{Composing, Draft, DraftState, Prepared};
pub use admin::{BLOCKED_MESSAGE, reset_warning};
pub use conversation::{Conversation, Delivery};
pub use delta::{Delta, MessageSource, Summary};
pub use file::{Attachment, Blob, Playback, UploadProgress};
pub use item::{
    Account, Details, Forwarding, Message, Node, Notice, Person, Reaction, Receipts, Record, References, Text,
};
pub use link::{Link, LinkState, Outage};
pub use name_collisions::NOTES_TO_SELF;
pub use orphaned::is_orphaned;
pub use outgoing::{EncodedRequest, Outgoing, Refusal, Target, Write, WriteState};
pub use pending::PendingChange;
pub use provisional::{Contact, Renumbered, is_provisional};
pub use reach::Exposure;
pub use records::Records;
pub use revisions::{Revision, Revisions};
pub use room::{Erasures, ReadOnly, Room, RoomChange, RoomSettings};
pub use sections::Section;
pub use security::SecurityWarning;
pub use setup::SetupFlag;
pub use spans::Spans;
pub use wire::v2::room::{Act, Role};

use i18n::{text, tr};
use serde::{Deserialize, Serialize};

use name_collisions::NameCollisions;
use wire::names::{Pattern, collide, found_by};

/// Everything this device knows.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Model {
    /// Account that is logged in, or was last; `None` before the first login.
    pub account: Option<Account>,
    /// Conversations of the account, by id.
    pub conversations: BTreeMap<u64, Conversation>,
    /// People that this device has met, by user id.
    pub people: BTreeMap<u64, Person>,
    /// Records that the cluster has reported. Programs read them with [`Model::record`].
    pub records: Records,
    /// Writes of this device that are not finished, by their key.
    pub outbox: BTreeMap<u64, Outgoing>,
    /// The sequence number that was last given to a write; 0 if that is not known. The outbox may no longer hold that write
    /// while earlier ones are unanswered, because a message leaves it as soon as its stored copy arrives.
    #[serde(default)]
    pub last_assigned_seq: u64,
    /// Drafts, by conversation.
    pub drafts: BTreeMap<u64, Draft>,
    /// Change number up to which this device knows everything.
    pub cursor: u64,
    /// True once this device has caught up, so that the node pushes every new change.
    pub synced: bool,
    /// State of the connection.
    pub link: Link,
    /// Nodes of the cluster, as one of them listed them last.
    pub nodes: Vec<Node>,
    /// Number of wrong passwords for this account that nodes have reported since the program started.
    pub failed_logins: u64,
    /// Time at which the password of the last login was set with a reset link, in Unix milliseconds; otherwise 0. See
    /// [`reset_warning`].
    pub reset_ms: u64,
    /// Whether the last login has created the account through a directory or provider, and the user is not welcomed yet.
    pub is_first_login: bool,
    /// Progress of the upload that is under way, if there is one.
    pub upload: Option<UploadProgress>,
    pub(crate) online: BTreeSet<u64>,
    /// Users who were online when the last connection ended. The view model sets and expires them.
    #[serde(skip)]
    pub(crate) presumed_online: BTreeSet<u64>,
    /// Until when nobody is assumed to be offline, in Unix milliseconds. The view model sets and expires it.
    #[serde(skip)]
    pub(crate) presence_grace_until_ms: Option<u64>,
    /// The other side of each provisional conversation, by its id.
    #[serde(skip)]
    provisional: BTreeMap<u64, Contact>,
    #[serde(skip)]
    typing: BTreeMap<(u64, u64), u64>,
    #[serde(skip)]
    collisions: NameCollisions,
}

impl Model {
    /// Own user id; 0 before the first login.
    #[must_use]
    pub fn me(&self) -> u64 {
        self.account.as_ref().map_or(0, |account| account.user)
    }

    /// Whether this device was logged out from elsewhere, so that somebody else may be using it. Only the account's name and
    /// the unsent messages are left, and programs must not show those messages.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.account.as_ref().is_some_and(|account| account.revoked)
    }

    /// Number of unread messages in a conversation, without collapsed ones; 0 if there is none of that id.
    #[must_use]
    pub fn unread(&self, conversation: u64) -> u64 {
        self.conversations.get(&conversation).map_or(0, |conversation| self.unread_shown(conversation))
    }

    /// Number of unread messages in all conversations.
    #[must_use]
    pub fn unread_total(&self) -> u64 {
        self.conversations.values().map(|conversation| self.unread_shown(conversation)).sum()
    }

    /// Delivery status of a sent message.
    #[must_use]
    pub fn delivery(&self, conversation: u64, number: u64) -> Delivery {
        let found = self.conversations.get(&conversation);
        found.map_or(Delivery::Stored, |found| found.delivery(number, self.me(), |user| self.is_gone(user)))
    }

    fn is_gone(&self, user: u64) -> bool {
        self.people.get(&user).is_some_and(|person| person.gone)
    }

    /// Finds a person by exact user name. Deleted accounts are not found.
    #[must_use]
    pub fn person_named(&self, username: &str) -> Option<&Person> {
        self.people.values().find(|person| !person.gone && !is_orphaned(person.user) && person.username == username)
    }

    /// Finds a person by a typed name. That is the person of exactly that user name, or else the only one here whose
    /// user name has the same key, or else the only one whose user name collides with it. Nodes follow the same order.
    #[must_use]
    pub fn person_typed(&self, name: &str) -> Option<&Person> {
        let key = found_by(name);
        let indexed = self.collisions.of(&key).filter_map(|user| self.people.get(&user));
        let live = self.people.values().filter(|person| !person.gone && !is_orphaned(person.user));
        self.person_named(name)
            .or_else(|| only(indexed.filter(|person| found_by(&person.username) == key)))
            .or_else(|| only(live.filter(|person| collide(name, &person.username))))
    }

    /// Whether a search finds this conversation, by its title or a name of another member. Servers search for people by
    /// the same rule.
    #[must_use]
    pub fn fits(&self, conversation: u64, pattern: &Pattern) -> bool {
        let me = self.me();
        let members = self.conversations.get(&conversation).into_iter().flat_map(|found| found.members.keys());
        let mut others = members.filter(|&&user| user != me).filter_map(|user| self.people.get(user));
        others.any(|person| pattern.matches(&person.username) || pattern.matches(&person.nickname))
            || pattern.matches(&self.title(conversation))
    }

    /// Direct conversation with a user. The notebook is the one with the user's own id.
    #[must_use]
    pub fn conversation_with(&self, user: u64) -> Option<&Conversation> {
        let me = self.me();
        let size = if user == me { 1 } else { 2 };
        self.conversations.values().find(|conversation| {
            let members = &conversation.members;
            !is_orphaned(conversation.id)
                && conversation.room.is_none()
                && members.len() == size
                && members.contains_key(&me)
                && members.contains_key(&user)
        })
    }

    /// Other member of a conversation of two.
    #[must_use]
    pub fn peer(&self, conversation: u64) -> Option<&Person> {
        let members = &self.conversations.get(&conversation)?.members;
        self.people.get(only(members.keys().filter(|&&user| user != self.me()))?)
    }

    /// Direct conversation with the person of exactly that user name, if there is one.
    #[must_use]
    pub fn direct(&self, username: &str) -> Option<&Conversation> {
        let me = self.account.as_ref().filter(|account| account.username == username).map(|account| account.user);
        self.conversation_with(me.or_else(|| self.person_named(username).map(|person| person.user))?)
    }

    /// Direct conversation with the person whom [`Model::person_typed`] finds.
    #[must_use]
    pub fn direct_typed(&self, name: &str) -> Option<&Conversation> {
        self.direct(name).or_else(|| self.conversation_with(self.person_typed(name)?.user))
    }

    /// Whether the profile holds no conversations, pending writes or drafts.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.conversations.is_empty() && self.outbox.is_empty() && self.drafts.is_empty()
    }

    /// Orphaned conversations, which the servers have lost. The most recently orphaned come last.
    pub fn orphaned(&self) -> impl DoubleEndedIterator<Item = &Conversation> {
        self.conversations.range(orphaned::ORPHANED_ID_MIN..).map(|(_, conversation)| conversation)
    }

    /// The newest orphaned conversation with another person of exactly that user name.
    #[must_use]
    pub fn orphaned_with(&self, username: &str) -> Option<&Conversation> {
        let is_named =
            |user: &u64| *user != self.me() && self.people.get(user).is_some_and(|person| person.username == username);
        self.orphaned().rev().find(|conversation| conversation.members.keys().any(is_named))
    }

    /// Name to show for a user. It is the nickname, followed by the user name where the nickname could be taken for
    /// somebody else's.
    #[must_use]
    pub fn name(&self, user: u64) -> String {
        self.name_with(user, false)
    }

    /// Name above a message. In a room, another person's nickname always comes with a user name that differs from it,
    /// because this device may not know whom the nickname imitates.
    #[must_use]
    pub fn sender_name(&self, conversation: u64, user: u64) -> String {
        self.name_with(user, self.room(conversation).is_some() && user != self.me())
    }

    fn name_with(&self, user: u64, wants_username: bool) -> String {
        let (username, nickname) = match (&self.account, self.people.get(&user)) {
            (Some(account), _) if account.user == user => (&account.username, &account.nickname),
            // An orphaned person usually also exists under the normal id, and would count as a name collision.
            (_, Some(person)) if is_orphaned(user) => return shown_name(person),
            // A nickname would be a way around the block.
            (_, Some(person)) if !self.may_reach(user, Exposure::Profile) => (&person.username, &person.username),
            (_, Some(person)) => (&person.username, &person.nickname),
            (_, None) => return tr!("user {id}", id = user),
        };
        // Only the program puts brackets into a name, so a nickname that has some is shown with the user name.
        let is_ambiguous = nickname.contains(['(', ')']) || self.collisions.is_shared(user);
        let name = match is_ambiguous || (wants_username && !wire::names::collide(nickname, username)) {
            true => format!("{nickname} (@{username})"),
            false => nickname.clone(),
        };
        name + &self.people.get(&user).filter(|_| user != self.me()).map(name_suffix).unwrap_or_default()
    }

    /// Whether a conversation is the user's notebook, which has no other member.
    #[must_use]
    pub fn is_notes(&self, conversation: u64) -> bool {
        let is_alone =
            |found: &Conversation| found.room.is_none() && found.members.keys().all(|&user| user == self.me());
        self.unconfirmed_name(conversation).is_none() && self.conversations.get(&conversation).is_some_and(is_alone)
    }

    /// Title of a conversation, which is the name of a room, or the names of the other members.
    #[must_use]
    pub fn title(&self, conversation: u64) -> String {
        let me = self.me();
        let Some(found) = self.conversations.get(&conversation) else { return format!("#{conversation}") };
        let others: Vec<_> = found.members.keys().filter(|&&user| user != me).map(|&user| self.name(user)).collect();
        let title = match &found.room {
            Some(room) => room.settings.name.clone(),
            None if let Some(name) = self.unconfirmed_name(conversation) => name.to_owned(),
            None if others.is_empty() => NOTES_TO_SELF.to_string(),
            None => others.join(", "),
        };
        if is_orphaned(conversation) { tr!("{title} (kept here)", title) } else { title }
    }

    /// Whether a user is connected, as far as the node has reported.
    #[must_use]
    pub fn is_online(&self, user: u64) -> bool {
        // A node reports a deleted account immediately, but the end of its connection later.
        (self.online.contains(&user) || self.presumed_online.contains(&user)) && !self.is_gone(user)
    }

    /// Users who type in a conversation at the time `now_ms`, in Unix milliseconds.
    pub fn typing(&self, conversation: u64, now_ms: u64) -> impl Iterator<Item = u64> {
        self.typing
            .range((conversation, 0)..=(conversation, u64::MAX))
            .filter(move |&(_, &until_ms)| now_ms < until_ms)
            .map(|(&(_, user), _)| user)
            .filter(|&user| self.may_reach(user, Exposure::Typing))
    }

    /// Receipts that the node does not know yet, by conversation.
    pub fn receipts_due(&self) -> impl Iterator<Item = (u64, Receipts)> {
        let me = self.me();
        self.conversations
            .values()
            .filter_map(move |conversation| Some((conversation.id, conversation.receipts_due(me)?)))
    }

    /// Applies one change to the model.
    pub fn apply(&mut self, delta: &Delta) {
        match delta {
            Delta::Wipe => *self = Self { link: self.link.clone(), nodes: self.nodes.clone(), ..Self::default() },
            Delta::OrphanHistory => {
                self.orphan_history();
                self.reindex_names();
            }
            Delta::Account(account) => {
                self.account = Some(account.clone());
                self.reindex_names();
            }
            Delta::Person(person) => self.person(person),
            Delta::Conversation(summary) => self.summary(summary),
            Delta::Opened(summary) if self.conversations.contains_key(&summary.conversation) => {}
            Delta::Opened(summary) => self.summary(summary),
            Delta::Message { conversation, message, source } => self.message(*conversation, message, *source),
            Delta::Deleted { conversation, number } => {
                let me = self.me();
                self.conversation(*conversation).deleted(*number, me);
                self.remove_confirmed(|stored| stored == (*conversation, *number));
            }
            Delta::Receipts { conversation, user, receipts } => {
                let me = self.me();
                self.conversation(*conversation).receipts(*user, *receipts, me);
            }
            Delta::Covered { conversation, first, last } => {
                let me = self.me();
                let found = self.conversation(*conversation);
                found.spans.add(*first, *last);
                found.settle_unread(me);
                self.remove_confirmed(|(id, number)| id == *conversation && (*first..=*last).contains(&number));
            }
            Delta::Next { conversation, last, more } => self.conversation(*conversation).next_done(*last, *more),
            Delta::Cleared { conversation, upto } => {
                let me = self.me();
                let found = self.conversation(*conversation);
                found.clear(*upto);
                found.settle_unread(me);
                self.remove_confirmed(|(id, number)| id == *conversation && number <= *upto);
            }
            Delta::Room { conversation, change } => self.room_change(*conversation, change),
            Delta::Revised { conversation, revision } => self.revision(*conversation, revision),
            Delta::RoomRemoved { conversation } => self.remove_room(*conversation),
            Delta::Record(record) => self.records.set(record),
            Delta::Cursor { cursor, synced } => {
                self.cursor = self.cursor.max(*cursor);
                self.synced |= *synced;
            }
            Delta::ReadHere { conversation, upto } => {
                let me = self.me();
                let conversation = self.conversation(*conversation);
                conversation.read_here = conversation.read_here.max((*upto).min(conversation.last_number));
                conversation.settle_unread(me);
            }
            Delta::Queued(outgoing) => _ = self.outbox.insert(outgoing.key, outgoing.clone()),
            Delta::WriteState { key, seq, state } => self.write_state(*key, *seq, state),
            Delta::Dropped { key } => _ = self.outbox.remove(key),
            Delta::Draft { conversation, draft } if *draft == Draft::default() => _ = self.drafts.remove(conversation),
            Delta::Draft { conversation, draft } => _ = self.drafts.insert(*conversation, draft.clone()),
            Delta::Link(link) => {
                // Presence and typing came over a connection that is gone.
                if !matches!(link.state, LinkState::Online) {
                    self.online.clear();
                    self.typing.clear();
                    self.synced = false;
                }
                self.link = link.clone();
            }
            Delta::Upload(progress) => self.upload = *progress,
            Delta::FailedLogins(count) => self.failed_logins += count,
            Delta::PasswordReset(time_ms) => self.reset_ms = *time_ms,
            Delta::FirstLogin => self.is_first_login = true,
            Delta::Nodes(nodes) => self.nodes.clone_from(nodes),
            Delta::Typing { conversation, user, until_ms: None } => _ = self.typing.remove(&(*conversation, *user)),
            Delta::Typing { conversation, user, until_ms: Some(until_ms) } => {
                self.typing.insert((*conversation, *user), *until_ms);
            }
            Delta::Presence { user, online: true } => _ = self.online.insert(*user),
            Delta::Presence { user, online: false } => {
                self.online.remove(user);
                self.presumed_online.remove(user);
            }
            Delta::Signal(_) => {}
        }
    }

    /// Applies several changes in order.
    pub fn apply_all<'d>(&mut self, deltas: impl IntoIterator<Item = &'d Delta>) {
        for delta in deltas {
            self.apply(delta);
        }
    }

    /// Drops old read messages from memory, in every conversation but `open`. They stay on disk.
    pub fn trim(&mut self, open: Option<u64>) {
        let me = self.me();
        for conversation in self.conversations.values_mut().filter(|conversation| Some(conversation.id) != open) {
            conversation.trim(me);
        }
    }

    fn conversation(&mut self, id: u64) -> &mut Conversation {
        self.conversations.entry(id).or_insert_with(|| Conversation::new(id))
    }

    fn person(&mut self, person: &Person) {
        if self.people.get(&person.user) == Some(person) {
            return;
        }
        self.people.insert(person.user, person.clone());
        // The user's own names come from the account, where they are newer.
        if self.account.as_ref().is_none_or(|own| own.user != person.user) {
            self.collisions.person(person);
        }
    }

    /// Rebuilds the name collision index. Must be called after changing `people` directly.
    pub fn reindex_names(&mut self) {
        let mut collisions = NameCollisions::default();
        for person in self.people.values().filter(|person| !is_orphaned(person.user)) {
            collisions.person(person);
        }
        if let Some(account) = &self.account {
            collisions.set_names(account.user, &account.username, &account.nickname);
        }
        self.collisions = collisions;
    }

    fn summary(&mut self, summary: &Summary) {
        for (person, _) in &summary.members {
            self.person(person);
        }
        let me = self.me();
        match summary.role {
            Some(role) => self.room_summary(summary, role),
            None => self.conversation(summary.conversation).summary(summary, me),
        }
        let id = summary.conversation;
        let upto = summary.cleared;
        self.remove_confirmed(|(conversation, number)| conversation == id && number <= upto);
    }

    fn message(&mut self, conversation: u64, message: &Message, source: MessageSource) {
        let me = self.me();
        let held = Message { seq: 0, ..message.clone() };
        if !self.conversation(conversation).has_better(&held) {
            self.note_mention(conversation, held.number, held.sender, &held.details().references.mentions);
        }
        self.conversation(conversation).message(held, source, me);
        if let Some(previous) = self.typing.get_mut(&(conversation, message.sender))
            && source == MessageSource::Stream
        {
            // A message ends its sender's typing indicator.
            *previous = 0;
        }
        if message.sender == me && message.seq != 0 {
            // The message proves that the write is done, whether its reply came before, comes later, or was lost.
            // The number alone proves nothing, because a copy of this profile may have used it too.
            let sent = |outgoing: &Outgoing| match &outgoing.write {
                _ if outgoing.seq != message.seq => false,
                Write::Send { to: Target::Conversation(id), .. } if *id != conversation => false,
                // The first message may come before the summary that replaces a provisional conversation.
                Write::Send { to: Target::Account { user, .. }, .. }
                    if self
                        .conversation_with(*user)
                        .is_some_and(|theirs| theirs.id != conversation && !is_provisional(theirs.id)) =>
                {
                    false
                }
                Write::Send { text, .. } => {
                    message.deleted || message.details().edited_ms != 0 || **text == *message.caption()
                }
                _ => false,
            };
            if let Some(key) = self.outbox.values().find(|outgoing| sent(outgoing)).map(|outgoing| outgoing.key) {
                self.outbox.remove(&key);
            }
        }
    }

    fn write_state(&mut self, key: u64, seq: u64, state: &WriteState) {
        if *state == WriteState::Sent && seq != 0 {
            self.last_assigned_seq = seq;
        }
        let me = self.me();
        let Some(outgoing) = self.outbox.get_mut(&key) else { return };
        outgoing.seq = seq;
        outgoing.state = state.clone();
        // The message itself may have come before the reply.
        if let WriteState::Stored { conversation, number } = *state {
            let held = self.conversations.get(&conversation).is_some_and(|found| {
                // A deleted message counts too, although its sender is not known any more.
                let message = found.messages.get(&number);
                found.cleared >= number
                    || found.spans.covers(number, number)
                    || message.is_some_and(|message| message.sender == me || message.deleted)
            });
            if held {
                self.outbox.remove(&key);
            }
        }
    }

    /// Removes stored writes from the outbox once their messages have come, or are known to be gone.
    fn remove_confirmed(&mut self, is_done: impl Fn((u64, u64)) -> bool) {
        self.outbox.retain(|_, outgoing| match outgoing.state {
            WriteState::Stored { conversation, number } => !is_done((conversation, number)),
            _ => true,
        });
    }
}

/// The item of an iterator that has exactly one.
pub(crate) fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

/// Like [`Person::shown`], in the user's language.
#[must_use]
pub fn shown_name(person: &Person) -> String {
    format!("{}{}", person.nickname, name_suffix(person))
}

/// The suffix of a bot stays as it is, because views replace it with a tag.
fn name_suffix(person: &Person) -> String {
    if person.gone {
        format!(" ({})", text!(context: "after the name of an account", "deleted"))
    } else {
        person.suffix().to_owned()
    }
}
