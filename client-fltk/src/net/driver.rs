//! The driver thread: it owns the profile, connects, and fails over between nodes.
//!
//! The thread sleeps in the poller until a socket, a deadline or a command wakes it. Commands arrive over a bounded
//! channel; when it is full, the caller gets [`SendError::Busy`] immediately. Events leave over a bounded channel;
//! while it is full, the thread blocks and TCP applies backpressure to the node. The wake callback runs once per turn
//! that has events, and before the thread blocks.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TryRecvError, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use client_core::command::{Command, Event, Ticket};
use client_core::engine::{Engine, Options, Output};
use client_core::link::{Address, Link, Pin};
use client_core::store::{Identity, Storage};
use mio::{Events, Poll, Token, Waker};
use wire::codec::Codec;
use wire::session::candidates::Next;
use wire::time::Millis;

use super::dns::{self, Found, Lookup, ResolveFn, Resolver};
use super::failover_probe::FailoverProbe;
use super::sharing::Sharing;
use super::socket::{Socket, SocketError};
use super::tls;
use crate::env::{Clock, random};
use crate::limits::{
    CACHED_LOOKUP_MS_MAX, COMMANDS_MAX, CONNECT_MS_MAX, EVENTS_MAX, PROBES_PER_HOST_MAX, READ_BYTES, SHUTDOWN_MS_MAX,
};
use crate::profile::{Profile, ProfileError};
use crate::store::{Store, StoreError, block_on};

/// Settings that a driver starts with.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Directory of the profile; `None` keeps everything in memory, until the driver is dropped.
    pub directory: Option<PathBuf>,
    /// Client link of the cluster. A profile that has been connected does not need it.
    pub link: Option<Link>,
    /// Codec of the connection, either [`Codec::Samira2`] or [`Codec::Json2`].
    pub codec: Codec,
    /// Allows connections without TLS to other machines. They are open to eavesdropping, and nodes issue no tokens over
    /// them.
    pub plaintext_any: bool,
    /// Name of this device, for the list of the account's devices.
    pub device_name: String,
    /// Lets other programs of the same user attach to this driver (see [`super::sharing`]). Meant for programs that run
    /// for long.
    pub shares_profile: bool,
}

impl Default for Settings {
    fn default() -> Self {
        let device_name = rustix::system::uname().nodename().to_string_lossy().chars().take(32).collect();
        Self {
            directory: None,
            link: None,
            codec: Codec::Samira2,
            plaintext_any: false,
            device_name,
            shares_profile: false,
        }
    }
}

/// Error for a client link that predates a CA rotation.
const OLD_LINK: &str = "the link and the server's certificate both predate a CA rotation. If the servers were \
                        restored from an old backup, run `node ca rotate` there to get a working link";

/// Refusal of a link that leads to another cluster than the profile's.
const OTHER_CLUSTER: &str = "this profile belongs to another cluster than that link: choose another with --profile";

/// Why a driver does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The directory of the profile cannot be used.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// The database of the profile cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The address is on another machine, and no pin proves which server answers there.
    #[error(
        "{0} is a remote server and cannot be verified without a pin: paste the whole client link that the server printed (samira://HOST:PORT#PIN)"
    )]
    NoPin(Address),
    /// Neither the settings nor the profile have an address.
    #[error("no server configured: pass the client link that the server printed with --connect (needed only once)")]
    NoLink,
    /// The system provides no poller or no thread.
    #[error("cannot start the network thread: {0}")]
    Io(#[from] io::Error),
}

/// Why a driver did not take a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// [`COMMANDS_MAX`] commands wait already. Try again when some are answered.
    #[error("too many pending commands")]
    Busy,
    /// The driver has ended. Its last event gave the reason.
    #[error("the driver has ended")]
    Ended,
}

/// Running client. Dropping it sends what is left, waits for the thread, and unlocks the profile.
pub struct Driver {
    commands: SyncSender<(Ticket, Command)>,
    events: Mutex<Option<Receiver<Event>>>,
    shared: Arc<Shared>,
    next_ticket: AtomicU64,
    thread: Option<JoinHandle<()>>,
}

