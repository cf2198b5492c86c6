//! Describes the screens about invitations, and the one that shows a link or token.

use super::{FormField, Row, RowKind, with_state};
use crate::admin::invitation_warning;
use crate::admin::{Invitation, Setting, SignupMode};
use crate::model::Role;
use crate::old_app::panel::admin::{Action, AdminScreen, DAYS_DEFAULT, SecretKind, SecretView, USES_DEFAULT};
use crate::old_app::panel::state::{Field, Input, Listing, Page};
use crate::old_app::{App, rooms, strings};

/// Explains that sign-up is open or closed, and offers to switch it to invitations. Empty if it needs one already.
pub(super) fn signup_switch(app: &App) -> Vec<Row> {
    let Some(policy) = &app.policy else { return Vec::new() };
    let (text, label) = match invitation_warning(policy) {
        Some(warning) => (warning, strings::ALLOW_SIGN_UP_BY_INVITATION),
        None if policy.value(Setting::Signup) == SignupMode::Open.number() => {
            (strings::SIGNUP_IS_OPEN, strings::REQUIRE_AN_INVITATION)
        }
        None => return Vec::new(),
    };
    let switch = Input::Act(Action::Set(Setting::Signup, SignupMode::Invitation.number()));
    vec![Row::new(RowKind::Warning, text), Row::link(label, switch)]
}

/// Row that says what an invitation is for, who has made it, and when it expires.
fn summary(invitation: &Invitation) -> Row {
    let label = match &invitation.person {
        Some(person) => strings::reset_link_for(&person.username),
        None if invitation.admin => strings::FIRST_ADMINISTRATOR_LINK.to_owned(),
        None if invitation.label.is_empty() => strings::INVITATION.to_owned(),
        None => invitation.label.clone(),
    };
    let by = strings::created_by(&invitation.by.as_ref().map_or(strings::AN_OPERATOR_LOWER, |by| &by.username));
    let (tag, until) = match invitation.uses {
        0 => (strings::INVITATION_ENDED.to_owned(), String::new()),
        uses => (
            strings::uses_left(&strings::count(uses, strings::USE_NOUN)),
            strings::valid_until(&strings::day_and_time(invitation.expires_ms)),
        ),
    };
    Row { detail: strings::dotted([&*invitation.room_names.join(", "), &by, &until]), ..Row::text(label) }
        .tagged(tag, false)
}

pub(super) fn list(app: &App, listing: &Listing) -> Vec<Row> {
    let open = |one: &Invitation| Input::Push(AdminScreen::Invitation(Box::new(one.clone())).into());
    let entries = listing.admin.invitations.iter().map(|one| summary(one).on(open(one))).collect();
    let mut rows = vec![Row::button(strings::INVITE_PEOPLE, Input::Push(AdminScreen::NewInvitation.into()))];
    rows.extend(signup_switch(app));
    rows.push(Row::new(RowKind::Heading, strings::LINKS_AND_USES));
    rows.extend(with_state(entries, listing, strings::NO_LINKS));
    rows
}

pub(super) fn one(app: &App, invitation: &Invitation) -> Vec<Row> {
    let mut rows = vec![summary(invitation)];
    if invitation.uses > 0 {
        rows.push(match app.panel.code_of(invitation) {
            Some(_) => Row::link(strings::SHOW_LINK, Input::ShowLink(Box::new(invitation.clone()))),
            None => Row::text(strings::LINK_NOT_STORED),
        });
        rows.push(Row::confirm_link(&app.model, strings::REVOKE_LINK_ITEM, Action::Revoke(invitation.digest.clone())));
    }
    let unnamed = invitation.count.saturating_sub(invitation.usernames.len() as u64);
    rows.push(match invitation.count {
        0 => Row::text(strings::UNUSED),
        count => Row::new(RowKind::Heading, strings::used_by(&count)),
    });
    rows.extend(invitation.usernames.iter().map(|name| Row::text(format!("@{name}")).tagged("", false)));
    rows.extend((unnamed > 0).then(|| Row::text(strings::and_more(&unnamed))));
    rows
}

