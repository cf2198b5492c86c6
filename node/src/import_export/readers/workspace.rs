//! The code that the readers of Slack and Mattermost share. It adds people, rooms and messages to a dataset, and gives
//! each a stable key, so that importing a later export adds only what is new.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use chat_state::features::import::incremental::{POST_REACTIONS_MAX, Post};
use chat_state::features::import::{Item, Member};
use chat_state::file::Attachment;
use chat_state::message::Message;
use http::StatusCode;
use node_storage::query::export::{PersonLine, RoomLine};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use wire::limits::{
    ATTACHMENTS_MAX, FILE_NAME_BYTES_MAX, MENTIONS_MAX, NAME_CHARS_MAX, REACTIONS_MAX, REACTIONS_PER_USER_MAX,
    STATUS_BYTES_MAX,
};
use wire::v2::file::{FallbackLine, is_name_char, is_valid_media_type, with_fallback};
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;
use wire::v2::room::Role;

use crate::import_export::archive::Archive;
use crate::import_export::attachments::{Attachments, Source};
use crate::import_export::dataset::{Conversation, Dataset, printable};
use crate::import_export::keys::key;
use crate::import_export::late::{Nameless, named_placeholder};
use crate::import_export::malformed::RecordError;
use crate::slack::emoji;
use crate::slack::markup::Directory;
use crate::slack::payload::text_of;

/// Heading in the report for system messages, such as "Ann has joined the channel", which are not imported.
pub(super) const EVENTS_OMITTED: &str = "Joins and other events omitted";

/// Heading in the report for messages whose time is missing or malformed.
pub(super) const NO_TIME: &str = "Messages omitted, because they have no valid time";

/// How many consecutive keys are tried for messages of one conversation that have the same time.
const SAME_TIME_MESSAGES_MAX: u64 = 1000;

/// Looks up each of the `paths`, such as `/profile/name`, in `value`. Returns the first string that is not blank, or an
/// empty string.
pub(super) fn first_text<'v>(value: &'v Value, paths: &[&str]) -> &'v str {
    let mut texts = paths.iter().map(|path| text_of(path.split('/').skip(1).fold(value, |value, key| &value[key])));
    texts.find(|text| !text.is_empty()).unwrap_or_default()
}

/// The content of an import file after it was read and validated.
pub(in crate::import_export) struct Export {
    /// SHA-256 of the file's content. The cluster stores the import's progress under it, so that an interrupted import
    /// can be resumed.
    pub(in crate::import_export) digest: [u8; 32],
    pub(in crate::import_export) data: Dataset,
    pub(in crate::import_export) attachments: Option<Attachments>,
}

/// A message that is ready to be added, with its text already converted to Samira's formatting. People and
/// conversations are given by their numbers in the dataset.
pub(super) struct Draft<'a> {
    pub(super) conversation: u64,
    pub(super) sender: u64,
    /// Time of the message in microseconds since 1970. It is also the key by which a later import recognises the
    /// message.
    pub(super) time_us: u64,
    /// Key of the first message of the thread, if this message is a reply.
    pub(super) thread: Option<u64>,
    pub(super) text: String,
    pub(super) mentions: BTreeSet<u64>,
    pub(super) edited_ms: u64,
    pub(super) pinned: bool,
    /// Whether the text is a copy of another message, and not the sender's own.
    pub(super) forwarded: bool,
    /// The reactions, each as the name of an emoji and the number of the person who reacted.
    pub(super) reactions: Vec<(&'a str, u64)>,
    pub(super) files: Vec<DraftFile<'a>>,
}

pub(super) struct DraftFile<'a> {
    pub(super) name: &'a str,
    pub(super) media_type: &'a str,
    /// Where the bytes of the file are, or the reason why they cannot be imported.
    pub(super) source: Result<Source, FileOmission>,
}

/// Reasons why only the name of an attached file is imported. The text is the heading in the operator's report.
#[derive(Debug, thiserror::Error)]
pub(super) enum FileOmission {
    #[error("Files kept only by name, because they are not in the export")]
    NotInExport,
    #[error("Files kept only by name, because they are not in the export; --download-to fetches them")]
    NotDownloaded,
    #[error("Files that were deleted in Slack, or to which the export has no link")]
    DeletedInSlack,
    #[error("Files that Slack hides, because they are above the limit of its free plan")]
    HiddenBySlack,
    #[error("Files kept only by name, because they are not at files.slack.com")]
    OtherHost,
    #[error("Files kept only by name, because Slack asks for a login; make a new export, which has new tokens")]
    LoginRequired,
    #[error("Files kept only by name, because Slack answers {0}")]
    RefusedBySlack(StatusCode),
    #[error("Files kept only by name, because the message has too many")]
    TooMany,
    #[error("Files kept only by name, because they are empty")]
    Empty,
}

