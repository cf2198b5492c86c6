//! The form for a setting that is a number of days, and the question before messages are deleted sooner.

use std::ops::RangeInclusive;

use wire::limits::POLICY_DAYS_MAX;
use wire::v2::{Request, request};

use crate::admin::{Policy, Setting, shortens_retention};
use crate::app::base::{CONFIRM_DELAY_MS, Fetch, Output, Reply};
use crate::app::cache::ask_policy;
use crate::app::context::Context;
use crate::app::panel::common::{confirmation_rows, question_rows};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings::{self, Bilingual, purpose};
use crate::command::Command;

/// Shortest period that nodes accept for [`Setting::DeviceDays`].
const DEVICE_DAYS_MIN: u64 = 7;

/// Setting that is a number of days, with 0 for never.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::app::panel) enum Period {
    /// Retention of all messages.
    Messages,
    /// Retention of the messages of the room with this id.
    Room(u64),
    /// Expiry of unused devices.
    Devices,
}

impl Period {
    /// Word for 0 days. A room without a period of its own is still subject to that of the cluster.
    fn unset(self) -> &'static str {
        match self {
            Self::Messages => strings::KEEP_FOREVER.tr(),
            Self::Room(_) => strings::NOT_SET.tr(),
            Self::Devices => strings::NEVER.tr(),
        }
    }

    fn label(self, days: u64) -> String {
        if days == 0 { self.unset().to_owned() } else { strings::day_count(days) }
    }

    /// The write that sets the period to `days`, and then closes `closes` pages.
    fn write(self, days: u64, closes: usize, cx: Context<'_>) -> Event {
        let command = match self {
            Self::Messages => Command::set_policy(Setting::MessageDays, days),
            Self::Room(room) => Command::set_room_days(room, days),
            Self::Devices => Command::set_policy(Setting::DeviceDays, days),
        };
        let value = self.label(days);
        let purpose = match self {
            Self::Messages => purpose::set(strings::MESSAGE_RETENTION.tr(), &value),
            Self::Room(room) => purpose::set_in_room(strings::MESSAGE_RETENTION.tr(), &value, &cx.model.title(room)),
            Self::Devices => purpose::set(strings::DEVICE_EXPIRY.tr(), &value),
        };
        Write::admin(command, purpose).closing(closes).reporting(strings::SAVED.tr()).into()
    }
}

/// Row that shows a period of `days` days, and opens its form.
pub(in crate::app::panel) fn period_item(period: Period, days: u64) -> Row {
    let (label, detail) = match period {
        Period::Messages => (strings::MESSAGE_RETENTION.tr(), strings::RETENTION_DETAIL.tr()),
        Period::Room(_) => (strings::MESSAGE_RETENTION.tr(), strings::ROOM_RETENTION_DETAIL.tr()),
        Period::Devices => (strings::DEVICE_EXPIRY.tr(), strings::DEVICE_EXPIRY_DETAIL.tr()),
    };
    let tag = period.label(days);
    let form = PeriodForm { period, shown_days: days, typed: None, policy: Fetch::default() };
    Row::item(label, detail, Press::push(form)).tagged(tag, false)
}

/// Parses the number in a field.
pub(super) fn parse_number(text: &str, range: RangeInclusive<u64>, field: Field) -> Result<u64, Status> {
    let number = text.trim().parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| Status::error_in(field, strings::number_range(range.start(), range.end())))
}

struct PeriodForm {
    period: Period,
    /// The number of days shown in the row that opened this form.
    shown_days: u64,
    typed: Option<String>,
    policy: Fetch<Policy>,
}

impl PeriodForm {
    fn saved_text(&self) -> String {
        if self.shown_days == 0 { String::new() } else { self.shown_days.to_string() }
    }

    /// Whether a period of `days` days deletes messages sooner than the current one. If the current period is not known
    /// for certain, it counts as unlimited, so that the user is asked to confirm.
    fn deletes_sooner(&self, days: u64, cx: Context<'_>) -> bool {
        let present = match self.period {
            Period::Messages => {
                self.policy.value().filter(|policy| !policy.stale).map(|it| it.value(Setting::MessageDays))
            }
            Period::Room(room) => cx.model.room(room).map(|room| room.settings.days),
            Period::Devices => return false,
        };
        shortens_retention(present.unwrap_or(0), days)
    }

