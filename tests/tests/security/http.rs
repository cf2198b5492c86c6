//! The HTTP server and its WebSockets. `tests/web/` has the tests with real browsers.

use std::assert_matches;
use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};

use harness::cluster::{Cluster, Node};
use harness::http::{Response, UPGRADE, WEB_CA, WebSocket, dial, https, request, tls};
use harness::netns::Lan;
use harness::usage::resident_bytes;
use harness::v2_client::{Client, password, signup};
use harness::{expect_reply, wait_until};
use serde_json::{Value, json};
use tungstenite::Message;
use tungstenite::protocol::Role;
use wire::codec::Codec;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, WEBSOCKET_MESSAGE_BYTES_MAX};
use wire::v2::request::{History, Nothing};
use wire::v2::{Code, Request};

fn connect(node: &Node) -> TcpStream {
    dial(Ipv4Addr::LOCALHOST, node.address()).unwrap()
}

fn get(node: &Node, path: &str, headers: &[&str]) -> Response {
    Response::to(&request(path, headers), &mut connect(node)).unwrap()
}

fn websocket(node: &Node, headers: &[&str]) -> WebSocket<TcpStream> {
    WebSocket::open(connect(node), headers).unwrap()
}

/// Signs up, and returns whether the node has issued a token.
fn gets_token(socket: WebSocket<TcpStream>, name: &str) -> bool {
    socket.greet().unwrap().authenticate(signup(name, &password(name))).unwrap().unwrap().token.is_some()
}

#[test]
fn serves_the_files_as_they_appear_and_nothing_else() {
    let parent = tempfile::tempdir().unwrap();
    let files = parent.path().join("web");
    let cluster = Cluster::start_with_args(1, &["--web-files", files.to_str().unwrap()]);
    let node = &cluster.nodes[0];
    assert_eq!(get(node, "/", &[]).status, 503);

    fs::create_dir_all(files.join("v/1")).unwrap();
    let scripts = ["v/1/a.js", "v/1/a.js.br", "v/1/a.js.gz", "v/1/b.js", "v/1/b.js.gz"];
    for name in scripts.into_iter().chain(["index.html", "node.key", ".hidden.js", "../outside.js"]) {
        fs::write(files.join(name), name).unwrap();
    }
    let page = get(node, "/?query", &[]);
    assert_eq!((page.body.as_slice(), page.header("cache-control")), (b"index.html".as_slice(), Some("no-cache")));
    assert!(page.header("content-security-policy").unwrap().starts_with("default-src 'none'; "));
    fs::write(files.join("index.html"), "next build").unwrap();
    fs::File::open(files.join("index.html")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(get(node, "/", &[]).body, b"next build");

    for (path, accepted, name, encoding) in [
        ("/v/1/a.js", "gzip, deflate, br, zstd", "v/1/a.js.br", Some("br")),
        ("/v/1/a.js", "gzip, deflate", "v/1/a.js.gz", Some("gzip")),
        ("/v/1/a.js", "br;q=0, gzip", "v/1/a.js.gz", Some("gzip")),
        ("/v/1/a.js", "gzip;q=0", "v/1/a.js", None),
        ("/v/1/b.js", "br, gzip", "v/1/b.js.gz", Some("gzip")),
    ] {
        let script = get(node, path, &[&format!("Accept-Encoding: {accepted}")]);
        assert_eq!(script.header("vary"), Some("accept-encoding"));
        assert_eq!((script.body.as_slice(), script.header("content-encoding")), (name.as_bytes(), encoding));
        assert_eq!(script.header("content-type"), Some("text/javascript; charset=utf-8"));
        assert!(script.header("cache-control").unwrap().ends_with("immutable"));
    }
    let absolute = format!("/{}/outside.js", parent.path().display());
    for path in ["/node.key", "/.hidden.js", "/../outside.js", "/%2e%2e/outside.js", &absolute, "/v/2/a.js"] {
        let missing = get(node, path, &[]);
        assert_eq!((missing.status, missing.header("cache-control")), (404, Some("no-store")), "{path}");
    }

    // Clients that do not read share one copy of a file.
    fs::write(files.join("v/1/large.wasm"), vec![0; 4 << 20]).unwrap();
    let before = resident_bytes(node.pid());
    let mut unread: Vec<_> = (0..100).map(|_| connect(node)).collect();
    for stream in &mut unread {
        stream.write_all(request("/v/1/large.wasm", &[]).as_bytes()).unwrap();
        stream.peek(&mut [0]).unwrap();
    }
    let grown = resident_bytes(node.pid()).saturating_sub(before);
    assert!(grown < 16 << 20, "{grown} bytes");
    cluster.stop();
}

#[test]
fn bad_requests_get_a_proper_status() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let upgrade_with = |header| request("/ws", &[&[header], UPGRADE.as_slice()].concat());
    for (text, status) in [
        ("GET\0/ HTTP/1.1\r\n\r\n".to_owned(), 400),
        ("GET / HTTP/1.1\r\n\r\n".to_owned(), 400),
        (request("/", &["no colon"]), 400),
        (request("/", &[&format!("Cookie: {}", "x".repeat(8 << 10))]), 431),
        (request("/node.json", &[]).replace("GET", "POST"), 405),
        (request("/node.json", &["Host: rebound.example"]), 421),
        (request("/node.json", &["Origin: https://evil.example"]), 403),
        (request("/node.json", &["X-Forwarded-For: 192.0.2.1"]), 403),
        (request("/ws", &[]), 426),
        (upgrade_with("Sec-WebSocket-Version: 8"), 426),
        (upgrade_with("Sec-WebSocket-Key: short"), 400),
        (upgrade_with("Origin: https://evil.example"), 403),
    ] {
        assert_eq!(Response::to(&text, &mut connect(node)).unwrap().status, status, "{text:.200}");
    }
    cluster.stop();
}

