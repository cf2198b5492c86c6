//! Calls in the view model. The state machine has tests of its own.

use std::assert_matches;

use wire::v2::Code;
use wire::v2::call::{CALL_TEXT, CallOutcome, EndCause, MISSED_CALL_TEXT, OwnedSignal, SignalKind};

use super::window::{Window, disconnected, empty, lab, pushed, refused, room};
use crate::admin::Policy;
use crate::app::calls::{CallSound, Input};
use crate::app::chat::RowId;
use crate::app::{Action, Cmd, Msg, Preferences};
use crate::call::{CaptureError, MediaCommand, MediaEvent, Source};
use crate::command::{Answer, Command, Failure};
use crate::model::tests::{BO, CHAT, ME, message, streamed};
use crate::model::{Delta, Link, LinkState, Message, Role};

const CALL: u64 = 77;
const OTHER_CHAT: u64 = CHAT + 1;

/// A browser with the conversation with Bo open.
fn browser() -> Window {
    let mut window = Window::opened(0);
    window.app.device.has_webrtc = true;
    let link = Link { address: "chat.lab:5555".into(), ..window.app.model.link.clone() };
    window.receive([Delta::Link(link)]);
    window
}

fn from_bo(kind: SignalKind) -> Delta {
    let kind = kind.number();
    let signal =
        OwnedSignal { conversation: CHAT, call: CALL, kind, from_endpoint: CALL, sender: BO, ..Default::default() };
    Delta::Signal(Box::new(signal))
}

fn is_signal(command: &Command) -> bool {
    matches!(command, Command::Signal(_))
}

fn is_send(command: &Command) -> bool {
    matches!(command, Command::Send { .. })
}

fn has_media_command(window: &Window, command: MediaCommand) -> bool {
    window.cmds.contains(&Cmd::Media(command))
}

fn captures(window: &Window) -> bool {
    has_media_command(window, MediaCommand::Capture { source: Source::Microphone })
}

/// Calls Bo, up to the first `ring`.
fn call(window: &mut Window) {
    let voice = window.app.call_buttons().unwrap().voice;
    window.input(voice).input(Input::Media(MediaEvent::Captured { source: Source::Microphone }));
}

#[test]
fn missed_call_is_recorded_whenever_the_replies_come() {
    let hang_up: fn(&mut Window) = |window| _ = window.input(Input::HangUp);
    let take_ring: fn(&mut Window) = |window| _ = window.answer_all(is_signal, &Ok(Answer::Excluded(Vec::new())));
    let store_message: fn(&mut Window) =
        |window| _ = window.answer(is_send, Ok(Answer::Stored { conversation: CHAT, number: 4 }));
    let edit = Command::edit(CHAT, 4, MISSED_CALL_TEXT, Vec::new());
    for steps in
        [[hang_up, take_ring, store_message], [take_ring, hang_up, store_message], [take_ring, store_message, hang_up]]
    {
        let mut window = browser();
        call(&mut window);
        for step in steps {
            assert!(!window.asked().contains(&&edit));
            step(&mut window);
        }
        assert!(window.asked().contains(&&edit));
    }
}

#[test]
fn two_missed_calls_are_recorded_when_their_messages_are_stored_late() {
    let mut window = browser();
    for _ in 0..2 {
        call(&mut window);
        window.answer_all(is_signal, &Ok(Answer::Excluded(Vec::new()))).input(Input::HangUp);
    }
    for number in [4, 5] {
        window.answer(is_send, Ok(Answer::Stored { conversation: CHAT, number }));
        assert!(window.asked().contains(&&Command::edit(CHAT, number, MISSED_CALL_TEXT, Vec::new())));
    }
}

