//! `chat room`: creates, finds and manages rooms. Their messages use the same commands as direct ones.

mod args;
mod lookup;

use admin_cli::policy::set_retention;
use client_core::app::describe::alarms;
use client_core::app::describe::conversations::in_order;
use client_core::command::{Answer, Command};
use client_core::link::Link;
use client_core::model::alarm::AlarmMode;
use client_core::model::{Person, Role, Room, RoomSettings};
use client_core::sanitize::for_line;
use wire::limits::TOPIC_BYTES_MAX;
use wire::names::check_room_name;
use wire::text::is_separator;
use wire::v2::Code;
use wire::v2::{Request, request};

pub(crate) use args::RoomCommand;
use args::{RoomArg, SettingsArgs, UsersArgs, room_name};
use lookup::known_room;
pub(crate) use lookup::{alarm_room, any_room, as_id, joined_room, managed_room, not_a_member, person};

use crate::client::Client;
use crate::output::CHAT;
use crate::output::{Output, warn};
use crate::remote::Remote;
use crate::show::{count, listed, room_label, room_state};
use crate::{CliError, confirm, json, secrets};

pub(crate) fn run(command: RoomCommand, mut client: Client, out: &mut Output) -> Result<(), CliError> {
    let client = &mut client;
    match command {
        RoomCommand::List { pattern: None, public: false } | RoomCommand::Show(_) => client.connect_or_use_local()?,
        _ => client.connect()?,
    }
    client.wait_for_room_settings()?;
    match command {
        RoomCommand::Create { name, users, settings } => create(client, &name, &users, settings, out),
        RoomCommand::List { pattern: None, public: false } => list_own(client, out),
        RoomCommand::List { pattern, .. } => list_public(client, &pattern.unwrap_or_default(), out),
        RoomCommand::Show(RoomArg { room }) => known_room(client, &room).map(|(id, room)| show(id, &room, out)),
        RoomCommand::Join(RoomArg { room }) => join(client, &room, out),
        RoomCommand::Prefer(RoomArg { room }) => prefer(client, &room, out),
        RoomCommand::Leave { room: RoomArg { room }, yes } => leave(client, &room, yes, out),
        RoomCommand::Add(UsersArgs { room, users }) => set_role(client, &room, &users, Change::Add, out),
        RoomCommand::Remove { users: UsersArgs { room, users }, ban } => {
            set_role(client, &room, &users, if ban { Change::Ban } else { Change::Remove }, out)
        }
        RoomCommand::Unban(UsersArgs { room, users }) => set_role(client, &room, &users, Change::Unban, out),
        RoomCommand::Role { room: RoomArg { room }, user, role } => {
            set_role(client, &room, &[user], Change::Appoint(role.into()), out)
        }
        RoomCommand::Members { room: RoomArg { room }, pattern, role, banned, read } => {
            let role = if banned { Some(Role::Banned) } else { role.map(Role::from) };
            let pattern = &pattern.unwrap_or_default();
            let role = role.map_or(0, Role::number);
            let filter = request::Members { pattern, role, read: read.unwrap_or(0), ..Default::default() };
            members(client, &room, &filter, out)
        }
        RoomCommand::Set { name: None, days: None, settings, .. } if settings == SettingsArgs::default() => {
            Err(CliError::Usage(format!(
                "nothing to change: `{CHAT} room set --help` lists the settings, and `{CHAT} room show` prints them"
            )))
        }
        RoomCommand::Set { room: RoomArg { room }, name, days, yes, settings } => {
            let edit = |old: RoomSettings| {
                let name = name.as_deref().map_or(old.name, room_name);
                settings.clone().applied_to(RoomSettings { name, ..old })
            };
            if let Some(days) = days {
                let (id, found) = joined_room(client, &room)?;
                check_before_retention(client, &found, &edit(found.settings.clone()))?;
                set_retention(&mut Remote::new(client), Some((id, &found.settings)), days, yes)?;
            }
            configure(client, &room, out, edit)
        }
        RoomCommand::Webhook { room: RoomArg { room }, name } => add_webhook(client, &room, &name, out),
        RoomCommand::Archive(RoomArg { room }) => {
            configure(client, &room, out, |old| RoomSettings { archived: true, ..old })
        }
        RoomCommand::Unarchive(RoomArg { room }) => {
            configure(client, &room, out, |old| RoomSettings { archived: false, ..old })
        }
        RoomCommand::Delete { room: RoomArg { room }, yes } => delete(client, &room, yes, out),
    }
}

