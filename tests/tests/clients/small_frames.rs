//! A client that sets `frame_max` never receives a larger frame, whatever others send, and still misses nothing.

use std::assert_matches;
use std::io::Write;
use std::net::{SocketAddr, TcpStream};

use harness::cluster::Cluster;
use harness::v2_client::{Client, password};
use harness::{WAIT_TIMEOUT, read_some};
use wire::codec::Codec;
use wire::frame::{Splitter, body};
use wire::limits::{FRAME_BYTES_MIN, MESSAGE_TEXT_BYTES_MAX};
use wire::v2::item::Message;
use wire::v2::request::{self, Hello, History};
use wire::v2::{Code, Event, FromClient, FromNode, Reply, Request};

/// Client with the smallest buffer. It panics at a frame that does not fit.
struct Small {
    stream: TcpStream,
    codec: Codec,
    received: Vec<u8>,
}

impl Small {
    fn connect(address: SocketAddr, codec: Codec, frame_max: usize, all: bool) -> (Self, Reply<'static>) {
        let mut stream = TcpStream::connect(address).expect("the node listens");
        stream.set_read_timeout(Some(WAIT_TIMEOUT)).expect("a socket");
        if codec == Codec::Samira2 {
            stream.write_all(&wire::samira2::PREFACE).expect("the node reads");
        }
        let mut small = Self { stream, codec, received: Vec::new() };
        let reply =
            small.ask(Request::Hello(Hello { samira: 2, frame_max: frame_max as u64, all, ..Hello::default() }));
        (small, reply)
    }

    fn logged_in(address: SocketAddr, codec: Codec, username: &str, all: bool) -> Self {
        let (mut small, _) = Self::connect(address, codec, FRAME_BYTES_MIN, all);
        let (password, device_name) = (&*password(username), &*"d".repeat(64));
        let reply = small.ask(Request::Login(request::Login { username, password, device: 0, device_name }));
        assert_matches!(reply, Reply::Session(_));
        small
    }

    fn frame(&mut self) -> FromNode<'static> {
        loop {
            if self.received.starts_with(&wire::samira2::PREFACE) {
                self.received.drain(..wire::samira2::PREFACE.len());
            }
            if let Some(len) = Splitter::of_node(self.codec).push(&self.received).expect("a frame") {
                assert!(len <= FRAME_BYTES_MIN, "a frame of {len} bytes");
                let frame = self.received.drain(..len).collect::<Vec<_>>().leak();
                return self.codec.decode_v2(body(self.codec, frame)).expect("a message");
            }
            let mut bytes = [0; 4096];
            let len = read_some(&mut self.stream, &mut bytes).expect("the node answers");
            assert!(len > 0, "the connection has ended");
            self.received.extend(&bytes[..len]);
        }
    }

    fn ask(&mut self, request: Request<'_>) -> Reply<'static> {
        let mut frame = Vec::new();
        self.codec.encode_v2(&FromClient { id: 1, request: Some(request) }, &mut frame).expect("it has a form");
        self.stream.write_all(&frame).expect("the node reads");
        loop {
            if let FromNode::Reply { reply: Some(reply), .. } = self.frame() {
                return reply;
            }
        }
    }

    fn sync(&mut self) -> Vec<Message<'static>> {
        let (mut cursor, mut messages) = (0, Vec::new());
        loop {
            let reply = self.ask(Request::Sync(request::Sync { cursor, ..Default::default() }));
            let Reply::Changes(changes) = reply else { panic!("{reply:?}") };
            messages.extend(changes.messages);
            if !changes.more {
                return messages;
            }
            cursor = changes.cursor;
        }
    }

    fn pushed(&mut self, count: usize) -> Vec<Message<'static>> {
        let mut messages = Vec::new();
        while messages.len() < count {
            match self.frame() {
                FromNode::Event(Some(Event::Message(message))) => messages.push(message),
                FromNode::Event(Some(Event::Update(changes))) => messages.extend(changes.messages),
                _ => {}
            }
        }
        messages
    }

    /// Asks for page after page, and returns the number of items.
    fn count(&mut self, page: impl Fn(u64) -> Request<'static>) -> usize {
        let mut count = 0;
        loop {
            let (items, more) = match self.ask(page(count as u64)) {
                Reply::Conversations(page) => (page.conversations.len(), page.more),
                Reply::Devices(page) => (page.devices.len(), page.more),
                Reply::Messages(page) => (page.messages.len(), page.more),
                Reply::Users(page) => (page.people.len(), count + page.people.len() < page.total as usize),
                other => panic!("{other:?}"),
            };
            assert!(items > 0, "a page without progress");
            count += items;
            if !more {
                return count;
            }
        }
    }
}

