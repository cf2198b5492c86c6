//! The servers, as one account sees them.
//!
//! Each login gets a cluster of its own, whose names, texts and ids carry its [`Mark`]. A client cannot tell that from
//! another account on the same servers, and whatever is left of an earlier login is easy to recognise.

mod alarms;
mod powers;
mod reads;
mod writes;

use std::collections::BTreeMap;
use std::ops::Range;

use client_core::command::ListedDevice;
use client_core::model::alarm::AlarmMode;
use client_core::model::{
    Account, Act, Delta, Details, Message, MessageSource, Person, Receipts, References, Revision, Role, RoomSettings,
    Summary, Target,
};
use fastrand::Rng;
use wire::v2::event::OwnedAnnotated;

pub(crate) use powers::PASSWORD;
pub(crate) use reads::Reply;

/// User names, many of which are a part of another.
pub(crate) const USERNAMES: [&str; 10] =
    ["ann", "anna", "bo", "bob", "hannah", "joanna", "max", "maxine", "zoe", "zoey"];

/// Time at which every run begins, in Unix milliseconds.
pub(crate) const START_MS: u64 = 1_800_000_000_000;

/// Distance between the ids of two logins. Each uses the first few for its users, conversations and devices.
const IDS_PER_LOGIN: u64 = 10_000;

/// What tells the data of one login from that of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Mark(u64);

impl Mark {
    pub(crate) const FIRST: Self = Self(1);

    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The word that is in every text and display name.
    pub(crate) fn word(self) -> String {
        format!("qj{}", self.0)
    }

    /// User name of the account. It lacks the word, because the login page may show it after a revocation.
    pub(crate) fn username(self) -> String {
        format!("typist{}", self.0)
    }

    pub(crate) fn owns(self, id: u64) -> bool {
        id / IDS_PER_LOGIN == self.0 && (1..200).contains(&(id % IDS_PER_LOGIN))
    }
}

/// Whom something can reach.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Party {
    User(u64),
    Room(u64),
}

pub(crate) struct Conversation {
    pub(crate) members: BTreeMap<u64, Role>,
    /// `None` in a direct conversation.
    pub(crate) room: Option<RoomSettings>,
    messages: Vec<Message>,
}

impl Conversation {
    pub(crate) fn role(&self, user: u64) -> Role {
        self.members.get(&user).copied().unwrap_or(Role::Out)
    }

    fn settings(&self) -> Option<RoomSettings> {
        let size = self.members.values().filter(|role| role.is_member()).count() as u64;
        Some(RoomSettings { size, ..self.room.clone()? })
    }
}

pub(crate) struct Cluster {
    pub(crate) mark: Mark,
    pub(crate) account: Account,
    pub(crate) people: BTreeMap<u64, Person>,
    pub(crate) conversations: BTreeMap<u64, Conversation>,
    pub(crate) devices: Vec<ListedDevice>,
    /// Every name that a room has had, because a screen may still show an old one.
    room_names: Vec<(u64, String)>,
    /// The answers to the latest alarms, by the ids of the room and the user.
    answers: BTreeMap<(u64, u64), u64>,
    /// Changes that the device has not received yet.
    unsent: Vec<Delta>,
    /// The highest id of a user, a conversation or a device.
    pub(crate) last_id: u64,
    last_change: u64,
    uses_of_powers_left: u32,
}

