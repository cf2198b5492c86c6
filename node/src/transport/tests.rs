//! Tests with real sockets on loopback, and an echo in place of the service.

mod frames;
mod memory;
mod push;
mod scheduling;
mod tls;

use std::assert_matches;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::Instant;

use node_base::limits::{
    CLIENT_DEAD_AFTER, CLIENT_KEEP_ALIVE, CLIENT_KEEP_ALIVE_INTERVAL, CLIENT_SEND_BUFFER_BYTES, OUTBOX_BYTES_MAX,
    REFUSED_WAITING_MAX,
};
use node_consensus::trust::chains::Chains;
use node_consensus::trust::setup::client_server;
use rustix::net::sockopt;
use rustls::pki_types::CertificateDer;
use wire::codec::Codec;
use wire::samira2::PREFACE;
use wire::v2::{self, FromClient, FromNode};

use super::connection::Connection;
use super::poll_loop::PollLoop;
use super::refusal::Refusal;
use super::*;
use crate::connection::bridge::{ConnId, Event, InputBatch, Outgoing};
use crate::testing::bootstrapped;

/// Longest wait in these tests, far more than anything here takes. A test that reaches it has failed.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Request in SAMIRA/1: `{client_id: "c1", message: "connection_request"}`.
const SAMIRA_REQUEST: &[u8] =
    b"\x07\0\0\0\x02\0\x09client_id\x01\0\0\0\x02c1\0\x07message\x01\0\0\0\x12connection_request";

/// Request after which no account is logged in. After every other request one is.
const LOGOUT_REQUEST: &[u8] = br#"{"who":null}"#;

fn now() -> Instant {
    Clock::system().monotonic()
}

pub(super) fn config() -> Config {
    Config {
        handshake_timeout: WAIT_TIMEOUT,
        stall_timeout: WAIT_TIMEOUT,
        ..Config::new(Clock::system(), cluster().server.clone())
    }
}

/// Certificates of a cluster, created once for all tests.
struct Cluster {
    ca: CertificateDer<'static>,
    id: String,
    server: Arc<rustls::ServerConfig>,
}

fn cluster() -> &'static Cluster {
    static CLUSTER: LazyLock<Cluster> = LazyLock::new(|| {
        let (_directory, data, identity) = bootstrapped();
        let credentials = data.credentials(&identity).unwrap();
        let server = client_server(Chains::new(std::slice::from_ref(&credentials)).unwrap()).unwrap();
        Cluster { ca: credentials.ca, id: credentials.cluster_id, server }
    });
    &CLUSTER
}

/// Function that makes the echo's reply to a frame.
type Answer = fn(&[u8]) -> Vec<u8>;

struct Server {
    handle: Option<TransportHandle>,
    service: Option<thread::JoinHandle<Vec<&'static str>>>,
    stats: Stats,
    address: SocketAddr,
}

impl Server {
    fn start(config: Config) -> Self {
        Self::answering(config, <[u8]>::to_vec)
    }

    fn answering(config: Config, answer: Answer) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (to_service, batches) = mpsc::channel(4);
        let (handle, replies) = start(config, vec![listener], to_service).unwrap();
        let service = thread::spawn(move || echo(batches, &replies, answer));
        Self { stats: handle.stats(), address: handle.address(), handle: Some(handle), service: Some(service) }
    }

    fn client(&self) -> TcpStream {
        connect(self.address)
    }

    /// Connects a client and sends `bytes`.
    fn client_with(&self, bytes: &[u8]) -> TcpStream {
        let mut client = self.client();
        client.write_all(bytes).unwrap();
        client
    }

    /// Connects a client whose first request is answered, so that it counts as logged in.
    fn logged_in_client(&self) -> TcpStream {
        let mut client = self.client();
        round_trip(&mut client, SAMIRA_REQUEST);
        client
    }

    /// Stops the server. Returns the events that the service received, in order.
    fn stop(mut self) -> Vec<&'static str> {
        self.handle.take().unwrap().shutdown(WAIT_TIMEOUT);
        self.service.take().unwrap().join().unwrap()
    }
}

