//! Pasted texts in several clients. Line breaks and tabs are accepted, and other control characters are refused.

use client_core::command::{Answer, Command, Failure};
use client_core::model::Target;
use proto::legacy::SendMessageRequest;
use tests::cluster::Cluster;
use tests::device::Device;
use tests::grpc;
use tests::legacy_client::password;

#[test]
fn line_endings_are_normalized_and_control_characters_rejected() {
    let cluster = Cluster::start(1);
    let mut alice = Device::new_user(&cluster.nodes[0], "alice");
    let to = || Target::Username("alice".into());
    let sent = alice.ask(Command::Send { to: to(), text: "one\r\n\ttwo\nthree".into() });
    assert!(matches!(sent, Ok(Answer::Stored { .. })), "{sent:?}");
    alice.wait_outbox_empty();
    assert_eq!(alice.received.last().unwrap().2, "one\n\ttwo\nthree");
    for (wrong, why) in [(" \r\n\t", "nothing in the message"), ("a\0b", "control"), ("\u{9b}2J", "control")] {
        match alice.ask(Command::Send { to: to(), text: wrong.into() }) {
            Err(Failure::NotNow(text)) => assert!(text.contains(why), "{text}"),
            other => panic!("{other:?}"),
        }
    }
    assert!(alice.model.outbox.is_empty(), "nothing waits that the server would refuse");
}

#[test]
fn legacy_grpc_rejects_control_characters() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    grpc::run(async {
        let mut calls = grpc::legacy(address).await;
        for name in ["bob", "alice"] {
            grpc::sign_up(&mut calls, name, password(name)).await;
        }
        let control = |found| {
            format!("The message contains a control character; only line breaks and tabs are allowed. It is {found}.")
        };
        let (cr, nul) = (control("U+000D (carriage return) at position 2"), control("U+0000 (null) at position 2"));
        let table = [("a\r\nb", ""), ("a\rb", &*cr), ("a\0", &*nul), (" \n", "Missing required fields.")];
        for (content, expected) in table {
            let (chat_id, sender) = ("alice_bob".into(), "alice".into());
            let send = SendMessageRequest { chat_id, sender, content: content.into() };
            let reply = calls.send_chat_message(send).await.unwrap().into_inner();
            assert_eq!((reply.success, reply.error_message.as_str()), (expected.is_empty(), expected), "{content:?}");
        }
    });
}
