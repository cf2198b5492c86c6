//! The words of `chat search`, which may be filters such as `from:ann`, as in the search field of the other clients.

use client_core::app::filters::{self, Filter, FilterError, Named, Word};
use client_core::app::strings;
use client_core::command::MessageSearch;
use wire::v2::Code;

use crate::client::Client;
use crate::output::warn;
use crate::who::Who;
use crate::{CliError, room};

impl From<FilterError> for CliError {
    fn from(error: FilterError) -> Self {
        CliError::Usage(error.to_string())
    }
}

/// Sets the pattern of a search from the arguments, and adds the filters among them to those that the options have set.
///
/// An argument with spaces is an exact phrase, unless it has quotes or filters of its own.
pub(crate) fn apply(client: &mut Client, arguments: &[String], search: &mut MessageSearch) -> Result<(), CliError> {
    let mut terms = Vec::new();
    for argument in arguments {
        let words = Vec::from_iter(filters::words(argument));
        // The shell has removed the quotes of `in:"Sensor lab"`, so it looks like `'in:lab freezer'`.
        if words.len() > 1
            && let Word::Filter(filter @ (Filter::From(_) | Filter::In(_))) = Word::parse(argument)
        {
            match narrow(client, filter, search) {
                Ok(()) => continue,
                Err(CliError::RefusedWith(..)) => {}
                Err(error) => return Err(error),
            }
        }

        if words.iter().any(|word| matches!(word, Word::Unfinished(_))) {
            warn(strings::FILTER_WITHOUT_VALUE.tr());
        }
        if !words.iter().any(|word| matches!(word, Word::Filter(_))) {
            let is_phrase = argument.contains(' ') && !argument.contains('"');
            terms.push(if is_phrase { format!("\"{argument}\"") } else { argument.clone() });
            continue;
        }
        for word in words {
            match word {
                Word::Filter(filter) => narrow(client, filter, search)?,
                Word::Term(term) | Word::Unfinished(term) => terms.push(term.to_owned()),
            }
        }
    }
    search.pattern = terms.join(" ");
    Ok(())
}

fn narrow(client: &mut Client, filter: Filter<'_>, search: &mut MessageSearch) -> Result<(), CliError> {
    filter.apply(search, |named| match named {
        Named::Sender(name) => sender(client, name),
        Named::Conversation(name) => conversation(client, name),
    })
}

/// The user with this user name, or else the only one with it in their display name. `me` is the searching user.
fn sender(client: &mut Client, name: &str) -> Result<u64, CliError> {
    if name.eq_ignore_ascii_case("me") {
        return Ok(client.model.me());
    }
    let name = name.trim_prefix('@');
    match room::person(client, name) {
        Err(unknown @ CliError::RefusedWith(Code::NoSuchUser, _)) => {
            let people = client.users(name)?;
            filters::sender_among(name, &people).map(|person| person.user).ok_or(unknown)
        }
        found => found.map(|person| person.user),
    }
}

/// The conversation that `name` stands for as WHO. A bare name is that of a room if there is one, unless it
/// is also that of a direct conversation. It then means the room only if commands have used it for that room, because anybody
/// can add the user to a room that is named after a person.
fn conversation(client: &Client, name: &str) -> Result<u64, CliError> {
    let is_person =
        client.model.direct_typed(name).is_some() && client.room_names.in_use(&client.model, name).is_none();
    if Who::parse(name)? == Who::Person(name) && !is_person {
        match client.conversation(&format!("room:{name}")) {
            Err(CliError::RefusedWith(Code::NoSuchConversation, _)) => {}
            room => return room.map(|room| room.id),
        }
    }
    client.conversation(name).map(|found| found.id)
}
