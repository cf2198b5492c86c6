//! Requests and answers of the screens of administration.

use wire::limits::{
    INVITATION_ROOMS_MAX, INVITATION_USES_MAX, INVITATION_VALID_MS_MAX, PEOPLE_PER_REPLY_MAX, POLICY_DAYS_MAX,
    REPORT_REASON_BYTES_MAX, RESET_VALID_MS_MAX,
};
use wire::v2::Code;
use wire::v2::request::Method;
use wire::v2::{Request, request};

use super::{PAGE, focus_and_load, load, push};
use crate::admin::{self, AdminAct, Health, Invitation, Setting};
use crate::command::{Answer, Command, Failure, Password};
use crate::limits::DAY_MS;
use crate::model::{Model, Person, Role, RoomSettings, Text};
use crate::old_app::login::steps;
use crate::old_app::panel::admin::{
    AccountAction, Action, AdminScreen, DAYS_DEFAULT, Period, QrCode, Reportable, RoomAction, SecretKind, SecretView,
    USES_DEFAULT,
};
use crate::old_app::panel::state::{Edits, Field, Listing, Screen, Status};
use crate::old_app::push;
use crate::old_app::{App, Cmd, Purpose, blocks, files, rooms, strings};
use crate::qr;
use crate::secret::Secret;

/// Codes that are remembered so that their links can be shown again. The cluster stores only their digests.
const CODES_MAX: usize = 64;

/// Shortest period that nodes accept for [`Setting::DeviceDays`].
const DEVICE_DAYS_MIN: u64 = 7;

/// Asks for the policy, of which [`App::policy`] is a copy.
pub(in crate::old_app) fn ask_policy() -> Cmd {
    Cmd::Ask(Command::read(Request::Policy(request::Policy { days: 0, conversation: 0 })), Purpose::Policy)
}

/// Requests for what the screen on top needs besides its list.
pub(super) fn prefetch(app: &App) -> Vec<Cmd> {
    let Some(screen) = app.panel.screen() else { return Vec::new() };
    match screen {
        Screen::Directory | Screen::Create => vec![ask_policy()],
        Screen::Admin(AdminScreen::Blocked) => {
            let mut unknown = Vec::from_iter(app.model.blocked());
            unknown.retain(|user| !app.model.people.contains_key(user));
            let ask = |users: &[u64]| {
                Cmd::Ask(Command::read(Request::People(request::People { users: users.to_vec() })), Purpose::Nothing)
            };
            unknown.chunks(PEOPLE_PER_REPLY_MAX).map(ask).collect()
        }
        Screen::Admin(screen) => Vec::from_iter(screen.needs_policy().then(ask_policy)),
        Screen::Push => Vec::from_iter(push::compare(app)),
        Screen::Security(_)
        | Screen::QuietHours
        | Screen::Emoji(..)
        | Screen::Messages(_)
        | Screen::Forward(_)
        | Screen::Group
        | Screen::Person(_)
        | Screen::Profile
        | Screen::RemovePicture(_)
        | Screen::Help
        | Screen::Reactors(..)
        | Screen::Search(_)
        | Screen::Date
        | Screen::Notify
        | Screen::NotificationSettings
        | Screen::Members
        | Screen::Member(..)
        | Screen::Add
        | Screen::Banned
        | Screen::Readers(_)
        | Screen::Settings
        | Screen::Unsaved
        | Screen::Confirm(_) => Vec::new(),
    }
}