fn connect(address: SocketAddr) -> TcpStream {
    let client = TcpStream::connect(address).unwrap();
    client.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    client.set_write_timeout(Some(WAIT_TIMEOUT)).unwrap();
    client.set_nodelay(true).unwrap();
    client
}

fn echo(mut batches: mpsc::Receiver<InputBatch>, replies: &Replies, answer: Answer) -> Vec<&'static str> {
    let mut seen = Vec::new();
    while let Some(batch) = batches.blocking_recv() {
        let mut outgoing = Vec::new();
        for event in batch.events {
            match event {
                Event::Opened { .. } | Event::Called { .. } | Event::SerialOpened { .. } => seen.push("opened"),
                Event::Frame { conn, range } => {
                    seen.push("frame");
                    let asked = &batch.bytes[range];
                    outgoing.push(Outgoing::reply(conn, answer(asked)).noting_login(asked != LOGOUT_REQUEST));
                }
                Event::Malformed { conn, .. } => {
                    seen.push("malformed");
                    outgoing.push(Outgoing::reply(conn, b"bad".to_vec()).closing(true));
                }
                Event::Ended { .. } => seen.push("ended"),
                Event::Closed { .. } => seen.push("closed"),
            }
        }
        replies.send(outgoing);
    }
    seen
}

fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(now() < deadline, "{what}");
        thread::park_timeout(Duration::from_millis(1));
    }
}

fn expect(client: &mut impl Read, expected: &[u8]) {
    let mut got = vec![0; expected.len()];
    client.read_exact(&mut got).unwrap();
    assert!(got == expected, "{} bytes differ from what was expected", got.len());
}

fn round_trip(client: &mut (impl Read + Write), request: &[u8]) {
    client.write_all(request).unwrap();
    expect(client, request);
}

/// Reads everything up to the end of the connection. A reset counts as the end.
fn rest(client: &mut TcpStream) -> Vec<u8> {
    let mut got = Vec::new();
    match client.read_to_end(&mut got) {
        Err(error) if error.kind() != ErrorKind::ConnectionReset => panic!("not closed: {error}"),
        _ => got,
    }
}

/// Decodes the code of a frame that holds a `bye` event.
#[track_caller]
fn bye_code(codec: Codec, frame: &[u8]) -> v2::Code {
    match codec.decode_v2(wire::frame::body(codec, &mut frame.to_vec())).unwrap() {
        FromNode::Event(Some(v2::Event::Bye(bye))) => bye.code,
        other => panic!("{other:?}"),
    }
}

