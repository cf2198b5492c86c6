//! Requests that need a recent password or a second factor, and warnings about the second factor.

use wire::v2::reply::{OwnedChallenge, OwnedSecurity};
use wire::v2::request::{Method, SecurityEvent};
use wire::v2::{Code, Request};

use super::administration::{at, at_account, bo, set_admin};
use super::window::{START_MS, Window, page, refused};
use crate::admin::{AdminAct, Health, Report};
use crate::app::panel::{Field, Input};
use crate::app::{Action, Cmd, Page, Screen, login, strings};
use crate::command::{Answer, Command};
use crate::limits::DAY_MS;
use crate::model::tests::{BO, CHAT, person};
use crate::model::{Delta, Record, Role, security};

fn promote_bo() -> Command {
    Command::administer(AdminAct::Promote, BO)
}

fn take_room() -> Command {
    Command::set_role(CHAT, Vec::new(), Role::Owner)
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
    assert!(window.has("Promote U2?") && window.has("Make administrator · @u2"), "{:?}", window.labels());

    window.fill(Field::Password, "wrong").submit(Field::Password).answer_last(refused(Code::WrongPassword, ""));
    let form = window.form();
    assert!(form.fields[0].value.is_empty() && form.status.unwrap().field == Some(Field::Password));

    assert_eq!(enter_password(&mut window).asked(), [&promote_bo()]);
    window.answer_write(Ok(Answer::Done));
    assert_eq!(window.form().title, "People");
    assert!(window.status().contains("administrator"));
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
fn one_password_serves_all_writes_in_flight() {
    let mut window = Window::in_room(Role::Member);
    let late = Command::remove_picture(BO);
    for command in [late.clone(), take_room(), promote_bo()] {
        window.input(Action::Send(command));
    }
    refuse(&mut window, &promote_bo());
    refuse(&mut window, &take_room());
    assert_eq!(enter_password(&mut window).asked(), [&take_room(), &promote_bo()]);

    refuse(&mut window, &late);
    assert_eq!(window.asked(), [&late]);
    assert!(!window.app.panel().is_open());
}

#[test]
fn late_refusal_takes_no_keys_and_waits_behind_a_banner() {
    let mut window = Window::in_room(Role::Member);
    window.input(Action::Send(take_room())).type_text("hel");
    refuse(&mut window, &take_room());
    assert!(!is_prompting(&window) && !window.cmds.contains(&Cmd::FocusTop));

    assert!(press_banner(&mut window).has("Join a room or change its members · Lab"));
    assert_eq!(enter_password(&mut window).writes(), [&take_room()]);
    assert!(window.app.banner().is_none());
}

#[test]
fn cancelled_or_expired_write_is_reported_and_never_sent() {
    for is_cancelled in [true, false] {
        let mut window = Window::in_room(Role::Member);
        window.input(Action::Send(promote_bo()));
        refuse(&mut window, &promote_bo());
        if is_cancelled {
            window.choose("Cancel");
        } else {
            window.wait(10 * 60_000);
        }
        assert_eq!(window.app.notice(), Some(strings::NOT_CONFIRMED));

        window.input(Action::Send(take_room()));
        refuse(&mut window, &take_room());
        assert_eq!(enter_password(&mut window).writes(), [&take_room()]);
    }
}

#[test]
fn reports_are_listed_after_the_password_and_a_cancel_does_not_ask_again() {
    let mut window = at("Reports");
    window.answer_last(refused(Code::PasswordNeeded, "enter your password again"));
    window.input(Input::Back).answer_last(refused(Code::PasswordNeeded, "enter your password again"));
    assert_eq!(window.form().title, "Reports");

    window.choose("Try again").answer_last(refused(Code::PasswordNeeded, ""));
    assert!(matches!(enter_password(&mut window).reads()[..], [Request::Reports(_)]));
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
fn browser_returns_from_the_provider_to_its_page_and_repeats_the_write() {
    let mut window = promoting();
    set_method(&mut window, Method::Provider);
    refuse(&mut window, &promote_bo());

    let mut window = visit_provider(&mut window);
    assert_eq!(window.writes(), [&promote_bo()]);
    assert_eq!(window.app.panel().screen(), Some(&Screen::Admin));
    assert_eq!(window.answer_write(Ok(Answer::Done)).status(), strings::SAVED_AFTER_LOGIN);
}

#[test]
fn provider_that_does_not_confirm_the_password_is_not_visited_again() {
    let mut window = at("Reports");
    set_method(&mut window, Method::Provider);
    window.answer_last(refused(Code::PasswordNeeded, ""));

    let mut window = visit_provider(&mut window);
    set_method(&mut window, Method::Provider);
    window.answer_last(refused(Code::PasswordNeeded, ""));
    assert!(window.has(strings::PROVIDER_DID_NOT_CONFIRM), "{:?}", window.labels());
}

#[test]
fn write_with_a_secret_is_not_repeated_after_the_provider() {
    let mut window = at("Invite people");
    set_method(&mut window, Method::Provider);
    window.choose("Create link").answer_write(refused(Code::PasswordNeeded, ""));

    let window = visit_provider(&mut window);
    assert!(window.writes().is_empty());
    assert_eq!(window.app.notice(), Some(strings::REPEAT_AFTER_LOGIN));
}

#[test]
fn administrator_without_a_required_factor_enrols_and_carries_on() {
    let asks_health = |command: &Command| *command == Command::health();
    let mut window = Window::logged_in();
    set_admin(&mut window, true).answer(asks_health, refused(Code::EnrolmentNeeded, ""));
    assert_eq!(window.app.banner().unwrap().text, strings::ENROLMENT_NEEDED);
    assert!(!is_prompting(&window));

    window.input(Screen::Admin).choose("People").answer_last(refused(Code::EnrolmentNeeded, ""));
    assert_eq!(window.choose("Set up").app.page(), Page::Login);
    submit_login(&mut window, "right");
    window.answer_last(refused(Code::EnrolmentNeeded, "")).answer_last(Ok(Answer::Challenge(Box::default())));
    submit_login(&mut window, "123456");
    window.answer_last(Ok(Answer::Done));

    assert!(matches!(window.reads()[..], [Request::Accounts(_)]));
    assert!(window.app.banner().is_none());
    assert_eq!(window.form().title, "Recovery codes");
    assert_eq!(window.input(Input::Back).form().title, "People");
    window.answer(asks_health, Ok(Answer::Health(Health::default())));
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
