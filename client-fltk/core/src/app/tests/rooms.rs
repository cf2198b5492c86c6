//! Rooms. These tests use the panel as a view does, by the labels of its rows.

use wire::v2::{Code, Request, request};

use super::chat::notice;
use super::window::{Window, chess, disconnected, finds_rooms, lab, link, offline, page, refused, room, room_summary};
use crate::app::chat::RowId;
use crate::app::panel::Field;
use crate::app::{Action, Compose, Destination, Msg, Outcome, Question, Screen, sidebar, strings};
use crate::command::{Answer, Command, Failure, ListedMember, ListedRoom};
use crate::model::tests::{BO, CHAT, person, streamed};
use crate::model::{
    Act, Composing, Delta, LinkState, Outgoing, Person, Refusal, Role, RoomSettings, Summary, Target, Write, WriteState,
};

fn lists_members(command: &Command) -> bool {
    matches!(command.as_read(), Some(Request::Members(_)))
}

fn list_members<'w>(window: &'w mut Window, members: &[(u64, Role)]) -> &'w mut Window {
    let members = Vec::from_iter(members.iter().map(|&(user, role)| ListedMember { person: person(user), role }));
    window
        .answer(lists_members, Ok(Answer::Members { total: members.len() as u64, members, more: false, stale: false }))
}

fn add(user: u64) -> Command {
    Command::set_role(CHAT, vec![user], Role::Member)
}

fn unsent(state: WriteState) -> Delta {
    let write = Write::send(Target::Conversation(CHAT), "late".into());
    Delta::Queued(Outgoing { key: 1, seq: 1, write, created_ms: 1, state })
}

fn deleted() -> Delta {
    Delta::Conversation(Summary { gone: true, ..room_summary(Role::Out, lab()) })
}

fn create<'w>(window: &'w mut Window, name: &str) -> &'w mut Window {
    window.input(Screen::Create).fill(Field::Name, name).submit(Field::Name)
}

fn finish_creation(window: &mut Window) -> &mut Window {
    window.receive([room(Role::Owner, lab())]).answer_write(Ok(Answer::Stored { conversation: CHAT, number: 1 }))
}

#[test]
fn new_room_is_validated_created_once_and_opened_for_adding_people() {
    let mut window = Window::logged_in();
    assert!(window.input(Screen::Create).choose("Create room").asked().is_empty());
    assert_eq!(window.form().status.unwrap().field, Some(Field::Name));
    window.fill(Field::Name, " Lab ").choose("Public").submit(Field::Name);
    let wanted = RoomSettings { name: "Lab".into(), public: true, history: true, ..RoomSettings::default() };
    assert_eq!(window.asked(), [&Command::create_room(&wanted, Vec::new())]);
    assert!(window.submit(Field::Filter).asked().is_empty());
    assert_eq!(finish_creation(&mut window).app.window_title(), "Add people – Lab – Samira");
    assert!(window.all_asked().any(|command| *command == Command::View(Some(CHAT))));
}

#[test]
fn names_that_are_typed_while_a_room_is_created_are_added_to_it() {
    let mut window = Window::logged_in();
    window.receive([Delta::Person(person(BO))]);
    create(&mut window, "Lab").fill(Field::Filter, "u2").submit(Field::Filter).fill(Field::Filter, "u");
    assert_eq!(finish_creation(&mut window).writes(), [&add(BO)]);
    assert_eq!(window.form().fields[0].value, "u");
}

#[test]
fn refused_room_returns_to_its_form() {
    let mut window = Window::logged_in();
    let form = create(&mut window, "Lab").answer_write(refused(Code::NameTaken, "taken")).form();
    assert!(form.fields[0].value == "Lab" && form.status.unwrap().field == Some(Field::Name));
}

#[test]
fn room_that_is_created_late_does_not_replace_what_the_user_has_opened_since() {
    let mut window = Window::logged_in();
    create(&mut window, "Lab").input(Screen::Help);
    assert_eq!(finish_creation(&mut window).app.panel().screen(), Some(&Screen::Help));
}

#[test]
fn refusal_is_shown_in_the_form_or_as_a_notice_once_that_is_closed() {
    let refusal = || refused(Code::NameRefused, "not this name");
    let mut window = Window::in_room(Role::Owner);
    let form = window.input(Screen::RoomSettings).fill(Field::Name, "x").choose("Save").answer_write(refusal()).form();
    assert!(form.fields[0].value == "x" && form.status.unwrap().field == Some(Field::Name));
    window.choose("Save").input(Msg::Escape).answer_write(refusal());
    assert_eq!(window.app.notice(), Some("Not this name."));
}

