//! Describes the screens of administration: the first one, rooms, the audit log and the cluster's health here, and the
//! others in the modules beside this one.

use super::{FormField, Row, RowKind, accounts, invitations, policy, reports, with_state};
use crate::admin::Health;
use crate::command::ListedRoom;
use crate::model::{LinkState, Model, Role};
use crate::old_app::panel::admin::{Action, AdminScreen, Period, Reportable, RoomAction, SecretKind};
use crate::old_app::panel::state::{Field, Input, Listing, Page};
use crate::old_app::{App, Avatar, Msg, rooms, strings};
use crate::sanitize::isolated;

/// Texts of a confirmation.
pub(super) struct Question {
    pub(super) title: String,
    pub(super) text: String,
    pub(super) button: &'static str,
    pub(super) is_danger: bool,
}

impl Row {
    /// Row that leads to a screen.
    pub(super) fn item(label: impl Into<String>, detail: impl Into<String>, screen: AdminScreen) -> Self {
        let kind = RowKind::Item { tag: String::new(), is_alert: false };
        Self { detail: detail.into(), ..Self::new(kind, label) }.on(Input::Push(screen.into()))
    }

    /// Turns the row into an item with this text at its right end.
    pub(super) fn tagged(self, tag: impl Into<String>, is_alert: bool) -> Self {
        Self { kind: RowKind::Item { tag: tag.into(), is_alert }, ..self }
    }

    /// Link to the confirmation of an action.
    pub(super) fn confirm_link(model: &Model, label: &str, action: Action) -> Self {
        let is_danger = question(model, &action).is_some_and(|question| question.is_danger);
        Self::new(RowKind::Link { is_danger }, label).on(Input::Push(AdminScreen::Confirm(action).into()))
    }
}

pub(super) fn title(app: &App, screen: &AdminScreen) -> String {
    let title = match screen {
        AdminScreen::Home => strings::ADMINISTRATION,
        AdminScreen::People => strings::PEOPLE,
        AdminScreen::Account(account) => &account.person.nickname,
        AdminScreen::Rename(Some(_)) => strings::RENAME,
        AdminScreen::Rename(None) => strings::ORGANISATION,
        AdminScreen::NewBot => strings::NEW_BOT,
        AdminScreen::NewWebhook => strings::NEW_WEBHOOK,
        AdminScreen::Invitations => strings::INVITATIONS,
        AdminScreen::NewInvitation => strings::INVITE_PEOPLE,
        AdminScreen::Invitation(invitation) if invitation.person.is_some() => strings::RESET_LINK,
        AdminScreen::Invitation(_) => strings::INVITATION,
        AdminScreen::Secret(view) => match view.kind {
            SecretKind::Invitation { .. } => strings::INVITATION_LINK,
            SecretKind::Reset { .. } => strings::PASSWORD_RESET_LINK,
            SecretKind::Token { .. } => strings::BOT_TOKEN,
            SecretKind::Webhook => strings::WEBHOOK_URL,
        },
        AdminScreen::Rooms => strings::ALL_ROOMS,
        AdminScreen::Room(room) => &room.settings.name,
        AdminScreen::Policy => strings::POLICY,
        AdminScreen::DefaultRoom => strings::DEFAULT_ROOM,
        AdminScreen::Period(Period::Messages | Period::Room) => strings::RETENTION,
        AdminScreen::Period(Period::Devices) => strings::DEVICE_EXPIRY,
        AdminScreen::Reports => strings::REPORTS,
        AdminScreen::Report(_) => strings::REPORT,
        AdminScreen::Audit => strings::AUDIT_LOG,
        AdminScreen::Health => strings::CLUSTER_HEALTH,
        AdminScreen::Confirm(action) => return question(&app.model, action).map(|it| it.title).unwrap_or_default(),
        AdminScreen::Blocked => strings::BLOCKED_PEOPLE,
        AdminScreen::NewReport(Reportable::Message(_)) => strings::REPORT_MESSAGE,
        AdminScreen::NewReport(Reportable::Room) => strings::REPORT_ROOM,
        AdminScreen::NewReport(Reportable::Person(_)) => strings::REPORT_PERSON,
        AdminScreen::Reported(_) => strings::REPORT_SENT,
        AdminScreen::PasswordReset(_) => strings::YOUR_PASSWORD_WAS_RESET,
    };
    title.to_owned()
}

