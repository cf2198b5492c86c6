//! One user of Samira: the engine and the dialler of the real clients, as a browser runs them, without a page or a disk.
//!
//! Real users have a machine each, but these share one thread. If thousands of engines handled a message at once, the
//! benchmark would measure their queue. So a user who waits for nothing only notes when bytes have arrived, and the
//! engine gets them once the thread has time ([`Driver::spare_time`]).

use std::collections::BTreeMap;
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anyhow::Result;
use client_core::command::{Answer, Command, Event, Password, Ticket};
use client_core::dial::{self, Dialler, ErrorKind, Id, LinkPin, PROBE_MS_MAX};
use client_core::engine::{Engine, Now, Options};
use client_core::files::{Location, PutEnded};
use client_core::link::Address;
use client_core::model::{Attachment, Blob, Delta, LinkState, Message, Model, References, Target, Write};
use client_core::store::{Identity, MemoryStore, block_on};
use futures_util::{SinkExt as _, StreamExt as _};
use harness::files::Upload;
use harness::http::Response;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::JoinSet;
use tokio::time::{sleep_until, timeout};
use tokio_tungstenite::tungstenite;
use wire::codec::Codec;
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;
use wire::time::Millis;
use wire::v2::Request;
use wire::v2::request::Search;

use super::driver::Driver;
use super::network::{WebSocket, https, websocket};
use super::site::{Action, Attention};

/// The token of every account.
pub(super) const TOKEN: &str = "the token of a benchmark";

/// A photo as clients scale it down, and its preview. The key of an upload is even for the first, and odd for the second.
static PHOTO: LazyLock<[Upload; 2]> = LazyLock::new(|| [500_000, 40_000].map(|size| Upload::random(1, size)));

static EPOCH: LazyLock<Instant> = LazyLock::new(harness::now);

/// The ticket of the commands that are not timed.
const UNTIMED: Ticket = Ticket(0);

fn now() -> Now {
    Now { monotonic: Millis::from_ms(EPOCH.elapsed().as_millis() as u64), unix_ms: 0 }
}

/// An import into an empty cluster keeps the order of users and conversations. The default room comes before them.
const FIRST_CONVERSATION: u64 = 2;

fn conversation_id(index: usize) -> u64 {
    FIRST_CONVERSATION + index as u64
}

fn user_id(index: usize) -> u64 {
    1 + index as u64
}

fn port(location: &Location) -> u16 {
    location.address.parse::<Address>().expect("the engine has dialled it").port
}

/// The end of a request to the network.
enum Finished {
    Connect(Id, Result<Box<WebSocket>>),
    Fetch(Id, Result<Response>),
    Upload(u64, Result<Response>),
    Preview(Instant, Result<Response>),
}

/// A WebSocket message that the engine has not got yet.
struct Arrived {
    connection: Id,
    bytes: Vec<u8>,
    time: Instant,
}

/// What a user's task wakes up for.
enum Input {
    Arrived(Arrived),
    Closed,
    Finished(Finished),
    /// An action, with the time at which it was due.
    Action(Instant, Action),
    Timeout,
    /// The inbox may be handled now.
    SpareTime,
}

/// Waits for the next message of the WebSocket, or for its end. Never returns if there is none.
async fn receive(socket: &mut Option<(Id, Box<WebSocket>)>) -> Input {
    let Some((connection, socket)) = socket else { return pending().await };
    match socket.next().await {
        Some(Ok(tungstenite::Message::Binary(bytes))) => {
            Input::Arrived(Arrived { connection: *connection, bytes: bytes.to_vec(), time: harness::now() })
        }
        _ => Input::Closed,
    }
}

