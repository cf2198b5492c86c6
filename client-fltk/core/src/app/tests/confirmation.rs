//! Requests that need a recent password or a second factor, and warnings about the second factor.

use std::assert_matches;

use wire::v2::reply::{OwnedChallenge, OwnedSecurity};
use wire::v2::request::{Method, SecurityEvent};
use wire::v2::{Code, Request};

use super::administration::{at, at_account, bo, set_admin};
use super::window::{START_MS, Window, page, refused};
use crate::admin::{AccountInfo, AdminAct, Health, Policy, Report};
use crate::app::cache::ask_policy;
use crate::app::panel::{Field, Input};
use crate::app::{Action, Cmd, FileAction, Intent, Page, Screen, login, strings};
use crate::command::{Answer, Command};
use crate::limits::DAY_MS;
use crate::model::tests::{BO, CHAT, person};
use crate::model::{Delta, Record, Role, security};

fn promote_bo() -> Command {
    Command::administer(AdminAct::Promote, BO)
}

fn join_room() -> Command {
    Command::set_role(CHAT, Vec::new(), Role::Member)
}

const NOT_PROMOTED: &str = "Not saved: Make @u2 an administrator. It needs your password, so try again.";

fn lead(window: &Window) -> String {
    window.form().lead.unwrap_or_default()
}

fn is_prompting(window: &Window) -> bool {
    window.app.panel().screen() == Some(&Screen::ConfirmIdentity)
}

fn refuse(window: &mut Window, command: &Command) {
    window.answer(|pending| pending == command, refused(Code::PasswordNeeded, "enter your password again"));
}

fn enter_password(window: &mut Window) -> &mut Window {
    window.fill(Field::Password, "right").submit(Field::Password).answer_last(Ok(Answer::Done))
}

fn press_banner(window: &mut Window) -> &mut Window {
    let (_, input) = window.app.banner().unwrap().button.unwrap();
    window.input(input)
}

fn set_method(window: &mut Window, method: Method) {
    let security = OwnedSecurity { method: method.number(), ..OwnedSecurity::default() };
    window.answer_all(|command| *command == Command::security(), &Ok(Answer::Security(security)));
}

/// An administrator who has confirmed the promotion of Bo.
fn promoting() -> Window {
    let mut window = at_account(bo());
    window.choose("Make administrator…").read_question().choose("Make administrator");
    window
}

fn submit_login(window: &mut Window, password: &str) {
    window.input(login::Input::Submit { username: String::new(), nickname: String::new(), password: password.into() });
}

#[test]
fn page_carries_on_after_the_password_was_entered() {
    let mut window = promoting();
    refuse(&mut window, &promote_bo());
    assert_eq!(lead(&window), "Make @u2 an administrator.");

    window.fill(Field::Password, "wrong").submit(Field::Password).answer_last(refused(Code::WrongPassword, ""));
    let form = window.form();
    assert!(form.fields[0].value.is_empty() && form.status.unwrap().field == Some(Field::Password));

    assert_eq!(enter_password(&mut window).asked(), [&promote_bo()]);
    window.answer_write(Ok(Answer::Done));
    assert_eq!(window.form().title, "People");
    assert!(window.status().contains("administrator"));
}

#[test]
fn prompt_stays_while_the_user_types_the_password_again() {
    let mut window = promoting();
    refuse(&mut window, &promote_bo());
    window.fill(Field::Password, "right").submit(Field::Password).fill(Field::Password, "ri");
    assert!(window.answer_last(Ok(Answer::Done)).asked().is_empty());
    assert!(is_prompting(&window));

    assert_eq!(window.fill(Field::Password, "right").submit(Field::Password).asked(), [&promote_bo()]);
    assert!(!is_prompting(&window));
}

