//! The settings of the cluster, and the choice of the room that new accounts join.

use wire::v2::request::Method;

use super::meeting::meeting_url_item;
use super::period::{Period, period_item};
use crate::admin::{Policy, Setting, SignupMode};
use crate::app::base::{Action, CacheUpdate, Fetch, Output, Reply};
use crate::app::cache::ask_policy;
use crate::app::context::Context;
use crate::app::panel::common::{Listing, PAGE};
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Write};
use crate::app::strings::{self, purpose};
use crate::command::{Command, ListedRoom};

/// The values that are offered. `chat admin policy` can set any other.
const PASSWORD_LENGTHS: [u64; 4] = [6, 8, 12, 15];
const FILE_SIZES_MB: [u64; 4] = [0, 100, 1 << 10, 16 << 10];
const QUOTAS_MB: [u64; 4] = [1 << 10, 4 << 10, 32 << 10, 0];

fn set(setting: Setting, value: u64, purpose: String) -> Write {
    let success = match setting {
        Setting::Signup if value == SignupMode::Invitation.number() => strings::SIGNUP_RESTRICTED.tr(),
        Setting::DirectMessages if value != 0 => strings::DIRECT_MESSAGES_LIMITED.tr(),
        _ => strings::SAVED.tr(),
    };
    Write::admin(Command::set_policy(setting, value), purpose).reporting(success)
}

fn choice(heading: &str, label: &str, detail: &str, setting: Setting, value: u64, policy: &Policy) -> Row {
    let write = set(setting, value, purpose::set(heading, label));
    Row::new(RowKind::Choice(value == policy.value(setting)), label).with_detail(detail).on(write)
}

fn restriction(label: &str, detail: &str, setting: Setting, policy: &Policy) -> Row {
    let is_on = policy.value(setting) != 0;
    Row::switch(label, detail, is_on, set(setting, (!is_on).into(), purpose::switch(label, !is_on)))
}

/// A heading, and a choice for each `offered` value and the present one.
fn sizes(
    heading: &str,
    setting: Setting,
    offered: [u64; 4],
    label: impl Fn(u64) -> String,
    policy: &Policy,
) -> Vec<Row> {
    let present = Some(policy.value(setting)).filter(|present| !offered.contains(present));
    let choices =
        offered.into_iter().chain(present).map(|value| choice(heading, &label(value), "", setting, value, policy));
    [Row::heading(heading)].into_iter().chain(choices).collect()
}

/// The section about calls and meetings.
fn call_rows(policy: &Policy) -> Vec<Row> {
    let is_on = policy.calls != 0;
    let are_direct_messages_limited = policy.direct_messages != 0;
    let mut toggle = set(Setting::Calls, (!is_on).into(), purpose::switch(strings::ALLOW_CALLS.tr(), !is_on));
    if !is_on && are_direct_messages_limited {
        toggle = toggle.reporting(strings::CALLS_STILL_OFF.tr());
    }

    let mut rows = vec![
        Row::heading(strings::CALLS_HEADING.tr()),
        Row::switch(strings::ALLOW_CALLS.tr(), strings::ALLOW_CALLS_ABOUT.tr(), is_on, toggle),
    ];
    if are_direct_messages_limited {
        rows.push(Row::warning(strings::CALLS_OFF_WITH_DIRECT_MESSAGES.tr()));
    }
    rows.push(meeting_url_item(policy));
    rows
}

#[derive(Default)]
pub(super) struct PolicyPage {
    policy: Fetch<Policy>,
}

/// Whether requiring a second factor takes the user's own powers away.
fn lacks_second_factor(cx: Context<'_>) -> bool {
    cx.method() != Method::Provider && cx.cache.security().is_some_and(|security| !security.second_factor)
}