/// Whether Enter in a field submits the screen.
pub(super) fn submits(screen: &AdminScreen) -> bool {
    matches!(
        screen,
        AdminScreen::NewBot
            | AdminScreen::Rename(_)
            | AdminScreen::NewWebhook
            | AdminScreen::NewInvitation
            | AdminScreen::Period(_)
            | AdminScreen::NewReport(_)
    )
}

pub(super) fn describe(app: &App, page: &Page, screen: &AdminScreen) -> (Vec<FormField>, Vec<Row>) {
    let (model, listing) = (&app.model, &page.listing);
    let search = |hint| vec![FormField { field: Field::Filter, label: "", hint, value: page.filter.clone() }];
    let rows = match screen {
        AdminScreen::People => return (search(strings::SEARCH_ACCOUNTS), accounts::list(app, page)),
        AdminScreen::Rooms => return (search(strings::SEARCH_ALL_ROOMS), all_rooms(page)),
        AdminScreen::DefaultRoom => return (search(strings::SEARCH_PUBLIC_ROOMS), policy::default_room(app, page)),
        AdminScreen::Rename(person) => return accounts::rename(app, page, person.as_ref()),
        AdminScreen::NewBot => return accounts::new_bot(page),
        AdminScreen::NewWebhook => return accounts::new_webhook(page),
        AdminScreen::NewInvitation => return invitations::new(app, page),
        &AdminScreen::Period(period) => return policy::period(app, page, period),
        &AdminScreen::NewReport(what) => return reports::new(app, page, what),
        AdminScreen::Home => home(app, listing),
        AdminScreen::Account(account) => accounts::one(app, account),
        AdminScreen::Invitations => invitations::list(app, listing),
        AdminScreen::Invitation(invitation) => invitations::one(app, invitation),
        AdminScreen::Secret(view) => invitations::secret_view(app, view, page.edits.is_copied),
        AdminScreen::Room(listed) => room(model, listed),
        AdminScreen::Policy => policy::all(model, listing),
        AdminScreen::Reports => reports::list(app, listing),
        AdminScreen::Report(report) => reports::one(app, report),
        AdminScreen::Audit => audit(app, listing),
        AdminScreen::Health if model.link.state != LinkState::Online => vec![Row::text(strings::LIST_OFFLINE)],
        AdminScreen::Health => {
            let mut rows = with_state(listing.admin.health.as_ref().map(health).unwrap_or_default(), listing, "");
            rows.extend(listing.admin.health.is_some().then(|| Row::link(strings::CHECK_AGAIN, Input::Reload)));
            rows
        }
        AdminScreen::Confirm(action) => {
            let password = page.edits.password.iter().map(|typed| FormField {
                field: Field::Password,
                label: strings::OWN_PASSWORD,
                hint: "",
                value: typed.to_string(),
            });
            return (password.collect(), confirm(app, listing, action));
        }
        AdminScreen::Blocked => reports::blocked(model),
        &AdminScreen::Reported(sender) => reports::sent(app, sender),
        &AdminScreen::PasswordReset(time_ms) => accounts::reset_warning(time_ms),
    };
    (Vec::new(), rows)
}

fn home(app: &App, listing: &Listing) -> Vec<Row> {
    let open = match listing.admin.reports.len() {
        0 => String::new(),
        count => strings::open_reports(&count, &if listing.more { "+" } else { "" }),
    };
    let mut rows = vec![Row::button(strings::INVITE_PEOPLE, Input::Push(AdminScreen::NewInvitation.into()))];
    rows.extend(invitations::signup_switch(app));
    rows.extend([
        Row::item(strings::PEOPLE, strings::PEOPLE_ABOUT, AdminScreen::People),
        Row::item(strings::INVITATIONS, strings::LINKS_AND_USES, AdminScreen::Invitations),
        Row::item(strings::ROOMS, strings::ALL_ROOMS_ABOUT, AdminScreen::Rooms),
        Row::item(strings::POLICY, strings::POLICY_ABOUT, AdminScreen::Policy),
        Row::item(strings::REPORTS, strings::REPORTS_ABOUT, AdminScreen::Reports).tagged(open, true),
        Row::item(strings::AUDIT_LOG, strings::AUDIT_ABOUT, AdminScreen::Audit),
        Row::item(strings::CLUSTER_HEALTH, strings::HEALTH_ABOUT, AdminScreen::Health),
        Row::item(strings::ORGANISATION, strings::ORGANISATION_ABOUT, AdminScreen::Rename(None))
            .tagged(app.organisation(), false),
    ]);
    rows
}

