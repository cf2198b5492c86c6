//! Tests of the service on a cluster of one, without consensus and without sockets.

mod account;
mod admin;
mod calls;
mod conversation;
mod cursors;
mod determinism;
mod limits;
mod logins;
mod order;
mod pushes;
mod rate_limiting;
mod relay;
mod retention;
mod rooms;
mod sessions;
mod v2;
mod without_quorum;

use std::collections::{HashMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use chat_state::push::Subscription;
use chat_state::resolve::Chat;
use node_base::fairness::rate::Rates;
use node_base::tunables::Argon2Cost;
use node_consensus::raft::monitor::date::Jump;
use node_storage::fault::FaultLatch;
use node_storage::machine::state::StateDb;
use node_storage::query::{Page, StateReader};
use node_storage::testing::{Machine, START_MS, as_device, command, ops};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::{mpsc, oneshot};
use wire::codec::Codec;
use wire::replication::command::{Outcome, Writer};
use wire::replication::op::Auth;

use super::downloads::DownloadRefusal;
use super::*;
use crate::connection::bridge::{ConnId, ConnKey, Security};
use crate::{push, turn};

/// Digest that the tests send in place of a password.
const PASSWORD: &str = "9028ea0d15decaa35b2da21c0290af3b1a5ba0a30a591906f89b5074e209ea72";

/// Creates the event of a new connection from this machine.
fn opened(conn: ConnId, codec: Codec) -> Event {
    opened_from(Ipv4Addr::LOCALHOST, conn, codec)
}

fn opened_from(address: Ipv4Addr, conn: ConnId, codec: Codec) -> Event {
    let peer = SocketAddr::from((address, 9));
    Event::Opened { conn, codec, peer, secure: Security::Loopback, asks_for_v2: false }
}

/// Cluster that applies writes at once, or after [`Server::release`].
#[derive(Clone)]
struct FakeCluster {
    clock: Clock,
    inner: Arc<Mutex<Inner>>,
}

struct Inner {
    machine: Machine,
    next_seq: u64,
    completions: mpsc::Sender<Vec<Completion>>,
    held: Option<VecDeque<(Vec<u8>, Ticket)>>,
    failing: Option<ProposeError>,
    freshness: Freshness,
    /// Signal that the next barrier waits for.
    gate: Option<oneshot::Receiver<()>>,
    submitted: usize,
    has_free_space: bool,
    is_on_standby: bool,
    relay: Option<turn::Relay>,
}

impl Inner {
    fn apply(&mut self, command: &[u8], ticket: Ticket) {
        let command = postcard::from_bytes(command).unwrap();
        let outcome = self.machine.run(Writer { device: 77, epoch: 1 }, self.next_seq, &[command]).remove(0);
        self.next_seq += 1;
        self.answer(ticket, Ok(outcome));
    }

    fn answer(&self, ticket: Ticket, result: Result<Outcome, ProposeError>) {
        match ticket {
            Ticket::Service(ticket) => self.completions.try_send(vec![Completion { ticket, result }]).unwrap(),
            Ticket::Waiter(waiter) => drop(waiter.send(result)),
        }
    }
}

impl Cluster for FakeCluster {
    async fn file_progress(&self, _: chat_state::file::File) -> node_consensus::files::replicate::Progress {
        node_consensus::files::replicate::Progress::Bytes(0)
    }

    fn push_settings(&self) -> Result<push::Settings, crate::cluster_records::UnreadableRecord> {
        Ok(push::Settings::default())
    }

    async fn send_test_push(&self, _: &Subscription) -> Result<(), push::TestError> {
        unreachable!("push is off")
    }

    fn file_url(&self, grant: node_consensus::files::ticket::Grant) -> String {
        format!("/f/{}", grant.file)
    }

    fn submit(&self, command: &Command<'_>, ticket: Ticket, _linger: Duration) -> Result<(), ProposeError> {
        let mut inner = self.inner.lock().unwrap();
        inner.submitted += 1;
        if let Some(error) = inner.failing.clone() {
            // The real proposer reports overload at once and every other error as an outcome.
            if error == ProposeError::Overloaded {
                return Err(error);
            }
            inner.answer(ticket, Err(error));
            return Ok(());
        }
        let command = postcard::to_vec(command).unwrap();
        match &mut inner.held {
            Some(held) => held.push_back((command, ticket)),
            None => inner.apply(&command, ticket),
        }
        Ok(())
    }

    async fn confirm_leader(&self) -> bool {
        self.barrier().await == Freshness::Linearizable
    }

    async fn barrier(&self) -> Freshness {
        let gate = self.inner.lock().unwrap().gate.take();
        if let Some(gate) = gate {
            gate.await.unwrap();
        }
        self.inner.lock().unwrap().freshness
    }

    fn is_on_standby(&self) -> bool {
        self.inner.lock().unwrap().is_on_standby
    }

    fn has_free_space(&self) -> bool {
        self.inner.lock().unwrap().has_free_space
    }

    fn is_alarm_room(&self, room: u64) -> bool {
        let rooms = self.inner.lock().unwrap().machine.db.alarm_rooms();
        rooms.borrow().get(&room).is_some_and(|alarms| alarms.settings.is_some())
    }

    fn made(&self, _: Writer) -> bool {
        true
    }

    fn may_be_alive(&self, _: Writer) -> bool {
        true
    }

    fn now_ms(&self) -> u64 {
        self.clock.unix_ms()
    }

    async fn expiry_ms(&self) -> Option<u64> {
        Some(self.now_ms())
    }

    fn jump(&self) -> Option<Jump> {
        None
    }

    fn nodes(&self) -> Vec<NodeAddress> {
        vec![NodeAddress { name: "alpha".into(), address: "127.0.0.1:5555".into(), leader: true }]
    }

    async fn health(&self, _: bool) -> Health {
        let member = |node| MemberHealth { node, is_voter: true, is_reached: true, release: None, report: None };
        let members = self.nodes().into_iter().map(member).collect();
        let warnings = (!self.has_free_space()).then(|| "the disk of alpha is nearly full".to_owned());
        Health { members, warnings: warnings.into_iter().collect(), jump: None, allows_download: false }
    }

    async fn backup_url(&self, _: u64) -> Result<String, DownloadRefusal> {
        Err(DownloadRefusal::Off)
    }

    fn pin(&self) -> watch::Receiver<String> {
        watch::channel(String::new()).1
    }

    fn link_parts(&self) -> (String, String) {
        Default::default()
    }

    fn send_gossip(&self, _: Vec<GossipEvent>) {}

    fn forward_signal(&self, _: &OwnedSignal) {}

    fn relay(&self) -> Option<turn::Relay> {
        self.inner.lock().unwrap().relay.clone()
    }
}

/// Running service, with the replies and events that its clients have received.
struct Server {
    cluster: FakeCluster,
    queries: Queries,
    gap: Arc<applied::Gap>,
    batches: mpsc::Sender<InputBatch>,
    outgoing: mpsc::Receiver<Vec<Outgoing>>,
    received: HashMap<ConnId, VecDeque<Outgoing>>,
    /// Bytes of all replies and events so far, in the order in which they came.
    sent: Vec<(ConnId, Vec<u8>)>,
    next_slot: u32,
    directory: TempDir,
}

impl Server {
    async fn start() -> Server {
        Server::start_at(Rates::OFF).await
    }

    async fn start_at(rates: Rates) -> Server {
        Server::start_from(None, rates, Quota::default()).await
    }

    /// Starts a service on which alice and bob have signed up, each on a legacy connection.
    async fn with_alice_and_bob() -> (Server, Client, Client) {
        let mut server = Server::start().await;
        let (alice, bob) = (server.join("alice").await, server.join("bob").await);
        (server, alice, bob)
    }

    /// Starts a service, deterministic if there is a `seed`: its clock is frozen, and its queries run on the thread of
    /// the service.
    async fn start_from(seed: Option<u64>, rates: Rates, quota: Quota) -> Server {
        let (clock, entropy) = match seed {
            Some(seed) => (Clock::manual(START_MS), Entropy::seeded(seed)),
            None => (Clock::system(), Entropy::system()),
        };
        Server::start_with(clock, entropy, seed.is_some(), rates, quota)
    }

    /// Starts a service. With `inline_queries` its queries run on its own thread, and are counted.
    fn start_with(clock: Clock, entropy: Entropy, inline_queries: bool, rates: Rates, quota: Quota) -> Server {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let (completed, completions) = mpsc::channel(4096);
        let (sender, applied) = applied_queue();
        let mut state = StateDb::open(&path).unwrap();
        state.set_listener(sender);
        state.set_quota(quota.clone()).unwrap();
        let inner = Inner {
            machine: Machine::on(state),
            next_seq: 1,
            completions: completed,
            held: None,
            failing: None,
            freshness: Freshness::Linearizable,
            gate: None,
            submitted: 0,
            has_free_space: true,
            is_on_standby: false,
            relay: None,
        };
        let cluster = FakeCluster { clock, inner: Arc::new(Mutex::new(inner)) };
        let mut backend =
            Backend { rate_limits: RateLimits::new(rates, clock), quota, ..backend(&cluster, &path, clock, entropy) };
        if inline_queries {
            backend.queries = Queries::on_this_thread(&path);
        }
        let queries = backend.queries.clone();
        let (batches, input) = mpsc::channel(16);
        let (send, outgoing) = mpsc::channel(65_536);
        let node_names = NodeNames { cluster: "cluster".into(), node: "alpha".into() };
        let (audience, gap) = (applied.audience.clone(), applied.gap.clone());
        let service = Service::new(backend, node_names, audience, move |batch: Vec<Outgoing>| {
            if !batch.is_empty() {
                // Sending fails when the test has ended.
                let _ = send.try_send(batch);
            }
        });
        let (_, gossip_rx) = mpsc::channel(1);
        let (_, signal_rx) = mpsc::channel(1);
        let (_, called) = mpsc::channel(1);
        tokio::spawn(service.run(Inputs { batches: input, called, completions, applied, gossip_rx, signal_rx }, None));
        let (received, sent) = Default::default();
        Server { cluster, queries, gap, batches, outgoing, received, sent, next_slot: 0, directory }
    }

    fn with<T>(&self, look: impl FnOnce(&mut Inner) -> T) -> T {
        look(&mut self.cluster.inner.lock().unwrap())
    }

    /// Number of writes that the service has submitted so far.
    fn proposals(&self) -> usize {
        self.with(|inner| inner.submitted)
    }

    fn set_freshness(&self, freshness: Freshness) {
        self.with(|inner| inner.freshness = freshness);
    }

    fn reader(&self) -> StateReader {
        StateReader::open(&self.directory.path().join("state.db")).unwrap()
    }

    /// Keeps writes from being applied until [`Server::release`].
    fn hold(&self) {
        self.with(|inner| inner.held = Some(VecDeque::new()));
    }

    /// Applies the writes that were held back, oldest first.
    fn release(&self) {
        self.with(|inner| {
            for (command, ticket) in inner.held.take().unwrap_or_default() {
                inner.apply(&command, ticket);
            }
        });
    }

    /// Sends one input batch to the service.
    async fn send_batch(&self, events: Vec<Event>, bytes: Vec<u8>) {
        self.batches.send(InputBatch { bytes, events, untaken: Vec::new() }).await.unwrap();
    }

    /// Sends requests of one connection in one batch.
    async fn send(&self, client: Client, requests: &[Value]) {
        let mut bytes = Vec::new();
        let mut events = Vec::new();
        for request in requests {
            let from = bytes.len();
            client.codec.encode_to_vec(request, &mut bytes).unwrap();
            events.push(Event::Frame { conn: client.conn, range: from..bytes.len() });
        }
        self.send_batch(events, bytes).await;
    }

    /// Waits for the next reply or event on a connection.
    async fn receive(&mut self, client: Client) -> Outgoing {
        loop {
            if let Some(next) = self.received.entry(client.conn).or_default().pop_front() {
                return next;
            }
            let batch = self.outgoing.recv().await.expect("the service runs");
            self.file(batch);
        }
    }

    /// Sorts replies and events by connection.
    fn file(&mut self, batch: Vec<Outgoing>) {
        for one in batch {
            self.sent.push((one.conn, one.bytes.to_vec()));
            self.received.entry(one.conn).or_default().push_back(one);
        }
    }

    async fn reply(&mut self, client: Client) -> Value {
        let mut bytes = self.receive(client).await.bytes;
        assert!(bytes.len() <= wire::limits::LEGACY_REPLY_BYTES_MAX, "{} bytes", bytes.len());
        decode(client.codec, &mut bytes)
    }

    /// Sends one request and waits for its reply.
    async fn ask(&mut self, client: Client, request: Value) -> Value {
        self.send(client, &[request]).await;
        self.reply(client).await
    }

    /// Opens a legacy connection and exchanges the greeting.
    async fn connect(&mut self, codec: Codec) -> Client {
        self.connect_from(Ipv4Addr::LOCALHOST, codec).await
    }

    /// Opens a connection without sending anything on it.
    async fn open(&mut self, address: Ipv4Addr, codec: Codec) -> Client {
        let conn = ConnId { slot: self.next_slot, generation: 0 };
        self.next_slot += 1;
        self.send_batch(vec![opened_from(address, conn, codec)], Vec::new()).await;
        Client { conn, codec }
    }

    async fn connect_from(&mut self, address: Ipv4Addr, codec: Codec) -> Client {
        let client = self.open(address, codec).await;
        let hello = json!({"client_id": "test", "message": "connection_request"});
        let welcome = json!({"status": "connected", "message": "Successfully connected as test"});
        assert_eq!(self.ask(client, hello).await, welcome);
        client
    }

    /// Opens a connection and signs up on it.
    async fn join(&mut self, name: &str) -> Client {
        let client = self.connect(Codec::Json).await;
        assert_eq!(self.ask(client, signup(name)).await, done());
        client
    }

    /// Returns the texts of a conversation that are not deleted, newest first.
    fn texts(&self, conversation: u64) -> Vec<String> {
        let all = Page { messages_max: 1000, text_chars_max: 1000, bytes_max: usize::MAX };
        let messages = self.reader().newest(conversation, 0..u64::MAX, all).unwrap();
        messages.into_iter().map(|message| message.text).collect()
    }

    async fn say(&mut self, client: Client, name: &str, chat: &str, text: &str) -> Value {
        self.ask(client, say(name, chat, text)).await
    }

    async fn messages(&mut self, client: Client, name: &str, chat: &str) -> Value {
        self.ask(client, messages(name, chat)).await
    }
}

/// Decodes a reply. SAMIRA has no value type in these tests, so JSON's is used.
fn decode(codec: Codec, bytes: &mut [u8]) -> Value {
    codec.decode::<Value>(bytes).unwrap()
}

/// About 3% of the real cost. A hash still takes longer than a request, so that a burst of logins forms a queue.
const PASSWORD_COST: Argon2Cost = (1024, 1, 1);

fn backend(cluster: &FakeCluster, path: &Path, clock: Clock, entropy: Entropy) -> Backend<FakeCluster> {
    Backend {
        look_alikes: super::auth::look_alikes::LookAlikeLogins::default(),
        client_clocks: super::client_clocks::ClientClocks::default(),
        clock,
        entropy,
        cluster: FakeCluster { clock, ..cluster.clone() },
        queries: Queries::start(path, 2, FaultLatch::default()).unwrap(),
        passwords: Passwords::start(clock, entropy, PASSWORD_COST).unwrap(),
        login_throttle: LoginThrottle::new(clock, entropy),
        answers: crate::connection::bridge::answers(),
        origin: Origin::NODE,
        rate_limits: RateLimits::new(Rates::OFF, clock),
        quota: Quota::default(),
    }
}

/// Connection of a client, with its codec.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Client {
    conn: ConnId,
    codec: Codec,
}

