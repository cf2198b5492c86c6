//! The pages before the login, links with a code, and the end of a login.

use std::assert_matches;

use wire::v2::Code;

use super::window::{START_MS, Window, empty, link, offline, people, refused, secret};
use crate::admin::Invitation;
use crate::app::login::{Input, LoginField};
use crate::app::{Action, Cmd, Destination, Msg, Outcome, Page, Question, Tab, Top, strings};
use crate::command::{Answer, Command, Password};
use crate::model::tests::{BO, CHAT, ME, model, person};
use crate::model::{Account, Delta, Link, LinkState, Model, Outage};

fn submit<'w>(window: &'w mut Window, username: &str, password: &str) -> Vec<&'w Command> {
    window
        .input(Input::Submit { username: username.into(), nickname: String::new(), password: password.into() })
        .asked()
}

fn submit_valid(window: &mut Window) -> Vec<&Command> {
    submit(window, "cy", "long enough")
}

fn error_field(window: &Window) -> Option<LoginField> {
    window.app.login().error.as_ref().map(|error| error.field)
}

fn open_link(mut window: Window, outcome: Outcome) -> Window {
    assert_eq!(window.input(Msg::Code(secret())).asked(), [&Command::Invitation(secret())]);
    if window.app.page() == Page::Login {
        assert!(submit_valid(&mut window).is_empty(), "the code is not known yet");
    }
    window.answer_last(outcome);
    window
}

fn with_link(invitation: Invitation) -> Window {
    open_link(Window::started(Model::default()), Ok(Answer::Invitation(Box::new(invitation))))
}

fn accept_login(window: &mut Window, admin: bool) {
    let account = Account { admin, ..model().account.unwrap() };
    window.receive([Delta::Account(account), link(LinkState::Online)]).answer_last(Ok(Answer::Done));
}

#[test]
fn page_follows_the_driver() {
    let mut window = Window::new();
    assert_eq!(window.app.page(), Page::Server);
    window.input(Msg::NotStarted("no address in it".into()));
    assert_eq!(window.app.server_error(), Some("No address in it."));
    window.input(Msg::Started(Box::default()));
    assert_eq!(window.app.page(), Page::Login);
    assert!(window.app.login().is_signup);
    window.input(Msg::Broken("disk full".into()));
    assert_eq!(window.app.page(), Page::Broken);
}

#[test]
fn user_who_is_logged_out_can_read_on_and_log_in_later() {
    let mut window = Window::logged_in();
    window.receive([link(LinkState::LogInNeeded { why: "logged out elsewhere".into() })]);
    assert!(window.app.page() == Page::Main && window.app.is_logged_out());
    window.input(Input::Open);
    assert_eq!(window.app.page(), Page::Login);
    assert_eq!(window.app.login_view().head, "Logged out elsewhere.");
    assert_eq!(window.input(Input::Close).app.page(), Page::Main);

    let restarted = Window::started(window.app.model.clone());
    assert!(restarted.app.page() == Page::Login && !restarted.app.login().is_signup);
}

#[test]
fn second_half_of_a_double_click_does_not_confirm_the_logout() {
    let mut window = Window::logged_in();
    assert!(window.input(Msg::LogOut).input(Msg::Confirm).asked().is_empty());
    assert_eq!(window.read_question().input(Msg::Confirm).asked(), [&Command::LogOut]);
}

#[test]
fn nothing_of_one_login_is_left_for_the_next() {
    let mut window = Window::opened(1);
    window.type_text("secret draft").input(Destination::SearchMessages("secret words".into()));
    window.input(Destination::Tab(Tab::People)).search("secret name");
    let late_draft = Delta::Draft { conversation: CHAT + 1, draft: "secret of another tab".into() };
    window.receive([late_draft, Delta::Wipe]).type_text("secret draft, one key later");
    window.receive([Delta::Account(model().account.unwrap()), empty(CHAT), empty(CHAT + 1)]);
    window.answer_all(|_| true, &people(&[9], 1));

    assert_eq!(window.app.tab(), Tab::Chats);
    assert!(window.app.sidebar().listed().is_empty() && window.app.sidebar().search_text().is_empty());
    assert!(window.app.cx().cache.searched.is_empty());
    assert_eq!(window.open(CHAT).written(), Some(""));
    assert_eq!(window.open(CHAT + 1).written(), Some(""));
}

