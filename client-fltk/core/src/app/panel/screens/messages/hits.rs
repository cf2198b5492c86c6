//! The messages that a search has found, for the pages that list them.

use wire::limits::SEARCH_HITS_MAX;
use wire::search::Query;
use wire::v2::Request;
use wire::v2::event::OwnedEdited;

use crate::app::base::{Action, Destination, LoadFailure, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::panel::common::list_rows;
use crate::app::panel::form::{RowKind, Status};
use crate::app::panel::page::{Press, Row};
use crate::app::strings;
use crate::command::{Answer, Command, MessageSearch};
use crate::format::Formatted;
use crate::model::{Attachment, Delta, Message, Model, Revision, Text};

/// Bytes of a hit that are shown before its first match, and in all.
const LEAD_BYTES: usize = 40;
const SNIPPET_BYTES: usize = 160;

/// Bytes of a message that a list without search words shows.
const LISTED_BYTES: usize = 600;

/// One search, and its results so far.
#[derive(Default)]
pub(super) struct Hits {
    search: MessageSearch,
    /// The words of `search`.
    query: Query,
    items: Vec<Hit>,
    /// Where the search continues; 0 after its last part.
    before: u64,
    /// Percentage of the node's index that is missing.
    pub(super) indexing: u64,
    /// True if only the messages on this device were searched.
    is_local: bool,
    failure: Option<LoadFailure>,
    /// The request in flight, with whether it is for the first part.
    request: Requests<bool>,
}

pub(super) struct Hit {
    pub(super) conversation: u64,
    /// The message, whose text is cut to what is shown.
    pub(super) message: Message,
}

impl Hit {
    pub(super) fn place(&self) -> Destination {
        Destination::Message { conversation: self.conversation, number: self.message.number }
    }
}

impl Hits {
    /// Begins a search. Earlier hits stay until the reply if they match it too, so that the list does not flicker.
    pub(super) fn start(&mut self, search: MessageSearch, out: &mut Output) {
        let query = Query::parse(&search.pattern);
        let has_same_filters = MessageSearch { pattern: search.pattern.clone(), ..self.search.clone() } == search;
        let is_same = has_same_filters && query == self.query;
        let mut items = std::mem::take(&mut self.items);
        items.retain(|hit| is_same || (has_same_filters && query.matches(&hit.message.text)));
        *self = Self { search, query, items, ..Self::default() };
        self.ask(true, out);
    }

    pub(super) fn load_more(&mut self, out: &mut Output) {
        if self.before != 0 && !self.is_loading() {
            self.ask(false, out);
        }
    }

    fn ask(&mut self, is_first: bool, out: &mut Output) {
        let part = MessageSearch { before: self.before, ..self.search.clone() };
        self.request.replace(Command::read(Request::Search(part.wire())), is_first, out);
    }

    pub(super) fn is_loading(&self) -> bool {
        self.request.is_waiting()
    }

    /// Whether the search failed or covered only this device, so that repeating it online may find more.
    pub(super) fn is_incomplete(&self) -> bool {
        self.failure.is_some() || self.is_local
    }

    pub(super) fn status(&self) -> Option<Status> {
        self.is_local.then(|| Status::info(strings::FOUND_LOCALLY.tr()))
    }

    pub(super) fn all(&self) -> &[Hit] {
        &self.items
    }

    /// The hits that the user may still see. This omits messages that are deleted, cleared or collapsed, and those in
    /// rooms that the user has left.
    pub(super) fn visible<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = &'a Hit> {
        self.items.iter().filter(|Hit { conversation, message }| {
            let Some(found) = model.conversations.get(conversation) else { return false };
            let is_deleted = found.messages.get(&message.number).is_some_and(|held| held.deleted);
            message.number > found.cleared
                && !found.is_left()
                && !is_deleted
                && !model.is_collapsed(*conversation, message)
        })
    }

    /// The row that jumps to a hit. It may name the conversation.
    pub(super) fn entry(&self, hit: &Hit, names_conversation: bool, cx: Context<'_>) -> Row {
        let Hit { conversation, ref message } = *hit;
        let sender = cx.model.name(message.sender);
        let place = Some(cx.model.title(conversation)).filter(|title| names_conversation && *title != sender);
        let time = strings::at_time(&strings::day(message.time_ms, cx.now_ms), &strings::clock(message.time_ms));
        let avatar = Avatar::of_user(cx.model, message.sender).without_presence();
        let kind = RowKind::Hit { sender: avatar, matches: self.query.hits(&message.text), text: message.text.clone() };
        let jump = Action::Go(hit.place());
        let origin = if message.details().references.forwarded { strings::FORWARDED.tr() } else { "" };
        Row::new(kind, strings::dotted([&*sender, origin, &place.unwrap_or_default(), &time])).on(jump)
    }

    /// Like [`Hits::entry`], followed by a row for each attachment.
    pub(super) fn entry_with_files(&self, hit: &Hit, names_conversation: bool, cx: Context<'_>) -> Vec<Row> {
        let files = hit.message.files().iter().map(|file| Row::file(file, cx));
        [self.entry(hit, names_conversation, cx)].into_iter().chain(files).collect()
    }

    /// The attachments of the hits that are not collapsed.
    pub(super) fn attachments<'a>(&'a self, model: &'a Model) -> Vec<&'a Attachment> {
        self.visible(model).flat_map(|hit| hit.message.files()).collect()
    }

    /// The hit that has the attachment with this content id.
    pub(super) fn message_with(&self, content: u64) -> Option<Destination> {
        self.items
            .iter()
            .find(|hit| hit.message.files().iter().any(|file| file.content.file == content))
            .map(Hit::place)
    }

    /// What a list shows of `text`, which is or becomes that of `message`. Attachments have rows of their own, except in a
    /// room that the user has not joined.
    fn shown_text(&self, message: &Message, text: &str) -> Text {
        shown_text(&self.query, if self.search.unjoined { text } else { message.caption_in(text) }).into()
    }

    /// Completes the rows of the hits with the state of the search. `more` fetches its next part.
    pub(super) fn rows(&self, entries: impl IntoIterator<Item = Row>, more: Press, if_empty: &str) -> Vec<Row> {
        list_rows(entries, self.is_loading(), self.failure.as_ref(), (self.before != 0).then_some(more), if_empty)
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, out: &mut Output) {
        let Some((is_first, outcome)) = self.request.claim(reply) else { return };
        if is_first {
            self.items.clear();
        }
        let (hits, before, indexing, is_local) = match outcome {
            Ok(Answer::Found { hits, before, indexing, is_local, .. }) => (hits, before, indexing, is_local),
            Ok(_) => return,
            Err(failure) => {
                self.failure = Some(LoadFailure::new(&failure));
                return;
            }
        };
        // A short page means that the node interrupted the search to serve other requests.
        let was_interrupted = hits.len() < SEARCH_HITS_MAX / 5;
        for (conversation, message) in hits {
            let text = self.shown_text(&message, &message.text);
            self.items.push(Hit { conversation, message: Message { text, ..message } });
        }
        self.before = before;
        self.indexing = indexing;
        self.is_local = is_local;
        if was_interrupted && self.items.len() < SEARCH_HITS_MAX {
            self.load_more(out);
        }
    }

    /// Applies deletions and edits to the hits, so that they do not show outdated text.
    pub(super) fn handle_changes(&mut self, deltas: &[Delta]) {
        for delta in deltas {
            let (conversation, number, new_text) = match delta {
                Delta::Deleted { conversation, number } => (conversation, number, None),
                Delta::Revised {
                    conversation,
                    revision:
                        Revision::Edited(OwnedEdited { number, text, .. })
                        | Revision::Current(Message { number, text: Text(text), .. }),
                } => (conversation, number, Some(text)),
                _ => continue,
            };
            let is_changed = |hit: &Hit| hit.conversation == *conversation && hit.message.number == *number;
            match (self.items.iter().position(is_changed), new_text) {
                (Some(index), Some(text)) => {
                    self.items[index].message.text = self.shown_text(&self.items[index].message, text)
                }
                (Some(index), None) => _ = self.items.remove(index),
                (None, _) => {}
            }
        }
    }
}