#[test]
fn bad_websocket_input_gets_a_close_code() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let spaces = |count| Message::binary(vec![b' '; count]);
    for (message, code) in [
        (Message::text("{}"), 1003),
        (spaces(WEBSOCKET_MESSAGE_BYTES_MAX + 1), 1009),
        // The legacy dialect and nested HTTP are not served.
        (Message::binary(b"\x07\0\0\0\0".to_vec()), 1000),
        (Message::binary(request("/", &[])), 1000),
        // The largest message is accepted, but holds no frame, so the timeout of every new connection ends it.
        (spaces(WEBSOCKET_MESSAGE_BYTES_MAX), 1000),
    ] {
        let mut socket = websocket(node, &[]);
        let what = format!("{:.40}", format!("{message:?}"));
        socket.messages.send(message).unwrap();
        assert_eq!(socket.wait_close().map_err(|error| error.to_string()), Ok(code), "{what}");
    }
    let mut unmasked = websocket(node, &[]);
    unmasked.messages.get_mut().write_all(&[0x82, 1, 0]).unwrap();
    assert_eq!(unmasked.wait_close().unwrap(), 1002);
    cluster.stop();
}

/// A client must wait for the response to its handshake (RFC 6455, 4.1), but a proxy may forward both at once.
#[test]
fn frames_that_arrive_with_the_websocket_handshake_are_served() {
    fn check(mut stream: impl Read + Write) {
        // A ping with a mask of zeros and the payload 7.
        let ping = [0x89, 0x81, 0, 0, 0, 0, 7];
        stream.write_all(&[request("/ws", &UPGRADE).as_bytes(), &ping].concat()).unwrap();
        assert_eq!(Response::to_sent(&mut stream).unwrap().status, 101);
        let mut socket = tungstenite::WebSocket::from_raw_socket(stream, Role::Client, None);
        assert_eq!(socket.read().unwrap(), Message::Pong(vec![7].into()));

        socket.close(None).unwrap();
        assert_matches!(socket.read().unwrap(), Message::Close(Some(frame)) if u16::from(frame.code) == 1000);
        // With TLS, an end without `close_notify` would be an error.
        assert_eq!(socket.get_mut().read(&mut [0]).unwrap(), 0);
    }

    let cluster = Cluster::start_with_args(1, &WEB_CA);
    check(connect(&cluster.nodes[0]));
    check(https(connect(&cluster.nodes[0])).unwrap());
    cluster.stop();
}

#[test]
fn page_of_one_node_probes_and_uses_another_until_it_stops() {
    let cluster = Cluster::start_with_args(2, &WEB_CA);
    let (first, node) = (&cluster.nodes[0], &cluster.nodes[1]);
    let origin = format!("https://chat.test:{}", first.address().port());
    let headers = ["Host: chat.test", &format!("Origin: {origin}")];
    wait_until("the second node to have the certificate", || https(connect(node)).is_ok());
    let mut stream = https(connect(node)).unwrap();
    let probe = Response::to(&request("/node.json", &headers), &mut stream).unwrap();
    assert_eq!(probe.header("access-control-allow-origin"), Some(origin.as_str()));
    let facts: Value = serde_json::from_slice(&probe.body).unwrap();
    assert_eq!((&facts["name"], &facts["leader"]), (&json!(node.name), &json!(true)));

    let mut ann = WebSocket::open(stream, &headers).unwrap().greet().unwrap().into_user("ann").unwrap();
    let mut bob = Client::logged_in(first.address(), Codec::Json2, "bob").unwrap();
    let (conversation, text) = (ann.open("bob").unwrap(), "x".repeat(MESSAGE_TEXT_BYTES_MAX));
    ann.send_text(conversation, &text).unwrap();
    bob.send_text(conversation, "short").unwrap();
    let history = Request::History(History { conversation, ..History::default() });
    let texts = expect_reply!(Messages(page) => page.messages.iter().map(|it| it.text.to_owned()).collect::<Vec<_>>());
    assert!(ann.ask(history, texts).unwrap() == ["short".to_owned(), text]);

    node.stop();
    assert_eq!(ann.wait_bye().unwrap().0, Code::Stopping);
    assert_eq!(ann.into_stream().0.wait_close().unwrap(), 1000);
    first.stop();
}

