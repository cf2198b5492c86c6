//! State machine of a client, with and without a connection. It has no socket and no thread.
//!
//! Inputs are commands ([`Engine::command`]), changes of the connection ([`Engine::connected`], [`Engine::received`],
//! [`Engine::lost`], [`Engine::dial_failed`]) and time ([`Engine::tick`]). After any number of inputs,
//! [`Engine::finish`] decides what to send and writes all changes to disk. Only then do notes and bytes leave, so they
//! never promise anything that is not on disk.
//!
//! This file has the order in which machines hear of an input. Each machine has its own state, and none knows the
//! engine: `wire` is the connection, `login` the way to log in, `asked` the open requests. `sync` keeps the agreement
//! with the node, `outbox` the writes that must happen once, `addresses` the places to connect to. All of them change
//! the model and answer commands through `local`.

mod addresses;
mod asked;
mod local;
mod login;
mod outbox;
mod sync;
mod wire;

use ::wire::codec::Codec;
use ::wire::session::Candidates;
use ::wire::session::client::{Received, State};
use ::wire::time::Millis;
use ::wire::v2::code::Remedy;
use ::wire::v2::event::Bye;
use ::wire::v2::reply::{Changes, Error, Session, Welcome};
use ::wire::v2::{Code, Event, Reply, Request, request};

use self::addresses::Addresses;
use self::asked::{Asked, Purpose};
use self::local::Local;
use self::login::Login;
use self::outbox::Outbox;
use self::sync::Syncing;
pub(crate) use self::wire::Wire;
use crate::command::{Answer, Command, Failure, Note, Password, Ticket};
use crate::env::Clock;
use crate::limits::{ADDRESSES_MAX, FIELD_BYTES_MAX};
use crate::link::{Address, Pin};
use crate::model::delta::{of_changes, of_event, of_history};
use crate::model::{self, Account, Delta, Link, LinkState, Model, Refusal, is_aside};
use crate::store::{Identity, Store, StoreError};

/// State of one client: its profile, its connection and its open requests.
#[derive(Debug)]
pub(crate) struct Engine {
    local: Local,
    addresses: Addresses,
    wire: Wire,
    login: Login,
    asked: Asked,
    sync: Syncing,
    outbox: Outbox,
    /// Whether the node has ended the connection because it stops.
    is_sent_away: bool,
    /// Address to dial again at once, because the end of the present connection is no failure of its node.
    redial: Option<String>,
}

/// Settings that an engine starts with.
#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) codec: Codec,
    pub(crate) device_name: String,
    pub(crate) plaintext_any: bool,
    pub(crate) clock: Clock,
}

impl Engine {
    /// Makes an engine for the contents of a store. `addresses` are tried before those that the store remembers.
    pub(crate) fn new(options: Options, store: Store, model: Model, addresses: &[Address]) -> Result<Self, StoreError> {
        let addresses = Addresses::new(addresses, &store.addresses()?, options.plaintext_any);
        let mut local = Local::new(store, model, options.clock);
        let outbox = Outbox::restored(&mut local);
        let mut engine = Self {
            local,
            addresses,
            wire: Wire::new(options.codec),
            is_sent_away: false,
            redial: None,
            login: Login::new(options.device_name),
            asked: Asked::default(),
            sync: Syncing::default(),
            outbox,
        };
        if !engine.wants_connection() {
            engine.need_account();
        }
        Ok(engine)
    }

    // ---- getters -----------------------------------------------------------------------------------------------

    pub(crate) fn candidates(&mut self) -> &mut Candidates<ADDRESSES_MAX> {
        &mut self.addresses.candidates
    }

    /// Forgets how often nodes were tried in vain, so that the next attempt begins at once.
    pub(crate) fn try_anew(&mut self) {
        self.addresses.try_anew();
    }

    pub(crate) fn store(&self) -> &Store {
        &self.local.store
    }

