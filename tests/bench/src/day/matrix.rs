//! The users of a Matrix server. Like Element, they long-poll `/sync` with lazy-loaded members, on persistent connections.
//!
//! They write, type and read as Samira's users do, and send receipts for rooms no more often. The rest of the load is
//! left out: TLS, history, presence, delivery receipts, reactions, search and reconnections. A photo is only its text.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use client_core::limits::ROOM_RECEIPT_INTERVAL_MS;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use harness::now;
use http_body_util::BodyExt as _;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde_json::{Value, json};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::spawn_local;
use tokio::time::{sleep, sleep_until};

use super::driver::Driver;
use super::site::{Action, Attention};

/// Requests in flight during the set-up.
const SET_UP_WINDOW: usize = 8;

/// Shorter than the server's idle timeout, so that no request meets a closing connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);

/// Registers the users, creates their conversations, and returns when everybody is in sync.
pub(super) async fn populate(driver: &Rc<Driver>, address: SocketAddr) -> Result<()> {
    let site = &driver.site;
    let accounts = run_all((0..site.users).map(|user| Account::register(address, user))).await?;
    let rooms = site.conversations.iter().enumerate().map(|(index, members)| create_room(&accounts, index, members));
    let rooms: Rc<[String]> = run_all(rooms).await?.into();
    let positions = run_all(accounts.iter().map(async |it| field(&it.sync(None).await?, "next_batch"))).await?;
    for (account, since) in accounts.into_iter().zip(positions) {
        let (attention, newest_unread, room_receipts) = Default::default();
        let user =
            User { driver: driver.clone(), account, rooms: rooms.clone(), attention, newest_unread, room_receipts };
        spawn_local(user.run(since, driver.add_user()));
    }
    Ok(())
}

async fn run_all<T>(jobs: impl Iterator<Item = impl Future<Output = Result<T>>>) -> Result<Vec<T>> {
    stream::iter(jobs).buffered(SET_UP_WINDOW).try_collect().await
}

/// Returns the id of a new room. Even a direct conversation is public, which spares the invitations.
async fn create_room(accounts: &[Rc<Account>], index: usize, members: &[usize]) -> Result<String> {
    // From room version 12 on the id is a hash of the first event, which therefore has to be unique.
    let options = json!({"preset": "public_chat", "creation_content": {"m.federate": false, "index": index}});
    let room = field(&accounts[members[0]].call("POST", "createRoom", Some(options)).await?, "room_id")?;
    for &member in &members[1..] {
        accounts[member].call("POST", &format!("rooms/{room}/join"), Some(json!({}))).await?;
    }
    Ok(room)
}

fn field(object: &Value, key: &str) -> Result<String> {
    Ok(object[key].as_str().with_context(|| format!("no {key} in the response"))?.to_owned())
}

struct Account {
    client: Client<HttpConnector, String>,
    address: SocketAddr,
    id: String,
    token: Option<String>,
    filter: String,
}

impl Account {
    async fn register(address: SocketAddr, user: usize) -> Result<Rc<Account>> {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        let client = Client::builder(TokioExecutor::new()).pool_idle_timeout(IDLE_TIMEOUT).build(connector);
        let mut account = Account { client, address, id: String::new(), token: None, filter: String::new() };
        let form = json!({"username": format!("user{user}"), "password": "bench", "auth": {"type": "m.login.dummy"}});
        let login = account.call("POST", "register", Some(form)).await?;
        (account.id, account.token) = (field(&login, "user_id")?, Some(field(&login, "access_token")?));
        let filter = json!({"room": {"state": {"lazy_load_members": true}}});
        let filter = account.call("POST", &format!("user/{}/filter", account.id), Some(filter)).await?;
        Ok(Rc::new(Account { filter: field(&filter, "filter_id")?, ..account }))
    }

    async fn call(&self, method: &str, path: &str, body: Option<Value>) -> Result<Value> {
        let url = format!("http://{}/_matrix/client/v3/{path}", self.address);
        let mut request = http::Request::builder().method(method).uri(url);
        if let Some(token) = &self.token {
            request = request.header("authorization", format!("Bearer {token}"));
        }
        let request = request.body(body.map(|body| body.to_string()).unwrap_or_default())?;
        let (head, body) = self.client.request(request).await?.into_parts();
        let body: Value = serde_json::from_slice(&body.collect().await?.to_bytes())?;
        ensure!(head.status.is_success(), "{}: {}", head.status, body["error"]);
        Ok(body)
    }

