//! The screens that list messages: search hits, pins, files, replies, mentions, and a room before joining it.

use super::super::state::{Change, Input, List, Page};
use super::super::update::search;
use super::{Row, RowKind, with_state};
use crate::model::{Conversation, Message};
use crate::old_app::chat::RowId;
use crate::old_app::{App, Avatar, Msg, messages, rooms, strings};

/// The messages that were found, without those that the user has lost sight of since.
fn visible<'p>(App { model, .. }: &'p App, page: &'p Page) -> impl DoubleEndedIterator<Item = &'p (u64, Message)> {
    page.listing.hits.iter().filter(|(id, hit)| {
        let is_deleted = |found: &Conversation| found.messages.get(&hit.number).is_some_and(|held| held.deleted);
        model
            .conversations
            .get(id)
            .is_some_and(|found| hit.number > found.cleared && !found.is_left() && !is_deleted(found))
            && !model.is_collapsed(*id, hit)
    })
}

/// Row that jumps to a message. Unless it `is_here`, it names the conversation.
fn entry(app: &App, page: &Page, &(conversation, ref hit): &(u64, Message), is_here: bool) -> Row {
    let sender = app.model.name(hit.sender);
    let place = Some(app.model.title(conversation)).filter(|title| !is_here && *title != sender).unwrap_or_default();
    let time = format!("{}, {}", strings::day(hit.time_ms, app.now_ms), strings::clock(hit.time_ms));
    let matches = if page.filter.is_empty() { Vec::new() } else { search::query(&app.model, page).hits(&hit.text) };
    let label = strings::dotted([&*sender, &place, &time]);
    Row {
        msg: Some(Msg::Jump { conversation, number: hit.number }),
        ..Row::new(RowKind::Hit { matches, text: hit.text.clone() }, label)
    }
}

/// Rows of the search for messages.
pub(super) fn hits(app: &App, page: &Page, is_here: bool) -> Vec<Row> {
    let (everywhere, listing) = (
        (is_here && !page.listing.is_loading)
            .then(|| Row::msg_link(strings::SEARCH_EVERYWHERE, Msg::SearchMessages(None))),
        &page.listing,
    );
    if listing.serial == 0 {
        return [Row::text(strings::SEARCH_ABOUT)].into_iter().chain(everywhere).collect();
    }
    let entries = visible(app, page).map(|hit| entry(app, page, hit, is_here)).collect();
    let progress = (listing.indexing > 0).then(|| Row::text(strings::indexing(&listing.indexing)));
    progress.into_iter().chain(with_state(entries, listing, strings::NO_MESSAGES_FOUND)).chain(everywhere).collect()
}

pub(super) fn messages(app: &App, page: &Page, list: &List) -> Vec<Row> {
    let (entries, listing) =
        (visible(app, page).map(|hit| entry(app, page, hit, *list != List::Mentions)), &page.listing);
    match *list {
        List::Pinned => with_state(entries.collect(), listing, strings::NO_PINNED_MESSAGES),
        List::Mentions => with_state(entries.collect(), listing, strings::NO_MENTIONS),
        List::Files => {
            let groups = visible(app, page).zip(entries).flat_map(|((_, hit), entry)| {
                [Row::new(RowKind::Heading, entry.label)]
                    .into_iter()
                    .chain(hit.files().iter().map(|file| Row::file(app, file)))
            });
            with_state(groups.collect(), listing, strings::NO_FILES)
        }
        List::Replies(number) => {
            let original = messages::quote_of(app, number).into_iter().flat_map(|quote| {
                quote
                    .sender
                    .map(|name| Row::new(RowKind::Heading, name))
                    .into_iter()
                    .chain([Row::new(RowKind::Quote(quote.text.into()), "")])
            });
            let reply = messages::reply(app, RowId::Message(number))
                .map(|msg| Row { msg: Some(msg), ..Row::new(RowKind::Button { is_danger: false }, strings::REPLY) });
            original
                .chain(with_state(entries.collect(), listing, strings::NO_REPLIES).into_iter().rev())
                .chain(reply)
                .collect()
        }
        List::Preview(ref room) => {
            let portrait = Row::new(RowKind::Portrait(Avatar::of_room(&room.settings, false)), &*room.settings.name);
            let top = [
                Row { detail: rooms::summary(&room.settings), ..portrait },
                Row::button(strings::JOIN, Input::Apply(Change::Join(room.conversation))),
                Row::new(RowKind::Heading, strings::LATEST_MESSAGES),
            ];
            let shown = listing.hits.iter().filter(|(_, hit)| !app.model.is_blocked(hit.sender));
            let entries = shown.map(|hit| Row { msg: None, ..entry(app, page, hit, true) }).collect();
            top.into_iter()
                .chain(
                    with_state(
                        entries,
                        listing,
                        if room.settings.history { strings::NO_MESSAGES_YET } else { strings::HISTORY_NOT_SHARED },
                    )
                    .into_iter()
                    .rev(),
                )
                .collect()
        }
    }
}
