//! The client's sans-IO state machine. It has no socket, thread, clock or store.
//!
//! Inputs are commands ([`Engine::command`]), connection events ([`Engine::connected`], [`Engine::received`],
//! [`Engine::lost`], [`Engine::dial_failed`]) and time ([`Engine::tick`]). After any number of inputs, the caller ends
//! the turn with these steps, and holds back further inputs until the last one:
//!
//! 1. [`Engine::read_pages`] reads the history that commands asked for.
//! 2. [`Engine::poll_batch`] decides what to send, and returns the changes to pass to [`Storage::persist`].
//! 3. [`Engine::persisted`] releases events and bytes, which therefore never acknowledge anything that is not durable.
//!
//! After a storage error, the caller drops the engine. The connection events come from a [`crate::dial::Dialler`].
//!
//! This file and [`requests`] dispatch each input to the components, which have their own state and do not depend on
//! the engine: [`Wire`] (the connection), [`Login`], [`PendingRequests`], [`SyncState`] (sync and receipts), [`Outbox`]
//! (idempotent writes), [`Fetcher`], [`Lookups`] and [`Addresses`]. All of them change the model and
//! answer commands through [`Local`].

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
mod sync;
#[cfg(test)]
mod tests;
mod uploader;
mod wire;

use ::wire::codec::Codec;
use ::wire::session::Candidates;
use ::wire::session::client::{Received, State};
use ::wire::time::Millis;
use ::wire::v2::code::Remedy;
use ::wire::v2::event::Bye;
use ::wire::v2::reply::{Error, Session, Welcome};
use ::wire::v2::{Code, Event as NodeEvent, Reply, Request};

use self::addresses::Addresses;
use self::fetch::Fetcher;
use self::keepalive::{BROWSER_PING_MS_MAX, Keepalive};
use self::local::Local;
pub use self::local::Now;
use self::login::{Login, LoginKind};
use self::lookup::Lookups;
use self::outbox::Outbox;
use self::pending::{PendingRequests, Purpose};
use self::sync::SyncState;
use self::wire::WITHOUT_LOGIN;
pub(crate) use self::wire::Wire;
use crate::command::{Answer, Command, Event, Failure, Password, Ticket};
use crate::limits::ADDRESSES_MAX;
use crate::link::{Address, Pin};
use crate::link::{NODES_QUERY, TRUST_PATH};
use crate::model::delta::of_event;
use crate::model::{self, Account, Delta, Link, LinkState, Model};
use crate::store::{Batch, Identity, Storage};

/// Reason to close a connection that is logged in, because a login needs one that is not.
const LOGGING_IN_AGAIN: &str = "logging in again";

/// State of one client: its profile, its connection and its open requests.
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
    lookup: Lookups,
    /// Whether the node closed the connection because it is shutting down.
    is_node_stopping: bool,
    /// Address to redial immediately, because the current connection is being closed although its node is healthy.
    redial: Option<String>,
}

/// Settings that an engine starts with.
#[derive(Debug)]
pub struct Options {
    /// Codec of the connection, either [`Codec::Samira2`] or [`Codec::Json2`].
    pub codec: Codec,
    /// Name of this device, for the list of the account's devices.
    pub device_name: String,
    /// Allows connections without TLS to other machines.
    pub plaintext_any: bool,
    /// True in a browser, which verifies servers itself, and learns their addresses from `/node.json`.
    pub in_browser: bool,
    /// Addresses that the user gave. They are tried before the stored ones.
    pub addresses: Vec<Address>,
    /// Random number that tells this engine from earlier ones on the same profile.
    pub incarnation: u64,
}

/// Output of a turn.
#[derive(Debug)]
#[must_use]
pub struct Output {
    /// Events for the application, in order.
    pub events: Vec<Event>,
    /// Bytes for the node. They are dropped if there is no connection.
    pub bytes: Vec<u8>,
}

impl Engine {
    /// Creates an engine from the contents of a store: its identity, the cluster's `known` addresses and its model.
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

    /// Resets the backoff, so that the next attempt starts immediately.
    pub(crate) fn reset_backoff(&mut self) {
        self.addresses.reset_backoff();
    }

