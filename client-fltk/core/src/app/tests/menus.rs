//! The menus of a conversation and of a message, and what their items do.

use super::files::photo;
use super::window::{Window, pushed};
use crate::app::chat::{Input, RowId};
use crate::app::{Action, Cmd, FileAction, Menu, Msg, Top, strings};
use crate::command::Command;
use crate::model::tests::{BO, CHAT, ME, message, read, streamed};
use crate::model::{Attachment, Blob, Delta, Details, Message, References, Role};

/// Lines that fit the first page on a small phone.
const FIRST_PAGE_LINES_MAX: usize = 9;

const FIRST: RowId = RowId::Message(1);

fn first_page_lines(menu: &Menu<Input>) -> usize {
    menu.groups.iter().flatten().count() + usize::from(!menu.more.is_empty()) + menu.destructive.len()
}

/// A picture, a video, a document and an archive, whose files have the ids 1 to 4.
fn files() -> Vec<Attachment> {
    let file = |name: &str, media_type: &str| Attachment {
        name: name.into(),
        media_type: media_type.into(),
        ..Attachment::default()
    };
    let all =
        [photo().cleaned.unwrap(), file("b.mp4", "video/mp4"), file("c.pdf", "application/pdf"), file("d.zip", "")];
    let with_id = |(file, id)| Attachment { content: Blob { file: id, size: 5, ..Blob::default() }, ..file };
    all.into_iter().zip(1..).map(with_id).collect()
}

/// A room of the user, whose first message is their own and has a caption, a reply and these files.
fn with_files(files: Vec<Attachment>) -> Window {
    let references = References { files, ..References::default() };
    let text = references.text_with("caption").into();
    let details = Details { references, replies: 1, ..Details::default() }.boxed();
    let mut window = Window::in_room(Role::Owner);
    window.receive([pushed(Message { text, details, ..message(1, ME) })]);
    window
}

/// Lets the model show the records that the last input has written, as the driver does.
fn store_records(window: &mut Window) -> &mut Window {
    let records = window.all_asked().filter_map(|command| match command {
        Command::Write(write) => write.record().cloned().map(Delta::Record),
        _ => None,
    });
    let records = Vec::from_iter(records);
    window.receive(records)
}

#[test]
fn first_page_is_short_and_sets_destructive_items_apart() {
    let windows = [Window::opened(1), with_files(files()), with_files(vec![files().remove(1)])];
    for menu in windows.iter().flat_map(|window| [window.chat().menu(), window.chat().row_menu(FIRST)]) {
        assert!(first_page_lines(&menu) <= FIRST_PAGE_LINES_MAX, "{menu:#?}");
        assert!(menu.destructive.iter().all(|item| item.is_destructive));
        for group in menu.groups.iter().chain(&menu.more) {
            assert!(group.iter().all(|item| item.is_destructive == group[0].is_destructive), "{group:#?}");
        }
    }
}

#[test]
fn every_file_of_a_message_can_be_saved_from_its_menu() {
    let window = with_files(files());
    let inputs = Vec::from_iter(window.chat().row_menu(FIRST).into_items().map(|item| item.input));
    assert!(inputs.contains(&FileAction::SaveAll(files()).into()));
    assert!(inputs.contains(&FileAction::View(1).into()));
    for file in files() {
        assert!(inputs.contains(&FileAction::Save(Box::new(file.clone())).into()), "{}", file.name);
    }
}

#[test]
fn copying_a_link_shows_a_toast_for_a_moment() {
    let mut window = Window::opened(1);
    let link = window.app.model.url(CHAT, Some(1));
    assert!(window.choose_in_row_menu(FIRST, strings::COPY_LINK.tr()).cmds.contains(&Cmd::Copy(link.into())));
    assert_eq!(window.app.on_top(), Some(Top::Chat), "Back ignores the toast");
    assert_eq!(window.wait(1_000).app.toast(), Some("Link copied"));
    assert!(window.app.changes_in_ms() <= 1_000);
    assert_eq!(window.wait(1_000).app.toast(), None);
}

#[test]
fn toast_disappears_when_the_clock_is_set_back() {
    let mut window = Window::opened(1);
    window.input(Action::Copy("x".into())).now_ms -= 60_000;
    assert_eq!(window.input(Msg::Tick).app.toast(), None);
}

#[test]
fn conversation_that_is_marked_unread_from_a_message_opens_there() {
    let mut window = Window::opened(5);
    window.receive([read(ME, 5)]).choose_in_row_menu(RowId::Message(3), strings::MARK_UNREAD_FROM_HERE.tr());
    assert_eq!(window.writes(), [&Command::mark_unread(CHAT, true, ME), &Command::mark_unread_from(CHAT, 3)]);
    assert!(window.app.chat().is_none());

    store_records(&mut window).receive([streamed(6, ME), streamed(7, BO)]);
    assert_eq!(window.app.sidebar().entry(CHAT).unwrap().unread.unwrap(), "4");
    assert_eq!(window.open(CHAT).chat().chat.divider_above(), Some(3));
    assert_eq!(window.chat().divider(), "4 new");
    assert_eq!(store_records(&mut window).app.sidebar().entry(CHAT).unwrap().unread.unwrap(), "1");
}
