//! A test device: drives the client library and builds a model from its events, as the GUI does.

use std::collections::HashMap;
use std::fmt;
use std::path::Path;
use std::time::Duration;

use client_core::command::{Answer, Command, Event, Failure, Password, Ticket};
use client_core::limits::TAIL_MESSAGES;
use client_core::link::Link;
use client_core::model::{Conversation, Delta, LinkState, Model, Outgoing, WriteState};
use client_native::net::driver::{Driver, SendError, Settings};
use wire::v2::call::OwnedSignal;

use crate::cluster::Node;
use crate::{WAIT_TIMEOUT, now, wait_for};

/// Longest wait for an event before a loop checks its deadline again.
const POLL_TIMEOUT: Duration = Duration::from_millis(50);

/// A device, running or not.
pub struct Device {
    settings: Settings,
    driver: Option<Driver>,
    /// The model that a window would show.
    pub model: Model,
    /// Every message received since this value was made, in the order of arrival: conversation, number and text.
    pub received: Vec<(u64, u64, String)>,
    /// Every signal of a call received since this value was made, in the order of arrival.
    pub signals: Vec<OwnedSignal>,
    /// Number of commands without an answer. Those that ended with the driver do not count.
    open: usize,
    answers: HashMap<Ticket, Result<Answer, Failure>>,
}

/// Debug output of a conversation without its messages.
struct ConversationSummary<'m>(&'m Conversation);

impl fmt::Debug for ConversationSummary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Conversation {
            id,
            members,
            last_number,
            cleared,
            backlog,
            received,
            read_here,
            spans,
            unheld,
            announced,
            ..
        } = self.0;
        f.debug_struct("Conversation")
            .field("id", id)
            .field("members", members)
            .field("last_number", last_number)
            .field("cleared", cleared)
            .field("backlog", backlog)
            .field("received", received)
            .field("read_here", read_here)
            .field("spans", spans)
            .field("unheld", unheld)
            .field("announced", announced)
            .finish_non_exhaustive()
    }
}

/// The client link that this node reports.
///
/// # Panics
/// When the node does not answer.
pub fn link(node: &Node) -> Link {
    let status = node.admin("status").expect("a serving node answers");
    status["client_link"].as_str().expect("a link is text").parse().expect("a printed link is understood")
}

impl Device {
    /// Starts a device with a profile in `directory`, which is created if it is missing.
    ///
    /// # Panics
    /// When the driver does not start.
    pub fn start(directory: &Path, link: Link) -> Self {
        let directory = Some(directory.to_owned());
        let settings = Settings { directory, link: Some(link), ..Settings::default() };
        let (model, received, answers) = (Model::default(), Vec::new(), HashMap::new());
        let mut device = Self { settings, driver: None, model, received, signals: Vec::new(), open: 0, answers };
        device.resume();
        // From now on the profile holds the link.
        device.settings.link = None;
        device
    }

    /// Starts a device with a new profile in `directory`, and makes an account through `node`.
    ///
    /// # Panics
    /// As [`Device::start`] and [`Device::sign_up`].
    pub fn signed_up(directory: &Path, node: &Node, name: &str) -> Self {
        let mut device = Self::start(directory, link(node));
        device.sign_up(name);
        device
    }

    /// Signs up like [`Device::signed_up`], with the profile [`crate::cluster::Cluster::profile`] of the user's name.
    pub fn new_user(node: &Node, name: &str) -> Self {
        Self::signed_up(&node.dir.with_file_name(name), node, name)
    }

    /// Stops the driver abruptly. Pending commands are never answered.
    pub fn cut(&mut self) {
        self.driver = None;
        self.open = 0;
        self.answers.clear();
    }

    /// Starts the driver again. The model is read from the profile.
    ///
    /// # Panics
    /// When the driver runs already, or does not start.
    pub fn resume(&mut self) {
        assert!(self.driver.is_none(), "it runs already");
        let driver = Driver::start(self.settings.clone(), || ()).expect("the profile can be used");
        let Some(Event::Model(model)) = driver.wait_event(WAIT_TIMEOUT) else { panic!("the first event is the model") };
        self.model = *model;
        self.driver = Some(driver);
    }

