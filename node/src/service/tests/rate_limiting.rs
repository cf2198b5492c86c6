//! Tests of rate limits, quotas and a full disk.

use std::assert_matches;
use std::time::Duration;

use wire::limits::PIPELINE_MAX;
use wire::session::writes::Writes;
use wire::time::Millis;
use wire::v2::Code;
use wire::v2::reply::{Error, Session};

use super::v2::{CODECS, LoggedIn, code};
use super::*;

fn rate(text: &str) -> node_base::fairness::rate::Rate {
    text.parse().unwrap()
}

/// Returns the time since `start`, for the session of a client.
fn now(start: std::time::Instant) -> Millis {
    Millis::from_ms(u64::try_from(start.elapsed().as_millis()).unwrap())
}

#[tokio::test]
async fn conversation_rate_limit_spares_existing_conversations() {
    for codec in CODECS {
        let mut server = Server::start_at(Rates { conversations: rate("2,1/h"), ..Rates::OFF }).await;
        let mut alice = server.sign_up(codec, "alice").await;
        for name in ["bob", "cai", "dee"] {
            server.sign_up(codec, name).await;
        }
        // An empty conversation that is opened, and then written in, counts once.
        assert_eq!(code(&server.request(alice.client, "open", json!({"username": "bob"})).await), 0);
        for name in ["bob", "cai"] {
            assert_eq!(server.send_text(&mut alice, name, "hello").await["sent"]["number"], 1);
        }
        let too_many = server.send_text(&mut alice, "dee", "hello").await["error"].take();
        assert!(too_many["retry_ms"].as_u64().unwrap() > 60_000, "{too_many}");
        assert!(too_many["text"].as_str().unwrap().contains("conversations"), "{too_many}");
        // The refused message has left its number free.
        alice.seq -= 1;
        for number in 2..4 {
            let sent = server.send_text(&mut alice, "cai", "and").await;
            assert_eq!(sent["sent"]["number"], number, "{sent}");
        }
        assert_eq!(code(&server.send_text(&mut alice, "nobody", "hello").await), 207);
        // A used number gets its earlier answer, whatever the request asks now.
        alice.seq -= 1;
        assert_eq!(code(&server.send_text(&mut alice, "dee", "hello").await), 207);
    }
}

#[tokio::test]
async fn error_names_the_invalid_value() {
    let mut server = Server::start().await;
    let LoggedIn { client, .. } = server.sign_up(Codec::Json2, "alice").await;
    let wrong = [
        ("view_limit", json!({"view_limit": 0, "seq": 1}), "from 1 to 100000"),
        ("view_limit", json!({"view_limit": 5}), "`seq`"),
        ("send", json!({"text": "hello", "seq": 2}), "no recipient"),
        ("send", json!({"user": 999, "text": "hello", "seq": 3}), "user id"),
    ];
    for (request, content, expected) in wrong {
        let reply = server.request(client, request, content).await;
        assert_eq!(code(&reply), 200, "{reply}");
        assert!(reply["error"]["text"].as_str().unwrap().contains(expected), "{reply}");
    }
}

#[tokio::test]
async fn rate_limited_writes_stay_in_order_and_none_is_lost() {
    const COUNT: u64 = 40;
    for codec in CODECS {
        let mut server = Server::start_at(Rates { writes: rate("10,40/s"), ..Rates::OFF }).await;
        let LoggedIn { client, .. } = server.sign_up(codec, "alice").await;
        let submitted = server.proposals();
        let mut writes = Writes::<PIPELINE_MAX>::new();
        writes.handle_session(&Session::default()).unwrap();
        let start = Clock::system().monotonic();
        assert_eq!((0..COUNT).filter_map(|_| writes.assign()).last(), Some(COUNT));
        let mut refused = 0;
        while writes.unanswered() > 0 {
            let mut frames = Vec::new();
            while let Some(due) = writes.poll_send(now(start)) {
                let send = json!({"username": "alice", "text": due.seq.to_string(), "seq": due.seq});
                frames.push(json!({"id": due.seq, "send": send}));
            }
            server.send_frames(client, &frames).await;
            while writes.in_flight() > 0 {
                let frame = server.frame(client).await;
                let Some(seq) = frame["re"].as_u64() else { continue };
                let error = Error {
                    code: Code::from_number(code(&frame) as u16),
                    text: "",
                    retry_ms: frame["error"]["retry_ms"].as_u64().unwrap_or(0),
                };
                if frame["error"].is_null() {
                    writes.handle_answer(seq, Ok(()), now(start));
                } else {
                    assert_matches!(error.code, Code::Busy | Code::OutOfOrder, "{frame}");
                    assert!(error.retry_ms > 0, "{frame}");
                    writes.handle_answer(seq, Err(&error), now(start));
                    refused += 1;
                }
            }
            if let Some(until) = writes.poll_timeout() {
                tokio::time::sleep(Duration::from_millis(until.since(now(start)))).await;
            }
        }
        assert!(refused > 0, "the rate limit was never hit");
        assert_eq!(server.texts(1), (1..=COUNT).rev().map(|seq| seq.to_string()).collect::<Vec<_>>());
        // Writes after a refused one are not proposed, because apply would refuse the gap.
        assert_eq!(server.proposals() - submitted, COUNT as usize);
    }
}