/// What a list shows of a message.
fn shown_text(query: &Query, source: &str) -> String {
    if *query != Query::default() {
        return snippet(query, source);
    }
    let text = Formatted::parse(&strings::with_files_described(source)).to_plain_text();
    let end = text.floor_char_boundary(LISTED_BYTES);
    let words = Vec::from_iter(text[..end].split_whitespace()).join(" ").replace(crate::sanitize::is_direction, "");
    if end < text.len() { words + "…" } else { words }
}

/// The part of a text around its first match, on one line. Markup is removed, unless the query matches only with it.
fn snippet(query: &Query, source: &str) -> String {
    let shown = Formatted::parse(source).to_plain_text();
    let text = if query.matches(&shown) { &shown } else { source };
    // Finding positions is slower than matching. So a long text is searched in pieces.
    let bound = |at: usize| text.floor_char_boundary(at);
    let piece = |start: usize| (bound(start), &text[bound(start)..bound(start + 3 * SNIPPET_BYTES)]);
    let mut pieces =
        (0..text.len()).step_by(2 * SNIPPET_BYTES).map(piece).filter(|(_, piece)| query.has_any_term(piece));
    let first = pieces.find_map(|(start, piece)| Some(start + query.hits(piece).first()?.start)).unwrap_or(0);
    let lead = bound(first.saturating_sub(LEAD_BYTES));
    let start = if lead == 0 { 0 } else { text[lead..first].find(' ').map_or(lead, |space| lead + space + 1) };
    let end = bound(start + SNIPPET_BYTES);
    let dots = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{}{}", dots(start > 0), strings::one_line(&text[start..end]), dots(end < text.len()))
}