impl Cluster {
    /// Creates an account that has conversations with a few of the people, and is in two of three rooms.
    pub(crate) fn new(mark: Mark, rng: &mut Rng) -> Self {
        let word = mark.word();
        let me = mark.0 * IDS_PER_LOGIN + 1;
        let account = Account {
            user: me,
            username: mark.username(),
            nickname: format!("Typist {word}"),
            view_limit: wire::limits::VIEW_LIMIT_MAX.into(),
            admin: rng.bool(),
            revoked: false,
        };
        let mut cluster = Self {
            mark,
            account,
            people: BTreeMap::new(),
            conversations: BTreeMap::new(),
            devices: Vec::new(),
            room_names: Vec::new(),
            answers: BTreeMap::new(),
            unsent: Vec::new(),
            last_id: me - 1,
            last_change: 0,
            uses_of_powers_left: 0,
        };
        cluster.add_person(&mark.username(), format!("Typist {word}"));
        let mut others = Vec::new();
        for username in USERNAMES {
            let nickname = format!("{}{} {word}", username[..1].to_uppercase(), &username[1..]);
            others.push(cluster.add_person(username, nickname));
        }
        rng.shuffle(&mut others);
        for &user in &others[..3] {
            let id = cluster.direct_with(user);
            cluster.announce(id);
            cluster.chatter(id, me);
            cluster.chatter(id, user);
        }
        for (name, role) in [("Deck", Role::Owner), ("Galley", Role::Member), ("Engine", Role::Out)] {
            rng.shuffle(&mut others);
            let mut members = BTreeMap::from_iter(others[..3].iter().map(|&user| (user, Role::Member)));
            members.insert(me, role);
            let public = role != Role::Owner;
            let topic = if public { format!("See https://example.org/{word}") } else { String::new() };
            let alarm_mode = if public { AlarmMode::FirstAnswer } else { AlarmMode::RollCall }.number();
            let settings =
                RoomSettings { name: format!("{name} {word}"), topic, public, alarm_mode, ..RoomSettings::default() };
            let id = cluster.add_room(settings, members);
            if role.is_member() {
                cluster.announce(id);
                cluster.chatter(id, me);
            }
            cluster.chatter(id, others[0]);
            cluster.annotate(id, 1, |details| details.pinned = true);
        }
        for name in ["Laptop", "Phone", "Tablet"] {
            let device = ListedDevice {
                device: cluster.next_id(),
                device_name: format!("{name} {word}"),
                created_ms: START_MS,
                seen_ms: START_MS,
                own: cluster.devices.is_empty(),
            };
            cluster.devices.push(device);
        }
        cluster
    }

    pub(crate) fn me(&self) -> u64 {
        self.account.user
    }

    pub(crate) fn user_named(&self, username: &str) -> Option<u64> {
        self.people.values().find(|person| person.username == username).map(|person| person.user)
    }

    /// The room with this id, or the other member of a direct conversation.
    pub(crate) fn party_of(&self, id: u64) -> Option<Party> {
        let conversation = self.conversations.get(&id)?;
        if conversation.room.is_some() {
            return Some(Party::Room(id));
        }
        let peer = conversation.members.keys().copied().find(|&user| user != self.me());
        Some(Party::User(peer.unwrap_or(self.me())))
    }

    /// Whom a message reaches; `None` if there is nobody of that name or id.
    pub(crate) fn recipient(&self, target: &Target) -> Option<Party> {
        match target {
            Target::Conversation(id) => self.party_of(*id),
            Target::Username(username) => self.user_named(username).map(Party::User),
            Target::Account { user, .. } => Some(Party::User(*user)),
        }
    }

    /// The rooms that have this name, or had it.
    pub(crate) fn rooms_named(&self, name: &str) -> impl Iterator<Item = Party> {
        self.room_names.iter().filter(move |(_, given)| given == name).map(|&(id, _)| Party::Room(id))
    }

    /// Whether the user has created this room during the test.
    pub(crate) fn is_new_room(&self, id: u64) -> bool {
        let first = self.conversations.get(&id).and_then(|room| room.messages.first()?.notice);
        first.is_some_and(|notice| notice.act == Act::Created.number())
    }

    /// The changes since the last call, as a `sync` or pushes bring them.
    pub(crate) fn take_changes(&mut self) -> Vec<Delta> {
        let mut deltas = std::mem::take(&mut self.unsent);
        deltas.push(Delta::Cursor { cursor: self.last_change, synced: true });
        deltas
    }

