//! Typing, drafts, replies, edits and completion.

use std::assert_matches;

use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::v2::{Code, Request};

use super::window::{START_MS, Window, disconnected, empty, saves_draft};
use crate::app::chat::RowId;
use crate::app::composer::{Input, SAVE_AFTER_MS, TYPING_REPEAT_MS};
use crate::app::{Cmd, Compose, Destination, Msg, Question, QuitLoss, strings};
use crate::command::{Answer, Command, Failure, ListedMember};
use crate::mentions;
use crate::model::tests::{BO, CHAT, ME, person, streamed};
use crate::model::{Composing, Delta, Model, Outgoing, Person, References, Refusal, Role, Target, Write, WriteState};

/// The texts of the drafts that the last input has saved.
fn saved(window: &Window) -> Vec<&str> {
    let drafts =
        window.all_asked().filter_map(|it| if let Command::Draft { draft, .. } = it { Some(draft) } else { None });
    drafts.map(|draft| &*draft.text).collect()
}

fn draft(text: &str) -> Delta {
    Delta::Draft { conversation: CHAT, draft: text.into() }
}

fn refused_message(text: &str) -> Delta {
    let state = WriteState::Refused(Refusal { code: Code::PeerGone, text: "gone".into() });
    let write = Write::send(Target::Conversation(CHAT), text.into());
    Delta::Queued(Outgoing { key: 3, seq: 0, write, created_ms: START_MS, state })
}

#[test]
fn typing_notifications_are_rate_limited() {
    let announces = |window: &mut Window| window.asked().contains(&&Command::Typing { conversation: CHAT, on: true });
    let mut window = Window::opened(1);
    assert!(announces(window.type_text("h")));
    assert!(window.type_text("h").cmds.is_empty(), "nothing has changed");
    assert!(!announces(window.wait(1_000).type_text("he")));
    assert!(announces(window.wait(TYPING_REPEAT_MS - 1_000).type_text("hel")));
}

#[test]
fn sending_queues_the_message_and_then_clears_the_draft() {
    let mut window = Window::opened(1);
    assert!(window.send(" \n ").cmds.is_empty());
    window.type_text("hel").wait(SAVE_AFTER_MS).send("\nhello ");
    let expected = [
        &Command::Typing { conversation: CHAT, on: false },
        &Command::Write(Write::send(Target::Conversation(CHAT), "hello".into())),
        &Command::Draft { conversation: CHAT, draft: "".into() },
    ];
    assert_eq!(window.asked(), expected);
    assert_eq!(window.written(), None, "the field belongs to the next message already");
}

#[test]
fn colour_codes_of_a_terminal_are_left_out() {
    let mut window = Window::opened(1);
    window.send("\x1b[1;31mfailed\x1b[0m: 3 tests");
    let sent = Command::Write(Write::send(Target::Conversation(CHAT), "failed: 3 tests".into()));
    assert!(window.asked().contains(&&sent));
}

#[test]
fn text_typed_during_a_switch_stays_a_draft_of_its_conversation() {
    let mut window = Window::opened(1);
    window.receive([empty(CHAT + 1)]).open(CHAT + 1);
    // The view has not been updated yet, so its field is still bound to the first conversation.
    assert!(window.input(Input::Send { conversation: CHAT, text: "for Bo".into() }).cmds.is_empty());
    assert_eq!(window.chat().composer.text(), "");
    assert_eq!(window.open(CHAT).written(), Some("for Bo"));
}

#[test]
fn opening_a_conversation_restores_its_draft() {
    let mut model = Model::default();
    model.apply_all(&[empty(CHAT), draft("half")]);
    let mut window = Window::started(model);
    assert_eq!(window.open(CHAT).written(), Some("half"));
    // A draft that the driver reports is older than what was typed since.
    window.type_text("half a").receive([draft("half")]).input(Msg::Back);
    assert_eq!(window.open(CHAT).written(), Some("half a"));
}

#[test]
fn draft_of_another_tab_is_shown_but_an_echo_is_not() {
    let mut window = Window::opened(1);
    let saves = ["a", "ab"].map(|text| (text, window.type_text(text).input(Input::Left).hold(saves_draft)));
    for (text, save) in saves {
        assert_eq!(window.receive([draft(text)]).written(), None);
        window.input(Msg::Answered(save, Ok(Answer::Done)));
    }
    assert_eq!(window.receive([draft("")]).written(), Some(""), "the other tab has sent it");
}

