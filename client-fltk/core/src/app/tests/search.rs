//! The search for messages.

use std::assert_matches;

use wire::v2::Request;

use super::window::{Window, finds_people};
use crate::app::Destination;
use crate::app::panel::{Field, RowKind};
use crate::command::Answer;
use crate::model::tests::{BO, CHAT, ME, message, person};
use crate::model::{Message, Person, Role};

fn search(typed: &str) -> Window {
    let mut window = Window::in_room(Role::Member);
    window.input(Destination::SearchMessages("".into())).fill(Field::Filter, typed);
    window
}

/// The pattern, sender and conversation of the only read, if that is a search.
fn asked(window: &Window) -> Option<(&str, u64, u64)> {
    let [Request::Search(ref search)] = window.reads()[..] else { return None };
    Some((search.pattern, search.sender, search.conversation))
}

#[test]
fn sender_whom_the_device_does_not_know_is_looked_up() {
    let mut window = search("key from:u7");
    assert_eq!(window.status(), "");
    assert_eq!(asked(window.find_people(&[70, 7])), Some(("key", 7, 0)));
    assert!(window.fill(Field::Filter, "key from:u8").find_people(&[80]).reads().is_empty());
    assert!(window.status().contains("u8"));
}

#[test]
fn sender_is_found_by_a_part_of_the_name_that_only_one_person_has() {
    let named = |user, nickname: &str| Person { nickname: nickname.into(), ..person(user) };
    let found = |people: Vec<Person>| Ok(Answer::People { total: people.len() as u64, people, stale: false });
    for typed in ["Jürgen", "jurgen", "MÜLLER"] {
        let mut window = search(&format!("key from:{typed}"));
        window.answer(finds_people, found(vec![named(7, "Jürgen Müller"), named(8, "Jürgensen")]));
        assert_eq!(asked(&window), Some(("key", 7, 0)), "{typed}");
    }
    let mut window = search("from:Jürgen");
    window.answer(finds_people, found(vec![named(7, "Jürgen Müller"), named(8, "Jürgen Roth")]));
    assert!(window.reads().is_empty() && window.status().contains("Jürgen"));
}

#[test]
fn filters_are_understood_as_a_phone_types_them() {
    assert_eq!(asked(&search("From:me in:“Lab” “a from:b” on: db1")), Some(("“a from:b” db1", ME, CHAT)));
}

#[test]
fn filter_that_cannot_work_is_explained() {
    assert_eq!(search("key from:").status(), "");
    assert!(search("key from: u2").status().contains("leave out the space"));
    assert_eq!(search("from:me from:u2").status(), "A search can name only one sender.");
}

#[test]
fn hit_shows_its_year_and_no_marks() {
    let text = format!("{} the **key**", "word ".repeat(300));
    let hits = vec![(CHAT, Message { text: text.into(), time_ms: 1_720_000_000_000, ..message(1, BO) })];
    let found = Answer::Found { hits, before: 0, indexing: 0, stale: false, is_local: false };
    let row = search("key").answer_last(Ok(found)).form().rows.remove(0);
    assert!(row.label.contains("July 2024"), "{}", row.label);
    assert_matches!(row.kind, RowKind::Hit { text, .. } if text.ends_with("word the key"));
}