fn say(name: &str, chat: &str, text: &str) -> Value {
    json!({"action": "send_chat_message", "chat_id": chat, "sender": name, "content": text})
}

fn messages(name: &str, chat: &str) -> Value {
    json!({"action": "get_messages", "chat_id": chat, "current_user": name})
}

fn chats(name: &str) -> Value {
    json!({"action": "get_chats", "user_id": name})
}

fn signup(name: &str) -> Value {
    json!({"action": "signup", "username": name, "nickname": name, "password": PASSWORD})
}

fn start_chat(me: &str, other: &str) -> Value {
    json!({"action": "start_chat", "current_user": me, "other_user": other})
}

fn delete_messages(name: &str, chat: &str, positions: Value) -> Value {
    json!({"action": "delete_messages", "chat_id": chat, "message_indices": positions, "current_user": name})
}

fn delete_user(name: &str) -> Value {
    json!({"action": "delete_user", "username": name})
}

fn login(name: &str) -> Value {
    json!({"action": "login", "username": name, "password": PASSWORD})
}

fn done() -> Value {
    json!({"success": true, "error_message": ""})
}

fn refused(why: &str) -> Value {
    json!({"success": false, "error_message": why})
}

/// Returns the texts of a `get_messages` reply.
fn contents(reply: &Value) -> Vec<&str> {
    reply["messages"].as_array().unwrap().iter().map(|message| message["content"].as_str().unwrap()).collect()
}

/// Returns the read flags of a `get_messages` reply.
fn flags(reply: &Value) -> Vec<u64> {
    reply["messages"].as_array().unwrap().iter().map(|message| message["read"].as_u64().unwrap()).collect()
}
