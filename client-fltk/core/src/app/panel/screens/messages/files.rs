//! The files of a conversation: its pictures in a grid, and below them the other files.

use super::hits::{Hit, Hits};
use crate::app::base::{Action, Destination, Output, Reply};
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField};
use crate::app::panel::page::{Content, Event, Page, Row, Update};
use crate::app::strings;
use crate::command::MessageSearch;
use crate::icon::Icon;
use crate::model::{Attachment, Delta, MessageSource, Model};

pub(in crate::app::panel) struct Files {
    conversation: u64,
    /// Words of a file's name or of its caption.
    text: String,
    kind: Kind,
    hits: Hits,
}

/// Which files are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::app::panel) enum Kind {
    All,
    Pictures,
    Others,
}

pub(in crate::app::panel) enum Input {
    Show(Kind),
    LoadMore,
}

impl Files {
    pub(in crate::app::panel) fn new(conversation: u64) -> Self {
        Self { conversation, text: String::new(), kind: Kind::All, hits: Hits::default() }
    }

    fn chips(&self) -> [Row; 3] {
        [(Kind::All, strings::ALL_FILES), (Kind::Pictures, strings::PICTURES), (Kind::Others, strings::OTHER_FILES)]
            .map(|(kind, label)| Row::chip(label.tr(), self.kind == kind, Self::press(Input::Show(kind))))
    }

    fn grid(&self, cx: Context<'_>) -> Vec<Row> {
        self.hits.attachments(cx.model).into_iter().filter_map(|file| Row::thumbnail(file, cx)).collect()
    }

    /// The files of a message that are no pictures, with the row that leads to it.
    fn other_files(&self, hit: &Hit, cx: Context<'_>) -> Vec<Row> {
        let others = hit.message.files().iter().filter(|file| Row::thumbnail(file, cx).is_none());
        let mut rows = Vec::from_iter(others.map(|file| Row::file(file, cx)));
        if !rows.is_empty() {
            let origin = self.hits.entry(hit, false, cx).label;
            let show = Row::item(strings::SHOW_IN_CONVERSATION.tr(), origin, Action::Go(hit.place()));
            rows.push(show.with_icon(Icon::Chat));
        }
        rows
    }
}

impl Page for Files {
    fn title(&self, _: Context<'_>) -> String {
        strings::FILES.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let others = self.hits.visible(cx.model).flat_map(|hit| self.other_files(hit, cx)).collect();
        let sections =
            [(Kind::Pictures, strings::PICTURES, self.grid(cx)), (Kind::Others, strings::OTHER_FILES, others)];
        let mut entries = Vec::new();
        for (kind, heading, rows) in sections {
            if self.kind == Kind::All && !rows.is_empty() {
                entries.push(Row::heading(heading.tr()));
            }
            entries.extend(rows.into_iter().filter(|_| [Kind::All, kind].contains(&self.kind)));
        }
        let is_filtered = self.kind != Kind::All || !self.text.is_empty();
        let if_empty = if is_filtered { strings::NO_MATCHES } else { strings::NO_FILES };
        let listed = self.hits.rows(entries, Self::press(Input::LoadMore), if_empty.tr());
        let rows = self.chips().into_iter().chain(listed).collect();
        let content = Content::searchable(FormField::search(strings::SEARCH_FILES.tr(), &self.text), rows);
        Content { status: self.hits.status(), ..content }
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        let search = MessageSearch { conversation: self.conversation, has_file: true, ..MessageSearch::default() };
        self.hits.start(MessageSearch { pattern: self.text.trim().to_owned(), ..search }, out);
        None
    }

    fn type_text(&mut self, _: Field, text: String, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.text = text;
        self.load(cx, out)
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.hits.handle_reply(reply, out);
        None
    }

    fn handle_changes(&mut self, deltas: &[Delta], _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.hits.handle_changes(deltas);
        let adds_file = |delta: &Delta| match delta {
            Delta::Message { conversation, message, source: MessageSource::Stream } => {
                *conversation == self.conversation && !message.files().is_empty()
            }
            _ => false,
        };
        deltas.iter().any(adds_file).then_some(Event::Reload)
    }

    fn attachments<'a>(&'a self, model: &'a Model) -> Vec<&'a Attachment> {
        self.hits.attachments(model)
    }

    fn message_with(&self, content: u64) -> Option<Destination> {
        self.hits.message_with(content)
    }
}

impl Update for Files {
    type Input = Input;

    fn update(&mut self, input: Input, _: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::Show(kind) => self.kind = kind,
            Input::LoadMore => self.hits.load_more(out),
        }
        None
    }
}
