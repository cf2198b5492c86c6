//! The content of an import file in memory, whatever its format. A message takes its text and about 60 bytes.
//!
//! People and conversations are referred to by their numbers, from 1. The `add_*` methods repair what a cluster would
//! not accept, and record each repair with its `place` in the file.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;

use chat_state::features::import::incremental::Post;
use chat_state::features::import::{Item, Member};
use chat_state::message::Message;
use node_storage::query::export::{PersonLine, RoomLine};
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, NAME_CHARS_MAX, ROOM_MEMBERS_MAX, ROOMS_PER_USER_MAX, TOPIC_BYTES_MAX};
use wire::v2::admin::Setting;
use wire::{names, text};
use zeroize::Zeroizing;

use super::report::{Changes, Counts, Kept};
use crate::slack::markup::replace_mentions;

/// How far the clock that wrote a file may have been ahead. A later message would hold up retention until its time.
const CLOCK_AHEAD_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Reason why a file is rejected. It begins with the line or entry, if there is one, and is not sanitized.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Malformed(pub(super) String);

impl Malformed {
    pub(super) fn at(place: impl Display, reason: impl Display) -> Malformed {
        Malformed(format!("{place}: {reason}"))
    }
}

pub(super) enum Conversation {
    Room(RoomLine),
    Direct { people: [u64; 2], created_ms: u64 },
}

#[derive(Default)]
pub(super) struct Dataset {
    /// Time of the import in milliseconds since 1970.
    pub(super) now_ms: u64,
    pub(super) people: Vec<PersonLine>,
    /// Passwords as clients send them, by person. They are hashed only once the import is confirmed.
    pub(super) passwords: BTreeMap<u64, Zeroizing<String>>,
    pub(super) conversations: Vec<Conversation>,
    /// Keys by which later exports find people and rooms, by number. Only Slack and Mattermost have them.
    pub(super) person_keys: BTreeMap<u64, u64>,
    pub(super) room_keys: BTreeMap<u64, u64>,
    /// The items of webhooks, messages and reactions, in postcard. Decoded, each is larger than most texts.
    timeline: Vec<Box<[u8]>>,
    /// Number of the messages among them that somebody has written.
    written: u64,
    kept: Kept,
    pub(super) members: Vec<Member>,
    /// Each is a person, and the person whom they have blocked.
    pub(super) blocks: Vec<(u64, u64)>,
    pub(super) policy: BTreeMap<Setting, u64>,
    pub(super) organisation: Option<String>,
    pub(super) changes: Changes,
    /// Numbers of the direct conversations, by their people in ascending order.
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

    /// Whether the conversation is a room, or a direct conversation of this person.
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

    pub(super) fn kept(&self) -> Kept {
        self.kept
    }

    /// Adds a person, and returns their number. A name that only breaks the rules for new names is kept, because its
    /// owner logs in with it (docs/adr/0023).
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
    pub(super) fn rename_person(&mut self, number: u64, placeholder: &str, [name, nickname]: [&str; 2]) {
        let person = &mut self.people[number as usize - 1];
        if person.name == placeholder {
            [person.name, person.nickname] =
                [name, if nickname.is_empty() { name } else { nickname }].map(|it| printable(it, NAME_CHARS_MAX));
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

    /// Number of the direct conversation of two people. It is added if there is none.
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

    /// Makes a message valid, and counts it. Returns `false` if it must be omitted.
    pub(super) fn repair(&mut self, message: &mut Message, place: impl Display) -> bool {
        let mut text = text::with_line_feeds(&message.text);
        if message.sender != 0 && text.trim().is_empty() {
            self.changes.note("Empty messages omitted", place);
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

    /// Appends to the timeline.
    pub(super) fn push(&mut self, item: &Item<'_>) {
        self.kept.add(item);
        self.timeline.push(encode(item));
    }

    /// The items of the timeline, from the one at `index` on.
    pub(super) fn timeline(&self, index: usize) -> impl ExactSizeIterator<Item = Item<'_>> {
        self.timeline.iter().skip(index).map(|bytes| decode(bytes))
    }

    /// Sorts a timeline of posts by time. A reply follows its original even if the source's clocks disagreed.
    pub(super) fn sort_posts(&mut self) {
        self.timeline.sort_by_cached_key(|bytes| match decode(bytes) {
            Item::Post(post) => (post.key.max(post.thread.unwrap_or(0)), post.thread.is_some()),
            _ => (0, false),
        });
    }

    /// Replaces the former user names of these people where texts mention them. Those names are other people's here.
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

    /// Adds a member, unless the room or the person's list of rooms is full. Returns `false` then.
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
    postcard::to_allocvec(item).expect("items always encode").into()
}

fn decode(bytes: &[u8]) -> Item<'_> {
    postcard::from_bytes(bytes).expect("`push` has encoded an item")
}

fn message_of<'i>(item: &'i mut Item<'_>) -> Option<&'i mut Message> {
    if let Item::Message { message, .. } | Item::Post(Post { message, .. }) = item { Some(message) } else { None }
}

/// A name of 1 to `chars_max` characters, without control characters or white space at its ends.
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

    /// The places of the one kind of change that contains `words`.
    pub(super) fn changed(&self, words: &str) -> Vec<&str> {
        let kinds = self.changes.0.iter().filter(|(kind, _)| kind.contains(words));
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
