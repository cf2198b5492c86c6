//! The content of an import file in memory, independent of the file's format. Each message needs its text and about 100
//! more bytes.
//!
//! People and conversations are identified by their position in the dataset, counted from 1, which is called their
//! number. The `add_*` methods repair values that a cluster would refuse, and record each repair for the operator's
//! report.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use chat_state::features::import::incremental::Post;
use chat_state::features::import::{Item, Member};
use chat_state::message::Message;
use node_storage::query::export::{PersonLine, RoomLine};
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, NAME_CHARS_MAX, ROOM_MEMBERS_MAX, ROOMS_PER_USER_MAX, TOPIC_BYTES_MAX};
use wire::v2::admin::Setting;
use wire::{names, text};
use zeroize::Zeroizing;

use super::keys::SourceKeys;
use super::logins::{SourceLogin, UnmarkedFactors};
use super::report::{Changes, Counts, Kept, Omitted};
use crate::slack::markup::replace_mentions;

/// How far in the future a message's time may be, to allow for a wrong clock in the source. A later message gets the
/// time of the import, because it would otherwise delay the deletion of expired messages.
const CLOCK_AHEAD_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Bytes of memory that an import needs for a person, a conversation, and an item of the timeline besides its encoding.
/// They include the keys, the indexes of the readers, and the items of the plan.
const PERSON_MEMORY_BYTES: usize = 2048;
const CONVERSATION_MEMORY_BYTES: usize = 1024;
const ITEM_MEMORY_BYTES: usize = 128;

pub(super) enum Conversation {
    Room(RoomLine),
    Direct { people: [u64; 2], created_ms: u64 },
}

/// The picture and the status line of a person. Each is empty if there is none.
#[derive(Default)]
pub(super) struct Profile {
    pub(super) jpeg: Vec<u8>,
    pub(super) status: String,
}

/// The parts of a dataset that must not be applied to what an earlier import has created.
#[derive(Default)]
pub(super) struct Skipped {
    /// Numbers of the people whose profile is skipped.
    pub(super) profiles: BTreeSet<u64>,
    /// Members, each as the numbers of a conversation and of a person.
    pub(super) members: BTreeSet<(u64, u64)>,
}

#[derive(Default)]
pub(super) struct Dataset {
    /// Time of the import in milliseconds since 1970.
    pub(super) now_ms: u64,
    pub(super) people: Vec<PersonLine>,
    /// Unhashed passwords in the form that clients send, by the person's number. Hashing is slow, so it is done only
    /// after the operator has confirmed the import.
    pub(super) passwords: BTreeMap<u64, Zeroizing<String>>,
    /// The logins at the source that were not with a password alone, by the person's number.
    pub(super) logins: BTreeMap<u64, SourceLogin>,
    /// Why `logins` may lack people who had a second factor, if it may.
    pub(super) unmarked_factors: Option<UnmarkedFactors>,
    pub(super) conversations: Vec<Conversation>,
    /// Stable keys of people and rooms, by their number. The import of a later export uses them to find what already
    /// exists. Only exports of Slack and Mattermost have such keys.
    pub(super) person_keys: BTreeMap<u64, u64>,
    pub(super) room_keys: BTreeMap<u64, u64>,
    pub(super) keys: SourceKeys,
    /// The profiles from Slack or Mattermost, by the person's number. Whether a person has one depends only on the
    /// export's JSON, and not on whether the picture could be read.
    pub(super) profiles: BTreeMap<u64, Profile>,
    pub(super) skipped: Skipped,
    /// The items for messages and all else that needs no members, in order. They are stored encoded with postcard, because
    /// a decoded item is larger than most message texts.
    timeline: Vec<Box<[u8]>>,
    timeline_memory_bytes: usize,
    /// Number of messages in the timeline that have a sender, which excludes notices and deleted messages.
    written: u64,
    kept: Kept,
    pub(super) members: Vec<Member>,
    /// The items for alarms, which follow all members and settings.
    pub(super) alarms: Vec<Item<'static>>,
    /// Pairs of numbers: a person, and the person whom they have blocked.
    pub(super) blocks: Vec<(u64, u64)>,
    pub(super) policy: BTreeMap<Setting, u64>,
    pub(super) organisation: Option<String>,
    pub(super) meeting_url: Option<String>,
    pub(super) changes: Changes,
    pub(super) omitted: Omitted,
    /// The number of each direct conversation, by the numbers of its two people in ascending order.
    directs: BTreeMap<[u64; 2], u64>,
    room_sizes: BTreeMap<u64, u64>,
    rooms_per_person: BTreeMap<u64, u64>,
}

