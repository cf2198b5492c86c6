//! Connects the view model of this tab with the engine in the worker: events become inputs, and commands are sent.

use std::collections::HashMap;

use client_core::app::{
    Action, App, Cmd, Languages, Msg, Outcome, Page, Preferences, RandomnessError, RequestId, Theme, login,
};
use client_core::command::{Command, Event, Ticket};
use client_core::emoji::SkinTone;
use client_core::link::Link;
use client_core::secret::Secret;
use web_sys::SharedWorker;
use web_worker::{Connection, Stop, Update};

use crate::browser::certificate::Certificate;
use crate::browser::{self, listen, preferences, session_storage};
use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets;

/// The `sessionStorage` key of the state that a single sign-on needs when the user returns from the identity provider.
const SIGN_IN: &str = "sign-in";

/// The browser-specific state of the engine, which the shared view model does not have.
#[derive(Clone, Copy)]
pub(crate) struct Session {
    pub(crate) certificate: RwSignal<Certificate>,
    /// Why the engine has stopped, if it has.
    pub(crate) stop: RwSignal<Option<Stop>>,
    /// The storage failure because of which the engine is in read-only mode, if it is.
    pub(crate) read_only: RwSignal<Option<Stop>>,
    /// True if the browser has promised not to evict the profile.
    pub(crate) is_persistent: RwSignal<bool>,
    /// True if the login is for a shared computer, and stores nothing.
    pub(crate) is_shared: RwSignal<bool>,
    /// True from the choice of a language until the drafts are stored.
    wants_reload: RwSignal<bool>,
    connection: StoredValue<Option<Connection>, LocalStorage>,
    /// The commands that the connection has yet to answer.
    requests: StoredValue<HashMap<Ticket, Requester>, LocalStorage>,
}

/// Who gets the answer to a command.
enum Requester {
    ViewModel(RequestId),
    View(Box<dyn FnOnce(Outcome)>),
}

/// Creates the view model, and connects to the worker.
pub(crate) fn start(
    worker_url: &str,
    worker: Option<SharedWorker>,
    certificate: Certificate,
    languages: Languages,
) -> (Ui, Session) {
    let session = Session {
        certificate: RwSignal::new(certificate),
        stop: RwSignal::new(None),
        read_only: RwSignal::new(None),
        is_persistent: RwSignal::new(false),
        is_shared: RwSignal::new(false),
        wants_reload: RwSignal::new(false),
        connection: StoredValue::new_local(None),
        requests: StoredValue::new_local(HashMap::new()),
    };
    let mut app = App::new(secret);
    app.device.languages = languages;
    app.device.theme = saved_theme();
    app.device.notifications = saved_notifications();
    let skin_tone = preferences::get(preferences::SKIN_TONE).and_then(|index| index.parse().ok());
    app.device.skin_tone = skin_tone.map(SkinTone::from_index).unwrap_or_default();
    app.server = window().location().host().unwrap_or_default();
    app.device.page_url = window().location().origin().ok().map(|origin| origin + "/");
    app.device.has_webrtc = true;
    let ui = Ui::new(app, move |ui, cmd| session.perform(ui, cmd));
    ui.post(browser::history::restored());
    browser::calls::attach_media(ui);
    let may_share = certificate == Certificate::Unknown;
    let connection = Connection::start(worker_url, worker, may_share, move |update| session.handle(ui, update));
    browser::certificate::watch(ui, session.certificate);
    session.connection.set_value(Some(connection));
    preferences::on_change(preferences::THEME, move || ui.post(Msg::Theme(saved_theme())));
    preferences::on_change(preferences::NOTIFICATION_STYLE, move || {
        ui.post(Action::SetNotifications(saved_notifications()))
    });
    browser::language::reload_on_request(ui, session.wants_reload, session.is_shared);
    open_links(ui, session);
    (ui, session)
}

/// The theme that the user has chosen, or else the system's. `main.js` follows the same rule.
fn saved_theme() -> Theme {
    preferences::get(preferences::THEME).map_or(Theme::System, |name| Theme::named(&name))
}

fn saved_notifications() -> Preferences {
    Preferences::from_words(&preferences::get(preferences::NOTIFICATION_STYLE).unwrap_or_default())
}

impl Session {
    pub(crate) fn connection(self) -> Connection {
        self.connection.get_value().expect("`start` has set it")
    }

    /// Chooses whether the next login or restart is for a shared computer.
    pub(crate) fn set_shared(self, is_shared: bool) {
        self.is_shared.set(is_shared);
        self.connection().set_shared_computer(is_shared);
    }

    /// Sends a command for a view that the view model knows nothing of, and passes its outcome to `handle`.
    pub(crate) fn ask(self, command: Command, handle: impl FnOnce(Outcome) + 'static) {
        self.send(command, Requester::View(Box::new(handle)));
    }

    fn send(self, command: Command, requester: Requester) {
        let ticket = self.connection().send(command);
        self.requests.write_value().insert(ticket, requester);
    }

    /// Starts the engine again after a stop or a storage failure.
    pub(crate) fn restart(self) {
        self.connection().restart();
    }