#[test]
fn login_page_shows_the_error_throughout_an_outage() {
    let mut window = Window::started(Model::default());
    let mut problem_in = |state, why: Option<&str>| {
        let outage = why.map(|why| Outage { since_ms: START_MS, why: why.into() });
        let view = window.receive([Delta::Link(Link { state, outage, ..Link::default() })]).app.login_view();
        view.is_error.then_some(view.head)
    };
    let connecting = || LinkState::Connecting { address: "10.0.0.5:5555".into() };
    let retrying = Some("10.0.0.5:5555: no answer. Retrying…".to_owned());
    assert_eq!(problem_in(connecting(), Some("")), None);
    assert_eq!(problem_in(LinkState::Offline { retry_ms: 1 }, Some("10.0.0.5:5555: no answer")), retrying);
    assert_eq!(problem_in(connecting(), Some("10.0.0.5:5555: no answer")), retrying);
    assert_eq!(problem_in(LinkState::LogInNeeded { why: "nobody".into() }, None), None);
    assert_eq!(
        problem_in(LinkState::Stopped { why: "no server is known".into() }, None).unwrap(),
        "No server is known."
    );
}

#[test]
fn input_is_checked_before_it_is_sent() {
    let too_long = "x".repeat(65);
    for (username, password, field) in
        [(" ", "x", LoginField::Username), ("me", "", LoginField::Password), (&too_long, "x", LoginField::Username)]
    {
        let mut window = Window::started(Model::default());
        assert!(submit(&mut window, username, password).is_empty());
        assert_eq!(error_field(&window), Some(field));
    }
}

#[test]
fn refusals_appear_at_their_field() {
    let mut window = Window::started(Model::default());
    let asked = submit(&mut window, " me ", "long enough");
    assert_matches!(asked[..], [Command::SignUp { username, .. }] if username == "me");
    assert!(submit_valid(&mut window).is_empty(), "one at a time");
    assert_eq!(error_field(window.answer_last(refused(Code::NameTaken, "taken"))), Some(LoginField::Username));
    assert_eq!(error_field(window.input(Input::SwitchForm)), None);

    submit_valid(&mut window);
    assert_eq!(error_field(window.answer_last(refused(Code::BadCredentials, "no"))), Some(LoginField::Password));
    submit_valid(&mut window);
    assert_eq!(error_field(window.answer_last(offline())), Some(LoginField::Form));
}

#[test]
fn failed_login_banner_stays_until_dismissed() {
    let mut window = Window::logged_in();
    window.receive([Delta::FailedLogins(2), link(LinkState::Online), Delta::FailedLogins(3)]);
    let banner = window.app.banner().unwrap();
    assert!(banner.text.starts_with("5 failed logins since your last visit."), "{banner:?}");
    assert!(window.input(banner.button.unwrap().1).app.banner().is_none());
}

#[test]
fn encryption_status_is_hidden_until_known() {
    let mut link = Link { state: LinkState::LogInNeeded { why: String::new() }, ..Link::default() };
    assert_eq!(strings::server(&link, "10.0.0.5:5555"), "10.0.0.5:5555");
    link.address = "10.0.0.6:5555".into();
    assert_eq!(strings::server(&link, "10.0.0.5:5555"), "10.0.0.6:5555 · not encrypted");
    link.encrypted = true;
    assert_eq!(strings::server(&link, ""), "10.0.0.6:5555 · encrypted");
}

