//! Pasted text in the client library: line breaks and tabs are accepted, and other control characters are refused.

use std::assert_matches;

use client_core::command::{Answer, Command, Failure};
use client_core::model::Target;
use harness::cluster::Cluster;
use harness::device::Device;

#[test]
fn line_endings_are_normalized_and_control_characters_rejected() {
    let cluster = Cluster::start(1);
    let mut alice = Device::new_user(&cluster.nodes[0], "alice");
    let to = || Target::Username("alice".into());
    let sent = alice.ask(Command::Send { to: to(), text: "one\r\n\ttwo\nthree".into() });
    assert_matches!(sent, Ok(Answer::Stored { .. }));
    alice.wait_outbox_empty();
    assert_eq!(alice.received.last().unwrap().2, "one\n\ttwo\nthree");
    for (wrong, why) in [(" \r\n\t", "the message is empty"), ("a\0b", "control"), ("\u{9b}2J", "control")] {
        match alice.ask(Command::Send { to: to(), text: wrong.into() }) {
            Err(Failure::NotNow(text)) => assert!(text.contains(why), "{text}"),
            other => panic!("{other:?}"),
        }
    }
    assert!(alice.model.outbox.is_empty(), "nothing waits that the server would refuse");
}
