//! A fake cluster with one conversation. It panics where a real one would log the device out or lose a write.

use std::collections::VecDeque;

use wire::device::Key;
use wire::samira2::{PREFACE, split_frame, table};
use wire::serial::{LinkEvent, LinkKey, Listener, Packet};
use wire::time::Millis;
use wire::v2::item::{Message, Token};
use wire::v2::room::{Act, Notice, Role};
use wire::v2::{Code, Event, FromClient, FromNode, Reply, Request, event, item, reply, request};

pub(crate) const KEY: Key = Key { cluster: *b"0123456789abcdef", device: 77, token: Token([0; 24]), link: [7; 32] };

#[derive(Default)]
pub(crate) struct Node {
    pub(crate) now: Millis,
    /// End of the serial link; `None` on a plain stream, where tokens change.
    pub(crate) listener: Option<Listener>,
    /// One byte in this many is lost, as many are inserted, and as many are corrupted; 0 for no noise.
    pub(crate) noise: u64,
    pub(crate) is_foreign: bool,
    /// Whether each call gets the answer of the main port for an unknown key.
    pub(crate) refuses_calls: bool,
    /// Addresses that follow each login. If there are any, the device must ask for them.
    pub(crate) members: Vec<String>,
    /// Errors for the next requests after a hello.
    pub(crate) refusals: VecDeque<Code>,
    /// Texts of the conversation, each with the device's sequence number or 0, and whether it is a notice.
    messages: Vec<(String, u64, bool)>,
    /// Ids of the rooms that the device has joined, once for each applied write.
    pub(crate) joined: Vec<u64>,
    pub(crate) last_seq: u64,
    pub(crate) resumes: u64,
    pub(crate) calls: Vec<wire::serial::Call>,
    /// All bytes that the device has written.
    pub(crate) tapped: Vec<u8>,
    pub(crate) to_device: VecDeque<u8>,
    /// Number in the newest token that the device has shown.
    token: u64,
    random: u64,
    packet: Packet,
    received: Vec<u8>,
    frames: Vec<u8>,
    is_live: bool,
}

impl Node {
    pub(crate) fn connect(&mut self) {
        (self.received, self.frames, self.is_live) = (Vec::new(), Vec::new(), false);
    }

    pub(crate) fn texts_of_device(&self) -> Vec<&str> {
        self.messages.iter().filter(|(_, seq, _)| *seq > 0).map(|(text, ..)| text.as_str()).collect()
    }

    pub(crate) fn add(&mut self, text: &str, seq: u64) {
        self.append(text, seq, false);
    }

    pub(crate) fn add_notice(&mut self, text: &str) {
        self.append(text, 0, true);
    }

    fn append(&mut self, text: &str, seq: u64, is_notice: bool) {
        self.messages.push((text.to_owned(), seq, is_notice));
        if self.is_live {
            let event = Event::Message(message(&self.messages, self.messages.len()));
            table::append_frame(&FromNode::Event(Some(event)), &mut self.frames);
        }
    }

    pub(crate) fn deadline(&self) -> Option<Millis> {
        self.listener.as_ref()?.channel.as_ref()?.poll_timeout()
    }