    async fn sync(&self, since: Option<String>) -> Result<Value> {
        let since = since.map(|since| format!("&timeout=30000&since={since}")).unwrap_or_default();
        self.call("GET", &format!("sync?filter={}{since}", self.filter), None).await
    }
}

struct User {
    driver: Rc<Driver>,
    account: Rc<Account>,
    /// Room ids, by conversation.
    rooms: Rc<[String]>,
    attention: Attention,
    /// Event ids, by conversation.
    newest_unread: BTreeMap<usize, String>,
    /// Ids of the events whose receipts are still to be sent, by conversation.
    room_receipts: BTreeMap<usize, String>,
}

impl User {
    async fn run(mut self, mut since: String, mut actions: UnboundedReceiver<(Instant, Action)>) {
        let (account, mut receipts_at) = (self.account.clone(), now());
        let mut sync = Box::pin(account.sync(Some(since.clone())));
        loop {
            tokio::select! {
                response = &mut sync => {
                    match response.and_then(|response| self.receive(&response)) {
                        Ok(next) => since = next,
                        Err(error) => {
                            self.driver.fail(format!("sync: {error:#}"));
                            sleep(Duration::from_secs(1)).await;
                        }
                    }
                    sync.set(account.sync(Some(since.clone())));
                }
                Some((due, action)) = actions.recv() => self.act(due, action),
                () = sleep_until(receipts_at.into()), if !self.room_receipts.is_empty() => {
                    receipts_at = now() + Duration::from_millis(ROOM_RECEIPT_INTERVAL_MS);
                    while let Some((conversation, event)) = self.room_receipts.pop_first() {
                        self.send_receipt(conversation, &event);
                    }
                }
            }
        }
    }

    /// Handles a response to `/sync`, and returns the position for the next request.
    fn receive(&mut self, response: &Value) -> Result<String> {
        for (room, news) in response["rooms"]["join"].as_object().into_iter().flatten() {
            let events = news["timeline"]["events"].as_array().into_iter().flatten();
            for event in events.filter(|event| event["type"] == "m.room.message") {
                if event["sender"] == self.account.id {
                    continue;
                }
                let conversation = self.rooms.iter().position(|id| id == room).context("unknown room")?;
                self.driver.deliver(&field(&event["content"], "body")?, harness::now());
                self.newest_unread.insert(conversation, field(event, "event_id")?);
                if self.attention.receive(conversation) {
                    self.mark_read(conversation);
                }
            }
        }
        field(response, "next_batch")
    }

    fn act(&mut self, due: Instant, action: Action) {
        if let Some(opened) = self.attention.follow(&action) {
            self.mark_read(opened);
        }
        match action {
            Action::Look | Action::React | Action::Search | Action::Reconnect => {}
            Action::LookAway => self.attention = Attention::default(),
            Action::Type(conversation) => self.send_typing(due, conversation, true),
            Action::Send { conversation, text, .. } => {
                let path = format!("rooms/{}/send/m.room.message/{}", self.rooms[conversation], fastrand::u64(..));
                self.time("send", due, "PUT", path, json!({"msgtype": "m.text", "body": text}));
                self.send_typing(due, conversation, false);
            }
        }
    }

    fn mark_read(&mut self, conversation: usize) {
        let Some(event) = self.newest_unread.remove(&conversation) else { return };
        if conversation < self.driver.site.rooms {
            self.room_receipts.insert(conversation, event);
        } else {
            self.send_receipt(conversation, &event);
        }
    }

    fn send_receipt(&self, conversation: usize, event: &str) {
        let path = format!("rooms/{}/receipt/m.read/{event}", self.rooms[conversation]);
        self.time("receipt", now(), "POST", path, json!({}));
    }

    fn send_typing(&self, due: Instant, conversation: usize, on: bool) {
        let path = format!("rooms/{}/typing/{}", self.rooms[conversation], self.account.id);
        self.time("typing", due, "PUT", path, json!({"typing": on, "timeout": 30_000}));
    }

    /// Sends a request in the background, and records its outcome.
    fn time(&self, operation: &'static str, due: Instant, method: &'static str, path: String, body: Value) {
        let (driver, account) = (self.driver.clone(), self.account.clone());
        spawn_local(async move {
            match account.call(method, &path, Some(body)).await {
                Ok(_) => driver.record(operation, due),
                Err(error) => driver.fail(format!("{operation}: {error:#}")),
            }
        });
    }
}
