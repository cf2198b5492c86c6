//! The driver thread: it owns the profile and the sockets, and does the I/O of the engine and the dialler.
//!
//! The thread sleeps in the poller until a socket, a deadline or a command wakes it. Commands arrive over a bounded
//! channel; when it is full, the caller gets [`SendError::Busy`] immediately. Events leave over a bounded channel;
//! while it is full, the thread blocks and TCP applies backpressure to the node. The wake callback runs once per turn
//! that has events, and before the thread blocks.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use client_core::command::{Command, Event, Ticket};
use client_core::dial::{Action, Dialler, Id, LinkPin};
use client_core::engine::{Engine, Options, Output};
use client_core::link::{Address, Link, Pin};
use client_core::store::{Identity, Storage, block_on};
use mio::{Events, Poll, Token, Waker};
use wire::codec::Codec;
use wire::time::Millis;

use super::dns::{self, ResolveFn, Resolver};
use super::files::Outbox;
use super::sharing::Sharing;
use super::socket::{Socket, SocketError};
use super::upload::Uploads;
use crate::env::{Clock, random};
use crate::limits::{COMMANDS_MAX, EVENTS_MAX, READ_BYTES, SHUTDOWN_MS_MAX};
use crate::previews::Previews;
use crate::profile::{Profile, ProfileError};
use crate::store::{Store, StoreError};

/// Settings that a driver starts with.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Directory of the profile; `None` keeps everything in memory, until the driver is dropped, and cannot send files.
    pub directory: Option<PathBuf>,
    /// Client link of the cluster. A profile that has been connected does not need it.
    pub link: Option<Link>,
    /// Whether `link` may replace the pin of the profile. False for one that any web page could have opened.
    pub may_replace_pin: bool,
    /// The new pin that the user has agreed to after [`StartError::NewPin`].
    pub trusted_pin: Option<Pin>,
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
    /// Connects only after the first command. Otherwise the profile's earlier login could be resumed before a command to
    /// log in has arrived, which the engine would then refuse.
    pub waits_for_command: bool,
}

impl Default for Settings {
    fn default() -> Self {
        let device_name = gethostname::gethostname().to_string_lossy().chars().take(32).collect();
        Self {
            directory: None,
            link: None,
            may_replace_pin: true,
            trusted_pin: None,
            codec: Codec::Samira2,
            plaintext_any: false,
            device_name,
            shares_profile: false,
            waits_for_command: false,
        }
    }
}

