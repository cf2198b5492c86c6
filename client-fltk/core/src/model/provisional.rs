//! Provisional conversations: direct conversations that the user has opened, and for which the cluster has no id yet.
//!
//! They let a graphical client open a conversation with a new person at once, also offline. They exist only in the
//! client's copy of the model, under local ids that no server assigns. Their messages are addressed to the account or to
//! the user name, so the engine never sees such an id, except as the key of a draft.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::names::found_by;

use super::orphaned::ORPHANED_ID_MIN;
use super::{Conversation, Model, Person, Receipts, Target, Write, WriteState};

/// Lowest id of a provisional conversation. The range ends where that of the orphaned ones begins.
const PROVISIONAL_ID_MIN: u64 = ORPHANED_ID_MIN / 2;

/// Number of ids for known people. As many follow for names.
const IDS_PER_KIND: u64 = PROVISIONAL_ID_MIN / 2;

/// Whether a conversation is provisional.
#[must_use]
pub const fn is_provisional(id: u64) -> bool {
    id >= PROVISIONAL_ID_MIN && id < ORPHANED_ID_MIN
}

/// Somebody to whom the user wants to write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Contact {
    /// A person whom the user has chosen from a list.
    Person(Person),
    /// Whoever has this user name. The user has typed it, and no server has confirmed that it exists.
    Name(String),
}

impl Contact {
    /// Id of the provisional conversation. It depends on the contact alone, so a draft finds it again after a restart.
    fn provisional_id(&self) -> u64 {
        match self {
            Self::Person(person) => PROVISIONAL_ID_MIN + person.user % IDS_PER_KIND,
            Self::Name(name) => {
                let digest = Sha256::digest(found_by(name));
                let hash = u64::from_le_bytes(std::array::from_fn(|index| digest[index]));
                PROVISIONAL_ID_MIN + IDS_PER_KIND + hash % IDS_PER_KIND
            }
        }
    }
}

/// A provisional conversation that continues under another id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Renumbered {
    /// Its id until now.
    pub from: u64,
    /// The id that the cluster has given it, or the provisional id of the person who has its name.
    pub to: u64,
}

impl Model {
    /// The other side of a provisional conversation; `None` for any other conversation.
    #[must_use]
    pub fn contact(&self, conversation: u64) -> Option<&Contact> {
        self.provisional.get(&conversation)
    }

    /// The name in a provisional conversation whose other side is not known yet.
    #[must_use]
    pub fn unconfirmed_name(&self, conversation: u64) -> Option<&str> {
        match self.contact(conversation)? {
            Contact::Name(name) => Some(name),
            Contact::Person(_) => None,
        }
    }

    /// How a message in a conversation is addressed.
    #[must_use]
    pub fn target(&self, conversation: u64) -> Target {
        match self.contact(conversation) {
            None => Target::Conversation(conversation),
            Some(Contact::Person(person)) => Target::Account { user: person.user, username: person.username.clone() },
            Some(Contact::Name(name)) => Target::Username(name.clone()),
        }
    }

    /// Id of the conversation in which a message to `target` is shown; `None` if this device has none.
    #[must_use]
    pub fn conversation_of(&self, target: &Target) -> Option<u64> {
        match target {
            Target::Conversation(id) => Some(*id),
            Target::Account { user, .. } => self.conversation_with(*user).map(|found| found.id),
            // The servers decide who has the name, so this is only the likely conversation.
            Target::Username(name) => self.direct_typed(name).map(|found| found.id).or_else(|| {
                let id = Contact::Name(name.clone()).provisional_id();
                self.provisional.contains_key(&id).then_some(id)
            }),
        }
    }

    /// Returns the id of the direct conversation with a contact. If there is none, it adds a provisional one.
    pub fn begin_direct(&mut self, contact: &Contact) -> u64 {
        let known = match contact {
            Contact::Name(name) => self.person_typed(name).cloned().map(Contact::Person),
            Contact::Person(_) => None,
        };
        let contact = known.as_ref().unwrap_or(contact);
        let mut conversation = Conversation::new(contact.provisional_id());
        if let Contact::Person(person) = contact {
            if let Some(existing) = self.conversation_with(person.user) {
                return existing.id;
            }
            if !self.people.contains_key(&person.user) && person.user != self.me() {
                self.person(person);
            }
            conversation.members.extend([self.me(), person.user].map(|user| (user, Receipts::default())));
        }
        let id = conversation.id;
        self.conversations.insert(id, conversation);
        self.provisional.insert(id, contact.clone());
        id
    }

    /// Takes over the provisional conversations of the model that this one replaces. [`Model::settle_provisional`] has to
    /// follow.
    pub fn inherit_provisional(&mut self, previous: Self) {
        self.provisional = previous.provisional;
    }

    /// Removes a provisional conversation.
    pub fn end_provisional(&mut self, conversation: u64) {
        if self.provisional.remove(&conversation).is_some() {
            self.conversations.remove(&conversation);
        }
    }

