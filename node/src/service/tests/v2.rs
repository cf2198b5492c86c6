//! Tests of the v2 dialect in both codecs: texts, names, and the end of connections.

use node_base::fairness::network::Network;
use node_base::limits::ANSWERS_PER_CONNECTION_MAX;
use wire::frame;
use wire::limits::{DEVICES_PER_USER_MAX, MESSAGE_TEXT_BYTES_MAX};
use wire::v2::FromNode;

use super::*;

pub(super) const CODECS: [Codec; 2] = [Codec::Json2, Codec::Samira2];

/// Person who is logged in on a connection, with the last sequence number.
pub(super) struct LoggedIn {
    pub(super) client: Client,
    pub(super) device: u64,
    pub(super) seq: u64,
}

impl Server {
    pub(super) async fn send_frames(&self, client: Client, frames: &[Value]) {
        let (mut bytes, mut events) = (Vec::new(), Vec::new());
        for frame in frames {
            let from = bytes.len();
            client.codec.encode_frame_to_vec(frame, &mut bytes).unwrap();
            events.push(Event::Frame { conn: client.conn, range: from..bytes.len() });
        }
        self.send_batch(events, bytes).await;
    }

    /// Waits for the next frame with content on a connection.
    pub(super) async fn frame(&mut self, client: Client) -> Value {
        loop {
            let mut bytes = self.receive(client).await.bytes;
            if !bytes.is_empty() {
                return read(client.codec, &mut bytes);
            }
        }
    }

    /// Sends the request `name` and returns its reply, skipping events.
    pub(super) async fn request(&mut self, client: Client, name: &str, content: Value) -> Value {
        self.send_frames(client, &[json!({"id": 9, name: content})]).await;
        loop {
            let frame = self.frame(client).await;
            if frame["re"] == 9 {
                return frame;
            }
        }
    }

    pub(super) async fn greet(&mut self, codec: Codec) -> Client {
        let client = self.open(Ipv4Addr::LOCALHOST, codec).await;
        let welcome = self.request(client, "hello", json!({"samira": 2})).await;
        assert_eq!(welcome["welcome"]["samira"], 2);
        client
    }

    pub(super) async fn sign_up(&mut self, codec: Codec, name: &str) -> LoggedIn {
        let client = self.greet(codec).await;
        let session = self.request(client, "signup", json!({"username": name, "password": PASSWORD})).await;
        LoggedIn { client, device: session["session"]["device"].as_u64().unwrap_or(0), seq: 0 }
    }

    pub(super) async fn log_in(&mut self, codec: Codec, name: &str) -> LoggedIn {
        let client = self.greet(codec).await;
        let session = self.request(client, "login", json!({"username": name, "password": PASSWORD})).await;
        LoggedIn { client, device: session["session"]["device"].as_u64().unwrap_or(0), seq: 0 }
    }

    pub(super) async fn send_text(&mut self, person: &mut LoggedIn, to: &str, text: &str) -> Value {
        person.seq += 1;
        self.request(person.client, "send", json!({"username": to, "text": text, "seq": person.seq})).await
    }

    /// Waits for the last frame of a connection. Returns its code and text.
    pub(super) async fn bye(&mut self, client: Client) -> (u64, String) {
        loop {
            let mut last = self.receive(client).await;
            if last.close {
                let frame = read(client.codec, &mut last.bytes);
                let bye = &frame["bye"];
                return (bye["code"].as_u64().unwrap(), bye["text"].as_str().unwrap().to_owned());
            }
        }
    }
}

/// Decodes a node's frame and converts it to JSON, whatever its codec.
pub(super) fn read(codec: Codec, bytes: &mut [u8]) -> Value {
    let frame: FromNode<'_> = codec.decode_v2(frame::body(codec, bytes)).unwrap();
    let mut json = Vec::new();
    Codec::Json2.encode_v2(&frame, &mut json).unwrap();
    serde_json::from_slice(&json).unwrap()
}

pub(super) fn code(reply: &Value) -> u64 {
    reply["error"]["code"].as_u64().unwrap_or_default()
}