fn policy_rows(policy: &Policy, cx: Context<'_>) -> Vec<Row> {
    let signup = |label, detail, mode: SignupMode| {
        choice(strings::SIGNUP_HEADING.tr(), label, detail, Setting::Signup, mode.number(), policy)
    };
    let two_factor =
        |label, detail, level| choice(strings::TWO_FACTOR.tr(), label, detail, Setting::TwoFactor, level, policy);
    let default_room = policy.value(Setting::DefaultRoom);
    let default_room_name = match cx.model.room(default_room) {
        Some(room) => room.settings.name.clone(),
        None if default_room == 0 => strings::NONE.to_string(),
        None => strings::unknown_room(&default_room),
    };
    let mut rows = vec![
        Row::heading(strings::SIGNUP_HEADING.tr()),
        signup(strings::OPEN.tr(), strings::SIGNUP_OPEN_ABOUT.tr(), SignupMode::Open),
        signup(strings::BY_INVITATION.tr(), strings::SIGNUP_INVITATION_ABOUT.tr(), SignupMode::Invitation),
        signup(strings::CLOSED.tr(), strings::SIGNUP_CLOSED_ABOUT.tr(), SignupMode::Closed),
        Row::heading(strings::ROOMS.tr()),
        restriction(
            strings::ONLY_ADMINISTRATORS_CREATE_ROOMS.tr(),
            strings::ROOM_CREATION_ABOUT.tr(),
            Setting::RoomCreation,
            policy,
        ),
        Row::item(
            strings::DEFAULT_ROOM.tr(),
            strings::DEFAULT_ROOM_ABOUT.tr(),
            Press::push(DefaultRoom::new(default_room)),
        )
        .tagged(default_room_name, false),
        Row::heading(strings::EXPIRY.tr()),
        period_item(Period::Messages, policy.value(Setting::MessageDays)),
        period_item(Period::Devices, policy.value(Setting::DeviceDays)),
        Row::heading(strings::SAFETY.tr()),
        restriction(
            strings::LIMIT_DIRECT_MESSAGES.tr(),
            strings::LIMIT_DIRECT_MESSAGES_ABOUT.tr(),
            Setting::DirectMessages,
            policy,
        ),
        restriction(strings::LIMIT_WEBHOOKS.tr(), strings::LIMIT_WEBHOOKS_ABOUT.tr(), Setting::Webhooks, policy),
    ];
    rows.extend(call_rows(policy));
    rows.extend([
        Row::heading(strings::TWO_FACTOR.tr()),
        two_factor(strings::TWO_FACTOR_OPTIONAL.tr(), "", 0),
        two_factor(strings::TWO_FACTOR_ADMINS.tr(), strings::TWO_FACTOR_ADMINS_ABOUT.tr(), 1),
        two_factor(strings::TWO_FACTOR_ALL.tr(), strings::TWO_FACTOR_ALL_ABOUT.tr(), 2),
    ]);
    if lacks_second_factor(cx) {
        rows.push(Row::warning(strings::OWN_TWO_FACTOR_MISSING.tr()));
    }
    let characters = |count| strings::character_count(count);
    let size_or = |zero: &'static str| move |size| if size == 0 { zero.to_owned() } else { strings::mebibytes(size) };
    rows.extend(sizes(
        strings::PASSWORD_LENGTH_HEADING.tr(),
        Setting::PasswordLength,
        PASSWORD_LENGTHS,
        characters,
        policy,
    ));
    rows.extend(sizes(
        strings::FILES_HEADING.tr(),
        Setting::FileMaxMb,
        FILE_SIZES_MB,
        size_or(strings::FILES_OFF_CHOICE.tr()),
        policy,
    ));
    rows.extend(sizes(
        strings::QUOTA_HEADING.tr(),
        Setting::FileQuotaMb,
        QUOTAS_MB,
        size_or(strings::NO_QUOTA.tr()),
        policy,
    ));
    rows
}

impl Page for PolicyPage {
    fn title(&self, _: Context<'_>) -> String {
        strings::POLICY.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        Content::rows(match (self.policy.load_failure(), self.policy.value()) {
            (Some(failure), _) => Row::failure(failure).into(),
            (None, Some(policy)) => policy_rows(policy, cx),
            (None, None) => vec![Row::text(strings::LOADING.tr())],
        })
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.policy.ask(ask_policy(), out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let policy = self.policy.handle_reply(reply)?;
        out.act(Action::Cache(CacheUpdate::Policy(policy.clone())));
        if policy.value(Setting::TwoFactor) != 0 && lacks_second_factor(cx) {
            // The refusal of that request shows the banner that leads to the enrolment.
            out.act(Action::Cache(CacheUpdate::RefreshHealth));
        }
        None
    }
}

struct DefaultRoom {
    /// Id of the present default room, or 0.
    present: u64,
    rooms: Listing<ListedRoom>,
}

impl DefaultRoom {
    fn new(present: u64) -> Self {
        Self {
            present,
            rooms: Listing::new(|pattern, held| Command::find_public_rooms(pattern, held.len() as u64, PAGE)),
        }
    }

    fn choice(&self, label: &str, detail: &str, room: u64) -> Row {
        Row::new(RowKind::Choice(room == self.present), label).with_detail(detail).on(set(
            Setting::DefaultRoom,
            room,
            purpose::set(strings::DEFAULT_ROOM.tr(), label),
        )
        .closing(1))
    }
}

impl Page for DefaultRoom {
    fn title(&self, _: Context<'_>) -> String {
        strings::DEFAULT_ROOM.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let mut rows = Vec::new();
        if self.rooms.filter().is_empty() {
            rows.push(self.choice(strings::NONE.tr(), strings::NO_DEFAULT_ROOM_ABOUT.tr(), 0));
        }
        let entries = self.rooms.items().iter().map(|ListedRoom { conversation, settings, .. }| {
            self.choice(&settings.name, &strings::member_count(settings.size), *conversation)
        });
        rows.extend(self.rooms.rows(entries, strings::NO_PUBLIC_ROOM_FOUND.tr()));
        Content::searchable(self.rooms.search_field(strings::SEARCH_PUBLIC_ROOMS.tr()), rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.rooms)
    }
}