fn room_entry(room: &ListedRoom) -> Row {
    let settings = &room.settings;
    let tag = if room.role.is_member() { rooms::role_name(room.role) } else { "" };
    let kind = RowKind::Entry { avatar: Avatar::of_room(settings, false), tag, is_tag_action: false };
    let detail = strings::dotted([
        if settings.public { strings::PUBLIC_LOWER } else { strings::PRIVATE_LOWER },
        &rooms::summary(settings),
    ]);
    Row { detail, ..Row::new(kind, &settings.name) }
}

fn all_rooms(page: &Page) -> Vec<Row> {
    let entry = |room: &ListedRoom| room_entry(room).on(Input::Push(AdminScreen::Room(room.clone()).into()));
    let if_empty = if page.filter.is_empty() { strings::NO_ROOMS } else { strings::NO_SUCH_ROOM };
    with_state(page.listing.rooms.iter().map(entry).collect(), &page.listing, if_empty)
}

fn room(model: &Model, room: &ListedRoom) -> Vec<Row> {
    let action = |action| Action::Room(action, room.clone());
    let mut rows = vec![room_entry(room)];
    if rooms::joined(model, room.conversation).is_some() {
        rows.push(Row::msg_link(strings::OPEN_ROOM, Msg::Open(room.conversation)));
    }
    if room.settings.archived {
        rows.push(Row::link(strings::UNARCHIVE_ROOM, Input::Act(action(RoomAction::Archive(false)))));
    } else {
        let take = || Row::confirm_link(model, strings::TAKE_OWNERSHIP_ITEM, action(RoomAction::TakeOwnership));
        rows.extend((room.role != Role::Owner).then(take));
        rows.push(Row::confirm_link(model, strings::ARCHIVE_ROOM_ITEM, action(RoomAction::Archive(true))));
    }
    rows.push(Row::confirm_link(model, strings::DELETE_ROOM_ITEM, action(RoomAction::Delete)));
    rows
}

fn audit(app: &App, listing: &Listing) -> Vec<Row> {
    let (mut rows, mut above) = (Vec::new(), None);
    for entry in &listing.admin.audit {
        if above.replace(entry.time_ms).is_none_or(|above_ms| strings::is_other_day(above_ms, entry.time_ms)) {
            rows.push(Row::new(RowKind::Heading, strings::day(entry.time_ms, app.now_ms)));
        }
        rows.push(Row::text(entry.wire().to_string()).tagged(strings::clock(entry.time_ms), false));
    }
    with_state(rows, listing, strings::AUDIT_EMPTY)
}

fn health(health: &Health) -> Vec<Row> {
    let (all, down) = (health.nodes.len(), health.nodes.iter().filter(|node| !node.online).count());
    let warning = |text: String| Row::new(RowKind::Warning, text);
    let mut rows = Vec::from_iter(match (down, all) {
        // The node's own description says what to do.
        _ if !health.problems.is_empty() => None,
        _ if health.stale => Some(warning(strings::HEALTH_NO_MAJORITY.to_owned())),
        (1.., _) => Some(warning(strings::health_unreachable(&down, &all))),
        (0, 1) => Some(Row::text(strings::HEALTH_SINGLE_NODE)),
        (0, _) => Some(Row::text(strings::health_all_reachable(&all))),
    });
    rows.extend(health.problems.iter().map(|problem| warning(strings::sentence(problem))));
    let mut nodes = Vec::from_iter(&health.nodes);
    nodes.sort_by_key(|node| &node.name);
    rows.extend(nodes.into_iter().map(|node| {
        Row { detail: strings::dotted([node.address.as_str(), node.role()]), ..Row::text(&node.name) }
            .tagged(if node.online { strings::ONLINE_LOWER } else { strings::UNREACHABLE_LOWER }, !node.online)
    }));
    rows
}

