//! The pages that list messages: pins, mentions, and a room before joining it.

use wire::v2::item::is_mentioned;

use super::hits::{Hit, Hits};
use crate::app::base::{Destination, List, Output, Reply};
use crate::app::context::Context;
use crate::app::describe::alarms;
use crate::app::describe::{Avatar, rooms};
use crate::app::panel::common::{Arrival, Opening};
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update};
use crate::app::strings;
use crate::command::{Command, ListedRoom, MessageSearch};
use crate::model::{Attachment, Delta, Exposure, MessageSource, Model, Revision, Role};

pub(in crate::app::panel) struct MessageList {
    list: List,
    /// Id of the open conversation, if there is one. Mentions and the preview of a room do not depend on it.
    conversation: Option<u64>,
    hits: Hits,
}

pub(in crate::app::panel) struct LoadMore;

impl MessageList {
    pub(in crate::app::panel) fn new(list: List, open: Option<u64>) -> Self {
        Self { list, conversation: open, hits: Hits::default() }
    }

    fn search(&self) -> MessageSearch {
        let here = MessageSearch { conversation: self.conversation.unwrap_or_default(), ..MessageSearch::default() };
        match self.list {
            List::Pinned => MessageSearch { pinned: true, ..here },
            List::Mentions => MessageSearch { mentioned: true, ..MessageSearch::default() },
            List::Preview(ref room) => MessageSearch { unjoined: true, conversation: room.conversation, ..here },
        }
    }

    fn with_state(&self, entries: impl IntoIterator<Item = Row>, if_empty: &str) -> Vec<Row> {
        self.hits.rows(entries, Self::press(LoadMore), if_empty)
    }

    fn entries<'a>(&'a self, cx: Context<'a>) -> impl Iterator<Item = Row> + 'a {
        self.hits
            .visible(cx.model)
            .flat_map(move |hit| self.hits.entry_with_files(hit, self.list == List::Mentions, cx))
    }

    fn preview_rows(&self, room: &ListedRoom, cx: Context<'_>) -> Vec<Row> {
        let portrait = Row::new(RowKind::Portrait(Avatar::of_room(&room.settings, false)), &*room.settings.name);
        let join = Command::set_role(room.conversation, Vec::new(), Role::Member);
        let opening = Opening::new(strings::JOINING.tr(), join, Arrival::Joined(vec![room.conversation]));
        let mut rows = vec![portrait.with_detail(rooms::summary(&room.settings))];
        rows.extend(alarms::about(&room.settings).map(Row::statement));
        rows.extend([
            Row::button(strings::JOIN.tr(), Press::push(opening)),
            Row::heading(strings::LATEST_MESSAGES.tr()),
        ]);
        let is_shown = |hit: &&Hit| cx.model.may_reach(hit.message.sender, Exposure::Preview);
        let shown = self.hits.all().iter().filter(is_shown);
        let entries = shown.map(|hit| Row { press: None, ..self.hits.entry(hit, false, cx) });
        let if_empty =
            if room.settings.history { strings::NO_MESSAGES_YET.tr() } else { strings::HISTORY_NOT_SHARED.tr() };
        rows.extend(self.with_state(entries, if_empty).into_iter().rev());
        rows
    }

    /// Whether a change adds a message to the list, or unpins one of them.
    fn is_outdated_by(&self, delta: &Delta, model: &Model) -> bool {
        let is_listed = |number| self.hits.all().iter().any(|hit| hit.message.number == number);
        match (&self.list, delta) {
            (List::Pinned, Delta::Revised { conversation, revision: Revision::Annotated(annotated) }) => {
                Some(*conversation) == self.conversation && annotated.pinned != is_listed(annotated.number)
            }
            (List::Mentions, Delta::Message { message, source: MessageSource::Stream, .. }) => {
                is_mentioned(&message.details().references.mentions, model.me())
            }
            _ => false,
        }
    }
}

impl Page for MessageList {
    fn title(&self, _: Context<'_>) -> String {
        let title = match &self.list {
            List::Pinned => strings::PINNED_MESSAGES.tr(),
            List::Mentions => strings::MENTIONS.tr(),
            List::Preview(room) => &room.settings.name,
        };
        title.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let rows = match &self.list {
            List::Pinned => self.with_state(self.entries(cx), strings::NO_PINNED_MESSAGES.tr()),
            List::Mentions => self.with_state(self.entries(cx), strings::NO_MENTIONS.tr()),
            List::Preview(room) => self.preview_rows(room, cx),
        };
        Content { status: self.hits.status(), ..Content::rows(rows) }
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.hits.start(self.search(), out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.hits.handle_reply(reply, out);
        None
    }

    fn handle_changes(&mut self, deltas: &[Delta], cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.hits.handle_changes(deltas);
        deltas.iter().any(|delta| self.is_outdated_by(delta, cx.model)).then_some(Event::Reload)
    }

    fn attachments<'a>(&'a self, model: &'a Model) -> Vec<&'a Attachment> {
        self.hits.attachments(model)
    }

    fn message_with(&self, content: u64) -> Option<Destination> {
        self.hits.message_with(content)
    }
}

impl Update for MessageList {
    type Input = LoadMore;

    fn update(&mut self, LoadMore: LoadMore, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.hits.load_more(out);
        None
    }
}