/// Name of the profile's setting that holds the dialler's DNS cache.
const DNS_CACHE_SETTING: &str = "dns_cache";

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
    /// The profile has an account, and an untrusted link does not have the pin of that account's cluster.
    #[error(
        "this link is not from the cluster that this profile belongs to, so it was ignored. If you trust it, use another profile (--profile NAME)"
    )]
    ForeignLink,
    /// The profile has an account, and the link has a pin that it does not know. See [`Settings::trusted_pin`].
    #[error(
        "this link has a new pin, and its server would get this device's login. If your operator has rotated the CA and given you the link, add --trust-pin {0}. For another cluster, use another profile (--profile NAME)"
    )]
    NewPin(Pin),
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
#[derive(Debug)]
pub struct Driver {
    commands: SyncSender<(Ticket, Command)>,
    events: Mutex<Option<Receiver<Event>>>,
    waker: Arc<Waker>,
    stop: Arc<AtomicBool>,
    next_ticket: AtomicU64,
    thread: Option<JoinHandle<()>>,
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
        let (addresses, link_pin) = take_link(&mut store, &settings)?;
        let options = Options {
            codec: settings.codec,
            device_name: settings.device_name,
            plaintext_any: settings.plaintext_any,
            in_browser: false,
            addresses,
            incarnation: random(),
        };
        let dialler = Dialler::new(link_pin, &store.setting(DNS_CACHE_SETTING)?.unwrap_or_default());
        let engine = Engine::new(options, store.identity().clone(), &store.addresses()?, model, clock.now());
        let poll = Poll::new()?;
        let directory = settings.directory.as_deref().filter(|_| settings.shares_profile);
        // Everything else works without this socket. Other programs then wait for the profile.
        let sharing = directory.and_then(|directory| Sharing::open(directory, poll.registry(), SHARING).ok());
        let waker = Arc::new(Waker::new(poll.registry(), WAKE)?);
        let stop = Arc::new(AtomicBool::new(false));
        let (commands, command_queue) = sync_channel(COMMANDS_MAX);
        let (event_queue, events) = sync_channel(EVENTS_MAX);
        let uploads =
            settings.directory.as_deref().map(|it| Uploads::new(Outbox::of_profile(it), &engine, waker.clone()));
        let worker = Worker {
            previews: settings.directory.as_deref().map(Previews::of_profile),
            engine,
            dialler,
            store,
            clock,
            poll,
            waker: waker.clone(),
            stop: stop.clone(),
            commands: command_queue,
            events: Some(event_queue),
            wake: Box::new(wake),
            resolver: Resolver::new(look_up, waker.clone()),
            sockets: BTreeMap::new(),
            buffer: Vec::with_capacity(READ_BYTES),
            sharing,
            uploads,
            waits_for_command: settings.waits_for_command,
        };
        let thread = thread::Builder::new().name("samira-net".into()).spawn(move || {
            worker.run();
            // The profile is unlocked only after the last write to it.
            drop(profile);
        })?;
        let events = Mutex::new(Some(events));
        Ok(Self { commands, events, waker, stop, next_ticket: AtomicU64::new(1), thread: Some(thread) })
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
        let _ = self.waker.wake();
        Ok(ticket)
    }

    /// Takes the next event, if there is one. Never waits.
    pub fn try_event(&self) -> Option<Event> {
        self.events.lock().expect("the lock is not poisoned").as_ref()?.try_recv().ok()
    }

    /// Waits for the next event; `None` if none comes in time, or if the driver has ended.
    pub fn wait_event(&self, timeout: Duration) -> Option<Event> {
        self.events.lock().expect("the lock is not poisoned").as_ref()?.recv_timeout(timeout).ok()
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.stop.store(true, Relaxed);
        // Dropping the receiver unblocks a thread that is waiting to send an event.
        self.events.lock().expect("the lock is not poisoned").take();
        let _ = self.waker.wake();
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has been printed already.
            let _ = thread.join();
        }
    }
}

/// Compares a client link with the profile, and stores its pin unless that would replace the pin of an account.
/// Returns the addresses of the link, and how its pin relates to the profile's.
fn take_link(store: &mut Store, settings: &Settings) -> Result<(Vec<Address>, LinkPin), StartError> {
    let identity = store.identity().clone();
    let Some(link) = settings.link.clone() else {
        return if store.addresses()?.is_empty() { Err(StartError::NoLink) } else { Ok((Vec::new(), LinkPin::Same)) };
    };
    // An old link may linger in a script or a menu. Its key may be compromised, so it never replaces the newer pin.
    let is_old = link.pin.is_some_and(|pin| identity.former_pins.contains(&pin));
    // Anybody can send an invitation or a reset link. A server with a new pin would get the device's token, and it can
    // claim the cluster's id, which is no secret.
    // Without an account, it would get the password at the next login.
    let is_bound = identity.device != 0 || (identity.pin.is_some() && !settings.may_replace_pin);
    if (link.code.is_some() || !settings.may_replace_pin) && is_bound && link.pin != identity.pin && !is_old {
        return Err(StartError::ForeignLink);
    }
    if let Some(pin) = link.pin
        && identity.pin != Some(pin)
        && !is_old
    {
        // A profile without a pin shows its token to any server on this machine anyway.
        let is_local = identity.pin.is_none() && link.addresses.iter().all(Address::is_loopback);
        if identity.device != 0 && !is_local && settings.trusted_pin != Some(pin) {
            return Err(StartError::NewPin(pin));
        }
        if identity.device != 0 && identity.pin.is_some() {
            return Ok((link.addresses, LinkPin::New(pin)));
        }
        // A profile that was used without TLS may have an account in this cluster, so it keeps the cluster's id.
        let cluster = if identity.device == 0 { String::new() } else { identity.cluster.clone() };
        let addresses = (identity.device == 0).then_some(&[][..]);
        store.set_identity(&Identity { pin: Some(pin), cluster, ..identity }, addresses)?;
    } else if link.pin.is_none()
        && identity.pin.is_none()
        && !settings.plaintext_any
        && let Some(address) = link.addresses.iter().find(|address| !address.is_loopback())
    {
        return Err(StartError::NoPin(address.clone()));
    }
    Ok((link.addresses, if is_old { LinkPin::Former } else { LinkPin::Same }))
}