    /// Identity of this device, including changes that are not yet persisted.
    pub fn identity(&self) -> &Identity {
        self.local.identity()
    }

    /// Whether there is an account or a lookup to connect for.
    pub(crate) fn wants_connection(&self) -> bool {
        self.login.has_account(self.local.identity()) || self.lookup.is_wanted()
    }

    /// Whether an address may be used without or with the profile's pin.
    pub(crate) fn may_use(&self, address: &Address) -> bool {
        self.addresses.may_use(address, self.local.identity())
    }

    /// See [`Options::in_browser`].
    pub(crate) fn in_browser(&self) -> bool {
        self.addresses.in_browser
    }

    /// Addresses of the members, as a node has listed them last.
    pub(crate) fn members(&self) -> impl Iterator<Item = &String> {
        self.local.model.nodes.iter().map(|node| &node.address)
    }

    /// Whether the node still has to answer the `hello`.
    pub(crate) fn is_greeting(&self) -> bool {
        self.wire.state() == State::Greeting
    }

    /// Why another node that knows a leader would be better than the connected one, if that is so.
    pub(crate) fn why_leave(&self) -> Option<&'static str> {
        let model = &self.local.model;
        let is_partitioned = self.wire.is_ready() && model.link.stale && !model.nodes.iter().any(|node| node.leader);
        let partitioned = is_partitioned.then_some("the node is partitioned from the others");
        partitioned.or(self.wire.is_silent().then_some("the node stopped responding"))
    }

    /// Whether the application can exit cleanly: receipts and writes are acknowledged, and missed echoes have arrived.
    /// One that always exited earlier would request those echoes at every start and never get them.
    pub fn is_idle(&self) -> bool {
        let is_busy =
            !self.sync.are_receipts_acked(&self.local.model) || self.outbox.is_busy() || self.requests.awaits_echo();
        !self.wire.is_ready() || !is_busy
    }

    /// Time at which [`Engine::tick`] is due.
    pub fn deadline(&self) -> Option<Millis> {
        let receipts = if self.may_send_receipts() { self.sync.receipts_deadline(&self.local.model) } else { None };
        let writes =
            if self.wire.has_capacity() && self.may_write() { self.outbox.writes.poll_timeout() } else { None };
        let probe = if self.wire.is_ready() { self.sync.probe_at } else { None };
        let session = self.wire.poll_timeout();
        let retries = [
            self.login.due_at,
            self.outbox.retry_at(),
            self.fetcher.poll_timeout(),
            self.lookup.deadline,
            self.outbox.uploader.poll_timeout(),
        ];
        [session, writes, receipts, probe].into_iter().chain(retries).flatten().min()
    }

    /// Receipts refer to messages by number, so they wait until the node is known to have the same history.
    fn may_send_receipts(&self) -> bool {
        self.wire.has_capacity() && !self.login.read_only && self.sync.is_confirmed
    }

    /// Deletions and messages to rooms wait for the same reason. Other messages need not, which keeps a failover short.
    fn may_write(&self) -> bool {
        !self.login.read_only
            && (self.sync.is_confirmed || outbox::history_dependent(&self.local.model).next().is_none())
    }

    // ---- a turn ------------------------------------------------------------------------------------------------

    /// Handles timeouts of the connection, and checks for a majority when that is due.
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

    /// Reads the pages of history that commands have asked for. Call it after each command too, so that no deletion
    /// from the node gets between the command and its read.
    ///
    /// # Errors
    /// Those of [`Storage::read_page`].
    pub async fn read_pages<S: Storage>(&mut self, store: &S) -> Result<(), S::Error> {
        for (ticket, command) in self.local.read_pages(store).await? {
            self.requests.add(&mut self.local, ticket, command);
        }
        // Without a node, those commands have just been queued for the disk again, and now accept cut texts.
        self.local.read_pages(store).await.map(drop)
    }

    /// Decides what to send, and returns the changes that must be durable first.
    pub fn poll_batch(&mut self, now: Now) -> Batch<'_> {
        self.local.time = now;
        self.pump();
        self.local.batch()
    }

    /// Releases events and bytes. Call it once the last batch is durable, with no input since [`Engine::poll_batch`].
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

    fn pump(&mut self) {
        let now = self.local.now();
        if self.wire.is_suspicious(now) {
            // A node that takes in a herd is slow. To leave it would add to the herd.
            self.wire.tolerance_ms = self.reconnect_window_ms() / 2;
        }
        self.wire.pump(now);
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
        if !self.wire.is_ready() || !self.may_write() {
            return;
        }
        while self.wire.has_capacity()
            && let Some((request, key)) = self.outbox.uploader.poll_request(&self.local.model)
        {
            self.requests.ask(&mut self.wire, &request, Purpose::Upload(key), now);
        }
        // A password change revokes this device, after which the outcome of its in-flight writes is unknowable.
        if !self.requests.is_changing_password() && !self.login.is_wanted() {
            self.outbox.number(&mut self.local);
        }
        while self.wire.has_capacity()
            && let Some((request, purpose)) = self.outbox.poll_send(&self.local.model, now)
        {
            self.requests.ask(&mut self.wire, &request, purpose, now);
        }
    }

    /// Event with the whole model, which a program receives first. The model is not `synced` before the next `sync`.
    pub fn first_event(&self) -> Event {
        let mut model = Box::new(self.local.model.clone());
        model.synced = false;
        Event::Model(model)
    }

    /// Requests a new `sync`, so that a program that has just attached sees every acknowledged write. One that is open
    /// does not count, because it may end before the program has received the model.
    pub fn catch_up(&mut self) {
        self.sync.is_due = true;
    }

    /// Sends the read receipts of rooms without their usual delay. Call it before the program exits.
    pub fn flush_receipts(&mut self) {
        self.sync.flush_room_receipts();
    }

    fn ask(&mut self, request: &Request<'_>, purpose: Purpose) -> bool {
        self.requests.ask(&mut self.wire, request, purpose, self.local.now())
    }

    // ---- the connection ----------------------------------------------------------------------------------------

    /// Shows the address that is about to be tried.
    pub(crate) fn dialling(&mut self, address: &str, now: Now) {
        self.local.time = now;
        self.local.set_link(LinkState::Connecting { address: address.to_owned() });
    }

    /// Adopts the addresses at which a browser reaches the `members`.
    pub(crate) fn learn_origins(&mut self, members: &[String]) {
        self.addresses.learn_origins(members, &mut self.local);
    }

    /// The cluster's multicast DNS name, if a server that is found by it can be verified and may be on this network.
    pub(crate) fn local_name(&self) -> Option<String> {
        let Identity { pin, cluster, .. } = self.identity();
        let is_remote = |text: &str| text.parse::<std::net::SocketAddr>().is_ok_and(|at| !at.ip().is_loopback());
        let may_search = pin.is_some()
            && !cluster.is_empty()
            && !self.in_browser()
            && self.addresses.candidates.addresses().any(is_remote);
        may_search.then(|| format!("samira-{cluster:.4}.local"))
    }

    /// Tries the addresses that were found under that name.
    pub(crate) fn try_addresses(&mut self, found: &[Address]) {
        self.addresses.try_found(found);
    }

    /// Handles a failed connection attempt. `from_server` is true if the error came from a server.
    pub(crate) fn dial_failed(&mut self, why: String, from_server: bool, now: Now) {
        self.local.time = now;
        self.local.record_error(why, from_server);
        self.addresses.candidates.failed(self.local.now());
    }

    /// Handles the end of a round in which no address answered. The next one begins at `retry`.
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

    /// Stops trying, because further attempts would fail too until the user does something.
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

    /// Handles a closed connection. Idempotent requests are queued for the next one.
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
        for (ticket, command) in commands.into_iter().rev() {
            match command {
                // Not idempotent: a retry could fail, or have another effect, although the first attempt succeeded.
                Command::ChangePassword { .. } | Command::DeleteAccount { confirm: true, .. } => {
                    self.login.may_have_changed_password |= matches!(command, Command::ChangePassword { .. });
                    self.local.answer(ticket, Err(Failure::Unknown));
                }
                Command::LogOut => self.log_out(ticket),
                repeatable => self.requests.waiting.push_front((ticket, repeatable)),
            }
        }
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
        if !self.wants_connection() && !matches!(self.local.model.link.state, LinkState::LogInNeeded { .. }) {
            self.need_account();
        }
    }

    /// Returns the reason to close the connection, if there is one.
    pub(crate) fn wants_hangup(&mut self) -> Option<String> {
        self.wire.take_hangup()
    }

    /// Takes bytes from the node out of `bytes`, and handles every whole frame.
    pub(crate) fn received(&mut self, bytes: &mut Vec<u8>, now: Now) {
        self.local.time = now;
        // Frames borrow from the buffer while the rest of the engine changes, so the buffer is moved out.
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
        // A profile without TLS has no pin, but those whom it invites need one.
        let pin = self.local.identity().pin.or(reported).or(self.local.model.link.pin);
        if pin != self.local.model.link.pin {
            self.local.change(Delta::Link(Link { pin, ..self.local.model.link.clone() }));
        }
    }

    /// Stores a new pin of the same cluster. A profile without a pin does not get one.
    pub(crate) fn renew_pin(&mut self, pin: Pin) {
        let mut identity = self.local.identity().clone();
        // A node that lags behind may still report a former pin.
        if let Some(known) = identity.pin.filter(|&known| known != pin && !identity.former_pins.contains(&pin)) {
            identity.former_pins.push(known);
            identity.pin = Some(pin);
            self.local.set_identity(identity);
        }
    }

    // ---- login and logout --------------------------------------------------------------------------------------

    /// Handles a command to log in, to sign up or to reset the password.
    fn want_login(&mut self, ticket: Ticket, username: String, password: Password, kind: LoginKind) {
        let own = self.local.model.account.as_ref();
        let is_own = matches!(kind, LoginKind::SignIn(_))
            || (!matches!(kind, LoginKind::SignUp { .. }) && login::may_be_own(own, &username));
        // Somebody who has forgotten the password may well be logged in on this device.
        let refusal = if self.wire.is_ready() && !(is_own && kind.interrupts()) {
            let who = own.map_or("somebody", |account| &account.username);
            Some(format!("{who} is logged in: log out first"))
        } else if is_own || kind == LoginKind::Plain {
            // The account may have been renamed. `logged_in` compares the ids.
            None
        } else {
            login::profile_in_use_error(&self.local.model)
        };
        if let Some(why) = refusal {
            return self.local.reject(ticket, why);
        }
        self.fail_login(Failure::NotNow("superseded by a later login attempt".to_owned()));
        self.login.want(ticket, username, password, kind);
        if self.wire.is_ready() {
            self.reconnect(LOGGING_IN_AGAIN);
        }
        self.log_in();
    }

    /// Handles the node's `welcome`. A node of another cluster than the profile's is refused.
    fn welcome(&mut self, welcome: &Welcome<'_>) {
        let address = self.addresses.candidates.current();
        let known = self.local.identity().clone();
        if known.cluster != welcome.cluster {
            if known.device != 0 {
                let address = address.unwrap_or("this node");
                let why = format!("{address} belongs to another cluster than this profile: use another profile");
                return self.wire.hang_up(&why);
            }
            self.local.set_identity(Identity { cluster: welcome.cluster.to_owned(), ..known });
        }
        let node = welcome.node.to_owned();
        let address = address.unwrap_or_default().to_owned();
        let (page, shared_address) = welcome.url.split_once(NODES_QUERY).unwrap_or((welcome.url, ""));
        self.learn_pin(welcome.pin);
        self.addresses.candidates.succeeded(self.local.now());
        self.local.change(Delta::Link(Link {
            node,
            address,
            origin: welcome.url.parse().ok(),
            needs_root: page.ends_with(TRUST_PATH),
            shared_address: shared_address.parse().ok(),
            ..self.local.model.link.clone()
        }));
        self.local.change(Delta::Nodes(welcome.nodes.iter().map(model::Node::from).collect()));
        self.addresses.learn(&welcome.nodes, &mut self.local);
        self.log_in();
    }

    /// Logs in, if the connection is ready for that and there is an account to log in to.
    fn log_in(&mut self) {
        if self.wire.state() != State::Greeted || self.wire.hangup.is_some() {
            return;
        }
        if self.login.defer(self.addresses.candidates.current().unwrap_or_default(), self.local.now()) {
            return;
        }
        let identity = self.local.identity();
        let own = self.local.model.account.as_ref();
        if let Some(credentials) = self.login.credentials(identity, own) {
            return self.wire.log_in(credentials, self.local.now());
        }
        self.need_account();
    }

    /// Handles a successful login. The token is on disk before anything is sent or reported.
    fn logged_in(&mut self, session: &Session<'_>) {
        let before = self.local.identity().clone();
        let me = self.local.model.me();
        let is_another = me != 0 && me != session.user;
        if is_another && let Some(why) = login::profile_in_use_error(&self.local.model) {
            // The messages that are held here belong to somebody else.
            self.fail_login(Failure::NotNow(why.clone()));
            self.login.forget_password();
            self.wire.hang_up(&why);
            return self.need_login(&why);
        }
        // Without a majority a node gives out neither tokens nor devices, and the ones stored here stay valid.
        let is_kept = session.stale && before.device != 0;
        let same_device = is_kept || session.device == before.device;
        if !is_kept {
            self.local.set_identity(Identity { device: session.device, token: session.token, ..before });
        }
        // Whoever has just used the reset link needs no warning, and a `resume` would repeat it at every start.
        let reset_ms = self.login.is_plain().then_some(session.reset_ms);
        // Whoever was at this device after its logout may have written what is waiting.
        if before.device != 0 && !same_device && !self.login.is_renewal() {
            self.outbox.hold(&mut self.local);
        }
        let ticket = self.login.logged_in(session);
        if is_another {
            self.local.change(Delta::Wipe);
            self.outbox.forget(&mut self.local);
        }
        self.outbox.logged_in(&mut self.local, session, same_device);
        self.local.change(Delta::Account(Account::from(session)));
        if session.failed_logins > 0 {
            self.local.change(Delta::FailedLogins(session.failed_logins));
        }
        if let Some(reset_ms) = reset_ms {
            self.local.change(Delta::PasswordReset(reset_ms));
        }
        self.local.set_link(LinkState::Online);
        self.set_stale(session.stale);
        self.sync.logged_in();
        self.addresses.keep(&mut self.local);
        if let Some(ticket) = ticket {
            self.local.answer(ticket, Ok(Answer::Done));
        } else if self.login.is_wanted() {
            return self.reconnect(LOGGING_IN_AGAIN);
        }
        self.sync();
    }

    /// Handles the refusal of a `hello` or a login.
    fn login_refused(&mut self, error: &Error<'_>) {
        if error.code == Code::Revoked {
            if self.login.may_have_changed_password {
                return self.logged_out(Code::BadCredentials, error.text);
            }
            self.erase();
        }
        let address = self.addresses.candidates.current().unwrap_or_default();
        if error.code.remedy() == Remedy::Retry {
            self.login.back_off(address, error.retry_ms, self.local.now());
        }
        if error.code == Code::Busy && !self.local.model.link.busy {
            self.local.change(Delta::Link(Link { busy: true, ..self.local.model.link.clone() }));
        }
        if error.code == Code::Unavailable && self.login.unconfirmed(address) {
            self.fail_login(Failure::Offline(error.text.to_owned()));
            self.wire.hang_up(error.text);
        } else if matches!(self.wire.state(), State::Lost(_)) || error.code.remedy() == Remedy::Retry {
            // Another node may accept, or this one later.
            self.wire.hang_up(error.text);
            self.login.unanswered();
        } else if self.login.is_renewal() && matches!(error.code, Code::OtpNeeded | Code::EnrolmentNeeded) {
            self.login.give_up().into_iter().for_each(|ticket| self.local.answer(ticket, Ok(Answer::Done)));
            self.need_login("your password was changed: log in with the new one");
        } else if self.login.refused(&error.into()) {
            self.log_in();
        } else if self.login.is_wanted() {
            let refusal = self.login.cause_of(error.into());
            let interrupts = self.login.interrupts();
            self.fail_login(Failure::Refused(refusal.clone()));
            // The refusal has logged nobody out.
            if interrupts && self.login.has_account(self.local.identity()) {
                return self.log_in();
            }
            self.need_login(&refusal.text);
        } else {
            self.logged_out(error.code, error.text);
        }
    }

    /// Handles the report of the node that this device is not logged in. `text` is the node's reason, human-readable.
    fn logged_out(&mut self, code: Code, text: &str) {
        self.outbox.writes.handle_lost();
        self.outbox.uploader.lost();
        self.sync.logged_out();
        if code == Code::NotLoggedIn {
            return self.log_in();
        }
        // The logout that our own password change causes may arrive before its reply, or after it.
        if let Some((ticket, password)) = self.requests.take_password_change() {
            return self.log_in_after_password_change(ticket, password);
        }
        if self.login.is_wanted() {
            return;
        }
        self.login.forget_password();
        let why = self.login.logout_reason.take().unwrap_or_else(|| login::logged_out(code, text).to_owned());
        if code == Code::Revoked && self.local.identity().token.is_some() {
            // A session also ends with this code after eviction or token reuse. Only `resume` tells a revocation.
            self.reconnect(&why);
            self.login.logout_reason = Some(why);
            return;
        }
        if code == Code::Revoked && !self.local.model.is_revoked() {
            // Without a token there is no way to ask. Replies that are still under way must not fill the cache again.
            self.wire.hang_up(&why);
            self.erase();
        }
        self.local.set_identity(Identity { token: None, ..self.local.identity().clone() });
        self.need_login(&why);
    }

    /// Handles the revocation of this device. Deletes everything but the account's name and the unsent messages.
    fn erase(&mut self) {
        self.local.set_identity(Identity { token: None, ..self.local.identity().clone() });
        let Some(account) = self.local.model.account.clone() else { return };
        self.outbox.hold(&mut self.local);
        self.outbox.forget(&mut self.local);
        let outbox = self.local.model.outbox.values();
        let unsent = outbox.filter(|outgoing| matches!(outgoing.state, model::WriteState::Refused(_)));
        let mut deltas = vec![Delta::Wipe, Delta::Account(Account { revoked: true, ..account })];
        deltas.extend(unsent.cloned().map(Delta::Queued));
        self.local.change_all(deltas);
    }

    /// Reconnects and logs in with the new password, because the change has logged out this device too. That login
    /// answers `ticket`.
    fn log_in_after_password_change(&mut self, ticket: Ticket, password: Password) {
        let username = self.local.model.account.as_ref().map(|account| account.username.clone()).unwrap_or_default();
        // A `resume` would report a revocation, should this login fail.
        self.local.set_identity(Identity { token: None, ..self.local.identity().clone() });
        self.login.renew(ticket, username, password);
        self.reconnect("the password was changed");
    }

    /// Closes the connection, and dials the same node again.
    fn reconnect(&mut self, why: &str) {
        self.redial = self.addresses.candidates.current().map(str::to_owned);
        self.wire.hang_up(why);
    }

    /// Deletes everything this profile holds of the account, and ends the connection.
    fn leave(&mut self, why: &str) {
        self.login.forget_password();
        self.local.set_identity(Identity { device: 0, token: None, ..self.local.identity().clone() });
        self.local.change(Delta::Wipe);
        self.outbox.forget(&mut self.local);
        self.wire.hang_up(why);
        self.need_login(login::NOT_LOGGED_IN);
    }

    fn log_out(&mut self, ticket: Ticket) {
        self.leave("logged out");
        self.local.answer(ticket, Ok(Answer::Done));
    }

    fn need_account(&mut self) {
        let why = login::login_prompt(&self.local.model);
        self.need_login(&why);
    }

    fn need_login(&mut self, why: &str) {
        self.local.set_link(LinkState::LogInNeeded { why: why.to_owned() });
        self.requests.fail_waiting(&mut self.local, &Failure::LogInNeeded(why.to_owned()));
    }

    fn fail_login(&mut self, failure: Failure) {
        if let Some(ticket) = self.login.give_up() {
            self.local.answer(ticket, Err(failure));
        }
    }
}
