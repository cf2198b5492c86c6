//! The sections of the list, and its filter.

use super::window::{Window, lab, room_summary};
use crate::app::sidebar::{Input, Listed};
use crate::app::strings;
use crate::command::Command;
use crate::model::tests::{CHAT, ME, read};
use crate::model::{Delta, Role, Section, Summary};

/// An unread direct conversation, and six rooms.
fn window() -> Window {
    let mut window = Window::with_messages(1);
    let room = |conversation| Delta::Conversation(Summary { conversation, ..room_summary(Role::Member, lab()) });
    window.receive((CHAT + 1..=CHAT + 6).map(room));
    window
}

fn titles(window: &Window) -> Vec<&'static str> {
    let title = |row| if let Listed::Section(head) = row { Some(head.title()) } else { None };
    window.app.sidebar().listed().into_iter().filter_map(title).collect()
}

#[test]
fn folded_section_keeps_only_what_is_open_or_unread() {
    let mut window = window();
    assert_eq!(titles(&window), ["Rooms", "People"]);
    let fold = window.app.sidebar().listed()[0].chosen().unwrap();
    assert_eq!(window.input(fold).asked(), [&Command::Fold(Section::Rooms, true)]);

    window.receive([Section::Rooms, Section::People].map(|section| Delta::Record(section.record(true))));
    assert_eq!(window.open(CHAT + 3).app.sidebar().shown_conversations(), [CHAT + 3, CHAT]);
    assert_eq!(window.receive([read(ME, 1)]).app.sidebar().shown_conversations(), [CHAT + 3]);
}

#[test]
fn filter_lists_only_unread_conversations() {
    let mut window = window();
    assert_eq!(window.input(Input::ToggleUnread).app.sidebar().listed(), [Listed::Conversation(CHAT)]);
    assert!(window.receive([read(ME, 1)]).app.sidebar().listed().is_empty());
    assert_eq!(window.app.sidebar().why_empty(), strings::NOTHING_UNREAD.tr());
}