/// An author who appears in the messages of an export, but may be missing from its list of users.
#[derive(Default)]
pub(super) struct Unlisted<'a> {
    pub(super) name: &'a str,
    /// The display name. If it is empty, `name` is used.
    pub(super) nickname: &'a str,
    pub(super) bot: bool,
}

/// How far a listed user belongs to the organisation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    Member,
    /// A guest, or a person of another organisation.
    Guest,
    /// Somebody who was invited and has never joined.
    Invited,
}

/// What a member has chosen for a conversation, and how far they have read it.
#[derive(Clone, Copy, Default)]
pub(super) struct MemberSettings {
    pub(super) is_favourite: bool,
    /// Whether the member has taken the conversation off their list.
    pub(super) is_closed: bool,
    pub(super) notify: NotifyLevel,
    /// The messages after this time are unread. `None` if all are read.
    pub(super) read_until_ms: Option<u64>,
}

pub(super) struct Workspace {
    pub(super) data: Dataset,
    pub(super) attachments: Attachments,
    /// SHA-256 over all JSON that was read so far. It becomes [`Export::digest`].
    pub(super) digest: Sha256,
    /// Numbers of people and of conversations, by their ids in the source.
    pub(super) people: BTreeMap<String, u64>,
    pub(super) conversations: BTreeMap<String, u64>,
    /// The settings of members, by the numbers of the conversation and of the person.
    pub(super) member_settings: BTreeMap<(u64, u64), MemberSettings>,
    /// A hash of each message's content, by its conversation and key. It tells a duplicate from a different message
    /// with the same time.
    contents: BTreeMap<(u64, u64), u64>,
    /// Replies that were read before the message that they answer. Each has the conversation and key of that message,
    /// and the place of the reply in the export.
    early_replies: Vec<((u64, u64), String)>,
    /// Estimate of the memory that is in use besides [`Dataset::memory_bytes`], and the limit on both together.
    other_memory_bytes: u64,
    memory_bytes_max: u64,
}

impl Directory for Workspace {
    fn person(&self, id: &str) -> Option<(u64, &str)> {
        self.people.get(id).and_then(|&number| Some((number, &*self.data.person(number)?.name)))
    }

    fn room(&self, id: &str) -> Option<&str> {
        match self.data.conversation(*self.conversations.get(id)?)? {
            // A link to a private room does not show the room's name, because the readers of the message may not be
            // members.
            Conversation::Room(room) => room.public.then_some(&*room.name),
            Conversation::Direct { .. } => None,
        }
    }
}

impl Workspace {
    pub(super) fn new(archive: Archive, now_ms: u64) -> Workspace {
        Workspace {
            data: Dataset::new(now_ms),
            other_memory_bytes: 0,
            memory_bytes_max: archive.memory_bytes_max,
            attachments: Attachments::new(archive),
            digest: Sha256::new(),
            people: BTreeMap::new(),
            conversations: BTreeMap::new(),
            member_settings: BTreeMap::new(),
            contents: BTreeMap::new(),
            early_replies: Vec::new(),
        }
    }

    /// Records that a reader keeps this many bytes outside of the dataset.
    pub(super) fn charge_memory(&mut self, bytes: usize) {
        self.other_memory_bytes += bytes as u64;
    }

    /// Fails if the content so far is out of all proportion to the size of the export. Readers call it after each record.
    /// A limit on the JSON is not enough, because a few bytes of it can stand for an account or a long mention.
    pub(super) fn check_memory(&self) -> Result<(), RecordError> {
        if self.data.memory_bytes() + self.other_memory_bytes > self.memory_bytes_max {
            return Err(RecordError::NeedsTooMuchMemory);
        }
        Ok(())
    }

