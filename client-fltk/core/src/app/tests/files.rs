//! Attachments: staging, their order among the messages, and downloads.

use std::assert_matches;

use super::window::{START_MS, Window};
use crate::app::chat::RowId;
use crate::app::files::{Input, PrepareError};
use crate::app::{Cmd, Compose, Ended, FileAction, Msg, Question, Task};
use crate::command::{Command, Failure};
use crate::model::tests::{CHAT, ME, message};
use crate::model::{
    Attachment, Blob, Composing, Delta, Message, MessageSource, Outgoing, Prepared, References, Target, Write,
    WriteState,
};

pub(super) const PHOTO: u64 = 9;

/// A photo whose original, picture and preview have the keys 1, 2 and 3.
pub(super) fn photo() -> Prepared {
    let blob = |key| Blob { key, size: 5, ..Blob::default() };
    let file = Attachment { name: "a.jpg".into(), content: blob(1), ..Attachment::default() };
    let picture = Attachment { content: blob(2), preview: Some(blob(3)), width: 4, height: 3, ..file.clone() };
    Prepared { file, cleaned: Some(picture) }
}

fn photo_is_read() -> Input {
    Input::Prepared(PHOTO, Ok(Box::new(photo())))
}

/// A conversation whose composer has a photo that is still being read.
fn reading_photo() -> Window {
    let mut window = Window::opened(1);
    window.input(Input::Add { source: PHOTO, name: "a.jpg".into(), size: 5 });
    window
}

/// The caption of each message that the last input has sent, with the key of its first file.
fn sent(window: &Window) -> Vec<(&str, Option<u64>)> {
    let messages = window.all_asked().filter_map(|command| match command {
        Command::Write(Write::Send { text, references, .. }) => {
            Some((&**text, references.files.first().map(|file| file.content.key)))
        }
        _ => None,
    });
    messages.collect()
}

fn released(window: &Window) -> Vec<u64> {
    window
        .cmds
        .iter()
        .filter_map(|cmd| if let Cmd::Files(Task::Release(key)) = cmd { Some(*key) } else { None })
        .collect()
}

fn staged_count(window: &Window) -> usize {
    window.chat().composer.staged(&window.app.model).len()
}

fn queued(key: u64, text: &str, files: Vec<Attachment>, state: WriteState) -> Delta {
    let references = References { files, ..References::default() };
    let write = Write::Send { to: Target::Conversation(CHAT), text: text.into(), references };
    Delta::Queued(Outgoing { key, seq: key, write, created_ms: START_MS, state })
}

/// The attachment that the second message of [`with_file`] has.
fn text_file() -> Attachment {
    Attachment { name: "a.txt".into(), content: Blob { file: 7, size: 5, ..Blob::default() }, ..Attachment::default() }
}

fn with_file() -> Window {
    let attachment = text_file();
    let text = "[file: a.txt, 5 B]\nlook";
    let received =
        wire::v2::item::Message { number: 2, sender: ME, text, files: vec![attachment.wire()], ..Default::default() };
    let message = Message { id: message(2, ME).id, ..Message::from(&received) };
    let mut window = Window::opened(1);
    window.receive([Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }]);
    window
}

#[test]
fn message_waits_for_its_files_and_keeps_its_caption() {
    let mut window = reading_photo();
    assert_eq!(window.send("look").asked(), [&Command::Draft { conversation: CHAT, draft: "look".into() }]);
    window.type_text("next").input(Msg::Back).input(photo_is_read());
    assert_eq!(sent(&window), [("look", Some(2))]);
    assert_eq!(released(&window), [1]);
    assert_eq!(window.open(CHAT).written(), Some("next"));
}