#[tokio::test]
async fn rate_limited_legacy_client_gets_busy_and_others_continue() {
    let mut server = Server::start_at(Rates { writes: rate("3,1/h"), ..Rates::OFF }).await;
    let (alice, bob) = (server.join("alice").await, server.join("bob").await);
    server.ask(alice, start_chat("alice", "bob")).await;
    for _ in 0..2 {
        assert_eq!(server.say(alice, "alice", "alice_bob", "hello").await, done());
    }
    assert_eq!(server.say(alice, "alice", "alice_bob", "hello").await, refused(wire::legacy::text::BUSY));
    assert_eq!(server.say(bob, "bob", "alice_bob", "hello").await, done());
    assert_eq!(contents(&server.messages(alice, "alice", "alice_bob").await).len(), 3);
}

#[tokio::test]
async fn signups_are_rate_limited_per_subnet() {
    let mut server = Server::start_at(Rates { signups: rate("2,1/h"), ..Rates::OFF }).await;
    server.join("alice").await;
    server.sign_up(Codec::Json2, "bob").await;
    let third = server.connect(Codec::Json).await;
    let request = signup("carol");
    assert_eq!(server.ask(third, request.clone()).await, refused(wire::legacy::text::BUSY));
    let own = server.greet(Codec::Samira2).await;
    let reply = server.request(own, "signup", json!({"username": "carol", "password": PASSWORD})).await;
    assert_eq!(code(&reply), u64::from(Code::Busy.number()), "{reply}");
    assert!(reply["error"]["retry_ms"].as_u64().unwrap() > 1000, "{reply}");
    let elsewhere = server.connect_from([192, 0, 2, 7].into(), Codec::Json).await;
    assert_eq!(server.ask(elsewhere, request).await, done());
}

#[tokio::test]
async fn typing_notifications_are_rate_limited() {
    let mut server = Server::start_at(Rates { requests: rate("200,1/h"), ..Rates::OFF }).await;
    let mut alice = server.sign_up(Codec::Samira2, "alice").await;
    let bob = server.sign_up(Codec::Samira2, "bob").await;
    server.request(bob.client, "sync", json!({})).await;
    let conversation = server.send_text(&mut alice, "bob", "hello").await["sent"]["conversation"].clone();
    // A message that is stored before he has this update comes with it, and not as an event of its own.
    while server.frame(bob.client).await["update"].is_null() {}
    for _ in 0..200 {
        let typing = json!({"conversation": conversation, "on": true});
        assert_eq!(code(&server.request(alice.client, "typing", typing).await), 0);
    }
    let typing = json!({"conversation": conversation, "on": false});
    assert_eq!(code(&server.request(alice.client, "typing", typing).await), u64::from(Code::Busy.number()));
    server.send_text(&mut alice, "bob", "last").await;
    let mut events = 0;
    loop {
        let frame = server.frame(bob.client).await;
        events += usize::from(frame["typing"].is_object());
        if frame["message"]["text"] == "last" {
            break;
        }
    }
    // The upper bound is high, because a busy machine may take some seconds for this.
    assert!((1..20).contains(&events), "{events} times");
}

