//! `chat admin policy`.

use client_core::admin::Setting;
use client_core::command::Command;
use serde_json::json;

use super::args::PolicyCommand;
use super::lookup;
use crate::client::Client;
use crate::output::{Output, warn};
use crate::{CliError, retention};

pub(super) fn run(command: PolicyCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    let PolicyCommand::Set { setting, value, room, yes } = command else { return get(client, out) };
    match (setting, room) {
        (Setting::MessageDays, room) => {
            let days = parse(setting, &value)?;
            let room = room.map(|room| lookup::room(client, &room)).transpose()?;
            retention::set(client, room.as_ref().map(|room| (room.conversation, &room.settings)), days, yes)?;
        }
        (_, Some(_)) => {
            return Err(CliError::Usage("--room applies only to message-days".to_owned()));
        }
        (Setting::DefaultRoom, None) if value != "0" => {
            let id = lookup::room(client, &value)?.conversation;
            client.write(Command::set_policy(setting, id))?;
        }
        (_, None) => _ = client.write(Command::set_policy(setting, parse(setting, &value)?))?,
    }
    out.done("changed");
    Ok(())
}

fn get(client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    let policy = retention::policy(client, 0, 0)?;
    if policy.stale {
        warn("this server reaches no majority, so these settings may be outdated");
    }
    let (mut object, mut lines) = (json!({"type": "policy"}), Vec::new());
    for setting in Setting::ALL {
        let value = policy.value(setting);
        let word = setting.named_values().iter().find(|named| named.1 == value).map(|named| named.0);
        object[setting.name().replace('-', "_")] = word.map_or_else(|| json!(value), |word| json!(word));
        let text = match (word, setting, value) {
            (Some(word), ..) => word.to_owned(),
            (None, Setting::DefaultRoom, 0) => "0 (none)".to_owned(),
            (None, Setting::DefaultRoom, id) => format!("#{id}"),
            (None, Setting::MessageDays | Setting::DeviceDays | Setting::FileQuotaMb, 0) => "0 (no limit)".to_owned(),
            (None, Setting::FileMaxMb, 0) => "0 (no files)".to_owned(),
            (None, ..) => value.to_string(),
        };
        lines.push(format!("{:<14} {text}", setting.name()));
    }
    out.either(&object, &lines.join("\n"));
    Ok(())
}

/// Parses a word or a number. The cluster checks its bounds.
fn parse(setting: Setting, text: &str) -> Result<u64, CliError> {
    let named = setting.named_values();
    let (value, expected) = match named {
        [] => (text.parse().ok(), "a number".to_owned()),
        _ => {
            let words: Vec<_> = named.iter().map(|named| named.0).collect();
            (named.iter().find(|named| named.0 == text).map(|named| named.1), format!("one of {}", words.join(", ")))
        }
    };
    value.ok_or_else(|| CliError::Usage(format!("{} is {expected}", setting.name())))
}
