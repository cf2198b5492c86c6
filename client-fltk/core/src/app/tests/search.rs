//! The search for messages.

use std::assert_matches;

use wire::v2::Request;

use super::window::{Window, finds_people, lab, room_summary};
use crate::app::panel::{Field, RowKind};
use crate::app::{Cmd, Destination, Screen};
use crate::command::Answer;
use crate::model::tests::{BO, CHAT, ME, message, person};
use crate::model::{Attachment, Blob, Delta, Details, Message, Person, References, Role, RoomSettings, Summary};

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
    let row = search("key").answer_last(Ok(found)).form().rows.pop().unwrap();
    assert!(row.label.contains("July 2024"), "{}", row.label);
    assert_matches!(row.kind, RowKind::Hit { text, .. } if text.ends_with("word the key"));
}

#[test]
fn pickers_write_the_filters_that_could_be_typed() {
    let mut window = search("key");
    window.choose("Conversation").choose("Lab");
    assert_eq!(asked(&window), Some(("key", 0, CHAT)));
    window.choose("Sender").find_people(&[BO]).choose("U2");
    assert_eq!(asked(&window), Some(("key", BO, CHAT)));
    window.choose("Date").choose("Last 7 days");
    assert_matches!(window.reads()[..], [Request::Search(ref search)] if search.since_ms > 0 && search.until_ms == 0);
    assert!(window.form().fields[0].value.starts_with("key in:Lab from:u2 after:"), "{:?}", window.form().fields);
}

#[test]
fn picked_conversation_is_searched_although_another_has_its_title() {
    let mut window = search("key");
    let room = RoomSettings { name: "“Lab”".into(), ..lab() };
    window.receive([Delta::Conversation(Summary { conversation: CHAT + 1, ..room_summary(Role::Member, room) })]);
    assert_eq!(asked(window.choose("Conversation").choose("“Lab”")), Some(("key", 0, CHAT + 1)));
    assert_eq!(asked(window.choose("Conversation").choose("Conversation").choose("Lab")), Some(("key", 0, CHAT)));
}

/// An answer with a photo in message 1 and a table in message 2.
fn found_files() -> Answer {
    let blob = |file| Blob { file, size: 5, ..Blob::default() };
    let table = Attachment { name: "marks.csv".into(), content: blob(1), ..Attachment::default() };
    let photo = Attachment {
        name: "a.jpg".into(),
        content: blob(2),
        preview: Some(blob(3)),
        width: 4,
        height: 3,
        ..table.clone()
    };
    let hits = [(2, table), (1, photo)].map(|(number, file)| {
        let references = References { files: vec![file], ..References::default() };
        let text = references.text_with("").into();
        (CHAT, Message { text, details: Details { references, ..Details::default() }.boxed(), ..message(number, BO) })
    });
    Answer::Found { hits: hits.into(), before: 0, indexing: 0, stale: false, is_local: false }
}

#[test]
fn file_that_a_search_finds_is_shown_as_a_file() {
    let rows = search("marks").answer_last(Ok(found_files())).form().rows;
    assert!(rows.iter().any(|row| matches!(&row.kind, RowKind::File(card) if card.name == "marks.csv")));
    assert!(!rows.iter().any(|row| matches!(&row.kind, RowKind::Hit { text, .. } if text.contains('['))));
}

#[test]
fn files_have_a_grid_a_filter_and_a_way_to_their_message() {
    let mut window = Window::opened(2);
    let kinds = |window: &Window| {
        let count = |is_kind: fn(&RowKind) -> bool| window.form().rows.iter().filter(|row| is_kind(&row.kind)).count();
        (count(|kind| matches!(kind, RowKind::Thumbnail(_))), count(|kind| matches!(kind, RowKind::File(_))))
    };
    assert_eq!(kinds(window.input(Screen::Files).answer_last(Ok(found_files()))), (1, 1));
    assert_eq!(kinds(window.choose("Other files")), (0, 1));
    assert_eq!(kinds(window.choose("Pictures")), (1, 0));

    let show = window.choose("a.jpg").app.gallery().show_in_conversation().unwrap();
    assert!(window.input(show).cmds.contains(&Cmd::ShowMessage(1)));
    assert!(window.app.gallery().viewed().is_none());
}