    pub(crate) fn has_changes(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Lets somebody write in one of the account's conversations.
    pub(crate) fn receive_message(&mut self, rng: &mut Rng) {
        let me = self.me();
        let joined = self.conversations.iter().filter(|(_, conversation)| conversation.role(me).is_member());
        let members = joined.flat_map(|(&id, conversation)| conversation.members.keys().map(move |&user| (id, user)));
        let writers: Vec<_> = members.filter(|&(_, user)| user != me).collect();
        if let Some((id, sender)) = rng.choice(writers) {
            if self.conversations[&id].messages.is_empty() {
                self.announce(id);
            }
            self.chatter(id, sender);
        }
    }

    /// Lets `sender` write so many messages to the account, and returns their numbers.
    pub(crate) fn receive_from(&mut self, sender: u64, count: u64) -> Range<u64> {
        let id = self.direct_with(sender);
        let first = self.conversations[&id].messages.len() as u64 + 1;
        (0..count).for_each(|_| self.chatter(id, sender));
        first..first + count
    }

    /// Sets the view limit from another device.
    pub(crate) fn set_view_limit(&mut self, limit: u64) {
        self.account.view_limit = limit;
        self.unsent.push(Delta::Account(self.account.clone()));
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn next_change(&mut self) -> u64 {
        self.last_change += 1;
        self.last_change
    }

    fn add_person(&mut self, username: &str, nickname: String) -> u64 {
        let user = self.next_id();
        self.people.insert(user, Person { user, username: username.to_owned(), nickname, ..Person::default() });
        user
    }

    fn add_room(&mut self, settings: RoomSettings, members: BTreeMap<u64, Role>) -> u64 {
        let id = self.next_id();
        let changed = self.next_change();
        self.room_names.push((id, settings.name.clone()));
        let room = Some(RoomSettings { changed, ..settings });
        self.conversations.insert(id, Conversation { members, room, messages: Vec::new() });
        id
    }

    /// Finds or creates the direct conversation with a user.
    fn direct_with(&mut self, user: u64) -> u64 {
        if let Some(&id) = self.conversations.keys().find(|&&id| self.party_of(id) == Some(Party::User(user))) {
            return id;
        }
        let id = self.next_id();
        let members = BTreeMap::from([(self.me(), Role::Member), (user, Role::Member)]);
        self.conversations.insert(id, Conversation { members, room: None, messages: Vec::new() });
        id
    }

    fn summary(&self, id: u64) -> Summary {
        let conversation = &self.conversations[&id];
        let is_room = conversation.room.is_some();
        let role = conversation.role(self.me());
        // The summary of a room has no other members.
        let listed = conversation.members.keys().filter(|&&user| !is_room || user == self.me());
        Summary {
            conversation: id,
            members: listed.map(|user| (self.people[user].clone(), Receipts::default())).collect(),
            last_number: conversation.messages.len() as u64,
            newest: conversation.messages.iter().rfind(|message| !message.deleted).cloned(),
            room: conversation.settings().filter(|_| role.is_member()),
            role: is_room.then_some(role),
            gone: conversation.room.as_ref().is_some_and(|room| room.gone),
            ..Summary::default()
        }
    }

    /// Sends the device the summary of a conversation.
    fn announce(&mut self, id: u64) {
        self.unsent.push(Delta::Conversation(self.summary(id)));
    }

    /// Posts a message. Every second one replies to the message before it.
    fn chatter(&mut self, id: u64, sender: u64) {
        let count = self.conversations[&id].messages.len() as u64;
        let references = References { reply_to: if count % 2 == 1 { count } else { 0 }, ..References::default() };
        let details = Details { references, ..Details::default() }.boxed();
        let text = format!("news {} {}", self.last_change, self.mark.word());
        self.post(id, Message { sender, text: text.into(), details, ..Message::default() });
    }

    /// Appends a message to a conversation, and returns its number.
    fn post(&mut self, id: u64, mut message: Message) -> u64 {
        let me = self.me();
        let change = self.next_change();
        let conversation = self.conversations.get_mut(&id).expect("callers check the conversation");
        let answered = conversation.messages.iter().find(|it| it.number == message.details().references.reply_to);
        if let Some(first) = answered.and_then(|answered| answered.details().first_of_thread()) {
            message.details.get_or_insert_default().thread = first;
        }
        let original = message.details().first_of_thread().unwrap_or(0);
        let number = conversation.messages.len() as u64 + 1;
        let message = Message { number, id: change, time_ms: START_MS + change, ..message };
        conversation.messages.push(Message { seq: 0, ..message.clone() });
        if conversation.role(me).is_member() {
            // The engine fetches the names of senders by itself.
            self.unsent.push(Delta::Person(self.people[&message.sender].clone()));
            self.unsent.push(Delta::Message { conversation: id, message, source: MessageSource::Stream });
        }
        self.annotate(id, original, |details| details.replies += 1);
        number
    }

    /// Changes the pin or the count of replies of a message, if there is one with this number.
    fn annotate(&mut self, id: u64, number: u64, change: impl FnOnce(&mut Details)) {
        let me = self.me();
        let changed = self.next_change();
        let conversation = self.conversations.get_mut(&id).expect("callers check the conversation");
        let is_member = conversation.role(me).is_member();
        let Some(message) = conversation.messages.iter_mut().find(|it| it.number == number && !it.deleted) else {
            return;
        };
        let details = message.details.get_or_insert_default();
        change(details);
        details.changed = changed;
        let Details { pinned, replies, .. } = **details;
        let annotated = OwnedAnnotated { id: changed, conversation: id, number, pinned, replies };
        if is_member {
            self.unsent.push(Delta::Revised { conversation: id, revision: Revision::Annotated(annotated) });
        }
    }

    fn own_message(&self, text: &str, references: References, seq: u64) -> Message {
        let text = references.text_with(text).into();
        let details = Details { references, ..Default::default() }.boxed();
        Message { sender: self.me(), text, seq, details, ..Message::default() }
    }
}
