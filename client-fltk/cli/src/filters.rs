//! The words of `chat search`, which may be filters such as `from:ann`, as in the search field of the other clients.

use client_core::app::strings;
use client_core::command::MessageSearch;
use wire::names::collide;
use wire::search::QUOTES;
use wire::v2::Code;

use crate::client::Client;
use crate::who::Who;
use crate::{CliError, room};

/// A word that narrows a search down.
#[derive(Debug, PartialEq, Eq)]
enum Filter<'a> {
    From(&'a str),
    In(&'a str),
    Before(&'a str),
    After(&'a str),
    On(&'a str),
    HasFile,
    Pinned,
}

impl<'a> Filter<'a> {
    fn parse(word: &'a str) -> Option<Self> {
        let (name, value) = word.split_once(':')?;
        let value = value.trim_matches(QUOTES);
        match &*name.to_ascii_lowercase() {
            _ if value.is_empty() || value.starts_with(' ') => None,
            "from" => Some(Filter::From(value)),
            "in" => Some(Filter::In(value)),
            "before" => Some(Filter::Before(value)),
            "after" => Some(Filter::After(value)),
            "on" => Some(Filter::On(value)),
            "has" if ["file", "files"].contains(&value) => Some(Filter::HasFile),
            "is" if value == "pinned" => Some(Filter::Pinned),
            _ => None,
        }
    }
}

/// Sets the pattern of a search from the arguments, and adds the filters among them to those that the options have set.
///
/// An argument with spaces is an exact phrase, unless it has quotes or filters of its own.
pub(crate) fn apply(client: &mut Client, arguments: &[String], search: &mut MessageSearch) -> Result<(), CliError> {
    let mut terms = Vec::new();
    for argument in arguments {
        let words = split(argument);
        // The shell has removed the quotes of `in:"Sensor lab"`, so it looks like `'in:lab freezer'`.
        if words.len() > 1
            && let Some(filter @ (Filter::From(_) | Filter::In(_))) = Filter::parse(argument)
        {
            match narrow(client, &filter, search) {
                Ok(()) => continue,
                Err(CliError::RefusedWith(..)) => {}
                Err(error) => return Err(error),
            }
        }

        if words.iter().all(|word| Filter::parse(word).is_none()) {
            let is_phrase = argument.contains(' ') && !argument.contains('"');
            terms.push(if is_phrase { format!("\"{argument}\"") } else { argument.clone() });
            continue;
        }
        for word in words {
            match Filter::parse(word) {
                Some(filter) => narrow(client, &filter, search)?,
                None => terms.push(word.to_owned()),
            }
        }
    }
    search.pattern = terms.join(" ");
    Ok(())
}

/// Splits a text at the white space that is not in quotes.
fn split(text: &str) -> Vec<&str> {
    let mut is_quoted = false;
    let words = text.split(|c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    words.filter(|word| !word.is_empty()).collect()
}

fn narrow(client: &mut Client, filter: &Filter<'_>, search: &mut MessageSearch) -> Result<(), CliError> {
    match *filter {
        Filter::From(name) => set_once(&mut search.sender, sender(client, name)?, "sender")?,
        Filter::In(name) => set_once(&mut search.conversation, conversation(client, name)?, "conversation")?,
        Filter::Before(date) => end_by(search, day(date, 0)?),
        Filter::After(date) => search.since_ms = search.since_ms.max(day(date, 1)?),
        Filter::On(date) => {
            search.since_ms = search.since_ms.max(day(date, 0)?);
            end_by(search, day(date, 1)?);
        }
        Filter::HasFile => search.has_file = true,
        Filter::Pinned => search.pinned = true,
    }
    Ok(())
}

/// Sets an id of the request, in which 0 means any.
fn set_once(field: &mut u64, id: u64, what: &str) -> Result<(), CliError> {
    if ![0, id].contains(field) {
        return Err(CliError::Usage(format!("a search can name only one {what}")));
    }
    *field = id;
    Ok(())
}

/// Moves the end of a search forward to `until_ms`. In the request, 0 means no end.
fn end_by(search: &mut MessageSearch, until_ms: u64) {
    if search.until_ms == 0 || until_ms < search.until_ms {
        search.until_ms = until_ms.max(1);
    }
}

fn day(date: &str, later_days: u64) -> Result<u64, CliError> {
    let invalid = || CliError::Usage(format!("{date:?} is not a date: expected year-month-day, such as 2026-01-31"));
    strings::parse_day(date, later_days).ok_or_else(invalid)
}

/// The user with this user name, or else the only one with it as a display name. `me` is the searching user.
fn sender(client: &mut Client, name: &str) -> Result<u64, CliError> {
    if name.eq_ignore_ascii_case("me") {
        return Ok(client.model.me());
    }
    let name = name.strip_prefix('@').unwrap_or(name);
    match room::person(client, name) {
        Err(unknown @ CliError::RefusedWith(Code::NoSuchUser, _)) => {
            let mut people = client.users(name)?;
            people.retain(|person| collide(name, &person.nickname));
            if let [person] = &people[..] { Ok(person.user) } else { Err(unknown) }
        }
        found => found.map(|person| person.user),
    }
}

/// The conversation that `name` stands for as WHO. A bare name is that of a room if there is one.
fn conversation(client: &Client, name: &str) -> Result<u64, CliError> {
    if Who::parse(name)? == Who::Person(name) {
        match client.conversation(&format!("room:{name}")) {
            Err(CliError::RefusedWith(Code::NoSuchConversation, _)) => {}
            room => return room.map(|room| room.id),
        }
    }
    client.conversation(name).map(|found| found.id)
}
