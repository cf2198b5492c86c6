//! Descriptions of pictures, what senders claim about audio and video, and the cost of a shortened message.

use std::assert_matches;

use wire::limits::{FILE_DESCRIPTION_BYTES_MAX, WAVEFORM_LEVELS_MAX};

use super::files::{PHOTO, photo};
use super::window::{Window, empty, pushed};
use crate::app::chat::{self, RowId};
use crate::app::files::{Card, Input, Shape};
use crate::app::panel::Field;
use crate::app::{FileAction, Msg, composer, strings};
use crate::command::Command;
use crate::format::BlockKind;
use crate::model::tests::{BO, CHAT, message};
use crate::model::{Attachment, Delta, Details, Message, Playback, References, Write};

const FIRST: RowId = RowId::Message(1);

/// The form for the description of a photo in the composer, with this text in its field.
fn describing(text: &str) -> Window {
    let mut window = Window::opened(1);
    window.input(Input::Add { source: PHOTO, name: "a.jpg".into(), size: 5 });
    window.input(Input::Prepared(PHOTO, Ok(Box::new(photo()))));
    window.choose_in_menu(strings::DESCRIBE_LAST_PICTURE.tr()).fill(Field::Description, text);
    window
}

/// Presses Enter, and returns the description of the file that this sends.
fn send_description(window: &mut Window) -> String {
    let [Command::Write(Write::Send { references, .. })] = window.send("").writes()[..] else { panic!("no message") };
    references.files[0].description.clone()
}

fn showing(message: Message) -> Window {
    let mut window = Window::opened(0);
    window.receive([pushed(message)]);
    window
}

fn card(name: &str, media_type: &str, playback: Playback) -> Card {
    let playback = Some(playback);
    let file = Attachment { name: name.into(), media_type: media_type.into(), playback, ..Attachment::default() };
    let references = References { files: vec![file], ..References::default() };
    let details = Details { references, ..Details::default() }.boxed();
    showing(Message { details, ..message(1, BO) }).chat().cards(FIRST).remove(0)
}

#[test]
fn description_is_sent_with_the_picture_and_with_its_original() {
    for as_file in [false, true] {
        let mut window = describing(" a red buoy ");
        window.submit(Field::Description);
        assert!(window.chat().composer.staged(&window.app.model)[0].is_described);
        if as_file {
            window.input(FileAction::ToggleAsFiles);
        }
        assert_eq!(send_description(&mut window), "a red buoy");
    }
}

#[test]
fn description_outlasts_a_restart() {
    let mut window = describing("a red buoy");
    window.submit(Field::Description).input(composer::Input::Left);
    let Some(Command::Draft { draft, .. }) = window.asked().pop() else { panic!("no draft") };
    let draft = serde_json::from_str(&serde_json::to_string(draft).unwrap()).unwrap();

    let mut model = window.app.model.clone();
    model.apply(&Delta::Draft { conversation: CHAT, draft });
    assert_eq!(send_description(Window::started(model).open(CHAT)), "a red buoy");
}

#[test]
fn description_is_saved_on_the_way_to_another_conversation() {
    let mut window = describing("a red buoy");
    window.receive([empty(CHAT + 1)]).open(CHAT + 1).read_question().input(Msg::Save);
    assert_eq!((window.app.conversation(), window.app.notice()), (Some(CHAT + 1), None));
    assert_eq!(send_description(window.open(CHAT)), "a red buoy");
}

#[test]
fn description_that_is_too_long_stays_in_its_field() {
    let mut window = describing(&"x".repeat(FILE_DESCRIPTION_BYTES_MAX + 1));
    window.input(Msg::Back).read_question().input(Msg::Save);
    assert_eq!(window.status(), strings::DESCRIPTION_TOO_LONG.tr());
}

#[test]
fn description_of_a_removed_picture_gets_a_notice() {
    let mut window = describing("a red buoy");
    window.input(FileAction::Remove(PHOTO)).submit(Field::Description);
    assert_eq!(window.app.notice(), Some(strings::DESCRIPTION_TOO_LATE.tr()));
}

