//! Recognises the users and channels of Mattermost that were renamed since an earlier import.
//!
//! The export has no ids, so the main keys are derived from names, and change with them. The best evidence of who is who
//! are the posts: an account that has written the same text at the same millisecond is that of the same person.
//!
//! The import operation refers to an existing account or room only by a key. Each import therefore stores spare keys,
//! which are derived from one name or address alone.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::admin::{ImportKey, ImportProgress};
use chat_state::features::import::Item;
use chat_state::message::Message;
use chat_state::state::Lookup as _;
use node_storage::query::timeline::Span;
use node_storage::query::{QueryError, StateReader};
use wire::names::Pattern;

use crate::import_export::dataset::{Conversation, Dataset};
use crate::import_export::keys::{
    self, AUTHOR_STEP_US, Identity, OtherKey, group_chat_id, room_name_key, user_name_key,
};

/// How many of the oldest posts of a person or room are looked for on the cluster. One is not enough, because it may have
/// been edited or deleted.
const SAMPLES_MAX: usize = 6;

/// Most messages of one conversation and millisecond that are compared with a post.
const SAME_TIME_MAX: usize = 8;

/// Changes the keys of renamed people, their posts, and renamed rooms to those that an earlier import has stored. Also
/// chooses the spare keys that this import stores. `import` is the progress of this import, if it has begun.
pub(super) fn follow(
    data: &mut Dataset,
    state: &StateReader,
    import: Option<ImportProgress>,
) -> Result<(), QueryError> {
    let main_room_keys = data.room_keys.clone();
    let mut matcher = Matcher {
        data,
        state,
        accounts: Matches::default(),
        rooms: Matches::default(),
        unlinked_accounts: BTreeMap::new(),
    };
    matcher.match_main_keys()?;
    matcher.match_logins()?;
    matcher.match_authors()?;
    matcher.match_mail_addresses(import)?;
    matcher.match_rooms()?;
    matcher.restore_post_keys()?;
    matcher.choose_spare_keys(&main_room_keys)
}

/// The ids on the cluster of some people, or of some rooms, of the dataset. No id is matched twice.
#[derive(Default)]
struct Matches {
    ids: BTreeMap<u64, u64>,
    taken: BTreeSet<u64>,
}

impl Matches {
    fn id(&self, number: u64) -> Option<u64> {
        self.ids.get(&number).copied()
    }

    fn insert(&mut self, number: u64, id: u64) {
        self.ids.insert(number, id);
        self.taken.insert(id);
    }
}

/// A post of the export.
struct Sample {
    key: u64,
    message: Message,
}

struct Matcher<'a> {
    data: &'a mut Dataset,
    state: &'a StateReader,
    accounts: Matches,
    rooms: Matches,
    /// The earlier accounts to which no known key leads, by the person's number. That happens if the account was renamed
    /// here too, or if 0.1.0 has created it and the mail address has changed.
    unlinked_accounts: BTreeMap<u64, u64>,
}

