//! Going from place to place: Back, links, the browser's history, and the questions on the way.

use std::assert_matches;

use wire::v2::{Request, request};

use super::window::{Window, chess, empty, finds_rooms, page};
use crate::app::panel::{self, Field};
use crate::app::{Action, Cmd, Destination, Msg, Place, Question, Route, Screen, Tab, chat, strings};
use crate::command::{Answer, ListedRoom};
use crate::model::tests::{CHAT, person};
use crate::model::{Contact, Delta, Role};

fn link_to(conversation: u64) -> Destination {
    Destination::Route(Box::new(Route { place: Some(Place::of_conversation(conversation)), ..Route::default() }))
}

#[test]
fn search_shortcut_works_on_every_tab() {
    let mut window = Window::opened(1);
    window.input(Destination::Tab(Tab::Settings)).input(Destination::List).input(Destination::Search);
    assert!(window.cmds.contains(&Cmd::FocusSearch));
    assert!(window.app.chat().is_none() && window.app.tab() == Tab::Chats);
}

#[test]
fn back_closes_the_question_then_the_selection_then_the_conversation() {
    let mut window = Window::opened(2);
    window.input(chat::Input::Toggle(1)).choose_in_menu(strings::CLEAR_CONVERSATION_ITEM.tr());
    assert!(window.app.question().is_some());
    assert!(window.input(Msg::Back).app.question().is_none() && window.chat().chat.selecting);
    assert!(!window.input(Msg::Back).chat().chat.selecting);
    assert!(window.input(Msg::Escape).app.chat().is_some(), "Escape does not leave a conversation");
    assert!(window.input(Msg::Back).app.chat().is_none());
}

#[test]
fn each_back_reduces_the_depth_by_one() {
    let mut window = Window::opened(1);
    window.input(Destination::Tab(Tab::Settings)).input(Screen::Blocked).input(Msg::LogOut);
    for depth in (1..=4).rev() {
        assert_eq!(window.app.route().depth(), depth);
        window.input(Msg::Back);
    }
    assert_eq!(window.app.on_top(), None);
}

#[test]
fn history_of_a_browser_restores_each_route() {
    let mut window = Window::in_room(Role::Owner);
    let in_room = window.app.route();
    let members = window.input(Screen::Members).app.route();
    let adding = window.choose("Add people").app.route();
    let settings = window.input(Destination::Tab(Tab::Settings)).app.route();
    for route in [&adding, &members, &in_room, &Route::default(), &adding, &settings] {
        assert_eq!(window.input(Destination::Route(Box::new(route.clone()))).app.route(), *route);
    }
}

#[test]
fn late_reply_to_a_link_does_not_replace_what_the_user_has_opened_since() {
    let moves = || -> [Msg; 6] {
        let settings = Destination::Tab(Tab::Settings);
        [
            Destination::Conversation(CHAT).into(),
            settings.into(),
            Screen::Create.into(),
            link_to(CHAT).into(),
            Msg::Back,
            Msg::Escape,
        ]
    };
    for is_synced in [false, true] {
        for next in moves() {
            let mut window = Window::with_messages(1);
            window.receive([Delta::Cursor { cursor: 1, synced: is_synced }]).input(link_to(chess().conversation));
            let shown = window.input(next).app.route();
            window.receive([Delta::Cursor { cursor: 2, synced: true }]).find_rooms(&[chess()]);
            assert_eq!(window.app.route(), shown);
        }
    }
}

#[test]
fn link_opens_a_conversation_that_arrives_before_the_reply() {
    let mut window = Window::logged_in();
    window.input(link_to(CHAT)).receive([empty(CHAT)]).find_rooms(&[chess()]);
    assert_eq!(window.app.conversation(), Some(CHAT));
    assert_eq!(window.app.notice(), None);
}

