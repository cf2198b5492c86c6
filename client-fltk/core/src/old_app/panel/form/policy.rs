//! Describes the screens about the settings of the cluster, and about the retention period of a room.

use super::{FormField, Row, RowKind, with_state};
use crate::admin::{Setting, SignupMode};
use crate::model::Model;
use crate::old_app::panel::admin::{Action, AdminScreen, Period};
use crate::old_app::panel::state::{Field, Input, Listing, Page};
use crate::old_app::{App, rooms, strings};

/// Word for a period of 0 days. A room without one of its own is still subject to that of the cluster.
fn unset(period: Period) -> &'static str {
    match period {
        Period::Messages => strings::KEEP_FOREVER,
        Period::Room => strings::NOT_SET,
        Period::Devices => strings::NEVER,
    }
}

/// Row that shows a period, and leads to its form.
pub(super) fn period_item(period: Period, days: u64) -> Row {
    let (label, detail) = match period {
        Period::Messages => (strings::MESSAGE_RETENTION, strings::RETENTION_DETAIL),
        Period::Room => (strings::MESSAGE_RETENTION, strings::ROOM_RETENTION_DETAIL),
        Period::Devices => (strings::DEVICE_EXPIRY, strings::DEVICE_EXPIRY_DETAIL),
    };
    let tag = if days == 0 { unset(period).to_owned() } else { strings::count(days, strings::DAY_NOUN) };
    Row::item(label, detail, AdminScreen::Period(period)).tagged(tag, false)
}

fn choice(label: &str, detail: &str, setting: Setting, value: u64, current: u64) -> Row {
    Row { detail: detail.to_owned(), ..Row::new(RowKind::Choice(value == current), label) }
        .on(Input::Act(Action::Set(setting, value)))
}

pub(super) fn all(model: &Model, listing: &Listing) -> Vec<Row> {
    let Some(policy) = &listing.admin.policy else { return with_state(Vec::new(), listing, "") };
    let signup = |label, detail, mode: SignupMode| {
        choice(label, detail, Setting::Signup, mode.number(), policy.value(Setting::Signup))
    };
    let restriction = |setting, label, detail: &str| {
        let is_on = policy.value(setting) != 0;
        Row { detail: detail.to_owned(), ..Row::new(RowKind::Switch(is_on), label) }
            .on(Input::Act(Action::Set(setting, (!is_on).into())))
    };
    let default = match policy.value(Setting::DefaultRoom) {
        0 => strings::NONE.to_owned(),
        id => model.room(id).map_or_else(|| strings::unknown_room(&id), |room| room.settings.name.clone()),
    };
    let sizes = |heading, setting, zero: &str, offered: [u64; 4]| {
        let current = policy.value(setting);
        // `chat admin policy` can set any size.
        let values = offered.into_iter().chain((!offered.contains(&current)).then_some(current));
        let label = |size| match (setting, size) {
            (_, 0) => zero.to_owned(),
            (Setting::PasswordLength, _) => strings::count(size, "character"),
            _ => strings::mebibytes(size),
        };
        let choices = values.map(|size| choice(&label(size), "", setting, size, current));
        Vec::from_iter([Row::new(RowKind::Heading, heading)].into_iter().chain(choices))
    };
    let mut rows = vec![
        Row::new(RowKind::Heading, strings::SIGNUP_HEADING),
        signup(strings::OPEN, strings::SIGNUP_OPEN_ABOUT, SignupMode::Open),
        signup(strings::BY_INVITATION, strings::SIGNUP_INVITATION_ABOUT, SignupMode::Invitation),
        signup(strings::CLOSED, strings::SIGNUP_CLOSED_ABOUT, SignupMode::Closed),
        Row::new(RowKind::Heading, strings::ROOMS),
        restriction(Setting::RoomCreation, strings::ONLY_ADMINISTRATORS_CREATE_ROOMS, strings::ROOM_CREATION_ABOUT),
        Row::item(strings::DEFAULT_ROOM, strings::DEFAULT_ROOM_ABOUT, AdminScreen::DefaultRoom).tagged(default, false),
        Row::new(RowKind::Heading, strings::EXPIRY),
        period_item(Period::Messages, policy.value(Setting::MessageDays)),
        period_item(Period::Devices, policy.value(Setting::DeviceDays)),
        Row::new(RowKind::Heading, strings::SAFETY),
        restriction(Setting::DirectMessages, strings::LIMIT_DIRECT_MESSAGES, strings::LIMIT_DIRECT_MESSAGES_ABOUT),
        restriction(Setting::Webhooks, strings::LIMIT_WEBHOOKS, strings::LIMIT_WEBHOOKS_ABOUT),
    ];
    rows.push(Row::new(RowKind::Heading, strings::TWO_FACTOR));
    rows.extend(
        [strings::TWO_FACTOR_OPTIONAL, strings::TWO_FACTOR_ADMINS, strings::TWO_FACTOR_ALL].into_iter().zip(0..).map(
            |(label, level)| {
                choice(
                    label,
                    if level == 0 { "" } else { strings::TWO_FACTOR_LEVEL_ABOUT },
                    Setting::TwoFactor,
                    level,
                    policy.two_factor,
                )
            },
        ),
    );
    rows.extend(sizes(strings::PASSWORD_LENGTH_HEADING, Setting::PasswordLength, "", [6, 8, 12, 15]));
    rows.extend(sizes(
        strings::FILES_HEADING,
        Setting::FileMaxMb,
        strings::FILES_OFF_CHOICE,
        [0, 100, 1 << 10, 16 << 10],
    ));
    rows.extend(sizes(
        strings::QUOTA_HEADING,
        Setting::FileQuotaMb,
        strings::NO_QUOTA,
        [1 << 10, 4 << 10, 32 << 10, 0],
    ));
    rows
}

