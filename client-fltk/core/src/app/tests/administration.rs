//! Administration, webhooks, blocks and reports.

use std::assert_matches;

use wire::v2::request::Method;
use wire::v2::{Code, Request, request};

use super::chat::block_bo;
use super::window::{START_MS, Window, lab, offline, page, refused, secret};
use crate::admin::{AccountInfo, AdminAct, AuditEntry, Health, Invitation, Policy, Report, Setting, SignupMode};
use crate::app::cache::ask_policy;
use crate::app::panel::{Field, Input, RowKind};
use crate::app::{Cmd, Destination, Screen, Tab};
use crate::board::BoardKey;
use crate::command::{Answer, Command, ListedRoom};
use crate::limits::DAY_MS;
use crate::model::tests::{BO, CHAT, ME, person};
use crate::model::{Account, Delta, Link, LinkState, Person, Role, RoomSettings};

pub(super) fn set_admin(window: &mut Window, admin: bool) -> &mut Window {
    let account = Account { admin, ..window.app.model.account.clone().unwrap() };
    window.receive([Delta::Account(account)])
}

/// An administrator who has chosen a row of the first page.
pub(super) fn at(label: &str) -> Window {
    let mut window = Window::in_room(Role::Owner);
    window.app.model.link.address = "school:5555".into();
    set_admin(&mut window, true).input(Screen::Admin).choose(label);
    window
}

/// An administrator who has opened a list, and chosen a row of it.
fn at_item(label: &str, list: Answer, row: &str) -> Window {
    let mut window = at(label);
    window.answer_last(Ok(list)).choose(row);
    window
}

pub(super) fn at_account(account: AccountInfo) -> Window {
    let name = account.person.shown();
    at_item("People", Answer::Accounts(page(vec![account], false)), &name)
}

fn at_report() -> Window {
    let report =
        Report { id: 4, conversation: CHAT, number: 1, person: person(BO), text: "rude".into(), ..Report::default() };
    at_item("Reports", Answer::Reports(page(vec![report], false)), "@u2")
}

#[test]
fn report_shows_its_copy_of_a_picture_and_says_what_was_forwarded() {
    let report = Report { id: 4, person: person(BO), picture: 12, forwarded: true, ..Report::default() };
    let window = at_item("Reports", Answer::Reports(page(vec![report], false)), "@u2");
    let has_copy = |kind: &RowKind| matches!(kind, RowKind::Portrait(avatar) if avatar.picture() == Some(12));
    assert!(window.form().rows.iter().any(|row| has_copy(&row.kind)));
    assert!(window.has("@u2 forwarded this message. Somebody else may have written it."));
}

pub(super) fn bo() -> AccountInfo {
    AccountInfo { person: person(BO), ..AccountInfo::default() }
}

fn bot() -> AccountInfo {
    AccountInfo { person: Person { bot: true, ..person(BO) }, ..bo() }
}

fn me() -> AccountInfo {
    AccountInfo { admin: true, person: person(ME), ..bo() }
}

fn policy(signup: SignupMode) -> Policy {
    Policy { signup: signup.number(), days: 30, file_mb: 1024, quota_mb: 4096, ..Policy::default() }
}

/// An administrator who has typed a period into its form, while messages are kept for 30 days.
fn with_period(row: &str, days: &str) -> Window {
    let current = Ok(Answer::Policy(policy(SignupMode::Open)));
    let mut window = at("Policy");
    window.answer_all(|command| *command == ask_policy(), &current).choose(row);
    window.answer_all(|command| *command == ask_policy(), &current).fill(Field::Days, days);
    window
}

/// Chooses the last of these rows after the others, checks the write, and returns the text that reports its success.
#[track_caller]
fn result_of(mut window: Window, rows: &[&str], write: &Command) -> String {
    for row in rows {
        window.read_question().choose(row);
    }
    assert_eq!(window.asked(), [write]);
    window.answer_write(Ok(Answer::Done));
    window.quote().unwrap_or_else(|| window.status())
}

