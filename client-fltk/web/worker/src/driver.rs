//! The worker's loop. It does the I/O of the engine and the dialler, as the desktop client's driver thread does.
//!
//! Each turn passes the queued inputs to the engine, commits its changes, and only then sends events to the tabs and
//! bytes to the node. After a failed commit it sends nothing, and replaces the engine by one in [`read_only`] mode.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::rc::Rc;

use client_core::command::{Command, Ticket};
use client_core::dial::{Action, Dialler, ErrorKind, Id, LinkPin};
use client_core::engine::{Engine, Options, Output};
use client_core::link::{Address, Origin};
use client_core::store::{Contents, Storage};
use js_sys::Reflect;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{MessagePort, console};
use wire::codec::Codec;
use wire::time::Millis;

use crate::env::{self, Clock};
use crate::inbox::{Inbox, Input};
use crate::net::{self, Socket};
use crate::protocol::{IN_MEMORY, Stop, ToWorker};
use crate::read_only::{self, Saved};
use crate::store::{Salvaged, Store};
use crate::tabs::Tabs;
use crate::upload::{self, Uploads};

/// Name of the profile's database. Browsers keep one for each origin.
const DATABASE: &str = "samira";

/// The ticket for commands that the driver issues itself. It belongs to tab number 0, which does not exist, so the
/// answers are dropped.
const OWN: Ticket = Ticket(0);

#[wasm_bindgen]
extern "C" {
    /// Ends this worker, whether it is shared or dedicated.
    #[wasm_bindgen(js_name = close)]
    fn close_worker();
}

/// Serves a tab on `port`. The first call in a worker starts its loop.
#[wasm_bindgen]
pub fn start_worker(port: MessagePort) {
    thread_local!(static INBOX: OnceCell<Rc<Inbox>> = const { OnceCell::new() });
    let start = || {
        // Close the worker on a panic. Otherwise it would still answer heartbeats although its loop is gone, and the
        // tabs would never replace it.
        std::panic::set_hook(Box::new(|panic| {
            console::error_1(&panic.to_string().into());
            close_worker();
        }));
        let inbox = Rc::default();
        spawn_local(serve(Rc::clone(&inbox)));
        inbox
    };
    upload::receive_blobs_from(&port);
    INBOX.with(|inbox| inbox.get_or_init(start).push(Input::Attached(port)));
}

/// The worker's main loop. It waits for a tab to attach, runs an engine until that stops, and repeats.
async fn serve(inbox: Rc<Inbox>) {
    let mut tabs = Tabs::default();
    loop {
        while tabs.is_empty() {
            inbox.wait(None).await;
            attach_new_tabs(&inbox, &mut tabs);
        }
        let Err(stop) = run_engines(&inbox, &mut tabs).await;
        tabs.stop(stop);
    }
}

/// Attaches the waiting tabs, and drops all other inputs, which were meant for an engine that has stopped.
fn attach_new_tabs(inbox: &Rc<Inbox>, tabs: &mut Tabs) {
    for input in inbox.take() {
        match input {
            Input::Attached(port) => tabs.attach(port, inbox),
            Input::FromTab(tab, ToWorker::Detach) => tabs.detach(tab),
            // A tab expects an answer to each claim, in order.
            Input::FromTab(tab, ToWorker::Claim(key)) => tabs.claim(tab, key),
            _ => {}
        }
    }
}

/// Runs an engine on the profile. If the storage fails, runs one in read-only mode until a tab attaches, as it does for
/// "Try again" or a reload, and then starts over.
async fn run_engines(inbox: &Rc<Inbox>, tabs: &mut Tabs) -> Result<!, Stop> {
    let mut salvaged = None;
    loop {
        let failure = match open_store().await {
            Ok((store, contents)) => {
                let mut driver = Driver::new(store, contents, inbox, tabs)?;
                let Err(stop) = driver.run().await else { unreachable!("only read-only mode ends without an error") };
                salvaged = driver.salvage();
                stop
            }
            Err(stop) => stop,
        };
        if !failure.is_storage_failure() {
            return Err(failure);
        }

        let (store, mut contents) = Store::open_read_only(DATABASE, salvaged.take()).await.ok_or(failure)?;
        read_only::drop_queued_writes(&mut contents.model);
        attach_new_tabs(inbox, tabs);
        tabs.replace_engine(Some(failure));
        let mut driver = Driver::new(store, contents, inbox, tabs)?;
        driver.run().await?;
        salvaged = driver.salvage();

        // The new tabs have sent nothing to the previous engine, so they are not told of its end.
        tabs.replace_engine(None);
        attach_new_tabs(inbox, tabs);
    }
}

