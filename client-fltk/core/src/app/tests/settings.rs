//! The settings page.

use std::assert_matches;

use wire::v2::{Code, Request};

use super::window::{Window, disconnected, link, offline, refused};
use crate::app::settings::{Input, PasswordForm, Setting, Settings};
use crate::app::{Cmd, Destination, Msg, Page, Question, Screen, Tab, strings};
use crate::command::{Answer, Command, ListedDevice, Lost};
use crate::model::{Delta, LinkState};

fn in_settings() -> Window {
    let mut window = Window::logged_in();
    window.input(Destination::Tab(Tab::Settings));
    window
}

fn settings(window: &Window) -> &Settings {
    window.app.settings().unwrap()
}

fn lists_devices(command: &Command) -> bool {
    *command == Command::devices()
}

fn devices(ids: &[u64]) -> Answer {
    Answer::Devices(ids.iter().map(|&device| ListedDevice { device, ..ListedDevice::default() }).collect())
}

#[test]
fn view_limit_is_checked_and_its_result_is_shown() {
    let mut window = in_settings();
    for wrong in ["0", "x", "100001"] {
        assert!(window.input(Input::TypeViewLimit(wrong.into())).input(Input::SaveViewLimit).asked().is_empty());
        assert!(settings(&window).under(Setting::ViewLimit).is_some_and(|(is_success, _)| !is_success), "{wrong}");
    }
    window.input(Input::TypeViewLimit(" 12 ".into())).input(Input::SaveViewLimit);
    assert_eq!(window.asked(), [&Command::view_limit(12)]);
    window.answer_write(Ok(Answer::Done));
    assert_eq!(settings(&window).under(Setting::ViewLimit), Some((true, "Saved.")));
}

#[test]
fn password_is_checked_and_a_refusal_is_shown() {
    let change =
        |[old, new, again]: [&str; 3]| Input::ChangePassword { old: old.into(), new: new.into(), again: again.into() };
    let mut window = in_settings();
    for wrong in [["", "long enough", "long enough"], ["a", "", ""], ["a", "long enough", "different"]] {
        assert!(window.input(change(wrong)).asked().is_empty());
    }
    window.input(change(["a", "long enough", "long enough"])).answer_last(refused(Code::WrongPassword, "no"));
    assert_eq!(settings(&window).under(Setting::Password), Some((false, "Incorrect password.")));
}

#[test]
fn password_form_opens_on_request_and_stays_until_its_reply() {
    let mut window = in_settings();
    assert_eq!(settings(&window).password_form(), None);
    window.input(Input::Toggle(PasswordForm::Change));
    window.input(Input::ChangePassword { old: "a".into(), new: "long enough".into(), again: "long enough".into() });
    window.input(Input::Toggle(PasswordForm::DeleteAccount));
    assert_eq!(settings(&window).password_form(), Some(PasswordForm::Change));
    window.answer(|command| matches!(command, Command::ChangePassword { .. }), Ok(Answer::Done));
    assert_eq!(settings(&window).password_form(), None);
}

#[test]
fn account_is_deleted_only_from_the_dialog_that_shows_the_loss() {
    let delete = || Input::DeleteAccount("secret".into());
    let loss = Ok(Answer::Lost(Lost { count: 4, ..Lost::default() }));
    let mut window = in_settings();
    assert_matches!(window.input(delete()).asked()[..], [Command::DeleteAccount { confirm: false, .. }]);
    let question = window.answer_last(loss.clone()).app.question().unwrap();
    assert!(!question.is_of_chat() && question.wording().text.contains("4 unread messages"));
    assert!(window.input(Msg::Confirm).asked().is_empty(), "nobody can have read it");

    window.read_question().input(Msg::Back).input(Msg::Confirm);
    assert_matches!(window.input(delete()).asked()[..], [Command::DeleteAccount { confirm: false, .. }]);
    window.answer_last(loss).read_question().input(Msg::Confirm);
    assert_matches!(window.asked()[..], [Command::DeleteAccount { confirm: true, .. }]);
    window.receive([Delta::Wipe]);
    assert!(window.app.page() == Page::Login && window.app.settings().is_none());
}

