//! The tabs that share the engine.
//!
//! All of them get the changes of the model, and each gets the answers to its own commands. The engine has one
//! conversation in view and one list of watched users, so the tabs' subscriptions are merged.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use client_core::command::{Command, Event, Ticket};
use gloo_events::EventListener;
use web_sys::MessagePort;

use crate::inbox::{Inbox, Input};
use crate::protocol::{self, Stop, ToPage, ToWorker};

/// Maximum number of bytes of changes that a tab may leave unacknowledged. Beyond this, a frozen or crashed tab is sent
/// no more changes, and it gets a whole new model if it responds again.
const BACKLOG_BYTES_MAX: u64 = 4 << 20;

/// Number of low bits of an engine's ticket that hold the tab's own ticket. The bits above them hold the tab's number.
const TICKET_BITS: u32 = 40;

/// Number of claimed keys that are remembered. A tab that was suspended while more were claimed may repeat an alert.
const CLAIMS_KEPT: usize = 1024;

/// The attached tabs, starting with the one that the user activated most recently.
#[derive(Default)]
pub(crate) struct Tabs {
    tabs: Vec<Tab>,
    last_number: u32,
    /// Keys that a tab has claimed, the newest first.
    claimed: VecDeque<u64>,
}

struct Tab {
    number: u32,
    port: MessagePort,
    feed: Feed,
    sent_bytes: u64,
    view: Option<u64>,
    watched: Vec<u64>,
    _listener: EventListener,
}

/// Which updates of the model a tab is currently sent.
#[derive(Clone, Copy, PartialEq)]
enum Feed {
    /// The tab gets the whole model at the end of this turn.
    Model,
    /// The tab gets each change, until its `sent_bytes` exceeds `bytes_max`.
    Changes { bytes_max: u64 },
    /// The tab has fallen behind, and gets no changes until it has acknowledged everything that it was sent.
    Paused,
}

impl Tabs {
    pub(crate) fn attach(&mut self, port: MessagePort, inbox: &Rc<Inbox>) {
        self.last_number += 1;
        let number = self.last_number;
        let inbox = Rc::clone(inbox);
        let reply_port = port.clone();
        let listener = EventListener::new(&port, "message", move |event| {
            let Some((message, _)) = protocol::receive(event) else { return };
            // Answer heartbeats here and not in the worker's loop, where a slow disk would make the worker look dead.
            if let ToWorker::Ping { .. } = message {
                protocol::post(&reply_port, &ToPage::Pong);
            }
            inbox.push(Input::FromTab(number, message));
        });
        port.start();
        let (view, watched) = Default::default();
        self.tabs.push(Tab { number, port, feed: Feed::Model, sent_bytes: 0, view, watched, _listener: listener });
    }

    pub(crate) fn detach(&mut self, number: u32) {
        self.tabs.retain(|tab| tab.number != number);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.tabs.is_empty()
    }

    /// Moves a tab to the front, so that its open conversation and watched users take priority over those of other
    /// tabs.
    pub(crate) fn activate(&mut self, number: u32) {
        if let Some(at) = self.tabs.iter().position(|tab| tab.number == number) {
            let tab = self.tabs.remove(at);
            self.tabs.insert(0, tab);
        }
    }

    fn tab(&mut self, number: u32) -> Option<&mut Tab> {
        self.tabs.iter_mut().find(|tab| tab.number == number)
    }

    pub(crate) fn acknowledge(&mut self, number: u32, received_bytes: u64) {
        let Some(tab) = self.tab(number) else { return };
        match &mut tab.feed {
            Feed::Changes { bytes_max } => *bytes_max = (received_bytes + BACKLOG_BYTES_MAX).max(*bytes_max),
            Feed::Paused if received_bytes == tab.sent_bytes => tab.feed = Feed::Model,
            Feed::Paused | Feed::Model => {}
        }
    }

    /// Tells a tab whether it is the first to claim this key.
    pub(crate) fn claim(&mut self, number: u32, key: u64) {
        let is_first = !self.claimed.contains(&key);
        let Some(tab) = self.tab(number) else { return };
        tab.post(&ToPage::Claimed(is_first));
        if is_first {
            self.claimed.push_front(key);
            self.claimed.truncate(CLAIMS_KEPT);
        }
    }

    /// Translates a tab's command for the engine; `None` if the tab is no longer attached.
    pub(crate) fn translate(&mut self, number: u32, ticket: Ticket, command: Command) -> Option<(Ticket, Command)> {
        let tab = self.tab(number)?;
        let command = match command {
            Command::View(view) => {
                tab.view = view;
                self.view()
            }
            Command::Watch(users) => {
                tab.watched = users;
                self.watch()
            }
            command => command,
        };
        Some((Ticket(u64::from(number) << TICKET_BITS | ticket.0), command))
    }

    /// Returns the command that tells the engine which conversation is on screen: that of the most recently activated
    /// tab that has one open.
    pub(crate) fn view(&self) -> Command {
        Command::View(self.tabs.iter().find_map(|tab| tab.view))
    }

    /// Returns the command that subscribes to the presence of all users whom any tab watches. If there are too many,
    /// the engine drops those of the least recently activated tabs.
    pub(crate) fn watch(&self) -> Command {
        let mut seen = BTreeSet::new();
        Command::Watch(
            self.tabs.iter().flat_map(|tab| &tab.watched).copied().filter(|&user| seen.insert(user)).collect(),
        )
    }

    /// Sends an event to the tabs that it concerns.
    pub(crate) fn forward(&mut self, mut event: Event) {
        if let Event::Queued { ticket, .. } | Event::Answer { ticket, .. } = &mut event {
            let number = (ticket.0 >> TICKET_BITS) as u32;
            ticket.0 &= (1 << TICKET_BITS) - 1;
            if let Some(tab) = self.tab(number) {
                tab.post(&ToPage::Event(event));
            }
            return;
        }
        let message = ToPage::Event(event);
        for tab in &mut self.tabs {
            match tab.feed {
                Feed::Changes { bytes_max } if tab.sent_bytes > bytes_max => tab.feed = Feed::Paused,
                Feed::Changes { .. } => tab.post(&message),
                Feed::Model | Feed::Paused => {}
            }
        }
    }

    /// Whether a tab waits for the model.
    pub(crate) fn wants_model(&self) -> bool {
        self.tabs.iter().any(|tab| tab.feed == Feed::Model)
    }

    /// Sends the model to the tabs that are waiting for it. Call this after forwarding a turn's events, because the
    /// model already includes their changes.
    pub(crate) fn send_model(&mut self, model: impl Fn() -> Event) {
        for tab in self.tabs.iter_mut().filter(|tab| tab.feed == Feed::Model) {
            tab.post(&ToPage::Event(model()));
            tab.feed = Feed::Changes { bytes_max: tab.sent_bytes + BACKLOG_BYTES_MAX };
        }
    }

    /// Tells all tabs that another engine takes over, which is in read-only mode if a storage failure is given.
    pub(crate) fn replace_engine(&mut self, read_only: Option<Stop>) {
        for tab in &mut self.tabs {
            tab.post(&ToPage::Replaced { read_only });
            tab.feed = Feed::Model;
        }
    }

    /// Tells all tabs that the engine has stopped, and detaches them.
    pub(crate) fn stop(&mut self, stop: Stop) {
        self.tabs.drain(..).for_each(|mut tab| tab.post(&ToPage::Stopped(stop)));
    }
}

impl Tab {
    fn post(&mut self, message: &ToPage) {
        self.sent_bytes += protocol::post(&self.port, message);
    }
}
