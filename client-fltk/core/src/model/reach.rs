//! What a block hides on this device (docs/security.md).
//!
//! Servers deliver the messages of a room and all profiles to everybody alike, so the client has to hide them. Every
//! place that shows something from another account asks [`Model::may_reach`], directly or through a function below it.

use std::borrow::Cow;

use super::{Conversation, Message, Model, Person};

/// The ways in which something from another account reaches the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exposure {
    /// The text and the files of a message in the conversation with this id, wherever they are shown or counted.
    Message(u64),
    /// A message in a room that the user looks at before joining it.
    Preview,
    /// Something that interrupts the user: a notification, a mention, or an announcement by a screen reader.
    Alert,
    /// The display name, the status line and the picture of the account.
    Profile,
    /// The typing indicator.
    Typing,
    /// A name or a topic in a notice, and the place or the badge that an act gives a room in the list.
    Notice,
}

impl Model {
    /// Decides whether something from the account `sender` may reach the user. A webhook counts as the person who has
    /// added it, and a forwarded message as one of whoever forwarded it.
    #[must_use]
    pub fn may_reach(&self, sender: u64, exposure: Exposure) -> bool {
        match exposure {
            // A direct conversation stays readable, since it gets no new messages.
            Exposure::Message(conversation) if self.room(conversation).is_none() => true,
            // The account is being fetched, and may turn out to be a new webhook of a blocked person.
            Exposure::Alert if !self.people.contains_key(&sender) => self.blocked().is_empty(),
            Exposure::Message(_)
            | Exposure::Preview
            | Exposure::Alert
            | Exposure::Profile
            | Exposure::Typing
            | Exposure::Notice => !self.is_blocked(sender),
        }
    }

    /// Whether programs hide the text of a message, because a blocked user wrote it in a room.
    #[must_use]
    pub fn is_collapsed(&self, conversation: u64, message: &Message) -> bool {
        !self.may_reach(message.sender, Exposure::Message(conversation))
    }

    /// A person as programs show them. A blocked one has the user name as display name, and no status line or picture.
    #[must_use]
    pub fn profile<'p>(&self, person: &'p Person) -> Cow<'p, Person> {
        if self.shows_profile(person) {
            return Cow::Borrowed(person);
        }
        let nickname = person.username.clone();
        Cow::Owned(Person { nickname, status: Default::default(), picture: 0, ..person.clone() })
    }

    /// The status line of a person. That of a blocked one is not shown.
    #[must_use]
    pub fn status<'p>(&self, person: &'p Person) -> &'p str {
        if self.shows_profile(person) { &person.status } else { "" }
    }

    /// The creator is checked here because `person` may come from a reply, and be missing from [`Model::people`].
    fn shows_profile(&self, person: &Person) -> bool {
        self.may_reach(person.user, Exposure::Profile) && self.may_reach(person.creator, Exposure::Profile)
    }

    /// The newest message that is not collapsed, or else the newest one. It stands for a conversation in the list.
    #[must_use]
    pub fn newest_shown<'c>(&self, conversation: &'c Conversation) -> Option<&'c Message> {
        let newest = conversation.newest()?;
        if !self.is_collapsed(conversation.id, newest) {
            return Some(newest);
        }
        let is_shown = |message: &&Message| message.is_written() && !self.is_collapsed(conversation.id, message);
        conversation.messages.values().rfind(is_shown).or(Some(newest))
    }

    /// The message that decides the place of a conversation in the list: the newest written one, or else the newest
    /// notice. Nothing from a blocked user counts.
    #[must_use]
    pub fn newest_activity<'c>(&self, conversation: &'c Conversation) -> Option<&'c Message> {
        let written = self.newest_shown(conversation).filter(|newest| !self.is_collapsed(conversation.id, newest));
        let is_shown_notice =
            |message: &&Message| message.notice.is_some_and(|notice| self.may_reach(notice.by, Exposure::Notice));
        written.or_else(|| conversation.messages.values().rfind(is_shown_notice))
    }

    /// Numbers of the unread messages that mention the user, in ascending order. A block also hides earlier mentions.
    pub fn unread_mentions<'a>(&'a self, conversation: &'a Conversation) -> impl Iterator<Item = u64> + 'a {
        conversation.unread_mentions(self.me()).filter(|number| {
            // The node has already left out the blocked senders among the messages that this device lacks.
            conversation.messages.get(number).is_none_or(|message| self.may_reach(message.sender, Exposure::Alert))
        })
    }

    /// Number of unread messages that are not collapsed. Nodes count those of blocked users too, so such a message counts
    /// until this device has fetched it.
    pub(super) fn unread_shown(&self, conversation: &Conversation) -> u64 {
        let me = self.me();
        conversation.unread_among(me, |message| !self.is_collapsed(conversation.id, message))
    }
}