/// Request for the first or next page of a screen's list; `None` if it has none. `open` is the open conversation.
pub(super) fn query(
    screen: &AdminScreen,
    listing: &Listing,
    pattern: String,
    is_next: bool,
    open: u64,
) -> Option<Command> {
    let (held, limit) = (&listing.admin, PAGE);
    let skip = |held: usize| if is_next { held as u64 } else { 0 };
    let before = |last: Option<u64>| last.filter(|_| is_next).unwrap_or(0);
    Some(Command::read(match *screen {
        AdminScreen::People => {
            Request::Accounts(request::Users { pattern: &pattern, skip: skip(held.accounts.len()), limit })
        }
        AdminScreen::Invitations => Request::Invitations(request::Skip { skip: skip(held.invitations.len()) }),
        AdminScreen::Rooms => {
            Request::Rooms(request::Rooms { pattern: &pattern, skip: skip(listing.rooms.len()), limit, all: true })
        }
        AdminScreen::DefaultRoom => {
            Request::Rooms(request::Rooms { pattern: &pattern, skip: skip(listing.rooms.len()), limit, all: false })
        }
        AdminScreen::Home | AdminScreen::Reports => {
            Request::Reports(request::Before { before: before(held.reports.last().map(|report| report.id)), limit })
        }
        AdminScreen::Audit => {
            Request::Audit(request::Before { before: before(held.audit.last().map(|entry| entry.id)), limit })
        }
        AdminScreen::Health => Request::Health(request::Nothing {}),
        AdminScreen::Policy => Request::Policy(request::Policy { days: 0, conversation: 0 }),
        AdminScreen::Confirm(Action::SetPeriod(period, days)) => {
            Request::Policy(request::Policy { days, conversation: if period == Period::Room { open } else { 0 } })
        }
        AdminScreen::Account(_)
        | AdminScreen::Rename(_)
        | AdminScreen::NewBot
        | AdminScreen::NewWebhook
        | AdminScreen::NewInvitation
        | AdminScreen::Invitation(_)
        | AdminScreen::Secret(_)
        | AdminScreen::Room(_)
        | AdminScreen::Period(_)
        | AdminScreen::Report(_)
        | AdminScreen::Confirm(_)
        | AdminScreen::Blocked
        | AdminScreen::NewReport(_)
        | AdminScreen::Reported(_)
        | AdminScreen::PasswordReset(_) => return None,
    }))
}

/// Stores the answer to a [`query`].
pub(super) fn store(listing: &mut Listing, answer: Answer, is_next: bool) {
    fn add<T>(held: &mut Vec<T>, page: admin::Page<T>, is_next: bool) -> bool {
        if !is_next {
            held.clear();
        }
        held.extend(page.items);
        page.more
    }
    let held = &mut listing.admin;
    match answer {
        Answer::Accounts(page) => listing.more = add(&mut held.accounts, page, is_next),
        Answer::Invitations(page) => listing.more = add(&mut held.invitations, page, is_next),
        Answer::Reports(page) => listing.more = add(&mut held.reports, page, is_next),
        Answer::Audit(page) => listing.more = add(&mut held.audit, page, is_next),
        Answer::Health(health) => held.health = Some(health),
        Answer::Policy(policy) => held.policy = Some(policy),
        Answer::Done
        | Answer::Stored { .. }
        | Answer::Found { .. }
        | Answer::Count(_)
        | Answer::Opened(_)
        | Answer::Messages { .. }
        | Answer::After { .. }
        | Answer::Rooms(_)
        | Answer::Members { .. }
        | Answer::People { .. }
        | Answer::Devices(_)
        | Answer::Location(_)
        | Answer::About(_)
        | Answer::Image(_)
        | Answer::Push(_)
        | Answer::Challenge(_)
        | Answer::Security(_)
        | Answer::Lost(_)
        | Answer::Invitation(_) => {}
    }
}

/// Submits the form on top.
pub(super) fn submit(app: &mut App) -> Vec<Cmd> {
    let Some(Screen::Admin(screen)) = app.panel.screen() else { return Vec::new() };
    match *screen {
        AdminScreen::Rename(None) => act(app, Action::NameOrganisation),
        AdminScreen::Rename(Some(ref old)) => {
            let Some(edits) = app.panel.pages.last().map(|page| &page.edits) else { return Vec::new() };
            let [username, nickname] = [(&edits.username, &old.username), (&edits.name, &old.nickname)]
                .map(|(typed, old)| typed.as_ref().unwrap_or(old).trim().to_owned());
            let nickname = if nickname == old.username { username.clone() } else { nickname };
            push(
                app,
                AdminScreen::Confirm(Action::Account(
                    AccountAction::Rename,
                    Person { username, nickname, ..old.clone() },
                ))
                .into(),
            )
        }
        AdminScreen::NewBot => act(app, Action::AddBot),
        AdminScreen::NewWebhook => act(app, Action::AddWebhook),
        AdminScreen::NewInvitation => act(app, Action::Invite),
        AdminScreen::NewReport(what) => act(app, Action::Report(what)),
        AdminScreen::Period(period) => submit_period(app, period),
        AdminScreen::Confirm(ref action) if needs_password(app) => act(app, action.clone()),
        AdminScreen::Home
        | AdminScreen::People
        | AdminScreen::Account(_)
        | AdminScreen::Invitations
        | AdminScreen::Invitation(_)
        | AdminScreen::Secret(_)
        | AdminScreen::Rooms
        | AdminScreen::Room(_)
        | AdminScreen::Policy
        | AdminScreen::DefaultRoom
        | AdminScreen::Reports
        | AdminScreen::Report(_)
        | AdminScreen::Audit
        | AdminScreen::Health
        | AdminScreen::Confirm(_)
        | AdminScreen::Blocked
        | AdminScreen::Reported(_)
        | AdminScreen::PasswordReset(_) => Vec::new(),
    }
}

