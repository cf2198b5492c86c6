//! Retention periods of the cluster and of rooms.

use client_core::admin::{Policy, Setting, shortens_retention};
use client_core::command::{Answer, Command};
use client_core::model::RoomSettings;
use wire::v2::{Request, request};

use crate::client::{Client, unexpected_answer};
use crate::show::{count, room_label};
use crate::{CliError, confirm};

/// Reads the policy, and counts the messages that are older than `days` in a room, or with 0 in all conversations.
pub(crate) fn policy(client: &mut Client, days: u64, conversation: u64) -> Result<Policy, CliError> {
    match client.ask(Command::read(Request::Policy(request::Policy { days, conversation })))? {
        Answer::Policy(policy) => Ok(policy),
        _ => Err(unexpected_answer()),
    }
}

/// Sets the period of a room, or with `None` that of the cluster. Unless `yes`, it asks before it shortens the period.
pub(crate) fn set(
    client: &mut Client,
    room: Option<(u64, &RoomSettings)>,
    days: u64,
    yes: bool,
) -> Result<(), CliError> {
    let policy = policy(client, days, room.map_or(0, |(id, _)| id))?;
    if policy.stale {
        let text = "nothing was changed: no majority answers, so the messages that this deletes cannot be counted";
        return Err(CliError::Unreachable(text.to_owned()));
    }
    let (old_days, place, command) = match room {
        Some((id, room)) => (room.days, room_label(&room.name), Command::set_room_days(id, days)),
        None => {
            let setting = Setting::MessageDays;
            (policy.value(setting), "all conversations".to_owned(), Command::set_policy(setting, days))
        }
    };
    if shortens_retention(old_days, days) && !yes {
        let (messages, period) = (count(policy.count, "message"), count(days, "day"));
        let loss =
            format!("this permanently deletes {messages} in {place} now, and later each one that is {period} old");
        confirm::by_yes(&loss, "set the period")?;
    }
    client.write(command).map(drop)
}