#[tokio::test]
async fn a_text_is_stored_with_line_feeds_and_without_controls() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let mut alice = server.sign_up(codec, "alice").await;
        let sent = server.send_text(&mut alice, "alice", "a\r\n\tb\nc").await;
        assert_eq!(sent["sent"]["number"], 1, "{sent}");
        let long = "x".repeat(MESSAGE_TEXT_BYTES_MAX + 1);
        for wrong in ["", " \n\t\u{3000}", "\r\n", "a\0", "a\rb", "\x1b[2J", "\u{7f}", "a\u{85}", "\u{9b}2J", &long] {
            let refused = server.send_text(&mut alice, "alice", wrong).await;
            assert_eq!(code(&refused), 200, "{codec:?} {wrong:?}: {refused}");
            assert!(refused["error"]["text"].as_str().unwrap().contains(" message "), "{refused}");
        }
        // Each refusal has used up its sequence number and nothing else.
        let sent = server.send_text(&mut alice, "alice", "after").await;
        assert_eq!(sent["sent"]["number"], 2);
        assert_eq!(server.texts(1), ["after", "a\n\tb\nc"]);
        alice.seq += 1;
        let nickname = json!({"nickname": "a\u{85}b", "seq": alice.seq});
        let refused = server.request(alice.client, "nickname", nickname).await;
        assert_eq!(code(&refused), 205, "{refused}");
        let anonymous = server.greet(codec).await;
        let login = json!({"username": "alice", "password": PASSWORD, "device_name": "a\u{9b}b"});
        let refused = server.request(anonymous, "login", login).await;
        assert_eq!(code(&refused), 205, "{refused}");
    }
}

#[tokio::test]
async fn legacy_dialect_validates_texts_the_same_way() {
    for codec in [Codec::Json, Codec::Samira1] {
        let mut server = Server::start().await;
        let client = server.connect(codec).await;
        // Only the text is compared, because SAMIRA/1 encodes `true` and `false` as 1 and 0.
        let error_text = |reply: Value| reply["error_message"].as_str().unwrap().to_owned();
        for name in ["alice", "bob"] {
            server.ask(client, signup(name)).await;
        }
        server.ask(client, login("alice")).await;
        let control = |found| {
            format!("The message contains a control character; only line breaks and tabs are allowed. It is {found}.")
        };
        for (text, expected) in [
            ("a\r\n\tb\n", ""),
            (" \r\n\t", "Missing required fields."),
            ("", "Missing required fields."),
            ("a\0b", &*control("U+0000 (null) at position 2")),
            ("a\rb", &*control("U+000D (carriage return) at position 2")),
            ("\u{9b}2J", &*control("U+009B at position 1")),
            ("\u{7f}", &*control("U+007F (delete) at position 1")),
        ] {
            let reply = server.say(client, "alice", "alice_bob", text).await;
            assert_eq!(error_text(reply), expected, "{codec:?} {text:?}");
        }
        assert_eq!(server.texts(1), ["a\n\tb\n"]);
    }
}

#[tokio::test]
async fn unknown_and_deleted_names_give_the_same_error() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let mut alice = server.sign_up(codec, "alice").await;
        let bob = server.sign_up(codec, "bob").await;
        let sent = server.send_text(&mut alice, "bob", "hello").await;
        let deletion = json!({"password": PASSWORD, "confirm": true});
        assert_eq!(server.request(bob.client, "delete_account", deletion).await["re"], 9);
        for name in ["carol", "bob", &"x".repeat(999)] {
            let opened = server.request(alice.client, "open", json!({"username": name})).await;
            let sent = server.send_text(&mut alice, name, "hello").await;
            assert_eq!((code(&opened), code(&sent)), (207, 207), "{opened} {sent}");
            assert_eq!(opened["error"]["text"], sent["error"]["text"]);
        }
        // A repeated request receives the same answer.
        let again = json!({"username": "carol", "text": "hello", "seq": 2});
        assert_eq!(code(&server.request(alice.client, "send", again).await), 207);
        let settled = server.request(alice.client, "clear", json!({"seq": 2})).await;
        assert_eq!((code(&settled), settled["error"]["text"].as_str()), (207, Some("nobody is called carol")));
        alice.seq += 1;
        let old = json!({"conversation": sent["sent"]["conversation"], "text": "hello?", "seq": alice.seq});
        let refused = server.request(alice.client, "send", old).await;
        assert_eq!(code(&refused), 209);
        assert_eq!(refused["error"]["text"], "bob has deleted the account");
    }
}