    /// Adds a user of the export, whose `id` is unique within `scope`, and returns their number. Returns `None` and
    /// reports the user if the id is empty or repeated.
    ///
    /// Only members get an active account, because every active account in Samira can join all public rooms.
    pub(super) fn add_user(
        &mut self,
        scope: &str,
        id: &str,
        mut person: PersonLine,
        standing: Standing,
    ) -> Option<u64> {
        let changes = &mut self.data.changes;
        if id.is_empty() || self.people.contains_key(id) {
            changes.note("Users omitted that have no id, or are listed twice", printable(&person.name, NAME_CHARS_MAX));
            return None;
        }
        match standing {
            Standing::Guest => {
                changes.note("Guests imported as suspended accounts, or they could read all public rooms", &person.name)
            }
            _ if person.suspended => changes.note("Deactivated people imported as suspended accounts", &person.name),
            Standing::Invited => {
                changes.note("People who were invited and never joined, imported as suspended accounts", &person.name)
            }
            Standing::Member => {}
        }
        person.suspended |= standing != Standing::Member;
        person.admin &= !person.suspended && !person.bot;
        Some(self.add_person(scope, id, person))
    }

    /// Chooses the display name of the user `name`. The name that a person has `chosen` wins over their `full` name,
    /// because it is the one that their colleagues know, and they may have chosen it to hide the other.
    pub(super) fn display_name(&mut self, name: &str, chosen: &str, full: &str) -> String {
        if chosen.is_empty() {
            return full.to_owned();
        }
        if !full.is_empty() && chosen.to_lowercase() != full.to_lowercase() {
            self.note_person("Full names omitted, because these people have chosen another display name", name);
        }
        chosen.to_owned()
    }

    /// Reports something about the user `name`.
    pub(super) fn note_person(&mut self, kind: &str, name: &str) {
        self.data.changes.note(kind, printable(name, NAME_CHARS_MAX));
    }

    fn name_of(&self, person: u64) -> String {
        self.data.person(person).map(|person| person.name.clone()).unwrap_or_default()
    }

    /// Gives a person a status line, from the name of an emoji and a text. A status that `expires` is omitted, because
    /// here it would stay.
    pub(super) fn set_status(&mut self, person: u64, emoji_name: &str, text: &str, expires: bool) {
        let emoji = emoji::by_name(emoji_name.trim_matches(':')).unwrap_or_default();
        let line = format!("{emoji} {text}").replace(|c: char| c.is_control() || wire::text::is_separator(c), " ");
        let line = line.trim();
        if line.is_empty() {
            return;
        }
        let name = self.name_of(person);
        if expires {
            self.note_person("Status lines omitted, because they were set for a limited time", &name);
            return;
        }
        if line.len() > STATUS_BYTES_MAX {
            self.note_person("Long status lines cut", &name);
        }
        self.data.profiles.entry(person).or_default().status =
            line[..line.floor_char_boundary(STATUS_BYTES_MAX)].into();
    }

    /// Gives a person a picture. An error in `source` is the heading under which the report lists the person instead.
    pub(super) fn set_picture(&mut self, person: u64, source: Result<Source, &str>) {
        let unreadable = "Profile pictures omitted, because they cannot be decoded";
        let jpeg = source.and_then(|source| self.attachments.avatar(&source).ok_or(unreadable));
        let jpeg = jpeg.unwrap_or_else(|heading| {
            self.note_person(heading, &self.name_of(person));
            Vec::new()
        });
        self.charge_memory(jpeg.len());
        self.data.profiles.entry(person).or_default().jpeg = jpeg;
    }

    fn add_person(&mut self, scope: &str, id: &str, person: PersonLine) -> u64 {
        let number = self.data.add_person(PersonLine { created_ms: self.data.now_ms, ..person });
        self.data.person_keys.insert(number, key(&[scope, id]));
        self.people.insert(id.to_owned(), number);
        number
    }

