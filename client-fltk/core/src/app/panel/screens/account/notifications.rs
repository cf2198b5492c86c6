//! The settings for notifications: of this device, for a locked phone, and quiet hours.

use wire::v2::reply::OwnedPush;

use crate::app::base::{Action, CacheUpdate, Output, PushSubscription, Screen};
use crate::app::context::Context;
use crate::app::describe::notifications;
use crate::app::panel::form::{Field, FormField, RowKind, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::{quiet_hours, strings};
use crate::model::Model;
use crate::qr::QrCode;

/// The quiet hours that the form suggests, in minutes after midnight.
const NIGHT_START: u64 = 22 * 60;
const NIGHT_END: u64 = 7 * 60;

pub(in crate::app::panel) struct Notifications;

impl Page for Notifications {
    fn title(&self, _: Context<'_>) -> String {
        strings::NOTIFICATIONS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let switches = notifications::switches(cx.device.notifications);
        let mut rows =
            Vec::from(switches.map(|switch| Row::switch(switch.label, switch.detail, switch.is_on, switch.toggle)));
        rows.extend([
            Row::item(strings::QUIET_HOURS.tr(), "", Screen::QuietHours).tagged(quiet_hours::summary(cx.model), false),
            Row::item(strings::LOCKED_PHONE.tr(), "", Screen::Push).tagged(cx.cache.push.summary(), false),
            Row::text(strings::NOTIFICATIONS_ABOUT.tr()),
        ]);
        Content::rows(rows)
    }
}

#[derive(Default)]
pub(in crate::app::panel) struct QuietHours {
    /// The texts of the fields, once the user has changed them.
    start: Option<String>,
    end: Option<String>,
}

impl QuietHours {
    fn start(&self, model: &Model) -> String {
        let saved = quiet_hours::of(model).map_or(NIGHT_START, |hours| hours.start);
        self.start.clone().unwrap_or_else(|| quiet_hours::clock(saved))
    }

    fn end(&self, model: &Model) -> String {
        let saved = quiet_hours::of(model).map_or(NIGHT_END, |hours| hours.end);
        self.end.clone().unwrap_or_else(|| quiet_hours::clock(saved))
    }
}

impl Page for QuietHours {
    fn title(&self, _: Context<'_>) -> String {
        strings::QUIET_HOURS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let is_on = quiet_hours::of(cx.model).is_some();
        let fields = vec![
            FormField::new(Field::Start, strings::QUIET_FROM.tr(), self.start(cx.model)),
            FormField::new(Field::End, strings::QUIET_UNTIL.tr(), self.end(cx.model)),
        ];
        let mut rows = vec![
            Row::button(if is_on { strings::SAVE.tr() } else { strings::TURN_ON.tr() }, Press::Submit),
            Row::text(strings::QUIET_HOURS_ABOUT.tr()),
        ];
        if is_on {
            rows.push(Row::link(
                strings::TURN_OFF.tr(),
                Write::new(quiet_hours::set(0, 0, cx.now_ms)).reporting(strings::SAVED.tr()),
            ));
        }
        Content::form(fields, rows)
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if field == Field::Start {
            self.start = Some(text);
        } else {
            self.end = Some(text);
        }
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let start = quiet_hours::parse(&self.start(cx.model));
        let end = quiet_hours::parse(&self.end(cx.model));
        Some(match (start, end) {
            (Some(start), Some(end)) if start != end => {
                Write::new(quiet_hours::set(start, end, cx.now_ms)).reporting(strings::SAVED.tr()).into()
            }
            (None, _) => Status::error_in(Field::Start, strings::ENTER_TWO_TIMES.tr()).into(),
            (Some(_), _) => Status::error_in(Field::End, strings::ENTER_TWO_TIMES.tr()).into(),
        })
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        let untouched = Self::default();
        let is_changed =
            self.start(cx.model) != untouched.start(cx.model) || self.end(cx.model) != untouched.end(cx.model);
        is_changed.then_some(Unsaved::Changes)
    }
}

/// Push notifications. Their state is in the cache, which keeps the subscription current at all times.
pub(in crate::app::panel) struct LockedPhone;

impl Page for LockedPhone {
    fn title(&self, _: Context<'_>) -> String {
        strings::LOCKED_PHONE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let push = &cx.cache.push;
        let Some(cluster) = &push.cluster else {
            return Content::rows(vec![Row::text(push.placeholder(cx.model.link.has_majority()))]);
        };
        let has_topic = !cluster.topic.is_empty();
        let mut rows = vec![Row::statement(push_state(cluster, cx))];
        if cluster.ntfy {
            let toggle = Action::Cache(CacheUpdate::UseNtfy(!has_topic));
            rows.push(Row::switch(strings::USE_NTFY.tr(), strings::USE_NTFY_ABOUT.tr(), has_topic, toggle));
        }
        if push.is_on() {
            if cx.are_notifications_paused() {
                rows.push(Row::warning(strings::PUSH_PAUSED.tr()));
            }
            rows.push(Row::button(strings::SEND_TEST.tr(), Action::Cache(CacheUpdate::TestPush)));
        }
        rows.extend(ntfy_rows(&cluster.topic, cx).unwrap_or_default());
        let status = push.note.as_ref().map(|note| match note {
            Ok(progress) => Status::info(*progress),
            Err(failure) => Status::error(strings::failure(failure)),
        });
        Content { status, ..Content::rows(rows) }
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::CheckPush));
        None
    }
}

fn push_state(cluster: &OwnedPush, cx: Context<'_>) -> &'static str {
    match cx.device.push {
        _ if !cluster.topic.is_empty() => strings::PUSH_BY_NTFY.tr(),
        _ if cluster.vapid.is_empty() && cluster.ntfy => strings::PUSH_ONLY_NTFY.tr(),
        _ if cluster.vapid.is_empty() => strings::PUSH_NOT_SET_UP.tr(),
        PushSubscription::Absent => strings::PUSH_ON_THE_PHONE.tr(),
        PushSubscription::Unknown(reason) | PushSubscription::Off(reason) => reason,
        PushSubscription::On { .. } if cx.cache.push.is_on() => strings::PUSH_ON.tr(),
        PushSubscription::On { .. } => strings::PUSH_NOT_YET.tr(),
    }
}

/// How to subscribe to the topic at this URL in the ntfy app; `None` if there is no topic.
fn ntfy_rows(url: &str, cx: Context<'_>) -> Option<Vec<Row>> {
    let (scheme, address) = url.split_once("://")?;
    let (server, topic) = url.rsplit_once('/')?;
    let link = format!("ntfy://{address}?display=Samira{}", if scheme == "http" { "&secure=false" } else { "" });
    let mut rows = vec![Row::text(strings::NTFY_STEPS.tr())];
    if cx.device.push != PushSubscription::Absent {
        rows.push(Row::link(strings::OPEN_IN_NTFY.tr(), Action::OpenUrl(link.clone())));
    }
    rows.extend(QrCode::of(&link).map(|code| Row::new(RowKind::Qr(code), strings::NTFY_CODE.tr())));
    rows.extend([
        Row::text(strings::ntfy_by_hand(&server)),
        Row::quote(topic, strings::TOPIC.tr()),
        Row::link(strings::COPY_TOPIC.tr(), Action::Copy(topic.into())),
    ]);
    Some(rows)
}
