//! The client's sans-IO state machine. It has no socket, thread, clock or store.
//!
//! Inputs are commands ([`Engine::command`]), connection events ([`Engine::connected`], [`Engine::received`],
//! [`Engine::lost`], [`Engine::dial_failed`]) and time ([`Engine::tick`]). A *turn* is one iteration of the caller's
//! event loop. After any number of inputs, the caller ends the turn with these steps, and holds back further inputs
//! until the last step is done:
//!
//! 1. [`Engine::read_pages`] reads the history that commands asked for.
//! 2. [`Engine::poll_batch`] decides what to send, and returns the changes to pass to [`Storage::persist`].
//! 3. [`Engine::persisted`] releases events and bytes, which therefore never acknowledge anything that is not durable.
//!
//! After a storage error, the caller drops the engine. The connection events come from a [`crate::dial::Dialler`].
//!
//! This file, [`requests`] and [`session`] dispatch each input to the components, which have their own state and do not
//! depend on the engine: [`Wire`] (the connection), [`Login`], [`PendingRequests`], [`SyncState`] (sync and receipts),
//! [`Outbox`] (idempotent writes), [`Fetcher`], [`Lookups`] and [`Addresses`]. All of them change the model and answer
//! commands through [`Local`].
//!
//! # Terms
//!
//! - The *profile* is everything that this device stores for one account: its identity and its model.
//! - The *pin* is the fingerprint of the cluster's certificate authority, with which TLS connections are verified.
//! - A reply is *stale* if the node answered from its own copy, because it could not reach a majority.
//! - The *echo* of a message that this device sent is the stored copy that the node delivers back to it.
//! - After a restore from a backup, the cluster has another *history*, in which ids and message numbers may be reused.

mod addresses;
mod fetch;
mod herd;
mod keepalive;
mod local;
mod login;
mod lookup;
mod outbox;
mod pending;
mod requests;
mod search;
mod session;
mod sync;
#[cfg(test)]
mod tests;
mod uploader;
mod wire;

use ::wire::codec::Codec;
use ::wire::session::Candidates;
use ::wire::session::client::{Received, State};
use ::wire::time::Millis;
use ::wire::v2::event::Bye;
use ::wire::v2::{Code, Event as NodeEvent, Reply, Request};

use self::addresses::Addresses;
use self::fetch::Fetcher;
use self::keepalive::{BROWSER_PING_MS_MAX, Keepalive};
use self::local::Local;
pub use self::local::Now;
use self::login::Login;
use self::lookup::Lookups;
use self::outbox::Outbox;
use self::pending::{PendingRequests, Purpose};
use self::sync::SyncState;
use self::wire::WITHOUT_LOGIN;
pub(crate) use self::wire::Wire;
use crate::command::{Command, Event, Failure, Ticket};
use crate::limits::ADDRESSES_MAX;
use crate::link::{Address, Pin};
use crate::model::delta::of_event;
use crate::model::{Delta, Link, LinkState, Model};
use crate::store::{Batch, Identity, Storage};

