//! The search in the sidebar, and the first message to somebody whom it has not found yet.

use std::assert_matches;

use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::{Request, request};

use super::window::{
    Window, account, chess, disconnected, empty, finds_people, finds_rooms, lab, link, offline, people, room,
};
use crate::app::panel::Field;
use crate::app::sidebar::{Input, Listed};
use crate::app::{Destination, Msg, Screen, Tab};
use crate::command::{Answer, Command, Failure};
use crate::model::tests::{BO, CHAT, ME, person, streamed, summary};
use crate::model::{Contact, Delta, LinkState, Person, Role, RoomSettings, Summary, Target};

const VALVE: &str = "do not open the valve";

fn patterns(window: &Window) -> Vec<&str> {
    let searches = window.reads().into_iter();
    searches.filter_map(|read| if let Request::Users(users) = read { Some(users.pattern) } else { None }).collect()
}

fn enter_name(name: &str) -> Window {
    let mut window = Window::opened(1);
    window.search(name).input(Input::Submit);
    window
}

/// The summary of the conversation that the cluster has created with a user.
fn created_with(user: u64) -> [Delta; 2] {
    [
        Delta::Person(person(user)),
        Delta::Conversation(Summary { conversation: CHAT + user, ..summary(&[ME, user], 0, 0) }),
    ]
}

#[test]
fn people_list_reloads_after_a_search_and_after_an_outage() {
    let mut window = Window::with_messages(1);
    assert_eq!(patterns(window.input(Destination::Tab(Tab::People))), [""]);
    assert_eq!(patterns(Window::logged_in().search("diaz cara")), ["diaz cara"]);
    assert_eq!(patterns(window.search("sa")), ["*sa*"]);
    assert_eq!(patterns(window.open(CHAT)), [""]);
    assert_eq!(patterns(window.search("s?m")), ["s?m"], "wildcards are kept");
    assert_eq!(patterns(window.input(Msg::Back)), [""]);
    window.answer(finds_people, offline());
    assert!(window.app.sidebar().why_empty().contains("needs a connection"));
    assert_eq!(patterns(window.receive([disconnected()]).receive([link(LinkState::Online)])), [""]);
}

#[test]
fn answer_to_an_older_search_is_not_shown() {
    let mut window = Window::logged_in();
    let older = window.input(Destination::Tab(Tab::People)).search("u").hold(finds_people);
    window.search("u7").input(Msg::Answered(older, people(&[8], 1)));
    assert!(window.app.sidebar().listed().is_empty());
    window.answer(finds_people, people(&[7, 70], 3));
    assert_matches!(window.app.sidebar().listed()[..], [Listed::Person(_), Listed::Person(_), Listed::More(1)]);
}

#[test]
fn double_click_on_show_more_fetches_the_page_once_and_hides_nothing() {
    let mut window = Window::logged_in();
    window.search("u").find_rooms(&[]).answer(finds_people, people(&[7, 8], 3));
    assert_matches!(window.input(Input::MorePeople).reads()[..], [Request::Users(request::Users { skip: 2, .. })]);
    assert!(window.input(Input::MorePeople).reads().is_empty());
    assert_eq!(window.app.sidebar().listed().last(), Some(&Listed::Messages("u")));
}

#[test]
fn people_are_listed_if_the_search_for_rooms_fails() {
    let mut window = Window::logged_in();
    window.search("u9").find_people(&[9]).answer(finds_rooms, Err(Failure::Unknown));
    assert!(window.app.sidebar().listed().contains(&Listed::Person(&person(9))));
}

#[test]
fn enter_chooses_the_room_whichever_reply_is_first() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let mut window = Window::logged_in();
        window.search("ches");
        for step in order {
            match step {
                0 => window.input(Input::Submit),
                1 => window.find_rooms(&[chess()]),
                _ => window.find_people(&[]),
            };
        }
        window.find_people(&[]).find_rooms(&[chess()]);
        assert_eq!(window.app.window_title(), "chess – Samira", "{order:?}");
    }
}

#[test]
fn first_message_is_whole_and_goes_to_the_person_who_was_named() {
    let mut window = enter_name("u9");
    assert_ne!(window.app.conversation(), Some(CHAT));
    window.type_text("do not ").find_rooms(&[]).find_people(&[9, 90]);
    assert_eq!(window.written(), None, "the field is not touched");
    assert_eq!(window.chat().composer.text(), "do not ");
    window.type_text("do not open").receive(created_with(9));
    assert_eq!(window.written(), None);
    assert_eq!(window.send(VALVE).sent(), [(Target::Conversation(CHAT + 9), VALVE)]);
}

#[test]
fn messages_wait_for_the_check_of_a_name_and_keep_their_order() {
    let mut window = enter_name("u9");
    assert!(window.send("one").send("two").sent().is_empty());
    assert!(window.chat().composer.offer(window.app.cx()).is_some());
    window.open(CHAT).find_rooms(&[]).find_people(&[90, 9]);
    assert_eq!(window.sent(), [(account(9), "one"), (account(9), "two")]);
    assert_eq!(window.app.conversation(), Some(CHAT), "the reply does not navigate");
}

