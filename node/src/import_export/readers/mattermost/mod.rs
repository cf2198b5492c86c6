//! Reads Mattermost's bulk export: JSON Lines with teams, channels, users and posts, and attachments below `data/`.
//!
//! The export has no ids. The key of a person is derived from user name and mail address, that of a channel from its team
//! and the name in its URL, and that of a post from its time and author. [`earlier`](crate::import_export::earlier)
//! handles the names that have changed since an earlier export.

mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use node_storage::query::export::{PersonLine, RoomLine};
use serde_json::Value;
use sha2::Digest as _;
use wire::limits::NAME_CHARS_MAX;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use self::settings::{DefaultLevels, Permissions};
use super::record;
use super::workspace::{
    Draft, DraftFile, EVENTS_OMITTED, Export, FileOmission, MemberSettings, NO_TIME, Standing, Unlisted, Workspace,
    first_text,
};
use crate::import_export::archive::Archive;
use crate::import_export::attachments::Source;
use crate::import_export::dataset::printable;
use crate::import_export::keys::{Identity, author_offset_us, group_chat_id};
use crate::import_export::logins::{DIRECTORY_KEY_BYTES_MAX, SourceLogin, UnmarkedFactors};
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

/// Longest line in bytes. A line holds a whole thread.
const LINE_BYTES_MAX: usize = 16 << 20;

/// The keys of a channel that [`Reader::add_room`] reads.
const CHANNEL_KEYS: [&str; 8] = ["team", "name", "display_name", "type", "scheme", "header", "purpose", "deleted_at"];

/// Bytes of memory that a [`Channel`] takes besides its texts, and each of its members.
const CHANNEL_MEMORY_BYTES: usize = 1024;
const MEMBER_MEMORY_BYTES: usize = 256;

