//! The tab's side of the connection to the worker.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem;
use std::rc::{Rc, Weak};

use client_core::command::{Command, Event, Failure, Ticket};
use client_core::model::Delta;
use gloo_events::EventListener;
use gloo_timers::callback::Interval;
use js_sys::{Array, Reflect};
use tokio::sync::oneshot;
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{EventTarget, MessageChannel, MessagePort, SharedWorker, Window, Worker, WorkerOptions, WorkerType};

use crate::protocol::{self, IN_MEMORY, Stop, ToPage, ToWorker};
use crate::read_only;

/// Interval between heartbeats, which are the only way for a tab to detect that its worker has died.
const PING_MS: u32 = 2_000;

/// Number of unanswered heartbeats after which a worker counts as dead. A count is used and not a timeout, because a
/// frozen tab sends no heartbeats and must not blame the worker.
const PINGS_MISSED_MAX: u32 = 4;

/// Number of unanswered heartbeats that are tolerated from a worker that has never answered. It may first have to
/// download and compile its module.
const PINGS_MISSED_AT_START_MAX: u32 = 30;

/// Maximum number of commands that may be waiting for the worker, as in the desktop client's driver.
const COMMANDS_MAX: usize = 1024;

/// What a [`Connection`] reports to the page.
#[derive(Debug)]
pub enum Update {
    /// An event of the engine, but never [`Event::Broken`]. [`Event::Model`] comes first, and again after a restart or
    /// if the tab has fallen far behind.
    Event(Event),
    /// The engine has stopped. Commands that were not stored have failed with [`Failure::Busy`], as later ones will.
    Stopped(Stop),
    /// The storage failure because of which the engine is in read-only mode; `None` when that has ended. Commands that
    /// need the storage fail with [`Failure::Busy`], except for those of alarms.
    ReadOnly(Option<Stop>),
    /// Whether the browser has promised not to evict the profile. Without that, unsent messages are at risk.
    Persisted(bool),
}

/// Connection of a tab to the engine, which all tabs share where the browser has `SharedWorker`.
///
/// It follows the page's lifecycle by itself: it reconnects without delay when the tab becomes visible or the network
/// returns, and replaces a worker that has died. A page that is closing can still send commands from the document's
/// `visibilitychange` event.
#[derive(Clone)]
pub struct Connection(Rc<Shared>);

struct Shared {
    worker_url: String,
    on_update: Box<dyn Fn(Update)>,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    /// The channel to the worker. It is `None` after the engine has stopped, and while the page is in the back/forward
    /// cache.
    channel: Option<Channel>,
    /// The worker that `main.js` started early, which is used for the first connection.
    started: Option<SharedWorker>,
    stop: Option<Stop>,
    /// The storage failure because of which the engine is in read-only mode.
    read_only: Option<Stop>,
    last_ticket: u64,
    /// Commands that are neither answered nor in the outbox. An urgent one is kept, in case that it cannot be stored.
    pending: BTreeMap<Ticket, Option<Command>>,
    /// Commands that are in the outbox, and not answered yet.
    queued: BTreeSet<Ticket>,
    /// Whether the next login is for a shared computer.
    wants_memory: bool,
    /// Whether the present worker keeps everything in memory.
    in_memory: bool,
    /// Whether the worker was just replaced in order to log in. Its first model is then withheld from the page, because
    /// it would reset the login form.
    is_switching: bool,
    lacks_shared_worker: bool,
    /// True from `pagehide` until `pageshow`.
    is_leaving: bool,
    listeners: Vec<EventListener>,
}

/// Port to one worker. Dropping it detaches the tab.
struct Channel {
    port: MessagePort,
    dedicated: Option<Worker>,
    received_bytes: u64,
    has_answered: bool,
    pings_missed: u32,
    /// Unanswered claims, the oldest first.
    claims: VecDeque<oneshot::Sender<bool>>,
    _listeners: [EventListener; 2],
    _heartbeat: Interval,
}

