//! Forwarding a message.

use wire::v2::Code;

use super::chat::notice;
use super::window::{Window, account, finds_people, people, refused};
use crate::app::chat::{Input, RowId};
use crate::app::panel::{Field, RowKind};
use crate::app::{Msg, Screen, strings};
use crate::command::Command;
use crate::model::tests::{BO, CHAT};
use crate::model::{Act, Delta, Forwarding, Outgoing, References, Refusal, Write, WriteState};

fn forwarding() -> Window {
    let mut window = Window::opened(1);
    window.input(Screen::Forward(vec![1])).find_people(&[BO, 7, 9, 90]);
    window
}

fn forward_to(user: u64) -> Command {
    forward_of(1, user)
}

fn forward_of(number: u64, user: u64) -> Command {
    Command::Write(Write::forward(account(user), (CHAT, number), format!("text {number}").into()))
}

fn listed(window: &Window) -> Vec<String> {
    window
        .form()
        .rows
        .into_iter()
        .filter(|row| matches!(row.kind, RowKind::Entry { .. }))
        .map(|row| row.label)
        .collect()
}

#[test]
fn name_and_two_enters_reach_only_that_person_however_late_the_reply_is() {
    let mut window = Window::opened(1);
    let unfiltered = window.input(Screen::Forward(vec![1])).hold(finds_people);
    window.fill(Field::Filter, "u9").input(Msg::Answered(unfiltered, people(&[7, 8], 2)));
    assert!(window.submit(Field::Filter).submit(Field::Filter).writes().is_empty());
    assert_eq!(window.find_people(&[90, 9]).writes(), [&forward_to(9)]);
    assert_eq!(listed(&window), ["U9"], "the panel shows who has got it");
}

#[test]
fn part_of_a_name_is_never_sent_to_unseen() {
    let mut window = Window::opened(1);
    window.input(Screen::Forward(vec![1])).fill(Field::Filter, "u9").submit(Field::Filter).submit(Field::Filter);
    assert!(window.find_people(&[90]).writes().is_empty());
    assert_eq!(window.app.notice(), Some("Nobody has the username “u9”."));
}

#[test]
fn list_never_offers_somebody_who_does_not_match() {
    let mut window = forwarding();
    assert_eq!(listed(window.fill(Field::Filter, "u9")), ["U9", "U90"]);
    assert!(listed(window.fill(Field::Filter, "zoe")).is_empty());
}

#[test]
fn comment_follows_the_message_to_each_recipient() {
    let mut window = forwarding();
    window.choose("U2").fill(Field::Filter, "u9").choose("U90").fill(Field::Message, " see this ");
    assert!(window.writes().is_empty() && window.labels().iter().any(|label| label.starts_with("To: ")));
    let references = References { forwarding: Some(Forwarding::Comment { copies: 1 }), ..References::default() };
    let comment_to = |user| {
        Command::Write(Write::Send { to: account(user), text: "see this".into(), references: references.clone() })
    };
    assert_eq!(window.choose("Send").writes(), [&forward_to(BO), &comment_to(BO), &forward_to(90), &comment_to(90)]);
}

#[test]
fn refusal_is_shown_on_the_page_or_as_a_notice_once_that_is_closed() {
    let refusal = || refused(Code::NotAllowed, "you are blocked");
    assert!(forwarding().choose("U2").choose("Send").answer_write(refusal()).has("You are blocked."));
    let mut window = forwarding();
    let Command::Write(write) = forward_to(BO) else { unreachable!() };
    let queued = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 1, state: WriteState::Queued });
    window.choose("U2").choose("Send").choose("Done").receive([queued]);
    assert_eq!(window.chat().label(RowId::Outgoing(1)), Some(strings::FORWARDED.tr()));

    let state = WriteState::Refused(Refusal { code: Code::NotAllowed, text: "you are blocked".into() });
    window.receive([Delta::WriteState { key: 1, seq: 0, state }]).answer_write(refusal());
    assert_eq!(window.app.notice(), Some("Not forwarded to U2. You are blocked."));
}

#[test]
fn selection_is_forwarded_in_order_without_its_notices() {
    let mut window = Window::opened(3);
    window.receive([notice(4, Act::Created)]).input(Input::Toggle(4)).input(Input::ForwardSelected);
    assert_eq!(window.app.notice(), Some(strings::NOTHING_TO_FORWARD.tr()));

    window.input(Input::Toggle(3)).input(Input::Toggle(1)).input(Input::ForwardSelected).find_people(&[BO]);
    assert_eq!([1, 2, 3].map(|number| window.app.is_marked(RowId::Message(number))), [true, false, true]);
    assert_eq!(window.choose("U2").choose("Send").writes(), [&forward_to(BO), &forward_of(3, BO)]);
}

#[test]
fn selection_that_is_too_large_to_forward_stays_selected() {
    let mut window = Window::opened(51);
    for number in 1..=51 {
        window.input(Input::Toggle(number));
    }
    assert!(window.input(Input::ForwardSelected).app.notice().is_some() && !window.app.panel().is_open());
    assert_eq!(window.chat().chat.selected.len(), 51);
}