    fn handle(self, ui: Ui, update: Update) {
        match update {
            Update::Event(Event::Model(model)) => {
                self.stop.set(None);
                ui.post(Msg::Started(model));
            }
            Update::Event(Event::Changed(deltas)) => ui.post(Msg::Changed(deltas)),
            Update::Event(Event::Answer { ticket, outcome }) => {
                let requester = self.requests.write_value().remove(&ticket);
                match requester {
                    Some(Requester::ViewModel(request)) => ui.post(Msg::Answered(request, outcome)),
                    Some(Requester::View(handle)) => handle(outcome),
                    None => {}
                }
            }
            // Neither event needs handling: the view model sees queued writes in the model, and the worker reports a
            // storage failure as `Update::Stopped`.
            Update::Event(Event::Queued { .. } | Event::Broken(_)) => {}
            Update::Stopped(stop) => self.stop.set(Some(stop)),
            Update::ReadOnly(failure) => self.read_only.set(failure),
            Update::Persisted(is_persistent) => self.is_persistent.set(is_persistent),
        }
    }

    /// Carries out a command, or returns it if it is meant for the views.
    fn perform(self, ui: Ui, cmd: Cmd) -> Option<Cmd> {
        match cmd {
            Cmd::Ask(command, request) => self.send(command, Requester::ViewModel(request)),
            Cmd::Media(command) => browser::calls::perform(&command),
            Cmd::Files(task) => browser::files::perform(ui, task, self.connection().memory_port()),
            Cmd::SaveText { name, text } => browser::files::save_text(&text, &name),
            Cmd::Copy(text) => browser::window::copy(&text),
            Cmd::OpenUrl(url) => {
                _ = window().open_with_url_and_target_and_features(&url, "_blank", "noopener,noreferrer")
            }
            Cmd::Redirect(url, kept) => {
                session_storage::set(SIGN_IN, &format!("{} {kept}", self.is_shared.get_untracked()));
                _ = window().location().assign(&url);
            }
            Cmd::SaveTheme(theme) => preferences::set(preferences::THEME, theme.name()),
            Cmd::SaveLanguage(choice) => browser::language::apply(ui, choice, self.wants_reload),
            Cmd::SaveTranslation(tag) => browser::language::save_translation(ui, tag),
            Cmd::PickTranslation => browser::language::pick_translation(ui),
            Cmd::SaveSkinTone(tone) => preferences::set(preferences::SKIN_TONE, &tone.index().to_string()),
            Cmd::SaveNotifications(chosen) => preferences::set(preferences::NOTIFICATION_STYLE, &chosen.to_words()),
            // These commands are for the desktop. In a browser, the page's URL determines the cluster, notifications
            // replace the urgency hint, and only the user can close the tab.
            Cmd::Connect(_) | Cmd::TrustPin(_) | Cmd::Attention(_) | Cmd::Quit => {}
            Cmd::Write { .. }
            | Cmd::FocusTop
            | Cmd::FocusComposer
            | Cmd::FocusEmoji
            | Cmd::FocusSearch
            | Cmd::OfferSearch
            | Cmd::ClearPasswords
            | Cmd::ShowNewest
            | Cmd::ShowMessage(_)
            | Cmd::Reveal(_)
            | Cmd::Caret(_)
            | Cmd::Insert(_)
            | Cmd::ShowAt(_)
            | Cmd::Beside(_)
            | Cmd::Notify(_)
            | Cmd::Withdraw(_)
            | Cmd::NotifyAlarm(_)
            | Cmd::WithdrawAlarm(_)
            | Cmd::NotifyCall(_)
            | Cmd::WithdrawCall(_)
            | Cmd::ShowNew => return Some(cmd),
        }
        None
    }
}

fn secret() -> Result<Secret, RandomnessError> {
    let mut bytes = [0; 16];
    let filled = window().crypto().and_then(|crypto| crypto.get_random_values_with_u8_array(&mut bytes));
    filled.map(|_| Secret::from_random(bytes)).map_err(|_| RandomnessError::Browser)
}

/// Passes the code of an invitation or reset link in the address bar to the view model, once the engine is running.
///
/// The code stays in the address bar until the login, so that it survives a reload and "Open in browser".
fn open_links(ui: Ui, session: Session) {
    let pending = RwSignal::new_local(returned(session).or_else(link));
    // Opening a link in a tab that already shows the page does not reload it, and only fires `hashchange`.
    listen(&window(), "hashchange", move |_| pending.set(link()));
    let page = ui.memo(App::page);
    widgets::effect(move || {
        pending.track();
        if page.get() != Page::Server {
            let msg = pending.write_untracked().take();
            if let Some(msg) = msg {
                ui.post(msg);
            }
        }
        if page.get() == Page::Main && link().is_some() {
            browser::history::set_url(&ui.with(App::route).url());
        }
    });
}

/// If the URL holds the response of a single sign-on provider, removes it from the address bar and returns it as an
/// input for the view model.
fn returned(session: Session) -> Option<Msg> {
    let query = window().location().search().ok()?;
    let value = |name| {
        js_sys::decode_uri_component(query.split(['?', '&']).find_map(|pair| pair.strip_prefix(name))?)
            .ok()
            .map(String::from)
    };
    let state = value("state=")?;
    let stored = session_storage::get(SIGN_IN).unwrap_or_default();
    let (is_shared, kept) = stored.split_once(' ').unwrap_or_default();
    session_storage::remove(SIGN_IN);
    browser::history::set_url("/");
    if is_shared == "true" {
        session.set_shared(true);
    }
    let code = value("code=").unwrap_or_default();
    Some(login::Input::Returned { kept: kept.into(), state, code: code.into() }.into())
}

/// If the URL is a link with an invitation or reset code, returns the input that opens it.
fn link() -> Option<Msg> {
    let location = window().location();
    location.hash().ok().filter(|hash| !hash.is_empty())?;
    match location.href().ok()?.parse::<Link>() {
        Ok(link) => link.code.map(Msg::Code),
        Err(_) => Some(Msg::LinkRefused(strings::DAMAGED_LINK.to_string())),
    }
}