#[test]
fn paused_password_is_not_called_wrong() {
    let mut window = promoting();
    refuse(&mut window, &promote_bo());
    window.fill(Field::Password, "right").submit(Field::Password);
    window.answer_last(refused(Code::LimitReached, "logins are paused"));
    assert_eq!(window.status(), "Logins are paused.");
}

#[test]
fn abandoned_write_fails_and_is_not_released_by_the_next_password() {
    let mut window = promoting();
    window.input(Input::Close);
    refuse(&mut window, &promote_bo());
    assert_eq!(window.app.notice(), Some(NOT_PROMOTED));
    assert!(!is_prompting(&window) && window.app.banner().is_none());

    window.input(Screen::Admin).choose("Invite people").choose("Create link");
    window.answer_write(refused(Code::PasswordNeeded, ""));
    assert_eq!(lead(&window), "Create an invitation link for 40 people. It is valid for 7 days.");
    assert_matches!(enter_password(&mut window).writes()[..], [write] if *write != promote_bo());
}

#[test]
fn refusal_during_or_after_another_prompt_is_not_sent_again() {
    for is_prompt_open in [true, false] {
        let mut window = promoting();
        window.input(Input::Close).input(Action::Send(join_room()));
        refuse(&mut window, &join_room());
        if is_prompt_open {
            refuse(&mut window, &promote_bo());
            assert_eq!(lead(&window), "Join “Lab”.");
        }
        assert_eq!(enter_password(&mut window).writes(), [&join_room()]);
        if !is_prompt_open {
            refuse(&mut window, &promote_bo());
            assert!(window.writes().is_empty());
            assert_eq!(window.app.notice(), Some(NOT_PROMOTED));
        }
    }
}

#[test]
fn new_write_replaces_a_prompt_that_was_left_open() {
    let mut window = promoting();
    refuse(&mut window, &promote_bo());
    window.input(Action::Send(join_room()));
    refuse(&mut window, &join_room());
    assert_eq!(lead(&window), "Join “Lab”.");
    assert_eq!(enter_password(&mut window).writes(), [&join_room()]);
}

#[test]
fn double_click_still_leads_to_the_prompt() {
    let mut window = promoting();
    window.choose("Make administrator");
    refuse(&mut window, &promote_bo());
    assert!(is_prompting(&window));
}

#[test]
fn late_refusal_takes_no_keys_and_keeps_the_form() {
    let mut window = at("Invite people");
    window.choose("Create link").fill(Field::Name, "7b").answer_write(refused(Code::PasswordNeeded, ""));
    assert!(!is_prompting(&window) && !window.cmds.contains(&Cmd::FocusTop));
    assert!(window.status().starts_with("Not saved: Create an invitation link"));
    assert_eq!(window.form().fields[2].value.to_string(), "7b");
}

#[test]
fn cancelled_or_expired_write_is_reported_and_never_sent() {
    for is_cancelled in [true, false] {
        let mut window = promoting();
        refuse(&mut window, &promote_bo());
        if is_cancelled {
            window.choose("Cancel");
        } else {
            window.wait(2 * 60_000);
        }
        assert_eq!(window.status(), NOT_PROMOTED);

        window.input(Action::Send(join_room()));
        refuse(&mut window, &join_room());
        assert_eq!(enter_password(&mut window).writes(), [&join_room()]);
    }
}

#[test]
fn requiring_a_factor_without_one_warns_and_shows_the_banner_at_once() {
    let asks_health = |command: &Command| *command == Command::health();
    let mut window = at("Policy");
    set_method(&mut window, Method::Password);
    window.answer_all(asks_health, &Ok(Answer::Health(Health::default())));
    window.answer_all(|command| *command == ask_policy(), &Ok(Answer::Policy(Policy::default())));
    assert!(window.has(strings::OWN_TWO_FACTOR_MISSING.tr()));

    window.choose("Required of administrators").answer_write(refused(Code::PasswordNeeded, ""));
    assert_eq!(lead(&window), "Set “Two-factor authentication” to “Required of administrators”.");
    enter_password(&mut window).answer_write(Ok(Answer::Done));
    let policy = Policy { two_factor: 1, ..Policy::default() };
    window.answer_all(|command| *command == ask_policy(), &Ok(Answer::Policy(policy)));
    window.answer(asks_health, refused(Code::EnrolmentNeeded, ""));
    assert_eq!(window.app.banner().unwrap().text, strings::ENROLMENT_NEEDED.tr());
}

