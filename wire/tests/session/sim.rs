//! Deterministic simulation of one client and three nodes, with its own clock and network. The session machines of both
//! sides exchange frames in a real codec. Time jumps to the next event, and the seed determines the whole run.

use std::collections::{BTreeMap, VecDeque};

use fastrand::Rng;
use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::session::candidates::{Candidates, Next};
use wire::session::client::{Client, Credentials, Received, State};
use wire::session::server::{Identity, Server, Step};
use wire::session::writes::{self, Disposition, Writes};
use wire::time::Millis;
use wire::v2::item::Node;
use wire::v2::reply::{Error, Sent, Session, Welcome};
use wire::v2::request::{Login, Nothing, Send};
use wire::v2::{Code, Event, FromClient, FromNode, Reply, Request, event};

/// Idle timeout that these nodes ask for, in milliseconds.
pub(crate) const IDLE_TIMEOUT_MS: u64 = 30_000;

const ADDRESSES: [&str; 3] = ["one:1", "two:2", "three:3"];

/// Condition of a node's process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Up,
    /// The node receives bytes and sends nothing.
    Frozen,
    Down,
}

pub(crate) fn encode(codec: Codec, frame: &impl serde::Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec.encode_frame_to_vec(frame, &mut bytes).expect("the frame has a form");
    bytes
}

/// One direction of a connection.
struct Pipe {
    splitter: Splitter,
    /// Bytes on their way, each with its time of arrival. These times never fall.
    chunks: VecDeque<(Millis, Vec<u8>)>,
    /// Bytes that have arrived and are not decoded yet.
    buffer: Vec<u8>,
    /// Time at which the receiver notices the end of the connection.
    closed: Option<Millis>,
    /// Whether bytes were lost. As in TCP, no later bytes arrive then.
    is_broken: bool,
}

impl Pipe {
    fn new(splitter: Splitter) -> Self {
        Self { splitter, chunks: VecDeque::new(), buffer: Vec::new(), closed: None, is_broken: false }
    }

    /// Sends bytes in two pieces. A frame is whole only with the second piece. Otherwise JSON/2 would show the end of a
    /// frame one byte early, before its line feed, and the two codecs would behave differently.
    fn send(&mut self, bytes: &[u8], now: Millis, random: &mut Rng) {
        if self.is_broken {
            return;
        }
        let cut = 1 + random.usize(..1 << 30) % (bytes.len() - 2);
        let (first, second) = bytes.split_at(cut);
        for piece in [first, second] {
            let arrival = self.last_arrival(now).max(now.after(random.u64(1..=8)));
            self.chunks.push_back((arrival, piece.to_vec()));
        }
    }

    fn send_frame<T: serde::Serialize>(&mut self, frame: &T, now: Millis, random: &mut Rng) {
        self.send(&encode(self.splitter.codec(), frame), now, random);
    }

    fn close(&mut self, now: Millis) {
        self.closed = Some(self.last_arrival(now));
    }

    /// Loses the bytes that are on their way, and all later ones.
    fn break_off(&mut self) {
        self.chunks.clear();
        self.is_broken = true;
    }

    fn last_arrival(&self, now: Millis) -> Millis {
        self.chunks.back().map_or(now, |(arrival, _)| *arrival)
    }

    fn next_event(&self) -> Option<Millis> {
        self.chunks.front().map(|(arrival, _)| *arrival).or(self.closed)
    }

    /// Moves the arrived bytes into the buffer, and returns whether there were any.
    fn receive(&mut self, now: Millis) -> bool {
        let before = self.buffer.len();
        while let Some((_, chunk)) = self.chunks.pop_front_if(|(arrival, _)| *arrival <= now) {
            self.buffer.extend(chunk);
        }
        self.buffer.len() > before
    }

