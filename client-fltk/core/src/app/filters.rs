//! The filters in the text of a search, such as `from:ann` or `in:"Cold room"` (docs/user/messages.md).

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::names::{collide, search_key};
use wire::search::QUOTES;

use crate::app::strings;
use crate::command::MessageSearch;
use crate::model::{Person, only};

/// A word that narrows a search down. Its value has no quotes, and is not empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Filter<'a> {
    /// Messages of the person with this name.
    From(&'a str),
    /// Messages in the conversation with this name.
    In(&'a str),
    /// Messages before this date.
    Before(&'a str),
    /// Messages after this date.
    After(&'a str),
    /// Messages of this date.
    On(&'a str),
    /// Messages with a file.
    HasFile,
    /// Pinned messages.
    Pinned,
}

/// One word of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Word<'a> {
    /// A word or a quoted phrase that the messages must contain.
    Term(&'a str),
    /// A whole filter.
    Filter(Filter<'a>),
    /// The name of a filter and its colon, without a value, as in `from: ann`.
    Unfinished(&'a str),
}

/// Why a filter cannot be added to a search.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FilterError {
    /// Its value is not a date.
    #[error("{}", strings::DATE_FORMAT.tr())]
    Date,
    /// The search already names another sender.
    #[error("{}", strings::ONE_SENDER.tr())]
    SecondSender,
    /// The search already names another conversation.
    #[error("{}", strings::ONE_CONVERSATION.tr())]
    SecondConversation,
}

impl<'a> Word<'a> {
    /// Classifies a word. Case makes no difference, because phone keyboards capitalize the first letter.
    #[must_use]
    pub fn parse(word: &'a str) -> Self {
        let Some((name, value)) = word.split_once(':') else { return Self::Term(word) };
        let value = value.trim_matches(QUOTES);
        let filter = match &*name.to_ascii_lowercase() {
            "from" => Filter::From(value),
            "in" => Filter::In(value),
            "before" => Filter::Before(value),
            "after" => Filter::After(value),
            "on" => Filter::On(value),
            "has" if ["file", "files"].contains(&value) => Filter::HasFile,
            "is" if value == "pinned" => Filter::Pinned,
            _ => return Self::Term(word),
        };
        let has_value = !value.trim_matches(['@', '#']).is_empty() && !value.starts_with(' ');
        if has_value { Self::Filter(filter) } else { Self::Unfinished(word) }
    }
}

/// The words of a text.
pub fn words(text: &str) -> impl Iterator<Item = Word<'_>> {
    split(text).map(Word::parse)
}

/// The text without its filters of one kind.
pub fn without(text: &str, is_of_kind: impl Fn(Filter<'_>) -> bool) -> String {
    let is_kept = |word: &&str| !matches!(Word::parse(word), Word::Filter(filter) if is_of_kind(filter));
    Vec::from_iter(split(text).filter(is_kept)).join(" ")
}

/// Splits a text at the white space that is not in quotes.
fn split(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let words = text.split(move |c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    words.filter(|word| !word.is_empty())
}

impl Filter<'_> {
    /// Narrows a search down. `id_of` finds the user or the conversation that a `from:` or an `in:` names.
    ///
    /// # Errors
    /// Those of `id_of`, and a [`FilterError`].
    pub fn apply<E: From<FilterError>>(
        self,
        search: &mut MessageSearch,
        id_of: impl FnOnce(Named<'_>) -> Result<u64, E>,
    ) -> Result<(), E> {
        let day = |date, later_days| strings::parse_day(date, later_days).ok_or(FilterError::Date);
        match self {
            Self::From(name) => set_once(&mut search.sender, id_of(Named::Sender(name))?, FilterError::SecondSender)?,
            Self::In(name) => {
                let id = id_of(Named::Conversation(name))?;
                set_once(&mut search.conversation, id, FilterError::SecondConversation)?;
            }
            Self::Before(date) => end_by(search, day(date, 0)?),
            Self::After(date) => search.since_ms = search.since_ms.max(day(date, 1)?),
            Self::On(date) => {
                search.since_ms = search.since_ms.max(day(date, 0)?);
                end_by(search, day(date, 1)?);
            }
            Self::HasFile => search.has_file = true,
            Self::Pinned => search.pinned = true,
        }
        Ok(())
    }
}

/// A name in a filter, as it was typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Named<'a> {
    /// The value of `from:`.
    Sender(&'a str),
    /// The value of `in:`.
    Conversation(&'a str),
}

/// The only one of these people whom `from:` can mean by a display name: by all of it, or else by some of its words.
pub fn sender_among<'p>(typed: &str, people: &'p [Person]) -> Option<&'p Person> {
    let typed_key = search_key(typed);
    let has_words = |person: &&Person| {
        let key = search_key(&person.nickname);
        typed_key.split(' ').all(|typed| key.split([' ', '-']).any(|word| word == typed))
    };
    // Somebody else with these words may be on the next page.
    let by_words = || only(people.iter().filter(has_words)).filter(|_| people.len() < PEOPLE_PER_REPLY_MAX);
    only(people.iter().filter(|person| collide(typed, &person.nickname))).or_else(by_words)
}

/// Sets an id of the request, in which 0 means any.
fn set_once(field: &mut u64, id: u64, conflict: FilterError) -> Result<(), FilterError> {
    if ![0, id].contains(field) {
        return Err(conflict);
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
