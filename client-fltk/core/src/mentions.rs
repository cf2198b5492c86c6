//! Finds whom a text mentions. Nodes never read the text: the ids travel beside it.

use wire::limits::{MENTIONS_MAX, NAME_CHARS_MAX};
use wire::v2::item::MENTION_ALL;
use wire::v2::{Request, request};

use crate::command::Command;
use crate::format::{Formatted, mention_starts};
use crate::model::{Model, is_orphaned};

/// What follows the `@` that mentions everybody in a room.
pub const ALL: &str = "all";

/// The user name that follows `@`, or [`ALL`], for each of `users` whom this device knows.
fn names(model: &Model, users: impl IntoIterator<Item = u64>) -> Vec<(u64, &str)> {
    let name = |user| if user == MENTION_ALL { Some(ALL) } else { Some(&*model.people.get(&user)?.username) };
    users.into_iter().filter_map(|user| Some((user, name(user)?))).collect()
}

/// The display name of a user, if a mention may use it: it is nobody else's, and has nothing that could be markup.
#[must_use]
pub fn display_name(model: &Model, user: u64) -> Option<&str> {
    let name = &*model.people.get(&user)?.nickname;
    let is_plain = name.chars().all(|c| c.is_alphanumeric() || " -'".contains(c));
    // `@All Stars` would notify everybody.
    let is_all = name.split([' ', '-', '\'']).next().is_some_and(|word| word.eq_ignore_ascii_case(ALL));
    (is_plain && !is_all && model.name(user) == name).then_some(name)
}

/// Like [`names`], followed by the display names.
fn both_names<'m>(model: &'m Model, users: &[u64]) -> Vec<(u64, &'m str)> {
    let shown = users.iter().filter_map(|&user| Some((user, display_name(model, user)?)));
    names(model, users.iter().copied()).into_iter().chain(shown).collect()
}

/// Requests for the members of a room whom a text may mention. The answers add them to the model, for [`find`].
pub fn lookups(conversation: u64, text: &str) -> impl Iterator<Item = Command> {
    mention_starts(text).take(MENTIONS_MAX).map(move |start| {
        let name: String = text[start + 1..].chars().take_while(|c| c.is_alphanumeric()).take(NAME_CHARS_MAX).collect();
        Command::read(Request::Members(request::Members { conversation, pattern: &(name + "*"), ..Default::default() }))
    })
}

/// The ids to send with a text. Those who were `chosen` from a list come first, so that a longer name of somebody else
/// cannot take their place. Then come all whom this device knows, or in a direct conversation its members.
#[must_use]
pub fn find(model: &Model, conversation: u64, text: &str, chosen: &[u64]) -> Vec<u64> {
    let Some(found) = model.conversations.get(&conversation) else { return Vec::new() };
    if !text.contains('@') {
        return Vec::new();
    }
    let people = model.people.values().filter(|person| !person.gone && !is_orphaned(person.user));
    let known = match found.room {
        Some(_) => names(model, [MENTION_ALL].into_iter().chain(people.map(|person| person.user))),
        None => names(model, found.members.keys().copied()),
    };
    let mut formatted = Formatted::parse(text);
    let mut mentions = formatted.mark_mentions(&both_names(model, chosen));
    // Display names come last, so that "sam please" cannot take a mention away from sam.
    let is_typed = |user: &u64| model.people.get(user).is_some_and(|person| text.contains(&person.nickname));
    let shown = both_names(model, &Vec::from_iter(known.iter().map(|&(user, _)| user).filter(is_typed)));
    for user in [known, shown].iter().flat_map(|names| formatted.mark_mentions(names)) {
        if !mentions.contains(&user) {
            mentions.push(user);
        }
    }
    mentions.truncate(MENTIONS_MAX);
    mentions
}

/// A message as it is shown, with its `mentions` marked, and by their display names.
#[must_use]
pub fn formatted(model: &Model, text: &str, mentions: &[u64]) -> Formatted {
    let mut formatted = Formatted::parse(text);
    formatted.mark_mentions(&both_names(model, mentions));
    formatted.rename_mentions(|user| display_name(model, user));
    formatted
}

/// The names that [`formatted`] depends on. They change as they are fetched.
#[must_use]
pub fn named(model: &Model, mentions: &[u64]) -> String {
    both_names(model, mentions).into_iter().map(|(_, name)| name).collect()
}