impl Dataset {
    pub(super) fn new(now_ms: u64) -> Dataset {
        Dataset { now_ms, ..Dataset::default() }
    }

    pub(super) fn person(&self, number: u64) -> Option<&PersonLine> {
        self.people.get(usize::try_from(number.checked_sub(1)?).ok()?)
    }

    pub(super) fn conversation(&self, number: u64) -> Option<&Conversation> {
        self.conversations.get(usize::try_from(number.checked_sub(1)?).ok()?)
    }

    /// Whether this person may appear in the conversation: any known person in a room, and only its two people in a
    /// direct conversation.
    pub(super) fn admits(&self, conversation: u64, person: u64) -> bool {
        match self.conversation(conversation) {
            Some(Conversation::Room(_)) => self.person(person).is_some(),
            Some(Conversation::Direct { people, .. }) => people.contains(&person),
            None => false,
        }
    }

    pub(super) fn counts(&self) -> Counts {
        Counts {
            people: self.people.len() as u64,
            rooms: (self.conversations.len() - self.directs.len()) as u64,
            direct_conversations: self.directs.len() as u64,
            messages: self.written,
        }
    }

    /// An estimate of the memory that importing this dataset takes.
    pub(super) fn memory_bytes(&self) -> u64 {
        let people = self.people.len() * PERSON_MEMORY_BYTES;
        let conversations = self.conversations.len() * CONVERSATION_MEMORY_BYTES;
        let members = self.members.capacity() * size_of::<Member>();
        (people + conversations + members + self.timeline_memory_bytes) as u64 + self.changes.memory_bytes
    }

    pub(super) fn kept(&self) -> Kept {
        self.kept
    }

    /// Reports that the message at `place` is not imported. `kind` is the heading that gives the reason.
    pub(super) fn omit_message(&mut self, kind: &str, place: impl Display) {
        self.omitted.messages += 1;
        self.changes.note(kind, place);
    }

    /// Adds a person, and returns their number. A printable name is kept even if a sign-up would refuse it, because its
    /// owner logs in with that name (ADR 23).
    pub(super) fn add_person(&mut self, mut person: PersonLine) -> u64 {
        if person.nickname.is_empty() {
            person.nickname.clone_from(&person.name);
        }
        self.repair_name(&mut person.name, "User names changed, because they are too long or not printable");
        self.repair_name(&mut person.nickname, "Nicknames changed, because they are too long or not printable");
        self.people.push(person);
        self.people.len() as u64
    }

    /// Gives a person a user name and a nickname, if they are still called `placeholder`.
    pub(super) fn rename_person(&mut self, number: u64, placeholder: &str, name: &str, nickname: &str) {
        let person = &mut self.people[number as usize - 1];
        if person.name == placeholder {
            person.name = printable(name, NAME_CHARS_MAX);
            person.nickname = printable(if nickname.is_empty() { name } else { nickname }, NAME_CHARS_MAX);
        }
    }

    /// Adds a deleted account for somebody who appears only in messages, and returns its number.
    pub(super) fn add_former_person(&mut self, name: &str) -> u64 {
        self.changes.note("Unknown people imported as deleted accounts", printable(name, NAME_CHARS_MAX));
        let created_ms = self.now_ms;
        let deleted_ms = Some(self.now_ms);
        self.add_person(PersonLine { name: name.to_owned(), created_ms, deleted_ms, ..PersonLine::default() })
    }

    /// Adds a room, and returns its number.
    pub(super) fn add_room(&mut self, mut room: RoomLine) -> u64 {
        self.repair_name(&mut room.name, "Room names changed, because they are too long or not printable");
        let mut topic = room.topic.replace(|c: char| c.is_control() || text::is_separator(c), " ");
        topic.truncate(topic.floor_char_boundary(TOPIC_BYTES_MAX));
        if topic != room.topic {
            self.changes.note("Topics cut to one short line", &room.name);
        }
        self.conversations.push(Conversation::Room(RoomLine { topic, ..room }));
        self.conversations.len() as u64
    }

