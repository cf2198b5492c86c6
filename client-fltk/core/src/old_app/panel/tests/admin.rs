//! Tests of administration, blocks and reports in the view model.

use wire::v2::{Request, request};

use super::*;
use crate::admin::Health;
use crate::admin::{AccountInfo, AdminAct, AuditEntry, Invitation, Page, Policy, Report, Setting, SignupMode};
use crate::limits::DAY_MS;
use crate::model::{Account, BLOCKED_MESSAGE, Record};
use crate::old_app::panel::admin::{AccountAction, Action};
use crate::old_app::panel::{AdminScreen, RowKind};
use crate::old_app::tests::opened;
use crate::old_app::tests::reads;
use crate::old_app::{Tab, blocks};
use crate::secret::Secret;

/// Time at which a confirmation that has just appeared can be confirmed.
const LATER: u64 = NOW + CONFIRM_DELAY_MS;

fn set_admin(app: &mut App, admin: bool) {
    let account = Account { admin, ..app.model.account.clone().unwrap() };
    receive(app, vec![Delta::Account(account)]);
}

/// Creates the state of an administrator who has chosen a row of the first screen, and returns its commands too.
fn at(label: &str) -> (App, Vec<Cmd>) {
    let mut app = in_room(Role::Owner);
    set_admin(&mut app, true);
    app.model.link.address = "school:5555".into();
    input(&mut app, Input::Show(AdminScreen::Home.into()));
    let cmds = choose(&mut app, label);
    (app, cmds)
}

/// Creates the state of an administrator who has opened the account of Bo.
fn at_account(account: AccountInfo) -> App {
    let (mut app, cmds) = at("People");
    answer(&mut app, &cmds, Ok(Answer::Accounts(page(vec![account.clone()], false))));
    choose(&mut app, &account.person.shown());
    app
}

fn bo() -> AccountInfo {
    AccountInfo { person: person(BO), ..AccountInfo::default() }
}

fn page<T>(items: Vec<T>, more: bool) -> Page<T> {
    Page { items, more, stale: false }
}

fn policy(signup: SignupMode, room_creation: u64) -> Policy {
    Policy { signup: signup.number(), room_creation, file_mb: 1024, quota_mb: 4096, ..Policy::default() }
}

fn set_policy(app: &mut App, policy: Policy) {
    update(app, Msg::Answered(Purpose::Policy, Ok(Answer::Policy(policy))), NOW);
}

fn secret() -> Secret {
    Secret::from_random([7; 16])
}

/// Carries out the request for a secret, as the program does.
fn generate(app: &mut App, cmds: &[Cmd]) -> Vec<Cmd> {
    let [Cmd::NewSecret(action)] = cmds else { panic!("{cmds:?}") };
    update(app, Msg::Generated(action.clone(), Ok(secret())), NOW)
}

fn has(app: &App, label: &str) -> bool {
    labels(app).iter().any(|found| found == label)
}

fn quote(app: &App) -> Option<String> {
    form(app)?.rows.into_iter().find_map(|row| if let RowKind::Quote(text) = row.kind { Some(text.0) } else { None })
}

fn block(app: &mut App, on: bool) {
    receive(app, vec![Delta::Record(Record { table: "blocks".into(), key: BO, value: on.into() })]);
}

#[test]
fn administration_is_open_only_while_the_user_is_an_administrator() {
    let mut app = app();
    input(&mut app, Input::Show(AdminScreen::Home.into()));
    assert!(form(&app).is_none());
    let (mut app, _) = at("Audit log");
    assert_eq!(app.window_title(), "Audit log – Samira");
    set_admin(&mut app, false);
    assert!(form(&app).is_none());
}