#[test]
fn invitation_asks_for_a_name_and_a_password_and_survives_a_taken_name() {
    let mut window = with_link(Invitation { by: Some(person(BO)), ..Invitation::default() });
    let view = window.app.login_view();
    assert!(view.head == "You are invited by U2" && view.has_username && view.has_nickname, "{view:?}");
    let password = Password::of("long enough");
    let sign_up =
        Command::SignUp { username: "cy".into(), nickname: String::new(), password, invitation: Some(secret()) };
    assert_eq!(submit_valid(&mut window), [&sign_up]);
    assert_eq!(submit_valid(window.answer_last(refused(Code::NameTaken, ""))), [&sign_up]);
}

#[test]
fn reset_link_works_while_its_owner_is_logged_in_but_not_for_another_account() {
    let reset =
        |user| Ok(Answer::Invitation(Box::new(Invitation { person: Some(person(user)), ..Invitation::default() })));
    let other = open_link(Window::logged_in(), reset(BO));
    assert!(other.app.page() == Page::Main && other.app.notice().unwrap().contains("another account"));

    let mut window = open_link(Window::logged_in(), reset(ME));
    assert_eq!(window.app.page(), Page::Login);
    assert_eq!(window.app.login_view().head, "Choose a new password for u1");
    let expected = Command::Reset { code: secret(), username: "u1".into(), password: Password::of("long enough") };
    assert_eq!(submit_valid(&mut window), [&expected]);
    accept_login(&mut window, false);
    assert_eq!(window.app.page(), Page::Main);
}

#[test]
fn invalid_link_offers_the_login_and_a_failed_lookup_is_repeated() {
    let mut window = open_link(Window::started(Model::default()), refused(Code::BadInvitation, ""));
    assert!(window.app.login_view().head.starts_with("This link is no longer valid"));
    assert_matches!(submit_valid(&mut window)[..], [Command::LogIn { .. }]);

    let mut window = open_link(Window::started(Model::default()), offline());
    assert_eq!(window.app.login_view().submit, "Try again");
    assert_eq!(submit_valid(&mut window), [&Command::Invitation(secret())]);
}

#[test]
fn login_after_a_reset_warns_once() {
    let mut window = Window::started(Model::default());
    window.receive([Delta::Account(model().account.unwrap()), Delta::PasswordReset(START_MS), link(LinkState::Online)]);
    assert_eq!(window.app.window_title(), "Your password was reset – Samira");
    assert_eq!(window.input(Msg::Escape).app.window_title(), "Samira");
}

#[test]
fn new_pin_is_trusted_only_after_its_question_was_read_and_confirmed() {
    let link: crate::link::Link = "ship.example#abcdefghijklmnopqrstuvwxya".parse().unwrap();
    let ask = || Action::Ask(Question::NewPin(link.clone()));
    let trust = Cmd::TrustPin(link.clone());
    let mut window = Window::logged_in();
    assert!(!window.input(ask()).input(Msg::Confirm).cmds.contains(&trust));
    assert!(!window.read_question().input(Msg::Back).input(Msg::Confirm).cmds.contains(&trust));
    assert!(window.input(ask()).read_question().input(Msg::Confirm).cmds.contains(&trust));
}

#[test]
fn refused_link_leaves_a_way_back_to_the_conversations() {
    let mut window = Window::logged_in();
    window.input(Destination::Tab(Tab::Settings)).input(Msg::ChangeServer).input(Msg::Connect("?".into()));
    assert!(window.cmds.contains(&Cmd::Connect("?".into())));
    window.input(Msg::LinkRefused("bad".into()));
    assert_eq!(window.app.server_error(), Some("Bad."));
    assert_eq!(window.app.on_top(), Some(Top::Server));

    window.input(Msg::Started(Box::new(model()))).input(Msg::LinkRefused("forged".into()));
    assert!(window.app.page() == Page::Main && window.app.tab() == Tab::Chats);
    assert_eq!(window.app.notice(), Some("Forged."));
}

#[test]
fn reason_for_a_logout_is_a_warning() {
    let why = "two-factor authentication was turned on from another device";
    let state = LinkState::LogInNeeded { why: why.into() };
    let view = Window::logged_in().receive([Delta::Link(Link { state, ..Link::default() })]).app.login_view();
    assert!(view.is_error && view.head.contains("another device"), "{view:?}");
}
