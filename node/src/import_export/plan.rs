//! Turns a dataset into the items of the replicated import operation. The order and number of the items depend only on
//! the file, so an interrupted import can resume at the stored position.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::admin::ImportProgress;
use chat_state::alarm::AlarmSettings;
use chat_state::credential::StoredCredential;
use chat_state::features::Signup;
use chat_state::features::import::authors::RoomAuthors;
use chat_state::features::import::{ITEMS_MAX, Item};
use chat_state::features::rooms::settings::Settings;
use chat_state::state::{Lookup, NameKeys};
use node_storage::query::export::AuthorsLine;
use node_storage::query::{QueryError, StateReader};
use wire::limits::{NAME_CHARS_MAX, NAME_RESERVATION_MS, VIEW_LIMIT_DEFAULT};
use wire::names::{Keys, found_by, search_key};
use wire::v2::alarm::AlarmMode;

use super::compare::user_id;
use super::dataset::{Conversation, Dataset, Profile, printable};
use super::keys::OtherKey;

/// A batch ends once its encoded items reach this many bytes. Its last item may exceed the limit, but the batch stays
/// well below [`wire::limits::RUN_BYTES_MAX`].
const BATCH_BYTES: usize = 192 << 10;

/// Renames the people whose user names are already taken on the cluster, by adding a suffix such as `-2`. An import
/// never merges accounts by name, because whoever had signed up under that name would get another person's private
/// messages.
///
/// A person whom an earlier import has already created keeps the name that their account has now.
pub(super) fn assign_names(
    data: &mut Dataset,
    state: &StateReader,
    earlier: Option<ImportProgress>,
) -> Result<(), QueryError> {
    let since_ms = data.now_ms.saturating_sub(NAME_RESERVATION_MS);
    let is_taken = |name: &str| {
        let Keys { fold, skeleton, .. } = &Keys::of(name);
        let mut holders = state.users_colliding(name, (fold, skeleton), since_ms)?;
        holders.retain(|&user| earlier.is_none_or(|earlier| !earlier.has_user(user)));
        Ok::<_, QueryError>(!holders.is_empty() || state.user_named(name)?.is_some())
    };
    let mut folds: BTreeSet<String> = data.people.iter().map(|person| found_by(&person.name)).collect();
    let mut live = BTreeSet::new();
    let mut suffixes = BTreeMap::new();
    let mut former = BTreeMap::new();
    for number in 1..=data.people.len() as u64 {
        let user = user_id(data, number, state, earlier)?;
        let created = user.map_or(Ok(None), |user| state.user(user))?;
        let person = &mut data.people[number as usize - 1];
        let mut name = created.as_ref().map_or(&person.name, |account| &account.name).clone();
        if created.is_none() && (live.contains(&name) || is_taken(&name)?) {
            let suffix = suffixes.entry(name.clone()).or_insert(1u64);
            loop {
                *suffix += 1;
                name = format!("{}-{suffix}", printable(&person.name, NAME_CHARS_MAX - 1 - suffix.to_string().len()));
                if folds.insert(found_by(&name)) && !is_taken(&name)? {
                    break;
                }
            }
        }
        if name != person.name {
            let is_of_this_import = user.zip(earlier).is_some_and(|(user, earlier)| earlier.has_user(user));
            let heading = if created.is_some() && !is_of_this_import {
                "User names changed to those that these people already have here"
            } else {
                "User names changed, because they are taken"
            };
            data.changes.note(heading, format_args!("{} to {name}", person.name));
            former.insert(number, std::mem::replace(&mut person.name, name));
        }
        if person.deleted_ms.is_none() {
            live.insert(person.name.clone());
        }
    }
    data.rename_mentions(&former);
    Ok(())
}

/// The normalized forms of a dataset's names, which are used for lookups and search. They are stored here, because the
/// import items only borrow them.
pub(super) struct DatasetKeys {
    /// Keys of each person's name, and the search key of the nickname.
    people: Vec<(Keys, String)>,
    /// Search key of each conversation's name.
    rooms: Vec<String>,
}

impl DatasetKeys {
    pub(super) fn of(data: &Dataset) -> DatasetKeys {
        let people = data.people.iter().map(|person| (Keys::of(&person.name), search_key(&person.nickname)));
        let rooms = data.conversations.iter().map(|conversation| match conversation {
            Conversation::Room(room) => search_key(&room.name),
            Conversation::Direct { .. } => String::new(),
        });
        DatasetKeys { people: people.collect(), rooms: rooms.collect() }
    }
}