#[test]
fn administration_is_open_only_while_the_user_is_an_administrator() {
    assert!(!Window::logged_in().input(Screen::Admin).app.panel().is_open());
    let mut window = at("Audit log");
    assert_eq!(window.app.window_title(), "Audit log – Samira");
    assert!(!set_admin(&mut window, false).app.panel().is_open());
}

#[test]
fn invitation_is_validated_sent_once_and_shown_again_from_the_list() {
    let mut window = at("Invite people");
    assert!(window.fill(Field::Days, "91").choose("Create link").asked().is_empty());
    assert_eq!(window.status(), "Enter a number from 1 to 90.");
    window.fill(Field::Days, "90").choose("Lab").submit(Field::Days);
    assert_eq!(window.asked(), [&Command::invite(&secret(), 40, 90 * DAY_MS, vec![CHAT], "")]);
    assert!(window.submit(Field::Days).asked().is_empty(), "a double click");
    assert_eq!(window.quote(), None, "the link does not work yet");
    let link = window.app.model.share_link(&secret()).to_string();
    assert_eq!(window.answer_write(Ok(Answer::Done)).choose("Copy link").cmds, [Cmd::Copy(link.as_str().into())]);
    assert!(window.has("Copied") && window.has("QR code of the link"));
    assert!(!format!("{:?} {:?}", window.app, window.form()).contains(secret().as_str()));

    let invitation =
        |digest, uses| Invitation { digest, uses, label: format!("Class of {uses}"), ..Invitation::default() };
    let listed = vec![invitation(secret().digest(), 40), invitation("other".into(), 1)];
    window.choose("Done").choose("Invitations").answer_last(Ok(Answer::Invitations(page(listed, false))));
    assert_eq!(window.choose("Class of 40").choose("Show link and QR code").quote(), Some(link));
    assert!(!window.input(Input::Back).input(Input::Back).choose("Class of 1").has("Show link and QR code"));
    window.choose("Revoke link…").read_question().choose("Revoke link");
    assert_eq!(window.asked(), [&Command::revoke_invitation("other")]);
}

#[test]
fn open_or_closed_signup_is_switched_to_invitations_without_leaving_the_form() {
    let mut window = at("Invite people");
    assert!(window.set_policy(policy(SignupMode::Closed)).has("Allow sign-up by invitation"));
    window.set_policy(policy(SignupMode::Open)).choose("Require an invitation");
    assert_eq!(window.asked(), [&Command::set_policy(Setting::Signup, SignupMode::Invitation.number())]);
    window.answer_write(Ok(Answer::Done));
    window.answer(|command| *command == ask_policy(), Ok(Answer::Policy(policy(SignupMode::Invitation))));
    assert!(window.has("Create link") && !window.has("Require an invitation"));
}

#[test]
fn suspension_needs_a_confirmation_and_returns_to_a_fresh_list() {
    let mut window = at_account(bo());
    assert!(window.choose("Suspend…").choose("Suspend").asked().is_empty(), "the second click of a double click");
    assert_eq!(window.read_question().choose("Suspend").asked(), [&Command::administer(AdminAct::Suspend, BO)]);
    window.answer_write(refused(Code::NotAllowed, "only an operator can do that"));
    assert_eq!(window.status(), "Only an operator can do that.");
    assert_matches!(window.choose("Suspend").answer_write(Ok(Answer::Done)).reads()[..], [Request::Accounts(_)]);
    assert_eq!(window.status(), "U2 is suspended.");
}

#[test]
fn administration_is_refused_without_a_majority_and_offers_no_cancel_once_sent() {
    let mut window = at_account(bo());
    window.choose("Delete account…").read_question();
    for (state, stale) in [(LinkState::Offline { retry_ms: 0 }, false), (LinkState::Online, true)] {
        window.receive([Delta::Link(Link { state, stale, ..Link::default() })]).choose("Delete account");
        assert!(
            window.asked().is_empty() && window.status().starts_with("Nothing was changed") && window.has("Cancel")
        );
    }
    window.app.model.link.stale = false;
    assert_eq!(window.choose("Delete account").asked(), [&Command::administer(AdminAct::DeleteAccount, BO)]);
    assert!(!window.has("Cancel"));
    assert!(window.answer_write(refused(Code::NotAllowed, "no")).has("Cancel"));
}

