//! Boards on the main port: their keys, the limits, and the C example on BSD sockets.

use std::assert_matches;
use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use client_core::board::BoardKey;
use harness::board::host::{Plugged, sealed};
use harness::board::program::Program;
use harness::cluster::{Cluster, Node};
use harness::v2_client::Client;
use harness::{oracle, wait_until};
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::device::{Event, Key, Loss, Sealed, To};
use wire::serial::{Caller, LinkKey, Packet};
use wire::time::Millis;
use wire::v2::item::Token;
use wire::v2::{Request, request};

use crate::chat_binary::{REFUSED, Terminal, signed_up};
use crate::chat_rooms::column;

/// A cluster whose administrator is ann.
fn administered(nodes: usize) -> (Cluster, Terminal) {
    let (cluster, [ann]) = signed_up(nodes, ["ann"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    (cluster, ann)
}

/// Runs `chat admin board VERB NAME`, and returns the key that it prints.
fn new_key(ann: &Terminal, verb: &str, name: &str) -> Key {
    Key::parse(ann.chat(&["admin", "board", verb, name]).done().as_bytes()).unwrap()
}

pub(crate) fn plug(node: &Node, key: &Key) -> Plugged<Sealed<'static>, TcpStream> {
    Plugged::new(sealed(key), TcpStream::connect(node.address()).unwrap())
}

/// Logs in with ann's password, on a new device for 0. Returns the device and its token.
fn log_in_as_ann(node: &Node, device: u64) -> (u64, Token) {
    let mut laptop = Client::connect(node.address(), Codec::Samira2).unwrap();
    let password = &data_encoding::HEXLOWER.encode(&Sha256::digest("the password of ann"));
    let login = Request::Login(request::Login { username: "ann", password, device, ..Default::default() });
    laptop.ask(login, harness::expect_reply!(Session(new) => (new.device, new.token.unwrap()))).unwrap()
}

#[test]
fn administrator_adds_a_board_sees_it_and_replaces_its_key() {
    let (cluster, ann) = administered(1);
    let node = &cluster.nodes[0];
    let key = new_key(&ann, "add", "freezer");
    ann.chat(&["admin", "board", "add", "freezer"]).failed(REFUSED, "");
    assert_eq!(column(&ann, "admin board list", "board", "heard_ms"), [0]);

    let mut board = plug(node, &key);
    assert_eq!(board.next_event(), Event::Online);
    board.endpoint.send(To::Name("ann"), "-79 C").unwrap();
    assert_matches!(board.next_event(), Event::Sent { .. });
    assert_eq!(column(&ann, "history freezer", "message", "bot"), [true]);
    wait_until("the board to be heard", || column(&ann, "admin board list", "board", "heard_ms") != [0]);

    let next = std::thread::scope(|scope| {
        let replacing = scope.spawn(|| new_key(&ann, "key", "freezer"));
        assert_eq!(board.next_event(), Event::Revoked);
        replacing.join().unwrap()
    });
    assert_eq!(plug(node, &key).next_event(), Event::Lost(Loss::KeyRefused));
    assert_eq!(plug(node, &next).next_event(), Event::Online);
    ann.chat(&["admin", "board", "key", "ann"]).failed(REFUSED, "");
    assert!(!node.printed().contains(&next.reveal().to_string()[40..80]));
    cluster.finish();
}

#[test]
fn main_port_refuses_the_token_of_an_ordinary_device() {
    let (cluster, ann) = administered(1);
    let node = &cluster.nodes[0];
    let (device, token) = log_in_as_ann(node, 0);
    let status = node.admin("status").unwrap();
    let text = BoardKey { device, token }.text(status["cluster_id"].as_str().unwrap()).unwrap();
    let key = Key::parse(text.as_bytes()).unwrap();
    assert_eq!(plug(node, &key).next_event(), Event::Lost(Loss::KeyRefused));

    let declared = Key::parse(ann.chat(&["devices", "add", "ann"]).done().as_bytes()).unwrap();
    assert_eq!(plug(node, &declared).next_event(), Event::Online);
}

#[test]
fn main_port_serves_more_boards_than_a_serial_address() {
    let (cluster, ann) = administered(1);
    let keys = Vec::from_iter((0..70).map(|number| new_key(&ann, "add", &format!("sensor{number}"))));
    let connect = |key| {
        let mut board = plug(&cluster.nodes[0], key);
        assert_eq!(board.next_event(), Event::Online);
        wait_until("the acknowledgement", || board.poll().is_none() && board.endpoint.is_idle());
        board
    };
    for mut board in Vec::from_iter(keys.iter().map(connect)) {
        board.endpoint.send(To::Name("ann"), "present").unwrap();
        assert_matches!(board.next_event(), Event::Sent { .. });
    }
}

#[test]
fn main_port_closes_a_link_that_sends_noise_with_its_call_or_after_it() {
    /// Far below the time after which any unused link is closed.
    const READ_TIMEOUT: Duration = Duration::from_secs(8);
    let cluster = Cluster::start(1);
    let mut packet = Packet::default();
    let call = Caller::new(7, LinkKey([1; 32]), 9).poll_transmit(Millis::default(), &mut packet).to_vec();
    for (with_call, after_refusal) in [(2000, 0), (600, 600), (0, 1024)] {
        let mut socket = TcpStream::connect(cluster.nodes[0].address()).unwrap();
        socket.set_read_timeout(Some(READ_TIMEOUT)).unwrap();
        socket.write_all(&[call.clone(), vec![0x55; with_call]].concat()).unwrap();
        if after_refusal > 0 {
            socket.read_exact(&mut [0]).unwrap();
            socket.write_all(&vec![0x55; after_refusal]).unwrap();
        }
        let end = socket.read_to_end(&mut Vec::new()).map_err(|error| error.kind());
        assert_matches!(end, Ok(_) | Err(ErrorKind::ConnectionReset), "{with_call}, {after_refusal}: {end:?}");
    }
}

#[test]
fn link_of_a_copied_token_ends_when_the_owner_logs_in_again() {
    let (cluster, ann) = administered(1);
    let key = Key::parse(ann.chat(&["devices", "add", "ann"]).done().as_bytes()).unwrap();
    let mut thief = plug(&cluster.nodes[0], &key);
    assert_eq!(thief.next_event(), Event::Online);
    log_in_as_ann(&cluster.nodes[0], key.device);
    assert_matches!(thief.next_event(), Event::Lost(_));
    assert_eq!(plug(&cluster.nodes[0], &key).next_event(), Event::Lost(Loss::KeyRefused));
}

#[test]
fn key_replaces_the_token_of_an_ordinary_bot() {
    let (cluster, ann) = administered(1);
    let token = ann.chat(&["admin", "bot", "add", "ci"]).done();
    let log_in = |profile| ann.with_profile(profile).chat_with_password(token.trim(), &["login", "ci"]);
    log_in("before").done();
    assert_eq!(plug(&cluster.nodes[0], &new_key(&ann, "key", "ci")).next_event(), Event::Online);
    log_in("after").failed(REFUSED, "");
}

#[test]
#[ignore = "firmware"]
fn c_example_on_sockets_chats_in_a_room_across_a_failover_and_a_reset() {
    let (cluster, ann) = administered(3);
    ann.chat(&["room", "create", "lab", "--public"]).done();
    let room = column(&ann, "room list", "room", "conversation").remove(0).to_string();
    let mut command = Command::new(rig::firmware::sockets_example());
    command.env("SAMIRA_KEY", new_key(&ann, "add", "freezer").reveal().to_string());
    command.args([&cluster.nodes[1].address().to_string(), &room, "flash.bin"]);
    let wait_for_texts =
        |count| wait_until("the board", || column(&ann, "history #lab", "message", "text").len() >= count);

    let mut board = Program::default();
    board.switch_on(&mut command);
    wait_for_texts(1);
    cluster.nodes[1].kill();
    ann.chat(&["send", "#lab", "ping"]).done();
    wait_for_texts(3);
    // The only server that the command names is still down.
    board.switch_on(&mut command);
    wait_for_texts(4);

    board.switch_off();
    cluster.restart(&[1]);
    cluster.finish();
    let written = oracle::messages(&cluster.nodes[0].dir).into_iter().filter(|message| message.sender != 0);
    assert_eq!(Vec::from_iter(written.map(|message| message.text)), ["start 1", "ping", "pong", "start 2"]);
}
