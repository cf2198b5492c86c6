//! What the readers of Slack and Mattermost share: people, rooms and messages, with keys by which a later export finds them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use chat_state::features::import::incremental::{POST_REACTIONS_MAX, Post};
use chat_state::features::import::{Item, Member};
use chat_state::file::Attachment;
use chat_state::message::Message;
use node_storage::query::export::{PersonLine, RoomLine};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use wire::limits::{
    ATTACHMENTS_MAX, FILE_NAME_BYTES_MAX, MENTIONS_MAX, NAME_CHARS_MAX, REACTIONS_MAX, REACTIONS_PER_USER_MAX,
};
use wire::v2::file::{FallbackLine, is_name_char, is_valid_media_type, with_fallback};
use wire::v2::room::Role;

use crate::import_export::archive::Archive;
use crate::import_export::attachments::{Attachments, Source};
use crate::import_export::dataset::{Conversation, Dataset, printable};
use crate::slack::emoji;
use crate::slack::markup::Directory;
use crate::slack::payload::text_of;

pub(super) const EVENTS_OMITTED: &str = "Joins and other events omitted";
pub(super) const NOT_IN_ARCHIVE: &str = "Files kept only by name, because they are not in the export";

/// Largest JSON document in bytes. The biggest one is Slack's `users.json`, with about 2 KiB per person.
pub(super) const JSON_BYTES_MAX: u64 = 128 << 20;

/// The first string at one of these paths, such as `/profile/name`, that is not blank.
pub(super) fn first_text<'v>(value: &'v Value, paths: &[&str]) -> &'v str {
    let mut texts = paths.iter().map(|path| text_of(path.split('/').skip(1).fold(value, |value, key| &value[key])));
    texts.find(|text| !text.is_empty()).unwrap_or_default()
}

/// An export that has been read.
pub(in crate::import_export) struct Export {
    /// Identifies the content, so that its import can be resumed.
    pub(in crate::import_export) digest: [u8; 32],
    pub(in crate::import_export) data: Dataset,
    pub(in crate::import_export) attachments: Option<Attachments>,
}

/// A message whose text is converted. People and conversations are numbers.
pub(super) struct Draft<'a> {
    pub(super) conversation: u64,
    pub(super) sender: u64,
    /// Microseconds since 1970. It becomes the key.
    pub(super) time_us: u64,
    /// Key of the message to which it replies.
    pub(super) thread: Option<u64>,
    pub(super) text: String,
    pub(super) mentions: BTreeSet<u64>,
    pub(super) edited_ms: u64,
    pub(super) pinned: bool,
    /// Each is the name of an emoji, and a person.
    pub(super) reactions: Vec<(&'a str, u64)>,
    pub(super) files: Vec<DraftFile<'a>>,
}

pub(super) struct DraftFile<'a> {
    pub(super) name: &'a str,
    pub(super) media_type: &'a str,
    /// Its bytes, or what the report says of their absence.
    pub(super) source: Result<Source, String>,
}

/// A key for the thing that these ids name.
fn key(ids: &[&str]) -> u64 {
    u64::from_be_bytes(*Sha256::digest(ids.join("\0")).first_chunk().expect("a digest has 32 bytes"))
}

pub(super) struct Workspace {
    pub(super) data: Dataset,
    pub(super) attachments: Attachments,
    /// Hashes all JSON that is read.
    pub(super) digest: Sha256,
    /// Numbers of people and of conversations, by their ids in the source.
    pub(super) people: BTreeMap<String, u64>,
    pub(super) conversations: BTreeMap<String, u64>,
    /// A hash of each message's content, by its conversation and key.
    contents: BTreeMap<(u64, u64), u64>,
    /// Places of the replies to messages that had not been read before them.
    early_replies: Vec<((u64, u64), String)>,
}

impl Directory for Workspace {
    fn person(&self, id: &str) -> Option<(u64, &str)> {
        self.people.get(id).and_then(|&number| Some((number, &*self.data.person(number)?.name)))
    }

    fn room(&self, id: &str) -> Option<&str> {
        match self.data.conversation(*self.conversations.get(id)?)? {
            // The name of a private room is as private as the room.
            Conversation::Room(room) => room.public.then_some(&*room.name),
            Conversation::Direct { .. } => None,
        }
    }
}

impl Workspace {
    pub(super) fn new(archive: Archive, now_ms: u64) -> Workspace {
        let (digest, people, conversations, contents, early_replies) = Default::default();
        let data = Dataset::new(now_ms);
        let attachments = Attachments::new(archive);
        Workspace { data, attachments, digest, people, conversations, contents, early_replies }
    }

