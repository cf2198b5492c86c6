//! The audit log, with a search and a filter.
//!
//! The search is done here and not on a server, because it finds the words that the user reads, in the user's language.

use wire::search::Query;
use wire::v2::{Request, request};

use crate::admin::{AdminAct, AuditEntry};
use crate::app::base::{self, LoadFailure, Output, Reply};
use crate::app::context::Context;
use crate::app::panel::common::{PAGE, list_rows};
use crate::app::panel::form::{Field, FormField};
use crate::app::panel::page::{Content, Event, Page, Row, Update};
use crate::app::strings;
use crate::command::{Answer, Command};

/// Entries that one request of a search asks for. A server may send fewer.
const SEARCHED_PAGE: u64 = 1_000;

#[derive(Default)]
pub(super) struct AuditLog {
    text: String,
    topic: Option<Topic>,
    /// The entries so far that match, the newest first.
    entries: Vec<AuditEntry>,
    /// Id of the oldest entry that was looked at, if there are older ones.
    continues_before: Option<u64>,
    /// Number of entries at which fetching pauses.
    wanted: usize,
    failure: Option<LoadFailure>,
    request: base::Request,
}

/// What an entry is about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    Accounts,
    Rooms,
    Alarms,
    Settings,
}

pub(super) enum Input {
    Show(Option<Topic>),
    LoadMore,
}

impl Topic {
    fn of(entry: &AuditEntry) -> Option<Self> {
        use AdminAct as Act;
        Some(match Act::from_number(entry.act)? {
            Act::SetAlarms | Act::RaiseAlarm | Act::EndAlarm | Act::AnswerFor | Act::EraseRollCall => Self::Alarms,
            Act::SetRole
            | Act::ConfigureRoom
            | Act::DeleteRoom
            | Act::DeleteMessages
            | Act::DeleteReported
            | Act::DismissReport
            | Act::AddWebhook
            | Act::RemoveWebhook => Self::Rooms,
            Act::Rename if entry.person.is_none() => Self::Settings,
            Act::SetPolicy
            | Act::SetSource
            | Act::SetMeetingUrl
            | Act::Import
            | Act::ConfirmDate
            | Act::BackUp
            | Act::DownloadBackup
            | Act::ReplaceServer => Self::Settings,
            _ => Self::Accounts,
        })
    }
}

impl AuditLog {
    fn is_filtered(&self) -> bool {
        self.topic.is_some() || !self.text.trim().is_empty()
    }

    fn ask(&mut self, before: u64, out: &mut Output) {
        let limit = if self.is_filtered() { SEARCHED_PAGE } else { PAGE };
        self.request.ask(Command::read(Request::Audit(request::Before { before, limit })), out);
    }

    fn add_matches(&mut self, page: Vec<AuditEntry>) {
        let query = Query::parse(&self.text);
        let has_words =
            |entry: &AuditEntry| query == Query::default() || query.matches(&strings::audit_entry(&entry.wire()));
        let is_on_topic = |entry: &AuditEntry| self.topic.is_none() || self.topic == Topic::of(entry);
        let matches = Vec::from_iter(page.into_iter().filter(|entry| is_on_topic(entry) && has_words(entry)));
        self.entries.extend(matches);
    }

    fn chips(&self) -> [Row; 4] {
        let topics = [
            (Topic::Accounts, strings::AUDIT_ACCOUNTS),
            (Topic::Rooms, strings::ROOMS),
            (Topic::Alarms, strings::AUDIT_ALARMS),
            (Topic::Settings, strings::SETTINGS),
        ];
        topics.map(|(topic, label)| {
            let is_on = self.topic == Some(topic);
            Row::chip(label.tr(), is_on, Self::press(Input::Show((!is_on).then_some(topic))))
        })
    }
}

impl Page for AuditLog {
    fn title(&self, _: Context<'_>) -> String {
        strings::AUDIT_LOG.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        for day in self.entries.chunk_by(|one, next| !strings::is_other_day(one.time_ms, next.time_ms)) {
            rows.push(Row::heading(strings::day(day[0].time_ms, cx.now_ms)));
            rows.extend(day.iter().map(|entry| {
                Row::text(strings::audit_entry(&entry.wire())).tagged(strings::clock(entry.time_ms), false)
            }));
        }
        let more = self.continues_before.map(|_| Self::press(Input::LoadMore));
        let if_empty = if self.is_filtered() { strings::NO_MATCHES } else { strings::AUDIT_EMPTY };
        let listed = list_rows(rows, self.request.is_waiting(), self.failure.as_ref(), more, if_empty.tr());
        let field = FormField::search(strings::SEARCH_AUDIT_LOG.tr(), &self.text);
        Content::searchable(field, self.chips().into_iter().chain(listed).collect())
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        *self =
            Self { text: std::mem::take(&mut self.text), topic: self.topic, wanted: PAGE as usize, ..Self::default() };
        self.ask(0, out);
        None
    }

    fn type_text(&mut self, _: Field, text: String, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.text = text;
        self.load(cx, out)
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        match self.request.claim(reply)? {
            Ok(Answer::Audit(page)) => {
                self.continues_before = page.items.last().filter(|_| page.more).map(|oldest| oldest.id);
                self.add_matches(page.items);
                let before =
                    self.continues_before.filter(|_| self.is_filtered() && self.entries.len() < self.wanted)?;
                self.ask(before, out);
            }
            Ok(_) => {}
            Err(failure) => self.failure = Some(LoadFailure::new(&failure)),
        }
        None
    }
}

impl Update for AuditLog {
    type Input = Input;

    fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::Show(topic) => {
                self.topic = topic;
                self.load(cx, out)
            }
            Input::LoadMore => {
                self.wanted = self.entries.len() + PAGE as usize;
                self.ask(self.continues_before.filter(|_| !self.request.is_waiting())?, out);
                None
            }
        }
    }
}
