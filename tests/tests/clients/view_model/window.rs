//! A graphical client without pixels: the real view model on the real driver and store.

use std::collections::HashMap;
use std::path::Path;

use client_core::command::{Event, Ticket};
use client_core::link::Link;
use client_core::old_app::chat::RowId;
use client_core::old_app::files::Action;
use client_core::old_app::{App, Cmd, Msg, Purpose, update};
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
    purposes: HashMap<Ticket, Purpose>,
    clock: Clock,
}

impl Window {
    pub(super) fn open(profile: &Path, link: Option<Link>) -> Self {
        let settings = Settings { directory: Some(profile.to_owned()), link, ..Settings::default() };
        let mut window = Self {
            app: App::default(),
            text: String::new(),
            recipient: 0,
            reading: Vec::new(),
            blobs: Outbox::of_profile(profile),
            driver: Driver::start(settings, || ()).unwrap(),
            purposes: HashMap::new(),
            clock: Clock::start(),
        };
        window.wait("the model", |window| window.app.is_started);
        window
    }

    pub(super) fn post(&mut self, msg: Msg) {
        for cmd in update(&mut self.app, msg, self.clock.unix_ms()) {
            match cmd {
                Cmd::Ask(command, purpose) => _ = self.purposes.insert(self.driver.send(command).unwrap(), purpose),
                Cmd::Write { conversation, text } => (self.recipient, self.text) = (conversation, text),
                Cmd::Insert(text) => self.write(&text),
                Cmd::Files(Action::Prepare(source, name)) => self.reading.push((source, name)),
                Cmd::Files(Action::Release(key)) => self.blobs.remove(key),
                _ => {}
            }
        }
    }

    pub(super) fn write(&mut self, text: &str) {
        for key in text.chars() {
            self.text.push(key);
            self.post(Msg::Typed { conversation: self.recipient, text: self.text.clone(), caret: self.text.len() });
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
                    Msg::Answered(self.purposes.remove(&ticket).unwrap(), outcome)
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
        let (model, chat) = (&self.app.model, self.app.chat.as_ref().unwrap());
        let pending = model.outgoing(chat.id).count();
        let rows = chat.last(model).map_or_else(Vec::new, |last| chat.around(model, last, ROWS + pending, 0));
        for &row in &rows {
            if let RowId::Gap { before, .. } = row {
                self.post(Msg::Need { before });
            }
        }
        self.post(Msg::Seen(rows.iter().rev().find_map(|row| row.number()).unwrap_or(0)));
        rows.into_iter().filter_map(|row| self.app.shown(row)?.text()).collect()
    }

    /// Whether a write is on its way.
    pub(super) fn is_sending(&self) -> bool {
        let is_write = |purpose: &Purpose| {
            matches!(
                purpose,
                Purpose::Sending { .. } | Purpose::Editing { .. } | Purpose::Room { .. } | Purpose::ReportFailure
            )
        };
        self.purposes.values().any(is_write) || !self.app.model.outbox.is_empty()
    }

    pub(super) fn quit(mut self) {
        self.post(Msg::Left);
    }
}