#[test]
fn message_to_a_part_of_a_name_returns_to_the_field_with_a_suggestion() {
    let mut window = enter_name("u9");
    window.send(VALVE).find_rooms(&[]).find_people(&[90]);
    assert!(window.sent().is_empty());
    assert_eq!(window.chat().composer.text().trim(), VALVE);
    assert!(window.send(VALVE).sent().is_empty(), "nobody has that name");

    let (_, write_to) = window.chat().composer.offer(window.app.cx()).unwrap().button.unwrap();
    assert_eq!(window.input(write_to).chat().composer.text().trim(), VALVE);
    assert_eq!(window.send(VALVE).sent(), [(account(90), VALVE)]);
}

#[test]
fn known_conversation_does_not_get_the_message_for_a_stranger_with_the_exact_name() {
    let mut window = Window::opened(1);
    window.receive([Delta::Person(Person { username: "u9x".into(), ..person(BO) })]);
    window.search("u9").input(Input::Submit);
    assert_eq!(window.app.conversation(), Some(CHAT));
    assert!(window.send(VALVE).sent().is_empty());
    assert!(window.find_people(&[9]).sent().is_empty());
    assert!(window.chat().composer.offer(window.app.cx()).unwrap().text.contains("somebody else"));
}

#[test]
fn new_contact_can_be_written_to_without_a_connection() {
    let mut window = Window::with_messages(1);
    window.receive([disconnected()]).search("zoe").input(Input::Submit);
    assert_eq!(window.send(VALVE).sent(), [(Target::Username("zoe".into()), VALVE)]);
}

#[test]
fn cut_releases_the_messages_that_wait_for_a_check() {
    let mut window = enter_name("zoe");
    window.send(VALVE).receive([disconnected()]);
    assert_eq!(window.sent(), [(Target::Username("zoe".into()), VALVE)]);
}

#[test]
fn person_who_was_chosen_last_stays_open() {
    for order in [[8, 9], [9, 8]] {
        let mut window = Window::logged_in();
        for user in [8, 9] {
            window.input(Destination::Contact(Contact::Person(person(user))));
        }
        for user in order {
            let opens = |command: &Command| *command == Command::OpenConversation { username: person(user).username };
            window.receive(created_with(user)).answer(opens, Ok(Answer::Opened(CHAT + user)));
        }
        assert_eq!(window.app.conversation(), Some(CHAT + 9), "{order:?}");
    }
}

#[test]
fn check_of_a_name_does_not_replace_what_the_user_has_opened_since() {
    let mut window = enter_name("ches");
    window.input(Screen::Create).find_people(&[]).find_rooms(&[chess()]);
    assert_eq!(window.app.panel().screen(), Some(&Screen::Create));
}

#[test]
fn saved_draft_of_a_provisional_conversation_is_not_added_twice() {
    let mut window = Window::logged_in();
    window.input(Destination::Contact(Contact::Person(person(9)))).type_text("half").wait(1_000);
    let [&Command::Draft { conversation, ref draft }] = window.asked()[..] else { panic!("{:?}", window.cmds) };
    let echo = Delta::Draft { conversation, draft: draft.clone() };
    window.receive(created_with(9)).receive([echo]).receive([streamed(1, BO)]);
    assert_eq!(window.chat().composer.text(), "half");
}

#[test]
fn empty_direct_conversation_is_listed_only_while_the_user_writes_in_it() {
    let count = |window: &mut Window| window.app.sidebar().listed().len();
    let mut window = Window::with_messages(0);
    assert!(window.app.sidebar().is_new_user());
    assert_eq!(count(window.input(Msg::Step(1))), 0);
    assert_eq!(count(window.open(CHAT)), 1);
    assert_eq!(count(window.type_text("hi").input(Msg::Back)), 1);
    assert_eq!(count(window.type_text("")), 0);
}

#[test]
fn member_of_many_conversations_counts_once_towards_the_watch_limit() {
    let group = |index: u64| Summary { conversation: 10 + index, ..summary(&[ME, BO, 100 + index], 0, 0) };
    let mut window = Window::logged_in();
    window.receive((0..200).map(group).map(Delta::Conversation).chain([empty(CHAT)]));
    assert!(window.all_asked().any(|it| matches!(it, Command::Watch(users) if users.len() == ITEMS_PER_REQUEST_MAX)));
}

/// A window in which `u9` has opened the conversation with `u9x`, before the servers have found `u9`.
fn guessing() -> Window {
    let mut window = Window::opened(1);
    window.receive([Delta::Person(Person { username: "u9x".into(), ..person(BO) })]).search("u9").input(Input::Submit);
    window
}