#[test]
fn invitation_is_validated_sent_once_and_shown_again_from_the_list() {
    let (mut app, _) = at("Invite people");
    type_in(&mut app, Field::Days, "91");
    let cmds = choose(&mut app, "Create link");
    assert!(generate(&mut app, &cmds).is_empty());
    assert_eq!(status(&app).as_deref(), Some("Enter a number from 1 to 90."));
    type_in(&mut app, Field::Days, "90");
    choose(&mut app, "Lab");
    let submitted = input(&mut app, Input::Submit);
    let cmds = generate(&mut app, &submitted);
    assert_eq!(commands(&cmds), [&Command::invite(&secret(), 40, 90 * DAY_MS, vec![CHAT], "")]);
    assert!(generate(&mut app, &submitted).is_empty(), "a double click");
    assert_eq!(quote(&app), None, "the link does not work yet");
    answer(&mut app, &cmds, Ok(Answer::Done));
    let link = app.model.share_link(&secret()).to_string();
    assert_eq!(choose(&mut app, "Copy link"), [Cmd::Copy(link.clone())]);
    assert!(has(&app, "Copied") && has(&app, "QR code of the link"));
    assert!(!format!("{:?}", app.panel).contains(secret().as_str()));

    choose(&mut app, "Done");
    let cmds = choose(&mut app, "Invitations");
    let invitation =
        |digest, uses| Invitation { digest, uses, label: format!("Class of {uses}"), ..Invitation::default() };
    let listed = vec![invitation(secret().digest(), 40), invitation("other".into(), 1)];
    answer(&mut app, &cmds, Ok(Answer::Invitations(page(listed, false))));
    choose(&mut app, "Class of 40");
    choose(&mut app, "Show link and QR code");
    assert_eq!(quote(&app), Some(link));
    input(&mut app, Input::Back);
    input(&mut app, Input::Back);
    choose(&mut app, "Class of 1");
    assert!(!has(&app, "Show link and QR code"));
    choose(&mut app, "Revoke link…");
    assert_eq!(commands(&choose_at(&mut app, "Revoke link", LATER)), [&Command::revoke_invitation("other")]);
}

#[test]
fn open_or_closed_signup_is_switched_to_invitations_without_leaving_the_form() {
    let (mut app, _) = at("Invite people");
    set_policy(&mut app, policy(SignupMode::Closed, 0));
    assert!(has(&app, "Allow sign-up by invitation"));
    set_policy(&mut app, policy(SignupMode::Open, 0));
    let cmds = choose(&mut app, "Require an invitation");
    assert_eq!(commands(&cmds), [&Command::set_policy(Setting::Signup, SignupMode::Invitation.number())]);
    let cmds = answer(&mut app, &cmds, Ok(Answer::Done));
    assert!(matches!(cmds[..], [Cmd::Ask(_, Purpose::Policy)]));
    set_policy(&mut app, policy(SignupMode::Invitation, 0));
    assert_eq!(labels(&app).last().unwrap(), "Create link");
}

#[test]
fn suspension_needs_a_confirmation_and_returns_to_a_fresh_list() {
    let mut app = at_account(bo());
    choose(&mut app, "Suspend…");
    assert!(choose(&mut app, "Suspend").is_empty(), "the second click of a double click");
    let cmds = choose_at(&mut app, "Suspend", LATER);
    assert_eq!(commands(&cmds), [&Command::administer(AdminAct::Suspend, BO)]);
    answer(&mut app, &cmds, refused(Code::NotAllowed, "only an operator can do that"));
    assert_eq!(status(&app).as_deref(), Some("Only an operator can do that."));
    let cmds = choose_at(&mut app, "Suspend", LATER);
    let cmds = answer(&mut app, &cmds, Ok(Answer::Done));
    assert!(matches!(reads(&cmds)[..], [Request::Accounts(_)]));
    assert_eq!(status(&app).as_deref(), Some("U2 is suspended."));
}

#[test]
fn administration_is_refused_without_a_majority_and_offers_no_cancel_once_sent() {
    let mut app = at_account(bo());
    choose(&mut app, "Delete account…");
    for (state, stale) in [(LinkState::Offline { retry_ms: 0 }, false), (LinkState::Online, true)] {
        receive(&mut app, vec![Delta::Link(Link { state, stale, ..Link::default() })]);
        assert_eq!(choose_at(&mut app, "Delete account", LATER), []);
        assert!(status(&app).unwrap().starts_with("Nothing was changed") && has(&app, "Cancel"));
    }
    app.model.link.stale = false;
    let cmds = choose_at(&mut app, "Delete account", LATER);
    assert_eq!(commands(&cmds), [&Command::administer(AdminAct::DeleteAccount, BO)]);
    assert!(!has(&app, "Cancel"));
    answer(&mut app, &cmds, refused(Code::NotAllowed, "no"));
    assert!(has(&app, "Cancel"));
}