pub(super) fn new(app: &App, page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let (model, edits) = (&app.model, &page.edits);
    let field = |field, label, typed: &Option<String>, default: u64| {
        let value = typed.clone().unwrap_or_else(|| default.to_string());
        FormField { field, label, hint: "", value }
    };
    let fields = vec![
        field(Field::Uses, strings::NUMBER_OF_PEOPLE, &edits.uses, USES_DEFAULT),
        field(Field::Days, strings::INVITATION_DAYS, &edits.days, DAYS_DEFAULT),
        FormField {
            field: Field::Name,
            label: strings::LABEL,
            hint: strings::LABEL_HINT,
            value: edits.name.clone().unwrap_or_default(),
        },
    ];
    let default = app.policy.as_ref().map_or(0, |policy| policy.value(Setting::DefaultRoom));
    let mut offered = Vec::from_iter(model.rooms().filter(|&(id, room)| {
        let may_admit = room.settings.public || room.role >= Role::Moderator;
        rooms::joined(model, id).is_some() && may_admit && !room.settings.archived && id != default
    }));
    offered.sort_by_key(|(_, room)| room.settings.name.to_lowercase());
    let mut rows = vec![Row::new(RowKind::Heading, strings::ROOMS_THAT_THEY_JOIN)];
    rows.extend(model.room(default).map(|room| Row::text(strings::everybody_joins(&room.settings.name))));
    if offered.is_empty() {
        rows.push(Row::text(strings::CREATE_ROOM_FIRST));
    }
    rows.extend(offered.into_iter().map(|(id, room)| {
        let kind = if room.settings.public { strings::PUBLIC_LOWER } else { strings::PRIVATE_LOWER };
        let detail = strings::dotted([kind, &strings::count(room.settings.size, strings::MEMBER_NOUN)]);
        Row { detail, ..Row::new(RowKind::Switch(edits.rooms.contains(&id)), &room.settings.name) }
            .on(Input::ToggleRoom(id))
    }));
    rows.extend(signup_switch(app));
    rows.push(Row::button(strings::CREATE_LINK, Input::Submit));
    (fields, rows)
}

pub(super) fn secret_view(app: &App, view: &SecretView, is_copied: bool) -> Vec<Row> {
    let (what, copy, about) = match &view.kind {
        &SecretKind::Invitation { uses, expires_ms } => {
            let people = if uses == 1 { strings::ONE_PERSON.to_owned() } else { strings::up_to_people(&uses) };
            let until = strings::day_and_time(expires_ms);
            (strings::LINK, strings::COPY_LINK, strings::invitation_link_about(&people, &until))
        }
        SecretKind::Reset { person, expires_ms } => {
            let (user, until) = (&person.username, strings::day_and_time(*expires_ms));
            let about = strings::reset_link_about(&user, &until);
            (strings::LINK, strings::COPY_LINK, about)
        }
        SecretKind::Token { username } => {
            let about = strings::token_about(&username);
            (strings::TOKEN, strings::COPY_TOKEN, about)
        }
        SecretKind::Webhook => (strings::URL, strings::COPY_URL, strings::WEBHOOK_URL_ABOUT.to_owned()),
    };
    let mut rows = vec![
        Row::new(RowKind::Text { is_dim: false }, about),
        Row::new(RowKind::Quote(view.text.clone()), what),
        Row::button(if is_copied { strings::COPIED } else { copy }, Input::Copy),
    ];
    rows.extend(view.warning.map(|warning| Row::new(RowKind::Warning, warning)));
    if let SecretKind::Invitation { .. } = view.kind
        && app.policy.as_ref().is_some_and(|policy| invitation_warning(policy).is_some())
    {
        rows.extend(signup_switch(app));
    }
    rows.extend(view.qr.clone().map(|qr| Row::new(RowKind::Qr(qr), strings::QR_CODE)));
    rows.push(Row::new(RowKind::Cancel, strings::DONE).on(Input::Back));
    rows
}
