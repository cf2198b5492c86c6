//! Mutation fuzzing of HTTP and WebSocket input, against a running node.
//!
//! It is not a libFuzzer target, because this input passes two threads and a socket. `cargo xtask fuzz http` runs it.

use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpStream};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use harness::cluster::Cluster;
use harness::http::{Response, UPGRADE, WebSocket, dial, request};
use harness::wait_until;
use wire::codec::Codec;
use wire::v2::request::{Hello, Nothing};
use wire::v2::{FromClient, Request};

/// Fragments that parsers treat specially, in HTTP and in the header of a WebSocket frame.
const TOKENS: [&[u8]; 14] = [
    b"\r\n",
    b"\0",
    b", ",
    b":",
    b"[",
    b"%ff",
    b"../",
    b"@",
    b"\xc3\xa9",
    b"18446744073709551616",
    b"\x82\xff\xff\xff\xff\xff\xff\xff\xff\xff",
    b"\x88\x82\0\0\0\0\x03\xe8",
    b"\x89\x80\0\0\0\0",
    b"\x80\x80\0\0\0\0",
];

fn requests() -> Vec<Vec<u8>> {
    let forwarded = ["X-Forwarded-For: 192.0.2.1, [2001:db8::1]:80", "X-Forwarded-Proto: https"];
    let requests = [
        request("/v/1/a.js?b", &["Accept-Encoding: br, gzip;q=0.5"]).repeat(2),
        request("/node.json", &["Host: [::1]:5555", "Origin: http://localhost:5556"]),
        request("/trust", &forwarded),
        request("/", &["Transfer-Encoding: chunked", "Expect: 100-continue"]) + "1\r\nx\r\n0\r\n\r\n",
        request("/root.crt", &["Content-Length: 3"]).replace("GET", "POST") + "abc",
    ];
    let upgrade = [request("/ws", &UPGRADE).into_bytes(), frames()].concat();
    requests.into_iter().map(String::into_bytes).chain([upgrade]).collect()
}

/// A greeting in two fragments with a ping between them, a request and a close frame. All masks are zero.
fn frames() -> Vec<u8> {
    let frame = |first: u8, content: &[u8]| [&[first, 0x80 | content.len() as u8, 0, 0, 0, 0], content].concat();
    let encode = |id, request| {
        let mut bytes = Vec::new();
        Codec::Samira2
            .encode_v2(&FromClient { id, request: Some(request) }, &mut bytes)
            .expect("requests have a form in every codec");
        bytes
    };
    let hello = Hello { samira: wire::limits::PROTOCOL_VERSION, client: "fuzz", ..Hello::default() };
    [
        frame(0x02, &wire::samira2::PREFACE),
        frame(0x89, b"ping"),
        frame(0x80, &encode(1, Request::Hello(hello))),
        frame(0x82, &encode(2, Request::Ping(Nothing {}))),
        frame(0x88, b"\x03\xe8bye"),
    ]
    .concat()
}

/// Changes the input in up to four places. The first byte stays, because it selects the protocol.
fn mutate(mut bytes: Vec<u8>, rng: &mut Rng) -> Vec<u8> {
    for _ in 0..rng.usize(1..=4) {
        let start = rng.usize(1..=bytes.len());
        let end = bytes.len().min(start + rng.usize(..8));
        let replacement = match rng.u8(..8) {
            0 => Vec::new(),
            1 => bytes[start..end].repeat(rng.usize(2..2000)),
            2..=4 => TOKENS[rng.usize(..TOKENS.len())].to_vec(),
            _ => bytes[start..end].iter().map(|byte| byte ^ (rng.u8(..) & rng.u8(..))).collect(),
        };
        bytes.splice(start..end, replacement);
    }
    bytes
}

/// Sends mutated requests and frames to a new node while `goes_on` returns true for the number of inputs so far, and
/// returns that number. The `seed` determines the inputs.
///
/// # Errors
/// With the input, if the node gives a malformed answer or status 500, keeps the connection open, or stops serving
/// another client. Also if it panics.
///
/// # Panics
/// When the node does not start, or does not release the slots of closed connections.
pub fn run(seed: u64, goes_on: impl Fn(u64) -> bool) -> Result<u64> {
    let files = tempfile::tempdir()?;
    let cluster =
        Cluster::start_with_args(1, &["--web-proxy", "127.0.0.1", "--web-files", &files.path().to_string_lossy()]);
    let node = &cluster.nodes[0];
    let connect = || dial(Ipv4Addr::LOCALHOST, node.address());
    let mut control = WebSocket::open(connect()?, &[])?.greet()?.into_user("ann")?;
    let (requests, mut rng, mut round) = (requests(), Rng::with_seed(seed), 0);
    while goes_on(round) {
        let is_websocket = rng.bool();
        let input = if is_websocket { frames() } else { requests[rng.usize(..requests.len())].clone() };
        let input = mutate(input, &mut rng);
        check(connect()?, &input, is_websocket)
            .and_then(|()| control.ask(Request::Ping(Nothing {}), |_| Ok(())))
            .with_context(|| format!("seed {seed}, round {round}, input {}", input.escape_ascii()))?;
        round += 1;
    }
    wait_until("all slots to be released", || node.status().is_some_and(|status| status.clients == 1));
    ensure!(!node.printed().contains("panicked at"), "seed {seed}: {}", node.printed());
    cluster.stop();
    Ok(round)
}

/// Sends the input as a request, or as frames after an upgrade, and checks the beginning of the answer.
fn check(mut stream: TcpStream, input: &[u8], is_websocket: bool) -> Result<()> {
    if is_websocket {
        ensure!(Response::to(&request("/ws", &UPGRADE), &mut stream)?.status == 101, "no upgrade");
    }
    // The node may close or reset the connection before it has read everything.
    let _ = stream.write_all(input).and_then(|()| stream.shutdown(Shutdown::Write));
    let mut answer = Vec::new();
    let ended = stream.read_to_end(&mut answer).map_err(|error| error.kind());
    ensure!(matches!(ended, Ok(_) | Err(ErrorKind::ConnectionReset)), "the connection stayed open: {ended:?}");
    let is_proper = match answer.as_slice() {
        [] => true,
        // A binary message, a close frame or a pong.
        [first, ..] if is_websocket => [0x82, 0x88, 0x8a].contains(first),
        text => text.starts_with(b"HTTP/1.") && text.get(9..12) != Some(b"500"),
    };
    ensure!(is_proper, "the answer is {}", answer.escape_ascii());
    Ok(())
}
