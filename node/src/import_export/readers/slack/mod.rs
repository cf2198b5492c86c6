//! Reads a Slack export. It has `users.json`, several files that list conversations, and a folder for each conversation
//! with one JSON file of messages per day.
//!
//! Slack has changed the format over the years: keys may be missing, null, or of another type. The reader therefore uses
//! untyped JSON, and requires only ids and times. It also reads the output of slackdump, a third-party export tool.

mod download;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::io::Read as _;
use std::path::Path;

use node_storage::query::export::{PersonLine, RoomLine, Withheld};
use serde::de::{self, Deserializer as _, SeqAccess, Visitor};
use serde_json::Value;
use sha2::Digest as _;
use wire::names::found_by;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use self::download::{Downloads, Fetched};
use super::workspace::{
    Draft, DraftFile, EVENTS_OMITTED, Export, FileOmission, JSON_BYTES_MAX, Unlisted, Workspace, first_text,
};
use crate::import_export::archive::Archive;
use crate::import_export::attachments::Source;
use crate::import_export::logins::SourceLogin;
use crate::import_export::malformed::{ArchiveError, DownloadError, Malformed, RecordError};
use crate::slack::markup::{Converter, link};
use crate::slack::payload::{Message, items, text_of};

/// The file that lists the users. An export is recognised by this file.
const USERS: &str = "users.json";

/// The user id of Slack's built-in bot, which is the same in every workspace.
const SLACKBOT_ID: &str = "USLACKBOT";

/// The files that list conversations, each with the kind of conversation that it lists.
const LISTS: [(&str, Kind); 4] = [
    ("channels.json", Kind::Public),
    ("groups.json", Kind::Private),
    ("mpims.json", Kind::GroupChat),
    ("dms.json", Kind::Direct),
];

/// A message whose `subtype` begins with one of these prefixes is a system event, such as a join, and is not imported. A
/// message with an unknown subtype is imported, because a person may have written it.
const EVENT_PREFIXES: &[&str] = &[
    "channel_",
    "group_",
    "mpdm_",
    "app_conversation_",
    "bot_add",
    "bot_remove",
    "bot_enable",
    "bot_disable",
    "pinned_",
    "unpinned_",
    "message_",
    "tombstone",
    "joiner_",
    "reminder_",
    "huddle_",
    "sh_room_",
    "tabbed_canvas_",
    "retention_",
];

/// The kinds of conversation in Slack.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Public,
    Private,
    /// A direct conversation of more than two people. It is imported as a private room.
    GroupChat,
    Direct,
}

/// Reads and validates the Slack export at `path`, which is a zip archive or a directory.
///
/// With a `download_directory`, attached files that are not in the export are downloaded from Slack into that directory.
/// `now_ms` is the time of the import, in milliseconds since 1970.
pub(in crate::import_export) fn read(
    path: &Path,
    download_directory: Option<&Path>,
    now_ms: u64,
) -> Result<Export, Malformed> {
    let archive = &mut Archive::open(path, USERS)?;
    let downloads = match download_directory {
        Some(directory) => Some(Downloads::new(directory).map_err(|error| Malformed::at(directory.display(), error))?),
        None => None,
    };
    let mut reader = Reader {
        workspace: Workspace::new(Archive::open(path, USERS)?, now_ms),
        team: String::new(),
        folders: BTreeMap::new(),
        pins: BTreeSet::new(),
        files: archive.names().filter_map(|name| Some((file_id(name)?.to_owned(), name.to_owned()))).collect(),
        downloads,
    };

    reader.team = reader.find_own_team(archive)?;
    reader.for_each(archive, USERS, Reader::add_user)?;
    for (list, kind) in LISTS {
        reader.for_each(archive, list, |reader, channel| reader.add_channel(channel, kind))?;
    }

    let names: Vec<String> = archive.names().map(str::to_owned).collect();
    for name in &names {
        if let Some(conversation) = reader.conversation_of_day_file(name) {
            reader.for_each(archive, name, |reader, post| reader.add_post(conversation, post, name))?;
        }
    }
    Ok(reader.workspace.finish(archive))
}

