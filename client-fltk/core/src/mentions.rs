//! Finds whom a text mentions among the people whom this device knows. The rule itself is in [`markup::mentions`].

pub use markup::mentions::{ALL, Mentions, SYNONYMS_OF_ALL};
use markup::mentions::{Audience, Candidate, is_mentionable};
use wire::limits::{MENTIONS_MAX, NAME_CHARS_MAX};
use wire::v2::item::MENTION_ALL;
use wire::v2::{Request, request};

use crate::command::Command;
use crate::format::{Formatted, MENTION_SIGNS, mention_signs};
use crate::model::{Model, is_orphaned};

/// The display name of a user, if a mention may use it: it is nobody else's, and has nothing that could be markup.
#[must_use]
pub fn display_name(model: &Model, user: u64) -> Option<&str> {
    let name = &*model.people.get(&user)?.nickname;
    (is_mentionable(name) && model.name(user) == name).then_some(name)
}

/// Those of `users` whom this device knows.
fn candidates<'m>(model: &'m Model, users: &[u64]) -> Vec<Candidate<'m>> {
    let known = users.iter().filter_map(|user| model.people.get(user));
    let candidate = |person: &'m crate::model::Person| Candidate {
        user: person.user,
        username: &person.username,
        display_name: display_name(model, person.user),
    };
    known.map(candidate).collect()
}

/// Requests for the members of a room whom a text may mention. The answers add them to the model, for [`find`].
pub fn lookups(conversation: u64, text: &str) -> impl Iterator<Item = Command> {
    mention_signs(text).take(MENTIONS_MAX).map(move |sign| {
        let name: String = text[sign.end..].chars().take_while(|c| c.is_alphanumeric()).take(NAME_CHARS_MAX).collect();
        Command::read(Request::Members(request::Members { conversation, pattern: &(name + "*"), ..Default::default() }))
    })
}

/// Request whose answer lists `user` if that is a member of the room. `user` must not be [`MENTION_ALL`].
#[must_use]
pub fn membership_check(conversation: u64, user: u64) -> Command {
    Command::read(Request::Members(request::Members { conversation, after: user - 1, limit: 1, ..Default::default() }))
}

/// The ids to send with a text; see [`resolve`].
#[must_use]
pub fn find(model: &Model, conversation: u64, text: &str, chosen: &[u64]) -> Vec<u64> {
    resolve(model, conversation, text, chosen).users
}

/// Finds whom a text mentions, and which of its words reach nobody. It can mention those who were `chosen` from a list,
/// the members of a direct conversation, and in a room everybody whom this device knows.
#[must_use]
pub fn resolve(model: &Model, conversation: u64, text: &str, chosen: &[u64]) -> Mentions {
    let Some(found) = model.conversations.get(&conversation).filter(|_| text.contains(MENTION_SIGNS)) else {
        return Mentions::default();
    };
    let is_room = found.room.is_some();
    let after_signs = mention_signs(text).flat_map(|sign| text[sign.end..].chars().take(NAME_CHARS_MAX));
    let possible_names = String::from_iter(after_signs).to_ascii_lowercase();
    let mut people = Vec::new();
    for person in model.people.values() {
        let user = person.user;
        let is_candidate = if is_room { !person.gone && !is_orphaned(user) } else { found.members.contains_key(&user) };
        if is_candidate {
            // Checking that a display name is unique is slow, so it is done only for the names that the text contains.
            let is_typed = possible_names.contains(&person.nickname.to_ascii_lowercase());
            let display_name = if is_typed { display_name(model, user) } else { None };
            people.push(Candidate { user, username: &person.username, display_name });
        }
    }
    let includes_all = found.room.as_ref().is_some_and(|room| room.may_address_all());
    Audience { chosen: candidates(model, chosen), people, includes_all }.find(text)
}

/// A message as it is shown, with its `mentions` marked, and by their display names.
#[must_use]
pub fn formatted(model: &Model, text: &str, mentions: &[u64]) -> Formatted {
    let mut formatted = Formatted::parse(text);
    let includes_all = mentions.contains(&MENTION_ALL);
    Audience { chosen: candidates(model, mentions), people: Vec::new(), includes_all }.mark(&mut formatted);
    formatted.rename_mentions(|user| display_name(model, user));
    formatted
}

/// The names that [`formatted`] depends on. They change as they are fetched.
#[must_use]
pub fn named(model: &Model, mentions: &[u64]) -> String {
    let mut names = String::new();
    if mentions.contains(&MENTION_ALL) {
        names.push_str(ALL);
    }
    for person in candidates(model, mentions) {
        names.push_str(person.username);
        names.push_str(person.display_name.unwrap_or_default());
    }
    names
}