    /// Returns the next whole message. Fails if the bytes cannot be a frame.
    fn take(&mut self) -> Result<Option<Vec<u8>>, ()> {
        let Some(len) = self.splitter.push(&self.buffer).map_err(|_| ())? else { return Ok(None) };
        let mut frame: Vec<u8> = self.buffer.drain(..len).collect();
        Ok(Some(frame::body(self.splitter.codec(), &mut frame).to_vec()))
    }
}

/// Reply that a node will send, and the login that it completes.
struct Answer {
    due: Millis,
    id: u64,
    bytes: Vec<u8>,
    identity: Option<Identity>,
}

struct Connection {
    node: usize,
    server: Server,
    to_node: Pipe,
    to_client: Pipe,
    answers: Vec<Answer>,
    /// Code in the `bye` of the node.
    bye_code: Code,
    /// Time at which the node last received bytes.
    last_received: Millis,
}

/// Frequencies of faults.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Faults {
    /// One write in so many is refused for now, and as many lose their answer; 0 for none.
    pub(crate) refusals: u64,
    /// Something happens to a node once in so many steps; 0 for never.
    pub(crate) nodes: u64,
}

pub(crate) struct Sim {
    pub(crate) now: Millis,
    pub(crate) random: Rng,
    pub(crate) faults: Faults,
    pub(crate) secure: bool,
    pub(crate) nodes: [Mode; 3],
    pub(crate) client: Client<8>,
    pub(crate) writes: Writes<4>,
    pub(crate) candidates: Candidates<4, 16>,
    /// Number of writes that the user makes.
    pub(crate) wanted: u64,
    /// Texts of the unanswered writes, by number.
    outbox: BTreeMap<u64, String>,
    /// Final answers to the writes, by number.
    pub(crate) answers: BTreeMap<u64, Result<u64, Code>>,
    /// Texts that the cluster has applied, in their order.
    pub(crate) applied: Vec<String>,
    /// One line for everything that happened.
    pub(crate) trace: Vec<String>,
    codec: Codec,
    connection: Option<Connection>,
    /// Time at which the client looks for another node.
    dial_at: Millis,
}

impl Sim {
    pub(crate) fn new(seed: u64, codec: Codec) -> Self {
        let mut candidates = Candidates::new();
        candidates.add(ADDRESSES[0]).expect("there is capacity");
        Self {
            now: Millis::from_ms(1_000),
            random: Rng::with_seed(seed),
            faults: Faults::default(),
            secure: true,
            nodes: [Mode::Up; 3],
            client: Client::new("test/1"),
            writes: Writes::new(),
            candidates,
            wanted: 0,
            outbox: BTreeMap::new(),
            answers: BTreeMap::new(),
            applied: Vec::new(),
            trace: Vec::new(),
            codec,
            connection: None,
            dial_at: Millis::default(),
        }
    }

    /// Runs the simulation until `done` returns true.
    pub(crate) fn run_until(&mut self, what: &str, mut done: impl FnMut(&Self) -> bool) {
        for _ in 0..100_000 {
            if done(self) {
                return;
            }
            self.step();
        }
        let last = self.trace[self.trace.len().saturating_sub(30)..].join("\n");
        panic!("never: {what}\n{last}");
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.client.state() == State::Ready
    }

    /// Returns the index of the node that the client is connected to.
    pub(crate) fn connected_to(&self) -> Option<usize> {
        self.connection.as_ref().map(|connection| connection.node)
    }

    /// Sends bytes on the connection in place of the client or the node.
    pub(crate) fn inject(&mut self, from_client: bool, bytes: &[u8]) {
        let connection = self.connection.as_mut().expect("a connection");
        let pipe = if from_client { &mut connection.to_node } else { &mut connection.to_client };
        pipe.send(bytes, self.now, &mut self.random);
    }

    /// Stops a node gracefully, so that its client receives `bye`.
    pub(crate) fn stop(&mut self, node: usize) {
        self.nodes[node] = Mode::Down;
        if let Some(connection) = self.connection.as_mut().filter(|connection| connection.node == node) {
            connection.server.end();
            connection.bye_code = Code::Stopping;
        }
    }