/// Saves the period in the form, or asks first if messages would be deleted sooner.
fn submit_period(app: &mut App, period: Period) -> Vec<Cmd> {
    // A period that is not known for certain counts as unlimited, so that the user is asked.
    let policy = app.policy.filter(|policy| !policy.stale);
    let (retention, least) = match period {
        Period::Messages => (Some(policy.map_or(0, |policy| policy.value(Setting::MessageDays))), 1),
        Period::Room => (Some(rooms::open(app).map_or(0, |room| room.settings.days)), 1),
        Period::Devices => (None, DEVICE_DAYS_MIN),
    };
    let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
    let days = match page.edits.days.as_deref().map(str::trim) {
        None => return super::input(app, super::Input::Back),
        Some("" | "0") => Ok(0),
        text => number(text, 0, (least, POLICY_DAYS_MAX), Field::Days),
    };
    match days {
        Ok(days) if retention.is_some_and(|old| admin::shortens_retention(old, days)) => {
            push(app, AdminScreen::Confirm(Action::SetPeriod(period, days)).into())
        }
        Ok(days) => act(app, Action::SetPeriod(period, days)),
        Err(error) => {
            page.status = Some(error);
            Vec::new()
        }
    }
}

/// Parses the number in a field. `None` is a field that still has its default.
fn number(text: Option<&str>, default: u64, (least, most): (u64, u64), field: Field) -> Result<u64, Status> {
    let parsed = text.map_or(Some(default), |text| text.trim().parse().ok());
    let error = || Status::error(strings::number_range(&least, &most), Some(field));
    parsed.filter(|number| (least..=most).contains(number)).ok_or_else(error)
}

/// Uses and milliseconds of validity in the form for an invitation.
fn invitation_limits(edits: &Edits) -> Result<(u64, u64), Status> {
    let uses = number(edits.uses.as_deref(), USES_DEFAULT, (1, INVITATION_USES_MAX), Field::Uses)?;
    let days = number(edits.days.as_deref(), DAYS_DEFAULT, (1, INVITATION_VALID_MS_MAX / DAY_MS), Field::Days)?;
    Ok((uses, days * DAY_MS))
}

/// Adds a room to the invitation in the form, or removes it.
pub(super) fn toggle_room(app: &mut App, room: u64) {
    let Some(page) = app.panel.pages.last_mut() else { return };
    page.status = None;
    if page.edits.rooms.remove(&room) {
        return;
    }
    if page.edits.rooms.len() < INVITATION_ROOMS_MAX {
        page.edits.rooms.insert(room);
    } else {
        page.status = Some(Status::error(strings::too_many_invitation_rooms(&INVITATION_ROOMS_MAX), None));
    }
}

/// Copies the link or token on top.
pub(super) fn copy(app: &mut App) -> Vec<Cmd> {
    let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
    let Screen::Admin(AdminScreen::Secret(view)) = &page.screen else { return Vec::new() };
    page.edits.is_copied = true;
    vec![Cmd::Copy(view.text.0.clone())]
}