#[test]
fn each_action_on_an_account_sends_its_write_and_reports_the_result() {
    let suspended = AccountInfo { suspended: true, ..bo() };
    let token = secret();
    for (account, rows, write, result) in [
        (
            bo(),
            ["Make administrator…", "Make administrator"],
            Command::administer(AdminAct::Promote, BO),
            "is an admin",
        ),
        (me(), ["Step down as administrator…", "Step down"], Command::administer(AdminAct::Demote, ME), "is no longer"),
        (suspended, ["End suspension…", "End suspension"], Command::administer(AdminAct::Unsuspend, BO), "can log in"),
        (bot(), ["Replace token…", "Replace token"], Command::set_bot_token(BO, Some(&token)), token.as_str()),
        (bot(), ["Revoke token…", "Revoke token"], Command::set_bot_token(BO, None), "has no token"),
    ] {
        assert!(result_of(at_account(account), &rows, &write).contains(result), "{rows:?}");
    }
}

#[test]
fn any_room_is_archived_and_unarchived() {
    let settings = |archived| RoomSettings { archived, ..lab() };
    for (is_archived, rows, result) in
        [(false, &["Archive room…", "Archive room"][..], "was archived"), (true, &["Unarchive room"], "was unarchived")]
    {
        let rooms = vec![ListedRoom { conversation: CHAT, settings: settings(is_archived), role: Role::Out }];
        let window = at_item("Rooms", Answer::Rooms(page(rooms, false)), "Lab");
        assert!(result_of(window, rows, &Command::configure_room(CHAT, &settings(!is_archived))).contains(result));
    }
}

#[test]
fn period_is_saved_at_once_unless_it_deletes_messages_sooner() {
    for (row, typed, write) in [
        ("Message retention", "31", Command::set_policy(Setting::MessageDays, 31)),
        ("Message retention", "", Command::set_policy(Setting::MessageDays, 0)),
        ("Device expiry", "7", Command::set_policy(Setting::DeviceDays, 7)),
    ] {
        assert_eq!(result_of(with_period(row, typed), &["Save"], &write), "Saved.");
    }
    let mut shortened = with_period("Message retention", "29");
    shortened.choose("Save").answer_last(Ok(Answer::Policy(Policy::default())));
    assert_eq!(result_of(shortened, &["Set to 29 days"], &Command::set_policy(Setting::MessageDays, 29)), "Saved.");
}

#[test]
fn account_offers_only_the_actions_that_apply() {
    let first_actions = |account| {
        let rows = at_account(account).form().rows.into_iter();
        Vec::from_iter(rows.filter(|row| row.press.is_some()).map(|row| row.label).take(2))
    };
    assert_eq!(first_actions(bo()), ["Reset password…", "Make administrator…"]);
    assert_eq!(first_actions(AccountInfo { suspended: true, ..bo() }), ["End suspension…", "Rename…"]);
    assert_eq!(first_actions(bot()), ["Replace token…", "Revoke token…"]);
    assert_eq!(first_actions(AccountInfo { admin: true, ..bo() }), ["Remove as administrator…", "Suspend…"]);
    assert_eq!(first_actions(me()), ["Step down as administrator…", "Rename…"]);
}

#[test]
fn bot_token_is_shown_once_and_not_remembered() {
    let mut window = at("People");
    window.choose("Add a bot").fill(Field::Name, " backup ").submit(Field::Name);
    assert_eq!(window.asked(), [&Command::add_bot("backup", "", &secret())]);
    assert_eq!(window.answer_write(Ok(Answer::Done)).quote().unwrap(), secret().as_str());
    assert!(
        window.app.cx().cache.code_of(&Invitation { digest: secret().digest(), ..Invitation::default() }).is_none()
    );
}

