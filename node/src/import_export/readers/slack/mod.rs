//! Reads a Slack export: `users.json`, lists of conversations, and for each conversation a folder with a file per day.
//!
//! Exports omit keys, set them to null and change their types from year to year, so only ids and times are required.

mod download;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::io::Read as _;
use std::path::Path;

use node_storage::query::export::{PersonLine, RoomLine};
use serde::de::{self, Deserializer as _, SeqAccess, Visitor};
use serde_json::Value;
use sha2::Digest as _;
use wire::names::found_by;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use self::download::{Downloads, Failure};
use super::workspace::{
    Draft, DraftFile, EVENTS_OMITTED, Export, JSON_BYTES_MAX, NOT_IN_ARCHIVE, Workspace, first_text,
};
use crate::import_export::archive::Archive;
use crate::import_export::attachments::Source;
use crate::import_export::dataset::Malformed;
use crate::slack::markup::{Converter, link};
use crate::slack::payload::{Message, items, text_of};

const USERS: &str = "users.json";

/// The files that list conversations.
const LISTS: [(&str, Kind); 4] = [
    ("channels.json", Kind::Public),
    ("groups.json", Kind::Private),
    ("mpims.json", Kind::GroupChat),
    ("dms.json", Kind::Direct),
];

/// Beginnings of the subtypes of events. An unknown subtype is kept, because somebody may have written it.
const EVENTS: &str = "channel_ group_ mpdm_ app_conversation_ bot_add bot_remove bot_enable bot_disable pinned_ unpinned_ \
    message_ tombstone joiner_ reminder_ huddle_ sh_room_ tabbed_canvas_ retention_";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Public,
    Private,
    GroupChat,
    Direct,
}

/// Reads an export. Files that it lacks are downloaded into the directory `downloads`, if that is given.
pub(in crate::import_export) fn read(path: &Path, downloads: Option<&Path>, now_ms: u64) -> Result<Export, Malformed> {
    let archive = &mut Archive::open(path, USERS)?;
    let downloads = downloads.map(|path| Downloads::new(path).map_err(|error| Malformed::at(path.display(), error)));
    let mut reader = Reader {
        workspace: Workspace::new(Archive::open(path, USERS)?, now_ms),
        team: String::new(),
        folders: BTreeMap::new(),
        pins: BTreeSet::new(),
        files: archive.names().filter_map(|name| Some((file_id(name)?.to_owned(), name.to_owned()))).collect(),
        downloads: downloads.transpose()?,
    };
    let mut teams = BTreeMap::<_, (bool, u64)>::new();
    reader.for_each(archive, USERS, |_, user| {
        let (has_owner, size) = teams.entry(text_of(&user["team_id"]).to_owned()).or_default();
        *has_owner = *has_owner || user["is_primary_owner"] == true;
        *size += 1;
        Ok(())
    })?;
    reader.team = teams.into_iter().max_by_key(|team| team.1).unwrap_or_default().0;
    reader.for_each(archive, USERS, Reader::add_user)?;
    for (list, kind) in LISTS {
        reader.for_each(archive, list, |reader, channel| reader.add_channel(channel, kind))?;
    }
    for name in Vec::from_iter(archive.names().map(str::to_owned)) {
        let day = name.split_once('/').filter(|(_, file)| is_day(file));
        if let Some(&conversation) = day.and_then(|(folder, _)| reader.folders.get(&found_by(folder))) {
            reader.for_each(archive, &name, |reader, post| reader.add_post(conversation, post, &name))?;
        }
    }
    Ok(reader.workspace.finish(archive))
}