#[test]
fn video_of_any_claimed_size_gets_a_reasonable_box() {
    let sides = [0, 1, 1 << 16, u64::MAX];
    for (width, height) in sides.into_iter().flat_map(|width| sides.map(|height| (width, height))) {
        let playback = Playback { width, height, duration_ms: u64::MAX, ..Playback::default() };
        let shape = card("a.mp4", "video/mp4", playback).media.unwrap().shape;
        assert_matches!(shape, Shape::Video { size: (64..=480, 64..=480), .. }, "{width} x {height}: {shape:?}");
    }
}

#[test]
fn any_waveform_gives_a_bounded_number_of_levels() {
    for waveform in [String::new(), "-é\0z".into(), "f".repeat(60_000)] {
        let shape = card("a.mp3", "audio/mpeg", Playback { waveform, ..Playback::default() }).media.unwrap().shape;
        let Shape::Audio { levels, .. } = shape else { panic!("{shape:?}") };
        assert!((1..=WAVEFORM_LEVELS_MAX).contains(&levels.len()));
        assert!(levels.iter().all(|&level| level <= Shape::LEVEL_MAX));
    }
}

#[test]
fn playback_does_not_make_another_kind_of_file_playable() {
    assert_eq!(card("a.exe", "video/mp4", Playback { duration_ms: 1, ..Playback::default() }).media, None);
}

#[test]
fn shortened_message_has_few_bytes_in_valid_blocks() {
    const SHOWN_BYTES_MAX: usize = 4_000;
    let mixed = "aא".repeat(21_000);
    let table = "| a | b |\n|---|---|\n";
    let texts = [
        mixed.clone(),
        format!("**{mixed}**"),
        format!("> {mixed}"),
        format!("```\n{mixed}\n```"),
        "10. item\n".repeat(5_000),
        format!("{table}{}", "| é | 2 |\n".repeat(5_000)),
        format!("{table}| {mixed} | 2 |"),
    ];
    for text in texts {
        let mut window = showing(Message { text: text.into(), ..message(1, BO) });
        let shortened = window.chat().formatted(FIRST).unwrap();
        let end = shortened.blocks.last().unwrap().range.end;
        assert!(end <= SHOWN_BYTES_MAX, "{end} bytes of {:?}", shortened.blocks[0].kind);
        for block in &shortened.blocks {
            let shown = &shortened.text[block.range.clone()];
            assert!(shortened.parts(block.range.clone()).all(|(part, ..)| part.end <= block.range.end));
            match block.kind {
                BlockKind::Item { marker_bytes } => assert!(shown.len() >= marker_bytes),
                BlockKind::Table => assert!(shortened.lines(block).all(|row| shortened.cells(row).count() == 2)),
                BlockKind::Text | BlockKind::Quote | BlockKind::Code => {}
            }
        }

        let expanded = window.input(chat::Input::Expand(1)).chat().formatted(FIRST).unwrap();
        assert!(expanded.blocks.last().unwrap().range.end > SHOWN_BYTES_MAX);
    }
}

#[test]
fn shortened_message_copies_all_of_its_code() {
    let code = "echo a\n".repeat(100) + "echo b";
    let window = showing(Message { text: format!("```\n{code}\n```").into(), ..message(1, BO) });
    let start = window.chat().formatted(FIRST).unwrap().blocks[0].range.start;
    let input = window.chat().copy_code_block(FIRST, start);
    assert_matches!(input, Some(chat::Input::Act(crate::app::Action::Copy(copied))) if *copied == *code);
}

#[test]
fn shortened_message_does_not_end_inside_a_link() {
    let link = "https://bank.com.evil.org";
    let text = format!("{}{} {link}\nrest", "a\n".repeat(22), "a".repeat(53));
    let shortened = showing(Message { text: text.into(), ..message(1, BO) }).chat().formatted(FIRST).unwrap();
    assert!(shortened.text[..shortened.blocks.last().unwrap().range.end].ends_with(link));
}