/// Starts a write. One that needs a code or token goes on in [`send`], once the program has generated that.
pub(super) fn act(app: &mut App, action: Action) -> Vec<Cmd> {
    let is_confirmation = matches!(app.panel.screen(), Some(Screen::Admin(AdminScreen::Confirm(_))));
    match () {
        () if is_confirmation && app.is_too_soon() => Vec::new(),
        () if !action.may_queue() && !app.model.link.has_majority() => {
            // A write that is under way may still apply.
            if let Some(page) = app.panel.pages.last_mut().filter(|page| !page.is_writing) {
                page.status = Some(Status::error(strings::NO_MAJORITY, None));
            }
            Vec::new()
        }
        () if needs_password(app) => Vec::from_iter(reauthenticate(app, action)),
        () if action.needs_secret() => vec![Cmd::NewSecret(action)],
        () => send(app, action, Ok(None)),
    }
}

/// Sends a write. `secret` is the new code or token if the action needs one, or the reason why there is none.
pub(in crate::old_app) fn send(app: &mut App, action: Action, secret: Result<Option<Secret>, String>) -> Vec<Cmd> {
    let Some(page) = app.panel.pages.last().filter(|page| !page.is_writing) else { return Vec::new() };
    let secret = secret.map_err(|why| Status::error(strings::random_code_failed(&why), None));
    let (outcome, mut cmds) =
        (secret.and_then(|secret| Ok((command(app, &action, &page.edits, secret.as_ref())?, secret))), Vec::new());
    if outcome.is_ok() && app.panel.is_report_form() {
        // Their bytes belong to the outbox from here on.
        files::take(app, &files::in_composer_sources(app), &mut cmds);
    }
    let Some(page) = app.panel.pages.last_mut() else { return cmds };
    match outcome {
        Ok((command, secret)) => {
            (page.status, page.is_writing) = (None, true);
            cmds.push(Cmd::Ask(command, Purpose::Admin { page: page.id, action, secret }));
        }
        Err(error) => page.status = Some(error),
    }
    cmds
}

/// Command for an action, or the error in its form.
fn command(app: &App, action: &Action, edits: &Edits, secret: Option<&Secret>) -> Result<Command, Status> {
    let open = app.chat.as_ref().map_or(0, |chat| chat.id);
    let secret = || secret.ok_or_else(|| Status::error(strings::NO_CODE_GENERATED, None));
    Ok(match action {
        Action::Account(action, person) => {
            let administer = |act| Command::administer(act, person.user);
            match action {
                AccountAction::Promote => administer(AdminAct::Promote),
                AccountAction::StepDown | AccountAction::Demote => administer(AdminAct::Demote),
                AccountAction::Rename => Command::rename(person.user, &person.username, &person.nickname),
                AccountAction::Suspend => administer(AdminAct::Suspend),
                AccountAction::Unsuspend => administer(AdminAct::Unsuspend),
                AccountAction::Delete => administer(AdminAct::DeleteAccount),
                AccountAction::Erase => administer(AdminAct::EraseAccount),
                AccountAction::ResetLink => Command::reset_link(secret()?, person.user),
                AccountAction::ReplaceToken => Command::set_bot_token(person.user, Some(secret()?)),
                AccountAction::RevokeToken => Command::set_bot_token(person.user, None),
            }
        }
        Action::NameOrganisation => Command::rename(0, "", edits.name.as_deref().unwrap_or(app.organisation()).trim()),
        Action::AddBot => match typed_name(edits) {
            "" => return Err(Status::error(strings::ENTER_A_USERNAME, Some(Field::Name))),
            username => Command::add_bot(username, "", secret()?),
        },
        Action::AddWebhook => match typed_name(edits) {
            "" => return Err(Status::error(strings::ENTER_A_WEBHOOK_NAME, Some(Field::Name))),
            name => Command::add_webhook(open, name, secret()?),
        },
        Action::Invite => {
            let (uses, valid_ms) = invitation_limits(edits)?;
            Command::invite(secret()?, uses, valid_ms, edits.rooms.iter().copied().collect(), typed_name(edits))
        }
        Action::Accept(code, _) => Command::accept(code),
        Action::Revoke(digest) => Command::revoke_invitation(digest),
        Action::Room(action, room) => match *action {
            RoomAction::TakeOwnership => Command::set_role(room.conversation, Vec::new(), Role::Owner),
            RoomAction::Archive(archived) => {
                Command::configure_room(room.conversation, &RoomSettings { archived, ..room.settings.clone() })
            }
            RoomAction::Delete => Command::delete_room(room.conversation, &room.settings),
        },
        &Action::Set(setting, value) => Command::set_policy(setting, value),
        &Action::SetPeriod(Period::Messages, days) => Command::set_policy(Setting::MessageDays, days),
        &Action::SetPeriod(Period::Devices, days) => Command::set_policy(Setting::DeviceDays, days),
        &Action::SetPeriod(Period::Room, days) => Command::set_room_days(open, days),
        &Action::Dismiss(report) => Command::resolve_report(report, false),
        &Action::DeleteReported(report) => Command::resolve_report(report, true),
        &Action::Report(what) => match edits.reason.trim() {
            reason if reason.len() > REPORT_REASON_BYTES_MAX => {
                let text = strings::REASON_TOO_LONG.to_owned();
                return Err(Status::error(text, Some(Field::Reason)));
            }
            reason => {
                let (conversation, number, user) = match what {
                    Reportable::Message(number) => (open, number, 0),
                    Reportable::Room => (open, 0, 0),
                    Reportable::Person(user) => (0, 0, user),
                };
                let read = files::screenshots(app).ok_or_else(|| Status::info(strings::READING_FILE))?;
                let screenshots = read.into_iter().map(|one| one.wire()).collect();
                Command::write(
                    Request::Report(request::Report { conversation, number, user, reason, screenshots, seq: 0 }),
                    None,
                )
            }
        },
        &Action::Unblock(user) => Command::block(user, false),
        &Action::Block(user) => Command::block(user, true),
    })
}

