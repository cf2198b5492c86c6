//! The settings for notifications.

use super::{FormField, Row, RowKind};
use crate::model::Model;
use crate::old_app::panel::admin::QrCode;
use crate::old_app::panel::state::{Change, Field, Input, Page, Screen};
use crate::old_app::push::{self, Browser};
use crate::old_app::{App, Msg, notifications, quiet_hours, strings};
use crate::qr;

fn switch((label, detail, is_on, msg): (&str, &str, bool, Msg)) -> Row {
    Row { detail: detail.to_owned(), msg: Some(msg), ..Row::new(RowKind::Switch(is_on), label) }
}

pub(super) fn settings(app: &App) -> Vec<Row> {
    let item = |label, tag, screen| Row::new(RowKind::Item { tag, is_alert: false }, label).on(Input::Push(screen));
    let more = [
        item(strings::QUIET_HOURS, quiet_hours::summary(&app.model), Screen::QuietHours),
        item(strings::LOCKED_PHONE, app.push.summary().to_owned(), Screen::Push),
        Row::text(strings::NOTIFICATIONS_ABOUT),
    ];
    app.settings.notifications.switches().map(switch).into_iter().chain(more).collect()
}

pub(super) fn quiet_hours(model: &Model, page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let fields = [(Field::Start, strings::QUIET_FROM), (Field::End, strings::QUIET_UNTIL)]
        .into_iter()
        .zip(page.edits.quiet_hours(model));
    let is_on = quiet_hours::of(model).is_some();
    let mut rows = vec![
        Row::button(if is_on { strings::SAVE } else { strings::TURN_ON }, Input::Submit),
        Row::text(strings::QUIET_HOURS_ABOUT),
    ];
    rows.extend(is_on.then(|| Row::link(strings::TURN_OFF, Input::Apply(Change::QuietHours(false)))));
    (fields.map(|((field, label), value)| FormField { field, label, hint: "", value }).collect(), rows)
}

pub(super) fn push(app: &App) -> Vec<Row> {
    let Some(cluster) = &app.push.cluster else { return vec![Row::text(strings::LIST_OFFLINE)] };
    let (has_topic, is_browser) = (!cluster.topic.is_empty(), app.push.browser != Browser::Absent);
    let state = match app.push.browser {
        _ if has_topic => strings::PUSH_BY_NTFY,
        _ if cluster.vapid.is_empty() && cluster.ntfy => strings::PUSH_ONLY_NTFY,
        _ if cluster.vapid.is_empty() => strings::PUSH_NOT_SET_UP,
        Browser::Absent => strings::PUSH_ON_THE_PHONE,
        Browser::Unknown(reason) | Browser::Off(reason) => reason,
        Browser::On(_) if app.push.is_on() => strings::PUSH_ON,
        Browser::On(_) => strings::PUSH_NOT_YET,
    };
    let mut rows = vec![Row::new(RowKind::Text { is_dim: false }, state)];
    let toggle = Msg::Push(push::Input::UseNtfy(!has_topic));
    rows.extend(cluster.ntfy.then(|| switch((strings::USE_NTFY, strings::USE_NTFY_ABOUT, has_topic, toggle))));
    if app.push.is_on() {
        rows.extend(notifications::is_paused(app).then(|| Row::new(RowKind::Warning, strings::PUSH_PAUSED)));
        rows.push(Row {
            msg: Some(Msg::Push(push::Input::Test)),
            ..Row::new(RowKind::Button { is_danger: false }, strings::SEND_TEST)
        });
    }
    if let Some((scheme, address)) = cluster.topic.split_once("://")
        && let Some((server, topic)) = cluster.topic.rsplit_once('/')
    {
        let link = format!("ntfy://{address}?display=Samira{}", if scheme == "http" { "&secure=false" } else { "" });
        rows.push(Row::text(strings::NTFY_STEPS));
        rows.extend(is_browser.then(|| Row::msg_link(strings::OPEN_IN_NTFY, Msg::OpenUrl(link.clone()))));
        rows.extend(qr::matrix(&link).map(|code| Row::new(RowKind::Qr(QrCode(code)), strings::NTFY_CODE)));
        rows.extend([
            Row::text(strings::ntfy_by_hand(&server)),
            Row::new(RowKind::Quote(topic.into()), strings::TOPIC),
            Row::msg_link(strings::COPY_TOPIC, Msg::Copy(topic.into())),
        ]);
    }
    rows
}