/// Whether a file name is like `2026-01-31.json`.
fn is_day(file: &str) -> bool {
    file.strip_suffix(".json").is_some_and(|day| day.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

/// The id in a path under which slackdump stores a file: `__uploads/ID/NAME` or `FOLDER/ID-NAME`.
fn file_id(path: &str) -> Option<&str> {
    match path.strip_prefix("__uploads/") {
        Some(rest) => rest.split_once('/'),
        None => path.rsplit_once('/')?.1.split_once('-'),
    }
    .map(|(id, _)| id)
    .filter(|id| id.starts_with('F'))
}

/// Microseconds of a time in seconds since 1970, which is a string or a number.
fn time_us(value: &Value) -> Option<u64> {
    let text = value.as_number().map_or_else(|| text_of(value).to_owned(), ToString::to_string);
    let (seconds, fraction) = text.split_once('.').unwrap_or((&text, ""));
    seconds.parse::<u64>().ok()?.checked_mul(1_000_000)?.checked_add(format!("{fraction:0<6.6}").parse().ok()?)
}

struct Reader {
    workspace: Workspace,
    /// Slack's id of the workspace.
    team: String,
    /// Numbers of conversations, by the name of their folder. It is normalized, because macOS decomposes accents.
    folders: BTreeMap<String, u64>,
    /// Conversations and times of pinned messages.
    pins: BTreeSet<(u64, u64)>,
    /// Paths of attached files in the archive, by id.
    files: BTreeMap<String, String>,
    downloads: Option<Downloads>,
}

impl Reader {
    /// Passes each element of the list in the file `name` to `visit`. A missing file is an empty list.
    fn for_each(
        &mut self,
        archive: &mut Archive,
        name: &str,
        mut visit: impl FnMut(&mut Reader, &Value) -> Result<(), String>,
    ) -> Result<(), Malformed> {
        if !archive.has(name) {
            return Ok(());
        }
        let mut bytes = Vec::new();
        let read = archive.read(name).and_then(|entry| entry.take(JSON_BYTES_MAX).read_to_end(&mut bytes));
        if read.map_err(|error| Malformed::at(name, error))? as u64 == JSON_BYTES_MAX {
            return Err(Malformed::at(name, "it is too large"));
        }
        [name.as_bytes(), &bytes].iter().for_each(|part| self.workspace.digest.update(part));
        self.workspace.attachments.used.insert(name.to_owned());
        let text = without_lone_surrogates(&String::from_utf8_lossy(&bytes));
        let mut json = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
        let parsed = json.deserialize_any(Elements(|element: &Value| visit(self, element))).and_then(|()| json.end());
        parsed.map_err(|error| Malformed::at(name, error))
    }

    fn add_user(&mut self, user: &Value) -> Result<(), String> {
        let id = text_of(&user["id"]);
        let is = |key| user[key] == true;
        let person = PersonLine {
            name: first_text(user, &["/name", "/id"]).to_owned(),
            nickname: first_text(user, &["/real_name", "/profile/real_name", "/profile/display_name"]).to_owned(),
            admin: is("is_admin"),
            suspended: is("deleted"),
            bot: is("is_bot") || id == "USLACKBOT",
            ..PersonLine::default()
        };
        // People of other workspaces take part in shared channels.
        let is_external = !["", &self.team].contains(&text_of(&user["team_id"]));
        self.workspace.add_user(&self.team, id, person, is("is_restricted") || is("is_ultra_restricted") || is_external)
    }

    fn person(&mut self, id: &Value) -> u64 {
        let id = text_of(id);
        let name = if id == "USLACKBOT" { "slackbot" } else { id };
        self.workspace.person_or_add(&self.team, id, [name, ""], name != id)
    }

    /// Number of the author of a message. An app without a user gets an account for each name under which it posts.
    fn author(&mut self, post: &Value) -> u64 {
        let app = first_text(post, &["/username", "/bot_profile/name", "/bot_id"]);
        let names = [&["/user_profile/name"], &["/user_profile/real_name"]].map(|path| first_text(post, path));
        match (first_text(post, &["/user", "/comment/user"]), names) {
            ("", _) if app.is_empty() => self.person(&"unknown".into()),
            ("", _) => self.workspace.person_or_add(&self.team, &format!("app {app}"), [app, ""], true),
            (id, ["", _]) if app.is_empty() => self.person(&id.into()),
            (id, ["", _]) => self.workspace.person_or_add(&self.team, id, [app, ""], post["bot_id"].is_string()),
            (id, _) => {
                let person = self.workspace.person_or_add(&self.team, id, names, false);
                // Somebody who has reacted before writing was known only by id.
                self.workspace.data.rename_person(person, id, names);
                person
            }
        }
    }

    fn add_channel(&mut self, channel: &Value, kind: Kind) -> Result<(), String> {
        let id = channel["id"].as_str().ok_or("the conversation has no id")?;
        let folder = found_by(if kind == Kind::Direct { id } else { first_text(channel, &["/name", "/id"]) });
        let conversation = match (self.workspace.conversations.get(id), self.folders.get(&folder)) {
            (None, None) if kind == Kind::Direct => self.add_direct(channel)?,
            (None, None) => self.add_room(channel, kind),
            // Otherwise the messages of a private conversation could end up in a public one.
            (None, Some(_)) if kind != Kind::GroupChat => {
                return Err(format!("two conversations have the folder {folder}"));
            }
            (Some(&first), _) | (_, Some(&first)) => {
                self.workspace.data.changes.note("Conversations that are listed twice, imported once", &folder);
                self.folders.entry(folder).or_insert(first);
                return Ok(());
            }
        };
        self.folders.insert(folder, conversation);
        self.workspace.conversations.insert(id.to_owned(), conversation);
        self.pins.extend(items(&channel["pins"]).iter().filter_map(|pin| Some((conversation, time_us(&pin["id"])?))));
        Ok(())
    }

    fn add_direct(&mut self, channel: &Value) -> Result<u64, String> {
        let people = match items(&channel["members"]) {
            [one] => [one, one],
            [one, other] => [one, other],
            _ => return Err("a direct conversation must have one or two members".to_owned()),
        };
        let people = people.map(|id| self.person(id));
        Ok(self.workspace.direct(people, time_us(&channel["created"]).unwrap_or(u64::MAX) / 1000))
    }

    fn add_room(&mut self, channel: &Value, kind: Kind) -> u64 {
        let workspace = &mut self.workspace;
        let name = first_text(channel, &["/name", "/id"]);
        let mut members = BTreeMap::new();
        for id in items(&channel["members"]) {
            let role = if *id == channel["creator"] { Role::Moderator } else { Role::Member };
            match workspace.people.get(text_of(id)) {
                Some(&person) => drop(members.insert(person, role)),
                None => {
                    workspace.data.changes.note("Unknown members omitted", format_args!("{} in {name}", text_of(id)))
                }
            }
        }
        // Slack empties a channel when it is archived. With an owner, it can be reopened.
        if members.is_empty() && kind == Kind::Public {
            members.extend(workspace.people.get(text_of(&channel["creator"])).map(|&creator| (creator, Role::Member)));
        }
        let [topic, purpose] =
            ["topic", "purpose"].map(|key| Converter::new(workspace).plain(text_of(&channel[key]["value"])));
        let public = kind == Kind::Public && ["is_private", "is_im", "is_mpim"].iter().all(|key| channel[key] != true);
        let name = if kind == Kind::GroupChat { "" } else { name }.to_owned();
        let room = RoomLine { name, topic, public, archived: channel["is_archived"] == true, ..RoomLine::default() };
        // A channel that has become private since an earlier export must not continue in the public room.
        let ids = [&*self.team, text_of(&channel["id"]), if public { "public" } else { "private" }];
        let conversation = workspace.add_room(&ids, room, purpose, members);
        if public && channel["is_general"] == true {
            workspace.data.policy.insert(Setting::DefaultRoom, conversation);
        }
        conversation
    }

    fn add_post(&mut self, conversation: u64, post: &Value, day: &str) -> Result<(), String> {
        let time = time_us(&post["ts"]).ok_or("ts is not a time")?;
        let place = &format_args!("{day} at {}", text_of(&post["ts"]));
        let subtype = text_of(&post["subtype"]);
        if EVENTS.split(' ').any(|event| subtype.starts_with(event)) {
            self.workspace.data.changes.note(EVENTS_OMITTED, place);
            return Ok(());
        }
        // Before 2018 a message had one file, and a text that Slack had written.
        let old_file = post.get("file").filter(|file| subtype == "file_share" && file.is_object());
        let files = items(&post["files"]).iter().chain(old_file);
        let (links, files): (Vec<_>, Vec<_>) = files.partition(|file| file["is_external"] == true);
        let is_preview =
            |it: &&Value| !first_text(it, &["/from_url", "/original_url"]).is_empty() && it["is_share"] != true;
        let (previews, attachments): (Vec<_>, Vec<_>) = items(&post["attachments"]).iter().partition(is_preview);

        let sender = self.author(post);
        let mut message = Message::new(&self.workspace);
        // What people type is both in the text and in blocks of rich text, whose styles are not converted.
        let is_typed = items(&post["blocks"]).iter().all(|block| block["type"] == "rich_text");
        match old_file.and_then(|_| text_of(&post["text"]).split_once("> uploaded a file: ")) {
            Some((_, rest)) => message.markup(&rest.split_once("> and commented: ").unwrap_or_default().1.into()),
            None if is_typed && !text_of(&post["text"]).is_empty() => message.markup(&post["text"]),
            None => message.content(post),
        }
        attachments.into_iter().for_each(|attachment| message.attachment(attachment));
        for file in links {
            message.line(&link(
                first_text(file, &["/title", "/name"]),
                first_text(file, &["/external_url", "/url_private"]),
            ));
        }
        let snippets = files.iter().filter(|file| file["mode"] == "snippet" && self.downloads.is_none());
        for snippet in snippets.filter(|file| !self.files.contains_key(text_of(&file["id"]))) {
            message.line(&snippet["preview"].as_str().map(|start| format!("```\n{start}\n```")).unwrap_or_default());
        }
        let shows_previews = message.text.is_empty();
        previews.iter().filter(|_| shows_previews).for_each(|preview| message.attachment(preview));
        let text = message.text;
        let mentions = message.converter.mentions;
        if !previews.is_empty() && !shows_previews {
            self.workspace.data.changes.note("Previews of links omitted", place);
        }
        let draft = Draft {
            conversation,
            sender,
            time_us: time,
            thread: time_us(&post["thread_ts"]).filter(|&first| first != time),
            text,
            mentions,
            edited_ms: time_us(&post["edited"]["ts"]).unwrap_or(0) / 1000,
            pinned: self.pins.contains(&(conversation, time)) || !items(&post["pinned_to"]).is_empty(),
            reactions: self.reactions(old_file.filter(|_| post["reactions"].is_null()).unwrap_or(post), place),
            files: files.into_iter().map(|file| self.file(file)).collect::<Result<_, _>>()?,
        };
        self.workspace.add_post(draft, place).map(drop)
    }

    fn reactions<'v>(&mut self, post: &'v Value, place: &dyn Display) -> Vec<(&'v str, u64)> {
        let mut all = Vec::new();
        for reaction in items(&post["reactions"]) {
            let name = text_of(&reaction["name"]);
            let users = items(&reaction["users"]);
            all.extend(users.iter().map(|id| (name, self.person(id))));
            if reaction["count"].as_u64() > Some(users.len() as u64) {
                self.workspace.data.changes.note("Reactions omitted whose people the export does not list", place);
            }
        }
        all
    }

    fn file<'v>(&mut self, file: &'v Value) -> Result<DraftFile<'v>, String> {
        let url = first_text(file, &["/url_private_download", "/url_private"]);
        let media_type = text_of(&file["mimetype"]);
        let source = match (self.files.get(text_of(&file["id"])), &mut self.downloads) {
            (Some(path), _) => Ok(Source::Entry(path.clone())),
            _ if url.is_empty() => Err("Files that Slack has deleted or hidden".to_owned()),
            (None, None) => Err(format!("{NOT_IN_ARCHIVE}; --download-to fetches them")),
            (None, Some(downloads)) => match downloads.fetch(url, media_type) {
                Ok(path) => Ok(Source::Download(path)),
                Err(Failure::Permanent(why)) => Err(format!("Files kept only by name, because {why}")),
                Err(Failure::Transient(why)) => {
                    return Err(format!("{why}. Run the command again to continue downloading"));
                }
            },
        };
        Ok(DraftFile { name: first_text(file, &["/name", "/title"]), media_type, source })
    }
}

/// Replaces the escapes of half an emoji, which Slack leaves where it has cut a text, and which serde_json rejects.
fn without_lone_surrogates(json: &str) -> String {
    let unit = |text: &str, at: usize| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
    let mut valid = json.to_owned();
    let mut next = 0;
    while let Some(at) = json.get(next..).and_then(|rest| Some(next + rest.find('\\')?)) {
        next = at + 2;
        match (unit(json, at), unit(json, at + 6)) {
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => next = at + 12,
            (Some(0xd800..0xe000), _) => valid.replace_range(at..at + 6, "\\ufffd"),
            _ => {}
        }
    }
    valid
}

/// Visits a list without collecting it. slackdump writes `null` for an empty one.
struct Elements<F>(F);

impl<'de, F: FnMut(&Value) -> Result<(), String>> Visitor<'de> for Elements<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<(), A::Error> {
        while let Some(element) = list.next_element()? {
            (self.0)(&element).map_err(de::Error::custom)?;
        }
        Ok(())
    }
}
