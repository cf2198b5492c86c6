//! In-process mock node: the server side of `wire`, in-memory conversations, and fault injection.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::samira2;
use wire::session::Server;
use wire::session::server::{Identity, Step};
use wire::v2::code::Code;
use wire::v2::item::{self, Token};
use wire::v2::reply::{self, Error};
use wire::v2::{Event, FromClient, FromNode, Reply, Request, event};

/// State that all nodes of the cluster share.
#[derive(Default)]
pub(crate) struct ClusterState {
    users: Vec<User>,
    devices: BTreeMap<u64, KnownDevice>,
    conversations: Vec<Conversation>,
    changes: Vec<Change>,
    connections: Vec<Connection>,
    next: u64,
    /// Addresses of other nodes, which clients receive in `welcome`.
    pub(crate) nodes: Vec<String>,
    /// Number of sends to apply without a reply. The connection is closed instead.
    pub(crate) swallow_replies: u32,
    /// Number of sends to refuse as if there were no majority.
    pub(crate) refuse: u32,
    /// Number of sends to refuse before their sequence numbers are checked.
    pub(crate) refuse_before_seq_check: u32,
    /// Answers as if there were no majority. Known devices can still log in.
    pub(crate) stale: bool,
    /// Answers the next request to log in with `busy` and this `retry_ms`, unless it is 0.
    pub(crate) busy_ms: u64,
    /// Gives out no tokens at login.
    pub(crate) no_tokens: bool,
    /// Answers `history` late, as a node does that asks the others first.
    pub(crate) slow_history: bool,
    /// Mutates each reply before it is sent, to show that the contract tests detect it.
    pub(crate) leniency: Option<Leniency>,
    /// Number of changes in one reply to `sync`.
    pub(crate) sync_limit: usize,
    /// Writes that were applied: device, number, text.
    pub(crate) applied: Vec<(u64, u64, String)>,
    /// Requests by which people logged in: "signup", "login", "resume".
    pub(crate) logins: Vec<&'static str>,
}