    /// Returns the number of the direct conversation of two people, and adds the conversation if it does not exist.
    pub(super) fn direct(&mut self, mut people: [u64; 2], created_ms: u64) -> u64 {
        people.sort_unstable();
        *self.directs.entry(people).or_insert_with(|| {
            self.conversations.push(Conversation::Direct { people, created_ms: created_ms.min(self.now_ms) });
            self.conversations.len() as u64
        })
    }

    /// Adds a message or notice. Returns `false` if it is omitted.
    pub(super) fn add_message(&mut self, mut message: Message, hashes: Vec<[u8; 32]>, place: impl Display) -> bool {
        let is_kept = self.repair(&mut message, place);
        if is_kept {
            self.push(&Item::Message { message, hashes });
        }
        is_kept
    }

    /// Repairs the text and time of a message so that a cluster accepts it, and counts the message. Returns `false` if
    /// it is empty and must be omitted.
    pub(super) fn repair(&mut self, message: &mut Message, place: impl Display) -> bool {
        let mut text = text::with_line_feeds(&message.text);
        if message.sender != 0 && text.trim().is_empty() {
            self.omit_message("Empty messages omitted", place);
            return false;
        }
        if text.contains(text::is_control) {
            self.changes.note("Messages whose control characters were replaced", &place);
            text = Cow::Owned(text.replace(text::is_control, "\u{fffd}"));
        }
        let bytes_max = if message.sender != 0 { MESSAGE_TEXT_BYTES_MAX } else { TOPIC_BYTES_MAX };
        if text.len() > bytes_max {
            self.changes.note("Long messages cut", &place);
        }
        if message.time_ms > self.now_ms + CLOCK_AHEAD_MS_MAX {
            self.changes.note("Messages from the future, which get the time of the import", &place);
            message.time_ms = self.now_ms;
        }
        message.text = text[..text.floor_char_boundary(bytes_max)].to_owned();
        self.written += u64::from(message.sender != 0);
        true
    }

    /// Appends an item to the timeline, and adds its replies, reactions and files to the counts of the report.
    pub(super) fn push(&mut self, item: &Item<'_>) {
        self.kept.add(item);
        let bytes = encode(item);
        self.timeline_memory_bytes += bytes.len() + ITEM_MEMORY_BYTES;
        self.timeline.push(bytes);
    }

    /// The items of the timeline, from the one at `index` on.
    pub(super) fn timeline(&self, index: usize) -> impl ExactSizeIterator<Item = Item<'_>> {
        self.timeline.iter().skip(index).map(|bytes| decode(bytes))
    }

    /// Sorts the imported posts by time. A reply is placed after the message that it answers, even if the source gave
    /// it an earlier time.
    pub(super) fn sort_posts(&mut self) {
        self.timeline.sort_by_cached_key(|bytes| match decode(bytes) {
            Item::Post(post) => (post.key.max(post.thread.unwrap_or(0)), post.thread.is_some()),
            _ => (0, false),
        });
    }

    /// Replaces the keys of posts, also where replies refer to them. `keys` has each new key by the number of the
    /// conversation and the old key.
    pub(super) fn replace_post_keys(&mut self, keys: &BTreeMap<(u64, u64), u64>) {
        if keys.is_empty() {
            return;
        }
        for bytes in &mut self.timeline {
            let Item::Post(mut post) = decode(bytes) else { continue };
            let conversation = post.message.conversation;
            let replace = |key| keys.get(&(conversation, key)).copied().unwrap_or(key);
            post.thread = post.thread.map(replace);
            post.key = replace(post.key);
            *bytes = encode(&Item::Post(post));
        }
    }

    /// Updates the `@name` mentions of people who were renamed because their name is taken on this cluster. `former`
    /// has their old names by number.
    pub(super) fn rename_mentions(&mut self, former: &BTreeMap<u64, String>) {
        for bytes in self.timeline.iter_mut().take_while(|_| !former.is_empty()) {
            let mut item = decode(bytes);
            let Some(Message { text, details, .. }) = message_of(&mut item) else { continue };
            *text = replace_mentions(text, |name| {
                let person = details
                    .references
                    .mentions
                    .iter()
                    .find(|person| former.get(person).is_some_and(|it| it == name))?;
                Some(&self.people[*person as usize - 1].name)
            });
            text.truncate(text.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX));
            *bytes = encode(&item);
        }
    }

    /// Adds a member to a conversation. Returns `false` and adds nothing if the room is full, or if the person is in
    /// too many rooms.
    pub(super) fn add_member(&mut self, member: Member, place: impl Display) -> bool {
        if member.role.is_member() && matches!(self.conversation(member.conversation), Some(Conversation::Room(_))) {
            let size = self.room_sizes.entry(member.conversation).or_default();
            let rooms = self.rooms_per_person.entry(member.person).or_default();
            if *size == ROOM_MEMBERS_MAX || *rooms == ROOMS_PER_USER_MAX {
                self.changes.note("Members omitted, because the room is full or they are in too many rooms", place);
                return false;
            }
            *size += 1;
            *rooms += 1;
        }
        self.members.push(member);
        true
    }

    fn repair_name(&mut self, name: &mut String, kind: &str) {
        if names::check_room_name(name).is_ok() {
            return;
        }
        let repaired = printable(name, NAME_CHARS_MAX);
        if repaired != *name {
            self.changes.note(kind, &repaired);
            *name = repaired;
        }
    }
}