#[test]
fn draft_saving_is_debounced() {
    let text = String::from_iter('a'..='z');
    let mut window = Window::opened(1);
    let mut all_saved = Vec::new();
    for length in 1..=text.len() {
        window.now_ms += 50;
        window.type_text(&text[..length]);
        assert!(!saved(&window).is_empty() || window.app.changes_in_ms() <= SAVE_AFTER_MS, "it looks again in time");
        all_saved.extend(saved(&window).into_iter().map(str::to_owned));
    }
    assert_eq!(all_saved, [&text[..7], &text[..14], &text[..21]]);
    assert!(saved(window.wait(49)).is_empty());
    assert_eq!(saved(window.wait(51)), [&text]);
    assert!(saved(window.wait(10_000)).is_empty(), "once");
    assert!(window.app.changes_in_ms() > SAVE_AFTER_MS);
}

#[test]
fn draft_is_saved_at_once_on_leaving_the_composer() {
    let ways: [Msg; 6] = [
        Input::Left.into(),
        Msg::Back,
        Destination::List.into(),
        Destination::Conversation(CHAT + 1).into(),
        Msg::Connect("samira://127.0.0.1:1".into()),
        Msg::Quit,
    ];
    for way in ways {
        let mut window = Window::opened(1);
        assert!(saved(window.receive([empty(CHAT + 1)]).type_text("half")).is_empty());
        assert_eq!(saved(window.input(way)), ["half"]);
        let mut after_the_end = window.cmds.iter().skip_while(|cmd| !matches!(cmd, Cmd::Connect(_) | Cmd::Quit));
        assert!(!after_the_end.any(|cmd| matches!(cmd, Cmd::Ask(Command::Draft { .. }, _))));
        assert!(saved(window.input(Input::Left)).is_empty(), "once");
    }
}

#[test]
fn failed_draft_save_is_retried() {
    let mut window = Window::opened(1);
    window.type_text("half").input(Input::Left).answer(saves_draft, Err(Failure::NotNow("busy".into())));
    assert_eq!(saved(window.wait(SAVE_AFTER_MS)), ["half"]);
}

#[test]
fn failing_draft_save_backs_off_and_warns_once() {
    let mut window = Window::opened(1);
    window.type_text("half").input(Input::Left);
    let mut delays_ms = Vec::new();
    let mut warnings = 0;
    for _ in 0..9 {
        window.answer(saves_draft, Err(Failure::NotNow("the disk is full".into())));
        if window.app.notice() == Some(strings::DRAFT_NOT_SAVED.tr()) {
            warnings += 1;
            window.input(Msg::Escape);
        }
        let delay_ms = window.app.changes_in_ms();
        assert!(saved(window.wait(delay_ms - 1)).is_empty());
        assert_eq!(saved(window.wait(1)), ["half"]);
        delays_ms.push(delay_ms);
    }
    assert_eq!(delays_ms, [300, 600, 1_200, 2_400, 4_800, 9_600, 19_200, 30_000, 30_000]);
    assert_eq!(warnings, 1);

    window.answer(saves_draft, Ok(Answer::Done));
    window.type_text("half a").input(Input::Left).answer(saves_draft, Err(Failure::Unknown));
    assert_eq!(window.app.changes_in_ms(), SAVE_AFTER_MS, "a success resets the backoff");
}

#[test]
fn quitting_waits_for_the_driver_but_not_for_a_server() {
    let mut window = Window::opened(1);
    assert!(!window.send("bye").input(Msg::Quit).has_quit());
    assert!(window.store_drafts().has_quit(), "the message itself is not answered yet");
}

#[test]
fn message_that_the_driver_rejects_while_quitting_is_reported_and_kept_as_a_draft() {
    let mut window = Window::opened(1);
    window.send("bye").input(Msg::Quit).answer_write(Err(Failure::Busy("too much waits".into())));
    assert!(!window.store_drafts().has_quit());
    assert_eq!(window.app.question(), Some(&Question::Quit(QuitLoss::Messages)));

    assert_eq!(saved(window.read_question()), ["bye\n"]);
    assert!(!window.input(Msg::Confirm).has_quit());
    assert!(window.store_drafts().has_quit());
}