/// A mutation of replies that makes the mock more lenient than the real node.
pub(crate) type Leniency = fn(&mut Reply<'_>);

struct User {
    name: String,
    password: String,
}

struct KnownDevice {
    user: u64,
    token: [u8; 24],
    /// Token with which the device has resumed last. It is good until its successor is used.
    former_token: Option<[u8; 24]>,
    last_seq: u64,
    replies: BTreeMap<u64, Result<(u64, u64, u64), Code>>,
}

struct Conversation {
    /// Members with their receipts.
    members: Vec<item::Mark>,
    messages: Vec<StoredMessage>,
}

struct StoredMessage {
    id: u64,
    sender: u64,
    /// Empty once the message is deleted.
    text: String,
    device: u64,
    seq: u64,
}

#[derive(Clone, Copy)]
enum ChangeKind {
    Message(u64),
    Deleted(u64),
    Mark(u64),
    /// User and value of the conversation's record in [`TABLE`].
    Record(u64, u64),
}

#[derive(Clone, Copy)]
struct Change {
    id: u64,
    conversation: u64,
    what: ChangeKind,
}

struct Connection {
    id: u64,
    node: SocketAddr,
    identity: Option<Identity>,
    pushed: bool,
    cursor: u64,
    codec: Codec,
    stream: TcpStream,
}

/// One mock node. Several may share a [`ClusterState`].
pub(crate) struct Node {
    pub(crate) address: SocketAddr,
    pub(crate) state: Arc<Mutex<ClusterState>>,
    closed: Arc<AtomicBool>,
}

pub(crate) const CLUSTER: &str = "c1";

/// Table of the records that [`Node::set_record`] sets.
pub(crate) const TABLE: &str = "t";

/// Delay of [`ClusterState::slow_history`], which is less than a client waits at its end.
const HISTORY_DELAY: Duration = Duration::from_millis(50);

impl Node {
    pub(crate) fn start() -> Self {
        Self::of(Arc::new(Mutex::new(ClusterState { sync_limit: 3, ..ClusterState::default() })))
    }

    /// Starts another node of the same cluster.
    pub(crate) fn of(state: Arc<Mutex<ClusterState>>) -> Self {
        Self::of_cluster(state, CLUSTER)
    }

    pub(crate) fn of_cluster(state: Arc<Mutex<ClusterState>>, cluster: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let shared = state.clone();
        let closed = Arc::new(AtomicBool::new(false));
        let ended = closed.clone();
        thread::spawn(move || {
            for stream in listener.incoming() {
                if ended.load(Relaxed) {
                    return;
                }
                let (state, stream) = (shared.clone(), stream.unwrap());
                thread::spawn(move || serve(&state, stream, cluster));
            }
        });
        Self { address, state, closed }
    }

    pub(crate) fn state(&self) -> std::sync::MutexGuard<'_, ClusterState> {
        self.state.lock().unwrap()
    }

    /// Stops this node and closes its connections.
    pub(crate) fn close(&self) {
        self.closed.store(true, Relaxed);
        // A connection wakes the thread that waits for one.
        let _ = TcpStream::connect(self.address);
        for connection in self.state().connections.iter().filter(|connection| connection.node == self.address) {
            let _ = connection.stream.shutdown(Shutdown::Both);
        }
    }

    /// Closes every connection to every node of the cluster.
    pub(crate) fn cut(&self) {
        for connection in &self.state().connections {
            let _ = connection.stream.shutdown(Shutdown::Both);
        }
    }

    /// Ends every connection with `bye` and a code.
    pub(crate) fn say_bye(&self, code: Code) {
        let bye = Event::Bye(event::Bye { code, text: "" });
        for connection in &mut self.state().connections {
            send(&mut connection.stream, connection.codec, &FromNode::Event(Some(bye.clone())));
            let _ = connection.stream.shutdown(Shutdown::Both);
        }
    }

    /// Texts of all messages in a conversation.
    pub(crate) fn texts(&self, conversation: u64) -> Vec<String> {
        let state = self.state();
        state.conversations[conversation as usize - 1].messages.iter().map(|message| message.text.clone()).collect()
    }

    /// Invalidates the tokens of all devices.
    pub(crate) fn forget_tokens(&self) {
        for device in self.state().devices.values_mut() {
            (device.token, device.former_token) = ([0xff; 24], None);
        }
    }

    /// Replaces the token of the first device and returns the old one. `None` sets a token that nobody has.
    pub(crate) fn swap_token(&self, token: Option<[u8; 24]>) -> [u8; 24] {
        let mut state = self.state();
        let device = state.devices.values_mut().next().unwrap();
        device.former_token = None;
        std::mem::replace(&mut device.token, token.unwrap_or([0xff; 24]))
    }

    /// Sets the password of a user, in the form in which it travels.
    pub(crate) fn set_password(&self, name: &str, password: &str) {
        let mut state = self.state();
        let user = state.users.iter_mut().find(|user| user.name == name).unwrap();
        user.password = password.to_owned();
    }

    /// Forgets all changes after the first `count`, as a restored backup does.
    pub(crate) fn roll_back(&self, count: usize) {
        let mut state = self.state();
        state.changes.truncate(count);
        let last = state.cursor();
        for conversation in &mut state.conversations {
            conversation.messages.retain(|message| message.id <= last);
            let held = conversation.messages.len() as u64;
            for member in &mut conversation.members {
                (member.delivered, member.read) = (member.delivered.min(held), member.read.min(held));
            }
        }
    }

    /// Adds an account that is not connected.
    pub(crate) fn add_user(&self, name: &str) -> u64 {
        self.state().user(name, "")
    }

    /// Sets the record of a conversation, as another device of the user would.
    pub(crate) fn set_record(&self, user: u64, conversation: u64, value: u64) {
        let mut state = self.state();
        state.change(conversation, ChangeKind::Record(user, value));
        state.push();
    }

    /// Stores a message of a user who is not connected.
    pub(crate) fn say(&self, from: u64, to: u64, text: &str) {
        let mut state = self.state();
        let conversation = state.direct(from, to);
        state.store(conversation, from, text, 0, 0);
        state.push();
    }
}

fn send(stream: &mut TcpStream, codec: Codec, frame: &FromNode<'_>) {
    let mut bytes = Vec::new();
    codec.encode_v2(frame, &mut bytes).unwrap();
    // The thread that reads notices a client that is gone.
    let _ = stream.write_all(&bytes);
}

/// Appends the next bytes of a connection to `buffer`. Returns false once it has ended.
fn read_more(buffer: &mut Vec<u8>, stream: &mut TcpStream) -> bool {
    let mut chunk = [0; 4096];
    let got = stream.read(&mut chunk).unwrap_or(0);
    buffer.extend_from_slice(&chunk[..got]);
    got > 0
}