/// State of one client: its profile, its connection and its open requests.
///
/// # Examples
///
/// One turn of an engine that has no connection. The message is queued, committed to the store, and only then
/// reported. A real client also runs a [`Dialler`](crate::dial::Dialler), and writes [`Output::bytes`] to its socket.
///
/// ```
/// use client_core::command::{Command, Event, Ticket};
/// use client_core::engine::{Engine, Now, Options};
/// use client_core::model::{Account, Model, Target};
/// use client_core::store::{Identity, MemoryStore, Storage, block_on};
/// use wire::codec::Codec;
///
/// // A real client loads the identity and the model from its store.
/// let mut store = MemoryStore::default();
/// let mut model = Model::default();
/// model.account = Some(Account { user: 1, username: "ann".into(), ..Account::default() });
///
/// let options = Options {
///     codec: Codec::Samira2,
///     device_name: "laptop".into(),
///     plaintext_any: false,
///     in_browser: false,
///     addresses: vec!["127.0.0.1:5555".parse()?],
///     incarnation: 42,
/// };
/// let now = Now::default();
/// let mut engine = Engine::new(options, Identity::default(), &[], model, now);
///
/// let send = Command::Send { to: Target::Username("bob".into()), text: "hello".into() };
/// engine.command(Ticket(1), send, now);
///
/// // End the turn.
/// block_on(engine.read_pages(&store))?;
/// block_on(store.persist(engine.poll_batch(now)))?;
/// let output = engine.persisted(now);
///
/// assert!(matches!(output.events.last(), Some(Event::Queued { ticket: Ticket(1), .. })));
/// assert!(output.bytes.is_empty());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Engine {
    local: Local,
    addresses: Addresses,
    wire: Wire,
    login: Login,
    requests: PendingRequests,
    sync: SyncState,
    outbox: Outbox,
    fetcher: Fetcher,
    /// Requests for history that would show text which is about to be erased.
    held_pages: Vec<(Ticket, Command)>,
    lookup: Lookups,
    /// Whether the node said goodbye because it is shutting down. The end of the connection then does not count as a
    /// failure of its address.
    is_node_stopping: bool,
    /// Address to dial next, without a backoff. It is set when the engine closes the connection to a healthy node in
    /// order to open a new one.
    redial: Option<String>,
}

/// Settings that an engine starts with.
#[derive(Debug)]
pub struct Options {
    /// Codec of the connection, either [`Codec::Samira2`] or [`Codec::Json2`].
    pub codec: Codec,
    /// Name of this device, as it is shown in the list of the account's devices.
    pub device_name: String,
    /// Allows connections without TLS to other machines. Otherwise they are allowed only to loopback addresses.
    pub plaintext_any: bool,
    /// Whether the engine runs in a browser. There the browser verifies the servers' certificates, and the servers'
    /// addresses come from `/node.json`.
    pub in_browser: bool,
    /// Addresses that the user gave. They are tried before the stored ones.
    pub addresses: Vec<Address>,
    /// Random number that distinguishes this engine from earlier engines on the same profile. It is sent with each
    /// `resume` request.
    pub incarnation: u64,
}

/// Output of a turn.
#[derive(Debug)]
#[must_use]
pub struct Output {
    /// Events for the application, in order.
    pub events: Vec<Event>,
    /// Bytes to write to the connection. The caller drops them if there is no connection.
    pub bytes: Vec<u8>,
}

impl Engine {
    /// Creates an engine from the contents of a store: the device's `identity`, the cluster's `known` addresses, and
    /// the `model`. If the store has no credentials, the link state becomes [`LinkState::LogInNeeded`].
    pub fn new(options: Options, identity: Identity, known: &[Address], model: Model, now: Now) -> Self {
        let addresses = Addresses::new(&options.addresses, known, options.plaintext_any, options.in_browser);
        let mut local = Local::new(identity, model, now);
        let outbox = Outbox::restored(&mut local);
        let mut engine = Self {
            local,
            addresses,
            wire: Wire::new(options.codec),
            is_node_stopping: false,
            redial: None,
            login: Login::new(options.device_name, options.incarnation),
            requests: PendingRequests::default(),
            sync: SyncState::default(),
            outbox,
            fetcher: Fetcher::default(),
            held_pages: Vec::new(),
            lookup: Lookups::default(),
        };
        if options.in_browser {
            engine.wire.keepalive = Keepalive::new(BROWSER_PING_MS_MAX);
        }
        if !engine.wants_connection() {
            engine.need_account();
        }
        engine
    }

    // ---- getters -----------------------------------------------------------------------------------------------

    /// Addresses of the cluster, with the order and the backoff of connection attempts.
    pub(crate) fn candidates(&mut self) -> &mut Candidates<ADDRESSES_MAX> {
        &mut self.addresses.candidates
    }