fn json_of(length: usize) -> Vec<u8> {
    format!(r#"{{"client_id":"{}"}}"#, "x".repeat(length - 16)).into_bytes()
}

#[test]
fn a_request_split_into_single_bytes_is_one_request() {
    let server = Server::start(config());
    for request in [br#"{"client_id": "\"}{"}"#.as_slice(), SAMIRA_REQUEST] {
        let mut client = server.client();
        for byte in request {
            client.write_all(&[*byte]).unwrap();
        }
        expect(&mut client, request);
        round_trip(&mut client, request);
    }
    wait_until("the pieces are freed", || server.stats.buffered_bytes() == 0);
    let frames = server.stop().iter().filter(|event| **event == "frame").count();
    assert_eq!(frames, 4);
}

/// Creates a frame of SAMIRA/2.
fn samira2_request() -> Vec<u8> {
    let mut request = Vec::new();
    Codec::Samira2.encode_v2(&FromClient { id: 7, request: None }, &mut request).unwrap();
    request
}

#[test]
fn samira_2_begins_with_a_preface_on_both_sides() {
    let server = Server::start(config());
    let request = samira2_request();
    let all = [&PREFACE[..], &request, &request].concat();
    let mut client = server.client_with(&all);
    expect(&mut client, &all);
    round_trip(&mut client, &request);
    for cut in 1..all.len() {
        let mut client = server.client_with(&all[..cut]);
        if cut >= PREFACE.len() {
            // The preface is answered before the first frame.
            expect(&mut client, &PREFACE);
        }
        client.write_all(&all[cut..]).unwrap();
        expect(&mut client, &all[if cut >= PREFACE.len() { PREFACE.len() } else { 0 }..]);
    }
    let mut client = server.client();
    for byte in &all {
        client.write_all(&[*byte]).unwrap();
    }
    expect(&mut client, &all);
    wait_until("the pieces are freed", || server.stats.buffered_bytes() == 0);
    // A partial preface is no frame, so the handshake timeout applies.
    let server = Server::start(Config { handshake_timeout: Duration::from_millis(100), ..config() });
    for part in [&PREFACE[..3], &PREFACE] {
        let mut client = server.client_with(part);
        assert_eq!(rest(&mut client), if part.len() == PREFACE.len() { part } else { b"" });
    }
}

#[test]
fn trailing_line_feed_does_not_start_a_frame() {
    let mut rig = Rig::new();
    let (_client, _) = rig.request(b" {}\r\n");
    rig.settle();
    assert_eq!((rig.poll_loop.timeout(), rig.buffered_bytes()), (None, 0));
}

#[test]
fn accepts_the_largest_request_and_rejects_a_larger_one() {
    let server = Server::start(config());
    let largest = json_of(wire::limits::REQUEST_BYTES_MAX);
    let mut client = server.client();
    round_trip(&mut client, &largest);
    let mut client = server.client();
    // The server may stop reading, or even close the connection, before the client has sent everything.
    let _ = client.write_all(&json_of(wire::limits::REQUEST_BYTES_MAX + READ_SLACK));
    let answer = rest(&mut client);
    assert!(answer == b"bad" || answer.is_empty(), "{} bytes", answer.len());
    drop(client);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    assert!(server.stop().contains(&"malformed"));
}

/// Bytes above the bound, enough that the request does not end in the segment that crosses the bound.
const READ_SLACK: usize = 2 * node_base::limits::READ_BYTES_PER_PASS;

#[test]
fn unknown_protocol_is_closed_without_a_reply() {
    let server = Server::start(config());
    for first in [b"GET / HTTP/1.1\r\n".as_slice(), b"\xa2SM1", b"PRI * HTTP/1.1", &[0; 40]] {
        let mut client = server.client_with(first);
        assert_eq!(rest(&mut client), b"", "{first:02x?}");
    }
    assert_eq!(server.stop(), [""; 0], "the service saw no connection");
}

#[test]
fn malformed_input_is_answered_in_order_and_closes_only_its_connection() {
    let server = Server::start(config());
    let mut other = server.logged_in_client();
    let mut client = server.client_with(br#"{"a":1}]]]]{"b":2}"#);
    assert_eq!(rest(&mut client), br#"{"a":1}bad"#);
    round_trip(&mut other, SAMIRA_REQUEST);
}

#[test]
fn reset_connection_releases_its_slot() {
    let server = Server::start(config());
    let mut other = server.logged_in_client();
    let client = server.client_with(br#"{"a":1}"#);
    client.set_nonblocking(true).unwrap();
    wait_until("the reply is there", || client.peek(&mut [0]).is_ok());
    // Closing a socket with an unread reply resets the connection.
    drop(client);
    wait_until("the slot is free", || server.stats.clients() == 1);
    round_trip(&mut other, SAMIRA_REQUEST);
}

#[test]
fn pending_refused_connections_are_bounded() {
    let server = Server::start(Config { max_clients: 1, ..config() });
    let mut first = server.logged_in_client();
    let mut waiting: Vec<_> = (0..=REFUSED_WAITING_MAX).map(|_| server.client()).collect();
    assert_eq!(rest(&mut waiting[0]), b"", "closed before it sent anything");
    drop(waiting);
    round_trip(&mut first, SAMIRA_REQUEST);
}

#[test]
fn unauthenticated_connections_are_evicted_at_the_connection_limit() {
    let server = Server::start(Config { max_clients: 3, ..config() });
    let mut first = server.logged_in_client();
    let mut unauthenticated = [server.client(), server.client()];
    unauthenticated.iter_mut().for_each(|anonymous| round_trip(anonymous, LOGOUT_REQUEST));
    let mut new_clients = [server.client(), server.client()];
    for (anonymous, new_client) in unauthenticated.iter_mut().zip(&mut new_clients) {
        assert_eq!(rest(anonymous), b"");
        round_trip(new_client, b"{}");
    }
    assert_eq!((server.stats.clients(), server.stats.displaced(), server.stats.refused()), (3, 2, 0));
    let mut surplus = server.client_with(SAMIRA_REQUEST);
    assert_eq!(rest(&mut surplus), Refusal::Capacity.encode(Codec::Samira1));
    round_trip(&mut new_clients[0], LOGOUT_REQUEST);
    round_trip(&mut server.client(), SAMIRA_REQUEST);
    assert_eq!(rest(&mut new_clients[0]), b"", "a connection can be evicted again after a logout");
    round_trip(&mut first, SAMIRA_REQUEST);
}

#[test]
fn accepted_connections_have_the_options_of_the_listener() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener::set_options(&listener).unwrap();
    let _client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (accepted, _) = listener.accept().unwrap();
    assert!(sockopt::socket_send_buffer_size(&accepted).unwrap() <= 2 * CLIENT_SEND_BUFFER_BYTES);
    assert!(sockopt::socket_keepalive(&accepted).unwrap());
    assert_eq!(sockopt::tcp_keepidle(&accepted).unwrap(), CLIENT_KEEP_ALIVE);
    assert_eq!(sockopt::tcp_keepintvl(&accepted).unwrap(), CLIENT_KEEP_ALIVE_INTERVAL);
    assert_eq!(u128::from(sockopt::tcp_user_timeout(&accepted).unwrap()), CLIENT_DEAD_AFTER.as_millis());
}

#[test]
fn handshake_timeout_closes_silent_and_partial_connections() {
    let server = Server::start(Config { handshake_timeout: Duration::from_millis(100), ..config() });
    let mut shaken = server.logged_in_client();
    let mut silent = server.client();
    let mut half = server.client_with(&SAMIRA_REQUEST[..20]);
    assert_eq!(rest(&mut silent), b"");
    assert_eq!(rest(&mut half), b"");
    round_trip(&mut shaken, SAMIRA_REQUEST);
    assert_eq!(server.stats.clients(), 1);
}

#[test]
fn client_that_never_reads_gets_backpressure_and_is_closed() {
    check_stalled_client(Server::client);
}

fn check_stalled_client<C: Read + Write>(connect: fn(&Server) -> C) {
    let config = Config { stall_timeout: Duration::from_millis(200), ..config() };
    let server = Server::answering(config, |_| vec![b'x'; wire::limits::LEGACY_REPLY_BYTES_MAX]);
    let (mut slow, mut other) = (connect(&server), connect(&server));
    other.write_all(b"{}").unwrap();
    expect(&mut other, &[b'x'; wire::limits::LEGACY_REPLY_BYTES_MAX]);
    // This loop ends only when the server closes, because the server reads no further than a full pipeline.
    let requests = b"{}".repeat(1 << 20);
    let error = (0..100).find_map(|_| slow.write_all(&requests).err()).expect("the server stops reading");
    assert_matches!(error.kind(), ErrorKind::ConnectionReset | ErrorKind::BrokenPipe, "{error}");
    wait_until("only the other is left", || server.stats.clients() == 1);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    other.write_all(b"{}").unwrap();
    expect(&mut other, &[b'x'; wire::limits::LEGACY_REPLY_BYTES_MAX]);
}

#[test]
fn shutdown_delivers_pending_replies_and_closes_all_connections() {
    let server = Server::start(config());
    let mut idle = server.logged_in_client();
    let mut silent = server.client();
    let mut busy = server.client_with(br#"{"a":1}"#);
    wait_until("the request was read", || busy.peek(&mut [0]).is_ok());
    let seen = server.stop();
    assert_eq!(rest(&mut busy), br#"{"a":1}"#);
    assert_eq!(rest(&mut idle), b"");
    assert_eq!(rest(&mut silent), b"");
    assert_eq!(seen.iter().filter(|event| **event == "closed").count(), 2);
}

/// Poll loop that the test drives itself, with the service in the same thread.
struct Rig {
    poll_loop: PollLoop,
    batches: mpsc::Receiver<InputBatch>,
    replies: Replies,
    address: SocketAddr,
}

impl Rig {
    fn new() -> Self {
        Self::with(config())
    }

    fn with(config: Config) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        // Without the server's limit on the send buffer, the kernel may take a whole outbox at once.
        listener::set_options(&listener).unwrap();
        let address = listener.local_addr().unwrap();
        let (to_service, batches) = mpsc::channel(64);
        let poll_loop = PollLoop::new(config, vec![listener], to_service).unwrap();
        Self { replies: poll_loop.replies.clone(), poll_loop, batches, address }
    }

    fn clients(&self) -> usize {
        self.poll_loop.shared.clients.load(Relaxed)
    }

    fn buffered_bytes(&self) -> usize {
        self.poll_loop.shared.buffered_bytes.load(Relaxed)
    }

    /// Makes one pass of the loop. Returns `false` once it has stopped.
    fn step(&mut self) -> bool {
        self.poll_loop.run_once().unwrap()
    }

    /// Makes passes until `condition` holds after one.
    fn step_until(&mut self, what: &str, condition: impl Fn(&Rig) -> bool) {
        wait_until(what, || {
            self.step();
            condition(self)
        });
    }

    /// Sends messages of the service, and makes one pass.
    fn deliver(&mut self, outgoing: Vec<Outgoing>) {
        self.replies.send(outgoing);
        self.step();
    }

    /// Delivers a message whose content is `x`, and checks that `client` receives it.
    fn deliver_to(&mut self, client: &mut TcpStream, outgoing: Outgoing) {
        self.deliver(vec![outgoing]);
        expect(client, b"x");
        self.settle();
    }

    /// Connects a client, and makes passes until the service has the first frame of `bytes`.
    fn request(&mut self, bytes: &[u8]) -> (TcpStream, ConnId) {
        let mut client = connect(self.address);
        let conn = self.send(&mut client, bytes);
        (client, conn)
    }

    /// Sends `bytes`, and makes passes until the service has a frame. Returns the connection of that frame.
    fn send(&mut self, client: &mut TcpStream, bytes: &[u8]) -> ConnId {
        client.write_all(bytes).unwrap();
        self.run_until(frame)
    }

    /// Connects a client, and answers its first request.
    fn connected(&mut self) -> (TcpStream, ConnId) {
        let (mut client, conn) = self.request(b"{}");
        self.deliver_to(&mut client, Outgoing::reply(conn, vec![b'x']));
        (client, conn)
    }

    /// Takes the events that wait for the service.
    fn take_events(&mut self) -> Vec<Event> {
        std::iter::from_fn(|| self.batches.try_recv().ok()).flat_map(|batch| batch.events).collect()
    }

    /// Begins the shutdown, which may take `timeout`.
    fn stop(&self, timeout: Duration) {
        self.poll_loop.shared.stop.set(timeout).unwrap();
        self.replies.wake();
    }

    /// Makes passes until the service has received an event that `wanted` selects.
    fn run_until<T>(&mut self, wanted: impl Fn(&Event) -> Option<T>) -> T {
        loop {
            assert!(self.step());
            while let Ok(batch) = self.batches.try_recv() {
                if let Some(found) = batch.events.iter().find_map(&wanted) {
                    return found;
                }
            }
        }
    }

    fn settle(&mut self) {
        while self.poll_loop.timeout() == Some(Duration::ZERO) {
            self.step();
        }
    }
}

fn frame(event: &Event) -> Option<ConnId> {
    if let Event::Frame { conn, .. } = event { Some(*conn) } else { None }
}

#[test]
fn an_idle_server_sleeps_without_a_timeout() {
    let mut rig = Rig::new();
    assert_eq!(rig.poll_loop.timeout(), None);
    let mut client = connect(rig.address);
    rig.step();
    assert!(rig.poll_loop.timeout().is_some(), "a silent connection has a deadline");
    let conn = rig.send(&mut client, b"{}");
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None, "a connection that waits for its reply has none");
    client.write_all(b"{").unwrap();
    rig.step_until("the incomplete frame is seen", |rig| rig.poll_loop.timeout().is_some());
    rig.send(&mut client, b"}");
    rig.deliver(vec![Outgoing::reply(conn, vec![1])]);
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None);
    assert_eq!(rig.buffered_bytes(), 0);
}

#[test]
fn failure_detector_connections_close_after_the_last_client() {
    let mut rig = Rig::new();
    let mut watcher = connect(rig.address);
    watcher.write_all(&[wire::limits::WATCH_PREFACE]).unwrap();
    rig.step();
    let (mut client, conn) = rig.request(b"{}");
    rig.stop(WAIT_TIMEOUT);
    assert!(rig.step());
    watcher.set_nonblocking(true).unwrap();
    assert!(watcher.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock), "still watching");
    rig.deliver(vec![Outgoing::reply(conn, b"bye".to_vec())]);
    assert_eq!(rest(&mut client), b"bye");
    drop(client);
    wait_until("only watchers are left", || !rig.step());
    drop(rig);
    watcher.set_nonblocking(false).unwrap();
    assert_eq!(rest(&mut watcher), b"");
}

#[test]
fn late_reply_does_not_reach_the_next_connection_in_the_slot() {
    let mut rig = Rig::new();
    let (first, late) = rig.request(b"{}");
    rig.settle();
    drop(first);
    rig.step();
    // The end of the sending side does not close a connection with an unanswered request. The reply then reaches a
    // closed socket.
    rig.replies.send(vec![Outgoing::reply(late, b"first".to_vec()).closing(true)]);
    rig.run_until(|event| matches!(event, Event::Closed { .. }).then_some(()));
    let (mut second, next) = rig.request(b"{}");
    assert_eq!((late.slot, late.generation + 1), (next.slot, next.generation));
    rig.deliver(vec![
        Outgoing::reply(late, b"first".to_vec()).closing(true),
        Outgoing::reply(next, b"second".to_vec()),
    ]);
    expect(&mut second, b"second");
}

#[test]
fn outbox_overflow_closes_the_connection() {
    let mut rig = Rig::new();
    let (_client, conn) = rig.request(b"{}");
    let half = || Outgoing::reply(conn, vec![0; OUTBOX_BYTES_MAX / 2 + 1]);
    rig.replies.send(vec![half(), half()]);
    rig.run_until(|event| matches!(event, Event::Closed { .. }).then_some(()));
    assert_eq!(rig.buffered_bytes(), 0);
}

#[test]
fn idle_clients_cost_no_buffers_and_no_loop_passes() {
    check_idle_clients(Server::client);
    // glibc's malloc gives every size from 505 to 520 bytes the same chunk of 528.
    assert!(size_of::<Connection>() <= 520, "{} bytes per connection", size_of::<Connection>());
}

fn check_idle_clients<C: Read + Write>(connect: fn(&Server) -> C) {
    let server = Server::start(config());
    // Each sends its request at once, because the handshake timeout runs from the connection on.
    let mut clients = Vec::new();
    for _ in 0..200 {
        let mut client = connect(&server);
        round_trip(&mut client, SAMIRA_REQUEST);
        clients.push(client);
    }
    wait_until("all are idle", || server.stats.buffered_bytes() == 0);
    assert_eq!(server.stats.clients(), 200);
    let before = server.stats.passes();
    round_trip(&mut clients[100], SAMIRA_REQUEST);
    let passes = server.stats.passes() - before;
    assert!(passes <= 4, "one request of one client took {passes} passes");
}

#[test]
fn poll_thread_exits_when_the_service_is_gone() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (to_service, batches) = mpsc::channel(1);
    let (handle, _replies) = start(config(), vec![listener], to_service).unwrap();
    drop(batches);
    let mut client = connect(handle.address());
    client.write_all(b"{}").unwrap();
    assert_eq!(rest(&mut client), b"");
    assert!(TcpStream::connect(handle.address()).is_err_and(|e| e.kind() == io::ErrorKind::ConnectionRefused));
    handle.shutdown(WAIT_TIMEOUT);
}