#[test]
fn only_browsers_get_the_web_certificate() {
    let cluster = Cluster::start_with_args(1, &WEB_CA);
    let node = &cluster.nodes[0];
    let leaf =
        |name, protocols| tls(connect(node), name, protocols).unwrap().conn.peer_certificates().unwrap()[0].clone();
    let (of_cluster, of_web) = (leaf("id.samira", &["samira/2"]), leaf("chat.test", &["h2", "http/1.1"]));
    assert_ne!(of_cluster, of_web);
    let cases: [(&str, &[&str], bool); 9] = [
        ("127.0.0.1", &["http/1.1"], true),
        ("chat.test", &[], true),
        ("chat.test", &["samira/2", "http/1.1"], false),
        ("chat.test", &["grpc-exp", "h2"], false),
        ("127.0.0.1", &["h2"], false),
        ("id.samira", &["h2", "http/1.1"], false),
        ("id.samira", &[], false),
        ("other.example", &[], false),
        ("127.0.0.1", &[], false),
    ];
    for (name, protocols, is_browser) in cases {
        assert!(leaf(name, protocols) == *if is_browser { &of_web } else { &of_cluster }, "{name} {protocols:?}");
    }
    cluster.stop();

    let without = Cluster::start(1);
    assert!(https(connect(&without.nodes[0])).is_err(), "the cluster certificate is no substitute");
    without.stop();
}

#[test]
#[ignore = "namespaces"]
fn plain_http_from_another_machine_gets_only_the_trust_page() {
    let Some(lan) = Lan::for_test(2) else { return };
    for (policy, expected) in [("loopback", [307, 200, 403, 403]), ("any", [404, 200, 200, 101])] {
        let mut cluster = Cluster::empty();
        let node = harness::machines::on(&cluster, &lan.machines[0], "n1", &["--plaintext", policy]);
        cluster.nodes.push(node);
        cluster.nodes[0].start(None);
        let at = harness::machines::at(&lan.machines[0]);
        let remote = || lan.machines[1].run(|| TcpStream::connect(at)).unwrap();
        let status = |path| Response::to(&request(path, &UPGRADE), &mut remote()).unwrap().status;
        assert_eq!(["/", "/trust", "/node.json", "/ws"].map(status), expected, "{policy}");
        if policy == "any" {
            assert!(!gets_token(WebSocket::open(remote(), &[]).unwrap(), "ann"));
        }
        cluster.nodes[0].stop();
    }
}

#[test]
fn limits_and_tokens_follow_the_client_behind_a_proxy() {
    const SLOTS: usize = 10;
    let args = ["--web-proxy", "127.0.0.1", "--plaintext", "any", "--max-clients", &SLOTS.to_string()];
    let cluster = Cluster::start_with_args(1, &args);
    let node = &cluster.nodes[0];
    let from = |address: &str, scheme: &str| {
        websocket(node, &[&format!("X-Forwarded-For: {address}"), &format!("X-Forwarded-Proto: {scheme}")])
    };
    assert!(gets_token(from("192.0.2.1", "https"), "ann"));
    assert!(!gets_token(from("192.0.2.1", "http"), "bob"), "a proxy on this machine does not make its users local");
    assert_eq!(get(node, "/node.json", &["X-Forwarded-For: 192.0.2.1"]).status, 400);
    let forged = request("/node.json", &["X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: https"]);
    let mut other = dial(Ipv4Addr::new(127, 0, 0, 2), node.address()).unwrap();
    assert_eq!(Response::to(&forged, &mut other).unwrap().status, 403);

    // The oldest connection would be evicted first if all counted under the proxy's address.
    let mut waiting = from("192.0.2.1", "https").greet().unwrap();
    let mut flood: Vec<_> = (0..3 * SLOTS).map(|_| from("192.0.2.2", "https").greet().unwrap()).collect();
    assert_eq!(flood[0].wait_bye().unwrap().0, Code::Busy);
    waiting.ask(Request::Ping(Nothing {}), |_| Ok(())).unwrap();
    cluster.stop();
}

#[test]
fn full_node_answers_503() {
    let cluster = Cluster::start_with_args(1, &["--max-clients", "1"]);
    let node = &cluster.nodes[0];
    let ann = websocket(node, &[]).greet().unwrap().into_user("ann").unwrap();
    let busy = get(node, "/node.json", &[]);
    assert_eq!((busy.status, busy.header("retry-after")), (503, Some("5")));
    drop(ann);
    wait_until("the slot to be free", || get(node, "/node.json", &[]).status == 200);
    cluster.stop();
}
