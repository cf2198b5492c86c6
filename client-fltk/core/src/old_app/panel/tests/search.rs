//! The search for messages.

use wire::v2::Request;

use super::super::RowKind;
use super::*;
use crate::old_app::tests::reads;

fn search(typed: &str) -> (App, Vec<Cmd>) {
    let mut app = in_room(Role::Member);
    update(&mut app, Msg::SearchMessages(None), NOW);
    let cmds = type_in(&mut app, Field::Filter, typed);
    (app, cmds)
}

/// The pattern, sender and conversation of the only command, if that is a search.
fn asked(cmds: &[Cmd]) -> Option<(&str, u64, u64)> {
    let [Request::Search(ref search)] = reads(cmds)[..] else { return None };
    Some((search.pattern, search.sender, search.conversation))
}

#[test]
fn sender_whom_the_device_does_not_know_is_looked_up() {
    let (mut app, cmds) = search("key from:u7");
    assert_eq!(status(&app), None);
    assert_eq!(asked(&answer(&mut app, &cmds, people(&[70, 7]))), Some(("key", 7, 0)));

    let cmds = type_in(&mut app, Field::Filter, "key from:u8");
    assert!(answer(&mut app, &cmds, people(&[80])).is_empty());
    assert!(status(&app).unwrap().contains("u8"));
}

#[test]
fn filters_are_understood_as_a_phone_types_them() {
    assert_eq!(asked(&search("From:me in:“Lab” “a from:b” on: db1").1), Some(("“a from:b” db1", ME, CHAT)));
}

#[test]
fn hit_shows_its_year_and_no_marks() {
    let (mut app, cmds) = search("key");
    let text = format!("{} the **key**", "word ".repeat(300));
    let hits = vec![(CHAT, Message { text: text.into(), time_ms: 1_720_000_000_000, ..message(1, BO) })];
    answer(&mut app, &cmds, Ok(Answer::Found { hits, before: 0, indexing: 0, stale: false, is_local: false }));
    let row = form(&app).unwrap().rows.remove(0);
    assert!(row.label.contains("July 2024"), "{}", row.label);
    assert!(matches!(row.kind, RowKind::Hit { text, .. } if text.ends_with("word the key")));
}