pub(super) fn default_room(app: &App, page: &Page) -> Vec<Row> {
    let current = app.policy.as_ref().map_or(0, |policy| policy.value(Setting::DefaultRoom));
    let entries = page.listing.rooms.iter().map(|room| {
        let size = strings::count(room.settings.size, strings::MEMBER_NOUN);
        choice(&room.settings.name, &size, Setting::DefaultRoom, room.conversation, current)
    });
    let none = || choice(strings::NONE, strings::NO_DEFAULT_ROOM_ABOUT, Setting::DefaultRoom, 0, current);
    let mut rows = Vec::from_iter(page.filter.is_empty().then(none));
    rows.extend(with_state(entries.collect(), &page.listing, strings::NO_PUBLIC_ROOM_FOUND));
    rows
}

pub(super) fn period(app: &App, page: &Page, period: Period) -> (Vec<FormField>, Vec<Row>) {
    let value = |setting| app.policy.as_ref().map_or(0, |policy| policy.value(setting));
    let (days, label, about) = match period {
        Period::Messages => (value(Setting::MessageDays), strings::RETENTION_DAYS, strings::RETENTION_ABOUT.to_owned()),
        Period::Room => (
            rooms::open(app).map_or(0, |room| room.settings.days),
            strings::ROOM_RETENTION_DAYS,
            match value(Setting::MessageDays) {
                0 => strings::ROOM_RETENTION_ABOUT.to_owned(),
                days => strings::cluster_retention(&strings::count(days, strings::DAY_NOUN)),
            },
        ),
        Period::Devices => {
            (value(Setting::DeviceDays), strings::DEVICE_EXPIRY_DAYS, strings::DEVICE_EXPIRY_ABOUT.to_owned())
        }
    };
    let value = page.edits.days.clone().unwrap_or_else(|| if days == 0 { String::new() } else { days.to_string() });
    let mut rows = vec![Row::text(about)];
    if period != Period::Devices {
        rows.push(Row::text(strings::RETENTION_PREVIEW_ABOUT));
    }
    rows.push(Row::button(strings::SAVE, Input::Submit));
    (vec![FormField { field: Field::Days, label, hint: unset(period), value }], rows)
}