#[test]
fn draft_that_cannot_be_saved_does_not_prevent_quitting_after_a_question() {
    let failure = Err(Failure::NotNow("the disk is full".into()));
    let mut window = Window::opened(1);
    assert!(!window.type_text("half").input(Msg::Quit).answer_all(saves_draft, &failure).has_quit());
    assert_eq!(window.app.question(), Some(&Question::Quit(QuitLoss::Drafts)));
    assert!(window.read_question().input(Msg::Confirm).answer_all(saves_draft, &failure).has_quit());
}

#[test]
fn failed_disk_interrupts_quitting_once() {
    let mut window = Window::opened(1);
    assert!(!window.type_text("half").input(Msg::Quit).input(Msg::Broken("the disk has failed".into())).has_quit());
    assert!(window.input(Msg::Quit).has_quit());
}

#[test]
fn messages_return_before_the_next_one_if_the_queue_is_full() {
    let mut window = Window::opened(1);
    window.send("first").send("second").type_text("the ne");
    window.answer_all(|command| matches!(command, Command::Write(_)), &Err(Failure::Busy("too much waits".into())));
    assert_eq!(window.written(), Some("first\nsecond\nthe ne"));
    assert_eq!(window.app.notice(), Some("Too much waits."));
}

#[test]
fn message_returns_to_its_own_conversation_if_another_is_open_by_then() {
    let mut window = Window::opened(1);
    window.receive([empty(CHAT + 1)]).send("important").open(CHAT + 1);
    assert_eq!(window.answer_write(Err(Failure::Busy("too much waits".into()))).written(), None);
    assert_eq!(window.open(CHAT).written(), Some("important\n"));
}

#[test]
fn oversized_text_is_sent_in_parts_after_confirmation() {
    let text = format!("{}\n", "é".repeat(500)).repeat(200);
    let mut window = Window::opened(1);
    assert!(window.type_text(&text).chat().warning().unwrap().contains("too long"));
    assert_eq!(window.input(Input::SendLong(CHAT)).app.question(), Some(&Question::SendInParts(4)));
    assert_eq!(window.input(Msg::Back).chat().composer.text(), text);

    let parts = window.input(Input::SendLong(CHAT)).input(Msg::Confirm).sent_texts();
    assert!(parts.iter().all(|part| part.len() <= MESSAGE_TEXT_BYTES_MAX && part.ends_with('é')));
    assert_eq!(parts.join("\n"), text.trim());
    assert_eq!(window.written(), Some(""));
}

#[test]
fn enter_does_not_send_while_a_question_is_open() {
    let mut window = Window::opened(1);
    window.type_text("not yet").choose_in_menu(strings::CLEAR_CONVERSATION_ITEM.tr()).send("not yet");
    assert!(window.sent().is_empty());
    assert_eq!(window.written(), Some("not yet"));
}

#[test]
fn refused_message_can_be_edited_or_sent_again() {
    let mut window = Window::opened(1);
    window.receive([refused_message("no")]);
    assert_eq!(window.chat().chat.last(&window.app.model), Some(RowId::Outgoing(3)));
    let write = Write::send(Target::Conversation(CHAT), "no".into());
    assert_eq!(
        window.choose_in_row_menu(RowId::Outgoing(3), strings::RESEND.tr()).asked(),
        [&Command::Resend { key: 3, write }]
    );

    // The text is part of the draft before the message is given up.
    window.type_text("well").input(Compose::Rewrite(3));
    let draft = Command::Draft { conversation: CHAT, draft: "well\nno".into() };
    assert_eq!(window.asked(), [&draft, &Command::Discard { key: 3 }]);
    assert_eq!(window.written(), Some("well\nno"));
}

fn queued(key: u64, write: Write) -> Delta {
    Delta::Queued(Outgoing { key, seq: 0, write, created_ms: 1, state: WriteState::Queued })
}

#[test]
fn queued_message_is_edited_in_its_place() {
    let write = |text: &str| Write::send(Target::Conversation(CHAT), text.into());
    let mut window = Window::opened(1);
    window.receive([queued(3, write("hasty")), queued(4, write("second"))]).type_text("draft");
    assert_eq!(window.choose_in_row_menu(RowId::Outgoing(3), strings::EDIT_UNSENT.tr()).written(), Some("hasty"));
    assert!(window.send("first").asked().contains(&&Command::Replace { key: 3, write: write("first") }));
    assert_eq!(window.written(), Some("draft"));

    // The connection returns during the next edit.
    window.input(Compose::EditUnsent(4)).receive([Delta::WriteState { key: 4, seq: 1, state: WriteState::Sent }]);
    assert!(window.send("2nd").writes().is_empty());
    let stored = WriteState::Stored { conversation: CHAT, number: 2 };
    window.receive([Delta::WriteState { key: 4, seq: 1, state: stored }]);
    assert_eq!(window.send("2nd").writes(), [&Command::edit(CHAT, 2, "2nd", Vec::new())]);
}

