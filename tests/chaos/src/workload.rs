//! The chaos workload: clients that write, read and delete during all faults.
//!
//! Each conversation belongs to a pair of users, and several connections write to it. They are spread over all nodes
//! and both codecs, some with one request in flight and some with many. In addition, connections abort in the middle of
//! a request and continue elsewhere, messages are deleted, and accounts are created and deleted.
//!
//! The first user of a pair reads and deletes. The second never opens the page, so the second user's unread count is
//! the number of messages from the first. This count is compared with the acknowledged messages on each node in turn,
//! because reads must be linearizable.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, PoisonError, RwLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use fastrand::Rng;
use harness::acks::AckTracker;
use harness::legacy_client::{CallError, Client};
use harness::now;
use harness::oracle::{Ledger, SendOrder, WriteOutcome};
use wire::codec::Codec;
use wire::legacy::reply::ListedMessage;

use super::accounts::Accounts;
use super::gate::Gate;
use super::{Violations, pass};

/// Pipeline depths, assigned to the writers round-robin.
const WINDOWS: [usize; 4] = [1, 8, 1, 32];

/// Shortest interval between two reads of a conversation list, and between two sign-ups.
const READ_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Fewest messages that the writers send per such interval. Otherwise password hashing would dominate a light load.
const MESSAGES_PER_READ: u64 = 30;

/// Backoff before the next node is tried.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(20);

/// Idle time after which the node may consider a page closed. The node's own timeout is five seconds.
const PAGE_IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// Most messages that are deleted at once.
const DELETED_MAX: usize = 3;

/// State that all clients share.
pub struct Shared {
    /// Outcomes of all messages and deletions.
    pub ledger: Ledger,
    /// Outcomes of all sign-ups and account deletions.
    pub accounts: Accounts,
    /// Instants at which messages were acknowledged.
    pub acks: AckTracker,
    /// Number of acknowledged messages from devices.
    pub of_devices: AtomicU64,
    /// Interval between two requests of the clients that are not writers.
    pub(super) read_interval: Duration,
    pub(super) gate: Gate,
    /// Whether writers skip their send interval.
    unthrottle: AtomicBool,
    pub(super) violations: Violations,
    addresses: RwLock<Vec<SocketAddr>>,
    conversations: Vec<Counts>,
}

/// Number of messages from the first person of a pair.
#[derive(Debug, Default)]
struct Counts {
    begun: AtomicU64,
    stored: AtomicU64,
    /// Number of messages that may be deleted.
    deleted: AtomicU64,
}

/// All clients, each on a thread of its own.
pub struct Workload {
    /// State that all clients share.
    pub shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

impl Workload {
    /// Starts `clients` writers, one reader for each conversation, and one client that creates accounts. Together the
    /// writers send about `rate` messages a second.
    ///
    /// # Panics
    /// When the cluster does not serve clients.
    pub fn start(addresses: Vec<SocketAddr>, clients: usize, rate: usize, rng: &mut Rng, found: &Violations) -> Self {
        // Each pair has three writers, two of them with the same account.
        let pairs = clients.div_ceil(3).max(1);
        let mut setup = Client::connect(addresses[0], Codec::Json).expect("a started cluster serves");
        for name in (0..pairs).flat_map(|pair| [first(pair), second(pair)]) {
            setup.signup(&name).expect("a started cluster makes accounts");
        }
        let shared = Arc::new(Shared {
            ledger: Ledger::default(),
            accounts: Accounts::default(),
            acks: AckTracker::default(),
            of_devices: AtomicU64::new(0),
            read_interval: READ_INTERVAL_MIN.max(Duration::from_millis(1000 * MESSAGES_PER_READ / rate.max(1) as u64)),
            gate: Gate::default(),
            unthrottle: AtomicBool::new(false),
            violations: found.clone(),
            addresses: RwLock::new(addresses),
            conversations: (0..pairs).map(|_| Counts::default()).collect(),
        });
        let mut workload = Self { shared, threads: Vec::new() };
        for id in 0..clients {
            let (pair, window) = (id % pairs, WINDOWS[id % WINDOWS.len()]);
            let is_first = id / pairs != 1;
            let (me, peer) = if is_first { (first(pair), second(pair)) } else { (second(pair), first(pair)) };
            let send_interval = Duration::from_secs(1) * u32::try_from(window * clients).unwrap_or(u32::MAX)
                / u32::try_from(rate.max(1)).unwrap_or(u32::MAX);
            let (codec, rng) = (Codec::LEGACY[id % Codec::LEGACY.len()], rng.fork());
            workload.spawn(move |shared| {
                Writer { id, me, peer, pair, is_first, window, send_interval, codec, rng, shared, next: 0 }.run();
            });
        }
        for pair in 0..pairs {
            let rng = rng.fork();
            workload.spawn(move |shared| check_unread_counts(pair, rng, &shared));
        }
        let rng = rng.fork();
        workload.spawn(move |shared| churn_accounts(rng, &shared));
        workload
    }