fn encode(item: &Item<'_>) -> Box<[u8]> {
    postcard::to_vec(item).expect("items always encode").into()
}

fn decode(bytes: &[u8]) -> Item<'_> {
    postcard::from_bytes(bytes).expect("`push` has encoded an item")
}

fn message_of<'i>(item: &'i mut Item<'_>) -> Option<&'i mut Message> {
    if let Item::Message { message, .. } | Item::Post(Post { message, .. }) = item { Some(message) } else { None }
}

/// Makes a name printable: trims it, replaces control characters by `_`, and cuts it to `chars_max` characters. An
/// empty name becomes `_`.
pub(super) fn printable(name: &str, chars_max: usize) -> String {
    let is_hidden = |c: char| c.is_control() || text::is_direction(c) || text::is_separator(c);
    let name: String = name.trim().chars().map(|c| if is_hidden(c) { '_' } else { c }).take(chars_max).collect();
    if name.is_empty() { "_".to_owned() } else { name.trim_end().to_owned() }
}

#[cfg(test)]
impl Dataset {
    /// Each message as `CONVERSATION AUTHOR: TEXT`.
    pub(super) fn transcript(&self) -> Vec<String> {
        let name = |person| self.person(person).map_or("notice", |person| &person.name);
        self.messages().iter().map(|one| format!("{} {}: {}", one.conversation, name(one.sender), one.text)).collect()
    }

    pub(super) fn messages(&self) -> Vec<Message> {
        self.timeline(0).filter_map(|mut item| message_of(&mut item).cloned()).collect()
    }

    /// The places of all reported changes whose description contains `words`.
    pub(super) fn changed(&self, words: &str) -> Vec<&str> {
        let kinds = self.changes.places.iter().filter(|(kind, _)| kind.contains(words));
        kinds.flat_map(|(_, places)| places).map(String::as_str).collect()
    }
}

#[cfg(test)]
mod tests {
    use wire::v2::room::Role;

    use super::*;

    #[test]
    fn messages_are_repaired_to_what_a_cluster_accepts() {
        let mut data = Dataset::new(1000);
        let long = "é".repeat(MESSAGE_TEXT_BYTES_MAX);
        for (place, (time_ms, text)) in
            [(1, "a\r\nb"), (1, "a\0b"), (1, " \n"), (1, &long), (u64::MAX, "x")].into_iter().enumerate()
        {
            data.add_message(Message::new(1, 1, time_ms, text), Vec::new(), place);
        }
        let messages = data.messages();
        let stored: Vec<_> = messages.iter().map(|one| (one.time_ms, &*one.text)).collect();
        assert!(stored == [(1, "a\nb"), (1, "a\u{fffd}b"), (1, &long[..MESSAGE_TEXT_BYTES_MAX]), (1000, "x")]);
        assert_eq!(["control", "Empty", "cut", "future"].map(|kind| data.changed(kind)), [["1"], ["2"], ["3"], ["4"]]);
    }

    #[test]
    fn members_above_the_limit_of_a_room_are_omitted() {
        let mut data = Dataset::new(0);
        let room = data.add_room(RoomLine { name: "lab".into(), ..RoomLine::default() });
        for person in 1..=ROOM_MEMBERS_MAX + 1 {
            data.add_member(Member::up_to_date(room, person, Role::Member), person);
        }
        assert_eq!((data.members.len() as u64, data.changed("room is full")), (ROOM_MEMBERS_MAX, vec!["5001"]));
    }
}