#[test]
fn new_board_shows_a_key_for_this_cluster() {
    let mut window = at("Boards");
    window.app.model.link.cluster = "0123456789abcdef".into();
    window.answer_last(Ok(Answer::Accounts(page(Vec::new(), false))));
    window.choose("Add a board").fill(Field::Name, " freezer ").submit(Field::Name);
    let key = BoardKey::from_secret(&secret());
    assert_eq!(window.asked(), [&Command::add_board("freezer", &key)]);
    let shown = window.answer_write(Ok(Answer::Done)).quote().unwrap();
    let parsed = wire::device::Key::parse(shown.as_bytes()).unwrap();
    assert_eq!((&parsed.cluster, parsed.device, parsed.token), (b"0123456789abcdef", key.device, key.token));
}

#[test]
fn board_without_a_key_is_listed_and_gets_a_new_one() {
    let board = AccountInfo { board: true, ..bot() };
    let name = board.person.shown();
    let mut window = at_item("Boards", Answer::Accounts(page(vec![board], false)), &name);
    assert!(window.labels().iter().any(|label| label.ends_with("\nThe board has not connected yet.")));
    window.choose("Replace key…").read_question().choose("Replace key");
    assert_eq!(window.asked(), [&Command::replace_board_key(BO, &BoardKey::from_secret(&secret()))]);
}

#[test]
fn owner_adds_a_webhook_and_is_told_if_its_url_cannot_be_shown() {
    let adding = || {
        let mut window = Window::in_room(Role::Owner);
        window.input(Screen::RoomSettings).choose("Add a webhook").fill(Field::Name, " Alerts ").submit(Field::Name);
        window
    };
    assert_eq!(adding().asked(), [&Command::add_webhook(CHAT, "Alerts", &secret())]);
    let url = adding().answer_write(Ok(Answer::Done)).quote().unwrap();
    assert!(url.ends_with(&format!("/hooks/{}", secret().as_str())));
    assert!(adding().input(Input::Close).app.notice().is_some());
}

#[test]
fn retention_cannot_be_confirmed_without_a_current_count() {
    let counted = |stale| Ok(Answer::Policy(Policy { count: 12, stale, ..Policy::default() }));
    let mut window = Window::in_room(Role::Owner);
    window.input(Screen::RoomSettings).choose("Message retention").fill(Field::Days, "30").submit(Field::Days);
    assert_matches!(window.reads()[..], [Request::Policy(request::Policy { days: 30, conversation: CHAT })]);
    assert!(!window.has("Delete old messages"));
    assert!(!window.answer_last(counted(true)).has("Delete old messages"));
    assert!(window.choose("Try again").answer_last(counted(false)).has("This deletes 12 messages now."));
    assert_eq!(window.read_question().choose("Delete old messages").asked(), [&Command::set_room_days(CHAT, 30)]);
    assert_eq!(window.answer_write(Ok(Answer::Done)).app.panel().screen(), Some(&Screen::RoomSettings));
}

fn below_chips(window: &Window) -> Vec<String> {
    let rows = window.form().rows.into_iter();
    rows.filter(|row| !matches!(row.kind, RowKind::Chip(_))).map(|row| row.label).collect()
}

#[test]
fn audit_log_is_searched_to_its_end_and_filtered_by_topic() {
    let entry = |id, act: AdminAct| AuditEntry { id, time_ms: START_MS, act: act.number(), ..AuditEntry::default() };
    let newer = || Ok(Answer::Audit(page(vec![entry(9, AdminAct::RaiseAlarm)], true)));
    let older = || Ok(Answer::Audit(page(vec![entry(8, AdminAct::DownloadBackup)], false)));
    let mut window = at("Audit log");
    window.fill(Field::Filter, "BACKUP").answer_last(newer());
    assert_matches!(window.reads()[..], [Request::Audit(request::Before { before: 9, .. })]);
    assert_matches!(&below_chips(window.answer_last(older()))[..], [_day, only] if only.contains("backup"));

    window.fill(Field::Filter, "").choose("Alarms").answer_last(newer()).answer_last(older());
    assert_matches!(&below_chips(&window)[..], [_day, only] if only.contains("alarm"));
}