    fn about(&self) -> String {
        let cluster_days = self.policy.value().map_or(0, |policy| policy.value(Setting::MessageDays));
        match self.period {
            Period::Messages => strings::RETENTION_ABOUT.to_string(),
            Period::Room(_) if cluster_days == 0 => strings::ROOM_RETENTION_ABOUT.to_string(),
            Period::Room(_) => strings::cluster_retention(cluster_days),
            Period::Devices => strings::DEVICE_EXPIRY_ABOUT.to_string(),
        }
    }
}

impl Page for PeriodForm {
    fn title(&self, _: Context<'_>) -> String {
        if self.period == Period::Devices { strings::DEVICE_EXPIRY.tr() } else { strings::RETENTION.tr() }.to_owned()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let label = match self.period {
            Period::Messages => strings::RETENTION_DAYS.tr(),
            Period::Room(_) => strings::ROOM_RETENTION_DAYS.tr(),
            Period::Devices => strings::DEVICE_EXPIRY_DAYS.tr(),
        };
        let value = self.typed.clone().unwrap_or_else(|| self.saved_text());
        let mut rows = vec![Row::text(self.about())];
        if self.period != Period::Devices {
            rows.push(Row::text(strings::RETENTION_PREVIEW_ABOUT.tr()));
        }
        rows.push(Row::button(strings::SAVE.tr(), Press::Submit));
        Content::form(vec![FormField::new(Field::Days, label, value).with_hint(self.period.unset())], rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.policy.ask(ask_policy(), out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.policy.handle_reply(reply);
        None
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.typed = Some(text);
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let least = if self.period == Period::Devices { DEVICE_DAYS_MIN } else { 1 };
        let days = match self.typed.as_deref().map(str::trim) {
            None => return Some(Event::Finish(None)),
            Some("" | "0") => Ok(0),
            Some(typed) => parse_number(typed, least..=POLICY_DAYS_MAX, Field::Days),
        };
        Some(match days {
            Ok(days) if self.deletes_sooner(days, cx) => {
                Event::push(ConfirmRetention { period: self.period, days, preview: Fetch::default(), counted_ms: 0 })
            }
            Ok(days) => self.period.write(days, 1, cx),
            Err(error) => error.into(),
        })
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (self.typed.as_ref()?.trim() != self.saved_text()).then_some(Unsaved::Changes)
    }
}

/// Shows how many messages a shorter retention would delete immediately, and asks for confirmation.
struct ConfirmRetention {
    period: Period,
    days: u64,
    /// The policy, with the count of those messages.
    preview: Fetch<Policy>,
    /// When the count arrived, in Unix milliseconds.
    counted_ms: u64,
}

impl ConfirmRetention {
    /// The number of messages that would be deleted, or `None` if the reply is missing or stale. The user cannot
    /// confirm without it.
    fn count(&self) -> Option<u64> {
        self.preview.value().filter(|policy| !policy.stale).map(|policy| policy.count)
    }
}

impl Page for ConfirmRetention {
    fn title(&self, _: Context<'_>) -> String {
        strings::SET_RETENTION_TITLE.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let question = if self.period == Period::Messages {
            strings::retention_question
        } else {
            strings::room_retention_question
        };
        let mut rows = question_rows(&Bilingual::of(|| question(self.days)));
        match self.count() {
            Some(0) => {
                rows.push(Row::statement(strings::NOTHING_EXPIRES.tr()));
                rows.extend(confirmation_rows(strings::set_period_to(self.days), false));
            }
            Some(count) => {
                rows.push(Row::warning(strings::expiring_now(count)));
                rows.extend(confirmation_rows(strings::DELETE_OLD_MESSAGES.tr(), true));
            }
            None if self.preview.is_loading() => {
                rows.extend([Row::text(strings::COUNTING_EXPIRING.tr()), Row::back(strings::CANCEL.tr())]);
            }
            None => rows.extend([
                Row::warning(strings::CANNOT_COUNT_EXPIRING.tr()),
                Row::link(strings::TRY_AGAIN.tr(), Event::Reload),
                Row::back(strings::CANCEL.tr()),
            ]),
        }
        Content::rows(rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        let conversation = if let Period::Room(room) = self.period { room } else { 0 };
        self.preview.ask(Command::read(Request::Policy(request::Policy { days: self.days, conversation })), out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.preview.handle_reply(reply)?;
        self.counted_ms = cx.now_ms;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        // The button appears with the count, and must not take a click that was meant for something else.
        let is_seen = self.count().is_some() && cx.now_ms >= self.counted_ms + CONFIRM_DELAY_MS;
        is_seen.then(|| self.period.write(self.days, 2, cx))
    }
}
