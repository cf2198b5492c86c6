//! The search in the sidebar, and the rows of its list.
//!
//! What the device knows is listed at once. What the servers find is added below, so no row moves when they answer.

use wire::limits::NAME_CHARS_MAX;
use wire::names::found_by;

use crate::app::base::{Destination, Output, Reply, Request, Screen};
use crate::app::calls::CallsPart;
use crate::app::composer::Composers;
use crate::app::context::Context;
use crate::app::describe::{conversations, people};
use crate::app::strings;
use crate::command::{Answer, Command, Failure, ListedRoom};
use crate::model::{Contact, Model, Person, Section};

/// People on one page of a search.
const PEOPLE_PAGE: u64 = 50;

/// Public rooms that the search asks for.
const ROOMS_MAX: u64 = 20;

/// People whom the device knows, and who are listed before the servers have answered.
const KNOWN_PEOPLE_MAX: usize = 10;

/// State of the sidebar.
#[derive(Debug, Default)]
pub struct Sidebar {
    /// True if it lists people only.
    shows_people: bool,
    pub(super) shows_only_unread: bool,
    search: Search,
}

/// The state of one search. Each change of the search text replaces it, so that results of an older text are never
/// shown.
#[derive(Debug, Default)]
struct Search {
    text: String,
    /// People whom the device knew when the search began.
    known: Vec<Person>,
    /// People whom the servers have found so far.
    found: Vec<Person>,
    /// Number of all people that match; `None` until the first page has come.
    total: Option<u64>,
    rooms: Vec<ListedRoom>,
    failure: Option<String>,
    people_request: Request,
    rooms_request: Request,
}

/// What the user does in the sidebar.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// The text in the search field has changed.
    Search(String),
    /// The user has pressed Enter in the search field.
    Submit,
    /// The user wants the next page of people.
    MorePeople,
    /// The user folds (true) or unfolds a section.
    Fold(Section, bool),
    /// The user turns the filter for unread conversations on or off.
    ToggleUnread,
    /// The user has chosen a row that leads elsewhere.
    Go(Destination),
}