    /// Starts one more client, which must pass the gate before each request.
    pub(super) fn spawn(&mut self, run: impl FnOnce(Arc<Shared>) + Send + 'static) {
        let shared = self.shared.clone();
        shared.gate.enter();
        self.threads.push(thread::spawn(move || {
            run(shared.clone());
            shared.gate.leave();
        }));
    }

    /// Sets the nodes that clients may use from now on.
    pub fn set_addresses(&self, addresses: Vec<SocketAddr>) {
        *self.shared.addresses.write().unwrap_or_else(PoisonError::into_inner) = addresses;
    }

    /// Turns the writers' throttling off or back on.
    pub fn unthrottle(&self, unthrottle: bool) {
        self.shared.unthrottle.store(unthrottle, Relaxed);
    }

    /// Returns when all clients pause. They continue after [`Workload::resume`].
    ///
    /// # Panics
    /// When a request is not answered in time.
    pub fn pause(&self) {
        self.shared.gate.pause();
    }

    /// Ends the pause.
    pub fn resume(&self) {
        self.shared.gate.resume();
    }

    /// Waits until all clients have finished their requests and ended.
    pub fn stop(&mut self) {
        self.shared.gate.stop();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                self.shared.violations.report("a client of this program panicked, see above".into());
            }
        }
    }
}

impl Drop for Workload {
    fn drop(&mut self) {
        self.shared.gate.stop();
    }
}

fn first(pair: usize) -> String {
    format!("ann{pair}")
}

fn second(pair: usize) -> String {
    format!("bob{pair}")
}

impl Shared {
    /// Address of the next node to try.
    fn address(&self, next_node: &mut usize) -> SocketAddr {
        let addresses = self.addresses.read().unwrap_or_else(PoisonError::into_inner);
        *next_node += 1;
        addresses[*next_node % addresses.len()]
    }

    /// A connection that `try_to` makes to the first node that serves. Returns `None` if the client must stop.
    fn connect<T>(&self, next_node: &mut usize, mut try_to: impl FnMut(SocketAddr) -> Option<T>) -> Option<T> {
        loop {
            if !self.gate.pass() {
                return None;
            }
            if let Some(conn) = try_to(self.address(next_node)) {
                return Some(conn);
            }
            pass(RECONNECT_BACKOFF);
        }
    }
}

/// A client that writes.
struct Writer {
    id: usize,
    me: String,
    peer: String,
    pair: usize,
    /// Whether the writer is the first person of the pair.
    is_first: bool,
    /// Number of requests in flight together.
    window: usize,
    send_interval: Duration,
    codec: Codec,
    rng: Rng,
    shared: Arc<Shared>,
    /// Number of the last message.
    next: u64,
}

/// Connection of a writer, with the page that it has open.
struct WriterConnection {
    client: Client,
    chat: String,
    /// Ids and texts of the messages on the page, oldest first.
    shown: VecDeque<(i64, String)>,
    /// Length of the list that the page last received.
    count: usize,
    /// Instant of the page's last request.
    asked: Instant,
    /// Whether the node may or may not take the page for a new one.
    unsure: bool,
}

impl WriterConnection {
    /// Forgets the rows, because the page and the node may disagree on them.
    fn forget(&mut self) {
        self.shown.clear();
        self.count = 0;
        self.unsure = true;
    }
}

/// The connection is useless and must be replaced.
struct Lost;

impl Writer {
    fn run(mut self) {
        let mut next_node = self.id;
        let shared = self.shared.clone();
        loop {
            let conn = shared.connect(&mut next_node, |address| {
                let mut client = Client::logged_in(address, self.codec, &self.me).ok()?;
                let chat = client.start_chat(&self.me, &self.peer).ok()?;
                Some(WriterConnection { client, chat, shown: VecDeque::new(), count: 0, asked: now(), unsure: false })
            });
            let Some(mut conn) = conn else { return };
            for _ in 0..self.rng.usize(100..500) {
                if !shared.gate.pass() {
                    return;
                }
                let done = match self.rng.usize(..20) {
                    0 if self.is_first => self.read(&mut conn).map(drop),
                    1 if self.is_first && self.rng.usize(..3) == 0 => self.delete(&mut conn),
                    2 if self.rng.usize(..4) == 0 => self.abort_request(&mut conn),
                    _ => self.send(&mut conn),
                };
                if done.is_err() {
                    break;
                }
                if !shared.unthrottle.load(Relaxed) {
                    pass(self.send_interval);
                }
            }
        }
    }