async fn open_store() -> Result<(Store, Contents), Stop> {
    let name = Reflect::get(&env::scope(), &"name".into()).ok().and_then(|name| name.as_string());
    if name.is_some_and(|name| name.starts_with(IN_MEMORY)) {
        Ok(Store::in_memory(DATABASE).await)
    } else {
        Store::open(DATABASE).await
    }
}

struct Driver<'a> {
    engine: Engine,
    dialler: Dialler,
    store: Store,
    saved: Saved,
    clock: Clock,
    is_https: bool,
    sockets: HashMap<Id, Socket>,
    uploads: Uploads,
    /// Running probes hold a weak reference to this value, and report nothing once it is dropped. This is needed
    /// because the next engine's dialler reuses their ids.
    alive: Rc<()>,
    inbox: &'a Rc<Inbox>,
    tabs: &'a mut Tabs,
}

impl<'a> Driver<'a> {
    fn new(store: Store, contents: Contents, inbox: &'a Rc<Inbox>, tabs: &'a mut Tabs) -> Result<Self, Stop> {
        let Contents { identity, addresses, model } = contents;
        let Origin { is_https, address } = env::scope().location().origin().parse().map_err(|_| Stop::NoWorker)?;
        let options = Options {
            codec: Codec::Samira2,
            device_name: env::device_name(),
            plaintext_any: false,
            in_browser: true,
            addresses: vec![address],
            incarnation: env::random(),
        };
        let mut clock = Clock::default();
        let engine = Engine::new(options, identity, &addresses, model, clock.now());
        let dialler = Dialler::new(LinkPin::Same, "");
        let sockets = HashMap::new();
        let uploads = Uploads::new(&engine, matches!(store, Store::IndexedDb(_)));
        let saved = Saved::of(&engine);
        Ok(Self { engine, dialler, store, saved, clock, is_https, sockets, uploads, alive: Rc::new(()), inbox, tabs })
    }

    /// Runs the engine until it stops, or until a tab wants to attach in read-only mode.
    async fn run(&mut self) -> Result<(), Stop> {
        while !(self.store.is_read_only() && self.inbox.has_new_tab()) {
            self.turn().await?;
            let deadline = Millis::earlier(self.engine.deadline(), self.dialler.poll_timeout(&self.engine));
            let now = self.clock.now().monotonic;
            // Wait one extra millisecond, so that the deadline has certainly passed when the timer fires.
            self.inbox.wait(deadline.map(|at| u32::try_from(at.since(now) + 1).unwrap_or(u32::MAX >> 1))).await;
        }
        Ok(())
    }

    /// Ends the engine, and returns what read-only mode needs of it; `None` on a shared computer.
    fn salvage(self) -> Option<Salvaged> {
        let epoch = self.store.epoch()?;
        Some(Salvaged { epoch, contents: self.saved.salvage(&self.engine) })
    }

    /// Does everything that is possible without waiting for the network or a tab.
    async fn turn(&mut self) -> Result<(), Stop> {
        // Attach new tabs before handling other inputs, so that they are told if this turn fails.
        let (attached, others): (Vec<_>, _) =
            self.inbox.take().into_iter().partition(|input| matches!(input, Input::Attached(_)));
        for input in attached.into_iter().chain(others) {
            self.handle(input);
            self.engine.read_pages(&self.store).await?;
        }
        if self.tabs.wants_model() {
            self.dialler.reset_backoff(&mut self.engine);
            self.engine.catch_up();
        }
        let now = self.clock.now();
        self.engine.tick(now);
        self.finish().await?;
        // Use the time from before the commit. A reply may have arrived in the inbox during the commit, and must not be
        // treated as late.
        self.dialler.handle_timeout(&mut self.engine, now);
        self.start_actions();
        // Commit again, because the dialler may have changed the link state or failed some commands.
        self.finish().await
    }