/// All items of one import, in the order in which they are sent.
pub(super) struct Plan<'d> {
    /// The source of the items for messages and members, which are too many to keep decoded.
    data: Option<&'d Dataset>,
    /// The items that precede the messages. They create the people and the conversations.
    before: Vec<Item<'d>>,
    /// The items that follow the members. They add settings, publish the rooms, and activate the accounts.
    after: Vec<Item<'d>>,
}

impl<'d> Plan<'d> {
    pub(super) fn new(data: &'d Dataset, keys: &'d DatasetKeys) -> Plan<'d> {
        let mut before = Vec::new();
        let mut after = Vec::new();
        let mut activations = Vec::new();
        for ((person, line), (keys, nickname_search)) in (1..).zip(&data.people).zip(&keys.people) {
            let keys = NameKeys { fold: &keys.fold, skeleton: &keys.skeleton, search: &keys.search };
            let names = Signup {
                username: &line.name,
                keys,
                nickname: &line.nickname,
                nickname_search,
                password_hash: StoredCredential::Argon2(""),
            };
            let view_limit = line.view_limit.unwrap_or(VIEW_LIMIT_DEFAULT);
            before.extend(data.person_keys.get(&person).map(|&key| Item::PersonKey { person, key }));
            before.push(Item::Person {
                person,
                names,
                view_limit,
                bot: line.bot,
                created_ms: line.created_ms,
                deleted_ms: line.deleted_ms,
            });
            if line.deleted_ms.is_none() {
                let password_hash = line.password_hash.as_ref().map(StoredCredential::as_deref).unwrap_or_default();
                activations.push(Item::Activate {
                    person,
                    password_hash,
                    admin: line.admin,
                    suspended: line.suspended,
                    reset_ms: line.reset_ms,
                    promoted_ms: line.promoted_ms,
                });
            }
        }
        after.extend(profile_items(data));
        after.extend(data.blocks.iter().map(|&(person, blocked)| Item::Block { person, blocked }));
        for ((conversation, found), search) in (1..).zip(&data.conversations).zip(&keys.rooms) {
            match *found {
                Conversation::Direct { people, created_ms } => {
                    before.push(Item::Direct { conversation, people, created_ms })
                }
                Conversation::Room(ref room) => {
                    let settings = Settings {
                        name: &room.name,
                        search,
                        topic: &room.topic,
                        public: room.public,
                        history: room.history_from.is_some(),
                        announce: room.announce,
                        archived: room.archived,
                    };
                    before.extend(data.room_keys.get(&conversation).map(|&key| Item::RoomKey { conversation, key }));
                    before.push(Item::Room { conversation, settings });
                    let history_from = room.history_from.unwrap_or(0);
                    after.push(Item::Publish { conversation, settings, history_from, days: room.days });
                    if room.authors != AuthorsLine::default() {
                        let AuthorsLine { name, topic, picture, ref earlier_name, earlier_name_by } = room.authors;
                        let authors = RoomAuthors { conversation, name, topic, picture, earlier_name, earlier_name_by };
                        after.push(Item::RoomAuthors(authors));
                    }
                    if let Some(mode) = AlarmMode::from_number(room.alarm_mode) {
                        after.push(Item::Alarms {
                            conversation,
                            settings: AlarmSettings { mode, is_silent: room.silent },
                        });
                    }
                }
            }
        }
        after.extend(data.policy.iter().map(|(&setting, &value)| Item::Policy { setting, value }));
        after.extend(data.organisation.as_deref().map(Item::Organisation));
        after.extend(data.meeting_url.as_deref().map(Item::MeetingUrl));
        after.append(&mut activations);
        after.extend(data.alarms.iter().cloned());
        // Spare keys come last. If another import has stored one of them meanwhile, it then redirects no content.
        for &OtherKey { number: person, key } in &data.keys.spare_people {
            after.push(Item::PersonKey { person, key });
        }
        for &OtherKey { number: conversation, key } in &data.keys.spare_rooms {
            after.push(Item::RoomKey { conversation, key });
        }
        let items = (1 + before.len() + data.timeline(0).len() + data.members.len() + after.len()) as u64;
        let people = data.people.len() as u64;
        let conversations = data.conversations.len() as u64;
        before.insert(0, Item::Begin { people, conversations, items });
        Plan { data: Some(data), before, after }
    }

    /// The import of the `items` of [`Late`](super::late::Late), which creates no people or conversations.
    pub(super) fn of_late(items: Vec<Item<'d>>) -> Plan<'d> {
        let begin = Item::Begin { people: 0, conversations: 0, items: 1 + items.len() as u64 };
        Plan { data: None, before: vec![begin], after: items }
    }

    /// Total number of items in the import.
    pub(super) fn len(&self) -> u64 {
        let of_data = self.data.map_or(0, |data| data.timeline(0).len() + data.members.len());
        (self.before.len() + of_data + self.after.len()) as u64
    }

    /// Iterates over the items, beginning with the item at `position`, which is counted from 0.
    pub(super) fn items(&self, position: u64) -> impl Iterator<Item = Item<'d>> {
        let in_timeline = (position as usize).saturating_sub(self.before.len());
        let in_members = in_timeline.saturating_sub(self.data.map_or(0, |data| data.timeline(0).len()));
        let in_after = in_members.saturating_sub(self.data.map_or(0, |data| data.members.len()));

        let before = self.before.iter().skip(position as usize).cloned();
        let of_data = self
            .data
            .into_iter()
            .flat_map(move |data| data.timeline(in_timeline).chain(member_items(data, in_members)));
        before.chain(of_data).chain(self.after.iter().skip(in_after).cloned())
    }

    /// The items of the batch that begins at this position.
    pub(super) fn batch(&self, position: u64) -> Vec<Item<'d>> {
        let mut bytes = 0;
        let fits = |item: &Item<'_>| {
            let has_space = bytes < BATCH_BYTES;
            bytes += postcard::serialized_size(item).expect("items always encode");
            has_space
        };
        self.items(position).take(ITEMS_MAX).take_while(fits).collect()
    }
}

