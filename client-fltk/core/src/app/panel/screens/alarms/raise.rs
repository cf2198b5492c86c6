//! The one question before an alarm is raised.
//!
//! A drill has a page of its own. With a switch on this one, Enter or the button above it would raise a real alarm.

use wire::limits::ALARM_TEXT_BYTES_MAX;

use crate::app::base::{Action, CONFIRM_DELAY_MS, NewAlarm, Output};
use crate::app::context::Context;
use crate::app::panel::common::confirmation_rows;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Row};
use crate::app::strings;

pub(in crate::app::panel) struct Raise {
    room: u64,
    /// At first, the text of the user's last attempt if that was not sent.
    text: String,
    has_typed: bool,
    is_drill: bool,
    /// When the page appeared, in Unix milliseconds.
    shown_ms: Option<u64>,
}

impl Raise {
    pub(in crate::app::panel) fn alarm(room: u64, cx: Context<'_>) -> Self {
        Self::new(room, false, cx)
    }

    pub(in crate::app::panel) fn drill(room: u64, cx: Context<'_>) -> Self {
        Self::new(room, true, cx)
    }

    fn new(room: u64, is_drill: bool, cx: Context<'_>) -> Self {
        let text = cx.cache.alarm_drafts.text(room, is_drill, cx.now_ms).to_owned();
        Self { room, text, has_typed: false, is_drill, shown_ms: None }
    }

    /// The title of the page, and the label of its button.
    fn action(&self) -> &'static str {
        if self.is_drill { strings::START_DRILL.tr() } else { strings::RAISE_ALARM.tr() }
    }
}

impl Page for Raise {
    fn title(&self, _: Context<'_>) -> String {
        self.action().to_owned()
    }

    fn lead(&self, cx: Context<'_>) -> Option<String> {
        let others = cx.model.room(self.room)?.settings.size.saturating_sub(1);
        Some(strings::alert_question(others))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let Some(room) = cx.model.room(self.room).filter(|_| cx.model.may_raise_alarm(self.room)) else {
            return Content::rows(vec![Row::text(strings::CANNOT_RAISE_ALARM.tr())]);
        };
        let field =
            FormField::new(Field::Reason, strings::ALARM_TEXT.tr(), &self.text).with_hint(strings::OPTIONAL.tr());
        // The buttons come first, so that they are in sight above a phone's keyboard, and never move.
        let mut rows = Vec::from(confirmation_rows(self.action(), !self.is_drill));
        if self.is_drill {
            rows.push(Row::text(strings::DRILL_ABOUT.tr()));
        }
        rows.push(Row::text(if room.settings.silent {
            strings::ALARM_IS_SILENT.tr()
        } else {
            strings::ALARM_IS_LOUD.tr()
        }));
        if cx.model.alarm(self.room).is_some_and(|alarm| alarm.is_open() && !alarm.drill) {
            rows.push(Row::warning(strings::JOINS_ALARM.tr()));
        }
        Content::form(vec![field], rows)
    }

    fn load(&mut self, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.shown_ms.get_or_insert(cx.now_ms);
        None
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.text = text;
        self.has_typed = true;
        None
    }

    fn submit(&mut self, field: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let text = self.text.trim();
        // The key or the tap that has opened the page may be repeated by accident.
        let is_stray_enter = field.is_some() && (text.is_empty() || !self.has_typed);
        if is_stray_enter || cx.now_ms.abs_diff(self.shown_ms?) < CONFIRM_DELAY_MS {
            return None;
        }
        if text.len() > ALARM_TEXT_BYTES_MAX {
            return Some(Status::error_in(Field::Reason, strings::ALARM_TEXT_TOO_LONG.tr()).into());
        }
        let alarm = NewAlarm { room: self.room, text: text.into(), is_drill: self.is_drill };
        Some(Event::Leave(vec![Action::RaiseAlarm(alarm)]))
    }
}