    /// Returns the number of the person with this `id`. If the export does not list that person, a suspended account is
    /// added for them.
    pub(super) fn person_or_add(&mut self, scope: &str, id: &str, unlisted: Unlisted<'_>) -> u64 {
        let Unlisted { name, nickname, bot } = unlisted;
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

    /// Returns the number of the direct conversation of two people. A new conversation is added with its members.
    pub(super) fn direct(&mut self, people: [u64; 2], created_ms: u64) -> u64 {
        let count_before = self.data.conversations.len() as u64;
        let conversation = self.data.direct(people, created_ms);
        let is_new = conversation > count_before;
        if is_new {
            for person in BTreeSet::from(people) {
                self.data.members.push(Member::up_to_date(conversation, person, Role::Member));
            }
        }
        conversation
    }

    /// Adds a room, and returns its number. Its stable key is derived from `ids`. A room without a name is a group
    /// chat, and is named after its members.
    ///
    /// The first moderator who can log in becomes the owner. If there is none, another member who can log in does,
    /// and an administrator is preferred.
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
        let is_group_chat = room.name.is_empty();
        members.sort_by_key(|&(number, role, _)| {
            let person = person(number);
            let is_preferred = role != Role::Member || (person.admin && !is_group_chat);
            (person.suspended || person.bot, role == Role::Member, !is_preferred)
        });
        if is_group_chat {
            room.name = printable(&Vec::from_iter(members.iter().map(|it| &*it.2)).join(", "), NAME_CHARS_MAX);
            self.data.changes.note("Group chats imported as private rooms", &room.name);
        } else {
            // New members of a channel can read its whole history, as they can in Slack and Mattermost.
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
        if room.announce {
            self.report_writers(&room.name, &members);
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

    /// Reports who can write in an announcement room. Each of the `members` has a number, a role and a name, and the
    /// first becomes the owner.
    fn report_writers(&mut self, room: &str, members: &[(u64, Role, String)]) {
        let changes = &mut self.data.changes;
        changes.note("Rooms in which only moderators can write, also in threads", room);
        for (index, (_, role, name)) in members.iter().enumerate() {
            let place = format_args!("{name} in {room}");
            if *role != Role::Member {
                changes.note("Moderators of those rooms, who can also remove members and delete their messages", place);
            } else if index == 0 {
                changes.note("Members who could only read, and become the owner because the room needs one", place);
            }
        }
    }

    /// Adds a message and returns its key. A message that must be omitted is only noted in the report. Fails if an
    /// attached file cannot be read.
    pub(super) fn add_post(&mut self, draft: Draft<'_>, place: &dyn Display) -> Result<u64, RecordError> {
        let Draft {
            conversation,
            sender,
            time_us,
            thread,
            mut text,
            mentions,
            edited_ms,
            pinned,
            forwarded,
            reactions,
            files,
        } = draft;
        if !self.data.admits(conversation, sender) {
            self.data.omit_message("Messages of third parties in direct conversations omitted", place);
            return Ok(time_us);
        }

        // The key of a message is its time. A different message with the same time gets the next free microsecond.
        let mut key = time_us;
        let mut content = DefaultHasher::new();
        (sender, thread, &text, files.first().map(|file| file.name)).hash(&mut content);
        for (&(_, taken), &other) in
            self.contents.range((conversation, key)..(conversation, key.saturating_add(SAME_TIME_MESSAGES_MAX)))
        {
            if taken == key && other == content.finish() {
                self.data.changes.note("Messages that are listed twice, imported once", place);
                return Ok(key);
            }
            if taken == key {
                key += 1;
            }
        }
        if self.contents.contains_key(&(conversation, key)) {
            self.data.omit_message("Messages omitted, because more than 1,000 have the same time", place);
            return Ok(time_us);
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
        details.references.forwarded = forwarded;
        details.references.mentions = mentions.into_iter().take(MENTIONS_MAX).collect();
        details.references.files = files;
        if let Some(first) = thread.map(|key| (conversation, key)).filter(|first| !self.contents.contains_key(first)) {
            let place = place.to_string();
            self.charge_memory(place.len());
            self.early_replies.push((first, place));
        }
        self.contents.insert((conversation, key), content.finish());
        let reactions = self.reactions(conversation, reactions, place);
        self.data.push(&Item::Post(Post { key, thread, message, hashes, reactions }));
        Ok(key)
    }

    /// Reads the files of a message. The names of those that cannot be attached are appended to its `text`, or their
    /// number if the export has no names.
    fn attach(
        &mut self,
        files: Vec<DraftFile<'_>>,
        text: &mut String,
        hashes: &mut Vec<[u8; 32]>,
        place: &dyn Display,
    ) -> Result<Vec<Attachment>, RecordError> {
        let mut attached = Vec::new();
        let mut hidden = 0;
        let mut deleted = 0;
        for DraftFile { name, media_type, source } in files {
            if name.is_empty()
                && let Err(omission @ (FileOmission::HiddenBySlack | FileOmission::DeletedInSlack)) = &source
            {
                self.data.changes.note(&omission.to_string(), place);
                if matches!(omission, FileOmission::HiddenBySlack) {
                    hidden += 1;
                } else {
                    deleted += 1;
                }
                continue;
            }
            let name = if name.is_empty() { "unnamed" } else { name }.replace(|c| !is_name_char(c), "_");
            let name = &name[..name.floor_char_boundary(FILE_NAME_BYTES_MAX)];
            let media_type = if is_valid_media_type(media_type) { media_type } else { "" };
            let omission = match source {
                Ok(_) if attached.len() == ATTACHMENTS_MAX => FileOmission::TooMany,
                Ok(source) => match self.attachments.add(source, name, media_type, hashes) {
                    Ok(Some(file)) => {
                        attached.push(file);
                        continue;
                    }
                    Ok(None) => FileOmission::Empty,
                    Err(source) => return Err(RecordError::UnreadableFile { name: name.to_owned(), source }),
                },
                Err(omission) => omission,
            };
            self.data.changes.note(&omission.to_string(), format_args!("{name} in {place}"));
            text.extend([&named_placeholder(name), "\n"]);
        }
        for (count, kind) in [(hidden, Nameless::Hidden), (deleted, Nameless::Deleted)] {
            if count > 0 {
                text.extend([&kind.placeholder(count), "\n"]);
            }
        }
        Ok(attached)
    }

    /// Groups the reactions of a message by emoji. Reactions with a custom emoji, and those above the limits for one
    /// message, are omitted and reported.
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
            if at == groups.len() {
                groups.push((emoji, Vec::new()));
            }
            groups[at].1.push(person);
        }
        groups
    }

    /// Applies [`Workspace::member_settings`]. The posts must be sorted.
    fn apply_member_settings(&mut self) {
        if self.member_settings.is_empty() {
            return;
        }
        let times = self.times_by_position();
        for member in &mut self.data.members {
            let Some(settings) = self.member_settings.get(&(member.conversation, member.person)) else { continue };
            member.pinned = settings.is_favourite;
            member.notify = Notify { notify: settings.notify.number(), ..Notify::default() }.value();

            let times_ms = times.get(&member.conversation).map_or(&[][..], Vec::as_slice);
            let read = times_ms.partition_point(|&time_ms| settings.read_until_ms.is_none_or(|until| time_ms <= until));
            if read < times_ms.len() {
                member.read = read as u64;
            } else {
                member.hidden = settings.is_closed && !settings.is_favourite;
            }
        }
    }

    /// For each conversation, the ascending times in milliseconds by which its messages are sorted.
    fn times_by_position(&self) -> BTreeMap<u64, Vec<u64>> {
        let mut times = BTreeMap::<u64, Vec<u64>>::new();
        let mut tombstones = BTreeSet::new();
        for item in self.data.timeline(0) {
            let Item::Post(post) = item else { continue };
            let conversation = post.message.conversation;
            let time_ms = post.key.max(post.thread.unwrap_or(0)) / 1000;
            let times_ms = times.entry(conversation).or_default();
            // The first reply to a missing message is preceded by a tombstone, which has a position too.
            if let Some(first) = post.thread.map(|key| (conversation, key))
                && !self.contents.contains_key(&first)
                && tombstones.insert(first)
            {
                times_ms.push(time_ms);
            }
            times_ms.push(time_ms);
        }
        times
    }

    /// Reports unused files and replies to missing messages, sorts the messages by time, and returns the finished export.
    pub(super) fn finish(mut self, archive: &Archive) -> Export {
        let unused = archive.names().filter(|&name| !self.attachments.used.contains(name));
        for name in unused {
            self.data.changes.note("Other files of the archive omitted, to which no imported message refers", name);
        }
        for name in &archive.outside {
            self.data.changes.note("Files outside the folder of the export omitted, with any messages in them", name);
        }
        for (_, place) in self.early_replies.iter().filter(|(first, _)| !self.contents.contains_key(first)) {
            self.data.changes.note("Replies to a message that is not in the export", place);
        }
        self.data.sort_posts();
        self.apply_member_settings();
        Export { digest: self.digest.finalize().into(), data: self.data, attachments: Some(self.attachments) }
    }
}
