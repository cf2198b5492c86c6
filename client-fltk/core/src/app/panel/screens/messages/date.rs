//! The jump to a date in the open conversation.

use crate::app::base::{Destination, Output, Reply, Request};
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::limits::DAY_MS;

pub(in crate::app::panel) struct JumpToDate {
    conversation: u64,
    date: String,
    request: Request,
}

/// Jumps to the first message from this time on, in Unix milliseconds.
pub(in crate::app::panel) struct JumpTo(u64);

impl JumpToDate {
    pub(in crate::app::panel) fn new(conversation: u64) -> Self {
        Self { conversation, date: String::new(), request: Request::default() }
    }
}

impl Page for JumpToDate {
    fn title(&self, _: Context<'_>) -> String {
        strings::JUMP_TO_DATE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let next_midnight_ms = cx.now_ms + strings::until_midnight(cx.now_ms);
        let days_ago = |days: u64| Self::press(JumpTo(next_midnight_ms.saturating_sub((days + 1) * DAY_MS)));
        let rows = vec![
            Row::button(strings::JUMP.tr(), Press::Submit),
            Row::link(strings::JUMP_TO_TODAY.tr(), days_ago(0)),
            Row::link(strings::JUMP_TO_YESTERDAY.tr(), days_ago(1)),
            Row::link(strings::A_WEEK_AGO.tr(), days_ago(7)),
            Row::link(strings::A_MONTH_AGO.tr(), days_ago(30)),
            Row::link(strings::THE_BEGINNING.tr(), Self::press(JumpTo(0))),
        ];
        let field = FormField::new(Field::Date, strings::DATE.tr(), &self.date).with_hint(strings::DATE_HINT.tr());
        let status = self.request.is_waiting().then(|| Status::info(strings::SEARCHING.tr()));
        Content { status, ..Content::form(vec![field], rows) }
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.date = text;
        // The user is correcting the date, so ignore the reply for the date that was submitted before.
        self.request = Request::default();
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match strings::parse_day(&self.date, 0) {
            Some(time_ms) => self.update(JumpTo(time_ms), cx, out),
            None => Some(Status::error_in(Field::Date, strings::DATE_FORMAT.tr()).into()),
        }
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        match self.request.claim(reply)? {
            Ok(Answer::Messages { messages, .. }) => {
                let last = cx.model.conversations.get(&self.conversation)?.last_number;
                let number = messages.first().map_or(last, |first| first.number);
                Some(Event::leave_to(Destination::Message { conversation: self.conversation, number }))
            }
            Ok(_) => None,
            Err(failure) => Some(Status::error_in(Field::Date, strings::failure(&failure)).into()),
        }
    }
}

impl Update for JumpToDate {
    type Input = JumpTo;

    fn update(&mut self, JumpTo(time_ms): JumpTo, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.request.ask(Command::Locate { conversation: self.conversation, time_ms }, out);
        None
    }
}
