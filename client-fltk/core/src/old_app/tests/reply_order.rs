//! Tests of replies that are late or out of order, as docs/wire.md allows under "Ordering".

use super::*;
use crate::admin::Page;
use crate::command::ListedRoom;
use crate::model::{Role, RoomSettings};
use crate::old_app::panel::{Input, Screen};

const CHESS: u64 = CHAT + 7;

/// Handles an input, and returns the purposes of the requests whose answers matter.
fn ask<const N: usize>(app: &mut App, msg: Msg) -> [Purpose; N] {
    let purposes = update(app, msg, NOW).into_iter().filter_map(|cmd| match cmd {
        Cmd::Ask(_, purpose) if purpose != Purpose::Nothing => Some(purpose),
        _ => None,
    });
    Vec::from_iter(purposes).try_into().unwrap()
}

fn answer(app: &mut App, purpose: Purpose, answer: Answer) {
    update(app, Msg::Answered(purpose, Ok(answer)), NOW);
}

fn room(conversation: u64, more: bool) -> Answer {
    let settings = RoomSettings { name: "chess".into(), ..RoomSettings::default() };
    Answer::Rooms(Page { items: vec![ListedRoom { conversation, settings, role: Role::Out }], more, stale: false })
}

fn people(users: &[u64], total: u64) -> Answer {
    Answer::People { people: users.iter().copied().map(person).collect(), total, stale: false }
}

fn link_to(conversation: u64) -> Msg {
    Msg::Navigate(Box::new(route::Route { place: Some((conversation, None)), ..Default::default() }))
}

#[test]
fn enter_in_the_search_field_chooses_the_room_whichever_reply_is_first() {
    for found in [&[][..], &[9]] {
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let mut app = app();
            let [of_rooms, of_people] = ask(&mut app, Msg::Search("ches".into()));
            for step in order {
                match step {
                    0 => _ = update(&mut app, Msg::SubmitSearch, NOW),
                    1 => answer(&mut app, of_rooms.clone(), room(CHESS, false)),
                    _ => answer(&mut app, of_people.clone(), people(found, found.len() as u64)),
                }
            }
            assert_eq!(app.window_title(), "chess – Samira", "{found:?} {order:?}");
        }
    }
}

#[test]
fn people_are_listed_if_the_search_for_rooms_fails() {
    let mut app = app();
    let [of_rooms, of_people] = ask(&mut app, Msg::Search("u9".into()));
    answer(&mut app, of_people, people(&[9], 1));
    update(&mut app, Msg::Answered(of_rooms, Err(Failure::Unknown)), NOW);
    assert!(app.listed().contains(&Listed::Person(&person(9))));
}

#[test]
fn double_click_on_show_more_fetches_the_page_once() {
    let mut app = app();
    let [first] = ask(&mut app, Msg::Tab(Tab::People));
    answer(&mut app, first, people(&[7], 3));
    let [second] = ask(&mut app, Msg::MorePeople);
    let [] = ask(&mut app, Msg::MorePeople);
    answer(&mut app, second, people(&[8], 3));
    let [_] = ask(&mut app, Msg::MorePeople);
}

#[test]
fn person_who_was_chosen_last_is_opened() {
    for order in [[0, 1], [1, 0]] {
        let mut app = app();
        let asked = ["cy", "di"].map(|name| ask::<1>(&mut app, Msg::OpenPerson(name.into())));
        for at in order {
            receive(&mut app, vec![empty(CHAT + at)]);
            answer(&mut app, asked[at as usize][0].clone(), Answer::Opened(CHAT + at));
        }
        assert_eq!(app.chat.map(|chat| chat.id), Some(CHAT + 1), "{order:?}");
    }
}

#[test]
fn late_reply_does_not_replace_what_the_user_has_opened_since() {
    let to_person = || (Msg::OpenPerson("cy".into()), Answer::Opened(CHESS));
    let to_room = || (link_to(CHESS), room(CHESS, false));
    let moves = || [Msg::Open(CHAT), Msg::Tab(Tab::Settings), Msg::Panel(Input::Show(Screen::Create)), link_to(CHAT)];
    for (next, (request, reply)) in [to_person, to_room].into_iter().flat_map(|to| moves().map(|next| (next, to()))) {
        let mut app = with_messages(1);
        let [purpose] = ask(&mut app, request);
        update(&mut app, next, NOW);
        let shown = route::Route::of(&app);
        answer(&mut app, purpose, reply);
        assert_eq!(route::Route::of(&app), shown);
    }
}

#[test]
fn link_opens_a_conversation_that_arrives_before_the_reply() {
    let mut app = app();
    let [purpose] = ask(&mut app, link_to(CHAT));
    receive(&mut app, vec![empty(CHAT)]);
    answer(&mut app, purpose, room(CHESS, false));
    assert_eq!((app.chat.map(|chat| chat.id), app.notice), (Some(CHAT), None));
}

#[test]
fn link_finds_a_room_on_a_later_page_of_the_directory() {
    let mut app = app();
    update(&mut app, Msg::Tab(Tab::People), NOW);
    let [first] = ask(&mut app, link_to(CHESS));
    let cmds = update(&mut app, Msg::Answered(first, Ok(room(CHAT, true))), NOW);
    assert!(matches!(reads(&cmds)[..], [Request::Rooms(request::Rooms { skip: 1, .. })]));
    let Cmd::Ask(_, second) = &cmds[0] else { panic!("{cmds:?}") };
    answer(&mut app, second.clone(), room(CHESS, false));
    assert_eq!(app.window_title(), "chess – Samira");
}

#[test]
fn typing_cancels_a_link_that_waits_for_its_reply() {
    let mut app = opened(1);
    app.wanted = "lab.example".into();
    let [purpose] = ask(&mut app, Msg::OpenUrl(format!("https://lab.example/?c={CHESS}")));
    update(&mut app, typed("the door code is"), NOW);
    receive(&mut app, vec![empty(CHESS)]);
    answer(&mut app, purpose, room(CHESS, false));
    assert_eq!(app.chat.map(|chat| chat.id), Some(CHAT));
}

#[test]
fn search_does_not_wait_for_the_previous_server() {
    let mut app = app();
    update(&mut app, Msg::Search("ches".into()), NOW);
    update(&mut app, Msg::Connect("lab.example".into()), NOW);
    assert!(!app.search.is_waiting());
}