#[test]
fn saving_keeps_what_somebody_else_changed_meanwhile() {
    let theirs = RoomSettings { topic: "Boards".into(), changed: 9, ..lab() };
    let mut window = Window::in_room(Role::Owner);
    window.input(Screen::RoomSettings).fill(Field::Name, "Workshop").receive([room(Role::Owner, theirs.clone())]);
    let wanted = Command::configure_room(CHAT, &RoomSettings { name: "Workshop".into(), ..theirs });
    assert_eq!(window.choose("Save").asked(), [&wanted]);
}

#[test]
fn directory_ignores_old_answers_reloads_after_an_outage_and_joins() {
    let listed = || -> Outcome {
        Ok(Answer::Rooms(page(vec![ListedRoom { conversation: CHAT, settings: lab(), role: Role::Out }], true)))
    };
    let mut window = Window::logged_in();
    let unfiltered = window.input(Screen::Directory).hold(finds_rooms);
    assert_eq!(window.fill(Field::Filter, "la").input(Msg::Answered(unfiltered, listed())).labels(), ["Loading…"]);
    assert!(window.receive([disconnected()]).answer(finds_rooms, offline()).has("Try again"));
    window.receive([link(LinkState::Online)]).answer(finds_rooms, listed());
    let next = Command::read(Request::Rooms(request::Rooms { pattern: "*la*", skip: 1, limit: 50, all: false }));
    assert_eq!(window.choose("Show more").asked(), [&next]);

    assert_eq!(window.choose("Lab").choose("Join").asked(), [&Command::set_role(CHAT, Vec::new(), Role::Member)]);
    window.fill(Field::Message, "hello").submit(Field::Message).fill(Field::Message, "I am");
    window.receive([room(Role::Member, lab())]).answer_write(Ok(Answer::Done));
    assert_eq!(window.app.window_title(), "Lab – Samira");
    assert_eq!(window.sent(), [(Target::Conversation(CHAT), "hello")]);
    assert_eq!(window.written(), Some("I am"));
}

#[test]
fn enter_adds_an_exact_name_at_once_and_a_partial_one_only_after_it_was_shown() {
    let mut window = Window::in_room(Role::Owner);
    assert!(window.input(Screen::Add).fill(Field::Filter, "@U7").submit(Field::Filter).writes().is_empty());
    assert_eq!(window.form().fields[0].value, "");
    assert_eq!(window.answer_all(lists_members, &offline()).find_people(&[71, 7]).writes(), [&add(7)]);

    assert!(window.fill(Field::Filter, "u3").submit(Field::Filter).find_people(&[31]).writes().is_empty());
    assert_eq!(window.fill(Field::Filter, "u3").find_people(&[31]).submit(Field::Filter).writes(), [&add(31)]);
}

#[test]
fn every_name_that_was_not_added_stays_visible_until_the_notice_is_dismissed() {
    let mut window = Window::in_room(Role::Owner);
    window.input(Screen::Add);
    for name in ["ann", "zoe", "ann"] {
        window.fill(Field::Filter, name).submit(Field::Filter);
    }
    window.find_people(&[]);
    assert_eq!(window.app.notice(), Some("Nobody has the username “ann”. Nobody has the username “zoe”."));

    window.input(Msg::Escape).fill(Field::Filter, "cy").submit(Field::Filter).find_people(&[]);
    assert_eq!(window.app.notice(), Some("Nobody has the username “cy”."));
}

#[test]
fn actions_on_a_member_follow_both_roles() {
    let cases: [(Role, Role, &[&str]); 7] = [
        (Role::Member, Role::Member, &[]),
        (Role::Moderator, Role::Moderator, &[]),
        (Role::Owner, Role::Owner, &[]),
        (Role::Moderator, Role::Banned, &["Lift ban"]),
        (Role::Moderator, Role::Member, &["Remove from room…", "Ban…"]),
        (Role::Owner, Role::Member, &["Make moderator", "Make owner…", "Remove from room…", "Ban…"]),
        (Role::Owner, Role::Moderator, &["Demote to member", "Make owner…", "Remove from room…", "Ban…"]),
    ];
    for (mine, theirs, actions) in cases {
        let labels = list_members(Window::in_room(mine).input(Screen::Members), &[(BO, theirs)]).choose("U2").labels();
        assert_eq!(labels[2..4], ["Block", "Report person…"]);
        assert_eq!(labels[4..], *actions, "{mine:?} on {theirs:?}");
    }
}

