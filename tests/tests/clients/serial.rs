//! The device layer, run on the host against a real node: over a serial port, a serial link over TCP, and a plain
//! stream.

use std::assert_matches;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::fd::{AsFd, AsRawFd};

use harness::board::emulated::{self, chat, provision, serial_address};
use harness::board::host::{Plugged, buffers, sealed};
use harness::cluster::Cluster;
use harness::v2_client::Client;
use harness::{terminal, wait_until};
use wire::codec::Codec;
use wire::device::{Device, Endpoint, Event, Key, Loss, To};
use wire::v2::item::Token;
use wire::v2::{Request, request};

/// Returns the lengths of the writes since the last call, and the bytes that were read.
fn count<E, P>(board: &mut Plugged<E, P>, what: &str) -> (Vec<usize>, Vec<u8>) {
    let (written, read) = (std::mem::take(&mut board.written), std::mem::take(&mut board.read));
    println!("{what}: {written:?} written, {} read", read.len());
    (written, read)
}

/// Sends a note to self, then measures the bytes for waking up on a new port and for a message of 40 characters.
fn measure<E: Endpoint<'static>, P: Read + Write + AsFd>(
    board: &mut Plugged<E, P>,
    port: impl Fn() -> P,
) -> [(Vec<usize>, Vec<u8>); 2] {
    assert_eq!(board.next_event(), Event::Online);
    board.endpoint.device().send(To::Name("sensor"), "first").expect("the outbox has capacity");
    let Event::Sent { conversation, .. } = board.next_event() else { panic!("not sent") };
    // The first wake-up may still deliver the note.
    let [_, waking] = [(); 2].map(|()| {
        count(board, "before");
        board.endpoint.device().sleep();
        board.endpoint.device().wake();
        board.port = port();
        rustix::io::ioctl_fionbio(&board.port, true).expect("an open file");
        assert_eq!(board.next_event(), Event::Online);
        count(board, "waking")
    });
    board.endpoint.device().send(To::Conversation(conversation), &"x".repeat(40)).expect("the outbox has capacity");
    let cursor = board.endpoint.device().state().cursor;
    assert_eq!(board.next_event(), Event::Sent { conversation, number: 2 });
    // The new cursor may come after `sent`, and counts too.
    wait_until("the cursor to move", || board.poll().is_none() && board.endpoint.device().state().cursor > cursor);
    [waking, count(board, "a message")]
}

#[test]
fn hotplugged_serial_port_is_served_until_the_key_is_revoked() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ttyUSB0");
    let cluster = Cluster::start_prepared(1, |node| node.args.push(format!("--serial={}:57600", path.display())));
    let node = &cluster.nodes[0];
    let key = Key::parse(provision(node, directory.path()).as_bytes()).unwrap();
    let (mut ours, theirs) = terminal::open();
    std::os::unix::fs::symlink(std::fs::read_link(format!("/proc/self/fd/{}", theirs.as_raw_fd())).unwrap(), &path)
        .unwrap();
    node.wait_printed("ttyUSB0:57600");
    ours.write_all(b"boot ROM 1.0\r\n\x03\x13").unwrap();
    let mut board = Plugged::new(sealed(&key), ours);
    assert_eq!(board.next_event(), Event::Online);

    let text = &*(0..1000).map(|number| format!("{number}é")).collect::<String>();
    let mut other_client = Client::logged_in(node.address(), Codec::Samira2, "outsider").unwrap();
    other_client.send(Request::Send(request::Send { username: "sensor", text, seq: 1, ..Default::default() })).unwrap();
    assert_eq!(board.next_event(), Event::Message);
    let message = board.endpoint.message();
    let (conversation, length, mut whole) = (message.conversation, message.length, message.text.to_owned());
    while (whole.len() as u64) < length {
        let now = board.now();
        board.endpoint.fetch(conversation, 1, whole.len() as u64, now).unwrap();
        assert_eq!(board.next_event(), Event::Fetched);
        whole += board.endpoint.message().text;
    }
    assert_eq!(whole, text);

    board.endpoint.mark(conversation, 1).unwrap();
    for text in [" ", "thanks"] {
        board.endpoint.send(To::Conversation(conversation), text).unwrap();
    }
    assert_eq!(
        [board.next_event(), board.next_event()],
        [Event::Refused(200), Event::Sent { conversation, number: 2 }]
    );
    std::thread::scope(|scope| {
        scope.spawn(|| chat(node, directory.path(), &["devices", "revoke", &key.device.to_string()]));
        assert_eq!(board.next_event(), Event::Revoked);
    });
    board.endpoint.wake();
    assert_eq!(board.next_event(), Event::Lost(Loss::Timeout));
}