#[test]
fn each_action_sends_its_write_and_reports_the_result() {
    let listed = |label, list, row| {
        let (mut app, cmds) = at(label);
        answer(&mut app, &cmds, Ok(list));
        choose(&mut app, row);
        app
    };
    let me = || at_account(AccountInfo { admin: true, person: person(ME), ..bo() });
    let suspended = || at_account(AccountInfo { suspended: true, ..bo() });
    let bot = || at_account(AccountInfo { person: crate::model::Person { bot: true, ..person(BO) }, ..bo() });
    let settings = |archived| RoomSettings { archived, ..lab() };
    let room = |archived| {
        let rooms = vec![ListedRoom { conversation: CHAT, settings: settings(archived), role: Role::Out }];
        listed("Rooms", Answer::Rooms(Page { items: rooms, more: false, stale: false }), "Lab")
    };
    let report = Report { id: 4, conversation: CHAT, number: 1, person: person(BO), ..Report::default() };
    let report = listed("Reports", Answer::Reports(page(vec![report], false)), "@u2");
    // Messages are kept for 30 days.
    let period = |row, days| {
        let mut app = listed(
            "Policy",
            Answer::Policy(Policy { signup: 1, days: 30, file_mb: 1024, quota_mb: 4096, ..Policy::default() }),
            row,
        );
        type_in(&mut app, Field::Days, days);
        app
    };
    let retention = |days| period("Message retention", days);
    let mut shortened = retention("29");
    let cmds = choose(&mut shortened, "Save");
    answer(&mut shortened, &cmds, Ok(Answer::Policy(Policy::default())));
    let (administer, set) = (Command::administer, Command::set_policy);
    let archive = |archived| Command::configure_room(CHAT, &settings(archived));
    let token = |token: Option<Secret>| Command::set_bot_token(BO, token.as_ref());
    let new = secret();
    // The state, the row that leads to the confirmation, the row that sends, the write, and the result.
    let cases = [
        (
            at_account(bo()),
            "Make administrator…",
            "Make administrator",
            administer(AdminAct::Promote, BO),
            "is an admin",
        ),
        (me(), "Step down as administrator…", "Step down", administer(AdminAct::Demote, ME), "is no longer"),
        (suspended(), "End suspension…", "End suspension", administer(AdminAct::Unsuspend, BO), "can log in"),
        (room(false), "Archive room…", "Archive room", archive(true), "was archived"),
        (room(true), "", "Unarchive room", archive(false), "was unarchived"),
        (report, "Dismiss report…", "Dismiss report", Command::resolve_report(4, false), "was dismissed"),
        (bot(), "Replace token…", "Replace token", token(Some(secret())), new.as_str()),
        (bot(), "Revoke token…", "Revoke token", token(None), "has no token"),
        (shortened, "", "Set to 29 days", set(Setting::MessageDays, 29), "Saved"),
        (retention("31"), "", "Save", set(Setting::MessageDays, 31), "Saved"),
        (retention(""), "", "Save", set(Setting::MessageDays, 0), "Saved"),
        (period("Device expiry", "7"), "", "Save", set(Setting::DeviceDays, 7), "Saved"),
    ];
    for (mut app, link, button, write, result) in cases {
        if !link.is_empty() {
            choose(&mut app, link);
        }
        let mut cmds = choose_at(&mut app, button, LATER);
        if let [Cmd::NewSecret(_)] = cmds[..] {
            cmds = generate(&mut app, &cmds);
        }
        assert_eq!(commands(&cmds), [&write], "{button}");
        answer(&mut app, &cmds, Ok(Answer::Done));
        let shown = status(&app).or_else(|| quote(&app)).unwrap();
        assert!(shown.contains(result), "{button}: {shown}");
    }
}