/// The items of the members, from the one at `index` on.
fn member_items(data: &Dataset, index: usize) -> impl Iterator<Item = Item<'_>> {
    data.members.iter().skip(index).map(|&member| {
        if data.skipped.members.contains(&(member.conversation, member.person)) {
            return placeholder(data, member.person);
        }
        Item::Member(member)
    })
}

fn profile_items(data: &Dataset) -> impl Iterator<Item = Item<'_>> {
    data.profiles.iter().map(|(&person, Profile { jpeg, status })| {
        if data.skipped.profiles.contains(&person) {
            return placeholder(data, person);
        }
        Item::Profile { person, jpeg, status }
    })
}

/// An item without effect, which takes the place of a skipped item of `person`. It repeats the person's key.
fn placeholder(data: &Dataset, person: u64) -> Item<'_> {
    Item::PersonKey { person, key: data.person_keys[&person] }
}

#[cfg(test)]
mod tests {
    use chat_state::features::Import;
    use chat_state::message::Message;
    use chat_state::op::EncodedOp;
    use node_storage::machine::state::StateDb;
    use node_storage::query::export::PersonLine;
    use node_storage::testing::{Machine, START_MS, as_operator};
    use wire::limits::{MESSAGE_TEXT_BYTES_MAX, RUN_BYTES_MAX};
    use wire::replication::command::Outcome;

    use super::*;

    fn people(names: &[&str]) -> Dataset {
        let mut data = Dataset::new(START_MS);
        for &name in names {
            data.add_person(PersonLine { name: name.into(), ..PersonLine::default() });
        }
        data
    }

    #[test]
    fn taken_names_get_a_suffix_that_a_later_run_keeps() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let (mut machine, reader) = (Machine::on(StateDb::open(&path).unwrap()), StateReader::open(&path).unwrap());
        machine.add_account("Ann");
        for _run in 0..2 {
            let mut data = people(&["ann", "ann-2", "Bob", "bob", "bob"]);
            assign_names(&mut data, &reader, reader.import(&[1; 32]).unwrap()).unwrap();
            assert_eq!(data.changed("taken"), ["ann to ann-3", "bob to bob-2"]);
            let keys = DatasetKeys::of(&data);
            let plan = Plan::new(&data, &keys);
            let op = EncodedOp::new(&Import { digest: [1; 32], position: 0, items: plan.batch(0) });
            assert_eq!(machine.apply(as_operator(op)), Outcome::Done);
            assert_eq!(reader.import(&[1; 32]).unwrap().unwrap().position, plan.len());
        }
    }

    #[test]
    fn batches_of_long_messages_fit_a_run() {
        let mut data = people(&["ann"]);
        for _ in 0..20 {
            data.add_message(Message::new(1, 1, 0, &"x".repeat(MESSAGE_TEXT_BYTES_MAX)), Vec::new(), "");
        }
        let keys = DatasetKeys::of(&data);
        let items = Plan::new(&data, &keys).batch(2);
        assert_eq!(items.len(), 3);
        assert!(EncodedOp::new(&Import { digest: [1; 32], position: 2, items }).raw().bytes.len() < RUN_BYTES_MAX);
    }
}