    fn handle(&mut self, input: Input) {
        let engine = &mut self.engine;
        let now = self.clock.now();
        match input {
            Input::Attached(port) => self.tabs.attach(port, self.inbox),
            Input::FromTab(tab, message) => self.handle_message(tab, message),
            Input::Fetched(id, body) => self.dialler.handle_fetched(engine, id, body, now),
            Input::Connected(id) => self.dialler.handle_connected(engine, id, self.is_https, None, now),
            Input::Received(id, mut bytes) => self.dialler.handle_received(engine, id, &mut bytes, now),
            Input::Uploading(attempt, position) => engine.upload_progressed(attempt, position),
            Input::Uploaded(attempt, outcome) => engine.upload_ended(attempt, outcome),
            Input::Closed(id) => {
                self.dialler.handle_error(engine, id, ErrorKind::Network, "the connection was closed", now);
            }
        }
    }

    fn handle_message(&mut self, tab: u32, message: ToWorker) {
        match message {
            // The tab has sent this before it learnt of the failure, and has answered it itself by now.
            ToWorker::Command(_, command) if self.store.is_read_only() && !read_only::allows(&command) => {}
            ToWorker::Command(ticket, command) => {
                if let Some((ticket, command)) = self.tabs.translate(tab, ticket, command) {
                    self.command(ticket, command);
                }
            }
            ToWorker::Ping { received_bytes } => self.tabs.acknowledge(tab, received_bytes),
            ToWorker::Claim(key) => self.tabs.claim(tab, key),
            ToWorker::Wake => {
                self.tabs.activate(tab);
                self.merge_views();
                self.command(OWN, Command::ConnectNow);
            }
            ToWorker::Detach => {
                self.tabs.detach(tab);
                self.merge_views();
                // The browser may end the worker at any moment now.
                self.engine.flush_receipts();
                if matches!(self.store, Store::Memory(_)) {
                    self.command(OWN, Command::LogOut);
                }
            }
        }
    }

    fn merge_views(&mut self) {
        self.command(OWN, self.tabs.view());
        self.command(OWN, self.tabs.watch());
    }

    fn command(&mut self, ticket: Ticket, command: Command) {
        self.dialler.handle_command(&mut self.engine, &command);
        self.engine.command(ticket, command, self.clock.now());
    }

    fn start_actions(&mut self) {
        let is_https = self.is_https;
        let origin = |address: Address| Origin { is_https, address };
        while let Some(action) = self.dialler.poll_action(&mut self.engine, self.clock.now(), env::random) {
            match action {
                Action::Fetch(id, address) => net::probe(id, &origin(address), self.inbox, Rc::downgrade(&self.alive)),
                Action::Connect { id, target, .. } => match Socket::open(id, &origin(target), self.inbox) {
                    Ok(socket) => _ = self.sockets.insert(id, socket),
                    Err(_) => self.inbox.push(Input::Closed(id)),
                },
                Action::Close(id) => _ = self.sockets.remove(&id),
                Action::Resolve(_) | Action::Send(..) => unreachable!("the dialler of a browser probes by fetching"),
            }
        }
    }

    /// Commits, hands out the events, and sends the bytes, in this order.
    async fn finish(&mut self) -> Result<(), Stop> {
        self.engine.read_pages(&self.store).await?;
        if self.store.is_read_only() {
            self.engine.keep_saved_token(&self.saved.identity);
        }
        let batch = self.engine.poll_batch(self.clock.now());
        if matches!(self.store, Store::IndexedDb(_)) {
            crate::upload::evict_previews(batch.deltas);
        }
        self.store.persist(batch).await?;
        if !self.store.is_read_only() {
            self.saved = Saved::of(&self.engine);
        }
        let Output { events, bytes } = self.engine.persisted(self.clock.now());
        self.uploads.follow(&self.engine, self.inbox);
        events.into_iter().for_each(|event| self.tabs.forward(event));
        self.tabs.send_model(|| self.engine.first_event());
        if let Some(socket) = self.dialler.connection().and_then(|id| self.sockets.get(&id))
            && !bytes.is_empty()
        {
            self.store.check_epoch().await?;
            socket.send(&bytes);
        }
        Ok(())
    }
}
