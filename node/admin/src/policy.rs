//! The `policy` command, which shows and changes the cluster's settings, such as the sign-up mode and message retention.

use serde_json::json;
use wire::v2::admin::{Setting, shortens_retention};
use wire::v2::meeting::{ID_PLACEHOLDER, check_url};
use wire::v2::room::OwnedRoom;

use crate::args::PolicyCommand;
use crate::cluster::{Cluster, Rooms, find_room};
use crate::terminal::{Output, count, escaped, table};

/// Runs a subcommand of `policy`, and returns what the program should print.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: PolicyCommand) -> Result<Output, C::Error> {
    match command {
        PolicyCommand::Get => show(cluster),
        PolicyCommand::Name { name } => {
            cluster.rename(0, "", &name)?;
            Ok(Output::line(json!({ "type": "done" }), &format!("The organisation is called {name}.")))
        }
        PolicyCommand::MeetingUrl { url: Some(url), .. } => set_meeting_url(cluster, &url),
        PolicyCommand::MeetingUrl { url: None, .. } => {
            cluster.set_meeting_url("")?;
            Ok(Output::line(json!({ "type": "done" }), "The meeting URL is removed."))
        }
        PolicyCommand::Set { setting, value, room, yes } => set(cluster, setting, &value, room.as_deref(), yes),
    }
}

fn set_meeting_url<C: Cluster>(cluster: &mut C, url: &str) -> Result<Output, C::Error> {
    check_url(url).map_err(|error| C::usage(error.to_string()))?;
    cluster.set_meeting_url(url)?;

    let mut text = format!("\"Start a meeting\" posts {url} from now on.");
    if !url.contains(ID_PLACEHOLDER) {
        text += " All meetings share this address. To give each its own, put {id} into it.";
    }
    Ok(Output::line(json!({ "type": "done" }), &text))
}

fn set<C: Cluster>(
    cluster: &mut C,
    setting: Setting,
    value: &str,
    room: Option<&str>,
    yes: bool,
) -> Result<Output, C::Error> {
    let rooms = cluster.rooms()?;
    let room = room.map(|room| find_room::<C>(&rooms, room)).transpose()?;
    let value = parse_value::<C>(setting, value, &rooms)?;
    let keeps_calls_off = match setting {
        Setting::DirectMessages => value != 0,
        Setting::Calls => value != 0 && cluster.policy(0, 0)?.direct_messages != 0,
        _ => false,
    };

    if setting == Setting::MessageDays {
        set_retention(cluster, room, value, yes)?;
    } else if room.is_some() {
        return Err(C::usage("--room applies only to message-days".to_owned()));
    } else {
        cluster.set_policy(setting, value, 0)?;
    }

    let requires_second_factor = setting == Setting::TwoFactor && value != 0;
    let [name, value] = cells(setting, value, room.map(|(_, room)| room), &rooms);
    let mut text = format!("{name} is {value} on all servers.");
    if requires_second_factor {
        text += " From now on, an administrator without two-factor authentication cannot administer. If you have none, \
                 run `chat two-factor on`.";
    }
    if keeps_calls_off {
        text += " Nobody can call while direct-messages is administrators, because a call leaves nothing that could be \
                 reported.";
    }
    Ok(Output::line(json!({ "type": "done" }), &text))
}

/// Converts the typed value of a setting into the number that the cluster stores. Depending on the setting, `text` is a
/// keyword, the name or id of a room, or a number.
fn parse_value<C: Cluster>(setting: Setting, text: &str, rooms: &Rooms) -> Result<u64, C::Error> {
    let value = match setting.named_values() {
        [] if setting == Setting::DefaultRoom && text != "0" => Some(find_room::<C>(rooms, text)?.0),
        [] => text.parse().ok().filter(|&number| setting.accepts(number)),
        keywords => keywords.iter().find(|(keyword, _)| *keyword == text).map(|&(_, number)| number),
    };
    value.ok_or_else(|| C::usage(format!("{} must be {}", setting.name(), setting.accepted())))
}

/// Sets the number of `days` for which messages are kept, in one room or, if `room` is `None`, in the whole cluster.
///
/// A shorter period deletes messages, so the user has to confirm it unless `yes` is true.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn set_retention<C: Cluster>(
    cluster: &mut C,
    room: Option<(u64, &OwnedRoom)>,
    days: u64,
    yes: bool,
) -> Result<(), C::Error> {
    let room_id = room.map_or(0, |(id, _)| id);
    let policy = cluster.policy(days, room_id)?;
    let current_days = room.map_or(policy.days, |(_, room)| room.days);

    if shortens_retention(current_days, days) {
        let place = room.map_or("all conversations".to_owned(), |(_, room)| format!("#{}", escaped(&room.name)));
        let messages = count(policy.count, "message");
        let period = count(days, "day");
        let consequences = format!(
            "This permanently deletes {messages} in {place} now, and later each one that is {period} old. Pinned messages are deleted too."
        );
        cluster.confirm(&consequences, yes)?;
    }
    cluster.set_policy(Setting::MessageDays, days, room_id)
}

/// Lists every setting of the cluster and the meeting URL, followed by the rooms that have their own retention period.
fn show<C: Cluster>(cluster: &mut C) -> Result<Output, C::Error> {
    let rooms = cluster.rooms()?;
    let policy = cluster.policy(0, 0)?;
    let mut object = json!({ "type": "policy", "room_days": {} });
    let mut rows = Vec::new();

    for setting in Setting::ALL {
        let value = policy.value(setting);
        let json_key = setting.name().replace('-', "_");
        object[json_key] =
            if setting.named_values().is_empty() { value.into() } else { setting.display(value).to_string().into() };

        let [name, mut shown] = cells(setting, value, None, &rooms);
        if setting == Setting::Calls && value != 0 && policy.direct_messages != 0 {
            shown += " (no effect while direct-messages is administrators)";
        }
        rows.push([name, shown]);
    }

    let meeting_url = Some(policy.meeting_url.as_str()).filter(|url| !url.is_empty());
    object["meeting_url"] = meeting_url.into();
    rows.push(["meeting-url".to_owned(), meeting_url.unwrap_or("none").to_owned()]);

    for (id, room) in rooms.0.iter().filter(|(_, room)| room.days != 0) {
        object["room_days"][id.to_string()] = room.days.into();
        rows.push(cells(Setting::MessageDays, room.days, Some(room), &rooms));
    }
    Ok(Output { text: table(rows), objects: vec![object], ..Output::default() })
}

/// Formats a setting's name and value for display. `room` is given if the setting applies to only that room.
fn cells(setting: Setting, value: u64, room: Option<&OwnedRoom>, rooms: &Rooms) -> [String; 2] {
    let name = match room {
        Some(room) => format!("{} of {}", setting.name(), room.name),
        None => setting.name().to_owned(),
    };
    let value = match (setting, value) {
        (Setting::DefaultRoom, 0) => "0 (none)".to_owned(),
        (Setting::DefaultRoom, id) => rooms.name(id),
        (Setting::FileMaxMb, 0) => "0 (no files)".to_owned(),
        (_, 0) if setting.named_values().is_empty() => "0 (no limit)".to_owned(),
        _ => setting.display(value).to_string(),
    };
    [name, value]
}