struct Shared {
    waker: Waker,
    stop: AtomicBool,
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

impl Driver {
    /// Opens the profile and starts the thread. The first event is [`Event::Model`]. `wake` is called on the driver's
    /// thread when there are events to take, and must not block.
    ///
    /// # Errors
    /// [`StartError`] if the profile cannot be used, or if there is no address that could be trusted.
    pub fn start(settings: Settings, wake: impl Fn() + Send + 'static) -> Result<Self, StartError> {
        Self::start_with(settings, dns::system(), wake)
    }

    /// Starts a driver that looks up host names with `look_up`.
    pub(super) fn start_with(
        settings: Settings,
        look_up: ResolveFn,
        wake: impl Fn() + Send + 'static,
    ) -> Result<Self, StartError> {
        let clock = Clock::start();
        let (profile, (mut store, model)) = match &settings.directory {
            Some(directory) => {
                let profile = Profile::open(directory)?;
                let opened = Store::open(&profile.database()?)?;
                (Some(profile), opened)
            }
            None => (None, Store::in_memory()?),
        };
        let from_link = take_link(&mut store, settings.link, settings.plaintext_any)?;
        let options = Options {
            codec: settings.codec,
            device_name: settings.device_name,
            plaintext_any: settings.plaintext_any,
            addresses: from_link.addresses,
            incarnation: random(),
        };
        let names = Resolver::new(look_up, &store)?;
        let engine = Engine::new(options, store.identity().clone(), &store.addresses()?, model, clock.now());
        let poll = Poll::new()?;
        let directory = settings.directory.as_deref().filter(|_| settings.shares_profile);
        // Everything else works without this socket. Other programs then wait for the profile.
        let sharing = directory.and_then(|directory| Sharing::open(directory, poll.registry(), SHARING).ok());
        let shared = Arc::new(Shared { waker: Waker::new(poll.registry(), WAKE)?, stop: AtomicBool::new(false) });
        let (commands, command_queue) = sync_channel(COMMANDS_MAX);
        let (event_queue, events) = sync_channel(EVENTS_MAX);
        let worker = Worker {
            engine,
            store,
            clock,
            poll,
            shared: shared.clone(),
            commands: command_queue,
            events: Some(event_queue),
            wake: Box::new(wake),
            names,
            phase: Phase::Idle,
            failover_probe: None,
            retry_at: None,
            plaintext_any: settings.plaintext_any,
            link_pin: from_link.pin,
            is_link_old: from_link.is_old,
            is_foreign: false,
            buffer: Vec::with_capacity(READ_BYTES),
            sharing,
        };
        let thread = thread::Builder::new().name("samira-net".into()).spawn(move || {
            worker.run();
            // The profile is unlocked only after the last write to it.
            drop(profile);
        })?;
        Ok(Self {
            commands,
            events: Mutex::new(Some(events)),
            shared,
            next_ticket: AtomicU64::new(1),
            thread: Some(thread),
        })
    }

    /// Queues a command and returns immediately. An [`Event::Answer`] with the same ticket answers it.
    ///
    /// # Errors
    /// [`SendError::Busy`] if too many commands wait, [`SendError::Ended`] if the driver has ended.
    pub fn send(&self, command: Command) -> Result<Ticket, SendError> {
        let ticket = Ticket(self.next_ticket.fetch_add(1, Relaxed));
        self.commands.try_send((ticket, command)).map_err(|error| match error {
            TrySendError::Full(_) => SendError::Busy,
            TrySendError::Disconnected(_) => SendError::Ended,
        })?;
        // This fails only if the thread has ended, which the next command reports.
        let _ = self.shared.waker.wake();
        Ok(ticket)
    }

    /// Takes the next event, if there is one. Never waits.
    pub fn try_event(&self) -> Option<Event> {
        let events = self.events.lock().expect("the lock is not poisoned");
        events.as_ref().and_then(|events| events.try_recv().ok())
    }

