//! Reads Mattermost's bulk export: JSON Lines with teams, channels, users and posts, and attachments below `data/`.
//!
//! The export has no ids. When a later export is imported, a person is recognised by user name and mail address, a
//! channel by its team and the name in its URL, and a post by its time and author.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use node_storage::query::export::{PersonLine, RoomLine};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use wire::limits::NAME_CHARS_MAX;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use super::workspace::{
    Draft, DraftFile, EVENTS_OMITTED, Export, FileOmission, JSON_BYTES_MAX, Unlisted, Workspace, first_text,
};
use crate::import_export::archive::Archive;
use crate::import_export::attachments::Source;
use crate::import_export::dataset::printable;
use crate::import_export::logins::{SourceLogin, UnmarkedFactors};
use crate::import_export::malformed::{Malformed, Problem, RecordError};
use crate::slack::emoji::replace_names;
use crate::slack::payload::{Message, items, text_of};

/// Media types by file extension, for the files that clients can play or open. The export does not state media types.
/// Pictures are not listed, because they are recognised by their content.
const MEDIA_TYPES: [(&str, &str); 8] = [
    (".pdf", "application/pdf"),
    (".mp4", "video/mp4"),
    (".webm", "video/webm"),
    (".mov", "video/quicktime"),
    (".mp3", "audio/mpeg"),
    (".m4a", "audio/mp4"),
    (".ogg", "audio/ogg"),
    (".wav", "audio/wav"),
];

/// Longest key, in bytes, under which the cluster reserves an account for a person of the LDAP directory.
const DIRECTORY_KEY_BYTES_MAX: usize = 256;

/// Reads and validates the Mattermost export at `path`. `now_ms` is the time of the import, in milliseconds since 1970.
pub(in crate::import_export) fn read(path: &Path, now_ms: u64) -> Result<Export, Malformed> {
    let mut archive = Archive::open(path, ".jsonl")?;
    let main = archive.main.clone();
    let files = archive.names().map(str::to_owned).collect();
    let workspace = Workspace::new(Archive::open(path, ".jsonl")?, now_ms);
    let mut reader = Reader { workspace, files, teams: BTreeMap::new(), channels: BTreeMap::new(), active_users: 0 };
    let mut input = BufReader::new(archive.read(&main).map_err(|error| Malformed::at(&main, error))?);
    for number in 1.. {
        let place = format!("line {number}");
        let mut line = Vec::new();
        let malformed = |problem: Problem| Malformed::at(format_args!("{main}, {place}"), problem);
        (&mut input).take(JSON_BYTES_MAX).read_until(b'\n', &mut line).map_err(|error| malformed(error.into()))?;
        reader.workspace.digest.update(&line);
        match line.trim_ascii() {
            [] if number > 1 && line.is_empty() => break,
            [] if number > 1 => continue,
            _ => {}
        }
        let line: Value = serde_json::from_slice(&line).map_err(|error| malformed(error.into()))?;
        if number == 1 && (line["type"] != "version" || line["version"] != 1) {
            return Err(malformed(RecordError::NotMattermost.into()));
        }
        reader.add_line(&line, &place).map_err(|error| malformed(error.into()))?;
    }
    drop(input);
    reader.add_rooms();
    drop_unusable_directory_keys(&mut reader.workspace.data.logins);
    reader.workspace.data.unmarked_factors = Some(UnmarkedFactors::Mattermost);
    reader.workspace.attachments.used.insert(main);
    Ok(reader.workspace.finish(&archive))
}

fn has_role(holder: &Value, role: &str) -> bool {
    text_of(&holder["roles"]).split(' ').any(|held| held == role)
}

/// How a user logged in to Mattermost, or `None` if it was with a password of Mattermost's own.
fn source_login(user: &Value) -> Option<SourceLogin> {
    let service = text_of(&user["auth_service"]).to_lowercase();
    match service.as_str() {
        "" | "email" => None,
        "ldap" => Some(SourceLogin::Directory { key: directory_key(user) }),
        other => Some(SourceLogin::Service(printable(other, NAME_CHARS_MAX))),
    }
}

