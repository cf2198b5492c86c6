//! Rooms in the `chat` command line, with the real binaries.

use harness::{wait_for, wait_until};
use rustix::process::Signal;
use serde_json::Value;
use wire::limits::{ROOM_PUSH_TEXT_BYTES_MAX, ROOM_SYNC_MESSAGES_MAX};

use crate::chat_binary::{REFUSED, Tail, Terminal, USAGE, signed_up};

/// Values of `key` in the objects of one type that a command prints.
#[track_caller]
pub(crate) fn column(person: &Terminal, command: &str, kind: &str, key: &str) -> Vec<Value> {
    let words: Vec<_> = command.split(' ').chain(["--json"]).collect();
    person.chat(&words).json().iter().filter(|line| line["type"] == kind).map(|line| line[key].clone()).collect()
}

/// Texts of the next `count` messages that a `tail --json` prints.
pub(crate) fn next_texts(tail: &Tail, count: usize) -> Vec<String> {
    let next = || {
        let mut lines = tail.lines.try_iter().map(|line| serde_json::from_str::<Value>(&line).unwrap());
        lines.find(|line| line["type"] == "message").map(|line| line["text"].as_str().unwrap().to_owned())
    };
    (0..count).map(|_| wait_for("a message in the tail", next)).collect()
}

#[test]
fn rooms_are_created_joined_moderated_and_deleted() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let run = |person: &Terminal, command: &str| person.chat(&command.split(' ').collect::<Vec<_>>());

    run(&ann, "room create lab nobody").failed(REFUSED, "no user called nobody");
    let lab = column(&ann, "room create lab --public --topic mice", "room", "conversation").remove(0);
    run(&ann, "send room:lab first").done();
    run(&ann, "send lab lost").failed(REFUSED, "room:lab");
    run(&bob, "history #lab").failed(REFUSED, "chat room list --public");
    assert_eq!(column(&bob, "room list la", "room", "topic"), ["mice"]);
    assert_eq!(column(&bob, "room join LAB", "room", "role"), ["member"]);
    assert_eq!(column(&bob, "history #lab", "message", "sender"), ["ann"]);
    assert_eq!(column(&bob, "history #lab", "notice", "act"), ["created", "joined"]);

    let number = column(&bob, "send room:lab spam", "stored", "number").remove(0);
    let readers = format!("room members lab --read {number}");
    assert!(column(&bob, &readers, "member", "username").is_empty());
    let listed = run(&ann, "conversations").done();
    assert!(listed.contains("#lab (1 unread)  bob: spam"), "{listed}");
    run(&ann, "read room:lab").done();
    assert_eq!(column(&bob, &readers, "member", "username"), ["ann"]);
    run(&ann, &format!("delete room:lab {number}")).done();
    assert_eq!(column(&bob, "history room:lab", "message", "text"), ["first"]);

    // `unban` and `remove` are the same request, and must not do each other's work.
    run(&ann, "room unban lab bob").failed(REFUSED, "not banned");
    run(&ann, "room remove lab bob --ban").done();
    run(&ann, "room remove lab bob").failed(REFUSED, "not in #lab");
    run(&bob, "room join lab").failed(REFUSED, "banned");
    run(&ann, "room unban lab bob").done();
    run(&ann, "room add lab BOB").done();
    run(&ann, "room set lab --announce").done();
    run(&bob, "send room:lab refused").failed(REFUSED, "not sent");
    run(&ann, "room role lab bob moderator").done();
    run(&bob, "send room:lab allowed").done();

    run(&bob, "room create lab ann").done();
    // A new profile cannot tell which of the two rooms came first.
    let new_profile = ann.with_profile("ann2");
    run(&new_profile, "login ann").done();
    run(&new_profile, "send room:lab ambiguous").failed(REFUSED, &format!("'#{lab}'"));
    run(&ann, &format!("room delete {lab}")).failed(USAGE, "for 2 members");
    run(&ann, &format!("room delete {lab} --yes")).done();
    assert_eq!(column(&bob, "room list", "room", "role"), ["owner"]);
    cluster.finish();
}

#[test]
fn tail_prints_each_room_message_once_and_in_order_across_outages() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    ann.chat(&["room", "create", "lab", "bob"]).done();
    // Too many for a sync to carry, so that `tail` has a gap to fill.
    let send_batch = |prefix: &str| {
        let texts: Vec<_> = (0..=ROOM_SYNC_MESSAGES_MAX).map(|at| format!("{prefix}{at}")).collect();
        texts.iter().for_each(|text| drop(ann.chat(&["send", "room:lab", text, "--queue"]).done()));
        ann.chat(&["send", "room:lab", "last"]).done();
        [texts, vec!["last".to_owned()]].concat()
    };

    let texts = send_batch("before");
    let mut tail = Tail::start(&bob, &["tail", "room:lab", "--json"]);
    assert_eq!(next_texts(&tail, texts.len()), texts);

    tail.process.signal(Signal::STOP);
    cluster.nodes[0].kill();
    cluster.start_together(&[0]);
    let texts = send_batch("offline");
    tail.process.signal(Signal::CONT);
    assert_eq!(next_texts(&tail, texts.len()), texts);

    // A push carries only the beginning of this one.
    let long = "x".repeat(ROOM_PUSH_TEXT_BYTES_MAX + 1);
    ann.chat(&["send", "room:lab", &long]).done();
    ann.chat(&["send", "room:lab", "short"]).done();
    assert_eq!(next_texts(&tail, 2), [&long, "short"]);
    wait_until("everything is read", || column(&bob, "conversations", "conversation", "unread") == [0]);

    ann.chat(&["room", "remove", "lab", "bob"]).done();
    ann.chat(&["send", "room:lab", "after"]).done();
    assert_eq!(tail.process.wait_exit().code(), Some(REFUSED));
    let rest: Vec<_> = tail.lines.iter().filter(|line| line.contains(r#""type":"message""#)).collect();
    assert!(rest.is_empty(), "{rest:?}");
    cluster.finish();
}
