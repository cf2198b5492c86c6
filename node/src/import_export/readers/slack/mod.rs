//! Reads a Slack export. It has `users.json`, several files that list conversations, and a folder for each conversation
//! with one JSON file of messages per day.
//!
//! Slack has changed the format over the years: keys may be missing, null, or of another type. The reader therefore uses
//! untyped JSON, and requires only ids and times. It also reads the export of an Enterprise Grid ([`layout`]), and the
//! output of slackdump, a third-party export tool.

mod download;
mod json;
mod layout;
mod post;
mod rights;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::Path;

use node_storage::query::export::{PersonLine, RoomLine, Withheld};
use serde_json::Value;
use sha2::Digest as _;
use wire::names::found_by;
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use self::download::{Downloads, Fetched};
use self::layout::{Kind, LISTS, ORG_USERS, USERS, folder_of_day};
use self::post::{ConvertedText, convert_text, is_event, legacy_file, uploads};
use self::rights::{Organisation, Writers, is_in_team};
use super::workspace::{
    Draft, DraftFile, EVENTS_OMITTED, Export, FileOmission, NO_TIME, Unlisted, Workspace, first_text,
};
use crate::import_export::archive::Archive;
use crate::import_export::attachments::Source;
use crate::import_export::keys::{OtherKey, key};
use crate::import_export::logins::SourceLogin;
use crate::import_export::malformed::{DownloadError, Malformed, RecordError};
use crate::slack::markup::Converter;
use crate::slack::payload::{items, text_of};

/// The user id of Slack's built-in bot, which is the same in every workspace.
const SLACKBOT_ID: &str = "USLACKBOT";

/// Stands for the workspace in the keys of an Enterprise Grid. Its ids are unique in the whole organisation, and people
/// and channels move between its workspaces.
const GRID_SCOPE: &str = "enterprise grid";

/// Bytes of memory that every element of a list counts as, even if nothing of it is kept. Otherwise a small archive with
/// millions of empty elements would keep the command busy for minutes before it is refused.
const ELEMENT_MEMORY_BYTES: usize = 128;

/// Reads and validates the Slack export at `path`, which is a zip archive or a directory.
///
/// With a `download_directory`, attached files that are not in the export are downloaded from Slack into that directory.
/// `now_ms` is the time of the import, in milliseconds since 1970.
pub(in crate::import_export) fn read(
    path: &Path,
    download_directory: Option<&Path>,
    now_ms: u64,
) -> Result<Export, Malformed> {
    let archive = &mut Archive::open(path, &[USERS, ORG_USERS])?;
    let downloads = match download_directory {
        Some(directory) => Some(Downloads::new(directory).map_err(|error| Malformed::at(directory.display(), error))?),
        None => None,
    };
    let team_names = layout::team_names(archive);
    let is_grid = archive.has(ORG_USERS) || !team_names.is_empty();
    let root = Team::default();
    let teams = team_names.into_iter().map(|name| Team { folder: format!("teams/{name}/"), name, ..Team::default() });
    let mut reader = Reader {
        workspace: Workspace::new(Archive::open(path, &[USERS, ORG_USERS])?, now_ms),
        scope: GRID_SCOPE.to_owned(),
        is_grid,
        teams: [root].into_iter().chain(teams).collect(),
        active_people: BTreeSet::new(),
        bots: BTreeMap::new(),
        folders: BTreeMap::new(),
        group_chats: BTreeSet::new(),
        pins: BTreeSet::new(),
        files: archive.names().filter_map(|name| Some((file_id(name)?.to_owned(), name.to_owned()))).collect(),
        avatars: archive.names().filter_map(|name| Some((avatar_owner(name)?.to_owned(), name.to_owned()))).collect(),
        downloads,
    };

    reader.add_users(archive)?;
    for team in 0..reader.teams.len() {
        for (list, kind) in LISTS {
            let name = format!("{}{list}", reader.teams[team].folder);
            reader.for_each(archive, &name, |reader, channel| {
                reader.add_channel(channel, kind, team, &name);
                Ok(())
            })?;
        }
    }

    let names: Vec<String> = archive.names().map(str::to_owned).collect();
    for name in &names {
        let Some(conversation) = reader.conversation_of_day_file(name) else { continue };
        let mut entry = 0;
        reader.for_each(archive, name, |reader, post| {
            entry += 1;
            reader.add_post(conversation, post, name, entry)
        })?;
    }
    layout::report_unread_files(archive, &mut reader.workspace);
    Ok(reader.workspace.finish(archive))
}

