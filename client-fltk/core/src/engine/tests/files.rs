//! Uploads, as the engine handles them.

use std::assert_matches;

use serde_json::json;

use super::rooms::{Client, ROOM};
use super::*;
use crate::files::PutEnded;
use crate::model::{Attachment, Blob, References, Target, Write, WriteState};

fn send_file(client: &mut Client, key: u64) {
    let files = vec![Attachment { content: Blob { key, size: 5, ..Blob::default() }, ..Attachment::default() }];
    let references = References { files, ..References::default() };
    client.command(Command::Write(Write::Send { to: Target::Conversation(ROOM), text: "look".into(), references }));
}

/// A client whose outbox has a refused message with a file, and the key of that message.
fn with_refused_file() -> (Client, u64) {
    let mut client = Client::in_room(json!({}));
    send_file(&mut client, 7);
    client.answer("upload", "transfer", json!({"file": 9, "size": 5, "offset": 5, "stored": true}));
    client.answer("send", "error", json!({"code": Code::NoSuchConversation, "text": "it is gone"}));
    let key = *client.model.outbox.keys().next().unwrap();
    (client, key)
}

#[test]
fn refused_message_stays_until_its_repetition_is_queued() {
    let (mut client, key) = with_refused_file();
    client.command(Command::Resend { key, write: Write::send(Target::Conversation(ROOM), " ".into()) });
    assert_eq!(Vec::from_iter(client.model.outbox.keys()), [&key]);

    let write = client.model.outbox[&key].write.clone();
    client.command(Command::Resend { key, write });
    assert_eq!(Vec::from_iter(client.model.outbox.keys()), [&(key + 1)]);
}

#[test]
fn discarding_a_refused_message_frees_the_quota_of_its_files() {
    let (mut client, key) = with_refused_file();
    client.command(Command::Discard { key });
    assert_eq!(client.take("discard").1, json!({"key": 7}));
}

#[test]
fn upload_that_keeps_failing_is_refused_and_the_next_begins() {
    let statuses = [(413, 1), (403, 1), (422, 1), (200, 1), (401, 8), (502, 8), (503, 8)];
    let cases = statuses.map(|(status, transfers)| (PutEnded::Status(status), transfers));
    for (outcome, expected) in cases.into_iter().chain([(PutEnded::Interrupted, 8)]) {
        let mut client = Client::in_room(json!({}));
        [7, 8].into_iter().for_each(|key| send_file(&mut client, key));
        let mut transfers = 0;
        while client.answer("upload", "transfer", json!({"file": 9, "size": 5}))["key"] == 7 {
            let Some(attempt) = client.engine.upload().map(|put| put.attempt) else { continue };
            transfers += 1;
            assert!(transfers <= expected, "{outcome:?}");
            client.engine.upload_progressed(attempt, 5);
            client.engine.upload_ended(attempt, outcome.clone());
            client.turn();
            assert!(client.model.upload.is_none_or(|upload| upload.sent < upload.total), "it is not being replicated");
            // Not a tick of the engine, which would find the node silent.
            client.engine.outbox.uploader.handle_timeout(client.now.monotonic.after(60_000));
            client.turn();
        }
        assert_eq!(transfers, expected, "{outcome:?}");
        assert_matches!(client.model.outbox.values().next().unwrap().state, WriteState::Refused(_));
    }
}

#[test]
fn rate_limited_upload_is_not_given_up() {
    let mut client = Client::in_room(json!({}));
    send_file(&mut client, 7);
    for _ in 0..20 {
        client.answer("upload", "transfer", json!({"file": 9, "size": 5}));
        let attempt = client.engine.upload().unwrap().attempt;
        client.engine.upload_ended(attempt, PutEnded::Status(429));
        client.engine.outbox.uploader.handle_timeout(client.now.monotonic.after(60_000));
        client.turn();
    }
}

/// Texts of the messages that have a sequence number, in the order of those numbers.
fn sent_texts(client: &Client) -> Vec<&str> {
    let mut sent = Vec::from_iter(client.model.outbox.values().filter(|outgoing| outgoing.seq != 0));
    sent.sort_by_key(|outgoing| outgoing.seq);
    let texts = sent.into_iter().map(|outgoing| match &outgoing.write {
        Write::Send { text, .. } => &**text,
        Write::Request { .. } => "a request",
    });
    texts.collect()
}

fn send_text(client: &mut Client, conversation: u64, text: &str) {
    client.command(Command::Send { to: Target::Conversation(conversation), text: text.into() });
}

#[test]
fn upload_holds_up_only_the_later_messages_of_its_conversation() {
    let mut client = Client::in_room(json!({}));
    send_file(&mut client, 7);
    send_text(&mut client, ROOM, "after the file");
    client.command(Command::forward((ROOM + 1, 1), ROOM, 0));
    send_text(&mut client, ROOM + 1, "elsewhere");
    assert_eq!(sent_texts(&client), ["elsewhere"]);

    client.answer("upload", "transfer", json!({"file": 9, "size": 5, "offset": 5, "stored": true}));
    assert_eq!(sent_texts(&client), ["elsewhere", "look", "after the file", "a request"]);
}

#[test]
fn resending_a_queued_file_lets_later_texts_go_first() {
    let mut client = Client::in_room(json!({}));
    send_file(&mut client, 7);
    send_text(&mut client, ROOM, "urgent");
    let file = client.model.outbox.values().next().unwrap().clone();
    client.command(Command::Resend { key: file.key, write: file.write });
    assert_eq!(sent_texts(&client), ["urgent"]);

    client.answer("upload", "transfer", json!({"file": 9, "size": 5, "offset": 5, "stored": true}));
    assert_eq!(sent_texts(&client), ["urgent", "look"]);
}

#[test]
fn resend_never_duplicates_a_message() {
    let (mut client, key) = with_refused_file();
    let write = client.model.outbox[&key].write.clone();
    for _double_click in 0..2 {
        client.command(Command::Resend { key, write: write.clone() });
    }
    assert_eq!(client.model.outbox.len(), 1);

    client.answer("upload", "transfer", json!({"file": 9, "size": 5, "offset": 5, "stored": true}));
    client.command(Command::Resend { key: key + 1, write });
    assert_eq!(client.model.outbox.len(), 1, "it is in flight");
}

#[test]
fn draft_that_arrives_after_a_logout_is_not_stored() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::LogOut);
    client.answer("logout", "done", json!({}));
    client.command(Command::Draft { conversation: ROOM, draft: "private".into() });
    assert!(client.model.is_empty());
}