/// Checks the rest of `room set` before its `--days` asks for confirmation and deletes messages. The cluster checks the same,
/// but only afterwards.
fn check_before_retention(client: &Client, room: &Room, new: &RoomSettings) -> Result<(), CliError> {
    if room.role != Role::Owner && !client.model.is_admin() {
        let name = room_label(&room.settings.name);
        return Err(CliError::RefusedWith(
            Code::NotAllowed,
            format!("only an owner can change the retention of {name}"),
        ));
    }
    if let Err(error) = check_room_name(&new.name) {
        return Err(CliError::Usage(format!("nothing was changed: this room name {error}")));
    }
    if new.topic.len() > TOPIC_BYTES_MAX || new.topic.contains(|c: char| c.is_control() || is_separator(c)) {
        return Err(CliError::Usage(format!(
            "nothing was changed: --topic must be one line of at most {TOPIC_BYTES_MAX} bytes"
        )));
    }
    Ok(())
}

fn create(
    client: &mut Client,
    name: &str,
    users: &[String],
    args: SettingsArgs,
    out: &mut Output,
) -> Result<(), CliError> {
    let defaults = RoomSettings { name: room_name(name), history: args.public, ..RoomSettings::default() };
    let settings = args.applied_to(defaults);
    let users = ids(&lookup::people(client, users)?);
    let Answer::Stored { conversation, .. } = client.write(Command::create_room(&settings, users))? else {
        out.done(&format!("created; `{CHAT} room list` shows its id"));
        return Ok(());
    };
    report(client, conversation, "created", out);
    if !client.room_names.claim(&client.model, &settings.name, conversation) {
        warn(format_args!(
            "you are in another room of that name: use the id, as in room:{conversation}, or rename this one with \
             `{CHAT} room set {conversation} --name NAME`"
        ));
    }
    Ok(())
}

fn add_webhook(client: &mut Client, room: &str, name: &str, out: &mut Output) -> Result<(), CliError> {
    let (id, _) = joined_room(client, room)?;
    let code = secrets::new_secret()?;
    secrets::write_and_print(client, Command::add_webhook(id, name, &code), |client| {
        let url = client.model.webhook_url(&code);
        let username = wire::names::of_webhook(&code.digest());
        if !out.json {
            warn(format_args!("this URL is shown only now. `{CHAT} room remove {id} {username}` revokes it"));
        }
        out.either(&serde_json::json!({"type": "webhook", "url": url, "username": username}), &url);
    })
}

/// Confirms a command with the resulting state of the room.
fn report(client: &Client, id: u64, verb: &str, out: &mut Output) {
    match client.model.room(id) {
        Some(Room { settings, role, .. }) => {
            let text = format!("{verb} {} (id {id}, {})", room_label(&settings.name), room_state(settings));
            out.either(&json::room(id, settings, *role), &text);
            explain_alarms(settings, "", out);
        }
        None => out.done(verb),
    }
}

/// Prints what the alarms of a room mean for its members, because they override quiet hours. JSON has that in a key.
fn explain_alarms(settings: &RoomSettings, indent: &str, out: &mut Output) {
    if let Some(about) = alarms::about(settings).filter(|_| !out.json) {
        out.line(&format!("{indent}{about}"));
    }
}

fn list_own(client: &Client, out: &mut Output) -> Result<(), CliError> {
    let model = &client.model;
    let rooms = in_order(model).into_iter().filter_map(|id| Some((id, model.room(id)?)));
    let rooms: Vec<_> = rooms.filter(|(_, room)| room.role.is_member()).collect();
    for (id, room) in &rooms {
        list_row(*id, &room.settings, room.role, out);
    }
    if rooms.is_empty() && !out.json {
        warn(format!(
            "you are in no room: `{CHAT} room list --public` lists those you can join, `{CHAT} room create` makes one"
        ));
    }
    Ok(())
}

fn list_public(client: &mut Client, pattern: &str, out: &mut Output) -> Result<(), CliError> {
    let rooms = lookup::directory(client, pattern.trim_prefix('#'))?;
    for room in &rooms {
        list_row(room.conversation, &room.settings, room.role, out);
    }
    if rooms.is_empty() && !out.json {
        warn(format!("no public room found: `{CHAT} room create NAME --public` makes one"));
    }
    Ok(())
}