/// Whether a file name looks like `2026-01-31.json`, the name of the file with the messages of one day.
fn is_day(file: &str) -> bool {
    file.strip_suffix(".json").is_some_and(|day| day.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

/// Extracts Slack's id of an attached file from its path in the export. slackdump stores such a file as
/// `__uploads/ID/NAME` or as `FOLDER/ID-NAME`, and every file id begins with `F`.
fn file_id(path: &str) -> Option<&str> {
    let (id, _name) = match path.strip_prefix("__uploads/") {
        Some(rest) => rest.split_once('/')?,
        None => {
            let (_folder, file) = path.rsplit_once('/')?;
            file.split_once('-')?
        }
    };
    id.starts_with('F').then_some(id)
}

/// Converts a Slack timestamp to microseconds since 1970. The timestamp is in seconds with an optional fraction, and may be
/// a JSON string or a number.
fn time_us(value: &Value) -> Option<u64> {
    let text = match value.as_number() {
        Some(number) => number.to_string(),
        None => text_of(value).to_owned(),
    };
    let (seconds, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let seconds: u64 = seconds.parse().ok()?;
    // The fraction is padded or cut to exactly six digits.
    let microseconds: u64 = format!("{fraction:0<6.6}").parse().ok()?;
    seconds.checked_mul(1_000_000)?.checked_add(microseconds)
}

/// Whether an element of a message's `attachments` is a preview that Slack generated for a link. A message that somebody
/// has shared has a URL too, but counts as content.
fn is_link_preview(attachment: &Value) -> bool {
    let has_url = !first_text(attachment, &["/from_url", "/original_url"]).is_empty();
    has_url && attachment["is_share"] != true
}

/// The file of a message in the format that Slack used before 2018, which allowed only one file per message.
fn legacy_file(post: &Value) -> Option<&Value> {
    post.get("file").filter(|file| text_of(&post["subtype"]) == "file_share" && file.is_object())
}

/// Converts the main text of a Slack message, and appends it to `message`.
fn append_body(message: &mut Message<'_>, post: &Value) {
    let text = text_of(&post["text"]);

    // Before 2018, Slack generated the text of a file upload. Only the uploader's comment at its end is imported.
    if legacy_file(post).is_some()
        && let Some((_, rest)) = text.split_once("> uploaded a file: ")
    {
        let (_, comment) = rest.split_once("> and commented: ").unwrap_or_default();
        message.markup(&comment.into());
        return;
    }

    // Slack stores what a person types twice: in `text`, and in blocks of the type `rich_text`. `text` is preferred,
    // because the converter ignores the styles in those blocks.
    let is_typed = items(&post["blocks"]).iter().all(|block| block["type"] == "rich_text");
    if is_typed && !text.is_empty() {
        message.markup(&post["text"]);
    } else {
        message.content(post);
    }
}

/// The evidence that a team is the exported workspace. Teams are compared by these fields, in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct TeamRank {
    has_primary_owner: bool,
    users: u64,
}

/// The text of a message in Samira's formatting.
struct ConvertedText {
    text: String,
    /// Numbers of the people whom the text mentions.
    mentions: BTreeSet<u64>,
    /// Whether the message had previews of links that are not in `text`.
    omits_link_previews: bool,
}

struct Reader {
    workspace: Workspace,
    /// Slack's id of the exported workspace, which the export calls `team_id`.
    team: String,
    /// The number of each conversation, by the name of its folder. The names are normalized with [`found_by`], because
    /// macOS stores accented letters in decomposed form.
    folders: BTreeMap<String, u64>,
    /// The pinned messages, each as the number of its conversation and its time in microseconds.
    pins: BTreeSet<(u64, u64)>,
    /// The path of each attached file in the export, by Slack's id of the file.
    files: BTreeMap<String, String>,
    /// Present if the operator gave `--download-to`.
    downloads: Option<Downloads>,
}

impl Reader {
    /// Parses the file `name` as a JSON list, and passes each element to `visit`. A missing file counts as an empty list.
    fn for_each(
        &mut self,
        archive: &mut Archive,
        name: &str,
        mut visit: impl FnMut(&mut Reader, &Value) -> Result<(), RecordError>,
    ) -> Result<(), Malformed> {
        if !archive.has(name) {
            return Ok(());
        }
        let mut bytes = Vec::new();
        let entry = archive.read(name).map_err(|error| Malformed::at(name, error))?;
        entry.take(JSON_BYTES_MAX).read_to_end(&mut bytes).map_err(|error| Malformed::at(name, error))?;
        if bytes.len() as u64 == JSON_BYTES_MAX {
            return Err(Malformed::at(name, ArchiveError::EntryTooLarge));
        }

        self.workspace.digest.update(name);
        self.workspace.digest.update(&bytes);
        self.workspace.attachments.used.insert(name.to_owned());

        let text = without_lone_surrogates(&String::from_utf8_lossy(&bytes));
        let mut json = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
        let parsed = json.deserialize_any(Elements(|element: &Value| visit(self, element))).and_then(|()| json.end());
        parsed.map_err(|error| Malformed::at(name, error))
    }

    /// Finds the id of the exported workspace. `users.json` also lists people of other workspaces who take part in shared
    /// channels, so this chooses the team of the primary owner, or else the team with the most users.
    fn find_own_team(&mut self, archive: &mut Archive) -> Result<String, Malformed> {
        let mut teams = BTreeMap::<String, TeamRank>::new();
        self.for_each(archive, USERS, |_, user| {
            let rank = teams.entry(text_of(&user["team_id"]).to_owned()).or_default();
            rank.has_primary_owner |= user["is_primary_owner"] == true;
            rank.users += 1;
            Ok(())
        })?;
        let (team, _) = teams.into_iter().max_by_key(|&(_, rank)| rank).unwrap_or_default();
        Ok(team)
    }

    /// The number of the conversation whose messages are in the file at `path`. Returns `None` for any other file.
    fn conversation_of_day_file(&self, path: &str) -> Option<u64> {
        let (folder, file) = path.split_once('/')?;
        if !is_day(file) {
            return None;
        }
        self.folders.get(&found_by(folder)).copied()
    }

    fn add_user(&mut self, user: &Value) -> Result<(), RecordError> {
        let id = text_of(&user["id"]);
        let flag = |key| user[key] == true;
        let person = PersonLine {
            name: first_text(user, &["/name", "/id"]).to_owned(),
            nickname: first_text(user, &["/real_name", "/profile/real_name", "/profile/display_name"]).to_owned(),
            admin: flag("is_admin"),
            suspended: flag("deleted"),
            bot: flag("is_bot") || id == SLACKBOT_ID,
            ..PersonLine::default()
        };

        // People of other workspaces are listed because they take part in shared channels. They are treated as guests.
        let team = text_of(&user["team_id"]);
        let is_external = !team.is_empty() && team != self.team;
        let is_guest = flag("is_restricted") || flag("is_ultra_restricted") || is_external;
        self.workspace.add_user(&self.team, id, person, is_guest)?;
        if flag("has_2fa") {
            let number = self.workspace.people[id];
            self.workspace.data.logins.insert(number, SourceLogin::SecondFactor(Withheld::Password));
        }
        Ok(())
    }

    /// Returns the number of the person with this Slack id. A person whom `users.json` does not list is added, with the id
    /// as their name.
    fn person(&mut self, id: &str) -> u64 {
        let bot = id == SLACKBOT_ID;
        let name = if bot { "slackbot" } else { id };
        self.workspace.person_or_add(&self.team, id, Unlisted { name, nickname: "", bot })
    }

    /// Returns the number of the author of a message, and adds an account if `users.json` does not list the author.
    fn author(&mut self, post: &Value) -> u64 {
        let user_id = first_text(post, &["/user", "/comment/user"]);
        let app_name = first_text(post, &["/username", "/bot_profile/name", "/bot_id"]);
        if user_id.is_empty() {
            if app_name.is_empty() {
                return self.person("unknown");
            }
            // An app that posts without a user id gets one bot account for each name under which it posts.
            let app = Unlisted { name: app_name, nickname: "", bot: true };
            return self.workspace.person_or_add(&self.team, &format!("app {app_name}"), app);
        }

        let name = text_of(&post["user_profile"]["name"]);
        if !name.is_empty() {
            let nickname = text_of(&post["user_profile"]["real_name"]);
            let person = self.workspace.person_or_add(&self.team, user_id, Unlisted { name, nickname, bot: false });
            // An unlisted person who first appeared in a reaction was named after their id. This message has the real name.
            self.workspace.data.rename_person(person, user_id, name, nickname);
            return person;
        }

        if app_name.is_empty() {
            return self.person(user_id);
        }
        let app = Unlisted { name: app_name, nickname: "", bot: post["bot_id"].is_string() };
        self.workspace.person_or_add(&self.team, user_id, app)
    }

    /// Adds one element of a list of conversations, and remembers its folder and its pinned messages.
    fn add_channel(&mut self, channel: &Value, kind: Kind) -> Result<(), RecordError> {
        let id = channel["id"].as_str().ok_or(RecordError::NoConversationId)?;
        let folder_name = if kind == Kind::Direct { id } else { first_text(channel, &["/name", "/id"]) };
        let folder = found_by(folder_name);

        let with_same_id = self.workspace.conversations.get(id).copied();
        let with_same_folder = self.folders.get(&folder).copied();
        // Different channels must not share a folder, or the messages of a private channel could be imported into a public
        // room. Group chats are exempt, because they are private and their folder is named after their members.
        if with_same_id.is_none() && with_same_folder.is_some() && kind != Kind::GroupChat {
            return Err(RecordError::SharedFolder { folder });
        }
        if let Some(existing) = with_same_id.or(with_same_folder) {
            self.workspace.data.changes.note("Conversations that are listed twice, imported once", &folder);
            self.folders.entry(folder).or_insert(existing);
            return Ok(());
        }

        let conversation = if kind == Kind::Direct { self.add_direct(channel)? } else { self.add_room(channel, kind) };
        self.folders.insert(folder, conversation);
        self.workspace.conversations.insert(id.to_owned(), conversation);
        for pin in items(&channel["pins"]) {
            // The id of a pin is the timestamp of the pinned message.
            if let Some(time) = time_us(&pin["id"]) {
                self.pins.insert((conversation, time));
            }
        }
        Ok(())
    }

    /// Adds a direct conversation and returns its number. A conversation with only one member holds notes to oneself.
    fn add_direct(&mut self, channel: &Value) -> Result<u64, RecordError> {
        let ids = match items(&channel["members"]) {
            [one] => [one, one],
            [one, other] => [one, other],
            _ => return Err(RecordError::DirectMemberCount),
        };
        let people = ids.map(|id| self.person(text_of(id)));
        let created_ms = time_us(&channel["created"]).map_or(self.workspace.data.now_ms, |time| time / 1000);
        Ok(self.workspace.direct(people, created_ms))
    }

    /// Adds a channel or group chat as a room, and returns the room's number.
    fn add_room(&mut self, channel: &Value, kind: Kind) -> u64 {
        let name = first_text(channel, &["/name", "/id"]);
        let members = self.members_of(channel, name, kind);

        let plain_text = |key: &str| Converter::new(&self.workspace).plain(text_of(&channel[key]["value"]));
        let topic = plain_text("topic");
        let purpose = plain_text("purpose");

        let is_marked_private = ["is_private", "is_im", "is_mpim"].iter().any(|key| channel[key] == true);
        let public = kind == Kind::Public && !is_marked_private;
        // A group chat gets an empty name, which makes `Workspace::add_room` name the room after its members.
        let name = if kind == Kind::GroupChat { String::new() } else { name.to_owned() };
        let room = RoomLine { name, topic, public, archived: channel["is_archived"] == true, ..RoomLine::default() };

        // The visibility is part of the room's key. If a channel has become private since an earlier import, its new
        // messages then go to a new private room, and not to the existing public room.
        let visibility = if public { "public" } else { "private" };
        let ids = [&*self.team, text_of(&channel["id"]), visibility];
        let conversation = self.workspace.add_room(&ids, room, purpose, members);
        if public && channel["is_general"] == true {
            self.workspace.data.policy.insert(Setting::DefaultRoom, conversation);
        }
        conversation
    }

    /// Returns the role of each member of the channel `name`, by the person's number. Its creator becomes a moderator.
    fn members_of(&mut self, channel: &Value, name: &str, kind: Kind) -> BTreeMap<u64, Role> {
        let mut members = BTreeMap::new();
        for id in items(&channel["members"]) {
            let Some(&person) = self.workspace.people.get(text_of(id)) else {
                self.workspace.data.changes.note("Unknown members omitted", format_args!("{} in {name}", text_of(id)));
                continue;
            };
            let role = if *id == channel["creator"] { Role::Moderator } else { Role::Member };
            members.insert(person, role);
        }

        // Slack removes all members when a channel is archived. The creator is added back, so that the room has an owner who
        // can reopen it.
        if members.is_empty()
            && kind == Kind::Public
            && let Some(&creator) = self.workspace.people.get(text_of(&channel["creator"]))
        {
            members.insert(creator, Role::Member);
        }
        members
    }

    /// Adds one message to a conversation. `day_file` is the path of the file that holds the message, for the report.
    fn add_post(&mut self, conversation: u64, post: &Value, day_file: &str) -> Result<(), RecordError> {
        let time = time_us(&post["ts"]).ok_or(RecordError::NotATime { field: "ts" })?;
        let place = &format_args!("{day_file} at {}", text_of(&post["ts"]));
        let subtype = text_of(&post["subtype"]);
        if EVENT_PREFIXES.iter().any(|prefix| subtype.starts_with(prefix)) {
            self.workspace.data.changes.note(EVENTS_OMITTED, place);
            return Ok(());
        }

        // An external file is only a link to a document in another service.
        let all_files = items(&post["files"]).iter().chain(legacy_file(post));
        let (external_files, uploads): (Vec<_>, Vec<_>) = all_files.partition(|file| file["is_external"] == true);

        let sender = self.author(post);
        let ConvertedText { text, mentions, omits_link_previews } = self.convert_text(post, &external_files, &uploads);
        if omits_link_previews {
            self.workspace.data.changes.note("Previews of links omitted", place);
        }

        // In the format before 2018, the reactions to an upload may be stored with the file and not with the message.
        let reacted_to = match legacy_file(post) {
            Some(file) if post["reactions"].is_null() => file,
            _ => post,
        };
        let draft = Draft {
            conversation,
            sender,
            time_us: time,
            // The first message of a thread has its own time as `thread_ts`, and is not a reply.
            thread: time_us(&post["thread_ts"]).filter(|&first| first != time),
            text,
            mentions,
            edited_ms: time_us(&post["edited"]["ts"]).unwrap_or(0) / 1000,
            pinned: self.pins.contains(&(conversation, time)) || !items(&post["pinned_to"]).is_empty(),
            reactions: self.reactions(reacted_to, place),
            files: uploads.into_iter().map(|file| self.file(file)).collect::<Result<_, _>>()?,
        };
        self.workspace.add_post(draft, place)?;
        Ok(())
    }

    /// Builds the text of a message from its body, its `attachments`, links to its external files, and its code snippets.
    fn convert_text(&self, post: &Value, external_files: &[&Value], uploads: &[&Value]) -> ConvertedText {
        let mut message = Message::new(&self.workspace);
        append_body(&mut message, post);

        let (link_previews, attachments): (Vec<_>, Vec<_>) =
            items(&post["attachments"]).iter().partition(|attachment| is_link_preview(attachment));
        for attachment in attachments {
            message.attachment(attachment);
        }
        for file in external_files {
            let title = first_text(file, &["/title", "/name"]);
            let url = first_text(file, &["/external_url", "/url_private"]);
            message.line(&link(title, url));
        }

        // If the file of a code snippet will not be imported, the first lines that the export quotes are kept as text.
        for file in uploads {
            let is_available = self.downloads.is_some() || self.files.contains_key(text_of(&file["id"]));
            if file["mode"] == "snippet" && !is_available {
                let code_block = file["preview"].as_str().map(|start| format!("```\n{start}\n```"));
                message.line(&code_block.unwrap_or_default());
            }
        }

        // Previews of links are imported only if the message would otherwise be empty.
        let is_empty = message.text.is_empty();
        if is_empty {
            for preview in &link_previews {
                message.attachment(preview);
            }
        }
        let omits_link_previews = !is_empty && !link_previews.is_empty();
        ConvertedText { text: message.text, mentions: message.converter.mentions, omits_link_previews }
    }

    /// Lists the reactions to a message or file, each as the name of an emoji and the number of the person who reacted.
    fn reactions<'v>(&mut self, reacted_to: &'v Value, place: &dyn Display) -> Vec<(&'v str, u64)> {
        let mut reactions = Vec::new();
        for reaction in items(&reacted_to["reactions"]) {
            let emoji_name = text_of(&reaction["name"]);
            let users = items(&reaction["users"]);
            for id in users {
                reactions.push((emoji_name, self.person(text_of(id))));
            }
            if reaction["count"].as_u64().is_some_and(|count| count > users.len() as u64) {
                self.workspace.data.changes.note("Reactions omitted whose people the export does not list", place);
            }
        }
        reactions
    }

    /// Finds the bytes of an uploaded file in the export, or downloads them if the operator has asked for that.
    fn file<'v>(&mut self, file: &'v Value) -> Result<DraftFile<'v>, DownloadError> {
        let url = first_text(file, &["/url_private_download", "/url_private"]);
        let media_type = text_of(&file["mimetype"]);
        let source = if let Some(path) = self.files.get(text_of(&file["id"])) {
            Ok(Source::Entry(path.clone()))
        } else if url.is_empty() {
            Err(FileOmission::DeletedBySlack)
        } else if let Some(downloads) = &mut self.downloads {
            match downloads.fetch(url, media_type)? {
                Fetched::File(path) => Ok(Source::Download(path)),
                Fetched::Unavailable(omission) => Err(omission),
            }
        } else {
            Err(FileOmission::NotDownloaded)
        };
        Ok(DraftFile { name: first_text(file, &["/name", "/title"]), media_type, source })
    }
}