impl Connection {
    /// Connects to the worker at `worker_url`, and starts it if necessary. `started` is that worker, if the page has
    /// created it already and has seen no error. `on_update` is never called from inside a method of the connection,
    /// and may call any of them. Without `may_share`, the tab gets a worker of its own.
    pub fn start(
        worker_url: &str,
        started: Option<SharedWorker>,
        may_share: bool,
        on_update: impl Fn(Update) + 'static,
    ) -> Self {
        let worker_url = worker_url.to_owned();
        let on_update = Box::new(on_update);
        let state = RefCell::new(State { started, lacks_shared_worker: !may_share, ..State::default() });
        let this = Self(Rc::new(Shared { worker_url, on_update, state }));
        let document = window().document().expect("a window has a document");
        let window = window();
        this.0.state.borrow_mut().listeners = vec![
            this.listen(&window, "focus", |this, _| this.follow_visibility()),
            this.listen(&window, "online", |this, _| this.follow_visibility()),
            this.listen(&window, "pageshow", |this, _| this.set_leaving(false)),
            this.listen(&window, "pagehide", |this, _| this.set_leaving(true)),
            this.listen(&document, "resume", |this, _| this.follow_visibility()),
            // Listen on the window, so that the page's own listeners on the document save the drafts first.
            this.listen(&window, "visibilitychange", |this, _| this.follow_visibility()),
        ];
        this.connect();
        this.report_persistence(false);
        this
    }

    /// Sends a command. An [`Event::Answer`] with the same ticket always answers it. If the worker is lost after
    /// [`Event::Queued`], the outcome is [`Failure::Unknown`].
    pub fn send(&self, command: Command) -> Ticket {
        if command.is_login() {
            self.prepare_login();
        }
        let state = &mut *self.0.state.borrow_mut();
        state.last_ticket += 1;
        let ticket = Ticket(state.last_ticket);
        let is_allowed = state.read_only.is_none() || read_only::allows(&command);
        match &state.channel {
            Some(channel) if is_allowed && state.pending.len() < COMMANDS_MAX => {
                state.pending.insert(ticket, read_only::is_urgent(&command).then(|| command.clone()));
                protocol::post(&channel.port, &ToWorker::Command(ticket, command));
            }
            Some(_) | None => self.fail(ticket, state.stop.or(state.read_only)),
        }
        ticket
    }

    /// Claims `key` for this tab, for work that only one tab should do. Resolves to true in the first tab that claims
    /// the key, and to false in all others or if no engine is running.
    pub fn claim(&self, key: u64) -> impl Future<Output = bool> + use<> {
        let (claim, answer) = oneshot::channel();
        if let Some(channel) = &mut self.0.state.borrow_mut().channel {
            channel.claims.push_back(claim);
            protocol::post(&channel.port, &ToWorker::Claim(key));
        }
        async { answer.await.unwrap_or(false) }
    }

    /// Chooses whether the next login or [`Connection::restart`] is for a shared computer. Such a login stores nothing,
    /// belongs to this tab alone, and is logged out when the tab is closed or reloaded.
    pub fn set_shared_computer(&self, is_shared: bool) {
        self.0.state.borrow_mut().wants_memory = is_shared;
    }

    /// Returns the port to the worker if the worker keeps everything in memory. The page must then send it the contents
    /// of attachments, because it has no database to read them from.
    pub fn memory_port(&self) -> Option<MessagePort> {
        let state = self.0.state.borrow();
        state.channel.as_ref().filter(|_| state.in_memory).map(|channel| channel.port.clone())
    }

    /// Starts the engine again after [`Update::Stopped`] or [`Update::ReadOnly`]. Any other engine on the same profile is
    /// stopped as a result.
    pub fn restart(&self) {
        {
            let state = &mut *self.0.state.borrow_mut();
            state.stop = None;
            state.in_memory = state.wants_memory;
        }
        self.connect();
    }

    fn prepare_login(&self) {
        let State { wants_memory, in_memory, .. } = *self.0.state.borrow();
        if wants_memory != in_memory {
            self.restart();
            self.0.state.borrow_mut().is_switching = true;
        }
        if !wants_memory {
            self.report_persistence(true);
        }
    }

    fn connect(&self) {
        self.disconnect();
        let State { in_memory, lacks_shared_worker, .. } = *self.0.state.borrow();
        let spawned = match self.0.state.borrow_mut().started.take() {
            Some(worker) => Ok((worker.clone().into(), worker.port(), None)),
            None => spawn(&self.0.worker_url, in_memory, !lacks_shared_worker),
        };
        let Ok((worker, port, dedicated)) = spawned else { return self.stop(Stop::NoWorker) };
        let weak = Rc::downgrade(&self.0);
        let channel = Channel {
            _listeners: [
                self.listen(&port, "message", Self::handle_message),
                self.listen(&worker, "error", |this, _| this.handle_start_error()),
            ],
            _heartbeat: Interval::new(PING_MS, move || upgrade(&weak).iter().for_each(Self::ping)),
            port,
            dedicated,
            received_bytes: 0,
            has_answered: false,
            pings_missed: 0,
            claims: VecDeque::new(),
        };
        channel.port.start();
        self.0.state.borrow_mut().channel = Some(channel);
    }