#[test]
fn removal_needs_a_confirmation_and_returns_to_a_fresh_list() {
    let mut window = Window::in_room(Role::Moderator);
    list_members(window.input(Screen::Members), &[(BO, Role::Member), (3, Role::Owner)]);
    assert!(window.all_asked().any(|command| *command == Command::Watch(vec![BO, 3])));
    assert!(window.labels().ends_with(&["2 members", "U3", "U2"].map(String::from)));
    let form = window.choose("U2").choose("Remove from room…").form();
    assert!(form.title == "Remove U2?" && form.room.as_deref() == Some("Lab"));
    assert!(window.choose("Remove").asked().is_empty(), "the second click of a double click");
    assert_eq!(window.read_question().choose("Remove").asked(), [&Command::set_role(CHAT, vec![BO], Role::Out)]);
    list_members(window.answer_write(Ok(Answer::Done)), &[(3, Role::Owner)]);
    assert!(!window.has("U2") && window.status() == "U2 was removed.");
}

#[test]
fn member_list_is_fetched_again_after_a_notice_but_not_after_a_message() {
    let mut window = Window::in_room(Role::Member);
    assert!(window.input(Screen::Members).receive([streamed(1, BO)]).asked().is_empty());
    assert_eq!(window.receive([notice(2, Act::Left)]).asked().len(), 1);
}

#[test]
fn removed_user_sees_the_reason_and_keeps_the_draft_and_the_refused_message() {
    let refusal = Refusal { code: Code::NotAllowed, text: "you were removed".into() };
    let mut window = Window::in_room(Role::Member);
    assert_eq!(window.type_text("half").input(Screen::Members).chat().why_read_only(), None);
    window.receive([room(Role::Out, lab()), unsent(WriteState::Refused(refusal))]);
    assert!(!window.app.panel().is_open());
    assert_eq!(window.app.sidebar().entry(CHAT).unwrap().preview, "not a member");

    let chat = window.chat();
    assert_eq!(chat.why_read_only(), Some("You are no longer a member of this room."));
    assert_eq!(chat.read_only_action().unwrap().1, Action::Copy("half".into()));
    assert_eq!(chat.refusal().unwrap(), "Not sent: You were removed.");
    assert_eq!(chat.shown(RowId::Outgoing(1)).unwrap().text().unwrap(), "late");
    let menu = Vec::from_iter(chat.menu().into_items().map(|item| item.label));
    assert_eq!(menu, ["Select messages", "Pin conversation", "Report room…", "Remove from list…"]);
}

#[test]
fn only_an_owner_is_offered_to_unarchive() {
    for role in [Role::Moderator, Role::Owner] {
        let mut window = Window::in_room(role);
        let chat = window.receive([room(role, RoomSettings { archived: true, changed: 6, ..lab() })]).chat();
        assert_eq!(chat.why_read_only(), Some("This room is archived."));
        assert_eq!(chat.read_only_action().is_some(), role == Role::Owner);
    }
}

#[test]
fn deleted_room_is_closed_with_a_notice() {
    let mut window = Window::in_room(Role::Member);
    assert_eq!(window.input(Screen::Members).receive([deleted()]).app.window_title(), "Samira");
    assert_eq!(window.app.notice(), Some("The room “Lab” was deleted."));
    assert!(window.all_asked().any(|command| *command == Command::View(None)));
}

/// Opens Notes to self, and returns the text in its composer.
fn draft_in_notes(window: &mut Window) -> &str {
    let mut items = sidebar::start_menu(window.app.cx()).into_items();
    let open_notes = items.find(|item| item.label == strings::NOTES_TO_SELF.tr()).unwrap();
    window.input(open_notes.input).chat().composer.text()
}

#[test]
fn draft_of_a_deleted_room_moves_to_the_notes() {
    for is_open in [true, false] {
        let mut window = Window::in_room(Role::Member);
        window.receive([streamed(1, BO)]).input(Compose::Reply(1)).type_text("half");
        if !is_open {
            window.input(Destination::List);
        }
        window.receive([deleted()]);
        assert!(window.app.notice().unwrap().ends_with("the deleted room “Lab” is now a draft in Notes to self."));
        assert!(window.all_asked().any(|it| matches!(it, Command::Draft { draft, .. } if &*draft.text == "half\n")));
        assert_eq!(draft_in_notes(&mut window), "half\n");
        assert_eq!(*window.chat().composer.mode(), Composing::New);
    }
}

