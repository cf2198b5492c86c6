//! Malformed input on every port of a running node. The node replies with an error where the dialect has one, and
//! closes the connection. Other clients are unaffected, memory stays bounded, and nothing panics.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream, UdpSocket};
use std::os::unix::net::UnixStream;

use harness::cluster::{Cluster, Node};
use harness::legacy_client::{Client, password};
use harness::usage::resident_bytes;
use harness::{WAIT_TIMEOUT, wait_until};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wire::codec::Codec;
use wire::frame::Splitter;
use wire::legacy::{Hello, Request};
use wire::limits::{DELETE_INDICES_MAX, DEPTH_MAX, REQUEST_BYTES_MAX, WATCH_PREFACE};

/// Megabytes by which a node may grow during one test, because of its caches and its allocator.
const GROWTH_MB_MAX: u64 = 64;

/// First byte of a TLS connection.
const TLS: u8 = 0x16;

/// A node and a well-behaved control client, with the node's memory use before the test.
struct Target {
    cluster: Cluster,
    control: Client,
    chat: String,
    sent: usize,
    rss_mb: u64,
}

impl Target {
    fn start() -> Self {
        let mut cluster = Cluster::empty();
        let address = cluster.add_node().address();
        let (control, chat) = Client::with_conversation(address, Codec::Json, ["alice", "bob"]).unwrap();
        let rss_mb = resident_bytes(cluster.nodes[0].pid()) >> 20;
        Self { cluster, control, chat, sent: 0, rss_mb }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    fn address(&self) -> SocketAddr {
        self.node().address()
    }

    /// A new connection that has sent nothing.
    fn connect_raw(&self) -> TcpStream {
        let stream = TcpStream::connect(self.address()).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        stream.set_write_timeout(Some(WAIT_TIMEOUT)).unwrap();
        stream
    }

    /// Checks that the control client can still write and read.
    fn check_control_client(&mut self) {
        self.sent += 1;
        let text = format!("still here {}", self.sent);
        self.control.send(&self.chat, "alice", &text).unwrap();
        assert_eq!(self.control.chats("alice").unwrap().len(), 1);
    }

    /// Checks at the end of a test that the node is alive, has not grown much, and has not panicked.
    fn check(mut self, what: &str) {
        self.check_control_client();
        let node = self.node();
        wait_until("the unauthenticated connections to close", || {
            node.status().is_some_and(|status| status.clients == 1)
        });
        let now = resident_bytes(node.pid()) >> 20;
        println!("{what}: resident {} MB before, {now} MB behind", self.rss_mb);
        assert!(now < self.rss_mb + GROWTH_MB_MAX, "{what}: {} MB became {now} MB", self.rss_mb);
        assert!(!node.printed().contains("panicked at"), "{what}: a panic");
        node.stop();
    }
}

/// Sends all bytes, closes the sending direction, and returns the answer. The server may have closed or reset the
/// connection before it has read everything.
fn exchange(mut stream: TcpStream, bytes: &[u8]) -> Vec<u8> {
    let _ = stream.write_all(bytes);
    let _ = stream.shutdown(Shutdown::Write);
    let mut got = Vec::new();
    let mut chunk = [0; 8192];
    loop {
        match harness::read_some(&mut stream, &mut chunk) {
            Ok(0) => return got,
            Ok(count) => got.extend_from_slice(&chunk[..count]),
            Err(error) if error.kind() == ErrorKind::ConnectionReset => return got,
            Err(error) => panic!("the connection was left open: {error}"),
        }
    }
}

fn encode(codec: Codec, message: &impl serde::Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec.encode_to_vec(message, &mut bytes).unwrap();
    bytes
}

fn hello(codec: Codec) -> Vec<u8> {
    encode(codec, &Hello::new("unauthenticated"))
}

/// All replies as text. Each must be a complete message of the codec.
fn replies(codec: Codec, mut bytes: &[u8]) -> Vec<String> {
    let mut splitter = Splitter::new(codec);
    let mut replies = Vec::new();
    while let Some(len) = splitter.push(bytes).expect("replies are messages") {
        let mut reply = bytes[..len].to_vec();
        codec.decode::<IgnoredAny>(&mut reply).expect("replies are whole");
        replies.push(String::from_utf8_lossy(&bytes[..len]).into_owned());
        bytes = &bytes[len..];
    }
    // JSON replies end with a line break.
    assert!(bytes.is_empty() || (codec == Codec::Json && bytes == b"\n"), "a reply was cut off: {bytes:02x?}");
    replies
}

/// A valid request of each action.
fn requests() -> Vec<Value> {
    vec![
        json!({"action": "signup", "username": "carol", "nickname": "C", "password": password("carol")}),
        json!({"action": "login", "username": "alice", "password": password("alice")}),
        json!({"action": "start_chat", "current_user": "alice", "other_user": "bob"}),
        json!({"action": "send_chat_message", "chat_id": "alice_bob", "sender": "alice", "content": "hi \u{e9}\u{1f525}"}),
        json!({"action": "get_messages", "chat_id": "alice_bob", "current_user": "alice"}),
        json!({"action": "get_chats", "user_id": "alice"}),
        json!({"action": "get_all_users", "exclude_username": "alice"}),
        json!({"action": "get_users_to_display", "exclude_username": "alice", "current_user": "alice",
               "search_pattern": "b", "page": 1, "users_per_page": 5}),
        json!({"action": "update_view_limit", "username": "alice", "new_limit": 7}),
        json!({"action": "save_settings", "username": "alice", "message_limit": "7"}),
        json!({"action": "get_user_message_limit", "username": "alice"}),
        json!({"action": "delete_messages", "chat_id": "alice_bob", "message_indices": [99], "current_user": "alice"}),
        json!({"action": "delete_chats", "chat_ids": ["alice_bob"], "current_user": "alice"}),
        json!({"action": "delete_user", "username": "carol"}),
    ]
}

#[test]
fn test_requests_cover_every_legacy_action() {
    let requests = requests();
    let mut actions: Vec<_> = requests.iter().map(|request| request["action"].as_str().unwrap()).collect();
    actions.sort_unstable();
    let mut known = Request::ACTIONS.to_vec();
    known.sort_unstable();
    assert_eq!(actions, known);
}

#[test]
fn malformed_requests_get_an_error_and_are_closed() {
    let mut target = Target::start();
    let deep = |depth: usize| format!("{}{}", "{\"a\":".repeat(depth), "1");
    let mut deep_samira = vec![];
    (0..=DEPTH_MAX).for_each(|_| deep_samira.extend_from_slice(b"\x07\0\0\0\x01\0\x01a"));
    let long = format!("{{\"action\": \"{}\"}}", "x".repeat(REQUEST_BYTES_MAX));
    let cases: Vec<(&str, Codec, Vec<u8>, &str)> = vec![
        ("garbage", Codec::Json, b"\x00\xff\x00\xff".to_vec(), "Malformed message"),
        ("garbage", Codec::Samira1, b"\x00\xff\x00\xff".to_vec(), "Malformed message"),
        ("text", Codec::Json, b"GET / HTTP/1.1\r\nHost: x\r\n\r\n".to_vec(), "Malformed message"),
        ("the other codec", Codec::Json, hello(Codec::Samira1), "Malformed message"),
        ("the other codec", Codec::Samira1, hello(Codec::Json), "Malformed message"),
        ("an array", Codec::Json, b"[1, 2]".to_vec(), "Malformed message"),
        ("a number as key", Codec::Json, b"{1: 2}".to_vec(), "Malformed message"),
        ("a lone surrogate", Codec::Json, br#"{"action": "\ud800"}"#.to_vec(), "Malformed message"),
        ("a bad escape", Codec::Json, br#"{"action": "\x"}"#.to_vec(), "Malformed message"),
        ("a control character", Codec::Json, b"{\"action\": \"\x01\"}".to_vec(), "Malformed message"),
        ("bad UTF-8 in a value", Codec::Json, b"{\"action\": \"\xff\"}".to_vec(), "not UTF-8"),
        ("bad UTF-8 in a key", Codec::Json, b"{\"\xc3\x28\": 1}".to_vec(), "not UTF-8"),
        ("bad UTF-8", Codec::Samira1, b"\x07\0\0\0\x01\0\x06action\x01\0\0\0\x01\xff".to_vec(), "not UTF-8"),
        ("deep nesting", Codec::Json, deep(DEPTH_MAX + 1).into_bytes(), "nesting depth"),
        ("100 000 levels", Codec::Json, b"{\"a\": ".iter().copied().chain([b'['; 100_000]).collect(), "nesting depth"),
        ("deep nesting", Codec::Samira1, deep_samira, "nesting depth"),
        ("2^32 - 1 pairs", Codec::Samira1, b"\x07\xff\xff\xff\xff".to_vec(), "item count"),
        ("2^32 - 1 items", Codec::Samira1, b"\x07\0\0\0\x01\0\x01a\x06\xff\xff\xff\xff".to_vec(), "item count"),
        ("a text of 4 GiB", Codec::Samira1, b"\x07\0\0\0\x01\0\x01a\x01\xff\xff\xff\xff".to_vec(), "message size"),
        ("an unknown tag", Codec::Samira1, b"\x07\0\0\0\x01\0\x01a\x08".to_vec(), "malformed tag"),
        ("a request without end", Codec::Json, long.into_bytes(), "message size"),
    ];
    for (what, codec, bytes, words) in &cases {
        let answered = exchange(target.connect_raw(), &[hello(*codec), bytes.clone()].concat());
        let answered = replies(*codec, &answered);
        assert_eq!(answered.len(), 2, "{what} in {codec:?}: a welcome and a reason: {answered:?}");
        assert!(answered[1].contains(words), "{what} in {codec:?}: no {words:?} in {answered:?}");
        target.check_control_client();
    }
    // The cases are repeated as the first bytes of a connection, if these choose the right codec.
    for (what, codec, bytes, words) in
        cases.iter().filter(|(_, codec, bytes, _)| Codec::sniff(bytes[0]) == Some(*codec))
    {
        let answered = replies(*codec, &exchange(target.connect_raw(), bytes));
        assert!(answered.len() == 1 && answered[0].contains(words), "{what} first, in {codec:?}: {answered:?}");
    }
    target.check("no requests");
}

#[test]
fn unknown_first_byte_closes_the_connection_silently() {
    let mut target = Target::start();
    let is_legacy = |first| matches!(Codec::sniff(first), Some(Codec::Json | Codec::Samira1));
    let known = |first: u8| is_legacy(first) || first.is_ascii_uppercase() || first == WATCH_PREFACE;
    for first in (0..=u8::MAX).filter(|first| !known(*first)) {
        let (mut stream, bytes) = (target.connect_raw(), [&[first][..], b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"].concat());
        let answered = if first == TLS {
            // The stream stays open, because a queued handshake is dropped when its client stops sending.
            stream.write_all(&bytes).unwrap();
            stream.peek(&mut [0]).unwrap();
            exchange(stream, b"")
        } else {
            exchange(stream, &bytes)
        };
        // A TLS client gets an alert: fatal, 50 (decode error).
        let expected: &[u8] = if first == TLS { &[21, 3, 3, 0, 2, 2, 50] } else { b"" };
        assert_eq!(answered, expected, "{first:#04x}");
    }
    target.check_control_client();
    // A client that claims to be a peer may open a failure detector connection. It gets no reply, whatever it sends.
    let mut watchers: Vec<TcpStream> = (0..100).map(|_| target.connect_raw()).collect();
    for watcher in &mut watchers {
        // Connections above the limit are closed at once.
        let _ = watcher.write_all(&[WATCH_PREFACE]).and_then(|()| watcher.write_all(&hello(Codec::Json)));
    }
    let node = target.node();
    wait_until("watchers count as nobody", || node.status().is_some_and(|status| status.clients == 1));
    for watcher in watchers {
        assert_eq!(exchange(watcher, b"more"), b"");
    }
    target.check("unknown first bytes");
}

#[test]
fn wrong_value_type_is_refused_without_closing_the_connection() {
    let mut target = Target::start();
    let address = target.address();
    let many: Vec<usize> = (0..=DELETE_INDICES_MAX).collect();
    let wrong = [
        Value::Null,
        json!(true),
        json!(0),
        json!(-1),
        json!(2_147_483_647),
        json!(1.5),
        json!(-1e300),
        json!(""),
        json!("x".repeat(5000)),
        json!([]),
        json!(["a", 1, null, [], {}]),
        json!(many),
        json!({}),
        json!({"a": {"b": [1]}}),
    ];
    for codec in Codec::LEGACY {
        let mut client = Client::logged_in(address, codec, "alice").unwrap();
        let mut asked = 0;
        for request in requests() {
            let keys: Vec<String> = request.as_object().unwrap().keys().cloned().collect();
            for key in &keys {
                for value in &wrong {
                    let mut request = request.clone();
                    request[key] = value.clone();
                    client.send_bytes(&encode(codec, &request)).unwrap();
                    asked += 1;
                    let reply = client.receive_bytes().unwrap();
                    assert!(reply.is_some(), "{key} = {value} in {codec:?} closed the connection: {request}");
                }
                let mut request = request.clone();
                request.as_object_mut().unwrap().remove(key);
                client.send_bytes(&encode(codec, &request)).unwrap();
                assert!(client.receive_bytes().unwrap().is_some(), "no {key} in {codec:?}: {request}");
            }
        }
        println!("{asked} requests with a wrong value in {codec:?}");
        let unknown = json!({"action": "format_disk", "force": true});
        client.send_bytes(&encode(codec, &unknown)).unwrap();
        let reply = client.receive_bytes().unwrap().unwrap();
        assert!(String::from_utf8_lossy(&reply).contains("Invalid action"));
        // No refused request has changed who is logged in.
        client.send(&target.chat, "alice", "it goes on").unwrap();
        target.check_control_client();
    }
    target.check("wrong values");
}

/// Random bytes that depend only on the seed.
fn noise(seed: u64, len: usize) -> Vec<u8> {
    let mut rng = fastrand::Rng::with_seed(seed);
    (0..len).map(|_| rng.u8(..)).collect()
}

#[test]
fn unauthenticated_datagrams_are_dropped() {
    let mut target = Target::start();
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.connect(target.address()).unwrap();
    // A datagram is lost if the buffer is full or an earlier one was refused, as it could be in a network.
    let send = |bytes: &[u8]| drop(socket.send(bytes));
    for seed in 0..2000 {
        send(&noise(seed, (seed as usize * 7) % 1400));
        // These have the fixed bit and a long header: Initial, 0-RTT, Handshake and Retry of version 1, followed by
        // noise.
        for kind in 0..4u8 {
            let long = [&[0xc0 | kind << 4 | (seed as u8 & 0x0f), 0, 0, 0, 1, 8], &noise(seed, 1300)[..]].concat();
            send(&long[..long.len() - (seed as usize % 1290)]);
        }
        // A short header, and versions that do not exist.
        send(&[&[0x40 | seed as u8], &noise(seed, 40)[..]].concat());
        send(&[&[0xff, 0xfa, 0xce, 0xb0, 0x0c, 20], &noise(seed, 1250)[..]].concat());
        if seed % 200 == 0 {
            target.check_control_client();
        }
    }
    // These are valid enough to begin a handshake, which then never continues. Each has connection ids of its own.
    for seed in 0..2000u64 {
        let mut initial = vec![0xc3, 0, 0, 0, 1, 8];
        initial.extend(noise(seed, 8));
        initial.extend([8]);
        initial.extend(noise(seed + 1, 8));
        initial.extend([0, 0x44, 0x9e]);
        initial.extend(noise(seed + 2, 1182));
        send(&initial);
    }
    target.check("datagrams");
}

#[test]
fn admin_socket_survives_malformed_input() {
    let target = Target::start();
    let path = target.node().dir.join("admin.sock");
    let ask = |bytes: &[u8]| -> String {
        let mut socket = UnixStream::connect(&path).unwrap();
        socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        socket.set_write_timeout(Some(WAIT_TIMEOUT)).unwrap();
        // The node may close the socket before it has read everything.
        let _ = socket.write_all(bytes);
        let _ = socket.shutdown(Shutdown::Write);
        let mut answered = Vec::new();
        match socket.read_to_end(&mut answered) {
            Err(error) if error.kind() != ErrorKind::ConnectionReset => panic!("left open: {error}"),
            _ => String::from_utf8(answered).unwrap(),
        }
    };
    let lines: &[&[u8]] = &[
        b"\n",
        b"garbage\n",
        b"{}\n",
        b"[]\n",
        b"{\"command\": \"format-disk\"}\n",
        b"{\"command\": 7}\n",
        b"{\"command\": \"status\"",
        b"\xff\xfe\xfd\n",
        b"\0\0\0\0\n",
    ];
    for line in lines {
        let answered = ask(line);
        let reply: Value = serde_json::from_str(&answered).unwrap_or_else(|_| panic!("{line:?}: {answered:?}"));
        assert!(reply["error"].as_str().is_some_and(|error| error.contains("not a request")), "{line:?}: {answered}");
    }
    let nested = [b"{\"command\": ".repeat(300), b"\n".to_vec()].concat();
    let huge = [b"{\"command\": \"".to_vec(), vec![b'x'; 100_000], b"\"}\n".to_vec()].concat();
    for (what, bytes) in [("deep nesting", nested), ("a huge line", huge), ("an endless line", vec![b'x'; 64 << 20])] {
        let answered = ask(&bytes);
        assert!(answered.contains("\"error\""), "{what}: {answered:?}");
    }
    // Several valid requests on one connection are answered in order.
    let answered = ask(b"{\"command\": \"status\"}\n{\"command\": \"status\"}\n");
    assert_eq!(answered.lines().filter(|line| line.contains("\"role\"")).count(), 2);
    // An idle connection holds a slot for some time, but not forever.
    let silent: Vec<io::Result<UnixStream>> = (0..20).map(|_| UnixStream::connect(&path)).collect();
    assert!(target.node().admin("status").is_ok(), "idle connections must not block the admin socket");
    drop(silent);
    target.check("administration");
}
