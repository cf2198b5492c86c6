//! The emoji picker.

use super::window::{Window, pushed};
use crate::app::chat::RowId;
use crate::app::emoji_picker::{Input, Section};
use crate::app::{Action, Cmd, Destination, EmojiTarget, Msg, Screen, strings};
use crate::command::Command;
use crate::emoji::SkinTone;
use crate::model::tests::{CHAT, ME, message};
use crate::model::{Delta, Message};

fn picking(target: EmojiTarget) -> Window {
    let mut window = Window::opened(1);
    window.input(Action::PickEmoji(target));
    window
}

fn sections(window: &Window) -> Vec<Section> {
    window.app.emoji_picker().unwrap().sections(window.app.device.skin_tone)
}

fn first_emoji(window: &Window) -> String {
    sections(window)[0].cells[0].emoji.clone()
}

#[test]
fn picker_stays_open_while_composing_and_closes_on_send() {
    let mut window = picking(EmojiTarget::Composer);
    assert!(window.cmds.contains(&Cmd::FocusEmoji));
    assert!(window.input(Input::Choose("🎉".into())).cmds.contains(&Cmd::Insert("🎉".into())));
    assert!(window.type_text("🎉 done").app.emoji_picker().is_some());
    assert!(window.send("🎉 done").app.emoji_picker().is_none());
}

#[test]
fn choice_for_a_message_reacts_once_and_closes_the_picker() {
    let mut window = Window::opened(1);
    assert!(window.choose_in_row_menu(RowId::Message(1), strings::REACT_ITEM.tr()).app.is_marked(RowId::Message(1)));
    assert_eq!(window.input(Input::Choose("🎉".into())).writes(), [&Command::react(CHAT, 1, "🎉", true)]);
    assert!(window.app.emoji_picker().is_none() && window.cmds.contains(&Cmd::FocusComposer));
    assert!(window.input(Input::Choose("🎉".into())).writes().is_empty(), "the second half of a double click");
}

#[test]
fn search_keeps_its_keys_when_the_message_is_deleted() {
    let mut window = picking(EmojiTarget::Message(1));
    window.receive([Delta::Deleted { conversation: CHAT, number: 1 }]).input(Input::Search("tada".into()));
    assert_eq!(window.app.emoji_picker().unwrap().filter(), "tada");
    assert!(window.input(Input::Submit).writes().is_empty() && window.app.emoji_picker().is_none());
}

#[test]
fn enter_chooses_the_first_match_and_nothing_without_one() {
    let mut window = picking(EmojiTarget::Composer);
    for typed in ["", " ", "qqqq"] {
        window.input(Input::Search(typed.into())).input(Input::Submit);
        assert!(!window.cmds.iter().any(|cmd| matches!(cmd, Cmd::Insert(_) | Cmd::FocusComposer)), "{typed:?}");
    }
    assert!(sections(&window)[0].cells.is_empty());

    let first = first_emoji(window.input(Input::Search("party".into())));
    assert!(window.input(Input::Submit).cmds.contains(&Cmd::Insert(first)));
    assert!(window.cmds.contains(&Cmd::FocusComposer) && !window.app.emoji_picker().unwrap().is_searching());
}

#[test]
fn skin_tone_is_stored_and_applies_to_the_grid_and_the_quick_reactions() {
    let dark = SkinTone::ALL[5];
    let mut window = picking(EmojiTarget::Composer);
    assert!(window.input(Action::SetSkinTone(dark)).cmds.contains(&Cmd::SaveSkinTone(dark)));
    assert_eq!(first_emoji(&window), "👍🏿");
    assert_eq!(window.chat().row_menu(RowId::Message(1)).reactions[0].0, "👍🏿");
}

#[test]
fn recent_emoji_change_only_when_the_picker_opens() {
    let toggle = Action::PickEmoji(EmojiTarget::Composer);
    let mut window = picking(EmojiTarget::Composer);
    assert_eq!(first_emoji(window.receive([pushed(Message { text: "a 🦊".into(), ..message(2, ME) })])), "👍");
    assert_eq!(first_emoji(window.input(toggle.clone()).input(toggle)), "🦊");
}

#[test]
fn back_and_navigation_close_the_picker() {
    for msg in [Msg::Back, Destination::List.into(), Destination::Thread(1).into(), Screen::Help.into()] {
        assert!(picking(EmojiTarget::Message(1)).input(msg).app.emoji_picker().is_none());
    }
    assert!(picking(EmojiTarget::Composer).input(Msg::Back).app.chat().is_some());
}