#[test]
fn refused_call_posts_nothing_and_says_why() {
    let mut window = browser();
    call(&mut window);
    window.answer(is_signal, refused(Code::LimitReached, "you have called several times just now: wait for a minute"));
    assert!(has_media_command(&window, MediaCommand::Stop));
    assert_eq!(
        window.wait(60_000).app.ended_call().unwrap().text,
        "You have called several times just now: wait for a minute."
    );
    assert!(!window.all_asked().any(is_send));
}

#[test]
fn temporary_failures_do_not_end_a_call() {
    let mut window = browser();
    call(&mut window);
    for outcome in [refused(Code::Busy, "busy"), refused(Code::Unavailable, "later"), Err(Failure::Unknown)] {
        window.answer_all(is_signal, &outcome).wait(2_000);
    }
    assert!(window.receive([disconnected()]).app.is_in_call());
}

#[test]
fn tap_that_meets_a_new_incoming_call_does_not_answer_it() {
    let mut window = browser();
    let answer = window.receive([from_bo(SignalKind::Ring)]).app.incoming_call().unwrap().answer;
    assert!(!captures(window.input(answer.clone())));
    assert!(captures(window.read_question().input(answer)));
}

#[test]
fn tap_that_meets_a_call_which_has_replaced_another_does_not_answer_it() {
    const OTHER_CHAT: u64 = CHAT + 1;
    let Delta::Signal(mut waiting) = from_bo(SignalKind::Ring) else { unreachable!() };
    waiting.conversation = OTHER_CHAT;
    let mut window = browser();
    window.receive([super::window::empty(OTHER_CHAT), from_bo(SignalKind::Ring), Delta::Signal(waiting)]).wait(2_000);

    let replacement = window.receive([from_bo(SignalKind::End)]).app.incoming_call().unwrap();
    assert_eq!(replacement.conversation, OTHER_CHAT);
    assert!(!captures(window.read_question().input(replacement.answer.clone())));
    assert!(captures(window.wait(1_000).input(replacement.answer)));
}

#[test]
fn tap_that_meets_the_card_of_a_failed_call_does_not_call_again() {
    let mut window = browser();
    call(&mut window);
    let Delta::Signal(mut busy) = from_bo(SignalKind::End) else { unreachable!() };
    let Some(Command::Signal(ring)) = window.all_asked().find(|command| is_signal(command)) else { unreachable!() };
    busy.call = ring.call;
    busy.cause = EndCause::Busy.number();
    let retry = window.receive([Delta::Signal(busy)]).app.ended_call().unwrap().retry.unwrap();
    assert!(!captures(window.input(retry.clone())));
    assert!(captures(window.read_question().input(retry)));
}

#[test]
fn video_call_is_tried_again_with_the_camera() {
    let mut window = browser();
    window.input(Input::Start { conversation: CHAT, video: true });
    window.input(Input::Media(MediaEvent::CaptureFailed { source: Source::Microphone, error: CaptureError::Denied }));
    window.read_question().input(Input::Retry);
    let captures_camera = |window: &Window| has_media_command(window, MediaCommand::Capture { source: Source::Camera });
    assert!(
        captures_camera(&window)
            || captures_camera(window.input(Input::Media(MediaEvent::Captured { source: Source::Microphone })))
    );
}

#[test]
fn tap_that_meets_the_bar_of_a_new_call_does_not_join_it() {
    let mut window = browser();
    window.receive([room(Role::Member, lab())]);
    let join = window.receive([from_bo(SignalKind::Present)]).app.room_call_bar().unwrap().join.unwrap();
    assert!(!captures(window.input(join.clone())));
    assert!(captures(window.read_question().input(join)));
}

#[test]
fn list_shows_a_call_in_a_room_until_it_ends() {
    let mut window = browser();
    window.receive([room(Role::Member, lab())]);
    let preview = |window: &Window| window.app.sidebar().entry(CHAT).unwrap().preview;
    let before = preview(&window);
    assert_eq!(preview(window.receive([from_bo(SignalKind::Present)])), "Call in progress");
    assert_eq!(preview(window.receive([from_bo(SignalKind::End)])), before);
}

