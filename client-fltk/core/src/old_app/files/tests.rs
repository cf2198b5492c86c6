use super::*;
use crate::command::{Command, Failure};
use crate::model::tests::{CHAT, ME, message};
use crate::model::{Delta, Message, MessageSource, Outgoing, References, Target, Write, WriteState};
use crate::old_app::Cmd;
use crate::old_app::tests::{NOW, commands, opened, receive, typed};
use crate::old_app::update;

fn blob(key: u64) -> Blob {
    Blob { key, size: 5, ..Blob::default() }
}

/// A photo whose original, picture and preview have the keys 1, 2 and 3.
fn photo() -> Box<Prepared> {
    let file = Attachment { name: "a.jpg".into(), content: blob(1), ..Attachment::default() };
    let picture = Attachment { content: blob(2), preview: Some(blob(3)), width: 4, height: 3, ..file.clone() };
    Box::new(Prepared { file, picture: Some(picture) })
}

fn input(app: &mut App, input: Input) -> Vec<Cmd> {
    update(app, input.into(), NOW)
}

fn add(app: &mut App) {
    input(app, Input::Add { source: 9, name: "a.jpg".into(), size: 5 });
}

/// The captions and the keys of the contents that are sent, and the keys that are released.
fn sent(cmds: &[Cmd]) -> (Vec<(&str, u64)>, Vec<u64>) {
    let sent = cmds.iter().filter_map(|cmd| match cmd {
        Cmd::Ask(Command::Write(Write::Send { text, references, .. }), _) => {
            Some((&**text, references.files[0].content.key))
        }
        _ => None,
    });
    let released =
        cmds.iter().filter_map(|cmd| if let Cmd::Files(Action::Release(key)) = cmd { Some(*key) } else { None });
    (sent.collect(), released.collect())
}

/// An app whose second message has the file 7, and that attachment.
fn with_file() -> (App, Attachment) {
    let (mut app, content) = (opened(1), Blob { file: 7, size: 5, ..Blob::default() });
    let attachment = Attachment { name: "a.txt".into(), content, ..Attachment::default() };
    let files = vec![attachment.wire()];
    let received = wire::v2::item::Message {
        number: 2,
        sender: ME,
        text: "[file: a.txt, 5 B]\nlook",
        files,
        ..Default::default()
    };
    let message = Message { id: message(2, ME).id, ..Message::from(&received) };
    receive(&mut app, vec![Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }]);
    (app, attachment)
}

#[test]
fn message_waits_for_its_files_and_keeps_its_caption() {
    let mut app = opened(1);
    add(&mut app);
    let cmds = update(&mut app, Msg::Send { conversation: CHAT, text: "look".into() }, NOW);
    assert_eq!(commands(&cmds), [&Command::Draft { conversation: CHAT, draft: "look".into() }]);
    update(&mut app, typed("next"), NOW);
    update(&mut app, Msg::Back, NOW);
    let cmds = input(&mut app, Input::Prepared(9, Ok(photo())));
    assert_eq!((sent(&cmds), app.drafts.of(CHAT)), ((vec![("look", 2)], vec![1]), "next"));
}

#[test]
fn waiting_message_goes_without_a_cancelled_file_but_not_without_an_unreadable_one() {
    for (end, expected) in [
        (Input::Remove(8), (vec![("look", 2)], "", false)),
        (Input::Prepared(8, Err("it is empty".into())), (vec![], "look", true)),
    ] {
        let mut app = opened(1);
        add(&mut app);
        input(&mut app, Input::Add { source: 8, name: "b.txt".into(), size: 5 });
        update(&mut app, Msg::Send { conversation: CHAT, text: "look".into() }, NOW);
        input(&mut app, Input::Prepared(9, Ok(photo())));
        let cmds = input(&mut app, end);
        assert_eq!((sent(&cmds).0, app.drafts.of(CHAT), is_any_staged(&app)), expected);
    }
}

#[test]
fn photo_that_keeps_its_location_is_not_sent_before_the_warning() {
    let mut app = opened(1);
    add(&mut app);
    update(&mut app, Msg::Reply(1), NOW);
    update(&mut app, Msg::Send { conversation: CHAT, text: "look".into() }, NOW);
    let cmds = input(&mut app, Input::Prepared(9, Ok(Box::new(Prepared { picture: None, ..*photo() }))));
    assert_eq!((sent(&cmds).0, app.drafts.of(CHAT), app.is_composing()), (vec![], "look", true));
    assert!(staged(&app)[0].2.contains("Keeps location"));
}

#[test]
fn original_is_sent_on_request_and_returns_if_the_queue_is_full() {
    let mut app = opened(1);
    add(&mut app);
    input(&mut app, Input::Prepared(9, Ok(photo())));
    input(&mut app, Input::ToggleAsFiles);
    let cmds = update(&mut app, Msg::Send { conversation: CHAT, text: String::new() }, NOW);
    assert_eq!((sent(&cmds), is_any_staged(&app)), ((vec![("", 1)], vec![3, 2]), false));
    let purpose =
        cmds.into_iter().find_map(|cmd| if let Cmd::Ask(Command::Write(_), it) = cmd { Some(it) } else { None });
    update(&mut app, Msg::Answered(purpose.unwrap(), Err(Failure::Busy("busy".into()))), NOW);
    assert!(is_any_staged(&app));
}

#[test]
fn file_that_is_removed_while_it_is_read_is_released() {
    let mut app = opened(1);
    add(&mut app);
    input(&mut app, Input::Remove(9));
    assert_eq!(sent(&input(&mut app, Input::Prepared(9, Ok(photo())))), (vec![], vec![3, 2, 1]));
}

#[test]
fn edit_changes_only_the_caption() {
    let (mut app, _) = with_file();
    assert!(update(&mut app, Msg::Edit(2), NOW).contains(&Cmd::Write { conversation: CHAT, text: "look".into() }));
    let cmds = update(&mut app, Msg::Send { conversation: CHAT, text: String::new() }, NOW);
    assert_eq!(commands(&cmds), [&Command::edit(CHAT, 2, "[file: a.txt, 5 B]", Vec::new())]);
}

#[test]
fn download_is_retried_until_nothing_arrives_any_more() {
    let (mut app, attachment) = with_file();
    let fetch = Command::Fetch { file: 7 };
    assert_eq!(commands(&input(&mut app, Input::Save(attachment))), [&fetch]);
    let retries = |app: &mut App| commands(&input(app, Input::Ended(1, Ended::Interrupted("gone".into())))) == [&fetch];
    assert!((0..8).all(|_| retries(&mut app)));
    input(&mut app, Input::Progress(1, 2));
    assert_eq!((0..99).take_while(|_| retries(&mut app)).count(), 11);
    assert_eq!(cards(&app, RowId::Message(2))[0].detail, "Gone.");
}

#[test]
fn echo_takes_a_message_with_files_out_of_the_outbox() {
    let (mut app, attachment) = with_file();
    let references = References { files: vec![attachment], ..References::default() };
    let write = Write::Send { to: Target::Conversation(CHAT), text: "look".into(), references };
    let queued = Delta::Queued(Outgoing { key: 9, seq: 4, write, created_ms: NOW, state: WriteState::Sent });
    let message = Message { number: 3, seq: 4, ..app.model.conversations[&CHAT].messages[&2].clone() };
    receive(&mut app, vec![queued, Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }]);
    assert!(app.model.outbox.is_empty());
}