    fn text(&mut self) -> (String, SendOrder) {
        self.next += 1;
        (format!("{}.{}", self.id, self.next), SendOrder { writer: self.id, number: self.next })
    }

    fn counts(&self) -> Option<&Counts> {
        self.is_first.then(|| &self.shared.conversations[self.pair])
    }

    /// Sends a whole window of messages before the first answer is read.
    fn send(&mut self, conn: &mut WriterConnection) -> Result<(), Lost> {
        let texts: Vec<_> = (0..self.window).map(|_| self.text()).collect();
        let bytes: Vec<_> =
            texts.iter().flat_map(|(text, _)| conn.client.encode_send(&conn.chat, &self.me, text)).collect();
        if let Some(counts) = self.counts() {
            counts.begun.fetch_add(texts.len() as u64, SeqCst);
        }
        let began = now();
        let mut fine = conn.client.send_bytes(&bytes).map_err(CallError::from);
        let mut refused = false;
        for (text, order) in &texts {
            let answer = match &fine {
                Ok(()) => conn.client.receive_outcome(),
                Err(_) => Err(CallError::Io(std::io::ErrorKind::BrokenPipe.into())),
            };
            let outcome = WriteOutcome::by(&answer);
            self.shared.ledger.note(text, *order, began, outcome);
            match answer {
                Ok(()) => {
                    self.shared.acks.record_ack();
                    if let Some(counts) = self.counts() {
                        counts.stored.fetch_add(1, SeqCst);
                    }
                }
                Err(CallError::Refused(_)) => refused = true,
                Err(error) => fine = Err(error),
            }
        }
        if fine.is_err() || refused { Err(Lost) } else { Ok(()) }
    }

    /// Closes the connection in the middle of a request, or directly after it.
    fn abort_request(&mut self, conn: &mut WriterConnection) -> Result<(), Lost> {
        let (text, order) = self.text();
        let bytes = conn.client.encode_send(&conn.chat, &self.me, &text);
        let began = now();
        let whole = self.rng.bool();
        let end = if whole { bytes.len() } else { self.rng.usize(1..bytes.len()) };
        if let Some(counts) = self.counts().filter(|_| whole) {
            counts.begun.fetch_add(1, SeqCst);
        }
        // The outcome is the same whether the bytes arrive or not.
        let _ = conn.client.send_bytes(&bytes[..end]);
        self.shared.ledger.note(&text, order, began, if whole { WriteOutcome::Unknown } else { WriteOutcome::Refused });
        Err(Lost)
    }

    /// Asks for the messages, as the page's timer does, and checks them.
    ///
    /// A page shows the part by which its list has grown. Apart from deletions, a message that it shows may never be
    /// older than those shown before. A list shorter than the last one starts over. The page shows nothing of such a
    /// list, and the next list contains the same messages again (ADR 7).
    fn read(&mut self, conn: &mut WriterConnection) -> Result<Vec<ListedMessage<String>>, Lost> {
        let asked = now();
        let reply = conn.client.messages_reply(&conn.chat, &self.me).map_err(|_| Lost)?;
        if reply.success != Some(true) {
            return Err(Lost);
        }
        let messages = reply.messages;
        // The node measures the silence itself, and may have received either request late. Its result is between these
        // two instants.
        if conn.asked.elapsed() > PAGE_IDLE_TIMEOUT {
            // The node may take the page for a new one, or not.
            conn.forget();
        }
        conn.asked = asked;
        if reply.stale {
            // The messages are shown but not marked as read. The page may continue from them, or begin with the unread
            // ones.
            conn.forget();
            return Ok(messages);
        }
        if std::mem::take(&mut conn.unsure) {
            // If the page continues, this list may start over, and a page shows nothing of such a list.
            conn.count = messages.len();
            return Ok(messages);
        }
        // Placeholders have the id 0.
        let ids: Vec<_> = messages.iter().map(|message| message.id).filter(|&id| id != 0).collect();
        let newest = ids.last().copied().unwrap_or(0);
        let after_newest = match conn.shown.iter().rposition(|&(id, _)| id == newest) {
            Some(index) => index + 1,
            None if ids.is_empty() => 0,
            None => conn.shown.len(),
        };
        let gone = conn.shown.range(after_newest..).find(|(id, _)| !self.shared.ledger.may_be_deleted(*id));
        // A list that restarts has all unread messages. Some may have been shown already, if their read receipt was not
        // stored.
        if let Some((id, text)) = gone.filter(|_| messages.len() >= conn.count) {
            self.shared.violations.report(format!(
                "{} was shown message {id} `{text}`, and later on the same page nothing newer than {newest}: a list of {}, \
                 after one of {}",
                self.me,
                messages.len(),
                conn.count
            ));
        }
        if !ids.is_sorted_by(|older, newer| older < newer) {
            self.shared.violations.report(format!("{} was shown a list out of order", self.me));
        }
        let new = messages.get(conn.count..).unwrap_or_default();
        conn.shown
            .extend(new.iter().filter(|message| message.id != 0).map(|message| (message.id, message.content.clone())));
        conn.count = messages.len();
        // Only the newest messages can be missing.
        while conn.shown.len() > 100 {
            conn.shown.pop_front();
        }
        Ok(messages)
    }