/// The value by which the LDAP directory knows a user, in lower case. `auth_data` holds the attribute that Mattermost
/// was told to use as the id, which may be a login name or a UUID.
fn directory_key(user: &Value) -> String {
    let key = first_text(user, &["/auth_data", "/username"]).to_lowercase();

    // Mattermost stores the binary `objectGUID` of Active Directory with a backslash before each byte, as in
    // `\1e\bc\ff` (mattermost/docs, issue 3135). The cluster expects plain hexadecimal digits.
    let is_byte = |digits: &str| digits.len() == 2 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let is_escaped = key.strip_prefix('\\').is_some_and(|bytes| bytes.split('\\').all(is_byte));
    if is_escaped { key.replace('\\', "") } else { key }
}

/// Makes the people whose directory key is too long, or is shared with somebody else, use a reset link instead. A
/// shared key could give one of them the other's account.
fn drop_unusable_directory_keys(logins: &mut BTreeMap<u64, SourceLogin>) {
    let mut holders = BTreeMap::<String, u64>::new();
    for login in logins.values() {
        if let SourceLogin::Directory { key } = login {
            *holders.entry(key.clone()).or_default() += 1;
        }
    }
    for login in logins.values_mut() {
        if let SourceLogin::Directory { key } = login
            && (key.len() > DIRECTORY_KEY_BYTES_MAX || holders[key.as_str()] > 1)
        {
            *login = SourceLogin::Service("ldap, without a usable id".to_owned());
        }
    }
}

fn channel_id(team: &Value, name: &Value) -> String {
    format!("{}/{}", text_of(team), text_of(name))
}

#[derive(Default)]
struct Team {
    display_name: String,
    /// Whether every user of the Mattermost server may join this team.
    is_open: bool,
    active_users: u64,
}

struct Reader {
    workspace: Workspace,
    /// Paths of all files in the export.
    files: BTreeSet<String>,
    teams: BTreeMap<String, Team>,
    /// The channels that are not rooms yet, with their members, by [`channel_id`]. A channel becomes a room only after
    /// the users were read, because the export lists memberships with each user.
    channels: BTreeMap<String, (Value, BTreeMap<u64, Role>)>,
    /// Number of people who will be able to log in.
    active_users: u64,
}

impl Reader {
    fn add_line(&mut self, line: &Value, place: &str) -> Result<(), RecordError> {
        let kind = line["type"].as_str().ok_or(RecordError::NoType)?;
        let content = &line[kind];
        match kind {
            "version" => {}
            "team" => {
                let team = self.teams.entry(text_of(&content["name"]).to_owned()).or_default();
                team.display_name = first_text(content, &["/display_name", "/name"]).to_owned();
                team.is_open = content["allow_open_invite"] == true;
            }
            "channel" => {
                let id = channel_id(&content["team"], &content["name"]);
                let is_known = self.workspace.conversations.contains_key(&id);
                if is_known || self.channels.insert(id, (content.clone(), BTreeMap::new())).is_some() {
                    return Err(RecordError::DuplicateChannel);
                }
            }
            "user" | "bot" => self.add_user(content, kind == "bot")?,
            "post" => {
                self.add_rooms();
                match self.workspace.conversations.get(&channel_id(&content["team"], &content["channel"])) {
                    Some(&room) => self.add_thread(room, content, place)?,
                    None => self.workspace.data.changes.note("Threads omitted whose channel is not listed", place),
                }
            }
            "direct_channel" => {
                let participants = items(&content["participants"]).iter().map(|one| &one["username"]);
                self.direct(participants.chain(items(&content["members"])), text_of(&content["header"]));
            }
            "direct_post" => match self.direct(items(&content["channel_members"]).iter(), "") {
                Some(conversation) => self.add_thread(conversation, content, place)?,
                None => self.workspace.data.changes.note("Threads omitted whose channel is not listed", place),
            },
            _ => self
                .workspace
                .data
                .changes
                .note("Custom emoji, roles and other lines omitted", format_args!("{kind} in {place}")),
        }
        Ok(())
    }