    /// Brings the provisional conversations up to date after the model has changed. It removes and returns those that
    /// continue under another id, and adds one for each draft or unsent message that would otherwise not be shown.
    pub fn settle_provisional(&mut self) -> Vec<Renumbered> {
        let drafted = self.drafts.iter().filter_map(|(&id, draft)| Some((id, *draft.state.recipient.clone()?)));
        let contacts = BTreeMap::from_iter(drafted.chain(self.provisional.clone()));
        let mut renumbered = Vec::new();
        for (from, contact) in contacts {
            let to = self.begin_direct(&contact);
            if to != from {
                self.end_provisional(from);
                renumbered.push(Renumbered { from, to });
            }
        }
        // Before the first sync, the real conversation may simply not have arrived yet.
        if self.cursor > 0 {
            for contact in self.recipients_without_conversation() {
                self.begin_direct(&contact);
            }
        }
        renumbered
    }

    /// Addresses all provisional conversations by name, because user ids may be reused after a history change.
    pub(super) fn forget_provisional_users(&mut self) {
        for contact in self.provisional.values_mut() {
            if let Contact::Person(person) = contact {
                *contact = Contact::Name(person.username.clone());
            }
        }
    }

    fn recipients_without_conversation(&self) -> Vec<Contact> {
        let unsent = self.outbox.values().filter(|outgoing| !matches!(outgoing.state, WriteState::Stored { .. }));
        let contacts = unsent.filter_map(|outgoing| match &outgoing.write {
            Write::Send { to, .. } if self.conversation_of(to).is_some() => None,
            Write::Send { to: Target::Account { user, username }, .. } => {
                let nickname = username.clone();
                Some(Contact::Person(Person { user: *user, username: username.clone(), nickname, ..Person::default() }))
            }
            Write::Send { to: Target::Username(name), .. } => Some(Contact::Name(name.clone())),
            Write::Send { to: Target::Conversation(_), .. } | Write::Request { .. } => None,
        });
        contacts.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::tests::{BO, CHAT, ME, model, person, summary};
    use crate::model::{Delta, Draft, DraftState, Message, MessageSource, Outgoing};

    fn queued(key: u64, to: Target) -> Delta {
        let write = Write::send(to, "hello".into());
        Delta::Queued(Outgoing { key, seq: 0, write, created_ms: 0, state: WriteState::Queued })
    }

    #[test]
    fn message_to_a_name_stays_visible_until_its_conversation_arrives() {
        let mut model = model();
        let by_name = model.begin_direct(&Contact::Name(person(BO).username.to_uppercase()));
        model.apply(&queued(1, model.target(by_name)));
        assert_eq!(model.outgoing(by_name).count(), 1);

        model.apply(&Delta::Person(person(BO)));
        let [Renumbered { from, to: by_person }] = model.settle_provisional()[..] else { panic!("not renumbered") };
        assert_eq!((from, model.outgoing(by_person).count()), (by_name, 1));
        assert!(is_provisional(by_person));

        model.apply(&Delta::Conversation(summary(&[ME, BO], 0, 0)));
        assert_eq!(model.settle_provisional(), [Renumbered { from: by_person, to: CHAT }]);
        assert_eq!(Vec::from_iter(model.conversations.keys()), [&CHAT]);
        assert_eq!(model.outgoing(CHAT).count(), 1);
    }

    #[test]
    fn first_message_leaves_the_outbox_if_it_comes_before_its_conversation() {
        let mut model = model();
        let provisional = model.begin_direct(&Contact::Person(person(BO)));
        model.apply(&queued(1, model.target(provisional)));
        model.apply(&Delta::WriteState { key: 1, seq: 7, state: WriteState::Stored { conversation: CHAT, number: 1 } });

        let message = Message { number: 1, sender: ME, seq: 7, text: "hello".into(), ..Message::default() };
        model.apply(&Delta::Message { conversation: CHAT, message, source: MessageSource::Stream });
        assert!(model.outbox.is_empty());
    }

    #[test]
    fn drafts_and_unsent_messages_get_their_conversations_back_after_a_restart() {
        let contact = Contact::Person(person(BO));
        let id = model().begin_direct(&contact);
        let draft =
            Draft { text: "half".into(), state: DraftState { recipient: Some(contact.into()), ..Default::default() } };

        let mut restarted = model();
        restarted.apply(&Delta::Cursor { cursor: 1, synced: false });
        restarted.apply(&Delta::Draft { conversation: id, draft });
        restarted.apply(&queued(1, Target::Username("zoe".into())));
        assert_eq!(restarted.settle_provisional(), []);
        let titles = Vec::from_iter(restarted.conversations.keys().map(|&id| restarted.title(id)));
        assert_eq!(titles, [person(BO).nickname, "zoe".to_owned()]);
        assert!(restarted.conversations.contains_key(&id));
    }

    #[test]
    fn conversation_with_an_unknown_name_is_not_taken_for_the_notes() {
        let mut model = model();
        model.begin_direct(&Contact::Name("zoe".into()));
        assert!(model.conversation_with(ME).is_none());
    }
}
