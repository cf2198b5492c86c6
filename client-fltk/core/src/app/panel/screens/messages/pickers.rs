//! The pages that choose a filter of the search for messages. Each yields the word that the user could have typed.

use std::cell::Cell;
use std::rc::Rc;

use wire::search::QUOTES;

use crate::app::base::Output;
use crate::app::context::Context;
use crate::app::describe::{Avatar, conversations, people};
use crate::app::panel::common::{Listing, PAGE};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Update};
use crate::app::strings;
use crate::command::Command;
use crate::limits::DAY_MS;
use crate::model::{Model, Person, is_provisional};

/// Where a picker leaves its filter for the search, which takes it when it is on top again.
pub(super) type Picked = Rc<Cell<Option<Pick>>>;

/// A page that chooses one filter.
pub(super) struct FilterPicker {
    choices: Choices,
    picked: Picked,
}

enum Choices {
    Senders(Listing<Person>),
    /// The conversations that match this text.
    Conversations(String),
    /// Some recent periods, or the day in this text.
    Days(String),
}

/// A filter that the user has chosen.
pub(super) struct Pick {
    name: &'static str,
    pub(super) value: String,
    /// Id of the conversation that `value` names. Several may have that title.
    pub(super) conversation: Option<u64>,
}

impl Pick {
    fn new(name: &'static str, value: &str) -> Self {
        Self { name, value: value.replace(QUOTES, ""), conversation: None }
    }

    /// The filter as it could be typed.
    pub(super) fn word(&self) -> String {
        let Self { name, value, .. } = self;
        if value.contains(char::is_whitespace) { format!("{name}:\"{value}\"") } else { format!("{name}:{value}") }
    }
}

impl FilterPicker {
    pub(super) fn of_senders(picked: Picked) -> Self {
        let people = Listing::new(|pattern, held: &[Person]| Command::find_people(pattern, held.len() as u64, PAGE));
        Self { choices: Choices::Senders(people), picked }
    }

    pub(super) fn of_conversations(picked: Picked) -> Self {
        Self { choices: Choices::Conversations(String::new()), picked }
    }

    pub(super) fn of_days(picked: Picked) -> Self {
        Self { choices: Choices::Days(String::new()), picked }
    }

    fn conversation_rows(text: &str, model: &Model) -> Vec<Row> {
        let pattern = people::pattern(text);
        let mut ids = conversations::in_order(model);
        ids.retain(|&id| conversations::is_begun(model, id) && !is_provisional(id) && model.fits(id, &pattern));
        let row = |id| {
            let title = model.title(id);
            Row::entry(Avatar::of_conversation(model, id), &title, "")
                .on(Self::press(Pick { conversation: Some(id), ..Pick::new("in", &title) }))
        };
        if ids.is_empty() { vec![Row::text(strings::NO_MATCHES.tr())] } else { ids.into_iter().map(row).collect() }
    }

    fn day_rows(now_ms: u64) -> Vec<Row> {
        let noon_ms = now_ms + strings::until_midnight(now_ms) - DAY_MS / 2;
        let periods = [
            (strings::JUMP_TO_TODAY, "on", 0),
            (strings::JUMP_TO_YESTERDAY, "on", 1),
            (strings::LAST_WEEK, "after", 7),
            (strings::LAST_MONTH, "after", 30),
        ];
        let mut rows = vec![Row::button(strings::SEARCH_THIS_DAY.tr(), Press::Submit)];
        for (label, name, days_ago) in periods {
            let day = strings::typed_day(noon_ms.saturating_sub(days_ago * DAY_MS));
            rows.push(Row::link(label.tr(), Self::press(Pick::new(name, &day))));
        }
        rows
    }
}

impl Page for FilterPicker {
    fn title(&self, _: Context<'_>) -> String {
        match self.choices {
            Choices::Senders(_) => strings::SENDER.to_string(),
            Choices::Conversations(_) => strings::CONVERSATION_FILTER.to_string(),
            Choices::Days(_) => strings::DATE.to_string(),
        }
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        match &self.choices {
            Choices::Senders(people) => {
                let row = |person: &Person| {
                    Row::person(cx.model, person, "").on(Self::press(Pick::new("from", &person.username)))
                };
                let rows = people.rows(people.items().iter().map(row), strings::NO_MATCHES.tr());
                Content::searchable(people.search_field(strings::FIND_PEOPLE.tr()), rows)
            }
            Choices::Conversations(text) => {
                let field = FormField::search(strings::FIND_CONVERSATION.tr(), text);
                Content::searchable(field, Self::conversation_rows(text, cx.model))
            }
            Choices::Days(text) => {
                let field = FormField::new(Field::Date, strings::DATE.tr(), text).with_hint(strings::DATE_HINT.tr());
                Content::form(vec![field], Self::day_rows(cx.now_ms))
            }
        }
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        if let Choices::Senders(people) = &mut self.choices { Some(people) } else { None }
    }

    fn type_text(&mut self, _: Field, typed: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if let Choices::Conversations(text) | Choices::Days(text) = &mut self.choices {
            *text = typed;
        }
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let Choices::Days(text) = &self.choices else { return None };
        match strings::parse_day(text, 0) {
            Some(time_ms) => self.update(Pick::new("on", &strings::typed_day(time_ms)), cx, out),
            None => Some(Status::error_in(Field::Date, strings::DATE_FORMAT.tr()).into()),
        }
    }
}

impl Update for FilterPicker {
    type Input = Pick;

    fn update(&mut self, pick: Pick, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.picked.set(Some(pick));
        Some(Event::Finish(None))
    }
}
