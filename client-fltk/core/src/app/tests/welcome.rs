//! A new user's first room and welcome, and the first administrator's checklist.

use super::window::{Window, lab, link, offline, room, room_summary, secret};
use crate::admin::{About, Invitation, Policy};
use crate::app::panel::{Field, RowKind};
use crate::app::{Destination, Msg, Screen, Tab, login, strings};
use crate::command::{Answer, Command};
use crate::model::tests::{CHAT, model};
use crate::model::{Account, Delta, LinkState, Model, Node, Role, RoomSettings, SetupFlag, Summary};

const SYNCED: Delta = Delta::Cursor { cursor: 1, synced: true };

fn is_sign_up(command: &Command) -> bool {
    matches!(command, Command::SignUp { .. })
}

/// A user who has an account and sees the main page, while the sign-up is not answered yet.
fn signing_up(invitation: Option<Invitation>) -> Window {
    let mut window = Window::started(Model::default());
    let admin = invitation.as_ref().is_some_and(|invitation| invitation.admin);
    if let Some(invitation) = invitation {
        window.input(Msg::Code(secret())).answer_last(Ok(Answer::Invitation(Box::new(invitation))));
    }
    window.input(login::Input::Submit {
        username: "cy".into(),
        nickname: String::new(),
        password: "long enough".into(),
    });
    window.receive([Delta::Account(Account { admin, ..model().account.unwrap() }), link(LinkState::Online)]);
    window
}

fn signed_up(invitation: Option<Invitation>) -> Window {
    let mut window = signing_up(invitation);
    window.answer(is_sign_up, Ok(Answer::Done));
    window
}

fn admin_link() -> Option<Invitation> {
    Some(Invitation { admin: true, ..Invitation::default() })
}

fn answer_about<'w>(window: &'w mut Window, name: &str) -> &'w mut Window {
    let about = About { name: name.into(), ..About::default() };
    window.answer_all(|command| *command == Command::About, &Ok(Answer::About(about)))
}

/// The first administrator, alone in the default room, on the page that asks for the name.
fn first_administrator() -> Window {
    let mut window = signed_up(admin_link());
    assert!(window.asked().contains(&&Command::SetSetupFlag(SetupFlag::Reminder, true)));
    let general = room(Role::Owner, RoomSettings { size: 1, ..lab() });
    window.receive([Delta::Record(SetupFlag::Reminder.record(true)), general, SYNCED]);
    answer_about(&mut window, "").set_policy(Policy { default_room: CHAT, ..Policy::default() });
    window
}

fn ticks(window: &Window) -> Vec<bool> {
    let tick = |kind| if let RowKind::Step { is_done, .. } = kind { Some(is_done) } else { None };
    window.form().rows.into_iter().filter_map(|row| tick(row.kind)).collect()
}

#[test]
fn new_user_lands_in_the_default_room_whichever_reply_comes_first() {
    let mut late_sync = signed_up(None);
    assert!(late_sync.app.welcome().is_none(), "it is not known yet whether there is a room");
    late_sync.receive([room(Role::Member, lab()), SYNCED]);

    let mut late_answer = signing_up(None);
    late_answer.receive([room(Role::Member, lab()), SYNCED]).answer(is_sign_up, Ok(Answer::Done));

    for mut window in [late_sync, late_answer] {
        assert_eq!(window.app.conversation(), Some(CHAT));
        assert!(window.app.welcome().unwrap().text.contains("Lab"));
        assert!(window.input(Msg::DismissWelcome).app.welcome().is_none());
    }
}

#[test]
fn first_login_through_a_directory_is_welcomed() {
    let mut window = Window::started(Model::default());
    window.receive([Delta::Account(model().account.unwrap()), Delta::FirstLogin, link(LinkState::Online)]);
    window.receive([room(Role::Member, lab()), SYNCED]);

    assert_eq!(window.app.conversation(), Some(CHAT));
    assert!(window.app.welcome().is_some());
}

#[test]
fn room_of_the_invitation_comes_before_the_default_room() {
    let invited = CHAT + 1;
    let mut window = signed_up(Some(Invitation { conversations: vec![invited], ..Invitation::default() }));
    let second = Delta::Conversation(Summary { conversation: invited, ..room_summary(Role::Member, lab()) });
    window.receive([room(Role::Member, lab()), second, SYNCED]);
    assert_eq!(window.app.conversation(), Some(invited));
    assert!(window.open(CHAT).app.welcome().is_none());
}