fn serve(state: &Mutex<ClusterState>, mut stream: TcpStream, cluster: &'static str) {
    let mut buffer = Vec::new();
    if !read_more(&mut buffer, &mut stream) {
        return;
    }
    let codec = match Codec::sniff(buffer[0]) {
        Some(Codec::Samira2) => {
            while buffer.len() < samira2::PREFACE.len() {
                assert!(read_more(&mut buffer, &mut stream));
            }
            assert_eq!(buffer[..4], samira2::PREFACE);
            buffer.drain(..4);
            stream.write_all(&samira2::PREFACE).unwrap();
            Codec::Samira2
        }
        Some(Codec::Json) => Codec::Json2,
        other => panic!("{other:?}"),
    };
    let id = {
        let mut state = state.lock().unwrap();
        state.next += 1;
        let id = state.next;
        let node = stream.local_addr().unwrap();
        let stream = stream.try_clone().unwrap();
        state.connections.push(Connection { id, node, identity: None, pushed: false, cursor: 0, codec, stream });
        id
    };
    let mut server = Server::new(true);
    let mut splitter = Splitter::new(codec);
    'connection: loop {
        while let Some(len) = splitter.push(&buffer).unwrap() {
            let mut whole: Vec<u8> = buffer.drain(..len).collect();
            let request: FromClient<'_> = codec.decode_v2(frame::body(codec, &mut whole)).unwrap();
            match server.handle_frame(request) {
                Step::Execute { id: re, request } => {
                    let mut state = state.lock().unwrap();
                    let leniency = state.leniency.unwrap_or(|_| {});
                    let Some(mut reply) = state.answer(id, &mut server, &request, &stream, cluster) else {
                        break 'connection;
                    };
                    leniency(&mut reply);
                    send(&mut stream, codec, &FromNode::Reply { re, reply: Some(reply) });
                    server.handle_answered(re);
                    state.push();
                }
                Step::Refuse { id: re, error } => {
                    send(&mut stream, codec, &FromNode::Reply { re, reply: Some(Reply::Error(error)) });
                }
                Step::Bye { .. } | Step::Drop => break 'connection,
            }
        }
        if !read_more(&mut buffer, &mut stream) {
            break;
        }
    }
    let _ = stream.shutdown(Shutdown::Both);
    state.lock().unwrap().connections.retain(|connection| connection.id != id);
}

impl ClusterState {
    /// Number of the newest change.
    pub(crate) fn cursor(&self) -> u64 {
        self.changes.len() as u64
    }

    fn user(&mut self, name: &str, password: &str) -> u64 {
        self.users.push(User { name: name.into(), password: password.into() });
        self.users.len() as u64
    }

    /// Gives a user another name, without an event for the others.
    pub(super) fn rename(&mut self, user: u64, name: &str) {
        self.users[user as usize - 1].name = name.to_owned();
    }

    fn user_named(&self, name: &str) -> Option<u64> {
        self.users.iter().position(|user| user.name == name).map(|at| at as u64 + 1)
    }

    fn conversation(&self, id: u64) -> &Conversation {
        &self.conversations[id as usize - 1]
    }

    fn direct(&mut self, one: u64, two: u64) -> u64 {
        let users = BTreeSet::from([one, two]);
        let is_theirs = |found: &Conversation| found.members.iter().map(|member| &member.user).eq(&users);
        if let Some(at) = self.conversations.iter().position(is_theirs) {
            return at as u64 + 1;
        }
        let conversation = self.conversations.len() as u64 + 1;
        let members = users.iter().map(|&user| item::Mark { conversation, user, delivered: 0, read: 0 }).collect();
        self.conversations.push(Conversation { members, messages: Vec::new() });
        conversation
    }

    fn change(&mut self, conversation: u64, what: ChangeKind) -> u64 {
        let id = self.changes.len() as u64 + 1;
        self.changes.push(Change { id, conversation, what });
        id
    }

    fn store(&mut self, conversation: u64, sender: u64, text: &str, seq: u64, device: u64) -> (u64, u64) {
        let number = self.conversation(conversation).messages.len() as u64 + 1;
        let id = self.change(conversation, ChangeKind::Message(number));
        let message = StoredMessage { id, sender, text: text.into(), device, seq };
        self.conversations[conversation as usize - 1].messages.push(message);
        (number, id)
    }