/// Extracts the id of a user from the path of their picture, which slackdump stores as `__avatars/ID/NAME`.
fn avatar_owner(path: &str) -> Option<&str> {
    let (id, _name) = path.strip_prefix("__avatars/")?.split_once('/')?;
    Some(id)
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

/// A folder of the export that has lists of conversations: the root, or a workspace of an Enterprise Grid.
#[derive(Default)]
struct Team {
    /// The path of the folder with a final slash, and the name of the workspace. Both are empty for the root.
    folder: String,
    name: String,
    /// Slack's id of the workspace, which the export calls `team_id`.
    id: String,
    /// Numbers of the members of the workspace. `None` if the folder has no list of users.
    people: Option<BTreeSet<u64>>,
}

struct Reader {
    workspace: Workspace,
    /// The first part of all keys: the id of the exported workspace, or [`GRID_SCOPE`].
    scope: String,
    /// Whether this is the export of an Enterprise Grid.
    is_grid: bool,
    /// The root, followed by the workspaces of an Enterprise Grid.
    teams: Vec<Team>,
    /// Numbers of the people who will be able to log in.
    active_people: BTreeSet<u64>,
    /// The number of each bot user, by its `bot_id`.
    bots: BTreeMap<String, u64>,
    /// The number of each conversation, by the path of its folder. It is `None` if several conversations claim the
    /// folder. The paths are normalized with [`found_by`], because macOS stores accented letters in decomposed form.
    folders: BTreeMap<String, Option<u64>>,
    /// The conversations that are group chats.
    group_chats: BTreeSet<u64>,
    /// The pinned messages, each as the number of its conversation and its time in microseconds.
    pins: BTreeSet<(u64, u64)>,
    /// The path of each attached file in the export, by Slack's id of the file.
    files: BTreeMap<String, String>,
    /// The path of each profile picture in the export, by Slack's id of the user.
    avatars: BTreeMap<String, String>,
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
        let input = archive.read(name).map_err(|error| Malformed::at(name, error))?;
        self.workspace.attachments.used.insert(name.to_owned());
        let mut digest = self.workspace.digest.clone().chain_update(name);
        let parsed = json::for_each(input, &mut digest, |element| {
            visit(self, element)?;
            self.workspace.charge_memory(ELEMENT_MEMORY_BYTES);
            self.workspace.check_memory()
        });
        self.workspace.digest = digest;
        parsed.map_err(|error| Malformed::at(name, error))
    }

    /// Adds the users of all lists. A person who is in several gets one account, from the first.
    fn add_users(&mut self, archive: &mut Archive) -> Result<(), Malformed> {
        let mut organisation = Organisation::default();
        let mut survey = |reader: &mut Reader, list: &str| {
            reader.for_each(archive, list, |_, user| {
                organisation.survey(user);
                Ok(())
            })?;
            Ok::<_, Malformed>(organisation.end_list(reader.is_grid))
        };
        survey(self, ORG_USERS)?;
        let lists: Vec<String> = self.teams.iter().map(|team| format!("{}{USERS}", team.folder)).collect();
        for (team, list) in lists.iter().enumerate() {
            self.teams[team].id = survey(self, list)?;
        }
        if !self.is_grid {
            self.scope = self.teams[0].id.clone();
        }

        self.for_each(archive, ORG_USERS, |reader, user| {
            reader.add_user(user, &organisation, true)?;
            Ok(())
        })?;
        for (team, list) in lists.iter().enumerate() {
            self.teams[team].people = archive.has(list).then(BTreeSet::new);
            // The administrator of one workspace among several must not get power over the others.
            let is_whole_site = team == 0 || !self.has_several_teams();
            self.for_each(archive, list, |reader, user| {
                if let Some(person) = reader.add_user(user, &organisation, is_whole_site)? {
                    reader.add_to_team(person, user, team);
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    fn has_several_teams(&self) -> bool {
        // The first entry stands for the root of the export, and is no workspace.
        self.teams[1..].len() > 1
    }

    /// The number of the conversation whose messages are in the file at `path`. Returns `None` for any other file.
    fn conversation_of_day_file(&self, path: &str) -> Option<u64> {
        let folder = folder_of_day(path)?;
        if let Some(&conversation) = self.folders.get(&found_by(folder)) {
            return conversation;
        }
        // A folder that is named after an id may be in another workspace than the list that has this id.
        self.workspace.conversations.get(folder.rsplit('/').next()?).copied()
    }

    /// Adds a user unless an earlier list has them, and returns their number. `is_whole_site` says whether an
    /// administrator in this list is one of the whole organisation.
    fn add_user(
        &mut self,
        user: &Value,
        organisation: &Organisation,
        is_whole_site: bool,
    ) -> Result<Option<u64>, DownloadError> {
        // A person in an Enterprise Grid may have one id in their workspace, and another in the organisation.
        let local_id = text_of(&user["id"]);
        let global_id = if self.is_grid { first_text(user, &["/enterprise_user/id", "/id"]) } else { local_id };
        let known = [global_id, local_id].iter().find_map(|&id| self.workspace.people.get(id).copied());
        let number = match known {
            Some(number) => number,
            None => {
                let Some(number) = self.add_account(user, global_id, organisation) else { return Ok(None) };
                self.add_profile(number, user)?;
                number
            }
        };
        for id in [global_id, local_id].into_iter().filter(|id| !id.is_empty()) {
            self.workspace.people.entry(id.to_owned()).or_insert(number);
        }

        let is_admin = (is_whole_site && user["is_admin"] == true)
            || (self.is_grid && user["enterprise_user"]["is_admin"] == true);
        if is_admin && self.active_people.contains(&number) {
            self.workspace.data.people[number as usize - 1].admin = true;
        }
        Ok(Some(number))
    }

    fn add_account(&mut self, user: &Value, id: &str, organisation: &Organisation) -> Option<u64> {
        let name = first_text(user, &["/name", "/id"]);
        let full_name = first_text(user, &["/real_name", "/profile/real_name"]);
        let person = PersonLine {
            name: name.to_owned(),
            nickname: self.workspace.display_name(name, text_of(&user["profile"]["display_name"]), full_name),
            suspended: user["deleted"] == true,
            bot: user["is_bot"] == true || id == SLACKBOT_ID,
            ..PersonLine::default()
        };
        let number = self.workspace.add_user(&self.scope, id, person, organisation.standing(user))?;

        if self.workspace.data.person(number).is_some_and(|person| !person.suspended && !person.bot) {
            self.active_people.insert(number);
        }
        if let Some(bot_id) = user["profile"]["bot_id"].as_str().filter(|id| !id.is_empty()) {
            self.bots.insert(bot_id.to_owned(), number);
        }
        if user["has_2fa"] == true {
            self.workspace.data.logins.insert(number, SourceLogin::SecondFactor(Withheld::Password));
        }
        Some(number)
    }

    /// Adds the status line and the picture of a user, and reports the rest of their profile.
    fn add_profile(&mut self, person: u64, user: &Value) -> Result<(), DownloadError> {
        let profile = &user["profile"];
        let status = Converter::new(&self.workspace).plain(text_of(&profile["status_text"]));
        let expires = profile["status_expiration"].as_u64() > Some(0);
        self.workspace.set_status(person, text_of(&profile["status_emoji"]), &status, expires);
        if !first_text(profile, &["/title", "/phone"]).is_empty() {
            self.workspace.note_person("Job titles and phone numbers omitted", first_text(user, &["/name", "/id"]));
        }

        // Without these keys, the picture is one that Slack has generated or taken from Gravatar.
        let is_uploaded = profile["is_custom_image"] == true || !text_of(&profile["image_original"]).is_empty();
        if let Some(path) = self.avatars.get(text_of(&user["id"])) {
            self.workspace.set_picture(person, Ok(Source::Entry(path.clone())));
        } else if is_uploaded {
            let url = first_text(profile, &["/image_192", "/image_512", "/image_original"]);
            let source = match &mut self.downloads {
                Some(downloads) => {
                    let path = downloads.fetch_picture(url)?;
                    path.map(Source::Download).ok_or("Profile pictures omitted, because their download has failed")
                }
                None => Err("Profile pictures omitted, because they are not in the export; --download-to fetches them"),
            };
            self.workspace.set_picture(person, source);
        }
        Ok(())
    }

    /// Records that the list of the workspace with the index `team` has this user.
    fn add_to_team(&mut self, person: u64, user: &Value, team: usize) {
        if !self.is_grid {
            return;
        }
        let Team { name, id, people, .. } = &mut self.teams[team];
        let data = &mut self.workspace.data;
        data.keys.former_people.push(OtherKey { number: person, key: key(&[id, text_of(&user["id"])]) });
        if is_in_team(user, id) {
            people.get_or_insert_default().insert(person);
        }

        let account = &data.people[person as usize - 1];
        if user["is_admin"] == true && !account.admin && self.active_people.contains(&person) {
            let place = format_args!("{} in {name}", account.name);
            data.changes.note("Administrators of one workspace who become ordinary members", place);
        }
    }

    /// Returns the number of the person with this Slack id. A person whom `users.json` does not list is added, with the id
    /// as their name.
    fn person(&mut self, id: &str) -> u64 {
        let bot = id == SLACKBOT_ID;
        let name = if bot { "slackbot" } else { id };
        self.workspace.person_or_add(&self.scope, id, Unlisted { name, nickname: "", bot })
    }

    /// Returns the number of the author of a message, and adds an account if no list of users has the author.
    fn author(&mut self, conversation: u64, post: &Value) -> u64 {
        let user_id = first_text(post, &["/user", "/comment/user"]);
        let app_name = first_text(post, &["/username", "/bot_profile/name", "/bot_id"]);
        if let Some(app) = self.app(conversation, post, user_id, app_name) {
            return app;
        }
        if user_id.is_empty() {
            return self.person("unknown");
        }

        let name = text_of(&post["user_profile"]["name"]);
        if !name.is_empty() {
            let nickname = first_text(post, &["/user_profile/display_name", "/user_profile/real_name"]);
            let person = self.workspace.person_or_add(&self.scope, user_id, Unlisted { name, nickname, bot: false });
            // An unlisted person who first appeared in a reaction was named after their id. This message has the real name.
            self.workspace.data.rename_person(person, user_id, name, nickname);
            return person;
        }

        if app_name.is_empty() {
            return self.person(user_id);
        }
        let app = Unlisted { name: app_name, nickname: "", bot: post["bot_id"].is_string() };
        self.workspace.person_or_add(&self.scope, user_id, app)
    }

    /// Returns the number of the author if an app has posted the message without a user, or under a name of its choice.
    /// Such an app gets one bot account for each name, because a bridge uses the names of the people for whom it posts.
    fn app(&mut self, conversation: u64, post: &Value, user_id: &str, app_name: &str) -> Option<u64> {
        let chosen_name = text_of(&post["username"]);
        let has_chosen_name = post["subtype"] == "bot_message" && !chosen_name.is_empty();
        if app_name.is_empty() || !(user_id.is_empty() || has_chosen_name) {
            return None;
        }

        let listed = self.workspace.people.get(user_id).or_else(|| self.bots.get(text_of(&post["bot_id"]))).copied();
        if let Some(number) = listed {
            let account = &self.workspace.data.people[number as usize - 1];
            let is_own_name =
                [&account.name, &account.nickname].iter().any(|name| name.eq_ignore_ascii_case(chosen_name));
            // A direct conversation has no place for a third account.
            let is_direct = !self.workspace.data.room_keys.contains_key(&conversation);
            if chosen_name.is_empty() || (is_own_name && account.bot) || is_direct {
                return Some(number);
            }
        }
        let app = Unlisted { name: app_name, nickname: "", bot: true };
        Some(self.workspace.person_or_add(&self.scope, &format!("app {app_name}"), app))
    }

    /// Adds one element of the file `list`, and remembers its folder and its pinned messages. `team` is the index of the
    /// workspace that has this file.
    fn add_channel(&mut self, channel: &Value, mut kind: Kind, team: usize, list: &str) {
        let id = text_of(&channel["id"]);
        let member_count = items(&channel["members"]).len();
        if id.is_empty() || (kind == Kind::Direct && member_count == 0) {
            let place = format_args!("{} in {list}", first_text(channel, &["/name", "/id"]));
            self.workspace.data.changes.note("Entries of conversations omitted that have no id or no members", place);
            return;
        }
        let folder_name = if kind == Kind::Direct { id } else { first_text(channel, &["/name", "/id"]) };
        let folder = found_by(&format!("{}{folder_name}", self.teams[team].folder));
        if kind == Kind::Direct && member_count > 2 {
            kind = Kind::GroupChat;
        }

        // Group chats with the same folder are the same, because it is named after their members.
        let with_same_id = self.workspace.conversations.get(id).copied();
        let folder_owner = self.folders.get(&folder).copied().flatten();
        let with_same_folder = folder_owner.filter(|owner| kind == Kind::GroupChat && self.group_chats.contains(owner));
        if let Some(existing) = with_same_id.or(with_same_folder) {
            self.workspace.data.changes.note("Conversations that are listed twice, imported once", &folder);
            self.claim_folder(folder, existing);
            return;
        }

        let conversation =
            if kind == Kind::Direct { self.add_direct(channel) } else { self.add_room(channel, kind, team) };
        if kind == Kind::GroupChat {
            self.group_chats.insert(conversation);
        }
        self.claim_folder(folder, conversation);
        self.workspace.conversations.insert(id.to_owned(), conversation);
        for pin in items(&channel["pins"]) {
            // The id of a pin is the timestamp of the pinned message.
            if let Some(time) = time_us(&pin["id"]) {
                self.pins.insert((conversation, time));
            }
        }
    }

    /// Records the folder of a conversation. A folder that different channels claim is given to neither, or the messages
    /// of a private channel could be imported into a public room.
    fn claim_folder(&mut self, folder: String, conversation: u64) {
        let owner = self.folders.entry(folder).or_insert(Some(conversation));
        if *owner != Some(conversation) {
            *owner = None;
        }
    }

    /// Adds a direct conversation and returns its number. A conversation with only one member holds notes to oneself.
    fn add_direct(&mut self, channel: &Value) -> u64 {
        let members = &channel["members"];
        let other = if members[1].is_null() { &members[0] } else { &members[1] };
        let people = [&members[0], other].map(|id| self.person(text_of(id)));
        let created_ms = time_us(&channel["created"]).map_or(self.workspace.data.now_ms, |time| time / 1000);
        self.workspace.direct(people, created_ms)
    }

    /// Adds a channel or group chat as a room, and returns the room's number.
    fn add_room(&mut self, channel: &Value, kind: Kind, team: usize) -> u64 {
        let name = first_text(channel, &["/name", "/id"]);
        let mut members = self.members_of(channel, name, kind);
        let writers = Writers::of(channel);
        if let Some(writers) = &writers {
            self.appoint_writers(writers, name, &mut members);
        }

        let plain_text = |key: &str| Converter::new(&self.workspace).plain(text_of(&channel[key]["value"]));
        let topic = plain_text("topic");
        let purpose = plain_text("purpose");

        let is_marked_private = ["is_private", "is_im", "is_mpim"].iter().any(|key| channel[key] == true);
        let was_public = kind == Kind::Public && !is_marked_private;
        let public = was_public && self.is_open_to_all(team, &members);
        let name = if kind == Kind::GroupChat {
            // An empty name makes `Workspace::add_room` name the room after its members.
            String::new()
        } else if team != 0 && self.has_several_teams() {
            format!("{name} ({})", self.teams[team].name)
        } else {
            name.to_owned()
        };
        if was_public && !public {
            let heading = "Public channels made private, because not everybody is in their workspace";
            self.workspace.data.changes.note(heading, &name);
        }
        let archived = channel["is_archived"] == true;
        let room = RoomLine { name, topic, public, archived, announce: writers.is_some(), ..RoomLine::default() };

        // The visibility is part of the room's key. If a channel has become private since an earlier import, its new
        // messages then go to a new private room, and not to the existing public room.
        let visibility = if was_public { "public" } else { "private" };
        let id = text_of(&channel["id"]);
        let conversation = self.workspace.add_room(&[&self.scope, id, visibility], room, purpose, members);
        if self.is_grid {
            let former = OtherKey { number: conversation, key: key(&[&self.teams[team].id, id, visibility]) };
            self.workspace.data.keys.former_rooms.push(former);
        }
        if public && channel["is_general"] == true {
            self.workspace.data.policy.entry(Setting::DefaultRoom).or_insert(conversation);
        }
        conversation
    }

    /// Whether everybody could read a public channel of the workspace with the index `team`. Samira has no workspaces, so
    /// only such a channel may become a public room.
    fn is_open_to_all(&self, team: usize, members: &BTreeMap<u64, Role>) -> bool {
        let has_everybody = |team: &Team| match &team.people {
            Some(people) => self.active_people.is_subset(people),
            None => !self.has_several_teams(),
        };
        // The export does not say between which workspaces a channel at the root is shared.
        let is_in_reach = match team {
            0 => self.teams[1..].iter().all(has_everybody),
            _ => has_everybody(&self.teams[team]),
        };
        is_in_reach || self.active_people.iter().all(|person| members.contains_key(person))
    }

    /// Makes moderators of the `members` who may write in the channel `name`, because in an announcement room nobody
    /// else can.
    fn appoint_writers(&mut self, writers: &Writers<'_>, name: &str, members: &mut BTreeMap<u64, Role>) {
        let named: BTreeSet<u64> =
            writers.users.iter().filter_map(|id| self.workspace.people.get(text_of(id)).copied()).collect();
        for (person, role) in members {
            if named.contains(person) || self.workspace.data.person(*person).is_some_and(|person| person.admin) {
                *role = Role::Moderator;
            }
        }
        if writers.has_groups {
            let heading = "Rooms in which user groups can no longer write; make those people moderators";
            self.workspace.data.changes.note(heading, name);
        }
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

    /// Adds one message to a conversation. It is the element number `entry`, counted from 1, of the file at `day_file`.
    fn add_post(&mut self, conversation: u64, post: &Value, day_file: &str, entry: u64) -> Result<(), RecordError> {
        let time = time_us(&post["ts"]);
        let place = &match time {
            Some(_) => format!("{day_file} at {}", text_of(&post["ts"])),
            None => format!("{day_file} at entry {entry}"),
        };
        if is_event(post) {
            self.workspace.data.changes.note(EVENTS_OMITTED, place);
            return Ok(());
        }
        let Some(time) = time else {
            self.workspace.data.omit_message(NO_TIME, place);
            return Ok(());
        };

        let sender = self.author(conversation, post);
        let is_available = |file: &Value| self.downloads.is_some() || self.files.contains_key(text_of(&file["id"]));
        let ConvertedText { text, mentions, is_forwarded, omits_link_previews } =
            convert_text(&self.workspace, post, is_available);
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
            forwarded: is_forwarded,
            reactions: self.reactions(reacted_to, place),
            files: uploads(post).map(|file| self.file(file)).collect::<Result<_, _>>()?,
        };
        self.workspace.add_post(draft, place)?;
        Ok(())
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
        } else if file["mode"] == "hidden_by_limit" {
            Err(FileOmission::HiddenBySlack)
        } else if url.is_empty() {
            Err(FileOmission::DeletedInSlack)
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
