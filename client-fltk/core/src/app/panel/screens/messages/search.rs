//! The search for messages.

use wire::limits::PEOPLE_PER_REPLY_MAX;

use super::filters::{self, Invalid};
use super::hits::Hits;
use super::pickers::{FilterPicker, Picked};
use crate::app::base::{Action, CacheUpdate, Destination, Output, Reply, Request, Scope};
use crate::app::context::Context;
use crate::app::filters::{Filter, Word, without, words};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update};
use crate::app::strings;
use crate::command::{Answer, Command, MessageSearch};
use crate::icon::Icon;
use crate::model::{Attachment, Delta, Model, Person};

pub(in crate::app::panel) struct Search {
    /// The conversation to which the search is limited.
    here: Option<u64>,
    text: String,
    /// `None` while the text is empty or is not a valid query.
    hits: Option<Hits>,
    /// The request for the person whom `from:` names.
    sender_lookup: Request,
    picked: Picked,
    /// The title and the id of the conversation that was picked last.
    picked_conversation: Option<(String, u64)>,
}

pub(in crate::app::panel) enum Input {
    LoadMore,
    /// Replaces the text of the search.
    SetText(String),
}

impl Search {
    pub(in crate::app::panel) fn new(scope: Scope, open: Option<u64>, text: &str) -> Self {
        let here = open.filter(|_| scope == Scope::Here);
        Self {
            here,
            text: text.to_owned(),
            hits: None,
            sender_lookup: Request::default(),
            picked: Picked::default(),
            picked_conversation: None,
        }
    }

    fn with_filter(&self, filter: &str) -> String {
        format!("{} {filter} ", self.text.trim()).trim_start().to_owned()
    }

    /// The chip that adds a filter of one kind with `add`, or removes it from the text.
    fn chip(&self, label: &str, is_of_kind: fn(Filter<'_>) -> bool, add: Press) -> Row {
        let is_on = words(&self.text).any(|word| matches!(word, Word::Filter(filter) if is_of_kind(filter)));
        Row::chip(label, is_on, if is_on { Self::press(Input::SetText(without(&self.text, is_of_kind))) } else { add })
    }

    fn chips(&self) -> Vec<Row> {
        let pick = |picker: fn(Picked) -> FilterPicker| Press::push(picker(self.picked.clone()));
        let mut chips =
            vec![self.chip(strings::SENDER.tr(), |it| matches!(it, Filter::From(_)), pick(FilterPicker::of_senders))];
        if self.here.is_none() {
            let add = pick(FilterPicker::of_conversations);
            chips.push(self.chip(strings::CONVERSATION_FILTER.tr(), |it| matches!(it, Filter::In(_)), add));
        }
        let is_date = |it: Filter<'_>| matches!(it, Filter::On(_) | Filter::After(_) | Filter::Before(_));
        chips.push(self.chip(strings::DATE.tr(), is_date, pick(FilterPicker::of_days)));
        let add = Self::press(Input::SetText(self.with_filter("has:file")));
        chips.push(self.chip(strings::WITH_FILES.tr(), |it| it == Filter::HasFile, add));
        chips
    }

    /// Searches for the text. `looked_up` are the people whom a server has found for `from:`, if one was asked.
    fn search(&mut self, looked_up: Option<&[Person]>, model: &Model, out: &mut Output) -> Option<Event> {
        self.sender_lookup = Request::default();
        let previous = self.hits.take();
        match filters::parse(&self.text, looked_up.unwrap_or_default(), self.picked_conversation.as_ref(), model) {
            Ok(search) if search == MessageSearch::default() => {}
            Ok(search) => {
                let conversation = self.here.filter(|_| search.conversation == 0).unwrap_or(search.conversation);
                self.hits.insert(previous.unwrap_or_default()).start(MessageSearch { conversation, ..search }, out);
            }
            Err(Invalid::Sender(name)) if looked_up.is_some() => {
                return Some(Status::info(strings::unknown_sender(&name)).into());
            }
            Err(Invalid::Sender(name)) => {
                self.sender_lookup.ask(Command::find_people(&name, 0, PEOPLE_PER_REPLY_MAX as u64), out);
            }
            Err(Invalid::Filter(why)) => return Some(Status::info(why).into()),
        }
        None
    }
}

impl Page for Search {
    fn title(&self, _: Context<'_>) -> String {
        if self.here.is_some() { strings::SEARCH_HERE_TITLE.tr() } else { strings::SEARCH_MESSAGES.tr() }.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = self.chips();
        match &self.hits {
            Some(hits) => {
                if hits.indexing > 0 {
                    rows.push(Row::text(strings::indexing(&hits.indexing)));
                }
                let entries =
                    hits.visible(cx.model).flat_map(|hit| hits.entry_with_files(hit, self.here.is_none(), cx));
                rows.extend(hits.rows(entries, Self::press(Input::LoadMore), strings::NO_MESSAGES_FOUND.tr()));
            }
            None if self.sender_lookup.is_waiting() => rows.push(Row::text(strings::LOADING.tr())),
            None => rows.push(Row::text(strings::SEARCH_ABOUT.tr())),
        }
        // Hide the link below while the hits are loading, because Enter would otherwise choose it.
        let is_loading = self.sender_lookup.is_waiting() || self.hits.as_ref().is_some_and(Hits::is_loading);
        if self.here.is_some() && !is_loading {
            let everywhere = Destination::SearchMessages(self.text.as_str().into());
            rows.push(Row::link(strings::SEARCH_EVERYWHERE.tr(), Action::Go(everywhere)).with_icon(Icon::Search));
        }
        let content = Content::searchable(FormField::search(strings::SEARCH_HINT.tr(), &self.text), rows);
        let status = self.hits.as_ref().and_then(Hits::status).or_else(|| filters::hint(&self.text).map(Status::info));
        Content { status, ..content }
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if let Some(pick) = self.picked.take() {
            if let Some(id) = pick.conversation {
                self.picked_conversation = Some((pick.value.clone(), id));
            }
            return self.type_text(Field::Filter, self.with_filter(&pick.word()), cx, out);
        }
        // Do not repeat a search that has succeeded, because that would discard all pages after the first.
        if self.hits.as_ref().is_some_and(|hits| !hits.is_incomplete()) {
            return None;
        }
        self.search(None, cx.model, out)
    }

    fn type_text(&mut self, _: Field, text: String, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Searched(text.as_str().into())));
        self.text = text;
        self.search(None, cx.model, out)
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if let Some(hits) = &mut self.hits {
            hits.handle_reply(reply, out);
        }
        match self.sender_lookup.claim(reply)? {
            Ok(Answer::People { people, .. }) => self.search(Some(&people), cx.model, out),
            Ok(_) => None,
            Err(failure) => Some(Status::error(strings::failure(&failure)).into()),
        }
    }

    fn handle_changes(&mut self, deltas: &[Delta], _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.hits.as_mut()?.handle_changes(deltas);
        None
    }

    fn attachments<'a>(&'a self, model: &'a Model) -> Vec<&'a Attachment> {
        self.hits.as_ref().map(|hits| hits.attachments(model)).unwrap_or_default()
    }

    fn message_with(&self, content: u64) -> Option<Destination> {
        self.hits.as_ref()?.message_with(content)
    }
}

impl Update for Search {
    type Input = Input;

    fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::LoadMore => self.hits.as_mut()?.load_more(out),
            Input::SetText(text) => return self.type_text(Field::Filter, text, cx, out),
        }
        None
    }
}