pub(super) struct Browser {
    driver: Rc<Driver>,
    user: usize,
    engine: Engine,
    dialler: Dialler,
    socket: Option<(Id, Box<WebSocket>)>,
    requests: JoinSet<Finished>,
    upload_attempt: Option<u64>,
    attention: Attention,
    /// Number of the newest message that has arrived, by conversation.
    newest: BTreeMap<usize, u64>,
    timed: BTreeMap<Ticket, (&'static str, Instant)>,
    /// The last ticket, or half the last key of an upload.
    serial: u64,
    offline_since: Option<Instant>,
    inbox: Vec<Arrived>,
    /// When the bytes arrived that the engine is handling.
    arrival: Instant,
}

impl Browser {
    pub(super) fn new(driver: Rc<Driver>, user: usize, ports: &[u16]) -> Browser {
        let mut addresses = Vec::from_iter(ports.iter().map(|&port| Address { host: "127.0.0.1".into(), port }));
        addresses.rotate_left(user % ports.len());
        let options = Options {
            codec: Codec::Samira2,
            device_name: "bench".into(),
            plaintext_any: true,
            in_browser: true,
            addresses,
            incarnation: 1,
        };
        let engine = Engine::new(options, Identity::default(), &[], Model::default(), now());
        Browser {
            driver,
            user,
            engine,
            dialler: Dialler::new(LinkPin::Same, ""),
            socket: None,
            requests: JoinSet::new(),
            upload_attempt: None,
            attention: Attention::default(),
            newest: BTreeMap::new(),
            timed: BTreeMap::new(),
            serial: 0,
            offline_since: Some(harness::now()),
            inbox: Vec::new(),
            arrival: harness::now(),
        }
    }

    pub(super) async fn run(mut self, mut actions: UnboundedReceiver<(Instant, Action)>) {
        self.command(Command::LogIn { username: format!("user{}", self.user), password: Password::of(TOKEN) });
        let site = &self.driver.site;
        let contacts = site.conversations[site.rooms..].iter().filter(|pair| pair.contains(&self.user)).flatten();
        self.command(Command::Watch(
            contacts.filter(|&&other| other != self.user).map(|&other| user_id(other)).collect(),
        ));
        loop {
            while self.turn().await {}
            let input = self.next_input(&mut actions).await;
            for arrived in std::mem::take(&mut self.inbox) {
                self.handle_arrived(arrived);
                while self.turn().await {}
            }
            match input {
                Input::Arrived(arrived) => self.handle_arrived(arrived),
                Input::Closed => self.disconnect(),
                Input::Finished(finished) => self.finish(finished),
                Input::Action(due, action) => self.act(due, action),
                Input::Timeout => self.engine.tick(now()),
                Input::SpareTime => {}
            }
        }
    }

    /// Waits for the next input that the engine has to handle, and collects the bytes that can wait in the inbox.
    async fn next_input(&mut self, actions: &mut UnboundedReceiver<(Instant, Action)>) -> Input {
        let deadline = Millis::earlier(self.engine.deadline(), self.dialler.poll_timeout(&self.engine));
        let deadline = deadline.map(|at| *EPOCH + Duration::from_millis(at.since(Millis::default())));
        let mut timer = pin!(sleep_until(deadline.unwrap_or(*EPOCH).into()));
        let mut spare_time = pin!(self.driver.spare_time());
        let is_waiting = !self.timed.is_empty() || self.offline_since.is_some();
        loop {
            let input = tokio::select! {
                biased;
                input = receive(&mut self.socket) => input,
                Some(Ok(finished)) = self.requests.join_next() => Input::Finished(finished),
                Some((due, action)) = actions.recv() => Input::Action(due, action),
                () = &mut timer, if deadline.is_some() => Input::Timeout,
                () = &mut spare_time, if !self.inbox.is_empty() => Input::SpareTime,
            };
            match input {
                Input::Arrived(arrived) if !is_waiting => self.inbox.push(arrived),
                input => return input,
            }
        }
    }

    fn handle_arrived(&mut self, Arrived { connection, mut bytes, time }: Arrived) {
        self.arrival = time;
        self.dialler.handle_received(&mut self.engine, connection, &mut bytes, now());
    }

    fn command(&mut self, command: Command) {
        self.dialler.handle_command(&mut self.engine, &command);
        self.engine.command(UNTIMED, command, now());
    }

    fn time(&mut self, operation: &'static str, due: Instant, command: Command) {
        self.serial += 1;
        self.driver.unanswered.update(|count| count + 1);
        self.timed.insert(Ticket(self.serial), (operation, due));
        self.dialler.handle_command(&mut self.engine, &command);
        self.engine.command(Ticket(self.serial), command, now());
    }