pub(crate) fn list_row(id: u64, settings: &RoomSettings, role: Role, out: &mut Output) {
    let own = if role == Role::Out { String::new() } else { format!("; you: {}", json::role(role)) };
    let name = room_label(&settings.name);
    let topic = for_line(&settings.topic);
    let text = format!("#{id:<4} {name} ({}{own})  {topic}", room_state(settings));
    out.either(&json::room(id, settings, role), text.trim_end());
    explain_alarms(settings, "      ", out);
}

fn show(id: u64, Room { settings, role, .. }: &Room, out: &mut Output) {
    if out.json {
        return out.object(&json::room(id, settings, *role));
    }
    let either = |is_on, on: &str, off: &str| if is_on { on } else { off }.to_owned();
    let posting = either(settings.announce, "moderators and owners", "all members");
    let alarm_mode = alarms::mode_name(AlarmMode::from_number(settings.alarm_mode)).to_lowercase();
    for (key, value) in [
        ("name", for_line(&settings.name)),
        ("id", id.to_string()),
        ("topic", for_line(&settings.topic)),
        ("access", either(settings.public, "public", "private")),
        ("history", either(settings.history, "visible to new members", "hidden from new members")),
        ("posting", either(settings.archived, "nobody (archived)", &posting)),
        ("retention", either(settings.days == 0, "as in the policy of the cluster", &count(settings.days, "day"))),
        ("alarms", alarms::about(settings).map_or_else(|| "off".to_owned(), |about| format!("{alarm_mode}. {about}"))),
        ("members", settings.size.to_string()),
        ("your role", if *role == Role::Out { "not a member" } else { json::role(*role) }.to_owned()),
    ] {
        out.line(format!("{key:<10} {value}").trim_end());
    }
}

fn join(client: &mut Client, room: &str, out: &mut Output) -> Result<(), CliError> {
    if let Some(code) = room.parse::<Link>().ok().and_then(|link| link.code) {
        let rooms = crate::invited::look_up(client, &code)?.conversations;
        if rooms.is_empty() {
            return Err(CliError::Refused("this link invites to no room".to_owned()));
        }
        client.write(Command::accept(&code))?;
        for id in rooms.into_iter().filter(|&id| client.model.room(id).is_some_and(|room| room.role.is_member())) {
            report_joined(client, id, out);
        }
        return Ok(());
    }
    let id = lookup::public_room(client, room)?;
    if client.model.room(id).is_some_and(|room| room.role.is_member()) {
        report(client, id, "already in", out);
    } else {
        let ticket = client.write_unchecked(Command::set_role(id, Vec::new(), Role::Member))?;
        if client.is_refused_with(ticket, Code::NoSuchConversation) {
            return Err(lookup::no_public_room(room));
        }
        client.answer(ticket)?;
        report_joined(client, id, out);
    }
    Ok(())
}

fn report_joined(client: &Client, id: u64, out: &mut Output) {
    if let Some(room) = client.model.room(id) {
        client.room_names.claim(&client.model, &room.settings.name, id);
    }
    report(client, id, "joined", out);
}

fn prefer(client: &mut Client, room: &str, out: &mut Output) -> Result<(), CliError> {
    let (id, settings) = managed_room(client, room)?;
    client.room_names.prefer(&settings.name, id);
    out.done(&format!("{} means the room with the id {id} on this profile", room_label(&settings.name)));
    Ok(())
}

fn leave(client: &mut Client, room: &str, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let (id, room) = joined_room(client, room)?;
    let name = room_label(&room.settings.name);
    if room.settings.size == 1 && !yes {
        let loss = format!("you are the last member of {name}: leaving archives it, and nobody can enter it again");
        confirm(&loss, "leave", &room.settings.name)?;
    }
    client.write(Command::set_role(id, Vec::new(), Role::Out))?;
    out.done(&format!("left {name}"));
    Ok(())
}

/// What a command does to other users.
#[derive(Clone, Copy)]
enum Change {
    Add,
    Remove,
    Ban,
    Unban,
    Appoint(Role),
}