#[test]
fn device_list_says_that_it_is_loading_and_only_then_that_it_has_failed() {
    let mut window = in_settings();
    assert_eq!(settings(&window).devices(), Err(strings::LOADING.tr()));
    window.answer(lists_devices, offline());
    assert_eq!(settings(&window).devices(), Err(strings::LIST_OFFLINE.tr()));
}

#[test]
fn revoked_device_does_not_come_back_with_an_older_list() {
    let mut window = in_settings();
    window.answer(lists_devices, Ok(devices(&[1, 2, 3])));
    window.input(Input::Revoke(2)).answer_last(Ok(Answer::Done));
    let older = window.hold(lists_devices);
    window.input(Input::Revoke(3)).answer_last(Ok(Answer::Done)).answer(lists_devices, Ok(devices(&[1])));
    window.input(Msg::Answered(older, Ok(devices(&[1, 3]))));
    assert_eq!(settings(&window).devices().unwrap().len(), 1);
}

#[test]
fn device_that_was_just_linked_is_listed() {
    let mut window = in_settings();
    window.answer(lists_devices, Ok(devices(&[1]))).input(Screen::LinkDevice).input(Msg::Back);
    window.answer(lists_devices, Ok(devices(&[1, 2])));
    assert_eq!(settings(&window).devices().unwrap().len(), 2);
}

#[test]
fn recovery_codes_can_be_saved_and_no_warning_covers_them() {
    let mut window = Window::logged_in();
    window.input(Screen::RecoveryCodes("aaaa\nbbbb".into())).receive([Delta::PasswordReset(1)]);
    window.choose(strings::SAVE.tr());
    assert_matches!(&window.cmds[..], [Cmd::SaveText { text, .. }] if &**text == "aaaa\nbbbb\n");
    assert_eq!(window.choose(strings::DONE.tr()).form().title, strings::YOUR_PASSWORD_WAS_RESET.tr());
}

#[test]
fn leaving_a_changed_name_asks_and_can_save_it() {
    let mut window = in_settings();
    window.input(Input::TypeNickname("Alice".into())).input(Msg::Back);
    assert_matches!(window.app.question(), Some(Question::DiscardInput { may_save: true, .. }));
    assert_eq!(window.input(Msg::Save).asked(), [&Command::nickname("Alice")]);
    assert_eq!(window.app.tab(), Tab::Chats);
    assert_eq!(window.answer_write(refused(Code::NameRefused, "not this name")).app.notice(), Some("Not this name."));
}

#[test]
fn logout_question_counts_a_waiting_voice_recording() {
    let mut window = in_settings();
    window.input(Msg::WaitingRecordings(1)).input(Msg::LogOut);
    assert_matches!(window.app.question(), Some(Question::LogOut { unsent: 1, .. }));
}

#[test]
fn logout_question_counts_drafts() {
    let mut window = Window::opened(1);
    window.type_text("half a thought").input(Msg::LogOut);
    assert_matches!(window.app.question(), Some(Question::LogOut { drafts: 1, .. }));
}

#[test]
fn push_page_does_not_report_an_old_failure_after_a_reconnect() {
    let reads_push = |command: &Command| matches!(command.as_read(), Some(Request::Push(_)));
    let mut window = in_settings();
    window.input(Screen::Push).receive([disconnected()]).answer_all(reads_push, &offline());
    assert!(window.has(strings::LIST_OFFLINE.tr()));

    // The subscription is read again only after the device has caught up.
    window.receive([Delta::Cursor { cursor: 1, synced: false }, link(LinkState::Online)]);
    assert!(!window.all_asked().any(reads_push));
    assert_eq!(window.labels(), [strings::LOADING.tr()]);
}
