//! The event loop's part in the integration with the desktop: signals, links, the tray, discovery and the preferences.

use std::rc::Rc;
use std::sync::Once;
use std::thread;
use std::time::Duration;

use client_core::app::calls::CallSound;
use client_core::app::{Action, Destination, Msg, Page, Question, Theme};
use client_core::link::Link;
use client_core::model::LinkState;
use client_native::net::driver::StartError;

use super::Program;
use crate::argument::LinkArgument;
use crate::signal::{self, Signal};
use crate::sound::{Player, Sound};
use crate::strings;
use crate::{discovery, platform};

/// Maximum interval between searches for clusters on the local network, while the page for choosing a server is shown.
const BROWSE_INTERVAL: Duration = Duration::from_secs(3);

/// Delay in seconds between a change of the preferences and saving them, so that dragging the window does not write the
/// file at every step.
const SAVE_DELAY_S: f64 = 0.5;

impl Program {
    pub(super) fn handle_signal(&mut self, signal: Signal) {
        match signal {
            Signal::Raise(link) => {
                match link {
                    Some(LinkArgument::Cluster(link)) => self.open_link(link),
                    Some(LinkArgument::Place(url)) => self.open_place(&url),
                    None => {}
                }
                self.shell.raise();
            }
            Signal::Open(id) => {
                // The user may click a notification after its conversation has been removed.
                if self.app.borrow().model.conversations.contains_key(&id) {
                    self.handle(Destination::Conversation(id));
                }
                self.shell.raise();
            }
            Signal::SpellerLoaded => self.handle(Msg::Tick),
            Signal::Alarm => self.shell.raise_for_alarm(),
            Signal::NotSaved(error) => self.handle(Action::Notice(strings::file_not_saved(&error))),
            Signal::OpenFile(path) => _ = platform::open_url(path.as_os_str()),
            Signal::Close if self.shell.ui.preferences.borrow().keeps_running => self.shell.close(),
            Signal::Close | Signal::Quit => {
                self.handle(Msg::Quit);
                // The user can quit from the tray while the window is closed, so show the window for the confirmation.
                if matches!(self.app.borrow().question(), Some(Question::Quit(_))) {
                    self.shell.raise();
                }
            }
            Signal::SystemTheme(theme) => self.handle(Msg::SystemTheme(theme)),
            Signal::Found(clusters) => {
                self.shell.ui.clusters.replace(clusters);
                self.is_browsing = false;
            }
        }
        self.posted.borrow_mut().push_back(Msg::Tick);
    }

    /// Opens a link that a second instance of the program has passed to this one. A link to another cluster is refused,
    /// and a working connection is never interrupted.
    fn open_link(&mut self, link: Link) {
        let own = self.app.borrow().model.link.clone();
        if own.pin.is_some() && link.pin.is_none() {
            self.handle(Msg::LinkRefused(strings::LINK_WITHOUT_PIN.to_string()));
        } else if own.pin.is_some() && link.pin != own.pin {
            self.handle(Msg::LinkRefused(StartError::ForeignLink.to_string()));
        } else if own.state != LinkState::Online {
            self.settings.may_replace_pin = false;
            self.handle(Msg::Connect(link.to_string()));
            self.reopen();
        } else if let Some(code) = link.code {
            self.handle(Msg::Code(code));
        }
    }

    fn open_place(&mut self, url: &str) {
        let place = self.app.borrow().linked_place(url);
        match place {
            Some(place) => self.handle(Destination::Link(place)),
            None => self.handle(Action::Notice(strings::PLACE_OF_OTHER_SITE.to_string())),
        }
    }

    /// Updates the tray icon, and starts the background threads that play a sound, watch the system theme and search
    /// the local network, if the state calls for them.
    pub(super) fn sync_desktop(&mut self) {
        let app = self.app.borrow();
        if let Some(tray) = &mut self.tray {
            tray.set_unread(app.unread_total());
        }
        let sound = match app.call_sound() {
            _ if app.is_alarm_sounding() => Some(Sound::Siren),
            Some(CallSound::Ringtone(_)) => Some(Sound::Ringtone),
            Some(CallSound::RingBack) | None => None,
        };
        if self.player.as_ref().map(|player| player.sound) != sound {
            self.player = sound.map(Player::start);
        }
        if app.device.theme == Theme::System {
            static WATCH: Once = Once::new();
            WATCH.call_once(|| {
                _ = thread::spawn(|| platform::watch_theme(|theme| signal::send(Signal::SystemTheme(theme))))
            });
        }
        // Discovery is not authenticated, so a profile that has an account is never offered another cluster.
        if app.page() != Page::Server
            || app.model.account.is_some()
            || app.server_error().is_some_and(|error| !error.is_empty())
        {
            self.shell.ui.clusters.take();
        } else if !self.is_browsing {
            self.is_browsing = true;
            let pause = self.clock.elapsed().min(BROWSE_INTERVAL);
            thread::spawn(move || {
                thread::sleep(pause);
                signal::send(Signal::Found(discovery::browse().unwrap_or_default()));
            });
        }
    }

    /// Starts a timer that saves the preferences, if they have changed and no such timer is pending.
    pub(super) fn save_preferences(&self) {
        let app = self.app.borrow();
        let preferences = Rc::clone(&self.shell.ui.preferences);
        preferences.borrow_mut().open = app.conversation().map(|id| (app.model.me(), id));
        let is_unsaved = self.saved.borrow().as_ref().is_some_and(|saved| *saved != *preferences.borrow());
        if !is_unsaved {
            return;
        }

        self.saved.replace(None);
        let saved = Rc::clone(&self.saved);
        fltk::app::add_timeout3(SAVE_DELAY_S, move |_| {
            let current = preferences.borrow().clone();
            _ = current.save();
            saved.replace(Some(current));
        });
    }
}