    fn disconnect(&self) {
        let state = &mut *self.0.state.borrow_mut();
        state.channel = None;
        state.is_switching = false;
        self.fail_unanswered(state, state.stop);
        if state.read_only.take().is_some() {
            self.emit(Update::ReadOnly(None));
        }
    }

    /// Answers the commands that an engine has left behind. `stop` is the reason for its end, if that is known.
    fn fail_unanswered(&self, state: &mut State, stop: Option<Stop>) {
        // The next engine will send these writes from the outbox, but cannot answer them because it does not know their
        // tickets.
        for ticket in mem::take(&mut state.queued) {
            self.emit(Update::Event(Event::Answer { ticket, outcome: Err(Failure::Unknown) }));
        }
        mem::take(&mut state.pending).into_keys().for_each(|ticket| self.fail(ticket, stop));
    }

    /// Passes the urgent commands on to the next engine, so that a call for help survives the commit that has failed.
    fn handle_replaced(&self, read_only: Option<Stop>) {
        let state = &mut *self.0.state.borrow_mut();
        let urgent = BTreeMap::from_iter(state.pending.extract_if(.., |_, kept| kept.is_some()));
        self.fail_unanswered(state, read_only);
        for (&ticket, kept) in &urgent {
            if let (Some(channel), Some(command)) = (&state.channel, kept) {
                protocol::post(&channel.port, &ToWorker::Command(ticket, command.clone()));
            }
        }
        state.pending = urgent;
        state.read_only = read_only;
        self.emit(Update::ReadOnly(read_only));
    }

    fn stop(&self, stop: Stop) {
        self.0.state.borrow_mut().stop = Some(stop);
        self.disconnect();
        self.emit(Update::Stopped(stop));
    }

    fn set_leaving(&self, is_leaving: bool) {
        self.0.state.borrow_mut().is_leaving = is_leaving;
        self.follow_visibility();
    }

    /// Wakes the engine if the page is visible, and detaches from the worker if the page is hidden and being unloaded.
    /// Both conditions are checked here because browsers hide a page either before or after `pagehide`.
    fn follow_visibility(&self) {
        let state = self.0.state.borrow();
        if window().document().is_some_and(|document| document.hidden()) {
            if state.is_leaving {
                drop(state);
                self.disconnect();
            }
        } else if let Some(channel) = &state.channel {
            protocol::post(&channel.port, &ToWorker::Wake);
        } else if state.stop.is_none() {
            drop(state);
            self.connect();
        }
    }

    fn ping(&self) {
        let mut state = self.0.state.borrow_mut();
        let Some(channel) = &mut state.channel else { return };
        protocol::post(&channel.port, &ToWorker::Ping { received_bytes: channel.received_bytes });
        channel.pings_missed += 1;
        let Channel { has_answered, pings_missed, .. } = *channel;
        drop(state);
        if has_answered && pings_missed > PINGS_MISSED_MAX {
            self.connect();
        } else if pings_missed > PINGS_MISSED_AT_START_MAX {
            self.stop(Stop::NoWorker);
        }
    }

    /// Handles a worker that failed to start. If it was a `SharedWorker`, a dedicated worker is tried next, because
    /// browsers that deny storage also refuse shared workers.
    fn handle_start_error(&self) {
        let mut state = self.0.state.borrow_mut();
        let Some(channel) = state.channel.as_ref().filter(|channel| !channel.has_answered) else { return };
        let was_shared = channel.dedicated.is_none();
        state.lacks_shared_worker |= was_shared;
        drop(state);
        if was_shared { self.connect() } else { self.stop(Stop::NoWorker) }
    }

    fn handle_message(&self, event: &web_sys::Event) {
        let Some((message, bytes)) = protocol::receive(event) else { return };
        if let Some(channel) = &mut self.0.state.borrow_mut().channel {
            channel.has_answered = true;
            channel.pings_missed = 0;
            channel.received_bytes += if matches!(message, ToPage::Pong) { 0 } else { bytes };
        }
        match message {
            ToPage::Event(event) => self.handle_event(event),
            ToPage::Pong => {}
            ToPage::Claimed(is_first) => {
                let claim = self.0.state.borrow_mut().channel.as_mut().and_then(|channel| channel.claims.pop_front());
                claim.into_iter().for_each(|claim| _ = claim.send(is_first));
            }
            ToPage::Replaced { read_only } => self.handle_replaced(read_only),
            ToPage::Stopped(stop) => self.stop(stop),
        }
    }