#[test]
fn only_local_passwords_can_be_reset() {
    for method in [Method::Password, Method::Directory, Method::Provider] {
        let window = at_account(AccountInfo { method: method.number(), ..bo() });
        assert_eq!(window.has("Reset password…"), method == Method::Password);
    }
}

#[test]
fn reports_are_listed_after_the_password_and_a_cancel_does_not_ask_again() {
    let mut window = at("Reports");
    window.answer_last(refused(Code::PasswordNeeded, "enter your password again"));
    window.input(Input::Back).answer_last(refused(Code::PasswordNeeded, "enter your password again"));
    assert_eq!(window.labels(), [strings::READ_NEEDS_PASSWORD.tr(), "Try again"]);

    window.choose("Try again").answer_last(refused(Code::PasswordNeeded, ""));
    assert_matches!(enter_password(&mut window).reads()[..], [Request::Reports(_)]);
    let report = Report { person: person(BO), ..Report::default() };
    assert!(window.answer_last(Ok(Answer::Reports(page(vec![report], false)))).has("@u2"));
}

/// Lets the user of `window` visit the provider. Returns the page that the browser loads afterwards, logged in again.
fn visit_provider(window: &mut Window) -> Window {
    window.app.device.page_url = Some("https://chat/".into());
    window.choose("Log in again");
    let challenge = OwnedChallenge { url: "https://id/".into(), state: "s".into(), ..OwnedChallenge::default() };
    window.answer_last(Ok(Answer::Challenge(Box::new(challenge))));
    let kept = window.cmds.iter().find_map(|cmd| if let Cmd::Redirect(_, kept) = cmd { Some(kept) } else { None });

    let mut returned = Window::logged_in();
    returned.app.device.page_url = Some("https://chat/".into());
    let answer = login::Input::Returned { kept: kept.unwrap().as_str().into(), state: "s".into(), code: "c".into() };
    set_admin(&mut returned, true).input(answer).answer(Command::is_login, Ok(Answer::Done));
    returned
}

#[test]
fn browser_returns_from_the_provider_to_its_page_and_sends_no_write() {
    let mut window = promoting();
    set_method(&mut window, Method::Provider);
    refuse(&mut window, &promote_bo());

    let window = visit_provider(&mut window);
    assert!(window.writes().is_empty());
    assert_eq!(window.app.panel().screen(), Some(&Screen::Admin));
    assert!(window.app.notice().unwrap().starts_with("Not saved: Make @u2 an administrator."));
}

#[test]
fn browser_returns_from_the_provider_to_the_servers_for_a_download() {
    let mut window = at("Servers");
    set_method(&mut window, Method::Provider);
    window.input(FileAction::DownloadBackup).answer_last(refused(Code::PasswordNeeded, ""));
    assert_eq!(visit_provider(&mut window).app.panel().screen(), Some(&Screen::Health));
}

#[test]
fn provider_that_does_not_confirm_the_password_is_not_visited_again() {
    let mut window = at("Reports");
    set_method(&mut window, Method::Provider);
    window.answer_last(refused(Code::PasswordNeeded, ""));

    let mut window = visit_provider(&mut window);
    set_method(&mut window, Method::Provider);
    window.answer_last(refused(Code::PasswordNeeded, ""));
    assert!(window.has(strings::PROVIDER_DID_NOT_CONFIRM.tr()), "{:?}", window.labels());
}