const WAKE: Token = Token(0);
/// Token of all connections to nodes. There is more than one only while several are dialled.
const SOCKETS: Token = Token(1);
/// First token of [`Sharing`], which owns all tokens above it too.
const SHARING: Token = Token(2);

/// State of the driver's thread.
struct Worker {
    engine: Engine,
    dialler: Dialler,
    store: Store,
    clock: Clock,
    poll: Poll,
    waker: Arc<Waker>,
    stop: Arc<AtomicBool>,
    commands: Receiver<(Ticket, Command)>,
    /// Channel to the program; `None` once the program has dropped its end.
    events: Option<SyncSender<Event>>,
    wake: Box<dyn Fn() + Send>,
    resolver: Resolver,
    sockets: BTreeMap<Id, Socket>,
    buffer: Vec<u8>,
    /// Socket for other programs that use the same profile.
    sharing: Option<Sharing>,
    /// `None` without a directory.
    uploads: Option<Uploads>,
    previews: Option<Previews>,
    waits_for_command: bool,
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
        if self.waits_for_command {
            // No socket is open yet, so only a command or the end of the driver wakes the poller.
            let _ = self.poll.poll(&mut events, None);
            self.take_commands()?;
        }
        loop {
            self.turn()?;
            if self.stop.load(Relaxed) || self.events.is_none() {
                return self.shut_down();
            }
            self.wait(&mut events, None);
            self.take_commands()?;
        }
    }

    fn wait(&mut self, events: &mut Events, at_most: Option<Millis>) {
        let now = self.clock.monotonic();
        let deadlines = [self.engine.deadline(), self.dialler.poll_timeout(&self.engine), at_most];
        let timeout = deadlines.into_iter().flatten().min().map(|deadline| {
            // One more millisecond, so that the deadline has passed when the poller returns.
            Duration::from_millis(deadline.since(now)) + Duration::from_millis(1)
        });
        let timeout = if self.sockets.values().any(Socket::may_have_more) { Some(Duration::ZERO) } else { timeout };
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
            } else if event.token() == SOCKETS && (event.is_readable() || event.is_read_closed() || event.is_error()) {
                self.sockets.values_mut().for_each(Socket::set_readable);
            }
        }
    }

    fn take_commands(&mut self) -> Result<(), StoreError> {
        if self.sharing.as_ref().is_some_and(Sharing::has_new_program) {
            self.dialler.reset_backoff(&mut self.engine);
            self.engine.catch_up();
        }
        for (ticket, command) in self.sharing.iter_mut().flat_map(Sharing::take_commands) {
            self.engine.command(ticket, command, self.clock.now());
            block_on(self.engine.read_pages(&self.store))?;
        }
        for _ in 0..COMMANDS_MAX {
            let Ok((ticket, command)) = self.commands.try_recv() else { return Ok(()) };
            self.dialler.handle_command(&mut self.engine, &command);
            self.engine.command(ticket, command, self.clock.now());
            block_on(self.engine.read_pages(&self.store))?;
        }
        // More commands may wait, so the poller must return immediately.
        let _ = self.waker.wake();
        Ok(())
    }

    /// Does everything that is possible without waiting.
    fn turn(&mut self) -> Result<(), StoreError> {
        self.engine.tick(self.clock.now());
        self.uploads.iter().for_each(|uploads| uploads.poll(&mut self.engine));
        self.poll_io()?;
        self.dialler.handle_timeout(&mut self.engine, self.clock.now());
        while self.start_actions() {
            self.poll_io()?;
        }
        // Commands change the model and are answered without a connection too.
        self.finish()?;
        if let Some(socket) = self.connection() {
            // The next read from the connection returns the same error.
            let _ = socket.flush();
        }
        if let Some(cache) = self.dialler.poll_dns_cache(&mut self.engine) {
            self.store.set_setting(DNS_CACHE_SETTING, &cache)?;
        }
        Ok(())
    }

    /// Passes the results of lookups and sockets to the dialler, and sends the engine's reaction.
    fn poll_io(&mut self) -> Result<(), StoreError> {
        for (lookup, found) in self.resolver.answers.try_iter() {
            self.dialler.handle_resolved(&mut self.engine, &lookup, found, self.clock.now());
        }
        let mut failed = Vec::new();
        for (&id, socket) in &mut self.sockets {
            let outcome = socket.poll_handshake().and_then(|has_completed| {
                if has_completed {
                    let encrypted = socket.is_encrypted();
                    let now = self.clock.now();
                    self.dialler.handle_connected(&mut self.engine, id, encrypted, socket.cluster(), now);
                }
                socket.read(&mut self.buffer)
            });
            if !self.buffer.is_empty() {
                self.dialler.handle_received(&mut self.engine, id, &mut self.buffer, self.clock.now());
            }
            failed.extend(outcome.err().map(|error| (id, error)));
        }
        if self.dialler.connection().is_some() {
            self.finish()?;
        }
        failed.extend(self.sockets.iter_mut().filter_map(|(&id, socket)| Some((id, socket.flush().err()?))));
        failed.into_iter().for_each(|(id, error)| self.handle_error(id, &error));
        Ok(())
    }

    /// Starts the I/O that the dialler asks for. Returns false if there is none.
    fn start_actions(&mut self) -> bool {
        let mut any = false;
        while let Some(action) = self.dialler.poll_action(&mut self.engine, self.clock.now(), random) {
            any = true;
            match action {
                Action::Resolve(lookups) => {
                    let Err(why) = self.resolver.start(lookups.clone()) else { continue };
                    for lookup in &lookups {
                        self.dialler.handle_resolved(&mut self.engine, lookup, Err(why.clone()), self.clock.now());
                    }
                }
                Action::Connect { id, target, pin, cluster } => {
                    match Socket::dial(&target, pin, cluster.as_deref(), self.poll.registry(), SOCKETS) {
                        Ok(socket) => drop(self.sockets.insert(id, socket)),
                        Err(error) => self.handle_error(id, &error.into()),
                    }
                }
                Action::Fetch(..) => unreachable!("only the dialler of a browser fetches"),
                Action::Send(id, bytes) => self.sockets.get_mut(&id).into_iter().for_each(|it| it.send(&bytes)),
                Action::Close(id) => self.sockets.remove(&id).into_iter().for_each(Socket::close),
            }
        }
        any
    }

    fn handle_error(&mut self, id: Id, error: &SocketError) {
        self.dialler.handle_error(&mut self.engine, id, error.kind(), &error.to_string(), self.clock.now());
    }

    /// Socket that carries the engine's bytes.
    fn connection(&mut self) -> Option<&mut Socket> {
        self.sockets.get_mut(&self.dialler.connection()?)
    }

    /// Writes to disk, hands out the events, and passes bytes to the socket, in this order.
    fn finish(&mut self) -> Result<(), StoreError> {
        block_on(self.engine.read_pages(&self.store))?;
        let batch = self.engine.poll_batch(self.clock.now());
        self.previews.iter().for_each(|previews| previews.evict(batch.deltas));
        block_on(self.store.persist(batch))?;
        let Output { events, bytes } = self.engine.persisted(self.clock.now());
        let any = !events.is_empty();
        self.uploads.iter_mut().for_each(|uploads| uploads.follow(&self.engine));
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
        if let Some(socket) = self.connection() {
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

    /// Waits up to [`SHUTDOWN_MS_MAX`] until everything has reached the node, then closes the connection.
    fn shut_down(&mut self) -> Result<(), StoreError> {
        let deadline = self.clock.monotonic().after(SHUTDOWN_MS_MAX);
        let mut events = Events::with_capacity(16);
        self.take_commands()?;
        self.engine.flush_receipts();
        loop {
            self.turn()?;
            let unsent = self.connection().is_some_and(|socket| socket.unsent() > 0);
            if (self.engine.is_idle() && !unsent) || self.clock.monotonic() >= deadline {
                break;
            }
            self.wait(&mut events, Some(deadline));
        }
        std::mem::take(&mut self.sockets).into_values().for_each(Socket::close);
        Ok(())
    }
}