fn person(address: SocketAddr, name: &str) -> Client {
    Client::logged_in(address, Codec::Samira2, name).expect("an account")
}

fn send(from: &mut Client, text: &str) {
    let seq = from.take_seq();
    from.send(Request::Send(request::Send { username: "board", text, seq, ..Default::default() })).expect("sent");
}

#[test]
fn longest_text_is_truncated_and_fetched_by_offset() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let (_board, mut sender) = (person(address, "board"), person(address, &"𠀀".repeat(64)));
    let text: String = (0..MESSAGE_TEXT_BYTES_MAX / 8).map(|piece| format!("{piece:04}\"€")).collect();
    let mut live = Codec::V2.map(|codec| Small::logged_in(address, codec, "board", false));
    live.iter_mut().for_each(|small| assert_eq!(small.sync(), []));
    // The first message comes with its conversation, and the second as an event of its own.
    for _ in 0..2 {
        send(&mut sender, &text);
        live.iter_mut().for_each(|small| assert_eq!(small.pushed(1)[0].length, text.len() as u64));
    }
    for codec in Codec::V2 {
        let mut small = Small::logged_in(address, codec, "board", false);
        let Message { conversation, number, length, text: beginning, .. } = small.sync()[0];
        let mut whole = beginning.to_owned();
        while (whole.len() as u64) < length {
            let rest = History {
                conversation,
                before: number + 1,
                limit: 1,
                offset: whole.len() as u64,
                ..History::default()
            };
            let Reply::Messages(page) = small.ask(Request::History(rest)) else { panic!("no history") };
            assert!(page.messages[0].length == length && !page.messages[0].text.is_empty());
            whole += page.messages[0].text;
        }
        assert!(whole == text);
        assert_eq!(small.count(|after| Request::Next(request::Next { conversation, after })), 2);
    }
}

#[test]
fn forty_concurrent_senders_fit_small_frames_and_lists_are_paged() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let _board = person(address, "board");
    let mut senders: Vec<_> = (0..40).map(|number| person(address, &format!("sender number {number}"))).collect();
    let mut live = Codec::V2.map(|codec| Small::logged_in(address, codec, "board", true));
    live.iter_mut().for_each(|small| assert_eq!(small.sync(), []));
    let text = "x".repeat(100);
    senders.iter_mut().for_each(|sender| send(sender, &text));
    for small in &mut live {
        let pushed = small.pushed(40);
        assert!(pushed.is_sorted_by(|one, next| one.id < next.id) && pushed.iter().all(|one| one.text == text));
        assert_eq!(Small::logged_in(address, small.codec, "board", true).sync(), pushed);
        assert_eq!(Small::logged_in(address, small.codec, "board", false).sync(), pushed[..6], "the view limit");
    }
    for small in &mut live {
        assert_eq!(small.count(|skip| Request::Conversations(request::Page { skip, limit: 0, conversation: 0 })), 40);
        assert_eq!(small.count(|skip| Request::Users(request::Users { pattern: "sender", skip, limit: 0 })), 40);
        assert_eq!(small.count(|skip| Request::Devices(request::Skip { skip })), 7);
    }
    let (_, refused) = Small::connect(address, Codec::Samira2, FRAME_BYTES_MIN - 1, false);
    assert_matches!(refused, Reply::Error(error) if error.code == Code::Malformed);
}
