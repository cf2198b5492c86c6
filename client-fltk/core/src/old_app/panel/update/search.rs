//! The search for messages, and the jump to a date.

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::names::{Pattern, collide};
use wire::search::{QUOTES, Query};
use wire::v2::event::OwnedEdited;
use wire::v2::item::is_mentioned;
use wire::v2::{Request, request};

use super::super::state::{Field, List, Page, Screen, Status};
use crate::command::{Command, MessageSearch};
use crate::format::Formatted;
use crate::model::Text;
use crate::model::{Delta, Message, MessageSource, Model, Person, Revision};
use crate::old_app::{App, Cmd, Purpose, conversations, strings};

/// Bytes of a hit that are shown before its first match, and in all.
const LEAD_BYTES: usize = 40;
const SNIPPET_BYTES: usize = 160;

/// Bytes of a message that a list shows.
const LISTED_BYTES: usize = 600;

/// Why the text of the search field is no search.
enum Invalid {
    /// `from:` has this name, which only a server may know.
    Sender(String),
    /// A sentence about a filter that names no conversation or no date.
    Filter(String),
}

/// Splits the text of the search field into its words and its filters, such as `from:ann` or `in:"Cold room"`.
fn parse(model: &Model, page: &Page) -> Result<MessageSearch, Invalid> {
    let (mut search, mut words, mut is_quoted) = (MessageSearch::default(), Vec::new(), false);
    let parts = page.filter.split(|c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    for part in parts.filter(|part| !part.is_empty()) {
        let (filter, value) = part.split_once(':').unwrap_or_default();
        let value = value.trim_matches(QUOTES).trim_matches(['@', '#']);
        let day = |later_days| {
            strings::parse_day(value, later_days).ok_or_else(|| Invalid::Filter(strings::DATE_FORMAT.into()))
        };
        // Phones begin with a capital.
        match &*filter.to_ascii_lowercase() {
            "from" | "in" | "before" | "after" | "on" if value.is_empty() => {}
            "from" => {
                search.sender =
                    sender(model, &page.listing.people, value).ok_or_else(|| Invalid::Sender(value.into()))?
            }
            "in" => {
                let (ids, pattern) = (conversations::in_order(model), Pattern::parse(value));
                let exact = ids.iter().find(|&&id| collide(value, &model.title(id)));
                let found = exact.or_else(|| ids.iter().find(|&&id| model.fits(id, &pattern)));
                search.conversation = *found.ok_or_else(|| Invalid::Filter(strings::unknown_conversation(&value)))?;
            }
            "has" if ["file", "files"].contains(&value) => search.has_file = true,
            "is" if value == "pinned" => search.pinned = true,
            "before" => search.until_ms = day(0)?.max(1),
            "after" => search.since_ms = day(1)?,
            "on" => (search.since_ms, search.until_ms) = (day(0)?, day(1)?),
            _ => words.push(part),
        }
    }
    search.pattern = words.join(" ");
    Ok(search)
}

/// The user with this user name, or else the only one of those `looked_up` who has it as a display name.
fn sender(model: &Model, looked_up: &[Person], name: &str) -> Option<u64> {
    let mut called = looked_up.iter().filter(|person| collide(name, &person.nickname));
    let person = model.person_typed(name).or_else(|| looked_up.iter().find(|person| collide(name, &person.username)));
    let person = person.or_else(|| called.next().filter(|_| called.next().is_none()));
    person.map(|person| person.user).or(name.eq_ignore_ascii_case("me").then(|| model.me()))
}

/// Handles the people that [`request()`] has looked up. Returns whether the search can go on.
pub(super) fn looked_up(model: &Model, page: &mut Page, people: Vec<Person>) -> bool {
    page.listing.people = people;
    let Err(Invalid::Sender(name)) = parse(model, page) else { return true };
    (page.status, page.listing) = (Some(Status::info(strings::unknown_sender(&name))), Default::default());
    false
}

/// The words in the search field.
pub(in crate::old_app::panel) fn query(model: &Model, page: &Page) -> Query {
    Query::parse(&parse(model, page).unwrap_or_default().pattern)
}

/// What a screen shows of a message.
pub(super) fn shown_text(screen: &Screen, query: &Query, source: &str) -> String {
    if matches!(screen, Screen::Search(_)) && *query != Query::default() {
        return snippet(query, source);
    }
    let text = Formatted::parse(&strings::with_files_described(source)).text;
    let end = text.floor_char_boundary(LISTED_BYTES);
    let words = Vec::from_iter(text[..end].split_whitespace()).join(" ").replace(crate::sanitize::is_direction, "");
    if end < text.len() { words + "…" } else { words }
}

/// The request for the part of a list below `before`. `open` is the id of the open conversation.
pub(super) fn list_request(list: &List, open: u64, before: u64) -> Command {
    let here = request::Search { conversation: open, before, ..Default::default() };
    Command::read(Request::Search(match *list {
        List::Pinned => request::Search { pinned: true, ..here },
        List::Files => request::Search { has_file: true, ..here },
        List::Replies(reply_to) => request::Search { reply_to, ..here },
        List::Mentions => request::Search { mentioned: true, conversation: 0, ..here },
        List::Preview(ref room) => request::Search { unjoined: true, conversation: room.conversation, ..here },
    }))
}

/// Whether changes add to the list on top, or unpin one of its messages.
pub(in crate::old_app) fn is_list_outdated(app: &App, deltas: &[Delta]) -> bool {
    let Some(Screen::Messages(list)) = app.panel.screen() else { return false };
    let is_open = |id: &u64| app.chat.as_ref().is_some_and(|chat| chat.id == *id);
    let is_listed =
        |number| app.panel.pages.iter().flat_map(|page| &page.listing.hits).any(|(_, hit)| hit.number == number);
    deltas.iter().any(|delta| match (list, delta) {
        (&List::Replies(number), Delta::Revised { conversation, revision: Revision::Annotated(it) }) => {
            is_open(conversation) && it.number == number
        }
        (List::Pinned, Delta::Revised { conversation, revision: Revision::Annotated(it) }) => {
            is_open(conversation) && it.pinned != is_listed(it.number)
        }
        (List::Files, Delta::Message { conversation, message, source: MessageSource::Stream }) => {
            is_open(conversation) && !message.files().is_empty()
        }
        (List::Mentions, Delta::Message { message, source: MessageSource::Stream, .. }) => {
            is_mentioned(&message.details().references.mentions, app.model.me())
        }
        _ => false,
    })
}

/// The part of a text around its first match, on one line. It has no marks, unless the match needs them.
fn snippet(query: &Query, source: &str) -> String {
    let shown = Formatted::parse(source).text;
    let text = if query.matches(&shown) { &shown } else { source };
    // Finding positions is slower than matching. So a long text is searched in pieces.
    let bound = |at: usize| text.floor_char_boundary(at);
    let piece = |start: usize| (bound(start), &text[bound(start)..bound(start + 3 * SNIPPET_BYTES)]);
    let mut pieces =
        (0..text.len()).step_by(2 * SNIPPET_BYTES).map(piece).filter(|(_, piece)| query.has_any_term(piece));
    let first = pieces.find_map(|(start, piece)| Some(start + query.hits(piece).first()?.start)).unwrap_or(0);
    // An attachment is shown from the start of its line, where its extension cannot be cut off.
    let line = &text[text[..first].rfind('\n').map_or(0, |end| end + 1)..];
    if line.starts_with("[file: ") && line.lines().next().is_some_and(|line| line.ends_with("B]")) {
        return strings::one_line(&crate::files::with_extensions_first(line));
    }
    let lead = bound(first.saturating_sub(LEAD_BYTES));
    let start = if lead == 0 { 0 } else { text[lead..first].find(' ').map_or(lead, |space| lead + space + 1) };
    let end = bound(start + SNIPPET_BYTES);
    let dots = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{}{}", dots(start > 0), strings::one_line(&text[start..end]), dots(end < text.len()))
}

/// The request for the first or the next part of the search on top, or for its sender; `None` if there is nothing to
/// search for.
pub(super) fn request(app: &mut App, is_here: bool, is_next: bool) -> Option<Command> {
    let page = app.panel.pages.last_mut()?;
    app.panel.searched.clone_from(&page.filter);
    match parse(&app.model, page) {
        Ok(search) if search != MessageSearch::default() => {
            let here = app.chat.as_ref().filter(|_| is_here && search.conversation == 0).map(|chat| chat.id);
            let (conversation, before) =
                (here.unwrap_or(search.conversation), if is_next { page.listing.before } else { 0 });
            return Some(Command::read(Request::Search(MessageSearch { conversation, before, ..search }.wire())));
        }
        Ok(_) => {}
        Err(Invalid::Sender(name)) => {
            return Some(Command::read(Request::Users(request::Users {
                pattern: &(name + "*"),
                skip: 0,
                limit: PEOPLE_PER_REPLY_MAX as u64,
            })));
        }
        Err(Invalid::Filter(why)) => page.status = Some(Status::info(why)),
    }
    page.listing = Default::default();
    None
}

/// Keeps the hits on the screen from showing a text that was deleted or edited since.
pub(in crate::old_app) fn changed(app: &mut App, deltas: &[Delta]) {
    for page in app.panel.pages.iter_mut().filter(|page| !page.listing.hits.is_empty()) {
        for delta in deltas {
            match delta {
                Delta::Deleted { conversation, number } => {
                    page.listing.hits.retain(|(id, hit)| (id, &hit.number) != (conversation, number))
                }
                Delta::Revised {
                    conversation,
                    revision:
                        Revision::Edited(OwnedEdited { number, text, .. })
                        | Revision::Current(Message { number, text: Text(text), .. }),
                } => {
                    let query = query(&app.model, page);
                    let same =
                        page.listing.hits.iter_mut().filter(|(id, hit)| (id, &hit.number) == (conversation, number));
                    same.for_each(|(_, hit)| hit.text = shown_text(&page.screen, &query, text).into());
                }
                _ => {}
            }
        }
    }
}

/// Jumps to the date in the field.
pub(super) fn jump_to_typed(app: &mut App) -> Vec<Cmd> {
    match app.panel.pages.last().and_then(|page| strings::parse_day(&page.filter, 0)) {
        Some(time_ms) => jump_to(app, time_ms),
        None => {
            fail(app, strings::DATE_FORMAT.to_owned());
            Vec::new()
        }
    }
}

pub(super) fn jump_to(app: &App, time_ms: u64) -> Vec<Cmd> {
    Vec::from_iter(
        app.chat
            .as_ref()
            .map(|chat| Cmd::Ask(Command::Locate { conversation: chat.id, time_ms }, Purpose::Locating(chat.id))),
    )
}

/// Shows why the jump to a date has failed.
pub(in crate::old_app) fn fail(app: &mut App, why: String) {
    if let Some(page) = app.panel.pages.last_mut().filter(|page| page.screen == Screen::Date) {
        page.status = Some(Status::error(why, Some(Field::Date)));
    }
}
