//! The meeting URL, and the policy of calls.

use super::administration::at;
use super::window::{Window, lab, room, secret};
use crate::admin::{Policy, Setting};
use crate::app::cache::ask_policy;
use crate::app::panel::Field;
use crate::app::{Action, Cmd, Msg, strings};
use crate::command::{Answer, Command};
use crate::model::tests::CHAT;
use crate::model::{Role, RoomSettings};

const URL: &str = "https://meet.example.org/{id}";

/// A policy with a meeting URL, under which calls are off.
fn with_url(url: &str) -> Policy {
    Policy { meeting_url: url.to_owned(), ..Policy::default() }
}

fn opened_urls(window: &Window) -> Vec<&str> {
    window.cmds.iter().filter_map(|cmd| if let Cmd::OpenUrl(url) = cmd { Some(url.as_str()) } else { None }).collect()
}

fn asks_for_policy(window: &Window) -> bool {
    window.all_asked().any(|command| *command == ask_policy())
}

/// An administrator on the policy page.
fn at_policy(policy: Policy) -> Window {
    let mut window = at("Policy");
    window.answer_all(|command| *command == ask_policy(), &Ok(Answer::Policy(policy)));
    window
}

#[test]
fn meeting_is_posted_and_opened_under_a_random_name_and_the_draft_stays() {
    let mut window = Window::opened(1);
    window.set_policy(with_url(URL)).type_text("unfinished").choose_in_menu(strings::START_MEETING.tr());

    let url = format!("https://meet.example.org/{}", secret().as_str());
    assert_eq!(window.sent(), [(window.app.model.target(CHAT), &*format!("📹 Join the meeting: {url}"))]);
    assert_eq!(opened_urls(&window), [url]);
    assert_eq!(window.written(), None);
}

#[test]
fn double_click_starts_one_meeting() {
    let mut window = Window::opened(1);
    window.set_policy(with_url(URL));
    let mut click_after = |ms| {
        let button = window.wait(ms).app.meeting_button().unwrap();
        window.input(button);
        (window.sent().len(), opened_urls(&window).len())
    };
    assert_eq!(click_after(0), (1, 1));
    assert_eq!(click_after(300), (0, 0));
    assert_eq!(click_after(5_000), (1, 1));
}

#[test]
fn meeting_needs_a_valid_url_and_the_right_to_write() {
    let mut window = Window::in_room(Role::Member);
    for url in ["", "javascript:alert(1)", "file:///etc/passwd"] {
        assert!(window.set_policy(with_url(url)).app.meeting_button().is_none(), "{url}");
    }
    assert!(window.set_policy(with_url(URL)).app.meeting_button().is_some());

    // The button may still be on the screen when the room changes.
    window.receive([room(Role::Member, RoomSettings { announce: true, changed: 99, ..lab() })]);
    assert!(window.app.meeting_button().is_none());
    window.input(Action::StartMeeting(CHAT));
    assert!(window.sent().is_empty() && opened_urls(&window).is_empty());
}

#[test]
fn policy_is_fetched_again_each_minute_while_the_window_is_in_use() {
    let mut window = Window::opened(1);
    assert!(!asks_for_policy(window.wait(59_999)));
    assert!(asks_for_policy(window.wait(1)));
    window.answer(|command| *command == ask_policy(), Ok(Answer::Policy(with_url(URL))));
    assert!(window.app.meeting_button().is_some());

    assert!(!asks_for_policy(window.input(Msg::Focus(false)).wait(3_600_000)));
    assert!(asks_for_policy(window.input(Msg::Focus(true))));
}

#[test]
fn administrator_sets_and_removes_the_meeting_url() {
    let mut window = at_policy(Policy::default());
    window.choose(strings::MEETING_URL.tr()).fill(Field::Url, "meet.example.org").submit(Field::Url);
    assert_eq!(window.status(), "The link must begin with https:// or http://.");
    assert!(window.writes().is_empty());

    window.fill(Field::Url, &format!(" {URL} ")).submit(Field::Url);
    assert_eq!(window.writes(), [&Command::set_meeting_url(URL)]);
    assert_eq!(window.answer_write(Ok(Answer::Done)).status(), strings::SAVED.tr());

    let mut window = at_policy(with_url(URL));
    window.choose(strings::MEETING_URL.tr()).fill(Field::Url, "").submit(Field::Url);
    assert_eq!(window.writes(), [&Command::set_meeting_url("")]);
}

#[test]
fn administrator_is_told_that_limiting_direct_messages_turns_calls_off() {
    let mut window = at_policy(Policy { calls: 1, ..Policy::default() });
    assert!(!window.has(strings::CALLS_OFF_WITH_DIRECT_MESSAGES.tr()));
    assert_eq!(window.choose(strings::ALLOW_CALLS.tr()).writes(), [&Command::set_policy(Setting::Calls, 0)]);
    assert_eq!(window.answer_write(Ok(Answer::Done)).status(), strings::SAVED.tr());

    window.choose(strings::LIMIT_DIRECT_MESSAGES.tr()).answer_write(Ok(Answer::Done));
    assert_eq!(window.status(), strings::DIRECT_MESSAGES_LIMITED.tr());

    let mut window = at_policy(Policy { calls: 0, direct_messages: 1, ..Policy::default() });
    assert!(window.has(strings::CALLS_OFF_WITH_DIRECT_MESSAGES.tr()));
    window.choose(strings::ALLOW_CALLS.tr()).answer_write(Ok(Answer::Done));
    assert_eq!(window.status(), strings::CALLS_STILL_OFF.tr());
}