#[tokio::test]
async fn two_requests_in_a_frame_are_refused() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let alice = server.sign_up(codec, "alice").await;
        let two = json!({"id": 1, "ping": {}, "account": {}});
        server.send_frames(alice.client, &[two]).await;
        let (code, text) = server.bye(alice.client).await;
        assert_eq!(code, 200);
        assert!(text.starts_with("more than one message in a frame at byte "), "{text}");
    }
    // The same holds for the first frame, which decides the dialect.
    let mut server = Server::start().await;
    let client = Client { conn: ConnId { slot: 0, generation: 0 }, codec: Codec::Json2 };
    let frame = br#"{"id":1,"hello":{"samira":2},"hello":{}}"#.to_vec();
    let events = vec![opened(client.conn, Codec::Json), Event::Frame { conn: client.conn, range: 0..frame.len() }];
    server.send_batch(events, frame).await;
    assert_eq!(server.bye(client).await.0, 200);
}

#[tokio::test]
async fn json_reply_to_malformed_input_ends_with_a_line_feed() {
    let mut server = Server::start().await;
    let error = wire::DecodeError { at: 0, kind: wire::DecodeErrorKind::Malformed("key") };
    for (slot, codec) in (10..).zip([Codec::Json, Codec::Samira1, Codec::Json2]) {
        let client = Client { conn: ConnId { slot, generation: 0 }, codec };
        server
            .send_batch(vec![opened(client.conn, codec), Event::Malformed { conn: client.conn, error }], Vec::new())
            .await;
        let last = loop {
            let outgoing = server.receive(client).await;
            if outgoing.close {
                break outgoing.bytes;
            }
        };
        assert_eq!(last.ends_with(b"\n"), codec != Codec::Samira1, "{codec:?}: {}", last.escape_ascii());
    }
    let client = server.open(Ipv4Addr::LOCALHOST, Codec::Json).await;
    server.send(client, &[json!({"message": "connection_request"})]).await;
    let refused = server.receive(client).await;
    assert!(refused.close && refused.bytes.ends_with(b"\n"));
}

#[tokio::test]
async fn bye_keeps_its_reason_with_a_request_in_flight() {
    for codec in CODECS {
        let mut server = Server::start().await;
        server.sign_up(codec, "alice").await;
        let client = server.greet(codec).await;
        let login = json!({"id": 3, "login": {"username": "alice", "password": PASSWORD}});
        let two = json!({"id": 4, "ping": {}, "account": {}});
        server.send_frames(client, &[login, two]).await;
        assert_eq!(server.bye(client).await.0, 200, "the login was in flight; nobody was logged out");
    }
}

#[tokio::test]
async fn revoked_device_receives_the_reason() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let alice = server.sign_up(codec, "alice").await;
        let check = async |server: &mut Server, gone: Client, why: &str| {
            let (code, text) = server.bye(gone).await;
            assert!(code == 104 && text.contains(why), "{code} {text}");
        };

        let phone = server.log_in(codec, "alice").await;
        server.request(alice.client, "revoke", json!({"device": phone.device})).await;
        check(&mut server, phone.client, "by its user").await;

        let phone = server.log_in(codec, "alice").await;
        let change = json!({"password": PASSWORD, "new_password": PASSWORD});
        assert!(server.request(alice.client, "password", change).await["done"].is_object());
        check(&mut server, phone.client, "the password was changed").await;
        check(&mut server, alice.client, "the password was changed").await;

        let alice = server.log_in(codec, "alice").await;
        let phone = server.log_in(codec, "alice").await;
        for _ in 2..DEVICES_PER_USER_MAX {
            server.log_in(codec, "alice").await;
        }
        // The first device has been idle for the longest time, and `phone` for the second longest.
        server.log_in(codec, "alice").await;
        check(&mut server, alice.client, "was replaced").await;
        server.log_in(codec, "alice").await;
        check(&mut server, phone.client, "at most 32 devices").await;
    }
}

#[tokio::test]
async fn account_deletion_closes_all_its_connections() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let alice = server.sign_up(codec, "alice").await;
        let phone = server.log_in(codec, "alice").await;
        let reply = server.request(alice.client, "delete_account", json!({"password": PASSWORD})).await;
        assert!(reply["lost"].is_object(), "{reply}");
        assert!(server.request(alice.client, "ping", json!({})).await["done"].is_object(), "only asked");
        let gone = json!({"password": PASSWORD, "confirm": true});
        assert!(server.request(alice.client, "delete_account", gone).await["lost"].is_object());
        for client in [alice.client, phone.client] {
            assert_eq!(server.bye(client).await, (104, "this account was deleted".to_owned()), "{codec:?}");
        }
    }
}