    fn take_timed(&mut self, ticket: Ticket) -> Option<(&'static str, Instant)> {
        self.timed.remove(&ticket).inspect(|_| self.driver.unanswered.update(|count| count - 1))
    }

    fn disconnect(&mut self) {
        if let Some((id, _)) = self.socket.take() {
            self.dialler.handle_error(&mut self.engine, id, ErrorKind::Network, "closed", now());
        }
    }

    /// Ends a turn of the engine, and starts its I/O. Returns whether that calls for another turn.
    async fn turn(&mut self) -> bool {
        block_on(self.engine.read_pages(&MemoryStore::default())).expect("an empty store is intact");
        self.engine.poll_batch(now());
        let (output, user) = (self.engine.persisted(now()), self.user);
        if let Some((_, socket)) = &mut self.socket {
            for chunk in output.bytes.chunks(WEBSOCKET_MESSAGE_BYTES_MAX) {
                // The next read reports a failure.
                _ = socket.send(chunk.into()).await;
            }
        }
        let mut is_busy = !output.events.is_empty();
        output.events.into_iter().for_each(|event| self.handle(event));
        self.dialler.handle_timeout(&mut self.engine, now());
        while let Some(action) = self.dialler.poll_action(&mut self.engine, now(), || fastrand::u64(..)) {
            is_busy = true;
            match action {
                dial::Action::Connect { id, target, .. } => {
                    self.start(async move { Finished::Connect(id, websocket(user, target.port).await.map(Box::new)) })
                }
                dial::Action::Fetch(id, address) => self.start(async move {
                    let fetched =
                        timeout(Duration::from_millis(PROBE_MS_MAX), https(user, address.port, "/node.json", &[]));
                    Finished::Fetch(id, fetched.await.unwrap_or_else(|late| Err(late.into())))
                }),
                dial::Action::Close(id) => drop(self.socket.take_if(|socket| socket.0 == id)),
                dial::Action::Resolve(_) | dial::Action::Send(..) => unreachable!("a browser does neither"),
            }
        }
        if let Some(put) = self.engine.upload().filter(|put| Some(put.attempt) != self.upload_attempt).cloned() {
            self.upload_attempt = Some(put.attempt);
            let (url, bytes) = (format!("{}&offset={}", put.to.url, put.offset), &PHOTO[put.key as usize % 2].bytes);
            let bytes = &bytes[put.offset as usize..put.end as usize];
            self.start(async move { Finished::Upload(put.attempt, https(user, port(&put.to), &url, bytes).await) });
        }
        is_busy
    }

    fn start(&mut self, request: impl Future<Output = Finished> + 'static) {
        self.requests.spawn_local(request);
    }

    fn finish(&mut self, finished: Finished) {
        let (engine, dialler) = (&mut self.engine, &mut self.dialler);
        match finished {
            Finished::Connect(id, Ok(socket)) => {
                dialler.handle_connected(engine, id, true, None, now());
                if dialler.connection() == Some(id) {
                    self.socket = Some((id, socket));
                }
            }
            Finished::Connect(id, Err(error)) => {
                dialler.handle_error(engine, id, ErrorKind::Network, &error.to_string(), now())
            }
            Finished::Fetch(id, response) => dialler.handle_fetched(
                engine,
                id,
                response.map(|it| it.body).map_err(|_| dial::FetchError::Unreachable),
                now(),
            ),
            Finished::Upload(attempt, response) => {
                engine.upload_ended(attempt, response.map_or(PutEnded::Interrupted, |it| PutEnded::Status(it.status)))
            }
            Finished::Preview(due, response) => {
                self.driver.unanswered.update(|count| count - 1);
                match response {
                    Ok(response) if response.body == PHOTO[1].bytes => self.driver.record("preview", due),
                    Ok(response) => self.driver.fail(format!("preview: status {}", response.status)),
                    Err(error) => self.driver.fail(format!("preview: {error}")),
                }
            }
        }
    }