    fn message(&self, conversation: u64, number: u64, device: u64) -> item::Message<'_> {
        let stored = &self.conversation(conversation).messages[number as usize - 1];
        let &StoredMessage { id, sender, ref text, .. } = stored;
        let seq = if stored.device == device { stored.seq } else { 0 };
        item::Message { id, conversation, number, sender, time_ms: 1_000 + id, text, seq, ..Default::default() }
    }

    fn summary(&self, conversation: u64, user: u64) -> item::Conversation<'_> {
        let Conversation { members, messages } = self.conversation(conversation);
        let after_receipt = messages.iter().skip(self.mark(conversation, user).read as usize);
        let unread = after_receipt.filter(|message| message.sender != user && !message.text.is_empty()).count() as u64;
        let member = |mark: &item::Mark| item::Member {
            person: self.person(mark.user),
            delivered: mark.delivered,
            read: mark.read,
            role: 0,
        };
        let (members, last_number) = (members.iter().map(member).collect(), messages.len() as u64);
        item::Conversation { conversation, members, last_number, unread, ..Default::default() }
    }

    fn person(&self, user: u64) -> item::Person<'_> {
        item::Person { user, username: &self.users[user as usize - 1].name, ..Default::default() }
    }

    fn sees(&self, conversation: u64, user: u64) -> bool {
        self.conversation(conversation).members.iter().any(|member| member.user == user)
    }

    /// Sends new changes to every connection that has caught up.
    fn push(&mut self) {
        let mut connections = std::mem::take(&mut self.connections);
        for connection in &mut connections {
            let (Some(identity), true) = (connection.identity, connection.pushed) else { continue };
            for change in self.changes.iter().filter(|change| change.id > connection.cursor) {
                for event in self.events(change, identity) {
                    send(&mut connection.stream, connection.codec, &FromNode::Event(Some(event)));
                }
            }
            connection.cursor = self.changes.len() as u64;
        }
        self.connections = connections;
    }

    fn events(&self, change: &Change, to: Identity) -> Vec<Event<'_>> {
        let Change { id, conversation, what } = *change;
        if !self.sees(conversation, to.user) {
            return Vec::new();
        }
        match what {
            ChangeKind::Message(1) => vec![Event::Update(reply::Changes {
                conversations: vec![self.summary(conversation, to.user)],
                messages: vec![self.message(conversation, 1, to.device)],
                cursor: id,
                ..Default::default()
            })],
            ChangeKind::Message(number) => vec![Event::Message(self.message(conversation, number, to.device))],
            ChangeKind::Deleted(number) => vec![Event::Deleted(item::Deleted { id, conversation, number })],
            ChangeKind::Mark(user) => vec![Event::Mark(event::Moved { id, mark: self.mark(conversation, user) })],
            ChangeKind::Record(user, _) if user != to.user => Vec::new(),
            ChangeKind::Record(_, value) => {
                let records = vec![item::Record { table: TABLE, key: conversation, value }];
                vec![Event::Update(reply::Changes { records, cursor: id, ..Default::default() })]
            }
        }
    }

    fn mark(&self, conversation: u64, user: u64) -> item::Mark {
        *self.conversation(conversation).members.iter().find(|member| member.user == user).unwrap()
    }

    fn changes(&self, cursor: u64, to: Identity) -> reply::Changes<'_> {
        let mut changes = reply::Changes { stale: self.stale, ..Default::default() };
        changes.resync = !self.stale && cursor > self.cursor();
        let cursor = if changes.resync { 0 } else { cursor };
        let new = self.changes.iter().skip(cursor as usize);
        changes.cursor = cursor;
        for (count, change) in new.enumerate() {
            if count == self.sync_limit {
                changes.more = true;
                break;
            }
            changes.cursor = change.id;
            if !self.sees(change.conversation, to.user) {
                continue;
            }
            match change.what {
                ChangeKind::Message(number) => {
                    changes.messages.push(self.message(change.conversation, number, to.device));
                    if number == 1 {
                        changes.conversations.push(self.summary(change.conversation, to.user));
                    }
                }
                ChangeKind::Deleted(number) => {
                    changes.deleted.push(item::Deleted { id: change.id, conversation: change.conversation, number });
                }
                ChangeKind::Mark(user) => changes.marks.push(self.mark(change.conversation, user)),
                ChangeKind::Record(user, _) if user != to.user => {}
                ChangeKind::Record(_, value) => {
                    changes.records.push(item::Record { table: TABLE, key: change.conversation, value });
                }
            }
        }
        changes
    }

    /// Answers a request on the connection `id`. `None`: the connection is to be closed without a reply.
    fn answer(
        &mut self,
        id: u64,
        server: &mut Server,
        request: &Request<'_>,
        stream: &TcpStream,
        cluster: &'static str,
    ) -> Option<Reply<'_>> {
        let identity = server.identity().unwrap_or(Identity { user: 0, device: 0, read_only: false, is_board: false });
        Some(match request {
            Request::Hello(_) => {
                let nodes = self.nodes.iter().map(|address| item::Node { name: "n", address, leader: false }).collect();
                Reply::Welcome(reply::Welcome { samira: 2, cluster, node: "n1", nodes, ..Default::default() })
            }
            Request::Signup(_) | Request::Login(_) | Request::Resume(_) if self.busy_ms > 0 => {
                Reply::Error(Error { code: Code::Busy, text: "busy", retry_ms: std::mem::take(&mut self.busy_ms) })
            }
            Request::Signup(signup) => {
                self.logins.push("signup");
                if self.stale {
                    error(Code::Unavailable)
                } else if self.user_named(signup.username).is_some() {
                    error(Code::NameTaken)
                } else {
                    let user = self.user(signup.username, signup.password);
                    self.log_in(id, server, user, 0, None)
                }
            }
            Request::Login(login) => {
                self.logins.push("login");
                match self.user_named(login.username) {
                    Some(user) if self.users[user as usize - 1].password == login.password => {
                        self.log_in(id, server, user, login.device, None)
                    }
                    _ if self.stale => error(Code::Unavailable),
                    _ => error(Code::BadCredentials),
                }
            }
            Request::Resume(resume) => {
                self.logins.push("resume");
                let token = resume.token.as_ref().map(|token| token.0);
                let fits = |device: &KnownDevice| {
                    token.is_some() && [Some(device.token), device.former_token].contains(&token)
                };
                match self.devices.get(&resume.device).filter(|device| fits(device)) {
                    Some(device) => {
                        let user = device.user;
                        self.log_in(id, server, user, resume.device, token)
                    }
                    None if self.stale => error(Code::Unavailable),
                    None => error(Code::BadToken),
                }
            }
            Request::Sync(sync) => {
                let reply::Changes { cursor, more, .. } = self.changes(sync.cursor, identity);
                let connection = self.connections.iter_mut().find(|connection| connection.id == id).unwrap();
                (connection.cursor, connection.pushed) = (cursor, !more);
                Reply::Changes(self.changes(sync.cursor, identity))
            }
            Request::Send(request) => self.sent(identity, request)?,
            Request::Clear(clear) => {
                // Clients only send a blank here, which consumes a sequence number.
                let device = self.devices.get_mut(&identity.device).unwrap();
                assert_eq!((clear.conversation, clear.seq), (0, device.last_seq + 1));
                device.last_seq += 1;
                Reply::Done(Default::default())
            }
            Request::Delete(delete) => {
                let device = self.devices.get_mut(&identity.device).unwrap();
                assert_eq!(delete.seq, device.last_seq + 1);
                device.last_seq += 1;
                for &number in delete.numbers.iter() {
                    self.conversations[delete.conversation as usize - 1].messages[number as usize - 1].text.clear();
                    self.change(delete.conversation, ChangeKind::Deleted(number));
                }
                Reply::Removed(reply::Count { count: delete.numbers.len() as u64 })
            }
            Request::Mark(receipts) => {
                for mark in receipts.marks.iter() {
                    let members = &mut self.conversations[mark.conversation as usize - 1].members;
                    let member = members.iter_mut().find(|member| member.user == identity.user).unwrap();
                    member.read = member.read.max(mark.read);
                    member.delivered = member.delivered.max(mark.delivered).max(member.read);
                    self.change(mark.conversation, ChangeKind::Mark(identity.user));
                }
                Reply::Done(Default::default())
            }
            Request::History(request) if request.conversation > self.conversations.len() as u64 => {
                error(if self.stale { Code::Unavailable } else { Code::NoSuchConversation })
            }
            Request::History(request) => {
                if self.slow_history {
                    // The wait ends early if the client leaves.
                    stream.set_read_timeout(Some(HISTORY_DELAY)).unwrap();
                    let _ = stream.peek(&mut [0]);
                    stream.set_read_timeout(None).unwrap();
                }
                let before = if request.before == 0 { u64::MAX } else { request.before };
                let last = self.conversation(request.conversation).messages.len() as u64;
                let numbers = (1..=last).rev().filter(|number| *number < before);
                let messages: Vec<_> = numbers
                    .map(|number| self.message(request.conversation, number, identity.device))
                    .take(request.limit as usize)
                    .collect();
                let more = messages.last().is_some_and(|message| message.number > 1);
                Reply::Messages(reply::Messages { messages, more, stale: self.stale, ..Default::default() })
            }
            Request::Users(_) => {
                let people = (1..=self.users.len() as u64).map(|user| self.person(user)).collect();
                Reply::Users(reply::Users { people, total: 0, stale: self.stale })
            }
            Request::Logout(_) => {
                self.devices.remove(&identity.device);
                Reply::Done(Default::default())
            }
            other => other.seq().map_or(Reply::Done(Default::default()), |seq| self.consume(identity, seq)),
        })
    }

    fn log_in(
        &mut self,
        id: u64,
        server: &mut Server,
        user: u64,
        device: u64,
        former_token: Option<[u8; 24]>,
    ) -> Reply<'_> {
        let known = self.devices.get(&device).is_some_and(|found| found.user == user);
        self.next += 1;
        let mut token = [0; 24];
        token[..8].copy_from_slice(&self.next.to_be_bytes());
        // Without a majority no device is created and no token changes.
        let device = match (known, self.stale) {
            (true, _) => device,
            (false, true) => 0,
            (false, false) => 1000 + self.next,
        };
        if !self.stale {
            let new = KnownDevice { user, token, former_token, last_seq: 0, replies: BTreeMap::new() };
            let known = self.devices.entry(device).or_insert(new);
            (known.token, known.former_token) = (token, former_token);
        }
        let identity = Identity { user, device, read_only: self.stale, is_board: false };
        server.logged_in(identity);
        let last_seq = self.devices.get(&device).map_or(0, |found| found.last_seq);
        let connection = self.connections.iter_mut().find(|connection| connection.id == id).unwrap();
        connection.identity = Some(identity);
        Reply::Session(reply::Session {
            user,
            username: &self.users[user as usize - 1].name,
            view_limit: 6,
            device,
            token: (!self.no_tokens && !self.stale).then_some(Token(token)),
            last_seq,
            stale: self.stale,
            ..Default::default()
        })
    }

    /// Answers an idempotent write whose effect is not modelled. Its sequence number is checked all the same.
    fn consume(&mut self, identity: Identity, seq: u64) -> Reply<'static> {
        let device = self.devices.get_mut(&identity.device).unwrap();
        if seq == 0 || seq > device.last_seq + 1 {
            return error(Code::OutOfOrder);
        }
        if device.replies.contains_key(&seq) {
            return error(Code::NumberTaken);
        }
        device.last_seq = device.last_seq.max(seq);
        Reply::Done(Default::default())
    }

    fn sent(&mut self, identity: Identity, request: &wire::v2::request::Send<'_>) -> Option<Reply<'static>> {
        let sent = |(conversation, number, id)| Some(Reply::Sent(reply::Sent { conversation, number, id }));
        let device = &self.devices[&identity.device];
        if self.refuse_before_seq_check > 0 {
            self.refuse_before_seq_check -= 1;
            return Some(error(Code::Malformed));
        }
        if self
            .applied
            .iter()
            .any(|(by, seq, text)| (*by, *seq) == (identity.device, request.seq) && text != request.text)
        {
            return Some(error(Code::NumberTaken));
        }
        if let Some(&again) = device.replies.get(&request.seq) {
            return again.map_or_else(|code| Some(error(code)), sent);
        }
        if request.seq != device.last_seq + 1 {
            return Some(error(Code::OutOfOrder));
        }
        if self.refuse > 0 {
            self.refuse -= 1;
            return Some(error(Code::Unavailable));
        }
        let conversation = match request.conversation {
            0 => match Some(request.user).filter(|&user| user != 0).or_else(|| self.user_named(request.username)) {
                Some(other) => self.direct(identity.user, other),
                None => {
                    let device = self.devices.get_mut(&identity.device).unwrap();
                    device.last_seq = request.seq;
                    device.replies.insert(request.seq, Err(Code::NoSuchUser));
                    return Some(error(Code::NoSuchUser));
                }
            },
            known => known,
        };
        let (number, id) = self.store(conversation, identity.user, request.text, request.seq, identity.device);
        self.applied.push((identity.device, request.seq, request.text.to_owned()));
        let device = self.devices.get_mut(&identity.device).unwrap();
        device.last_seq = request.seq;
        device.replies.insert(request.seq, Ok((conversation, number, id)));
        if self.swallow_replies > 0 {
            self.swallow_replies -= 1;
            return None;
        }
        sent((conversation, number, id))
    }
}

fn error(code: Code) -> Reply<'static> {
    Reply::Error(Error { code, text: "refused by the test", retry_ms: 0 })
}