fn set_role(
    client: &mut Client,
    room: &str,
    users: &[String],
    change: Change,
    out: &mut Output,
) -> Result<(), CliError> {
    let (id, room) = joined_room(client, room)?;
    let name = room_label(&room.settings.name);
    let people = lookup::people(client, users)?;
    // The protocol only sets roles. Unchecked, `unban` would remove a member, `remove` would lift a ban, and `role`
    // would add somebody.
    for Person { user, username, .. } in &people {
        let problem = match change {
            Change::Remove | Change::Ban if *user == client.model.me() => {
                format!("you cannot remove yourself: use `{CHAT} room leave {id}`")
            }
            Change::Remove | Change::Appoint(_) if !lookup::is_listed(client, id, *user, None)? => {
                format!("{username} is not in {name}: `{CHAT} room members {id}` lists who is")
            }
            Change::Unban if !lookup::is_listed(client, id, *user, Some(Role::Banned))? => {
                format!("{username} is not banned from {name}: `{CHAT} room members {id} --banned` lists who is")
            }
            _ => continue,
        };
        return Err(CliError::Refused(problem));
    }
    let names = people.iter().map(|person| for_line(&person.username)).collect::<Vec<_>>().join(", ");
    let set = |role| Command::set_role(id, ids(&people), role);
    let (command, text) = match change {
        Change::Add => (set(Role::Member), format!("added {names} to {name}")),
        Change::Remove => (set(Role::Out), format!("removed {names} from {name}")),
        Change::Ban => (set(Role::Banned), format!("banned {names} from {name}")),
        Change::Unban => (set(Role::Out), format!("unbanned {names} from {name}")),
        Change::Appoint(role) => {
            let command = if role == Role::Member { Command::demote(id, ids(&people)) } else { set(role) };
            (command, format!("the role of {names} in {name} is now {}", json::role(role)))
        }
    };
    client.write(command)?;
    out.done(&text);
    if matches!(change, Change::Remove) && room.settings.public && !out.json {
        warn("anybody can join a public room again; --ban prevents that");
    }
    Ok(())
}

fn ids(people: &[Person]) -> Vec<u64> {
    people.iter().map(|person| person.user).collect()
}

fn members(client: &mut Client, room: &str, filter: &request::Members<'_>, out: &mut Output) -> Result<(), CliError> {
    let (conversation, _) = joined_room(client, room)?;
    let mut after = 0;
    loop {
        let ask = Command::read(Request::Members(request::Members { conversation, after, ..*filter }));
        let Answer::Members { members, more, .. } = client.ask(ask)? else { return Ok(()) };
        for member in &members {
            let text = format!("{:<10} {}", json::role(member.role), listed(&client.model.profile(&member.person)));
            out.either(&json::member(conversation, member), &text);
        }
        match members.last() {
            Some(last) if more => after = last.person.user,
            None if after == 0 && !out.json => {
                warn(if filter.read == 0 { "nobody matches" } else { "nobody has read it yet" });
                return Ok(());
            }
            _ => return Ok(()),
        }
    }
}

fn configure(
    client: &mut Client,
    room: &str,
    out: &mut Output,
    edit: impl FnOnce(RoomSettings) -> RoomSettings,
) -> Result<(), CliError> {
    let (id, old) = managed_room(client, room)?;
    let settings = edit(old.clone());
    if settings != old {
        client.write(Command::configure_room(id, &settings))?;
    }
    if settings.name != old.name {
        client.room_names.claim(&client.model, &settings.name, id);
    }
    match client.model.room(id).filter(|room| room.role.is_member()) {
        Some(room) => show(id, room, out),
        None => out.done("changed"),
    }
    Ok(())
}

fn delete(client: &mut Client, room: &str, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let (id, Room { settings, role, .. }) = joined_room(client, room)?;
    let name = room_label(&settings.name);
    // The cluster checks this too, but only after the question.
    if role != Role::Owner {
        return Err(CliError::Refused(format!("only an owner can delete {name}: `{CHAT} room leave {id}` leaves it")));
    }
    // Notices and deleted messages have numbers too, so this is an upper bound.
    let messages = count(client.model.conversations.get(&id).map_or(0, |found| found.last_number), "message");
    let contents = format!("{name} (id {id}) with up to {messages}, for {}", count(settings.size, "member"));
    if !yes {
        let loss = format!("this permanently deletes {contents}; `{CHAT} room archive {id}` would keep it readable");
        confirm(&loss, "delete it", &settings.name)?;
    }
    client.write(Command::delete_room(id, &settings))?;
    out.done(&format!("deleted {contents}"));
    Ok(())
}

/// Shows what would be lost, and fails unless the user types the name of the room.
fn confirm(loss: &str, action: &str, name: &str) -> Result<(), CliError> {
    confirm::by_typing(loss, action, "the name of the room", |typed| room_name(typed) == name)
}