#[test]
fn account_offers_only_the_actions_that_apply() {
    let actions = |account| {
        let rows = form(&at_account(account)).unwrap().rows;
        rows.into_iter().filter(|row| row.msg.is_some()).map(|row| row.label).take(2).collect::<Vec<_>>()
    };
    let bot = crate::model::Person { bot: true, ..person(BO) };
    assert_eq!(actions(bo()), ["Reset password…", "Make administrator…"]);
    assert_eq!(actions(AccountInfo { suspended: true, ..bo() }), ["End suspension…", "Rename…"]);
    assert_eq!(actions(AccountInfo { person: bot, ..bo() }), ["Replace token…", "Revoke token…"]);
    assert_eq!(actions(AccountInfo { admin: true, ..bo() }), ["Remove as administrator…", "Suspend…"]);
    assert_eq!(
        actions(AccountInfo { admin: true, person: person(ME), ..bo() }),
        ["Step down as administrator…", "Rename…"]
    );
}

#[test]
fn bot_token_is_shown_once_and_not_remembered() {
    let (mut app, _) = at("People");
    choose(&mut app, "Add a bot");
    type_in(&mut app, Field::Name, " backup ");
    let cmds = input(&mut app, Input::Submit);
    let cmds = generate(&mut app, &cmds);
    assert_eq!(commands(&cmds), [&Command::add_bot("backup", "", &secret())]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert_eq!(quote(&app).as_deref(), Some(secret().as_str()));
    assert!(app.panel.codes.is_empty());
}

#[test]
fn owner_adds_a_webhook_and_sees_its_url_once() {
    let mut app = in_room(Role::Owner);
    input(&mut app, Input::Show(Screen::Settings));
    choose(&mut app, "Add a webhook");
    type_in(&mut app, Field::Name, " Alerts ");
    let cmds = input(&mut app, Input::Submit);
    let cmds = generate(&mut app, &cmds);
    assert_eq!(commands(&cmds), [&Command::add_webhook(CHAT, "Alerts", &secret())]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert!(quote(&app).unwrap().ends_with(&format!("/hooks/{}", secret().as_str())) && app.panel.codes.is_empty());
}

#[test]
fn retention_cannot_be_confirmed_without_a_current_count() {
    let mut app = in_room(Role::Owner);
    input(&mut app, Input::Show(Screen::Settings));
    choose(&mut app, "Message retention");
    type_in(&mut app, Field::Days, "30");
    let cmds = input(&mut app, Input::Submit);
    assert_eq!(commands(&cmds), [&Command::read(Request::Policy(request::Policy { days: 30, conversation: CHAT }))]);
    assert!(!has(&app, "Delete old messages"));
    let counted = |stale| Ok(Answer::Policy(Policy { count: 12, stale, ..Policy::default() }));
    answer(&mut app, &cmds, counted(true));
    assert!(!has(&app, "Delete old messages"));
    let cmds = choose(&mut app, "Try again");
    answer(&mut app, &cmds, counted(false));
    assert!(has(&app, "This deletes 12 messages now."));
    let cmds = choose_at(&mut app, "Delete old messages", LATER);
    assert_eq!(commands(&cmds), [&Command::set_room_days(CHAT, 30)]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert_eq!(app.panel.screen(), Some(&Screen::Settings));
}

#[test]
fn audit_log_has_loading_offline_and_further_pages() {
    let (mut app, cmds) = at("Audit log");
    assert_eq!(labels(&app), ["Loading…"]);
    answer(&mut app, &cmds, Err(Failure::Offline("refused".into())));
    assert_eq!(labels(&app), ["This list loads when the connection is back.", "Try again"]);
    let entry = |id| AuditEntry { id, time_ms: NOW, act: 90 + id, ..AuditEntry::default() };
    let cmds = choose(&mut app, "Try again");
    answer(&mut app, &cmds, Ok(Answer::Audit(page(vec![entry(9), entry(8)], true))));
    let cmds = choose(&mut app, "Show more");
    assert!(matches!(reads(&cmds)[..], [Request::Audit(request::Before { before: 8, .. })]));
    answer(&mut app, &cmds, Ok(Answer::Audit(page(vec![entry(7)], false))));
    assert_eq!(
        labels(&app),
        ["Today", "An operator did action 99", "An operator did action 98", "An operator did action 97"]
    );
}

#[test]
fn report_stays_open_when_its_sender_is_suspended() {
    let (mut app, cmds) = at("Reports");
    let report =
        Report { id: 4, conversation: CHAT, number: 1, person: person(BO), text: "rude".into(), ..Report::default() };
    answer(&mut app, &cmds, Ok(Answer::Reports(page(vec![report], false))));
    choose(&mut app, "@u2");
    let [Cmd::Copy(record)] = &choose(&mut app, "Copy report")[..] else { panic!("nothing was copied") };
    assert!(record.starts_with("Sent in a direct conversation") && record.ends_with("@u2:\nrude"), "{record}");
    choose(&mut app, "Suspend sender…");
    let cmds = choose_at(&mut app, "Suspend", LATER);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert_eq!(quote(&app).as_deref(), Some("rude"));
    choose(&mut app, "Delete message…");
    let cmds = choose_at(&mut app, "Delete message", LATER);
    assert_eq!(commands(&cmds), [&Command::resolve_report(4, true)]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert_eq!(app.panel.screen(), Some(&AdminScreen::Reports.into()));
}

#[test]
fn room_creation_follows_the_policy() {
    let mut app = app();
    set_policy(&mut app, policy(SignupMode::Open, 1));
    input(&mut app, Input::Show(Screen::Directory));
    assert!(!has(&app, "Create a room"));
    input(&mut app, Input::Show(Screen::Create));
    assert!(!has(&app, "Create room"));
    set_admin(&mut app, true);
    assert!(has(&app, "Create room"));
}

#[test]
fn direct_conversation_is_reported_blocked_and_unblocked() {
    let mut app = opened(2);
    let action = |app: &App, label| conversations::actions(app).into_iter().find(|one| one.label == label).unwrap().msg;
    let msg = action(&app, "Report last message…");
    update(&mut app, msg, NOW);
    type_in(&mut app, Field::Reason, " spam ");
    let cmds = choose(&mut app, "Send report");
    assert_eq!(commands(&cmds), [&Command::report(CHAT, 2, "spam")]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert!(commands(&choose(&mut app, "Also block U2")).is_empty());
    let cmds = choose_at(&mut app, "Block", LATER);
    assert_eq!(commands(&cmds), [&Command::block(BO, true)]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    block(&mut app, true);
    assert!(rooms::why_read_only(&app).unwrap().starts_with("You have blocked"));
    assert_eq!(rooms::read_only_action(&app).unwrap().0, "Unblock");

    update(&mut app, Msg::Tab(Tab::Settings), NOW);
    input(&mut app, Input::Show(AdminScreen::Blocked.into()));
    choose(&mut app, "u2");
    let cmds = choose_at(&mut app, "Unblock", LATER);
    assert_eq!(commands(&cmds), [&Command::block(BO, false)]);
    answer(&mut app, &cmds, Ok(Answer::Done));
    input(&mut app, Input::Back);
    assert_eq!((app.panel.screen(), app.tab), (None, Tab::Settings));
}

#[test]
fn blocked_users_messages_in_a_room_are_hidden_until_they_are_expanded() {
    let mut app = in_room(Role::Member);
    receive(&mut app, vec![streamed(1, BO), streamed(2, BO)]);
    block(&mut app, true);
    let is_shown = |app: &App, number| app.shown(RowId::Message(number)).unwrap().body().is_some();
    assert_eq!((app.preview(CHAT, Some(BO), "text 2").as_str(), app.newest_message()), (BLOCKED_MESSAGE, None));
    let expand = blocks::expand(&app, RowId::Message(1)).unwrap();
    update(&mut app, expand, NOW);
    assert_eq!([is_shown(&app, 1), is_shown(&app, 2)], [true, false]);
    block(&mut app, false);
    assert!(is_shown(&app, 2));
}

#[test]
fn administrator_sees_server_problems_until_they_have_read_them() {
    let health = |problems: &[&str]| {
        Ok(Answer::Health(Health {
            problems: problems.iter().map(|&it| it.into()).collect(),
            nodes: Vec::new(),
            stale: false,
        }))
    };
    let mut app = app();
    app.model.account.as_mut().unwrap().admin = true;
    assert!(update(&mut app, Msg::Tick, NOW).iter().any(|cmd| matches!(cmd, Cmd::Ask(_, Purpose::Alerts))));
    let down = "Server n2 is down. Start it again";
    update(&mut app, Msg::Answered(Purpose::Alerts, health(&[down])), NOW);
    assert_eq!(app.banner().unwrap(), "Server n2 is down.");

    let (_, details) = app.banner_action().unwrap();
    for cmd in update(&mut app, details, NOW) {
        if let Cmd::Ask(_, purpose) = cmd {
            update(&mut app, Msg::Answered(purpose, health(&[down])), NOW);
        }
    }
    assert_eq!(app.banner(), None);
    update(&mut app, Msg::Answered(Purpose::Alerts, health(&[down, "A disk is full"])), NOW);
    assert_eq!(app.banner().unwrap(), "Server n2 is down. And 1 other problem.");
    update(&mut app, Msg::Answered(Purpose::Alerts, health(&["Server n3 is down"])), NOW);
    assert_eq!(app.banner().unwrap(), "Server n3 is down.");
}

#[test]
fn open_reports_are_polled_only_for_administrators() {
    let asks = |app: &mut App, now_ms| {
        update(app, Msg::Tick, now_ms).iter().any(|cmd| matches!(cmd, Cmd::Ask(_, Purpose::ReportCount)))
    };
    let mut app = app();
    assert!(!asks(&mut app, NOW));
    app.model.account.as_mut().unwrap().admin = true;
    assert!(asks(&mut app, NOW) && !asks(&mut app, LATER));
    assert!(asks(&mut app, NOW + 3 * 60_000));
    for (count, label) in [(2, Some("2")), (10, Some("9+")), (0, None)] {
        let reports = Answer::Reports(page(vec![Report::default(); count], false));
        update(&mut app, Msg::Answered(Purpose::ReportCount, Ok(reports)), NOW);
        assert_eq!(app.report_count.badge().as_deref(), label);
    }
}

#[test]
fn nickname_in_a_room_comes_with_the_user_name() {
    let mut app = in_room(Role::Member);
    assert_eq!(app.model.sender_name(CHAT, BO), "U2");
    receive(&mut app, vec![Delta::Person(crate::model::Person { nickname: "Mrs Miller".into(), ..person(BO) })]);
    assert_eq!([CHAT, 0].map(|id| app.model.sender_name(id, BO)), ["Mrs Miller (@u2)", "Mrs Miller"]);
}

#[test]
fn action_is_repeated_after_the_password_was_entered() {
    let refusal = |code| Err(Failure::Refused(crate::model::Refusal { code, text: String::new() }));
    let mut app = at_account(bo());
    choose(&mut app, "Make administrator…");
    let promote = Action::Account(AccountAction::Promote, person(BO));
    let first = update(&mut app, Msg::Panel(Input::Act(promote)), LATER);
    answer(&mut app, &first, refusal(Code::PasswordNeeded));
    let submit = |app: &mut App| {
        assert_eq!(form(app).unwrap().fields[0].value, "");
        input(app, Input::Type(Field::Password, "secret".into()));
        update(app, Msg::Panel(Input::Submit), LATER)
    };
    let wrong = submit(&mut app);
    answer(&mut app, &wrong, refusal(Code::WrongPassword));
    assert_eq!(form(&app).unwrap().status.unwrap().field, Some(Field::Password));
    let Cmd::Ask(Command::Reauthenticate(_), purpose) = submit(&mut app).remove(0) else { panic!() };
    assert_eq!(update(&mut app, Msg::Answered(purpose, Ok(Answer::Done)), LATER)[0], first[0]);
}