    /// Adds the person `id`, which is unique within `scope`. A guest is suspended, because every account here can join
    /// all public rooms.
    pub(super) fn add_user(
        &mut self,
        scope: &str,
        id: &str,
        mut person: PersonLine,
        is_guest: bool,
    ) -> Result<(), String> {
        if id.is_empty() || self.people.contains_key(id) {
            return Err("a user has no id, or is listed twice".to_owned());
        }
        if is_guest {
            self.data
                .changes
                .note("Guests imported as suspended accounts, or they could read all public rooms", &person.name);
        } else if person.suspended {
            self.data.changes.note("Deactivated people imported as suspended accounts", &person.name);
        }
        person.suspended |= is_guest;
        person.admin &= !person.suspended && !person.bot;
        self.add_person(scope, id, person);
        Ok(())
    }

    fn add_person(&mut self, scope: &str, id: &str, person: PersonLine) -> u64 {
        let number = self.data.add_person(PersonLine { created_ms: self.data.now_ms, ..person });
        self.data.person_keys.insert(number, key(&[scope, id]));
        self.people.insert(id.to_owned(), number);
        number
    }

    /// Number of the person `id`. One whom the export does not list gets a suspended account.
    pub(super) fn person_or_add(&mut self, scope: &str, id: &str, [name, nickname]: [&str; 2], bot: bool) -> u64 {
        if let Some(&number) = self.people.get(id) {
            return number;
        }
        self.data
            .changes
            .note("Unlisted people and apps imported as suspended accounts", printable(name, NAME_CHARS_MAX));
        let name = name.to_owned();
        let nickname = nickname.to_owned();
        self.add_person(scope, id, PersonLine { name, nickname, bot, suspended: true, ..PersonLine::default() })
    }

    pub(super) fn direct(&mut self, people: [u64; 2], created_ms: u64) -> u64 {
        let known = self.data.conversations.len() as u64;
        let conversation = self.data.direct(people, created_ms);
        let members = BTreeSet::from(people).into_iter().filter(|_| conversation > known);
        self.data.members.extend(members.map(|person| Member::up_to_date(conversation, person, Role::Member)));
        conversation
    }

    /// Adds a room, which `ids` identify. One without a name is a group chat. Of the members who can log in, the first
    /// moderator or else the first member becomes its owner.
    pub(super) fn add_room(
        &mut self,
        ids: &[&str],
        mut room: RoomLine,
        purpose: String,
        members: BTreeMap<u64, Role>,
    ) -> u64 {
        let person = |number| self.data.person(number).expect("members have been added");
        let mut members =
            Vec::from_iter(members.into_iter().map(|(number, role)| (number, role, person(number).name.clone())));
        members
            .sort_by_key(|&(number, role, _)| (person(number).suspended || person(number).bot, role == Role::Member));
        if room.name.is_empty() {
            room.name = printable(&Vec::from_iter(members.iter().map(|it| &*it.2)).join(", "), NAME_CHARS_MAX);
            self.data.changes.note("Group chats imported as private rooms", &room.name);
        } else {
            // As in the source, new members of a channel see its history.
            room.history_from = Some(0);
            if room.topic.is_empty() {
                room.topic = purpose;
            } else if !purpose.is_empty() {
                self.data.changes.note("Descriptions omitted, because the room has a topic", &room.name);
            }
        }
        room.archived |= members.is_empty();
        if room.archived {
            self.data.changes.note("Archived rooms, which only their members see", &room.name);
        }
        let place = room.name.clone();
        let conversation = self.data.add_room(room);
        let mut has_owner = false;
        self.data.room_keys.insert(conversation, key(ids));
        for (person, role, name) in members {
            let member = Member::up_to_date(conversation, person, if has_owner { role } else { Role::Owner });
            has_owner |= self.data.add_member(member, format_args!("{name} in {place}"));
        }
        conversation
    }