#[test]
fn administrator_without_a_required_factor_enrols_and_carries_on() {
    let asks_health = |command: &Command| *command == Command::health();
    let mut window = Window::logged_in();
    set_admin(&mut window, true).answer(asks_health, refused(Code::EnrolmentNeeded, ""));
    assert_eq!(window.app.banner().unwrap().text, strings::ENROLMENT_NEEDED.tr());
    assert!(!is_prompting(&window));

    window.input(Screen::Admin).choose("People").answer_last(refused(Code::EnrolmentNeeded, ""));
    assert!(window.has(strings::ENROLMENT_NEEDED.tr()) && !window.has("Try again"));
    assert_eq!(window.choose("Set up").app.page(), Page::Login);
    submit_login(&mut window, "right");
    let challenge = OwnedChallenge { secret: "ABCDEFGH".into(), ..OwnedChallenge::default() };
    window.answer_last(refused(Code::EnrolmentNeeded, "")).answer_last(Ok(Answer::Challenge(Box::new(challenge))));
    // Somebody whose authenticator is on this very phone cannot scan the code.
    let copy_key = window.app.login_view().help.unwrap().input;
    assert!(window.input(copy_key).cmds.contains(&Cmd::Copy("ABCDEFGH".into())));
    submit_login(&mut window, "123456");
    window.answer_last(Ok(Answer::Done));

    assert!(window.app.banner().is_none());
    assert_eq!(window.form().title, "Recovery codes");
    assert_eq!(window.input(Input::Back).form().title, "People");
    assert_matches!(window.reads()[..], [Request::Accounts(_)]);
    window.answer(asks_health, Ok(Answer::Health(Health::default())));
}

#[test]
fn refused_code_is_explained_in_the_words_of_the_server() {
    const CAUSE: &str = "This code was not accepted. The server's clock is 90 s behind this device's.";
    // A login that is repeated for a confirmation asks for the code, and an enrolment for the first one.
    for (intent, demand) in [(Intent::Confirm, Code::OtpNeeded), (Intent::TwoFactor(true), Code::EnrolmentNeeded)] {
        let mut window = Window::logged_in();
        submit_login(window.input(Action::Reauthenticate(intent)), "right");
        window.answer_last(refused(demand, ""));
        window
            .answer_all(|command| matches!(command, Command::Challenge { .. }), &Ok(Answer::Challenge(Box::default())));
        submit_login(&mut window, "123456");
        window.answer_last(refused(Code::OtpNeeded, CAUSE));
        assert_eq!(window.app.login().error.as_ref().unwrap().text, CAUSE);
    }
}

fn event(event: SecurityEvent, time_ms: u64) -> Delta {
    Delta::Record(Record { table: SecurityEvent::TIMES.into(), key: event.number(), value: time_ms })
}

#[test]
fn wrong_code_is_warned_of_until_it_is_dismissed_or_old() {
    let mut window = Window::logged_in();
    window.receive([event(SecurityEvent::FactorEnrolled, START_MS - 1), event(SecurityEvent::WrongCode, START_MS)]);
    assert!(window.app.banner().unwrap().text.contains("change your password and check your devices"));
    set_method(&mut window, Method::Directory);
    assert!(window.app.banner().unwrap().text.contains("your organisation account"));

    let number = SecurityEvent::WrongCode.number();
    assert_eq!(press_banner(&mut window).asked(), [&Command::DismissWarning { event: number, time_ms: START_MS }]);
    assert!(window.receive([Delta::Record(security::dismissal(number, START_MS))]).app.banner().is_none());

    assert!(window.receive([event(SecurityEvent::WrongCode, START_MS + 1)]).app.banner().is_some());
    assert!(window.wait(15 * DAY_MS).app.banner().is_none());
    let labels = window.input(Screen::TwoFactor).labels();
    assert_eq!(labels[2..], ["Recent activity", "Right password, but wrong code", "Turned on"]);
}
