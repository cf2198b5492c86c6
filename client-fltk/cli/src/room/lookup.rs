//! Finds the rooms and the people that the arguments of `chat room` name.

use admin_cli::{Cluster as _, Rooms};
use client_core::admin::Page;
use client_core::command::{Answer, Command, ListedRoom};
use client_core::model::{Delta, Model, Person, Role, Room, RoomSettings};
use wire::v2::{Code, Request, request};

use crate::CliError;
use crate::client::Client;
use crate::output::CHAT;
use crate::remote::Remote;
use crate::who::{self, Who};

/// Finds a room on this device, which the user may have left.
pub(super) fn known_room(client: &Client, room: &str) -> Result<(u64, Room), CliError> {
    let id = match Who::parse_room(room)? {
        Who::Conversation(id) => id,
        Who::Room(name) | Who::Person(name) => client.room_names.own_room(&client.model, name)?,
    };
    client.model.room(id).map(|found| (id, found.clone())).ok_or_else(|| who::no_such_room(room))
}

/// Finds a room that the user is a member of.
pub(crate) fn joined_room(client: &Client, room: &str) -> Result<(u64, Room), CliError> {
    let (id, found) = known_room(client, room)?;
    if found.role.is_member() { Ok((id, found)) } else { Err(not_a_member(id, &found)) }
}

/// Like [`joined_room`], for an alarm. A room that has alarms wins over others of the same name.
pub(crate) fn alarm_room(client: &Client, room: &str) -> Result<u64, CliError> {
    let id = match Who::parse_room(room)? {
        Who::Conversation(id) => id,
        Who::Room(name) | Who::Person(name) => client.room_names.alarm_room(&client.model, name)?,
    };
    let found = client.model.room(id).ok_or_else(|| who::no_such_room(room))?;
    if found.role.is_member() { Ok(id) } else { Err(not_a_member(id, found)) }
}

/// Finds a room whose settings the user wants to change. An administrator need not be a member of it.
pub(crate) fn managed_room(client: &mut Client, room: &str) -> Result<(u64, RoomSettings), CliError> {
    match joined_room(client, room) {
        // An archived room may have nobody left in it.
        Err(_) if client.model.is_admin() => any_room(client, room),
        found => found.map(|(id, found)| (id, found.settings)),
    }
}

/// Finds a room for a command of administrators, which reaches all rooms of the cluster.
pub(crate) fn any_room(client: &mut Client, room: &str) -> Result<(u64, RoomSettings), CliError> {
    let rooms = Remote::new(client).rooms()?;
    let room = as_id(client, room, &rooms)?;
    let (id, found) = rooms.find(&room).map_err(|error| CliError::Refused(error.to_string()))?;
    Ok((id, found.clone()))
}

/// Replaces the name of one of `rooms` by `#ID`, for code that is shared with the server and so knows nothing of this
/// profile. Any other text is returned as it is.
pub(crate) fn as_id(client: &Client, room: &str, rooms: &Rooms) -> Result<String, CliError> {
    let id = match Who::parse_room(room) {
        Ok(Who::Room(name)) if client.model.is_admin() => client.room_names.any_room(name, &rooms.0)?,
        Ok(Who::Room(name)) => Some(client.room_names.own_room(&client.model, name)?),
        Ok(Who::Conversation(_) | Who::Person(_)) | Err(_) => None,
    };
    Ok(id.map_or_else(|| room.to_owned(), |id| format!("#{id}")))
}

/// Error for a room that the user has left or was removed from.
pub(crate) fn not_a_member(id: u64, room: &Room) -> CliError {
    let name = &room.settings.name;
    CliError::RefusedWith(
        Code::NoSuchConversation,
        match room.role {
            _ if room.is_deleted() => format!("#{name} was deleted"),
            Role::Banned => format!("you are banned from #{name}: only a moderator can lift the ban"),
            _ if room.settings.public => {
                format!("you are no longer in #{name}: `{CHAT} room join {id}` joins it again")
            }
            _ => format!("you are no longer in #{name}: ask a moderator to add you again"),
        },
    )
}

/// Finds a room to join: by name in the directory, or by id.
pub(super) fn public_room(client: &mut Client, room: &str) -> Result<u64, CliError> {
    let name = match Who::parse_room(room)? {
        Who::Conversation(id) => return Ok(id),
        Who::Room(name) | Who::Person(name) => name,
    };
    if let Some(id) = client.room_names.in_use(&client.model, name) {
        return Ok(id);
    }
    // The directory cannot be searched by id.
    let listed = directory(client, if who::id(name).is_some() { "" } else { name })?;
    let found = who::only_room(name, listed.iter().map(|room| (room.conversation, &room.settings)))?;
    found.or_else(|| Some(joined_room(client, room).ok()?.0)).ok_or_else(|| no_public_room(name))
}

/// Error for a room that does not exist or is private. The cluster does not reveal which.
pub(super) fn no_public_room(name: &str) -> CliError {
    CliError::RefusedWith(
        Code::NoSuchConversation,
        format!(
            "there is no public room \"{name}\": `{CHAT} room list --public` lists them. To enter a private room, ask one of \
         its moderators to add you"
        ),
    )
}

/// All public rooms that match a pattern, by name.
pub(super) fn directory(client: &mut Client, pattern: &str) -> Result<Vec<ListedRoom>, CliError> {
    let mut all = Vec::new();
    loop {
        let ask =
            Command::read(Request::Rooms(request::Rooms { pattern, skip: all.len() as u64, limit: 0, all: false }));
        let Answer::Rooms(Page { items: rooms, more, .. }) = client.ask(ask)? else { return Ok(all) };
        let is_last = !more || rooms.is_empty();
        all.extend(rooms);
        if is_last {
            return Ok(all);
        }
    }
}

/// Finds people by user name, by the same rules as the recipient of a message.
pub(super) fn people(client: &mut Client, names: &[String]) -> Result<Vec<Person>, CliError> {
    let mut people = Vec::new();
    for name in names {
        let person = person(client, name.trim_prefix('@'))?;
        if !people.contains(&person) {
            people.push(person);
        }
    }
    Ok(people)
}

/// Finds a person by user name.
pub(crate) fn person(client: &mut Client, name: &str) -> Result<Person, CliError> {
    if let Some(person) = client.model.person_named(name) {
        return Ok(person.clone());
    }
    // A loose match must be the only one in the cluster, not only among the people on this device.
    let mut found = Model::default();
    if !name.is_empty() {
        client.users(name)?.into_iter().for_each(|person| found.apply(&Delta::Person(person)));
    }
    let unknown = || {
        CliError::RefusedWith(Code::NoSuchUser, format!("there is no user called {name}: `{CHAT} users` lists them"))
    };
    found.person_typed(name).cloned().ok_or_else(unknown)
}

/// Whether a user is in a room, or with `role` has that role in it.
pub(super) fn is_listed(client: &mut Client, room: u64, user: u64, role: Option<Role>) -> Result<bool, CliError> {
    let role = role.map_or(0, Role::number);
    let after = user.saturating_sub(1);
    let answer = client.ask(Command::read(Request::Members(request::Members {
        conversation: room,
        role,
        after,
        limit: 1,
        ..Default::default()
    })))?;
    Ok(matches!(answer, Answer::Members { members, .. } if members.iter().any(|member| member.person.user == user)))
}
