//! The bar for the newest pinned message.

use wire::v2::event::{OwnedAnnotated, OwnedEdited};

use super::chat::block_bo;
use super::window::{Window, disconnected, finds_newest_pin, found, lab, link, offline, pushed, room_summary};
use crate::app::{Destination, Msg};
use crate::model::tests::{BO, CHAT, ME, message, streamed};
use crate::model::{Delta, Details, LinkState, Message, Revision, Role, Summary};

/// Number of a pinned message that is not in memory.
const OLD: u64 = 7;

fn pinned(number: u64, sender: u64) -> Message {
    Message { details: Details { pinned: true, ..Details::default() }.boxed(), ..message(number, sender) }
}

fn set_pinned(number: u64, pinned: bool) -> Delta {
    let id = 1_000 + u64::from(!pinned);
    let annotated = OwnedAnnotated { id, conversation: CHAT, number, pinned, ..OwnedAnnotated::default() };
    Delta::Revised { conversation: CHAT, revision: Revision::Annotated(annotated) }
}

/// A room with 100 messages, none of which is in memory. The search for its pin is not answered yet.
fn searching() -> Window {
    let mut window = Window::logged_in();
    window.receive([Delta::Conversation(Summary { last_number: 100, ..room_summary(Role::Member, lab()) })]).open(CHAT);
    window
}

fn with_old_pin() -> Window {
    let mut window = searching();
    window.answer(finds_newest_pin, found([pinned(OLD, BO)]));
    window
}

fn bar(window: &Window) -> Option<String> {
    window.chat().pin_bar().map(|bar| bar.text)
}

#[test]
fn bar_shows_the_newest_pin_and_jumps_to_it() {
    let mut window = with_old_pin();
    assert_eq!(window.chat().pin_bar().unwrap().jump, Destination::Message { conversation: CHAT, number: OLD }.into());
    assert_eq!(bar(window.receive([streamed(101, BO), set_pinned(101, true)])).unwrap(), "text 101");
    assert_eq!(bar(window.receive([set_pinned(101, false)])).unwrap(), "text 7");
    assert_eq!(bar(window.receive([streamed(102, BO)]).input(Destination::Thread(102))), None);
}

#[test]
fn pin_disappears_without_waiting_for_a_server() {
    let deleted = Delta::Deleted { conversation: CHAT, number: OLD };
    let cleared = Delta::Cleared { conversation: CHAT, upto: OLD };
    for delta in [set_pinned(OLD, false), deleted, cleared, block_bo(true)] {
        assert_eq!(bar(with_old_pin().receive([delta.clone()])), None, "{delta:?}");
    }
}

#[test]
fn pin_of_a_blocked_user_gives_way_to_an_older_one() {
    let mut window = searching();
    window.receive([pushed(pinned(101, ME)), pushed(pinned(102, BO)), block_bo(true)]);
    assert_eq!(bar(&window).unwrap(), "text 101");
}

#[test]
fn change_of_an_older_pin_causes_no_search() {
    assert!(!with_old_pin().receive([set_pinned(OLD - 1, true)]).all_asked().any(finds_newest_pin));
}

#[test]
fn edited_pin_is_fetched_again() {
    let edit = OwnedEdited { id: 1_000, conversation: CHAT, number: OLD, sender: BO, ..OwnedEdited::default() };
    let mut window = with_old_pin();
    window.receive([Delta::Revised { conversation: CHAT, revision: Revision::Edited(edit) }]);
    window.answer(finds_newest_pin, found([Message { text: "new".into(), ..pinned(OLD, BO) }]));
    assert_eq!(bar(&window).unwrap(), "new");
}

#[test]
fn overtaken_reply_does_not_bring_back_a_deleted_pin() {
    let mut window = searching();
    let overtaken = window.hold(finds_newest_pin);
    window.receive([Delta::Deleted { conversation: CHAT, number: OLD }]);
    assert_eq!(bar(window.input(Msg::Answered(overtaken, found([pinned(OLD, BO)])))), None);
}

#[test]
fn pin_is_searched_only_with_a_server() {
    let mut window = searching();
    window.receive([disconnected()]).answer(finds_newest_pin, offline()).input(Destination::List).open(CHAT);
    assert!(!window.all_asked().any(finds_newest_pin));
    window.receive([link(LinkState::Online)]).answer(finds_newest_pin, found([pinned(OLD, BO)]));
    assert_eq!(bar(&window).unwrap(), "text 7");
}
