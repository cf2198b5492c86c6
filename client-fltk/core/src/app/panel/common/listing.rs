//! A list that is fetched in pages, perhaps for a search text.

use wire::names::Pattern;

use crate::admin::{self, AccountInfo, Invitation, Report};
use crate::app::base::{LoadFailure, Output, Reply, Requests};
use crate::app::describe::people;
use crate::app::panel::form::FormField;
use crate::app::panel::page::{Event, List, Press, Row};
use crate::app::strings;
use crate::command::{Answer, Command, ListedMember, ListedRoom};
use crate::model::Person;
use crate::model::alarm::RollCallSummary;

/// Items on one page of most lists.
pub(in crate::app::panel) const PAGE: u64 = 50;

/// Builds the request for the next page, from the search pattern and the items fetched so far.
type Query<T> = Box<dyn Fn(&str, &[T]) -> Command>;

/// A paged list of items from the servers. Its items always match the current search text, and a reply never moves an
/// item that is already shown.
pub(in crate::app::panel) struct Listing<T> {
    query: Query<T>,
    filter: String,
    items: Vec<T>,
    total: u64,
    has_more: bool,
    failure: Option<LoadFailure>,
    request: Requests<Part>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    First,
    Next,
}

impl<T: Item> Listing<T> {
    pub(in crate::app::panel) fn new(query: impl Fn(&str, &[T]) -> Command + 'static) -> Self {
        let query = Box::new(query);
        let request = Requests::default();
        Self { query, filter: String::new(), items: Vec::new(), total: 0, has_more: false, failure: None, request }
    }

    pub(in crate::app::panel) fn items(&self) -> &[T] {
        &self.items
    }

    pub(in crate::app::panel) fn filter(&self) -> &str {
        &self.filter
    }

    /// Number of items on all pages, if the server counts them.
    pub(in crate::app::panel) fn total(&self) -> u64 {
        self.total
    }

    pub(in crate::app::panel) fn has_more(&self) -> bool {
        self.has_more
    }

    pub(in crate::app::panel) fn is_loading(&self) -> bool {
        self.request.is_waiting()
    }

    /// Whether the items are the servers' answer for the present search text.
    pub(in crate::app::panel) fn is_current(&self) -> bool {
        !self.is_loading() && self.failure.is_none()
    }

    pub(in crate::app::panel) fn search_field(&self, hint: &'static str) -> FormField {
        FormField::search(hint, &self.filter)
    }

    /// Adds rows for the state of the list (failed, loading, empty, or more pages) to the rows of its items.
    pub(in crate::app::panel) fn rows(&self, entries: impl IntoIterator<Item = Row>, if_empty: &str) -> Vec<Row> {
        let more = self.has_more.then(|| Event::LoadMore.into());
        list_rows(entries, self.is_loading(), self.failure.as_ref(), more, if_empty)
    }
}

/// Completes the entries of a list with its state: failed, loading, empty, or with further pages that a press on `more`
/// fetches.
pub(in crate::app::panel) fn list_rows(
    entries: impl IntoIterator<Item = Row>,
    is_loading: bool,
    failure: Option<&LoadFailure>,
    more: Option<Press>,
    if_empty: &str,
) -> Vec<Row> {
    let mut rows = Vec::from_iter(entries);
    match (failure, more) {
        (Some(failure), _) => rows.extend(Row::failure(failure)),
        (None, _) if rows.is_empty() && is_loading => rows.push(Row::text(strings::LOADING.tr())),
        (None, Some(more)) => rows.push(Row::link(strings::SHOW_MORE.tr(), more)),
        (None, None) if rows.is_empty() => rows.push(Row::text(if_empty)),
        (None, None) => {}
    }
    rows
}

impl<T: Item> List for Listing<T> {
    fn reload(&mut self, out: &mut Output) {
        self.failure = None;
        self.request.replace((self.query)(&strings::pattern(&self.filter), &[]), Part::First, out);
    }

    fn load_more(&mut self, out: &mut Output) {
        if self.has_more && !self.is_loading() {
            self.request.replace((self.query)(&strings::pattern(&self.filter), &self.items), Part::Next, out);
        }
    }

    fn set_filter(&mut self, text: String, out: &mut Output) {
        // If the search text was only extended, the items that still match are the first results of the new search, so
        // they stay and nothing flickers. After any other change they are dropped, because the reply would move them.
        let pattern = people::pattern(&text);
        let is_narrower = text.starts_with(&self.filter) && !text.contains(['*', '?']);
        self.items.retain(|item| is_narrower && item.matches(&pattern));
        self.has_more = false;
        self.filter = text;
        self.reload(out);
    }

    fn handle_reply(&mut self, reply: &mut Reply) {
        let Some((part, outcome)) = self.request.claim(reply) else { return };
        if part == Part::First {
            self.items.clear();
        }
        match outcome.map(|answer| T::batch(answer, self.items.len())) {
            Ok(Some(Batch { items, total, has_more })) => {
                self.items.extend(items);
                self.total = total;
                self.has_more = has_more;
            }
            Ok(None) => self.has_more = false,
            Err(failure) => self.failure = Some(LoadFailure::new(&failure)),
        }
    }
}

/// One page of a list.
pub(in crate::app::panel) struct Batch<T> {
    items: Vec<T>,
    total: u64,
    has_more: bool,
}

impl<T> From<admin::Page<T>> for Batch<T> {
    fn from(page: admin::Page<T>) -> Self {
        Self { items: page.items, total: 0, has_more: page.more }
    }
}

/// What a [`Listing`] can hold.
pub(in crate::app::panel) trait Item: Sized {
    /// Extracts the page of items from an answer. `skipped` is the number of items on earlier pages. Returns `None` for
    /// another kind of answer.
    fn batch(answer: Answer, skipped: usize) -> Option<Batch<Self>>;

    /// Whether the servers would find the item. Only a list with a search field needs this.
    fn matches(&self, _pattern: &Pattern) -> bool {
        false
    }
}

impl Item for Person {
    fn batch(answer: Answer, skipped: usize) -> Option<Batch<Self>> {
        let Answer::People { people, total, .. } = answer else { return None };
        Some(Batch { has_more: ((skipped + people.len()) as u64) < total, items: people, total })
    }

    fn matches(&self, pattern: &Pattern) -> bool {
        people::matches(self, pattern)
    }
}

impl Item for ListedMember {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        let Answer::Members { members, total, more, .. } = answer else { return None };
        Some(Batch { items: members, total, has_more: more })
    }

    fn matches(&self, pattern: &Pattern) -> bool {
        people::matches(&self.person, pattern)
    }
}

impl Item for ListedRoom {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        if let Answer::Rooms(page) = answer { Some(page.into()) } else { None }
    }

    fn matches(&self, pattern: &Pattern) -> bool {
        pattern.matches(&self.settings.name)
    }
}

impl Item for AccountInfo {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        if let Answer::Accounts(page) = answer { Some(page.into()) } else { None }
    }

    fn matches(&self, pattern: &Pattern) -> bool {
        people::matches(&self.person, pattern)
    }
}

impl Item for Invitation {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        if let Answer::Invitations(page) = answer { Some(page.into()) } else { None }
    }
}

impl Item for Report {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        if let Answer::Reports(page) = answer { Some(page.into()) } else { None }
    }
}

impl Item for RollCallSummary {
    fn batch(answer: Answer, _: usize) -> Option<Batch<Self>> {
        let Answer::RollCalls(list) = answer else { return None };
        Some(Batch { items: list.roll_calls, total: 0, has_more: list.more })
    }
}
