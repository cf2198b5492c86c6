//! Finding a person by a typed name, and what menus offer about one.

use wire::names::{Pattern, found_by};
use wire::v2::item::MENTION_ALL;
use wire::v2::request::Block;

use super::conversations::is_on_cluster;
use crate::app::base::{Action, Reportable, Screen};
use crate::app::strings;
use crate::command::Command;
use crate::model::{Message, Model, Person, is_orphaned};

/// A name as it was typed into a search field, without the spaces around it and a leading `@`.
pub fn typed_name(typed: &str) -> &str {
    typed.trim().trim_start_matches('@')
}

/// The pattern that a search field stands for. It matches what the servers find for [`strings::pattern`].
pub fn pattern(typed: &str) -> Pattern {
    Pattern::parse(typed_name(typed))
}

/// Whether a search finds a person.
pub fn matches(person: &Person, pattern: &Pattern) -> bool {
    pattern.matches(&person.username) || pattern.matches(&person.nickname)
}

/// Whether a word of `name` begins with the typed text: `al` begins a word of "Alice" and "team-alpha", but not of "General".
pub(in crate::app) fn begins_a_word(typed: &str, name: &str) -> bool {
    let key = found_by(typed);
    let name = found_by(name);
    name.match_indices(&key).any(|(start, _)| !name[..start].ends_with(char::is_alphanumeric))
}

/// The person whose user name was typed.
pub fn with_username<'p>(people: impl IntoIterator<Item = &'p Person>, typed: &str) -> Option<&'p Person> {
    let key = found_by(typed_name(typed));
    people.into_iter().find(|person| found_by(&person.username) == key)
}

/// Somebody whose display name was typed. Anybody can take any display name, so this is never more than a suggestion.
pub fn with_display_name<'p>(people: impl IntoIterator<Item = &'p Person>, typed: &str) -> Option<&'p Person> {
    let key = found_by(typed_name(typed));
    people.into_iter().find(|person| found_by(&person.nickname) == key)
}

/// The people whom this device knows and who can be written to, without the user.
pub fn known(model: &Model) -> impl Iterator<Item = &Person> {
    let is_reachable = |person: &&Person| !person.gone && !is_orphaned(person.user) && !person.is_webhook();
    model.people.values().filter(is_reachable).filter(|person| person.user != model.me())
}

/// The user as a person, who is the recipient of notes to self; `None` if nobody is logged in.
pub(in crate::app) fn me(model: &Model) -> Option<Person> {
    let account = model.account.as_ref()?;
    Some(Person {
        user: account.user,
        username: account.username.clone(),
        nickname: account.nickname.clone(),
        ..Person::default()
    })
}

/// The action for a click on the name of a user; `None` for `@all`.
pub fn show_card(user: u64) -> Option<Action> {
    (user != MENTION_ALL).then(|| Screen::Person(user).into())
}

/// Label and action that block or unblock a user; `None` if that is not possible.
pub fn toggle_block(model: &Model, user: u64) -> Option<(&'static str, Action)> {
    let has_account = model.people.get(&user).is_some_and(|person| !person.gone);
    let user = if model.record(Block::TABLE, user) == 0 { model.responsible_for(user) } else { user };
    if is_orphaned(user) {
        return None;
    }
    if model.is_blocked(user) {
        return Some((strings::UNBLOCK.tr(), Action::Send(Command::block(user, false))));
    }
    (has_account && user != model.me()).then(|| (strings::BLOCK.tr(), Screen::Block(user).into()))
}

/// The screen that reports a message of the open conversation; `None` if it cannot be reported.
pub fn report(model: &Model, conversation: u64, message: &Message) -> Option<Screen> {
    let is_others = !message.deleted && message.author().is_some_and(|author| author != model.me());
    (is_others && is_on_cluster(conversation)).then_some(Screen::Report(Reportable::Message(message.number)))
}

/// The screen that reports a user's newest message in the open conversation, if one is in memory.
pub fn report_newest(model: &Model, conversation: u64, user: u64) -> Option<Screen> {
    let messages = model.conversations.get(&conversation)?.messages.values();
    messages.rev().filter(|message| message.sender == user).find_map(|message| report(model, conversation, message))
}

/// The name of the person or room that a message in the outbox is for.
pub fn recipient_name(model: &Model, to: &crate::model::Target) -> String {
    use crate::model::Target;
    match (model.conversation_of(to), to) {
        (Some(id), _) | (None, &Target::Conversation(id)) => model.title(id),
        (None, Target::Username(username) | Target::Account { username, .. }) => format!("@{username}"),
    }
}