    /// Resets the reconnection backoff, so that the next connection attempt starts immediately.
    pub(crate) fn reset_backoff(&mut self) {
        self.addresses.reset_backoff();
    }

    /// Identity of this device, including changes that are not yet persisted.
    pub fn identity(&self) -> &Identity {
        self.local.identity()
    }

    /// Goes back to the token of the `saved` identity if a node has issued a successor. A driver that cannot save the
    /// successor calls this in every turn, because using it would invalidate the saved one (docs/wire.md, section 17).
    pub fn keep_saved_token(&mut self, saved: &Identity) {
        let current = self.local.identity();
        if current.token.is_some() && current.token != saved.token {
            self.local.set_identity(Identity { token: saved.token, ..current.clone() });
        }
    }

    /// The model, including changes that are not yet persisted.
    pub fn model(&self) -> &Model {
        &self.local.model
    }

    /// Whether the engine needs a connection: it has credentials to log in with, or a lookup is waiting.
    pub(crate) fn wants_connection(&self) -> bool {
        self.login.has_account(self.local.identity()) || self.lookup.is_wanted()
    }

    /// Whether the client may connect to `address`. See [`Addresses::may_use`] for the rule.
    pub(crate) fn may_use(&self, address: &Address) -> bool {
        self.addresses.may_use(address, self.local.identity())
    }

    /// Whether the engine runs in a browser. See [`Options::in_browser`].
    pub(crate) fn in_browser(&self) -> bool {
        self.addresses.in_browser
    }

    /// Addresses of the cluster's nodes, from the most recent node list.
    pub(crate) fn members(&self) -> impl Iterator<Item = &String> {
        self.local.model.nodes.iter().map(|node| &node.address)
    }

    /// Whether the client is still waiting for the node's reply to `hello`.
    pub(crate) fn is_greeting(&self) -> bool {
        self.wire.state() == State::Greeting
    }

