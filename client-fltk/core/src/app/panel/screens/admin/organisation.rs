//! The form for the name of the organisation.

use crate::app::base::{Action, CacheUpdate, Destination, Output, Screen};
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField, Hero, RowKind, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings::{self, purpose};
use crate::command::Command;
use crate::icon::Icon;

#[derive(Default)]
pub(in crate::app::panel) struct Organisation {
    /// The name, once the user has changed it.
    typed: Option<String>,
    /// True if the user has just created the first account, and goes on to the checklist.
    is_first_run: bool,
}

impl Organisation {
    pub(in crate::app::panel) fn of_first_run() -> Self {
        Self { typed: None, is_first_run: true }
    }

    fn name<'a>(&'a self, cx: Context<'a>) -> &'a str {
        self.typed.as_deref().or(cx.organisation_name()).unwrap_or_default()
    }
}

impl Page for Organisation {
    fn title(&self, _: Context<'_>) -> String {
        if self.is_first_run { strings::WELCOME.tr() } else { strings::ORGANISATION.tr() }.to_owned()
    }

    fn hero(&self, _: Context<'_>) -> Option<Hero> {
        Some(Hero::new(Icon::Building, strings::ORGANISATION_QUESTION.tr(), strings::ORGANISATION_PURPOSE.tr()))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let field =
            FormField::new(Field::Name, strings::NAME.tr(), self.name(cx)).with_hint(strings::ORGANISATION_HINT.tr());
        if !self.is_first_run {
            return Content::form(vec![field], vec![Row::button(strings::SAVE.tr(), Press::Submit)]);
        }
        let skip = Row::new(RowKind::Cancel, strings::SKIP_FOR_NOW.tr()).on(Action::from(Screen::Checklist));
        Content::form(vec![field], vec![Row::button(strings::CONTINUE.tr(), Press::Submit), skip])
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.typed = Some(text);
        None
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(CacheUpdate::Refresh);
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let name = self.name(cx).trim();
        if self.is_first_run && name.is_empty() {
            return Some(Status::error_in(Field::Name, strings::ENTER_AN_ORGANISATION.tr()).into());
        }
        if !self.is_first_run && self.typed.is_none() {
            return Some(Event::Finish(None));
        }
        let write = Write::admin(Command::rename(0, "", name), purpose::set(strings::ORGANISATION.tr(), name));
        let then = self.is_first_run.then_some(Destination::Screen(Screen::Checklist));
        Some(Write { then, ..write.closing(1).reporting(strings::SAVED.tr()) }.into())
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        let saved = cx.organisation_name().unwrap_or_default();
        (self.typed.as_ref()?.trim() != saved).then_some(Unsaved::Changes)
    }
}