    pub(crate) fn store_mut(&mut self) -> &mut Store {
        &mut self.local.store
    }

    /// Whether there is a reason to connect, which is an account to log in to.
    pub(crate) fn wants_connection(&self) -> bool {
        self.login.has_account(self.local.store.identity())
    }

    /// Whether an address may be used without or with the profile's pin.
    pub(crate) fn may_use(&self, address: &Address) -> bool {
        self.addresses.may_use(address, self.local.store.identity())
    }

    /// Whether the node still has to answer the `hello`.
    pub(crate) fn is_greeting(&self) -> bool {
        self.wire.state() == State::Greeting
    }

    /// Whether the node serves this client, but has neither a majority nor a leader. Another node may have both.
    pub(crate) fn is_cut_off(&self) -> bool {
        let model = &self.local.model;
        self.wire.is_ready() && model.link.stale && !model.nodes.iter().any(|node| node.leader)
    }

    /// Whether the program can end without leaving work: marks and writes are answered, and stored messages have come
    /// back. A program that always ends earlier would ask for those messages at each start, in vain.
    pub(crate) fn is_quiet(&self) -> bool {
        let is_busy =
            !self.sync.is_marked(&self.local.model) || self.outbox.writes.in_flight() > 0 || self.asked.awaits_echo();
        !self.wire.is_ready() || !is_busy
    }