#[tokio::test]
async fn plaintext_call_may_send_a_password_but_gets_no_token() {
    let mut server = Server::start().await;
    let client = Client { conn: ConnId::of_call(1), codec: Codec::Samira2 };
    let origin = Origin { network: Network::V4([127, 0, 0, 1]), connection: ConnKey::Channel(1) };
    let options = crate::connection::bridge::CallOptions::default();
    let called = Event::Called { conn: client.conn, origin, secure: Security::Plain, who: None, options };
    server.send_batch(vec![called], Vec::new()).await;
    let session = server.request(client, "signup", json!({"username": "alice", "password": PASSWORD})).await;
    assert_eq!(session["session"]["username"], "alice", "{session}");
    assert!(session["session"].get("token").is_none());
}

#[tokio::test]
async fn backpressure_blocks_only_the_slow_connection() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let slow = server.sign_up(codec, "slow").await.client;
        let other = server.sign_up(codec, "other").await.client;
        let asked: Vec<Value> = (0..20).map(|id| json!({"id": 100 + id, "account": {}})).collect();
        server.send_frames(slow, &asked).await;
        let waiting = |server: &Server| server.received.get(&slow.conn).map_or(0, VecDeque::len);
        // One query thread can answer the other client many times while the second is not scheduled.
        let mut rounds_at_the_limit = 0;
        while rounds_at_the_limit < 20 {
            assert_eq!(server.request(other, "account", json!({})).await["profile"]["username"], "other");
            rounds_at_the_limit += usize::from(waiting(&server) >= ANSWERS_PER_CONNECTION_MAX);
        }
        assert_eq!(waiting(&server), ANSWERS_PER_CONNECTION_MAX);
        // A client that reads its answers receives all of them.
        for _ in 0..20 {
            assert_eq!(server.frame(slow).await["profile"]["username"], "slow");
        }
    }
}

#[tokio::test]
async fn closed_connection_cancels_its_queued_reads() {
    let mut server = Server::start().await;
    let gone = server.sign_up(Codec::Json2, "gone").await.client;
    let other = server.sign_up(Codec::Json2, "other").await.client;
    let asked: Vec<Value> = (0..20).map(|id| json!({"id": 100 + id, "account": {}})).collect();
    server.send_frames(gone, &asked).await;
    server.request(other, "account", json!({})).await;
    server.send_batch(vec![Event::Closed { conn: gone.conn }], Vec::new()).await;
    // Dropping the answers that wait releases their memory for other clients.
    server.received.remove(&gone.conn);
    for _ in 0..20 {
        server.request(other, "account", json!({})).await;
    }
    let late = server.received.get(&gone.conn).map_or(0, VecDeque::len);
    assert!(late <= ANSWERS_PER_CONNECTION_MAX, "{late} of 20 were read for nobody");
}

#[tokio::test]
async fn no_op_write_returns_the_cached_outcome_of_its_sequence_number() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let mut alice = server.sign_up(codec, "alice").await;
        let sent = server.send_text(&mut alice, "alice", "one").await;
        assert_eq!(sent["sent"]["number"], 1);
        assert_eq!(server.request(alice.client, "clear", json!({"seq": 1})).await, sent, "it was sent");
        let unused = server.request(alice.client, "clear", json!({"seq": 2})).await;
        assert_eq!(code(&unused), 208, "nothing was done: {unused}");
        // The empty `clear` has used up the sequence number.
        assert_eq!(server.send_text(&mut alice, "alice", "two").await, unused);
        assert_eq!(server.texts(1), ["one"]);
    }
}

#[tokio::test]
async fn presence_is_visible_only_to_contacts() {
    let mut server = Server::start().await;
    let alice = server.sign_up(Codec::Json2, "alice").await;
    let mut bob = server.sign_up(Codec::Json2, "bob").await;
    let watched = server.request(alice.client, "watch", json!({"users": [1, 2, 3]})).await;
    assert!(watched["done"].is_object(), "{watched}");
    let online = async |server: &mut Server| loop {
        let mut event = server.receive(alice.client).await;
        let event = read(Codec::Json2, &mut event.bytes);
        if event["presence"].is_object() {
            break event["presence"]["user"].clone();
        }
    };
    assert_eq!(online(&mut server).await, 1, "one knows oneself");
    // The first message makes the two share a conversation, so no further `watch` request is needed.
    server.send_text(&mut bob, "alice", "hello").await;
    assert_eq!(online(&mut server).await, 2);
}