#[test]
fn late_sync_leaves_a_user_who_has_moved_on_where_they_are() {
    let moves: [fn(&mut Window) -> &mut Window; 4] = [
        |window| window.input(Destination::Search),
        |window| window.search("bo"),
        |window| window.input(Destination::Tab(Tab::Settings)),
        |window| window.input(Screen::Directory).input(Msg::Back),
    ];
    for move_on in moves {
        let mut window = signed_up(None);
        let route = move_on(&mut window).app.route();
        assert_eq!(window.receive([room(Role::Member, lab()), SYNCED]).app.route(), route);
        assert!(window.open(CHAT).app.welcome().is_some());
    }
}

#[test]
fn user_without_a_room_is_welcomed_and_not_moved_to_a_later_one() {
    let mut window = signed_up(None);
    assert!(window.receive([SYNCED]).app.welcome().unwrap().text.ends_with(strings::WAYS_TO_BEGIN.tr()));
    assert_eq!(window.receive([room(Role::Member, lab())]).app.conversation(), None);
}

#[test]
fn empty_room_shows_its_name_and_topic() {
    let mut window = Window::logged_in();
    window.receive([room(Role::Member, RoomSettings { topic: "Probes".into(), ..lab() })]).open(CHAT);
    let state = window.chat().empty_state().unwrap();
    assert_eq!([state.name, state.topic], ["Lab", "Probes"]);
    assert!(window.app.welcome().is_none());
}

#[test]
fn first_administrator_names_the_organisation_and_gets_the_checklist() {
    let mut window = first_administrator();
    assert_eq!(window.app.panel().screen(), Some(&Screen::FirstRun));
    assert_eq!(window.submit(Field::Name).status(), strings::ENTER_AN_ORGANISATION.tr());
    window.fill(Field::Name, " Fjord School ").submit(Field::Name).answer_write(offline());
    assert_eq!(window.form().fields[0].value, " Fjord School ");

    assert_eq!(window.submit(Field::Name).asked(), [&Command::rename(0, "", "Fjord School")]);
    window.answer_write(Ok(Answer::Done));
    assert_eq!(ticks(answer_about(&mut window, "Fjord School")), [true, false, false, false]);
}

#[test]
fn late_replies_do_not_pull_the_administrator_into_the_setup() {
    let mut window = signing_up(admin_link());
    window.search("bo").answer(is_sign_up, Ok(Answer::Done));
    assert!(!window.app.panel().is_open());

    let mut window = first_administrator();
    window.fill(Field::Name, "Fjord School").submit(Field::Name).open(CHAT).answer_write(Ok(Answer::Done));
    assert!(!window.app.panel().is_open());
}

#[test]
fn steps_tick_themselves_and_the_reminder_ends_with_the_last() {
    let mut window = first_administrator();
    assert_eq!(ticks(window.choose(strings::SKIP_FOR_NOW.tr())), [false; 4]);
    answer_about(&mut window, "Fjord School");
    window.receive([room(Role::Owner, RoomSettings { size: 2, changed: 6, ..lab() })]);
    assert_eq!(ticks(window.receive([Delta::Nodes(vec![Node::default(); 2])])), [true, true, false, false]);
    assert_eq!(ticks(window.receive([Delta::Nodes(vec![Node::default(); 3])])), [true, true, true, false]);
    assert!(window.app.welcome().is_some());

    window.choose(strings::PASSPHRASE_STEP.tr()).choose(strings::PASSPHRASE_CONFIRMATION.tr());
    assert_eq!(window.asked(), [&Command::SetSetupFlag(SetupFlag::PassphraseKept, true)]);
    assert_eq!(ticks(window.receive([Delta::Record(SetupFlag::PassphraseKept.record(true))])), [true; 4]);
    assert!(window.app.welcome().is_none());
}

#[test]
fn dismissed_checklist_is_found_under_administration() {
    let mut window = first_administrator();
    window.choose(strings::SKIP_FOR_NOW.tr()).choose(strings::HIDE_CHECKLIST.tr());
    assert!(window.asked().contains(&&Command::SetSetupFlag(SetupFlag::Reminder, false)));
    window.receive([Delta::Record(SetupFlag::Reminder.record(false))]);
    assert!(window.app.conversation() == Some(CHAT) && window.app.welcome().is_none());
    assert_eq!(ticks(window.input(Screen::Admin).choose(strings::SETUP_CHECKLIST.tr())).len(), 4);
}
