//! `chat block`, `chat unblock`, `chat blocked` and `chat report`.

use std::io::{self, IsTerminal as _};

use admin_cli::Cluster as _;
use client_core::admin::SOLE_ADMIN_WARNING;
use client_core::app::strings;
use client_core::command::Command;
use client_core::model::{Attachment, Person};
use client_core::sanitize::for_line;
use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::{Request, request};

use crate::client::Client;
use crate::output::{Output, warn};
use crate::remote::Remote;
use crate::show::listed;
use crate::who::Who;
use crate::{CliError, confirm, json, room};

pub(crate) fn block(mut client: Client, name: &str, out: &mut Output) -> Result<(), CliError> {
    let person = room::person(&mut client, name.trim_prefix('@'))?;
    if person.user == client.model.me() {
        return Err(CliError::Refused("you cannot block yourself".to_owned()));
    }
    // Ask only on a terminal. Blocking can be undone, so scripts do not have to pass `--yes`.
    if io::stdin().is_terminal() && !out.json {
        confirm::by_yes(&strings::block_question(&for_line(&person.username)), "block them")?;
    }
    client.write(Command::block(person.user, true))?;
    out.done(&format!("blocked {}", for_line(&person.username)));
    Ok(())
}

pub(crate) fn unblock(mut client: Client, name: &str, out: &mut Output) -> Result<(), CliError> {
    let name = name.trim_prefix('@');
    // Look in the list of blocked users first. A deleted account stays in that list, but a search would not find it.
    let person = match blocked(&mut client)?.into_iter().find(|person| person.username == name) {
        Some(person) => person,
        None => room::person(&mut client, name)?,
    };
    client.write(Command::block(person.user, false))?;
    out.done(&format!("unblocked {}", for_line(&person.username)));
    Ok(())
}

pub(crate) fn list(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    let people = blocked(&mut client)?;
    client.warn_if_stale(client.model.link.stale);
    people.iter().for_each(|person| out.either(&json::person(person), &listed(&client.model.profile(person))));
    if people.is_empty() && !out.json {
        warn("you have blocked nobody");
    }
    Ok(())
}

/// Reports something to the administrators. If the first of `words` is a number, the message with that number is
/// reported, and otherwise the room or person `who`. The remaining words are the reason.
pub(crate) fn report(
    mut client: Client,
    who: &str,
    words: &[String],
    files: &[Attachment],
    out: &mut Output,
) -> Result<(), CliError> {
    let number = words.first().and_then(|first| first.trim_start_matches('#').parse::<u64>().ok());
    let reason = &words[usize::from(number.is_some())..].join(" ");
    let mut report =
        request::Report { reason, screenshots: files.iter().map(Attachment::wire).collect(), ..Default::default() };
    let user = if let (Who::Person(name), None) = (Who::parse(who)?, number) {
        report.user = room::person(&mut client, name)?.user;
        Some(report.user)
    } else {
        let found = client.conversation(who)?;
        report.conversation = found.id;
        report.number = number.unwrap_or(0);
        found.messages.get(&report.number).map(|message| message.sender)
    };
    let sole_admin = Remote::new(&mut client).policy(0, 0)?.sole_admin;
    client.write(Command::write(Request::Report(report), None))?;
    if user.map(|user| client.model.responsible_for(user)) == Some(sole_admin) {
        warn(SOLE_ADMIN_WARNING);
    }
    out.done("reported to the administrators");
    Ok(())
}

/// Fetches the people whom the user has blocked, sorted by user name.
fn blocked(client: &mut Client) -> Result<Vec<Person>, CliError> {
    let users = Vec::from_iter(client.model.blocked());
    for users in users.chunks(PEOPLE_PER_REPLY_MAX) {
        client.ask(Command::read(Request::People(request::People { users: users.to_vec() })))?;
    }
    let mut people: Vec<_> = users.iter().filter_map(|user| client.model.people.get(user)).cloned().collect();
    people.sort_by(|one, other| one.username.cmp(&other.username));
    Ok(people)
}