#[test]
fn other_conversations_have_no_call_buttons_during_a_call() {
    let mut window = browser();
    window.receive([empty(OTHER_CHAT)]);
    assert!(window.open(OTHER_CHAT).app.call_buttons().is_some());
    call(window.open(CHAT));
    assert!(window.open(OTHER_CHAT).app.call_buttons().is_none());
}

#[test]
fn other_tab_says_that_the_user_is_in_the_call_until_it_ends() {
    let from_other_tab = |kind| {
        let Delta::Signal(signal) = from_bo(kind) else { unreachable!() };
        Delta::Signal(Box::new(OwnedSignal { sender: ME, ..*signal }))
    };
    let mut window = browser();
    let bar = window.receive([from_other_tab(SignalKind::Present)]).app.room_call_bar().unwrap();
    assert_eq!(bar.text, "You are in this call in another tab or on another device");
    assert_eq!(bar.join, None);
    assert_eq!(window.receive([from_other_tab(SignalKind::End)]).app.room_call_bar(), None);
}

#[test]
fn answer_to_a_call_that_has_ended_starts_nothing() {
    let mut window = browser();
    let answer = window.receive([from_bo(SignalKind::Ring)]).app.incoming_call().unwrap().answer;
    window.read_question().receive([from_bo(SignalKind::End)]);
    assert!(window.cmds.contains(&Cmd::WithdrawCall(CHAT)));
    assert!(!captures(window.input(answer)) && !window.app.is_in_call());
}

#[test]
fn do_not_disturb_shows_the_call_without_a_sound_or_a_notification() {
    let is_notified = |window: &Window| window.cmds.iter().any(|cmd| matches!(cmd, Cmd::NotifyCall(_)));
    let mut window = browser();
    assert!(is_notified(window.receive([from_bo(SignalKind::Ring)])));
    assert_eq!(window.app.call_sound(), Some(CallSound::Ringtone(CALL)));

    let mut window = browser();
    window.input(Action::SetNotifications(Preferences { do_not_disturb: true, ..Preferences::default() }));
    assert!(!is_notified(window.receive([from_bo(SignalKind::Ring)])));
    assert!(window.app.call_sound().is_none() && window.app.incoming_call().is_some());
}

#[test]
fn message_of_a_call_notifies_only_after_the_ringing() {
    let notifies = |window: &Window| window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Notify(_)));
    let mut window = browser();
    window.input(Msg::Focus(false)).receive([from_bo(SignalKind::Ring)]);
    assert!(!notifies(window.receive([streamed(1, BO)])));
    assert!(notifies(window.receive([from_bo(SignalKind::End)])));
}

#[test]
fn message_notifies_if_the_rings_just_stop() {
    let mut window = browser();
    window.input(Msg::Focus(false)).receive([from_bo(SignalKind::Ring), streamed(1, BO)]).wait(6_000);
    assert!(window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Notify(_))));
}

#[test]
fn message_of_a_declined_call_is_read_and_does_not_notify() {
    let mut window = browser();
    window.input(Msg::Focus(false)).receive([from_bo(SignalKind::Ring)]).read_question();
    let decline = window.app.incoming_call().unwrap().decline;
    let Delta::Message { mut message, .. } = streamed(1, BO) else { unreachable!() };
    message.text = CALL_TEXT.into();
    window.input(decline).receive([pushed(message)]);
    assert!(window.asked().contains(&&Command::MarkRead { conversation: CHAT, upto: 1 }));
    assert!(!window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Notify(_))));
}

#[test]
fn desktop_answers_in_the_browser() {
    let mut window = browser();
    window.app.device.has_webrtc = false;
    let answer = window.receive([from_bo(SignalKind::Ring)]).app.incoming_call().unwrap().answer;
    window.read_question().input(answer);
    assert!(window.cmds.contains(&Cmd::OpenUrl(format!("https://chat.lab:5555/?c={CHAT}"))));
    assert!(!window.all_asked().any(is_signal) && !captures(&window));
    assert!(window.receive([from_bo(SignalKind::Ring)]).app.incoming_call().is_none());
}