/// Reads and validates the Mattermost export at `path`. `now_ms` is the time of the import, in milliseconds since 1970.
pub(in crate::import_export) fn read(path: &Path, now_ms: u64) -> Result<Export, Malformed> {
    let mut archive = Archive::open(path, &[".jsonl"])?;
    let main = archive.main.clone();
    let files = archive.names().map(str::to_owned).collect();
    let workspace = Workspace::new(Archive::open(path, &[".jsonl"])?, now_ms);
    let mut reader = Reader {
        workspace,
        files,
        teams: BTreeMap::new(),
        channels: BTreeMap::new(),
        permissions: Permissions::default(),
        default_levels: BTreeMap::new(),
        active_users: 0,
    };
    let mut input = BufReader::new(archive.read(&main).map_err(|error| Malformed::at(&main, error))?);
    for number in 1.. {
        let place = format!("line {number}");
        let mut line = Vec::new();
        let malformed = |problem: Problem| Malformed::at(format_args!("{main}, {place}"), problem);
        let mut bounded = (&mut input).take(LINE_BYTES_MAX as u64 + 1);
        bounded.read_until(b'\n', &mut line).map_err(|error| malformed(error.into()))?;
        if line.len() > LINE_BYTES_MAX {
            return Err(malformed(RecordError::TooLarge { bytes_max: LINE_BYTES_MAX }.into()));
        }
        reader.workspace.digest.update(&line);
        match line.trim_ascii() {
            [] if number > 1 && line.is_empty() => break,
            [] if number > 1 => continue,
            _ => {}
        }
        record::check_values(&line).map_err(|error| malformed(error.into()))?;
        let line: Value = serde_json::from_slice(&line).map_err(|error| malformed(error.into()))?;
        if number == 1 && (line["type"] != "version" || line["version"] != 1) {
            return Err(malformed(RecordError::NotMattermost.into()));
        }
        reader.add_line(&line, &place).map_err(|error| malformed(error.into()))?;
        reader.workspace.check_memory().map_err(|error| malformed(error.into()))?;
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

/// Makes the people whose directory key is missing, too long, or shared with somebody else use a reset link instead.
/// A shared key could give one of them the other's account.
fn drop_unusable_directory_keys(logins: &mut BTreeMap<u64, SourceLogin>) {
    let mut holders = BTreeMap::<String, u64>::new();
    for login in logins.values() {
        if let SourceLogin::Directory { key } = login {
            *holders.entry(key.clone()).or_default() += 1;
        }
    }
    for login in logins.values_mut() {
        if let SourceLogin::Directory { key } = login
            && (key.is_empty() || key.len() > DIRECTORY_KEY_BYTES_MAX || holders[key.as_str()] > 1)
        {
            *login = SourceLogin::Service("ldap, without a usable id".to_owned());
        }
    }
}

/// The name under which a webhook has sent this post. `None` if its user has written it.
fn webhook_name(post: &Value) -> Option<&str> {
    let props = &post["props"];
    let name = text_of(&props["override_username"]);
    if !name.is_empty() {
        return Some(name);
    }
    let is_from_webhook = props["from_webhook"] == "true" || props["from_webhook"] == true;
    let name = text_of(&props["webhook_display_name"]);
    is_from_webhook.then_some(if name.is_empty() { "webhook" } else { name })
}

fn channel_id(team: &Value, name: &Value) -> String {
    format!("{}/{}", text_of(team), text_of(name))
}

/// Copies the texts and numbers under [`CHANNEL_KEYS`]. Anything else could take a hundred times the memory of its JSON.
fn channel_fields(channel: &Value) -> Value {
    let fields = CHANNEL_KEYS.into_iter().map(|key| (key, &channel[key]));
    fields
        .filter(|(_, value)| value.is_string() || value.is_number())
        .map(|(key, value)| (key, value.clone()))
        .collect()
}

#[derive(Default)]
struct Team {
    display_name: String,
    /// Whether every user of the Mattermost server may join this team.
    is_open: bool,
    /// Name of the team's permission scheme, or an empty string.
    scheme: String,
    /// Numbers of the team's administrators.
    admins: BTreeSet<u64>,
    active_users: u64,
}

/// A channel that is not a room yet. It becomes one only after the users were read, because the export lists memberships
/// with each user.
struct Channel {
    line: Value,
    /// The role and the settings of each member, by the person's number.
    roles: BTreeMap<u64, Role>,
    settings: BTreeMap<u64, MemberSettings>,
}

struct Reader {
    workspace: Workspace,
    /// Paths of all files in the export.
    files: BTreeSet<String>,
    teams: BTreeMap<String, Team>,
    /// The channels by [`channel_id`].
    channels: BTreeMap<String, Channel>,
    permissions: Permissions,
    /// The notification levels of each user, by their number.
    default_levels: BTreeMap<u64, DefaultLevels>,
    /// Number of people who will be able to log in.
    active_users: u64,
}

impl Reader {
    fn add_line(&mut self, line: &Value, place: &str) -> Result<(), RecordError> {
        let kind = text_of(&line["type"]);
        let content = &line[kind];
        match kind {
            "version" => {}
            "team" => {
                let team = self.teams.entry(text_of(&content["name"]).to_owned()).or_default();
                team.display_name = first_text(content, &["/display_name", "/name"]).to_owned();
                team.is_open = content["allow_open_invite"] == true;
                team.scheme = text_of(&content["scheme"]).to_owned();
            }
            "channel" => {
                let id = channel_id(&content["team"], &content["name"]);
                if self.workspace.conversations.contains_key(&id) || self.channels.contains_key(&id) {
                    self.add_second_entry(&id, content);
                    return Ok(());
                }
                self.workspace.charge_memory(CHANNEL_MEMORY_BYTES);
                let channel =
                    Channel { line: channel_fields(content), roles: BTreeMap::new(), settings: BTreeMap::new() };
                self.channels.insert(id, channel);
            }
            "user" | "bot" => self.add_user(content, kind == "bot"),
            "post" => {
                self.add_rooms();
                let id = channel_id(&content["team"], &content["channel"]);
                self.add_thread(self.workspace.conversations.get(&id).copied(), content, place)?;
            }
            "direct_channel" => self.add_direct_channel(content, place),
            "direct_post" => {
                let conversation = self.direct(items(&content["channel_members"]).iter(), "");
                self.add_thread(conversation, content, place)?;
            }
            "role" | "scheme" => {
                if kind == "role" {
                    self.permissions.add_role(content);
                } else {
                    self.permissions.add_scheme(content);
                }
                let heading = "Roles and permission schemes omitted, except for who may write in a channel";
                self.workspace.data.changes.note(heading, format_args!("{} in {place}", text_of(&content["name"])));
            }
            "emoji" => self.workspace.data.changes.note("Custom emoji omitted", text_of(&content["name"])),
            _ => {
                self.workspace.data.changes.note("Lines of an unknown type omitted", format_args!("{kind} in {place}"))
            }
        }
        Ok(())
    }

    /// Handles another entry for the channel `id`. If either entry is private, the room is.
    fn add_second_entry(&mut self, id: &str, line: &Value) {
        self.workspace.data.changes.note("Conversations that are listed twice, imported once", id);
        if let Some(channel) = self.channels.get_mut(id)
            && line["type"] != "O"
            && channel.line["type"] == "O"
        {
            channel.line = channel_fields(line);
        }
    }

    fn add_user(&mut self, user: &Value, bot: bool) {
        let name = text_of(&user["username"]);
        let mail = text_of(&user["email"]);
        let full_name = [text_of(&user["first_name"]), text_of(&user["last_name"])].join(" ");
        let chosen_name = first_text(user, &["/nickname", "/display_name"]);
        let nickname = self.workspace.display_name(name, chosen_name, full_name.trim());
        let admin = has_role(user, "system_admin");
        let standing = if has_role(user, "system_guest") { Standing::Guest } else { Standing::Member };
        let suspended = user["delete_at"].as_u64() > Some(0);
        let person = PersonLine { name: name.to_owned(), nickname, admin, suspended, bot, ..PersonLine::default() };
        let Some(person) = self.workspace.add_user(mail, name, person, standing) else { return };

        let identity = Identity {
            name: name.to_owned(),
            mail: mail.to_owned(),
            service: text_of(&user["auth_service"]).to_owned(),
            id_at_service: text_of(&user["auth_data"]).to_owned(),
        };
        self.workspace.data.keys.identities.insert(person, identity);
        if !bot && let Some(login) = source_login(user) {
            self.workspace.data.logins.insert(person, login);
        }
        self.default_levels.insert(person, DefaultLevels::of(user));
        self.add_profile(person, user);
        if !admin {
            self.report_roles(user);
        }

        let is_active = !suspended && !bot && standing == Standing::Member;
        self.active_users += u64::from(is_active);
        for membership in items(&user["teams"]) {
            let team = self.teams.entry(text_of(&membership["name"]).to_owned()).or_default();
            team.active_users += u64::from(is_active);
            if has_role(membership, "team_admin") {
                team.admins.insert(person);
            }
            self.add_to_channels(person, name, membership);
        }
    }

    /// Adds the picture and the status line of a user, and reports the rest of their profile.
    fn add_profile(&mut self, person: u64, user: &Value) {
        let picture = text_of(&user["profile_image"]);
        if !picture.is_empty() {
            let source = self.entry(picture).ok_or("Profile pictures omitted, because they are not in the export");
            self.workspace.set_picture(person, source);
        }

        // A status without an end has the zero time of Go, which is in the year 1.
        let status = &user["custom_status"];
        let end = text_of(&status["expires_at"]);
        let expires = !end.is_empty() && !end.starts_with("0001-");
        let text = replace_names(text_of(&status["text"]));
        self.workspace.set_status(person, text_of(&status["emoji"]), &text, expires);

        let name = text_of(&user["username"]);
        if !text_of(&user["position"]).is_empty() {
            self.workspace.note_person("Job titles omitted", name);
        }
        if settings::has_keywords(user) {
            self.workspace.note_person("People who are no longer notified of their keywords", name);
        }
    }

    /// Reports the roles of a user that give powers over a team, or over a part of the system.
    fn report_roles(&mut self, user: &Value) {
        let name = text_of(&user["username"]);
        let heading = "Administrators of a team and holders of other roles, who become ordinary members";
        for role in text_of(&user["roles"]).split_whitespace() {
            if !matches!(role, "system_user" | "system_guest") {
                self.workspace.data.changes.note(heading, format_args!("{name} ({role})"));
            }
        }
        for team in items(&user["teams"]).iter().filter(|team| has_role(team, "team_admin")) {
            self.workspace
                .data
                .changes
                .note(heading, format_args!("{name} (team_admin of {})", text_of(&team["name"])));
        }
    }

    /// Adds the user `name` to the channels that their membership in a `team` lists.
    fn add_to_channels(&mut self, person: u64, name: &str, team: &Value) {
        for membership in items(&team["channels"]) {
            let id = channel_id(&team["name"], &membership["name"]);
            let Some(channel) = self.channels.get_mut(&id) else {
                let place = format_args!("{name} in {id}");
                self.workspace.data.changes.note("Members omitted whose channel is not listed", place);
                continue;
            };
            let role = if has_role(membership, "channel_admin") { Role::Moderator } else { Role::Member };
            channel.roles.insert(person, role);
            self.workspace.charge_memory(MEMBER_MEMORY_BYTES);
            channel.settings.insert(person, settings::in_channel(membership, self.default_levels[&person]));
        }
    }

    fn add_rooms(&mut self) {
        for (id, channel) in std::mem::take(&mut self.channels) {
            let room = self.add_room(&id, channel);
            self.workspace.conversations.insert(id, room);
        }
    }

    fn add_room(&mut self, id: &str, Channel { line, mut roles, settings }: Channel) -> u64 {
        let team = self.teams.get(text_of(&line["team"]));
        let data = &mut self.workspace.data;
        let mut name = first_text(&line, &["/display_name", "/name"]).to_owned();
        if let Some(team) = team
            && self.teams.len() > 1
        {
            name = format!("{name} ({})", team.display_name);
        }
        // Samira has no teams, so everybody can join a public room. A public channel therefore stays public only if
        // everybody could join its team.
        let kind = text_of(&line["type"]);
        let public = kind == "O" && team.is_some_and(|team| team.is_open || team.active_users == self.active_users);
        if kind == "O" && !public {
            data.changes.note("Public channels made private, because not everybody may join their team", &name);
        }

        let team_scheme = team.map_or("", |team| &team.scheme);
        let channel_scheme = text_of(&line["scheme"]);
        let announce = self.permissions.is_read_only(team_scheme, channel_scheme);
        if announce {
            // Administrators could write in the channel, and in an announcement room only moderators can.
            for (person, role) in &mut roles {
                let is_team_admin = team.is_some_and(|team| team.admins.contains(person));
                if is_team_admin || data.person(*person).is_some_and(|person| person.admin) {
                    *role = Role::Moderator;
                }
            }
        } else if self.permissions.lacks(team_scheme) || self.permissions.lacks(channel_scheme) {
            let heading = "Rooms in which all members can write, because the export lacks their permission scheme";
            data.changes.note(heading, &name);
        }

        let [topic, purpose] = ["header", "purpose"].map(|key| replace_names(text_of(&line[key])));
        let archived = line["deleted_at"].as_u64() > Some(0);
        let room = RoomLine { name, topic, public, announce, archived, ..RoomLine::default() };
        let room = self.workspace.add_room(&[id, kind], room, purpose, roles);
        self.workspace.data.keys.room_kinds.insert(room, kind.to_owned());
        for (person, settings) in settings {
            self.workspace.member_settings.insert((room, person), settings);
        }
        if public && line["name"] == "town-square" {
            self.workspace.data.policy.entry(Setting::DefaultRoom).or_insert(room);
        }
        room
    }

    fn add_direct_channel(&mut self, channel: &Value, place: &str) {
        let participants = items(&channel["participants"]).iter().map(|participant| &participant["username"]);
        let names: Vec<&Value> = participants.chain(items(&channel["members"])).collect();
        let header = text_of(&channel["header"]);
        let Some(conversation) = self.direct(names.iter().copied(), header) else {
            self.workspace.data.changes.note("Direct conversations omitted that have no members", place);
            self.workspace.data.omitted.conversations += 1;
            return;
        };
        if !header.is_empty() && !self.is_room(conversation) {
            self.workspace.data.changes.note("Headers of direct conversations omitted", place);
        }
        for name in names {
            let person = self.person(name);
            let defaults = self.default_levels.get(&person).copied().unwrap_or_default();
            let settings = settings::in_direct_channel(channel, text_of(name), defaults);
            self.workspace.member_settings.insert((conversation, person), settings);
        }
    }

    fn is_room(&self, conversation: u64) -> bool {
        self.workspace.data.room_keys.contains_key(&conversation)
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

        let id = group_chat_id(people.iter().map(|person| self.workspace.data.person_keys[person]));
        if let Some(&room) = self.workspace.conversations.get(&id) {
            return Some(room);
        }
        let members = people.into_iter().map(|person| (person, Role::Member)).collect();
        let room = RoomLine { topic: topic.to_owned(), ..RoomLine::default() };
        let room = self.workspace.add_room(&[&id], room, String::new(), members);
        self.workspace.data.keys.room_kinds.insert(room, String::new());
        self.workspace.conversations.insert(id, room);
        Some(room)
    }

    /// Adds a post and its replies. `conversation` is `None` if the export does not list the post's channel.
    fn add_thread(&mut self, conversation: Option<u64>, post: &Value, place: &str) -> Result<(), RecordError> {
        let first = self.add_post(conversation, post, None, &place)?;
        for (number, reply) in (1..).zip(items(&post["replies"])) {
            self.add_post(conversation, reply, first, &format_args!("{place}, reply {number}"))?;
        }
        Ok(())
    }

    /// Adds a post or a reply, and returns its key if it has one.
    fn add_post(
        &mut self,
        conversation: Option<u64>,
        post: &Value,
        thread: Option<u64>,
        place: &dyn Display,
    ) -> Result<Option<u64>, RecordError> {
        let offset_us = author_offset_us(text_of(&post["user"]));
        let time_us = post["create_at"].as_u64().and_then(|ms| ms.checked_mul(1000)?.checked_add(offset_us));
        let data = &mut self.workspace.data;
        if text_of(&post["type"]).starts_with("system_") {
            data.changes.note(EVENTS_OMITTED, place);
            return Ok(time_us);
        }
        let Some(conversation) = conversation else {
            data.omit_message("Messages omitted, because the export does not list their channel", place);
            return Ok(None);
        };
        let Some(time_us) = time_us else {
            data.omit_message(NO_TIME, place);
            return Ok(None);
        };
        if !items(&post["flagged_by"]).is_empty() {
            data.changes.note("Messages that are no longer marked as saved", place);
        }

        // Mattermost attributes the post of a webhook to the user who created the webhook, and who did not write it. In
        // a room it is imported under a bot account. A direct conversation has no place for one, so the text names it.
        let webhook = webhook_name(post);
        let is_in_room = self.is_room(conversation);
        let mut message = Message::new(&self.workspace);
        message.converter.links_names = true;
        if let Some(name) = webhook.filter(|_| !is_in_room) {
            message.line(&format!("{name} wrote:"));
        }
        let text = message.converter.markdown(post["message"].as_str().unwrap_or_default());
        message.line(&text);
        items(&post["props"]["attachments"]).iter().for_each(|attachment| message.attachment(attachment));
        let text = message.text;
        let mentions = message.converter.mentions;
        let sender = match webhook.filter(|_| is_in_room) {
            Some(name) => {
                self.workspace.person_or_add("", &format!("app {name}"), Unlisted { name, nickname: "", bot: true })
            }
            None => self.person(&post["user"]),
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
            forwarded: false,
            reactions: items(&post["reactions"])
                .iter()
                .map(|it| (text_of(&it["emoji_name"]), self.person(&it["user"])))
                .collect(),
            files: items(&post["attachments"]).iter().map(|file| self.file(text_of(&file["path"]))).collect(),
        };
        self.workspace.add_post(draft, place).map(Some)
    }

    fn file<'v>(&self, path: &'v str) -> DraftFile<'v> {
        let name = path.rsplit('/').next().unwrap_or(path);
        let media_type = MEDIA_TYPES.iter().find(|known| name.to_lowercase().ends_with(known.0)).map_or("", |it| it.1);
        DraftFile { name, media_type, source: self.entry(path).ok_or(FileOmission::NotInExport) }
    }

    /// Finds the file to which a line refers with `path`.
    fn entry(&self, path: &str) -> Option<Source> {
        self.files.get(&format!("data/{}", path.trim_start_matches("data/"))).cloned().map(Source::Entry)
    }
}
