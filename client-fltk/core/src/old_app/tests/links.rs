//! Tests of opening a link that has a code.

use super::*;
use crate::admin::Invitation;
use crate::command::Password;
use crate::secret::Secret;

fn code() -> Secret {
    Secret::from_random([1; 16])
}

fn found(invitation: Invitation) -> Result<Answer, Failure> {
    Ok(Answer::Invitation(Box::new(invitation)))
}

fn open_link(mut app: App, outcome: Result<Answer, Failure>) -> App {
    assert_eq!(commands(&update(&mut app, Msg::Code(code()), NOW)), [&Command::Invitation(code())]);
    assert!(submit(&mut app).is_empty(), "the code is not known yet");
    update(&mut app, Msg::Answered(Purpose::Invitation, outcome), NOW);
    app
}

fn submit(app: &mut App) -> Vec<Cmd> {
    update(app, Msg::Enter { username: "cy".into(), nickname: String::new(), password: "long enough".into() }, NOW)
}

fn log_in(app: &mut App, admin: bool) {
    let account = crate::model::Account { admin, ..model().account.unwrap() };
    receive(app, vec![Delta::Account(account), link(LinkState::Online)]);
    update(app, Msg::Answered(Purpose::Login, Ok(Answer::Done)), NOW);
}

#[test]
fn invitation_asks_for_a_name_and_a_password_and_survives_a_taken_name() {
    let mut app =
        open_link(started(Model::default()), found(Invitation { by: Some(person(BO)), ..Default::default() }));
    let view = app.login_view();
    assert_eq!((view.head.as_str(), view.has_username, view.has_nickname), ("You are invited by U2", true, true));
    let (password, invitation) = (Password::of("long enough"), Some(code()));
    let expected = Command::SignUp { username: "cy".into(), nickname: String::new(), password, invitation };
    assert_eq!(commands(&submit(&mut app)), [&expected]);
    update(&mut app, Msg::Answered(Purpose::Login, refused(Code::NameTaken, "")), NOW);
    assert_eq!(commands(&submit(&mut app)), [&expected]);
}

#[test]
fn first_administrator_starts_on_the_administration_page() {
    let mut app = open_link(started(Model::default()), found(Invitation { admin: true, ..Default::default() }));
    assert_eq!(app.login_view().head, "Create the administrator account");
    submit(&mut app);
    log_in(&mut app, true);
    assert_eq!(app.window_title(), "Administration – Samira");
}

#[test]
fn reset_link_works_while_its_owner_is_logged_in_but_not_for_another_account() {
    let reset = |user| found(Invitation { person: Some(person(user)), ..Default::default() });
    let other = open_link(app(), reset(BO));
    assert!(other.page() == Page::Main && other.notice.unwrap().contains("another account"));
    let mut app = open_link(app(), reset(ME));
    assert_eq!((app.page(), app.login_view().head.as_str()), (Page::Login, "Choose a new password for u1"));
    let expected = Command::Reset { code: code(), username: "u1".into(), password: Password::of("long enough") };
    assert_eq!(commands(&submit(&mut app)), [&expected]);
    log_in(&mut app, false);
    assert_eq!(app.page(), Page::Main);
}

#[test]
fn invalid_link_offers_the_login_and_a_failed_lookup_is_repeated() {
    let mut app = open_link(started(Model::default()), refused(Code::BadInvitation, ""));
    assert!(app.login_view().head.starts_with("This link is no longer valid"));
    assert!(matches!(commands(&submit(&mut app))[..], [Command::LogIn { .. }]));
    let mut app = open_link(started(Model::default()), Err(Failure::Offline("no server answers".into())));
    assert_eq!(app.login_view().submit, "Try again");
    assert_eq!(commands(&submit(&mut app)), [&Command::Invitation(code())]);
}

#[test]
fn login_after_a_reset_warns_once() {
    let mut app = started(Model::default());
    let account = Delta::Account(model().account.unwrap());
    receive(&mut app, vec![account, Delta::PasswordReset(NOW), link(LinkState::Online)]);
    assert_eq!(app.window_title(), "Your password was reset – Samira");
    update(&mut app, Msg::Escape, NOW);
    assert_eq!(app.window_title(), "Samira");
}

#[test]
fn refused_link_leaves_a_way_back_to_the_conversations() {
    let mut app = app();
    for msg in [Msg::Tab(Tab::Settings), Msg::ChangeServer, Msg::Connect("?".into()), Msg::LinkRefused("bad".into())] {
        update(&mut app, msg, NOW);
    }
    assert_eq!((app.server.as_deref(), app.on_top()), (Some("Bad."), Some(Top::Server)));
    update(&mut app, Msg::Started(Box::new(model())), NOW);
    update(&mut app, Msg::LinkRefused("forged".into()), NOW);
    assert_eq!((app.page(), app.tab, app.notice.as_deref()), (Page::Main, Tab::Chats, Some("Forged.")));
}