    /// Deletes some of the writer's own messages on the page.
    fn delete(&mut self, conn: &mut WriterConnection) -> Result<(), Lost> {
        let messages = self.read(conn)?;
        let mut own: Vec<_> = (0..).zip(&messages).filter(|(_, message)| message.sender == self.me).collect();
        self.rng.shuffle(&mut own);
        own.truncate(self.rng.usize(1..=DELETED_MAX));
        if own.is_empty() {
            return Ok(());
        }
        let indices: Vec<i64> = own.iter().map(|(index, _)| *index).collect();
        let marked: Vec<(i64, &str)> = own.iter().map(|(_, message)| (message.id, message.content.as_str())).collect();
        self.shared.ledger.deletion_begins(&marked);
        if let Some(counts) = self.counts() {
            counts.deleted.fetch_add(indices.len() as u64, SeqCst);
        }
        let answer = conn.client.delete_messages(&conn.chat, &self.me, &indices);
        self.shared.ledger.deletion_ends(&marked, WriteOutcome::by(&answer));
        answer.map_err(|_| Lost)
    }
}

/// Compares the unread count of the pair's second person with the acknowledged messages, on one node after the other.
fn check_unread_counts(pair: usize, mut rng: Rng, shared: &Shared) {
    let me = second(pair);
    let mut next_node = pair;
    loop {
        let codec = Codec::LEGACY[rng.usize(..Codec::LEGACY.len())];
        let Some(mut client) = shared.connect(&mut next_node, |address| Client::logged_in(address, codec, &me).ok())
        else {
            return;
        };
        for _ in 0..rng.usize(10..30) {
            if !shared.gate.pass() {
                return;
            }
            let counts = &shared.conversations[pair];
            let least = counts.stored.load(SeqCst);
            let Ok(reply) = client.chats_reply(&me) else { break };
            let (most, deleted) = (counts.begun.load(SeqCst), counts.deleted.load(SeqCst));
            if !reply.success {
                break;
            }
            let chat = reply.chats.iter().find(|chat| chat.other_user == first(pair));
            let unread = chat.map_or(0, |chat| u64::try_from(chat.unread_count).unwrap_or(0));
            if unread > most || (!reply.stale && unread + deleted < least) {
                shared.violations.report(format!(
                    "{me} has {unread} unread messages, but {least} were stored before the question, {most} were begun, \
                     and at most {deleted} deleted"
                ));
            }
            pass(shared.read_interval);
        }
    }
}

/// Creates accounts and deletes some of them.
fn churn_accounts(mut rng: Rng, shared: &Shared) {
    let mut next_node = 0;
    for number in 0.. {
        let codec = Codec::LEGACY[number % Codec::LEGACY.len()];
        let Some(mut client) = shared.connect(&mut next_node, |address| Client::connect(address, codec).ok()) else {
            return;
        };
        let name = format!("guest{number}");
        let made = client.signup(&name);
        shared.accounts.made(&name, WriteOutcome::by(&made));
        if made.is_ok() && rng.bool() {
            let deleted = client.delete_user(&name);
            shared.accounts.deleted(&name, WriteOutcome::by(&deleted));
        }
        pass(shared.read_interval);
    }
}
