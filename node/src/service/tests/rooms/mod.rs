//! Tests of rooms through the v2 dialect, and their harness.

mod ephemeral;
mod fan_out;
mod lists;
mod membership;
mod refusals;
mod sync;

use std::collections::BTreeSet;

use wire::v2::room::{Act, Role, Room};

use super::v2::{code, read};
use super::*;

/// Passes of the scheduler without a query or a frame after which the service is idle. No job needs as many.
const IDLE_PASSES: usize = 8;

/// Session of a user.
#[derive(Debug, Clone, Copy)]
pub(super) struct User {
    pub(super) client: Client,
    pub(super) id: u64,
    pub(super) name: &'static str,
}

/// Service whose queries run on the thread of the test, so that the test can tell when everything has been pushed.
pub(super) struct Node {
    pub(super) server: Server,
    /// Last sequence number of each session's device.
    seqs: HashMap<ConnId, u64>,
    /// Events that the test has not looked at.
    events: HashMap<ConnId, Vec<Value>>,
    /// Codec of each v2 connection.
    codecs: HashMap<ConnId, Codec>,
    /// Receivers of frames that the transport may delay.
    delayed: Vec<ConnId>,
}

impl Node {
    pub(super) fn start(rates: Rates) -> Node {
        Node::on(Server::start_with(Clock::system(), Entropy::system(), true, rates, Quota::default()))
    }

    /// Wraps a service that runs its queries on its own thread.
    pub(super) fn on(server: Server) -> Node {
        Node { server, seqs: HashMap::new(), events: HashMap::new(), codecs: HashMap::new(), delayed: Vec::new() }
    }