impl Matcher<'_> {
    fn match_main_keys(&mut self) -> Result<(), QueryError> {
        for (&person, &key) in &self.data.person_keys {
            if let Some(account) = self.state.imported(ImportKey::Person(key))? {
                self.accounts.insert(person, account);
            }
        }
        for (&room, &key) in &self.data.room_keys {
            if let Some(id) = self.state.imported(ImportKey::Room(key))? {
                self.rooms.insert(room, id);
            }
        }
        Ok(())
    }

    /// Matches people by the id that they have in the LDAP directory or at a provider.
    fn match_logins(&mut self) -> Result<(), QueryError> {
        for OtherKey { number, key } in self.unique_keys(Identity::login_key) {
            self.match_person(number, key)?;
        }
        Ok(())
    }

    /// Matches people by their posts.
    fn match_authors(&mut self) -> Result<(), QueryError> {
        if self.accounts.ids.is_empty() && self.rooms.ids.is_empty() {
            return Ok(());
        }
        let samples = self.samples(|Sample { message, .. }| {
            let is_unmatched =
                self.data.keys.identities.contains_key(&message.sender) && self.accounts.id(message.sender).is_none();
            let can_be_found = self.rooms.id(message.conversation).is_some() || self.recipient(message).is_some();
            (is_unmatched && can_be_found).then_some(message.sender)
        });
        for (person, posts) in samples {
            let Some(account) = self.unmatched_author_of(&posts)? else { continue };
            match self.key_of_account(account, &self.data.keys.identities[&person])? {
                Some(key) => self.match_person(person, key)?,
                None => {
                    self.unlinked_accounts.insert(person, account);
                    let heading =
                        "Renamed people who get a second account, with a copy of their direct and group chats";
                    self.data.changes.note(heading, &self.data.keys.identities[&person].name);
                }
            }
        }
        Ok(())
    }

    /// Matches the remaining people by their mail address.
    fn match_mail_addresses(&mut self, import: Option<ImportProgress>) -> Result<(), QueryError> {
        // An address such as `office@` may have passed to somebody else, who must not share an account with its former
        // holder. So the address alone is enough only for an unused account, whose name no other user of the export has.
        let mut holders = BTreeMap::new();
        for (&person, identity) in &self.data.keys.identities {
            if let Some(account) = self.state.imported(ImportKey::Person(user_name_key(&identity.name)))? {
                holders.insert(account, person);
            }
        }
        for OtherKey { number, key } in self.unique_keys(Identity::mail_key) {
            let Some(account) = self.state.imported(ImportKey::Person(key))? else { continue };
            if self.accounts.id(number).is_some() || self.accounts.taken.contains(&account) {
                continue;
            }
            let has_other_holder = holders.get(&account).is_some_and(|&holder| holder != number);
            // A resumed import may have used the account itself. If an earlier run has passed the person, who has two
            // items, without storing their main key, then it has accepted this match.
            let was_accepted = import.is_some_and(|import| import.position > 2 * number);
            if !has_other_holder
                && (was_accepted || self.has_posts_for(account, number)? || self.is_unused(account, number)?)
            {
                self.match_person(number, key)?;
            } else if let Some(user) = self.state.user(account)? {
                let heading = "People who get a new account, because an earlier one with their mail address may be somebody else's";
                let place = format_args!("{} beside {}", self.data.keys.identities[&number].name, user.name);
                self.data.changes.note(heading, place);
            }
        }
        Ok(())
    }

    /// Whether `account` has received one of the direct messages that the export addresses to `person`.
    fn has_posts_for(&self, account: u64, person: u64) -> Result<bool, QueryError> {
        let samples = self.samples(|Sample { message, .. }| {
            let conversation = self.data.conversation(message.conversation);
            let is_for_person =
                matches!(conversation, Some(Conversation::Direct { people, .. }) if people.contains(&person));
            self.accounts.id(message.sender).filter(|_| is_for_person)
        });
        for (sender, posts) in samples {
            let Some(conversation) = self.state.direct(sender, account)? else { continue };
            for Sample { message: post, .. } in posts {
                let messages = self.messages_at(conversation, post.time_ms)?;
                if messages.iter().any(|it| it.sender == sender && it.text == post.text) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Whether `account` has no device, no message, no direct conversation, and no private room that `person` is not in.
    fn is_unused(&self, account: u64, person: u64) -> Result<bool, QueryError> {
        let has_contacts = self.state.contacts(account)?.iter().any(|&contact| contact != account);
        if has_contacts || !self.state.devices(account)?.is_empty() {
            return Ok(false);
        }
        let memberships = self.data.members.iter().filter(|member| member.person == person);
        let own_rooms: BTreeSet<u64> = memberships.filter_map(|member| self.rooms.id(member.conversation)).collect();
        let (rooms, _) = self.state.all_rooms(0, &Pattern::parse(""), 0, usize::MAX)?;
        for listed in rooms {
            if !listed.room.public && !own_rooms.contains(&listed.id) && self.state.is_in_room(account, listed.id)? {
                return Ok(false);
            }
        }
        Ok(!self.state.has_sent_messages(account)?)
    }

    /// Gives an unmatched person the account that has this `key`, if there is one and nobody else has it.
    fn match_person(&mut self, person: u64, key: u64) -> Result<(), QueryError> {
        if self.accounts.id(person).is_none()
            && let Some(account) = self.state.imported(ImportKey::Person(key))?
            && !self.accounts.taken.contains(&account)
            && let Some(user) = self.state.user(account)?
        {
            self.accounts.insert(person, account);
            self.data.person_keys.insert(person, key);
            let place = format_args!("{} is {}", self.data.keys.identities[&person].name, user.name);
            self.data.changes.note("People with a new name or mail address, who keep their account", place);
        }
        Ok(())
    }

    /// The keys of one kind that only one person of the export has.
    fn unique_keys(&self, key_of: fn(&Identity) -> Option<u64>) -> Vec<OtherKey> {
        let mut holders = BTreeMap::<u64, Vec<u64>>::new();
        for (&person, identity) in &self.data.keys.identities {
            if let Some(key) = key_of(identity) {
                holders.entry(key).or_default().push(person);
            }
        }
        let unique = holders.into_iter().filter(|(_, people)| people.len() == 1);
        unique.map(|(key, people)| OtherKey { number: people[0], key }).collect()
    }

    /// Finds an account that has written one of these posts, and belongs to nobody in the export yet.
    fn unmatched_author_of(&self, posts: &[Sample]) -> Result<Option<u64>, QueryError> {
        let is_unmatched = |account: &u64| !self.accounts.taken.contains(account);
        for Sample { message: post, .. } in posts {
            let mut conversations = Vec::from_iter(self.rooms.id(post.conversation));
            if let Some(recipient) = self.recipient(post) {
                for contact in self.state.contacts(recipient)?.into_iter().filter(is_unmatched) {
                    conversations.extend(self.state.direct(recipient, contact)?);
                }
            }
            for conversation in conversations {
                let messages = self.messages_at(conversation, post.time_ms)?;
                if let Some(same) = messages.iter().find(|it| it.text == post.text && is_unmatched(&it.sender)) {
                    return Ok(Some(same.sender));
                }
            }
        }
        Ok(None)
    }

    /// Finds a key that leads to `account`, whose owner now has this `identity`.
    fn key_of_account(&self, account: u64, identity: &Identity) -> Result<Option<u64>, QueryError> {
        let Some(user) = self.state.user(account)? else { return Ok(None) };
        // The earlier import has added a suffix such as `-2` if the name was taken.
        let without_suffix = user.name.rsplit_once('-').map_or(&*user.name, |(name, _)| name);
        let names = [&*user.name, without_suffix, &*identity.name];

        // A former main key comes first, because the keys of group chats are derived from those. 0.1.0 stored no others.
        let main_keys = names.map(|name| identity.key_with_name(name));
        let keys = main_keys.into_iter().chain(names.map(user_name_key)).chain(identity.mail_key());
        self.first_key_of(account, ImportKey::Person, keys)
    }

    fn first_key_of(
        &self,
        id: u64,
        kind: fn(u64) -> ImportKey,
        keys: impl IntoIterator<Item = u64>,
    ) -> Result<Option<u64>, QueryError> {
        for key in keys {
            if self.state.imported(kind(key))? == Some(id) {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// Matches the channels whose URL or team has changed, and the group chats with a renamed member, by their posts.
    fn match_rooms(&mut self) -> Result<(), QueryError> {
        let samples = self.samples(|Sample { message, .. }| {
            let room = message.conversation;
            let is_unmatched = self.data.keys.room_kinds.contains_key(&room) && self.rooms.id(room).is_none();
            (is_unmatched && self.accounts.id(message.sender).is_some()).then_some(room)
        });
        if samples.is_empty() {
            return Ok(());
        }
        let imported_rooms = self.imported_rooms()?;
        for (room, posts) in samples {
            let Some(id) = self.unmatched_room_with(&posts, imported_rooms.keys())? else { continue };
            let name_here = &imported_rooms[&id];
            let name = self.room_name(room).to_owned();
            let kind = &self.data.keys.room_kinds[&room];

            let members = self.data.members.iter().filter(|member| member.conversation == room);
            let former_id = group_chat_id(members.map(|member| self.data.person_keys[&member.person]));
            let former_key = keys::key(&[&former_id]);
            let keys = [former_key, room_name_key(name_here, kind), room_name_key(&name, kind)];

            match self.first_key_of(id, ImportKey::Room, keys)? {
                Some(key) => {
                    self.rooms.insert(room, id);
                    self.data.room_keys.insert(room, key);
                    let place = format_args!("{name} is {name_here}");
                    self.data.changes.note("Renamed channels and group chats, which continue their room", place);
                }
                None => {
                    let place = format_args!("{name} beside {name_here}");
                    self.data.changes.note("Channels that become a second room, with a copy of their messages", place);
                }
            }
        }
        Ok(())
    }

    /// The names of all rooms that an import has created, by their ids.
    fn imported_rooms(&self) -> Result<BTreeMap<u64, String>, QueryError> {
        let (rooms, _) = self.state.all_rooms(0, &Pattern::parse(""), 0, usize::MAX)?;
        let mut names = BTreeMap::new();
        for listed in rooms {
            if self.state.imported(ImportKey::Published(listed.id))?.is_some() {
                names.insert(listed.id, listed.room.name);
            }
        }
        Ok(names)
    }

    /// Finds one of the `rooms` that has one of these posts, and belongs to no channel of the export yet.
    fn unmatched_room_with<'r>(
        &self,
        posts: &[Sample],
        rooms: impl Iterator<Item = &'r u64>,
    ) -> Result<Option<u64>, QueryError> {
        for &room in rooms.filter(|room| !self.rooms.taken.contains(room)) {
            for Sample { message: post, .. } in posts {
                let Some(author) = self.accounts.id(post.sender) else { continue };
                if !self.state.is_in_room(author, room)? {
                    continue;
                }
                if self.messages_at(room, post.time_ms)?.iter().any(|it| it.sender == author && it.text == post.text) {
                    return Ok(Some(room));
                }
            }
        }
        Ok(None)
    }

    /// The key of a post has an offset that depends on its author's name. This gives all posts of a renamed author, old
    /// and new, the offset that the first import has used.
    fn restore_post_keys(&mut self) -> Result<(), QueryError> {
        let conversations = self.conversation_ids()?;
        if conversations.is_empty() {
            return Ok(());
        }
        // The posts of one webhook have the offsets of the users who have created it, so the sender is not enough.
        let author_of = |post: &Sample| (post.message.sender, offset_us(post.key));
        let samples =
            self.samples(|post| conversations.contains_key(&post.message.conversation).then(|| author_of(post)));
        let mut taken: BTreeSet<(u64, u64)> = self.posts().map(|post| (post.message.conversation, post.key)).collect();

        let mut former_offsets = BTreeMap::new();
        for (author, posts) in samples {
            for post in &posts {
                if let Some(key) = self.imported_key(post, conversations[&post.message.conversation], &taken)? {
                    former_offsets.insert(author, offset_us(key));
                    break;
                }
            }
        }

        let mut former_keys = BTreeMap::new();
        for post in self.posts() {
            let offset = offset_us(post.key);
            let Some(former) = former_offsets.get(&author_of(&post)).filter(|&&former| former != offset) else {
                continue;
            };
            let conversation = post.message.conversation;
            let mut key = (post.key - offset).saturating_add(*former);
            while key < u64::MAX && !taken.insert((conversation, key)) {
                key += 1;
            }
            former_keys.insert((conversation, post.key), key);
        }
        self.data.replace_post_keys(&former_keys);
        Ok(())
    }

    /// The key under which `post` was imported into the conversation with this `id`, if it was. `taken` has the keys of
    /// all posts of the export, each with the number of its conversation.
    fn imported_key(&self, post: &Sample, id: u64, taken: &BTreeSet<(u64, u64)>) -> Result<Option<u64>, QueryError> {
        let is_known = |key| self.state.imported(ImportKey::Message { conversation: id, key }).map(|it| it.is_some());
        if is_known(post.key)? {
            return Ok(Some(post.key));
        }
        let sender = post.message.sender;
        let accounts = [self.accounts.id(sender), self.unlinked_accounts.get(&sender).copied()];
        if accounts == [None, None] {
            return Ok(None);
        }
        for step in 0..=u64::from(u8::MAX) {
            let key = (post.key - offset_us(post.key)).saturating_add(step * AUTHOR_STEP_US);
            if taken.contains(&(post.message.conversation, key)) || !is_known(key)? {
                continue;
            }
            // A message that was deleted here has no sender any more, and must not come back. One with the same text may
            // belong to the first of the author's two accounts.
            let messages = self.messages_at(id, post.message.time_ms)?;
            if messages.is_empty()
                || messages
                    .iter()
                    .any(|message| accounts.contains(&Some(message.sender)) || message.text == post.message.text)
            {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// Fills the lists of spare keys. A key that leads to somebody else would merge two accounts or rooms. The key in use
    /// takes its place, which changes nothing and keeps the number of items the same.
    fn choose_spare_keys(&mut self, main_room_keys: &BTreeMap<u64, u64>) -> Result<(), QueryError> {
        let mut people = Vec::new();
        for (&number, identity) in &self.data.keys.identities {
            people.push(OtherKey { number, key: identity.key_with_name(&identity.name) });
        }
        people.extend(self.unique_keys(Identity::login_key));
        people.extend(self.unique_keys(Identity::mail_key));
        for (&number, identity) in &self.data.keys.identities {
            people.push(OtherKey { number, key: user_name_key(&identity.name) });
        }

        let mut rooms = Vec::new();
        for (&number, kind) in &self.data.keys.room_kinds {
            rooms.push(OtherKey { number, key: main_room_keys[&number] });
            rooms.push(OtherKey { number, key: room_name_key(self.room_name(number), kind) });
        }

        self.replace_used_keys(&mut people, ImportKey::Person, &self.data.person_keys)?;
        self.replace_used_keys(&mut rooms, ImportKey::Room, &self.data.room_keys)?;
        self.data.keys.spare_people = people;
        self.data.keys.spare_rooms = rooms;
        Ok(())
    }

    fn replace_used_keys(
        &self,
        spares: &mut [OtherKey],
        kind: fn(u64) -> ImportKey,
        in_use: &BTreeMap<u64, u64>,
    ) -> Result<(), QueryError> {
        let mut used: BTreeSet<u64> = in_use.values().copied().collect();
        for spare in spares {
            if !used.insert(spare.key) || self.state.imported(kind(spare.key))?.is_some() {
                spare.key = in_use[&spare.number];
            }
        }
        Ok(())
    }

    fn room_name(&self, room: u64) -> &str {
        match self.data.conversation(room) {
            Some(Conversation::Room(room)) => &room.name,
            Some(Conversation::Direct { .. }) | None => "",
        }
    }

    fn posts(&self) -> impl Iterator<Item = Sample> {
        self.data.timeline(0).filter_map(|item| match item {
            Item::Post(post) => Some(Sample { key: post.key, message: post.message }),
            _ => None,
        })
    }

    /// Groups the posts by `group_of`, and returns the oldest ones of each group.
    fn samples<G: Ord>(&self, group_of: impl Fn(&Sample) -> Option<G>) -> BTreeMap<G, Vec<Sample>> {
        let mut groups = BTreeMap::<G, Vec<Sample>>::new();
        for post in self.posts() {
            let Some(group) = group_of(&post) else { continue };
            let samples = groups.entry(group).or_default();
            if samples.len() < SAMPLES_MAX {
                samples.push(post);
            }
        }
        groups
    }

    /// The account to which a direct message of the export is addressed, if that person is matched.
    fn recipient(&self, post: &Message) -> Option<u64> {
        let &Conversation::Direct { people: [one, other], .. } = self.data.conversation(post.conversation)? else {
            return None;
        };
        self.accounts.id(if one == post.sender { other } else { one })
    }

    /// The ids of the rooms and direct conversations that exist on the cluster, by their numbers.
    fn conversation_ids(&self) -> Result<BTreeMap<u64, u64>, QueryError> {
        let mut ids = self.rooms.ids.clone();
        for (number, conversation) in (1..).zip(&self.data.conversations) {
            if let Conversation::Direct { people, .. } = conversation
                && let [Some(one), Some(other)] = people.map(|person| self.accounts.id(person))
                && let Some(id) = self.state.direct(one, other)?
            {
                ids.insert(number, id);
            }
        }
        Ok(ids)
    }

    /// The messages of a conversation on the cluster that have this time, as its oldest account sees them.
    fn messages_at(&self, conversation: u64, time_ms: u64) -> Result<Vec<Message>, QueryError> {
        let reader = match self.state.conversation(conversation)? {
            Some(direct) => direct.members.iter().copied().min(),
            None => self.state.member_names(conversation)?.into_iter().map(|(user, _)| user).min(),
        };
        let Some(reader) = reader else { return Ok(Vec::new()) };
        let before = self.state.number_before(reader, conversation, time_ms)?;
        let page = self.state.history(reader, conversation, Span::After(before), SAME_TIME_MAX, u32::MAX)?;
        let mut messages = page.map_or_else(Vec::new, |page| page.messages);
        messages.retain(|message| message.time_ms == time_ms && message.sender != 0);
        Ok(messages)
    }
}

/// The part of a post's key that [`author_offset_us`](keys::author_offset_us) has added.
fn offset_us(key: u64) -> u64 {
    key % 1000 / AUTHOR_STEP_US * AUTHOR_STEP_US
}