#[test]
fn text_follows_the_file_before_it_unless_the_user_lets_it_go_first() {
    let mut window = reading_photo();
    assert!(sent(window.send("look").send("urgent")).is_empty());
    assert_eq!(sent(window.input(photo_is_read())), [("look", Some(2)), ("urgent", None)]);

    let mut window = reading_photo();
    window.send("look").send("urgent");
    let (_, text_first) = window.chat().composer.offer(window.app.cx()).unwrap().button.unwrap();
    assert_eq!(sent(window.input(text_first)), [("urgent", None)]);
}

#[test]
fn text_behind_a_long_upload_is_offered_to_go_first() {
    let mut window = Window::opened(1);
    window.receive([
        queued(1, "", vec![photo().file], WriteState::Queued),
        queued(2, "urgent", Vec::new(), WriteState::Queued),
    ]);
    assert_eq!(window.chat().composer.offer(window.app.cx()), None, "most uploads end at once");
    window.wait(window.app.changes_in_ms());
    let (_, text_first) = window.chat().composer.offer(window.app.cx()).unwrap().button.unwrap();
    assert_matches!(window.input(text_first).asked()[..], [Command::Resend { key: 1, .. }]);
}

#[test]
fn quitting_asks_while_a_file_that_was_sent_is_being_read() {
    let mut window = reading_photo();
    window.send("look").input(Msg::Quit);
    assert!(matches!(window.app.question(), Some(Question::Quit(_))) && !window.cmds.contains(&Cmd::Quit));
    assert!(window.input(Msg::Back).input(photo_is_read()).input(Msg::Quit).store_drafts().has_quit());
}

#[test]
fn waiting_message_goes_without_a_cancelled_file_but_not_without_an_unreadable_one() {
    let with_second_file = || {
        let mut window = reading_photo();
        window.input(Input::Add { source: 8, name: "b.txt".into(), size: 5 }).send("look").input(photo_is_read());
        window
    };
    assert_eq!(sent(with_second_file().input(FileAction::Remove(8))), [("look", Some(2))]);

    let mut window = with_second_file();
    assert!(sent(window.input(Input::Prepared(8, Err(PrepareError::NotAFile)))).is_empty());
    assert!(window.written() == Some("look\n") && staged_count(&window) == 1);
}

#[test]
fn video_is_sent_without_its_position_unless_the_user_asks_for_the_original() {
    let version = |key| Attachment { name: "a.mov".into(), content: Blob { key, ..Blob::default() }, ..text_file() };
    for (wants_original, sent_key, unused_key) in [(false, 2, 1), (true, 1, 2)] {
        let mut window = Window::opened(1);
        window.input(Input::Add { source: PHOTO, name: "a.mov".into(), size: 5 });
        window.input(Input::Prepared(PHOTO, Ok(Box::new(Prepared { file: version(1), cleaned: Some(version(2)) }))));
        assert_matches!(window.chat().composer.picture_choice(&window.app.model), Some((false, _)));
        assert_eq!(window.chat().composer.staged(&window.app.model)[0].describe, None, "it is no picture");
        if wants_original {
            window.input(FileAction::ToggleAsFiles);
        }
        let [Command::Write(Write::Send { references, .. })] = window.send("").writes()[..] else { panic!() };
        assert_eq!((references.files[0].content.key, &*references.files[0].media_type), (sent_key, "video/quicktime"));
        assert_eq!(released(&window), [unused_key]);
    }
}

#[test]
fn original_is_sent_on_request_and_returns_if_the_queue_is_full() {
    let mut window = reading_photo();
    window.input(photo_is_read()).input(FileAction::ToggleAsFiles).send("");
    assert_eq!(sent(&window), [("", Some(1))]);
    assert_eq!(released(&window), [3, 2]);
    assert_eq!(staged_count(&window), 0);
    assert_eq!(staged_count(window.answer_write(Err(Failure::Busy("busy".into())))), 1);
}

#[test]
fn file_is_released_if_it_is_removed_or_the_login_ends_while_it_is_read() {
    for end in [FileAction::Remove(PHOTO).into(), Msg::Changed(vec![Delta::Wipe])] {
        assert_eq!(released(reading_photo().input(end).input(photo_is_read())), [3, 2, 1]);
    }
}