    fn draw(&mut self) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        self.random >> 32
    }

    fn disturbed(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut arrived = Vec::new();
        for &byte in bytes {
            match self.draw().checked_rem(self.noise) {
                Some(0) => {}
                Some(1) => arrived.extend([self.draw() as u8, byte]),
                Some(2) => arrived.push(byte ^ (self.draw() as u8).max(1)),
                _ => arrived.push(byte),
            }
        }
        arrived
    }

    fn put(&mut self, bytes: &[u8]) {
        let arrived = self.disturbed(bytes);
        self.to_device.extend(arrived);
    }

    pub(crate) fn refuse_last_call(&mut self) {
        let call = *self.calls.last().expect("the device has called");
        self.put(call.refusal(&mut Packet::default()));
    }

    pub(crate) fn has_bytes(&mut self) -> bool {
        match &mut self.listener {
            None => self.to_device.extend(self.frames.drain(..)),
            Some(listener) => {
                listener.channel.take_if(|channel| channel.is_lost(self.now));
                if let (Some(channel), mut packet) = (&mut listener.channel, Packet::default()) {
                    self.frames.drain(..channel.offer(&self.frames));
                    let bytes = channel.poll_transmit(self.now, &mut packet);
                    self.put(bytes);
                }
            }
        }
        !self.to_device.is_empty()
    }

    pub(crate) fn handle_bytes(&mut self, bytes: &[u8]) {
        self.tapped.extend(bytes);
        let Some(mut listener) = self.listener.take() else { return self.handle_stream(bytes) };
        for byte in self.disturbed(bytes) {
            let Some(mut content) = self.packet.handle_byte(byte).map(|content| content.to_vec()) else { continue };
            match listener.handle_packet(&mut content, self.now) {
                LinkEvent::Nothing => {}
                LinkEvent::Call(call) => {
                    self.calls.push(call);
                    if self.refuses_calls {
                        self.refuse_last_call();
                        continue;
                    }
                    let random = self.draw().to_be_bytes();
                    self.put(listener.answer(call, LinkKey(KEY.link), random, &mut Packet::default()));
                }
                LinkEvent::Opened(_, bytes) => {
                    self.connect();
                    self.handle_stream(bytes);
                }
                LinkEvent::Bytes(bytes) => self.handle_stream(bytes),
            }
        }
        self.listener = Some(listener);
    }

    fn handle_stream(&mut self, bytes: &[u8]) {
        self.received.extend(bytes);
        if PREFACE.starts_with(&self.received) {
            return;
        }
        let received = std::mem::take(&mut self.received);
        let mut rest = received.trim_prefix(&PREFACE);
        while let Some((body, after)) = split_frame(rest, 4096).expect("a frame") {
            let FromClient { id, request } = table::read(body).expect("a message");
            self.answer(id, request.expect("a known request"));
            rest = after;
        }
        self.received = rest.to_vec();
    }

    fn answer(&mut self, re: u64, request: Request<'_>) {
        let error = |code| Reply::Error(reply::Error { code, ..Default::default() });
        let reply = match request {
            Request::Hello(hello) => {
                let expected = request::Hello {
                    samira: 2,
                    frame_max: 1024,
                    all: true,
                    lean: true,
                    rooms: cfg!(feature = "rooms"),
                    nodes: !self.members.is_empty(),
                    ..Default::default()
                };
                assert_eq!(hello, expected);
                self.frames.extend(PREFACE);
                let cluster = if self.is_foreign { "fedcba9876543210" } else { "0123456789abcdef" };
                Reply::Welcome(reply::Welcome { samira: 2, cluster, ..Default::default() })
            }
            _ if let Some(code) = self.refusals.pop_front() => error(code),
            Request::Resume(resume) => {
                let Token(mut token) = resume.token.expect("a token");
                let shown = u64::from_be_bytes(*token.first_chunk().expect("24 bytes"));
                assert!(shown >= self.token, "a token comes back after its successor was used");
                (self.token, self.resumes) = (shown, self.resumes + 1);
                token[..8].copy_from_slice(&self.resumes.to_be_bytes());
                let token = self.calls.is_empty().then_some(Token(token));
                Reply::Session(reply::Session { token, last_seq: self.last_seq, ..Default::default() })
            }
            Request::Sync(sync) => {
                let end = self.messages.len().min(sync.cursor as usize + 2);
                let messages = (sync.cursor as usize + 1..=end).map(|number| message(&self.messages, number)).collect();
                self.is_live = end == self.messages.len();
                Reply::Changes(reply::Changes {
                    messages,
                    cursor: end as u64,
                    more: !self.is_live,
                    ..Default::default()
                })
            }
            Request::Send(request::Send { text, seq, .. }) => {
                if seq == self.last_seq + 1 {
                    self.last_seq = seq;
                    self.add(text, seq);
                }
                let place = self.messages.iter().rposition(|known| known.1 == seq).expect("no gap in the numbers");
                assert_eq!(self.messages[place].0, text, "one number for two messages");
                Reply::Sent(reply::Sent { conversation: 1, number: place as u64 + 1, id: place as u64 + 1 })
            }
            Request::SetRole(request::SetRole { conversation, users, role, demote, seq }) => {
                assert_eq!((users, role, demote), (vec![], Role::Member.number(), false), "not a join");
                assert!(seq <= self.last_seq + 1, "a gap in the numbers");
                if seq > self.last_seq {
                    self.last_seq = seq;
                    self.joined.push(conversation);
                    self.add_notice("");
                }
                Reply::Done(request::Nothing {})
            }
            Request::Clear(blank) => {
                self.last_seq = self.last_seq.max(blank.seq);
                error(Code::NoSuchConversation)
            }
            _ => Reply::Done(request::Nothing {}),
        };
        let has_logged_in = matches!(reply, Reply::Session(_));
        table::append_frame(&FromNode::Reply { re, reply: Some(reply) }, &mut self.frames);
        if has_logged_in && !self.members.is_empty() {
            let nodes = self.members.iter().map(|address| item::Node { address, ..Default::default() }).collect();
            let event = Event::Nodes(event::Nodes { nodes, ..Default::default() });
            table::append_frame(&FromNode::Event(Some(event)), &mut self.frames);
        }
    }
}

fn message(messages: &[(String, u64, bool)], number: usize) -> Message<'_> {
    let ((text, seq, is_notice), number) = (&messages[number - 1], number as u64);
    let notice = is_notice.then_some(Notice { act: Act::SetTopic.number(), by: 2, ..Notice::default() });
    let sender = if *is_notice { 0 } else { 2 };
    Message { id: number, conversation: 1, number, sender, text, seq: *seq, notice, ..Message::default() }
}

impl embedded_io::ErrorType for Node {
    type Error = !;
}

impl embedded_io::ReadReady for Node {
    fn read_ready(&mut self) -> Result<bool, !> {
        Ok(!self.to_device.is_empty() || self.has_bytes())
    }
}

impl embedded_io::Read for Node {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        buffer[0] = self.to_device.pop_front().expect("a read would block");
        Ok(1)
    }
}

impl embedded_io::Write for Node {
    fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        self.handle_bytes(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<(), !> {
        Ok(())
    }
}

impl embedded_io_async::Read for Node {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        if self.has_bytes() { embedded_io::Read::read(self, buffer) } else { std::future::pending().await }
    }
}

impl embedded_io_async::Write for Node {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        embedded_io::Write::write(self, bytes)
    }

    async fn flush(&mut self) -> Result<(), !> {
        Ok(())
    }
}
