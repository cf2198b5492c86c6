//! Uploads, as the engine handles them.

use serde_json::json;

use super::rooms::{Client, ROOM};
use super::*;
use crate::model::{Attachment, Blob, References, Target, Write};

/// A client whose outbox has a refused message with a file, and the key of that message.
fn with_refused_file() -> (Client, u64) {
    let mut client = Client::in_room(json!({}));
    let files = vec![Attachment { content: Blob { key: 7, size: 5, ..Blob::default() }, ..Attachment::default() }];
    let references = References { files, ..References::default() };
    client.command(Command::Write(Write::Send { to: Target::Conversation(ROOM), text: "look".into(), references }));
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