#[test]
fn silent_connections_neither_keep_a_board_out_nor_evict_it() {
    let (cluster, directory) = (emulated::cluster(1), tempfile::tempdir().unwrap());
    let key = Key::parse(provision(&cluster.nodes[0], directory.path()).as_bytes()).unwrap();
    let connect = |_| TcpStream::connect(serial_address(&cluster.nodes[0])).unwrap();
    let _before = [(); 70].map(connect);
    let mut board = Plugged::new(sealed(&key), connect(()));
    assert_eq!(board.next_event(), Event::Online);
    let mut after = [(); 70].map(connect);
    assert_eq!(after[0].read(&mut [0]).unwrap(), 0, "the oldest silent link is closed");
    board.endpoint.send(To::Name("sensor"), "still here").unwrap();
    assert_matches!(board.next_event(), Event::Sent { .. });
}

#[test]
fn board_with_a_full_outbox_answers_each_backlog_message_once() {
    let (cluster, directory) = (emulated::cluster(1), tempfile::tempdir().unwrap());
    let key = Key::parse(provision(&cluster.nodes[0], directory.path()).as_bytes()).unwrap();
    let mut owner = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "owner").unwrap();
    for seq in 1..=40 {
        let open = Request::Send(request::Send { username: "sensor", text: "open", seq, ..Default::default() });
        owner.ask(open, |_| Ok(())).unwrap();
    }
    let mut board = Plugged::new(sealed(&key), TcpStream::connect(serial_address(&cluster.nodes[0])).unwrap());
    // The record holds about eight replies.
    let (mut answered, mut postponed) = (Vec::new(), 0);
    while answered.len() < 40 {
        if board.next_event() == Event::Message {
            let (conversation, number) = (board.endpoint.message().conversation, board.endpoint.message().number);
            if board.endpoint.send(To::Conversation(conversation), &"x".repeat(40)).is_ok() {
                answered.push(board.endpoint.message().id);
                board.endpoint.mark(conversation, number).unwrap_or_default();
            } else {
                board.endpoint.postpone();
                postponed += 1;
            }
        }
    }
    assert!(answered.is_sorted_by(|one, next| one < next), "{answered:?}");
    assert!(postponed > 0);
}

#[test]
fn serial_link_needs_both_the_link_key_and_the_token() {
    let (cluster, directory) = (emulated::cluster(1), tempfile::tempdir().unwrap());
    let key = Key::parse(provision(&cluster.nodes[0], directory.path()).as_bytes()).unwrap();
    let plug = |key| Plugged::new(sealed(&key), TcpStream::connect(serial_address(&cluster.nodes[0])).unwrap());
    let mut other_client = plug(Key { link: [1; 32], ..key });
    assert_eq!((other_client.next_event(), other_client.read.len()), (Event::Lost(Loss::Timeout), 0));
    assert_eq!(plug(Key { token: Token([1; 24]), ..key }).next_event(), Event::Revoked);
    assert_eq!(plug(key).next_event(), Event::Online);
}

#[test]
fn wakeup_and_short_message_use_few_bytes() {
    let (cluster, directory) = (emulated::cluster(1), tempfile::tempdir().unwrap());
    let key = Key::parse(provision(&cluster.nodes[0], directory.path()).as_bytes()).unwrap();
    let port = || TcpStream::connect(serial_address(&cluster.nodes[0])).unwrap();
    let [_, (packets, _)] = measure(&mut Plugged::new(sealed(&key), port()), port);
    assert!(
        packets.iter().max().is_some_and(|longest| (40..=80).contains(longest)),
        "a sealed message with its ids and an acknowledgement has {packets:?} bytes"
    );
}

#[test]
fn plain_stream_rotates_the_token_and_adds_no_overhead() {
    let (cluster, directory) = (Cluster::start(3), tempfile::tempdir().unwrap());
    let key = Key::parse(provision(&cluster.nodes[0], directory.path()).as_bytes()).unwrap();
    let port = || TcpStream::connect(cluster.nodes[0].address()).unwrap();
    let mut board = Plugged::new(Device::new(&key, buffers(), 0).unwrap(), port());
    let [waking, message] = measure(&mut board, port).map(|(written, read)| written.iter().sum::<usize>() + read.len());
    assert!(waking <= 220 && message <= 80, "{waking} and {message} bytes in both directions");
    assert_ne!(board.endpoint.state().token, key.token);
}