#[test]
fn message_that_returns_after_its_room_was_deleted_moves_to_the_notes() {
    let mut window = Window::in_room(Role::Member);
    window.send("late").receive([deleted()]).answer_write(Err(Failure::Busy("too much waits".into())));
    assert_eq!(draft_in_notes(&mut window), "late\n");
}

#[test]
fn deleted_room_stays_open_with_its_unsent_message() {
    let mut window = Window::in_room(Role::Member);
    let chat = window.receive([streamed(1, BO), unsent(WriteState::Queued)]).receive([deleted()]).chat();
    assert_eq!(chat.chat.around(chat.cx.model, RowId::Outgoing(1), 9, 9), [RowId::Outgoing(1)]);
    assert_eq!(chat.why_read_only(), Some("This room was deleted."));
    assert_eq!(
        window.choose_in_menu("Remove from list…").app.question(),
        Some(&Question::RemoveRoom { has_unsent: true })
    );
}

#[test]
fn left_room_is_removed_from_the_list_after_a_confirmation() {
    let mut window = Window::in_room(Role::Member);
    assert!(window.receive([room(Role::Out, lab())]).choose_in_menu("Remove from list…").asked().is_empty());
    assert_eq!(window.read_question().input(Msg::Confirm).asked(), [&Command::RemoveRoom { conversation: CHAT }]);
    window.receive([Delta::RoomRemoved { conversation: CHAT }]);
    assert!(window.app.sidebar().listed().is_empty() && window.app.chat().is_none() && window.app.notice().is_none());
}

#[test]
fn nickname_in_a_room_comes_with_the_user_name() {
    let mut window = Window::in_room(Role::Member);
    assert_eq!(window.app.model.sender_name(CHAT, BO), "U2");
    window.receive([Delta::Person(Person { nickname: "Mrs Miller".into(), ..person(BO) })]);
    assert_eq!([CHAT, 0].map(|id| window.app.model.sender_name(id, BO)), ["Mrs Miller (@u2)", "Mrs Miller"]);
}

#[test]
fn correction_during_a_save_is_neither_lost_nor_reported_as_saved() {
    let mut window = Window::in_room(Role::Owner);
    window.input(Screen::RoomSettings).fill(Field::Topic, "A").submit(Field::Topic);
    window.fill(Field::Topic, "B").submit(Field::Topic).answer_write(Ok(Answer::Done));
    assert!(window.form().fields[1].value == "B" && window.status() != "Saved.");
    assert_eq!(window.submit(Field::Topic).writes().len(), 1);
}

#[test]
fn form_with_input_stays_when_the_user_is_removed() {
    let mut window = Window::in_room(Role::Member);
    list_members(window.input(Screen::Members), &[(BO, Role::Owner)]).choose("U2").choose("Report person…");
    window.fill(Field::Reason, "threats").receive([room(Role::Out, lab())]);
    assert_eq!(window.form().fields[0].value, "threats");
}

#[test]
fn failed_join_is_reported_while_the_user_is_elsewhere() {
    let mut window = Window::logged_in();
    window
        .input(Screen::preview(&chess()))
        .choose("Join")
        .search("a")
        .answer_write(refused(Code::NotAllowed, "banned"));
    assert_eq!(window.app.notice(), Some("Banned."));
    assert!(window.input(Msg::Escape).input(Msg::Escape).has("Join"));
}

#[test]
fn text_for_a_room_that_is_deleted_before_it_opens_goes_nowhere_else() {
    let id = chess().conversation;
    let joined = Summary { conversation: id, ..room_summary(Role::Member, chess().settings) };
    let mut window = Window::opened(1);
    window.input(Screen::preview(&chess())).choose("Join").fill(Field::Message, "hello").submit(Field::Message);
    window.search("a").receive([Delta::Conversation(joined)]).answer_write(Ok(Answer::Done));
    window.receive([Delta::Conversation(Summary { conversation: id, gone: true, ..room_summary(Role::Out, lab()) })]);
    assert!(window.input(Msg::Escape).sent().is_empty());
    assert_eq!(window.quote().unwrap(), "hello");
}
