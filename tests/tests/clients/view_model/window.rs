//! A graphical client without pixels: the real view model on the real driver and store.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use client_core::app::chat::{self, RowId};
use client_core::app::{App, Cmd, Msg, RequestId, Task, composer};
use client_core::command::{Command, Event, Ticket};
use client_core::link::Link;
use client_native::env::Clock;
use client_native::net::driver::{Driver, Settings};
use client_native::net::files::Outbox;
use harness::wait_until;

/// Rows that fit into the window.
const ROWS: usize = 8;

pub(super) struct Window {
    pub(super) app: App,
    /// Text in the composer.
    pub(super) text: String,
    /// Conversation that the composer is bound to.
    pub(super) recipient: u64,
    /// Sources and names of the files that are being read.
    pub(super) reading: Vec<(u64, String)>,
    pub(super) blobs: Outbox,
    driver: Driver,
    requests: HashMap<Ticket, RequestId>,
    /// The tickets of the writes that are not answered yet.
    writes: HashSet<Ticket>,
    clock: Clock,
}

impl Window {
    pub(super) fn open(profile: &Path, link: Option<Link>) -> Self {
        let settings = Settings { directory: Some(profile.to_owned()), link, ..Settings::default() };
        let mut window = Self {
            app: App::new(|| Ok(client_native::env::secret()?)),
            text: String::new(),
            recipient: 0,
            reading: Vec::new(),
            blobs: Outbox::of_profile(profile),
            driver: Driver::start(settings, || ()).unwrap(),
            requests: HashMap::new(),
            writes: HashSet::new(),
            clock: Clock::start(),
        };
        window.wait("the model", |window| window.app.is_started());
        window
    }

    pub(super) fn post(&mut self, msg: impl Into<Msg>) {
        for cmd in self.app.update(msg, self.clock.unix_ms()) {
            match cmd {
                Cmd::Ask(command, id) => self.ask(command, id),
                Cmd::Write { conversation, text } => {
                    self.recipient = conversation;
                    self.text = text;
                }
                Cmd::Insert(text) => self.write(&text),
                Cmd::Files(Task::Prepare(source, name)) => self.reading.push((source, name)),
                Cmd::Files(Task::Release(key)) => self.blobs.remove(key),
                _ => {}
            }
        }
    }

    fn ask(&mut self, command: Command, id: RequestId) {
        let is_write = matches!(command, Command::Write(_));
        let ticket = self.driver.send(command).unwrap();
        self.requests.insert(ticket, id);
        self.writes.extend(is_write.then_some(ticket));
    }

    pub(super) fn write(&mut self, text: &str) {
        for key in text.chars() {
            self.text.push(key);
            self.post(composer::Input::Typed {
                conversation: self.recipient,
                text: self.text.clone(),
                caret: self.text.len(),
            });
        }
    }

    /// Handles up to `count` events of the driver.
    pub(super) fn handle_events(&mut self, count: usize) {
        for _ in 0..count {
            let msg = match self.driver.try_event() {
                None => return,
                Some(Event::Model(model)) => Msg::Started(model),
                Some(Event::Changed(deltas)) => Msg::Changed(deltas),
                Some(Event::Answer { ticket, outcome }) => {
                    self.writes.remove(&ticket);
                    Msg::Answered(self.requests.remove(&ticket).unwrap(), outcome)
                }
                Some(Event::Queued { .. }) => continue,
                Some(Event::Broken(why)) => panic!("{why}"),
            };
            self.post(msg);
        }
    }

    pub(super) fn wait(&mut self, what: &str, mut holds: impl FnMut(&mut Self) -> bool) {
        wait_until(what, || {
            self.handle_events(usize::MAX);
            holds(self)
        });
    }

    /// Texts at the end of the open conversation. Like both views, it asks for a gap there and reports what was seen.
    pub(super) fn look(&mut self) -> Vec<String> {
        let model = &self.app.model;
        let chat = self.app.chat().unwrap().chat;
        let pending = model.outgoing(chat.id).count();
        let rows = chat.last(model).map_or_else(Vec::new, |last| chat.around(model, last, ROWS + pending, 0));
        for &row in &rows {
            if let RowId::Gap { before, .. } = row {
                self.post(chat::Input::Need { before });
            }
        }
        self.post(chat::Input::Seen(rows.iter().rev().find_map(|row| row.number()).unwrap_or(0)));
        rows.into_iter().filter_map(|row| self.app.chat()?.shown(row)?.text()).collect()
    }

    /// Whether a write is on its way.
    pub(super) fn is_sending(&self) -> bool {
        !self.writes.is_empty() || !self.app.model.outbox.is_empty()
    }

    pub(super) fn quit(mut self) {
        self.post(composer::Input::Left);
    }
}