/// Texts that ask about an action; `None` for one that is sent without a confirmation.
fn question(model: &Model, action: &Action) -> Option<Question> {
    let (title, button, is_danger, text) = match action {
        Action::Account(action, person) => return Some(accounts::question(*action, person)),
        Action::Room(action, ListedRoom { settings, .. }) => {
            let name = &settings.name;
            match action {
                RoomAction::TakeOwnership => {
                    let text = strings::take_ownership_question(&name);
                    (strings::TAKE_OWNERSHIP_TITLE, strings::TAKE_OWNERSHIP, false, text)
                }
                RoomAction::Archive(_) => {
                    let text = strings::archive_room_question(&name);
                    (strings::ARCHIVE_ROOM_TITLE, strings::ARCHIVE_ROOM, false, text)
                }
                RoomAction::Delete => {
                    let members = strings::count(settings.size, strings::MEMBER_NOUN);
                    let text = strings::delete_any_room_question(&name, &members);
                    (strings::DELETE_ROOM_TITLE, strings::DELETE_ROOM, true, text)
                }
            }
        }
        Action::Accept(_, invitation) => {
            let rooms =
                Vec::from_iter(invitation.room_names.iter().filter(|name| !name.is_empty()).map(|name| isolated(name)))
                    .join(", ");
            (strings::YOU_ARE_INVITED, strings::JOIN, false, strings::accept_question(&rooms, &model.name(model.me())))
        }
        Action::Revoke(_) => {
            let text = strings::REVOKE_LINK_QUESTION.to_owned();
            (strings::REVOKE_LINK_TITLE, strings::REVOKE_LINK, true, text)
        }
        Action::Dismiss(_) => {
            let text = strings::DISMISS_REPORT_QUESTION;
            (strings::DISMISS_REPORT_TITLE, strings::DISMISS_REPORT, false, text.to_owned())
        }
        Action::DeleteReported(_) => {
            let text = strings::DELETE_REPORTED_QUESTION;
            (strings::DELETE_MESSAGE_TITLE, strings::DELETE_MESSAGE, true, text.to_owned())
        }
        &Action::SetPeriod(period, days) => {
            let place = if period == Period::Room { strings::IN_THIS_ROOM_LOWER } else { strings::EVERYWHERE };
            let days = strings::count(days, strings::DAY_NOUN);
            let text = strings::retention_question(&place, &days);
            (strings::SET_RETENTION_TITLE, strings::DELETE_OLD_MESSAGES, true, text)
        }
        &Action::Block(user) => {
            (strings::BLOCK_TITLE, strings::BLOCK, true, strings::block_question(&model.name(user)))
        }
        &Action::Unblock(user) => {
            let text = strings::unblock_question(&model.name(user));
            (strings::UNBLOCK_TITLE, strings::UNBLOCK, false, text)
        }
        Action::NameOrganisation
        | Action::AddBot
        | Action::AddWebhook
        | Action::Invite
        | Action::Set(..)
        | Action::Report(_) => return None,
    };
    Some(Question { title: title.to_owned(), text, button, is_danger })
}

fn confirm(app: &App, listing: &Listing, action: &Action) -> Vec<Row> {
    let Some(Question { text, button, is_danger, .. }) = question(&app.model, action) else { return Vec::new() };
    let mut rows = vec![Row::new(RowKind::Text { is_dim: false }, text)];
    rows.extend(accounts::lost_webhooks(app, action).or_else(|| reports::lost_files(app, action)));
    let (mut is_ready, mut button) = (true, Row::new(RowKind::Button { is_danger }, button));
    if let &Action::SetPeriod(_, days) = action {
        // Nobody may confirm without having seen a count that a majority has confirmed.
        let count = listing.admin.policy.as_ref().filter(|policy| !policy.stale).map(|policy| policy.count);
        is_ready = count.is_some();
        if count == Some(0) {
            button = Row::new(
                RowKind::Button { is_danger: false },
                strings::set_period_to(&strings::count(days, strings::DAY_NOUN)),
            );
        }
        rows.push(match count {
            Some(0) => Row::new(RowKind::Text { is_dim: false }, strings::NOTHING_EXPIRES),
            Some(count) => {
                Row::new(RowKind::Warning, strings::expiring_now(&strings::count(count, strings::MESSAGE_NOUN)))
            }
            None if listing.is_loading => Row::text(strings::COUNTING_EXPIRING),
            None => Row::new(RowKind::Warning, strings::CANNOT_COUNT_EXPIRING),
        });
        rows.extend((!is_ready && !listing.is_loading).then(|| Row::link(strings::TRY_AGAIN, Input::Reload)));
    }
    // Cancel comes first and so has focus.
    rows.push(Row::new(RowKind::Cancel, strings::CANCEL).on(Input::Back));
    rows.extend(is_ready.then(|| button.on(Input::Act(action.clone()))));
    rows
}