#[test]
fn desktop_says_how_to_go_on_and_keeps_the_link_if_no_browser_opens() {
    let mut window = browser();
    window.app.device.has_webrtc = false;
    let origin = "https://lab.example:5555".parse().ok();
    window.receive([Delta::Link(Link { origin, needs_root: true, ..window.app.model.link.clone() })]);
    let url = format!("https://lab.example:5555/?c={CHAT}");
    let start = window.app.call_buttons().unwrap().voice;
    assert!(window.input(start.clone()).cmds.contains(&Cmd::OpenUrl(url.clone())));
    let trust_page = Action::OpenUrl(format!("http://lab.example:5555/trust?c={CHAT}"));
    assert_eq!(window.app.call_handoff().unwrap().set_up_browser.as_ref(), Some(&trust_page));
    assert_matches!(window.input(trust_page).cmds[..], [Cmd::OpenUrl(_)]);
    assert!(window.wait(30_000).app.call_handoff().is_none());

    window.input(start).input(Input::NotOpened(url.clone())).wait(3_600_000);
    assert_eq!(window.app.call_handoff().unwrap().copy_link, Action::CopyLink(url));
    assert!(window.input(Input::Dismiss).app.call_handoff().is_none());
}

#[test]
fn own_call_is_previewed_as_in_the_history_and_cannot_be_edited() {
    let mut window = browser();
    window.receive([pushed(Message { text: MISSED_CALL_TEXT.into(), ..message(1, ME) })]);
    assert_eq!(window.app.sidebar().entry(CHAT).unwrap().preview, "📞 Unanswered call");
    assert!(window.chat().edit(RowId::Message(1)).is_none() && window.chat().edit_last().is_none());
}

#[test]
fn history_shows_how_a_call_has_ended() {
    let mut window = browser();
    let outcomes = [
        (ME, CallOutcome::Lasted(187), "Outgoing call · 3:07"),
        (BO, CallOutcome::Lasted(3_725), "Incoming call · 1:02:05"),
        (BO, CallOutcome::Declined, "Declined call"),
    ];
    for (number, (sender, outcome, shown)) in (1..).zip(outcomes) {
        window.receive([pushed(Message { text: outcome.to_string().into(), ..message(number, sender) })]);
        let entry = window.chat().call_entry(RowId::Message(number)).unwrap();
        assert_eq!((&*entry.text, entry.is_missed), (shown, false));
    }
}

#[test]
fn logout_and_block_end_the_call() {
    let logged_out = Delta::Link(Link { state: LinkState::LogInNeeded { why: "revoked".into() }, ..Link::default() });
    let block = crate::model::Record { table: wire::v2::request::Block::TABLE.into(), key: BO, value: 1 };
    for delta in [Delta::Wipe, logged_out, Delta::Record(block)] {
        let mut window = browser();
        call(&mut window);
        assert!(has_media_command(window.receive([delta]), MediaCommand::Stop));
        assert!(!window.app.is_in_call());
    }
}

#[test]
fn setting_the_clock_back_does_not_keep_a_call_ringing() {
    let mut window = browser();
    call(&mut window);
    window.now_ms -= 7_200_000;
    assert!(window.wait(1_000).app.is_in_call());
    for _ in 0..60 {
        window.wait(1_000);
    }
    assert!(!window.app.is_in_call(), "it has rung for a minute");
}

#[test]
fn buttons_follow_the_policy() {
    for (calls, direct_messages, is_offered) in [(1, 0, true), (0, 0, false), (1, 1, false)] {
        let mut window = browser();
        window.set_policy(Policy { calls, direct_messages, ..Policy::default() });
        assert_eq!(window.app.call_buttons().is_some(), is_offered);
    }
}