#[test]
fn default_room_offers_nothing_that_would_be_refused() {
    let mut window = Window::in_room(Role::Owner);
    let offers = |window: &Window| ["Public", "Archive room…", "Delete room…"].map(|label| window.has(label));
    assert_eq!(offers(window.input(Screen::RoomSettings)), [true; 3]);
    window.set_policy(Policy { default_room: CHAT, ..policy(SignupMode::Open) });
    assert_eq!(offers(&window), [false; 3]);
}

#[test]
fn audit_log_has_loading_offline_and_further_pages() {
    let entry = |id| AuditEntry { id, time_ms: START_MS, act: 90 + id, ..AuditEntry::default() };
    let mut window = at("Audit log");
    assert_eq!(below_chips(&window), ["Loading…"]);
    assert_eq!(
        below_chips(window.answer_last(offline())),
        ["This list loads when the connection is back.", "Try again"]
    );
    window.choose("Try again").answer_last(Ok(Answer::Audit(page(vec![entry(9), entry(8)], true))));
    assert_matches!(window.choose("Show more").reads()[..], [Request::Audit(request::Before { before: 8, .. })]);
    let labels = below_chips(window.answer_last(Ok(Answer::Audit(page(vec![entry(7)], false)))));
    assert_eq!(
        labels,
        ["Today", "An operator did action 99", "An operator did action 98", "An operator did action 97"]
    );
}

#[test]
fn report_stays_open_when_its_sender_is_suspended() {
    let mut window = at_report();
    let [Cmd::Copy(record)] = &window.choose("Copy report").cmds[..] else { panic!("nothing was copied") };
    assert!(record.starts_with("Sent in a direct conversation") && record.ends_with("@u2:\nrude"));
    window.choose("Suspend sender…").read_question().choose("Suspend").answer_write(Ok(Answer::Done));
    assert_eq!(window.quote().unwrap(), "rude");
}

#[test]
fn report_is_dismissed_or_resolved_by_deleting_its_message() {
    for (rows, deletes, result) in [
        (["Dismiss report…", "Dismiss report"], false, "was dismissed"),
        (["Delete message…", "Delete message"], true, "was deleted"),
    ] {
        assert!(result_of(at_report(), &rows, &Command::resolve_report(4, deletes)).contains(result));
    }
}

#[test]
fn room_creation_follows_the_policy() {
    let mut window = Window::logged_in();
    window.set_policy(Policy { room_creation: 1, ..policy(SignupMode::Open) });
    assert!(!window.input(Screen::Directory).has("Create a room"));
    assert!(!window.input(Screen::Create).has("Create room"));
    assert!(set_admin(&mut window, true).has("Create room"));
}

#[test]
fn direct_conversation_is_reported_blocked_and_unblocked() {
    let mut window = Window::opened(2);
    window.choose_in_menu("Report last message…").fill(Field::Reason, " spam ").choose("Send report");
    assert_eq!(window.asked(), [&Command::report(CHAT, 2, "spam")]);
    assert!(window.answer_write(Ok(Answer::Done)).choose("Also block U2").asked().is_empty());
    assert_eq!(window.read_question().choose("Block").asked(), [&Command::block(BO, true)]);
    let chat = window.answer_write(Ok(Answer::Done)).receive([block_bo(true)]).chat();
    assert!(chat.why_read_only().unwrap().starts_with("You have blocked"));
    assert_eq!(chat.read_only_action().unwrap().0, "Unblock");

    window.input(Destination::Tab(Tab::Settings)).input(Screen::Blocked).choose("u2");
    assert_eq!(window.read_question().choose("Unblock").asked(), [&Command::block(BO, false)]);
    window.answer_write(Ok(Answer::Done)).input(Input::Back);
    assert!(!window.app.panel().is_open() && window.app.tab() == Tab::Settings);
}