/// Row of the list.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Listed<'a> {
    /// Conversation, by its id.
    Conversation(u64),
    /// The row that folds or unfolds the conversations below it.
    Section(SectionHead),
    /// Heading above what a search has found.
    Heading(&'static str),
    /// Person that a search has found.
    Person(&'a Person),
    /// Button for more people, with their number.
    More(u64),
    /// Public room that a search has found, and that the user is not in.
    Room(&'a ListedRoom),
    /// Button that searches the messages for this text.
    Messages(&'a str),
}

/// The row above a section.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SectionHead {
    /// The section below it.
    pub section: Section,
    /// True if the section lists only what needs attention.
    pub is_folded: bool,
    /// Number of conversations in the section.
    pub count: usize,
}

impl SectionHead {
    /// Name of the section.
    pub fn title(self) -> &'static str {
        match self.section {
            Section::Favourites => strings::FAVOURITES.tr(),
            Section::Rooms => strings::ROOMS.tr(),
            Section::People => strings::PEOPLE.tr(),
        }
    }
}

impl<'a> Listed<'a> {
    /// The input when the row is chosen; `None` for a heading.
    pub fn chosen(self) -> Option<Input> {
        Some(match self {
            Self::Conversation(id) => Input::Go(Destination::Conversation(id)),
            Self::Person(person) => Input::Go(Destination::Contact(Contact::Person(person.clone()))),
            Self::Room(room) => Input::Go(Destination::Screen(Screen::preview(room))),
            Self::More(_) => Input::MorePeople,
            Self::Section(head) => Input::Fold(head.section, !head.is_folded),
            Self::Messages(text) => Input::Go(Destination::SearchMessages(text.into())),
            Self::Heading(_) => return None,
        })
    }

    /// The row's person; `None` for a room and any other row.
    fn person(self, model: &'a Model) -> Option<&'a Person> {
        match self {
            Self::Conversation(id) => model.peer(id),
            Self::Person(person) => Some(person),
            Self::Room(_) | Self::Section(_) | Self::Heading(_) | Self::More(_) | Self::Messages(_) => None,
        }
    }

    /// Whether this is the row of the person or room with exactly the name that has this search key.
    fn is_named(self, key: &str, model: &'a Model) -> bool {
        match (self.person(model), self) {
            (Some(person), _) => found_by(&person.username) == key,
            (None, Self::Conversation(id)) => found_by(&model.title(id)) == key,
            (None, Self::Room(room)) => found_by(&room.settings.name) == key,
            (None, _) => false,
        }
    }

    /// Whether the typed text begins a word of the row's title, or of the names of its person.
    fn has_word_beginning_with(self, typed: &str, model: &'a Model) -> bool {
        let is_begun = |name: &str| people::begins_a_word(typed, name);
        match (self.person(model), self) {
            (Some(person), _) => is_begun(&person.username) || is_begun(&person.nickname),
            (None, Self::Conversation(id)) => is_begun(&model.title(id)),
            (None, Self::Room(room)) => is_begun(&room.settings.name),
            (None, _) => false,
        }
    }
}

impl Sidebar {
    /// Text in the search field.
    pub fn search_text(&self) -> &str {
        &self.search.text
    }

    pub(in crate::app) fn shows_people(&self) -> bool {
        self.shows_people
    }

    /// Ids of the people who were found, those of the last page first.
    pub(in crate::app) fn found_users(&self) -> impl Iterator<Item = u64> {
        self.search.known.iter().chain(&self.search.found).rev().map(|person| person.user)
    }

    /// Switches between conversations and people, and ends the search.
    pub(in crate::app) fn show(&mut self, shows_people: bool, model: &Model, out: &mut Output) {
        self.shows_people = shows_people;
        self.search(String::new(), model, out);
    }

    /// Empties the search field, so that the list shows everybody again.
    pub(in crate::app) fn end_search(&mut self, model: &Model, out: &mut Output) {
        if !self.search.text.is_empty() {
            self.search(String::new(), model, out);
        }
    }

    /// Handles an input. `composers` tell which conversations are listed because the user writes in them.
    pub(in crate::app) fn update(&mut self, input: Input, composers: &Composers, cx: Context<'_>, out: &mut Output) {
        match input {
            Input::Search(text) => self.search(text, cx.model, out),
            Input::Submit => SidebarView { sidebar: self, composers, calls: None, cx }.submit(out),
            Input::MorePeople if self.search.people_request.is_waiting() => {}
            Input::MorePeople => self.ask_people(out),
            Input::Fold(section, is_folded) => _ = out.send_quietly(Command::Fold(section, is_folded)),
            Input::ToggleUnread => self.shows_only_unread = !self.shows_only_unread,
            Input::Go(destination) => out.act(destination),
        }
    }

    fn search(&mut self, text: String, model: &Model, out: &mut Output) {
        self.search = Search { text, ..Search::default() };
        let has_text = !people::typed_name(&self.search.text).is_empty();
        if has_text {
            self.search.known = known_people(model, &self.search.text);
        }
        if has_text && !self.shows_people {
            let pattern = strings::pattern(&self.search.text);
            self.search.rooms_request.ask(Command::find_public_rooms(&pattern, 0, ROOMS_MAX), out);
        }
        if has_text || self.shows_people {
            self.ask_people(out);
        }
    }

    /// Requests the next page of people.
    fn ask_people(&mut self, out: &mut Output) {
        let pattern = strings::pattern(&self.search.text);
        let skip = self.search.found.len() as u64;
        self.search.people_request.ask(Command::find_people(&pattern, skip, PEOPLE_PAGE), out);
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply) {
        let search = &mut self.search;
        match search.people_request.claim(reply) {
            Some(Ok(Answer::People { people, total, .. })) => {
                search.found.extend(people);
                search.total = Some(total);
            }
            Some(Err(Failure::Offline(_))) => search.failure = Some(strings::SEARCH_OFFLINE.to_string()),
            Some(Err(failure)) => search.failure = Some(strings::failure(&failure)),
            Some(Ok(_)) | None => {}
        }
        if let Some(Ok(Answer::Rooms(rooms))) = search.rooms_request.claim(reply) {
            search.rooms = rooms.items;
        }
    }

    /// Repeats a search that has failed without a connection.
    pub(in crate::app) fn handle_connected(&mut self, model: &Model, out: &mut Output) {
        if self.search.failure.is_some() {
            self.search(self.search.text.clone(), model, out);
        }
    }
}

/// The people whom the device knows and who match, the one with exactly that user name first.
fn known_people(model: &Model, typed: &str) -> Vec<Person> {
    let pattern = people::pattern(typed);
    let key = found_by(people::typed_name(typed));
    let mut matching = Vec::from_iter(people::known(model).filter(|person| people::matches(person, &pattern)));
    matching.sort_by_cached_key(|person| (found_by(&person.username) != key, person.username.clone()));
    matching.into_iter().take(KNOWN_PEOPLE_MAX).cloned().collect()
}

/// The sidebar with everything that is needed to describe it.
#[derive(Debug, Clone, Copy)]
pub struct SidebarView<'a> {
    pub(in crate::app) sidebar: &'a Sidebar,
    pub(in crate::app) composers: &'a Composers,
    /// `None` where only the order of the rows matters, which calls do not change.
    pub(in crate::app) calls: Option<&'a CallsPart>,
    pub(in crate::app) cx: Context<'a>,
}

impl<'a> SidebarView<'a> {
    /// Text in the search field.
    pub fn search_text(self) -> &'a str {
        self.sidebar.search_text()
    }

    /// Ids of the conversations in the list without a search: those that have begun, and those in which the user is about
    /// to write.
    pub fn conversations(self) -> Vec<u64> {
        let is_listed =
            |&id: &u64| self.is_in_use(id) || (conversations::is_begun(self.cx.model, id) && !self.is_put_away(id));
        conversations::in_order(self.cx.model).into_iter().filter(is_listed).collect()
    }

    fn is_in_use(self, id: u64) -> bool {
        self.composers.get(id).is_some_and(|composer| composer.is_shown() || composer.has_content())
    }

    /// Whether a conversation appears only in search results, because it is hidden, has nothing unread, and has no
    /// draft.
    fn is_put_away(self, id: u64) -> bool {
        let model = self.cx.model;
        conversations::is_hidden(model, id) && !conversations::has_unread(model, id) && !self.is_in_use(id)
    }

    /// Rows of the list.
    pub fn listed(self) -> Vec<Listed<'a>> {
        let search = &self.sidebar.search;
        let text = search.text.trim();
        if self.sidebar.shows_people {
            return self.people(&[]);
        }
        if text.is_empty() {
            return self.in_sections();
        }
        let conversations = self.matching_conversations();
        let mut listed = Vec::from_iter(conversations.iter().copied().map(Listed::Conversation));
        let people = self.people(&conversations);
        if !people.is_empty() {
            listed.push(Listed::Heading(strings::PEOPLE.tr()));
            listed.extend(people);
        }
        // Rooms are listed below people. They appear only once the people have arrived, so that no row moves under the
        // pointer.
        if search.total.is_none() {
            return listed;
        }
        let is_new = |room: &&ListedRoom| !self.cx.model.conversations.contains_key(&room.conversation);
        let rooms = Vec::from_iter(search.rooms.iter().filter(is_new).map(Listed::Room));
        if !rooms.is_empty() {
            listed.push(Listed::Heading(strings::ROOMS.tr()));
            listed.extend(rooms);
        }
        if !search.rooms_request.is_waiting() {
            listed.push(Listed::Messages(text));
        }
        listed
    }

    fn matching_conversations(self) -> Vec<u64> {
        let model = self.cx.model;
        let pattern = people::pattern(&self.sidebar.search.text);
        let put_away = model.conversations.keys().copied().filter(|&id| self.is_put_away(id));
        let mut matching = self.conversations();
        matching.extend(put_away);
        matching.retain(|&id| model.fits(id, &pattern));
        // A person comes before the groups that are named after them.
        matching.sort_by_key(|&id| model.room(id).is_some() && model.title(id).contains(", "));
        matching
    }

    /// Rows of the people who were found, without those who have one of the `listed` conversations.
    fn people(self, listed: &[u64]) -> Vec<Listed<'a>> {
        let model = self.cx.model;
        let search = &self.sidebar.search;
        let is_known = |person: &&Person| search.known.iter().any(|known| known.user == person.user);
        let has_row = |person: &&Person| model.conversation_with(person.user).is_some_and(|it| listed.contains(&it.id));
        let all = search.known.iter().chain(search.found.iter().filter(|person| !is_known(person)));
        let others = all.filter(|person| person.user != model.me() && !has_row(person));
        let mut rows = Vec::from_iter(others.map(Listed::Person));
        let remaining = search.total.unwrap_or(0).saturating_sub(search.found.len() as u64);
        if remaining > 0 && !search.found.is_empty() {
            rows.push(Listed::More(remaining));
        }
        rows
    }

    /// Handles Enter: opens the row with exactly the typed name, or else the first row.
    ///
    /// If the servers have yet to say who has that name, a conversation opens anyway, and its composer checks the name before
    /// it sends. A row that matches only in the middle of a word is skipped in that case, because `al` is more likely the
    /// user name of somebody new than a search for "General".
    fn submit(self, out: &mut Output) {
        let model = self.cx.model;
        let search = &self.sidebar.search;
        let name = people::typed_name(&search.text);
        let key = found_by(name);
        let listed = self.listed();
        let exact = Vec::from_iter(listed.iter().copied().filter(|row| !key.is_empty() && row.is_named(&key, model)));
        let may_be_unknown_username =
            search.people_request.is_waiting() && !name.is_empty() && !name.contains(['*', '?']);
        let is_plausible = |row: &&Listed<'a>| !may_be_unknown_username || row.has_word_beginning_with(name, model);
        let first = exact.iter().chain(listed.iter().filter(is_plausible)).find_map(|row| match row.chosen()? {
            Input::Go(destination) => Some(destination),
            _ => None,
        });
        let has_all_people = search.total.is_some_and(|total| total <= search.found.len() as u64);
        let is_complete = has_all_people && !search.rooms_request.is_waiting();
        let has_person_of_that_name =
            people::with_display_name(listed.iter().filter_map(|row| row.person(model)), name).is_some();
        // A user name is unique, but anybody can give a room the name of a person.
        let is_certain = match exact[..] {
            [] => is_complete,
            [only] if only.person(model).is_some() => true,
            [_] => is_complete && !has_person_of_that_name,
            _ => false,
        };
        let needs_check = !is_certain && (1..=NAME_CHARS_MAX).contains(&name.chars().count());
        match first {
            Some(best @ (Destination::Conversation(_) | Destination::Contact(_))) if needs_check => {
                out.act(Destination::Guess { best: Box::new(best), name: name.to_owned() });
            }
            Some(destination) => out.act(destination),
            None if needs_check => out.act(Destination::Contact(Contact::Name(name.to_owned()))),
            None => {}
        }
    }

    /// Explanation in place of the list, if that is empty.
    pub fn why_empty(self) -> String {
        let search = &self.sidebar.search;
        if let Some(failure) = &search.failure {
            return failure.clone();
        }
        let why = match (self.sidebar.shows_people, search.text.is_empty()) {
            _ if search.people_request.is_waiting() || search.rooms_request.is_waiting() => strings::SEARCHING.tr(),
            (_, false) => strings::NO_MATCHES.tr(),
            (true, true) => strings::NOBODY_ELSE.tr(),
            (false, true) if !self.is_loaded() => strings::LOADING.tr(),
            (false, true) if self.shows_only_unread() && !self.is_new_user() => strings::NOTHING_UNREAD.tr(),
            (false, true) => strings::NO_CONVERSATIONS_YET.tr(),
        };
        why.to_owned()
    }

    /// Whether the list is empty because the user has no conversations, so that the first steps are offered.
    pub fn is_new_user(self) -> bool {
        let is_plain_list = !self.sidebar.shows_people && self.sidebar.search.text.is_empty();
        self.is_loaded() && is_plain_list && self.conversations().is_empty()
    }

    fn is_loaded(self) -> bool {
        self.cx.model.synced || self.cx.model.cursor > 0
    }
}
