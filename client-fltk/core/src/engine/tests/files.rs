//! Uploads, as the engine handles them.

use serde_json::json;

use super::rooms::{Client, ROOM};
use super::*;
use crate::model::{Attachment, Blob, References, Target, Write};

#[test]
fn discarding_a_refused_message_frees_the_quota_of_its_files() {
    let mut client = Client::in_room(json!({}));
    let files = vec![Attachment { content: Blob { key: 7, size: 5, ..Blob::default() }, ..Attachment::default() }];
    let references = References { files, ..References::default() };
    client.command(Command::Write(Write::Send { to: Target::Conversation(ROOM), text: "look".into(), references }));
    client.answer("upload", "transfer", json!({"file": 9, "size": 5, "offset": 5, "stored": true}));
    client.answer("send", "error", json!({"code": Code::NoSuchConversation, "text": "it is gone"}));

    let key = *client.model.outbox.keys().next().unwrap();
    client.command(Command::Discard { key });
    assert_eq!(client.take("discard").1, json!({"key": 7}));
}