    /// Returns why the client should switch to another node that knows a leader, or `None` if the connected node is
    /// healthy.
    pub(crate) fn why_leave(&self) -> Option<&'static str> {
        let model = &self.local.model;
        let knows_leader = model.nodes.iter().any(|node| node.leader);
        if self.wire.is_ready() && model.link.stale && !knows_leader {
            Some("the node is partitioned from the others")
        } else if self.wire.is_silent() {
            Some("the node stopped responding")
        } else {
            None
        }
    }

    /// Whether the application can exit without leaving work undone. That is the case if there is no logged-in session,
    /// or if all receipts and writes are acknowledged and no echo of a sent message is being fetched.
    ///
    /// Echoes count because a short-lived program that never waited for them would request them again at every start.
    pub fn is_idle(&self) -> bool {
        let is_busy =
            !self.sync.are_receipts_acked(&self.local.model) || self.outbox.is_busy() || self.requests.awaits_echo();
        !self.wire.is_ready() || !is_busy
    }

    /// When [`Engine::tick`] must be called next, on the clock of [`Now::monotonic`]. Returns `None` if no timer is
    /// running.
    pub fn deadline(&self) -> Option<Millis> {
        let receipts = if self.may_send_receipts() { self.sync.receipts_deadline(&self.local.model) } else { None };
        let writes =
            if self.wire.has_capacity() && self.may_write() { self.outbox.writes.poll_timeout() } else { None };
        let probe = if self.wire.is_ready() { self.sync.probe_at } else { None };
        let session = self.wire.poll_timeout();
        let retries = [
            self.login.due_at,
            self.outbox.retry_at(),
            self.outbox.alarm_deadline(&self.local),
            self.fetcher.poll_timeout(),
            self.lookup.deadline,
            self.outbox.uploader.poll_timeout(),
        ];
        [session, writes, receipts, probe].into_iter().chain(retries).flatten().min()
    }

    /// Whether delivery and read receipts may be sent now. Receipts refer to messages by number, so they wait until a
    /// `sync` has confirmed that the cluster was not restored to another history.
    fn may_send_receipts(&self) -> bool {
        self.wire.has_capacity() && !self.login.read_only && self.sync.is_confirmed
    }

    /// Whether the outbox may send writes now. If any write refers to ids or message numbers, the outbox waits until a
    /// `sync` has confirmed that the cluster was not restored to another history. Plain direct messages alone are sent
    /// without waiting, which keeps a failover short.
    fn may_write(&self) -> bool {
        !self.login.read_only
            && (self.sync.is_confirmed || outbox::history_dependent(&self.local.model).next().is_none())
    }

    // ---- a turn ------------------------------------------------------------------------------------------------

    /// Handles all timers that have expired: connection timeouts, retries, and the periodic check whether the cluster
    /// has a majority again.
    pub fn tick(&mut self, now: Now) {
        self.local.time = now;
        let now = self.local.now();
        self.wire.client.handle_timeout(now);
        if self.wire.keepalive.poll_dead(now, self.wire.grace_until) {
            self.wire.hang_up("the connection timed out");
        }
        self.outbox.handle_timeout(now);
        self.fetcher.handle_timeout(now);
        if self.lookup.deadline.is_some_and(|at| now >= at) {
            self.wire.hang_up("the node stopped responding");
        }
        if self.login.due_at.take_if(|at| now >= *at).is_some() {
            self.log_in();
        }
        if self.wire.is_ready() && self.sync.poll_probe(now) {
            self.sync();
        }
    }

    /// Reads from `store` the pages of history, and runs the offline searches, that commands have asked for.
    ///
    /// Call this after each command as well as at the end of the turn, so that a deletion from the node cannot be
    /// applied between a command and its read.
    ///
    /// # Errors
    /// Returns the error of [`Storage::read_page`].
    pub async fn read_pages<S: Storage>(&mut self, store: &S) -> Result<(), S::Error> {
        self.release_pages();
        for (ticket, command) in self.local.read_pages(store).await? {
            self.requests.add(&mut self.local, ticket, command);
        }
        // If no node is reachable, `add` has just queued those commands as reads from the store again. This time they
        // accept truncated texts, so a second pass answers them.
        self.local.read_pages(store).await.map(drop)
    }

    /// Decides what to send, and returns the changes that the caller must make durable before anything is sent.
    pub fn poll_batch(&mut self, now: Now) -> Batch<'_> {
        self.local.time = now;
        self.pump();
        self.local.batch()
    }

    /// Returns the events and the bytes to send that were held back during the turn. Call this once the batch from
    /// [`Engine::poll_batch`] is durable, with no other input in between.
    pub fn persisted(&mut self, now: Now) -> Output {
        self.local.time = now;
        let events = self.local.persisted();
        // A delivery receipt asserts that the message is on disk, so receipts are sent after the commit.
        if self.may_send_receipts()
            && let Some((request, purpose)) = self.sync.poll_receipts(&self.local.model, self.local.now())
        {
            self.ask(&request, purpose);
        }
        Output { events, bytes: std::mem::take(&mut self.wire.out) }
    }

    /// Encodes all requests that are due into the send buffer.
    fn pump(&mut self) {
        let now = self.local.now();
        self.outbox.give_up_late_alarms(&mut self.local);
        if self.wire.is_suspicious(now) {
            // After a failover, thousands of clients reconnect and the remaining nodes answer slowly. Switching nodes
            // now would add another handshake to that load, so wait longer for the reply to the ping.
            self.wire.tolerance_ms = self.reconnect_window_ms();
        }
        self.wire.pump(now, Some(self.local.time.unix_ms));
        self.lookup.pump(&mut self.wire, &mut self.local);
        if self.wire.has_capacity()
            && let Some(request) = self.sync.poll_watch(&self.local.model)
        {
            self.ask(&request, Purpose::Watch);
        }
        if self.wire.has_capacity() && !self.sync.is_open && (self.sync.is_due || self.outbox.needs_sync()) {
            self.sync();
        }
        self.requests.pump(&mut self.wire, &mut self.local);
        self.fetch_missing();
        self.outbox.uploader.follow_outbox(&mut self.local);

        if self.wire.is_ready() && self.may_write() {
            self.send_writes(now);
        }
    }

    /// Sends the upload requests and the writes that are due, while the connection has capacity.
    fn send_writes(&mut self, now: Millis) {
        while self.wire.has_capacity()
            && let Some((request, purpose)) = self.outbox.uploader.poll_request(&self.local.model)
        {
            self.requests.ask(&mut self.wire, &request, purpose, now);
        }
        // Send no new writes during a password change or a login. A password change revokes this device, and the
        // outcome of any write that is in flight then can never be learned.
        if !self.requests.is_changing_password() && !self.login.is_wanted() {
            self.outbox.number(&mut self.local);
        }
        while self.wire.has_capacity()
            && let Some((request, purpose)) = self.outbox.poll_send(&self.local.model, now)
        {
            self.requests.ask(&mut self.wire, &request, purpose, now);
        }
    }

    /// Returns the event that an application receives first: a copy of the whole model. The copy has `synced` set to
    /// false until the next `sync` completes.
    pub fn first_event(&self) -> Event {
        let mut model = Box::new(self.local.model.clone());
        model.synced = false;
        Event::Model(model)
    }

    /// Requests a new `sync`, so that an application that has just attached to the engine sees every acknowledged
    /// write. A `sync` that is already in flight is not enough, because it may complete before the application has
    /// received the model.
    pub fn catch_up(&mut self) {
        self.sync.is_due = true;
    }

    /// Makes the read receipts of rooms due without their usual delay. Call this before the application exits.
    pub fn flush_receipts(&mut self) {
        self.sync.flush_room_receipts();
    }

    /// Sends a request, and records its `purpose` for the reply. Returns false if the connection has no capacity.
    fn ask(&mut self, request: &Request<'_>, purpose: Purpose) -> bool {
        self.requests.ask(&mut self.wire, request, purpose, self.local.now())
    }

    // ---- the connection ----------------------------------------------------------------------------------------

    /// Sets the link state to "connecting to `address`".
    pub(crate) fn dialling(&mut self, address: &str, now: Now) {
        self.local.time = now;
        self.local.set_link(LinkState::Connecting { address: address.to_owned() });
    }

    /// Records the addresses at which a browser can reach the cluster's nodes.
    pub(crate) fn learn_origins(&mut self, members: &[String]) {
        self.addresses.learn_origins(members, &mut self.local);
    }

    /// Returns the multicast DNS name under which to search for the cluster on the local network.
    ///
    /// Returns `None` in a browser, without a pin to verify the servers that answer, and if no known address is a
    /// non-loopback IP address.
    pub(crate) fn local_name(&self) -> Option<String> {
        let Identity { pin, cluster, .. } = self.identity();
        if pin.is_none() || cluster.is_empty() || self.in_browser() {
            return None;
        }

        let is_remote = |text: &str| text.parse::<std::net::SocketAddr>().is_ok_and(|at| !at.ip().is_loopback());
        if !self.addresses.candidates.addresses().any(is_remote) {
            return None;
        }
        Some(format!("samira-{cluster:.4}.local"))
    }

    /// Makes the addresses that a multicast DNS search has found the next ones to try.
    pub(crate) fn try_addresses(&mut self, found: &[Address]) {
        self.addresses.try_found(found);
    }

    /// Handles a failed connection attempt. `from_server` is true if the error came from a server.
    pub(crate) fn dial_failed(&mut self, why: String, from_server: bool, now: Now) {
        self.local.time = now;
        self.local.record_error(why, from_server);
        self.addresses.candidates.failed(self.local.now());
    }

    /// Handles the end of a round of connection attempts in which no address answered. Commands that wait for a node
    /// fail, or are answered from the store. The next round begins at `retry`.
    pub(crate) fn offline(&mut self, retry: Millis, now: Now) {
        self.local.time = now;
        let retry_ms = self.local.time.unix_ms.saturating_add(retry.since(self.local.now()));
        if self.addresses.lacks_link {
            self.local.append_error(addresses::NO_LINK);
        }
        let failure = self.local.offline(retry_ms);
        self.requests.fail_waiting(&mut self.local, &failure);
        self.lookup.fail(&mut self.local, &failure);
        if !self.wants_connection() {
            self.need_account();
        }
    }

    /// Handles the dialler's decision to stop connecting, because every attempt would fail until the user acts.
    /// Commands that wait for a node fail with `why`, or are answered from the store.
    pub(crate) fn stopped(&mut self, why: &str, now: Now) {
        self.local.time = now;
        self.local.set_link(LinkState::Stopped { why: why.to_owned() });
        self.requests.fail_waiting(&mut self.local, &Failure::Offline(why.to_owned()));
        self.lookup.fail(&mut self.local, &Failure::Offline(why.to_owned()));
        self.fail_login(Failure::Offline(why.to_owned()));
    }

    /// Starts a session on an established connection. `certified` is the cluster id in the server's TLS certificate.
    pub(crate) fn connected(&mut self, encrypted: bool, certified: Option<&str>, now: Now) {
        self.local.time = now;
        self.local.model.link.encrypted = encrypted;
        self.wire.connected(certified, self.local.now());
    }

    /// Handles a closed connection. Unanswered commands that are safe to repeat are queued for the next connection.
    pub(crate) fn lost(&mut self, why: String, now: Now) {
        self.local.time = now;
        if self.begins_outage() {
            self.expect_herd();
        }
        let commands = self.requests.lost(&self.wire.lost());
        self.local.record_error(why, true);
        self.outbox.writes.handle_lost();
        self.outbox.uploader.lost();
        self.sync.lost();
        self.fetcher = Fetcher::default();
        self.lookup.deadline = None;
        self.login.lost();
        self.requeue(commands);
        self.choose_next_address();

        if !self.wants_connection() && !matches!(self.local.model.link.state, LinkState::LogInNeeded { .. }) {
            self.need_account();
        }
    }

    /// Puts the commands that were in flight on a lost connection back at the front of the queue, in their original
    /// order. Commands that must not be repeated are answered instead.
    fn requeue(&mut self, commands: Vec<(Ticket, Command)>) {
        for (ticket, command) in commands.into_iter().rev() {
            match command {
                // These commands are not idempotent. If the first attempt succeeded, a retry could fail or have
                // another effect.
                Command::ChangePassword { .. } | Command::DeleteAccount { confirm: true, .. } => {
                    self.login.may_have_changed_password |= matches!(command, Command::ChangePassword { .. });
                    self.local.answer(ticket, Err(Failure::Unknown));
                }
                Command::Signal(_) => self.local.answer(ticket, Err(Failure::Unknown)),
                Command::LogOut => self.log_out(ticket),
                repeatable => self.requests.waiting.push_front((ticket, repeatable)),
            }
        }
    }

    /// Tells the list of addresses how the connection ended, which determines the next address and its backoff.
    fn choose_next_address(&mut self) {
        let now = self.local.now();
        let candidates = &mut self.addresses.candidates;
        if std::mem::take(&mut self.is_node_stopping) {
            candidates.redirected(now);
        } else {
            candidates.failed(now);
        }
        if let Some(address) = self.redial.take() {
            candidates.prefer(&address);
        }
    }

    /// Returns a reason if the engine wants the caller to close the connection.
    pub(crate) fn wants_hangup(&mut self) -> Option<String> {
        self.wire.take_hangup()
    }

    /// Drains the received `bytes`, and handles every complete frame. An incomplete frame is kept for the next call.
    pub(crate) fn received(&mut self, bytes: &mut Vec<u8>, now: Now) {
        self.local.time = now;
        // Decoded frames borrow from the receive buffer, and handling them needs `&mut self`. So the buffer is moved
        // out of the engine for the duration of the loop.
        let mut incoming = self.wire.receive(bytes, self.local.now());
        loop {
            let was_ready = self.wire.is_ready();
            match self.wire.next(&mut incoming, self.local.now()) {
                None => break,
                Some(Received::Welcome(welcome)) => self.welcome(&welcome),
                Some(Received::LoggedIn(session)) => self.logged_in(&session),
                Some(Received::Refused(error)) => self.login_refused(&error),
                Some(Received::Reply { tag: WITHOUT_LOGIN, reply }) => {
                    self.lookup.handle_reply(&mut self.local, reply.as_ref());
                }
                Some(Received::Reply { tag, reply }) => {
                    if let Some(purpose) = self.requests.replied(tag) {
                        self.replied(purpose, reply.as_ref());
                    }
                    if was_ready
                        && self.wire.state() == State::Greeted
                        && let Some(Reply::Error(error)) = reply
                    {
                        self.logged_out(error.code, error.text);
                    }
                }
                Some(Received::Event(event)) => self.event(&event),
                Some(Received::Bye(bye)) => self.bye(&bye),
                Some(Received::Nothing) => {}
            }
        }
        self.wire.put_back(incoming);
    }

    fn event(&mut self, event: &NodeEvent<'_>) {
        match event {
            NodeEvent::Nodes(nodes) => {
                if !nodes.nodes.iter().any(|node| node.leader) {
                    self.expect_herd();
                }
                self.learn_pin(nodes.pin);
                self.addresses.learn(&nodes.nodes, &mut self.local);
                let is_stale = self.local.model.link.stale || self.login.read_only;
                self.sync.handle_node_list(&nodes.nodes, is_stale, self.local.now());
            }
            NodeEvent::Update(changes) => self.handle_sync_flags(changes),
            NodeEvent::Room(changed) => {
                if let Some(alarm) = changed.room.alarm {
                    self.local.recheck_cluster_time(alarm.time_ms);
                }
            }
            _ => {}
        }
        self.local.change_all(of_event(event, self.local.time.unix_ms));
        if let NodeEvent::Update(_) = event {
            self.fetch_missed_echoes();
        }
    }

    fn bye(&mut self, bye: &Bye<'_>) {
        if !bye.text.is_empty() {
            self.wire.hang_up(bye.text);
        }
        self.is_node_stopping = bye.code == Code::Stopping;
        if matches!(bye.code, Code::Revoked | Code::TokenReused | Code::BadToken) {
            self.logged_out(bye.code, bye.text);
        }
    }

    /// Adopts the pin that a node reports after a CA rotation. The node is trusted because the connection was verified
    /// with the current pin. The new pin applies from the next connection.
    fn learn_pin(&mut self, text: &str) {
        let reported = text.parse().ok();
        if let Some(pin) = reported {
            self.renew_pin(pin);
        }
        // A profile that connects without TLS stores no pin, but the invitation links that it creates need one. So the
        // model keeps the reported pin.
        let pin = self.local.identity().pin.or(reported).or(self.local.model.link.pin);
        if pin != self.local.model.link.pin {
            self.local.change(Delta::Link(Link { pin, ..self.local.model.link.clone() }));
        }
    }

    /// Replaces the stored pin after the cluster's CA was rotated. Does nothing if the profile has no pin.
    pub(crate) fn renew_pin(&mut self, pin: Pin) {
        let mut identity = self.local.identity().clone();
        // A node that lags behind may still report a former pin, which must not replace the current one.
        if let Some(known) = identity.pin
            && known != pin
            && !identity.former_pins.contains(&pin)
        {
            identity.former_pins.push(known);
            identity.pin = Some(pin);
            self.local.set_identity(identity);
        }
    }
}
