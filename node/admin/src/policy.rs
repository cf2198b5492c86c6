//! `policy`.

use serde_json::json;
use wire::v2::admin::{Setting, shortens_retention};
use wire::v2::room::OwnedRoom;

use crate::args::PolicyCommand;
use crate::cluster::{Cluster, Rooms};
use crate::terminal::{Output, count, escaped, table};

/// Runs the command.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: PolicyCommand) -> Result<Output, C::Error> {
    if let PolicyCommand::Name { name } = command {
        cluster.rename(0, "", &name)?;
        return Ok(Output::line(json!({ "type": "done" }), &format!("The organisation is called {name}.")));
    }
    let rooms = cluster.rooms()?;
    let PolicyCommand::Set { setting, value, room, yes } = command else { return get(cluster, &rooms) };
    let room = room.map(|room| rooms.find(&room)).transpose().map_err(C::not_found)?;
    let value = match setting.named_values() {
        [] if setting == Setting::DefaultRoom && value != "0" => Some(rooms.find(&value).map_err(C::not_found)?.0),
        [] => value.parse().ok().filter(|&number| setting.accepts(number)),
        named => named.iter().find(|named| named.0 == value).map(|named| named.1),
    };
    let value = value.ok_or_else(|| C::usage(format!("{} must be {}", setting.name(), setting.accepted())))?;
    match (setting, room) {
        (Setting::MessageDays, _) => set_retention(cluster, room, value, yes)?,
        (_, None) => cluster.set_policy(setting, value, 0)?,
        (_, Some(_)) => return Err(C::usage("--room applies only to message-days".to_owned())),
    }
    let [name, value] = cells(setting, value, room.map(|(_, room)| room), &rooms);
    Ok(Output::line(json!({ "type": "done" }), &format!("{name} is {value} on all servers.")))
}

/// Sets the retention period of a room, or with `None` that of the cluster. It asks before it shortens the period.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn set_retention<C: Cluster>(
    cluster: &mut C,
    room: Option<(u64, &OwnedRoom)>,
    days: u64,
    yes: bool,
) -> Result<(), C::Error> {
    let id = room.map_or(0, |(id, _)| id);
    let policy = cluster.policy(days, id)?;
    if shortens_retention(room.map_or(policy.days, |(_, room)| room.days), days) {
        let place = room.map_or("all conversations".to_owned(), |(_, room)| format!("#{}", escaped(&room.name)));
        let messages = count(policy.count, "message");
        let period = count(days, "day");
        let consequences =
            format!("This permanently deletes {messages} in {place} now, and later each one that is {period} old.");
        cluster.confirm(&consequences, yes)?;
    }
    cluster.set_policy(Setting::MessageDays, days, id)
}

fn get<C: Cluster>(cluster: &mut C, rooms: &Rooms) -> Result<Output, C::Error> {
    let policy = cluster.policy(0, 0)?;
    let mut object = json!({ "type": "policy", "room_days": {} });
    let mut rows = Vec::new();
    for setting in Setting::ALL {
        let value = policy.value(setting);
        object[setting.name().replace('-', "_")] =
            if setting.named_values().is_empty() { value.into() } else { setting.display(value).to_string().into() };
        rows.push(cells(setting, value, None, rooms));
    }
    for (id, room) in rooms.0.iter().filter(|(_, room)| room.days != 0) {
        object["room_days"][id.to_string()] = room.days.into();
        rows.push(cells(Setting::MessageDays, room.days, Some(room), rooms));
    }
    Ok(Output { text: table(rows), objects: vec![object], ..Output::default() })
}

fn cells(setting: Setting, value: u64, room: Option<&OwnedRoom>, rooms: &Rooms) -> [String; 2] {
    let value = match (setting, value) {
        (Setting::DefaultRoom, 0) => "0 (none)".to_owned(),
        (Setting::DefaultRoom, id) => rooms.name(id),
        (Setting::FileMaxMb, 0) => "0 (no files)".to_owned(),
        (_, 0) if setting.named_values().is_empty() => "0 (no limit)".to_owned(),
        _ => setting.display(value).to_string(),
    };
    [room.map_or(setting.name().to_owned(), |room| format!("{} of {}", setting.name(), room.name)), value]
}