#[test]
fn administrator_sees_server_problems_until_they_have_read_them() {
    let banner_for = |window: &mut Window, problems: &[&str]| {
        let problems = problems.iter().map(|&problem| problem.into()).collect();
        let health = Ok(Answer::Health(Health { problems, ..Health::default() }));
        window.answer_all(|command| matches!(command.as_read(), Some(Request::Health(_))), &health).app.banner()
    };
    let down = "Server n2 is down. Start it again";
    let mut window = Window::logged_in();
    let banner = banner_for(set_admin(&mut window, true), &[down]).unwrap();
    assert_eq!(banner.text, "Server n2 is down.");
    assert!(banner_for(window.input(banner.button.unwrap().1), &[down]).is_none());
    let banner = banner_for(window.wait(60_000), &[down, "A disk is full"]).unwrap();
    assert_eq!(banner.text, "Server n2 is down. And 1 other problem.");
    assert_eq!(banner_for(window.wait(60_000), &["Server n3 is down"]).unwrap().text, "Server n3 is down.");
}

#[test]
fn number_of_reports_comes_with_the_health_that_only_administrators_poll() {
    let asks_health = |command: &Command| *command == Command::health();
    let mut window = Window::logged_in();
    assert!(!window.wait(1).all_asked().any(asks_health));
    assert!(set_admin(&mut window, true).reads().is_empty());
    for (count, badge) in [(10, Some("9+")), (0, None), (2, Some("2"))] {
        window
            .wait(60_000)
            .answer(asks_health, Ok(Answer::Health(Health { open_reports: count, ..Health::default() })));
        assert_eq!(window.app.cx().cache.report_badge().as_deref(), badge);
    }
    assert!(window.input(Screen::Admin).reads().is_empty(), "the first page must not need the password");
}

#[test]
fn account_shows_its_source_and_warns_of_another_name_there() {
    let from_directory =
        |name: &str| AccountInfo { method: Method::Directory.number(), source_name: name.into(), ..bo() };
    let warning = "The names differ: @u2 is “mallory” in your organisation.";
    assert!(at_account(from_directory("mallory")).has(warning));

    let labels = at_account(from_directory("U2")).labels();
    assert!(labels.contains(&"Logs in with the directory as “U2”. Two-factor authentication is off.".to_owned()));
    assert!(!labels.iter().any(|label| label.starts_with("The names differ")));
}

#[test]
fn second_factor_is_reset_for_anybody_but_an_administrator() {
    let rows = ["Reset two-factor authentication…", "Reset two-factor authentication"];
    let enrolled = AccountInfo { second_factor: true, ..bo() };
    assert!(!at_account(bo()).has(rows[0]));
    assert!(!at_account(AccountInfo { admin: true, ..enrolled.clone() }).has(rows[0]));

    let reset = Command::administer(AdminAct::ResetSecondFactor, BO);
    assert!(result_of(at_account(enrolled), &rows, &reset).contains("logged out"));
}

#[test]
fn paused_logins_are_resumed_for_one_account_or_for_all() {
    let mut window = at_account(AccountInfo { paused: true, ..bo() });
    assert_eq!(window.choose("Resume logins").writes(), [&Command::administer(AdminAct::ResumeLogins, BO)]);

    let mut window = at("Servers");
    let health = Health { paused: true, ..Health::default() };
    window.answer_last(Ok(Answer::Health(health)));
    assert_eq!(window.choose("Resume logins").writes(), [&Command::administer(AdminAct::ResumeLogins, 0)]);
}

#[test]
fn renamed_user_is_told_their_new_username() {
    let mut window = Window::logged_in();
    assert_eq!(set_admin(&mut window, true).app.notice(), None);
    let renamed = Account { username: "robert".into(), ..window.app.model.account.clone().unwrap() };
    let notice = window.receive([Delta::Account(renamed)]).app.notice().unwrap();
    assert!(notice.contains("robert") && notice.contains("log in"), "{notice}");
}