    /// Sends a command to the driver. The answer arrives as a later event.
    ///
    /// # Panics
    /// When the driver has ended, or too many commands wait for answers.
    pub fn send(&mut self, command: Command) -> Ticket {
        let ticket = match self.driver().send(command) {
            Ok(ticket) => ticket,
            Err(error @ (SendError::Busy | SendError::Ended)) => panic!("{error}"),
        };
        self.open += 1;
        ticket
    }

    /// Number of commands without an answer.
    pub fn open(&self) -> usize {
        self.open
    }

    /// Waits briefly for an event, then applies all pending events. Returns false if there were none.
    ///
    /// # Panics
    /// When the driver has ended, for example because its disk fails.
    pub fn turn(&mut self) -> bool {
        let Some(note) = self.driver().wait_event(POLL_TIMEOUT) else { return false };
        self.fold(note);
        self.take();
        true
    }

    /// Applies all pending events without waiting.
    ///
    /// # Panics
    /// As [`Device::turn`].
    pub fn take(&mut self) {
        while let Some(note) = self.driver().try_event() {
            self.fold(note);
        }
    }

    /// Takes the answer to a command, once it has come.
    pub fn answer(&mut self, ticket: Ticket) -> Option<Result<Answer, Failure>> {
        self.answers.remove(&ticket)
    }

    /// Takes all answers that have come and were not taken yet.
    pub fn answers(&mut self) -> impl Iterator<Item = (Ticket, Result<Answer, Failure>)> {
        self.answers.drain()
    }

    /// Sends a command and waits for the answer.
    ///
    /// # Errors
    /// The failure with which the driver answers.
    ///
    /// # Panics
    /// When no answer comes in time.
    pub fn ask(&mut self, command: Command) -> Result<Answer, Failure> {
        let what = format!("the answer to {command:?}");
        let ticket = self.send(command);
        wait_for(&what, || {
            self.turn();
            self.answer(ticket)
        })
    }

    /// Sends a command, retrying while the device is offline, and returns the answer.
    ///
    /// # Panics
    /// When the command is refused, or the device is still offline after [`WAIT_TIMEOUT`].
    pub fn ask_retrying(&mut self, command: &Command) -> Answer {
        let deadline = now() + WAIT_TIMEOUT;
        loop {
            match self.ask(command.clone()) {
                Ok(answer) => return answer,
                Err(Failure::Offline(_)) if now() < deadline => {
                    self.turn();
                }
                Err(failure) => panic!("{command:?}: {failure}"),
            }
        }
    }

    /// Creates the account `name` and waits until the device is synchronised.
    ///
    /// # Panics
    /// When the sign-up is refused.
    pub fn sign_up(&mut self, name: &str) {
        let password = Password::of(&format!("the password of {name}"));
        self.ask_retrying(&Command::SignUp {
            username: name.into(),
            nickname: String::new(),
            password,
            invitation: None,
        });
        self.wait_synced();
    }

    /// Logs in as `name` and waits until the device is synchronised.
    ///
    /// # Panics
    /// When the login is refused.
    pub fn log_in(&mut self, name: &str) {
        self.ask_retrying(&Command::LogIn {
            username: name.into(),
            password: Password::of(&format!("the password of {name}")),
        });
        self.wait_synced();
    }

    /// Applies events until a condition on the model holds. `what` names it in the panic message.
    ///
    /// # Panics
    /// When the condition does not hold in time.
    pub fn wait(&mut self, what: &str, mut holds: impl FnMut(&Model) -> bool) {
        let deadline = now() + WAIT_TIMEOUT;
        while !holds(&self.model) {
            assert!(
                now() < deadline,
                "timed out after {WAIT_TIMEOUT:?} waiting for {what}; the link: {:?}",
                self.model.link
            );
            self.turn();
        }
    }

