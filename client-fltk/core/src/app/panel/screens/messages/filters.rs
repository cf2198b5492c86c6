//! Turns the text of the search for messages into a request.

use wire::names::{Pattern, collide};

use crate::app::describe::conversations;
use crate::app::filters::{self, FilterError, Named, Word};
use crate::app::strings;
use crate::command::MessageSearch;
use crate::model::{Model, Person};

/// Why a text is not a valid query.
pub(super) enum Invalid {
    /// `from:` names a person whom this device does not know. A server may know them.
    Sender(String),
    /// The error message for any other filter.
    Filter(String),
}

impl From<FilterError> for Invalid {
    fn from(error: FilterError) -> Self {
        Self::Filter(error.to_string())
    }
}

/// Splits a text into its words and its filters. `looked_up` are people whom a server has found for `from:`, and `picked`
/// is a title with the conversation that the user means by it.
pub(super) fn parse(
    text: &str,
    looked_up: &[Person],
    picked: Option<&(String, u64)>,
    model: &Model,
) -> Result<MessageSearch, Invalid> {
    let id_of = |named: Named<'_>| match named {
        Named::Sender(typed) => {
            let name = typed.trim_matches('@');
            sender(name, looked_up, model).ok_or_else(|| Invalid::Sender(name.into()))
        }
        Named::Conversation(typed) if let Some(&(_, id)) = picked.filter(|(title, _)| title == typed) => Ok(id),
        Named::Conversation(typed) => {
            let title = typed.trim_matches(['@', '#']);
            conversation(title, model).ok_or_else(|| Invalid::Filter(strings::unknown_conversation(&title)))
        }
    };
    let mut search = MessageSearch::default();
    let mut terms = Vec::new();
    for word in filters::words(text) {
        match word {
            Word::Term(term) => terms.push(term),
            Word::Filter(filter) => filter.apply(&mut search, id_of)?,
            Word::Unfinished(_) => {}
        }
    }
    search.pattern = terms.join(" ");
    Ok(search)
}

/// A hint for a text such as `from: ann`, which searches for the word "ann".
pub(super) fn hint(text: &str) -> Option<&'static str> {
    let mut from_unfinished = filters::words(text).skip_while(|word| !matches!(word, Word::Unfinished(_)));
    from_unfinished.nth(1).map(|_| strings::FILTER_WITHOUT_VALUE.tr())
}

/// The user with this user name, or else the only one of those `looked_up` who has it in their display name.
fn sender(name: &str, looked_up: &[Person], model: &Model) -> Option<u64> {
    let person = model
        .person_typed(name)
        .or_else(|| looked_up.iter().find(|person| collide(name, &person.username)))
        .or_else(|| filters::sender_among(name, looked_up));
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