    /// Changes the mode of a node without notice to anybody. Unless the node freezes, its connections break.
    pub(crate) fn set_mode(&mut self, node: usize, mode: Mode) {
        self.nodes[node] = mode;
        self.note(format!("node {node} {mode:?}"));
        if let Some(connection) = self.connection.as_mut().filter(|connection| connection.node == node)
            && mode != Mode::Frozen
        {
            connection.answers.clear();
            connection.to_node.break_off();
            connection.to_client.close(self.now);
        }
    }

    fn note(&mut self, line: String) {
        self.trace.push(format!("{} {line}", self.now));
    }

    /// Lets both sides send what is due, and moves on to the next moment.
    fn step(&mut self) {
        if self.faults.nodes > 0 && self.random.u64(..self.faults.nodes) == 0 {
            let node = self.random.usize(..3);
            match self.random.u64(..6) {
                0 => self.set_mode(node, Mode::Down),
                1 => self.set_mode(node, Mode::Frozen),
                2 => self.stop(node),
                _ => self.set_mode(node, Mode::Up),
            }
        }
        self.connect();
        self.client_sends();
        self.advance_clock();
        self.run_node();
        self.run_client();
    }

    fn connect(&mut self) {
        while self.connection.is_none() {
            let random = self.random.u64(..1 << 30);
            let address = match self.candidates.next(self.now, random) {
                Next::Try(address) => address,
                Next::WaitUntil(until) => {
                    self.dial_at = until;
                    return;
                }
                Next::NoAddresses => panic!("a given address is never forgotten"),
            };
            let node = ADDRESSES.iter().position(|known| *known == address).expect("one of ours");
            self.note(format!("dial {node} {:?}", self.nodes[node]));
            if self.nodes[node] == Mode::Down {
                self.candidates.failed(self.now);
                continue;
            }
            self.client.connected(self.now);
            self.connection = Some(Connection {
                node,
                server: Server::new(self.secure),
                to_node: Pipe::new(Splitter::new(self.codec)),
                to_client: Pipe::new(Splitter::of_node(self.codec)),
                answers: Vec::new(),
                bye_code: Code::OutOfPlace,
                last_received: self.now,
            });
        }
    }

    fn client_sends(&mut self) {
        let Some(connection) = &mut self.connection else { return };
        while let Some(frame) = self.client.poll_transmit(self.now) {
            self.trace.push(format!("{} client {}", self.now, frame.request.as_ref().expect("a request").name()));
            connection.to_node.send_frame(&frame, self.now, &mut self.random);
        }
        if self.client.state() == State::Ready {
            while (self.answers.len() as u64 + self.writes.unanswered()) < self.wanted
                && self.writes.unanswered() < 6
                && let Some(seq) = self.writes.assign()
            {
                self.outbox.insert(seq, format!("text {seq}"));
            }
        }
        while self.client.available_requests() > 0
            && let Some(due) = self.writes.poll_send(self.now)
        {
            let id = self.client.request(due.seq, self.now).expect("there is capacity");
            let request = if due.blank {
                writes::blank(due.seq)
            } else {
                Request::Send(Send { conversation: 1, text: &self.outbox[&due.seq], seq: due.seq, ..Send::default() })
            };
            self.trace.push(format!("{} client {id}: {} {}", self.now, request.name(), due.seq));
            connection.to_node.send_frame(&FromClient { id, request: Some(request) }, self.now, &mut self.random);
        }
    }

    /// Moves the clock to the next moment at which anything can happen.
    fn advance_clock(&mut self) {
        let mut next = vec![self.client.poll_timeout(), self.writes.poll_timeout()];
        if let Some(connection) = &self.connection {
            next.push(connection.to_client.next_event());
            if self.nodes[connection.node] != Mode::Frozen {
                next.push(connection.to_node.next_event());
                next.extend(connection.answers.iter().map(|answer| Some(answer.due)));
                next.push(Some(connection.last_received.after(IDLE_TIMEOUT_MS)));
            }
        } else {
            next.push(Some(self.dial_at));
        }
        let next = next.into_iter().flatten().min().expect("something can happen");
        self.now = self.now.max(next);
    }