    fn handle_event(&self, mut event: Event) {
        let state = &mut *self.0.state.borrow_mut();
        match &mut event {
            Event::Model(model) => {
                model.reindex_names();
                if mem::take(&mut state.is_switching) && model.account.is_none() {
                    event = Event::Changed(vec![Delta::Link(model.link.clone())]);
                }
            }
            Event::Queued { ticket, .. } => {
                state.pending.remove(ticket);
                state.queued.insert(*ticket);
            }
            Event::Answer { ticket, .. } => {
                state.pending.remove(ticket);
                state.queued.remove(ticket);
            }
            Event::Changed(_) | Event::Broken(_) => {}
        }
        self.emit(Update::Event(event));
    }

    /// Answers a command with [`Failure::Busy`], which makes the application return the user's text to the composer.
    fn fail(&self, ticket: Ticket, stop: Option<Stop>) {
        // If the engine has stopped, the command was not stored. If the worker was lost instead, its outcome is
        // unknown.
        let unknown = || "that was interrupted: check whether it went through before you try again".to_owned();
        let why = stop.map_or_else(unknown, |stop| stop.explanation().to_string());
        self.emit(Update::Event(Event::Answer { ticket, outcome: Err(Failure::Busy(why)) }));
    }

    /// Passes an update to the page from a microtask, so that the callback never runs inside one of these methods.
    /// Microtasks run in order, so updates keep theirs.
    fn emit(&self, update: Update) {
        let shared = Rc::clone(&self.0);
        spawn_local(async move { (shared.on_update)(update) });
    }

    /// Tells the page whether the browser has promised not to evict the profile. With `may_ask`, the browser may prompt
    /// the user for that. Pages without TLS have no `navigator.storage`, and report false.
    fn report_persistence(&self, may_ask: bool) {
        let this = self.clone();
        let storage = window().navigator().storage();
        spawn_local(async move {
            let answer =
                (!storage.is_undefined()).then(|| if may_ask { storage.persist() } else { storage.persisted() });
            let is_persisted = match answer {
                Some(Ok(promise)) => JsFuture::from(promise).await.is_ok_and(|answer| answer.is_truthy()),
                Some(Err(_)) | None => false,
            };
            this.emit(Update::Persisted(is_persisted));
        });
    }

    fn listen(&self, target: &EventTarget, name: &'static str, handle: fn(&Self, &web_sys::Event)) -> EventListener {
        let weak = Rc::downgrade(&self.0);
        EventListener::new(target, name, move |event| upgrade(&weak).iter().for_each(|this| handle(this, event)))
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        protocol::post(&self.port, &ToWorker::Detach);
        self.dedicated.iter().for_each(Worker::terminate);
    }
}

fn upgrade(weak: &Weak<Shared>) -> Option<Connection> {
    weak.upgrade().map(Connection)
}

fn window() -> Window {
    web_sys::window().expect("a page has a window")
}

/// Connects to a worker. Returns the target of its `error` event, the port, and the worker if it is a dedicated one.
fn spawn(url: &str, in_memory: bool, may_share: bool) -> Result<(EventTarget, MessagePort, Option<Worker>), JsValue> {
    let options = WorkerOptions::new();
    options.set_type(WorkerType::Module);
    if in_memory {
        // A random name prevents other tabs from attaching. In browsers that support `extendedLifetime`, the worker
        // outlives the tab long enough to log out.
        options.set_name(&format!("{IN_MEMORY}-{}", window().crypto().and_then(crate::env::random_from)?));
        Reflect::set(&options, &"extendedLifetime".into(), &JsValue::TRUE)?;
    }
    if may_share && let Ok(worker) = SharedWorker::new_with_worker_options(url, &options) {
        let port = worker.port();
        return Ok((worker.into(), port, None));
    }
    let worker = Worker::new_with_options(url, &options)?;
    let channel = MessageChannel::new()?;
    worker.post_message_with_transfer(&JsValue::NULL, &Array::of1(&channel.port2()))?;
    Ok((worker.clone().into(), channel.port1(), Some(worker)))
}