fn typed_name(edits: &Edits) -> &str {
    edits.name.as_deref().unwrap_or_default().trim()
}

fn secret_view(model: &Model, kind: SecretKind, secret: &Secret) -> AdminScreen {
    let plain = |kind, text: &str| SecretView { kind, text: text.into(), qr: None, warning: None };
    let view = match kind {
        SecretKind::Token { .. } => plain(kind, secret.as_str()),
        SecretKind::Webhook => plain(kind, &model.webhook_url(secret)),
        SecretKind::Invitation { .. } | SecretKind::Reset { .. } => {
            let link = model.share_link(secret);
            let (text, warning) = (link.to_string(), link.loopback_warning());
            SecretView { kind, qr: qr::matrix(&text).map(QrCode), text: text.into(), warning }
        }
    };
    AdminScreen::Secret(Box::new(view))
}

/// Shows the link of an invitation again, if its code is remembered.
pub(super) fn show_link(app: &mut App, invitation: &Invitation) -> Vec<Cmd> {
    let Some(code) = app.panel.code_of(invitation) else { return Vec::new() };
    let &Invitation { uses, expires_ms, .. } = invitation;
    let kind = match invitation.person.clone() {
        Some(person) => SecretKind::Reset { person, expires_ms },
        None => SecretKind::Invitation { uses, expires_ms },
    };
    let screen = secret_view(&app.model, kind, code);
    push(app, screen.into())
}

