//! Reads a Slack export: `users.json`, lists of conversations, and for each conversation a folder with a file per day.

mod archive;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek};

use chat_state::features::import::Member;
use chat_state::message::Message;
use serde::Deserialize;
use serde::de::IgnoredAny;
use wire::limits::NAME_CHARS_MAX;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use self::archive::Archive;
use crate::import_export::dataset::{Conversation, Dataset, Malformed, printable};
use crate::slack::markup;
use crate::storage::query::export::{PersonLine, RoomLine};

const USERS: &str = "users.json";

/// The files that list conversations.
const LISTS: [(&str, Kind); 4] = [
    ("channels.json", Kind::Public),
    ("groups.json", Kind::Private),
    ("mpims.json", Kind::GroupChat),
    ("dms.json", Kind::Direct),
];

/// Subtypes of what people and bots have written. All others are events, such as joins.
const WRITTEN: [&str; 5] = ["bot_message", "file_share", "me_message", "reply_broadcast", "thread_broadcast"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Public,
    Private,
    GroupChat,
    Direct,
}

// Exports omit keys and set them to null freely, so all but the essential ones are options.

#[derive(Deserialize)]
struct User {
    id: String,
    name: String,
    real_name: Option<String>,
    deleted: Option<bool>,
    is_admin: Option<bool>,
    is_bot: Option<bool>,
}

#[derive(Deserialize)]
struct Channel {
    id: String,
    name: Option<String>,
    /// Seconds since 1970.
    created: Option<u64>,
    creator: Option<String>,
    members: Option<Vec<String>>,
    is_archived: Option<bool>,
    is_general: Option<bool>,
    is_private: Option<bool>,
    topic: Option<Topic>,
    purpose: Option<Topic>,
}

#[derive(Deserialize)]
struct Topic {
    value: Option<String>,
}

#[derive(Deserialize)]
struct Post {
    /// Seconds since 1970, with a fraction. It identifies the message in its conversation.
    ts: String,
    subtype: Option<String>,
    user: Option<String>,
    username: Option<String>,
    bot_id: Option<String>,
    text: Option<String>,
    thread_ts: Option<String>,
    files: Option<Vec<IgnoredAny>>,
    attachments: Option<Vec<IgnoredAny>>,
    reactions: Option<Vec<IgnoredAny>>,
}

/// Reads an export.
pub(in crate::import_export) fn read(input: impl Read + Seek, now_ms: u64) -> Result<Dataset, Malformed> {
    let mut archive = Archive::open(input)?;
    if !archive.files.contains_key(USERS) {
        return Err(Malformed(format!("it is not a Slack export: it has no {USERS} at its top level")));
    }
    let mut reader = Reader { data: Dataset::new(now_ms), ..Reader::default() };
    archive.for_each(USERS, |user| reader.add_user(user))?;
    for (list, kind) in LISTS {
        archive.for_each(list, |channel| reader.add_channel(channel, kind))?;
    }
    for name in archive.files.keys().cloned().collect::<Vec<_>>() {
        let day = name.split_once('/').filter(|(_, file)| is_day(file));
        match day.and_then(|(folder, _)| reader.folders.get(folder).copied()) {
            Some(conversation) => archive.for_each(&name, |post| reader.add_post(conversation, post, &name))?,
            None if name == USERS || LISTS.iter().any(|list| list.0 == name) => {}
            None => reader.data.changes.note("Files of the archive omitted", &name),
        }
    }
    reader.data.sort_timeline();
    Ok(reader.data)
}