#[test]
fn queued_deletion_and_pin_are_shown_and_can_be_cancelled() {
    let row = RowId::Message(1);
    for (command, label, cancel) in [
        (Command::delete(CHAT, vec![1]), strings::WILL_BE_DELETED, strings::CANCEL_DELETION),
        (Command::pin_message(CHAT, 1, true), strings::WILL_BE_PINNED, strings::CANCEL_PIN),
    ] {
        let Command::Write(write) = command else { panic!("{command:?}") };
        let mut window = Window::opened(1);
        assert_eq!(window.receive([queued(3, write)]).chat().label(row), Some(label.tr()));
        assert_eq!(window.choose_in_row_menu(row, cancel.tr()).asked(), [&Command::Discard { key: 3 }]);
        assert_eq!(window.receive([Delta::Dropped { key: 3 }]).chat().label(row), None);
    }
}

#[test]
fn reply_and_edit_use_the_composer_and_keep_the_draft() {
    let mut window = Window::opened(1);
    assert_eq!(window.receive([streamed(2, ME)]).type_text("draft").input(Compose::Edit(2)).written(), Some("text 2"));
    assert_eq!(window.send("text two").writes(), [&Command::edit(CHAT, 2, "text two", Vec::new())]);
    assert_eq!(window.written(), Some("draft"));

    let references = References { reply_to: 1, mentions: vec![BO], ..References::default() };
    let reply = Write::Send { to: Target::Conversation(CHAT), text: "yes @u2".into(), references };
    assert_eq!(window.input(Compose::Reply(1)).send("yes @u2").writes(), [&Command::Write(reply)]);
    assert_eq!(window.chat().composer_context(), None);
}

#[test]
fn changed_edit_is_not_dropped_without_a_question() {
    let ways: [Msg; 3] = [Msg::Escape, Compose::Reply(1).into(), Compose::Edit(2).into()];
    for way in ways {
        let mut window = Window::opened(0);
        window.receive([streamed(1, ME), streamed(2, ME)]).input(Compose::Edit(1)).type_text("better").input(way);
        assert_matches!(window.app.question(), Some(Question::DiscardEdit(_)));
        assert_eq!(window.chat().composer.text(), "better");
        assert_ne!(window.read_question().input(Msg::Confirm).chat().composer.text(), "better");
    }
}

#[test]
fn text_of_an_edit_survives_another_conversation() {
    let mut window = Window::opened(0);
    window.receive([streamed(1, ME), empty(CHAT + 1)]).input(Compose::Edit(1)).type_text("better").open(CHAT + 1);
    assert_eq!(window.open(CHAT).written(), Some("better"));
}

#[test]
fn edit_that_is_refused_after_a_restart_returns_to_the_composer() {
    let Command::Write(write) = Command::edit(CHAT, 1, "better", Vec::new()) else { unreachable!() };
    let mut window = Window::opened(0);
    window.receive([Delta::Queued(Outgoing { key: 1, seq: 1, write, created_ms: START_MS, state: WriteState::Sent })]);
    let state = WriteState::Refused(Refusal { code: Code::NotAllowed, text: "the room is archived".into() });
    window.receive([Delta::WriteState { key: 1, seq: 1, state }, Delta::Dropped { key: 1 }]);
    assert_eq!(window.written(), Some("better\n"));
    assert_eq!(window.app.notice(), Some("The room is archived."));
}

#[test]
fn draft_in_a_room_survives_a_restore_of_the_cluster() {
    let mut window = Window::in_room(Role::Member);
    window.receive([streamed(1, BO)]).type_text("half").receive([Delta::OrphanHistory]);
    assert_eq!(window.chat().composer.text(), "half");
}

#[test]
fn enter_chooses_an_emoji_only_if_its_name_was_clearly_begun() {
    let texts = [("the train leaves at :10", false), ("see :-1", false), ("fine :ok", false), ("done :tad", true)];
    for (text, is_chosen) in texts {
        let mut window = Window::opened(1);
        let selected = window.type_text(text).chat().composer.completion().and_then(|list| list.selected);
        assert_eq!(selected.is_some(), is_chosen, "{text}");
    }
    assert_eq!(Window::opened(1).type_text("at :10").input(Input::Complete(None)).written(), Some("at 💯 "), "Tab");
}