/// Handles the answer to a write from the page with this id.
pub(in crate::old_app) fn applied(
    app: &mut App,
    id: u64,
    action: &Action,
    secret: Option<&Secret>,
    outcome: Result<Answer, Failure>,
) -> Vec<Cmd> {
    let is_token =
        matches!(action, Action::AddBot | Action::AddWebhook | Action::Account(AccountAction::ReplaceToken, _));
    if let Some(code) = secret.filter(|_| outcome.is_ok() && !is_token) {
        app.panel.codes.truncate(CODES_MAX - 1);
        app.panel.codes.insert(0, code.clone());
    }
    app.panel.pages.iter_mut().filter(|page| page.id == id).for_each(|page| page.is_writing = false);
    let Some(page) = app.panel.pages.last_mut().filter(|page| page.id == id) else {
        // The user has moved on, and is not taken back.
        match outcome {
            Err(failure) => app.notice = Some(strings::failure(&failure)),
            Ok(_) if *action == Action::AddWebhook => app.notice = Some(strings::WEBHOOK_NOT_SHOWN.to_owned()),
            Ok(_) if is_token => app.notice = Some(strings::TOKEN_NOT_SHOWN.to_owned()),
            Ok(_) => {}
        }
        return Vec::new();
    };
    if matches!(&outcome, Err(Failure::Refused(why)) if why.code == Code::PasswordNeeded)
        && matches!(page.screen, Screen::Admin(AdminScreen::Confirm(_)))
    {
        if app.security.is_some_and(|it| it.method == Method::Provider.number()) {
            return Vec::from_iter(steps::input(app, steps::Input::Begin(steps::Intent::Confirm)));
        }
        (page.edits.password, page.status) = (Some(Text::default()), Some(Status::info(strings::PASSWORD_NEEDED)));
        return vec![Cmd::FocusFirst];
    }
    if let Err(failure) = outcome {
        let is_name =
            matches!(&failure, Failure::Refused(why) if matches!(why.code, Code::NameRefused | Code::NameTaken));
        let hint = if matches!(action, Action::Report(_)) { strings::ADD_SCREENSHOTS_AGAIN } else { "" };
        page.status = Some(Status::error(
            format!("{} {hint}", strings::failure(&failure)).trim_end(),
            is_name.then_some(Field::Name),
        ));
        return Vec::new();
    }
    if let Action::Accept(_, invitation) = action {
        app.landing.clone_from(&invitation.conversations);
    }
    let kind = match action {
        Action::Invite => invitation_limits(&page.edits)
            .ok()
            .map(|(uses, valid_ms)| SecretKind::Invitation { uses, expires_ms: app.now_ms + valid_ms }),
        Action::AddBot => Some(SecretKind::Token { username: typed_name(&page.edits).to_owned() }),
        Action::AddWebhook => Some(SecretKind::Webhook),
        Action::Account(AccountAction::ReplaceToken, bot) => Some(SecretKind::Token { username: bot.username.clone() }),
        Action::Account(AccountAction::ResetLink, person) => {
            Some(SecretKind::Reset { person: person.clone(), expires_ms: app.now_ms + RESET_VALID_MS_MAX })
        }
        Action::Account(
            AccountAction::Promote
            | AccountAction::StepDown
            | AccountAction::Demote
            | AccountAction::Suspend
            | AccountAction::Unsuspend
            | AccountAction::Rename
            | AccountAction::RevokeToken
            | AccountAction::Delete
            | AccountAction::Erase,
            _,
        )
        | Action::NameOrganisation
        | Action::Accept(..)
        | Action::Revoke(_)
        | Action::Room(..)
        | Action::Set(..)
        | Action::SetPeriod(..)
        | Action::Dismiss(_)
        | Action::DeleteReported(_)
        | Action::Report(_)
        | Action::Block(_)
        | Action::Unblock(_) => None,
    };
    let next = match (kind.zip(secret), action) {
        (Some((kind, secret)), _) => Some(secret_view(&app.model, kind, secret)),
        (None, &Action::Report(what)) => Some(AdminScreen::Reported(blocks::reported_user(app, what).unwrap_or(0))),
        (None, _) => None,
    };
    let depth = app.panel.pages.len();
    while app.panel.pages.pop_if(|page| is_finished(&page.screen, action)).is_some() {}
    if let Some(screen) = next {
        return push(app, screen.into());
    }
    let status = Status::info(result(&app.model, action));
    if let Some(page) = app.panel.pages.last_mut() {
        page.status = Some(status);
    }
    let mut cmds = if app.panel.pages.len() < depth { focus_and_load(app) } else { load(app, false) };
    cmds.extend(matches!(action, Action::Set(..)).then(ask_policy));
    cmds.extend((*action == Action::NameOrganisation).then_some(Cmd::Ask(Command::About, Purpose::About)));
    cmds
}

/// Whether a screen has served its purpose, or shows something outdated, once an action has succeeded.
fn is_finished(screen: &Screen, action: &Action) -> bool {
    let Screen::Admin(screen) = screen else { return false };
    match screen {
        // The report stays open when its sender is suspended.
        AdminScreen::Report(_) => !matches!(action, Action::Account(..)),
        // Sign-up can be switched to invitations from the form.
        AdminScreen::NewInvitation => *action == Action::Invite,
        AdminScreen::Account(_)
        | AdminScreen::Rename(_)
        | AdminScreen::NewBot
        | AdminScreen::NewWebhook
        | AdminScreen::Invitation(_)
        | AdminScreen::Room(_)
        | AdminScreen::DefaultRoom
        | AdminScreen::Period(_)
        | AdminScreen::Confirm(_)
        | AdminScreen::NewReport(_) => true,
        AdminScreen::Home
        | AdminScreen::People
        | AdminScreen::Invitations
        | AdminScreen::Secret(_)
        | AdminScreen::Rooms
        | AdminScreen::Policy
        | AdminScreen::Reports
        | AdminScreen::Audit
        | AdminScreen::Health
        | AdminScreen::Blocked
        | AdminScreen::Reported(_)
        | AdminScreen::PasswordReset(_) => false,
    }
}

