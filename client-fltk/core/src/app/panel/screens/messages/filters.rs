//! The text of the search for messages: words, and filters such as `from:ann` or `in:"Cold room"`.

use wire::names::{Pattern, collide};
use wire::search::QUOTES;

use crate::app::describe::conversations;
use crate::app::strings;
use crate::command::MessageSearch;
use crate::model::{Model, Person, only};

/// Why a text is not a valid query.
pub(super) enum Invalid {
    /// `from:` names a person whom this device does not know. A server may know them.
    Sender(String),
    /// The error message for a filter with an unknown conversation or an invalid date.
    Filter(String),
}

/// Splits a text into its words and its filters. `looked_up` are people whom a server has found for `from:`.
pub(super) fn parse(text: &str, looked_up: &[Person], model: &Model) -> Result<MessageSearch, Invalid> {
    let mut search = MessageSearch::default();
    let mut words = Vec::new();
    let mut is_quoted = false;
    let parts = text.split(|c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    for part in parts.filter(|part| !part.is_empty()) {
        let (filter, value) = part.split_once(':').unwrap_or_default();
        let value = value.trim_matches(QUOTES).trim_matches(['@', '#']);
        let day = |later_days| {
            strings::parse_day(value, later_days).ok_or_else(|| Invalid::Filter(strings::DATE_FORMAT.into()))
        };
        // Ignore case, because phone keyboards capitalize the first letter.
        match &*filter.to_ascii_lowercase() {
            "from" | "in" | "before" | "after" | "on" if value.is_empty() => {}
            "from" => search.sender = sender(value, looked_up, model).ok_or_else(|| Invalid::Sender(value.into()))?,
            "in" => {
                let found = conversation(value, model);
                search.conversation = found.ok_or_else(|| Invalid::Filter(strings::unknown_conversation(&value)))?;
            }
            "has" if ["file", "files"].contains(&value) => search.has_file = true,
            "is" if value == "pinned" => search.pinned = true,
            "before" => search.until_ms = day(0)?.max(1),
            "after" => search.since_ms = day(1)?,
            "on" => {
                search.since_ms = day(0)?;
                search.until_ms = day(1)?;
            }
            _ => words.push(part),
        }
    }
    search.pattern = words.join(" ");
    Ok(search)
}

/// The user with this user name, or else the only one of those `looked_up` who has it as a display name.
fn sender(name: &str, looked_up: &[Person], model: &Model) -> Option<u64> {
    let person = model
        .person_typed(name)
        .or_else(|| looked_up.iter().find(|person| collide(name, &person.username)))
        .or_else(|| only(looked_up.iter().filter(|person| collide(name, &person.nickname))));
    person.map(|person| person.user).or(name.eq_ignore_ascii_case("me").then(|| model.me()))
}

/// The conversation with this title, or else the first that a search for it finds.
fn conversation(title: &str, model: &Model) -> Option<u64> {
    let mut ids = conversations::in_order(model);
    ids.retain(|&id| !crate::model::is_provisional(id));
    let pattern = Pattern::parse(title);
    let exact = ids.iter().find(|&&id| collide(title, &model.title(id)));
    exact.or_else(|| ids.iter().find(|&&id| model.fits(id, &pattern))).copied()
}