    /// Adds a message unless it must be omitted, and returns its key. Fails if one of its files is damaged.
    pub(super) fn add_post(&mut self, draft: Draft<'_>, place: &dyn Display) -> Result<u64, String> {
        let Draft { conversation, sender, time_us, thread, mut text, mentions, edited_ms, pinned, reactions, files } =
            draft;
        if !self.data.admits(conversation, sender) {
            self.data.changes.note("Messages of third parties in direct conversations omitted", place);
            return Ok(time_us);
        }
        let mut key = time_us;
        let mut content = DefaultHasher::new();
        (sender, thread, &text, files.first().map(|file| file.name)).hash(&mut content);
        for (&(_, taken), &other) in self.contents.range((conversation, key)..(conversation, key.saturating_add(1000)))
        {
            if taken == key && other == content.finish() {
                self.data.changes.note("Messages that are listed twice, imported once", place);
                return Ok(key);
            }
            key += u64::from(taken == key);
        }
        if self.contents.contains_key(&(conversation, key)) {
            return Err("more than 1,000 messages have the same time".to_owned());
        }

        let mut hashes = Vec::new();
        let files = self.attach(files, &mut text, &mut hashes, place)?;
        let text = with_fallback(files.iter().map(|file| FallbackLine(&file.name, file.content.size)), text.trim_end());
        let mut message = Message { text, ..Message::new(conversation, sender, time_us / 1000, "") };
        if !self.data.repair(&mut message, place) {
            return Ok(key);
        }
        if mentions.len() > MENTIONS_MAX {
            self.data.changes.note("Mentions kept only as text, because the message has too many", place);
        }
        let details = &mut message.details;
        details.edited_ms = edited_ms.min(self.data.now_ms);
        details.pinned = pinned;
        details.references.mentions = mentions.into_iter().take(MENTIONS_MAX).collect();
        details.references.files = files;
        if let Some(first) = thread.map(|key| (conversation, key)).filter(|first| !self.contents.contains_key(first)) {
            self.early_replies.push((first, place.to_string()));
        }
        self.contents.insert((conversation, key), content.finish());
        let reactions = self.reactions(conversation, reactions, place);
        self.data.push(&Item::Post(Post { key, thread, message, hashes, reactions }));
        Ok(key)
    }

    /// Reads the files of a message. The names of those that cannot be attached are appended to its `text`.
    fn attach(
        &mut self,
        files: Vec<DraftFile<'_>>,
        text: &mut String,
        hashes: &mut Vec<[u8; 32]>,
        place: &dyn Display,
    ) -> Result<Vec<Attachment>, String> {
        let mut attached = Vec::new();
        for DraftFile { name, media_type, source } in files {
            let name = if name.is_empty() { "unnamed" } else { name }.replace(|c| !is_name_char(c), "_");
            let name = &name[..name.floor_char_boundary(FILE_NAME_BYTES_MAX)];
            let media_type = if is_valid_media_type(media_type) { media_type } else { "" };
            let reason = match source {
                Ok(_) if attached.len() == ATTACHMENTS_MAX => {
                    "Files kept only by name, because the message has too many"
                }
                Ok(source) => match self.attachments.add(source, name, media_type, hashes) {
                    Ok(Some(file)) => {
                        attached.push(file);
                        continue;
                    }
                    Ok(None) => "Files kept only by name, because they are empty",
                    Err(error) => return Err(format!("cannot read the file {name}: {error}")),
                },
                Err(ref reason) => reason,
            };
            self.data.changes.note(reason, format_args!("{name} in {place}"));
            text.extend(["📎 ", name, " (not imported)\n"]);
        }
        Ok(attached)
    }

    /// Groups reactions by emoji, within the limits of a message.
    fn reactions(
        &mut self,
        conversation: u64,
        named: Vec<(&str, u64)>,
        place: &dyn Display,
    ) -> Vec<(&'static str, Vec<u64>)> {
        let mut groups = Vec::<(_, Vec<_>)>::new();
        let mut by_person = BTreeMap::<_, Vec<_>>::new();
        for (index, (name, person)) in named.into_iter().enumerate() {
            let own = by_person.entry(person).or_default();
            let place = format_args!(":{name}: in {place}");
            let Some(emoji) = emoji::by_name(name) else {
                self.data.changes.note("Reactions with custom emoji omitted", place);
                continue;
            };
            let at = groups.iter().position(|group| group.0 == emoji).unwrap_or(groups.len());
            let fits = index < POST_REACTIONS_MAX && at < REACTIONS_MAX && own.len() < REACTIONS_PER_USER_MAX;
            if !fits || own.contains(&emoji) || !self.data.admits(conversation, person) {
                self.data.changes.note("Reactions omitted that are repeated or above the limits", place);
                continue;
            }
            own.push(emoji);
            groups.resize(groups.len().max(at + 1), (emoji, Vec::new()));
            groups[at].1.push(person);
        }
        groups
    }

    pub(super) fn finish(mut self, archive: &Archive) -> Export {
        let unused = archive.names().filter(|&name| !self.attachments.used.contains(name));
        for name in unused.chain(archive.outside.iter().map(String::as_str)) {
            self.data.changes.note("Files of the archive omitted", name);
        }
        for (_, place) in self.early_replies.iter().filter(|(first, _)| !self.contents.contains_key(first)) {
            self.data.changes.note("Replies to a message that is not in the export", place);
        }
        self.data.sort_posts();
        Export { digest: self.digest.finalize().into(), data: self.data, attachments: Some(self.attachments) }
    }
}