/// Sentence that reports a successful action.
fn result(model: &Model, action: &Action) -> String {
    match action {
        Action::Account(action, person) => {
            let predicate = match action {
                AccountAction::Promote => strings::DONE_PROMOTED,
                AccountAction::StepDown | AccountAction::Demote => strings::DONE_STEPPED_DOWN,
                AccountAction::Rename => strings::DONE_RENAMED,
                AccountAction::Suspend => strings::DONE_SUSPENDED,
                AccountAction::Unsuspend => strings::DONE_UNSUSPENDED,
                AccountAction::ResetLink => strings::DONE_RESET_LINK,
                AccountAction::ReplaceToken => strings::DONE_NEW_TOKEN,
                AccountAction::RevokeToken => strings::DONE_NO_TOKEN,
                AccountAction::Delete => strings::DONE_DELETED,
                AccountAction::Erase => strings::DONE_ERASED,
            };
            format!("{} {predicate}.", person.nickname)
        }
        Action::Room(action, room) => {
            let name = &room.settings.name;
            match action {
                RoomAction::TakeOwnership => strings::ownership_taken(&name),
                RoomAction::Archive(true) => strings::room_archived(&name),
                RoomAction::Archive(false) => strings::room_unarchived(&name),
                RoomAction::Delete => strings::room_deleted(&name),
            }
        }
        Action::Revoke(_) => strings::LINK_REVOKED.to_owned(),
        Action::Dismiss(_) => strings::THE_REPORT_WAS_DISMISSED.to_owned(),
        Action::DeleteReported(_) => strings::THE_MESSAGE_WAS_DELETED.to_owned(),
        &Action::Block(user) => strings::you_have_blocked(&model.name(user)),
        &Action::Unblock(user) => strings::unblocked(&model.name(user)),
        &Action::Set(Setting::Signup, mode) if mode == admin::SignupMode::Invitation.number() => {
            strings::SIGNUP_RESTRICTED.to_owned()
        }
        Action::Set(..)
        | Action::SetPeriod(..)
        | Action::AddBot
        | Action::AddWebhook
        | Action::Invite
        | Action::NameOrganisation
        | Action::Accept(..)
        | Action::Report(_) => strings::SAVED.to_owned(),
    }
}

/// Takes the health that was polled for the banner, and keeps an open health page up to date.
pub(in crate::old_app) fn polled(app: &mut App, health: Health) {
    app.alerts.set(&health);
    if let Some(shown) = app.panel.pages.last_mut().and_then(|page| page.listing.admin.health.as_mut()) {
        *shown = health;
    }
}

fn needs_password(app: &App) -> bool {
    app.panel.pages.last().is_some_and(|page| page.edits.password.is_some())
}

fn reauthenticate(app: &mut App, action: Action) -> Option<Cmd> {
    let method = app.method();
    let page = app.panel.pages.last_mut().filter(|page| !page.is_writing)?;
    let typed = page.edits.password.replace(Text::default()).filter(|typed| !typed.is_empty())?;
    page.is_writing = true;
    Some(Cmd::Ask(
        Command::Reauthenticate(Password::for_method(method, &typed).wire().into()),
        Purpose::Reauthenticate { page: page.id, action },
    ))
}

/// Repeats the action that needed the password, unless the user has left its page.
pub(in crate::old_app) fn reauthenticated(app: &mut App, id: u64, action: Action, failure: Option<String>) -> Vec<Cmd> {
    let Some(page) = app.panel.pages.last_mut().filter(|page| page.id == id) else { return Vec::new() };
    page.is_writing = false;
    if let Some(text) = failure {
        page.status = Some(Status::error(text, Some(Field::Password)));
        return vec![Cmd::FocusFirst];
    }
    page.edits.password = None;
    act(app, action)
}
