//! The search for messages, and the jump to a date.

use wire::names::Pattern;

use super::super::state::{Field, Screen, Status};
use crate::app::{App, Cmd, Purpose, conversations, strings};
use crate::command::{Command, MessageSearch};
use crate::model::{Delta, Message, Model, Revision};

/// Splits the text of the search field into its words and its filters, such as `from:ann` or `in:"Cold room"`.
///
/// # Errors
/// A sentence about the first filter that names nobody, nothing or no date.
pub(in crate::app) fn parse(model: &Model, text: &str) -> Result<MessageSearch, String> {
    let (mut search, mut words, mut is_quoted) = (MessageSearch::default(), Vec::new(), false);
    let parts = text.split(|c: char| {
        is_quoted ^= c == '"';
        c == ' ' && !is_quoted
    });
    for part in parts.filter(|part| !part.is_empty()) {
        let (filter, value) =
            part.split_once(':').map_or(("", ""), |(filter, value)| (filter, value.trim_matches(['"', '@', '#'])));
        let day = |later_days| strings::parse_day(value, later_days).ok_or(strings::DATE_FORMAT);
        match filter {
            "from" | "in" | "before" | "after" | "on" if value.is_empty() => {}
            "from" => {
                let person = model.person_typed(value).map(|person| person.user);
                search.sender =
                    person.or((value == "me").then(|| model.me())).ok_or_else(|| strings::unknown_sender(&value))?;
            }
            "in" => {
                let (ids, pattern) = (conversations::in_order(model), Pattern::parse(value));
                let exact = ids.iter().find(|&&id| wire::names::collide(value, &model.title(id)));
                let found = exact.or_else(|| ids.iter().find(|&&id| model.fits(id, &pattern)));
                search.conversation = *found.ok_or_else(|| strings::unknown_conversation(&value))?;
            }
            "before" => search.until_ms = day(0)?.max(1),
            "after" => search.since_ms = day(1)?,
            "on" => (search.since_ms, search.until_ms) = (day(0)?, day(1)?),
            _ => words.push(part),
        }
    }
    search.pattern = words.join(" ").into();
    Ok(search)
}

/// The request for the first or the next part of the search on top; `None` if there is nothing to search for.
pub(super) fn request(app: &mut App, is_here: bool, is_next: bool) -> Option<Command> {
    let page = app.panel.pages.last_mut()?;
    app.panel.searched.clone_from(&page.filter);
    match parse(&app.model, &page.filter) {
        Ok(search) if search != MessageSearch::default() => {
            let here = app.chat.as_ref().filter(|_| is_here && search.conversation == 0).map(|chat| chat.id);
            let (conversation, before) =
                (here.unwrap_or(search.conversation), if is_next { page.listing.before } else { 0 });
            return Some(Command::Search(MessageSearch { conversation, before, ..search }));
        }
        Ok(_) => {}
        Err(why) => page.status = Some(Status::info(why)),
    }
    page.listing = Default::default();
    None
}

/// Keeps the hits on the screen from showing a text that was deleted or edited since.
pub(in crate::app) fn changed(app: &mut App, deltas: &[Delta]) {
    for page in app.panel.pages.iter_mut().filter(|page| !page.listing.hits.is_empty()) {
        for delta in deltas {
            match delta {
                Delta::Deleted { conversation, number } => {
                    page.listing.hits.retain(|(id, hit)| (id, &hit.number) != (conversation, number))
                }
                Delta::Revised {
                    conversation,
                    revision: Revision::Edited { number, text, .. } | Revision::Current(Message { number, text, .. }),
                } => {
                    let same =
                        page.listing.hits.iter_mut().filter(|(id, hit)| (id, &hit.number) == (conversation, number));
                    same.for_each(|(_, hit)| hit.text.clone_from(text));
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
pub(in crate::app) fn fail(app: &mut App, why: String) {
    if let Some(page) = app.panel.pages.last_mut().filter(|page| page.screen == Screen::Date) {
        page.status = Some(Status::error(why, Some(Field::Date)));
    }
}