#[test]
fn link_finds_a_room_on_a_later_page_of_the_directory() {
    let another = ListedRoom { conversation: CHAT, ..chess() };
    let mut window = Window::logged_in();
    window.input(link_to(chess().conversation)).answer(finds_rooms, Ok(Answer::Rooms(page(vec![another], true))));
    assert_matches!(window.reads()[..], [Request::Rooms(request::Rooms { skip: 1, .. })]);
    assert_eq!(window.find_rooms(&[chess()]).app.window_title(), "chess – Samira");
}

#[test]
fn search_for_the_room_of_a_link_is_bounded() {
    let others = vec![ListedRoom { conversation: CHAT, ..chess() }; 200];
    let mut window = Window::logged_in();
    window.input(link_to(chess().conversation));
    for _ in 0..=50 {
        window.answer(finds_rooms, Ok(Answer::Rooms(page(others.clone(), true))));
    }
    assert!(window.reads().is_empty());
    assert_eq!(window.app.notice(), Some(strings::CONVERSATION_HIDDEN.tr()));
}

#[test]
fn link_in_a_message_leaves_the_composer_at_once() {
    let mut window = Window::opened(1);
    window.app.server = "lab.example".into();
    window.input(Action::OpenUrl(format!("https://lab.example/?c={}", chess().conversation)));
    assert!(window.app.chat().is_none(), "keys must not go to one conversation now and to another after the reply");
}

#[test]
fn every_way_out_of_a_form_with_input_asks_first() {
    let ways = || -> [Msg; 10] {
        [
            Msg::Escape,
            Msg::Step(0),
            panel::Input::Close.into(),
            Destination::List.into(),
            Destination::Conversation(CHAT).into(),
            Destination::Contact(Contact::Person(person(9))).into(),
            Destination::SearchMessages("key".into()).into(),
            Destination::Tab(Tab::Settings).into(),
            Destination::Route(Box::default()).into(),
            Screen::Help.into(),
        ]
    };
    for (screen, field) in
        [(Screen::RoomSettings, Field::Topic), (Screen::Create, Field::Name), (Screen::Profile, Field::Status)]
    {
        for way in ways() {
            let mut window = Window::in_room(Role::Owner);
            window.input(screen.clone()).fill(field, "half a thought").input(way);
            assert_matches!(window.app.question(), Some(Question::DiscardInput { .. }), "{screen:?}");
            assert!(window.form().fields.iter().any(|field| field.value == "half a thought"));
            assert!(window.submit(field).writes().is_empty(), "Enter belongs to the question");
            assert!(window.read_question().input(Msg::Confirm).writes().is_empty());
            assert_ne!(window.app.panel().screen(), Some(&screen));
        }
    }
}

#[test]
fn saving_on_the_way_out_goes_on_unless_the_input_is_invalid() {
    for (name, is_saved) in [("Workshop", true), ("", false)] {
        let mut window = Window::in_room(Role::Owner);
        window.input(Screen::RoomSettings).fill(Field::Name, name).input(Destination::List).input(Msg::Save);
        assert_eq!(window.writes().len(), usize::from(is_saved));
        assert_eq!(window.app.panel().is_open(), !is_saved);
    }
}

#[test]
fn quitting_asks_only_if_something_would_be_lost() {
    let mut window = Window::opened(1);
    assert!(window.type_text("a draft is on disk").input(Msg::Quit).store_drafts().has_quit());
    window.input(Screen::Create).fill(Field::Name, "Workshop");
    assert!(!window.input(Msg::Quit).cmds.contains(&Cmd::Quit) && window.app.would_lose_input());
    assert!(window.read_question().input(Msg::Confirm).cmds.contains(&Cmd::Quit));
}

#[test]
fn press_on_a_page_that_was_left_does_nothing() {
    let mut window = Window::in_room(Role::Owner);
    let old_form = window.input(Screen::Members).form();
    window.input(Screen::Help);
    for press in old_form.rows.into_iter().filter_map(|row| row.press) {
        assert_eq!(window.input(press).app.panel().screen(), Some(&Screen::Help));
    }
}