    fn add_user(&mut self, user: &Value, bot: bool) -> Result<(), RecordError> {
        let name = text_of(&user["username"]);
        let nickname = match [text_of(&user["first_name"]), text_of(&user["last_name"])] {
            ["", ""] => first_text(user, &["/nickname", "/display_name"]).to_owned(),
            names => names.join(" ").trim().to_owned(),
        };
        let admin = has_role(user, "system_admin");
        let is_guest = has_role(user, "system_guest");
        let suspended = user["delete_at"].as_u64() > Some(0);
        let person = PersonLine { name: name.to_owned(), nickname, admin, suspended, bot, ..PersonLine::default() };
        self.workspace.add_user(text_of(&user["email"]), name, person, is_guest)?;
        let person = self.workspace.people[name];
        if !bot && let Some(login) = source_login(user) {
            self.workspace.data.logins.insert(person, login);
        }
        let active = u64::from(!(suspended || is_guest || bot));
        self.active_users += active;
        for team in items(&user["teams"]) {
            self.teams.entry(text_of(&team["name"]).to_owned()).or_default().active_users += active;
            for channel in items(&team["channels"]) {
                let id = channel_id(&team["name"], &channel["name"]);
                let role = if has_role(channel, "channel_admin") { Role::Moderator } else { Role::Member };
                match self.channels.get_mut(&id) {
                    Some((_, members)) => drop(members.insert(person, role)),
                    None => self
                        .workspace
                        .data
                        .changes
                        .note("Members omitted whose channel is not listed", format_args!("{name} in {id}")),
                }
            }
        }
        Ok(())
    }

    fn add_rooms(&mut self) {
        for (id, (channel, members)) in std::mem::take(&mut self.channels) {
            let team = self.teams.get(text_of(&channel["team"]));
            let mut name = first_text(&channel, &["/display_name", "/name"]).to_owned();
            if let Some(team) = team
                && self.teams.len() > 1
            {
                name = format!("{name} ({})", team.display_name);
            }
            // Samira has no teams, so everybody can join a public room. A public channel therefore stays public only if
            // everybody could join its team.
            let public = channel["type"] == "O"
                && team.is_some_and(|team| team.is_open || team.active_users == self.active_users);
            if channel["type"] == "O" && !public {
                self.workspace
                    .data
                    .changes
                    .note("Public channels made private, because not everybody may join their team", &name);
            }
            let [topic, purpose] = ["header", "purpose"].map(|key| replace_names(text_of(&channel[key])));
            let archived = channel["deleted_at"].as_u64() > Some(0);
            let room = RoomLine { name, topic, public, archived, ..RoomLine::default() };
            let room = self.workspace.add_room(&[&id, text_of(&channel["type"])], room, purpose, members);
            if public && channel["name"] == "town-square" {
                self.workspace.data.policy.entry(Setting::DefaultRoom).or_insert(room);
            }
            self.workspace.conversations.insert(id, room);
        }
    }

    fn person(&mut self, name: &Value) -> u64 {
        self.workspace.person_or_add("", text_of(name), Unlisted { name: text_of(name), ..Unlisted::default() })
    }