/// Replaces each `\uXXXX` escape of an unpaired UTF-16 surrogate by the escape of U+FFFD. Slack leaves such escapes where it
/// has cut a text in the middle of an emoji, and serde_json would reject the whole file.
fn without_lone_surrogates(json: &str) -> String {
    const ESCAPE_BYTES: usize = r"\u0000".len();
    let code_unit_at = |start: usize| {
        let digits = json.get(start..start + ESCAPE_BYTES)?.strip_prefix(r"\u")?;
        u16::from_str_radix(digits, 16).ok()
    };

    // The replacement has the same length, so offsets into `json` stay valid for `repaired`.
    let mut repaired = json.to_owned();
    let mut position = 0;
    while let Some(offset) = json.get(position..).and_then(|rest| rest.find('\\')) {
        let backslash = position + offset;
        // The escaped character is skipped too, because it may be another backslash.
        position = backslash + 2;
        match (code_unit_at(backslash), code_unit_at(backslash + ESCAPE_BYTES)) {
            // A high surrogate that is followed by a low surrogate is a valid pair.
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => position = backslash + 2 * ESCAPE_BYTES,
            (Some(0xd800..0xe000), _) => repaired.replace_range(backslash..backslash + ESCAPE_BYTES, r"\ufffd"),
            _ => {}
        }
    }
    repaired
}

/// A serde visitor that passes each element of a JSON list to a function, so that the whole list is never in memory as
/// values. It accepts `null` too, which slackdump writes for an empty list.
struct Elements<F>(F);

impl<'de, F: FnMut(&Value) -> Result<(), RecordError>> Visitor<'de> for Elements<F> {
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