    /// Applies events until the device is online and synchronised.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn wait_synced(&mut self) {
        self.wait("a device to be synchronised", |model| {
            model.link.state == LinkState::Online && model.synced && !model.link.stale
        });
    }

    /// Applies events until all writes and receipts of this device are stored.
    ///
    /// # Panics
    /// When a write is refused, or not stored in time.
    pub fn wait_written(&mut self) {
        self.wait_synced();
        let deadline = now() + WAIT_TIMEOUT;
        loop {
            // A message that waits behind unread ones comes back together with those.
            let unwritten = |state: &WriteState| !matches!(state, WriteState::Stored { .. });
            let waiting: Vec<_> = self.model.outbox.values().filter(|one| unwritten(&one.state)).collect();
            let refused = waiting.iter().find(|one| matches!(one.state, WriteState::Refused(_)));
            assert!(refused.is_none(), "refused: {refused:?}");
            let receipts: Vec<_> = self.model.receipts_due().collect();
            if waiting.is_empty() && receipts.is_empty() {
                return;
            }
            assert!(
                now() < deadline,
                "timed out after {WAIT_TIMEOUT:?} waiting for {waiting:?} and the receipts {receipts:?}"
            );
            self.turn();
        }
    }

    /// Fetches unread messages until no conversation has a backlog.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn catch_up(&mut self) {
        self.wait_synced();
        let behind = |model: &Model| model.conversations.values().find(|one| one.has_backlog()).map(|one| one.id);
        let deadline = now() + WAIT_TIMEOUT;
        while let Some(conversation) = behind(&self.model) {
            assert!(now() < deadline, "conversation {conversation} still has a backlog");
            self.ask_retrying(&Command::Next { conversation });
        }
    }

    /// Applies events until every message of this device has come back from the cluster, or is known to be deleted.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn wait_outbox_empty(&mut self) {
        let deadline = now() + WAIT_TIMEOUT;
        while !self.model.outbox.is_empty() && now() < deadline {
            self.turn();
        }
        let conversation = |one: &Outgoing| match one.state {
            WriteState::Stored { conversation, .. } => self.model.conversations.get(&conversation),
            _ => None,
        };
        let left: Vec<_> =
            self.model.outbox.values().map(|one| (one, conversation(one).map(ConversationSummary))).collect();
        assert!(left.is_empty(), "stored, and never seen again, at cursor {}: {left:?}", self.model.cursor);
    }

    /// Loads older messages until every conversation holds its newest [`TAIL_MESSAGES`], or all messages if `all` is
    /// true.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn read_back(&mut self, all: bool) {
        let conversations: Vec<_> = self.model.conversations.keys().copied().collect();
        let deadline = now() + WAIT_TIMEOUT;
        for conversation in conversations {
            loop {
                let found = &self.model.conversations[&conversation];
                let tail = found.last_number.saturating_sub(TAIL_MESSAGES as u64);
                let first = found.cleared.max(if all { 0 } else { tail }) + 1;
                // All messages from this number on are held.
                let mut before = found.last_number + 1;
                while before > first && found.spans.covers(before - 1, before - 1) {
                    before -= 1;
                }
                if before <= first {
                    break;
                }
                assert!(now() < deadline, "history does not fill conversation {conversation}");
                self.ask_retrying(&Command::History { conversation, before, limit: TAIL_MESSAGES as u64 });
            }
        }
    }

    fn driver(&self) -> &Driver {
        self.driver.as_ref().expect("it runs")
    }

    fn fold(&mut self, note: Event) {
        match note {
            Event::Model(_) => panic!("the model comes once"),
            Event::Changed(deltas) => {
                for delta in &deltas {
                    match delta {
                        Delta::Message { conversation, message, .. } => {
                            self.received.push((*conversation, message.number, message.text.0.clone()));
                        }
                        Delta::Signal(signal) => self.signals.push((**signal).clone()),
                        _ => {}
                    }
                }
                self.model.apply_all(&deltas);
            }
            Event::Answer { ticket, outcome } => {
                self.open -= 1;
                self.answers.insert(ticket, outcome);
            }
            Event::Queued { .. } => {}
            Event::Broken(why) => panic!("the driver has ended: {why}"),
        }
    }
}