    pub(super) async fn with_users<const N: usize>(names: [&'static str; N]) -> (Node, [User; N]) {
        let mut node = Node::start(Rates::OFF);
        let users = node.sign_up(names).await;
        (node, users)
    }

    /// Creates accounts, each with a synced session that has asked for rooms.
    pub(super) async fn sign_up<const N: usize>(&mut self, names: [&'static str; N]) -> [User; N] {
        let mut users = Vec::new();
        for name in names {
            let user = self.enter(Codec::Samira2, "signup", name, json!({"rooms": true})).await;
            self.sync(user, 0, 0).await;
            users.push(user);
        }
        users.try_into().unwrap()
    }

    /// Logs in another device, which has not synced yet. It uses the other codec.
    pub(super) async fn log_in(&mut self, user: User, hello: Value) -> User {
        self.enter(Codec::Json2, "login", user.name, hello).await
    }

    /// Logs in another device, and syncs it.
    pub(super) async fn listen(&mut self, user: User, hello: Value) -> User {
        let device = self.log_in(user, hello).await;
        self.sync(device, 0, 0).await;
        device
    }

    pub(super) async fn enter(&mut self, codec: Codec, request: &str, name: &'static str, mut hello: Value) -> User {
        let client = self.server.open(Ipv4Addr::LOCALHOST, codec).await;
        self.codecs.insert(client.conn, codec);
        let user = User { client, id: 0, name };
        hello["samira"] = json!(2);
        let welcome = self.get(user, "hello", hello.clone()).await;
        assert_eq!(welcome["rooms"], hello["rooms"]);
        let session = self.get(user, request, json!({"username": name, "password": PASSWORD})).await;
        User { id: int(&session["user"]), ..user }
    }

    /// Waits until the service is idle, and stores the events of all sessions.
    pub(super) async fn settle(&mut self) {
        let mut idle = 0;
        while idle < IDLE_PASSES {
            let before = (self.server.sent.len(), self.server.queries.count());
            tokio::task::yield_now().await;
            while let Ok(batch) = self.server.outgoing.try_recv() {
                self.server.file(batch);
            }
            for (conn, codec) in &self.codecs {
                for outgoing in self.server.received.remove(conn).unwrap_or_default() {
                    self.delayed.extend((outgoing.delay_ms > 0).then_some(*conn));
                    let mut bytes = outgoing.bytes.to_vec();
                    if !bytes.is_empty() {
                        self.events.entry(*conn).or_default().push(read(*codec, &mut bytes));
                    }
                }
            }
            idle = if before == (self.server.sent.len(), self.server.queries.count()) { idle + 1 } else { 0 };
        }
    }

    /// Sends a request, and returns the whole reply once the service is idle again.
    pub(super) async fn ask(&mut self, user: User, name: &str, content: Value) -> Value {
        self.server.send_frames(user.client, &[json!({"id": 9, name: content})]).await;
        loop {
            let frame = self.server.frame(user.client).await;
            if frame["re"] == 9 {
                self.settle().await;
                return frame;
            }
            self.events.entry(user.client.conn).or_default().push(frame);
        }
    }

    /// Sends a request that must succeed, and returns the content of its reply.
    pub(super) async fn get(&mut self, user: User, name: &str, content: Value) -> Value {
        succeeded(name, self.ask(user, name, content).await)
    }

    /// Adds the next sequence number of the session's device to a write.
    fn numbered(&mut self, user: User, mut content: Value) -> Value {
        let seq = self.seqs.entry(user.client.conn).or_default();
        *seq += 1;
        content["seq"] = json!(*seq);
        content
    }

    pub(super) async fn try_write(&mut self, user: User, name: &str, content: Value) -> Value {
        let content = self.numbered(user, content);
        self.ask(user, name, content).await
    }

    pub(super) async fn write(&mut self, user: User, name: &str, content: Value) -> Value {
        succeeded(name, self.try_write(user, name, content).await)
    }

    /// Applies writes back to back, before the service learns of the first. Their replies count as events.
    async fn write_at_once(&mut self, writes: &[(User, &str, Value)]) {
        self.server.hold();
        for (id, &(user, name, ref content)) in (100..).zip(writes) {
            let content = self.numbered(user, content.clone());
            self.server.send_frames(user.client, &[json!({"id": id, name: content})]).await;
        }
        self.settle().await;
        self.server.release();
        self.settle().await;
    }

    /// Changes the state as another node would.
    pub(super) async fn apply<T>(&mut self, change: impl FnOnce(&mut Machine) -> T) -> T {
        let result = self.server.with(|inner| change(&mut inner.machine));
        self.settle().await;
        result
    }

    pub(super) async fn create(&mut self, owner: User, room: Value, users: &[User]) -> u64 {
        let sent = self.write(owner, "create", json!({"room": room, "users": ids(users)})).await;
        assert_eq!(sent["number"], 1);
        int(&sent["conversation"])
    }

    /// Posts a message, and returns its number.
    pub(super) async fn post(&mut self, user: User, room: u64, text: &str) -> u64 {
        int(&self.write(user, "send", json!({"conversation": room, "text": text})).await["number"])
    }

    pub(super) async fn delete(&mut self, user: User, room: u64, numbers: &[u64]) {
        let removed = self.write(user, "delete", json!({"conversation": room, "numbers": numbers})).await;
        assert_eq!(removed["count"], numbers.len());
    }

    async fn set_role(&mut self, by: User, room: u64, users: &[User], role: Role) {
        self.write(by, "set_role", set_role(room, users, role)).await;
    }

    /// Builds a `configure` that changes the given keys of the current settings.
    async fn settings_with(&mut self, user: User, room: u64, changes: Value) -> Value {
        let mut settings = self.summary(user, room).await["room"].take();
        settings.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        json!({"conversation": room, "room": settings})
    }

    async fn configure(&mut self, user: User, room: u64, changes: Value) {
        let content = self.settings_with(user, room, changes).await;
        self.write(user, "configure", content).await;
    }

    async fn mark_read(&mut self, user: User, room: u64, number: u64) {
        self.get(user, "mark", json!({"marks": [{"conversation": room, "delivered": number, "read": number}]})).await;
    }

    /// The user's summary of a room; null if the user is not in it.
    pub(super) async fn summary(&mut self, user: User, room: u64) -> Value {
        self.get(user, "conversations", json!({"conversation": room})).await["conversations"][0].clone()
    }

    /// Syncs to the end in chunks of at most `limit` changes, and returns the list of chunks.
    async fn sync(&mut self, user: User, mut cursor: u64, limit: u64) -> Value {
        let mut chunks = Vec::new();
        loop {
            let chunk = self.get(user, "sync", json!({"cursor": cursor, "limit": limit})).await;
            let (next, more) = (int(&chunk["cursor"]), chunk["more"] == true);
            assert!(next > cursor || !more, "the sync does not advance: {chunk}");
            cursor = next;
            chunks.push(chunk);
            if !more {
                return chunks.into();
            }
        }
    }

    /// Number of the cluster's last change.
    fn last_change(&self) -> u64 {
        self.server.reader().last_change().unwrap()
    }

    /// Pages backwards through a room to the end, and returns the list of pages.
    async fn history(&mut self, user: User, room: u64, limit: u64) -> Value {
        let (mut pages, mut before) = (Vec::new(), 0);
        loop {
            let page = self.get(user, "history", json!({"conversation": room, "before": before, "limit": limit})).await;
            pages.push(page.clone());
            if page["more"] != true {
                return pages.into();
            }
            let oldest = int(&list(&page["messages"]).last().expect("a page with `more` has a message")["number"]);
            assert!(before == 0 || oldest < before, "paging does not advance: {page}");
            before = oldest;
        }
    }

    /// Reads a room in every way that the protocol has, on new devices, and returns the list of all replies.
    async fn read_everything(&mut self, user: User, room: u64) -> Value {
        let mut replies = Vec::new();
        for hello in [json!({"rooms": true}), json!({"rooms": true, "all": true}), json!({"all": true})] {
            let device = self.log_in(user, hello).await;
            for (cursor, limit) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
                replies.push(self.sync(device, cursor, limit).await);
            }
            for (name, content) in [
                ("history", json!({"conversation": room})),
                ("history", json!({"conversation": room, "after": 1})),
                ("history", json!({"conversation": room, "before": 3})),
                ("next", json!({"conversation": room})),
                ("revisions", json!({"conversation": room})),
                ("members", json!({"conversation": room})),
                ("conversations", json!({"conversation": room})),
                ("conversations", json!({})),
                ("rooms", json!({})),
            ] {
                replies.push(self.ask(device, name, content).await);
            }
        }
        replies.into()
    }

    /// Connects a user who has no session yet.
    pub(super) async fn come_online(&mut self, user: u64) {
        let who = wire::session::server::Identity { user, device: 1, read_only: false, is_board: false };
        let (conn, options) =
            (ConnId::of_call(1), crate::connection::bridge::CallOptions { listens: true, ..Default::default() });
        let origin = Origin::of_socket(conn, Ipv4Addr::LOCALHOST.into());
        let called = Event::Called { conn, origin, secure: Security::Plain, who: Some(who), options };
        self.server.send_batch(vec![called], Vec::new()).await;
        self.settle().await;
    }

    /// Takes the list of events that a session has received since the last call.
    pub(super) fn pushed(&mut self, user: User) -> Value {
        self.events.remove(&user.client.conn).unwrap_or_default().into()
    }

    pub(super) fn forget_events(&mut self) {
        self.events.clear();
    }
}

#[track_caller]
fn succeeded(request: &str, mut reply: Value) -> Value {
    assert_eq!(code(&reply), 0, "{request}: {reply}");
    reply.as_object_mut().unwrap().iter_mut().find(|(key, _)| *key != "re").unwrap().1.take()
}

fn set_role(room: u64, users: &[User], role: Role) -> Value {
    json!({"conversation": room, "users": ids(users), "role": role.number()})
}

fn ids(users: &[User]) -> Vec<u64> {
    users.iter().map(|user| user.id).collect()
}

/// A number, which is missing if it is 0.
pub(super) fn int(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

/// A list, which is missing if it is empty.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The values of these keys at any depth, with lists flattened. The search does not enter a value that it has found.
fn find<'a>(value: &'a Value, keys: &[&str], is_item: fn(&Value) -> bool) -> Vec<&'a Value> {
    match value {
        Value::Array(items) => items.iter().flat_map(|item| find(item, keys, is_item)).collect(),
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(key, value)| match value {
                Value::Array(items) if keys.contains(&key.as_str()) => items.iter().collect(),
                _ if keys.contains(&key.as_str()) && is_item(value) => vec![value],
                _ => find(value, keys, is_item),
            })
            .collect(),
        _ => Vec::new(),
    }
}