/// Whether a file name is like `2026-01-31.json`.
fn is_day(file: &str) -> bool {
    file.strip_suffix(".json").is_some_and(|day| day.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

fn parse_time_ms(ts: &str) -> Option<u64> {
    let (seconds, fraction) = ts.split_once('.').unwrap_or((ts, "0"));
    seconds.parse::<u64>().ok()?.checked_mul(1000)?.checked_add(super::fraction_ms(fraction)?)
}

#[derive(Default)]
struct Reader {
    data: Dataset,
    /// Numbers of people, by Slack's id.
    people: BTreeMap<String, u64>,
    /// Numbers of conversations, by Slack's id.
    channels: BTreeMap<String, u64>,
    /// Numbers of conversations, by the name of their folder.
    folders: BTreeMap<String, u64>,
}

impl Reader {
    fn add_user(&mut self, user: User) -> Result<(), String> {
        if self.people.contains_key(&user.id) {
            return Err("the user is listed twice".to_owned());
        }
        let [suspended, admin, bot] = [user.deleted, user.is_admin, user.is_bot].map(|flag| flag == Some(true));
        if suspended {
            self.data.changes.note("Deactivated people imported as suspended accounts", &user.name);
        }
        let (name, nickname, created_ms) = (user.name, user.real_name.unwrap_or_default(), self.data.now_ms);
        let admin = admin && !suspended && !bot;
        let person = PersonLine { name, nickname, admin, suspended, bot, created_ms, ..PersonLine::default() };
        self.people.insert(user.id, self.data.add_person(person));
        Ok(())
    }

    /// Number of the person with this id. An unknown one becomes a deleted account with this name.
    fn person(&mut self, id: &str, name: &str) -> u64 {
        match self.people.get(id) {
            Some(&person) => person,
            None => *self.people.entry(id.to_owned()).or_insert(self.data.add_former_person(name)),
        }
    }

    fn name_of(&self, id: &str) -> Option<&str> {
        if let Some(&person) = self.people.get(id) {
            return self.data.person(person).map(|person| &*person.name);
        }
        match self.data.conversation(*self.channels.get(id)?)? {
            // The name of a private room is as private as the room.
            Conversation::Room(room) => room.public.then_some(&*room.name),
            Conversation::Direct { .. } => None,
        }
    }

    fn add_channel(&mut self, channel: Channel, kind: Kind) -> Result<(), String> {
        let folder = if kind == Kind::Direct { Some(&channel.id) } else { channel.name.as_ref() };
        let folder = folder.ok_or("the conversation has no name")?.clone();
        if let Some(&first) = self.channels.get(&channel.id) {
            self.data.changes.note("Conversations that are listed twice, imported once", &folder);
            self.folders.entry(folder).or_insert(first);
            return Ok(());
        }
        // Otherwise the messages of a private conversation could end up in a public one.
        if self.folders.contains_key(&folder) && kind != Kind::GroupChat {
            return Err(format!("two conversations have the folder {folder}"));
        }
        if self.folders.contains_key(&folder) {
            self.data.changes.note("Conversations that are listed twice, imported once", &folder);
            return Ok(());
        }
        let conversation =
            if kind == Kind::Direct { self.add_direct(&channel)? } else { self.add_room(&channel, kind, &folder) };
        self.folders.insert(folder, conversation);
        self.channels.insert(channel.id, conversation);
        Ok(())
    }

    fn add_direct(&mut self, channel: &Channel) -> Result<u64, String> {
        let ([one] | [one, _]) = channel.members.as_deref().unwrap_or_default() else {
            return Err("a direct conversation must have one or two members".to_owned());
        };
        let other = channel.members.iter().flatten().next_back().unwrap_or(one);
        let (people, known) = ([one, other].map(|id| self.person(id, id)), self.data.conversations.len() as u64);
        let conversation = self.data.direct(people, channel.created.map_or(u64::MAX, |at| at.saturating_mul(1000)));
        if conversation > known {
            let members = BTreeSet::from(people).into_iter();
            self.data.members.extend(members.map(|person| Member::up_to_date(conversation, person, Role::Member)));
        }
        Ok(conversation)
    }

    fn add_room(&mut self, channel: &Channel, kind: Kind, folder: &str) -> u64 {
        let mut members = Vec::new();
        for id in channel.members.iter().flatten().collect::<BTreeSet<_>>() {
            match self.people.get(id).and_then(|&person| Some((person, self.data.person(person)?))) {
                // The creator is the owner, or else the first person who can log in.
                Some((person, found)) if found.deleted_ms.is_none() => {
                    let rank = (found.suspended || found.bot, channel.creator.as_ref() != Some(id));
                    members.push((rank, person, found.name.clone()));
                }
                _ => self.data.changes.note("Unknown members omitted", format_args!("{id} in {folder}")),
            }
        }
        members.sort_unstable();

        let mut name = folder.to_owned();
        if kind == Kind::GroupChat {
            name = printable(&members.iter().map(|member| &*member.2).collect::<Vec<_>>().join(", "), NAME_CHARS_MAX);
            self.data.changes.note("Group chats imported as private rooms", &name);
        }
        let text = |topic: &Option<Topic>| topic.as_ref()?.value.clone().filter(|value| !value.is_empty());
        let (topic, purpose) = (text(&channel.topic), text(&channel.purpose).filter(|_| kind != Kind::GroupChat));
        if topic.is_some() && purpose.is_some() {
            self.data.changes.note("Descriptions omitted, because the room has a topic", folder);
        }
        let public = kind == Kind::Public && channel.is_private != Some(true);
        let conversation = self.data.add_room(RoomLine {
            name,
            topic: markup::to_plain(&topic.or(purpose).unwrap_or_default(), |id| self.name_of(id)),
            public,
            archived: channel.is_archived == Some(true) || members.is_empty(),
            // As in Slack, new members of a channel see its history.
            history_from: (kind != Kind::GroupChat).then_some(0),
            ..RoomLine::default()
        });
        if public && channel.is_general == Some(true) {
            self.data.policy.insert(Setting::DefaultRoom, conversation);
        }
        let mut role = Role::Owner;
        for (_, person, name) in members {
            if self.data.add_member(Member::up_to_date(conversation, person, role), format_args!("{name} in {folder}"))
            {
                role = Role::Member;
            }
        }
        conversation
    }

    fn add_post(&mut self, conversation: u64, post: Post, file: &str) -> Result<(), String> {
        let time_ms = parse_time_ms(&post.ts).ok_or("ts is not a time")?;
        let place = format_args!("{file} at {}", post.ts);
        if post.subtype.as_deref().is_some_and(|subtype| !WRITTEN.contains(&subtype)) {
            self.data.changes.note("Joins and other events omitted", place);
            return Ok(());
        }
        let id = post.user.as_deref().or(post.bot_id.as_deref()).or(post.username.as_deref()).unwrap_or("unknown");
        let person = self.person(id, post.username.as_deref().unwrap_or(id));
        if !self.data.admits(conversation, person) {
            self.data.changes.note("Messages of third parties in direct conversations omitted", place);
            return Ok(());
        }
        let text = markup::to_plain(post.text.as_deref().unwrap_or_default(), |id| self.name_of(id));
        let has = |list: &Option<Vec<IgnoredAny>>| list.as_ref().is_some_and(|list| !list.is_empty());
        let changes = [
            (
                post.thread_ts.as_ref().is_some_and(|root| *root != post.ts),
                "Replies in threads imported as ordinary messages",
            ),
            (has(&post.files) || has(&post.attachments), "Files and attachments of messages omitted"),
            (has(&post.reactions), "Reactions omitted"),
            (markup::has_emoji_name(&text), "Emoji kept as names, such as :tada:"),
        ];
        for (_, kind) in changes.into_iter().filter(|(applies, _)| *applies) {
            self.data.changes.note(kind, place);
        }
        self.data.add_message(Message::new(conversation, person, time_ms, &text), Vec::new(), place);
        Ok(())
    }
}