    fn run_node(&mut self) {
        let now = self.now;
        let Some(mut connection) = self.connection.take_if(|connection| self.nodes[connection.node] != Mode::Frozen)
        else {
            return;
        };
        if connection.to_node.receive(now) {
            connection.last_received = now;
        }
        if now.since(connection.last_received) >= IDLE_TIMEOUT_MS && !connection.server.is_ending() {
            self.note("node: idle timeout".into());
            connection.server.end();
        }
        loop {
            let mut message = connection.to_node.take();
            let step = match &mut message {
                Ok(None) => break,
                Ok(Some(message)) => match self.codec.decode::<FromClient<'_>>(message) {
                    Ok(frame) => connection.server.handle_frame(frame),
                    Err(_) => connection.server.handle_malformed(),
                },
                Err(()) => {
                    connection.to_node.buffer.clear();
                    connection.to_node.splitter.reset();
                    connection.server.handle_malformed()
                }
            };
            self.execute(&mut connection, step);
        }
        connection.answers.sort_by_key(|answer| answer.due);
        while connection.answers.first().is_some_and(|answer| answer.due <= now) {
            let Answer { id, bytes, identity, .. } = connection.answers.remove(0);
            if let Some(identity) = identity {
                connection.server.logged_in(identity);
            }
            connection.server.handle_answered(id);
            connection.to_client.send(&bytes, now, &mut self.random);
        }
        if connection.server.is_done() && connection.to_client.closed.is_none() {
            let bye = event::Bye { code: connection.bye_code, text: "" };
            let frame = FromNode::Event(Some(Event::Bye(bye)));
            connection.to_client.send_frame(&frame, now, &mut self.random);
            connection.to_client.close(now);
        }
        self.connection = Some(connection);
    }

    fn execute(&mut self, connection: &mut Connection, step: Step<'_>) {
        let now = self.now;
        self.note(format!("node {}: {step:?}", connection.node));
        match step {
            Step::Execute { id, request } => {
                let (reply, identity) = self.serve(&request);
                let bytes = encode(self.codec, &FromNode::Reply { re: id, reply: Some(reply) });
                // Writes are answered in any order, and hello and login take time as well.
                let due = now.after(self.random.u64(..60));
                connection.answers.push(Answer { due, id, bytes, identity });
            }
            Step::Refuse { id, error } => {
                let frame = FromNode::Reply { re: id, reply: Some(Reply::Error(error)) };
                connection.to_client.send_frame(&frame, now, &mut self.random);
            }
            Step::Bye { id, error } => {
                connection.bye_code = error.code;
                if let Some(re) = id {
                    let frame = FromNode::Reply { re, reply: Some(Reply::Error(error)) };
                    connection.to_client.send_frame(&frame, now, &mut self.random);
                }
            }
            Step::Drop => {}
        }
    }

    /// Executes a request, as the service of a node does.
    fn serve(&mut self, request: &Request<'_>) -> (Reply<'static>, Option<Identity>) {
        let refused = |code, retry_ms| Reply::Error(Error { code, text: "", retry_ms });
        let reply = match request {
            Request::Hello(_) => {
                let nodes = ADDRESSES.map(|address| Node { address, ..Node::default() }).into_iter().collect();
                Reply::Welcome(Welcome {
                    samira: 2,
                    silence_ms: IDLE_TIMEOUT_MS,
                    nodes,
                    pipeline: 6,
                    ..Welcome::default()
                })
            }
            Request::Login(login) if login.password == "right" => {
                let session =
                    Session { user: 1, device: 10, last_seq: self.applied.len() as u64, ..Session::default() };
                return (
                    Reply::Session(session),
                    Some(Identity { user: 1, device: 10, read_only: false, is_board: false }),
                );
            }
            Request::Login(_) => refused(Code::BadCredentials, 0),
            Request::Send(Send { seq, text, .. }) => {
                let fault = if self.faults.refusals > 0 { self.random.u64(..self.faults.refusals) } else { u64::MAX };
                match fault {
                    0 => return (refused(Code::Busy, self.random.u64(..300)), None),
                    1 => return (refused(Code::Undecided, 0), None),
                    _ => {}
                }
                if *seq == self.applied.len() as u64 + 1 {
                    self.applied.push((*text).to_owned());
                }
                match fault {
                    2 => refused(Code::Undecided, 0),
                    _ if *seq > self.applied.len() as u64 => refused(Code::OutOfOrder, 0),
                    _ => Reply::Sent(Sent { conversation: 1, number: *seq, id: *seq }),
                }
            }
            _ => Reply::Done(Nothing {}),
        };
        (reply, None)
    }

    fn run_client(&mut self) {
        let now = self.now;
        let Some(mut connection) = self.connection.take() else { return };
        if connection.to_client.receive(now) {
            self.client.handle_bytes(now);
        }
        loop {
            match connection.to_client.take() {
                Ok(Some(mut message)) => match self.codec.decode::<FromNode<'_>>(&mut message) {
                    Ok(frame) => {
                        let received = self.client.handle_frame(frame, now);
                        self.trace.push(format!("{now} received {received:?}"));
                        self.handle(received, &mut connection);
                    }
                    Err(_) => self.client.handle_malformed(),
                },
                Ok(None) => break,
                Err(()) => {
                    self.client.handle_malformed();
                    break;
                }
            }
        }
        if connection.to_client.chunks.is_empty() && connection.to_client.closed.is_some_and(|closed| closed <= now) {
            self.client.handle_closed();
        }
        self.client.handle_timeout(now);
        if let State::Lost(why) = self.client.state() {
            self.note(format!("lost {why:?}"));
            let unanswered: Vec<u64> = std::iter::from_fn(|| self.client.poll_unanswered()).collect();
            assert!(unanswered.len() <= 4, "no more than the window: {unanswered:?}");
            self.writes.handle_lost();
            self.candidates.failed(now);
            return;
        }
        self.connection = Some(connection);
    }

    fn handle(&mut self, received: Received<'_>, connection: &mut Connection) {
        match received {
            Received::Welcome(welcome) => {
                self.candidates.succeeded(self.now);
                self.candidates.learn(&welcome.nodes);
                // Some people mistype their password.
                let password = if self.random.u64(..4) == 0 { "wrong" } else { "right" };
                self.log_in(password, connection);
            }
            Received::Refused(error) if error.code == Code::BadCredentials => self.log_in("right", connection),
            Received::LoggedIn(session) => self.writes.handle_session(&session).expect("one history"),
            Received::Reply { tag, reply } => {
                let (outcome, answer) = match &reply {
                    Some(Reply::Error(error)) => (Err(error), Err(error.code)),
                    Some(Reply::Sent(sent)) => (Ok(()), Ok(sent.number)),
                    other => panic!("{other:?}"),
                };
                if self.writes.handle_answer(tag, outcome, self.now) == Disposition::Final {
                    assert!(self.outbox.remove(&tag).is_some(), "write {tag} was answered before");
                    self.answers.insert(tag, answer);
                }
            }
            Received::Refused(_) | Received::Event(_) | Received::Bye(_) | Received::Nothing => {}
        }
    }

    fn log_in(&mut self, password: &str, connection: &mut Connection) {
        let login = Login { username: "al", password, ..Login::default() };
        let frame = self.client.log_in(Credentials::Login(login), self.now).expect("greeted");
        connection.to_node.send_frame(&frame, self.now, &mut self.random);
    }
}