#[test]
fn doubt_is_overruled_only_by_a_second_enter_after_a_pause() {
    let mut window = guessing();
    window.send("a").find_people(&[9]);
    for text in ["", "a\nb", "a\nb", "a\nbc"] {
        assert!(window.wait(100).send(text).sent().is_empty(), "{text}");
    }
    assert!(window.read_question().send("a\nbcd").sent().is_empty(), "the user is still typing");
    assert_eq!(window.written(), Some("a\nbcd\n"), "the next message begins on a new line");
    assert_eq!(window.read_question().send("a\nbcd\n").sent_texts(), ["a\nbcd"]);
    assert_eq!(window.send("next").sent_texts(), ["next"]);
}

#[test]
fn doubt_about_a_conversation_that_was_left_is_reported() {
    let mut window = guessing();
    window.send(VALVE).input(Destination::List).find_people(&[9]);
    assert!(window.app.notice().unwrap().contains("was not sent"));
}

#[test]
fn guess_is_checked_after_a_question_too() {
    let mut window = Window::opened(1);
    window.receive([Delta::Person(Person { username: "u9x".into(), ..person(BO) })]);
    window.input(Screen::Create).fill(Field::Name, "half").search("u9").input(Input::Submit);
    assert!(window.read_question().input(Msg::Confirm).send(VALVE).sent().is_empty());
    assert!(window.find_people(&[9]).sent().is_empty());
}

#[test]
fn room_with_the_name_of_a_person_does_not_get_their_messages() {
    for is_answered_first in [false, true] {
        let mut window = Window::logged_in();
        window.receive([room(Role::Member, RoomSettings { name: "u9".into(), ..lab() })]).search("u9");
        if is_answered_first {
            window.find_people(&[9]).find_rooms(&[]);
        }
        assert!(window.input(Input::Submit).send(VALVE).sent().is_empty());
        assert!(window.find_people(&[9]).sent().is_empty());
    }
}

/// A window in which the user has entered `name` before any search was answered, and is a member of "General Lab".
fn enter_name_beside_general(name: &str) -> Window {
    let mut window = Window::logged_in();
    window.receive([room(Role::Member, RoomSettings { name: "General Lab".into(), ..lab() })]);
    window.search(name).input(Input::Submit);
    window
}

#[test]
fn match_within_a_word_is_not_opened_while_the_name_is_looked_up() {
    let al = Person { username: "al".into(), ..person(9) };
    let found = Ok(Answer::People { people: vec![al], total: 1, stale: false });
    let mut window = enter_name_beside_general("al");
    assert_ne!(window.app.conversation(), Some(CHAT));
    window.send(VALVE).find_rooms(&[]).answer_all(finds_people, &found);
    assert_eq!(window.sent(), [(Target::Account { user: 9, username: "al".into() }, VALVE)]);

    for beginning in ["gen", "la", "*al*"] {
        assert_eq!(enter_name_beside_general(beginning).app.conversation(), Some(CHAT), "{beginning}");
    }
}

#[test]
fn match_within_a_word_opens_once_nobody_has_the_name() {
    let mut window = enter_name_beside_general("al");
    assert_eq!(window.find_rooms(&[]).find_people(&[]).app.conversation(), Some(CHAT));

    window.input(Destination::List).search("ener").find_rooms(&[]).find_people(&[]).input(Input::Submit);
    assert_eq!(window.app.conversation(), Some(CHAT));
}

fn mallory_as(nickname: &str) -> Person {
    Person { nickname: nickname.into(), ..person(66) }
}

#[test]
fn display_name_is_only_a_suggestion() {
    let found = Ok(Answer::People { people: vec![mallory_as("Ann")], total: 1, stale: false });
    let mut window = enter_name("ann");
    assert!(window.send(VALVE).find_rooms(&[]).answer_all(finds_people, &found).sent().is_empty());

    for screen in [Screen::Add, Screen::Forward(vec![1])] {
        let mut window = Window::in_room(Role::Owner);
        window
            .receive([streamed(1, BO)])
            .input(screen)
            .fill(Field::Filter, "ann")
            .submit(Field::Filter)
            .submit(Field::Filter);
        assert!(window.answer_all(finds_people, &found).writes().is_empty());
    }
}

#[test]
fn room_with_the_display_name_of_a_person_does_not_get_their_messages() {
    let mut window = Window::logged_in();
    let ann = Delta::Person(Person { nickname: "Ann Lee".into(), ..person(9) });
    window
        .receive(created_with(9))
        .receive([ann, room(Role::Member, RoomSettings { name: "Ann Lee".into(), ..lab() })]);
    window.search("Ann Lee").find_people(&[]).find_rooms(&[]).input(Input::Submit);
    assert!(window.send(VALVE).sent().is_empty() && window.find_people(&[]).sent().is_empty());

    window.receive([streamed(1, BO)]).input(Screen::Forward(vec![1])).fill(Field::Filter, "Ann Lee").find_people(&[]);
    assert!(window.submit(Field::Filter).read_question().submit(Field::Filter).writes().is_empty());
}