#[test]
fn tab_before_the_members_arrive_stays_in_the_composer_and_keeps_the_list() {
    let mut window = Window::in_room(Role::Member);
    assert!(window.type_text("@u7").chat().composer.is_completing());
    assert_eq!(window.input(Input::Complete(None)).written(), None);

    let members = vec![ListedMember { person: person(7), role: Role::Member }];
    let found = Ok(Answer::Members { total: 1, members, more: false, stale: false });
    window.answer_all(|command| matches!(command.as_read(), Some(Request::Members(_))), &found);
    assert_eq!(window.input(Input::Complete(None)).written().map(str::to_lowercase).as_deref(), Some("@u7 "));
}

#[test]
fn pasted_mention_looks_up_the_member() {
    let mut window = Window::in_room(Role::Member);
    let reads = window.type_text("ask @hal please").reads();
    assert!(reads.iter().any(|read| matches!(read, Request::Members(members) if members.pattern == "hal*")));
}

#[test]
fn only_names_outside_code_and_links_are_mentions() {
    let [bob, zoe, mueller] = [2, 3, 4];
    let people = [(bob, "bob"), (zoe, "Zoë"), (mueller, "Zoë Müller")];
    let mut window = Window::in_room(Role::Member);
    window.receive(people.map(|(user, name)| Delta::Person(Person { username: name.into(), ..person(user) })));
    for (text, chosen, expected) in [
        ("`@all`\n```\n@bob\n```\nann@bob.org https://x.org/@bob", &[][..], &[][..]),
        ("@all, @bob!", &[], &[0, bob]),
        ("@here and @channel", &[], &[0]),
        ("@Zoë Müller, lunch?", &[mueller], &[mueller]),
        ("@Zoë Müller, lunch?", &[zoe], &[zoe]),
        ("never mind", &[bob], &[]),
    ] {
        assert_eq!(mentions::find(&window.app.model, CHAT, text, chosen), expected, "{text}");
    }
}

#[test]
fn word_that_mentions_nobody_is_pointed_out() {
    let mut window = Window::in_room(Role::Member);
    let warning = window.type_text("thanks @zed, see you").chat().warning().unwrap();
    assert!(warning.contains("@zed") && warning.contains("will not notify"), "{warning}");
    let long = format!("{}＠zed, see you", "word ".repeat(600));
    assert!(Window::in_room(Role::Member).type_text(&long).chat().warning().unwrap().contains("＠zed"));
    assert_eq!(Window::in_room(Role::Member).type_text("@here, see `@zed` @5pm today").chat().warning(), None);
}

/// A window in which the user has sent a second message, and has pressed Up before it was stored.
fn awaiting_edit() -> Window {
    let mut window = Window::opened(0);
    let up = window.receive([streamed(1, ME)]).send("text 2").chat().edit_last().unwrap();
    window.input(up);
    window
}

fn store_second_message(window: &mut Window) -> &mut Window {
    window.receive([streamed(2, ME)]).answer_write(Ok(Answer::Stored { conversation: CHAT, number: 2 }))
}

#[test]
fn up_arrow_right_after_sending_edits_that_message_once_it_is_stored() {
    let mut window = awaiting_edit();
    assert_eq!(*window.chat().composer.mode(), Composing::New, "the older message is not meant");
    assert_eq!(window.chat().composer.offer(window.app.cx()).unwrap().text, strings::EDIT_AFTER_SENDING.tr());

    assert_eq!(store_second_message(&mut window).written(), Some("text 2"));
    assert_eq!(*window.chat().composer.mode(), Composing::Edit(2, "text 2".into()));
    assert_eq!(window.chat().composer.offer(window.app.cx()), None);
}

#[test]
fn awaited_edit_does_not_open_after_the_user_has_moved_on_or_the_connection_was_lost() {
    let interruptions: [Msg; 3] = [
        Input::Typed { conversation: CHAT, text: "n".into(), caret: 1 }.into(),
        Input::Left.into(),
        Msg::Changed(vec![disconnected()]),
    ];
    for interruption in interruptions {
        let mut window = awaiting_edit();
        store_second_message(window.input(interruption).type_text(""));
        assert_eq!(*window.chat().composer.mode(), Composing::New);
    }
}