    /// Returns the number of the direct conversation or group chat of the people with these `names`, and adds it if
    /// necessary. Returns `None` if there are no names.
    fn direct<'v>(&mut self, names: impl Iterator<Item = &'v Value>, topic: &str) -> Option<u64> {
        let people = BTreeSet::from_iter(names.map(|name| self.person(name)));
        if people.len() <= 2 {
            return Some(self.workspace.direct([*people.first()?, *people.last()?], 0));
        }

        // The room's stored key is derived from this text, so its format must never change.
        let keys: BTreeSet<u64> = people.iter().map(|person| self.workspace.data.person_keys[person]).collect();
        let keys: Vec<String> = keys.iter().map(u64::to_string).collect();
        let id = format!("{{{}}}", keys.join(", "));
        if let Some(&room) = self.workspace.conversations.get(&id) {
            return Some(room);
        }
        let members = people.into_iter().map(|person| (person, Role::Member)).collect();
        let room = RoomLine { topic: topic.to_owned(), ..RoomLine::default() };
        let room = self.workspace.add_room(&[&id], room, String::new(), members);
        Some(*self.workspace.conversations.entry(id).or_insert(room))
    }

    fn add_thread(&mut self, conversation: u64, post: &Value, place: &str) -> Result<(), RecordError> {
        let first = self.add_post(conversation, post, None, &place)?;
        for (number, reply) in (1..).zip(items(&post["replies"])) {
            self.add_post(conversation, reply, Some(first), &format_args!("{place}, reply {number}"))?;
        }
        Ok(())
    }

    /// Adds a post or a reply, and returns its key.
    fn add_post(
        &mut self,
        conversation: u64,
        post: &Value,
        thread: Option<u64>,
        place: &dyn Display,
    ) -> Result<u64, RecordError> {
        // Mattermost has only milliseconds. An offset derived from the author's name gives different keys to most posts
        // of the same millisecond, whatever their order in the file.
        let offset_us = u64::from(Sha256::digest(text_of(&post["user"]))[0]) * 3;
        let time_us = post["create_at"].as_u64().and_then(|ms| ms.checked_mul(1000)?.checked_add(offset_us));
        let time_us = time_us.ok_or(RecordError::NotATime { field: "create_at" })?;
        if text_of(&post["type"]).starts_with("system_") {
            self.workspace.data.changes.note(EVENTS_OMITTED, place);
            return Ok(time_us);
        }
        let mut message = Message::new(&self.workspace);
        message.converter.links_names = true;
        let text = message.converter.markdown(post["message"].as_str().unwrap_or_default());
        message.line(&text);
        items(&post["props"]["attachments"]).iter().for_each(|attachment| message.attachment(attachment));
        let text = message.text;
        let mentions = message.converter.mentions;
        // Mattermost attributes the post of a webhook to the user who created the webhook. In a room it is imported
        // under a bot account, because that user did not write it.
        let app = text_of(&post["props"]["override_username"]);
        let is_in_room = self.workspace.data.room_keys.contains_key(&conversation);
        let sender = if !app.is_empty() && is_in_room {
            self.workspace.person_or_add("", &format!("app {app}"), Unlisted { name: app, nickname: "", bot: true })
        } else {
            self.person(&post["user"])
        };

        let draft = Draft {
            conversation,
            sender,
            time_us,
            thread,
            text,
            mentions,
            edited_ms: post["edit_at"].as_u64().unwrap_or(0),
            pinned: post["is_pinned"] == true,
            reactions: items(&post["reactions"])
                .iter()
                .map(|it| (text_of(&it["emoji_name"]), self.person(&it["user"])))
                .collect(),
            files: items(&post["attachments"]).iter().map(|file| self.file(text_of(&file["path"]))).collect(),
        };
        self.workspace.add_post(draft, place)
    }

    fn file<'v>(&self, path: &'v str) -> DraftFile<'v> {
        let name = path.rsplit('/').next().unwrap_or(path);
        let media_type = MEDIA_TYPES.iter().find(|known| name.to_lowercase().ends_with(known.0)).map_or("", |it| it.1);
        let entry = self.files.get(&format!("data/{}", path.trim_start_matches("data/")));
        DraftFile { name, media_type, source: entry.cloned().map(Source::Entry).ok_or(FileOmission::NotInExport) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::import_export::dataset::Conversation;

    fn read_lines(lines: &[(&str, Value)]) -> Result<Export, Malformed> {
        let directory = tempfile::tempdir().unwrap();
        let lines = lines.iter().map(|&(kind, ref content)| format!("{}\n", json!({"type": kind, kind: content})));
        std::fs::write(directory.path().join("import.jsonl"), String::from_iter(lines)).unwrap();
        std::fs::create_dir_all(directory.path().join("data/1")).unwrap();
        std::fs::write(directory.path().join("data/1/plan.pdf"), "%PDF").unwrap();
        read(&directory.path().join("import.jsonl"), 1 << 40)
    }

    #[test]
    fn reads_threads_and_keeps_teams_apart() {
        let team = |name| json!({"name": name, "channels": [{"name": "town-square"}]});
        let square = |team| json!({"team": team, "name": "town-square", "display_name": "Square", "type": "O"});
        let reply = json!({"user": "bob", "message": "", "create_at": 4, "attachments": [{"path": "1/plan.pdf"}, {"path": "../import.jsonl"}]});
        let hook = json!({"user": "ann", "create_at": 9, "props": {"override_username": "ci", "attachments": [{"text": "built"}]}});
        let lines = [
            ("version", json!(1)),
            ("team", json!({"name": "all"})),
            ("team", json!({"name": "board"})),
            ("channel", square("all")),
            ("channel", square("board")),
            (
                "user",
                json!({"username": "ann", "first_name": "Ann", "last_name": "A.", "teams": [team("all"), team("board")]}),
            ),
            ("user", json!({"username": "bob", "teams": [team("all")]})),
            ("user", json!({"username": "cy", "roles": "system_guest", "teams": null})),
            (
                "post",
                json!({"team": "all", "channel": "town-square", "user": "ann", "message": "@bob _now_?", "create_at": 5,
                "edit_at": 6, "is_pinned": true, "replies": [reply, hook], "reactions": [{"user": "bob", "emoji_name": "+1"}]}),
            ),
            (
                "direct_post",
                json!({"channel_members": ["bob", "ann", "cy"], "user": "cy", "message": "hi", "create_at": 1}),
            ),
            (
                "direct_post",
                json!({"channel_members": ["bob", "bob"], "user": "bob", "message": "note", "create_at": 2}),
            ),
        ];
        let data = read_lines(&lines).unwrap().data;
        let files = "1 bob: [file: plan.pdf, 4 B]\n📎 import.jsonl (not imported)";
        assert_eq!(data.transcript(), ["3 cy: hi", "4 bob: note", "1 ann: @bob *now*?", files, "1 ci: built"]);
        assert_eq!(data.kept().to_string(), "2 replies, 1 reaction, 1 mention, 1 edit mark, 1 pin and 1 file");
        assert_eq!((data.changed("Guests"), data.changed("made private")), (vec!["cy"], vec!["Square (board)"]));
        let is_public = |it: &Conversation| matches!(it, Conversation::Room(room) if room.public);
        assert_eq!(Vec::from_iter(data.conversations.iter().map(is_public)), [true, false, false, false]);
        assert!(data.people[0].nickname == "Ann A." && data.people[2].suspended);
    }

    #[test]
    fn ldap_users_get_the_key_by_which_the_directory_knows_them() {
        let ldap = |name: &str, id: &str| ("user", json!({"username": name, "auth_service": "ldap", "auth_data": id}));
        let lines = [
            ("version", json!(1)),
            ldap("ann", " A.Smith "),
            ldap("Bob", ""),
            ldap("cy", r"\1E\bc\ff"),
            ldap("dee", "twin"),
            ldap("eve", "Twin"),
            ldap("fay", &"x".repeat(DIRECTORY_KEY_BYTES_MAX + 1)),
            ("user", json!({"username": "gus", "auth_service": "saml", "auth_data": "gus"})),
            ("user", json!({"username": "hal", "auth_service": null})),
        ];
        let directory = |key: &str| SourceLogin::Directory { key: key.to_owned() };
        let unusable = || SourceLogin::Service("ldap, without a usable id".to_owned());
        let expected = [
            directory("a.smith"),
            directory("bob"),
            directory("1ebcff"),
            unusable(),
            unusable(),
            unusable(),
            SourceLogin::Service("saml".to_owned()),
        ];
        let logins = read_lines(&lines).unwrap().data.logins;
        assert_eq!(Vec::from_iter(logins.into_values()), expected);
    }

    #[test]
    fn malformed_lines_are_rejected_with_their_number() {
        let error = |lines| read_lines(lines).err().unwrap().to_string();
        let lines = [("version", json!(1)), ("direct_post", json!({"channel_members": ["a"]}))];
        assert_eq!(error(&lines), "import.jsonl, line 2: create_at is not a time");
        assert!(error(&lines[1..]).contains("line 1: it is not a Mattermost export"));
    }
}