    fn act(&mut self, due: Instant, action: Action) {
        // Every latency includes this wait for the thread that all users share.
        self.driver.record("client lag", due);
        if let Some(opened) = self.attention.follow(&action) {
            self.command(Command::View(Some(conversation_id(opened))));
            // A client fetches the messages from before its login once, and then has them on its disk.
            if !self.newest.contains_key(&opened) {
                self.time(
                    "history",
                    due,
                    Command::History { conversation: conversation_id(opened), before: 0, limit: 50 },
                );
            }
            let upto = *self.newest.entry(opened).or_default();
            self.command(Command::MarkRead { conversation: conversation_id(opened), upto });
        }
        match action {
            Action::Look => {}
            Action::LookAway => {
                self.attention = Attention::default();
                self.command(Command::View(None));
            }
            Action::Type(conversation) => {
                self.command(Command::Typing { conversation: conversation_id(conversation), on: true })
            }
            Action::Send { conversation, text, is_photo } => {
                let references =
                    References { files: Vec::from_iter(is_photo.then(|| self.photo())), ..References::default() };
                let write = Write::Send {
                    to: Target::Conversation(conversation_id(conversation)),
                    text: text.as_str().into(),
                    references,
                };
                self.time(if is_photo { "upload" } else { "send" }, due, Command::Write(write));
                self.command(Command::Typing { conversation: conversation_id(conversation), on: false });
            }
            Action::React => {
                if let Some(open) = self.attention.open.filter(|open| self.newest[open] > 0) {
                    self.time("react", due, Command::react(conversation_id(open), self.newest[&open], "👍", true));
                }
            }
            Action::Search => {
                let pattern = self.driver.site.words.word(&mut fastrand::Rng::with_seed(user_id(self.user)));
                self.time(
                    "search",
                    due,
                    Command::read(Request::Search(Search { pattern, limit: 20, ..Search::default() })),
                );
            }
            Action::Reconnect => {
                self.disconnect();
                self.command(Command::ConnectNow);
            }
        }
    }

    fn photo(&self) -> Attachment {
        let [content, preview] = [0, 1].map(|part| {
            Blob::from(&wire::v2::file::Blob { key: 2 * (self.serial + 1) + part as u64, ..PHOTO[part].blob() })
        });
        Attachment { name: "photo.jpg".into(), content, preview: Some(preview), ..Attachment::default() }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Changed(deltas) => deltas.into_iter().for_each(|delta| self.change(delta)),
            Event::Answer { ticket, outcome } => match (self.take_timed(ticket), outcome) {
                (timed, Err(failure)) => self.driver.fail(format!("{}: {failure}", timed.map_or("other", |it| it.0))),
                (Some((_, due)), Ok(Answer::Location(at))) => {
                    let user = self.user;
                    self.driver.unanswered.update(|count| count + 1);
                    self.start(async move { Finished::Preview(due, https(user, port(&at), &at.url, &[]).await) });
                }
                (Some((operation, due)), Ok(_)) => self.driver.record(operation, due),
                (None, Ok(_)) => {}
            },
            Event::Model(_) | Event::Queued { .. } | Event::Broken(_) => {}
        }
    }

    fn change(&mut self, delta: Delta) {
        match delta {
            Delta::Link(link) if link.state != LinkState::Online && self.offline_since.is_none() => {
                self.offline_since = Some(harness::now());
                self.driver.online.update(|online| online - 1);
            }
            Delta::Cursor { synced: true, .. } if let Some(since) = self.offline_since.take() => {
                self.driver.record("reconnect", since);
                self.driver.online.update(|online| online + 1);
            }
            Delta::Message { conversation, message, .. } if message.sender != user_id(self.user) => {
                self.receive(conversation, &message)
            }
            _ => {}
        }
    }

    fn receive(&mut self, conversation: u64, message: &Message) {
        let index = (conversation - FIRST_CONVERSATION) as usize;
        let newest = self.newest.entry(index).or_default();
        if message.number <= *newest {
            return;
        }
        *newest = message.number;
        self.driver.deliver(&message.text, self.arrival);
        if self.attention.receive(index) {
            self.command(Command::MarkRead { conversation, upto: message.number });
            for preview in
                message.details.iter().flat_map(|it| &it.references.files).filter_map(|it| it.preview.as_ref())
            {
                self.time("preview", harness::now(), Command::Fetch { file: preview.file });
            }
        }
    }
}