fn has_number(value: &Value) -> bool {
    value["number"].is_u64()
}

/// The messages and notices in frames, without previews.
fn delivered(frames: &Value) -> Vec<&Value> {
    find(frames, &["message", "messages"], has_number)
}

/// The texts of the messages in frames, without notices and previews.
fn texts(frames: &Value) -> Vec<&str> {
    delivered(frames).into_iter().filter(|one| one["notice"].is_null()).filter_map(|one| one["text"].as_str()).collect()
}

/// The distinct texts of the messages and previews in frames, sorted.
fn revealed(frames: &Value) -> Vec<&str> {
    let previews = find(frames, &["newest"], has_number).into_iter().filter_map(|one| one["text"].as_str());
    previews.chain(texts(frames)).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The acts of the notices in frames.
fn acts(frames: &Value) -> Vec<Act> {
    delivered(frames).into_iter().filter_map(|one| Act::from_number(int(&one["notice"]["act"]))).collect()
}

/// The numbers of the deleted messages in frames.
fn deletions(frames: &Value) -> Vec<u64> {
    find(frames, &["deleted"], has_number).into_iter().map(|one| int(&one["number"])).collect()
}

fn summaries(frames: &Value) -> Vec<&Value> {
    find(frames, &["conversations"], |_| false)
}

/// The ids of the members in frames, each with the number of its role.
fn roles(frames: &Value) -> Vec<(u64, u64)> {
    find(frames, &["members"], |_| false).iter().map(|one| (int(&one["person"]["user"]), int(&one["role"]))).collect()
}

/// The kinds of a list of events.
pub(super) fn kinds(events: &Value) -> Vec<&str> {
    list(events).iter().map(|event| event.as_object().unwrap().keys().next().unwrap().as_str()).collect()
}