    /// Time at which [`Engine::tick`] is due.
    pub(crate) fn deadline(&self) -> Option<Millis> {
        let marks = if self.may_mark() { self.sync.marks_deadline(&self.local.model) } else { None };
        let writes = if self.wire.has_room() && self.may_write() { self.outbox.writes.poll_timeout() } else { None };
        let probe = if self.wire.is_ready() { self.sync.probe_at } else { None };
        [self.wire.client.poll_timeout(), writes, marks, probe, self.login.due_at, self.outbox.retry_at()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Marks name messages by number, so they wait until the node is known to have the history of this device.
    fn may_mark(&self) -> bool {
        self.wire.has_room() && !self.login.read_only && self.sync.is_confirmed
    }

    /// Deletions wait for the same reason. Messages need not, which keeps a failover short.
    fn may_write(&self) -> bool {
        !self.login.read_only && (self.sync.is_confirmed || outbox::by_number(&self.local.model).next().is_none())
    }

    // ---- a turn ------------------------------------------------------------------------------------------------

    /// Handles time-outs of the connection, and checks for a majority when that is due.
    pub(crate) fn tick(&mut self) {
        let now = self.local.now();
        self.wire.client.handle_timeout(now);
        self.outbox.handle_timeout(now);
        if self.login.due_at.take_if(|at| now >= *at).is_some() {
            self.log_in();
        }
        if self.wire.is_ready() && self.sync.poll_probe(now) {
            self.sync();
        }
    }

    /// Decides what to send and writes all changes to disk. Afterwards notes and bytes may leave.
    ///
    /// # Errors
    /// [`StoreError`] if the disk does not work. Then nothing may leave any more.
    pub(crate) fn finish(&mut self) -> Result<Vec<Note>, StoreError> {
        self.pump();
        let notes = self.local.commit()?;
        // A delivered mark promises that the message is on disk, so marks are sent after the commit.
        if self.may_mark()
            && let Some((request, purpose)) = self.sync.poll_marks(&self.local.model, self.local.now())
        {
            self.ask(&request, purpose);
        }
        Ok(notes)
    }

    fn pump(&mut self) {
        let now = self.local.now();
        self.wire.pump(now);
        if self.wire.has_room()
            && let Some(request) = self.sync.poll_watch()
        {
            self.ask(&request, Purpose::Watch);
        }
        self.asked.pump(&mut self.wire, &self.local.model, now);
        if !self.wire.is_ready() || !self.may_write() {
            return;
        }
        // A password change ends this device, and nobody could find out afterwards what became of its open writes.
        if !self.asked.is_changing_password() && !self.login.is_wanted() {
            self.outbox.number(&mut self.local);
        }
        while self.wire.has_room()
            && let Some((request, purpose)) = self.outbox.poll_send(&self.local.model, now)
        {
            self.asked.ask(&mut self.wire, &request, purpose, now);
        }
    }

    /// Moves the bytes that are to be sent to the end of `into`.
    pub(crate) fn take_out(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.wire.out)
    }

    /// Note with the whole model, which a program receives first. The model is not `synced` before the next `sync`.
    pub(crate) fn first_note(&self) -> Note {
        let mut model = Box::new(self.local.model.clone());
        model.synced = false;
        Note::Model(model)
    }

    /// Starts a `sync` if there is a connection, so that a program that has just attached sees every acknowledged write.
    pub(crate) fn catch_up(&mut self) {
        if self.wire.is_ready() && !self.sync.is_open {
            self.sync();
        }
    }

    fn ask(&mut self, request: &Request<'_>, purpose: Purpose) -> bool {
        self.asked.ask(&mut self.wire, request, purpose, self.local.now())
    }

    // ---- the connection ----------------------------------------------------------------------------------------

    /// Shows the address that is about to be tried.
    pub(crate) fn dialling(&mut self, address: &str) {
        self.local.set_link(LinkState::Connecting { address: address.to_owned() });
    }

    /// Handles the failure of the current address. `telling`: a server answered there, so its error explains most.
    pub(crate) fn dial_failed(&mut self, why: String, telling: bool) {
        self.local.note_trouble(why, telling);
        self.addresses.candidates.failed(self.local.now());
    }

    /// Handles the end of a round in which no address answered. The next one begins at `retry`.
    pub(crate) fn offline(&mut self, retry: Millis) {
        let retry_ms = self.local.clock.unix_ms().saturating_add(retry.since(self.local.now()));
        if self.addresses.lacks_link {
            self.local.add_trouble(addresses::NO_LINK);
        }
        let failure = self.local.offline(retry_ms);
        self.asked.fail_waiting(&mut self.local, &failure);
    }

    /// Stops trying, because further attempts would fail too until the user does something.
    pub(crate) fn stopped(&mut self, why: &str) {
        self.local.set_link(LinkState::Stopped { why: why.to_owned() });
        self.asked.fail_waiting(&mut self.local, &Failure::Offline(why.to_owned()));
        self.fail_login(Failure::Offline(why.to_owned()));
    }

    /// Begins a session on a connection that stands, TLS included. `certified` is the cluster id in the server's
    /// certificate.
    pub(crate) fn connected(&mut self, encrypted: bool, certified: Option<&str>) {
        self.local.model.link.encrypted = encrypted;
        self.wire.connected(certified, self.local.now());
    }

    /// Handles the end of the connection. Requests that may be repeated wait for the next one.
    pub(crate) fn lost(&mut self, why: String) {
        let commands = self.asked.lost(&self.wire.lost());
        self.local.note_trouble(why, true);
        self.outbox.writes.handle_lost();
        self.sync.lost();
        self.login.lost();
        for (ticket, command) in commands.into_iter().rev() {
            match command {
                // A second attempt could fail, or do something else, although the first one succeeded.
                Command::ChangePassword { .. } | Command::DeleteAccount { confirm: true, .. } => {
                    self.local.answer(ticket, Err(Failure::Unknown));
                }
                Command::LogOut => self.log_out(ticket),
                repeatable => self.asked.waiting.push_front((ticket, repeatable)),
            }
        }
        let (now, candidates) = (self.local.now(), &mut self.addresses.candidates);
        if std::mem::take(&mut self.is_sent_away) {
            candidates.sent_away(now);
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
    pub(crate) fn received(&mut self, bytes: &mut Vec<u8>) {
        // Frames borrow from the buffer while the rest of the engine changes, so the buffer is moved out.
        let mut incoming = self.wire.receive(bytes, self.local.now());
        loop {
            let was_ready = self.wire.is_ready();
            match self.wire.next(&mut incoming, self.local.now()) {
                None => break,
                Some(Received::Welcome(welcome)) => self.welcome(&welcome),
                Some(Received::LoggedIn(session)) => self.logged_in(&session),
                Some(Received::Refused(error)) => self.login_refused(&error),
                Some(Received::Reply { tag, reply }) => {
                    if let Some(purpose) = self.asked.replied(tag) {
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

    fn event(&mut self, event: &Event<'_>) {
        match event {
            Event::Nodes(nodes) => {
                self.learn_pin(nodes.pin);
                self.addresses.learn(&nodes.nodes, &mut self.local);
                self.sync.look_for_a_majority(&nodes.nodes, self.local.model.link.stale, self.local.now());
            }
            Event::Update(changes) => self.note_changes(changes),
            _ => {}
        }
        self.local.change_all(of_event(event, self.local.clock.unix_ms()));
        if let Event::Update(_) = event {
            self.look_for_echoes();
        }
    }

    fn bye(&mut self, bye: &Bye<'_>) {
        if !bye.text.is_empty() {
            self.wire.hang_up(bye.text);
        }
        self.is_sent_away = bye.code == Code::Stopping;
        if matches!(bye.code, Code::Revoked | Code::TokenReused | Code::BadToken) {
            self.logged_out(bye.code, bye.text);
        }
    }

    /// Takes over the pin that a node reports after the cluster has replaced its authority. The node is trusted,
    /// because a client with a pin has checked every connection by it. The new pin counts from the next connection on.
    fn learn_pin(&mut self, text: &str) {
        if let Ok(pin) = text.parse() {
            self.renew_pin(pin);
        }
    }

    /// Stores a new pin of the same cluster. A profile without a pin does not get one.
    pub(crate) fn renew_pin(&mut self, pin: Pin) {
        let store = &mut self.local.store;
        if store.identity().pin.is_none_or(|known| known == pin) {
            return;
        }
        // A node that lags behind may still report the former pin.
        let renewed = match store.is_former_pin(pin) {
            Ok(false) => store.renew_pin(pin),
            former => former.map(drop),
        };
        self.local.is_kept(renewed);
    }

    // ---- login and logout --------------------------------------------------------------------------------------

    /// Handles a command to log in, or to sign up with a nickname.
    fn want_login(&mut self, ticket: Ticket, username: String, password: Password, signup: Option<String>) {
        let own = self.local.model.account.as_ref();
        let refusal = if self.wire.is_ready() {
            let who = own.map_or("somebody", |account| &account.username);
            Some(format!("{who} is logged in: log out first"))
        } else if signup.is_none() && login::may_be_own(own, &username) {
            None
        } else {
            login::held(&self.local.model)
        };
        if let Some(why) = refusal {
            return self.local.answer(ticket, Err(Failure::NotNow(why)));
        }
        self.fail_login(Failure::NotNow("another attempt to log in came after this one".to_owned()));
        self.login.want(ticket, username, password, signup);
        self.log_in();
    }

    /// Handles the node's `welcome`. A node of another cluster than the profile's is refused.
    fn welcome(&mut self, welcome: &Welcome<'_>) {
        let address = self.addresses.candidates.current();
        let known = self.local.store.identity().clone();
        if known.cluster != welcome.cluster {
            if known.device != 0 {
                let address = address.unwrap_or("this node");
                let why = format!("{address} is of another cluster than this profile: use another profile");
                return self.wire.hang_up(&why);
            }
            if !self.local.set_identity(Identity { cluster: welcome.cluster.to_owned(), ..known }) {
                return;
            }
        }
        let (node, address) = (welcome.node.to_owned(), address.unwrap_or_default().to_owned());
        self.learn_pin(welcome.pin);
        self.addresses.candidates.succeeded(self.local.now());
        self.local.change(Delta::Link(Link { node, address, ..self.local.model.link.clone() }));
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
        let (identity, own) = (self.local.store.identity(), self.local.model.account.as_ref());
        if let Some(credentials) = self.login.credentials(identity, own) {
            return self.wire.log_in(credentials, self.local.now());
        }
        self.need_account();
    }

    /// Handles a successful login. The token goes to disk before anything else happens.
    fn logged_in(&mut self, session: &Session<'_>) {
        let before = self.local.store.identity().clone();
        let me = self.local.model.me();
        let is_another = me != 0 && me != session.user;
        if is_another && let Some(why) = login::held(&self.local.model) {
            // The messages that are held here belong to somebody else.
            self.fail_login(Failure::NotNow(why.clone()));
            self.login.forget_password();
            self.wire.hang_up(&why);
            return self.need_login(&why);
        }
        // Without a majority a node gives out neither tokens nor devices, and the ones stored here stay valid.
        let is_kept = session.stale && before.device != 0;
        let same_device = is_kept || session.device == before.device;
        if !is_kept && !self.local.set_identity(Identity { device: session.device, token: session.token, ..before }) {
            return;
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
        self.local.set_link(LinkState::Online);
        self.note_stale(session.stale);
        self.sync.logged_in();
        self.addresses.keep(&mut self.local);
        if let Some(ticket) = ticket {
            self.local.answer(ticket, Ok(Answer::Done));
        }
        self.sync();
    }

    /// Handles the refusal of a `hello` or a login.
    fn login_refused(&mut self, error: &Error<'_>) {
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
        } else if self.login.refused(error.code) {
            self.log_in();
        } else if let Some(ticket) = self.login.give_up() {
            let refusal = Refusal { code: error.code, text: error.text.to_owned() };
            self.local.answer(ticket, Err(Failure::Refused(refusal)));
            self.need_login(error.text);
        } else {
            self.logged_out(error.code, error.text);
        }
    }

    /// Handles the report of the node that this device is not logged in. `text` is the node's reason, for people.
    fn logged_out(&mut self, code: Code, text: &str) {
        self.outbox.writes.handle_lost();
        self.sync.logged_out();
        if code == Code::NotLoggedIn {
            return self.log_in();
        }
        // The logout that our own password change causes may arrive before its reply, or after it.
        if let Some((ticket, password)) = self.asked.take_password_change() {
            return self.log_in_after_password_change(ticket, password);
        }
        if self.login.is_wanted() {
            return;
        }
        self.login.forget_password();
        if self.local.set_identity(Identity { token: None, ..self.local.store.identity().clone() }) {
            self.need_login(login::logged_out(code, text));
        }
    }

    /// Reconnects and logs in with the new password, because the change has logged out this device too. That login
    /// answers `ticket`.
    fn log_in_after_password_change(&mut self, ticket: Ticket, password: Password) {
        let username = self.local.model.account.as_ref().map(|account| account.username.clone()).unwrap_or_default();
        self.login.forget_password();
        self.login.want(ticket, username, password, None);
        self.redial = self.addresses.candidates.current().map(str::to_owned);
        self.wire.hang_up("the password was changed");
    }

    /// Deletes everything this profile holds of the account, and ends the connection.
    fn leave(&mut self, why: &str) {
        self.login.forget_password();
        if self.local.set_identity(Identity { device: 0, token: None, ..self.local.store.identity().clone() }) {
            self.local.change(Delta::Wipe);
            self.outbox.forget(&mut self.local);
            self.wire.hang_up(why);
            self.need_login(login::NOBODY);
        }
    }

    fn log_out(&mut self, ticket: Ticket) {
        self.leave("logged out");
        self.local.answer(ticket, Ok(Answer::Done));
    }

    fn need_account(&mut self) {
        let why = login::nobody(&self.local.model);
        self.need_login(&why);
    }

    fn need_login(&mut self, why: &str) {
        self.local.set_link(LinkState::LogInNeeded { why: why.to_owned() });
        self.asked.fail_waiting(&mut self.local, &Failure::LogInNeeded(why.to_owned()));
    }

    fn fail_login(&mut self, failure: Failure) {
        if let Some(ticket) = self.login.give_up() {
            self.local.answer(ticket, Err(failure));
        }
    }

    // ---- commands and replies ----------------------------------------------------------------------------------

    /// Handles a command. It is done at once, queued in the outbox, or sent to a node.
    pub(crate) fn command(&mut self, ticket: Ticket, command: Command) {
        if asked::has_long_field(&command) {
            let text = format!("that is too long: at most {FIELD_BYTES_MAX} bytes");
            return self.local.answer(ticket, Err(Failure::NotNow(text)));
        }
        let command = match outbox::write_of(command) {
            Ok(write) => return self.outbox.queue(&mut self.local, ticket, write),
            Err(command) => command,
        };
        match command {
            Command::Discard { key } => return self.outbox.discard(&mut self.local, ticket, key),
            Command::SignUp { username, nickname, password } => {
                return self.want_login(ticket, username, password, Some(nickname));
            }
            Command::LogIn { username, password } => return self.want_login(ticket, username, password, None),
            Command::LogOut if !self.wire.is_ready() => return self.log_out(ticket),
            Command::History { conversation, before, limit }
                if is_aside(conversation) || self.local.has_page(conversation, before, limit) =>
            {
                return self.local.answer_page(ticket, conversation, before, limit, is_aside(conversation));
            }
            Command::Next { conversation } if is_aside(conversation) => {
                return self.local.answer(ticket, Err(Failure::NotNow(outbox::GONE.to_owned())));
            }
            Command::MarkRead { conversation, upto } => {
                if self.local.model.conversations.get(&conversation).is_some_and(|found| found.read_here < upto) {
                    self.local.change(Delta::ReadHere { conversation, upto });
                }
            }
            Command::Draft { conversation, text } => self.local.change(Delta::Draft { conversation, text }),
            Command::Typing { conversation, on } => {
                // The report is only about this moment, so it is dropped without a connection.
                if self.wire.has_room() && !is_aside(conversation) {
                    self.ask(&Request::Typing(request::Typing { conversation, on }), Purpose::Typing);
                }
            }
            Command::Watch(users) => self.sync.watch(users),
            Command::ConnectNow => {}
            command => return self.asked.add(&mut self.local, ticket, command),
        }
        self.local.answer(ticket, Ok(Answer::Done));
    }

    /// Handles the reply to a request; `None` is a reply that this client does not know.
    fn replied(&mut self, purpose: Purpose, reply: Option<&Reply<'_>>) {
        match (purpose, reply) {
            (Purpose::Write { seq, blank }, reply) => {
                if self.outbox.answered(&mut self.local, seq, blank, reply) {
                    self.look_for_echoes();
                }
            }
            (Purpose::Sync, Some(Reply::Changes(changes))) => self.synced(changes),
            (Purpose::Sync, reply) => {
                if let (Some(Reply::Error(error)), Some(address)) = (reply, self.addresses.candidates.current()) {
                    self.login.back_off(address, error.retry_ms, self.local.now());
                }
                // Nothing is pushed before a `sync` has succeeded, so another node is tried.
                self.sync.is_open = false;
                self.wire.hang_up("the node could not tell what has happened");
            }
            (Purpose::Echo { conversation, number }, Some(Reply::Messages(messages))) => {
                self.local.change_all(of_history(conversation, number + 1, 0, messages));
            }
            (Purpose::Marks(marks), reply) => {
                let retry_ms = if let Some(Reply::Error(error)) = reply { Some(error.retry_ms) } else { None };
                self.sync.marked(retry_ms, self.local.now());
                let user = self.local.model.me();
                for (conversation, marks) in marks.into_iter().filter(|_| retry_ms.is_none()) {
                    self.local.change(Delta::Mark { conversation, user, marks });
                }
            }
            (Purpose::Echo { .. } | Purpose::Watch | Purpose::Typing, _) => {}
            (Purpose::Next { ticket, conversation, after }, Some(Reply::Messages(messages))) => {
                self.note_stale_of(messages.stale);
                let answer = asked::next_of(&mut self.local, conversation, after, messages);
                self.local.answer(ticket, Ok(answer));
            }
            (Purpose::Next { ticket, conversation, .. }, reply) => {
                self.answered(ticket, Command::Next { conversation }, reply);
            }
            (Purpose::Command(ticket, command), reply) => self.answered(ticket, command, reply),
        }
    }

    fn answered(&mut self, ticket: Ticket, command: Command, reply: Option<&Reply<'_>>) {
        match (&command, reply) {
            // The engine logs in again by itself and then repeats the command.
            (_, Some(Reply::Error(error))) if error.code == Code::NotLoggedIn => {
                return self.asked.waiting.push_back((ticket, command));
            }
            (Command::ChangePassword { new, .. }, Some(Reply::Done(_))) => {
                return self.log_in_after_password_change(ticket, new.clone());
            }
            (Command::LogOut, _) => self.leave("logged out"),
            (Command::DeleteAccount { confirm: true, .. }, Some(Reply::Lost(_))) => {
                self.leave("the account was deleted");
            }
            (Command::History { .. }, Some(Reply::Messages(messages))) => self.note_stale_of(messages.stale),
            (_, Some(Reply::Users(users))) => self.note_stale_of(users.stale),
            _ => {}
        }
        let outcome = asked::answer_of(&mut self.local, &command, reply);
        self.local.answer(ticket, outcome);
    }

    // ---- agreement with the node -------------------------------------------------------------------------------

    fn sync(&mut self) {
        let sent = self.ask(&sync::request_for(&self.local.model, self.outbox.acknowledged), Purpose::Sync);
        self.sync.is_open = sent;
    }

    /// Handles the flags of a reply to `sync` or of an update, before its content is taken in.
    fn note_changes(&mut self, changes: &Changes<'_>) {
        if changes.resync && !changes.stale {
            self.outbox.history_changed(&mut self.local);
        }
        self.sync.is_confirmed |= !changes.stale;
        self.note_stale(changes.stale);
    }

    fn synced(&mut self, changes: &Changes<'_>) {
        self.note_changes(changes);
        self.local.change_all(of_changes(changes));
        if changes.more {
            self.sync();
        } else {
            self.sync.is_open = false;
            self.look_for_echoes();
        }
        if self.login.read_only && !changes.stale {
            self.wire.hang_up("a majority answers again");
        }
    }

    /// Fetches own messages that are stored and will not come back by themselves.
    fn look_for_echoes(&mut self) {
        if self.sync.is_open {
            return;
        }
        for (conversation, number) in sync::missed(&self.local.model) {
            let purpose = Purpose::Echo { conversation, number };
            if !self.asked.is_open(&purpose) {
                let wanted = request::History { conversation, after: 0, before: number + 1, limit: 1, offset: 0 };
                // Without room for the request, the next change or sync repeats it.
                self.ask(&Request::History(wanted), purpose);
            }
        }
    }

    /// Notes whether a majority confirms the node's answers, and plans the next check if none does.
    fn note_stale(&mut self, stale: bool) {
        if self.local.model.link.stale != stale {
            self.local.change(Delta::Link(Link { stale, ..self.local.model.link.clone() }));
        }
        self.sync.set_missing(stale || self.login.read_only || !self.sync.is_confirmed, self.local.now());
    }

    fn note_stale_of(&mut self, stale: bool) {
        if stale != self.local.model.link.stale {
            self.note_stale(stale);
        }
    }
}