    /// Waits for the next event; `None` if none comes in time, or if the driver has ended.
    pub fn wait_event(&self, timeout: Duration) -> Option<Event> {
        let events = self.events.lock().expect("the lock is not poisoned");
        match events.as_ref().map(|events| events.recv_timeout(timeout)) {
            Some(Ok(event)) => Some(event),
            Some(Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected)) | None => None,
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.shared.stop.store(true, Relaxed);
        // Dropping the receiver unblocks a thread that is waiting to send an event.
        self.events.lock().expect("the lock is not poisoned").take();
        let _ = self.shared.waker.wake();
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has been printed already.
            let _ = thread.join();
        }
    }
}

/// Parts of a client link that the profile does not know yet.
#[derive(Debug, Default)]
struct FromLink {
    addresses: Vec<Address>,
    /// Pin of the link, if the profile has an account and knows its cluster by another pin.
    pin: Option<Pin>,
    /// Whether the link predates a CA rotation.
    is_old: bool,
}

/// Compares a client link with the profile, and stores its pin unless that would replace the pin of an account.
fn take_link(store: &mut Store, link: Option<Link>, plaintext_any: bool) -> Result<FromLink, StartError> {
    let identity = store.identity().clone();
    let Some(link) = link else {
        return if store.addresses()?.is_empty() { Err(StartError::NoLink) } else { Ok(FromLink::default()) };
    };
    // An old link may linger in a script or a menu. Its key may be compromised, so it never replaces the newer pin.
    let is_old = link.pin.is_some_and(|pin| identity.former_pins.contains(&pin));
    if let Some(pin) = link.pin
        && identity.pin != Some(pin)
        && !is_old
    {
        if identity.device != 0 && identity.pin.is_some() {
            return Ok(FromLink { addresses: link.addresses, pin: Some(pin), is_old });
        }
        // A profile that was used without TLS may have an account in this cluster, so it keeps the cluster's id.
        let cluster = if identity.device == 0 { String::new() } else { identity.cluster.clone() };
        if identity.device == 0 {
            store.set_addresses([])?;
        }
        store.set_identity(Identity { pin: Some(pin), cluster, ..identity })?;
    } else if link.pin.is_none()
        && identity.pin.is_none()
        && !plaintext_any
        && let Some(address) = link.addresses.iter().find(|address| !address.is_loopback())
    {
        return Err(StartError::NoPin(address.clone()));
    }
    Ok(FromLink { addresses: link.addresses, pin: None, is_old })
}

const WAKE: Token = Token(0);
const SOCKET: Token = Token(1);
const PROBES: Token = Token(2);
/// First token of [`Sharing`], which owns all tokens above it too.
const SHARING: Token = Token(3);

/// State of the driver's thread.
struct Worker {
    engine: Engine,
    store: Store,
    clock: Clock,
    poll: Poll,
    shared: Arc<Shared>,
    commands: Receiver<(Ticket, Command)>,
    /// Channel to the program; `None` once the program has dropped its end.
    events: Option<SyncSender<Event>>,
    wake: Box<dyn Fn() + Send>,
    names: Resolver,
    phase: Phase,
    /// Current round of the failover probe.
    failover_probe: Option<FailoverProbe>,
    /// Time at which the next round over all addresses begins.
    retry_at: Option<Millis>,
    plaintext_any: bool,
    /// The link's pin, if it differs from the profile's. It is stored once a server proves to belong to the same
    /// cluster, which means that the CA was rotated.
    link_pin: Option<Pin>,
    is_link_old: bool,
    /// The link turned out to lead to another cluster, so no address is tried any more.
    is_foreign: bool,
    buffer: Vec<u8>,
    /// Socket for other programs that use the same profile.
    sharing: Option<Sharing>,
}

enum Phase {
    Idle,
    /// The host name of an address is being looked up.
    LookingUp {
        lookup: Lookup,
        deadline: Millis,
    },
    /// One of the IP addresses of a host is being tried.
    Dialling {
        socket: Socket,
        target: SocketAddr,
        rest: VecDeque<SocketAddr>,
        deadline: Millis,
    },
    Connected {
        socket: Socket,
        /// Time by which the node must have answered the `hello`.
        deadline: Millis,
    },
}