#[tokio::test]
async fn repeated_watch_reports_only_added_and_dropped_users() {
    let mut server = Server::start().await;
    let mut people = [
        server.sign_up(Codec::Samira2, "alice").await,
        server.sign_up(Codec::Samira2, "bob").await,
        server.sign_up(Codec::Samira2, "carol").await,
    ];
    for other in ["bob", "carol"] {
        server.send_text(&mut people[0], other, "hello").await;
    }
    let alice = people[0].client;
    let mut events = Vec::new();
    for users in [vec![2, 1], vec![1, 2, 2], vec![2, 3], vec![], vec![2]] {
        server.request(alice, "watch", json!({"users": users})).await;
        server.send_frames(alice, &[json!({"id": 2, "ping": {}})]).await;
        let (mut online, mut offline) = (Vec::new(), Vec::new());
        loop {
            let frame = server.frame(alice).await;
            let reported = if frame["presence"]["online"] == true { &mut online } else { &mut offline };
            reported.extend(frame["presence"]["user"].as_u64());
            if frame["re"] == 2 {
                break;
            }
        }
        events.push((online, offline));
    }
    let (online, offline): (Vec<_>, Vec<_>) = events.into_iter().unzip();
    assert_eq!(online, [vec![1, 2], vec![], vec![3], vec![], vec![2]]);
    assert_eq!(offline, [vec![], vec![], vec![1], vec![2, 3], vec![]]);
}

#[tokio::test]
async fn full_disk_refuses_only_writes_that_grow_the_database() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    server.ask(alice, start_chat("alice", "bob")).await;
    assert_eq!(server.say(alice, "alice", "alice_bob", "one").await, done());
    let mut carol = server.sign_up(Codec::Samira2, "carol").await;
    let sent = server.send_text(&mut carol, "bob", "two").await;
    let conversation = sent["sent"]["conversation"].clone();

    server.with(|inner| inner.has_free_space = false);
    assert_eq!(server.say(alice, "alice", "alice_bob", "more").await, refused(wire::legacy::text::DISK_FULL));
    let anonymous = server.connect(Codec::Json).await;
    assert_eq!(server.ask(anonymous, signup("dan")).await, refused(wire::legacy::text::DISK_FULL));
    let reply = server.send_text(&mut carol, "bob", "more").await;
    assert_eq!(code(&reply), u64::from(Code::DiskFull.number()), "{reply}");
    // The refused write has used up its sequence number, so the deletion that frees space can follow it.
    carol.seq += 1;
    let delete = json!({"conversation": conversation, "numbers": [1], "seq": carol.seq});
    assert_eq!(server.request(carol.client, "delete", delete).await["removed"]["count"], 1);
    assert_eq!(contents(&server.messages(bob, "bob", "alice_bob").await), ["one"]);
    server.log_in(Codec::Samira2, "carol").await;

    server.with(|inner| inner.has_free_space = true);
    assert_eq!(server.send_text(&mut carol, "bob", "again").await["sent"]["number"], 2);
}

#[tokio::test]
async fn full_disk_still_compares_a_retried_message() {
    let mut server = Server::start().await;
    let mut alice = server.sign_up(Codec::Samira2, "alice").await;
    let sent = server.send_text(&mut alice, "alice", "one").await;
    server.with(|inner| inner.has_free_space = false);
    for expected in [Code::Undecided, Code::NumberTaken] {
        alice.seq -= 1;
        let reply = server.send_text(&mut alice, "alice", "another").await;
        assert_eq!(code(&reply), u64::from(expected.number()), "{reply}");
    }
    alice.seq -= 1;
    assert_eq!(server.send_text(&mut alice, "alice", "one").await["sent"], sent["sent"]);
    assert_eq!(code(&server.send_text(&mut alice, "alice", "two").await), u64::from(Code::DiskFull.number()));
}

#[tokio::test]
async fn deleting_messages_frees_quota() {
    let mut server = Server::start_from(None, Rates::OFF, Quota::new(Some(100))).await;
    let mut alice = server.sign_up(Codec::Samira2, "alice").await;
    let text = "x".repeat(60);
    for number in 1..=2 {
        assert_eq!(server.send_text(&mut alice, "alice", &text).await["sent"]["number"], number);
    }
    let reply = server.send_text(&mut alice, "alice", "more").await;
    assert_eq!(code(&reply), u64::from(Code::QuotaReached.number()), "{reply}");
    let bob = server.join("bob").await;
    server.ask(bob, start_chat("bob", "alice")).await;
    assert_eq!(server.say(bob, "bob", "alice_bob", &text).await, done());

    alice.seq += 1;
    let delete = json!({"conversation": 1, "numbers": [1], "seq": alice.seq});
    assert_eq!(server.request(alice.client, "delete", delete).await["removed"]["count"], 1);
    assert_eq!(server.send_text(&mut alice, "alice", "more").await["sent"]["number"], 3);
}