#[test]
fn edit_changes_only_the_caption() {
    let mut window = with_file();
    assert_eq!(window.input(Compose::Edit(2)).written(), Some("look"));
    assert_eq!(window.send("").writes(), [&Command::edit(CHAT, 2, "[file: a.txt, 5 B]", Vec::new())]);
}

#[test]
fn download_is_retried_until_nothing_arrives_any_more() {
    let fetch = Command::Fetch { file: 7 };
    let mut window = with_file();
    assert_eq!(window.input(FileAction::Save(Box::new(text_file()))).asked(), [&fetch]);
    let card = window.chat().cards(RowId::Message(2)).remove(0);
    let crate::app::Action::File(FileAction::Cancel(serial)) = card.press() else { panic!("it cannot be cancelled") };
    let retries =
        |window: &mut Window| window.input(Input::Ended(serial, Ended::Interrupted("gone".into()))).asked() == [&fetch];
    assert!((0..8).all(|_| retries(&mut window)));
    window.input(Input::Progress(serial, 2));
    assert_eq!((0..99).take_while(|_| retries(&mut window)).count(), 11);
    assert_eq!(window.chat().cards(RowId::Message(2))[0].detail, "Gone.");
}

#[test]
fn echo_takes_a_message_with_files_out_of_the_outbox() {
    let mut window = with_file();
    let message = Message { number: 3, seq: 4, ..window.app.model.conversations[&CHAT].messages[&2].clone() };
    let echo = Delta::Message { conversation: CHAT, message, source: MessageSource::Stream };
    assert!(window.receive([queued(4, "look", vec![text_file()], WriteState::Sent), echo]).app.model.outbox.is_empty());
}

#[test]
fn reply_whose_only_file_is_unreadable_does_not_make_the_next_message_a_reply() {
    let mut window = reading_photo();
    window.input(Compose::Reply(1)).send("").input(Input::Prepared(PHOTO, Err(PrepareError::NotAFile)));
    assert_eq!(*window.chat().composer.mode(), Composing::New);
}

#[test]
fn file_that_plays_elsewhere_stops_when_its_message_is_deleted() {
    let voice = Attachment {
        name: "a.ogg".into(),
        content: Blob { file: 7, size: 5, ..Blob::default() },
        ..Attachment::default()
    };
    let references = References { files: vec![voice.clone()], ..References::default() };
    let details = crate::model::Details { references, ..Default::default() }.boxed();
    let message = Message { details, ..message(2, ME) };
    let mut window = Window::opened(1);
    window.receive([Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }]);
    window.input(FileAction::Open(Box::new(voice))).input(crate::app::Destination::List);

    let stops = |window: &Window| window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Files(Task::Cancel(_))));
    assert!(!stops(window.receive([Delta::Deleted { conversation: CHAT, number: 1 }])));
    assert!(stops(window.receive([Delta::Deleted { conversation: CHAT, number: 2 }])));
}

#[test]
fn album_has_one_progress() {
    let picture = photo().cleaned.unwrap();
    let files = Vec::from_iter(
        (1..=3).map(|key| Attachment { content: Blob { key, ..picture.content.clone() }, ..picture.clone() }),
    );
    let references = References { files, ..References::default() };
    let write = Write::Send { to: Target::Conversation(CHAT), text: "".into(), references };
    let mut window = Window::opened(1);
    window.receive([Delta::Queued(Outgoing {
        key: 1,
        seq: 0,
        write,
        created_ms: START_MS,
        state: WriteState::Queued,
    })]);

    let cards = window.chat().cards(RowId::Outgoing(1));
    assert_eq!(Vec::from_iter(cards.iter().map(|card| card.has_status)), [true, false, false]);
    assert_eq!(cards[0].clone().press(), Compose::DetachAll(1).into());
}