impl Worker {
    fn run(mut self) {
        if let Err(error) = self.work() {
            self.send_event(Event::Broken(error.to_string()));
            (self.wake)();
        }
    }

    fn work(&mut self) -> Result<(), StoreError> {
        let first = self.engine.first_event();
        self.send_event(first);
        (self.wake)();
        let mut events = Events::with_capacity(16);
        loop {
            self.turn()?;
            if self.shared.stop.load(Relaxed) || self.events.is_none() {
                return self.shut_down();
            }
            self.wait(&mut events, None);
            self.take_commands()?;
        }
    }

    fn wait(&mut self, events: &mut Events, at_most: Option<Millis>) {
        let now = self.clock.monotonic();
        let timeout = self.deadline().into_iter().chain(at_most).min().map(|deadline| {
            // One more millisecond, so that the deadline has passed when the poller returns.
            Duration::from_millis(deadline.since(now)) + Duration::from_millis(1)
        });
        let timeout = if self.has_more() { Some(Duration::ZERO) } else { timeout };
        match self.poll.poll(events, timeout) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return,
            Err(_) => {
                // Only an invalid call can fail otherwise. Sleep to avoid a busy loop.
                thread::sleep(Duration::from_millis(10));
                return;
            }
        }
        for event in events.iter() {
            if event.token() >= SHARING {
                self.sharing.iter_mut().for_each(|sharing| sharing.ready(self.poll.registry(), event.token()));
            } else if event.token() == SOCKET
                && let Phase::Dialling { socket, .. } | Phase::Connected { socket, .. } = &mut self.phase
            {
                socket.set_ready(event.is_readable() || event.is_read_closed() || event.is_error());
            }
        }
    }

    fn deadline(&self) -> Option<Millis> {
        let phase = match &self.phase {
            Phase::Idle => self.retry_at.filter(|_| self.engine.wants_connection()),
            Phase::LookingUp { deadline, .. } | Phase::Dialling { deadline, .. } => Some(*deadline),
            Phase::Connected { deadline, .. } => self.engine.is_greeting().then_some(*deadline),
        };
        phase
            .into_iter()
            .chain(self.engine.deadline())
            .chain(self.failover_probe.as_ref().map(|failover_probe| failover_probe.until))
            .min()
    }

    fn has_more(&self) -> bool {
        matches!(&self.phase, Phase::Connected { socket, .. } if socket.may_have_more())
            || self.failover_probe.as_ref().is_some_and(FailoverProbe::may_have_more)
    }

    fn take_commands(&mut self) -> Result<(), StoreError> {
        if self.sharing.as_ref().is_some_and(Sharing::has_new_program) {
            self.retry_at = None;
            self.engine.reset_backoff();
            self.engine.catch_up(self.clock.now());
        }
        for (ticket, command) in self.sharing.iter_mut().flat_map(Sharing::take_commands) {
            self.engine.command(ticket, command, self.clock.now());
            block_on(self.engine.read_pages(&self.store))?;
        }
        for _ in 0..COMMANDS_MAX {
            match self.commands.try_recv() {
                Ok((ticket, command)) => {
                    if matches!(command, Command::ConnectNow | Command::LogIn { .. } | Command::SignUp { .. }) {
                        self.retry_at = None;
                        self.engine.reset_backoff();
                    }
                    self.engine.command(ticket, command, self.clock.now());
                    block_on(self.engine.read_pages(&self.store))?;
                }
                Err(TryRecvError::Empty | TryRecvError::Disconnected) => return Ok(()),
            }
        }
        // More commands may wait, so the poller must return immediately.
        let _ = self.shared.waker.wake();
        Ok(())
    }

    /// Does everything that is possible without waiting.
    fn turn(&mut self) -> Result<(), StoreError> {
        self.engine.tick(self.clock.now());
        while self.step()? || self.probe_other_nodes() {}
        // Commands change the model and are answered without a connection too.
        self.finish()?;
        if let Phase::Connected { socket, .. } = &mut self.phase {
            // The next read from the connection returns the same error.
            let _ = socket.flush();
            if !self.engine.is_greeting() {
                let wake = self.waker();
                self.names.prefetch(self.engine.candidates().addresses(), wake);
                self.names.save(&mut self.store)?;
            }
        }
        Ok(())
    }

    /// Takes one step towards a connection, or moves its bytes. Returns false if there is nothing more to do now.
    fn step(&mut self) -> Result<bool, StoreError> {
        match std::mem::replace(&mut self.phase, Phase::Idle) {
            Phase::Idle => Ok(self.dial()),
            Phase::LookingUp { lookup, deadline } => {
                let found = match lookup.poll() {
                    None if self.clock.monotonic() < deadline => {
                        self.phase = Phase::LookingUp { lookup, deadline };
                        return Ok(false);
                    }
                    None => Err(dns::DNS_TIMEOUT_ERROR.to_owned()),
                    Some(found) => found.map_err(|error| error.to_string()),
                };
                let cached = self.names.cached(self.engine.candidates().current().unwrap_or_default());
                let found = match found {
                    Err(why) if cached.is_empty() => Err(why),
                    Err(_) => Ok(cached),
                    Ok(mut found) => {
                        found.extend(cached.first().filter(|ip| !found.contains(ip)));
                        Ok(found)
                    }
                };
                match found.and_then(|found| self.usable(found)) {
                    Ok(targets) => self.try_next(targets, String::new(), false),
                    Err(why) => self.address_failed(&why, false),
                }
                Ok(true)
            }
            Phase::Dialling { mut socket, target, rest, deadline } => {
                match socket.poll_connected() {
                    Ok(true) => {
                        if let Some(pin) = self.link_pin.take() {
                            self.engine.renew_pin(pin);
                        }
                        self.names.worked(self.engine.candidates().current().unwrap_or_default(), target);
                        self.engine.connected(socket.is_encrypted(), socket.cluster(), self.clock.now());
                        self.phase = Phase::Connected { socket, deadline };
                        return Ok(true);
                    }
                    Ok(false) if self.clock.monotonic() < deadline => {
                        self.phase = Phase::Dialling { socket, target, rest, deadline };
                        return Ok(false);
                    }
                    Ok(false) => self.try_next(rest, "no answer before the timeout".to_owned(), false),
                    Err(error) if self.link_pin.is_some() && error.is_of_another_cluster() => {
                        self.is_foreign = true;
                        self.engine.stopped(OTHER_CLUSTER, self.clock.now());
                    }
                    Err(error) => {
                        let is_tls = matches!(error, SocketError::Tls(_));
                        let why = if is_tls && self.is_link_old { OLD_LINK.to_owned() } else { error.to_string() };
                        self.try_next(rest, why, is_tls);
                    }
                }
                Ok(true)
            }
            Phase::Connected { socket, deadline } => {
                self.phase = Phase::Connected { socket, deadline };
                self.pump()
            }
        }
    }

    /// Moves bytes in both directions. Returns true if the connection is over.
    fn pump(&mut self) -> Result<bool, StoreError> {
        let Phase::Connected { socket, deadline } = &mut self.phase else { return Ok(false) };
        let deadline = *deadline;
        let read = socket.read(&mut self.buffer);
        let mut io_error = read.err().map(|error| error.to_string());
        if !self.buffer.is_empty() {
            self.engine.received(&mut self.buffer, self.clock.now());
        }
        self.finish()?;
        if let Phase::Connected { socket, .. } = &mut self.phase
            && let Err(error) = socket.flush()
        {
            io_error.get_or_insert(error.to_string());
        }
        if self.engine.is_greeting() && self.clock.monotonic() >= deadline {
            io_error.get_or_insert("no welcome from the node: is this a Samira server?".to_owned());
        }
        // A reason that the node has sent explains more than the end of the connection.
        let Some(why) = self.engine.wants_hangup().or(io_error) else { return Ok(false) };
        self.hang_up(why);
        Ok(true)
    }

    fn hang_up(&mut self, why: String) {
        if let Phase::Connected { mut socket, .. } = std::mem::replace(&mut self.phase, Phase::Idle) {
            socket.shut_down();
        }
        self.engine.lost(why, self.clock.now());
    }

    /// Probes the other nodes for a leader while the current one is partitioned. Returns true if the client fails over.
    fn probe_other_nodes(&mut self) -> bool {
        let now = self.clock.monotonic();
        self.failover_probe.take_if(|round| now >= round.until);
        if !self.engine.is_partitioned() {
            // Keep the round's deadline, so that a better node that refuses the client is not retried immediately.
            self.failover_probe.iter_mut().for_each(FailoverProbe::cancel);
            return false;
        }
        let mut round = self.failover_probe.take().unwrap_or_else(|| {
            let known = self.engine.candidates();
            let others: Vec<_> =
                known.addresses().filter(|&it| Some(it) != known.current()).map(str::to_owned).collect();
            let lookups = others.into_iter().filter_map(|it| {
                // The lookup refreshes the cache for the next round.
                let (lookup, cached) = (self.look_up(&it).ok()?, self.names.cached(&it));
                Some((it, if cached.is_empty() { lookup } else { Lookup::ready(Ok(cached)) }))
            });
            FailoverProbe::new(lookups.collect(), now.after(CONNECT_MS_MAX))
        });
        let dial = |found: Found| {
            let targets = self.usable(found.unwrap_or_default()).unwrap_or_default();
            targets.into_iter().take(PROBES_PER_HOST_MAX).filter_map(|target| self.open(target, PROBES).ok()).collect()
        };
        let better = round.poll(&self.engine.identity().cluster, now, dial);
        self.failover_probe = Some(round);
        let Some(better) = better else { return false };
        self.hang_up("the node is partitioned from the others".to_owned());
        self.engine.candidates().prefer(&better);
        true
    }

    /// Writes to disk, hands out the events, and passes bytes to the socket, in this order.
    fn finish(&mut self) -> Result<(), StoreError> {
        block_on(self.engine.read_pages(&self.store))?;
        block_on(self.store.persist(self.engine.poll_batch(self.clock.now())))?;
        let Output { events, bytes } = self.engine.persisted(self.clock.now());
        let any = !events.is_empty();
        for event in events {
            if self.sharing.as_mut().is_none_or(|sharing| sharing.forward(&event)) {
                self.send_event(event);
            }
        }
        // After the events, so that a new program's model has exactly the changes that it will not be sent.
        self.sharing.iter_mut().for_each(|sharing| sharing.flush(|| self.engine.first_event()));
        if any {
            (self.wake)();
        }
        if let Phase::Connected { socket, .. } = &mut self.phase {
            socket.send(&bytes);
        }
        Ok(())
    }

    fn send_event(&mut self, event: Event) {
        let Some(events) = &self.events else { return };
        let is_sent = match events.try_send(event) {
            Err(TrySendError::Full(event)) => {
                (self.wake)();
                events.send(event).is_ok()
            }
            outcome => outcome.is_ok(),
        };
        if !is_sent {
            self.events = None;
        }
    }

    // ---- dialling ----------------------------------------------------------------------------------------------

    /// Starts with the next address, if it is time. Returns false if there is nothing to do now.
    fn dial(&mut self) -> bool {
        if !self.engine.wants_connection() || self.is_foreign {
            return false;
        }
        let now = self.clock.monotonic();
        if self.retry_at.is_some_and(|at| now < at) {
            return false;
        }
        self.retry_at = None;
        let text = match self.engine.candidates().next(now, random()) {
            Next::Try(address) => address.to_owned(),
            Next::WaitUntil(at) => {
                self.retry_at = Some(at);
                self.engine.offline(at, self.clock.now());
                return false;
            }
            Next::NoAddresses => {
                self.engine.stopped("no server is known: specify one with --connect", self.clock.now());
                return false;
            }
        };
        self.engine.dialling(&text, self.clock.now());
        match self.look_up(&text) {
            Ok(lookup) => {
                let is_cached = !self.names.cached(&text).is_empty();
                let deadline = now.after(if is_cached { CACHED_LOOKUP_MS_MAX } else { CONNECT_MS_MAX });
                self.phase = Phase::LookingUp { lookup, deadline };
            }
            Err(why) => self.address_failed(&why, false),
        }
        true
    }

    fn look_up(&self, text: &str) -> Result<Lookup, String> {
        let address: Address = text.parse().map_err(|error: client_core::link::LinkError| error.to_string())?;
        if !self.engine.may_use(&address) {
            return Err("a remote server cannot be verified without a pin".to_owned());
        }
        Ok(self.names.begin(&address, self.waker()))
    }

    /// Callback by which a lookup thread wakes the poller.
    fn waker(&self) -> impl FnOnce() + Send + use<> {
        let shared = self.shared.clone();
        // This fails only if the driver has ended, and then the name is not needed.
        move || drop(shared.waker.wake())
    }

    /// Selects the IP addresses of a host that may be tried.
    fn usable(&self, found: Vec<SocketAddr>) -> Result<VecDeque<SocketAddr>, String> {
        // Without a pin only this machine is trusted, whatever the DNS server answers.
        let local_only = self.engine.identity().pin.is_none() && !self.plaintext_any;
        let targets: VecDeque<_> =
            found.into_iter().filter(|target| !local_only || target.ip().to_canonical().is_loopback()).collect();
        if targets.is_empty() { Err("the host name has no usable address".to_owned()) } else { Ok(targets) }
    }

    fn address_failed(&mut self, why: &str, from_server: bool) {
        let address = self.engine.candidates().current().unwrap_or("the server").to_owned();
        self.engine.dial_failed(format!("{address}: {why}"), from_server, self.clock.now());
    }

    /// Connects to the first of `targets` that takes a socket. If none does, the current address has failed because of
    /// `why`.
    fn try_next(&mut self, mut targets: VecDeque<SocketAddr>, mut why: String, from_server: bool) {
        while let Some(target) = targets.pop_front() {
            match self.open(target, SOCKET) {
                Ok(socket) => {
                    let deadline = self.clock.monotonic().after(CONNECT_MS_MAX);
                    self.phase = Phase::Dialling { socket, target, rest: targets, deadline };
                    return;
                }
                Err(error) => why = error,
            }
        }
        self.address_failed(&why, from_server);
    }

    fn open(&self, target: SocketAddr, token: Token) -> Result<Socket, String> {
        let identity = self.engine.identity();
        let tls = match self.link_pin.or(identity.pin) {
            None => None,
            Some(pin) => {
                // Without an account the profile is not bound to a cluster yet, so any id is accepted.
                let cluster = (identity.device != 0 && !identity.cluster.is_empty()).then_some(&*identity.cluster);
                Some(tls::connect(pin, cluster).map_err(|error| error.to_string())?)
            }
        };
        let mut socket = Socket::dial(target, tls).map_err(|error| error.to_string())?;
        socket.register(self.poll.registry(), token).map_err(|error| error.to_string())?;
        Ok(socket)
    }

    // ---- shutdown ----------------------------------------------------------------------------------------------

    /// Waits up to [`SHUTDOWN_MS_MAX`] until everything has reached the node, then closes the connection.
    fn shut_down(&mut self) -> Result<(), StoreError> {
        let deadline = self.clock.monotonic().after(SHUTDOWN_MS_MAX);
        let mut events = Events::with_capacity(16);
        self.take_commands()?;
        loop {
            self.turn()?;
            let unsent = matches!(&self.phase, Phase::Connected { socket, .. } if socket.unsent() > 0);
            if (self.engine.is_idle() && !unsent) || self.clock.monotonic() >= deadline {
                break;
            }
            self.wait(&mut events, Some(deadline));
        }
        if let Phase::Connected { socket, .. } = &mut self.phase {
            socket.shut_down();
        }
        Ok(())
    }
}
